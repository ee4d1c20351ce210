//! The order in which events are looked at: no message is received before it is sent.

use std::collections::VecDeque;

use crate::event::{Body, Event, Message, Node, Nodes, Role, What};
use crate::known::facts::Facts;
use crate::names::Names;
use crate::violation::{Checked, Rule, Violation, broken, said};

/// The number of events that are held back at most. If there are more, a message is taken as sent
/// although the log does not show that.
const MOST_HELD: usize = 1 << 16;

/// Judges the events of a run, one after the other.
///
/// Each node's events have to come in their order. Events of different nodes may come in any: an
/// event that receives what was not sent yet is held back, with all later ones of its node.
#[derive(Clone, Debug, Default)]
pub struct Checker {
    facts: Facts,
    queues: Vec<VecDeque<Event>>,
    /// The nodes that wait, and for whom, in the order in which they began to.
    waiting: Vec<(Node, Node)>,
    held: usize,
    /// The nodes that have sent messages, but no event in the log.
    absent: Nodes,
    events: u64,
    /// The number of received messages that the log does not show as sent.
    unsent: u64,
}

/// The parts of a run that a log shows, and those that it does not.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Summary {
    /// The number of events.
    pub events: u64,
    /// The nodes that have events.
    pub nodes: Vec<String>,
    /// The nodes that others name, but that have none.
    pub absent: Vec<String>,
    /// The nodes of which the log does not show the beginning.
    pub late: Vec<String>,
    /// The latest term.
    pub term: u64,
    /// The number of entries that were committed.
    pub committed: u64,
    /// The number of received messages that the log does not show as sent.
    pub unsent: u64,
    /// The number of votes, elections and commits that were judged.
    pub decisions: u64,
    /// True if there were decisions of a majority whose voters the log does not name.
    pub lacks_voters: bool,
    /// True if the log shows votes only where they are received.
    pub hides_votes: bool,
}

impl Checker {
    /// The names of the nodes.
    pub fn names(&self) -> &Names {
        &self.facts.names
    }

    /// The names of the nodes, for a reader that adds to them.
    pub fn names_mut(&mut self) -> &mut Names {
        &mut self.facts.names
    }

    /// The number of events that were read.
    pub fn events(&self) -> u64 {
        self.events
    }

    /// The number of events that a node has waiting for what others sent.
    pub fn held(&self, node: Node) -> usize {
        self.queues.get(node.at()).map_or(0, VecDeque::len)
    }

    /// Takes the next event.
    ///
    /// # Errors
    ///
    /// The first violation.
    pub fn push(&mut self, event: Event) -> Result<(), Box<Violation>> {
        self.events += 1;
        let node = event.node;
        if self.queues.len() <= node.at() {
            self.queues.resize_with(node.at() + 1, VecDeque::new);
        }
        if self.facts.member(node).latest.is_none() {
            self.facts.begin(&event)?;
        }
        if self.queues[node.at()].is_empty() && self.awaited(&event).is_none() {
            self.facts.take(&event)?;
            return if self.waiting.is_empty() { self.tidy() } else { self.release() };
        }
        self.queues[node.at()].push_back(event);
        self.held += 1;
        if self.held(node) == 1 {
            self.wait(node)?;
        }
        if self.held > MOST_HELD { self.assume() } else { Ok(()) }
    }

    /// Ends the log.
    ///
    /// # Errors
    ///
    /// The first violation among the events that were held back.
    pub fn finish(&mut self) -> Result<Summary, Box<Violation>> {
        while !self.waiting.is_empty() {
            self.assume()?;
        }
        let names = &self.facts.names;
        let which = |has: &dyn Fn(usize) -> bool| -> Vec<String> {
            let all = names.all().enumerate();
            all.filter(|(at, _)| has(*at)).map(|(_, name)| name.to_string()).collect()
        };
        let members = &self.facts.members;
        let is_there = |at: usize| members.get(at).is_some_and(|one| one.latest.is_some());
        Ok(Summary {
            events: self.events,
            nodes: which(&is_there),
            absent: which(&|at| !is_there(at)),
            late: which(&|at| members.get(at).is_some_and(|one| one.since.is_some())),
            term: members.iter().map(|member| member.state.term).max().unwrap_or(0),
            committed: self.facts.committed.last(),
            unsent: self.unsent,
            hides_votes: members.iter().any(|member| member.state.hides_votes()),
            decisions: self.facts.decisions,
            lacks_voters: self.facts.lacks_voters,
        })
    }

    /// The node without whose next events this one cannot be explained.
    fn awaited(&self, event: &Event) -> Option<Node> {
        let What::Receive(message) = event.what else { return None };
        let is_hidden = event.state.hides_votes() && matches!(message.body, Body::Vote { .. });
        let is_known =
            is_hidden || self.absent & message.from.alone() != 0 || self.facts.was_sent(&message);
        (!is_known).then_some(message.from)
    }

    /// Takes all events that no longer have to wait.
    fn release(&mut self) -> Checked {
        let mut at = 0;
        while let Some((node, _)) = self.waiting.get(at).copied() {
            if self.advance(node)? {
                // Others may have waited for this one.
                at = 0;
            } else {
                at += 1;
            }
        }
        self.tidy()
    }

    /// Takes the events of a node until one has to wait; says whether there was one to take.
    fn advance(&mut self, node: Node) -> Result<bool, Box<Violation>> {
        let mut has_advanced = false;
        while let Some(event) = self.queues[node.at()].front().copied() {
            if self.awaited(&event).is_some() {
                if has_advanced {
                    self.wait(node)?;
                }
                return Ok(has_advanced);
            }
            self.queues[node.at()].pop_front();
            self.held -= 1;
            has_advanced = true;
            self.facts.take(&event)?;
        }
        self.waiting.retain(|(waiting, _)| *waiting != node);
        Ok(has_advanced)
    }

    /// Notes for whom a node waits. If that one waits for it in turn, no order explains both.
    fn wait(&mut self, node: Node) -> Checked {
        let Some(event) = self.queues[node.at()].front().copied() else { return Ok(()) };
        let Some(awaited) = self.awaited(&event) else { return Ok(()) };
        if is_beyond(&event) {
            return self.never_sent(&event);
        }
        self.waiting.retain(|(waiting, _)| *waiting != node);
        self.waiting.push((node, awaited));
        let mut circle = node.alone();
        let mut next = awaited;
        while next != node {
            // Whoever waited may have what it needs by now.
            let front = self.queues.get(next.at()).and_then(VecDeque::front);
            let after = front.and_then(|event| self.awaited(event));
            circle |= next.alone();
            match after {
                Some(after) if after == node || circle & after.alone() == 0 => next = after,
                _ => return Ok(()),
            }
        }
        let first = self.waiting.iter().find(|(waiting, _)| circle & waiting.alone() != 0);
        let first = first.and_then(|(waiting, _)| self.queues[waiting.at()].front()).copied();
        self.never_sent(&first.unwrap_or(event))
    }

    fn never_sent(&self, event: &Event) -> Checked {
        let What::Receive(message) = event.what else { return Ok(()) };
        let Message { from, .. } = message;
        let says = format!(
            "{} receives what {} had not sent: {}",
            self.facts.called(event.node),
            self.facts.called(from),
            said(&message, &self.facts.names)
        );
        let latest = self.facts.members.get(from.at()).and_then(|member| member.latest);
        broken(Rule::Sent, event, says, [latest])
    }

    /// Takes the event that has waited longest, as if what it receives had been sent.
    fn assume(&mut self) -> Checked {
        let Some((node, awaited)) = self.waiting.first().copied() else { return Ok(()) };
        if self.facts.members.get(awaited.at()).is_none_or(|member| member.latest.is_none()) {
            self.absent |= awaited.alone();
        }
        if let Some(event) = self.queues[node.at()].pop_front() {
            self.held -= 1;
            self.unsent += 1;
            self.facts.is_ahead = true;
            self.facts.take(&event)?;
            self.facts.is_ahead = false;
        }
        if self.queues[node.at()].is_empty() {
            self.waiting.retain(|(waiting, _)| *waiting != node);
        } else {
            self.wait(node)?;
        }
        self.release()
    }

    /// Forgets terms in which nobody is any more.
    fn tidy(&mut self) -> Checked {
        let members = &self.facts.members;
        self.facts.terms.forget(|term| members.iter().any(|member| member.state.term == term));
        Ok(())
    }
}

/// True if a leader hears that somebody stored more of its log than there is.
fn is_beyond(event: &Event) -> bool {
    let What::Receive(Message { term, body: Body::Stored { upto }, .. }) = event.what else {
        return false;
    };
    event.state.role == Role::Leader && event.state.term == term && upto > event.state.last
}
