//! `--budget` and `--memory` end every command. Without them, each of these would run for hours or
//! fill the memory. How soon they end is measured by `benches/limits.py`.

use crate::program::{quorate, temp_folder, write_file};

#[track_caller]
fn assert_stops(line: &str, option: &str) {
    let output = quorate(line);
    let printed = format!("{}{}", output.out, output.err);
    assert!(output.code == 20 && printed.contains(option), "{line}: {output:#?}");
}

#[test]
fn the_budget_ends_a_run_on_a_network() {
    assert_stops("run bracha -n 2000 --budget 10ms", "--budget");
}

#[test]
fn the_budget_ends_a_run_in_rounds() {
    assert_stops("run flood-set -n 60000 -f 59000 --budget 10ms", "--budget");
}

#[test]
fn the_budget_ends_a_sweep() {
    assert_stops("sweep bracha -n 2000 --budget 10ms", "--budget");
}

/// Each run of `bracha` exercises all its requirements. To find that out takes longer than the run.
#[test]
fn the_budget_of_a_sweep_makes_no_requirement_vacuous() {
    let output = quorate("sweep bracha -n 100 --budget 200ms --threads 1 --format json");
    assert!(output.out.contains("no-duplication"), "{output:#?}");
    assert!(!output.out.contains("not-tested"), "{output:#?}");
}

#[test]
fn a_run_that_the_budget_ends_has_not_tested_termination() {
    assert_stops("sweep flood-set -n 2000 -f 1000 --runs 1 --budget 300ms", "--budget");
}

#[test]
fn too_many_sets_of_crashes_are_not_blamed_on_the_memory() {
    assert_stops("check flood-set -n 30 -f 10 --no-theorem --memory 1000G", "take a smaller -n or -f");
}

#[test]
fn the_memory_ends_a_run() {
    assert_stops("run bracha -n 2000 --memory 100M", "--memory");
}

#[cfg(unix)]
#[test]
fn the_budget_ends_the_reading_of_a_scenario() {
    let pipe = temp_folder("pipe").join("never.toml");
    assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    assert_stops(&format!("check {} --budget 10ms", pipe.display()), "--budget");
}

#[test]
#[ignore = "needs python3"]
fn the_memory_ends_the_check_of_a_library_that_floods_the_network() {
    let adapter =
        write_file(&temp_folder("flood"), "flood.py", include_str!("libraries/many_sends.py"));
    assert_stops(&format!("check --node 'python3 {adapter} 500000' --memory 100M"), "--memory");
}

#[cfg(unix)]
#[test]
fn the_budget_ends_the_reading_of_a_checkpoint_or_a_certificate() {
    let pipe = temp_folder("pipe").join("never");
    assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    std::thread::scope(|scope| {
        for command in ["check paxos --max-timeouts 2 --checkpoint", "prove verify"] {
            let line = format!("{command} {} --budget 10ms", pipe.display());
            scope.spawn(move || assert_stops(&line, "--budget"));
        }
    });
}
