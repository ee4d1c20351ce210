//! Asks generated protocols through [`quorate::ask`], with options drawn at random, and compares
//! each answer with the reference checker (`docs/explanation/verification.md`).
//!
//! With `SOAK_SEED=7`, the first case is that of seed 7.
#![expect(clippy::print_stdout, reason = "each disagreement is reported")]

mod built_in;
mod case;
mod network;
mod options;
mod regressions;
mod round_trip;
mod rounds;

use std::collections::BTreeMap;

use quorate::prelude::*;
use quorate::question::{KEYS, Keyword, Section};
use quorate::{Catalogue, Method};
use quorate_seeds::seeds;
use quorate_trace::{StepRecord, Trace};

use crate::case::{Case, Expected};

/// How often each key, method and outcome has occurred.
type Tally = BTreeMap<&'static str, u64>;

/// Asks the question of a case, and checks all of its answer.
fn compare(catalogue: &Catalogue, case: &Case) -> Verdict {
    let verdict = quorate::ask(catalogue, &case.question).expect("the question is valid");
    case.assert_agrees(&verdict);
    if let Some(trace) = verdict.trace() {
        options::assert_kept(&case.question, trace);
        round_trip::assert_repeatable(catalogue, &verdict);
    }
    verdict
}

fn assert_agreement(seeds: impl IntoIterator<Item = u64>) -> Tally {
    let (mut catalogue, mut tally) = (quorate_built_in::catalogue().clone(), Tally::new());
    for seed in seeds {
        let case = Case::draw(seed);
        catalogue.add(case.entry.clone());
        let mut seen = vec!["cases", case.question.method.word()];
        seen.extend(case.question.entries().map(|(key, _)| key.name));
        seen.extend(case.question.script.iter().map(|event| event.kind()));
        seen.extend(case.is_decisive.then_some("decisive"));
        let is_exact = case.expected.values().all(|expected| *expected != Expected::Unknown);
        seen.extend((is_exact && !case.question.search.untimed).then_some("exact with durations"));
        match quorate::contain(|| compare(&catalogue, &case)) {
            Ok(verdict) => {
                seen.extend(verdict.requirements.iter().map(|it| it.outcome.word()));
                seen.extend(verdict.cut_short.filter(|_| case.is_decisive).map(|_| "cut short"));
            }
            Err(why) => {
                println!("seed {seed}: {}\n  {why}", case.question.command());
                seen.push("disagreements");
            }
        }
        seen.into_iter().for_each(|word| *tally.entry(word).or_default() += 1);
    }
    assert_eq!(tally.get("disagreements"), None, "{tally:?}");
    tally
}

#[test]
fn generated_protocols_get_the_verdicts_of_the_reference() {
    let tally = assert_agreement(seeds(150, 2_000));
    let cases = tally["cases"];
    // The comparison means something only while the questions and the answers are varied.
    let keys = KEYS.iter().filter(|key| matches!(key.section, Section::Model | Section::Bounds));
    // The reference lacks these. The enumeration in `python/tests/test_enumeration.py` has the
    // first two. The third bounds only a proof for all ballots, and `suite/ballots.rs` has it.
    // Clocks have the test below.
    let lacking = ["optional-requests", "queue-self-messages", "max-entries", "clocks"];
    let keys = keys.filter(|key| !lacking.contains(&key.name));
    for key in keys.map(|key| key.name).chain(["inputs", "traitor", Method::Sweep.word()]) {
        assert!(tally.contains_key(key), "no question has {key}");
    }
    assert!(["proved", "violated", "decisive"].iter().all(|it| tally[it] > cases / 2), "{tally:?}");
    assert!(tally["exact with durations"] > cases / 3, "{tally:?}");
}

/// If a process may pause for any time, any timer may fire next. So the search with clocks must
/// then have the prefixes of the reference, with all its crashes, restarts and kinds of links.
#[test]
fn with_any_pauses_the_search_with_clocks_gets_the_verdicts_of_the_reference() {
    let mut catalogue = quorate_built_in::catalogue().clone();
    let mut outcomes = Tally::new();
    // A crash once dropped a message to oneself that was in flight, so 7359 was falsely proved.
    for seed in seeds(150, 4_000).chain([7_359]) {
        let mut case = Case::draw(seed);

        // After GST, the reference has timeouts that no bound counts.
        let timing = case.question.model.timing.unwrap_or(case.entry.descriptor.timing);
        if !case.is_decisive || timing != Timing::Asynchronous {
            continue;
        }
        case.question.model.clocks = Some("drift=1%,pause=any".parse().expect("they are clocks"));
        case.question.search.untimed = false;
        catalogue.add(case.entry.clone());

        // This search ends at its first violation, so each requirement is asked on its own.
        for name in case.question.subject.require.clone() {
            case.question.subject.require = vec![name];
            let verdict = match quorate::ask(&catalogue, &case.question) {
                // Traitors, flipped bits and some other options are refused with clocks.
                Err(quorate::Error::Question { .. }) => break,
                answer => answer.unwrap_or_else(|error| panic!("seed {seed}: {error}")),
            };
            if verdict.requirements.iter().any(|judgment| judgment.required.class.is_progress()) {
                continue;
            }

            // In the reference all processes boot first, whereas here one may pause in its boot.
            if verdict.trace().is_some_and(has_late_boot) {
                continue;
            }

            let agreement = quorate::contain(|| case.assert_agrees(&verdict));
            let command = case.question.command();
            assert!(agreement.is_ok(), "seed {seed}: {command}\n{agreement:?}\n{verdict}");
            *outcomes.entry(verdict.outcome.word()).or_default() += 1;
        }
    }
    println!("{outcomes:?}");
    assert!(outcomes["proved"] >= 3 && outcomes["violated"] >= 3, "{outcomes:?}");
}

/// Returns true if some other step of a scheduled run begins before all first boots have ended.
fn has_late_boot(trace: &Trace) -> bool {
    let schedule = trace.header.time.iter().flat_map(|time| &time.plan.schedule);
    let mut booted = 0;
    for (_, _, step) in schedule {
        match step {
            StepRecord::Boot | StepRecord::Pause(_) => {}
            StepRecord::End { .. } => booted += 1,
            _ => return booted < trace.header.n,
        }
    }
    false
}
