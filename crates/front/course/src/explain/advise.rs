//! The `advise` command: lists the protocols that solve each problem in a given model, with their
//! cost, or the theorem that makes the problem unsolvable.

use std::fmt::Write;

use quorate::{Catalogue, CatalogueEntry};
use quorate_kernel::{
    Cost, Domain, Faults, Group, ProtocolDescriptor, Setup, SystemAssumptions, Timing, Value,
    claim_applies,
};
use quorate_problems::theorems::{
    ImpossibilityTheorem, PROBLEM_SPECS, ProblemSpec, ProofCommand, impossible, rounds_needed,
};
use quorate_trace::text::plural;
use serde_json::{Value as Json, json};

use quorate_trace::text::{hanging, wrapped};

/// The impossibility theorem, if any, and the applicable protocols for one problem.
struct ProblemAdvice {
    core: &'static ProblemSpec,
    theorem: Option<ImpossibilityTheorem>,
    protocols: Vec<(ProtocolDescriptor, Option<Cost>)>,
    /// The protocols that would apply if messages were signed.
    with_signatures: Vec<&'static str>,
}

/// Returns, as text and as JSON, what solves each problem in a model, or why nothing can.
pub fn advise(catalogue: &Catalogue, terms: SystemAssumptions, signed: bool) -> (String, Json) {
    let advice =
        Vec::from_iter(PROBLEM_SPECS.iter().map(|it| advice_for(catalogue, it, terms, signed)));
    (text(signed, terms, &advice), json(signed, terms, &advice))
}

fn advice_for(
    catalogue: &Catalogue,
    core: &'static ProblemSpec,
    terms: SystemAssumptions,
    signed: bool,
) -> ProblemAdvice {
    let fits = |entry: &&CatalogueEntry| {
        (signed || !entry.descriptor.signed) && core.is_solved_by(&entry.descriptor, terms)
    };
    let with_cost =
        |entry: &CatalogueEntry| (entry.descriptor.clone(), cost_of(entry, terms.group));
    let mut protocols: Vec<(ProtocolDescriptor, Option<Cost>)> =
        catalogue.entries().iter().filter(fits).map(with_cost).collect();
    protocols.sort_by_key(|(descriptor, cost)| {
        let cost = cost.map(|cost| (cost.rounds, cost.messages));
        (cost.is_none(), cost, descriptor.name)
    });
    let signing = catalogue.descriptors().filter(|it| it.signed && core.is_solved_by(it, terms));
    let with_signatures = signing.map(|it| it.name).collect();
    ProblemAdvice {
        core,
        theorem: impossible(core.problem, terms, signed),
        protocols,
        with_signatures,
    }
}

/// Returns the cost of a fault-free run with alternating binary inputs.
fn cost_of(CatalogueEntry { descriptor, code, .. }: &CatalogueEntry, group: Group) -> Option<Cost> {
    let protocol = (code.configure)(&Setup::of(group, Domain::BINARY)).ok()?;
    let input = |p: u16| (!descriptor.one_input || p == 0).then_some(Value(p % 2));
    protocol.cost(group, &(0..group.n).map(input).collect::<Vec<_>>())
}

/// The largest number of processes in a suggested `prove` command.
const PROVED_MAX: u16 = 12;

/// Returns the `prove` command that demonstrates a theorem, scaling the group down if it is too
/// large.
fn proof_command(theorem: &ImpossibilityTheorem, group: Group, signed: bool) -> String {
    let signed = if signed { " --signed" } else { "" };
    // Scale f with n, rounding up, so that at least the same fraction may be faulty.
    let Group { n, f } = group;
    let (n, f) = match n {
        0..=PROVED_MAX => (n, f),
        n => {
            let f = u32::from(f) * u32::from(PROVED_MAX);
            (PROVED_MAX, f.div_ceil(n.into()).min(u32::from(PROVED_MAX) - 1) as u16)
        }
    };
    // The theorem holds for any number of rounds, and two rounds are quick to check.
    let rounds = if f > 1 { " --rounds 2" } else { "" };
    match theorem.proof {
        ProofCommand::Traitors => format!("quorate prove traitors -n {n} -f {f}{rounds}{signed}"),
        ProofCommand::LateTraitors => {
            format!("quorate prove traitors -n {n} -f {f}{rounds}{signed} --late")
        }
        ProofCommand::Partition => format!("quorate prove asynchrony -n {n} -f {f}"),
        ProofCommand::Asynchrony => "quorate prove asynchrony -n 3".into(),
        ProofCommand::SlowSender => "quorate prove asynchrony -n 3 --order".into(),
    }
}

/// Returns the lower bound on rounds, if one applies to the model. It comes with the command that
/// proves that fewer are not enough, unless the bound is 1 or the group is too large.
fn lower_bound(terms: SystemAssumptions) -> Option<(u16, Option<String>)> {
    let Group { n, f } = terms.group;
    if terms.timing != Timing::Synchronous || f == 0 || terms.faults == Faults::None || n < 2 {
        return None;
    }
    let rounds = rounds_needed(terms.group);
    let fewer = rounds - 1;
    let line = format!("quorate prove rounds -n {n} -f {f} --rounds {fewer} --certificate FILE");
    Some((rounds, (fewer > 0 && n <= PROVED_MAX).then_some(line)))
}

fn text(is_signed: bool, terms: SystemAssumptions, advice: &[ProblemAdvice]) -> String {
    let Group { n, f } = terms.group;
    let signed = if is_signed { ", signed messages" } else { "" };
    let (faults, timing) = (terms.faults.name(), terms.timing.name());
    let timing = if terms.timing == Timing::Partial { "partially synchronous" } else { timing };
    let mut out = format!("n = {n}, f = {f}, {faults} faults{signed}, {timing}\n");
    for ProblemAdvice { core, theorem, protocols, with_signatures } in advice {
        let _ = writeln!(out, "\n{}", core.title);
        if let Some(theorem) = theorem {
            let only =
                if theorem.deterministic { "only with randomisation: " } else { "impossible: " };
            let paragraph = format!("{only}{} ({})", theorem.text, theorem.source);
            let _ = writeln!(out, "{}", wrapped(&paragraph, "  "));
            let _ = writeln!(out, "  see: {}", proof_command(theorem, terms.group, is_signed));
        }
        for (descriptor, cost) in protocols {
            let _ = writeln!(out, "{}", protocol_line(descriptor, *cost));
        }
        if protocols.is_empty() && !with_signatures.is_empty() {
            let _ =
                writeln!(out, "  with signed messages (--signed): {}", with_signatures.join(", "));
        } else if protocols.is_empty() && theorem.is_none_or(|theorem| theorem.deterministic) {
            let _ = writeln!(out, "  nothing in the catalogue solves it here");
        }
    }
    let is_solvable = advice.iter().any(|advice| advice.theorem.is_none());
    if let Some((rounds, line)) = lower_bound(terms).filter(|_| is_solvable) {
        let paragraph = format!(
            "every consensus algorithm needs {} in some run (Fischer, Lynch 1982; Dolev, Strong \
             1983)",
            plural(rounds.into(), "round")
        );
        let _ = writeln!(out, "\n{}", wrapped(&paragraph, ""));
        if let Some(line) = line {
            let _ = writeln!(out, "  see: {line}");
        }
    }
    out
}

fn protocol_line(descriptor: &ProtocolDescriptor, cost: Option<Cost>) -> String {
    let exact = cost.map(|Cost { rounds, messages }| {
        let (rounds, messages) =
            (plural(rounds.into(), "round"), plural(messages.into(), "message"));
        format!("without failures {rounds} and {messages}; ")
    });
    let exact = exact.filter(|_| descriptor.in_rounds).unwrap_or_default();
    let paragraph = format!(
        "{exact}rounds or delays: {}; messages: {}; {} ({})",
        descriptor.rounds, descriptor.messages, descriptor.bound.text, descriptor.source
    );
    hanging(&format!("  {:<24} ", descriptor.name), &paragraph)
}

fn json(is_signed: bool, terms: SystemAssumptions, advice: &[ProblemAdvice]) -> Json {
    let problems: Vec<Json> = advice
        .iter()
        .map(|ProblemAdvice { core, theorem, protocols, .. }| {
            let protocols: Vec<Json> = protocols
                .iter()
                .map(|(descriptor, cost)| {
                    let mut claimed: Vec<&str> = descriptor
                        .claims
                        .iter()
                        .filter(|claim| claim_applies(claim, terms))
                        .map(|claim| claim.requirement)
                        .collect();
                    claimed.sort_unstable();
                    claimed.dedup();
                    json!({
                        "name": descriptor.name,
                        "rounds": cost.map(|cost| cost.rounds),
                        "messages": cost.map(|cost| cost.messages),
                        "requirements": claimed,
                    })
                })
                .collect();
            let theorem = theorem.as_ref().map(|theorem| {
                json!({
                    "text": theorem.text, "source": theorem.source,
                    "deterministic": theorem.deterministic,
                    "proof": proof_command(theorem, terms.group, is_signed),
                })
            });
            json!({"problem": core.problem, "impossible": theorem, "protocols": protocols})
        })
        .collect();
    let rounds = lower_bound(terms);
    json!({
        "schema": "quorate/advice",
        "version": 1,
        "n": terms.group.n,
        "f": terms.group.f,
        "model": {
            "timing": terms.timing.name(), "faults": terms.faults.name(), "signed": is_signed,
        },
        "problems": problems,
        "rounds_needed": rounds.as_ref().map(|(rounds, _)| rounds),
        "proof": rounds.and_then(|(_, line)| line),
    })
}
