// A counterexample: its operations as bars, and the argument beside them.

const BAR = { height: 34, gap: 12, top: 6, label: 104, character: 8.6, step: 30 };

const letter = (place) => String.fromCharCode(65 + (place % 26)) + (place < 26 ? "" : Math.floor(place / 26));

/** The bars of a counterexample, sorted by invocation. */
function bars(ops, cited) {
  const all = cited.map((op, place) => ({
    op,
    place,
    lane: `process ${ops.processOf(op)}${ops.nodeOf(op) && ` on ${ops.nodeOf(op)}`}`,
    label: `${letter(place)}: ${describe(ops, op)}`,
    from: ops.from[op],
    // An operation that took no time still needs an end after its beginning.
    to: ops.duration[op] === MISSING || ops.outcomeOf(op) === "info" ? Infinity : Math.max(ops.endOf(op), ops.from[op] + 0.5),
  }));
  return all.sort((a, b) => a.from - b.from);
}

/** The horizontal position of each moment, with room for the labels. */
function columnsOf(all) {
  const moments = [...new Set(all.flatMap((bar) => [bar.from, bar.to]))].sort((a, b) => a - b);
  const columns = new Map();
  let last = Math.max(BAR.label, ...all.map((bar) => bar.lane.length * BAR.character + 8)) - BAR.step;
  for (const moment of moments) {
    const ending = all.filter((bar) => bar.to === moment);
    const needed = ending.map((bar) => columns.get(bar.from) + shortLabel(bar).length * BAR.character + 22);
    last = Math.max(last + BAR.step, ...needed);
    columns.set(moment, last);
  }
  return { columns, width: last + 16 };
}

function shortLabel({ label }) {
  return label.length > 34 ? `${label.slice(0, 33)}…` : label;
}

/** The place of the read that the argument ends in, or else of the read that returned last; -1 without a read. */
function guiltyOf(ops, cited, story) {
  const reads = cited.filter((op) => ops.isRead(op) && ops.outcomeOf(op) === "ok").sort((a, b) => ops.endOf(b) - ops.endOf(a));
  const isNamed = (op) => story.some((line) => line.startsWith(`However, ${letter(cited.indexOf(op))} `));
  return cited.indexOf(reads.find(isNamed) ?? reads[0]);
}

/** Marks an operation in both pictures. A picture that is wider than the screen scrolls to it. */
function markGuilty(figure, place) {
  for (const part of figure.querySelectorAll(`:is(.bar, .operation)[data-op="${place}"]`)) part.classList.add("guilty");
  const bar = figure.querySelector(".bar.guilty");
  if (!bar) return figure;
  figure.querySelector(".legend").append(legendItem("guilty", `${letter(place)} shows the violation`));
  requestAnimationFrame(() => {
    for (const part of figure.querySelectorAll(".picture .guilty")) {
      const picture = part.closest(".picture");
      const [own, view] = [part, picture].map((box) => box.getBoundingClientRect());
      // If the bar is wider than the screen, its label matters more than its end.
      picture.scrollLeft += Math.max(0, Math.min(own.right - view.right + 4, own.left - view.left - BAR.label));
    }
  });
  return figure;
}

function drawCounterexample(report, ops, cited) {
  const all = bars(ops, cited);
  // In the order of the diagram of messages.
  const lanes = [...new Set(all.map((bar) => bar.lane))].sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
  const { columns, width } = columnsOf(all);
  const height = BAR.top + lanes.length * (BAR.height + BAR.gap);
  const top = (bar) => BAR.top + lanes.indexOf(bar.lane) * (BAR.height + BAR.gap);
  const names = lanes.map((lane, i) =>
    svg("text", { x: 0, y: BAR.top + i * (BAR.height + BAR.gap) + BAR.height / 2 + 5, class: "lane" }, lane),
  );
  const shapes = all.map((bar) => {
    const [from, to] = [columns.get(bar.from), columns.get(bar.to)];
    const [x, y] = [from + 12, top(bar) + BAR.height / 2 + 5];
    const time = `${bar.label}, from ${showTime(report, bar.from)}${bar.to === Infinity ? ", outcome unknown" : ` to ${showTime(report, bar.to)}`}`;
    return svg(
      "g",
      { class: `bar ${ops.isRead(bar.op) ? "reads" : "writes"} ${ops.outcomeOf(bar.op)}${bar.to === Infinity ? " open" : ""}`, "data-op": bar.place, tabindex: 0 },
      svg("title", {}, time),
      svg("rect", { x: from, y: top(bar), width: to - from, height: BAR.height, rx: ops.isRead(bar.op) ? BAR.height / 2 : 0 }),
      svg("text", { x, y }, shortLabel(bar)),
    );
  });
  const title = `${counted(all.length, "operation")} over time: ${all.map((bar) => bar.label).join(", ")}`;
  const attributes = { viewBox: `0 0 ${width} ${height}`, width, height, role: "img", "aria-label": title };
  const picture = svg("svg", attributes, ...names, ...shapes);
  // It shrinks to fit a phone, as long as its text stays legible.
  picture.style.minWidth = `${0.6 * width}px`;
  return picture;
}

/** What the outline and the colour of these bars mean. */
function renderBarLegend(ops, cited) {
  const others = [...new Set(cited.filter((op) => !ops.isRead(op)).map(ops.functionOf))];
  const outcomes = OUTCOMES.filter((outcome) => cited.some((op) => ops.outcomeOf(op) === outcome));
  return element(
    "ul",
    { class: "legend" },
    cited.some(ops.isRead) ? legendItem("reads", "read") : null,
    others.length ? legendItem("writes", others.join(", ")) : null,
    ...outcomes.map((outcome) => legendItem(outcome, OUTCOME_TEXTS[outcome])),
  );
}

const FAULTS_NAMED_MAX = 5;

/** The faults from the first of these operations to the last, in words. */
function renderFaultsInForce(report, ops, cited) {
  if (!cited.length || !report.faults.length) return null;
  const [from, to] = [Math.min(...cited.map((op) => ops.from[op])), Math.max(...cited.map(ops.endOf))];
  const named = (fault) => {
    const time = fault.from === fault.to ? `at ${showTime(report, fault.from)}` : `from ${showTime(report, fault.from)} to ${showTime(report, fault.to)}`;
    return `${fault.kind}${fault.targets ? ` (${fault.targets})` : ""} ${time}`;
  };
  const met = report.faults.filter((fault) => fault.from <= to && fault.to >= from);
  const last = report.faults.findLast((fault) => fault.to < from);
  const more = met.length > FAULTS_NAMED_MAX ? `, and ${met.length - FAULTS_NAMED_MAX} before these` : "";
  const text = met.length
    ? `Faults during or between these operations: ${met.slice(-FAULTS_NAMED_MAX).map(named).join("; ")}${more}.`
    : `No fault was in force during these operations. ${last ? `The last before them was ${named(last)}.` : "They came before the first fault."}`;
  return element("p", { class: "in-force" }, text);
}

/** A violation with its picture and argument. */
function renderStory(report, ops, proofs, violation, index) {
  const cited = proofs[violation.proof]?.steps ?? [];
  const picture = cited.length
    ? element("div", { class: "picture", tabindex: 0, role: "group", "aria-label": "The operations over time" }, drawCounterexample(report, ops, cited))
    : element("pre", { class: "picture", tabindex: 0 }, violation.timeline);
  const story = violation.story.map((line) => element("li", {}, ...withCode(line)));
  const figure = element(
    "figure",
    {},
    element("p", { class: "meaning" }, violation.title),
    renderQuorums(ops, cited, violation.story),
    element("div", { class: "beside" }, picture, element("figcaption", {}, element("ol", { class: "story" }, ...story))),
    renderBarLegend(ops, cited),
    renderFaultsInForce(report, ops, cited),
    element("p", { class: "note" }, "Invocations and completions are in their real order, but the time axis is not to scale."),
    renderSpaceTime(violation.proof),
    copyOf(`context-${index}`),
  );
  return markGuilty(figure, guiltyOf(ops, cited, violation.story));
}

function renderCounterexample(report, ops, proofs, onShow) {
  const { violations, violation_count: total = violations.length } = report.result;
  if (violations.length === 0) return null;
  const place = element("div", { "aria-live": "polite" });
  tieOperations(place);
  const options = violations.map((violation, i) =>
    element("option", { value: i }, `${violation.key ? `key ${violation.key}` : "the only key"}: ${violation.anomaly}`),
  );
  const select = element("select", { id: "violation" }, ...options);
  const button = element("button", { type: "button", id: "show-in-timeline" }, "Show in the timeline");
  const show = () => {
    const violation = violations[select.value];
    place.replaceChildren(renderStory(report, ops, proofs, violation, select.value));
    showFirstOperation(place);
    // A violation that the values alone do not show, such as one of versions, has no proof to step through.
    button.disabled = !proofs[violation.proof];
  };
  select.addEventListener("change", show);
  button.addEventListener("click", () => onShow(violations[select.value].proof));
  const rest = total > violations.length ? element("p", {}, `Only the first ${violations.length} of ${total} are listed.`) : null;
  const label = element("label", { for: "violation" }, "Violation");
  show();
  return section("counterexample", "Counterexample", element("div", { class: "tools" }, label, select, button), rest, place);
}
