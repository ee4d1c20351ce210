//! Workloads with invariants, and answers that only some objects have: right ones and their
//! neighbours.

use quorate_history::{Initial, Limits, Object, Promise, Question};

use crate::read;

/// The verdict on operations `process name request => answer`, one after the other, with the reason
/// for it or with what was not checked. An answer `fail` or `info` is the type of the last event.
fn verdict(object: Option<Object>, operations: &[&str]) -> String {
    let events = |operation: &&str| {
        let (asked, answer) = operation.split_once(" => ").expect("it has an answer");
        let [process, name, request] = asked.splitn(3, ' ').collect::<Vec<_>>()[..] else {
            panic!("{asked}")
        };
        let (kind, answer) =
            if matches!(answer, "fail" | "info") { (answer, request) } else { ("ok", answer) };
        let (name, is_final) = name.strip_suffix('!').map_or((name, false), |name| (name, true));
        let event = |kind, value| {
            format!(
                "{{:process {process} :type :{kind} :f :{name} :value {value} :final? {is_final}}}\n"
            )
        };
        event("invoke", request) + &event(kind, answer)
    };
    let history =
        read(&operations.iter().map(events).collect::<String>(), object).expect("it is a history");
    let (initial, promise, limits) = (Initial::Usual, Promise::default(), Limits::NONE);
    let question = Question { initial, promise, is_named: object.is_some(), limits };
    let answer = question.ask(&history).expect("the question fits");
    match (&answer.doubt, answer.is_violated()) {
        (Some(doubt), _) => format!("inconclusive: {doubt:?}"),
        (None, true) => format!("violated: {}", answer.reason.unwrap_or_default()),
        (None, false) => format!("holds: {}", answer.unchecked.join(", ")),
    }
}

/// Checks the verdict and a part of its reason, for each of several ends of a history.
#[track_caller]
fn check(start: &[&str], ends: &[(&[&str], &str, &str)]) {
    for (end, word, part) in ends {
        let said = verdict(None, &[start, end].concat());
        assert!(said.starts_with(word) && said.contains(part), "{end:?}: {said}");
    }
}

#[test]
fn a_broadcast_may_be_late_and_must_arrive() {
    check(
        &[
            "0 broadcast 1 => 1",
            "1 broadcast 2 => info",
            "2 broadcast 3 => fail",
            "3 read nil => []",
        ],
        &[
            (&["3 read! nil => [1]", "0 read! nil => [2 1]"], "holds", ""),
            (&["3 read! nil => []", "0 read! nil => [1]"], "violated", "never got 1"),
            (&["0 read nil => [1]"], "inconclusive", "may be stale"),
            (&["3 read nil => [1]"], "holds", ""),
            (&["3 read nil => [1]", "3 read nil => []"], "violated", "never got 1"),
            (&["3 read nil => [1 3]"], "violated", "was refused"),
            (&["3 read nil => [1 4]"], "violated", "nobody sent"),
            (&["3 read nil => [1 1]"], "holds", "duplicates"),
            (&["0 broadcast 4 => 4"], "inconclusive", "no read began after"),
        ],
    );
}

#[test]
fn final_reads_make_sets_and_counters_eventually_consistent() {
    let stale = ["0 add 1 => 1", "1 read nil => []"];
    check(
        &stale,
        &[(&["1 read! nil => [1]"], "holds", ""), (&["1 read nil => [1]"], "violated", "")],
    );
    check(
        &["0 add 5 => 5", "1 add -2 => info", "2 read nil => 0"],
        &[
            (&["2 read! nil => 3", "0 read! nil => 5"], "holds", ""),
            (&["2 read! nil => 0"], "violated", "the sum is 3 to 5"),
            (&["2 read nil => 6", "2 read! nil => 5"], "violated", "the sum is -2 to 5"),
        ],
    );
}

#[test]
fn a_bank_keeps_its_total() {
    let start = ["0 read nil => {0 10, 1 10}", "1 transfer {:from 0, :to 1, :amount 13} => info"];
    check(
        &start,
        &[
            (&["0 read nil => {0 7, 1 13}"], "holds", "which transfers"),
            (&["0 read nil => {0 7, 1 10}"], "violated", "a total of 17"),
            (&["0 read nil => {0 20, 1 nil}"], "violated", "no integer"),
            (&["0 read nil => {0 -3, 1 23}"], "violated", "overdraft-bank"),
            (&[], "inconclusive", "--initial"),
        ],
    );
    let overdrawn = [start[0], start[1], "0 read nil => {0 -3, 1 23}"];
    assert!(verdict(Some(Object::OverdraftBank), &overdrawn).starts_with("holds"));
}

#[test]
fn logs_lose_skip_and_repeat_nothing() {
    let (first, second) = (
        "1 poll [[:poll]] => [[:poll {7 [[0 :a]]}]]",
        "1 poll [[:poll]] => [[:poll {7 [[2 :b]]}]]",
    );
    let assign = "1 assign [7] => [7]";
    check(
        &[
            "0 send [[:send 7 :a]] => [[:send 7 [0 :a]]]",
            "0 send [[:send 7 :b]] => [[:send 7 [2 :b]]]",
            assign,
        ],
        &[
            (&[first, second, "1 crash nil => info"], "holds", ""),
            (&[second, assign, first], "holds", ""),
            (&[second, first], "violated", "goes back"),
            (&[second], "violated", "never that one"),
            (&[first], "inconclusive", "no poll has returned it"),
            (&[first, "1 poll! [[:poll]] => [[:poll {}]]"], "violated", "no poll ever returns it"),
            (&["1 poll [[:poll {7 0}]] => [[:poll {7 [[2 :b]]}]]"], "violated", "skips message :a"),
            (&["1 poll [[:poll]] => [[:poll {7 [[0 :b]]}]]"], "violated", "at offsets"),
            (&["2 send [[:send 7 :c]] => [[:send 7 [2 :c]]]"], "violated", "has messages"),
            (&["0 send [[:send 7 :c]] => [[:send 7 [1 :c]]]"], "violated", "after offset 2"),
            (
                &["2 send [[:send 7 :c]] => fail", "1 poll [[:poll]] => [[:poll {7 [[3 :c]]}]]"],
                "violated",
                "no send put",
            ),
        ],
    );
}

#[test]
fn a_guess_at_the_meaning_of_an_answer_violates_nothing() {
    check(
        &[],
        &[
            (&["0 incr nil => 1", "1 incr nil => 2"], "holds", ""),
            (&["0 incr nil => 0", "1 incr nil => 1"], "inconclusive", "FetchAndAdd"),
            (&["0 add 2 => 2", "1 add 2 => 2", "0 read nil => 4"], "holds", ""),
            (&["0 add 1 => true", "1 add 1 => true"], "inconclusive", "only means done"),
            (&["0 add 1 => true", "1 add 1 => false"], "holds", ""),
            (&["0 add 1 => false", "1 contains 1 => true"], "violated", ""),
            (
                &["0 send 1 => 0", "0 send 2 => 1", "1 poll nil => [[0 1] [1 2]]"],
                "inconclusive",
                "kafka",
            ),
            (
                &["0 enqueue 1 => 1", "0 enqueue 2 => false", "1 dequeue nil => 1"],
                "holds",
                "refusals of enqueue",
            ),
            (&["0 append 1 => 7", "1 read nil => [1]"], "holds", "answers to append"),
        ],
    );
}
