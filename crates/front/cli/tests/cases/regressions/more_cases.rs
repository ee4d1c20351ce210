//! More regression protocols for the kinds of wrong verdict in `cases.rs`.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU32, Ordering};

use quorate::prelude::*;

use super::cases::{EventualServiceProblem, TOKEN, WISH};

// Incorrect: a process requests service when its timer fires and is never served. Meanwhile it
// polls continuously, so a message is always in flight.
small! { EndlessPolling {} = "polls", EventualServiceProblem<false>, &["served"];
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

// Correct only under partial synchrony: a reply that arrives after the timeout is requested again.
small! { RetriesLateReplies { is_late: bool } = "lease", EventualServiceProblem<false>, &["served"];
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

// Incorrect: a token circulates as in `token`, but the last process is never served.
small! { StarvingTokenRing { wants: bool } = "starves", EventualServiceProblem<false>, &["served"];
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

// Correct: decides after a timeout of one minute.
small! { DecidesAfterOneMinute {} = "slow", Consensus, &["agreement", "termination"];
    |this, cx|
    input(_) { cx.set_timer((), 60_000_000) }
    message(_, _) {}
    timer { cx.output(Value(0)) }
}

// Correct unless p0 lies: all decide the value of p0. It has no rules and declares no lie space.
small! { TrustsFirstProcess { done: bool } = "trusts", Consensus, &["agreement"];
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

// Incorrect on lossy links: p1 decides differently when p0's only message arrives a third time.
small! { FailsOnThirdDuplicate { copies: u8 } = "thrice", Consensus, &["agreement"];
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

/// The number of calls, over all runs, of the input handler of the deliberately nondeterministic
/// test protocol `erratic`.
static CALLS: AtomicU32 = AtomicU32::new(0);

// Not deterministic: from the hundredth call on, a process decides its own id. The search has
// executed each local step before then, so it disagrees with the simulator.
small! { NondeterministicHandler {} = "erratic", Consensus, &["agreement"];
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

/// A consensus protocol for tests, correct without faults: all send their values, to the last
/// process first, and decide the least. p0 decides in round 1 and the others in round 2. It
/// declares no messages for Byzantine processes to send.
#[derive(Clone, Data)]
pub(crate) struct MinValueConsensus {
    values: BTreeSet<Value>,
}

impl Rounds for MinValueConsensus {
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
        let n = view.group.n + u16::from(view.has_mutation(MISADDRESSES));
        Outgoing::To((0..n).rev().map(|to| (Process(to), *own)).collect())
    }

    fn receive(
        &mut self,
        round: u16,
        all: &Inbox<'_, Value>,
        view: &View<'_, Domain>,
    ) -> Option<Value> {
        let is_whole = round > 1 || all.len() == view.group.size();
        assert!(is_whole || !view.has_mutation(ASSERTS), "a value is missing");
        self.values.extend(all.iter().map(|(_, value)| *value));
        self.values.first().copied().filter(|_| round == 2 || view.me == Process(0))
    }

    fn lies<'a>(_: ByzantineView<'a, Self>, _: u16, _: Process) -> LieSpace<'a, Value> {
        LieSpace::none()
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
small! { UsesLateCoinToss {} = "late-toss", Consensus, &["agreement"];
    |this, cx|
    input(value) {
        let is_heads = cx.common_coin(16);
        cx.output(if is_heads { value } else { Value(0) });
    }
    message(_, _) {}
}

// Decides 0, and 1 a second later.
small! { RevokesDecision {} = "recants", Consensus, &["irrevocability"];
    |this, cx|
    input(_) {
        cx.output(Value(0));
        cx.set_timer((), 1_000_000);
    }
    message(_, _) {}
    timer { cx.output(Value(1)); }
}

// Rejection sampling: draws one of four until it is not the last.
small! { RejectionSampling {} = "redraws", Consensus, &["agreement"];
    |this, cx|
    input(value) {
        while cx.choose(4) == 3 {}
        cx.output(value);
    }
    message(_, _) {}
}

// Sets a zero-length timer for ever, so virtual time never advances.
small! { ZeroDelayTimerLoop {} = "spins", Consensus, &["termination"];
    |this, cx|
    input(_) { cx.set_timer((), 0); }
    message(_, _) {}
    timer { cx.set_timer((), 0); }
}
