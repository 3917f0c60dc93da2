//! The settings of clusters that only some protocols have.
//!
//! Each is declared once: those that several protocols share in this file, all others in the file of their protocol.
//! From the declaration follow the fields of workload files, their errors, and the table in `workloads/README.md`.

use std::fmt::{self, Debug};

use serde::de::DeserializeOwned;
use toml_writer::ToTomlValue as _;

use super::set::NodeSet;
use super::{Configuration, Mutant, NodeId, Protocol};
use crate::support::time::{Nanos, SECOND, exact_duration, parse_duration};
use crate::support::wording::list;

/// A setting of clusters.
#[derive(Clone, Copy)]
pub struct Setting {
    /// The field in the table `cluster` of workload files.
    pub name: &'static str,
    /// The meaning, in a sentence or two.
    pub about: &'static str,
    /// The smallest valid value, if it is a number.
    pub(super) least: u16,
    /// Its place in a configuration; `None` for settings that define quorums, which are resolved together.
    pub(super) value: Option<fn(&mut Configuration) -> &mut dyn Value>,
}

/// The value of a setting.
pub(super) trait Value: Debug {
    /// Sets it to a value from a workload file. Fails with what was found and what is expected.
    fn read(&mut self, value: &toml::Value, cluster: &Cluster<'_>) -> Result<(), String>;
    /// The value in TOML; `None` if it is not set. Nodes have these names.
    fn show(&self, names: &[String]) -> Option<String>;
    /// All valid values, for documentation.
    fn valid(&self, cluster: &Cluster<'_>) -> String;
    /// Adapts the value to a smaller cluster of `n` nodes. Returns `false` if it refers to certain nodes.
    fn shrink(&mut self, _n: u16) -> bool {
        true
    }
}

/// What the valid values of a setting depend on.
#[derive(Debug)]
pub struct Cluster<'a> {
    pub(super) protocol: Protocol,
    /// The names of the nodes.
    pub(super) names: &'a [String],
    /// The smallest valid number.
    pub(super) least: u16,
}

impl Setting {
    /// Sets it to a value from a workload file, in a cluster whose nodes have these names. Fails with what was found and
    /// what is expected.
    pub fn read(
        self,
        config: &mut Configuration,
        value: &toml::Value,
        names: &[String],
    ) -> Result<(), String> {
        let cluster = Cluster { protocol: config.protocol, names, least: self.least };
        self.value.map_or(Ok(()), |place| place(config).read(value, &cluster))
    }

    /// The value in TOML; `None` if it is not set, or defines quorums. Nodes have these names.
    pub fn show(self, config: &Configuration, names: &[String]) -> Option<String> {
        self.value.and_then(|place| place(&mut config.clone()).show(names))
    }

    /// All valid values with a protocol, for documentation.
    pub fn valid(self, protocol: Protocol) -> String {
        let cluster = Cluster { protocol, names: &[], least: self.least };
        let mut config = Configuration::new(protocol, 3, 2, 2);
        self.value.map_or_else(String::new, |place| place(&mut config).valid(&cluster))
    }
}

impl PartialEq for Setting {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Eq for Setting {}

impl Debug for Setting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

/// Declares the settings that several protocols share.
macro_rules! shared {
    ($($name:ident = $field:ident: $about:literal $(, $value:ident)?;)*) => {
        impl Setting {
            $(
                #[doc = $about]
                pub const $name: Self = Self {
                    name: stringify!($field),
                    about: $about,
                    least: 0,
                    value: shared!(@ $($value)?),
                };
            )*
        }
    };
    (@) => { None };
    (@ $value:ident) => { Some(|config| &mut config.$value) };
}

shared! {
    R = r: "R, the number of replicas that must answer a read. Default: a majority.";
    W = w: "W, the number of replicas that must acknowledge a write. Default: a majority.";
    SYSTEM = quorum_system: "A quorum system of the literature instead of `r` and `w`, such as `grid:2x3`.";
    READ_QUORUMS = read_quorums: "The read quorums as an expression over nodes, such as `n1*n2 + n3`.";
    WRITE_QUORUMS = write_quorums: "The write quorums. Default: the smallest that intersect every read quorum.";
    READ_LEVEL = read_level: "The consistency level of reads instead of `r`, if there are data centres.";
    WRITE_LEVEL = write_level: "The consistency level of writes instead of `w`, if there are data centres.";
    WRITE_BACK = write_back: "Whether a read writes its value back to W replicas before it returns. Default: not with `lww`.", write_back;
    READ_REPAIR = read_repair: "Whether a read sends its value to stale replicas in the background.", read_repair;
    ANTI_ENTROPY = anti_entropy: "Whether replicas periodically compare their registers and repair differences.", anti_entropy;
    CONTACT = contact: "Which replicas a phase contacts, and how many answers suffice.", contact;
    DIGESTS = digests: "Whether a read first requests only versions from all replicas but one.", digests;
    BYZANTINE = byzantine: "The number of Byzantine replicas, which are the last nodes.", byzantine;
    BYZANTINE_REPLIES = byzantine_replies: "How Byzantine replicas answer.", byzantine_replies;
    WITNESSES = witnesses: "The number of witnesses, which store versions but no values. They are the last nodes.", witnesses;
    MISSING_VALUE = missing_value: "What a read does if only witnesses know the latest version.", missing_value;
    READS = reads: "How reads are answered. The values depend on the protocol: `chain` has `tail` and `any`.", reads;
    LEADER = leader: "The node that leads from the start. Default: the nodes elect one.", leader;
    DURABILITY = durability: "When replicas acknowledge a write.", durability;
    MUTANT = mutant: "A known bug to inject.", mutant;
}

impl Setting {
    /// Those that define quorums by their size, by any quorum system, and by the data centre of the coordinator.
    pub(super) const LEVELS: &[Self] = &[
        Self::R,
        Self::W,
        Self::SYSTEM,
        Self::READ_QUORUMS,
        Self::WRITE_QUORUMS,
        Self::READ_LEVEL,
        Self::WRITE_LEVEL,
    ];
    /// Those without data centres.
    pub(super) const SYSTEMS: &[Self] = Self::LEVELS.split_at(5).0;
    /// Those of quorums of a certain size.
    pub(super) const SIZES: &[Self] = Self::LEVELS.split_at(2).0;
}

/// Declares the settings that only one protocol has, in a module of this name. Each has a meaning, a type, a default,
/// which may depend on the number of nodes, and perhaps a smallest number. A new one is private, since programs can
/// rely on the fields that a release had. A field in brackets is one that a world sets, rather than a workload.
macro_rules! settings {
    ($module:ident, $([$(#[$of_state:meta])* $state:ident: $state_type:ty],)* |$n:ident| $(
        $(#[doc = $about:literal])+
        $vis:vis $name:ident: $type:ty = $default:expr $(, at least $least:literal)?;
    )+) => {
        /// The settings that only this protocol has.
        #[derive(Debug, Clone, PartialEq, Eq)]
        pub struct Settings {
            $($(#[doc = $about])+ $vis $name: $type,)+
            $($(#[$of_state])* pub(super) $state: Option<$state_type>,)*
        }

        impl Settings {
            /// The defaults for a number of nodes.
            pub(super) fn new($n: u16) -> Self {
                Self { $($name: $default,)+ $($state: None,)* }
            }

            pub(super) const ALL: &[$crate::protocol::Setting] = &[$($crate::protocol::Setting {
                name: stringify!($name),
                about: concat!($($about),+).trim_ascii(),
                least: 0 $(+ $least)?,
                value: Some(|config| &mut config.own.$module.$name),
            }),+];
        }
    };
}

/// Declares a type with named values.
#[macro_export]
macro_rules! names {
    (
        $(#[$doc:meta])* $type:ident => { $($(#[$about:meta])* $value:ident = $word:literal,)+ }
        $(or $(#[$of_other:meta])* $other:ident($named:ty))?
    ) => {
        $(#[$doc])*
        pub enum $type {
            $($(#[$about])* $value,)+
            $($(#[$of_other])* $other($named),)?
        }

        impl $type {
            /// All values that have a fixed name.
            pub const ALL: [Self; [$(Self::$value),+].len()] = [$(Self::$value),+];

            /// The name in workload files, on the command line and in reports.
            pub fn name(self) -> &'static str {
                match self { $(Self::$value => $word,)+ $(Self::$other(named) => named.name,)? }
            }
        }
    };
}

/// Declares the type of a setting with named values, of which a protocol may have only some.
macro_rules! words {
    ($(#[$doc:meta])* $type:ident $(among $valid:expr)? => { $($values:tt)+ }) => {
        $crate::protocol::setting::names! {
            $(#[$doc])*
            #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
            $type => { $($values)+ }
        }

        impl $type {
            fn among(protocol: $crate::protocol::Protocol) -> &'static [Self] {
                let all: fn($crate::protocol::Protocol) -> &'static [Self] = words!(@ $($valid)?);
                all(protocol)
            }
        }

        impl $crate::protocol::setting::Value for $type {
            fn read(
                &mut self,
                value: &toml::Value,
                cluster: &$crate::protocol::setting::Cluster<'_>,
            ) -> Result<(), String> {
                let all = Self::among(cluster.protocol);
                let word: String = $crate::protocol::typed(value)?;
                *self = $crate::protocol::named(&word, all, Self::name)?;
                Ok(())
            }

            fn show(&self, _: &[String]) -> Option<String> {
                Some(toml_writer::ToTomlValue::to_toml_value(self.name()))
            }

            fn valid(&self, cluster: &$crate::protocol::setting::Cluster<'_>) -> String {
                let all = Self::among(cluster.protocol).iter().map(|one| one.name());
                $crate::support::wording::list(&all.collect::<Vec<_>>())
            }
        }
    };
    (@) => { |_| &Self::ALL };
    (@ $valid:expr) => { $valid };
}

pub(crate) use names;
pub(super) use settings;
pub(super) use words;

/// Converts a value from a workload file to another type.
pub fn typed<T: DeserializeOwned>(value: &toml::Value) -> Result<T, String> {
    value.clone().try_into().map_err(|error: toml::de::Error| in_plain_words(error.message()))
}

/// An error of the TOML parser for people who need not know the types of Rust.
pub fn in_plain_words(problem: &str) -> String {
    problem
        .trim_end()
        .replace('\n', " ")
        .replace("expected i64", "expected a whole number")
        .replace("expected f64", "expected a number")
}

/// The value with this name, in any letter case, and with any spaces around it.
pub fn find_by_name<T: Copy>(
    word: &str,
    all: &[T],
    name_of: impl Fn(T) -> &'static str,
) -> Option<T> {
    all.iter().copied().find(|one| name_of(*one).eq_ignore_ascii_case(word.trim()))
}

/// The value with this name, in any letter case.
pub fn named<T: Copy>(
    word: &str,
    all: &[T],
    name_of: impl Fn(T) -> &'static str,
) -> Result<T, String> {
    find_by_name(word, all, &name_of).ok_or_else(|| {
        let names: Vec<&str> = all.iter().map(|one| name_of(*one)).collect();
        format!("found \"{word}\"; expected {}", list(&names))
    })
}

/// Checks that a number from a workload file is in a range.
pub fn within(value: i64, from: i64, to: i64) -> Result<i64, String> {
    if (from..=to).contains(&value) {
        Ok(value)
    } else {
        Err(format!("{value}; expected {from} to {to}"))
    }
}

/// Checks that a duration from a workload file is useful.
pub fn within_a_month(duration: Nanos) -> Result<Nanos, String> {
    const LONGEST: Nanos = 30 * 24 * 3600 * SECOND;
    if (1..=LONGEST).contains(&duration) {
        Ok(duration)
    } else {
        Err("expected a duration above zero and up to 30 days".to_owned())
    }
}

impl Value for bool {
    fn read(&mut self, value: &toml::Value, _: &Cluster<'_>) -> Result<(), String> {
        *self = typed(value)?;
        Ok(())
    }

    fn show(&self, _: &[String]) -> Option<String> {
        Some(self.to_string())
    }

    fn valid(&self, _: &Cluster<'_>) -> String {
        "true or false".to_owned()
    }
}

/// A setting that is only written if it is set, so that stored campaigns keep the digests of their workloads.
macro_rules! optional {
    ($($type:ty = $any:expr),+) => {$(
        impl Value for Option<$type> {
            fn read(&mut self, value: &toml::Value, cluster: &Cluster<'_>) -> Result<(), String> {
                self.insert($any).read(value, cluster)
            }

            fn show(&self, names: &[String]) -> Option<String> {
                self.as_ref()?.show(names)
            }

            fn valid(&self, cluster: &Cluster<'_>) -> String {
                self.unwrap_or($any).valid(cluster)
            }
        }
    )+};
}

optional!(
    bool = false,
    Nanos = 0,
    super::upkeep::Lifetime = super::upkeep::Lifetime(0),
    super::Retries = super::Retries::None,
    super::Replacement = super::Replacement::OnePeer,
    super::Timestamps = super::Timestamps::Server,
    super::Scale = super::Scale::Fixed
);

/// A number of nodes.
impl Value for u16 {
    fn read(&mut self, value: &toml::Value, cluster: &Cluster<'_>) -> Result<(), String> {
        let n = cluster.names.len() as i64;
        *self = within(typed(value)?, cluster.least.into(), n)? as Self;
        Ok(())
    }

    fn show(&self, _: &[String]) -> Option<String> {
        Some(self.to_string())
    }

    fn valid(&self, cluster: &Cluster<'_>) -> String {
        format!("{} to N", cluster.least)
    }

    fn shrink(&mut self, n: u16) -> bool {
        *self = n.min(*self);
        true
    }
}

impl Value for Nanos {
    fn read(&mut self, value: &toml::Value, _: &Cluster<'_>) -> Result<(), String> {
        *self = within_a_month(parse_duration(&typed::<String>(value)?)?)?;
        Ok(())
    }

    fn show(&self, _: &[String]) -> Option<String> {
        Some(exact_duration(*self).to_toml_value())
    }

    fn valid(&self, _: &Cluster<'_>) -> String {
        "a duration".to_owned()
    }
}

/// Some nodes, by name; not set if empty.
impl Value for NodeSet {
    fn read(&mut self, value: &toml::Value, cluster: &Cluster<'_>) -> Result<(), String> {
        let mut nodes = Self::EMPTY;
        for name in typed::<Vec<String>>(value)? {
            let Some(node) = cluster.names.iter().position(|other| *other == name) else {
                return Err(format!("no node \"{name}\"; expected {}", list(cluster.names)));
            };
            if nodes.contains(node as NodeId) {
                return Err(format!("node \"{name}\" is duplicated; expected different names"));
            }
            nodes.insert(node as NodeId);
        }
        if nodes.is_empty() {
            return Err("an empty list; expected at least one node".to_owned());
        }
        *self = nodes;
        Ok(())
    }

    fn show(&self, names: &[String]) -> Option<String> {
        let names = self.iter().map(|node| names[usize::from(node)].clone());
        let names: Vec<String> = names.collect();
        (!names.is_empty()).then(|| names.to_toml_value())
    }

    fn valid(&self, _: &Cluster<'_>) -> String {
        "names of nodes".to_owned()
    }

    fn shrink(&mut self, _: u16) -> bool {
        self.is_empty()
    }
}

impl Value for Option<Mutant> {
    fn read(&mut self, value: &toml::Value, cluster: &Cluster<'_>) -> Result<(), String> {
        let all: Vec<Mutant> = cluster.protocol.mutants().collect();
        *self = Some(named(&typed::<String>(value)?, &all, Mutant::name)?);
        Ok(())
    }

    fn show(&self, _: &[String]) -> Option<String> {
        self.map(|mutant| mutant.name().to_toml_value())
    }

    fn valid(&self, _: &Cluster<'_>) -> String {
        "a mutant".to_owned()
    }
}
