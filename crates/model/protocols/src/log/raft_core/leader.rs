//! The leader of minimal Raft: replication, commitment and reads.

use alloc::vec::Vec;

use quorate_kernel::ProcessSet;
use quorate_problems::LogOutput;
use quorate_threshold::voting::{Command, Entry, Index, Name, Payload};

use super::{
    ANSWER, ANSWERS_END, APPEND, COMMIT, Cx, HEARTBEAT, LeaderState, Message, Node, OVERWRITES,
    READ, READS_AT_ONCE, READS_BEFORE_TERM, REFUSAL_CONFIRMS, RESEND_FROM_HINT, Role, Timer,
};

impl Node {
    /// Becomes leader. Appends this process's unlogged commands. If there are no such commands, it
    /// resends the last log entry instead.
    pub(super) fn become_leader(&mut self, cx: &mut Cx<'_>) {
        self.role = Role::Leader(LeaderState::default());
        self.draw(cx);
        cx.lead(cx.stable().term);
        cx.cancel_timer(Timer::Election);
        cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);

        let last = cx.log().last_index();
        let missing = cx.stable().own_commands.missing_from(cx.log(), last, cx.me());
        if missing.first().is_none() {
            cx.send_to_each_other(self, &last.previous(), Self::entries_after);
        }
        cx.handle_each(missing, Message::Forward);
    }

    /// Returns the message with all entries after `index`, if `to` is a member of an active
    /// configuration.
    fn entries_after(&self, &index: &Index, to: Name, cx: &Cx<'_>) -> Option<Message> {
        let may_be_beyond = cx.has_mutation(ANSWERS_END) || cx.has_mutation(REFUSAL_CONFIRMS);
        if may_be_beyond && index > cx.log().last_index() {
            return None;
        }

        let message = || Message::Append(cx.stable().term, cx.log().after(index), self.commit);
        self.is_active(to, cx).then(message)
    }

    /// Appends and replicates a command, or else a no-op, if this process is the leader. Of a
    /// client's commands it takes only the next one.
    pub(super) fn append(&mut self, command: Option<Command>, cx: &mut Cx<'_>) {
        let Role::Leader(_) = &self.role else { return };
        if command.is_some_and(|command| !cx.log().is_next(command)) {
            return;
        }

        cx.cite(APPEND);
        if cx.has_mutation(OVERWRITES) {
            let submitted = command.map(|command| *command.real());
            let item =
                submitted.map(|write| Payload::Command(write.client, write.number, write.value));
            return self.append_real(item.unwrap_or(Payload::Noop), cx);
        }

        let before = cx.log().last_index();
        cx.append(cx.stable().term, command);
        self.replicate_after(before, cx);
    }

    /// Appends and replicates an entry that no proof for all sizes can follow.
    pub(super) fn append_real(&mut self, item: Payload, cx: &mut Cx<'_>) {
        let mut before = cx.log().last_index();
        if cx.has_mutation(OVERWRITES) && before > self.commit {
            before = before.previous();
        }
        cx.replace_real_entries(*before.real(), [Entry { term: cx.stable().term, item }].into());
        self.replicate_after(before, cx);
    }

    /// Sends the entries that the leader has just stored, and counts its own copy.
    fn replicate_after(&mut self, before: Index, cx: &mut Cx<'_>) {
        self.draw(cx);
        cx.send_to_each_other(self, &before, Self::entries_after);
        self.advance_commit(cx);
    }

    pub(super) fn on_accepted(&mut self, through: Index, cx: &mut Cx<'_>) {
        let Role::Leader(lead) = &mut self.role else { return };
        let known = lead.match_index.get(cx.sender());
        if through < known {
            return;
        }

        lead.match_index.set(cx.sender(), through);
        if through > known {
            self.draw(cx);
            self.advance_commit(cx);
        }
    }

    pub(super) fn on_rejected(&mut self, through: Index, cx: &mut Cx<'_>) {
        if cx.has_mutation(REFUSAL_CONFIRMS) {
            return self.on_accepted(through, cx);
        }

        let Role::Leader(lead) = &self.role else { return };
        cx.cite(RESEND_FROM_HINT);
        let confirmed = lead.match_index.get(cx.sender());
        if let Some(message) = self.entries_after(&through.max(confirmed), cx.sender(), cx) {
            cx.reply(message);
        }
    }

    /// Commits up to the highest entry of the current term that a quorum has stored.
    fn advance_commit(&mut self, cx: &mut Cx<'_>) {
        let Some(through) = self.next_commit(cx) else { return };
        cx.cite(COMMIT);
        self.commit_through(through, cx);
        self.try_change_members(cx);
        self.answer_reads(cx);
        if self.has_left(cx) {
            self.follow(cx);
        }
    }

    /// Retransmits unacknowledged entries, and the requests to confirm the leader for pending
    /// reads. Appends a no-op instead if progress needs an entry of the current term.
    pub(super) fn on_heartbeat_due(&mut self, cx: &mut Cx<'_>) {
        // Once a change is committed, the old members no longer count. The new ones may have
        // acknowledged later entries already, and then no message is left to commit those.
        if cx.config.majority_of_each && cx.config.members.is_some() {
            self.advance_commit(cx);
        }

        let Role::Leader(lead) = &self.role else { return };
        cx.cite(HEARTBEAT);
        cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
        let waits = || lead.pending_change.is_some() || self.commit < cx.log().last_index();
        if cx.log().last_term() < cx.stable().term && waits() {
            return self.append(None, cx);
        }

        cx.send_to_each_other(self, &(), |node, (), other, cx| {
            let Role::Leader(lead) = &node.role else { return None };
            node.entries_after(&lead.match_index.get(other), other, cx)
        });
        for &read in lead.reads.keys() {
            cx.send_to_others(Message::ConfirmLeader(cx.stable().term, read));
        }
    }

    pub(super) fn read(&mut self, cx: &mut Cx<'_>) {
        self.reads = self.reads.saturating_add(1);
        let Role::Leader(lead) = &mut self.role else { return };
        cx.cite(READ);
        lead.reads.insert(self.reads, ProcessSet::from_iter([*cx.me().real()]));
        if !cx.has_mutation(READS_AT_ONCE) {
            cx.send_to_others(Message::ConfirmLeader(cx.stable().term, self.reads));
        }
        self.answer_reads(cx);
    }

    pub(super) fn on_confirmed(&mut self, read: u16, cx: &mut Cx<'_>) {
        let Role::Leader(lead) = &mut self.role else { return };
        if let Some(heard) = lead.reads.get_mut(&read) {
            heard.insert(*cx.sender().real());
            self.answer_reads(cx);
        }
    }

    /// Answers the reads for which a quorum has confirmed the leader, once all entries of earlier
    /// terms are committed.
    fn answer_reads(&mut self, cx: &mut Cx<'_>) {
        let Role::Leader(lead) = &self.role else { return };
        if lead.reads.is_empty() {
            return;
        }

        let log = cx.log().real();
        let earlier = log.iter().take_while(|entry| entry.term < cx.stable().term).count() as u64;
        if *self.commit.real() < earlier && !cx.has_mutation(READS_BEFORE_TERM) {
            return;
        }

        let is_confirmed = |heard| cx.has_mutation(READS_AT_ONCE) || self.is_quorum(heard, cx);
        let confirmed = lead.reads.iter().filter(|(_, heard)| is_confirmed(heard));
        let ready = Vec::from_iter(confirmed.map(|(read, _)| *read));
        let slot = *self.applied.real();
        let value = log.iter().take(slot as usize).rev().find_map(|entry| match entry.item {
            Payload::Command(_, _, value) => Some(value),
            Payload::Noop | Payload::Members(_) => None,
        });

        let Role::Leader(lead) = &mut self.role else { return };
        for read in ready {
            cx.cite(ANSWER);
            lead.reads.remove(&read);
            cx.output(LogOutput::Answer { number: read.into(), slot, value });
        }
    }
}
