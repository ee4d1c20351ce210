//! Checks that every mutant has its documented effect, and that the correct protocol satisfies the
//! requirements that its mutants violate.
//!
//! The shortest runs are kept in `tests/museum.txt`, and the table in `docs/museum.md`. Both are
//! written again by `UPDATE_GOLDEN=1 cargo test --lib museum -- --ignored`.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use quorate::engine::NetworkRunner;
use quorate::{Experiment, Method, Outcome, Verdict};
use quorate_protocols::descriptors;

use super::*;

/// Asks on one thread and in effect without a time limit, so that counts are the same everywhere.
fn answer(question: &Question) -> Verdict {
    let mut question = question.clone().budget(Duration::from_secs(3600));
    question.budget.threads = Some(1);
    question.sweep.no_minimise = question.method == Method::Sweep;
    quorate::ask(Catalogue::known(), &question)
        .unwrap_or_else(|error| panic!("{question}: {error}"))
}

/// Returns a failure message unless the report is conclusive and has no violation.
fn expect_holds(report: &Verdict) -> Option<String> {
    // With some inputs the correct protocol decides nothing, where a mutant decides two values.
    let is_vacuous = report.statistics.search.as_ref().is_some_and(|it| it.is_complete)
        && report.requirements.iter().all(|line| line.outcome == Outcome::NotTested);
    let holds = is_vacuous || matches!(report.outcome, Outcome::Proved | Outcome::NoViolation);
    (!holds).then(|| format!("the verdict is {:?}", report.outcome))
}

fn expect_cost(report: &Verdict, figure: CostMetric, expected: u64) -> Option<String> {
    let tally = &report.statistics.sweep.as_ref().expect("costs are means of a sweep").tally;
    let mean = match figure {
        CostMetric::Messages => tally.messages.mean(),
        CostMetric::Ticks => tally.ticks.mean(),
    };
    (mean.round() as u64 != expected).then(|| format!("{figure:?}: {mean:.0}, not {expected}"))
}

fn golden(path: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).expect(path)
}

fn assert_golden(path: &str, text: &str) {
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(Path::new(env!("CARGO_MANIFEST_DIR")).join(path), text).expect(path);
    }
    assert!(text == golden(path), "{path} differs; if it should, set UPDATE_GOLDEN=1");
}

/// The golden files, relative to the crate.
const RUNS: &str = "tests/museum.txt";
const TABLE: &str = "../../../docs/museum.md";

/// Returns the exhibits of a protocol, each with the first three cells of its row.
fn rows_of(descriptor: &ProtocolDescriptor) -> impl Iterator<Item = (Exhibit, String)> {
    descriptor.mutant_variants.iter().flat_map(|mutant| {
        let head = format!("| {} | {} | {}", descriptor.name, mutant.id, mutant.breaks.join(", "));
        exhibits(descriptor.name, &mutant.id).into_iter().map(move |it| (it, head.clone()))
    })
}

/// Returns a failure message unless the report has the exhibit's violation, or none if it has none.
fn expect_effect(exhibit: &Exhibit, report: &Verdict) -> Option<String> {
    let Some(name) = exhibit.violated() else { return expect_holds(report) };
    let violates = report.violated().contains(&name);
    (!violates).then(|| "nothing is violated".into())
}

/// Returns the entry of `RUNS` for a trial. It is empty unless an exhaustive search found the run.
fn shortest_run(trial: &Question, report: &Verdict) -> String {
    let is_shortest = trial.method == Method::Check
        && report.violation().is_some_and(|it| !it.remark.contains("views"));
    let Some(trace) = report.trace().filter(|_| is_shortest) else { return String::new() };
    let steps = format_run_steps::lines(&trace.events).replace('\n', "\n    ");
    format!("{}\n    {}\n\n", trial.command(), steps.trim_end())
}

/// The most states of a search, and the runs of a sweep that finds nothing, in the short form.
const SHORT_STATES: u64 = 30_000;
const SHORT_RUNS: u64 = 3;

/// Returns true if the run of a seed violates the one requirement of a sweep. It is not recorded,
/// since that takes minutes for a run that never ends.
fn fails_at(sweep: &Question, seed: u64) -> bool {
    let asked = Experiment::new(Catalogue::known(), sweep).expect("the question is valid");
    let runner = NetworkRunner::new(&asked).expect("a sweep has a network");
    let simulator = runner.simulator();
    simulator.run_to_violation(&simulator.plan(seed), 0).violates(0)
}

/// The short form of the two slow tests. A sweep goes straight to the seed that the table names,
/// where the mutant must fail and the correct protocol must not.
fn assert_effects_of(protocol: &str) {
    let (table, runs) = (golden(TABLE), golden(RUNS));
    let mut rows = table.lines().filter(|row| row.starts_with(&format!("| {protocol} |")));
    for (exhibit, head) in rows_of(&Catalogue::known().find(protocol).expect(protocol).descriptor) {
        let row = rows.next().filter(|row| row.starts_with(&head)).expect(&head);
        let mut last_cells = row.rsplit('|').skip(1).map(str::trim);
        let size: u64 = last_cells.next().and_then(|cell| cell.parse().ok()).expect(row);
        let seed = last_cells.next().and_then(|cell| cell.strip_prefix("seed ")?.parse().ok());
        let mut trial = exhibit.trial();
        match (trial.method, seed) {
            (_, Some(seed)) => {
                assert!(fails_at(&trial, seed), "{row}");
                trial.subject.mutant = None;
                assert!(!fails_at(&trial, seed), "without the mutant: {row}");
                continue;
            }
            (Method::Sweep, _) => trial = trial.runs(size.min(SHORT_RUNS)),
            _ if size > SHORT_STATES || row.contains("by views") => continue,
            _ => {}
        }
        let report = answer(&trial);
        assert_eq!(expect_effect(&exhibit, &report), None, "{}", trial.command());
        if trial == exhibit.trial() {
            assert_eq!(format!("{head} | {} |", cells(&exhibit, &report)), row);
            assert!(runs.contains(&shortest_run(&trial, &report)), "{RUNS} differs: {row}");
        }
    }
    assert_eq!(rows.next(), None);
}

/// Defines a test for each protocol, and one that no protocol with mutants is left out.
macro_rules! test_effects_of {
    ($($protocol:ident)*) => {
        $(#[test]
        fn $protocol() {
            assert_effects_of(&stringify!($protocol).replace('_', "-"));
        })*

        #[test]
        fn every_protocol_has_a_test() {
            for name in experiments().iter().flat_map(|it|
                &it.question.subject.protocol).map(|it| it.replace('-', "_")) {
                assert!([$(stringify!($protocol)),*].contains(&&*name), "{name}");
            }
        }
    };
}

test_effects_of! {
    b_multicast ben_or ben_or_byzantine bracha bully causal chandra_toueg consensus_from_order
    consensus_from_vector consensus_from_vector_signed consensus_order consensus_order_ben_or
    consensus_order_chandra_toueg craq dolev_strong dpaxos early_deciding early_stopping eig fab
    fifo flood_set generals_from_consensus generals_from_vector heartbeat hotstuff
    interactive_consistency interactive_consistency_signed isis kafka lattice_agreement min_flood
    mmr multi_paxos om omh paxos pbft phase_king phase_king_3f raft raft_core
    raft_plain raft_single_server reliable ripple sequencer simplex sm tendermint three_phase_commit
    turpin_coan two_generals two_generals_random two_phase_commit uniform vector_from_consensus
    viewstamped_replication wait_for_all wait_for_all_asynchronous zab
}

#[test]
#[ignore = "slow: every search and sweep of the museum"]
fn every_mutant_has_its_documented_effect() {
    let (mut wrong, mut runs, mut rows) = (Vec::new(), String::new(), String::new());
    for (exhibit, head) in Catalogue::known().descriptors().flat_map(rows_of) {
        let trial = exhibit.trial();
        let report = answer(&trial);
        let mut complaint = expect_effect(&exhibit, &report);
        if let Effect::Costs(cost) = exhibit.outcome {
            complaint = complaint.or_else(|| expect_cost(&report, cost.figure, cost.mutated));
        }
        wrong.extend(complaint.map(|text| format!("{}: {text}", trial.command())));
        runs += &shortest_run(&trial, &report);
        let _ = writeln!(rows, "{head} | {} |", cells(&exhibit, &report));
    }
    assert_golden(RUNS, &runs);
    assert_golden(TABLE, &document(&rows));
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
#[ignore = "slow: every search and sweep of the museum, to its end"]
fn correct_protocols_satisfy_what_their_mutants_violate() {
    let mut wrong = Vec::new();
    for one in experiments().iter().filter(|one| !one.is_slow) {
        let mut ask = |trial: Question, judge: &dyn Fn(&Verdict) -> Option<String>| {
            let report = answer(&trial);
            let complaint = expect_holds(&report).or_else(|| judge(&report));
            wrong.extend(complaint.map(|text| format!("{}: {text}", trial.command())));
        };
        let kept = one.keeps.iter().map(|kept| &kept.requirement);
        let names: BTreeSet<&String> = one.violates.keys().chain(kept).collect();
        if !names.is_empty() {
            ask(
                names.into_iter().fold(one.question.clone(), |all, name| all.require(name)),
                &|_| None,
            );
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
fn cells(exhibit: &Exhibit, report: &Verdict) -> String {
    let outcome = match exhibit.outcome {
        Effect::Violates(requirement) => requirement.into(),
        Effect::Preserves(kept) => format!("{} holds", kept.requirement),
        Effect::Costs(Cost { figure, correct, mutated, .. }) => {
            format!("{figure:?}: {mutated} for {correct}").to_lowercase()
        }
    };
    match &report.statistics.sweep {
        Some(swept) => {
            let seed = swept.first_failure.map_or(String::new(), |seed| format!("seed {seed}"));
            format!("{outcome} | sweep | {seed} | {}", swept.tally.runs)
        }
        None => {
            let found = report.violation().map_or("", |line| &line.remark);
            format!("{outcome} | check | {found} | {}", report.states().unwrap_or(0))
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
    for exhibit in experiments().iter().flat_map(Entry::exhibits) {
        if let Effect::Preserves(kept) = exhibit.outcome {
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
    ("raft", "5.4.1 log"),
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
    let all = experiments().iter().flat_map(Entry::exhibits);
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
