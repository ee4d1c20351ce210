//! Chandra-Toueg consensus: a rotating coordinator and an unreliable failure detector.
//!
//! Problem: consensus. Source: Chandra, Toueg 1996, 6.2, with a detector of class ◇P, although ◇S
//! would suffice. Resilience: n > 2f crashes. Safe under any detector output and any delays;
//! terminates once some correct process is no longer suspected.
//!
//! A coordinator collects estimates from a majority and proposes the most recent one. It decides
//! once a majority has adopted the proposal. Every later coordinator also hears from a majority,
//! and the two majorities intersect, so the most recent estimate that it sees is the decided value.
//!
//! What differs: a process without an input adopts the first estimate that it receives, so that it
//! can act as coordinator. A process that decides halts, together with its failure detector, since
//! it has sent the decision to all.
//!
//! With `detector=any` a process is as in the paper's proof of safety. It may suspect its
//! coordinator at any time, waits for its own input, and takes a message only in that message's
//! round. The heartbeats and the buffer for later rounds add no run to those: to buffer a message
//! is to delay it, and to adopt an estimate is to get it as an input. With that setting the
//! handlers are anonymous, and are proved safe for all sizes.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Ballot, Bound, Claim, Context, Data, DefaultSearch, Description, Domain, Epoch, Faults, Group,
    Links, Mutation, Parameter, Protocol, Reflect, Renamed, Renaming, Setup, SubProtocol, Timing,
    Value, mutants, rules,
};
use quorate_problems::Consensus;
use quorate_threshold::Threshold;
use quorate_threshold::voting::{
    Answers, Name, NoVoters, Opaque, Reports, Shown, Voting, VotingContext, VotingHandlers,
};

use crate::detector::heartbeat::{self, HeartbeatDetector};
use crate::quorum::{half, majority};

rules! {
    ESTIMATE = "P1": "In each round, send the coordinator your estimate, and the round in which \
        you last updated it.";
    PROPOSE = "P2": "If the coordinator has estimates from a majority, then it proposes the most \
        recently updated estimate to all.";
    ACK = "P3a": "If the proposal arrives, then take it as your estimate, note this round as that \
        of the update, and acknowledge it to the coordinator.";
    NACK = "P3b": "If you suspect the coordinator before its proposal arrives, then refuse, and go \
        to the next round.";
    DECIDE = "P4a": "If a majority has acknowledged the proposal, then its value is locked, and \
        the coordinator multicasts the decision.";
    FAIL = "P4b": "If a majority has answered and one answer is a refusal, then the coordinator \
        goes to the next round.";
    DELIVER = "R": "If the decision arrives, then pass it on to all, and decide.";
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
    NO_RELAY = "keeps-it-to-itself" breaks DELIVER: "decides on learning the decision, and does \
        not relay it", "";
}

/// The immutable configuration of Chandra-Toueg consensus.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed.
    pub domain: Domain,
    /// The size of a quorum.
    pub majority: Threshold,
    /// The size that some mutants take for one.
    pub half: Threshold,
    /// The configuration of the heartbeat failure detector.
    pub detector: heartbeat::Config,
    /// True if a timer for each round takes the place of that detector, and no message is buffered.
    pub has_any_detector: bool,
}

/// A message of Chandra-Toueg consensus.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// A process's message to the coordinator: the round, the sender's estimate, and the round in
    /// which that estimate was last updated.
    Estimate(Epoch, Value, Epoch),
    /// The coordinator's proposal in a round.
    Propose(Epoch, Value),
    /// The reply to a round's coordinator: true for ack, false for nack.
    Reply(Epoch, bool),
    /// Announces the value that the sender has decided.
    Decided(Value),
    /// A heartbeat of the failure detector.
    Alive(heartbeat::Message),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Estimate(round, value, timestamp) => {
                format!("estimate {round}: {} (round {timestamp})", name(*value))
            }
            Self::Propose(round, value) => format!("propose {round}: {}", name(*value)),
            Self::Reply(round, true) => format!("ack {round}"),
            Self::Reply(round, false) => format!("nack {round}"),
            Self::Decided(value) => format!("decided {}", name(*value)),
            Self::Alive(_) => "alive".into(),
        }
    }
}

/// A timer of the failure detector.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub enum Timer {
    /// Fires when the next heartbeat is due.
    Heartbeat,
    /// Fires when this process has been silent for too long.
    Overdue(Name),
}

impl Renamed for Timer {
    fn rename(&mut self, by: &Renaming) {
        if let Self::Overdue(process) = self {
            process.rename(by);
        }
    }
}

/// The estimates, proposal and acknowledgements that a Chandra-Toueg process has received for one
/// round.
#[derive(Clone, Default, Data)]
pub struct RoundMessages {
    /// Estimates, by sender: the round of the last update, and the value.
    estimates: Reports<Value>,
    proposal: Option<Value>,
    replies: Answers,
}

/// The phase of a Chandra-Toueg round that a process is in.
#[derive(Clone, Copy, Data)]
pub enum Phase {
    /// The process has no estimate yet, and waits for its input or for a value from another
    /// process.
    Idle,
    /// Coordinator only: waiting for estimates from a majority.
    Estimates,
    /// The process is waiting for the proposal of the round's coordinator.
    Proposal,
    /// Coordinator only: waiting for acks or nacks from a majority.
    Replies,
    /// The process has finished its round, and begins the next one when its timer expires.
    Finished,
    /// The process has decided and halted.
    Done,
}

/// Consensus with a rotating coordinator.
pub type ChandraToueg = Voting<Node>;

/// The state of one process of Chandra-Toueg consensus.
#[derive(Clone, Data)]
pub struct Node {
    round: Epoch,
    /// The coordinator of that round.
    coordinator: Name,
    phase: Phase,
    estimate: Value,
    /// The round in which the estimate was last adopted from a coordinator's proposal; 0 if it
    /// never was.
    timestamp: Epoch,
    /// The messages received for the current round and later ones.
    received: BTreeMap<Epoch, RoundMessages>,
    /// The eventually perfect failure detector. Each false suspicion increases its timeout.
    detector: Opaque<HeartbeatDetector>,
}

impl Shown for HeartbeatDetector {}

type Cx<'a> = VotingContext<'a, Node>;

/// Returns the quorum size: a majority, or n/2 if the mutation `half` is active.
fn quorum<'a>(half: Mutation, cx: &Cx<'a>) -> &'a Threshold {
    if cx.has_mutation(half) { &cx.config.half } else { &cx.config.majority }
}

impl Node {
    /// Runs a handler of the heartbeat failure detector, as a sub-protocol.
    fn with_detector(
        &mut self,
        cx: &mut Cx<'_>,
        handler: impl Fn(&mut HeartbeatDetector, &mut Context<'_, HeartbeatDetector>),
    ) {
        let part = SubProtocol {
            config: &cx.config.detector,
            stable: &|_| (),
            record: &|()| (),
            message: &Message::Alive,
            timer: &|timer| match timer {
                heartbeat::Timer::Heartbeat => Timer::Heartbeat,
                heartbeat::Timer::Overdue(process) => Timer::Overdue(process.into()),
            },
        };

        // The detector is polled, so its outputs (changes of suspicion) are discarded.
        cx.with_real_context(|cx| {
            cx.part(&part, RULES.len(), |cx| handler(self.detector.real_mut(), cx));
        });
    }

    fn suspects_coordinator(&self, cx: &Cx<'_>) -> bool {
        !cx.config.has_any_detector && self.detector.real().suspects(*self.coordinator.real())
    }

    fn start_round(&mut self, cx: &mut Cx<'_>) {
        cx.cite(ESTIMATE);
        self.round = cx.epoch_above(self.round);
        self.received = self.received.split_off(&self.round);
        self.coordinator = cx.leader_of(self.round);
        self.phase = if self.coordinator == cx.me() { Phase::Estimates } else { Phase::Proposal };
        cx.send(self.coordinator, Message::Estimate(self.round, self.estimate, self.timestamp));
        self.await_coordinator(cx);
    }

    /// Sets the timer that takes the place of the detector, if there is one.
    fn await_coordinator(&self, cx: &mut Cx<'_>) {
        if cx.config.has_any_detector {
            let timeout_ticks = 2 * cx.config.detector.initial_timeout_ticks;
            cx.set_timer_for(self.coordinator, Timer::Overdue, timeout_ticks);
        }
    }

    fn finish_round(&mut self, cx: &mut Cx<'_>) {
        if !cx.config.has_any_detector {
            return self.start_round(cx);
        }
        self.phase = Phase::Finished;
        self.received.clear();
        self.await_coordinator(cx);
    }

    /// Advances through the phases of Chandra-Toueg's rounds until the process has to wait for a
    /// message or a suspicion.
    fn advance(&mut self, cx: &mut Cx<'_>) {
        while match self.phase {
            Phase::Estimates => self.propose(cx),
            Phase::Proposal => self.reply(self.suspects_coordinator(cx), cx),
            Phase::Replies => self.conclude(cx),
            Phase::Idle | Phase::Finished | Phase::Done => false,
        } {}
    }

    fn propose(&mut self, cx: &mut Cx<'_>) -> bool {
        let Some(received) = self.received.get_mut(&self.round) else { return false };
        let estimates = &mut received.estimates;
        let Some(mut value) = cx.latest_of_quorum(estimates, None, quorum(FEW_ESTIMATES, cx))
        else {
            return false;
        };
        if cx.has_mutation(EARLIEST) {
            let earliest = estimates.real().values().min_by_key(|(timestamp, _)| *timestamp);
            value = earliest.map_or(value, |(_, value)| *value);
        }

        cx.cite(PROPOSE);
        self.phase = Phase::Proposal;
        cx.broadcast(Message::Propose(self.round, value));
        true
    }

    fn reply(&mut self, is_suspected: bool, cx: &mut Cx<'_>) -> bool {
        let proposal = self.received.get(&self.round).and_then(|received| received.proposal);
        if let Some(value) = proposal {
            cx.cite(ACK);
            self.estimate = value;
            self.timestamp = if cx.has_mutation(UNDATED) { Epoch::default() } else { self.round };
        } else if is_suspected {
            cx.cite(NACK);
        } else {
            return false;
        }

        // A coordinator never suspects itself.
        cx.send(self.coordinator, Message::Reply(self.round, proposal.is_some()));
        if proposal.is_some() && self.coordinator == cx.me() {
            self.phase = Phase::Replies
        } else {
            self.finish_round(cx)
        }
        true
    }

    fn conclude(&mut self, cx: &mut Cx<'_>) -> bool {
        let Some(received) = self.received.get_mut(&self.round) else { return false };
        let enough = quorum(FEW_ACKS, cx);
        if cx.have_agreed(&mut received.replies, enough) {
            cx.cite(DECIDE);
            self.decide(self.estimate, cx);
            return false;
        }
        if cx.has_mutation(ACKS_ONLY) || !cx.have_answered(&received.replies, enough) {
            return false;
        }

        cx.cite(FAIL);
        self.finish_round(cx);
        true
    }

    fn decide(&mut self, value: Value, cx: &mut Cx<'_>) {
        let learned = self.phase != Phase::Replies;
        if !learned || !cx.has_mutation(NO_RELAY) {
            cx.send_to_others(Message::Decided(value));
        }
        self.phase = Phase::Done;
        self.estimate = value;
        self.received.clear();

        if cx.config.has_any_detector {
            cx.cancel_timers_for_others(Timer::Overdue);
        } else {
            self.with_detector(cx, HeartbeatDetector::stop);
        }
        cx.output(value);
    }

    /// Returns the messages of `round`, or `None` if that round is over or is not buffered.
    fn round_messages(&mut self, round: Epoch, cx: &Cx<'_>) -> Option<&mut RoundMessages> {
        let is_current = round == self.round && self.phase != Phase::Finished;
        let is_kept = is_current || round > self.round && !cx.config.has_any_detector;
        (is_kept && round != Epoch::default()).then(|| self.received.entry(round).or_default())
    }

    /// Adopts `value` as the estimate and starts round 1, if the process has no estimate yet.
    fn adopt_if_idle(&mut self, value: Value, cx: &mut Cx<'_>) {
        if self.phase == Phase::Idle {
            self.estimate = value;
            self.start_round(cx);
        }
    }

    /// Keeps the estimates of the first majority. Returns false if the round is not kept.
    fn keep_estimate(&mut self, round: Epoch, estimate: (Epoch, Value), cx: &Cx<'_>) -> bool {
        // In its current round, a coordinator proposes as soon as it has those.
        let is_current = round == self.round && !cx.has_mutation(FEW_ESTIMATES);
        let is_collecting = self.phase == Phase::Estimates;
        let Some(RoundMessages { estimates, .. }) = self.round_messages(round, cx) else {
            return false;
        };

        let has_room = || estimates.real().len() < majority(cx.real_group());
        let is_wanted = if is_current { is_collecting } else { has_room() };
        if is_wanted {
            estimates.add(cx.sender(), estimate.0, estimate.1);
        }
        true
    }
}

impl VotingHandlers for Node {
    type Problem = Consensus;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Stable = ();
    type Tally = NoVoters;

    const ROUND_INVARIANT: bool = true;

    fn ballot(&self) -> Ballot {
        self.round.into()
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        let mut new = Self {
            round: Epoch::default(),
            coordinator: cx.special(),
            phase: Phase::Idle,
            estimate: Value::DEFAULT,
            timestamp: Epoch::default(),
            received: BTreeMap::new(),
            detector: cx.shown(|config, group| HeartbeatDetector::new(&config.detector, group)),
        };
        if !cx.config.has_any_detector {
            new.with_detector(cx, |detector, cx| detector.start_monitoring(cx));
        }
        new
    }

    fn on_input(&mut self, input: Value, cx: &mut Cx<'_>) {
        if cx.config.domain.contains(input) {
            self.adopt_if_idle(input, cx);
            self.advance(cx);
        }
    }

    fn on_message(&mut self, message: Message, cx: &mut Cx<'_>) {
        if self.phase == Phase::Done {
            return;
        }

        let domain = cx.config.domain;
        match message {
            Message::Estimate(round, value, timestamp) if domain.contains(value) => {
                if !self.keep_estimate(round, (timestamp, value), cx) {
                    return;
                }
                self.adopt_if_idle(value, cx);
            }
            Message::Propose(round, value) if domain.contains(value) => {
                // A coordinator that collects estimates has not proposed yet.
                let is_foreign =
                    || self.phase == Phase::Estimates || cx.sender() != self.coordinator;
                if round == self.round && is_foreign() {
                    return;
                }
                let Some(received) = self.round_messages(round, cx) else { return };
                received.proposal.get_or_insert(value);
                self.adopt_if_idle(value, cx);
            }
            Message::Reply(round, acked) => {
                let Some(received) = self.round_messages(round, cx) else { return };
                received.replies.add(cx.sender(), acked);
            }
            Message::Decided(value) if domain.contains(value) => {
                cx.cite(DELIVER);
                self.decide(value, cx);
            }
            Message::Alive(heartbeat) => {
                let from = *cx.sender().real();
                self.with_detector(cx, |detector, cx| detector.on_message(from, heartbeat, cx));
            }
            _ => return,
        }
        self.advance(cx);
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_>) {
        match self.phase {
            Phase::Done => {}
            Phase::Finished => self.start_round(cx),
            Phase::Proposal if cx.config.has_any_detector => {
                _ = self.reply(self.coordinator != cx.me(), cx)
            }
            _ if cx.config.has_any_detector => {}
            _ => {
                let timer = match timer {
                    Timer::Heartbeat => heartbeat::Timer::Heartbeat,
                    Timer::Overdue(process) => heartbeat::Timer::Overdue(*process.real()),
                };
                self.with_detector(cx, |detector, cx| detector.on_timer(timer, cx));
                self.advance(cx);
            }
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["rotating-coordinator"],
            title: "a rotating coordinator and an unreliable failure detector",
            source: "Chandra, Toueg 1996, 6.2",
            notes: "Once a majority has acknowledged a proposal, the value is locked: every later \
                coordinator finds it as the most recent estimate in any majority. No mistake of \
                the detector can undo that; mistakes only cost rounds. With n <= 2f, or with \
                unbounded delays, the protocol blocks but stays safe.\n\n\
                The coordinator must wait for a majority of replies of either kind: waiting for \
                acknowledgements alone blocks on a refusal.\n\n\
                Processes that have acknowledged start the next round at once. The message count \
                omits what they send there and the heartbeats, which end with the decision, \
                because both depend on the schedule.\n\n\
                --set period=TICKS sets the heartbeat interval, timeout=TICKS the initial timeout, \
                and patience=TICKS its increase after each false suspicion.",
            timing: Timing::Partial,
            faults: Faults::Crash,
            default_search: Some(DefaultSearch {
                rounds: Some(2),
                timers: 1,
                ..DefaultSearch::WHOLE
            }),
            bound: Bound::HALF,
            rounds: "4 delays",
            messages: "(n-1)(n+3) of round 1 and the decision; later rounds and heartbeats not \
                counted",
            special: Some("coordinator"),
            ballots: "rounds",
            ballot_settings: &[("detector", "any")],
            parameters: &[DETECTOR],
            mutants: MUTANTS.to_vec(),
            rules: [RULES.to_vec(), HeartbeatDetector::describe().rules].concat(),
            claims: claims(),
            ..Description::new("chandra-toueg")
        }
    }

    fn is_anonymous(setup: &Setup) -> bool {
        setup.choice(&DETECTOR) == Ok("any")
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known_with(&[DETECTOR], &["period", "timeout", "patience"])?;
        let delay = setup.delay_ticks;
        let ticks = |key, default| setup.number(key, default, 1, 1 << 40);
        let timeout_ticks = ticks("timeout", (2 * delay).saturating_add(1))?;
        let detector = heartbeat::Config {
            domain: setup.domain,
            period_ticks: ticks("period", delay.max(1))?,
            delay_ticks: delay,
            // The detector suspects a process one tick after its timeout expires.
            initial_timeout_ticks: timeout_ticks - 1,
            timeout_increment_ticks: ticks("patience", delay.max(1))?,
        };
        let has_any_detector = setup.choice(&DETECTOR)? == "any";
        Ok(Config {
            domain: setup.domain,
            majority: Threshold::majority(),
            half: half(),
            detector,
            has_any_detector,
        })
    }

    /// Returns the time to decide after the last fault, in ticks: enough for every process to have
    /// one more turn as coordinator, each after the longest timeout.
    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        let detector = &config.detector;
        let turn = detector.initial_timeout_ticks
            + 1
            + (MAX_TIMEOUT_GROWTH + 8) * (detector.timeout_increment_ticks + detector.period_ticks);
        (2 + u64::from(group.n)) * turn
    }
}

const DETECTOR: Parameter = Parameter {
    key: "detector",
    values: &["heartbeat", "any"],
    text: "the failure detector: heartbeats; or any suspicions, with no buffer for later rounds",
};

/// The assumed limit on the number of times that the failure detector has increased its timeout
/// before GST.
const MAX_TIMEOUT_GROWTH: u64 = 64;

fn claims() -> Vec<Claim> {
    let safe = |requirement| {
        Claim::new(requirement, Faults::Crash, Bound::ANY)
            .timed(Timing::Asynchronous)
            .over(Links::Lossy)
    };
    let decided = Claim::new("termination", Faults::Crash, Bound::HALF)
        .unless(&[("detector", "any")])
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
