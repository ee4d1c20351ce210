//! Tests of the isolation checker on multi-key transactions.

mod from_events;
mod recorded;

use quorate_history::InitialValue;
use quorate_history::transactions::{
    IsolationCertificate, IsolationLevel, Transaction, TransactionOutcome, TransactionStep,
    Transactions, Verdict, VisibleCommits, check, strongest, verify_certificate,
};
use quorate_history::{Limits, Value};

/// Parses the reads and writes of a transaction from EDN text such as `[:r 1 nil] [:append 2 1]`.
fn steps(text: &str) -> Vec<TransactionStep> {
    let all: Value = format!("[{text}]").parse().expect("it is EDN");
    let mut steps = Vec::new();
    for step_value in all.as_list().expect("a list") {
        let [name, key, value] = step_value.as_list().expect("a step") else { panic!("{text}") };
        let (key, value) = (key.clone(), value.clone());
        steps.push(match name.as_name() {
            Some("r") => TransactionStep::Read { key, value: Some(value) },
            Some("w") => TransactionStep::Write { key, value },
            _ => TransactionStep::Append { key, value },
        });
    }
    steps
}

/// Builds transactions, each on its own process. A leading `!` marks an aborted one, and `?` an
/// indeterminate one.
fn transactions(texts: &[&str], times: impl Fn(u32) -> (u32, u32)) -> Vec<Transaction> {
    let one = |(at, text): (u32, &&str)| {
        let (outcome, text) = match text.split_at(1) {
            ("!", rest) => (TransactionOutcome::Aborted, rest),
            ("?", rest) => (TransactionOutcome::Indeterminate, rest),
            _ => (TransactionOutcome::Committed, *text),
        };
        let (invoked, returned) = times(at);
        let returned = (outcome == TransactionOutcome::Committed).then_some(returned);
        let process = Value::Int(at.into());
        Transaction { process, steps: steps(text), invoked, returned, outcome, line: at + 1 }
    };
    (0..).zip(texts).map(one).collect()
}

/// Builds transactions that are all concurrent.
fn concurrent(texts: &[&str]) -> Vec<Transaction> {
    transactions(texts, |at| (at, 100 + at))
}

/// Builds transactions that run one after another.
fn serial(texts: &[&str]) -> Vec<Transaction> {
    transactions(texts, |at| (2 * at, 2 * at + 1))
}

fn verdict_from(all: &[Transaction], level: IsolationLevel, initial: &InitialValue) -> Verdict {
    check(&Transactions::new(all, false).expect("it is a history"), level, initial, Limits::NONE)
}

fn verdict_of(all: &[Transaction], level: IsolationLevel) -> Verdict {
    verdict_from(all, level, &InitialValue::Default)
}

/// Returns the weakest isolation level that the transactions violate, with the name of the anomaly,
/// or `None` if they violate none. Panics on an undecided level or an unverified anomaly.
fn weakest_violation(all: &[Transaction]) -> Option<(IsolationLevel, &'static str)> {
    IsolationLevel::ALL.into_iter().rev().find_map(|level| match verdict_of(all, level) {
        Verdict::Holds(_) => None,
        Verdict::Violated(anomaly) if anomaly.is_verified => Some((level, anomaly.name)),
        other => panic!("{}: {other:?}: {all:#?}", level.as_str()),
    })
}

/// Asserts that `level` is the weakest that `bad` violates, with the anomaly `name`, and that the
/// similar history `good` violates none.
fn assert_anomaly(level: IsolationLevel, name: &str, bad: &[&str], good: &[&str]) {
    assert_eq!(weakest_violation(&concurrent(bad)), Some((level, name)), "{bad:?}");
    assert_eq!(weakest_violation(&concurrent(good)), None, "{good:?}");
}

#[test]
fn cycles_of_lists_have_their_names_and_levels() {
    let two = ["[:append 1 1] [:append 2 1]", "[:append 1 2] [:append 2 2]"];
    let reads = |read| [two[0], two[1], read];
    let bad = reads("[:r 1 [1 2]] [:r 2 [2 1]]");
    assert_anomaly(
        IsolationLevel::READ_UNCOMMITTED,
        "G0",
        &bad,
        &reads("[:r 1 [1 2]] [:r 2 [1 2]]"),
    );
    let bad = ["[:append 1 1] [:r 2 [1]]", "[:append 2 1] [:r 1 [1]]"];
    assert_anomaly(
        IsolationLevel::READ_COMMITTED,
        "G1c",
        &bad,
        &["[:append 1 1] [:r 2 []]", bad[1]],
    );
    let bad = [two[0], "[:r 1 [1]] [:r 2 []]"];
    assert_anomaly(
        IsolationLevel::READ_ATOMIC,
        "G-single",
        &bad,
        &[two[0], "[:r 1 [1]] [:r 2 [1]]"],
    );
    let fork = ["[:append 1 1]", "[:append 2 1]", "[:r 1 [1]] [:r 2 []]", "[:r 1 []] [:r 2 [1]]"];
    let good = [fork[0], fork[1], fork[2], "[:r 1 [1]] [:r 2 [1]]"];
    assert_anomaly(IsolationLevel::PREFIX, "G-nonadjacent", &fork, &good);
    let bad = ["[:r 1 nil] [:append 2 1]", "[:r 2 nil] [:append 1 1]"];
    assert_anomaly(
        IsolationLevel::SERIALIZABLE,
        "G2-item",
        &bad,
        &[bad[0], "[:r 2 [1]] [:append 1 1]"],
    );
}

#[test]
fn non_cyclic_list_anomalies_have_their_names_and_levels() {
    let read = "[:r 1 [1]]";
    assert_anomaly(
        IsolationLevel::READ_COMMITTED,
        "G1a",
        &["![:append 1 1]", read],
        &["?[:append 1 1]", read],
    );
    let one = "[:append 1 1] [:append 1 2]";
    assert_anomaly(IsolationLevel::READ_COMMITTED, "G1b", &[one, read], &[one, "[:r 1 [1 2]]"]);
    let bad = ["[:r 1 nil] [:append 1 1]", "[:r 1 nil] [:append 1 2]"];
    assert_anomaly(
        IsolationLevel::SNAPSHOT_ISOLATION,
        "lost-update",
        &bad,
        &[bad[0], "[:r 1 [1]] [:append 1 2]"],
    );
    assert_anomaly(
        IsolationLevel::READ_COMMITTED,
        "future-read",
        &["[:r 1 [1]] [:append 1 1]"],
        &["[:append 1 1] [:r 1 [1]]"],
    );
    assert_anomaly(
        IsolationLevel::READ_UNCOMMITTED,
        "garbage-read",
        &["[:append 1 2]", read],
        &["[:append 1 1]", read],
    );
    let two = ["[:append 1 1]", "[:append 1 2]"];
    let bad = [two[0], two[1], "[:r 1 [1 2 1]]"];
    assert_anomaly(
        IsolationLevel::READ_UNCOMMITTED,
        "duplicate-elements",
        &bad,
        &[two[0], two[1], "[:r 1 [1 2]]"],
    );
    let bad = [two[0], two[1], "[:r 1 [1 2]]", "[:r 1 [2]]"];
    assert_anomaly(
        IsolationLevel::READ_UNCOMMITTED,
        "incompatible-order",
        &bad,
        &[two[0], two[1], bad[2], read],
    );
    let bad = ["![:append 1 1]", two[1], "[:r 1 [1 2]]"];
    assert_anomaly(IsolationLevel::READ_COMMITTED, "G1a", &bad, &[bad[0], bad[1], "[:r 1 [2]]"]);
    let three = "[:append 1 1] [:append 1 2] [:append 1 3]";
    for bad in ["[:r 1 [2 1 3]]", "[:r 1 [1 3]]", "[:r 1 [3]]"] {
        assert_anomaly(
            IsolationLevel::READ_UNCOMMITTED,
            "internal",
            &[three, bad],
            &[three, "[:r 1 [1 2 3]]"],
        );
    }
}

#[test]
fn a_transaction_that_misses_its_own_write_is_internal() {
    let level = IsolationLevel::READ_COMMITTED;
    assert_anomaly(level, "internal", &["[:append 1 1] [:r 1 nil]"], &["[:append 1 1] [:r 1 [1]]"]);
    assert_anomaly(level, "internal", &["[:w 1 1] [:r 1 nil]"], &["[:w 1 1] [:r 1 1]"]);
    // Read committed allows a non-repeatable read.
    let bad = ["[:r 1 nil] [:r 1 1]", "[:w 1 1]"];
    assert_anomaly(IsolationLevel::READ_ATOMIC, "internal", &bad, &["[:r 1 1] [:r 1 1]", bad[1]]);
}

#[test]
fn register_anomalies_have_their_names_and_levels() {
    let read = "[:r 1 1]";
    assert_anomaly(
        IsolationLevel::READ_COMMITTED,
        "G1a",
        &["![:w 1 1]", read],
        &["?[:w 1 1]", read],
    );
    assert_anomaly(
        IsolationLevel::READ_COMMITTED,
        "G1b",
        &["[:w 1 1] [:w 1 2]", read],
        &["[:w 1 2] [:w 1 1]", read],
    );
    let bad = ["[:w 1 1] [:r 2 1]", "[:w 2 1] [:r 1 1]"];
    assert_anomaly(IsolationLevel::READ_COMMITTED, "G1c", &bad, &["[:w 1 1] [:r 2 nil]", bad[1]]);
    assert_anomaly(
        IsolationLevel::READ_UNCOMMITTED,
        "garbage-read",
        &["[:w 1 2]", read],
        &["[:w 1 1]", read],
    );
    let both = "[:w 1 1] [:w 2 1]";
    let bad = [both, "[:r 1 1] [:r 2 nil]"];
    assert_anomaly(IsolationLevel::READ_ATOMIC, "G-single", &bad, &[both, "[:r 1 1] [:r 2 1]"]);
    let bad = ["[:r 1 nil] [:w 1 1]", "[:r 1 nil] [:w 1 2]"];
    assert_anomaly(
        IsolationLevel::SNAPSHOT_ISOLATION,
        "lost-update",
        &bad,
        &[bad[0], "[:r 1 1] [:w 1 2]"],
    );
    let bad = ["[:r 1 nil] [:w 2 1]", "[:r 2 nil] [:w 1 1]"];
    assert_anomaly(IsolationLevel::SERIALIZABLE, "G2-item", &bad, &[bad[0], "[:r 2 1] [:w 1 1]"]);
}

#[test]
fn the_order_of_versions_follows_from_other_keys() {
    // The second transaction read the first one's write to key 2, so its version of key 1 is the
    // newer.
    let two = ["[:w 1 1] [:w 2 1]", "[:r 2 1] [:w 1 2] [:w 3 1]"];
    let bad = [two[0], two[1], "[:r 3 1] [:r 1 1]"];
    let good = [two[0], two[1], "[:r 3 1] [:r 1 2]"];
    assert_anomaly(IsolationLevel::READ_ATOMIC, "G-single", &bad, &good);
}

#[test]
fn real_time_and_session_order_affect_only_strong_levels() {
    let cases: [(&[&str], &str, IsolationLevel); 4] = [
        (&["[:append 1 1]", "[:r 1 nil]"], "G-single", IsolationLevel::SESSION_READ_ATOMIC),
        (&["[:w 1 1]", "[:r 1 nil]"], "G-single", IsolationLevel::SESSION_READ_ATOMIC),
        (&["[:w 1 1]", "[:w 1 2]", "[:r 1 1]"], "G-single", IsolationLevel::SESSION_READ_ATOMIC),
        (&["[:r 1 1]", "[:w 1 1]"], "G1c", IsolationLevel::SESSION_READ_COMMITTED),
    ];
    for (texts, name, in_session) in cases {
        assert_eq!(weakest_violation(&concurrent(texts)), None, "{texts:?}");
        let mut all = serial(texts);
        assert_eq!(
            weakest_violation(&all),
            Some((IsolationLevel::STRONG_SNAPSHOT_ISOLATION, &*format!("{name}-realtime")))
        );
        all.iter_mut().for_each(|one| one.process = Value::Int(0));
        assert_eq!(weakest_violation(&all), Some((in_session, &*format!("{name}-process"))));
        assert!(matches!(verdict_of(&all, IsolationLevel::SERIALIZABLE), Verdict::Holds(_)));
    }
    assert_eq!(weakest_violation(&serial(&["[:w 1 1]", "[:w 1 2]", "[:r 1 2]"])), None);
}

#[test]
fn a_cycle_is_a_shortest_one_and_each_of_its_edges_is_explained() {
    let all = concurrent(&[
        "[:append 1 1] [:append 2 1]",
        "[:r 1 [1]] [:append 3 1]",
        "[:r 3 [1]] [:r 2 nil]",
        "[:r 1 [1]] [:r 2 nil]",
    ]);
    let Verdict::Violated(anomaly) = verdict_of(&all, IsolationLevel::SERIALIZABLE) else {
        panic!()
    };
    assert_eq!(anomaly.transactions, [0, 3]);
    let edges: Vec<String> = anomaly.edges.iter().map(|edge| edge.label()).collect();
    assert_eq!(edges, ["wr 1: 1", "rw 2: 1"]);
    assert_eq!(
        anomaly.explanation,
        "T2 read key 1 with 1, which T1 appended; T2 read key 2 without 1, which T1 appended. So \
         each comes before the next: T1, T2, T1"
    );
    assert_eq!(anomaly.violated_level, IsolationLevel::READ_ATOMIC);
}

#[test]
fn registers_can_begin_with_a_value_that_is_given_or_unknown() {
    let all = concurrent(&["[:r 1 7] [:r 2 7]", "[:w 1 8]", "[:r 1 8] [:r 2 7]"]);
    let is_garbage = |initial| {
        let verdict = verdict_from(&all, IsolationLevel::SERIALIZABLE, &initial);
        matches!(verdict, Verdict::Violated(one) if one.name == "garbage-read")
    };
    assert!(is_garbage(InitialValue::default()));
    assert!(!is_garbage(InitialValue::Value(Value::Int(7))));
    assert!(!is_garbage(InitialValue::Unknown));
}

#[test]
fn duplicate_values_are_checked_by_brute_force() {
    assert_eq!(weakest_violation(&serial(&["[:w 1 1]", "[:w 1 2]", "[:w 1 1]", "[:r 1 1]"])), None);
    let stale = serial(&["[:w 1 1]", "[:w 1 1]", "[:w 1 2]", "[:r 1 1]"]);
    assert_eq!(
        weakest_violation(&stale),
        Some((IsolationLevel::STRONG_SNAPSHOT_ISOLATION, "no-order"))
    );
    let many: Vec<String> = (0..70).map(|at| format!("[:w 1 {}]", at % 69)).collect();
    let mut many: Vec<&str> = many.iter().map(String::as_str).collect();
    many.push("[:r 1 5]");
    assert_eq!(
        weakest_violation(&serial(&many)),
        Some((IsolationLevel::STRONG_SNAPSHOT_ISOLATION, "G-single-realtime"))
    );
}

#[test]
fn a_long_history_whose_elements_repeat_is_not_decided_below_strict_serializability() {
    let mut texts = vec!["[:append 1 1]"; 70];
    texts.push("[:r 1 [1]]");
    let Verdict::Undecided(why) = verdict_of(&serial(&texts), IsolationLevel::SERIALIZABLE) else {
        panic!()
    };
    assert!(why.starts_with("1 was written to key 1 more than once"), "{why}");
    assert!(matches!(
        verdict_of(&serial(&texts), IsolationLevel::STRICT_SERIALIZABLE),
        Verdict::Violated(_)
    ));
}

#[test]
fn an_append_is_called_lost_only_if_the_list_goes_on_without_it() {
    let told = |reads: &[&str]| {
        let all = serial(&[&["[:append 1 4]"], reads].concat());
        let Verdict::Violated(anomaly) = verdict_of(&all, IsolationLevel::STRICT_SERIALIZABLE)
        else {
            panic!("{reads:?}")
        };
        anomaly.to_string()
    };
    assert!(told(&["[:append 1 5]", "[:r 1 [5]]"]).starts_with("lost-append"));
    assert!(told(&["[:r 1 [4]]", "[:append 1 5]", "[:r 1 [5]]"]).starts_with("lost-append"));
    assert!(told(&["[:r 1 []]"]).ends_with("a lost append or a stale read"));
    assert!(!told(&["[:r 1 []]", "[:r 1 [4]]"]).contains("lost"));
    assert!(!told(&["[:append 1 5]", "[:r 1 [5]]", "[:r 1 [5 4]]"]).contains("lost"));
}

#[test]
fn an_order_of_writes_that_no_read_shows_comes_with_its_reason() {
    let all = serial(&["[:w 1 1] [:w 2 1]", "[:w 1 2]", "[:r 2 1] [:r 1 1]"]);
    let Verdict::Violated(anomaly) = verdict_of(&all, IsolationLevel::STRICT_SERIALIZABLE) else {
        panic!()
    };
    assert_eq!(
        anomaly.explanation,
        "T3's 1 must be older than T1's 2 in key 1, because T3 completed before T1 was invoked. \
         T1 completed before T2 was invoked; T2 read 1 from key 1, not T1's newer 2. So each comes \
         before the next: T1, T2, T1"
    );
}

#[test]
fn an_order_of_writes_without_a_reason_is_only_supposed() {
    // The readers of key 1 follow both writers of key 2, and the other way round.
    let all = concurrent(&[
        "[:w 1 1] [:w 3 1]",
        "[:w 1 2] [:w 4 1]",
        "[:w 2 1] [:w 5 1]",
        "[:w 2 2] [:w 6 1]",
        "[:r 1 1] [:r 5 1] [:r 6 1]",
        "[:r 1 2] [:r 5 1] [:r 6 1]",
        "[:r 2 1] [:r 3 1] [:r 4 1]",
        "[:r 2 2] [:r 3 1] [:r 4 1]",
    ]);
    let Verdict::Violated(anomaly) = verdict_of(&all, IsolationLevel::SERIALIZABLE) else {
        panic!()
    };
    assert!(anomaly.explanation.starts_with("Suppose that"), "{anomaly}");
    assert!(anomaly.explanation.contains("T8") && anomaly.is_verified, "{anomaly}");
}

#[test]
fn a_witness_keeps_the_read_that_shows_an_unknown_initial_value() {
    let all = serial(&["[:r 1 7]", "[:w 1 1]", "[:w 1 2]", "[:r 1 1]"]);
    let verdict =
        |all| verdict_from(all, IsolationLevel::STRICT_SERIALIZABLE, &InitialValue::Unknown);
    let Verdict::Violated(anomaly) = verdict(&all) else { panic!() };
    assert!(matches!(
        verdict_from(&anomaly.witness, anomaly.violated_level, &InitialValue::Unknown),
        Verdict::Violated(_)
    ));
    assert!(matches!(verdict(&all[1..]), Verdict::Undecided(_)));
}

#[test]
fn without_times_only_levels_that_keep_sessions_are_ranked() {
    let mut all = serial(&["[:w 1 1]", "[:r 1 nil]"]);
    all[1].process = Value::Int(0);
    let all = Transactions::new(&all, false).expect("it is a history");
    let top = IsolationLevel::SESSION_SERIALIZABLE;
    let ranking = strongest(&all, top, &InitialValue::Default, Limits::NONE);
    assert_eq!(ranking.holding, [IsolationLevel::SESSION_READ_COMMITTED]);
    assert_eq!(ranking.next.map(|next| next.0), Some(IsolationLevel::SESSION_READ_ATOMIC));
}

#[test]
fn no_certificate_proves_a_level_that_is_violated() {
    let fractured = concurrent(&["[:w 1 1] [:w 2 1]", "[:r 1 1] [:r 2 nil]"]);
    let all = Transactions::new(&fractured, false).expect("it is a history");
    let (mut random, mut accepted) = (fastrand::Rng::with_seed(1), 0);
    let mut numbers = || -> Vec<u32> {
        (0..random.usize(..6)).map(|_| [0, 0, 1, 1, 2, u32::MAX][random.usize(..6)]).collect()
    };
    for _ in 0..3_000 {
        use VisibleCommits::{Latest, Steps, Transactions};
        for snapshots in [Latest, Transactions(numbers()), Steps(numbers())] {
            let certificate = IsolationCertificate { order: numbers(), snapshots };
            for level in IsolationLevel::ALL {
                if verify_certificate(&all, level, &InitialValue::Default, &certificate).is_ok() {
                    assert!(!level.implies(IsolationLevel::READ_ATOMIC), "{certificate:?}");
                    accepted += 1;
                }
            }
        }
    }
    assert!(accepted > 0);
}

#[test]
fn twenty_operations_with_repeated_values_are_decided_for_sessions() {
    // Process 0 reads 1 more often after its own 2 than 1 is written.
    let mut texts = ["[:w 1 2]", "[:r 1 1]"].repeat(3);
    texts.extend(["[:w 1 1]"; 2].into_iter().chain(["[:w 1 2]"; 12]));
    let mut all = serial(&texts);
    for (at, one) in (0..).zip(&mut all) {
        one.process = Value::Int(if at < 6 { 0 } else { 1 + at % 4 });
    }
    assert!(matches!(verdict_of(&all, IsolationLevel::SESSION_SERIALIZABLE), Verdict::Violated(_)));
}

#[test]
fn lists_and_registers_are_not_mixed() {
    for texts in [["[:w 1 1]", "[:append 1 1]"], ["[:append 1 1]", "[:r 1 1]"]] {
        assert_eq!(Transactions::new(&concurrent(&texts), false).expect_err("it is mixed").line, 2);
    }
}
