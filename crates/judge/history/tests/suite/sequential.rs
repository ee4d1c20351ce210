//! Tests of sequential consistency, on histories that separate it from linearizability.

use quorate_history::{ConsistencyModel, HistoryError, HistoryQuery, ObjectType, Outcome};

use crate::is_linearizable;

fn check(text: &str, object: Option<ObjectType>) -> Result<bool, HistoryError> {
    let query = HistoryQuery {
        consistency: ConsistencyModel::named("sequential"),
        object,
        ..HistoryQuery::default()
    };
    let outcome = query.check(&query.read(text.as_bytes()).expect("it is a history"))?.outcome;
    assert!(!matches!(outcome, Outcome::Inconclusive(_)), "{outcome}");
    Ok(matches!(outcome, Outcome::Holds(_)))
}

fn is_sequential(text: &str) -> bool {
    check(text, None).expect("these are reads and writes")
}

/// Builds a history without concurrency from pairs of a process and an operation.
fn serial_history(operations: &[(u32, &str)]) -> String {
    let lines = operations.iter().map(|(process, completion)| {
        let invocation = match completion.split_once(' ') {
            Some((":read", value)) => match value.split_once(' ') {
                Some((key, _)) => format!(":read {key} nil]"),
                None => ":read nil".into(),
            },
            _ => completion.to_string(),
        };
        format!("{process} :invoke {invocation}\n{process} :ok {completion}\n")
    });
    lines.collect()
}

#[test]
fn a_stale_read_of_another_process_is_sequential_and_not_linearizable() {
    let text = serial_history(&[(0, ":write 1"), (1, ":write 2"), (0, ":read 1")]);
    assert!(is_sequential(&text) && !is_linearizable(&text));
}

#[test]
fn two_orders_of_concurrent_writes_are_not_sequential() {
    let text = serial_history(&[
        (0, ":write 1"),
        (1, ":write 2"),
        (2, ":read 1"),
        (2, ":read 2"),
        (3, ":read 2"),
        (3, ":read 1"),
    ]);
    assert!(!is_sequential(&text));
}

/// Figure 3(a) of Bouajjani et al.: a process that has read a reply must also see the write that
/// caused it.
#[test]
fn a_reply_that_is_seen_before_its_question_is_not_sequential() {
    let text = serial_history(&[
        (0, ":write [question 1]"),
        (1, ":read [question 1]"),
        (1, ":write [reply 1]"),
        (2, ":read [reply 1]"),
        (2, ":read [question nil]"),
        (3, ":read [other nil]"),
    ]);
    assert!(!is_sequential(&text));
}

#[test]
fn thin_air_read_is_not_sequential() {
    let text = serial_history(&[(0, ":write 1"), (1, ":read 7"), (0, ":read 1")]);
    assert!(!is_sequential(&text));
}

#[test]
fn sequential_consistency_is_not_compositional() {
    let text = serial_history(&[
        (0, ":write [x 1]"),
        (0, ":read [y nil]"),
        (1, ":write [y 1]"),
        (1, ":read [x nil]"),
    ]);
    assert!(!is_sequential(&text));
}

#[test]
fn indeterminate_operation_does_not_precede_later_ones() {
    let text = "0 :invoke :write 1\n0 :info :write 1\n0 :invoke :read nil\n0 :ok :read nil\n\
                1 :invoke :read nil\n1 :ok :read nil\n1 :invoke :read nil\n1 :ok :read 1\n";
    assert!(is_sequential(text));
    let before = "0 :invoke :read nil\n0 :ok :read 1\n0 :invoke :write 1\n0 :info :write 1\n\
                  1 :invoke :write 2\n1 :ok :write 2\n";
    assert!(!is_sequential(before));
}

#[test]
fn a_register_that_is_read_as_an_empty_list_is_no_list() {
    assert_eq!(check(&serial_history(&[(0, ":read []")]), Some(ObjectType::Register)), Ok(false));
}

#[test]
fn a_long_history_of_a_lagging_replica_is_sequential() {
    let step = |value: u32| {
        serial_history(&[
            (value % 3, &format!(":write {value}")),
            (3 + value % 2, &format!(":read {}", value.saturating_sub(5))),
        ])
    };
    let text: String = (0..300).map(step).collect();
    assert!(is_sequential(&text) && !is_linearizable(&text));
    assert!(!is_sequential(&(text + &serial_history(&[(3, ":read 7")]))));
}

#[test]
fn other_operations_are_refused() {
    for operations in
        [[":write 1", ":cas [1 2]"], [":append 1", ":read [1]"], [":acquire nil", ":release nil"]]
    {
        let error = check(&serial_history(&operations.map(|one| (0, one))), None).unwrap_err();
        assert!(error.message.contains("leave out --consistency"), "{error}");
    }
}
