//! The settings of a server of the user, and the facts that depend on them.

use std::collections::BTreeMap;

use quorate_harness::support::interned;

/// The values that were chosen for some settings, by name. Several values of one setting have commas between them.
pub type Chosen = BTreeMap<String, String>;

/// Each setting with its values, the default first.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NamedSettings(pub Vec<(String, Vec<String>)>);

/// A fact that is either fixed, or has a case for each value of a setting.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BySetting<T> {
    Fixed(T),
    /// The name of the setting, and the cases in the order of its values.
    Cases(String, Vec<(String, Self)>),
}

/// The variable that has the value of a setting.
pub fn variable_of(setting: &str) -> &'static str {
    interned::text(&format!("QUORATE_{}", setting.to_ascii_uppercase().replace(['-', '.'], "_")))
}

fn first_chosen<'c>(chosen: &'c Chosen, name: &str) -> Option<&'c str> {
    chosen.get(name)?.split(',').next()
}

impl NamedSettings {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The setting with this name, whatever its case and punctuation.
    pub fn find(&self, name: &str) -> Option<&(String, Vec<String>)> {
        self.0.iter().find(|(own, _)| variable_of(own) == variable_of(name))
    }

    /// Each setting with the value that a run has.
    pub fn current<'s>(&'s self, chosen: &'s Chosen) -> impl Iterator<Item = (&'s str, &'s str)> {
        self.0
            .iter()
            .map(|(name, values)| (name.as_str(), first_chosen(chosen, name).unwrap_or(&values[0])))
    }

    pub(crate) fn variables(&self, chosen: &Chosen) -> Vec<(&'static str, String)> {
        self.current(chosen).map(|(name, value)| (variable_of(name), value.to_owned())).collect()
    }

    /// Every combination of the chosen values. The other settings take all their values, or only their defaults.
    pub fn combinations(&self, chosen: &Chosen, varies_others: bool) -> Vec<Chosen> {
        let mut all = vec![Chosen::new()];
        for (name, values) in &self.0 {
            let values: Vec<&str> = match chosen.get(name) {
                Some(list) => list.split(',').collect(),
                None if varies_others => values.iter().map(String::as_str).collect(),
                None => vec![&values[0]],
            };
            let with = |mut others: Chosen, value: &str| {
                others.insert(name.clone(), value.to_owned());
                others
            };
            all = all
                .iter()
                .flat_map(|others| values.iter().map(|value| with(others.clone(), value)))
                .collect();
        }
        all
    }
}

impl<T: Copy> BySetting<T> {
    pub fn of(&self, chosen: &Chosen) -> T {
        match self {
            Self::Fixed(fact) => *fact,
            Self::Cases(name, cases) => {
                let case =
                    cases.iter().find(|(value, _)| first_chosen(chosen, name) == Some(value));
                case.unwrap_or(&cases[0]).1.of(chosen)
            }
        }
    }

    pub fn depends_on(&self, setting: &str) -> bool {
        matches!(self, Self::Cases(name, cases) if name == setting || cases.iter().any(|(_, case)| case.depends_on(setting)))
    }
}

/// Such as `r=1 w=2`.
pub fn in_words(chosen: &Chosen) -> String {
    chosen.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(" ")
}
