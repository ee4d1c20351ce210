//! `list` and `explain`.

use std::collections::BTreeSet;
use std::fmt::Write;

use quorate_catalogue::{Catalogue, Entry};
use quorate_kernel::{Claim, Faults, Weaker};
use quorate_protocols::{Card, Clause};
use serde_json::{Value as Json, json};

use super::glossary::{self, terms};
use crate::input::known::Known;
use crate::input::{built_in, included};
use quorate_cli::failure::{Failure, hint};
use quorate_cli::text::{hanging, wrapped};

/// What stands against a protocol, in a word or two.
fn stands(card: &Card) -> String {
    let signed = if card.signed { ", signed" } else { "" };
    match card.faults {
        Faults::None => "nothing fails".into(),
        Faults::Crash if card.restarts => format!("crash, restart{signed}"),
        kind => format!("{}{signed}", kind.word()),
    }
}

/// The time that a protocol takes, with its unit where the formula does not say it.
fn takes(card: &Card) -> String {
    let rounds = card.rounds;
    if card.in_rounds { format!("{rounds} rounds") } else { rounds.to_string() }
}

/// The catalogue for people.
pub(crate) fn list_text(catalogue: &Catalogue) -> String {
    let cards: Vec<&Card> = catalogue.cards().collect();
    let mut out = String::new();
    let mut problems: Vec<&str> = cards.iter().map(|card| card.problem).collect();
    let mut seen = BTreeSet::new();
    problems.retain(|problem| seen.insert(*problem));
    let width = cards.iter().map(|card| card.name.len()).max().unwrap_or(0);
    for problem in problems {
        let _ = writeln!(out, "{}{problem}", if out.is_empty() { "" } else { "\n" });
        for card in cards.iter().filter(|card| card.problem == problem) {
            let _ = writeln!(
                out,
                "  {:<width$}  {:<12}  {:<17}  {:<7}  {}",
                card.name,
                card.timing.word(),
                stands(card),
                card.bound.text,
                takes(card),
            );
            let _ = writeln!(out, "{}", wrapped(card.title, "      "));
            let messages = format!("messages: {}", card.messages);
            let _ = writeln!(out, "{}", wrapped(&messages, "      "));
            let _ = writeln!(out, "{}", wrapped(&format!("source: {}", card.source), "      "));
        }
    }
    let _ = writeln!(
        out,
        "\n`quorate explain NAME` explains one of them: its idea, rules and promises."
    );
    out
}

/// The catalogue as JSON.
pub(crate) fn list_json(catalogue: &Catalogue) -> Json {
    let entries: Vec<Json> = catalogue.cards().map(card_json).collect();
    json!({"schema": "quorate/catalogue", "version": 1, "protocols": entries})
}

fn card_json(card: &Card) -> Json {
    let rules: Vec<Json> =
        card.rules.iter().map(|rule| json!({"id": rule.id, "text": rule.text})).collect();
    let claims: Vec<Json> = card
        .claims
        .iter()
        .map(|claim| {
            let under = |(weaker, (n, f)): &(Weaker, (u16, u16))| {
                json!({"assumption": weaker_text(*weaker), "n": n, "f": f})
            };
            json!({
                "requirement": claim.requirement,
                "faults": claim.faults.word(),
                "timing": claim.timing.word(),
                "links": claim.links.word(),
                "restarts": claim.restarts,
                "bound": claim.within.text,
                "breaks": claim.breaks,
                "breaks_with_one_round_less": claim.breaks_early,
                "breaks_under": claim.breaks_under.iter()
                    .map(under)
                    .collect::<Vec<Json>>(),
            })
        })
        .collect();
    json!({
        "name": card.name, "aliases": card.aliases, "title": card.title, "problem": card.problem,
        "timing": card.timing.word(), "links": card.links.word(), "restarts": card.restarts,
        "faults": card.faults.word(), "signed": card.signed,
        "bound": card.bound.text, "rounds": card.rounds, "messages": card.messages,
        "source": card.source, "rules": rules, "claims": claims,
        "fields": card.fields,
        "search": if card.is_searched_whole() { "whole" } else { "bounded" },
    })
}

/// Everything that can be explained, by kind.
pub(crate) fn topics(catalogue: &Catalogue) -> String {
    let names = |names: BTreeSet<&str>| {
        let all: Vec<&str> = names.into_iter().collect();
        wrapped(&all.join(", "), "  ")
    };
    let cards = || catalogue.cards();
    let clauses = cards().flat_map(|card| card.requirements.iter().map(|clause| clause.name));
    let requirements: BTreeSet<&str> = clauses.collect();
    let terms: BTreeSet<&str> =
        terms().map(|term| &*term.word).filter(|word| !requirements.contains(word)).collect();
    format!(
        "Protocols\n{}\n\nProblems\n{}\n\nRequirements\n{}\n\nTerms\n{}\n\nScenarios\n{}\n\n\
         `quorate explain WORD` explains one of them.\n",
        names(cards().map(|card| card.name).collect()),
        names(cards().map(|card| card.problem).collect()),
        names(requirements),
        names(terms),
        names(included::names().collect()),
    )
}

/// The words that `explain` explains, for a shell to complete.
pub(crate) fn words() -> Known {
    Known(|| (Known::subject().0)().into_iter().chain(terms().map(|term| &*term.word)).collect())
}

/// Explains a word: a protocol, a requirement or a term.
pub(crate) fn explain(catalogue: &Catalogue, word: &str) -> Result<String, Failure> {
    let wanted = word.trim().to_lowercase();
    let mut out = String::new();
    if let Some(Entry { card, .. }) = catalogue.find(&wanted) {
        explain_card(card, &wanted, &mut out);
        built_in::explain(card.name, &mut out);
    }
    if let Some(term) = glossary::find(&wanted) {
        let also = if term.aliases.is_empty() {
            String::new()
        } else {
            format!(" (also {})", term.aliases.join(", "))
        };
        let gap = if out.is_empty() { "" } else { "\n" };
        let _ = writeln!(out, "{gap}{}{also}\n{}", term.word, wrapped(&term.text, "  "));
        explain_keepers(catalogue, &term.word, &mut out);
    } else if let Some(clause) = clause(catalogue, &wanted) {
        let source = if clause.source.is_empty() { "its problem" } else { clause.source };
        let _ = writeln!(out, "{}\n{}", clause.name, wrapped(&sentence(clause.text), "  "));
        let _ = writeln!(out, "{}", wrapped(&format!("Source: {source}."), "  "));
        explain_keepers(catalogue, clause.name, &mut out);
    }
    explain_problem(catalogue, &wanted, &mut out);
    if let Some(text) = included::text(&wanted) {
        let _ = writeln!(out, "{wanted} is a scenario: `quorate run {wanted}`\n\n{text}");
    }
    if !out.is_empty() {
        return Ok(out);
    }
    let words = catalogue.cards().flat_map(|card| {
        let clauses = card.requirements.iter().map(|clause| clause.name);
        card.aliases.iter().copied().chain([card.name, card.problem]).chain(clauses)
    });
    let terms = terms().flat_map(glossary::Term::words);
    let near = hint(&wanted, words.chain(terms).chain(included::names()));
    Err(Failure::usage(format!("unknown word {word:?}{near} (`quorate explain` lists all words)")))
}

/// The requirement of any problem with this name or alias.
fn clause<'c>(catalogue: &'c Catalogue, wanted: &str) -> Option<&'c Clause> {
    let mut all = catalogue.cards().flat_map(|card| &card.requirements);
    all.find(|clause| clause.name == wanted || clause.aliases.contains(&wanted))
}

/// A clause as a sentence of its own.
fn sentence(clause: &str) -> String {
    let mut letters = clause.chars();
    let first = letters.next().into_iter().flat_map(char::to_uppercase);
    first.chain(letters).chain(['.']).collect()
}

/// Lists the protocols that promise a requirement.
fn explain_keepers(catalogue: &Catalogue, requirement: &str, out: &mut String) {
    let keeps = |card: &&Card| {
        card.claims.iter().any(|claim| claim.requirement == requirement && claim.is_promise())
    };
    let keepers: Vec<&str> = catalogue.cards().filter(keeps).map(|card| card.name).collect();
    if !keepers.is_empty() {
        let text = format!("Promised by {}.", keepers.join(", "));
        let _ = writeln!(out, "\n{}", wrapped(&text, "  "));
    }
}

/// Lists the requirements of a problem, and the protocols for it.
fn explain_problem(catalogue: &Catalogue, wanted: &str, out: &mut String) {
    let cards: Vec<&Card> = catalogue.cards().filter(|card| card.problem == wanted).collect();
    let Some(card) = cards.first() else { return };
    let gap = if out.is_empty() { "" } else { "\n" };
    let _ = writeln!(out, "{gap}{wanted} is a problem. It requires");
    for clause in &card.requirements {
        let _ = writeln!(out, "{}", hanging(&format!("  {:<18}", clause.name), clause.text));
    }
    let names: Vec<&str> = cards.iter().map(|card| card.name).collect();
    let _ = writeln!(out, "\n{}", wrapped(&format!("Protocols: {}.", names.join(", ")), "  "));
}

fn explain_card(card: &Card, wanted: &str, out: &mut String) {
    let _ = writeln!(out, "{} - {}", card.name, card.title);
    if !card.aliases.is_empty() {
        let _ = writeln!(out, "also called {}", card.aliases.join(", "));
    }
    let _ = writeln!(out, "\n  problem   {}", card.problem);
    let _ = writeln!(out, "  tolerates {} faults, {}", stands(card), card.bound.text);
    let links = format!("{} links", card.links.word());
    let _ = writeln!(out, "  needs     {} timing, {links}", card.timing.word());
    let _ = writeln!(out, "  takes     {}", takes(card));
    let _ = writeln!(out, "  messages  {}", card.messages);
    let _ = writeln!(out, "  source    {}", card.source);
    if !card.idea.is_empty() {
        let _ = writeln!(out, "\nidea\n{}", wrapped(card.idea, "  "));
    }
    let _ = writeln!(out, "\nrules");
    let width = card.rules.iter().map(|rule| rule.id.chars().count() + 1).max().unwrap_or(0);
    let width = width.max(6);
    for rule in &card.rules {
        let _ = writeln!(out, "{}", hanging(&format!("  {:<width$}", rule.id), rule.text));
    }
    if !card.parameters.is_empty() {
        let _ = writeln!(out, "\nparameters");
    }
    for parameter in card.parameters {
        let words = parameter.words.join("|");
        let _ = writeln!(
            out,
            "  --set {}={words}\n{}",
            parameter.key,
            wrapped(parameter.text, "      ")
        );
    }
    explain_claims(card, out);
    super::museum::explain(card, out);
    let _ = writeln!(out, "\nnotes\n{}", wrapped(card.notes, "  "));
    let smallest = card.claims.iter().flat_map(|claim| claim.breaks).next();
    let verb = if card.in_rounds { "check" } else { "sweep" };
    let _ = writeln!(out, "\ntry\n  quorate {verb} {wanted}");
    if let Some((n, f)) = smallest {
        let _ = writeln!(out, "  quorate {verb} {wanted} -n {n} -f {f}");
    }
}

/// Lists the promises of a protocol with their bounds.
fn explain_claims(card: &Card, out: &mut String) {
    let _ = writeln!(out, "\nclaims");
    for claim in &card.claims {
        let mut text = if claim.is_promise() {
            format!("holds under {} if {}", model_text(card, claim), claim.within.text)
        } else {
            format!("is not promised under {} faults", claim.faults.word())
        };
        for ((key, word), joint) in
            claim.unless.iter().zip([", but not with"].into_iter().chain(core::iter::repeat(" or")))
        {
            match *word {
                "" => _ = write!(text, "{joint} {key} set"),
                _ => _ = write!(text, "{joint} {key}={word}"),
            }
        }
        if let Some((key, word)) = claim.only {
            let _ = write!(text, ", with {key}={word}");
        }
        let groups = |list: &[(u16, u16)]| {
            let all: Vec<String> = list.iter().map(|(n, f)| format!("n = {n}, f = {f}")).collect();
            all.join("; ")
        };
        if !claim.breaks.is_empty() {
            let _ = write!(text, "; breaks at {}", groups(claim.breaks));
        }
        if !claim.breaks_early.is_empty() {
            let _ = write!(text, "; with one round less, breaks at {}", groups(claim.breaks_early));
        }
        for (weaker, (n, f)) in claim.breaks_under {
            let _ = write!(text, "; {} breaks it at n = {n}, f = {f}", weaker_text(*weaker));
        }
        let _ = writeln!(out, "{}", hanging(&format!("  {:<18}", claim.requirement), &text));
    }
}

/// What a claim stands and needs, in words.
fn model_text(card: &Card, claim: &Claim) -> String {
    let mut text = format!("{} faults", claim.faults.word());
    if claim.restarts {
        text.push_str(" and restarts");
    }
    if !card.in_rounds {
        let (timing, links) = (claim.timing.word(), claim.links.word());
        text.push_str(&format!(", {timing} timing and {links} links"));
    }
    text
}

fn weaker_text(weaker: Weaker) -> String {
    match weaker {
        Weaker::Timing(timing) => format!("{} timing", timing.word()),
        Weaker::Links(links) => format!("{} links", links.word()),
        Weaker::Faults(faults) => format!("{} faults", faults.word()),
        Weaker::Restarts => "a restart".into(),
        Weaker::Forgetful => "a forgetful disk".into(),
    }
}
