//! The bounds that the plan chooses where a question gives none.

use quorate_checker::network::SearchScope;
use quorate_kernel::{Faults, Group, Inputs, ProofBounds, Timing};

use crate::engine::NetworkRunner;
use crate::error::Result;
use crate::experiment::Experiment;
use crate::question::{Bounds, Max, Question};
use crate::script::{Event, Strategy};

/// The highest bound on rounds beside any restarts or timeouts, unless one is given.
const USUAL_ROUNDS: u16 = 2;

/// Returns the experiment of another question, unless the protocol refuses it.
pub(super) fn valid(asked: &Experiment, question: Question) -> Option<Experiment> {
    asked.with(question).ok().filter(|experiment| experiment.requirements().is_ok())
}

/// Returns a question that gives some bounds, with the defaults of the others.
pub(super) fn completed(asked: &Experiment) -> Result<Experiment> {
    let Question { bounds, search, files, .. } = &asked.question;
    let has_counts = bounds.max_timeouts.or(bounds.max_crashes).or(bounds.max_restarts).is_some();
    let is_timed_synchrony = asked.timing() == Timing::Synchronous && !asked.waits_for_messages();
    let bounds = match asked.model().map(|model| SearchScope::for_model(model, false)) {
        // A search that can be continued may be wide.
        Some(widest) if files.has_checkpoint() && !has_counts => Bounds {
            max_timeouts: widest.timeouts_max.map(Max::Count),
            max_crashes: Some(widest.crashes.into()),
            max_restarts: Some(widest.restarts.into()),
            ..bounds.clone()
        },
        // Rounds that are simulated with timers end by themselves. Under synchrony a timeout is an
        // ordinary step, so a search without any would hardly begin.
        _ if has_counts || asked.descriptor.in_rounds || is_timed_synchrony => bounds.clone(),
        _ if search.undecided.is_some() => {
            Bounds { max_timeouts: None, max_lies: bounds.max_lies, ..declared(asked) }
        }
        _ => Bounds { max_lies: bounds.max_lies, ..declared(asked) },
    };
    let mut question = Question { bounds, ..asked.question.clone() };
    // The adapter of a library gets its last round as a parameter.
    let has_last_round =
        asked.capabilities.has_opaque_states() && question.subject.set.contains_key("rounds");
    if question.bounds.has_any() && !asked.descriptor.in_rounds && !has_last_round {
        question
            .subject
            .rounds
            .get_or_insert(USUAL_ROUNDS.min(asked.descriptor.proof.rounds).into());
    }
    asked.with(question)
}

/// Returns the bounds within which the protocol says that a search ends in seconds.
pub(super) fn declared(asked: &Experiment) -> Bounds {
    let (search, has_traitors) = (&asked.descriptor.search, asked.faults == Faults::Byzantine);
    let has_restarts = asked.model().is_some_and(|model| model.restarts) && !has_traitors;
    // With the usual one restart, a run has at most one crash more than those that last.
    let lasting = asked.model().map_or(0, |model| model.faulty_max);
    let crashes = asked.group.f.clamp(lasting, lasting + 1).clamp(1, 100);
    let crashes = has_restarts.then_some(Max::Count(crashes as u8));
    Bounds {
        max_timeouts: Some(search.timers.into()),
        max_lies: search.lies.filter(|_| has_traitors).map(Max::Count),
        max_crashes: asked.question.bounds.max_crashes.or(crashes),
        ..asked.question.bounds.clone()
    }
}

/// Returns the timing of a first search. What holds under asynchrony holds under partial synchrony,
/// and needs fewer states.
pub(super) fn first_timing(asked: &Experiment) -> Timing {
    if asked.timing() == Timing::Partial { Timing::Asynchronous } else { asked.timing() }
}

/// Returns the question with what it leaves open taken from the protocol's default search.
pub(super) fn narrowed(asked: &Experiment, timing: Timing, timeouts: u8) -> Result<Experiment> {
    let (search, Group { n, f }) = (&asked.descriptor.search, asked.group);
    let mut narrow = asked.question.clone().timing(timing);
    narrow.bounds = Bounds { max_timeouts: Some(timeouts.into()), ..declared(asked) };
    narrow.subject.rounds = search.rounds.map(Max::Count);
    narrow.model.links = narrow.model.links.or(search.links);
    if asked.inputs.is_none() {
        for (key, value) in search.settings {
            narrow.subject.set.entry((*key).into()).or_insert((*value).into());
        }
        if let Some(inputs) = declared_inputs(asked) {
            narrow = narrow.inputs(inputs);
            // One vector of inputs proves nothing, so late requests are left to the random runs.
            narrow.model.requests_first = true;
        }
    }
    let has_one_traitor = asked.faults == Faults::Byzantine && f == 1;
    if search.only_last_is_byzantine && has_one_traitor && asked.traitors.is_empty() {
        narrow.script.push(Event::Traitor { process: n - 1, strategy: Strategy::Worst });
    }
    let mut narrow = asked.with(narrow)?;
    if search.links.is_none() {
        narrow.unclaimed = asked.unclaimed;
    }
    Ok(narrow)
}

/// Returns the input of each process in the protocol's default search, if that names any.
fn declared_inputs(asked: &Experiment) -> Option<Vec<&'static str>> {
    let inputs = asked.descriptor.search.inputs.split_terminator(',');
    let last = inputs.clone().next_back()?;
    Some(inputs.chain(std::iter::repeat(last)).take(asked.everyone().size()).collect())
}

/// Returns the question with these bounds for what it leaves open.
pub(super) fn within(asked: &Experiment, bounds: ProofBounds) -> Option<Experiment> {
    let ProofBounds {
        rounds,
        timeouts,
        restarts,
        retries: _,
        lies,
        any_traitor,
        proposers,
        settings,
    } = bounds;
    let max = |count: Option<u8>| count.map_or(Max::Any, Max::Count);
    let (mut question, has_traitors) =
        (asked.question.clone().rounds(rounds), asked.faults == Faults::Byzantine);
    let has_restarts = asked.model()?.restarts && !has_traitors;
    question.bounds = Bounds {
        max_timeouts: Some(max(timeouts)),
        max_crashes: has_restarts.then_some(Max::Any),
        max_restarts: Some(if has_restarts { max(restarts) } else { Max::Count(0) }),
        max_lies: lies.filter(|_| has_traitors).map(Max::Count),
        ..Bounds::default()
    };
    for (key, value) in settings {
        question.subject.set.entry((*key).into()).or_insert((*value).into());
    }
    question = with_proposers(asked, question, proposers).ok()?;
    let is_last = asked.descriptor.search.only_last_is_byzantine;
    if (is_last || !any_traitor) && has_traitors && asked.group.f == 1 && asked.traitors.is_empty()
    {
        let process = if is_last { asked.group.n - 1 } else { 0 };
        question.script.push(Event::Traitor { process, strategy: Strategy::Worst });
    }
    let mut narrow = asked.with(question).ok()?;
    narrow.unclaimed = asked.unclaimed;
    Some(narrow)
}

/// Returns a question in which so many processes get an input, in turn 0 and 1, unless the one that
/// was asked says which do.
pub(super) fn with_proposers(
    asked: &Experiment,
    question: Question,
    proposers: Option<u16>,
) -> Result<Question> {
    let all_propose = asked.input_kinds().iter().all(|kind| *kind == Inputs::Values);
    let is_open = all_propose && asked.inputs.is_none() && !asked.has_requests();
    let Some(count) = proposers.filter(|_| is_open) else { return Ok(question) };
    // A process without an input is one whose request has not come yet.
    let is_late = NetworkRunner::new(asked)?.instance.plan_generator.late_requests;
    let input = |who: u16| {
        if who < count || !is_late {
            asked.names.values[usize::from(who % 2)].as_str()
        } else {
            "-"
        }
    };
    let declared =
        declared_inputs(asked).filter(|all| count >= asked.group.n && !all.contains(&"-"));
    Ok(question.inputs(declared.unwrap_or_else(|| (0..asked.everyone().n).map(input).collect())))
}

/// Returns the question with each single parameter changed, within small bounds.
pub(super) fn with_one_parameter_changed(asked: &Experiment) -> impl Iterator<Item = Experiment> {
    let is_open = |key: &str| asked.is_open() && !asked.question.subject.set.contains_key(key);
    let ranges = asked.descriptor.ranges.iter().filter(move |(key, _)| is_open(key));
    let bounds = ProofBounds { proposers: Some(2), ..ProofBounds::USUAL };
    ranges
        .flat_map(|(key, values)| values.iter().map(|value| asked.question.clone().set(key, value)))
        .filter_map(move |question| within(&asked.with(question).ok()?, bounds))
}
