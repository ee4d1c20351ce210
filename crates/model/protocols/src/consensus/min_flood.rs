//! MinFlood: every process broadcasts the smallest value that it knows, and again whenever that
//! value decreases.
//!
//! Problem: consensus under crash failures, any f < n, synchronous, no signatures.
//! Source: after Lynch 1996, 6.2.2 (OptFloodSet).
//!
//! FloodSet uses only the minimum of the set that it gathers, so it is enough to send the minimum.
//! Each message carries one value, and a process sends each value at most once.
//!
//! What differs: Lynch's OptFloodSet sends the first two values seen and decides a fixed default
//! if it saw two. Deciding the minimum of those two instead is wrong; following the minimum from
//! the start, as here, is right and keeps every decision a proposed value.

use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Cost, Data, Description, Domain, Faults, Group, LieSpace, Value, mutants, rules,
};
use quorate_threshold::automaton::Schedule;
use quorate_threshold::{Config, RoundView, Scope, Synchronous, ThresholdRounds};

use crate::mutants::{is_time_to_decide, repeats_early_decision};

rules! {
    FLOOD = "1": "If you have not sent your smallest value yet, then send it to all.";
    LEARN = "2": "If a smaller value arrives, then keep it in place of yours.";
    DECIDE = "3": "If round f+1 has ended, then decide your smallest value.";
}

mutants! {
    EARLY = "one-round-early" breaks DECIDE: "decides after round f", "";
    OWN_ONLY = "own-value-only" breaks FLOOD: "sends its own proposal and passes on nothing that \
        it learns", "";
    QUIET_ROUND = "quiet-round" breaks LEARN: "learns nothing more once a round has brought \
        nothing smaller", "";
}

/// MinFlood, as the engines run it.
pub type MinFlood = Synchronous<MinFloodProcess>;

/// The state of one process of MinFlood.
#[derive(Clone, Data)]
pub struct MinFloodProcess {
    /// The smallest proposal that this process knows, or ⊥ (larger than every value) if it knows
    /// none.
    smallest: Value,
    /// True if the smallest value that this process knows has not been broadcast yet.
    unsent: bool,
}

impl MinFloodProcess {
    fn decision(&self) -> Value {
        if self.smallest.is_bottom() { Value::DEFAULT } else { self.smallest }
    }
}

impl ThresholdRounds for MinFloodProcess {
    type Message = Value;

    const SCHEDULE: Schedule = Schedule::phases_of(1);

    fn messages(_: u16, domain: Domain) -> LieSpace<'static, Value> {
        LieSpace::one_of(domain.values().collect())
    }

    fn start(input: Option<Value>) -> Self {
        Self { smallest: input.unwrap_or(Value::BOTTOM), unsent: input.is_some() }
    }

    fn send(&self, _: u16, scope: &Scope<'_>) -> Option<Value> {
        if !self.unsent {
            return None;
        }
        scope.cite(FLOOD);
        Some(self.smallest)
    }

    fn receive(&mut self, _: u16, view: &RoundView<'_, Value>) -> Option<Value> {
        if repeats_early_decision(view, EARLY) {
            return Some(self.decision());
        }

        let is_smaller = |value: &Value| view.domain.contains(*value) && *value < self.smallest;
        let smaller = view.tally(|value| Some(*value).filter(is_smaller));
        let stopped_learning = view.has_mutation(QUIET_ROUND) && !self.unsent && view.round > 1;
        let learnt = smaller.keys().next().filter(|_| !stopped_learning);
        if let Some(value) = learnt {
            view.cite(LEARN);
            self.smallest = *value;
        }
        self.unsent = learnt.is_some() && !view.has_mutation(OWN_ONLY);
        if !is_time_to_decide(view, EARLY, 1) {
            return None;
        }
        view.cite(DECIDE);
        Some(self.decision())
    }

    fn describe() -> Description {
        Description {
            title: "flood the smallest known value for f+1 rounds",
            source: "after Lynch 1996, 6.2.2",
            notes: "Lynch's OptFloodSet sends a process's own value and then the first different \
                one. It decides a fixed default if it saw two values, although no process may have \
                proposed that default.\n\n\
                Deciding the smaller of the two instead is wrong. Take n = 4, f = 2 and proposals \
                1 2 2 3. p0 crashes in round 1 after reaching p1, and p1 crashes in round 2 after \
                reaching p2. Then p2 decides 1 but p3 decides 2.\n\n\
                Tracking the minimum from the start is correct. Like flood-set, it satisfies \
                validity-proposed but not integrity.",
            faults: Faults::Crash,
            bound: Bound::ANY,
            rounds: "f+1",
            messages: "n(n-1) + (n-c)(n-1) for f > 0, where c processes propose the minimum",
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("min-flood")
        }
    }

    fn cost(group: Group, _: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let rounds = u64::from(group.f) + 1;
        let others = u64::from(group.n).saturating_sub(1);
        let proposals = inputs.iter().flatten();
        let smallest = proposals.clone().min();
        // Every process with an input sends in round 1. Those that then learn the minimum send in
        // round 2.
        let first = proposals.clone().count() as u64;
        let holders = proposals.filter(|value| Some(*value) == smallest).count() as u64;
        let learners = match smallest {
            Some(_) if rounds > 1 => u64::from(group.n).saturating_sub(holders),
            _ => 0,
        };
        Some(Cost { rounds, messages: (first + learners) * others })
    }
}

fn claims() -> Vec<Claim> {
    const EARLY: &[(u16, u16)] = &[(3, 1), (4, 2)];
    let claim = |requirement| Claim::new(requirement, Faults::Crash, Bound::ANY);
    [
        claim("agreement").breaks_early(EARLY),
        claim("uniform-agreement").breaks_early(EARLY),
        claim("irrevocability"),
        claim("validity-all"),
        claim("validity-proposed"),
        claim("termination"),
        claim("deadline"),
    ]
    .into()
}
