//! `cargo xtask guide`: runs every command of the guides, and compares what they print.
//!
//! A line after `$ ` in a block of text is run whole, and prints the lines that follow it. A
//! command in the first cell of a table is run for a second: that shows whether it is accepted.

use std::path::{Path, PathBuf};
use std::process::Command;

/// The guides, in the order in which they are run.
const PAGES: [&str; 7] = [
    "README.md",
    "docs/students.md",
    "docs/designers.md",
    "docs/operators.md",
    "docs/testers.md",
    "docs/implementers.md",
    "docs/embedded.md",
];

/// Languages that a page may use, and a machine may lack: their commands are left out there.
const OPTIONAL: [&str; 2] = ["python3", "go"];

/// The options with which a command of a table is run.
const BRIEFLY: &str = " --budget 1s -q";

/// A command of the guide, and the lines that it shows of what is printed.
#[derive(Debug, PartialEq, Eq)]
struct Step<'t> {
    command: &'t str,
    shown: Vec<&'t str>,
    /// True if it stands in a table.
    listed: bool,
}

/// The steps: in blocks of text, a line after `$ ` and those that follow it.
fn steps(text: &str) -> Vec<Step<'_>> {
    let mut all: Vec<Step<'_>> = Vec::new();
    let blocks = text.split("\n```").skip(1).step_by(2);
    for block in blocks.filter_map(|block| block.strip_prefix("text\n")) {
        let mut open = false;
        for line in block.lines() {
            match (line.strip_prefix("$ "), all.last_mut()) {
                (Some(command), _) => {
                    open = true;
                    all.push(Step { command, shown: Vec::new(), listed: false });
                }
                (None, Some(step)) if open && !line.trim().is_empty() => step.shown.push(line),
                _ => {}
            }
        }
    }
    // Only these take a budget; the others start something, or are run elsewhere.
    let verbs = ["run", "check", "sweep", "prove"];
    let asks = |command: &&str| {
        let verb = command.strip_prefix("quorate ").and_then(|rest| rest.split(' ').next());
        verb.is_some_and(|verb| verbs.contains(&verb))
    };
    let cells = text.lines().filter_map(|line| line.strip_prefix("| `")?.split('`').next());
    all.extend(cells.filter(asks).map(|command| Step { command, shown: Vec::new(), listed: true }));
    all
}

/// The language that a command needs and this machine lacks.
fn lacks(command: &str) -> Option<&'static str> {
    let word = command.split(' ').next()?;
    let language = OPTIONAL.into_iter().find(|language| *language == word)?;
    let paths = std::env::var_os("PATH")?;
    let there = std::env::split_paths(&paths).any(|folder| folder.join(language).is_file());
    (!there).then_some(language)
}

/// The first line that should be in the text, after the one before it, and is not.
fn missing<'t>(shown: &[&'t str], printed: &str) -> Option<&'t str> {
    let mut printed = printed.lines();
    let bare = |line: &str| line.trim_end().to_owned();
    shown.iter().copied().find(|line| !printed.any(|other| bare(other) == bare(line)))
}

/// Runs every command of the guides; true if all do what the guides say.
pub(crate) fn follow(root: &Path) -> bool {
    PAGES.map(|page| follow_page(root, page)).into_iter().all(|right| right)
}

/// Runs every command of a page, in the folders that it goes to.
///
/// What the page makes in `examples` is removed again, and what it writes with `>`.
fn follow_page(root: &Path, page: &str) -> bool {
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
    // A package that comes and goes also changes the lock file.
    let lock = root.join("Cargo.lock");
    let locked = std::fs::read(&lock);
    // What a page writes goes into a folder that is removed.
    let scratch = target.join("guide");
    let _ = std::fs::create_dir_all(&scratch);
    let mut at = root.to_path_buf();
    let mut made: Vec<PathBuf> = Vec::new();
    let steps = steps(&text);
    let mut right = !steps.is_empty();
    let mut written: Vec<PathBuf> = Vec::new();
    for Step { command, shown, listed } in &steps {
        println!("$ {command}");
        if let Some(folder) = command.strip_prefix("cd ") {
            at = at.join(folder);
            continue;
        }
        if let Some(language) = lacks(command) {
            println!("skipped: there is no {language} here");
            continue;
        }
        if let Some((_, file)) = command.split_once(" >") {
            written.push(at.join(file));
        }
        if let Some(name) = command.strip_prefix("cargo xtask new-protocol ") {
            made.push(root.join("examples").join(name));
        }
        let (line, folder) = match listed {
            true => (format!("{command}{BRIEFLY}"), &scratch),
            false => (command.to_string(), &at),
        };
        let mut run = Command::new("bash");
        let ran = run.args(["-c", &line]).current_dir(folder).env("PATH", &path).output();
        let printed = match &ran {
            Ok(ran) => String::from_utf8_lossy(&ran.stdout).into_owned(),
            Err(error) => error.to_string(),
        };
        // A violation is an answer too; a mistake is none. Only a table's command may run out of
        // time.
        let answers = |code: i32| matches!(code, 0 | 10..=12) || *listed && code == 20;
        let answered = ran.as_ref().is_ok_and(|ran| ran.status.code().is_some_and(answers));
        let missing = missing(shown, &printed);
        if !answered || missing.is_some() {
            right = false;
            let said = ran.map(|ran| String::from_utf8_lossy(&ran.stderr).into_owned());
            println!("{printed}{}", said.unwrap_or_default());
            println!("not as the guide says: {}", missing.unwrap_or("it fails"));
        }
    }
    made.push(scratch);
    made.iter().for_each(|folder| drop(std::fs::remove_dir_all(folder)));
    written.iter().for_each(|file| drop(std::fs::remove_file(file)));
    if let Ok(locked) = locked {
        let _ = std::fs::write(&lock, locked);
    }
    println!("{page}: {} steps, {}", steps.len(), if right { "as it says" } else { "some wrong" });
    right
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "Try:\n\n```text\n$ one -x\nshown\n\n  more\n$ two\n```\n\n\
         ```rust\n$ no\n```\n\
         | `quorate run om` | one |\n| `quorate up raft` | two |\n";

    #[test]
    fn steps_are_read_with_what_they_show() {
        let step = |command, shown, listed| Step { command, shown, listed };
        let one = step("one -x", vec!["shown", "  more"], false);
        let listed = step("quorate run om", Vec::new(), true);
        assert_eq!(steps(TEXT), [one, step("two", Vec::new(), false), listed]);
    }

    #[test]
    fn lines_are_looked_for_in_order() {
        assert_eq!(missing(&["a", "c"], "a\nb\nc \n"), None);
        assert_eq!(missing(&["c", "a"], "a\nb\nc\n"), Some("a"));
    }
}
