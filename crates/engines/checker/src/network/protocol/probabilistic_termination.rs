//! Support for probabilistic analysis: finds the undecided processes, and adds outcome
//! probabilities.

use quorate_kernel::{Process, Protocol, Requirement, RunEnd};

use super::ProtocolInterner;
use crate::network::model::transition::RunStatus;

/// Returns the requirement that correct processes decide, if the protocol has it.
fn termination<P: Protocol>(config: &P::Config) -> Option<Requirement<P::Problem>> {
    let mut all = P::requirements(config).into_iter();
    all.find(|one| one.name == "termination" && one.class.is_liveness())
}

impl<P: Protocol> ProtocolInterner<'_, P> {
    /// Returns true if the problem has a termination requirement.
    pub(crate) fn requires_termination(&self) -> bool {
        termination::<P>(self.question.config).is_some()
    }

    /// Returns true if some process makes a random choice when it first boots.
    pub(crate) fn is_random_at_boot(&mut self) -> bool {
        let initial_configs = 0..self.question.initial_configs.len() as u16;
        let all = self.question.group.processes();
        let mut drawn = initial_configs
            .flat_map(|initial_config| all.clone().map(move |who| (who, initial_config)));
        drawn.any(|(who, initial_config)| {
            let transitions = self.first_boot(who, initial_config);
            transitions.len() > 1 || transitions.iter().any(|one| !one.details.choices.is_empty())
        })
    }

    /// Returns the processes that have not decided in the interned run history `observations`: bit
    /// p stands for process p. Returns 0 if the problem has no termination requirement.
    pub(crate) fn undecided_set(&self, observations: u32) -> u64 {
        let (observations, _) = &self.observation_table[observations as usize];
        let all = u64::MAX >> (64 - self.question.group.n);
        let Some(termination) = termination::<P>(self.question.config) else { return 0 };
        let waits = |p: &Process| {
            // If p is the only correct process, termination depends only on its decision. The
            // deadline makes that due even before any process has its input.
            let down = all & !(1 << p.0);
            let end = self.run_end(RunStatus { down, complete: true, ..RunStatus::default() });
            termination.check(observations, &RunEnd { deadline: 0, ..end }).is_err()
        };
        let undecided = self.question.group.processes().filter(waits);
        undecided.fold(0, |set, p| set | 1 << p.0)
    }
}

/// Adds the probabilities of two disjoint outcomes, given as fractions. Returns (0, 0) on overflow.
pub(crate) fn add_probabilities(
    (numerator, denominator): (u64, u64),
    (other_numerator, other_denominator): (u64, u64),
) -> (u64, u64) {
    if denominator == other_denominator {
        return numerator
            .checked_add(other_numerator)
            .map_or((0, 0), |numerator| (numerator, denominator));
    }
    let sum = || {
        let numerator = numerator
            .checked_mul(other_denominator)?
            .checked_add(other_numerator.checked_mul(denominator)?)?;
        Some((numerator, denominator.checked_mul(other_denominator)?))
    };
    sum().unwrap_or((0, 0))
}
