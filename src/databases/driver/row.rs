//! What Quorate can do with the real servers of a database: its row in [`DRIVERS`].

use std::{fmt, io};

use quorate_harness::support::time::{Nanos, SECOND};

use super::internals::Internals;
use super::{Modes, UnderLoad};
use crate::cluster::spec::ClusterSpec;
use crate::cluster::view::View;
use crate::driver::capabilities::{
    Admission, Db, Lifecycle, Maintain, Members, ReadBack, Replicas, Upkeep,
};
use crate::driver::{RealCluster, SystemInfo, TestData};
use crate::settings::behaviour::Given;
use crate::settings::{Assumption, DatabaseConfig};
use crate::{DRIVERS, Database};

/// The failover time of a database whose row states none. Its runs then need a failover, so an omission is no pass.
const ASSUMED_FAILOVER: Nanos = 60 * SECOND;

/// One way in which a database runs, such as Redis with Sentinel.
#[derive(Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct Driver {
    pub db: &'static dyn Db,
    /// Its settings and files; `None` if none are known, as for a server of the user.
    pub database: Option<&'static Database>,
    /// `None` if Quorate cannot start it.
    pub lifecycle: Option<&'static dyn Lifecycle>,
    /// `None` if Quorate cannot test a cluster that already runs.
    pub test_data: Option<&'static dyn TestData>,
    pub admission: Option<&'static dyn Admission>,
    pub members: Option<&'static dyn Members>,
    pub maintenance: Option<&'static dyn Maintain>,
    pub upkeep: Option<&'static dyn Upkeep>,
    pub replicas: Option<&'static dyn Replicas>,
    pub read_back: Option<&'static dyn ReadBack>,
    /// What campaigns and the faults of servers need to know.
    pub internals: &'static Internals,
    /// What a benchmark needs to know.
    pub under_load: UnderLoad,
    /// How its client talks to another server with its protocol; `None` if it cannot.
    pub compatible: Option<Compatible>,
    /// Whether its clients send SQL, which a user may replace.
    pub has_sql: bool,
    /// Whether its clients can delete a register.
    pub has_deletes: bool,
    /// The names that packages give its unit of systemd, the most specific first, separated by spaces. The argument is
    /// what the cluster has reported. `None` if the unit is named like the system.
    pub units: fn(Option<&View>) -> Option<String>,
    /// The programs or main classes by which its containers are recognised.
    pub programs: &'static [&'static str],
    /// The commands that start a node or a helper, without `.sh`, if they differ from `programs`.
    pub launchers: Option<&'static [&'static str]>,
    /// The oldest and the newest major version of Java on which it runs; `None` if any will do.
    pub java: Option<(u32, u32)>,
    /// The other processes that may elect its leader.
    pub helpers: &'static [HelperKind],
    /// How long a cluster that has reported this takes to replace its leader. `None` if it has no leader, or nothing
    /// replaces the leader: only then can a run with faults pass without a failover.
    pub failover: fn(&View) -> Option<Nanos>,
    /// Whether its users name the modes of reads and writes together, as in `QUORUM/ONE`.
    pub has_levels: bool,
    /// Whether its first node begins as the primary.
    pub first_node_leads: bool,
    /// The settings with which Quorate starts a number of nodes, besides those that these modes stand for; `None` if the
    /// settings of the database cannot describe such a cluster.
    pub started_with: fn(Modes, &ClusterSpec, u16) -> Option<Given>,
    /// What a cluster that already runs has instead of those; `None` if they already follow from what it has reported.
    pub found_with: fn(&View) -> Option<Given>,
    /// How many of a number of nodes that Quorate starts have a replica of the test data; `None` if the settings of the
    /// database do not describe how the data is placed.
    pub replica_count: fn(Modes, &ClusterSpec, u16) -> Option<u16>,
    /// Further settings that describe the cluster which Quorate starts, such as the lack of a failover.
    pub surroundings: &'static [(&'static str, &'static str)],
    /// The configuration of a number of nodes, as far as the cluster has reported it.
    pub reported_config: fn(&RealCluster, u16) -> Option<DatabaseConfig>,
    /// By write mode, what the system relies on if it promises more than its settings do.
    pub relies_on: &'static [(&'static str, Assumption)],
}

/// A kind of process that elects the leader of a database.
#[derive(Debug)]
pub struct HelperKind {
    /// Such processes, where they do not run beside a node.
    pub what: &'static str,
    /// Words of which its command line has one.
    pub words: &'static [&'static str],
    /// Its usual port, if it speaks the protocol of the database.
    pub port: Option<u16>,
    /// Whether it is the program of the nodes in another role. Otherwise a container may be both a node and a helper.
    pub is_same_program: bool,
}

/// What the client of a system needs on another server with its protocol.
#[derive(Debug, Clone, Copy)]
pub struct Compatible {
    /// The modes of reads and writes that send nothing but the operation; `None` if the user chooses them.
    pub modes: Option<(&'static str, &'static str)>,
    /// Whether the test data must be created before the first write.
    pub needs_table: bool,
}

impl Driver {
    /// A server of which nothing else is known.
    pub const fn new(db: &'static dyn Db) -> Self {
        Self {
            db,
            database: None,
            lifecycle: None,
            test_data: None,
            admission: None,
            members: None,
            maintenance: None,
            upkeep: None,
            replicas: None,
            read_back: None,
            internals: &Internals::UNKNOWN,
            under_load: UnderLoad::UNKNOWN,
            compatible: None,
            has_sql: false,
            has_deletes: false,
            units: |_| None,
            programs: &[],
            launchers: None,
            java: None,
            helpers: &[],
            failover: |_| Some(ASSUMED_FAILOVER),
            has_levels: false,
            started_with: |_, _, _| Some(Given::new()),
            found_with: |_| None,
            replica_count: |_, _, nodes| Some(nodes),
            surroundings: &[],
            reported_config: super::started::config_in_modes,
            relies_on: &[],
            first_node_leads: false,
        }
    }

    pub fn all() -> impl Iterator<Item = &'static Self> {
        DRIVERS.iter().copied()
    }

    /// All systems that Quorate can start.
    pub fn startable() -> impl Iterator<Item = &'static Self> {
        Self::all().filter(|system| system.lifecycle.is_some())
    }

    pub fn called(name: &str) -> Option<&'static Self> {
        Self::all().find(|system| system.facts().name == name)
    }

    pub fn facts(&self) -> &'static SystemInfo {
        self.db.facts()
    }

    /// The error for a system without a [`Lifecycle`].
    pub fn cannot_start(&self) -> io::Error {
        io::Error::other(format!("Quorate does not start {self:?}; expected --connect"))
    }

    pub fn default_modes(&self) -> Modes {
        let facts = self.facts();
        Modes { read: facts.reads[0].name, write: facts.writes[0].name, isolation: None }
    }
}

impl PartialEq for Driver {
    fn eq(&self, other: &Self) -> bool {
        self.facts().name == other.facts().name
    }
}

impl fmt::Debug for Driver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.facts().name)
    }
}
