//! Consensus by a rotating coordinator and a failure detector that may err.
//!
//! Problem: consensus. Source: Chandra, Toueg 1996, 6.2, with a detector of class ◇P, which is
//! more than the ◇S that it needs.
//! Resilience: n > 2f crashes. Safe whatever the detector says and however late messages come;
//! decides once the detector stops to suspect some correct process.
//!
//! A coordinator asks a majority for their estimates and proposes the latest. It decides once a
//! majority has adopted the proposal. Every later coordinator asks a majority too, and the two
//! share a process: so the latest estimate that it hears is the decided one.
//!
//! What differs: a process that has nothing to propose takes up the first estimate it hears, so
//! that it can coordinate. Whoever decides falls silent, since its decision has gone to all: so
//! does its part, the detector.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Context, Data, Description, Domain, Faults, Flaw, Group, Links, Part, Process,
    Protocol, Round, Search, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::Consensus;

use crate::ballot::majority;
use crate::detector::heartbeat::{self, Heartbeat};

rules! {
    ESTIMATE = "P1": "send the estimate, and the round of its last update, to the coordinator";
    PROPOSE = "P2": "the coordinator proposes to all the estimate of a majority that was updated \
        last";
    ACK = "P3a": "the proposal arrives: take it as the estimate, and acknowledge it to the \
        coordinator";
    NACK = "P3b": "the coordinator is suspected before that: refuse, and go to the next round";
    DECIDE = "P4a": "a majority acknowledged the coordinator's proposal, so the value is locked: \
        multicast the decision";
    FAIL = "P4b": "a process among a majority refused: the coordinator goes to the next round";
    DELIVER = "R": "deliver the decision: pass it on to all, then decide";
}

mutants! {
    EARLIEST = "earliest-estimate" breaks PROPOSE: "proposes the estimate that was updated first",
        "";
    FEW_ACKS = "half-acks" breaks DECIDE: "decides with n/2 acknowledgements, rounded down", "";
    FEW_ESTIMATES = "half-estimates" breaks PROPOSE: "proposes with n/2 estimates, rounded down",
        "";
    UNDATED = "undated" breaks ACK: "takes the proposal, and not the round of its update", "";
    ACKS_ONLY = "waits-for-acks" breaks FAIL: "waits for a majority of acknowledgements, whatever \
        the refusals", "";
    NO_RELAY = "keeps-it-to-itself" breaks DELIVER: "decides what it hears was decided, and passes \
        it on to nobody", "";
}

/// The configuration; it never changes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed.
    pub domain: Domain,
    /// The coordinator of round 1.
    pub first: Process,
    /// How the failure detector is set.
    pub detector: heartbeat::Config,
}

/// What is sent.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// The estimate in a round, and the round of its last update.
    Estimate(Round, Value, Round),
    /// What the coordinator proposes in a round.
    Propose(Round, Value),
    /// True if the proposal of a round was taken.
    Reply(Round, bool),
    /// What was decided.
    Decided(Value),
    /// The sender is alive.
    Alive(heartbeat::Message),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Estimate(round, value, updated) => {
                format!("est {round}: {} of {updated}", name(*value))
            }
            Self::Propose(round, value) => format!("propose {round}: {}", name(*value)),
            Self::Reply(round, true) => format!("ack {round}"),
            Self::Reply(round, false) => format!("nack {round}"),
            Self::Decided(value) => format!("decided {}", name(*value)),
            Self::Alive(_) => "alive".into(),
        }
    }
}

/// What came in one round.
#[derive(Clone, Default, Data)]
pub struct Came {
    /// Estimates, by sender: the round of the last update, and the value.
    estimates: BTreeMap<Process, (Round, Value)>,
    proposal: Option<Value>,
    replies: BTreeMap<Process, bool>,
}

/// What the process waits for.
#[derive(Clone, Copy, Data)]
pub enum Phase {
    /// Something to propose.
    Idle,
    /// As the coordinator, estimates.
    Estimates,
    /// The proposal.
    Proposal,
    /// As the coordinator, replies.
    Replies,
    /// Nothing: it has decided.
    Done,
}

/// One process.
#[derive(Clone, Data)]
pub struct ChandraToueg {
    round: Round,
    phase: Phase,
    estimate: Value,
    /// In which round the estimate was updated last.
    updated: Round,
    /// What came in this round and in later ones.
    came: BTreeMap<Round, Came>,
    /// It becomes perfect: it errs less often each time it has erred.
    detector: Heartbeat,
}

type Cx<'a> = Context<'a, ChandraToueg>;

/// Runs a handler of the failure detector.
fn detect(cx: &mut Cx<'_>, handler: impl FnOnce(&mut Context<'_, Heartbeat>)) {
    let part = Part {
        config: &cx.config.detector,
        stable: &|_| (),
        record: &|()| (),
        message: &Message::Alive,
        timer: &|timer| timer,
    };
    // It is asked whom it suspects, so it need not be heard when that changes.
    cx.part(&part, RULES.len(), handler);
}

fn coordinator(round: Round, cx: &Cx<'_>) -> Process {
    let n = u32::from(cx.group.n);
    Process(((u32::from(cx.config.first.0) + (round - 1).0 % n) % n) as u16)
}

/// A majority, unless that is what is wrong.
fn quorum(half: Flaw, cx: &Cx<'_>) -> usize {
    if cx.is_flawed(half) { (cx.group.size() / 2).max(1) } else { majority(cx.group) }
}

impl ChandraToueg {
    fn begin(&mut self, cx: &mut Cx<'_>) {
        cx.cite(ESTIMATE);
        self.round += 1;
        self.came = self.came.split_off(&self.round);
        let leads = coordinator(self.round, cx);
        self.phase = if leads == cx.me { Phase::Estimates } else { Phase::Proposal };
        cx.send(leads, Message::Estimate(self.round, self.estimate, self.updated));
    }

    /// Takes every step for which enough has come.
    fn advance(&mut self, cx: &mut Cx<'_>) {
        while match self.phase {
            Phase::Estimates => self.propose(cx),
            Phase::Proposal => self.reply(cx),
            Phase::Replies => self.conclude(cx),
            Phase::Idle | Phase::Done => false,
        } {}
    }

    fn propose(&mut self, cx: &mut Cx<'_>) -> bool {
        let Some(came) = self.came.get(&self.round) else { return false };
        if came.estimates.len() < quorum(FEW_ESTIMATES, cx) {
            return false;
        }
        let estimates = came.estimates.values();
        let latest = match cx.is_flawed(EARLIEST) {
            true => estimates.min_by_key(|(updated, _)| *updated),
            false => estimates.max_by_key(|(updated, _)| *updated),
        };
        let Some((_, value)) = latest.copied() else { return false };
        cx.cite(PROPOSE);
        self.phase = Phase::Proposal;
        cx.broadcast(Message::Propose(self.round, value));
        true
    }

    fn reply(&mut self, cx: &mut Cx<'_>) -> bool {
        let leads = coordinator(self.round, cx);
        let proposal = self.came.get(&self.round).and_then(|came| came.proposal);
        if let Some(value) = proposal {
            cx.cite(ACK);
            self.estimate = value;
            self.updated = if cx.is_flawed(UNDATED) { Round(0) } else { self.round };
        } else if self.detector.suspects(leads) {
            cx.cite(NACK);
        } else {
            return false;
        }
        cx.send(leads, Message::Reply(self.round, proposal.is_some()));
        if leads == cx.me {
            self.phase = Phase::Replies
        } else {
            self.begin(cx)
        }
        true
    }

    fn conclude(&mut self, cx: &mut Cx<'_>) -> bool {
        let Some(came) = self.came.get(&self.round) else { return false };
        let enough = quorum(FEW_ACKS, cx);
        let taken = came.replies.values().filter(|taken| **taken).count();
        let counted = if cx.is_flawed(ACKS_ONLY) { taken } else { came.replies.len() };
        if counted < enough {
            return false;
        }
        if taken >= enough {
            cx.cite(DECIDE);
            self.decide(self.estimate, cx);
            return false;
        }
        cx.cite(FAIL);
        self.begin(cx);
        true
    }

    fn decide(&mut self, value: Value, cx: &mut Cx<'_>) {
        let told = self.phase != Phase::Replies;
        if !told || !cx.is_flawed(NO_RELAY) {
            for other in cx.group.others(cx.me) {
                cx.send(other, Message::Decided(value));
            }
        }
        self.phase = Phase::Done;
        self.estimate = value;
        self.came.clear();
        detect(cx, |cx| self.detector.stop(cx));
        cx.output(value);
    }

    /// What came in a round that is not over; `None` if it is.
    fn open(&mut self, round: Round) -> Option<&mut Came> {
        (round >= self.round.max(Round::FIRST)).then(|| self.came.entry(round).or_default())
    }

    /// Who has nothing to propose takes up the first estimate it hears.
    fn take_up(&mut self, value: Value, cx: &mut Cx<'_>) {
        if self.phase == Phase::Idle {
            self.estimate = value;
            self.begin(cx);
        }
    }
}

impl Protocol for ChandraToueg {
    type Problem = Consensus;
    type Config = Config;
    type Message = Message;
    type Timer = heartbeat::Timer;
    type Stable = ();

    const ROUND_INVARIANT: bool = true;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn round(&self) -> u32 {
        self.round.0
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        let detector = Heartbeat::new(&cx.config.detector, cx.group);
        detect(cx, |cx| detector.begin(cx));
        Self {
            round: Round(0),
            phase: Phase::Idle,
            estimate: Value::DEFAULT,
            updated: Round(0),
            came: BTreeMap::new(),
            detector,
        }
    }

    fn on_input(&mut self, input: Value, cx: &mut Cx<'_>) {
        if cx.config.domain.contains(input) {
            self.take_up(input, cx);
            self.advance(cx);
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        if self.phase == Phase::Done || from.0 >= cx.group.n {
            return;
        }
        let domain = cx.config.domain;
        match message {
            Message::Estimate(round, value, updated) if domain.contains(value) => {
                let Some(came) = self.open(round) else { return };
                came.estimates.entry(from).or_insert((updated, value));
                self.take_up(value, cx);
            }
            Message::Propose(round, value) if domain.contains(value) => {
                if coordinator(round, cx) != from {
                    return;
                }
                let Some(came) = self.open(round) else { return };
                came.proposal.get_or_insert(value);
                self.take_up(value, cx);
            }
            Message::Reply(round, taken) => {
                let Some(came) = self.open(round) else { return };
                came.replies.entry(from).or_insert(taken);
            }
            Message::Decided(value) if domain.contains(value) => {
                cx.cite(DELIVER);
                self.decide(value, cx);
            }
            Message::Alive(beat) => detect(cx, |cx| self.detector.on_message(from, beat, cx)),
            _ => return,
        }
        self.advance(cx);
    }

    fn on_timer(&mut self, timer: heartbeat::Timer, cx: &mut Cx<'_>) {
        if self.phase != Phase::Done {
            detect(cx, |cx| self.detector.on_timer(timer, cx));
            self.advance(cx);
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["rotating-coordinator"],
            title: "coordinators take turns, and a detector that may err says when",
            source: "Chandra, Toueg 1996, 6.2",
            notes: "Once a majority has acknowledged a proposal, every later coordinator finds it \
                in any majority's estimates, as the one updated last: it is locked, and no mistake \
                of the detector can undo that. Mistakes cost rounds only: with n <= 2f, or without \
                any bound on time, it blocks and is not wrong. The coordinator must wait for a \
                majority of replies of either kind: waiting for acknowledgements alone blocks on a \
                refusal. Processes that have acknowledged go on to the next round at once; what \
                they send there depends on the schedule. So do the heartbeats, which end with the \
                decision: both are not in the count of messages. --set period=TICKS is how often \
                one tells that one is alive, timeout=TICKS how long another is waited for at \
                first, patience=TICKS how much longer after each mistake.",
            timing: Timing::Partial,
            faults: Faults::Crash,
            default_search: Some(Search { rounds: Some(2), timers: 1, ..Search::WHOLE }),
            bound: Bound::HALF,
            rounds: "4 delays",
            messages: "(n-1)(n+3) of round 1 and the decision; later rounds and heartbeats not \
                counted",
            special: Some("coordinator"),
            mutants: MUTANTS.to_vec(),
            rules: [RULES.to_vec(), Heartbeat::describe().rules].concat(),
            claims: claims(),
            ..Description::new("chandra-toueg")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.only_or(&[], &["period", "timeout", "patience"])?;
        let delay = setup.delay_ticks;
        let ticks = |key, default| setup.number(key, default, 1, 1 << 40);
        let timeout_ticks = ticks("timeout", (2 * delay).saturating_add(1))?;
        let detector = heartbeat::Config {
            domain: setup.domain,
            period_ticks: ticks("period", delay.max(1))?,
            delay_ticks: delay,
            // The detector suspects one tick after its time.
            patience_ticks: timeout_ticks - 1,
            step_ticks: ticks("patience", delay.max(1))?,
        };
        Ok(Config { domain: setup.domain, first: setup.special, detector })
    }

    /// Every process coordinates once more, each after the longest timeout.
    fn calm_ticks(group: Group, config: &Config) -> u64 {
        let detector = &config.detector;
        let turn = detector.patience_ticks
            + 1
            + (GROWN + 8) * (detector.step_ticks + detector.period_ticks);
        (2 + u64::from(group.n)) * turn
    }
}

/// What a timeout may have grown to before time was bounded, in delays.
const GROWN: u64 = 64;

fn claims() -> Vec<Claim> {
    let safe = |requirement| {
        Claim::new(requirement, Faults::Crash, Bound::ANY)
            .timed(Timing::Asynchronous)
            .over(Links::Lossy)
    };
    let decided = Claim::new("termination", Faults::Crash, Bound::HALF)
        .timed(Timing::Partial)
        .breaks(&[(2, 1), (4, 2)]);
    [
        safe("agreement"),
        safe("uniform-agreement"),
        safe("irrevocability"),
        safe("validity-all"),
        safe("validity-proposed"),
        decided,
    ]
    .into()
}
