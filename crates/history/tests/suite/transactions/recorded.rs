//! Histories that were recorded, with the verdicts that are known of them.

use std::path::Path;

use quorate_history::Initial;
use quorate_history::transactions::{Findings, Level, Verdict, judge, transactions};
use quorate_history::{Limits, Value};

use crate::history;
use crate::recorded::{folder, text};

fn judged(file: &Path, initial: &Initial) -> Findings {
    let all = transactions(&history(&text(file))).expect("they are transactions");
    judge(&all, initial, Limits::NONE).expect("it is a history")
}

#[test]
#[ignore = "needs recorded histories"]
fn reports_have_their_right_answers() {
    let files = folder("reports");
    let file = |name: &str| {
        let found = files.iter().find(|file| file.ends_with(name));
        found.unwrap_or_else(|| panic!("there is no {name}"))
    };
    let skew = judged(file("13-list-append-no-f.edn"), &Initial::default());
    let Verdict::Violated(anomaly) = skew.verdict(Level::Serializable) else { panic!("{skew:?}") };
    assert_eq!((anomaly.name, anomaly.transactions.len()), ("G2-item", 2));
    assert_eq!(skew.verdict(Level::ReadCommitted), Verdict::Holds);
    let fork = judged(file("16-long-fork-read-as-one-register.log"), &Initial::default());
    assert_eq!(fork.verdict(Level::StrictSerializable), Verdict::Holds);
    let registers = file("13-several-registers-in-one-txn.edn");
    let zero = judged(registers, &Initial::Value(Value::Int(0)));
    assert_eq!(zero.verdict(Level::StrictSerializable), Verdict::Holds);
    let nil = judged(registers, &Initial::default());
    assert!(matches!(nil.verdict(Level::StrictSerializable), Verdict::Violated(_)));
}
