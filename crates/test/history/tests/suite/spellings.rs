//! Testers write the same thing in many ways. None of them is an alarm, and none hides a fault.

use quorate_history::{Answer, Initial, Limits, Promise, Question, Verdict, recording};

use crate::history;

/// A log of operations one after the other, each written as `process name request -> answer`.
fn log(operations: &str) -> String {
    let events = |operation: &str| {
        let (asked, answer) = operation.trim().split_once(" -> ").expect("it has an answer");
        let (process, rest) = asked.split_once(' ').expect("it has a process");
        let (name, _) = rest.split_once(' ').expect("it has a request");
        match answer {
            "info" | "fail" => format!("{process} :invoke :{rest}\n{process} :{answer} :{rest}\n"),
            _ => format!("{process} :invoke :{rest}\n{process} :ok :{name} {answer}\n"),
        }
    };
    operations.split(';').map(events).collect()
}

fn answer(text: &str, shrinks: bool) -> Answer {
    let (promise, limits) = (Promise::default(), Limits { shrinks, ..Limits::NONE });
    let question = Question { initial: Initial::Usual, promise, is_named: false, limits };
    question.ask(&history(text)).expect("it is a history")
}

/// Checks the verdict of each history, with and without the search for a small witness.
fn all_are(wanted: &str, histories: &[&str]) {
    for (operations, shrinks) in histories.iter().flat_map(|one| [(one, true), (one, false)]) {
        let answer = answer(&log(operations), shrinks);
        let found = match answer.doubt {
            Some(_) => "doubt",
            None if answer.is_violated() => "violated",
            None => "holds",
        };
        assert_eq!(found, wanted, "{operations}");
    }
}

fn reason(operations: &str) -> String {
    let text = log(operations);
    let Verdict::Violated(witness) = answer(&text, true).judgement.verdict else {
        panic!("{operations} is not violated")
    };
    witness.reason(&history(&text))
}

#[test]
fn several_registers_are_not_taken_for_one() {
    let after_a_key = "0 write [5 [[:w 1 1]]] -> [5 [[:w 1 1]]]; 1 read [6 [[:r 1 nil]]] -> ";
    let unasked = "0 write [[:w 1 1]] -> nil; 0 write [[:w 2 1]] -> nil; 1 read nil -> ";
    let maps = "0 write {:x 1} -> nil; 0 write {:y 2} -> nil; 1 read {:x nil :y nil} -> ";
    let empty = "0 txn [[:w 1 1]] -> [[:w 1 1]]; 0 txn [] -> []; 1 txn [[:r 1 nil]] -> ";
    for (start, right, wrong) in [
        (after_a_key, "[6 [[:r 1 nil]]]", "[6 [[:r 1 nil]]]; 1 read [5 nil] -> [5 [[:r 1 nil]]]"),
        (unasked, "[[:r 1 1] [:r 2 1]]", "[[:r 1 nil] [:r 2 1]]"),
        (maps, "{:x 1 :y 2}", "{:x nil :y 2}"),
        (empty, "[[:r 1 1]]", "[[:r 1 nil]]"),
    ] {
        all_are("holds", &[&format!("{start}{right}")]);
        all_are("violated", &[&format!("{start}{wrong}")]);
    }
}

#[test]
fn versions_are_recognised_without_a_read() {
    all_are(
        "holds",
        &[
            "0 write [7 [nil 3]] -> info; 1 write [7 [nil 4]] -> [7 [2 4]]",
            "0 write [7 [nil 3]] -> [7 [1 3]]; 1 read [7 nil] -> [7 [1 3]]; 1 read [8 nil] -> [8 nil]",
        ],
    );
    all_are(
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
    all_are(
        "doubt",
        &[
            "1 read [7 [nil nil]] -> [7 [5 3]]; 0 write [7 [nil 4]] -> [7 [6 4]]",
            r#"1 read nil -> ""; 0 write "x" -> "x""#,
            "1 cas [0 1] -> info; 2 read nil -> 1",
        ],
    );
}

#[test]
fn locks_may_have_names_and_refuse_with_false() {
    let named = "0 acquire :a -> :a; 1 acquire :b -> :b; ";
    all_are(
        "holds",
        &[
            &format!("{named}0 release :a -> :a; 1 acquire :a -> :a"),
            "0 acquire nil -> true; 1 acquire nil -> false",
        ],
    );
    all_are(
        "violated",
        &[&format!("{named}1 acquire :a -> :a"), "0 lock :a -> :a; 1 lock :b -> :b"],
    );
    all_are("doubt", &["0 acquire nil -> {:fence 5}; 0 acquire nil -> {:fence 5}"]);
}

/// A drain was once taken for as many requests as it had elements, in any order. So a queue that
/// had lost an element passed.
#[test]
fn a_drain_leaves_nothing_and_keeps_the_order() {
    let two = "1 dequeue nil -> :empty; 0 enqueue 1 -> 1; 0 enqueue 2 -> 2; ";
    let after = |rest: &str| format!("{two}{rest}");
    all_are(
        "holds",
        &[
            &after("1 drain nil -> [1 2]; 0 enqueue 3 -> 3; 1 drain nil -> [3]"),
            &after("1 drain nil -> #{2 1}"),
            &after("2 dequeue nil -> info; 1 drain nil -> [2]"),
        ],
    );
    all_are("violated", &[&after("1 drain nil -> [1]"), &after("1 drain nil -> [2 1]")]);
}

#[test]
fn the_reason_names_the_element() {
    let adds: String = (0..100).map(|value| format!("0 add {value} -> {value}; ")).collect();
    let found: Vec<String> = (0..100).filter(|it| *it != 50).map(|it| it.to_string()).collect();
    assert_eq!(
        reason(&format!("{adds}1 read nil -> #{{{}}}", found.join(" "))),
        "line 201 (process 1): 50 is missing, though it was added in line 101"
    );
    assert_eq!(
        reason("0 enqueue 1 -> 1; 0 enqueue 2 -> 2; 1 dequeue nil -> 2"),
        "line 5 (process 1): 1 of line 1 was put in earlier, and was still there"
    );
    assert_eq!(
        reason("0 acquire nil -> nil; 1 acquire nil -> nil"),
        "with line 3, the lock was acquired 2 times, but nobody asked to release it"
    );
}

#[test]
fn a_log_says_where_it_is_not_one_whole_test() {
    let write = log("0 write 1 -> 1");
    let gap = |text: String| recording(&text, None).map(|recording| recording.gap);
    assert_eq!(gap(format!("{write}...\n{write}")), Ok(Some(3)));
    assert_eq!(gap(format!("...\n{write}{write}...\n")), Ok(None));
    let twice = gap(format!("{write}INFO jepsen.core: Running test:\n{write}"));
    assert!(twice.is_err_and(|bad| bad.line == 3));
}
