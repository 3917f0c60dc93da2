// The space-time diagram of a counterexample, which the page holds as a template. Pointing at an operation highlights
// it and its messages, both in the diagram and in the bars above.

/** The diagram of a counterexample, or null. */
function renderSpaceTime(proof) {
  const template = document.getElementById(`spacetime-${proof}`);
  if (!template) return null;
  const picture = element(
    "div",
    { class: "picture", tabindex: 0, role: "group", "aria-label": "Messages between clients and replicas" },
    template.content.cloneNode(true),
  );
  keepLaneNames(picture);
  const note =
    "Arrows are messages. The messages of a read are green, with a hollow head. The messages of a write are purple, with a filled head. " +
    "Faint arrows belong to other operations. A cross marks a lost message. The lane of a replica shows the value it holds. " +
    "Point at an operation to highlight its messages; click to keep them highlighted.";
  return element("figure", { class: "behind" }, element("h3", {}, "Messages between replicas"), picture, element("p", { class: "note" }, note));
}

/** Keeps the names of the lanes in view, above the arrows, while the diagram scrolls. */
function keepLaneNames(picture) {
  const diagram = picture.querySelector("svg");
  const names = svg("g", { class: "lane-names" }, ...diagram.querySelectorAll("text.lane"));
  diagram.append(names);
  picture.addEventListener("scroll", () => {
    const scale = diagram.viewBox.baseVal.width / diagram.getBoundingClientRect().width;
    names.setAttribute("transform", `translate(${picture.scrollLeft * scale})`);
  });
}

/** Pointing at an element with `data-op` highlights all elements under `root` with the same `data-op`. */
function tieOperations(root) {
  let kept = null;
  const show = (op) => {
    root.classList.toggle("has-chosen", op !== null);
    for (const part of root.querySelectorAll("[data-op]")) part.classList.toggle("chosen", part.dataset.op === op);
  };
  const opOf = (event) => event.target.closest("[data-op]")?.dataset.op ?? null;
  const keep = (op) => {
    kept = op === kept ? null : op;
    show(kept);
  };
  root.addEventListener("pointerover", (event) => show(opOf(event) ?? kept));
  root.addEventListener("pointerleave", () => show(kept));
  root.addEventListener("click", (event) => keep(opOf(event)));
  root.addEventListener("keydown", (event) => {
    if (event.key === "Enter" || event.key === " ") {
      if (opOf(event) === null) return;
      event.preventDefault();
      keep(opOf(event));
    }
  });
}
