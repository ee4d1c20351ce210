//! Monitors of requirements that the end of a run alone does not decide (docs/model.md, Judging).
//!
//! An invariant can be false for a while and true again. A process can wait at the end of a run
//! although it is served again and again. So these are judged as the run goes on.

use quorate_kernel::{Breach, Class, End, Problem, Process, Requirement};

/// A process that waits.
#[derive(Clone, Debug)]
struct Wait {
    /// The first and the latest time at which it was a witness since it was last served, in ticks.
    first: u64,
    latest: u64,
    breach: Breach,
}

/// What is known of one requirement during a run.
#[derive(Clone, Debug)]
pub(crate) struct Monitor {
    /// The place of the requirement in its list.
    pub(crate) place: usize,
    /// The first objection to a prefix of the run.
    violated: Option<Breach>,
    /// The latest objection to a moment taken as the end of a complete run, and its time.
    objection: Option<(u64, Breach)>,
    waits: Vec<Option<Wait>>,
    /// For each process, the latest time at which it was served.
    served: Vec<u64>,
}

/// The part of a run that stands for an infinite run.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Suffix {
    /// A loop that begins at this time.
    Loop(u64),
    /// What follows this time in a run that was given up.
    Since(u64),
}

impl Monitor {
    pub(crate) fn new(place: usize, n: usize) -> Self {
        Self { place, violated: None, objection: None, waits: vec![None; n], served: vec![0; n] }
    }

    /// Judges the prefix that ends with a step. `end` is not settled.
    pub(crate) fn step<P: Problem>(&mut self, one: &Requirement<P>, ledger: &P::Ledger, end: &End) {
        if self.violated.is_none() {
            self.violated = one.judge(ledger, end).err();
        }
    }

    /// Judges the moment after an event that changed the ledger at `who`. `end` is settled.
    pub(crate) fn moment<P: Problem>(
        &mut self,
        one: &Requirement<P>,
        (ledger, end): (&P::Ledger, &End),
        who: Option<Process>,
    ) {
        let (now, objection) = (end.over_at, one.judge(ledger, end).err());
        for p in end.group.processes() {
            let wait = &mut self.waits[p.index()];
            match &objection {
                Some(breach) if breach.concerns(p) => {
                    let first = wait.as_ref().map_or(now, |wait| wait.first);
                    *wait = Some(Wait { first, latest: now, breach: breach.clone() });
                }
                Some(_) if who != Some(p) => {}
                _ => (*wait, self.served[p.index()]) = (None, now),
            }
        }
        if let Some(breach) = objection {
            self.objection = Some((now, breach));
        }
    }

    /// The violation in the whole run. `at_end` is what the judge says of its end.
    pub(crate) fn breach(
        &self,
        class: Class,
        at_end: Option<Breach>,
        suffix: Option<Suffix>,
    ) -> Option<Breach> {
        let Some(suffix) = suffix.filter(|_| self.violated.is_none()) else {
            return self.violated.clone().or(at_end);
        };
        let (Suffix::Loop(from) | Suffix::Since(from)) = suffix;
        if class == Class::Persistence {
            return self.objection.clone().filter(|(at, _)| *at >= from).map(|(_, breach)| breach);
        }
        let starves = |(wait, served): &(&Wait, u64)| {
            let began = if matches!(suffix, Suffix::Loop(_)) { *served } else { wait.first };
            began <= from && wait.latest >= from
        };
        let starving = |p: usize| Some((self.waits[p].as_ref()?, self.served[p])).filter(starves);
        let mut breach = (0..self.waits.len()).find_map(starving)?.0.breach.clone();
        // Others may wait at the same moment, and be served later.
        breach.witnesses.retain(|p| p.index() < self.waits.len() && starving(p.index()).is_some());
        Some(breach)
    }
}
