//! What a night sets out to test. It follows from the options alone, so that chance never changes it.

use std::collections::{BTreeMap, BTreeSet};

use quorate_checker::{Anomaly, Isolation};
use quorate_compare::ranking::Safety;
use quorate_databases::settings::{DatabaseSetting, PLAIN_QUORUMS, Settings};
use quorate_harness::generator::{Mix, Pace};
use quorate_harness::promise::Condition;
use quorate_harness::protocol::{Object, Protocol, Setting};
use quorate_harness::support::escape::file_name;
use quorate_harness::support::time::show_duration;
use quorate_run::verdict::Tested;
use quorate_workload::guarantee::Consistency;
use quorate_workload::{Aspect, DurabilityPromise, Expectation, POWER_FAILURE, Workload};
use serde::{Deserialize, Serialize};

use crate::torture::real::{faults_asked_for, strongest_variant};
use crate::torture::unnamed_faults;

/// The value of a setting that each run draws anew.
const VARIED: &str = "varied";
/// The settings that describe the load. They change figures, but no guarantee.
pub(super) const LOAD: [&str; 5] = ["run length", "clients", "keys", "rate", "reads:writes:cas"];
const EXPECT: &str = "expect";

/// One workload of a night.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Profile {
    /// Its name without its settings. Nights with the same subject are compared.
    pub subject: String,
    pub settings: BTreeMap<String, String>,
    /// The name of the strongest guarantee that its runs can have.
    pub guarantee: String,
    /// Whether that guarantee only holds if clocks agree. Earlier releases did not record this and the next field.
    pub(super) needs_clocks: Option<bool>,
    /// The name of the guarantee for clients that stay in one data centre; `None` unless there are several.
    pub(super) local_guarantee: Option<String>,
    /// Whether acknowledged writes are guaranteed to survive; `None` if that is unknown.
    pub(super) is_durable: Option<bool>,
    /// Whether they also survive the loss of any one disk; `None` if that is unknown.
    pub(super) survives_lost_disk: Option<bool>,
    /// How many nodes may fail; `None` if that is unknown, or varies.
    pub(super) failures_survived: Option<u16>,
    /// The kinds of faults that its options ask for, and that the machine can inject.
    pub(super) faults: BTreeSet<String>,
    /// The kinds that its campaign draws or leaves out by itself.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    unnamed_faults: BTreeMap<String, UnderFault>,
    /// The kinds that the user has named, and that the machine cannot inject.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<String>,
}

/// What would hold under a kind of fault that the user has not named.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct UnderFault {
    pub(super) is_drawn: bool,
    guarantee: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    local_guarantee: Option<String>,
    may_lose_writes: bool,
}

impl UnderFault {
    /// The least that holds under a fault which a campaign has drawn by itself.
    pub(super) fn as_tested_by(profile: &Profile) -> Self {
        let guarantee = profile.guarantee.clone();
        Self { is_drawn: true, guarantee, local_guarantee: None, may_lose_writes: true }
    }

    pub(super) fn is_at_least(&self, other: &Self) -> bool {
        let meets = |own: &str, other: &str| {
            let both = condition_named(own).zip(condition_named(other));
            both.is_none_or(|(own, other)| Consistency::of(own).meets(other))
        };
        let local = self.local_guarantee.as_ref().zip(other.local_guarantee.as_ref());
        meets(&self.guarantee, &other.guarantee)
            && local.is_none_or(|(own, other)| meets(own, other))
            && (other.may_lose_writes || !self.may_lose_writes)
    }
}

impl Profile {
    /// `file` is the stem of the workload's file, and `ops` the operations of a simulated run.
    pub fn of(workload: &Workload, file: Option<&str>, ops: u64) -> Self {
        let strongest = strongest_variant(workload);
        let survived = match strongest.real() {
            _ if workload.varied.contains(&Aspect::Nodes) => None,
            Some(real) => {
                real.terms(strongest.config.n).and_then(|terms| terms.choice().ok()?.survived())
            }
            None if strongest.is_real() => None,
            None => strongest.survived(),
        };
        let is_durable = match strongest.durability().promise {
            DurabilityPromise::Guaranteed => Some(true),
            DurabilityPromise::NotGuaranteed => Some(false),
            DurabilityPromise::Unstated => None,
        };
        let Consistency { condition, needs_clocks, .. } = strongest.guaranteed().consistency;
        let mut under_faults = BTreeMap::new();
        for (kind, fault) in unnamed_faults(workload) {
            let under_fault = UnderFault {
                is_drawn: fault.is_drawn,
                guarantee: fault.workload.promise().condition.name().to_owned(),
                local_guarantee: local_guarantee(&fault.workload),
                may_lose_writes: fault.workload.durability().may_lose_writes(),
            };
            under_faults.insert(kind, under_fault);
        }
        Self {
            subject: subject(workload, file),
            settings: settings(workload, ops),
            guarantee: condition.name().to_owned(),
            needs_clocks: Some(needs_clocks),
            local_guarantee: local_guarantee(&strongest),
            is_durable,
            survives_lost_disk: survives_lost_disk(&strongest)
                .filter(|_| !workload.varied.contains(&Aspect::Nodes)),
            failures_survived: survived.map(|survived| survived.reads.min(survived.writes)),
            faults: faults_asked_for(workload),
            unnamed_faults: under_faults,
            left_out: Vec::new(),
        }
    }

    pub(super) fn is_of_earlier_release(&self) -> bool {
        self.needs_clocks.is_none()
    }

    /// Its settings in one vocabulary. Plain quorums are stored as the protocol `abd` unless they have a setting, and then as
    /// a database, whose levels may be words.
    pub(super) fn comparable_settings(&self) -> BTreeMap<String, String> {
        let mut all = self.settings.clone();
        let Some(n) = all.get("nodes").and_then(|count| count.parse::<u16>().ok()) else {
            return all;
        };
        if all.get("protocol").is_some_and(|name| name == Protocol::Abd.name()) {
            all.remove("protocol");
            let defaults = Settings::named(PLAIN_QUORUMS)
                .iter()
                .flat_map(|system| system.settings)
                .map(|setting| {
                    let value = all
                        .remove(setting.option)
                        .unwrap_or_else(|| setting.default_for(n).to_string());
                    (name_of(setting).to_owned(), value)
                })
                .collect::<Vec<_>>();
            all.extend(defaults);
        }
        for size in ["R", "W"] {
            match all.get_mut(size) {
                Some(level) if level == "quorum" => *level = (n / 2 + 1).to_string(),
                Some(level) if level == "all" => *level = n.to_string(),
                _ => {}
            }
        }
        all
    }

    /// Whether both have the same cluster and faults, as far as profiles show. The load may differ.
    pub(super) fn has_settings_of(&self, other: &Self) -> bool {
        let mut names = self.settings.keys().chain(other.settings.keys());
        let is_same = |name: &String| {
            LOAD.contains(&name.as_str())
                || name == EXPECT
                || self.settings.get(name) == other.settings.get(name)
        };
        (&self.guarantee, &self.faults) == (&other.guarantee, &other.faults) && names.all(is_same)
    }

    /// A power failure is also a crash.
    pub(super) fn asks_for(&self, kind: &str) -> bool {
        self.faults.contains(kind) || kind == "crash" && self.faults.contains(POWER_FAILURE)
    }

    pub(super) fn unnamed_fault(&self, kind: &str) -> Option<&UnderFault> {
        self.unnamed_faults.get(kind)
    }

    /// Whether both campaigns draw the same faults by themselves, as far as that is known.
    pub(super) fn draws_like(&self, other: &Self) -> bool {
        self.unnamed_faults.iter().all(|(kind, own)| {
            other.unnamed_fault(kind).is_none_or(|other| own.is_drawn == other.is_drawn)
        })
    }

    /// Whether a run with this anomaly would pass.
    pub(super) fn allows(&self, anomaly: &str) -> bool {
        let (Ok(anomaly), Some(condition)) =
            (Anomaly::try_from(anomaly.to_owned()), condition_named(&self.guarantee))
        else {
            return false;
        };
        let expects = |expectation: Expectation| {
            self.settings.get(EXPECT).is_some_and(|name| name == expectation.name())
        };
        let is_loss = matches!(anomaly, Anomaly::LostWrite | Anomaly::LostElement);
        let is_forbidden = expects(Expectation::Linearizable)
            || condition == Condition::Linearizable
            || matches!(condition, Condition::Isolated(_))
            || condition.forbids(anomaly)
            || is_loss && (expects(Expectation::Durable) || self.is_durable == Some(true));
        !is_forbidden
    }
}

/// The guarantee that the clients of each data centre have among themselves.
fn local_guarantee(workload: &Workload) -> Option<String> {
    let (across, stronger) = (workload.promise().condition, workload.stronger_guarantees());
    let of_centre = |place: usize| {
        let own = stronger.iter().find(|one| one.data_centre == place && one.finds[place]);
        own.map_or(across, |own| own.condition)
    };
    let centres = workload.config.data_centres.len();
    let weakest = (0..centres).map(of_centre).min().filter(|_| centres > 1)?;
    Some(weakest.name().to_owned())
}

/// By the rule of `explain`, if it has one for the database.
fn survives_lost_disk(workload: &Workload) -> Option<bool> {
    let config = match workload.real() {
        Some(real) => real.terms(workload.config.n)?,
        None => workload.like.as_ref()?.choice().database_config(),
    };
    Some(Safety::of_settings(&config)?.copies.count > 1)
}

/// Summaries have a guarantee by its name.
pub(super) fn condition_named(name: &str) -> Option<Condition> {
    conditions().find(|one| one.name() == name)
}

pub(super) fn conditions() -> impl Iterator<Item = Condition> {
    use Condition as C;
    let plain = [
        C::NoGuarantee,
        C::WrittenValues,
        C::Eventual,
        C::StrongEventual,
        C::AtLeastOnce,
        C::ExactlyOnce,
        C::Durable,
        C::Correct,
        C::Sequential,
        C::WeaklyRegular,
        C::ConvergentWeaklyRegular,
        C::Regular,
        C::Linearizable,
    ];
    plain.into_iter().chain(Isolation::ALL.map(C::Isolated))
}

fn subject(workload: &Workload, file: Option<&str>) -> String {
    // Only a simulated cluster is named after its settings.
    let name = match (file, &workload.like) {
        _ if workload.is_real() => &workload.name,
        (Some(file), _) => file,
        (None, Some(database)) => database.choice().system.name,
        (None, None) => PLAIN_QUORUMS,
    };
    // The guarantees of different objects cannot be compared.
    match workload.clients.registers.object {
        object if object == Object::Register || workload.is_real() && file.is_none() => {
            file_name(name)
        }
        object => file_name(&format!("{name} {}", object.name())),
    }
}

fn name_of(setting: &DatabaseSetting) -> &'static str {
    setting.written.strip_suffix('=').unwrap_or(setting.option)
}

fn settings(workload: &Workload, ops: u64) -> BTreeMap<String, String> {
    let (config, mut all) = (&workload.config, BTreeMap::new());
    let unless_varied = |aspect, value: String| {
        if workload.varied.contains(&aspect) { VARIED.to_owned() } else { value }
    };
    let mut set = |name: &str, value: String| drop(all.insert(name.to_owned(), value));
    if let Some(real) = workload.real() {
        Tested::of(real).settings.into_iter().for_each(|(name, value)| set(&name, value));
        let facts = real.system.facts();
        if facts.reads.len() > 1 {
            set("read", unless_varied(Aspect::Read, real.modes.read.to_owned()));
        }
        if facts.writes.len() > 1 {
            set("write", unless_varied(Aspect::Write, real.modes.write.to_owned()));
        }
        if let Some(isolation) = real.modes.isolation {
            set("isolation", unless_varied(Aspect::Isolation, isolation.name.to_owned()));
        }
    } else if let Some(database) = &workload.like {
        let choice = database.choice();
        for (setting, value) in choice.system.settings.iter().zip(&choice.values) {
            set(name_of(setting), value.to_string());
        }
    } else if !workload.is_real() {
        set("protocol", config.protocol.name().to_owned());
        if config.protocol.has(Setting::R) {
            set("read", config.r.to_string());
            set("write", config.w.to_string());
        }
    }
    set("nodes", unless_varied(Aspect::Nodes, config.n.to_string()));
    set(EXPECT, workload.expect.name().to_owned());
    let length = if workload.is_real() {
        unless_varied(Aspect::Time, show_duration(workload.clients.time_limit))
    } else {
        format!("{ops} operations")
    };
    let (clients, Mix { read, write, cas }) = (&workload.clients, workload.clients.registers.mix);
    let rate = match clients.pace {
        Some(Pace::Fixed(interval) | Pace::Poisson(interval)) => {
            format!("one operation in {}", show_duration(interval))
        }
        None => "unlimited".to_owned(),
    };
    let load = [
        length,
        unless_varied(Aspect::Clients, clients.count.to_string()),
        unless_varied(Aspect::Keys, clients.registers.keys.to_string()),
        unless_varied(Aspect::Rate, rate),
        unless_varied(Aspect::Values, format!("{read}:{write}:{cas}")),
    ];
    LOAD.into_iter().zip(load).for_each(|(name, value)| set(name, value));
    all
}
