// The timeline: processes as lanes on a canvas that can be zoomed and panned.

const LANE_HEIGHT_MAX = 22;
const LANE_HEIGHT_MIN = 4;
const LANES_HEIGHT = 420;
const AXIS_HEIGHT = 22;
const FAULT_HEIGHT = 14;
/** The width of a character. */
const LETTER_WIDTH = 6.7;
/** A narrower timeline has short names. */
const NARROW = 600;
/** The shortest view, in nanoseconds or events. */
const SPAN_MIN = 8;

/** The timeline and its state: the visible interval, the selected operation and proof, and search results. */
function createTimeline(report, ops, proofs, places) {
  const canvas = element("canvas", { id: "lanes", tabindex: 0, role: "application", "aria-label": timelineLabel(ops) });
  const tip = element("div", { class: "tip", hidden: true });
  const frame = element("div", { class: "lanes" }, canvas, tip);
  const bars = [...report.faults, ...costBars(report)];
  const kinds = [...new Set(bars.map((bar) => bar.kind))];
  const span = Math.max(report.end, 1);
  const lanes = fillLanes(ops);
  const timeline = {
    report, ops, proofs, places, canvas, tip, frame, bars, kinds,
    lanes,
    nodes: nodesOfLanes(ops, lanes),
    underlined: failedChanges(ops),
    colors: null,
    view: { from: 0, to: isPauseLong(report) ? report.pause[0] * 1.2 : span },
    whole: { from: 0, to: span },
    chosen: MISSING,
    hovered: MISSING,
    proof: MISSING,
    found: new Set(),
    onChoose: () => {},
    drawing: 0,
  };
  const theme = matchMedia("(prefers-color-scheme: dark)");
  theme.addEventListener("change", () => { timeline.colors = readColors(report); redraw(timeline); });
  new ResizeObserver(() => redraw(timeline)).observe(frame);
  listenToPointer(timeline);
  listenToKeys(timeline);
  return timeline;
}

/** Whether the pause before the final reads would take a third of the timeline. Then the first view ends in it. */
const isPauseLong = ({ pause, end }) => pause !== null && pause[0] > SPAN_MIN && pause[1] - pause[0] > end / 3;

/** The width of the names left of the lanes. It does not depend on the view, so that the lanes stay in place. */
function gutterWidth(timeline, width) {
  const { report, nodes, kinds } = timeline;
  const longest = (texts) => texts.reduce((most, text) => (text.length > most.length ? text : most), "");
  timeline.longestProcess ??= longest(report.operations.processes.map(([process]) => `${process}+`));
  const name = nameOfProcess(timeline.longestProcess, longest(nodes), width < NARROW);
  return Math.round(Math.min(longest([name, ...kinds]).length * LETTER_WIDTH + 10, width * 0.3));
}

const timelineLabel = (ops) =>
  `${counted(ops.count, "operation")} in ${counted(ops.laneCount, "lane")}. Plus and minus zoom, arrow keys move, N and P step through the proof.`;

/** The layout for the current size of the canvas. */
function layout(timeline) {
  const { ops, kinds, canvas, view } = timeline;
  const width = timeline.frame.clientWidth;
  const room = LANES_HEIGHT / Math.max(ops.laneCount, 1);
  const lane = Math.round(Math.min(Math.max(room, LANE_HEIGHT_MIN), LANE_HEIGHT_MAX));
  const top = kinds.length * FAULT_HEIGHT + (kinds.length ? 4 : 0);
  const height = top + ops.laneCount * lane + AXIS_HEIGHT;
  const gutter = gutterWidth(timeline, width);
  const shareAt = (x) => (x - gutter) / (width - gutter);
  const scale = (time) => gutter + ((time - view.from) / (view.to - view.from)) * (width - gutter);
  const timeAt = (x) => view.from + shareAt(x) * (view.to - view.from);
  return { gutter, shareAt, width, height, lane, top, scale, timeAt, bottom: height - AXIS_HEIGHT };
}

function redraw(timeline) {
  if (timeline.drawing) return;
  timeline.drawing = requestAnimationFrame(() => {
    timeline.drawing = 0;
    draw(timeline);
  });
}

function draw(timeline) {
  const { canvas, ops, lanes } = timeline;
  const place = layout(timeline);
  const ratio = devicePixelRatio || 1;
  canvas.width = Math.round(place.width * ratio);
  canvas.height = Math.round(place.height * ratio);
  canvas.style.height = `${place.height}px`;
  const context = canvas.getContext("2d");
  context.scale(ratio, ratio);
  context.font = "11px ui-monospace, SFMono-Regular, Menlo, Consolas, monospace";
  context.textBaseline = "middle";
  timeline.colors ??= readColors(timeline.report);
  const isUnderlined = (op) => timeline.underlined.length > 0 && ops.outcomeOf(op) === "fail" && !ops.isRead(op);
  const scene = { ...place, ops, isUnderlined, view: timeline.view, colors: timeline.colors, look: look(timeline) };
  drawFaults(context, timeline, place);
  const gap = place.lane > 8 ? 3 : 1;
  lanes.forEach((lane, i) => drawLane(context, scene, lane, place.top + i * place.lane + gap, place.lane - gap));
  drawAxis(context, timeline, place);
  drawPause(context, timeline, place);
  drawMarks(context, timeline, place);
  canvas.dataset.names = drawNames(context, timeline, place).join(", ");
  canvas.dataset.from = timeline.view.from;
  canvas.dataset.to = timeline.view.to;
}

/** Colors operations by outcome, and fades those outside the search results or the selected proof. */
function look({ colors, ops, found, proof, proofs, places }) {
  const isWalked = proof !== MISSING && proofs[proof].steps.length > 0;
  return (op) => {
    if (found.has(op)) return { fill: colors.mark, alpha: 1 };
    const aside = found.size > 0 || (isWalked && places.proof[op] !== proof);
    return { fill: colors[ops.outcomeOf(op)], alpha: aside ? 0.28 : 1 };
  };
}

function drawFaults(context, { report, bars, kinds, colors }, { scale, bottom, top, width, gutter }) {
  const tints = new Map(report.fault_kinds.map(({ kind, colour }) => [kind, colors[colour]]));
  for (const fault of bars) {
    context.fillStyle = fault.isCost ? colors.text : tints.get(fault.kind);
    const [left, right] = [scale(fault.from), scale(fault.to)];
    if (right < 0 || left > width) continue;
    const row = kinds.indexOf(fault.kind) * FAULT_HEIGHT;
    context.globalAlpha = 0.16;
    if (!fault.isCost) context.fillRect(left, top, Math.max(right - left, 1), bottom - top);
    context.globalAlpha = 1;
    context.fillRect(left, row + 1, Math.max(right - left, 2), FAULT_HEIGHT - 1);
  }
  context.globalAlpha = 1;
  context.fillStyle = colors.surface;
  for (const { from, to, kind, targets } of bars) {
    const left = Math.max(scale(from), gutter) + 3;
    const fits = targets && left + context.measureText(targets).width < Math.min(scale(to), width);
    if (fits) context.fillText(targets, left, kinds.indexOf(kind) * FAULT_HEIGHT + FAULT_HEIGHT / 2 + 1);
  }
}

/** Names the kinds of faults and the lanes, and returns the names of the lanes. Of thin lanes, only some have room. */
function drawNames(context, timeline, { top, lane, gutter, width, height }) {
  const { kinds, lanes, colors } = timeline;
  context.fillStyle = colors.surface;
  context.fillRect(0, 0, gutter, height);
  context.fillStyle = colors.text;
  const letters = Math.round((gutter - 10) / LETTER_WIDTH);
  const write = (text, y) => context.fillText(text.length > letters ? `${text.slice(0, letters - 1)}…` : text, 4, y);
  kinds.forEach((kind, row) => write(kind, (row + 0.5) * FAULT_HEIGHT + 1));
  const names = [];
  for (let i = 0; i < lanes.length; i += Math.ceil(11 / lane)) {
    names.push(laneName(timeline, i, width < NARROW));
    write(names.at(-1), top + Math.max((i + 0.5) * lane + 2, 6));
  }
  return names;
}

/** Says why the lanes are empty before the final reads, if there is room. */
function drawPause(context, { report, colors }, { scale, top, bottom, gutter, width }) {
  if (!report.pause) return;
  const [left, right] = [Math.max(scale(report.pause[0]), gutter), Math.min(scale(report.pause[1]), width)];
  const lines = [`pause of ${showDuration(report.pause[1] - report.pause[0])}`, "before the", "final reads"];
  if (right - left < lines[0].length * LETTER_WIDTH + 8) return;
  context.fillStyle = colors.muted;
  context.textAlign = "center";
  lines.forEach((line, i) => context.fillText(line, (left + right) / 2, (top + bottom) / 2 + (i - 1) * 14));
  context.textAlign = "left";
}

function drawAxis(context, { report, view, colors }, { scale, width, bottom, gutter }) {
  context.strokeStyle = colors.line;
  context.fillStyle = colors.muted;
  context.textAlign = "center";
  for (const tick of ticks(view.from, view.to, (width - gutter) / 110)) {
    const x = Math.round(scale(tick)) + 0.5;
    context.beginPath();
    context.moveTo(x, 0);
    context.lineTo(x, bottom + 4);
    context.stroke();
    if (x > gutter + 34 && x < width - 34) context.fillText(axisTime(report, view, tick), x, bottom + 13);
  }
  context.textAlign = "left";
}

/** A time with as many decimals as the ticks of the axis need. */
function axisTime(report, view, time) {
  if (report.clock !== "ns") return time.toFixed(0);
  const span = view.to - view.from;
  if (span > 2e9) return `${(time / 1e9).toFixed(1)} s`;
  return `${(time / 1e6).toFixed(span > 2e7 ? 0 : span > 2e4 ? 3 : 6)} ms`;
}

/** Outlines the selected operation, those of a counterexample, and the one under the pointer. */
function drawMarks(context, timeline, { scale, top, lane }) {
  const { ops, proofs, proof, chosen, hovered, colors } = timeline;
  const cited = proof !== MISSING && proofs[proof].verdict === "invalid" ? proofs[proof].steps : [];
  const outline = (op, color, thickness) => {
    const [left, right] = [scale(ops.from[op]), scale(ops.endOf(op))];
    context.strokeStyle = color;
    context.lineWidth = thickness;
    context.strokeRect(left - 1, top + ops.laneOf(op) * lane + 1, Math.max(right - left, 3) + 1, lane - 1);
  };
  for (const op of cited) outline(op, colors.mark, 2);
  if (hovered !== MISSING) outline(hovered, colors.text, 1);
  if (chosen !== MISSING) outline(chosen, colors.select, 3);
  context.lineWidth = 1;
}

/** The operation at this point of the canvas. */
function operationAt(timeline, x, y) {
  const { ops, lanes } = timeline;
  const { top, lane, timeAt, gutter } = layout(timeline);
  const row = lanes[Math.floor((y - top) / lane)];
  if (!row || x < gutter) return MISSING;
  const tolerance = timeAt(3) - timeAt(0);
  const first = firstEndingFrom(ops, row, timeAt(x) - tolerance);
  return first < row.length && ops.from[row[first]] <= timeAt(x) + tolerance ? row[first] : MISSING;
}

/** Shows this interval, clamped to the run. */
function lookAt(timeline, from, to) {
  const { whole } = timeline;
  const span = Math.min(Math.max(to - from, SPAN_MIN), whole.to - whole.from);
  const middle = (from + to) / 2;
  const start = Math.min(Math.max(middle - span / 2, whole.from), whole.to - span);
  timeline.view = { from: start, to: start + span };
  hideTip(timeline);
  redraw(timeline);
}

function zoom(timeline, factor, around = 0.5) {
  const { from, to } = timeline.view;
  const still = from + (to - from) * around;
  lookAt(timeline, still - (still - from) * factor, still + (to - still) * factor);
}

function move(timeline, share) {
  const { from, to } = timeline.view;
  lookAt(timeline, from + (to - from) * share, to + (to - from) * share);
}

/** Pans and zooms until an operation is visible. */
function reveal(timeline, op) {
  const { ops, view } = timeline;
  const [from, to] = [ops.from[op], ops.endOf(op)];
  const span = view.to - view.from;
  const wanted = Math.min(span, Math.max((to - from) * 30, SPAN_MIN));
  const isNear = from >= view.from && to <= view.to && wanted >= span / 4;
  if (!isNear) lookAt(timeline, (from + to - wanted) / 2, (from + to + wanted) / 2);
  redraw(timeline);
}

function choose(timeline, op) {
  timeline.chosen = op;
  redraw(timeline);
  timeline.onChoose(op);
}

function showTip(timeline, op, x, y) {
  const { tip, frame, ops } = timeline;
  tip.replaceChildren(...sentences(timeline, op).map((line) => element("p", {}, line)));
  tip.hidden = false;
  tip.style.left = `${Math.max(0, Math.min(x + 14, frame.clientWidth - tip.offsetWidth - 4))}px`;
  tip.style.top = `${y + 16}px`;
}

function hideTip(timeline) {
  timeline.tip.hidden = true;
  timeline.hovered = MISSING;
}

/** Describes an operation, one line per fact. */
function sentences(timeline, op) {
  const { report, ops } = timeline;
  const key = ops.key[op] === MISSING ? "" : ` on key ${ops.text(ops.key[op])}`;
  const took = ops.duration[op] === MISSING ? "no response" : `took ${showSpan(report, ops.duration[op])}`;
  return [
    `${describe(ops, op)}${key}`,
    `process ${ops.processOf(op)}${ops.nodeOf(op) && ` on ${ops.nodeOf(op)}`}, ${OUTCOME_TEXTS[ops.outcomeOf(op)]}`,
    `from ${showTime(report, ops.from[op])}, ${took}`,
    possibleValues(timeline, op),
  ].filter(Boolean);
}

/** The step of an operation in its proof, with the register's value before and after. */
function possibleValues({ proofs, places }, op) {
  const proof = proofs[places.proof[op]];
  if (!proof) return "";
  const step = places.step[op];
  if (proof.verdict === "invalid") return `${letter(step)} of the counterexample`;
  const place = `step ${(step + 1).toLocaleString("en")} of the linearization`;
  if (!proof.before) return place;
  const [before, after] = [proof.before(step), proof.after(step)];
  return before === after ? `${place}: the register held ${before}` : `${place}: the register held ${before}, then ${after}`;
}

function listenToPointer(timeline) {
  const { canvas } = timeline;
  const pointers = new Map();
  let moved = 0;
  canvas.addEventListener("pointerdown", (event) => {
    pointers.set(event.pointerId, event.offsetX);
    canvas.setPointerCapture(event.pointerId);
    moved = 0;
  });
  canvas.addEventListener("pointermove", (event) => {
    if (!pointers.has(event.pointerId)) return hover(timeline, event);
    const before = [...pointers.values()];
    const dx = event.offsetX - pointers.get(event.pointerId);
    pointers.set(event.pointerId, event.offsetX);
    moved += Math.abs(dx);
    if (pointers.size === 2) pinch(timeline, before, [...pointers.values()]);
    else if (moved > 4) move(timeline, -dx / (canvas.clientWidth - layout(timeline).gutter));
  });
  const release = (event) => {
    const wasDown = pointers.delete(event.pointerId);
    if (event.type !== "pointerup" || !wasDown || moved > 4) return;
    const op = operationAt(timeline, event.offsetX, event.offsetY);
    if (op !== MISSING) choose(timeline, op);
  };
  for (const name of ["pointerup", "pointercancel"]) canvas.addEventListener(name, release);
  canvas.addEventListener("pointerleave", () => { hideTip(timeline); redraw(timeline); });
  canvas.addEventListener("dblclick", (event) => zoom(timeline, 1 / 3, layout(timeline).shareAt(event.offsetX)));
  canvas.addEventListener("wheel", (event) => turnWheel(timeline, event), { passive: false });
}

function hover(timeline, event) {
  const op = operationAt(timeline, event.offsetX, event.offsetY);
  if (op === MISSING) hideTip(timeline);
  else {
    timeline.hovered = op;
    showTip(timeline, op, event.offsetX, event.offsetY);
  }
  redraw(timeline);
}

function pinch(timeline, before, after) {
  const apart = (xs) => Math.max(Math.abs(xs[0] - xs[1]), 1);
  const middle = (after[0] + after[1]) / 2;
  zoom(timeline, apart(before) / apart(after), layout(timeline).shareAt(middle));
}

/** Zooms with Ctrl or ⌘, and pans sideways; otherwise the page scrolls as usual. */
function turnWheel(timeline, event) {
  const isSideways = Math.abs(event.deltaX) > Math.abs(event.deltaY) || event.shiftKey;
  if (event.ctrlKey || event.metaKey) {
    zoom(timeline, Math.exp(Math.sign(event.deltaY) * 0.25), layout(timeline).shareAt(event.offsetX));
  } else if (isSideways) {
    move(timeline, (event.deltaX || event.deltaY) / timeline.canvas.clientWidth);
  } else return;
  event.preventDefault();
}

function listenToKeys(timeline) {
  const keys = {
    "+": () => zoom(timeline, 1 / 2),
    "=": () => zoom(timeline, 1 / 2),
    "-": () => zoom(timeline, 2),
    ArrowLeft: () => move(timeline, -0.25),
    ArrowRight: () => move(timeline, 0.25),
    Home: () => lookAt(timeline, timeline.whole.from, timeline.whole.to),
    n: () => timeline.onStep(1),
    p: () => timeline.onStep(-1),
  };
  timeline.canvas.addEventListener("keydown", (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey || !keys[event.key]) return;
    keys[event.key]();
    event.preventDefault();
  });
}

function renderTimelineTools(timeline) {
  const button = (id, label, name, act) => {
    const made = element("button", { type: "button", id, "aria-label": name, title: name }, label);
    made.addEventListener("click", act);
    return made;
  };
  return element(
    "div",
    { class: "tools", role: "group", "aria-label": "View" },
    button("zoom-in", "+", "Zoom in", () => zoom(timeline, 1 / 2)),
    button("zoom-out", "−", "Zoom out", () => zoom(timeline, 2)),
    button("earlier", "←", "Earlier", () => move(timeline, -0.5)),
    button("later", "→", "Later", () => move(timeline, 0.5)),
    button("all", "All", "The whole run", () => lookAt(timeline, timeline.whole.from, timeline.whole.to)),
  );
}

function renderLegend({ report, underlined }) {
  const items = OUTCOMES.map((outcome) => legendItem(outcome, OUTCOME_TEXTS[outcome]));
  if (underlined.length) items.splice(2, 0, legendItem("fail underlined", `failed ${underlined.join(" or ")}`));
  return element("ul", { class: "legend" }, ...items, ...faultItems(report));
}

/** What the picture does not say by itself. */
function renderTimelineNote({ report, ops }) {
  const sentences = ["Each lane is a client process."];
  if (report.operations.processes.length > ops.laneCount) {
    sentences.push("After an unknown outcome, a new process takes over the lane. A + after the name marks such a lane.");
  }
  if (isPauseLong(report)) {
    sentences.push(`The final reads follow a pause of ${showDuration(report.pause[1] - report.pause[0])}. Choose All to see them.`);
  }
  return element("p", { class: "note" }, sentences.join(" "));
}
