//! Tests that equivalent notations for operations neither cause a false violation nor hide a real
//! one.

use quorate_history::{
    ConsistencyModel, HistoryQuery, HistoryQueryResult, InitialValue, Limits, Verdict,
    check_linearizability, parse_events,
};

use crate::history;

/// Builds a history without concurrency from operations written as `process name argument ->
/// result`.
fn log(operations: &str) -> String {
    let events = |operation: &str| {
        let (invocation, result) = operation.trim().split_once(" -> ").expect("it has an answer");
        let (process, rest) = invocation.split_once(' ').expect("it has a process");
        let (name, _) = rest.split_once(' ').expect("it has a request");
        match result {
            "info" | "fail" => format!("{process} :invoke :{rest}\n{process} :{result} :{rest}\n"),
            _ => format!("{process} :invoke :{rest}\n{process} :ok :{name} {result}\n"),
        }
    };
    operations.split(';').map(events).collect()
}

fn check_query(text: &str, shrinks: bool) -> HistoryQueryResult {
    let (consistency, limits) = (ConsistencyModel::default(), Limits { shrinks, ..Limits::NONE });
    let query = HistoryQuery {
        initial: InitialValue::Default,
        consistency,
        is_object_given: false,
        limits,
    };
    query.check(&history(text)).expect("it is a history")
}

/// Asserts that each history gets the verdict `wanted`, both with and without minimisation of the
/// counterexample.
fn assert_verdicts(wanted: &str, histories: &[&str]) {
    for (operations, shrinks) in histories.iter().flat_map(|one| [(one, true), (one, false)]) {
        let result = check_query(&log(operations), shrinks);
        let found = match result.inconclusive {
            Some(_) => "doubt",
            None if result.is_violated() => "violated",
            None => "holds",
        };
        assert_eq!(found, wanted, "{operations}");
    }
}

fn reason(operations: &str) -> String {
    let text = log(operations);
    let Verdict::Violated(witness) = check_query(&text, true).check_result.verdict else {
        panic!("{operations} is not violated")
    };
    witness.reason(&history(&text))
}

#[test]
fn multi_register_notations_are_recognised() {
    let after_a_key = "0 write [5 [[:w 1 1]]] -> [5 [[:w 1 1]]]; 1 read [6 [[:r 1 nil]]] -> ";
    let keyless_read = "0 write [[:w 1 1]] -> nil; 0 write [[:w 2 1]] -> nil; 1 read nil -> ";
    let maps = "0 write {:x 1} -> nil; 0 write {:y 2} -> nil; 1 read {:x nil :y nil} -> ";
    let empty = "0 txn [[:w 1 1]] -> [[:w 1 1]]; 0 txn [] -> []; 1 txn [[:r 1 nil]] -> ";
    for (start, right, wrong) in [
        (after_a_key, "[6 [[:r 1 nil]]]", "[6 [[:r 1 nil]]]; 1 read [5 nil] -> [5 [[:r 1 nil]]]"),
        (keyless_read, "[[:r 1 1] [:r 2 1]]", "[[:r 1 nil] [:r 2 1]]"),
        (maps, "{:x 1 :y 2}", "{:x nil :y 2}"),
        (empty, "[[:r 1 1]]", "[[:r 1 nil]]"),
    ] {
        assert_verdicts("holds", &[&format!("{start}{right}")]);
        assert_verdicts("violated", &[&format!("{start}{wrong}")]);
    }
}

#[test]
fn versions_are_recognised_without_a_read() {
    assert_verdicts(
        "holds",
        &[
            "0 write [7 [nil 3]] -> info; 1 write [7 [nil 4]] -> [7 [2 4]]",
            "0 write [7 [nil 3]] -> [7 [1 3]]; 1 read [7 nil] -> [7 [1 3]]; 1 read [8 nil] -> [8 nil]",
        ],
    );
    assert_verdicts(
        "violated",
        &[
            "0 write [7 [nil 3]] -> [7 [1 3]]; 0 write [7 [nil 4]] -> [7 [3 4]]",
            "0 write [7 [nil 3]] -> [7 [1 3]]; 1 read [7 nil] -> [7 nil]",
            "0 write [7 [nil 3]] -> fail; 1 read [7 [nil nil]] -> [7 [1 3]]",
        ],
    );
}

#[test]
fn a_history_may_begin_with_any_value() {
    assert_verdicts(
        "doubt",
        &[
            "1 read [7 [nil nil]] -> [7 [5 3]]; 0 write [7 [nil 4]] -> [7 [6 4]]",
            r#"1 read nil -> ""; 0 write "x" -> "x""#,
            "1 cas [0 1] -> info; 2 read nil -> 1",
        ],
    );
}

#[test]
fn named_locks_and_false_refusals_are_recognised() {
    let named = "0 acquire :a -> :a; 1 acquire :b -> :b; ";
    assert_verdicts(
        "holds",
        &[
            &format!("{named}0 release :a -> :a; 1 acquire :a -> :a"),
            "0 acquire nil -> true; 1 acquire nil -> false",
        ],
    );
    assert_verdicts(
        "violated",
        &[&format!("{named}1 acquire :a -> :a"), "0 lock :a -> :a; 1 lock :b -> :b"],
    );
    assert_verdicts("doubt", &["0 acquire nil -> {:fence 5}; 0 acquire nil -> {:fence 5}"]);
}

/// A drain must not count as unordered dequeues of its elements alone, or a queue that lost an
/// element would pass.
#[test]
fn drain_must_empty_the_queue_in_order() {
    let two = "1 dequeue nil -> :empty; 0 enqueue 1 -> 1; 0 enqueue 2 -> 2; ";
    let after = |rest: &str| format!("{two}{rest}");
    assert_verdicts(
        "holds",
        &[
            &after("1 drain nil -> [1 2]; 0 enqueue 3 -> 3; 1 drain nil -> [3]"),
            &after("1 drain nil -> #{2 1}"),
            &after("2 dequeue nil -> info; 1 drain nil -> [2]"),
        ],
    );
    assert_verdicts("violated", &[&after("1 drain nil -> [1]"), &after("1 drain nil -> [2 1]")]);
}

#[test]
fn the_reason_names_the_element() {
    let adds: String = (0..100).map(|value| format!("0 add {value} -> {value}; ")).collect();
    let found: Vec<String> = (0..100).filter(|it| *it != 50).map(|it| it.to_string()).collect();
    let set = history(&log(&format!("{adds}1 read nil -> #{{{}}}", found.join(" "))));
    // The attempt to shrink this witness takes seconds.
    let limits = Limits { shrinks: crate::size(false, true), ..Limits::NONE };
    let Verdict::Violated(witness) = check_linearizability(&set, limits).verdict else { panic!() };
    assert_eq!(
        witness.reason(&set),
        "line 201 (process 1): 50 is missing, though it was added in line 101"
    );
    assert_eq!(
        reason("0 enqueue 1 -> 1; 0 enqueue 2 -> 2; 1 dequeue nil -> 2"),
        "line 5 (process 1): 1 of line 1 was enqueued earlier and not dequeued"
    );
    assert_eq!(
        reason("0 acquire nil -> nil; 1 acquire nil -> nil"),
        "by line 3, the lock was acquired 2 times, but no release was invoked"
    );
}

#[test]
fn gaps_and_second_runs_in_a_log_are_detected() {
    let write = log("0 write 1 -> 1");
    let gap = |text: String| parse_events(&text, None).map(|recording| recording.first_gap);
    assert_eq!(gap(format!("{write}...\n{write}")), Ok(Some(3)));
    assert_eq!(gap(format!("...\n{write}{write}...\n")), Ok(None));
    let twice = gap(format!("{write}INFO jepsen.core: Running test:\n{write}"));
    assert!(twice.is_err_and(|bad| bad.line == 3));
}
