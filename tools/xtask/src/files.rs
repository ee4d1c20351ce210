//! Lists the project's files and selects the lint checks for each.

use std::path::Path;
use std::{fs, io};

use crate::finding::{LintFinding, LintFindingsByLine};
use crate::{source, text_lints};

/// The `no_std` crates, which may use no clock, thread, file, socket or other OS service.
const NO_STD_CRATES: &[&str] = &[
    "kernel",
    "problems",
    "threshold",
    "protocols",
    "semantics",
    "diagram",
    "trace",
    "ecc",
    "validator",
];

/// Returns the path and content of every hand-written Rust, Markdown and TOML file and of
/// `.ci/run`, sorted by path.
pub(crate) fn project_files(root: &Path) -> io::Result<Vec<(String, String)>> {
    let mut files = Vec::new();
    collect(root, "", &mut files)?;
    files.sort();
    Ok(files)
}

fn collect(folder: &Path, prefix: &str, files: &mut Vec<(String, String)>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        let path = format!("{prefix}{name}");
        let kind = entry.file_type()?;
        if kind.is_dir() && !matches!(name.as_str(), ".git" | "target" | "node_modules") {
            collect(&entry.path(), &format!("{path}/"), files)?;
        } else if kind.is_file() && is_hand_written(&path) {
            files.push((path, fs::read_to_string(entry.path())?));
        }
    }
    Ok(())
}

fn is_hand_written(path: &str) -> bool {
    // Generated files are exempt from the checks.
    !path.contains("/generated/") && [".rs", ".md", ".toml"].iter().any(|end| path.ends_with(end))
        || path == ".ci/run"
}

/// Returns whether a file holds expected test output, whose lines may be long.
fn is_golden(path: &str) -> bool {
    path.contains("golden") || path.contains("testdata") || path.contains("snapshots")
}

/// True if a file holds nothing but tests.
fn is_test(path: &str) -> bool {
    path.contains("/tests/") || path.ends_with("/tests.rs") || path.ends_with("_tests.rs")
}

/// Runs all applicable lint checks on one file and returns the violations.
pub(crate) fn check(path: &str, content: &str) -> Vec<LintFinding> {
    let mut found = text_lints::unfinished(content);
    found.extend(text_lints::tabs_and_emoji(content));
    if path.ends_with(".rs") {
        if !is_golden(path) {
            found.extend(text_lints::overlong_lines(content));
        }
        found.extend(check_source(path, content));
    }
    found.sort();
    found
        .into_iter()
        .map(|(line, what)| LintFinding { path: path.to_owned(), line, message: what })
        .collect()
}

/// The one file that may have unsafe code: it calls `malloc_trim` (decision 0043).
const UNSAFE_FILE: &str = "crates/store/server/src/heap_trim.rs";

fn check_source(path: &str, content: &str) -> LintFindingsByLine {
    let file = match syn::parse_file(content) {
        Ok(file) => file,
        Err(error) => return vec![(error.span().start().line, format!("unreadable: {error}"))],
    };
    let mut found = source::long_functions(&file);
    let banned = source::banned_everywhere(content).into_iter();
    found.extend(banned.filter(|(_, what)| (path, &**what) != (UNSAFE_FILE, "unsafe code")));
    let krate = path.strip_prefix("crates/").and_then(|rest| rest.split('/').nth(1));
    let in_src = path.contains("/src/") && !is_test(path);
    if in_src && krate.is_some_and(|name| NO_STD_CRATES.contains(&name)) {
        found.extend(source::banned_below_runtime(&file, content));
        if path.ends_with("/src/lib.rs") {
            found.extend(source::missing_no_std(&file));
        }
    }
    if in_src && krate == Some("protocols") {
        found.extend(source::names_engine(&file, content));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn messages(path: &str, content: &str) -> Vec<(usize, String)> {
        check(path, content).into_iter().map(|finding| (finding.line, finding.message)).collect()
    }

    #[test]
    fn generated_files_are_skipped() {
        assert!(is_hand_written("crates/store/etcd-api/src/proto.rs"));
        assert!(!is_hand_written("crates/store/etcd-api/src/generated/mvccpb.rs"));
    }

    #[test]
    fn no_std_crate_may_not_use_std() {
        let found = messages("crates/model/kernel/src/clock.rs", "use std::time::Instant;\n");
        assert_eq!(found.len(), 2, "{found:?}");
        assert!(messages("crates/quorate/src/clock.rs", "use std::time::Instant;\n").is_empty());
        assert!(
            messages("crates/model/kernel/tests/suite/main.rs", "use std::time::Instant;\n")
                .is_empty()
        );
    }

    #[test]
    fn no_std_crate_must_declare_it() {
        assert_eq!(messages("crates/model/trace/src/lib.rs", "//! Text.\n").len(), 1);
        assert!(messages("crates/model/trace/src/lib.rs", "//! Text.\n#![no_std]\n").is_empty());
        assert!(messages("crates/engines/checker/src/lib.rs", "//! Text.\n").is_empty());
    }

    #[test]
    fn a_protocol_may_not_name_the_engine() {
        let path = "crates/model/protocols/src/consensus/sly.rs";
        assert_eq!(messages(path, "use quorate_kernel::engine;\n").len(), 1);
        assert!(
            messages(
                "crates/engines/simulator/src/semantics/src/round.rs",
                "use quorate_kernel::engine;\n"
            )
            .is_empty()
        );
    }

    #[test]
    fn syntax_error_is_reported() {
        assert_eq!(messages("crates/quorate/src/main.rs", "fn main( {}\n").len(), 1);
    }

    #[test]
    fn golden_files_may_be_wide() {
        let wide = format!("// {}\n", "x".repeat(120));
        assert_eq!(messages("crates/quorate/src/main.rs", &wide).len(), 1);
        assert!(messages("crates/quorate/tests/golden/om.rs", &wide).is_empty());
    }

    #[test]
    fn project_files_exclude_the_target_directory() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let files = project_files(&root).expect("the project can be read");
        assert!(files.iter().any(|(path, _)| path == "crates/model/kernel/src/lib.rs"));
        assert!(files.iter().all(|(path, _)| !path.starts_with("target/")));
    }

    #[test]
    fn a_finding_is_shown_with_file_and_line() {
        let finding = LintFinding { path: "a.rs".into(), line: 3, message: "no".into() };
        assert_eq!(finding.to_string(), "a.rs:3: no");
    }
}
