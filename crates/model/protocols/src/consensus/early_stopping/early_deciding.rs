//! Early-deciding consensus: the number of rounds depends on the actual failures; agreement is not
//! uniform.
//!
//! Problem: consensus under crash failures, any f < n, synchronous, no signatures.
//! Source: Dolev, Reischuk, Strong 1990; Charron-Bost, Schiper 2004.
//!
//! The rules are those of early-stopping, but a process decides as soon as its estimate is final,
//! and announces it afterwards. This saves one round and loses uniformity: a process may decide and
//! crash, and the others may decide another value.
//!
//! What differs: nothing.

use alloc::vec::Vec;

use quorate_kernel::{Bound, Claim, Description, Faults, Rule};

use super::{EarlyConsensus, MUTANTS as UNIFORM_MUTANTS, RULES as UNIFORM_RULES};

/// Early-deciding, non-uniform consensus: a process decides as soon as its estimate is final, and
/// announces it afterwards.
pub type EarlyDeciding = EarlyConsensus<false>;

/// The resilience bound f < 2, within which early-deciding consensus is also uniform: a process
/// that decides early and then crashes is the only faulty one.
const AT_MOST_ONE_FAULT: Bound = Bound { text: "f < 2", admits: &|g| g.f < 2 };

pub(crate) fn describe() -> Description {
    Description {
        title: "consensus in f'+1 rounds if only f' processes fail, not uniform",
        source: "Dolev, Reischuk, Strong 1990; Charron-Bost, Schiper 2004",
        notes: "It guarantees agreement only among correct processes. Take n = 3, f = 2 and \
            proposals 0 1 1. In round 1, p0 crashes after reaching only p1. p1 hears from all, \
            decides 0 at once, and crashes in round 2 before it sends anything. p2 decides 1. With \
            f = 1 this cannot happen.\n\n\
            A process that has decided sends once more, in the next round, and then halts. Those \
            messages are counted, even if all processes have already decided.",
        faults: Faults::Crash,
        bound: Bound::ANY,
        rounds: "f'+1",
        messages: "2n(n-1) for f > 0",
        // The mutants of early-stopping, except the one that turns it into this protocol.
        mutants: UNIFORM_MUTANTS[1..].to_vec(),
        rules: rules(),
        claims: claims(),
        ..Description::new("early-deciding")
    }
}

fn rules() -> Vec<Rule> {
    let at_once =
        "If your estimate is final, then decide it at once, tell all in the next round, and halt.";
    let text = |rule: &Rule| if rule.id == "4" { at_once } else { rule.text };
    UNIFORM_RULES.iter().map(|rule| Rule { id: rule.id, text: text(rule) }).collect()
}

fn claims() -> Vec<Claim> {
    const EARLY: &[(u16, u16)] = &[(3, 1), (4, 2)];
    let claim = |requirement| Claim::new(requirement, Faults::Crash, Bound::ANY);
    [
        claim("agreement").breaks_early(EARLY),
        Claim::new("uniform-agreement", Faults::Crash, AT_MOST_ONE_FAULT).breaks(&[(3, 2), (4, 2)]),
        claim("irrevocability"),
        claim("validity-all"),
        claim("validity-proposed"),
        claim("termination"),
        claim("deadline"),
    ]
    .into()
}
