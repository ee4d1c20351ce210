//! Histories that were recorded, with the verdicts that are known of them.

use std::path::Path;

use quorate_history::Initial;
use quorate_history::transactions::{Level, Transactions, Verdict, judge};
use quorate_history::{Limits, Value};

use crate::history;
use crate::recorded::{folder, text};

fn judged(file: &Path, level: Level, initial: &Initial) -> Verdict {
    let all = Transactions::of(&history(&text(file))).expect("they are transactions");
    judge(&all, level, initial, Limits::NONE)
}

#[test]
#[ignore = "needs recorded histories"]
fn reports_have_their_right_answers() {
    let files = folder("reports");
    let file = |name: &str| {
        let found = files.iter().find(|file| file.ends_with(name));
        found.unwrap_or_else(|| panic!("there is no {name}"))
    };
    let (usual, strict) = (&Initial::Usual, Level::STRICT_SERIALIZABLE);
    let skew = file("13-list-append-no-f.edn");
    let Verdict::Violated(anomaly) = judged(skew, Level::SERIALIZABLE, usual) else { panic!() };
    assert_eq!((anomaly.name, anomaly.edges.len()), ("G2-item", 2));
    assert!(matches!(judged(skew, Level::READ_COMMITTED, usual), Verdict::Holds(_)));
    let fork = file("16-long-fork-read-as-one-register.log");
    assert!(matches!(judged(fork, strict, usual), Verdict::Holds(_)));
    let registers = file("13-several-registers-in-one-txn.edn");
    assert!(matches!(judged(registers, strict, &Initial::Value(Value::Int(0))), Verdict::Holds(_)));
    assert!(matches!(judged(registers, strict, usual), Verdict::Violated(_)));
}
