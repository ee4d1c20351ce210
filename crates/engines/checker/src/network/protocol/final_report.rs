//! Completes the findings of a search with coverage data and counterexample runs.

use quorate_kernel::{Protocol, RequirementClass};

use super::ProtocolInterner;
use super::run_reconstruction::reconstruct_run;
use crate::inputs_and_results::StopReason;
use crate::network::model::step::PathFromInitialState;
use crate::network::model::transition::CheckedHistories;
use crate::network::model::transition_system::TransitionSystem;
use crate::network::question::findings::{Counterexample, SearchFindings};
/// Fills in coverage, liveness flags and counterexamples. Each element of `paths` holds a
/// requirement's index, whether its violation needs a finished run, and the path to the violation.
pub(crate) fn complete_findings<P: Protocol>(
    interner: &mut ProtocolInterner<'_, P>,
    found: &mut SearchFindings,
    paths: Vec<(usize, bool, PathFromInitialState)>,
    checked: &CheckedHistories,
) {
    let violated = paths.iter().fold(0u64, |set, (requirement, ..)| set | 1 << requirement);
    if !interner.needs_restart() {
        found.tested = interner.tested(checked, violated);
    }
    // A persistence property can be false only between the outputs of one step.
    let mut liveness = interner.liveness_requirements | interner.persistence_requirements();
    // An obligation may first arise beyond a bound, so a search that saw none has proved nothing.
    if found.cut_off.any() && !interner.question.scope.has_gst {
        liveness |= found.tested & interner.of_class(RequirementClass::is_liveness);
    }
    (found.unchecked_cycles, found.liveness_requirements, found.is_randomised) =
        (interner.cycle_detector.may_cycle(), liveness, interner.is_randomised);
    found.uses_timestamps = interner.uses_timestamps();
    found.has_lies = interner.has_lies();
    found.absent_faults = interner.absent_faults();
    found.stopped =
        found.stopped.or(interner.is_truncated.get().then_some(StopReason::EnumerationLimit));
    found.symmetry = interner.symmetry_tables.in_effect();
    found.counterexamples = paths
        .into_iter()
        .map(
            |(
                requirement,
                complete,
                PathFromInitialState { root, steps, final_deliveries: last },
            )| {
                let run =
                    reconstruct_run(interner, &root, &steps, if complete { &last } else { &[] });
                Counterexample { requirement, complete, run }
            },
        )
        .collect();
}
