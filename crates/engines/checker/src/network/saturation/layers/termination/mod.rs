//! Proves that consensus terminates, for a fixed group and any number of ballots (decision 0078).
//!
//! No protocol terminates in every run (Fischer, Lynch, Paterson 1985), so the theorem has a
//! condition. After any history of faults the network *settles*: at most f processes stay down, and
//! each new message arrives once. In the *turn* of a process, only its timers fire, and only when
//! no message is in flight. The theorem is that a process with an input decides in its turn, and
//! that one without an input does once another has decided.
//!
//! The proof needs no order of steps by ballots, only handlers that copy and compare ballots:
//!
//! 1. `lists.rs` has all states that each part of a process can have, and all their steps.
//! 2. `progress.rs` shows that messages end, and that the ballots of a process rise. So a turn that
//!    never ends has a point from which all new ballots are above all others, if there are any.
//! 3. `turn.rs` shows that every turn from such a point leads to a decision.
//!
//! `lasso.rs` looks for a real run in which some process never decides. `rotation` proves
//! another theorem, for protocols whose leaders change from round to round.

mod lasso;
mod lists;
mod parts;
mod progress;
mod rotation;
mod rules;
mod turn;

use quorate_kernel::{Message, Process, Value};

use self::lasso::LassoSearch;
use self::lists::Lists;
use self::parts::{MAIN_PART, Parts};
use self::turn::{Alarm, Cast, Setback, TRIES_MAX, Turn};
use super::generalised;
use super::numbering::for_display;
use super::random_runs::Sample;
use super::report::Interruption;
use super::system::{Blueprint, Datum, Local, System};
use crate::network::protocol::ProcessEvent;
use crate::network::question::ballots::BallotFindings;
use crate::network::question::findings::{SaturationStats, SearchFindings};
use crate::network::question::scope::sets_up_to;
use crate::network::question::termination::{
    Stall, StallKind, Termination, TerminationObstacle, TerminationOptions,
};
use crate::network::saturation::Question;
use crate::network::saturation::items::{ItemId, NOTHING};
use crate::network::saturation::limits::Work;
use crate::{SearchProgress, StopReason};

/// The search for a bound on the ballots gets half as much again as the proof may take, because it
/// has more states, and at least this, about four seconds. The theorem stands without a bound.
const BOUND_WORK: u64 = 200_000_000;

/// Why a step of the proof has no result.
enum Failure {
    Stopped(StopReason),
    Obstacle(TerminationObstacle),
    /// The division into parts has changed, so the lists must begin again.
    NewParts,
    /// A stimulus touches more parts than it was given, so its rules must be computed again.
    TouchesMore,
}

impl From<StopReason> for Failure {
    fn from(reason: StopReason) -> Self {
        Self::Stopped(reason)
    }
}

impl From<TerminationObstacle> for Failure {
    fn from(obstacle: TerminationObstacle) -> Self {
        Self::Obstacle(obstacle)
    }
}

/// Translates the failures of the random runs, whose processes are whole.
impl From<Interruption> for Failure {
    fn from(interruption: Interruption) -> Self {
        match interruption {
            Interruption::Stopped(reason) => Self::Stopped(reason),
            _ => TerminationObstacle::HidesBallot.into(),
        }
    }
}

type Result<T> = std::result::Result<T, Failure>;

/// Returns the most processes that may stay down.
fn lasting_crashes(question: &Question<'_>) -> u16 {
    let silent = question.initial_configs.iter().map(|config| config.crash_stop.len() as u16).max();
    let crashing = question.scope.faulty_max.min(question.scope.crashes.into());
    crashing.max(silent.unwrap_or(0))
}

fn blueprint<'q>(question: &'q Question<'q>) -> Blueprint<'q> {
    Blueprint { question, served: 0, invariants: 0, lasting: 0, division: None, entries: u16::MAX }
}

/// Returns a proof of termination, or the reason why there is none.
pub(crate) fn prove(
    asked: &Question<'_>,
    options: TerminationOptions,
    progress: &SearchProgress,
) -> SearchFindings {
    // A message to oneself that travels like any other may still arrive at once.
    let question = generalised(asked, false, true);
    let system = System::in_current_ballot(blueprint(&question), Work::new(asked, progress));
    system.graph.interner.annotations.set_hypothetical(false);

    let mut lists = Lists::new(Parts::new(system));
    let mut findings = SearchFindings::default();
    let mut stats = SaturationStats::default();
    let mut termination = None;
    match prove_by_turns(&mut lists, options.seed) {
        Ok((proved, states)) => {
            let no_panic = if lists.has_panic { 0 } else { asked.implicit_requirements() };
            stats.holding = 1 << options.requirement | no_panic;
            findings.tested = stats.holding;
            findings.explored.states = states as u64;
            findings.fired_rules = lists.fired_rules;
            termination = Some(proved);
        }
        Err(Failure::Obstacle(obstacle)) => termination = Some(Termination::Refused(obstacle)),
        Err(Failure::Stopped(reason)) => findings.stopped = Some(reason),
        Err(Failure::NewParts | Failure::TouchesMore) => unreachable!("the lists react to those"),
    }

    stats.work = lists.parts.system.graph.work.done;
    let ballots = BallotFindings { termination, queues_self_messages: true, ..Default::default() };
    SearchFindings { saturation: Some(stats), ballots: Some(ballots), ..findings }
}

/// Returns a proof of termination for a leader that rotates, or the reason why there is none.
pub(crate) fn prove_by_rotation(
    asked: &Question<'_>,
    options: TerminationOptions,
    progress: &SearchProgress,
) -> SearchFindings {
    // A message to oneself that travels like any other may still arrive at once.
    let question = generalised(asked, false, true);
    let system = System::in_current_ballot(blueprint(&question), Work::new(asked, progress));
    system.graph.interner.annotations.set_hypothetical(false);
    let attempt = rotation::prove(system, options.first_leader, lasting_crashes(&question));

    let mut findings = SearchFindings::default();
    let mut stats = SaturationStats { work: attempt.work, ..Default::default() };
    let mut termination = None;
    match attempt.states {
        // No step of the proof panics. But it has no early message, so that proves nothing else.
        Ok(states) => {
            stats.holding = 1 << options.requirement;
            findings.tested = stats.holding;
            findings.explored.states = states as u64;
            findings.fired_rules = attempt.fired_rules;
            termination = Some(Termination::ProvedByRotation);
        }
        Err(Failure::Obstacle(obstacle)) => termination = Some(Termination::Refused(obstacle)),
        Err(Failure::Stopped(reason)) => findings.stopped = Some(reason),
        Err(Failure::NewParts | Failure::TouchesMore) => unreachable!("its processes are whole"),
    }

    let ballots = BallotFindings { termination, queues_self_messages: true, ..Default::default() };
    SearchFindings { saturation: Some(stats), ballots: Some(ballots), ..findings }
}

/// Looks for real runs that violate termination. The findings have the shortest first.
pub(crate) fn find_stalls(
    asked: &Question<'_>,
    options: TerminationOptions,
    progress: &SearchProgress,
) -> SearchFindings {
    let real = System::real(blueprint(asked), Work::new(asked, progress));
    let mut search = LassoSearch { real, has_gst: options.has_gst };
    let counterexamples = search.find(options.requirement, options.seed);

    let stats = SaturationStats { work: search.real.graph.work.done, ..Default::default() };
    SearchFindings { counterexamples, saturation: Some(stats), ..Default::default() }
}

/// Returns the proof, and the number of its states.
fn prove_by_turns(lists: &mut Lists<'_>, seed: u64) -> Result<(Termination, usize)> {
    // Lists without an end would only use up the work, so some random runs look for those first.
    let question = lists.parts.system.blueprint.question;
    let work = lists.parts.system.graph.work.clone();
    let mut sample = Sample::new(System::real(blueprint(question), work));
    sample.make_runs(seed)?;
    lists.parts.system.graph.work.done = sample.real.graph.work.done;
    if !sample.overfull.is_empty() || sample.real.has_endless_table() {
        return Err(TerminationObstacle::KeepsManyBallots.into());
    }

    lists.saturate()?;
    if lists.parts.system.graph.interner.is_truncated.get() {
        return Err(StopReason::EnumerationLimit.into());
    }
    check_sample(lists, &sample)?;
    check_progress(lists)?;

    let casts = casts(question)?;
    let mut states = lists.state_count();
    for cast in &casts {
        let (alarm, count) = Turn::search(lists, cast)?;
        if let Some(alarm) = alarm {
            return Err(TerminationObstacle::Stalls(describe(lists, cast, &alarm)).into());
        }
        states += count;
    }

    // A finished proof must not be lost for lack of work or time.
    let work = &mut lists.parts.system.graph.work;
    work.max = work.done.saturating_add(BOUND_WORK.max((work.max / 2).saturating_mul(3)));
    let has_bound = casts.iter().all(|cast| matches!(Turn::has_bound(lists, cast), Ok(true)));
    let ballots_max = has_bound.then_some(TRIES_MAX);
    Ok((Termination::Proved { ballots_max }, states))
}

/// Fails if a state of a random run with real ballots has a part that the lists lack. That can only
/// take a proof away, and guards against a handler that depends on more than the order of ballots.
fn check_sample(lists: &mut Lists<'_>, sample: &Sample<'_>) -> Result<()> {
    // Those runs go on after a panic, from a state that no rule leads to.
    if lists.has_panic {
        return Ok(());
    }

    for (local, _) in sample.real.transitions.keys() {
        if sample.real.snapshot(*local).is_none() {
            continue;
        }
        let local_state = sample.real.local_state(*local).clone();
        let process = local_state.process;
        let node = lists.parts.intern_node(local_state);
        for part in 0..lists.parts.count() {
            let undecided = lists.parts.state_in(node, part, false)?;
            let decided = lists.parts.state_in(node, part, true)?;
            if !lists.is_reached(process, undecided) && !lists.is_reached(process, decided) {
                return Err(TerminationObstacle::LacksState.into());
            }
        }
    }
    Ok(())
}

/// Fails unless messages end, and the ballots of each process rise.
fn check_progress(lists: &mut Lists<'_>) -> Result<()> {
    let system = &mut lists.parts.system;
    if let Some(pattern) = lists.progress.drawing_message {
        return Err(TerminationObstacle::OpensOnMessage(text_of(system, pattern)).into());
    }
    if let Some(patterns) = lists.progress.endless_messages() {
        let texts = patterns.into_iter().map(|pattern| text_of(system, pattern)).collect();
        return Err(TerminationObstacle::EndlessMessages(texts).into());
    }

    for process in system.blueprint.question.group.processes() {
        if !lists.progress.do_ballots_rise(process) {
            return Err(TerminationObstacle::RepeatsBallots(process).into());
        }
    }
    Ok(())
}

/// Returns the text of a message of a pattern, whose ballots are numbered from 1.
fn text_of(system: &mut System<'_>, pattern: ItemId) -> String {
    let ballots = system.ballots(Datum::Item(pattern));
    let shown = system.renumber(Datum::Item(pattern), for_display(&ballots));
    let Some(ProcessEvent::Message { message, .. }) = system.message(shown) else {
        unreachable!("a pattern is a message")
    };
    message.label(&Value::marked)
}

/// Returns each set of processes that may stay up, with each of them as the leader. The small sets
/// come first, because their turns are short and the likeliest to stall.
fn casts(question: &Question<'_>) -> Result<Vec<Cast>> {
    let has_no_input = |config: usize, process: &Process| {
        question.initial_configs[config].requests[process.index()].1.is_empty()
    };
    let configs = || 0..question.initial_configs.len();

    let mut casts = Vec::new();
    for down in sets_up_to(question.group, lasting_crashes(question)) {
        let up =
            Vec::from_iter(question.group.processes().filter(|process| !down.contains(*process)));
        if !up.is_empty()
            && configs().any(|config| up.iter().all(|process| has_no_input(config, process)))
        {
            return Err(TerminationObstacle::NoInput(up).into());
        }

        for &leader in &up {
            casts.push(Cast { leader, up: up.clone(), informed: None });
            if configs().any(|config| has_no_input(config, &leader)) {
                let others = up.iter().filter(|process| **process != leader);
                casts.extend(others.map(|other| Cast {
                    leader,
                    up: up.clone(),
                    informed: Some(*other),
                }));
            }
        }
    }
    casts.sort_by_key(|cast| cast.up.len());
    Ok(casts)
}

/// Describes an alarm for its reader.
fn describe(lists: &mut Lists<'_>, cast: &Cast, alarm: &Alarm) -> Stall {
    let kind = match alarm.setback {
        Setback::Waits => StallKind::Waits,
        Setback::Repeats | Setback::TriesAgain => StallKind::Repeats,
    };

    let node = lists.parts.state(alarm.start).node;
    let variables = lists.parts.variables_of(MAIN_PART);
    let system = &mut lists.parts.system;
    let ballots = system.ballots_of_node(node);
    let node = system.renumbered_node(node, for_display(&ballots));
    let local = system.intern(Local { agent: cast.leader.0, node, inputs: NOTHING, is_new: false });
    Stall {
        kind,
        leader: cast.leader,
        up: cast.up.clone(),
        state: system.state_text(local, variables),
    }
}
