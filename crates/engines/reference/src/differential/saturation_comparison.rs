//! Compares the saturated search with the reference checker, on the sets of outputs of a case.
//!
//! A *needle* forbids one largest set that the reference reaches, and must be violated. The *fence*
//! forbids every set that is within none of them. It must hold where the search is exact.

use std::collections::BTreeSet;
use std::sync::Arc;

use quorate_checker::SearchProgress;
use quorate_checker::network::{ANY, SearchScope, saturate_instance};
use quorate_kernel::monotone::{Monotone, Witnesses, each_output};
use quorate_kernel::{
    Group, Links, Monitor, Observation, Observations, Problem, Process, ProcessSet, Renamed,
    Requirement, RequirementClass, RunEnd, Value, Violation,
};

use super::comparison_stats::{CaseComparisonLog, ComparisonCounter};
use super::counterexample_replay::{replay, validate_run};
use super::engines_under_test::{set_up, unreduced_options};
use crate::generator::{
    GeneratedProblem, LockServiceOutput, MessagePassingTestCase, Random, RecordedTimingDetail,
    RuleInterpreter,
};
use crate::model::{ProcessFaultModel, network_runs};

const STATES_MAX: usize = 500;
/// The work of a search that may have more runs than the reference, and no end.
const WORK_MAX: u64 = 2_000_000;
const NEEDLES: usize = 12;

/// A problem whose observations are the sets of inputs and of outputs.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct Sets {
    inputs: BTreeSet<(Process, Value)>,
    outputs: BTreeSet<(Process, LockServiceOutput)>,
}

impl Renamed for Sets {}

impl Observations<Self> for Sets {
    fn open(_: Group) -> Self {
        Self::default()
    }

    fn observe(&mut self, who: Process, _: u64, observation: Observation<'_, Self>) {
        match observation {
            Observation::Input(input) => self.inputs.insert((who, *input)),
            Observation::Output(output) => self.outputs.insert((who, *output)),
        };
    }
}

impl Problem for Sets {
    const NAME: &'static str = "sets";
    const WATCHES_CRASHES: bool = false;
    type Input = Value;
    type Output = LockServiceOutput;
    type Observations = Self;

    fn requirements() -> &'static [Requirement<Self>] {
        &[]
    }
}

impl GeneratedProblem for Sets {
    fn output(signal: LockServiceOutput) -> Option<LockServiceOutput> {
        Some(signal)
    }

    fn observations(_: Group, _: RecordedTimingDetail) -> Self {
        Self::default()
    }

    fn timestamps(_: &mut Self) -> Vec<&mut u64> {
        Vec::new()
    }
}

/// The sets of a run without what its traitors do, and those traitors.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Outcome(Sets, ProcessSet);

impl Outcome {
    fn new(mut sets: Sets, traitors: ProcessSet, witnesses: Witnesses) -> Self {
        sets.inputs.retain(|(who, _)| witnesses.has_inputs() && !traitors.contains(*who));
        sets.outputs.retain(|(who, _)| !traitors.contains(*who));
        Self(sets, traitors)
    }

    fn contains(&self, other: &Self) -> bool {
        self.1 == other.1
            && self.0.inputs == other.0.inputs
            && self.0.outputs.is_superset(&other.0.outputs)
    }
}

fn forbid(
    witnesses: Witnesses,
    is_forbidden: impl Fn(&Outcome) -> bool + Send + Sync + 'static,
) -> Requirement<Sets> {
    let monitor = Monitor::shared(move |sets: &Sets, end: &RunEnd| {
        match is_forbidden(&Outcome::new(sets.clone(), end.byzantine.clone(), witnesses)) {
            true => Err(Violation { witnesses: Vec::new(), text: String::new() }),
            false => Ok(()),
        }
    });
    Requirement {
        name: "probe",
        aliases: &[],
        text: "",
        source: "",
        class: RequirementClass::Safety,
        monitor,
    }
    .declared(Monotone { witnesses, facts_of: Arc::new(each_output) })
}

pub(super) fn compare(
    mut case: MessagePassingTestCase,
    random: &mut Random,
    log: &mut CaseComparisonLog,
) {
    let model = &mut case.question;
    model.partial_synchrony = false;
    let is_exact = random.percent(70);
    if is_exact {
        (model.links, model.no_duplicates, model.fifo, model.initial_requests_first) =
            (Links::Lossy, false, false, false);
    }
    let search = |case: MessagePassingTestCase| {
        Some((
            network_runs::<RuleInterpreter<Sets>>(&case.table, &case.question, STATES_MAX).ok()?,
            case,
        ))
    };
    let Some((runs, case)) =
        std::iter::successors(Some(case), |it| Some(it.shrink(random))).take(3).find_map(search)
    else {
        return;
    };
    let (witnesses, adversary) =
        (random.pick(&[Witnesses::All, Witnesses::AllWithInputs]), case.question.adversary);
    let reached = BTreeSet::from_iter(runs.outcomes.keys().map(|it| {
        let traitors = if adversary.is_byzantine() { it.faulty.clone() } else { ProcessSet::new() };
        Outcome::new(it.observations.clone(), traitors, witnesses)
    }));
    let mut largest = Vec::from_iter(
        reached
            .iter()
            .filter(|one| reached.iter().all(|it| it == *one || !it.contains(one)))
            .cloned(),
    );
    let mut probes = vec![forbid(witnesses, move |one| !reached.iter().any(|it| it.contains(one)))];
    while !largest.is_empty() && probes.len() <= NEEDLES {
        let needle = largest.swap_remove(random.below(largest.len()));
        probes.push(forbid(witnesses, move |it| it.contains(&needle)));
    }
    log.note(|| format!("saturated, with {witnesses:?}:\n{case}"));
    // A twin gets any input, and in the reference only that of its process.
    let has_fence = is_exact && adversary != ProcessFaultModel::Twins;
    let mut check = |name, probes: &[Requirement<Sets>], change: fn(&mut SearchScope), expected| {
        log.stats.add(ComparisonCounter::Saturated, probes.len());
        if let Err(why) = check(&case, probes, change, expected) {
            log.disagree(format!("{name} search: {why}"));
        }
    };
    check(
        "saturated",
        &probes[1..],
        |_| {},
        if is_exact { Expected::Runs } else { Expected::Alarms },
    );
    if has_fence {
        check("saturated", &probes[..1], |_| {}, Expected::Proof);
    }
    check("widened", &probes[1..2], |scope| scope.is_widened = true, Expected::Alarms);
    check("unbounded", &probes[1..], without_counts, Expected::Alarms);
}

fn without_counts(scope: &mut SearchScope) {
    (scope.timeouts_max, scope.lies, scope.retries) = (None, None, Some(scope.restarts));
    if scope.restarts > 0 {
        (scope.crashes, scope.restarts) = (ANY, ANY);
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Expected {
    Proof,
    /// Facts violate each requirement.
    Alarms,
    /// That, and each has its counterexample.
    Runs,
}

fn check(
    case: &MessagePassingTestCase,
    probes: &[Requirement<Sets>],
    change: fn(&mut SearchScope),
    expected: Expected,
) -> Result<(), String> {
    let setup = set_up(case, probes);
    let mut options = unreduced_options(&setup, &case.question, Sets::WATCHES_CRASHES);
    change(&mut options.scope);
    options.budget.steps_max = (expected == Expected::Alarms).then_some(WORK_MAX);
    let result = saturate_instance(&setup.as_dyn(), &options, &SearchProgress::default());
    let (found, all) = (&result.findings, (1 << probes.len()) - 1);
    let stats = found.saturation.ok_or("it did not run")?;
    let agrees = match expected {
        Expected::Proof => stats.holding == all,
        // With more runs than the reference has, it may run out of work.
        Expected::Alarms => stats.alarms == all || found.stopped.is_some(),
        // After its first counterexample, a search has little work left for the others. So those
        // that it has not found by then are asked for again.
        Expected::Runs if found.stopped.is_some() && !result.plans.is_empty() => {
            let is_open =
                |at: &usize| found.counterexamples.iter().all(|one| one.requirement != *at);
            let open =
                Vec::from_iter((0..probes.len()).filter(is_open).map(|at| probes[at].clone()));
            open.is_empty() || check(case, &open, change, expected).map(|()| true)?
        }
        Expected::Runs => result.plans.len() == probes.len(),
    };
    if !agrees {
        return Err(format!(
            "expected {expected:?} of {}, and got {stats:?}, {:?}",
            probes.len(),
            found.stopped
        ));
    }
    found.counterexamples.iter().zip(&result.plans).try_for_each(|(one, plan)| {
        let checked = replay(&setup, &setup.requirements[one.requirement], plan)
            .and_then(|()| validate_run(&setup, plan, false));
        checked.map_err(|why| format!("its run {why}: {:?}", one.run.steps))
    })
}
