//! Recorded runs of etcd-io/raft. All are correct.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{Cursor, Read};
use std::path::{Path, PathBuf};

use flate2::read::GzDecoder;
use quorate_raft_trace::{Checker, Outcome, Source, Summary, judge};

/// The recorded runs, which are kept outside the repository. `QUORATE_TRACES` names another
/// folder.
pub(crate) fn files() -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let other = std::env::var_os("QUORATE_TRACES").map(PathBuf::from);
    let folder = other.unwrap_or_else(|| root.join("../../../shared/data/traces"));
    assert!(folder.is_dir(), "there is no {}", folder.display());
    let files = fs::read_dir(&folder).expect("the folder can be read");
    let mut files: Vec<PathBuf> = files.map(|file| file.expect("an entry").path()).collect();
    let is_log = |file: &PathBuf| {
        file.extension().is_some_and(|ending| ending == "gz" || ending == "ndjson")
    };
    files.retain(is_log);
    files.sort();
    assert!(!files.is_empty(), "{} has no log", folder.display());
    files
}

/// A log as text.
pub(crate) fn text(path: &Path) -> String {
    let mut text = String::new();
    let file = File::open(path).expect("a file");
    let read = match path.extension().is_some_and(|ending| ending == "gz") {
        true => GzDecoder::new(file).read_to_string(&mut text),
        false => { file }.read_to_string(&mut text),
    };
    read.expect("it can be read");
    text
}

/// The node of each line, with the line.
fn nodes(text: &str) -> Vec<(String, &str)> {
    let node = |line: &str| {
        let rest = line.split_once("\"nid\":\"").map_or("", |(_, rest)| rest);
        rest.split('"').next().unwrap_or_default().to_string()
    };
    text.lines().map(|line| (node(line), line)).collect()
}

/// Judges logs of the same run, of which each is correct as far as it goes.
fn expect_no_alarm(what: &str, path: &Path, logs: Vec<String>) -> Summary {
    let source = |(at, log): (usize, String)| Source::new(Cursor::new(log), at as u16);
    let sources = logs.into_iter().enumerate().map(source).collect::<Result<Vec<_>, _>>();
    let mut checker = Checker::default();
    match judge(&mut checker, &mut sources.expect("they can be read")) {
        Ok(Outcome::Follows(summary)) => summary,
        Ok(Outcome::Departs(found)) => {
            panic!("{what} of {}: {:?} {}", path.display(), found.event.line, found.says)
        }
        Err(bad) => panic!("{what} of {}: {bad}", path.display()),
    }
}

#[test]
#[ignore = "needs recorded traces"]
fn a_run_may_be_in_several_files() {
    for path in files() {
        let text = text(&path);
        let mut logs: BTreeMap<String, String> = BTreeMap::new();
        for (node, line) in nodes(&text) {
            logs.entry(node).or_default().extend([line, "\n"]);
        }
        for logs in [logs.values().cloned().collect(), logs.into_values().rev().collect()] {
            let summary = expect_no_alarm("the files", &path, logs);
            assert_eq!(summary.unsent, 0, "{}", path.display());
        }
    }
}

#[test]
#[ignore = "needs recorded traces"]
fn what_a_log_lacks_raises_no_alarm() {
    for path in files() {
        let text = text(&path);
        let nodes = nodes(&text);
        let log = |keep: &dyn Fn(usize, &str) -> bool| -> Vec<String> {
            let lines = nodes.iter().enumerate().filter(|(at, (node, _))| keep(*at, node));
            vec![lines.fold(String::new(), |text, (_, (_, line))| text + line + "\n")]
        };
        for node in ["1", "2", "3"] {
            expect_no_alarm("a part without a node", &path, log(&|_, one| one != node));
        }
        for part in 1..20 {
            let cut = nodes.len() * part / 20;
            expect_no_alarm("the rest", &path, log(&|at, _| at >= cut));
            expect_no_alarm(
                "a node that ends early",
                &path,
                log(&|at, one| at < cut || one != "2"),
            );
            expect_no_alarm(
                "a node that begins late",
                &path,
                log(&|at, one| at >= cut || one != "1"),
            );
        }
    }
}

#[test]
#[ignore = "needs recorded traces"]
fn correct_runs_raise_no_alarm() {
    for path in files() {
        let source = Source::new(File::open(&path).expect("a file"), 0).expect("it can be read");
        let mut checker = Checker::default();
        let outcome = judge(&mut checker, &mut [source]).expect("it is a log");
        match outcome {
            Outcome::Follows(summary) => assert_eq!(summary.unsent, 0, "{}", path.display()),
            Outcome::Departs(violation) => panic!("{}: {violation:#?}", path.display()),
        }
    }
}
