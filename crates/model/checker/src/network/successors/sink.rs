//! The interface through which generated successors are passed to a consumer.

use crate::network::global_state_encoding::{EncodedGlobalState, HEADER_WORDS, LinkSemantics};
use crate::network::model::fingerprint::Fingerprint;
use crate::network::model::step::Step;
use crate::network::model::transition::{LocalTransition, RunStatus};

/// A generated successor, described by its fingerprints and steps but not yet encoded.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SuccessorInfo<'a> {
    pub(crate) fingerprint: Fingerprint,
    /// The key for the visited set: the orbit fingerprint under symmetry reduction.
    pub(crate) orbit: Fingerprint,
    /// The steps that lead to the successor: one, or several if partial-order reduction had
    /// deferred deliveries until the last.
    pub(crate) steps: &'a [Step],
    /// The successor's history id and run status, on which the requirements must be checked; `None`
    /// if neither has changed.
    pub(crate) to_check: Option<(u32, RunStatus)>,
    /// The bit set of protocol rules that fired in the steps to this successor.
    pub(crate) fired_rules: u64,
}

/// A consumer of the successors of a state.
pub(crate) trait SuccessorSink {
    /// Receives one successor. Calling `write` produces its encoding.
    fn offer(&mut self, offer: &SuccessorInfo<'_>, write: &mut dyn FnMut(&mut Vec<u32>));

    /// Receives the successor of a step without faults or common coins, whose encoding can be built
    /// later.
    #[inline]
    fn offer_simple(
        &mut self,
        offer: &SuccessorInfo<'_>,
        (step, known): (&FaultFreeStep<'_>, u32),
        consumed: &[usize],
        links: LinkSemantics,
        state: EncodedGlobalState<'_>,
    ) {
        let _ = known;
        self.offer(offer, &mut |out| {
            out.clear();
            write_simple_successor(state, step, consumed.iter().rev().copied(), links, out);
        });
    }

    /// Receives a step that fires protocol rules but leaves the state unchanged. It counts as a
    /// transition.
    fn self_loop(&mut self, step: Step, fired_rules: u64);

    /// Returns true if the sink has seen this fingerprint, and then counts the successor as
    /// received. Otherwise the caller must offer the successor.
    #[inline]
    fn is_duplicate(&mut self, fingerprint: Fingerprint, fired_rules: u64) -> bool {
        let _ = (fingerprint, fired_rules);
        false
    }

    /// Receives a step that has no effect and does not count as a transition.
    fn no_op(&mut self, step: Step) {
        let _ = step;
    }
}

/// A step that changes only one local state, the run's history of inputs and outputs, and the
/// in-flight messages.
pub(crate) struct FaultFreeStep<'l> {
    pub(crate) process: usize,
    pub(crate) transition: &'l LocalTransition,
    pub(crate) observations: u32,
}

/// Appends to `out` the encoding of the state after a step without faults or common coins.
/// `consumed` yields the indices of the delivered messages in decreasing order.
#[inline]
pub(crate) fn write_simple_successor(
    state: EncodedGlobalState<'_>,
    step: &FaultFreeStep<'_>,
    consumed: impl Iterator<Item = usize>,
    links: LinkSemantics,
    out: &mut Vec<u32>,
) {
    let start = out.len();
    out.extend_from_slice(state.words);
    out[start + step.process] = step.transition.local_state;
    out[start + state.n] = step.observations;
    let head = start + state.n + HEADER_WORDS;
    for index in consumed {
        out.remove(head + index);
    }
    for event in &step.transition.sends {
        let event = event | links.loss_flag;
        let index = head + out[head..].partition_point(|other| *other < event);
        if !(links.duplicates && out.get(index) == Some(&event)) {
            out.insert(index, event);
        }
    }
}
