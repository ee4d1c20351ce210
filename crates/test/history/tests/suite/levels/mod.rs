//! Levels of consistency: their order, their definitions, and histories that tell them apart.

mod definitions;
mod drawn;
mod replicas;
mod skewed;

use quorate_history::{
    Assessment, Call, Consistency, Initial, Limits, Spent, Value, Verdict, judge_at,
};

use crate::history;

fn assessed(text: &str, consistency: Consistency) -> Assessment {
    judge_at(&history(text), consistency, &Initial::Usual, Limits::NONE)
}

/// Asserts the levels that a history has.
#[track_caller]
fn has(text: &str, levels: &[Consistency]) {
    for consistency in Consistency::ALL {
        let verdict = assessed(text, consistency).judgement.verdict;
        assert!(!matches!(verdict, Verdict::Inconclusive(_)), "{consistency:?}: {verdict:?}");
        assert_eq!(verdict == Verdict::Holds, levels.contains(&consistency), "{consistency:?}");
    }
}

/// Operations that come one after the other: each is a process and what it did.
fn one_by_one(operations: &[(u32, &str)]) -> String {
    let lines = operations.iter().map(|(process, did)| {
        let asked = match did.split_once(' ') {
            Some((":read", value)) => match value.split_once(' ') {
                Some((key, _)) => format!(":read {key} nil]"),
                None => ":read nil".into(),
            },
            _ => did.to_string(),
        };
        format!("{process} :invoke {asked}\n{process} :ok {did}\n")
    });
    lines.collect()
}

#[test]
fn a_stale_read_of_another_process_is_sequential_and_not_linearizable() {
    let text = one_by_one(&[(0, ":write 1"), (1, ":write 2"), (0, ":read 1")]);
    has(&text, &[Consistency::Sequential, Consistency::Causal]);
}

#[test]
fn two_orders_of_concurrent_writes_are_causal_and_not_sequential() {
    let text = one_by_one(&[
        (0, ":write 1"),
        (1, ":write 2"),
        (2, ":read 1"),
        (2, ":read 2"),
        (3, ":read 2"),
        (3, ":read 1"),
    ]);
    has(&text, &[Consistency::Causal]);
    let Verdict::Violated(witness) = assessed(&text, Consistency::Sequential).judgement.verdict
    else {
        panic!("it is sequential");
    };
    assert_eq!(witness.operations, [0, 1, 2, 3, 4, 5]);
}

/// Figure 3 of Bouajjani and others, a: no process forgets what it has read.
#[test]
fn a_reply_that_is_seen_before_its_question_is_not_causal() {
    let text = one_by_one(&[
        (0, ":write [question 1]"),
        (1, ":read [question 1]"),
        (1, ":write [reply 1]"),
        (2, ":read [reply 1]"),
        (2, ":read [question nil]"),
        (3, ":read [other nil]"),
    ]);
    has(&text, &[]);
    let assessment = assessed(&text, Consistency::Causal);
    let Verdict::Violated(witness) = assessment.judgement.verdict else { panic!("it is causal") };
    // That somebody has read the question says enough of its write.
    assert_eq!(witness.operations, [1, 2, 3, 4]);
    assert_eq!(witness.key, None);
}

#[test]
fn a_value_from_nowhere_is_no_level_and_the_reason_names_it() {
    let text = one_by_one(&[(0, ":write 1"), (1, ":read 7"), (0, ":read 1")]);
    has(&text, &[]);
    for consistency in Consistency::ALL {
        let reason = assessed(&text, consistency).reason.unwrap_or_default();
        assert!(reason.ends_with("nobody ever wrote 7"), "{reason}");
    }
}

#[test]
fn registers_are_sequential_one_by_one_and_not_together() {
    let text = one_by_one(&[
        (0, ":write [x 1]"),
        (0, ":read [y nil]"),
        (1, ":write [y 1]"),
        (1, ":read [x nil]"),
    ]);
    has(&text, &[Consistency::Causal]);
}

#[test]
fn a_queue_is_sequential_if_its_elements_can_come_in_the_order_of_the_processes() {
    let late = one_by_one(&[(0, ":enqueue 1"), (1, ":enqueue 2"), (2, ":dequeue 2")]);
    let late = late.replace(":invoke :dequeue 2", ":invoke :dequeue nil");
    has(&late, &[Consistency::Sequential, Consistency::Causal]);
    let same = late.replace("1 :", "0 :");
    let assessment = assessed(&same, Consistency::Sequential);
    assert!(matches!(assessment.judgement.verdict, Verdict::Violated(_)));
    let assessment = assessed(&same, Consistency::Causal);
    assert_eq!(assessment.judgement.verdict, Verdict::Inconclusive(Spent::Methods));
    assert!(assessment.reason.is_some_and(|reason| reason.contains("reads and writes only")));
}

#[test]
fn a_process_that_goes_on_does_not_order_an_operation_of_unknown_outcome() {
    let text = "0 :invoke :write 1\n0 :info :write 1\n0 :invoke :read nil\n0 :ok :read nil\n\
                1 :invoke :read nil\n1 :ok :read nil\n1 :invoke :read nil\n1 :ok :read 1\n";
    has(text, &Consistency::ALL);
    let before = "0 :invoke :read nil\n0 :ok :read 1\n0 :invoke :write 1\n0 :info :write 1\n\
                  1 :invoke :write 2\n1 :ok :write 2\n";
    has(before, &[]);
}

#[test]
fn a_value_written_twice_is_inconclusive_and_the_reason_names_the_lines() {
    let text = one_by_one(&[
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
    let assessment = assessed(&text, Consistency::Causal);
    assert_eq!(assessment.judgement.verdict, Verdict::Inconclusive(Spent::Methods));
    let reason = assessment.reason.unwrap_or_default();
    assert!(reason.starts_with("lines 1 and 3 write the same value"), "{reason}");
}

#[test]
fn a_process_that_did_two_things_at_once_has_no_order_and_is_not_blamed() {
    let text = one_by_one(&[(0, ":write 1"), (1, ":write 2"), (1, ":read 1")]);
    let mut history = history(&text);
    history.operations[1].returned = Some(5);
    history.operations[2].returned = Some(6);
    let assessment = judge_at(&history, Consistency::Sequential, &Initial::Usual, Limits::NONE);
    assert_eq!(assessment.judgement.verdict, Verdict::Holds);
    history.operations[0].call = Call::write(Value::Int(3));
    let assessment = judge_at(&history, Consistency::Sequential, &Initial::Usual, Limits::NONE);
    assert_eq!(assessment.judgement.verdict, Verdict::Inconclusive(Spent::Methods));
    assert!(assessment.reason.is_some_and(|reason| reason.contains("at once")));
}

#[test]
fn every_level_has_its_word() {
    for consistency in Consistency::ALL {
        assert_eq!(Consistency::named(consistency.word()), Some(consistency));
        assert!(!consistency.about().ends_with('.'));
    }
    assert_eq!(Consistency::named("strong"), None);
}
