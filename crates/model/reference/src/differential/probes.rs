//! Requirements that are made from the reference's outcomes.
//!
//! A problem's own requirements notice few of the runs that an engine could miss or invent. A
//! *needle* forbids one reachable outcome, so an engine that misses it gives another verdict. A
//! *fence* forbids all that are not reachable, so an engine that invents one does too.

use quorate_kernel::{
    Breach, Class, End, Group, Judge, Process, ProcessSet, Renamed, Renaming, Requirement, Value,
    engine,
};
use rustc_hash::FxHashSet;

use crate::generator::{Observed, Random};
use crate::model::{Outcome, Outcomes};

const PREFIXES: &str = "fence-of-prefixes";

/// Removes from a ledger what two engines need not agree on, given who is faulty.
pub(super) type View<P> = fn(&Ledger<P>, &ProcessSet) -> Ledger<P>;

type Ledger<P> = <P as quorate_kernel::Problem>::Ledger;

/// Makes probes from the outcomes of one question.
pub(super) struct Probes<'a, P: Observed> {
    pub(super) outcomes: &'a Outcomes<Ledger<P>>,
    pub(super) view: View<P>,
}

impl<P: Observed> Probes<'_, P> {
    /// Forbids the prefixes, or the complete runs, with an outcome that the reference has not.
    pub(super) fn fence(&self, complete: bool) -> Requirement<P> {
        let known = self.outcomes.keys().filter(|outcome| outcome.complete == complete);
        let known: FxHashSet<_> = known.map(|outcome| self.viewed(outcome.clone())).collect();
        let name = if complete { "fence-of-complete-runs" } else { PREFIXES };
        self.probe(name, complete, move |outcome| !known.contains(outcome))
    }

    /// Forbids one outcome under all of some renamings. Those of long runs are preferred.
    pub(super) fn needle(
        &self,
        name: &'static str,
        complete: bool,
        renamings: &[Renaming],
        random: &mut Random,
    ) -> Option<Requirement<P>> {
        let all: Vec<_> =
            self.outcomes.iter().filter(|(one, _)| one.complete == complete).collect();
        let draws = if all.is_empty() { 0 } else { random.pick(&[1, 4]) };
        let (outcome, _) =
            (0..draws).map(|_| random.pick(&all)).max_by_key(|(_, length)| **length)?;
        let image = |renaming| {
            let mut image = outcome.clone();
            image.ledger.rename(renaming);
            image.faulty.rename(renaming);
            self.viewed(image)
        };
        let images: FxHashSet<_> = renamings.iter().map(image).collect();
        Some(self.probe(name, complete, move |outcome| images.contains(outcome)))
    }

    fn viewed(&self, outcome: Outcome<Ledger<P>>) -> Outcome<Ledger<P>> {
        Outcome { ledger: (self.view)(&outcome.ledger, &outcome.faulty), ..outcome }
    }

    /// A probe of prefixes ignores whether a run is complete, as every safety requirement does.
    fn probe(
        &self,
        name: &'static str,
        complete: bool,
        is_forbidden: impl Fn(&Outcome<Ledger<P>>) -> bool + Send + Sync + 'static,
    ) -> Requirement<P> {
        let view = self.view;
        let judge = Judge::shared(move |ledger, end: &End| {
            let ledger = || view(ledger, &end.faulty);
            let outcome = || Outcome { ledger: ledger(), faulty: end.faulty.clone(), complete };
            match (end.settled || !complete) && is_forbidden(&outcome()) {
                // Only a fence's objection to a prefix is rare enough to be put into words.
                true if name == PREFIXES => {
                    Err(Breach { witnesses: Vec::new(), text: format!("{:?}", outcome()) })
                }
                true => Err(Breach { witnesses: Vec::new(), text: String::new() }),
                false => Ok(()),
            }
        });
        let class = if complete { Class::Liveness } else { Class::Safety };
        Requirement { name, aliases: &[], text: name, source: "", class, judge }
    }
}

/// Declares that a probe keeps the rules of the catalogue's requirements, for which a search has
/// more reductions.
pub(super) fn standard<P: Observed>(probe: Requirement<P>) -> Requirement<P> {
    let Judge::Shared(judge) = probe.judge else { return probe };
    Requirement { judge: Judge::Standard(judge), ..probe }
}

/// Every permutation of processes, combined with every one of so many values.
pub(super) fn renamings(group: Group, values: u16) -> Vec<Renaming> {
    let mut all = Vec::new();
    for processes in permutations(group.n) {
        for values in permutations(values) {
            let processes = processes.iter().copied().map(Process).collect();
            all.push(engine::renaming(processes, values.into_iter().map(Value).collect()));
        }
    }
    all
}

fn permutations(size: u16) -> Vec<Vec<u16>> {
    let Some(last) = size.checked_sub(1) else { return vec![Vec::new()] };
    let insert = |rest: Vec<u16>| {
        (0..=rest.len()).map(move |at| [&rest[..at], &[last], &rest[at..]].concat())
    };
    permutations(last).into_iter().flat_map(insert).collect()
}
