//! The proof for any number of ballots, on the protocols of the catalogue.

use quorate::Result;
use quorate::prelude::*;
use quorate::verdict::{Gap, Limit, Unbounded};

/// Checks a protocol for any number of rounds, with options that each have a value.
fn check(line: &str) -> Result<Verdict> {
    let words = Vec::from_iter(["protocol"].into_iter().chain(line.split_whitespace()));
    let keys = words.chunks(2).map(|pair| (pair[0].trim_start_matches('-').into(), pair[1].into()));
    let question = Question::default().read(keys)?.rounds(Max::Any).no_theorem();
    quorate::check(quorate_built_in::catalogue(), &question)
}

fn assert_proved_for_all(verdict: &Verdict, ballots: &str) {
    verdict.assert_no_violation();
    assert_eq!(verdict.leading_outcome(), Outcome::Proved, "{verdict}");
    assert!(verdict.headline().starts_with(&format!(" for all {ballots}")), "{verdict}");
}

#[test]
fn paxos_is_proved_with_its_reason() -> Result<()> {
    let verdict = check(quorate_seeds::size("paxos -n 2 -f 0", "paxos"))?;
    assert_proved_for_all(&verdict, "ballots");
    assert_eq!(verdict.extent.lemmas.len(), 1, "{verdict}");
    assert!(verdict.extent.bounds.is_empty() && !verdict.extent.is_within_bounds, "{verdict}");
    assert!(
        [Unbounded::Inputs, Unbounded::Restarts]
            .iter()
            .all(|any| verdict.extent.unbounded.contains(any))
    );
    Ok(())
}

#[test]
fn a_proof_of_a_log_states_its_entries_and_what_it_leaves_out() -> Result<()> {
    let (options, bound) = quorate_seeds::size(
        ("--inputs 0,-,- --max-entries 1", Gap::Limit(Limit::Entries, 1)),
        ("--inputs 0,1,- --max-entries 2", Gap::Limit(Limit::Entries, 2)),
    );
    let verdict = check(&format!("raft-core {options}"))?;
    assert_proved_for_all(&verdict, "terms");
    assert!(verdict.extent.bounds.iter().any(|found| found.gap == bound), "{verdict}");
    // Elections are rare among the outputs of a large search, and were once taken for untested.
    assert!(verdict.names(Outcome::Proved).contains(&"election-safety"), "{verdict}");
    assert!(verdict.names(Outcome::NoViolation).contains(&"log-matching"), "{verdict}");
    Ok(())
}

#[test]
fn a_requirement_that_is_named_and_not_covered_is_inconclusive() -> Result<()> {
    let verdict = check("raft-core --inputs 0,-,- --require log-matching --budget 1s")?;
    assert_eq!(verdict.outcome, Outcome::Inconclusive, "{verdict}");
    Ok(())
}

#[test]
fn a_parameter_that_the_proof_has_chosen_is_stated() -> Result<()> {
    let verdict = check("chandra-toueg --inputs 0,1,1")?;
    assert_proved_for_all(&verdict, "rounds");
    assert!(verdict.extent.is_within_bounds, "{verdict}");
    let setting = Gap::Setting("detector".into(), "any".into());
    assert!(verdict.extent.restrictions.iter().any(|found| found.gap == setting), "{verdict}");
    Ok(())
}

#[test]
fn a_protocol_that_counts_its_rounds_is_not_proved_for_all() -> Result<()> {
    let verdict = check("ben-or --max-timeouts 0 --max-crashes 0 --inputs 0,1,1 --budget 1s")?;
    assert_eq!(verdict.outcome, Outcome::Inconclusive, "{verdict}");
    assert!(verdict.to_string().contains("no handler asks for a ballot"), "{verdict}");
    Ok(())
}

/// Without timeouts there are only two ballots, and their search once passed for the proof.
#[test]
fn a_search_with_few_timeouts_does_not_stand_in_for_a_refused_proof() -> Result<()> {
    let options = "--inputs 0,1,- --max-timeouts 0 --max-restarts 0";
    let verdict = check(&format!("paxos --mutant mixed-ballots {options}"))?;
    assert_eq!(verdict.outcome, Outcome::Inconclusive, "{verdict}");
    assert!(verdict.to_string().contains("0 timeouts"), "{verdict}");
    Ok(())
}

#[test]
fn a_group_that_is_too_large_for_the_proof_is_told_so() -> Result<()> {
    let verdict = check("paxos -n 33 -f 1 --budget 1s")?;
    assert!(verdict.to_string().contains("more than 16 processes"), "{verdict}");
    Ok(())
}

/// The guided searches once judged all that the protocol claims, and answered with termination.
#[test]
#[ignore = "slow: all guided searches follow the refused proof"]
fn the_searches_after_a_failed_proof_judge_only_safety() -> Result<()> {
    let verdict = check("paxos -n 2 -f 1 --set learn=all --inputs 0,1")?;
    assert_eq!(verdict.outcome, Outcome::Inconclusive, "{verdict}");
    assert!(verdict.to_string().contains("There is no proof for all ballots: p"), "{verdict}");
    Ok(())
}

#[derive(Clone, Data)]
struct Prepare(Ballot);

/// A proposer that opens ballots without regard to the acceptor beside it.
#[derive(Clone, Data)]
struct Opener;

/// An acceptor that stores the largest ballot. With `wakes=1` it sets a timer at a later boot.
#[derive(Clone, Data)]
struct Keeper;

impl Protocol for Opener {
    type Problem = Consensus;
    type Message = Prepare;
    type Config = bool;
    type Timer = ();
    type Stable = Stored<Ballot>;

    fn describe() -> Description {
        Description { restarts: true, promises: &["agreement"], ..Description::new("parts") }
    }

    fn configure(setup: &Setup) -> std::result::Result<bool, String> {
        Ok(setup.number("wakes", 0, 0, 1)? == 1)
    }

    fn domain(_: &bool) -> Domain {
        Domain::BINARY
    }

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self
    }

    fn on_input(&mut self, _: Value, cx: &mut Context<'_, Self>) {
        let ballot = cx.ballot_above(cx.stable().0);
        cx.persist(ballot);
        cx.broadcast(Prepare(ballot));
        cx.output(Value(0));
    }

    fn on_message(&mut self, _: Process, _: Prepare, _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), cx: &mut Context<'_, Self>) {
        cx.output(Value(1));
    }
}

impl Protocol for Keeper {
    type Problem = Consensus;
    type Message = Prepare;
    type Config = bool;
    type Timer = ();
    type Stable = Stored<Ballot>;

    fn start(cx: &mut Context<'_, Self>) -> Self {
        if *cx.config && cx.stable().0 != Ballot::default() {
            cx.set_timer((), 1_000);
        }
        Self
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, _: Process, Prepare(ballot): Prepare, cx: &mut Context<'_, Self>) {
        cx.persist(ballot.max(cx.stable().0));
    }
}

impl Part<Opener> for Keeper {
    fn receives(_: &Prepare) -> bool {
        true
    }
}

/// The first part gets all timers. Searched by itself, it once never got those of the second,
/// because its copy of the second part had an empty disk.
#[test]
fn a_timer_that_the_second_part_sets_at_a_boot_reaches_the_first() -> Result<()> {
    for wakes in [0, 1] {
        let question = Question::new(2, 1).inputs([0, 0]).set("wakes", wakes).rounds(Max::Any);
        let question = question.max_timeouts(1).max_restarts(1);
        let verdict = protocol::<Composition<Opener, Keeper>>().check(&question)?;
        let wanted = if wakes == 1 { Outcome::Violated } else { Outcome::Proved };
        assert_eq!(verdict.outcome, wanted, "{verdict}");
    }
    Ok(())
}

#[test]
fn questions_that_have_no_such_proof_are_refused() {
    for (line, advice) in [
        ("flood-set", "give a number"),
        ("paxos --guided 10", "leave out `guided`"),
        ("raft-core --max-entries 0", "between 1 and"),
    ] {
        assert!(check(line).is_err_and(|why| why.to_string().contains(advice)), "{line}");
    }
    let paxos = Question::default().protocol("paxos");
    assert!(quorate::run(quorate_built_in::catalogue(), &paxos.clone().rounds(Max::Any)).is_err());
    assert!(
        quorate::check(quorate_built_in::catalogue(), &paxos.clone().rounds(Max::Any).all_sizes())
            .is_err()
    );
    assert!(quorate::check(quorate_built_in::catalogue(), &paxos.max_entries(2)).is_err());
}

/// Asks about each mutant of a protocol. All get a run, except the `harmless` ones.
fn check_mutants(name: &str, harmless: &[&str]) -> Result<()> {
    let all = &quorate_built_in::catalogue()
        .find(name)
        .expect("it is in the catalogue")
        .descriptor
        .mutants;
    for mutant in all.iter().take(quorate_seeds::size(1, usize::MAX)) {
        let verdict = check(&format!("{name} --mutant {}", mutant.id))?;
        assert_eq!(
            verdict.outcome != Outcome::Violated,
            harmless.contains(&mutant.id),
            "{verdict}"
        );
    }
    Ok(())
}

#[test]
fn mutants_of_paxos_are_proved_only_if_they_merely_delay() -> Result<()> {
    check_mutants("paxos", &["never-rejects", "never-retries"])
}

/// If only the proposer counts the votes, the shortest known run with this error has five ballots.
#[test]
#[ignore = "slow: the guided searches find it"]
fn mixed_ballots_get_a_run_if_all_learn() -> Result<()> {
    let verdict = check("paxos --mutant mixed-ballots --set learn=all --set start=all")?;
    verdict.assert_violated("uniform-agreement");
    Ok(())
}

#[test]
fn mutants_of_chandra_toueg_are_proved_only_if_they_merely_block() -> Result<()> {
    check_mutants("chandra-toueg", &["waits-for-acks", "keeps-it-to-itself"])
}
