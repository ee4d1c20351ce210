//! `cargo xtask guide`: runs every command in the guides and checks its output.
//!
//! In a `text` code block, a line that starts with `$ ` is run to completion and must print the
//! lines that follow it. A `quorate` command in the first cell of a table is run for at most one
//! second if it takes a budget, to check that it is accepted.

use std::path::{Path, PathBuf};
use std::process::Command;

/// The documentation pages whose example commands are run and checked, in order.
const PAGES: [&str; 11] = [
    "README.md",
    "docs/introduction.md",
    "docs/commands.md",
    "docs/students.md",
    "docs/teachers.md",
    "docs/designers.md",
    "docs/all-sizes.md",
    "docs/operators.md",
    "docs/testers.md",
    "docs/implementers.md",
    "docs/embedded.md",
];

/// The languages that a guide may use but a machine may lack. Their commands are then skipped.
const OPTIONAL_LANGUAGES: [&str; 2] = ["python3", "go"];

/// The options appended to a command that is taken from a table in the documentation, to limit its
/// running time and output.
const TABLE_FLAGS: &str = " --budget 1s -q";

/// A command from a guide, with the output lines that the guide shows.
#[derive(Debug, PartialEq, Eq)]
struct DocumentedCommand<'t> {
    command: &'t str,
    expected: Vec<&'t str>,
    /// True if the command appears in a table of the guide, so that it is only run briefly and has
    /// no expected output.
    in_table: bool,
}

/// Extracts the commands of a guide from its `text` blocks and tables.
fn steps(text: &str) -> Vec<DocumentedCommand<'_>> {
    let mut all: Vec<DocumentedCommand<'_>> = Vec::new();
    let blocks = text.split("\n```").skip(1).step_by(2);
    for block in blocks.filter_map(|block| block.strip_prefix("text\n")) {
        let mut open = false;
        for line in block.lines() {
            match (line.strip_prefix("$ "), all.last_mut()) {
                (Some(command), _) => {
                    open = true;
                    all.push(DocumentedCommand { command, expected: Vec::new(), in_table: false });
                }
                (None, Some(step)) if open && !line.trim().is_empty() => step.expected.push(line),
                _ => {}
            }
        }
    }
    // Only these commands take a budget; the others start servers or are tested elsewhere.
    let verbs = ["run", "check", "sweep", "prove"];
    let takes_budget = |command: &&str| {
        let verb = command.strip_prefix("quorate ").and_then(|rest| rest.split(' ').next());
        verb.is_some_and(|verb| verbs.contains(&verb))
    };
    let cells = text.lines().filter_map(|line| line.strip_prefix("| `")?.split('`').next());
    all.extend(cells.filter(takes_budget).map(|command| DocumentedCommand {
        command,
        expected: Vec::new(),
        in_table: true,
    }));
    all
}

/// Returns the optional language with which a command starts, if it is not installed.
fn missing_language(command: &str) -> Option<&'static str> {
    let word = command.split(' ').next()?;
    let language = OPTIONAL_LANGUAGES.into_iter().find(|language| *language == word)?;
    let paths = std::env::var_os("PATH")?;
    let is_installed = std::env::split_paths(&paths).any(|folder| folder.join(language).is_file());
    (!is_installed).then_some(language)
}

/// Returns the first expected line that does not occur, in order, in the printed output.
fn missing<'t>(expected: &[&'t str], printed: &str) -> Option<&'t str> {
    let mut printed = printed.lines();
    let bare = |line: &str| line.trim_end().to_owned();
    expected.iter().copied().find(|line| !printed.any(|other| bare(other) == bare(line)))
}

/// Runs every command of every guide. Returns whether all behave as documented.
pub(crate) fn check_guides(root: &Path) -> bool {
    PAGES.map(|page| check_guide(root, page)).into_iter().all(|passed| passed)
}

/// Runs every command of one guide, following its `cd` commands.
///
/// Afterwards, removes the crates that it created in `examples` and the files that it wrote with
/// `>`.
fn check_guide(root: &Path, page: &str) -> bool {
    let text = match std::fs::read_to_string(root.join(page)) {
        Ok(text) => text,
        Err(error) => {
            eprintln!("{page}: {error}");
            return false;
        }
    };
    let target = std::env::var_os("CARGO_TARGET_DIR").map_or(root.join("target"), PathBuf::from);
    let programs = target.join("debug");
    let path = std::env::var("PATH").unwrap_or_default();
    let path = format!("{}:{path}", programs.display());
    // Creating a package changes the lock file, which is restored afterwards.
    let lock = root.join("Cargo.lock");
    let locked = std::fs::read(&lock);
    // Commands from tables run in a scratch directory, which is removed afterwards.
    let scratch = target.join("guide");
    let _ = std::fs::create_dir_all(&scratch);
    let mut at = root.to_path_buf();
    let mut made: Vec<PathBuf> = Vec::new();
    let steps = steps(&text);
    let mut passed = !steps.is_empty();
    let mut written: Vec<PathBuf> = Vec::new();
    for DocumentedCommand { command, expected, in_table } in &steps {
        println!("$ {command}");
        if let Some(folder) = command.strip_prefix("cd ") {
            at = at.join(folder);
            continue;
        }
        if let Some(language) = missing_language(command) {
            println!("skipped: there is no {language} here");
            continue;
        }
        if let Some((_, file)) = command.split_once(" >") {
            written.push(at.join(file));
        }
        if let Some(name) = command.strip_prefix("cargo xtask new-protocol ") {
            made.push(root.join("examples").join(name));
        }
        let (line, folder) = match in_table {
            true => (format!("{command}{TABLE_FLAGS}"), &scratch),
            false => (command.to_string(), &at),
        };
        let mut run = Command::new("bash");
        let ran = run.args(["-c", &line]).current_dir(folder).env("PATH", &path).output();
        let printed = match &ran {
            Ok(ran) => String::from_utf8_lossy(&ran.stdout).into_owned(),
            Err(error) => error.to_string(),
        };
        // A violation is a valid result, but a usage error is not. Only a command from a table may
        // exhaust its budget.
        let is_verdict = |code: i32| matches!(code, 0 | 10..=12) || *in_table && code == 20;
        let has_verdict = ran.as_ref().is_ok_and(|ran| ran.status.code().is_some_and(is_verdict));
        let missing = missing(expected, &printed);
        if !has_verdict || missing.is_some() {
            passed = false;
            let stderr = ran.map(|ran| String::from_utf8_lossy(&ran.stderr).into_owned());
            println!("{printed}{}", stderr.unwrap_or_default());
            println!("not as the guide says: {}", missing.unwrap_or("it fails"));
        }
    }
    made.push(scratch);
    made.iter().for_each(|folder| drop(std::fs::remove_dir_all(folder)));
    written.iter().for_each(|file| drop(std::fs::remove_file(file)));
    if let Ok(locked) = locked {
        let _ = std::fs::write(&lock, locked);
    }
    println!("{page}: {} steps, {}", steps.len(), if passed { "as it says" } else { "some wrong" });
    passed
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "Try:\n\n```text\n$ one -x\nshown\n\n  more\n$ two\n```\n\n\
         ```rust\n$ no\n```\n\
         | `quorate run om` | one |\n| `quorate up raft` | two |\n";

    #[test]
    fn steps_are_read_with_what_they_show() {
        let step = |command, expected, in_table| DocumentedCommand { command, expected, in_table };
        let one = step("one -x", vec!["shown", "  more"], false);
        let in_table = step("quorate run om", Vec::new(), true);
        assert_eq!(steps(TEXT), [one, step("two", Vec::new(), false), in_table]);
    }

    #[test]
    fn lines_are_looked_for_in_order() {
        assert_eq!(missing(&["a", "c"], "a\nb\nc \n"), None);
        assert_eq!(missing(&["c", "a"], "a\nb\nc\n"), Some("a"));
    }
}
