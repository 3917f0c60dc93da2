//! What a system does by its own documentation, as opposed to the protocol that simulates it.

use quorate_harness::promise::{Promise, Survived};
use quorate_harness::protocol::{Configuration, Cost, NODE_COUNT_MAX, Upkeep};
use quorate_harness::quorum::Formula;
use quorate_harness::runbook::Nodetool;
use quorate_harness::support::interned;

use super::table::same;
use super::{
    Assumption, DatabaseSetting, DatabaseSettings, Manager, SafeSetting, Settings, Value, Variant,
};
use crate::cluster::own_server::OwnServer;
use crate::cluster::view::View;
use crate::cluster::{Deployment, Replication};
use crate::topology::{Layout, Placement, ReplicaSet, Replicas, Role, Rules, Spread, Topology};

/// Settings by name, as a user gave them.
pub type Given = Vec<(String, String)>;
type Complete = fn(&mut Option<Replication>, &mut Given, &Topology) -> Result<(), String>;

/// The facts about a system that no simulation supplies.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct Behaviour {
    /// Which live nodes serve reads and writes, and which hold an acknowledged write.
    pub rule: fn(&DatabaseSettings<'_>, &Replicas<'_>) -> Rules,
    /// Where that is documented.
    pub source: &'static str,
    /// What the default requirement follows from; `None` if there is no vendor.
    pub safe: Option<SafeSetting>,
    /// Whether members roll back to one log even after a crash has lost acknowledged writes.
    pub converges_after_crashes: bool,
    /// The roles that its nodes may have, besides that of a voter.
    pub roles: &'static [Role],
    /// What elects its leader, as a plural noun, if that is a quorum of other nodes than its replicas.
    pub electors: fn(&DatabaseSettings<'_>) -> Option<&'static str>,
    /// Whether every node takes writes, and has all others order them before it commits.
    pub is_multi_primary: bool,
    /// Whether a write waits for every live replica, although fewer would do for the guarantee.
    pub waits_for_all: bool,
    /// Whether reads go to another node than the leader, even if that is farther away.
    pub reads_avoid_leader: fn(&DatabaseSettings<'_>) -> bool,
    /// The properties of nodes that only some systems have: `weight` and `group`.
    pub properties: &'static [&'static str],
    /// How it places replicas if there are more nodes.
    pub places: fn(&DatabaseSettings<'_>, &Topology) -> Result<Placement, String>,
    /// Whether it takes a number of replicas for each region, even if that has fewer nodes.
    pub counts_by_region: bool,
    /// What else people call it, unless that is the beginning of its name.
    pub usual_names: &'static [&'static str],
    /// The products that are this system in a certain form.
    pub variants: &'static [Variant],
    /// Takes the settings that concern its internal datasets out of the given ones, and applies them to those.
    pub configure_dependencies: fn(&mut Given, &mut Deployment) -> Result<(), String>,
    /// Whose grammar the commands of `nodetool` in a runbook have.
    pub nodetool: Nodetool,
    /// Its names for the number of replicas.
    pub size_names: &'static [&'static str],
    /// Interprets a name, in lower case, or a value that its table of settings does not list.
    pub native: fn(&str, &str, u16) -> Option<Meaning>,
    /// The settings that the modes of `--system` stand for. A mode that is named after its value needs no row.
    pub modes: &'static [ModeSettings],
    /// Adds the number of replicas and the defaults that follow from other settings or from the nodes, if any are known.
    pub complete: Complete,
    /// Gives numbered nodes the names that the settings use.
    pub label: fn(&DatabaseSettings<'_>, &mut Topology),
    /// The options of settings that describe the surroundings, so that no advice changes them.
    pub fixed: &'static [&'static str],
    /// Whether advice may lead to these settings.
    pub is_advised: fn(&DatabaseSettings<'_>) -> bool,
    /// Whether writes are transactions. An application needs their conditions, so advice keeps them.
    pub has_transactions: fn(&DatabaseSettings<'_>) -> bool,
    /// Whether a search can skip these settings, since others guarantee as much and wait for fewer nodes. It may not change the given options.
    pub is_dominated: fn(&DatabaseSettings<'_>, &[&str]) -> bool,
    /// The options of settings whose default is their strongest value, so that advice only changes them back to it.
    pub only_restored: &'static [&'static str],
    /// The options of settings that no input has to state, since their default is the usual or the weakest case.
    pub optional: &'static [&'static str],
    /// The settings for which Quorate's default is not the vendor's.
    pub other_defaults: &'static [OtherDefault],
    /// The options of settings for which the vendor has no default, such as those that describe the surroundings.
    pub without_default: &'static [&'static str],
    /// The options of settings that clients choose, so that no file and no server tells them.
    pub of_clients: &'static [&'static str],
    /// By option, what the default of a setting says about the surroundings, as a clause.
    pub clauses: &'static [(&'static str, &'static str)],
    /// Why the live nodes of a replica set do not serve reads or writes, if there is more to it than their number.
    pub cause: fn(&DatabaseSettings<'_>, &Replicas<'_>) -> Option<String>,
    /// What its rule and its guarantee take for granted.
    pub assumes: fn(&DatabaseSettings<'_>, &Topology) -> Vec<Assumption>,
    /// How to replace and restore its nodes safely, and when to repair them.
    pub upkeep: fn(&DatabaseSettings<'_>) -> Vec<String>,
    /// When its tombstones go, and where a replacement gets its data; `None` if that is unknown.
    pub rules: fn(&DatabaseSettings<'_>) -> Option<Upkeep>,
    /// Sentences about settings that do not do what they seem to.
    pub warns: fn(&DatabaseSettings<'_>, &Topology) -> Vec<String>,
    /// Sentences about given settings that others replace.
    pub overruled: fn(&DatabaseSettings<'_>, &Given) -> Vec<&'static str>,
    /// The settings to simulate instead, if the roles of nodes make them weaker than among voters.
    pub weakened: for<'a> fn(&DatabaseSettings<'a>, &Topology) -> Option<DatabaseSettings<'a>>,
    /// Puts the guarantee in the system's terms. It may be weaker than that of the model, but never stronger.
    pub reword: fn(&DatabaseSettings<'_>, Promise) -> Promise,
    /// Why it cannot be changed from the first settings to the second; `None` if it can.
    pub refuses_change: fn(&DatabaseSettings<'_>, &DatabaseSettings<'_>) -> Option<&'static str>,
    /// Why it cannot go from the first settings to the second in one step; `None` if it can.
    pub refuses_step: fn(&DatabaseSettings<'_>, &DatabaseSettings<'_>) -> Option<&'static str>,
    /// The options of settings that get their defaults whenever the number of replicas is set.
    pub reset_by_resize: &'static [&'static str],
    /// The option of the flag that lets a replica take over although it lacks acknowledged writes.
    pub lossy_elections: Option<&'static str>,
    /// The tool that manages a cluster which has reported this.
    pub manager_in: fn(&View) -> Option<&str>,
    /// The tool that may write some of its settings, and has other settings for them.
    pub manager: Option<&'static Manager>,
    /// What an operator sets for a part of a change, if that is not the setting's own name and value.
    pub assignments: fn(&SettingChange<'_>) -> Option<Assignments>,
    /// Whether a node that is shut down no longer counts towards the quorum, unlike one that fails.
    pub leaves_quorum: bool,
    /// What its operations cost, if that differs from its protocol.
    pub cost: Option<Cost>,
    /// How it gets more or fewer replicas.
    pub growth: Growth,
    /// The description that it follows from; `None` for a built-in system.
    pub server: Option<&'static OwnServer>,
    /// The protocol of a workload that it stands for; `None` for a database.
    pub protocol: Option<&'static Configuration>,
    /// Its properties, if these are all that is known of it.
    pub store: Option<fn(&DatabaseSettings<'_>) -> super::QuorumStore>,
}

/// A setting that Quorate takes to be safer than its vendor does. A gate that depends on the difference does not pass.
#[derive(Debug, Clone, Copy)]
pub struct OtherDefault {
    pub option: &'static str,
    /// The vendor's default.
    pub value: &'static str,
    /// What an answer says if the user has not given the setting.
    pub note: &'static str,
}

/// Names and values, as the servers or their manager take them.
pub(crate) type Assignments = Vec<(&'static str, String)>;

/// One setting of a change.
pub struct SettingChange<'a> {
    pub option: &'static str,
    pub manager: Option<&'a str>,
    /// All settings before and after the whole change.
    pub from: &'a DatabaseSettings<'a>,
    pub to: &'a DatabaseSettings<'a>,
}

/// What a setting outside the table stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Meaning {
    /// The setting with this option has this value.
    Sets(&'static str, Value),
    /// It is valid, but bears on neither guarantees nor failures.
    NoEffect,
    /// It only makes sense with the setting of this name, which says the same.
    Implied(&'static str),
    /// The vendor has it, but it cannot be used here, for this reason.
    Refused(&'static str),
}

/// The settings that a mode of `--system` stands for. A mode with several rows is printed with the first one.
#[derive(Debug, Clone, Copy)]
pub struct ModeSettings {
    /// The option that selects it: `read` or `write`.
    pub option: &'static str,
    pub mode: &'static str,
    /// Empty if no setting is needed for it.
    pub settings: &'static [(&'static str, &'static str)],
}

impl ModeSettings {
    pub(crate) const fn read(
        mode: &'static str,
        settings: &'static [(&'static str, &'static str)],
    ) -> Self {
        Self { option: "read", mode, settings }
    }

    pub(crate) const fn write(
        mode: &'static str,
        settings: &'static [(&'static str, &'static str)],
    ) -> Self {
        Self { option: "write", mode, settings }
    }
}

/// When a new replica counts towards quorums.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Growth {
    /// At once, and it stays empty until this is done.
    Repaired(&'static str),
    /// At once. It catches up by itself.
    Joined,
    /// Only when it has caught up.
    CaughtUp,
}

impl Behaviour {
    /// A system in which every node has all data, and everything needs a majority.
    pub(crate) const BASE: Self = Self {
        rule: |_, replicas| Rules::of_quorum(Formula::majority(replicas.voters())),
        source: "",
        safe: None,
        converges_after_crashes: false,
        roles: &[],
        electors: |_| None,
        is_multi_primary: false,
        waits_for_all: false,
        reads_avoid_leader: |_| false,
        properties: &[],
        places: everywhere,
        counts_by_region: false,
        usual_names: &[],
        variants: &[],
        configure_dependencies: |_, _| Ok(()),
        nodetool: Nodetool::Cassandra,
        size_names: &[],
        native: |_, _, _| None,
        modes: &[],
        complete: |_, _, _| Ok(()),
        label: |_, _| {},
        fixed: &[],
        is_advised: |_| true,
        has_transactions: |_| false,
        only_restored: &[],
        optional: &[],
        rules: |_| None,
        other_defaults: &[],
        without_default: &[],
        of_clients: &["read", "write"],
        clauses: &[],
        cause: |_, _| None,
        assumes: |_, _| Vec::new(),
        upkeep: |_| Vec::new(),
        warns: |_, _| Vec::new(),
        overruled: |_, _| Vec::new(),
        weakened: |_, _| None,
        reword: |_, promise| promise,
        refuses_change: |_, _| None,
        refuses_step: |_, _| None,
        reset_by_resize: &[],
        lossy_elections: None,
        manager_in: |_| None,
        manager: None,
        assignments: |_| None,
        leaves_quorum: false,
        cost: None,
        is_dominated: |_, _| false,
        growth: Growth::Joined,
        server: None,
        protocol: None,
        store: None,
    };
}

pub(crate) fn everywhere(
    choice: &DatabaseSettings<'_>,
    topology: &Topology,
) -> Result<Placement, String> {
    let (members, n) = (topology.members(""), choice.n());
    if members.len() != usize::from(n) {
        let count = members.len();
        return Err(format!(
            "every node has all data, so {count} nodes cannot have {n} replicas; expected one of the two"
        ));
    }
    Ok(Placement::Listed(vec![ReplicaSet::new("", members)]))
}

/// A value that no table lists, such as a list of names.
pub fn word(text: &str) -> Value {
    Value::Word(interned::text(text))
}

/// The value of the setting with one of these names.
pub fn given<'g>(settings: &'g Given, names: &[&str]) -> Option<&'g str> {
    let found = settings.iter().find(|(name, _)| names.iter().any(|one| same(one, name)));
    found.map(|(_, value)| value.as_str())
}

impl Settings {
    /// The same system, with the settings that its modes stand for.
    pub(crate) const fn with_modes(mut self, modes: &'static [ModeSettings]) -> Self {
        self.behaviour.modes = modes;
        self
    }

    /// The same system, with its usual safe setting.
    pub(crate) const fn with_safe_setting(mut self, safe: SafeSetting) -> Self {
        self.behaviour.safe = Some(safe);
        self
    }

    /// The settings that a mode of `--system` stands for, if a name and its value select one.
    pub fn mode(&self, name: &str, text: &str) -> Option<&'static ModeSettings> {
        self.behaviour
            .modes
            .iter()
            .find(|row| same(row.option, name) && same(row.mode, text.trim()))
    }

    /// Whether two names, with their values, set the same setting.
    pub fn is_same_setting(&self, one: &(String, String), other: &(String, String)) -> bool {
        let resolve = |(name, text): &(String, String)| {
            self.resolve(name, text, NODE_COUNT_MAX as u16, &Given::new()).unwrap_or_default()
        };
        if same(&one.0, &other.0) {
            return true;
        }
        let (own, others) = (resolve(one), resolve(other));
        own.iter().any(|(index, _)| others.iter().any(|(other, _)| other == index))
    }

    /// The settings that a name and its value stand for, each as its index and its value. There is none if they have no
    /// effect beside `all`, and there may be several for a mode of `--system`.
    pub fn resolve(
        &self,
        name: &str,
        text: &str,
        n: u16,
        all: &Given,
    ) -> Result<Vec<(usize, Value)>, String> {
        if self.name == super::PLAIN_QUORUMS && name.eq_ignore_ascii_case(super::STYLE) {
            return self.resolve_style(text, n, all);
        }
        let problem = match self.resolve_setting(name, text, n, all) {
            Ok(setting) => return Ok(Vec::from_iter(setting)),
            Err(problem) => problem,
        };
        let row = self.mode(name, text).ok_or(problem)?;
        let mut resolved = Vec::new();
        for (name, text) in row.settings {
            resolved.extend(self.resolve_setting(name, text, n, all)?);
        }
        Ok(resolved)
    }

    /// The settings of a style, without those that are given singly among `all`.
    fn resolve_style(
        &self,
        text: &str,
        n: u16,
        all: &Given,
    ) -> Result<Vec<(usize, Value)>, String> {
        let style = super::Style::named(text)
            .ok_or_else(|| format!("style `{text}`; expected atomic or last-write-wins"))?;
        let singles =
            all.iter().filter_map(|(name, text)| self.resolve_setting(name, text, n, all).ok()?);
        let singles: Vec<usize> = singles.map(|(place, _)| place).collect();
        let mut resolved = Vec::new();
        for (name, text) in style.settings() {
            let setting = self.resolve_setting(name, text, n, all)?;
            resolved.extend(setting.filter(|(place, _)| !singles.contains(place)));
        }
        Ok(resolved)
    }

    /// The index of the setting that a name stands for, and its value; `None` if it has no effect beside `all`.
    fn resolve_setting(
        &self,
        name: &str,
        text: &str,
        n: u16,
        all: &Given,
    ) -> Result<Option<(usize, Value)>, String> {
        let place = |name: &str| self.settings.iter().position(|setting| setting.is_called(name));
        let parse = |name: &str, text: &str| {
            let place = place(name).ok_or_else(|| format!("unknown setting `{name}`"))?;
            self.settings[place].parse(text, n).map(|value| Some((place, value)))
        };
        parse(name, text).or_else(|problem| {
            let option = place(name).map_or(name, |place| self.settings[place].option);
            let unquoted = text.trim().trim_matches('\'');
            match (self.behaviour.native)(&option.to_ascii_lowercase(), unquoted, n) {
                Some(Meaning::Sets(option, value)) => Ok(place(option).map(|place| (place, value))),
                Some(Meaning::NoEffect) => Ok(None),
                Some(Meaning::Implied(other)) if given(all, &[other]).is_some() => Ok(None),
                Some(Meaning::Implied(other)) => Err(format!("{name}={text} needs {other}")),
                Some(Meaning::Refused(why)) => Err(format!("{name}={text}: {why}")),
                None => Err(problem),
            }
        })
    }
}

impl DatabaseSettings<'_> {
    /// A sentence for each setting of the servers that is not among these, and has another default than the vendor's.
    pub fn unusual_defaults(&self, settings: &Given) -> impl Iterator<Item = &'static str> {
        let behaviour = &self.system.behaviour;
        let is_default =
            |setting: &DatabaseSetting| self.of(setting) == setting.default_for(self.n());
        behaviour.other_defaults.iter().filter_map(move |OtherDefault { option, note, .. }| {
            let is_open =
                !behaviour.of_clients.contains(option) && given(settings, &[option]).is_none();
            (is_open && self.system.setting(option).is_some_and(is_default)).then_some(*note)
        })
    }

    /// The system's own rule for a replica set.
    pub fn rules(&self, replicas: &Replicas<'_>) -> Rules {
        (self.system.behaviour.rule)(self, replicas)
    }

    /// The number of replicas by region, where an empty name stands for all.
    pub fn counts(&self) -> Vec<(String, u16)> {
        match self.replicas.centres() {
            [] => vec![(String::new(), self.n())],
            centres => centres.to_vec(),
        }
    }

    /// Where the system may put the replicas on these nodes.
    pub fn placement(&self, topology: &Topology) -> Result<Placement, String> {
        for (region, count) in self.counts() {
            let nodes = topology.members(&region).len();
            if nodes < usize::from(count) && !self.system.behaviour.counts_by_region {
                let there = if region.is_empty() { String::new() } else { format!(" in {region}") };
                return Err(format!(
                    "{count} replicas{there} need as many nodes, but there are {nodes}{}",
                    Replication::MORE_NODES
                ));
            }
        }
        (self.system.behaviour.places)(self, topology)
    }

    /// Applies a function to these settings on some nodes.
    pub fn on<T>(
        &self,
        topology: &Topology,
        placement: &Placement,
        then: impl FnOnce(Layout<'_>) -> T,
    ) -> T {
        then(Layout {
            topology,
            placement,
            counts: &self.counts(),
            rule: &|replicas| self.rules(replicas),
        })
    }

    /// One node for each replica.
    pub fn topology(&self) -> Topology {
        let mut topology = Topology::numbered(&self.counts());
        (self.system.behaviour.label)(self, &mut topology);
        topology
    }

    /// How many failures the clients of any region survive by the system's own rule; `None` if it is impossible.
    pub fn survived(&self) -> Option<Survived> {
        let topology = self.topology();
        self.survived_on(&topology, &self.placement(&topology).ok()?)
    }

    /// The fewest nodes that serve a read and a write, for the clients of the first region.
    pub fn smallest_quorums(&self) -> Option<(usize, usize)> {
        self.smallest(|rules| &rules.reads).zip(self.smallest(|rules| &rules.writes))
    }

    /// The fewest nodes that have a write when it is acknowledged.
    pub fn fewest_holders(&self) -> Option<usize> {
        self.smallest(|rules| &rules.holders)
    }

    fn smallest(&self, formula: fn(&Rules) -> &Formula) -> Option<usize> {
        let topology = self.topology();
        let rules = self.on(&topology, &self.placement(&topology).ok()?, |layout| {
            layout.sample(&layout.client_regions()[0])
        })?;
        Some(formula(&rules).dual().smallest_blocking_set()?.len())
    }

    /// Like [`survived`](Self::survived), for one replica set on these nodes while all are up.
    pub fn survived_on(&self, topology: &Topology, placement: &Placement) -> Option<Survived> {
        self.model().ok()?;
        let rules = self.on(topology, placement, |layout| {
            layout
                .client_regions()
                .iter()
                .map(|region| layout.sample(region))
                .collect::<Option<Vec<Rules>>>()
        })?;
        let least = |of: fn(&Rules) -> &Formula| {
            let sizes =
                rules.iter().filter_map(|rules| Some(of(rules).smallest_blocking_set()?.len()));
            sizes.min().map(|size| size.saturating_sub(1) as u16)
        };
        Some(Survived {
            reads: least(|rules| &rules.reads)?,
            writes: least(|rules| &rules.writes)?,
        })
    }
}

/// The placement of a system that may have more nodes than replicas.
pub fn spread(spread: Spread) -> Result<Placement, String> {
    Ok(Placement::Spread(spread))
}
