//! What the reference checker answers.

use std::collections::BTreeMap;

use quorate_kernel::{End, Group, ProcessSet};

/// All that a judge is told about a run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Outcome<L> {
    /// What the observer remembers.
    pub ledger: L,
    /// The faulty processes.
    pub faulty: ProcessSet,
    /// True for a complete run, false for a prefix.
    pub complete: bool,
}

/// Every reachable outcome, with the length of the shortest run that has it.
///
/// On a network the length is the number of events after boot. In rounds it is the number of
/// faults: crashes, omitted messages and lies.
pub type Outcomes<L> = BTreeMap<Outcome<L>, usize>;

/// The verdict on one requirement.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Verdict {
    /// The length of the shortest prefix that violates it.
    pub prefix: Option<usize>,
    /// The length of the shortest complete run that violates it.
    pub complete: Option<usize>,
    /// The verdict on fair infinite runs.
    pub infinite: Infinite,
}

impl Verdict {
    /// True if some run violates the requirement.
    pub fn is_violated(&self) -> bool {
        self.shortest().is_some() || self.infinite == Infinite::Violated
    }

    /// The length of the shortest finite run that violates the requirement.
    pub fn shortest(&self) -> Option<usize> {
        self.prefix.into_iter().chain(self.complete).min()
    }

    /// The verdict on the finite runs with these outcomes.
    pub(crate) fn of<L>(outcomes: &Outcomes<L>, objects: impl Fn(&Outcome<L>) -> bool) -> Self {
        let shortest = |complete: bool| {
            let of_kind = outcomes.iter().filter(|(outcome, _)| outcome.complete == complete);
            of_kind.filter(|(outcome, _)| objects(outcome)).map(|(_, length)| *length).min()
        };
        Self { prefix: shortest(false), complete: shortest(true), infinite: Infinite::Holds }
    }
}

/// The verdict on the fair infinite runs, from best to worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Infinite {
    /// None violates the requirement.
    Holds,
    /// The judge objects for ever in one, but its witnesses do not show that anybody starves.
    Inconclusive,
    /// One violates the requirement.
    Violated,
}

/// The question has more states than the caller allowed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TooLarge;

/// The end of a run without a deadline.
pub(crate) fn end(group: Group, faulty: &ProcessSet, byzantine: bool, settled: bool) -> End {
    End {
        group,
        faulty: faulty.clone(),
        liars: if byzantine { faulty.clone() } else { ProcessSet::new() },
        settled,
        deadline: u64::MAX,
        calm_from: 0,
        over_at: 0,
        lost: None,
    }
}
