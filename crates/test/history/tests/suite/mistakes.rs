//! Operations that do not fit together: a sentence with the line, and never a verdict.

use quorate_history::Object;

use crate::read;

fn wrong(text: &str, object: Option<Object>) -> String {
    read(text, object).expect_err("it does not fit").to_string()
}

#[test]
fn mistakes_have_a_line() {
    for (text, line, what) in [
        ("0 :invoke :read nil\n0 :ok :write 1\n", "2:", "asked for read in line 1"),
        ("0 :invoke :read nil\n0 :invoke :read nil\n", "2:", "go on as a new process"),
        ("INFO - 0 :invoke :write 1\nINFO - 1 :ok :write 1\n", "2:", "asked for nothing"),
        ("0 :invoke :write 1\n0 :ok :write 2\n", "1:", "answered with another value"),
        ("0 :invoke :cas 1\n0 :ok :cas 1\n", "1:", "two values"),
        ("0 :invoke :frobnicate 1\n0 :ok :frobnicate 1\n", "1:", "no known object has"),
        ("0 :invoke :acquire nil\n0 :ok :acquire nil\n0 :invoke :pop nil\n", "3:", "all of these"),
        ("0 :invoke :put 5\n1 :invoke :append \"a\"\n", "1:", "are strings, and 5 is none"),
    ] {
        let said = wrong(text, None);
        assert!(said.starts_with(line) && said.contains(what), "{text:?}: {said}");
    }
}

#[test]
fn an_object_that_nothing_tells_has_to_be_named() {
    let text = "0 :invoke :read nil\n0 :ok :read [1]\n";
    assert!(wrong(text, None).contains("several objects (register, log, set)"));
    assert!(read(text, Some(Object::Log)).is_ok());
    assert!(read(text, Some(Object::Register)).is_ok());
    let lock = wrong(text, Some(Object::Lock));
    assert!(lock.contains("the model lock has no operation read"), "{lock}");
}
