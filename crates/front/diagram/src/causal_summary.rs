//! Summarises the causal past of a violation in a few lines.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use quorate_trace::{Event, EventKind, RequirementVerdict, Trace};

use crate::atomic_steps::{AtomicStep, steps};
use crate::time_format::TimeFormat;
use crate::trace_index::{TraceIndex, is_violated};
use crate::{describe, text_fit};

/// The maximum number of lines in the summary of a violation's causal past.
const LINES_MAX: usize = 20;
/// The maximum number of characters shown of a stable-storage record.
const RECORD_MAX: usize = 48;
/// The number of preceding summary lines searched for an identical action of another process, so
/// that both share a line.
const MERGE_WINDOW: usize = 2;

/// One line of a causal summary: an action of one process, or the same action of several at about
/// the same time.
struct SummaryAction {
    time: u64,
    processes: Vec<u16>,
    /// The singular and plural forms of the verb that names the action, such as `stores` and
    /// `store`.
    verb: [&'static str; 2],
    /// The text that follows the verb in the description of the action, such as the records stored.
    text: String,
    /// The names of the protocol rules that fired in the action, and of any requirement that it
    /// violates.
    rule: String,
}

/// Summarises the steps that led to the violation in a timed run: writes to stable storage (with
/// their process and rule), crashes, restarts and the violating outputs. A step is listed only if
/// it contains, or happened before (in Lamport's sense), an event that shows the violation.
///
/// Returns at most the last 20 lines. The result is empty if the run is untimed or infinite, if no
/// output witnesses a violation, or if none of the steps stores anything.
pub fn causal_summary(trace: &Trace) -> Vec<String> {
    let scene = TraceIndex::new(trace);
    let output = |at: &usize| {
        matches!(scene.trace.events[*at].kind, EventKind::Output { .. } | EventKind::Decide { .. })
    };
    if scene.time.is_none() || scene.cycle_start().is_some() || !scene.witnesses.iter().any(output)
    {
        return Vec::new();
    }
    let causal_past = causal_past(&scene);
    let mut actions: Vec<SummaryAction> = Vec::new();
    let mut stores = false;
    for step in steps(&scene) {
        let reach = causal_past.get(&step.process).copied().unwrap_or(0);
        if step.events.iter().all(|(at, _)| *at >= reach) {
            continue;
        }
        stores |=
            step.events.iter().any(|(_, event)| matches!(event.kind, EventKind::Store { .. }));
        for action in actions_of(&scene, &step) {
            let near = actions.len().saturating_sub(MERGE_WINDOW);
            let same = |known: &&mut SummaryAction| {
                (known.verb, &known.text) == (action.verb, &action.text)
                    && known.rule == action.rule
                    && !known.processes.contains(&step.process)
            };
            match actions[near..].iter_mut().find(same) {
                Some(known) => known.processes.push(step.process),
                None => actions.push(action),
            }
        }
    }
    if stores { lines(&scene, &actions) } else { Vec::new() }
}

/// Returns the causal past of the witness events as a cut: for each process, the position after its
/// last event that happened before one of them.
fn causal_past(scene: &TraceIndex<'_>) -> BTreeMap<u16, usize> {
    let events = &scene.trace.events;
    let mut causal_past: BTreeMap<u16, usize> = BTreeMap::new();
    let mut open: Vec<usize> = scene.witnesses.iter().copied().collect();
    while let Some(at) = open.pop() {
        let process = events[at].process;
        let known = causal_past.get(&process).copied().unwrap_or(0);
        if at < known {
            continue;
        }
        causal_past.insert(process, at + 1);
        let own = events[known..=at].iter().filter(|event| event.process == process);
        open.extend(
            own.filter(|event| arrives(event)).filter_map(|event| scene.send_position(event)),
        );
    }
    causal_past
}

fn arrives(event: &Event) -> bool {
    matches!(event.kind, EventKind::Receive { .. } | EventKind::Duplicate { .. })
}

/// Returns the writes, crashes, restarts and violating outputs of a step.
fn actions_of(scene: &TraceIndex<'_>, step: &AtomicStep<'_>) -> Vec<SummaryAction> {
    let action = |verb, text: String, rule: String| SummaryAction {
        time: step.time,
        processes: alloc::vec![step.process],
        verb,
        text,
        rule,
    };
    let mut actions = Vec::new();
    for &(at, event) in &step.events {
        match &event.kind {
            EventKind::Store { records } => {
                let short =
                    |record: &String| text_fit::truncate(describe::payload(record), RECORD_MAX);
                let all: Vec<String> = records.iter().map(short).collect();
                actions.push(action(["stores", "store"], all.join("; "), event.rules.join(", ")));
            }
            EventKind::Crash { .. } => {
                actions.push(action(["crashes", "crash"], String::new(), String::new()));
            }
            EventKind::Restart { records } => {
                let text = format!("with {}", describe::counted((*records).into(), "record"));
                actions.push(action(["restarts", "restart"], text, String::new()));
            }
            EventKind::Output { value } | EventKind::Decide { value }
                if scene.witnesses.contains(&at) =>
            {
                let decides = matches!(event.kind, EventKind::Decide { .. });
                // The text of an output needs no verb.
                let verb = if decides { ["decides", "decide"] } else { [""; 2] };
                let text = text_fit::truncate(value, RECORD_MAX);
                let rules = event.rules.iter().cloned();
                let violated = format!("violates {}", violated(scene, event));
                let all: Vec<String> = rules.chain([violated]).collect();
                actions.push(action(verb, text, all.join(", ")));
            }
            _ => {}
        }
    }
    actions
}

/// Returns the names of the requirements whose violation the event witnesses.
fn violated(scene: &TraceIndex<'_>, event: &Event) -> String {
    let shows =
        |result: &&RequirementVerdict| is_violated(result) && result.events.contains(&event.i);
    let all = scene.trace.footer.requirements.iter().filter(shows);
    all.map(|result| result.name.as_str()).collect::<Vec<&str>>().join(", ")
}

fn lines(scene: &TraceIndex<'_>, actions: &[SummaryAction]) -> Vec<String> {
    let clock =
        TimeFormat::from_header(&scene.trace.header).for_run_length(scene.last_event_time());
    let skipped = match actions.len() {
        all if all > LINES_MAX => all - LINES_MAX + 1,
        _ => 0,
    };
    let rows = actions[skipped..].iter().map(|action| {
        let mut who = action.processes.clone();
        who.sort_unstable();
        let verb = action.verb[usize::from(who.len() > 1)];
        let done = format!("{verb} {}", action.text).trim().to_string();
        [clock.axis_label(action.time), describe::names(who), done, action.rule.clone()]
    });
    let rows: Vec<[String; 4]> = rows.collect();
    let width = |column: usize| rows.iter().map(|row| row[column].chars().count()).max();
    let [times, names, texts] = [0, 1, 2].map(|column| width(column).unwrap_or(0));
    let formatted = rows.iter().map(|[time, who, done, rule]| {
        let text = format!("{time:>times$}  {who:<names$}  {done:<texts$}  {rule}");
        text.trim_end().to_string()
    });
    let before = (skipped > 0).then(|| {
        format!("{}  ({} before)", " ".repeat(times), describe::counted(skipped as u64, "step"))
    });
    before.into_iter().chain(formatted).collect()
}
