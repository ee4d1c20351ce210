//! Compares the network model checker and the simulator with the reference checker on one generated
//! case.

use std::cell::RefCell;

use quorate_checker::StopReason;
use quorate_checker::network::{Counterexample, NetworkSearchOptions};
use quorate_kernel::{Requirement, Value};
use quorate_simulator::semantics::ByzantineStrategy;
use quorate_simulator::{ByzantineTwin, RunPlan, SimulationRunner};

use super::comparison_stats::{CaseComparisonLog, ComparisonCounter};
use super::counterexample_replay::{replay, validate_run};
use super::engines_under_test::{GeneratedInstance, search, set_up, unreduced_options};
use super::probe_requirements::{
    ObservationProjection, ProbeRequirementBuilder, mark_standard, renamings,
};
use super::verdict_comparison::{CheckerVerdict, ReferenceVerdicts, SearchUnderTest};
use crate::generator::{GeneratedProblem, MessagePassingTestCase, Random, RuleInterpreter};
use crate::model::{
    LivenessVerdict, NetworkCheckParameters, NetworkStateSpace, ProcessFaultModel, network_runs,
};

/// The state limits of the reference checker: the usual one, and a larger one for one case in 25.
const STATES_MAX: (usize, usize) = (350, 2_500);

/// The maximum number of times that a generated test case with too many states is shrunk and tried
/// again before it is skipped.
const SHRINKS_MAX: usize = 8;

/// The number of random simulator runs per generated test case, and the maximum number of events in
/// each.
const RANDOM_RUNS: (u64, u64) = (8, 60);

/// The number of requirements that a generated protocol is taken to claim. They come first in its
/// list of requirements.
const PROMISES: usize = 3;

/// A generated case, with all of its runs and verdicts according to the reference checker.
struct CaseUnderTest<P: GeneratedProblem> {
    case: MessagePassingTestCase,
    runs: NetworkStateSpace<RuleInterpreter<P>>,
    requirements: Vec<Requirement<P>>,
    expected: Vec<ReferenceVerdicts>,
    /// The counterexample schedules already replayed in the simulator, each with the indices of the
    /// requirements that it was confirmed to violate.
    verified: RefCell<Vec<(RunPlan, Vec<usize>)>>,
}

pub(super) fn compare<P: GeneratedProblem>(
    mut case: MessagePassingTestCase,
    random: &mut Random,
    log: &mut CaseComparisonLog,
) {
    let limit = if random.percent(4) { STATES_MAX.1 } else { STATES_MAX.0 };
    for attempt in 0..=SHRINKS_MAX {
        let Ok(runs) = network_runs::<RuleInterpreter<P>>(&case.table, &case.question, limit)
        else {
            log.stats.add(ComparisonCounter::Shrunk, attempt == 0);
            case = case.shrink(random);
            continue;
        };
        log.note(|| format!("{case}reference: {} states", runs.states));
        log.stats.add(ComparisonCounter::States, runs.states);
        let subject = CaseUnderTest::new(case, runs, limit, random);
        let is_livelock = |one: &ReferenceVerdicts| {
            one.bounded.shortest().is_none()
                && one
                    .unbounded
                    .is_some_and(|verdict| verdict.infinite == LivenessVerdict::Violated)
        };
        let own = &subject.expected[..P::requirements().len()];
        let is_violated =
            own[..PROMISES].iter().any(|one| one.bounded.is_violated() || is_livelock(one));
        log.stats.add(ComparisonCounter::Livelocked, own.iter().any(is_livelock));
        log.stats.add(ComparisonCounter::Unbounded, own[0].unbounded.is_none());
        subject.compare_searches(random, log);
        let is_found = subject.compare_random_runs(log);
        log.stats.add(ComparisonCounter::Violating, is_violated);
        log.stats.add(ComparisonCounter::ViolatingOnNetwork, is_violated);
        log.stats.add(ComparisonCounter::MissedByRandomRuns, is_violated && !is_found);
        return;
    }
    log.stats.add(ComparisonCounter::Skipped, 1);
}

/// Builds extra requirements that probe the model checker: some forbid every outcome that the
/// reference checker cannot reach, and others forbid one outcome that it can reach.
fn probes<P: GeneratedProblem>(
    case: &MessagePassingTestCase,
    runs: &NetworkStateSpace<RuleInterpreter<P>>,
    random: &mut Random,
) -> Vec<Requirement<P>> {
    let all = renamings(case.question.group, case.table.values());
    let renamings = if random.percent(85) { &all[..] } else { &all[..1] };
    let is_standard = P::STANDARD && random.percent(60);
    // No requirement of the catalogue is violated because a faulty process lacks an output.
    let view: ObservationProjection<P> = match (P::STANDARD, is_standard) {
        (_, true) => |observations, faulty| {
            let mut observations = P::without_times(observations);
            faulty.iter().for_each(|p| P::remove_outputs(&mut observations, p));
            observations
        },
        (true, _) => |observations, _| P::without_times(observations),
        _ => |observations, _| P::with_ranked_times(observations),
    };
    let probes = ProbeRequirementBuilder::<P> { outcomes: &runs.outcomes, projection: view };
    let mut all = vec![probes.forbid_unreachable(true)];
    all.extend(probes.forbid_one_outcome("needle-of-a-complete-run", true, renamings, random));
    if is_standard {
        return all.into_iter().map(mark_standard).collect();
    }
    all.push(probes.forbid_unreachable(false));
    all.extend(probes.forbid_one_outcome("needle-1", false, renamings, random));
    all.extend(probes.forbid_one_outcome("needle-2", false, renamings, random));
    all
}

impl<P: GeneratedProblem> CaseUnderTest<P> {
    fn new(
        case: MessagePassingTestCase,
        runs: NetworkStateSpace<RuleInterpreter<P>>,
        limit: usize,
        random: &mut Random,
    ) -> Self {
        let mut requirements = P::requirements().to_vec();
        for at in 0..PROMISES {
            let other = at + random.below(requirements.len() - at);
            requirements.swap(at, other);
        }
        requirements.extend(probes(&case, &runs, random));
        let is_truncated = runs.hits_timeout_bound && !case.question.partial_synchrony;
        let question = NetworkCheckParameters { timeouts_max: None, ..case.question.clone() };
        let unbounded_runs =
            is_truncated.then(|| network_runs::<RuleInterpreter<P>>(&case.table, &question, limit));
        let expect = |requirement| {
            let bounded = runs.verdict(requirement);
            let unbounded = match &unbounded_runs {
                None => Some(bounded),
                Some(unbounded_runs) => unbounded_runs
                    .as_ref()
                    .ok()
                    .map(|unbounded_runs| unbounded_runs.verdict(requirement)),
            };
            ReferenceVerdicts { bounded, unbounded }
        };
        let expected = requirements.iter().map(expect).collect();
        Self { case, runs, requirements, expected, verified: RefCell::default() }
    }

    fn options(&self, setup: &GeneratedInstance) -> NetworkSearchOptions {
        let mut options = unreduced_options(setup, &self.case.question, P::WATCHES_CRASHES);
        options.scope.fairness =
            options.scope.fairness.filter(|_| self.expected[0].unbounded.is_some());
        options
    }

    /// Runs the model checker with each combination of partial-order and symmetry reduction that
    /// gives a different search, and compares its verdicts with the reference checker's. Stops at
    /// the first search that disagrees. Some searches also use two threads, several hosts, or only
    /// the claimed requirements.
    fn compare_searches(&self, random: &mut Random, log: &mut CaseComparisonLog) {
        let mut is_symmetric = false;
        for (reduce_order, symmetry) in [(false, false), (true, true), (true, false), (false, true)]
        {
            // Where no symmetry applies, the last two searches would repeat the first two.
            if reduce_order != symmetry && !is_symmetric || !log.stats.disagreements.is_empty() {
                break;
            }
            let variant = random.below(60);
            let checked_count = if variant < 5 { PROMISES } else { self.requirements.len() };
            let setup = set_up(&self.case, &self.requirements[..checked_count]);
            let mut options = self.options(&setup);
            (options.scope.reduce_order, options.scope.symmetry) = (reduce_order, symmetry);
            let mut hosts = 1;
            match variant {
                12..17 => (options.threads, options.wide_fingerprints) = (2, random.percent(50)),
                17 => hosts = random.pick(&[2, 3]),
                _ => {}
            }
            is_symmetric |= self.compare_search(&setup, &options, hosts, log);
        }
        log.stats.add(ComparisonCounter::Symmetric, is_symmetric);
    }

    /// Compares one search with the reference and replays its counterexamples. Returns true if it
    /// used symmetry reduction.
    fn compare_search(
        &self,
        setup: &GeneratedInstance,
        options: &NetworkSearchOptions,
        hosts: usize,
        log: &mut CaseComparisonLog,
    ) -> bool {
        let result = search(setup, options, hosts);
        let (found, drops_messages) = (&result.findings, self.case.table.declares_obsolete());
        let is_standard = setup.requirements.iter().all(Requirement::is_standard);
        let search = SearchUnderTest { options, found, drops_messages, is_standard };
        let name = || {
            let NetworkSearchOptions { scope, threads, .. } = options;
            let reductions =
                format!("reduction {}, symmetry {}", scope.reduce_order, scope.symmetry);
            format!("{reductions}, {threads} threads, {hosts} hosts")
        };
        log.note(|| format!("{}: {} states, {:?}", name(), found.explored.states, found.liveness));
        if let Some(stop) =
            found.stopped.filter(|stop| matches!(stop, StopReason::Time | StopReason::Memory))
        {
            log.disagree(format!("{}: the search does not end ({stop:?})", name()));
        }
        log.stats.add(ComparisonCounter::Searches, 1);
        log.stats.add(ComparisonCounter::Verdicts, setup.requirements.len());
        log.stats.add(ComparisonCounter::Violations, found.counterexamples.len());
        for (at, requirement) in setup.requirements.iter().enumerate() {
            let (answer, expected) = (CheckerVerdict::of(found, at), self.expected[at]);
            log.stats.add(
                ComparisonCounter::Inconclusive,
                answer == CheckerVerdict::Inconclusive && search.may_be_inconclusive(),
            );
            let run = found
                .counterexamples
                .iter()
                .zip(&result.plans)
                .find(|(run, _)| run.requirement == at);
            let checked = match run {
                _ if !search.agrees(at, expected) => Err(format!("differs from {expected:?}")),
                Some((counterexample, plan)) => self.verify(setup, counterexample, plan),
                None => Ok(()),
            };
            let remark = checked.as_ref().err().map_or("agrees", String::as_str);
            log.note(|| format!("  {}: {answer:?} {remark}", requirement.name));
            if let Err(why) = checked {
                log.disagree(format!("{}: {}: {answer:?} {why}", name(), requirement.name));
                if let Some((counterexample, plan)) = run {
                    counterexample
                        .run
                        .steps
                        .iter()
                        .for_each(|one| log.note(|| format!("    {one:?}")));
                    log.note(|| format!("    {plan:?}"));
                }
            }
        }
        !found.symmetry.is_none()
    }

    /// Replays and validates a counterexample. Each schedule is validated only once, and replayed
    /// only once per requirement.
    fn verify(
        &self,
        setup: &GeneratedInstance,
        counterexample: &Counterexample,
        plan: &RunPlan,
    ) -> Result<(), String> {
        let mut verified = self.verified.borrow_mut();
        let known = verified.iter().position(|(other, _)| other == plan);
        if known.is_some_and(|at| verified[at].1.contains(&counterexample.requirement)) {
            return Ok(());
        }
        replay(setup, &setup.requirements[counterexample.requirement], plan)?;
        match known {
            Some(at) => verified[at].1.push(counterexample.requirement),
            None => {
                validate_run(setup, plan, counterexample.complete)?;
                verified.push((plan.clone(), vec![counterexample.requirement]));
            }
        }
        Ok(())
    }

    /// Simulates random runs within the bounds, and checks that the reference can reach the outcome
    /// of each prefix and complete run. Returns true if a run violates a promised requirement.
    fn compare_random_runs(&self, log: &mut CaseComparisonLog) -> bool {
        let probes = ProbeRequirementBuilder::<P> {
            outcomes: &self.runs.outcomes,
            projection: |observations, _| P::without_times(observations),
        };
        let fences = [probes.forbid_unreachable(false), probes.forbid_unreachable(true)];
        let setup = set_up(&self.case, &[&self.requirements[..PROMISES], &fences].concat());
        let (bounds, mut is_found) = (self.options(&setup).bounds(), false);
        for seed in (0..RANDOM_RUNS.0)
            .map(|run| log.seed.wrapping_mul(RANDOM_RUNS.0) + run)
            .collect::<Vec<_>>()
        {
            let mut plan = setup.plan(seed);
            // In the reference model, traitors send only lies from their lie space, or are twins.
            plan.traitors
                .iter_mut()
                .for_each(|(_, strategy)| *strategy = ByzantineStrategy::Silent);
            if self.case.question.adversary == ProcessFaultModel::Twins {
                plan.fault_events.retain(|(_, event)| event.culprit().is_none());
                plan.faulty = plan.traitors.drain(..).map(|(traitor, _)| traitor).collect();
                let input = Some(Value(seed as u16 % 3));
                plan.twins = plan.faulty.iter().map(|&of| ByzantineTwin { of, input }).collect();
                plan.requests = setup.requests(&plan.inputs, &plan.twins);
                plan.sort();
            }
            let Some((plan, ran)) = setup.run_within(plan, bounds, RANDOM_RUNS.1) else { continue };
            log.stats.add(ComparisonCounter::RandomRuns, 1);
            for (at, violation) in setup.check(&ran).violations {
                is_found |= at < PROMISES;
                if at >= PROMISES {
                    log.disagree(format!(
                        "random run {seed} violates {}",
                        setup.requirements[at].name
                    ));
                    log.note(|| {
                        format!(
                            "random run {seed}: {} {:?}\n  {plan:?}",
                            violation.text, ran.observations
                        )
                    });
                }
            }
        }
        is_found
    }
}
