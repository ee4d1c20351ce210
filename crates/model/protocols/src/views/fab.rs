//! Fast Byzantine Paxos (FaB): two message delays if all n processes respond, and three otherwise.
//!
//! Problem: consensus. Source: Martin, Alvisi 2006, with t = 0; repaired: Abraham et al. 2018.
//! Resilience: that of [`pbft`](super::pbft), whose rules it shares.
//!
//! If all n processes accept a value in the first phase, it is decided at once. Then all correct
//! processes have accepted it, and at least f+1 of them report that to the next leader. So a leader
//! has two kinds of evidence: certificates, and values that f+1 processes accepted. The evidence
//! from the later view wins.
//!
//! What differs: the paper gives evidence from different views equal weight, which can leave a
//! leader with no value to propose. Zyzzyva has the same fast path, with the clients counting the
//! votes.

use quorate_kernel::{Bound, DefaultSearch, Description, Faults, ProofBounds, Timing};

use super::pbft::{CLASSIC_MUTANTS, MUTANTS, Pbft, PbftVariant, RULES, claims};

/// Selects the variant of PBFT with a fast path, which can decide after the prepare phase.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct FastPathVariant;

impl PbftVariant for FastPathVariant {
    const FAST: bool = true;

    fn describe() -> Description {
        Description {
            aliases: &["fab-paxos", "fast-byzantine-paxos"],
            title: "two delays if all answer, three if a majority of the correct does",
            source: "Martin, Alvisi 2006; repaired: Abraham et al. 2018",
            notes: "With n = 3f+1, a decision after one phase needs the votes of all processes. \
                The price is a view-change rule that is easy to get wrong. FaB Paxos and Zyzzyva \
                both got it wrong, in different ways, and the bugs were found ten years later. \
                FaB Paxos can block for ever, and Zyzzyva can decide twice.",
            timing: Timing::Partial,
            faults: Faults::Byzantine,
            proof: ProofBounds::VOTING,
            default_search: Some(DefaultSearch {
                inputs: "0,1",
                only_last_is_byzantine: true,
                lies: Some(1),
                ..DefaultSearch::ROUND
            }),
            bound: Bound::THIRD,
            rounds: "2 delays if nobody fails, else 3",
            messages: "3n(n-1)",
            special: Some("leader"),
            mutants: MUTANTS[CLASSIC_MUTANTS..].to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("fab")
        }
    }
}

/// Fast Byzantine Paxos, which decides after one phase if all n processes accept the proposal.
pub type FastByzantinePaxos = Pbft<FastPathVariant>;
