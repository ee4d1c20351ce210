//! `run --point-of-no-return`: the last moment from which a run could still end well.
//!
//! The run is made again with what failed before an event, and nothing fails after it. On a network
//! the messages on their way then arrive at other times, in several continuations. The last event
//! before which one of them ends well is the point of no return.

use quorate_trace::{Event, Trace, What};

use crate::input::question::Question;
use crate::input::reading::{read_ticks, ticks_text};
use crate::report::turning::Turning;
use crate::report::{Report, When};
use quorate_cli::failure::Failure;
use quorate_cli::text::plural;

/// The most faults of a run that are taken away one by one.
const FAULTS_MAX: usize = 200;
/// The continuations from one event.
const CONTINUATIONS: u64 = 8;
/// The most runs that are made, if there are many events to continue from.
const RUNS_MAX: u64 = 400;

/// Finds it for a run that breaks a requirement, if it has one. `words` say all that decides the
/// run, and `make` makes a run from words.
pub(crate) fn turning(
    words: &Question,
    report: &Report,
    make: &dyn Fn(Question) -> Result<Report, Failure>,
) -> Result<Option<Turning>, Failure> {
    let (Some(trace), Some(broken)) = (&report.trace, report.decisive()) else { return Ok(None) };
    let mut faults: Vec<u32> = Vec::new();
    let _ = kept(words, &mut |text| {
        faults.extend(place(trace, text));
        true
    });
    faults.sort_unstable();
    faults.dedup();
    if faults.len() > FAULTS_MAX {
        return Err(Failure::usage(format!(
            "the run has {}: the point of no return is looked for among at most {FAULTS_MAX}",
            plural(faults.len() as u128, "fault")
        )));
    }
    let tried = match report.in_time {
        true => CONTINUATIONS.min(RUNS_MAX / faults.len().max(1) as u64),
        false => 1,
    };
    for event in faults.into_iter().rev() {
        let ends_well = |number: u64| {
            let continued = continuation(words, trace, event, number);
            make(continued).is_ok_and(|made| {
                let is_broken = made.requirements.iter().any(|line| line.is_violated(broken.name));
                !is_broken && (!report.in_time || has_past(&made, trace, event))
            })
        };
        if (0..tried).any(ends_well) {
            let after = match tried {
                1 => "it breaks even if nothing else fails".into(),
                _ => format!("it breaks in {tried} continuations in which nothing else fails"),
            };
            let text = format!(
                "Point of no return: event {event}, {}. Before it, {} could still hold. After it, \
                 {after}.",
                when(&trace.events[event as usize]).text(),
                broken.name
            );
            return Ok(Some(Turning { event, text }));
        }
    }
    Ok(None)
}

/// The words of a run with the same events before this one, in which nothing fails from there on.
/// In the first continuation timers that never went off stay silent, and in the others all do as
/// the protocol sets them.
fn continuation(words: &Question, trace: &Trace, event: u32, number: u64) -> Question {
    let mut next = kept(words, &mut |text| place(trace, text).is_none_or(|at| at < event));
    if trace.header.time.is_none() {
        return next;
    }
    next.until = None;
    if number > 0 {
        next.seed = Some(number);
        next.timeout.retain(|text| !text.ends_with("=never"));
    }
    let now = trace.events[event as usize].at.unwrap_or(0);
    let on_their_way = words.message.iter().filter_map(|text| {
        let (letter, sent) = (text.split_once('=')?.0, sent_at(trace, text)?);
        let has_ended = place(trace, text).is_some_and(|at| at < event);
        let since = now.saturating_sub(trace.events[sent as usize].at.unwrap_or(0));
        // Any order will do, as long as it is another one each time.
        let later = (u64::from(sent) * 7919 * (number + 1)) % 9973;
        (sent < event && !has_ended).then(|| format!("{letter}={}", ticks_text(since + 1 + later)))
    });
    next.message.extend(on_their_way);
    next
}

/// True if the events of a run before this one are those of the trace.
fn has_past(made: &Report, trace: &Trace, event: u32) -> bool {
    let past = |trace: &Trace| {
        let events = trace.events.iter().take(event as usize);
        events.map(|event| (event.process, event.at, event.what.clone())).collect::<Vec<_>>()
    };
    made.trace.as_ref().is_some_and(|made| past(made) == past(trace))
}

fn when(event: &Event) -> When {
    event.at.map_or(When::Round(event.round.into()), When::Ticks)
}

/// The words with those faults alone of which `keeps` says so.
fn kept(words: &Question, keeps: &mut dyn FnMut(&str) -> bool) -> Question {
    let mut words = words.clone();
    for all in [
        &mut words.crash,
        &mut words.lie,
        &mut words.omit,
        &mut words.flip,
        &mut words.partition,
        &mut words.pause,
        &mut words.clock,
        &mut words.message,
    ] {
        all.retain(|text| keeps(text));
    }
    words.miss.retain(|text| keeps(&sent(text)));
    // Who crashes and comes back does both or neither: to come back is no fault.
    let who = |text: &str| text.split('@').next().map(String::from);
    let mut crashed: Vec<Option<String>> = words.crash.iter().map(|text| who(text)).collect();
    words.restart.retain(|text| {
        let crash = crashed.iter().position(|one| *one == who(text));
        crash.map(|at| crashed.swap_remove(at)).is_some()
    });
    words
}

/// A message that a process misses, from the side of its sender: `p0@2:p1` for `p1@2:p0`.
fn sent(text: &str) -> String {
    let parts = text.split_once('@').and_then(|(to, rest)| Some((to, rest.split_once(':')?)));
    parts.map_or_else(|| text.into(), |(to, (round, from))| format!("{from}@{round}:{to}"))
}

/// The index of the event that sends the message of such a text: `p0>p1#2=3ms`.
fn sent_at(trace: &Trace, text: &str) -> Option<u32> {
    let (link, rest) = text.split_once('#')?;
    let (from, to) = link.split_once('>')?;
    let number: usize = rest.split('=').next()?.parse().ok()?;
    let (from, to) = (process(from)?, process(to)?);
    let sent = |event: &&Event| event.process == from && receiver(event) == Some(to);
    trace.events.iter().filter(sent).nth(number).map(|event| event.i)
}

/// The index of the event at which a fault shows first; none if it never does. The time that a
/// message takes shows when it arrives.
fn place(trace: &Trace, text: &str) -> Option<u32> {
    if let Some(at) = sent_at(trace, text) {
        let arrives =
            |event: &&Event| matches!(event.what, What::Receive { sent, .. } if sent == at);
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
            is_fault(event) && process(who).is_none_or(|process| process == event.process)
        };
        return since().find(shows).or_else(|| since().next()).map(|event| event.i);
    };
    let who = process(who)?;
    // A letter is named by its other end: p0@1:p2 is what p0 sends to p2.
    let to =
        rest[end..].strip_prefix(':').and_then(|to| process(to.split(['=', '#', ',']).next()?));
    let mut events = trace.events.iter().filter(|event| event.round == round);
    let is_it = |event: &&Event| {
        event.process == who && (to.is_none() || receiver(event) == to || is_crash(event))
    };
    events.find(is_it).map(|event| event.i)
}

/// True if a fault of a process or a link begins.
fn is_fault(event: &Event) -> bool {
    let is_flip = matches!(event.what, What::Flip { .. } | What::FlipRecord { .. });
    let is_clock = matches!(event.what, What::Step { .. } | What::Drift { .. });
    is_crash(event)
        || is_flip
        || is_clock
        || matches!(event.what, What::Pause { .. } | What::Cut { .. })
}

fn is_crash(event: &Event) -> bool {
    matches!(event.what, What::Crash { .. })
}

fn receiver(event: &Event) -> Option<u16> {
    match &event.what {
        What::Send { to, .. } | What::Unsent { to, .. } => Some(*to),
        _ => None,
    }
}

fn process(text: &str) -> Option<u16> {
    text.trim().strip_prefix('p')?.parse().ok()
}
