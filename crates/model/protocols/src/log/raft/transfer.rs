//! Leadership is handed over (thesis, 3.10).

use quorate_kernel::{Data, Process, ProcessSet};
use quorate_problems::Payload;

use super::{CALL, CALLED, Cx, KEEPS_LEASE, Message, Raft, Role};

/// A process to which leadership is to be handed over.
#[derive(Clone, Default, Data)]
pub(super) struct Transfer {
    /// Which.
    pub(super) process: Process,
    /// True if it was told to stand.
    told: bool,
    /// For how many beats commands have waited for that.
    beats: u32,
}

impl<C: Payload> Raft<C> {
    pub(super) fn ask_to_lead(&mut self, cx: &mut Cx<'_, C>) {
        if let Some(leader) = self.leader.filter(|leader| *leader != cx.me) {
            cx.send(leader, Message::TransferLeadership(self.term));
        }
    }

    pub(super) fn on_transfer_leadership(&mut self, from: Process, term: u32, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &mut self.role else { return };
        let may = self.active.members.votes(from) && !cx.config.is_witness(from);
        if term != self.term || lead.transfer.is_some() || !may {
            return;
        }
        cx.cite(CALL);
        lead.transfer = Some(Transfer { process: from, told: false, beats: 0 });
        self.wake(cx);
        self.send_timeout_now(cx);
    }

    /// Tells the heir to stand once it has everything.
    pub(super) fn send_timeout_now(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &mut self.role else { return };
        let Some(transfer) = &mut lead.transfer else { return };
        let match_index = lead.progress[transfer.process.index()].match_index;
        if transfer.told || match_index < cx.stable().last().index {
            return;
        }
        cx.cite(CALL);
        transfer.told = true;
        // From now on somebody may stand whom no voter makes wait.
        lead.no_lease = !cx.is_flawed(KEEPS_LEASE);
        cx.send(transfer.process, Message::TimeoutNow(self.term));
    }

    /// A beat later: whether the heir still has time.
    pub(super) fn time_transfer_out(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &mut self.role else { return };
        let Some(transfer) = &mut lead.transfer else { return };
        transfer.beats += 1;
        if transfer.beats >= cx.config.patience {
            cx.cite(CALL);
            lead.transfer = None;
            self.flush(cx);
            self.work(cx);
        }
    }

    pub(super) fn on_timeout_now(&mut self, from: Process, term: u32, cx: &mut Cx<'_, C>) {
        // What was said in an earlier term, or by who does not lead, is over.
        let leads = term == self.term && self.leader == Some(from);
        if leads && matches!(self.role, Role::Follower) {
            cx.cite(CALLED);
            self.start_election(true, &ProcessSet::new(), cx);
        }
    }
}
