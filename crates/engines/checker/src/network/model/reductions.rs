//! Which of the reductions of decision 0076 apply to a question.
//!
//! Each keeps every verdict, and none keeps the shortest counterexample. So after a violation, a
//! search without them gets some work to find that.

use quorate_kernel::any::{Modality, is_no_panic};
use quorate_kernel::{Links, Protocol};

use super::transition::TransitionChoices;
use crate::network::question::scope::{Durations, NetworkQuestion};

/// The most processes that the bit sets of crashes and of callers have room for.
const PROCESSES_MAX: usize = 64;

/// The reductions that a search uses, and the facts about the requirements that they need.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Reductions {
    /// Whether crashes come only at the end of a run (`late_crashes.rs`).
    pub(crate) postpones_crashes: bool,
    /// Whether a caller takes its reply in the step that sends it (`prompt_callers.rs`).
    pub(crate) has_prompt_callers: bool,
    /// Whether states count as one if only the numbers of calls differ (`call_fingerprints.rs`).
    pub(crate) ignores_call_numbers: bool,
    /// Whether each requirement is an invariant or the absence of panics. It then does not matter
    /// where a run may end.
    pub(crate) has_only_invariants: bool,
    /// Whether some predicate reads the outputs so far.
    reads_outputs: bool,
}

impl Reductions {
    /// Returns the reductions that lose no counterexample of a question.
    pub(crate) fn of<P: Protocol>(question: &NetworkQuestion<'_, P>) -> Self {
        let scope = &question.scope;
        // Time, traitors and flipped bits relate processes by other means than their messages.
        let is_plain = scope.durations != Durations::Exact
            && !scope.has_gst
            && !scope.selective_receive
            && !scope.timers_await_delivery
            && scope.flips == 0
            && scope.losses.is_none()
            && question.initial_configs.iter().all(|config| config.traitors.is_empty())
            && question.slot_count() <= PROCESSES_MAX;
        if !(scope.may_lengthen_runs && scope.reduce_order && is_plain) {
            return Self::default();
        }

        let properties = P::properties(question.config);
        let are_invariants = properties.iter().all(|property| {
            matches!(property.modality, Modality::Always | Modality::Never)
                && property.reads().is_some()
        });
        let are_all_properties = question.requirements.iter().all(|requirement| {
            is_no_panic(requirement.name)
                || properties.iter().any(|property| property.name == requirement.name)
        });
        let has_only_invariants =
            are_invariants && are_all_properties && !scope.observes_inputs_and_outputs;
        let reads_outputs =
            properties.iter().any(|property| property.reads().is_some_and(|reads| reads.outputs));

        // A predicate on the messages in flight can tell a lost message from a slow one. And a
        // process that crashes within a step may stay below a bound on rounds that the whole step
        // would exceed. If requests come first, all others wait for a slow process, but not for one
        // that has crashed.
        let mut queues = question.initial_configs.iter().flat_map(|config| &config.requests);
        let has_requests_first = queues.any(|(first_requests, _)| *first_requests > 0);
        let postpones_crashes = has_only_invariants
            && !has_requests_first
            && scope.crashes > 0
            && scope.restarts == 0
            && !scope.lossy_disks
            && scope.rounds.is_none()
            && !properties.iter().any(|property| property.reads_messages());

        let makes_calls = P::makes_calls(question.config);
        let has_set_of_messages = scope.duplicates && scope.links == Links::Lossy && !scope.fifo;
        Self {
            postpones_crashes,
            has_prompt_callers: makes_calls && !scope.duplicates,
            ignores_call_numbers: makes_calls && has_set_of_messages,
            has_only_invariants,
            reads_outputs,
        }
    }

    /// Returns true if a predicate may tell a crash within a step from a crash after it.
    pub(crate) fn sees_partial_step(self, step: &TransitionChoices) -> bool {
        step.has_records || step.has_outputs && self.reads_outputs
    }

    /// Returns the work of so many transitions, in states. A usual search only hashes what a step
    /// changes. With calls it writes out each successor, which takes a third as long as a new
    /// state.
    pub(crate) fn work_of(self, transitions: u64) -> u64 {
        if self.has_prompt_callers || self.ignores_call_numbers { transitions / 3 } else { 0 }
    }

    /// Returns true if the search leaves out any run.
    pub(crate) fn are_used(self) -> bool {
        self.postpones_crashes || self.has_prompt_callers || self.ignores_call_numbers
    }
}
