//! The client role of a Raft server: it forwards its requests to the leader and retries until they
//! are answered.

use alloc::sync::Arc;

use quorate_kernel::{Data, Process};
use quorate_problems::Payload;

use super::{APPLIES_AGAIN, CommandBatch, Cx, FORWARD, Message, RETRY, Raft, Record, Role, Timer};
use crate::log::batch::prefix_within_limit;

/// What a process that batches its commands knows of their way to the leader.
#[derive(Clone, Default, Data)]
pub(super) struct Forwarding {
    /// The number of the latest commands that wait to fill a batch.
    pub(super) waiting: u32,
    /// True if some commands were applied since the last retry, and others are still on their way.
    pub(super) has_progressed: bool,
}

impl<C: Payload> Raft<C> {
    /// Returns the sequence number of the last command that this process submitted and that is
    /// applied here, or 0 if there is none.
    pub(super) fn last_applied_own(&self, cx: &Cx<'_, C>) -> u64 {
        self.applied_commands.last_applied(cx.me)
    }

    pub(super) fn has_pending(&self, cx: &Cx<'_, C>) -> bool {
        self.last_applied_own(cx) < Self::last_stored_own(cx) || self.commands.len() > 0
    }

    /// Returns the sequence number of this process's last stored command, or 0 if it stores none.
    pub(super) fn last_stored_own(cx: &Cx<'_, C>) -> u64 {
        if cx.config.stores_commands { cx.stable().last_sequence_number } else { 0 }
    }

    /// Returns true if a write, read or membership change of this process is unanswered.
    pub(super) fn has_open_requests(&self, cx: &Cx<'_, C>) -> bool {
        self.has_pending(cx) || self.reads.has_outstanding() || self.changes.has_outstanding()
    }

    pub(super) fn retry_ticks(cx: &Cx<'_, C>) -> u64 {
        2 * u64::from(cx.config.election_timeout) * cx.config.heartbeat_interval_ticks
    }

    pub(super) fn propose(&mut self, payload: C, cx: &mut Cx<'_, C>) {
        self.begin_request(cx);
        match cx.config.stores_commands {
            true => cx.persist(Record::OwnCommand(payload)),
            false => self.keep_command(payload, cx),
        }
        if matches!(self.role, Role::Leader(_)) {
            return self.flush_or_linger(cx);
        }
        self.forwarding.waiting = self.forwarding.waiting.saturating_add(1);
        if self.forwarding.waiting >= cx.config.batch {
            self.forward_new(cx);
        } else if self.forwarding.waiting == 1 {
            cx.set_timer(Timer::Linger, cx.config.linger_ticks);
        }
    }

    /// Prepares for a new client request: starts the retry timer unless another request is
    /// outstanding, and restores the normal election timeout.
    pub(super) fn begin_request(&mut self, cx: &mut Cx<'_, C>) {
        if !self.has_open_requests(cx) {
            cx.set_timer(Timer::Retry, Self::retry_ticks(cx));
        }
        if !matches!(self.role, Role::Leader(_)) && self.timeout_multiplier != 1 {
            self.reset_election_timer(cx);
        }
    }

    /// If another server is known to lead, forwards this process's last `count` commands. The
    /// leader drops what follows a gap, so all of them are sent.
    fn forward(&mut self, count: u64, cx: &mut Cx<'_, C>) {
        self.forwarding.waiting = 0;
        let Some(leader) = self.leader.filter(|leader| *leader != cx.me) else { return };
        if !cx.config.stores_commands {
            return self.submit(leader, count as usize, cx);
        }
        let mut first = cx.stable().last_sequence_number.saturating_add(1).saturating_sub(count);
        while let (from, own @ [_, ..]) = cx.stable().own_commands_from(first) {
            let payloads: Arc<[C]> = prefix_within_limit(own).into();
            first = from.saturating_add(payloads.len() as u64);
            cx.cite(FORWARD);
            cx.send(leader, Message::Forward { first: from, payloads });
        }
    }

    /// Forwards the commands that have waited to fill a batch.
    pub(super) fn forward_new(&mut self, cx: &mut Cx<'_, C>) {
        self.forward(self.forwarding.waiting.into(), cx);
    }

    /// Forwards this process's unanswered commands to the leader.
    pub(super) fn forward_all(&mut self, cx: &mut Cx<'_, C>) {
        if !self.has_pending(cx) {
            return;
        }
        let stored = Self::last_stored_own(cx).saturating_sub(self.last_applied_own(cx));
        self.forward(stored.max(self.commands.len() as u64), cx);
    }

    pub(super) fn on_forward(
        &mut self,
        from: Process,
        first: u64,
        payloads: Arc<[C]>,
        cx: &mut Cx<'_, C>,
    ) {
        let Role::Leader(leader_state) = &mut self.role else { return };
        if payloads.iter().all(|payload| payload.is_in(cx.config.domain)) {
            let batch = CommandBatch { client: from, first, payloads };
            match cx.has_mutation(APPLIES_AGAIN) {
                true => leader_state.queue.push(batch),
                false => leader_state.queue.enqueue(batch),
            }
            self.flush_or_linger(cx);
        }
    }

    /// Sends all unanswered client requests again.
    pub(super) fn retry(&mut self, cx: &mut Cx<'_, C>) {
        if !self.has_open_requests(cx) {
            return;
        }
        cx.cite(RETRY);
        // On a slow link, copies would crowd out the commands that are arriving.
        if !core::mem::take(&mut self.forwarding.has_progressed) {
            self.forward_all(cx);
        }
        self.request_read_index(cx);
        self.send_pending_change(cx);
        cx.set_timer(Timer::Retry, Self::retry_ticks(cx));
    }

    /// Cancels the retry timer if requests were outstanding and all are now answered.
    pub(super) fn cancel_retry_if_done(&mut self, was_open: bool, cx: &mut Cx<'_, C>) {
        if was_open && !self.has_open_requests(cx) {
            cx.cancel_timer(Timer::Retry);
        }
    }
}
