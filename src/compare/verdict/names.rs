//! The names of rows and of their load. Baselines identify both by these.

use quorate_databases::settings::Settings;
use quorate_harness::generator::Mix;
use quorate_harness::protocol::{Configuration, Setting};
use quorate_harness::support::wording::counted;
use quorate_workload::SimulatedDatabase;
use quorate_workload::name::configuration;

use super::Compared;
use crate::Row;

const DEFAULT: &str = "default settings";

/// Configurations that differ only in their settings.
pub struct Group {
    /// The system or protocol, and its size.
    pub name: String,
    /// Whether its quorums are given by R and W.
    pub is_counted: bool,
    /// Indices of the rows.
    pub rows: Vec<usize>,
}

/// Whether quorums are any R and any W nodes.
pub(super) fn is_counted(config: &Configuration) -> bool {
    config.system.is_none() && config.protocol.has(Setting::R)
}

/// The name of the database of a row; `None` for a protocol.
pub fn database(row: &Row) -> Option<String> {
    let name = match (row.workload.real(), &row.workload.like) {
        (Some(real), _) => real.system.facts().name,
        (None, Some(_)) => &row.workload.name,
        (None, None) => return None,
    };
    Some(Settings::named(name).map_or(name, |system| system.title).to_owned())
}

/// The name of a configuration within its group, such as `R = 1, W = 2`, `reads = log` or `QUORUM/ONE`.
pub fn row_name(row: &Row) -> String {
    with_leader((&settings_name(row), DEFAULT), row.leader_in.as_deref())
}

/// The name of settings, with the place of their leader. `default` stands for empty settings without a place.
pub(crate) fn with_leader((settings, default): (&str, &str), place: Option<&str>) -> String {
    match (settings, place) {
        ("", None) => default.to_owned(),
        ("", Some(place)) => format!("leader in {place}"),
        (_, None) => settings.to_owned(),
        (_, Some(place)) => format!("{settings}, leader in {place}"),
    }
}

fn settings_name(row: &Row) -> String {
    let config = &row.workload.config;
    let like = row.workload.like.as_ref().map(|like| like.settings.clone());
    match (row.label.clone().or(like), &config.system) {
        (Some(settings), _) => settings,
        (None, Some(system)) => system.to_string(),
        (None, None) if is_counted(config) => format!("R = {}, W = {}", config.r, config.w),
        (None, None) => format!("reads = {}", config.reads.name()),
    }
}

pub(super) fn group_name(row: &Row) -> String {
    let config = &row.workload.config;
    let count = match row.workload.real() {
        Some(_) => counted(config.n.into(), "node"),
        // The model may have other nodes than the database has replicas.
        None => row.size.clone().unwrap_or_else(|| format!("N = {}", config.n)),
    };
    format!(
        "{}, {count}",
        row.build
            .clone()
            .or_else(|| database(row))
            .unwrap_or_else(|| config.protocol.name().to_owned())
    )
}

/// The same for people, who know plain quorums by their store.
pub(super) fn shown_group_name(row: &Row) -> String {
    let store = row.workload.plain_store().filter(|_| row.build.is_none());
    store.map_or_else(|| group_name(row), |store| format!("{}, N = {}", store.name(), store.n))
}

/// The name of a row within that group. The group has named all properties of a plain store but its placement.
fn shown_row_name(row: &Row) -> String {
    let name = row_name(row);
    let store = row.workload.plain_store().filter(|_| !name.contains("rack_aware"));
    store.map_or(name, |store| store.quorums())
}

/// The name of a configuration among all, and in a baseline.
pub fn full_name(row: &Row) -> String {
    match database(row) {
        None => configuration(&row.workload.config),
        Some(_) => format!("{}, {}", group_name(row), row_name(row)),
    }
}

impl Compared<'_> {
    /// The cluster of all rows, if they have the same one.
    pub fn shared_cluster(&self) -> Option<String> {
        let mut names = self.plan.rows.iter().map(shown_group_name);
        names.next().filter(|first| names.all(|name| name == *first))
    }

    pub fn groups(&self) -> Vec<Group> {
        let mut groups: Vec<Group> = Vec::new();
        for (place, row) in self.plan.rows.iter().enumerate() {
            let name =
                if database(row).is_none() { shown_group_name(row) } else { group_name(row) };
            match groups.iter_mut().find(|group| group.name == name) {
                Some(group) => group.rows.push(place),
                None => {
                    let is_counted = is_counted(&row.workload.config) && database(row).is_none();
                    groups.push(Group { name, is_counted, rows: vec![place] });
                }
            }
        }
        groups
    }

    /// The shortest name that tells a configuration from the others.
    pub fn name(&self, place: usize) -> String {
        let row = self.plan.row(place);
        // Thousands of rows ask this of each other, so no name is built for it.
        let is_alike = |other: &Row| {
            let (own, others) = (&row.workload, &other.workload);
            (&row.build, &row.size, own.like.is_some())
                == (&other.build, &other.size, others.like.is_some())
                && own.like.as_ref().map(SimulatedDatabase::plain_properties)
                    == others.like.as_ref().map(SimulatedDatabase::plain_properties)
                && (row.size.is_some() || own.config.n == others.config.n)
                && (own.like.is_some()
                    || own.real().is_some()
                    || own.config.protocol == others.config.protocol)
        };
        let differs_in_leader = row.leader_in.is_some()
            && self.plan.rows.iter().all(|other| settings_name(other) == settings_name(row));
        if differs_in_leader && self.plan.rows.iter().all(is_alike) {
            with_leader(("", DEFAULT), row.leader_in.as_deref())
        } else if self.plan.rows.iter().all(is_alike) {
            shown_row_name(row)
        } else {
            format!("{}, {}", shown_group_name(row), shown_row_name(row))
        }
    }

    /// The name of a configuration in a sentence.
    pub fn title(&self, place: usize) -> String {
        let row = self.plan.row(place);
        if database(row).is_some() || row.workload.plain_store().is_some() {
            self.name(place)
        } else {
            full_name(row)
        }
    }

    /// The operations, apart from their rate.
    pub fn load(&self, row: &Row) -> String {
        let (settings, shape) = (row.workload.clients.registers, self.plan.shape);
        let Mix { read, write, cas } = settings.mix;
        let writes = if shape.reads_before_writes { "read-modify-writes" } else { "writes" };
        let parts = [(read, "reads"), (write, writes), (cas, "compare-and-sets")].into_iter();
        let parts = parts.filter(|(weight, _)| *weight > 0).map(|(weight, name)| {
            format!(
                "{} % {name}",
                (f64::from(weight) * 1000.0 / f64::from(read + write + cas)).round() / 10.0
            )
        });
        let size = row.workload.real().map_or(0, |real| real.spec().clients.value_size);
        let preloaded = self.plan.preload.map_or_default(|preload| {
            format!("; {} preloaded", counted(preload.keys.into(), "key"))
        });
        let routing = if self.plan.is_token_aware { "; token-aware" } else { "" };
        let sharing = if row.is_multiplexed() { "; multiplexed" } else { "" };
        format!(
            "{} on {} ({}){}{preloaded}{routing}{sharing}",
            parts.collect::<Vec<_>>().join(", "),
            counted(settings.keys.into(), "key"),
            shape.distribution.name(),
            if size > 0 { format!(", values of {size} bytes") } else { String::new() }
        )
    }
}
