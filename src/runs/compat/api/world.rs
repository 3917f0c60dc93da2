//! The public trait [`World`], which takes [`FaultAction`]s, and its adapters from and to the trait that the runner
//! uses, which takes every [`Change`].

use quorate_harness::client::Operation;
use quorate_harness::nemesis::{Change, FaultAction, Link, MessageAction};
use quorate_harness::protocol::NodeId;
use quorate_harness::simulator::Simulation;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::Nanos;
use quorate_harness::world::{
    Completion, Traffic, TrafficTimeline, World as InnerWorld, WorldError,
};
use quorate_knowledge::compat::api::workload::Workload;
use quorate_nodes::live::{ExternalStore, Live};

use crate::record::Recorder;
use crate::run::{self, Progress, Run, RunError};

/// A cluster and its clients, simulated or real.
pub trait World {
    /// Nanoseconds since the run began.
    fn now(&self) -> Nanos;

    /// Starts an operation of `process` on `node` and returns at once; its completion arrives as a
    /// [`Completion`]. A process has one operation in flight at a time, and every operation completes.
    fn invoke(&mut self, process: u32, node: NodeId, operation: Operation);

    #[doc(hidden)]
    fn set_group(&mut self, _process: u32, _group: quorate_harness::protocol::ClientGroup) {}

    /// Injects a part of a fault, or ends it. False if that changed nothing, or if this world does not support it.
    fn apply(&mut self, change: &FaultAction) -> bool;

    /// Like [`apply`](Self::apply), for a fault that affects single messages.
    fn apply_to_messages(&mut self, _change: &MessageAction) -> bool {
        false
    }

    /// Whether changes are still being carried out or checked. Only worlds in real time may say so.
    fn is_applying(&self) -> bool {
        false
    }

    /// The calls of [`apply`](Self::apply), counted from 0, that injected a fault which was not seen to take effect.
    fn unconfirmed(&self) -> Vec<usize> {
        Vec::new()
    }

    /// The next completion and its time, waiting until `until` at most. `None` at that time, or if the world has
    /// failed.
    fn next(&mut self, until: Nanos) -> Option<(Nanos, Completion)>;

    /// In real time, the longest wait before the runner should poll again; `None` in virtual time.
    fn poll_interval(&self) -> Option<Nanos> {
        None
    }

    /// The error that stopped this world, if any. Returned once.
    fn failure(&mut self) -> Option<WorldError> {
        None
    }

    /// The current leader, if the system reports one.
    fn leader(&mut self) -> Option<NodeId> {
        None
    }

    /// The kinds of messages that nodes have received so far; empty if this world does not know them.
    fn message_kinds(&self) -> &[&'static str] {
        &[]
    }

    /// Makes `next` return early, right after the next message of this kind has arrived; `None` for no message.
    fn await_message(&mut self, _kind: Option<&'static str>) {}

    /// The link over which the awaited message has arrived. Returned once.
    fn take_awaited(&mut self) -> Option<Link> {
        None
    }

    /// Message counts so far.
    fn traffic(&self) -> Traffic;

    /// What each node sent over time, if recorded.
    fn traffic_timeline(&self) -> Option<TrafficTimeline> {
        None
    }
}

/// Runs a workload without a script in any world.
pub fn run_in(
    world: &mut impl World,
    recorder: Recorder<'_>,
    workload: &Workload,
    seed: Seed,
    watch: &mut dyn FnMut(Progress) -> bool,
) -> Result<Run, RunError> {
    let world = &mut Adapter { world, passed_on: Vec::new(), applied: 0 };
    run::run_in(world, recorder, &workload.to_spec(), seed, watch)
}

/// Implements the methods that both traits have, by those of the other trait on `self` or on a field of it.
macro_rules! forward {
    ($other:ident $(, $field:ident)?) => {
        fn now(&self) -> Nanos {
            $other::now(self$(.$field)?)
        }

        fn invoke(&mut self, process: u32, node: NodeId, operation: Operation) {
            $other::invoke(self$(.$field)?, process, node, operation);
        }

        fn is_applying(&self) -> bool {
            $other::is_applying(self$(.$field)?)
        }

        fn next(&mut self, until: Nanos) -> Option<(Nanos, Completion)> {
            $other::next(self$(.$field)?, until)
        }

        fn poll_interval(&self) -> Option<Nanos> {
            $other::poll_interval(self$(.$field)?)
        }

        fn failure(&mut self) -> Option<WorldError> {
            $other::failure(self$(.$field)?)
        }

        fn set_group(&mut self, process: u32, group: quorate_harness::protocol::ClientGroup) {
            $other::set_group(self$(.$field)?, process, group);
        }

        fn leader(&mut self) -> Option<NodeId> {
            $other::leader(self$(.$field)?)
        }

        fn message_kinds(&self) -> &[&'static str] {
            $other::message_kinds(self$(.$field)?)
        }

        fn await_message(&mut self, kind: Option<&'static str>) {
            $other::await_message(self$(.$field)?, kind);
        }

        fn take_awaited(&mut self) -> Option<Link> {
            $other::take_awaited(self$(.$field)?)
        }

        fn traffic(&self) -> Traffic {
            $other::traffic(self$(.$field)?)
        }

        fn traffic_timeline(&self) -> Option<TrafficTimeline> {
            $other::traffic_timeline(self$(.$field)?)
        }
    };
}

/// Implements the methods of the public trait for a world of this crate.
macro_rules! public_world {
    () => {
        forward!(InnerWorld);

        fn apply(&mut self, change: &FaultAction) -> bool {
            InnerWorld::apply(self, &change.clone().into())
        }

        fn apply_to_messages(&mut self, change: &MessageAction) -> bool {
            InnerWorld::apply(self, &Change::Messages(change.clone()))
        }

        fn unconfirmed(&self) -> Vec<usize> {
            InnerWorld::unconfirmed(self)
        }
    };
}

impl World for Simulation {
    public_world!();
}

impl World for Live {
    public_world!();
}

impl<B: FnMut(&FaultAction) -> bool> World for ExternalStore<B> {
    public_world!();
}

/// A world of a program, as the runner needs it.
struct Adapter<'w, W> {
    world: &'w mut W,
    /// The number of the runner's change for each that the world has got. The world only counts those.
    passed_on: Vec<usize>,
    /// The number of the runner's changes.
    applied: usize,
}

impl<W: World> InnerWorld for Adapter<'_, W> {
    forward!(World, world);

    fn apply(&mut self, change: &Change) -> bool {
        let changed = match change {
            Change::Messages(action) => Some(self.world.apply_to_messages(action)),
            _ => change.to_action().map(|action| self.world.apply(&action)),
        };
        if changed.is_some() {
            self.passed_on.push(self.applied);
        }
        self.applied += 1;
        changed.unwrap_or(false)
    }

    fn unconfirmed(&self) -> Vec<usize> {
        let numbers = self.world.unconfirmed().into_iter();
        numbers.filter_map(|number| self.passed_on.get(number).copied()).collect()
    }
}
