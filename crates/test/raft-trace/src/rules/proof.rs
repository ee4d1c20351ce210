//! The answers that a node had given before it crashed.
//!
//! A node that crashes may forget an answer that has not left, and give the same answer again. If
//! the other received one of the two, a log does not tell which. It does if the node had heard from
//! the other since: then the answer had come before the crash.

use crate::event::{Body, Event, Message, Node, Role};
use crate::known::facts::Facts;
use crate::known::proof::{Answer, MOST, Step};

impl Facts {
    /// Notes the state of a leader after an event.
    pub(crate) fn note_leader(&mut self, event: &Event) {
        let state = event.state;
        let number = self.members[event.node.at()].events;
        if state.role == Role::Leader {
            let term = self.terms.get_mut(state.term);
            let is_late = term.steps.is_empty() && !term.is_elected;
            let number = if is_late { 0 } else { number };
            term.steps.push(Step { last: state.last, commit: state.commit, number });
        }
    }

    /// Notes an answer that a node received.
    pub(crate) fn note_answer(&mut self, event: &Event, message: &Message) {
        let is_answer =
            matches!(message.body, Body::Stored { .. } | Body::Vote { .. } | Body::Rejected);
        if !is_answer {
            return;
        }
        let answer = Answer { message: *message, event: *event, number: self.events(event.node) };
        if message.from == message.to {
            return self.prove(&answer);
        }
        let answers = &mut self.member(message.from).answers;
        if answers.len() == MOST {
            answers.pop_front();
        }
        answers.push_back(answer);
    }

    /// Notes that a node heard from a leader. What that had received before is proved.
    pub(crate) fn note_heard(&mut self, node: Node, message: &Message) {
        if self.members[node.at()].answers.is_empty() {
            return;
        }
        let (last, commit) = match message.body {
            Body::Append { before, entries, commit, .. } => {
                (before.saturating_add(entries), commit)
            }
            Body::Heartbeat { commit } => (0, commit),
            Body::Snapshot { last } => (last, last),
            _ => return,
        };
        let Some(term) = self.terms.get(message.term) else { return };
        let sent = term.steps.sent_after(last, commit);
        let mut answers = std::mem::take(&mut self.members[node.at()].answers);
        answers.retain(|answer| {
            let is_proved = answer.event.node == message.from && answer.number < sent;
            if is_proved {
                self.prove(answer);
            }
            !is_proved
        });
        self.members[node.at()].answers = answers;
    }

    fn events(&self, node: Node) -> u64 {
        self.members.get(node.at()).map_or(0, |member| member.events)
    }

    /// Notes what an answer says of its sender's disk.
    fn prove(&mut self, answer: &Answer) {
        let Answer { message, event, .. } = *answer;
        let stored = &mut self.member(message.from).stored;
        if message.term > stored.term {
            (stored.term, stored.term_at) = (message.term, Some(event));
        }
        match message.body {
            Body::Stored { upto } if upto > 0 && message.term >= stored.cut_in => {
                // The entry after those that were kept is on the disk, so what it replaced is not.
                if upto > stored.same {
                    stored.same = u64::MAX;
                }
                if upto > stored.last {
                    (stored.last, stored.last_at) = (upto, Some(event));
                }
            }
            Body::Vote { granted: true } => {
                let part = self.terms.get_mut(message.term).part_mut(message.from);
                part.vote_kept = Some((message.to, event));
            }
            _ => {}
        }
    }
}
