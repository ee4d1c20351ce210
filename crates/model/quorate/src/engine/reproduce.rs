//! The question that makes the same thing happen again.

use quorate_checker::Shown;
use quorate_kernel::any::{AnyMessage, AnyRounds};
use quorate_kernel::{Links, Message, Process, ProcessSet, Value};
use quorate_semantics::Fault;

use super::rounds::values;
use crate::input::experiment::{Experiment, SEED};
use crate::input::question::{Bounds, List, Question, Values};
use crate::input::reading::default_names;
use crate::input::written::{Behaviour, Written};

/// The command for an experiment, with the defaults that it took made explicit.
pub(crate) fn command(verb: &str, experiment: &Experiment) -> String {
    question(verb, experiment).command(verb)
}

/// The question of that command.
pub(crate) fn question(verb: &str, experiment: &Experiment) -> Question {
    let Experiment { card, group, names, .. } = experiment;
    let is_usual = experiment.domain.size == 2 && *names == default_names(card, experiment.domain);
    let is_said = experiment.faults != card.faults || experiment.faults_given;
    let events =
        if experiment.timed.is_some() { experiment.question.clone() } else { script(experiment) };
    let max_losses = experiment.question.search.max_losses.filter(|_| verb == "check");
    Question {
        title: None,
        protocol: Some(card.name.into()),
        n: Some(group.n.into()),
        f: Some(group.f.into()),
        values: (!is_usual).then(|| Values::Names(names.0.clone())),
        set: experiment.settings.clone(),
        mutant: experiment.mutant.as_ref().map(|piece| piece.id.clone()),
        commander: (experiment.special.0 != 0).then(|| experiment.special.to_string()),
        signed: false,
        faults: is_said.then_some(experiment.faults),
        rounds: experiment.rounds,
        inputs: experiment.inputs.as_ref().map(|all| inputs(experiment, all)),
        max_flips: Some(experiment.flips).filter(|most| *most > 0 && verb != "run"),
        require: (!experiment.require.is_empty()).then(|| List(experiment.require.clone())),
        seed: Some(experiment.seed).filter(|seed| *seed != SEED),
        expect: None,
        budget: None,
        search: Bounds { max_losses, ..Bounds::default() },
        ..events
    }
}

/// The command for a run that a search in rounds has found.
pub(crate) fn shown(experiment: &Experiment, run: &Shown<AnyRounds>) -> String {
    let name = |value| experiment.names.of(value);
    let faults = run.script.faults.iter().map(|(round, fault)| (*round, written(fault, &name)));
    let experiment = Experiment {
        inputs: Some(values(&run.inputs)),
        written: faults.collect(),
        named: run.faulty.iter().collect(),
        traitors: Vec::new(),
        seed: SEED,
        ..experiment.clone()
    };
    command("run", &experiment)
}

fn inputs(experiment: &Experiment, inputs: &[Option<Value>]) -> List {
    let given = inputs.iter().filter(|input| input.is_some() || !experiment.card.one_input);
    given
        .map(|input| input.map_or_else(|| "-".into(), |value| experiment.names.of(value)))
        .collect()
}

/// The faults of an experiment in rounds.
fn script(experiment: &Experiment) -> Question {
    let (protection, is_lossy) = (experiment.protection, experiment.losses > 0);
    let mut all = Question {
        protect: (!protection.is_none()).then(|| protection.word()),
        links: is_lossy.then_some(Links::Lossy),
        ..Question::default()
    };
    all.traitor.extend(experiment.traitors.iter().map(|(who, behaviour)| match behaviour {
        Behaviour::Worst => who.to_string(),
        Behaviour::Manner(manner) => format!("{who}={}", manner.word()),
    }));
    // One that keeps to the protocol in this run is faulty all the same.
    let mut quiet: ProcessSet = experiment.named.iter().copied().collect();
    for (round, written) in &experiment.written {
        written.culprit(is_lossy).map(|who| quiet.remove(who));
        match written {
            Written::Crash { process, reached } => {
                let reached: Vec<String> = reached.iter().map(Process::to_string).collect();
                let colon = if reached.is_empty() { "" } else { ":" };
                all.crash.push(format!("{process}@{round}{colon}{}", reached.join(",")));
            }
            Written::Lie { from, to, word } => all.lie.push(format!("{from}@{round}:{to}={word}")),
            Written::Omit { from, to } => all.omit.push(format!("{from}@{round}:{to}")),
            Written::Miss { to, from } => all.miss.push(format!("{to}@{round}:{from}")),
            Written::Flip { process, to, bit } => {
                let to = to.map(|to| format!(":{to}")).unwrap_or_default();
                let bit = bit.map(|bit| format!("#{bit}")).unwrap_or_default();
                all.flip.push(format!("{process}@{round}{to}{bit}"));
            }
        }
    }
    all.faulty.extend(quiet.iter().map(|who| who.to_string()));
    all
}

/// A fault as a user would write it.
fn written(fault: &Fault<AnyMessage>, name: &dyn Fn(Value) -> String) -> Written {
    match *fault {
        Fault::Crash { process, ref reached } => {
            Written::Crash { process, reached: reached.iter().filter(|p| *p != process).collect() }
        }
        Fault::Omit { from, to } => Written::Omit { from, to },
        Fault::Miss { from, to } => Written::Miss { to, from },
        Fault::Lie { from, to, ref said, .. } => Written::Lie {
            from,
            to,
            word: said.as_ref().map(|it| it.label(name)).unwrap_or_default(),
        },
        Fault::FlipMessage { from, to, bit } => {
            Written::Flip { process: from, to: Some(to), bit: Some(bit) }
        }
        Fault::FlipState { process, bit } => Written::Flip { process, to: None, bit: Some(bit) },
    }
}
