//! Tests of the `judge` command, which checks recorded histories against a consistency model.

use serde_json::json;

use crate::program::{run_args, temp_folder, write_file};

/// Two writes in sequence, followed by a read of the first value.
const STALE: &str = "tests/commands.in/stale";

#[test]
fn bytes_that_are_no_text_are_refused_with_line_and_column() {
    let bytes =
        write_file(&temp_folder("histories-bytes"), "bytes", b"0 :invoke :read nil\n0 :ok \xff\n");
    let output = run_args(&["judge", &bytes]);
    assert_eq!(output.code, 3);
    assert!(output.err.contains("bytes:2:7: this is not text in UTF-8"), "{}", output.err);
}

#[test]
fn violation_is_drawn_as_svg() {
    let dir = temp_folder("histories-drawn");
    let stale = write_file(&dir, "stale", std::fs::read(STALE).expect("it is there"));
    let picture = dir.join("stale.svg").display().to_string();
    let output = run_args(&["judge", &stale, "--svg", &picture]);
    assert_eq!((output.code, &*output.err), (10, ""));
    let svg = std::fs::read_to_string(&picture).expect("the picture is there");
    assert!(svg.starts_with("<svg") && svg.trim_end().ends_with("</svg>"), "{svg}");
    assert_eq!(svg.matches("class=\"bar\"").count(), 2, "the two writes: {svg}");
    assert_eq!(svg.matches("class=\"bar-blamed\"").count(), 1, "the read: {svg}");
    assert!(svg.contains(">read 1</text>") && svg.contains(">line 5</text>"), "{svg}");

    let (store, none) = ("tests/commands.in/store", dir.join("none.svg"));
    let output = run_args(&["judge", store, "--svg", &none.display().to_string()]);
    assert_eq!((output.code, &*output.err), (0, ""));
    assert!(output.out.contains("was not written") && !none.exists(), "{}", output.out);
    let over = run_args(&["judge", &stale, "--svg", &stale]);
    assert_eq!(over.code, 2, "{over:?}");
    assert!(over.err.contains("named twice"), "{}", over.err);
}

/// Detecting whether a pipe holds a history or a trace must not consume its first 64 KiB.
#[test]
fn piped_history_is_checked_from_its_first_line() {
    use std::io::Write;
    use std::process::{Command, Stdio};

    let write = "0 :invoke :write 1\n0 :ok :write 1\n";
    let history = format!("{write}1 :invoke :read nil\n1 :ok :read nil\n{}", write.repeat(3_000));
    for name in ["-", "/dev/stdin"] {
        let mut command = Command::new(crate::PROGRAM);
        command.args(["judge", name]).stdin(Stdio::piped()).stdout(Stdio::null());
        let mut child = command.spawn().expect("the program starts");
        child.stdin.take().expect("a pipe").write_all(history.as_bytes()).expect("it reads");
        assert_eq!(child.wait().expect("it ends").code(), Some(10), "{name}");
    }
}

#[test]
fn history_over_the_memory_limit_is_not_loaded() {
    let file = crate::program::temp_folder("large-history").join("long.log");
    let text = "0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :ok :read 1\n";
    std::fs::write(&file, text.repeat(20_000)).expect("it can be written");
    let judge = |memory| {
        crate::program::run_args(&["judge", &file.display().to_string(), "-q", "--memory", memory])
    };
    let output = judge("10M");
    assert!(output.code == 20 && output.err.contains("--memory"), "{output:?}");
    assert_eq!(judge("200M").code, 0);
}

/// Returns the path of a file in the folder of regression histories, which once got a wrong verdict
/// or no verdict.
fn regression_file(name: &str) -> String {
    format!("{}/../history/tests/data/wrong/{name}", env!("CARGO_MANIFEST_DIR"))
}

#[test]
fn regression_histories_get_the_expected_verdicts() {
    let table =
        std::fs::read_to_string(regression_file("answers.tsv")).expect("the table is there");
    for row in table.lines().skip(1) {
        let [name, options, code, phrase] = row.split('\t').collect::<Vec<_>>()[..] else {
            panic!("{row}")
        };
        let file = regression_file(name);
        let output = run_args(
            &["judge", &file].into_iter().chain(options.split_whitespace()).collect::<Vec<_>>(),
        );
        assert_eq!(output.code.to_string(), code, "{row}: {output:#?}");
        assert!((output.out + &output.err).contains(phrase), "{row}");
    }
}

#[test]
fn certificate_holds_the_verified_evidence() {
    let path = temp_folder("histories-certificate").join("certificate.json").display().to_string();
    let certificate = |file: &str, level: &str| {
        run_args(&["judge", file, "-q", "--consistency", level, "--certificate", &path]);
        let text = std::fs::read_to_string(&path).expect("it is written");
        serde_json::from_str::<serde_json::Value>(&text).expect("it is JSON")
    };
    let stale = regression_file("17-session-misses-its-own-append.edn");
    let commits = certificate(&stale, "serializable")["commits"].take();
    assert_eq!(
        commits,
        json!([{"invoked": 2, "line": 3, "snapshot": 0}, {"invoked": 0, "line": 1, "snapshot": 1}])
    );
    assert_eq!(certificate(&stale, "read-committed")["commits"][1]["snapshots"], json!([0]));
    let violated = certificate(&stale, "strict-serializable");
    assert_eq!(
        (&violated["verified"], &violated["witness"]["anomaly"]),
        (&json!(true), &json!("G-single-process"))
    );
    let sequential = certificate(STALE, "sequential");
    let lines = sequential["orders"][0]["order"].as_array().expect("it has an order");
    assert_eq!(lines.iter().map(|one| one["line"].clone()).collect::<Vec<_>>(), [1, 5, 3]);
    assert_eq!(run_args(&["judge", &stale, "--certificate", &stale]).code, 2);
}
