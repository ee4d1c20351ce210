//! Tests `check` with default bounds: a short time budget makes the verdict inconclusive instead of
//! narrowing the search, and "proved" requires an exhaustive search.

use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::Value as Json;

use crate::program::{quorate, run_args};

/// Returns the verdict on the named requirement.
fn verdict_on<'j>(json: &'j Json, name: &str) -> &'j str {
    let all = json["requirements"].as_array().into_iter().flatten();
    let mut named = all.filter(|one| one["name"] == name);
    named.next().and_then(|one| one["verdict"].as_str()).unwrap_or_default()
}

/// A Paxos acceptor that does not persist its promise violates agreement only after a restart. A
/// short time budget must not narrow the search to runs without restarts and then answer "proved".
#[test]
fn short_budget_gives_inconclusive_rather_than_a_weaker_proof() {
    let command = "check paxos --mutant promise-not-stored -q";
    for (budget, code, headline) in [
        ("", 10, "violated: agreement"),
        (" --budget 60s", 10, "violated: agreement"),
        (" --budget 1ms", 20, "inconclusive"),
    ] {
        let result = quorate(&format!("{command}{budget}"));
        assert_eq!(result.code, code, "{budget}: {result:#?}");
        assert!(result.out.starts_with(headline), "{budget}: {}", result.out);
    }
}

#[test]
fn bounded_search_reports_no_violation_with_its_bounds() {
    let result = quorate("check paxos -q");
    assert_eq!((result.code, result.err.as_str()), (0, ""), "{result:#?}");
    assert!(
        result.out.starts_with("no-violation in 109,852 states and 40,186 runs"),
        "{}",
        result.out
    );
    let bounds = "no timeout, 1 crash, 1 restart, lossy links, inputs 0,1,-, requests first, \
                  learn=proposer, start=all)";
    assert!(result.out.lines().next().is_some_and(|line| line.ends_with(bounds)), "{}", result.out);
}

#[test]
fn vacuous_requirements_are_reported_as_not_tested() {
    // IC2 is vacuous if the commander is a traitor.
    let json = quorate("check om -n 4 -f 1 --traitor p0 --format json").json();
    assert_eq!(
        (verdict_on(&json, "ic1"), verdict_on(&json, "ic2")),
        ("holds", "not-tested"),
        "{json:#}"
    );
    assert_eq!(json["verdict"], "proved");
    let alone = quorate("check om -n 4 -f 1 --traitor p0 --require ic2");
    assert_eq!(alone.code, 20, "a verdict made of such lines alone says nothing: {alone:#?}");
    assert!(alone.out.contains("no run contained anything it applies to"), "{}", alone.out);
}

#[test]
fn the_last_messenger_is_lost_and_one_army_attacks() {
    let result = quorate("check two-generals");
    assert_eq!(result.code, 10, "{result:#?}");
    let first = "violated (not promised here): agreement (two-generals";
    assert!(result.out.starts_with(first), "{}", result.out);
    assert!(result.out.contains("p0 decided attack and p1 decided retreat"), "{}", result.out);
    // Validity requires no attack in runs that lose messages.
    let json = quorate("check two-generals --format json").json();
    assert_eq!(verdict_on(&json, "validity-attack"), "no-violation", "{json:#}");
}

#[test]
fn randomised_termination_is_reported_as_a_share_by_round() {
    let result = quorate("check ben-or");
    assert_eq!(result.code, 0, "{result:#?}");
    assert!(result.out.contains("in which all had decided, by round: 1: "), "{}", result.out);
}

/// Returns the mutants that violate a requirement, as (protocol, mutant, requirements).
fn mutants() -> Vec<(String, String, Vec<String>)> {
    let json = quorate("list --museum --format json").json();
    let text = |json: &Json| json.as_str().unwrap_or_default().to_string();
    let mutant_entry = |mutant_entry: &Json| {
        let exhibits = mutant_entry["exhibits"].as_array().into_iter().flatten();
        let breaks =
            exhibits.filter(|one| !one["breaks"].is_null()).map(|one| text(&one["breaks"]));
        (
            text(&mutant_entry["protocol"]),
            text(&mutant_entry["mutant"]),
            breaks.collect::<Vec<String>>(),
        )
    };
    let all = json["pieces"].as_array().into_iter().flatten().map(mutant_entry);
    all.filter(|(_, _, breaks)| !breaks.is_empty()).collect()
}

/// No mutant is "proved" to satisfy a requirement that it is known to violate, whatever the budget.
///
/// A protocol whose default search is bounded never gets the verdict "proved", so a short budget
/// suffices for it. The fast tier tests every fifth mutant.
#[test]
fn no_mutant_is_proved_right_by_default() {
    let bounded: Vec<String> = quorate("list --format json").json()["protocols"]
        .as_array()
        .into_iter()
        .flatten()
        .filter(|descriptor| descriptor["search"] == "bounded")
        .filter_map(|descriptor| descriptor["name"].as_str().map(String::from))
        .collect();
    assert!(bounded.contains(&"raft".to_string()) && !bounded.contains(&"om".to_string()));
    let (mutants, next) = (mutants(), AtomicUsize::new(0));
    assert!(mutants.len() > 300, "{}", mutants.len());
    let step = if std::env::var_os("QUORATE_LONG").is_some() { 1 } else { 5 };
    let worker = || {
        while let Some((protocol, mutant, breaks)) =
            mutants.get(next.fetch_add(step, Ordering::Relaxed))
        {
            let budgets: &[&str] = match bounded.contains(protocol) {
                true => &["50ms"],
                false => &["1s", "3s", "600s"],
            };
            for budget in budgets {
                let command = ["check", protocol, "--mutant", mutant, "--budget", budget];
                let json = run_args(&[&command[..], &["--format", "json"]].concat()).json();
                let proved =
                    |name: &&String| ["holds", "proved"].contains(&verdict_on(&json, name));
                let proved = breaks.iter().find(|name| proved(name));
                assert_eq!(proved, None, "{protocol} {mutant} in {budget}: {json:#}");
            }
        }
    };
    std::thread::scope(|scope| {
        scope.spawn(worker);
        scope.spawn(worker);
    });
}
