//! Tests of `drive`, which runs Maelstrom nodes.

use std::path::Path;

use quorate_seeds::size;

use crate::program::{run_args, run_printed, temp_folder};
use crate::support::assert_says;

/// Returns the path of one of the Python nodes in the tests of `quorate-maelstrom`.
fn node(name: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../maelstrom/tests/nodes").join(name);
    path.display().to_string()
}

#[test]
#[ignore = "needs python3"]
fn failing_run_is_shrunk_and_reproducible() {
    let node = node("broadcast.py");
    let at = temp_folder("drives");
    let [saved, picture] = ["run.json", "run.svg"].map(|name| at.join(name).display().to_string());
    let requests = size(4, 20);
    let command =
        format!("drive -w broadcast --nodes 3 --requests {requests} --loss 20 --budget 5m");
    let mut line: Vec<&str> = command.split(' ').collect();
    line.extend(["--trace", &saved, "--svg", &picture, "--", "python3", "-BS", &node]);
    let output = run_args(&line);
    assert_eq!((output.code, &*output.err), (10, ""), "{}", output.out);
    assert!(output.out.contains("3 nodes, 1 request, 1 answered, 1 fault"), "{}", output.out);
    assert!(output.out.contains("fault:  lost, n"), "{}", output.out);
    assert!(std::fs::read_to_string(&picture).expect("a picture").contains("never got"));

    let again = run_args(&["replay", &saved]);
    assert_eq!(again.code, 0, "{}", again.out);
    assert_eq!(again.line("  shown:"), output.line("  shown:"));
    // An edited run file must not be able to choose which program is executed.
    let changed = std::fs::read_to_string(&saved).expect("a run").replace("python3", "true");
    std::fs::write(&saved, changed).expect("it can be written");
    let unstarted = run_args(&["replay", &saved]);
    assert_says(&unstarted, 2, "its command is not started");
    assert_eq!(unstarted.line("  shown:"), output.line("  shown:"), "the file has the violation");
    assert_eq!(run_args(&["replay", &saved, "--", "python3", "-BS", &node]).code, 0);
    let again = run_printed(output.line("reproduce:").expect("a command"));
    assert_eq!(again.line("  shown:"), output.line("  shown:"));
}

#[test]
#[ignore = "needs python3"]
fn reported_lines_refer_to_the_history_file() {
    let node = node("primary.py");
    let history = temp_folder("drives-history").join("history.jsonl").display().to_string();
    let size = size(" --requests 60", "");
    let command = format!("drive -w lin-kv --nodes 3{size} --duplicates 50 --budget 0s --history");
    let mut line: Vec<&str> = command.split(' ').collect();
    line.extend([&history, "--", "python3", "-B", &node, "--twice"]);
    let output = run_args(&line);
    assert_eq!((output.code, &*output.err), (10, ""), "{}", output.out);
    assert!(output.out.contains("a longer `--budget`"), "{}", output.out);
    assert!(!output.out.contains("marked as"), "{}", output.out);
    let named = output.out.split("shown:  ").nth(1).and_then(|rest| rest.split(':').next());
    let checked = run_args(&["judge", &history]);
    assert_eq!(checked.code, 10, "{}", checked.out);
    assert!(checked.out.contains(named.expect("a line")), "{}{}", output.out, checked.out);
}
