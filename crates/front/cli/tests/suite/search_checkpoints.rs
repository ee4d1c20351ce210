//! Tests checkpointing and resuming a search.

use crate::program::{ProgramOutput, quorate, run_printed, temp_folder};

/// The command line of a Paxos search of 133,291 states, of which a few thousand fit in 1 MB.
const PAXOS_CHECK: &str = "check paxos --no-theorem -n 3 --inputs 0,1,- --set start=all \
    --timing asynchronous --max-timeouts 0 --max-crashes 1 --assume requests-first --threads 1";

/// Returns the fields of a JSON verdict that must be the same whether or not the search was
/// interrupted and resumed.
fn verdict(result: &ProgramOutput) -> Vec<String> {
    let mut json = result.json();
    let mut parts = Vec::new();
    for part in ["verdict", "requirements", "never_ran", "bounds"] {
        parts.push(format!("{part} {}", json[part].take()));
    }
    for count in ["states", "transitions", "depth", "complete"] {
        parts.push(format!("{count} {}", json["work"][count].take()));
    }
    parts
}

/// Extracts the command that resumes a search from the notes of its verdict.
fn resume_command(result: &ProgramOutput) -> String {
    let json = result.json();
    let notes = json["notes"].as_array().cloned().unwrap_or_default();
    let line = notes.iter().find_map(|note| note.as_str()?.split_once("To continue it: "));
    line.unwrap_or_else(|| panic!("it does not say how to go on: {json:#}")).1.to_string()
}

/// Runs the Paxos search until it exceeds 1 MB of memory and writes a checkpoint. Returns the
/// checkpoint's path and the program's output.
fn checkpointed_search(name: &str) -> (String, ProgramOutput) {
    let path = temp_folder(name).join("paxos.kept").display().to_string();
    let line = format!("{PAXOS_CHECK} --memory 1M --checkpoint {path} --format json");
    let result = quorate(&line);
    assert_eq!((result.code, result.err.as_str()), (20, ""), "{result:#?}");
    (path, result)
}

#[test]
fn resumed_search_matches_an_uninterrupted_one() {
    // Only a breadth-first search can be saved, so the option selects that engine.
    let unused = temp_folder("kept-never").join("paxos.kept").display().to_string();
    let uninterrupted = quorate(&format!("{PAXOS_CHECK} --checkpoint {unused} --format json"));
    assert_eq!(uninterrupted.json()["work"]["states"], 133_291);
    let (_, result) = checkpointed_search("kept");
    let first = result.json()["work"]["states"].as_u64().unwrap_or(0);
    assert!(first > 0 && first < 100_000, "it stops halfway: {result:#?}");
    let mut parts = 1;
    let mut result = result;
    while result.code == 20 {
        result = run_printed(&format!("{} --threads 1 --format json", resume_command(&result)));
        parts += 1;
    }
    assert!(parts > 2, "twice as much memory is not enough for the rest");
    assert_eq!(result.code, 0, "{result:#?}");
    assert_eq!(verdict(&result), verdict(&uninterrupted));
    assert!(result.out.contains("came to its end, so it was not saved"), "{}", result.out);
}

/// SIGINT and SIGTERM make a search write a checkpoint that can be resumed. To avoid a race, the
/// test sends each signal only after the program has installed its handler.
#[cfg(target_os = "linux")]
#[test]
fn signal_checkpoints_the_search() {
    use std::process::{Command, Stdio};
    let folder = temp_folder("kept-signal");
    let question = "check paxos --no-theorem -n 3 --set start=all --timing asynchronous \
        --max-timeouts 2 --max-crashes 2";
    for (signal, bit) in [("INT", 1), ("TERM", 14)] {
        let path = folder.join(signal).display().to_string();
        let child = Command::new(env!("CARGO_BIN_EXE_quorate"))
            .args(crate::program::split(question))
            .args(["--checkpoint", &path, "--format", "json", "--threads", "1", "--budget", "1h"])
            .stdout(Stdio::piped())
            .spawn()
            .expect("the program starts");
        let status = format!("/proc/{}/status", child.id());
        let handles_signal = || {
            let status =
                std::fs::read_to_string(&status).expect("it runs until it is told to stop");
            let caught = status.lines().find_map(|line| line.strip_prefix("SigCgt:"));
            let mask = caught.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok());
            mask.is_some_and(|mask| mask >> bit & 1 == 1)
        };
        while !handles_signal() {
            std::thread::yield_now();
        }
        let kill = Command::new("kill").args(["-s", signal, &child.id().to_string()]).status();
        assert!(kill.expect("there is a kill").success());
        let out = child.wait_with_output().expect("it ends");
        let text = |bytes| String::from_utf8(bytes).expect("the program prints UTF-8");
        let code = out.status.code().expect("it ends by itself");
        let result = ProgramOutput { code, out: text(out.stdout), err: text(out.stderr) };
        assert_eq!(result.code, 20, "{result:#?}");
        assert!(result.out.contains("it was interrupted"), "{}", result.out);
        let result = run_printed(&format!("{} --budget 0s --format json", resume_command(&result)));
        assert_eq!(result.code, 20, "it can be gone on with: {result:#?}");
    }
}
