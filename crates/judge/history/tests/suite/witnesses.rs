//! Tests of which operations appear in the minimal counterexample (witness) of a linearizability
//! violation.

use quorate_history::ObjectType;

use crate::{check_text, history, is_linearizable, witness};

fn witness_lines(text: &str) -> Vec<u32> {
    let history = history(text);
    let witness = witness(&history).expect("it is violated");
    witness.operations.iter().map(|at| history.operations[*at].line).collect()
}

/// Builds a history without concurrency, with each operation on its own process.
fn serial_history(operations: &[(&str, &str)]) -> String {
    let one = |(at, (invocation, completion)): (usize, &(&str, &str))| {
        format!("{at} :invoke {invocation}\n{at} :ok {completion}\n")
    };
    operations.iter().enumerate().map(one).collect()
}

fn writes(values: &[u32]) -> Vec<(String, String)> {
    values.iter().map(|v| (format!(":write {v}"), format!(":write {v}"))).collect()
}

#[test]
fn stale_read_witness_has_the_observed_and_the_missed_write() {
    let mut operations = writes(&(1..=50).collect::<Vec<_>>());
    operations.push((":read nil".into(), ":read 20".into()));
    let text = |more: &[(String, String)]| {
        let all: Vec<(&str, &str)> =
            operations.iter().chain(more).map(|(a, b)| (&**a, &**b)).collect();
        serial_history(&all)
    };
    // Cover the fast path for unique values, and the search, which a duplicate write forces.
    for more in [writes(&[]), writes(&[7])] {
        let of = witness_lines(&text(&more));
        assert_eq!(of.len(), 3, "{of:?}");
        assert_eq!((of[0], of[2]), (39, 101), "{of:?}");
    }
}

#[test]
fn thin_air_read_is_its_own_witness() {
    let text = serial_history(&[(":write 1", ":write 1"), (":read nil", ":read 2")]);
    assert_eq!(witness_lines(&text), [3]);
}

#[test]
fn double_acquire_witness_has_both_acquires() {
    let (take, give) = ((":acquire nil", ":acquire nil"), (":release nil", ":release nil"));
    assert!(is_linearizable(&serial_history(&[take, give, take, give])));
    // The witness includes the earlier release, which could otherwise have taken effect later.
    assert_eq!(witness_lines(&serial_history(&[take, give, take, take])), [3, 5, 7]);
    assert_eq!(witness_lines(&serial_history(&[take, take])), [1, 3]);
}

#[test]
fn lost_append_witness_has_the_append_and_the_read() {
    let append = |value| (format!(":append {value}"), format!(":append {value}"));
    let (one, two) = (append(1), append(2));
    let read = |list| (":read nil", list);
    let with = |list| {
        let pairs = [&one, &two].map(|(a, b)| (&**a, &**b));
        serial_history(&[pairs[0], pairs[1], read(list)])
    };
    assert!(is_linearizable(&with(":read [1 2]")));
    assert_eq!(witness_lines(&with(":read [1]")), [3, 5]);
    assert_eq!(witness_lines(&with(":read [2 1]")), [1, 3, 5]);
}

#[test]
fn indeterminate_operation_takes_effect_late_or_never() {
    let invocation = "9 :invoke :write 5\n9 :info :write 5 :timed-out\n";
    let seen = serial_history(&[(":read nil", ":read nil"), (":read nil", ":read 5")]);
    assert!(is_linearizable(&format!("{invocation}{seen}")));
    let back = serial_history(&[(":read nil", ":read 5"), (":read nil", ":read nil")]);
    assert!(!is_linearizable(&format!("{invocation}{back}")));
    // An indeterminate write cannot take effect before its invocation.
    assert_eq!(
        witness_lines(&format!("{}{invocation}", serial_history(&[(":read nil", ":read 5")]))),
        [1, 3]
    );
    // An indeterminate write takes effect at most once.
    let other = [(":read nil", ":read 5"), (":write 6", ":write 6"), (":read nil", ":read 5")];
    assert!(!is_linearizable(&format!("{invocation}{}", serial_history(&other))));
}

#[test]
fn a_failed_operation_did_not_happen() {
    let text = "0 :invoke :cas [1 2]\n0 :fail :cas [1 2]\n1 :invoke :write 1\n1 :ok :write 1\n\
                2 :invoke :read nil\n2 :ok :read 1\n";
    let result = check_text(text, Some(ObjectType::Cas));
    assert_eq!(result.verdict, quorate_history::Verdict::Holds);
}

#[test]
fn store_without_appends_accepts_any_value_type() {
    let put = (":put 5", ":put 5");
    assert!(is_linearizable(&serial_history(&[
        (":get nil", ":get nil"),
        put,
        (":get nil", ":get 5")
    ])));
    assert_eq!(witness_lines(&serial_history(&[put, (":get nil", ":get \"\"")])), [1, 3]);
}

/// "1" is a prefix of "12", so values are split into characters. The write of "12" was then
/// overlooked as a reason for the refusal, and the witness without it had a legal order.
#[test]
fn a_longer_write_that_could_explain_a_refused_cas_is_in_the_witness() {
    let operations = [
        ("append", r#""""#, r#""""#),
        ("put", r#""12""#, r#""12""#),
        ("put", r#""1""#, r#""1""#),
        ("cas", r#"["1",""]"#, "false"),
    ];
    let line = |((name, input, output), at): (&(&str, &str, &str), u32)| {
        let times = format!(r#""Call":{},"Return":{}"#, 2 * at, 2 * at + 1);
        let input = format!(r#""Input":{{"Op":"{name}","Key":0,"Value":{input}}}"#);
        format!(r#"{{"ClientId":0,{times},{input},"Output":{{"Err":"ok","Value":{output}}}}}"#)
    };
    let lines = Vec::from_iter(operations.iter().zip(0..).map(line));
    assert!(witness_lines(&lines.join("\n")).contains(&2));
}
