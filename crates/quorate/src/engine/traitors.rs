//! What the traitors of a single run do if no strategy is given: break a requirement if they can,
//! and else lie as clearly as possible.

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
use crate::run::{Run, Status};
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
        if sent.insert(key, message).is_some_and(|other| other != message) {
            found = Deception::Equivocation;
        }
    }
    found
}

/// Returns the strategy and the seed with which the traitors lie most clearly, and a note on them.
fn clearest_strategy(
    seed: u64,
    (traitors, names): (&[Process], &str),
    trace_of: impl Fn(Strategy, u64) -> Option<Trace>,
) -> (Strategy, u64, Note) {
    let random = (seed..seed.saturating_add(RANDOM_LIE_SEEDS)).map(|seed| (Strategy::Random, seed));
    let mut best = (Strategy::Equivocate, seed);
    let mut clearest = Deception::None;
    for (strategy, seed) in
        [best].into_iter().chain(random).chain([(Strategy::Flip, seed), (Strategy::Silent, seed)])
    {
        let found = trace_of(strategy, seed)
            .map_or(Deception::Equivocation, |trace| clearest_lie(&trace.events, traitors));
        if found > clearest {
            (best, clearest) = ((strategy, seed), found);
        }
        if found == Deception::Equivocation {
            break;
        }
    }
    let note = if clearest == Deception::None {
        Note::CannotLie(names.into())
    } else {
        Note::ExampleOfLies(best.0)
    };
    (best.0, best.1, note)
}

fn worst_traitors(experiment: &Experiment) -> Vec<Process> {
    experiment
        .traitors
        .iter()
        .filter(|traitor| traitor.1 == Strategy::Worst)
        .map(|traitor| traitor.0)
        .collect()
}

fn breaks_a_promise(run: &Run) -> bool {
    let mut all = run.requirements.iter();
    all.any(|(required, status)| required.promised && matches!(status, Status::Violated(_)))
}

impl NetworkRunner<'_> {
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
            lying
                .traitors
                .iter_mut()
                .filter(|traitor| traitors.contains(&traitor.0))
                .for_each(|traitor| traitor.1 = strategy.into());
            lying
        };
        let (strategy, seed, note) =
            clearest_strategy(plan.seed, (&traitors, &names), |how, seed| {
                self.record(&lying(how, seed)).trace
            });
        (lying(strategy, seed), vec![Note::WorstNotFound(names), note])
    }

    /// Returns the first random run that violates a requirement. A promised one is preferred.
    fn harmful_run(&self) -> Option<(RunPlan, usize)> {
        let (simulator, mut left, mut unclaimed) = (self.simulator(), WORST_EVENTS, None);
        for seed in (1..=WORST_RUNS).take_while(|_| !self.experiment.is_time_up()) {
            let drawn = simulator.plan(seed);
            let checked = simulator.run(&drawn, left);
            let mut violated = checked.violations.iter().map(|(index, _)| *index);
            if let Some(index) = violated.clone().find(|index| self.required[*index].promised) {
                return Some((drawn, index));
            }
            unclaimed = unclaimed.or_else(|| violated.next().map(|index| (drawn, index)));
            left = left.saturating_sub(checked.outcome.events + 1);
            if left == 0 {
                break;
            }
        }
        unclaimed
    }
}

impl RoundsRunner<'_> {
    /// Makes the scripted run. Traitors without a strategy tell the fewest lies that do harm.
    pub(super) fn run_with_worst_traitors(&self) -> Result<Run> {
        let (experiment, traitors) = (self.experiment, worst_traitors(self.experiment));
        let names = self.experiment.names.list(traitors.iter().copied());
        if traitors.is_empty() {
            return self.follow(experiment);
        }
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
            lying
                .traitors
                .iter_mut()
                .filter(|traitor| traitor.1 == Strategy::Worst)
                .for_each(|traitor| traitor.1 = strategy);
            self.follow(&lying)
        };
        // The search knows no crashes beside traitors, so random lies take its place.
        let is_sampled =
            !experiment.silent_traitors().is_empty() && experiment.group.n <= SEARCHED_MAX;
        let seeds = (0..WORST_ROUND_RUNS).take_while(|_| is_sampled && !experiment.is_time_up());
        let mut sampled = seeds.filter_map(|seed| lying(Strategy::Random, seed).ok());
        if let Some(mut run) = sampled.find(breaks_a_promise) {
            run.notes.insert(0, Note::WorstFound(names));
            return Ok(run);
        }
        let trace_of =
            |strategy, seed| self.is_recordable().then(|| lying(strategy, seed).ok()?.trace)?;
        let (strategy, seed, note) =
            clearest_strategy(experiment.seed(), (&traitors, &names), trace_of);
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

    fn search_lies(&self) -> RoundsSearchResult<AnyRounds> {
        let (deadline, resources) = (self.experiment.deadline(), &self.experiment.question.budget);
        let steps_max = deadline.is_none().then_some(WORST_STEPS);
        let budget = SearchBudget {
            deadline,
            steps_max,
            after_violation: Some(0),
            ..SearchBudget::default()
        };
        let mut question = self.question(budget, true);
        question.inputs = erase_inputs(&self.experiment.run_inputs())
            .into_iter()
            .map(|input| vec![input])
            .collect();
        if self.required.iter().any(|required| required.promised) {
            question.requirements.retain(|one| {
                self.required.iter().any(|required| required.promised && required.name == one.name)
            });
        }
        // Steps are counted for each thread, so only a single one stops at the same point each
        // time.
        let threads = if deadline.is_some() { resources.threads() } else { 1 };
        searching(self.experiment, |progress| {
            quorate_checker::search_erased(&question, threads, progress)
        })
    }
}
