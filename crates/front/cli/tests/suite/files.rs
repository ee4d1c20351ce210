//! No output destroys a file, and an input may be saved as people save it.

use std::process::Command;

use crate::program::{assert_rejected, file_names, quorate, run_args, temp_folder, write_file};

const SCENARIO: &str = "# Geprüft\nprotocol = \"om\"\nn = 3\nf = 1\n";

/// Returns the forms in which editors and shells of Windows save a text.
fn saved_forms(text: &str) -> [Vec<u8>; 3] {
    let marked = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    [
        marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        marked.into_bytes(),
    ]
}

#[test]
fn an_output_is_never_a_program_or_an_input() {
    let folder = temp_folder("outputs");
    let code = write_file(&folder, "design.py", "pass\n");
    let script = write_file(&folder, "adapter", "#!/bin/sh\n");
    let settings = write_file(&folder, "settings.json", "{}\n");
    let scenario = write_file(&folder, "om.toml", SCENARIO);

    for (line, file) in [
        (format!("check {code} --svg"), &code),
        ("check om -n 3 --trace".into(), &code),
        ("check om -n 3 --html".into(), &script),
        ("check paxos --all-sizes --certificate".into(), &code),
        ("sweep paxos --results".into(), &code),
        ("prove rounds --certificate".into(), &code),
        ("errata zyzzyva --svg".into(), &code),
        (format!("check {scenario} --trace"), &scenario),
        (
            format!("harden {scenario} --upsets 1e-7/bit/day --for 1h --target 1e-9 --svg"),
            &scenario,
        ),
        (format!("check --node 'true --settings={settings}' --trace"), &settings),
        (format!("replay run.jsonl --node 'true {settings}' --svg"), &settings),
    ] {
        let before = std::fs::read(file).unwrap();
        let output = quorate(&format!("{line} {file}"));
        assert_rejected(&output, 2, &line);
        assert!(output.err.contains(file), "{output:#?}");
        assert_eq!(std::fs::read(file).unwrap(), before, "{line}");
    }
}

/// A limit on the size of files stands for a full disk.
#[cfg(unix)]
#[test]
fn a_failed_write_leaves_the_old_file_and_nothing_else() {
    let folder = temp_folder("full");
    for line in [
        "run raft --trace",
        "run raft --svg",
        "run raft --html",
        "prove rounds --certificate",
        "check reliable --all-sizes --certificate",
        "check paxos -n 1 -f 0 --rounds any --certificate",
    ] {
        let path = write_file(&folder, "old", "old");
        let script = format!("trap '' XFSZ; ulimit -f 1; exec \"$0\" {line} \"$1\"");
        let output = Command::new("sh").args(["-c", &script, crate::PROGRAM, &path]).output();
        let output = output.unwrap();

        assert_eq!(output.status.code(), Some(3), "{line}: {output:?}");
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "old", "{line}");
        assert_eq!(file_names(&folder), ["old"], "{line}");
    }
}

#[test]
fn a_neighbour_of_an_output_is_left_alone() {
    let folder = temp_folder("neighbours");
    let neighbours = ["x.part", "x.json.part"].map(|name| write_file(&folder, name, "notes"));
    let output = folder.join("x.json");

    for line in
        ["sweep paxos --runs 10 --results", "check raft --max-timeouts 2 --memory 1K --checkpoint"]
    {
        quorate(&format!("{line} {}", output.display()));
        std::fs::remove_file(&output).expect(line);
        for neighbour in &neighbours {
            assert_eq!(std::fs::read_to_string(neighbour).unwrap(), "notes", "{line}");
        }
    }
}

#[test]
fn two_searches_that_share_a_checkpoint_leave_a_whole_one() {
    let path = temp_folder("shared").join("saved");
    let search = || {
        let line = "check raft --max-timeouts 2 --threads 1 --memory 2M --checkpoint";
        let output = quorate(&format!("{line} {}", path.display()));
        assert!(output.out.contains("The search is saved"), "{output:#?}");
        output
    };

    std::thread::scope(|scope| {
        scope.spawn(search);
        search();
    });
    assert!(search().out.contains("was resumed"));
}

#[test]
fn a_search_is_resumed_only_from_one_file_that_exists() {
    let folder = temp_folder("resume");
    let saved = write_file(&folder, "saved", "");
    let missing = folder.join("missing").display().to_string();

    let both = quorate(&format!("check raft --resume {saved} --checkpoint {missing}"));
    assert_rejected(&both, 2, "two checkpoints");
    assert_rejected(&quorate(&format!("check raft --resume {missing}")), 3, "no checkpoint");
    assert_eq!(file_names(&folder), ["saved"]);
}

#[test]
fn each_reader_takes_a_byte_order_mark_utf16_and_an_ending_in_capitals() {
    let folder = temp_folder("encodings");
    let clean = folder.join("clean").display().to_string();
    for (write, read, name) in [
        ("", "check", "OM.TOML"),
        ("check om -n 3 --trace", "replay", "RUN.JSONL"),
        ("sweep paxos --runs 10 --results", "sweep paxos --merge", "SHARD.JSON"),
        ("prove rounds --certificate", "prove verify", "ROUNDS.JSON"),
        ("check reliable --all-sizes --certificate", "prove verify", "SIZES.JSON"),
        ("check paxos -n 1 -f 0 --rounds any --certificate", "prove verify", "BALLOTS.JSON"),
    ] {
        let mut text = SCENARIO.to_owned();
        if !write.is_empty() {
            quorate(&format!("{write} {clean}"));
            text = std::fs::read_to_string(&clean).unwrap();
            std::fs::remove_file(&clean).unwrap();
        }

        let first_line = |bytes: &[u8], name: &str| {
            let output = quorate(&format!("{read} {}", write_file(&folder, name, bytes)));
            assert!(output.code != 2 && output.code != 3, "{read}: {output:#?}");
            (output.code, output.out.lines().next().map(String::from))
        };
        let expected = first_line(text.as_bytes(), &name.to_lowercase());
        for bytes in saved_forms(&text) {
            assert_eq!(first_line(&bytes, name), expected, "{name}");
        }
    }
}

#[test]
fn an_ending_in_capitals_selects_the_format_of_an_output() {
    let folder = temp_folder("capitals");
    for (name, part) in
        [("A.TOML", "protocol = "), ("A.MMD", "sequenceDiagram"), ("A.ITF.JSON", "#meta")]
    {
        let path = folder.join(name);
        quorate(&format!("run flood-set --trace {}", path.display()));
        assert!(std::fs::read_to_string(path).unwrap().contains(part), "{name}");
    }
}

#[test]
fn another_encoding_is_named_with_its_place() {
    let path = write_file(&temp_folder("cp1252"), "om.toml", b"n = 3\n# Gepr\xfcft\n");
    let output = run_args(&["check", &path]);
    assert_rejected(&output, 3, "Windows-1252");
    assert!(output.err.contains("om.toml:2:7: this is not text in UTF-8"), "{output:#?}");
}

#[test]
fn an_error_repeats_only_the_ends_of_a_long_line() {
    let folder = temp_folder("long");
    let long = "x".repeat(100_000);
    for (command, name, text) in [
        ("check", "a.toml", format!("protocol = {long}")),
        ("check", "a.toml", format!("protocol = \"om\"\nfaults = \"{long}\"")),
        ("check", "a.toml", format!("n = {}", "[".repeat(100_000))),
        (
            "check",
            "a.toml",
            format!("n = {}1{}", format!("{{{}a = ", "a.".repeat(70)).repeat(70), "}".repeat(70)),
        ),
        ("replay", "a.jsonl", format!("{{\"schema\":\"{long}\",\"version\":1}}")),
        ("prove verify", "a.json", format!("\"{long}\"")),
    ] {
        let output = quorate(&format!("{command} {}", write_file(&folder, name, text)));
        assert_rejected(&output, 3, name);
        assert!(output.err.len() < 1_500, "{command}: {} bytes", output.err.len());
    }
}

#[test]
fn a_file_beyond_the_limit_is_refused_unread() {
    let path = write_file(&temp_folder("large"), "large.toml", "");
    std::fs::File::create(&path).unwrap().set_len(5 << 30).unwrap();
    for (command, limit) in [("check", "64 MiB"), ("replay", "1 GiB"), ("prove verify", "4 GiB")] {
        let output = quorate(&format!("{command} {path}"));
        assert_rejected(&output, 3, command);
        assert!(output.err.contains(&format!("the limit is {limit}")), "{output:#?}");
    }
    std::fs::remove_file(path).unwrap();
}

#[test]
fn control_characters_of_a_file_do_not_reach_the_terminal() {
    let folder = temp_folder("escapes");
    let title = format!("title = \"\\u001b[2J\\u009b\\rover\"\n{SCENARIO}");
    let titled = write_file(&folder, "titled.toml", title);
    let unknown = write_file(&folder, "unknown.toml", "protocol = \"om\"\n\u{1b}[2J = 1");

    for line in [format!("check {titled}"), format!("check {unknown}")] {
        let output = quorate(&line);
        let printed = output.out + &output.err;
        assert!(printed.contains("\\u001b[2J"), "{printed}");
        assert!(!printed.contains(['\u{1b}', '\u{9b}', '\r']), "{printed:?}");
    }
}

#[test]
fn shiviz_finds_no_event_where_it_expects_its_patterns() {
    let path = temp_folder("shiviz").join("run.shiviz");
    quorate(&format!("run flood-set --trace {}", path.display()));
    let log = std::fs::read_to_string(path).unwrap();
    assert!(log.starts_with("\n\n") && log.lines().nth(3).unwrap().starts_with("p0 {"), "{log}");
}
