//! Which command lines are for the programs `quorate-test` and `quorate-store`.

use std::ffi::OsString;

use quorate_catalogue::Catalogue;
use quorate_cli::files::Kind;
use quorate_cli::program::{Program, STORE, TEST};
use quorate_protocols::log::STORES;

/// The options that name a file to write. What an earlier call has left there decides nothing.
const OUTPUTS: [&str; 4] = ["--certificate", "--html", "--svg", "--trace"];

/// The sibling that takes these arguments, if one does. `judge`, `replay` and `up` are shared: what
/// needs the code of a protocol stays here. `catalogue` is called only for `up`.
pub(crate) fn responsible(
    args: &[OsString],
    catalogue: impl FnOnce() -> Catalogue,
) -> Option<&'static Program> {
    let (command, rest) = args.split_first()?;
    let inputs = args.iter().zip(rest).filter(|(before, _)| !OUTPUTS.iter().any(|it| before == it));
    let has = |kind| inputs.clone().any(|(_, arg)| Kind::of(arg.as_ref()) == kind);
    match command.to_str()? {
        "help" => responsible(rest.get(..1)?, catalogue),
        "judge" if has(Kind::Trace) => None,
        "replay" if has(Kind::Drive) => Some(&TEST),
        "up" => is_store(rest, &catalogue()).then_some(&STORE),
        command => [&TEST, &STORE].into_iter().find(|sibling| sibling.has(command)),
    }
}

/// True if the arguments of `up` name a protocol of the store, or none at all.
fn is_store(args: &[OsString], catalogue: &Catalogue) -> bool {
    let mut words = args.iter().filter_map(|arg| arg.to_str());
    match words.clone().find(|word| catalogue.find(word).is_some()) {
        Some(protocol) => STORES.contains(&protocol),
        // A misspelt name stays here, where the nearest one is known.
        None => words.next().is_none_or(|first| first.starts_with('-')),
    }
}

/// The error for something that this build lacks.
#[cfg(not(all(feature = "hosts", feature = "sockets")))]
pub(crate) fn missing_feature(what: &str, feature: &str) -> quorate_cli::failure::Failure {
    quorate_cli::failure::Failure::usage(format!(
        "{what} needs the feature `{feature}` of the crate quorate. In Quorate's repository, run: \
         cargo install --path {} --features {feature}",
        quorate_cli::program::QUORATE.folder
    ))
}
