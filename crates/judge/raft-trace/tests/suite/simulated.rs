//! A small simulated Raft that writes traces in the format of etcd-io/raft. It shares no code with
//! the checker.
//!
//! The network loses, delays, duplicates and partitions, and nodes crash and restart. As in
//! etcd-io/raft, a message is logged when it is queued, and leaves once the state is on the disk.
//! There are snapshots, but no membership changes and no pre-vote.

use std::collections::BTreeMap;

use fastrand::Rng;
use serde_json::json;

use crate::trace::EtcdRaftTrace;

/// Returns the traces of a few runs with 3 and 5 nodes.
pub(crate) fn traces() -> Vec<EtcdRaftTrace> {
    [(3, 1), (3, 2), (5, 3), (5, 4)].map(|(nodes, seed)| trace(nodes, seed)).into()
}

/// Simulates the run that `seed` determines, and returns its trace.
pub(crate) fn trace(nodes: usize, seed: u64) -> EtcdRaftTrace {
    let mut cluster = Cluster {
        rng: Rng::with_seed(seed),
        nodes: vec![Node::default(); nodes + 1],
        network: Vec::new(),
        lines: Vec::new(),
    };
    cluster.ids().for_each(|id| cluster.bootstrap(id));
    while cluster.lines.len() < 1500 * nodes {
        cluster.step();
    }
    EtcdRaftTrace::new(
        format!("seed {seed} with {nodes} nodes"),
        cluster.lines.concat().into_bytes(),
    )
}

#[derive(Clone, Copy, PartialEq, Debug, Default)]
enum Role {
    #[default]
    Follower,
    Candidate,
    Leader,
}

/// The types of messages, with the names that etcd-io/raft gives them.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
enum MessageType {
    #[default]
    Vote,
    VoteResp,
    App,
    AppResp,
    Heartbeat,
    HeartbeatResp,
    Snap,
}

#[derive(Clone, Default)]
struct Message {
    kind: MessageType,
    term: usize,
    from: usize,
    to: usize,
    index: usize,
    log_term: usize,
    /// The term of each log entry in the message. A snapshot lists all entries that it covers.
    entries: Vec<usize>,
    commit: usize,
    reject: bool,
    hint: usize,
}

impl Message {
    fn new(kind: MessageType, to: usize) -> Self {
        Self { kind, to, ..Self::default() }
    }
}

/// The persistent state of a node.
#[derive(Clone, Default)]
struct HardState {
    term: usize,
    vote: usize,
    commit: usize,
    /// The node's Raft log, represented by the term of each entry.
    log: Vec<usize>,
}

impl HardState {
    fn term_at(&self, index: usize) -> Option<usize> {
        index.checked_sub(1).map_or(Some(0), |at| self.log.get(at).copied())
    }

    /// Returns the term and the index of the last entry.
    fn last(&self) -> (usize, usize) {
        (self.log.last().copied().unwrap_or(0), self.log.len())
    }
}

#[derive(Clone, Default)]
struct Node {
    state: HardState,
    disk: HardState,
    role: Role,
    /// The number of voters in the node's configuration, which consists of the nodes with ids from
    /// 1 to this number.
    voters: usize,
    votes: BTreeMap<usize, bool>,
    next_index: Vec<usize>,
    match_index: Vec<usize>,
    /// The messages held until the node's state is persisted.
    queued: Vec<Message>,
    /// The side of the partition that the node is on.
    side: bool,
}

struct Cluster {
    rng: Rng,
    /// The nodes by id. The id 0 is unused and means no node.
    nodes: Vec<Node>,
    network: Vec<Message>,
    lines: Vec<String>,
}

impl Cluster {
    fn ids(&self) -> std::ops::Range<usize> {
        1..self.nodes.len()
    }

    fn majority(&self) -> usize {
        self.ids().len() / 2 + 1
    }

    fn chance(&mut self, percent: u32) -> bool {
        self.rng.u32(..100) < percent
    }

    /// Returns a random number below `end`, independent of the width of `usize`.
    fn pick(&mut self, end: usize) -> usize {
        self.rng.u32(..end as u32) as usize
    }

    fn step(&mut self) {
        let id = 1 + self.pick(self.ids().len());
        let is_leader = self.nodes[id].role == Role::Leader;
        let is_leaderless = self.nodes.iter().all(|node| node.role != Role::Leader);
        match self.pick(1000) {
            0..4 => self.ids().for_each(|id| self.nodes[id].side = self.chance(30)),
            4..14 => self.nodes.iter_mut().for_each(|node| node.side = false),
            14..32 => self.restart(id),
            32..40 if !is_leader => self.campaign(id),
            40..90 if is_leaderless => self.campaign(id),
            90..250 if is_leader => self.propose(id),
            250..290 if is_leader => self.heartbeat(id),
            290..400 if !self.nodes[id].queued.is_empty() => self.ready(id),
            400.. => self.deliver(),
            _ => {}
        }
    }

    fn deliver(&mut self) {
        if self.network.is_empty() {
            return;
        }
        // Most messages arrive nearly in order. Some are requeued and arrive much later.
        let at = self.pick(self.network.len().min(3));
        let message = self.network.remove(at);
        let to = message.to;
        if self.chance(5) || self.nodes[message.from].side != self.nodes[to].side {
            return;
        }
        if self.chance(10) {
            self.network.push(message.clone());
            if self.chance(50) {
                return;
            }
        }
        self.receive(&message);
        if self.chance(75) {
            self.ready(to);
        }
    }

    /// Persists the node's state, and then sends its queued messages.
    fn ready(&mut self, id: usize) {
        self.event(id, "Ready");
        if self.chance(2) {
            return self.restart(id);
        }
        let node = &mut self.nodes[id];
        node.disk = node.state.clone();
        for message in std::mem::take(&mut node.queued) {
            if message.to == id { self.receive(&message) } else { self.network.push(message) }
        }
    }

    /// Starts a node from its persisted state.
    fn load(&mut self, id: usize) {
        let Node { disk, side, .. } = std::mem::take(&mut self.nodes[id]);
        let state = HardState { log: disk.log.clone(), ..HardState::default() };
        self.nodes[id] = Node { state, disk: disk.clone(), side, ..Node::default() };
        self.event(id, "InitState");
        self.event(id, "ApplyConfChange");
        self.nodes[id].state = disk;
        self.event(id, "BecomeFollower");
    }

    /// Simulates a node applying the initial configuration entries of its Raft log, each of which
    /// adds one voter.
    fn add_voters(&mut self, id: usize) {
        for voter in self.ids() {
            self.event(id, "ApplyConfChange");
            self.nodes[id].voters = voter;
        }
    }

    fn bootstrap(&mut self, id: usize) {
        self.load(id);
        self.become_follower(id, 1);
        let size = self.ids().len();
        self.nodes[id].state = HardState { term: 1, vote: 0, commit: size, log: vec![1; size] };
        self.add_voters(id);
        self.nodes[id].disk = self.nodes[id].state.clone();
        self.event(id, "Ready");
    }

    fn restart(&mut self, id: usize) {
        self.load(id);
        self.event(id, "Ready");
        self.add_voters(id);
    }

    fn become_follower(&mut self, id: usize, term: usize) {
        let node = &mut self.nodes[id];
        if term > node.state.term {
            (node.state.term, node.state.vote) = (term, 0);
        }
        node.role = Role::Follower;
        self.event(id, "BecomeFollower");
    }

    fn campaign(&mut self, id: usize) {
        let node = &mut self.nodes[id];
        (node.role, node.state.vote) = (Role::Candidate, id);
        node.state.term += 1;
        node.votes.clear();
        let (log_term, index) = node.state.last();
        self.event(id, "BecomeCandidate");
        for to in self.ids() {
            let request = Message { index, log_term, ..Message::new(MessageType::Vote, to) };
            self.send(id, if to == id { Message::new(MessageType::VoteResp, id) } else { request });
        }
    }

    fn propose(&mut self, id: usize) {
        self.event(id, "Replicate");
        let state = &mut self.nodes[id].state;
        state.log.push(state.term);
        let index = state.log.len();
        self.send(id, Message { index, ..Message::new(MessageType::AppResp, id) });
        self.ids().filter(|to| *to != id).for_each(|to| self.replicate(id, to));
    }

    fn heartbeat(&mut self, id: usize) {
        for to in self.ids().filter(|to| *to != id) {
            let commit = self.nodes[id].state.commit.min(self.nodes[id].match_index[to]);
            self.send(id, Message { commit, ..Message::new(MessageType::Heartbeat, to) });
        }
    }

    /// Sends a follower its next entries, or a snapshot if it is far behind.
    fn replicate(&mut self, id: usize, to: usize) {
        let Node { state, next_index, .. } = &mut self.nodes[id];
        let (index, commit) = (next_index[to] - 1, state.commit);
        let message = if index + 5 < commit {
            Message { entries: state.log[..commit].to_vec(), ..Message::new(MessageType::Snap, to) }
        } else {
            let entries = state.log[index..].iter().take(3).copied().collect();
            let log_term = state.term_at(index).expect("the leader has the entry");
            Message { index, log_term, entries, commit, ..Message::new(MessageType::App, to) }
        };
        next_index[to] = message.index + message.entries.len() + 1;
        self.send(id, message);
    }

    fn send(&mut self, id: usize, message: Message) {
        let message = Message { from: id, term: self.nodes[id].state.term, ..message };
        self.write(id, "Send", Some(&message));
        self.nodes[id].queued.push(message);
    }

    fn receive(&mut self, message: &Message) {
        let (id, from) = (message.to, message.from);
        self.write(id, "Receive", Some(message));
        let Node { state: HardState { term, .. }, role, .. } = self.nodes[id];
        let is_leaders =
            matches!(message.kind, MessageType::App | MessageType::Heartbeat | MessageType::Snap);
        if message.term < term {
            return;
        }
        if message.term > term || is_leaders && role == Role::Candidate {
            self.become_follower(id, message.term);
        }
        let node = &mut self.nodes[id];
        match (message.kind, node.role) {
            (MessageType::Vote, _) => self.vote(id, message),
            (MessageType::VoteResp, Role::Candidate) => self.count_vote(id, message),
            (MessageType::App, _) => self.append(id, message),
            (MessageType::Snap, _) => self.install_snapshot(id, message),
            (MessageType::AppResp, Role::Leader) => self.count_acknowledgement(id, message),
            (MessageType::Heartbeat, _) => {
                node.state.commit = node.state.commit.max(message.commit);
                self.send(id, Message::new(MessageType::HeartbeatResp, from));
            }
            (MessageType::HeartbeatResp, Role::Leader)
                if node.match_index[from] < node.state.log.len() =>
            {
                self.replicate(id, from);
            }
            _ => {}
        }
    }

    fn vote(&mut self, id: usize, request: &Message) {
        let state = &self.nodes[id].state;
        let is_up_to_date = (request.log_term, request.index) >= state.last();
        let reject = !(is_up_to_date && [0, request.from].contains(&state.vote));
        self.send(id, Message { reject, ..Message::new(MessageType::VoteResp, request.from) });
        // As in etcd, the trace shows the vote only after the response.
        if !reject {
            self.nodes[id].state.vote = request.from;
        }
    }

    fn count_vote(&mut self, id: usize, answer: &Message) {
        let (majority, size) = (self.majority(), self.nodes.len());
        let node = &mut self.nodes[id];
        node.votes.entry(answer.from).or_insert(!answer.reject);
        let granted = node.votes.values().filter(|granted| **granted).count();
        if granted >= majority {
            node.role = Role::Leader;
            node.next_index = vec![node.state.log.len() + 1; size];
            node.match_index = vec![0; size];
            self.event(id, "BecomeLeader");
            self.propose(id);
        } else if node.votes.len() - granted >= majority {
            self.become_follower(id, answer.term);
        }
    }

    fn append(&mut self, id: usize, request: &Message) {
        let state = &mut self.nodes[id].state;
        let mut answer = Message::new(MessageType::AppResp, request.from);
        if request.index < state.commit {
            answer.index = state.commit;
        } else if state.term_at(request.index) == Some(request.log_term) {
            for (at, term) in (request.index..).zip(&request.entries) {
                if state.log.get(at) != Some(term) {
                    state.log.truncate(at);
                    state.log.push(*term);
                }
            }
            answer.index = request.index + request.entries.len();
            state.commit = state.commit.max(request.commit.min(answer.index));
        } else {
            let may_match = |index: &usize| state.log[index - 1] <= request.log_term;
            answer.hint = (1..=request.index.min(state.log.len())).rfind(may_match).unwrap_or(0);
            answer.log_term = state.term_at(answer.hint).expect("the follower has the entry");
            (answer.index, answer.reject) = (request.index, true);
        }
        self.send(id, answer);
    }

    fn install_snapshot(&mut self, id: usize, request: &Message) {
        let state = &mut self.nodes[id].state;
        let index = state.commit.max(request.entries.len());
        state.commit = index;
        if !state.log.starts_with(&request.entries) {
            state.log.clone_from(&request.entries);
            self.event(id, "ApplyConfChange");
        }
        self.send(id, Message { index, ..Message::new(MessageType::AppResp, request.from) });
    }

    fn count_acknowledgement(&mut self, id: usize, answer: &Message) {
        let (majority, from) = (self.majority(), answer.from);
        let Node { state, next_index, match_index, .. } = &mut self.nodes[id];
        if answer.index <= match_index[from] {
            return;
        }
        if answer.reject {
            next_index[from] = answer.index.min(answer.hint + 1).max(match_index[from] + 1);
            return self.replicate(id, from);
        }
        match_index[from] = answer.index;
        next_index[from] = next_index[from].max(answer.index + 1);
        let mut stored = match_index.clone();
        stored.sort_unstable();
        let index = stored[stored.len() - majority];
        let commits = index > state.commit && state.term_at(index) == Some(state.term);
        if commits {
            state.commit = index;
        }
        // This event is written even if the commit index stays.
        self.event(id, "Commit");
        for to in self.ids().filter(|to| *to != id) {
            let Node { state, next_index, .. } = &self.nodes[id];
            if commits || to == from && next_index[to] <= state.log.len() {
                self.replicate(id, to);
            }
        }
    }

    fn event(&mut self, id: usize, name: &str) {
        self.write(id, name, None);
    }

    /// Appends to the trace a line in etcd's format with the state of node `id`. If there is a
    /// message, its type completes the event's `name`.
    fn write(&mut self, id: usize, name: &str, message: Option<&Message>) {
        let Node { state, role, voters, .. } = &self.nodes[id];
        let voters: Vec<String> = (1..=*voters).map(|voter| voter.to_string()).collect();
        let mut event = json!({
            "name": name, "nid": id.to_string(), "role": format!("State{role:?}"),
            "state": { "term": state.term, "vote": state.vote.to_string(), "commit": state.commit },
            "log": state.log.len(), "conf": [voters, []],
        });
        if let Some(message) = message {
            let rpc = match message.kind {
                MessageType::Vote => "RequestVoteRequest",
                MessageType::VoteResp => "RequestVoteResponse",
                MessageType::App | MessageType::Heartbeat | MessageType::Snap => {
                    "AppendEntriesRequest"
                }
                MessageType::AppResp | MessageType::HeartbeatResp => "AppendEntriesResponse",
            };
            event["name"] = format!("{name}{rpc}").into();
            event["msg"] = json!({
                "type": format!("Msg{:?}", message.kind), "term": message.term,
                "from": message.from.to_string(), "to": message.to.to_string(),
                "entries": message.entries.len(), "logTerm": message.log_term,
                "index": message.index, "commit": message.commit, "vote": "0",
                "reject": message.reject, "rejectHint": message.hint,
            });
        }
        let ts = self.lines.len() + 1;
        self.lines.push(format!("{{\"tag\":\"trace\",\"ts\":{ts},\"event\":{event}}}\n"));
    }
}
