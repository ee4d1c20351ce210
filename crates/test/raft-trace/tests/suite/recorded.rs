//! The same checks on recorded runs of etcd-io/raft. All are correct.

use std::fs;
use std::path::{Path, PathBuf};

use crate::trace::Trace;
use crate::{correct, damage};

/// The recorded runs, which are kept outside the repository. `QUORATE_TRACES` names another
/// folder.
fn traces() -> Vec<Trace> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let other = std::env::var_os("QUORATE_TRACES").map(PathBuf::from);
    let folder = other.unwrap_or_else(|| root.join("../../../../shared/data/traces"));
    assert!(folder.is_dir(), "there is no {}", folder.display());
    let files = fs::read_dir(&folder).expect("the folder can be read");
    let mut files: Vec<PathBuf> = files.map(|file| file.expect("an entry").path()).collect();
    let is_log = |file: &PathBuf| {
        file.extension().is_some_and(|ending| ending == "gz" || ending == "ndjson")
    };
    files.retain(is_log);
    files.sort();
    assert!(!files.is_empty(), "{} has no log", folder.display());
    let read = |file: &PathBuf| {
        Trace::new(file.display().to_string(), fs::read(file).expect("it can be read"))
    };
    files.iter().map(read).collect()
}

#[test]
#[ignore = "needs recorded traces"]
fn recorded_runs_pass_all_checks() {
    let traces = traces();
    correct::check_whole(&traces);
    correct::check_several_files(&traces);
    correct::check_parts(&traces);
    damage::check_damage(&traces, 11);
    damage::check_majorities(&traces);
    damage::check_election_restriction(&traces);
}

#[test]
#[ignore = "slow: some 70,000 damaged runs, made from recorded ones; needs recorded traces"]
fn each_damage_is_found_wherever_it_can_be() {
    damage::check_damage(&traces(), 1);
}
