//! Tests that `quorate` forwards commands to `quorate-test` and `quorate-store`, which are replaced
//! by scripts here.
#![cfg(unix)]

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::program::{temp_folder, write_file};

/// Creates a folder that contains only the `quorate` executable.
fn isolated_program(name: &str) -> PathBuf {
    let at = temp_folder(name);
    std::fs::hard_link(crate::PROGRAM, at.join("quorate")).expect("it is on the same disk");
    at
}

/// Creates a fake `quorate-test` or `quorate-store` in `at`, as a link to `/bin/sh`. A forwarded
/// command then runs the shell script that has the command's name.
fn install(sibling: &str, at: &Path) {
    symlink("/bin/sh", at.join(sibling)).expect("a link can be made");
}

/// Runs the `quorate` executable in the folder `at` with `path` as its `PATH`. Returns the exit
/// code and all output.
fn run(at: &Path, path: &Path, line: &str) -> (Option<i32>, String) {
    let mut command = Command::new(at.join("quorate"));
    let out = command.args(line.split(' ')).current_dir(at).env("PATH", path).output();
    let out = out.expect("the program starts");
    (out.status.code(), String::from_utf8_lossy(&[out.stdout, out.stderr].concat()).into())
}

#[test]
fn a_missing_sibling_is_named_with_the_command_that_installs_it() {
    let at = isolated_program("siblings-missing");
    write_file(&at, "run.json", r#"{"schema":"quorate/drive"}"#);
    write_file(&at, "proof.json", r#"{"schema":"quorate/certificate"}"#);
    let (test, store) = ("crates/judge/quorate-test", "crates/store/quorate-store");
    for (line, package) in [
        ("judge history.edn", test),
        ("judge history.edn --certificate proof.json", test),
        ("judge --help", test),
        ("help drive", test),
        ("replay run.json", test),
        ("up raft", store),
        ("up -n 5 multi-paxos", store),
        ("up --help", store),
        ("serve --config p0.toml", store),
    ] {
        let (code, text) = run(&at, &at, line);
        assert_eq!(code, Some(2), "{line}: {text}");
        assert!(text.contains(&format!("cargo install --path {package}\n")), "{line}: {text}");
        assert!(Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(package).is_dir());
    }
}

#[test]
fn a_sibling_gets_the_arguments_and_gives_the_exit_code() {
    let (at, other) = (isolated_program("siblings-found"), temp_folder("siblings-path"));
    install("quorate-test", &at);
    install("quorate-store", &other);
    for command in ["drive", "status"] {
        write_file(&at, command, "echo \"$QUORATE_CALLED_AS $0 $*\"; exit 11");
        let line = format!("{command} --nodes 2 -- ./node -h");
        assert_eq!(run(&at, &other, &line), (Some(11), format!("quorate {line}\n")));
    }
}

#[test]
fn the_working_directory_is_not_searched_for_a_sibling() {
    let at = isolated_program("siblings-relative");
    std::fs::create_dir(at.join("bin")).expect("there is room");
    install("quorate-store", &at.join("bin"));
    assert!(run(&at, Path::new("bin"), "status").1.contains("is not installed"));
}

#[test]
fn a_protocol_in_python_needs_the_python_package() {
    for line in ["check king.py:PhaseKing -n 5", "grade assignment.toml king.py"] {
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_quorate"));
        let output = command.args(line.split(' ')).env("PATH", "").output().expect("it starts");
        let error = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{error}");
        assert!(error.contains("pip install ./python"), "{error}");
    }
}
