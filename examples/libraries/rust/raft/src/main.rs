//! An adapter for TiKV's `raft`, with writes and with reads by `read_index`.
//!
//! The library numbers its members from 1, so p0 is its 1.

use std::collections::{BTreeMap, BTreeSet};

use quorate_node::{Node, Out, say};
use raft::StateRole;
use raft::prelude::{Config, Entry, HardState, Message, RawNode};
use raft::storage::MemStorage;

#[derive(Clone, Debug, Default)]
struct Disk {
    term: u64,
    vote: u64,
    commit: u64,
    /// The term and the command of each entry, from index 1 on.
    log: Vec<(u64, String)>,
}

struct Member {
    node: RawNode<MemStorage>,
    disk: Disk,
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into()
}

impl Node for Member {
    type Message = Message;
    type Disk = Disk;

    const NAME: &str = "raft 0.7.0";
    const LINKS: &str = "lossy";
    const RESTARTS: bool = true;
    const CALLS: &[&str] = &["put", "read"];

    fn boot(me: u64, n: u64, disk: Option<Disk>) -> Self {
        let disk = disk.unwrap_or_default();
        let Disk { term, vote, commit, log } = disk.clone();
        let storage = MemStorage::new_with_conf_state((1..=n, []));
        storage.wl().set_hardstate(HardState { term, vote, commit, ..HardState::default() });
        for (index, (term, command)) in (1..).zip(log) {
            let entry = Entry { index, term, data: command.into(), ..Entry::default() };
            storage.wl().append(&[entry]).unwrap();
        }
        // A range of one timeout leaves nothing to chance.
        let config = Config {
            heartbeat_tick: 1,
            election_tick: 2,
            min_election_tick: 2,
            max_election_tick: 3,
            ..Config::new(me + 1)
        };
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        Self { node: RawNode::new(&config, storage, &logger).unwrap(), disk }
    }

    fn receive(&mut self, _: u64, message: Message, _: &mut Out<Self>) {
        let _ = self.node.step(message);
    }

    fn timer(&mut self, _: &str, _: &mut Out<Self>) {
        let _ = self.node.tick() || self.node.tick();
    }

    fn call(&mut self, name: &str, id: u64, out: &mut Out<Self>) {
        if name == "put" {
            let _ = self.node.propose(Vec::new(), id.to_string().into());
        } else {
            say!(out, "begin {id}");
            self.node.read_index(id.to_string().into());
        }
    }

    fn flush(&mut self, out: &mut Out<Self>) {
        let Self { node, disk } = self;
        while node.has_ready() {
            let mut ready = node.ready();
            node.store().wl().append(ready.entries()).unwrap();
            for entry in ready.entries() {
                disk.log.truncate(entry.index as usize - 1);
                disk.log.push((entry.term, text(&entry.data)));
            }
            if let Some(state) = ready.hs() {
                (disk.term, disk.vote, disk.commit) = (state.term, state.vote, state.commit);
            }
            for read in ready.take_read_states() {
                say!(out, "end {} {}", text(&read.request_ctx), read.index);
            }
            let messages = ready.take_messages().into_iter().chain(ready.take_persisted_messages());
            let committed = ready.take_committed_entries();
            let mut rest = node.advance(ready);
            disk.commit = rest.commit_index().unwrap_or(disk.commit);
            messages.chain(rest.take_messages()).for_each(|it| out.send(it.to - 1, it));
            for Entry { index, term, data, .. } in committed.iter().chain(rest.committed_entries())
            {
                say!(out, "agree log/{index} {:?} of term {term}", text(data));
                say!(out, "reach {index}");
            }
            node.advance_apply();
        }
    }

    fn describe(&self, out: &mut Out<Self>) -> Disk {
        let raft = &self.node.raft;
        if raft.state == StateRole::Leader {
            say!(out, "agree leader/{} p{}", raft.term, raft.id - 1);
            say!(out, "timer heartbeat 50");
        } else {
            say!(out, "timer election 100");
        }
        say!(out, "round {}", raft.term);
        // The node has no `Debug`. These are the fields that change, with its hash maps sorted.
        let role = (raft.state, raft.leader_id, raft.vote);
        let progress = BTreeMap::from_iter(raft.prs().iter());
        let votes = BTreeMap::from_iter(raft.prs().votes());
        let reads = Vec::from_iter(raft.read_only.read_index_queue.iter().map(|id| {
            let read = &raft.read_only.pending_read_index[id];
            (id, read.req.from, read.index, BTreeSet::from_iter(&read.acks))
        }));
        say!(out, "state {role:?};{progress:?};{votes:?};{reads:?}");
        self.disk.clone()
    }

    fn label(message: &Message) -> String {
        let mut short = message.clone();
        (short.from, short.to) = (0, 0);
        format!("{short:?}").replacen("msg_type: ", "", 1)
    }
}

fn main() -> std::io::Result<()> {
    quorate_node::serve::<Member>()
}
