//! Checks that every mutant has its documented effect, and that the correct protocol satisfies the
//! requirements that its mutants violate.
//!
//! The shortest runs are kept in `tests/museum.txt`, and the table in `docs/museum.md`. With
//! `UPDATE_GOLDEN=1` both are written again.

use std::collections::BTreeSet;
use std::path::Path;

use quorate_protocols::descriptors;

use super::*;
use crate::commands;
use crate::input::args::CheckArgs;
use crate::input::experiment::ExperimentConfig;
use crate::report::{Verdict, VerificationReport};
use crate::sweep::{SweepOptions, sweep};

/// Runs a check on one thread and in effect without a time limit, so that counts do not depend on
/// the machine.
fn answer(StoredCheckCommand { question, engine }: &StoredCheckCommand) -> VerificationReport {
    let question = Question { budget: Some("1h".into()), ..question.clone() };
    let catalogue = Catalogue::known();
    let report = if let VerificationMethod::Sweep(runs) = *engine {
        let options = SweepOptions {
            runs: Some(runs),
            threads: 1,
            shows_run: false,
            ..SweepOptions::default()
        };
        let experiment = ExperimentConfig::read_as(catalogue, question.clone(), true);
        experiment.and_then(|experiment| sweep(&experiment, &options))
    } else {
        let args = CheckArgs { threads: Some(1), ..CheckArgs::of(&question) };
        commands::check(catalogue, &args).map(|result| result.report)
    };
    report.unwrap_or_else(|failure| panic!("{question}: {}", failure.text))
}

/// Returns a failure message unless the report is conclusive and has no violation.
fn expect_holds(report: &VerificationReport) -> Option<String> {
    // With some inputs the correct protocol decides nothing, where a mutant decides two values.
    let is_vacuous = report.is_exhaustive()
        && report.requirements.iter().all(|line| line.verdict == Verdict::NotTested);
    let holds = is_vacuous || matches!(report.verdict, Verdict::Proved | Verdict::NoViolation);
    (!holds).then(|| format!("the verdict is {:?}", report.verdict))
}

fn expect_cost(report: &VerificationReport, figure: CostMetric, expected: u64) -> Option<String> {
    let tally = &report.sweep_summary.as_ref().expect("costs are means of a sweep").tally;
    let mean = match figure {
        CostMetric::Messages => tally.messages.mean(),
        CostMetric::Ticks => tally.ticks.mean(),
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
fn every_mutant_has_its_documented_effect() {
    let (mut wrong, mut runs, mut rows) = (Vec::new(), String::new(), String::new());
    for descriptor in descriptors() {
        for mutant in &descriptor.mutant_variants {
            for exhibit in exhibits(descriptor.name, &mutant.id) {
                let trial = exhibit.trial();
                let (report, command) = (answer(&trial), trial.command());
                let complaint = match exhibit.outcome {
                    ExpectedMutantEffect::Violates(name) => {
                        let violates = report.requirements.iter().any(|one| one.is_violated(name));
                        (!violates).then(|| "nothing is violated".into())
                    }
                    ExpectedMutantEffect::Preserves(_) => expect_holds(&report),
                    ExpectedMutantEffect::Costs(cost) => expect_holds(&report)
                        .or_else(|| expect_cost(&report, cost.figure, cost.mutated)),
                };
                wrong.extend(complaint.map(|text| format!("{command}: {text}")));
                // Only the exhaustive search finds a shortest run.
                let is_shortest = trial.engine == VerificationMethod::Check
                    && report.decisive_violation().is_some_and(|it| !it.remark.contains("views"));
                if let Some(trace) = report.trace.as_ref().filter(|_| is_shortest) {
                    let steps = format_run_steps::lines(&trace.events).replace('\n', "\n    ");
                    let _ = writeln!(runs, "{command}\n    {}\n", steps.trim_end());
                }
                let (name, id, rules) = (descriptor.name, &mutant.id, mutant.breaks.join(", "));
                let _ =
                    writeln!(rows, "| {name} | {id} | {rules} | {} |", cells(&exhibit, &report));
            }
        }
    }
    assert_golden("tests/museum.txt", &runs);
    assert_golden("../../docs/museum.md", &document(&rows));
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn correct_protocols_satisfy_what_their_mutants_violate() {
    let mut wrong = Vec::new();
    for one in experiments().iter().filter(|one| !one.is_slow) {
        let mut ask = |question, judge: &dyn Fn(&VerificationReport) -> Option<String>| {
            let trial = StoredCheckCommand { question, engine: one.engine };
            let report = answer(&trial);
            let complaint = expect_holds(&report).or_else(|| judge(&report));
            wrong.extend(complaint.map(|text| format!("{}: {text}", trial.command())));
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
                one.costs.iter().find_map(|cost| expect_cost(report, cost.figure, cost.correct))
            });
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Formats a mutant's effect, the method (`check` or `sweep`), the violation found and the number
/// of states or runs as cells of a Markdown table.
fn cells(exhibit: &MutantTestCase, report: &VerificationReport) -> String {
    let outcome = match exhibit.outcome {
        ExpectedMutantEffect::Violates(requirement) => requirement.into(),
        ExpectedMutantEffect::Preserves(kept) => format!("{} holds", kept.requirement),
        ExpectedMutantEffect::Costs(MutantCostIncrease { figure, correct, mutated, .. }) => {
            format!("{figure:?}: {mutated} for {correct}").to_lowercase()
        }
    };
    match &report.sweep_summary {
        Some(swept) => {
            let seed = swept.first_failure.map_or(String::new(), |seed| format!("seed {seed}"));
            format!("{outcome} | sweep | {seed} | {}", swept.tally.runs)
        }
        None => {
            let found = report.decisive_violation().map_or("", |line| &line.remark);
            format!("{outcome} | check | {found} | {}", report.work.map_or(0, |it| it.work.states))
        }
    }
}

const DOCUMENT_HEADER: &str = "# The museum

Bugs that were put into the protocols on purpose (mutants), and how quickly each is found. Decision
0012 defines what it means to leave a rule out. `quorate list --museum` describes each mutant and
gives the command that exposes it. A test writes this file. Another test checks that the correct
protocol satisfies each requirement under the same question.

| protocol | mutant | rule | outcome | engine | found | states or runs |
| - | - | - | - | - | - | -: |
";

fn document(rows: &str) -> String {
    let mut out = format!("{DOCUMENT_HEADER}{rows}\n## Mutants that survive\n\n");
    for exhibit in experiments().iter().flat_map(MutantCheckEntry::exhibits) {
        if let ExpectedMutantEffect::Preserves(kept) = exhibit.outcome {
            let _ = writeln!(out, "- `{}`. {}", exhibit.trial().command(), kept.why);
        }
    }
    out.push_str(
        "\n## Outside the bound\n\nJust outside its bound a protocol fails unmutated. The \
         conformance suite checks these.\n\n",
    );
    for descriptor in descriptors() {
        let verb = if descriptor.in_rounds { "check" } else { "sweep" };
        for claim in &descriptor.claims {
            for (n, f) in claim.breaks {
                let (name, violated) = (descriptor.name, claim.requirement);
                let _ = writeln!(out, "- {violated}: `quorate {verb} {name} -n {n} -f {f}`");
            }
        }
    }
    out
}

/// The (protocol, rule) pairs for which no mutant violates a requirement. `museum.toml` gives the
/// reasons.
const RULES_WITHOUT_VIOLATING_MUTANT: &[(&str, &str)] = &[
    ("paxos", "nack"),
    ("paxos", "told"),
    ("paxos", "answer"),
    ("dpaxos", "told"),
    ("tendermint", "55-56"),
    ("multi-paxos", "ask"),
    ("multi-paxos", "forward"),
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
    for descriptor in descriptors() {
        let mut covered = BTreeSet::new();
        for mutant in &descriptor.mutant_variants {
            let all = exhibits(descriptor.name, &mutant.id);
            assert!(!all.is_empty(), "{} has no exhibit of {}", descriptor.name, mutant.id);
            count += all.len();
            if all.iter().any(|exhibit| exhibit.violated().is_some()) {
                covered.extend(mutant.breaks.iter().copied());
            }
        }
        // A protocol variant has no rule-removal mutants, since its rules are those of the base
        // protocol.
        if descriptor
            .mutant_variants
            .iter()
            .any(|mutant| matches!(mutant.mutation, Mutation::OmitRule(_)))
        {
            let rules = descriptor.rules.iter().filter(|rule| !covered.contains(rule.id));
            spared.extend(rules.map(|rule| (descriptor.name, rule.id)));
        }
    }
    assert_eq!(spared, RULES_WITHOUT_VIOLATING_MUTANT);
    let all = experiments().iter().flat_map(MutantCheckEntry::exhibits);
    assert_eq!(all.count(), count, "an exhibit names a mutant that does not exist");
}

#[test]
fn mutant_names_are_unique_and_shell_safe() {
    for descriptor in descriptors() {
        let names: BTreeSet<&str> =
            descriptor.mutant_variants.iter().map(|mutant| mutant.id.as_str()).collect();
        assert_eq!(names.len(), descriptor.mutant_variants.len(), "{}", descriptor.name);
        let plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        assert!(names.iter().all(|name| name.chars().all(plain)), "{names:?}");
        for mutant in &descriptor.mutant_variants {
            let known = |rule: &&str| descriptor.rules.iter().any(|one| one.id == *rule);
            assert!(mutant.breaks.iter().all(known), "{} of {}", mutant.id, descriptor.name);
        }
    }
}
