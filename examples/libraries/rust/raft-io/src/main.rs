//! An adapter for `raft-io`, with snapshots. Its node cannot be printed, so there is no `state`.

use quorate_node::{Node, Out, say};
use raft_io::{Action, Event, MemoryLog, Message, RaftConfig, RaftLog, RaftNode};

struct Member {
    node: RaftNode,
    /// The state machine keeps the text of all commands.
    applied: Vec<u8>,
    /// The snapshot that the library has asked for. A task ends its writing.
    snapshot: Option<Event>,
}

impl Member {
    fn step(&mut self, event: Event, out: &mut Out<Self>) {
        for action in self.node.step(event).unwrap_or_default() {
            match action {
                Action::Send { to, message } => out.send(to, message),
                Action::Apply { index, command, .. } => {
                    say!(out, "reach {index}\ndone {}", command.escape_ascii());
                    self.applied.extend(command.into_iter().chain(*b";"));
                }
                Action::Snapshot { index, .. } => {
                    self.snapshot = Some(Event::Snapshot { index, data: self.applied.clone() });
                }
                Action::RestoreSnapshot { index, data, .. } => {
                    say!(out, "reach {index}");
                    self.applied = data;
                }
                Action::ReadReady { id, .. } => say!(out, "end {id} {}", self.node.last_applied()),
                _ => {}
            }
        }
    }
}

impl Node for Member {
    type Message = Message;
    type Disk = MemoryLog;

    const NAME: &str = "raft-io 1.0.0";
    const LINKS: &str = "lossy";
    const RESTARTS: bool = true;
    const CALLS: &[&str] = &["put", "read", "remove:member"];

    fn boot(me: u64, n: u64, disk: Option<MemoryLog>) -> Self {
        let config = RaftConfig::new(me, 0..n).with_snapshot_threshold(1);
        let config = config.with_election_timeout(2, 2).with_heartbeat_interval(1);
        let node = RaftNode::with_log(config, disk.unwrap_or_default());
        let applied = node.log().snapshot().map(|it| it.data).unwrap_or_default();
        Self { node, applied, snapshot: None }
    }

    fn receive(&mut self, _: u64, message: Message, out: &mut Out<Self>) {
        self.step(Event::Message(message), out);
    }

    fn timer(&mut self, name: &str, out: &mut Out<Self>) {
        let ticks = if name == "heartbeat" { 1 } else { 2 };
        (0..ticks).for_each(|_| self.step(Event::Tick, out));
    }

    fn task(&mut self, _: &str, out: &mut Out<Self>) {
        self.snapshot.take().into_iter().for_each(|it| self.step(it, out));
    }

    fn call(&mut self, name: &str, id: u64, out: &mut Out<Self>) {
        if name == "put" {
            self.step(Event::Propose(id.to_string().into()), out);
        } else {
            say!(out, "begin {id}");
            self.step(Event::Read { id }, out);
        }
    }

    fn call_about(&mut self, _: &str, member: u64, _: u64, out: &mut Out<Self>) {
        // The library would also remove the last voter.
        if self.node.members().len() > 1 {
            self.step(Event::RemoveServer(member), out);
        }
    }

    fn describe(&self, out: &mut Out<Self>) -> MemoryLog {
        let (node, index) = (&self.node, self.node.last_applied());
        say!(out, "agree applied/{index} [{}]", self.applied.escape_ascii());
        for index in node.log().snapshot_index() + 1..=index {
            say!(out, "agree log/{index} of term {}", node.log().term_at(index).unwrap_or(0));
        }
        if node.is_leader() {
            say!(out, "agree leader/{} p{}", node.term(), node.id());
            say!(out, "timer heartbeat 50");
        } else {
            say!(out, "timer election 100");
        }
        if self.snapshot.is_some() {
            say!(out, "task snapshot");
        }
        let members = Vec::from_iter(node.members().iter().map(u64::to_string));
        if !members.is_empty() {
            say!(out, "members {}", members.join(" "));
        }
        say!(out, "round {}", node.term());
        node.log().clone()
    }
}

fn main() -> std::io::Result<()> {
    quorate_node::serve::<Member>()
}
