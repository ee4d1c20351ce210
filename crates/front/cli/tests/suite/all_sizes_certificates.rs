//! Tests that a certificate for all sizes is checked: by `prove verify`, and by other solvers.

use std::process::Command;

use quorate_all_sizes::certificate::Certificate;
use quorate_seeds::size;
use serde_json::Value as Json;

use crate::program::{assert_rejected, quorate, temp_folder, write_file};

/// One protocol for each kind of proof.
const PROTOCOLS: [&str; 6] =
    ["phase-king", "min-flood", "ben-or", "uniform", "two-phase-commit", "pbft"];

fn certificate(protocol: &str, test: &str) -> Json {
    let path = temp_folder(&format!("all-sizes-{test}-{protocol}")).join("proof.json");
    quorate(&format!("check {protocol} --all-sizes --certificate {}", path.display()));
    let verified = quorate(&format!("prove verify {}", path.display()));
    assert!(verified.code == 0 && verified.out.contains("is that of the code"), "{verified:#?}");
    serde_json::from_slice(&std::fs::read(path).expect("it was written")).expect("it is JSON")
}

/// Returns the JSON pointers of all values under the key `wanted`.
fn pointers(json: &Json, wanted: &str, prefix: &str) -> Vec<String> {
    let children: Vec<(String, &Json)> = match json {
        Json::Object(all) => all.iter().map(|(key, it)| (key.clone(), it)).collect(),
        Json::Array(all) => all.iter().enumerate().map(|(at, it)| (at.to_string(), it)).collect(),
        _ => Vec::new(),
    };
    let of = |(key, child): (String, &Json)| {
        let own = format!("{prefix}/{key}");
        pointers(child, wanted, &own).into_iter().chain((key == wanted).then_some(own))
    };
    children.into_iter().flat_map(of).collect()
}

/// Returns copies of a document, each with one value under the key `wanted` changed: a few that are
/// spread over it, or in a soak run many.
fn changed(
    json: &Json,
    wanted: &str,
    change: impl Fn(&mut Json) -> Option<()>,
) -> Vec<(String, Json)> {
    let (all, most) = (pointers(json, wanted, ""), size(2, 200));
    let copies = all.iter().step_by(all.len() / most + 1).filter_map(|pointer| {
        let mut copy = json.clone();
        change(copy.pointer_mut(pointer)?).map(|()| (pointer.clone(), copy))
    });
    copies.collect()
}

fn add_one(number: &mut Json) -> Option<()> {
    *number = (number.as_i64()? + 1).into();
    Some(())
}

fn remove_last(list: &mut Json) -> Option<()> {
    list.as_array_mut()?.pop().map(drop)
}

#[test]
fn a_changed_factor_node_case_or_bound_is_refused() {
    for protocol in PROTOCOLS {
        let json = certificate(protocol, "changed")["certificate"].take();
        // A constant that is positive by itself stays so with any factor.
        let factor =
            |sum: &mut Json| add_one(&mut sum.as_array_mut().filter(|it| it.len() > 1)?[0][0]);
        let lower = |bound: &mut Json| {
            bound.as_i64().filter(|it| *it > 1).map(|it| *bound = (it - 1).into())
        };
        let copies = [
            changed(&json, "sum", factor),
            changed(&json, "sum", remove_last),
            changed(&json, "branches", remove_last),
            changed(&json, "locals", remove_last),
            changed(&json, "nodes", remove_last),
            changed(&json, "per_f", lower),
        ]
        .concat();
        assert!(copies.len() >= size(3, 5), "{protocol}");
        for (pointer, copy) in copies {
            let copy: Certificate = serde_json::from_value(copy).expect("it keeps its form");
            assert!(quorate_all_sizes::verify(&copy).is_err(), "{protocol}: {pointer}");
        }
    }
}

#[test]
fn a_changed_path_is_refused() {
    let folder = temp_folder("all-sizes-paths");
    for protocol in ["phase-king", "uniform"] {
        let json = certificate(protocol, "path");
        let copies = changed(&json, "test", |test| add_one(&mut test[0]["constant"]));
        assert!(!copies.is_empty());
        for (_, copy) in copies {
            let path = write_file(&folder, "changed.json", copy.to_string());
            let result = quorate(&format!("prove verify {path}"));
            assert_rejected(&result, 3, protocol);
            assert!(result.err.contains("is not that of the code"), "{result:#?}");
        }
    }
}

/// Without the code to compare with, the verifier is all that stands against such a file.
#[test]
fn numbers_that_name_nothing_are_refused_without_a_panic() {
    for protocol in ["phase-king", "uniform"] {
        let json = certificate(protocol, "numbers")["certificate"].take();
        for key in [
            "state",
            "step",
            "leaf",
            "node",
            "process",
            "phase",
            "king",
            "from-leader",
            "correct-king",
        ] {
            for (pointer, copy) in
                changed(&json, key, |it| it.as_u64().map(|_| *it = 60_000.into()))
            {
                let copy: Certificate = serde_json::from_value(copy).expect("it keeps its form");
                // The state after a path that no run takes does not matter.
                let is_refused = quorate_all_sizes::verify(&copy).is_err();
                assert!(is_refused || matches!(key, "state" | "process"), "{protocol}: {pointer}");
            }
        }
    }
}

/// Each query carries our answer. The mutants add queries that have solutions.
#[test]
#[ignore = "needs z3, cvc5"]
fn z3_and_cvc5_give_the_same_answers() {
    let path = temp_folder("all-sizes-smtlib").join("queries.smt2");
    let more =
        ["phase-king-3f", "bracha", "phase-king --mutant at-least", "uniform --mutant f-acks"];
    let short = vec!["uniform", "uniform --mutant f-acks"];
    for options in size(short, Vec::from_iter(PROTOCOLS.into_iter().chain(more))) {
        quorate(&format!("check {options} --all-sizes --smtlib {}", path.display()));
        let text = std::fs::read_to_string(&path).expect("it was written");
        let ours: Vec<&str> = text
            .lines()
            .filter_map(|it| it.strip_prefix("(set-info :status ")?.strip_suffix(')'))
            .collect();
        assert!(ours.contains(&"unsat"), "{options}");
        for solver in [&["z3"][..], &["cvc5", "--incremental"]] {
            let done = Command::new(solver[0]).args(&solver[1..]).arg(&path).output();
            let out = String::from_utf8(done.expect("the solver runs").stdout).expect("it is text");
            assert_eq!(out.lines().collect::<Vec<_>>(), ours, "{options}: {solver:?}");
        }
    }
}
