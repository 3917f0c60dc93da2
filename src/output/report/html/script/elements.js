// Creates elements. Text is inserted as text nodes, never as HTML.

const SVG = "http://www.w3.org/2000/svg";

function append(parent, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== null && value !== false) parent.setAttribute(name, value === true ? "" : value);
  }
  parent.append(...children.filter((child) => child !== null && child !== ""));
  return parent;
}

function element(name, attributes = {}, ...children) {
  return append(document.createElement(name), attributes, children);
}

function svg(name, attributes = {}, ...children) {
  return append(document.createElementNS(SVG, name), attributes, children);
}

/** A text, with what stands in backticks as code. */
const withCode = (text) => text.split(/`([^`]+)`/).map((part, place) => (place % 2 ? element("code", {}, part) : part));

function section(id, title, ...children) {
  const heading = element("h2", { id: `${id}-title` }, title);
  return element("section", { id, "aria-labelledby": `${id}-title` }, heading, ...children);
}

/** A table whose first column holds the row headers. */
function table(caption, head, rows) {
  const cells = (row) => row.map((cell, i) => element(i ? "td" : "th", i ? {} : { scope: "row" }, cell));
  const names = head.map((name) => element("th", { scope: "col" }, name));
  return element(
    "table",
    {},
    element("caption", {}, caption),
    element("thead", {}, element("tr", {}, ...names)),
    element("tbody", {}, ...rows.map((row) => element("tr", {}, ...cells(row)))),
  );
}

/** An entry of a legend. */
const legendItem = (style, text) => element("li", {}, element("span", { class: `swatch ${style}` }), text);

const OUTCOME_TEXTS = { ok: "ok: succeeded", fail: "fail: did not take effect", info: "info: outcome unknown" };

const faultItems = (report) => report.fault_kinds.map(({ kind, colour }) => legendItem(`tint-${colour}`, `fault: ${kind}`));

const counted = (count, thing) => `${count.toLocaleString("en")} ${thing}${count === 1 ? "" : "s"}`;

/** Three significant digits, without trailing zeros. */
const digits = (number) => String(Number(number.toPrecision(3)));

/** Nanoseconds in a readable unit. */
function showDuration(ns) {
  const size = Math.abs(ns);
  if (size < 1e3) return `${digits(ns)} ns`;
  if (size < 1e6) return `${digits(ns / 1e3)} µs`;
  if (size < 1e9) return `${digits(ns / 1e6)} ms`;
  return `${digits(ns / 1e9)} s`;
}

/** A time of the run. */
function showTime(report, time) {
  if (report.clock !== "ns") return `event ${time}`;
  // The argument of a counterexample cuts its times in the same way.
  const micros = Math.trunc(time / 1e3);
  return Math.abs(time) < 1e9 ? `${(micros / 1e3).toFixed(3)} ms` : `${(micros / 1e6).toFixed(6)} s`;
}

function showSpan(report, span) {
  return report.clock === "ns" ? showDuration(span) : counted(span, "event");
}

/** About `count` round values for the ticks of an axis of time, which depend on the zoom. The rule is that of `chart/axis.rs`. */
function ticks(from, to, count) {
  const rough = (to - from) / Math.max(count, 1);
  if (!(rough > 0)) return [from];
  const decade = 10 ** Math.floor(Math.log10(rough));
  const step = [1, 2, 5, 10].map((factor) => factor * decade).find((size) => size >= rough);
  const found = [];
  for (let tick = Math.ceil(from / step) * step; tick <= to; tick += step) found.push(tick);
  return found;
}
