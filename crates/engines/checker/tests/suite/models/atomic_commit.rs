//! Atomic commitment with a simple broadcast (Babaoglu, Toueg 1993, section 4.2). Coordinator p0
//! requests and collects votes, decides, and broadcasts the decision. Any process may crash, and
//! crashes are eventually detected.
//!
//! The original specification reads whether another process is alive. Here a crashing process sends
//! a notification where it matters: to the coordinator if it has not voted, or to the participants
//! that have not been asked to vote.

use std::collections::BTreeMap;

use quorate_checker::network::{InitialConfig, NetworkQuestion, SearchScope};
use quorate_kernel::{
    Context, Data, Domain, Group, Links, Process, ProcessSet, Protocol, Reflect, Renamed, Renaming,
    Value,
};
use quorate_problems::Consensus;

#[derive(Clone, Data)]
pub(crate) enum CommitMessage {
    Request,
    Vote(bool),
    Decision(bool),
    Dead,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub(crate) enum Timer {
    RequestVote(Process),
    Decide,
    SendDecision(Process),
    Refuse,
    Die,
}

impl Renamed for Timer {
    fn rename(&mut self, by: &Renaming) {
        if let Self::RequestVote(whom) | Self::SendDecision(whom) = self {
            whom.rename(by);
        }
    }
}

#[derive(Clone, Data)]
pub(crate) struct AtomicCommitProcess {
    dead: bool,
    decision: Option<bool>,
    // Coordinator state.
    asked: ProcessSet,
    votes: BTreeMap<Process, bool>,
    // Participant state.
    votes_yes: bool,
    voted: bool,
}

const COORDINATOR: Process = Process(0);

impl Protocol for AtomicCommitProcess {
    type Problem = Consensus;
    type Config = ();
    type Message = CommitMessage;
    type Timer = Timer;
    type Stable = ();

    fn domain((): &()) -> Domain {
        Domain { size: 2 }
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        cx.set_timer(Timer::Die, 1);
        let is_coordinator = cx.me == COORDINATOR;
        if is_coordinator {
            for other in cx.group.others(COORDINATOR) {
                cx.set_timer(Timer::RequestVote(other), 1);
            }
        }
        Self {
            dead: false,
            decision: None,
            asked: ProcessSet::new(),
            votes: BTreeMap::new(),
            votes_yes: !is_coordinator && cx.choose(2) == 1,
            voted: false,
        }
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, from: Process, message: CommitMessage, cx: &mut Context<'_, Self>) {
        let others = cx.group.size() - 1;
        let collects = self.asked.len() == others && !self.votes.contains_key(&from);
        match message {
            _ if self.dead => {}
            CommitMessage::Request => {
                cx.send(COORDINATOR, CommitMessage::Vote(self.votes_yes));
                self.voted = true;
                if !self.votes_yes && self.decision.is_none() {
                    cx.set_timer(Timer::Refuse, 1);
                }
            }
            _ if self.decision.is_some() => {}
            CommitMessage::Vote(yes) if collects => {
                self.votes.insert(from, yes);
                if self.votes.len() == others {
                    cx.set_timer(Timer::Decide, 1);
                }
            }
            CommitMessage::Dead if cx.me != COORDINATOR || collects => self.decide(false, cx),
            CommitMessage::Decision(commit) => self.decide(commit, cx),
            CommitMessage::Vote(_) | CommitMessage::Dead => {}
        }
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        match timer {
            Timer::RequestVote(other) => {
                self.asked.insert(other);
                cx.send(other, CommitMessage::Request);
            }
            Timer::Decide => self.decide(self.votes.values().all(|yes| *yes), cx),
            Timer::SendDecision(other) => {
                if let Some(commit) = self.decision {
                    cx.send(other, CommitMessage::Decision(commit));
                }
            }
            Timer::Refuse => self.decide(false, cx),
            Timer::Die => self.die(cx),
        }
    }
}

impl AtomicCommitProcess {
    fn decide(&mut self, commit: bool, cx: &mut Context<'_, Self>) {
        cx.cancel_timer(Timer::Refuse);
        self.decision = Some(commit);
        cx.output(Value(u16::from(commit)));
        if cx.me == COORDINATOR {
            for other in cx.group.others(COORDINATOR) {
                cx.set_timer(Timer::SendDecision(other), 1);
            }
        }
    }

    fn die(&mut self, cx: &mut Context<'_, Self>) {
        self.dead = true;
        cx.cancel_timer(Timer::Refuse);
        cx.cancel_timer(Timer::Decide);
        for other in cx.group.others(COORDINATOR) {
            cx.cancel_timer(Timer::RequestVote(other));
            cx.cancel_timer(Timer::SendDecision(other));
            if cx.me == COORDINATOR && !self.asked.contains(other) {
                cx.send(other, CommitMessage::Dead);
            }
        }
        if cx.me != COORDINATOR && !self.voted {
            cx.send(COORDINATOR, CommitMessage::Dead);
        }
    }
}

/// Returns the model-checking problem for atomic commitment with the given number of participants.
pub(crate) fn question(participants: u16) -> NetworkQuestion<'static, AtomicCommitProcess> {
    let group = Group { n: participants + 1, f: 0 };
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
