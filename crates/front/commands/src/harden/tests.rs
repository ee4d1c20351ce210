//! Checks sampled failure estimates against exact ones, and exact ones against exhaustive search.

use quorate::internal::RoundsRunner;
use quorate::{Experiment, Method, Question};
use quorate_checker::search_erased;
use quorate_checker::{SearchBudget, SearchProgress};
use quorate_simulator::semantics::{BitFlipProtection, ErrorControlCode};

use super::failure_probability::{Estimator, Stratum};
use super::message_passing_injection::NetworkExecution;
use super::outcome_cache::OutcomeCache;
use super::probability_interval::Interval;
use super::radiation_exposure::{DatumKind, Execution};
use super::radiation_targets::Rates;
use super::synchronous_injection::RoundsExecution;

const RADIATION: Rates = Rates { upsets: 1e-6, burst: 1, latch_ups: 0.0, scrub_seconds: None };

fn experiment(protocol: &str, n: u16, f: u16) -> Experiment {
    let question = Question::new(n, f).protocol(protocol).method(Method::Run);
    Experiment::new(quorate_built_in::catalogue(), &question).expect("a protocol of the catalogue")
}

/// Asserts that the exact failure probabilities for one and two radiation hits lie in the sampled
/// confidence intervals, doubled in width.
fn assert_samples_match_exact(
    execution: &dyn Execution,
    protection: BitFlipProtection,
    radiation: Rates,
) {
    let outcomes = OutcomeCache::new(execution);
    let estimator = Estimator::new(&outcomes, protection, &radiation, (20_000, 7));
    let within = |exact: &Stratum, sampled: &Stratum| {
        for (exact, sampled) in [(exact.wrong, sampled.wrong), (exact.missing, sampled.missing)] {
            // A 95% interval misses one time in twenty. Doubling its width makes a miss very
            // unlikely.
            let more = (sampled.high - sampled.low) / 2.0;
            let wide = Interval { low: sampled.low - more, high: sampled.high + more };
            assert!(wide.contains(exact.low), "{exact:?} {sampled:?} with {protection:?}");
        }
    };
    let expectation = "the engine makes every run";
    within(
        &estimator.single_hit_stratum().expect(expectation).0,
        &estimator.sampled_stratum(1).expect(expectation).0,
    );
    assert!(estimator.can_list_pairs(), "so few bits have few pairs");
    within(
        &estimator.double_hit_stratum().expect(expectation).0,
        &estimator.sampled_stratum(2).expect(expectation).0,
    );
}

#[test]
fn samples_agree_with_the_exact_probabilities() {
    let om = experiment("om", 3, 0);
    let execution = RoundsExecution::new(&om, 0.01, false).expect("om runs in rounds");
    for code in ErrorControlCode::ALL {
        assert_samples_match_exact(&execution, BitFlipProtection::all(code), RADIATION);
    }
    let harsh = Rates { burst: 2, latch_ups: 1e-5, scrub_seconds: Some(0.002), ..RADIATION };
    assert_samples_match_exact(&execution, BitFlipProtection::all(ErrorControlCode::Secded), harsh);
    assert_samples_match_exact(&execution, BitFlipProtection::all(ErrorControlCode::Tmr), harsh);
}

#[test]
fn exact_estimate_matches_exhaustive_search() {
    for (protocol, n, f, requirement) in
        [("om", 3, 0, "ic1"), ("om", 4, 1, "ic2"), ("phase-king", 5, 1, "agreement")]
    {
        for code in [ErrorControlCode::Plain, ErrorControlCode::Crc, ErrorControlCode::Tmr] {
            let protection = BitFlipProtection::all(code);
            let plain = experiment(protocol, n, f);
            let inputs = plain.input_names(&plain.run_inputs());
            let mut question = plain.explicit().inputs(inputs).require(requirement).max_flips(1);
            question.model.protect = Some(protection);
            let checked = plain.with(question).expect("the question is valid");
            let runner = RoundsRunner::new(&checked).expect("it runs in rounds");
            let answer = search_erased(
                &runner.question(SearchBudget::default(), false),
                1,
                &SearchProgress::default(),
            );
            // Every run but the one without a flip has one flipped bit.
            let violating_runs = answer.findings.first().map_or(0, |finding| finding.runs);
            let share = violating_runs as f64 / (answer.work.runs - 1) as f64;
            let execution = RoundsExecution::new(&checked, 0.01, false).expect("it runs in rounds");
            let outcomes = OutcomeCache::new(&execution);
            let estimator = Estimator::new(&outcomes, protection, &RADIATION, (1, 1));
            let (exact, _) = estimator.single_hit_stratum().expect("the engine makes every run");
            assert_eq!(exact.missing.high, 0.0);
            assert!(exact.wrong.contains(share), "{protocol} {code:?}: {exact:?} and {share}");
        }
    }
}

#[test]
fn paxos_exposes_states_messages_and_records_to_flips() {
    let paxos = experiment("paxos", 3, 1);
    let execution = NetworkExecution::new(&paxos).expect("paxos decides");
    for kind in [DatumKind::State, DatumKind::Message, DatumKind::Record] {
        assert!(execution.data().iter().any(|datum| datum.kind == kind), "{kind:?}");
    }
    let outcomes = OutcomeCache::new(&execution);
    let failure = |code| {
        let protection = BitFlipProtection::all(code);
        let estimator = Estimator::new(&outcomes, protection, &RADIATION, (1, 1));
        let (one, _) = estimator.single_hit_stratum().expect("the engine makes every run");
        (one.wrong + one.missing).high
    };
    // A single message announces the decision, so one unprotected flip can cause a failure.
    assert!(failure(ErrorControlCode::Plain) > 0.001, "{}", failure(ErrorControlCode::Plain));
    assert_eq!([ErrorControlCode::Secded, ErrorControlCode::Tmr].map(failure), [0.0, 0.0]);
}
