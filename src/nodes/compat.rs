//! The released ways to start, discover and measure a cluster of processes.

use quorate_harness::program::Program;
use quorate_harness::promise::Hazards;
use quorate_harness::simulator::SimSettings;
use quorate_harness::support::rng::Seed;
use quorate_harness::world::{LiveError, WorldKind};
use quorate_knowledge::compat::api::existing::Existing;
use quorate_knowledge::compat::api::system::SystemWithModes;
use quorate_knowledge::workloads::{LiveSettings, Target};

use crate::live::{self as inner, Live, LiveSpec, Members, NodeLatencies, RunPaths};

/// The nodes of a live cluster.
#[derive(Debug, Clone, Copy)]
pub enum LiveNodes<'p> {
    /// Embedded nodes, in a live world of this kind.
    Embedded(WorldKind),
    /// Nodes of an installed system, each in its own network namespace.
    System {
        /// The system.
        choice: SystemWithModes,
        /// The hazards to prepare for: clocks are skewed by a library, and power failures need separate disks.
        hazards: Hazards,
    },
    /// Nodes of a cluster that already runs.
    Existing(SystemWithModes, &'p Existing),
    /// External programs.
    Program(&'p Program),
}

impl Live {
    /// Starts a cluster and `clients` clients. The latencies in `settings` are minimums: real links and disks may be
    /// slower.
    pub fn start(
        place: &RunPaths,
        nodes: LiveNodes<'_>,
        node_names: &[String],
        clients: u32,
        settings: &SimSettings,
        live: LiveSettings,
        seed: Seed,
    ) -> Result<Self, LiveError> {
        let (world, none) = (WorldKind::Processes, Hazards::default());
        let (target, world, hazards) = match nodes {
            LiveNodes::Embedded(world) => (Target::Simulated, world, none),
            LiveNodes::System { choice, hazards } => {
                (Target::Installed(choice.to_inner()), world, hazards)
            }
            LiveNodes::Existing(choice, existing) => {
                (Target::Existing(existing.clone().in_modes(choice)), world, none)
            }
            LiveNodes::Program(program) => (Target::Program(program.clone()), world, none),
        };
        Self::launch(
            place,
            LiveSpec {
                target: &target,
                world,
                node_names,
                hazards,
                clients,
                // The caller decides what its clients write.
                volume: quorate_knowledge::databases::live::Volume::default(),
                is_plain_load: false,
                settings,
                live,
                slot: None,
            },
            seed,
        )
    }
}

/// Reads the members, the version and the settings of a cluster, and changes nothing there. Returns the cluster with
/// the nodes to test, and with all that in the setup of its system.
///
/// # Errors
/// If no node answers, one refuses the login, or the URL leads to one node twice or to several clusters.
pub fn discover(existing: &Existing, members: Members) -> Result<Existing, LiveError> {
    inner::discover(&existing.to_inner(), members)
        .map(|found| Existing::of(found, existing.system.setup().of_run.clone()))
}

/// Measures the latencies of all nodes, one after the other, with this many operations of each kind. Calls `watch` before
/// each node with the number of previous ones.
pub fn measure(
    choice: SystemWithModes,
    existing: &Existing,
    place: &RunPaths,
    samples: u32,
    watch: &mut dyn FnMut(u64),
) -> Result<Vec<NodeLatencies>, LiveError> {
    inner::measure(&existing.clone().in_modes(choice), place, samples, watch)
}

/// Removes the registers of a killed run, through the members that answer. Returns what contained them; `None` if there
/// are none.
pub fn remove_registers(existing: &Existing) -> Result<Option<&'static str>, LiveError> {
    // This function is an order, like `doctor --force`. Its callers may have created the registers without a run.
    Ok(match inner::remove_registers(&existing.to_inner(), true)? {
        Some(inner::Leftover::Removed(home)) => Some(home),
        Some(inner::Leftover::Unmarked(_)) | None => None,
    })
}
