//! Ripple consensus: each process trusts only the processes on its own unique node list (UNL).
//!
//! Problem: consensus, which may end without a decision.
//! Source: Schwartz, Youngs, Britto 2014; on the lists: Chase, MacBrough 2018.
//! Resilience: agreement holds if all lists are equal and n > 3f. Termination is not guaranteed if
//! the proposals differ.
//!
//! A process accepts a value that four fifths of its list propose. If two processes have the same
//! list, two such quorums share more than half of it. With different lists, the quorums need not
//! intersect.
//!
//! What differs: a process proposes one value instead of a set of transactions, and never changes
//! it. In the paper, it first converges towards the majority of its list over several rounds.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use core::convert::Infallible;

use quorate_kernel::{
    Bound, ByzantineContext, Claim, Context, Cost, Data, DefaultSearch, Description, Domain,
    Faults, Group, LieSpace, Links, Process, Protocol, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::Consensus;

rules! {
    TELL = "1": "Send your proposal to all.";
    ACCEPT = "2": "If four fifths of the processes on your list propose a value, then accept that \
        value.";
}

mutants! {
    HALF = "accepts-half" breaks ACCEPT: "accepts a value that half of its list proposes", "";
}

/// The immutable configuration of Ripple consensus.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed.
    pub domain: Domain,
    /// The size of a unique node list. The lower half of the processes trust the first `unl_size`
    /// processes, and the upper half trust the last `unl_size`.
    pub unl_size: u16,
}

impl Config {
    /// Returns true if `p` is on the unique node list of `me`.
    fn trusts(&self, me: Process, p: Process, group: Group) -> bool {
        let in_first_half = 2 * u32::from(me.0) < u32::from(group.n);
        let before_last = group.n.saturating_sub(self.unl_size);
        if in_first_half { p.0 < self.unl_size } else { p.0 >= before_last }
    }
}

/// The state of one process of Ripple consensus.
#[derive(Clone, Default, Data)]
pub struct Ripple {
    /// The proposals received from processes on the unique node list.
    proposals: BTreeMap<Process, Value>,
    decided: bool,
}

impl Protocol for Ripple {
    type Problem = Consensus;
    type Config = Config;
    type Message = Value;
    type Timer = Infallible;
    type Stable = ();

    const HAS_OBSOLETE_MESSAGES: bool = true;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, input: Value, cx: &mut Context<'_, Self>) {
        cx.cite(TELL);
        cx.broadcast(input);
    }

    fn on_message(&mut self, from: Process, value: Value, cx: &mut Context<'_, Self>) {
        let config = cx.config;
        if self.decided || !config.trusts(cx.me, from, cx.group) || !config.domain.contains(value) {
            return;
        }
        self.proposals.entry(from).or_insert(value);
        let count = self.proposals.values().filter(|proposals| **proposals == value).count();
        let (count, list) = (count as u32, u32::from(config.unl_size));
        let enough = if cx.has_mutation(HALF) { 2 * count >= list } else { 5 * count >= 4 * list };
        if enough {
            cx.cite(ACCEPT);
            cx.output(value);
            *self = Self { decided: true, ..Self::default() };
        }
    }

    fn on_timer(&mut self, never: Infallible, _: &mut Context<'_, Self>) {
        match never {}
    }

    fn is_obsolete(&self, from: Process, _: &Value) -> bool {
        self.decided || self.proposals.contains_key(&from)
    }

    fn lies<'a>(
        traitor: ByzantineContext<'a, Self>,
        _: Process,
        _: Option<&Value>,
    ) -> LieSpace<'a, Value> {
        LieSpace::one_of(traitor.config.domain.values().collect())
    }

    fn describe() -> Description {
        Description {
            aliases: &["xrp"],
            title: "accept what four fifths of your own list of processes want",
            source: "Schwartz, Youngs, Britto 2014; Chase, MacBrough 2018",
            notes: "With --set list=5, the first half of the processes trust the first five \
                processes, and the others trust the last five.\n\n\
                The paper required lists that overlap by a fifth. Without a traitor, two fifths \
                are too few. With one, a half may be too few: at n = 3, each of two processes \
                trusts itself and the traitor. An overlap of more than nine tenths is needed.\n\n\
                If all have the same list, the protocol is a vote that may end in a draw.",
            timing: Timing::Asynchronous,
            links: Links::Lossy,
            faults: Faults::Byzantine,
            default_search: Some(DefaultSearch { inputs: "0,1", ..DefaultSearch::WHOLE }),
            bound: Bound::THIRD,
            rounds: "1 delay",
            messages: "n(n-1)",
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("ripple")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known_with(&[], &["list"])?;
        let n = setup.group.n.into();
        let list = setup.number("list", n, 1, n)? as u16;
        Ok(Config { domain: setup.domain, unl_size: list })
    }

    /// Returns the exact number of rounds and messages of a failure-free run if all inputs are
    /// equal, and `None` otherwise.
    fn cost(group: Group, _: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let n = u64::from(group.n);
        let same = inputs.iter().all(|input| input.is_some() && *input == inputs[0]);
        same.then_some(Cost { rounds: (n - 1).min(1), messages: n * (n - 1) })
    }
}

fn claims() -> Vec<Claim> {
    let claim = |requirement, within| {
        Claim::new(requirement, Faults::Byzantine, within)
            .timed(Timing::Asynchronous)
            .over(Links::Lossy)
            .unless(&[("list", "")])
    };
    [claim("agreement", Bound::THIRD).breaks(&[(5, 3)]), claim("irrevocability", Bound::ANY)].into()
}
