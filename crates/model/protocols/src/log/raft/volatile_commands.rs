//! A client role that keeps its commands in memory only, and gives one up when its client times out
//! (decision 0058). The store uses it, by `records=store`.
//!
//! Sequence numbers then have gaps. So each message names the pending command before its own, which
//! lets the leader tell a command that was given up from one that was lost on the way.

use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;

use quorate_kernel::{Data, Notation, Process, Term, Value};
use quorate_problems::{LogOutput, Payload};

use super::{CommandBatch, Cx, FORWARD, KEEPS_ABANDONED, Message, Raft, Record, Role};
use crate::log::batch::MAX_BATCH_WEIGHT;

/// How many sequence numbers one record reserves. A restart skips those that are unused.
const RESERVED_NUMBERS: u64 = 1 << 16;

/// The commands of this incarnation that are neither applied nor given up.
#[derive(Clone, Default, Data)]
#[data(notation)]
pub(super) struct VolatileCommands<C: Payload = Value> {
    /// The last sequence number that any incarnation may have used.
    last_number: u64,
    /// The commands with their sequence numbers, in rising order.
    pending: VecDeque<(u64, C)>,
}

impl<C: Payload> Notation for VolatileCommands<C> {
    fn notation(&self) -> Term {
        Term::List(self.pending.iter().map(|(_, payload)| Term::shown(payload)).collect())
    }
}

impl<C: Payload> VolatileCommands<C> {
    pub(super) fn len(&self) -> usize {
        self.pending.len()
    }

    /// Returns how many commands have a sequence number above `number`.
    pub(super) fn count_after(&self, number: u64) -> usize {
        self.len() - self.pending.partition_point(|(pending, _)| *pending <= number)
    }

    /// Forgets the commands up to the sequence number `applied`.
    pub(super) fn remove_through(&mut self, applied: u64) {
        self.pending.drain(..self.len() - self.count_after(applied));
    }

    /// Returns the first batch of the last `count` commands: as many as have consecutive numbers
    /// and fit in one message. It comes with the number of the pending command before it, or 0.
    pub(super) fn batch(&self, client: Process, count: usize) -> Option<(u64, CommandBatch<C>)> {
        let start = self.len().saturating_sub(count);
        let (first, _) = *self.pending.get(start)?;
        let (mut payloads, mut weight) = (Vec::new(), 0);
        for (number, payload) in self.pending.range(start..) {
            if weight >= MAX_BATCH_WEIGHT || *number != first.saturating_add(payloads.len() as u64)
            {
                break;
            }
            weight += payload.weight();
            payloads.push(payload.clone());
        }
        let after = start.checked_sub(1).map_or(0, |before| self.pending[before].0);
        Some((after, CommandBatch { client, first, payloads: Arc::from(payloads) }))
    }
}

impl<C: Payload> Raft<C> {
    /// Gives up the commands of all earlier incarnations.
    pub(super) fn abandon_earlier_commands(&mut self, cx: &mut Cx<'_, C>) {
        let last = cx.stable().last_sequence_number;
        if !cx.config.stores_commands && last > 0 {
            self.commands.last_number = last;
            cx.output(LogOutput::Abandoned { first: 1, last, term: self.term });
        }
    }

    /// Gives a new command the next sequence number, which no later incarnation uses again.
    pub(super) fn keep_command(&mut self, payload: C, cx: &mut Cx<'_, C>) {
        let number = self.commands.last_number.saturating_add(1);
        if number > cx.stable().last_sequence_number {
            cx.persist(Record::Reserve(self.commands.last_number.saturating_add(RESERVED_NUMBERS)));
        }
        self.commands.last_number = number;
        self.commands.pending.push_back((number, payload));
    }

    /// Gives up the oldest pending command with this payload, so that it is never sent again.
    pub(super) fn abandon(&mut self, payload: &C, cx: &mut Cx<'_, C>) {
        let pending = &mut self.commands.pending;
        let Some(at) = pending.iter().position(|(_, own)| own == payload) else { return };
        let (number, _) = pending[at];
        cx.output(LogOutput::Abandoned { first: number, last: number, term: self.term });
        if cx.has_mutation(KEEPS_ABANDONED) {
            return;
        }
        if pending.len() - at <= self.forwarding.waiting as usize {
            self.forwarding.waiting -= 1;
        }
        pending.remove(at);
        self.cancel_retry_if_done(true, cx);
    }

    /// Sends the last `count` pending commands to the leader of the current term.
    pub(super) fn submit(&self, leader: Process, mut count: usize, cx: &mut Cx<'_, C>) {
        while let Some((after, CommandBatch { first, payloads, .. })) =
            self.commands.batch(cx.me, count)
        {
            count = count.min(self.commands.len()) - payloads.len();
            cx.cite(FORWARD);
            cx.send(leader, Message::Submit { term: self.term, after, first, payloads });
        }
    }

    /// Queues commands that were sent to the leader of `term`. A later leader must not take them,
    /// because their process may have given them up since.
    pub(super) fn on_submit(
        &mut self,
        (term, after): (u32, u64),
        batch: CommandBatch<C>,
        cx: &mut Cx<'_, C>,
    ) {
        let Role::Leader(leader_state) = &mut self.role else { return };
        if term == self.term && batch.payloads.iter().all(|one| one.is_in(cx.config.domain)) {
            leader_state.queue.enqueue_after(after, batch);
            self.flush_or_linger(cx);
        }
    }
}
