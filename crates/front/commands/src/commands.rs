//! The commands that ask a question: `run`, `check` and `sweep`.

use std::path::Path;

use clap::Args;
use quorate::internal::Resources;
use quorate::{Adapter, Catalogue, Method, Question};
use quorate_terminal::command_error::exit;
use quorate_terminal::output::OutputArgs;

use crate::failure::Failure;
use crate::interpreter::{Noted, Protocols, without_notes};
use crate::question_args::QuestionArgs;
use crate::report::Answer;
use crate::trace_files::{check_files, holds_lines};
use crate::{limits, progress};

#[derive(Args, Debug)]
pub(crate) struct AskArgs {
    #[command(flatten)]
    pub(crate) question: QuestionArgs,
    /// Check a library: the command of its adapter
    ///
    /// It takes the place of the protocol. docs/how-to/write-an-adapter.md shows how to write an
    /// adapter.
    #[arg(long, value_name = "COMMAND", value_parser = node_command)]
    #[arg(help_heading = "What to check")]
    node: Option<NodeCommand>,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

/// The command that starts the adapter of a library.
#[derive(Clone, Debug)]
pub(crate) struct NodeCommand {
    pub(crate) words: Vec<String>,
}

impl NodeCommand {
    /// Returns the files that the command names, also as in `--config=FILE`.
    pub(crate) fn files(&self) -> impl Iterator<Item = &Path> {
        let values = self.words.iter().filter_map(|word| Some(word.split_once('=')?.1));
        let names = self.words.iter().map(String::as_str).chain(values);
        names.map(Path::new).filter(|path| path.is_file())
    }
}

/// Splits a command into words, as a shell does.
pub(crate) fn node_command(command: &str) -> Result<NodeCommand, &'static str> {
    let words = shlex::split(command).filter(|words| !words.is_empty());
    words.map(|words| NodeCommand { words }).ok_or("name a program, and close all quotes")
}

pub(crate) fn ask(
    mut protocols: Protocols<'_>,
    method: Method,
    args: &AskArgs,
) -> Result<u8, Failure> {
    // The budget counts from here, although a scenario may be the first to state it.
    let started = args.question.start_budget()?;
    let read = || args.question.question(&protocols.catalogue, method);
    let question = limits::within(&started, "the question was not read", read)?;
    let question = Question { started: Some(started), ..question };

    if args.node.is_none() && args.output.trace.as_deref().is_some_and(holds_lines) {
        return Err(Failure::usage(
            "only the run of a library can be saved as .lines: add --node, or end the name of the \
             trace in .jsonl",
        ));
    }
    if method != Method::Run && !question.is_about_all_sizes() {
        progress::stop_on_signal(question.files.checkpoint.is_some())?;
    }

    let inputs = Vec::from_iter(args.node.iter().flat_map(NodeCommand::files));
    answer(question, &args.output, &inputs, |question| match &args.node {
        Some(node) => without_notes(Adapter::command(&node.words).ask(question)),
        None => protocols.ask(question),
    })
}

/// Answers a question about a protocol of the catalogue, and returns the exit code.
pub(crate) fn answer_from(
    catalogue: &Catalogue,
    question: Question,
    output: &OutputArgs,
) -> Result<u8, Failure> {
    answer(question, output, &[], |question| without_notes(quorate::ask(catalogue, question)))
}

/// Asks a question, once it is clear that its answer overwrites no input, and shows that answer.
/// Returns the exit code.
pub(crate) fn answer(
    mut question: Question,
    output: &OutputArgs,
    inputs: &[&Path],
    ask: impl FnOnce(&Question) -> Noted,
) -> Result<u8, Failure> {
    let resources = question.start();
    check_files(&question, output, inputs)?;
    let work = || progress::shown(output.quiet, || ask(&question));
    let (verdict, notes) = limits::within(&resources, "the work has not ended", work)?;

    let mut answer = Answer::new(&verdict);
    answer.notes = notes;
    let wants_files = [&output.svg, &output.html, &output.trace, &question.files.plot];
    present(&answer, output, wants_files.iter().any(|file| file.is_some()), &resources)
}

/// Shows an answer. If its run cannot be drawn within the budget, it shows only the verdict.
fn present(
    answer: &Answer<'_>,
    output: &OutputArgs,
    wants_files: bool,
    resources: &Resources,
) -> Result<u8, Failure> {
    let only_verdict = |resource| {
        let shown = answer.brief(output.format).present();
        let code = shown.unwrap_or(exit::FILE);
        if wants_files {
            let unfinished = limits::report("no file was written", resource);
            return if code == exit::AS_EXPECTED { unfinished } else { code };
        }
        limits::report("the run was not drawn", resource);
        code
    };
    limits::within_or(resources, only_verdict, || answer.render(output))?.present()
}
