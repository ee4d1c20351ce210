//! Compares the synchronous model checker with the reference checker on one generated case.

use quorate_checker::{
    RoundsCounterexample, RoundsQuestion, RoundsSearchResult, SearchBudget, SearchProgress, search,
};
use quorate_kernel::any::{AnyData, AnyRounds, AnyRoundsConfig};
use quorate_kernel::{Requirement, Value};
use quorate_simulator::semantics::{FaultModel, RoundSetup, run};

use super::comparison_stats::{CaseComparisonLog, ComparisonCounter};
use super::probe_requirements::{ProbeRequirementBuilder, renamings};
use crate::generator::{GeneratedProblem, Random, RoundRuleInterpreter, SynchronousTestCase};
use crate::model::{Verdict, round_runs};

/// The maximum number of states that the reference checker visits for one generated synchronous
/// protocol.
const STATES_MAX: usize = 1_000;

pub(super) fn compare<P: GeneratedProblem>(
    mut case: SynchronousTestCase,
    random: &mut Random,
    log: &mut CaseComparisonLog,
) {
    log.stats.add(ComparisonCounter::InRounds, 1);
    for attempt in 0..3 {
        let Ok(runs) =
            round_runs::<RoundRuleInterpreter<P>>(&case.table, &case.question, STATES_MAX)
        else {
            log.stats.add(ComparisonCounter::Shrunk, attempt == 0);
            case = case.shrink(random);
            continue;
        };
        log.note(|| format!("{case}reference: {} states", runs.states));
        log.stats.add(ComparisonCounter::States, runs.states);
        // The probes must be symmetric in the processes, or they would falsify a protocol's
        // declared symmetry.
        let probes = ProbeRequirementBuilder::<P> {
            outcomes: &runs.outcomes,
            projection: |observations, _| P::without_order(observations),
        };
        let renamings = renamings(case.question.group, 0);
        let mut requirements = P::requirements().to_vec();
        let promises = [(); 3].map(|()| random.below(requirements.len()));
        if !P::STANDARD || random.percent(50) {
            requirements.push(probes.forbid_unreachable(true));
            requirements.extend(probes.forbid_one_outcome("needle-1", true, &renamings, random));
            requirements.extend(probes.forbid_one_outcome("needle-2", true, &renamings, random));
            requirements.extend(probes.forbid_one_outcome(
                "needle-of-a-prefix",
                false,
                &renamings,
                random,
            ));
        }
        let verdicts: Vec<Verdict> = requirements.iter().map(|one| runs.verdict(one)).collect();
        log.stats.add(
            ComparisonCounter::Violating,
            promises.iter().any(|at| verdicts[*at].is_violated()),
        );
        return compare_searches(&case, requirements, &verdicts, random, log);
    }
    log.stats.add(ComparisonCounter::Skipped, 1);
}

fn compare_searches<P: GeneratedProblem>(
    case: &SynchronousTestCase,
    requirements: Vec<Requirement<P>>,
    verdicts: &[Verdict],
    random: &mut Random,
    log: &mut CaseComparisonLog,
) {
    let config = AnyRoundsConfig::of::<RoundRuleInterpreter<P>>(case.table.clone());
    let erased =
        |options: &Vec<Option<Value>>| options.iter().map(|one| one.map(AnyData::new)).collect();
    let mut question = RoundsQuestion::<AnyRounds> {
        arena: RoundSetup::new(case.question.group, &config),
        model: FaultModel::of(case.question.group, case.question.faults),
        inputs: case.question.inputs.iter().map(erased).collect(),
        faulty: None,
        requirements: requirements.into_iter().map(Requirement::of).collect(),
        symmetry: false,
        budget: SearchBudget::default(),
    };
    for (symmetry, threads) in [(false, 1), (true, random.pick(&[1, 1, 2]))] {
        question.symmetry = symmetry;
        let RoundsSearchResult { stopped, work, findings, .. } =
            search(&question, threads, &SearchProgress::default());
        log.stats.add(ComparisonCounter::Searches, 1);
        log.stats.add(ComparisonCounter::Symmetric, u128::from(work.cases) < work.cases_covered);
        log.stats.add(ComparisonCounter::Verdicts, verdicts.len());
        log.stats.add(ComparisonCounter::Violations, findings.len());
        for (at, verdict) in verdicts.iter().enumerate() {
            let finding = findings.iter().find(|finding| finding.requirement == at);
            let (found, expected) = (finding.map(|one| one.faults as usize), verdict.shortest());
            let line = || {
                let name = question.requirements[at].name;
                format!(
                    "rounds, symmetry {symmetry}: {name}: faults {found:?}, reference {expected:?}"
                )
            };
            log.note(line);
            if found != expected || stopped.is_some() {
                log.disagree(line());
            } else if finding.is_some_and(|finding| !replays(&question, finding)) {
                log.disagree(format!("{}, but its run does not violate it", line()));
            }
        }
    }
}

/// Returns true if replaying a counterexample in the synchronous engine violates its requirement.
fn replays(
    question: &RoundsQuestion<'_, AnyRounds>,
    finding: &RoundsCounterexample<AnyRounds>,
) -> bool {
    let (counterexample, requirement) = (&finding.run, &question.requirements[finding.requirement]);
    let (faulty, script) = (counterexample.faulty.clone(), &mut counterexample.script.clone());
    run(question.arena, &question.model, &counterexample.inputs, faulty, script, None)
        .is_ok_and(|run| run.check(std::slice::from_ref(requirement))[0].violation.is_some())
}
