//! Atomic commitment: every part of a transaction takes effect, or none does.

use alloc::format;
use alloc::string::String;

use quorate_kernel::monotone::{Witnesses, each_output};
use quorate_kernel::{
    Group, Monitor, Observation, Observations, Problem, Process, Renamed, Renaming, Requirement,
    RequirementClass, RunEnd, Value, Violation, marked_text,
};

use crate::OneShotObservations;
use crate::one_shot_problems::{
    check_agreement, check_irrevocability, check_termination, violation,
};

/// The atomic commitment problem: every process votes yes (1) or no (0), and all commit (1) or all
/// abort (0).
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct AtomicCommitment;

/// The observations of an atomic commitment run: the votes, the decisions, and whether any process
/// crashed.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct CommitmentObservations {
    /// The vote and the decision of each process.
    pub votes: OneShotObservations<Value, Value>,
    /// Whether any process has crashed during the run, even if it restarted.
    pub crashed: bool,
}

impl Renamed for CommitmentObservations {
    fn rename(&mut self, by: &Renaming) {
        self.votes.rename(by);
    }
}

impl Observations<AtomicCommitment> for CommitmentObservations {
    fn open(group: Group) -> Self {
        let votes =
            <OneShotObservations<Value, Value> as Observations<AtomicCommitment>>::open(group);
        Self { votes, crashed: false }
    }

    fn observe(&mut self, who: Process, at: u64, observation: Observation<'_, AtomicCommitment>) {
        self.votes.observe(who, at, observation);
    }

    fn crashed(&mut self, _: Process, _: u64) {
        self.crashed = true;
    }

    fn complete(&self, required: &dyn Fn(Process) -> bool) -> bool {
        <OneShotObservations<Value, Value> as Observations<AtomicCommitment>>::complete(
            &self.votes,
            required,
        )
    }

    fn decision(&self, who: Process) -> Option<(Value, u64)> {
        <OneShotObservations<Value, Value> as Observations<AtomicCommitment>>::decision(
            &self.votes,
            who,
        )
    }
}

impl AtomicCommitment {
    /// A vote against the transaction, and the decision to abort it.
    pub const ABORT: Value = Value(0);
    /// A vote for the transaction, and the decision to commit it.
    pub const COMMIT: Value = Value(1);
}

impl Problem for AtomicCommitment {
    const NAME: &'static str = "atomic-commitment";
    const STANDARD: bool = true;
    type Input = Value;
    type Output = Value;
    type Observations = CommitmentObservations;
    const COUNTS_LOSSES: bool = true;

    fn requirements() -> &'static [Requirement<Self>] {
        REQUIREMENTS
    }

    fn show(output: &Value, name: &dyn Fn(Value) -> String) -> String {
        name(*output)
    }
}

const SOURCE: &str = "Bernstein, Hadzilacos, Goodman 1987, 7.3";

const REQUIREMENTS: &[Requirement<AtomicCommitment>] = &[
    Requirement {
        name: "uniform-agreement",
        aliases: &["agreement"],
        text: "no two processes decide differently, even if they fail later",
        source: SOURCE,
        class: RequirementClass::Safety,
        monitor: Monitor::Monotone(Witnesses::Two, each_output, uniform_agreement),
    },
    Requirement {
        name: "irrevocability",
        aliases: &[],
        text: "a process that has decided never decides anything else",
        source: SOURCE,
        class: RequirementClass::Safety,
        monitor: Monitor::Monotone(Witnesses::Two, each_output, irrevocability),
    },
    Requirement {
        name: "commit-validity",
        aliases: &[],
        text: "a process commits only if all voted yes",
        source: SOURCE,
        class: RequirementClass::Validity,
        monitor: Monitor::Monotone(Witnesses::OneWithInputs, each_output, commit_validity),
    },
    Requirement {
        name: "abort-validity",
        aliases: &[],
        text: "if all voted yes, nobody crashed and no message was lost, no process aborts",
        source: SOURCE,
        class: RequirementClass::Validity,
        monitor: Monitor::Plain(abort_validity),
    },
    Requirement {
        name: "termination",
        aliases: &["non-blocking"],
        text: "every correct process decides",
        source: "Skeen 1981; Guerraoui 1995",
        class: RequirementClass::Liveness,
        monitor: Monitor::Plain(termination),
    },
];

fn uniform_agreement(observations: &CommitmentObservations, end: &RunEnd) -> Result<(), Violation> {
    check_agreement(&observations.votes, |p| !end.byzantine.contains(p))
}

fn irrevocability(observations: &CommitmentObservations, end: &RunEnd) -> Result<(), Violation> {
    check_irrevocability(&observations.votes, end)
}

fn termination(observations: &CommitmentObservations, end: &RunEnd) -> Result<(), Violation> {
    check_termination(&observations.votes, end, |p| end.correct(p))
}

/// Returns the non-Byzantine process with the lowest id that decided `value`.
fn first_to_decide(
    observations: &CommitmentObservations,
    end: &RunEnd,
    value: Value,
) -> Option<Process> {
    let honest = |p: Process| !end.byzantine.contains(p);
    observations.votes.decided(honest).find(|(_, decision)| **decision == value).map(|(p, _)| p)
}

/// Returns the first process whose input is not to commit. A traitor has no input that counts.
fn first_without_yes_vote(observations: &CommitmentObservations, end: &RunEnd) -> Option<Process> {
    let vote = |p: &Process| observations.votes.inputs[p.index()];
    end.group
        .processes()
        .find(|p| !end.byzantine.contains(*p) && vote(p) != Some(AtomicCommitment::COMMIT))
}

fn commit_validity(observations: &CommitmentObservations, end: &RunEnd) -> Result<(), Violation> {
    let commit = AtomicCommitment::COMMIT;
    match (first_to_decide(observations, end, commit), first_without_yes_vote(observations, end)) {
        (Some(p), Some(q)) => violation(
            &[p, q],
            format!("{p} decided {}, and that was not the input of {q}", marked_text(&commit)),
        ),
        _ => Ok(()),
    }
}

fn abort_validity(observations: &CommitmentObservations, end: &RunEnd) -> Result<(), Violation> {
    let failed = observations.crashed || !end.faulty.is_empty();
    let excused =
        end.lost == Some(true) || failed || first_without_yes_vote(observations, end).is_some();
    let abort = AtomicCommitment::ABORT;
    match first_to_decide(observations, end, abort).filter(|_| !excused) {
        None => Ok(()),
        Some(p) => {
            violation(&[p], format!("all voted yes, and {p} decided {}", marked_text(&abort)))
        }
    }
}
