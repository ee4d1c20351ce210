//! The clients of a run: each has one node, and one request at a time.
//!
//! Client k asks node k mod n. Only the first client of a node greets it and makes the last reads.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use super::{INTERVAL, Item, NEAR, Phase, Run, SETTLING};
use crate::moment::{Happened, spoken};
use crate::process::Node;
use crate::workload::answer::{Answer, Asked};
use crate::workload::{Workload, advance, event};

/// The time after which a client gives up, in microseconds.
const TIMEOUT: u64 = 1_000_000;

impl Run<'_> {
    /// Tells each node who it is, and who its neighbours are.
    pub(super) fn greet(&mut self) -> Result<(), String> {
        let all: Vec<Json> = (0..self.plan.nodes).map(|at| self.init(at)).collect();
        self.ask_all(|at| all[at].clone())?;
        if let Some(topology) = self.topology() {
            self.ask_all(|_| topology.clone())?;
        }
        let Some(silent) = self.asked.iter().find(|one| one.reply().is_none()) else {
            return Ok(());
        };
        let (at, request) = (silent.node, silent.body["type"].as_str().unwrap_or_default());
        Err(format!(
            "n{at} does not answer `{request}`. It must print `{request}_ok` with `in_reply_to` \
             on one line, and flush its output{}",
            self.nodes[at].as_ref().map(Node::last_errors).unwrap_or_default()
        ))
    }

    /// Waits until a store serves reads: its nodes may have to elect a leader first.
    pub(super) fn await_service(&mut self) -> Result<(), String> {
        let end = self.now + SETTLING;
        while self.plan.workload == Workload::LinKv && self.now < end {
            self.asked.clear();
            self.ask_all(|_| json!({"type": "read", "key": 0}))?;
            if self.asked.iter().any(|one| one.answer.is_served()) {
                break;
            }
            self.idle(INTERVAL)?;
        }
        Ok(())
    }

    pub(super) fn init(&self, at: usize) -> Json {
        let names: Vec<String> = (0..self.plan.nodes).map(|at| format!("n{at}")).collect();
        json!({"type": "init", "node_id": names[at], "node_ids": names})
    }

    /// The message that arranges the nodes of a broadcast in a grid.
    pub(super) fn topology(&self) -> Option<Json> {
        let n = self.plan.nodes;
        let width = (n - 1).isqrt() + 1;
        let neighbours = |at: usize| {
            let is_near = |to: &usize| {
                (at / width).abs_diff(to / width) + (at % width).abs_diff(to % width) == 1
            };
            (format!("n{at}"), (0..n).filter(is_near).map(|to| format!("n{to}")).collect())
        };
        let grid: BTreeMap<String, Vec<String>> = (0..n).map(neighbours).collect();
        let is_wanted = self.plan.workload == Workload::Broadcast;
        is_wanted.then(|| json!({"type": "topology", "topology": grid}))
    }

    /// Lets each client ask its node, and waits until all are answered or give up.
    pub(super) fn ask_all(&mut self, request: impl Fn(usize) -> Json) -> Result<(), String> {
        (0..self.plan.nodes).for_each(|at| self.ask(at, request(at)));
        while self.clients.iter().any(|client| client.open.is_some()) {
            self.step(self.now + INTERVAL)?;
        }
        Ok(())
    }

    /// Makes a message from a client to its node, with the next number.
    pub(super) fn envelop(&mut self, client: usize, mut body: Json) -> Json {
        self.count += 1;
        body["msg_id"] = self.count.into();
        let node = self.node_of(client);
        json!({"src": format!("c{client}"), "dest": format!("n{node}"), "body": body})
    }

    pub(super) fn node_of(&self, client: usize) -> usize {
        client % self.plan.nodes
    }

    /// The clients of a node.
    pub(super) fn clients_of(&self, node: usize) -> impl Iterator<Item = usize> + use<> {
        (node..self.clients.len()).step_by(self.plan.nodes)
    }

    fn ask(&mut self, client: usize, body: Json) {
        self.note(client, &body, None);
        let message = self.envelop(client, body.clone());
        let id = self.count;
        let timeout = if body["type"] == "init" { SETTLING } else { TIMEOUT };
        self.clients[client].open = Some((id, body));
        self.push(NEAR, Item::Deliver(self.node_of(client), message, None));
        self.push(timeout, Item::Expire(client, id));
    }

    /// Lets a client ask its next request, if it is time.
    pub(super) fn next(&mut self, client: usize) {
        if self.clients[client].open.is_some() || self.nodes[self.node_of(client)].is_none() {
            return;
        }
        let now = self.elapsed();
        let own = &mut self.clients[client];
        let Some(request) = own.requests.front().copied() else { return };
        if request.at > now {
            return self.push(request.at - now, Item::Ask(client));
        }
        own.requests.pop_front();
        own.request = request.number;
        let body = self.plan.workload.request(self.seed, request.number, &own.polled);
        self.happens(self.node_of(client), Happened::Asked(spoken(&body)));
        self.ask(client, body);
    }

    pub(super) fn hear(&mut self, client: usize, body: Json) {
        let is_this = |(id, _): &(u64, Json)| body["in_reply_to"] == *id;
        if self.clients[client].open.as_ref().is_some_and(is_this) {
            advance(&mut self.clients[client].polled, &body);
            if self.phase != Phase::Start {
                self.happens(self.node_of(client), Happened::Answered(spoken(&body)));
            }
            self.close(client, Answer::of(body));
        }
    }

    /// Ends a client's request, and lets it go on.
    pub(super) fn close(&mut self, client: usize, answer: Answer) {
        let Some((_, body)) = self.clients[client].open.take() else { return };
        self.note(client, &body, Some(&answer));
        if answer == Answer::Unknown && self.phase != Phase::Start {
            self.clients[client].process += self.clients.len();
        }
        if self.phase == Phase::Load {
            self.push(0, Item::Ask(client));
        }
        let (node, is_last) = (self.node_of(client), self.phase == Phase::End);
        self.asked.push(Asked { node, body, answer, is_last });
    }

    /// Adds the invocation of a request to the history, or its answer.
    fn note(&mut self, client: usize, body: &Json, answer: Option<&Answer>) {
        let mut event = event(self.plan.workload, body, answer);
        event["process"] = self.clients[client].process.into();
        event["node"] = format!("n{}", self.node_of(client)).into();
        match self.phase {
            Phase::Start => return,
            Phase::Load => event["number"] = self.clients[client].request.into(),
            Phase::End => event["final?"] = true.into(),
        }
        self.history.extend([&event.to_string(), "\n"]);
    }

    /// Makes the reads after the last fault. Logs are polled from their beginnings to their ends.
    pub(super) fn read_last(&mut self) -> Result<(), String> {
        self.clients.iter_mut().for_each(|client| client.polled.clear());
        let mut before = Vec::new();
        // Each poll that goes on has a message more, unless a node makes some up.
        for _ in 0..=self.plan.requests.len() {
            let firsts = self.clients.iter().take(self.plan.nodes);
            let requests: Vec<Json> =
                firsts.filter_map(|one| self.plan.workload.last_request(&one.polled)).collect();
            if requests == before {
                break;
            }
            self.ask_all(|node| requests[node].clone())?;
            before = requests;
        }
        Ok(())
    }
}
