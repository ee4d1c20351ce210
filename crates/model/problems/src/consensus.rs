//! Consensus: every process proposes a value, and all decide one.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::monotone::{History, LocalEvent, Witnesses, outputs_where};
use quorate_kernel::{
    Ballot, Monitor, Problem, Process, Requirement, RequirementClass, RunEnd, Value, Violation,
    marked_text,
};

use crate::OneShotObservations;
use crate::one_shot_problems::{
    check_agreement, check_deadline, check_irrevocability, check_termination, violation,
};

/// The consensus problem: every process proposes a value, and the correct ones must all decide the
/// same value.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Consensus;

pub(crate) type ConsensusObservations = OneShotObservations<Value, Value>;

/// A form of the consensus problem. It has the requirements of [`Consensus`], and may have more
/// outputs and requirements.
pub trait ConsensusProblem: Problem<Input = Value> {
    /// Returns the value that an output decides, if it is a decision.
    fn decision(output: &Self::Output) -> Option<Value>;

    /// Returns the ballot and the value of an output that reports an acceptor's vote.
    fn vote(output: &Self::Output) -> Option<(Ballot, Value)> {
        let _ = output;
        None
    }

    /// Returns the proposals and the decisions among the observations of a run.
    fn decisions(observations: &Self::Observations) -> &OneShotObservations<Value, Value>;
}

impl Problem for Consensus {
    const NAME: &'static str = "consensus";
    const STANDARD: bool = true;
    const WATCHES_CRASHES: bool = false;
    type Input = Value;
    type Output = Value;
    type Observations = ConsensusObservations;

    fn requirements() -> &'static [Requirement<Self>] {
        REQUIREMENTS
    }

    fn show(output: &Value, name: &dyn Fn(Value) -> String) -> String {
        name(*output)
    }
}

impl ConsensusProblem for Consensus {
    fn decision(output: &Value) -> Option<Value> {
        Some(*output)
    }

    fn decisions(observations: &ConsensusObservations) -> &ConsensusObservations {
        observations
    }
}

const REQUIREMENTS: &[Requirement<Consensus>] = &[
    agreement(),
    uniform_agreement(),
    irrevocability(),
    integrity(),
    weak_integrity(),
    validity_all(),
    validity_proposed(),
    termination(),
    deadline(),
];

/// Returns one fact for each decision of a step.
fn each_decision<P: ConsensusProblem>(
    _: &mut History<P>,
    step: &[LocalEvent<P>],
) -> Vec<History<P>> {
    outputs_where(step, |output| P::decision(output).is_some())
}

pub(crate) const fn agreement<P: ConsensusProblem>() -> Requirement<P> {
    Requirement {
        name: "agreement",
        aliases: &[],
        text: "no two correct processes decide differently",
        source: "Coulouris et al. 2012, 15.5.1; Lynch 1996, 6.1",
        class: RequirementClass::Safety,
        monitor: Monitor::Monotone(Witnesses::Two, each_decision::<P>, |observations, end| {
            check_agreement(P::decisions(observations), |p| end.correct(p))
        }),
    }
}

pub(crate) const fn uniform_agreement<P: ConsensusProblem>() -> Requirement<P> {
    Requirement {
        name: "uniform-agreement",
        aliases: &[],
        text: "no two processes decide differently, whether they are correct or fail later",
        source: "Hadzilacos, Toueg 1993; Charron-Bost, Schiper 2004",
        class: RequirementClass::Safety,
        monitor: Monitor::Monotone(Witnesses::Two, each_decision::<P>, |observations, end| {
            check_agreement(P::decisions(observations), |p| !end.byzantine.contains(p))
        }),
    }
}

pub(crate) const fn irrevocability<P: ConsensusProblem>() -> Requirement<P> {
    Requirement {
        name: "irrevocability",
        aliases: &[],
        text: "a process that has decided never decides anything else",
        source: "Lynch 1996, 6.1",
        class: RequirementClass::Safety,
        monitor: Monitor::Monotone(Witnesses::Two, each_decision::<P>, |observations, end| {
            check_irrevocability(P::decisions(observations), end)
        }),
    }
}

pub(crate) const fn integrity<P: ConsensusProblem>() -> Requirement<P> {
    Requirement {
        name: "integrity",
        aliases: &["byzantine-integrity", "validity-correct", "strong-unanimity"],
        text: "if all correct processes propose the same value, no correct process decides another",
        source: "Coulouris et al. 2012, 15.5.1; Neiger 1994",
        class: RequirementClass::Validity,
        monitor: Monitor::Monotone(
            Witnesses::OneWithInputs,
            each_decision::<P>,
            |observations, end| unanimity(P::decisions(observations), end, |p| end.correct(p)),
        ),
    }
}

pub(crate) const fn weak_integrity<P: ConsensusProblem>() -> Requirement<P> {
    Requirement {
        name: "weak-integrity",
        aliases: &["validity-correct-proposed"],
        text: "a value that a correct process decides was proposed by a correct process",
        source: "Neiger 1994 (strong consensus); the course's weak integrity",
        class: RequirementClass::Validity,
        monitor: Monitor::Monotone(
            Witnesses::OneWithInputs,
            each_decision::<P>,
            |observations, end| {
                decisions_were_proposed(P::decisions(observations), end, "a correct process", |p| {
                    end.correct(p)
                })
            },
        ),
    }
}

pub(crate) const fn validity_all<P: ConsensusProblem>() -> Requirement<P> {
    Requirement {
        name: "validity-all",
        aliases: &["unanimity"],
        text: "if all processes propose the same value, no correct process decides another",
        source: "Fischer, Lynch, Paterson 1985; Lynch 1996, 6.2",
        class: RequirementClass::Validity,
        monitor: Monitor::Monotone(
            Witnesses::OneWithInputs,
            each_decision::<P>,
            |observations, end| unanimity(P::decisions(observations), end, |_| true),
        ),
    }
}

pub(crate) const fn validity_proposed<P: ConsensusProblem>() -> Requirement<P> {
    Requirement {
        name: "validity-proposed",
        aliases: &["validity"],
        text: "a value that a correct process decides was proposed by some process",
        source: "Chandra, Toueg 1996; Lynch 1996, 6.2.1",
        class: RequirementClass::Validity,
        monitor: Monitor::Monotone(
            Witnesses::OneWithInputs,
            each_decision::<P>,
            |observations, end| {
                decisions_were_proposed(P::decisions(observations), end, "any process", |_| true)
            },
        ),
    }
}

pub(crate) const fn termination<P: ConsensusProblem>() -> Requirement<P> {
    Requirement {
        name: "termination",
        aliases: &[],
        text: "every correct process decides",
        source: "Coulouris et al. 2012, 15.5.1",
        class: RequirementClass::Liveness,
        monitor: Monitor::Plain(|observations, end| {
            // Until a correct process proposes or somebody decides, there is nothing to decide,
            // unless a deadline has come.
            let observations = P::decisions(observations);
            let has_task = |p: Process| {
                observations.decisions[p.index()].is_some()
                    || observations.inputs[p.index()].is_some() && end.correct(p)
            };
            if end.end_time < end.deadline && !end.group.processes().any(has_task) {
                return Ok(());
            }
            check_termination(observations, end, |p| end.correct(p))
        }),
    }
}

pub(crate) const fn deadline<P: ConsensusProblem>() -> Requirement<P> {
    Requirement {
        name: "deadline",
        aliases: &[],
        text: "every correct process decides by the round that the protocol promises for the number of processes that really fail",
        source: "Dolev, Reischuk, Strong 1990; Charron-Bost, Schiper 2004",
        class: RequirementClass::Liveness,
        monitor: Monitor::Plain(|observations, end| {
            check_deadline(P::decisions(observations), end)
        }),
    }
}

/// Checks that if all proposals of the processes selected by `counts` are the same value, no
/// correct process decides another. It holds if none of those processes proposes.
fn unanimity(
    observations: &ConsensusObservations,
    end: &RunEnd,
    counts: impl Fn(Process) -> bool,
) -> Result<(), Violation> {
    let mut inputs = end
        .group
        .processes()
        .filter(|&p| counts(p))
        .filter_map(|p| observations.inputs[p.index()].map(|input| (p, input)));
    let Some((first, value)) = inputs.next() else { return Ok(()) };
    if inputs.any(|(_, other)| other != value) {
        return Ok(());
    }
    match observations.decided(|p| end.correct(p)).find(|(_, decision)| **decision != value) {
        None => Ok(()),
        Some((p, decision)) => {
            let (value, other) = (marked_text(&value), marked_text(decision));
            let who = if end.group.processes().all(&counts) { "all" } else { "all correct" };
            let has_proposed = |q: Process| observations.inputs[q.index()].is_some();
            let all_propose = end.group.processes().all(|q| !end.correct(q) || has_proposed(q));
            let which = if all_propose { "" } else { " with an input" };
            let text = format!("{who} processes{which} proposed {value}, but {p} decided {other}");
            violation(&[first, p], text)
        }
    }
}

/// Checks that every decision of a correct process was proposed by a process selected by `counts`.
fn decisions_were_proposed(
    observations: &ConsensusObservations,
    end: &RunEnd,
    description: &str,
    counts: impl Fn(Process) -> bool,
) -> Result<(), Violation> {
    for (p, decision) in observations.decided(|p| end.correct(p)) {
        let known = end
            .group
            .processes()
            .any(|q| counts(q) && observations.inputs[q.index()] == Some(*decision));
        if !known {
            let decision = marked_text(decision);
            let text = format!("{p} decided {decision}, which was not proposed by {description}");
            return violation(&[p], text);
        }
    }
    Ok(())
}
