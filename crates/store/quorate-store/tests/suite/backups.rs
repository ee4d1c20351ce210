//! Tests `backup` and `restore` with real processes.

use std::fs;
use std::path::Path;

use crate::cluster_end_to_end::{TestCluster, etcdctl};
use crate::program::run_args as run;

/// A cluster restored from a backup has the backup's keys. A client that saw the revision of a
/// write made after the backup gets a compaction error from it.
#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl"]
fn restored_group_continues_from_a_backup() {
    let folder = tempfile::tempdir().expect("there is room");
    let at = |name: &str| folder.path().join(name).display().to_string();
    let (file, new) = (at("store.db"), at("new"));
    let group = TestCluster::start("up raft --nodes 3", &folder.path().join("old"));
    let client = group.processes[0].2.clone();
    etcdctl(&group, &["put", "greeting", "hello"]);
    etcdctl(&group, &["put", "greeting", "again"]);
    let saved = run(&["backup", "--from", &client, &file]);
    assert_eq!(saved.out, format!("{file} has 1 key at revision 3\n"), "{}", saved.err);
    etcdctl(&group, &["put", "late", "x"]);
    drop(group);
    let restored = run(&["restore", &file, "--data", &new]);
    assert_eq!(restored.code, 0, "{}", restored.err);
    assert!(restored.out.contains("It lacks all writes after revision 3."), "{}", restored.out);
    let group = TestCluster::start("up raft --nodes 3", Path::new(&new));
    let got = etcdctl(&group, &["get", "greeting", "--print-value-only"]);
    assert_eq!(got, "again\n");
    let watch = std::process::Command::new("etcdctl")
        .env("ETCDCTL_API", "3")
        .args(["--endpoints", &group.processes[0].2, "watch", "late", "--rev=5"])
        .output()
        .expect("it is there");
    let message = String::from_utf8_lossy(&watch.stderr).into_owned();
    assert!(message.contains("required revision has been compacted"), "{message}");
    assert_eq!(run(&["restore", &file, "--data", &new]).code, 2, "the folder is taken");
    // Without its hash, the backup looks like the database of an etcd whose log is gone.
    let (bytes, snap) =
        (fs::read(&file).expect("it is there"), folder.path().join("etcd/member/snap"));
    let bare = &bytes[..bytes.len() - 32];
    fs::create_dir_all(&snap)
        .and_then(|()| fs::write(snap.join("db"), bare))
        .expect("there is room");
    assert_eq!(run(&["restore", &at("etcd"), "--data", &at("second")]).code, 3);
    let restored = run(&["restore", &at("etcd"), "--data", &at("second"), "--skip-hash-check"]);
    assert!(restored.code == 0 && restored.out.contains("has no hash"), "{}", restored.err);
    fs::write(&file, [bare, &[0; 32]].concat()).expect("there is room");
    assert!(run(&["restore", &file, "--data", &at("third")]).err.contains("--skip-hash-check"));
    assert_eq!(run(&["restore", &file, "--data", &at("third"), "--skip-hash-check"]).code, 0);
}

#[test]
fn a_damaged_backup_leaves_nothing_behind() {
    let folder = tempfile::tempdir().expect("there is room");
    let at = |name: &str| folder.path().join(name).display().to_string();
    let (file, new) = (at("store.db"), at("new"));
    for (bytes, message) in [(&b"text"[..], "it is not a backup"), (&[], "it is not a backup")] {
        fs::write(&file, bytes).expect("there is room");
        let refused = run(&["restore", &file, "--data", &new]);
        assert_eq!(refused.code, 3, "{}", refused.err);
        assert!(refused.err.contains(message), "{}", refused.err);
    }
    let nobody = run(&["backup", "--from", "127.0.0.1:1", &at("other.db")]);
    assert!(nobody.code != 0 && nobody.err.contains("does not answer"), "{}", nobody.err);
    let left = fs::read_dir(folder.path()).expect("it is there").count();
    assert_eq!(left, 1, "only the file that was there before");
}
