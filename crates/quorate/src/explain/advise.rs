//! The `advise` command: lists the protocols that solve each problem in a given model, with their
//! cost, or the theorem that makes the problem unsolvable.

use std::fmt::Write;

use clap::Args;
use quorate_catalogue::{Catalogue, CatalogueEntry};
use quorate_kernel::{Cost, Domain, Faults, Group, Links, Setup, Timing, Value};
use quorate_protocols::theorems::{
    ImpossibilityTheorem, PROBLEM_SPECS, ProblemSpec, ProofCommand, impossible, rounds_needed,
};
use quorate_protocols::{ProtocolDescriptor, SystemAssumptions, claim_applies};
use serde_json::{Value as Json, json};

use super::hybrid_faults::HybridFaultCounts;
use crate::input::shell_completion::ShellCompletionParser;
use quorate_cli::command_error::{CommandError, hint};
use quorate_cli::output::OutputFormat;
use quorate_cli::text::{hanging, plural, wrapped};

/// The options of the `advise` command, which lists the protocols that suit a given group size,
/// fault model and timing.
#[derive(Args, Debug)]
pub(crate) struct AdviseArgs {
    /// Number of processes
    #[arg(short = 'n', value_name = "N", value_parser = clap::value_parser!(u16).range(1..=60_000))]
    n: u16,
    /// Largest number of faulty processes; not needed if --faults has numbers
    #[arg(short = 'f', value_name = "F")]
    f: Option<u16>,
    /// The kind of faults, or several with their numbers: byzantine=1,symmetric=1,crash=2
    ///
    /// A symmetric fault sends the same wrong message to all. A manifest fault is one that every
    /// receiver notices, as silence or a failed check.
    #[arg(long, value_name = "KIND", default_value = "crash")]
    #[arg(value_parser = ShellCompletionParser::faults())]
    faults: String,
    /// The timing model: what is assumed about message delays
    #[arg(long, value_name = "KIND", default_value = "synchronous")]
    #[arg(value_parser = ShellCompletionParser::timing())]
    timing: String,
    /// Messages are signed
    #[arg(long)]
    signed: bool,
    /// Output format
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    format: OutputFormat,
}

/// The impossibility theorem, if any, and the applicable protocols for one problem.
struct SolvabilityAdvice {
    core: &'static ProblemSpec,
    theorem: Option<ImpossibilityTheorem>,
    protocols: Vec<(ProtocolDescriptor, Option<Cost>)>,
    /// The protocols that would apply if messages were signed.
    with_signatures: Vec<&'static str>,
}

/// Returns, as text or JSON, the protocols that solve each problem in the given model, or the
/// theorem that rules them out.
pub(crate) fn advise(catalogue: &Catalogue, args: &AdviseArgs) -> Result<String, CommandError> {
    if let Some(mixture) = HybridFaultCounts::read(&args.faults)? {
        return advise_hybrid(args, mixture);
    }
    let (n, f) = (
        args.n,
        args.f.ok_or_else(|| CommandError::usage("say how many processes may be faulty: -f 1"))?,
    );
    if f >= n {
        return Err(CommandError::usage(format!(
            "f = {f} of n = {n} processes leaves nobody to agree: take f < n"
        )));
    }
    let faults = parse_keyword(&args.faults, "kind of fault", &Faults::ALL, Faults::name)?;
    let timing = parse_keyword(&args.timing, "kind of timing", &Timing::ALL, Timing::name)?;
    // Where nothing fails, it does not matter how many could.
    let group = Group { n, f: if faults == Faults::None { 0 } else { f } };
    let links = if timing == Timing::Synchronous { Links::Strong } else { Links::Reliable };
    let terms = SystemAssumptions { group, faults, timing, links, restarts: false };
    let advice_for = |core| advice_for(catalogue, core, terms, args.signed);
    let advice: Vec<SolvabilityAdvice> = PROBLEM_SPECS.iter().map(advice_for).collect();
    Ok(match args.format {
        OutputFormat::Json => format!("{}\n", json(args, terms, &advice)),
        OutputFormat::Text => text(args, terms, &advice),
    })
}

/// Returns whether agreement is solvable under a hybrid fault model (several kinds of fault at
/// once), as text or JSON.
fn advise_hybrid(args: &AdviseArgs, mixture: HybridFaultCounts) -> Result<String, CommandError> {
    let (n, total) = (args.n, mixture.total());
    if args.f.is_some_and(|f| u32::from(f) != total) {
        return Err(CommandError::usage(format!("these are {total} faults: leave out -f")));
    }
    if total >= n.into() {
        return Err(CommandError::usage(format!(
            "{total} faults in n = {n} processes leave nobody to agree: take fewer"
        )));
    }
    if args.signed || args.timing != Timing::Synchronous.name() {
        return Err(CommandError::usage(
            "faults of several kinds are known for synchronous rounds without signatures only",
        ));
    }
    Ok(match args.format {
        OutputFormat::Json => format!("{}\n", mixture.json(n)),
        OutputFormat::Text => mixture.text(n),
    })
}

fn parse_keyword<T: Copy>(
    given: &str,
    what: &str,
    all: &[T],
    of: impl Fn(T) -> &'static str,
) -> Result<T, CommandError> {
    let known = all.iter().copied().find(|one| of(*one) == given);
    known.ok_or_else(|| {
        let names: Vec<&str> = all.iter().map(|one| of(*one)).collect();
        let near = hint(given, names.iter().copied());
        CommandError::usage(format!(
            "there is no {what} {given:?}; choose from {}{near}",
            names.join(", ")
        ))
    })
}

fn advice_for(
    catalogue: &Catalogue,
    core: &'static ProblemSpec,
    terms: SystemAssumptions,
    signed: bool,
) -> SolvabilityAdvice {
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
    SolvabilityAdvice {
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

fn text(args: &AdviseArgs, terms: SystemAssumptions, advice: &[SolvabilityAdvice]) -> String {
    let Group { n, f } = terms.group;
    let signed = if args.signed { ", signed messages" } else { "" };
    let (faults, timing) = (terms.faults.name(), terms.timing.name());
    let timing = if terms.timing == Timing::Partial { "partially synchronous" } else { timing };
    let mut out = format!("n = {n}, f = {f}, {faults} faults{signed}, {timing}\n");
    for SolvabilityAdvice { core, theorem, protocols, with_signatures } in advice {
        let _ = writeln!(out, "\n{}", core.title);
        if let Some(theorem) = theorem {
            let only =
                if theorem.deterministic { "only with randomisation: " } else { "impossible: " };
            let paragraph = format!("{only}{} ({})", theorem.text, theorem.source);
            let _ = writeln!(out, "{}", wrapped(&paragraph, "  "));
            let _ = writeln!(out, "  see: {}", proof_command(theorem, terms.group, args.signed));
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

fn json(args: &AdviseArgs, terms: SystemAssumptions, advice: &[SolvabilityAdvice]) -> Json {
    let problems: Vec<Json> = advice
        .iter()
        .map(|SolvabilityAdvice { core, theorem, protocols, .. }| {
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
                    "proof": proof_command(theorem, terms.group, args.signed),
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
            "timing": terms.timing.name(), "faults": terms.faults.name(), "signed": args.signed,
        },
        "problems": problems,
        "rounds_needed": rounds.as_ref().map(|(rounds, _)| rounds),
        "proof": rounds.and_then(|(_, line)| line),
    })
}
