//! The interface through which generated successors are passed to a consumer.

use crate::network::global_state_encoding::state_delta::StateDelta;
use crate::network::model::fingerprint::Fingerprint;
use crate::network::model::step::Step;
use crate::network::model::transition::RunStatus;

/// A generated successor, described by its fingerprints and steps but not yet encoded.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SuccessorInfo<'a> {
    pub(crate) fingerprint: Fingerprint,
    /// The key for the visited set: the orbit fingerprint under symmetry reduction.
    pub(crate) orbit: Fingerprint,
    /// The deliveries that partial-order reduction had deferred until `step`.
    pub(crate) deferred: &'a [Step],
    /// The last step that leads to the successor.
    pub(crate) step: Step,
    /// The successor's history id and run status, on which the requirements must be checked; `None`
    /// if neither has changed.
    pub(crate) to_check: Option<(u32, RunStatus)>,
    /// The bit set of protocol rules that fired in the steps to this successor.
    pub(crate) fired_rules: u64,
    /// The changes to the expanded state, from which the successor can be encoded later with the
    /// generator's `edits`. `None` for GST and for a loss, which are not steps of a process.
    pub(crate) delta: Option<StateDelta>,
}

impl SuccessorInfo<'_> {
    /// Returns all steps that lead to the successor, in order.
    pub(crate) fn steps(&self) -> Vec<Step> {
        [self.deferred, &[self.step]].concat()
    }
}

/// A consumer of the successors of a state.
pub(crate) trait SuccessorSink {
    /// False if steps without effect need not be passed to [`SuccessorSink::no_op`].
    const NEEDS_NO_OPS: bool = true;

    /// Receives one successor. Calling `write` produces its encoding.
    fn offer(&mut self, offer: &SuccessorInfo<'_>, write: &mut dyn FnMut(&mut Vec<u32>));

    /// Receives a step that fires protocol rules but leaves the state unchanged. It counts as a
    /// transition.
    fn self_loop(&mut self, step: Step, fired_rules: u64);

    /// Receives a step that has no effect and does not count as a transition.
    fn no_op(&mut self, step: Step) {
        let _ = step;
    }
}
