//! Questions in synchronous rounds.

use quorate_catalogue::{run, search};
use quorate_checker::{Budget, Finding, Progress, Question};
use quorate_kernel::any::AnyRounds;
use quorate_kernel::{Domain, Group, Process, Value};
use quorate_protocols::Card;
use quorate_semantics::{Model, Names, Recorder};

use super::told::{lines, names_of};
use super::{MEMORY, Query, Reply, Shortest, named, settings};
use crate::bench::{Bench, given};

/// Asks a question about synchronous rounds.
pub(super) fn ask_rounds(card: &Card, query: Query<'_>) -> Result<Reply, String> {
    let Query { room, requirements, flaw, told, .. } = query;
    let (group, settings) = (Group { n: room.group.0, f: room.group.1 }, settings(room));
    let domain = Domain { size: room.values };
    let mut bench = Bench::new(card, group, domain, &settings)?;
    bench.last = room.rounds.unwrap_or(bench.last);
    bench.flaw = flaw;
    let proposes = |p: Process| !card.one_input || p == Process(0);
    let every = |p: Process| match proposes(p) {
        true => domain.values().map(Some).collect(),
        false => vec![None],
    };
    let inputs: Vec<Vec<Option<Value>>> = match room.inputs() {
        Some(given) => given.into_iter().map(|input| vec![input]).collect(),
        None => group.processes().map(every).collect(),
    };
    let model = Model::of(group, room.faults);
    let question = Question {
        arena: bench.arena(),
        model: model.clone(),
        inputs: inputs.iter().map(|options| given(options)).collect(),
        faulty: None,
        requirements: named(bench.requirements(), requirements)?,
        symmetry: true,
        budget: Budget { memory_bytes: MEMORY, ..Budget::default() },
    };
    let answer = search(&question, 1, &Progress::default());
    let mut reply = Reply {
        broken: vec![None; requirements.len()],
        holds: answer.findings.is_empty() && answer.stopped.is_none(),
        states: answer.work.states,
        ..Reply::default()
    };
    for finding in &answer.findings {
        let run = if told { tell(&bench, &model, finding)? } else { String::new() };
        let shortest = Shortest { length: finding.faults.into(), run };
        reply.broken[finding.requirement] = Some(shortest);
    }
    Ok(reply)
}

/// Makes the run of a finding again, and tells it.
fn tell(bench: &Bench, model: &Model, finding: &Finding<AnyRounds>) -> Result<String, String> {
    let names = Names(names_of(bench.domain.size, bench.card.problem));
    let recorder = Recorder::new(bench.group.n, names, &bench.card.rules);
    let (inputs, faulty) = (&finding.run.inputs, finding.run.faulty.clone());
    let mut script = finding.run.script.clone();
    let finished = run(bench.arena(), model, inputs, faulty, &mut script, Some(recorder))?;
    Ok(lines(&finished.events))
}
