//! The facts that are known of a run so far, and how one event changes them.

use std::collections::VecDeque;

use crate::event::{Event, Message, Node, Role, State, What};
use crate::known::log::Log;
use crate::known::proof::Answer;
use crate::known::terms::Terms;
use crate::names::Names;
use crate::violation::{Checked, Rule, broken, called};

/// The facts that are known of a node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Member {
    /// Its latest event. Without one, nothing is known.
    pub(crate) latest: Option<Event>,
    /// The state that it last wrote of itself.
    pub(crate) state: State,
    pub(crate) log: Log,
    /// The term in which the trace of it begins, if it did something before.
    pub(crate) since: Option<u64>,
    /// The latest term in which it is known to have been, without what a crash undid.
    pub(crate) reached: u64,
    /// The leader's message that it received last, if that was of its term.
    pub(crate) received: Option<Received>,
    /// The latest request for its vote, and the event in which it received it.
    pub(crate) asked: Option<(Message, Event)>,
    /// True if it has received nothing since it was created with an empty log. Then it may be
    /// given the first entries, which nobody sent.
    pub(crate) is_new: bool,
    /// True if it tells itself what it has stored.
    pub(crate) tells_itself: bool,
    /// The votes and entries that others know it to have stored.
    pub(crate) stored: Stored,
    /// Its answers that others received, perhaps after a crash that is still to come.
    pub(crate) answers: VecDeque<Answer>,
    /// The number of its events.
    pub(crate) events: u64,
}

/// The facts that are known of a node's disk.
#[derive(Clone, Debug)]
pub(crate) struct Stored {
    /// The latest term in which it answered, and the event in which that was received.
    pub(crate) term: u64,
    pub(crate) term_at: Option<Event>,
    /// The index up to which it has stored its log.
    pub(crate) last: u64,
    pub(crate) last_at: Option<Event>,
    /// The index up to which its log is the same in all states that may be on the disk.
    pub(crate) same: u64,
    /// The term in which it last removed entries, or may have before its trace begins.
    pub(crate) cut_in: u64,
}

impl Default for Stored {
    fn default() -> Self {
        Self { term: 0, term_at: None, last: 0, last_at: None, same: u64::MAX, cut_in: 0 }
    }
}

impl Stored {
    /// Notes that entries after an index are removed. The disk may still have them.
    pub(crate) fn cut(&mut self, last: u64, term: u64) {
        self.last = self.last.min(last);
        self.same = self.same.min(last);
        self.cut_in = term;
    }
}

/// A leader's message on its way into the state of its receiver.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Received {
    pub(crate) message: Message,
    pub(crate) event: Event,
    /// True if the receiver's log shows that it was accepted, or refused.
    pub(crate) is_done: bool,
    /// The index up to which the logs of both are the same, once it was accepted.
    pub(crate) same: u64,
    /// The index up to which the receiver may commit.
    pub(crate) commit: u64,
}

/// The facts that are known of a run.
#[derive(Clone, Debug, Default)]
pub(crate) struct Facts {
    pub(crate) names: Names,
    pub(crate) members: Vec<Member>,
    pub(crate) terms: Terms,
    /// The entries that were committed.
    pub(crate) committed: Log,
    /// True while an event is taken that receives what its sender's events do not show yet. It
    /// proves nothing of what they will show first.
    pub(crate) is_ahead: bool,
    /// The number of votes, elections and commits that were judged.
    pub(crate) decisions: u64,
    /// True if a leader or a candidate was seen whose voters are not known.
    pub(crate) lacks_voters: bool,
}

impl Facts {
    pub(crate) fn member(&mut self, node: Node) -> &mut Member {
        if self.members.len() <= node.at() {
            self.members.resize_with(node.at() + 1, Member::default);
        }
        &mut self.members[node.at()]
    }

    /// `node 3`.
    pub(crate) fn called(&self, node: Node) -> String {
        called(&self.names, node)
    }

    /// Takes the next event of a node, all of whose messages were sent before.
    pub(crate) fn take(&mut self, event: &Event) -> Checked {
        if event.what == What::Start {
            self.restart(event)?;
        } else {
            self.check_term(event)?;
            self.check_vote(event)?;
            self.check_log(event)?;
            self.check_role(event)?;
            self.check_commit(event)?;
        }
        match event.what {
            What::Send(message) => self.send(event, &message)?,
            What::Receive(message) => self.receive(event, &message)?,
            What::Start | What::Step => {}
        }
        let member = self.member(event.node);
        member.state = event.state;
        member.latest = Some(*event);
        member.events += 1;
        self.note_leader(event);
        Ok(())
    }

    /// Takes the state in the first event of a node, whatever that event receives. If the node has
    /// a past, that is unknown.
    pub(crate) fn begin(&mut self, event: &Event) -> Checked {
        let state = event.state;
        let is_new = state.term == 0 && state.last == 0;
        let member = self.member(event.node);
        member.is_new = is_new;
        member.since = (!is_new).then_some(state.term);
        member.reached = state.term;
        member.log = Log::unknown(state.last);
        member.state = state;
        member.latest = Some(*event);
        if is_new {
            return Ok(());
        }
        // It may have replaced entries that it had acknowledged, and its disk may still have them.
        member.stored.cut(0, state.term);
        let log = member.log.clone();
        let term = self.terms.get_mut(state.term);
        let part = term.part_mut(event.node);
        part.stored = state.last;
        if let Some(vote) = state.vote {
            part.vote.get_or_insert((vote, *event));
        }
        match state.role {
            Role::Follower => {}
            Role::Candidate => term.candidates |= event.node.alone(),
            Role::Leader => {
                term.is_shown = true;
                term.begins_at = state.last;
                term.log = log;
                term.commit = term.commit.max(state.commit);
                term.commit_at = Some(*event);
                self.check_only_leader(event, event.node, state.term)?;
            }
        }
        self.begin_commit(event)
    }

    fn check_term(&mut self, event: &Event) -> Checked {
        let member = self.member(event.node);
        let (had, has) = (member.state.term, event.state.term);
        if has >= had {
            member.reached = member.reached.max(has);
            return Ok(());
        }
        let cause = member.latest;
        let says = format!("{} goes back from term {had} to term {has}", self.called(event.node));
        broken(Rule::Term, event, says, [cause])
    }

    /// Checks that there is one vote in a term. It shows in the state only after the answer.
    fn check_vote(&mut self, event: &Event) -> Checked {
        let state = event.state;
        let member = &self.members[event.node.at()];
        if state.vote == member.state.vote && state.term == member.state.term {
            return Ok(());
        }
        self.decisions += u64::from(state.vote.is_some());
        let part = self.terms.get_mut(state.term).part_mut(event.node);
        let (vote, cause) = match (part.vote, state.vote) {
            (None, None) => return Ok(()),
            (None, Some(vote)) => {
                part.vote = Some((vote, *event));
                return Ok(());
            }
            (Some((before, _)), Some(vote)) if before == vote => return Ok(()),
            (Some((vote, cause)), _) => (vote, cause),
        };
        let says = match state.vote {
            Some(now) => self.second_vote(event.node, now, vote, state.term),
            None => format!(
                "{} forgets in term {} that it voted for {}",
                self.called(event.node),
                state.term,
                self.names.name(vote)
            ),
        };
        broken(Rule::Vote, event, says, [Some(cause)])
    }

    pub(crate) fn second_vote(&self, who: Node, now: Node, before: Node, term: u64) -> String {
        let [now, before] = [now, before].map(|node| self.names.name(node));
        format!("{} votes for {now} in term {term}, but voted for {before}", self.called(who))
    }
}
