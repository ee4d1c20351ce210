//! The reference against the search and the simulator on a network.

use std::cell::RefCell;

use quorate_checker::Stop;
use quorate_checker::network::{Broken, Orders};
use quorate_kernel::{Requirement, Value};
use quorate_semantics::Manner;
use quorate_simulator::{Plan, Runner, Twin};

use super::engines::{Setup, plain_orders, search, set_up};
use super::expected::{Answer, Expected, Search};
use super::probes::{Probes, View, renamings, standard};
use super::replay::{replay, validated};
use super::tally::{Count, Log};
use crate::generator::{Machine, NetworkCase, Observed, Random};
use crate::model::{Adversary, Infinite, NetworkQuestion, NetworkRuns, network_runs};

/// The most states that the reference visits in most cases, and in one of 25.
const STATES_MAX: (usize, usize) = (350, 2_500);

/// How often a case with more states is made smaller before it is skipped.
const SHRINKS_MAX: usize = 8;

/// The number of random runs of each case, and the most events of each.
const RANDOM_RUNS: (u64, u64) = (8, 60);

/// The number of requirements that a protocol promises. They come first in its list.
const PROMISES: usize = 3;

/// A case whose runs the reference has made.
struct Subject<P: Observed> {
    case: NetworkCase,
    runs: NetworkRuns<Machine<P>>,
    requirements: Vec<Requirement<P>>,
    expected: Vec<Expected>,
    /// The plans that were replayed, each with the requirements that it has violated.
    verified: RefCell<Vec<(Plan, Vec<usize>)>>,
}

pub(super) fn compare<P: Observed>(mut case: NetworkCase, random: &mut Random, log: &mut Log) {
    let limit = if random.percent(4) { STATES_MAX.1 } else { STATES_MAX.0 };
    for attempt in 0..=SHRINKS_MAX {
        let Ok(runs) = network_runs::<Machine<P>>(&case.table, &case.question, limit) else {
            log.tally.add(Count::Shrunk, attempt == 0);
            case = case.smaller(random);
            continue;
        };
        log.note(|| format!("{case}reference: {} states", runs.states));
        log.tally.add(Count::States, runs.states);
        let subject = Subject::new(case, runs, limit, random);
        let is_livelock = |one: &Expected| {
            one.bounded.shortest().is_none()
                && one.unbounded.is_some_and(|verdict| verdict.infinite == Infinite::Violated)
        };
        let own = &subject.expected[..P::requirements().len()];
        let is_broken =
            own[..PROMISES].iter().any(|one| one.bounded.is_violated() || is_livelock(one));
        log.tally.add(Count::Livelocked, own.iter().any(is_livelock));
        log.tally.add(Count::Unbounded, own[0].unbounded.is_none());
        subject.against_searches(random, log);
        let is_found = subject.against_random_runs(log);
        log.tally.add(Count::Broken, is_broken);
        log.tally.add(Count::BrokenOnNetwork, is_broken);
        log.tally.add(Count::BrokenRarely, is_broken && !is_found);
        return;
    }
    log.tally.add(Count::Skipped, 1);
}

/// Fences and needles for a case.
fn probes<P: Observed>(
    case: &NetworkCase,
    runs: &NetworkRuns<Machine<P>>,
    random: &mut Random,
) -> Vec<Requirement<P>> {
    let all = renamings(case.question.group, case.table.values());
    let renamings = if random.percent(85) { &all[..] } else { &all[..1] };
    let is_standard = P::STANDARD && random.percent(60);
    // No requirement of the catalogue is violated because a faulty process lacks an output.
    let view: View<P> = match (P::STANDARD, is_standard) {
        (_, true) => |ledger, faulty| {
            let mut ledger = P::timeless(ledger);
            faulty.iter().for_each(|p| P::forget(&mut ledger, p));
            ledger
        },
        (true, _) => |ledger, _| P::timeless(ledger),
        _ => |ledger, _| P::ranked(ledger),
    };
    let probes = Probes::<P> { outcomes: &runs.outcomes, view };
    let mut all = vec![probes.fence(true)];
    all.extend(probes.needle("needle-of-a-complete-run", true, renamings, random));
    if is_standard {
        return all.into_iter().map(standard).collect();
    }
    all.push(probes.fence(false));
    all.extend(probes.needle("needle-1", false, renamings, random));
    all.extend(probes.needle("needle-2", false, renamings, random));
    all
}

impl<P: Observed> Subject<P> {
    fn new(
        case: NetworkCase,
        runs: NetworkRuns<Machine<P>>,
        limit: usize,
        random: &mut Random,
    ) -> Self {
        let mut requirements = P::requirements().to_vec();
        for at in 0..PROMISES {
            let other = at + random.below(requirements.len() - at);
            requirements.swap(at, other);
        }
        requirements.extend(probes(&case, &runs, random));
        let is_cut = runs.meets_bound && !case.question.partial;
        let question = NetworkQuestion { timers: None, ..case.question.clone() };
        let open = is_cut.then(|| network_runs::<Machine<P>>(&case.table, &question, limit));
        let expect = |requirement| {
            let bounded = runs.verdict(requirement);
            let unbounded = match &open {
                None => Some(bounded),
                Some(open) => open.as_ref().ok().map(|open| open.verdict(requirement)),
            };
            Expected { bounded, unbounded }
        };
        let expected = requirements.iter().map(expect).collect();
        Self { case, runs, requirements, expected, verified: RefCell::default() }
    }

    fn orders(&self, setup: &Setup) -> Orders {
        let mut orders = plain_orders(setup, &self.case.question, P::WATCHES_CRASHES);
        orders.scope.fairness =
            orders.scope.fairness.filter(|_| self.expected[0].unbounded.is_some());
        orders
    }

    /// Searches with each combination of the reductions. Some searches also get two
    /// threads, several hosts, or only the promised requirements.
    fn against_searches(&self, random: &mut Random, log: &mut Log) {
        let mut is_symmetric = false;
        for (collapse, symmetry) in [(false, false), (true, true), (true, false), (false, true)] {
            // Where no symmetry applies, the last two searches would repeat the first two.
            if collapse != symmetry && !is_symmetric || !log.tally.disagreements.is_empty() {
                break;
            }
            let variant = random.below(60);
            let asked = if variant < 5 { PROMISES } else { self.requirements.len() };
            let setup = set_up(&self.case, &self.requirements[..asked]);
            let mut orders = self.orders(&setup);
            (orders.scope.collapse, orders.scope.symmetry) = (collapse, symmetry);
            let mut hosts = 1;
            match variant {
                12..17 => (orders.threads, orders.wide) = (2, random.percent(50)),
                17 => hosts = random.pick(&[2, 3]),
                _ => {}
            }
            is_symmetric |= self.against_search(&setup, &orders, hosts, log);
        }
        log.tally.add(Count::Symmetric, is_symmetric);
    }

    /// Compares one search, and replays its violations. True if it used symmetry.
    fn against_search(&self, setup: &Setup, orders: &Orders, hosts: usize, log: &mut Log) -> bool {
        let told = search(setup, orders, hosts);
        let (found, drops_messages) = (&told.findings, self.case.table.declares_past());
        let is_standard = setup.requirements.iter().all(Requirement::is_standard);
        let search = Search { orders, found, drops_messages, is_standard };
        let name = || {
            let Orders { scope, threads, .. } = orders;
            let reductions = format!("collapse {}, symmetry {}", scope.collapse, scope.symmetry);
            format!("{reductions}, {threads} threads, {hosts} hosts")
        };
        log.note(|| format!("{}: {} states, {:?}", name(), found.explored.states, found.forever));
        if let Some(stop) = found.stopped.filter(|stop| matches!(stop, Stop::Time | Stop::Memory)) {
            log.disagree(format!("{}: the search does not end ({stop:?})", name()));
        }
        log.tally.add(Count::Searches, 1);
        log.tally.add(Count::Verdicts, setup.requirements.len());
        log.tally.add(Count::Violations, found.broken.len());
        for (at, requirement) in setup.requirements.iter().enumerate() {
            let (answer, expected) = (Answer::of(found, at), self.expected[at]);
            log.tally.add(Count::LeftOpen, answer == Answer::Inconclusive && search.leaves_open());
            let run = found.broken.iter().zip(&told.plans).find(|(run, _)| run.requirement == at);
            let checked = match run {
                _ if !search.agrees(at, expected) => Err(format!("differs from {expected:?}")),
                Some((broken, plan)) => self.verify(setup, broken, plan),
                None => Ok(()),
            };
            let remark = checked.as_ref().err().map_or("agrees", String::as_str);
            log.note(|| format!("  {}: {answer:?} {remark}", requirement.name));
            if let Err(why) = checked {
                log.disagree(format!("{}: {}: {answer:?} {why}", name(), requirement.name));
                if let Some((broken, plan)) = run {
                    broken.run.moves.iter().for_each(|one| log.note(|| format!("    {one:?}")));
                    log.note(|| format!("    {plan:?}"));
                }
            }
        }
        !found.symmetry.is_none()
    }

    /// Replays and validates the run of a violation, unless an earlier search has shown the same.
    fn verify(&self, setup: &Setup, broken: &Broken, plan: &Plan) -> Result<(), String> {
        let mut verified = self.verified.borrow_mut();
        let known = verified.iter().position(|(other, _)| other == plan);
        if known.is_some_and(|at| verified[at].1.contains(&broken.requirement)) {
            return Ok(());
        }
        replay(setup, &setup.requirements[broken.requirement], plan)?;
        match known {
            Some(at) => verified[at].1.push(broken.requirement),
            None => {
                validated(setup, plan, broken.over)?;
                verified.push((plan.clone(), vec![broken.requirement]));
            }
        }
        Ok(())
    }

    /// Makes random runs within the bounds, and checks that the reference has the outcome of each
    /// prefix and of each complete run. True if one of them violates a promise.
    fn against_random_runs(&self, log: &mut Log) -> bool {
        let probes =
            Probes::<P> { outcomes: &self.runs.outcomes, view: |ledger, _| P::timeless(ledger) };
        let fences = [probes.fence(false), probes.fence(true)];
        let setup = set_up(&self.case, &[&self.requirements[..PROMISES], &fences].concat());
        let (bounds, mut is_found) = (self.orders(&setup).bounds(), false);
        for seed in (0..RANDOM_RUNS.0)
            .map(|run| log.seed.wrapping_mul(RANDOM_RUNS.0) + run)
            .collect::<Vec<_>>()
        {
            let mut plan = setup.plan(seed);
            // The model's traitors say nothing but lies of their vocabulary, or they are twins.
            plan.traitors.iter_mut().for_each(|(_, manner)| *manner = Manner::Silent);
            if self.case.question.adversary == Adversary::Twins {
                plan.fault_events.retain(|(_, event)| event.culprit().is_none());
                plan.faulty = plan.traitors.drain(..).map(|(traitor, _)| traitor).collect();
                let input = Some(Value(seed as u16 % 3));
                plan.twins = plan.faulty.iter().map(|&of| Twin { of, input }).collect();
                plan.requests = setup.requests(&plan.inputs, &plan.twins);
                plan.sort();
            }
            let Some((plan, ran)) = setup.run_within(plan, bounds, RANDOM_RUNS.1) else { continue };
            log.tally.add(Count::RandomRuns, 1);
            for (at, breach) in setup.judged(&ran).breaches {
                is_found |= at < PROMISES;
                if at >= PROMISES {
                    log.disagree(format!(
                        "random run {seed} violates {}",
                        setup.requirements[at].name
                    ));
                    log.note(|| {
                        format!("random run {seed}: {} {:?}\n  {plan:?}", breach.text, ran.ledger)
                    });
                }
            }
        }
        is_found
    }
}
