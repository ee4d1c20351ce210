//! Histories as people and programs save them, and the outputs that must not replace them.

use std::fmt::Write;
use std::fs::File;
use std::process::Command;

use crate::program::{ProgramOutput, temp_folder, write_file};
use crate::support::{assert_says, read, run_in};

const FORMATS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../history/tests/data/formats");

fn judge(history: impl AsRef<[u8]>, options: &str) -> ProgramOutput {
    let folder = temp_folder("inputs");
    write_file(&folder, "HISTORY.JSON", history);
    run_in(&folder, &format!("judge HISTORY.JSON {options}"))
}

fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(bytes).collect()
}

#[test]
fn each_format_may_have_a_mark_utf16_or_comments() {
    for name in
        ["dbcop.json", "elle-list-append.json", "jepsen-bank.edn", "jepsen.log", "plume.txt"]
    {
        let clean = read(format!("{FORMATS}/{name}"));
        let (expected, marked) = (judge(&clean, "-q"), format!("\u{feff}{clean}"));
        assert_eq!(expected.err, "", "{name}");
        for variant in [
            utf16(&marked, u16::to_le_bytes),
            utf16(&marked, u16::to_be_bytes),
            marked.into(),
            format!("# run 7\r\n\n// of Monday\n; by Ann\n{clean}").into(),
            format!("{}# {}\n{clean}", "# a\n".repeat(40_000), "a".repeat(200_000)).into(),
            format!("# {}\n{clean}", "a".repeat((1 << 16) - 4)).into(),
        ] {
            assert_says(
                &judge(variant, "-q"),
                expected.code,
                expected.out.lines().next().expect(name),
            );
        }
        assert_says(&judge(utf16(&clean, u16::to_le_bytes), ""), 3, "UTF-16");
    }
}

#[test]
fn a_banner_is_named_and_a_comment_keeps_the_numbers_of_the_lines() {
    for name in ["dbcop.json", "elle-list-append.json", "jepsen-bank.edn", "plume.txt"] {
        let clean = read(format!("{FORMATS}/{name}"));
        let output = judge(format!("\n{}\n{clean}", "Welcome ".repeat(1_000)), "");
        assert_says(&output, 3, ":2: this line is not an event: Welcome");
        assert!(output.err.len() < 400, "{}", output.err);
    }
    assert_says(&judge("# a\n# b\n{\"type\":\"okay\"}\n", ""), 3, ":3: the type okay");
    let comments = "# a\n".repeat(50_000);
    assert_says(&judge(comments + "{\"type\":\"okay\"}\n", ""), 3, ":50001: the type okay");
}

/// The read misses the write, which is a violation only if the read begins after 10:00:02 in UTC.
#[test]
fn dates_are_read_in_their_usual_forms() {
    let history = |start: &str, zone: &str| {
        let day = "2026-03-04T10:00";
        format!(
            r#"{{"client":0,"op":"put","value":1,"start":"{day}:00{zone}","end":"{day}:02.5{zone}"}}
            {{"client":1,"op":"get","result":null,"start":"{start}","end":"{day}:09{zone}"}}"#
        )
    };
    for (form, zone) in [
        ("2026-03-04T12:00:0S+0200", "Z"),
        ("2026-03-04 04:30:0S.000001-0530", "Z"),
        ("2026-03-04 12:00:0S+02", "Z"),
        ("2026-03-04 10:00:0S,123 UTC", "Z"),
        ("2026-03-04 11:00:0S.4 +0100 CET m=+0.01", "Z"),
        ("2026-03-04T11:00:0S+01:00[Europe/Paris]", "Z"),
        ("20260304T10000SZ", "Z"),
        ("Wed, 04 Mar 2026 10:00:0S GMT", "Z"),
        ("2026-03-04 10:00:0S.25", ""),
    ] {
        assert_says(&judge(history(&form.replace("0S", "03"), zone), "-q"), 10, "violated");
        assert_says(&judge(history(&form.replace("0S", "02"), zone), "-q"), 0, "holds");
    }
    assert_says(
        &judge(history("2026-03-04 10:00:03", "Z"), ""),
        3,
        "only some dates have a time zone",
    );
    assert_says(
        &judge(history("2026-03-04 10:00:03 CST", "Z"), ""),
        3,
        "neither a number nor a date",
    );
}

/// The search for the first completion that fails once took quadratic time here, and named no line.
#[test]
fn a_stale_read_among_timeouts_is_explained_without_a_search() {
    let mut history = String::new();
    for value in 1..=3_000 {
        let outcome = if value % 50 == 0 { "info" } else { "ok" };
        let _ =
            writeln!(history, "{value} :invoke :write {value}\n{value} :{outcome} :write {value}");
    }
    let report = judge(history + "0 :invoke :read nil\n0 :ok :read 1\n", "--format json").json();
    let because = report["histories"][0]["because"].as_str().expect("a sentence");
    assert!(
        because
            .starts_with("line 6001 (process 0, read 1): the read is stale, since the 1 of line 1"),
        "{because}"
    );
    assert_eq!(report["histories"][0]["witness"]["minimal"], true);
    assert!(report["work"]["states"].as_u64() < Some(1_000), "{}", report["work"]);
}

#[test]
fn no_output_replaces_an_input_or_a_source_file() {
    let (folder, stale) = (temp_folder("outputs"), read("tests/commands.in/stale"));
    for name in ["history.edn", "history.txt", "recorder.py"] {
        write_file(&folder, name, &stale);
    }
    for option in ["--svg", "--witness", "--certificate"] {
        for (output, phrase) in
            [("./history.edn", "twice"), ("history.txt", "twice"), ("recorder.py", "program")]
        {
            assert_says(&run_in(&folder, &format!("judge . {option} {output}")), 2, phrase);
        }
    }

    let input = folder.join("history.txt");
    let mut command = Command::new(crate::PROGRAM);
    command
        .args(["judge", "-", "--witness"])
        .arg(&input)
        .stdin(File::open(&input).expect("it is there"));
    assert_eq!(command.output().expect("it starts").status.code(), Some(2));
    assert_eq!(read(input), stale);
}
