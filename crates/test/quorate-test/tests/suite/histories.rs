//! Histories that other programs recorded, judged by the program.

use serde_json::json;

use crate::program::{file, folder, pasted, words};

/// A write, a later one, and a read of the first.
const STALE: &str = "\
INFO  jepsen.util - 0\t:invoke\t:write\t1
INFO  jepsen.util - 0\t:ok\t:write\t1
INFO  jepsen.util - 0\t:invoke\t:write\t2
INFO  jepsen.util - 0\t:ok\t:write\t2
INFO  jepsen.util - 1\t:invoke\t:read\tnil
INFO  jepsen.util - 1\t:ok\t:read\t1
";

const STORE: &str = "{:process 0, :type :invoke, :f :put, :key \"a\", :value \"x\"}\n\
                     {:process 0, :type :ok, :f :put, :key \"a\", :value \"x\"}\n\
                     {:process 1, :type :invoke, :f :get, :key \"b\", :value nil}\n\
                     {:process 1, :type :ok, :f :get, :key \"b\", :value \"\"}\n";

fn saved(name: &str, text: &str) -> String {
    file(&folder(&format!("histories-{name}")), name, text)
}

#[test]
fn a_history_is_judged_by_its_content() {
    let (stale, store) = (saved("stale", STALE), saved("store", STORE));
    let said = words(&["judge", &store]);
    assert_eq!((said.code, &*said.err), (0, ""));
    assert!(said.out.starts_with("holds: linearizability"), "{}", said.out);
    assert!(said.out.contains("kv, 2 operations, 2 keys"), "{}", said.out);

    let said = words(&["judge", &stale, &store]);
    assert_eq!((said.code, &*said.err), (10, ""));
    assert!(said.out.contains("the register could only hold 2 then"), "{}", said.out);
    assert!(said.out.contains("├ read 1 ┤"), "{}", said.out);
    assert!(said.out.contains("2 files: 1 holds, 1 violated, 0 inconclusive"), "{}", said.out);
    let again = said.line("reproduce:").expect("it can be made again");
    assert_eq!(pasted(again).out, said.out);
}

#[test]
fn a_verdict_on_a_history_is_one_object() {
    let said = words(&["judge", &saved("json", STALE), "--format", "json"]);
    assert_eq!((said.code, &*said.err), (10, ""));
    let verdict = said.json();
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
fn what_is_wrong_with_a_history_is_said_with_its_place() {
    let bad = saved("bad", &STALE.replace("0\t:ok\t:write\t2", "0\t:okay\t:write\t2"));
    let said = words(&["judge", &bad]);
    assert_eq!((said.code, &*said.out), (3, ""));
    assert!(said.err.contains("bad:4:23: :okay is no type"), "{}", said.err);

    let unclear = saved("unclear", "0 :invoke :read nil\n0 :ok :read []\n");
    let said = words(&["judge", &unclear]);
    assert_eq!(said.code, 3);
    assert!(said.err.contains("(register, log, set): name one with --model"), "{}", said.err);
    assert_eq!(words(&["judge", &unclear, "--model", "log"]).code, 0);
    assert_eq!(words(&["judge", &unclear, "--model", "register", "--initial", "nil"]).code, 10);

    let bytes = file(&folder("histories-bytes"), "bytes", b"0 :invoke :read nil\n0 :ok \xff\n");
    let said = words(&["judge", &bytes]);
    assert_eq!(said.code, 3);
    assert!(said.err.contains("bytes:2:7: this is not text in UTF-8"), "{}", said.err);
}

#[test]
fn a_spent_budget_is_no_verdict() {
    let twice = STALE.replace("\t:read\t1", "\t:read\t2") + &STALE.replace(":read\t1", ":read\t2");
    let file = saved("twice", &twice);
    assert_eq!(words(&["judge", &file]).code, 0);
    let said = words(&["judge", &file, "--budget", "0s"]);
    assert_eq!(said.code, 20, "{said:?}");
    assert!(
        said.out.starts_with("inconclusive: ") && said.out.contains("--budget"),
        "{}",
        said.out
    );
    assert_eq!(words(&["judge", &file, "--memory", "1"]).code, 20);
}

#[test]
fn what_no_order_explains_is_drawn() {
    let dir = folder("histories-drawn");
    let (stale, picture) = (saved("drawn", STALE), dir.join("stale.svg").display().to_string());
    let said = words(&["judge", &stale, "--svg", &picture]);
    assert_eq!((said.code, &*said.err), (10, ""));
    let svg = std::fs::read_to_string(&picture).expect("the picture is there");
    assert!(svg.starts_with("<svg") && svg.trim_end().ends_with("</svg>"), "{svg}");
    assert_eq!(svg.matches("class=\"bar\"").count(), 2, "the two writes: {svg}");
    assert_eq!(svg.matches("class=\"bar-blamed\"").count(), 1, "the read: {svg}");
    assert!(svg.contains(">read 1</text>") && svg.contains(">line 5</text>"), "{svg}");

    let (store, none) = (saved("undrawn", STORE), dir.join("none.svg"));
    let said = words(&["judge", &store, "--svg", &none.display().to_string()]);
    assert_eq!((said.code, &*said.err), (0, ""));
    assert!(said.out.contains("was not written") && !none.exists(), "{}", said.out);
    let over = words(&["judge", &stale, "--svg", &stale]);
    assert_eq!(over.code, 2, "{over:?}");
    assert!(over.err.contains("named twice"), "{}", over.err);
}

/// The first 64 KiB of a pipe were once used up to tell histories from traces, and not judged.
#[test]
fn a_history_in_a_pipe_is_judged_from_its_first_line() {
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
fn a_history_that_does_not_fit_into_the_memory_is_not_read() {
    let file = crate::program::folder("large-history").join("long.log");
    let text = "0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :ok :read 1\n";
    std::fs::write(&file, text.repeat(20_000)).expect("it can be written");
    let judge = |memory| {
        crate::program::words(&["judge", &file.display().to_string(), "-q", "--memory", memory])
    };
    let said = judge("10M");
    assert!(said.code == 20 && said.err.contains("--memory"), "{said:?}");
    assert_eq!(judge("200M").code, 0);
}

/// The path of one of the histories on which the verdict was once wrong or missing.
fn wrong(name: &str) -> String {
    format!("{}/../history/tests/data/wrong/{name}", env!("CARGO_MANIFEST_DIR"))
}

#[test]
fn histories_that_were_misjudged_have_their_right_answers() {
    let table = std::fs::read_to_string(wrong("answers.tsv")).expect("the table is there");
    for row in table.lines().skip(1) {
        let [name, options, code, phrase] = row.split('\t').collect::<Vec<_>>()[..] else {
            panic!("{row}")
        };
        let file = wrong(name);
        let said = words(
            &["judge", &file].into_iter().chain(options.split_whitespace()).collect::<Vec<_>>(),
        );
        assert_eq!(said.code.to_string(), code, "{row}: {said:#?}");
        assert!((said.out + &said.err).contains(phrase), "{row}");
    }
}

#[test]
fn sessions_without_times_are_judged_in_their_order() {
    // The second session misses its own write. The write that was aborted is read by nobody.
    let plume =
        saved("plume", "w(1,1,0,0)\nr(2,0,0,0)\nw(2,9,1,-1)\nw(2,1,1,1)\nr(1,0,1,1)\nr(2,0,1,2)\n");
    for (level, code) in [("read-committed", 0), ("read-atomic", 10), ("serializable", 10)] {
        let said = words(&["judge", &plume, "--consistency", level]);
        assert!(said.code == code && said.out.contains("strong session"), "{said:#?}");
    }
    // Write skew, in the file as dbcop wraps it.
    let sessions =
        std::fs::read_to_string(wrong("23-sessions-of-dbcop.json")).expect("it is there");
    let dbcop =
        saved("dbcop", &format!(r#"{{"params":{{"n_node":2}},"info":"","data":{sessions}}}"#));
    assert_eq!(words(&["judge", &dbcop, "--consistency", "snapshot-isolation"]).code, 0);
    assert_eq!(words(&["judge", &dbcop]).code, 10);
}

#[test]
fn a_certificate_has_what_the_verifier_has_checked() {
    let path = folder("histories-certificate").join("certificate.json").display().to_string();
    let certificate = |file: &str, level: &str| {
        words(&["judge", file, "-q", "--consistency", level, "--certificate", &path]);
        let text = std::fs::read_to_string(&path).expect("it is written");
        serde_json::from_str::<serde_json::Value>(&text).expect("it is JSON")
    };
    let stale = wrong("17-session-misses-its-own-append.edn");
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
    let sequential = certificate(&saved("certified", STALE), "sequential");
    let lines = sequential["orders"][0]["order"].as_array().expect("it has an order");
    assert_eq!(lines.iter().map(|one| one["line"].clone()).collect::<Vec<_>>(), [1, 5, 3]);
    assert_eq!(words(&["judge", &stale, "--certificate", &stale]).code, 2);
}
