//! Tests the program's outputs: files, HTML pages, pipes, manual pages and help.

use std::io::Read;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use crate::program::{assert_rejected, file_names, quorate, run_args, temp_folder};

#[test]
fn svg_and_html_are_complete_and_self_contained() {
    let at = temp_folder("pictures");
    let path = |name: &str| at.join(name).display().to_string();
    for (k, line) in
        ["check om -n 3 -f 1", "run sm -n 3 -f 1 --traitor p0=equivocate"].iter().enumerate()
    {
        let [svg, html, trace] = ["svg", "html", "jsonl"].map(|end| path(&format!("{k}.{end}")));
        let result = quorate(&format!("{line} --svg {svg} --html {html} --trace {trace}"));
        assert_eq!(result.err, "", "{line}");
        let read = |path: &str| std::fs::read_to_string(path).expect("it was written");
        let (svg, html, trace) = (read(&svg), read(&html), read(&trace));
        assert!(svg.contains("<svg") && svg.trim_end().ends_with("</svg>"), "{line}");
        assert!(html.contains("<html") && html.trim_end().ends_with("</html>"), "{line}");
        for text in [&svg, &html] {
            assert!(text.contains("p0") && text.contains("attack"), "{line}");
            for loads in ["src=\"http", "href=\"http", "url(http", "@import", "<link", "//cdn"] {
                assert!(!text.contains(loads), "{line}: {loads}");
            }
        }
        assert!(trace.lines().all(|line| line.starts_with('{') && line.ends_with('}')), "{line}");
    }
    assert_eq!(file_names(&at).len(), 6);
}

#[test]
fn a_search_without_a_violation_answers_although_it_has_no_run_to_write() {
    let at = temp_folder("no-run");
    let path = at.join("run.toml").display().to_string();
    let result = quorate(&format!("check two-phase-commit -n 2 -f 0 --trace {path}"));
    assert_eq!((result.code, result.err.as_str()), (0, ""), "{result:#?}");
    assert!(result.out.contains("wrote no file"), "{result:#?}");
    assert!(file_names(&at).is_empty());
}

#[test]
fn the_manual_and_the_completions_are_made() {
    let at = temp_folder("man");
    let result = run_args(&["man", &at.display().to_string()]);
    assert_eq!((result.code, result.err.as_str()), (0, ""), "{result:#?}");
    for page in ["quorate.1", "quorate-run.1", "quorate-check.1", "quorate-replay.1"] {
        assert!(file_names(&at).iter().any(|name| name == page), "{page} is missing");
    }
    assert_rejected(&run_args(&["man", &at.join("nowhere").display().to_string()]), 3, "no folder");
    for shell in ["bash", "zsh", "fish"] {
        let result = run_args(&["completions", shell]);
        assert_eq!(result.code, 0, "{shell}");
        assert!(result.out.len() > 500 && result.out.contains("quorate"), "{shell}");
    }
}

#[test]
fn without_a_command_there_is_a_tour() {
    let started = Instant::now();
    let result = run_args::<&str>(&[]);
    assert!(started.elapsed() < Duration::from_secs(10), "{:?}", started.elapsed());
    assert_eq!((result.code, result.err.as_str()), (0, ""));
    for text in ["quorate check", "quorate list", "violated", "proved"] {
        assert!(result.out.contains(text), "{text} is not in the tour");
    }
}

#[test]
fn a_pipe_gets_no_colour() {
    for line in ["", "check om -n 3 -f 1", "run om -n 4 --traitor p0 -v", "list", "explain om"] {
        let result = quorate(line);
        assert!(!result.out.contains('\u{1b}') && !result.err.contains('\u{1b}'), "{line}");
    }
    assert!(!quorate("check omm").err.contains('\u{1b}'));
}

#[test]
fn a_closed_pipe_is_no_failure() {
    for line in [["list", "--format", "json"], ["run", "om", "-v"], ["check", "om", "-v"]] {
        let mut child = Command::new(env!("CARGO_BIN_EXE_quorate"))
            .args(line)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the program starts");
        drop(child.stdout.take());
        let mut err = String::new();
        let mut pipe = child.stderr.take().expect("it is piped");
        pipe.read_to_string(&mut err).expect("the program prints UTF-8");
        assert_eq!(child.wait().expect("it ends").code(), Some(0), "{line:?}: {err}");
        assert_eq!(err, "", "{line:?}");
    }
}

#[test]
fn explain_shows_the_integrity_counterexample() {
    let result = quorate("explain integrity");
    assert_eq!(result.code, 0);
    let text = result.out.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(text.contains("quorate check flood-set -n 3 -f 1 --require integrity"), "{text}");
    let queen = quorate("explain phase-queen");
    assert!(queen.out.contains("phase-queen") && queen.out.contains("phase-king"), "{queen:?}");
}

#[test]
fn everything_in_the_catalogue_is_explained_and_runs() {
    let list = quorate("list --format json").json();
    let descriptors = match &list {
        serde_json::Value::Array(descriptors) => descriptors.clone(),
        other => other["protocols"].as_array().expect("there is a list").clone(),
    };
    assert!(descriptors.len() > 10);
    for descriptor in descriptors {
        let name = descriptor["name"].as_str().expect("a protocol has a name");
        let explained = run_args(&["explain", name]);
        assert_eq!(explained.code, 0, "{name}");
        let verb = if explained.out.contains("quorate check") { "check" } else { "sweep" };
        assert!(explained.out.contains(&format!("quorate {verb}")), "{name}: {}", explained.out);
        let run = run_args(&["run", name, "--format", "json"]);
        let json = run.json();
        let all = json["requirements"].as_array().expect("requirements are a list");
        let failing = all.iter().filter(|one| one["verdict"] != "holds");
        // Some default examples deliberately violate a requirement that is not claimed.
        assert!(failing.clone().all(|one| one["promised"] == false), "{name}: {run:#?}");
        assert_eq!(run.code == 0, failing.count() == 0, "{name}: {run:#?}");
    }
}

#[test]
fn quiet_is_short_and_verbose_is_long() {
    let [quiet, plain, verbose] =
        ["-q", "", "-v"].map(|option| quorate(&format!("run om -n 4 -f 1 {option}")).out);
    assert!(quiet.lines().count() <= 3, "{quiet}");
    assert!(quiet.len() < plain.len() && plain.len() < verbose.len());
}
