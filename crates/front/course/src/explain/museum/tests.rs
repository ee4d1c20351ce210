//! Checks that every mutant has its documented effect, and that the correct protocol satisfies the
//! requirements that its mutants violate.
//!
//! Each protocol has a module of three tests, so that the filter `museum::tests::paxos::` selects
//! one protocol. `UPDATE_GOLDEN=1 cargo test --lib museum::tests::the_page` writes
//! `docs/reference/mutants.md` again.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use quorate::internal::NetworkRunner;
use quorate::question::Keyword;
use quorate::{Experiment, Method, Outcome, Verdict};
use quorate_kernel::Mutation;
use quorate_protocols::descriptors;

use super::*;
use crate::chapter::Chapter;

/// Asks on one thread and in effect without a time limit, so that every machine answers alike.
fn answer(question: &Question) -> Verdict {
    let mut question = question.clone().budget(Duration::from_secs(3600));
    question.budget.threads = Some(1);
    question.sweep.no_minimise = question.method == Method::Sweep;
    quorate::ask(quorate_built_in::with_omissions(), &question)
        .unwrap_or_else(|error| panic!("{question}: {error}"))
}

/// Returns a failure message unless the report is conclusive and has no violation.
fn expect_holds(report: &Verdict) -> Option<String> {
    // With some inputs the correct protocol decides nothing, where a mutant decides two values.
    let is_vacuous = report.statistics.search.as_ref().is_some_and(|search| search.is_complete)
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

fn entries_of(protocol: &str) -> impl Iterator<Item = &'static Entry> {
    let all = experiments().iter();
    all.filter(move |entry| entry.question.subject.protocol.as_deref() == Some(protocol))
}

/// Returns a failure message unless the report has the exhibit's violation, or none if it has none.
fn expect_effect(exhibit: &Exhibit, report: &Verdict) -> Option<String> {
    let Some(name) = exhibit.violated() else { return expect_holds(report) };
    let violates = report.violated().contains(&name);
    (!violates).then(|| "nothing is violated".into())
}

/// The runs of a sweep that finds nothing, in the short form.
const SHORT_RUNS: u64 = 3;

/// Returns the first of the seeds whose run violates the one requirement of a sweep. The run is not
/// recorded, since that takes minutes for a run that never ends.
fn first_failure(sweep: &Question, seeds: impl IntoIterator<Item = u64>) -> Option<u64> {
    let asked =
        Experiment::new(quorate_built_in::with_omissions(), sweep).expect("the question is valid");
    let runner = NetworkRunner::new(&asked).expect("a sweep has a network");
    let simulator = runner.simulator();
    seeds.into_iter().find(|seed| simulator.run_to_violation(&simulator.plan(*seed), 0).violates(0))
}

/// The short form of the two slow tests. One run of a sweep must fail with the mutant, and the run
/// with the same seed must not fail without it.
fn assert_effects_briefly(protocol: &str) {
    for exhibit in entries_of(protocol).flat_map(Entry::exhibits) {
        let Exhibit { entry, mutant, .. } = exhibit;
        let (mut trial, command) = (exhibit.trial(), exhibit.trial().command());
        if entry.slow_mutants.iter().any(|slow| slow == mutant) {
            continue;
        }
        if trial.method == Method::Sweep && exhibit.violated().is_some() {
            let all = 1..=trial.sweep.runs.expect("a sweep of the museum states its runs");
            let likely = entry.seeds.get(mutant).copied().filter(|seed| all.contains(seed));
            let seed = first_failure(&trial, likely.into_iter().chain(all));
            assert!(seed.is_some(), "{command}: nothing is violated");
            trial.subject.mutant = None;
            assert_eq!(first_failure(&trial, seed), None, "{command} fails without the mutant");
            continue;
        }
        if trial.method == Method::Sweep {
            trial = trial.runs(SHORT_RUNS);
        }
        // With so long a budget, a proof about ballots would take many seconds to fail.
        trial.search.no_theorem = trial.method == Method::Check;
        assert_eq!(expect_effect(&exhibit, &answer(&trial)), None, "{command}");
    }
}

fn assert_effects(protocol: &str) {
    let mut wrong = Vec::new();
    for exhibit in entries_of(protocol).flat_map(Entry::exhibits) {
        let trial = exhibit.trial();
        let report = answer(&trial);
        let mut complaint = expect_effect(&exhibit, &report);
        if let Effect::Costs(cost) = exhibit.outcome {
            complaint = complaint.or_else(|| expect_cost(&report, cost.figure, cost.mutated));
        }
        wrong.extend(complaint.map(|text| format!("{}: {text}", trial.command())));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

fn assert_correct(protocol: &str) {
    let mut wrong = Vec::new();
    for one in entries_of(protocol).filter(|one| !one.is_slow) {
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

/// Defines the tests of each protocol, and a test that exactly the museum's protocols are named.
macro_rules! test_protocols {
    ($($protocol:ident)*) => {
        $(mod $protocol {
            fn name() -> String {
                stringify!($protocol).replace('_', "-")
            }

            #[test]
            fn mutants_show_their_effects_in_short_checks() {
                super::assert_effects_briefly(&name());
            }

            #[test]
            #[ignore = "slow: every search and sweep of the protocol's mutants"]
            fn mutants_have_their_documented_effects() {
                super::assert_effects(&name());
            }

            #[test]
            #[ignore = "slow: every search and sweep of the correct protocol, to its end"]
            fn correct_protocol_satisfies_what_its_mutants_violate() {
                super::assert_correct(&name());
            }
        })*

        #[test]
        fn every_protocol_has_its_tests() {
            let asked = experiments().iter().flat_map(|entry| &entry.question.subject.protocol);
            let tested = [$(stringify!($protocol).replace('_', "-")),*];
            assert_eq!(BTreeSet::from_iter(asked), BTreeSet::from_iter(&tested));
        }
    };
}

test_protocols! {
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
fn the_page_lists_the_museum() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/reference/mutants.md");
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(&path, document()).expect("the page can be written");
    }
    let page = std::fs::read_to_string(&path).expect("the page can be read");
    assert!(
        page == document(),
        "docs/reference/mutants.md differs; if it should, set UPDATE_GOLDEN=1"
    );
}

/// Formats a mutant's effect and the method that shows it as cells of a Markdown table.
fn cells(exhibit: &Exhibit) -> String {
    let outcome = match exhibit.outcome {
        Effect::Violates(requirement) => requirement.into(),
        Effect::Preserves(kept) => format!("{} holds", kept.requirement),
        Effect::Costs(Cost { figure, correct, mutated, .. }) => {
            format!("{figure:?}: {mutated} for {correct}").to_lowercase()
        }
    };
    format!("{outcome} | {}", exhibit.entry.question.method.word())
}

const DOCUMENT_HEADER: &str = "# Mutants

A *mutant* is a built-in protocol with one bug that was put in on purpose, to show what a rule is
for. Select one with `--mutant`, as in `quorate check flood-set --mutant one-round-early`.
`quorate list --museum` describes each mutant, and gives the command that finds its counterexample.

The columns of the table have these meanings:

- **rule** names the rules that the mutant changes. `quorate explain PROTOCOL` lists all rules of a
  protocol.
- **outcome** is usually the requirement that the mutant violates. If the name of the requirement is
  followed by `holds`, the check finds no violation, for a reason that is given
  [below](#mutants-that-survive).
- Some mutants violate nothing, and only make runs more expensive. Their **outcome** is a mean cost,
  in messages or in ticks of simulated time. For example, `messages: 5292 for 749` means that a run
  sends 5,292 messages with the mutant, and 749 without it.
- **engine** is the command that shows the outcome: `check` searches, and `sweep` makes random runs.

This page is generated by a test. Other tests confirm each row, and confirm that the protocol passes
the same check without the bug.

| protocol | mutant | rule | outcome | engine |
| - | - | - | - | - |
";

/// Returns false for a generated mutant, which users cannot name.
fn is_written(exhibit: &Exhibit) -> bool {
    let protocol = exhibit.entry.question.subject.protocol.as_deref().expect("it is named");
    let descriptor = &quorate_built_in::catalogue().find(protocol).expect(protocol).descriptor;
    descriptor.mutant_variants.iter().any(|mutant| mutant.id == exhibit.mutant)
}

fn document() -> String {
    let mut out = String::from(DOCUMENT_HEADER);
    for descriptor in quorate_built_in::catalogue().descriptors() {
        let name = descriptor.name;
        for MutantInfo { id, breaks, .. } in &descriptor.mutant_variants {
            for exhibit in exhibits(name, id) {
                let (rules, cells) = (breaks.join(", "), cells(&exhibit));
                let _ = writeln!(out, "| {name} | {id} | {rules} | {cells} |");
            }
        }
    }
    out.push_str(
        "\n## Mutants that survive\n\nEach of these commands finds no violation, although it runs \
         a mutant. The text after the command says why.\n\n",
    );
    for exhibit in experiments().iter().flat_map(Entry::exhibits) {
        if let Effect::Preserves(kept) = exhibit.outcome
            && is_written(&exhibit)
        {
            let _ = writeln!(out, "- `{}`. {}", exhibit.trial().command(), kept.why);
        }
    }
    out.push_str(
        "\n## Outside the bound\n\nA protocol promises a requirement only under some conditions, \
         such as n > 3f. If those are not met, even the correct protocol can violate the \
         requirement. Each line below has a command with such values of n and f, and the \
         requirement that is then violated. The project's tests check these cases.\n\n",
    );
    for descriptor in descriptors() {
        let verb = if descriptor.in_rounds { "check" } else { "sweep" };
        for claim in &descriptor.claims {
            for (n, f) in claim.breaks {
                let (name, violated) = (descriptor.name, claim.requirement);
                let command = format!("quorate {verb} {name} -n {n} -f {f}");
                let _ = writeln!(out, "- `{command}` finds a violation of {violated}.");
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
    ("viewstamped-replication", "4.1.7"),
    ("viewstamped-replication", "4.2.5"),
    ("zab", "f.3.2"),
    ("zab", "f.3.3"),
    ("zab", "request"),
    ("raft", "T3.10 call"),
    ("raft", "T3.10 called"),
    ("raft", "6 step down"),
    ("raft", "named"),
    ("raft", "shun"),
    ("consensus-order", "ask"),
    ("consensus-order", "answer"),
    ("consensus-from-order", "ask"),
    ("consensus-from-order", "answer"),
    ("three-phase-commit", "6"),
];

#[test]
fn every_rule_is_broken_by_a_mutant_that_violates_something() {
    let (mut spared, mut count) = (Vec::new(), 0);
    for mut descriptor in descriptors() {
        descriptor.add_omissions();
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

/// The rules on which the correctness arguments of the papers rest. The others serve speed, or
/// progress after a loss, or a feature such as snapshots.
const CENTRAL_RULES: &[(&str, &[&str])] = &[
    ("paxos", &["1a", "1b", "2a", "2b", "learn", "retry"]),
    ("ben-or", &["2a", "2b", "3a", "3b", "3c"]),
    ("ben-or-byzantine", &["4"]),
    (
        "raft-core",
        &[
            "5.1",
            "5.2 stand",
            "5.2 vote",
            "5.2 lead",
            "5.3 append",
            "5.3 store",
            "5.3 refuse",
            "5.3 back",
            "5.4.2 commit",
            "5.3 heard",
            "T6.4 read",
            "T6.4 answer",
            "T4.1 change",
            "6 members",
        ],
    ),
    (
        "raft",
        &[
            "5.1 term",
            "5.1 stale",
            "5.2 vote",
            "5.4.1 log",
            "5.2 lead",
            "5.3 append",
            "5.3 store",
            "5.3 refuse",
            "5.3 match",
            "5.4.2 commit",
            "5.3 heard",
            "5.3 apply",
            "T6.4 read",
            "T6.4 confirm",
            "6 force",
            "6 joint",
            "6 new",
            "offer",
            "adopt",
        ],
    ),
    ("raft-plain", &["5.4.1 log"]),
];

/// Raft "without" its vote restriction once passed. Its only mutant was a generated one, which
/// dropped the step that refuses, and so refused too.
#[test]
fn every_central_rule_has_a_written_mutant_with_a_counterexample() {
    for (protocol, rules) in CENTRAL_RULES {
        let mutants = &quorate_built_in::catalogue()
            .find(protocol)
            .expect(protocol)
            .descriptor
            .mutant_variants;
        let is_exposed = |mutant: &MutantInfo| {
            exhibits(protocol, &mutant.id).iter().any(|exhibit| exhibit.violated().is_some())
        };
        for rule in *rules {
            let has_one =
                mutants.iter().any(|mutant| mutant.breaks.contains(rule) && is_exposed(mutant));
            assert!(has_one, "{protocol} needs a mutant of the rule {rule}");
        }
    }
}

#[test]
fn the_rules_that_the_proofs_of_the_course_cite_are_central() {
    let mut cited = 0;
    for step in Chapter::all().iter().flat_map(|chapter| &chapter.proof.steps) {
        let protocol = step.run.as_ref().and_then(|run| run.subject.protocol.as_deref());
        let Some((protocol, central)) =
            CENTRAL_RULES.iter().find(|(name, _)| Some(*name) == protocol)
        else {
            continue;
        };
        for rule in &step.rules {
            assert!(central.contains(&rule.as_str()), "a proof cites {rule} of {protocol}");
            cited += 1;
        }
    }
    assert!(cited > 0);
}

#[test]
fn users_are_offered_no_generated_mutant() {
    for descriptor in quorate_built_in::catalogue().descriptors() {
        for mutant in &descriptor.mutant_variants {
            assert!(matches!(mutant.mutation, Mutation::Custom(_)), "{}", mutant.id);
        }
    }
}

#[test]
fn seeds_and_slow_mutants_name_mutants_of_their_question() {
    for entry in experiments() {
        for name in entry.seeds.keys().chain(&entry.slow_mutants) {
            assert!(entry.violates.values().flatten().any(|mutant| mutant == name), "{name}");
        }
    }
}

#[test]
fn mutant_names_are_unique_and_shell_safe() {
    for descriptor in quorate_built_in::with_omissions().descriptors() {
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
