//! The options that describe a cluster of a database.

use std::path::PathBuf;

use clap::Args;
use quorate_commands::request::database::DatabaseOptions;
use quorate_databases::MODELLED_SYSTEMS;
use quorate_databases::cluster::Replication;
use quorate_output::report::wrap;

use crate::cli::builtin::example_files;

#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Database settings")]
pub(in crate::cli) struct DatabaseArgs {
    /// Replication factor, in total or per data centre, such as dc1=3,dc2=3 (default: the number of nodes if that is given, and otherwise 3).
    #[arg(long, value_name = "N")]
    pub(in crate::cli) rf: Option<Replication>,
    /// Consistency level or mode of reads, such as ONE or serializable.
    #[arg(long, value_name = "LEVEL")]
    pub(in crate::cli) read: Option<String>,
    /// Consistency level or mode of writes, such as QUORUM or all.
    #[arg(long, value_name = "LEVEL", allow_negative_numbers = true)]
    pub(in crate::cli) write: Option<String>,
    /// The store behind plain N, R and W: atomic (version counters, and reads write back) or last-write-wins
    /// (timestamps, no write-back, background repair). By default, a test takes the atomic one, and other commands cover both.
    #[arg(long, value_name = "STYLE")]
    style: Option<String>,
    /// Number of primaries that must answer a read (Riak).
    #[arg(long, value_name = "COUNT")]
    pr: Option<String>,
    /// Number of primaries that must acknowledge a write (Riak).
    #[arg(long, value_name = "COUNT")]
    pw: Option<String>,
    /// Minimum number of replicas in sync (Kafka) or up (Ceph).
    #[arg(long, value_name = "COUNT")]
    min_insync: Option<String>,
    /// Features to enable, such as allow-mult or unclean.
    #[arg(long, value_name = "FLAGS", value_delimiter = ',')]
    with: Vec<String>,
    /// Any setting by its native name, such as min.insync.replicas=2; may be repeated. --min-insync-replicas 2 is the same.
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment)]
    set: Vec<(String, String)>,
    /// A directory, or files: Compose, Kubernetes, Terraform, a deployment as TOML, a database's configuration, or the
    /// output of its tools, such as nodetool status. Options replace what they say; - is standard input.
    #[arg(id = "deployment", long = "from", value_name = "FILE", num_args = 1..)]
    pub(in crate::cli) from: Vec<PathBuf>,
    /// The name or the file of the cluster to look at, if these files describe several.
    #[arg(long, value_name = "NAME", requires = "deployment")]
    cluster: Option<String>,
    /// Let Helm, Kustomize and Compose download the charts and files that these files refer to.
    #[arg(long, requires = "deployment")]
    pub(in crate::cli) fetch: bool,
    /// The keyspaces or topics of these files to look at (default: all).
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    only: Vec<String>,
    /// Number of racks in each region, or their names. Nodes take turns among them.
    #[arg(long, value_name = "RACKS", value_delimiter = ',')]
    pub(in crate::cli) racks: Vec<String>,
    /// Nodes that fail together, such as east=n1,n2,n3; may be repeated.
    #[arg(long, value_name = "NAME=NODES")]
    pub(in crate::cli) zone: Vec<String>,
    /// A node with its region, rack, role, weight, group or state, such as n3:region=eu,role=arbiter; may be repeated.
    #[arg(long, value_name = "NAME:PROPERTIES")]
    pub(in crate::cli) node: Vec<String>,
    /// Number of separate controllers, monitors or Sentinels, in total or per region.
    #[arg(long, visible_aliases = ["monitors", "sentinels"], value_name = "N", value_delimiter = ',')]
    controllers: Vec<String>,
    /// The region, rack or node that has the leader. `compare` and `recommend` take a list (default: unknown; `recommend` chooses).
    #[arg(long, value_name = "PLACE", value_delimiter = ',')]
    leader_in: Vec<String>,
    /// Nodes, racks or regions that are down, or none. The others are then known to be up.
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    down: Vec<String>,
}

impl DatabaseArgs {
    pub(in crate::cli) fn plain(&self) -> DatabaseOptions {
        DatabaseOptions {
            pairs: Vec::new(),
            examples: example_files(),
            rf: self.rf.clone(),
            read: self.read.clone(),
            write: self.write.clone(),
            style: self.style.clone(),
            pr: self.pr.clone(),
            pw: self.pw.clone(),
            min_insync: self.min_insync.clone(),
            with: self.with.clone(),
            set: self.set.clone(),
            from: self.from.clone(),
            cluster: self.cluster.clone(),
            fetch: self.fetch,
            only: self.only.clone(),
            racks: self.racks.clone(),
            zone: self.zone.clone(),
            node: self.node.clone(),
            controllers: self.controllers.clone(),
            leader_in: self.leader_in.iter().map(|place| place.trim().to_owned()).collect(),
            down: self.down.clone(),
        }
    }
}

/// Help on the settings of all supported databases.
pub(in crate::cli) fn all_settings() -> String {
    let mut text = "Databases and their settings:\n".to_owned();
    for system in MODELLED_SYSTEMS {
        let help = format!("{:<12}{}", system.name, system.help(Replication::default().total()));
        text += &wrap(&help, 2, 14);
    }
    text
}

pub(in crate::cli) fn assignment(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE, such as acks=all")?;
    Ok((name.trim().to_owned(), value.trim().to_owned()))
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use quorate_databases::settings::DatabaseSettings;
    use quorate_harness::promise::{Hazards, keeps_acknowledged};
    use quorate_workload::{configuration_of, promise_of_settings, remedies_of};

    use quorate_databases::settings::DatabaseConfig;

    use super::*;

    #[derive(Parser)]
    struct Command {
        #[command(flatten)]
        database: DatabaseArgs,
    }

    fn typed(system: &str, arguments: &[String]) -> DatabaseConfig {
        let program = ["quorate".to_owned()];
        let command = Command::try_parse_from(program.iter().chain(arguments));
        command.unwrap_or_else(|error| panic!("{arguments:?}: {error}")).database.plain().of(system)
    }

    /// Checks that every remedy, typed as printed, has the effect that it states.
    fn assert_remedies(choice: &DatabaseSettings<'_>, hazards: Hazards) {
        let system = choice.system.name;
        let parsed = typed(system, &choice.arguments()).choice().map(|choice| choice.values);
        assert_eq!(parsed.as_ref(), Ok(&choice.values), "{choice}");
        let Some(before) = promise_of_settings(choice, hazards) else { return };
        let before = before.condition;
        for remedy in remedies_of(choice, hazards).changes {
            let terms = typed(system, &remedy.arguments);
            let changed = terms.choice().expect("it is possible");
            let config = configuration_of(&changed).expect("it is possible");
            let after = promise_of_settings(&changed, hazards).expect("it is possible").condition;
            assert_eq!(after, remedy.condition, "{choice}: {remedy}");
            let keeps = remedy.keeps_acknowledged && keeps_acknowledged(&config) == Some(true);
            assert!(after.implies(before) && (after != before || keeps), "{choice}: {remedy}");
        }
    }

    /// Checks the remedies of all configurations that differ from the defaults in one setting at most.
    fn assert_remedies_of_all(clock_skew: bool) {
        let hazards = Hazards { clock_skew, ..Hazards::default() };
        for system in MODELLED_SYSTEMS {
            let replicas = Replication::default();
            let defaults = system.settings.iter().map(|setting| setting.default_for(3)).collect();
            let usual = DatabaseSettings { system, replicas: &replicas, values: defaults };
            assert_remedies(&usual, hazards);
            for (place, setting) in system.settings.iter().enumerate() {
                for value in setting.values(3).filter(|value| *value != usual.values[place]) {
                    let mut choice = usual.clone();
                    choice.values[place] = value;
                    assert_remedies(&choice, hazards);
                }
            }
        }
    }

    #[test]
    fn every_remedy_typed_as_it_is_printed_strengthens_the_guarantee_as_it_says() {
        assert_remedies_of_all(false);
    }

    #[test]
    fn every_remedy_does_so_if_clocks_differ() {
        assert_remedies_of_all(true);
    }
}
