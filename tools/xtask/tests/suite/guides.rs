//! Runs the commands of the guides with trycmd, after `cargo build --workspace --bins --tests`.
//!
//! A block `console` must print what it shows, where `...` stands for any lines. A block
//! `console,slow` runs only in a soak run, and `console,go` only if Go is installed.
//! A question in a table must get the verdict in the last cell of its row.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::docs::{read, root};

/// The questions in tables that take more than two seconds. They run with the blocks
/// `console,slow`.
const SLOW: [&str; 6] = [
    "check bracha -n 4",
    "check mmr -n 4 -f 1 --rounds 1 --inputs 0,0,1,0 --traitor p3 --require agreement",
    "check fab --mutant old-evidence",
    "check tendermint --mutant proposes-anything",
    "check ben-or --mutant common-coin",
    "sweep raft --links tcp",
];

/// Returns the question in a row of a table, and the pattern of its answer's first line. In the
/// verdict of the row, `…` stands for any text.
fn question_in(row: &str) -> Option<(&str, String)> {
    let (question, cells) = row.split_once("| `quorate ")?.1.split_once('`')?;
    // The other commands give no verdict, or need the reader's files.
    let (verb, _) = question.split_once(' ')?;
    if !["run", "check", "sweep", "prove"].contains(&verb) {
        return None;
    }
    let last = cells.strip_suffix("` |").and_then(|cells| cells.rsplit_once("| `"));
    let (_, verdict) = last.unwrap_or_else(|| panic!("`quorate {question}` has no verdict"));
    let words = ["proved", "no-violation", "holds", "violated: ", "impossible", "solvable"];
    assert!(words.iter().any(|word| verdict.starts_with(word)), "`{verdict}` is no verdict");
    // A violation may be marked as "(not promised here)".
    Some((question, verdict.replace("violated:", "violated[..]:").replace(" … ", "[..]") + "[..]"))
}

/// Returns the page as a transcript for this tier and this machine.
fn transcript(page: &str) -> String {
    let is_long = quorate_seeds::soak_seed().is_some();
    let mut text = read(page);
    assert!(text.contains("```console") || text.contains("| `quorate"), "{page} has no command");
    assert!(!text.contains("```text\n$ "), "{page} has a command outside a block `console`");
    let has_go = Command::new("go").arg("version").output().is_ok();
    for (block, runs) in [("```console,slow", is_long), ("```console,go", has_go)] {
        text = text.replace(block, if runs { "```console" } else { "```console,ignore" });
    }
    let asked: String = text
        .lines()
        .filter_map(question_in)
        .filter(|(question, _)| is_long || !SLOW.contains(question))
        .map(|(question, answer)| format!("$ quorate {question}\n{answer}\n...\n"))
        .collect();
    format!("{text}\n```console\n{asked}```\n")
}

/// Runs a page in a new folder, with `shell.sh` in the place of every program.
fn follow(page: &str) {
    let at = Path::new(env!("CARGO_TARGET_TMPDIR")).join("guides").join(page);
    let _ = fs::remove_dir_all(&at);
    fs::create_dir_all(at.join("bin")).expect("a folder can be made");
    let (text, cases) = (transcript(page), trycmd::TestCases::new());
    fs::write(at.join("page.md"), &text).expect("the folder can be written");
    let names = text.lines().filter_map(|line| line.strip_prefix("$ ")?.split(' ').next());
    for name in std::collections::BTreeSet::from_iter(names.chain(["quorate"])) {
        let (shell, link) = (root().join("tools/xtask/tests/shell.sh"), at.join("bin").join(name));
        std::os::unix::fs::symlink(shell, &link).expect("a link can be made");
        cases.register_bin(name, link);
    }
    let programs = Path::new(env!("CARGO_BIN_EXE_quorate-xtask")).with_file_name("");
    for (name, folder) in [("PROGRAMS", &programs), ("PROJECT", &root()), ("SCRATCH", &at)] {
        cases.env(name, folder.display().to_string());
    }
    cases.env("QUORATE_PROGRESS", "off").case(at.join("page.md")).run();
}

macro_rules! pages {
    ($($name:ident: $page:literal,)*) => {
        $(#[test]
        #[ignore = "needs the built programs, python3"]
        fn $name() {
            follow($page);
        })*
    };
}

// The pages that need the Python package are followed by python/tests/test_book.py.
pages! {
    installation: "docs/installation.md",
    rust_tutorial: "docs/tutorials/rust-protocol.md",
    bit_flips: "docs/how-to/bit-flips.md",
    byzantine_store: "docs/how-to/byzantine-store.md",
    go_libraries: "docs/how-to/go-libraries.md",
    library_tests: "docs/how-to/library-tests-and-coverage.md",
    maelstrom_nodes: "docs/how-to/maelstrom-nodes.md",
    operate_the_store: "docs/how-to/operate-the-store.md",
    record_a_history: "docs/how-to/record-a-history.md",
    sql_databases: "docs/how-to/sql-databases.md",
    teach_a_course: "docs/how-to/teach-a-course.md",
    unbounded_proofs: "docs/how-to/unbounded-proofs.md",
    write_an_adapter: "docs/how-to/write-an-adapter.md",
    commands: "docs/reference/commands.md",
    rust_protocols: "docs/reference/rust-protocols.md",
    verdicts: "docs/reference/verdicts.md",
}
