//! The `prove` command: decides whether any algorithm solves agreement in a model, and produces a
//! checkable certificate of impossibility or solvability.

pub(crate) mod args;
mod bivalent_run;
mod certificate_files;
mod commands;
mod covering_argument;
mod loss_patterns;
mod picture;
mod report;
mod svg_output;

pub(crate) use args::ProveArgs;
use quorate_catalogue::Catalogue;

use args::ProveSubcommand;
use quorate_cli::command_error::CommandError;

/// Executes the `prove` command and returns its exit code.
pub(crate) fn prove(catalogue: &Catalogue, args: &ProveArgs) -> Result<u8, CommandError> {
    match &args.theorem {
        ProveSubcommand::Rounds(args) => commands::rounds(args),
        ProveSubcommand::Traitors(args) => match &args.protocol {
            Some(protocol) => covering_argument::covering(catalogue, args, protocol),
            None => commands::traitors(args),
        },
        ProveSubcommand::TwoArmies(args) => commands::two_armies(args),
        ProveSubcommand::Asynchrony(args) => match &args.protocol {
            Some(protocol) => bivalent_run::bivalent(catalogue, args, protocol),
            None => commands::asynchrony(args),
        },
        ProveSubcommand::Verify(args) => certificate_files::verify(catalogue, args),
    }
}
