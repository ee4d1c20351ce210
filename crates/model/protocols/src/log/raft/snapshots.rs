//! Restoring a Raft server from a snapshot, after a restart or on InstallSnapshot (paper, 7).

use alloc::sync::Arc;

use quorate_kernel::Process;
use quorate_problems::{LogOutput, Payload};

use super::{CONFIG_WHEN_APPLIED, Cx, INSTALL, Message, Raft, Record, ReplyTag, Snapshot};

impl<C: Payload> Raft<C> {
    /// Restores the volatile state from the stored snapshot and log at start-up.
    pub(super) fn recover(&mut self, cx: &mut Cx<'_, C>) {
        if cx.stable().joins > 0 {
            // Report the log reset again, since the crash may have come before the first report.
            cx.output(LogOutput::Reset { time: cx.stable().joins });
        }
        if cx.stable().snapshot.last.index > 0 {
            let snapshot = cx.stable().snapshot.clone();
            self.restore_snapshot(&snapshot, cx);
        }
        if cx.stable().last().index > 0 {
            self.output_log(cx);
        }
        let last = if cx.has_mutation(CONFIG_WHEN_APPLIED) {
            self.commit
        } else {
            cx.stable().last().index
        };
        self.active_config = self.config_at(last, cx);
        while self.commit < cx.stable().stored_commit && self.apply_next(cx) {}
    }

    fn restore_snapshot(&mut self, snapshot: &Snapshot<C>, cx: &mut Cx<'_, C>) {
        self.commit = snapshot.last.index;
        self.applied_count = snapshot.applied_count;
        self.applied_commands = snapshot.applied_commands.clone();
        self.last_command = snapshot.last_command.clone();
        let applied = self.applied_commands.iter().collect();
        let members =
            snapshot.active_config.as_ref().map(|active| active.members.to_membership().into());
        cx.output(LogOutput::Installed { through: self.applied_count, applied, members });
    }

    pub(super) fn install_snapshot(&mut self, snapshot: &Arc<Snapshot<C>>, cx: &mut Cx<'_, C>) {
        if snapshot.last.index <= self.commit {
            return;
        }
        cx.cite(INSTALL);
        let (pending, own) = (self.has_pending(cx), snapshot.applied_commands.last_applied(cx.me));
        cx.persist(Record::Snapshot(self.term, snapshot.clone(), own));
        self.restore_snapshot(snapshot, cx);
        self.commands.remove_through(own);
        self.output_log(cx);
        self.output_commit(cx);
        self.cancel_retry_if_done(pending, cx);
        self.adopt_snapshot_config(snapshot, cx);
    }

    pub(super) fn on_install_snapshot(
        &mut self,
        from: Process,
        (term, reply_to): (u32, ReplyTag),
        snapshot: &Arc<Snapshot<C>>,
        cx: &mut Cx<'_, C>,
    ) {
        // Only AppendEntries can start a new membership, so a snapshot must carry the current
        // number.
        if !self.follow(from, (term, reply_to), cx) || reply_to.membership != cx.stable().membership
        {
            return;
        }
        let through = snapshot.last.index;
        self.install_snapshot(snapshot, cx);
        self.answer_reads(cx);
        let applied = self.commit;
        cx.send(from, Message::AppendAccepted { term: self.term, reply_to, through, applied });
    }
}
