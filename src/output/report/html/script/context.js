// What happened in a real cluster around a counterexample. The page holds it as templates.

/** A copy of a template, or null. */
function copyOf(id) {
  return document.getElementById(id)?.content.cloneNode(true) ?? null;
}

/** The faults and the logs of a run whose result cites no operations, such as a crash. */
function renderRunContext() {
  const context = copyOf("context");
  return context && section("cluster", "In the cluster", context);
}

/** Scrolls the lines of the logs to the first operation. */
function showFirstOperation(root) {
  const row = root.querySelector(".log .of-client");
  const log = row?.closest(".log");
  if (log) log.scrollTop = row.offsetTop - log.clientHeight / 3;
}
