//! No run and no bounded search contradicts what is proved of a generated program.

use std::time::Duration;

use quorate::prelude::*;
use quorate_all_sizes::marked;
use quorate_seeds::{seeds, size};

use super::episodes::{Judged, Run};
use super::grammar::Program;
use super::{coordinator, history, machine, prove, raft, setup_with, slots};

/// The runs against which each proof is tested.
fn run_count() -> u64 {
    size(30, 6_000)
}

fn proved_of<H: VotingHandlers>(setup: &Setup, requirements: &[&str]) -> Vec<String> {
    let proof = prove::<H>(setup, requirements);
    proof.map_or_else(|_| Vec::new(), |proof| proof.certificate.theorem.requirements)
}

/// Searches small groups within bounds. The budget only limits how much is tested.
fn search<H: VotingHandlers>(seed: u64, proved: &[String]) -> quorate::Result<()> {
    let budget = Duration::from_millis(size(200, 3_000));
    let mut question = Question::default().set("program", seed).no_theorem().budget(budget);
    question.subject.require = proved.into();

    for (n, f, timeouts) in [(2, 0, 4), (3, 1, 3)] {
        let bounded = question.clone().group(Group { n, f }).timing(Timing::Asynchronous);
        let verdict = protocol::<Voting<H>>().check(&bounded.max_timeouts(timeouts))?;
        assert_eq!(verdict.violated(), [""; 0], "seed {seed}: {verdict}");
    }
    Ok(())
}

/// Tests the programs of one protocol. `mistakes` are sites whose usual mistake the runs must show.
#[expect(clippy::print_stdout, reason = "the log of a soak run tells what was tested")]
fn test_programs<H>(requirements: &[&str], mistakes: &[&str]) -> quorate::Result<()>
where
    H: VotingHandlers<Problem: Judged, Config = Program>,
{
    let runs =
        |setup: Setup| (0..run_count()).map(move |seed| Run::<Voting<H>>::play(&setup, seed));

    // The comparison would say little if nothing were proved, or no run could show a mistake.
    assert!(runs(setup_with(&[])).any(|run| run.has_result()));
    if size(false, true) {
        assert_eq!(proved_of::<H>(&setup_with(&[]), requirements), requirements);
    }
    for site in &mistakes[..size(1, mistakes.len())] {
        let is_shown = runs(setup_with(&[("mistake", site)])).any(|run| !run.broken.is_empty());
        assert!(is_shown, "no run shows the mistake at {site}");
    }

    let (programs, mut proved_count) = (seeds(1, 20), 0);
    for seed in programs.clone() {
        let setup = setup_with(&[("program", &seed.to_string())]);
        let proved = proved_of::<H>(&setup, requirements);
        if proved.is_empty() {
            continue;
        }

        proved_count += 1;
        let program = H::configure(&setup).expect("it has a seed");
        for (run, of_run) in runs(setup.clone()).zip(0..) {
            let false_proof = proved.iter().find(|name| run.broken.contains(name.as_str()));
            assert_eq!(false_proof, None, "seed {seed}, run {of_run}: {:?}", program.changes());
        }
        search::<H>(seed, &proved)?;
    }

    println!("{proved_count} of {} programs have a proof", programs.count());
    Ok(())
}

/// The program is correct unless a crash comes between the epoch and its history (condition F).
#[test]
fn the_prover_and_the_verifier_each_see_a_crash_between_two_records() {
    let setup = setup_with(&[("mistake", "adopts in one record")]);
    let proof = prove::<history::Server>(&setup, &["log-agreement"]);
    let mut proof = proof.expect("the handlers are anonymous");
    assert_eq!(proof.unproved.len(), 1);

    proof.certificate.theorem.requirements = vec!["log-agreement".into()];
    let objection = marked::verify(&proof.certificate, &mut *machine::<history::Server>(&setup));
    assert!(objection.as_ref().is_err_and(|why| why.contains("two different")), "{objection:?}");
}

/// Two processes break this program with two timeouts each, so three are not the fewest.
#[test]
#[ignore = "slow: a proof fails before the search begins"]
fn a_size_that_is_searched_within_bounds_does_not_count_as_proved() -> quorate::Result<()> {
    let question = Question::default().set("mistake", "electors").require("log-agreement");
    let verdict = protocol::<Voting<raft::Server>>().with_voters().check(&question.all_sizes())?;
    verdict.assert_violated("log-agreement");

    let text = verdict.to_string();
    assert!(text.contains("n = 3, f = 1") && !text.contains("smallest size"), "{text}");
    Ok(())
}

#[test]
fn no_run_contradicts_a_proof_with_a_log() -> quorate::Result<()> {
    let requirements = ["log-agreement", "election-safety", "log-matching", "leader-completeness"];
    let mistakes = ["electors", "keeps vote", "log of candidate", "term of commit", "confirmed"];
    test_programs::<raft::Server>(&requirements, &mistakes)
}

#[test]
fn no_run_contradicts_a_proof_with_slots() -> quorate::Result<()> {
    let mistakes = ["copies", "keeps reports", "first reported", "ballot of chosen", "noted"];
    test_programs::<slots::Server>(&["log-agreement"], &mistakes)
}

#[test]
fn no_run_contradicts_a_proof_with_a_history() -> quorate::Result<()> {
    let mistakes = ["copies", "first history", "reported epoch", "longer history", "needs history"];
    test_programs::<history::Server>(&["log-agreement", "election-safety"], &mistakes)
}

#[test]
fn no_run_contradicts_a_proof_with_a_coordinator() -> quorate::Result<()> {
    let mistakes = ["proposed", "answers", "round of adoption", "adopts", "estimates"];
    test_programs::<coordinator::Server>(&["uniform-agreement", "validity-proposed"], &mistakes)
}
