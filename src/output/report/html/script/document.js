// Reads the JSON document in the page, and decodes its columns.

/** Outcomes by their numbers in the column. */
const OUTCOMES = ["ok", "fail", "info"];
/** Stands for a missing number in a column. */
const MISSING = -1;

function readDocument() {
  return JSON.parse(document.getElementById("document").textContent);
}

/** Decodes a column, as `column.rs` encodes it. */
function readColumn(text, count) {
  const bytes = atob(text);
  const numbers = new Float64Array(count).fill(MISSING);
  let at = 0;
  let last = 0;
  for (let i = 0; i < count; i++) {
    let number = 0;
    let scale = 1;
    let byte;
    do {
      byte = bytes.charCodeAt(at++);
      number += (byte & 0x7f) * scale;
      scale *= 128;
    } while (byte & 0x80);
    if (number === 0) continue;
    const zigzag = number - 1;
    last += zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2;
    numbers[i] = last;
  }
  return numbers;
}

/** The operations: an array for each property, and functions that look one up. */
function readOperations(report) {
  const { operations, end } = report;
  const count = operations.shown;
  const columns = {};
  for (const [name, text] of Object.entries(operations.columns)) columns[name] = readColumn(text, count);
  const text = (number) => (number === MISSING ? "" : operations.texts[number]);
  const ops = {
    ...columns,
    count,
    total: operations.total,
    texts: operations.texts,
    text,
    laneCount: 0,
    laneOf: (op) => operations.processes[columns.process[op]][1],
    processOf: (op) => operations.processes[columns.process[op]][0],
    nodeOf: (op) => operations.nodes?.[columns.node[op]] ?? "",
    functionOf: (op) => operations.functions[columns.function[op]],
    isRead: (op) => operations.functions[columns.function[op]] === "read",
    outcomeOf: (op) => OUTCOMES[columns.outcome[op]],
    endOf: (op) => (columns.duration[op] === MISSING ? end : columns.from[op] + columns.duration[op]),
  };
  for (const [, lane] of operations.processes) ops.laneCount = Math.max(ops.laneCount, lane + 1);
  return ops;
}

/** An operation and its result, such as `read → 3`. */
function describe(ops, op) {
  const asked = ops.text(ops.asked[op]);
  const answered = ops.text(ops.answered[op]);
  const call = asked ? `${ops.functionOf(op)} ${asked}` : ops.functionOf(op);
  return answered ? `${call} → ${answered}` : call;
}

/** The proofs: `steps` are operations, `before(i)` and `after(i)` the register's value around step i. */
function readProofs(report) {
  const { texts } = report.operations;
  return report.proofs.map((proof) => {
    if (proof.verdict !== "valid") return { ...proof, steps: proof.cited ?? [] };
    const read = (text) => readColumn(text, proof.shown);
    const { states } = proof;
    const held = (numbers) => (i) => (numbers[i] === MISSING ? states.initial : texts[numbers[i]]);
    return {
      ...proof,
      total: proof.steps,
      steps: read(proof.order),
      before: states && held(read(states.before)),
      after: states && held(read(states.after)),
    };
  });
}

/** For each operation its proof and its step there, or `MISSING`. */
function placesInProofs(ops, proofs) {
  const places = { proof: new Int32Array(ops.count).fill(MISSING), step: new Int32Array(ops.count) };
  proofs.forEach((proof, number) => {
    for (let step = 0; step < proof.steps.length; step++) {
      places.proof[proof.steps[step]] = number;
      places.step[proof.steps[step]] = step;
    }
  });
  return places;
}
