//! Interactive consistency: every process proposes, and all decide the vector of proposals.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Monitor, Problem, Requirement, RequirementClass, RunEnd, Value, Violation, marked_text,
};

use crate::OneShotObservations;
use crate::one_shot_problems::{check_agreement, check_deadline, check_termination, violation};

/// The interactive consistency problem: every process proposes a value, and the correct ones must
/// decide the same vector of proposals.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct InteractiveConsistency;

type VectorObservations = OneShotObservations<Value, Vec<Value>>;

impl Problem for InteractiveConsistency {
    const NAME: &'static str = "interactive-consistency";
    const STANDARD: bool = true;
    const WATCHES_CRASHES: bool = false;
    type Input = Value;
    type Output = Vec<Value>;
    type Observations = VectorObservations;

    fn requirements() -> &'static [Requirement<Self>] {
        REQUIREMENTS
    }

    fn show(output: &Vec<Value>, name: &dyn Fn(Value) -> String) -> String {
        let entries: Vec<String> = output.iter().map(|value| name(*value)).collect();
        format!("[{}]", entries.join(" "))
    }
}

const REQUIREMENTS: &[Requirement<InteractiveConsistency>] = &[
    Requirement {
        name: "vector-agreement",
        aliases: &["agreement"],
        text: "all correct processes decide the same vector",
        source: "Pease, Shostak, Lamport 1980",
        class: RequirementClass::Safety,
        monitor: Monitor::Plain(|observations, end| {
            check_agreement(observations, |p| end.correct(p))
        }),
    },
    Requirement {
        name: "vector-integrity",
        aliases: &["integrity"],
        text: "the entry of a correct process is, in every correct process's vector, what it proposed",
        source: "Pease, Shostak, Lamport 1980",
        class: RequirementClass::Validity,
        monitor: Monitor::Plain(vector_integrity),
    },
    Requirement {
        name: "termination",
        aliases: &[],
        text: "every correct process decides a vector",
        source: "Coulouris et al. 2012, 15.5.1",
        class: RequirementClass::Liveness,
        monitor: Monitor::Plain(|observations, end| {
            check_termination(observations, end, |p| end.correct(p))
        }),
    },
    Requirement {
        name: "deadline",
        aliases: &[],
        text: "every correct process decides by the round that the protocol promises",
        source: "Pease, Shostak, Lamport 1980",
        class: RequirementClass::Liveness,
        monitor: Monitor::Plain(check_deadline),
    },
];

fn vector_integrity(observations: &VectorObservations, end: &RunEnd) -> Result<(), Violation> {
    for (p, vector) in observations.decided(|p| end.correct(p)) {
        for q in end.group.processes().filter(|&q| end.correct(q)) {
            let Some(proposed) = observations.inputs[q.index()] else { continue };
            let entry = vector.get(q.index()).copied().unwrap_or(Value::BOTTOM);
            if entry != proposed {
                let (proposed, entry) = (marked_text(&proposed), marked_text(&entry));
                let text = format!("{q} proposed {proposed} and {p} has {entry} in its place");
                return violation(&[q, p], text);
            }
        }
    }
    Ok(())
}
