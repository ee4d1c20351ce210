//! Checks sampled failure estimates against exact ones, and exact ones against exhaustive search.

use quorate_catalogue::{Catalogue, search};
use quorate_checker::{SearchBudget, SearchProgress};
use quorate_simulator::semantics::{BitFlipProtection, ErrorControlCode};

use super::failure_probability::{FailureProbabilityEstimator, HitCountStratum};
use super::message_passing_injection::IrradiatedNetworkExecution;
use super::outcome_cache::RadiationOutcomeCache;
use super::probability_interval::ProbabilityInterval;
use super::radiation_exposure::{CorruptibleDataKind, IrradiatedExecution};
use super::radiation_targets::RadiationRates;
use super::synchronous_injection::IrradiatedRoundsExecution;
use crate::commands;
use crate::engine::rounds_runner::RoundsRunner;
use crate::input::experiment::ExperimentConfig;
use crate::input::question::Question;

const RADIATION: RadiationRates =
    RadiationRates { upsets: 1e-6, burst: 1, latch_ups: 0.0, scrub_seconds: None };

fn experiment(protocol: &str, n: i64, f: i64) -> ExperimentConfig {
    let subject = protocol.into();
    let question =
        Question { protocol: Some(subject), n: Some(n), f: Some(f), ..Question::default() };
    commands::read(Catalogue::known(), &question).expect("a protocol of the catalogue")
}

/// Asserts that the exact failure probabilities for one and two radiation hits lie in the sampled
/// confidence intervals, doubled in width.
fn assert_samples_match_exact(
    execution: &dyn IrradiatedExecution,
    protection: BitFlipProtection,
    radiation: RadiationRates,
) {
    let outcomes = RadiationOutcomeCache::new(execution);
    let estimator =
        FailureProbabilityEstimator::new(&outcomes, protection, &radiation, (20_000, 7));
    let within = |exact: &HitCountStratum, sampled: &HitCountStratum| {
        for (exact, sampled) in [(exact.wrong, sampled.wrong), (exact.missing, sampled.missing)] {
            // A 95% interval misses one time in twenty. Doubling its width makes a miss very
            // unlikely.
            let more = (sampled.high - sampled.low) / 2.0;
            let wide = ProbabilityInterval { low: sampled.low - more, high: sampled.high + more };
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
    let execution = IrradiatedRoundsExecution::new(&om, 0.01, false).expect("om runs in rounds");
    for code in ErrorControlCode::ALL {
        assert_samples_match_exact(&execution, BitFlipProtection::all(code), RADIATION);
    }
    let harsh =
        RadiationRates { burst: 2, latch_ups: 1e-5, scrub_seconds: Some(0.002), ..RADIATION };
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
            let mut checked =
                ExperimentConfig { flips: 1, protection, ..experiment(protocol, n, f) };
            checked.inputs = Some(checked.run_inputs());
            checked.require = vec![requirement.into()];
            let runner = RoundsRunner::new(&checked).expect("it runs in rounds");
            let answer = search(
                &runner.question(SearchBudget::default(), false),
                1,
                &SearchProgress::default(),
            );
            // Every run but the one without a flip has one flipped bit.
            let violating_runs = answer.findings.first().map_or(0, |finding| finding.runs);
            let share = violating_runs as f64 / (answer.work.runs - 1) as f64;
            let execution =
                IrradiatedRoundsExecution::new(&checked, 0.01, false).expect("it runs in rounds");
            let outcomes = RadiationOutcomeCache::new(&execution);
            let estimator =
                FailureProbabilityEstimator::new(&outcomes, protection, &RADIATION, (1, 1));
            let (exact, _) = estimator.single_hit_stratum().expect("the engine makes every run");
            assert_eq!(exact.missing.high, 0.0);
            assert!(exact.wrong.contains(share), "{protocol} {code:?}: {exact:?} and {share}");
        }
    }
}

#[test]
fn paxos_exposes_states_messages_and_records_to_flips() {
    let paxos = experiment("paxos", 3, 1);
    let execution = IrradiatedNetworkExecution::new(&paxos).expect("paxos decides");
    for kind in
        [CorruptibleDataKind::State, CorruptibleDataKind::Message, CorruptibleDataKind::Record]
    {
        assert!(execution.data().iter().any(|datum| datum.kind == kind), "{kind:?}");
    }
    let outcomes = RadiationOutcomeCache::new(&execution);
    let failure = |code| {
        let protection = BitFlipProtection::all(code);
        let estimator = FailureProbabilityEstimator::new(&outcomes, protection, &RADIATION, (1, 1));
        let (one, _) = estimator.single_hit_stratum().expect("the engine makes every run");
        (one.wrong + one.missing).high
    };
    // A single message announces the decision, so one unprotected flip can cause a failure.
    assert!(failure(ErrorControlCode::Plain) > 0.001, "{}", failure(ErrorControlCode::Plain));
    assert_eq!([ErrorControlCode::Secded, ErrorControlCode::Tmr].map(failure), [0.0, 0.0]);
}
