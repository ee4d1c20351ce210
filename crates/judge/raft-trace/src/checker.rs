//! Orders events causally before they are checked, so that no message is received before it is
//! sent.

use std::collections::VecDeque;

use crate::event::{Message, MessageBody, NodeBitSet, NodeId, RaftEvent, RaftEventKind, Role};
use crate::knowledge::reconstructed_state::ReconstructedClusterState;
use crate::node_names::NodeNames;
use crate::violation::{CheckResult, RaftRule, Violation, describe_message, violation};

/// The maximum number of receive and later events that are buffered until the sends they depend on
/// appear in the trace. Beyond it, a message is assumed to have been sent.
const HELD_MAX: usize = 1 << 16;

/// An online checker of the events of one Raft run.
///
/// Each node's events must arrive in order, but those of different nodes may interleave
/// arbitrarily. An event that receives a message not yet sent is buffered, with all later events of
/// its node.
#[derive(Clone, Debug, Default)]
pub struct Checker {
    facts: ReconstructedClusterState,
    queues: Vec<VecDeque<RaftEvent>>,
    /// Each blocked node with the sender that it waits for, in the order in which they blocked.
    waiting: Vec<(NodeId, NodeId)>,
    held: usize,
    /// The nodes that had logged no event when the checker gave up waiting for one of their
    /// messages. Later messages from them are assumed to have been sent.
    absent: NodeBitSet,
    events: u64,
    /// The number of received messages that were assumed to have been sent after waiting in vain.
    /// Of those from a node in `absent`, later ones are not counted.
    unsent: u64,
}

/// Statistics of a Raft trace that violates no rule, including what it does not show.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct TraceSummary {
    /// The total number of events in the checked Raft trace.
    pub events: u64,
    /// The names of the nodes that logged events in the Raft trace.
    pub nodes: Vec<String>,
    /// The names of the nodes that others mention in the Raft trace but that logged no events.
    pub absent: Vec<String>,
    /// The nodes whose trace starts in the middle of the run.
    pub late: Vec<String>,
    /// The highest Raft term in which any node is at the end of the trace.
    pub term: u64,
    /// The number of Raft log entries that were committed by the end of the trace.
    pub committed: u64,
    /// The number of received messages that the checker assumed to have been sent after waiting for
    /// them in vain. Once a sender is found to have no events, its later messages are not counted.
    pub unsent: u64,
    /// The number of votes, elections and commits that were checked.
    pub decisions: u64,
    /// True if some quorum could not be checked because the trace does not list the voters.
    pub lacks_voters: bool,
    /// True if the trace logs a vote only at the candidate that receives it, not at the voter, as
    /// CCF does.
    pub hides_votes: bool,
}

impl Checker {
    /// Returns the table of node names.
    pub fn names(&self) -> &NodeNames {
        &self.facts.names
    }

    /// Returns the table of node names, for a parser to extend.
    pub fn names_mut(&mut self) -> &mut NodeNames {
        &mut self.facts.names
    }

    /// Returns the number of trace events that the checker has been given.
    pub fn events(&self) -> u64 {
        self.events
    }

    /// Returns the number of events of `node` that are buffered until a sender catches up.
    pub fn held(&self, node: NodeId) -> usize {
        self.queues.get(node.index()).map_or(0, VecDeque::len)
    }

    /// Checks the next event, or buffers it until the message that it receives has been sent.
    ///
    /// # Errors
    ///
    /// The first violation.
    pub fn push(&mut self, event: RaftEvent) -> Result<(), Box<Violation>> {
        self.events += 1;
        let node = event.node;
        if self.queues.len() <= node.index() {
            self.queues.resize_with(node.index() + 1, VecDeque::new);
        }
        if self.facts.member(node).latest.is_none() {
            self.facts.begin(&event)?;
        }
        if self.queues[node.index()].is_empty() && self.awaited_sender(&event).is_none() {
            self.facts.check_event(&event)?;
            return if self.waiting.is_empty() {
                self.prune_terms()
            } else {
                self.check_unblocked()
            };
        }
        self.queues[node.index()].push_back(event);
        self.held += 1;
        if self.held(node) == 1 {
            self.wait(node)?;
        }
        if self.held > HELD_MAX { self.assume_sent() } else { Ok(()) }
    }

    /// Checks the remaining buffered events at the end of the trace, and returns its summary.
    ///
    /// # Errors
    ///
    /// The first violation among the events that were held back.
    pub fn finish(&mut self) -> Result<TraceSummary, Box<Violation>> {
        while !self.waiting.is_empty() {
            self.assume_sent()?;
        }
        let names = &self.facts.names;
        let which = |has: &dyn Fn(usize) -> bool| -> Vec<String> {
            let all = names.all().enumerate();
            all.filter(|(at, _)| has(*at)).map(|(_, name)| name.to_string()).collect()
        };
        let members = &self.facts.members;
        let is_there = |at: usize| members.get(at).is_some_and(|one| one.latest.is_some());
        Ok(TraceSummary {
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

    /// Returns the sender that `event` must wait for, if it receives a message not yet sent.
    fn awaited_sender(&self, event: &RaftEvent) -> Option<NodeId> {
        let RaftEventKind::Receive(message) = event.kind else { return None };
        let is_hidden =
            event.state.hides_votes() && matches!(message.body, MessageBody::Vote { .. });
        let is_known = is_hidden
            || self.absent & message.from.singleton() != 0
            || self.facts.was_sent(&message);
        (!is_known).then_some(message.from)
    }

    /// Checks all buffered trace events whose received messages are now known to have been sent.
    fn check_unblocked(&mut self) -> CheckResult {
        let mut at = 0;
        while let Some((node, _)) = self.waiting.get(at).copied() {
            if self.advance(node)? {
                // This may have unblocked earlier nodes.
                at = 0;
            } else {
                at += 1;
            }
        }
        self.prune_terms()
    }

    /// Checks the buffered trace events of `node` until one receives a message that has not yet
    /// been sent. Returns whether any was checked.
    fn advance(&mut self, node: NodeId) -> Result<bool, Box<Violation>> {
        let mut has_advanced = false;
        while let Some(event) = self.queues[node.index()].front().copied() {
            if self.awaited_sender(&event).is_some() {
                if has_advanced {
                    self.wait(node)?;
                }
                return Ok(has_advanced);
            }
            self.queues[node.index()].pop_front();
            self.held -= 1;
            has_advanced = true;
            self.facts.check_event(&event)?;
        }
        self.waiting.retain(|(waiting, _)| *waiting != node);
        Ok(has_advanced)
    }

    /// Records which sender `node` waits for. A cycle of waiting nodes is a violation, since no
    /// order explains it.
    fn wait(&mut self, node: NodeId) -> CheckResult {
        let Some(event) = self.queues[node.index()].front().copied() else { return Ok(()) };
        let Some(awaited_sender) = self.awaited_sender(&event) else { return Ok(()) };
        if acknowledges_beyond_log(&event) {
            return self.never_sent(&event);
        }
        self.waiting.retain(|(waiting, _)| *waiting != node);
        self.waiting.push((node, awaited_sender));
        let mut cycle = node.singleton();
        let mut next = awaited_sender;
        while next != node {
            // A node that was blocked may have been unblocked since.
            let front = self.queues.get(next.index()).and_then(VecDeque::front);
            let after = front.and_then(|event| self.awaited_sender(event));
            cycle |= next.singleton();
            match after {
                Some(after) if after == node || cycle & after.singleton() == 0 => next = after,
                _ => return Ok(()),
            }
        }
        let first = self.waiting.iter().find(|(waiting, _)| cycle & waiting.singleton() != 0);
        let first = first.and_then(|(waiting, _)| self.queues[waiting.index()].front()).copied();
        self.never_sent(&first.unwrap_or(event))
    }

    fn never_sent(&self, event: &RaftEvent) -> CheckResult {
        let RaftEventKind::Receive(message) = event.kind else { return Ok(()) };
        let Message { from, .. } = message;
        let description = format!(
            "{} receives what {} had not sent: {}",
            self.facts.node_label(event.node),
            self.facts.node_label(from),
            describe_message(&message, &self.facts.names)
        );
        let latest = self.facts.members.get(from.index()).and_then(|member| member.latest);
        violation(RaftRule::Sent, event, description, [latest])
    }

    /// Checks the receive event that has waited longest for its send to appear in the trace,
    /// assuming that the message was sent.
    fn assume_sent(&mut self) -> CheckResult {
        let Some((node, awaited_sender)) = self.waiting.first().copied() else { return Ok(()) };
        if self
            .facts
            .members
            .get(awaited_sender.index())
            .is_none_or(|member| member.latest.is_none())
        {
            self.absent |= awaited_sender.singleton();
        }
        if let Some(event) = self.queues[node.index()].pop_front() {
            self.held -= 1;
            self.unsent += 1;
            self.facts.is_ahead = true;
            self.facts.check_event(&event)?;
            self.facts.is_ahead = false;
        }
        if self.queues[node.index()].is_empty() {
            self.waiting.retain(|(waiting, _)| *waiting != node);
        } else {
            self.wait(node)?;
        }
        self.check_unblocked()
    }

    /// Discards the checker's records of old Raft terms that are no longer the current term of any
    /// node.
    fn prune_terms(&mut self) -> CheckResult {
        let members = &self.facts.members;
        self.facts.terms.forget(|term| members.iter().any(|member| member.state.term == term));
        Ok(())
    }
}

/// Returns whether a leader receives an acknowledgement of its current term for an index beyond the
/// end of its log.
fn acknowledges_beyond_log(event: &RaftEvent) -> bool {
    let RaftEventKind::Receive(Message {
        term,
        body: MessageBody::AppendAccepted { match_index: upto },
        ..
    }) = event.kind
    else {
        return false;
    };
    event.state.role == Role::Leader && event.state.term == term && upto > event.state.last
}
