//! The client role of a Multi-Paxos process: it forwards its commands to the leader and retries
//! until they are applied.

use alloc::sync::Arc;

use quorate_kernel::Process;
use quorate_problems::Payload;

use super::{CommandBatch, Cx, FORWARD, Message, MultiPaxos, RETRY, Record, Role, Timer};
use crate::ballot::Ballot;
use crate::log::batch::prefix_within_limit;

impl<C: Payload> MultiPaxos<C> {
    /// Returns the sequence number of the last applied command that this process submitted, or 0 if
    /// there is none.
    pub(super) fn last_applied_own(&self, cx: &Cx<'_, C>) -> u64 {
        self.applied_commands.last_applied(cx.me)
    }

    pub(super) fn has_pending(&self, cx: &Cx<'_, C>) -> bool {
        self.last_applied_own(cx) < cx.stable().last_sequence_number
    }

    pub(super) fn propose(&mut self, payload: C, cx: &mut Cx<'_, C>) {
        let first = !self.has_pending(cx);
        cx.persist(Record::OwnCommand(payload));
        if first {
            cx.set_timer(Timer::Retry, 2 * cx.config.election_timeout_ticks);
        }
        if matches!(self.role, Role::Leader(_)) {
            return self.flush_or_linger(cx);
        }
        if self.timeout_multiplier != 1 {
            self.reset_election_timer(1, cx);
        }
        self.forward(cx.stable().last_sequence_number, cx);
    }

    /// Forwards as many of this process's commands from sequence number `first` on as fit in one
    /// message, if it follows a known leader.
    fn forward(&mut self, first: u64, cx: &mut Cx<'_, C>) {
        let leader = self.leader_ballot;
        let known = leader != Ballot::default() && leader.proposer != cx.me;
        if !known || self.role != Role::Follower {
            return;
        }
        let (first, own) = cx.stable().own_commands_from(first);
        if !own.is_empty() {
            let payloads = Arc::from(prefix_within_limit(own));
            cx.cite(FORWARD);
            cx.send(leader.proposer, Message::Forward(first, payloads));
        }
    }

    /// Forwards this process's unapplied commands to the leader, as many as fit in one message.
    pub(super) fn forward_all(&mut self, cx: &mut Cx<'_, C>) {
        let first = self.last_applied_own(cx).saturating_add(1);
        self.forward(first, cx);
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
            leader_state.queue.enqueue(CommandBatch { client: from, first, session: 0, payloads });
            self.flush_or_linger(cx);
        }
    }

    pub(super) fn retry(&mut self, cx: &mut Cx<'_, C>) {
        if !self.has_pending(cx) {
            return;
        }
        cx.cite(RETRY);
        self.forward_all(cx);
        cx.set_timer(Timer::Retry, 2 * cx.config.election_timeout_ticks);
    }
}
