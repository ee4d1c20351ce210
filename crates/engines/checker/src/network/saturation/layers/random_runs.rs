//! Tests a proof for all ballots by random runs with real ballots, whose steps come in any order.
//!
//! The proof consists of *cuts*: sets of states between two ballots. In a cut, each process has
//! been divided into *agents*, each local state has been replaced by a *representative* that
//! behaves alike, the ballots are numbered by their rank, and only the *items* (messages and facts)
//! without a ballot are kept. A run may stop anywhere, so every state of a real run must be in a
//! cut after the same changes.
//!
//! That tests the division, the reordering of steps by ballot, the renumbering, and whether the
//! handlers depend on nothing but the order of ballots. The test can only take a proof away, and
//! never gives one. The system `real` has whole processes, and a `local` is one of their states.

use quorate_kernel::Process;
use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg64Mcg;

use super::cuts::CutSearch;
use super::lemmas::Lemmas;
use super::numbering::{BALLOTS_MAX, by_rank, from_rank, product, union};
use super::report::Result;
use super::system::{Datum, LocalId, RealStep, System};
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
#[derive(Clone)]
pub(super) struct Run {
    /// The local state of each process.
    pub(super) locals: Vec<LocalId>,
    /// For each process, its states after its last boot and after its last draw. A proof keeps the
    /// hints of one of those.
    pub(super) hints: Vec<[LocalId; 2]>,
    /// The messages to each process, in the order in which they were last sent.
    pub(super) inboxes: Vec<Vec<ItemId>>,
    /// The items without a ballot.
    lasting: Vec<ItemId>,
    pub(super) steps: Vec<RealStep>,
}

impl Run {
    /// Returns the run in which no process has booted.
    pub(super) fn new(real: &mut System<'_>) -> Self {
        let locals = Vec::from_iter((0..real.agent_count()).map(|process| real.start(process)));
        Self {
            hints: locals.iter().map(|start| [*start; 2]).collect(),
            inboxes: vec![Vec::new(); locals.len()],
            locals,
            lasting: Vec::new(),
            steps: Vec::new(),
        }
    }

    pub(super) fn take(&mut self, real: &mut System<'_>, step: RealStep) -> Result<()> {
        let RealStep { from, transition, .. } = step;
        let process = real.local_state(from).process.index();
        self.locals[process] = transition.next;
        self.steps.push(step);

        if transition.has_restart() || real.local(from).is_new {
            self.hints[process][0] = transition.next;
        }
        if transition.footprint.new_ballots > 0 {
            self.hints[process][1] = transition.next;
        }

        for item in real.items_added_by(&transition) {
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
        let ballots = Vec::from_iter(self.steps.iter().map(|step| step.transition.highest));
        union([&ballots[..]]).iter().filter(|ballot| **ballot != 0).count()
    }
}

/// Chooses the steps of one run.
pub(super) struct Scheduler {
    random: Pcg64Mcg,
    /// One in so many steps is on an internal event, such as a timer, and not on a message.
    internal_rarity: usize,
    has_crashes: bool,
}

impl Scheduler {
    /// Returns the scheduler of the run with this number.
    pub(super) fn new(seed: u64, number: u64) -> Self {
        Self {
            random: Pcg64Mcg::seed_from_u64(seed.wrapping_add(number)),
            // Runs with many timeouts have many ballots, and runs with few complete their ballots.
            internal_rarity: 2 << (number % 4),
            // A crash empties the memory, and often stops a proposer for good.
            has_crashes: !number.is_multiple_of(3),
        }
    }

    /// Returns a random number below `bound`, or 0 if the bound is 0.
    fn below(&mut self, bound: usize) -> usize {
        ((u128::from(self.random.next_u64()) * bound as u128) >> 64) as usize
    }

    /// Returns true once in `times` calls, on average.
    fn once_in(&mut self, times: usize) -> bool {
        self.below(times) == 0
    }

    /// Returns a run in which all processes have booted.
    pub(super) fn boot(&mut self, real: &mut System<'_>) -> Result<Run> {
        let mut run = Run::new(real);
        for process in 0..run.locals.len() {
            self.step_on(real, &mut run, process, None)?;
        }
        Ok(run)
    }

    /// Lets a random process take a step if it can, and returns that process.
    pub(super) fn step(&mut self, real: &mut System<'_>, run: &mut Run) -> Result<usize> {
        let process = self.below(run.locals.len());
        let message = self.choose_message(&run.inboxes[process]);
        self.step_on(real, run, process, message)?;
        Ok(process)
    }

    /// Returns a message of an inbox, or `None` for an internal event. Recent messages are the
    /// likeliest, because old ones are mostly ignored.
    fn choose_message(&mut self, inbox: &[ItemId]) -> Option<ItemId> {
        let count = inbox.len();
        if count == 0 || self.once_in(self.internal_rarity) {
            return None;
        }

        let eligible = if self.once_in(4) { count } else { count.min(RECENT_MESSAGES) };
        Some(inbox[count - 1 - self.below(eligible)])
    }

    /// Takes a random transition of a process on a message, or on an internal event, if there is
    /// one.
    fn step_on(
        &mut self,
        real: &mut System<'_>,
        run: &mut Run,
        process: usize,
        message: Option<ItemId>,
    ) -> Result<()> {
        // A crash can interrupt a step in many places, so a uniform choice would crash too often.
        let may_crash = self.has_crashes && self.once_in(4);
        let from = run.locals[process];
        let transitions = real.transitions(from, message)?;
        let allowed =
            transitions.iter().filter(|transition| may_crash || !transition.has_restart());
        let allowed = Vec::from_iter(allowed);

        match allowed.get(self.below(allowed.len())) {
            Some(&&transition) => run.take(real, RealStep { from, message, transition }),
            None => Ok(()),
        }
    }
}

/// A system of whole processes with real ballots that has made some short runs.
pub(super) struct Sample<'q> {
    pub(super) real: System<'q>,
    /// The patterns of their messages: each message up to the numbers of its ballots. A search that
    /// knows those from its beginning seldom has to begin again.
    pub(super) patterns: Vec<ItemId>,
    /// The states with more ballots than a proof can number. Each has ended its run.
    pub(super) overfull: Vec<LocalId>,
}

impl<'q> Sample<'q> {
    pub(super) fn new(real: System<'q>) -> Self {
        Self { real, patterns: Vec::new(), overfull: Vec::new() }
    }

    pub(super) fn make_runs(&mut self, seed: u64) -> Result<()> {
        let real = &mut self.real;
        for number in 0..RUNS {
            // These runs get another seed than those that will test the proof.
            let mut scheduler = Scheduler::new(!seed, number);
            let mut run = scheduler.boot(real)?;
            for _ in 0..STEPS / 2 {
                let process = scheduler.step(real, &mut run)?;
                if real.local_ballots(run.locals[process]).len() > BALLOTS_MAX {
                    self.overfull.push(run.locals[process]);
                    break;
                }
            }

            // A message with too many ballots is left to the search, which reports its step.
            for message in run.inboxes.concat() {
                if real.ballots(Datum::Item(message)).len() <= BALLOTS_MAX {
                    self.patterns.push(real.pattern(message));
                }
            }
        }
        Ok(())
    }
}

/// Which of the states that can stand for a local state are looked up.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Substitutes {
    /// The representative that the search has chosen, or else the first state that behaves alike.
    Likeliest,
    /// Every known state that behaves alike.
    All,
}

impl<'q> System<'q> {
    /// Returns each state that an agent may have between two ballots if its process is as in a run.
    /// They have real ballots, and differ only in the lower bounds of their hints.
    fn agent_states(&mut self, agent: u16, real: &Self, run: &Run) -> Vec<LocalId> {
        let process: Process = self.agent(agent).process;
        let adopted = self.adopt_local(agent, (real, run.locals[process.index()]), |_| false);
        let local = self.between_ballots(adopted);

        let mut states = vec![local];
        if self.is_loose() && !self.is_replayed(agent) {
            let hints = self.division().of(process).hints & self.owned_by(agent);
            let earlier = run.hints[process.index()].iter().filter_map(|id| real.snapshot(*id));
            for source in earlier.chain([self.templates[process.index()].clone()]) {
                states.push(self.local_with(local, hints, &source));
            }
            states.sort_unstable();
            states.dedup();
        }
        states
    }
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
            let mut scheduler = Scheduler::new(seed, number);
            let mut run = scheduler.boot(real)?;
            for step in 1..=STEPS {
                let process = scheduler.step(real, &mut run)?;
                if step % LOOKUP_INTERVAL != 0 {
                    continue;
                }

                lemmas.check(real, &singletons(&run.locals))?;
                if !self.has_state_of(real, &run)? {
                    let local = run.locals[process];
                    return Err(real.obstacle(Reason::LacksState, local, None, None).into());
                }

                // The tables of a process may grow for ever, and each step takes ever longer.
                if run.locals.iter().any(|local| real.local_ballots(*local).len() > BALLOTS_MAX) {
                    break;
                }
            }
            most_ballots = most_ballots.max(run.ballot_count());
        }
        Ok(TestedRuns { runs: RUNS, most_ballots })
    }

    /// Returns true if a cut has the current state of a run, with some substitute for the local
    /// state of each agent.
    fn has_state_of(&mut self, real: &System<'q>, run: &Run) -> Result<bool> {
        // The run's system has other ids than the proof's, and real numbers for its ballots.
        let system = self.system();
        let mut items = ItemSet::default();
        for &item in &run.lasting {
            let item = system.adopt_item(real, item);
            if system.unsolicited_receiver(item).is_none() {
                items.insert(item);
            }
        }
        let agents = 0..system.agent_count();
        let states = Vec::from_iter(agents.map(|agent| system.agent_states(agent, real, run)));

        // The search has met only a representative of some states, and that may have another. So
        // if the quick lookup fails, all substitutes are tried.
        for which in [Substitutes::Likeliest, Substitutes::All] {
            let mut choices = Vec::new();
            for of_agent in &states {
                let mut substitutes = Vec::new();
                for &local in of_agent {
                    substitutes.extend(self.substitutes_of(local, which)?);
                }
                substitutes.sort_unstable();
                substitutes.dedup();
                choices.push(substitutes);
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
        if knowledge.system.is_replayed(knowledge.system.local(local).agent) {
            return Ok(vec![local]);
        }
        if held.len() > BALLOTS_MAX {
            return Ok(Vec::new());
        }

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
