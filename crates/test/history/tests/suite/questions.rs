//! Questions whose answer depends on something that a history does not say.

use quorate_history::{Consistency, Doubt, Initial, Limits, Object, Promise, Question, Value};

use crate::{history, read};

fn doubt(text: &str, initial: Initial) -> Option<Doubt> {
    let (promise, limits) = (Promise::default(), Limits::NONE);
    let question = Question { initial, promise, is_named: false, limits };
    question.ask(&history(text)).expect("it is a history").doubt
}

/// Operations one after the other: the process, what it asks, and the answer.
fn sequence(operations: &[(u32, &str, &str)]) -> String {
    let one = |(process, asked, answered): &(u32, &str, &str)| {
        format!("{process} :invoke :{asked}\n{process} :ok :{answered}\n")
    };
    operations.iter().map(one).collect()
}

#[test]
fn a_value_that_nobody_had_written_may_have_been_there_at_first() {
    let text = sequence(&[(0, "read nil", "read 0"), (1, "write 1", "write 1")]);
    let zero = Value::Int(0);
    assert_eq!(doubt(&text, Initial::Usual), Some(Doubt::Initial(Some(zero.clone()), 1)));
    assert_eq!(doubt(&text, Initial::Value(zero)), None);
    // It cannot have been there after another one.
    let again = format!("{text}{}", sequence(&[(0, "read nil", "read 0")]));
    assert_eq!(doubt(&again, Initial::Usual), None);
    // Nor if its write is known to have failed.
    let failed = format!("5 :invoke :write 0\n5 :fail :write 0\n{text}");
    assert_eq!(doubt(&failed, Initial::Usual), None);
}

#[test]
fn each_key_may_begin_with_another_value() {
    let text = sequence(&[(0, "read [a nil]", "read [a 5]"), (0, "read [b nil]", "read [b 6]")]);
    assert_eq!(doubt(&text, Initial::Usual), Some(Doubt::Initial(None, 1)));
    assert_eq!(doubt(&text, Initial::Unknown), None);
}

#[test]
fn a_lock_that_its_owner_acquires_again_may_be_reentrant() {
    let acquire = (0, "acquire nil", "acquire nil");
    let found = doubt(&sequence(&[acquire, acquire]), Initial::Usual);
    assert_eq!(found, Some(Doubt::Object(Object::ReentrantLock)));
    let other = (1, "acquire nil", "acquire nil");
    assert_eq!(doubt(&sequence(&[acquire, other]), Initial::Usual), None);
}

#[test]
fn a_history_without_answers_to_read_shows_nothing() {
    for text in [
        "0 :invoke :write 1\n0 :ok :write 1\n",
        "0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :info :read nil\n",
        "0 :invoke :read nil\n0 :fail :read nil\n",
    ] {
        let found = doubt(text, Initial::Usual);
        assert!(matches!(found, Some(Doubt::NoEvidence(_))), "{text}: {found:?}");
    }
}

#[test]
fn a_level_of_transactions_is_refused_for_single_operations() {
    let text = sequence(&[(0, "write 1", "write 1"), (1, "read nil", "read 1")]);
    let history = read(&text, None).expect("it is a history");
    let asked = |promise| {
        let (initial, limits) = (Initial::Usual, Limits::NONE);
        Question { initial, promise, is_named: false, limits }.ask(&history)
    };
    let is_of_operations = |promise: &Promise| matches!(promise, Promise::Operations(_));
    for promise in Promise::ALL {
        assert_eq!(asked(promise).is_ok(), is_of_operations(&promise), "{promise:?}");
    }
    let weaker = asked(Promise::Operations(Consistency::Sequential)).expect("it fits");
    assert!(!weaker.is_violated());
}

#[test]
fn a_semaphore_has_at_least_as_many_permits_as_were_held_at_once() {
    let held = |count| (0..count).map(|one| (one, "acquire nil", "acquire nil"));
    for count in 2..7 {
        let text = sequence(&held(count).collect::<Vec<_>>());
        let history = read(&text, Some(Object::Semaphore)).expect("it is a history");
        let (initial, promise, limits) = (Initial::Usual, Promise::default(), Limits::NONE);
        let question = Question { initial, promise, is_named: true, limits };
        let doubt = question.ask(&history).expect("it is a history").doubt;
        assert_eq!(doubt, Some(Doubt::Permits(count.into())));
    }
}

#[test]
fn an_order_of_transactions_on_lists_explains_what_they_read() {
    let read = "[[:r x [1]] [:append y 2]]";
    let text = format!(
        "0 :invoke :txn [[:append x 1]]\n1 :invoke :txn [[:r x nil] [:append y 2]]\n\
         1 :ok :txn {read}\n0 :ok :txn [[:append x 1]]\n2 :invoke :txn [[:r z nil]]\n\
         2 :ok :txn [[:r z []]]\n"
    );
    let order = |text: &str| {
        let (initial, promise, limits) = (Initial::Usual, Promise::default(), Limits::NONE);
        let answer = Question { initial, promise, is_named: false, limits }.ask(&history(text));
        answer.expect("it is a history").certificate.map(|found| found.order)
    };
    assert_eq!(order(&text), Some(vec![0, 1, 2]));
    assert_eq!(order(&text.replace(":r x [1]", ":r x [3]")), None);
}
