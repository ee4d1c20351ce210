//! Decides which command lines are forwarded to the programs `quorate-test` and `quorate-store`,
//! or to the Python package.

use std::ffi::OsString;
use std::fs::File;
use std::io::BufReader;
use std::path::Path;

use quorate_catalogue::Catalogue;
use quorate_cli::executables::{Executable, PYTHON, STORE, TEST};
use quorate_cli::file_io::InputFileFormat;
use quorate_protocols::log::STORE_PROTOCOLS;
use quorate_trace::Header;

/// The options that name an output file. The existing content of such a file must not affect which
/// program handles the command line.
const OUTPUT_OPTIONS: [&str; 4] = ["--certificate", "--html", "--svg", "--trace"];

/// Returns the program to which these arguments are forwarded, if any. `replay`, `up` and
/// `grade` are shared: whatever needs the code of a protocol in Rust is handled here. `catalogue`
/// is called only for `up`.
pub(crate) fn sibling_for(
    args: &[OsString],
    catalogue: impl FnOnce() -> Catalogue,
    is_exercise: fn(&str) -> bool,
) -> Option<&'static Executable> {
    let (command, rest) = args.split_first()?;
    let inputs =
        args.iter().zip(rest).filter(|(before, _)| !OUTPUT_OPTIONS.iter().any(|it| before == it));
    let has = |kind| inputs.clone().any(|(_, arg)| InputFileFormat::of(arg.as_ref()) == kind);
    match command.to_str()? {
        "help" => sibling_for(rest.get(..1)?, catalogue, is_exercise),
        "replay" if has(InputFileFormat::Drive) => Some(&TEST),
        "run" | "check" | "sweep" | "explain" if rest.iter().any(is_python) => Some(&PYTHON),
        "replay" if inputs.clone().any(|(_, arg)| is_python_trace(arg)) => Some(&PYTHON),
        "grade" => {
            let is_assignment = |arg: &str| arg.ends_with(".toml") && !is_exercise(arg);
            let is_for_python = |arg| is_python(arg) || arg.to_str().is_some_and(is_assignment);
            rest.iter().any(is_for_python).then_some(&PYTHON)
        }
        "up" => is_store(rest, &catalogue()).then_some(&STORE),
        command => {
            [&TEST, &STORE, &PYTHON].into_iter().find(|sibling| sibling.has_command(command))
        }
    }
}

/// Returns true if an argument has the form `FILE.py` or `FILE.py:CLASS`.
fn is_python(arg: &OsString) -> bool {
    arg.to_str().is_some_and(|arg| arg.ends_with(".py") || arg.contains(".py:"))
}

/// Returns true if `path` is the trace of a protocol in a Python file.
fn is_python_trace(path: &OsString) -> bool {
    let header = || {
        let file = Path::new(path).is_file().then(|| File::open(path).ok())??;
        let lines = serde_json::Deserializer::from_reader(BufReader::new(file));
        lines.into_iter::<Header>().next()?.ok()
    };
    header().is_some_and(|header| is_python(&header.protocol.into()))
}

/// Returns true if the arguments of `up` name a protocol that drives the key-value store, or no
/// protocol at all.
fn is_store(args: &[OsString], catalogue: &Catalogue) -> bool {
    let mut names = args.iter().filter_map(|arg| arg.to_str());
    match names.clone().find(|name| catalogue.find(name).is_some()) {
        Some(protocol) => STORE_PROTOCOLS.contains(&protocol),
        // Handle a misspelt protocol name here, where the closest match can be suggested.
        None => names.next().is_none_or(|first| first.starts_with('-')),
    }
}

/// Returns the error for a command that needs a disabled Cargo feature.
#[cfg(not(all(feature = "hosts", feature = "sockets")))]
pub(crate) fn missing_feature(
    what: &str,
    feature: &str,
) -> quorate_cli::command_error::CommandError {
    quorate_cli::command_error::CommandError::usage(format!(
        "{what} needs the feature `{feature}` of the crate quorate. In Quorate's repository, run: \
         cargo install --path {} --features {feature}",
        quorate_cli::executables::QUORATE.folder
    ))
}
