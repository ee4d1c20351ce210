//! Interactive consistency from consensus: n parallel instances of the generals from consensus.
//!
//! Problem: interactive consistency, wherever consensus with integrity is solvable.
//! Source: Coulouris et al. 2012, 15.5.2, the relation between the problems.
//!
//! Every process sends its value to all, and one consensus instance per process agrees on what that
//! process sent.
//!
//! What differs: nothing; the inner consensus is eig.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Bound, Claim, Description, Faults, Rounds, Setup};

use super::generals_from_consensus::GeneralsFromConsensus;
use crate::eig_tree::check_tree_size;
use crate::vector::parallel_generals::{MUTANTS, ParallelGenerals, ParallelisableGenerals, RULES};

/// Interactive consistency by n parallel instances of the generals from consensus.
pub type VectorFromConsensus = ParallelGenerals<GeneralsFromConsensus>;

fn claims() -> Vec<Claim> {
    let claim = |requirement| Claim::new(requirement, Faults::Byzantine, Bound::THIRD);
    [
        claim("vector-agreement").breaks(&[(3, 1)]).breaks_early(&[(4, 1)]),
        claim("vector-integrity").breaks(&[(3, 1)]),
        claim("termination"),
        claim("deadline"),
    ]
    .into()
}

impl ParallelisableGenerals for GeneralsFromConsensus {
    fn describe_vector() -> Description {
        Description {
            title: "everybody tells its value, and all agree on what each said",
            source: "Coulouris et al. 2012, 15.5.2",
            notes: "This composes vector-from-generals and generals-from-consensus, over eig. It \
                takes one round more than interactive-consistency, and runs n agreements at once. \
                It shows that in the synchronous model with n > 3f, any of the three problems \
                solves the other two.",
            faults: Faults::Byzantine,
            bound: Bound::THIRD,
            slow_groups: &[(4, 1)],
            rounds: "f+2",
            messages: "n(n-1) + (f+1)n^2(n-1)",
            mutants: MUTANTS.to_vec(),
            rules: [RULES.to_vec(), GeneralsFromConsensus::describe().rules].concat(),
            claims: claims(),
            ..Description::new("vector-from-consensus")
        }
    }

    fn fits(setup: &Setup) -> Result<(), String> {
        check_tree_size(setup.group, None, u64::from(setup.group.n))
    }
}
