//! Tests protocol mutants: `--mutant`, `list --museum`, and the traces of mutated runs.

use serde_json::Value as Json;

use crate::program::{quorate, run_args, temp_folder};

#[test]
fn mutant_violates_a_requirement_that_the_original_satisfies() {
    for (line, code) in [
        ("check flood-set -n 3 -f 1 --require agreement", 0),
        ("check flood-set -n 3 -f 1 --require agreement --mutant one-round-early", 10),
        ("check flood-set -n 3 -f 1 --require agreement --mutant without-1", 10),
        ("run om -n 4 -f 1 --mutant without-1", 11),
        ("sweep bracha -n 4 -f 1 --runs 50", 0),
        ("sweep bracha -n 4 -f 1 --runs 50 --mutant without-5", 12),
        ("sweep flood-set -n 3 -f 1 --runs 50 --mutant without-3", 12),
    ] {
        let trace = temp_folder("mutant-codes").join("run.jsonl").display().to_string();
        let result = quorate(&format!("{line} --trace {trace} --format json"));
        assert_eq!(result.code, code, "{line}: {result:#?}");
        let json = result.json();
        let reproduce = json["reproduce"].as_str().expect("there is a line to reproduce it");
        let mutant = line.split_once("--mutant ").map(|(_, name)| name);
        assert_eq!(mutant.is_some(), reproduce.contains("--mutant"), "{line}: {reproduce}");
        assert!(mutant.is_none_or(|name| reproduce.contains(&format!("--mutant {name}"))));
    }
}

#[test]
fn a_trace_names_the_mutant_and_a_replay_has_it_too() {
    let saved = temp_folder("mutant-traces").join("saved.jsonl").display().to_string();
    for line in [
        "check om -n 4 -f 1 --mutant one-round-early",
        "check paxos -n 2 -f 0 --set start=all --inputs 0,1 --timing asynchronous --max-timeouts 0 \
         --max-crashes 0 --require agreement --mutant half-quorum",
    ] {
        let made = quorate(&format!("{line} --trace {saved} -q"));
        assert_eq!(made.code, 10, "{line}: {made:#?}");
        let text = std::fs::read_to_string(&saved).expect("the trace is there");
        let name = line.rsplit(' ').next().unwrap_or_default();
        assert!(text.lines().next().is_some_and(|head| head.contains(&format!("\"{name}\""))));
        let replay = run_args(&["replay", &saved]);
        assert_eq!(replay.code, 0, "{line}: {replay:#?}");
        assert!(replay.out.contains(&format!("--mutant {name}")), "{}", replay.out);
        assert!(replay.out.contains("Replayed: every event is as it was."), "{}", replay.out);
        let without = text.replacen(&format!("\"mutant\":\"{name}\","), "", 1);
        std::fs::write(&saved, without).expect("the trace can be written");
        assert_ne!(run_args(&["replay", &saved]).code, 0, "{line}: it is another run without it");
    }
}

#[test]
fn a_scenario_can_have_a_mutant() {
    let file = temp_folder("mutant-files").join("early.toml");
    let text = "protocol = \"flood-set\"\nn = 3\nf = 1\nmutant = \"one-round-early\"\n";
    std::fs::write(&file, text).expect("the file can be written");
    let result = run_args(&["check", &file.display().to_string()]);
    assert_eq!(result.code, 10, "{result:#?}");
    assert!(result.out.contains("--mutant one-round-early"), "{}", result.out);
}

#[test]
fn a_wrong_name_is_refused_with_the_nearest_one() {
    let result = quorate("check paxos --mutant ignore-report");
    assert_eq!(result.code, 2);
    assert!(result.err.contains("did you mean ignores-report?"), "{}", result.err);
    assert!(result.err.contains("`quorate explain paxos` lists them"), "{}", result.err);
}

#[test]
fn every_mutant_is_listed_with_its_commands() {
    let text = quorate("list --museum");
    assert_eq!(text.code, 0);
    let json = quorate("list --museum --format json").json();
    let mutants = json["pieces"].as_array().expect("there are pieces");
    for entry in mutants {
        let name = entry["mutant"].as_str().expect("a piece has a name");
        assert!(text.out.contains(&format!("\n  {name}\n")), "{name}");
        let exhibits = entry["exhibits"].as_array().expect("a piece is shown");
        assert!(!exhibits.is_empty(), "{entry}");
        let commands = exhibits.iter().filter_map(|exhibit| exhibit["command"].as_str());
        assert!(commands.into_iter().all(|line| line.contains(&format!("--mutant {name}"))));
    }
    assert!(mutants.len() > 300, "{}", mutants.len());
    let explained = quorate("explain paxos");
    assert!(explained.out.contains("ignores-report"), "{}", explained.out);
}

/// Runs one command from the list of mutants (`list --museum`) for each search engine, and checks
/// that it finds the listed violation.
#[test]
fn listed_commands_reproduce_their_violations() {
    let json = quorate("list --museum --format json").json();
    let mutants = json["pieces"].as_array().expect("there are pieces");
    for (protocol, mutant) in [
        ("phase-king", "bare-majority"),
        ("sm", "one-order"),
        ("paxos", "ignores-report"),
        ("causal", "others-forgotten"),
        ("two-generals", "ready-alone"),
        ("lattice-agreement", "trusts-refusal"),
    ] {
        let entry = mutants.iter().find(|p| p["protocol"] == protocol && p["mutant"] == mutant);
        let exhibit = &entry.expect("it is listed")["exhibits"][0];
        let line = exhibit["command"].as_str().expect("it has a command");
        let line = line.strip_prefix("quorate ").expect("it is one of the program's");
        let trace = temp_folder("mutant-listed").join("listed.jsonl").display().to_string();
        let result = quorate(&format!("{line} --trace {trace} --format json")).json();
        let violated =
            |one: &Json| one["name"] == exhibit["breaks"] && one["verdict"] == "violated";
        let all = result["requirements"].as_array().expect("requirements are judged");
        assert!(all.iter().any(violated), "{line}: {result:#}");
    }
}

/// Returns the mutants for which `list --museum` shows no violation, as (protocol, mutant).
fn harmless_mutants() -> Vec<(String, String)> {
    let json = quorate("list --museum --format json").json();
    let mutants = json["pieces"].as_array().expect("there are pieces");
    let is_harmless = |entry: &&Json| {
        let exhibits = entry["exhibits"].as_array().expect("a piece is shown");
        exhibits.iter().all(|exhibit| exhibit["breaks"].is_null())
    };
    let name = |json: &Json| json.as_str().expect("it is a name").to_string();
    let names = |entry: &Json| (name(&entry["protocol"]), name(&entry["mutant"]));
    mutants.iter().filter(is_harmless).map(names).collect()
}

/// Asserts that `command` finds no violation in any protocol mutant that `list --museum` shows as
/// harmless.
fn assert_harmless(command: &str) {
    let all = harmless_mutants();
    assert!(!all.is_empty(), "the museum calls no mutant harmless");
    let mut wrong = Vec::new();
    for (protocol, mutant) in all {
        let line = format!("{command} {protocol} --mutant {mutant} --quiet");
        let result = quorate(&line);
        if result.code != 0 {
            wrong.push(format!(
                "quorate {line}: exit code {}\n{}{}",
                result.code, result.out, result.err
            ));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Mutants listed as harmless satisfy all claimed requirements in 200 random runs. The checks
/// behind the list use fixed inputs and often only one requirement.
#[test]
fn harmless_mutants_withstand_some_random_runs() {
    assert_harmless("sweep --runs 200");
}

/// Mutants listed as harmless also pass a default `check`, which finds violations that occur in
/// fewer than one of 1,000 runs and that a short random sweep misses.
#[test]
#[ignore = "slow: a search and up to 40,000 random runs for each harmless mutant"]
fn harmless_mutants_withstand_a_plain_check() {
    assert_harmless("check");
}
