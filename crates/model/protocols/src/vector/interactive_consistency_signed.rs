//! Interactive consistency with signatures: each process commands one instance of SM(f).
//!
//! Problem: interactive consistency with any f < n traitors, synchronous, signatures.
//! Source: Pease, Shostak, Lamport 1980, section 5; Lamport, Shostak, Pease 1982, section 4.
//!
//! n instances of SM(f) side by side. What is signed names the instance it is for: without that,
//! an order signed in one instance could be replayed in another.
//!
//! What differs: Pease et al. gather signed values in one tree; this is the reduction to the
//! generals over sm.

use alloc::vec::Vec;

use quorate_kernel::{Bound, Claim, Description, Faults, Rounds};

use super::parallel_generals::{MUTANTS, ParallelGenerals, ParallelisableGenerals, RULES};
use crate::generals::sm::SignedMessages;

/// Interactive consistency by n parallel instances of SM(f).
pub type InteractiveConsistencySigned = ParallelGenerals<SignedMessages>;

fn claims() -> Vec<Claim> {
    let claim = |requirement| Claim::new(requirement, Faults::Byzantine, Bound::ANY);
    [
        claim("vector-agreement").breaks_early(&[(3, 1), (4, 2)]),
        claim("vector-integrity"),
        claim("termination"),
        claim("deadline"),
    ]
    .into()
}

impl ParallelisableGenerals for SignedMessages {
    fn describe_vector() -> Description {
        Description {
            aliases: &["vector-from-generals-signed"],
            title: "n generals side by side, with signed messages",
            source: "Pease, Shostak, Lamport 1980; Lamport, Shostak, Pease 1982",
            notes: "Any number of traitors, like sm. Consensus does not follow as easily: the \
                vectors are equal, but with n <= 2f the traitors' entries outweigh those of the \
                correct, see consensus-from-vector-signed.",
            faults: Faults::Byzantine,
            bound: Bound::ANY,
            slow_groups: &[(4, 2), (4, 3)],
            rounds: "f+1",
            messages: "n(n-1)^2 for f > 0",
            mutants: MUTANTS.to_vec(),
            rules: [RULES.to_vec(), SignedMessages::describe().rules].concat(),
            claims: claims(),
            ..Description::new("interactive-consistency-signed")
        }
    }
}
