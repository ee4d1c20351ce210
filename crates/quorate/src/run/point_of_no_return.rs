//! `run --point-of-no-return`: finds the last event before which a violation could still be
//! avoided.
//!
//! The run is re-executed with only the faults before a given event. In message passing, several
//! continuations are tried, with different delays for the messages in flight. The point of no
//! return is the last event for which some continuation has no violation.

use quorate_trace::{Event, EventKind, Trace};

use crate::input::option_parsers::{read_ticks, ticks_text};
use crate::input::question::Question;
use crate::report::point_of_no_return::PointOfNoReturn;
use crate::report::{EventTime, VerificationReport};
use quorate_cli::command_error::CommandError;
use quorate_cli::text::plural;

/// The maximum number of fault events in a run that is searched for the point after which its
/// violation is unavoidable.
const FAULTS_MAX: usize = 200;
/// The maximum number of fault-free continuations of a run that are tried from each fault event, to
/// see whether a violation can still be avoided.
const CONTINUATIONS: u64 = 8;
/// The limit on the total number of fault-free continuations tried over all fault events of a
/// violating run.
const RUNS_MAX: u64 = 400;

/// Returns the last fault event of a violating run before which the violation could still be
/// avoided, if there is one. The options in `question` must script the whole run, and `execute`
/// runs such options.
pub(crate) fn find_point_of_no_return(
    question: &Question,
    report: &VerificationReport,
    execute: &dyn Fn(Question) -> Result<VerificationReport, CommandError>,
) -> Result<Option<PointOfNoReturn>, CommandError> {
    let (Some(trace), Some(violation)) = (&report.trace, report.decisive_violation()) else {
        return Ok(None);
    };
    let mut faults: Vec<u32> = Vec::new();
    let _ = retain_faults(question, &mut |text| {
        faults.extend(fault_event_index(trace, text));
        true
    });
    faults.sort_unstable();
    faults.dedup();
    if faults.len() > FAULTS_MAX {
        return Err(CommandError::usage(format!(
            "the run has {}: the point of no return is looked for among at most {FAULTS_MAX}",
            plural(faults.len() as u128, "fault")
        )));
    }
    let tried = match report.is_timed {
        true => CONTINUATIONS.min(RUNS_MAX / faults.len().max(1) as u64),
        false => 1,
    };
    for event in faults.into_iter().rev() {
        let avoids_violation = |number: u64| {
            let continued = continuation(question, trace, event, number);
            execute(continued).is_ok_and(|rerun| {
                let is_violated =
                    rerun.requirements.iter().any(|line| line.is_violated(violation.name));
                !is_violated && (!report.is_timed || has_same_prefix(&rerun, trace, event))
            })
        };
        if (0..tried).any(avoids_violation) {
            let after = match tried {
                1 => "it breaks even if nothing else fails".into(),
                _ => format!("it breaks in {tried} continuations in which nothing else fails"),
            };
            let text = format!(
                "Point of no return: event {event}, {}. Before it, {} could still hold. After it, \
                 {after}.",
                event_time(&trace.events[event as usize]).text(),
                violation.name
            );
            return Ok(Some(PointOfNoReturn { event, text }));
        }
    }
    Ok(None)
}

/// Returns the options for a run with the same events before `event` and no faults from then on. If
/// `number` is 0, timers that never fired still do not; otherwise they fire as the protocol sets
/// them.
fn continuation(question: &Question, trace: &Trace, event: u32, number: u64) -> Question {
    let mut next = retain_faults(question, &mut |text| {
        fault_event_index(trace, text).is_none_or(|at| at < event)
    });
    if trace.header.time.is_none() {
        return next;
    }
    next.until = None;
    if number > 0 {
        next.seed = Some(number);
        next.timeout.retain(|text| !text.ends_with("=never"));
    }
    let now = trace.events[event as usize].at.unwrap_or(0);
    let in_flight = question.message.iter().filter_map(|text| {
        let (id, sent) = (text.split_once('=')?.0, send_index(trace, text)?);
        let has_ended = fault_event_index(trace, text).is_some_and(|at| at < event);
        let since = now.saturating_sub(trace.events[sent as usize].at.unwrap_or(0));
        // Any delays will do, as long as the delivery order differs between continuations.
        let later = (u64::from(sent) * 7919 * (number + 1)) % 9973;
        (sent < event && !has_ended).then(|| format!("{id}={}", ticks_text(since + 1 + later)))
    });
    next.message.extend(in_flight);
    next
}

/// Returns true if `rerun` has the same events before `event` as `trace`.
fn has_same_prefix(rerun: &VerificationReport, trace: &Trace, event: u32) -> bool {
    let prefix = |trace: &Trace| {
        let events = trace.events.iter().take(event as usize);
        events.map(|event| (event.process, event.at, event.kind.clone())).collect::<Vec<_>>()
    };
    rerun.trace.as_ref().is_some_and(|rerun| prefix(rerun) == prefix(trace))
}

fn event_time(event: &Event) -> EventTime {
    event.at.map_or(EventTime::Round(event.round.into()), EventTime::Ticks)
}

/// Returns a copy of the run's options with only the scripted faults for which `keeps` returns
/// true.
fn retain_faults(question: &Question, keeps: &mut dyn FnMut(&str) -> bool) -> Question {
    let mut question = question.clone();
    for all in [
        &mut question.crash,
        &mut question.lie,
        &mut question.omit,
        &mut question.flip,
        &mut question.partition,
        &mut question.pause,
        &mut question.clock,
        &mut question.message,
    ] {
        all.retain(|text| keeps(text));
    }
    question.omit_receive.retain(|text| keeps(&as_send_omission(text)));
    // Keep a restart only if its crash is kept: a restart is not a fault by itself.
    let who = |text: &str| text.split('@').next().map(String::from);
    let mut crashed: Vec<Option<String>> = question.crash.iter().map(|text| who(text)).collect();
    question.restart.retain(|text| {
        let crash = crashed.iter().position(|one| *one == who(text));
        crash.map(|at| crashed.swap_remove(at)).is_some()
    });
    question
}

/// Rewrites a receive omission from the sender's side: `p1@2:p0` becomes `p0@2:p1`.
fn as_send_omission(text: &str) -> String {
    let parts = text.split_once('@').and_then(|(to, rest)| Some((to, rest.split_once(':')?)));
    parts.map_or_else(|| text.into(), |(to, (round, from))| format!("{from}@{round}:{to}"))
}

/// Returns the index of the send event of the message that an option such as `p0>p1#2=3ms` names.
fn send_index(trace: &Trace, text: &str) -> Option<u32> {
    let (link, rest) = text.split_once('#')?;
    let (from, to) = link.split_once('>')?;
    let number: usize = rest.split('=').next()?.parse().ok()?;
    let (from, to) = (parse_process(from)?, parse_process(to)?);
    let sent = |event: &&Event| event.process == from && receiver(event) == Some(to);
    trace.events.iter().filter(sent).nth(number).map(|event| event.i)
}

/// Returns the index of the first event at which a scripted fault is visible, if any. A scripted
/// delay becomes visible on delivery.
fn fault_event_index(trace: &Trace, text: &str) -> Option<u32> {
    if let Some(at) = send_index(trace, text) {
        let arrives =
            |event: &&Event| matches!(event.kind, EventKind::Receive { sent, .. } if sent == at);
        let takes_time = text.ends_with("ms") || text.ends_with("us");
        let arrival = trace.events.iter().find(arrives).filter(|_| takes_time);
        return Some(arrival.map_or(at, |event| event.i));
    }
    if text.contains('>') && text.contains('#') {
        return None;
    }
    let (who, rest) = text.split_once('@')?;
    let end = rest.find(|mark: char| !mark.is_ascii_alphanumeric()).unwrap_or(rest.len());
    let dot = rest[end..].starts_with('.') && !rest[end..].starts_with("..");
    let end = match dot {
        true => {
            let more = &rest[end + 1..];
            let len = more.find(|mark: char| !mark.is_ascii_alphanumeric()).unwrap_or(more.len());
            end + 1 + len
        }
        false => end,
    };
    let moment = &rest[..end];
    let Ok(round) = moment.parse::<u16>() else {
        let ticks = read_ticks(moment).ok()?;
        let since = || trace.events.iter().filter(|event| event.at >= Some(ticks));
        let shows = |event: &&Event| {
            is_fault(event) && parse_process(who).is_none_or(|process| process == event.process)
        };
        return since().find(shows).or_else(|| since().next()).map(|event| event.i);
    };
    let who = parse_process(who)?;
    // The name after the colon is the receiver: `p0@1:p2` is the message from p0 to p2.
    let to = rest[end..]
        .strip_prefix(':')
        .and_then(|to| parse_process(to.split(['=', '#', ',']).next()?));
    let mut events = trace.events.iter().filter(|event| event.round == round);
    let is_match = |event: &&Event| {
        event.process == who && (to.is_none() || receiver(event) == to || is_crash(event))
    };
    events.find(is_match).map(|event| event.i)
}

/// Returns true for a crash, bit flip, clock fault, pause or partition event.
fn is_fault(event: &Event) -> bool {
    let is_flip = matches!(event.kind, EventKind::Flip { .. } | EventKind::FlipRecord { .. });
    let is_clock = matches!(event.kind, EventKind::Step { .. } | EventKind::Drift { .. });
    is_crash(event)
        || is_flip
        || is_clock
        || matches!(event.kind, EventKind::Pause { .. } | EventKind::Cut { .. })
}

fn is_crash(event: &Event) -> bool {
    matches!(event.kind, EventKind::Crash { .. })
}

fn receiver(event: &Event) -> Option<u16> {
    match &event.kind {
        EventKind::Send { to, .. } | EventKind::Unsent { to, .. } => Some(*to),
        _ => None,
    }
}

fn parse_process(text: &str) -> Option<u16> {
    text.trim().strip_prefix('p')?.parse().ok()
}
