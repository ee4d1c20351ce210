//! How traitors lie in a search on a network, and what a verdict says of it.

use quorate_checker::network::Scope;
use quorate_kernel::{Faults, Value};

use crate::input::experiment::Experiment;
use crate::input::question::{Bounds, Lying};
use quorate_cli::failure::Failure;

/// The number of copies of the honest process a traitor is.
const COPIES: u8 = 2;

/// True if twins are asked for.
pub(crate) fn are_twins(bounds: &Bounds) -> bool {
    bounds.liar == Some(Lying::Twins)
}

/// Sets how traitors lie: as twins if that is asked for, or if they `must_twin` for want of other
/// lies. Returns the values that their copies may be given.
///
/// # Errors
/// If that cannot be asked together with the rest.
pub(crate) fn set(
    scope: &mut Scope,
    bounds: &Bounds,
    experiment: &Experiment,
    must_twin: bool,
) -> Result<Vec<Value>, Failure> {
    if !must_twin && !are_twins(bounds) {
        return Ok(Vec::new());
    }
    if experiment.faults != Faults::Byzantine {
        return Err(Failure::usage(
            "--liar twins needs a traitor: add --faults byzantine, or leave out --liar",
        ));
    }
    if scope.lies.is_some() {
        return Err(Failure::usage(
            "the lies of twins are not counted: leave out --max-lies, or use --liar words",
        ));
    }
    if scope.crashes > 0 || scope.flips > 0 || bounds.undecided.is_some() {
        return Err(Failure::usage(
            "twins are searched without other faults: leave out --max-crashes, --max-restarts, \
             --max-flips and --undecided, or use --liar words",
        ));
    }
    scope.copies = COPIES;
    Ok(experiment.domain.values().collect())
}

/// Twins are copies of a process on a network.
pub(crate) fn refuse_in_rounds(bounds: &Bounds) -> Result<(), Failure> {
    match are_twins(bounds) {
        false => Ok(()),
        true => Err(Failure::usage(
            "a search in synchronous rounds tries every lie and has no twins: leave out --liar, \
             or search a network with --timing asynchronous or partial",
        )),
    }
}

/// How traitors lie, as a bound of the search.
pub(crate) fn bound(scope: &Scope) -> String {
    match (scope.copies, scope.lies) {
        (0, None) => "any number of lies".into(),
        (0, Some(1)) => "1 lie".into(),
        (0, Some(lies)) => format!("{lies} lies"),
        (copies, _) => format!("each traitor is {copies} copies of the honest process (twins)"),
    }
}

/// Against whom something is proved, where that is not everybody.
pub(crate) fn against(scope: &Scope) -> &'static str {
    if scope.copies > 0 { ", against twins" } else { "" }
}

/// What twins leave out.
pub(crate) fn note(scope: &Scope) -> Option<String> {
    (scope.copies > 0).then(|| {
        "Twins say only what a correct process could say after what it may have heard. Another \
         lie may still break a requirement: `--liar words` tries them all."
            .into()
    })
}

/// The note on a protocol that declares no lies in the function `place`.
pub(crate) fn undeclared_note(place: &str, is_signed: bool) -> String {
    let instead = match is_signed {
        true => "Traitors said only what they could sign as honest processes",
        false => "Traitors said what honest processes say in a sample of runs, with any value",
    };
    format!("The protocol declares no lies. {instead}. For a proof, list all lies in `{place}`.")
}
