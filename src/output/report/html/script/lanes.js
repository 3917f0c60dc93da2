// Draws the visible operations of each lane. Operations on the same pixel are drawn once, so that a hundred thousand
// take a few milliseconds.

/** The operations of each lane in order of time. They do not overlap. */
function fillLanes(ops) {
  const lanes = Array.from({ length: ops.laneCount }, () => []);
  for (let op = 0; op < ops.count; op++) lanes[ops.laneOf(op)].push(op);
  return lanes;
}

/** The index of the first operation in a lane that ends at or after this time. */
function firstEndingFrom(ops, lane, time) {
  let low = 0;
  let high = lane.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (ops.endOf(lane[middle]) < time) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The colors of the page, for the canvas. */
function readColors({ fault_kinds: kinds }) {
  const style = getComputedStyle(document.documentElement);
  const color = (name) => style.getPropertyValue(`--${name}`).trim();
  const names = ["ok", "fail", "info", "text", "muted", "line", "mark", "select", "surface", "on-bar", ...kinds.map(({ colour }) => colour)];
  return Object.fromEntries(names.map((name) => [name, color(name)]));
}

/** Draws one lane. `look(op)` gives an operation's color and opacity. */
function drawLane(context, scene, lane, top, height) {
  const { ops, view, scale, colors, look } = scene;
  let lastPixel = -1;
  let lastFill = "";
  for (let i = firstEndingFrom(ops, lane, view.from); i < lane.length; i++) {
    const op = lane[i];
    if (ops.from[op] > view.to) break;
    const left = scale(ops.from[op]);
    const width = Math.max(scale(ops.endOf(op)) - left, 1);
    const { fill, alpha } = look(op);
    const pixel = Math.floor(left);
    if (width <= 1 && pixel === lastPixel && fill === lastFill) continue;
    lastPixel = pixel;
    lastFill = fill;
    context.globalAlpha = alpha;
    context.fillStyle = fill;
    context.fillRect(left, top, width > 3 ? width - 1 : width, height);
    if (scene.isUnderlined(op)) {
      context.fillStyle = colors.text;
      context.fillRect(left, top + height * 0.84, width > 3 ? width - 1 : width, height * 0.16);
    }
    if (width > 34 && height >= 12) drawLabel(context, scene, op, left, width, top + height / 2);
  }
  context.globalAlpha = 1;
}

function drawLabel(context, { ops, colors, gutter, width: canvasWidth }, op, left, width, middle) {
  const start = Math.max(left, gutter) + 4;
  const room = Math.min(left + width, canvasWidth) - start - 3;
  const letters = Math.floor(room / 6.4);
  if (letters < 3) return;
  const text = describe(ops, op);
  context.fillStyle = colors["on-bar"];
  context.fillText(text.length > letters ? `${text.slice(0, letters - 1)}…` : text, start, middle);
}

/** The name of a lane: the first of its processes in the view, and its node if the lane has only one. */
function laneName({ ops, lanes, nodes, view }, i, isShort) {
  const lane = lanes[i];
  if (!lane.length) return "";
  const [first, last] = [view.from, view.to].map((time) => lane[Math.min(firstEndingFrom(ops, lane, time), lane.length - 1)]);
  const more = ops.processOf(last) !== ops.processOf(first) && ops.from[last] <= view.to ? "+" : "";
  return nameOfProcess(`${ops.processOf(first)}${more}`, nodes[i], isShort);
}

const nameOfProcess = (process, node, isShort) => (isShort ? `p${process} ${node}`.trim() : `process ${process}${node && ` on ${node}`}`);

/** The node of each lane; empty unless its operations agree on one. */
function nodesOfLanes(ops, lanes) {
  return lanes.map((all) => (all.length && all.every((op) => ops.nodeOf(op) === ops.nodeOf(all[0])) ? ops.nodeOf(all[0]) : ""));
}

/** The functions other than reads that have failed. The timeline underlines these failures. */
function failedChanges(ops) {
  const names = new Set();
  let hasReads = false;
  for (let op = 0; op < ops.count; op++) {
    if (ops.isRead(op)) hasReads = true;
    else if (ops.outcomeOf(op) === "fail") names.add(ops.functionOf(op));
  }
  return hasReads ? [...names] : [];
}
