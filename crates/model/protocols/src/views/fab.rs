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

use quorate_kernel::{Bound, Description, Faults, Search, Timing};

use super::pbft::{Form, MUTANTS, OWN_MUTANTS, Pbft, RULES, claims};

/// The form in which a first exchange may decide.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Fast;

impl Form for Fast {
    const FAST: bool = true;

    fn describe() -> Description {
        Description {
            aliases: &["fab-paxos", "fast-byzantine-paxos"],
            title: "two delays if all answer, three if a majority of the correct does",
            source: "Martin, Alvisi 2006; repaired: Abraham et al. 2018",
            notes: "With n = 3f+1 a decision after one exchange needs the votes of all. Its price \
                is a rule for the next leader that is easy to get wrong: FaB Paxos and Zyzzyva \
                both did, in different ways, and the errors were found ten years later. One stops \
                for ever, the other decides twice.",
            timing: Timing::Partial,
            faults: Faults::Byzantine,
            default_search: Some(Search {
                inputs: "0,1",
                last_lies: true,
                lies: Some(1),
                ..Search::ROUND
            }),
            bound: Bound::THIRD,
            rounds: "2 delays if nobody fails, else 3",
            messages: "3n(n-1)",
            special: Some("leader"),
            mutants: MUTANTS[OWN_MUTANTS..].to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("fab")
        }
    }
}

/// Decides after one exchange if all n accept the proposal.
pub type Fab = Pbft<Fast>;
