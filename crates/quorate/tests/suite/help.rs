//! Tests the layout of `-h` and `--help`, and that their examples work.

use std::process::{Command, Stdio};

use quorate_cli::executables::{PYTHON, STORE, TEST};

use crate::program::{check_help, commands, quorate, split, temp_folder};

/// The `-h` of each command fits one screen. The commands of the other programs are
/// covered by their own suites.
#[test]
fn the_short_help_of_every_command_fits_one_screen() {
    let is_own = |name: &String| ![TEST, STORE, PYTHON].iter().any(|it| it.has_command(name));
    let own = commands().into_iter().filter(is_own);
    own.for_each(|command| check_help(&command));
    check_help("up paxos");
}

#[test]
fn every_option_of_a_question_is_in_a_group() {
    for command in ["run", "check", "sweep"] {
        let output = quorate(&format!("{command} --help")).out;
        for group in ["Question:", "Faults:", "Network:", "Search:", "Output:"] {
            assert_eq!(output.matches(&format!("\n{group}\n")).count(), 1, "{group}: {output}");
        }
        let rest = output.split("\nOptions:\n").nth(1).and_then(|rest| rest.split("\n\n\n").next());
        let loose = rest.unwrap_or_default().matches("\n      --").count();
        assert!(loose == 0 || output.find("Options:") < output.find("Question:"), "{output}");
    }
}

/// Every example in the help of the listed commands exits with success or with a violation. The
/// examples run in order, because one may read a file that an earlier one wrote.
#[test]
fn the_examples_work() {
    let at = temp_folder("help-examples");
    let mut tried = 0;
    for command in [
        "list", "advise", "explain", "run", "check", "sweep", "errata", "harden", "prove", "replay",
    ] {
        let output = quorate(&format!("{command} -h")).out;
        let examples = output.split("Examples:\n").nth(1).unwrap_or_else(|| panic!("{output}"));
        for line in examples.lines().filter_map(|line| line.trim().strip_prefix("quorate ")) {
            let run = Command::new(env!("CARGO_BIN_EXE_quorate"))
                .args(split(line))
                .current_dir(&at)
                .stdin(Stdio::null())
                .output()
                .expect("the program starts");
            let code = run.status.code().expect("it ends");
            let error = String::from_utf8_lossy(&run.stderr);
            assert!(matches!(code, 0 | 10..=12), "{line}: {code}: {error}");
            tried += 1;
        }
    }
    assert!(tried >= 16, "{tried} examples were found");
}

#[test]
fn a_shell_completes_the_names_of_protocols_and_kinds_of_faults() {
    let output = quorate("completions bash").out;
    for name in ["phase-king", "raft-figure-8", "byzantine", "asynchronous", "lossy", "quorum"] {
        assert!(output.contains(name), "{name} is not completed");
    }
}

#[test]
fn explain_without_an_argument_lists_its_topics() {
    let output = quorate("explain");
    assert_eq!(output.code, 0);
    for name in ["raft", "consensus", "agreement", "quorum", "common-knowledge", "raft-figure-8"] {
        assert!(output.out.contains(name), "{name} is not listed");
    }
    assert!(quorate("explain paxos").out.contains("Two majorities intersect"));
}
