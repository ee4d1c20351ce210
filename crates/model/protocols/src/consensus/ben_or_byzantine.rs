//! Ben-Or's randomised consensus with local coins, for Byzantine faults.
//!
//! Problem: consensus on two values. Source: Ben-Or 1983, protocol B.
//! Resilience: asynchronous, n > 5f traitors, unsigned messages.
//!
//! More than (n+f)/2 equal reports include those of more than half of the correct processes, so
//! correct processes propose at most one value in a round. A process that sees more than (n+f)/2
//! proposals decides. Every other process sees f+1 of them, at least one from a correct process,
//! and adopts the value.
//!
//! What differs: a process that decides announces it once and halts. The announcement then counts
//! as its missing reports and proposals. Otherwise the others, which wait for n-f messages, could
//! block while fewer than f+1 have announced. This is safe, because the implied votes are for the
//! only value that can still be decided.

use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Data, DefaultSearch, Description, Faults, Links, ProofBounds, Timing,
};
use quorate_threshold::Asynchronous;

use crate::consensus::ben_or::{self, BenOrFaultModel, BenOrProcess};

/// Selects the Byzantine-tolerant variant of Ben-Or's protocol.
#[derive(Clone, Data)]
pub struct ByzantineFaults;

impl BenOrFaultModel for ByzantineFaults {
    const BYZANTINE: bool = true;
    /// The number of future rounds for which messages are buffered. It bounds the buffer, since a
    /// Byzantine process may name any round. The probability that a correct process falls this far
    /// behind while no process decides is negligible.
    const MAX_ROUNDS_AHEAD: u32 = 4_096;

    fn describe() -> Description {
        Description {
            title: "local coins against traitors: simple, and only for n > 5f",
            source: "Ben-Or 1983, protocol B",
            notes: "The same as ben-or, with thresholds that f traitors can neither reach nor \
                block: (n+f)/2 to propose and to decide, f+1 to adopt.\n\n\
                With n = 5f, traitors among the n-f heard leave 3f of 4f reports, which is not \
                more than (n+f)/2 = 3f. So all correct processes may agree and still toss coins, \
                and the other value can win. The bound belongs to the protocol, not to the \
                problem: mmr needs only n > 3f.",
            timing: Timing::Asynchronous,
            faults: Faults::Byzantine,
            proof: ProofBounds { rounds: 1, ..ProofBounds::USUAL },
            default_search: Some(DefaultSearch {
                inputs: "0,0,0,0,0,1",
                only_last_is_byzantine: true,
                ..DefaultSearch::ROUND
            }),
            bound: BOUND,
            rounds: "1 if all agree, else 2^(n-1) + 1 expected at most",
            messages: ben_or::MESSAGES,
            mutants: ben_or::MUTANTS.to_vec(),
            rules: ben_or::byzantine_rules(),
            claims: claims(),
            ..Description::new("ben-or-byzantine")
        }
    }
}

/// Ben-Or's protocol for Byzantine faults.
pub type BenOrByzantine = Asynchronous<BenOrProcess<ByzantineFaults>>;

const BOUND: Bound =
    Bound { text: "n > 5f", admits: &|group| u32::from(group.n) > 5 * u32::from(group.f) };

fn claims() -> Vec<Claim> {
    let claim =
        |requirement| Claim::new(requirement, Faults::Byzantine, BOUND).timed(Timing::Asynchronous);
    let safe = |requirement| claim(requirement).over(Links::Lossy);
    [
        safe("agreement"),
        safe("uniform-agreement"),
        safe("irrevocability"),
        safe("integrity").breaks(&[(5, 1)]),
        safe("weak-integrity").breaks(&[(5, 1)]),
        claim("termination"),
    ]
    .into()
}
