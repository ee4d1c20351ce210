//! The commands that show the crate `quorate-course`.

pub(crate) mod chapters;
pub(crate) mod errata;
pub(crate) mod exercises;
#[cfg(feature = "lab")]
mod http_server;
#[cfg(feature = "lab")]
pub(crate) mod lab;
#[cfg(feature = "lab")]
mod lab_worker;

use std::fmt::Display;

use clap::Args;
use quorate::Catalogue;
use quorate::question::Keyword;
use quorate_course::explain::hybrid_faults::HybridFaultCounts;
use quorate_course::explain::{advise, catalogue, glossary, museum, scenarios};
use quorate_course::vocabulary::Name;
use quorate_kernel::{Faults, Group, Links, SystemAssumptions, Timing};
use quorate_terminal::command_error::exit;
use quorate_terminal::output::OutputFormat;
use quorate_terminal::output::print;

use crate::completion::ShellCompletionParser;
use crate::failure::Failure;

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    /// List the mutants (known protocol bugs), each with the command that exposes it
    #[arg(long)]
    museum: bool,
    /// List the built-in scenarios: scripted runs that each illustrate one point
    #[arg(long, conflicts_with = "museum")]
    pub(crate) scenarios: bool,
    /// Also print the title, the cost and the source of each protocol
    #[arg(short, long)]
    verbose: bool,
    /// Output format
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    format: OutputFormat,
}

#[derive(Args, Debug)]
pub(crate) struct ExplainArgs {
    /// What to explain [default: list everything that can be explained]
    #[arg(value_parser = ShellCompletionParser(topics), hide_possible_values = true)]
    pub(crate) word: Vec<String>,
}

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

fn topics() -> Vec<&'static str> {
    let terms = glossary::terms().map(|term| &*term.word);
    (ShellCompletionParser::subject().0)().into_iter().chain(terms).collect()
}

/// Looks up the words that follow a command, if there are any.
fn name<'c>(known: &'c Catalogue, words: &[String]) -> Option<Name<'c>> {
    (!words.is_empty()).then(|| Name::new(known, &words.join(" ")))
}

/// Prints one of the two forms of an answer.
fn show(format: OutputFormat, text: &str, json: &dyn Display) -> Result<u8, Failure> {
    match format {
        OutputFormat::Text => print(text)?,
        OutputFormat::Json => print(&format!("{json}\n"))?,
    }
    Ok(exit::AS_EXPECTED)
}

pub(crate) fn list(known: &Catalogue, args: &ListArgs) -> Result<u8, Failure> {
    let (text, json) = match (args.museum, args.scenarios) {
        (true, _) => (museum::list_text(known), museum::list_json(known)),
        (_, true) => (scenarios::list_text(), scenarios::list_json()),
        _ => (catalogue::list_text(known, args.verbose), catalogue::list_json(known)),
    };
    show(args.format, &text, &format_args!("{json:#}"))
}

pub(crate) fn explain(known: &Catalogue, args: &ExplainArgs) -> Result<u8, Failure> {
    print(&match &*args.word {
        [] => catalogue::topics(known),
        words => catalogue::explain(known, &words.join(" "))?,
    })?;
    Ok(exit::AS_EXPECTED)
}

pub(crate) fn advise(known: &Catalogue, args: &AdviseArgs) -> Result<u8, Failure> {
    if let Some(mixture) = HybridFaultCounts::read(&args.faults)? {
        return advise_hybrid(args, mixture);
    }
    let missing = || Failure::usage("say how many processes may be faulty: -f 1");
    let (n, f) = (args.n, args.f.ok_or_else(missing)?);
    if f >= n {
        return Err(Failure::usage(format!(
            "f = {f} of n = {n} processes leaves nobody to agree: take f < n"
        )));
    }
    let faults = Faults::from_word(&args.faults).map_err(Failure::usage)?;
    let timing = Timing::from_word(&args.timing).map_err(Failure::usage)?;
    // Where nothing fails, it does not matter how many could.
    let group = Group { n, f: if faults == Faults::None { 0 } else { f } };
    let links = if timing == Timing::Synchronous { Links::Strong } else { Links::Reliable };
    let terms = SystemAssumptions { group, faults, timing, links, restarts: false };
    let (text, json) = advise::advise(known, terms, args.signed);
    show(args.format, &text, &json)
}

/// Says whether agreement is solvable with several kinds of faults at once.
fn advise_hybrid(args: &AdviseArgs, mixture: HybridFaultCounts) -> Result<u8, Failure> {
    let (n, total) = (args.n, mixture.total());
    if args.f.is_some_and(|f| u32::from(f) != total) {
        return Err(Failure::usage(format!("these are {total} faults: leave out -f")));
    }
    if total >= n.into() {
        return Err(Failure::usage(format!(
            "{total} faults in n = {n} processes leave nobody to agree: take fewer"
        )));
    }
    if args.signed || args.timing != Timing::Synchronous.name() {
        return Err(Failure::usage(
            "faults of several kinds are known for synchronous rounds without signatures only",
        ));
    }
    show(args.format, &mixture.text(n), &mixture.json(n))
}
