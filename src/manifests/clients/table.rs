//! The table of the settings of clients, which is in `levels.toml`.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::Deserialize;

/// By the name that `quorate.toml` has for each.
pub(crate) static SETTINGS: LazyLock<BTreeMap<String, Setting>> =
    LazyLock::new(|| toml::from_str(include_str!("levels.toml")).expect("a test parses the table"));

/// Names and spellings are lists of words. Each is in lower case, and has only letters and digits.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Setting {
    pub(crate) database: String,
    /// The settings of the database that it stands for.
    pub(super) options: Vec<String>,
    /// From the weakest on, each followed by its other spellings. One that begins with `!` needs no name before it.
    pub(super) levels: Vec<String>,
    /// So many levels are weak. The first always is.
    weak: usize,
    /// The level that advice names, unless that is the first one which is not weak.
    usual: Option<String>,
    /// The weakest level that every option and every size of a cluster allows.
    floor: Option<String>,
    pub(super) names: String,
    /// These are common words, so they only count right before a level, in a file that names the database.
    pub(super) short_names: String,
    /// A line with one of these is about another setting.
    pub(super) others: String,
    pub(super) drivers: Vec<Driver>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Driver {
    pub(super) name: String,
    pub(super) default: String,
    /// How a file uses it, in lower case and without spaces. A sign may have several parts, joined by `+`.
    pub(super) signs: String,
    /// Whether some versions or other options have a stronger default.
    pub(super) may_differ: bool,
    /// Whether it reads the configuration that Quorate parses.
    pub(super) reads_files: bool,
    /// A change of the setting, and the advice for it if this client calls the setting something else.
    pub(super) fix: Option<(String, String)>,
}

impl Setting {
    pub(crate) fn levels(&'static self) -> Vec<&'static str> {
        self.levels.iter().filter_map(|level| level.split(' ').next()).collect()
    }

    pub(super) fn rank(&'static self, level: &str) -> Option<usize> {
        self.levels().iter().position(|own| own.eq_ignore_ascii_case(level))
    }

    pub(super) fn is_weak(&'static self, level: &str) -> bool {
        self.rank(level).is_some_and(|rank| rank < self.weak.max(1))
    }

    pub(super) fn usual(&'static self) -> &'static str {
        self.usual.as_deref().unwrap_or(self.levels()[self.weak.max(1)])
    }

    pub(super) fn floor(&'static self) -> &'static str {
        self.floor.as_deref().unwrap_or(self.levels()[0])
    }
}
