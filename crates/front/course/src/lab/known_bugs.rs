//! What the museum knows of the changed rules that the lab offers.

use quorate::{Catalogue, Experiment, Question};

use crate::explain::museum::{self, Exhibit};

/// Returns true if the menu of a rule has this mutant: if a counterexample to it is at hand. The
/// museum knows nothing of a user's protocol, whose mutants are all offered.
pub(super) fn is_offered(catalogue: &Catalogue, protocol: &str, mutant: &str) -> bool {
    let exhibits = museum::exhibits_in(catalogue, protocol, mutant);
    exhibits.is_empty() || exhibits.iter().any(|exhibit| exhibit.quick_violation().is_some())
}

/// Returns the museum's question for a counterexample to the mutant of an experiment. It names its
/// group, which may be another, and its one requirement. A requirement that was asked is preferred.
pub(super) fn counterexample(catalogue: &Catalogue, asked: &Experiment) -> Option<Question> {
    let mutant = asked.mutant.as_ref()?;
    let mut exhibits = museum::exhibits_in(catalogue, asked.descriptor.name, &mutant.id);
    let required = &asked.question.subject.require;
    exhibits.sort_by_key(|exhibit| !required.iter().any(|name| exhibit.violated() == Some(name)));

    let question = exhibits.iter().find_map(Exhibit::quick_violation)?;
    let group = Experiment::new(catalogue, &question).ok()?.group;
    Some(question.group(group))
}
