//! Manages the nodes of a run: injects their outages and routes their messages.

use quorate_files::excerpt;
use quorate_history::StopReason;
use serde_json::{Value as Json, json};

use super::{CLIENT_DELAY, MaelstromSimulation, ScheduledEvent, SimulationPhase};
use crate::big_integers;
use crate::diagram_events::{NodeTraceEventKind, summarise_body};
use crate::disk::NodeDisk;
use crate::interruption::Interruption;
use crate::node_process::NodeProcess;
use crate::request_and_fault_plan::{NodeOutage, OutageKind};
use crate::services::SERVICE_NAMES;
use crate::working_folder::WorkingFolder;
use crate::workload::outcome::RequestOutcome;

/// The maximum length of the event queue, which holds mostly messages in flight.
const QUEUE_MAX: usize = 200_000;
const FLOOD: &str = "the nodes flood the network: 200,000 messages are on their way";

/// The most memory that a byte of a message takes, once the message is parsed and has been copied
/// for its receivers and its fault.
const MEMORY_PER_MESSAGE_BYTE: usize = 64;

/// Returns the number in a name such as `n3`, if it has this letter and is below `count`.
fn number(name: &str, letter: char, count: usize) -> Option<usize> {
    name.strip_prefix(letter)?.parse().ok().filter(|number| *number < count)
}

impl<'p> MaelstromSimulation<'p> {
    /// Starts the process of a node, on its previous disk or a new one.
    pub(super) fn spawn(&mut self, at: usize) -> Result<(), Interruption> {
        let (command, limits) = (&self.program.command, self.limits);
        let failed =
            |why: Interruption| why.about(&format!("{} cannot be started:", command.join(" ")));
        let folder = match &mut self.folder {
            Some(folder) => folder,
            none => none.insert(WorkingFolder::list(command, limits).map_err(failed)?),
        };
        let disk = match self.disks[at].take() {
            Some(disk) => disk,
            None => NodeDisk::new(folder, &limits).map_err(failed)?,
        };

        let log = self.program.log_file(at);
        let node =
            NodeProcess::start(&disk.command(folder, command), &disk, log.as_deref(), limits);
        self.nodes[at] = Some(node.map_err(|error| failed(error.into()))?);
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
    pub(super) fn restart(&mut self, at: usize) -> Result<(), Interruption> {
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
    ) -> Result<(), Interruption> {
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

    fn deliver(&mut self, to: usize, message: &Json) -> Result<(), Interruption> {
        let Some(node) = &mut self.nodes[to] else { return Ok(()) };
        let text = big_integers::write(message);
        node.send(&text);
        self.messages.extend([&text, "\n"]);
        self.wait_until_idle(to, self.used_timers && message["body"]["type"] != "init")
    }

    fn wait_until_idle(&mut self, at: usize, only_write: bool) -> Result<(), Interruption> {
        let Some(node) = &mut self.nodes[at] else { return Ok(()) };
        let waited = node.wait_until_idle(only_write);
        self.used_timers |= node.never_sleeps;
        if !only_write && self.used_timers {
            // The startup time of a process does not count as virtual time.
            self.real_time_base = std::time::Instant::now();
        }
        // Route first: if the node has exited, an invalid output line is the more useful error.
        self.route(at)?;
        waited.map_err(|why| why.about(&format!("n{at}")))
    }

    /// Routes the messages that a node has printed. Returns whether there were any.
    pub(super) fn route(&mut self, from: usize) -> Result<bool, Interruption> {
        let Some(node) = &mut self.nodes[from] else { return Ok(false) };
        let lines = node.take_lines().map_err(|why| why.about(&format!("n{from}")))?;
        for line in lines.lines().filter(|line| !line.trim().is_empty()) {
            Interruption::check(&self.limits)?;
            if line.len() * MEMORY_PER_MESSAGE_BYTE > self.limits.bytes_left() {
                return Err(Interruption::Limit(StopReason::Memory));
            } else if self.queue.len() > QUEUE_MAX {
                return Err(String::from(FLOOD).into());
            }

            let message = self.parse(line).map_err(|rule| {
                format!("n{from} printed an invalid message: {} ({rule})", excerpt(line))
            })?;
            let (to, body) = (message["dest"].as_str().unwrap_or_default(), &message["body"]);
            if let Some(to) = number(to, 'n', self.plan.nodes) {
                self.bytes += line.len() as u64;
                self.send(from, to, message);
            } else if let Some(client) = number(to, 'c', self.clients.len()) {
                self.push(CLIENT_DELAY, ScheduledEvent::Reply(client, body.clone()));
            } else {
                let delay = self.seed.delay((from, to, summarise_body(body)));
                self.push(delay, ScheduledEvent::ServiceRequest(from, to.into(), body.clone()));
            }
        }
        Ok(!lines.is_empty())
    }

    /// Parses a line that a node has printed. The error is the rule of Maelstrom that it breaks.
    fn parse(&self, line: &str) -> Result<Json, &'static str> {
        const FIELDS: &str = "a message has `src`, `dest` and `body`; use standard error for logs";
        let message = big_integers::parse(line).map_err(|error| {
            let is_deep = error.to_string().starts_with("recursion limit");
            if is_deep {
                "values are nested more than 127 deep, which is the limit"
            } else {
                FIELDS
            }
        })?;
        let (Some(source), Json::String(_), Json::Object(_)) =
            (message["src"].as_str(), &message["dest"], &message["body"])
        else {
            return Err(FIELDS);
        };

        let is_known = |(name, value): (&String, &Json)| {
            matches!(name.as_str(), "src" | "dest" | "body") || name == "id" && value.is_i64()
        };
        if !message.as_object().is_some_and(|fields| fields.iter().all(is_known)) {
            return Err(
                "besides `src`, `dest` and `body`, a message may have only an integer `id`",
            );
        }
        // A node may pass on a message under the name of its first sender.
        let exists = number(source, 'n', self.plan.nodes).is_some()
            || number(source, 'c', self.clients.len()).is_some()
            || SERVICE_NAMES.contains(&source);
        if exists { Ok(message) } else { Err("its `src` is not the `node_id` that `init` gave") }
    }

    pub(super) fn serve(
        &mut self,
        from: usize,
        service: String,
        body: &Json,
    ) -> Result<(), Interruption> {
        let Some(mut answer) = self.services.handle(&service, from, body) else {
            return Err(
                format!("n{from} sends to `{}`, which does not exist", excerpt(&service)).into()
            );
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
        let delays = match self.phase {
            // With the short delay, nodes that never stop talking would send too many messages.
            SimulationPhase::End => vec![self.seed.delay(("recovery", sent))],
            SimulationPhase::Load if from != to => self.links.delays(from, to, &message["body"]),
            SimulationPhase::Start | SimulationPhase::Load => vec![CLIENT_DELAY],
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
