//! Decides which commands go to the programs `quorate-test` and `quorate-store`, or to the Python
//! package. Those have other options, so this program cannot parse them first.

use std::ffi::OsString;

use quorate_course::exercise::files::is_homework_in_python;
use quorate_terminal::executables::{Executable, PYTHON, STORE, TEST};
use quorate_terminal::file_io::InputFileFormat;

/// The options that name an output file. The existing content of such a file must not affect which
/// program handles the command line.
const OUTPUT_OPTIONS: [&str; 4] = ["--certificate", "--html", "--svg", "--trace"];

/// Returns the program to which these arguments are forwarded, if any. `replay` and `grade` are
/// shared: whatever needs the code of a protocol in Rust is handled here.
pub(crate) fn sibling_for(
    args: &[OsString],
    is_exercise: fn(&str) -> bool,
) -> Option<&'static Executable> {
    let (command, rest) = args.split_first()?;
    let inputs =
        args.iter().zip(rest).filter(|(before, _)| !OUTPUT_OPTIONS.iter().any(|it| before == it));
    let has = |kind| inputs.clone().any(|(_, arg)| InputFileFormat::of(arg.as_ref()) == kind);
    match command.to_str()? {
        "help" => sibling_for(rest.get(..1)?, is_exercise),
        "replay" if has(InputFileFormat::Drive) => Some(&TEST),
        "grade" => is_homework_in_python(rest, is_exercise).then_some(&PYTHON),
        // `up` starts its processes with these hidden commands of the running program.
        "node" | "traitor" => Some(&STORE),
        command => {
            [&TEST, &STORE, &PYTHON].into_iter().find(|sibling| sibling.has_command(command))
        }
    }
}

/// Returns true if a name has the form `FILE.py` or `FILE.py:CLASS`, also with `.PY`.
pub(crate) fn is_python(name: &str) -> bool {
    let is_source = |file: &str| file.to_ascii_lowercase().ends_with(".py");
    is_source(name) || name.rsplit_once(':').is_some_and(|(file, _)| is_source(file))
}
