//! The events of a run, recorded for space-time diagrams.

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use crate::random::Seed;
use crate::request_and_fault_plan::{OutageKind, RequestAndFaultPlan};
use crate::workload::PolledOffsets;

/// An event at one node, with its virtual time.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct NodeTraceEvent {
    /// The virtual time at which the event occurred, in microseconds. In the outcome of a run it is
    /// relative to the start of the client workload, and 0 for earlier events.
    pub at: u64,
    /// The index of the node at which the event occurred.
    pub node: usize,
    /// What happened at the node in this event, such as a send, a receipt or a crash.
    pub kind: NodeTraceEventKind,
}

/// The kind of an event at a node.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NodeTraceEventKind {
    /// Trace event: the node receives a client request, given as a text summary.
    Request(String),
    /// Trace event: the node sends a response to a client, given as a text summary.
    Response(String),
    /// Trace event: the node sends a message to another. Holds the receiver's index and a text
    /// summary of the message.
    Sent(usize, String),
    /// Trace event: the node receives a message from another. Holds the index of the send event.
    Received(usize),
    /// Trace event: a message to the node is lost. Holds the index of the send event.
    Lost(usize),
    /// Trace event: the node is paused for this many microseconds.
    Paused(u64),
    /// Trace event: the node crashes.
    Crashed,
    /// Trace event: the node restarts after a crash.
    Started,
}

/// Returns the events that a valid plan tells without any node: the requests at their earliest
/// times, and the outages.
#[must_use]
pub fn planned_events(plan: &RequestAndFaultPlan) -> Vec<NodeTraceEvent> {
    let mut events = Vec::new();
    for request in &plan.requests {
        let body = plan.workload.request(Seed(plan.seed), request.number, &PolledOffsets::new());
        // The offsets of a poll depend on the replies before it.
        let text = if body["type"] == "poll" { "poll".into() } else { summarise_body(&body) };
        let (at, node) = (request.at, request.client % plan.nodes);
        events.push(NodeTraceEvent { at, node, kind: NodeTraceEventKind::Request(text) });
    }
    for outage in &plan.outages {
        let mut add = |at, kind| events.push(NodeTraceEvent { at, node: outage.node, kind });
        if outage.kind == OutageKind::Pause {
            add(outage.from, NodeTraceEventKind::Paused(outage.until - outage.from));
        } else {
            add(outage.from, NodeTraceEventKind::Crashed);
            add(outage.until, NodeTraceEventKind::Started);
        }
    }
    events.sort_by_key(|event| event.at);
    events
}

/// Summarises a message body as its type and field values, without the message IDs.
pub(crate) fn summarise_body(body: &Json) -> String {
    let fields = body.as_object().into_iter().flatten();
    let values = fields.filter(|(name, _)| !["type", "msg_id", "in_reply_to"].contains(&&***name));
    let values: Vec<String> = values.map(|(_, value)| value.to_string()).collect();
    format!("{} {}", body["type"].as_str().unwrap_or("?"), values.join(" ")).trim_end().into()
}
