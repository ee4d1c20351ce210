//! Selects the requirements (safety and liveness properties) that a run or search checks.

use quorate_kernel::any::{AnyProblem, is_no_panic};
use quorate_kernel::{Claim, Requirement};
use quorate_protocols::{SystemAssumptions, is_promised, promised};

use crate::input::experiment::{ExperimentConfig, UnclaimedRequirementPolicy};
use quorate_cli::command_error::{CommandError, hint};

/// The maximum number of requirements checked at once, not counting `no-panic`. Sets of
/// requirements are stored in 64 bits, which must also hold `no-panic`.
const REQUIREMENTS_MAX: usize = 62;

/// The requirements selected for checking in a run or search, and the names of those that are
/// unclaimed or left out.
pub(crate) struct SelectedRequirements {
    pub(crate) requirements: Vec<Requirement<AnyProblem>>,
    /// The names of the selected requirements that the protocol does not claim in this model.
    pub(crate) unpromised: Vec<&'static str>,
    /// The names of the requirements that are claimed only in other models and are not checked.
    pub(crate) left_out: Vec<&'static str>,
}

/// Selects from `known` the requirements named by `--require`, or else those that the protocol
/// claims in this model and, depending on the command, in others. By default, `deadline` is
/// included only if `check_deadline`.
pub(crate) fn select_requirements(
    experiment: &ExperimentConfig,
    mut known: Vec<Requirement<AnyProblem>>,
    terms: SystemAssumptions,
    check_deadline: bool,
) -> Result<SelectedRequirements, CommandError> {
    for own in &experiment.invariants {
        let name = own.name;
        if name.is_empty() || name.contains(',') || name.trim() != name {
            let text = format!("--require could not name {name:?}: take a name like one-leader");
            return Err(CommandError::usage(text));
        }
        if is_no_panic(name) || known.iter().any(|one| one.name == name) {
            return Err(CommandError::usage(format!(
                "two requirements are called {name:?}: rename yours"
            )));
        }
        known.push(own.clone());
    }
    let (settings, claims) = (&experiment.settings, &experiment.descriptor.claims[..]);
    for claim in claims {
        find(experiment, &known, claim.requirement).map_err(|failure| {
            let (name, promise) = (experiment.descriptor.name, claim.requirement);
            CommandError::usage(format!("{name} promises {promise:?}, but {failure}"))
        })?;
    }
    let is_claimed = |name: &str| claims.iter().any(|c| c.requirement == name && c.is_promise());
    let mut left_out = Vec::new();
    let mut requirements = Vec::new();
    for name in
        experiment.require.iter().filter(|name| !experiment.is_user_defined || !is_no_panic(name))
    {
        requirements.push(find(experiment, &known, name)?.clone());
    }
    if experiment.require.is_empty() {
        let here = promised(claims, terms, settings);
        known.retain(|one| check_deadline || one.name != "deadline");
        let (claimed, others): (Vec<_>, Vec<_>) =
            known.into_iter().partition(|one| here.contains(&one.name) || is_claimed(one.name));
        for one in claimed {
            let counts = match experiment.extra_requirements {
                UnclaimedRequirementPolicy::Nothing => false,
                UnclaimedRequirementPolicy::ClaimedSafety => !one.class.is_liveness(),
                UnclaimedRequirementPolicy::AllClaimed
                | UnclaimedRequirementPolicy::WholeProblem => true,
            };
            match counts || here.contains(&one.name) {
                true => requirements.push(one),
                false => left_out.push(one.name),
            }
        }
        // A protocol without claims is checked against all requirements.
        if experiment.extra_requirements == UnclaimedRequirementPolicy::WholeProblem
            || requirements.is_empty()
        {
            requirements.extend(others);
        }
    }
    if requirements.len() > REQUIREMENTS_MAX {
        let text = format!("at most {REQUIREMENTS_MAX} requirements can be judged at once");
        return Err(CommandError::usage(format!("{text}: name some with --require")));
    }
    let names = requirements.iter().map(|one: &Requirement<AnyProblem>| one.name);
    let unpromised = names.filter(|name| !is_promised(name, claims, terms, settings)).collect();
    requirements.extend(experiment.is_user_defined.then(experiment.code.no_panic));
    Ok(SelectedRequirements { requirements, unpromised, left_out })
}

/// The display priority ([`rank`]) of a violated requirement that the protocol claims in no model:
/// the last.
pub(crate) const NEVER_PROMISED: u8 = 3;

/// Returns the display priority of a violated requirement, lowest first: a panic, a claim in this
/// model, a claim in another model, and any other requirement of the problem.
pub(crate) fn rank(experiment: &ExperimentConfig, name: &str, is_promised: bool) -> u8 {
    let claims = |claim: &Claim| claim.requirement == name && claim.is_promise();
    match (is_promised, experiment.descriptor.claims.iter().any(claims)) {
        _ if is_no_panic(name) => 0,
        (true, _) => 1,
        (false, true) => 2,
        (false, false) => NEVER_PROMISED,
    }
}

/// Returns the note on requirements that are claimed only in other models and were not checked.
pub(crate) fn left_out_note(names: &[&str]) -> Option<String> {
    (!names.is_empty()).then(|| {
        let (list, option) = (names.join(", "), names.join(","));
        format!("Not judged, since not promised here: {list}. To judge: --require {option}.")
    })
}

/// Looks up a requirement by name or alias.
fn find<'k>(
    experiment: &ExperimentConfig,
    known: &'k [Requirement<AnyProblem>],
    name: &str,
) -> Result<&'k Requirement<AnyProblem>, CommandError> {
    let exact = known.iter().find(|one| one.name == name);
    exact.or_else(|| known.iter().find(|one| one.aliases.contains(&name))).ok_or_else(|| {
        let names: Vec<&str> = known.iter().map(|one| one.name).collect();
        let (near, all) = (hint(name, names.iter().copied()), names.join(", "));
        let problem = experiment.descriptor.problem;
        CommandError::usage(format!("{problem} has no requirement {name:?}; it has {all}{near}"))
    })
}
