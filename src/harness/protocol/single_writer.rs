//! Attiya, Bar-Noy and Dolev's register with a single writer, which numbers its writes itself, so that they take one
//! phase. Reads write back unless `write_back` is off.

use super::prelude::*;
use super::versioned::{self, Goal, Versioning, store};

/// Counts the writes of all registers through one node.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct SingleWriter {
    written: u64,
}

impl Versioning for SingleWriter {
    fn start(node_context: &NodeContext) -> Self {
        // After a restart, above all versions that it may have used before.
        let life =
            if node_context.config.is(RESETS_COUNTER) { 0 } else { node_context.incarnation };
        Self { written: u64::from(life) << 40 }
    }

    fn write(&mut self, _: Nanos, writer: u32, value: Value) -> (Goal, Phase<Stored>) {
        self.written += 1;
        store(Stored::new(self.written, writer, value))
    }
}

mutants! { MUTANTS:
    RESETS_COUNTER = "resets-counter", Order, "A writer's counter starts at zero again after a restart.";
}

pub(super) type StateMachine = Phases<Versions<SingleWriter>>;

pub(super) const FACTS: ProtocolInfo = ProtocolInfo {
    writes_back: true,
    single_writer: true,
    mutants: &[mutant::DURABILITY, mutant::REPLICAS, mutant::MERGES, versioned::MUTANTS, MUTANTS],
    weaknesses: |config| Weaknesses { queries: false, ..usual_weaknesses(config) },
    orders_writes: |_, hazards| !hazards.many_writers,
    ..ProtocolInfo::register(promise)
};

fn promise(config: &Configuration, hazards: Hazards) -> Promise {
    const SOURCE: &str = "Attiya, Bar-Noy and Dolev 1995";
    if hazards.many_writers {
        return Promise::because(
            "several clients write the same register, each with its own counter",
        )
        .explained(
            "The counters of writers are independent, so a later write may have a lower version \
             and never be read.",
            SOURCE,
        )
        .only(
            by_highest_version(config),
            if reads_meet_writes(config) {
                "clients.writers = \"one\"".into()
            } else {
                format!("clients.writers = \"one\"; and {}", missed_reads(config).remedy)
            },
        );
    }
    if !reads_meet_writes(config) {
        return missed_reads(config);
    }
    if !config.write_back && !reads_repeat(config, hazards) {
        return Promise::by_quorums(config, &[Pair::ReadWrite], ", but reads do not write back")
            .explained(
                "A read finds every completed write. While a write is in progress, one read may \
                 return its value and a later one, from other replicas, the previous value.",
                SOURCE,
            )
            .only(Condition::Regular, "write_back = true");
    }
    Promise::by_quorums(config, &[Pair::ReadWrite], ", and there is one writer").explained(
        "The writer orders its own writes, every read finds every completed write, and what one \
         read returned, every later one finds.",
        SOURCE,
    )
}
