//! The simulated clients: each talks to one node and has at most one request outstanding.
//!
//! Client k talks to node k mod n. Only a node's first client initialises it and makes the final
//! reads.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use super::{
    CLIENT_DELAY, Client, MaelstromSimulation, RETRY_INTERVAL, START_TIMEOUT, ScheduledEvent,
    SimulationPhase,
};
use crate::big_integers;
use crate::diagram_events::{NodeTraceEventKind, summarise_body};
use crate::interruption::Interruption;
use crate::node_process::NodeProcess;
use crate::workload::outcome::{CompletedRequest, RequestOutcome};
use crate::workload::{Workload, acknowledged_offsets, advance_offsets, event, malformed, poll};

/// The pause after a final poll that has returned nothing, in microseconds.
const POLL_INTERVAL: u64 = 200_000;

impl MaelstromSimulation<'_> {
    /// Sends each node its `init` message and, for the broadcast workload, the `topology`.
    pub(super) fn initialise_nodes(&mut self) -> Result<(), Interruption> {
        let all: Vec<Json> = (0..self.plan.nodes).map(|at| self.init(at)).collect();
        self.request_all(|at| all[at].clone())?;
        if let Some(topology) = self.topology() {
            self.request_all(|_| topology.clone())?;
        }
        if let Some(message) =
            self.completed.iter().find_map(|request| malformed(self.plan.workload, request))
        {
            return Err(message.into());
        }
        let Some(silent) = self.completed.iter().find(|one| one.reply().is_none()) else {
            return Ok(());
        };
        let (at, request) = (silent.node, silent.body["type"].as_str().unwrap_or_default());
        Err(format!(
            "n{at} does not answer `{request}`. It must print `{request}_ok` with `in_reply_to` \
             on one line, and flush its output{}",
            self.nodes[at].as_ref().map(NodeProcess::stderr_tail).unwrap_or_default()
        )
        .into())
    }

    /// For `lin-kv`, waits until a read is served or `START_TIMEOUT` has passed, because the
    /// nodes may have to elect a leader first.
    pub(super) fn await_service(&mut self) -> Result<(), Interruption> {
        let end = self.now + START_TIMEOUT;
        while self.plan.workload == Workload::LinKv && self.now < end {
            self.completed.clear();
            self.request_all(|_| json!({"type": "read", "key": 0}))?;
            if self.completed.iter().any(|one| one.outcome.is_served()) {
                break;
            }
            self.idle(RETRY_INTERVAL)?;
        }
        Ok(())
    }

    pub(super) fn init(&self, at: usize) -> Json {
        let names: Vec<String> = (0..self.plan.nodes).map(|at| format!("n{at}")).collect();
        json!({"type": "init", "node_id": names[at], "node_ids": names})
    }

    /// Returns the `topology` message, which arranges the nodes in a grid; `None` unless the
    /// workload is broadcast.
    pub(super) fn topology(&self) -> Option<Json> {
        let n = self.plan.nodes;
        let width = (n - 1).isqrt() + 1;
        let neighbours = |at: usize| {
            let is_adjacent = |to: &usize| {
                (at / width).abs_diff(to / width) + (at % width).abs_diff(to % width) == 1
            };
            (format!("n{at}"), (0..n).filter(is_adjacent).map(|to| format!("n{to}")).collect())
        };
        let grid: BTreeMap<String, Vec<String>> = (0..n).map(neighbours).collect();
        let is_wanted = self.plan.workload == Workload::Broadcast;
        is_wanted.then(|| json!({"type": "topology", "topology": grid}))
    }

    /// Sends one request to each node, and waits until all are answered or time out.
    pub(super) fn request_all(
        &mut self,
        request: impl Fn(usize) -> Json,
    ) -> Result<(), Interruption> {
        (0..self.plan.nodes).for_each(|at| self.send_request(at, request(at)));
        while self.clients.iter().any(|client| client.pending.is_some()) {
            self.step(self.now + RETRY_INTERVAL)?;
        }
        Ok(())
    }

    /// Wraps `body` in a message from a client to its node, with a fresh `msg_id`.
    pub(super) fn envelope(&mut self, client: usize, mut body: Json) -> Json {
        self.count += 1;
        body["msg_id"] = self.count.into();
        let node = self.node_of(client);
        json!({"src": format!("c{client}"), "dest": format!("n{node}"), "body": body})
    }

    pub(super) fn node_of(&self, client: usize) -> usize {
        client % self.plan.nodes
    }

    /// Returns the clients of a node.
    pub(super) fn clients_of(&self, node: usize) -> impl Iterator<Item = usize> + use<> {
        (node..self.clients.len()).step_by(self.plan.nodes)
    }

    fn send_request(&mut self, client: usize, body: Json) {
        self.record_history(client, &body, None);
        let message = self.envelope(client, body.clone());
        let id = self.count;
        let timeout =
            if body["type"] == "init" { START_TIMEOUT } else { self.plan.workload.timeout() };
        self.clients[client].pending = Some((id, body));
        self.push(CLIENT_DELAY, ScheduledEvent::Deliver(self.node_of(client), message, None));
        self.push(timeout, ScheduledEvent::Timeout(client));
        self.clients[client].timeout = (self.now + timeout, self.count);
    }

    /// Sends a client's next request, or schedules it if it is not yet due. Does nothing while the
    /// client awaits a reply or its node is crashed.
    pub(super) fn next_request(&mut self, client: usize) {
        if self.clients[client].pending.is_some() || self.nodes[self.node_of(client)].is_none() {
            return;
        }
        let now = self.elapsed();
        let own = &mut self.clients[client];
        let Some(request) = own.requests.front().copied() else { return };
        if request.at > now {
            return self.push(request.at - now, ScheduledEvent::NextRequest(client));
        }
        own.requests.pop_front();
        own.request = request.number;
        let body = self.plan.workload.request(self.seed, request.number, &own.polled);
        self.record_event(self.node_of(client), NodeTraceEventKind::Request(summarise_body(&body)));
        self.send_request(client, body);
    }

    pub(super) fn receive_reply(&mut self, client: usize, body: Json) {
        let is_reply = |(id, _): &(u64, Json)| body["in_reply_to"] == *id;
        if self.clients[client].pending.as_ref().is_some_and(is_reply) {
            advance_offsets(&mut self.clients[client].polled, &body);
            if self.phase != SimulationPhase::Start {
                self.record_event(
                    self.node_of(client),
                    NodeTraceEventKind::Response(summarise_body(&body)),
                );
            }
            self.complete_request(client, RequestOutcome::from_reply(body));
        }
    }

    /// Completes a client's pending request, if any, with `answer`. In the workload phase, also
    /// schedules its next one.
    pub(super) fn complete_request(&mut self, client: usize, answer: RequestOutcome) {
        let Some((_, body)) = self.clients[client].pending.take() else { return };
        self.queue.remove(&self.clients[client].timeout);
        self.record_history(client, &body, Some(&answer));
        if answer == RequestOutcome::Unknown && self.phase != SimulationPhase::Start {
            self.clients[client].process += self.clients.len();
        }
        if self.phase == SimulationPhase::Load {
            self.push(0, ScheduledEvent::NextRequest(client));
        }
        let (node, is_final) = (self.node_of(client), self.phase == SimulationPhase::End);
        self.completed.push(CompletedRequest { node, body, outcome: answer, is_final });
    }

    /// Appends the invocation of a request to the history, or its completion if `answer` is given.
    /// Requests during initialisation are not recorded.
    fn record_history(&mut self, client: usize, body: &Json, answer: Option<&RequestOutcome>) {
        let mut event = event(self.plan.workload, body, answer);
        event["process"] = self.clients[client].process.into();
        event["node"] = format!("n{}", self.node_of(client)).into();
        match self.phase {
            SimulationPhase::Start => return,
            SimulationPhase::Load => event["number"] = self.clients[client].request.into(),
            SimulationPhase::End => event["final?"] = true.into(),
        }
        self.history.extend([&big_integers::write(&event), "\n"]);
    }

    /// Waits for the nodes to recover, and then makes the final reads, if the workload has any.
    ///
    /// Each node is asked once, as in Maelstrom. Asking again after a wrong answer would pass a
    /// node whose reads can be stale at any time.
    pub(super) fn final_reads(&mut self) -> Result<(), Interruption> {
        if self.plan.workload == Workload::Kafka {
            self.idle(self.plan.recovery)?;
            self.final_polls()?;
        } else if self.plan.workload.has_final_read() {
            self.idle(self.plan.recovery)?;
            self.request_all(|_| json!({"type": "read"}))?;
        }
        Ok(())
    }

    /// Polls the logs from start to end. A poll may return any number of messages, even none. So,
    /// as in Maelstrom, the clients go on for a while if they lack a message that was acknowledged.
    fn final_polls(&mut self) -> Result<(), Interruption> {
        self.clients.iter_mut().for_each(|client| client.polled.clear());
        let acknowledged = acknowledged_offsets(&self.completed);
        let is_behind = |client: &Client| {
            acknowledged.iter().any(|(key, offset)| client.polled.get(key) < Some(offset))
        };
        let end = self.now + self.plan.recovery;

        // Each further poll needs at least one more message, unless a node invents messages.
        let (mut before, mut advances) = (Vec::new(), 0);
        while advances <= self.plan.requests.len() {
            let firsts = &self.clients[..self.plan.nodes];
            let requests: Vec<Json> = firsts.iter().map(|client| poll(&client.polled)).collect();
            if requests != before {
                advances += 1;
            } else if self.now < end && firsts.iter().any(is_behind) {
                self.idle(POLL_INTERVAL)?;
            } else {
                break;
            }
            self.request_all(|node| requests[node].clone())?;
            before = requests;
        }
        Ok(())
    }
}
