//! What earlier versions have written still opens. The files are in `tests/stored`.

use std::path::Path;

use crate::program::{ProgramOutput, assert_rejected, quorate, run_args, temp_folder, write_file};

/// Runs of the catalogue's protocols, each saved as a trace and as a script, and their verdicts.
const RUNS: [(&str, &str); 13] = [
    ("rounds-crash", "violated: agreement"),
    ("rounds-flip", "holds"),
    ("rounds-lies", "violated: ic2"),
    ("rounds-signed", "holds"),
    ("network-coin", "holds"),
    ("network-lies", "violated: validity"),
    ("network-partition", "holds"),
    ("network-restart", "holds"),
    ("chandra-toueg", "holds"),
    ("multi-paxos", "holds"),
    ("zab", "holds"),
    ("raft-core", "holds"),
    ("raft-core-mutant", "violated: log-agreement"),
];

fn stored(name: &str) -> String {
    format!("{}/tests/stored/{name}", env!("CARGO_MANIFEST_DIR"))
}

fn read(path: impl AsRef<Path>) -> String {
    std::fs::read_to_string(path).unwrap()
}

#[track_caller]
fn assert_begins(output: &ProgramOutput, code: i32, start: &str) {
    assert!(output.code == code && output.out.starts_with(start), "{start}: {output:#?}");
}

#[test]
fn traces_are_repeated_and_scripts_keep_their_verdicts() {
    for (name, verdict) in RUNS {
        let replayed = run_args(&["replay", &stored(&format!("2bf086be/{name}.jsonl"))]);
        assert_begins(&replayed, 0, verdict);

        let ran = run_args(&["run", &stored(&format!("2bf086be/{name}.toml"))]);
        assert!(ran.out.starts_with(verdict), "{name}: {ran:#?}");
    }
}

#[test]
#[ignore = "needs python3"]
fn the_stored_run_of_a_library_is_repeated() {
    let node = format!("python3 -S '{}' reads anyone", stored("../suite/adapter.py"));
    for (command, file, code) in [("replay", "library.jsonl", 0), ("run", "library.toml", 10)] {
        let output = run_args(&[command, &stored(&format!("2bf086be/{file}")), "--node", &node]);
        assert_begins(&output, code, "violated: fresh-reads");
    }
}

#[test]
fn a_trace_that_cannot_be_repeated_is_shown_drawn_and_converted() {
    let folder = temp_folder("unrepeatable");
    let renamed = read(stored("2bf086be/rounds-lies.jsonl")).replace("\"om\"", "\"gone\"");
    let traces = [
        (stored("e10b095d/paxos.jsonl"), "\"votes\"", "prepare"),
        (stored("2bf086be/library.jsonl"), "--node", "call put 1"),
        (stored("2bf086be/observed.jsonl"), "a run of real processes", "decides"),
        (write_file(&folder, "renamed.jsonl", renamed), "\"gone\"", "ic2"),
    ];

    for (trace, why, shown) in traces {
        for (option, name, start) in [
            ("--svg", "run.svg", "<svg"),
            ("--html", "run.html", "<!doctype html"),
            ("--trace", "run.mmd", "sequencediagram"),
            ("--trace", "run.itf.json", "\"states\""),
        ] {
            let path = folder.join(name);
            let _ = std::fs::remove_file(&path);
            let output = run_args(&["replay", &trace, option, path.to_str().unwrap()]);

            assert_begins(&output, 3, "The run as it was saved:");
            assert!(output.out.contains(shown), "{shown}: {output:#?}");
            assert!(output.err.contains("the run could not be repeated: "), "{output:#?}");
            assert!(output.err.contains(why), "{why}: {output:#?}");
            assert!(read(path).to_lowercase().contains(start), "{trace}: {name}");
        }
    }
}

#[test]
fn a_trace_of_a_changed_protocol_becomes_a_script() {
    let script = temp_folder("script").join("run.toml").display().to_string();
    let converted = run_args(&["replay", &stored("e10b095d/paxos.jsonl"), "--trace", &script]);
    assert!(converted.err.contains("wrote"), "{converted:#?}");
    assert_begins(&run_args(&["run", &script]), 0, "holds");
}

#[test]
fn shards_are_merged() {
    let [first, second] = [1, 2].map(|shard| stored(&format!("2bf086be/shard-{shard}.json")));
    let merged = run_args(&["sweep", "paxos", "--merge", &first, &second]);
    assert_begins(&merged, 0, "no-violation in 20 runs");
}

#[test]
fn certificates_are_verified() {
    for (name, claim) in [
        ("impossible", "impossible"),
        ("solvable", "solvable"),
        ("all-sizes", "for all n > f"),
        ("ballots", "for all ballots"),
    ] {
        let output = run_args(&["prove", "verify", &stored(&format!("2bf086be/{name}.json"))]);
        assert_begins(&output, 0, "verified: ");
        assert!(output.out.contains(claim), "{claim}: {output:#?}");
    }
}

#[test]
fn the_question_of_an_outdated_certificate_is_answered_anew() {
    for (name, claim) in [
        ("e10b095d/ballots", "proved for all n > 2f and all ballots"),
        ("e10b095d/all-sizes", "proved safe for all n > 2f"),
        ("2bf086be/ballots-all-sizes", "proved safe for all n > 2f and all ballots"),
        ("2bf086be/ballots-raft-core", "proved for all terms: election-safety"),
    ] {
        let output = run_args(&["prove", "verify", &stored(&format!("{name}.json"))]);
        assert_begins(&output, 0, claim);
        assert!(output.out.contains("answered anew"), "{output:#?}");
    }
}

#[test]
fn an_outdated_certificate_is_trusted_neither_for_its_result_nor_for_files() {
    let folder = temp_folder("forged");
    let unasked = folder.join("unasked");
    let forged = serde_json::json!({
        "schema": "quorate/ballots-certificate", "version": 1, "certificate": "anything",
        "question": {"protocol": "om", "n": 3, "f": 1, "method": "check", "plot": unasked},
    });

    let file = write_file(&folder, "forged.json", forged.to_string());
    assert_begins(&run_args(&["prove", "verify", &file]), 11, "violated: ic2");
    assert!(!unasked.exists());
}

#[test]
fn a_later_version_is_named_whatever_else_the_file_has() {
    let folder = temp_folder("later");
    for (command, schema) in [
        ("replay", "trace"),
        ("prove verify", "certificate"),
        ("prove verify", "all-sizes-certificate"),
        ("prove verify", "ballots-certificate"),
        ("sweep paxos --merge", "sweep"),
    ] {
        let text = format!("{{\"new\":[],\"schema\":\"quorate/{schema}\",\"version\":99}}");
        let output = quorate(&format!("{command} {}", write_file(&folder, "later", text)));
        assert_rejected(&output, 3, schema);
        assert!(output.err.contains("take a later Quorate"), "{output:#?}");
    }
}

#[test]
fn a_checkpoint_is_resumed_or_its_search_is_made_anew() {
    let check =
        "check two-phase-commit -n 3 --max-timeouts 2 --max-crashes 2 --no-theorem --format json";
    let folder = temp_folder("checkpoints");
    let whole =
        quorate(&format!("{check} --checkpoint {}", folder.join("unused").display())).json();

    for (commit, note) in [("2bf086be", "was resumed"), ("e10b095d", "began again")] {
        let saved = std::fs::read(stored(&format!("{commit}/search.checkpoint"))).unwrap();
        let path = write_file(&folder, commit, saved);
        let continued = quorate(&format!("{check} --checkpoint {path}")).json();

        assert!(continued["notes"].to_string().contains(note), "{continued:#}");
        assert_eq!(continued["requirements"], whole["requirements"]);
        assert_eq!(continued["work"]["states"], whole["work"]["states"]);
    }
}
