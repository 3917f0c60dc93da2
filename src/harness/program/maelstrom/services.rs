//! The services that Maelstrom provides to nodes: key-value stores and a timestamp oracle.

use std::collections::BTreeMap;

use rand::RngExt as _;
use serde_json::{Value as Json, json};

use super::{Body, fields};
use crate::support::rng::Rng;

/// A service provided to nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Service {
    /// A linearizable key-value store.
    LinKv,
    /// A sequentially consistent key-value store: reads may be stale, but never go back behind what the same client has
    /// seen.
    SeqKv,
    /// A key-value store of replicas that answer on their own. Of two conflicting writes, the last one wins, by clocks
    /// that differ, so acknowledged writes can be lost.
    LwwKv,
    /// A timestamp oracle: each request returns a higher integer.
    LinTso,
}

impl Service {
    /// All services.
    pub const ALL: [Self; 4] = [Self::LinKv, Self::SeqKv, Self::LwwKv, Self::LinTso];

    /// The address of the service in messages.
    pub fn name(self) -> &'static str {
        match self {
            Self::LinKv => "lin-kv",
            Self::SeqKv => "seq-kv",
            Self::LwwKv => "lww-kv",
            Self::LinTso => "lin-tso",
        }
    }
}

/// The state of all services.
#[derive(Debug)]
pub struct Services {
    lin: Store,
    seq: Store,
    lww: [Replica; REPLICAS],
    /// The next timestamp of `lin-tso`.
    timestamp: u64,
    rng: Rng,
}

/// Number of replicas of `lww-kv`.
const REPLICAS: usize = 5;

/// Every value that each key has had, with the logical time of the write.
#[derive(Debug, Default)]
struct Store {
    now: u64,
    changes: BTreeMap<String, Vec<(u64, Json)>>,
    /// The latest time that each client has observed.
    seen: BTreeMap<String, u64>,
}

/// A replica of `lww-kv`, with the time of each value by its Lamport clock.
#[derive(Debug, Default)]
struct Replica {
    clock: u64,
    values: BTreeMap<String, (u64, Json)>,
}

impl Services {
    /// Creates empty stores. `rng` decides how stale reads of `seq-kv` are, and which replicas of `lww-kv` answer.
    pub fn new(rng: Rng) -> Self {
        let (lin, seq) = (Store::default(), Store::default());
        Self { lin, seq, lww: Default::default(), timestamp: 0, rng }
    }

    /// Responds to a request.
    pub fn answer(&mut self, service: Service, from: &str, question: &Body) -> Body {
        let mut answer = fields(match service {
            Service::LinKv => self.lin.answer(from, question, None),
            Service::SeqKv => self.seq.answer(from, question, Some(&mut self.rng)),
            Service::LwwKv => self.last_write_wins(question),
            Service::LinTso if question.get("type").is_some_and(|kind| kind == "ts") => {
                self.timestamp += 1;
                json!({ "type": "ts_ok", "ts": self.timestamp - 1 })
            }
            Service::LinTso => error(10, "expected ts"),
        });
        if let Some(number) = question.get("msg_id") {
            answer.insert("in_reply_to".to_owned(), number.clone());
        }
        answer
    }

    /// Performs a request at one replica of `lww-kv`. Before that, one replica sends another its values.
    fn last_write_wins(&mut self, question: &Body) -> Json {
        let [from, to, at] = [(); 3].map(|()| self.rng.random_range(0..REPLICAS));
        if let Ok([from, to]) = self.lww.get_disjoint_mut([from, to]) {
            to.merge(from);
        }
        self.lww[at].answer(question)
    }
}

/// Performs a request on a key with this value. Returns the new value, if the request changes it, and the response.
fn perform(question: &Body, found: Option<&Json>) -> (Option<Json>, Json) {
    let field = |name| question.get(name).cloned().unwrap_or_default();
    match (field("type").as_str(), found) {
        (Some("read"), Some(value)) => (None, json!({ "type": "read_ok", "value": value })),
        (Some("write"), _) => (Some(field("value")), json!({ "type": "write_ok" })),
        (Some("cas"), Some(found)) if *found != field("from") => {
            (None, error(22, &format!("expected {}, but had {found}", field("from"))))
        }
        (Some("cas"), found) if found.is_some() || field("create_if_not_exists") == true => {
            (Some(field("to")), json!({ "type": "cas_ok" }))
        }
        (Some("read" | "cas"), _) => (None, error(20, "key does not exist")),
        _ => (None, error(10, "expected read, write or cas")),
    }
}

/// The name under which a store keeps the key of a request, which may be any JSON value.
fn key(question: &Body) -> String {
    question.get("key").unwrap_or(&Json::Null).to_string()
}

impl Store {
    /// Performs a request. Reads are stale if there is an `rng`.
    fn answer(&mut self, from: &str, question: &Body, rng: Option<&mut Rng>) -> Json {
        let key = key(question);
        let is_read = question.get("type").is_some_and(|kind| kind == "read");
        let seen = self.seen.entry(from.to_owned()).or_default();
        let at = rng.filter(|_| is_read).map_or(self.now, |rng| rng.random_range(*seen..=self.now));
        let changes = self.changes.entry(key).or_default();
        let found = changes[..changes.partition_point(|(time, _)| *time <= at)].last();
        let (change, answer) = perform(question, found.map(|(_, value)| value));
        *seen = at;
        if let Some(value) = change {
            self.now += 1;
            *seen = self.now;
            changes.push((self.now, value));
        }
        answer
    }
}

impl Replica {
    fn answer(&mut self, question: &Body) -> Json {
        let key = key(question);
        let (change, answer) = perform(question, self.values.get(&key).map(|(_, value)| value));
        if let Some(value) = change {
            self.values.insert(key, (self.clock, value));
            self.clock += 1;
        }
        answer
    }

    /// Takes over newer values of another replica.
    fn merge(&mut self, other: &Self) {
        self.clock = self.clock.max(other.clock);
        for (key, theirs) in &other.values {
            // Equal times are decided by the values, so that replicas agree.
            let order = |(time, value): &(u64, Json)| (*time, value.to_string());
            if self.values.get(key).is_none_or(|own| order(own) < order(theirs)) {
                self.values.insert(key.clone(), theirs.clone());
            }
        }
    }
}

fn error(code: u64, text: &str) -> Json {
    json!({ "type": "error", "code": code, "text": text })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::rng::Seed;

    fn ask(services: &mut Services, service: Service, from: &str, question: Json) -> Json {
        let mut question = fields(question);
        question.insert("msg_id".to_owned(), json!(5));
        let answer = services.answer(service, from, &question);
        assert_eq!(answer["in_reply_to"], 5);
        Json::Object(answer)
    }

    #[test]
    fn the_linearizable_store_does_as_it_is_told() {
        let mut services = Services::new(Seed(1).fork("services"));
        let mut ask = |question| ask(&mut services, Service::LinKv, "n1", question);
        assert_eq!(ask(json!({ "type": "read", "key": "x" }))["code"], 20);
        let cas = json!({ "type": "cas", "key": "x", "from": 1, "to": 2 });
        assert_eq!(ask(cas.clone())["code"], 20);
        assert_eq!(ask(json!({ "type": "write", "key": "x", "value": 1 }))["type"], "write_ok");
        assert_eq!(ask(cas.clone())["type"], "cas_ok");
        assert_eq!(ask(cas)["code"], 22);
        assert_eq!(ask(json!({ "type": "read", "key": "x" }))["value"], 2);
        let create =
            json!({ "type": "cas", "key": [1], "from": 0, "to": 9, "create_if_not_exists": true });
        assert_eq!(ask(create)["type"], "cas_ok");
        assert_eq!(ask(json!({ "type": "read", "key": [1] }))["value"], 9);
        assert_eq!(ask(json!({ "type": "dance" }))["code"], 10);
    }

    #[test]
    fn the_sequential_store_shows_the_past_but_never_goes_back() {
        let mut services = Services::new(Seed(1).fork("services"));
        let mut ask = |from: &str, question| ask(&mut services, Service::SeqKv, from, question);
        let (mut last, mut stale) = (0, 0);
        for value in 1..=100 {
            ask("n1", json!({ "type": "write", "key": 0, "value": value }));
            assert_eq!(ask("n1", json!({ "type": "read", "key": 0 }))["value"], value);
            let read =
                ask("n2", json!({ "type": "read", "key": 0 }))["value"].as_u64().unwrap_or(0);
            assert!((last..=value).contains(&read), "{last} to {value}, found {read}");
            stale += u32::from(read < value);
            last = read;
        }
        assert!(stale > 10, "{stale} reads of the past");
    }

    #[test]
    fn the_last_write_wins_store_shows_old_values_and_loses_writes() {
        let mut services = Services::new(Seed(1).fork("services"));
        let mut ask = |question| ask(&mut services, Service::LwwKv, "n1", question);
        let read = |ask: &mut dyn FnMut(Json) -> Json| {
            ask(json!({ "type": "read", "key": 0 }))["value"].as_u64().unwrap_or(0)
        };
        let (mut stale, mut lost) = (0, 0);
        for value in 1..=100 {
            // At equal times, the greater value wins.
            for value in [2 * value + 1, 2 * value] {
                let write = ask(json!({ "type": "write", "key": 0, "value": value }));
                assert_eq!(write["type"], "write_ok");
            }
            stale += u32::from(read(&mut ask) < 2 * value);
            // Replicas agree after enough requests, but not always on the last write.
            let last = (0..200).map(|_| read(&mut ask)).last();
            lost += u32::from(last != Some(2 * value));
        }
        assert!(stale > 10 && (5..100).contains(&lost), "{stale} stale reads, {lost} lost writes");
    }

    #[test]
    fn timestamps_increase() {
        let mut services = Services::new(Seed(1).fork("services"));
        let mut ask = |question| ask(&mut services, Service::LinTso, "n1", question);
        for expected in 0..3 {
            assert_eq!(
                ask(json!({ "type": "ts" })),
                json!({ "type": "ts_ok", "ts": expected, "in_reply_to": 5 })
            );
        }
        assert_eq!(ask(json!({ "type": "read" }))["code"], 10);
    }
}
