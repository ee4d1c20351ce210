//! What the mutants of several protocols share.

use quorate_kernel::Mutation;
use quorate_threshold::{Count, RoundView};

/// Returns true in the last round. The mutant `early` decides so many `rounds` before that, if the
/// run is long enough, and then does not decide again.
pub(crate) fn is_time_to_decide<M: Ord>(
    view: &RoundView<'_, M>,
    early: Mutation,
    rounds: u32,
) -> bool {
    if view.has_mutation(early) && view.last > Count::from(rounds) {
        view.round + rounds == view.last
    } else {
        view.round >= view.last
    }
}

/// Returns true in the last round if the mutant `early` has decided in the round before.
///
/// Such a mutant ignores the last messages, and states its decision again. The proof for all sizes
/// does not count rounds, so it sees that a protocol terminates only by what its last round does.
pub(crate) fn repeats_early_decision<M: Ord>(view: &RoundView<'_, M>, early: Mutation) -> bool {
    view.has_mutation(early) && view.last > Count::from(1) && view.round >= view.last
}
