//! Checks that the documentation matches the source tree.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The maximum length of `ARCHITECTURE.md`, in lines.
const ARCHITECTURE_LINES_MAX: usize = 300;

pub(crate) fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

pub(crate) fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// Returns the sorted names of a directory's entries.
fn names(folder: &str) -> Vec<String> {
    let entries = fs::read_dir(root().join(folder)).expect("the folder can be read");
    let mut names: Vec<String> = entries
        .map(|entry| entry.expect("an entry can be read").file_name().to_string_lossy().into())
        .collect();
    names.sort();
    names
}

/// Returns the directories of the workspace's crates, except the examples.
fn crates() -> Vec<String> {
    let inside = |at: String| names(&at).into_iter().map(move |name| format!("{at}/{name}"));
    let is_crate = |at: &String| root().join(at).join("Cargo.toml").exists();
    let (crates, layers): (Vec<_>, Vec<_>) = inside("crates".into()).partition(is_crate);
    layers.into_iter().chain(["tools".into()]).flat_map(inside).chain(crates).collect()
}

/// Returns the repository paths that a document mentions in backticks.
fn paths(text: &str) -> impl Iterator<Item = &str> {
    let quoted = text.split('`').skip(1).step_by(2).filter_map(|words| words.split(' ').next());
    quoted.filter(|word| {
        ["crates/", "tools/", "docs/", ".ci/"].iter().any(|folder| word.starts_with(folder))
    })
}

#[test]
fn the_architecture_is_short() {
    let text = read("ARCHITECTURE.md");
    assert!(text.lines().count() <= ARCHITECTURE_LINES_MAX);
}

#[test]
fn every_path_that_a_document_names_exists() {
    let mut documents = vec!["ARCHITECTURE.md".to_owned(), "CONTRIBUTING.md".to_owned()];
    documents.extend(names("docs/decisions").iter().map(|name| format!("docs/decisions/{name}")));
    for document in documents {
        for path in paths(&read(&document)) {
            assert!(root().join(path).exists(), "{document} names {path}");
        }
    }
}

/// The book does not contain the decisions, so its reader could not follow such a citation.
#[test]
fn the_book_cites_no_decision() {
    let summary = read("docs/SUMMARY.md");
    let pages = summary.split("](").skip(1).filter_map(|rest| rest.split(')').next());
    for page in pages {
        let text = read(&format!("docs/{page}")).to_lowercase();
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        for citation in ["decision 00", "decisions 00", "decisions/"] {
            assert!(!text.contains(citation), "{page} cites a decision");
        }
    }
}

/// Returns true if a line installs the package `quorate` from a registry of Python packages.
fn installs_by_bare_name(line: &str) -> bool {
    let installers = ["pip install", "pip3 install", "pipx install", "pipx run", "uvx"];
    let others = ["uv add", "uv tool install", "poetry add"];
    let commands = installers.iter().chain(&others).flat_map(|start| line.split(start).skip(1));
    commands.filter_map(|rest| rest.split(['&', ';', '#', '`', '|']).next()).any(|arguments| {
        let mut words = arguments.split(|letter| " \"'=<>~[,".contains(letter));
        words.any(|word| word.trim_end_matches('.').eq_ignore_ascii_case("quorate"))
    })
}

/// That name belongs to an unrelated tool. The recipe for a nightly job once installed it.
#[test]
fn nothing_installs_the_python_package_of_another_project() {
    let command = |arguments| format!("- run: pip install {arguments} && quorate check");
    for arguments in ["quorate", "-U 'quorate>=1'", "pytest quorate[all]"] {
        assert!(installs_by_bare_name(&command(arguments)), "{arguments}");
    }
    for arguments in ["./python", "quorate_check-*.whl", "./quorate/python"] {
        assert!(!installs_by_bare_name(&command(arguments)), "{arguments}");
    }

    let mut git = Command::new("git");
    let found = git.args(["grep", "-Iin", "--untracked", "quorate"]).current_dir(root()).output();
    let found = found.expect("git can be started");
    assert!(found.status.success(), "git cannot search the files of the project");
    for line in String::from_utf8_lossy(&found.stdout).lines() {
        assert!(!installs_by_bare_name(line), "{line}");
    }
}

#[test]
fn paths_are_found_between_back_quotes() {
    let text = "See `crates/a` and `b`, ```text\ncrates/c\n``` and `docs/d.md`.";
    assert_eq!(paths(text).collect::<Vec<_>>(), ["crates/a", "docs/d.md"]);
}

#[test]
fn decision_records_are_numbered_and_complete() {
    // A record goes with its feature, and the others keep their numbers.
    let mut names = names("docs/decisions");
    assert_eq!(names.pop().as_deref(), Some("README.md"));
    assert!(names.is_sorted_by(|a, b| a[..4] < b[..4]), "a number is there twice");
    for name in &names {
        let number = name.split('-').next().unwrap_or_default();
        assert!(number.len() == 4 && name.ends_with(".md"), "{name}");
        let text = read(&format!("docs/decisions/{name}"));
        assert!(text.starts_with(&format!("# {number}. ")), "{name}: title");
        for section in ["## Context", "## Decision", "## Rejected alternatives"] {
            assert!(text.contains(section), "{name}: {section}");
        }
    }
}

#[test]
fn guide_code_appears_in_an_example() {
    let words = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let example = |name| read(&format!("examples/{name}/src/main.rs"));
    let names = ["roll-call", "election", "mutex", "vote", "lease"];
    let examples = names.map(example);
    let guide = read("docs/tutorials/rust-protocol.md") + &read("docs/reference/rust-protocols.md");
    let blocks: Vec<&str> = guide.split("\n```").filter_map(|b| b.strip_prefix("rust\n")).collect();
    assert!(!blocks.is_empty());
    for block in blocks {
        assert!(examples.iter().any(|text| words(text).contains(&words(block))), "{block}");
    }
}

/// A library with `test = false` must contain no tests, because they would never run.
#[test]
fn libraries_without_a_test_harness_have_no_tests() {
    for name in crates() {
        if !read(&format!("{name}/Cargo.toml")).contains("[lib]\ntest = false") {
            continue;
        }
        let mut folders = vec![root().join(format!("{name}/src"))];
        while let Some(folder) = folders.pop() {
            for entry in fs::read_dir(folder).expect("the folder can be read") {
                let path = entry.expect("an entry can be read").path();
                if path.is_dir() {
                    folders.push(path);
                    continue;
                }
                let text = fs::read_to_string(&path).unwrap_or_default();
                assert!(!text.contains("#[test]"), "{} has a test", path.display());
            }
        }
    }
}

/// Checks that each code block of these guides that names a file after its language is an
/// excerpt of that file, with tabs expanded.
#[test]
fn quotes_in_guides_match_their_files() {
    let pages = ["record-a-history", "write-an-adapter", "maelstrom-nodes"];
    let page = pages.map(|name| read(&format!("docs/how-to/{name}.md"))).concat();
    let blocks = page.split("\n```").skip(1).step_by(2);
    let quotes = blocks.filter_map(|block| {
        let (first, quoted) = block.split_once('\n')?;
        Some((first.split_once(' ')?.1, quoted))
    });
    let quotes: Vec<(&str, &str)> = quotes.collect();
    assert_eq!(quotes.len(), 6);
    for (file, quoted) in quotes {
        assert!(read(file).replace('\t', "    ").contains(quoted), "not as in {file}");
    }
}
