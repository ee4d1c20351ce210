//! The steps that led to a violation, in few lines.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use quorate_trace::{Event, Judged, Trace, What};

use crate::clock::Clock;
use crate::scene::{Scene, is_violated};
use crate::steps::{Step, steps};
use crate::{fit, words};

/// The most lines.
const LINES_MAX: usize = 20;
/// The characters of a record that are shown.
const RECORD_MAX: usize = 48;
/// The number of last lines among which the same deed of another process is looked for.
const NEAR: usize = 2;

/// A deed of one process, or of several at about the same time.
struct Deed {
    time: u64,
    processes: Vec<u16>,
    /// The verb for one process and for several.
    verb: [&'static str; 2],
    /// The rest of the sentence.
    text: String,
    /// The rules of the protocol that fired, or the requirement that is violated.
    rule: String,
}

/// The steps that led to the violation in a run in time: records that were stored, by whom and by
/// which rule, and crashes. Only steps that can have had an influence are there: they happened
/// before at a process that shows the violation, or at one whose messages arrived there.
///
/// Empty if the run breaks nothing, has no times, or stores nothing; then its picture is short.
/// At most 20 lines, the last ones.
pub fn why(trace: &Trace) -> Vec<String> {
    let scene = Scene::new(trace);
    let output = |at: &usize| {
        matches!(scene.trace.events[*at].what, What::Output { .. } | What::Decide { .. })
    };
    if scene.time.is_none() || scene.circle().is_some() || !scene.guilty.iter().any(output) {
        return Vec::new();
    }
    let past = past(&scene);
    let mut deeds: Vec<Deed> = Vec::new();
    let mut stores = false;
    for step in steps(&scene) {
        let reach = past.get(&step.process).copied().unwrap_or(0);
        if step.events.iter().all(|(at, _)| *at >= reach) {
            continue;
        }
        stores |= step.events.iter().any(|(_, event)| matches!(event.what, What::Store { .. }));
        for deed in deeds_of(&scene, &step) {
            let near = deeds.len().saturating_sub(NEAR);
            let same = |known: &&mut Deed| {
                (known.verb, &known.text) == (deed.verb, &deed.text)
                    && known.rule == deed.rule
                    && !known.processes.contains(&step.process)
            };
            match deeds[near..].iter_mut().find(same) {
                Some(known) => known.processes.push(step.process),
                None => deeds.push(deed),
            }
        }
    }
    if stores { lines(&scene, &deeds) } else { Vec::new() }
}

/// For each process, the position after the last of its events that can have had an influence on
/// those that show the violation.
fn past(scene: &Scene<'_>) -> BTreeMap<u16, usize> {
    let events = &scene.trace.events;
    let mut past: BTreeMap<u16, usize> = BTreeMap::new();
    let mut open: Vec<usize> = scene.guilty.iter().copied().collect();
    while let Some(at) = open.pop() {
        let process = events[at].process;
        let known = past.get(&process).copied().unwrap_or(0);
        if at < known {
            continue;
        }
        past.insert(process, at + 1);
        let own = events[known..=at].iter().filter(|event| event.process == process);
        open.extend(own.filter(|event| arrives(event)).filter_map(|event| scene.source(event)));
    }
    past
}

fn arrives(event: &Event) -> bool {
    matches!(event.what, What::Receive { .. } | What::Again { .. })
}

/// The deeds of a step.
fn deeds_of(scene: &Scene<'_>, step: &Step<'_>) -> Vec<Deed> {
    let deed = |verb, text: String, rule: String| Deed {
        time: step.time,
        processes: alloc::vec![step.process],
        verb,
        text,
        rule,
    };
    let mut deeds = Vec::new();
    for &(at, event) in &step.events {
        match &event.what {
            What::Store { records } => {
                let short = |record: &String| fit::cut(words::said(record), RECORD_MAX);
                let all: Vec<String> = records.iter().map(short).collect();
                deeds.push(deed(["stores", "store"], all.join("; "), event.rules.join(", ")));
            }
            What::Crash { .. } => {
                deeds.push(deed(["crashes", "crash"], String::new(), String::new()));
            }
            What::Restart { records } => {
                let text = format!("again with {}", words::number((*records).into(), "record"));
                deeds.push(deed(["starts", "start"], text, String::new()));
            }
            What::Output { value } | What::Decide { value } if scene.guilty.contains(&at) => {
                let decides = matches!(event.what, What::Decide { .. });
                // An output is a sentence by itself.
                let verb = if decides { ["decides", "decide"] } else { [""; 2] };
                let text = fit::cut(value, RECORD_MAX);
                let rules = event.rules.iter().cloned();
                let violated = format!("violates {}", violated(scene, event));
                let all: Vec<String> = rules.chain([violated]).collect();
                deeds.push(deed(verb, text, all.join(", ")));
            }
            _ => {}
        }
    }
    deeds
}

/// The requirements whose violation an event shows.
fn violated(scene: &Scene<'_>, event: &Event) -> String {
    let shows = |judged: &&Judged| is_violated(judged) && judged.events.contains(&event.i);
    let all = scene.trace.closing.requirements.iter().filter(shows);
    all.map(|judged| judged.name.as_str()).collect::<Vec<&str>>().join(", ")
}

fn lines(scene: &Scene<'_>, deeds: &[Deed]) -> Vec<String> {
    let clock = Clock::of(&scene.trace.header).until(scene.last_at());
    let skipped = match deeds.len() {
        all if all > LINES_MAX => all - LINES_MAX + 1,
        _ => 0,
    };
    let rows = deeds[skipped..].iter().map(|deed| {
        let mut who = deed.processes.clone();
        who.sort_unstable();
        let verb = deed.verb[usize::from(who.len() > 1)];
        let done = format!("{verb} {}", deed.text).trim().to_string();
        [clock.margin(deed.time), words::names(who), done, deed.rule.clone()]
    });
    let rows: Vec<[String; 4]> = rows.collect();
    let width = |column: usize| rows.iter().map(|row| row[column].chars().count()).max();
    let [times, names, texts] = [0, 1, 2].map(|column| width(column).unwrap_or(0));
    let told = rows.iter().map(|[time, who, done, rule]| {
        let text = format!("{time:>times$}  {who:<names$}  {done:<texts$}  {rule}");
        text.trim_end().to_string()
    });
    let before = (skipped > 0).then(|| {
        format!("{}  ({} before)", " ".repeat(times), words::number(skipped as u64, "step"))
    });
    before.into_iter().chain(told).collect()
}
