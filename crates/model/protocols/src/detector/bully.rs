//! The bully algorithm: the live process with the highest id becomes leader.
//!
//! Problem: leader election. Source: Garcia-Molina 1982; Coulouris et al. 2012, 15.3. Resilience:
//! any number of crashes and restarts, as long as messages take no longer than their bound D.
//!
//! A process that suspects the leader asks all processes with higher ids to take over. If none of
//! them answers in time, they have crashed, and it becomes leader itself.
//!
//! What differs: textbooks do not say how a former leader answers a liveness probe. Here only the
//! current leader answers.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Context, Data, DefaultSearch, Description, Domain, Faults, Group, Process,
    Protocol, Reflect, Renamed, Request, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::LeaderElection;

rules! {
    CHECK = "1": "In each period, ask the leader whether it still leads. The leader answers.";
    START_ELECTION = "2": "If you have just started, or the leader does not answer within 2D, then \
        begin an election: call all processes with greater numbers.";
    ANSWER = "3": "If a process with a smaller number calls, then answer that you are up, and \
        begin an election too.";
    LEAD = "4": "If no process with a greater number answers within 2D, then lead, and tell all.";
    RETRY_ELECTION = "5": "If a process with a greater number has answered, but nobody has become \
        leader, then begin another election.";
    FOLLOW = "6": "If a process says that it leads, then follow it.";
}

mutants! {
    ANYBODY_ANSWERS = "anybody-answers" breaks CHECK: "answers that it is up, although it follows \
        another", "Coulouris et al. 2012, 15.3";
}

/// The immutable configuration of the bully algorithm.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The value domain. The `Protocol` trait requires one, but this protocol uses no values.
    pub domain: Domain,
    /// D, the upper bound on message delays, in ticks.
    pub delay_ticks: u64,
}

/// A message of the bully algorithm.
#[derive(Clone, Copy, Data)]
#[data(except(Message))]
pub enum Message {
    /// A follower's periodic probe, which asks whether the receiver is still leader.
    Check,
    /// The leader's reply to a probe.
    LeaderAlive,
    /// Asks a process with a higher id to take over the election.
    Election,
    /// The reply to `Election`: the sender, which has a higher id, is up and takes over the
    /// election.
    Answer,
    /// Announces that the sender is the new leader.
    Coordinator,
}

impl quorate_kernel::Message for Message {
    fn label(&self, _: &dyn Fn(Value) -> String) -> String {
        let text = match self {
            Self::Check => "do you lead?",
            Self::LeaderAlive => "yes",
            Self::Election => "election",
            Self::Answer => "answer",
            Self::Coordinator => "coordinator",
        };
        text.into()
    }
}

/// A timer of the bully algorithm.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub enum Timer {
    /// Timer that fires when a follower is due to check that the leader is alive.
    Check,
    /// Fires when an expected reply or announcement has not arrived.
    Overdue,
}

impl Renamed for Timer {}

/// The phase of a process in a bully election.
#[derive(Clone, Copy, Data)]
pub enum ElectionPhase {
    /// No election is in progress. A probe of the leader may be outstanding.
    Idle,
    /// Waiting for an answer from a process with a higher id.
    AwaitingAnswer,
    /// Waiting for a process with a higher id to announce itself as leader.
    AwaitingCoordinator,
}

/// The state of one process of the bully algorithm.
#[derive(Clone, Data)]
pub struct Bully {
    leader: Option<Process>,
    stage: ElectionPhase,
}

type Cx<'a> = Context<'a, Bully>;

impl Bully {
    /// Sets the reply timeout to `delays` message delays plus one tick, since a message may take
    /// the full delay. Returns the election phase `stage` unchanged, for the caller to enter.
    fn wait(stage: ElectionPhase, delays: u64, cx: &mut Cx<'_>) -> ElectionPhase {
        cx.set_timer(Timer::Overdue, delays * cx.config.delay_ticks + 1);
        stage
    }

    fn start_election(&mut self, cx: &mut Cx<'_>) {
        cx.cite(START_ELECTION);
        let greater: Vec<Process> = cx.group.processes().filter(|p| *p > cx.me).collect();
        if greater.is_empty() {
            return self.lead(cx);
        }
        greater.into_iter().for_each(|p| cx.send(p, Message::Election));
        self.stage = Self::wait(ElectionPhase::AwaitingAnswer, 2, cx);
    }

    fn lead(&mut self, cx: &mut Cx<'_>) {
        cx.cite(LEAD);
        for other in cx.group.others(cx.me) {
            cx.send(other, Message::Coordinator);
        }
        self.follow(cx.me, cx);
    }

    fn follow(&mut self, leader: Process, cx: &mut Cx<'_>) {
        if self.leader != Some(leader) {
            self.leader = Some(leader);
            cx.output(leader);
        }
        self.stage = ElectionPhase::Idle;
        cx.cancel_timer(Timer::Overdue);
        if leader == cx.me {
            cx.cancel_timer(Timer::Check);
        } else {
            cx.set_timer(Timer::Check, 4 * cx.config.delay_ticks);
        }
    }
}

impl Protocol for Bully {
    type Problem = LeaderElection;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Stable = ();

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        let mut new = Self { leader: None, stage: ElectionPhase::Idle };
        new.start_election(cx);
        new
    }

    fn on_input(&mut self, _: Value, _: &mut Cx<'_>) {}

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Check => {
                if self.leader == Some(cx.me) || cx.has_mutation(ANYBODY_ANSWERS) {
                    cx.cite(CHECK);
                    cx.send(from, Message::LeaderAlive);
                }
            }
            Message::LeaderAlive => {
                if self.stage == ElectionPhase::Idle && self.leader == Some(from) {
                    cx.cancel_timer(Timer::Overdue);
                }
            }
            Message::Election => {
                cx.cite(ANSWER);
                cx.send(from, Message::Answer);
                if self.stage == ElectionPhase::Idle {
                    self.start_election(cx);
                }
            }
            Message::Answer => {
                if self.stage == ElectionPhase::AwaitingAnswer {
                    self.stage = Self::wait(ElectionPhase::AwaitingCoordinator, 4, cx);
                }
            }
            Message::Coordinator => {
                cx.cite(FOLLOW);
                self.follow(from, cx);
            }
        }
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_>) {
        match (timer, self.stage) {
            (Timer::Check, ElectionPhase::Idle) => {
                if let Some(leader) = self.leader {
                    cx.cite(CHECK);
                    cx.send(leader, Message::Check);
                    cx.set_timer(Timer::Check, 4 * cx.config.delay_ticks);
                    Self::wait(ElectionPhase::Idle, 2, cx);
                }
            }
            (Timer::Check, _) => {}
            (Timer::Overdue, ElectionPhase::Idle) => self.start_election(cx),
            (Timer::Overdue, ElectionPhase::AwaitingAnswer) => self.lead(cx),
            (Timer::Overdue, ElectionPhase::AwaitingCoordinator) => {
                cx.cite(RETRY_ELECTION);
                self.start_election(cx);
            }
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["bully-election"],
            title: "the process with the greatest number leads",
            source: "Garcia-Molina 1982; Coulouris et al. 2012, 15.3",
            notes: "It relies on bounded delays: a slow process is mistaken for a crashed one, and \
                then there are two leaders. So do not rely on it for mutual exclusion. Protocols \
                with terms, such as Raft, tolerate two leaders.",
            timing: Timing::Synchronous,
            restarts: true,
            faults: Faults::Crash,
            default_search: Some(DefaultSearch::NONE),
            bound: Bound::ANY,
            rounds: "5 delays after the leader is missed",
            messages: "n-1 at best, more than n(n-1)/2 at worst",
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: [Claim::new("eventual-leadership", Faults::Crash, Bound::ANY).with_restarts()]
                .into(),
            ..Description::new("bully")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known(&[])?;
        Ok(Config { domain: setup.domain, delay_ticks: setup.delay_ticks })
    }

    fn requests(_: &Setup, _: &Config, _: &[Option<Value>]) -> Vec<Request<Value>> {
        Vec::new()
    }

    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        (20 + 6 * u64::from(group.n)) * config.delay_ticks
    }
}
