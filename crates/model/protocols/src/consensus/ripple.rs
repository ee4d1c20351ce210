//! Ripple's consensus: everybody listens to a list of processes of its own.
//!
//! Problem: consensus, which may end without a decision.
//! Source: Schwartz, Youngs, Britto 2014; on the lists: Chase, MacBrough 2018.
//! Resilience: agreement if all have the same list, and n > 3f. Nothing makes them decide if they
//! want different things.
//!
//! A process accepts what four fifths of its list want. If two processes have the same list, two
//! such sets share more than half of it. If they do not, nothing ties one set to the other.
//!
//! What differs: a process wants one value, and not a set of transactions, and never changes its
//! mind. In the paper it gives in to a majority of its list in a few rounds before.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use core::convert::Infallible;

use quorate_kernel::{
    Bound, Claim, Context, Cost, Data, Description, Domain, Faults, Group, Links, Process,
    Protocol, Search, Setup, Timing, Turncoat, Value, Vocabulary, mutants, rules,
};
use quorate_problems::Consensus;

rules! {
    TELL = "1": "tell all what you want";
    ACCEPT = "2": "four fifths of your list want a value: accept it";
}

mutants! {
    HALF = "accepts-half" breaks ACCEPT: "accepts what half of its list want", "";
}

/// The configuration; it never changes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed.
    pub domain: Domain,
    /// The length of a list. The first half of the processes listen to the first so many, the
    /// others to the last.
    pub list: u16,
}

impl Config {
    /// True if `me` listens to `p`.
    fn listens(&self, me: Process, p: Process, group: Group) -> bool {
        let in_first_half = 2 * u32::from(me.0) < u32::from(group.n);
        let before_last = group.n.saturating_sub(self.list);
        if in_first_half { p.0 < self.list } else { p.0 >= before_last }
    }
}

/// One process.
#[derive(Clone, Default, Data)]
pub struct Ripple {
    /// What the processes of its list want.
    wanted: BTreeMap<Process, Value>,
    decided: bool,
}

impl Protocol for Ripple {
    type Problem = Consensus;
    type Config = Config;
    type Message = Value;
    type Timer = Infallible;
    type Stable = ();

    const PAST: bool = true;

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
        if self.decided || !config.listens(cx.me, from, cx.group) || !config.domain.contains(value)
        {
            return;
        }
        self.wanted.entry(from).or_insert(value);
        let count = self.wanted.values().filter(|wanted| **wanted == value).count();
        let (count, list) = (count as u32, u32::from(config.list));
        let enough = if cx.is_flawed(HALF) { 2 * count >= list } else { 5 * count >= 4 * list };
        if enough {
            cx.cite(ACCEPT);
            cx.output(value);
            *self = Self { decided: true, ..Self::default() };
        }
    }

    fn on_timer(&mut self, never: Infallible, _: &mut Context<'_, Self>) {
        match never {}
    }

    fn is_past(&self, from: Process, _: &Value) -> bool {
        self.decided || self.wanted.contains_key(&from)
    }

    fn lies<'a>(liar: Turncoat<'a, Self>, _: Process, _: Option<&Value>) -> Vocabulary<'a, Value> {
        Vocabulary::one_of(liar.config.domain.values().collect())
    }

    fn describe() -> Description {
        Description {
            aliases: &["xrp"],
            title: "accept what four fifths of your own list of processes want",
            source: "Schwartz, Youngs, Britto 2014; Chase, MacBrough 2018",
            notes: "--set list=5 gives the first half of the processes the first five as their \
                list, and the others the last five. The paper asked for lists that share a fifth. \
                Without a traitor two fifths are too few, and with one a half may be: at n = 3 \
                each of two processes listens to itself and to the traitor. More than nine tenths \
                are needed. With one list for all it is a vote that may end in a draw.",
            timing: Timing::Asynchronous,
            links: Links::Lossy,
            faults: Faults::Byzantine,
            default_search: Some(Search { inputs: "0,1", ..Search::WHOLE }),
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
        setup.only_or(&[], &["list"])?;
        let n = setup.group.n.into();
        let list = setup.number("list", n, 1, n)? as u16;
        Ok(Config { domain: setup.domain, list })
    }

    /// Exact where all want the same.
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
