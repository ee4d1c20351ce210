//! Ben-Or's consensus in the catalogue, with the parts that its two forms share.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Cost, Description, Domain, Faults, Group, Links, Search, Setup, Tail, Timing,
    Value,
};

use super::{Config, MUTANTS, RULES, STANDS};
use crate::chance::{at_most, exactly, power, unanimous};

pub(crate) const MESSAGES: &str = "2n(n-1) a round, and n(n-1) to halt; 3n(n-1) if all agree";

/// The configuration of either form.
pub(crate) fn configure(setup: &Setup) -> Result<Config, String> {
    setup.only(&[])?;
    if setup.domain != Domain::BINARY {
        let size = setup.domain.size;
        return Err(format!("Ben-Or's coin has two sides: it decides among 2 values, not {size}"));
    }
    Ok(Config { domain: setup.domain, delay_ticks: setup.delay_ticks })
}

/// The time after which a run is still undecided with a probability of less than 10^-12: each round
/// ends it with a probability of at least 2^-(n-1).
pub(crate) fn calm_ticks(group: Group, config: &Config) -> u64 {
    let rounds = 28u64 << (group.n.saturating_sub(1)).min(24);
    (rounds + 2) * 3 * config.delay_ticks
}

/// Unanimous reports, unanimous proposals, and the word of everybody that decided.
pub(crate) fn cost(group: Group, inputs: &[Option<Value>]) -> Option<Cost> {
    let n = u64::from(group.n);
    let rounds = if n == 1 { 0 } else { 2 };
    unanimous(inputs).map(|_| Cost { rounds, messages: 3 * n * (n - 1) })
}

/// In a round all who saw the proposed value keep it and all others toss: if there are such, the
/// at most n - 1 others must toss that value; if there are none, all n must toss the same. Either
/// way all agree with a chance of at least 2^-(n-1), and then they decide in the next round.
pub(crate) fn tail(group: Group, inputs: &[Option<Value>], round: u32) -> Tail {
    if round == 0 {
        return exactly(1.0);
    }
    if unanimous(inputs).is_some() {
        return exactly(0.0);
    }
    let agree = power(0.5, u32::from(group.n).saturating_sub(1));
    at_most(power(1.0 - agree, round - 1))
}

pub(crate) fn describe() -> Description {
    Description {
        title: "report, propose, else toss a coin: agreement without any timing",
        source: "Ben-Or 1983; Aguilera, Toueg 2012",
        notes: "What no deterministic protocol can do (Fischer, Lynch, Paterson 1985) coins do \
            with probability 1: decide without any bound on time although one may crash. The \
            coins are local, so that against an adversary that sees them the rounds expected \
            grow like 2^n; with random delays they are few. Thresholds count all n and not the \
            n-f that were heard: a majority of those heard breaks agreement. With n = 2f no \
            n-f reports are a majority of n, so that even equal inputs end in endless tossing, \
            and nothing is ever decided wrongly. A process that decides must not leave in \
            silence: the others wait for n-f. Here it tells its decision, and whoever hears it \
            decides too.",
        timing: Timing::Asynchronous,
        faults: Faults::Crash,
        default_search: Some(Search { rounds: Some(2), ..Search::WHOLE }),
        bound: Bound::HALF,
        rounds: "1 if all agree, else 2^(n-1) + 1 expected at most",
        messages: MESSAGES,
        // All but the last, which is right without traitors.
        mutants: MUTANTS[..MUTANTS.len() - 1].to_vec(),
        // All but the last, which is for traitors.
        rules: RULES[..usize::from(STANDS.0)].to_vec(),
        claims: claims(),
        ..Description::new("ben-or")
    }
}

fn claims() -> Vec<Claim> {
    let claim = |requirement, bound| {
        Claim::new(requirement, Faults::Crash, bound).timed(Timing::Asynchronous)
    };
    let safe = |requirement| claim(requirement, Bound::ANY).over(Links::Lossy);
    let valid = |requirement| claim(requirement, Bound::HALF).over(Links::Lossy);
    [
        safe("agreement"),
        safe("uniform-agreement"),
        safe("irrevocability"),
        valid("validity-all"),
        valid("validity-proposed"),
        claim("termination", Bound::HALF).breaks(&[(2, 1), (4, 2)]),
    ]
    .into()
}
