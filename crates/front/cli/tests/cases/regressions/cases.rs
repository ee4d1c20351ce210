//! Minimal protocols, each a regression test for one kind of wrong verdict.

use std::collections::BTreeSet;

use quorate::kernel::{Monitor, Observation};
use quorate::prelude::*;
use quorate::problems::{Delivery, LeaderElection};

// Incorrect: a process decides 1 if a message arrives before its input, and 0 otherwise.
small! { MessageBeforeInputBug { heard: bool } = "asked-late", Consensus, &["agreement"];
    |this, cx|
    input(value) {
        cx.broadcast(value);
        cx.output(Value(this.heard.into()));
    }
    message(_, _) { this.heard = true }
}

// Incorrect: all decide 1, whatever was proposed. `validity` is an alias of `validity-proposed`.
small! { RequirementAliasProtocol {} = "alias", Consensus, &["agreement", "validity"];
    |this, cx|
    input(_) { cx.output(Value(1)) }
    message(_, _) {}
}

// Incorrect: each decides its own value. The name of the first claim is misspelt.
small! { MisspeltClaimProtocol {} = "typo", Consensus, &["agrement", "validity-proposed"];
    |this, cx|
    input(value) { cx.output(value) }
    message(_, _) {}
}

// Correct: decides at the twentieth timeout.
small! { DecidesAtTwentiethTimeout { ticks: u32 } = "counts", Consensus, &["termination"];
    |this, cx|
    input(_) { cx.set_timer((), 1_000) }
    message(_, _) {}
    timer {
        this.ticks += 1;
        if this.ticks == 20 { cx.output(Value(0)) } else { cx.set_timer((), 1_000) }
    }
}

// Incorrect: decides when a random choice is 0, and gives up at the twentieth attempt.
small! { GivesUpAfterRetries { attempt: u32 } = "gives-up", Consensus, &["termination"];
    |this, cx|
    input(_) { cx.set_timer((), 1_000) }
    message(_, _) {}
    timer {
        this.attempt += 1;
        if this.attempt == 20 {
            return;
        }
        if cx.choose(2) == 0 {
            this.attempt = 0;
            cx.output(Value(0));
        } else {
            cx.set_timer((), 1_000);
        }
    }
}

// Correct: doubles its timeout, and decides at the fifth.
small! { ExponentialBackoff { attempt: u32 } = "backoff", Consensus, &["termination"];
    |this, cx|
    input(_) { cx.set_timer((), 1_000) }
    message(_, _) {}
    timer {
        this.attempt += 1;
        let wait = 1_000 << this.attempt;
        if this.attempt >= 5 { cx.output(Value(0)) } else { cx.set_timer((), wait) }
    }
}

// Incorrect with three distinct values: decides the first one received that is not the largest.
small! { DisagreesOnThreeValues { all: Vec<Value> } = "three", Consensus, &["agreement"];
    |this, cx|
    input(value) { cx.broadcast(value) }
    message(_, value) {
        this.all.push(value);
        if this.all.len() == cx.group.size() {
            let top = this.all.iter().copied().max().unwrap_or(value);
            cx.output(this.all.iter().copied().find(|value| *value < top).unwrap_or(top));
        }
    }
}

// Incorrect: delivers only one message, yet declares that senders are independent.
small! { DeliversOnlyOnce { done: bool } = "one-flag", Multicast, &["agreement"];
    |this, cx|
    input(value) { cx.broadcast(value) }
    message(sender, payload) {
        if !std::mem::replace(&mut this.done, true) {
            cx.output(Delivery { sender, number: 1, payload });
        }
    }
    hosted {
        fn per_sender(_: &Domain) -> &'static [&'static str] {
            Multicast::PER_SENDER
        }
    }
}

// Incorrect: the last process sends to one that does not exist.
small! { SendsToMissingProcess {} = "nobody", Consensus, &["agreement"];
    |this, cx|
    input(value) {
        cx.output(Value(0));
        cx.send(Process(cx.me.0 + 1), value);
    }
    message(_, _) {}
}

// Incorrect: an assertion fails if the value of p1 arrives before that of p0.
small! { PanicsOnMessageOrder { heard: BTreeSet<Process> } = "panics", Consensus, &["agreement"];
    |this, cx|
    input(value) {
        cx.output(Value(0));
        cx.broadcast(value);
    }
    message(from, _) {
        this.heard.insert(from);
        assert!(this.heard.contains(&Process(0)), "p0 is heard first");
    }
}

// Incorrect: p0 changes its leader for ever, driven by messages to itself.
small! { UnstableLeaderElection {} = "wavers", LeaderElection, &["eventual-leadership"];
    |this, cx|
    input(_) {
        cx.output(Process(0));
        if cx.me == Process(0) {
            cx.send(cx.me, Value(1));
        }
    }
    message(_, value) {
        cx.output(Process(value.0));
        cx.send(cx.me, Value(1 - value.0));
    }
}

// Has infinitely many states: answers each message with a broadcast.
small! { EndlessBroadcaster {} = "floods", Consensus, &["agreement"];
    |this, cx|
    input(value) {
        cx.output(Value(0));
        cx.broadcast(value);
    }
    message(_, value) { cx.broadcast(value) }
}

/// The problem that every request is eventually served. An output of `true` is a request and
/// `false` is its service. With `STRICT`, the observer asserts that only pending requests are
/// served.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct EventualServiceProblem<const STRICT: bool>;

#[derive(Clone, Default, Data)]
pub(crate) struct WaitingProcesses {
    who: ProcessSet,
}

impl<const STRICT: bool> Observations<EventualServiceProblem<STRICT>> for WaitingProcesses {
    fn open(_: Group) -> Self {
        Self::default()
    }

    fn observe(
        &mut self,
        who: Process,
        _: u64,
        seen: Observation<'_, EventualServiceProblem<STRICT>>,
    ) {
        match seen {
            Observation::Output(true) => _ = self.who.insert(who),
            Observation::Output(false) => assert!(self.who.remove(who) || !STRICT, "nobody asked"),
            Observation::Input(_) => {}
        }
    }

    fn decision(&self, _: Process) -> Option<(bool, u64)> {
        None
    }
}

fn alone(observations: &WaitingProcesses, end: &RunEnd) -> Result<(), Violation> {
    match observations.who.len() == end.group.size() {
        true => Err(Violation { witnesses: Vec::new(), text: "all wait".into() }),
        false => Ok(()),
    }
}

fn served(observations: &WaitingProcesses, end: &RunEnd) -> Result<(), Violation> {
    match observations.who.iter().next().filter(|_| end.complete) {
        Some(p) => Err(Violation { witnesses: vec![p], text: format!("{p} waits") }),
        None => Ok(()),
    }
}

impl<const STRICT: bool> Problem for EventualServiceProblem<STRICT> {
    const NAME: &'static str = "service";
    type Input = Value;
    type Output = bool;
    type Observations = WaitingProcesses;

    fn requirements() -> &'static [Requirement<Self>] {
        &[
            Requirement {
                name: "served",
                aliases: &[],
                text: "whoever asks is served",
                source: "",
                class: RequirementClass::Liveness,
                monitor: Monitor::Plain(served),
            },
            Requirement {
                name: "not-all",
                aliases: &[],
                text: "never do all wait",
                source: "",
                class: RequirementClass::Safety,
                monitor: Monitor::Plain(alone),
            },
        ]
    }

    fn show(asks: &bool, _: &dyn Fn(Value) -> String) -> String {
        if *asks { "asks" } else { "is served" }.into()
    }
}

// Correct: p0 makes one request and is served at once.
small! { ServedImmediately {} = "strict", EventualServiceProblem<true>, &["not-all"];
    |this, cx|
    input(_) {
        if cx.me == Process(0) {
            cx.output(true);
            cx.output(false);
        }
    }
    message(_, _) {}
}

pub(crate) const TOKEN: Value = Value(0);
pub(crate) const WISH: Value = Value(1);

// Correct: a token circulates for ever. Its holder is served and later requests again.
small! { TokenRing { wants: bool } = "token", EventualServiceProblem<false>, &["served"];
    |this, cx|
    input(_) {
        cx.send(cx.me, WISH);
        if cx.me == Process(0) {
            cx.send(cx.me, TOKEN);
        }
    }
    message(_, word) {
        if word == WISH {
            this.wants = true;
            return cx.output(true);
        }
        if std::mem::take(&mut this.wants) {
            cx.output(false);
            cx.send(cx.me, WISH);
        }
        cx.send(Process((cx.me.0 + 1) % cx.group.n), TOKEN);
    }
}

/// Incorrect: p0 decides 1 if it alone proposed 1, although the protocol declares all processes
/// symmetric.
#[derive(Clone, Data)]
pub(crate) struct FalselySymmetricConsensus {
    value: Value,
}

impl Rounds for FalselySymmetricConsensus {
    type Problem = Consensus;
    type Config = Domain;
    type Message = Value;
    const ANONYMOUS: bool = true;

    fn are_symmetric(_: Process, _: Process, _: Group, _: &Domain) -> bool {
        true
    }

    fn rounds(_: Group, _: &Domain) -> u16 {
        1
    }

    fn start(input: Option<Value>, _: &View<'_, Domain>) -> Self {
        Self { value: input.unwrap_or(Value(0)) }
    }

    fn send(&self, _: u16, _: &View<'_, Domain>) -> Outgoing<Value> {
        Outgoing::All(self.value)
    }

    fn receive(
        &mut self,
        _: u16,
        all: &Inbox<'_, Value>,
        view: &View<'_, Domain>,
    ) -> Option<Value> {
        let ones = all.iter().filter(|(_, value)| **value == Value(1)).count();
        Some(Value((view.me == Process(0) && self.value == Value(1) && ones == 1).into()))
    }

    fn lies<'a>(_: ByzantineView<'a, Self>, _: u16, _: Process) -> LieSpace<'a, Value> {
        LieSpace::none()
    }

    fn describe() -> Description {
        Description {
            title: "alike",
            faults: Faults::None,
            bound: Bound::NO_FAULT,
            promises: &["agreement"],
            ..Description::new("alike")
        }
    }
}
