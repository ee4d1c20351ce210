//! The commands that ask a question: `run`, `check`, `sweep` and `replay`.

use std::path::PathBuf;

use clap::Args;
use quorate::verdict::Note;
use quorate::{Adapter, Catalogue, Method, Question, Verdict};
use quorate_terminal::command_error::exit;
use quorate_terminal::file_io::check_outputs;
use quorate_terminal::output::OutputArgs;
use quorate_terminal::text::quoted;

use crate::failure::Failure;
use crate::interpreter::{Noted, Protocols, without_notes};
use crate::progress;
use crate::question_args::QuestionArgs;
use crate::report::Answer;
use crate::siblings::is_python;
use crate::trace_files::{check_files, holds_lines, read_trace, unfit};

#[derive(Args, Debug)]
pub(crate) struct AskArgs {
    #[command(flatten)]
    pub(crate) question: QuestionArgs,
    /// Check a library: the command of its adapter
    ///
    /// It takes the place of the protocol. docs/how-to/write-an-adapter.md shows how to write an
    /// adapter.
    #[arg(long, value_name = "COMMAND", help_heading = "What to check", value_parser = adapter)]
    node: Option<Adapter>,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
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
        if self.node.is_none() && self.output.trace.as_deref().is_some_and(holds_lines) {
            return Err(Failure::usage(
                "only the run of a library can be saved as .lines: add --node, or end the name of \
                 the trace in .jsonl",
            ));
        }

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
    progress::shown(output.quiet, ask)
}

pub(crate) fn ask(
    mut protocols: Protocols<'_>,
    method: Method,
    args: &AskArgs,
) -> Result<u8, Failure> {
    let question = args.question.question(&protocols.catalogue, method)?;
    if method != Method::Run && !question.is_about_all_sizes() {
        progress::stop_on_signal(question.files.checkpoint.is_some())?;
    }
    let (verdict, notes) = args.ask(&mut protocols, &question)?;
    let mut answer = Answer::new(&verdict);
    answer.notes = notes;
    answer.present(&args.output)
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
