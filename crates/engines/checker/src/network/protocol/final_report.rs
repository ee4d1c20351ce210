//! Completes the findings of a search with coverage data and counterexample runs.

use quorate_kernel::{Protocol, RequirementClass};

use super::ProtocolInterner;
use super::run_reconstruction::reconstruct_run;
use crate::inputs_and_results::StopReason;
use crate::network::model::reductions::Reductions;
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
    found.liveness_requirements = liveness;
    found.is_randomised = interner.is_randomised;
    // A loop of calls has ever new numbers, so it is an infinite run without a cycle of states.
    let reductions = Reductions::of(interner.question);
    found.unchecked_cycles = interner.cycle_detector.may_cycle() || reductions.ignores_call_numbers;
    found.further_work = interner.question.scope.step_cost * interner.evaluations()
        + interner.symmetry_work()
        + reductions.work_of(found.explored.transitions);
    found.uses_timestamps = interner.uses_timestamps();
    found.has_lies = interner.has_lies();
    found.absent_faults = interner.absent_faults();
    found.symmetry = interner.symmetry_tables.in_effect();
    if interner.is_truncated.get() && found.stopped.is_none() {
        let is_late = interner.is_overdue();
        found.stopped = Some(if is_late { StopReason::Time } else { StopReason::EnumerationLimit });
    }

    // A counterexample executes its steps again, and needs each outcome that the search has had.
    let deadline = interner.deadline.take();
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
    interner.deadline = deadline;
}
