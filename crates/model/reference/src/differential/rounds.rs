//! The reference against the search in rounds.

use quorate_checker::{Answer, Budget, Finding, Progress, Question, search};
use quorate_kernel::any::{AnyDatum, AnyRounds, AnyRoundsConfig};
use quorate_kernel::{Requirement, Value};
use quorate_semantics::{Arena, Model, run};

use super::probes::{Probes, renamings};
use super::tally::{Count, Log};
use crate::generator::{Observed, Random, RoundMachine, RoundsCase};
use crate::model::{Verdict, round_runs};

/// The most states that the reference visits in one case.
const STATES_MAX: usize = 1_000;

pub(super) fn compare<P: Observed>(mut case: RoundsCase, random: &mut Random, log: &mut Log) {
    log.tally.add(Count::InRounds, 1);
    for attempt in 0..3 {
        let Ok(runs) = round_runs::<RoundMachine<P>>(&case.table, &case.question, STATES_MAX)
        else {
            log.tally.add(Count::Shrunk, attempt == 0);
            case = case.smaller(random);
            continue;
        };
        log.note(|| format!("{case}reference: {} states", runs.states));
        log.tally.add(Count::States, runs.states);
        // The probes treat all processes alike, or a protocol's declaration would become false.
        let probes =
            Probes::<P> { outcomes: &runs.outcomes, view: |ledger, _| P::unordered(ledger) };
        let renamings = renamings(case.question.group, 0);
        let mut requirements = P::requirements().to_vec();
        let promises = [(); 3].map(|()| random.below(requirements.len()));
        if !P::STANDARD || random.percent(50) {
            requirements.push(probes.fence(true));
            requirements.extend(probes.needle("needle-1", true, &renamings, random));
            requirements.extend(probes.needle("needle-2", true, &renamings, random));
            requirements.extend(probes.needle("needle-of-a-prefix", false, &renamings, random));
        }
        let verdicts: Vec<Verdict> = requirements.iter().map(|one| runs.verdict(one)).collect();
        log.tally.add(Count::Broken, promises.iter().any(|at| verdicts[*at].is_violated()));
        return against_searches(&case, requirements, &verdicts, random, log);
    }
    log.tally.add(Count::Skipped, 1);
}

fn against_searches<P: Observed>(
    case: &RoundsCase,
    requirements: Vec<Requirement<P>>,
    verdicts: &[Verdict],
    random: &mut Random,
    log: &mut Log,
) {
    let config = AnyRoundsConfig::of::<RoundMachine<P>>(case.table.clone());
    let erased =
        |options: &Vec<Option<Value>>| options.iter().map(|one| one.map(AnyDatum::new)).collect();
    let mut question = Question::<AnyRounds> {
        arena: Arena::new(case.question.group, &config),
        model: Model::of(case.question.group, case.question.faults),
        inputs: case.question.inputs.iter().map(erased).collect(),
        faulty: None,
        requirements: requirements.into_iter().map(Requirement::of).collect(),
        symmetry: false,
        budget: Budget::default(),
    };
    for (symmetry, threads) in [(false, 1), (true, random.pick(&[1, 1, 2]))] {
        question.symmetry = symmetry;
        let Answer { stopped, work, findings, .. } =
            search(&question, threads, &Progress::default());
        log.tally.add(Count::Searches, 1);
        log.tally.add(Count::Symmetric, u128::from(work.cases) < work.cases_covered);
        log.tally.add(Count::Verdicts, verdicts.len());
        log.tally.add(Count::Violations, findings.len());
        for (at, verdict) in verdicts.iter().enumerate() {
            let finding = findings.iter().find(|finding| finding.requirement == at);
            let (found, due) = (finding.map(|one| one.faults as usize), verdict.shortest());
            let line = || {
                let name = question.requirements[at].name;
                format!("rounds, symmetry {symmetry}: {name}: faults {found:?}, reference {due:?}")
            };
            log.note(line);
            if found != due || stopped.is_some() {
                log.disagree(line());
            } else if finding.is_some_and(|finding| !replays(&question, finding)) {
                log.disagree(format!("{}, but its run does not violate it", line()));
            }
        }
    }
}

/// True if the run of a finding violates its requirement when the world makes it.
fn replays(question: &Question<'_, AnyRounds>, finding: &Finding<AnyRounds>) -> bool {
    let (shown, requirement) = (&finding.run, &question.requirements[finding.requirement]);
    let (faulty, script) = (shown.faulty.clone(), &mut shown.script.clone());
    run(question.arena, &question.model, &shown.inputs, faulty, script, None)
        .is_ok_and(|run| run.judge(std::slice::from_ref(requirement))[0].breach.is_some())
}
