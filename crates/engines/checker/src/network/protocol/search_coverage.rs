//! Finds the kinds of fault that no run of a search has had, and the requirements that hold only
//! vacuously.

use quorate_kernel::{Observation, Observations, OutputOf, Problem, Protocol};
use quorate_simulator::semantics::{always_tested, outputs_to_try, tested_requirements};

use super::{ObservableEvent, ProtocolInterner};
use crate::network::model::transition::{CheckedHistories, RunStatus};

/// The maximum numbers of run histories and of hypothetical outputs sampled by the vacuity check.
const SAMPLED_POINTS_MAX: usize = 200;
const SAMPLED_OUTPUTS_MAX: usize = 100;

impl<P: Protocol> ProtocolInterner<'_, P> {
    /// Returns true if some traitor can send a message.
    pub(crate) fn has_lies(&self) -> bool {
        self.infos.iter().any(|info| info.is_eavesdropper || info.is_twin || !info.lies.is_empty())
    }

    /// Returns the names of the faults that the bounds allow, and that no step has had.
    pub(crate) fn absent_faults(&self) -> Vec<&'static str> {
        let (scope, initial_configs) = (&self.question.scope, &self.question.initial_configs);
        let has = |wanted| self.entries.iter().flatten().any(|entry| *entry == wanted);
        // The saturated search has no step for a crash without a restart.
        let may_crash = self.infos.iter().any(|info| !info.faults.is_empty());
        let has_traitors = initial_configs.iter().any(|one| !one.traitors.is_empty());
        let all = [
            (scope.crashes > 0 && !may_crash, "crash"),
            (
                scope.crashes > 0 && scope.restarts > 0 && !has(ObservableEvent::Restarted),
                "restart",
            ),
            (has_traitors && !self.has_lies(), "lie"),
        ];
        all.into_iter().filter_map(|(is_absent, name)| is_absent.then_some(name)).collect()
    }

    /// Returns the requirements that some run exercised: bit k for requirement k. The others hold
    /// vacuously.
    ///
    /// Run histories and outputs are sampled if there are many. A requirement that the sample does
    /// not exercise counts as untested.
    pub(crate) fn tested(&self, checked: &CheckedHistories, violated: u64) -> u64 {
        let requirements = &self.question.requirements;
        let all = (1u64 << requirements.len()) - 1;
        let mut found = (self.liveness_requirements | violated | always_tested(requirements)) & all;
        if found == all {
            return found;
        }
        let names = (self.question.group, P::domain(self.question.config));
        // The many auxiliary outputs must not crowd the others out of the sample.
        let (auxiliary, visible): (Vec<_>, Vec<_>) =
            outputs_to_try(self.outputs(), names).into_iter().partition(P::Problem::is_auxiliary);
        let outputs: Vec<_> =
            sample(&visible, SAMPLED_OUTPUTS_MAX).cloned().chain(auxiliary).collect();
        for (observations, traitors) in self.input_only_observations() {
            let end = self.run_end(RunStatus { traitors, ..RunStatus::default() });
            found |=
                tested_requirements(requirements, all & !found, (&observations, &end), &outputs);
        }
        let mut points: Vec<(u32, RunStatus)> = checked.iter().copied().collect();
        points.sort_unstable_by_key(|(observations, status)| {
            (
                std::cmp::Reverse(*observations),
                status.complete,
                status.terminal,
                status.down,
                status.traitors,
                status.lost,
            )
        });
        for (observations, status) in sample(&points, SAMPLED_POINTS_MAX) {
            let (observations, end) =
                (&self.observation_table[*observations as usize].0, self.run_end(*status));
            found |=
                tested_requirements(requirements, all & !found, (observations, &end), &outputs);
        }
        found
    }

    /// Returns, for each sampled initial configuration, a run history with all inputs and no
    /// outputs, and the bit set of Byzantine processes.
    fn input_only_observations(
        &self,
    ) -> impl Iterator<Item = (<P::Problem as Problem>::Observations, u64)> {
        let group = self.question.group;
        self.question.initial_configs.iter().take(SAMPLED_POINTS_MAX).map(move |initial_config| {
            let mut observations = P::observations(self.question.config, group);
            for (who, (_, requests)) in group.processes().zip(&initial_config.requests) {
                for (_, input) in requests {
                    observations.observe(who, 0, Observation::Input(input));
                }
            }
            let traitors = initial_config.traitors.iter().fold(0u64, |set, who| set | 1 << who.0);
            (observations, traitors)
        })
    }

    /// Returns every output produced in some run.
    fn outputs(&self) -> impl Iterator<Item = OutputOf<P>> {
        self.entries.iter().flatten().filter_map(|entry| match entry {
            ObservableEvent::Output(output) => Some(output.clone()),
            _ => None,
        })
    }
}

/// Returns at most `max` evenly spaced items of a list, starting with the first.
fn sample<T>(all: &[T], max: usize) -> impl Iterator<Item = &T> {
    all.iter().step_by(all.len().div_ceil(max).max(1))
}
