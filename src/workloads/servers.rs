//! The fields of the table `system` that only apply to servers which Quorate starts: their settings, their upgrade, the
//! size of their writes, and what a campaign varies.

use std::collections::{BTreeMap, BTreeSet};

use super::file::{Field, File, Place, RawFault};
use super::resolve::{Resolved, many_of, within};
use super::{Target, Workload, own_server, setup};
use crate::cluster::setup::{Aspect, Setup};
use crate::databases::Access;
use crate::databases::internals::Internals;
use crate::databases::live::{Release, System, VALUE_SIZE_MAX, configured};
use crate::model::nemesis::FaultKind;
use crate::model::protocol::Object;
use crate::support::text::warn_once;
use crate::support::toml_text::TomlText as _;

pub(super) const FIELDS: [&str; 4] = ["upgrade_to", "value_size", "batch_size", "vary"];
/// Marks a setting that Quorate does not know, and passes to the servers all the same.
pub(super) const PASSED: &str = "server.";

/// The name under which a setting is passed to the servers; `None` if it is not for them.
pub(super) fn setting_name<'a>(system: &dyn System, name: &'a str) -> Option<&'a str> {
    let internals = Internals::of(system);
    let passed =
        name.strip_prefix(PASSED).filter(|name| internals.settings.is_some() && !name.is_empty());
    passed.or(internals.setting(name).map(|setting| setting.name))
}

/// The settings of the servers, by their names in a workload.
pub(crate) fn server_settings(system: &dyn System) -> BTreeMap<String, String> {
    let named = |(name, value): (&String, &String)| {
        let is_known =
            Internals::of(system).setting(name).is_some_and(|setting| setting.name == name);
        (if is_known { name.clone() } else { format!("{PASSED}{name}") }, value.clone())
    };
    system.setup().server_settings.iter().map(named).collect()
}

/// The names of the settings that Quorate passes on without knowing them.
pub(crate) fn unknown_settings(system: &dyn System) -> Vec<String> {
    server_settings(system).into_keys().filter(|name| name.starts_with(PASSED)).collect()
}

/// Says that the guarantee does not consider the settings that Quorate does not know; `None` if there are none.
pub(crate) fn unknown_settings_caveat(system: &dyn System) -> Option<String> {
    let names = unknown_settings(system);
    (!names.is_empty()).then(|| {
        format!(
            "the guarantee does not consider {}. A violation is no bug of the system if such a setting weakens the guarantee",
            names.join(", ")
        )
    })
}

/// Adds the fields to a setup.
pub(super) fn read(file: &File, system: &dyn System, setup: &mut Setup) -> Resolved<()> {
    let (source, internals, name) = (&file.source, Internals::of(system), system.facts().name);
    let size = |field: &str, is_supported: bool, most: usize| match file.get::<i64>(field)? {
        None => Ok(None),
        Some(Field { place, .. }) if !is_supported => {
            Err(source.error(&place, field, format!("does not apply to {name}")))
        }
        Some(Field { value, place }) => {
            within(source, &place, field, value, 1, most as i64).map(|it| Some(it as usize))
        }
    };
    if let Some(bytes) = size("system.value_size", true, VALUE_SIZE_MAX)? {
        setup.value_size = bytes;
    }
    let most = internals.batch_size_max;
    setup.extra_keys = size("system.batch_size", most > 1, most)?.map_or(0, |keys| keys - 1);
    if let Some(Field { value, place }) = file.get::<String>("system.upgrade_to")? {
        let release = next_release(name, internals.has_data_per_major, setup, &value);
        setup.upgrade_to =
            Some(release.map_err(|problem| source.error(&place, "system.upgrade_to", problem))?);
    }
    if let Some(field) = file.get("system.vary")? {
        if internals.campaign.is_none() {
            return Err(source.error(
                &field.place,
                "system.vary",
                format!("does not apply to {name}"),
            ));
        }
        setup.varied = many_of(source, &field, "system.vary", &Aspect::ALL, Aspect::name)?
            .into_iter()
            .collect();
    }
    setup.changes_members = file.nemesis.iter().any(|raw| raw.is_of(&FaultKind::REMOVE_MEMBER));
    Ok(())
}

/// The release that a version such as `3.6`, or a name such as `valkey@9`, stands for.
fn next_release(
    system: &str,
    keeps_major: bool,
    setup: &Setup,
    text: &str,
) -> Result<String, String> {
    let current = setup.release.as_deref().unwrap_or(system.trim_end_matches("-cluster"));
    let product = current.split('@').next().unwrap_or_default();
    let release = Release::parse(&if text.contains('@') {
        text.to_owned()
    } else {
        format!("{product}@{text}")
    })?;
    if release.system() != Some(system.trim_end_matches("-cluster")) {
        return Err(format!(
            "{release} is no release of {system}; expected a version, such as 3.6"
        ));
    }
    if release.to_string() == current {
        return Err(format!(
            "{release} is the release that the cluster starts with; expected another one"
        ));
    }
    let major = |release: &str| Some(release.split_once('@')?.1.split('.').next()?.to_owned());
    if keeps_major && major(current).is_some_and(|own| Some(own) != major(&release.to_string())) {
        return Err(format!(
            "{release} cannot use the data of {current}; expected a release of the same major version"
        ));
    }
    Ok(release.to_string())
}

pub(super) fn write(setup: &Setup, out: &mut String) {
    out.optional_field("upgrade_to", setup.upgrade_to.as_ref());
    out.optional_field(
        "value_size",
        Some(setup.value_size).filter(|bytes| *bytes > 0).map(|it| it as u64),
    );
    out.optional_field("batch_size", Some(setup.extra_keys as u64 + 1).filter(|keys| *keys > 1));
    if !setup.varied.is_empty() {
        out.field("vary", setup.varied.iter().map(|aspect| aspect.name()).collect::<Vec<_>>());
    }
}

/// Rejects what these fields and the faults of servers cannot be combined with.
pub(super) fn check(file: &File, workload: &Workload) -> Resolved<()> {
    let Some(choice) = workload.system else { return Ok(()) };
    let (source, setup, registers) =
        (&file.source, choice.system.setup(), workload.clients.registers);
    let is_existing = workload.target().is_existing();
    if let Some((name, place)) = file
        .first(["system.upgrade_to", "system.batch_size", "system.vary"])
        .filter(|_| is_existing)
    {
        return Err(source.error(place, name, "does not apply to a cluster that already runs"));
    }
    if let Some(caveat) = unknown_settings_caveat(choice.system) {
        warn_once(&caveat);
    }
    // A compare-and-set compares with the bare number.
    let has_plain_writes =
        matches!(registers.object, Object::Register | Object::Log) && registers.mix.cas == 0;
    if let Some((name, place)) =
        file.first(["system.value_size", "system.batch_size"]).filter(|_| !has_plain_writes)
    {
        return Err(source.error(
            place,
            name,
            "only applies to plain writes; expected registers or logs, and cas = 0",
        ));
    }
    let (n, internals) = (workload.config.n, Internals::of(choice.system));
    for (raw, fault) in file.nemesis.iter().zip(&workload.nemesis) {
        let kind = fault.kind;
        let replaces_node = [&FaultKind::WIPE, &FaultKind::REMOVE_MEMBER].contains(&kind);
        let needs_three = kind.damages_files
            || [&FaultKind::REMOVE_MEMBER, &FaultKind::ISOLATE_UNTIL_SNAPSHOT].contains(&kind);
        let problem = if kind.directions.trigger.is_some() && is_existing {
            "can only wait for a file or a line on nodes that Quorate starts"
        } else if needs_three && n < 3 {
            "must leave a majority alone; expected at least 3 nodes"
        } else if *kind == FaultKind::TRANSFER_LEADERSHIP && n < 2 {
            "needs a follower; expected at least 2 nodes"
        } else if kind.damages_files
            && kind.directions.files.is_none()
            && internals.checksummed_files.is_empty()
        {
            match setup.server {
                Some(_) => {
                    "needs files with checksums; expected patterns in [server], such as files = [\"*.log\"]"
                }
                None => {
                    "needs files with checksums, and Quorate knows none of this system; expected a pattern such as files = \"*.log\""
                }
            }
        } else if *kind == FaultKind::UPGRADE && setup.upgrade_to.is_none() {
            match setup.server {
                Some(_) => {
                    "needs the command that starts the new version; expected `upgrade` in [server]"
                }
                None => "needs a version; expected --upgrade-to, or `upgrade_to` in [system]",
            }
        } else if replaces_node && setup.upgrade_to.is_some() {
            "may bring back a node with a version that the upgraded cluster refuses; expected no upgrade in the same run"
        } else {
            continue;
        };
        return Err(source.error(
            &raw.fault.place,
            "nemesis.fault",
            format!("\"{}\" {problem}", kind.name),
        ));
    }
    match file.place("system.upgrade_to") {
        Some(place) if !file.nemesis.iter().any(|raw| raw.is_of(&FaultKind::UPGRADE)) => {
            Err(source.error(
                place,
                "system.upgrade_to",
                "has no effect alone; expected the fault \"upgrade\" as well",
            ))
        }
        _ => Ok(()),
    }
}

impl File {
    /// Adds a rolling upgrade to this version.
    pub(crate) fn upgrade_to(&mut self, version: &str) {
        const OPTION: &str = "--upgrade-to";
        self.set_of_system("upgrade_to", OPTION, Some(version));
        if !self.nemesis.iter().any(|raw| raw.is_of(&FaultKind::UPGRADE)) {
            let fault =
                Field { value: FaultKind::UPGRADE.name.to_owned(), place: Place::Option(OPTION) };
            self.nemesis.push(RawFault { fault, fields: BTreeMap::new() });
        }
    }

    /// The aspects that no field or option has set. Faults and time are left to the caller, since they have defaults by
    /// now.
    pub(crate) fn open_aspects(&self, system: &dyn System) -> BTreeSet<Aspect> {
        let has = |names: &[&str]| self.first(names.iter().copied()).is_some();
        let has_mode = |access| {
            setup::of_modes(self, system, access).is_ok_and(|settings| !settings.is_empty())
        };
        // An expectation is about the modes and the object that were there when it was stated.
        let is_open = |aspect: &Aspect| !match aspect {
            Aspect::Nodes => {
                has(&["cluster.nodes", "system.rf", "system.node", "system.delay_links"])
            }
            Aspect::Object => has(&["expect", "clients.object"]),
            Aspect::Read => has(&["expect", "system.read"]) || has_mode(Access::Read),
            Aspect::Write => has(&["expect", "system.write"]) || has_mode(Access::Write),
            Aspect::Isolation => has(&["expect", "system.isolation"]),
            Aspect::Clients => has(&["clients.count"]),
            Aspect::Keys => has(&["clients.keys"]),
            Aspect::Rate => has(&["clients.rate"]),
            Aspect::Values | Aspect::Settings | Aspect::Faults | Aspect::Time => false,
        };
        let mut open: BTreeSet<Aspect> = Aspect::ALL.into_iter().filter(is_open).collect();
        let setup = system.setup();
        if setup.server.is_some() || setup.client_program.is_some() {
            // The number of nodes and the settings of a built-in system are still Quorate's to choose.
            let is_ours = |aspect: &Aspect| {
                setup.server.is_none() && [Aspect::Nodes, Aspect::Settings].contains(aspect)
            };
            let is_set = |aspect: &Aspect| match aspect {
                Aspect::Values => has(&["clients.mix", "clients.object"]),
                Aspect::Faults => setup.server.is_some() && !self.nemesis.is_empty(),
                Aspect::Time => has(&["clients.time_limit"]),
                _ => false,
            };
            open.retain(|aspect| {
                (own_server::VARIABLE.contains(aspect) || is_ours(aspect)) && !is_set(aspect)
            });
        }
        open
    }
}

impl Workload {
    /// What each run of a campaign draws anew; empty unless Quorate starts a real system.
    pub(crate) fn varied(&self) -> &'static BTreeSet<Aspect> {
        let setup = self.system.map_or(Setup::usual(), |choice| choice.system.setup());
        &setup.varied
    }

    /// Lets a campaign vary these aspects, if it can do so for this system.
    pub(crate) fn vary(&mut self, varied: BTreeSet<Aspect>) {
        if let Target::Installed(mut choice) = self.target()
            && Internals::of(choice.system).campaign.is_some()
        {
            choice.system =
                configured(choice.system, Setup { varied, ..choice.system.setup().clone() });
            self.system = Some(choice);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::databases::SERVER_SYSTEMS;
    use crate::runs::judge::Headline;

    fn resolved(system: &str, field: &str) -> Result<Workload, String> {
        let text = format!("[system]\nname = \"{system}\"\n{field}");
        File::parse(Path::new("test.toml"), &text)
            .unwrap()
            .resolve_to_run()
            .map_err(|it| it.to_string())
    }

    fn passing(name: &str) -> String {
        format!("settings = {{ \"{PASSED}{name}\" = \"1\" }}")
    }

    #[test]
    fn no_setting_that_quorate_sets_itself_is_passed_on() {
        let systems = SERVER_SYSTEMS.iter().filter(|it| Internals::of(**it).settings.is_some());
        let own =
            systems.flat_map(|it| it.settings().iter().map(|own| (it.facts().name, own.name)));
        let of_modes = [("postgresql", "synchronous_commit"), ("nats", "sync_interval")];
        for (system, name) in own.chain(of_modes) {
            let error = resolved(system, &passing(name)).expect_err(name);
            assert!(error.contains("itself"), "{error}");
        }
    }

    #[test]
    fn an_accusation_names_the_settings_that_the_guarantee_does_not_consider() {
        let text = |field: &str| {
            let workload = resolved("postgresql", field).unwrap();
            Headline::violated("BUG: lost writes", false).qualified_for(&[workload]).text
        };
        assert_eq!(text(&passing("fsync")), "BUG, or the effect of server.fsync: lost writes");
        assert_eq!(text(&passing("shared_buffers")), "BUG: lost writes");
    }

    #[test]
    fn an_upgrade_needs_another_release_that_can_use_the_data() {
        let upgrade = |from: &str, to: &str| resolved(from, &format!("upgrade_to = \"{to}\""));
        assert!(upgrade("etcd@3.6", "3.6").unwrap_err().contains("starts with"));
        assert!(upgrade("postgresql@12.3", "18").unwrap_err().contains("same major"));
        // A whole workload would need these releases to be installed.
        let next = |system, keeps_major, from: &str, to| {
            let setup = Setup { release: Some(from.to_owned()), ..Setup::default() };
            next_release(system, keeps_major, &setup, to)
        };
        assert_eq!(next("postgresql", true, "postgresql@12.3", "12.4").unwrap(), "postgresql@12.4");
        assert_eq!(next("redis", false, "valkey@8", "9").unwrap(), "valkey@9");
    }
}
