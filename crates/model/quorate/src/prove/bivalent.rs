//! A protocol in an asynchronous network, kept undecided (Fischer, Lynch, Paterson 1985).

use quorate_catalogue::Catalogue;
use quorate_kernel::Timing;

use super::args::AsynchronyArgs;
use crate::ask;
use crate::input::args::{CheckArgs, KeptArgs};
use crate::input::question::{Bounds, Question};
use quorate_cli::failure::Failure;
use quorate_cli::output::OutputArgs;

/// For how many steps a run is kept undecided.
const STEPS: u32 = 30;

/// Does what `check PROTOCOL --timing asynchronous --undecided STEPS` does.
pub(super) fn bivalent(
    catalogue: &Catalogue,
    args: &AsynchronyArgs,
    protocol: &str,
) -> Result<u8, Failure> {
    let output = &args.output;
    let unfit = [
        ("--certificate", output.certificate.is_some()),
        ("--graph", output.graph.is_some()),
        ("--expect", output.expect.is_some()),
        ("--order", args.order),
    ];
    if let Some((word, _)) = unfit.iter().find(|(_, given)| *given) {
        return Err(Failure::usage(format!(
            "{word} is for a proof about all algorithms, and here is the run of one: leave out \
             {word} or {protocol}"
        )));
    }
    let question = CheckArgs {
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
        bounds: Bounds { undecided: Some(args.undecided.unwrap_or(STEPS)), ..Bounds::default() },
        threads: None,
        memory: output.memory.clone(),
        kept: KeptArgs::default(),
        output: OutputArgs {
            format: output.format,
            svg: output.svg.clone(),
            html: None,
            trace: None,
            quiet: output.quiet,
            verbose: output.verbose,
        },
    };
    ask::check(catalogue, &question)?.finish()
}
