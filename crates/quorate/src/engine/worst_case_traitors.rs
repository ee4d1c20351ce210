//! Chooses the behaviour of traitors without a specified strategy in a single run: one that
//! violates a requirement if sampling finds it, and otherwise an illustrative lie.

use std::collections::BTreeMap;
use std::time::Instant;

use quorate_kernel::Process;
use quorate_simulator::RunPlan;
use quorate_simulator::semantics::ByzantineStrategy;
use quorate_trace::{Event, EventKind};

use super::network_runner::NetworkRunner;
use crate::input::scripted_fault::TraitorBehaviour;

/// The maximum number of random runs sampled to find Byzantine behaviour that violates a
/// requirement.
const WORST_RUNS: u64 = 20_000;
/// The limit on the total number of events in the runs sampled to find Byzantine behaviour that
/// violates a requirement.
const WORST_EVENTS: u64 = 5_000_000;

/// The kinds of Byzantine behaviour in a run, ordered from least to most illustrative.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum ByzantineBehaviourKind {
    /// Every traitor follows the protocol.
    None,
    /// A traitor withholds a message.
    Silence,
    /// A traitor sends a message that differs from the honest one.
    Falsehood,
    /// A traitor sends different messages to processes that should receive the same one.
    Equivocation,
}

/// Returns the most illustrative kind of lie that `traitors` tell in a run.
pub(crate) fn clearest_lie(events: &[Event], traitors: &[Process]) -> ByzantineBehaviourKind {
    let mut found = ByzantineBehaviourKind::None;
    // The message actually sent, keyed by sender, round, time and honest message.
    let mut sent: BTreeMap<(u16, u16, Option<u64>, &str), &str> = BTreeMap::new();
    for event in events.iter().filter(|event| traitors.contains(&Process(event.process))) {
        let (honest, message) = match &event.kind {
            EventKind::Unsent { cause, .. } if cause == "silence" => {
                found = found.max(ByzantineBehaviourKind::Silence);
                continue;
            }
            EventKind::Send { message, honest: should, .. } => {
                (should.as_ref().unwrap_or(message), message)
            }
            _ => continue,
        };
        if honest != message {
            found = found.max(ByzantineBehaviourKind::Falsehood);
        }
        let key = (event.process, event.round, event.at, honest.as_str());
        if sent.insert(key, message).is_some_and(|other| other != message) {
            found = ByzantineBehaviourKind::Equivocation;
        }
    }
    found
}

/// Returns the (Byzantine strategy, seed) pairs to try for an example run, most illustrative first.
pub(crate) fn candidate_strategies(seed: u64) -> impl Iterator<Item = (ByzantineStrategy, u64)> {
    let drawn =
        (seed..seed.saturating_add(RANDOM_LIE_SEEDS)).map(|seed| (ByzantineStrategy::Random, seed));
    let others = [(ByzantineStrategy::Flip, seed), (ByzantineStrategy::Silent, seed)];
    [(ByzantineStrategy::Equivocate, seed)].into_iter().chain(drawn).chain(others)
}

/// The number of seeds for which the random Byzantine strategy is tried when looking for an example
/// run with a clear lie.
const RANDOM_LIE_SEEDS: u64 = 32;

/// Returns the note on an example run, shown when no lie violates a requirement.
pub(crate) fn strategy_text(
    strategy: ByzantineStrategy,
    who: &str,
    lies: ByzantineBehaviourKind,
) -> String {
    match (lies, strategy) {
        (ByzantineBehaviourKind::None, _) => format!("{who} has no opportunity to lie."),
        (_, ByzantineStrategy::Equivocate) => "The run shown is an example.".into(),
        (_, ByzantineStrategy::Random) => "The run shown is an example with random lies.".into(),
        (_, ByzantineStrategy::Flip) => "The run shown is an example with flipped bits.".into(),
        (_, ByzantineStrategy::Silent) => "The run shown is an example with silence.".into(),
    }
}

impl NetworkRunner<'_> {
    /// Chooses the behaviour of Byzantine processes that have no specified strategy. Returns the
    /// plan of a minimised violating run if sampling finds one, or else of a run with an
    /// illustrative lie, together with notes for the report.
    pub(crate) fn worst_case_plan(&self, plan: RunPlan) -> (RunPlan, Vec<String>) {
        let left = |behaviour: &TraitorBehaviour| *behaviour == TraitorBehaviour::Worst;
        let traitors = self.experiment.traitors.iter().filter(|(_, how)| left(how));
        let traitors: Vec<Process> = traitors.map(|(who, _)| *who).collect();
        if traitors.is_empty() {
            return (plan, Vec::new());
        }
        let names: Vec<String> = traitors.iter().map(|who| who.to_string()).collect();
        let who = names.join(" and ");
        let started = Instant::now();
        let is_time_up = || self.experiment.budget.is_some_and(|it| started.elapsed() >= it);
        let Some((seed, drawn, violated)) = self.find_violating_run(is_time_up) else {
            let cut = if is_time_up() { " until the time was up" } else { "" };
            let (plan, how) = self.plan_with_clear_lie(plan, &traitors, &who);
            let why = format!(
                "The worst that {who} can do was searched for{cut}, and no run broke a requirement."
            );
            return (plan, vec![format!("{why} {how}")]);
        };
        let name = self.requirements[violated].name;
        let (simplest, _) = self.minimised(&drawn, violated);
        let note = format!(
            "The worst that {who} can do was searched for: the run of seed {seed} \
             breaks {name}."
        );
        (simplest, vec![note])
    }

    /// Samples random runs and returns the seed, the plan (inputs and faults) and the requirement
    /// index of the first violation. Violations of claimed requirements take precedence.
    fn find_violating_run(&self, is_time_up: impl Fn() -> bool) -> Option<(u64, RunPlan, usize)> {
        let runner = self.protocol.runner();
        let (mut left, mut unclaimed) = (WORST_EVENTS, None);
        for seed in 1..=WORST_RUNS {
            if left == 0 || is_time_up() {
                break;
            }
            let drawn = runner.plan(seed);
            let checked = runner.run(&drawn, left);
            left = left.saturating_sub(checked.outcome.events + 1);
            let mut violated = checked.violations.iter().map(|(index, _)| *index);
            if let Some(index) = violated.clone().find(|index| self.requirements[*index].promised) {
                return Some((seed, drawn, index));
            }
            unclaimed = unclaimed.or_else(|| violated.next().map(|index| (seed, drawn, index)));
        }
        unclaimed
    }

    /// Tries several Byzantine strategies and returns the plan of the run that shows a lie most
    /// clearly (ideally equivocation), and a note on it.
    fn plan_with_clear_lie(
        &self,
        plan: RunPlan,
        traitors: &[Process],
        who: &str,
    ) -> (RunPlan, String) {
        let mut best: Option<(ByzantineBehaviourKind, ByzantineStrategy, RunPlan)> = None;
        for (strategy, seed) in candidate_strategies(plan.seed) {
            let mut lying = RunPlan { seed, ..plan.clone() };
            for (process, how) in &mut lying.traitors {
                if traitors.contains(process) {
                    *how = strategy;
                }
            }
            let events = self.recorded(&lying).events;
            let found = events.map_or(ByzantineBehaviourKind::Equivocation, |events| {
                clearest_lie(&events, traitors)
            });
            if best.as_ref().is_none_or(|(known, ..)| found > *known) {
                best = Some((found, strategy, lying));
            }
            if found == ByzantineBehaviourKind::Equivocation {
                break;
            }
        }
        let text = |(found, strategy, _): &(ByzantineBehaviourKind, ByzantineStrategy, RunPlan)| {
            strategy_text(*strategy, who, *found)
        };
        let how = best.as_ref().map(text).unwrap_or_default();
        (best.map_or(plan, |(_, _, lying)| lying), how)
    }
}
