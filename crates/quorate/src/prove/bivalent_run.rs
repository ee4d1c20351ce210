//! `prove asynchrony PROTOCOL`: shows a run of the protocol that stays bivalent (Fischer, Lynch,
//! Paterson 1985).

use quorate_catalogue::Catalogue;
use quorate_kernel::Timing;

use super::args::ProveAsynchronyArgs;
use crate::commands;
use crate::input::args::{CheckArgs, SearchFileArgs};
use crate::input::question::{Question, SearchBounds};
use quorate_cli::command_error::CommandError;
use quorate_cli::output::OutputArgs;

/// The default number of steps for which `prove asynchrony PROTOCOL` keeps a run bivalent.
const DEFAULT_STEPS: u32 = 30;

/// Shows a run of `protocol` that stays bivalent, as `check PROTOCOL --timing asynchronous
/// --undecided STEPS` does. Returns the exit code.
pub(super) fn bivalent(
    catalogue: &Catalogue,
    args: &ProveAsynchronyArgs,
    protocol: &str,
) -> Result<u8, CommandError> {
    let output = &args.output;
    let incompatible = [
        ("--certificate", output.certificate.is_some()),
        ("--graph", output.graph.is_some()),
        ("--expect", output.expect.is_some()),
        ("--order", args.order),
    ];
    if let Some((option, _)) = incompatible.iter().find(|(_, given)| *given) {
        return Err(CommandError::usage(format!(
            "{option} is for a proof about all algorithms, and here is the run of one: leave out \
             {option} or {protocol}"
        )));
    }
    let question = CheckArgs {
        names: Vec::new(),
        question: Question {
            protocol: Some(protocol.into()),
            n: args.n.map(i64::from),
            f: args.f.map(i64::from),
            inputs: args.inputs.clone(),
            set: args.set.clone(),
            timing: Some(Timing::Asynchronous),
            budget: Some(output.budget.clone()),
            ..Question::default()
        },
        bounds: SearchBounds {
            undecided: Some(args.undecided.unwrap_or(DEFAULT_STEPS)),
            ..SearchBounds::default()
        },
        threads: None,
        memory: output.memory.clone(),
        files: SearchFileArgs::default(),
        output: OutputArgs {
            format: output.format,
            svg: output.svg.clone(),
            html: None,
            trace: None,
            quiet: output.quiet,
            verbose: output.verbose,
        },
    };
    commands::check(catalogue, &question)?.finish()
}
