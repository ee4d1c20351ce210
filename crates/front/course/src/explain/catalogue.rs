//! The `list` and `explain` commands: describe the catalogue's protocols, problems, requirements
//! and terms.

use std::collections::BTreeSet;
use std::fmt::Write;

use quorate::question::SCENARIOS;
use quorate::{Catalogue, Error, Result};
use quorate_kernel::{Claim, Faults, ProtocolDescriptor, RequirementInfo, WeakerAssumption};
use quorate_trace::text::hint;
use serde_json::{Value as Json, json};

use crate::chapter::Chapter;
use crate::glossary::{self, terms};
use crate::scenarios;
use crate::vocabulary::Name;
use quorate_trace::text::{hanging, wrapped};

/// Returns the kind of fault that a protocol tolerates, in a word or two.
fn tolerated_faults(descriptor: &ProtocolDescriptor) -> String {
    let signed = if descriptor.signed { ", signed" } else { "" };
    match descriptor.faults {
        Faults::None => "nothing fails".into(),
        Faults::Crash if descriptor.restarts => format!("crash, restart{signed}"),
        kind => format!("{}{signed}", kind.name()),
    }
}

/// Returns a protocol's latency formula, with the unit `rounds` for round-based protocols.
fn latency_text(descriptor: &ProtocolDescriptor) -> String {
    let rounds = descriptor.rounds;
    match rounds {
        "1" if descriptor.in_rounds => "1 round".into(),
        _ if descriptor.in_rounds => format!("{rounds} rounds"),
        _ => rounds.to_string(),
    }
}

/// Lists the protocols by problem, each on one line unless `is_verbose`.
pub fn list_text(catalogue: &Catalogue, is_verbose: bool) -> String {
    let (mut out, mut seen) = (String::new(), BTreeSet::new());
    let width = catalogue.descriptors().map(|protocol| protocol.name.len()).max().unwrap_or(0);
    for problem in catalogue
        .descriptors()
        .map(|protocol| protocol.problem)
        .filter(|problem| seen.insert(*problem))
    {
        let _ = writeln!(out, "{problem}");
        for one in catalogue.descriptors().filter(|protocol| protocol.problem == problem) {
            let (name, timing, faults) = (one.name, one.timing.name(), tolerated_faults(one));
            let line =
                format!("  {name:<width$}  {timing:<12}  {faults:<17}  {:<7}", one.bound.text);
            let whole = format!("{line}  {}", latency_text(one));
            let fits = is_verbose || whole.chars().count() <= 100;
            let _ = writeln!(out, "{}", if fits { &whole } else { line.trim_end() });
            let more = [
                one.title,
                &format!("messages: {}", one.messages),
                &format!("source: {}", one.source),
            ];
            out.extend(
                more.iter().filter(|_| is_verbose).map(|text| wrapped(text, "      ") + "\n"),
            );
        }
    }
    out + "\n`quorate explain NAME` explains one of them, and `quorate list -v` has costs and \
        sources.\n"
}

/// Renders the catalogue of protocols as JSON, with each protocol's model, rules and claims.
pub fn list_json(catalogue: &Catalogue) -> Json {
    let entries: Vec<Json> = catalogue.descriptors().map(descriptor_json).collect();
    json!({"schema": "quorate/catalogue", "version": 1, "protocols": entries})
}

fn descriptor_json(descriptor: &ProtocolDescriptor) -> Json {
    let rules: Vec<Json> =
        descriptor.rules.iter().map(|rule| json!({"id": rule.id, "text": rule.text})).collect();
    let claims: Vec<Json> = descriptor
        .claims
        .iter()
        .map(|claim| {
            let under = |(weaker, (n, f)): &(WeakerAssumption, (u16, u16))| {
                json!({"assumption": weakening_text(*weaker), "n": n, "f": f})
            };
            json!({
                "requirement": claim.requirement,
                "faults": claim.faults.name(),
                "timing": claim.timing.name(),
                "links": claim.links.name(),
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
        "name": descriptor.name, "aliases": descriptor.aliases, "title": descriptor.title,
        "problem": descriptor.problem, "timing": descriptor.timing.name(),
        "links": descriptor.links.name(), "restarts": descriptor.restarts,
        "faults": descriptor.faults.name(), "signed": descriptor.signed,
        "bound": descriptor.bound.text, "rounds": descriptor.rounds,
        "messages": descriptor.messages,
        "source": descriptor.source, "rules": rules, "claims": claims,
        "fields": descriptor.fields,
        "search": if descriptor.is_searched_exhaustively() { "whole" } else { "bounded" },
    })
}

/// Lists all topics of `explain`, by kind.
pub fn topics(catalogue: &Catalogue) -> String {
    let names = |names: BTreeSet<&str>| {
        let all: Vec<&str> = names.into_iter().collect();
        wrapped(&all.join(", "), "  ")
    };
    let descriptors = || catalogue.descriptors();
    let clauses = descriptors()
        .flat_map(|descriptor| descriptor.requirements.iter().map(|clause| clause.name));
    let requirements: BTreeSet<&str> = clauses.collect();
    let terms: BTreeSet<&str> =
        terms().map(|term| &*term.word).filter(|word| !requirements.contains(word)).collect();
    let scenarios = if catalogue.has_built_in() {
        format!("Scenarios\n{}\n\n", names(scenario_names(catalogue)))
    } else {
        String::new()
    };
    format!(
        "Protocols\n{}\n\nProblems\n{}\n\nRequirements\n{}\n\nTerms\n{}\n\n{scenarios}\
         `quorate explain WORD` explains one of them.\n",
        names(descriptors().map(|descriptor| descriptor.name).collect()),
        names(descriptors().map(|descriptor| descriptor.problem).collect()),
        names(requirements),
        names(terms),
    )
}

/// Returns the names of the built-in scenarios, or none if the catalogue lacks their protocols.
fn scenario_names(catalogue: &Catalogue) -> BTreeSet<&'static str> {
    if catalogue.has_built_in() { scenarios::names().collect() } else { BTreeSet::new() }
}

/// Explains a protocol, problem, requirement, glossary term or scenario.
///
/// # Errors
/// If the word is unknown.
pub fn explain(catalogue: &Catalogue, topic: &str) -> Result<String> {
    let name = Name::new(catalogue, topic);
    let (wanted, mut out) = (name.for_explain(), String::new());
    // A term comes before a protocol that only borrows its name.
    let protocol =
        name.protocol.and_then(|name| catalogue.find(name)).map(|entry| &entry.descriptor);
    if let Some(descriptor) = protocol.filter(|protocol| protocol.name == wanted) {
        explain_descriptor(descriptor, wanted, &mut out);
        if catalogue.has_built_in() {
            scenarios::explain(descriptor.name, &mut out);
        }
    }
    if let Some(term) = glossary::find(wanted) {
        let also = if term.aliases.is_empty() {
            String::new()
        } else {
            format!(" (also {})", term.aliases.join(", "))
        };
        let gap = if out.is_empty() { "" } else { "\n" };
        let _ = writeln!(out, "{gap}{}{also}\n{}", term.word, wrapped(&term.text, "  "));
        explain_claimants(catalogue, &term.word, &mut out);
    } else if let Some(clause) = clause(catalogue, wanted) {
        let source = if clause.source.is_empty() { "its problem" } else { clause.source };
        let _ = writeln!(out, "{}\n{}", clause.name, wrapped(&sentence(clause.text), "  "));
        let _ = writeln!(out, "{}", wrapped(&format!("Source: {source}."), "  "));
        explain_claimants(catalogue, clause.name, &mut out);
    }
    explain_problem(catalogue, wanted, &mut out);
    if catalogue.has_built_in()
        && let Some((_, text)) = SCENARIOS.iter().find(|scenario| scenario.0 == wanted)
    {
        let _ = writeln!(out, "{wanted} is a scenario: `quorate run {wanted}`\n\n{text}");
    }
    if let Some(Chapter { name, number, title, question, .. }) = name.chapter {
        if out.is_empty() {
            out = wrapped(&format!("Chapter {number}, \"{title}\", is about that. {question}"), "")
                + "\n";
        }
        let _ = writeln!(out, "\nIn the course: quorate course {name}");
    }
    if !out.is_empty() {
        return Ok(out);
    }
    let known = catalogue.descriptors().flat_map(|descriptor| {
        let clauses = descriptor.requirements.iter().map(|clause| clause.name);
        descriptor
            .aliases
            .iter()
            .copied()
            .chain([descriptor.name, descriptor.problem])
            .chain(clauses)
    });
    let terms = terms().flat_map(glossary::Term::names);
    let near = hint(wanted, known.chain(terms).chain(scenario_names(catalogue)));
    Err(Error::question(format!(
        "unknown word {topic:?}{near} (`quorate explain` lists all words)"
    )))
}

/// Returns the requirement, of any problem in the catalogue, that has the name or alias `wanted`.
fn clause<'c>(catalogue: &'c Catalogue, wanted: &str) -> Option<&'c RequirementInfo> {
    let mut all = catalogue.descriptors().flat_map(|descriptor| &descriptor.requirements);
    all.find(|clause| clause.name == wanted || clause.aliases.contains(&wanted))
}

/// Turns a phrase into a sentence: capitalises it and appends a full stop.
fn sentence(clause: &str) -> String {
    let mut chars = clause.chars();
    let first = chars.next().into_iter().flat_map(char::to_uppercase);
    first.chain(chars).chain(['.']).collect()
}

/// Lists the protocols that promise a requirement, each with its bound. Problems may use one name
/// for different requirements, so each wording has a list of its own.
fn explain_claimants(catalogue: &Catalogue, requirement: &str, out: &mut String) {
    let mut groups: Vec<((&str, &str), Vec<String>)> = Vec::new();
    for descriptor in catalogue.descriptors() {
        let clause = descriptor.requirements.iter().find(|clause| clause.name == requirement);
        let claim = descriptor
            .claims
            .iter()
            .find(|claim| claim.requirement == requirement && claim.is_promise());
        let (Some(clause), Some(claim)) = (clause, claim) else { continue };
        let (key, name) = (
            (descriptor.problem, clause.text),
            format!("{} ({})", descriptor.name, claim.within.text),
        );
        match groups.iter_mut().find(|(known, _)| *known == key) {
            Some((_, names)) => names.push(name),
            None => groups.push((key, vec![name])),
        }
    }
    for ((problem, text), names) in groups {
        let text = format!("In {problem}: {text}. Promised by {}.", names.join(", "));
        let _ = writeln!(out, "\n{}", wrapped(&text, "  "));
    }
}

/// Lists the requirements of a problem, and the protocols for it.
fn explain_problem(catalogue: &Catalogue, wanted: &str, out: &mut String) {
    let descriptors: Vec<&ProtocolDescriptor> =
        catalogue.descriptors().filter(|descriptor| descriptor.problem == wanted).collect();
    let Some(descriptor) = descriptors.first() else { return };
    let gap = if out.is_empty() { "" } else { "\n" };
    let _ = writeln!(out, "{gap}{wanted} is a problem. It requires");
    for clause in &descriptor.requirements {
        let _ = writeln!(out, "{}", hanging(&format!("  {:<17} ", clause.name), clause.text));
    }
    let names: Vec<&str> = descriptors.iter().map(|descriptor| descriptor.name).collect();
    let _ = writeln!(out, "\n{}", wrapped(&format!("Protocols: {}.", names.join(", ")), "  "));
}

fn explain_descriptor(descriptor: &ProtocolDescriptor, wanted: &str, out: &mut String) {
    let _ = writeln!(out, "{} - {}", descriptor.name, descriptor.title);
    if !descriptor.aliases.is_empty() {
        let _ = writeln!(out, "also called {}", descriptor.aliases.join(", "));
    }
    let problem = if descriptor.problem == "unspecified" { "its own" } else { descriptor.problem };
    let _ = writeln!(out, "\n  problem   {problem}");
    let _ = match descriptor.faults {
        Faults::None => writeln!(out, "  tolerates no faults, {}", descriptor.bound.text),
        _ => writeln!(
            out,
            "  tolerates {} faults, {}",
            tolerated_faults(descriptor),
            descriptor.bound.text
        ),
    };
    let links = format!("{} links", descriptor.links.name());
    let _ = writeln!(out, "  needs     {} timing, {links}", descriptor.timing.name());
    let takes = if descriptor.rounds.is_empty() { String::new() } else { latency_text(descriptor) };
    let facts =
        [("takes", &*takes), ("messages", descriptor.messages), ("source", descriptor.source)];
    for (name, text) in facts.into_iter().filter(|(_, text)| !text.is_empty()) {
        let _ = writeln!(out, "  {name:<9} {text}");
    }
    if !descriptor.idea.is_empty() {
        let _ = writeln!(out, "\nidea\n{}", wrapped(descriptor.idea, "  "));
    }
    if !descriptor.rules.is_empty() {
        let _ = writeln!(out, "\nrules");
    }
    let width = descriptor.rules.iter().map(|rule| rule.id.chars().count() + 1).max().unwrap_or(0);
    let width = width.max(6);
    for rule in &descriptor.rules {
        let _ = writeln!(out, "{}", hanging(&format!("  {:<width$}", rule.id), rule.text));
    }
    if !descriptor.parameters.is_empty() {
        let _ = writeln!(out, "\nparameters");
    }
    for parameter in descriptor.parameters {
        let values = parameter.values.join("|");
        let _ = writeln!(
            out,
            "  --set {}={values}\n{}",
            parameter.key,
            wrapped(parameter.text, "      ")
        );
    }
    explain_claims(descriptor, out);
    super::museum::explain(descriptor, out);
    let paragraphs: Vec<String> =
        descriptor.notes.split("\n\n").map(|x| wrapped(x, "  ")).collect();
    if !descriptor.notes.is_empty() {
        let _ = writeln!(out, "\nnotes\n{}", paragraphs.join("\n\n"));
    }
    let smallest = descriptor.claims.iter().flat_map(|claim| claim.breaks).next();
    let verb = if descriptor.in_rounds || descriptor.has_own_problem { "check" } else { "sweep" };
    let _ = writeln!(out, "\ntry\n  quorate {verb} {wanted}");
    if let Some((n, f)) = smallest {
        let _ = writeln!(out, "  quorate {verb} {wanted} -n {n} -f {f}");
    }
}

/// Lists a protocol's claims, each with its model and resilience bound.
fn explain_claims(descriptor: &ProtocolDescriptor, out: &mut String) {
    let _ = writeln!(out, "\nclaims");
    for claim in &descriptor.claims {
        let mut text = if claim.is_promise() {
            format!("holds under {} if {}", model_text(descriptor, claim), claim.within.text)
        } else {
            format!("is not promised under {}", faults_text(claim.faults))
        };
        for ((key, value), joint) in
            claim.unless.iter().zip([", but not with"].into_iter().chain(core::iter::repeat(" or")))
        {
            match *value {
                "" => _ = write!(text, "{joint} {key} set"),
                _ => _ = write!(text, "{joint} {key}={value}"),
            }
        }
        if let Some((key, value)) = claim.only {
            let _ = write!(text, ", with {key}={value}");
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
            let _ = write!(text, "; {} breaks it at n = {n}, f = {f}", weakening_text(*weaker));
        }
        let _ = writeln!(out, "{}", hanging(&format!("  {:<17} ", claim.requirement), &text));
    }
}

/// Returns a phrase such as `crash faults` or `no faults`.
fn faults_text(faults: Faults) -> String {
    match faults {
        Faults::None => "no faults".into(),
        kind => format!("{} faults", kind.name()),
    }
}

/// Describes the faults, timing and links under which a claim holds.
fn model_text(descriptor: &ProtocolDescriptor, claim: &Claim) -> String {
    let mut text = faults_text(claim.faults);
    if claim.restarts {
        text.push_str(" and restarts");
    }
    if !descriptor.in_rounds {
        let (timing, links) = (claim.timing.name(), claim.links.name());
        text.push_str(&format!(", {timing} timing and {links} links"));
    }
    text
}

fn weakening_text(weaker: WeakerAssumption) -> String {
    match weaker {
        WeakerAssumption::Timing(timing) => format!("{} timing", timing.name()),
        WeakerAssumption::Links(links) => format!("{} links", links.name()),
        WeakerAssumption::Faults(faults) => format!("{} faults", faults.name()),
        WeakerAssumption::Restarts => "a restart".into(),
        WeakerAssumption::LossyDisks => "a lossy disk".into(),
    }
}
