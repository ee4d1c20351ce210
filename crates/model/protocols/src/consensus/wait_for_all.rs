//! Wait for all: every process broadcasts its proposal and waits for all n values.
//!
//! Problem: consensus without failures.
//! Source: Coulouris et al. 2012, 15.5.1, "in a system where processes cannot fail".
//!
//! All processes see the same n values, so any symmetric function of them will do.
//!
//! What differs: nothing. As in the textbook, a process that misses a value never decides, even if
//! the run continues. Proceeding with n-1 values would break agreement even without failures, since
//! two processes may miss different values.

use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Cost, Data, Description, Domain, Faults, Group, LieSpace, Parameter, Value,
    mutants, rules,
};
use quorate_threshold::automaton::Schedule;
use quorate_threshold::{Config, Count, RoundView, Scope, Synchronous, ThresholdRounds};

rules! {
    TELL = "1": "In round 1, send your proposal to all.";
    DECIDE = "2": "If all n values have arrived, then decide a fixed function of them: the minimum \
        or the majority.";
}

mutants! {
    ALL_BUT_ONE = "all-but-one" breaks DECIDE: "waits for n-1 values: the smallest of the others \
        comes too late", "";
}

/// Wait-for-all, as the engines run it.
pub type WaitForAll = Synchronous<WaitForAllProcess>;

/// The state of one process of wait-for-all, the consensus protocol in which each process waits for
/// all n proposals.
#[derive(Clone, Data)]
pub struct WaitForAllProcess {
    proposal: Value,
}

impl ThresholdRounds for WaitForAllProcess {
    type Message = Value;

    /// One round. Nothing is sent in those that a longer run adds.
    const SCHEDULE: Schedule = Schedule { prologue: 1, phase: 1, king: None };

    fn phases<'a>(_: Count<'a>, _: Count<'a>) -> Count<'a> {
        0.into()
    }

    fn messages(step: u16, domain: Domain) -> LieSpace<'static, Value> {
        if step == 0 { LieSpace::one_of(domain.values().collect()) } else { LieSpace::none() }
    }

    fn start(input: Option<Value>) -> Self {
        Self { proposal: input.unwrap_or(Value::DEFAULT) }
    }

    fn send(&self, step: u16, scope: &Scope<'_>) -> Option<Value> {
        if step > 0 {
            return None;
        }
        scope.cite(TELL);
        Some(self.proposal)
    }

    fn receive(&mut self, _: u16, view: &RoundView<'_, Value>) -> Option<Value> {
        let values = view.tally(|value| view.domain.contains(*value).then_some(*value));
        if values.total() < view.n {
            return None;
        }
        view.cite(DECIDE);
        let late = view.has_mutation(ALL_BUT_ONE).then(|| {
            values.keys().copied().find(|value| *value != self.proposal).unwrap_or(self.proposal)
        });
        let count = |value: Value| values.count(value) - u32::from(late == Some(value));
        let mut keys = values.keys().copied();
        if view.config.parameter(RULE.key) == "majority" {
            let all = values.total() - u32::from(late.is_some());
            return Some(keys.find(|value| 2 * count(*value) > all).unwrap_or(Value::BOTTOM));
        }
        keys.find(|value| count(*value) > 0)
    }

    fn describe() -> Description {
        Description {
            title: "everybody tells everybody, and waits for n values",
            source: "Coulouris et al. 2012, 15.5.1",
            notes: "This is the easy case, in which nothing fails. After one crash, all others \
                wait for ever.\n\n\
                Waiting for n-1 values instead breaks agreement even without a crash: of the \
                values 0 1 1, one process may take the first two and another the last two.\n\n\
                With rule=majority, ⊥ is a decision like any other, and all processes reach it \
                together. No process proposed it, so validity-proposed does not hold then.",
            faults: Faults::None,
            bound: Bound::NO_FAULT,
            rounds: "1",
            messages: "n(n-1)",
            parameters: &[RULE],
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("wait-for-all")
        }
    }

    fn cost(group: Group, _: &Config, _: &[Option<Value>]) -> Option<Cost> {
        let n = u64::from(group.n);
        Some(Cost { rounds: 1, messages: n * n.saturating_sub(1) })
    }
}

pub(super) const RULE: Parameter = Parameter {
    key: "rule",
    values: &["min", "majority"],
    text: "what to decide of the n values: the smallest, or the strict majority and else ⊥",
};

fn claims() -> Vec<Claim> {
    let claim = |requirement| Claim::new(requirement, Faults::None, Bound::NO_FAULT);
    [
        claim("agreement"),
        claim("uniform-agreement"),
        claim("irrevocability"),
        claim("integrity"),
        claim("validity-all"),
        claim("validity-proposed"),
        claim("termination"),
        claim("deadline"),
        Claim::new("termination", Faults::Crash, Bound::NO_FAULT).breaks(&[(2, 1)]),
    ]
    .into()
}
