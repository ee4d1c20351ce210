//! Tests that the lists of scenarios and mutants are complete and true.

use std::path::Path;

use crate::program::{file_names, items, quorate, run_printed, text, violated};

#[test]
fn every_scenario_is_listed_and_tried_under_a_name_of_its_own() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let read = |kind| std::fs::read_to_string(root.join(format!("tests/transcripts/{kind}.md")));
    let tried = ["scenarios-in-rounds", "scenarios-in-time", "scenarios-of-raft"];
    let tried = tried.map(|kind| read(kind).expect(kind)).concat().replace('\n', " ");
    let shown = Vec::from_iter(quorate("list --scenarios").out.split_whitespace()).join(" ");
    let mut files = Vec::new();
    for scenario in items(&quorate("list --scenarios --format json").json()["scenarios"]) {
        let name = text(&scenario["name"]);
        assert!(shown.contains(text(&scenario["title"])), "{scenario}");
        assert!(tried.contains(&format!("$ quorate run {name} ")), "no transcript runs {name}");
        let mut protocols = quorate_built_in::catalogue().descriptors();
        assert!(protocols.all(|it| it.name != name && !it.aliases.contains(&name)), "{name}");
        files.push(format!("{name}.toml"));
    }
    assert_eq!(files, file_names(&root.join("../../quorate/scenarios")));
}

/// The mutants whose listed command is run, one for each engine.
const TRIED: [(&str, &str); 6] = [
    ("phase-king", "bare-majority"),
    ("sm", "one-order"),
    ("paxos", "ignores-report"),
    ("causal", "others-forgotten"),
    ("two-generals", "ready-alone"),
    ("lattice-agreement", "trusts-refusal"),
];

#[test]
fn every_mutant_is_listed_with_commands_that_expose_it() {
    let (shown, json) = (quorate("list --museum"), quorate("list --museum --format json").json());
    let mutants = items(&json["pieces"]);
    assert!(mutants.len() > 280, "{}", mutants.len());
    for entry in mutants {
        let (name, exhibits) = (text(&entry["mutant"]), items(&entry["exhibits"]));
        assert!(shown.out.contains(&format!("\n  {name}\n")) && !exhibits.is_empty(), "{entry}");
        let option = format!("--mutant {name}");
        assert!(exhibits.iter().all(|it| text(&it["command"]).contains(&option)), "{entry}");
    }
    for (protocol, mutant) in TRIED {
        let entry = mutants.iter().find(|it| it["protocol"] == protocol && it["mutant"] == mutant);
        let exhibit = &entry.expect("it is listed")["exhibits"][0];
        let verdict = run_printed(&format!("{} --format json", text(&exhibit["command"]))).json();
        assert!(violated(&verdict).contains(&text(&exhibit["breaks"])), "{verdict}");
    }
}

#[test]
#[ignore = "slow: a plain check of each mutant"]
fn every_mutant_of_simplex_is_found_unaided() {
    let museum = quorate("list --museum --format json").json();
    let all = museum["pieces"].as_array().expect("there are pieces");
    let all: Vec<_> = all.iter().filter(|entry| entry["protocol"] == "simplex").collect();
    assert!(!all.is_empty());
    for name in all.iter().filter_map(|entry| entry["mutant"].as_str()) {
        let result = quorate(&format!("check simplex --mutant {name} --quiet"));
        assert!(result.out.starts_with("violated"), "{name}: {result:#?}");
    }
}
