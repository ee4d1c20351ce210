//! Compares computed decision probabilities with published and hand-computed values.

use serde_json::Value as Json;

use crate::program::{quorate, run_printed};

/// Returns the minimum and maximum probability of deciding by each round, and the number of states.
fn decision_probabilities(line: &str) -> (Vec<(String, String)>, u64) {
    let result = quorate(&format!("check {line} --format json"));
    assert_eq!(result.err, "", "{line}: {result:#?}");
    let json = result.json();
    assert_eq!(json["probabilities"]["exact"], true, "{json:#}");
    let text = |one: &Json| one.as_str().unwrap_or_default().to_string();
    let by = json["probabilities"]["by_round"].as_array().expect("there are rounds");
    let by = by.iter().map(|by| (text(&by["least"]), text(&by["greatest"])));
    (by.collect(), json["probabilities"]["states"].as_u64().unwrap_or(0))
}

fn assert_exact(line: &str, expected: &[&str]) {
    let expected: Vec<_> = expected.iter().map(|one| (one.to_string(), one.to_string())).collect();
    let (by, states) = decision_probabilities(line);
    assert_eq!(by, expected, "{line}");
    let (by, all) = decision_probabilities(&format!("{line} --no-reduction"));
    assert_eq!(by, expected, "{line}: every delivery a step");
    assert!(all >= states);
}

/// Two Ben-Or processes that wait for each other decide in the first round in which their values
/// are equal: at once, or with probability 1/2 in each later round.
#[test]
fn two_local_coins_agree_with_probability_one_half_per_round() {
    let question = "ben-or -n 2 -f 0 --rounds 2 --probabilities 4";
    assert_exact(&format!("{question} --inputs 0,1"), &["0", "1/2", "3/4", "7/8"]);
    assert_exact(&format!("{question} --inputs 1,1"), &["1", "1", "1", "1"]);
    let text = |one: &str| (one.to_string(), "1".to_string());
    let (by, _) = decision_probabilities(question);
    assert_eq!(by, ["0", "1/2", "3/4", "7/8"].map(text), "the inputs are the adversary's");
}

/// Four Ben-Or processes that wait for all need at least three equal values to decide, which 10 of
/// the 16 outcomes of four coins give.
#[test]
fn four_local_coins_give_a_majority_with_probability_five_eighths() {
    let (by, _) =
        decision_probabilities("ben-or -n 4 -f 0 --inputs 0,0,1,1 --rounds 1 --probabilities 2");
    let same = |one: &str| (one.to_string(), one.to_string());
    assert_eq!(by, ["0", "5/8"].map(same));
}

/// If all estimates are equal, all decide when the common coin shows that value. Otherwise the
/// first coin makes them equal (Mostefaoui, Moumen, Raynal 2014).
#[test]
fn common_coin_decides_with_probability_one_half_per_round() {
    assert_exact("mmr -n 2 -f 0 --inputs 1,1 --rounds 1 --probabilities 3", &["1/2", "3/4", "7/8"]);
    assert_exact(
        "mmr -n 2 -f 0 --inputs 0,1 --rounds 1 --probabilities 3 --requests-first",
        &["0", "1/2", "3/4"],
    );
    // A process whose input arrives late can follow the other, so round 1 may suffice.
    let (late, _) =
        decision_probabilities("mmr -n 2 -f 0 --inputs 0,1 --rounds 1 --probabilities 1");
    assert_eq!(late, [("0".into(), "1/2".into())]);
}

/// In Ben-Or with three processes, the scheduler chooses which of three messages is late, and so
/// whether round 1 decides.
#[test]
fn scheduler_can_force_or_prevent_a_first_round_decision() {
    let question =
        "ben-or -n 3 -f 1 --inputs 0,1,1 --rounds 1 --probabilities 1 --require agreement";
    let (by, _) = decision_probabilities(question);
    assert_eq!(by, [("0".to_string(), "1".to_string())]);
}

#[test]
fn report_has_a_table_and_is_reproducible() {
    let result =
        quorate("check ben-or -n 2 -f 0 --rounds 3 --probabilities 2 --require termination");
    let table = "Probability that all correct processes have decided by a round, for every \
                 schedule and all faults:\n  round                       least                  \
                 greatest\n  1                               0                         1\n  2  \
                                           1/2                         1\n";
    let squeezed = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(squeezed(&result.out).contains(&squeezed(table)), "{}", result.out);
    assert!(result.out.contains("in every fair run with probability 1"), "{}", result.out);
    let json =
        quorate("check ben-or -n 2 -f 0 --inputs 0,1 --rounds 2 --probabilities 2 --format json");
    let again = json.json()["reproduce"].as_str().map(|line| format!("{line} --format json"));
    let again = run_printed(&again.expect("there is a command")).json();
    assert_eq!(json.json()["probabilities"], again["probabilities"]);
}

#[test]
fn truncated_search_reports_probability_bounds() {
    let line = "check ben-or -n 3 -f 1 --inputs 0,1,1 --rounds 1 --probabilities 3 \
                --require agreement --memory 3M";
    let result = quorate(&format!("{line} --format json")).json();
    assert_eq!(result["probabilities"]["exact"], false, "{result:#}");
    let result = quorate(line);
    assert!(result.out.contains("so these are bounds"), "{}", result.out);
    assert!(result.out.contains("at least 0"), "{}", result.out);
}

#[test]
fn undefined_probabilities_are_rejected() {
    for (line, why) in [
        ("paxos -n 3 --rounds 1 --timing asynchronous --probabilities 2", "--max-restarts 0"),
        ("uniform -n 3 -f 1 --inputs 1,-,- --probabilities 2", "does not require termination"),
        ("om -n 3 -f 1 --probabilities 2", "synchronous"),
    ] {
        let result = quorate(&format!("check {line}"));
        assert_eq!((result.code, result.out.as_str()), (2, ""), "{line}: {result:#?}");
        assert!(result.err.contains(why), "{}", result.err);
    }
}
