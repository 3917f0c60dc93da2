//! A tool that overwrites some settings of a database, as Patroni does. Its users can only set the tool's own settings, so
//! options take those, and advice names them.

use super::behaviour::{Assignments, Given};
use super::{DatabaseConfig, DatabaseSetting, DatabaseSettings};

type Translate = fn(&Given, &mut Given) -> Result<Option<String>, String>;

#[derive(Debug)]
pub struct Manager {
    pub name: &'static str,
    /// The options of the settings that it writes.
    pub writes: &'static [&'static str],
    /// The option and the value that say that it runs with its defaults.
    pub by_default: (&'static str, &'static str),
    /// Its own settings for these of the database; `None` if it does not manage such a cluster.
    pub settings: fn(&DatabaseSettings<'_>) -> Option<Assignments>,
    /// Replaces its own settings among the second ones by those that it would write, in a cluster that has the first ones.
    /// Returns a sentence if that overwrites a setting of the user.
    pub translate: Translate,
    /// Whether advice may lead from the first settings to the second, if it manages the first.
    pub is_advised: fn(&DatabaseSettings<'_>, &DatabaseSettings<'_>) -> bool,
}

impl DatabaseSettings<'_> {
    /// The tool that manages a cluster with these settings.
    pub fn manager(&self) -> Option<&'static Manager> {
        self.system.behaviour.manager.filter(|manager| (manager.settings)(self).is_some())
    }

    /// Whether a tool writes this setting.
    pub fn is_managed(&self, setting: &DatabaseSetting) -> bool {
        self.manager().is_some_and(|manager| manager.writes.contains(&setting.option))
    }

    /// Whether advice may change this setting.
    pub fn may_vary(&self, setting: &DatabaseSetting) -> bool {
        !self.system.behaviour.fixed.contains(&setting.option) || self.is_managed(setting)
    }

    /// The settings of the tool that differ from those for `old`.
    fn changes_of_manager(&self, old: &Self) -> Assignments {
        let Some(manager) = old.manager() else { return Vec::new() };
        let before = (manager.settings)(old).unwrap_or_default();
        let mut after = (manager.settings)(self).unwrap_or_default();
        after.retain(|setting| !before.contains(setting));
        after
    }

    /// The settings that the user changes directly to get these from `old`, with their new values.
    fn direct_changes(&self, old: &Self) -> Vec<(&'static DatabaseSetting, super::Value)> {
        let mut changes = Vec::new();
        for (place, setting) in self.system.settings.iter().enumerate() {
            if self.values[place] != old.values[place] && !old.is_managed(setting) {
                changes.push((setting, self.values[place]));
            }
        }
        changes
    }

    /// What to set to get these settings from `old`, each as its option and its value.
    pub fn changes_from(&self, old: &Self) -> Given {
        let direct = self.direct_changes(old).into_iter();
        let direct = direct.map(|(setting, value)| (setting.option, value.to_string()));
        let all = direct.chain(self.changes_of_manager(old));
        all.map(|(name, value)| (name.to_owned(), value)).collect()
    }

    /// The same as the system or its tool writes it, such as `acks=all min.insync.replicas=2`.
    pub fn written_changes_from(&self, old: &Self) -> String {
        let direct = self.direct_changes(old).into_iter();
        let direct = direct.map(|(setting, value)| setting.change(value));
        let of_manager = self.changes_of_manager(old).into_iter();
        let of_manager = of_manager.map(|(name, value)| format!("{name}={value}"));
        direct.chain(of_manager).collect::<Vec<_>>().join(" ")
    }

    /// Like [`Self::settings`], with the settings of the tool instead of those that it would overwrite.
    pub fn settings_to_apply(&self) -> String {
        let Some(of_manager) = self.in_words_of_manager() else { return self.settings() };
        let mut others = self.clone();
        for (place, setting) in self.system.settings.iter().enumerate() {
            if self.is_managed(setting) {
                others.values[place] = setting.default_for(self.n());
            }
        }
        let of_manager = of_manager.into_iter().map(|(name, value)| format!("{name}={value}"));
        [others.settings()].into_iter().chain(of_manager).collect::<Vec<_>>().join(" ")
    }

    /// The settings of the tool that stand for those that it writes; `None` if they say less, as for a list of names.
    pub(super) fn in_words_of_manager(&self) -> Option<Assignments> {
        let manager = self.manager()?;
        let own = (manager.settings)(self)?;
        let DatabaseConfig { system, replicas, mut settings } = self.database_config();
        settings.retain(|(name, _)| !manager.writes.contains(&name.as_str()));
        settings.extend(own.iter().map(|(name, value)| ((*name).to_owned(), value.clone())));
        let config = DatabaseConfig { system, replicas, settings };
        config.choice().is_ok_and(|choice| choice.values == self.values).then_some(own)
    }
}
