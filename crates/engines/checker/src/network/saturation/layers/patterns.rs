//! The patterns of messages: what can be sent at all, up to the numbers of its ballots.
//!
//! The proof for all ballots forgets the messages of a ballot at its end, and keeps only their
//! patterns. A *pattern* is a message whose largest ballot has been renumbered to the current one,
//! [`NOW`], and whose other ballots are numbered by their rank. Its *instances* for a receiver have
//! those ballots in every order among the ones that the receiver holds. Handlers only compare
//! ballots, so every real message acts like one of the instances of its pattern.
//!
//! An *agent* is a process, or an independent part of one.

use std::rc::Rc;

use indexmap::IndexSet;
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::numbering::{Ballots, NOW, by_rank, placements, rank_of};
use super::system::{Datum, System};
use crate::network::saturation::items::ItemId;

/// Patterns in the order in which they were found. None is ever removed, so a number can say how
/// many of them have been tried.
type PatternSet = IndexSet<ItemId, FxBuildHasher>;

/// What is known about the messages of a pattern.
#[derive(Clone, Copy)]
pub(super) enum PatternKind {
    /// They can be sent. That is true of all other kinds too.
    Sent,
    /// They are answers to old messages. They can arrive in any ballot without being sent in it.
    Spontaneous,
    /// They can have an effect after their ballot: an answer, or a new ballot.
    Late,
    /// They have no ballot, and can reach the agent in a ballot that it has not entered.
    Entering,
}

/// The patterns of the messages to one agent, with a set for each [`PatternKind`].
///
/// Invariant: `sent` contains the other three sets.
#[derive(Clone, Default)]
pub(super) struct Patterns {
    pub(super) sent: PatternSet,
    pub(super) spontaneous: PatternSet,
    pub(super) late: PatternSet,
    pub(super) entering: PatternSet,
}

impl Patterns {
    pub(super) fn of_kind(&self, kind: PatternKind) -> &PatternSet {
        match kind {
            PatternKind::Sent => &self.sent,
            PatternKind::Spontaneous => &self.spontaneous,
            PatternKind::Late => &self.late,
            PatternKind::Entering => &self.entering,
        }
    }

    /// Lists a pattern. Returns true if it was not yet known to be of this kind.
    pub(super) fn insert(&mut self, pattern: ItemId, kind: PatternKind) -> bool {
        let is_new_pattern = self.sent.insert(pattern);
        match kind {
            PatternKind::Sent => is_new_pattern,
            PatternKind::Spontaneous => self.spontaneous.insert(pattern),
            PatternKind::Late => self.late.insert(pattern),
            PatternKind::Entering => self.entering.insert(pattern),
        }
    }
}

/// When a message arrives.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Arrival {
    /// It arrives in the ballot that it belongs to, so its largest ballot is the current one.
    Current,
    /// It arrives in a later ballot, so all its ballots are old.
    Late,
}

/// The instances of patterns, each list computed once.
#[derive(Default)]
pub(super) struct Instances(FxHashMap<(ItemId, Arrival, Ballots), Rc<[ItemId]>>);

impl Instances {
    /// Returns the messages of a pattern in every order of their old ballots among those `held`.
    pub(super) fn of(
        &mut self,
        system: &mut System<'_>,
        pattern: ItemId,
        arrival: Arrival,
        held: &Ballots,
    ) -> Rc<[ItemId]> {
        let entry = self.0.entry((pattern, arrival, Rc::clone(held)));
        Rc::clone(entry.or_insert_with(|| system.instantiate(pattern, arrival, held)))
    }
}

impl System<'_> {
    /// Returns the pattern of a message: its largest ballot becomes the current one, and the others
    /// are numbered by their rank. That keeps their order.
    pub(super) fn pattern(&mut self, message: ItemId) -> ItemId {
        let ballots = self.ballots(Datum::Item(message));
        let largest = ballots.last().copied();
        self.renumber(Datum::Item(message), |ballot| {
            if Some(ballot) == largest { NOW } else { by_rank(&ballots)(ballot) }
        })
    }

    /// Returns one instance of a pattern for each order of its old ballots among those `held`.
    fn instantiate(&mut self, pattern: ItemId, arrival: Arrival, held: &[u64]) -> Rc<[ItemId]> {
        let ballots = self.ballots(Datum::Item(pattern));
        let old_count = match arrival {
            Arrival::Current => ballots.len().saturating_sub(1),
            Arrival::Late => ballots.len(),
        };

        let mut instances = Vec::new();
        for placed in placements(old_count, held) {
            // A ballot beyond the placed ones is the largest of a current message.
            let new_number = |ballot| placed.get(rank_of(ballot, &ballots)).copied().unwrap_or(NOW);
            instances.push(self.renumber(Datum::Item(pattern), new_number));
        }
        instances.into()
    }
}
