//! The driver of a joint change, which copies the registers of the old members to the new ones.

use std::collections::BTreeMap;

use super::stage::{Stage, is_majority};
use super::{Drive, Members, Message, Register};
use crate::protocol::prelude::*;

impl Members {
    /// Sends the current request to all members that have not answered it.
    pub(super) fn drive(&mut self, cx: &mut Context<'_, Self>) {
        let first = || Drive::Collecting { from: NodeSet::EMPTY, held: BTreeMap::new() };
        let drive = self.drive.get_or_insert_with(first);
        let (members, answered, message) = match drive {
            Drive::Collecting { from, .. } => {
                (cx.config().own.members.members, *from, Message::Collect)
            }
            Drive::Keeping { by, held } => {
                (cx.config().own.members.after(), *by, Message::Transfer(held.clone()))
            }
        };
        let silent = members.iter().filter(|member| !answered.contains(*member)).collect();
        cx.send_each(silent, &message);
    }

    pub(super) fn collected(
        &mut self,
        member: NodeId,
        all: Vec<Register>,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(Drive::Collecting { from, held }) = &mut self.drive else { return };
        from.insert(member);
        for (key, stored) in all {
            let latest = held.entry(key).or_default();
            *latest = stored.max(*latest);
        }
        if is_majority(*from, cx.config().own.members.members) {
            let held = std::mem::take(held).into_iter().collect();
            self.drive = Some(Drive::Keeping { by: NodeSet::EMPTY, held });
            self.drive(cx);
        }
    }

    pub(super) fn transferred(&mut self, member: NodeId, cx: &mut Context<'_, Self>) {
        let Some(Drive::Keeping { by, .. }) = &mut self.drive else { return };
        by.insert(member);
        if is_majority(*by, cx.config().own.members.after()) {
            self.enter(Stage::New, cx);
            let others = Stage::Joint.members(cx.config()).without(cx.id());
            for node in others.iter() {
                self.send_once_synced(node, Message::LaterStage { stage: Stage::New }, cx);
            }
        }
    }
}
