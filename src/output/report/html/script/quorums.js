// The replicas that each operation of a counterexample has used, side by side.

/** Verdicts store these replicas as a sentence of the argument, such as "Replicas: A was answered by {n1, n2}.". */
function quorumsOf(story) {
  const sentence = story.find((line) => line.startsWith("Replicas: ")) ?? "";
  return [...sentence.matchAll(/([A-Z]) ([a-z ]+) \{([^}]*)\}/g)].map(([, name, verb, nodes]) => ({
    name,
    verb,
    place: name.charCodeAt(0) - 65,
    nodes: nodes.split(", ").filter(Boolean),
  }));
}

/** Whether the quorums of a write and of the read that missed it overlap. */
function overlapSentence(write, read) {
  const shared = write.nodes.filter((node) => read.nodes.includes(node));
  if (shared.length === 0) return `${write.name} and ${read.name} have no replica in common.`;
  return `${write.name} and ${read.name} have ${shared.join(", ")} in common.`;
}

/** For a missed write, only that write and the read. Otherwise, all operations whose replicas are known. */
function renderQuorums(ops, cited, story) {
  const all = quorumsOf(story).filter(({ place }) => place < cited.length);
  if (all.length < 2) return null;
  const names = story.map((line) => line.match(/^Then ([A-Z]) had returned before ([A-Z]) began/)).find(Boolean) ?? [];
  const [write, read] = [names[1], names[2]].map((name) => all.find((quorum) => quorum.name === name));
  const isMissed = write && read && !ops.isRead(cited[write.place]) && ops.isRead(cited[read.place]);
  const nodes = [...new Set(all.flatMap((quorum) => quorum.nodes))].sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
  const card = ({ name, verb, place, nodes: used }) =>
    element(
      "div",
      { class: `quorum ${ops.isRead(cited[place]) ? "reads" : "writes"}` },
      element("p", {}, element("strong", {}, `${name}: ${describe(ops, cited[place])}`), ` ${verb}`),
      ...nodes.map((node) => element("span", used.includes(node) ? { class: "replica used" } : { class: "replica", "aria-hidden": "true" }, node)),
    );
  return element(
    "div",
    { class: "quorums" },
    ...(isMissed ? [write, read] : all).map(card),
    isMissed ? element("p", { class: "overlap" }, overlapSentence(write, read)) : null,
  );
}
