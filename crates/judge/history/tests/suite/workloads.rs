//! Tests of workloads with invariants and of object-specific results, on valid histories and small
//! invalid variants.

use quorate_history::{HistoryQuery, ObjectType, Outcome, ReadError};

/// Checks a serial history of operations written `process name argument => result`. Returns the
/// verdict with its reason, or with the unchecked aspects. A result of `fail` or `info` sets the
/// type of the completion, and a `!` after the name marks the operation as final.
fn verdict(object: Option<ObjectType>, operations: &[&str]) -> String {
    let events = |operation: &&str| {
        let (invocation, result) = operation.split_once(" => ").expect("it has an answer");
        let [process, name, request] = invocation.splitn(3, ' ').collect::<Vec<_>>()[..] else {
            panic!("{invocation}")
        };
        let (kind, result) =
            if matches!(result, "fail" | "info") { (result, request) } else { ("ok", result) };
        let (name, is_final) = name.strip_suffix('!').map_or((name, false), |name| (name, true));
        let event = |kind, value| {
            format!(
                "{{:process {process} :type :{kind} :f :{name} :value {value} :final? \
                    {is_final}}}\n"
            )
        };
        event("invoke", request) + &event(kind, result)
    };
    let query = HistoryQuery { object, ..HistoryQuery::default() };
    let text = &operations.iter().map(events).collect::<String>();
    let history = match query.read(text.as_bytes()) {
        Err(ReadError::TooLarge) => panic!("there is no limit"),
        Ok(history) => history,
        Err(ReadError::Invalid(error)) => return format!("refused: {error}"),
    };
    let answer = query.check(&history).expect("the question fits");
    match answer.outcome {
        Outcome::Holds(_) => format!("holds: {}", answer.unchecked.join(", ")),
        outcome => format!("{}: {outcome}", outcome.word()),
    }
}

/// Appends each of `ends` to `start`, and asserts the verdict and a fragment of its reason.
#[track_caller]
fn assert_verdicts(start: &[&str], ends: &[(&[&str], &str, &str)]) {
    for (end, expected, fragment) in ends {
        let actual = verdict(None, &[start, end].concat());
        assert!(actual.starts_with(expected) && actual.contains(fragment), "{end:?}: {actual}");
    }
}

#[test]
fn broadcast_may_be_delayed_but_not_lost() {
    assert_verdicts(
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
            (&["3 read nil => [2]", "3 read! nil => [1]"], "violated", "lacks 2 in the end"),
            (&["0 broadcast 4 => false"], "refused", "the type fail"),
            (&["0 broadcast 4 => 4"], "inconclusive", "no read began after"),
        ],
    );
}

#[test]
fn final_reads_make_sets_and_counters_eventually_consistent() {
    let stale = ["0 add 1 => 1", "1 read nil => []"];
    assert_verdicts(
        &stale,
        &[(&["1 read! nil => [1]"], "holds", ""), (&["1 read nil => [1]"], "violated", "")],
    );
    assert_verdicts(
        &["0 add 5 => 5", "1 add -2 => info", "2 read nil => 0"],
        &[
            (&["2 read! nil => 3", "0 read! nil => 5"], "holds", ""),
            (&["2 read! nil => 4"], "violated", "sums are 3 and 5"),
            (&["2 read nil => 1", "2 read! nil => info"], "violated", "sums are 0 and 3"),
            (&["2 read! nil => 5.5"], "refused", "return an integer"),
            (&["2 read! nil => 0"], "violated", "the sum is 3 to 5"),
            (&["2 read nil => 6", "2 read! nil => 5"], "violated", "the sum is -2 to 5"),
        ],
    );
}

#[test]
fn too_many_sums_are_undecided() {
    let adds: Vec<_> = (0..39).map(|at| format!("{at} add {} => info", 3_i64.pow(at))).collect();
    assert_verdicts(
        &adds.iter().map(String::as_str).collect::<Vec<_>>(),
        &[
            (&["40 read! nil => 1000000000000000"], "inconclusive", "too many sums"),
            (&["40 read! nil => -1"], "violated", "the sum is 0 to"),
        ],
    );
}

#[test]
fn bank_total_must_be_conserved() {
    let start = ["0 read nil => {0 10, 1 10}", "1 transfer {:from 0, :to 1, :amount 13} => info"];
    assert_verdicts(
        &start,
        &[
            (&["0 read nil => {0 7, 1 13}"], "holds", "which transfers"),
            (&["0 read nil => {0 7, 1 10}"], "violated", "a total of 17"),
            (&["0 read nil => {0 20, 1 nil}"], "refused", "integer balances"),
            (&["0 read nil => {0 7.5, 1 12.5}"], "refused", "integer balances"),
            (&["0 read nil => [[0 10] [1 10]]"], "refused", "integer balances"),
            (&["0 read nil => nil"], "refused", "integer balances"),
            (&["0 transfer 5 => 5"], "refused", "integer amount"),
            (&["0 read nil => {0 -3, 1 23}"], "violated", "overdraft-bank"),
            (&[], "inconclusive", "--initial"),
        ],
    );
    let overdrawn = [start[0], start[1], "0 read nil => {0 -3, 1 23}"];
    assert!(verdict(Some(ObjectType::OverdraftBank), &overdrawn).starts_with("holds"));
}

#[test]
fn kafka_logs_must_not_lose_skip_or_duplicate() {
    let (first, second) = (
        "1 poll [[:poll]] => [[:poll {7 [[0 :a]]}]]",
        "1 poll [[:poll]] => [[:poll {7 [[2 :b]]}]]",
    );
    let third = "1 poll [[:poll]] => [[:poll {7 [[3 :c]]}]]";
    let both = "2 txn [[:send 7 :c] [:send 7 :d]] => info";
    let end = "1 poll! [[:poll]] => [[:poll {}]]";
    let assign = "1 assign [7] => [7]";
    assert_verdicts(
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
                "whose send failed",
            ),
            (&["1 poll [[:poll]] => [[:poll {7 [[3 :c]]}]]"], "violated", "no send put"),
            (
                &["2 send [[:send 7 :c]] => [[:send 7 [1 :c]]]", first, assign, second],
                "violated",
                "skips message :c",
            ),
            (&[first, "1 assign [8] => [8]", end], "inconclusive", "assign that key"),
            (&[first, second, both, third, end], "violated", "with message :d of key 7"),
            (&[first, second, both, third], "inconclusive", "no poll has returned it"),
            (&[both, both, third], "inconclusive", "make the messages unique"),
            (&["2 send [[:send 7 :b]] => [[:send 7 [2 :b]]]"], "violated", "has messages"),
            (&["1 poll [[:poll]] => [[:poll [[0 :a]]]]"], "refused", "list steps"),
            (&["1 poll [[:poll]] => [[:poll {7 :a}]]"], "refused", "list steps"),
            (&["1 poll [[:pol]] => info"], "refused", "list steps"),
            (&["0 send [[:send 7 :c]] => [[:send 7 3]]"], "refused", "list steps"),
            (&["0 send [[:send 7 :c]] => []"], "refused", "list steps"),
            (&["1 assign 7 => 7"], "refused", "list keys"),
            (&["1 list-committed-offsets [7] => {7 :a}"], "refused", "keys to offsets"),
        ],
    );
}

#[test]
fn ambiguous_results_cause_no_false_violations() {
    assert_verdicts(
        &[],
        &[
            (&["0 incr nil => 1", "1 incr nil => 2"], "holds", ""),
            (&["0 incr nil => 0", "1 incr nil => 1"], "inconclusive", "fetch-and-add"),
            (&["0 add 2 => 2", "1 add 2 => 2", "0 read nil => 4"], "holds", ""),
            (&["0 add 1 => true", "1 add 1 => true"], "inconclusive", "element was new"),
            (&["0 add 1 => true", "1 add 1 => false"], "holds", ""),
            (&["0 add 1 => false", "1 contains 1 => true"], "violated", ""),
            (
                &["0 send 1 => 0", "0 send 2 => 1", "1 poll nil => [[0 1] [1 2]]"],
                "refused",
                "no operation send",
            ),
            (
                &["0 enqueue 1 => 1", "0 enqueue 2 => false", "1 dequeue nil => 1"],
                "refused",
                "cannot return false",
            ),
            (&["0 append 1 => 7", "1 read nil => [1]"], "holds", "results of append"),
        ],
    );
}
