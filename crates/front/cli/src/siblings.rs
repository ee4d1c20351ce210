//! Decides which commands go to the programs `quorate-test` and `quorate-store`, or to the Python
//! package. Those have other options, so this program cannot parse them first.

use std::ffi::OsString;

use quorate_catalogue::Catalogue;
use quorate_protocols::log::STORE_PROTOCOLS;
use quorate_terminal::executables::{Executable, PYTHON, STORE, TEST};
use quorate_terminal::file_io::InputFileFormat;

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
        "grade" => {
            let is_assignment = |arg: &str| arg.ends_with(".toml") && !is_exercise(arg);
            let is_for_python = |arg| is_python(arg) || is_assignment(arg);
            rest.iter().filter_map(|arg| arg.to_str()).any(is_for_python).then_some(&PYTHON)
        }
        "up" => is_store(rest, &catalogue()).then_some(&STORE),
        command => {
            [&TEST, &STORE, &PYTHON].into_iter().find(|sibling| sibling.has_command(command))
        }
    }
}

/// Returns true if a name has the form `FILE.py` or `FILE.py:CLASS`.
pub(crate) fn is_python(name: &str) -> bool {
    name.ends_with(".py") || name.rsplit_once(':').is_some_and(|(file, _)| file.ends_with(".py"))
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
