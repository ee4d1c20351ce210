//! The Byzantine generals: a commander gives an order to lieutenants.

use alloc::format;
use alloc::string::String;

use quorate_kernel::{
    Monitor, Problem, Process, Requirement, RequirementClass, RunEnd, Value, Violation, marked_text,
};

use crate::OneShotObservations;
use crate::one_shot_problems::{check_agreement, check_deadline, check_termination, violation};

/// The Byzantine generals problem: the commander gives an order, and all loyal lieutenants must
/// obey the same order, which is the commander's if it is loyal.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Generals;

type GeneralsObservations = OneShotObservations<Value, Value>;

impl Problem for Generals {
    const NAME: &'static str = "generals";
    const STANDARD: bool = true;
    const WATCHES_CRASHES: bool = false;
    type Input = Value;
    type Output = Value;
    type Observations = GeneralsObservations;

    fn requirements() -> &'static [Requirement<Self>] {
        REQUIREMENTS
    }

    fn show(output: &Value, name: &dyn Fn(Value) -> String) -> String {
        name(*output)
    }
}

const REQUIREMENTS: &[Requirement<Generals>] = &[
    Requirement {
        name: "ic1",
        aliases: &["agreement"],
        text: "all loyal lieutenants obey the same order",
        source: "Lamport, Shostak, Pease 1982, IC1",
        class: RequirementClass::Safety,
        monitor: Monitor::Plain(|observations, end| {
            check_agreement(observations, |p| {
                end.correct(p) && observations.inputs[p.index()].is_none()
            })
        }),
    },
    Requirement {
        name: "ic2",
        aliases: &["validity"],
        text: "if the commanding general is loyal, every loyal lieutenant obeys the order he sends",
        source: "Lamport, Shostak, Pease 1982, IC2",
        class: RequirementClass::Validity,
        monitor: Monitor::Plain(ic2),
    },
    Requirement {
        name: "termination",
        aliases: &[],
        text: "every loyal lieutenant obeys some order",
        source: "Coulouris et al. 2012, 15.5.1",
        class: RequirementClass::Liveness,
        monitor: Monitor::Plain(|observations, end| {
            check_termination(observations, end, |p| end.correct(p))
        }),
    },
    Requirement {
        name: "deadline",
        aliases: &[],
        text: "every loyal lieutenant obeys by the round that the protocol promises",
        source: "Lamport, Shostak, Pease 1982; Dolev, Strong 1983",
        class: RequirementClass::Liveness,
        monitor: Monitor::Plain(check_deadline),
    },
];

/// Returns the commander, which is the process with an input, and its order.
fn commander(observations: &GeneralsObservations) -> Option<(Process, Value)> {
    let inputs = observations.inputs.iter().enumerate();
    inputs.filter_map(|(at, input)| input.map(|order| (Process(at as u16), order))).next()
}

fn ic2(observations: &GeneralsObservations, end: &RunEnd) -> Result<(), Violation> {
    let Some((commander_id, order)) =
        commander(observations).filter(|(commander_id, _)| end.correct(*commander_id))
    else {
        return Ok(());
    };
    match observations.decided(|p| end.correct(p)).find(|(_, obeyed)| **obeyed != order) {
        None => Ok(()),
        Some((p, other)) => {
            let (order, other) = (marked_text(&order), marked_text(other));
            let text = match p == commander_id {
                true => format!(
                    "{commander_id} is loyal and ordered {order}, but decided {other} itself"
                ),
                false => format!(
                    "{commander_id} is loyal and ordered {order}, and {p}, loyal too, obeyed {other}"
                ),
            };
            violation(&[commander_id, p], text)
        }
    }
}
