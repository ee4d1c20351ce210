//! Manages the nodes of a run: injects their outages and routes their messages.

use serde_json::{Value as Json, json};

use super::{CLIENT_DELAY, MaelstromSimulation, ScheduledEvent, SimulationPhase};
use crate::diagram_events::{NodeTraceEventKind, summarise_body};
use crate::disk::NodeDisk;
use crate::node_process::NodeProcess;
use crate::request_and_fault_plan::{NodeOutage, OutageKind};
use crate::workload::outcome::RequestOutcome;

impl<'p> MaelstromSimulation<'p> {
    /// Starts the process of a node, on its previous disk or a new one.
    pub(super) fn spawn(&mut self, at: usize) -> Result<(), String> {
        let command = &self.program.command;
        let failed = |error| format!("{} cannot be started: {error}", command.join(" "));
        let disk = self.disks[at].take().map_or_else(NodeDisk::new, Ok).map_err(failed)?;
        let log = self.program.log.as_ref().map(|folder| folder.join(format!("n{at}.log")));
        self.nodes[at] = Some(NodeProcess::start(command, &disk, log.as_deref()).map_err(failed)?);
        self.disks[at] = Some(disk);
        Ok(())
    }

    fn outage(&self, at: usize) -> Option<&'p NodeOutage> {
        self.plan.outage(at, self.elapsed()).filter(|_| self.phase == SimulationPhase::Load)
    }

    /// Starts an outage. After a crash, the outcome of the node's pending client requests is
    /// unknown.
    pub(super) fn stop(&mut self, at: usize, kind: OutageKind) {
        if kind == OutageKind::Pause {
            let left = self.outage(at).map_or(0, |pause| pause.until - self.elapsed());
            self.record_event(at, NodeTraceEventKind::Paused(left));
            return self.nodes[at].iter_mut().for_each(NodeProcess::pause);
        }
        if self.nodes[at].take().is_some() {
            self.record_event(at, NodeTraceEventKind::Crashed);
            self.clients_of(at)
                .for_each(|client| self.complete_request(client, RequestOutcome::Unknown));
        }
        if kind == OutageKind::Wipe {
            self.disks[at] = None;
        }
    }

    /// Resumes or restarts a node, unless another outage still affects it.
    pub(super) fn restart(&mut self, at: usize) -> Result<(), String> {
        if self.outage(at).is_some() {
            return Ok(());
        }
        if let Some(node) = &mut self.nodes[at] {
            node.resume();
            return self.wait_until_idle(at, self.used_timers);
        }
        self.spawn(at)?;
        self.record_event(at, NodeTraceEventKind::Started);
        for init_message in [Some(self.init(at)), self.topology()].into_iter().flatten() {
            let message = self.envelope(at, init_message);
            self.deliver(at, &message)?;
        }
        self.clients_of(at).for_each(|client| self.push(0, ScheduledEvent::NextRequest(client)));
        Ok(())
    }

    /// Delivers a message, or drops it if its receiver is down. Delivery to a paused node is
    /// deferred.
    pub(super) fn arrive(
        &mut self,
        to: usize,
        message: Json,
        sent: Option<usize>,
    ) -> Result<(), String> {
        let is_up = self.nodes[to].is_some();
        if self.nodes[to].as_ref().is_some_and(|node| node.is_paused) {
            let left = self.outage(to).map_or(0, |pause| pause.until - self.elapsed());
            self.push(left, ScheduledEvent::Deliver(to, message, sent));
            return Ok(());
        }
        if let Some(sent) = sent {
            self.record_event(
                to,
                if is_up {
                    NodeTraceEventKind::Received(sent)
                } else {
                    NodeTraceEventKind::Lost(sent)
                },
            );
        }
        self.deliver(to, &message)
    }

    fn deliver(&mut self, to: usize, message: &Json) -> Result<(), String> {
        let Some(node) = &mut self.nodes[to] else { return Ok(()) };
        let text = message.to_string();
        node.send(&text);
        self.messages.extend([&text, "\n"]);
        self.wait_until_idle(to, self.used_timers && message["body"]["type"] != "init")
    }

    fn wait_until_idle(&mut self, at: usize, only_write: bool) -> Result<(), String> {
        let Some(node) = &mut self.nodes[at] else { return Ok(()) };
        let waited = node.wait_until_idle(only_write);
        self.used_timers |= node.never_sleeps;
        if !only_write && self.used_timers {
            // The startup time of a process does not count as virtual time.
            self.real_time_base = std::time::Instant::now();
        }
        // Route first: if the node has exited, an invalid output line is the more useful error.
        self.route(at)?;
        waited.map_err(|error| format!("n{at} {error}"))
    }

    /// Routes the messages that a node has printed. Returns whether there were any.
    pub(super) fn route(&mut self, from: usize) -> Result<bool, String> {
        let Some(node) = &mut self.nodes[from] else { return Ok(false) };
        let lines = node.take_lines().map_err(|error| format!("n{from} {error}"))?;
        for line in lines.lines().filter(|line| !line.trim().is_empty()) {
            let message: Json = serde_json::from_str(line).unwrap_or_default();
            let (Some(to), body @ Json::Object(_)) = (message["dest"].as_str(), &message["body"])
            else {
                return Err(format!(
                    "n{from} printed an invalid message: {line:.200} (a message has `src`, `dest` \
                     and `body`; use standard error for logs)"
                ));
            };
            let number = |kind: char, count: usize| {
                to.strip_prefix(kind)?.parse::<usize>().ok().filter(|at| *at < count)
            };
            if let Some(to) = number('n', self.plan.nodes) {
                self.bytes += line.len() as u64;
                self.send(from, to, message);
            } else if let Some(client) = number('c', self.clients.len()) {
                self.push(CLIENT_DELAY, ScheduledEvent::Reply(client, body.clone()));
            } else {
                let delay = self.seed.delay((from, to, summarise_body(body)));
                self.push(delay, ScheduledEvent::ServiceRequest(from, to.into(), body.clone()));
            }
        }
        Ok(!lines.is_empty())
    }

    pub(super) fn serve(
        &mut self,
        from: usize,
        service: String,
        body: &Json,
    ) -> Result<(), String> {
        let Some(mut answer) = self.services.handle(&service, from, body) else {
            return Err(format!("n{from} sends to `{service}`, which does not exist"));
        };
        answer["in_reply_to"] = body["msg_id"].clone();
        let message = json!({"src": service, "dest": format!("n{from}"), "body": answer});
        let delay = self.seed.delay((from, summarise_body(body)));
        self.push(delay, ScheduledEvent::Deliver(from, message, None));
        Ok(())
    }

    fn send(&mut self, from: usize, to: usize, message: Json) {
        let text = summarise_body(&message["body"]);
        let sent = self.events.len();
        self.record_event(from, NodeTraceEventKind::Sent(to, text));
        let delays = match from == to || self.phase != SimulationPhase::Load {
            true => vec![CLIENT_DELAY],
            false => self.links.delays(from, to, &message["body"]),
        };
        let is_partitioned = self.phase == SimulationPhase::Load
            && self.plan.is_partitioned(from, to, self.elapsed());
        if delays.is_empty() || is_partitioned {
            return self.record_event(to, NodeTraceEventKind::Lost(sent));
        }
        for delay in delays {
            self.push(delay, ScheduledEvent::Deliver(to, message.clone(), Some(sent)));
        }
    }
}
