//! Settings that are given as lists, such as `--read ONE,QUORUM`, and their combinations.

use std::str::FromStr;

use anyhow::{Result, bail};
use quorate_databases::cluster::Replication;
use quorate_databases::driver;
use quorate_databases::settings::Settings;
use quorate_harness::support::warnings::warn;

use crate::request::database::DatabaseOptions;

/// More would take days on a real cluster, and fill no readable page.
const COMBINATIONS_MOST: usize = 1000;

/// Replication factors, such as `3,5`, or a single one by data centre.
#[derive(Debug, Clone, Default)]
pub struct Factors(Vec<Replication>);

impl FromStr for Factors {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parts = if text.contains('=') { vec![text] } else { text.split(',').collect() };
        parts.into_iter().map(|part| part.trim().parse()).collect::<Result<_, _>>().map(Self)
    }
}

/// What knows the values of settings.
#[derive(Debug, Clone, Copy)]
pub enum Vocabulary {
    /// A database with so many replicas, if its name is known.
    Simulated(Option<&'static Settings>, u16),
    Real(&'static driver::Driver),
}

impl Vocabulary {
    /// All values of a setting; none if they cannot be listed.
    fn values(self, name: &str) -> Vec<String> {
        let names: Vec<&str> = match (self, name) {
            (Self::Simulated(system, n), _) => {
                let setting = system.and_then(|system| system.setting(name));
                return setting
                    .into_iter()
                    .flat_map(|one| one.values(n))
                    .map(|value| value.to_string())
                    .collect();
            }
            (Self::Real(system), "read") => {
                system.facts().reads.iter().map(|mode| mode.name).collect()
            }
            (Self::Real(system), "write") => {
                system.facts().writes.iter().map(|mode| mode.name).collect()
            }
            (Self::Real(system), _) => {
                let setting =
                    system.db.settings().iter().find(|one| one.name.eq_ignore_ascii_case(name));
                setting.map_or(Vec::new(), |setting| setting.values.to_vec())
            }
        };
        names.into_iter().map(str::to_owned).collect()
    }

    /// The values that a text stands for, and whether it only says "all of them".
    fn expand(self, name: &str, text: &str) -> (Vec<String>, bool) {
        let known = self.values(name);
        // Where a value is called `all`, as with Kafka and Cassandra, that word keeps its meaning.
        let is_no_value = text.eq_ignore_ascii_case("all")
            && !known.iter().any(|value| value.eq_ignore_ascii_case("all"));
        let is_every = text.eq_ignore_ascii_case("every") || is_no_value;
        if is_every && !known.is_empty() {
            // Kafka's `-1` is another name for `all`.
            return (known.into_iter().filter(|value| value != "-1").collect(), true);
        }
        // Some values have commas, such as the names of PostgreSQL's standbys.
        let is_one = match self {
            Self::Simulated(Some(system), n) => {
                let are_values = text
                    .split(',')
                    .all(|part| known.iter().any(|value| value.eq_ignore_ascii_case(part.trim())));
                !are_values && system.resolve(name, text, n, &Vec::new()).is_ok()
            }
            _ => false,
        };
        if is_one || text.contains(['=', '(']) {
            return (vec![text.to_owned()], false);
        }
        (text.split(',').map(|part| part.trim().to_owned()).collect(), false)
    }
}

impl DatabaseOptions {
    /// These options with each of the factors, and each place of the leader.
    pub fn with_factors(&self, factors: Option<&Factors>) -> Vec<Self> {
        let sized = match factors {
            None => vec![self.clone()],
            Some(Factors(all)) => {
                all.iter().map(|rf| Self { rf: Some(rf.clone()), ..self.clone() }).collect()
            }
        };
        if self.leader_in.is_empty() {
            return sized;
        }
        let led =
            |one: &Self, place: &String| Self { leader_in: vec![place.clone()], ..one.clone() };
        sized.iter().flat_map(|one| self.leader_in.iter().map(|place| led(one, place))).collect()
    }

    /// These options without those that may be lists.
    #[must_use]
    pub fn without_settings(&self) -> Self {
        Self {
            read: None,
            write: None,
            pr: None,
            pw: None,
            min_insync: None,
            set: Vec::new(),
            ..self.clone()
        }
    }

    /// Takes the modes of a real system from `--set`, where they have their native names, such as `acks`.
    pub fn with_native_modes(mut self, system: &driver::Driver) -> Result<Self> {
        let vocabulary = Settings::named(system.facts().name);
        for (name, value) in std::mem::take(&mut self.set) {
            let (option, mode) =
                match vocabulary.and_then(|known| known.setting(&name)).map(|one| one.option) {
                    Some("read") => ("--read", &mut self.read),
                    Some("write") => ("--write", &mut self.write),
                    _ => {
                        self.set.push((name, value));
                        continue;
                    }
                };
            if mode.replace(value).is_some() {
                bail!("--set {name} conflicts with {option}; expected one of the two");
            }
        }
        Ok(self)
    }

    /// The name and the value of each setting that is given.
    fn settings_mut(&mut self) -> Vec<(&str, &mut String)> {
        let own = [
            ("read", &mut self.read),
            ("write", &mut self.write),
            ("pr", &mut self.pr),
            ("pw", &mut self.pw),
            ("min-insync", &mut self.min_insync),
        ];
        let own = own.into_iter().filter_map(|(name, value)| Some((name, value.as_mut()?)));
        own.chain(self.set.iter_mut().map(|(name, value)| (name.as_str(), value))).collect()
    }

    /// These settings with a minimum of two replicas in sync; `None` if they have a minimum.
    pub fn with_two_in_sync(&self) -> Option<Self> {
        let is_given =
            self.min_insync.is_some() || self.set.iter().any(|(name, _)| name.starts_with("min"));
        (!is_given).then(|| Self { min_insync: Some("2".to_owned()), ..self.clone() })
    }

    /// Calls `make` with each combination of the values. With `all` among them, those that fail are left out with a
    /// warning, unless all do.
    pub fn each_combination<T>(
        &self,
        vocabulary: Vocabulary,
        make: impl FnMut(&Self) -> Result<T>,
    ) -> Result<Vec<T>> {
        let (mut all, mut may_fail) = (vec![self.clone()], false);
        for (place, (name, text)) in self.clone().settings_mut().into_iter().enumerate() {
            let (values, is_every) = vocabulary.expand(name, text);
            may_fail |= is_every;
            if all.len() * values.len() > COMBINATIONS_MOST {
                bail!(
                    "the lists have more than {COMBINATIONS_MOST} combinations; expected fewer values"
                );
            }
            let with = |one: &Self, value: &String| {
                let mut one = one.clone();
                one.settings_mut()[place].1.clone_from(value);
                one
            };
            all = all.iter().flat_map(|one| values.iter().map(|value| with(one, value))).collect();
        }
        all.retain(|one| {
            let set = |name| one.set.iter().find(|(own, _)| own == name).map(|(_, it)| it.clone());
            self.has_pair([&one.read.clone().or(set("read")), &one.write.clone().or(set("write"))])
        });
        if all.is_empty() {
            bail!("--pairs: expected single levels, such as ONE/ALL,QUORUM/QUORUM");
        }
        Self::each_possible(&all, may_fail, make)
    }

    /// Whether this read and this write level were asked for together.
    pub fn has_pair(&self, levels: [&Option<String>; 2]) -> bool {
        let is_same = |(asked, level): (&String, &Option<String>)| {
            level.as_ref().is_some_and(|level| level.eq_ignore_ascii_case(asked))
        };
        self.pairs.is_empty() || self.pairs.iter().any(|pair| pair.iter().zip(levels).all(is_same))
    }

    /// Calls `make` with each of these. If they `may_fail`, those that do are left out with a warning, unless all do.
    pub fn each_possible<T>(
        all: &[Self],
        may_fail: bool,
        mut make: impl FnMut(&Self) -> Result<T>,
    ) -> Result<Vec<T>> {
        let (mut made, mut failures) = (Vec::new(), Vec::new());
        for one in all {
            match make(one) {
                Ok(row) => made.push(row),
                Err(error) if may_fail => failures.push(error),
                Err(error) => return Err(error),
            }
        }
        let count = failures.len();
        match failures.into_iter().next() {
            Some(first) if made.is_empty() => return Err(first),
            Some(first) => warn(&format!(
                "{count} of {} combinations are impossible, and left out; the first: {first}",
                all.len()
            )),
            None => {}
        }
        Ok(made)
    }
}
