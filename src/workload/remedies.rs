//! Finds changes of settings that strengthen the guarantee of a configuration. It tries all combinations in the
//! system's table and computes what each guarantees.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;

use quorate_databases::settings::{DatabaseSetting, DatabaseSettings, Value};
use quorate_harness::promise::{Condition, Hazards, Survived, keeps_acknowledged};

use crate::like::{configuration_of, promise_of_settings};

/// Suggested changes to a configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Remedies {
    /// The cheapest change that strengthens the guarantee, and the cheapest one that gives the strongest possible
    /// guarantee. Only one if they are the same; empty if no change helps.
    pub changes: Vec<Remedy>,
    /// A sentence that says that no setting gives linearizability, if so.
    pub limit: Option<String>,
}

/// A change of settings that strengthens the guarantee.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Remedy {
    /// The changed settings, as the system writes them.
    pub change: String,
    /// The configuration after the change, as command line options.
    pub arguments: Vec<String>,
    /// The guarantee after the change.
    pub condition: Condition,
    /// Whether that guarantee depends on synchronized clocks.
    pub needs_clocks: bool,
    /// Whether the change makes the first failure stop reads or writes.
    pub is_fragile: bool,
    /// Whether the guarantee stays the same, but acknowledged writes now survive a failover.
    pub keeps_acknowledged: bool,
}

/// The guarantee of a configuration, and its availability.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Strength {
    condition: Condition,
    /// The guarantee if clocks are skewed.
    with_skew: Condition,
    /// Whether acknowledged writes survive every failover.
    keeps: bool,
    /// How many failures reads and writes survive: the lower number first.
    survived: (u16, u16),
}

/// A configuration with changed settings.
struct Candidate<'a> {
    choice: DatabaseSettings<'a>,
    strength: Strength,
    /// The number of changed settings.
    changes: usize,
}

impl Strength {
    /// Computes the strength, except for the failures survived; `None` if the configuration is impossible.
    fn of(choice: &DatabaseSettings<'_>, hazards: Hazards) -> Option<Self> {
        let config = configuration_of(choice).ok()?;
        let under = |hazards| promise_of_settings(choice, hazards).map(|promise| promise.condition);
        Some(Self {
            condition: under(hazards)?,
            with_skew: under(Hazards { clock_skew: true, ..hazards })?,
            keeps: keeps_acknowledged(&config) != Some(false),
            survived: (0, 0),
        })
    }

    fn surviving(self, survived: Option<Survived>) -> Self {
        let (reads, writes) = survived.map_or((0, 0), |survived| (survived.reads, survived.writes));
        Self { survived: (reads.min(writes), reads.max(writes)), ..self }
    }

    /// Whether the first failure stops reads or writes, unlike before.
    fn is_fragile(self, before: Self) -> bool {
        self.survived.0 == 0 && before.survived.0 > 0
    }

    fn is_above(self, other: Self) -> bool {
        let is_same = self.condition == other.condition;
        self.condition.implies(other.condition) && (!is_same || self.keeps && !other.keeps)
    }
}

/// The changes that strengthen the guarantee; none if its levels span several data centres.
pub fn remedies_of(settings: &DatabaseSettings<'_>, hazards: Hazards) -> Remedies {
    remedies_where(settings, hazards, &|choice| choice.survived())
}

/// Like [`remedies`](Self::remedies), on nodes where settings survive these failures.
pub(crate) fn remedies_where<'a>(
    settings: &DatabaseSettings<'a>,
    hazards: Hazards,
    survived: &dyn Fn(&DatabaseSettings<'_>) -> Option<Survived>,
) -> Remedies {
    if settings.has_own_remedy() {
        return Remedies { changes: Vec::new(), limit: None };
    }
    let Some(own) = Strength::of(settings, hazards) else {
        return Remedies { changes: Vec::new(), limit: None };
    };
    let own = own.surviving(survived(settings));
    let mut candidates = candidates_of(settings, hazards);
    for one in candidates.iter_mut().filter(|one| one.strength.is_above(own)) {
        one.strength = one.strength.surviving(survived(&one.choice));
    }
    let cost = |one: &&Candidate<'_>| {
        let (least, most) = one.strength.survived;
        (one.strength.is_fragile(own), one.changes, Reverse(least), Reverse(most))
    };
    let stronger = candidates.iter().filter(|one| one.strength.is_above(own));
    let cheapest = stronger.clone().min_by_key(cost);
    let rank =
        |one: &&Candidate<'_>| (one.strength.condition, one.strength.with_skew, one.strength.keeps);
    let highest = stronger.clone().map(|one| rank(&one)).max();
    let strongest = stronger.filter(|one| Some(rank(one)) == highest).min_by_key(cost);
    let mut changes: Vec<Remedy> =
        cheapest.into_iter().chain(strongest).map(|one| remedy_of(settings, one, own)).collect();
    changes.dedup();
    let reached = highest.map_or(own.condition, |(condition, ..)| condition);
    let title = settings.system.title;
    let limit = (reached != Condition::Linearizable)
        .then(|| format!("No setting of {title} makes it linearizable."));
    Remedies { changes, limit }
}

/// This configuration, followed by all that differ from it in settings for which `may_change` is true. Not all may
/// be possible.
pub fn variations_of<'a>(
    settings: &DatabaseSettings<'a>,
    may_change: impl Fn(&DatabaseSetting) -> bool,
) -> Vec<DatabaseSettings<'a>> {
    let n = settings.n();
    let mut choices = vec![settings.clone()];
    for (place, setting) in settings.system.settings.iter().enumerate() {
        if !may_change(setting) || !settings.may_vary(setting) {
            continue;
        }
        let own = settings.values[place];
        let mut others: Vec<Value> =
            setting.values(n).filter(|value| *value != own && is_tried(*value, n)).collect();
        if settings.system.behaviour.only_restored.contains(&setting.option) {
            others.retain(|value| *value == setting.default_for(n));
        }
        let changed = choices
            .iter()
            .flat_map(|choice| others.iter().map(move |value| choice.with(place, *value)));
        let changed: Vec<_> = changed.collect();
        choices.extend(changed);
    }
    choices.retain(|choice| choice.is_advised_after(settings));
    choices
}

/// All other possible configurations, those with fewer changes first if otherwise equal.
fn candidates_of<'a>(chosen: &DatabaseSettings<'a>, hazards: Hazards) -> Vec<Candidate<'a>> {
    // Many settings translate to the same cluster.
    let mut known: BTreeMap<String, Option<Strength>> = BTreeMap::new();
    let candidate = |choice: DatabaseSettings<'a>| {
        let model = choice.model().ok()?;
        let strength =
            known.entry(format!("{model:?}")).or_insert_with(|| Strength::of(&choice, hazards));
        let differ = choice.values.iter().zip(&chosen.values).filter(|(one, other)| one != other);
        Some(Candidate { strength: (*strength)?, changes: differ.count(), choice })
    };
    let is_useful = |choice: &DatabaseSettings<'a>| {
        let settings = chosen.system.settings.iter().zip(&chosen.values).zip(&choice.values);
        let kept: Vec<&str> = settings
            .filter(|((_, old), new)| old == new)
            .map(|((setting, _), _)| setting.option)
            .collect();
        !(chosen.system.behaviour.is_dominated)(choice, &kept)
    };
    variations_of(chosen, |_| true)
        .into_iter()
        .skip(1)
        .filter(is_useful)
        .filter_map(candidate)
        .collect()
}

fn remedy_of(chosen: &DatabaseSettings<'_>, candidate: &Candidate<'_>, own: Strength) -> Remedy {
    let Candidate { choice, strength, .. } = candidate;
    Remedy {
        change: choice.written_changes_from(chosen),
        arguments: choice.arguments(),
        condition: strength.condition,
        needs_clocks: strength.with_skew != strength.condition,
        is_fragile: strength.is_fragile(own),
        keeps_acknowledged: strength.condition == own.condition,
    }
}

/// Limits the counts to try if there are many replicas.
fn is_tried(value: Value, n: u16) -> bool {
    const ALL_UP_TO: u16 = 7;
    match value {
        Value::Word(_) => true,
        Value::Count(count) => {
            n <= ALL_UP_TO || [0, 1, 2, n / 2, n / 2 + 1, n - 1, n].contains(&count)
        }
    }
}

impl fmt::Display for Remedy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fragile =
            if self.is_fragile { ", but then the first failure stops reads or writes" } else { "" };
        let clocks = if self.needs_clocks { " with synchronized clocks" } else { "" };
        if self.keeps_acknowledged {
            let change = &self.change;
            return write!(f, "{change} keeps acknowledged writes through a failover{fragile}");
        }
        let meaning = match self.condition {
            Condition::WeaklyRegular | Condition::Regular => " (no stale reads)",
            Condition::Sequential => " (one order of writes, but reads can be stale)",
            _ => "",
        };
        write!(f, "{} gives {}{meaning}{clocks}{fragile}", self.change, self.condition.name())
    }
}

/// Formats the remedies as sentences.
impl fmt::Display for Remedies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let changes = self.changes.iter().map(|remedy| format!("{remedy}."));
        let sentences: Vec<String> = changes.chain(self.limit.clone()).collect();
        f.write_str(&sentences.join(" "))
    }
}
