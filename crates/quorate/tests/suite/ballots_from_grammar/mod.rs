//! Tests the proof for all ballots by brute force, on programs that know nothing of what it
//! expects.
//!
//! The proof may refuse a program. But if it proves one, the verifier must accept the certificate,
//! and every state of its exhaustive search with four real ballots must lie in a cut. The engines
//! are called directly, because the bounded searches after each refusal would take all the time.
//! `python/tests/test_ballots_from_grammar.py` does the same through a file and a command.

mod grammar;
mod machine;
mod parts;

use std::collections::BTreeMap;

use quorate::internal::NetworkRunner;
use quorate::prelude::*;
use quorate::{Catalogue, Experiment, Result};
use quorate_checker::network::{
    ANY, BallotOptions, NetworkSearchOptions, Reason, SearchScope, saturate_ballots, verify_ballots,
};
use quorate_checker::{SearchBudget, SearchProgress};

use self::grammar::Program;
use self::machine::Machine;
use self::parts::Parts;

/// The work of one proof, which is that of about a fifth of a second.
const WORK_MAX: u64 = 12_000_000;
/// The same for a process with parts, for which several divisions are tried.
const WORK_MAX_OF_PARTS: u64 = 40_000_000;
/// The work of the verifier. It fails with its seed beyond that, and does not fill the memory.
const WORK_MAX_OF_VERIFIER: u64 = 2_000_000_000;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Answer {
    /// It is proved, and the certificate has all states with four real ballots.
    Proved,
    /// It is proved, and the verifier's work has sufficed only for fewer ballots.
    ProvedWithFewerBallots,
    Refused,
    Violated,
    /// The proof has spent its work.
    Unfinished,
}

fn options(runner: &NetworkRunner<'_>, program: &Program) -> NetworkSearchOptions {
    let model = &runner.instance.plan_generator.model;
    let mut scope = SearchScope::for_model(model, false);
    (scope.timeouts_max, scope.timer_ratio) = (None, None);
    (scope.crashes, scope.restarts) = if program.has_restarts { (ANY, ANY) } else { (0, 0) };
    NetworkSearchOptions {
        scope,
        inputs: vec![vec![Some(Value(0)), None]],
        values: Vec::new(),
        faulty: vec![Default::default()],
        budget: SearchBudget { steps_max: Some(WORK_MAX), ..SearchBudget::default() },
        wide_fingerprints: false,
        threads: 1,
        checkpoint_file: None,
        hosts: None,
    }
}

/// Tries the proof on the program with a seed, and checks it by brute force.
fn answer(catalogue: &Catalogue, seed: u64, has_parts: bool) -> Result<Answer> {
    let question = Question::new(2, 1).protocol("generated").set("program", seed);
    let mut question = question.set("parts", u64::from(has_parts));
    question.subject.require = vec!["uniform-agreement".into()];
    let experiment = Experiment::new(catalogue, &question)?;
    let (runner, program) = (NetworkRunner::new(&experiment)?, Program::generate(seed));
    let (instance, mut options) = (runner.instance.as_dyn(), options(&runner, &program));

    if has_parts {
        options.budget.steps_max = Some(WORK_MAX_OF_PARTS);
    }

    let proof = BallotOptions { entries: u16::MAX, seed, has_certificate: true };
    let found = saturate_ballots(&instance, &options, proof, &SearchProgress::default()).findings;
    if !found.counterexamples.is_empty() {
        return Ok(Answer::Violated);
    }
    let Some(ballots) = found.ballots.filter(|_| found.stopped.is_none()) else {
        return Ok(Answer::Unfinished);
    };
    let Some(certificate) = ballots.certificate else {
        let lacks_state =
            ballots.obstacle.as_ref().is_some_and(|why| why.reason == Reason::LacksState);
        assert!(!lacks_state, "seed {seed}: a random run leaves the proof\n{program:?}");
        return Ok(Answer::Refused);
    };

    options.budget.steps_max = Some(WORK_MAX_OF_VERIFIER);
    match verify_ballots(&instance, &options, &certificate, &SearchProgress::default()) {
        Ok(verified) if verified.real.is_complete => Ok(Answer::Proved),
        Ok(_) => Ok(Answer::ProvedWithFewerBallots),
        Err(rejection) => panic!("seed {seed}: {rejection:?}\n{program:?}"),
    }
}

/// Checks the programs with these seeds, each as one protocol or as the parts of a process.
#[expect(clippy::print_stdout, reason = "the log of a soak run tells what was tested")]
fn check_programs(seeds: impl Iterator<Item = u64>, has_parts: bool) -> Result<()> {
    let mut catalogue = quorate_built_in::catalogue().clone();
    catalogue.add(if has_parts {
        protocol::<Parts>().into()
    } else {
        protocol::<Machine>().into()
    });

    let mut counts = BTreeMap::<Answer, usize>::new();
    for seed in seeds {
        *counts.entry(answer(&catalogue, seed, has_parts)?).or_default() += 1;
    }
    println!("{counts:?}");

    // Only the proofs test anything, so the grammar must not drift towards refusals.
    let proved = counts.get(&Answer::Proved).copied().unwrap_or(0);
    assert!(proved * 5 >= counts.values().sum(), "{counts:?}");
    Ok(())
}

#[test]
fn every_state_with_four_real_ballots_lies_in_a_cut() -> Result<()> {
    check_programs(quorate_seeds::seeds(12, 500), false)
}

#[test]
fn the_same_holds_for_a_proposer_an_acceptor_and_a_learner() -> Result<()> {
    check_programs(quorate_seeds::seeds(2, 200), true)
}
