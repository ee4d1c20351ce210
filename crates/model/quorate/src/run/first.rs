//! The run that is shown of a protocol when nothing is said of what fails.

use quorate_catalogue::Catalogue;
use quorate_protocols::Example;

use crate::input::args::{ExperimentArgs, RunArgs, read_options};
use quorate_cli::failure::Failure;
use quorate_cli::text::quoted;

/// The words of a protocol's example, if it has one and its user says nothing of the run.
pub(crate) fn example(
    catalogue: &Catalogue,
    args: &ExperimentArgs,
) -> Result<Option<(ExperimentArgs, Example)>, Failure> {
    let with = |all: ExperimentArgs| {
        let ExperimentArgs { subject, require, expect, budget, .. } = args.clone();
        ExperimentArgs { subject, require, expect, budget, ..all }
    };
    if *args != with(ExperimentArgs::default()) {
        return Ok(None);
    }
    let Some(example) = catalogue.find(&args.subject).and_then(|entry| entry.card.example) else {
        return Ok(None);
    };
    let line = ["run", &args.subject].into_iter().chain(example.options.iter().copied());
    match read_options::<RunArgs>(line) {
        Ok(run) => Ok(Some((with(run.experiment), example))),
        Err(_) => Err(Failure::internal(format!("the example of {} cannot be read", args.subject))),
    }
}

/// What is said of a run that nobody asked for in particular.
pub(crate) fn note(example: &Example) -> String {
    let options: Vec<String> = example.options.iter().map(|word| quoted(word)).collect();
    format!(
        "No option says what happens, so this example was shown: {}. Any option of your own \
         replaces all of these.",
        options.join(" ")
    )
}
