//! Collects step coverage from a worker's caches.

use super::SuccessorGenerator;
use crate::network::model::partial_order_moves::ProcessMacroSteps;
use crate::network::model::step::{Step, StepKind};
use crate::network::model::step_coverage::{LocalStep, StepCoverage, phase};

impl StepCoverage {
    /// Adds the local steps that a worker took, and the run histories on which it checked the
    /// requirements, to this coverage data.
    pub(crate) fn add(&mut self, expander: &SuccessorGenerator<'_>) {
        for (local_state, event, at) in expander.tables.cached_steps() {
            let known = expander.tables.transitions[at];
            if known.phases_taken != 0 {
                let effects = expander.tables.effects(at);
                let disk =
                    effects.details.bits.as_ref().is_some_and(|(record, _)| record.is_some());
                let step = LocalStep { local_state, event, next: known.next, disk };
                self.record(step, effects.fired_rules, known.phases_taken);
            }
        }
        self.checked.extend(expander.tables.checked_statuses());
    }
}

impl SuccessorGenerator<'_> {
    /// Marks as taken the deliveries that partial-order reduction has deferred in these moves.
    /// Sequences with Byzantine messages are omitted if the number of those is bounded.
    pub(super) fn cover_silent_prefixes(&mut self, start: u32, moves: &ProcessMacroSteps) {
        let has_lie = |steps: &[Step]| steps.iter().any(|step| step.kind == StepKind::Lie);
        for steps in moves.compounds.iter().map(|compound| moves.before(compound)) {
            if self.scope.lies.is_some() && has_lie(steps) {
                continue;
            }
            let mut local_state = start;
            for step in steps {
                let (at, _) = self.tables.transition_range(local_state, step.event);
                let known = &mut self.tables.transitions[at as usize];
                known.phases_taken |= phase::BEFORE_GST;
                local_state = known.next;
            }
        }
    }
}
