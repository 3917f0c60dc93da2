//! Sloppy quorums with hinted handoff, as in Dynamo (DeCandia et al., SOSP 2007) and Riak: if a replica does not answer
//! in time, a fallback node answers for it, stores the value as a hint, and hands it off later. Any R or W answers are
//! a quorum, of which PR or PW must come from the replicas themselves (Riak's terms).
//!
//! Versions are timestamps of the coordinator's clock, as in [`lww`](super::lww).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::lww;
use super::prelude::*;
use super::replica::RegisterState;

#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum Message {
    /// Reads a register from the replica `owner` or a fallback node for it.
    Query { op: RequestId, key: Key, owner: NodeId },
    /// The content of the register.
    Value { op: RequestId, owner: NodeId, stored: Stored },
    /// Stores a value at the replica `owner` or a fallback node for it.
    Store { op: RequestId, key: Key, owner: NodeId, stored: Stored },
    /// The value is stored.
    Stored { op: RequestId, owner: NodeId },
    /// Hands off a value to a replica.
    HandOff { key: Key, stored: Stored },
    /// The replica has stored the value.
    HandedOff { key: Key, version: Version },
    /// The sender's versions of common registers. The receiver hands off newer values.
    Compare(Vec<(Key, Version)>),
}

/// A message to send once a register is on disk.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Answer {
    to: NodeId,
    message: Message,
}

/// An operation in progress.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Pending {
    request: RequestId,
    key: Key,
    /// What to store; `None` for a read.
    store: Option<Stored>,
    latest: Stored,
    /// The replicas that have answered, themselves or through a fallback node.
    answered: NodeSet,
    /// Those that have answered themselves.
    primaries: NodeSet,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Sloppy {
    registers: Registers<Stored, Answer>,
    /// Values stored for other nodes.
    hints: BTreeMap<(NodeId, Key), Stored>,
    /// Answers that wait for a hint to be on disk.
    waiting: Vec<(RecordId, Version, Answer)>,
    pending: Vec<Pending>,
}

/// Contact fallback nodes for replicas that have not answered.
const STAND_IN: u8 = 0;
/// The client has timed out.
const EXPIRE: u8 = 1;
/// Hand off hints.
const HAND_OFF: u8 = 2;
/// Fallback nodes are contacted after the operation timeout divided by this.
const STAND_IN_SHARE: u64 = 20;

const REGISTER: u8 = 0;
const HINT: u8 = 1;

impl Machine for Sloppy {
    type Message = Message;
    /// `None` for a hint that was handed off.
    type Record = Option<Stored>;

    fn start(
        node_context: &NodeContext,
        disk: impl Iterator<Item = (RecordId, Option<Stored>)>,
    ) -> Self {
        let records: Vec<(RecordId, Stored)> =
            disk.filter_map(|(slot, record)| Some((slot, record?))).collect();
        let of = |kind| records.iter().filter(move |(slot, _)| slot.kind == kind);
        let registers = of(REGISTER).map(|(slot, stored)| (slot.number as Key, *stored));
        let hint = |(slot, stored): &(RecordId, Stored)| {
            (((slot.number >> 32) as NodeId, slot.number as Key), *stored)
        };
        Self {
            registers: Registers::new(&node_context.config, registers),
            hints: of(HINT).map(hint).collect(),
            waiting: Vec::new(),
            pending: Vec::new(),
        }
    }

    fn begin(&mut self, cx: &mut Context<'_, Self>) {
        cx.set_timer(cx.timeout(), cx.timeout(), Timer { kind: HAND_OFF, number: 0 });
    }

    fn request(&mut self, request: ClientRequest, cx: &mut Context<'_, Self>) {
        let store = match request.request {
            Request::Read => None,
            Request::Write(value) => Some(Stored::new(cx.now, request.process, value)),
            _ => {
                cx.reply(request.id, ClientReply::Unavailable);
                return;
            }
        };
        let pending = Pending {
            request: request.id,
            key: request.key,
            store,
            latest: Stored::default(),
            answered: NodeSet::EMPTY,
            primaries: NodeSet::EMPTY,
        };
        for owner in replicas(cx.config(), request.key) {
            cx.send(owner, pending.question(owner));
        }
        self.pending.push(pending);
        let number = request.id.0;
        cx.set_timer(cx.timeout() / STAND_IN_SHARE, 0, Timer { kind: STAND_IN, number });
        cx.set_timer(cx.timeout(), 0, Timer { kind: EXPIRE, number });
    }

    fn message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Query { op, key, owner } => {
                let hint = self.hints.get(&(owner, key)).copied().unwrap_or_default();
                let stored = self.registers.get(key).max(hint).unexpired(cx.config(), cx.now);
                cx.send(from, Message::Value { op, owner, stored });
            }
            Message::Store { op, key, owner, stored } => {
                self.store(
                    Answer { to: from, message: Message::Stored { op, owner } },
                    owner,
                    key,
                    stored,
                    cx,
                );
            }
            Message::HandOff { key, stored } => {
                let message = Message::HandedOff { key, version: stored.version };
                self.store(Answer { to: from, message }, cx.id(), key, stored, cx);
            }
            Message::HandedOff { key, version } => self.handed_off(from, key, version, cx),
            Message::Compare(held) => self.compared(from, held, cx),
            Message::Value { op, owner, stored } => self.answered(op, from, owner, stored, cx),
            Message::Stored { op, owner } => {
                self.answered(op, from, owner, Stored::default(), cx);
            }
        }
    }

    fn persisted(&mut self, slot: RecordId, record: Option<Stored>, cx: &mut Context<'_, Self>) {
        let Some(stored) = record else { return };
        let mut say = |answer: Answer| cx.send(answer.to, answer.message);
        if slot.kind == REGISTER {
            self.registers.persisted(slot.number as Key, stored, say);
            return;
        }
        self.waiting.retain(|(hint, version, answer)| {
            let is_safe = *hint == slot && *version <= stored.version;
            if is_safe {
                say(answer.clone());
            }
            !is_safe
        });
    }

    fn timer(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        let op = RequestId(timer.number);
        match timer.kind {
            STAND_IN => self.ask_others(op, cx),
            EXPIRE => self.pending.retain(|pending| pending.request != op),
            _ => {
                for ((owner, key), stored) in &self.hints {
                    cx.send(*owner, Message::HandOff { key: *key, stored: *stored });
                }
                if cx.config().anti_entropy {
                    self.compare(cx);
                }
                cx.set_timer(cx.timeout(), cx.timeout(), timer);
            }
        }
    }

    fn overwrite(&mut self, key: Key, record: Option<Stored>) {
        self.registers.overwrite(key, record.unwrap_or_default());
    }

    fn holds(&self, key: Key) -> Option<Value> {
        self.registers.get(key).value
    }

    fn kind(message: &Message) -> &'static str {
        match message {
            Message::Query { .. } => "query",
            Message::Value { .. } => "value",
            Message::Store { .. } => "store",
            Message::Stored { .. } => "stored",
            Message::HandOff { .. } => "hand-off",
            Message::HandedOff { .. } => "handed-off",
            Message::Compare(_) => "compare",
        }
    }

    fn is_repair(message: &Message) -> bool {
        matches!(message, Message::HandOff { .. } | Message::HandedOff { .. } | Message::Compare(_))
    }
}

/// The replicas of a register: consecutive nodes in the ring, from a position that depends on the key.
fn replicas(config: &Configuration, key: Key) -> impl Iterator<Item = NodeId> + use<> {
    let n = config.n;
    (0..config.own.sloppy.replicas)
        .map(move |place| ((key + u32::from(place)) % u32::from(n)) as NodeId)
}

/// The fallback nodes of a register, in the order in which they are contacted.
fn others(config: &Configuration, key: Key) -> impl Iterator<Item = NodeId> + use<> {
    let n = config.n;
    (config.own.sloppy.replicas..n)
        .map(move |place| ((key + u32::from(place)) % u32::from(n)) as NodeId)
}

impl Pending {
    fn question(&self, owner: NodeId) -> Message {
        let (op, key) = (self.request, self.key);
        match self.store {
            None => Message::Query { op, key, owner },
            Some(stored) => Message::Store { op, key, owner, stored },
        }
    }

    fn is_complete(&self, config: &Configuration) -> bool {
        let (needed, primaries) = if self.store.is_some() {
            (config.w, config.own.sloppy.pw)
        } else {
            (config.r, config.own.sloppy.pr)
        };
        self.answered.len() >= needed && self.primaries.len() >= primaries
    }
}

impl Sloppy {
    /// Stores a value, as a replica or as a hint for another node.
    fn store(
        &mut self,
        answer: Answer,
        owner: NodeId,
        key: Key,
        stored: Stored,
        cx: &mut Context<'_, Self>,
    ) {
        if owner == cx.id() {
            let stores = self.registers.store(key, &stored, answer.clone());
            if let Some(stored) = stores.persist {
                cx.persist(RecordId { kind: REGISTER, number: key.into() }, Some(stored));
            }
            if stores.acknowledge {
                cx.send(answer.to, answer.message);
            }
            return;
        }
        let hint = self.hints.entry((owner, key)).or_default();
        *hint = stored.max(*hint);
        let slot = hint_slot(owner, key);
        cx.persist(slot, Some(*hint));
        if cx.config().durability() == Durability::AckBeforeSync {
            cx.send(answer.to, answer.message);
        } else {
            self.waiting.push((slot, stored.version, answer));
        }
    }

    /// Requests newer values of common registers from all other nodes. Hints alone leave replicas stale: a coordinator
    /// that crashes leaves none, and there may be no fallback node.
    fn compare(&self, cx: &mut Context<'_, Self>) {
        let (id, n) = (cx.id(), cx.config().n);
        for other in (0..n).filter(|other| *other != id) {
            let common = self.registers.keys().into_iter();
            let common = common.filter(|key| replicas(cx.config(), *key).any(|id| id == other));
            let held = common.map(|key| (key, self.registers.get(key).version)).collect();
            cx.send(other, Message::Compare(held));
        }
    }

    /// Hands off to another replica the values that are newer than its own.
    fn compared(&self, from: NodeId, held: Vec<(Key, Version)>, cx: &mut Context<'_, Self>) {
        let theirs: BTreeMap<Key, Version> = held.into_iter().collect();
        for key in self.registers.keys() {
            let stored = self.registers.get(key).unexpired(cx.config(), cx.now);
            let is_newer = theirs.get(&key).is_none_or(|version| *version < stored.version);
            if is_newer && replicas(cx.config(), key).any(|id| id == from) {
                cx.send(from, Message::HandOff { key, stored });
            }
        }
    }

    /// Deletes a hint that its owner has stored.
    fn handed_off(&mut self, from: NodeId, key: Key, version: Version, cx: &mut Context<'_, Self>) {
        if self.hints.get(&(from, key)).is_some_and(|hint| hint.version == version) {
            self.hints.remove(&(from, key));
            cx.persist(hint_slot(from, key), None);
        }
    }

    fn answered(
        &mut self,
        op: RequestId,
        from: NodeId,
        owner: NodeId,
        stored: Stored,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(place) = self.pending.iter().position(|pending| pending.request == op) else {
            return;
        };
        let pending = &mut self.pending[place];
        pending.answered.insert(owner);
        super::responders::note(op, from);
        if from == owner {
            pending.primaries.insert(owner);
        }
        pending.latest = pending.latest.max(stored);
        if pending.is_complete(cx.config()) {
            let reply = match pending.store {
                Some(_) => ClientReply::Written,
                None => ClientReply::Value(pending.latest.value),
            };
            cx.reply(op, reply);
            self.pending.swap_remove(place);
        }
    }

    /// Contacts fallback nodes for the replicas that have not answered.
    fn ask_others(&mut self, op: RequestId, cx: &mut Context<'_, Self>) {
        let Some(pending) = self.pending.iter().find(|pending| pending.request == op) else {
            return;
        };
        let answered = pending.answered;
        let silent = replicas(cx.config(), pending.key).filter(|owner| !answered.contains(*owner));
        for (owner, other) in silent.zip(others(cx.config(), pending.key)) {
            cx.send(other, pending.question(owner));
        }
    }
}

fn hint_slot(owner: NodeId, key: Key) -> RecordId {
    RecordId { kind: HINT, number: u64::from(owner) << 32 | u64::from(key) }
}

settings! { sloppy, |n|
    /// The number of replicas of each register; the other nodes are fallback nodes. Default: all nodes.
    pub replicas: u16 = n, at least 1;
    /// PR, the number of replicas, without fallback nodes, that must answer a read.
    pub pr: u16 = 0;
    /// PW, the number of replicas, without fallback nodes, that must acknowledge a write.
    pub pw: u16 = 0;
    /// How long a tombstone counts. After that, reads and repairs ignore it. Default: for ever.
    gc_grace: Option<super::upkeep::Lifetime> = None;
}

impl Settings {
    /// PR and PW.
    pub(crate) fn primaries(&self) -> (u16, u16) {
        (self.pr, self.pw)
    }

    pub(super) fn replicas(&self) -> u16 {
        self.replicas
    }

    pub(super) fn gc_grace(&self) -> Option<Nanos> {
        self.gc_grace.map(|lifetime| lifetime.0)
    }
}

impl Configuration {
    /// Why reads may disagree even after anti-entropy has made all replicas equal; `None` if they cannot.
    pub fn hides_convergence(&self) -> Option<&'static str> {
        let Settings { replicas, pr, .. } = self.own.sloppy;
        let may_miss_replicas =
            self.protocol == Protocol::Sloppy && pr == 0 && self.r + replicas <= self.n;
        (self.anti_entropy && may_miss_replicas).then_some(
            "reads still disagree, but on a slow or lossy network, fallback nodes without the data may answer them; set PR = 1",
        )
    }
}

pub(super) type StateMachine = Sloppy;

pub(super) const FACTS: ProtocolInfo = ProtocolInfo {
    quorums: Setting::SIZES,
    shared: &[Setting::ANTI_ENTROPY],
    own: Settings::ALL,
    check,
    survived: |config| match config.own.sloppy {
        Settings { replicas, .. } if replicas == config.n => quorums_survive(config),
        Settings { pr, pw, .. } => Some(Survived {
            reads: survived_by(config, config.r, pr),
            writes: survived_by(config, config.w, pw),
        }),
    },
    sizes: |config| {
        let Settings { replicas, pr, pw, .. } = config.own.sloppy;
        if replicas == config.n {
            return Some([config.n, config.r, config.w]);
        }
        (pr + pw > replicas).then_some([replicas, pr, pw])
    },
    weaknesses: |config| Weaknesses {
        no_write_back: true,
        clocks: true,
        sloppy_quorums: config.own.sloppy.replicas < config.n,
        queries: false,
        ..usual_weaknesses(config)
    },
    orders_writes: |_, _| true,
    ..ProtocolInfo::register(promise)
};

fn check(config: &Configuration) -> Result<(), Impossible> {
    let Settings { replicas, pr, pw, .. } = config.own.sloppy;
    let whole = if replicas == config.n { "N" } else { "replicas" };
    check_size("r", "read", config.r, (whole, replicas))?;
    check_size("w", "write", config.w, (whole, replicas))?;
    check_size("pr", "read", pr, (whole, replicas))?;
    check_size("pw", "write", pw, (whole, replicas))
}

/// The failures survived by operations that need `quorum` answers, `primaries` of them from replicas. A fallback node
/// answers for one specific replica.
fn survived_by(config: &Configuration, quorum: u16, primaries: u16) -> u16 {
    let replicas = config.own.sloppy.replicas;
    let others = config.n - replicas;
    let goes_on = |failed: &u16| {
        // In the worst case the fallback nodes fail.
        (failed.saturating_sub(others)..=replicas.min(*failed)).all(|replicas_down| {
            let left = replicas - replicas_down;
            let sloppy_quorums = others.min(replicas_down).saturating_sub(failed - replicas_down);
            left >= primaries && left + sloppy_quorums >= quorum
        })
    };
    (0..=replicas).take_while(goes_on).last().unwrap_or(0)
}

fn promise(config: &Configuration, hazards: Hazards) -> Promise {
    const SOURCE: &str = "DeCandia et al., \"Dynamo\", 2007; Riak's PR and PW";
    let Settings { replicas, pr, pw, .. } = config.own.sloppy;
    // Without fallback nodes, all answers come from replicas.
    let has_others = replicas < config.n;
    let (r, w) = if has_others { (pr, pw) } else { (config.r, config.w) };
    if !hazards.clock_skew && has_others && pr + pw <= replicas {
        return Promise::because(format!(
            "PR + PW = {pr} + {pw} = {} <= {replicas} replicas",
            pr + pw
        ))
        .explained(
            "If a replica does not answer, a fallback node acknowledges the write in its place. A read \
             need not ask that node. So only the replicas that must answer count: PR for a read, \
             and PW for a write.",
            SOURCE,
        )
        .only(
            eventually(config),
            format!("PR = PW = {}, so that PR + PW > {replicas}", replicas / 2 + 1),
        );
    }
    let strict = Configuration { protocol: Protocol::Lww, n: replicas, r, w, ..config.clone() };
    let promise = lww::promise(&strict, hazards);
    if has_others && promise.condition == Condition::Linearizable {
        return Promise::because(format!(
            "PR + PW = {pr} + {pw} > {replicas} replicas, but fallback nodes answer, too"
        ))
        .explained(
            "A read may return a value that only a fallback node holds, and a later read may reach \
             the replicas before the value is handed off to them.",
            SOURCE,
        )
        .only(Condition::Regular, count_versions(config, hazards));
    }
    // Sloppy reads never write back, which is the remedy of regular ones.
    if hazards.clock_skew || promise.condition == Condition::Regular {
        return Promise { remedy: count_versions(config, hazards), ..promise };
    }
    promise
}
