//! The leader of minimal Raft: replication, commitment, reads and membership changes.

use quorate_kernel::Process;
use quorate_problems::{LogOutput, MembershipChange, TargetRole};

use super::{
    ANSWER, ANY_TERM, APPEND, CHANGE, CHANGE_BEFORE_TERM, COMMIT, Cx, EntryPayload, HEARTBEAT,
    LeaderState, LogEntry, Message, MinimalRaft, ONE_COPY_FEWER, OVERWRITES, READ, READS_AT_ONCE,
    READS_BEFORE_TERM, REFUSAL_CONFIRMS, RESEND_FROM_HINT, Role, Timer, Value, WHEN_APPLIED,
    active_configs, is_nearly_quorum, is_quorum,
};

impl MinimalRaft {
    /// Becomes leader. Appends this process's unlogged commands. If there are no such commands, it
    /// resends the last log entry instead.
    pub(super) fn become_leader(&mut self, cx: &mut Cx<'_>) {
        self.role = Role::Leader(LeaderState::default());
        self.draw(cx);
        cx.output(LogOutput::leads(self.term));
        cx.cancel_timer(Timer::Election);
        cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
        let missing = cx.stable().unlogged_commands(cx.me, u64::MAX);
        if missing.is_empty() {
            let before = cx.stable().last().index.saturating_sub(1);
            cx.group.others(cx.me).for_each(|other| self.send_after(before, other, cx));
        }
        for (number, value) in missing {
            self.append(EntryPayload::Command(cx.me, number, value), cx);
        }
    }

    /// Sends `to` all entries after `index`, if it is a member of an active configuration.
    fn send_after(&self, index: u64, to: Process, cx: &mut Cx<'_>) {
        if !active_configs(self, cx).iter().any(|(_, members)| members.contains(to)) {
            return;
        }
        let stable = cx.stable();
        let Some(before) = stable.log_id(index) else { return };
        let entries = stable.log[index as usize..].to_vec();
        cx.send(to, Message::Append(self.term, before, entries, self.commit));
    }

    /// Appends and replicates an entry, if this process is the leader. Of a client's commands
    /// it takes only the next one.
    pub(super) fn append(&mut self, item: EntryPayload, cx: &mut Cx<'_>) {
        let Role::Leader(_) = &self.role else { return };
        if let EntryPayload::Command(client, number, _) = &item
            && !cx.stable().is_next(*client, *number)
        {
            return;
        }
        cx.cite(APPEND);
        let mut last = cx.stable().last().index;
        if cx.has_mutation(OVERWRITES) && last > self.commit {
            last -= 1;
        }
        self.replace_entries(last, [LogEntry { term: self.term, item }].into(), cx);
        cx.group.others(cx.me).for_each(|other| self.send_after(last, other, cx));
        self.advance_commit(cx);
    }

    pub(super) fn on_accepted(&mut self, from: Process, through: u64, cx: &mut Cx<'_>) {
        let Role::Leader(lead) = &mut self.role else { return };
        let confirmed = lead.match_index.entry(from).or_default();
        if *confirmed < through {
            *confirmed = through;
            self.draw(cx);
            self.advance_commit(cx);
        }
    }

    pub(super) fn on_rejected(&mut self, from: Process, through: u64, cx: &mut Cx<'_>) {
        if cx.has_mutation(REFUSAL_CONFIRMS) {
            return self.on_accepted(from, through, cx);
        }
        let Role::Leader(lead) = &self.role else { return };
        cx.cite(RESEND_FROM_HINT);
        let confirmed = lead.match_index.get(&from).copied().unwrap_or_default();
        self.send_after(through.max(confirmed), from, cx);
    }

    /// Commits up to the highest entry of the current term that a quorum has stored.
    fn advance_commit(&mut self, cx: &mut Cx<'_>) {
        let Role::Leader(lead) = &self.role else { return };
        let stored = |index: u64| {
            let others = lead.match_index.iter().filter(|(_, through)| **through >= index);
            others.map(|(p, _)| *p).chain([cx.me]).collect()
        };
        let last = cx.stable().last().index;
        let own = |index: &u64| {
            let id = cx.stable().log_id(*index);
            cx.has_mutation(ANY_TERM) || id.is_some_and(|id| id.term == self.term)
        };
        let mut new = (self.commit + 1..=last).rev().filter(own);
        let is_enough = if cx.has_mutation(ONE_COPY_FEWER) { is_nearly_quorum } else { is_quorum };
        let Some(through) = new.find(|index| is_enough(self, &stored(*index), cx)) else { return };
        cx.cite(COMMIT);
        self.commit_through(through, cx);
        self.try_change_members(cx);
        self.answer_reads(cx);
        let latest =
            active_configs(self, cx).last().map(|(at, members)| (*at, members.contains(cx.me)));
        if latest.is_some_and(|(at, member)| at <= self.commit && !member) {
            self.follow(cx);
        }
    }

    /// Retransmits unacknowledged entries, and the requests to confirm the leader for pending
    /// reads. Appends a no-op instead if progress needs an entry of the current term.
    pub(super) fn on_heartbeat_due(&mut self, cx: &mut Cx<'_>) {
        let Role::Leader(lead) = &self.role else { return };
        cx.cite(HEARTBEAT);
        cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
        let last = cx.stable().last();
        let waits = lead.pending_change.is_some() || self.commit < last.index;
        if waits && last.term < self.term {
            return self.append(EntryPayload::Noop, cx);
        }
        let confirmed = lead.match_index.clone();
        for other in cx.group.others(cx.me) {
            self.send_after(confirmed.get(&other).copied().unwrap_or_default(), other, cx);
        }
        let Role::Leader(lead) = &self.role else { return };
        let reads = lead.reads.keys().copied().collect::<alloc::vec::Vec<_>>();
        reads.into_iter().for_each(|read| self.request_confirmation(read, cx));
    }

    /// Asks all other processes to confirm this leader for a read.
    fn request_confirmation(&self, read: u16, cx: &mut Cx<'_>) {
        for other in cx.group.others(cx.me) {
            cx.send(other, Message::ConfirmLeader(self.term, read));
        }
    }

    pub(super) fn read(&mut self, cx: &mut Cx<'_>) {
        self.reads = self.reads.saturating_add(1);
        let read = self.reads;
        let Role::Leader(lead) = &mut self.role else { return };
        cx.cite(READ);
        lead.reads.insert(read, [cx.me].into_iter().collect());
        if !cx.has_mutation(READS_AT_ONCE) {
            self.request_confirmation(read, cx);
        }
        self.answer_reads(cx);
    }

    pub(super) fn on_confirmed(&mut self, from: Process, read: u16, cx: &mut Cx<'_>) {
        let Role::Leader(lead) = &mut self.role else { return };
        if let Some(heard) = lead.reads.get_mut(&read) {
            heard.insert(from);
            self.answer_reads(cx);
        }
    }

    /// Answers the reads for which a quorum has confirmed the leader, once all entries of earlier
    /// terms are committed.
    fn answer_reads(&mut self, cx: &mut Cx<'_>) {
        let Role::Leader(lead) = &self.role else { return };
        let log = &cx.stable().log;
        let earlier = log.iter().take_while(|entry| entry.term < self.term).count() as u64;
        if self.commit < earlier && !cx.has_mutation(READS_BEFORE_TERM) {
            return;
        }
        let heard = |(_, heard): &(&u16, &quorate_kernel::ProcessSet)| {
            cx.has_mutation(READS_AT_ONCE) || is_quorum(self, heard, cx)
        };
        let ready: alloc::vec::Vec<u16> =
            lead.reads.iter().filter(heard).map(|(read, _)| *read).collect();
        let applied = log.iter().take(self.applied as usize).rev();
        let value: Option<Value> = applied.clone().find_map(|entry| match entry.item {
            EntryPayload::Command(_, _, value) => Some(value),
            _ => None,
        });
        let Role::Leader(lead) = &mut self.role else { return };
        for read in ready {
            cx.cite(ANSWER);
            lead.reads.remove(&read);
            cx.output(LogOutput::Answer { number: read.into(), slot: self.applied, value });
        }
    }

    /// Takes a request for a membership change, if this process leads.
    pub(super) fn request_change(
        &mut self,
        change: impl FnOnce(&mut Cx<'_>) -> MembershipChange,
        cx: &mut Cx<'_>,
    ) {
        if let Role::Leader(leader) = &mut self.role {
            leader.pending_change = Some(change(cx));
            self.try_change_members(cx);
        }
    }

    /// Appends the pending membership change once that is safe. Drops a change that is not allowed.
    pub(super) fn try_change_members(&mut self, cx: &mut Cx<'_>) {
        let Role::Leader(lead) = &self.role else { return };
        let Some(change) = &lead.pending_change else { return };
        let (at, latest) = cx.stable().members(u64::MAX).unwrap_or((0, &cx.config.members));
        let own = cx.stable().log_id(self.commit).is_some_and(|id| id.term == self.term);
        let own = own || cx.has_mutation(CHANGE_BEFORE_TERM) || cx.has_mutation(WHEN_APPLIED);
        if !cx.config.majority_of_each && (at > self.commit || !own) {
            return;
        }
        let mut members = latest.clone();
        for (process, target) in change.roles() {
            match target {
                TargetRole::Voter => members.insert(*process),
                _ => members.remove(*process),
            };
        }
        let differ = cx.group.processes().filter(|p| members.contains(*p) != latest.contains(*p));
        let allowed = cx.config.majority_of_each || differ.count() <= 1;
        if let Role::Leader(lead) = &mut self.role {
            lead.pending_change = None;
        }
        if allowed && !members.is_empty() {
            cx.cite(CHANGE);
            self.append(EntryPayload::Members(members), cx);
        }
    }
}

/// Chooses a change of the latest configuration: of one process, or of any number of them if every
/// configuration needs its own majority.
pub(super) fn random_change(cx: &mut Cx<'_>) -> MembershipChange {
    let latest = cx.stable().members(u64::MAX).map_or(&cx.config.members, |(_, all)| all).clone();
    let group = cx.group;
    let first = Process(cx.choose(group.n.into()) as u16);
    let is_changed = |p: &Process| *p == first || cx.config.majority_of_each && cx.choose(2) == 1;
    let role = |p: Process| if latest.contains(p) { TargetRole::Out } else { TargetRole::Voter };
    MembershipChange::of(group.processes().filter(is_changed).map(|p| (p, role(p))))
}
