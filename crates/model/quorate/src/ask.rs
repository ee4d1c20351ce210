//! `run`, `check` and `sweep`: from the words of a question to its answer.

use std::path::Path;
use std::time::Instant;

use quorate_catalogue::Catalogue;
use quorate_kernel::any::{NO_PANIC, NO_SUCH_PROCESS};

use crate::check::given::Given;
use crate::check::rounds::Check;
use crate::check::{kept, liars, sizes, unbounded};
use crate::engine;
use crate::input::args::{CheckArgs, RunArgs, SweepArgs};
use crate::input::experiment::{Beside, Experiment};
use crate::input::question::{Expect, Question};
use crate::input::reading::read_shard;
use crate::input::scenario::{self, Scenario};
use crate::report::terminal::present;
use crate::report::{Judgment, Report, Verdict, files};
use crate::run::{self, first, single, turning};
use crate::sweep::Orders;
use quorate_cli::failure::{Failure, exit};
use quorate_cli::output::OutputArgs;
use quorate_cli::units::read_bytes;

/// The note for a user's crate in which Cargo has not optimised the engines.
const UNOPTIMISED: &str = "The engines were built without optimisation, and are about ten times \
    slower. Put `opt-level = 3` below `[profile.dev.package.\"*\"]` in your Cargo.toml.";

/// A report, and where it is to go.
pub(crate) struct Asked {
    pub(crate) report: Report,
    output: OutputArgs,
    expect: Option<Expect>,
}

impl Asked {
    fn new(
        catalogue: &Catalogue,
        mut report: Report,
        output: &OutputArgs,
        experiment: &Experiment,
    ) -> Result<Self, Failure> {
        refuse_misaddressed(&report)?;
        leave_panics_open(&mut report);
        let mut output = output.clone();
        let asked = output.trace.as_deref().is_some_and(files::is_scenario);
        if report.in_time && (asked || report.verdict == Verdict::Violated) {
            report.scenario = run::scenario::scenario(catalogue, &report);
        }
        if asked && report.in_time && report.scenario.is_none() && report.trace.is_some() {
            output.trace = None;
            let note = "A scenario has no words for this run. Save it with --trace run.json.";
            report.notes.push(note.into());
        }
        if let Some(piece) = &experiment.mutant {
            let note =
                format!("This protocol has a deliberate error, {}: it {}.", piece.id, piece.text);
            report.notes.insert(0, note);
        }
        let is_unoptimised = cfg!(debug_assertions) && env!("QUORATE_OPT_LEVEL") == "0";
        if experiment.is_own && is_unoptimised && report.command != "run" {
            report.notes.push(UNOPTIMISED.into());
        }
        Ok(Self { report, output, expect: experiment.expect })
    }

    /// Writes and prints the report; the code to exit with.
    pub(crate) fn finish(&self) -> Result<u8, Failure> {
        present(&self.report, &self.output)?;
        Ok(self.report.exit_code(self.expect))
    }
}

/// A search ends once every other requirement is violated, so a later panic is not ruled out.
fn leave_panics_open(report: &mut Report) {
    let Some((last, others)) = report.requirements.split_last_mut() else { return };
    let has_ended = !others.is_empty() && others.iter().all(|it| it.verdict == Verdict::Violated);
    if has_ended && last.name == NO_PANIC && last.verdict == Verdict::Proved {
        last.verdict = Verdict::Inconclusive;
        last.remark = "the search ended at the violation".into();
    }
}

/// A message to a process outside the group is a mistake in the protocol's code, and no run.
fn refuse_misaddressed(report: &Report) -> Result<(), Failure> {
    let is_it = |line: &&Judgment| line.name == NO_PANIC && line.because.ends_with(NO_SUCH_PROCESS);
    let Some(line) = report.requirements.iter().find(is_it) else { return Ok(()) };
    Err(Failure::usage(format!(
        "in a run of {}, {}: the processes are p0 to p{}",
        report.card.name,
        line.because,
        report.group.n - 1
    )))
}

/// Makes one run.
pub(crate) fn run(catalogue: &Catalogue, args: &RunArgs) -> Result<Asked, Failure> {
    files::check_outputs(&args.output, &[Path::new(args.question.subject())])?;
    let example = first::example(catalogue, &args.question)?;
    let words = example.as_ref().map_or(&args.question, |(words, _)| words);
    let mut experiment = read(catalogue, words)?;
    // One run is there to be looked at: whatever goes wrong in it is told.
    experiment.beside = Beside::Everything;
    let mut report =
        made(&experiment).map_err(|failure| blamed(catalogue, &args.question, failure))?;
    if args.point_of_no_return {
        let again = |words: Question| {
            let mut experiment = Experiment::read_as(catalogue, words, report.in_time)?;
            experiment.beside = Beside::Everything;
            made(&experiment)
        };
        // Only a scenario names the time that each message took.
        let scenario = run::scenario::scenario(catalogue, &report);
        let words = scenario.map_or_else(|| said(catalogue, words).map(|(_, words)| words), Ok)?;
        report.turning = turning::turning(&words, &report, &again)?;
    }
    report.notes.extend(example.map(|(_, note)| note));
    Asked::new(catalogue, report, &args.output, &experiment)
}

/// Makes the run of an experiment.
pub(crate) fn made(experiment: &Experiment) -> Result<Report, Failure> {
    match experiment.timed {
        Some(_) => engine::network::run(experiment),
        None => single::run(experiment),
    }
}

/// The events that can come next in a run, as text.
pub(crate) fn next(catalogue: &Catalogue, args: &RunArgs, at: &str) -> Result<String, Failure> {
    let example = first::example(catalogue, &args.question)?;
    let words = example.as_ref().map_or(&args.question, |(words, _)| words);
    let experiment = read(catalogue, words)?;
    run::next::next(&experiment, at, args.output.format)
}

/// Searches every run.
pub(crate) fn check(catalogue: &Catalogue, args: &CheckArgs) -> Result<Asked, Failure> {
    let subject = Path::new(args.question.subject());
    let files: Vec<&Path> = args.kept.files().chain([subject]).collect();
    files::check_outputs(&args.output, &files)?;
    if let Some(path) = &args.kept.checkpoint {
        files::check_output(path, &[subject])?;
    }
    if args.threads == Some(0) {
        return Err(Failure::usage("a search needs at least one thread: take --threads 1 or more"));
    }
    // The bounds may come from a scenario too.
    let search = Question { search: args.bounds.clone(), ..Question::default() };
    let question = args.question.overlay(&search);
    let bounds = said(catalogue, &question)?.1.search;
    let args = &CheckArgs { question, bounds, ..args.clone() };
    let read = |words: &Question| {
        let mut experiment = read(catalogue, words)?;
        if experiment.beside == Beside::Everything {
            experiment.beside = Beside::Safety;
        }
        experiment.is_asked_at_start = args.bounds.requests_first && experiment.timed.is_some();
        if experiment.is_outside_bound() {
            // On a network the rest of the problem is a search of its own.
            experiment.beside =
                if experiment.timed.is_some() { Beside::Everything } else { Beside::Problem };
        }
        if let Some(timed) =
            experiment.timed.as_mut().filter(|_| args.bounds.max_restarts > Some(0))
        {
            timed.conditions.restarts = true;
        }
        Ok(experiment)
    };
    let experiment = read(&args.question)?;
    let (named, most) = (experiment.traitors.len(), experiment.group.f);
    if named > most.into() {
        let text = format!("{named} named as faulty, and at most {most} may be (raise -f)");
        return Err(Failure::usage(text));
    }
    let report = match experiment.timed {
        Some(_) => {
            let given = Given {
                bounds: &args.bounds,
                started: std::time::Instant::now(),
                threads: engine::rounds::threads(args.threads),
                memory_bytes: read_bytes(&args.memory)?,
                kept: &args.kept,
                is_narrow: false,
                states_max: None,
            };
            unbounded::check(args, &experiment, &read, &given)
        }
        None => in_rounds(args, &experiment, &read),
    };
    let report = report.map_err(|failure| blamed(catalogue, &args.question, failure))?;
    Asked::new(catalogue, report, &args.output, &experiment)
}

/// Searches every run in rounds.
fn in_rounds(
    args: &CheckArgs,
    experiment: &Experiment,
    read: &dyn Fn(&Question) -> Result<Experiment, Failure>,
) -> Result<Report, Failure> {
    liars::refuse_in_rounds(&args.bounds)?;
    kept::refuse_in_rounds(&args.kept)?;
    if args.bounds.odds.is_some() {
        return Err(Failure::usage(
            "synchronous rounds have no scheduler: leave out --odds, or search a network with \
             --timing asynchronous",
        ));
    }
    let memory_bytes = read_bytes(&args.memory)?;
    let until = experiment.budget.map(|budget| Instant::now() + budget);
    let ask = |experiment: &Experiment| {
        let (symmetry, threads) = (
            !args.bounds.no_symmetry && experiment.additions().properties.is_empty(),
            engine::rounds::threads(args.threads),
        );
        let is_open = sizes::are_open(&args.question, &experiment.card);
        Check { experiment, symmetry, threads, memory_bytes, until, is_open }.search()
    };
    let report = ask(experiment)?;
    sizes::ask_neighbours(&args.question, report, &|words| ask(&read(words)?))
}

/// Makes many runs.
pub(crate) fn sweep(catalogue: &Catalogue, args: &SweepArgs) -> Result<Asked, Failure> {
    files::check_outputs(&args.output, &[Path::new(args.question.subject())])?;
    let orders = Orders {
        runs: args.runs,
        threads: engine::rounds::threads(args.threads),
        keep_going: args.keep_going,
        audited: args.audit,
        shard: args.shard.as_deref().map_or(Ok((1, 1)), read_shard)?,
        results: args.results.clone(),
        merge: args.merge.clone(),
        minimise: !args.as_drawn,
        ..Orders::default()
    };
    if args.threads == Some(0) || args.runs == Some(0) {
        return Err(Failure::usage("a sweep needs at least one run and one thread"));
    }
    let mut experiment = read_as(catalogue, &args.question, true)?;
    if experiment.is_outside_bound() {
        experiment.beside = Beside::Problem;
    }
    let report = crate::sweep::sweep(&experiment, &orders);
    let mut report = report.map_err(|failure| blamed(catalogue, &args.question, failure))?;
    let mut output = args.output.clone();
    if report.trace.is_some() {
        match output.trace.as_ref().filter(|file| files::can_be_replayed(file)) {
            Some(file) => report.this_run = Some(format!("quorate replay {}", file.display())),
            None => report.notes.push("To replay this run, save it with --trace FILE.".into()),
        }
    } else {
        // There is no one run to draw or to keep.
        let wanted = [&mut output.trace, &mut output.svg, &mut output.html];
        let left: Vec<String> = wanted
            .into_iter()
            .filter_map(|path| path.take().map(|path| path.display().to_string()))
            .collect();
        if !left.is_empty() {
            let why =
                if report.primary.is_some() { "the run is too long" } else { "no run failed" };
            report.notes.push(format!("Not written, since {why}: {}.", left.join(", ")));
        }
    }
    if let (Some(path), Some(swept)) = (&args.plot, &report.swept) {
        let picture = quorate_diagram::plot::histogram_svg(&swept.distributions());
        files::write(path, picture.as_bytes())?;
        report.notes.push(format!("wrote {}", path.display()));
    }
    Asked::new(catalogue, report, &output, &experiment)
}

/// Reads the experiment that a command is about.
pub(crate) fn read(catalogue: &Catalogue, question: &Question) -> Result<Experiment, Failure> {
    read_as(catalogue, question, false)
}

/// Reads the experiment that a command is about; one in time, if that is wanted.
fn read_as(catalogue: &Catalogue, given: &Question, in_time: bool) -> Result<Experiment, Failure> {
    let (alone, question) = said(catalogue, given)?;
    Experiment::read_as(catalogue, question, in_time).map_err(|failure| {
        // The file is to blame for what is wrong without the options too.
        let Some((scenario, question)) = alone else { return failure };
        match Experiment::read_as(catalogue, question, in_time) {
            Err(failure) => scenario.blamed(failure),
            Ok(_) => failure,
        }
    })
}

/// The scenario that a question names with what that asks alone, and the two questions together.
fn said(
    catalogue: &Catalogue,
    given: &Question,
) -> Result<(Option<(Scenario, Question)>, Question), Failure> {
    let Some(scenario) = scenario::find(catalogue, given.subject())? else {
        return Ok((None, given.clone()));
    };
    let alone = scenario.read()?;
    let both = alone.overlay(given);
    Ok((Some((scenario, alone)), both))
}

/// A failure of an experiment that a file alone describes is one of the file.
fn blamed(catalogue: &Catalogue, args: &Question, failure: Failure) -> Failure {
    match scenario::find(catalogue, args.subject()) {
        Ok(Some(scenario)) if args.says_only(&[]) && failure.code == exit::USAGE => {
            scenario.blamed(failure)
        }
        _ => failure,
    }
}
