//! The declaration of a system's settings. Help, errors, suggested changes and tests all use the same table.

use std::fmt;

use quorate_harness::protocol::Scale;

use super::behaviour::Behaviour;
use super::{DatabaseConfig, Model};
use crate::cluster::Replication;

/// A system whose settings can be translated.
#[derive(Debug)]
pub struct Settings {
    /// The name in lower case.
    pub name: &'static str,
    /// The name as written in text.
    pub title: &'static str,
    /// How users of the system state the number of replicas.
    pub size: Size,
    /// The settings.
    pub settings: &'static [DatabaseSetting],
    /// What each way of answering does with each setting, in the same order.
    pub uses: &'static [super::uses::SettingUses],
    /// Translates the settings to a cluster; fails if they contradict each other.
    pub translate: fn(&DatabaseSettings<'_>) -> Result<Model, String>,
    /// Its own rule, and what else no simulation tells.
    pub behaviour: Behaviour,
}

impl Settings {
    /// The setting with this name, either as an option or in the system.
    pub fn setting(&self, name: &str) -> Option<&'static DatabaseSetting> {
        self.settings.iter().find(|setting| setting.is_called(name))
    }

    /// Whether its users count nodes rather than replicas, since every node usually holds all data.
    pub fn is_sized_in_nodes(&self) -> bool {
        self.size == Size::Nodes
    }
}

/// How users of a system state the number of replicas.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Size {
    /// `RF 3`: the number of replicas of each key, in a cluster that may be larger.
    ReplicationFactor,
    /// `3 nodes`: every node holds all data.
    Nodes,
    /// `N=3`: a replication factor, beside which levels are shown as numbers.
    N,
}

/// A setting of a system.
#[derive(Debug)]
pub struct DatabaseSetting {
    /// The option that sets it: `read` for `--read`, the word after `--with` for a flag, or the name in
    /// `--set NAME=VALUE`.
    pub option: &'static str,
    /// What the system writes before the value, such as `acks=`; empty if the value stands alone.
    pub written: &'static str,
    /// A short description.
    pub about: &'static str,
    /// The accepted words. Of several that are equally strong, the first is suggested.
    pub words: &'static [&'static str],
    /// The accepted numbers.
    pub counts: Counts,
    /// The default for a number of replicas.
    pub default: fn(u16) -> Value,
}

/// The numbers that a setting accepts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Counts {
    /// None.
    No,
    /// From this number to the number of replicas.
    UpToAll(u16),
    /// From this number to the number of replicas minus one.
    UpToOthers(u16),
}

/// The value of a setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Value {
    /// One of the accepted words.
    Word(&'static str),
    /// A number.
    Count(u16),
}

impl Value {
    /// As a default, the first word of the setting. A function pointer cannot hold a word that was read from a file.
    pub(crate) const FIRST_WORD: Self = Self::Count(u16::MAX);
}

const OFF_OR_ON: &[&str] = &["off", "on"];

impl Counts {
    fn range(self, n: u16) -> std::ops::RangeInclusive<u16> {
        match self {
            Self::No => std::ops::RangeInclusive::new(1, 0),
            Self::UpToAll(from) => from..=n,
            Self::UpToOthers(from) => from..=n.saturating_sub(1),
        }
    }
}

impl DatabaseSetting {
    /// A setting that accepts only words.
    pub(crate) const fn word(
        option: &'static str,
        written: &'static str,
        about: &'static str,
        words: &'static [&'static str],
        default: fn(u16) -> Value,
    ) -> Self {
        Self { option, written, about, words, counts: Counts::No, default }
    }

    /// A setting that is off by default; `written` is how the system writes that it is on.
    pub(crate) const fn flag(
        option: &'static str,
        written: &'static str,
        about: &'static str,
    ) -> Self {
        Self::word(option, written, about, OFF_OR_ON, |_| Value::Word("off"))
    }

    /// Its default for a number of replicas.
    pub fn default_for(&self, n: u16) -> Value {
        match (self.default)(n) {
            Value::FIRST_WORD if self.counts == Counts::No => Value::Word(self.words[0]),
            value => value,
        }
    }

    /// Whether the setting is off or on.
    pub fn is_flag(&self) -> bool {
        self.words == OFF_OR_ON
    }

    /// Its name in the system.
    pub fn name(&self) -> &'static str {
        let name = self.written.split(['=', ' ', ':']).next().unwrap_or_default();
        if name.is_empty() { self.option } else { name }
    }

    /// Whether the setting has this name, either as an option or in the system.
    pub fn is_called(&self, name: &str) -> bool {
        same(self.option, name) || same(self.name(), name)
    }

    /// All values for a number of replicas.
    pub fn values(&self, n: u16) -> impl Iterator<Item = Value> + use<> {
        self.words.iter().copied().map(Value::Word).chain(self.counts.range(n).map(Value::Count))
    }

    /// Parses a value.
    pub(crate) fn parse(&self, text: &str, n: u16) -> Result<Value, String> {
        let text = text.trim().trim_matches('"');
        let text = match text.to_ascii_lowercase().as_str() {
            "true" if self.is_flag() => "on".to_owned(),
            "false" if self.is_flag() => "off".to_owned(),
            _ => text.to_owned(),
        };
        if let Some(word) = self.words.iter().find(|word| same(word, &text)) {
            return Ok(Value::Word(word));
        }
        match text.parse() {
            Ok(count) if self.counts.range(n).contains(&count) => Ok(Value::Count(count)),
            _ => Err(format!("{} `{text}`; expected {}", self.name(), self.expected(n))),
        }
    }

    /// The accepted values as text, such as `1 to 3, one, quorum or all`.
    pub fn expected(&self, n: u16) -> String {
        if let ([example], Counts::No) = (self.words, self.counts)
            && example.starts_with(|first: char| first.is_ascii_digit())
        {
            let kind = if example.parse::<u64>().is_ok() { "number" } else { "time" };
            return format!("a {kind} such as {example}");
        }
        let range = self.counts.range(n);
        let counts = match (range.start(), range.end()) {
            (from, to) if from > to => None,
            (from, to) if from == to => Some(from.to_string()),
            (from, to) => Some(format!("{from} to {to}")),
        };
        let words = self.words.iter().map(|word| (*word).to_owned());
        quorate_harness::support::wording::list(
            &counts.into_iter().chain(words).collect::<Vec<_>>(),
        )
    }

    /// The setting with a value, as the system writes it; empty for a flag that is off.
    pub fn show(&self, value: Value) -> String {
        match value {
            Value::Word("off") if self.is_flag() => String::new(),
            Value::Word("on") if self.is_flag() => self.written.to_owned(),
            // A command that takes a number, or is omitted.
            Value::Word(word) if self.written.ends_with(' ') => word.to_owned(),
            // The type of a quorum is a word, and its size has a setting of its own.
            Value::Count(count) if self.written.ends_with("quorum-type=") => {
                format!("{}fixed cluster.quorum-count={count}", self.written)
            }
            value => format!("{}{value}", self.written),
        }
    }

    /// Describes a change to this value, as the system writes it, or as an option if the value stands alone.
    pub fn change(&self, value: Value) -> String {
        match value {
            Value::Word("off") if self.is_flag() => match self.written.strip_suffix("=true") {
                Some(name) => format!("{name}=false"),
                None => format!("without {}", self.written),
            },
            value if self.written.is_empty() => self.arguments(value).join(" "),
            value => self.show(value),
        }
    }

    /// The command line option that sets it.
    pub fn option(&self) -> String {
        match self.option {
            option if self.is_flag() => format!("--with {option}"),
            option if OPTIONS.contains(&option) => format!("--{option}"),
            option => format!("--set {option}"),
        }
    }

    /// The command line arguments that set it to a value.
    pub fn arguments(&self, value: Value) -> Vec<String> {
        let option = self.option();
        match option.split_once(' ') {
            Some(("--set", name)) => vec!["--set".to_owned(), format!("{name}={value}")],
            Some((with, flag)) => vec![with.to_owned(), flag.to_owned()],
            None => vec![option, value.to_string()],
        }
    }
}

/// The settings that have their own options.
const OPTIONS: &[&str] = &["read", "write", "pr", "pw", "min-insync"];

/// Compares names, ignoring case, quotes, and the difference between `-` and `_`.
pub fn same(one: &str, other: &str) -> bool {
    plain_letters(one).eq(plain_letters(other))
}

/// The letters of a name without its quotes, in lower case, and with hyphens for underscores.
fn plain_letters(name: &str) -> impl Iterator<Item = u8> {
    let letters = name.trim_matches('\'').bytes();
    letters.map(|letter| if letter == b'_' { b'-' } else { letter.to_ascii_lowercase() })
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Word(word) => f.write_str(word),
            Self::Count(count) => write!(f, "{count}"),
        }
    }
}

/// A system with a value for each setting.
#[derive(Debug, Clone)]
pub struct DatabaseSettings<'a> {
    /// The system.
    pub system: &'static Settings,
    /// The number of replicas and their data centres.
    pub replicas: &'a Replication,
    /// The value of each setting, in the order of the table.
    pub values: Vec<Value>,
}

impl DatabaseSettings<'_> {
    /// The total number of replicas in all data centres.
    pub fn n(&self) -> u16 {
        self.replicas.total()
    }

    /// The value of a setting.
    pub(crate) fn of(&self, setting: &DatabaseSetting) -> Value {
        let all = self.system.settings.iter().zip(&self.values);
        let own = all.into_iter().find(|(other, _)| other.option == setting.option);
        own.map_or_else(|| setting.default_for(self.n()), |(_, value)| *value)
    }

    /// The value of a setting that accepts only words.
    pub(crate) fn word(&self, setting: &DatabaseSetting) -> &'static str {
        match self.of(setting) {
            Value::Word(word) => word,
            Value::Count(_) => "",
        }
    }

    /// The value of a setting that accepts only numbers.
    pub(crate) fn count(&self, setting: &DatabaseSetting) -> u16 {
        match self.of(setting) {
            Value::Count(count) => count,
            Value::Word(_) => 0,
        }
    }

    /// Whether a flag is on.
    pub(crate) fn is_on(&self, setting: &DatabaseSetting) -> bool {
        self.of(setting) == Value::Word("on")
    }

    /// The number of replicas that a level requires: a number, or a word of Dynamo and its descendants.
    pub fn quorum(&self, setting: &DatabaseSetting) -> Result<u16, String> {
        let n = self.n();
        let count = match self.of(setting) {
            Value::Count(count) => count,
            Value::Word(word) => match word.to_ascii_lowercase().trim_start_matches("local_") {
                "two" => 2,
                "three" => 3,
                "quorum" => n / 2 + 1,
                "all" => n,
                _ => 1,
            },
        };
        if count <= n {
            return Ok(count);
        }
        let value = self.of(setting);
        Err(format!(
            "{} {value} waits for {count} replicas, but there are only {n}",
            setting.name()
        ))
    }

    /// How R and W follow the replication factor.
    pub fn scales(&self) -> [Scale; 2] {
        ["read", "write"].map(|option| {
            let level = self
                .system
                .setting(option)
                .map_or("", |setting| self.word(setting))
                .to_ascii_lowercase();
            match level.rsplit('_').next() {
                Some("quorum" | "majority" | "serial") => Scale::Majority,
                Some("all") => Scale::All,
                _ => Scale::Fixed,
            }
        })
    }

    /// The configuration as command line options, without defaults.
    pub fn arguments(&self) -> Vec<String> {
        if self.system.behaviour.server.is_some() {
            let settings = self.assignments().flat_map(|setting| ["--set".to_owned(), setting]);
            return ["--rf".to_owned(), self.replicas.to_string()]
                .into_iter()
                .chain(settings)
                .collect();
        }
        let mut arguments = vec!["--rf".to_owned(), self.replicas.to_string()];
        let of_manager = self.in_words_of_manager();
        for (setting, value) in self.system.settings.iter().zip(&self.values) {
            let is_replaced = of_manager.is_some() && self.is_managed(setting);
            if setting.default_for(self.n()) != *value && !is_replaced {
                arguments.extend(setting.arguments(*value));
            }
        }
        for (name, value) in of_manager.unwrap_or_default() {
            arguments.extend(["--set".to_owned(), format!("{name}={value}")]);
        }
        arguments
    }

    /// Whether all clients take their timestamps from one clock.
    pub fn has_shared_clock(&self) -> bool {
        self.system.setting("timestamps").is_some_and(|setting| self.word(setting) == "client")
    }

    /// What a level stands for that [`Self::settings`] shows as a single word, such as
    /// ` reads`. Empty for a pair such as `ONE/ALL`.
    pub fn levels_in_words(&self) -> String {
        if self.has_shared_clock() {
            return " (one shared clock)".to_owned();
        }
        let all = self.system.settings.iter().zip(&self.values);
        let bare =
            all.filter(|(it, _)| it.written.is_empty() && matches!(it.option, "read" | "write"));
        match bare.collect::<Vec<_>>()[..] {
            [(level, value)] if self.settings().ends_with(&value.to_string()) => {
                format!(" {}s", level.option)
            }
            [(level, value)] => format!(" ({}s: {value})", level.option),
            _ => String::new(),
        }
    }

    /// The settings as users of the system write them, such as `QUORUM/ONE`. Defaults are omitted, except for the levels
    /// of reads and writes.
    pub fn settings(&self) -> String {
        if self.system.behaviour.server.is_some() {
            return self.assignments().collect::<Vec<_>>().join(" ");
        }
        let mut out = String::new();
        let mut before_is_alone = false;
        for (setting, value) in self.system.settings.iter().zip(&self.values) {
            let is_number = self.system.size == Size::N && setting.counts != Counts::No;
            let number = is_number.then(|| self.quorum(setting).ok()).flatten();
            let text = setting.show(number.map_or(*value, Value::Count));
            let is_usual = *value == setting.default_for(self.n());
            let is_level = matches!(setting.option, "read" | "write");
            if !text.is_empty() && (is_level || !is_usual) {
                // Values without a name are joined: QUORUM/QUORUM.
                let is_alone = setting.written.is_empty();
                if !out.is_empty() {
                    out.push(if before_is_alone && is_alone { '/' } else { ' ' });
                }
                out += &text;
                before_is_alone = is_alone;
            }
        }
        out
    }

    /// The number of replicas as users of the system state it, such as `RF 3` or `5 nodes`.
    pub fn size(&self) -> String {
        match self.system.size {
            Size::ReplicationFactor => format!("RF {}", self.replicas),
            Size::N => format!("N={}", self.replicas),
            Size::Nodes if self.n() == 1 => "1 node".to_owned(),
            Size::Nodes => format!("{} nodes", self.n()),
        }
    }

    /// The configuration as it can be given again.
    pub fn database_config(&self) -> DatabaseConfig {
        let settings = self.system.settings.iter().zip(&self.values);
        let settings =
            settings.map(|(setting, value)| (setting.option.to_owned(), value.to_string()));
        DatabaseConfig {
            system: self.system.name.to_owned(),
            replicas: self.replicas.clone(),
            settings: settings.collect(),
        }
    }

    /// Each setting as `NAME=VALUE`. Nobody knows the defaults of a server of the user by heart.
    fn assignments(&self) -> impl Iterator<Item = String> {
        self.database_config().settings.into_iter().map(|(name, value)| format!("{name}={value}"))
    }

    /// Changes the value of one setting.
    #[must_use]
    pub fn with(&self, place: usize, value: Value) -> Self {
        let mut changed = self.clone();
        changed.values[place] = value;
        changed
    }
}

/// Formats the configuration as users of the system would, such as `kafka RF 3 acks=all min.insync.replicas=2`.
/// Defaults are omitted, except for the levels of reads and writes.
impl fmt::Display for DatabaseSettings<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.system.behaviour.protocol.is_some() {
            return f.write_str(self.system.title);
        }
        write!(f, "{} {}", self.system.name, self.size())?;
        let settings = self.settings();
        if settings.is_empty() { Ok(()) } else { write!(f, " {settings}") }
    }
}
