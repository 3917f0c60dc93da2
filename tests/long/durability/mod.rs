//! What `explain` and `run` say about the durability of plain quorums, against an exhaustive model of a register.

mod register;

use std::collections::{BTreeMap, HashMap};

use register::{Register, Versions};

use crate::program::quorate;
use crate::size::{all_or_each, full_or};

/// Settings and faults, as options and as a model.
struct Case {
    options: String,
    register: Register,
}

/// All R and W for up to three replicas, with all settings and all faults that bear on a guarantee.
fn cases() -> Vec<Case> {
    let kinds = [
        ("counters", Versions::Counters),
        ("timestamps", Versions::Timestamps),
        ("vector-clocks", Versions::VectorClocks),
    ];
    let mut all = Vec::new();
    for n in 1..=3 {
        for (r, w) in (1..=n).flat_map(|r| (1..=n).map(move |w| (r, w))) {
            for kind in kinds {
                all.extend((0..128).map(|switches| case([n, r, w], kind, switches)));
            }
        }
    }
    all
}

fn case([n, r, w]: [usize; 3], (name, versions): (&str, Versions), switches: u8) -> Case {
    let [
        writes_back,
        is_sloppy,
        repairs,
        syncs_before_ack,
        has_clock_skew,
        has_power_failures,
        has_wipes,
    ] = std::array::from_fn(|bit| switches >> bit & 1 == 1);
    let mut faults = vec!["partition"];
    faults.extend(has_clock_skew.then_some("clock-skew"));
    faults.extend(has_power_failures.then_some("power-failure"));
    faults.extend(has_wipes.then_some("wipe"));
    let syncs = if syncs_before_ack { "sync-before-ack" } else { "ack-before-sync" };
    let options = format!(
        "quorums --rf {n} --read {r} --write {w} --set versions={name} --set write_back={writes_back} \
         --set sloppy={is_sloppy} --set anti_entropy={repairs} --set durability={syncs} --nemesis {}",
        faults.join(",")
    );
    // The manual says of sloppy quorums that "timestamps then replace counters".
    let is_replaced = is_sloppy && versions == Versions::Counters;
    let register = Register {
        n,
        r,
        w,
        versions: if is_replaced { Versions::Timestamps } else { versions },
        is_sloppy,
        repairs,
        syncs_before_ack,
        has_clock_skew,
        has_power_failures,
        has_wipes,
        loses_a_disk: true,
    };
    Case { options, register }
}

/// The results of the model so far, since several settings are the same register.
#[derive(Default)]
struct Model(HashMap<Register, bool>);

impl Model {
    fn can_lose_a_write(&mut self, register: Register) -> bool {
        *self.0.entry(register).or_insert_with(|| register.can_lose_a_write())
    }
}

/// Why `explain` does not say that acknowledged writes survive; `None` if it does.
fn objection(options: &str) -> Option<String> {
    let (code, answer) = quorate(&format!("explain {options} --failures 0"), &[]);
    let unmet = answer["unmet"].as_array().unwrap_or_else(|| panic!("{options}: {answer}"));
    assert_eq!(code, i32::from(!unmet.is_empty()), "{options}: {answer}");
    let missed = unmet.iter().find(|missed| missed["requirement"] == "durability")?;
    Some(missed["why"].as_str().expect("a clause").to_owned())
}

#[test]
fn explain_calls_nothing_durable_that_can_lose_a_write() {
    let mut model = Model::default();
    let (mut durable, mut lossy, mut false_passes) = (0, 0, Vec::new());
    let mut too_cautious = BTreeMap::<_, usize>::new();
    for Case { options, register } in all_or_each(cases(), 67) {
        match (objection(&options), model.can_lose_a_write(register)) {
            (None, false) => durable += 1,
            (None, true) => false_passes.push(options),
            (Some(_), true) => lossy += 1,
            (Some(why), false) => *too_cautious.entry((register.is_sloppy, why)).or_default() += 1,
        }
    }
    println!("both durable: {durable}; both not: {lossy}; false passes: {}", false_passes.len());
    for ((is_sloppy, why), count) in &too_cautious {
        println!("too cautious: {count} (sloppy={is_sloppy}): {why}");
    }
    assert!(false_passes.is_empty(), "these can lose a write: {false_passes:#?}");
    assert!(durable > 0 && lossy > 0, "only one answer was tested");
}

/// A run loses no disk beyond its faults, so it may guarantee more than `explain`, but never less.
#[test]
fn a_run_guarantees_what_explain_does_and_nothing_that_can_lose_a_write() {
    let mut model = Model::default();
    let cases = cases().into_iter().filter(|case| case.register.n > 1 && !case.register.has_wipes);
    // Both commands ask one rule, which the test above tries in full. A prime step meets each setting and each fault.
    for Case { options, register } in cases.step_by(full_or(5, 97)) {
        let (_, result) =
            quorate(&format!("run {options} --ops 1 --keys 1 --clients 2 --seed 1"), &[]);
        let is_guaranteed = match result["durability"]["promise"].as_str() {
            Some("guaranteed") => true,
            Some("not-guaranteed") => false,
            _ => panic!("{options}: {result}"),
        };
        if is_guaranteed {
            let can_lose = model.can_lose_a_write(Register { loses_a_disk: false, ..register });
            assert!(!can_lose, "{options} can lose a write");
        } else {
            assert!(objection(&options).is_some(), "only `explain` calls {options} durable");
        }
    }
}

/// A model that found no loss would agree with anything.
#[test]
fn the_model_finds_each_known_way_to_lose_a_write() {
    let safe = Register {
        repairs: true,
        syncs_before_ack: true,
        ..case([3, 2, 2], ("", Versions::Counters), 0).register
    };
    let stamped = Register { versions: Versions::Timestamps, ..safe };
    for register in [safe, Register { r: 1, ..stamped }] {
        assert!(!register.can_lose_a_write(), "{register:?}");
    }
    for register in [
        Register { r: 1, ..safe },
        Register { r: 3, w: 1, ..safe },
        Register { has_clock_skew: true, ..stamped },
        Register { r: 1, repairs: false, ..stamped },
        Register { is_sloppy: true, repairs: false, ..stamped },
        Register { syncs_before_ack: false, has_power_failures: true, ..safe },
        Register { has_wipes: true, ..safe },
    ] {
        assert!(register.can_lose_a_write(), "{register:?}");
    }
}
