//! `--budget`, `--memory` and the limits of size hold in every stage.

use std::process::{Command, Stdio};

use crate::program::{temp_folder, write_file};
use crate::support::{assert_says, read, run_alone, run_in};

const READ: &str = "0 :invoke :read nil\n0 :ok :read nil\n";

#[test]
fn the_budget_ends_the_reading_also_for_a_caller_of_the_library() {
    let (folder, history) = (temp_folder("reading"), READ.repeat(5_000));
    write_file(&folder, "long", &history);
    assert_says(&run_in(&folder, "judge long --budget 0s"), 20, "long could not be read in time");
    assert_eq!(
        run_in(&folder, "judge long --budget 0s --format json").json()["verdict"],
        "inconclusive"
    );

    let options = serde_json::from_str(r#"{"budget": "0s"}"#).expect("these are options");
    let mut pending = quorate_test::PendingHistory::new(options).expect("they are valid");
    assert!(!pending.add(&history));
    let judgement = pending.judge().expect("it is a history");
    assert_eq!(judgement.json["verdict"], "inconclusive");
    assert!(judgement.text.contains("could not be read in time"), "{}", judgement.text);
}

#[test]
fn the_budget_ends_the_wait_for_a_silent_pipe() {
    let mut command = Command::new(crate::PROGRAM);
    command.args(["judge", "-", "--budget", "10ms"]).stdin(Stdio::piped()).stderr(Stdio::null());
    let mut child = command.spawn().expect("the program starts");
    let _open = child.stdin.take();
    assert_eq!(child.wait().expect("it ends").code(), Some(20));
}

#[test]
fn a_file_that_is_too_large_does_not_hide_a_violation_in_another() {
    let folder = temp_folder("several");
    write_file(&folder, "stale", read("tests/commands.in/stale"));
    write_file(&folder, "long", READ.repeat(40_000));
    let output = run_in(&folder, "judge stale long --memory 20M");
    assert_says(&output, 10, "long is too large to be read");
    assert_says(&output, 10, "2 files: 0 holds, 1 violated, 1 inconclusive");
}

#[test]
fn the_memory_limit_holds_within_one_event() {
    let (folder, numbers) = (temp_folder("event"), "1,".repeat(1_000_000));
    write_file(&folder, "json", format!(r#"{{"type":"invoke","f":"write","value":[{numbers}1]}}"#));
    write_file(&folder, "edn", format!("{{:type :invoke :f :write :value [{numbers}]}}"));
    write_file(&folder, "log", format!("0 :invoke :write [{numbers}]\n"));
    for name in ["json", "edn", "log"] {
        assert_says(&run_in(&folder, &format!("judge {name} --memory 8M")), 20, "--memory");
    }
}

#[test]
fn deep_nesting_is_refused_with_its_limit() {
    let (folder, value) = (temp_folder("nesting"), "[".repeat(1_000) + &"]".repeat(1_000));
    write_file(&folder, "json", format!(r#"{{"type":"invoke","f":"write","value":{value}}}"#));
    write_file(&folder, "edn", format!("{{:type :invoke :f :write :value {value}}}\n"));
    for name in ["json", "edn"] {
        assert_says(
            &run_in(&folder, &format!("judge {name}")),
            3,
            "more than 64 deep, which is the limit",
        );
    }
}

#[test]
#[ignore = "slow: it reads 64 MiB twice"]
fn a_long_event_is_refused_with_its_limit() {
    let (folder, text) = (temp_folder("long"), "x".repeat(65 << 20));
    write_file(&folder, "history", format!(r#"{{"type":"invoke","f":"write","value":"{text}"}}"#));
    assert_says(&run_in(&folder, "judge history"), 3, "the limit is 64 MiB");
}

#[test]
#[ignore = "needs python3"]
fn a_node_that_hangs_or_floods_is_stopped() {
    assert_says(
        &run_alone("drive -w echo -n 1 --budget 300ms -- NODE hangs"),
        20,
        "--budget stopped the run",
    );
    assert_says(
        &run_alone("drive -w echo -n 1 --memory 4M -- NODE floods"),
        20,
        "--memory stopped the run",
    );
}
