//! Selects the Byzantine adversary of a message-passing search (arbitrary messages or Twins) and
//! describes it in the verdict.

use quorate_checker::network::SearchScope;
use quorate_kernel::{Faults, Value};

use crate::input::experiment::ExperimentConfig;
use crate::input::question::{ByzantineAdversary, SearchBounds};
use quorate_cli::command_error::CommandError;

/// The number of honest copies that simulate one Byzantine process under Twins.
const COPIES: u8 = 2;

/// Returns true if `--adversary twins` is selected.
pub(crate) fn are_twins(bounds: &SearchBounds) -> bool {
    bounds.adversary == Some(ByzantineAdversary::Twins)
}

/// Enables the Twins adversary, which runs a Byzantine process as two honest copies, if it is
/// requested or if `must_twin` because the protocol declares no Byzantine messages. Returns the
/// inputs that the copies may be given, or none if Twins is not used.
///
/// # Errors
/// If Twins cannot be combined with the other options.
pub(crate) fn configure_twins(
    scope: &mut SearchScope,
    bounds: &SearchBounds,
    experiment: &ExperimentConfig,
    must_twin: bool,
) -> Result<Vec<Value>, CommandError> {
    if !must_twin && !are_twins(bounds) {
        return Ok(Vec::new());
    }
    if experiment.faults != Faults::Byzantine {
        return Err(CommandError::usage(
            "--adversary twins needs a traitor: add --faults byzantine, or leave out --adversary",
        ));
    }
    if scope.lies.is_some() {
        return Err(CommandError::usage(
            "the lies of twins are not counted: leave out --max-lies, or use --adversary messages",
        ));
    }
    if scope.crashes > 0 || scope.flips > 0 || bounds.undecided.is_some() {
        return Err(CommandError::usage(
            "twins are searched without other faults: leave out --max-crashes, --max-restarts, \
             --max-flips and --undecided, or use --adversary messages",
        ));
    }
    scope.twin_copies = COPIES;
    Ok(experiment.domain.values().collect())
}

/// Rejects `--adversary twins` in a search of synchronous rounds, because it needs a
/// message-passing model.
pub(crate) fn refuse_in_rounds(bounds: &SearchBounds) -> Result<(), CommandError> {
    match are_twins(bounds) {
        false => Ok(()),
        true => Err(CommandError::usage(
            "a search in synchronous rounds tries every lie and has no twins: leave out \
             --adversary, or search a network with --timing asynchronous or partial",
        )),
    }
}

/// Describes the Byzantine adversary's power (a number of lies, or Twins) for the report's list of
/// search bounds.
pub(crate) fn describe_bound(scope: &SearchScope) -> String {
    match (scope.twin_copies, scope.lies) {
        (0, None) => "any number of lies".into(),
        (0, Some(1)) => "1 lie".into(),
        (0, Some(lies)) => format!("{lies} lies"),
        (copies, _) => format!("each traitor is {copies} copies of the honest process (twins)"),
    }
}

/// Returns the suffix that qualifies the verdict of a search against Twins. It is empty for any
/// other search.
pub(crate) fn verdict_suffix(scope: &SearchScope) -> &'static str {
    if scope.twin_copies > 0 { ", against twins" } else { "" }
}

/// Returns a note that Twins covers only some Byzantine behaviour, if it is used.
pub(crate) fn twins_note(scope: &SearchScope) -> Option<String> {
    (scope.twin_copies > 0).then(|| {
        "Twins send only messages that a correct process could send. Another lie may still break \
         a requirement: `--adversary messages` tries them all."
            .into()
    })
}

/// Returns the report's note for a protocol that does not list the messages that a Byzantine
/// process may send in the trait method `function`.
pub(crate) fn undeclared_note(function: &str, is_signed: bool) -> String {
    let instead = match is_signed {
        true => "Traitors sent only what they could sign as honest processes",
        false => "Traitors sent what honest processes send in a sample of runs, with any value",
    };
    format!("The protocol declares no lies. {instead}. For a proof, list all lies in `{function}`.")
}
