//! Tests on the transaction histories of `data/reports`, whose verdicts are known.

use quorate_history::InitialValue;
use quorate_history::transactions::{IsolationLevel, Transactions, Verdict, check};
use quorate_history::{Limits, Value};

use crate::history;
use crate::recorded::report;

fn verdict_of(name: &str, level: IsolationLevel, initial: &InitialValue) -> Verdict {
    let all = Transactions::of(&history(&report(name))).expect("they are transactions");
    check(&all, level, initial, Limits::NONE)
}

#[test]
fn reported_transactions_get_their_known_verdicts() {
    let (default, strict) = (&InitialValue::Default, IsolationLevel::STRICT_SERIALIZABLE);
    let skew = "write-skew-without-f.edn";
    let Verdict::Violated(anomaly) = verdict_of(skew, IsolationLevel::SERIALIZABLE, default) else {
        panic!()
    };
    assert_eq!((anomaly.name, anomaly.edges.len()), ("G2-item", 2));
    assert!(matches!(verdict_of(skew, IsolationLevel::READ_COMMITTED, default), Verdict::Holds(_)));
    let fork = "transactions-named-read-and-write.log";
    assert!(matches!(verdict_of(fork, strict, default), Verdict::Holds(_)));
    let registers = "registers-begin-at-zero.edn";
    assert!(matches!(
        verdict_of(registers, strict, &InitialValue::Value(Value::Int(0))),
        Verdict::Holds(_)
    ));
    assert!(matches!(verdict_of(registers, strict, default), Verdict::Violated(_)));
}
