//! The museum: for each mutant, a question that shows what it breaks. The data are `museum.toml`.

#[cfg(test)]
mod steps;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::LazyLock;

use quorate_catalogue::Catalogue;
use quorate_cli::text::{hanging, wrapped};
use quorate_kernel::Flaw;
use quorate_protocols::{Card, Piece};
use serde::Deserialize;
use serde_json::{Value as Json, json};

use crate::input::question::Question;
use crate::trial::{Engine, Trial};

/// A question, and what comes of it for some mutants. The head of the file describes the keys.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct Entry {
    question: Question,
    #[serde(default)]
    engine: Engine,
    #[serde(default)]
    #[cfg_attr(not(test), expect(dead_code, reason = "only tests ask about the correct protocol"))]
    is_slow: bool,
    #[serde(default)]
    violates: BTreeMap<String, Vec<String>>,
    #[serde(default)]
    keeps: Vec<Kept>,
    #[serde(default)]
    costs: Vec<Cost>,
}

/// A requirement that holds in spite of a mutant.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Kept {
    mutant: String,
    requirement: String,
    why: String,
}

/// A mean over the runs of a sweep that a mutant raises: the rule is an optimisation.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Cost {
    mutant: String,
    figure: Figure,
    correct: u64,
    mutated: u64,
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Figure {
    /// Messages between different processes.
    Messages,
    /// Ticks until every request is answered.
    Ticks,
}

/// What comes of one question about one mutant.
#[derive(Clone, Copy, Debug)]
enum Outcome {
    Violates(&'static str),
    Keeps(&'static Kept),
    Costs(&'static Cost),
}

/// One question about one mutant.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Exhibit {
    experiment: &'static Entry,
    mutant: &'static str,
    outcome: Outcome,
}

fn experiments() -> &'static [Entry] {
    #[derive(Deserialize)]
    struct File {
        experiments: Vec<Entry>,
    }
    static FILE: LazyLock<File> =
        LazyLock::new(|| toml::from_str(include_str!("museum.toml")).expect("the tests read it"));
    &FILE.experiments
}

/// The questions about a mutant of a protocol.
pub(crate) fn exhibits(protocol: &str, mutant: &str) -> Vec<Exhibit> {
    let all = experiments().iter().filter(|one| one.question.subject() == protocol);
    all.flat_map(Entry::exhibits).filter(|exhibit| exhibit.mutant == mutant).collect()
}

impl Entry {
    fn exhibits(&'static self) -> impl Iterator<Item = Exhibit> {
        let violates = self.violates.iter().flat_map(|(requirement, mutants)| {
            mutants.iter().map(|mutant| (mutant, Outcome::Violates(requirement)))
        });
        let keeps = self.keeps.iter().map(|kept| (&kept.mutant, Outcome::Keeps(kept)));
        let costs = self.costs.iter().map(|cost| (&cost.mutant, Outcome::Costs(cost)));
        let all = violates.chain(keeps).chain(costs);
        all.map(move |(mutant, outcome)| Exhibit { experiment: self, mutant, outcome })
    }
}

impl Exhibit {
    /// The requirement that the mutant violates here, if any.
    pub(crate) fn violated(&self) -> Option<&'static str> {
        match self.outcome {
            Outcome::Violates(requirement) => Some(requirement),
            Outcome::Keeps(_) | Outcome::Costs(_) => None,
        }
    }

    /// The question about the mutant.
    pub(crate) fn trial(&self) -> Trial {
        let question = self.experiment.question.clone().mutant(self.mutant);
        let question = match self.outcome {
            Outcome::Violates(requirement) => question.require(requirement),
            Outcome::Keeps(kept) => question.require(&*kept.requirement),
            Outcome::Costs(_) => question,
        };
        Trial { question, engine: self.experiment.engine }
    }

    fn outcome_text(&self) -> String {
        match self.outcome {
            Outcome::Violates(requirement) => format!("{requirement} breaks"),
            Outcome::Keeps(Kept { requirement, why, .. }) => {
                format!("{requirement} holds all the same: {why}")
            }
            Outcome::Costs(Cost { figure, correct, mutated, .. }) => {
                let figure = match figure {
                    Figure::Messages => "messages",
                    Figure::Ticks => "ticks until all is done",
                };
                format!("nothing breaks; {figure}: {mutated} instead of {correct}")
            }
        }
    }
}

/// The museum for people.
pub(crate) fn list_text(catalogue: &Catalogue) -> String {
    let mut out = String::new();
    for card in catalogue.cards() {
        let _ = writeln!(out, "{}{}", if out.is_empty() { "" } else { "\n" }, card.name);
        for piece in &card.pieces {
            let _ = writeln!(out, "  {}", piece.id);
            let _ = writeln!(out, "{}", wrapped(&piece.text, "      "));
            if !piece.source.is_empty() {
                let _ =
                    writeln!(out, "{}", wrapped(&format!("source: {}", piece.source), "      "));
            }
            for exhibit in exhibits(card.name, &piece.id) {
                let _ = writeln!(out, "{}", wrapped(&exhibit.outcome_text(), "      "));
                let _ = writeln!(out, "      {}", exhibit.trial().command());
            }
        }
    }
    let _ = writeln!(out, "\nThe same command without --mutant finds nothing.");
    out
}

/// The museum as JSON.
pub(crate) fn list_json(catalogue: &Catalogue) -> Json {
    let of = |card: &Card| {
        let piece = |piece: &Piece| {
            let exhibits: Vec<Json> = exhibits(card.name, &piece.id)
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
                "protocol": card.name, "mutant": piece.id, "rules": piece.breaks,
                "text": piece.text, "source": piece.source, "exhibits": exhibits,
            })
        };
        card.pieces.iter().map(piece).collect::<Vec<Json>>()
    };
    let pieces: Vec<Json> = catalogue.cards().flat_map(of).collect();
    json!({"schema": "quorate/museum", "version": 1, "pieces": pieces})
}

/// The mutants of one protocol, for `explain`.
pub(crate) fn explain(card: &Card, out: &mut String) {
    let _ = writeln!(out, "\nmutants (--mutant NAME)");
    let own = |piece: &&Piece| !matches!(piece.flaw, Flaw::Without(_));
    let width = card.pieces.iter().filter(own).map(|piece| piece.id.chars().count() + 1).max();
    for piece in card.pieces.iter().filter(own) {
        let id = format!("  {:<1$}", piece.id, width.unwrap_or(0));
        let rules = format!(" (rule {})", piece.breaks.join(", "));
        let _ = writeln!(out, "{}", hanging(&id, &format!("{}{rules}", piece.text)));
    }
    let left_out: Vec<&str> =
        card.pieces.iter().filter(|piece| !own(piece)).map(|piece| piece.id.as_str()).collect();
    let text = format!("{}: a step that follows the rule does not happen", left_out.join(", "));
    let _ = writeln!(out, "{}", wrapped(&text, "  "));
}
