//! Further examples of the kinds of wrong answers in `cases.rs`.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU32, Ordering};

use quorate::prelude::*;

use crate::cases::{Service, TOKEN, WISH};

// Broken: a process asks when its timer fires, and is never served. Meanwhile it polls without a
// pause, so that a message is always in flight.
small! { Polls {} = "polls", Service<false>, &["served"];
    |this, cx|
    input(_) {
        if cx.me == Process(0) {
            cx.set_timer((), 5_000);
            cx.send(Process(1), WISH);
        }
    }
    message(from, word) { cx.send(from, word) }
    timer { cx.output(true) }
}

// Right under partial synchrony only: a reply that comes after the timeout is asked for again.
small! { Lease { is_late: bool } = "lease", Service<false>, &["served"];
    |this, cx|
    input(_) {
        if cx.me == Process(1) {
            cx.output(true);
            cx.send(Process(0), WISH);
            cx.set_timer((), 100_000);
        }
    }
    message(from, word) {
        if word == WISH {
            cx.send(from, TOKEN);
        } else if std::mem::take(&mut this.is_late) {
            cx.send(from, WISH);
            cx.set_timer((), 100_000);
        } else {
            cx.cancel_timer(());
            cx.output(false);
        }
    }
    timer { this.is_late = true }
}

// Broken: a token goes round as in `token`, but the last process is never served.
small! { Starves { wants: bool } = "starves", Service<false>, &["served"];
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
        if cx.me.0 + 1 < cx.group.n && std::mem::take(&mut this.wants) {
            cx.output(false);
            cx.send(cx.me, WISH);
        }
        cx.send(Process((cx.me.0 + 1) % cx.group.n), TOKEN);
    }
}

// Right: decides after a timeout of a minute.
small! { Slow {} = "slow", Consensus, &["agreement", "termination"];
    |this, cx|
    input(_) { cx.set_timer((), 60_000_000) }
    message(_, _) {}
    timer { cx.output(Value(0)) }
}

// Right unless p0 lies: all decide what p0 tells them. It cites no rule and declares no lies.
small! { Trusts { done: bool } = "trusts", Consensus, &["agreement"];
    |this, cx|
    input(value) {
        if cx.me == Process(0) {
            cx.broadcast(value);
        }
    }
    message(from, value) {
        if from == Process(0) && !std::mem::replace(&mut this.done, true) {
            cx.output(value);
        }
    }
}

// Broken on lossy links: p1 decides otherwise when the one message of p0 arrives a third time.
small! { Thrice { copies: u8 } = "thrice", Consensus, &["agreement"];
    |this, cx|
    input(_) {
        if cx.me == Process(0) {
            cx.output(Value(0));
            cx.send(Process(1), Value(0));
        }
    }
    message(_, _) {
        this.copies = 4.min(this.copies + 1);
        if this.copies == 3 {
            cx.output(Value(1));
        }
    }
}

/// The number of calls of a handler of `erratic`, in all runs together.
static CALLS: AtomicU32 = AtomicU32::new(0);

// No state machine: it decides its own number from the hundredth call on. The search has run each
// local step once before that, so that it and the simulator disagree.
small! { Erratic {} = "erratic", Consensus, &["agreement"];
    |this, cx|
    input(_) {
        let is_late = CALLS.fetch_add(1, Ordering::Relaxed) >= 100;
        cx.output(Value(if is_late { cx.me.0 } else { 0 }));
    }
    message(_, _) {}
}

rules! { DECIDE = "1": "decide the least value"; }
mutants! {
    ASSERTS = "asserts" breaks DECIDE: "takes for granted that all values come", "";
    MISADDRESSES = "misaddresses" breaks DECIDE: "sends to a process that does not exist", "";
}

/// Right without faults: all send their values, from the last process to the first, and decide the
/// least. p0 does so in round 1, and the others in round 2. It declares no lies.
#[derive(Clone, Data)]
pub(crate) struct Minimum {
    values: BTreeSet<Value>,
}

impl Rounds for Minimum {
    type Problem = Consensus;
    type Config = Domain;
    type Message = Value;

    fn rounds(_: Group, _: &Domain) -> u16 {
        2
    }

    fn start(input: Option<Value>, _: &View<'_, Domain>) -> Self {
        Self { values: input.into_iter().collect() }
    }

    fn send(&self, round: u16, view: &View<'_, Domain>) -> Outgoing<Value> {
        let Some(own) = self.values.first().filter(|_| round == 1) else {
            return Outgoing::Nothing;
        };
        let n = view.group.n + u16::from(view.is_flawed(MISADDRESSES));
        Outgoing::To((0..n).rev().map(|to| (Process(to), *own)).collect())
    }

    fn receive(
        &mut self,
        round: u16,
        all: &Inbox<'_, Value>,
        view: &View<'_, Domain>,
    ) -> Option<Value> {
        let is_whole = round > 1 || all.len() == view.group.size();
        assert!(is_whole || !view.is_flawed(ASSERTS), "a value is missing");
        self.values.extend(all.iter().map(|(_, value)| *value));
        self.values.first().copied().filter(|_| round == 2 || view.me == Process(0))
    }

    fn vocabulary<'a>(_: Liar<'a, Self>, _: u16, _: Process) -> Vocabulary<'a, Value> {
        Vocabulary::none()
    }

    fn describe() -> Description {
        Description {
            title: "minimum",
            faults: Faults::None,
            bound: Bound::NO_FAULT,
            promises: &["agreement", "termination"],
            rules: RULES.to_vec(),
            mutants: MUTANTS.to_vec(),
            ..Description::new("minimum")
        }
    }
}

// Decides its input if toss 16 of the common coin is heads, and 0 otherwise.
small! { LateToss {} = "late-toss", Consensus, &["agreement"];
    |this, cx|
    input(value) {
        let is_heads = cx.common_coin(16);
        cx.output(if is_heads { value } else { Value(0) });
    }
    message(_, _) {}
}

// Decides 0, and 1 a second later.
small! { Recants {} = "recants", Consensus, &["irrevocability"];
    |this, cx|
    input(_) {
        cx.output(Value(0));
        cx.set_timer((), 1_000_000);
    }
    message(_, _) {}
    timer { cx.output(Value(1)); }
}

// Rejection sampling: draws one of four until it is not the last.
small! { Redraws {} = "redraws", Consensus, &["agreement"];
    |this, cx|
    input(value) {
        while cx.choose(4) == 3 {}
        cx.output(value);
    }
    message(_, _) {}
}

// Sets a timer of no duration for ever.
small! { Spins {} = "spins", Consensus, &["termination"];
    |this, cx|
    input(_) { cx.set_timer((), 0); }
    message(_, _) {}
    timer { cx.set_timer((), 0); }
}
