//! Checks the manifests against the layers of ARCHITECTURE.md, and what each program compiles.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

use cargo_metadata::{DependencyKind, MetadataCommand, Package};

/// The folders of `crates`. A crate may use its own folder and those before it.
const LAYERS: [&str; 6] = ["model", "engines", "quorate", "front", "judge", "store"];

/// The crates that must know less than their layer allows, each with all of ours that it may use.
const RESTRICTED: &[(&str, &[&str])] = &[
    ("files", &[]),
    ("kernel", &["derive"]),
    ("protocols", &["kernel", "problems", "threshold"]),
    ("trace", &["kernel"]),
    ("simulator", &["kernel", "problems", "trace"]),
    ("checker", &["files", "kernel", "problems", "simulator"]),
    // The built-in protocols take longest to compile, so a change to the checker must spare them.
    ("catalogue", &["kernel", "simulator", "threshold"]),
    ("built-in", &["catalogue", "kernel", "protocols"]),
    ("clocks", &["checker", "kernel", "simulator"]),
    ("fuzzer", &["checker", "kernel", "simulator"]),
    ("node", &[]),
    ("adapter", &["fuzzer", "kernel", "node"]),
    ("prover", &[]),
    ("all-sizes", &["threshold"]),
    ("diagram", &["trace"]),
    ("terminal", &["files", "trace"]),
    ("history", &["files"]),
    ("wal", &[]),
    ("transport", &["files"]),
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

/// Where a crate runs. Cargo chooses the features for the two places separately.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Place {
    Program,
    /// In a macro or a build script.
    Compiler,
}

/// The features of each crate in a build, by its name, its version and where it runs.
type Build = BTreeMap<(String, String, Place), BTreeSet<String>>;

/// Returns the crates that `cargo build` compiles with these arguments.
fn build_of(arguments: &str) -> Build {
    let mut tree = Command::new(env!("CARGO"));
    tree.args(["tree", "--locked", "--edges", "no-dev", "--no-dedupe", "--charset", "ascii"]);
    tree.args(["--format", "{p};{f}", "--package"]).args(arguments.split(' '));
    let output = tree.current_dir(env!("CARGO_MANIFEST_DIR")).output().expect("there is cargo");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));

    // Each level of the tree is indented by four columns. For each level above the present line,
    // `places` says where the dependencies that follow run.
    let (mut build, mut places) = (Build::new(), Vec::new());
    for line in String::from_utf8_lossy(&output.stdout).lines() {
        let text = line.trim_start_matches([' ', '|', '`', '-']);
        let level = (line.len() - text.len()) / 4;
        if text == "[build-dependencies]" {
            places[level] = Place::Compiler;
            continue;
        }

        places.truncate(level);
        let (package, features) = text.split_once(';').expect("the format has two parts");
        let inherited = places.last().copied().unwrap_or(Place::Program);
        let place = if package.contains("(proc-macro)") { Place::Compiler } else { inherited };
        places.push(place);

        let mut words = package.split(' ').map(String::from);
        let (name, version) = (words.next().expect("a name"), words.next().expect("a version"));
        let features = features.split_terminator(',').map(String::from);
        build.insert((name, version, place), features.collect());
    }
    build
}

/// One feature of `syn` once made `pip install` compile all engines again, for 16 CPU minutes.
#[test]
fn programs_share_one_compilation() {
    let programs =
        ["quorate-cli", "quorate-python --features extension", "quorate-test", "quorate-store"];
    let builds = programs.map(build_of);

    let mut needed = Build::new();
    for (package, features) in builds.iter().flatten() {
        needed.entry(package.clone()).or_default().extend(features.iter().cloned());
    }
    let is_macro_library =
        |(name, _, place): &(String, _, _)| name == "syn" && *place == Place::Compiler;
    assert!(needed.keys().any(is_macro_library), "the tree is not understood: {needed:?}");

    let mut mistakes = Vec::new();
    for (program, build) in programs.iter().zip(&builds) {
        for (package, features) in build {
            let missing = Vec::from_iter(needed[package].difference(features));
            if missing.is_empty() {
                continue;
            }
            let (name, version, place) = package;
            let table = match place {
                Place::Program => "[dependencies]",
                Place::Compiler => "[build-dependencies]",
            };
            mistakes.push(format!("{table} {name} {version} lacks {missing:?} in {program}"));
        }
    }
    assert!(
        mistakes.is_empty(),
        "add these features in crates/front/features/Cargo.toml, or for a crate of ours in the \
         manifest of the program:\n{}",
        mistakes.join("\n")
    );
}

#[test]
fn no_program_compiles_what_only_another_needs() {
    let built_in = ["quorate-built-in", "quorate-protocols", "quorate-all-sizes"];
    for (program, others) in [
        ("quorate", &["clap", "indicatif", "quorate-diagram", "shlex"][..]),
        // A user's protocol needs none of ours, whether it has tests, commands or real processes.
        ("quorate", &built_in),
        ("mutex", &built_in),
        ("mutex", &["quorate-server", "tonic"]),
        ("quorate-cli", &["cc", "rustls", "tokio", "tonic", "quorate-history", "quorate-mvcc"]),
        ("quorate-test", &["rustls", "tokio", "quorate-catalogue", "quorate-checker"]),
        (
            "quorate-store",
            &["quorate-commands", "quorate-course", "quorate-history", "quorate-prover"],
        ),
    ] {
        let names = BTreeSet::from_iter(build_of(program).into_keys().map(|(name, ..)| name));
        assert!(names.contains("quorate-trace"), "{program}: {names:?}");
        for other in others {
            assert!(!names.contains(*other), "{program} needs {other}");
        }
    }
}
