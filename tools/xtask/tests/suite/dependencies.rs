//! Checks the manifests against the architecture's rules on which crate may depend on which.

use std::path::Path;

use cargo_metadata::{DependencyKind, MetadataCommand};

/// A dependency declared in a manifest: `from` depends on `to`.
#[derive(Clone, PartialEq, Eq, Debug)]
struct CrateDependency {
    from: String,
    to: String,
    internal: bool,
    kind: DependencyKind,
}

/// The crates that must stay small, each with its allowed workspace and third-party dependencies.
const RESTRICTED: &[(&str, &[&str], &[&str])] = &[
    ("derive", &[], &["proc-macro2", "quote", "syn"]),
    ("kernel", &["derive"], &[]),
    ("problems", &["kernel"], &[]),
    ("threshold", &["kernel", "problems"], &["serde"]),
    ("all-sizes", &["threshold"], &["serde"]),
    ("protocols", &["kernel", "problems", "threshold"], &[]),
    ("trace", &[], &["serde"]),
    ("diagram", &["trace"], &["serde", "serde_json"]),
    ("validator", &["trace"], &[]),
    ("ecc", &[], &["crc"]),
    ("semantics", &["ecc", "kernel", "problems", "trace"], &["rand_core", "rand_pcg"]),
    ("wal", &[], &["blake3", "crc32c", "rand_core", "rand_pcg"]),
    ("mvcc", &[], &["crc32c"]),
];

/// The crates that may use any third-party crate, each with its allowed workspace dependencies.
const WORKSPACE_RESTRICTED: &[(&str, &[&str])] = &[
    ("checker", &["kernel", "problems", "simulator", "trace", "semantics"]),
    ("simulator", &["kernel", "problems", "trace", "semantics"]),
    ("fuzzer", &["checker", "kernel", "simulator", "semantics"]),
    ("catalogue", &["checker", "kernel", "protocols", "simulator", "semantics", "threshold"]),
    (
        "reference",
        &["checker", "kernel", "problems", "simulator", "trace", "validator", "semantics"],
    ),
    ("history", &[]),
    ("prover", &["diagram"]),
    ("raft-trace", &[]),
    ("maelstrom", &["history"]),
    ("distributed-search", &["checker"]),
    ("testkit", &[]),
    ("cli", &[]),
    ("history-reference", &["history"]),
    (
        "test",
        &[
            "cli",
            "diagram",
            "history",
            "kernel",
            "maelstrom",
            "problems",
            "protocols",
            "raft-trace",
            "trace",
        ],
    ),
    ("store", &["backup", "cli", "etcd-api", "mvcc", "replication", "server", "wal"]),
    ("transport", &[]),
    ("backup", &["mvcc"]),
    ("etcd-api", &["backup", "mvcc"]),
    ("runtime", &["kernel", "simulator", "trace", "transport", "wal", "semantics"]),
    ("replication", &["kernel", "problems", "protocols"]),
    (
        "server",
        &[
            "kernel",
            "replication",
            "problems",
            "protocols",
            "runtime",
            "etcd-api",
            "mvcc",
            "wal",
            "transport",
        ],
    ),
];

/// The crates that may depend on anything.
const UNRESTRICTED: &[&str] = &["conformance", "quorate", "nemesis", "xtask"];

/// The crates that execute protocols. The kernel and the protocols may not depend on them, even in
/// tests.
const ENGINES: &[&str] = &["semantics", "checker", "simulator"];

/// Returns a crate's name without the `quorate-` prefix.
fn short(name: &str) -> &str {
    name.strip_prefix("quorate-").unwrap_or(name)
}

/// Returns a message if the dependency is forbidden.
fn violation(edge: &CrateDependency) -> Option<String> {
    let (from, to) = (short(&edge.from), short(&edge.to));
    let pure = matches!(from, "kernel" | "protocols");
    if edge.kind == DependencyKind::Development {
        let reaches = pure && edge.internal && ENGINES.contains(&to);
        return reaches.then(|| format!("the tests of {from} must not need the engine {to}"));
    }
    if UNRESTRICTED.contains(&from) {
        return None;
    }
    let bare = RESTRICTED.iter().find(|(name, ..)| *name == from);
    let free = WORKSPACE_RESTRICTED.iter().find(|(name, _)| *name == from);
    let allowed = match (bare, free) {
        (Some((_, inside, outside)), _) => {
            if edge.internal {
                inside.contains(&to)
            } else {
                outside.contains(&to)
            }
        }
        (None, Some((_, inside))) => !edge.internal || inside.contains(&to),
        (None, None) => return Some(format!("{from} has no line in the table of this test")),
    };
    (!allowed).then(|| format!("{from} must not depend on {to}"))
}

/// Returns the names of the workspace's crates and all their declared dependencies.
fn workspace() -> (Vec<String>, Vec<CrateDependency>) {
    let manifest = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../Cargo.toml");
    let mut metadata = MetadataCommand::new()
        .manifest_path(manifest)
        .no_deps()
        .exec()
        .expect("cargo can read its own workspace");
    // The examples stand for users' programs, so they are exempt.
    metadata.packages.retain(|package| package.name.starts_with("quorate"));
    let crates: Vec<String> = metadata.packages.iter().map(|p| p.name.to_string()).collect();
    let edges = metadata.packages.iter().flat_map(|package| {
        package.dependencies.iter().map(|dependency| CrateDependency {
            from: package.name.to_string(),
            to: dependency.name.clone(),
            internal: dependency.path.is_some(),
            kind: dependency.kind,
        })
    });
    (crates, edges.collect())
}

fn edge(from: &str, to: &str, internal: bool, kind: DependencyKind) -> CrateDependency {
    CrateDependency { from: format!("quorate-{from}"), to: to.into(), internal, kind }
}

#[test]
fn every_dependency_is_one_that_the_architecture_allows() {
    let (_, edges) = workspace();
    let violations: Vec<String> = edges.iter().filter_map(violation).collect();
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

#[test]
fn every_crate_has_a_line_in_the_tables() {
    let (crates, _) = workspace();
    assert!(!crates.is_empty());
    for name in crates.iter().map(|name| short(name)) {
        let known = RESTRICTED.iter().any(|(crate_name, ..)| *crate_name == name)
            || WORKSPACE_RESTRICTED.iter().any(|(crate_name, _)| *crate_name == name)
            || UNRESTRICTED.contains(&name);
        assert!(known, "{name} has no line in the tables of this test");
    }
}

#[test]
fn every_dependency_in_the_workspace_is_on_a_registry_or_in_the_workspace() {
    let (crates, edges) = workspace();
    for edge in edges.iter().filter(|edge| edge.internal) {
        assert!(crates.contains(&edge.to), "{} comes from outside by path", edge.to);
    }
}

#[test]
fn forbidden_edges_are_reported() {
    use DependencyKind::{Build, Development, Normal};
    for (from, to) in [
        ("kernel", "quorate-problems"),
        ("problems", "quorate-protocols"),
        ("protocols", "quorate-trace"),
        ("trace", "quorate-kernel"),
        ("diagram", "quorate-kernel"),
        ("semantics", "quorate-protocols"),
        ("checker", "quorate-protocols"),
    ] {
        assert!(violation(&edge(from, to, true, Normal)).is_some(), "{from} to {to}");
    }
    assert!(violation(&edge("kernel", "rand_core", false, Normal)).is_some());
    assert!(violation(&edge("kernel", "cc", false, Build)).is_some());
    assert!(violation(&edge("protocols", "serde", false, Normal)).is_some());
    assert!(violation(&edge("newcomer", "serde", false, Normal)).is_some());
    assert!(violation(&edge("kernel", "quorate-semantics", true, Development)).is_some());
    assert!(violation(&edge("etcd-api", "quorate-protocols", true, Normal)).is_some());
    assert!(violation(&edge("protocols", "quorate-checker", true, Development)).is_some());
}

#[test]
fn allowed_edges_pass() {
    use DependencyKind::{Development, Normal};
    assert_eq!(violation(&edge("protocols", "quorate-kernel", true, Normal)), None);
    assert_eq!(violation(&edge("semantics", "rand_pcg", false, Normal)), None);
    assert_eq!(violation(&edge("checker", "rayon", false, Normal)), None);
    assert_eq!(violation(&edge("kernel", "quorate-problems", true, Development)), None);
    assert_eq!(violation(&edge("semantics", "quorate-protocols", true, Development)), None);
    assert_eq!(violation(&edge("conformance", "quorate-protocols", true, Normal)), None);
}

/// Returns the names of all crates in the default build of `program`.
fn built_with(program: &str) -> Vec<String> {
    let mut tree = std::process::Command::new(env!("CARGO"));
    tree.args(["tree", "--package", program, "--edges", "no-dev", "--prefix", "none"]);
    let out = tree.current_dir(env!("CARGO_MANIFEST_DIR")).output().expect("there is cargo");
    assert!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
    let lines = String::from_utf8_lossy(&out.stdout).into_owned();
    lines.lines().filter_map(|line| line.split(' ').next()).map(String::from).collect()
}

#[test]
fn no_program_compiles_what_only_another_needs() {
    for (program, others) in [
        ("quorate", &["cc", "rustls", "tokio", "tonic", "quorate-history", "quorate-mvcc"][..]),
        ("quorate-test", &["rustls", "tokio", "quorate-catalogue", "quorate-checker"]),
        ("quorate-store", &["quorate-catalogue", "quorate-checker", "quorate-history"]),
    ] {
        let built = built_with(program);
        assert!(built.iter().any(|name| name == "quorate-cli"), "{program}: {built:?}");
        for other in others {
            assert!(built.iter().all(|name| name != other), "{program} needs {other}");
        }
    }
}
