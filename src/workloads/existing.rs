//! The fields and defaults that only a cluster which already runs has: its Compose file, its helpers, and faults that are long
//! enough for a failover.

use std::path::{Path, PathBuf};

use super::file::{Field, File, Place, RawFault};
use super::resolve::{NodeTraits, Resolved};
use crate::cluster::setup::{Helper, Setup};
use crate::compat::release::before_0_2;
use crate::databases::Server;
use crate::databases::live::{Address, Existing};
use crate::model::nemesis::{FaultKind, Targets};
use crate::support::time::{Nanos, SECOND};
use crate::support::toml_text::TomlText as _;

/// Their names in the table `system`.
pub(super) const FIELDS: [&str; 2] = ["compose", "helpers"];
/// With a slower failover, a run has so few faults that each partition has to isolate the leader.
const QUICK_FAILOVER: Nanos = 2 * SECOND;

impl File {
    /// A field of the table `system` that is a text.
    pub(crate) fn text_of_system(&self, name: &str) -> Resolved<Option<String>> {
        Ok(self.get(&format!("system.{name}"))?.map(|field| field.value))
    }

    pub(crate) fn has_partitions(&self) -> bool {
        self.nemesis.iter().any(|fault| fault.is_of(&FaultKind::PARTITION))
    }

    /// Uses the cluster that was found for a Compose file.
    pub(crate) fn set_located(&mut self, compose: &Path, existing: Existing, helpers: &[Helper]) {
        let helpers: Vec<String> = helpers.iter().map(ToString::to_string).collect();
        self.fields.remove("system.commands");
        for (name, value) in [
            ("compose", Some(compose.display().to_string())),
            ("url", Some(existing.url.clone())),
            ("helpers", Some(helpers.join(",")).filter(|list| !list.is_empty())),
        ] {
            self.set(&format!("system.{name}"), Place::Option("--compose"), value);
        }
        self.located = Some(existing);
    }
}

/// Adds the fields to a setup.
pub(super) fn read(file: &File, existing: Option<&Existing>, setup: &mut Setup) -> Resolved<()> {
    if let (None, Some((name, place))) =
        (existing, file.first(["system.compose", "system.helpers"]))
    {
        return Err(file.source.error(
            place,
            name,
            "applies to a cluster that already runs; expected a field `url` as well",
        ));
    }
    setup.compose = file.get::<PathBuf>("system.compose")?.map(|field| field.value);
    if let Some(Field { value, place }) = file.get::<String>("system.helpers")? {
        let helper = |text: &str| {
            Address::parse(text.trim()).map(|Address { name, host, port }| Helper {
                name,
                host,
                port,
            })
        };
        let helpers = value.split(',').map(helper).collect::<Result<_, String>>();
        setup.helpers =
            helpers.map_err(|problem| file.source.error(&place, "system.helpers", problem))?;
    }
    Ok(())
}

pub(super) fn write(setup: &Setup, out: &mut String) {
    out.optional_field("compose", setup.compose.as_ref().map(|path| path.to_string_lossy()));
    if !setup.helpers.is_empty() {
        out.field(
            "helpers",
            setup.helpers.iter().map(ToString::to_string).collect::<Vec<_>>().join(","),
        );
    }
}

fn failover(existing: &Existing) -> Option<Nanos> {
    Server::failover_of(existing.system).filter(|_| !before_0_2())
}

/// Makes faults outlast a failover, though each may be half as long as its mean. The run then has time for each kind, and
/// for the recovery after it.
pub(super) fn allow_for_failover(file: &File, existing: &Existing, traits: &mut NodeTraits) {
    if let Some(time) = failover(existing).filter(|_| !file.nemesis.is_empty()) {
        traits.duration = traits.duration.max(2 * time + 2 * SECOND);
        traits.time_limit = traits
            .time_limit
            .max((file.nemesis.len() as u64 + 1) * (2 * traits.interval + traits.duration));
    }
}

/// The targets of a fault for which the workload has none. Others may use the cluster, so it is one node at a time.
pub(super) fn usual_targets(
    raw: &RawFault,
    existing: &Existing,
    traits: &NodeTraits,
) -> Vec<Targets> {
    match failover(existing).filter(|_| traits.has_leader) {
        None => vec![Targets::One],
        Some(time) if time > QUICK_FAILOVER && raw.is_of(&FaultKind::PARTITION) => {
            vec![Targets::Leader]
        }
        Some(_) => vec![Targets::One, Targets::Leader],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::databases::live::EXISTS;

    fn parsed(text: &str) -> crate::workloads::Workload {
        File::parse("w.toml".as_ref(), text).unwrap().resolve_to_run().unwrap()
    }

    #[test]
    fn nodes_only_have_to_exist_for_commands_that_need_them() {
        for (fields, fault, is_checked) in [
            ("commands = 'docker'", "partition", true),
            ("commands = 'docker'\nkill = 'docker kill db-$NODE'", "kill", false),
            ("commands = 'systemd'", "kill", true),
            ("commands = 'systemd'", "partition", false),
        ] {
            let text =
                format!("[system]\nurl = 'etcd://a,b,c'\n{fields}\n[[nemesis]]\nfault = '{fault}'");
            assert_eq!(
                parsed(&text).existing.unwrap().commands.contains_key(EXISTS),
                is_checked,
                "{text}"
            );
        }
    }

    #[test]
    fn a_stored_workload_keeps_its_helpers_and_its_compose_file() {
        let text = "[system]\nurl = 'redis://a,b'\ncompose = '/p/c.yaml'\nhelpers = 's1=h:26379, h2,s3=[::1]:7'";
        let stored = parsed(&parsed(text).to_toml());
        let setup = stored.system.unwrap().system.setup();
        let helpers: Vec<String> = setup.helpers.iter().map(ToString::to_string).collect();
        assert_eq!(helpers, ["s1=h:26379", "h2=h2", "s3=[::1]:7"]);
        assert_eq!(setup.compose.as_deref(), Some(Path::new("/p/c.yaml")));
    }
}
