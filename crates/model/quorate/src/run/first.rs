//! The run that is shown of a protocol when nothing is said of what fails.

use quorate_catalogue::Catalogue;
use quorate_cli::failure::Failure;

use crate::input::question::Question;
use crate::input::scenario::Scenario;

/// A protocol's example with a note on it, if it has one and the question says nothing of the run.
pub(crate) fn example(
    catalogue: &Catalogue,
    question: &Question,
) -> Result<Option<(Question, String)>, Failure> {
    let text = catalogue.find(question.subject()).and_then(|entry| entry.card.example);
    let Some(text) = text.filter(|_| question.says_only(&["require"])) else { return Ok(None) };
    let example = Scenario::of(&format!("the example of {}", question.subject()), text).parse()?;
    let note = format!(
        "No option says what happens, so this example was shown: {example}. Any option of your own \
         replaces all of these."
    );
    Ok(Some((example.overlay(question).protocol(question.subject()), note)))
}
