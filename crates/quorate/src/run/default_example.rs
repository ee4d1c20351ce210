//! Selects a protocol's example scenario when `run` is given no options.

use quorate_catalogue::Catalogue;
use quorate_cli::command_error::CommandError;

use crate::input::question::Question;
use crate::input::scenario_file::ScenarioFile;

/// Returns the options of the protocol's example run and a note on them, if it has an example and
/// the user set nothing but `--require`, `--expect` and `--budget`.
pub(crate) fn example(
    catalogue: &Catalogue,
    question: &Question,
) -> Result<Option<(Question, String)>, CommandError> {
    let text = catalogue.find(question.subject()).and_then(|entry| entry.descriptor.example);
    let Some(text) = text.filter(|_| question.sets_only(&["require"])) else { return Ok(None) };
    let example =
        ScenarioFile::of(&format!("the example of {}", question.subject()), text).parse()?;
    let note = format!(
        "No option says what happens, so this example was shown: {example}. Any option of your own \
         replaces all of these."
    );
    Ok(Some((example.overlay(question).protocol(question.subject()), note)))
}
