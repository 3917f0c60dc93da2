//! Dynamo and its descendants: sloppy quorums, primaries, and siblings.

use quorate_harness::protocol::Protocol;
use quorate_harness::protocol::promise::Condition;
use quorate_harness::quorum::Formula;
use quorate_harness::uses::Bearing;
use quorate_harness::uses::Use::{NotModelled, Used};

use crate::settings::behaviour::{Behaviour, Growth, Meaning, spread};
use crate::settings::safe::{SafeSetting, majorities};
use crate::settings::table::{Counts, DatabaseSetting, Settings, Size, Value};
use crate::settings::uses::{NOT_APPLIED, ONLY_IN_MODELS, only_in_rule};
use crate::settings::{Assumption, CLOCKS, DatabaseSettings, Model, Weaker};
use crate::topology::{Origin, Replicas, Rules, Spread, Topology};

const WORDS: &[&str] = &["one", "quorum", "all"];

const fn replies(
    option: &'static str,
    written: &'static str,
    about: &'static str,
) -> DatabaseSetting {
    DatabaseSetting {
        option,
        written,
        about,
        words: WORDS,
        counts: Counts::UpToAll(1),
        default: |_| Value::Word("quorum"),
    }
}

const fn primaries(
    option: &'static str,
    written: &'static str,
    about: &'static str,
) -> DatabaseSetting {
    DatabaseSetting {
        option,
        written,
        about,
        words: &[],
        counts: Counts::UpToAll(0),
        default: |_| Value::Count(0),
    }
}

const READ: DatabaseSetting = replies("read", "r=", "how many nodes answer a read");
const WRITE: DatabaseSetting = replies("write", "w=", "how many nodes acknowledge a write");
const PR: DatabaseSetting =
    primaries("pr", "pr=", "how many of the nodes that answer a read must be primary replicas");
const PW: DatabaseSetting = primaries(
    "pw",
    "pw=",
    "how many of the nodes that acknowledge a write must be primary replicas",
);
const DW: DatabaseSetting = DatabaseSetting {
    default: |n| Value::Count(n / 2 + 1),
    ..primaries("dw", "dw=", "how many nodes hand a write to their backend, if that is more than w")
};
const NODE_CONFIRMS: DatabaseSetting =
    primaries("node_confirms", "node_confirms=", "on how many different machines a write must be");
const ALLOW_MULT: DatabaseSetting = DatabaseSetting::flag(
    "allow-mult",
    "allow_mult=true",
    "concurrent values are kept as siblings",
);
const BITCASK: DatabaseSetting = DatabaseSetting::word(
    "bitcask.sync.strategy",
    "bitcask.sync.strategy=",
    "whether a replica acknowledges before a write is on disk (none) or after",
    &["none", "o_sync"],
    |_| Value::Word("none"),
);
const NOTFOUND_OK: DatabaseSetting = DatabaseSetting::word(
    "notfound_ok",
    "notfound_ok=",
    "whether a node that lacks a key counts towards r",
    &["true", "false"],
    |_| Value::Word("true"),
);
const BDB: DatabaseSetting = DatabaseSetting::flag(
    "flush-transactions",
    "bdb.flush.transactions=true",
    "a replica syncs a write before it acknowledges it",
);

pub(super) static RIAK: Settings = Settings {
    name: "riak",
    title: "Riak",
    size: Size::ReplicationFactor,
    settings: &[READ, WRITE, PR, PW, ALLOW_MULT, BITCASK, DW, NODE_CONFIRMS, NOTFOUND_OK],
    uses: &[
        (READ.option, |_| ONLY_IN_MODELS),
        (WRITE.option, |_| ONLY_IN_MODELS),
        (PR.option, |_| ONLY_IN_MODELS),
        (PW.option, |_| ONLY_IN_MODELS),
        (ALLOW_MULT.option, |_| {
            [
                Used,
                NotModelled(
                    Bearing::Availability,
                    "with siblings, no simulated node stands in for a replica",
                ),
                Used,
                NOT_APPLIED,
            ]
        }),
        (BITCASK.option, |_| ONLY_IN_MODELS),
        (DW.option, |_| ONLY_IN_MODELS),
        (NODE_CONFIRMS.option, |_| only_in_rule("a simulated write only waits for w, dw and pw")),
        (NOTFOUND_OK.option, |_| {
            only_in_rule("a simulated node that lacks a key counts towards r")
        }),
    ],
    translate: |choice| sloppy(choice, choice.word(&BITCASK) == "o_sync"),
    behaviour: Behaviour {
        safe: Some(SafeSetting {
            settings: |n| majorities(&[PR.option, PW.option], n),
            holds: "Reads and writes both wait for a majority of the primary replicas.",
            page: "https://docs.riak.com/riak/kv/latest/developing/app-guide/replication-properties/index.html",
        }),
        rule: riak_rule,
        // riak_kv_vnode (delete_mode), riak_kv_app (notfound_ok), and the manual's "Repairing Partitions".
        assumes: |_, _| {
            vec![
Assumption::new(Assumption::DISKS, "no client reads from a node that was replaced, restored or restarted empty until its data is repaired").or_else(Condition::WrittenValues),
Assumption::new("repair", "delete_mode is `keep`; otherwise tombstones go after 3 seconds, and a fallback node or a backup can bring deleted data back")]
        },
        upkeep: |choice| {
            let why = if choice.word(&NOTFOUND_OK) == "true" {
                "With notfound_ok=true, an empty replica counts towards R, and anti-entropy can take days."
            } else {
                "With notfound_ok=false, an empty replica does not count towards R, but a restored one does."
            };
            vec![format!(
                "After replacing or restoring a node, repair each of its partitions, and read with r=all until that has ended. {why}"
            )]
        },
        warns: |choice, topology| {
            let text = "with as many nodes as replicas, some keys have two primaries on the same node; \
                        Riak needs target_n_val nodes to keep them distinct";
            let durable = choice.count(&DW);
            let is_overruled = choice.quorum(&WRITE).is_ok_and(|w| w < durable);
            let overruled = is_overruled
                .then(|| format!("a write waits for dw={durable} nodes, although w is less"));
            shares_primaries(choice, topology)
                .then(|| text.to_owned())
                .into_iter()
                .chain(overruled)
                .chain(empty_fallbacks(choice, topology))
                .collect()
        },
        source: "Riak KV documentation, \"Replication properties\"",
        size_names: &["n_val"],
        native,
        fixed: &[DW.option, NODE_CONFIRMS.option, NOTFOUND_OK.option],
        optional: &[NOTFOUND_OK.option],
        // Only primaries count towards the guarantee, and they count towards r and w as well.
        is_dominated: |choice, given| {
            [(&READ, &PR), (&WRITE, &PW)].into_iter().any(|(level, primaries)| {
                let (is_free, count) = (
                    !given.contains(&level.option) && !given.contains(&primaries.option),
                    choice.count(primaries),
                );
                is_free && count > 0 && choice.quorum(level) != Ok(count)
            })
        },
        ..BEHAVIOUR
    },
};

pub(super) static DYNAMO: Settings = Settings {
    name: "dynamo",
    title: "Dynamo",
    size: Size::ReplicationFactor,
    settings: &[READ, WRITE, ALLOW_MULT],
    uses: &[
        (READ.option, |_| ONLY_IN_MODELS),
        (WRITE.option, |_| ONLY_IN_MODELS),
        (ALLOW_MULT.option, |_| {
            [
                Used,
                NotModelled(
                    Bearing::Availability,
                    "with siblings, no simulated node stands in for a replica",
                ),
                Used,
                NOT_APPLIED,
            ]
        }),
    ],
    translate: |choice| sloppy(choice, true),
    behaviour: Behaviour {
        safe: Some(SafeSetting::defaults(
            "Replicas converge. While nodes stand in for others, a read can miss an acknowledged write.",
            "https://www.allthingsdistributed.com/files/amazon-dynamo-sosp2007.pdf",
        )),
        rule: |choice, replicas| with_fallbacks(choice, replicas, usize::from),
        ..BEHAVIOUR
    },
};

pub(super) static VOLDEMORT: Settings = Settings {
    name: "voldemort",
    title: "Voldemort",
    size: Size::ReplicationFactor,
    settings: &[
        replies("read", "required-reads=", "how many replicas answer a read"),
        replies("write", "required-writes=", "how many replicas acknowledge a write"),
        BDB,
    ],
    uses: &[
        (READ.option, |_| ONLY_IN_MODELS),
        (WRITE.option, |_| ONLY_IN_MODELS),
        (BDB.option, |_| ONLY_IN_MODELS),
    ],
    translate: |choice| siblings(choice, (0, 0), choice.is_on(&BDB), &[]),
    behaviour: Behaviour {
        safe: Some(SafeSetting {
            settings: |n| majorities(&["read", "write"], n),
            holds: "Every read asks a replica that has the last acknowledged write.",
            page: "https://web.archive.org/web/20150209164650/http://www.project-voldemort.com/voldemort/design.html",
        }),
        source: "Voldemort documentation, \"Configuration\"",
        size_names: &["replication-factor"],
        ..BEHAVIOUR
    },
};

const BEHAVIOUR: Behaviour = Behaviour {
    rule: |choice, replicas| {
        let level = |setting| {
            Formula::at_least(choice.quorum(setting).unwrap_or(u16::MAX).into(), replicas.data())
        };
        Rules { reads: level(&READ), ..Rules::of_quorum(level(&WRITE)) }
    },
    source: "DeCandia et al., \"Dynamo\", 2007",
    places: |_, _| spread(Spread::Anywhere),
    growth: Growth::Repaired("repair every key, by reading it or by anti-entropy"),
    ..Behaviour::BASE
};

/// Whether some keys have two primaries on one node. The partitions of a ring are a power of two, so nodes that take
/// turns do not come out even. Nodes that only stand for replicas say nothing about the size of the cluster.
fn shares_primaries(choice: &DatabaseSettings<'_>, topology: &Topology) -> bool {
    let nodes = topology.such(|node| node.is_member() && node.origins.member != Origin::Assumed);
    nodes.len() == usize::from(choice.n()) && !nodes.len().is_power_of_two()
}

/// A fallback starts without the keys of its primary, and says so faster than a primary can read them (`riak_kv_get_core`).
fn empty_fallbacks(choice: &DatabaseSettings<'_>, topology: &Topology) -> Option<String> {
    let (r, down) = (choice.quorum(&READ).ok()?, topology.such(|node| node.is_down).len());
    let is_trusted = choice.word(&NOTFOUND_OK) == "true" && choice.count(&PR) == 0;
    let when = if down == 0 { "while a node is down, " } else { "" };
    (is_trusted && choice.n() > 1 && usize::from(r) <= down.max(1)).then(|| {
        format!("{when}a key can be reported as not found, since an empty fallback counts towards r={r}; set notfound_ok=false")
    })
}

/// Answers are those of virtual nodes, and one machine may run the fallbacks of several primaries.
fn riak_rule(choice: &DatabaseSettings<'_>, replicas: &Replicas<'_>) -> Rules {
    let rules = with_fallbacks(choice, replicas, |_| 1);
    let shared = u16::from(shares_primaries(choice, replicas.topology));
    // The failure of one node may take two primaries with it.
    let primaries = |setting| match choice.count(setting) {
        0 => Formula::constant(true),
        count => Formula::at_least((count + shared).min(choice.n()).into(), replicas.data()),
    };
    let confirms = choice.count(&NODE_CONFIRMS);
    let machines = Formula::at_least(confirms.into(), replicas.topology.members(""));
    let disks = choice.count(&PW).saturating_sub(shared).max(confirms).max(1);
    Rules {
        reads: if shared > 0 { rules.reads.and(primaries(&PR)) } else { rules.reads },
        writes: if shared > 0 { rules.writes.and(primaries(&PW)) } else { rules.writes }
            .and(machines),
        holders: Formula::at_least(disks.into(), replicas.data()),
    }
}

/// Any nodes answer for primaries that are down, except those that PR and PW ask for. `nodes` is how many it takes
/// for a number of answers.
fn with_fallbacks(
    choice: &DatabaseSettings<'_>,
    replicas: &Replicas<'_>,
    nodes: fn(u16) -> usize,
) -> Rules {
    let level = |answers: u16, primaries: u16| {
        let any = Formula::at_least(nodes(answers), replicas.topology.members(""));
        any.and(Formula::at_least(primaries.into(), replicas.data()))
    };
    let (r, w) = (choice.quorum(&READ).unwrap_or(u16::MAX), written(choice).unwrap_or(u16::MAX));
    Rules {
        reads: level(r, choice.count(&PR)),
        writes: level(w, choice.count(&PW)),
        holders: Formula::at_least(w.max(choice.count(&PW)).into(), replicas.data()),
    }
}

/// How many nodes acknowledge a write.
fn written(choice: &DatabaseSettings<'_>) -> Result<u16, String> {
    let durable = choice.system.setting(DW.option).map_or(0, |_| choice.count(&DW));
    Ok(choice.quorum(&WRITE)?.max(durable))
}

fn native(name: &str, text: &str, n: u16) -> Option<Meaning> {
    match (name, text.to_ascii_lowercase().as_str()) {
        ("last_write_wins" | "basic_quorum", "false") => return Some(Meaning::NoEffect),
        // Without siblings, the model already lets timestamps alone order the writes.
        ("last_write_wins", "true") => {
            return Some(Meaning::Sets(ALLOW_MULT.option, Value::Word("off")));
        }
        ("basic_quorum", "true") => {
            return Some(Meaning::Refused(
                "Quorate has no rule for a read that ends once a majority lacks the key; leave it out, since it only matters with notfound_ok=false",
            ));
        }
        _ => {}
    }
    let option = [PR.option, PW.option, DW.option, NODE_CONFIRMS.option]
        .into_iter()
        .find(|option| *option == name)?;
    let counts = [("one", 1), ("quorum", n / 2 + 1), ("all", n)];
    let (_, count) = counts.into_iter().find(|(word, _)| word.eq_ignore_ascii_case(text))?;
    Some(Meaning::Sets(option, Value::Count(count)))
}

/// Operations wait for at least this many primaries.
fn siblings(
    choice: &DatabaseSettings<'_>,
    (pr, pw): (u16, u16),
    is_synced: bool,
    remarks: &[&'static str],
) -> Result<Model, String> {
    Ok(Model::new(Protocol::Siblings, choice.n())
        .set("r", choice.quorum(&READ)?.max(pr))
        .set("w", written(choice)?.max(pw))
        .flag("read_repair", true)
        .flag("anti_entropy", true)
        .synced(is_synced)
        .remarking(remarks))
}

fn sloppy(choice: &DatabaseSettings<'_>, is_synced: bool) -> Result<Model, String> {
    let n = choice.n();
    if choice.is_on(&ALLOW_MULT) {
        let remark = "The application must merge siblings: picking one loses the others.";
        let (pr, pw) = (choice.count(&PR), choice.count(&PW));
        let translation = siblings(choice, (pr, pw), is_synced, &[remark])?;
        return Ok(translation.weaker((pr + pw <= n).then_some(Weaker::SloppyQuorums)));
    }
    Ok(Model::new(Protocol::Sloppy, n + 2)
        .set("replicas", n)
        .set("r", choice.quorum(&READ)?)
        .set("w", written(choice)?)
        .set("pr", choice.count(&PR))
        .set("pw", choice.count(&PW))
        .flag("anti_entropy", true)
        .synced(is_synced)
        .remarking(&[
            CLOCKS,
            "Sloppy quorums count any node that answers: only PR + PW > N ensures that a read asks a node that has the last write.",
        ]))
}
