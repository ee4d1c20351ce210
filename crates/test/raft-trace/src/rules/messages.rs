//! The rules of messages: what a node may say, and what it learns from others.

use crate::event::{Body, Event, Message, Role};
use crate::known::facts::{Facts, Received};
use crate::violation::{Checked, Rule, broken, range};

impl Facts {
    /// True if a message may have been sent, as far as its sender's events were read.
    pub(crate) fn was_sent(&self, message: &Message) -> bool {
        let Some(sender) = self.members.get(message.from.at()) else { return false };
        if sender.latest.is_none() {
            return false;
        }
        let past = sender.since;
        if past.is_some_and(|since| message.term < since) || self.terms.has_forgotten(message.term)
        {
            return true;
        }
        let Some(term) = self.terms.get(message.term) else {
            return matches!(message.body, Body::Alive | Body::Rejected | Body::Vote { .. })
                && sender.reached >= message.term
                && message.body != (Body::Vote { granted: true });
        };
        let is_past = past == Some(message.term);
        let part = term.part(message.from);
        if message.body.is_leaders() && !(term.is_shown && term.is_led_by(message.from)) {
            return is_past && !term.is_shown;
        }
        match message.body {
            Body::RequestVote { .. } => {
                past.is_some() || term.candidates & message.from.alone() != 0
            }
            Body::Vote { granted: true } => {
                part.and_then(|part| part.vote).is_some_and(|(vote, _)| vote == message.to)
            }
            Body::Append { before, entries, commit, .. } => {
                term.log.last() >= before.saturating_add(entries) && term.commit >= commit
            }
            Body::Heartbeat { commit } => term.commit >= commit,
            Body::Snapshot { last } => term.commit >= last,
            Body::Stored { upto: 0 } => sender.reached >= message.term,
            Body::Stored { upto } => part.is_some_and(|part| part.stored >= upto),
            Body::Vote { granted: false } | Body::Rejected | Body::Alive => {
                sender.reached >= message.term
            }
        }
    }

    /// Checks a message that a node is about to send, and notes what it promises.
    pub(crate) fn send(&mut self, event: &Event, message: &Message) -> Checked {
        let (state, node) = (event.state, event.node);
        if message.term > state.term {
            let says = format!(
                "{} is in term {} and sends a message of term {}",
                self.called(node),
                state.term,
                message.term
            );
            return broken(Rule::Term, event, says, [self.members[node.at()].latest]);
        }
        if message.body.is_leaders() && state.role != Role::Leader {
            let says = format!(
                "{} does not lead in term {}, but sends what only a leader sends",
                self.called(node),
                state.term
            );
            return broken(Rule::Lead, event, says, [self.members[node.at()].latest]);
        }
        match message.body {
            Body::RequestVote { last, last_term } => self.ask(event, last, last_term),
            Body::Vote { granted: true } => self.vote(event, message),
            Body::Append { before, before_term, entries, commit } => {
                let last = before.saturating_add(entries);
                self.check_entry(event, before, before_term)?;
                self.check_sent(event, last, commit)
            }
            Body::Heartbeat { commit } => self.check_sent(event, 0, commit),
            Body::Snapshot { last } => self.check_sent(event, last, last),
            Body::Stored { upto } => self.acknowledge(event, message, upto),
            Body::Vote { granted: false } | Body::Rejected | Body::Alive => Ok(()),
        }
    }

    fn ask(&mut self, event: &Event, last: u64, last_term: u64) -> Checked {
        let state = event.state;
        let who = self.called(event.node);
        let latest = self.members[event.node.at()].latest;
        if state.role != Role::Candidate {
            let says = format!("{who} is no candidate in term {}, but asks for a vote", state.term);
            return broken(Rule::Stand, event, says, [latest]);
        }
        let end = state.signed.unwrap_or(state.last);
        if last != end {
            let says =
                format!("{who} asks for a vote with last entry {last}, but its log ends at {end}");
            return broken(Rule::UpToDate, event, says, [latest]);
        }
        self.check_entry(event, last, last_term)
    }

    /// Checks what a node says of the term of one of its entries.
    fn check_entry(&mut self, event: &Event, index: u64, term: u64) -> Checked {
        let member = self.member(event.node);
        match member.log.term(index) {
            Some(known) if known != term => {
                let latest = member.latest;
                let says = format!(
                    "{} says that its entry {index} is of term {term}, but it is of term {known}",
                    self.called(event.node)
                );
                broken(Rule::Append, event, says, [latest])
            }
            Some(_) => Ok(()),
            None => {
                member.log.learn(index, term);
                Ok(())
            }
        }
    }

    /// Checks that a leader sends no more than it has.
    fn check_sent(&mut self, event: &Event, last: u64, commit: u64) -> Checked {
        let state = event.state;
        let latest = self.members[event.node.at()].latest;
        let who = self.called(event.node);
        if last > state.last {
            let says = format!("{who} sends entry {last}, but its log ends at {}", state.last);
            return broken(Rule::Append, event, says, [latest]);
        }
        if commit > state.commit {
            let says = format!(
                "{who} says that entry {commit} is committed, but has committed up to {}",
                state.commit
            );
            return broken(Rule::Heard, event, says, [latest]);
        }
        Ok(())
    }

    fn vote(&mut self, event: &Event, message: &Message) -> Checked {
        let (node, to) = (event.node, message.to);
        let log = &self.members[node.at()].log;
        let (own_term, own_last) = (log.least_last_term(), log.last());
        let or_later = if log.term(own_last).is_some() { "" } else { " or later" };
        let term = self.terms.get_mut(message.term);
        let is_second = term.part(node).and_then(|part| part.vote);
        if let Some((vote, cause)) = is_second.filter(|(vote, _)| *vote != to) {
            let says = self.second_vote(node, to, vote, message.term);
            return broken(Rule::Vote, event, says, [Some(cause)]);
        }
        term.part_mut(node).vote.get_or_insert((to, *event));
        let asked = self.members[node.at()].asked.filter(|(request, _)| request.from == to);
        let Some((request, cause)) = asked else { return Ok(()) };
        let Body::RequestVote { last, last_term } = request.body else { return Ok(()) };
        if request.term != message.term || (last_term, last) >= (own_term, own_last) {
            return Ok(());
        }
        let says = format!(
            "{} votes for {}, whose last entry is {last} of term {last_term}; its own is \
             {own_last} of term {own_term}{or_later}",
            self.called(node),
            self.names.name(to)
        );
        broken(Rule::UpToDate, event, says, [Some(cause)])
    }

    fn acknowledge(&mut self, event: &Event, message: &Message, upto: u64) -> Checked {
        let (state, node) = (event.state, event.node);
        let member = self.member(node);
        let latest = member.latest;
        let received = member.received.filter(|one| one.is_done && one.message.from == message.to);
        if message.to == node {
            member.tells_itself = true;
        }
        if upto > state.last {
            let says = format!(
                "{} acknowledges entry {upto}, but its log ends at {}",
                self.called(node),
                state.last
            );
            return broken(Rule::Store, event, says, [latest]);
        }
        // An answer to a leader of an earlier term only has the term.
        let same = received.map(|one| one.same.max(state.commit));
        if let Some((same, one)) = same.zip(received).filter(|(same, _)| upto > *same) {
            let says = format!(
                "{} acknowledges {}, which it was not sent",
                self.called(node),
                range(same + 1, upto)
            );
            return broken(Rule::Store, event, says, [Some(one.event)]);
        }
        // What is not known to be the leader's is not committed by its word.
        if let Some(received) = &mut self.members[node.at()].received {
            received.commit = received.commit.min(upto.max(state.commit));
        }
        let part = self.terms.get_mut(message.term).part_mut(node);
        if upto >= part.stored {
            part.stored = upto;
            part.stored_at = Some(*event);
        }
        Ok(())
    }

    /// Checks a vote that only its receiver logs: it must be the only one of its sender.
    fn check_hidden_vote(&mut self, event: &Event, message: &Message) -> Checked {
        let (voter, term) = (message.from, self.terms.get_mut(message.term));
        let heard = term.part(voter).and_then(|part| part.vote_heard);
        let own = (term.candidates & voter.alone() != 0).then_some(voter);
        let other = own.or(heard.map(|(vote, _)| vote)).filter(|vote| *vote != message.to);
        let Some(other) = other else { return Ok(()) };
        let says = self.second_vote(voter, message.to, other, message.term);
        broken(Rule::Vote, event, says, [heard.map(|(_, cause)| cause)])
    }

    /// Notes what a node learns from a message.
    pub(crate) fn receive(&mut self, event: &Event, message: &Message) -> Checked {
        let node = event.node;
        if event.state.hides_votes() && message.body == (Body::Vote { granted: true }) {
            self.check_hidden_vote(event, message)?;
        }
        if !self.is_ahead {
            self.note_answer(event, message);
        }
        if message.body.is_leaders() {
            self.check_only_leader(event, message.from, message.term)?;
            self.note_heard(node, message);
        }
        let member = self.member(node);
        member.is_new = false;
        if message.term < event.state.term {
            member.received = None;
            return Ok(());
        }
        match message.body {
            Body::RequestVote { .. } => member.asked = Some((*message, *event)),
            Body::Vote { granted: true } => {
                let part = self.terms.get_mut(message.term).part_mut(message.from);
                part.vote_heard.get_or_insert((message.to, *event));
            }
            Body::Stored { upto } if event.state.role == Role::Leader => {
                let part = self.terms.get_mut(message.term).part_mut(message.from);
                if upto >= part.heard {
                    part.heard = upto;
                    part.heard_at = Some(*event);
                }
            }
            Body::Append { .. } | Body::Heartbeat { .. } | Body::Snapshot { .. } => {
                let commit = match message.body {
                    Body::Heartbeat { commit } => commit,
                    _ => 0,
                };
                let (message, event) = (*message, *event);
                let is_done = matches!(message.body, Body::Heartbeat { .. });
                let received = Received { message, event, is_done, same: 0, commit };
                member.received = Some(received);
            }
            _ => {}
        }
        Ok(())
    }
}
