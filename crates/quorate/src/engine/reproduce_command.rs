//! Builds the command line that reproduces a check, a sweep or a single run.

use quorate_checker::ScriptedRun;
use quorate_kernel::any::{AnyMessage, AnyRounds};
use quorate_kernel::{Links, Message, Process, ProcessSet, Value};
use quorate_simulator::semantics::RoundFault;

use super::rounds_runner::input_values;
use crate::input::experiment::{ExperimentConfig, SEED};
use crate::input::option_parsers::default_names;
use crate::input::question::{CommaSeparatedList, Question, SearchBounds, ValueDomainSpec};
use crate::input::scripted_fault::{ScriptedFault, TraitorBehaviour};

/// Returns the command line that reproduces a resolved configuration, with its defaults made
/// explicit.
pub(crate) fn command(verb: &str, experiment: &ExperimentConfig) -> String {
    question(verb, experiment).command(verb)
}

/// Converts a resolved configuration back into command-line options, with its defaults made
/// explicit.
pub(crate) fn question(verb: &str, experiment: &ExperimentConfig) -> Question {
    let ExperimentConfig { descriptor, group, names, .. } = experiment;
    let is_default =
        experiment.domain.size == 2 && *names == default_names(descriptor, experiment.domain);
    let specifies_faults = experiment.faults != descriptor.faults || experiment.faults_given;
    let events =
        if experiment.timed.is_some() { experiment.question.clone() } else { script(experiment) };
    let max_losses = experiment.question.search.max_losses.filter(|_| verb == "check");
    Question {
        title: None,
        protocol: Some(descriptor.name.into()),
        n: Some(group.n.into()),
        f: Some(group.f.into()),
        values: (!is_default).then(|| ValueDomainSpec::Names(names.0.clone())),
        set: experiment.settings.clone(),
        mutant: experiment.mutant.as_ref().map(|mutant| mutant.id.clone()),
        commander: (experiment.distinguished.0 != 0).then(|| experiment.distinguished.to_string()),
        signed: false,
        faults: specifies_faults.then_some(experiment.faults),
        rounds: experiment.rounds,
        inputs: experiment.inputs.as_ref().map(|all| inputs(experiment, all)),
        max_flips: Some(experiment.flips).filter(|most| *most > 0 && verb != "run"),
        require: (!experiment.require.is_empty())
            .then(|| CommaSeparatedList(experiment.require.clone())),
        seed: Some(experiment.seed).filter(|seed| *seed != SEED),
        expect: None,
        budget: None,
        search: SearchBounds { max_losses, ..SearchBounds::default() },
        ..events
    }
}

/// Returns the `quorate run` command for a run found by a search in synchronous rounds.
pub(crate) fn run_command(experiment: &ExperimentConfig, run: &ScriptedRun<AnyRounds>) -> String {
    let name = |value| experiment.names.of(value);
    let faults =
        run.script.faults.iter().map(|(round, fault)| (*round, to_scripted_fault(fault, &name)));
    let experiment = ExperimentConfig {
        inputs: Some(input_values(&run.inputs)),
        scripted_faults: faults.collect(),
        designated_faulty: run.faulty.iter().collect(),
        traitors: Vec::new(),
        seed: SEED,
        ..experiment.clone()
    };
    command("run", &experiment)
}

fn inputs(experiment: &ExperimentConfig, inputs: &[Option<Value>]) -> CommaSeparatedList {
    let given = inputs.iter().filter(|input| input.is_some() || !experiment.descriptor.one_input);
    given
        .map(|input| input.map_or_else(|| "-".into(), |value| experiment.names.of(value)))
        .collect()
}

/// Returns the scripted faults of a run in synchronous rounds as command-line options.
fn script(experiment: &ExperimentConfig) -> Question {
    let (protection, is_lossy) = (experiment.protection, experiment.losses > 0);
    let mut all = Question {
        protect: (!protection.is_none()).then(|| protection.name()),
        links: is_lossy.then_some(Links::Lossy),
        ..Question::default()
    };
    all.traitor.extend(experiment.traitors.iter().map(|(who, behaviour)| match behaviour {
        TraitorBehaviour::Worst => who.to_string(),
        TraitorBehaviour::Strategy(strategy) => format!("{who}={}", strategy.name()),
    }));
    // A process designated as faulty stays faulty even if it follows the protocol in this run.
    let mut without_faults: ProcessSet = experiment.designated_faulty.iter().copied().collect();
    for (round, written) in &experiment.scripted_faults {
        written.faulty_process(is_lossy).map(|who| without_faults.remove(who));
        match written {
            ScriptedFault::Crash { process, reached } => {
                let reached: Vec<String> = reached.iter().map(Process::to_string).collect();
                let colon = if reached.is_empty() { "" } else { ":" };
                all.crash.push(format!("{process}@{round}{colon}{}", reached.join(",")));
            }
            ScriptedFault::Lie { from, to, message: lie } => {
                all.lie.push(format!("{from}@{round}:{to}={lie}"))
            }
            ScriptedFault::OmitSend { from, to } => all.omit.push(format!("{from}@{round}:{to}")),
            ScriptedFault::OmitReceive { to, from } => {
                all.omit_receive.push(format!("{to}@{round}:{from}"))
            }
            ScriptedFault::Flip { process, to, bit } => {
                let to = to.map(|to| format!(":{to}")).unwrap_or_default();
                let bit = bit.map(|bit| format!("#{bit}")).unwrap_or_default();
                all.flip.push(format!("{process}@{round}{to}{bit}"));
            }
        }
    }
    all.faulty.extend(without_faults.iter().map(|who| who.to_string()));
    all
}

/// Converts an engine fault into the form that a user writes on the command line.
fn to_scripted_fault(
    fault: &RoundFault<AnyMessage>,
    name: &dyn Fn(Value) -> String,
) -> ScriptedFault {
    match *fault {
        RoundFault::Crash { process, ref reached } => ScriptedFault::Crash {
            process,
            reached: reached.iter().filter(|p| *p != process).collect(),
        },
        RoundFault::SendOmission { from, to } => ScriptedFault::OmitSend { from, to },
        RoundFault::ReceiveOmission { from, to } => ScriptedFault::OmitReceive { to, from },
        RoundFault::Lie { from, to, ref message, .. } => ScriptedFault::Lie {
            from,
            to,
            message: message.as_ref().map(|it| it.label(name)).unwrap_or_default(),
        },
        RoundFault::FlipMessage { from, to, bit } => {
            ScriptedFault::Flip { process: from, to: Some(to), bit: Some(bit) }
        }
        RoundFault::FlipState { process, bit } => {
            ScriptedFault::Flip { process, to: None, bit: Some(bit) }
        }
    }
}
