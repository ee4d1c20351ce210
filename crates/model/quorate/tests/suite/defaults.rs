//! What `check` answers where nothing is said of bounds: the same word whatever the load, and
//! "proved" only of what was searched whole.

use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::Value as Json;

use crate::program::{quorate, words};

/// The verdict on one requirement.
fn of<'j>(json: &'j Json, name: &str) -> &'j str {
    let all = json["requirements"].as_array().into_iter().flatten();
    let mut named = all.filter(|one| one["name"] == name);
    named.next().and_then(|one| one["verdict"].as_str()).unwrap_or_default()
}

/// A promise that is not stored breaks Paxos only with a restart. Asked in a hurry, a narrower
/// question without one used to answer "proved".
#[test]
fn time_decides_between_an_answer_and_none() {
    let asked = "check paxos --mutant promise-not-stored -q";
    for (budget, code, word) in [
        ("", 10, "violated: agreement"),
        (" --budget 60s", 10, "violated: agreement"),
        (" --budget 1ms", 20, "inconclusive"),
    ] {
        let said = quorate(&format!("{asked}{budget}"));
        assert_eq!(said.code, code, "{budget}: {said:#?}");
        assert!(said.out.starts_with(word), "{budget}: {}", said.out);
    }
}

#[test]
fn a_search_within_bounds_is_no_proof_and_says_its_bounds_first() {
    let said = quorate("check paxos -q");
    assert_eq!((said.code, said.err.as_str()), (0, ""), "{said:#?}");
    assert!(said.out.starts_with("no-violation in 109,852 states and 30,000 runs"), "{}", said.out);
    let bounds = "no timeout, 1 crash, 1 restart, lossy links, inputs 0,1,-, requests first, \
                  learn=proposer, start=all)";
    assert!(said.out.lines().next().is_some_and(|line| line.ends_with(bounds)), "{}", said.out);
}

#[test]
fn what_no_run_could_have_broken_is_not_tested() {
    // Nobody has to obey a commander who lies.
    let json = quorate("check om -n 4 -f 1 --traitor p0 --format json").json();
    assert_eq!((of(&json, "ic1"), of(&json, "ic2")), ("holds", "not-tested"), "{json:#}");
    assert_eq!(json["verdict"], "proved");
    let alone = quorate("check om -n 4 -f 1 --traitor p0 --require ic2");
    assert_eq!(alone.code, 20, "a verdict made of such lines alone says nothing: {alone:#?}");
    assert!(alone.out.contains("no run contained anything it applies to"), "{}", alone.out);
}

#[test]
fn the_last_messenger_is_lost_and_one_army_attacks() {
    let said = quorate("check two-generals");
    assert_eq!(said.code, 10, "{said:#?}");
    let first = "violated (not promised here): agreement (two-generals";
    assert!(said.out.starts_with(first), "{}", said.out);
    assert!(said.out.contains("p0 decided attack and p1 decided retreat"), "{}", said.out);
    // Messages were lost, so that nobody has to attack.
    let json = quorate("check two-generals --format json").json();
    assert_eq!(of(&json, "validity-attack"), "holds", "{json:#}");
}

#[test]
fn where_only_chance_ends_a_protocol_the_answer_is_a_share_by_round() {
    let said = quorate("check ben-or");
    assert_eq!(said.code, 0, "{said:#?}");
    assert!(said.out.contains("in which all had decided, by round: 1: "), "{}", said.out);
}

/// The pieces of the museum that break a requirement: protocol, mutant, requirements.
fn pieces() -> Vec<(String, String, Vec<String>)> {
    let json = quorate("list --museum --format json").json();
    let text = |json: &Json| json.as_str().unwrap_or_default().to_string();
    let piece = |piece: &Json| {
        let exhibits = piece["exhibits"].as_array().into_iter().flatten();
        let breaks =
            exhibits.filter(|one| !one["breaks"].is_null()).map(|one| text(&one["breaks"]));
        (text(&piece["protocol"]), text(&piece["mutant"]), breaks.collect::<Vec<String>>())
    };
    let all = json["pieces"].as_array().into_iter().flatten().map(piece);
    all.filter(|(_, _, breaks)| !breaks.is_empty()).collect()
}

/// No piece of the museum gets a requirement "proved" that it is known to break, whatever the time.
///
/// A protocol whose default search is bounded proves nothing at all; for these a moment is enough
/// to see it. The fast tier takes every fifth mutant.
#[test]
fn no_mutant_is_proved_right_by_default() {
    let bounded: Vec<String> = quorate("list --format json").json()["protocols"]
        .as_array()
        .into_iter()
        .flatten()
        .filter(|card| card["search"] == "bounded")
        .filter_map(|card| card["name"].as_str().map(String::from))
        .collect();
    assert!(bounded.contains(&"raft".to_string()) && !bounded.contains(&"om".to_string()));
    let (pieces, next) = (pieces(), AtomicUsize::new(0));
    assert!(pieces.len() > 300, "{}", pieces.len());
    let step = if std::env::var_os("QUORATE_LONG").is_some() { 1 } else { 5 };
    let look = || {
        while let Some((protocol, mutant, breaks)) =
            pieces.get(next.fetch_add(step, Ordering::Relaxed))
        {
            let budgets: &[&str] = match bounded.contains(protocol) {
                true => &["50ms"],
                false => &["1s", "3s", "600s"],
            };
            for budget in budgets {
                let asked = ["check", protocol, "--mutant", mutant, "--budget", budget];
                let json = words(&[&asked[..], &["--format", "json"]].concat()).json();
                let proved = |name: &&String| ["holds", "proved"].contains(&of(&json, name));
                let proved = breaks.iter().find(|name| proved(name));
                assert_eq!(proved, None, "{protocol} {mutant} in {budget}: {json:#}");
            }
        }
    };
    std::thread::scope(|scope| {
        scope.spawn(look);
        scope.spawn(look);
    });
}
