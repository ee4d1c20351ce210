//! Tests `quorate errata`, which reproduces errors in published protocols.

use std::path::Path;

use crate::program::{assert_rejected, quorate, run_args, temp_folder};

/// The maximum running time, in seconds, of the errata that
/// `quick_errata_match_the_documented_table` runs. It applies to the sum of the times in
/// docs/errata.md for the published and the repaired protocol.
const QUICK_S: f64 = 2.0;

/// Parses the table in docs/errata.md into rows of cells.
fn rows() -> Vec<Vec<String>> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/errata.md");
    let text = std::fs::read_to_string(path).expect("docs/errata.md is there");
    let lines = text.lines().skip_while(|line| !line.starts_with("| - |")).skip(1);
    let cells = |line: &str| line.trim_matches('|').split(" | ").map(|c| c.trim().into()).collect();
    lines.filter(|line| line.starts_with('|')).map(cells).collect()
}

/// Parses the seconds in a cell such as `12 states in 0.3 s`.
fn seconds(cell: &str) -> f64 {
    let time = cell.rsplit(" in ").next().and_then(|text| text.strip_suffix(" s"));
    time.and_then(|text| text.parse().ok()).unwrap_or_else(|| panic!("no time in {cell}"))
}

#[test]
fn quick_errata_match_the_documented_table() {
    let mut tried = 0;
    for row in rows() {
        let [name, case, _, breaks, searched, length, _, _, again] = &row[..] else {
            panic!("{row:?} has other columns")
        };
        if seconds(searched) + seconds(again) > QUICK_S {
            continue;
        }
        let result = run_args(&["errata", name, "--mutant", case, "--format", "json"]);
        assert_eq!(result.code, 0, "{name} {case}: {}", result.err);
        let json = result.json();
        assert_eq!(json["length"], length.as_str(), "{name} {case}");
        let lines = json["published"]["requirements"].as_array().expect("it was judged");
        let broken = |line: &serde_json::Value| {
            line["name"] == breaks.as_str() && line["verdict"] == "violated"
        };
        // A scripted non-terminating schedule is reported as inconclusive.
        let goes_on =
            searched.starts_with("1 run ") && json["published"]["verdict"] == "inconclusive";
        assert!(goes_on || lines.iter().any(broken), "{name} {case} breaks {breaks}");
        tried += 1;
    }
    assert!(tried > 0, "no error is quick");
}

#[test]
fn the_table_has_every_case_of_the_list() {
    let json = quorate("errata --format json").json();
    let rows = rows();
    let mut cases = 0;
    for entry in json["errata"].as_array().expect("there are errors") {
        for case in entry["cases"].as_array().expect("an error has cases") {
            let found = rows.iter().any(|row| entry["name"] == row[0] && case["name"] == row[1]);
            assert!(found, "no row for {case}: write docs/errata.md with `errata --all`");
            cases += 1;
        }
    }
    assert_eq!(cases, rows.len(), "the table has a row for an error that is gone");
}

#[test]
fn erratum_shows_flaw_repair_and_counterexample() {
    let picture = temp_folder("errata").join("run.svg").display().to_string();
    let result = run_args(&["errata", "raft-one-server", "--svg", &picture]);
    assert_eq!(result.code, 0, "{result:#?}");
    for part in ["flaw", "repair", "As published", "violated", "As repaired", "proved"] {
        assert!(result.out.contains(part), "{part} is missing in {}", result.out);
    }
    let drawn = std::fs::read_to_string(picture).expect("the picture was written");
    assert!(drawn.starts_with("<svg"), "{drawn:.80}");
}

#[test]
fn a_wrong_name_is_refused_with_the_nearest_one() {
    let result = quorate("errata raft-one-sever");
    assert_rejected(&result, 2, "a name");
    assert!(result.err.contains("did you mean raft-one-server?"), "{}", result.err);
    let result = quorate("errata raft-one-server --mutant change-before");
    assert_rejected(&result, 2, "a mutant");
    assert!(result.err.contains("did you mean change-before-term?"), "{}", result.err);
}
