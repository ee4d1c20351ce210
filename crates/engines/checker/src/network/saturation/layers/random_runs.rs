//! Tests a proof for all ballots by random runs with real ballots, whose steps come in any order.
//!
//! The proof consists of *cuts*: sets of states between two ballots. In a cut, each local state has
//! been replaced by a *representative* that behaves alike, the ballots are numbered by their rank,
//! and only the *items* (messages and facts) without a ballot are kept. A run may stop anywhere, so
//! every state of a real run must be in a cut after the same changes.
//!
//! That tests the reordering of steps by ballot, the renumbering, and whether the handlers depend
//! on nothing but the order of ballots. The test can only take a proof away, and never gives one.
//!
//! An *agent* is a process or an independent part of one, and a `local` is one of its states.

use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg64Mcg;

use super::cuts::CutSearch;
use super::lemmas::Lemmas;
use super::numbering::{BALLOTS_MAX, by_rank, from_rank, product, union};
use super::report::Result;
use super::system::{Datum, LocalId, System};
use crate::network::question::ballots::Reason;
use crate::network::saturation::items::{ItemId, ItemSet};

const RUNS: u64 = 24;
const STEPS: usize = 400;
/// The number of steps between two states that are looked up.
const LOOKUP_INTERVAL: usize = 8;
/// The number of the messages in an inbox that count as recent.
const RECENT_MESSAGES: usize = 4;

/// What the random runs of a test have covered.
pub(super) struct TestedRuns {
    pub(super) runs: u64,
    /// The most ballots that one run has had.
    pub(super) most_ballots: usize,
}

/// A run in which a message can be delivered any number of times, or never.
struct RandomRun {
    random: Pcg64Mcg,
    /// One in so many steps is on an internal event, such as a timer, and not on a message.
    internal_rarity: usize,
    /// The local state of each agent.
    locals: Vec<LocalId>,
    /// The messages to each agent, in the order in which they were last sent.
    inboxes: Vec<Vec<ItemId>>,
    /// The items without a ballot.
    lasting: Vec<ItemId>,
    /// The largest ballot after each step, or 0 if there was none.
    ballots: Vec<u64>,
}

impl RandomRun {
    /// Boots the agents for the run with this number.
    fn new(real: &mut System<'_>, seed: u64, number: u64) -> Result<Self> {
        let locals = Vec::from_iter((0..real.agents()).map(|agent| real.start(agent)));
        let mut run = Self {
            random: Pcg64Mcg::seed_from_u64(seed.wrapping_add(number)),
            // Runs with many timeouts have many ballots, and runs with few complete their ballots.
            internal_rarity: 2 << (number % 4),
            inboxes: vec![Vec::new(); locals.len()],
            locals,
            lasting: Vec::new(),
            ballots: Vec::new(),
        };

        for agent in 0..run.locals.len() {
            run.take(real, agent, None)?;
        }
        Ok(run)
    }

    /// Returns a random number below `bound`, or 0 if the bound is 0.
    fn below(&mut self, bound: usize) -> usize {
        ((u128::from(self.random.next_u64()) * bound as u128) >> 64) as usize
    }

    /// Returns true once in `times` calls, on average.
    fn once_in(&mut self, times: usize) -> bool {
        self.below(times) == 0
    }

    /// Lets a random agent take a step if it can, and returns that agent.
    fn step(&mut self, real: &mut System<'_>) -> Result<usize> {
        let agent = self.below(self.locals.len());
        let message = self.choose_message(agent);
        self.take(real, agent, message)?;
        Ok(agent)
    }

    /// Returns a message for an agent, or `None` if it is to have an internal event. Recent
    /// messages are the likeliest, because old ones are mostly ignored.
    fn choose_message(&mut self, agent: usize) -> Option<ItemId> {
        let count = self.inboxes[agent].len();
        if count == 0 || self.once_in(self.internal_rarity) {
            return None;
        }

        let eligible = if self.once_in(4) { count } else { count.min(RECENT_MESSAGES) };
        let age = self.below(eligible);
        Some(self.inboxes[agent][count - 1 - age])
    }

    /// Takes a random transition of an agent on a message, or on an internal event, if there is
    /// one.
    fn take(&mut self, real: &mut System<'_>, agent: usize, message: Option<ItemId>) -> Result<()> {
        // A crash can interrupt a step in many places, so a uniform choice would crash too often.
        let may_crash = self.once_in(4);
        let transitions = real.transitions(self.locals[agent], message)?;
        let allowed =
            transitions.iter().filter(|transition| may_crash || !transition.has_restart());
        let allowed = Vec::from_iter(allowed);
        let Some(taken) = allowed.get(self.below(allowed.len())) else { return Ok(()) };

        real.check_ballot_count(taken.next)?;
        self.locals[agent] = taken.next;
        self.ballots.push(taken.highest);

        for item in real.items_added_by(taken) {
            if !real.has_ballot(item) && !self.lasting.contains(&item) {
                self.lasting.push(item);
            }

            // A message that is sent again becomes the most recent one.
            if let Some(receiver) = real.receiver(item)? {
                let inbox = &mut self.inboxes[usize::from(receiver)];
                inbox.retain(|earlier| *earlier != item);
                inbox.push(item);
            }
        }
        Ok(())
    }

    /// Returns the number of different ballots in which the run has had a step.
    fn ballot_count(&self) -> usize {
        union([&self.ballots[..]]).iter().filter(|ballot| **ballot != 0).count()
    }
}

/// Returns the patterns of the messages in some short runs: each message up to the numbers of its
/// ballots. A search that knows those from its beginning seldom has to begin again.
pub(super) fn sample_messages(real: &mut System<'_>, seed: u64) -> Result<Vec<ItemId>> {
    let mut patterns = Vec::new();
    for number in 0..RUNS {
        // These runs get another seed than those that will test the proof.
        let mut run = RandomRun::new(real, !seed, number)?;
        for _ in 0..STEPS / 2 {
            run.step(real)?;
        }

        // A message with too many ballots is left to the search, which reports its step.
        for message in run.inboxes.concat() {
            if real.ballots(Datum::Item(message)).len() <= BALLOTS_MAX {
                patterns.push(real.pattern(message));
            }
        }
    }
    Ok(patterns)
}

/// Which of the states that can stand for a local state are looked up.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Substitutes {
    /// The representative that the search has chosen, or else the first state that behaves alike.
    Likeliest,
    /// Every known state that behaves alike.
    All,
}

impl<'q> CutSearch<'_, 'q> {
    /// Makes random runs of the system `real`, and checks the protocol's lemmas on their states.
    /// Fails if one of those states is in no cut.
    pub(super) fn test_by_random_runs(
        &mut self,
        real: &mut System<'q>,
        lemmas: &mut Lemmas,
        seed: u64,
    ) -> Result<TestedRuns> {
        let mut most_ballots = 0;
        for number in 0..RUNS {
            let mut run = RandomRun::new(real, seed, number)?;
            for step in 1..=STEPS {
                let agent = run.step(real)?;
                if step % LOOKUP_INTERVAL != 0 {
                    continue;
                }

                lemmas.check(real, &singletons(&run.locals))?;
                if !self.has_state_of(real, &run)? {
                    let local = run.locals[agent];
                    return Err(real.obstacle(Reason::LacksState, local, None, None).into());
                }
            }
            most_ballots = most_ballots.max(run.ballot_count());
        }
        Ok(TestedRuns { runs: RUNS, most_ballots })
    }

    /// Returns true if a cut has the current state of a run, with some substitute for the local
    /// state of each agent.
    fn has_state_of(&mut self, real: &mut System<'q>, run: &RandomRun) -> Result<bool> {
        // The run's system has other ids than the proof's, and real numbers for its ballots.
        let system = self.system();
        let mut items = ItemSet::default();
        for &item in &run.lasting {
            items.insert(system.adopt_item(real, item));
        }
        let ballots = union(run.locals.iter().map(|local| real.local_ballots(*local)));
        let mut locals = Vec::new();
        for &local in &run.locals {
            let ranked = real.renumber(Datum::Local(local), by_rank(&ballots));
            locals.push(system.adopt_local(real, ranked));
        }

        // The search has met only a representative of some states, and that may have another. So
        // if the quick lookup fails, all substitutes are tried.
        for which in [Substitutes::Likeliest, Substitutes::All] {
            let mut choices = Vec::new();
            for &local in &locals {
                choices.push(self.substitutes_of(local, which)?);
            }
            for substitutes in product::<LocalId>(&choices) {
                if self.is_in_a_cut(&substitutes, &items) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Returns states that can stand for a local state. They hold some of its ballots, with the
    /// same numbers.
    fn substitutes_of(&mut self, local: LocalId, which: Substitutes) -> Result<Vec<LocalId>> {
        let knowledge = &mut *self.layers.closures.graph.knowledge;
        let held = knowledge.system.ballots(Datum::Local(local));
        let ranked = knowledge.system.renumber(Datum::Local(local), by_rank(&held));

        let substitutes = match (which, self.representatives.of.get(&ranked)) {
            (Substitutes::Likeliest, Some(representative)) => vec![*representative],
            (Substitutes::Likeliest, None) => {
                self.representatives.substitutes(knowledge, ranked, 1)?
            }
            (Substitutes::All, _) => {
                self.representatives.substitutes(knowledge, ranked, usize::MAX)?
            }
        };

        let restore =
            |substitute| knowledge.system.renumber(Datum::Local(substitute), from_rank(&held));
        Ok(substitutes.into_iter().map(restore).collect())
    }

    /// Returns true if a cut has these items, and these local states of the agents once their
    /// ballots are numbered by rank.
    fn is_in_a_cut(&mut self, locals: &[LocalId], items: &ItemSet) -> bool {
        let system = self.system();
        let kept = union(locals.iter().map(|local| system.local_ballots(*local)));
        let rank = |local: &LocalId| system.renumber(Datum::Local(*local), by_rank(&kept));
        let ranked = Vec::from_iter(locals.iter().map(rank));
        self.cuts.contain(&singletons(&ranked), items)
    }
}

/// Returns a set with one member for each of these local states.
fn singletons(locals: &[LocalId]) -> Vec<&[LocalId]> {
    locals.iter().map(std::slice::from_ref).collect()
}
