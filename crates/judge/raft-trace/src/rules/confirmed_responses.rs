//! Determines which responses a node gave before a crash, and so must have made durable.
//!
//! A node may lose an unsent response in a crash and later give the same one again, and the trace
//! does not show which of them was received. But if the node has since received a message that the
//! addressee sent after getting the response, the response preceded the crash.

use crate::event::{Message, MessageBody, NodeId, RaftEvent, Role};
use crate::knowledge::durability_evidence::{
    DeliveredRaftResponse, HISTORY_MAX, LeaderLogAndCommitIndex,
};
use crate::knowledge::reconstructed_state::ReconstructedClusterState;

impl ReconstructedClusterState {
    /// If the event's node is a leader, records its last log index and commit index, which later
    /// show when its messages can have been sent.
    pub(crate) fn note_leader(&mut self, event: &RaftEvent) {
        let state = event.state;
        let number = self.members[event.node.index()].events;
        if state.role == Role::Leader {
            let term = self.terms.get_mut(state.term);
            let is_late = term.history.is_empty() && !term.is_elected;
            let number = if is_late { 0 } else { number };
            term.history.push(LeaderLogAndCommitIndex {
                last: state.last,
                commit: state.commit,
                number,
            });
        }
    }

    /// Records that a vote or append response was received, as possible evidence that its sender
    /// persisted the state that it reports. A node's response to itself counts as durable at once.
    pub(crate) fn note_response(&mut self, event: &RaftEvent, message: &Message) {
        let is_answer = matches!(
            message.body,
            MessageBody::AppendAccepted { .. }
                | MessageBody::Vote { .. }
                | MessageBody::AppendRejected
        );
        if !is_answer {
            return;
        }
        let answer = DeliveredRaftResponse {
            message: *message,
            event: *event,
            number: self.events(event.node),
        };
        if message.from == message.to {
            return self.mark_durable(&answer);
        }
        let answers = &mut self.member(message.from).answers;
        if answers.len() == HISTORY_MAX {
            answers.pop_front();
        }
        answers.push_back(answer);
    }

    /// Uses a leader's message to `node` as evidence: the responses of `node` that the leader had
    /// received before sending it precede the node's next crash, so they are marked as durable.
    pub(crate) fn confirm_by_leader_message(&mut self, node: NodeId, message: &Message) {
        if self.members[node.index()].answers.is_empty() {
            return;
        }
        let (last, commit) = match message.body {
            MessageBody::Append { prev_index: before, entries, commit, .. } => {
                (before.saturating_add(entries), commit)
            }
            MessageBody::Heartbeat { commit } => (0, commit),
            MessageBody::Snapshot { last } => (last, last),
            _ => return,
        };
        let Some(term) = self.terms.get(message.term) else { return };
        let sent = term.history.sent_after(last, commit);
        let mut answers = std::mem::take(&mut self.members[node.index()].answers);
        answers.retain(|answer| {
            let is_proved = answer.event.node == message.from && answer.number < sent;
            if is_proved {
                self.mark_durable(answer);
            }
            !is_proved
        });
        self.members[node.index()].answers = answers;
    }

    fn events(&self, node: NodeId) -> u64 {
        self.members.get(node.index()).map_or(0, |member| member.events)
    }

    /// Records the term, vote or log entries that the sender of a response must have persisted,
    /// given that the response was received before the sender's next crash.
    fn mark_durable(&mut self, answer: &DeliveredRaftResponse) {
        let DeliveredRaftResponse { message, event, .. } = *answer;
        let stored = &mut self.member(message.from).stored;
        if message.term > stored.term {
            (stored.term, stored.term_at) = (message.term, Some(event));
        }
        match message.body {
            MessageBody::AppendAccepted { match_index: upto }
                if upto > 0 && message.term >= stored.truncated_in =>
            {
                // An entry beyond the truncation point is durable, so the entries that it replaced
                // are gone.
                if upto > stored.stable_prefix {
                    stored.stable_prefix = u64::MAX;
                }
                if upto > stored.last {
                    (stored.last, stored.last_at) = (upto, Some(event));
                }
            }
            MessageBody::Vote { granted: true } => {
                let part = self.terms.get_mut(message.term).record_mut(message.from);
                part.vote_durable = Some((message.to, event));
            }
            _ => {}
        }
    }
}
