//! Checks of log changes: which entries a node may append and remove.

use crate::event::{Message, MessageBody, RaftEvent, RaftEventKind, Role};
use crate::knowledge::entry_terms::RunLengthLogTerms;
use crate::knowledge::reconstructed_state::{ReceivedLeaderMessage, ReconstructedClusterState};
use crate::violation::{CheckResult, RaftRule, entry_range, violation};

/// The range and commit index of an AppendEntries request.
#[derive(Clone, Copy)]
struct AppendEntriesRange {
    prev_index: u64,
    prev_term: u64,
    last: u64,
    commit: u64,
}

impl ReconstructedClusterState {
    /// Checks how the log of a node has changed since its last event.
    pub(crate) fn check_log(&mut self, event: &RaftEvent) -> CheckResult {
        self.drop_unsigned(event);
        self.apply_received(event)?;
        let (state, node) = (event.state, event.node);
        let member = &mut self.members[node.index()];
        let (had, has) = (member.log.last(), state.last);
        if has == had {
            return Ok(());
        }
        if state.role == Role::Leader {
            return self.check_leaders_log(event, had);
        }
        if member.is_new && had == 0 && state.term <= 1 {
            member.log.extend(has, 1);
            return Ok(());
        }
        let causes = [member.received.map(|one| one.event), member.latest];
        let who = self.node_label(node);
        if has < had {
            let description =
                format!("{who} loses {}, which nobody replaced", entry_range(has + 1, had));
            return violation(RaftRule::Store, event, description, causes);
        }
        let description = format!("{who} has {}, which no leader sent", entry_range(had + 1, has));
        violation(RaftRule::Store, event, description, causes)
    }

    /// Lets a node of CCF drop the entries after its last signature, if its role or term changes.
    fn drop_unsigned(&mut self, event: &RaftEvent) {
        let member = &mut self.members[event.node.index()];
        let (had, has) = (&member.state, &event.state);
        let leads_on = had.role == Role::Leader && has.role == Role::Leader;
        if had.signed == Some(has.last) && event.kind == RaftEventKind::Step && !leads_on {
            member.log.truncate(has.last);
            member.stored.truncate(has.last, has.term);
        }
    }

    fn check_leaders_log(&mut self, event: &RaftEvent, had: u64) -> CheckResult {
        let (state, node) = (event.state, event.node);
        let member = &mut self.members[node.index()];
        if state.last < had {
            let latest = member.latest;
            let description = format!(
                "{} leads in term {} and removes {}",
                self.node_label(node),
                state.term,
                entry_range(state.last + 1, had)
            );
            return violation(RaftRule::Append, event, description, [latest]);
        }
        member.log.extend(state.last, state.term);
        let term = self.terms.get_mut(state.term);
        if term.is_led_by(node) {
            term.log.extend(state.last, state.term);
        }
        Ok(())
    }

    /// Applies the leader's last message to the node's log, if this event shows that it was
    /// accepted.
    fn apply_received(&mut self, event: &RaftEvent) -> CheckResult {
        let member = &mut self.members[event.node.index()];
        let Some(mut received) = member.received.filter(|one| !one.is_done) else {
            return Ok(());
        };
        let leader = received.message.from;
        let answer = match event.kind {
            RaftEventKind::Send(Message { to, body, .. }) if to == leader => Some(body),
            _ => None,
        };
        let is_refused = answer == Some(MessageBody::AppendRejected);
        let is_accepted = matches!(answer, Some(MessageBody::AppendAccepted { .. }));
        let state = event.state;
        let is_same = state.last == member.log.last() && state.commit == member.state.commit;
        if is_refused {
            received.is_done = true;
            received.commit = 0;
            member.received = Some(received);
            return Ok(());
        }
        if is_same && !is_accepted || received.message.term != state.term {
            return Ok(());
        }
        received.is_done = true;
        match received.message.body {
            MessageBody::Append { prev_index, prev_term, entries, commit } => {
                let last = prev_index.saturating_add(entries);
                let sent = AppendEntriesRange { prev_index, prev_term, last, commit };
                self.accept(event, &mut received, sent)?;
            }
            MessageBody::Snapshot { last } => self.install(event, &mut received, last),
            _ => {}
        }
        self.members[event.node.index()].received = Some(received);
        Ok(())
    }

    /// Checks and applies an accepted AppendEntries request.
    fn accept(
        &mut self,
        event: &RaftEvent,
        received: &mut ReceivedLeaderMessage,
        sent: AppendEntriesRange,
    ) -> CheckResult {
        let term = event.state.term;
        let leaders = &self.terms.get_mut(term).log;
        let member = &self.members[event.node.index()];
        let (had, committed) = (member.log.last(), member.state.commit);
        // Committed entries already match the leader's.
        if sent.prev_index < committed && event.state.last == had {
            received.matched = committed.max(sent.last.min(had));
            received.commit = sent.commit.min(received.matched);
            return Ok(());
        }
        let differs = member.log.term(sent.prev_index).is_some_and(|term| term != sent.prev_term);
        if sent.prev_index > had || differs {
            let what = match differs {
                true => format!("has another entry {}", sent.prev_index),
                false => format!("its log ended at {had}"),
            };
            let description = format!(
                "{} accepts what follows entry {}, but {what}",
                self.node_label(event.node),
                sent.prev_index
            );
            return violation(
                RaftRule::Refuse,
                event,
                description,
                [Some(received.event), member.latest],
            );
        }
        let end = sent.last.min(had);
        let cut = member.log.first_conflict(leaders, sent.prev_index + 1, end);
        // Log Matching: logs that share an entry agree on all earlier ones.
        let is_known =
            end <= sent.prev_index || member.log.term(end).is_some() && leaders.term(end).is_some();
        let (is_right, after) = match (cut, is_known) {
            (Some(_), _) => (event.state.last == sent.last, sent.last),
            (None, true) => (event.state.last == had.max(sent.last), had.max(sent.last)),
            (None, false) => {
                let has = event.state.last;
                (has == had.max(sent.last) || has == sent.last, had.max(sent.last))
            }
        };
        if !is_right {
            return self.wrong_length(event, received, [had, after]);
        }
        if let Some(at) = cut.filter(|at| *at <= committed) {
            let description = format!(
                "{} replaces entry {at}, but had committed up to {committed}",
                self.node_label(event.node)
            );
            return violation(
                RaftRule::Store,
                event,
                description,
                [Some(received.event), member.latest],
            );
        }
        received.matched = sent.last;
        received.commit = sent.commit.min(sent.last);
        let mut log = RunLengthLogTerms::default();
        std::mem::swap(&mut log, &mut self.members[event.node.index()].log);
        self.members[event.node.index()].log = self.merge_logs(event, log, sent, (cut, is_known));
        Ok(())
    }

    /// Returns the terms of a follower's log after it accepts the AppendEntries request `sent`.
    /// `cut` is the index of the first known conflict with the leader's log, and `is_known` whether
    /// the overlap could be compared.
    fn merge_logs(
        &mut self,
        event: &RaftEvent,
        mut log: RunLengthLogTerms,
        sent: AppendEntriesRange,
        (cut, is_known): (Option<u64>, bool),
    ) -> RunLengthLogTerms {
        let (has, term) = (event.state.last, event.state.term);
        let leaders = &self.terms.get_mut(term).log;
        log.learn(sent.prev_index, sent.prev_term);
        // The logs may differ before the first difference that is known.
        let is_first = |at: u64| log.term(at - 1).is_some() && leaders.term(at - 1).is_some();
        let cut = cut.map(|at| if is_first(at) { at } else { sent.prev_index + 1 });
        if let Some(at) = cut.or((!is_known).then_some(sent.prev_index + 1)) {
            log.truncate(at - 1);
            self.members[event.node.index()].stored.truncate(at - 1, term);
        }
        if !is_known && leaders.term(sent.last).is_some() {
            // The log is now known to match the leader's up to the last entry sent.
            log = leaders.clone();
            log.truncate(sent.last);
        }
        log.extend_from(leaders, sent.last.min(has));
        log.extend_from(&RunLengthLogTerms::default(), has);
        log
    }

    fn wrong_length(
        &self,
        event: &RaftEvent,
        received: &ReceivedLeaderMessage,
        lasts: [u64; 2],
    ) -> CheckResult {
        let ([had, right], has) = (lasts, event.state.last);
        let who = self.node_label(event.node);
        let causes = [Some(received.event), self.members[event.node.index()].latest];
        let leader = self.node_label(received.message.from);
        let description = match (has < right, has < had) {
            (true, true) => {
                format!("{who} loses {}, which {leader} did not replace", entry_range(has + 1, had))
            }
            (true, false) => {
                format!(
                    "{who} accepts entries of {leader}, but lacks {}",
                    entry_range(has + 1, right)
                )
            }
            _ => format!("{who} has {}, which {leader} did not send", entry_range(right + 1, has)),
        };
        violation(RaftRule::Store, event, description, causes)
    }

    /// Applies an accepted snapshot, which replaces the log unless the log already covers it.
    fn install(&mut self, event: &RaftEvent, received: &mut ReceivedLeaderMessage, last: u64) {
        let (has, term) = (event.state.last, event.state.term);
        let leaders = &self.terms.get_mut(term).log;
        let member = &mut self.members[event.node.index()];
        let had = member.log.last();
        received.matched = last.max(event.state.commit);
        received.commit = last.max(member.state.commit);
        // A log that has the last entry of the snapshot keeps the entries after it.
        let is_same = member.log.term(last).is_some_and(|own| leaders.term(last) == Some(own));
        if had > last && (is_same || last <= member.state.commit) {
            return;
        }
        // A log of the same length may have had other entries; then only the commit index reveals
        // the install.
        if has == last && (has != had || event.state.commit > member.state.commit) {
            member.stored.truncate(member.state.commit, term);
            member.log = RunLengthLogTerms::default();
            member.log.extend_from(leaders, last);
        }
    }
}
