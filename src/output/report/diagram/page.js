// Takes nodes down, and evaluates the rules that `quorate explain --down` evaluates.
"use strict";

/**
 * A formula is the index of a node, or the least weight followed by its parts, each a weight and a formula.
 * @param {any} formula
 * @param {(node: number) => boolean} has
 * @returns {boolean}
 */
function holds(formula, has) {
  if (typeof formula === "number") return has(formula);
  let sum = 0;
  for (const [weight, part] of formula.slice(1)) if (holds(part, has)) sum += weight;
  return sum >= formula[0];
}

/**
 * Some key is on any nodes of a class, so those that are down count as its first ones.
 * @param {Set<number>} down
 * @param {number[][]} classes
 */
function atWorst(down, classes) {
  if (classes.length === 0) return down;
  return new Set(classes.flatMap((nodes) => nodes.slice(0, nodes.filter((node) => down.has(node)).length)));
}

/**
 * The nodes that a formula names.
 * @param {any} formula
 * @returns {number[]}
 */
const nodesOf = (formula) => (typeof formula === "number" ? [formula] : formula.slice(1).flatMap((/** @type {any[]} */ [, part]) => nodesOf(part)));

/**
 * The replicas of a key that fares as badly as `atWorst` assumes.
 * @param {any} formula
 * @param {Set<number>} down
 * @param {number[][]} classes
 */
function unluckyKey(formula, down, classes) {
  const named = new Set(nodesOf(formula));
  const downFirst = (/** @type {number[]} */ nodes) => nodes.toSorted((one, other) => Number(down.has(other)) - Number(down.has(one)));
  return classes.flatMap((nodes) => downFirst(nodes).filter((_, place) => named.has(nodes[place])));
}

/** @param {string[]} names */
function abridged(names) {
  const distinct = [...new Set(names)].filter(Boolean);
  return distinct.slice(0, 4).join(", ") + (distinct.length > 4 ? ` and ${distinct.length - 4} more` : "");
}

/** @param {string | undefined} text */
const numbers = (text) => (text ? text.split(",").map(Number) : []);

/** @param {HTMLElement} main */
function start(main) {
  const cluster = JSON.parse(main.dataset.cluster ?? "");
  const kinds = cluster.kinds.map((/** @type {any} */ kind) => {
    const rules = JSON.parse(kind.rules);
    for (const clients of rules.clients) clients.rules = clients.rules.map((/** @type {string} */ text) => JSON.parse(text));
    return { names: kind.names, ...rules };
  });
  /** @type {Set<number>} */
  let down = new Set(cluster.down);
  const parts = /** @type {SVGElement[]} */ ([...main.querySelectorAll("[data-nodes]")]);

  /** For whom the rule with this index fails; null if for nobody. @param {number} index */
  function failing(index) {
    const datasets = [];
    const regions = [];
    let keys = "";
    for (const kind of kinds) {
      const gone = atWorst(down, kind.classes);
      const fails = (/** @type {any[]} */ rules) =>
        index === 2 ? kind.has_data && holds(rules[2], (node) => gone.has(node)) : !holds(rules[index], (node) => !gone.has(node));
      for (const clients of kind.clients.filter((/** @type {any} */ clients) => clients.rules.some(fails))) {
        datasets.push(...kind.names);
        regions.push(clients.region);
        const replicas = unluckyKey(clients.rules.find(fails)[index], down, kind.classes).toSorted((one, other) => one - other);
        const isOnSome = replicas.length > 0 && replicas.length < kind.classes.flat().length;
        if (isOnSome && down.size < cluster.names.length) keys ||= ` for some keys, such as one on ${replicas.map((node) => cluster.names[node]).join(", ")}`;
      }
    }
    if (regions.length === 0) return null;
    const [where, what] = [index === 2 ? "" : abridged(regions), abridged(datasets)];
    return (where && ` for clients in ${where}`) + (what && ` (${what})`) + (keys && (where ? `,${keys}` : keys));
  }

  /** @param {string} id @param {string} tone @param {string} text */
  const line = (id, tone, text) => Object.assign(document.createElement("p"), { id, className: tone, textContent: text });

  function show() {
    for (const part of parts) {
      const isDown = numbers(part.dataset.nodes).every((node) => down.has(node));
      part.classList.toggle("down", isDown);
      part.setAttribute("aria-pressed", String(isDown));
    }
    const names = [...down].sort((one, other) => one - other).map((node) => cluster.names[node]);
    const lines = [line("down", "note", names.length ? `Down: ${names.join(", ")}` : "All nodes are up")];
    for (const [index, name] of ["Reads", "Writes"].entries()) {
      const failed = failing(index);
      lines.push(line(name.toLowerCase(), failed === null ? "good" : "bad", failed === null ? `✓ ${name} work` : `✗ ${name} fail${failed}`));
    }
    const lost = failing(2);
    const data = lost === null ? "✓ Every acknowledged write is also on a node that is up" : `✗ Acknowledged writes may be only on nodes that are down${lost}`;
    lines.push(line("data", lost === null ? "good" : "bad", data));
    document.getElementById("state")?.replaceChildren(...lines);
  }

  for (const picture of main.querySelectorAll("svg")) picture.setAttribute("role", "group");
  for (const part of parts) {
    const toggle = () => {
      const nodes = numbers(part.dataset.nodes);
      const isDown = nodes.every((node) => down.has(node));
      for (const node of nodes) down[isDown ? "delete" : "add"](node);
      show();
    };
    part.setAttribute("role", "button");
    part.setAttribute("tabindex", "0");
    part.addEventListener("click", toggle);
    part.addEventListener("keydown", (event) => {
      if (event.key !== "Enter" && event.key !== " ") return;
      event.preventDefault();
      toggle();
    });
  }
  for (const button of main.querySelectorAll("button")) {
    button.addEventListener("click", () => {
      down = new Set([...cluster.down, ...numbers(button.dataset.show)]);
      show();
    });
  }
  show();
}

const page = document.querySelector("main");
if (page?.dataset.cluster) start(page);
