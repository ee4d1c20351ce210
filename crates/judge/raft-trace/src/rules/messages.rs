//! Checks the Raft messages that a node sends in a trace, and records what received messages reveal
//! about their senders.

use crate::event::{Message, MessageBody, RaftEvent, Role};
use crate::knowledge::reconstructed_state::{ReceivedLeaderMessage, ReconstructedClusterState};
use crate::violation::{CheckResult, RaftRule, entry_range, violation};

impl ReconstructedClusterState {
    /// Returns whether the sender's trace events so far are consistent with its having sent
    /// `message`.
    pub(crate) fn was_sent(&self, message: &Message) -> bool {
        let Some(sender) = self.members.get(message.from.index()) else { return false };
        if sender.latest.is_none() {
            return false;
        }
        let past = sender.since;
        if past.is_some_and(|since| message.term < since) || self.terms.has_forgotten(message.term)
        {
            return true;
        }
        let Some(term) = self.terms.get(message.term) else {
            return matches!(
                message.body,
                MessageBody::HeartbeatResponse
                    | MessageBody::AppendRejected
                    | MessageBody::Vote { .. }
            ) && sender.reached >= message.term
                && message.body != (MessageBody::Vote { granted: true });
        };
        let is_past = past == Some(message.term);
        let record = term.record(message.from);
        if message.body.is_from_leader() && !(term.is_shown && term.is_led_by(message.from)) {
            return is_past && !term.is_shown;
        }
        match message.body {
            MessageBody::RequestVote { .. } => {
                past.is_some() || term.candidates & message.from.singleton() != 0
            }
            MessageBody::Vote { granted: true } => record
                .and_then(|record| record.vote)
                .is_some_and(|(candidate, _)| candidate == message.to),
            MessageBody::Append { prev_index: before, entries, commit, .. } => {
                term.log.last() >= before.saturating_add(entries) && term.commit >= commit
            }
            MessageBody::Heartbeat { commit } => term.commit >= commit,
            MessageBody::Snapshot { last } => term.commit >= last,
            MessageBody::AppendAccepted { match_index: 0 } => sender.reached >= message.term,
            MessageBody::AppendAccepted { match_index: upto } => {
                record.is_some_and(|record| record.stored >= upto)
            }
            MessageBody::Vote { granted: false }
            | MessageBody::AppendRejected
            | MessageBody::HeartbeatResponse => sender.reached >= message.term,
        }
    }

    /// Checks a message that a node is about to send against the rules of Raft, and records any
    /// vote or log acknowledgement in it.
    pub(crate) fn send(&mut self, event: &RaftEvent, message: &Message) -> CheckResult {
        let (state, node) = (event.state, event.node);
        if message.term > state.term {
            let description = format!(
                "{} is in term {} and sends a message of term {}",
                self.node_label(node),
                state.term,
                message.term
            );
            return violation(
                RaftRule::Term,
                event,
                description,
                [self.members[node.index()].latest],
            );
        }
        if message.body.is_from_leader() && state.role != Role::Leader {
            let description = format!(
                "{} does not lead in term {}, but sends what only a leader sends",
                self.node_label(node),
                state.term
            );
            return violation(
                RaftRule::Lead,
                event,
                description,
                [self.members[node.index()].latest],
            );
        }
        match message.body {
            MessageBody::RequestVote { last, last_term } => {
                self.check_vote_request(event, last, last_term)
            }
            MessageBody::Vote { granted: true } => self.check_granted_vote(event, message),
            MessageBody::Append { prev_index: before, prev_term: before_term, entries, commit } => {
                let last = before.saturating_add(entries);
                self.check_entry(event, before, before_term)?;
                self.check_sent(event, last, commit)
            }
            MessageBody::Heartbeat { commit } => self.check_sent(event, 0, commit),
            MessageBody::Snapshot { last } => self.check_sent(event, last, last),
            MessageBody::AppendAccepted { match_index: upto } => {
                self.check_acknowledgement(event, message, upto)
            }
            MessageBody::Vote { granted: false }
            | MessageBody::AppendRejected
            | MessageBody::HeartbeatResponse => Ok(()),
        }
    }

    fn check_vote_request(&mut self, event: &RaftEvent, last: u64, last_term: u64) -> CheckResult {
        let state = event.state;
        let who = self.node_label(event.node);
        let latest = self.members[event.node.index()].latest;
        if state.role != Role::Candidate {
            let description =
                format!("{who} is no candidate in term {}, but asks for a vote", state.term);
            return violation(RaftRule::Campaign, event, description, [latest]);
        }
        let end = state.signed.unwrap_or(state.last);
        if last != end {
            let description =
                format!("{who} asks for a vote with last entry {last}, but its log ends at {end}");
            return violation(RaftRule::UpToDate, event, description, [latest]);
        }
        self.check_entry(event, last, last_term)
    }

    /// Checks that the term that a node's message states for its log entry `index` matches the
    /// known term, or records it if it was unknown.
    fn check_entry(&mut self, event: &RaftEvent, index: u64, term: u64) -> CheckResult {
        let member = self.member(event.node);
        match member.log.term(index) {
            Some(known) if known != term => {
                let latest = member.latest;
                let description = format!(
                    "{} says that its entry {index} is of term {term}, but it is of term {known}",
                    self.node_label(event.node)
                );
                violation(RaftRule::Append, event, description, [latest])
            }
            Some(_) => Ok(()),
            None => {
                member.log.learn(index, term);
                Ok(())
            }
        }
    }

    /// Checks that a leader sends no index beyond its log or its commit index.
    fn check_sent(&mut self, event: &RaftEvent, last: u64, commit: u64) -> CheckResult {
        let state = event.state;
        let latest = self.members[event.node.index()].latest;
        let who = self.node_label(event.node);
        if last > state.last {
            let description =
                format!("{who} sends entry {last}, but its log ends at {}", state.last);
            return violation(RaftRule::Append, event, description, [latest]);
        }
        if commit > state.commit {
            let description = format!(
                "{who} says that entry {commit} is committed, but has committed up to {}",
                state.commit
            );
            return violation(RaftRule::FollowerCommit, event, description, [latest]);
        }
        Ok(())
    }

    fn check_granted_vote(&mut self, event: &RaftEvent, message: &Message) -> CheckResult {
        let (node, to) = (event.node, message.to);
        let log = &self.members[node.index()].log;
        let (own_term, own_last) = (log.least_last_term(), log.last());
        let or_later = if log.term(own_last).is_some() { "" } else { " or later" };
        let term = self.terms.get_mut(message.term);
        let is_second = term.record(node).and_then(|record| record.vote);
        if let Some((earlier_vote, cause)) =
            is_second.filter(|(earlier_vote, _)| *earlier_vote != to)
        {
            let description = self.describe_double_vote(node, to, earlier_vote, message.term);
            return violation(RaftRule::Vote, event, description, [Some(cause)]);
        }
        term.record_mut(node).vote.get_or_insert((to, *event));
        let asked =
            self.members[node.index()].vote_request.filter(|(request, _)| request.from == to);
        let Some((request, cause)) = asked else { return Ok(()) };
        let MessageBody::RequestVote { last, last_term } = request.body else { return Ok(()) };
        if request.term != message.term || (last_term, last) >= (own_term, own_last) {
            return Ok(());
        }
        let description = format!(
            "{} votes for {}, whose last entry is {last} of term {last_term}; its own is \
             {own_last} of term {own_term}{or_later}",
            self.node_label(node),
            self.names.name(to)
        );
        violation(RaftRule::UpToDate, event, description, [Some(cause)])
    }

    fn check_acknowledgement(
        &mut self,
        event: &RaftEvent,
        message: &Message,
        upto: u64,
    ) -> CheckResult {
        let (state, node) = (event.state, event.node);
        let member = self.member(node);
        let latest = member.latest;
        let received = member.received.filter(|one| one.is_done && one.message.from == message.to);
        if message.to == node {
            member.acks_itself = true;
        }
        if upto > state.last {
            let description = format!(
                "{} acknowledges entry {upto}, but its log ends at {}",
                self.node_label(node),
                state.last
            );
            return violation(RaftRule::Store, event, description, [latest]);
        }
        // A response to the leader of an earlier term conveys only the term.
        let same = received.map(|one| one.matched.max(state.commit));
        if let Some((same, one)) = same.zip(received).filter(|(same, _)| upto > *same) {
            let description = format!(
                "{} acknowledges {}, which it was not sent",
                self.node_label(node),
                entry_range(same + 1, upto)
            );
            return violation(RaftRule::Store, event, description, [Some(one.event)]);
        }
        // The leader's commit index applies only to entries known to match its log.
        if let Some(received) = &mut self.members[node.index()].received {
            received.commit = received.commit.min(upto.max(state.commit));
        }
        let record = self.terms.get_mut(message.term).record_mut(node);
        if upto >= record.stored {
            record.stored = upto;
            record.stored_at = Some(*event);
        }
        Ok(())
    }

    /// Checks that a vote logged only by its receiver is its sender's only vote in the term.
    fn check_hidden_vote(&mut self, event: &RaftEvent, message: &Message) -> CheckResult {
        let (voter, term) = (message.from, self.terms.get_mut(message.term));
        let heard = term.record(voter).and_then(|record| record.vote_received);
        let own = (term.candidates & voter.singleton() != 0).then_some(voter);
        let other = own
            .or(heard.map(|(candidate, _)| candidate))
            .filter(|candidate| *candidate != message.to);
        let Some(other) = other else { return Ok(()) };
        let description = self.describe_double_vote(voter, message.to, other, message.term);
        violation(RaftRule::Vote, event, description, [heard.map(|(_, cause)| cause)])
    }

    /// Updates the reconstructed Raft state for a received message, and checks that it reveals no
    /// second leader or second vote in its term.
    pub(crate) fn receive(&mut self, event: &RaftEvent, message: &Message) -> CheckResult {
        let node = event.node;
        if event.state.hides_votes() && message.body == (MessageBody::Vote { granted: true }) {
            self.check_hidden_vote(event, message)?;
        }
        if !self.is_ahead {
            self.note_response(event, message);
        }
        if message.body.is_from_leader() {
            self.check_only_leader(event, message.from, message.term)?;
            self.confirm_by_leader_message(node, message);
        }
        let member = self.member(node);
        member.is_new = false;
        if message.term < event.state.term {
            member.received = None;
            return Ok(());
        }
        match message.body {
            MessageBody::RequestVote { .. } => member.vote_request = Some((*message, *event)),
            MessageBody::Vote { granted: true } => {
                let record = self.terms.get_mut(message.term).record_mut(message.from);
                record.vote_received.get_or_insert((message.to, *event));
            }
            MessageBody::AppendAccepted { match_index: upto }
                if event.state.role == Role::Leader =>
            {
                let record = self.terms.get_mut(message.term).record_mut(message.from);
                if upto >= record.match_index {
                    record.match_index = upto;
                    record.match_event = Some(*event);
                }
            }
            MessageBody::Append { .. }
            | MessageBody::Heartbeat { .. }
            | MessageBody::Snapshot { .. } => {
                let commit = match message.body {
                    MessageBody::Heartbeat { commit } => commit,
                    _ => 0,
                };
                let (message, event) = (*message, *event);
                let is_done = matches!(message.body, MessageBody::Heartbeat { .. });
                let received =
                    ReceivedLeaderMessage { message, event, is_done, matched: 0, commit };
                member.received = Some(received);
            }
            _ => {}
        }
        Ok(())
    }
}
