//! Draws variations of a question: the group, the values, the parameters and the model (swarm
//! testing: Groce et al. 2012). All are cases in which the protocol claims to be correct.
//!
//! A *claim* says that a requirement holds in a model, for the groups that its bound admits, such
//! as n > 3f. A variation can only add counterexamples, so no proof depends on what is drawn. The
//! draws come in a fixed order, because a seed must give the same variation every time.
//!
//! Terms:
//!
//! - A *variation* is the question with another group, model or parameter for which the protocol
//!   also claims to be correct. Its counterexample counts, and its proof does not. `has_variations`
//!   is true for a check that names no particular system, and so tries them.
//! - A protocol has *custom* requirements (`has_own_problem`) if it solves none of the catalogue's
//!   *standard* problems, such as consensus.
//! - `trusts_declarations` is true for a built-in protocol, whose declarations (such as its
//!   symmetry and its lies) are tested. Those of a user's protocol may be wrong.
//! - A claim *is a promise* if its bound admits some group. Any other only records where a
//!   requirement is violated.
//! - The protocol's `ranges` list the values to try for each parameter, and its `size` is set if it
//!   is written for one number of processes.

use quorate_fuzzer::Random;
use quorate_kernel::{Claim, Group};

use crate::experiment::Experiment;
use crate::question::{Question, Values};
use crate::scope::Dimension;

/// How many processes more than the default a drawn group may have.
const MORE_PROCESSES: u16 = 2;

/// The size of the largest tight group.
const PROCESSES_MAX: u16 = 16;

/// Returns a variation of the question, which keeps every option that is set. The protocol may
/// still refuse its combination of parameters.
///
/// The group is varied with a probability of `eighths` / 8, and the model and inputs less often.
pub(super) fn draw_variation(
    experiment: &Experiment,
    eighths: u8,
    random: &mut Random,
) -> Question {
    let descriptor = &experiment.descriptor;
    let mut drawn = experiment.question.clone();
    let mut bound = descriptor.bound;

    let claims = claims_in_other_models(experiment);
    let has_other_model = !claims.is_empty() && random.chance(eighths / 2);
    if has_other_model {
        let claim = random.pick(&claims);
        if claim.timing != descriptor.timing {
            drawn.model.timing = Some(claim.timing);
        }
        if claim.links != descriptor.links {
            drawn.model.links = Some(claim.links);
        }
        if claim.faults != descriptor.faults {
            drawn.model.faults = Some(claim.faults);
        }
        drawn.subject.set = claim.settings().into_iter().chain(drawn.subject.set).collect();
        bound = claim.within;
    }

    // A protocol may rely on two values and on its usual processes without declaring that.
    let is_trusted = experiment.capabilities.trusts_declarations();
    let fewest = if is_trusted { 2 } else { experiment.group.n };
    let mut groups = Vec::new();
    if descriptor.size.is_none() {
        groups.extend(groups_near(fewest, experiment.group).filter(|group| (bound.admits)(*group)));
    }
    if !groups.is_empty() && (has_other_model || random.chance(eighths)) {
        drawn = drawn.group(random.pick(&groups));
    }

    if random.chance(4) && is_trusted && experiment.may_vary(&Dimension::Values) {
        drawn.subject.values = Some(Values::Count(3));
    }
    if !descriptor.one_input && !descriptor.has_own_problem && random.chance(eighths / 3) {
        let n = drawn.group.n.unwrap_or(experiment.group.n);
        drawn = drawn.inputs((0..n).map(|_| random.pick(&["0", "1", "-"])));
    }

    // The fewer parameters there are, the more often each is set.
    let eighths = if descriptor.ranges.len() > 3 { random.pick(&[2, 3, 5]) } else { 5 };
    for (key, values) in descriptor.ranges.iter().filter(|(_, values)| !values.is_empty()) {
        if random.chance(eighths) && !drawn.subject.set.contains_key(*key) {
            drawn = drawn.set(key, random.pick(values));
        }
    }
    drawn
}

/// Sometimes makes crashes permanent, if the protocol claims a requirement only for that case.
pub(super) fn without_unclaimed_restarts(
    drawn: Experiment,
    random: &mut Random,
) -> Option<Experiment> {
    let has_claim =
        drawn.descriptor.claims.iter().any(|claim| claim.is_promise() && !claim.restarts);
    let mut question = drawn.question.clone();
    question.model.crash_stop = false;
    if has_claim && random.chance(3) {
        question.model.crash_stop = drawn.model()?.restarts;
    }
    drawn.with(question).ok()
}

/// Returns one claim for each model, bound and setting other than those of the protocol itself,
/// unless it would change what the question names.
pub(crate) fn claims_in_other_models(experiment: &Experiment) -> Vec<&Claim> {
    let terms =
        |claim: &Claim| (claim.timing, claim.links, claim.faults, claim.within.text, claim.only);
    let named = &experiment.question.model;
    let mut known = vec![terms(&experiment.descriptor.claim(""))];

    let mut claims = Vec::new();
    for claim in experiment.descriptor.claims.iter() {
        let keeps_named = named.timing.is_none_or(|timing| timing == claim.timing)
            && named.links.is_none_or(|links| links == claim.links)
            && named.faults.is_none_or(|faults| faults == claim.faults);
        if claim.is_promise() && keeps_named && !known.contains(&terms(claim)) {
            known.push(terms(claim));
            claims.push(claim);
        }
    }
    claims
}

/// Returns the smallest groups that tolerate the usual number of faults, and one fault more. A
/// threshold that is right for n = 3f + 1 or for f = 1 may be wrong for the others.
pub(crate) fn tight_groups(experiment: &Experiment) -> Vec<Group> {
    if experiment.descriptor.size.is_some() {
        return Vec::new();
    }
    let smallest = |f: u16| {
        let groups = (experiment.group.n.max(f + 1)..=PROCESSES_MAX).map(move |n| Group { n, f });
        let admitted = groups.filter(|group| (experiment.descriptor.bound.admits)(*group));
        admitted.take(usize::from(MORE_PROCESSES) + 1)
    };
    [experiment.group.f, experiment.group.f + 1].into_iter().flat_map(smallest).collect()
}

/// Returns the groups near `usual`, from `fewest` processes on.
fn groups_near(fewest: u16, usual: Group) -> impl Iterator<Item = Group> {
    let sizes = fewest..=usual.n + MORE_PROCESSES;
    sizes.flat_map(move |n| (0..n.min(usual.f + 2)).map(move |f| Group { n, f }))
}
