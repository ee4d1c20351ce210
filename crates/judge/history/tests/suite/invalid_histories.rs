//! Tests that an ill-formed history yields an error with a line number, never a verdict.

use quorate_history::ObjectType;

use crate::read;

fn error_of(text: &str, object: Option<ObjectType>) -> String {
    read(text, object).expect_err("it does not fit").to_string()
}

#[test]
fn errors_name_their_line() {
    for (text, line, fragment) in [
        ("0 :invoke :read nil\n0 :ok :write 1\n", "2:", "invoked read in line 1"),
        ("0 :invoke :read nil\n0 :invoke :read nil\n", "2:", "continue as a new process"),
        ("INFO - 0 :invoke :write 1\nINFO - 1 :ok :write 1\n", "2:", "but no invocation"),
        ("0 :invoke :write 1\n0 :ok :write 2\n", "1:", "completes with a different value"),
        ("0 :invoke :cas 1\n0 :ok :cas 1\n", "1:", "two values"),
        ("0 :invoke :frobnicate 1\n0 :ok :frobnicate 1\n", "1:", "no known object has"),
        ("0 :invoke :acquire nil\n0 :ok :acquire nil\n0 :invoke :pop nil\n", "3:", "all of these"),
        ("0 :invoke :put 5\n1 :invoke :append \"a\"\n", "1:", "be strings, but 5 is not"),
    ] {
        let message = error_of(text, None);
        assert!(message.starts_with(line) && message.contains(fragment), "{text:?}: {message}");
    }
}

#[test]
fn ambiguous_object_type_must_be_specified() {
    let text = "0 :invoke :read nil\n0 :ok :read [1]\n";
    assert!(error_of(text, None).contains("several objects (register, log, set)"));
    assert!(read(text, Some(ObjectType::Log)).is_ok());
    assert!(read(text, Some(ObjectType::Register)).is_ok());
    let lock = error_of(text, Some(ObjectType::Lock));
    assert!(lock.contains("the model lock has no operation read"), "{lock}");
}
