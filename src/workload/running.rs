//! The fields and defaults that only a cluster which already runs has: its location, its helpers, and faults that are long
//! enough for a failover.

use std::path::PathBuf;

use quorate_databases::cluster::site::{Helper, Located, Location};
use quorate_databases::cluster::spec::ClusterSpec;
use quorate_databases::driver::{Address, Existing, commands_of};
use quorate_harness::nemesis::{FaultKind, FaultSchedule, Targets};
use quorate_harness::support::time::{Nanos, SECOND, show_duration};
use quorate_harness::support::toml_text::TomlText as _;
use quorate_harness::support::warnings::warn;
use quorate_platform::mask::Mask;

use super::Workload;
use super::file::{Field, File, Place, RawFault};
use super::resolve::{NodeTraits, Resolved, default, time};

/// Their names in the table `system`.
pub(super) const FIELDS: [&str; 6] =
    ["compose", "kubernetes", "context", "helper_image", "helpers", "overlap"];
/// With a slower failover, a run has so few faults that each partition has to isolate the leader.
const QUICK_FAILOVER: Nanos = 2 * SECOND;

impl File {
    /// A field of the table `system` that is a text.
    pub fn text_of_system(&self, name: &str) -> Resolved<Option<String>> {
        Ok(self.get(&format!("system.{name}"))?.map(|field| field.value))
    }

    /// Where the containers of its cluster are, if it says so.
    pub fn location(&self) -> Resolved<Option<Location>> {
        let compose = self.get::<PathBuf>("system.compose")?;
        let Some(Field { value: pods, place }) = self.get("system.kubernetes")? else {
            return Ok(compose.map(|file| Location::Compose(file.value)));
        };
        if compose.is_some() {
            return Err(self.source.error(
                &place,
                "system.kubernetes",
                "conflicts with `compose`; expected one of the two",
            ));
        }
        Ok(Some(Location::Kubernetes { pods, context: self.text_of_system("context")? }))
    }

    /// The commands that begin its faults, and those of `more`, as far as it has none of its own.
    pub fn faults_without_commands(&self, more: &[&'static FaultKind]) -> Vec<&'static str> {
        let is_wanted = |kind: &FaultKind| {
            let is_it = |raw: &RawFault| {
                raw.is_of(kind)
                    || *kind == FaultKind::CRASH && raw.fault.value.eq_ignore_ascii_case("kill")
            };
            more.contains(&kind) || self.nemesis.iter().any(is_it)
        };
        let begin =
            |kind| Some(commands_of(kind)?[0]).filter(|name| !self.has(&format!("system.{name}")));
        FaultKind::KINDS.iter().copied().filter(|kind| is_wanted(kind)).filter_map(begin).collect()
    }

    /// Uses the cluster that was found at a location.
    pub fn set_located(
        &mut self,
        location: &Location,
        existing: &Existing,
        helpers: &[Helper],
        located: &Located,
    ) {
        for name in ["commands", "compose", "kubernetes", "context"] {
            self.fields.remove(&format!("system.{name}"));
        }
        let option =
            if matches!(location, Location::Compose(_)) { "--compose" } else { "--kubernetes" };
        let found = [("url", Some(existing.url.clone())), ("helpers", listed(helpers))];
        for (name, value) in fields_of(location).into_iter().chain(found) {
            self.set(&format!("system.{name}"), Place::Option(option), value);
        }
        self.located = Some((existing.clone(), located.clone()));
    }
}

impl Workload {
    /// Fails for what a stored run may have, but no new one: a secret whose variable is not set, or a useless pattern.
    pub fn ensure_runnable(&self) -> Result<(), String> {
        self.real().map_or(Ok(()), |real| real.spec.ensure_runnable())
    }

    /// Hides the secrets of its cluster.
    pub fn mask(&self) -> Mask {
        self.real().map_or_default(|real| real.spec.secrets.mask().clone())
    }

    /// Whether a fault waits for the end of those of other kinds. Otherwise two may take a majority between them, and
    /// neither has a downtime of its own.
    pub fn has_one_fault_at_a_time(&self) -> bool {
        self.target.is_existing() && self.overlap != Some(true)
    }

    /// Whether a fault is meant for the leader, or for any node. Other faults, such as a kill of a follower or a ring
    /// of partitions, test something else than a failover.
    pub fn has_faults_for_the_leader(&self) -> bool {
        let may_hit = |fault: &FaultSchedule| {
            fault.directions.role.is_none()
                && fault.targets.iter().any(|targets| {
                    matches!(
                        targets,
                        Targets::Leader | Targets::One | Targets::Minority | Targets::Halves
                    )
                })
        };
        self.nemesis.iter().any(may_hit)
    }

    /// The restart timeout for nodes that already respond again. The default for pods also covers the delays of the
    /// kubelet, which are over by then.
    pub fn catch_up_timeout(&self) -> Nanos {
        let location = self.real().and_then(|real| real.spec().site.location.as_ref());
        match (location, self.clients.restart_timeout) {
            (Some(Location::Kubernetes { .. }), default::POD_RESTART_TIMEOUT) => {
                default::RESTART_TIMEOUT
            }
            (_, timeout) => timeout,
        }
    }
}

fn fields_of(location: &Location) -> Vec<(&'static str, Option<String>)> {
    match location.clone() {
        Location::Compose(file) => vec![("compose", Some(file.display().to_string()))],
        Location::Kubernetes { pods, context } => {
            vec![("kubernetes", Some(pods)), ("context", context)]
        }
    }
}

fn listed(helpers: &[Helper]) -> Option<String> {
    (!helpers.is_empty())
        .then(|| helpers.iter().map(ToString::to_string).collect::<Vec<_>>().join(","))
}

/// Adds the fields to a spec.
pub(super) fn read(
    file: &File,
    existing: Option<&Existing>,
    spec: &mut ClusterSpec,
) -> Resolved<()> {
    let fields = FIELDS.map(|name| format!("system.{name}"));
    if let (None, Some((name, place))) = (existing, file.first(fields.iter().map(String::as_str))) {
        return Err(file.source.error(place, name, "applies to a cluster that already runs; expected --connect, --compose or --kubernetes, or a field `url`"));
    }
    (spec.site.location, spec.site.helper_image) =
        (file.location()?, file.text_of_system("helper_image")?);
    spec.site.located = file.located.as_ref().map(|(_, located)| located.clone());

    if let Some(Field { value, place }) = file.get::<String>("system.helpers")? {
        let helper = |text: &str| {
            Address::parse(text.trim()).map(|Address { name, host, port }| Helper {
                name,
                host,
                port,
            })
        };
        let helpers = value.split(',').map(helper).collect::<Result<_, String>>();
        spec.site.helpers =
            helpers.map_err(|problem| file.source.error(&place, "system.helpers", problem))?;
    }
    Ok(())
}

pub(super) fn write(spec: &ClusterSpec, out: &mut String) {
    for (name, value) in spec.site.location.iter().flat_map(fields_of) {
        out.optional_field(name, value);
    }
    out.optional_field("helper_image", spec.site.helper_image.as_ref());
    out.optional_field(
        "helpers",
        listed(&spec.site.helpers).filter(|_| spec.site.location.is_none()),
    );
}

/// Makes faults outlast a failover, though each may be half as long as its mean. The run then has time for each kind, and
/// for the recovery after it. Under a shorter time limit, they are as long as lets each kind have its turn.
pub(super) fn allow_for_failover(file: &File, existing: &Existing, traits: &mut NodeTraits) {
    if file.nemesis.is_empty() {
        return;
    }
    let failover = existing.real.failover().unwrap_or(0);
    let (kinds, wanted) =
        (file.nemesis.len() as u64, traits.duration.max(2 * failover + 2 * SECOND));
    traits.time_limit = traits.time_limit.max((kinds + 1) * (2 * traits.interval + wanted));
    let turn =
        time(file, "clients.time_limit", traits.time_limit).unwrap_or(traits.time_limit) / kinds;
    traits.duration = traits
        .duration
        .max(wanted.min(turn.saturating_sub(traits.interval) / SECOND * 2 / 3 * SECOND));
    let has_duration =
        |raw: &RawFault| matches!(raw.get::<toml::Value>(&file.source, "duration"), Ok(Some(_)));
    if traits.duration < failover && !file.nemesis.iter().all(has_duration) {
        warn(&format!(
            "a failover takes up to {} here, and the time limit only leaves about {} for each fault; the default limit is {}",
            show_duration(failover),
            show_duration(traits.duration),
            show_duration(traits.time_limit)
        ));
    }
}

/// The targets of a fault for which the workload has none. Others may use the cluster, so it is one node at a time.
pub(super) fn usual_targets(
    raw: &RawFault,
    existing: &Existing,
    traits: &NodeTraits,
) -> Vec<Targets> {
    match existing.real.failover().filter(|_| traits.has_leader) {
        None => vec![Targets::One],
        Some(time) if time > QUICK_FAILOVER && raw.is_of(&FaultKind::PARTITION) => {
            vec![Targets::Leader]
        }
        Some(_) => vec![Targets::One, Targets::Leader],
    }
}
