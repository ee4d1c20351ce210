//! Tests of building transactions from the invocation and completion events of a history.

use quorate_history::transactions::{
    Transaction, TransactionOutcome, TransactionStep, Transactions,
};
use quorate_history::{History, ObjectType, StreamParseError, Value, parse_events};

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
                2 :invoke [:append x 1]\n1 :fail [[\"r\" 1 nil]]\n\
                0 :ok [[:r 1 [3]] [:append 2 5]]\n2 :info [:append x 1]\n";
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
        ("0 :invoke 5", 1, "a transaction is a list"),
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

/// Returns a history of 3,000 transactions that each append to a key and read it. `event` formats
/// one event, and `between` separates the events.
fn long_history(event: impl Fn(usize, &str, &str) -> String, between: &str) -> String {
    let transaction = |at: usize| {
        let steps = |list: &str| format!(r#"[["append", {at}, 1], ["r", {at}, {list}]]"#);
        [event(2 * at, "invoke", &steps("null")), event(2 * at + 1, "ok", &steps("[1]"))]
    };
    (0..3_000).flat_map(transaction).collect::<Vec<_>>().join(between)
}

#[test]
fn streaming_and_whole_file_parsing_agree() {
    let json = |at, kind: &str, value: &str| {
        format!(r#"{{"index":{at},"process":0,"type":"{kind}","value":{value}}}"#)
    };
    let edn = |_, kind: &str, value: &str| {
        format!("#jepsen.history.Op{{:type :{kind},\n :value {}}}", value.replace("null", "nil"))
    };
    let lines = long_history(json, "\n");
    let cut = lines[..lines.len() - 9].to_string();
    for text in [
        format!("[{}]", long_history(json, ",")),
        format!("[{}]\n", long_history(edn, "\n")),
        lines,
        cut,
    ] {
        let whole = parse_events(&text, None).expect("it is a recording");
        let (streamed, notes) =
            Transactions::stream(text.as_bytes(), None, false, usize::MAX).expect("it fits");
        assert_eq!(notes, whole.notes);
        let whole = Transactions::of(&History::new(whole, None).expect("answers fit"));
        assert_eq!(listed(&streamed), listed(&whole.expect("they are transactions")));
    }
    let stream =
        |text: String, bytes| Transactions::stream(text.as_bytes(), None, false, bytes).map(drop);
    let swapped = long_history(
        |at, kind, value| json(if at < 4_000 { at + 9_000 } else { at }, kind, value),
        "\n",
    );
    assert_eq!(stream(swapped, usize::MAX), Err(StreamParseError::Unsupported));
    assert_eq!(stream(long_history(json, "\n"), 50_000), Err(StreamParseError::TooLarge));
}
