//! Decides the history of one key without a search, if its gets show how their strings were made.
//!
//! Each [block](super::blocks) with gets starts with a put, except the one that grew from the initial string. So that
//! one comes first, and any order of the others is legal. It remains to respect real time, as with the zones of a
//! register (Gibbons and Korach, "Testing shared memories", SIAM Journal on Computing 26(4), 1997).

use super::KvOp;
use super::blocks::{Block, Calls, Doubt, Member, Suspects, blocks};
use crate::model::VersionOrder;

/// A linearization or a contradiction; `None` if the gets leave too much open.
pub(super) fn decide(calls: &Calls) -> Option<VersionOrder> {
    let is_get = |op: &u32| matches!(calls[*op as usize].op.0, KvOp::Get(_));
    let get_count = (0..calls.len() as u32).filter(is_get).count();
    for doubt in [Doubt::Omit, Doubt::Choose] {
        match blocks(calls, doubt).and_then(|blocks| in_real_time(calls, blocks)) {
            Ok(order) if order.iter().copied().filter(is_get).count() == get_count => {
                return Some(VersionOrder::Linearization(with_empty_appends(calls, order)));
            }
            Err(suspects) if doubt == Doubt::Omit => {
                return Some(VersionOrder::Contradiction(suspects));
            }
            Ok(_) | Err(_) => {}
        }
    }
    None
}

/// Orders the blocks so that no operation comes after one that was called after its return.
fn in_real_time<'c>(calls: &Calls, mut blocks: Vec<Block<'c>>) -> Result<Vec<u32>, Suspects> {
    let of = |member: &Member| &calls[member.op as usize];
    let bounds = |block: &Block<'c>| {
        let first_return = block.members.iter().copied().min_by_key(|member| of(member).ret);
        let last_call = block.members.iter().copied().max_by_key(|member| of(member).call);
        first_return.zip(last_call).expect("the block is not empty")
    };
    // A block must precede another if its first return precedes the other's last call. Unless the converse holds too,
    // which no order can satisfy, the sum of these two positions is then less than that of the other block.
    blocks[1..].sort_by_cached_key(|block| {
        let (first_return, last_call) = bounds(block);
        u64::from(of(&first_return).ret) + u64::from(of(&last_call).call)
    });
    let mut order = Vec::with_capacity(calls.len());
    // The operation so far that was called last, and its block.
    let mut latest: Option<(Member, usize)> = None;
    for (number, block) in blocks.iter().enumerate() {
        for member in &block.members {
            match latest {
                Some((before, other)) if of(member).ret < of(&before).call => {
                    let mut members = vec![*member, before];
                    if other != number && other > 0 {
                        members.extend([bounds(&blocks[other]).0, bounds(block).1]);
                    }
                    let values = members.iter().filter_map(|member| member.last);
                    return Err(&block.suspects(values) | &blocks[other].suspects([]));
                }
                Some((before, _)) if of(member).call < of(&before).call => {}
                _ => latest = Some((*member, number)),
            }
            order.push(member.op);
        }
    }
    Ok(order)
}

/// Appends of nothing are legal anywhere. Each goes before the first operation that was called after it.
fn with_empty_appends(calls: &Calls, order: Vec<u32>) -> Vec<u32> {
    let empty = (0..calls.len() as u32).filter(|op| calls[*op as usize].op.0.is_empty_append());
    let (mut empty, mut all) = (empty.peekable(), Vec::with_capacity(calls.len()));
    for op in order {
        all.extend(std::iter::from_fn(|| empty.next_if(|empty| *empty < op)));
        all.push(op);
    }
    all.extend(empty);
    all
}
