//! The outcomes and verdicts of the reference checker.

use std::collections::BTreeMap;

use quorate_kernel::{Group, ProcessSet, RunEnd};

/// Everything about a run that a requirement can depend on: its recorded history, its faulty
/// processes and whether it is complete.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RunOutcome<L> {
    /// The recorded inputs, outputs and faults of the run.
    pub observations: L,
    /// The processes that are faulty in the run.
    pub faulty: ProcessSet,
    /// True for a complete run, false for a prefix.
    pub complete: bool,
}

/// Every reachable outcome, with the length of the shortest run that has it.
///
/// On a network the length is the number of events after boot. In rounds it is the number of
/// faults: crashes, omitted messages and lies.
pub type ReachableOutcomes<L> = BTreeMap<RunOutcome<L>, usize>;

/// The reference checker's verdict on one requirement.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Verdict {
    /// The length of the shortest run prefix that violates the requirement, if there is one. The
    /// length counts events on a network, and faults in synchronous rounds.
    pub prefix: Option<usize>,
    /// The length of the shortest complete run that violates the requirement, if there is one. The
    /// length counts events on a network, and faults in synchronous rounds.
    pub complete: Option<usize>,
    /// The reference checker's verdict on the requirement for fair infinite runs.
    pub infinite: LivenessVerdict,
}

impl Verdict {
    /// True if some run violates the requirement.
    pub fn is_violated(&self) -> bool {
        self.shortest().is_some() || self.infinite == LivenessVerdict::Violated
    }

    /// The length of the shortest finite run that violates the requirement.
    pub fn shortest(&self) -> Option<usize> {
        self.prefix.into_iter().chain(self.complete).min()
    }

    /// Computes the verdict on the finite runs with these outcomes.
    pub(crate) fn of<L>(
        outcomes: &ReachableOutcomes<L>,
        violates: impl Fn(&RunOutcome<L>) -> bool,
    ) -> Self {
        let shortest = |complete: bool| {
            let of_kind = outcomes.iter().filter(|(outcome, _)| outcome.complete == complete);
            of_kind.filter(|(outcome, _)| violates(outcome)).map(|(_, length)| *length).min()
        };
        Self { prefix: shortest(false), complete: shortest(true), infinite: LivenessVerdict::Holds }
    }
}

/// The verdict on one requirement over all fair infinite runs. The variants are ordered from best
/// to worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum LivenessVerdict {
    /// No fair infinite run violates the requirement.
    Holds,
    /// The requirement stays unmet for ever in some fair run, but the waiting processes that it
    /// names do not show that any one process starves.
    Inconclusive,
    /// Some fair infinite run violates the requirement.
    Violated,
}

/// The error that the reference checker found more states than the caller's limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StateLimitExceeded;

/// Builds the facts about a run that a requirement's check needs, such as the faulty processes,
/// without a deadline.
pub(crate) fn run_end(
    group: Group,
    faulty: &ProcessSet,
    byzantine: bool,
    complete: bool,
) -> RunEnd {
    RunEnd {
        group,
        faulty: faulty.clone(),
        byzantine: if byzantine { faulty.clone() } else { ProcessSet::new() },
        complete,
        terminal: complete,
        deadline: u64::MAX,
        gst: 0,
        end_time: 0,
        lost: None,
    }
}
