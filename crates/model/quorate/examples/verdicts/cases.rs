//! One small protocol for each wrong answer.

use std::collections::BTreeSet;

use quorate::kernel::{Judge, Seen};
use quorate::prelude::*;
use quorate::problems::{Delivery, LeaderElection};

// Broken: who hears of another process before it is asked decides 1, the others decide 0.
small! { AskedLate { heard: bool } = "asked-late", Consensus, &["agreement"];
    |this, cx|
    input(value) {
        cx.broadcast(value);
        cx.output(Value(this.heard.into()));
    }
    message(_, _) { this.heard = true }
}

// Broken: all decide 1, whatever was proposed. `validity` is an alias of `validity-proposed`.
small! { Alias {} = "alias", Consensus, &["agreement", "validity"];
    |this, cx|
    input(_) { cx.output(Value(1)) }
    message(_, _) {}
}

// Broken: each decides its own value. The first promise has a slip of the pen.
small! { Typo {} = "typo", Consensus, &["agrement", "validity-proposed"];
    |this, cx|
    input(value) { cx.output(value) }
    message(_, _) {}
}

// Right: decides at the twentieth timeout.
small! { Counts { ticks: u32 } = "counts", Consensus, &["termination"];
    |this, cx|
    input(_) { cx.set_timer((), 1_000) }
    message(_, _) {}
    timer {
        this.ticks += 1;
        if this.ticks == 20 { cx.output(Value(0)) } else { cx.set_timer((), 1_000) }
    }
}

// Broken: decides when a lot falls on 0, and gives up at the twentieth attempt.
small! { GivesUp { attempt: u32 } = "gives-up", Consensus, &["termination"];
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

// Right: doubles its timeout, and decides at the fifth.
small! { Backoff { attempt: u32 } = "backoff", Consensus, &["termination"];
    |this, cx|
    input(_) { cx.set_timer((), 1_000) }
    message(_, _) {}
    timer {
        this.attempt += 1;
        let wait = 1_000 << this.attempt;
        if this.attempt >= 5 { cx.output(Value(0)) } else { cx.set_timer((), wait) }
    }
}

// Broken with three different values: decides the first that came and is not the largest.
small! { Three { all: Vec<Value> } = "three", Consensus, &["agreement"];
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

// Broken: delivers one message only, and says that senders are independent.
small! { OneFlag { done: bool } = "one-flag", Multicast, &["agreement"];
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

// Broken: the last process sends to one that does not exist.
small! { Nobody {} = "nobody", Consensus, &["agreement"];
    |this, cx|
    input(value) {
        cx.output(Value(0));
        cx.send(Process(cx.me.0 + 1), value);
    }
    message(_, _) {}
}

// Broken: an assertion fails if the value of p1 comes before that of p0.
small! { Panics { heard: BTreeSet<Process> } = "panics", Consensus, &["agreement"];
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

// Broken: p0 changes its leader for ever, by messages to itself.
small! { Wavers {} = "wavers", LeaderElection, &["eventual-leadership"];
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

// Has no end of states: answers each message with one to all.
small! { Floods {} = "floods", Consensus, &["agreement"];
    |this, cx|
    input(value) {
        cx.output(Value(0));
        cx.broadcast(value);
    }
    message(_, value) { cx.broadcast(value) }
}

/// Whoever asks is served. An output is true for a wish, and false when it is met. A `STRICT`
/// ledger asserts that only wishes are met.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Service<const STRICT: bool>;

#[derive(Clone, Default, Data)]
pub(crate) struct Waiting {
    who: ProcessSet,
}

impl<const STRICT: bool> Ledger<Service<STRICT>> for Waiting {
    fn open(_: Group) -> Self {
        Self::default()
    }

    fn observe(&mut self, who: Process, _: u64, seen: Seen<'_, Service<STRICT>>) {
        match seen {
            Seen::Output(true) => _ = self.who.insert(who),
            Seen::Output(false) => assert!(self.who.remove(who) || !STRICT, "nobody asked"),
            Seen::Input(_) => {}
        }
    }

    fn decision(&self, _: Process) -> Option<(bool, u64)> {
        None
    }
}

fn alone(ledger: &Waiting, end: &End) -> Result<(), Breach> {
    match ledger.who.len() == end.group.size() {
        true => Err(Breach { witnesses: Vec::new(), text: "all wait".into() }),
        false => Ok(()),
    }
}

fn served(ledger: &Waiting, end: &End) -> Result<(), Breach> {
    match ledger.who.iter().next().filter(|_| end.settled) {
        Some(p) => Err(Breach { witnesses: vec![p], text: format!("{p} waits") }),
        None => Ok(()),
    }
}

impl<const STRICT: bool> Problem for Service<STRICT> {
    const NAME: &'static str = "service";
    type Input = Value;
    type Output = bool;
    type Ledger = Waiting;

    fn requirements() -> &'static [Requirement<Self>] {
        &[
            Requirement {
                name: "served",
                aliases: &[],
                text: "whoever asks is served",
                source: "",
                class: Class::Liveness,
                judge: Judge::Plain(served),
            },
            Requirement {
                name: "not-all",
                aliases: &[],
                text: "never do all wait",
                source: "",
                class: Class::Safety,
                judge: Judge::Plain(alone),
            },
        ]
    }

    fn show(asks: &bool, _: &dyn Fn(Value) -> String) -> String {
        if *asks { "asks" } else { "is served" }.into()
    }
}

// Right: p0 asks once, and is served at once.
small! { Strict {} = "strict", Service<true>, &["not-all"];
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

// Right: a token goes round for ever. Its holder is served, and asks again some time later.
small! { Token { wants: bool } = "token", Service<false>, &["served"];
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

/// Broken: p0 decides 1 if it alone proposed 1. It says that all processes play the same part.
#[derive(Clone, Data)]
pub(crate) struct Alike {
    value: Value,
}

impl Rounds for Alike {
    type Problem = Consensus;
    type Config = Domain;
    type Message = Value;
    const ANONYMOUS: bool = true;

    fn alike(_: Process, _: Process, _: Group, _: &Domain) -> bool {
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

    fn vocabulary<'a>(_: Liar<'a, Self>, _: u16, _: Process) -> Vocabulary<'a, Value> {
        Vocabulary::none()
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
