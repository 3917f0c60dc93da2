//! Anti-entropy: replicas periodically compare their registers and repair differences, independently of reads (Demers
//! et al., "Epidemic algorithms for replicated database maintenance", PODC 1987). They compare hash trees (Merkle, "A
//! digital signature based on a conventional encryption function", CRYPTO 1987), as Dynamo does: equal replicas need
//! one message, and a single different register is found in one descent.

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::replica::RegisterState;
use super::{Key, NodeId};

/// Children per branch.
const CHILDREN: u32 = 16;
/// The level of the leaves.
const LEVELS: u32 = 3;
const LEAVES: u32 = CHILDREN.pow(LEVELS);

/// A node of the tree: the root is the only one at level 0, leaves are at level [`LEVELS`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(super) struct Branch {
    level: u32,
    place: u32,
}

impl Branch {
    const ROOT: Self = Self { level: 0, place: 0 };

    /// Spreads registers evenly over the leaves.
    fn leaf_of(key: Key) -> Self {
        let place = key.wrapping_mul(0x9e37_79b9) >> (u32::BITS - LEAVES.ilog2());
        Self { level: LEVELS, place }
    }

    fn parent(self) -> Option<Self> {
        let level = self.level.checked_sub(1)?;
        Some(Self { level, place: self.place / CHILDREN })
    }

    fn children(self) -> impl Iterator<Item = Self> {
        let (level, first) = (self.level + 1, self.place * CHILDREN);
        (first..first + CHILDREN).map(move |place| Self { level, place })
    }
}

/// Messages between replicas.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum Message<H> {
    /// The digest of all registers.
    Root(u64),
    /// The digests of the children of a branch that differs.
    Children { branch: Branch, digests: Vec<u64> },
    /// The registers of a leaf that differs. If `is_request`, the receiver answers with its newer ones.
    Leaf { leaf: Branch, registers: Vec<(Key, H)>, is_request: bool },
}

impl<H> Message<H> {
    /// The kind of message, for scripts.
    pub(super) fn kind(&self) -> &'static str {
        match self {
            Self::Root(_) => "root",
            Self::Children { .. } => "children",
            Self::Leaf { .. } => "leaf",
        }
    }
}

/// The result of handling a message.
#[derive(Debug)]
pub(super) struct Response<H> {
    /// Newer registers, to be merged.
    pub(super) newer: Vec<(Key, H)>,
    /// Replies to the sender.
    pub(super) replies: Vec<Message<H>>,
}

/// The hash tree of a replica.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Default)]
pub(super) struct Entropy {
    /// The digests of registers, by leaf.
    registers: BTreeMap<u32, BTreeMap<Key, u64>>,
    /// The digests of branches that are not empty.
    digests: BTreeMap<Branch, u64>,
    /// The number of comparisons so far.
    rounds: u64,
}

impl Entropy {
    /// Updates the tree after a register has changed.
    pub(super) fn changed(&mut self, key: Key, state: &impl Hash) {
        let leaf = Branch::leaf_of(key);
        let registers = self.registers.entry(leaf.place).or_default();
        registers.insert(key, digest(state));
        let of_leaf = digest(registers);
        self.digests.insert(leaf, of_leaf);
        let mut branch = leaf;
        while let Some(parent) = branch.parent() {
            let of_parent = digest(&self.children(parent));
            self.digests.insert(parent, of_parent);
            branch = parent;
        }
    }

    /// The next replica to compare with, in turn; `None` if there is no other.
    pub(super) fn next_peer(&mut self, id: NodeId, n: u16) -> Option<NodeId> {
        let others = u64::from(n.checked_sub(1).filter(|others| *others > 0)?);
        let step = 1 + self.rounds % others;
        self.rounds += 1;
        Some(((u64::from(id) + step) % u64::from(n)) as NodeId)
    }

    /// The first message of a comparison.
    pub(super) fn begin<H>(&self) -> Message<H> {
        Message::Root(self.digest(Branch::ROOT))
    }

    /// Handles a message, for a replica with these registers.
    pub(super) fn handle<H: RegisterState>(
        &self,
        message: Message<H>,
        state: impl Fn(Key) -> H,
    ) -> Response<H> {
        let mut response = Response { newer: Vec::new(), replies: Vec::new() };
        match message {
            Message::Root(digest) => {
                if digest != self.digest(Branch::ROOT) {
                    response.replies.push(self.below(Branch::ROOT, state));
                }
            }
            Message::Children { branch, digests } => {
                let differ = branch.children().zip(digests);
                let differ = differ.filter(|(child, digest)| self.digest(*child) != *digest);
                response.replies.extend(differ.map(|(child, _)| self.below(child, &state)));
            }
            Message::Leaf { leaf, registers: theirs, is_request } => {
                let theirs: BTreeMap<Key, H> = theirs.into_iter().collect();
                let mut newer = Vec::new();
                let mine = self.registers.get(&leaf.place).into_iter().flat_map(BTreeMap::keys);
                for key in mine.filter(|key| !theirs.contains_key(key)) {
                    newer.push((*key, state(*key)));
                }
                for (key, theirs) in theirs {
                    let mine = state(key);
                    let mut both = mine.clone();
                    both.merge(&theirs);
                    if both != theirs {
                        newer.push((key, both.clone()));
                    }
                    if both != mine {
                        response.newer.push((key, theirs));
                    }
                }
                if is_request && !newer.is_empty() {
                    response.replies.push(Message::Leaf {
                        leaf,
                        registers: newer,
                        is_request: false,
                    });
                }
            }
        }
        response
    }

    /// The message about a branch that differs.
    fn below<H>(&self, branch: Branch, state: impl Fn(Key) -> H) -> Message<H> {
        if branch.level < LEVELS {
            return Message::Children { branch, digests: self.children(branch) };
        }
        let keys = self.registers.get(&branch.place).into_iter().flat_map(BTreeMap::keys);
        let registers = keys.map(|key| (*key, state(*key))).collect();
        Message::Leaf { leaf: branch, registers, is_request: true }
    }

    fn digest(&self, branch: Branch) -> u64 {
        self.digests.get(&branch).copied().unwrap_or(0)
    }

    fn children(&self, branch: Branch) -> Vec<u64> {
        branch.children().map(|child| self.digest(child)).collect()
    }
}

/// The first 64 bits of a SHA-256 digest.
fn digest(of: &impl Hash) -> u64 {
    let mut hasher = Hashed(Sha256::new());
    of.hash(&mut hasher);
    hasher.finish()
}

struct Hashed(Sha256);

impl Hasher for Hashed {
    fn write(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    fn finish(&self) -> u64 {
        let digest = self.0.clone().finalize();
        digest.iter().take(8).fold(0, |number, byte| number << 8 | u64::from(*byte))
    }
}

#[cfg(test)]
mod tests {
    use super::super::version::Stored;
    use super::*;

    /// A replica and its tree.
    #[derive(Default)]
    struct Replica {
        registers: BTreeMap<Key, Stored>,
        entropy: Entropy,
    }

    impl Replica {
        fn of(keys: std::ops::Range<Key>) -> Self {
            let mut replica = Self::default();
            keys.for_each(|key| replica.hold(key, 1));
            replica
        }

        fn hold(&mut self, key: Key, counter: u64) {
            self.merge(key, Stored::new(counter, 0, i64::from(key)));
        }

        fn merge(&mut self, key: Key, stored: Stored) {
            let state = self.registers.entry(key).or_default();
            state.merge(&stored);
            self.entropy.changed(key, state);
        }

        fn handle(&mut self, message: Message<Stored>) -> Vec<Message<Stored>> {
            let state = |key| self.registers.get(&key).copied().unwrap_or_default();
            let response = self.entropy.handle(message, state);
            response.newer.into_iter().for_each(|(key, stored)| self.merge(key, stored));
            response.replies
        }
    }

    /// Lets one replica compare with another. Returns the kind and the number of registers of each message.
    fn compare(one: &mut Replica, other: &mut Replica) -> Vec<(&'static str, usize)> {
        let mut said = Vec::new();
        let mut on_the_way = vec![(true, one.entropy.begin())];
        while let Some((to_other, message)) = on_the_way.pop() {
            let registers = match &message {
                Message::Leaf { registers, .. } => registers.len(),
                Message::Root(_) | Message::Children { .. } => 0,
            };
            said.push((message.kind(), registers));
            let answers = if to_other { other.handle(message) } else { one.handle(message) };
            on_the_way.extend(answers.into_iter().map(|answer| (!to_other, answer)));
        }
        said
    }

    #[test]
    fn replicas_that_hold_the_same_find_out_by_one_message() {
        let (mut one, mut other) = (Replica::of(0..10_000), Replica::of(0..10_000));
        assert_eq!(compare(&mut one, &mut other), [("root", 0)]);
        assert_eq!(compare(&mut Replica::default(), &mut Replica::default()), [("root", 0)]);
    }

    #[test]
    fn one_register_that_differs_is_found_on_one_way_down() {
        let (mut one, mut other) = (Replica::of(0..1_000), Replica::of(0..1_000));
        for (key, other_is_newer) in [(0, false), (577, true), (999, false)] {
            let newer = if other_is_newer { &mut other } else { &mut one };
            newer.hold(key, 2);
            let said = compare(&mut one, &mut other);
            let way_down = ["root", "children", "children", "children", "leaf"];
            let kinds: Vec<&str> = said.iter().map(|(kind, _)| *kind).collect();
            assert_eq!(kinds[..5], way_down, "register {key}");
            // The answer has only stale registers, and there is none if the asker had the newer one.
            let answers: Vec<usize> = said[5..].iter().map(|(_, registers)| *registers).collect();
            let speaker_is_newer = !other_is_newer;
            assert_eq!(answers, if speaker_is_newer { vec![] } else { vec![1] }, "register {key}");
            assert_eq!(one.registers, other.registers);
            assert_eq!(compare(&mut one, &mut other), [("root", 0)]);
        }
    }

    #[test]
    fn whatever_differs_is_mended_on_both_sides() {
        let (mut one, mut other) = (Replica::of(0..600), Replica::of(300..900));
        (400..420).for_each(|key| one.hold(key, 2));
        (410..430).for_each(|key| other.hold(key, 3));
        compare(&mut one, &mut other);
        assert_eq!(one.registers.len(), 900);
        assert_eq!(one.registers, other.registers);
        assert_eq!(one.registers[&415].version.counter, 3);
    }

    #[test]
    fn the_tree_says_what_is_held_and_not_how_it_came_to_be() {
        let (mut one, mut other) = (Replica::default(), Replica::default());
        (0..50).for_each(|key| one.hold(key, 1));
        (0..50).rev().for_each(|key| other.hold(key, 1));
        assert_eq!(one.entropy, other.entropy);
        one.hold(7, 2);
        assert_ne!(one.entropy.digest(Branch::ROOT), other.entropy.digest(Branch::ROOT));
    }

    #[test]
    fn every_other_replica_has_its_turn() {
        let mut entropy = Entropy::default();
        let peers: Vec<Option<NodeId>> = (0..4).map(|_| entropy.next_peer(2, 4)).collect();
        assert_eq!(peers, [Some(3), Some(0), Some(1), Some(3)]);
        assert_eq!(entropy.next_peer(0, 1), None);
    }
}
