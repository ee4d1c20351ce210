//! Makes the run of a trace again, and compares the two event by event.
//!
//! A *trace* is a saved run. Its header has the protocol and the model, and on a network also the
//! *plan* that determines the run. Its footer has the verdict and the cost. The file is not
//! trusted: the run is simulated anew, and the trace is accepted only if both agree.
//!
//! The exception is a *library*, which is outside code behind an adapter. It may have changed since
//! the trace was written, so it follows the saved events as far as it can, and is judged anew.
//!
//! Terms:
//!
//! - `trusts_declarations` is true for a built-in protocol, whose declarations (such as its
//!   symmetry and its lies) are tested. Those of a user's protocol may be wrong.
//! - *Twins* play a traitor by two correct copies of a process, which can tell only some of the
//!   possible lies.
//! - A *role* is a kind of process beside the n members of the group, with faults of its own.
//! - *GST* is the time from which a partially synchronous network is timely.

use quorate_catalogue::Catalogue;
use quorate_fuzzer::Followed;
use quorate_kernel::{Links, Process};
use quorate_simulator::{RunPlan, ScheduledRequest};
use quorate_trace::validator::{CounterexampleKind, validate};
use quorate_trace::{EventKind, Header, Outcome, TimingAssumptions, Trace};
use serde_json::{Value as Json, json};

use crate::engine::NetworkRunner;
use crate::engine::network_run::run_once;
use crate::error::{Error, Result, refuse};
use crate::experiment::{Experiment, find_protocol};
use crate::note::Note;
use crate::question::{Method, Model, Question, Values};
use crate::run::Run;
use crate::script::{Event, Script, read_event, read_id};

/// Makes the run that the plan of a trace gives now, which may differ from the saved run.
pub(crate) fn run_of_plan(catalogue: &Catalogue, trace: &Trace) -> Result<Run> {
    if trace.header.observed {
        refuse!(
            "it is a run of real processes, which cannot be replayed: save a simulated one with \
             `method = run`"
        );
    }

    let question = question_of(trace).map_err(Error::question)?;
    match &trace.header.time {
        Some(time) => on_network(catalogue, question, &trace.header, time),
        None => in_rounds(catalogue, question, trace),
    }
}

/// Repeats a trace. The error says why it does not fit.
pub(crate) fn repeat(catalogue: &Catalogue, trace: &Trace) -> Result<Run> {
    let mut run = run_of_plan(catalogue, trace)?;
    let Some(again) = &run.trace else { refuse!("the run is too long to be replayed") };

    if let Some(what) = mismatch(&run.experiment, trace, again) {
        // A library may have been repaired since the trace was written.
        if run.experiment.capabilities.has_opaque_states() {
            return follow_with_library(run, trace);
        }
        refuse!("it does not fit this program (written by version {}): {what}", trace.header.build);
    }

    // The saved events are kept, with the header and the drawings of the repeated run.
    let header = Header { reproduce: trace.header.reproduce.clone(), ..again.header.clone() };
    let mut saved = Trace { header, ..trace.clone() };
    for (saved, repeated) in saved.events.iter_mut().zip(&again.events) {
        saved.drawing.clone_from(&repeated.drawing);
    }
    run.trace = Some(saved);
    run.notes.insert(0, Note::Replayed);
    Ok(run)
}

/// Describes how a repeated run differs from the saved one, in an event or else in its footer.
fn mismatch(experiment: &Experiment, saved: &Trace, repeated: &Trace) -> Option<String> {
    if let Some(what) = difference(saved, repeated) {
        return Some(what);
    }

    let mut footer = repeated.footer.clone();
    // A trace need not state the class of a requirement, nor whether it only asks if a state is
    // reachable. The repeated run always states both, which is no difference.
    for (now, before) in footer.requirements.iter_mut().zip(&saved.footer.requirements) {
        if before.class.is_none() {
            now.class = None;
            now.asks_if_reachable = false;
        }
        // Only a run that was asked for is examined for what it has exercised.
        if now.verdict == Outcome::NotTested && now.name == before.name {
            now.clone_from(before);
            footer.verdict = saved.footer.verdict;
        }
    }
    if !experiment.capabilities.trusts_declarations() && saved.header.time.is_some() {
        // The footer has the round of the last decision, which is a cost and no part of the
        // verdict. A search stops counting a user's rounds at its bound, so the two may differ.
        footer.rounds = saved.footer.rounds;
    }
    (saved.footer != footer).then(|| {
        let (was, is) = differing_parts(&json!(saved.footer), &json!(footer));
        format!("its verdict had {was}, and now has {is}")
    })
}

/// Makes a new run of a library that takes the steps of a trace, as far as they are still possible.
/// `repeated` is the run that the plan of the trace gives now.
fn follow_with_library(repeated: Run, trace: &Trace) -> Result<Run> {
    if let Err(why) = validate(trace, CounterexampleKind::Prefix) {
        refuse!("it is damaged: {why}");
    }
    if trace.events.iter().any(|event| event.copy > 0) {
        refuse!(
            "the library behaves differently now, and a run with Byzantine nodes can only be \
            repeated exactly: check it again with `faults = byzantine`"
        );
    }

    // With clocks, a step cannot be taken at another time, so the plan is all that can be kept.
    let mut run = if repeated.experiment.clocks().is_some() {
        Run { notes: vec![Note::SameTimes], ..repeated }
    } else {
        let runner = NetworkRunner::new(&repeated.experiment)?;
        let (Followed { plan, skipped }, events) = runner.follow(trace, false);
        Run { notes: vec![Note::Followed { events, skipped }], ..runner.record(&plan) }
    };
    if let Some(followed) = &mut run.trace {
        followed.header.reproduce.clone_from(&trace.header.reproduce);
    }
    Ok(run)
}

/// Repeats a run in synchronous rounds, whose inputs and faults are read from its events.
fn in_rounds(catalogue: &Catalogue, question: Question, trace: &Trace) -> Result<Run> {
    let inputs = trace.events.iter().filter_map(|event| match &event.kind {
        EventKind::Input { value } => Some(value),
        _ => None,
    });
    let mut question = question.inputs(inputs).script(Script::of_rounds(trace, true));
    let has_losses = trace.header.model.faults.is_some_and(|faults| faults.losses);
    question.model.links = has_losses.then_some(Links::Lossy);
    run_once(&Experiment::new(catalogue, &question)?)
}

/// Returns what the header and the footer of any trace say of its question.
fn question_of(Trace { header, footer, .. }: &Trace) -> Result<Question, String> {
    let faults = header.model.faults.ok_or("it is the trace of an external program")?;
    let mut question = Question::new(header.n, header.f)
        .method(Method::Run)
        .faults(faults.process)
        .timing(header.model.timing);
    question.subject = crate::question::Subject {
        protocol: Some(header.protocol.clone()),
        values: Some(Values::Names(header.values.clone())),
        set: header.settings.clone(),
        mutant: header.mutant.clone(),
        commander: header.special.as_ref().map(|special| Process(special.process)),
        rounds: (header.rounds > 0 || header.time.is_none()).then_some(header.rounds.into()),
        require: footer.requirements.iter().map(|requirement| requirement.name.clone()).collect(),
        seed: Some(header.seed),
        ..question.subject
    };
    question.labels.names.clone_from(&header.names);

    let protection = Some(&header.model.protection).filter(|name| !name.is_empty());
    question.model.protect = protection.map(|name| name.parse()).transpose()?;
    question.model.max_flips = (header.time.is_some() && faults.flips).then_some(1.into());
    Ok(question)
}

/// Repeats a run on a network, whose model and plan are in the header of its trace.
fn on_network(
    catalogue: &Catalogue,
    mut question: Question,
    header: &Header,
    time: &TimingAssumptions,
) -> Result<Run> {
    let descriptor = &find_protocol(catalogue, &question)?.descriptor;
    // A trace counts all processes, but a question leaves out those in other roles.
    question.group.n = question.group.n.map(|n| n.saturating_sub(descriptor.nonmembers()));
    let has_single_input = descriptor.one_input && time.plan.inputs.iter().any(Option::is_some);
    let inputs = time.plan.inputs.iter().filter(|input| input.is_some() || !has_single_input);
    let mut question =
        question.inputs(inputs.map(|input| input.as_deref().unwrap_or("-"))).links(time.links);

    let TimingAssumptions { fifo, no_duplicates, lossy_disks, restarts, delay_ticks, gst, .. } =
        *time;
    let reorder = descriptor.fifo && !fifo;
    let queue_self_messages = time.queues_self_messages;
    question.model =
        Model { fifo, reorder, no_duplicates, queue_self_messages, lossy_disks, ..question.model };
    question.model.clocks = time.clocks.map(quorate_kernel::ClockModel::declared);
    question.script.push(Event::Delay { min: delay_ticks, max: delay_ticks });
    for request in &time.plan.extra_requests {
        question
            .script
            .push(read_event("request", request, &mut read_id).map_err(Error::question)?);
    }

    // No key of a single run says who may restart, so that is taken from the trace.
    let mut experiment = Experiment::new(catalogue, &question)?;
    if let Some(mut network) = experiment.network.clone() {
        network.model.restarts = restarts;
        for (role, saved) in network.model.roles.0.iter_mut().zip(&header.roles) {
            role.restarts = saved.restarts;
        }
        experiment = experiment.with_network(Some(network))?;
    }

    let runner = NetworkRunner::new(&experiment)?;
    let mut plan = RunPlan { gst, requests: Vec::new(), ..runner.plan()? };
    plan.load_record(&time.plan, experiment.everyone().n).map_err(Error::question)?;

    // The trace has only the number and the time of a request. Its content follows from the inputs.
    let possible = runner.instance.requests(&plan.inputs, &plan.twins);
    for &(number, at, process) in &time.plan.requests {
        let Some(request) = possible
            .iter()
            .find(|request| request.number == number && request.process.0 == process)
        else {
            refuse!("its plan has a request {number} that does not exist");
        };
        plan.requests.push(ScheduledRequest { at, ..*request });
    }
    Ok(runner.record(&plan))
}

/// Returns the first field in which two JSON values differ, as each of them has it.
fn differing_parts(before: &Json, now: &Json) -> (String, String) {
    match (before, now) {
        (Json::Object(old), Json::Object(new)) => {
            // Events of different kinds differ in most fields, and the kind tells most.
            let mut keys =
                ["event"].into_iter().chain(old.keys().chain(new.keys()).map(|key| &**key));
            if let Some(key) = keys.find(|key| before[key] != now[key]) {
                let (was, is) = differing_parts(&before[key], &now[key]);
                return (format!("{key} {was}"), format!("{key} {is}"));
            }
        }
        (Json::Array(old), Json::Array(new)) if old.len() == new.len() => {
            let is_compound = |value: &Json| value.is_array() || value.is_object();
            let changed = old.iter().zip(new).find(|(was, is)| was != is);
            if let Some((was, is)) = changed.filter(|(was, _)| is_compound(was)) {
                return differing_parts(was, is);
            }
        }
        _ => {}
    }

    let shown = |value: &Json| quorate_files::excerpt(&value.to_string()).into_owned();
    (shown(before), shown(now))
}

/// Describes the first event in which two traces differ. How a lie was chosen does not count.
pub(crate) fn difference(before: &Trace, now: &Trace) -> Option<String> {
    let plain = |event: &quorate_trace::Event| {
        let mut event = event.clone();
        if let EventKind::Send { lie_index, .. } = &mut event.kind {
            *lie_index = None;
        }
        event
    };

    for (saved, repeated) in before.events.iter().zip(&now.events) {
        if plain(saved) != plain(repeated) {
            let (was, is) = differing_parts(&json!(plain(saved)), &json!(plain(repeated)));
            return Some(format!(
                "event {} at p{} had {was}, and now has {is}",
                saved.i, saved.process
            ));
        }
    }

    let had = before.events.len();
    let has = now.events.len();
    (had != has).then(|| format!("it has {had} events and the run now has {has}"))
}
