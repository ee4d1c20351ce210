//! The facts that are known of each term: who led, who voted for whom, who stored which entries.

use crate::event::{Event, Node, Nodes};
use crate::known::log::Log;
use crate::known::proof::Steps;

/// The number of terms that are remembered, beside those in which a node still is. Of earlier ones
/// nothing is known, and nothing is said.
const MOST_TERMS: usize = 512;

/// The votes and entries of one node in a term.
#[derive(Clone, Debug, Default)]
pub(crate) struct Part {
    /// For whom it voted, and the event that shows it.
    pub(crate) vote: Option<(Node, Event)>,
    /// The candidate that received its vote, and the event in which it did.
    pub(crate) vote_heard: Option<(Node, Event)>,
    /// The same, if that was before the next crash: then it is stored.
    pub(crate) vote_kept: Option<(Node, Event)>,
    /// The index up to which it said to have stored the leader's log.
    pub(crate) stored: u64,
    /// The event in which it said so.
    pub(crate) stored_at: Option<Event>,
    /// The index up to which the leader heard so.
    pub(crate) heard: u64,
    /// The event in which the leader heard it.
    pub(crate) heard_at: Option<Event>,
}

/// The facts that are known of a term.
#[derive(Clone, Debug, Default)]
pub(crate) struct Term {
    pub(crate) term: u64,
    /// The nodes that asked for votes.
    pub(crate) candidates: Nodes,
    /// The leader, and the first event that shows it.
    pub(crate) leader: Option<(Node, Event)>,
    /// True if the leader's own events show that it leads. If not, others have heard from it.
    pub(crate) is_shown: bool,
    /// True if its events show how it became the leader.
    pub(crate) is_elected: bool,
    /// The index up to which others may have stored the log before the leader's events begin.
    pub(crate) begins_at: u64,
    /// The leader's log. It only grows during the term.
    pub(crate) log: Log,
    /// The leader's commit index.
    pub(crate) commit: u64,
    /// The event in which it reached that.
    pub(crate) commit_at: Option<Event>,
    pub(crate) steps: Steps,
    parts: Vec<Part>,
}

impl Term {
    pub(crate) fn part(&self, node: Node) -> Option<&Part> {
        self.parts.get(node.at())
    }

    pub(crate) fn part_mut(&mut self, node: Node) -> &mut Part {
        if self.parts.len() <= node.at() {
            self.parts.resize_with(node.at() + 1, Part::default);
        }
        &mut self.parts[node.at()]
    }

    pub(crate) fn is_led_by(&self, node: Node) -> bool {
        self.leader.is_some_and(|(leader, _)| leader == node)
    }

    /// The nodes of which `has` is true.
    pub(crate) fn those(&self, has: impl Fn(&Part) -> bool) -> Nodes {
        let parts = (0..).map(Node).zip(&self.parts);
        parts.filter(|(_, part)| has(part)).map(|(node, _)| node.alone()).sum()
    }
}

/// The terms that are remembered, in order.
#[derive(Clone, Debug, Default)]
pub(crate) struct Terms {
    all: Vec<Term>,
    /// The latest term that was forgotten.
    forgotten: u64,
}

impl Terms {
    pub(crate) fn get(&self, term: u64) -> Option<&Term> {
        // Nearly always it is the last one.
        if let Some(last) = self.all.last().filter(|last| last.term == term) {
            return Some(last);
        }
        let at = self.all.binary_search_by_key(&term, |one| one.term).ok()?;
        self.all.get(at)
    }

    pub(crate) fn get_mut(&mut self, term: u64) -> &mut Term {
        let at = match self.all.last() {
            Some(last) if last.term == term => self.all.len() - 1,
            _ => match self.all.binary_search_by_key(&term, |one| one.term) {
                Ok(at) => at,
                Err(at) => {
                    self.all.insert(at, Term { term, ..Term::default() });
                    at
                }
            },
        };
        &mut self.all[at]
    }

    /// True if nothing can be said of a term, because it was forgotten.
    pub(crate) fn has_forgotten(&self, term: u64) -> bool {
        term <= self.forgotten && self.get(term).is_none()
    }

    /// The terms after this one, the latest first.
    pub(crate) fn after(&self, term: u64) -> impl Iterator<Item = &Term> {
        self.all.iter().rev().take_while(move |one| one.term > term)
    }

    /// The terms before this one, the latest first.
    pub(crate) fn before(&self, term: u64) -> impl Iterator<Item = &Term> {
        self.all.iter().rev().skip_while(move |one| one.term >= term)
    }

    /// The terms from this one on.
    pub(crate) fn since(&mut self, term: u64) -> impl Iterator<Item = &mut Term> {
        self.all.iter_mut().rev().take_while(move |one| one.term >= term)
    }

    /// The event in which a leader committed an entry first.
    pub(crate) fn committed(&self, index: u64) -> Option<Event> {
        self.all.iter().find(|term| term.commit >= index).and_then(|term| term.commit_at)
    }

    /// Forgets the earliest terms in which no node is any more, if there are many.
    pub(crate) fn forget(&mut self, is_used: impl Fn(u64) -> bool) {
        if self.all.len() <= 2 * MOST_TERMS {
            return;
        }
        let old = self.all.len() - MOST_TERMS;
        let mut at = 0;
        let forgotten = &mut self.forgotten;
        self.all.retain(|one| {
            at += 1;
            let keep = at > old || is_used(one.term);
            if !keep {
                *forgotten = (*forgotten).max(one.term);
            }
            keep
        });
    }
}
