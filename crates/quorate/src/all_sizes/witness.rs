//! Turns a run of a threshold automaton into a script for the real code.
//!
//! A failed proof is no counterexample. So a search of the automaton, which counts the processes in
//! each state, looks for a run of one size. Such a run is a *witness*. It counts only once the real
//! code has repeated it.

use quorate_all_sizes::{Witness, WitnessSearch, find_run};
use quorate_kernel::{Group, Value};
use quorate_trace::text::TICKS_PER_MS;

use crate::all_sizes::question::AllSizesQuestion;
use crate::script::{Event, Lie, Message, NEVER, Script, Strategy, Which};

/// The delay of every message in a scripted run of asynchronous rounds, in ticks.
const DELAY: u64 = 5_000;

/// Searches the automaton for at most `steps` steps for each of the `requirements`. Returns the
/// inputs and the script of the first witness. To find none proves nothing.
pub(crate) fn find(
    question: &AllSizesQuestion,
    Group { n, f }: Group,
    requirements: &[String],
    steps: u64,
) -> Option<(Vec<String>, Script)> {
    let AllSizesQuestion { automaton, theorem, experiment, .. } = question;
    let faults = theorem.faults;
    let must_stop = &|spent| spent > steps || experiment.is_time_up();
    let witness = requirements.iter().find_map(|requirement| {
        find_run(WitnessSearch { automaton, faults, requirement, n, f, must_stop })
    })?;

    let inputs = witness.inputs.iter().map(|value| experiment.names.of(Value(*value))).collect();
    let script =
        if experiment.network.is_some() { on_network(&witness) } else { in_rounds(&witness) };
    Some((inputs, script))
}

/// Returns the event for a lie of a witness. An empty label means that the traitor sends nothing.
fn lie((from, to, label): &(u16, u16, String), which: Which) -> Event {
    let content = if label.is_empty() { Lie::Silence } else { Lie::Label(label.clone()) };
    Event::Lie { message: Message { from: *from, to: *to, which }, content }
}

/// Scripts synchronous rounds. A traitor sends nothing but the lies of the witness.
fn in_rounds(witness: &Witness) -> Script {
    let silent = |&process| Event::Traitor { process, strategy: Strategy::Silent };
    let mut script: Script = witness.traitors.iter().map(silent).collect();

    for (round, played) in (1..).zip(&witness.rounds) {
        for told in &played.lies {
            script.push(lie(told, Which::Round(round)));
        }
        for (process, reached) in &played.crashes {
            script.push(Event::crash_in_round(*process, round, reached.clone()));
        }
    }
    script
}

/// Scripts asynchronous rounds: all messages take equally long, but those that are not heard never
/// arrive. Message k of a link is that of round k + 1, or the announcement of a decision.
fn on_network(witness: &Witness) -> Script {
    let n = witness.inputs.len() as u16;
    let end = DELAY * witness.rounds.len() as u64 + TICKS_PER_MS;
    let mut script =
        Script::from_iter([Event::Delay { min: DELAY, max: DELAY }, Event::Until(end)]);

    for (number, played) in (0..).zip(&witness.rounds) {
        let which = Which::Number(number);
        for from in 0..n {
            for to in 0..n {
                // Only the messages to an honest process are held back.
                let arrives = from == to
                    || witness.traitors.contains(&to)
                    || played.heard.contains(&(from, to));
                if !arrives {
                    let message = Message { from, to, which };
                    script.push(Event::Deliver { message, delays: vec![NEVER] });
                }
            }
        }
        for told in &played.lies {
            script.push(lie(told, which));
        }
    }

    for process in 0..n {
        let coins =
            witness.rounds.iter().flat_map(|round| &round.coins).filter(|(who, _)| *who == process);
        let results: Vec<u32> = coins.map(|(_, coin)| u32::from(*coin)).collect();
        if !results.is_empty() {
            script.push(Event::Choices { process, first: 0, results });
        }
    }
    script
}
