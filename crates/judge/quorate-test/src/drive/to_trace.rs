//! Converts a run of Maelstrom nodes to a Quorate trace, from which diagrams are drawn.

use std::collections::{BTreeMap, BTreeSet};

use quorate_maelstrom::{NodeTraceEventKind, RunOutcome};
use quorate_trace::{
    Event, EventKind, Footer, Header, Links, LossCause, RequirementVerdict, RunPlanRecord, SCHEMA,
    Timing, TimingAssumptions, Trace, TraceModel, VERSION,
};

use super::report::{MaelstromRunReport, workload_name};
use quorate_terminal::text::TICKS_PER_MS;

/// Converts a run of Maelstrom nodes to a Quorate trace, from which space-time diagrams are drawn.
pub(super) fn trace(report: &MaelstromRunReport) -> Trace {
    let (outcome, name) = (&report.outcome, workload_name(report.outcome.plan.workload));
    let over_at = outcome.events.last().map_or(0, |entry| entry.at);
    let time = TimingAssumptions {
        ticks_per_ms: TICKS_PER_MS,
        delay_ticks: over_at,
        gst: over_at,
        end_time: over_at,
        round_ticks: None,
        links: Links::Lossy,
        fifo: false,
        no_duplicates: false,
        restarts: true,
        lossy_disks: false,
        clocks: None,
        queues_self_messages: false,
        complete: true,
        plan: RunPlanRecord::default(),
    };
    let header = Header {
        schema: SCHEMA.into(),
        version: VERSION,
        protocol: name.into(),
        problem: name.into(),
        n: outcome.plan.nodes as u16,
        f: 0,
        model: TraceModel {
            timing: Timing::Asynchronous,
            faults: None,
            signed: false,
            protection: String::new(),
        },
        seed: outcome.plan.seed,
        build: env!("CARGO_PKG_VERSION").into(),
        rounds: 0,
        values: Vec::new(),
        names: Vec::new(),
        roles: Vec::new(),
        observed: false,
        settings: BTreeMap::new(),
        mutant: None,
        special: None,
        rules: Vec::new(),
        faulty: Vec::new(),
        reproduce: report.reproduce.clone(),
        time: Some(time),
    };
    Trace { header, events: events(outcome), footer: footer(report, name) }
}

fn events(outcome: &RunOutcome) -> Vec<Event> {
    // The second and later deliveries of a message are recorded as duplicates.
    let mut arrived = BTreeSet::new();
    let all = (0_u32..).zip(&outcome.events);
    let event = |(i, entry): (u32, &quorate_maelstrom::NodeTraceEvent)| {
        let from = |sent: usize| outcome.events.get(sent).map_or(0, |entry| entry.node as u16);
        let kind = match &entry.kind {
            NodeTraceEventKind::Request(request) => {
                EventKind::Request { request: request.clone(), number: i }
            }
            NodeTraceEventKind::Response(value) => EventKind::Output { value: value.clone() },
            NodeTraceEventKind::Sent(to, message) => EventKind::Send {
                to: *to as u16,
                message: message.clone(),
                honest: None,
                lie_index: None,
                flipped: None,
                count: 1,
                spontaneous: false,
            },
            NodeTraceEventKind::Received(sent) if arrived.insert(*sent) => {
                EventKind::Receive { from: from(*sent), sent: *sent as u32 }
            }
            NodeTraceEventKind::Received(sent) => {
                EventKind::Duplicate { from: from(*sent), sent: *sent as u32 }
            }
            NodeTraceEventKind::Lost(sent) => {
                EventKind::Lost { from: from(*sent), sent: *sent as u32, cause: LossCause::Link }
            }
            NodeTraceEventKind::Crashed => {
                EventKind::Crash { reached: Vec::new(), within: None, forgotten: 0 }
            }
            NodeTraceEventKind::Paused(ticks) => EventKind::Pause { ticks: *ticks },
            NodeTraceEventKind::Started => EventKind::Restart { records: 0 },
        };
        let (at, process) = (Some(entry.at), entry.node as u16);
        Event {
            i,
            round: 0,
            at,
            clock: None,
            process,
            copy: 0,
            kind,
            rules: Vec::new(),
            drawing: Default::default(),
        }
    };
    all.map(event).collect()
}

fn footer(report: &MaelstromRunReport, name: &str) -> Footer {
    let (outcome, verdict) = (&report.outcome, report.verdict());
    // Diagrams name the processes p0, p1 and so on, instead of n0, n1.
    let explanation = outcome.violation().map(ToString::to_string).unwrap_or_default();
    let renamed = (0..outcome.plan.nodes).fold(explanation, |explanation, at| {
        explanation.replace(&format!("n{at} "), &format!("p{at} "))
    });
    let requirement = RequirementVerdict {
        name: name.into(),
        text: "the responses to clients satisfy the workload's guarantees".into(),
        verdict,
        witnesses: Vec::new(),
        because: renamed,
        events: Vec::new(),
        class: None,
        asks_if_reachable: false,
    };
    let is_sent = |entry: &&quorate_maelstrom::NodeTraceEvent| {
        matches!(entry.kind, NodeTraceEventKind::Sent(..))
    };
    Footer {
        verdict,
        requirements: vec![requirement],
        rounds: 0,
        messages: outcome.events.iter().filter(is_sent).count() as u64,
        bits: outcome.bytes * 8,
        done_at: outcome.events.last().map(|entry| entry.at),
    }
}
