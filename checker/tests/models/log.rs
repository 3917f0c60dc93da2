//! Logs against a direct implementation of each rule; every proof is verified.

use quorate_checker::{
    Anomaly, Budget, CitedCall, Datum, Event, EventKind, HistoryOptions, KeyCertificate, KeyProof,
    KeyResult, LoadedHistory, Object, Process, ReadError, Verdict,
};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use super::random::event;
use crate::common::{rng, scaled, shown};

const CLIENTS: usize = 3;

fn list(items: impl IntoIterator<Item = Datum>) -> Datum {
    Datum::List(items.into_iter().collect())
}

fn record(offset: i64, value: i64) -> Datum {
    list([Datum::Int(offset), Datum::Int(value)])
}

fn send(value: Datum) -> Datum {
    list([list([Datum::text("send"), Datum::text("k"), value])])
}

/// A log whose records have offsets, and the positions of its consumers.
struct Store {
    log: Vec<(i64, i64)>,
    next: i64,
    /// The next index to poll, by client.
    places: [usize; CLIENTS],
}

impl Store {
    /// Adds a record at the end, or sometimes elsewhere.
    fn add(&mut self, rng: &mut ChaCha8Rng, value: i64) -> i64 {
        self.next += rng.random_range(1..3);
        let offset = if rng.random_ratio(1, 25) { self.next - 3 } else { self.next };
        if !rng.random_ratio(1, 30) {
            self.log.push((offset, value));
            self.log.sort_unstable();
        }
        offset
    }

    /// The next records for a client, sometimes damaged.
    fn poll(&mut self, rng: &mut ChaCha8Rng, client: usize) -> Vec<(i64, i64)> {
        let from = self.places[client].min(self.log.len());
        let to = (from + rng.random_range(0..4)).min(self.log.len());
        self.places[client] = to;
        let mut records = self.log[from..to].to_vec();
        match rng.random_range(0..30) {
            0 if !records.is_empty() => {
                records.remove(rng.random_range(0..records.len()));
            }
            1 => records.reverse(),
            2 => records.push((rng.random_range(0..9), rng.random_range(1..9))),
            3 => self.places[client] = from,
            _ => {}
        }
        records
    }

    /// The records as some clients read them one by one in the end. Sometimes one has been lost or replaced.
    fn read_to_the_end(mut self, rng: &mut ChaCha8Rng) -> Vec<Event> {
        let mut events = vec![Event {
            process: Process::Nemesis,
            ..event(0, EventKind::Info, "settled", Datum::Nil)
        }];
        if !self.log.is_empty() && rng.random_ratio(1, 4) {
            let (offset, _) = self.log.remove(rng.random_range(0..self.log.len()));
            if let Some(last) = self.log.last_mut().filter(|_| rng.random()) {
                last.0 = offset;
                self.log.sort_unstable();
            }
        }
        // The other processes may have an operation in flight.
        for process in 1000..1000 + rng.random_range(1..=CLIENTS) {
            let mut push = |kind, value, offset: Option<i64>| {
                let extra = offset.map(|offset| ("version".into(), Datum::Int(offset)));
                let key = Some(Datum::text("k"));
                let event = event(process, kind, "poll", value);
                events.push(Event { key, extra: extra.into_iter().collect(), ..event });
            };
            let mut from = if rng.random_ratio(1, 5) { rng.random_range(0..5) } else { 0 };
            loop {
                push(EventKind::Invoke, Datum::Int(from), None);
                let next = self.log.iter().find(|(offset, _)| *offset >= from);
                match next.filter(|_| !rng.random_ratio(1, 40)) {
                    Some((offset, value)) => {
                        push(EventKind::Ok, Datum::Int(*value), Some(*offset));
                        from = offset + 1 + i64::from(rng.random_ratio(1, 40));
                    }
                    None => {
                        push(EventKind::Ok, Datum::Nil, None);
                        break;
                    }
                }
            }
        }
        events
    }
}

#[derive(Clone, Copy)]
enum Asked {
    Send(i64),
    Poll,
    Assign(bool),
}

fn history(seed: u64) -> Vec<Event> {
    let mut rng = rng(seed);
    // No offset is negative.
    let mut store = Store { log: Vec::new(), next: 2, places: [0; CLIENTS] };
    let mut open: [Option<Asked>; CLIENTS] = [None; CLIENTS];
    let mut processes = [0, 1, 2];
    let (mut events, mut sent) = (Vec::new(), 0);
    let mut push = |process, kind, f, value, from_start: bool| {
        let mut event = event(process, kind, f, value);
        if from_start {
            event.extra.push(("seek-to-beginning?".into(), Datum::Bool(true)));
        }
        events.push(event);
    };
    for step in 0..rng.random_range(6..30) {
        let client = rng.random_range(0..CLIENTS);
        let process = processes[client];
        let Some(asked) = open[client].take() else {
            let asked = match rng.random_range(0..10) {
                0..4 if step < 18 => {
                    sent += i64::from(!rng.random_ratio(1, 60));
                    Asked::Send(sent.max(1))
                }
                9 => Asked::Assign(rng.random_bool(0.5)),
                _ => Asked::Poll,
            };
            match asked {
                Asked::Send(value) => {
                    push(process, EventKind::Invoke, "send", send(Datum::Int(value)), false);
                }
                Asked::Poll => {
                    let value = list([list([Datum::text("poll")])]);
                    push(process, EventKind::Invoke, "poll", value, false);
                }
                Asked::Assign(start) => {
                    push(process, EventKind::Invoke, "assign", list([Datum::text("k")]), start);
                }
            }
            open[client] = Some(asked);
            continue;
        };
        match (asked, rng.random_range(0..12)) {
            (Asked::Send(value), 0) => {
                push(process, EventKind::Fail, "send", send(Datum::Int(value)), false);
            }
            (Asked::Send(value), 1) => {
                if rng.random_bool(0.5) {
                    store.add(&mut rng, value);
                }
                push(process, EventKind::Info, "send", send(Datum::Int(value)), false);
                processes[client] += CLIENTS;
            }
            (Asked::Send(value), _) => {
                let offset = store.add(&mut rng, value);
                let value = if rng.random_ratio(1, 8) {
                    list([Datum::Nil, Datum::Int(value)])
                } else {
                    record(offset, value)
                };
                push(process, EventKind::Ok, "send", send(value), false);
            }
            (Asked::Poll, _) => {
                let records = store.poll(&mut rng, client);
                let records =
                    list(records.into_iter().map(|(offset, value)| record(offset, value)));
                let by_key = Datum::Map(vec![(Datum::text("k"), records)]);
                push(
                    process,
                    EventKind::Ok,
                    "poll",
                    list([list([Datum::text("poll"), by_key])]),
                    false,
                );
            }
            (Asked::Assign(start), _) => {
                if start {
                    store.places[client] = 0;
                }
                push(process, EventKind::Ok, "assign", list([Datum::text("k")]), start);
            }
        }
    }
    if rng.random() {
        events.extend(store.read_to_the_end(&mut rng));
    }
    events
}

/// A record that a client sent or polled, a change of position, or the end of the log.
#[derive(Debug, Clone)]
struct Step {
    process: Process,
    kind: EventKind,
    call: usize,
    ret: usize,
    what: Action,
}

#[derive(Debug, Clone, PartialEq)]
enum Action {
    Sent {
        value: i64,
        offset: Option<i64>,
    },
    Polled {
        value: i64,
        offset: i64,
    },
    /// The next poll returns the first record after this offset.
    Sought(i64),
    Ended,
}

fn int(datum: &Datum) -> Option<i64> {
    match datum {
        Datum::Int(number) => Some(*number),
        _ => None,
    }
}

fn items(datum: &Datum) -> &[Datum] {
    match datum {
        Datum::List(items) => items,
        _ => &[],
    }
}

fn steps(events: &[Event]) -> Vec<Step> {
    let mut steps = Vec::new();
    for (call, begun) in events.iter().enumerate().filter(|(_, e)| e.kind == EventKind::Invoke) {
        let end =
            events.iter().enumerate().skip(call + 1).find(|(_, e)| e.process == begun.process);
        let (ret, kind, answer) = end
            .map_or((usize::MAX, EventKind::Info, &Datum::Nil), |(ret, end)| {
                (ret, end.kind, &end.value)
            });
        let mut add = |what| steps.push(Step { process: begun.process, kind, call, ret, what });
        let step = |datum| items(datum).first().map_or_default(items);
        match &*begun.f {
            "send" => {
                let value = int(&step(&begun.value)[2]).expect("a number is sent");
                let answer = step(answer).get(2).filter(|_| kind == EventKind::Ok);
                let offset = answer.and_then(|answer| int(&items(answer)[0]));
                add(Action::Sent { value, offset });
            }
            "poll" if begun.key.is_some() => {
                add(Action::Sought(int(&begun.value).expect("an offset") - 1));
                add(match (int(answer), end.and_then(|(_, end)| end.extra.first())) {
                    (Some(value), Some((_, offset))) => {
                        Action::Polled { value, offset: int(offset).expect("a number") }
                    }
                    _ => Action::Ended,
                });
            }
            "poll" if kind == EventKind::Ok => {
                let Some(Datum::Map(by_key)) = step(answer).get(1) else { continue };
                for record in items(&by_key[0].1) {
                    let [offset, value] = items(record) else { panic!("a record is a pair") };
                    let (value, offset) =
                        (int(value).expect("a number"), int(offset).expect("a number"));
                    add(Action::Polled { value, offset });
                }
            }
            "assign" if kind == EventKind::Ok && !begun.extra.is_empty() => {
                add(Action::Sought(i64::MIN));
            }
            _ => {}
        }
    }
    steps
}

/// Whether a process has read the whole log in the end, and no process has found a record that had been acknowledged or
/// polled before.
fn is_gone(steps: &[Step], settled: usize) -> bool {
    let last: Vec<&Step> = steps.iter().filter(|step| step.call > settled).collect();
    let has_read_all = |end: &&&Step| {
        let own = last.iter().filter(|step| step.process == end.process && step.call < end.call);
        let own: Vec<&Action> = own.map(|step| &step.what).collect();
        let polled: Vec<i64> = (own.iter())
            .filter_map(
                |what| if let Action::Polled { offset, .. } = what { Some(*offset) } else { None },
            )
            .collect();
        let sought =
            |step: &&&Step| step.process == end.process && matches!(step.what, Action::Sought(_));
        let sought: Vec<Action> =
            last.iter().filter(sought).map(|step| step.what.clone()).collect();
        let expected = std::iter::once(-1).chain(polled).map(Action::Sought);
        end.what == Action::Ended && sought == expected.collect::<Vec<_>>()
    };
    let Some(end) = last.iter().rev().find(has_read_all) else { return false };
    steps.iter().filter(|step| step.ret < end.call).any(|step| {
        let known = match step.what {
            Action::Sent { value, .. } if step.kind == EventKind::Ok => value,
            Action::Polled { value, .. } => value,
            _ => return false,
        };
        !last.iter().any(|step| matches!(step.what, Action::Polled { value, .. } if value == known))
    })
}

/// The verdict by the rules of Jepsen's Kafka test, and those for real time and for the end. `None` if a record was sent
/// twice.
fn expected(events: &[Event]) -> Option<Verdict> {
    let steps = steps(events);
    let sends = |wanted: i64| {
        let is_it = move |step: &&Step| {
            step.kind != EventKind::Fail
                && matches!(step.what, Action::Sent { value, .. } if value == wanted)
        };
        steps.iter().filter(is_it)
    };
    let places: Vec<(i64, i64)> = (steps.iter())
        .filter_map(|step| match step.what {
            Action::Sent { value, offset } => offset.map(|offset| (offset, value)),
            Action::Polled { value, offset } => Some((offset, value)),
            Action::Sought(_) | Action::Ended => None,
        })
        .collect();
    let offset_of = |wanted: i64| places.iter().find(|(_, value)| *value == wanted).map(|p| p.0);
    let polls: Vec<(&Step, i64, i64)> = (steps.iter())
        .filter_map(|step| match step.what {
            Action::Polled { value, offset } => Some((step, offset, value)),
            _ => None,
        })
        .collect();
    if steps
        .iter()
        .any(|step| matches!(step.what, Action::Sent { value, .. } if sends(value).count() > 1))
    {
        return None;
    }
    let from_nowhere =
        polls.iter().any(|(poll, _, value)| !sends(*value).any(|send| send.call < poll.ret));
    let disagree = places.iter().any(|a| places.iter().any(|b| (a.0 == b.0) != (a.1 == b.1)));
    let acknowledged: Vec<i64> = (steps.iter())
        .filter_map(|step| match step.what {
            Action::Sent { value, .. } if step.kind == EventKind::Ok => Some(value),
            _ => None,
        })
        .collect();
    let is_polled = |value: i64| polls.iter().any(|poll| poll.2 == value);
    let lost = acknowledged.iter().any(|value| {
        !is_polled(*value)
            && polls.iter().any(|poll| offset_of(*value).is_some_and(|offset| offset < poll.1))
    });
    let out_of_order = steps.iter().enumerate().any(|(place, then)| {
        let mut before = steps[..place].iter().rev().filter(|step| step.process == then.process);
        match then.what {
            Action::Polled { offset, .. } => {
                let from = before.find_map(|step| match step.what {
                    Action::Polled { offset, .. } | Action::Sought(offset) => Some(offset),
                    Action::Sent { .. } | Action::Ended => None,
                });
                let Some(from) = from else { return false };
                from >= offset || places.iter().any(|place| from < place.0 && place.0 < offset)
            }
            Action::Sent { value, .. } if then.kind != EventKind::Fail => {
                steps[..place].iter().any(|first| {
                    let Action::Sent { value: earlier, .. } = first.what else { return false };
                    let is_before = first.process == then.process
                        || first.kind == EventKind::Ok && first.ret < then.call;
                    let later = offset_of(value);
                    is_before
                        && first.kind != EventKind::Fail
                        && later.is_some()
                        && offset_of(earlier) >= later
                })
            }
            _ => false,
        }
    });
    let settled = events.iter().position(|event| event.f == "settled");
    let gone = settled.is_some_and(|settled| is_gone(&steps, settled));
    Some(if from_nowhere || disagree || lost || out_of_order || gone {
        Verdict::Invalid
    } else if acknowledged.iter().all(|value| is_polled(*value)) {
        Verdict::Valid
    } else {
        Verdict::Unknown
    })
}

/// Forged proofs of every other verdict, which cite every operation.
fn forgeries(events: &[Event], verdict: Verdict) -> Vec<KeyProof> {
    let of = |f: &str| -> Vec<u32> {
        let invoked =
            |event: &Event| event.kind == EventKind::Invoke && (f.is_empty() || event.f == f);
        (1..).zip(events).filter(|(_, event)| invoked(event)).map(|(at, _)| at).collect()
    };
    let operations: Vec<CitedCall> =
        of("").into_iter().map(|call| CitedCall { call, as_write: false }).collect();
    let invalid = |anomaly| KeyProof::Invalid {
        anomaly,
        operations: operations.clone(),
        until: u32::MAX - 1,
        elements: None,
    };
    let anomalies = [
        Anomaly::UnwrittenValue,
        Anomaly::DirtyRead,
        Anomaly::FutureRead,
        Anomaly::InconsistentOffsets,
        Anomaly::DuplicateRecord,
        Anomaly::LostWrite,
        Anomaly::NonmonotonicPoll,
        Anomaly::PollSkip,
        Anomaly::NonmonotonicSend,
        Anomaly::StaleRead,
    ];
    let mut forged =
        vec![KeyProof::Valid { order: Vec::new() }, KeyProof::Valid { order: of("send") }];
    forged.extend(anomalies.map(invalid));
    forged.retain(|proof| proof.verdict() != verdict);
    forged
}

#[test]
fn logs_agree_with_the_oracle_and_forged_proofs_are_rejected() {
    let (count, mut seen) = (scaled(100_000), [0_u64; 3]);
    let mut names = std::collections::BTreeSet::new();
    for seed in 0..count {
        let events = history(seed);
        let reading = HistoryOptions { object: Some(Object::Log), ..HistoryOptions::default() };
        let recorded =
            LoadedHistory::read(events.iter().cloned().map(Ok::<_, ReadError>), &reading);
        let recorded = recorded.expect("it can be read");
        let results: Vec<KeyResult> = recorded.check(Budget::GENEROUS).collect();
        let verdict = results.iter().map(KeyResult::verdict).max().unwrap_or(Verdict::Valid);
        let mut certificate = recorded.certificate();
        certificate.keys.extend(results.iter().map(KeyResult::certificate));
        names.extend(certificate.keys.iter().filter_map(|key| match key.proof {
            KeyProof::Invalid { anomaly, .. } => Some(anomaly),
            _ => None,
        }));
        let Some(expected) = expected(&events) else {
            assert_eq!(verdict, Verdict::Unknown, "{}", shown(&events));
            continue;
        };
        assert_eq!(verdict, expected, "{}", shown(&events));
        seen[verdict as usize] += 1;
        assert_eq!(recorded.verify(&certificate).ok(), Some(verdict), "{}", shown(&events));
        let forged = forgeries(&events, verdict);
        for proof in forged.into_iter().cycle().skip(seed as usize % 16).take(2) {
            let mut forged = recorded.certificate();
            let key = KeyCertificate { key: Datum::text("k"), proof };
            forged.keys.extend((recorded.key_count > 0).then_some(key));
            let accepted = recorded.verify(&forged).ok();
            assert!(accepted.is_none_or(|proved| proved == verdict), "{}", shown(&events));
        }
    }
    println!("log: {seen:?} valid, unknown and invalid");
    let is_mixed = [seen[0], seen[2]].iter().all(|times| *times * 10 >= seen[0] + seen[2]);
    assert!(is_mixed && seen[1] > count / 50, "{seen:?} of {count}");
    assert_eq!(names.len(), 9, "{names:?}");
}
