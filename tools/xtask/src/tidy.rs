//! The few rules of the project that neither rustfmt, rustc nor Clippy checks.

use std::path::Path;
use std::process::Command;

use crate::cycles::ImportGraph;

/// The maximum width of a line of Rust, in characters. rustfmt leaves comments and macros wider.
const COLUMNS_MAX: usize = 100;

/// The markers of unfinished work, split in two so that this file passes the check.
const UNFINISHED_MARKERS: [&str; 2] = [concat!("TO", "DO"), concat!("FIX", "ME")];

/// The crates that may use no clock, thread, file, socket or hash map.
const NO_STD_CRATES: [&str; 6] =
    ["kernel", "problems", "threshold", "protocols", "diagram", "trace"];

/// Checks every Rust, Markdown and TOML file that Git does not ignore.
///
/// # Errors
/// Returns the findings, one on each line.
pub(crate) fn check_project(root: &Path) -> Result<String, String> {
    let mut git = Command::new("git");
    git.args(["ls-files", "-co", "--exclude-standard", "*.rs", "*.md", "*.toml", ".ci/run"]);
    let listed = git.current_dir(root).output().ok().filter(|listed| listed.status.success());
    let paths = listed.ok_or("git cannot list the files of the project")?.stdout;
    let paths = String::from_utf8_lossy(&paths);
    let (mut found, mut imports) = (Vec::new(), ImportGraph::default());
    for path in paths.lines().filter(|path| root.join(path).exists()) {
        let text = std::fs::read_to_string(root.join(path));
        let text = text.map_err(|error| format!("{path}: {error}"))?;
        found.extend(check(path, &text));
        imports.add_file(path, &text).map_err(|error| format!("{path}: {error}"))?;
    }
    found.extend(imports.cycles());
    if found.is_empty() { Ok("tidy: nothing to object to".into()) } else { Err(found.join("\n")) }
}

/// Returns the findings in one file.
fn check(path: &str, text: &str) -> Vec<String> {
    let is_in = |name: &str| path.contains(&format!("/{name}/src/"));
    let (is_rust, is_no_std) = (path.ends_with(".rs"), NO_STD_CRATES.into_iter().any(is_in));
    // These modules need a variable of the thread, and do without one where there is no `std`.
    let may_use_std = ["/kernel/src/opaque.rs", "/kernel/src/instant.rs", "/voting/dialogue.rs"]
        .iter()
        .any(|file| path.ends_with(file));
    let mut found = Vec::new();
    if is_no_std && path.ends_with("/lib.rs") && !text.contains("\n#![no_std]\n") {
        found.push(format!("{path}:1: this crate must say #![no_std]"));
    }
    let tests_start = text.lines().take_while(|line| *line != "mod tests {").count();
    for (number, line) in (1..).zip(text.lines()) {
        let has =
            |word| line.split(|c: char| !c.is_alphanumeric() && c != '_').any(|it| it == word);
        let is_code = is_rust && number <= tests_start && !line.trim_start().starts_with("//");
        let is_wide = line.chars().count() > COLUMNS_MAX && !is_one_string(line);
        let rules = [
            (UNFINISHED_MARKERS.into_iter().any(has), "finish it, or open an issue"),
            (line.contains(|c| c == '\t' || is_emoji(c)), "a tab or an emoji"),
            (is_rust && is_wide, "the line is too wide"),
            (is_code && is_no_std && has("std") && !may_use_std, "this crate must not use std"),
            (is_code && is_in("protocols") && has("engine"), "a protocol must not name `engine`"),
        ];
        let broken = rules.into_iter().filter(|(is_broken, _)| *is_broken);
        found.extend(broken.map(|(_, what)| format!("{path}:{number}: {what}")));
    }
    found
}

/// True if a line is `"..."`, or `name: "..."`, with at most punctuation after it. It may be
/// wide, because an unbroken message is easier to search for.
fn is_one_string(content: &str) -> bool {
    let trimmed = content.trim().trim_end_matches([',', ';', ')']);
    let (before, string) = match trimmed.find('"') {
        Some(at) => trimmed.split_at(at),
        None => return false,
    };
    let name = before.trim_end().trim_end_matches(':');
    let named = name.chars().all(|c| c.is_alphanumeric() || c == '_');
    let inner = string.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    named && inner.is_some_and(|inner| !inner.replace("\\\"", "").contains('"'))
}

/// Returns whether a character is rendered as an emoji by default.
fn is_emoji(c: char) -> bool {
    const SINGLE: &str = "\u{231a}\u{231b}\u{23f0}\u{23f3}\u{2614}\u{2615}\u{267f}\u{2693}\
        \u{26a1}\u{26aa}\u{26ab}\u{26bd}\u{26be}\u{26c4}\u{26c5}\u{26ce}\u{26d4}\u{26ea}\u{26f2}\
        \u{26f3}\u{26f5}\u{26fa}\u{26fd}\u{2705}\u{270a}\u{270b}\u{2728}\u{274c}\u{274e}\u{2753}\
        \u{2754}\u{2755}\u{2757}\u{2795}\u{2796}\u{2797}\u{27b0}\u{27bf}\u{2b1b}\u{2b1c}\u{2b50}\
        \u{2b55}\u{fe0f}";
    matches!(c, '\u{1f000}'..='\u{1faff}' | '\u{23e9}'..='\u{23ec}' | '\u{2648}'..='\u{2653}')
        || SINGLE.contains(c)
}

#[test]
fn each_rule_finds_its_lines_and_no_others() {
    let long = "word ".repeat(25);
    for (path, bad, good) in [
        ("a.md", UNFINISHED_MARKERS[0], "TODOS"),
        ("a.md", "\tb", &long),
        ("a.md", "\u{2705}", "≥ ⊥ → ✗ ✓ † × │"),
        ("a.rs", &"x".repeat(COLUMNS_MAX + 1), &"⊥".repeat(COLUMNS_MAX)),
        ("a.rs", &format!("f(\"a\", \"{long}\");"), &format!("text: \"{long}\",")),
        ("model/trace/src/lib.rs", "//! Text.\n", "//! Text.\n#![no_std]\n"),
        ("model/kernel/src/a.rs", "extern crate std;", "extern crate alloc;"),
        ("model/protocols/src/a.rs", "use quorate_kernel::engine;", "// An engine calls it."),
    ] {
        assert_eq!((check(path, bad).len(), check(path, good).len()), (1, 0), "{bad}");
    }
}
