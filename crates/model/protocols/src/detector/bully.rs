//! The bully algorithm: the process with the greatest number leads.
//!
//! Problem: leader election. Source: Garcia-Molina 1982; Coulouris et al. 2012, 15.3. Resilience:
//! any number of crashes and restarts, as long as messages take no longer than their bound D.
//!
//! Whoever misses the leader asks all processes with greater numbers to take over. If none of them
//! answers in time, they have crashed, and it leads itself.
//!
//! What differs: textbooks do not say what a process answers that is asked whether it is up, and
//! that does not lead any more. Here only the leader answers.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Context, Data, Description, Domain, Faults, Group, Process, Protocol, Renamed,
    Request, Search, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::LeaderElection;

rules! {
    CHECK = "1": "ask the leader in each period whether it leads; it answers";
    STAND = "2": "the leader does not answer within 2D, or the process has just started: begin an \
        election, and call all processes with greater numbers";
    ANSWER = "3": "a smaller one calls: say that one is up, and begin an election too";
    LEAD = "4": "no greater one answers within 2D: lead, and tell all";
    AGAIN = "5": "a greater one has answered, and nobody has come to lead: begin another election";
    FOLLOW = "6": "a process says that it leads: follow it";
}

mutants! {
    ANYBODY = "anybody-answers" breaks CHECK: "answers that it is up, although it follows another",
        "Coulouris et al. 2012, 15.3";
}

/// The configuration; it never changes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be named; none ever is.
    pub domain: Domain,
    /// D, the bound on delays.
    pub delay_ticks: u64,
}

/// What is sent.
#[derive(Clone, Copy, Data)]
#[data(except(Message))]
pub enum Message {
    /// Do you lead?
    Check,
    /// Yes.
    Here,
    /// To greater ones: take over.
    Election,
    /// The sender is up, and takes care of it.
    Answer,
    /// The sender leads.
    Coordinator,
}

impl quorate_kernel::Message for Message {
    fn label(&self, _: &dyn Fn(Value) -> String) -> String {
        let text = match self {
            Self::Check => "do you lead?",
            Self::Here => "yes",
            Self::Election => "election",
            Self::Answer => "answer",
            Self::Coordinator => "coordinator",
        };
        text.into()
    }
}

/// What a timer is for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// To ask the leader.
    Check,
    /// What was waited for has not come.
    Overdue,
}

impl Renamed for Timer {}

/// What a process waits for.
#[derive(Clone, Copy, Data)]
pub enum Stage {
    /// Nothing, or the leader's answer.
    Settled,
    /// The answers of greater processes.
    Calling,
    /// That one of them leads.
    Called,
}

/// The state of one process.
#[derive(Clone, Data)]
pub struct Bully {
    leader: Option<Process>,
    stage: Stage,
}

type Cx<'a> = Context<'a, Bully>;

impl Bully {
    /// Waits for so many delays, and a tick: a message may come at the very end.
    fn wait(stage: Stage, delays: u64, cx: &mut Cx<'_>) -> Stage {
        cx.set_timer(Timer::Overdue, delays * cx.config.delay_ticks + 1);
        stage
    }

    fn stand(&mut self, cx: &mut Cx<'_>) {
        cx.cite(STAND);
        let greater: Vec<Process> = cx.group.processes().filter(|p| *p > cx.me).collect();
        if greater.is_empty() {
            return self.lead(cx);
        }
        greater.into_iter().for_each(|p| cx.send(p, Message::Election));
        self.stage = Self::wait(Stage::Calling, 2, cx);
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
        self.stage = Stage::Settled;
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
        let mut new = Self { leader: None, stage: Stage::Settled };
        new.stand(cx);
        new
    }

    fn on_input(&mut self, _: Value, _: &mut Cx<'_>) {}

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Check => {
                if self.leader == Some(cx.me) || cx.is_flawed(ANYBODY) {
                    cx.cite(CHECK);
                    cx.send(from, Message::Here);
                }
            }
            Message::Here => {
                if self.stage == Stage::Settled && self.leader == Some(from) {
                    cx.cancel_timer(Timer::Overdue);
                }
            }
            Message::Election => {
                cx.cite(ANSWER);
                cx.send(from, Message::Answer);
                if self.stage == Stage::Settled {
                    self.stand(cx);
                }
            }
            Message::Answer => {
                if self.stage == Stage::Calling {
                    self.stage = Self::wait(Stage::Called, 4, cx);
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
            (Timer::Check, Stage::Settled) => {
                if let Some(leader) = self.leader {
                    cx.cite(CHECK);
                    cx.send(leader, Message::Check);
                    cx.set_timer(Timer::Check, 4 * cx.config.delay_ticks);
                    Self::wait(Stage::Settled, 2, cx);
                }
            }
            (Timer::Check, _) => {}
            (Timer::Overdue, Stage::Settled) => self.stand(cx),
            (Timer::Overdue, Stage::Calling) => self.lead(cx),
            (Timer::Overdue, Stage::Called) => {
                cx.cite(AGAIN);
                self.stand(cx);
            }
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["bully-election"],
            title: "the process with the greatest number leads",
            source: "Garcia-Molina 1982; Coulouris et al. 2012, 15.3",
            notes: "It relies on the bound on delays: a process that is slow is taken for one that \
                has crashed, and then two lead. So nothing may depend on it that must not happen \
                twice. Protocols that count terms, as Raft does, bear two leaders.",
            timing: Timing::Synchronous,
            restarts: true,
            faults: Faults::Crash,
            default_search: Some(Search::NONE),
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
        setup.only(&[])?;
        Ok(Config { domain: setup.domain, delay_ticks: setup.delay_ticks })
    }

    fn requests(_: &Setup, _: &Config, _: &[Option<Value>]) -> Vec<Request<Value>> {
        Vec::new()
    }

    fn calm_ticks(group: Group, config: &Config) -> u64 {
        (20 + 6 * u64::from(group.n)) * config.delay_ticks
    }
}
