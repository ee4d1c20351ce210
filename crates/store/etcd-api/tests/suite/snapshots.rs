//! Snapshots: ours in etcd, and etcd's here.

use std::fs::{self, File};
use std::path::Path;

use quorate_backup::{Checksum, Error, load, load_from};
use serde_json::Value as Json;

use crate::etcd::Etcd;
use crate::etcdctl::{etcdctl, place};
use crate::local::{Running, Trouble};

/// Puts, removes, compacts and grants leases, the same at each server: with 300 keys, so that there
/// are more pages than one.
fn fill(url: &str) {
    for at in 0..12 {
        let key = |one| 100 + 5 * one + at % 5;
        let puts: Vec<String> = (0..60).map(|one| format!("put k{} {at}\n", key(one))).collect();
        etcdctl(url, "txn -i", &format!("\n{}\n\n", puts.concat()));
    }
    let large = "x".repeat(200_000);
    for (words, input) in [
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
        let said = etcdctl(url, words, input);
        assert_eq!(said.complaint, "", "etcdctl {words}");
    }
}

/// What a server answers about all that it has: revision, hash, compaction, keys and leases.
fn told(url: &str) -> Vec<String> {
    let ask = |words| etcdctl(url, words, "").out;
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
    let words = format!("snapshot save {}", to.display());
    let said = etcdctl(url, &words, "");
    assert_eq!(said.out, format!("Snapshot saved at {}\n", to.display()), "{said:?}");
}

/// etcdctl checks a snapshot of ours, and a real etcd that begins with it answers the same.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcd, etcdctl, etcdutl"]
async fn etcd_goes_on_from_a_snapshot_of_ours() {
    let running = Running::start(Trouble::default()).await;
    let url = place(&running.url);
    fill(url);
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("ours.db");
    save(url, &file);
    let words = format!("snapshot status {}", file.display());
    let status = etcdctl(url, &words, "");
    assert!(status.out.contains(", 18, "), "the revision is not there: {status:?}");
    let restored = |data: &Path| {
        let mut restore = std::process::Command::new("etcdutl");
        restore.args(["snapshot", "restore"]).arg(&file).arg("--data-dir").arg(data);
        let said = restore.output().expect("etcdutl is installed");
        assert!(said.status.success(), "{said:?}");
    };
    let etcd = Etcd::start_with(restored).await.expect("etcd is installed");
    assert_eq!(told(place(&etcd.url)), told(url));
    // It can change what it has: pages are merged and split.
    for words in ["del k --prefix", "compaction 19", "put a b"] {
        assert_eq!(etcdctl(place(&etcd.url), words, "").complaint, "");
    }
    etcdctl(place(&etcd.url), "defrag", "");
    // Ann has kept her password.
    for words in ["user add root:its", "auth enable", "--user ann:hers put orders/1 new"] {
        assert_eq!(etcdctl(place(&etcd.url), words, "").complaint, "");
    }
    let words = "--user root:its get a";
    assert_eq!(etcdctl(place(&etcd.url), words, "").out, "a\nb\n");
    running.stop().await;
}

/// A store that is read from etcd's snapshot has the same hash, and answers the same.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcd, etcdctl"]
async fn a_snapshot_of_etcd_is_read() {
    let etcd = Etcd::start().await.expect("etcd is installed");
    let url = place(&etcd.url);
    fill(url);
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("theirs.db");
    save(url, &file);
    let store = load(File::open(&file).expect("it is there")).expect("etcd wrote it");
    let [revision, hash, compacted, ..] = &told(url)[..] else { panic!("it says that") };
    assert_eq!(store.revision().to_string(), *revision);
    assert_eq!(store.hash(0).expect("it can be read").to_string(), *hash);
    assert_eq!(store.compacted().expect("it was").to_string(), *compacted);
    assert_eq!((store.leases().count(), store.users().is_enabled()), (1, false));
    let ann = store.users().user("ann").expect("she is there");
    assert!(ann.roles.contains("orders") && ann.password.0.starts_with(b"$2a$"));
    assert_eq!(store.users().role("orders").map(std::collections::BTreeMap::len), Some(1));
    // The database itself has no hash at its end.
    let copy = fs::read(&file).expect("it is there");
    fs::write(&file, &copy[..copy.len() - 32]).expect("there is room");
    let error = load(File::open(&file).expect("it is there")).expect_err("it has no hash");
    assert!(matches!(error, quorate_backup::Error::Hash), "{error}");
}

/// The data folder of an etcd that was killed has the store as of its last commit.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcd, etcdctl"]
async fn the_folder_of_a_killed_etcd_is_read() {
    let mut etcd = Etcd::start().await.expect("etcd is installed");
    let (url, data) = (place(&etcd.url).to_owned(), etcd.folder.path().join("data"));
    fill(&url);
    // It returns once the compaction is committed to the file, and with it all that was before.
    assert_eq!(etcdctl(&url, "compaction 15 --physical", "").complaint, "");
    let [revision, hash, ..] = &told(&url)[..] else { panic!("it says that") };
    assert!(matches!(load_from(&data, false), Err(Error::InUse)));
    etcd.kill();
    for path in [data.join("member/snap/db"), data.join("member"), data] {
        let (store, checksum) = load_from(&path, false).expect("etcd wrote it");
        assert_eq!((checksum, store.compacted()), (Checksum::Missing, Some(15)));
        assert_eq!(store.revision().to_string(), *revision);
        assert_eq!(store.hash(0).expect("it can be read").to_string(), *hash);
        assert!(store.leases().count() == 1 && store.users().user("ann").is_some());
    }
}
