//! Tests known results by verdict and exit code, and that printed commands reproduce them.

use crate::program::{ProgramOutput, quorate, run_printed, temp_folder};

/// Test cases for `quorate check`, as (arguments, expected exit code, expected verdict, violated
/// requirement or "").
const CHECKS: &[(&str, i32, &str, &str)] = &[
    ("om -n 3 -f 1", 11, "violated", "ic2"),
    ("om -n 4 -f 1 --rounds 3", 10, "violated", "ic1"),
    ("om -n 3 -f 1 --set tie=commander", 10, "violated", "ic1"),
    ("om -n 4 -f 1", 0, "proved", ""),
    ("om -n 4 -f 1 --commander p2", 0, "proved", ""),
    ("om -n 4 -f 1 --values 3", 0, "proved", ""),
    ("om -n 4 -f 1 --values 1pm,3pm,4pm --set tie=median", 0, "proved", ""),
    ("om -n 3 -f 1 --values red,blue", 11, "violated", "ic2"),
    ("om -n 3 -f 1 --commander p2 --values 1pm,3pm,4pm", 11, "violated", "ic2"),
    ("om -n 3 -f 1 --traitor p0", 0, "proved", ""),
    ("om -n 4 -f 1 --faults crash", 0, "proved", ""),
    ("om -n 4 -f 1 --max-flips 1", 10, "violated", "ic1"),
    ("om -n 1", 0, "proved", ""),
    ("om -n 2 -f 1", 0, "proved", ""),
    ("om -n 4 -f 1 --rounds 1", 10, "violated", "ic1"),
    ("sm -n 3 -f 1", 0, "proved", ""),
    ("sm -n 3 -f 1 --rounds 1", 10, "violated", "ic1"),
    ("dolev-strong -n 3 -f 1", 0, "proved", ""),
    ("eig -n 3 -f 1", 10, "violated", "agreement"),
    ("flood-set -n 4 -f 2", 0, "proved", ""),
    ("flood-set -n 4 -f 2 --rounds 2", 10, "violated", "agreement"),
    ("flood-set -n 5 -f 3", 0, "proved", ""),
    ("flood-set -n 5 -f 3 --rounds 3", 10, "violated", "agreement"),
    ("flood-set -n 3 -f 1 --require integrity", 11, "violated", "integrity"),
    ("flood-set -n 3 -f 1 --require agreement,integrity", 11, "violated", "integrity"),
    ("flood-set -n 3 -f 1 --faults omission", 10, "violated", "uniform-agreement"),
    (
        "flood-set -n 3 -f 1 --faults omission --require uniform-agreement",
        10,
        "violated",
        "uniform-agreement",
    ),
    ("flood-set -n 3 -f 1 --faults general-omission", 10, "violated", "uniform-agreement"),
    ("flood-set -n 3 -f 1 --faults omission --require integrity", 11, "violated", "integrity"),
    ("flood-set -n 3 -f 1 --faults byzantine --require integrity", 11, "violated", "integrity"),
    ("flood-set -n 3 -f 1 --max-flips 1", 10, "violated", "agreement"),
    ("flood-set -n 3 -f 1 --max-flips 1 --faults crash", 10, "violated", "agreement"),
    ("flood-set -n 3 -f 1 --faults none", 0, "proved", ""),
    ("flood-set -n 1", 0, "proved", ""),
    ("flood-set -n 2 -f 1", 0, "proved", ""),
    ("min-flood -n 3 -f 1 --rounds 1", 10, "violated", "agreement"),
    ("early-stopping -n 4 -f 2", 0, "proved", ""),
    ("early-stopping -n 4 -f 2 --require deadline", 0, "proved", ""),
    ("early-deciding -n 3 -f 2 --require uniform-agreement", 10, "violated", "uniform-agreement"),
    ("phase-king -n 5 -f 1", 0, "proved", ""),
    ("phase-king -n 4 -f 1", 10, "violated", "agreement"),
    ("phase-queen -n 5 -f 1", 0, "proved", ""),
    ("phase-king-3f -n 4 -f 1", 0, "proved", ""),
    ("phase-king-3f -n 3 -f 1", 10, "violated", "agreement"),
    ("interactive-consistency -n 4 -f 1", 0, "proved", ""),
    ("interactive-consistency -n 3 -f 1", 10, "violated", "vector-agreement"),
    ("wait-for-all -n 3 -f 1 --faults crash", 11, "violated", "integrity"),
    ("wait-for-all -n 2 -f 1", 11, "violated", "integrity"),
];

#[test]
fn searches_come_to_the_known_verdicts() {
    for (line, code, verdict, violated_name) in CHECKS {
        let result = quorate(&format!("check {line} --format json"));
        assert_eq!(result.code, *code, "{line}: {result:#?}");
        assert_eq!(result.err, "", "{line}");
        let json = result.json();
        assert_eq!(json["verdict"], *verdict, "{line}");
        let all = json["requirements"].as_array().expect("requirements are a list");
        let violated =
            |name: &str| all.iter().any(|r| r["name"] == name && r["verdict"] == "violated");
        match *violated_name {
            "" => {
                let clean =
                    |r: &serde_json::Value| r["verdict"] == "holds" || r["verdict"] == "not-tested";
                assert!(all.iter().all(clean), "{line}: {json:#}");
            }
            name => assert!(violated(name), "{line}: {name} is not violated: {json:#}"),
        }
    }
}

#[test]
fn printed_commands_reproduce_their_verdicts() {
    for (line, code, verdict, violated_name) in CHECKS.iter().filter(|case| case.2 == "violated") {
        let result = quorate(&format!("check {line} --format json"));
        let json = result.json();
        let again = json["reproduce"].as_str().expect("there is a line to reproduce it");
        let again = run_printed(&format!("{again} --format json"));
        assert_eq!((again.code, &again.json()["verdict"]), (*code, &json["verdict"]), "{line}");
        let run = json["run"].as_str().unwrap_or_else(|| panic!("{line} shows no run: {json:#}"));
        let made = run_printed(&format!("{run} --format json"));
        assert_eq!(made.json()["verdict"], *verdict, "{line}: {run}");
        // `run` also checks unclaimed requirements, so its first violation may differ.
        let violated = |json: &serde_json::Value, name: &str| {
            let all = json["requirements"].as_array().into_iter().flatten();
            all.into_iter().any(|one| one["name"] == name && one["verdict"] == "violated")
        };
        assert!(violated(&made.json(), violated_name), "{line}: {run}: {made:#?}");
        assert_eq!(made.json()["processes"], json["processes"], "{line}: {run}");
        let run_of_run =
            made.json()["reproduce"].as_str().expect("a run can be made again").to_string();
        assert_eq!(run_printed(&run_of_run).code, made.code, "{line}: {run_of_run}");
    }
}

#[test]
fn text_output_has_the_reproduce_commands() {
    let result = quorate("check om -n 3 -f 1");
    assert_eq!(result.line("reproduce:"), Some("quorate check om -n 3 -f 1"));
    let run = result.line("this run:").expect("the run is shown").to_string();
    assert_eq!(run_printed(&run).code, 11);
    assert!(result.out.contains("1 lie") && result.out.contains("ic2"), "{}", result.out);
}

#[test]
fn expect_option_maps_the_exit_code_to_0_or_1() {
    let holds = "check om -n 4 -f 1";
    let breaks = "check om -n 3 -f 1";
    let one = "run om -n 3 -f 1 --lie p2@2:p1=retreat";
    for (line, expect, code) in [
        (holds, "holds", 0),
        (holds, "violated", 1),
        (holds, "impossible", 1),
        (breaks, "violated", 0),
        (breaks, "holds", 1),
        (breaks, "impossible", 1),
        (one, "violated", 0),
        (one, "holds", 1),
        ("run om -n 4 -f 1", "holds", 0),
        ("run om -n 4 -f 1", "violated", 1),
        ("check om -n 7 -f 2 --budget 50ms", "holds", 20),
    ] {
        let result = quorate(&format!("{line} --expect {expect}"));
        assert_eq!(result.code, code, "{line} --expect {expect}: {result:#?}");
    }
}

#[test]
fn a_search_that_was_stopped_never_says_proved() {
    for line in [
        "om -n 7 -f 2 --budget 50ms",
        "om -n 10 -f 3 --budget 50ms",
        "flood-set -n 9 -f 5 --budget 50ms",
        "phase-king -n 9 -f 2 --budget 50ms",
        "phase-king-3f -n 7 -f 2 --memory 1M",
        "flood-set -n 4 -f 2 --rounds 65535 --budget 50ms",
    ] {
        let result = quorate(&format!("check {line}"));
        assert_eq!(result.code, 20, "{line}: {result:#?}");
        assert!(!result.out.contains("proved") && result.out.contains("stopped"), "{}", result.out);
        let result = quorate(&format!("check {line} --format json"));
        assert_eq!(result.json()["verdict"], "inconclusive", "{line}");
    }
}

#[test]
fn a_run_that_was_stopped_says_so() {
    let result = quorate("run om -n 24 -f 4 --budget 1ms");
    assert_eq!((result.code, result.out.as_str()), (20, ""), "{result:#?}");
    assert!(result.err.contains("--budget"), "{}", result.err);
}

#[test]
fn symmetry_and_threads_change_no_count() {
    let runs = |result: ProgramOutput| result.json()["work"]["runs"].clone();
    for line in ["om -n 4 -f 1", "flood-set -n 4 -f 1", "sm -n 3 -f 1", "phase-king -n 3 -f 1"] {
        let plain = runs(quorate(&format!("check {line} --format json")));
        for option in ["--no-symmetry", "--threads 1", "--threads 3"] {
            let other = runs(quorate(&format!("check {line} {option} --format json")));
            assert_eq!(plain, other, "{line} {option}");
        }
    }
}

#[test]
fn unspecified_flip_hits_an_existing_bit() {
    for seed in 1..=20 {
        for flip in ["p1@1", "p2@2", "p0@2"] {
            let result = quorate(&format!("run om -n 4 -f 1 --flip {flip} --seed {seed}"));
            assert!(result.out.contains("Survives"), "{flip}, seed {seed}: {}", result.out);
        }
    }
}

#[test]
fn default_group_size_fits_the_protocol() {
    let result = quorate("run two-generals -f 1 --format json");
    assert_eq!((result.code, result.json()["n"].as_u64()), (0, Some(2)), "{result:#?}");
}

/// For these regression cases, the output of a search or sweep of a message-passing protocol starts
/// with the right verdict and, if there is one, the violated requirement.
#[test]
fn asynchronous_verdicts_start_with_the_violated_requirement() {
    let lying = "check two-phase-commit -n 3 -f 1 --faults byzantine --timing asynchronous \
                 --max-timeouts 0 --require uniform-agreement";
    for (line, code, headline) in [
        ("check b-multicast -f 1", 10, "violated (not promised here): agreement"),
        ("check sequencer -f 1", 12, "violated (not promised here): validity"),
        ("check paxos -n 4 -f 2", 12, "violated: termination"),
        ("check chandra-toueg --mutant without-trust", 12, "violated: termination"),
        (lying, 10, "violated (not promised here): uniform-agreement"),
        ("sweep b-multicast --fifo --require fifo -f 0 --set each=2", 0, "no-violation"),
        ("sweep b-multicast --fifo --require fifo -f 1 --set each=2", 0, "no-violation"),
    ] {
        let result = quorate(&format!("{line} -q"));
        assert!(result.code == code && result.out.starts_with(headline), "{line}: {result:#?}");
    }
}

#[test]
fn a_message_that_never_arrives_does_not_prolong_a_run() {
    let result = quorate("run b-multicast --message 'p0>p1#0=never'");
    assert!(result.out.contains("1 message still on the way"), "{result:#?}");
}

#[test]
fn a_violation_names_its_links_and_the_parameters_that_were_set() {
    let result = quorate("check b-multicast -f 1 --fifo --set each=2 -q");
    assert!(result.code != 0 && result.out.contains("FIFO links, each=2)"), "{result:#?}");
}

/// A failing run loses messages because their sender crashes. Minimising that counterexample must
/// not drop the crash and keep the losses.
#[test]
fn a_minimised_run_loses_no_message_between_correct_processes() {
    let file = temp_folder("minimised").join("run.jsonl");
    let command = "sweep lattice-agreement --mutant trusts-refusal --runs 200000 -q";
    let result = quorate(&format!("{command} --trace {}", file.display()));
    assert_eq!(result.code, 12, "{result:#?}");
    let trace = std::fs::read_to_string(file).expect("the trace is there");
    assert!(trace.contains(r#""event":"crash""#), "{trace}");
}
