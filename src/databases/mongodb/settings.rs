//! MongoDB: read and write concerns of a replica set.

use quorate_harness::promise::{Condition, Promise};
use quorate_harness::protocol::Protocol;
use quorate_harness::quorum::Formula;

use crate::cluster::Replication;
use crate::settings::behaviour::{Behaviour, Given, Meaning, everywhere, given};
use crate::settings::safe::{SafeSetting, only};
use crate::settings::table::{Counts, DatabaseSetting, Settings, Size, Value};
use crate::settings::uses::{EVERYWHERE, ONLY_IN_MODELS, untimed_if};
use crate::settings::{Assumption, DatabaseSettings, Model, majority};
use crate::topology::{Node, Placement, Replicas, Role, Rules, Topology};

const VOTERS_MAX: usize = 7;

const CONCERN: DatabaseSetting = DatabaseSetting::word(
    "read",
    "readConcern=",
    "which writes a read may return",
    &["local", "available", "majority", "snapshot", "linearizable"],
    |_| Value::Word("local"),
);
const WRITE: DatabaseSetting = DatabaseSetting {
    option: "write",
    written: "w=",
    about: "how many members must have a write before it is acknowledged; with 0, the client gets no acknowledgement",
    words: &["majority"],
    counts: Counts::UpToAll(1),
    default: |_| Value::Word("majority"),
};
const PREFERENCE: DatabaseSetting = DatabaseSetting::word(
    "readPreference",
    "readPreference=",
    "which members answer reads",
    &["primary", "secondary", "primaryPreferred", "secondaryPreferred", "nearest"],
    |_| Value::Word("primary"),
);
const JOURNALED: DatabaseSetting = DatabaseSetting::word(
    "j",
    "j=",
    "whether a write must be in the journals on disk; a write with w=majority waits for the journals anyway",
    &["true", "unset", "false"],
    |_| Value::Word("unset"),
);

const MAJORITY_JOURNALED: DatabaseSetting = DatabaseSetting::word(
    "writeConcernMajorityJournalDefault",
    "writeConcernMajorityJournalDefault=",
    "whether w=majority waits for the journals, whatever j says",
    &["true", "false"],
    |_| Value::Word("true"),
);

pub(super) static MONGODB: Settings = Settings {
    name: "mongodb",
    title: "MongoDB",
    size: Size::Nodes,
    settings: &[CONCERN, WRITE, PREFERENCE, JOURNALED, MAJORITY_JOURNALED],
    uses: &[
        (CONCERN.option, |_| EVERYWHERE),
        (WRITE.option, |choice| {
            untimed_if(
                choice.of(&WRITE) == Value::Count(0),
                "a simulated client waits for the primary, as with w=1",
            )
        }),
        (PREFERENCE.option, |_| EVERYWHERE),
        (JOURNALED.option, |_| EVERYWHERE),
        (MAJORITY_JOURNALED.option, |_| ONLY_IN_MODELS),
    ],
    translate,
    behaviour: Behaviour {
        rule,
        converges_after_crashes: true,
        safe: Some(SafeSetting {
            settings: |_| only(CONCERN.option, "majority"),
            holds: "No acknowledged write is rolled back, and no read returns a write that could be. Outside a causally consistent session, a read can still be stale.",
            page: "https://www.mongodb.com/docs/manual/core/causal-consistency-read-write-concerns/",
        }),
        source: "MongoDB manual, \"Write concern\", \"Replica set elections\", \"Read preference\"",
        roles: &[Role::Primary, Role::Passive, Role::Learner, Role::Arbiter],
        reads_avoid_leader: |choice| choice.word(&PREFERENCE).starts_with("secondary"),
        native,
        complete,
        fixed: &[MAJORITY_JOURNALED.option],
        weakened,
        reword,
        assumes,
        of_clients: &[CONCERN.option, WRITE.option, PREFERENCE.option, JOURNALED.option],
        places,
        label,
        cause,
        ..Behaviour::BASE
    },
};

fn native(name: &str, text: &str, n: u16) -> Option<Meaning> {
    let alias = |setting: &DatabaseSetting| {
        Some(Meaning::Sets(setting.option, setting.parse(text, n).ok()?))
    };
    match name {
        "write" if text == "0" => Some(Meaning::Sets(WRITE.option, Value::Count(0))),
        "readconcernlevel" => alias(&CONCERN),
        "journal" => alias(&JOURNALED),
        "wtimeout" | "wtimeoutms" => text.parse::<u64>().ok().map(|_| Meaning::NoEffect),
        _ => None,
    }
}

/// The implicit default is `w: 1` if there are arbiters, and the other voters are no more than a majority.
fn complete(
    _: &mut Option<Replication>,
    settings: &mut Given,
    topology: &Topology,
) -> Result<(), String> {
    let (voters, with_data) =
        (topology.such(Node::votes), topology.such(|node| node.votes() && node.has_data()));
    let is_tight = with_data.len() < voters.len() && with_data.len() <= voters.len() / 2 + 1;
    if is_tight && given(settings, &[WRITE.option, WRITE.name()]).is_none() {
        settings.push((WRITE.name().to_owned(), "1".to_owned()));
    }
    Ok(())
}

/// Of more members than can vote, the last ones do not.
fn label(_: &DatabaseSettings<'_>, topology: &mut Topology) {
    for node in topology.nodes.iter_mut().skip(VOTERS_MAX) {
        node.roles = vec![Role::Learner];
    }
}

fn places(choice: &DatabaseSettings<'_>, topology: &Topology) -> Result<Placement, String> {
    match topology.such(Node::votes).len() {
        ..=VOTERS_MAX => everywhere(choice, topology),
        voters => Err(format!("found {voters} voters; a replica set has at most {VOTERS_MAX}")),
    }
}

fn cause(choice: &DatabaseSettings<'_>, replicas: &Replicas<'_>) -> Option<String> {
    let voters = replicas.voters();
    if let Some(cause) = replicas.no_majority(&voters, "voters") {
        return Some(format!("{cause}, so there is no primary"));
    }
    if replicas.count_up(&replicas.electable()) == 0 {
        return Some("no member that is up can become the primary".to_owned());
    }
    let with_data = replicas.such(|node| node.votes() && node.has_data());
    let (needed, mut counting) = match choice.of(&WRITE) {
        Value::Word(_) => ((voters.len() / 2 + 1).min(with_data.len()), with_data.clone()),
        Value::Count(count) => (count.into(), replicas.data()),
    };
    counting.retain(|node| !replicas.set.lagging.contains(node));
    let (w, able) = (choice.of(&WRITE), replicas.count_up(&counting));
    let mut cause = format!("w={w} needs {needed} members with data, and {able} can acknowledge");
    if with_data.len() < voters.len() {
        cause += "; an arbiter acknowledges nothing";
    }
    if replicas.count_up(&replicas.set.lagging) > 0 {
        cause += "; a member that lags acknowledges too late";
    }
    (able < needed).then_some(cause)
}

/// Arbiters help to elect a primary, but acknowledge nothing. Members without a vote count towards a number, but not
/// towards a majority.
fn rule(choice: &DatabaseSettings<'_>, replicas: &Replicas<'_>) -> Rules {
    let (data, voters) = (replicas.data(), replicas.voters());
    let has_primary = Formula::majority(&voters).and(Formula::any(replicas.electable()));
    let with_data = replicas.such(|node| node.votes() && node.has_data());
    let majority = Formula::at_least((voters.len() / 2 + 1).min(with_data.len()), &with_data);
    let holders = match choice.of(&WRITE) {
        Value::Word(_) => majority.clone(),
        Value::Count(count) => Formula::at_least(count.max(1).into(), &data),
    };
    // The last member with data steps down, unless arbiters keep it the primary.
    let stays_primary = voters.len() - with_data.len() + 1 > voters.len() / 2;
    let timely = |copies: &Formula| {
        let is_delayed = |node: usize| replicas.set.lagging.contains(&node);
        copies
            .replace(&|node| if is_delayed(node) { Formula::constant(false) } else { node.into() })
    };
    // A new primary holds back majority reads until it has committed a write (SERVER-53813).
    let needs_commit = matches!(choice.word(&CONCERN), "majority" | "linearizable");
    let reads = match choice.word(&PREFERENCE) {
        "primary" if needs_commit => has_primary.clone().and(timely(&majority)),
        "primary" => has_primary.clone(),
        "secondary" if stays_primary => Formula::at_least(2, data),
        _ => Formula::any(data),
    };
    Rules { reads, writes: has_primary.and(timely(&holders)), holders }
}

/// A number that members without a vote help to reach keeps a write through no more elections than `w: 1`.
fn weakened<'a>(
    choice: &DatabaseSettings<'a>,
    topology: &Topology,
) -> Option<DatabaseSettings<'a>> {
    let Value::Count(count) = choice.of(&WRITE) else { return None };
    let (learners, voters) =
        (topology.such(|node| node.is(Role::Learner)).len(), topology.such(Node::votes).len());
    let place = choice.system.settings.iter().position(|setting| setting.option == WRITE.option)?;
    (learners > 0 && usize::from(count) <= learners + voters / 2)
        .then(|| choice.with(place, Value::Count(1)))
}

/// Primaries may know of different commits, so only a session keeps the reads of a client from going back.
fn assumes(choice: &DatabaseSettings<'_>, _: &Topology) -> Vec<Assumption> {
    let sessions =
        Assumption::new(Assumption::SESSIONS, "clients use causally consistent sessions");
    let is_committed = matches!(choice.word(&CONCERN), "majority" | "snapshot");
    Vec::from_iter(is_committed.then_some(sessions.or_else(Condition::Eventual)))
}

fn reword(choice: &DatabaseSettings<'_>, promise: Promise) -> Promise {
    let is_local = matches!(choice.word(&CONCERN), "local" | "available");
    if is_local && promise.condition > Condition::WeaklyRegular {
        return Promise {
            condition: Condition::WeaklyRegular,
            because: "the primary has every acknowledged write, and shows a write before it is in the journal".into(),
            reason: "After a crash, a read can return an older value than a read before it.".into(),
            ..promise
        };
    }
    if promise.condition != Condition::Sequential {
        return promise;
    }
    let because = format!(
        "readConcern={} returns what the primary knows to be committed",
        choice.word(&CONCERN)
    );
    let reason =
        "A primary that was replaced, or has not learned of a commit yet, returns stale values.";
    Promise { because, reason: reason.into(), ..promise }
}

fn translate(choice: &DatabaseSettings<'_>) -> Result<Model, String> {
    const ROLLBACK: &str =
        "A failover rolls back acknowledged writes that the new primary does not have.";
    const UNACKNOWLEDGED: &str = "With w=0 a client does not learn that a write failed.";
    let n = choice.n();
    let needed = match choice.of(&WRITE) {
        Value::Word(_) => majority(n),
        Value::Count(count) => count.max(1),
    };
    let is_local = matches!(choice.word(&CONCERN), "local" | "available");
    let reads = match (choice.word(&CONCERN), choice.word(&PREFERENCE)) {
        ("linearizable", "primary") => "read-index",
        ("linearizable", _) => {
            return Err("readConcern=linearizable requires the primary; expected \
                        readPreference=primary"
                .to_owned());
        }
        (_, "primary") if is_local => "uncommitted",
        // No other primary can commit then, but the snapshot of this one still follows its acknowledgements.
        (_, "primary") if needed == n && n > 1 => "any",
        (_, "primary") => "sync",
        (_, _) if is_local => "any-uncommitted",
        _ => "any",
    };
    let is_implied =
        choice.of(&WRITE) == Value::Word("majority") && choice.word(&MAJORITY_JOURNALED) == "true";
    let is_journaled = is_implied || choice.word(&JOURNALED) == "true";
    let remarks: &[_] = match choice.of(&WRITE) {
        Value::Count(0) => &[UNACKNOWLEDGED, ROLLBACK],
        _ if needed + majority(n) <= n => &[ROLLBACK],
        _ => &[],
    };
    Ok(Model::new(Protocol::Primary, n)
        .set("acks", needed - 1)
        .mode("reads", reads)
        .synced(is_journaled)
        .remarking(remarks)
        .buffering(!is_journaled)
        .switching(choice.word(&PREFERENCE) != "primary"))
}
