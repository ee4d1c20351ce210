//! The proof of termination for any number of ballots, on the protocols of the catalogue.

use quorate::Result;
use quorate::prelude::*;
use quorate::verdict::Assumed;

/// Asks for termination, with options that each have a value.
fn check(line: &str) -> Result<Verdict> {
    let line = format!("protocol {line} --require termination");
    let words = Vec::from_iter(line.split_whitespace());
    let keys = words.chunks(2).map(|pair| (pair[0].trim_start_matches('-').into(), pair[1].into()));
    let question = Question::default().read(keys)?.rounds(Max::Any).no_theorem();
    quorate::check(quorate_built_in::catalogue(), &question)
}

fn in_one_line(verdict: &Verdict) -> String {
    Vec::from_iter(verdict.to_string().split_whitespace()).join(" ")
}

/// Two processes that both stay up have all kinds of step, and few states.
fn group() -> &'static str {
    quorate_seeds::size("-n 2 -f 0 --inputs 0,-", "-n 3 -f 1")
}

#[test]
fn paxos_decides_within_two_ballots_and_the_verdict_states_the_condition() -> Result<()> {
    let verdict = check(&format!("paxos {}", group()))?;
    verdict.assert_proved();
    assert!(verdict.headline().contains("terminates if one process tries alone"), "{verdict}");
    assert!(verdict.extent.assumes.contains(&Assumed::Turns), "{verdict}");
    assert!(in_one_line(&verdict).contains("decides within 2 ballots"), "{verdict}");
    assert!(in_one_line(&verdict).contains("timeouts outlast all messages"), "{verdict}");
    Ok(())
}

/// A proposer then climbs one round at a time, past a promise that may be as high as any.
#[test]
fn without_rejections_it_decides_without_a_bound() -> Result<()> {
    let verdict = check(&format!("paxos --mutant never-rejects {}", group()))?;
    verdict.assert_proved();
    assert!(!in_one_line(&verdict).contains("within 2"), "{verdict}");
    Ok(())
}

#[test]
fn a_proposer_that_never_retries_gets_an_infinite_run() -> Result<()> {
    let verdict = check(&format!("paxos --mutant never-retries {}", group()))?;
    verdict.assert_violated("termination");
    assert!(verdict.to_string().contains("cycle"), "{verdict}");
    Ok(())
}

#[test]
fn a_minority_does_not_decide() -> Result<()> {
    check("paxos -n 2 -f 1 --inputs 0,0")?.assert_violated("termination");
    Ok(())
}

/// With the inputs 0,-,- the only proposer may crash before anybody has heard of its value.
#[test]
#[ignore = "slow: it lists the states of three processes"]
fn a_majority_without_an_input_does_not_decide() -> Result<()> {
    let verdict = check("paxos --inputs 0,-,-")?;
    assert_ne!(verdict.outcome, Outcome::Proved, "{verdict}");
    Ok(())
}
