//! Paxos Commit (Gray, Lamport 2006, section 4) with ballots 0 and 1. One Paxos instance per
//! resource manager decides whether it is prepared; its own proposal is ballot 0. Leader actions
//! read the messages of several acceptors, so p0 simulates all three acceptors and the leaders. p1
//! starts ballots any number of times and receives phase 2b messages. The resource managers follow.

use std::collections::{BTreeMap, BTreeSet};

use quorate_checker::network::{InitialConfig, NetworkQuestion, SearchScope};
use quorate_kernel::{
    Context, Data, Domain, Group, Links, Process, ProcessSet, Protocol, Reflect, Renamed, Renaming,
    Value, rules,
};
use quorate_problems::Consensus;

rules! {
    OBEY = "RMRcvMsg": "a resource does what it is told";
}

const ACCEPTORS: u8 = 3;
/// The majority quorums: all pairs of the three acceptors.
const MAJORITIES: [[u8; 2]; 3] = [[0, 1], [0, 2], [1, 2]];

const ACCEPTOR_HOST: Process = Process(0);
const INITIATOR: Process = Process(1);
/// The index of the first resource manager in the group.
const FIRST_RESOURCE: u16 = 2;

type AcceptorId = u8;
/// A ballot: false for ballot 0, true for ballot 1.
type Ballot = bool;
/// The value that a Paxos Commit instance decides: true if its resource manager is prepared.
type IsPrepared = bool;

#[derive(Clone, Data)]
pub(crate) enum PaxosCommitMessage {
    /// The phase 2a message of ballot 0, sent by the resource manager itself.
    Propose(AcceptorId, IsPrepared),
    /// The phase 1a message of ballot 1 for a resource manager.
    Prepare(AcceptorId, Process),
    Accepted(AcceptorId, Process, Ballot, IsPrepared),
    Decided(bool),
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub(crate) enum Timer {
    // Actions of a resource manager.
    Prepare,
    Refuse,
    // Actions of the process that starts ballots.
    Begin(Process),
    // Actions of leaders and acceptors. The TLA+ specification generates one step per witnessing
    // quorum, and for a commit one per choice of a quorum for each resource manager.
    Propose(Process, [AcceptorId; 2]),
    Accept(Process, AcceptorId),
    Commit(usize),
    Abort(Process, Ballot, [AcceptorId; 2]),
}

impl Renamed for Timer {
    fn rename(&mut self, by: &Renaming) {
        match self {
            Self::Begin(of) | Self::Propose(of, _) | Self::Accept(of, _) | Self::Abort(of, ..) => {
                of.rename(by);
            }
            Self::Prepare | Self::Refuse | Self::Commit(_) => {}
        }
    }
}

/// The Paxos instance of one resource manager: its acceptors' states and the messages that they
/// have sent.
#[derive(Clone, Default, Data)]
struct ResourcePaxosInstance {
    /// The acceptors that have promised ballot 1.
    promised: BTreeSet<AcceptorId>,
    votes: BTreeMap<AcceptorId, (Ballot, IsPrepared)>,
    promises: BTreeMap<AcceptorId, Option<IsPrepared>>,
    proposed: Option<IsPrepared>,
    accepted: BTreeMap<(Ballot, AcceptorId), IsPrepared>,
}

#[derive(Clone, Default, Data)]
pub(crate) struct PaxosCommit {
    instances: BTreeMap<Process, ResourcePaxosInstance>,
    // Resource manager state.
    prepared: bool,
    outcome: Option<bool>,
}

fn resources(group: Group) -> impl Iterator<Item = Process> + Clone {
    group.processes().skip(usize::from(FIRST_RESOURCE))
}

impl ResourcePaxosInstance {
    fn accept(&mut self, (acceptor, ballot): (AcceptorId, Ballot), value: IsPrepared) {
        if ballot {
            self.promised.insert(acceptor);
        }
        self.votes.insert(acceptor, (ballot, value));
        self.accepted.insert((ballot, acceptor), value);
    }

    /// Returns each ballot and quorum in which `value` was accepted.
    fn decided(&self, value: IsPrepared) -> impl Iterator<Item = (Ballot, [AcceptorId; 2])> + '_ {
        let all = [false, true].into_iter().flat_map(|b| MAJORITIES.map(|majority| (b, majority)));
        all.filter(move |(ballot, majority)| {
            majority.iter().all(|one| self.accepted.get(&(*ballot, *one)) == Some(&value))
        })
    }

    /// Returns the value to propose in ballot 1, once all of the quorum have promised.
    fn safe(&self, majority: [AcceptorId; 2]) -> Option<IsPrepared> {
        let mut safe = false;
        for acceptor in majority {
            safe = self.promises.get(&acceptor)?.unwrap_or(safe);
        }
        Some(safe)
    }
}

impl Protocol for PaxosCommit {
    type Problem = Consensus;
    type Config = ();
    type Message = PaxosCommitMessage;
    type Timer = Timer;
    type Stable = ();

    fn domain((): &()) -> Domain {
        Domain { size: 2 }
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let mut new = Self::default();
        match cx.me {
            ACCEPTOR_HOST => {
                new.instances =
                    resources(cx.group).map(|r| (r, ResourcePaxosInstance::default())).collect();
            }
            INITIATOR => resources(cx.group).for_each(|r| cx.set_timer(Timer::Begin(r), 1)),
            _ => [Timer::Prepare, Timer::Refuse].into_iter().for_each(|t| cx.set_timer(t, 1)),
        }
        new
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(
        &mut self,
        from: Process,
        message: PaxosCommitMessage,
        cx: &mut Context<'_, Self>,
    ) {
        let before = self.enabled_actions();
        match message {
            PaxosCommitMessage::Propose(acceptor, value) => {
                self.accept(from, (acceptor, false), value, cx)
            }
            PaxosCommitMessage::Prepare(acceptor, resource) => {
                let Some(paxos) = self.instances.get_mut(&resource) else { return };
                if paxos.promised.insert(acceptor) {
                    let vote = paxos.votes.get(&acceptor).map(|(_, value)| *value);
                    paxos.promises.insert(acceptor, vote);
                }
            }
            PaxosCommitMessage::Decided(commit) => {
                cx.cite(OBEY);
                self.end(commit, cx);
            }
            PaxosCommitMessage::Accepted(..) => {}
        }
        self.update_timers(&before, cx);
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        let before = self.enabled_actions();
        match timer {
            Timer::Prepare | Timer::Refuse => {
                self.prepared = timer == Timer::Prepare;
                for acceptor in 0..ACCEPTORS {
                    cx.send(ACCEPTOR_HOST, PaxosCommitMessage::Propose(acceptor, self.prepared));
                }
                cx.cancel_timer(Timer::Prepare);
                if !self.prepared {
                    self.end(false, cx);
                }
                cx.cancel_timer(Timer::Refuse);
            }
            Timer::Begin(resource) => {
                cx.set_timer(timer, 1);
                for acceptor in 0..ACCEPTORS {
                    cx.send(ACCEPTOR_HOST, PaxosCommitMessage::Prepare(acceptor, resource));
                }
            }
            Timer::Propose(resource, majority) => {
                if let Some(paxos) = self.instances.get_mut(&resource) {
                    paxos.proposed = paxos.safe(majority);
                }
            }
            Timer::Accept(resource, acceptor) => {
                let proposed = self.instances.get(&resource).and_then(|paxos| paxos.proposed);
                if let Some(value) = proposed {
                    self.accept(resource, (acceptor, true), value, cx);
                }
            }
            Timer::Commit(_) | Timer::Abort(..) => {
                let commit = matches!(timer, Timer::Commit(_));
                for resource in resources(cx.group) {
                    cx.send(resource, PaxosCommitMessage::Decided(commit));
                }
            }
        }
        self.update_timers(&before, cx);
    }
}

impl PaxosCommit {
    fn end(&mut self, commit: bool, cx: &mut Context<'_, Self>) {
        cx.cancel_timer(Timer::Prepare);
        cx.cancel_timer(Timer::Refuse);
        self.prepared = false;
        self.outcome = Some(commit);
        cx.output(Value(u16::from(commit)));
    }

    fn accept(
        &mut self,
        resource: Process,
        (acceptor, ballot): (AcceptorId, Ballot),
        value: IsPrepared,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(paxos) = self.instances.get_mut(&resource) else { return };
        if ballot || !paxos.promised.contains(&acceptor) {
            paxos.accept((acceptor, ballot), value);
            cx.send(INITIATOR, PaxosCommitMessage::Accepted(acceptor, resource, ballot, value));
        }
    }

    /// Sets a timer for each enabled action of acceptors and leaders, and cancels the timers of
    /// disabled ones.
    fn update_timers(&self, before: &BTreeSet<Timer>, cx: &mut Context<'_, Self>) {
        let now = self.enabled_actions();
        for disabled in before.difference(&now) {
            cx.cancel_timer(*disabled);
        }
        for open in now {
            cx.set_timer(open, 1);
        }
    }

    fn enabled_actions(&self) -> BTreeSet<Timer> {
        let mut enabled = BTreeSet::new();
        for (resource, paxos) in &self.instances {
            if paxos.proposed.is_some() {
                enabled.extend((0..ACCEPTORS).map(|acceptor| Timer::Accept(*resource, acceptor)));
            } else {
                let ready = MAJORITIES.into_iter().filter(|m| paxos.safe(*m).is_some());
                enabled.extend(ready.map(|majority| Timer::Propose(*resource, majority)));
            }
            let aborted = paxos.decided(false);
            enabled.extend(
                aborted.map(|(ballot, witnesses)| Timer::Abort(*resource, ballot, witnesses)),
            );
        }
        let witnesses = self.instances.values().map(|paxos| paxos.decided(true).count());
        if !self.instances.is_empty() {
            enabled.extend((0..witnesses.product()).map(Timer::Commit));
        }
        enabled
    }
}

/// Returns the model-checking problem for Paxos Commit with the given number of resource managers.
pub(crate) fn question(resources: u16) -> NetworkQuestion<'static, PaxosCommit> {
    let group = Group { n: resources + FIRST_RESOURCE, f: 0 };
    NetworkQuestion {
        group,
        config: &(),
        scope: SearchScope { timeouts_max: None, ..SearchScope::of(Links::Lossy) },
        initial_configs: vec![InitialConfig {
            traitors: ProcessSet::new(),
            crash_stop: ProcessSet::new(),
            origin: None,
            requests: vec![(0, Vec::new()); group.size()],
        }],
        requirements: super::named(&["agreement", "irrevocability"]),
        budget: Default::default(),
        wide_fingerprints: false,
    }
}
