//! Tests what a transcript cannot show of the output: its length, its pipes and its pages.

use std::io::Read;
use std::process::{Command, Stdio};

use quorate::prelude::{Question, Timing};
use quorate_terminal::executables::{PYTHON, STORE, TEST};

use crate::program::{check_help, commands, quorate, run_printed};

/// The `-h` of each command fits one screen. The commands of the other programs are
/// covered by their own suites.
#[test]
fn the_short_help_of_every_command_fits_one_screen() {
    let is_own = |name: &String| ![TEST, STORE, PYTHON].iter().any(|it| it.has_command(name));
    let own = commands().into_iter().filter(is_own);
    own.for_each(|command| check_help(&command));
}

#[test]
fn every_option_of_a_question_is_in_a_group() {
    for command in ["run", "check", "sweep"] {
        let output = quorate(&format!("{command} --help")).out;
        for group in ["What to check:", "Model:", "Events of a run:", "Search:", "Output:"] {
            assert_eq!(output.matches(&format!("\n{group}\n")).count(), 1, "{group}: {output}");
        }
        for for_tests in ["--wide-fingerprints", "--no-reduction", "--no-symmetry"] {
            assert!(!output.contains(for_tests), "{output}");
        }
        let rest = output.split("\nOptions:\n").nth(1).and_then(|rest| rest.split("\n\n\n").next());
        let loose = rest.unwrap_or_default().matches("\n      --").count();
        assert!(loose == 0 || output.find("Options:") < output.find("What to check:"), "{output}");
    }
}

#[test]
fn a_pipe_gets_no_colour() {
    for line in ["", "check om -n 3 -f 1", "run om -n 4 --traitor p0 -v", "list", "explain om"] {
        let result = quorate(line);
        assert!(!result.out.contains('\u{1b}') && !result.err.contains('\u{1b}'), "{line}");
    }
    assert!(!quorate("check omm").err.contains('\u{1b}'));
}

#[test]
fn a_closed_pipe_is_no_failure() {
    for line in [["list", "--format", "json"], ["run", "om", "-v"], ["check", "om", "-v"]] {
        let mut child = Command::new(env!("CARGO_BIN_EXE_quorate"))
            .args(line)
            .env("QUORATE_PROGRESS", "off")
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the program starts");
        drop(child.stdout.take());
        let mut err = String::new();
        let mut pipe = child.stderr.take().expect("it is piped");
        pipe.read_to_string(&mut err).expect("the program prints UTF-8");
        assert_eq!(child.wait().expect("it ends").code(), Some(0), "{line:?}: {err}");
        assert_eq!(err, "", "{line:?}");
    }
}

#[test]
fn quiet_is_short_and_verbose_is_long() {
    let [quiet, plain, verbose] =
        ["-q", "", "-v"].map(|option| quorate(&format!("run om -n 4 -f 1 {option}")).out);
    assert!(quiet.lines().count() <= 3, "{quiet}");
    assert!(quiet.len() < plain.len() && plain.len() < verbose.len());
}

#[test]
fn check_shows_at_most_fifty_options() {
    let help = quorate("check --help").out;
    let is_option = |line: &&str| line.starts_with("  -") || line.starts_with("      --");
    // The tests are built with the feature `hosts`, which the usual program lacks.
    let options = help.lines().filter(is_option).filter(|line| !line.contains("--hosts"));
    assert!(options.count() <= 50, "{help}");
}

#[test]
fn the_tour_the_duel_and_a_proof_are_short() {
    for (line, most) in [("", 39), ("run paxos-duel", 79), ("prove rounds -n 3 -f 1", 30)] {
        let out = quorate(line).out;
        assert!((1..=most).contains(&out.lines().count()), "{out}");
    }
}

#[test]
fn a_question_round_trips_through_its_command_line() -> quorate::Result<()> {
    let paxos = Question::new(3, 1).protocol("paxos").inputs(["0", "1", "-"]).set("start", "all");
    let flood_set = Question::new(3, 1).protocol("flood-set").rounds(1);
    for question in [
        flood_set.require("agreement").require("termination"),
        paxos.timing(Timing::Asynchronous).max_timeouts(0).max_crashes(0).seed(u64::MAX),
    ] {
        let typed = quorate::check(quorate_built_in::catalogue(), &question)?;
        for line in [question.command(), typed.reproduce()] {
            let again = run_printed(&format!("{line} --format json")).json();
            assert_eq!(again["verdict"], typed.outcome.word(), "{line}");
            assert_eq!(again["work"]["states"], typed.states().unwrap_or(0), "{line}");
        }
    }
    Ok(())
}
