//! Runs the checker's tests on recorded traces of correct runs of etcd-io/raft.

use std::fs;
use std::path::{Path, PathBuf};

use crate::trace::EtcdRaftTrace;
use crate::{mutations, no_false_alarms};

/// Loads the recorded traces, which live outside the repository. `QUORATE_TRACES` overrides their
/// directory.
fn traces() -> Vec<EtcdRaftTrace> {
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
        EtcdRaftTrace::new(file.display().to_string(), fs::read(file).expect("it can be read"))
    };
    files.iter().map(read).collect()
}

#[test]
#[ignore = "needs recorded traces"]
fn recorded_runs_pass_all_checks() {
    let traces = traces();
    no_false_alarms::check_whole(&traces);
    no_false_alarms::check_several_files(&traces);
    no_false_alarms::check_parts(&traces);
    mutations::check_damage(&traces, 11);
    mutations::check_majorities(&traces);
    mutations::check_election_restriction(&traces);
}

#[test]
#[ignore = "slow: some 70,000 damaged runs, made from recorded ones; needs recorded traces"]
fn every_mutation_is_detected_at_every_site() {
    mutations::check_damage(&traces(), 1);
}
