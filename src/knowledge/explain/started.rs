//! Starts a real system in the shape of a deployment.

use quorate_harness::support::wording::list;

use super::facts::name;
use crate::cluster::Deployment;
use crate::databases::live::{RealCluster, Setting, System};
use crate::databases::settings::{DatabaseConfig, DatabaseSetting, Value};
use crate::topology::{Domain, Node, Origin, Role};
use crate::workloads::{File, Overrides, WorkloadError, can_set};

/// Why Quorate cannot start a deployment.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("{0}")]
    Deployment(String),
    #[error(transparent)]
    Workload(#[from] WorkloadError),
    #[error(
        "--from: the settings of {0} do not describe the cluster that Quorate starts; expected --read and --write"
    )]
    Undescribed(&'static str),
    #[error(
        "--from: Quorate starts {system} without {what}, which {node} has; expected --like instead of --system"
    )]
    Node { system: &'static str, what: String, node: String },
    #[error(
        "--from: the deployment has {wanted}, but Quorate starts {system} with {started}. To test that instead, use {options} in place of other options for these settings"
    )]
    Differs { system: &'static str, wanted: String, started: String, options: String },
}

/// A setting whose value is not the one that Quorate starts a system with.
struct Difference {
    setting: &'static DatabaseSetting,
    wanted: Value,
    started: Value,
}

impl Deployment {
    /// Gives the installed system of a workload the replicas and the settings of this deployment. Returns a sentence on
    /// what the run leaves out. A setting of the guarantee is never left out, since the result would be about another cluster.
    #[doc(hidden)]
    pub fn start(&self, system: &System, file: &mut File) -> Result<String, StartError> {
        let dataset = self.only_dataset().map_err(StartError::Deployment)?;
        let wanted = self.config(&dataset).map_err(StartError::Deployment)?;
        if can_set(system, Setting::REPLICAS) {
            file.set_of_system("rf", "--from", Some(wanted.replicas.to_string()));
        }
        file.apply_overrides(Overrides {
            n: Some(wanted.replicas.total().into()),
            ..Overrides::default()
        });
        file.set_of_system(
            "node",
            "--from",
            Some(self.roles(system)?).filter(|all| !all.is_empty()),
        );
        // A setting can change the default of another one, as Kafka's `acks` does that of `min.insync.replicas`.
        for _ in 0..2 {
            let settable = differences(&wanted, file)?.into_iter();
            let settable = settable.filter(|one| can_set(system, name(one.setting)));
            let settings: toml::Table =
                settable.map(|one| (name(one.setting).to_owned(), native(&one).into())).collect();
            file.set_of_system("settings", "--from", Some(settings).filter(|all| !all.is_empty()));
        }
        let differences = differences(&wanted, file)?;
        if differences.is_empty() {
            return Ok(self.left_out(&wanted));
        }
        let all = |text: fn(&Difference) -> String, separator: &str| {
            differences.iter().map(text).collect::<Vec<_>>().join(separator)
        };
        // The number of nodes may follow from a setting that the options replace, such as a list of standbys.
        let size = match dataset.origins.replicas {
            Origin::Assumed => format!("--rf {} ", wanted.replicas),
            _ => String::new(),
        };
        Err(StartError::Differs {
            system: system.facts().name,
            wanted: all(|one| format!("{}={}", name(one.setting), one.wanted), " and "),
            started: all(|one| format!("{}={}", name(one.setting), one.started), " and "),
            options: size
                + &all(|one| format!("--set '{}={}'", name(one.setting), one.started), " "),
        })
    }

    /// The nodes that are no plain voters, as `--node` describes them.
    fn roles(&self, system: &System) -> Result<Vec<String>, StartError> {
        let mut described = Vec::new();
        for (index, node) in self.topology.nodes.iter().filter(|node| node.is_member()).enumerate()
        {
            let refuse = |what: String| StartError::Node {
                system: system.facts().name,
                what,
                node: node.name.clone(),
            };
            if node.weight != 1 || !node.group.is_empty() {
                return Err(refuse("weights and groups".to_owned()));
            }
            let is_special =
                |role: &&Role| !role.is_separate() && ![Role::Voter, Role::Primary].contains(role);
            if let Some(role) = node.roles.iter().find(is_special) {
                if !can_set(system, Setting::NODE) {
                    return Err(refuse(format!("the role {}", role.name())));
                }
                described.push(format!("n{}:role={}", index + 1, role.name()));
            }
        }
        Ok(described)
    }

    fn left_out(&self, config: &DatabaseConfig) -> String {
        let (topology, nodes) = (&self.topology, &self.topology.nodes);
        let has_regions = topology.zones(Domain::Region).names.len() > 1;
        let left_out = [
            ("the other nodes", topology.members("").len() > usize::from(config.replicas.total())),
            ("separate controllers", !nodes.iter().all(Node::is_member)),
            ("regions", has_regions && config.replicas.centres().len() < 2),
            ("racks", topology.zones(Domain::Rack).names.len() > 1),
            ("a chosen primary", topology.has(Role::Primary)),
            ("nodes that are down", nodes.iter().any(|node| node.is_down)),
        ];
        let left_out: Vec<&str> =
            left_out.into_iter().filter_map(|(what, is_there)| is_there.then_some(what)).collect();
        let settings = "the run has the settings that `quorate explain --details` lists; all others, such as timeouts, are Quorate's own";
        if left_out.is_empty() {
            return settings.to_owned();
        }
        format!("{settings}. It has the replicas of one key, without {}", list(&left_out))
    }
}

/// The wanted value of a setting, as the system writes it.
fn native(difference: &Difference) -> String {
    match difference.wanted {
        Value::Word(word) if difference.setting.is_flag() => (word == "on").to_string(),
        value => value.to_string(),
    }
}

/// The settings in which the cluster that a workload starts differs from the wanted one.
fn differences(wanted: &DatabaseConfig, file: &File) -> Result<Vec<Difference>, StartError> {
    let workload = file.to_spec()?;
    let Some(real @ RealCluster { system, .. }) = workload.real() else {
        return Ok(Vec::new());
    };
    let undescribed = || StartError::Undescribed(system.facts().name);
    let deployment = real.deployment(&workload.node_names).ok_or_else(undescribed)?;
    let started = deployment.config(&deployment.datasets[0]).map_err(StartError::Deployment)?;
    if started.replicas.total() != wanted.replicas.total() {
        return Err(undescribed());
    }
    let [wanted, started] = [wanted, &started].map(DatabaseConfig::choice);
    let (wanted, started) =
        (wanted.map_err(StartError::Deployment)?, started.map_err(StartError::Deployment)?);
    let all = wanted.system.settings.iter().zip(wanted.values.into_iter().zip(started.values));
    let all = all.map(|(setting, (wanted, started))| Difference { setting, wanted, started });
    Ok(all.filter(|one| one.wanted != one.started).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::databases::{given, settings_of};
    use crate::explain::Options;

    /// The deployment that Quorate starts for the one that options describe.
    fn started(system: &System, options: &Options) -> Result<Deployment, StartError> {
        let mut file = File::default();
        let name = Some(system.facts().name.to_owned());
        file.apply_overrides(Overrides { system: name, ..Overrides::default() });
        options.deployment().map_err(StartError::Deployment)?.start(system, &mut file)?;
        let workload = file.to_spec()?;
        Ok(workload.real().unwrap().deployment(&workload.node_names).unwrap())
    }

    #[test]
    fn a_cluster_is_started_with_all_of_its_settings_or_not_at_all() {
        let (mut accepted, mut refused) = (0, 0);
        for system in System::startable() {
            let Some(vendor) = settings_of(system) else { continue };
            let changes = vendor.settings.iter().flat_map(|setting| {
                setting.values(3).map(|value| given(&[(setting.option, &value.to_string())]))
            });
            for settings in changes {
                let options = Options {
                    system: Some(vendor.name.to_owned()),
                    settings,
                    ..Options::default()
                };
                let Ok(started) = started(system, &options) else {
                    refused += 1;
                    continue;
                };
                let [wanted, started] =
                    [options.deployment().unwrap(), started].map(|deployment| {
                        let config = deployment.config(&deployment.datasets[0]).unwrap();
                        config.choice().unwrap().database_config()
                    });
                assert_eq!(started, wanted);
                accepted += 1;
            }
        }
        assert!(accepted >= 30 && refused >= 30, "{accepted} accepted, {refused} refused");
    }

    #[test]
    fn the_options_that_a_refusal_names_are_accepted() {
        for name in ["cassandra", "postgresql", "redis", "kafka", "zookeeper"] {
            let system = crate::databases::live::named(name).unwrap();
            let mut options = Options { system: Some(name.to_owned()), ..Options::default() };
            if let Err(StartError::Differs { options: advice, .. }) = started(system, &options) {
                let settings = advice.split('\'').filter_map(|part| part.split_once('='));
                options.settings = given(&settings.collect::<Vec<_>>());
            }
            started(system, &options).unwrap_or_else(|error| panic!("{name}: {error}"));
        }
    }

    #[test]
    fn roles_are_started_where_the_system_can_have_them() {
        let with = |name: &str, node: &str| {
            let (system, nodes) = (Some(name.to_owned()), vec![node.to_owned()]);
            let options =
                Options { system, nodes, replicas: "3".parse().ok(), ..Options::default() };
            started(crate::databases::live::named(name).unwrap(), &options)
        };
        assert!(with("mongodb", "n2:role=passive").unwrap().topology.nodes[1].is(Role::Passive));
        assert!(matches!(with("etcd", "n2:role=learner"), Err(StartError::Node { .. })));
    }
}
