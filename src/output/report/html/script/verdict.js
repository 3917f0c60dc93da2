// The headline, and the facts that support it.

function verdictSentence({ verdict, evidence, violations, violation_count: broken = violations.length }, isQueue) {
  const keys = counted(evidence.keys, "key");
  if (isQueue) {
    if (verdict === "valid") return `On ${keys}, every acknowledged element was dequeued, and nothing else was.`;
    if (verdict === "invalid") return `On ${broken.toLocaleString("en")} of ${keys}, an element was lost, or one was dequeued that was never enqueued.`;
    return `Undecided, because not all of ${keys} could be drained.`;
  }
  if (verdict === "valid") return `There is a valid order of all operations on ${keys}.`;
  if (verdict === "invalid") return `On ${broken.toLocaleString("en")} of ${keys}, there is no valid order of the operations.`;
  return `The check ran out of budget before it had decided all of ${keys}.`;
}

/** Links to the run and to the list, if `quorate serve` shows this page. */
function renderWayBack() {
  const run = location.protocol.startsWith("http") && location.pathname.match(/^(\/runs\/[^/]+)\/files\/report\.html$/)?.[1];
  return run ? element("p", { id: "way" }, element("a", { href: "/" }, "‹ All runs"), " · ", element("a", { href: run }, "This run")) : null;
}

function renderVerdict(report) {
  const { result } = report;
  const { headline } = result;
  const nodes = report.nodes && element("span", { class: "nodes" }, report.nodes);
  return element(
    "header",
    { id: "verdict", class: report.tone },
    renderWayBack(),
    element("p", { class: "title" }, ...(result.facts ? [nodes] : [element("strong", {}, report.title), nodes, report.cluster])),
    element(
      "h1",
      {},
      element("span", { class: "sign", "aria-hidden": "true" }, report.sign),
      element("span", {}, headline.text),
    ),
    copyOf("answer"),
  );
}

const renderFacts = (report) => element("dl", { class: "facts" }, ...facts(report).flatMap(fact));

/** The counterexample to a guarantee weaker than linearizability. */
function renderBreach({ result: { breach } }) {
  if (!breach) return null;
  const story = breach.story.map((line) => element("li", {}, ...withCode(line)));
  return section("breach", breach.title, element("ol", { class: "story" }, ...story), element("pre", {}, breach.timeline));
}

const fact = ([name, ...texts]) => [
  element("dt", {}, name),
  element("dd", {}, ...texts.map((text) => element("p", {}, ...withCode(text ?? "")))),
];

function facts(report) {
  const { result, operations } = report;
  const { promise, evidence } = result;
  const facts = [];
  // A valid verdict means nothing if no violation could have been observed.
  if (!evidence.vacuous) facts.push(["Checked", verdictSentence(result, report.object === "total-queue")]);
  if (promise) {
    facts.push(["Guaranteed", `${promise.name || promise.condition}, because ${promise.because}.`, promise.reason]);
    if (promise.remedy) facts.push(["Remedy", promise.remedy]);
  }
  if (result.expected && result.expected !== "linearizable") {
    const unmet = result.headline.mark === "inconclusive" ? " (not shown)" : " (not met)";
    facts.push(["Expected", `${result.expected}${result.headline.as_expected ? "" : unmet}`]);
  }
  if (result.leader && report.faults.length) {
    facts.push(["Leader", `It changed ${counted(result.leader.changes, "time")}, and ${counted(result.leader.hits, "fault")} hit it.`]);
  }
  const sample = operations.shown < operations.total
    ? `This page shows a uniform sample of ${operations.shown.toLocaleString("en")} of them, and every operation of a counterexample.`
    : "";
  const over = report.clock === "ns" ? ` in ${showDuration(report.end)}` : "";
  facts.push(["Evidence", `${counted(operations.total, "operation")} on ${counted(evidence.keys, "key")}${over}.`, ...faultSentences(evidence), ...(sample ? [sample] : [])]);
  for (const [label, texts] of report.caveats) facts.push([label[0].toUpperCase() + label.slice(1), ...texts]);
  return facts;
}

function faultSentences({ faults }) {
  return Object.entries(faults ?? {}).map(
    ([kind, { times, ops }]) => `${kind}: ${counted(times, "fault")}, which overlapped ${counted(ops, "operation")}.`,
  );
}

const showOutage = (outage) =>
  outage ? `${outage.has_ended ? "" : "at least "}${((outage.to_ns - outage.from_ns) / 1e9).toFixed(1)} s` : "no";

/** How long reads and writes were unavailable after each fault, and how many writes it lost. */
function renderCosts(report) {
  const costs = report.result.fault_costs;
  if (!costs) return null;
  const rows = costs.map((cost) => [
    cost.kind ? `${cost.kind}: ${cost.targets}` : "no fault",
    showDuration(Math.max(cost.from_ns - report.epoch, 0)),
    showOutage(cost.writes),
    showOutage(cost.reads),
    cost.lost_writes?.toLocaleString("en") ?? "unknown",
  ]);
  const caption = "The longest time without a success, from each fault until the next";
  const hidden = "More writes may be lost: one only counts if no later write has hidden its loss.";
  const note = costs.some((cost) => cost.lost_writes) ? element("p", {}, hidden) : null;
  const head = ["fault", "at", "writes down", "reads down", "lost writes"];
  return section("costs", "Downtime and lost writes", table(caption, head, rows), note);
}

/** The same as bars for the timeline, like those of faults. */
function costBars({ result, epoch, faults }) {
  return (result.fault_costs ?? []).flatMap((cost) => {
    const bars = ["writes", "reads"].filter((side) => cost[side]).map((side) => (
      { kind: `${side} down`, from: cost[side].from_ns - epoch, to: cost[side].to_ns - epoch, targets: showOutage(cost[side]) }
    ));
    const fault = faults.find(({ from }) => from === cost.from_ns - epoch);
    if (fault && cost.lost_writes) bars.push({ ...fault, kind: "lost writes", targets: cost.lost_writes.toLocaleString("en") });
    return bars.map((bar) => ({ ...bar, isCost: true }));
  });
}

/** Tables of consistency models, outcomes and staleness. */
function renderTables({ result }) {
  const words = { valid: "holds", invalid: "violated", unknown: "undecided" };
  const cell = ({ verdict, keys, why }) => {
    const broken = keys && keys.invalid ? ` on ${counted(keys.invalid, "key")}` : "";
    const mark = element("span", { class: `result ${verdict}` }, `${words[verdict]}${broken}`);
    return element("span", {}, mark, why ? ` (${why})` : null);
  };
  const outcomes = Object.entries(result.evidence.outcomes).map(([name, { ok, fail, info }]) => [
    name,
    ...[ok, fail, info].map((count) => count.toLocaleString("en")),
  ]);
  const tables = [table("Outcomes", ["function", "ok", "fail", "info"], outcomes)];
  if (result.conditions) {
    const rows = result.conditions.map((row) => [row.condition, cell(row)]);
    tables.unshift(table("Consistency models, strongest first", ["model", "result"], rows));
  }
  return section("tables", "Statistics", element("div", { class: "tables" }, ...tables, ...stalenessTables(result)));
}

function stalenessTables({ staleness }) {
  if (!staleness?.reads) return [];
  const rows = [["stale reads", `${staleness.stale.toLocaleString("en")} of ${counted(staleness.reads, "read")}`]];
  const spread = (name, figures, show) => {
    if (staleness.stale && figures) rows.push([name, `p50 ${show(figures.p50)}, p99 ${show(figures.p99)}, max ${show(figures.max)}`]);
  };
  spread("versions behind", staleness.versions_behind, String);
  spread("age", staleness.age_ns, showDuration);
  return [table("Staleness", ["metric", "value"], rows)];
}

function renderOrigin(report) {
  const rows = report.origin.flatMap(([name, text]) => [element("dt", {}, name), element("dd", {}, element("code", {}, text))]);
  return element("footer", {}, element("dl", { class: "facts" }, ...rows), copyOf("files"));
}
