//! Sends the operations of an experiment, injects its faults, and records both.

use std::collections::{BTreeMap, BTreeSet};

use quorate_checker::EventKind;

use super::{Plan, Watch};
use crate::databases::live::RealCluster;
use crate::model::client::{Action, Operation, classify};
use crate::model::nemesis::{Change, Fault, FaultKind, Link, targets_in_words};
use crate::model::protocol::{Key, NodeId, Value};
use crate::runs::record::{RecordError, Recorder};
use crate::support::time::{Nanos, show_duration};
use crate::worlds::World;

/// Why the probe cannot go on, as a clause.
#[derive(Debug)]
pub(super) struct Stop(pub(super) String);

impl From<RecordError> for Stop {
    fn from(error: RecordError) -> Self {
        Self(error.to_string())
    }
}

/// An operation, and the node that gets it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Request {
    pub(super) node: NodeId,
    pub(super) key: Key,
    pub(super) action: Action,
}

impl Request {
    pub(super) fn read(node: NodeId, key: Key) -> Self {
        Self { node, key, action: Action::Read }
    }

    fn operation(self) -> Operation {
        Operation { key: self.key, action: self.action }
    }
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Reply {
    pub(super) request: Request,
    pub(super) kind: EventKind,
    /// What was read or written.
    pub(super) value: Option<Value>,
    pub(super) took: Nanos,
}

impl Reply {
    pub(super) fn is_ok(&self) -> bool {
        self.kind == EventKind::Ok
    }
}

/// The last reply for each of some keys.
pub(super) type ByKey = BTreeMap<Key, Reply>;

struct Client {
    process: u32,
    node: NodeId,
    /// Its operation in flight, and when that began.
    pending: Option<(Request, Nanos)>,
}

pub(super) struct Driver<'p, 'f> {
    pub(super) plan: &'p Plan,
    world: &'p mut dyn World,
    recorder: Recorder<'f>,
    watch: Watch<'p>,
    experiment: &'static str,
    clients: Vec<Client>,
    replies: Vec<Reply>,
    next_key: Key,
    /// The key of each value that was sent. Values count from 1.
    keys_of_values: Vec<Key>,
    unwritten: Option<Request>,
    cuts: BTreeSet<Link>,
    /// The ends of the active faults, other than cuts.
    ends: Vec<Fault>,
    /// The number of changes that the world has got.
    changes: usize,
    /// All nodes, with the leader first, and then those that accept writes.
    pub(super) nodes: Vec<NodeId>,
    /// The nodes that accepted writes when the experiment began.
    pub(super) writers: Vec<NodeId>,
}

impl<'p, 'f> Driver<'p, 'f> {
    pub(super) fn new(
        plan: &'p Plan,
        world: &'p mut dyn World,
        recorder: Recorder<'f>,
        watch: Watch<'p>,
    ) -> Self {
        let client = |process| Client { process, node: 0, pending: None };
        Self {
            plan,
            recorder: recorder.beginning_at(world.origin()),
            world,
            watch,
            experiment: "",
            clients: (0..plan.workload.clients.count).map(client).collect(),
            replies: Vec::new(),
            next_key: 0,
            keys_of_values: Vec::new(),
            unwritten: None,
            cuts: BTreeSet::new(),
            ends: Vec::new(),
            changes: 0,
            nodes: (0..plan.workload.config.n).collect(),
            writers: Vec::new(),
        }
    }

    pub(super) fn now(&self) -> Nanos {
        self.world.now()
    }

    pub(super) fn leader(&mut self) -> Option<NodeId> {
        self.world.any_leader()
    }

    pub(super) fn name(&self, node: NodeId) -> &'p str {
        &self.plan.workload.node_names[usize::from(node)]
    }

    pub(super) fn names(&self, nodes: &[NodeId]) -> Vec<String> {
        BTreeSet::from_iter(nodes).into_iter().map(|node| self.name(*node).to_owned()).collect()
    }

    /// A clause about the first read that returned what no client has written to its key.
    pub(super) fn unwritten_value(&self) -> Option<String> {
        let Request { node, key, .. } = self.unwritten?;
        let node = self.name(node);
        Some(format!("a read of key {key} through {node} returned a value that nobody wrote there"))
    }

    /// Begins an experiment on a cluster without faults.
    pub(super) fn begin(&mut self, experiment: &'static str) -> Result<(), Stop> {
        self.experiment = experiment;
        self.recover()
    }

    /// Ends all faults, and waits until as many nodes accept writes as before.
    pub(super) fn recover(&mut self) -> Result<(), Stop> {
        let nodes: Vec<NodeId> = (0..self.plan.workload.config.n).collect();
        self.connect_only(&nodes)?;
        self.end_faults()?;
        let has_leader = self.plan.workload.real().is_some_and(RealCluster::has_leader);
        match self.world.servers() {
            // To be ready, a node may need the role with which it was started, and a failover has changed that.
            Some(servers) if has_leader => servers.expect_healthy(),
            Some(servers) => servers.expect_ready(),
            None => {}
        }
        self.settle()?;
        let (begun, before) = (self.now(), self.writers.len().max(1));
        let limit = self.plan.workload.clients.restart_timeout.max(self.plan.retry_time);
        let mut writers = BTreeSet::new();
        while writers.len() < before {
            if self.now() - begun > limit {
                let some = if writers.is_empty() { "any node" } else { "some nodes" };
                let limit = show_duration(limit);
                return Err(Stop(format!(
                    "no write succeeded through {some} for {limit}, although no fault was active"
                )));
            }
            let keys = self.fresh_keys();
            let writes = self.writes(&nodes, &keys);
            writers.extend(
                self.ask(writes)?.into_iter().filter(Reply::is_ok).map(|reply| reply.request.node),
            );
            self.settle()?;
        }
        let leader = self.leader();
        self.nodes
            .sort_unstable_by_key(|node| (Some(*node) != leader, !writers.contains(node), *node));
        self.writers = writers.into_iter().collect();
        Ok(())
    }

    /// As many unused keys as half of the clients can work on at once.
    pub(super) fn fresh_keys(&mut self) -> Vec<Key> {
        let first = self.next_key;
        self.next_key += self.plan.workload.clients.count / 2;
        (first..self.next_key).collect()
    }

    /// Fresh keys, each with an acknowledged write that has had time to spread. No other write of them is under way.
    pub(super) fn written_keys(&mut self) -> Result<ByKey, Stop> {
        let written = self.write_fresh_keys()?;
        self.settle()?;
        Ok(written)
    }

    /// The same, but returns right after the acknowledgements.
    pub(super) fn write_fresh_keys(&mut self) -> Result<ByKey, Stop> {
        let written = self.insist(|driver| {
            let keys = driver.fresh_keys();
            driver.writes(&driver.writers.clone(), &keys)
        })?;
        if written.is_empty() {
            return Err(Stop("writes stopped, although no fault was active".to_owned()));
        }
        Ok(by_key(written))
    }

    /// A write of a new value for each key. The nodes take turns.
    pub(super) fn writes(&mut self, nodes: &[NodeId], keys: &[Key]) -> Vec<Request> {
        let write = |(&key, &node)| {
            self.keys_of_values.push(key);
            Request { node, key, action: Action::Write(self.keys_of_values.len() as Value) }
        };
        keys.iter().zip(nodes.iter().cycle()).map(write).collect()
    }

    /// Sends rounds of requests until some succeed, and returns these. None have if the cluster had time to adapt.
    pub(super) fn insist(
        &mut self,
        mut round: impl FnMut(&mut Self) -> Vec<Request>,
    ) -> Result<Vec<Reply>, Stop> {
        let until = self.now() + self.plan.retry_time;
        loop {
            let requests = round(self);
            let mut replies = self.ask(requests)?;
            replies.retain(Reply::is_ok);
            if !replies.is_empty() || self.now() >= until {
                return Ok(replies);
            }
            self.settle()?;
        }
    }

    /// Sends requests, as many at once as there are clients, and waits for all replies.
    pub(super) fn ask(&mut self, requests: Vec<Request>) -> Result<Vec<Reply>, Stop> {
        self.send(requests)?;
        self.replies()
    }

    pub(super) fn send(&mut self, requests: Vec<Request>) -> Result<(), Stop> {
        for request in requests {
            let free = loop {
                let free =
                    (0..self.clients.len()).filter(|index| self.clients[*index].pending.is_none());
                // A client that stays with its node keeps its connection.
                match free.min_by_key(|index| self.clients[*index].node != request.node) {
                    Some(index) => break index,
                    None => self.wait(Nanos::MAX)?,
                }
            };
            let (now, count, name) =
                (self.now(), self.clients.len() as u32, self.name(request.node));
            let client = &mut self.clients[free];
            if std::mem::replace(&mut client.node, request.node) != request.node {
                client.process += count;
            }
            client.pending = Some((request, now));
            self.recorder.at_node(name);
            self.recorder.invoke(now, client.process, &request.operation())?;
            self.world.invoke(client.process, request.node, request.operation());
        }
        Ok(())
    }

    /// Waits for all operations in flight.
    pub(super) fn replies(&mut self) -> Result<Vec<Reply>, Stop> {
        while self.clients.iter().any(|client| client.pending.is_some()) {
            self.wait(Nanos::MAX)?;
        }
        Ok(std::mem::take(&mut self.replies))
    }

    /// Lets signals and messages arrive.
    pub(super) fn settle(&mut self) -> Result<(), Stop> {
        self.sleep(self.plan.settling)
    }

    pub(super) fn sleep(&mut self, time: Nanos) -> Result<(), Stop> {
        while self.world.is_applying() {
            self.wait(Nanos::MAX)?;
        }
        let until = self.now() + time;
        while self.now() < until {
            self.wait(until)?;
        }
        Ok(())
    }

    /// Waits for one reply, but not for long.
    fn wait(&mut self, until: Nanos) -> Result<(), Stop> {
        if !(self.watch)(self.experiment) {
            return Err(Stop("interrupted".to_owned()));
        }
        let slice = self.world.poll_interval().unwrap_or(self.plan.settling);
        let Some((at, completion)) = self.world.next(until.min(self.now() + slice)) else {
            self.recorder.flush()?;
            return self.world.failure().map_or(Ok(()), |error| Err(Stop(error.to_string())));
        };
        let count = self.clients.len() as u32;
        let client = &mut self.clients[(completion.process % count) as usize];
        let (request, begun) =
            client.pending.take().expect("only an operation in flight completes");
        let outcome = classify(&request.operation(), &completion.response);
        if outcome.kind == EventKind::Info {
            client.process += count;
        }
        let name = self.name(request.node);
        self.recorder.at_node(name);
        self.recorder.complete(at, completion.process, &request.operation(), &outcome)?;
        let key_of =
            |value: Value| self.keys_of_values.get(usize::try_from(value).ok()?.checked_sub(1)?);
        if outcome.read.is_some_and(|value| key_of(value) != Some(&request.key)) {
            self.unwritten.get_or_insert(request);
        }
        let value = match request.action {
            Action::DELETE => None,
            Action::Write(value) => Some(value),
            _ => outcome.read,
        };
        self.replies.push(Reply {
            request,
            kind: outcome.kind,
            value,
            took: at.saturating_sub(begun),
        });
        Ok(())
    }

    /// Cuts all links but those among these nodes. The cuts come first, so that no other node catches up in between.
    pub(super) fn connect_only(&mut self, nodes: &[NodeId]) -> Result<(), Stop> {
        let all = self.nodes.iter().flat_map(|from| self.nodes.iter().map(|to| (*from, *to)));
        let cuts: BTreeSet<Link> = all
            .filter(|(from, to)| from != to && !(nodes.contains(from) && nodes.contains(to)))
            .collect();
        let before = std::mem::replace(&mut self.cuts, cuts.clone());
        let partition = |links: BTreeSet<Link>| {
            (!links.is_empty())
                .then(|| Fault::of(&FaultKind::PARTITION, Change::Cut(Vec::from_iter(links))))
        };
        let healed = partition(&before - &cuts).and_then(|fault| fault.undo());
        partition(&cuts - &before).iter().chain(&healed).try_for_each(|fault| self.apply(fault))
    }

    /// Injects a fault, which lasts until [`Self::end_faults`].
    pub(super) fn inject(&mut self, kind: &'static FaultKind, change: Change) -> Result<(), Stop> {
        let fault = Fault::of(kind, change);
        self.ends.extend(fault.undo());
        self.apply(&fault)
    }

    pub(super) fn is_last_fault_confirmed(&self) -> bool {
        !self.world.unconfirmed().contains(&(self.changes - 1))
    }

    /// Ends all faults but the cuts.
    pub(super) fn end_faults(&mut self) -> Result<(), Stop> {
        std::mem::take(&mut self.ends).iter().try_for_each(|end| self.apply(end))
    }

    fn apply(&mut self, fault: &Fault) -> Result<(), Stop> {
        let (changed, names) = (self.world.apply(&fault.change), &self.plan.workload.node_names);
        self.changes += 1;
        self.recorder.nemesis(self.world.now(), fault, names, changed)?;
        self.world.note_fault(format!(
            "{}: {}",
            fault.name(),
            targets_in_words(&fault.to_datum(names))
        ));
        match self.world.failure() {
            Some(error) => Err(Stop(error.to_string())),
            None if changed || fault.is_end => Ok(()),
            None => Err(Stop(format!("the fault {} had no effect", fault.kind.name))),
        }
    }
}

pub(super) fn by_key(replies: impl IntoIterator<Item = Reply>) -> ByKey {
    replies.into_iter().map(|reply| (reply.request.key, reply)).collect()
}

pub(super) fn keys_of(replies: &ByKey) -> Vec<Key> {
    replies.keys().copied().collect()
}

/// One read of each key, or more if there are more nodes than keys. A read may repair its key, so the nodes take turns
/// at being first.
pub(super) fn reads(nodes: &[NodeId], keys: &ByKey) -> Vec<Request> {
    let pairs = nodes.iter().cycle().zip(keys.keys().cycle()).take(nodes.len().max(keys.len()));
    pairs.map(|(node, key)| Request::read(*node, *key)).collect()
}

/// A read of each key through each node.
pub(super) fn reads_through_each(nodes: &[NodeId], keys: &ByKey) -> Vec<Request> {
    nodes.iter().flat_map(|node| reads(&[*node], keys)).collect()
}
