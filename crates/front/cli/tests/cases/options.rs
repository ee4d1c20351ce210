//! Options that select no runs must not change a verdict (decision 0075).
//!
//! `--checkpoint` once turned "proved" into "violated", and so did naming the default of
//! `--timer-ratio`. These tests ask each protocol the same question in several spellings.

use libtest_mimic::Trial;
use quorate::kernel::{Faults, ProtocolDescriptor};
use quorate_seeds::soak_seed;
use serde_json::{Value as Json, json};

use crate::program::{ProgramOutput, items, quorate, run_printed, temp_folder, text};
use crate::trial;

/// The protocols of the fast tier, whose checks take a moment. Soak has all.
const QUICK: [&str; 3] = ["min-flood", "om", "reliable"];

pub(crate) fn trials() -> Vec<Trial> {
    let mut trials = Vec::new();
    for descriptor in quorate_built_in::catalogue().descriptors() {
        if soak_seed().is_some() || QUICK.contains(&descriptor.name) {
            let name = format!("options::{}", descriptor.name);
            trials.push(trial(name, || every_spelling_has_the_same_verdict(descriptor)));
        }
    }
    trials
}

fn every_spelling_has_the_same_verdict(descriptor: &ProtocolDescriptor) {
    let name = descriptor.name;
    let checkpoint = temp_folder(&format!("options-{name}")).join("saved");
    let resources = ["--threads 1 --memory 8G", &format!("--checkpoint {}", checkpoint.display())];

    let mut defaults = format!("--seed 1 --fairness weak --timing {}", descriptor.timing.name());
    if descriptor.faults != Faults::None {
        defaults += &format!(" --faults {}", descriptor.faults.name());
    }
    if !descriptor.in_rounds {
        defaults += " --timer-ratio 2";
    }
    for parameter in descriptor.parameters {
        // A parameter with a range is varied unless it is named, so naming it asks for less.
        if descriptor.ranges.iter().all(|(key, _)| *key != parameter.key) {
            defaults += &format!(" --set {}={}", parameter.key, parameter.values[0]);
        }
    }

    // The plain check of a correct protocol takes seconds, which the fast tier does not have.
    let mut questions = Vec::new();
    if soak_seed().is_some() {
        questions.push(format!("check {name}"));
    }
    let bounds = if descriptor.in_rounds { "-f 1" } else { "--max-timeouts 0 --rounds 1" };
    questions.push(format!("check {name} {bounds} --budget 20s"));
    if let Some(mutant) = descriptor.mutant_variants.first() {
        questions.push(format!("check {name} --mutant {}", mutant.id));
    }

    for question in questions {
        let plain = quorate(&format!("{question} --format json"));
        let Some(expected) = finished_verdict(&plain) else { continue };
        let compare = |line: &str, output: &ProgramOutput| {
            if let Some(verdict) = finished_verdict(output) {
                assert_eq!(verdict, expected, "`{line}` differs from `{question}`");
            }
        };

        for options in resources {
            let line = format!("{question} {options} --format json");
            let output = quorate(&line);
            // A search that cannot be saved is refused, and the error names the option.
            let is_refused = output.code == 2 && output.err.contains("--checkpoint");
            assert!(is_refused || !output.out.is_empty(), "{line}: {output:#?}");
            compare(&line, &output);
        }

        let line = format!("{question} {defaults} --format json");
        let named = quorate(&line);
        assert!(!named.out.is_empty(), "{line}: {named:#?}");
        compare(&line, &named);

        let line = format!("{} --format json", text(&plain.json()["reproduce"]));
        let again = run_printed(&line);
        assert!(!again.out.is_empty(), "{line}: {again:#?}");
        compare(&line, &again);
    }
}

/// Returns what a reader decides by, or `None` if the check was refused or cut short.
fn finished_verdict(output: &ProgramOutput) -> Option<Json> {
    if output.out.is_empty() {
        return None;
    }
    let verdict = output.json();
    if !verdict["cut_short"].is_null() {
        return None;
    }

    let needed_rules =
        Vec::from_iter(items(&verdict["only_if"]).iter().map(|rule| &rule["assumes"]));
    Some(json!({"code": output.code, "verdict": verdict["verdict"], "only_if": needed_rules}))
}
