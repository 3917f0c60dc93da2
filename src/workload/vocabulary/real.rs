//! The model of a real system, as Quorate configures the system in each of its modes.

use super::DatabaseConfig;
use crate::nemesis::{FaultKind, Targets};
use crate::systems::{Modes, SystemWithModes};
use crate::workload::{File, Workload};

impl Workload {
    /// The simulated cluster that models this workload's real system, under the same kinds of faults.
    ///
    /// # Errors
    /// If there is no such model, with the reason as a clause.
    pub fn model(&self) -> Result<Self, String> {
        let Some(SystemWithModes { system, modes }) = self.system else {
            return Err("the protocol of an external program is unknown".to_owned());
        };
        let (name, n) = (system.facts().name, self.config.n);
        let settings = settings(name, modes, n).ok_or_else(|| {
            format!("{name} with read = {} and write = {} has no model", modes.read, modes.write)
        })?;
        let settings = settings.split(',').filter_map(|setting| setting.split_once('='));
        let terms = DatabaseConfig {
            system: name.trim_end_matches("-cluster").to_owned(),
            replicas: n.to_string().parse()?,
            settings: settings.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
        };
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

/// The settings of a system with `n` nodes in these modes, as `name=value,…`; `None` if it has no model.
fn settings(system: &str, Modes { read, write, .. }: Modes, n: u16) -> Option<String> {
    Some(match (system, read, write) {
        ("cassandra", "ONE" | "QUORUM" | "ALL", "SERIAL") => return None,
        ("cassandra", ..) => format!("read={read},write={write},commitlog_sync=batch"),
        ("ceph", "primary", _) => format!("min_size={}", write.strip_prefix("min-size-")?),
        ("consul" | "etcd" | "zookeeper", ..) | ("hbase", _, "put") => format!("read={read}"),
        ("galera", ..) => format!("wsrep_sync_wait={}", u8::from(read == "sync")),
        ("glusterfs", _, "auto") => "write=auto".to_owned(),
        ("glusterfs", ..) => "write=none".to_owned(),
        ("hdfs", ..) => "read=active".to_owned(),
        ("kafka", _, "unclean") => "acks=all,min.insync.replicas=1,unclean=on".to_owned(),
        ("kafka", ..) => format!("acks={write},min.insync.replicas={}", n.min(2)),
        ("nats", "direct" | "leader", "put") => format!("read={read}"),
        ("nats", "direct" | "leader", _) => format!("read={read},sync_interval=always"),
        ("postgresql", ..) => {
            let read = read.replace("any", "standby");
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
