//! Finds the last event of a run before which its violation could still be avoided.
//!
//! The run is made again with only the faults before an event. On a network several continuations
//! are tried, with different delays of the messages in flight.

use std::collections::BTreeSet;

use quorate_trace::{EventKind, Trace};
use serde::Serialize;

use crate::engine::run_once;
use crate::error::{Result, refuse};
use crate::question::Question;
use crate::run::Run;
use crate::script::{Event, Message, Moment, NEVER, Which};

/// The maximum number of fault events in a run that is searched for the point after which its
/// violation is unavoidable.
const FAULTS_MAX: usize = 200;

/// The maximum number of fault-free continuations of a run that are tried from each fault event, to
/// see whether a violation can still be avoided.
const CONTINUATIONS: u64 = 8;

/// The limit on the total number of fault-free continuations tried over all fault events of a
/// violating run.
const RUNS_MAX: u64 = 400;

/// The fault of a run after which its violation cannot be avoided.
#[derive(Clone, Debug, Serialize)]
pub struct PointOfNoReturn {
    /// The index of its event in the trace.
    pub event: u32,
    /// A sentence that says so.
    pub text: String,
}

impl Run {
    /// Returns the last fault before which the requirement `name` could still have held.
    ///
    /// # Errors
    /// If the run has too many faults.
    pub fn point_of_no_return(&self, name: &str) -> Result<Option<PointOfNoReturn>> {
        let Some(trace) = self.trace.as_ref().filter(|_| self.violates(name)) else {
            return Ok(None);
        };
        let mut question = self.question()?;
        let traitors = trace.header.faulty.iter().filter(|it| it.kind == "traitor");
        question.script.extend(traitors.map(|it| Event::Faulty { process: it.process }));
        let faults: BTreeSet<u32> =
            question.script.iter().filter_map(|it| first_effect(trace, it)).collect();
        if faults.len() > FAULTS_MAX {
            refuse!(
                "the run has {} faults: the point of no return is looked for among at most \
                    {FAULTS_MAX}",
                faults.len()
            );
        }
        let tried = if self.plan.is_some() {
            CONTINUATIONS.min(RUNS_MAX / faults.len().max(1) as u64)
        } else {
            1
        };
        let avoids = |event, number| {
            let again = self
                .experiment
                .with(continuation(&question, trace, event, number))
                .and_then(|it| run_once(&it));
            let has_prefix =
                |other: Trace| other.events.starts_with(&trace.events[..event as usize]);
            again.is_ok_and(|run| {
                !run.violates(name) && (run.plan.is_none() || run.trace.is_some_and(has_prefix))
            })
        };
        let found =
            faults.into_iter().rfind(|event| (0..tried).any(|number| avoids(*event, number)));
        Ok(found.map(|event| {
            let when = moment_of(&trace.events[event as usize]).phrase();
            let after = if tried == 1 {
                "even if".into()
            } else {
                format!("in {tried} continuations in which")
            };
            let text = format!(
                "Point of no return: event {event}, {when}. Before it, {name} could still hold. \
                 After it, it breaks {after} nothing else fails."
            );
            PointOfNoReturn { event, text }
        }))
    }
}

/// Returns the run with the same events before `event`, and no faults from then on. Only in
/// number 0
/// do the timers stay off that never fired.
fn continuation(question: &Question, trace: &Trace, event: u32, number: u64) -> Question {
    let (mut next, mut down) = (question.clone(), BTreeSet::new());
    let time_of = |index: u32| trace.events[index as usize].at.unwrap_or(0);
    next.script.events.retain_mut(|one| {
        let is_before = first_effect(trace, one).is_none_or(|index| index < event);
        match one {
            Event::Until(_) | Event::Cycle(_) => false,
            Event::Timeout { ticks: NEVER, .. } => number == 0,
            Event::Crash { process, .. } if is_before => down.insert(*process),
            Event::Restart { process, .. } => down.remove(process),
            Event::Deliver { message, delays } if !is_before => {
                let Some(sent) = send_of(trace, *message).filter(|sent| *sent < event) else {
                    return false;
                };
                // Any delays will do, as long as the order differs between continuations.
                let later = (u64::from(sent) * 7919 * (number + 1)) % 9973;
                *delays = vec![time_of(event).saturating_sub(time_of(sent)) + 1 + later];
                true
            }
            _ => is_before,
        }
    });
    if number > 0 { next.seed(number) } else { next }
}

fn moment_of(event: &quorate_trace::Event) -> Moment {
    event.at.map_or(Moment::Round(event.round), Moment::Time)
}

/// Returns the index of the event at which a message is sent or left out.
fn send_of(trace: &Trace, message: Message) -> Option<u32> {
    let mut link = trace.events.iter().filter(|event| {
        event.process == message.from
            && matches!(event.kind, EventKind::Send { to,
            .. } | EventKind::Unsent { to, .. } if to == message.to)
    });
    let event = match message.which {
        Which::Number(number) => link.nth(number as usize),
        Which::Round(round) => link.find(|event| event.round == round),
        Which::Added(at) => link.find(|event| event.at >= Some(at)),
    };
    event.map(|event| event.i)
}

/// Returns the index of the first event at which a fault shows. A delay shows on delivery.
fn first_effect(trace: &Trace, fault: &Event) -> Option<u32> {
    use EventKind::{Crash, Cut, Drift, Flip, FlipRecord, Pause, Receive, Send};
    if let Some(message) = fault.message() {
        let index = send_of(trace, message)?;
        let arrival =
            trace.events.iter().find(|it| matches!(it.kind, Receive { sent, .. } if sent == index));
        return Some(
            arrival.filter(|_| matches!(fault, Event::Deliver { .. })).map_or(index, |it| it.i),
        );
    }
    let (moment, who) = (fault.moment()?, *fault.processes().first()?);
    let shows = |event: &&quorate_trace::Event| match (fault, &event.kind) {
        (Event::Partition { from: Some(_), .. }, Cut { .. }) => true,
        (Event::Crash { .. }, Crash { .. })
        | (Event::Pause { .. }, Pause { .. })
        | (Event::ClockStep { .. }, EventKind::Step { .. })
        | (Event::ClockDrift { .. }, Drift { .. })
        | (Event::Flip { .. }, Flip { .. } | FlipRecord { .. } | Send { flipped: Some(_), .. }) => {
            event.process == who
        }
        _ => false,
    };
    trace.events.iter().filter(|event| moment_of(event) >= moment).find(shows).map(|event| event.i)
}
