// Builds the page.

function renderTimeline(timeline, stepper) {
  const hint = "Drag to pan, Ctrl + wheel to zoom, click an operation to see its step in the proof.";
  return section(
    "timeline",
    "Timeline",
    element("p", { class: "note" }, hint),
    element("div", { class: "bar-of-tools" }, renderTimelineTools(timeline), renderSearch(timeline), renderStepper(stepper)),
    timeline.frame,
    renderLegend(timeline),
    renderTimelineNote(timeline),
    stepper.detail,
  );
}

function renderReport() {
  const report = readDocument();
  document.title = `${report.title}: ${report.result.headline.text}`;
  const ops = readOperations(report);
  const proofs = readProofs(report);
  const timeline = createTimeline(report, ops, proofs, placesInProofs(ops, proofs));
  const stepper = createStepper(timeline);
  const show = (proof) => {
    takeProof(stepper, proof);
    document.getElementById("timeline").scrollIntoView();
  };
  const parts = [
    renderVerdict(report),
    renderBreach(report),
    renderCounterexample(report, ops, proofs, show),
    renderCosts(report),
    renderRunContext(),
    ops.count ? renderTimeline(timeline, stepper) : null,
    renderPlots(report),
    section("facts", "Guarantee and evidence", renderFacts(report)),
    renderTables(report),
    renderOrigin(report),
  ];
  document.getElementById("report").replaceChildren(...parts.filter(Boolean));
  showFirstOperation(document);
}

renderReport();
