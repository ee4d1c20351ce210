//! What must be true of every protocol, mutant, erratum, chapter and command.

use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

use libtest_mimic::Trial;
use quorate::kernel::{Faults, Timing};
use quorate::{Outcome, Question};
use quorate_seeds::{size, soak_seed};
use serde_json::Value as Json;

use crate::program::{file_names, items, judged, quorate, split, temp_folder, text, violated};
use crate::{PROGRAM, trial};

static PROTOCOLS: LazyLock<Json> = LazyLock::new(|| quorate("list --format json").json());
static MUSEUM: LazyLock<Json> = LazyLock::new(|| quorate("list --museum --format json").json());
static COURSE: LazyLock<Json> = LazyLock::new(|| quorate("course --format json").json());

pub(crate) fn trials() -> Vec<Trial> {
    let mut all = vec![trial("errata::table".into(), the_table_has_every_erratum)];
    for descriptor in quorate_built_in::catalogue().descriptors() {
        let name = descriptor.name;
        all.push(trial(format!("protocol::{name}"), || is_explained_and_runs(name)));
        all.push(trial(format!("mutants::{name}"), || mutants_are_judged_as_listed(name)));
        for entry in mutants(name).filter(|entry| violations(entry).next().is_none()) {
            let mutant = text(&entry["mutant"]);
            all.push(trial(format!("harmless::{name}::{mutant}"), || is_harmless(name, mutant)));
        }
        if descriptor.timing != Timing::Synchronous && soak_seed().is_some() {
            all.push(trial(format!("plain_check::{name}"), || a_plain_check_proves_safety(name)));
        }
        if descriptor.faults == Faults::Byzantine {
            all.push(trial(format!("traitor::{name}"), || the_default_traitor_lies(name)));
        }
    }
    for row in errata().filter(|row| seconds(row[4]) + seconds(row[8]) <= size(0.15, 2.0)) {
        all.push(trial(format!("errata::{}::{}", row[0], row[1]), move || matches_its_row(&row)));
    }
    let chapters = file_names(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../course/chapters"));
    for (at, file) in chapters.iter().enumerate() {
        let name = format!("chapter::{}", file.trim_end_matches(".toml"));
        all.push(trial(name, move || is_known_and_its_evidence_is_true(&COURSE["chapters"][at])));
    }
    for name in "list advise explain new run check sweep errata harden prove replay".split(' ') {
        all.push(trial(format!("examples::{name}"), || the_examples_work(name)));
    }
    for (at, (name, options)) in BROADCASTS.into_iter().enumerate() {
        let test = || each_sender_alone_has_the_same_violations(name, options);
        all.push(trial(format!("per_sender::{name}::{at}"), test));
    }
    all
}

fn answer(line: &str) -> Json {
    quorate(&format!("{line} --format json")).json()
}

fn is_explained_and_runs(name: &str) {
    let explained = quorate(&format!("explain {name}"));
    let suggests = ["quorate check", "quorate sweep"].iter().any(|it| explained.out.contains(it));
    assert!(explained.code == 0 && suggests, "{explained:#?}");
    let run = quorate(&format!("run {name} --format json"));
    let json = run.json();
    let failing = items(&json["requirements"]).iter().filter(|judged| {
        judged["status"] != "tested" && judged["status"] != "not-exercised"
    });
    // Some default examples deliberately violate a requirement that is not claimed.
    assert!(failing.clone().all(|it| it["promised"] == false), "{run:#?}");
    assert_eq!(run.code == 0, failing.count() == 0, "{run:#?}");
}

fn a_plain_check_proves_safety(name: &str) {
    let only_sampled = ["heartbeat", "consensus-order-chandra-toueg", "consensus-order-ben-or"];
    let verdict =
        quorate::check(quorate_built_in::catalogue(), &Question::default().protocol(name))
            .expect("it is valid");
    verdict.assert_no_violation();
    let is_proved = verdict.leading_outcome() == Outcome::Proved;
    assert_eq!(is_proved, !only_sampled.contains(&name), "{verdict}");
}

/// A traitor lies both in rounds and in time, unless the protocol gives it no opportunity.
fn the_default_traitor_lies(name: &str) {
    let saved = temp_folder(&format!("lies-{name}")).join("run.jsonl");
    let last = answer(&format!("run {name}"))["n"].as_u64().expect("it has a size") - 1;
    // Without time to search for the worst lie, a timed run shows an example.
    let brief = size("--budget 0s", "");
    let in_rounds =
        quorate_built_in::catalogue().find(name).is_some_and(|entry| entry.descriptor.in_rounds);
    let (usual, timed) =
        (if in_rounds { "--budget 1s" } else { brief }, format!("--links reliable {brief}"));
    // Try only one traitor in a timed run, where finding the worst lie takes many runs.
    for (who, options) in [(0, usual), (last, usual), (last, &timed)] {
        let line = format!("run {name} --traitor p{who} {options} --trace {}", saved.display());
        let result = quorate(&line);
        let lies = |line: &str| {
            let event: Json = serde_json::from_str(line).expect("it is JSON");
            event["process"] == who && (!event["honest"].is_null() || event["cause"] == "silence")
        };
        let trace = std::fs::read_to_string(&saved).expect("the trace is there");
        let is_mute = result.out.contains("has no opportunity to lie");
        assert!(trace.lines().any(lies) != is_mute, "{line}: {result:#?}");
    }
}

/// Returns the entries of the museum for a protocol.
fn mutants(protocol: &str) -> impl Iterator<Item = &'static Json> {
    items(&MUSEUM["pieces"]).iter().filter(move |it| it["protocol"] == protocol)
}

/// Returns the exhibits in which a mutant violates a requirement.
fn violations(entry: &Json) -> impl Iterator<Item = &Json> + Clone {
    items(&entry["exhibits"]).iter().filter(|exhibit| !exhibit["breaks"].is_null())
}

/// The museum asks narrow questions. A mutant that it calls harmless violates nothing without
/// options either.
fn is_harmless(protocol: &str, mutant: &str) {
    for command in size(&["sweep --runs 5"][..], &["sweep --runs 200", "check"]) {
        let result = quorate(&format!("{command} {protocol} --mutant {mutant} -q"));
        // A mutant that sends many more messages can have too many states for a verdict.
        let is_too_large = *command == "check" && result.out.contains("too many states");
        let code = if is_too_large && result.out.starts_with("inconclusive") { 20 } else { 0 };
        assert_eq!(result.code, code, "{command}: {result:#?}");
    }
}

/// No mutant is proved to satisfy what it violates in the museum, whatever the budget.
fn mutants_are_judged_as_listed(protocol: &str) {
    let listed = items(&PROTOCOLS["protocols"]).iter().find(|it| it["name"] == protocol);
    // A bounded default search never gives a proof, so a short budget suffices for it.
    let budgets: &[&str] = match listed.expect("it is listed")["search"] == "bounded" {
        true => &[size("10ms", "50ms")],
        false => size(&["600s"][..], &["1s", "3s", "600s"]),
    };
    let harmful = mutants(protocol).filter(|entry| violations(entry).next().is_some());
    for entry in harmful.step_by(size(40, 1)) {
        let mutant = format!("{protocol} --mutant {}", text(&entry["mutant"]));
        for budget in budgets {
            let json = quorate(&format!("check {mutant} --budget {budget} --format json")).json();
            let proved = [judged(&json, "holds"), judged(&json, "proved")].concat();
            // An error may need more processes or faults, if the default shows another error.
            let is_excused = |exhibit: &Json| {
                let is_larger = |key| exhibit["question"][key].as_u64() > json[key].as_u64();
                let is_other = |key| exhibit["question"][key].as_u64() != json[key].as_u64();
                // A proof for the default group is kept if the budget ends before other groups are
                // tried.
                let is_untried = json["cut_short"].is_string() && (is_other("n") || is_other("f"));
                (is_larger("n") || is_larger("f")) && !violated(&json).is_empty() || is_untried
            };
            for exhibit in violations(entry).filter(|exhibit| !is_excused(exhibit)) {
                assert!(!proved.contains(&text(&exhibit["breaks"])), "{mutant}, {budget}: {json}");
            }
        }
    }
}

/// Returns the cells of each row of the table in `docs/reference/published-bugs.md`.
fn errata() -> impl Iterator<Item = Vec<&'static str>> {
    let lines = include_str!("../../../../../docs/reference/published-bugs.md").lines();
    let rows = lines.filter(|line| line.starts_with('|')).skip(2);
    rows.map(|row| row.trim_matches('|').split(" | ").map(str::trim).collect())
}

/// Parses the seconds in a cell such as `12 states in 0.3 s`.
fn seconds(cell: &str) -> f64 {
    let time = cell.rsplit(" in ").next().and_then(|text| text.strip_suffix(" s"));
    time.and_then(|text| text.parse().ok()).unwrap_or_else(|| panic!("no time in {cell}"))
}

fn matches_its_row(row: &[&str]) {
    let [name, case, _, breaks, searched, length, ..] = row else { panic!("{row:?}") };
    let result = quorate(&format!("errata {name} --mutant {case} --format json"));
    let json = result.json();
    assert_eq!((result.code, text(&json["length"])), (0, *length));
    // A scripted schedule that never ends is reported as inconclusive.
    let goes_on = searched.starts_with("1 run ") && json["published"]["verdict"] == "inconclusive";
    assert!(goes_on || violated(&json["published"]).contains(breaks), "{json}");
}

fn the_table_has_every_erratum() {
    let json = quorate("errata --format json").json();
    let listed = items(&json["errata"]).iter().flat_map(|entry| {
        items(&entry["cases"]).iter().map(|case| [text(&entry["name"]), text(&case["name"])])
    });
    assert!(listed.eq(errata().map(|row| [row[0], row[1]])), "write it with `errata --all`");
}

fn is_known_and_its_evidence_is_true(chapter: &Json) {
    let name = text(&chapter["name"]);
    for command in ["explain", "course"] {
        assert_eq!(quorate(&format!("{command} {name}")).code, 0, "{command}");
    }
    for (method, budget) in [("run", 60_000), ("check", size(10, 300))] {
        let ask = |line: &str| quorate(&format!("{line} --budget {budget}ms -q"));
        let mut result = ask(&format!("{method} {name}"));
        // A chapter about several protocols lists questions, and the first is asked.
        if let Some(choice) = result.err.lines().find_map(|it| it.strip_prefix("  quorate ")) {
            result = ask(choice.split(" --budget").next().unwrap_or(choice));
        }
        assert!(matches!((method, result.code), (_, 0 | 10..=12) | ("check", 20)), "{result:#?}");
    }
    for evidence in items(&chapter["proof"]["evidence"]) {
        let out = quorate(&format!("{} -q", text(&evidence["command"]))).out;
        assert!(out.lines().any(|it| it.starts_with(text(&evidence["verdict"]))), "{out}");
    }
}

/// The examples in the help of a command run in order, because one may read what another wrote.
/// The fast tier only sees that a search is accepted.
fn the_examples_work(command: &str) {
    let (at, help) = (temp_folder(&format!("help-{command}")), quorate(&format!("{command} -h")));
    let (_, examples) = help.out.split_once("Examples:\n").expect("there are examples");
    let is_cut = size(["check", "sweep", "errata", "harden"].contains(&command), false);
    assert!(examples.contains("  quorate "), "{examples}");
    for line in examples.lines().filter_map(|line| line.trim().strip_prefix("quorate ")) {
        let limit = (is_cut && !line.contains("--budget")).then_some("--budget=50ms");
        let run = Command::new(PROGRAM).args(split(line)).args(limit).current_dir(&at).output();
        let code = run.as_ref().ok().and_then(|run| run.status.code());
        assert!(matches!(code, Some(0 | 10..=12)) || is_cut && code == Some(20), "{line}: {run:?}");
    }
}

/// Questions whose search is split by sender (decision 0040).
const BROADCASTS: [(&str, &str); 8] = [
    ("b-multicast", "-n 3 -f 1 --inputs 0,1,- --require agreement,no-duplication,validity"),
    ("reliable", "-n 3 -f 1 --inputs 0,1,-"),
    ("reliable", "-n 2 -f 1 --require uniform-agreement,integrity"),
    ("uniform", "-n 3 -f 1 --inputs 0,1,-"),
    ("fifo", "-n 2 -f 1 --set each=2"),
    ("bracha", "-n 2 -f 1 --max-lies 3"),
    ("bracha", "-n 2 -f 1 --max-lies 3 --set thresholds=capped --inputs -,-"),
    ("bracha", "-n 3 -f 1 --max-lies 1 --inputs 0,1,- --traitor p2"),
];

fn each_sender_alone_has_the_same_violations(protocol: &str, options: &str) {
    let mutants = mutants(protocol).map(|it| format!("--mutant {}", text(&it["mutant"])));
    let mut violations = 0;
    for mutant in mutants.take(size(2, usize::MAX)).chain([String::new()]) {
        let question = format!("check {protocol} {options} --max-timeouts 0 {mutant}");
        let (parts, whole) = (answer(&question), answer(&format!("{question} --no-reduction")));
        assert!(judged(&parts, "inconclusive").is_empty(), "{question}: {parts}");
        // A search continues only for a limited time after its first violation.
        let mut found = violated(&parts);
        found.retain(|name| !judged(&whole, "inconclusive").contains(name));
        assert_eq!(found, violated(&whole), "{question}");
        violations += found.len();
    }
    assert!(violations > 0);
}
