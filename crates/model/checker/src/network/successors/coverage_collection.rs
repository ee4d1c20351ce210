//! Collects step coverage from a worker's caches.

use super::SuccessorGenerator;
use crate::network::model::step::{Step, StepKind};
use crate::network::model::step_coverage::{LocalStep, StepCoverage, phase};
impl StepCoverage {
    /// Adds the local steps that a worker took, and the run histories on which it checked the
    /// requirements, to this coverage data.
    pub(crate) fn add(&mut self, expander: &mut SuccessorGenerator<'_>) {
        for (local_state, event, known) in expander.tables.cached_steps() {
            if known.phases_taken != 0 {
                let transition = &known.transition;
                let disk =
                    transition.details.bits.as_ref().is_some_and(|(record, _)| record.is_some());
                let step = LocalStep { local_state, event, next: transition.local_state, disk };
                self.record(step, transition.fired_rules, known.phases_taken);
            }
        }
        self.checked.extend(expander.tables.checked_statuses());
        for (local_state, steps) in expander.silent_prefixes() {
            let mut local_state = local_state;
            for step in steps {
                let (from, _) = expander.tables.transition_range(local_state, step.event);
                let transition = &expander.tables.transitions[from as usize].transition;
                let local = LocalStep {
                    local_state,
                    event: step.event,
                    next: transition.local_state,
                    disk: false,
                };
                (local_state, _) = (
                    transition.local_state,
                    self.record(local, transition.fired_rules, phase::BEFORE_GST),
                );
            }
        }
    }
}

impl SuccessorGenerator<'_> {
    /// Returns every sequence of deliveries that partial-order reduction has deferred, each with
    /// its starting local state. Sequences with Byzantine messages are omitted if the number of
    /// those is bounded.
    fn silent_prefixes(&self) -> Vec<(u32, Vec<Step>)> {
        let counted = self.scope.lies.is_some();
        let all = self.moves_cache.iter().flat_map(|(key, local)| {
            let chains = local.silent_prefixes().map(|steps| (key[0], steps.to_vec()));
            chains.collect::<Vec<_>>()
        });
        let has_lie = |steps: &[Step]| steps.iter().any(|s| s.kind == StepKind::Lie);
        all.filter(|(_, steps)| !(steps.is_empty() || counted && has_lie(steps))).collect()
    }
}
