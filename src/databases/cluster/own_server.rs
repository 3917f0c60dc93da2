//! A server of the user, as the table `server` of a workload describes it. `docs/reference/your-store.md` explains the fields.

mod additions;
mod quorums;
mod settings;

pub use additions::{Additions, LinePattern, MustReach, OwnRule, SharedService, command_of};
pub use quorums::{QuorumSize, Quorums, Versions};
pub use settings::{BySetting, Chosen, NamedSettings, in_words, variable_of};

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use quorate_harness::client::{KnownError, StoreError};
use quorate_harness::nemesis::Moment;
use quorate_harness::protocol::promise::Condition;
use quorate_harness::support::escape::file_name;
use quorate_platform::mask::Mask;

#[derive(Debug, Clone)]
pub struct OwnServer {
    /// The path of its file.
    pub path: String,
    /// The fields of the table, to write it again.
    pub fields: toml::Table,
    /// The shell commands, by the names of their fields. There always is `start`.
    pub commands: BTreeMap<&'static str, String>,
    /// The port of clients.
    pub port: u16,
    /// How a node appears in the lists of members and peers.
    pub peer: String,
    pub interface: ServerInterface,
    /// A part of the line that a node logs when it becomes the leader.
    pub leader_log: Option<String>,
    /// Whether it syncs a write to disk before it acknowledges it.
    pub syncs: BySetting<bool>,
    /// Whether a node loses its data when its process ends.
    pub is_in_memory: bool,
    pub settings: NamedSettings,
    /// The variables of the settings that only clients get.
    pub per_request: Vec<&'static str>,
    /// The declared guarantee, if it depends on a setting. A fixed one is in the spec of the cluster.
    pub promise: Option<BySetting<Condition>>,
    pub quorums: Option<Quorums>,
    pub is_leaderless: bool,
    /// The patterns of its files with checksums.
    pub files: Vec<String>,
    pub moments: Vec<Moment>,
    /// The writes after which a follower needs a snapshot, and a part of the line that it logs when it gets one.
    pub snapshot_transfer: Option<(u64, String)>,
    /// The level that a built-in client asks for; `None` if that follows from the promise.
    pub isolation: Option<&'static str>,
    pub additions: Additions,
}

/// Everything else follows from these two, wherever the file is.
impl PartialEq for OwnServer {
    fn eq(&self, other: &Self) -> bool {
        (&self.fields, &self.interface) == (&other.fields, &other.interface)
    }
}

/// How clients talk to a server.
#[derive(Debug, Clone, PartialEq)]
pub enum ServerInterface {
    Http(Arc<HttpApi>),
    /// The protocol of a built-in system.
    Protocol {
        name: &'static str,
        user: Option<String>,
        /// A template whose variables are the secrets of the cluster.
        password: Option<String>,
        database: String,
    },
    /// The client program of the cluster.
    Program,
}

/// The requests of an HTTP server, and the meaning of its responses.
#[derive(Debug, Clone, PartialEq)]
pub struct HttpApi {
    /// By the names of their fields.
    pub templates: BTreeMap<&'static str, RequestTemplate>,
    /// Their values are templates, which have variables in the place of secrets.
    pub headers: Vec<(String, String)>,
    /// The JSON pointer to the value in the response to a read; `None` if the body is the value.
    pub value: Option<String>,
    /// The pointer to several values, if they are not where one value is.
    pub siblings: Option<String>,
    /// The pointer to their context, or the name of its header.
    pub context: Option<String>,
    /// The responses that acknowledge a write; empty for any status from 200 to 299.
    pub ok: Vec<ResponsePattern>,
    /// The responses to a read of a key that was never written.
    pub missing: Vec<ResponsePattern>,
    /// The responses to a compare-and-set that found another value.
    pub differs: Vec<ResponsePattern>,
    /// The responses to another operation that the state of its object does not allow.
    pub rejected: Vec<ResponsePattern>,
    /// Whether the workload lists those itself. They then also say that any other operation has had no effect.
    pub lists_rejections: bool,
    pub redirects: Redirects,
}

/// When a client repeats its request at another node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Redirects {
    Never,
    /// After a status such as 307.
    ByLocation,
    /// Also after a definite failure whose body names a node at this JSON pointer.
    ByBody(String),
}

/// A request with variables in its path and its body.
#[derive(Debug, Clone, PartialEq)]
pub struct RequestTemplate {
    pub method: hyper::Method,
    pub path: String,
    pub body: String,
}

/// Matches the text of a response or an error, which begins with its status or code, if it has one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ResponsePattern {
    Code(u32),
    /// Any part of the text.
    Text(String),
}

/// An error that the user has classified.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ErrorRule {
    pub pattern: ResponsePattern,
    /// Whether an operation with this error never takes effect.
    pub is_definite: bool,
}

impl ErrorRule {
    /// The error for a response with this text. It is named after the pattern.
    pub(crate) fn error(&self, text: &str, mask: &Mask) -> StoreError {
        static FAIL: KnownError = KnownError::fail("", "failed", "the workload says so");
        static INFO: KnownError = KnownError::info("", "unknown", "the workload says so");
        let general = if self.is_definite { &FAIL } else { &INFO };
        let name = file_name(&mask.text(&self.pattern.to_string()));
        general.with_name_and_text(name, &mask.text(text))
    }
}

impl OwnServer {
    pub fn command(&self, name: &str) -> Option<&str> {
        self.commands.get(name).map(String::as_str)
    }

    pub fn can_repair(&self) -> bool {
        self.command("repair").is_some()
    }

    /// N with these settings; `None` if every node has a replica.
    pub fn replicas(&self, chosen: &Chosen) -> Option<u16> {
        Some(self.quorums.as_ref()?.n.as_ref()?.of(chosen))
    }

    /// The nodes that all its settings need, if the usual three are too few.
    pub fn nodes_needed(&self) -> Option<usize> {
        let all = self.settings.combinations(&Chosen::new(), true);
        all.iter()
            .filter_map(|chosen| self.replicas(chosen))
            .max()
            .filter(|most| *most > 3)
            .map(usize::from)
    }

    pub fn has_leader(&self) -> bool {
        self.leader_log.is_some() || self.command("leader").is_some()
    }
}

impl ResponsePattern {
    pub(crate) fn matches(&self, text: &str) -> bool {
        match self {
            Self::Code(code) => {
                text.split([' ', ':']).next().is_some_and(|first| first.parse() == Ok(*code))
            }
            Self::Text(part) => text.contains(part),
        }
    }
}

impl fmt::Display for ResponsePattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Code(code) => code.fmt(f),
            Self::Text(part) => part.fmt(f),
        }
    }
}

/// Replaces `$NAME` and `${NAME}` by the values of these variables. Any other `$` stays.
pub fn filled(template: &str, variables: &[(&str, String)]) -> String {
    filled_by(template, |name, text| {
        let value = variables.iter().find(|(known, _)| *known == name);
        value.map(|(_, value)| text.push_str(value))
    })
}

/// The same with a function that appends the value of a variable to the text, or returns `None`.
pub(crate) fn filled_by(
    template: &str,
    append: impl Fn(&str, &mut String) -> Option<()>,
) -> String {
    if template.is_empty() {
        return String::new();
    }
    let (mut text, mut rest) = (String::with_capacity(template.len() + 32), template);
    while let Some((before, after)) = rest.split_once('$') {
        text += before;
        let in_braces = after.strip_prefix('{').and_then(|inner| inner.split_once('}'));
        let (name, behind) = in_braces.unwrap_or_else(|| variable_at(after));
        rest = if append(name, &mut text).is_some() {
            behind
        } else {
            text.push('$');
            after
        };
    }
    text + rest
}

/// The names in capitals that follow a `$` in a template.
pub fn variables_in(template: &str) -> impl Iterator<Item = &str> {
    template.split('$').skip(1).map(|after| variable_at(after).0).filter(|name| !name.is_empty())
}

/// The name of the variable with which a text begins, and the text behind it.
fn variable_at(text: &str) -> (&str, &str) {
    let is_of_name = |c: char| c.is_ascii_uppercase() || c == '_';
    let in_braces = text.strip_prefix('{').and_then(|inner| inner.split_once('}'));
    let plain = || text.split_at(text.find(|c| !is_of_name(c)).unwrap_or(text.len()));
    in_braces.filter(|(name, _)| name.chars().all(is_of_name)).unwrap_or_else(plain)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    #[test]
    fn a_code_only_matches_the_whole_first_word() {
        let matches = |text| ResponsePattern::Code(500).matches(text);
        assert!(matches("500") && matches("500 not leader") && matches("500: not leader"));
        assert!(!matches("5000 x") && !matches("200 500") && !matches(""));
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        #[test]
        fn exactly_the_variables_are_filled_in(
            parts in prop::collection::vec(("[a-z/\"é}:]{1,4}(\\$[a-z.])?", 0..3_u8), 0..6),
        ) {
            let (mut template, mut expected) = (String::new(), String::new());
            for (text, form) in &parts {
                template += &format!("{text}{}", ["$KEY", "${KEY}", ""][usize::from(*form)]);
                expected += &format!("{text}{}", if *form < 2 { "$7" } else { "" });
            }
            prop_assert_eq!(filled(&template, &[("KEY", "$7".to_owned())]), expected);
            prop_assert_eq!(variables_in(&template).count(), parts.iter().filter(|it| it.1 < 2).count());
        }
    }
}
