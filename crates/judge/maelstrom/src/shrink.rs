//! Shrinks the schedule of a failing Maelstrom run by delta debugging, to fewer faults and client
//! requests.

use std::time::{Duration, Instant};

use quorate_history::Limits;

use crate::random::Seed;
use crate::request_and_fault_plan::{MessageFaults, RequestAndFaultPlan};
use crate::run::{DEFAULT_LIMITS, NodeLaunchCommand, RunOutcome, run_within};
use crate::workload::PolledOffsets;

/// Removes faults and requests for as long as the run still fails, and returns the smallest failing
/// run. No run starts after `time` has elapsed.
#[must_use]
pub fn shrink(program: &NodeLaunchCommand, failed: RunOutcome, time: Duration) -> RunOutcome {
    shrink_within(program, failed, time, DEFAULT_LIMITS)
}

/// Like [`shrink`], but also a run that has started ends at the limits.
#[must_use]
pub fn shrink_within(
    program: &NodeLaunchCommand,
    failed: RunOutcome,
    time: Duration,
    limits: Limits,
) -> RunOutcome {
    let program = NodeLaunchCommand { log: None, ..program.clone() };
    let (passed, began) = (Vec::new(), Instant::now());
    let mut shrinker = FailingRunShrinker {
        program,
        best: failed,
        passed,
        tries_subplans: false,
        began,
        time,
        limits,
    };
    shrinker.keep_only_suspects();
    // Short runs are cheap, and most failures come early.
    let mut length = 8;
    while 2 * length < shrinker.best.plan.requests.len() && !shrinker.must_stop() {
        let mut plan = shrinker.best.plan.clone();
        plan.requests.truncate(length);
        shrinker.attempt(plan);
        length *= 2;
    }
    // Try large removals in every list first, so that a short budget is shared among the lists.
    let mut parts = 1;
    while !shrinker.must_stop() {
        let before = shrinker.size();
        shrinker.reduce(parts, |plan| Some(&mut plan.requests));
        shrinker.reduce(parts, |plan| Some(&mut plan.outages));
        shrinker.reduce(parts, |plan| Some(&mut plan.cuts));
        shrinker.reduce(parts, |plan| match &mut plan.fates {
            MessageFaults::Given(fates) => Some(fates),
            MessageFaults::Drawn(..) => None,
        });
        if shrinker.size() == before {
            if parts >= before && std::mem::replace(&mut shrinker.tries_subplans, true) {
                break;
            }
            parts = before.min(2 * parts);
        }
    }
    shrinker.best
}

struct FailingRunShrinker {
    program: NodeLaunchCommand,
    best: RunOutcome,
    /// The schedules of requests and faults that the shrinker has tried and that showed no
    /// violation or ended in an error.
    passed: Vec<RequestAndFaultPlan>,
    /// True once the shrinker also tries subsets of schedules that showed no violation. These
    /// seldom fail, so they come last.
    tries_subplans: bool,
    began: Instant,
    time: Duration,
    limits: Limits,
}

impl FailingRunShrinker {
    fn must_stop(&self) -> bool {
        self.began.elapsed() >= self.time || self.limits.reached().is_some()
    }

    fn size(&self) -> usize {
        self.best.plan.faults() + self.best.plan.requests.len()
    }

    /// Tries to shrink the failing run to only the requests involved in the violation or, failing
    /// that, to all requests on their key up to the last of them.
    fn keep_only_suspects(&mut self) {
        let suspects =
            self.best.violation().map(|violation| violation.suspects.clone()).unwrap_or_default();
        let Some(last) = suspects.iter().copied().max() else { return };
        let mut plan = self.best.plan.clone();
        let (workload, seed) = (plan.workload, Seed(plan.seed));
        let key = |number| workload.request(seed, number, &PolledOffsets::new())["key"].take();
        let mut minimal = plan.clone();
        minimal.requests.retain(|one| suspects.contains(&one.number));
        plan.requests.retain(|one| one.number <= last && key(one.number) == key(last));
        if !self.attempt(minimal) {
            self.attempt(plan);
        }
    }

    /// Splits one list of requests or faults of the failing run into `parts` chunks and removes
    /// each that the failure does not need, last first (Zeller and Hildebrandt, TSE 2002).
    fn reduce<T>(
        &mut self,
        parts: usize,
        list: fn(&mut RequestAndFaultPlan) -> Option<&mut Vec<T>>,
    ) {
        let length = list(&mut self.best.plan).map_or(0, |list| list.len());
        let size = length.div_ceil(parts).max(1);
        for from in (0..length).step_by(size).rev() {
            if self.must_stop() {
                return;
            }
            let mut plan = self.best.plan.clone();
            let Some(list) = list(&mut plan).filter(|list| from < list.len()) else { continue };
            list.drain(from..list.len().min(from + size));
            self.attempt(plan);
        }
    }

    /// Runs the requests and faults of `plan`, and keeps the run as the smallest counterexample so
    /// far if it shows a violation. Returns whether it did. The plan is skipped if time is up, if
    /// it has no requests, or if earlier attempts suggest that it would pass.
    fn attempt(&mut self, plan: RequestAndFaultPlan) -> bool {
        let is_known = match self.tries_subplans {
            false => self.passed.iter().any(|passed| plan.is_subplan_of(passed)),
            // With timers the same plan may behave differently, so a second try is worthwhile.
            true => !self.best.used_timers && self.passed.contains(&plan),
        };
        if self.must_stop() || plan.requests.is_empty() || is_known {
            return false;
        }
        let failed = run_within(&self.program, &plan, self.limits)
            .ok()
            .filter(|outcome| outcome.violation().is_some());
        let Some(failed) = failed else {
            self.passed.push(plan);
            return false;
        };
        self.best = failed;
        true
    }
}
