//! The nodes of a run: their outages, and their messages.

use serde_json::{Value as Json, json};

use super::{Item, NEAR, Phase, Run};
use crate::disk::Disk;
use crate::moment::{Happened, spoken};
use crate::plan::{Outage, OutageKind};
use crate::process::Node;
use crate::workload::answer::Answer;

impl<'p> Run<'p> {
    /// Starts the process of a node, on the disk that it had or on a new one.
    pub(super) fn spawn(&mut self, at: usize) -> Result<(), String> {
        let command = &self.program.command;
        let failed = |error| format!("{} cannot be started: {error}", command.join(" "));
        let disk = self.disks[at].take().map_or_else(Disk::new, Ok).map_err(failed)?;
        let log = self.program.log.as_ref().map(|folder| folder.join(format!("n{at}.log")));
        self.nodes[at] = Some(Node::start(command, &disk, log.as_deref()).map_err(failed)?);
        self.disks[at] = Some(disk);
        Ok(())
    }

    fn outage(&self, at: usize) -> Option<&'p Outage> {
        self.plan.outage(at, self.elapsed()).filter(|_| self.phase == Phase::Load)
    }

    /// Begins an outage. After a crash, the client does not know what became of its request.
    pub(super) fn stop(&mut self, at: usize, kind: OutageKind) {
        if kind == OutageKind::Pause {
            let left = self.outage(at).map_or(0, |pause| pause.until - self.elapsed());
            self.happens(at, Happened::Paused(left));
            return self.nodes[at].iter_mut().for_each(Node::pause);
        }
        if self.nodes[at].take().is_some() {
            self.happens(at, Happened::Crashed);
            self.clients_of(at).for_each(|client| self.close(client, Answer::Unknown));
        }
        if kind == OutageKind::Wipe {
            self.disks[at] = None;
        }
    }

    /// Ends an outage, unless another one goes on.
    pub(super) fn restart(&mut self, at: usize) -> Result<(), String> {
        if self.outage(at).is_some() {
            return Ok(());
        }
        if let Some(node) = &mut self.nodes[at] {
            node.resume();
            return self.settle(at, self.used_timers);
        }
        self.spawn(at)?;
        self.happens(at, Happened::Started);
        for greeting in [Some(self.init(at)), self.topology()].into_iter().flatten() {
            let message = self.envelop(at, greeting);
            self.deliver(at, &message)?;
        }
        self.clients_of(at).for_each(|client| self.push(0, Item::Ask(client)));
        Ok(())
    }

    /// Delivers a message, unless its receiver is down. One that pauses reads it later.
    pub(super) fn arrive(
        &mut self,
        to: usize,
        message: Json,
        sent: Option<usize>,
    ) -> Result<(), String> {
        let is_up = self.nodes[to].is_some();
        if self.nodes[to].as_ref().is_some_and(|node| node.is_paused) {
            let left = self.outage(to).map_or(0, |pause| pause.until - self.elapsed());
            self.push(left, Item::Deliver(to, message, sent));
            return Ok(());
        }
        if let Some(sent) = sent {
            self.happens(to, if is_up { Happened::Received(sent) } else { Happened::Lost(sent) });
        }
        self.deliver(to, &message)
    }

    fn deliver(&mut self, to: usize, message: &Json) -> Result<(), String> {
        let Some(node) = &mut self.nodes[to] else { return Ok(()) };
        let text = message.to_string();
        node.send(&text);
        self.messages.extend([&text, "\n"]);
        self.settle(to, self.used_timers && message["body"]["type"] != "init")
    }

    fn settle(&mut self, at: usize, is_hasty: bool) -> Result<(), String> {
        let Some(node) = &mut self.nodes[at] else { return Ok(()) };
        let settled = node.settle(is_hasty);
        self.used_timers |= node.is_restless;
        if !is_hasty && self.used_timers {
            // The time that a process takes to start is no part of the run.
            self.ticked = std::time::Instant::now();
        }
        // If it has ended, a line that is no message tells more.
        self.route(at)?;
        settled.map_err(|error| format!("n{at} {error}"))
    }

    /// Puts what a node has printed on its way; true if there was anything.
    pub(super) fn route(&mut self, from: usize) -> Result<bool, String> {
        let Some(node) = &mut self.nodes[from] else { return Ok(false) };
        let lines = node.take_lines().map_err(|error| format!("n{from} {error}"))?;
        for line in lines.lines().filter(|line| !line.trim().is_empty()) {
            let message: Json = serde_json::from_str(line).unwrap_or_default();
            let (Some(to), body @ Json::Object(_)) = (message["dest"].as_str(), &message["body"])
            else {
                return Err(format!(
                    "n{from} prints what is no message: {line:.200} (a message has `src`, `dest` \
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
                self.push(NEAR, Item::Answer(client, body.clone()));
            } else {
                let delay = self.seed.delay((from, to, spoken(body)));
                self.push(delay, Item::Serve(from, to.into(), body.clone()));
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
        let Some(mut answer) = self.services.answer(&service, from, body) else {
            return Err(format!("n{from} sends to `{service}`, which does not exist"));
        };
        answer["in_reply_to"] = body["msg_id"].clone();
        let message = json!({"src": service, "dest": format!("n{from}"), "body": answer});
        let delay = self.seed.delay((from, spoken(body)));
        self.push(delay, Item::Deliver(from, message, None));
        Ok(())
    }

    fn send(&mut self, from: usize, to: usize, message: Json) {
        let text = spoken(&message["body"]);
        let sent = self.moments.len();
        self.happens(from, Happened::Sent(to, text));
        let delays = match from == to || self.phase != Phase::Load {
            true => vec![NEAR],
            false => self.links.delays(from, to, &message["body"]),
        };
        let is_cut = self.phase == Phase::Load && self.plan.is_cut(from, to, self.elapsed());
        if delays.is_empty() || is_cut {
            return self.happens(to, Happened::Lost(sent));
        }
        for delay in delays {
            self.push(delay, Item::Deliver(to, message.clone(), Some(sent)));
        }
    }
}
