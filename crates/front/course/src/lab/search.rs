//! Chooses the search behind "Break it", and the changed rules that the lab offers.
//!
//! Bounds that were made for one error hide another. So a known error is asked with the museum's
//! question for it, and a correct protocol with the bounds of `search.toml`.

use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::time::Duration;

use quorate::question::Model;
use quorate::{Catalogue, Experiment, Method, Question, Result, Verdict};
use quorate_kernel::MutantInfo;

use crate::explain::museum::{self, Exhibit};

/// The time after which a search ends without an answer. The chosen questions need far less.
const BUDGET: Duration = Duration::from_secs(10);

/// The largest group whose rounds are searched whole.
const SEARCHED_MAX: u16 = 6;
/// The number of random runs where a model is not searched whole.
const SAMPLED_RUNS: u64 = 500;

/// The bounded check of each protocol of the course that needs one.
static QUESTIONS: LazyLock<BTreeMap<String, Question>> =
    LazyLock::new(|| toml::from_str(include_str!("search.toml")).expect("the tests read it"));

pub(super) fn prepare() {
    LazyLock::force(&QUESTIONS);
    museum::experiments();
}

/// Returns the question of the museum that shows a violation by a mutant within seconds.
fn showing(catalogue: &Catalogue, protocol: &str, mutant: &str) -> Option<Question> {
    museum::exhibits_in(catalogue, protocol, mutant).iter().find_map(Exhibit::quick_violation)
}

/// Returns true if "Break it" shows what a mutant breaks. The museum knows nothing of a user's
/// protocol, whose mutants are all offered.
pub(super) fn is_offered(catalogue: &Catalogue, protocol: &str, mutant: &MutantInfo) -> bool {
    let is_unknown = museum::exhibits_in(catalogue, protocol, &mutant.id).is_empty();
    is_unknown || showing(catalogue, protocol, &mutant.id).is_some()
}

/// Returns the names of the thresholds that a student can move.
pub(super) fn thresholds(experiment: &Experiment) -> Vec<&'static str> {
    experiment.code.symbolic.iter().flat_map(|code| code.thresholds).copied().collect()
}

/// Looks for a violation by the protocol of `shown`, which asks about all runs of the model on the
/// screen.
///
/// # Errors
/// If the question is invalid.
pub(super) fn break_it(catalogue: &Catalogue, shown: &Question) -> Result<Verdict> {
    let experiment = Experiment::new(catalogue, shown)?;
    let (name, names) = (experiment.descriptor.name, thresholds(&experiment));
    let ask = |mut question: Question| {
        let moved = shown.subject.set.iter().filter(|(key, _)| names.contains(&key.as_str()));
        question.subject.set.extend(moved.map(|(key, value)| (key.clone(), value.clone())));
        quorate::ask(catalogue, &question.budget(BUDGET))
    };
    let sample = || ask(shown.clone().method(Method::Sweep).runs(SAMPLED_RUNS));
    let known_error =
        experiment.mutant.as_ref().and_then(|mutant| showing(catalogue, name, &mutant.id));
    if experiment.network.is_none() {
        // Rounds need no bounds, and a run of the group on the screen is the better lesson.
        let is_large = experiment.group.n > SEARCHED_MAX;
        let verdict = if is_large { sample() } else { ask(shown.clone()) }?;
        return known_error.filter(|_| verdict.violated().is_empty()).map_or(Ok(verdict), ask);
    }
    let bounded = QUESTIONS.get(name).cloned().map(|mut bounded| {
        bounded.subject.mutant.clone_from(&shown.subject.mutant);
        bounded.protocol(name)
    });
    // The bounded question was made for the usual thresholds and faults, and may hide the effect of
    // others. Random runs of the model on the screen come first.
    let is_changed = |bounded: &Question| {
        shown.subject.set.keys().any(|key| names.contains(&key.as_str()))
            || shown.group != bounded.group
            || shown.model != Model::default()
    };
    if known_error.is_none()
        && bounded.as_ref().is_some_and(is_changed)
        && let Ok(verdict) = sample()
        && !verdict.violated().is_empty()
    {
        return Ok(verdict);
    }
    ask(known_error.or(bounded).unwrap_or_else(|| shown.clone()))
}
