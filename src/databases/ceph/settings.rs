//! Ceph: primary-copy replication that waits for all replicas that are up, and erasure coding.

use quorate_harness::promise::Condition;
use quorate_harness::quorum::Formula;
use quorate_harness::uses::Bearing;
use quorate_harness::uses::Use::{NotModelled, Used, WithoutBearing};

use crate::cluster::Replication;
use crate::settings::behaviour::{Behaviour, Given, Growth, ModeSettings, given, spread};
use crate::settings::safe::SafeSetting;
use crate::settings::table::{Counts, DatabaseSetting, Settings, Size, Value};
use crate::settings::uses::{EVERYWHERE, NOT_APPLIED, only_in_rule};
use crate::settings::{Assumption, DatabaseSettings, Model, led_from_outside};
use crate::topology::{Domain, Placement, Replicas, Role, Rules, Spread, Topology};

const SIZE_MAX: u16 = 10;

const MIN_SIZE: DatabaseSetting = DatabaseSetting {
    option: "min-insync",
    written: "min_size=",
    about: "with fewer replicas up, a placement group serves no requests",
    words: &[],
    counts: Counts::UpToAll(1),
    default: |size| Value::Count(size - size / 2),
};
const DATA_CHUNKS: DatabaseSetting = DatabaseSetting {
    option: "k",
    written: "k=",
    about: "how many chunks of an erasure-coded pool restore an object; with m, the size is k + m",
    words: &[],
    counts: Counts::UpToAll(1),
    default: |_| Value::Count(1),
};
const DOMAIN: DatabaseSetting = DatabaseSetting::word(
    "crush-failure-domain",
    "crush-failure-domain=",
    "the unit that holds at most one replica of an object; with osd, all may be on one host",
    &["host", "rack", "osd"],
    |_| Value::Word("host"),
);

pub(super) static CEPH: Settings = Settings {
    name: "ceph",
    title: "Ceph",
    size: Size::ReplicationFactor,
    settings: &[MIN_SIZE, DATA_CHUNKS, DOMAIN],
    uses: &[
        (MIN_SIZE.option, |_| EVERYWHERE),
        (DATA_CHUNKS.option, |_| {
            [
                Used,
                NotModelled(Bearing::Latency, "each simulated replica has the whole object"),
                WithoutBearing,
                NOT_APPLIED,
            ]
        }),
        (DOMAIN.option, |_| only_in_rule("each simulated replica fails by itself")),
    ],
    translate,
    behaviour: Behaviour {
        rule,
        safe: Some(SafeSetting::defaults(
            "Every read sees every acknowledged write, and these survive a failover.",
            "https://docs.ceph.com/en/latest/rados/operations/pools/",
        )),
        source: "Ceph documentation, \"Pools\" (min_size), \"Erasure code\", \"Monitor config reference\"",
        roles: &[Role::Primary, Role::Monitor],
        electors: |_| Some("monitors"),
        places,
        size_names: &["size"],
        complete,
        fixed: &[DATA_CHUNKS.option, DOMAIN.option],
        assumes,
        refuses_change: |from, to| {
            let profile = |choice: &DatabaseSettings<'_>| {
                Some((choice.count(&DATA_CHUNKS), choice.n())).filter(|(k, _)| *k > 1)
            };
            (profile(from) != profile(to)).then_some(
                "k and m of a pool are fixed; expected a new pool, to which the data is copied",
            )
        },
        growth: Growth::CaughtUp,
        reset_by_resize: &[MIN_SIZE.option],
        modes: &[
            ModeSettings::read("primary", &[]),
            ModeSettings::read("replica", &[]),
            ModeSettings::write("min-size-2", &[("min_size", "2")]),
            ModeSettings::write("min-size-1", &[("min_size", "1")]),
        ],
        ..Behaviour::BASE
    },
};

/// Derives the size of an erasure-coded pool, and its `min_size`: one chunk more than `k`, unless that is all.
fn complete(
    replicas: &mut Option<Replication>,
    settings: &mut Given,
    _: &Topology,
) -> Result<(), String> {
    let number = |name: &str| {
        let parse = |text: &str| {
            text.parse::<u8>().map_err(|_| format!("{name} `{text}`; expected a number of chunks"))
        };
        given(settings, &[name]).map(parse).transpose().map(|count| count.map(u16::from))
    };
    let (k, size) = match (number("k")?, number("m")?, replicas.as_ref().map(Replication::total)) {
        (None | Some(1), None, _) => return Ok(()),
        (Some(k), Some(m), Some(size)) if size != k + m => {
            return Err(format!("k + m = {}, but the size is {size}", k + m));
        }
        (Some(k), Some(m), _) => (k, k + m),
        (Some(k), None, Some(size)) => (k, size),
        _ => return Err("an erasure-coded pool has k and m; expected both".to_owned()),
    };
    if replicas.is_none() {
        *replicas = Some(Replication::new(size.into()).map_err(|error| error.to_string())?);
    }
    settings.retain(|(name, _)| !name.eq_ignore_ascii_case("m"));
    if given(settings, &[MIN_SIZE.option, MIN_SIZE.name()]).is_none() {
        settings.push((MIN_SIZE.option.to_owned(), (k + u16::from(size > k + 1)).to_string()));
    }
    Ok(())
}

fn places(choice: &DatabaseSettings<'_>, topology: &Topology) -> Result<Placement, String> {
    if choice.word(&DOMAIN) != "rack" {
        return spread(Spread::Anywhere);
    }
    let (racks, size) = (topology.zones(Domain::Rack).names.len(), choice.n());
    if racks < usize::from(size) {
        return Err(format!("crush-failure-domain=rack needs {size} racks, but there are {racks}"));
    }
    spread(Spread::Evenly)
}

fn translate(choice: &DatabaseSettings<'_>) -> Result<Model, String> {
    let (least, k) = (choice.count(&MIN_SIZE), choice.count(&DATA_CHUNKS));
    if least < k {
        return Err(format!(
            "min_size={least} is less than the k={k} chunks that restore an object"
        ));
    }
    if k == 1 && choice.n() > SIZE_MAX {
        return Err(format!(
            "found the size {}; a replicated pool has at most {SIZE_MAX}",
            choice.n()
        ));
    }
    let remark = match (least == k, k) {
        (true, 1) => {
            "With min_size=1 a single replica accepts writes, which are lost with its disk."
        }
        (true, _) => {
            "With min_size=k a write may have no redundancy, and is then lost with one disk."
        }
        _ => "Writes wait for all replicas that are up, at least min_size.",
    };
    let mut model = led_from_outside(choice)
        .mode("acks", "insync")
        .set("min_insync", least)
        .mode("election", "latest")
        .mode("reads", "lease")
        .remarking(&[remark]);
    model.differences.refuses_reads = true;
    Ok(model)
}

/// A write has at least `min_size` chunks, and is lost once fewer than `k` remain.
fn rule(choice: &DatabaseSettings<'_>, replicas: &Replicas<'_>) -> Rules {
    let (least, k) =
        (usize::from(choice.count(&MIN_SIZE)), usize::from(choice.count(&DATA_CHUNKS)));
    // Some placement group has all its replicas on any one host.
    if choice.word(&DOMAIN) == "osd" {
        let is_active = Formula::all(replicas.data()).and(replicas.separate_quorum());
        return Rules { holders: Formula::any(replicas.data()), ..Rules::of_quorum(is_active) };
    }
    let is_active = Formula::at_least(least, replicas.data()).and(replicas.separate_quorum());
    Rules {
        holders: Formula::at_least((least + 1).saturating_sub(k), replicas.data()),
        ..Rules::of_quorum(is_active)
    }
}

fn assumes(choice: &DatabaseSettings<'_>, topology: &Topology) -> Vec<Assumption> {
    let up = Assumption::new(
        "controllers",
        "a majority of the monitors stays up; with --controllers N, their failures count too",
    );
    let alone =
        Assumption::new("last-replica", "the last replica that took writes is never declared lost");
    let has_no_spare = choice.count(&MIN_SIZE) == choice.count(&DATA_CHUNKS) && choice.n() > 1;
    let alone = has_no_spare.then_some(alone.or_else(Condition::Eventual));
    (!topology.has(Role::Monitor)).then_some(up).into_iter().chain(alone).collect()
}
