//! The files that the first release has written, in `tests/stored`, still open.

use std::path::Path;

use quorate_history::ObjectType;

use crate::program::{ProgramOutput, file_names, temp_folder, write_file};
use crate::support::{assert_says, read, run_in};

const STORED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/stored");

fn run_stored(line: &str) -> ProgramOutput {
    run_in(Path::new(STORED), line)
}

#[test]
fn a_certificate_of_each_model_is_verified() {
    let names = file_names(&Path::new(STORED).join("histories"));
    let mut printed = String::new();
    for name in names.iter().filter_map(|name| name.strip_suffix(".certificate")) {
        let initial = if name == "semaphore" { "--initial 2" } else { "" };
        let output = run_stored(&format!(
            "judge histories/{name} --verify histories/{name}.certificate {initial}"
        ));
        assert_says(&output, 0, "verified: ");
        printed += &output.out;
    }
    assert!(!printed.contains("anew"), "{printed}");
    for object in ObjectType::ALL.into_iter().filter(|object| object.invariant().is_none()) {
        assert!(printed.contains(&format!(": {})", object.name())), "{}: {printed}", object.name());
    }
}

/// Both certificates say `holds`, since refused puts were not checked when they were written.
#[test]
fn a_certificate_of_a_weaker_check_is_not_trusted() {
    let verify = |history: &str, name: &str| {
        run_stored(&format!(
            "judge {history} --operations get,put --verify {name}-refused-put.certificate"
        ))
    };
    assert_says(&verify("rightly-refused-put.jsonl", "rightly"), 0, "the history was judged anew");
    let wrong = verify("../../../history/tests/data/wrong/refused-put.jsonl", "wrongly");
    assert_says(&wrong, 3, "judged anew: it is violated");
}

#[test]
fn the_version_of_a_file_is_read_before_its_other_fields() {
    let folder = temp_folder("versions");
    write_file(&folder, "history", read(format!("{STORED}/histories/register")));
    let verify = |fields: &str| {
        write_file(
            &folder,
            "saved",
            format!(r#"{{"parts":[],"schema":"quorate/certificate",{fields}}}"#),
        );
        run_in(&folder, "judge history --verify saved")
    };
    let first = r#""version":1,"object":"register","level":"linearizable","verdict""#;
    assert_says(&verify(&format!(r#"{first}:"violated""#)), 0, "judged anew");
    assert_says(&verify(&format!(r#"{first}:"holds""#)), 3, "judged anew: it is violated");
    assert_says(&verify(r#""version":99"#), 3, "has version 99");

    write_file(&folder, "run", r#"{"schema":"quorate/drive","plan":1,"version":99}"#);
    assert_says(&run_in(&folder, "replay run"), 3, "has version 99");
}

#[test]
fn a_witness_is_still_violated() {
    assert_says(&run_stored("judge witness.edn --model register"), 10, "could only hold 2");
}

#[test]
fn a_saved_run_is_shown_drawn_and_converted_without_its_node() {
    let folder = temp_folder("shown");
    // The seal is changed, so that it is also invalid on the machine that has saved the run.
    let saved = read(format!("{STORED}/wiped-run.json")).replace(r#""seal":""#, r#""seal":"0"#);
    write_file(&folder, "my run", saved);
    for trace in ["run.MMD", "run.shiviz", "run.itf.json", "again.json"] {
        let output = run_in(
            &folder,
            &format!("replay 'my run' --svg run.svg --html run.html --trace {trace}"),
        );
        assert_says(&output, 2, "violated: unique-ids");
        assert_says(&output, 2, "loses its files");
        assert_says(&output, 2, "could not repeat the run: it was saved on another machine");
        assert_says(&output, 2, "replay 'my run' -- COMMAND");
    }
    for name in ["run.svg", "run.html", "run.MMD", "run.shiviz", "run.itf.json"] {
        let text = read(folder.join(name));
        assert!(text.contains("generate") && !text.contains("quorate/drive"), "{name}: {text}");
    }

    // Saving it again must not make its command trusted.
    assert_says(&run_in(&folder, "replay again.json"), 2, "is not started");
    assert_says(&run_in(&folder, "replay again.json -- /no/node"), 3, "violated: unique-ids");
}

#[test]
#[ignore = "needs python3"]
fn a_saved_run_is_made_anew_under_the_rules_of_today() {
    let wiped = run_stored("replay wiped-run.json -- NODE ids-on-disk data");
    assert_says(&wiped, 0, "its requests and faults were run anew");

    let passed = run_stored(r#"replay passed-run.json -- NODE echo '{"served":true}'"#);
    assert_says(&passed, 1, "could not repeat the run: it had no violation");
    assert_says(&passed, 1, "the check of replies have changed");
}
