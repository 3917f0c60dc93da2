//! A simulated machine: a node, its disk and its clock.

use std::collections::{BTreeMap, VecDeque};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use crate::protocol::{
    ClientGroup, Configuration, Disk, Effect, Input, Key, LogStatus, Node, NodeContext, NodeId,
    Record, RecordId, Stored, Timestamps,
};
use crate::support::time::Nanos;

/// Offset of all simulated clocks from the time of the run, so that a clock set back stays positive.
const EPOCH: i64 = 1 << 50;

#[derive(Debug, Clone)]
pub(crate) struct Host {
    id: NodeId,
    config: Arc<Configuration>,
    timeout: Nanos,
    state: State,
    /// Number of crashes so far.
    pub(crate) incarnation: u32,
    disk: SimDisk,
    backup: BTreeMap<RecordId, Record>,
    /// Clock skew in nanoseconds.
    clock_offset: i64,
    /// The source of timestamps of the clients that it has served last, if they have one of their own.
    timestamps: Option<Timestamps>,
    /// Factor on the latency of a sync.
    pub(crate) disk_slowness: u32,
    space: Space,
}

/// Free space on a disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Space {
    Free,
    Full,
    /// Full, and the node has crashed because a write failed.
    Missed,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum State {
    Running(Box<Node>),
    /// Paused; inputs are queued.
    Paused(Box<Node>, Vec<Input>),
    Down,
}

/// Synced records, and those that only the page cache has.
#[derive(Debug, Clone, Default)]
struct SimDisk {
    platter: BTreeMap<RecordId, Record>,
    /// Unsynced records, in the order of writing, which is also the order of syncing.
    written: VecDeque<(RecordId, Record)>,
    /// Number of records synced.
    safe: u64,
}

impl Disk for SimDisk {
    fn records(&self) -> impl Iterator<Item = (RecordId, Record)> {
        self.platter.iter().map(|(slot, record)| (*slot, record.clone()))
    }
}

/// Hosts of one cluster with equal hashes have equal futures.
impl Hash for Host {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.id.hash(state);
        self.state.hash(state);
        self.incarnation.hash(state);
        self.disk.platter.hash(state);
        self.disk.written.hash(state);
        self.clock_offset.hash(state);
        self.space.hash(state);
    }
}

impl Host {
    pub(crate) fn new(id: NodeId, config: Arc<Configuration>, timeout: Nanos) -> Self {
        let (state, disk) = (State::Down, SimDisk::default());
        Self {
            id,
            config,
            timeout,
            state,
            incarnation: 0,
            disk,
            backup: BTreeMap::new(),
            clock_offset: 0,
            timestamps: None,
            disk_slowness: 1,
            space: Space::Free,
        }
    }

    pub(crate) fn is_down(&self) -> bool {
        matches!(self.state, State::Down)
    }

    /// The node, if it is running.
    pub(crate) fn node(&self) -> Option<&Node> {
        match &self.state {
            State::Running(node) => Some(node),
            State::Paused(..) | State::Down => None,
        }
    }

    /// The role and the log of the node, unless it is down or its protocol has no leader.
    pub(crate) fn log_status(&self) -> Option<LogStatus> {
        match &self.state {
            State::Running(node) | State::Paused(node, _) => node.log_status(),
            State::Down => None,
        }
    }

    /// The queued inputs of a paused node.
    pub(crate) fn arrived(&self) -> Option<&[Input]> {
        match &self.state {
            State::Paused(_, arrived) => Some(arrived),
            State::Running(_) | State::Down => None,
        }
    }

    /// Number of unsynced records.
    pub(crate) fn unsynced(&self) -> usize {
        self.disk.written.len()
    }

    /// The time of a clock without skew.
    pub(crate) fn true_clock(now: Nanos) -> Nanos {
        now + EPOCH as Nanos
    }

    /// The next requests are those of this group of clients.
    pub(crate) fn serve(&mut self, group: ClientGroup) {
        self.timestamps = group.timestamps;
        if let State::Running(node) = &mut self.state {
            node.serve(group);
        }
    }

    fn clock(&self, now: Nanos) -> Nanos {
        // The only clock that counts is the one that stamps writes.
        let is_skewed = self.clock_offset != 0
            && self.timestamps.unwrap_or(self.config.timestamps()).can_be_skewed();
        (now as i64 + EPOCH + if is_skewed { self.clock_offset } else { 0 }).max(0) as Nanos
    }

    /// Gives the node an input; a paused node handles it on resume.
    pub(crate) fn handle(&mut self, now: Nanos, mut input: Input, effects: &mut Vec<Effect>) {
        self.handle_in_place(now, &mut input, effects);
    }

    /// Like [`Self::handle`], for an input that is of no use afterwards.
    #[inline]
    pub(crate) fn handle_in_place(
        &mut self,
        now: Nanos,
        input: &mut Input,
        effects: &mut Vec<Effect>,
    ) {
        let clock = self.clock(now);
        match &mut self.state {
            State::Running(node) => node.handle_in_place(clock, input, effects),
            State::Paused(_, waiting) => waiting.push(input.take()),
            State::Down => {}
        }
    }

    /// Writes a record to the page cache. Returns its sequence number.
    #[inline]
    pub(crate) fn write(&mut self, slot: RecordId, record: Record) -> u64 {
        self.disk.written.push_back((slot, record));
        self.disk.safe + self.disk.written.len() as u64
    }

    /// Syncs the oldest unsynced record, if its sequence number is at most `number`.
    #[inline]
    pub(crate) fn sync(&mut self, number: u64) -> Option<(RecordId, Record)> {
        if self.disk.safe >= number { None } else { self.sync_next() }
    }

    /// Syncs the oldest unsynced record.
    #[inline]
    pub(crate) fn sync_next(&mut self) -> Option<(RecordId, Record)> {
        let (slot, record) = self.disk.written.pop_front()?;
        self.disk.safe += 1;
        match self.disk.platter.get_mut(&slot) {
            Some(older) => older.clone_from(&record),
            None => _ = self.disk.platter.insert(slot, record.clone()),
        }
        Some((slot, record))
    }

    /// Crashes the node. Unsynced writes survive a process crash and are lost in a power failure
    /// (`lose_unsynced`). False if it is already down.
    pub(crate) fn crash(&mut self, lose_unsynced: bool) -> bool {
        if self.is_down() {
            return false;
        }
        if !lose_unsynced {
            while self.sync_next().is_some() {}
        }
        self.disk.written.clear();
        self.incarnation += 1;
        self.state = State::Down;
        true
    }

    /// Crashes the node and wipes its disk. False if it is already down.
    pub(crate) fn wipe(&mut self) -> bool {
        let has_run = self.crash(true);
        if has_run {
            self.disk.platter.clear();
        }
        has_run
    }

    /// Starts a node from its disk. False if it is not down.
    pub(crate) fn start(&mut self, now: Nanos, effects: &mut Vec<Effect>) -> bool {
        if !self.is_down() {
            return false;
        }
        let node_context = NodeContext {
            id: self.id,
            config: Arc::clone(&self.config),
            timeout: self.timeout,
            incarnation: self.incarnation,
        };
        if self.space == Space::Missed {
            self.space = Space::Full;
        }
        let node = Node::start(node_context, self.clock(now), &self.disk, effects);
        self.state = State::Running(Box::new(node));
        true
    }

    /// Pauses the node. False if it is not running.
    pub(crate) fn pause(&mut self) -> bool {
        match std::mem::replace(&mut self.state, State::Down) {
            State::Running(node) => {
                self.state = State::Paused(node, Vec::new());
                true
            }
            other => {
                self.state = other;
                false
            }
        }
    }

    /// Resumes a paused node. Returns the queued inputs; `None` if it is not paused.
    pub(crate) fn resume(&mut self) -> Option<Vec<Input>> {
        match std::mem::replace(&mut self.state, State::Down) {
            State::Paused(node, waiting) => {
                self.state = State::Running(node);
                Some(waiting)
            }
            other => {
                self.state = other;
                None
            }
        }
    }

    /// Sets the clock skew. False if unchanged.
    pub(crate) fn set_clock_offset(&mut self, offset: i64) -> bool {
        std::mem::replace(&mut self.clock_offset, offset) != offset
    }

    /// Sets the factor on the latency of a sync. False if unchanged.
    pub(crate) fn set_disk_slowness(&mut self, slowness: u32) -> bool {
        std::mem::replace(&mut self.disk_slowness, slowness) != slowness
    }

    /// Fills the disk. False if it is already full.
    pub(crate) fn fill_disk(&mut self) -> bool {
        let was_free = self.space == Space::Free;
        if was_free {
            self.space = Space::Full;
        }
        was_free
    }

    pub(crate) fn is_disk_full(&self) -> bool {
        self.space != Space::Free
    }

    /// Whether handling this input needs a write, which fails on a disk that [is full](Self::is_disk_full).
    pub(crate) fn misses_space(&mut self, now: Nanos, input: &Input) -> bool {
        let State::Running(node) = &self.state else { return false };
        let mut effects = Vec::new();
        node.clone().handle(self.clock(now), input.clone(), &mut effects);
        let misses = effects.iter().any(|effect| matches!(effect, Effect::Persist { .. }));
        if misses {
            self.space = Space::Missed;
        }
        misses
    }

    /// Frees disk space. Returns whether the disk was full, and whether the node has to be restarted.
    pub(crate) fn free_disk(&mut self) -> (bool, bool) {
        let before = std::mem::replace(&mut self.space, Space::Free);
        (before != Space::Free, before == Space::Missed)
    }
}

/// What the tools of an operator do to the disk.
impl Host {
    fn contents(&self) -> BTreeMap<RecordId, Record> {
        let mut contents = self.disk.platter.clone();
        contents.extend(self.disk.written.iter().cloned());
        contents
    }

    /// The registers, synced or not, if the protocol has timestamps.
    pub(crate) fn registers(&self) -> impl Iterator<Item = (Key, Stored)> + use<> {
        self.contents()
            .into_iter()
            .filter_map(|(slot, record)| Some((slot.number as Key, record.register(slot)?)))
    }

    pub(crate) fn has_expired(&self, stored: Stored, now: Nanos) -> bool {
        stored.is_expired(&self.config, self.clock(now))
    }

    /// Replaces a register durably.
    pub(crate) fn overwrite(&mut self, key: Key, stored: Stored) {
        let (slot, record) = (
            RecordId { kind: 0, number: key.into() },
            Record::of_register(self.config.protocol, stored),
        );
        // A later sync must not bring the old content back.
        self.disk
            .written
            .iter_mut()
            .filter(|(own, _)| *own == slot)
            .for_each(|(_, old)| old.clone_from(&record));
        self.disk.platter.insert(slot, record.clone());
        if let State::Running(node) | State::Paused(node, _) = &mut self.state {
            node.overwrite(key, record);
        }
    }

    /// False if the node is down.
    pub(crate) fn purge_tombstones(&mut self, now: Nanos) -> bool {
        for (key, stored) in self.registers() {
            if self.has_expired(stored, now) && !self.is_down() {
                self.overwrite(key, Stored::default());
            }
        }
        !self.is_down()
    }

    pub(crate) fn back_up(&mut self) {
        self.backup = self.contents();
    }

    /// The node must be down.
    pub(crate) fn restore(&mut self) {
        self.disk.platter.clone_from(&self.backup);
    }

    /// The node must be down.
    pub(crate) fn erase(&mut self) {
        self.disk.platter.clear();
    }

    pub(crate) fn reconfigure(&mut self, config: &Arc<Configuration>) {
        self.config = Arc::clone(config);
        if let State::Running(node) | State::Paused(node, _) = &mut self.state {
            node.reconfigure(Arc::clone(config));
        }
    }
}
