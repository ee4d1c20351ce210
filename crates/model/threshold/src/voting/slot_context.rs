//! What the handlers of a log with [`SlotVotes`] can do beside the others.

use alloc::vec::Vec;

use quorate_kernel::Ballot;
use quorate_problems::{LogOutput, ReplicatedLog};

use super::context::{VotingContext, VotingHandlers};
use super::dialogue;
use super::index::Index;
use super::marked_slot::{Held, Place, Span};
use super::replica::WithLog;
use super::slot_questions;
use super::slots::{Acceptors, Chosen, Proposal, Proposals, ProposalsData, SlotVotes};
use super::symbols::{Meaning, refuse_shared_parts};
use crate::formula::Threshold;

/// Makes the message for one slot. It is no closure, because one could count its calls.
type MessageOfSlot<H> = fn(&H, Index, Proposal) -> <H as VotingHandlers>::Message;

impl<H> VotingContext<'_, H>
where
    H: VotingHandlers<Problem = ReplicatedLog, Stable: WithLog<Log = SlotVotes>>,
{
    /// Returns the last slot in which this process has voted, or 0. A proof knows nothing of it,
    /// and so need not run the step once for each content of the disk.
    pub fn last_voted_slot(&self) -> Index {
        if dialogue::is_in_proof() {
            return Index::of(Meaning::Unknown);
        }
        self.log().last_slot()
    }

    /// Returns the last of the consecutive slots after `after` that each have so many acceptors, or
    /// else `after`. It forgets the acceptors of those slots.
    pub fn accepted_through(
        &self,
        acceptors: &mut Acceptors,
        after: Index,
        threshold: &Threshold,
    ) -> Index {
        // A proof keeps the acceptors, since it may miss a quorum in any case.
        if dialogue::is_in_proof() {
            if after.span().reaches_marked() {
                return Index::of(Meaning::Span(Span::FROM_MARKED));
            }
            return slot_questions::index_of_quorum(acceptors.register(), threshold);
        }

        let needed = threshold.in_group(self.host.group());
        let mut last = after.real;
        while let Some(next) = last.checked_add(1)
            && acceptors.real.get(&next).is_some_and(|voters| voters.len() >= needed)
        {
            acceptors.real.remove(&next);
            last = next;
        }
        last.into()
    }

    /// Takes some proposals for chosen, as this process has learned in a ballot. It applies those
    /// that continue `chosen`, and adds them to it. A command that is chosen again is a no-op.
    pub fn learn(&mut self, chosen: &mut Chosen, proposals: &Proposals, ballot: Ballot) {
        if dialogue::is_in_proof() {
            // The proposals may begin beyond the end of what is chosen.
            let held = proposals.in_marked_slot();
            let is_new = chosen.in_marked_slot() == Held::Nothing && held != Held::Nothing;
            if is_new && dialogue::either() {
                self.note_applied(held, ballot);
                *chosen = Chosen::of(Meaning::Slot(Held::Applied));
            }
            return;
        }

        let ProposalsData { after, entries } = &proposals.real;
        let Some(known) = (chosen.real.len() as u64).checked_sub(*after) else { return };
        for item in entries.iter().skip(known as usize) {
            let slot = chosen.real.len() as u64 + 1;
            let command = item.filter(|_| !chosen.real.contains(item));
            self.host.report(command.map_or(LogOutput::Noop { slot }, |new| new.to_output(slot)));
            chosen.real.push(*item);
        }
    }

    /// Makes this process [handle](Self::handle_next) a message for each of some proposals.
    pub fn handle_each_slot(
        &mut self,
        state: &H,
        proposals: &Proposals,
        message: MessageOfSlot<H>,
    ) {
        for message in messages(state, proposals, message) {
            self.handle_next(message);
        }
    }

    /// Sends every other process a message for each of some proposals.
    pub fn send_each_slot(&mut self, state: &H, proposals: &Proposals, message: MessageOfSlot<H>) {
        for message in messages(state, proposals, message) {
            self.send_to_others(message);
        }
    }
}

/// Returns the message for each of some proposals. A proof always has those for the other slots.
fn messages<H: VotingHandlers>(
    state: &H,
    proposals: &Proposals,
    message: MessageOfSlot<H>,
) -> Vec<H::Message> {
    if !dialogue::is_in_proof() {
        let ProposalsData { after, entries } = &proposals.real;
        let slots = (1..).map(|offset| after.saturating_add(offset));
        let all =
            slots.zip(entries).map(|(slot, item)| message(state, slot.into(), (*item).into()));
        return all.collect();
    }

    refuse_shared_parts(state);
    let mut slots = alloc::vec![(Place::Below, Meaning::Unknown), (Place::Above, Meaning::Unknown)];
    match proposals.in_marked_slot() {
        Held::Nothing => {}
        // Only `learn` may rely on an entry having been applied, since it keeps the slot.
        Held::Applied => slots.push((Place::At, Meaning::Unknown)),
        held @ Held::Entry { .. } => slots.push((Place::At, Meaning::Slot(held))),
    }

    let of_slot = |(place, meaning)| {
        dialogue::in_loop(move || message(state, Index::at(place), Proposal::of(meaning)))
    };
    slots.into_iter().flat_map(of_slot).collect()
}
