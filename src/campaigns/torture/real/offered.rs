//! The settings and the operations that the workload of a server of the user offers, in turn.

use std::collections::BTreeSet;

use quorate_databases::cluster::own_server::{Chosen, in_words};
use quorate_databases::own_server::functions::{self, CAS, DELETE};
use quorate_harness::protocol::Object;
use quorate_harness::protocol::promise::Condition;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::warnings::warn;
use quorate_workload::{Aspect, Expectation, Workload};
use rand::seq::IndexedRandom as _;

use super::episodes::CYCLE;

/// One in so many runs has other settings than the main ones.
const OTHERS_EVERY: u64 = 3;

/// The combinations of settings that a campaign may try.
fn combinations(base: &Workload) -> Vec<Chosen> {
    // Any other expectation is about the settings that were there when it was stated.
    let varies = base.varied.contains(&Aspect::Settings) && base.expect == Expectation::Promise;
    let server = base.real().zip(base.own_server().filter(|it| !it.settings.is_empty()));
    server
        .map_or_default(|(real, server)| server.settings.combinations(&real.spec.settings, varies))
}

/// The workload with one value for each setting. The main settings are the first, which the user relies on. If those allow
/// stale reads, they are the strongest, which most bugs break.
pub(super) fn with_settings(base: &Workload, turn: u64, seed: Seed) -> Workload {
    let (mut all, mut skipped) = (Vec::new(), Vec::new());
    for (place, chosen) in combinations(base).into_iter().enumerate() {
        let (mut variant, name) = (base.clone(), in_words(&chosen));
        variant.target.real_mut().into_iter().for_each(|real| real.choose(chosen.clone()));
        let condition = variant.promise().condition;
        if variant.check().is_err()
            || condition <= Condition::WrittenValues && base.expect == Expectation::Promise
        {
            skipped.push(name);
            continue;
        }
        let survived =
            variant.real().and_then(|real| real.terms(variant.config.n)?.choice().ok()?.survived());
        let is_relied_on = place == 0 && condition.implies(Condition::WeaklyRegular);
        all.push(((is_relied_on, condition, survived.map(|it| it.reads.min(it.writes))), variant));
    }
    if !skipped.is_empty() {
        warn(&format!(
            "no run tests these settings, which are impossible or guarantee nothing: {}",
            skipped.join("; ")
        ));
    }
    let best = all.iter().map(|(rank, _)| *rank).max();
    let (main, others): (Vec<_>, Vec<_>) =
        all.into_iter().partition(|(rank, _)| Some(*rank) == best);
    // The others first take turns. Later they are drawn, so that each meets every activity.
    let (number, rng) = ((turn / OTHERS_EVERY) as usize, &mut seed.fork("settings"));
    let drawn = if turn.is_multiple_of(OTHERS_EVERY) && !others.is_empty() {
        others.get(number.wrapping_sub(1)).or_else(|| others.choose(rng))
    } else {
        main.choose(rng)
    };
    drawn.map_or(base, |(_, variant)| variant).clone()
}

/// The workload with its main settings, and with the modes that guarantee most, as far as a campaign may choose them.
pub(crate) fn strongest_variant(base: &Workload) -> Workload {
    let mut main = Workload { varied: BTreeSet::new(), ..with_settings(base, 1, Seed(0)) };
    // Drawn faults never weaken the guarantee.
    if base.varied.contains(&Aspect::Faults) {
        main.nemesis.clear();
    }
    if base.own_server().is_some() {
        return main;
    }
    let rank =
        |variant: &Workload| (variant.promise().condition, !variant.durability().may_lose_writes());
    let mut strongest = main.clone();
    main.varied.clone_from(&base.varied);
    for variant in main.with_each_mode() {
        if rank(&variant) > rank(&strongest) {
            strongest = variant;
        }
    }
    strongest
}

/// The workload with the object of a turn. Registers have at least every fourth turn, mostly with deletes.
pub(super) fn with_operations(mut base: Workload, turn: u64) -> Workload {
    if base.own_server().is_none() {
        return base;
    }
    // Each cycle of the activities pairs them with other objects.
    let turn = turn.wrapping_add(turn / CYCLE);
    let varies_object = base.varied.remove(&Aspect::Object);
    let (offered, own) = (base.offered_objects(), base.clients.registers.object);
    let with_object = |object: &Object| {
        let mut variant = (varies_object && *object != own).then(|| base.clone())?;
        variant.set_object(*object);
        variant.expect = Expectation::Promise;
        (variant.promise().condition > Condition::WrittenValues).then_some(variant)
    };
    let mut others: Vec<Workload> = offered.iter().filter_map(with_object).collect();
    let count = others.len() as u64;
    // The number of turns so far that another object has had.
    let earlier = match (own, count) {
        (_, 0) => None,
        (Object::Register, ..=3) => turn.is_multiple_of(2).then(|| (turn / 2).saturating_sub(1)),
        _ => {
            let every = if own == Object::Register { 4 } else { count + 1 };
            let turn = turn.saturating_sub(1);
            (!turn.is_multiple_of(every)).then(|| turn - turn / every - 1)
        }
    };
    if let Some(earlier) = earlier {
        return others.swap_remove((earlier % count) as usize);
    }
    // Deletes exclude compare-and-sets, and can hide a lost write.
    if own == Object::Register
        && base.varied.contains(&Aspect::Values)
        && base.offers(DELETE)
        && turn % 3 != 2
    {
        base.clients.deletes = 1;
    }
    base
}

/// Whether a variant may have compare-and-sets, as far as the user's own client decides that.
pub(super) fn allows_cas(variant: &Workload) -> bool {
    match variant.own_server() {
        None => variant.client_program().is_none(),
        Some(server) => {
            let has_one_order =
                server.quorums.is_none() && variant.promise().condition == Condition::Linearizable;
            has_one_order && variant.offers(CAS) && !variant.has_deletes()
        }
    }
}

/// The values of settings that a campaign may try, and the operations that its workload offers.
pub(super) fn all(base: &Workload) -> BTreeSet<String> {
    let values =
        combinations(base).into_iter().flatten().map(|(name, value)| format!("{name}={value}"));
    let is_stated =
        |object: &Object| base.real().is_some_and(|real| real.spec.stated(*object).is_some());
    let objects = base.offered_objects().into_iter().filter(is_stated).map(Object::name);
    let operations = functions::further().filter(|name| base.offers(name));
    values.chain(operations.chain(objects).map(str::to_owned)).collect()
}

/// Those of them that a run has.
pub(super) fn used_by(variant: &Workload) -> BTreeSet<String> {
    let registers = variant.clients.registers;
    let operations = [
        functions::change_of(registers.object),
        Some(registers.object.name()),
        variant.has_deletes().then_some(DELETE),
        (registers.mix.cas > 0).then_some(CAS),
    ];
    let mut used = all(variant);
    used.retain(|name| name.contains('=') || operations.contains(&Some(name)));
    used
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use quorate_workload::File;
    use rand::RngExt as _;

    use super::*;
    use crate::torture::real::{Election, draw_turn};

    fn parsed(text: &str) -> File {
        File::parse("w.toml".as_ref(), text).unwrap()
    }

    #[test]
    fn no_campaign_restarts_a_node_whose_data_is_only_in_memory() {
        for kind in ["leader = 'l'", "quorums = { r = 2, w = 2 }"] {
            let file = parsed(&format!(
                "[server]\nstart = 's'\nport = 1\nclient = 'c'\nin_memory = true\n{kind}"
            ));
            let mut base = file.resolve_to_run().unwrap();
            base.vary(file.open_aspects(base.real().unwrap()));
            let mut faults = BTreeSet::new();
            for turn in 1..=44 {
                let variant = draw_turn(&base, turn, Seed(turn), Election::default());
                assert_eq!(variant.promise().condition, base.promise().condition);
                assert!(!variant.audit_restarts_nodes());
                faults.extend(variant.nemesis.iter().map(|fault| fault.kind.name));
                for step in variant.runbook().iter().flat_map(|runbook| &runbook.steps) {
                    faults.extend(step.faults().iter().map(|fault| fault.kind.name));
                }
            }
            assert_eq!(faults, BTreeSet::from(["partition", "pause", "slow-links"]));
        }
    }

    #[test]
    fn each_object_and_each_fault_of_a_file_gets_its_turn_soon() {
        for seed in 0..6 {
            let rng = &mut Seed(seed).fork("objects");
            let objects: Vec<Object> = Object::ALL
                .into_iter()
                .filter(|object| *object == Object::Bank || rng.random_bool(0.3))
                .collect();
            let promise = |object: &Object| match object.kind().strongest {
                Condition::Isolated(_) => "serializable",
                Condition::AtLeastOnce => "at-least-once",
                Condition::Durable => "durable",
                Condition::Correct => "correct",
                _ => "linearizable",
            };
            let entries = objects
                .iter()
                .map(|object| format!("objects.{} = '{}'\n", object.name(), promise(object)));
            let file = parsed(&format!(
                "[server]\nstart = 's'\nport = 1\nclient = 'c'\nfaults.split.start = 'x'\nservices.s3 = {{ start = 'x', port = 2 }}\n{}",
                entries.collect::<Vec<_>>().concat()
            ));
            let mut base = file.resolve_to_run().unwrap();
            base.vary(file.open_aspects(base.real().unwrap()));
            let (mut used, mut faults) = (BTreeSet::new(), BTreeSet::new());
            for turn in 1..=(objects.len() as u64 * 4 / 3 + 2).max(6) {
                let variant = draw_turn(&base, turn, Seed(turn), Election::default());
                let again = parsed(&variant.to_toml()).on_cluster_of(&base).unwrap();
                assert_eq!((again.real(), again.promise()), (variant.real(), variant.promise()));
                used.extend(used_by(&variant));
                faults.extend(
                    variant
                        .nemesis
                        .iter()
                        .filter(|fault| fault.kind.own.is_some())
                        .map(|fault| fault.kind.name),
                );
            }
            assert_eq!(used, objects.iter().map(|object| object.name().to_owned()).collect());
            assert_eq!(faults, BTreeSet::from(["kill-s3", "partition-s3", "pause-s3", "split"]));
        }
    }

    #[test]
    fn campaigns_use_all_that_is_offered_and_nothing_else_and_store_it() {
        for seed in 0..6 {
            let (rng, has_quorums) = (&mut Seed(seed).fork("offers"), seed % 2 == 0);
            let mut operations: Vec<&str> =
                functions::further().filter(|_| rng.random_bool(0.6)).collect();
            let announced = if operations.is_empty() {
                String::new()
            } else {
                format!("operations = {operations:?}")
            };
            let guarantee = if has_quorums {
                operations.retain(|name| ![CAS, "append"].contains(name));
                "repair = 'r'\nquorums = { r = 'level', w = 2, write_back = true }"
            } else {
                "leader = 'l'\npromise.level = { 2 = 'linearizable', 1 = 'eventual', 3 = 'regular' }"
            };
            let file = parsed(&format!(
                "[server]\nstart = 's'\nport = 1\nclient = 'c'\nsettings.level = [2, 1, 3]\n{announced}\n{guarantee}"
            ));
            let mut base = file.resolve_to_run().unwrap();
            base.vary(file.open_aspects(base.real().unwrap()));
            let mut used = BTreeSet::new();
            for turn in 1..=44 {
                let variant = draw_turn(&base, turn, Seed(turn), Election::default());
                assert!(variant.clients.registers.mix.cas == 0 || operations.contains(&CAS));
                assert_eq!(variant.runbook().is_some(), has_quorums && turn % 2 == 1);
                // Reading it back also refuses any other operation that was not announced.
                let stored = parsed(&variant.to_toml());
                for again in
                    [stored.resolve_to_run().unwrap(), stored.on_cluster_of(&base).unwrap()]
                {
                    assert_eq!(
                        (again.real(), again.promise()),
                        (variant.real(), variant.promise())
                    );
                }
                used.extend(used_by(&variant));
            }
            assert_eq!(
                used,
                operations
                    .into_iter()
                    .chain(["level=1", "level=2", "level=3"])
                    .map(str::to_owned)
                    .collect()
            );
        }
    }
}
