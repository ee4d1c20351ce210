//! Checks the manifests against the layers of ARCHITECTURE.md.

use cargo_metadata::{DependencyKind, MetadataCommand, Package};

/// The folders of `crates`. A crate may use its own folder and those before it.
const LAYERS: [&str; 6] = ["model", "engines", "quorate", "front", "judge", "store"];

/// The crates that must know less than their layer allows, each with all of ours that it may use.
const RESTRICTED: &[(&str, &[&str])] = &[
    ("kernel", &["derive"]),
    ("protocols", &["kernel", "problems", "threshold"]),
    ("trace", &["kernel"]),
    ("simulator", &["kernel", "problems", "trace"]),
    ("checker", &["kernel", "problems", "simulator"]),
    ("fuzzer", &["checker", "kernel", "simulator"]),
    ("node", &[]),
    ("adapter", &["fuzzer", "kernel", "node"]),
    ("prover", &[]),
    ("all-sizes", &["threshold"]),
    ("diagram", &["trace"]),
    ("terminal", &["trace"]),
    ("history", &[]),
    ("wal", &[]),
    ("transport", &[]),
    ("mvcc", &[]),
];

/// Returns a crate's name without the prefix `quorate-`.
fn short(name: &str) -> &str {
    name.strip_prefix("quorate-").unwrap_or(name)
}

#[test]
fn each_crate_uses_only_the_layers_before_it() {
    let metadata = MetadataCommand::new().no_deps().exec().expect("cargo reads its workspace");
    let crates = metadata.workspace_root.join("crates");
    let layer = |package: &Package| {
        let path = package.manifest_path.strip_prefix(&crates).ok()?;
        Some(LAYERS.iter().position(|layer| path.starts_with(layer)).expect("a known folder"))
    };
    let mut forbidden = Vec::new();
    for user in metadata.packages.iter().filter(|package| layer(package).is_some()) {
        let ours = user.dependencies.iter().filter(|used| used.path.is_some());
        for used in ours.filter(|used| used.kind != DependencyKind::Development) {
            let used = metadata.packages.iter().find(|package| *package.name == used.name);
            let used = used.expect("a path leads to a member of the workspace");
            let (from, to) = (short(&user.name), short(&used.name));
            let is_allowed = match RESTRICTED.iter().find(|(name, _)| *name == from) {
                Some((_, allowed)) => allowed.contains(&to),
                None => layer(used).is_some() && layer(used) <= layer(user),
            };
            if !is_allowed {
                forbidden.push((from, to));
            }
        }
    }
    assert_eq!(forbidden, []);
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
        ("quorate", &["clap", "indicatif", "quorate-diagram", "shlex"][..]),
        ("quorate-cli", &["cc", "rustls", "tokio", "tonic", "quorate-history", "quorate-mvcc"]),
        ("quorate-test", &["rustls", "tokio", "quorate-catalogue", "quorate-checker"]),
        ("quorate-store", &["quorate-cli", "quorate-course", "quorate-history", "quorate-prover"]),
    ] {
        let built = built_with(program);
        assert!(built.iter().any(|name| name == "quorate-trace"), "{program}: {built:?}");
        for other in others {
            assert!(built.iter().all(|name| name != other), "{program} needs {other}");
        }
    }
}
