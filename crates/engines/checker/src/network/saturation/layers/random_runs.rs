//! Tests a proof by random runs with real ballots, whose steps come in any order.
//!
//! Every state of such a run must be in a cut. That tests the reordering of steps by ballot, the
//! renumbering, and whether the handlers depend on nothing but the order of ballots.

use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg64Mcg;

use super::cuts::CutSearch;
use super::lemmas::Lemmas;
use super::numbering::{BALLOTS_MAX, by_rank, position, product, union};
use super::report::Result;
use super::system::{Datum, System, Transition};
use crate::network::question::ballots::Reason;
use crate::network::saturation::items::ItemSet;

const RUNS: u64 = 24;
const STEPS: usize = 400;
/// The number of steps between two states that are looked up.
const INTERVAL: usize = 8;

struct RandomRun {
    random: Pcg64Mcg,
    /// One in so many steps needs no message.
    rarity: usize,
    locals: Vec<u32>,
    /// The messages to each agent, in the order in which they were last sent.
    inboxes: Vec<Vec<u32>>,
    /// The items without a ballot.
    lasting: Vec<u32>,
    ballots: Vec<u64>,
}

impl RandomRun {
    /// Boots the agents for the run with this number.
    fn new(real: &mut System<'_>, seed: u64, number: u64) -> Result<Self> {
        let locals = Vec::from_iter((0..real.agents()).map(|agent| real.start(agent)));
        let random = Pcg64Mcg::seed_from_u64(seed.wrapping_add(number));
        let (inboxes, rarity) = (vec![Vec::new(); locals.len()], 2 << (number % 4));
        let mut run =
            Self { random, rarity, locals, inboxes, lasting: Vec::new(), ballots: vec![0] };
        (0..run.locals.len()).try_for_each(|agent| run.take(real, agent, None))?;
        Ok(run)
    }

    fn below(&mut self, bound: usize) -> usize {
        ((u128::from(self.random.next_u64()) * bound as u128) >> 64) as usize
    }

    /// Takes a step of some agent, and returns that agent. Recent messages are the likeliest.
    fn step(&mut self, real: &mut System<'_>) -> Result<usize> {
        let agent = self.below(self.locals.len());
        let count = self.inboxes[agent].len();
        let message = (count > 0 && self.below(self.rarity) > 0).then(|| {
            let recent = if self.below(4) > 0 { count.min(4) } else { count };
            let age = self.below(recent);
            self.inboxes[agent][count - 1 - age]
        });
        self.take(real, agent, message).map(|()| agent)
    }

    fn take(&mut self, real: &mut System<'_>, agent: usize, message: Option<u32>) -> Result<()> {
        let may_crash = self.below(4) == 0;
        let all = real.transitions(self.locals[agent], message)?;
        let is_allowed =
            |one: &&Transition| may_crash || one.steps.is_none_or(|(_, restart)| restart.is_none());
        let allowed = Vec::from_iter(all.iter().filter(is_allowed));
        let Some(taken) = allowed.get(self.below(allowed.len())) else { return Ok(()) };
        real.check_ballot_count(taken.next)?;
        self.locals[agent] = taken.next;
        self.ballots.push(taken.highest);
        for item in real.graph.items.of(taken.label).to_vec() {
            self.lasting.extend(
                (real.highest(Datum::Item(item)) == 0 && !self.lasting.contains(&item))
                    .then_some(item),
            );
            if let Some(receiver) = real.receiver(item)? {
                self.inboxes[usize::from(receiver)].retain(|other| *other != item);
                self.inboxes[usize::from(receiver)].push(item);
            }
        }
        Ok(())
    }
}

/// Returns the messages of some short runs. A search that knows their patterns from its beginning
/// seldom has to begin again.
pub(super) fn sample_messages(real: &mut System<'_>, seed: u64) -> Result<Vec<u32>> {
    let mut all = Vec::new();
    for number in 0..RUNS {
        let mut run = RandomRun::new(real, !seed, number)?;
        (0..STEPS / 2).try_for_each(|_| run.step(real).map(drop))?;
        for message in run.inboxes.concat() {
            let is_small = real.ballots(Datum::Item(message)).len() <= BALLOTS_MAX;
            all.extend(is_small.then(|| real.pattern(message)));
        }
    }
    Ok(all)
}

impl<'q> CutSearch<'_, 'q> {
    /// Makes random runs of `real`. Returns their number, and the most ballots that one has had.
    pub(super) fn test(
        &mut self,
        real: &mut System<'q>,
        lemmas: &mut Lemmas,
        seed: u64,
    ) -> Result<(u64, usize)> {
        let mut most = 0;
        for number in 0..RUNS {
            let mut run = RandomRun::new(real, seed, number)?;
            for step in 1..=STEPS {
                let agent = run.step(real)?;
                if step % INTERVAL != 0 {
                    continue;
                }
                lemmas.check(real, &Vec::from_iter(run.locals.chunks(1)))?;
                if !self.has(real, &run)? {
                    let local = (run.locals[agent], None);
                    return Err(real.obstacle(Reason::LacksState, local, None).into());
                }
            }
            most = most.max(union([&run.ballots[..]]).len() - 1);
        }
        Ok((RUNS, most))
    }

    /// Returns true if a cut has the state of a run, with some representatives of its agents.
    fn has(&mut self, real: &mut System<'q>, run: &RandomRun) -> Result<bool> {
        let (known, mut items) = (&mut *self.search.closures.graph.known, ItemSet::default());
        run.lasting.iter().for_each(|item| items.insert(known.system.adopt_item(real, *item)));
        let all = union(run.locals.iter().map(|local| real.local_ballots(*local)));
        let ranked = Vec::from_iter(run.locals.iter().map(|local| {
            let ranked = real.renumber(Datum::Local(*local), by_rank(&all));
            known.system.adopt_local(real, ranked)
        }));
        // The search has met only a representative of some states, and that may have another.
        for is_thorough in [false, true] {
            let mut options = Vec::new();
            for &local in &ranked {
                let held = known.system.ballots(Datum::Local(local));
                let normal = known.system.renumber(Datum::Local(local), by_rank(&held));
                let found = match self.representatives.of.get(&normal) {
                    Some(found) if !is_thorough => vec![*found],
                    _ => self.representatives.matches(
                        known,
                        normal,
                        if is_thorough { usize::MAX } else { 1 },
                    )?,
                };
                let restored = |found: &u32| {
                    known.system.renumber(Datum::Local(*found), |number| held[position(number)])
                };
                options.push(Vec::from_iter(found.iter().map(restored)));
            }
            for locals in product::<u32>(&options) {
                let kept = union(locals.iter().map(|local| known.system.local_ballots(*local)));
                let locals = Vec::from_iter(
                    locals
                        .iter()
                        .map(|local| known.system.renumber(Datum::Local(*local), by_rank(&kept))),
                );
                if self.cuts.contain(&Vec::from_iter(locals.chunks(1)), &items, None).0 {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}
