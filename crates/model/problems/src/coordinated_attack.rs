//! Coordinated attack (the two generals problem): agreement over lossy links (Gray 1978).

use alloc::format;
use alloc::string::String;

use quorate_kernel::{
    Monitor, Problem, Process, Requirement, RequirementClass, RunEnd, Value, Violation, marked_text,
};

use crate::OneShotObservations;
use crate::one_shot_problems::{
    check_agreement, check_irrevocability, check_termination, violation,
};

/// The coordinated attack (two generals) problem: every general is ready to attack (1) or not (0),
/// and all attack or none does. No process is faulty, but any message may be lost.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct CoordinatedAttack;

type AttackObservations = OneShotObservations<Value, Value>;

const RETREAT: Value = Value(0);
const ATTACK: Value = Value(1);

impl Problem for CoordinatedAttack {
    const NAME: &'static str = "coordinated-attack";
    const STANDARD: bool = true;
    const WATCHES_CRASHES: bool = false;
    type Input = Value;
    type Output = Value;
    type Observations = AttackObservations;
    const COUNTS_LOSSES: bool = true;

    fn requirements() -> &'static [Requirement<Self>] {
        REQUIREMENTS
    }

    fn show(output: &Value, name: &dyn Fn(Value) -> String) -> String {
        name(*output)
    }
}

const REQUIREMENTS: &[Requirement<CoordinatedAttack>] = &[
    Requirement {
        name: "agreement",
        aliases: &[],
        text: "no two generals decide differently",
        source: "Gray 1978; Lynch 1996, 5.1",
        class: RequirementClass::Safety,
        monitor: Monitor::Plain(|observations, end| {
            check_agreement(observations, |p| end.correct(p))
        }),
    },
    Requirement {
        name: "irrevocability",
        aliases: &[],
        text: "a general who has decided never decides anything else",
        source: "Lynch 1996, 5.1",
        class: RequirementClass::Safety,
        monitor: Monitor::Plain(check_irrevocability),
    },
    Requirement {
        name: "validity-retreat",
        aliases: &[],
        text: "if no general is ready to attack, none attacks",
        source: "Lynch 1996, 5.1, validity 1",
        class: RequirementClass::Validity,
        monitor: Monitor::Plain(|observations, end| decided_only(observations, end, RETREAT)),
    },
    Requirement {
        name: "validity-attack",
        aliases: &[],
        text: "if all generals are ready to attack and no message is lost, none retreats",
        source: "Lynch 1996, 5.1, validity 2",
        class: RequirementClass::Validity,
        monitor: Monitor::Plain(|observations, end| {
            match end.lost != Some(true) && end.faulty.is_empty() {
                true => decided_only(observations, end, ATTACK),
                false => Ok(()),
            }
        }),
    },
    Requirement {
        name: "termination",
        aliases: &[],
        text: "every general decides",
        source: "Lynch 1996, 5.1",
        class: RequirementClass::Liveness,
        monitor: Monitor::Plain(|observations, end| {
            check_termination(observations, end, |p| end.correct(p))
        }),
    },
];

/// Checks that if every general's input is `value`, no correct general decides otherwise.
fn decided_only(
    observations: &AttackObservations,
    end: &RunEnd,
    value: Value,
) -> Result<(), Violation> {
    let given = |p: Process| observations.inputs[p.index()] == Some(value);
    if !end.group.processes().all(given) {
        return Ok(());
    }
    match observations.decided(|p| end.correct(p)).find(|(_, decision)| **decision != value) {
        None => Ok(()),
        Some((p, decision)) => {
            let (value, other) = (marked_text(&value), marked_text(decision));
            violation(&[p], format!("all were given {value}, and {p} decided {other}"))
        }
    }
}
