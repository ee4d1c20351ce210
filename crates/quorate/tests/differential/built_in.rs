//! Repeats the runs that each engine finds in the protocols of the catalogue.

use quorate::Method;
use quorate::prelude::*;
use quorate::question::SCENARIOS;
use quorate_seeds::seed;

use crate::round_trip::assert_repeatable;

/// Asks a question, given as keys with semicolons between them. Its run is repeated, and `mark`
/// must be in the run's script or in how it was found.
fn repeat(method: Method, protocol: &str, keys: &str, mark: &str) {
    let question: Question = keys.replace("; ", "\n").parse().expect(keys);
    let verdict =
        quorate::ask(quorate_built_in::catalogue(), &question.method(method).protocol(protocol))
            .expect(keys);
    assert_repeatable(quorate_built_in::catalogue(), &verdict);
    let text = format!("{verdict}{:?}", verdict.violation());
    assert!(text.contains(mark), "no {mark:?} in {text}");
}

macro_rules! tests {
    ($($(#[$attribute:meta])* $name:ident: $method:ident $protocol:literal, $keys:literal,
        $mark:literal;)*) => {
        $(#[test] $(#[$attribute])* fn $name() { repeat(Method::$method, $protocol, $keys,
            $mark) })*
    };
}

tests! {
    a_crash_in_a_round: Check "flood-set", "mutant = 'one-round-early'", "\ncrash p";
    omissions_in_rounds: Check "flood-set", "n = 3; f = 1; faults = 'omission'", "\nomit p";
    losses_in_rounds: Check "flood-set", "n = 2; f = 0; links = 'lossy'", "\nomit-receive p";
    flips_in_rounds: Check "om", "n = 3; f = 0; max-flips = 2; protect = 'parity'", "\nflip p";
    signed_lies: Check "sm", "n = 3; f = 1; mutant = 'one-order'", "\nlie p";
    the_worst_traitor_in_rounds: Run "om", "n = 3; f = 1; traitor = ['p2']", "\nlie p";
    the_worst_traitor_on_a_network: Run "bracha", "n = 3; f = 1; traitor = ['p0']", "violated";
    counting_in_rounds: Check "phase-king",
        "n = 42; f = 10; mutant = 'at-least'; all-sizes = true", "the check for all sizes found";
    #[ignore = "slow: a proof with traitors in asynchronous rounds"]
    counting_on_a_network: Check "ben-or-byzantine",
        "mutant = 'at-least-half'; all-sizes = true", "the check for all sizes found";
    a_lasso: Check "paxos", "n = 3; require = 'termination'; timing = 'asynchronous'", "\ncycle ";
    a_lasso_of_coins: Check "ben-or",
        "n = 2; f = 0; require = 'termination'; rounds = 4; adversarial-coins = true", "\ncycle ";
    a_bivalent_run: Check "paxos",
        "timing = 'asynchronous'; inputs = '0,1,-'; undecided = 12", "kept undecided";
    twins: Check "bracha",
        "n = 3; f = 1; inputs = '0,-,-'; traitor = ['p0']; adversary = 'twins'", "\ntwin p0";
    rounds_by_timers: Check "flood-set", "n = 2; f = 0; timing = 'asynchronous'", "\ntimeout p";
    flips_on_a_network: Check "ben-or",
        "n = 2; f = 0; rounds = 1; max-flips = 1; inputs = '0,0'; require = 'agreement'",
            "\nflip p";
    a_crash_inside_a_step: Check "reliable",
        "n = 3; f = 2; mutant = 'delivers-first'; inputs = '1,-,-'; links = 'strong'", "\ncrash p";
    a_lossy_disk: Sweep "paxos", "lossy-disks = true; require = 'agreement'", "\nrestart p";
    an_unminimised_sweep: Sweep "paxos", "mutant = 'ignores-report'; no-minimise = true", "seed";
    random_omissions: Sweep "flood-set",
        "faults = 'general-omission'; no-minimise = true", "\nomit";
    random_flips: Sweep "paxos", "max-flips = 3; no-minimise = true", "\nflip p";
    random_lies: Sweep "mmr", "n = 3; f = 1; no-minimise = true", "\ntraitor p";
    #[ignore = "slow: a check without bounds"]
    the_common_coin: Check "ben-or", "mutant = 'common-coin'", "against the common coin";
    #[ignore = "slow: a check without bounds"]
    a_search_by_views: Check "fab", "mutant = 'old-evidence'", "by views";
}

#[test]
#[ignore = "slow: three runs of each scenario"]
fn every_scenario() {
    assert_all_repeatable(
        SCENARIOS
            .iter()
            .filter_map(|(name, _)| Some(Question::scenario(name)?.method(Method::Run))),
    );
}

#[test]
#[ignore = "slow: a sweep of each mutant"]
fn every_mutant() {
    assert_all_repeatable(quorate_built_in::with_omissions().descriptors().flat_map(|protocol| {
        protocol.mutant_variants.iter().map(|mutant| {
            let mut question = Question::default().method(Method::Sweep).runs(20).seed(seed(1));
            question.sweep.no_minimise = true;
            question.script.push(quorate::script::Event::Until(300_000));
            question.protocol(protocol.name).mutant(&mutant.id)
        })
    }));
}

fn assert_all_repeatable(questions: impl Iterator<Item = Question>) {
    let catalogue = quorate_built_in::with_omissions();
    let (mut runs, mut failures) = (0, 0);
    for question in questions {
        let repeated = quorate::contain(|| {
            let verdict = quorate::ask(catalogue, &question).expect("it is valid");
            verdict.trace().map(|_| assert_repeatable(catalogue, &verdict))
        });
        match repeated {
            Ok(run) => runs += usize::from(run.is_some()),
            Err(why) => {
                println!("{}\n  {why}", question.command());
                failures += 1;
            }
        }
    }
    assert!(failures == 0 && runs > 50, "{failures} failures in {runs} runs");
}
