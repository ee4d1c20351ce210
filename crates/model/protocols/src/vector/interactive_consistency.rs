//! Interactive consistency with oral messages: each process commands one instance of OM(f).
//!
//! Problem: interactive consistency with up to f < n/3 traitors, synchronous, no signatures.
//! Source: Pease, Shostak, Lamport 1980; Coulouris et al. 2012, 15.5.2, IC from the generals.
//!
//! n instances of the Byzantine generals run in parallel, one commanded by each process, and
//! instance j decides entry j. In every instance, all loyal processes decide the same value (IC1),
//! which is the commander's if it is loyal (IC2).
//!
//! What differs: Pease et al. fill the vector with one recursive procedure. This is the equivalent
//! reduction to the generals over om, one entry at a time. A process's own entry is its own value.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Bound, Claim, Description, Faults, Rounds, Setup};

use super::parallel_generals::{MUTANTS, ParallelGenerals, ParallelisableGenerals, RULES};
use crate::eig_tree::check_tree_size;
use crate::generals::om::OralMessages;

/// Interactive consistency by n parallel instances of OM(f).
pub type InteractiveConsistency = ParallelGenerals<OralMessages>;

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

impl ParallelisableGenerals for OralMessages {
    fn describe_vector() -> Description {
        Description {
            aliases: &["vector-from-generals"],
            title: "n generals side by side, with oral messages",
            source: "Pease, Shostak, Lamport 1980",
            notes: "This reduces interactive consistency to the generals: n times the messages, \
                the same rounds and the same bound. eig gathers the same values with one batch a \
                round and takes one more majority.\n\n\
                At n = 3, f = 1 both requirements fail: a traitor makes one correct process record \
                a wrong value for the other, whose own entry in its own vector is still right.",
            faults: Faults::Byzantine,
            bound: Bound::THIRD,
            rounds: "f+1",
            messages: "n times those of om",
            parameters: OralMessages::describe().parameters,
            mutants: MUTANTS.to_vec(),
            rules: [RULES.to_vec(), OralMessages::describe().rules].concat(),
            claims: claims(),
            ..Description::new("interactive-consistency")
        }
    }

    fn fits(setup: &Setup) -> Result<(), String> {
        check_tree_size(setup.group, Some(setup.special), u64::from(setup.group.n))
    }
}
