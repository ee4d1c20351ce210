//! Tests on recorded transaction histories with known verdicts.

use std::path::Path;

use quorate_history::InitialValue;
use quorate_history::transactions::{IsolationLevel, Transactions, Verdict, check};
use quorate_history::{Limits, Value};

use crate::history;
use crate::recorded::{folder, text};

fn verdict_of(file: &Path, level: IsolationLevel, initial: &InitialValue) -> Verdict {
    let all = Transactions::of(&history(&text(file))).expect("they are transactions");
    check(&all, level, initial, Limits::NONE)
}

#[test]
#[ignore = "needs recorded histories"]
fn user_reported_transactions_get_their_known_verdicts() {
    let files = folder("reports");
    let file = |name: &str| {
        let found = files.iter().find(|file| file.ends_with(name));
        found.unwrap_or_else(|| panic!("there is no {name}"))
    };
    let (default, strict) = (&InitialValue::Default, IsolationLevel::STRICT_SERIALIZABLE);
    let skew = file("13-list-append-no-f.edn");
    let Verdict::Violated(anomaly) = verdict_of(skew, IsolationLevel::SERIALIZABLE, default) else {
        panic!()
    };
    assert_eq!((anomaly.name, anomaly.edges.len()), ("G2-item", 2));
    assert!(matches!(verdict_of(skew, IsolationLevel::READ_COMMITTED, default), Verdict::Holds(_)));
    let fork = file("16-long-fork-read-as-one-register.log");
    assert!(matches!(verdict_of(fork, strict, default), Verdict::Holds(_)));
    let registers = file("13-several-registers-in-one-txn.edn");
    assert!(matches!(
        verdict_of(registers, strict, &InitialValue::Value(Value::Int(0))),
        Verdict::Holds(_)
    ));
    assert!(matches!(verdict_of(registers, strict, default), Verdict::Violated(_)));
}
