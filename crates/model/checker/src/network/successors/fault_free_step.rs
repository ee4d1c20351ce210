//! An optimised path for *simple* steps, the common case: no process is faulty, symmetry reduction
//! is off, and the step counts against no bound. The successor then differs only in one local
//! state, the recorded inputs and outputs, and the messages, and its fingerprint follows from
//! precomputed deltas.

use super::SuccessorGenerator;
use super::sink::{FaultFreeStep, SuccessorInfo, SuccessorSink};
use crate::network::global_state_encoding::EncodedGlobalState;
use crate::network::model::fingerprint::{Fingerprint, StateComponent, component_hash};
use crate::network::model::step::{Step, StepKind};
use crate::network::model::step_coverage::phase;
use crate::network::model::transition::RunStatus;

impl SuccessorGenerator<'_> {
    /// Returns true if steps from the state being expanded may take the optimised path. That needs
    /// no faulty process, unordered links that duplicate messages only if they are lossy, GST not
    /// yet passed, no bound on rounds or Byzantine messages, and no symmetry or obsolete-message
    /// reduction.
    pub(crate) fn allows_simple_steps(&self) -> bool {
        let (scope, base) = (self.scope, &self.base);
        let all_up = base.masks.down | base.masks.traitors | base.masks.crash_stop == 0;
        let uncounted = scope.lies.is_none() && scope.rounds.is_none();
        all_up
            && uncounted
            && !base.usage.after_gst
            && (base.links.lossy || !base.links.duplicates)
            && !scope.fifo
            && self.orbits.is_none()
            && !self.drops_obsolete
    }

    /// Emits the successor on the optimised path if the step involves no fault, common coin or
    /// bound. Returns false if the general path must handle it.
    #[inline(always)]
    pub(crate) fn apply_simple(
        &mut self,
        state: EncodedGlobalState<'_>,
        (local_state, step): (u32, Step),
        at: usize,
        sink: &mut impl SuccessorSink,
    ) -> bool {
        let known = &mut self.tables.transitions[at];
        let is_uncounted = match step.kind {
            StepKind::Deliver | StepKind::Request => true,
            StepKind::Timer => self.scope.timeouts_max.is_none(),
            _ => false,
        };
        if !(known.is_simple
            && is_uncounted
            && state.local_states()[usize::from(step.process)] == local_state)
        {
            return false;
        }
        known.phases_taken |= phase::BEFORE_GST;
        let mut fingerprint = self.base.fingerprint.wrapping_add(known.state_delta);
        if self.base.links.duplicates {
            for (event, sent) in &known.distinct {
                if state.messages().binary_search(event).is_err() {
                    fingerprint = fingerprint.wrapping_add(*sent);
                }
            }
        } else {
            fingerprint = fingerprint.wrapping_add(if self.base.links.lossy {
                known.losable_sends
            } else {
                known.reliable_sends
            });
            for index in &self.consumed {
                fingerprint = fingerprint.wrapping_sub(component_hash(
                    StateComponent::Message,
                    state.messages()[*index].into(),
                ));
            }
        }
        let fired_rules = known.transition.fired_rules | self.base.fired_rules;
        let mut observations = state.observations();
        if known.transition.entry != 0 {
            observations = self.tables.observe_transition(observations, step.process, at);
            let of =
                |observations: u32| self.tables.observation_fingerprints[observations as usize];
            fingerprint =
                fingerprint.wrapping_sub(of(state.observations())).wrapping_add(of(observations));
        }
        if !sink.is_duplicate(fingerprint & self.mask, fired_rules) {
            self.offer_simple(state, (step, at), (fingerprint & self.mask, observations), sink);
        }
        true
    }

    #[inline(always)]
    fn offer_simple(
        &mut self,
        state: EncodedGlobalState<'_>,
        (step, at): (Step, usize),
        (fingerprint, observations): (Fingerprint, u32),
        sink: &mut impl SuccessorSink,
    ) {
        let lost = u32::from(!state.messages().is_empty());
        let status = RunStatus { down: 0, traitors: 0, complete: false, lost };
        let to_check = (observations != state.observations()).then_some((observations, status));
        let transition = &self.tables.transitions[at].transition;
        let fired_rules = transition.fired_rules | self.base.fired_rules;
        self.silent_prefix.push(step);
        let offer = SuccessorInfo {
            fingerprint,
            orbit: fingerprint,
            steps: &self.silent_prefix,
            to_check,
            fired_rules,
        };
        let step = FaultFreeStep { process: step.process.into(), transition, observations };
        sink.offer_simple(&offer, (&step, at as u32), &self.consumed, self.base.links, state);
        self.silent_prefix.pop();
    }
}
