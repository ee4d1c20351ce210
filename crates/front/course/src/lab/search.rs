//! Chooses the search behind "Break it", and the changed rules that the lab offers.
//!
//! The page says which requirements a search attacks before the student predicts its result.
//!
//! Bounds that were made for one bug hide another. So a known bug is asked with the museum's
//! question for it, and a correct protocol with the bounds of `search.toml`.

use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::time::Duration;

use quorate::capabilities::Origin;
use quorate::question::Model;
use quorate::{Catalogue, Experiment, Method, Question, Result, Verdict};
use quorate_kernel::{MutantInfo, Timing};

use crate::explain::museum::{self, Exhibit};

/// The time for a search that may have no end, such as one of the whole model on the screen.
const BUDGET: Duration = Duration::from_secs(10);
/// The time for a search that is known to end within seconds. It is generous, so that a slow or
/// busy machine gives the same answer.
const CHOSEN_BUDGET: Duration = Duration::from_secs(60);

/// The largest group whose rounds are searched whole.
const SEARCHED_MAX: u16 = 6;
/// The number of random runs where a model is not searched whole.
const SAMPLED_RUNS: u64 = 500;

/// The requirement that something is decided in the end.
const LIVENESS: &str = "termination";

/// The requirements to attack in each protocol of the course, and on a network the bounds.
static QUESTIONS: LazyLock<BTreeMap<String, Question>> =
    LazyLock::new(|| toml::from_str(include_str!("search.toml")).expect("the tests read it"));

pub(super) fn prepare() {
    LazyLock::force(&QUESTIONS);
    museum::experiments();
}

/// Returns the entry of `search.toml` for a protocol. A user's protocol never has one.
fn usual_question(catalogue: &Catalogue, protocol: &str) -> Option<&'static Question> {
    let is_built_in = catalogue.find(protocol)?.capabilities.origin == Origin::Catalogue;
    QUESTIONS.get(protocol).filter(|_| is_built_in)
}

/// Returns a question of the museum that shows a violation by a mutant within seconds. If there are
/// several, it takes one about a `preferred` requirement.
fn showing(
    catalogue: &Catalogue,
    protocol: &str,
    mutant: &str,
    preferred: &[String],
) -> Option<Question> {
    let mut exhibits = museum::exhibits_in(catalogue, protocol, mutant);
    exhibits.sort_by_key(|exhibit| !preferred.iter().any(|name| exhibit.violated() == Some(name)));
    exhibits.iter().find_map(Exhibit::quick_violation)
}

/// Returns true if "Break it" shows what a mutant breaks. The museum knows nothing of a user's
/// protocol, whose mutants are all offered.
pub(super) fn is_offered(catalogue: &Catalogue, protocol: &str, mutant: &MutantInfo) -> bool {
    let is_unknown = museum::exhibits_in(catalogue, protocol, &mutant.id).is_empty();
    is_unknown || showing(catalogue, protocol, &mutant.id, &[]).is_some()
}

/// Returns the names of the thresholds that a student can move.
pub(super) fn thresholds(experiment: &Experiment) -> Vec<&'static str> {
    experiment.code.symbolic.iter().flat_map(|code| code.thresholds).copied().collect()
}

/// Returns the requirements that "Break it" attacks in `shown`, which asks about all runs of the
/// model on the screen. If the list is empty, it attacks all that the protocol promises there.
pub(super) fn attacks(
    catalogue: &Catalogue,
    experiment: &Experiment,
    shown: &Question,
) -> Vec<String> {
    let name = experiment.descriptor.name;
    let usual = usual_question(catalogue, name);
    let mut attacks = usual.map_or_else(Vec::new, |usual| usual.subject.require.clone());

    if let Some(mutant) = &experiment.mutant
        && let Some(known_bug) = showing(catalogue, name, &mutant.id, &attacks)
    {
        // A moved threshold may take the place of the changed rule, and break something else.
        if !has_moved_threshold(experiment, shown) {
            return known_bug.subject.require;
        }
        attacks.retain(|name| !known_bug.subject.require.contains(name));
        attacks.extend(known_bug.subject.require);
    }

    // The usual search on a network is about safety. A higher threshold, or more faults, keep
    // safety and stop all progress.
    let is_changed =
        usual.is_some_and(|usual| has_bounds(usual) && differs(experiment, shown, usual));
    let has_termination = experiment.descriptor.claims.iter().any(|it| it.requirement == LIVENESS);
    let is_attacked = attacks.iter().any(|name| name == LIVENESS);
    if is_changed && has_termination && !is_attacked {
        attacks.push(LIVENESS.into());
    }
    attacks
}

/// Returns true if `shown` has other thresholds or faults than those that `usual` was made for.
fn differs(experiment: &Experiment, shown: &Question, usual: &Question) -> bool {
    has_moved_threshold(experiment, shown)
        || shown.group != usual.group
        || shown.model != Model::default()
}

/// Returns false for an entry of `search.toml` that only names requirements.
fn has_bounds(usual: &Question) -> bool {
    usual.group.n.is_some()
}

fn has_moved_threshold(experiment: &Experiment, shown: &Question) -> bool {
    let names = thresholds(experiment);
    shown.subject.set.keys().any(|key| names.contains(&key.as_str()))
}

/// Looks for a violation by the protocol of `shown`, which asks about all runs of the model on the
/// screen. If `shown` names no requirement, the search is about those of [`attacks`].
///
/// # Errors
/// If the question is invalid.
pub(super) fn break_it(catalogue: &Catalogue, shown: &Question) -> Result<Verdict> {
    let experiment = Experiment::new(catalogue, shown)?;
    let (name, names) = (experiment.descriptor.name, thresholds(&experiment));
    let mut shown = shown.clone();
    if shown.subject.require.is_empty() {
        shown.subject.require = attacks(catalogue, &experiment, &shown);
    }
    let attacked = &shown.subject.require;

    let ask_within = |mut question: Question, budget| {
        let moved = shown.subject.set.iter().filter(|(key, _)| names.contains(&key.as_str()));
        question.subject.set.extend(moved.map(|(key, value)| (key.clone(), value.clone())));
        quorate::ask(catalogue, &question.budget(budget))
    };
    let ask = |question| ask_within(question, BUDGET);
    let ask_chosen = |question| ask_within(question, CHOSEN_BUDGET);
    let sample = || ask_chosen(shown.clone().method(Method::Sweep).runs(SAMPLED_RUNS));
    // A moved threshold is a number of processes, which means something else in another group.
    let suits_thresholds = |question: &Question| {
        !has_moved_threshold(&experiment, &shown) || question.group == shown.group
    };
    let known_bug = (experiment.mutant.as_ref())
        .and_then(|mutant| showing(catalogue, name, &mutant.id, attacked))
        .filter(|known| known.subject.require.iter().all(|name| attacked.contains(name)))
        .filter(suits_thresholds);

    if experiment.network.is_none() {
        // Rounds need no bounds, and a run of the group on the screen is the better lesson.
        let is_large = experiment.group.n > SEARCHED_MAX;
        let verdict = if is_large { sample() } else { ask(shown.clone()) }?;
        let Some(known_bug) = known_bug.filter(|_| verdict.violated().is_empty()) else {
            return Ok(verdict);
        };
        let other = ask_chosen(known_bug)?;
        return Ok(if other.violated().is_empty() { verdict } else { other });
    }
    // Timers simulate these rounds, which no search can follow under synchrony.
    if experiment.descriptor.in_rounds && experiment.timing() == Timing::Synchronous {
        return sample();
    }
    if let Some(known_bug) = known_bug {
        let verdict = ask_chosen(known_bug)?;
        if !verdict.violated().is_empty() || attacked.len() == 1 {
            return Ok(verdict);
        }
    }
    let Some(usual) = usual_question(catalogue, name).filter(|usual| has_bounds(usual)) else {
        return ask(shown.clone());
    };

    // The bounds suit only the requirements that they were made for.
    let mut bounded = usual.clone().protocol(name);
    bounded.subject.mutant.clone_from(&shown.subject.mutant);
    bounded.subject.require.retain(|name| attacked.contains(name));
    let has_further_faults = add_faults(&mut bounded, &experiment, &shown);

    // They may also hide the effect of other thresholds and faults. So random runs of the model on
    // the screen come first.
    if differs(&experiment, &shown, usual) || bounded.subject.require.len() < attacked.len() {
        let sampled = sample();
        let is_violated = sampled.as_ref().is_ok_and(|verdict| !verdict.violated().is_empty());
        if is_violated || bounded.subject.require.is_empty() || !suits_thresholds(&bounded) {
            return sampled;
        }
        // Not every protocol can be searched with every kind of fault.
        if has_further_faults {
            return ask(bounded).or(sampled);
        }
    }
    ask_chosen(bounded)
}

/// Gives `bounded` each kind of fault that `shown` has beyond the model of its protocol, because a
/// proof without a traitor says nothing about a run with one. Returns true if there is any.
fn add_faults(bounded: &mut Question, experiment: &Experiment, shown: &Question) -> bool {
    let before = bounded.model.clone();
    let descriptor = &experiment.descriptor;

    if experiment.faults > descriptor.faults {
        bounded.model.faults = Some(experiment.faults);
    }
    if shown.model.links.is_some_and(|links| links > descriptor.links) {
        bounded.model.links = shown.model.links;
    }
    bounded.model.max_flips = shown.model.max_flips;
    bounded.model.lossy_disks = shown.model.lossy_disks;
    bounded.model != before
}
