//! What the traitors of a single run do if no strategy is given: break a requirement if they can,
//! and else lie as clearly as possible.
//!
//! A *traitor* is a Byzantine process, and its *strategy* says how it lies. A traitor without one
//! is called a *worst* traitor. A requirement is *promised* if the protocol claims it in this
//! model. This module only chooses a run. That run is judged like any other, and its notes say how
//! far the search for harmful lies has gone.
//!
//! Terms:
//!
//! - A run's *plan* (`RunPlan`) determines it for the simulator: its seed, requests, faults and
//!   delays.
//! - A *script* is the list of events that a question gives, such as a crash or a request.

use std::collections::BTreeMap;

use quorate_checker::{RoundsSearchResult, SearchBudget};
use quorate_kernel::Process;
use quorate_kernel::any::AnyRounds;
use quorate_simulator::RunPlan;
use quorate_trace::{EventKind, Trace, UnsentCause};

use crate::engine::{NetworkRunner, RoundsRunner, erase_inputs};
use crate::error::Result;
use crate::experiment::Experiment;
use crate::note::Note;
use crate::progress::searching;
use crate::question::SEARCHED_MAX;
use crate::run::{Monitored, Run};
use crate::script::Strategy;

/// The most random runs, and their most events, in which a harmful lie is looked for.
const WORST_RUNS: u64 = 20_000;
const WORST_EVENTS: u64 = 5_000_000;
/// The most steps of the search for a harmful lie in rounds, which take a few seconds.
const WORST_STEPS: u64 = 4_000_000;
/// The most runs in rounds with random lies, where the lies cannot be searched.
const WORST_ROUND_RUNS: u64 = 500;
/// The number of seeds with which random lies are tried for an example.
const RANDOM_LIE_SEEDS: u64 = 32;

/// The kinds of Byzantine behaviour in a run, ordered from least to most illustrative.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Deception {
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
fn clearest_lie(events: &[quorate_trace::Event], traitors: &[Process]) -> Deception {
    let mut found = Deception::None;
    // The message actually sent, keyed by sender, round, time and honest message.
    let mut sent: BTreeMap<(u16, u16, Option<u64>, &str), &str> = BTreeMap::new();
    for event in events.iter().filter(|event| traitors.contains(&Process(event.process))) {
        let (honest, message) = match &event.kind {
            EventKind::Unsent { cause: UnsentCause::Silence, .. } => {
                found = found.max(Deception::Silence);
                continue;
            }
            EventKind::Send { message, honest: should, .. } => {
                (should.as_ref().unwrap_or(message), message)
            }
            _ => continue,
        };
        if honest != message {
            found = found.max(Deception::Falsehood);
        }
        let key = (event.process, event.round, event.at, honest.as_str());
        if sent.insert(key, message).is_some_and(|earlier| earlier != message) {
            found = Deception::Equivocation;
        }
    }
    found
}

/// Returns the strategy and the seed with which the traitors lie most clearly, and a note on them.
/// `trace_of` makes the run for a strategy and a seed. If that run has no trace, nothing can be
/// compared, so its strategy is taken.
fn clearest_strategy(
    seed: u64,
    traitors: &[Process],
    names: &str,
    trace_of: impl Fn(Strategy, u64) -> Option<Trace>,
) -> (Strategy, u64, Note) {
    let random_seeds = seed..seed.saturating_add(RANDOM_LIE_SEEDS);
    let mut candidates = vec![(Strategy::Equivocate, seed)];
    candidates.extend(random_seeds.map(|seed| (Strategy::Random, seed)));
    candidates.extend([(Strategy::Flip, seed), (Strategy::Silent, seed)]);

    let mut best = candidates[0];
    let mut clearest = Deception::None;
    for (strategy, seed) in candidates {
        let found = match trace_of(strategy, seed) {
            Some(trace) => clearest_lie(&trace.events, traitors),
            None => Deception::Equivocation,
        };
        if found > clearest {
            best = (strategy, seed);
            clearest = found;
        }
        if found == Deception::Equivocation {
            break;
        }
    }

    let (strategy, seed) = best;
    let note = if clearest == Deception::None {
        Note::CannotLie(names.into())
    } else {
        Note::ExampleOfLies(strategy)
    };
    (strategy, seed, note)
}

/// Returns the traitors for which the question gives no strategy.
fn worst_traitors(experiment: &Experiment) -> Vec<Process> {
    let worst = experiment.traitors.iter().filter(|(_, strategy)| *strategy == Strategy::Worst);
    worst.map(|(who, _)| *who).collect()
}

/// Returns true if a run violates a promised requirement.
fn breaks_a_promise(run: &Run) -> bool {
    let mut statuses = run.requirements.iter();
    statuses.any(|(required, status)| required.promised && matches!(status, Monitored::Violated(_)))
}

impl NetworkRunner<'_> {
    /// Returns a plan in which the worst traitors do harm, if a random run has one. Otherwise
    /// returns `plan` with the strategy that shows their lies best. The notes say which it is.
    pub(super) fn with_worst_traitors(&self, plan: RunPlan) -> (RunPlan, Vec<Note>) {
        let traitors = worst_traitors(self.experiment);
        let names = self.experiment.names.list(traitors.iter().copied());
        if traitors.is_empty() {
            return (plan, Vec::new());
        }
        if let Some((drawn, requirement)) = self.harmful_run() {
            return (self.minimised(&drawn, requirement), vec![Note::WorstFound(names)]);
        }

        let lying = |strategy: Strategy, seed| {
            let mut lying = RunPlan { seed, ..plan.clone() };
            for (who, planned) in &mut lying.traitors {
                if traitors.contains(who) {
                    *planned = strategy.into();
                }
            }
            lying
        };
        let trace_of = |strategy, seed| self.record(&lying(strategy, seed)).trace;
        let (strategy, seed, note) = clearest_strategy(plan.seed, &traitors, &names, trace_of);
        (lying(strategy, seed), vec![Note::WorstNotFound(names), note])
    }

    /// Returns the first random run that violates a requirement. A promised one is preferred.
    fn harmful_run(&self) -> Option<(RunPlan, usize)> {
        let simulator = self.simulator();
        let mut events_left = WORST_EVENTS;
        let mut unpromised = None;
        for seed in 1..=WORST_RUNS {
            if events_left == 0 || self.experiment.is_time_up() {
                break;
            }
            let drawn = simulator.plan(seed);
            let checked = simulator.run(&drawn, events_left);
            events_left = events_left.saturating_sub(checked.outcome.events + 1);

            let mut violated = checked.violations.iter().map(|(index, _)| *index);
            if let Some(index) = violated.clone().find(|index| self.required[*index].promised) {
                return Some((drawn, index));
            }
            if unpromised.is_none() {
                unpromised = violated.next().map(|index| (drawn, index));
            }
        }
        unpromised
    }
}

impl RoundsRunner<'_> {
    /// Makes the scripted run. Traitors without a strategy tell the fewest lies that do harm.
    pub(super) fn run_with_worst_traitors(&self) -> Result<Run> {
        let experiment = self.experiment;
        let traitors = worst_traitors(experiment);
        let names = self.experiment.names.list(traitors.iter().copied());
        if traitors.is_empty() {
            return self.follow(experiment);
        }

        // The search takes no script, so it fits only if the script has nothing but these traitors.
        let can_search = traitors.len() == experiment.question.script.events.len()
            && experiment.flips == 0
            && experiment.group.n <= SEARCHED_MAX;
        let answer = can_search.then(|| self.search_lies());
        let findings = answer.iter().flat_map(|answer| &answer.findings);
        if let Some(finding) =
            findings.min_by_key(|found| (found.faults, found.lost, found.requirement))
        {
            let mut run = self.replay(&finding.run)?;
            run.notes.insert(0, Note::WorstFound(names));
            return Ok(run);
        }

        let lying = |strategy, seed| {
            let mut lying = experiment.clone();
            lying.question.subject.seed = Some(seed);
            for (_, planned) in &mut lying.traitors {
                if *planned == Strategy::Worst {
                    *planned = strategy;
                }
            }
            self.follow(&lying)
        };

        // The search knows no crashes beside traitors, so random lies take its place.
        let is_sampled =
            !experiment.silent_traitors().is_empty() && experiment.group.n <= SEARCHED_MAX;
        if is_sampled {
            for seed in 0..WORST_ROUND_RUNS {
                if experiment.is_time_up() {
                    break;
                }
                if let Ok(mut run) = lying(Strategy::Random, seed)
                    && breaks_a_promise(&run)
                {
                    run.notes.insert(0, Note::WorstFound(names));
                    return Ok(run);
                }
            }
        }

        // No harmful lie was found, so the run only illustrates lying.
        let trace_of = |strategy, seed| {
            if self.is_recordable() { lying(strategy, seed).ok()?.trace } else { None }
        };
        let (strategy, seed, note) =
            clearest_strategy(experiment.seed(), &traitors, &names, trace_of);
        let why = match answer {
            None if is_sampled => Note::WorstNotFound(names),
            None => Note::WorstNotSearched,
            Some(answer) if answer.stopped.is_some() => Note::WorstNotFound(names),
            Some(answer) => Note::HarmlessLies { traitors: names, runs: answer.work.runs },
        };
        let mut run = lying(strategy, seed)?;
        run.notes.splice(..0, [why, note]);
        Ok(run)
    }

    /// Searches the lies of the traitors for the inputs of this run, until the first violation. If
    /// the protocol promises any requirements, only those count.
    fn search_lies(&self) -> RoundsSearchResult<AnyRounds> {
        let deadline = self.experiment.deadline();
        let steps_max = deadline.is_none().then_some(WORST_STEPS);
        let budget = SearchBudget {
            deadline,
            steps_max,
            after_violation: Some(0),
            ..SearchBudget::default()
        };
        let mut question = self.question(budget, true);
        let inputs = erase_inputs(&self.experiment.run_inputs());
        question.inputs = inputs.into_iter().map(|input| vec![input]).collect();
        let promised = Vec::from_iter(self.required.iter().filter(|required| required.promised));
        if !promised.is_empty() {
            let is_promised = |name| promised.iter().any(|required| required.name == name);
            question.requirements.retain(|monitor| is_promised(monitor.name));
        }

        // Steps are counted for each thread, so only a single one stops at the same point each
        // time.
        let threads = if deadline.is_some() { self.experiment.resources.threads } else { 1 };
        searching(self.experiment, |progress| {
            quorate_checker::search_erased(&question, threads, progress)
        })
    }
}
