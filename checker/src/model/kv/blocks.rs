//! Groups the operations of one key into blocks.
//!
//! The gets that stem from one put show a chain of appends. The put, these appends and the gets between them form a
//! block: its order is fixed, and no other write can take effect within it. A write that no get shows is a block of its
//! own.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::KvOp;
use super::origin::{Origin, Pieces};
use super::writers::Writers;
use crate::call::{Call, OPEN};
use crate::value::Value;

/// The operations of one key with their origins, in the order of their calls.
pub(super) type Calls<'c> = [Call<(&'c KvOp, &'c Origin)>];
/// Values to which the history can be restricted so that it stays invalid.
pub(super) type Suspects = BTreeSet<Value>;

/// What to do if a get may show any of several equal writes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Doubt {
    /// Leave the get out. The blocks are then part of every linearization, so a contradiction among them is real.
    Omit,
    /// Take a likely write. A contradiction then proves nothing, but a linearization still does.
    Choose,
}

/// An operation in a block.
#[derive(Clone, Copy)]
pub(super) struct Member<'c> {
    pub(super) op: u32,
    /// The value that was written last once the operation has taken effect. It fixes the place in the block.
    pub(super) last: Option<&'c str>,
}

/// Operations that take effect in this order, with no other write between them.
#[derive(Default)]
pub(super) struct Block<'c> {
    pub(super) members: Vec<Member<'c>>,
    /// The values that show which put the gets stem from.
    pub(super) reasons: Vec<&'c str>,
}

impl Block<'_> {
    /// The values that prove that the block holds these values where it does.
    pub(super) fn suspects<'v>(&self, values: impl IntoIterator<Item = &'v str>) -> Suspects {
        let reasons = self.reasons.iter().map(|value| Value::text(value));
        values.into_iter().map(Value::text).chain(reasons).collect()
    }
}

/// All operations that must take effect, except for empty appends and for gets whose writes are not known. The first
/// block grew from the initial string, and only it may be empty.
pub(super) fn blocks<'c>(calls: &Calls<'c>, doubt: Doubt) -> Result<Vec<Block<'c>>, Suspects> {
    let mut builder = Builder::new(calls, doubt);
    let mut gets = Vec::new();
    for (op, call) in (0..).zip(calls) {
        match call.op {
            (KvOp::Get(text), Origin::Only(pieces)) => gets.extend(builder.get(op, text, pieces)?),
            (KvOp::Get(text), Origin::Nowhere(_)) => return Err([Value::text(text)].into()),
            _ => {}
        }
    }
    gets.sort_unstable_by_key(|get| (get.put, get.ends.len(), get.op));
    let initial_count = gets.partition_point(|get| get.put.is_none());
    builder.add_chain(&gets[..initial_count])?;
    for gets in gets[initial_count..].chunk_by(|a, b| a.put == b.put) {
        builder.add_chain(gets)?;
    }
    let Builder { mut blocks, block_of, .. } = builder;
    for ((op, call), block) in (0..).zip(calls).zip(block_of) {
        let last = call.op.0.written();
        if last.is_some() && block.is_none() && call.ret != OPEN && !call.op.0.is_empty_append() {
            blocks.push(Block { members: vec![Member { op, last }], reasons: Vec::new() });
        }
    }
    Ok(blocks)
}

/// A get whose put is known.
struct Get<'c> {
    op: u32,
    text: &'c str,
    /// `None` if the string grew from the initial one.
    put: Option<u32>,
    /// The length of the put.
    start: usize,
    /// The offset at which each append ends.
    ends: Cow<'c, [usize]>,
    /// The values that show that it is this put.
    reasons: [Option<&'c str>; 4],
}

impl<'c> Get<'c> {
    fn append(&self, index: usize) -> &'c str {
        let start = index.checked_sub(1).map_or(self.start, |before| self.ends[before]);
        &self.text[start..self.ends[index]]
    }

    /// The first appends in which this get and a longer one of the same put differ.
    fn fork(&self, longer: &Self) -> Option<[&'c str; 2]> {
        if longer.text.starts_with(self.text) && longer.ends.starts_with(&self.ends) {
            return None;
        }
        (0..self.ends.len()).map(|i| [self.append(i), longer.append(i)]).find(|[a, b]| a != b)
    }
}

struct Builder<'a, 'c> {
    calls: &'a Calls<'c>,
    doubt: Doubt,
    puts: Writers<'c>,
    appends: Writers<'c>,
    /// The return of each put, in order, with the put that was called last of those that have returned by then.
    returns: Vec<(u32, u32)>,
    blocks: Vec<Block<'c>>,
    /// The block of each write that a get shows.
    block_of: Vec<Option<usize>>,
    candidates: Vec<u32>,
}

impl<'a, 'c> Builder<'a, 'c> {
    fn new(calls: &'a Calls<'c>, doubt: Doubt) -> Self {
        let (mut puts, mut appends) = (Writers::default(), Writers::default());
        let mut returns = Vec::new();
        for (op, call) in (0..).zip(calls) {
            match call.op.0 {
                KvOp::Put(new) => {
                    puts.add(new, op, call);
                    returns.push((call.ret, op));
                }
                KvOp::Append(end) => appends.add(end, op, call),
                KvOp::Get(_) => {}
            }
        }
        returns.sort_unstable();
        for index in 1..returns.len() {
            returns[index].1 = returns[index].1.max(returns[index - 1].1);
        }
        let (blocks, block_of) = (Vec::new(), vec![None; calls.len()]);
        Self { calls, doubt, puts, appends, returns, blocks, block_of, candidates: Vec::new() }
    }

    /// Finds the put that a get stems from: one that no other put replaced before the get was called, and that was
    /// called before the appends that the get shows had returned.
    fn get(
        &mut self,
        op: u32,
        text: &'c str,
        pieces: &'c Pieces,
    ) -> Result<Option<Get<'c>>, Suspects> {
        let ends = Cow::Borrowed(&*pieces.ends);
        let mut get = Get { op, text, put: None, start: 0, ends, reasons: [None; 4] };
        // Without its first append, the string could be taken for a put of a later one.
        get.reasons[3] = pieces.appends(text).next().filter(|_| pieces.put.unwrap_or(0) == 0);
        let Some(value) = pieces.put(text) else { return Ok(Some(get)) };
        let Call { call, ret, .. } = self.calls[op as usize];
        let returned = &self.returns[..self.returns.partition_point(|(ret, _)| *ret < call)];
        let latest = returned.last().map(|(_, put)| &self.calls[*put as usize]);
        let from = latest.map_or(0, |put| put.call);
        let mut is_all = self.puts.between(value, (from, ret), &mut self.candidates);
        if self.candidates.len() > 1 || !is_all {
            let returns = |end| Some((self.appends.last_return(end, ret)?, end));
            if let Some((to, end)) = pieces.appends(text).filter_map(returns).min() {
                is_all = self.puts.between(value, (from, to.min(ret)), &mut self.candidates);
                get.reasons[2] = Some(end);
            }
        }
        let may_be_initial = pieces.or_initial && latest.is_none();
        let count = self.candidates.len() + usize::from(may_be_initial);
        let is_reason = count == 0 || pieces.or_initial || self.puts.is_repeated(value);
        get.reasons[0] = Some(value);
        get.reasons[1] = latest.filter(|_| is_reason).and_then(|put| put.op.0.written());
        match (count, is_all) {
            (0, true) => return Err(get.reasons.into_iter().flatten().map(Value::text).collect()),
            (1, true) => {}
            (1.., _) if self.doubt == Doubt::Choose => {}
            _ => return Ok(None),
        }
        get.put = self.candidates.first().copied();
        if get.put.is_some() {
            get.start = value.len();
        } else if !value.is_empty() {
            get.ends.to_mut().insert(0, value.len());
        }
        Ok(Some(get))
    }

    /// Adds the block of the gets that stem from one put, the shortest first.
    fn add_chain(&mut self, gets: &[Get<'c>]) -> Result<(), Suspects> {
        let mut reasons: Vec<&str> = gets.iter().flat_map(|get| get.reasons).flatten().collect();
        reasons.sort_unstable();
        reasons.dedup();
        let (calls, mut block) = (self.calls, Block { members: Vec::new(), reasons });
        let Some(longest) = gets.last() else {
            self.blocks.push(block);
            return Ok(());
        };
        if let Some(values) = gets.iter().find_map(|get| get.fork(longest)) {
            return Err(block.suspects(values));
        }
        let mut first_returns: Vec<u32> = gets.iter().map(|g| calls[g.op as usize].ret).collect();
        for index in (1..gets.len()).rev() {
            first_returns[index - 1] = first_returns[index - 1].min(first_returns[index]);
        }
        // An append takes effect after the put and the gets that lack it, and before the gets that show it.
        let mut from = longest.put.map_or(0, |put| calls[put as usize].call);
        // A write between these positions cannot take effect outside the block, so it is the likeliest choice.
        let first = longest.put.map_or(0, |put| calls[put as usize].ret.min(first_returns[0]));
        let end = gets.iter().map(|get| calls[get.op as usize].call).max().unwrap_or(0);
        let rank = |op: &u32| {
            let Call { call, ret, .. } = calls[*op as usize];
            (call < first || ret > end, ret, *op)
        };
        let (mut write, mut next) = (longest.put, 0);
        for count in 0.. {
            let last = write.and_then(|op| calls[op as usize].op.0.written());
            if let Some(op) = write {
                if let Some(other) = self.block_of[op as usize].replace(self.blocks.len()) {
                    let other = self.blocks.get(other).map(|other| other.suspects([]));
                    return Err(&block.suspects(last) | &other.unwrap_or_default());
                }
                block.members.push(Member { op, last });
                // That holds in any case, but a counterexample would have to name this value too.
                if self.doubt == Doubt::Choose {
                    from = from.max(calls[op as usize].call);
                }
            }
            while let Some(get) = gets.get(next).filter(|get| get.ends.len() == count) {
                block.members.push(Member { op: get.op, last });
                from = from.max(calls[get.op as usize].call);
                next += 1;
            }
            let Some(to) = first_returns.get(next) else { break };
            let value = longest.append(count);
            let is_all = self.appends.between(value, (from, *to), &mut self.candidates);
            write = match (&self.candidates[..], is_all, self.doubt) {
                ([], true, _) => return Err(block.suspects([value])),
                ([only], true, _) => Some(*only),
                (_, _, Doubt::Omit) => None,
                (several, _, Doubt::Choose) => {
                    let free = several.iter().filter(|op| self.block_of[**op as usize].is_none());
                    free.copied().min_by_key(rank)
                }
            };
            if write.is_none() {
                break;
            }
        }
        self.blocks.push(block);
        Ok(())
    }
}
