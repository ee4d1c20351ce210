//! This adapter lets Quorate check simple-raft. It gives no `state`, because votes are private.

use quorate_node::{Node, Out, say};
use rand::rngs::mock::StepRng;
use simple_raft::log::{RaftLog, mem::RaftLogMemory};
use simple_raft::message::{
    LogEntry, LogIndex, RaftMessage, RaftMessageDestination, Rpc, SendableRaftMessage,
};
use simple_raft::node::{RaftConfig, RaftNode};

/// Each tick is a timeout. A message holds about two entries, so longer logs travel in parts.
const CONFIG: RaftConfig = RaftConfig {
    election_timeout_ticks: 1,
    heartbeat_interval_ticks: 1,
    replication_chunk_size: 10,
};

struct Member {
    raft: RaftNode<RaftLogMemory, StepRng, u64>,
    outbox: Vec<SendableRaftMessage<u64>>,
    /// This is a copy for `describe`, because reading the library's log needs `&mut`.
    entries: Vec<LogEntry>,
}

impl Node for Member {
    type Message = RaftMessage;
    type Disk = Vec<LogEntry>;

    const NAME: &str = "simple-raft 0.2.0";
    // The library allows reordering and duplicates, and needs delivery only for progress.
    const LINKS: &str = "lossy";
    // A node always starts empty, so the disk only guides the search.
    const RESTARTS: bool = false;
    const CALLS: &[&str] = &["put"];

    fn boot(me: u64, n: u64, _: Option<Self::Disk>) -> Self {
        let log = RaftLogMemory::new_unbounded();
        let raft = RaftNode::new(me, (0..n).collect(), log, StepRng::new(me, 0), CONFIG);
        Self { raft, outbox: Vec::new(), entries: Vec::new() }
    }

    fn receive(&mut self, from: u64, message: RaftMessage, _: &mut Out<Self>) {
        self.outbox.extend(self.raft.receive(message, from));
    }

    fn timer(&mut self, _: &str, _: &mut Out<Self>) {
        self.outbox.extend(self.raft.timer_tick());
    }

    fn call(&mut self, _: &str, id: u64, _: &mut Out<Self>) {
        // Only a leader accepts a command.
        if let Ok(messages) = self.raft.append(id.to_string()) {
            self.outbox.extend(messages);
        }
    }

    fn flush(&mut self, out: &mut Out<Self>) {
        for SendableRaftMessage { message, dest } in self.outbox.drain(..) {
            match dest {
                RaftMessageDestination::To(peer) => out.send(peer, message),
                RaftMessageDestination::Broadcast => {
                    self.raft.peers().iter().for_each(|&peer| out.send(peer, message.clone()));
                }
            }
        }
        let next = self.raft.log().last_taken_index().id + 1;
        for (index, entry) in (next..).zip(self.raft.take_committed()) {
            say!(out, "agree log/{index} {:?} of term {}", entry.data, entry.term.id);
        }
        self.entries = (1..).map_while(|id| self.raft.log_mut().get(LogIndex { id })).collect();
    }

    fn describe(&self, out: &mut Out<Self>) -> Self::Disk {
        let (leader, term) = self.raft.leader();
        if let Some(leader) = leader {
            say!(out, "agree leader/{} p{leader}", term.id);
        }
        let timer = if self.raft.is_leader() { "heartbeat 30" } else { "election 100" };
        say!(out, "timer {timer}");
        say!(out, "round {}", term.id);
        self.entries.clone()
    }

    fn label(message: &RaftMessage) -> String {
        let rpc = message.rpc.as_ref().expect("the library sends no empty message");
        let mut label = format!("{rpc} term {}", message.term.id);
        // Different messages need different labels, and the library only counts the entries.
        if let Rpc::AppendRequest(request) = rpc {
            label.extend(request.entries.iter().map(|e| format!(" {:?}@{}", e.data, e.term.id)));
        }
        label
    }
}

fn main() -> std::io::Result<()> {
    quorate_node::serve::<Member>()
}
