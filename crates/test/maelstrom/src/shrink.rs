//! The simplest plan that still fails: fewer faults, fewer requests.

use std::time::{Duration, Instant};

use crate::draw::Seed;
use crate::plan::{Fates, Plan};
use crate::run::{Outcome, Program, run};
use crate::workload::Positions;

/// Leaves out faults and requests as long as a run still fails. No run starts after this time.
#[must_use]
pub fn shrink(program: &Program, failed: Outcome, time: Duration) -> Outcome {
    let program = Program { log: None, ..program.clone() };
    let (passed, began) = (Vec::new(), Instant::now());
    let mut search = Shrinker { program, best: failed, passed, is_hopeful: false, began, time };
    search.follow_suspects();
    // Short runs are cheap, and most failures come early.
    let mut length = 8;
    while 2 * length < search.best.plan.requests.len() {
        let mut plan = search.best.plan.clone();
        plan.requests.truncate(length);
        search.attempt(plan);
        length *= 2;
    }
    // All lists lose large parts first, so that a short budget is shared among them.
    let mut parts = 1;
    while search.began.elapsed() < time {
        let before = search.size();
        search.reduce(parts, |plan| Some(&mut plan.requests));
        search.reduce(parts, |plan| Some(&mut plan.outages));
        search.reduce(parts, |plan| Some(&mut plan.cuts));
        search.reduce(parts, |plan| match &mut plan.fates {
            Fates::Given(fates) => Some(fates),
            Fates::Drawn(..) => None,
        });
        if search.size() == before {
            if parts >= before && std::mem::replace(&mut search.is_hopeful, true) {
                break;
            }
            parts = before.min(2 * parts);
        }
    }
    search.best
}

struct Shrinker {
    program: Program,
    best: Outcome,
    /// The plans that were tried and did not fail.
    passed: Vec<Plan>,
    /// True if parts of these plans are tried too. They seldom fail, so that comes last.
    is_hopeful: bool,
    began: Instant,
    time: Duration,
}

impl Shrinker {
    fn size(&self) -> usize {
        self.best.plan.faults() + self.best.plan.requests.len()
    }

    /// Tries only the requests that show the failure, or else those of their key up to the last.
    fn follow_suspects(&mut self) {
        let suspects = self.best.wrong().map(|wrong| wrong.suspects.clone()).unwrap_or_default();
        let Some(last) = suspects.iter().copied().max() else { return };
        let mut plan = self.best.plan.clone();
        let (workload, seed) = (plan.workload, Seed(plan.seed));
        let key = |number| workload.request(seed, number, &Positions::new())["key"].take();
        let mut least = plan.clone();
        least.requests.retain(|one| suspects.contains(&one.number));
        plan.requests.retain(|one| one.number <= last && key(one.number) == key(last));
        if !self.attempt(least) {
            self.attempt(plan);
        }
    }

    /// Cuts a list of the plan into parts, and leaves out each that the failure does not need, the
    /// last one first (Zeller and Hildebrandt, TSE 2002).
    fn reduce<T>(&mut self, parts: usize, list: fn(&mut Plan) -> Option<&mut Vec<T>>) {
        let length = list(&mut self.best.plan).map_or(0, |list| list.len());
        let size = length.div_ceil(parts).max(1);
        for from in (0..length).step_by(size).rev() {
            let mut plan = self.best.plan.clone();
            let Some(list) = list(&mut plan).filter(|list| from < list.len()) else { continue };
            list.drain(from..list.len().min(from + size));
            self.attempt(plan);
        }
    }

    /// Keeps the run of a plan if it fails; true if it does.
    fn attempt(&mut self, plan: Plan) -> bool {
        let is_known = match self.is_hopeful {
            false => self.passed.iter().any(|passed| plan.is_part_of(passed)),
            // Timers may give another run, so a second try is of use.
            true => !self.best.used_timers && self.passed.contains(&plan),
        };
        if self.began.elapsed() >= self.time || plan.requests.is_empty() || is_known {
            return false;
        }
        let failed = run(&self.program, &plan).ok().filter(|outcome| outcome.wrong().is_some());
        let Some(failed) = failed else {
            self.passed.push(plan);
            return false;
        };
        self.best = failed;
        true
    }
}
