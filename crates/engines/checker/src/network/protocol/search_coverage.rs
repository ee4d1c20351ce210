//! Computes the coverage of a search: which faults hit a process after which protocol rule, and
//! which requirements were exercised non-vacuously.
//!
//! Both are derived afterwards from the local steps taken. The effect of a fault depends only on
//! the local state that it hits, so local states are counted. A local state counts for each rule
//! that can be the last to fire on a path to it.

use std::collections::BTreeMap;

use quorate_kernel::{Links, Observation, Observations, OutputOf, Problem, Process, Protocol};
use quorate_simulator::semantics::{always_tested, outputs_to_try, tested_requirements};
use rustc_hash::{FxHashMap, FxHashSet};

use super::{ObservableEvent, ProcessEvent, ProtocolInterner};
use crate::network::model::step_coverage::{LocalStep, StepCoverage, phase};
use crate::network::model::transition::RunStatus;
use crate::network::question::findings::FaultCoverage;

/// The maximum numbers of run histories and of hypothetical outputs sampled by the vacuity check.
const SAMPLED_POINTS_MAX: usize = 200;
const SAMPLED_OUTPUTS_MAX: usize = 100;

/// The key used in place of a rule number for a process that has not fired any rule.
const NO_RULE: u8 = u8::MAX;
/// The bit that represents "no rule has fired" in a set of last rules.
const NO_RULE_BIT: u128 = 1 << 64;

/// For each local state, the set of rules that can be the last to have fired: bit k for rule k.
struct LastFiredRules(Vec<u128>);

impl LastFiredRules {
    fn new<P: Protocol>(
        interner: &mut ProtocolInterner<'_, P>,
        steps: &[(LocalStep, u64, u8)],
    ) -> Self {
        let mut last_rules = Self(vec![0; interner.local_states.len()]);
        let mut worklist = Vec::new();
        for initial_config in 0..interner.question.initial_configs.len() as u16 {
            for who in interner.question.group.processes() {
                for transition in interner.first_boot(who, initial_config) {
                    last_rules.0.resize(interner.local_states.len(), 0);
                    last_rules.add(
                        transition.local_state,
                        last_rules_after(NO_RULE_BIT, transition.fired_rules),
                        &mut worklist,
                    );
                }
            }
        }
        let mut from: FxHashMap<u32, Vec<(u32, u64)>> = FxHashMap::default();
        for (step, fired_rules, _) in steps {
            from.entry(step.local_state).or_default().push((step.next, *fired_rules));
        }
        while let Some(local_state) = worklist.pop() {
            let here = last_rules.of(local_state);
            for (next, fired_rules) in from.get(&local_state).into_iter().flatten() {
                last_rules.add(*next, last_rules_after(here, *fired_rules), &mut worklist);
            }
        }
        last_rules
    }

    fn of(&self, local_state: u32) -> u128 {
        self.0.get(local_state as usize).copied().unwrap_or(0)
    }

    fn add(&mut self, local_state: u32, last_rules: u128, worklist: &mut Vec<u32>) {
        let known = &mut self.0[local_state as usize];
        if last_rules & !*known != 0 {
            *known |= last_rules;
            worklist.push(local_state);
        }
    }
}

/// Returns the set of protocol rules that can be the last to have fired after a step. If several
/// fired in the step, the highest-numbered one counts, as in the simulator.
fn last_rules_after(last_rules: u128, fired_rules: u64) -> u128 {
    match fired_rules {
        0 => last_rules,
        fired_rules => 1 << (63 - fired_rules.leading_zeros()),
    }
}

impl<P: Protocol> ProtocolInterner<'_, P> {
    /// Counts the local states that each kind of fault hit, by last fired rule. An enabled fault
    /// that never occurred has an empty entry.
    pub(crate) fn fault_coverage(&mut self, coverage: &StepCoverage) -> FaultCoverage {
        let steps = coverage.sorted();
        let last_rules = LastFiredRules::new(self, &steps);
        let mut fault_sites: FxHashSet<(&'static str, u32)> = FxHashSet::default();
        for (step, _, when) in &steps {
            if when & phase::BEFORE_GST != 0 {
                fault_sites.extend(self.faults_in(step));
            }
        }
        let crash_stop = |local_state: &u32| {
            last_rules.of(*local_state) != 0 && self.info_of(*local_state).crash_stop
        };
        fault_sites.extend(
            (0..self.local_states.len() as u32)
                .filter(crash_stop)
                .map(|local_state| ("crash", local_state)),
        );
        let mut counts: FaultCoverage =
            self.enabled_faults().map(|fault_name| (fault_name.into(), BTreeMap::new())).collect();
        for (fault_name, local_state) in fault_sites {
            let all = counts.entry(fault_name.into()).or_default();
            let set = last_rules.of(local_state);
            for bit in (0..=64).filter(|bit| set >> bit & 1 == 1) {
                *all.entry(if 1 << bit == NO_RULE_BIT { NO_RULE } else { bit as u8 })
                    .or_default() += 1;
            }
        }
        counts
    }

    /// Returns the names of the faults that the bounds allow.
    fn enabled_faults(&self) -> impl Iterator<Item = &'static str> {
        let (scope, initial_configs) = (&self.question.scope, &self.question.initial_configs);
        let all = [
            (
                scope.crashes > 0 || initial_configs.iter().any(|one| !one.crash_stop.is_empty()),
                "crash",
            ),
            (scope.crashes > 0 && scope.restarts > 0, "restart"),
            (scope.links == Links::Lossy, "lost message"),
            (scope.duplicates, "repeated message"),
            (initial_configs.iter().any(|one| !one.traitors.is_empty()), "lie"),
        ];
        all.into_iter().filter_map(|(there, fault_name)| there.then_some(fault_name))
    }

    /// Returns the faults that a step before GST exhibits, each with the local state that it hits.
    fn faults_in(&self, step: &LocalStep) -> Vec<(&'static str, u32)> {
        let (scope, local_state) = (&self.question.scope, step.local_state);
        match &self.events[step.event as usize] {
            ProcessEvent::Crash { .. } => vec![("crash", local_state)],
            ProcessEvent::Interrupted { .. } => vec![("crash in a step", local_state)],
            ProcessEvent::Restart { .. } => vec![("restart", local_state)],
            ProcessEvent::Flip { .. } if step.disk => vec![("flip on a disk", local_state)],
            ProcessEvent::Flip { .. } => vec![("flip in a state", local_state)],
            ProcessEvent::Corrupted { .. } => vec![("flip in a message", local_state)],
            ProcessEvent::Message { from, .. } if self.is_traitor_at(local_state, *from) => {
                vec![("lie", local_state)]
            }
            // On lossy links, any delivered message could also have been lost, or be delivered
            // again.
            ProcessEvent::Message { .. } => {
                let lost = (scope.links == Links::Lossy).then_some(("lost message", local_state));
                let again = scope.duplicates.then_some(("repeated message", step.next));
                lost.into_iter().chain(again).collect()
            }
            ProcessEvent::Request { .. } | ProcessEvent::Timer { .. } => Vec::new(),
        }
    }

    fn is_traitor_at(&self, local_state: u32, who: Process) -> bool {
        let initial_config = self.local_states[local_state as usize].initial_config;
        self.question.initial_configs[usize::from(initial_config)].traitors.contains(who)
    }

    /// Returns the requirements that some run exercised: bit k for requirement k. The others hold
    /// vacuously.
    ///
    /// Run histories and outputs are sampled if there are many. A requirement that the sample does
    /// not exercise counts as untested.
    pub(crate) fn tested(&self, coverage: &StepCoverage, violated: u64) -> u64 {
        let requirements = &self.question.requirements;
        let all = (1u64 << requirements.len()) - 1;
        let mut found = (self.liveness_requirements | violated | always_tested(requirements)) & all;
        if found == all {
            return found;
        }
        let names = (self.question.group, P::domain(self.question.config));
        let outputs = outputs_to_try(self.outputs(), names);
        let outputs: Vec<_> = sample(&outputs, SAMPLED_OUTPUTS_MAX).cloned().collect();
        for (observations, traitors) in self.input_only_observations() {
            let end = self.run_end(RunStatus { traitors, ..RunStatus::default() });
            found |=
                tested_requirements(requirements, all & !found, (&observations, &end), &outputs);
        }
        let mut points: Vec<(u32, RunStatus)> = coverage.checked.iter().copied().collect();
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
