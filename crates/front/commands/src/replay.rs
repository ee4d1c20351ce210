//! The command `replay`, which repeats a saved run. If it cannot, it shows the run as it was saved.

use std::path::PathBuf;

use clap::Args;
use quorate::Adapter;
use quorate::trace::Trace;
use quorate::verdict::Note;
use quorate_terminal::command_error::exit;
use quorate_terminal::file_io::check_outputs;
use quorate_terminal::output::{OutputArgs, OutputFormat, colour, print};
use quorate_terminal::text::quoted;

use crate::commands::{NodeCommand, node_command};
use crate::failure::Failure;
use crate::interpreter::{Noted, Protocols, without_notes};
use crate::report::{Answer, saved_run};
use crate::siblings::is_python;
use crate::trace_files::read_trace;

/// The options of the `replay` command, which repeats a saved run.
#[derive(Args, Debug)]
pub(crate) struct ReplayArgs {
    /// A trace that `--trace` wrote
    pub(crate) file: PathBuf,
    /// The protocol in Python [default: the file that the trace names]
    #[arg(value_name = "FILE.py")]
    pub(crate) python: Option<String>,
    /// The adapter of a library, also of another version than the trace has
    #[arg(long, value_name = "COMMAND", conflicts_with = "python", value_parser = node_command)]
    node: Option<NodeCommand>,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

pub(crate) fn replay(mut protocols: Protocols<'_>, args: &ReplayArgs) -> Result<u8, Failure> {
    let output = &args.output;
    let mut inputs = Vec::from_iter(args.node.iter().flat_map(NodeCommand::files));
    inputs.push(&args.file);
    check_outputs(output, &inputs)?;
    if let Some(other) = args.python.as_ref().filter(|file| !is_python(file)) {
        return Err(Failure::usage(format!("replay takes one trace, and {other} is no FILE.py")));
    }

    let trace = read_trace(&args.file)?;
    let (verdict, notes) = match repeat(&mut protocols, args, &trace) {
        Ok(repeated) => repeated,
        Err(why) => {
            if output.format == OutputFormat::Text && !output.quiet {
                print(&saved_run::text(&trace, colour(), output.verbose))?;
            }
            return Err(saved_run::write(&protocols.catalogue, &args.file, &trace, output, why));
        }
    };

    let mut answer = Answer::new(&verdict);
    answer.notes = notes;
    if let Some(command) = &verdict.asked.question.node {
        let file = quoted(&args.file.to_string_lossy());
        answer.reproduce = format!("quorate replay {file} --node {}", quoted(command));
    }
    // A run that has only followed the trace is a new one, with the exit code of its verdict.
    let is_new = verdict.notes.iter().any(|note| matches!(note, Note::Followed { .. }));
    answer.present(output).map(|code| if is_new { code } else { exit::AS_EXPECTED })
}

fn repeat(protocols: &mut Protocols<'_>, args: &ReplayArgs, trace: &Trace) -> Noted {
    if let Some(node) = &args.node {
        return without_notes(Adapter::command(&node.words).replay(trace));
    }

    let name = &trace.header.protocol;
    let python = match &args.python {
        Some(file) => protocols.load(file, name, None)?,
        None => protocols.load(name, name, Some(&args.file))?,
    };
    match python {
        Some(python) => python.replay(&protocols.catalogue, trace),
        None => without_notes(quorate::replay(&protocols.catalogue, trace)),
    }
}
