//! Runs each file of `tests/transcripts` with trycmd, in a new folder. Those in `long` run only in
//! a soak run. `TRYCMD=overwrite` writes the present output into them.
//!
//! A code block with a file name after its language is written to that folder first. The attributes
//! of a block, as in `console,replay`, ask more of its commands than their text can show.

use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, ExitCode};
use std::{env, fs};

use libtest_mimic::Trial;
use quorate_seeds::size;
use serde_json::Value as Json;

use crate::program::{
    assert_rejected, file_names, items, quorate, run_printed, temp_folder, text, violated,
};
use crate::schema::assert_verdict_shape;
use crate::{PROGRAM, trial};

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/transcripts");

pub(crate) fn trials() -> Vec<Trial> {
    let mut trials = Vec::new();
    for tier in size(&[""][..], &["", "long/"]) {
        let files = file_names(&Path::new(FOLDER).join(tier));
        for name in files.iter().filter_map(|file| file.strip_suffix(".md")) {
            let name = format!("{tier}{name}");
            trials.push(trial(format!("transcript::{name}"), move || run(&name)));
        }
    }
    trials
}

/// Starts [`compare`] as a process, so that it has its own folder, path and output.
fn run(name: &str) {
    let this = env::current_exe().expect("the tests have an executable");
    let programs = temp_folder(&format!("transcripts/{name}.bin"));
    let links = [("quorate", Path::new(PROGRAM)), ("regressions", &this), ("users-program", &this)];
    for (name, target) in links {
        std::os::unix::fs::symlink(target, programs.join(name)).expect("a link can be made");
    }
    let output = Command::new(this)
        .arg0("trycmd")
        .arg(format!("{FOLDER}/{name}.md"))
        .current_dir(temp_folder(&format!("transcripts/{name}")))
        .env("PATH", format!("{}:/usr/bin:/bin", programs.display()))
        .env("LC_ALL", "C")
        .env("QUORATE_PROGRESS", "off")
        .output()
        .expect("the executable starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// Runs the transcript that the first argument names. Panics if a command differs from it.
pub(crate) fn compare() -> ExitCode {
    let file = env::args().nth(1).expect("a transcript is named");
    let content = fs::read_to_string(&file).expect("it can be read").replace("\n> ", " ");
    let path = env::var("PATH").expect("it is set");
    let (cases, mut steps) = (trycmd::TestCases::new(), Vec::new());
    for block in content.split("```").skip(1).step_by(2) {
        let (info, body) = block.split_once('\n').expect("a block has lines");
        if let Some((_, name)) = info.split_once(' ') {
            fs::write(name, body).expect("the folder can be written");
        }
        for step in block.split("\n$ ").skip(1) {
            // trycmd silently skips a program that it has not been told of.
            let name = step.split_whitespace().next().expect("a command has a program");
            let program = env::split_paths(&path).map(|at| at.join(name)).find(|it| it.exists());
            cases.register_bin(name, program.expect(name));
            steps.extend(step.strip_prefix("quorate ").map(|step| (info, step)));
        }
    }
    cases.case(&file).run();
    for (info, step) in steps {
        let (line, shown) = step.split_once('\n').unwrap_or((step, ""));
        // A transcript does not show to which stream a refusal goes.
        if let Some(code) = [2, 3].into_iter().find(|it| shown.starts_with(&format!("? {it}\n"))) {
            assert_rejected(&quorate(line), code, line);
        }
        for attribute in info.split(',').skip(1) {
            match attribute {
                "replay" => assert_replays(line),
                "reproduce" => assert_reproduces(line),
                "schema" => assert_verdict_shape(&quorate(line).json(), line),
                _ => panic!("{attribute} is no attribute"),
            }
        }
    }
    ExitCode::SUCCESS
}

/// Returns the JSON verdict of a command line.
fn answer(line: &str) -> Json {
    let format = if line.contains("--format json") { "" } else { " --format json" };
    run_printed(&format!("{line}{format}")).json()
}

/// Asserts that a run writes the same trace twice, and that its replay is the same run.
fn assert_replays(line: &str) {
    let saved = |line: &str, file: &str| {
        let verdict = answer(&format!("quorate {line} --trace {file}"));
        (verdict, fs::read_to_string(file).expect("the trace is there"))
    };
    let (run, trace) = saved(line, "first");
    quorate(&format!("{line} --trace second"));
    assert_eq!(fs::read_to_string("second").expect("the trace is there"), trace, "{line}");
    let (replay, again) = saved("replay first", "again");
    assert!(again.lines().skip(1).eq(trace.lines().skip(1)), "{line}");
    for key in ["verdict", "processes", "requirements", "cost", "protocol", "n", "f", "model"] {
        assert_eq!(run[key], replay[key], "{line}: {key}");
    }
    for printed in [&run, &replay].map(|json| text(&json["reproduce"])) {
        assert_eq!(answer(printed)["processes"], run["processes"], "{line}: {printed}");
    }
}

/// Asserts that the commands in a verdict lead to the same verdict and the same run.
fn assert_reproduces(line: &str) {
    let json = answer(&format!("quorate {line}"));
    let follow = |printed| answer(text(printed));
    let outcome = |json: &Json| (json["verdict"].clone(), items(&json["processes"]).to_vec());
    assert_eq!(outcome(&follow(&json["reproduce"])), outcome(&json), "{line}");
    if json["command"] == "check" {
        let run = follow(&json["run"]);
        assert_eq!(outcome(&run), outcome(&json), "{line}");
        assert!(violated(&json).iter().any(|it| violated(&run).contains(it)), "{line}: {run}");
        assert_eq!(violated(&follow(&run["reproduce"])), violated(&run), "{line}");
    }
}
