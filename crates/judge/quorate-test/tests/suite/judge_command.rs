//! Tests of the `judge` command, which checks recorded histories against a consistency model.

use serde_json::json;

use crate::program::{run_args, run_printed, temp_folder, write_file};

/// A stale read: two writes in sequence, followed by a read of the first value.
const STALE_READ_HISTORY: &str = "\
INFO  jepsen.util - 0\t:invoke\t:write\t1
INFO  jepsen.util - 0\t:ok\t:write\t1
INFO  jepsen.util - 0\t:invoke\t:write\t2
INFO  jepsen.util - 0\t:ok\t:write\t2
INFO  jepsen.util - 1\t:invoke\t:read\tnil
INFO  jepsen.util - 1\t:ok\t:read\t1
";

const KV_HISTORY: &str = "{:process 0, :type :invoke, :f :put, :key \"a\", :value \"x\"}\n\
                     {:process 0, :type :ok, :f :put, :key \"a\", :value \"x\"}\n\
                     {:process 1, :type :invoke, :f :get, :key \"b\", :value nil}\n\
                     {:process 1, :type :ok, :f :get, :key \"b\", :value \"\"}\n";

fn saved(name: &str, text: &str) -> String {
    write_file(&temp_folder(&format!("histories-{name}")), name, text)
}

#[test]
fn format_and_object_type_are_detected() {
    let (stale, store) = (saved("stale", STALE_READ_HISTORY), saved("store", KV_HISTORY));
    let output = run_args(&["judge", &store]);
    assert_eq!((output.code, &*output.err), (0, ""));
    assert!(output.out.starts_with("holds: linearizability"), "{}", output.out);
    assert!(output.out.contains("kv, 2 operations, 2 keys"), "{}", output.out);

    let output = run_args(&["judge", &stale, &store]);
    assert_eq!((output.code, &*output.err), (10, ""));
    assert!(output.out.contains("the register could only hold 2 then"), "{}", output.out);
    assert!(output.out.contains("├ read 1 ┤"), "{}", output.out);
    assert!(output.out.contains("2 files: 1 holds, 1 violated, 0 inconclusive"), "{}", output.out);
    let again = output.line("reproduce:").expect("it can be made again");
    assert_eq!(run_printed(again).out, output.out);
}

#[test]
fn json_verdict_is_a_single_object() {
    let output = run_args(&["judge", &saved("json", STALE_READ_HISTORY), "--format", "json"]);
    assert_eq!((output.code, &*output.err), (10, ""));
    let verdict = output.json();
    assert_eq!(verdict["schema"], "quorate/verdict");
    assert_eq!(verdict["verdict"], "violated");
    let requirement = &verdict["requirements"][0];
    assert_eq!(requirement["name"], "linearizability");
    assert_eq!(requirement["witness"]["minimal"], true);
    assert_eq!(requirement["witness"]["operations"][2]["does"], "read 1");
    assert_eq!(verdict["histories"][0]["operations"], 3);
    assert_eq!(verdict["histories"][0]["object"], "register");
}

#[test]
fn parse_errors_give_line_and_column() {
    let bad = saved("bad", &STALE_READ_HISTORY.replace("0\t:ok\t:write\t2", "0\t:okay\t:write\t2"));
    let output = run_args(&["judge", &bad]);
    assert_eq!((output.code, &*output.out), (3, ""));
    assert!(output.err.contains("bad:4:23: :okay is not an event type"), "{}", output.err);

    let unclear = saved("unclear", "0 :invoke :read nil\n0 :ok :read []\n");
    let output = run_args(&["judge", &unclear]);
    assert_eq!(output.code, 3);
    assert!(output.err.contains("(register, log, set): name one with --model"), "{}", output.err);
    assert_eq!(run_args(&["judge", &unclear, "--model", "log"]).code, 0);
    assert_eq!(run_args(&["judge", &unclear, "--model", "register", "--initial", "nil"]).code, 10);

    let bytes =
        write_file(&temp_folder("histories-bytes"), "bytes", b"0 :invoke :read nil\n0 :ok \xff\n");
    let output = run_args(&["judge", &bytes]);
    assert_eq!(output.code, 3);
    assert!(output.err.contains("bytes:2:7: this is not text in UTF-8"), "{}", output.err);
}

#[test]
fn exhausted_budget_is_inconclusive() {
    let twice = STALE_READ_HISTORY.replace("\t:read\t1", "\t:read\t2")
        + &STALE_READ_HISTORY.replace(":read\t1", ":read\t2");
    let file = saved("twice", &twice);
    assert_eq!(run_args(&["judge", &file]).code, 0);
    let output = run_args(&["judge", &file, "--budget", "0s"]);
    assert_eq!(output.code, 20, "{output:?}");
    assert!(
        output.out.starts_with("inconclusive: ") && output.out.contains("--budget"),
        "{}",
        output.out
    );
    assert_eq!(run_args(&["judge", &file, "--memory", "1"]).code, 20);
}

#[test]
fn violation_is_drawn_as_svg() {
    let dir = temp_folder("histories-drawn");
    let (stale, picture) =
        (saved("drawn", STALE_READ_HISTORY), dir.join("stale.svg").display().to_string());
    let output = run_args(&["judge", &stale, "--svg", &picture]);
    assert_eq!((output.code, &*output.err), (10, ""));
    let svg = std::fs::read_to_string(&picture).expect("the picture is there");
    assert!(svg.starts_with("<svg") && svg.trim_end().ends_with("</svg>"), "{svg}");
    assert_eq!(svg.matches("class=\"bar\"").count(), 2, "the two writes: {svg}");
    assert_eq!(svg.matches("class=\"bar-blamed\"").count(), 1, "the read: {svg}");
    assert!(svg.contains(">read 1</text>") && svg.contains(">line 5</text>"), "{svg}");

    let (store, none) = (saved("undrawn", KV_HISTORY), dir.join("none.svg"));
    let output = run_args(&["judge", &store, "--svg", &none.display().to_string()]);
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
fn untimed_sessions_are_checked_with_session_order() {
    // The second session misses its own write. The aborted write is never read.
    let plume =
        saved("plume", "w(1,1,0,0)\nr(2,0,0,0)\nw(2,9,1,-1)\nw(2,1,1,1)\nr(1,0,1,1)\nr(2,0,1,2)\n");
    for (level, code) in [("read-committed", 0), ("read-atomic", 10), ("serializable", 10)] {
        let output = run_args(&["judge", &plume, "--consistency", level]);
        assert!(output.code == code && output.out.contains("strong session"), "{output:#?}");
    }
    // Write skew, wrapped in dbcop's file format.
    let sessions =
        std::fs::read_to_string(regression_file("23-sessions-of-dbcop.json")).expect("it is there");
    let dbcop =
        saved("dbcop", &format!(r#"{{"params":{{"n_node":2}},"info":"","data":{sessions}}}"#));
    assert_eq!(run_args(&["judge", &dbcop, "--consistency", "snapshot-isolation"]).code, 0);
    assert_eq!(run_args(&["judge", &dbcop]).code, 10);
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
    let sequential = certificate(&saved("certified", STALE_READ_HISTORY), "sequential");
    let lines = sequential["orders"][0]["order"].as_array().expect("it has an order");
    assert_eq!(lines.iter().map(|one| one["line"].clone()).collect::<Vec<_>>(), [1, 5, 3]);
    assert_eq!(run_args(&["judge", &stale, "--certificate", &stale]).code, 2);
}
