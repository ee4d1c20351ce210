//! The `prove` command: decides whether any algorithm solves agreement in a model, and produces a
//! checkable certificate of impossibility or solvability.

pub(crate) mod args;
mod certificate_files;
mod commands;
mod covering_argument;
mod loss_patterns;
mod picture;
mod report;
mod svg_output;

use quorate::Question;
use quorate_catalogue::Catalogue;
use quorate_course::vocabulary::Name;
use quorate_kernel::Timing;
use quorate_terminal::output::OutputArgs;
use serde_json::json;

use self::args::{AsynchronyArgs, ProofOutputArgs, Theorem};
use crate::commands::answer_from;
use crate::failure::Failure;
use crate::interpreter::Protocols;
use crate::question_args::with_keys;
pub(crate) use args::ProveArgs;

/// Executes the `prove` command and returns its exit code.
pub(crate) fn prove(protocols: Protocols<'_>, args: &ProveArgs) -> Result<u8, Failure> {
    let catalogue = &protocols.catalogue;
    match &args.theorem {
        Theorem::Rounds(args) => commands::rounds(args),
        Theorem::Traitors(args) => match &args.protocol {
            Some(protocol) => covering_argument::covering(catalogue, args, protocol),
            None => commands::traitors(args),
        },
        Theorem::TwoArmies(args) => commands::two_armies(args),
        Theorem::Asynchrony(args) => match &args.protocol {
            Some(protocol) => bivalent_run(catalogue, args, protocol),
            None => commands::asynchrony(args),
        },
        Theorem::Verify(args) => certificate_files::verify(protocols, args),
        Theorem::Unknown(words) => {
            let words = words.iter().map(String::as_str).take_while(|it| !it.starts_with('-'));
            Err(Name::new(catalogue, &Vec::from_iter(words).join(" ")).for_prove().into())
        }
    }
}

/// Shows a run of `protocol` that stays bivalent (Fischer, Lynch, Paterson 1985).
fn bivalent_run(
    catalogue: &Catalogue,
    args: &AsynchronyArgs,
    protocol: &str,
) -> Result<u8, Failure> {
    let AsynchronyArgs { n, f, inputs, set, undecided, .. } = args;
    let ProofOutputArgs { budget, memory, format, svg, quiet, verbose, .. } = args.output.clone();
    let keys = json!({
        "n": n, "f": f, "inputs": inputs, "set": set, "undecided": undecided,
        "budget": budget, "memory": memory,
    });
    let question =
        with_keys(Question::open(catalogue, protocol)?, keys)?.timing(Timing::Asynchronous);
    let output = OutputArgs { format, svg, quiet, verbose, ..OutputArgs::default() };
    answer_from(catalogue, question, &output)
}
