//! Tests of linearizability, sequential consistency and causal memory, on histories that separate
//! them.

mod brute_force_oracles;
mod clock_skew;
mod random_histories;
mod simulated_replicas;

use quorate_history::{
    ExplainedCheckResult, InitialValue, Limits, OperationCall, OperationConsistency, StopReason,
    Value, Verdict, check_consistency,
};

use crate::history;

fn check_text(text: &str, consistency: OperationConsistency) -> ExplainedCheckResult {
    check_consistency(&history(text), consistency, &InitialValue::Default, Limits::NONE)
}

/// Asserts that a history satisfies exactly the consistency models `levels`.
#[track_caller]
fn assert_satisfies_exactly(text: &str, levels: &[OperationConsistency]) {
    for consistency in OperationConsistency::ALL {
        let verdict = check_text(text, consistency).result.verdict;
        assert!(!matches!(verdict, Verdict::Inconclusive(_)), "{consistency:?}: {verdict:?}");
        assert_eq!(verdict == Verdict::Holds, levels.contains(&consistency), "{consistency:?}");
    }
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
    assert_satisfies_exactly(
        &text,
        &[OperationConsistency::Sequential, OperationConsistency::Causal],
    );
}

#[test]
fn two_orders_of_concurrent_writes_are_causal_and_not_sequential() {
    let text = serial_history(&[
        (0, ":write 1"),
        (1, ":write 2"),
        (2, ":read 1"),
        (2, ":read 2"),
        (3, ":read 2"),
        (3, ":read 1"),
    ]);
    assert_satisfies_exactly(&text, &[OperationConsistency::Causal]);
    let Verdict::Violated(witness) =
        check_text(&text, OperationConsistency::Sequential).result.verdict
    else {
        panic!("it is sequential");
    };
    assert_eq!(witness.operations, [0, 1, 2, 3, 4, 5]);
}

/// Figure 3(a) of Bouajjani et al.: a process that has read a reply must also see the write that
/// caused it.
#[test]
fn a_reply_that_is_seen_before_its_question_is_not_causal() {
    let text = serial_history(&[
        (0, ":write [question 1]"),
        (1, ":read [question 1]"),
        (1, ":write [reply 1]"),
        (2, ":read [reply 1]"),
        (2, ":read [question nil]"),
        (3, ":read [other nil]"),
    ]);
    assert_satisfies_exactly(&text, &[]);
    let result = check_text(&text, OperationConsistency::Causal);
    let Verdict::Violated(witness) = result.result.verdict else { panic!("it is causal") };
    // The read of the question implies its write, so the witness omits that write.
    assert_eq!(witness.operations, [1, 2, 3, 4]);
    assert_eq!(witness.key, None);
}

#[test]
fn thin_air_read_violates_every_model() {
    let text = serial_history(&[(0, ":write 1"), (1, ":read 7"), (0, ":read 1")]);
    assert_satisfies_exactly(&text, &[]);
    for consistency in OperationConsistency::ALL {
        let reason = check_text(&text, consistency).reason.unwrap_or_default();
        assert!(reason.ends_with("no operation wrote 7"), "{reason}");
    }
}

#[test]
fn sequential_consistency_is_not_compositional() {
    let text = serial_history(&[
        (0, ":write [x 1]"),
        (0, ":read [y nil]"),
        (1, ":write [y 1]"),
        (1, ":read [x nil]"),
    ]);
    assert_satisfies_exactly(&text, &[OperationConsistency::Causal]);
}

#[test]
fn sequential_queue_respects_only_program_order() {
    let late = serial_history(&[(0, ":enqueue 1"), (1, ":enqueue 2"), (2, ":dequeue 2")]);
    let late = late.replace(":invoke :dequeue 2", ":invoke :dequeue nil");
    assert_satisfies_exactly(
        &late,
        &[OperationConsistency::Sequential, OperationConsistency::Causal],
    );
    let same = late.replace("1 :", "0 :");
    let result = check_text(&same, OperationConsistency::Sequential);
    assert!(matches!(result.result.verdict, Verdict::Violated(_)));
    let result = check_text(&same, OperationConsistency::Causal);
    assert_eq!(result.result.verdict, Verdict::Inconclusive(StopReason::NoAlgorithm));
    assert!(result.reason.is_some_and(|reason| reason.contains("reads and writes only")));
}

#[test]
fn indeterminate_operation_does_not_precede_later_ones() {
    let text = "0 :invoke :write 1\n0 :info :write 1\n0 :invoke :read nil\n0 :ok :read nil\n\
                1 :invoke :read nil\n1 :ok :read nil\n1 :invoke :read nil\n1 :ok :read 1\n";
    assert_satisfies_exactly(text, &OperationConsistency::ALL);
    let before = "0 :invoke :read nil\n0 :ok :read 1\n0 :invoke :write 1\n0 :info :write 1\n\
                  1 :invoke :write 2\n1 :ok :write 2\n";
    assert_satisfies_exactly(before, &[]);
}

#[test]
fn a_value_written_twice_is_inconclusive_and_the_reason_names_the_lines() {
    let text = serial_history(&[
        (0, ":write 1"),
        (1, ":write 1"),
        (1, ":write 2"),
        (2, ":read 2"),
        (2, ":read 1"),
        (3, ":read 1"),
        (3, ":read 2"),
        (3, ":read 1"),
        (3, ":read 2"),
    ]);
    let result = check_text(&text, OperationConsistency::Causal);
    assert_eq!(result.result.verdict, Verdict::Inconclusive(StopReason::NoAlgorithm));
    let reason = result.reason.unwrap_or_default();
    assert!(reason.starts_with("lines 1 and 3 write the same value"), "{reason}");
}

#[test]
fn overlap_within_a_process_is_not_a_violation() {
    let text = serial_history(&[(0, ":write 1"), (1, ":write 2"), (1, ":read 1")]);
    let mut history = history(&text);
    history.operations[1].returned = Some(5);
    history.operations[2].returned = Some(6);
    let result = check_consistency(
        &history,
        OperationConsistency::Sequential,
        &InitialValue::Default,
        Limits::NONE,
    );
    assert_eq!(result.result.verdict, Verdict::Holds);
    history.operations[0].call = OperationCall::write(Value::Int(3));
    let result = check_consistency(
        &history,
        OperationConsistency::Sequential,
        &InitialValue::Default,
        Limits::NONE,
    );
    assert_eq!(result.result.verdict, Verdict::Inconclusive(StopReason::NoAlgorithm));
    assert!(result.reason.is_some_and(|reason| reason.contains("at once")));
}

#[test]
fn consistency_names_round_trip() {
    for consistency in OperationConsistency::ALL {
        assert_eq!(OperationConsistency::from_name(consistency.as_str()), Some(consistency));
        assert!(!consistency.description().ends_with('.'));
    }
    assert_eq!(OperationConsistency::from_name("strong"), None);
}
