//! [`Setup`], the released view of the description of a real cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use quorate_harness::support::time::Nanos;

use crate::cluster::spec::{ClusterSpec, Observed};
use crate::cluster::view::{Discovered, View};
use crate::databases::live::Cluster;
use crate::topology::Node;
use crate::workloads::Aspect;

/// The setup of a real system.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Setup {
    /// The program of the server, or a folder with the programs, instead of the installed ones.
    pub program: Option<PathBuf>,
    /// The release to run instead of the usual one, such as `etcd@3.7`.
    pub release: Option<String>,
    /// The number of replicas of the test data by region, where an empty name stands for all; empty for the default.
    pub replicas: Vec<(String, u16)>,
    /// The user's settings, by their names in the system.
    pub settings: BTreeMap<String, String>,
    /// The nodes of the run, in order; empty if neither regions nor roles are known.
    pub nodes: Vec<Node>,
    /// Whether the latencies of the workload's links are added to the real ones.
    pub delays_links: bool,
    /// Whether no test data will be created, so that discovery must not even try the right to do so.
    pub is_read_only: bool,
    /// What a cluster that already runs has reported.
    pub discovered: Option<Discovered>,
    /// The version of the programs, once they have been started.
    pub version: OnceLock<String>,
    /// How the test data is replicated, as the cluster reports once that exists.
    pub replication: OnceLock<String>,
    /// Has the parts of the cluster for which there is no field above.
    rest: ClusterSpec,
    #[doc(hidden)]
    pub of_run: OfRun,
}

/// The parts of a run for which `Workload` has no field.
#[derive(Debug, Clone, Default)]
pub struct OfRun {
    pub(super) varied: BTreeSet<Aspect>,
    pub(super) overlap: Option<bool>,
    pub(super) max_downtime: Option<Nanos>,
}

/// Setups are equal if they were given and discovered alike, whatever their runs have shown since.
impl PartialEq for Setup {
    fn eq(&self, other: &Self) -> bool {
        self.to_spec() == other.to_spec() && self.of_run.varied == other.of_run.varied
    }
}

/// The setups that were handed out by static references, each with the cluster that it shows.
fn kept() -> MutexGuard<'static, Vec<(&'static Setup, Arc<ClusterSpec>)>> {
    static KEPT: Mutex<Vec<(&Setup, Arc<ClusterSpec>)>> = Mutex::new(Vec::new());
    KEPT.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Setup {
    /// The setup with nothing but defaults.
    pub fn usual() -> &'static Self {
        static USUAL: OnceLock<Setup> = OnceLock::new();
        USUAL.get_or_init(Self::default)
    }

    /// The value of a setting of the user.
    pub fn setting(&self, name: &str) -> Option<&str> {
        self.settings.get(name).map(String::as_str)
    }

    /// What the cluster has reported; `None` if Quorate starts it, or has not asked yet.
    pub fn view(&self) -> Option<&View> {
        self.discovered.as_ref().map(|discovered| &discovered.merged)
    }

    /// The value that the cluster has reported for a setting.
    pub fn reported(&self, name: &str) -> Option<&str> {
        self.view()?.settings.get(name).map(String::as_str)
    }

    pub(super) fn of(spec: &ClusterSpec) -> Self {
        let ClusterSpec {
            programs,
            replicas,
            settings,
            nodes,
            delays_links,
            is_read_only,
            discovered,
            observed,
            ..
        } = spec.clone();
        Self {
            program: programs.path,
            release: programs.release,
            replicas,
            settings,
            nodes,
            delays_links,
            is_read_only,
            discovered,
            version: observed.version,
            replication: observed.replication,
            rest: spec.clone(),
            of_run: OfRun::default(),
        }
    }

    /// Keeps it until the program ends, as the view of a cluster.
    pub(super) fn keep(self, spec: Arc<ClusterSpec>) -> &'static Self {
        let setup = Box::leak(Box::new(self));
        kept().push((setup, spec));
        setup
    }

    /// The cluster that it shows. Both then have what either has learnt in a run.
    pub(super) fn to_spec(&self) -> Arc<ClusterSpec> {
        if let Some((_, spec)) = kept().iter().rfind(|(setup, _)| std::ptr::eq(*setup, self)) {
            let Observed { version, replication, .. } = &spec.observed;
            for (own, other) in [(&self.version, version), (&self.replication, replication)] {
                if let Some(known) = own.get().or(other.get()) {
                    own.get_or_init(|| known.clone());
                    other.get_or_init(|| known.clone());
                }
            }
            return Arc::clone(spec);
        }
        let Self {
            program,
            release,
            replicas,
            settings,
            nodes,
            delays_links,
            is_read_only,
            discovered,
            version,
            replication,
            mut rest,
            ..
        } = self.clone();
        (rest.programs.path, rest.programs.release) = (program, release);
        let observed = Observed { version, replication, ..Observed::default() };
        Arc::new(ClusterSpec {
            nodes,
            replicas,
            settings,
            delays_links,
            is_read_only,
            discovered,
            observed,
            ..rest
        })
    }

    /// The same setup, with what the runs of its cluster have shown.
    pub(super) fn updated(&'static self) -> &'static Self {
        self.to_spec();
        self
    }
}

impl Cluster {
    /// Its setup.
    pub fn setup(&self) -> &'static Setup {
        let spec = self.spec();
        let known =
            kept().iter().rfind(|(_, other)| Arc::ptr_eq(spec, other)).map(|(setup, _)| *setup);
        known.unwrap_or_else(|| Setup::of(spec).keep(Arc::clone(spec))).updated()
    }
}
