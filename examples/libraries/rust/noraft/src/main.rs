//! An adapter for `noraft`. That leaves commands to its user, so a term stands for its command.

use noraft::{Action, ClusterConfig, Log, LogEntries, LogIndex, LogPosition, NodeId, Term};
use quorate_node::{Node, Out, say};

#[derive(Clone, Debug)]
struct Disk {
    term: Term,
    vote: Option<NodeId>,
    log: Log,
}

struct Member {
    node: noraft::Node,
    disk: Disk,
}

impl Node for Member {
    type Message = noraft::Message;
    type Disk = Disk;

    const NAME: &str = "noraft 0.7.1";
    const LINKS: &str = "lossy";
    const RESTARTS: bool = true;
    const CALLS: &[&str] = &["put"];

    fn boot(me: u64, n: u64, disk: Option<Disk>) -> Self {
        if let Some(disk) = disk {
            let Disk { term, vote, log } = disk.clone();
            return Self { node: noraft::Node::restart(NodeId::new(me), term, vote, log), disk };
        }
        let mut node = noraft::Node::start(NodeId::new(me));
        if me == 0 {
            node.create_cluster(&Vec::from_iter((0..n).map(NodeId::new)));
        }
        let log = Log::new(ClusterConfig::new(), LogEntries::new(LogPosition::ZERO));
        Self { node, disk: Disk { term: Term::ZERO, vote: None, log } }
    }

    fn receive(&mut self, _: u64, message: Self::Message, _: &mut Out<Self>) {
        let _ = self.node.handle_message(&message);
    }

    fn timer(&mut self, _: &str, _: &mut Out<Self>) {
        self.node.handle_election_timeout();
    }

    fn call(&mut self, _: &str, _: u64, _: &mut Out<Self>) {
        self.node.propose_command();
    }

    fn flush(&mut self, out: &mut Out<Self>) {
        while let Some(action) = self.node.actions_mut().next() {
            match action {
                Action::SaveCurrentTerm => self.disk.term = self.node.current_term(),
                Action::SaveVotedFor => self.disk.vote = self.node.voted_for(),
                Action::AppendLogEntries(entries) => assert!(self.disk.log.append_suffix(&entries)),
                Action::BroadcastMessage(message) => {
                    self.node.peers().for_each(|to| out.send(to.get(), message.clone()));
                }
                Action::SendMessage(to, message) => out.send(to.get(), message),
                Action::SetElectionTimeout | Action::InstallSnapshot(_) => {}
            }
        }
    }

    fn describe(&self, out: &mut Out<Self>) -> Disk {
        let (node, term) = (&self.node, self.node.current_term().get());
        for index in 1..=node.commit_index().get() {
            say!(
                out,
                "agree log/{index} {:?}",
                node.log().entries().get_term(LogIndex::new(index))
            );
        }
        if node.role().is_leader() {
            say!(out, "agree leader/{term} p{}", node.id().get());
            say!(out, "timer heartbeat 50");
        } else {
            say!(out, "timer election 100");
        }
        say!(out, "round {term}");
        // The counters of its metrics would make every state a new one.
        say!(out, "state {}", format!("{node:?}").replace(&format!("{:?}", node.metrics()), ""));
        self.disk.clone()
    }
}

fn main() -> std::io::Result<()> {
    quorate_node::serve::<Member>()
}
