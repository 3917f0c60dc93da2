//! What a user has said must hold, in options or in the table `[require]` of a file.

use quorate_checker::Consistency;
use quorate_databases::topology::Domain;
use quorate_harness::promise::Condition;
use quorate_harness::support::time::{Nanos, exact_duration, parse_duration};
use quorate_harness::support::wording::list;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{LatencyLimit, RequiredModel, Requirements, Syncing};

/// The weakest guarantees that can be required.
pub const CONDITIONS: [(Condition, &str); 6] = [
    (Condition::Linearizable, "linearizable"),
    (Condition::Regular, "regular"),
    (Condition::WeaklyRegular, "weakly-regular"),
    (Condition::Sequential, "sequential"),
    (Condition::Eventual, "eventual"),
    (Condition::WrittenValues, "none"),
];

/// Each field is the option of the same name. What is absent has its default, which depends on the database.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Wanted {
    /// A name for [`required_model`]. The user's own program may also name an isolation level.
    pub consistency: Option<String>,
    pub may_lose_writes: bool,
    pub failures: Option<u16>,
    pub lose_rack: bool,
    pub lose_data_centre: bool,
    pub clients_in: Option<String>,
    pub max_latency: Option<LatencyLimit>,
    #[serde(serialize_with = "write_time", deserialize_with = "read_time")]
    pub max_downtime: Option<Nanos>,
    pub percentile: Option<f64>,
    #[serde(deserialize_with = "read_share")]
    pub max_stale: Option<f64>,
}

#[expect(clippy::ref_option, reason = "serde passes the field by reference")]
fn write_time<S: Serializer>(time: &Option<Nanos>, serializer: S) -> Result<S::Ok, S::Error> {
    time.map(exact_duration).serialize(serializer)
}

fn read_time<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Nanos>, D::Error> {
    let text = Option::<String>::deserialize(deserializer)?;
    text.map(|text| parse_duration(&text).map_err(D::Error::custom)).transpose()
}

fn read_share<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<f64>, D::Error> {
    match Option::<f64>::deserialize(deserializer)? {
        Some(share) if !(0.0..=1.0).contains(&share) => Err(D::Error::custom(format!(
            "found {share}; expected a share from 0 to 1, such as 0.05"
        ))),
        share => Ok(share),
    }
}

fn models() -> Vec<(RequiredModel, String)> {
    let mut all = CONDITIONS
        .map(|(condition, name)| (RequiredModel::Condition(condition), name.to_owned()))
        .to_vec();
    all.push((RequiredModel::Condition(Condition::Eventual), "convergence".to_owned()));
    for model in Consistency::ALL {
        let name = model.name().replace(' ', "-").to_ascii_lowercase();
        if all.iter().all(|(_, known)| *known != name) {
            all.push((RequiredModel::Implied(model), name));
        }
    }
    all
}

/// Parses the name of a consistency model for registers.
pub fn required_model(name: &str) -> Result<RequiredModel, String> {
    let all = models();
    let typed = name.trim().replace([' ', '_'], "-");
    let found = all.iter().find(|(_, known)| known.eq_ignore_ascii_case(&typed));
    found.map(|(model, _)| *model).ok_or_else(|| {
        format!("expected {}", list(&all.iter().map(|(_, name)| name.as_str()).collect::<Vec<_>>()))
    })
}

impl Wanted {
    /// These, and those of a file where these say nothing.
    #[must_use]
    pub fn or(self, in_file: Self) -> Self {
        Self {
            consistency: self.consistency.or(in_file.consistency),
            may_lose_writes: self.may_lose_writes || in_file.may_lose_writes,
            failures: self.failures.or(in_file.failures),
            lose_rack: self.lose_rack || in_file.lose_rack,
            lose_data_centre: self.lose_data_centre || in_file.lose_data_centre,
            clients_in: self.clients_in.or(in_file.clients_in),
            max_latency: self.max_latency.or(in_file.max_latency),
            max_downtime: self.max_downtime.or(in_file.max_downtime),
            percentile: self.percentile.or(in_file.percentile),
            max_stale: self.max_stale.or(in_file.max_stale),
        }
    }

    pub fn model(&self) -> Result<Option<RequiredModel>, String> {
        let parse = |name: &String| {
            required_model(name).map_err(|problem| format!("--consistency {name}: {problem}"))
        };
        self.consistency.as_ref().map(parse).transpose()
    }

    /// Whether something is required that follows from the settings.
    pub fn has_requirement_of_theory(&self) -> bool {
        self.consistency.is_some()
            || self.failures.is_some()
            || self.lose_rack
            || self.lose_data_centre
    }

    /// Whether something is required that has to be measured.
    pub fn has_limit(&self) -> bool {
        self.max_latency.is_some() || self.max_stale.is_some()
    }

    /// The share of operations that the limit on latency applies to.
    pub fn quantile(&self) -> f64 {
        self.percentile.unwrap_or(99.0) / 100.0
    }

    /// Only these requirements, and the two that each implies: operations work, and acknowledged writes survive.
    pub fn alone(&self) -> Result<Requirements, String> {
        self.over(Requirements { syncing: Syncing::LaterAsUsual, ..Requirements::default() })
    }

    /// These requirements, and the usual ones where the user has stated none.
    pub fn over(&self, usual: Requirements) -> Result<Requirements, String> {
        let zones = [(Domain::Rack, self.lose_rack), (Domain::Region, self.lose_data_centre)];
        let zones = zones.into_iter().filter_map(|(domain, is_asked)| is_asked.then_some(domain));
        let mut required = usual;
        required.durability = !self.may_lose_writes;
        required.failures = self.failures.unwrap_or(required.failures);
        required.zones = zones.collect();
        Ok(match self.model()? {
            None => required,
            named => required.with_model(named),
        })
    }
}
