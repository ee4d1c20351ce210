//! The estimates against each other, and against a search of every run.

use quorate_catalogue::{Catalogue, search};
use quorate_checker::{Budget, Progress};
use quorate_semantics::{Code, Protection};

use super::estimate::{Estimator, Stratum};
use super::execution::{Execution, Kind};
use super::interval::Interval;
use super::network::NetworkExecution;
use super::outcomes::Outcomes;
use super::rounds::RoundsExecution;
use super::targets::Radiation;
use crate::ask;
use crate::engine::rounds::RoundsRunner;
use crate::input::experiment::Experiment;
use crate::input::question::Question;

const RADIATION: Radiation = Radiation { upsets: 1e-6, burst: 1, latch_ups: 0.0, scrub: None };

fn experiment(protocol: &str, n: i64, f: i64) -> Experiment {
    let subject = protocol.into();
    let words = Question { protocol: Some(subject), n: Some(n), f: Some(f), ..Question::default() };
    ask::read(Catalogue::known(), &words).expect("a protocol of the catalogue")
}

/// The exact probabilities after one and two hits lie in the intervals of samples.
fn agree(execution: &dyn Execution, protection: Protection, radiation: Radiation) {
    let outcomes = Outcomes::new(execution);
    let estimator = Estimator::new(&outcomes, protection, &radiation, (20_000, 7));
    let within = |exact: &Stratum, sampled: &Stratum| {
        for (exact, sampled) in [(exact.wrong, sampled.wrong), (exact.missing, sampled.missing)] {
            // An interval of 95 % misses once in twenty times: twice as wide, hardly ever.
            let more = (sampled.high - sampled.low) / 2.0;
            let wide = Interval { low: sampled.low - more, high: sampled.high + more };
            assert!(wide.contains(exact.low), "{exact:?} {sampled:?} with {protection:?}");
        }
    };
    let made = "the engine makes every run";
    within(&estimator.single().expect(made).0, &estimator.sampled(1).expect(made).0);
    assert!(estimator.can_list_pairs(), "so few bits have few pairs");
    within(&estimator.pairs().expect(made).0, &estimator.sampled(2).expect(made).0);
}

#[test]
fn samples_agree_with_the_exact_probabilities() {
    let om = experiment("om", 3, 0);
    let execution = RoundsExecution::new(&om, 0.01, false).expect("om runs in rounds");
    for code in Code::ALL {
        agree(&execution, Protection::all(code), RADIATION);
    }
    let harsh = Radiation { burst: 2, latch_ups: 1e-5, scrub: Some(0.002), ..RADIATION };
    agree(&execution, Protection::all(Code::Secded), harsh);
    agree(&execution, Protection::all(Code::Tmr), harsh);
}

#[test]
fn a_search_of_every_run_finds_as_many_failures() {
    for (protocol, n, f, requirement) in
        [("om", 3, 0, "ic1"), ("om", 4, 1, "ic2"), ("phase-king", 5, 1, "agreement")]
    {
        for code in [Code::Plain, Code::Crc, Code::Tmr] {
            let protection = Protection::all(code);
            let mut asked = Experiment { flips: 1, protection, ..experiment(protocol, n, f) };
            asked.inputs = Some(asked.run_inputs());
            asked.require = vec![requirement.into()];
            let stage = RoundsRunner::new(&asked).expect("it runs in rounds");
            let answer = search(&stage.question(Budget::default(), false), 1, &Progress::default());
            // Every run but the one without a flip has one flipped bit.
            let broken = answer.findings.first().map_or(0, |finding| finding.runs);
            let share = broken as f64 / (answer.work.runs - 1) as f64;
            let execution = RoundsExecution::new(&asked, 0.01, false).expect("it runs in rounds");
            let outcomes = Outcomes::new(&execution);
            let estimator = Estimator::new(&outcomes, protection, &RADIATION, (1, 1));
            let (exact, _) = estimator.single().expect("the engine makes every run");
            assert_eq!(exact.missing.high, 0.0);
            assert!(exact.wrong.contains(share), "{protocol} {code:?}: {exact:?} and {share}");
        }
    }
}

#[test]
fn paxos_on_a_network_is_hit_in_states_messages_and_records() {
    let paxos = experiment("paxos", 3, 1);
    let execution = NetworkExecution::new(&paxos).expect("paxos decides");
    for kind in [Kind::State, Kind::Message, Kind::Record] {
        assert!(execution.data().iter().any(|datum| datum.kind == kind), "{kind:?}");
    }
    let outcomes = Outcomes::new(&execution);
    let failure = |code| {
        let protection = Protection::all(code);
        let estimator = Estimator::new(&outcomes, protection, &RADIATION, (1, 1));
        let (one, _) = estimator.single().expect("the engine makes every run");
        (one.wrong + one.missing).high
    };
    // One message in the whole run says what was decided.
    assert!(failure(Code::Plain) > 0.001, "{}", failure(Code::Plain));
    assert_eq!([Code::Secded, Code::Tmr].map(failure), [0.0, 0.0]);
}
