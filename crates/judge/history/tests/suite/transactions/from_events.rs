//! Tests of building transactions from the invocation and completion events of a history.

use quorate_history::transactions::{
    Transaction, TransactionOutcome, TransactionStep, Transactions,
};
use quorate_history::{History, ObjectType, Value, parse_events};

/// Parses a history from lines such as `0 :invoke [[:r 1 nil]]`, inserting the operation name
/// `:txn`.
fn history(text: &str) -> History {
    let lines = text.replace(":invoke", ":invoke :txn").replace(":ok", ":ok :txn");
    let lines = lines.replace(":fail", ":fail :txn").replace(":info", ":info :txn");
    let recording = parse_events(&lines, None).expect("it is a recording");
    History::new(recording, Some(ObjectType::Registers)).expect("answers fit")
}

fn listed(all: &Transactions) -> Vec<Transaction> {
    (0..all.len() as u32).map(|at| all.get(at)).collect()
}

#[test]
fn completions_supply_read_values_and_outcomes() {
    let text = "0 :invoke [[:r 1 nil] [:append 2 5]]\n1 :invoke [[\"r\" 1 nil]]\n\
                2 :invoke [[:append x 1]]\n1 :fail [[\"r\" 1 nil]]\n\
                0 :ok [[:r 1 [3]] [:append 2 5]]\n2 :info [[:append x 1]]\n";
    let all = listed(&Transactions::of(&history(text)).expect("they are transactions"));
    let outcomes: Vec<TransactionOutcome> = all.iter().map(|one| one.outcome).collect();
    assert_eq!(
        outcomes,
        [
            TransactionOutcome::Committed,
            TransactionOutcome::Aborted,
            TransactionOutcome::Indeterminate
        ]
    );
    assert_eq!((all[0].invoked, all[0].returned, all[0].line), (0, Some(4), 1));
    let three = Value::List(vec![Value::Int(3)]);
    assert_eq!(all[0].steps[0], TransactionStep::Read { key: Value::Int(1), value: Some(three) });
    assert_eq!(all[1].steps[0], TransactionStep::Read { key: Value::Int(1), value: None });
    assert_eq!(all[2].steps.len(), 1);
}

#[test]
fn malformed_transactions_are_rejected_with_their_line() {
    let bad = [
        ("0 :invoke 5", 1, "must list its steps"),
        ("0 :invoke [[:cas 1 2 3]]", 1, "a step is"),
        ("0 :invoke [[:r 1 nil]]\n0 :ok [[:r 2 5]]", 1, "differ from the invocation"),
        ("0 :invoke [[:w 1 1]]\n0 :ok [[:w 1 2]]", 1, "differ from the invocation"),
        ("0 :invoke [[:w 1 1]]\n0 :ok []", 1, "differ from the invocation"),
    ];
    for (text, line, fragment) in bad {
        let bad = Transactions::of(&history(text)).expect_err(text);
        assert_eq!(bad.line, line, "{text}");
        assert!(bad.message.contains(fragment), "{text}: {}", bad.message);
    }
}
