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

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, ByzantineView, Claim, Cost, Data, Description, Domain, Faults, Group, Inbox, LieSpace,
    Outgoing, Parameter, Process, Rounds, Setup, Value, View, mutants, rules,
};
use quorate_problems::Consensus;

use crate::tally::majority;

rules! {
    TELL = "1": "in round 1 send the proposal to all";
    DECIDE = "2": "when n values have come, decide a function of them: min or majority";
}

mutants! {
    ALL_BUT_ONE = "all-but-one" breaks DECIDE: "waits for n-1 values: the smallest of the others \
        comes too late", "";
}

/// The immutable configuration of wait-for-all, the consensus protocol in which each process waits
/// for all n proposals.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed.
    pub domain: Domain,
    /// True to decide the strict majority, ⊥ if there is none, instead of the minimum.
    pub majority: bool,
}

/// The state of one process of wait-for-all, the consensus protocol in which each process waits for
/// all n proposals.
#[derive(Clone, Data)]
pub struct WaitForAll {
    proposal: Value,
}

impl Rounds for WaitForAll {
    type Problem = Consensus;
    type Config = Config;
    type Message = Value;

    const ANONYMOUS: bool = true;

    fn rounds(_: Group, _: &Config) -> u16 {
        1
    }

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(input: Option<Value>, _: &View<'_, Config>) -> Self {
        Self { proposal: input.unwrap_or(Value::DEFAULT) }
    }

    fn send(&self, round: u16, view: &View<'_, Config>) -> Outgoing<Value> {
        if round > 1 {
            return Outgoing::Nothing;
        }
        view.cite(TELL);
        Outgoing::All(self.proposal)
    }

    fn receive(
        &mut self,
        _: u16,
        inbox: &Inbox<'_, Value>,
        view: &View<'_, Config>,
    ) -> Option<Value> {
        let valid_value =
            |(_, value): (Process, &Value)| Some(*value).filter(|v| is_valid(*v, view));
        let mut values: Vec<Value> = inbox.iter().filter_map(valid_value).collect();
        if values.len() < view.group.size() {
            return None;
        }
        view.cite(DECIDE);
        if view.has_mutation(ALL_BUT_ONE) {
            values.sort_unstable();
            let late = values.iter().position(|value| *value != self.proposal);
            values.remove(late.unwrap_or(0));
        }
        if view.config.majority {
            return Some(majority(values.iter().copied()).unwrap_or(Value::BOTTOM));
        }
        values.into_iter().min()
    }

    fn are_symmetric(_: Process, _: Process, _: Group, _: &Config) -> bool {
        true
    }

    fn lies<'a>(traitor: ByzantineView<'a, Self>, round: u16, _: Process) -> LieSpace<'a, Value> {
        if round > 1 {
            return LieSpace::none();
        }
        LieSpace::one_of(traitor.config.domain.values().collect())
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

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known(&[RULE])?;
        Ok(Config { domain: setup.domain, majority: setup.choice(&RULE)? == "majority" })
    }

    fn cost(group: Group, _: &Config, _: &[Option<Value>]) -> Option<Cost> {
        let n = u64::from(group.n);
        Some(Cost { rounds: 1, messages: n * n.saturating_sub(1) })
    }
}

fn is_valid(value: Value, view: &View<'_, Config>) -> bool {
    view.config.domain.contains(value)
}

const RULE: Parameter = Parameter {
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
