//! Reconstructs the steps of a path by re-expanding states along recorded successor indices.

use crate::network::global_state_encoding::EncodedGlobalState;
use crate::network::model::step::{PathFromInitialState, Step};
use crate::network::model::transition::InitialState;
use crate::network::successors::SuccessorGenerator;
use crate::network::successors::sink::{SuccessorInfo, SuccessorSink};

/// Returns the path from `root` that takes the given successor index at each state.
pub(crate) fn retrace(
    expander: &mut SuccessorGenerator<'_>,
    root: &InitialState,
    successors: &[u32],
) -> PathFromInitialState {
    let mut words = root.words.clone();
    let mut steps = Vec::new();
    for wanted in successors {
        let state = EncodedGlobalState { words: &words, n: expander.n };
        let fingerprint =
            state.fingerprint(expander.scope.fifo, &mut expander.tables) & expander.mask;
        let mut pick = NthSuccessorSink { wanted: *wanted, at: 0, taken: None };
        expander.expand(&words, fingerprint, &mut pick);
        let Some((taken, next)) = pick.taken else { break };
        steps.extend(taken);
        words = next;
    }
    PathFromInitialState {
        root: root.clone(),
        steps,
        final_deliveries: expander.final_deliveries(&words),
    }
}

/// A sink that keeps only the successor with a given index.
struct NthSuccessorSink {
    wanted: u32,
    at: u32,
    taken: Option<(Vec<Step>, Vec<u32>)>,
}

impl SuccessorSink for NthSuccessorSink {
    fn self_loop(&mut self, _: Step, _: u64) {
        self.at += 1;
    }

    fn offer(&mut self, offer: &SuccessorInfo<'_>, write: &mut dyn FnMut(&mut Vec<u32>)) {
        if self.at == self.wanted {
            let mut words = Vec::new();
            write(&mut words);
            self.taken = Some((offer.steps(), words));
        }
        self.at += 1;
    }
}
