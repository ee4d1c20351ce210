//! The collection of mutants (protocol variants with deliberate bugs): for each one, a check that
//! shows its effect. The data is in `museum.toml`.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::LazyLock;

use quorate::capabilities::Origin;
use quorate::{Catalogue, Question};
use quorate_kernel::{MutantInfo, ProtocolDescriptor};
use serde::Deserialize;
use serde_json::{Value as Json, json};

use quorate_trace::text::{hanging, wrapped};

/// One model-checking or simulation job and its expected results for several mutants of a
/// protocol. The header of `museum.toml` describes the keys.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[cfg_attr(not(test), expect(dead_code, reason = "only tests read `is_slow`"))]
pub(crate) struct Entry {
    question: Question,
    #[serde(default)]
    seeds: BTreeMap<String, u64>,
    #[serde(default)]
    slow_mutants: Vec<String>,
    #[serde(default)]
    is_slow: bool,
    #[serde(default)]
    violates: BTreeMap<String, Vec<String>>,
    #[serde(default)]
    keeps: Vec<Kept>,
    #[serde(default)]
    costs: Vec<Cost>,
}

/// A requirement that still holds in a mutant of a protocol, with
/// the reason.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Kept {
    mutant: String,
    requirement: String,
    why: String,
}

/// The mean cost, over many random runs, of a protocol and of a mutant that only removes an
/// optimisation.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Cost {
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

/// The expected effect of a mutant in one check: it
/// violates a requirement, preserves one, or raises a cost.
#[derive(Clone, Copy, Debug)]
enum Effect {
    Violates(&'static str),
    Preserves(&'static Kept),
    Costs(&'static Cost),
}

/// One check of one mutant, with its expected effect.
#[derive(Clone, Copy, Debug)]
pub struct Exhibit {
    entry: &'static Entry,
    mutant: &'static str,
    outcome: Effect,
}

pub(crate) fn experiments() -> &'static [Entry] {
    #[derive(Deserialize)]
    struct MutantTomlFile {
        experiments: Vec<Entry>,
    }
    static FILE: LazyLock<MutantTomlFile> =
        LazyLock::new(|| toml::from_str(include_str!("museum.toml")).expect("the tests read it"));
    &FILE.experiments
}

/// Returns the checks in `museum.toml` that show the effect of a mutant of a protocol.
pub fn exhibits(protocol: &str, mutant: &str) -> Vec<Exhibit> {
    let all = experiments()
        .iter()
        .filter(|one| one.question.subject.protocol.as_deref() == Some(protocol));
    all.flat_map(Entry::exhibits).filter(|exhibit| exhibit.mutant == mutant).collect()
}

/// Returns the exhibits of a mutant of a catalogue's protocol. The museum knows nothing of a user's
/// protocol, even if that has the name of a built-in one.
pub(crate) fn exhibits_in(catalogue: &Catalogue, protocol: &str, mutant: &str) -> Vec<Exhibit> {
    match catalogue.find(protocol) {
        Some(entry) if entry.capabilities.origin == Origin::Catalogue => exhibits(protocol, mutant),
        _ => Vec::new(),
    }
}

impl Entry {
    fn exhibits(&'static self) -> impl Iterator<Item = Exhibit> {
        let violates = self.violates.iter().flat_map(|(requirement, mutants)| {
            mutants.iter().map(|mutant| (mutant, Effect::Violates(requirement)))
        });
        let keeps =
            self.keeps.iter().map(|preserved| (&preserved.mutant, Effect::Preserves(preserved)));
        let costs = self.costs.iter().map(|cost| (&cost.mutant, Effect::Costs(cost)));
        let all = violates.chain(keeps).chain(costs);
        all.map(move |(mutant, outcome)| Exhibit { entry: self, mutant, outcome })
    }
}

impl Exhibit {
    /// Returns the requirement that the mutant is expected to violate in this check, if any.
    pub fn violated(&self) -> Option<&'static str> {
        match self.outcome {
            Effect::Violates(requirement) => Some(requirement),
            Effect::Preserves(_) | Effect::Costs(_) => None,
        }
    }

    /// Returns the model-checking or simulation job that shows the mutant's effect.
    pub fn trial(&self) -> Question {
        let question = self.entry.question.clone().mutant(self.mutant);
        match self.outcome {
            Effect::Violates(requirement) => question.require(requirement),
            Effect::Preserves(preserved) => question.require(&preserved.requirement),
            Effect::Costs(_) => question,
        }
    }

    /// Returns the job if it finds a violation within seconds. A sweep begins with the seed that is
    /// known to fail.
    pub(crate) fn quick_violation(&self) -> Option<Question> {
        let is_slow = self.entry.slow_mutants.iter().any(|slow| slow == self.mutant);
        let mut question = self.violated().filter(|_| !is_slow).map(|_| self.trial())?;
        question.subject.seed =
            self.entry.seeds.get(self.mutant).copied().or(question.subject.seed);
        Some(question)
    }

    fn outcome_text(&self) -> String {
        match self.outcome {
            Effect::Violates(requirement) => format!("{requirement} breaks"),
            Effect::Preserves(Kept { requirement, why, .. }) => {
                format!("{requirement} still holds: {why}")
            }
            Effect::Costs(Cost { figure, correct, mutated, .. }) => {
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
pub fn list_text(catalogue: &Catalogue) -> String {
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
            for exhibit in exhibits_in(catalogue, descriptor.name, &mutant.id) {
                let _ = writeln!(out, "{}", wrapped(&exhibit.outcome_text(), "      "));
                let _ = writeln!(out, "      {}", exhibit.trial().command());
            }
        }
    }
    if catalogue.has_built_in() {
        let _ = writeln!(out, "\nThe same command without --mutant finds nothing.");
    }
    out
}

/// Renders all mutants, with their effects and commands, as JSON.
pub fn list_json(catalogue: &Catalogue) -> Json {
    let of = |descriptor: &ProtocolDescriptor| {
        let mutant = |mutant: &MutantInfo| {
            let exhibits: Vec<Json> = exhibits_in(catalogue, descriptor.name, &mutant.id)
                .iter()
                .map(|exhibit| {
                    json!({
                        "breaks": exhibit.violated(),
                        "outcome": exhibit.outcome_text(),
                        "command": exhibit.trial().command(),
                        "question": exhibit.trial(),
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
pub fn explain(descriptor: &ProtocolDescriptor, out: &mut String) {
    if descriptor.mutant_variants.is_empty() {
        return;
    }
    let _ = writeln!(out, "\nmutants (--mutant NAME)");
    let mutants = &descriptor.mutant_variants;
    let width = mutants.iter().map(|mutant| mutant.id.chars().count() + 1).max();
    for mutant in mutants {
        let id = format!("  {:<1$}", mutant.id, width.unwrap_or(0));
        let rules = format!(" (rule {})", mutant.breaks.join(", "));
        let _ = writeln!(out, "{}", hanging(&id, &format!("{}{rules}", mutant.text)));
    }
}
