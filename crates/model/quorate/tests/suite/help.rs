//! What `-h` and `--help` say, and that it is right.

use std::process::{Command, Stdio};

use quorate_cli::program::{STORE, TEST};

use crate::program::{check_help, commands, folder, quorate, split};

/// The suites of the siblings look at their commands.
#[test]
fn the_short_help_of_every_command_fits_one_screen() {
    let own = commands().into_iter().filter(|name| !TEST.has(name) && !STORE.has(name));
    own.for_each(|command| check_help(&command));
    check_help("up paxos");
}

#[test]
fn every_option_of_a_question_is_in_a_group() {
    for command in ["run", "check", "sweep"] {
        let said = quorate(&format!("{command} --help")).out;
        for group in ["Question:", "Faults:", "Network:", "Search:", "Output:"] {
            assert_eq!(said.matches(&format!("\n{group}\n")).count(), 1, "{group}: {said}");
        }
        let rest = said.split("\nOptions:\n").nth(1).and_then(|rest| rest.split("\n\n\n").next());
        let loose = rest.unwrap_or_default().matches("\n      --").count();
        assert!(loose == 0 || said.find("Options:") < said.find("Question:"), "{said}");
    }
}

/// Every example that asks something, in the order in which the help has them: one may read what
/// the one before it wrote.
#[test]
fn the_examples_work() {
    let at = folder("help-examples");
    let mut tried = 0;
    for command in [
        "list", "advise", "explain", "run", "check", "sweep", "errata", "harden", "prove", "replay",
    ] {
        let said = quorate(&format!("{command} -h")).out;
        let examples = said.split("Examples:\n").nth(1).unwrap_or_else(|| panic!("{said}"));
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
    let said = quorate("completions bash").out;
    for word in ["phase-king", "raft-figure-8", "byzantine", "asynchronous", "lossy", "quorum"] {
        assert!(said.contains(word), "{word} is not completed");
    }
}

#[test]
fn explain_alone_lists_the_words() {
    let said = quorate("explain");
    assert_eq!(said.code, 0);
    for word in ["raft", "consensus", "agreement", "quorum", "common-knowledge", "raft-figure-8"] {
        assert!(said.out.contains(word), "{word} is not listed");
    }
    assert!(quorate("explain paxos").out.contains("Two majorities share a process"));
}
