//! Every mutant does what the museum says, and the correct protocol keeps what its mutants violate.
//!
//! The shortest runs are kept in `tests/museum.txt`, and the table in `docs/museum.md`. With
//! `UPDATE_GOLDEN=1` both are written again.

use std::collections::BTreeSet;
use std::path::Path;

use quorate_protocols::cards;

use super::*;
use crate::ask;
use crate::input::args::CheckArgs;
use crate::input::experiment::Experiment;
use crate::report::{Report, Verdict};
use crate::sweep::{Orders, sweep};

/// Answers on one thread and without a limit on time, so that counts do not depend on the machine.
fn answer(Trial { question, engine }: &Trial) -> Report {
    let question = Question { budget: Some("1h".into()), ..question.clone() };
    let catalogue = Catalogue::known();
    let report = if let Engine::Sweep(runs) = *engine {
        let orders = Orders { runs: Some(runs), threads: 1, shows_run: false, ..Orders::default() };
        let experiment = Experiment::read_as(catalogue, question.clone(), true);
        experiment.and_then(|experiment| sweep(&experiment, &orders))
    } else {
        let args = CheckArgs { threads: Some(1), ..CheckArgs::of(&question) };
        ask::check(catalogue, &args).map(|asked| asked.report)
    };
    report.unwrap_or_else(|failure| panic!("{question}: {}", failure.text))
}

/// What is wrong with a report that should be definite and without a violation.
fn unless_it_holds(report: &Report) -> Option<String> {
    // With some inputs the correct protocol decides nothing, where a mutant decides two values.
    let is_vacuous = report.is_exhaustive()
        && report.requirements.iter().all(|line| line.verdict == Verdict::NotTested);
    let holds = is_vacuous || matches!(report.verdict, Verdict::Proved | Verdict::NoViolation);
    (!holds).then(|| format!("the verdict is {:?}", report.verdict))
}

fn unless_it_costs(report: &Report, figure: Figure, expected: u64) -> Option<String> {
    let tally = &report.swept.as_ref().expect("costs are means of a sweep").tally;
    let mean = match figure {
        Figure::Messages => tally.messages.mean(),
        Figure::Ticks => tally.ticks.mean(),
    };
    (mean.round() as u64 != expected).then(|| format!("{figure:?}: {mean:.0}, not {expected}"))
}

fn assert_golden(path: &str, text: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(path);
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(&path, text).expect("the golden file can be written");
    }
    let golden = std::fs::read_to_string(&path).expect("the golden file is there");
    assert!(text == golden, "{} differs; if it should, set UPDATE_GOLDEN=1", path.display());
}

#[test]
fn every_mutant_does_what_its_exhibit_says() {
    let (mut wrong, mut runs, mut rows) = (Vec::new(), String::new(), String::new());
    for card in cards() {
        for piece in &card.pieces {
            for exhibit in exhibits(card.name, &piece.id) {
                let trial = exhibit.trial();
                let (report, command) = (answer(&trial), trial.command());
                let objection = match exhibit.outcome {
                    Outcome::Violates(name) => {
                        let violates = report.requirements.iter().any(|one| one.is_violated(name));
                        (!violates).then(|| "nothing is violated".into())
                    }
                    Outcome::Keeps(_) => unless_it_holds(&report),
                    Outcome::Costs(cost) => unless_it_holds(&report)
                        .or_else(|| unless_it_costs(&report, cost.figure, cost.mutated)),
                };
                wrong.extend(objection.map(|text| format!("{command}: {text}")));
                let is_shortest = trial.engine == Engine::Check && exhibit.violated().is_some();
                if let Some(trace) = report.trace.as_ref().filter(|_| is_shortest) {
                    let steps = steps::lines(&trace.events).replace('\n', "\n    ");
                    let _ = writeln!(runs, "{command}\n    {}\n", steps.trim_end());
                }
                let (name, id, rules) = (card.name, &piece.id, piece.breaks.join(", "));
                let _ =
                    writeln!(rows, "| {name} | {id} | {rules} | {} |", cells(&exhibit, &report));
            }
        }
    }
    assert_golden("tests/museum.txt", &runs);
    assert_golden("../../../docs/museum.md", &document(&rows));
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn the_correct_protocols_keep_what_their_mutants_violate() {
    let mut wrong = Vec::new();
    for one in experiments().iter().filter(|one| !one.is_slow) {
        let mut ask = |question, judge: &dyn Fn(&Report) -> Option<String>| {
            let trial = Trial { question, engine: one.engine };
            let report = answer(&trial);
            let objection = unless_it_holds(&report).or_else(|| judge(&report));
            wrong.extend(objection.map(|text| format!("{}: {text}", trial.command())));
        };
        let kept = one.keeps.iter().map(|kept| &kept.requirement);
        let names: BTreeSet<&String> = one.violates.keys().chain(kept).collect();
        if !names.is_empty() {
            let require = Some(names.into_iter().collect());
            ask(Question { require, ..one.question.clone() }, &|_| None);
        }
        if !one.costs.is_empty() {
            assert!(one.costs.iter().all(|cost| cost.mutated > cost.correct), "{}", one.question);
            ask(one.question.clone(), &|report| {
                one.costs.iter().find_map(|cost| unless_it_costs(report, cost.figure, cost.correct))
            });
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// The outcome, the engine, the shortest run and the work, as cells of the table.
fn cells(exhibit: &Exhibit, report: &Report) -> String {
    let outcome = match exhibit.outcome {
        Outcome::Violates(requirement) => requirement.into(),
        Outcome::Keeps(kept) => format!("{} holds", kept.requirement),
        Outcome::Costs(Cost { figure, correct, mutated, .. }) => {
            format!("{figure:?}: {mutated} for {correct}").to_lowercase()
        }
    };
    match &report.swept {
        Some(swept) => {
            let seed = swept.first_failure.map_or(String::new(), |seed| format!("seed {seed}"));
            format!("{outcome} | sweep | {seed} | {}", swept.tally.runs)
        }
        None => {
            let found = report.decisive().map_or("", |line| &line.remark);
            format!("{outcome} | check | {found} | {}", report.work.map_or(0, |it| it.work.states))
        }
    }
}

const HEAD: &str = "# The museum

Mistakes that were put into the protocols on purpose, and how soon each is found. Decision 0012 says
what it means to leave a rule out. `quorate list --museum` says what each mutant does, and gives the
command that shows it. A test writes this file. Another one checks that the correct protocol keeps
each requirement under the same question.

| protocol | mutant | rule | outcome | engine | found | states or runs |
| - | - | - | - | - | - | -: |
";

fn document(rows: &str) -> String {
    let mut out = format!("{HEAD}{rows}\n## Mutants that survive\n\n");
    for exhibit in experiments().iter().flat_map(Entry::exhibits) {
        if let Outcome::Keeps(kept) = exhibit.outcome {
            let _ = writeln!(out, "- `{}`. {}", exhibit.trial().command(), kept.why);
        }
    }
    out.push_str(
        "\n## Outside the bound\n\nJust outside its bound a protocol breaks without a mistake. The \
         conformance suite checks these.\n\n",
    );
    for card in cards() {
        let verb = if card.in_rounds { "check" } else { "sweep" };
        for claim in &card.claims {
            for (n, f) in claim.breaks {
                let (name, broken) = (card.name, claim.requirement);
                let _ = writeln!(out, "- {broken}: `quorate {verb} {name} -n {n} -f {f}`");
            }
        }
    }
    out
}

/// The rules that no piece kills by breaking them, each with the reason in its exhibit.
const SPARED: &[(&str, &str)] = &[
    ("paxos", "nack"),
    ("paxos", "told"),
    ("paxos", "answer"),
    ("dpaxos", "told"),
    ("tendermint", "55-56"),
    ("multi-paxos", "nack"),
    ("multi-paxos", "retry"),
    ("multi-paxos", "have"),
    ("multi-paxos", "rest"),
    ("viewstamped-replication", "4.1.4"),
    ("viewstamped-replication", "4.1.6"),
    ("viewstamped-replication", "4.1.7"),
    ("viewstamped-replication", "4.2.5"),
    ("zab", "f.3.2"),
    ("zab", "f.3.3"),
    ("zab", "request"),
    ("raft", "rest"),
    ("raft", "T3.10 call"),
    ("raft", "T3.10 called"),
    ("raft", "6 step down"),
    ("raft", "offer"),
    ("raft", "named"),
    ("raft", "shun"),
    ("consensus-order", "nack"),
    ("consensus-order", "ask"),
    ("consensus-order", "answer"),
    ("consensus-from-order", "nack"),
    ("consensus-from-order", "ask"),
    ("consensus-from-order", "answer"),
    ("three-phase-commit", "6"),
];

#[test]
fn every_rule_is_broken_by_a_mutant_that_violates_something() {
    let (mut spared, mut count) = (Vec::new(), 0);
    for card in cards() {
        let mut broken = BTreeSet::new();
        for piece in &card.pieces {
            let all = exhibits(card.name, &piece.id);
            assert!(!all.is_empty(), "{} has no exhibit of {}", card.name, piece.id);
            count += all.len();
            if all.iter().any(|exhibit| exhibit.violated().is_some()) {
                broken.extend(piece.breaks.iter().copied());
            }
        }
        // A variant has no mutants that leave rules out: its rules are those of its protocol.
        if card.pieces.iter().any(|piece| matches!(piece.flaw, Flaw::Without(_))) {
            let rules = card.rules.iter().filter(|rule| !broken.contains(rule.id));
            spared.extend(rules.map(|rule| (card.name, rule.id)));
        }
    }
    assert_eq!(spared, SPARED);
    let all = experiments().iter().flat_map(Entry::exhibits);
    assert_eq!(all.count(), count, "an exhibit names a mutant that does not exist");
}

#[test]
fn names_are_words_for_the_command_line_and_differ() {
    for card in cards() {
        let names: BTreeSet<&str> = card.pieces.iter().map(|piece| piece.id.as_str()).collect();
        assert_eq!(names.len(), card.pieces.len(), "{}", card.name);
        let plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        assert!(names.iter().all(|name| name.chars().all(plain)), "{names:?}");
        for piece in &card.pieces {
            let known = |rule: &&str| card.rules.iter().any(|one| one.id == *rule);
            assert!(piece.breaks.iter().all(known), "{} of {}", piece.id, card.name);
        }
    }
}
