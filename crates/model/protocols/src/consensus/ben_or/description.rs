//! The catalogue entry of Ben-Or's protocol, and the cost formulas shared by both variants.

use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Cost, DefaultSearch, Description, Faults, Group, Links, TailProbability, Timing,
    Value,
};

use quorate_threshold::Config;

use super::{IMPLIED_VOTES, MUTANTS, RULES};
use crate::tail_probability::{at_most, exactly, power, unanimous};

pub(crate) const MESSAGES: &str = "2n(n-1) a round, and n(n-1) to halt; 3n(n-1) if all agree";

/// Returns the time after which a run of at most 25 processes is still undecided with probability
/// below 10^-12. Each round ends the run with probability at least 2^-(n-1).
pub(crate) fn recovery_ticks(group: Group, config: &Config) -> u64 {
    let rounds = 28u64 << (group.n.saturating_sub(1)).min(24);
    (rounds + 2) * 3 * config.delay_ticks
}

/// Returns the cost of a run with unanimous inputs: three all-to-all exchanges (reports, proposals
/// and decisions), of which the first two precede the decision. Returns `None` for other inputs.
pub(crate) fn cost(group: Group, inputs: &[Option<Value>]) -> Option<Cost> {
    let n = u64::from(group.n);
    let rounds = if n == 1 { 0 } else { 2 };
    unanimous(inputs).map(|_| Cost { rounds, messages: 3 * n * (n - 1) })
}

/// Bounds the probability that a run is still undecided after `round` rounds.
///
/// In each round, the processes that saw the proposed value adopt it, and the others toss. If some
/// process adopts it, at most n - 1 others must toss that value. Otherwise all n must toss the same
/// value. In both cases all agree with probability at least 2^-(n-1), and then decide in the next
/// round.
pub(crate) fn tail(group: Group, inputs: &[Option<Value>], round: u32) -> TailProbability {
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
        title: "report, propose, else toss a coin: asynchronous consensus",
        source: "Ben-Or 1983; Aguilera, Toueg 2012",
        notes: "No deterministic protocol always decides in an asynchronous system if one process \
            may crash (Fischer, Lynch, Paterson 1985). With coins, this one decides with \
            probability 1. The coins are local, so against an adversary that sees them the \
            expected number of rounds grows like 2^n. With random delays, few rounds are \
            needed.\n\n\
            Thresholds are relative to all n processes, not to the n-f that were heard: a majority \
            of those heard breaks agreement. With n = 2f, n-f reports are never a majority of n. \
            Then even equal inputs lead to endless tossing, but no decision is ever wrong.\n\n\
            A process that decides must not halt silently, because the others wait for n-f \
            messages. Here it announces its decision, and every process that receives it decides \
            too.",
        timing: Timing::Asynchronous,
        faults: Faults::Crash,
        default_search: Some(DefaultSearch { rounds: Some(2), ..DefaultSearch::WHOLE }),
        bound: Bound::HALF,
        rounds: "1 if all agree, else 2^(n-1) + 1 expected at most",
        messages: MESSAGES,
        // Omits the last mutant, which is correct in the absence of Byzantine faults.
        mutants: MUTANTS[..MUTANTS.len() - 1].to_vec(),
        // Omits the last rule, which only the Byzantine variant needs.
        rules: RULES[..usize::from(IMPLIED_VOTES.0)].to_vec(),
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
