//! What the catalogue says of it.

use alloc::vec::Vec;

use quorate_kernel::{Bound, Claim, Description, Faults, Links, Search, Timing};

use super::{MUTANTS, RULES};

/// The number of mutants that need no decision after the first exchange.
pub(crate) const OWN_MUTANTS: usize = 5;

/// What both forms promise.
pub(crate) fn claims() -> Vec<Claim> {
    let safe = |requirement| {
        Claim::new(requirement, Faults::Byzantine, Bound::ANY)
            .timed(Timing::Asynchronous)
            .over(Links::Lossy)
    };
    let decided = Claim::new("termination", Faults::Byzantine, Bound::THIRD)
        .timed(Timing::Partial)
        .breaks(&[(3, 1)]);
    let proposed = Claim::new("validity-proposed", Faults::Crash, Bound::ANY)
        .timed(Timing::Asynchronous)
        .over(Links::Lossy);
    [safe("agreement"), safe("uniform-agreement"), safe("irrevocability"), proposed, decided].into()
}

pub(crate) fn describe() -> Description {
    Description {
        aliases: &["practical-byzantine-fault-tolerance"],
        title: "two exchanges in each view, and the next leader must ask: n > 3f",
        source: "Castro, Liskov 1999",
        notes: "A quorum is more than (n+f)/2 processes, which is 2f+1 only if n = 3f+1. The \
            first exchange makes sure that a view has one value, the second that the next \
            leader hears of it. A traitor that leads may have any value decided: what must not \
            be decided has to be recognised by the processes, and is not a matter of \
            agreement. The leader may leave f correct processes out. They learn the decision \
            because whoever decides shows the proof to all; in the paper they wait for a \
            checkpoint.",
        timing: Timing::Partial,
        faults: Faults::Byzantine,
        default_search: Some(Search {
            inputs: "0,1",
            last_lies: true,
            lies: Some(1),
            ..Search::ROUND
        }),
        bound: Bound::THIRD,
        rounds: "3 delays",
        messages: "3n(n-1)",
        special: Some("leader"),
        mutants: MUTANTS[..OWN_MUTANTS].to_vec(),
        rules: RULES.to_vec(),
        claims: claims(),
        ..Description::new("pbft")
    }
}
