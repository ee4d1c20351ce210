//! The patterns of messages: what can be sent at all, up to the numbers of its ballots.

use std::rc::Rc;

use indexmap::IndexSet;
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::numbering::{Ballots, NOW, by_rank, placements};
use super::system::{Datum, System};

type Set = IndexSet<u32, FxBuildHasher>;

/// The patterns of the messages to one agent.
#[derive(Clone, Default)]
pub(super) struct Patterns {
    pub(super) all: Set,
    /// Those of the answers to old messages. They can arrive in any ballot without being sent.
    pub(super) spontaneous: Set,
    /// Those that can have an effect after their ballot: an answer, or a new ballot.
    pub(super) late: Set,
    /// Those without a ballot that can reach the agent in a ballot that it has not entered.
    pub(super) entering: Set,
}

/// When a message arrives.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Arrival {
    /// It arrives in its own ballot.
    Current,
    /// It arrives in a later ballot.
    Late,
}

/// The instances of patterns, each list computed once.
#[derive(Default)]
pub(super) struct Instances(FxHashMap<(u32, Arrival, Ballots), Rc<[u32]>>);

impl Instances {
    /// Returns the messages of a pattern in every order of their old ballots among those `held`.
    pub(super) fn of(
        &mut self,
        system: &mut System<'_>,
        (pattern, arrival): (u32, Arrival),
        held: &Ballots,
    ) -> Rc<[u32]> {
        let all = self.0.entry((pattern, arrival, Rc::clone(held))).or_insert_with(|| {
            let own = system.ballots(Datum::Item(pattern));
            let count = own.len() - usize::from(arrival == Arrival::Current && !own.is_empty());
            let instance = |placed: Vec<u64>| {
                let number = |ballot| {
                    *placed.get(own.partition_point(|number| *number < ballot)).unwrap_or(&NOW)
                };
                system.renumber(Datum::Item(pattern), number)
            };
            placements(count, held).into_iter().map(instance).collect()
        });
        Rc::clone(all)
    }
}

impl System<'_> {
    /// Returns the pattern of a message, in which its largest ballot is the current one.
    pub(super) fn pattern(&mut self, message: u32) -> u32 {
        let ballots = self.ballots(Datum::Item(message));
        let number =
            |ballot| if Some(&ballot) == ballots.last() { NOW } else { by_rank(&ballots)(ballot) };
        self.renumber(Datum::Item(message), number)
    }
}
