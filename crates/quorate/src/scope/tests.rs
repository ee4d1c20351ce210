//! Tests that the order on scopes means what it says, on scopes that come from real questions.

use quorate_kernel::Assumption;
use quorate_reference::generator::Random;
use quorate_seeds::{seed, size};
use quorate_simulator::RunBounds;
use quorate_trace::validator::CounterexampleKind;

use super::{Gap, Limit, Scope};
use crate::engine::NetworkRunner;
use crate::experiment::{Experiment, Widening};
use crate::question::Max;
use crate::run::Run;

/// Protocols with restarts, with lasting crashes, and with traitors.
const SUBJECTS: [&str; 4] = [
    "protocol = 'paxos'; n = 3; f = 1",
    "protocol = 'two-phase-commit'; n = 3; f = 1",
    "protocol = 'uniform'; n = 3; f = 1",
    "protocol = 'bracha'; n = 4; f = 1",
];

/// Each line has the choices for one key. A question has at most one of them.
const CHOICES: [&[&str]; 14] = [
    &["max-timeouts = 0", "max-timeouts = 1", "max-timeouts = 3", "max-timeouts = 'any'"],
    &["max-crashes = 0", "max-crashes = 1", "max-crashes = 2", "max-crashes = 'any'"],
    &["max-restarts = 0", "max-restarts = 1", "max-restarts = 2", "max-restarts = 'any'"],
    &["max-lies = 0", "max-lies = 2"],
    &["rounds = 1", "rounds = 2"],
    &["links = 'strong'", "links = 'reliable'", "links = 'lossy'", "max-losses = 1"],
    &["timing = 'partial'", "timing = 'asynchronous'", "timing = 'synchronous'"],
    &["fifo = true"],
    &["no-duplicates = true"],
    &["lossy-disks = true", "crash-stop = true"],
    &["requests-first = true"],
    &["queue-self-messages = true"],
    &["max-flips = 1"],
    &["traitor = ['p0']", "inputs = [0, 1, 1]", "values = 3"],
];

fn try_experiment(keys: &str) -> Option<Experiment> {
    let question = keys.replace("; ", "\n").parse().expect(keys);
    let experiment = Experiment::new(quorate_built_in::catalogue(), &question).ok()?;
    NetworkRunner::new(&experiment).ok()?;
    Some(experiment)
}

fn experiment(keys: &str) -> Experiment {
    try_experiment(keys).expect(keys)
}

/// Returns experiments that differ from each other in a few keys, so that many cover one another.
fn family(subject: &str, random: &mut Random) -> Vec<Experiment> {
    let draw = |random: &mut Random, line: usize| match random.below(3) {
        0 => None,
        _ => Some(CHOICES[line][random.below(CHOICES[line].len())]),
    };
    let mut common = [None; CHOICES.len()];
    for _ in 0..2 {
        let line = random.below(CHOICES.len());
        common[line] = draw(random, line);
    }
    let varied = [random.below(4), random.below(CHOICES.len()), random.below(CHOICES.len())];

    let mut experiments = Vec::new();
    for _ in 0..10 {
        let mut chosen = common;
        for line in varied {
            chosen[line] = draw(random, line);
        }
        let keys = Vec::from_iter([subject].into_iter().chain(chosen.into_iter().flatten()));
        experiments.extend(try_experiment(&keys.join("; ")));
    }
    experiments
}

/// Returns short random runs in the model of an experiment. They ignore its limits.
fn random_runs(experiment: &Experiment, random: &mut Random) -> Vec<Run> {
    let runner = NetworkRunner::new(experiment).expect("it has been tried");
    let mut runs = Vec::new();
    for _ in 0..3 {
        let bounds = RunBounds {
            timeouts: Some(random.below(5) as u32),
            crashes: 9,
            restarts: 9,
            faulty: experiment.group.f.into(),
            lies: None,
            round: None,
            losses: None,
            duplicates: true,
        };
        let plan = runner.simulator().plan(random.below(1 << 30) as u64);
        if let Some((plan, _)) = runner.run_within(plan, bounds, 200) {
            runs.push(runner.record(&plan));
        }
    }
    runs
}

fn admits(scope: &Scope, run: &Run, ending: CounterexampleKind) -> bool {
    scope.departures(&run.facts(ending)).is_empty()
}

#[test]
fn a_scope_admits_each_run_of_a_scope_that_it_covers() {
    let mut random = Random::new(seed(1));
    // These count the cases in which the claim has said something, and in which the scopes differ.
    let mut admitted_by_both = 0;
    let mut admitted_by_wider_only = 0;

    for round in 0..size(24, 3_000) {
        let experiments = family(SUBJECTS[round % SUBJECTS.len()], &mut random);
        let mut runs = Vec::new();
        let mut scopes = Vec::new();
        for experiment in &experiments {
            runs.extend(random_runs(experiment, &mut random));
            let scope = &experiment.scope;
            scopes.extend([scope.clone(), scope.unrestricted(), scope.with_least_defaults()]);
        }

        for ending in [CounterexampleKind::Prefix, CounterexampleKind::Fair(0)] {
            let admitted =
                Vec::from_iter(scopes.iter().map(|scope| {
                    Vec::from_iter(runs.iter().map(|run| admits(scope, run, ending)))
                }));
            for (wider, by_wider) in scopes.iter().zip(&admitted) {
                for (narrower, by_narrower) in scopes.iter().zip(&admitted) {
                    if wider == narrower || !wider.covers(narrower) {
                        continue;
                    }
                    for (index, run) in runs.iter().enumerate() {
                        assert!(
                            by_wider[index] || !by_narrower[index],
                            "{wider:#?}\ncovers\n{narrower:#?}\nbut a run of `{}` departs in {:?}",
                            run.experiment.question,
                            wider.departures(&run.facts(ending)),
                        );
                        admitted_by_both += u32::from(by_narrower[index]);
                        admitted_by_wider_only += u32::from(by_wider[index] && !by_narrower[index]);
                    }
                }
            }
        }
    }
    assert!(admitted_by_both > 1_000, "{admitted_by_both}");
    assert!(admitted_by_wider_only > 1_000, "{admitted_by_wider_only}");
}

#[test]
fn covering_is_reflexive_and_transitive() {
    let mut random = Random::new(seed(2));
    for round in 0..size(24, 1_000) {
        let experiments = family(SUBJECTS[round % SUBJECTS.len()], &mut random);
        let scopes = Vec::from_iter(experiments.iter().map(|experiment| &experiment.scope));
        for first in &scopes {
            assert_eq!(first.gaps(first), []);
            for second in scopes.iter().filter(|second| first.covers(second)) {
                for third in scopes.iter().filter(|third| second.covers(third)) {
                    assert_eq!(first.gaps(third), [], "{first:#?}\n{second:#?}\n{third:#?}");
                }
            }
        }
    }
}

/// A verdict names only the bound that is the cause, so one of two gaps may be left out. This
/// compares that rule with a plain count of the crashes and restarts that each scope allows.
#[test]
fn no_missing_crash_or_restart_goes_without_a_gap() {
    let bounds = [Max::Count(0), Max::Count(1), Max::Count(2), Max::Count(3), Max::Any];
    for f in 0..=2 {
        let base = experiment(&format!("protocol = 'paxos'; n = 5; f = {f}")).scope;
        let mut scopes = Vec::new();
        for crashes in bounds {
            for restarts in bounds {
                let mut scope = base.clone();
                scope.limits.set(Limit::Crashes, crashes);
                scope.limits.set(Limit::Restarts, restarts);

                let mut allowed = Vec::new();
                for crashed in 0..9 {
                    for restarted in 0..=crashed {
                        let is_within =
                            Max::Count(crashed) <= crashes && Max::Count(restarted) <= restarts;
                        if is_within && crashed - restarted <= f {
                            allowed.push((crashed, restarted));
                        }
                    }
                }
                scopes.push((scope, allowed));
            }
        }

        for (covered, covered_counts) in &scopes {
            for (asked, asked_counts) in &scopes {
                let has_all = asked_counts.iter().all(|counts| covered_counts.contains(counts));
                let (searched, wanted) = (&covered.limits, &asked.limits);
                assert_eq!(covered.covers(asked), has_all, "f = {f}: {searched:?} for {wanted:?}");
            }
        }
    }
}

#[test]
fn a_gap_says_what_is_covered() {
    let asked = experiment("protocol = 'paxos'");
    let covered = experiment("protocol = 'paxos'; max-timeouts = 2; set.start = 'all'");
    let setting = Gap::Setting("start".into(), "all".into());
    assert_eq!(covered.scope.gaps(&asked.scope), [Gap::Limit(Limit::Timeouts, 2), setting]);
}

#[test]
fn naming_a_default_gives_the_same_scope() {
    let plain = experiment("protocol = 'paxos'");
    let defaults = [
        "timer-ratio = 2",
        "fairness = 'weak'",
        "faults = 'crash'",
        "timing = 'partial'",
        "links = 'lossy'",
        "values = 2",
        "max-flips = 0",
        "protect = 'none'",
        "set.start = 'leader'",
    ];
    for key in defaults {
        let named = experiment(&format!("protocol = 'paxos'; {key}"));
        assert_eq!(named.scope, plain.scope, "{key}");
        assert!(named.has_variations && !named.is_bounded(), "{key}");
    }
}

#[test]
fn a_step_of_widening_adds_runs_and_loses_none() {
    let narrow = experiment(
        "protocol = 'paxos'; timing = 'asynchronous'; links = 'reliable'; rounds = 2; \
         max-timeouts = 1; max-restarts = 1",
    );
    let steps = [
        Widening::Raise(Limit::Timeouts),
        Widening::Raise(Limit::Rounds),
        Widening::Raise(Limit::Restarts),
        Widening::Lift(Limit::Timeouts),
        Widening::Lift(Limit::Restarts),
        Widening::Drop(Assumption::NoDuplicates),
        Widening::Drop(Assumption::AllRequests),
    ];
    for step in steps {
        let wider = narrow.widen(&step).expect("the step applies");
        assert_eq!(wider.scope.gaps(&narrow.scope), [], "{step:?}");
        assert_ne!(narrow.scope.gaps(&wider.scope), [], "{step:?}");
    }

    // Paxos has no lies to allow, and a model without restarts does not get any by a higher bound.
    assert!(narrow.widen(&Widening::Lift(Limit::Lies)).is_none());
    let crash_stop = experiment("protocol = 'uniform'; max-restarts = 0");
    assert!(crash_stop.widen(&Widening::Raise(Limit::Restarts)).is_none());
}
