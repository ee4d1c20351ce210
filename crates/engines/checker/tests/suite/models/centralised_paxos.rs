//! Paxos with leaders that read messages without receiving them (Lamport 2001, section 2): a ballot
//! proceeds as soon as a majority has promised it. No single process could see that, so p1
//! simulates all three acceptors and the leaders. p0 starts any ballot any number of times, and p2
//! is the learner.

use std::collections::{BTreeMap, BTreeSet};

use quorate_checker::network::{InitialConfig, NetworkQuestion, SearchScope};
use quorate_kernel::{
    Context, Data, Domain, Group, Links, Process, ProcessSet, Protocol, Reflect, Renamed, Renaming,
    Value,
};
use quorate_problems::Consensus;

const ACCEPTORS: u8 = 3;
/// The majority quorums: all pairs of the three acceptors.
const MAJORITIES: [[u8; 2]; 3] = [[0, 1], [0, 2], [1, 2]];
const VALUES: u16 = 2;

const INITIATOR: Process = Process(0);
const ACCEPTOR_HOST: Process = Process(1);
const LEARNER: Process = Process(2);

/// A ballot number, from 1; 0 means none.
type Ballot = u8;
type AcceptorId = u8;
type AcceptedProposal = Option<(Ballot, Value)>;

#[derive(Clone, Data)]
pub(crate) enum CentralisedPaxosMessage {
    Prepare(AcceptorId, Ballot),
    Accepted(AcceptorId, Ballot),
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub(crate) enum Timer {
    Begin(Ballot),
    /// A phase 2a step: the ballot, its value, the quorum, and the acceptor whose promise shows
    /// that the value is safe. The TLA+ specification generates one step per combination.
    Propose(Ballot, Value, [AcceptorId; 2], Option<AcceptorId>),
    Accept(AcceptorId, Ballot),
}

impl Renamed for Timer {
    fn rename(&mut self, by: &Renaming) {
        if let Self::Propose(_, value, ..) = self {
            value.rename(by);
        }
    }
}

#[derive(Clone, Default, Data)]
pub(crate) struct CentralisedPaxos {
    promised: BTreeMap<AcceptorId, Ballot>,
    votes: BTreeMap<AcceptorId, (Ballot, Value)>,
    promises: BTreeMap<(Ballot, AcceptorId), AcceptedProposal>,
    proposed: BTreeMap<Ballot, Value>,
    accepted: BTreeSet<(Ballot, AcceptorId)>,
}

impl Protocol for CentralisedPaxos {
    type Problem = Consensus;
    /// The highest Paxos ballot number that may be started.
    type Config = Ballot;
    type Message = CentralisedPaxosMessage;
    type Timer = Timer;
    type Stable = ();

    fn domain(_: &Ballot) -> Domain {
        Domain { size: VALUES }
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        if cx.me == INITIATOR {
            for ballot in 1..=*cx.config {
                cx.set_timer(Timer::Begin(ballot), 1);
            }
        }
        Self::default()
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(
        &mut self,
        _: Process,
        message: CentralisedPaxosMessage,
        cx: &mut Context<'_, Self>,
    ) {
        let CentralisedPaxosMessage::Prepare(acceptor, ballot) = message else { return };
        if ballot > self.promised(acceptor) {
            let before = self.enabled_actions(*cx.config);
            self.promised.insert(acceptor, ballot);
            self.promises.insert((ballot, acceptor), self.votes.get(&acceptor).copied());
            self.update_timers(&before, cx);
        }
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        let before = self.enabled_actions(*cx.config);
        match timer {
            Timer::Begin(ballot) => {
                cx.set_timer(timer, 1);
                for acceptor in 0..ACCEPTORS {
                    cx.send(ACCEPTOR_HOST, CentralisedPaxosMessage::Prepare(acceptor, ballot));
                }
            }
            Timer::Propose(ballot, value, ..) => {
                self.proposed.insert(ballot, value);
            }
            Timer::Accept(acceptor, ballot) => {
                let Some(value) = self.proposed.get(&ballot).copied() else { return };
                self.promised.insert(acceptor, ballot);
                self.votes.insert(acceptor, (ballot, value));
                self.accepted.insert((ballot, acceptor));
                cx.send(LEARNER, CentralisedPaxosMessage::Accepted(acceptor, ballot));
                if self.accepted.iter().filter(|(of, _)| *of == ballot).count() > 1 {
                    cx.output(value);
                }
            }
        }
        self.update_timers(&before, cx);
    }
}

impl CentralisedPaxos {
    fn promised(&self, acceptor: AcceptorId) -> Ballot {
        self.promised.get(&acceptor).copied().unwrap_or(0)
    }

    /// Sets a timer for each enabled action, and cancels the timers of disabled ones.
    fn update_timers(&self, before: &BTreeSet<Timer>, cx: &mut Context<'_, Self>) {
        let now = self.enabled_actions(*cx.config);
        for disabled in before.difference(&now) {
            cx.cancel_timer(*disabled);
        }
        for open in now {
            cx.set_timer(open, 1);
        }
    }

    /// Returns the enabled actions of acceptors and leaders, as timers.
    fn enabled_actions(&self, last: Ballot) -> BTreeSet<Timer> {
        let mut enabled = BTreeSet::new();
        for ballot in 1..=last {
            if self.proposed.contains_key(&ballot) {
                let free = |acceptor: &AcceptorId| self.promised(*acceptor) <= ballot;
                let accept = |acceptor| Timer::Accept(acceptor, ballot);
                enabled.extend((0..ACCEPTORS).filter(free).map(accept));
                continue;
            }
            for majority in MAJORITIES {
                let promise = |acceptor: &AcceptorId| {
                    self.promises.get(&(ballot, *acceptor)).map(|vote| (*acceptor, *vote))
                };
                let promises: Vec<_> = majority.iter().filter_map(promise).collect();
                if promises.len() == majority.len() {
                    let safe = safe(&promises).into_iter();
                    enabled.extend(
                        safe.map(|(v, witness)| Timer::Propose(ballot, v, majority, witness)),
                    );
                }
            }
        }
        enabled
    }
}

/// Returns the values that a quorum's promises make safe to propose, each with the acceptor whose
/// vote shows it.
fn safe(promises: &[(AcceptorId, AcceptedProposal)]) -> Vec<(Value, Option<AcceptorId>)> {
    let last = promises.iter().filter_map(|(_, vote)| vote.map(|(ballot, _)| ballot)).max();
    if last.is_none() {
        return (0..VALUES).map(|value| (Value(value), None)).collect();
    }
    let witness = promises.iter().filter_map(|(acceptor, vote)| Some((*acceptor, (*vote)?)));
    let newest = witness.filter(|(_, (ballot, _))| Some(*ballot) == last);
    newest.map(|(acceptor, (_, value))| (value, Some(acceptor))).collect()
}

/// Returns the model-checking problem for Paxos with ballots 1 to `last`.
pub(crate) fn question(last: &Ballot) -> NetworkQuestion<'_, CentralisedPaxos> {
    let group = Group { n: 3, f: 0 };
    NetworkQuestion {
        group,
        config: last,
        scope: SearchScope { timeouts_max: None, ..SearchScope::of(Links::Lossy) },
        initial_configs: vec![InitialConfig {
            traitors: ProcessSet::new(),
            crash_stop: ProcessSet::new(),
            origin: None,
            requests: vec![(0, Vec::new()); group.size()],
        }],
        requirements: super::named(&["irrevocability"]),
        budget: Default::default(),
        wide_fingerprints: false,
    }
}
