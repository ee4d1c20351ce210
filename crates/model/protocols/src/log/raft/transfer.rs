//! Raft leadership transfer (thesis, 3.10).

use quorate_kernel::{Data, Process, ProcessSet};
use quorate_problems::Payload;

use super::{Cx, KEEPS_LEASE, Message, Raft, Role, TIMEOUT_NOW, TRANSFER};

/// A leadership transfer in progress.
#[derive(Clone, Default, Data)]
pub(super) struct LeadershipTransfer {
    /// The process to which leadership is being transferred.
    pub(super) process: Process,
    /// True once TimeoutNow has been sent to the target.
    timeout_now_sent: bool,
    /// The number of heartbeat intervals for which the transfer has blocked new commands.
    intervals: u32,
}

impl<C: Payload> Raft<C> {
    pub(super) fn request_leadership(&mut self, cx: &mut Cx<'_, C>) {
        if let Some(leader) = self.leader.filter(|leader| *leader != cx.me) {
            cx.send(leader, Message::TransferLeadership(self.term));
        }
    }

    pub(super) fn on_transfer_leadership(&mut self, from: Process, term: u32, cx: &mut Cx<'_, C>) {
        let Role::Leader(leader_state) = &mut self.role else { return };
        let eligible = self.active_config.members.is_voter(from);
        if term != self.term || leader_state.transfer.is_some() || !eligible {
            return;
        }
        cx.cite(TRANSFER);
        leader_state.transfer =
            Some(LeadershipTransfer { process: from, timeout_now_sent: false, intervals: 0 });
        self.wake(cx);
        self.send_timeout_now(cx);
    }

    /// Sends TimeoutNow to the transfer target once it has the whole log.
    pub(super) fn send_timeout_now(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(leader_state) = &mut self.role else { return };
        let Some(transfer) = &mut leader_state.transfer else { return };
        let match_index =
            leader_state.progress.get(transfer.process.index()).map_or(0, |to| to.match_index);
        if transfer.timeout_now_sent || match_index < cx.stable().last().index {
            return;
        }
        cx.cite(TRANSFER);
        transfer.timeout_now_sent = true;
        // The target's election bypasses the voters' vote leases, so the read lease is no longer
        // safe.
        leader_state.lease_revoked = !cx.has_mutation(KEEPS_LEASE);
        cx.send(transfer.process, Message::TimeoutNow(self.term));
    }

    /// Counts one heartbeat interval, and aborts the transfer after the minimum election timeout.
    pub(super) fn tick_transfer(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(leader_state) = &mut self.role else { return };
        let Some(transfer) = &mut leader_state.transfer else { return };
        transfer.intervals += 1;
        if transfer.intervals >= cx.config.election_timeout {
            cx.cite(TRANSFER);
            leader_state.transfer = None;
            self.flush(cx);
            self.advance_membership(cx);
        }
    }

    pub(super) fn on_timeout_now(&mut self, from: Process, term: u32, cx: &mut Cx<'_, C>) {
        // Ignore TimeoutNow unless it comes from the leader of the current term.
        let from_leader = term == self.term && self.leader == Some(from);
        if from_leader && matches!(self.role, Role::Follower) {
            cx.cite(TIMEOUT_NOW);
            self.start_election(true, &ProcessSet::new(), cx);
        }
    }
}
