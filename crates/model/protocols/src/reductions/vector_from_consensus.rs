//! Interactive consistency from consensus: n times the generals from consensus, side by side.
//!
//! Problem: interactive consistency, wherever consensus can be had with integrity.
//! Source: Coulouris et al. 2012, 15.5.2, the relation between the problems.
//!
//! Everybody tells all its value, and for each process all agree on what that process said.
//!
//! What differs: nothing; the inner consensus is eig.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Bound, Claim, Description, Faults, Rounds, Setup};

use super::generals_from_consensus::GeneralsFromConsensus;
use crate::tree::affordable;
use crate::vector::side_by_side::{MUTANTS, RULES, SideBySide, Vector};

/// n generals from consensus side by side.
pub type VectorFromConsensus = Vector<GeneralsFromConsensus>;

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

impl SideBySide for GeneralsFromConsensus {
    fn describe_vector() -> Description {
        Description {
            title: "everybody tells its value, and all agree on what each said",
            source: "Coulouris et al. 2012, 15.5.2",
            notes: "The composition of vector-from-generals and generals-from-consensus, over eig: \
                one round more than interactive-consistency, and n agreements at once. It closes \
                the circle: any of the three problems solves the other two in the synchronous \
                model at n > 3f.",
            faults: Faults::Byzantine,
            bound: Bound::THIRD,
            heavy: &[(4, 1)],
            rounds: "f+2",
            messages: "n(n-1) + (f+1)n^2(n-1)",
            mutants: MUTANTS.to_vec(),
            rules: [RULES.to_vec(), GeneralsFromConsensus::describe().rules].concat(),
            claims: claims(),
            ..Description::new("vector-from-consensus")
        }
    }

    fn fits(setup: &Setup) -> Result<(), String> {
        affordable(setup.group, None, u64::from(setup.group.n))
    }
}
