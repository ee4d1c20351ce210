//! The `errata` command.

use std::time::{Duration, Instant};

use clap::{ArgGroup, Args};
use quorate::internal::Resources;
use quorate::verdict::{Line, Topic};
use quorate::{Catalogue, Outcome, Verdict};
use quorate_course::errata::{Case, Comparison, Erratum, errata};
use quorate_diagram::TextOptions;
use quorate_report::wrapped_line;
use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::file_io::check_outputs;
use quorate_terminal::output::print;
use quorate_terminal::output::{OutputArgs, OutputFormat, colour, coloured};
use quorate_trace::text::{hanging, wrapped};
use quorate_trace::text::{plural, read_time};
use serde_json::{Value as Json, json};

use crate::completion::ShellCompletionParser;
use crate::failure::Failure;
use crate::report::picture;
use crate::trace_files::write_outputs;
use crate::{limits, progress};

/// The options of the `errata` command, which reproduces errors in published protocols.
#[derive(Args, Debug)]
#[command(group = ArgGroup::new("of-one").args(["svg", "html", "trace",
    "quiet"]).multiple(true).requires("name"))]
pub(crate) struct ErrataArgs {
    /// The published bug to show [default: list all]
    #[arg(value_parser = ShellCompletionParser(|| errata().map(|one| &*one.name).collect()))]
    #[arg(hide_possible_values = true)]
    name: Option<String>,
    /// The case to show, if the bug has several incorrect rules [default: the first]
    #[arg(long, value_name = "NAME", requires = "name")]
    mutant: Option<String>,
    /// Reproduce all bugs, and print them as a table in Markdown
    #[arg(long, conflicts_with_all = ["name", "svg", "html", "trace", "quiet"])]
    all: bool,
    /// Stop after this time, such as 20s or 5m [default: 60s for each check]
    #[arg(long, value_name = "TIME", value_parser = read_time)]
    budget: Option<Duration>,
    #[command(flatten)]
    output: OutputArgs,
}

/// The beginning of docs/reference/published-bugs.md.
const HEAD: &str = "# Published bugs

These bugs were found in published agreement protocols, and Quorate reproduces each of them.
`quorate errata NAME` describes a bug, shows its shortest counterexample, and then checks the
repaired protocol. This page is the output of `quorate errata --all`.

The length of a counterexample is its number of steps. A step is a request, a message delivery, a
timeout, a crash or a restart. For a liveness violation, steps are counted up to the last fault.
`check` finds a shortest counterexample, whereas `sweep` minimises a random run, so a shorter one
may exist. Sources count steps differently, and few give a length. Each check is given one minute,
so *no violation* means that none was found in that many states or runs, and is not a proof.

| bug | wrong rule | check | breaks | searched | length | in the source | repaired | searched |
| - | - | - | - | -: | -: | - | - | -: |
";

/// The time for a check, unless the command has a budget.
const CHECK_TIME: Duration = Duration::from_secs(60);

/// Checks the published and the repaired protocol, each with half of the time that is left.
fn compare(
    catalogue: &Catalogue,
    case: &'static Case,
    resources: &Resources,
) -> quorate::Result<Comparison> {
    let left = resources.deadline().map(|end| end.saturating_duration_since(Instant::now()));
    let work = || Comparison::new(catalogue, case, left.map_or(CHECK_TIME, |left| left / 2));
    limits::within(resources, "the checks have not ended", work)
}

/// Lists the errors, shows one, or reproduces them all.
pub(crate) fn command(catalogue: &Catalogue, args: &ErrataArgs) -> Result<u8, Failure> {
    let output = &args.output;
    let Some(name) = &args.name else {
        return if args.all { run_all(catalogue, args) } else { list(output.format) };
    };
    let erratum = Erratum::find(name)?;
    let case = erratum.case(args.mutant.as_deref())?;
    check_outputs(output, &[])?;
    let resources = limits::start(args.budget, None);
    let both = progress::shown(output.quiet, || compare(catalogue, case, &resources))?;
    write_outputs(&both.published, output, &resources)?;
    super::show(output.format, &text(erratum, &both, output), &both.json(erratum))?;
    Ok(match both.is_as_expected() {
        true => exit::AS_EXPECTED,
        false if both.has_timed_out() => exit::INCONCLUSIVE,
        false => exit::NOT_AS_EXPECTED,
    })
}

fn list(format: OutputFormat) -> Result<u8, Failure> {
    let width = errata().map(|one| one.name.len()).max().unwrap_or(0);
    let mut out = String::new();
    for one @ Erratum { name, title, year, found, cases, .. } in errata() {
        let breaks = format!("breaks {} in {}", one.breaks().join(", "), cases[0].length);
        let found = format!("found by {}", found.trim_end_matches('.'));
        let [breaks, found] = [breaks, found].map(|text| wrapped(&text, "    "));
        out += &format!("{name:<width$}  {title} ({year})\n{breaks}\n{found}\n");
    }
    out += "\n`quorate errata NAME` describes a bug and shows its run.\n";
    let all = Json::from_iter(errata().map(Erratum::json));
    super::show(format, &out, &json!({"schema": "quorate/errata", "version": 1, "errata": all}))
}

/// Gives the verdict, the flaw, the run and the repair. The rest of the story is for `-v`.
fn text(erratum: &Erratum, both: &Comparison, output: &OutputArgs) -> String {
    let Erratum { title, year, published, flaw, repair, found, note, .. } = erratum;
    let [mut out, repaired] = [&both.published, &both.repaired].map(|verdict| {
        let word = coloured(verdict.leading_outcome().word(), verdict.leading_outcome(), colour());
        let is_detail =
            |line: &Line| !output.verbose && matches!(line.topic, Topic::Broken | Topic::Faults);
        let lines =
            verdict.lines().into_iter().filter(|line| line.is_essential && !is_detail(line));
        lines.fold(word + &verdict.headline() + "\n", |text, line| {
            text + &wrapped_line(&line) + "\n"
        })
    });
    let part = |label: &str, text: &str| match text {
        "" => String::new(),
        _ => hanging(&format!("{label:<11}"), text) + "\n",
    };
    if both.is_livelock() {
        out +=
            "  Nothing progresses while this schedule lasts, and it can go on in the same way.\n";
    } else if !both.is_as_expected() && !both.has_timed_out() {
        out += "  This is not what the entry says. Please report it.\n";
    }
    if output.quiet {
        return format!("{out}as repaired, {repaired}");
    }
    let more = if output.verbose { "" } else { "; -v has sources and caveats" };
    out += &format!("{title} ({year}{more})\n");
    out.extend(output.verbose.then(|| part("published", published)));
    out += &(part("flaw", flaw) + &part("repair", repair));
    let [command, repaired_command] = both.case.commands();
    if output.verbose {
        let length = format!("{}, found in {}", both.length(), effort(&both.published));
        out.extend([
            part("found by", found),
            part("note", note),
            part("sources", &erratum.sources.join("; ")),
            part("length", &length),
            part("in source", &both.case.in_source),
            format!("repaired   {repaired_command}\n"),
        ]);
    }
    let options = TextOptions { colour: colour(), framed: false, ..TextOptions::default() };
    let picture = picture(&both.published, &options, output.verbose).unwrap_or_default();
    out += &format!("\n{}\n\nas repaired, {repaired}", picture.trim_matches('\n'));
    let others =
        erratum.cases.iter().map(|case| &*case.name).filter(|name| *name != both.case.name);
    out += &part("--mutant", &Vec::from_iter(others).join(", "));
    format!("{out}reproduce: {command}\n")
}

/// Says how many states or runs were examined, and in what time.
fn effort(verdict: &Verdict) -> String {
    let statistics = &verdict.statistics;
    let count = match statistics.search.as_ref().map(|search| (search.runs, search.states)) {
        Some((Some(runs), _)) => plural(runs, "run"),
        Some((None, states)) => plural(states.into(), "state"),
        None => plural(statistics.runs.max(1).into(), "run"),
    };
    format!("{count} in {:.1} s", statistics.seconds)
}

/// Checks every incorrect rule of every published error, and prints each row of the table as soon
/// as it is ready.
fn run_all(catalogue: &Catalogue, args: &ErrataArgs) -> Result<u8, Failure> {
    let (format, resources) = (args.output.format, limits::start(args.budget, None));
    if format == OutputFormat::Text {
        print(HEAD)?;
    }
    let (mut entries, mut wrong): (Vec<Json>, Vec<String>) = (Vec::new(), Vec::new());
    for erratum in errata() {
        for case in &erratum.cases {
            let comparison = compare(catalogue, case, &resources)?;
            if !comparison.is_as_expected() || comparison.length() != case.length {
                wrong.push(format!("{} {}", erratum.name, case.name));
            }
            match format {
                OutputFormat::Text => print(&row(erratum, &comparison))?,
                OutputFormat::Json => entries.push(comparison.json(erratum)),
            }
        }
    }
    if format == OutputFormat::Json {
        let all = json!({"schema": "quorate/errata-runs", "version": 1, "cases": entries});
        print(&format!("{all}\n"))?;
    }
    if wrong.is_empty() {
        return Ok(exit::AS_EXPECTED);
    }
    let wrong = wrong.join(", ");
    Err(CommandError {
        code: exit::NOT_AS_EXPECTED,
        text: format!("not as the entries say: {wrong}"),
    }
    .into())
}

fn row(erratum: &Erratum, comparison: &Comparison) -> String {
    let repaired = match comparison.repaired.outcome {
        Outcome::Proved => "proved",
        Outcome::Violated => "**breaks**",
        _ => "no violation",
    };
    format!(
        "| {} | {} | `{}` | {} | {} | {} | {} | {repaired} | {} |\n",
        erratum.name,
        comparison.case.name,
        comparison.case.commands()[0].replace('|', "\\|"),
        comparison.case.requirement(),
        effort(&comparison.published),
        comparison.length(),
        comparison.case.in_source,
        effort(&comparison.repaired),
    )
}
