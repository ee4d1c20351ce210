//! Non-blocking atomic commitment with a failure detector (Raynal 1997). Each process votes, and
//! commits when all have voted yes and none is suspected. The detector's output is arbitrary, and
//! any process may crash. Messages delivered to a crashed process remain part of the state.

use std::collections::BTreeMap;

use quorate_checker::network::{InitialConfig, NetworkQuestion, SearchScope};
use quorate_kernel::{
    Context, Data, Domain, Group, Links, Process, ProcessSet, Protocol, Reflect, Renamed, Value,
};
use quorate_problems::Consensus;

#[derive(Clone, Data)]
pub(crate) struct CommitVote {
    yes: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub(crate) enum Timer {
    /// The timer whose firing toggles the output of the process's failure detector.
    Suspect,
    Vote,
    /// The timer whose firing delivers the process's own vote to itself.
    Own,
    Abort,
    Commit,
    Crash,
}

impl Renamed for Timer {}

#[derive(Clone, Copy, Data)]
enum Phase {
    Open(bool),
    Voted,
    Aborted,
    Committed,
    Crashed,
}

#[derive(Clone, Data)]
pub(crate) struct NonBlockingCommitProcess {
    phase: Phase,
    suspects: bool,
    /// The process's own vote, until it is delivered to the process itself.
    own: Option<bool>,
    votes: BTreeMap<Process, bool>,
}

impl Protocol for NonBlockingCommitProcess {
    type Problem = Consensus;
    type Config = ();
    type Message = CommitVote;
    type Timer = Timer;
    type Stable = ();

    fn domain((): &()) -> Domain {
        Domain { size: 2 }
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let phase = Phase::Open(cx.choose(2) == 1);
        let suspects = cx.choose(2) == 1;
        let new = Self { phase, suspects, own: None, votes: BTreeMap::new() };
        new.update_timers(cx);
        new
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, from: Process, vote: CommitVote, cx: &mut Context<'_, Self>) {
        self.votes.insert(from, vote.yes);
        self.update_timers(cx);
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        match (timer, self.phase) {
            (Timer::Suspect, _) => self.suspects = !self.suspects,
            (Timer::Vote, Phase::Open(yes)) => {
                self.phase = Phase::Voted;
                self.own = Some(yes);
                for other in cx.group.others(cx.me) {
                    cx.send(other, CommitVote { yes });
                }
            }
            (Timer::Own, _) => self.votes.extend(self.own.take().map(|yes| (cx.me, yes))),
            (Timer::Abort, _) => self.phase = Phase::Aborted,
            (Timer::Commit, _) => self.phase = Phase::Committed,
            (Timer::Crash, _) => self.phase = Phase::Crashed,
            (Timer::Vote, _) => {}
        }
        self.update_timers(cx);
    }
}

impl NonBlockingCommitProcess {
    /// Sets a timer for each enabled action, and cancels the timers of disabled ones.
    fn update_timers(&self, cx: &mut Context<'_, Self>) {
        let voted = self.phase == Phase::Voted;
        let refused = self.votes.values().any(|yes| !yes);
        let all = self.votes.len() == cx.group.size();
        for (timer, can) in [
            (Timer::Suspect, true),
            (Timer::Vote, matches!(self.phase, Phase::Open(_))),
            (Timer::Own, self.own.is_some()),
            (Timer::Abort, voted && (self.suspects || refused)),
            (Timer::Commit, voted && all && !refused && !self.suspects),
            (Timer::Crash, self.phase != Phase::Crashed),
        ] {
            if can {
                cx.set_timer(timer, 1);
            } else {
                cx.cancel_timer(timer);
            }
        }
    }
}

/// Returns the model-checking problem for non-blocking atomic commitment with the given number of
/// processes.
pub(crate) fn question(processes: u16) -> NetworkQuestion<'static, NonBlockingCommitProcess> {
    let group = Group { n: processes, f: processes };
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
        requirements: super::named(&["agreement"]),
        budget: Default::default(),
        wide_fingerprints: false,
    }
}
