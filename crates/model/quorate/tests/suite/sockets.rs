//! Protocols that decide once, as real processes.

use crate::program::{quorate, refused};

/// Real processes agree, with a liar among them, and the protocol's own code allows what they did.
#[test]
fn real_processes_agree_despite_a_liar() {
    for (line, requirement) in [
        ("up phase-king --nodes 5 --traitor p3=equivocate", "agreement"),
        ("up om --nodes 4 --traitor p2=flip", "ic1"),
        ("up bracha --nodes 4 --traitor p1=silent", "agreement"),
        ("up paxos --nodes 3", "agreement"),
        ("up causal --nodes 3", "causal"),
    ] {
        let said = quorate(&format!("{line} --format json"));
        let json = said.json();
        let verdict = |name: &str| {
            let all = json["requirements"].as_array().expect("a list");
            let one = all.iter().find(|one| one["name"] == name);
            one.map(|one| one["verdict"].as_str().unwrap_or_default().to_string())
        };
        assert_eq!(verdict("allowed").as_deref(), Some("holds"), "{line}: {json:#}");
        assert_eq!(verdict(requirement).as_deref(), Some("holds"), "{line}: {json:#}");
    }
}

#[test]
fn what_does_not_fit_is_said_before_anything_starts() {
    for (line, told) in [
        ("up phase-kng", "did you mean phase-king"),
        ("up paxos --nodes 0", "between 1 and 64"),
        ("up phase-king --nodes 5 --traitor p9", "p9"),
        ("up two-generals --nodes 3", "two"),
    ] {
        let said = quorate(line);
        refused(&said, 2, line);
        assert!(said.err.contains(told), "{line}: {}", said.err);
    }
}
