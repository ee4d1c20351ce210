//! Shows a trace whose run cannot be repeated, for example because its protocol has changed.
//!
//! A trace is data, so all that is drawn from it alone still works. Its verdict is only a claim.

use std::path::Path;

use quorate::internal::script_of;
use quorate::question::LIBRARY_PREFIX;
use quorate::{Catalogue, Outcome};
use quorate_diagram::TextOptions;
use quorate_files::has_ending;
use quorate_terminal::file_io;
use quorate_terminal::output::OutputArgs;
use quorate_trace::Trace;

use crate::failure::Failure;
use crate::trace_files::{encoded, holds_lines, pictures};

fn is_of_library(trace: &Trace) -> bool {
    trace.header.protocol.starts_with(LIBRARY_PREFIX)
}

/// Draws the run for a terminal: all of it, or what leads to its violation.
pub fn text(trace: &Trace, colour: bool, is_whole: bool) -> String {
    let options = TextOptions { colour, ..TextOptions::default() };
    let mut requirements = trace.footer.requirements.iter();
    let picture = match requirements.find(|judged| judged.verdict == Outcome::Violated) {
        _ if is_of_library(trace) => {
            quorate_diagram::listing(trace, options.width, usize::MAX, is_whole)
        }
        _ if is_whole => {
            quorate_diagram::text(trace, &options) + "\n" + &quorate_diagram::table(trace, &options)
        }
        Some(violated) => quorate_diagram::counterexample(trace, &violated.name, &options),
        None => quorate_diagram::overview(trace, &options),
    };
    format!("The run as it was saved:\n\n{}\n\n", picture.trim_matches('\n'))
}

/// Writes the files that `output` asks for, of the trace from `path`. Returns the error which says
/// `why` its run could not be repeated, and what has become of those files.
pub fn write(
    catalogue: &Catalogue,
    path: &Path,
    trace: &Trace,
    output: &OutputArgs,
    why: Failure,
) -> Failure {
    let mut files = Vec::from_iter(
        pictures(trace, is_of_library(trace), output)
            .into_iter()
            .map(|(to, bytes)| (to, Ok(bytes))),
    );
    files.extend(output.trace.as_deref().map(|to| (to.into(), converted(catalogue, trace, to))));

    let mut text = format!("{}: the run could not be repeated: {}", path.display(), why.0);
    for (to, bytes) in files {
        text += &match bytes.and_then(|bytes| Ok(file_io::write(&to, &bytes)?)) {
            Ok(()) => format!("\nwrote {} from the saved run", to.display()),
            Err(failure) => format!("\ndid not write {}: {}", to.display(), failure.0),
        };
    }
    Failure::file(text)
}

fn converted(catalogue: &Catalogue, trace: &Trace, to: &Path) -> Result<Vec<u8>, Failure> {
    if has_ending(to, ".toml") {
        Ok(script_of(catalogue, trace)?.to_toml().into_bytes())
    } else if holds_lines(to) {
        Err(Failure::file("it would need the answers of the adapter"))
    } else {
        encoded(to, trace)
    }
}
