//! The follower's side of Raft log replication: handling AppendEntries (5.3).

use quorate_kernel::Process;
use quorate_problems::Payload;

use super::{
    ACCEPTS_STALE, ALWAYS_TRUNCATES, ANSWERS_END, AppendEntries, COMMITS_ALL, Cx, FOLLOWER_COMMIT,
    HeartbeatMode, LogId, Message, QUIESCE, REJECT_APPEND, Raft, ReplyTag, Role, STALE, STORE,
    UNCHECKED,
};

impl<C: Payload> Raft<C> {
    /// Accepts the sender as the leader of `term`. Returns false if the message must be ignored,
    /// such as when its term is stale.
    pub(super) fn follow(
        &mut self,
        from: Process,
        (term, reply_to): (u32, ReplyTag),
        cx: &mut Cx<'_, C>,
    ) -> bool {
        if term < self.term && !cx.has_mutation(ACCEPTS_STALE) {
            cx.cite(STALE);
            self.reject_append(from, reply_to, (0, LogId::default()), cx);
            return false;
        }
        if term > self.term {
            self.enter_term(term, None, cx);
        }
        // A term has at most one leader, so a leader ignores such a message.
        if matches!(self.role, Role::Leader(_)) {
            return false;
        }
        if !matches!(self.role, Role::Follower) {
            self.role = Role::Follower;
        }
        let new = self.leader.replace(from) != Some(from);
        self.start_vote_lease(cx);
        self.expect_heartbeat(1, cx);
        if new {
            self.forget_vote(cx);
            self.forward_all(cx);
            self.request_read_index(cx);
            self.send_pending_change(cx);
        }
        true
    }

    fn reject_append(
        &mut self,
        to: Process,
        reply_to: ReplyTag,
        (at, conflict): (u64, LogId),
        cx: &mut Cx<'_, C>,
    ) {
        cx.send(to, Message::AppendRejected { term: self.term, reply_to, at, conflict });
    }

    pub(super) fn on_append_entries(
        &mut self,
        from: Process,
        append: &AppendEntries<C>,
        cx: &mut Cx<'_, C>,
    ) {
        let (term, reply_to, prev) = (append.term, append.reply_to, append.prev);
        if !self.follow(from, (term, reply_to), cx)
            || !self.accept_membership(reply_to.membership, append.commit, cx)
        {
            return;
        }
        let stable = cx.stable();
        let covered = prev.index <= stable.snapshot.last.index;
        if !covered && stable.log_id(prev.index) != Some(prev) && !cx.has_mutation(UNCHECKED) {
            cx.cite(REJECT_APPEND);
            let conflict = match stable.log_id(prev.index) {
                Some(local) => LogId { index: stable.first_index_of_term(local), ..local },
                None => LogId { term: 0, index: stable.last().index.saturating_add(1) },
            };
            return self.reject_append(from, reply_to, (prev.index, conflict), cx);
        }
        let through = prev.index.saturating_add(append.entries.len() as u64);
        self.store_entries(append, cx);
        let limit = if cx.has_mutation(COMMITS_ALL) { cx.stable().last().index } else { through };
        let commit = append.commit.min(limit);
        let before = self.commit;
        while self.commit < commit && self.apply_next(cx) {
            cx.cite(FOLLOWER_COMMIT);
        }
        if self.commit > before {
            self.output_commit(cx);
        }
        self.answer_reads(cx);
        self.on_heartbeat_mode(append.pace, append.commit, cx);
        if append.pace != HeartbeatMode::Quiesce || self.timeout_multiplier > 0 {
            let applied = self.commit;
            let through =
                if cx.has_mutation(ANSWERS_END) { cx.stable().last().index } else { through };
            cx.send(from, Message::AppendAccepted { term, reply_to, through, applied });
        }
    }

    /// Appends the entries of a request. The log is truncated only from the first conflicting
    /// entry.
    fn store_entries(&mut self, append: &AppendEntries<C>, cx: &mut Cx<'_, C>) {
        if append.entries.is_empty() && !cx.has_mutation(ALWAYS_TRUNCATES) {
            return cx.cite(STORE);
        }
        let stable = cx.stable();
        // As in etcd, not even a forged message replaces what a store has committed.
        let fixed = if cx.config.stores_commit { self.commit } else { stable.snapshot.last.index };
        let known = |at: &usize| {
            let index = append.prev.index.saturating_add(1 + *at as u64);
            let local = stable.entry(index).map(|entry| entry.term);
            index <= fixed || local == Some(append.entries[*at].term)
        };
        let matching = (0..append.entries.len()).take_while(known).count();
        let always_truncates = cx.has_mutation(ALWAYS_TRUNCATES);
        cx.cite(STORE);
        if matching == append.entries.len() && !always_truncates {
            return;
        }
        let first = append.prev.index.saturating_add(1 + matching as u64);
        let new = match matching {
            0 => append.entries.clone(),
            _ => append.entries[matching..].into(),
        };
        // A gap can arise only in a mutant that skips the consistency check.
        if first > stable.last().index.saturating_add(1) {
            return;
        }
        self.replace_entries(first, new, cx);
        self.update_config(first, cx);
    }

    /// Stretches or cancels the election timer as the leader's heartbeat mode allows. `commit` is
    /// the commit index in the leader's message.
    fn on_heartbeat_mode(&mut self, mode: HeartbeatMode, commit: u64, cx: &mut Cx<'_, C>) {
        let has_all = self.commit == commit && cx.stable().last().index == commit;
        match mode {
            HeartbeatMode::Idle(multiplier) if multiplier > 1 && !self.has_open_requests(cx) => {
                self.expect_heartbeat(multiplier, cx)
            }
            // A delayed quiesce message may predate later entries. Others may still lack those,
            // even if they are committed here.
            HeartbeatMode::Quiesce if has_all && !self.has_open_requests(cx) => {
                cx.cite(QUIESCE);
                (self.timeout_multiplier, self.leader_recently_heard) = (0, false);
                cx.cancel_timer(super::Timer::Election);
            }
            _ => {}
        }
    }
}
