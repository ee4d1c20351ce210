//! Entry points of `run`, `check` and `sweep`: each turns its arguments into a report.

use std::io::Write;
use std::path::Path;
use std::time::Instant;

use quorate_catalogue::Catalogue;
use quorate_kernel::Faults;
use quorate_kernel::any::{NO_SUCH_PROCESS, is_no_panic};

use crate::all_sizes::{self, Engines};
use crate::check::rounds::SynchronousRoundsCheck;
use crate::check::search_args::SearchArgs;
use crate::check::{byzantine_adversary, checkpoint, default_bounds, group_sizes};
use crate::engine;
use crate::input::args::{CheckArgs, ReplayArgs, RunArgs, SweepArgs};
use crate::input::experiment::{ExperimentConfig, UnclaimedRequirementPolicy};
use crate::input::option_parsers::read_shard;
use crate::input::question::{Question, SearchBounds};
use crate::input::scenario_file::{self, ScenarioFile};
use crate::report::process_names::ProcessNames;
use crate::report::terminal::present;
use crate::report::{RequirementResult, Verdict, VerificationReport, trace_files};
use crate::run::{self, default_example, point_of_no_return, synchronous_run};
use crate::sweep::SweepOptions;
use quorate_cli::command_error::{CommandError, exit};
use quorate_cli::output::OutputArgs;
use quorate_cli::units::read_bytes;

/// The warning shown when a user's crate builds the simulator and model checker without
/// optimisation.
const UNOPTIMISED: &str = "The engines were built without optimisation, and are about ten times \
    slower. Put `opt-level = 3` below `[profile.dev.package.\"*\"]` in your Cargo.toml.";

/// The note that replaces a scenario file which cannot be written.
const NO_SCENARIO: &str = "A scenario cannot express this run. Save it with --trace run.json.";

/// A command's report, with its output options and its exit code.
#[derive(Debug)]
pub(crate) struct ReportWithOutputOptions {
    pub(crate) report: VerificationReport,
    pub(crate) output: OutputArgs,
    pub(crate) exit_code: u8,
    pub(crate) names: ProcessNames,
}

impl ReportWithOutputOptions {
    fn new(
        catalogue: &Catalogue,
        mut report: VerificationReport,
        output: &OutputArgs,
        experiment: &ExperimentConfig,
    ) -> Result<Self, CommandError> {
        refuse_misaddressed(&report)?;
        mark_masked_by_panic(&mut report);
        let mut output = output.clone();
        let wants_scenario = output.trace.as_deref().is_some_and(trace_files::is_scenario);
        if report.is_timed && (wants_scenario || report.verdict == Verdict::Violated) {
            let require = experiment.question.require.clone();
            let scenario = run::to_scenario::to_scenario(catalogue, &report);
            report.scenario = scenario.map(|scenario| Question { require, ..scenario });
        }
        if wants_scenario && report.is_timed && report.scenario.is_none() && report.trace.is_some()
        {
            output.trace = None;
            report.notes.push(NO_SCENARIO.into());
        }
        if let Some(mutant) = &experiment.mutant {
            let note =
                format!("This protocol has a deliberate error, {}: it {}.", mutant.id, mutant.text);
            report.notes.insert(0, note);
        }
        if experiment.is_user_defined && !quorate_fuzzer::is_optimised() && report.command != "run"
        {
            report.notes.push(UNOPTIMISED.into());
        }
        let (exit_code, names) = (report.exit_code(experiment.expect), ProcessNames::default());
        Ok(Self { report, output, exit_code, names })
    }

    /// Sets the display names of the processes.
    fn named(self, names: &[String]) -> Result<Self, CommandError> {
        Ok(Self { names: ProcessNames::new(names)?, ..self })
    }

    /// Writes the output files, prints the report and returns the exit code.
    pub(crate) fn finish(&self) -> Result<u8, CommandError> {
        present(&self.report, &self.output, &self.names)?;
        if self.output.quiet && self.report.notes.iter().any(|note| note == NO_SCENARIO) {
            let _ = writeln!(std::io::stderr(), "{NO_SCENARIO}");
        }
        Ok(self.exit_code)
    }
}

/// Marks as inconclusive the requirements that a panic, or an early stop, may have masked.
///
/// No requirement is evaluated after a panic. Conversely, a search stops once all other
/// requirements are violated, so it may miss a later panic.
fn mark_masked_by_panic(report: &mut VerificationReport) {
    let Some((last, others)) = report.requirements.split_last_mut() else { return };
    if !is_no_panic(last.name) {
        return;
    }
    let is_violated = |line: &RequirementResult| line.verdict == Verdict::Violated;
    if is_violated(last) {
        let failure = last.name.trim_start_matches("no-");
        for line in others.iter_mut().filter(|line| !is_violated(line)) {
            line.verdict = Verdict::Inconclusive;
            line.remark = format!("not judged after the {failure}");
        }
    } else if last.verdict == Verdict::Proved
        && !others.is_empty()
        && others.iter().all(is_violated)
    {
        last.verdict = Verdict::Inconclusive;
        last.remark = "the search ended at the violation".into();
    }
}

/// Returns a usage error if the protocol sent a message to a process outside the group.
fn refuse_misaddressed(report: &VerificationReport) -> Result<(), CommandError> {
    let is_misaddressed = |line: &&RequirementResult| {
        is_no_panic(line.name) && line.because.ends_with(NO_SUCH_PROCESS)
    };
    let Some(line) = report.requirements.iter().find(is_misaddressed) else { return Ok(()) };
    Err(CommandError::usage(format!(
        "in a run of {}, {}: the processes are p0 to p{}",
        report.descriptor.name,
        line.because,
        report.group.n - 1
    )))
}

/// Executes the `run` command: simulates a single run.
pub(crate) fn run(
    catalogue: &Catalogue,
    args: &RunArgs,
) -> Result<ReportWithOutputOptions, CommandError> {
    trace_files::check_outputs(&args.output, &[Path::new(args.question.subject())])?;
    let example = default_example::example(catalogue, &args.question)?;
    let question = example.as_ref().map_or(&args.question, |(question, _)| question);
    let mut experiment = read(catalogue, question)?;
    // A single run is meant to be inspected, so report violations of unclaimed requirements too.
    experiment.extra_requirements = UnclaimedRequirementPolicy::AllClaimed;
    let mut report = run_experiment(&experiment)
        .map_err(|failure| attribute_to_scenario(catalogue, &args.question, failure))?;
    if args.point_of_no_return {
        let rerun = |question: Question| {
            let mut experiment = ExperimentConfig::read_as(catalogue, question, report.is_timed)?;
            experiment.extra_requirements = UnclaimedRequirementPolicy::AllClaimed;
            run_experiment(&experiment)
        };
        // Only a scenario records the delay of each message.
        let scenario = run::to_scenario::to_scenario(catalogue, &report);
        let question = scenario.map_or_else(
            || resolve_scenario(catalogue, question).map(|(_, question)| question),
            Ok,
        )?;
        report.point_of_no_return =
            point_of_no_return::find_point_of_no_return(&question, &report, &rerun)?;
    }
    report.notes.extend(example.map(|(_, note)| note));
    ReportWithOutputOptions::new(catalogue, report, &args.output, &experiment)?.named(&args.names)
}

/// Executes the `replay` command: repeats a saved run.
pub(crate) fn replay(
    catalogue: &Catalogue,
    args: &ReplayArgs,
) -> Result<ReportWithOutputOptions, CommandError> {
    trace_files::check_outputs(&args.output, &[&args.file])?;
    let (report, output) = (run::replay::replay(catalogue, args)?, args.output.clone());
    Ok(ReportWithOutputOptions {
        report,
        output,
        exit_code: exit::AS_EXPECTED,
        names: ProcessNames::default(),
    })
}

/// Simulates one run of a configured protocol, in timed message passing or in synchronous rounds.
pub(crate) fn run_experiment(
    experiment: &ExperimentConfig,
) -> Result<VerificationReport, CommandError> {
    match experiment.timed {
        Some(_) => engine::network_runner::run(experiment),
        None => synchronous_run::run(experiment),
    }
}

/// Lists the events that are enabled at point `at` of a run, as text.
pub(crate) fn next_events(
    catalogue: &Catalogue,
    args: &RunArgs,
    at: &str,
) -> Result<String, CommandError> {
    let example = default_example::example(catalogue, &args.question)?;
    let question = example.as_ref().map_or(&args.question, |(question, _)| question);
    let experiment = read(catalogue, question)?;
    run::pending_events::list_pending(&experiment, at, args.output.format)
}

/// Executes the `check` command: model-checks all runs within the bounds.
pub(crate) fn check(
    catalogue: &Catalogue,
    args: &CheckArgs,
) -> Result<ReportWithOutputOptions, CommandError> {
    let subject = Path::new(args.question.subject());
    let mut files: Vec<&Path> = args.files.files().chain([subject]).collect();
    for (_, path) in all_sizes::files(&args.files) {
        trace_files::check_output(path, &files)?;
        files.push(path);
    }
    trace_files::check_outputs(&args.output, &files)?;
    if let Some(path) = &args.files.checkpoint {
        trace_files::check_output(path, &[subject])?;
    }
    if args.threads == Some(0) {
        return Err(CommandError::usage(
            "a search needs at least one thread: take --threads 1 or more",
        ));
    }
    // The bounds may come from a scenario too.
    let search = Question { search: args.bounds.clone(), ..Question::default() };
    let question = args.question.overlay(&search);
    let bounds = resolve_scenario(catalogue, &question)?.1.search;
    let args = &CheckArgs { question, bounds, ..args.clone() };
    if args.bounds.all_sizes || args.bounds.weakest_bound {
        return check_all_sizes(catalogue, args);
    }
    if let Some((option, _)) = all_sizes::files(&args.files).next() {
        return Err(CommandError::usage(format!("{option} is about a proof: add --all-sizes")));
    }
    let (mut report, experiment) = check_one_size(catalogue, args)?;
    if matches!(report.verdict, Verdict::Proved | Verdict::NoViolation) {
        report.notes.extend(all_sizes::remark(&experiment));
    }
    ReportWithOutputOptions::new(catalogue, report, &args.output, &experiment)?.named(&args.names)
}

/// Proves a protocol for all sizes, or checks the smallest size at which that fails.
fn check_all_sizes(
    catalogue: &Catalogue,
    args: &CheckArgs,
) -> Result<ReportWithOutputOptions, CommandError> {
    let check = &|question: Question| {
        let (threads, memory) = (args.threads, args.memory.clone());
        Ok(check_one_size(catalogue, &CheckArgs { threads, memory, ..CheckArgs::of(&question) })?.0)
    };
    let sweep = &|question: Question| {
        let (runs, threads) =
            (Some(all_sizes::SWEEP_RUNS), engine::rounds_runner::threads(args.threads));
        let options = SweepOptions { runs, threads, minimise: true, ..SweepOptions::default() };
        crate::sweep::sweep(&read(catalogue, &question)?, &options)
    };
    let run = &|question: Question| run_experiment(&read(catalogue, &question)?);
    let experiment = read(catalogue, &args.question)?;
    let report = all_sizes::check(&experiment, &args.files, Engines { check, sweep, run })?;
    ReportWithOutputOptions::new(catalogue, report, &args.output, &experiment)
}

/// Model-checks the runs of one group, or of the groups that a question without a size stands for.
fn check_one_size(
    catalogue: &Catalogue,
    args: &CheckArgs,
) -> Result<(VerificationReport, ExperimentConfig), CommandError> {
    let read = |options: &Question| {
        let mut experiment = read(catalogue, options)?;
        if experiment.extra_requirements == UnclaimedRequirementPolicy::AllClaimed {
            experiment.extra_requirements = UnclaimedRequirementPolicy::ClaimedSafety;
        }
        experiment.requests_first = args.bounds.requests_first && experiment.timed.is_some();
        if experiment.is_outside_bound() {
            // In message passing, the remaining requirements of the problem get a separate search.
            experiment.extra_requirements = if experiment.timed.is_some() {
                UnclaimedRequirementPolicy::AllClaimed
            } else {
                UnclaimedRequirementPolicy::WholeProblem
            };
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
        return Err(CommandError::usage(text));
    }
    let report = match experiment.timed {
        Some(_) => {
            let given = SearchArgs {
                bounds: &args.bounds,
                started: std::time::Instant::now(),
                threads: engine::rounds_runner::threads(args.threads),
                memory_bytes: read_bytes(&args.memory)?,
                files: &args.files,
                has_default_bounds: false,
                states_max: None,
            };
            default_bounds::check(args, &experiment, &read, &given)
        }
        None => check_rounds(args, &experiment, &read),
    };
    let report =
        report.map_err(|failure| attribute_to_scenario(catalogue, &args.question, failure))?;
    Ok((report, experiment))
}

/// Model-checks a protocol in synchronous rounds, also for neighbouring group sizes.
fn check_rounds(
    args: &CheckArgs,
    experiment: &ExperimentConfig,
    read: &dyn Fn(&Question) -> Result<ExperimentConfig, CommandError>,
) -> Result<VerificationReport, CommandError> {
    byzantine_adversary::refuse_in_rounds(&args.bounds)?;
    checkpoint::refuse_in_rounds(&args.files)?;
    refuse_network_bounds(&args.bounds, experiment)?;
    let memory_bytes = read_bytes(&args.memory)?;
    let until = experiment.budget.map(|budget| Instant::now() + budget);
    let search_group = |experiment: &ExperimentConfig| {
        let (symmetry, threads) = (
            !args.bounds.no_symmetry && experiment.additions().properties.is_empty(),
            engine::rounds_runner::threads(args.threads),
        );
        let is_open = group_sizes::are_unspecified(&args.question, &experiment.descriptor);
        SynchronousRoundsCheck {
            experiment,
            symmetry,
            threads,
            memory_bytes,
            until,
            has_default_bounds: is_open,
        }
        .search()
    };
    let report = search_group(experiment)?;
    group_sizes::check_neighbours(&args.question, report, &|question| {
        search_group(&read(question)?)
    })
}

/// Refuses the search options that a search in rounds cannot apply, unless they have no effect.
fn refuse_network_bounds(
    bounds: &SearchBounds,
    experiment: &ExperimentConfig,
) -> Result<(), CommandError> {
    let (faults, f) = (experiment.faults, experiment.group.f);
    let cuts_crashes = |most| faults != Faults::None && u16::from(most) < f;
    let (reason, option) = if bounds.probabilities.is_some() {
        ("have no scheduler", "--probabilities")
    } else if bounds.max_crashes.is_some_and(cuts_crashes) {
        ("bound the crashes by -f alone", "--max-crashes")
    } else if bounds.max_lies.is_some() && faults == Faults::Byzantine {
        ("bound the traitors by -f, and not their lies", "--max-lies")
    } else if bounds.max_restarts > Some(0) {
        ("have no restarts", "--max-restarts")
    } else {
        return Ok(());
    };
    Err(CommandError::usage(format!(
        "synchronous rounds {reason}: leave out {option}, or search a network with --timing \
         asynchronous"
    )))
}

/// Executes the `sweep` command: simulates many seeded runs.
pub(crate) fn sweep(
    catalogue: &Catalogue,
    args: &SweepArgs,
) -> Result<ReportWithOutputOptions, CommandError> {
    trace_files::check_outputs(&args.output, &[Path::new(args.question.subject())])?;
    let orders = SweepOptions {
        runs: args.runs,
        threads: engine::rounds_runner::threads(args.threads),
        keep_going: args.keep_going,
        check_determinism: args.check_determinism,
        shard: args.shard.as_deref().map_or(Ok((1, 1)), read_shard)?,
        results: args.results.clone(),
        merge: args.merge.clone(),
        minimise: !args.no_minimise,
        ..SweepOptions::default()
    };
    if args.threads == Some(0) || args.runs == Some(0) {
        return Err(CommandError::usage("a sweep needs at least one run and one thread"));
    }
    let mut experiment = read_as(catalogue, &args.question, true)?;
    if experiment.is_outside_bound() {
        experiment.extra_requirements = UnclaimedRequirementPolicy::WholeProblem;
    }
    let report = crate::sweep::sweep(&experiment, &orders);
    let mut report =
        report.map_err(|failure| attribute_to_scenario(catalogue, &args.question, failure))?;
    let mut output = args.output.clone();
    if report.trace.is_some() {
        match output.trace.as_ref().filter(|file| trace_files::can_be_replayed(file)) {
            Some(file) => report.this_run = Some(format!("quorate replay {}", file.display())),
            None => report.notes.push("To replay this run, save it with --trace FILE.".into()),
        }
    } else {
        // There is no single run to draw or save.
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
    if let (Some(path), Some(swept)) = (&args.plot, &report.sweep_summary) {
        let picture = quorate_diagram::plot::histogram_svg(&swept.distributions());
        trace_files::write(path, picture.as_bytes())?;
        report.notes.push(format!("wrote {}", path.display()));
    }
    ReportWithOutputOptions::new(catalogue, report, &output, &experiment)
}

/// Resolves the user's options, and any scenario file that they name, into a validated protocol
/// configuration and fault model.
pub(crate) fn read(
    catalogue: &Catalogue,
    question: &Question,
) -> Result<ExperimentConfig, CommandError> {
    read_as(catalogue, question, false)
}

/// Resolves the user's options into a validated protocol configuration and fault model. `in_time`
/// forces timed message passing.
fn read_as(
    catalogue: &Catalogue,
    given: &Question,
    in_time: bool,
) -> Result<ExperimentConfig, CommandError> {
    let (alone, question) = resolve_scenario(catalogue, given)?;
    ExperimentConfig::read_as(catalogue, question, in_time).map_err(|failure| {
        // Attribute the error to the scenario file if it also occurs without the command-line
        // options.
        let Some((scenario, question)) = alone else { return failure };
        match ExperimentConfig::read_as(catalogue, question, in_time) {
            Err(failure) => scenario.locate_error(failure),
            Ok(_) => failure,
        }
    })
}

/// Looks up the scenario (a saved set of options) that `given` names. Returns it with its own
/// options, if there is one, and those options overridden by `given`.
fn resolve_scenario(
    catalogue: &Catalogue,
    given: &Question,
) -> Result<(Option<(ScenarioFile, Question)>, Question), CommandError> {
    let Some(scenario) = scenario_file::find(catalogue, given.subject())? else {
        return Ok((None, given.clone()));
    };
    let alone = scenario.read()?;
    let both = alone.overlay(given);
    Ok((Some((scenario, alone)), both))
}

/// Attributes a usage error to the scenario file if no other option was given.
fn attribute_to_scenario(
    catalogue: &Catalogue,
    args: &Question,
    failure: CommandError,
) -> CommandError {
    match scenario_file::find(catalogue, args.subject()) {
        Ok(Some(scenario)) if args.sets_only(&[]) && failure.code == exit::USAGE => {
            scenario.locate_error(failure)
        }
        _ => failure,
    }
}
