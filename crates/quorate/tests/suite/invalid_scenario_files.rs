//! Tests the errors for invalid scenario files and unwritable outputs.

use crate::program::{assert_rejected, file_names, quorate, run_args, temp_folder, write_file};

/// Invalid scenario files as (TOML content, expected `:line:column` of the error, text that the
/// error must contain).
const BAD_SCENARIOS: &[(&str, &str, &str)] = &[
    ("", "", "protocol"),
    ("n = 3\n", "", "protocol"),
    ("protocol = \"om\n", ":1:", "string"),
    ("protocol = om\n", ":1:12", "string"),
    ("protocol = \"om\"\nn = \n", ":2:", "value"),
    ("protocol = \"om\"\n= 3\n", ":2:", "key"),
    ("protocol = \"om\"\nn = 4\nn = 4\n", ":3:", "duplicate key"),
    ("protocol = \"om\"\nroudns = 3\n", ":2:1", "rounds"),
    ("protocol = \"om\"\n\n  treitor = [\"p1\"]\n", ":3:3", "traitor"),
    ("protocol = \"omm\"\n", ":1:13", "did you mean om?"),
    ("protocol = \"flod-set\"\n", ":1:13", "did you mean flood-set?"),
    ("protocol = \"om\"\nn = \"4\"\n", ":2:5", "whole number"),
    ("protocol = \"om\"\nn = 4.5\n", ":2:5", "whole number"),
    ("protocol = \"om\"\nn = [4]\n", ":2:5", "whole number"),
    ("protocol = 7\n", ":1:12", "string"),
    ("protocol = \"om\"\nseed = -1\n", ":2:8", "-1"),
    ("protocol = \"om\"\nrounds = 70000\n", ":2:10", "70000"),
    ("protocol = \"om\"\nsigned = \"yes\"\n", ":2:10", "boolean"),
    ("protocol = \"om\"\nlie = \"p1@2:p2=0\"\n", ":2:7", "list"),
    ("protocol = \"om\"\ninputs = [true]\n", ":2:10", "quoted string or a number"),
    ("protocol = \"om\"\nvalues = true\n", ":2:10", "names"),
    ("protocol = \"om\"\nset = \"tie\"\n", ":2:7", "KEY = VALUE"),
    ("protocol = \"om\"\nn = 4\nf = 4\n", ":3:1", "below n"),
    ("protocol = \"om\"\nn = 0\nf = 0\n", ":2:1", "at least 1"),
    ("protocol = \"om\"\nn = -7\n", ":2:1", "-7"),
    ("protocol = \"om\"\nset.tie = \"medan\"\n", ":2:12", "median"),
    ("protocol = \"om\"\nset.tei = \"median\"\n", ":2:5", "tie"),
    ("protocol = \"om\"\nn = 4\nlie = [\"p1@2:p2=defend\"]\n", ":3:", "attack"),
    ("protocol = \"om\"\nn = 4\ntraitor = [\"p9\"]\n", "", "p9"),
    ("protocol = \"om\"\ntraitor = [\"p1=silnt\"]\n", ":2:", "silent"),
    ("protocol = \"om\"\nfaults = \"byzantin\"\n", ":2:10", "byzantine"),
    ("protocol = \"om\"\ntiming = \"synchronos\"\n", ":2:10", "synchronous"),
    ("protocol = \"om\"\nexpect = \"hold\"\n", ":2:10", "holds"),
    ("protocol = \"om\"\nrequire = [\"ic3\"]\n", ":2:13", "ic2"),
    ("protocol = \"om\"\nbudget = \"soon\"\n", ":2:11", "60s"),
    ("protocol = \"om\"\nvalues = [\"a\", \"a\"]\n", ":2:", "two values"),
    ("protocol = \"om\"\ninputs = [\"charge\"]\n", ":2:12", "retreat, attack"),
    ("protocol = \"om\"\n[extra]\n", ":2:", "key"),
];

#[test]
fn scenario_errors_report_line_and_column() {
    let at = temp_folder("bad-scenarios");
    for (k, (content, location, hint)) in BAD_SCENARIOS.iter().enumerate() {
        let path = write_file(&at, &format!("{k}.toml"), content);
        for verb in ["run", "check"] {
            let result = run_args(&[verb, &path]);
            if verb == "check" && content.contains("lie = [") {
                continue;
            }
            assert_rejected(&result, 3, content);
            let err = &result.err;
            assert!(err.contains(&format!("{k}.toml{location}")), "{content}\n{err}");
            assert!(err.contains(hint), "{hint} is not in\n{content}\n{err}");
        }
    }
}

#[test]
fn a_file_that_is_no_scenario_is_refused() {
    let at = temp_folder("no-scenarios");
    let binary = write_file(&at, "binary.toml", [0xff, 0xfe, 0, 1, 2, 3]);
    let huge = write_file(&at, "deep.toml", "a = [".to_string() + &"[".repeat(50_000));
    std::fs::create_dir(at.join("folder.toml")).expect("a folder can be made");
    for path in [binary, huge] {
        assert_rejected(&run_args(&["run", &path]), 3, &path);
    }
    for name in ["folder.toml", "nowhere.toml"] {
        let path = at.join(name).display().to_string();
        assert_rejected(&run_args(&["run", &path]), 3, &path);
    }
}

#[test]
fn command_line_errors_are_not_blamed_on_the_scenario() {
    let at = temp_folder("good-scenario");
    let path = write_file(&at, "good.toml", "protocol = \"om\"\nn = 4\nf = 1\n");
    for more in ["--crash p9@1", "--set tie=luck", "-n 3 -f 3", "--lie p1@2:p2=x", "--require x"] {
        let result = quorate(&format!("run {path} {more}"));
        assert_rejected(&result, 2, more);
        assert!(!result.err.contains("good.toml"), "{}", result.err);
    }
}

#[test]
fn nothing_is_written_if_one_output_cannot_be() {
    let at = temp_folder("unwritable");
    let good = at.join("good").display().to_string();
    let bad = at.join("no/such/folder").display().to_string();
    let dir = at.display().to_string();
    for option in ["--svg", "--html", "--trace"] {
        for other in ["--svg", "--html", "--trace"].into_iter().filter(|other| *other != option) {
            for wrong in [&bad, &dir] {
                for verb in ["run", "check"] {
                    let result = run_args(&[verb, "om", option, wrong, other, &good]);
                    assert_rejected(&result, 3, &format!("{option} {wrong} {other}"));
                    assert_eq!(file_names(&at), [""; 0]);
                }
            }
        }
    }
    // A usage error leaves an existing output file untouched.
    let existing = write_file(&at, "kept", "before");
    assert_rejected(
        &run_args(&["run", "om", "--svg", &existing, "--crash", "p9@1"]),
        2,
        "a bad crash",
    );
    assert_rejected(
        &run_args(&["run", "om", "--svg", &existing, "--trace", &existing]),
        2,
        "one file twice",
    );
    assert_rejected(&run_args(&["replay", &existing, "--svg", &existing]), 2, "input and output");
    assert_eq!(std::fs::read_to_string(&existing).expect("it is there"), "before");
    assert_eq!(file_names(&at), ["kept"]);
}
