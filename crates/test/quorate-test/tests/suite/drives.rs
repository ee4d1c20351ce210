//! Other people's nodes, run by the program.

use std::path::Path;

use crate::program::{folder, pasted, quorate, refused, words};

/// The nodes that the tests of `quorate-maelstrom` have. They are written in Python.
fn node(name: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../maelstrom/tests/nodes").join(name);
    path.display().to_string()
}

#[test]
#[ignore = "needs python3"]
fn a_run_that_fails_is_made_simple_and_made_again() {
    let node = node("broadcast.py");
    let at = folder("drives");
    let [saved, picture] = ["run.json", "run.svg"].map(|name| at.join(name).display().to_string());
    let asked = "drive -w broadcast --nodes 3 --requests 20 --loss 20 --budget 5m";
    let mut line: Vec<&str> = asked.split(' ').collect();
    line.extend(["--trace", &saved, "--svg", &picture, "--", "python3", &node]);
    let said = words(&line);
    assert_eq!((said.code, &*said.err), (10, ""), "{}", said.out);
    assert!(said.out.contains("3 nodes, 1 request, 1 answered, 1 fault"), "{}", said.out);
    assert!(said.out.contains("fault:  lost, n"), "{}", said.out);
    assert!(std::fs::read_to_string(&picture).expect("a picture").contains("never got"));

    let again = words(&["replay", &saved]);
    assert_eq!(again.code, 0, "{}", again.out);
    assert_eq!(again.line("  shown:"), said.line("  shown:"));
    // A file must not decide which program is started.
    let changed = std::fs::read_to_string(&saved).expect("a run").replace("python3", "true");
    std::fs::write(&saved, changed).expect("it can be written");
    refused(&words(&["replay", &saved]), 2, "a command that was not saved here");
    assert_eq!(words(&["replay", &saved, "--", "python3", &node]).code, 0);
    let again = pasted(said.line("reproduce:").expect("a command"));
    assert_eq!(again.line("  shown:"), said.line("  shown:"));
}

#[test]
#[ignore = "needs python3"]
fn the_lines_that_are_named_are_those_of_the_history() {
    let node = node("primary.py");
    let history = folder("drives-history").join("history.jsonl").display().to_string();
    let asked = "drive -w lin-kv --nodes 3 --duplicates 50 --budget 0s --history";
    let mut line: Vec<&str> = asked.split(' ').collect();
    line.extend([&history, "--", "python3", "-B", &node, "--twice"]);
    let said = words(&line);
    assert_eq!((said.code, &*said.err), (10, ""), "{}", said.out);
    assert!(said.out.contains("a longer `--budget`"), "{}", said.out);
    assert!(!said.out.contains("marked as"), "{}", said.out);
    let named = said.out.split("shown:  ").nth(1).and_then(|rest| rest.split(':').next());
    let judged = words(&["judge", &history]);
    assert_eq!(judged.code, 10, "{}", judged.out);
    assert!(judged.out.contains(named.expect("a line")), "{}{}", said.out, judged.out);
}

#[test]
fn nodes_that_do_not_work_are_named() {
    refused(&quorate("drive -w echo -- /there/is/no/node"), 3, "no program");
    refused(&quorate("drive -w echo -- true"), 3, "a program that ends");
    refused(&quorate("drive -w king -- true"), 2, "no workload");
    refused(&quorate("drive -w echo"), 2, "no command");
}
