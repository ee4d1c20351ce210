//! The errors of puts with versions, beside a search over the rule of MIT's course 6.5840.

use quorate_seeds::seeds;
use quorate_test::{JudgeOptions, PendingHistory};
use serde_json::json;

use crate::program::{temp_folder, write_file};
use crate::support::{assert_says, run_in};

/// A put if it has an error, or else a get.
#[derive(Clone, Copy)]
struct Record {
    version: u64,
    value: u64,
    error: Option<&'static str>,
    start: u64,
    end: u64,
}

fn history(records: &[Record]) -> String {
    let line = |(client, record): (usize, &Record)| {
        let Record { version, value, error, start, end } = *record;
        let (input, output) = match (error, version) {
            (Some(error), _) => {
                (json!({"Op": "put", "Value": value, "Version": version}), json!({"Err": error}))
            }
            (None, 0) => {
                (json!({"Op": "get", "Version": 0}), json!({"Version": 0, "Err": "ErrNoKey"}))
            }
            (None, _) => (
                json!({"Op": "get", "Version": 0}),
                json!({"Value": value, "Version": version, "Err": "OK"}),
            ),
        };
        let record = json!({
            "ClientId": client, "Input": input, "Output": output, "Call": start, "Return": end,
        });
        format!("{record}\n")
    };
    records.iter().enumerate().map(line).collect()
}

fn has_order(left: &[Record], (version, value): (u64, u64)) -> bool {
    left.is_empty()
        || (0..left.len()).any(|at| {
            let (next, rest) = (left[at], [&left[..at], &left[at + 1..]].concat());
            let matches = next.version == version;
            let is_legal = match next.error {
                None => matches && (version == 0 || next.value == value),
                Some("OK") => matches,
                Some("ErrVersion") => !matches,
                Some("ErrNoKey") => !matches && version == 0,
                Some(_) => true,
            };
            let after = if next.error.is_some() && matches {
                (version + 1, next.value)
            } else {
                (version, value)
            };
            is_legal && rest.iter().all(|other| other.end > next.start) && has_order(&rest, after)
        })
}

#[test]
fn the_verdicts_are_those_of_trying_every_order() {
    let (mut holding, mut violated) = (0, 0);
    for seed in seeds(1_000, 50_000) {
        let mut random = fastrand::Rng::with_seed(seed);
        let record = |at: u64| Record {
            version: random.u64(0..=at.min(2)),
            value: random.u64(1..3),
            error: [
                None,
                Some("OK"),
                Some("ErrVersion"),
                Some("ErrNoKey"),
                Some("ErrMaybe"),
                Some("ErrMaybe"),
            ][random.usize(..6)],
            start: 4 * at,
            end: 4 * at + 1 + 4 * random.u64(..2),
        };
        let records: Vec<Record> = (0..4).map(record).collect();
        let mut pending = PendingHistory::new(JudgeOptions::default()).expect("they are valid");
        assert!(pending.add(&history(&records)));
        let judgement = pending.judge().expect("it is a history");
        match (judgement.json["verdict"].as_str(), has_order(&records, (0, 0))) {
            (Some("holds"), true) => holding += 1,
            (Some("violated"), false) => violated += 1,
            (_, true) if judgement.text.contains("vacuous") => {}
            _ => panic!("{}{}", history(&records), judgement.text),
        }
    }
    assert!(holding > 20 && violated > 20, "{holding} hold, {violated} are violated");
}

#[test]
fn a_wrong_refusal_has_a_witness_and_a_certificate() {
    let folder = temp_folder("refusal");
    let put =
        |error, start| Record { version: 0, value: 1, error: Some(error), start, end: start + 1 };
    write_file(&folder, "history", history(&[put("ErrVersion", 0), put("OK", 2)]));
    assert_says(
        &run_in(&folder, "judge history --witness witness --certificate saved"),
        10,
        "ErrVersion",
    );
    assert_says(&run_in(&folder, "judge witness"), 10, "ErrVersion");
    let verified = run_in(&folder, "judge history --verify saved");
    assert_says(&verified, 0, "verified: linearizable is violated");
    assert!(!verified.out.contains("anew"), "{}", verified.out);
}
