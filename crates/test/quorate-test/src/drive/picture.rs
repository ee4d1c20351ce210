//! The run of somebody's nodes as a trace, from which pictures are drawn.

use std::collections::{BTreeMap, BTreeSet};

use quorate_maelstrom::{Happened, Outcome};
use quorate_trace::{
    Closing, Event, Header, Judged, Model, Plan, SCHEMA, Time, Trace, VERSION, What,
};

use super::shown::{Shown, name};
use quorate_cli::text::TICKS_PER_MS;

/// Makes the trace of a run.
pub(super) fn trace(shown: &Shown<'_>) -> Trace {
    let (outcome, name) = (shown.outcome, name(shown.outcome.plan.workload));
    let over_at = outcome.moments.last().map_or(0, |moment| moment.at);
    let time = Time {
        ticks_per_ms: TICKS_PER_MS,
        delay_ticks: over_at,
        calm_from: over_at,
        over_at,
        round_ticks: None,
        links: "lossy".into(),
        fifo: false,
        once: false,
        restarts: true,
        forgetful: false,
        settled: true,
        plan: Plan::default(),
    };
    let header = Header {
        schema: SCHEMA.into(),
        version: VERSION,
        protocol: name.into(),
        problem: name.into(),
        n: outcome.plan.nodes as u16,
        f: 0,
        model: Model {
            timing: "asynchronous".into(),
            faults: String::new(),
            signed: false,
            protection: String::new(),
        },
        seed: outcome.plan.seed,
        build: env!("CARGO_PKG_VERSION").into(),
        rounds: 0,
        values: Vec::new(),
        settings: BTreeMap::new(),
        mutant: None,
        special: None,
        rules: Vec::new(),
        faulty: Vec::new(),
        reproduce: shown.reproduce.clone(),
        time: Some(time),
    };
    Trace { header, events: events(outcome), closing: closing(shown, name) }
}

fn events(outcome: &Outcome) -> Vec<Event> {
    // What arrives twice is a repetition from the second time on.
    let mut arrived = BTreeSet::new();
    let all = (0_u32..).zip(&outcome.moments);
    let event = |(i, moment): (u32, &quorate_maelstrom::Moment)| {
        let from = |sent: usize| outcome.moments.get(sent).map_or(0, |moment| moment.node as u16);
        let what = match &moment.what {
            Happened::Asked(request) => What::Request { request: request.clone(), number: i },
            Happened::Answered(value) => What::Output { value: value.clone() },
            Happened::Sent(to, message) => What::Send {
                to: *to as u16,
                message: message.clone(),
                should: None,
                word: None,
                flipped: None,
                count: 1,
                unasked: false,
            },
            Happened::Received(sent) if arrived.insert(*sent) => {
                What::Receive { from: from(*sent), sent: *sent as u32 }
            }
            Happened::Received(sent) => What::Again { from: from(*sent), sent: *sent as u32 },
            Happened::Lost(sent) => {
                What::Lost { from: from(*sent), sent: *sent as u32, cause: "link".into() }
            }
            Happened::Crashed => What::Crash { reached: Vec::new(), within: None, forgotten: 0 },
            Happened::Paused(ticks) => What::Pause { ticks: *ticks },
            Happened::Started => What::Restart { records: 0 },
        };
        let (at, process) = (Some(moment.at), moment.node as u16);
        Event { i, round: 0, at, process, copy: 0, what, rules: Vec::new() }
    };
    all.map(event).collect()
}

fn closing(shown: &Shown<'_>, name: &str) -> Closing {
    let (outcome, verdict) = (shown.outcome, shown.verdict());
    // Pictures name processes p0, p1 and so on.
    let says = outcome.wrong().map(ToString::to_string).unwrap_or_default();
    let because = (0..outcome.plan.nodes)
        .fold(says, |says, at| says.replace(&format!("n{at} "), &format!("p{at} ")));
    let judged = Judged {
        name: name.into(),
        text: "what clients were answered fits together".into(),
        verdict: verdict.word().into(),
        witnesses: Vec::new(),
        because,
        events: Vec::new(),
    };
    let is_sent = |moment: &&quorate_maelstrom::Moment| matches!(moment.what, Happened::Sent(..));
    Closing {
        verdict: verdict.word().into(),
        requirements: vec![judged],
        rounds: 0,
        messages: outcome.moments.iter().filter(is_sent).count() as u64,
        bits: outcome.bytes * 8,
        done_at: outcome.moments.last().map(|moment| moment.at),
    }
}
