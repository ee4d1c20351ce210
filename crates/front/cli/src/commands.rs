//! The commands that ask a question: `run`, `check`, `sweep` and `replay`.

use std::path::PathBuf;

use clap::Args;
use quorate::engine::Pending;
use quorate::script::read_ticks;
use quorate::verdict::Note;
use quorate::{Adapter, Catalogue, Experiment, Method, Question, Verdict};
use quorate_terminal::command_error::exit;
use quorate_terminal::file_io::check_outputs;
use quorate_terminal::output::{HEADING as OUTPUT, OutputArgs, OutputFormat, print};
use quorate_terminal::text::{TICKS_PER_MS, ms_text, quoted};
use serde_json::{Value as Json, json};

use crate::failure::Failure;
use crate::interpreter::{Noted, Protocols, without_notes};
use crate::progress;
use crate::question_args::QuestionArgs;
use crate::report::Answer;
use crate::siblings::is_python;
use crate::trace_files::{check_files, read_trace, unfit};

#[derive(Args, Debug)]
pub(crate) struct AskArgs {
    #[command(flatten)]
    pub(crate) question: QuestionArgs,
    /// Take a library: the command of its adapter
    ///
    /// It takes the place of the protocol. The adapter is described in docs/implementers.md.
    #[arg(long, value_name = "COMMAND", help_heading = "Question", value_parser = adapter)]
    node: Option<Adapter>,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

#[derive(Args, Debug)]
pub(crate) struct RunArgs {
    #[command(flatten)]
    pub(crate) ask: AskArgs,
    /// List the events pending at this time, each with the option that schedules it first: 5ms
    #[arg(long, value_name = "TIME", help_heading = OUTPUT, value_parser = read_ticks)]
    next: Option<u64>,
    /// Find the last point at which the run could still have avoided the violation
    ///
    /// The run is compared with runs that have no faults after that point.
    #[arg(long, help_heading = OUTPUT, conflicts_with_all = ["next", "node"])]
    point_of_no_return: bool,
}

/// The options of the `replay` command, which repeats a saved run.
#[derive(Args, Debug)]
pub(crate) struct ReplayArgs {
    /// A trace that `--trace` wrote
    pub(crate) file: PathBuf,
    /// The protocol in Python [default: the file that the trace names]
    #[arg(value_name = "FILE.py")]
    pub(crate) python: Option<String>,
    /// The adapter of a library, also of another version than the trace has
    #[arg(long, value_name = "COMMAND", conflicts_with = "python", value_parser = adapter)]
    node: Option<Adapter>,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

/// Splits a command into words, as a shell does.
fn adapter(command: &str) -> Result<Adapter, &'static str> {
    let words = shlex::split(command).filter(|words| !words.is_empty());
    words.map(Adapter::command).ok_or("name a program, and close all quotes")
}

impl AskArgs {
    fn ask(&self, protocols: &mut Protocols<'_>, question: &Question) -> Noted {
        shown(question, &self.output, || match &self.node {
            Some(adapter) => without_notes(adapter.ask(question)),
            None => protocols.ask(question),
        })
    }
}

/// Asks a question, once it is clear that its answer can be shown and overwrites no input.
pub(crate) fn answer(
    catalogue: &Catalogue,
    question: &Question,
    output: &OutputArgs,
) -> Result<Verdict, Failure> {
    shown(question, output, || Ok(quorate::ask(catalogue, question)?))
}

fn shown<T>(
    question: &Question,
    output: &OutputArgs,
    ask: impl FnOnce() -> Result<T, Failure>,
) -> Result<T, Failure> {
    check_files(question, output)?;
    if question.files.checkpoint.is_some() {
        progress::stop_on_signal()?;
    }
    progress::shown(ask)
}

pub(crate) fn ask(
    mut protocols: Protocols<'_>,
    method: Method,
    args: &AskArgs,
) -> Result<u8, Failure> {
    let question = args.question.question(&protocols.catalogue, method)?;
    let (verdict, notes) = args.ask(&mut protocols, &question)?;
    let mut answer = Answer::new(&verdict);
    answer.notes = notes;
    answer.present(&args.output)
}

pub(crate) fn run(mut protocols: Protocols<'_>, args: &RunArgs) -> Result<u8, Failure> {
    let AskArgs { question, node, output } = &args.ask;
    let question = question.question(&protocols.catalogue, Method::Run)?;
    if let Some(at) = args.next {
        if node.is_some() || question.subject.protocol.as_deref().is_some_and(is_python) {
            return Err(Failure::usage("--next is for protocols in Rust: see the events with -v"));
        }
        let pending = Experiment::new(&protocols.catalogue, &question)?.pending(at)?;
        print(&pending_text(&pending, at, output.format))?;
        return Ok(exit::AS_EXPECTED);
    }
    let (verdict, notes) = args.ask.ask(&mut protocols, &question)?;
    let mut answer = Answer::new(&verdict);
    answer.notes = notes;
    if args.point_of_no_return {
        answer.find_point_of_no_return()?;
    }
    answer.present(output)
}

pub(crate) fn replay(mut protocols: Protocols<'_>, args: &ReplayArgs) -> Result<u8, Failure> {
    check_outputs(&args.output, &[&args.file])?;
    if let Some(other) = args.python.as_ref().filter(|file| !is_python(file)) {
        return Err(Failure::usage(format!("replay takes one trace, and {other} is no FILE.py")));
    }
    let trace = read_trace(&args.file)?;
    let name = &trace.header.protocol;
    let replayed = match &args.node {
        Some(adapter) => without_notes(adapter.replay(&trace)),
        None => match protocols.load(args.python.as_ref().unwrap_or(name), name)? {
            Some(python) => python.replay(&protocols.catalogue, &trace),
            None => without_notes(quorate::replay(&protocols.catalogue, &trace)),
        },
    };
    let (verdict, notes) = replayed.map_err(|why| unfit(&args.file, why))?;
    let mut answer = Answer::new(&verdict);
    answer.notes = notes;
    if let Some(command) = &verdict.asked.question.node {
        let file = quoted(&args.file.to_string_lossy());
        answer.reproduce = format!("quorate replay {file} --node {}", quoted(command));
    }
    // A run that has only followed the trace is a new one, with the exit code of its verdict.
    let is_new = verdict.notes.iter().any(|note| matches!(note, Note::Followed { .. }));
    answer.present(&args.output).map(|code| if is_new { code } else { exit::AS_EXPECTED })
}

fn pending_text(all: &[Pending], at: u64, format: OutputFormat) -> String {
    let ms = |ticks: u64| ticks as f64 / TICKS_PER_MS as f64;
    let width = all.iter().map(|one| one.text.chars().count()).max().unwrap_or(0);
    let all = all
        .iter()
        .map(|it| (&it.text, format!("--{}", it.event.kind()), it.event.to_string(), ms(it.due)));
    if format == OutputFormat::Json {
        let next: Json = all
            .map(|(text, option, value, due)| {
                json!({"text": text,
            "option": option, "value": value, "due": due})
            })
            .collect();
        return format!(
            "{}\n",
            json!({"schema": "quorate/next", "version": 1, "at": ms(at), "next": next})
        );
    }
    let lines: String = all
        .map(|(text, option, value, _)| format!("  {text:<width$}  {option} {}\n", quoted(&value)))
        .collect();
    match lines.is_empty() {
        true => format!("No event is pending after {}.\n", ms_text(at)),
        false => format!(
            "Pending after {}, with the option that schedules each first:\n{lines}",
            ms_text(at)
        ),
    }
}
