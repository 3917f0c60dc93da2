//! Random interleavings on three replicas that know the whole past of each value.

use quorate_harness::support::rng::Seed;
use rand::RngExt as _;

use super::*;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Store {
    Correct,
    /// Sometimes a read leaves a sibling out.
    Drops,
    /// Sometimes a write replaces nothing.
    Keeps,
}

/// Every write that a replica knows of, and those that are replaced. Multiples of 7 are deletes.
#[derive(Clone, Default)]
struct State {
    known: BTreeSet<Value>,
    replaced: BTreeSet<Value>,
}

impl State {
    fn merge(&mut self, other: &Self) {
        self.known.extend(&other.known);
        self.replaced.extend(&other.replaced);
    }

    fn values(&self) -> Vec<Value> {
        self.known.difference(&self.replaced).copied().filter(|value| value % 7 != 0).collect()
    }
}

#[derive(Clone, Default)]
struct Client {
    step: usize,
    call: u32,
    first_replica: usize,
    state: State,
    seen: Vec<Value>,
}

/// Even clients read two replicas. Odd ones then write to two, unless they time out in between.
fn verdict(store: Store, has_contexts: bool, seed: u64) -> Verdict {
    let rng = &mut Seed(seed).fork("siblings");
    let (mut replicas, mut clients) = (vec![State::default(); 3], vec![Client::default(); 6]);
    let mut siblings = Siblings::default();
    for position in 1..1200 {
        let number = rng.random_range(0..clients.len());
        let (client, is_write) = (&mut clients[number], number % 2 == 1);
        let (replica, value) =
            (&mut replicas[(client.first_replica + client.step) % 3], Value::from(client.call));
        match client.step {
            0 if position > 900 => continue,
            0 => {
                *client = Client {
                    call: position,
                    first_replica: rng.random_range(0..3),
                    ..Client::default()
                }
            }
            1 | 2 => client.state.merge(replica),
            3 => {
                client.seen = client.state.values();
                if store != Store::Keeps || rng.random() {
                    client.state.replaced.clone_from(&client.state.known);
                }
                client.state.known.insert(value);
            }
            _ => replica.merge(&client.state),
        }
        client.step += 1;
        let kind = match client.step {
            4 if !is_write => EventKind::Ok,
            5 if rng.random_ratio(1, 30) => EventKind::Info,
            6 => EventKind::Ok,
            _ => continue,
        };
        let Client { call, mut seen, .. } = std::mem::take(client);
        if store == Store::Drops && !is_write && seen.len() > 1 && rng.random() {
            seen.remove(0);
        }
        let action = match is_write {
            false => Action::Read,
            true if value % 7 == 0 => Action::DELETE,
            true => Action::Write(value),
        };
        let seen = (has_contexts || !is_write).then_some(seen);
        siblings.add(Completed {
            operation: Operation { key: 0, action },
            node: 0,
            kind,
            call,
            ret: position,
            seen,
        });
    }
    siblings.check(Current::Always)
}

#[test]
fn a_correct_store_is_never_accused() {
    for seed in 0..400 {
        let verdict = verdict(Store::Correct, seed % 2 == 0, seed);
        assert!(matches!(verdict, Verdict::Holds), "{seed}: {verdict:?}");
    }
}

#[test]
fn dropped_and_kept_siblings_are_found_with_and_without_contexts() {
    for (store, has_contexts) in
        [Store::Drops, Store::Keeps].into_iter().flat_map(|store| [(store, false), (store, true)])
    {
        let is_found = |seed: &u64| match verdict(store, has_contexts, *seed) {
            Verdict::Violated(flaw) => {
                matches!(flaw.mistake, Mistake::Missing(_)) == (store == Store::Drops)
            }
            _ => false,
        };
        let found = (0..20).filter(is_found).count();
        assert!(found >= 10, "{store:?}, {has_contexts}: {found}");
    }
}

#[test]
fn a_value_that_was_read_beside_its_replacement_may_be_gone_later() {
    let mut siblings = Siblings::default();
    for (action, call, ret, seen) in [
        (Action::Write(1), 1, 2, vec![]),
        (Action::Read, 4, 5, vec![1, 2]),
        (Action::Write(2), 3, 6, vec![1]),
        (Action::Read, 7, 8, vec![2]),
    ] {
        let (operation, seen) = (Operation { key: 0, action }, Some(seen));
        siblings.add(Completed { operation, node: 0, kind: EventKind::Ok, call, ret, seen });
    }
    let verdict = siblings.check(Current::Always);
    assert!(matches!(verdict, Verdict::Holds), "{verdict:?}");
}
