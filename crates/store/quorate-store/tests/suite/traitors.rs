//! Tests of real processes on Simplex, of which one lies.

use std::path::Path;
use std::time::{Duration, Instant};

use crate::cluster_end_to_end::{TEST_TIMEOUT, TestCluster, etcdctl};
use crate::program::run_args;

fn text(path: &Path) -> String {
    path.display().to_string()
}

/// The traitor equivocates, asks to delete all keys, and changes its own store.
#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl"]
fn the_store_works_beside_the_worst_traitor_and_names_it() {
    let folder = tempfile::tempdir().expect("there is room");
    let (at, keys) = (text(folder.path()), text(&folder.path().join("signing-keys")));
    let group = TestCluster::start("up simplex --nodes 4 --traitor p2", folder.path());
    assert_eq!(group.processes.len(), 1, "only the gateway is offered to clients");
    assert_eq!(etcdctl(&group, &["put", "greeting", "hello"]), "OK\n");
    assert_eq!(etcdctl(&group, &["member", "list"]).lines().count(), 1);
    let (file, until) = (folder.path().join("p4/evidence/p2.json"), Instant::now() + TEST_TIMEOUT);
    while !file.exists() {
        assert!(Instant::now() < until, "the gateway has no evidence");
        std::thread::sleep(Duration::from_millis(50));
    }
    let status = run_args(&["status", &at, "--format", "json"]);
    let (code, status) = (status.code, status.json());
    let parts: Vec<_> = (0..5).map(|at| status["processes"][at]["part"].clone()).collect();
    assert_eq!((code, &parts[2]), (1, &"convicted".into()), "{status:#}");
    assert_eq!(parts.iter().filter(|part| **part == "convicted").count(), 1, "{status:#}");
    drop(group);

    let check = |file: &Path| run_args(&["evidence", &text(file), "--keys", &keys]);
    let checked = check(&file);
    assert!(checked.code == 0 && checked.out.starts_with("p2 is convicted"), "{checked:#?}");
    let slander = folder.path().join("p2/evidence/p0.json");
    let true_one = std::fs::read_to_string(&file).expect("it exists");
    std::fs::create_dir_all(folder.path().join("p2/evidence")).expect("there is room");
    std::fs::write(&slander, true_one.replace("\"p2\"", "\"p0\"")).expect("there is room");
    let checked = check(&slander);
    assert!(checked.code == 1 && checked.out.starts_with("nobody is convicted"), "{checked:#?}");
    assert_eq!(check(&folder.path().join("p0.toml")).code, 3);
    assert!(!run_args(&["status", &at]).out.contains("p0 is convicted"));

    let served = run_args(&["serve", "--config", &text(&folder.path().join("p2.toml"))]);
    assert!(served.code == 2 && served.err.contains("file of a traitor"), "{served:#?}");
    let group = TestCluster::start("up simplex", folder.path());
    assert_eq!(etcdctl(&group, &["get", "greeting", "--print-value-only"]), "hello\n");
    drop(group);

    // Under other rights, the log would give another store.
    let public = folder.path().join("signing-keys/public.toml");
    let limited = std::fs::read_to_string(&public).expect("it exists") + "users = [\"ann\"]\n";
    std::fs::write(&public, limited).expect("there is room");
    let served = run_args(&["gateway", "--config", &text(&folder.path().join("p4.toml"))]);
    assert!(served.code == 2 && served.err.contains("Put this file back"), "{served:#?}");

    // Without the keys, `status` could not tell the members, which may lie, from the gateways.
    std::fs::remove_file(&public).expect("it exists");
    let status = run_args(&["status", &at]);
    assert!(status.code == 2 && status.err.contains("public.toml"), "{status:#?}");
}
