// Plots over time, with shaded faults.

const PLOT = { height: 190, left: 64, right: 10, top: 8, bottom: 24, strip: 6 };
/** Each kind of fault has a strip above the data, since overlapping shades mix. Further kinds share the last strip. */
const STRIPS_MAX = 7;

/** The position of a value on the vertical axis, which is logarithmic for durations. */
const heightOf = ({ unit }, value) => (unit === "ns" ? Math.log10(Math.max(value, 1)) : value);

/** All points of a series as one path: a line with gaps, or dots. */
function pathOf(series, x, y) {
  let path = "";
  let isDrawing = false;
  series.times.forEach((time, i) => {
    const value = series.values[i];
    if (value === null) {
      isDrawing = false;
      return;
    }
    const point = `${x(time).toFixed(1)} ${y(value).toFixed(1)}`;
    path += series.line ? `${isDrawing ? "L" : "M"}${point}` : `M${point}h0`;
    // A single value between two gaps would be invisible.
    if (series.line && !isDrawing) path += "h0.1";
    isDrawing = true;
  });
  return path;
}

/** The shade and the strip of each fault. */
function faultShapes({ faults, fault_kinds: kinds, ...report }, x, top, bottom) {
  return faults.map((fault) => {
    const row = kinds.findIndex(({ kind }) => kind === fault.kind);
    const across = { x: x(fault.from), width: Math.max(x(fault.to) - x(fault.from), 1) };
    return svg(
      "g",
      { class: `tint-${kinds[row].colour}` },
      svg("title", {}, `${fault.kind}: ${showTime(report, fault.from)} to ${showTime(report, fault.to)}`),
      svg("rect", { class: "shade", ...across, y: top, height: bottom - top }),
      svg("rect", { class: "strip", ...across, y: PLOT.top + Math.min(row, STRIPS_MAX - 1) * PLOT.strip, height: PLOT.strip - 2 }),
    );
  });
}

/** Names the pause if there is room, since it looks like an outage. */
function pauseLabel({ pause }, x, top) {
  const label = pause && ["pause before the final reads", "no load"].find((text) => x(pause[1]) - x(pause[0]) > text.length * 6.5);
  if (!label) return null;
  return svg("text", { class: "tick", x: x((pause[0] + pause[1]) / 2), y: top + 14, "text-anchor": "middle" }, label);
}

const seriesPath = (series, d) => svg("path", { class: `${series.line ? "line" : "dots"} tint-${series.colour}`, "stroke-width": series.width, d });

function drawPlot(report, plot, width) {
  const [low, high] = plot.range;
  const right = width - PLOT.right;
  const bottom = PLOT.height - PLOT.bottom;
  const x = (time) => PLOT.left + (time / Math.max(report.end, 1)) * (right - PLOT.left);
  const top = PLOT.top + Math.min(report.fault_kinds.length, STRIPS_MAX) * PLOT.strip;
  const level = (at) => bottom - ((at - low) / (high - low)) * (bottom - top);
  const y = (value) => level(heightOf(plot, value));
  const levels = plot.levels.flatMap(([at, label]) => [
    svg("line", { class: "level", x1: PLOT.left, x2: right, y1: level(at), y2: level(at) }),
    svg("text", { class: "tick", x: PLOT.left - 6, y: level(at) + 4, "text-anchor": "end" }, label),
  ]);
  const whole = { from: 0, to: report.end };
  const times = ticks(0, report.end, (right - PLOT.left) / 80).map((time) =>
    svg("text", { class: "tick", x: Math.min(x(time), right - 16), y: PLOT.height - 6, "text-anchor": "middle" }, axisTime(report, whole, time)),
  );
  // Wide lines come first, so that they hide no others.
  const lines = [...plot.series].sort((a, b) => b.width - a.width).map((series) => seriesPath(series, pathOf(series, x, y)));
  const attributes = { viewBox: `0 0 ${width} ${PLOT.height}`, width, height: PLOT.height, role: "img", "aria-label": `${plot.title} over time` };
  return svg("svg", attributes, ...faultShapes(report, x, top, bottom), ...levels, ...times, ...lines, pauseLabel(report, x, top));
}

function renderPlot(report, plot) {
  const sample = (series) => svg("svg", { width: 20, height: 10, "aria-hidden": "true" }, seriesPath(series, series.line ? "M3 5h14" : "M14 5h0"));
  const legend = plot.series.map((series) => element("li", {}, sample(series), series.name));
  const picture = element("div", { class: "plot" });
  const show = () => {
    const width = Math.max(picture.clientWidth, 240);
    if (picture.dataset.width === String(width)) return;
    picture.dataset.width = width;
    picture.replaceChildren(drawPlot(report, plot, width));
  };
  new ResizeObserver(show).observe(picture);
  return element("figure", { id: `plot-${plot.name}` }, element("h3", {}, plot.title), picture, element("ul", { class: "legend" }, ...legend, ...faultItems(report)));
}

/** The share of reads that saw the latest acknowledged write, by the time since its acknowledgement. */
function renderVisibility({ result }) {
  const rows = result.staleness?.t_visibility ?? [];
  if (!rows.length || rows.every((row) => row.seen === row.reads)) return null;
  const percent = (share) => `${(share * 100).toFixed(2)}\u00a0%`;
  const bar = (row) => element("meter", { min: 0, max: 1, value: row.share, "aria-hidden": "true" });
  const cells = rows.map((row) => [
    row.to_ns === null ? `${showDuration(row.from_ns)} or more` : `${showDuration(row.from_ns)} to ${showDuration(row.to_ns)}`,
    element("span", {}, bar(row), ` ${percent(row.share)}`),
    `${percent(row.interval[0])} to ${percent(row.interval[1])}`,
    row.reads.toLocaleString("en"),
  ]);
  const head = ["time since", "saw it", "95\u00a0% interval", "reads"];
  return element("figure", { id: "plot-staleness" }, element("h3", {}, "Visibility of writes"), table("Reads that saw the latest acknowledged write, by time since its acknowledgement", head, cells));
}

function renderPlots(report) {
  if (!report.plots.length) return null;
  const plots = report.plots.map((plot) => renderPlot(report, plot));
  const note = report.faults.length ? "Faults are shaded. Each kind of fault also has a strip above the plot." : "There were no faults.";
  return section("plots", "Over time", element("p", { class: "note" }, note), element("div", { class: "plots" }, ...plots, renderVisibility(report)));
}
