//! Tests that a history check that reaches a time or memory limit is reported as inconclusive.

use std::fmt::Write;
use std::time::Instant;

use quorate_history::{Limits, StopReason, Verdict, WitnessMinimality, check_linearizability};

use crate::history;

/// Returns a history that is expensive to refute: concurrent appends, one value appended twice, and
/// a read of a value never written.
fn hard_history(writers: u32) -> String {
    let mut text = String::new();
    for process in 0..writers {
        let _ = writeln!(text, "{process} :invoke :append {process}");
    }
    let _ = writeln!(text, "900 :invoke :append 0");
    for process in 0..writers {
        let _ = writeln!(text, "{process} :ok :append {process}");
    }
    let _ = writeln!(text, "900 :ok :append 0");
    let _ = writeln!(text, "901 :invoke :read nil\n901 :ok :read [77]");
    text
}

#[test]
fn expired_deadline_is_inconclusive() {
    let history = history(&hard_history(5));
    let now = Limits { deadline: Some(Instant::now()), ..Limits::NONE };
    assert_eq!(
        check_linearizability(&history, now).verdict,
        Verdict::Inconclusive(StopReason::Time)
    );
    assert!(matches!(check_linearizability(&history, Limits::NONE).verdict, Verdict::Violated(_)));
}

#[test]
fn memory_is_bounded() {
    let history = history(&hard_history(14));
    let limits = Limits { bytes: 1 << 20, ..Limits::NONE };
    let result = check_linearizability(&history, limits);
    assert_eq!(result.verdict, Verdict::Inconclusive(StopReason::Memory));
    assert!(result.configurations < 200_000, "{}", result.configurations);
}

#[test]
fn a_violation_elsewhere_is_found_although_one_key_is_too_hard() {
    let hard = hard_history(14);
    let keyed = |line: &str| {
        let fields: Vec<&str> = line.splitn(4, ' ').collect();
        let [process, kind, f, value] = fields[..] else { panic!("{line}") };
        format!("{{:process {process}, :type {kind}, :f {f}, :key 1, :value {value}}}\n")
    };
    let mut text: String = hard.lines().map(keyed).collect();
    for kind in [":invoke", ":ok"] {
        let _ = writeln!(text, "{{:process 1, :type {kind}, :f :read, :key 2, :value [5]}}");
    }
    let limits = Limits { bytes: 1 << 20, ..Limits::NONE };
    let Verdict::Violated(witness) = check_linearizability(&history(&text), limits).verdict else {
        panic!("the second key is violated")
    };
    assert_eq!(witness.operations.len(), 1);
    assert_eq!(witness.minimality, WitnessMinimality::Minimal);
}
