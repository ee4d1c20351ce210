//! Fast Byzantine consensus: two delays if all n processes answer, three otherwise.
//!
//! Problem: consensus. Source: Martin, Alvisi 2006, with t = 0; repaired: Abraham et al. 2018.
//! Resilience: as [`pbft`](super::pbft), whose rules it has.
//!
//! If all n processes accept a value in the first exchange, it is decided at once. Then all correct
//! processes have accepted it, and the next leader hears so from f+1 at least. So a leader has two
//! kinds of evidence to weigh: certificates, and what f+1 processes accepted. What comes from the
//! later view counts.
//!
//! What differs: as published, evidence of different views was weighed alike, and a leader could be
//! left without any value to propose. Zyzzyva decides in the same way, with clients that count.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Faults, Group, Mutant, Rule, Timing, Value};

use super::pbft::{Config, Form, MUTANTS, OWN_MUTANTS, Pbft, RULES, claims, hosts_views};
use crate::listing::{Bound, Claim, Cost, Listed, Request, Search};
use crate::setup::Setup;

/// The form in which a first exchange may decide.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Fast;

impl Form for Fast {
    const FAST: bool = true;
}

/// Decides after one exchange if all n accept the proposal.
pub type Fab = Pbft<Fast>;

impl Listed for Fab {
    const NAME: &'static str = "fab";
    const ALIASES: &'static [&'static str] = &["fab-paxos", "fast-byzantine-paxos"];
    const TITLE: &'static str = "two delays if all answer, three if a majority of the correct does";
    const SOURCE: &'static str = "Martin, Alvisi 2006; repaired: Abraham et al. 2018";
    const NOTES: &'static str = "With n = 3f+1 a decision after one exchange needs the votes of \
        all. Its price is a rule for the next leader that is easy to get wrong: FaB Paxos and \
        Zyzzyva both did, in different ways, and the errors were found ten years later. One stops \
        for ever, the other decides twice.";
    const TIMING: Timing = Timing::Partial;
    const FAULTS: Faults = Faults::Byzantine;
    const SEARCH: Search =
        Search { inputs: "0,1", last_lies: true, lies: Some(1), ..Search::ROUND };
    const BOUND: Bound = Bound::THIRD;
    const ROUNDS: &'static str = "2 delays if nobody fails, else 3";
    const MESSAGES: &'static str = "3n(n-1)";
    const SPECIAL: Option<&'static str> = Some("leader");

    fn mutants() -> Vec<Mutant> {
        MUTANTS[OWN_MUTANTS..].to_vec()
    }

    fn rules() -> Vec<Rule> {
        RULES.to_vec()
    }

    fn claims() -> Vec<Claim> {
        claims()
    }
}

hosts_views!(Fab, 2);
