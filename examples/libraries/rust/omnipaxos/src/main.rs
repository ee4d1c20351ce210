//! An adapter for `omnipaxos`, with snapshots. The library numbers its members from 1.
//!
//! Its getters do not show all of a node, so there is no `state`. Its election by heartbeats would
//! fill every history, so a timer lets a node try to lead.

mod storage;

use omnipaxos::messages::Message;
use omnipaxos::storage::{Entry, Snapshot};
use omnipaxos::util::LogEntry;
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};
use quorate_node::{Node, Out, say};

use crate::storage::{Disk, Shared};

#[derive(Clone, Debug)]
struct Put(u64);

impl Entry for Put {
    type Snapshot = Puts;
}

/// A snapshot that keeps every command, so that logs can still be compared.
#[derive(Clone, Debug)]
struct Puts(Vec<Put>);

impl Snapshot<Put> for Puts {
    fn create(entries: &[Put]) -> Self {
        Self(entries.into())
    }

    fn merge(&mut self, delta: Self) {
        self.0.extend(delta.0);
    }

    fn use_snapshots() -> bool {
        true
    }
}

struct Member {
    node: OmniPaxos<Put, Shared>,
    disk: Shared,
}

impl Node for Member {
    type Message = Message<Put>;
    type Disk = Disk;

    const NAME: &str = "omnipaxos 0.2.4";
    const LINKS: &str = "tcp";
    const RESTARTS: bool = true;
    const CALLS: &[&str] = &["put"];

    fn boot(me: u64, n: u64, disk: Option<Disk>) -> Self {
        let disk = Shared::new(disk.unwrap_or_default());
        let cluster =
            ClusterConfig { configuration_id: 1, nodes: (1..=n).collect(), ..Default::default() };
        let server = ServerConfig {
            pid: me + 1,
            election_tick_timeout: u64::MAX,
            resend_message_tick_timeout: 1,
            buffer_size: 4,
            ..Default::default()
        };
        Self { node: cluster.build_for_server(server, disk.clone()).unwrap(), disk }
    }

    fn receive(&mut self, _: u64, message: Self::Message, _: &mut Out<Self>) {
        self.node.handle_incoming(message);
    }

    fn timer(&mut self, name: &str, _: &mut Out<Self>) {
        if name == "lead" { self.node.try_become_leader() } else { self.node.tick() }
    }

    fn call(&mut self, _: &str, id: u64, _: &mut Out<Self>) {
        let _ = self.node.append(Put(id));
    }

    fn flush(&mut self, out: &mut Out<Self>) {
        let mut messages = Vec::new();
        self.node.take_outgoing_messages(&mut messages);
        messages.retain(|it| matches!(it, Message::SequencePaxos(_)));
        messages.into_iter().for_each(|it| out.send(it.get_receiver() - 1, it));
    }

    fn describe(&self, out: &mut Out<Self>) -> Disk {
        let decided = self.node.read_decided_suffix(0).into_iter().flatten();
        let commands = decided.flat_map(|entry| match entry {
            LogEntry::Decided(put) => vec![put],
            LogEntry::Snapshotted(entry) => entry.snapshot.0,
            _ => Vec::new(),
        });
        for (index, Put(id)) in commands.enumerate() {
            say!(out, "agree log/{index} put {id}");
        }
        say!(out, "timer resend 50");
        say!(out, "timer lead 100");
        say!(out, "round {}", self.node.get_promise().n);
        self.disk.0.borrow().clone()
    }

    fn label(message: &Self::Message) -> String {
        let Message::SequencePaxos(message) = message else { unreachable!("none other is sent") };
        // `Prepare(Prepare { .. })` says its name twice, and these parts of a ballot never change.
        let text =
            format!("{:?}", message.msg).replace("config_id: 1, ", "").replace("priority: 0, ", "");
        match text.strip_suffix(')').and_then(|text| text.split_once('(')) {
            Some((kind, fields)) => format!("{kind} {}", fields.trim_start_matches(kind).trim()),
            None => text,
        }
    }
}

fn main() -> std::io::Result<()> {
    quorate_node::serve::<Member>()
}
