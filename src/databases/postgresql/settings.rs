//! PostgreSQL: streaming replication, and failover to a standby.

use quorate_harness::promise::{Condition, Promise};
use quorate_harness::protocol::Protocol;
use quorate_harness::quorum::Formula;

use super::patroni;
use super::standbys::Synchronous;
use crate::cluster::Replication;
use crate::settings::behaviour::{
    Assignments, Behaviour, Given, Growth, Meaning, ModeSettings, SettingChange, given, word,
};
use crate::settings::safe::{SafeSetting, only};
use crate::settings::table::{DatabaseSetting, Settings, Size, Value};
use crate::settings::uses::{EVERYWHERE, ONLY_IN_MODELS, ONLY_IN_THEORY, only_in_rule, untimed_if};
use crate::settings::{Assumption, DatabaseSettings, Model, ONE_SERVER, waiting_for};
use crate::topology::{Node, Replicas, Role, Rules, Topology};

const READ: DatabaseSetting = DatabaseSetting::word(
    "read",
    "",
    "which server answers reads",
    &["standby", "prefer-standby", "primary"],
    |_| Value::Word("primary"),
);
const COMMIT: DatabaseSetting = DatabaseSetting::word(
    "write",
    "synchronous_commit=",
    "what a commit waits for",
    &["off", "local", "remote_write", "on", "remote_apply"],
    |_| Value::Word("on"),
);
pub(super) const STANDBYS: DatabaseSetting = DatabaseSetting::word(
    "synchronous_standby_names",
    "synchronous_standby_names=",
    "how many standbys a commit waits for; PostgreSQL's own syntax with a list of names is accepted, too",
    &["''", "ANY 1", "ANY 2", "ANY 3", "ANY 4", "FIRST 1", "FIRST 2", "FIRST 3", "FIRST 4"],
    |_| Value::Word("''"),
);
const ANY_STANDBY: DatabaseSetting = DatabaseSetting::flag(
    "any-standby",
    "fail-over to any standby",
    "a standby that lacks commits may be promoted; otherwise a majority chooses the most up-to-date one",
);
const NO_FAILOVER: DatabaseSetting =
    DatabaseSetting::flag("no-failover", "no-failover", "no standby is ever promoted");
const FSYNC: DatabaseSetting = DatabaseSetting::word(
    "fsync",
    "fsync=",
    "whether the log is ever synced",
    &["on", "off"],
    |_| Value::Word("on"),
);

pub(super) const PATRONI: DatabaseSetting = DatabaseSetting::word(
    "patroni",
    "patroni=",
    "whether Patroni replaces a synchronous standby that fails, and, unless strict, goes on without one; its own settings synchronous_mode, synchronous_mode_strict and synchronous_node_count are accepted, too",
    &[patroni::UNUSED, patroni::ASYNCHRONOUS, patroni::LENIENT, patroni::STRICT],
    |_| Value::Word(patroni::UNUSED),
);

pub(super) static POSTGRESQL: Settings = Settings {
    name: "postgresql",
    title: "PostgreSQL",
    size: Size::Nodes,
    settings: &[READ, COMMIT, STANDBYS, ANY_STANDBY, NO_FAILOVER, FSYNC, PATRONI],
    uses: &[
        (READ.option, |_| EVERYWHERE),
        (COMMIT.option, |choice| {
            untimed_if(
                choice.word(&COMMIT) == "remote_apply",
                "a simulated standby takes no time to apply a commit",
            )
        }),
        (STANDBYS.option, |_| ONLY_IN_MODELS),
        (ANY_STANDBY.option, |_| ONLY_IN_MODELS),
        (NO_FAILOVER.option, |choice| {
            if choice.word(&READ) == "primary" {
                ONLY_IN_MODELS
            } else {
                only_in_rule(
                    "if replicas answer reads, the simulator replaces a primary that fails",
                )
            }
        }),
        (FSYNC.option, |_| ONLY_IN_MODELS),
        (PATRONI.option, |choice| {
            if choice.word(&PATRONI) == patroni::ASYNCHRONOUS {
                return ONLY_IN_THEORY;
            }
            only_in_rule("a simulated primary always waits for the same number of standbys")
        }),
    ],
    translate,
    behaviour: Behaviour {
        usual_names: &["pg", "pgsql", "psql"],
        rule,
        safe: Some(SafeSetting {
            settings: safe_standbys,
            holds: "Acknowledged commits survive a failover. An old primary can serve stale reads until it is fenced.",
            page: "https://www.postgresql.org/docs/current/warm-standby.html#SYNCHRONOUS-REPLICATION",
        }),
        source: "PostgreSQL documentation, synchronous_standby_names, synchronous_commit",
        roles: &[Role::Primary, Role::Passive, Role::Controller],
        electors: |choice| {
            (!choice.is_on(&NO_FAILOVER))
                .then_some("failover tool's voters (such as Patroni's etcd)")
        },
        reads_avoid_leader: |choice| choice.word(&READ).ends_with("standby"),
        native,
        complete,
        label,
        fixed: &[NO_FAILOVER.option, PATRONI.option],
        without_default: &[ANY_STANDBY.option, NO_FAILOVER.option],
        of_clients: &[READ.option, ANY_STANDBY.option],
        clauses: &[
            (NO_FAILOVER.option, "a tool promotes a standby if the primary fails"),
            (ANY_STANDBY.option, "only the most up-to-date standby is promoted"),
        ],
        cause,
        weakened,
        manager_in: |view| view.settings.get("failover").map(String::as_str),
        manager: Some(&patroni::MANAGER),
        variants: &[patroni::VARIANT],
        assignments,
        assumes,
        warns,
        reword,
        growth: Growth::CaughtUp,
        modes: &[
            ModeSettings::read("any", &[("read", "any")]),
            ModeSettings::read("any", &[("read", "prefer-standby")]),
            ModeSettings::read("any", &[("read", "standby")]),
        ],
        ..Behaviour::BASE
    },
};

/// The standbys that may confirm a commit. With `FIRST`, the next one stands in for one that fails, just as with `ANY`.
pub(super) fn standbys(choice: &DatabaseSettings<'_>) -> Synchronous {
    Synchronous::parse(choice.word(&STANDBYS)).unwrap_or_default()
}

/// How many standbys a commit waits for.
fn awaited(choice: &DatabaseSettings<'_>) -> usize {
    if matches!(choice.word(&COMMIT), "off" | "local") { 0 } else { standbys(choice).count }
}

fn has_patroni_mode(choice: &DatabaseSettings<'_>) -> bool {
    patroni::is_synchronous(choice.word(&PATRONI))
}

/// In its synchronous modes, Patroni writes the list of standbys itself. PostgreSQL takes no number without a list.
fn assignments(change: &SettingChange<'_>) -> Option<Assignments> {
    let SettingChange { option, manager, from, to } = *change;
    let (list, written) = (standbys(to), to.word(&STANDBYS).trim_matches('\''));
    let is_list = option == STANDBYS.option;
    let follows_mode = has_patroni_mode(to) || has_patroni_mode(from) && list.count == 0;
    if manager == Some(patroni::NAME) && (option == PATRONI.option || is_list && follows_mode) {
        return Some(patroni::own_settings(to));
    }
    let lacks_list = list.count > 0 && list.named().is_empty() && !written.contains('*');
    (is_list && lacks_list).then(|| vec![(STANDBYS.option, format!("{written} (*)"))])
}

fn native(name: &str, text: &str, _: u16) -> Option<Meaning> {
    let switch = match text.to_ascii_lowercase().as_str() {
        "true" | "yes" | "1" => Some(Value::Word("on")),
        "false" | "no" | "0" => Some(Value::Word("off")),
        _ => None,
    };
    Some(match name {
        // This value of `target_session_attrs` is no stronger than the others, so no advice leads to it.
        "read" if text.eq_ignore_ascii_case("any") => {
            Meaning::Sets(READ.option, Value::Word("any"))
        }
        "write" => Meaning::Sets(COMMIT.option, switch?),
        "fsync" => Meaning::Sets(FSYNC.option, switch?),
        "failsafe_mode" if switch? == Value::Word("off") => Meaning::NoEffect,
        "failsafe_mode" => Meaning::Refused(
            "Quorate has no rule for a primary that goes on while Patroni's store is down; leave it out, and read a lost store as stopping failovers only",
        ),
        "synchronous_standby_names" => {
            Meaning::Sets(STANDBYS.option, Synchronous::parse(text).map(|_| word(text))?)
        }
        _ => return None,
    })
}

/// Unless more is known, there are the primary and the standbys of the list.
fn complete(
    replicas: &mut Option<Replication>,
    settings: &mut Given,
    topology: &Topology,
) -> Result<(), String> {
    let is_managed = given(settings, &[PATRONI.option]).is_some_and(patroni::is_synchronous);
    if is_managed && given(settings, &[STANDBYS.option]).is_none() {
        settings.push((STANDBYS.option.to_owned(), "FIRST 1".to_owned()));
    }
    let standbys =
        given(settings, &[STANDBYS.option]).and_then(Synchronous::parse).unwrap_or_default();
    if replicas.is_none() && topology.nodes.is_empty() && !standbys.named().is_empty() {
        *replicas =
            Some(Replication::new(standbys.named().len() + 1).map_err(|error| error.to_string())?);
    }
    Ok(())
}

/// A list that is as long as the cluster names the primary, too.
fn label(choice: &DatabaseSettings<'_>, topology: &mut Topology) {
    let standbys = standbys(choice);
    let names = standbys.named();
    let is_node =
        |name: &String| topology.nodes.iter().any(|node| node.name.eq_ignore_ascii_case(name));
    if !names.iter().any(is_node) {
        let first = usize::from(names.len() < topology.nodes.len());
        for (node, name) in topology.nodes.iter_mut().skip(first).zip(names) {
            name.clone_into(&mut node.name);
        }
    }
}

fn translate(choice: &DatabaseSettings<'_>) -> Result<Model, String> {
    const VISIBLE: &str = "A commit that waits for standbys becomes visible when the primary restarts or the wait is \
                           cancelled, and on a standby even earlier.";
    const ASYNCHRONOUS: &str =
        "Commits wait for standbys only if synchronous_standby_names is set.";
    let (n, commit) = (choice.n(), choice.word(&COMMIT));
    let list = standbys(choice);
    let (named, names) = (list.count, list.named());
    let there =
        if names.is_empty() { usize::from(n - 1) } else { names.len().min(usize::from(n - 1)) };
    if named > there {
        return Err(format!(
            "commits would wait forever for {named} standbys, since only {there} can confirm them"
        ));
    }
    let fails_over = !choice.is_on(&NO_FAILOVER);
    if !fails_over && choice.is_on(&ANY_STANDBY) {
        return Err("no-failover contradicts any-standby; expected one of the two".to_owned());
    }
    let standbys = awaited(choice);
    let reads = match commit {
        _ if choice.word(&READ) == "primary" => "uncommitted",
        // A synchronous standby shows a commit before it is acknowledged.
        "remote_apply" => "any-uncommitted",
        _ => "any-replayed",
    };
    let remarks: &[_] = match (standbys, named) {
        (0, 0) if choice.word(&PATRONI) == patroni::ASYNCHRONOUS => {
            &["Commits wait for standbys only with Patroni's synchronous_mode."]
        }
        (0, 0) => &[ASYNCHRONOUS],
        (0, _) => &[],
        _ => &[VISIBLE],
    };
    // Every mode but `off` flushes the log of the primary, so `remote_write` only matters once a standby is promoted.
    let is_unsynced = commit == "off" || (commit == "remote_write" && standbys > 0 && fails_over);
    // Patroni only promotes a standby that commits wait for. A majority does the same among this many nodes.
    let candidates = 2 * standbys as u16 + 1;
    let is_promoted_safely = has_patroni_mode(choice) && fails_over && !choice.is_on(&ANY_STANDBY);
    let cluster = if is_promoted_safely && standbys > 0 && candidates + 1 < n {
        Model::new(Protocol::Primary, candidates).set("acks", standbys as u16)
    } else if fails_over || reads != "uncommitted" {
        waiting_for(choice, standbys as u16)
    } else {
        Model::new(Protocol::Primary, 1).set("acks", 0)
    };
    Ok(cluster
        .mode("election", if choice.is_on(&ANY_STANDBY) { "any" } else { "latest" })
        .mode("reads", reads)
        .synced(!is_unsynced && choice.word(&FSYNC) == "on")
        .remarking(remarks)
        .buffering(commit == "off"))
}

/// Only listed standbys confirm a commit, and a promoted one keeps the list.
fn rule(choice: &DatabaseSettings<'_>, replicas: &Replicas<'_>) -> Rules {
    let list = standbys(choice);
    let is_listed = |node: &Node| list.named().is_empty() || list.lists(&node.name);
    let (all, mut listed) = (replicas.data(), replicas.such(is_listed));
    let holding = listed.clone();
    listed.retain(|node| !replicas.set.lagging.contains(node));
    let beside = |nodes: &[usize], primary: usize| -> Vec<usize> {
        nodes.iter().copied().filter(|node| *node != primary).collect()
    };
    let count = awaited(choice);
    let commits =
        |primary: usize| Formula::at_least(count, beside(&holding, primary)).and(primary.into());
    let Some(primary) = replicas.primary() else {
        return Rules::of_quorum(Formula::constant(false));
    };
    let is_managed = has_patroni_mode(choice);
    // In its synchronous modes, Patroni only promotes a standby that commits wait for.
    let may_lead = |node: &usize| {
        *node == primary
            || !choice.is_on(&NO_FAILOVER)
                && !replicas.set.lagging.contains(node)
                && (!is_managed || listed.contains(node))
    };
    let primaries: Vec<usize> = replicas.electable().into_iter().filter(may_lead).collect();
    let (inside, outside): (Vec<usize>, Vec<usize>) =
        primaries.iter().partition(|node| listed.contains(node));
    let led_by =
        |primaries, count| Formula::any::<usize>(primaries).and(Formula::at_least(count, &listed));
    // Patroni must see a standby that has confirmed the last commit, whichever ones those were.
    let confirming = beside(&holding, primary);
    let promotes = Formula::at_least(
        (confirming.len() + 1).saturating_sub(list.count),
        beside(&listed, primary),
    );
    let is_led = Formula::any(&primaries).and(promotes.or(primary.into()));
    let (writes, holders) = match choice.word(&PATRONI) {
        "synchronous_mode" => (is_led.clone(), primary.into()),
        "synchronous_mode_strict" => {
            // Patroni lowers the number of standbys to those that are left, but not below one.
            let least = count.min(1);
            let holders = Formula::at_least(least, beside(&holding, primary)).and(primary.into());
            (is_led.clone().and(Formula::at_least(least + 1, replicas.in_sync())), holders)
        }
        _ => (led_by(inside, count + 1).or(led_by(outside, count)), commits(primary)),
    };
    Rules {
        reads: match choice.word(&READ) {
            "primary" if is_managed => is_led.and(replicas.separate_quorum()),
            "primary" => Formula::any(primaries).and(replicas.separate_quorum()),
            "standby" => Formula::any(beside(&all, primary)),
            _ => Formula::any(all),
        },
        // A primary that cannot renew its lock in the store of the tool steps down.
        writes: writes.and(replicas.separate_quorum()),
        holders,
    }
}

fn cause(choice: &DatabaseSettings<'_>, replicas: &Replicas<'_>) -> Option<String> {
    if let Some(cause) = replicas.no_majority(replicas.separate, "controllers") {
        return Some(format!("{cause}, so no node may be the primary"));
    }
    let primary = replicas.primary()?;
    let is_down = replicas.count_up(&[primary]) == 0;
    if is_down && choice.is_on(&NO_FAILOVER) {
        return Some("the primary is down, and no standby is promoted".to_owned());
    }
    let (list, count) = (standbys(choice), awaited(choice));
    let mut able = replicas.in_sync();
    able.retain(|node| *node != primary && list.lists(&replicas.topology.nodes[*node].name));
    let able = replicas.count_up(&able).saturating_sub(is_down.into());
    (able < count)
        .then(|| format!("a commit waits for {count} of the standbys, and {able} can confirm it"))
}

/// A commit that only passive standbys have confirmed is on no node that can take over.
fn weakened<'a>(
    choice: &DatabaseSettings<'a>,
    topology: &Topology,
) -> Option<DatabaseSettings<'a>> {
    let list = standbys(choice);
    let passive = topology.such(|node| node.is(Role::Passive) && list.lists(&node.name)).len();
    let electable = topology.such(Node::may_lead).len();
    let place =
        choice.system.settings.iter().position(|setting| setting.option == COMMIT.option)?;
    let fails_over = electable > 1 && !choice.is_on(&NO_FAILOVER);
    (fails_over && (1..=passive).contains(&awaited(choice)))
        .then(|| choice.with(place, Value::Word("local")))
}

fn assumes(choice: &DatabaseSettings<'_>, _: &Topology) -> Vec<Assumption> {
    let text = match (choice.is_on(&NO_FAILOVER), choice.is_on(&ANY_STANDBY)) {
        _ if choice.n() == 1 => return Vec::new(),
        (true, _) => {
            return vec![
                Assumption::new("no-failover", "no standby is promoted")
                    .or_else(Condition::Eventual),
            ];
        }
        (_, false) if choice.word(&PATRONI) != patroni::UNUSED => {
            "the most up-to-date standby is promoted if the primary fails"
        }
        (_, true) => {
            "a tool promotes some standby, which PostgreSQL itself does not (without such a tool, add --with no-failover)"
        }
        _ => {
            "a tool such as Patroni promotes the most up-to-date standby, which PostgreSQL itself does not (without such a tool, add --with no-failover)"
        }
    };
    vec![Assumption::new(Assumption::FAILOVER, text)]
}

fn warns(choice: &DatabaseSettings<'_>, topology: &Topology) -> Vec<String> {
    let is_unknown =
        |name: &&String| !topology.nodes.iter().any(|node| node.name.eq_ignore_ascii_case(name));
    let list = standbys(choice);
    let unknown = list.named().iter().filter(is_unknown);
    unknown.map(|name| format!("synchronous_standby_names lists {name}, which is no node, and so never confirms a commit")).collect()
}

fn reword(choice: &DatabaseSettings<'_>, promise: Promise) -> Promise {
    if choice.is_on(&NO_FAILOVER) && promise.condition == Condition::Linearizable {
        return Promise {
            because: ONE_SERVER.into(),
            reason: "The primary shows a commit once it is acknowledged.".into(),
            ..promise
        };
    }
    promise
}

/// A majority chooses the next primary, so it meets a standby with each commit if that waits for half of the nodes.
fn safe_standbys(n: u16) -> Vec<(&'static str, String)> {
    if n > 1 { only(STANDBYS.option, &format!("ANY {}", n / 2)) } else { Vec::new() }
}
