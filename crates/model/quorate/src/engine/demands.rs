//! Which requirements an experiment is judged by.

use quorate_kernel::any::{AnyProblem, NO_PANIC};
use quorate_kernel::{Claim, Requirement};
use quorate_protocols::{Terms, is_promised, promised};

use crate::input::experiment::{Beside, Experiment};
use quorate_cli::failure::{Failure, hint};

/// Engines keep sets of requirements in 64 bits, and one is for `no-panic`.
const REQUIREMENTS_MAX: usize = 62;

/// The requirements that an experiment is judged by.
pub(crate) struct Demanded {
    pub(crate) requirements: Vec<Requirement<AnyProblem>>,
    /// The names of those that the protocol does not promise in the model of the experiment.
    pub(crate) unpromised: Vec<&'static str>,
    /// The names of those that it promises in other models, and that are not judged here.
    pub(crate) left_out: Vec<&'static str>,
}

/// The requirements of an experiment, of those that are `known` for its problem: those asked for,
/// or what the protocol claims on these terms and in other models. A promise of when it is done
/// counts only where that is `dated`.
pub(crate) fn demanded(
    experiment: &Experiment,
    mut known: Vec<Requirement<AnyProblem>>,
    terms: Terms,
    dated: bool,
) -> Result<Demanded, Failure> {
    for own in &experiment.invariants {
        let name = own.name;
        if name.is_empty() || name.contains(',') || name.trim() != name {
            let text = format!("--require could not name {name:?}: take a name like one-leader");
            return Err(Failure::usage(text));
        }
        if name == NO_PANIC || known.iter().any(|one| one.name == name) {
            return Err(Failure::usage(format!(
                "two requirements are called {name:?}: rename yours"
            )));
        }
        known.push(own.clone());
    }
    let (settings, claims) = (&experiment.settings, &experiment.card.claims[..]);
    for claim in claims {
        find(experiment, &known, claim.requirement).map_err(|failure| {
            let (name, promise) = (experiment.card.name, claim.requirement);
            Failure::usage(format!("{name} promises {promise:?}, but {failure}"))
        })?;
    }
    let is_claimed = |name: &str| claims.iter().any(|c| c.requirement == name && c.is_promise());
    let mut left_out = Vec::new();
    let mut requirements = Vec::new();
    for name in experiment.require.iter().filter(|name| !experiment.is_own || *name != NO_PANIC) {
        requirements.push(find(experiment, &known, name)?.clone());
    }
    if experiment.require.is_empty() {
        let here = promised(claims, terms, settings);
        known.retain(|one| dated || one.name != "deadline");
        let (claimed, others): (Vec<_>, Vec<_>) =
            known.into_iter().partition(|one| here.contains(&one.name) || is_claimed(one.name));
        for one in claimed {
            let counts = match experiment.beside {
                Beside::Nothing => false,
                Beside::Safety => !one.class.is_liveness(),
                Beside::Everything | Beside::Problem => true,
            };
            match counts || here.contains(&one.name) {
                true => requirements.push(one),
                false => left_out.push(one.name),
            }
        }
        // A protocol that promises nothing is judged by everything.
        if experiment.beside == Beside::Problem || requirements.is_empty() {
            requirements.extend(others);
        }
    }
    if requirements.len() > REQUIREMENTS_MAX {
        let text = format!("at most {REQUIREMENTS_MAX} requirements can be judged at once");
        return Err(Failure::usage(format!("{text}: name some with --require")));
    }
    let names = requirements.iter().map(|one: &Requirement<AnyProblem>| one.name);
    let unpromised = names.filter(|name| !is_promised(name, claims, terms, settings)).collect();
    requirements.extend(experiment.is_own.then(Requirement::no_panic));
    Ok(Demanded { requirements, unpromised, left_out })
}

/// The [`rank`] of a requirement that the protocol promises in no model.
pub(crate) const NEVER_PROMISED: u8 = 3;

/// The place of a violated requirement in the order in which they are shown, lowest first: a panic,
/// what is promised here, what is promised in some other model, and the rest of the problem.
pub(crate) fn rank(experiment: &Experiment, name: &str, is_promised: bool) -> u8 {
    let claims = |claim: &Claim| claim.requirement == name && claim.is_promise();
    match (is_promised, experiment.card.claims.iter().any(claims)) {
        _ if name == NO_PANIC => 0,
        (true, _) => 1,
        (false, true) => 2,
        (false, false) => NEVER_PROMISED,
    }
}

/// The note on requirements that the protocol promises elsewhere, and that were not judged.
pub(crate) fn left_out_note(names: &[&str]) -> Option<String> {
    (!names.is_empty()).then(|| {
        let (list, option) = (names.join(", "), names.join(","));
        format!("Not judged, since not promised here: {list}. To judge: --require {option}.")
    })
}

/// The requirement with a name or an alias.
fn find<'k>(
    experiment: &Experiment,
    known: &'k [Requirement<AnyProblem>],
    name: &str,
) -> Result<&'k Requirement<AnyProblem>, Failure> {
    let exact = known.iter().find(|one| one.name == name);
    exact.or_else(|| known.iter().find(|one| one.aliases.contains(&name))).ok_or_else(|| {
        let names: Vec<&str> = known.iter().map(|one| one.name).collect();
        let (near, all) = (hint(name, names.iter().copied()), names.join(", "));
        let problem = experiment.card.problem;
        Failure::usage(format!("{problem} has no requirement {name:?}; it has {all}{near}"))
    })
}
