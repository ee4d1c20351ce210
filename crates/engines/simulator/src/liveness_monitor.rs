//! Online monitors for requirements that cannot be decided from the end of a run alone
//! (docs/reference/fault-model.md).
//!
//! An invariant can be violated temporarily. A process can be waiting at the end of a run although
//! it is served infinitely often. Such requirements are therefore checked throughout the run.

use std::sync::Arc;

use quorate_kernel::{Problem, Process, Requirement, RequirementClass, RunEnd, Violation};

/// A liveness obligation that is pending at one process.
#[derive(Clone, Debug)]
struct PendingObligation {
    /// The first time, in ticks, at which the process was seen waiting since it was last served.
    first: u64,
    latest: u64,
    /// All processes that wait at the same moment share this.
    violation: Arc<Violation>,
}

/// Tracks the violations and pending obligations of one requirement during a run.
#[derive(Clone, Debug)]
pub(crate) struct LivenessMonitor {
    /// The index of the monitored requirement in the run's list of requirements.
    pub(crate) index: usize,
    /// The first violation found in a prefix of the run.
    violated: Option<Violation>,
    /// The latest violation found by treating a moment as the end of a complete run, with its time.
    last_violation: Option<(u64, Arc<Violation>)>,
    waits: Vec<Option<PendingObligation>>,
    /// For each process, the latest time at which it was seen to have no pending obligation under
    /// the monitored requirement, or 0 if it never was.
    served: Vec<u64>,
}

/// The final part of a finite run that represents an infinite run.
#[derive(Clone, Copy, Debug)]
pub(crate) enum InfiniteSuffix {
    /// The run ends with a cycle that begins at this time and can repeat for ever.
    Loop(u64),
    /// The run was abandoned without a cycle, and everything after this time stands for its
    /// infinite continuation.
    Since(u64),
}

impl LivenessMonitor {
    pub(crate) fn new(index: usize, n: usize) -> Self {
        Self {
            index,
            violated: None,
            last_violation: None,
            waits: vec![None; n],
            served: vec![0; n],
        }
    }

    /// Checks the requirement on the run so far, and remembers its first violation. `end` must
    /// describe an incomplete run.
    pub(crate) fn check_prefix<P: Problem>(
        &mut self,
        requirement: &Requirement<P>,
        observations: &P::Observations,
        end: &RunEnd,
    ) {
        if self.violated.is_none() {
            self.violated = requirement.check(observations, end).err();
        }
    }

    /// Updates which processes wait for a liveness requirement, after an input or output at `who`.
    /// `end` must describe a complete run, so that unmet obligations show as violations.
    pub(crate) fn check_moment<P: Problem>(
        &mut self,
        requirement: &Requirement<P>,
        (observations, end): (&P::Observations, &RunEnd),
        who: Option<Process>,
    ) {
        let now = end.end_time;
        let last_violation = requirement.check(observations, end).err().map(Arc::new);
        for p in end.group.processes() {
            let wait = &mut self.waits[p.index()];
            match &last_violation {
                Some(violation) if violation.concerns(p) => {
                    let first = wait.as_ref().map_or(now, |wait| wait.first);
                    *wait = Some(PendingObligation {
                        first,
                        latest: now,
                        violation: Arc::clone(violation),
                    });
                }
                Some(_) if who != Some(p) && requirement.class != RequirementClass::Response => {}
                _ => (*wait, self.served[p.index()]) = (None, now),
            }
        }
        if let Some(violation) = last_violation {
            self.last_violation = Some((now, violation));
        }
    }

    /// Returns the violation in the whole run, if any. `at_end` is the result of checking its final
    /// state.
    pub(crate) fn violation(
        &self,
        class: RequirementClass,
        at_end: Option<Violation>,
        suffix: Option<InfiniteSuffix>,
    ) -> Option<Violation> {
        let Some(suffix) = suffix.filter(|_| self.violated.is_none()) else {
            return self.violated.clone().or(at_end);
        };
        let (InfiniteSuffix::Loop(from) | InfiniteSuffix::Since(from)) = suffix;
        if class == RequirementClass::Persistence {
            let last = self.last_violation.as_ref().filter(|(at, _)| *at >= from);
            return last.map(|(_, violation)| Violation::clone(violation));
        }
        let starves = |(wait, served): &(&PendingObligation, u64)| {
            let began =
                if matches!(suffix, InfiniteSuffix::Loop(_)) { *served } else { wait.first };
            began <= from && wait.latest >= from
        };
        let starving = |p: usize| Some((self.waits[p].as_ref()?, self.served[p])).filter(starves);
        let (first, _) = (0..self.waits.len()).find_map(starving)?;
        let mut violation = Violation::clone(&first.violation);
        // Drop the witnesses that were waiting at the same moment but were served later.
        violation
            .witnesses
            .retain(|p| p.index() < self.waits.len() && starving(p.index()).is_some());
        Some(violation)
    }
}
