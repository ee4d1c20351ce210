//! The collection of mutants (protocol variants with deliberate bugs): for each one, a check that
//! shows its effect. The data is in `museum.toml`.

#[cfg(test)]
mod format_run_steps;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::LazyLock;

use quorate_catalogue::Catalogue;
use quorate_cli::text::{hanging, wrapped};
use quorate_kernel::Mutation;
use quorate_protocols::{MutantInfo, ProtocolDescriptor};
use serde::Deserialize;
use serde_json::{Value as Json, json};

use crate::input::question::Question;
use crate::stored_command::{StoredCheckCommand, VerificationMethod};

/// One model-checking or simulation job and its expected results for several mutants (deliberately
/// faulty variants) of a protocol. The header of `museum.toml` describes the keys.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct MutantCheckEntry {
    question: Question,
    #[serde(default)]
    engine: VerificationMethod,
    #[serde(default)]
    #[cfg_attr(not(test), expect(dead_code, reason = "only tests ask about the correct protocol"))]
    is_slow: bool,
    #[serde(default)]
    violates: BTreeMap<String, Vec<String>>,
    #[serde(default)]
    keeps: Vec<RequirementKeptByMutant>,
    #[serde(default)]
    costs: Vec<MutantCostIncrease>,
}

/// A requirement that still holds in a mutant (a deliberately faulty variant) of a protocol, with
/// the reason.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct RequirementKeptByMutant {
    mutant: String,
    requirement: String,
    why: String,
}

/// The mean cost, over many random runs, of a protocol and of a mutant that only removes an
/// optimisation.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct MutantCostIncrease {
    mutant: String,
    figure: CostMetric,
    correct: u64,
    mutated: u64,
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum CostMetric {
    /// The cost is the number of messages sent between different processes in a run.
    Messages,
    /// The cost is the simulated time, in ticks, until every request is answered.
    Ticks,
}

/// The expected effect of a mutant (a deliberately faulty protocol variant) in one check: it
/// violates a requirement, preserves one, or raises a cost.
#[derive(Clone, Copy, Debug)]
enum ExpectedMutantEffect {
    Violates(&'static str),
    Preserves(&'static RequirementKeptByMutant),
    Costs(&'static MutantCostIncrease),
}

/// One check of one mutant (a deliberately faulty protocol variant), with its expected effect.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MutantTestCase {
    entry: &'static MutantCheckEntry,
    mutant: &'static str,
    outcome: ExpectedMutantEffect,
}

fn experiments() -> &'static [MutantCheckEntry] {
    #[derive(Deserialize)]
    struct MutantTomlFile {
        experiments: Vec<MutantCheckEntry>,
    }
    static FILE: LazyLock<MutantTomlFile> =
        LazyLock::new(|| toml::from_str(include_str!("museum.toml")).expect("the tests read it"));
    &FILE.experiments
}

/// Returns the checks in `museum.toml` that show the effect of a mutant (a deliberately faulty
/// variant) of a protocol.
pub(crate) fn exhibits(protocol: &str, mutant: &str) -> Vec<MutantTestCase> {
    let all = experiments().iter().filter(|one| one.question.subject() == protocol);
    all.flat_map(MutantCheckEntry::exhibits).filter(|exhibit| exhibit.mutant == mutant).collect()
}

impl MutantCheckEntry {
    fn exhibits(&'static self) -> impl Iterator<Item = MutantTestCase> {
        let violates = self.violates.iter().flat_map(|(requirement, mutants)| {
            mutants.iter().map(|mutant| (mutant, ExpectedMutantEffect::Violates(requirement)))
        });
        let keeps = self
            .keeps
            .iter()
            .map(|preserved| (&preserved.mutant, ExpectedMutantEffect::Preserves(preserved)));
        let costs = self.costs.iter().map(|cost| (&cost.mutant, ExpectedMutantEffect::Costs(cost)));
        let all = violates.chain(keeps).chain(costs);
        all.map(move |(mutant, outcome)| MutantTestCase { entry: self, mutant, outcome })
    }
}

impl MutantTestCase {
    /// Returns the requirement that the mutant is expected to violate in this check, if any.
    pub(crate) fn violated(&self) -> Option<&'static str> {
        match self.outcome {
            ExpectedMutantEffect::Violates(requirement) => Some(requirement),
            ExpectedMutantEffect::Preserves(_) | ExpectedMutantEffect::Costs(_) => None,
        }
    }

    /// Returns the model-checking or simulation job that shows the mutant's effect.
    pub(crate) fn trial(&self) -> StoredCheckCommand {
        let question = self.entry.question.clone().mutant(self.mutant);
        let question = match self.outcome {
            ExpectedMutantEffect::Violates(requirement) => question.require(requirement),
            ExpectedMutantEffect::Preserves(preserved) => question.require(&*preserved.requirement),
            ExpectedMutantEffect::Costs(_) => question,
        };
        StoredCheckCommand { question, engine: self.entry.engine }
    }

    fn outcome_text(&self) -> String {
        match self.outcome {
            ExpectedMutantEffect::Violates(requirement) => format!("{requirement} breaks"),
            ExpectedMutantEffect::Preserves(RequirementKeptByMutant {
                requirement, why, ..
            }) => {
                format!("{requirement} still holds: {why}")
            }
            ExpectedMutantEffect::Costs(MutantCostIncrease {
                figure, correct, mutated, ..
            }) => {
                let figure = match figure {
                    CostMetric::Messages => "messages",
                    CostMetric::Ticks => "ticks until all is done",
                };
                format!("nothing breaks; {figure}: {mutated} instead of {correct}")
            }
        }
    }
}

/// Renders all mutants, with their effects and commands, as text.
pub(crate) fn list_text(catalogue: &Catalogue) -> String {
    let mut out = String::new();
    for descriptor in catalogue.descriptors() {
        let _ = writeln!(out, "{}{}", if out.is_empty() { "" } else { "\n" }, descriptor.name);
        for mutant in &descriptor.mutant_variants {
            let _ = writeln!(out, "  {}", mutant.id);
            let _ = writeln!(out, "{}", wrapped(&mutant.text, "      "));
            if !mutant.source.is_empty() {
                let _ =
                    writeln!(out, "{}", wrapped(&format!("source: {}", mutant.source), "      "));
            }
            for exhibit in exhibits(descriptor.name, &mutant.id) {
                let _ = writeln!(out, "{}", wrapped(&exhibit.outcome_text(), "      "));
                let _ = writeln!(out, "      {}", exhibit.trial().command());
            }
        }
    }
    let _ = writeln!(out, "\nThe same command without --mutant finds nothing.");
    out
}

/// Renders all mutants, with their effects and commands, as JSON.
pub(crate) fn list_json(catalogue: &Catalogue) -> Json {
    let of = |descriptor: &ProtocolDescriptor| {
        let mutant = |mutant: &MutantInfo| {
            let exhibits: Vec<Json> = exhibits(descriptor.name, &mutant.id)
                .iter()
                .map(|exhibit| {
                    json!({
                        "breaks": exhibit.violated(),
                        "outcome": exhibit.outcome_text(),
                        "command": exhibit.trial().command(),
                    })
                })
                .collect();
            json!({
                "protocol": descriptor.name, "mutant": mutant.id, "rules": mutant.breaks,
                "text": mutant.text, "source": mutant.source, "exhibits": exhibits,
            })
        };
        descriptor.mutant_variants.iter().map(mutant).collect::<Vec<Json>>()
    };
    let mutants: Vec<Json> = catalogue.descriptors().flat_map(of).collect();
    json!({"schema": "quorate/museum", "version": 1, "pieces": mutants})
}

/// Appends the mutants of one protocol to the output of `explain`.
pub(crate) fn explain(descriptor: &ProtocolDescriptor, out: &mut String) {
    let _ = writeln!(out, "\nmutants (--mutant NAME)");
    let is_handwritten = |mutant: &&MutantInfo| !matches!(mutant.mutation, Mutation::OmitRule(_));
    let width = descriptor
        .mutant_variants
        .iter()
        .filter(is_handwritten)
        .map(|mutant| mutant.id.chars().count() + 1)
        .max();
    for mutant in descriptor.mutant_variants.iter().filter(is_handwritten) {
        let id = format!("  {:<1$}", mutant.id, width.unwrap_or(0));
        let rules = format!(" (rule {})", mutant.breaks.join(", "));
        let _ = writeln!(out, "{}", hanging(&id, &format!("{}{rules}", mutant.text)));
    }
    let left_out: Vec<&str> = descriptor
        .mutant_variants
        .iter()
        .filter(|mutant| !is_handwritten(mutant))
        .map(|mutant| mutant.id.as_str())
        .collect();
    let text = format!("{}: without-RULE skips every step that executes RULE", left_out.join(", "));
    let _ = writeln!(out, "{}", wrapped(&text, "  "));
}
