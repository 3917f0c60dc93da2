//! The model of a real system, as Quorate configures the system in each of its modes.

use super::{Assumption, DatabaseConfig};
use crate::nemesis::{FaultKind, Targets};
use crate::promise::{Condition, Hazards};
use crate::setup::Setup;
use crate::systems::{Modes, SystemWithModes};
use crate::topology::{Node, Role};
use crate::workload::{File, Workload};

impl Workload {
    /// The simulated cluster that models this workload's real system, under the same kinds of faults.
    ///
    /// # Errors
    /// If there is no such model, with the reason as a clause.
    pub fn model(&self) -> Result<Self, String> {
        let Some(real @ SystemWithModes { system, modes }) = self.system else {
            return Err("the protocol of an external program is unknown".to_owned());
        };
        let name = system.facts().name;
        let terms = config(real, self.config.n).ok_or_else(|| {
            format!("{name} with read = {} and write = {} has no model", modes.read, modes.write)
        })?;
        let mut file = File::default();
        let model = file.like(&terms).and_then(|_| file.resolve());
        let mut model = model.map_err(|error| error.to_string())?;
        let buffers = model.like.as_ref().is_some_and(|like| like.differences.buffers_writes);
        model.nemesis.clone_from(&self.nemesis);
        for fault in &mut model.nemesis {
            // The search finds the leader by its steps.
            for targets in fault.targets.iter_mut().filter(|it| **it == Targets::Leader) {
                *targets = Targets::One;
            }
            fault.value |= u64::from(buffers && fault.kind == &FaultKind::CRASH);
        }
        Ok(model)
    }
}

impl SystemWithModes {
    /// The settings that `quorate explain` takes for three such nodes; `None` if it has none for these modes.
    pub fn database_config(&self) -> Option<DatabaseConfig> {
        let mut config = config(*self, 3)?;
        if config.system == "postgresql" {
            config.settings.push(("no-failover".to_owned(), "on".to_owned()));
        }
        Some(config)
    }

    /// The settings that `quorate explain` takes for `n` such nodes, as far as the cluster has reported them; `None` if it
    /// has none for these modes.
    pub(crate) fn terms(&self, n: u16) -> Option<DatabaseConfig> {
        const STANDBYS: &str = "synchronous_standby_names";
        let (Modes { read, write, .. }, setup) = (self.modes, self.system.setup());
        if self.system.facts().name == "cassandra" {
            let stored = self.system.test_data()?.replicas(setup, n.into())?;
            let settings = [("read", read), ("write", write)];
            return Some(DatabaseConfig {
                system: "cassandra".to_owned(),
                replicas: stored.parse().ok()?,
                settings: settings.map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
            });
        }
        let mut config = config(*self, n)?;
        let standbys = config.settings.iter_mut().find(|(name, _)| name == STANDBYS);
        if let Some(((_, value), reported)) = standbys.zip(setup.reported(STANDBYS)) {
            reported.clone_into(value);
        }
        Some(config)
    }

    /// The strongest guarantee that the system documents or its settings allow, and the assumption on which the one
    /// differs from the other; `None` if they are the same.
    pub fn conditional_guarantee(&self) -> Option<(Condition, Assumption)> {
        let (config, own) = (self.database_config()?, self.system.promise(self.modes).condition);
        let choice = config.choice().ok()?;
        let explained = choice.promise(Hazards::default())?.condition;
        if let Some(assumption) = relied_on(&config.system, self.modes).filter(|_| own > explained)
        {
            return Some((own, assumption.or_else(explained)));
        }
        let mut assumptions = choice.assumptions(Hazards::default()).into_iter();
        Some((explained, assumptions.find(|one| one.otherwise == Some(own))?))
    }
}

/// What a real system relies on in the modes in which it promises more than its settings do.
fn relied_on(system: &str, modes: Modes) -> Option<Assumption> {
    let (name, text) = match (system, modes.write) {
        ("hbase", "put") => {
            ("fencing", "a server that was replaced stops answering at once, as documented")
        }
        ("glusterfs", "auto") => ("locks", "locks give all bricks one order of concurrent writes"),
        ("glusterfs", "mtime") => {
            ("healing", "cluster.favorite-child-policy resolves every split brain")
        }
        ("postgresql", "off") => {
            ("unsent", "commits that a crash loses have not reached a standby")
        }
        _ => return None,
    };
    Some(Assumption::new(name, text))
}

fn config(real: SystemWithModes, n: u16) -> Option<DatabaseConfig> {
    let system = real.system.facts().name;
    let settings = settings(system, real.modes, real.system.setup(), n)?;
    let settings = settings.split(',').filter_map(|setting| setting.split_once('='));
    Some(DatabaseConfig {
        system: system.trim_end_matches("-cluster").to_owned(),
        replicas: n.to_string().parse().ok()?,
        settings: settings.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
    })
}

/// The settings of a system with `n` nodes in these modes, as `name=value,…`; `None` if it has no model.
fn settings(system: &str, modes: Modes, setup: &Setup, n: u16) -> Option<String> {
    let Modes { read, write, .. } = modes;
    Some(match (system, read, write) {
        // A model has a replica on each node, in one data centre.
        _ if !setup.replicas.is_empty() && setup.replicas != [(String::new(), n)] => return None,
        ("cassandra", ..) => format!("read={read},write={write},commitlog_sync=batch"),
        ("ceph", "primary", _) => format!("min_size={}", write.strip_prefix("min-size-")?),
        ("consul" | "etcd" | "zookeeper", ..) | ("hbase", _, "put") => format!("read={read}"),
        ("galera", ..) => format!("wsrep_sync_wait={}", u8::from(read == "sync")),
        ("glusterfs", _, "auto") => "write=auto".to_owned(),
        ("glusterfs", ..) => "write=none".to_owned(),
        ("hdfs", ..) => "read=active".to_owned(),
        ("kafka", _, "unclean") => "acks=all,min.insync.replicas=1,unclean=on".to_owned(),
        ("kafka", ..) => {
            let usual = n.min(2).to_string();
            format!(
                "acks={write},min.insync.replicas={}",
                setup.setting("min.insync.replicas").unwrap_or(&usual)
            )
        }
        ("mongodb", ..) => {
            // All nodes of the model hold data and vote.
            let is_plain = |node: &Node| node.is(Role::Voter) || node.is(Role::Primary);
            if write.parse().is_ok_and(|count: u16| count > n) || !setup.nodes.iter().all(is_plain)
            {
                return None;
            }
            let given = ["j", "readPreference"].map(|name| {
                setup.setting(name).map(|value| format!(",{name}={value}")).unwrap_or_default()
            });
            format!("read={read},write={write}{}", given.concat())
        }
        ("nats", "direct" | "leader", "put") => format!("read={read}"),
        ("nats", "direct" | "leader", _) => format!("read={read},sync_interval=always"),
        ("postgresql", ..) => {
            let read = read.replace("any", "prefer-standby");
            format!("read={read},write={write},synchronous_standby_names=ANY {}", n / 2)
        }
        ("redis" | "redis-cluster", ..) => {
            let write =
                write.replace("wait-one", "1").replace("wait-majority", &(n / 2).to_string());
            format!("read={},write={write}", read.replace("any", "replica"))
        }
        _ => return None,
    })
}
