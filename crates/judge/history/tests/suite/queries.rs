//! Tests of `HistoryQuery`, the history checker's entry point, on histories whose verdict depends
//! on information that they lack, such as the initial value or the object type.

use quorate_history::{
    ConsistencyModel, HistoryQuery, InconclusiveReason, InitialValue, Limits, ObjectType,
    OperationConsistency, Value,
};

use crate::{history, read};

fn inconclusive_reason(text: &str, initial: InitialValue) -> Option<InconclusiveReason> {
    let (consistency, limits) = (ConsistencyModel::default(), Limits::NONE);
    let query = HistoryQuery { initial, consistency, is_object_given: false, limits };
    query.check(&history(text)).expect("it is a history").inconclusive
}

/// Builds a history without concurrency from triples of process, invocation and completion.
fn serial_history(operations: &[(u32, &str, &str)]) -> String {
    let one = |(process, invocation, completion): &(u32, &str, &str)| {
        format!("{process} :invoke :{invocation}\n{process} :ok :{completion}\n")
    };
    operations.iter().map(one).collect()
}

#[test]
fn unwritten_value_may_be_the_initial_value() {
    let text = serial_history(&[(0, "read nil", "read 0"), (1, "write 1", "write 1")]);
    let zero = Value::Int(0);
    assert_eq!(
        inconclusive_reason(&text, InitialValue::Default),
        Some(InconclusiveReason::UnwrittenInitial(Some(zero.clone()), 1))
    );
    assert_eq!(inconclusive_reason(&text, InitialValue::Value(zero)), None);
    // The initial value cannot be read again after a write has completed.
    let again = format!("{text}{}", serial_history(&[(0, "read nil", "read 0")]));
    assert_eq!(inconclusive_reason(&again, InitialValue::Default), None);
    // A value whose write is known to have failed is not taken for the initial value.
    let failed = format!("5 :invoke :write 0\n5 :fail :write 0\n{text}");
    assert_eq!(inconclusive_reason(&failed, InitialValue::Default), None);
}

#[test]
fn each_key_may_begin_with_another_value() {
    let text =
        serial_history(&[(0, "read [a nil]", "read [a 5]"), (0, "read [b nil]", "read [b 6]")]);
    assert_eq!(
        inconclusive_reason(&text, InitialValue::Default),
        Some(InconclusiveReason::UnwrittenInitial(None, 1))
    );
    assert_eq!(inconclusive_reason(&text, InitialValue::Unknown), None);
}

#[test]
fn a_lock_that_its_owner_acquires_again_may_be_reentrant() {
    let acquire = (0, "acquire nil", "acquire nil");
    let found = inconclusive_reason(&serial_history(&[acquire, acquire]), InitialValue::Default);
    assert_eq!(found, Some(InconclusiveReason::Object(ObjectType::ReentrantLock)));
    let other = (1, "acquire nil", "acquire nil");
    assert_eq!(
        inconclusive_reason(&serial_history(&[acquire, other]), InitialValue::Default),
        None
    );
}

#[test]
fn history_without_completed_reads_is_vacuous() {
    for text in [
        "0 :invoke :write 1\n0 :ok :write 1\n",
        "0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :info :read nil\n",
        "0 :invoke :read nil\n0 :fail :read nil\n",
    ] {
        let found = inconclusive_reason(text, InitialValue::Default);
        assert!(matches!(found, Some(InconclusiveReason::Vacuous(_))), "{text}: {found:?}");
    }
}

#[test]
fn isolation_levels_are_rejected_for_single_operations() {
    let text = serial_history(&[(0, "write 1", "write 1"), (1, "read nil", "read 1")]);
    let history = read(&text, None).expect("it is a history");
    let check_against = |consistency| {
        let (initial, limits) = (InitialValue::Default, Limits::NONE);
        HistoryQuery { initial, consistency, is_object_given: false, limits }.check(&history)
    };
    let is_of_operations =
        |consistency: &ConsistencyModel| matches!(consistency, ConsistencyModel::Operations(_));
    for consistency in ConsistencyModel::ALL {
        assert_eq!(
            check_against(consistency).is_ok(),
            is_of_operations(&consistency),
            "{consistency:?}"
        );
    }
    let weaker = check_against(ConsistencyModel::Operations(OperationConsistency::Sequential))
        .expect("it fits");
    assert!(!weaker.is_violated());
}

#[test]
fn a_semaphore_has_at_least_as_many_permits_as_were_held_at_once() {
    let held = |count| (0..count).map(|one| (one, "acquire nil", "acquire nil"));
    for count in 2..7 {
        let text = serial_history(&held(count).collect::<Vec<_>>());
        let history = read(&text, Some(ObjectType::Semaphore)).expect("it is a history");
        let (initial, consistency, limits) =
            (InitialValue::Default, ConsistencyModel::default(), Limits::NONE);
        let query = HistoryQuery { initial, consistency, is_object_given: true, limits };
        let doubt = query.check(&history).expect("it is a history").inconclusive;
        assert_eq!(doubt, Some(InconclusiveReason::Permits(count.into())));
    }
}

#[test]
fn list_transactions_yield_a_commit_order() {
    let read = "[[:r x [1]] [:append y 2]]";
    let text = format!(
        "0 :invoke :txn [[:append x 1]]\n1 :invoke :txn [[:r x nil] [:append y 2]]\n\
         1 :ok :txn {read}\n0 :ok :txn [[:append x 1]]\n2 :invoke :txn [[:r z nil]]\n\
         2 :ok :txn [[:r z []]]\n"
    );
    let order = |text: &str| {
        let (initial, consistency, limits) =
            (InitialValue::Default, ConsistencyModel::default(), Limits::NONE);
        let result = HistoryQuery { initial, consistency, is_object_given: false, limits }
            .check(&history(text));
        result.expect("it is a history").certificate.map(|found| found.order)
    };
    assert_eq!(order(&text), Some(vec![0, 1, 2]));
    assert_eq!(order(&text.replace(":r x [1]", ":r x [3]")), None);
}
