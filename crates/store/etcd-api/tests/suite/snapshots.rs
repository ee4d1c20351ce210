//! Tests snapshot compatibility in both directions: etcd restores this store's, and this store
//! loads etcd's.

use std::fs::{self, File};
use std::path::Path;

use quorate_etcd_api::backup::{Error, Integrity, SkippedChecks, load, load_from};
use serde_json::Value as Json;

use crate::etcd::EtcdProcess;
use crate::etcdctl::{etcdctl, host_port};
use crate::local::{InjectedReplicaFaults, TestServer};

/// Applies the same puts, deletions, compaction, lease and users to any server. It writes 300 keys,
/// so that the database spans several pages.
fn fill(url: &str) {
    for at in 0..12 {
        let key = |one| 100 + 5 * one + at % 5;
        let puts: Vec<String> = (0..60).map(|one| format!("put k{} {at}\n", key(one))).collect();
        etcdctl(url, "txn -i", &format!("\n{}\n\n", puts.concat()));
    }
    let large = "x".repeat(200_000);
    for (args, input) in [
        ("lease grant 1000", ""),
        ("put large", large.as_str()),
        ("del k110", ""),
        ("del k3 --prefix", ""),
        ("put k110 again", ""),
        ("compaction 12", ""),
        ("del k111", ""),
        ("user add ann:hers", ""),
        ("role add orders", ""),
        ("role grant-permission orders readwrite orders/ --prefix=true", ""),
        ("user grant-role ann orders", ""),
    ] {
        let output = etcdctl(url, args, input);
        assert_eq!(output.stderr, "", "etcdctl {args}");
    }
}

/// Returns a server's revision, hash, compaction revision, keys, leases and users.
fn store_summary(url: &str) -> Vec<String> {
    let ask = |args| etcdctl(url, args, "").out;
    let hash: Json = serde_json::from_str(&ask("endpoint hashkv -w json")).expect("it is JSON");
    let hash = &hash[0]["HashKV"];
    let number = |of: &Json| of.to_string();
    vec![
        number(&hash["header"]["revision"]),
        number(&hash["hash"]),
        number(&hash["compact_revision"]),
        ask("get --prefix k --print-value-only=false"),
        ask("get k110 --rev=14"),
        ask("lease list"),
        ask("user get ann"),
        ask("role get orders"),
    ]
}

fn save(url: &str, to: &Path) {
    let args = format!("snapshot save {}", to.display());
    let output = etcdctl(url, &args, "");
    assert_eq!(output.out, format!("Snapshot saved at {}\n", to.display()), "{output:?}");
}

/// etcdctl accepts our snapshot, and a real etcd restored from it gives the same responses.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcd, etcdctl, etcdutl"]
async fn etcd_restores_our_snapshot() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let url = host_port(&running.url);
    fill(url);
    let dir = tempfile::tempdir().expect("a folder");
    let file = dir.path().join("ours.db");
    save(url, &file);
    let args = format!("snapshot status {}", file.display());
    let status = etcdctl(url, &args, "");
    assert!(status.out.contains(", 18, "), "the revision is not there: {status:?}");
    let restored = |data: &Path| {
        let mut restore = std::process::Command::new("etcdutl");
        restore.args(["snapshot", "restore"]).arg(&file).arg("--data-dir").arg(data);
        let output = restore.output().expect("etcdutl is installed");
        assert!(output.status.success(), "{output:?}");
    };
    let etcd = EtcdProcess::start_with(restored).await.expect("etcd is installed");
    assert_eq!(store_summary(host_port(&etcd.url)), store_summary(url));
    // etcd must be able to modify the database, which merges and splits pages.
    for args in ["del k --prefix", "compaction 19", "put a b"] {
        assert_eq!(etcdctl(host_port(&etcd.url), args, "").stderr, "");
    }
    etcdctl(host_port(&etcd.url), "defrag", "");
    // Ann has kept her password.
    for args in ["user add root:its", "auth enable", "--user ann:hers put orders/1 new"] {
        assert_eq!(etcdctl(host_port(&etcd.url), args, "").stderr, "");
    }
    let args = "--user root:its get a";
    assert_eq!(etcdctl(host_port(&etcd.url), args, "").out, "a\nb\n");
    running.stop().await;
}

/// A store loaded from etcd's snapshot has the same revision, hash, leases and users.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcd, etcdctl"]
async fn a_snapshot_of_etcd_is_read() {
    let etcd = EtcdProcess::start().await.expect("etcd is installed");
    let url = host_port(&etcd.url);
    fill(url);
    let dir = tempfile::tempdir().expect("a folder");
    let file = dir.path().join("theirs.db");
    save(url, &file);
    let store = load(File::open(&file).expect("it is there")).expect("etcd wrote it");
    let [revision, hash, compacted, ..] = &store_summary(url)[..] else { panic!("it says that") };
    assert_eq!(store.revision().to_string(), *revision);
    assert_eq!(store.hash(0).expect("it can be read").to_string(), *hash);
    assert_eq!(store.compacted().expect("it was").to_string(), *compacted);
    assert_eq!((store.leases().count(), store.users().is_enabled()), (1, false));
    let ann = store.users().user("ann").expect("she is there");
    assert!(ann.roles.contains("orders") && ann.password.0.starts_with(b"$2a$"));
    assert_eq!(store.users().role("orders").map(std::collections::BTreeMap::len), Some(1));
    // A bare database has no trailing hash, which `load` requires.
    let copy = fs::read(&file).expect("it is there");
    fs::write(&file, &copy[..copy.len() - 32]).expect("there is room");
    let error = load(File::open(&file).expect("it is there")).expect_err("it has no hash");
    assert!(matches!(error, quorate_etcd_api::backup::Error::HashMismatch), "{error}");
}

/// The data directory of a killed etcd holds the store as of its last backend commit.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcd, etcdctl"]
async fn data_directory_of_a_killed_etcd_is_read() {
    let mut etcd = EtcdProcess::start().await.expect("etcd is installed");
    let (url, data) = (host_port(&etcd.url).to_owned(), etcd.folder.path().join("data"));
    fill(&url);
    // A physical compaction returns once it, and everything before it, is committed to the file.
    assert_eq!(etcdctl(&url, "compaction 15 --physical", "").stderr, "");
    let [revision, hash, ..] = &store_summary(&url)[..] else { panic!("it says that") };
    assert!(matches!(
        load_from(&data, SkippedChecks::default(), &Default::default()),
        Err(Error::InUse)
    ));
    etcd.kill();
    for path in [data.join("member/snap/db"), data.join("member"), data] {
        let (database, integrity) =
            load_from(&path, SkippedChecks::default(), &Default::default()).expect("etcd wrote it");
        let store = database.store;
        assert_eq!((integrity, store.compacted()), (Integrity::LogApplied, Some(15)));
        assert_eq!(store.revision().to_string(), *revision);
        assert_eq!(store.hash(0).expect("it can be read").to_string(), *hash);
        assert!(store.leases().count() == 1 && store.users().user("ann").is_some());
    }
}
