//! Tests `quorate up` with one-shot protocols on real processes and sockets.

use crate::program::{assert_rejected, quorate};

/// Real processes agree despite a Byzantine one.
#[test]
fn real_processes_agree_despite_a_liar() {
    for (line, requirement) in [
        ("up phase-king --nodes 5 --traitor p3=equivocate", "agreement"),
        ("up om --nodes 4 --traitor p2=flip", "ic1"),
        ("up bracha --nodes 4 --traitor p1=silent", "agreement"),
        ("up paxos --nodes 3", "agreement"),
        ("up causal --nodes 3", "causal"),
    ] {
        let result = quorate(&format!("{line} --format json"));
        let json = result.json();
        let verdict = |name: &str| {
            let all = json["requirements"].as_array().expect("a list");
            let one = all.iter().find(|one| one["name"] == name);
            one.map(|one| one["verdict"].as_str().unwrap_or_default().to_string())
        };
        assert_eq!(verdict(requirement).as_deref(), Some("holds"), "{line}: {json:#}");
    }
}

/// The silent lieutenant counts as a vote for retreat. A late order has the same effect.
#[test]
fn three_real_generals_fail_with_a_traitor() {
    let result = quorate("up om --nodes 3 -f 1 --inputs attack --traitor p2=silent");
    assert_eq!(result.code, 11, "{result:#?}");
}

#[test]
fn invalid_cluster_options_are_rejected_before_startup() {
    for (line, hint) in [
        ("up phase-kng", "did you mean phase-king"),
        ("up paxos --nodes 0", "between 1 and 64"),
        ("up phase-king --nodes 5 --traitor p9", "p9"),
        ("up two-generals --nodes 3", "two"),
    ] {
        let result = quorate(line);
        assert_rejected(&result, 2, line);
        assert!(result.err.contains(hint), "{line}: {}", result.err);
    }
}
