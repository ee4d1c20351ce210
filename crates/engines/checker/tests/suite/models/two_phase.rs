//! Two-phase commit, as in Lamport's `TwoPhase` (Gray, Lamport 2006, section 3): a transaction
//! manager p0 and n-1 resource managers. Each resource manager may abort spontaneously.

use quorate_checker::network::{InitialConfig, NetworkQuestion, SearchScope};
use quorate_kernel::{
    Context, Data, Domain, Group, Links, Message, Process, ProcessSet, Protocol, Reflect, Renamed,
    Value, rules,
};
use quorate_problems::Consensus;

rules! {
    PREPARED = "TMRcvPrepared": "the manager hears that a resource is prepared";
    COMMIT = "TMCommit": "all are prepared: commit";
    ABORT = "TMAbort": "abort at any time before";
    PREPARE = "RMPrepare": "a resource is prepared";
    CHOOSE = "RMChooseToAbort": "a resource aborts of its own accord";
    OBEY = "RMRcvMsg": "a resource does what the manager says";
}

#[derive(Clone, Data)]
#[data(except(Message))]
pub(crate) enum TwoPhaseMessage {
    Prepared,
    Commit,
    Abort,
}

impl Message for TwoPhaseMessage {
    fn label(&self, _: &dyn Fn(Value) -> String) -> String {
        format!("{self:?}")
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub(crate) enum Timer {
    Prepare,
    Commit,
    Abort,
}

impl Renamed for Timer {}

#[derive(Clone, Default, Data)]
pub(crate) struct TwoPhaseCommitModel {
    prepared: ProcessSet,
    ready: bool,
    outcome: Option<bool>,
}

const MANAGER: Process = Process(0);

impl TwoPhaseCommitModel {
    fn decide(&mut self, commit: bool, cx: &mut Context<'_, Self>) {
        for timer in [Timer::Prepare, Timer::Commit, Timer::Abort] {
            cx.cancel_timer(timer);
        }
        self.outcome = Some(commit);
        cx.output(Value(u16::from(commit)));
    }

    fn broadcast(&mut self, message: TwoPhaseMessage, cx: &mut Context<'_, Self>) {
        for other in cx.group.others(MANAGER) {
            cx.send(other, message.clone());
        }
    }
}

impl Protocol for TwoPhaseCommitModel {
    type Problem = Consensus;
    type Config = ();
    type Message = TwoPhaseMessage;
    type Timer = Timer;
    type Stable = ();

    fn domain((): &()) -> Domain {
        Domain { size: 2 }
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        if cx.me != MANAGER {
            cx.set_timer(Timer::Prepare, 1);
        }
        cx.set_timer(Timer::Abort, 1);
        Self::default()
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, from: Process, message: TwoPhaseMessage, cx: &mut Context<'_, Self>) {
        match message {
            TwoPhaseMessage::Prepared if self.outcome.is_none() => {
                cx.cite(PREPARED);
                self.prepared.insert(from);
                if self.prepared.len() + 1 == cx.group.size() {
                    cx.set_timer(Timer::Commit, 1);
                }
            }
            TwoPhaseMessage::Prepared => {}
            decision => {
                cx.cite(OBEY);
                self.decide(decision == TwoPhaseMessage::Commit, cx);
                self.ready = false;
            }
        }
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        match (timer, cx.me == MANAGER) {
            (Timer::Prepare, _) => {
                cx.cite(PREPARE);
                cx.cancel_timer(Timer::Abort);
                self.ready = true;
                cx.send(MANAGER, TwoPhaseMessage::Prepared);
            }
            (Timer::Commit, _) => {
                cx.cite(COMMIT);
                self.broadcast(TwoPhaseMessage::Commit, cx);
                self.decide(true, cx);
            }
            (Timer::Abort, true) => {
                cx.cite(ABORT);
                self.broadcast(TwoPhaseMessage::Abort, cx);
                self.decide(false, cx);
            }
            (Timer::Abort, false) => {
                cx.cite(CHOOSE);
                self.decide(false, cx);
            }
        }
    }
}

/// Returns the model-checking problem for two-phase commit with the given number of resource
/// managers.
pub(crate) fn question(managers: u16) -> NetworkQuestion<'static, TwoPhaseCommitModel> {
    let group = Group { n: managers + 1, f: 0 };
    let requirements = ["agreement", "irrevocability"];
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
        requirements: super::named(&requirements),
        budget: Default::default(),
        wide_fingerprints: false,
    }
}
