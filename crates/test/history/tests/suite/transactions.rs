//! Transactions on several keys, and the consistency levels that they keep.

mod reading;
mod recorded;

use quorate_history::Initial;
use quorate_history::transactions::{
    Level, Outcome, Step, Transaction, Transactions, Verdict, judge,
};
use quorate_history::{Limits, Value};

/// The steps of `[:r 1 nil] [:append 2 1]`.
fn steps(text: &str) -> Vec<Step> {
    let all: Value = format!("[{text}]").parse().expect("it is EDN");
    let mut steps = Vec::new();
    for form in all.as_list().expect("a list") {
        let [name, key, value] = form.as_list().expect("a step") else { panic!("{text}") };
        let (key, value) = (key.clone(), value.clone());
        steps.push(match name.as_name() {
            Some("r") => Step::Read { key, value: Some(value) },
            Some("w") => Step::Write { key, value },
            _ => Step::Append { key, value },
        });
    }
    steps
}

/// Transactions, each of a process of its own. One that begins with `!` was aborted, and one with
/// `?` was never answered.
fn transactions(texts: &[&str], times: impl Fn(u32) -> (u32, u32)) -> Vec<Transaction> {
    let one = |(at, text): (u32, &&str)| {
        let (outcome, text) = match text.split_at(1) {
            ("!", rest) => (Outcome::Aborted, rest),
            ("?", rest) => (Outcome::Unknown, rest),
            _ => (Outcome::Committed, *text),
        };
        let (invoked, returned) = times(at);
        let returned = (outcome == Outcome::Committed).then_some(returned);
        let process = Value::Int(at.into());
        Transaction { process, steps: steps(text), invoked, returned, outcome, line: at + 1 }
    };
    (0..).zip(texts).map(one).collect()
}

/// All at the same time.
fn together(texts: &[&str]) -> Vec<Transaction> {
    transactions(texts, |at| (at, 100 + at))
}

/// One after the other.
fn in_turn(texts: &[&str]) -> Vec<Transaction> {
    transactions(texts, |at| (2 * at, 2 * at + 1))
}

fn judged_from(all: &[Transaction], level: Level, initial: &Initial) -> Verdict {
    judge(&Transactions::new(all, false).expect("it is a history"), level, initial, Limits::NONE)
}

fn judged(all: &[Transaction], level: Level) -> Verdict {
    judged_from(all, level, &Initial::Usual)
}

/// The weakest level that is broken, and by what. All weaker ones have to hold.
fn broken(all: &[Transaction]) -> Option<(Level, &'static str)> {
    Level::ALL.into_iter().rev().find_map(|level| match judged(all, level) {
        Verdict::Holds(_) => None,
        Verdict::Violated(anomaly) if anomaly.is_verified => Some((level, anomaly.name)),
        other => panic!("{}: {other:?}: {all:#?}", level.word()),
    })
}

/// Each first history breaks a level, and its neighbour none.
fn check(level: Level, name: &str, bad: &[&str], good: &[&str]) {
    assert_eq!(broken(&together(bad)), Some((level, name)), "{bad:?}");
    assert_eq!(broken(&together(good)), None, "{good:?}");
}

#[test]
fn cycles_of_lists_have_their_names_and_levels() {
    let two = ["[:append 1 1] [:append 2 1]", "[:append 1 2] [:append 2 2]"];
    let reads = |read| [two[0], two[1], read];
    let bad = reads("[:r 1 [1 2]] [:r 2 [2 1]]");
    check(Level::READ_UNCOMMITTED, "G0", &bad, &reads("[:r 1 [1 2]] [:r 2 [1 2]]"));
    let bad = ["[:append 1 1] [:r 2 [1]]", "[:append 2 1] [:r 1 [1]]"];
    check(Level::READ_COMMITTED, "G1c", &bad, &["[:append 1 1] [:r 2 []]", bad[1]]);
    let bad = [two[0], "[:r 1 [1]] [:r 2 []]"];
    check(Level::READ_ATOMIC, "G-single", &bad, &[two[0], "[:r 1 [1]] [:r 2 [1]]"]);
    let fork = ["[:append 1 1]", "[:append 2 1]", "[:r 1 [1]] [:r 2 []]", "[:r 1 []] [:r 2 [1]]"];
    let good = [fork[0], fork[1], fork[2], "[:r 1 [1]] [:r 2 [1]]"];
    check(Level::PREFIX, "G-nonadjacent", &fork, &good);
    let bad = ["[:r 1 nil] [:append 2 1]", "[:r 2 nil] [:append 1 1]"];
    check(Level::SERIALIZABLE, "G2-item", &bad, &[bad[0], "[:r 2 [1]] [:append 1 1]"]);
}

#[test]
fn what_lists_show_without_a_cycle_has_its_name_and_level() {
    let read = "[:r 1 [1]]";
    check(Level::READ_COMMITTED, "G1a", &["![:append 1 1]", read], &["?[:append 1 1]", read]);
    let one = "[:append 1 1] [:append 1 2]";
    check(Level::READ_COMMITTED, "G1b", &[one, read], &[one, "[:r 1 [1 2]]"]);
    let bad = ["[:r 1 nil] [:append 1 1]", "[:r 1 nil] [:append 1 2]"];
    check(Level::SNAPSHOT_ISOLATION, "lost-update", &bad, &[bad[0], "[:r 1 [1]] [:append 1 2]"]);
    check(
        Level::READ_COMMITTED,
        "future-read",
        &["[:r 1 [1]] [:append 1 1]"],
        &["[:append 1 1] [:r 1 [1]]"],
    );
    check(
        Level::READ_UNCOMMITTED,
        "garbage-read",
        &["[:append 1 2]", read],
        &["[:append 1 1]", read],
    );
    let two = ["[:append 1 1]", "[:append 1 2]"];
    let bad = [two[0], two[1], "[:r 1 [1 2 1]]"];
    check(Level::READ_UNCOMMITTED, "duplicate-elements", &bad, &[two[0], two[1], "[:r 1 [1 2]]"]);
    let bad = [two[0], two[1], "[:r 1 [1 2]]", "[:r 1 [2]]"];
    check(Level::READ_UNCOMMITTED, "incompatible-order", &bad, &[two[0], two[1], bad[2], read]);
    let bad = ["![:append 1 1]", two[1], "[:r 1 [1 2]]"];
    check(Level::READ_COMMITTED, "G1a", &bad, &[bad[0], bad[1], "[:r 1 [2]]"]);
    let three = "[:append 1 1] [:append 1 2] [:append 1 3]";
    for bad in ["[:r 1 [2 1 3]]", "[:r 1 [1 3]]", "[:r 1 [3]]"] {
        check(Level::READ_UNCOMMITTED, "internal", &[three, bad], &[three, "[:r 1 [1 2 3]]"]);
    }
}

#[test]
fn a_transaction_that_misses_its_own_write_is_internal() {
    let level = Level::READ_COMMITTED;
    check(level, "internal", &["[:append 1 1] [:r 1 nil]"], &["[:append 1 1] [:r 1 [1]]"]);
    check(level, "internal", &["[:w 1 1] [:r 1 nil]"], &["[:w 1 1] [:r 1 1]"]);
    // A read that is not repeated the same is allowed by read committed.
    let bad = ["[:r 1 nil] [:r 1 1]", "[:w 1 1]"];
    check(Level::READ_ATOMIC, "internal", &bad, &["[:r 1 1] [:r 1 1]", bad[1]]);
}

#[test]
fn registers_show_as_much_as_their_reads_say() {
    let read = "[:r 1 1]";
    check(Level::READ_COMMITTED, "G1a", &["![:w 1 1]", read], &["?[:w 1 1]", read]);
    check(Level::READ_COMMITTED, "G1b", &["[:w 1 1] [:w 1 2]", read], &["[:w 1 2] [:w 1 1]", read]);
    let bad = ["[:w 1 1] [:r 2 1]", "[:w 2 1] [:r 1 1]"];
    check(Level::READ_COMMITTED, "G1c", &bad, &["[:w 1 1] [:r 2 nil]", bad[1]]);
    check(Level::READ_UNCOMMITTED, "garbage-read", &["[:w 1 2]", read], &["[:w 1 1]", read]);
    let both = "[:w 1 1] [:w 2 1]";
    let bad = [both, "[:r 1 1] [:r 2 nil]"];
    check(Level::READ_ATOMIC, "G-single", &bad, &[both, "[:r 1 1] [:r 2 1]"]);
    let bad = ["[:r 1 nil] [:w 1 1]", "[:r 1 nil] [:w 1 2]"];
    check(Level::SNAPSHOT_ISOLATION, "lost-update", &bad, &[bad[0], "[:r 1 1] [:w 1 2]"]);
    let bad = ["[:r 1 nil] [:w 2 1]", "[:r 2 nil] [:w 1 1]"];
    check(Level::SERIALIZABLE, "G2-item", &bad, &[bad[0], "[:r 2 1] [:w 1 1]"]);
}

#[test]
fn the_order_of_versions_follows_from_other_keys() {
    // The second saw what the first wrote to key 2, so its value of key 1 is the newer one.
    let two = ["[:w 1 1] [:w 2 1]", "[:r 2 1] [:w 1 2] [:w 3 1]"];
    let bad = [two[0], two[1], "[:r 3 1] [:r 1 1]"];
    let good = [two[0], two[1], "[:r 3 1] [:r 1 2]"];
    check(Level::READ_ATOMIC, "G-single", &bad, &good);
}

#[test]
fn time_and_sessions_count_for_the_strong_levels_alone() {
    let cases: [(&[&str], &str, Level); 4] = [
        (&["[:append 1 1]", "[:r 1 nil]"], "G-single", Level::SESSION_READ_ATOMIC),
        (&["[:w 1 1]", "[:r 1 nil]"], "G-single", Level::SESSION_READ_ATOMIC),
        (&["[:w 1 1]", "[:w 1 2]", "[:r 1 1]"], "G-single", Level::SESSION_READ_ATOMIC),
        (&["[:r 1 1]", "[:w 1 1]"], "G1c", Level::SESSION_READ_COMMITTED),
    ];
    for (texts, name, in_session) in cases {
        assert_eq!(broken(&together(texts)), None, "{texts:?}");
        let mut all = in_turn(texts);
        assert_eq!(
            broken(&all),
            Some((Level::STRONG_SNAPSHOT_ISOLATION, &*format!("{name}-realtime")))
        );
        all.iter_mut().for_each(|one| one.process = Value::Int(0));
        assert_eq!(broken(&all), Some((in_session, &*format!("{name}-process"))));
        assert!(matches!(judged(&all, Level::SERIALIZABLE), Verdict::Holds(_)));
    }
    assert_eq!(broken(&in_turn(&["[:w 1 1]", "[:w 1 2]", "[:r 1 2]"])), None);
}

#[test]
fn a_cycle_is_a_shortest_one_and_each_of_its_edges_is_explained() {
    let all = together(&[
        "[:append 1 1] [:append 2 1]",
        "[:r 1 [1]] [:append 3 1]",
        "[:r 3 [1]] [:r 2 nil]",
        "[:r 1 [1]] [:r 2 nil]",
    ]);
    let Verdict::Violated(anomaly) = judged(&all, Level::SERIALIZABLE) else { panic!() };
    assert_eq!(anomaly.transactions, [0, 3]);
    let edges: Vec<String> = anomaly.edges.iter().map(|edge| edge.label()).collect();
    assert_eq!(edges, ["wr 1: 1", "rw 2: 1"]);
    assert_eq!(
        anomaly.because,
        "T2 read key 1 with 1, which T1 appended; T2 read key 2 without 1, which T1 appended. So \
         each comes before the next: T1, T2, T1"
    );
    assert_eq!(anomaly.breaks, Level::READ_ATOMIC);
}

#[test]
fn registers_can_begin_with_a_value_that_is_given_or_unknown() {
    let all = together(&["[:r 1 7] [:r 2 7]", "[:w 1 8]", "[:r 1 8] [:r 2 7]"]);
    let is_garbage = |initial| {
        let verdict = judged_from(&all, Level::SERIALIZABLE, &initial);
        matches!(verdict, Verdict::Violated(one) if one.name == "garbage-read")
    };
    assert!(is_garbage(Initial::default()));
    assert!(!is_garbage(Initial::Value(Value::Int(7))));
    assert!(!is_garbage(Initial::Unknown));
}

#[test]
fn values_that_are_not_unique_are_judged_by_trying_all_orders() {
    assert_eq!(broken(&in_turn(&["[:w 1 1]", "[:w 1 2]", "[:w 1 1]", "[:r 1 1]"])), None);
    let stale = in_turn(&["[:w 1 1]", "[:w 1 1]", "[:w 1 2]", "[:r 1 1]"]);
    assert_eq!(broken(&stale), Some((Level::STRONG_SNAPSHOT_ISOLATION, "no-order")));
    let many: Vec<String> = (0..70).map(|at| format!("[:w 1 {}]", at % 69)).collect();
    let mut many: Vec<&str> = many.iter().map(String::as_str).collect();
    many.push("[:r 1 5]");
    assert_eq!(
        broken(&in_turn(&many)),
        Some((Level::STRONG_SNAPSHOT_ISOLATION, "G-single-realtime"))
    );
}

#[test]
fn a_long_history_whose_elements_repeat_is_not_decided_below_strict_serializability() {
    let mut texts = vec!["[:append 1 1]"; 70];
    texts.push("[:r 1 [1]]");
    let Verdict::Undecided(why) = judged(&in_turn(&texts), Level::SERIALIZABLE) else { panic!() };
    assert!(why.starts_with("1 was written to key 1 more than once"), "{why}");
    assert!(matches!(judged(&in_turn(&texts), Level::STRICT_SERIALIZABLE), Verdict::Violated(_)));
}

#[test]
fn lists_and_registers_are_not_mixed() {
    for texts in [["[:w 1 1]", "[:append 1 1]"], ["[:append 1 1]", "[:r 1 1]"]] {
        assert_eq!(Transactions::new(&together(&texts), false).expect_err("it is mixed").line, 2);
    }
}
