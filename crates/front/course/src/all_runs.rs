//! Turns the question of one run into the question about all runs of its model.

use quorate::question::Max;
use quorate::{Catalogue, Experiment, Method, Question, Result};
use quorate_kernel::{Links, Timing};

/// Returns the check of the protocol, the rules, the parameters, the group and the model of a run.
/// What belongs to that run alone is left out: its script, its inputs and its seed.
///
/// A script can only widen the model. A single run has just the faults that its script needs, such
/// as crashes, but a proof for crashes says nothing of a protocol that claims to survive traitors.
pub(crate) fn all_runs(run: &Experiment) -> Question {
    let descriptor = &run.descriptor;
    let mut check = run.explicit().method(Method::Check);
    (check.script, check.subject.inputs, check.subject.seed) = Default::default();
    let model = &mut check.model;

    // With flipped bits the faults must be named, or the check would let no process fail.
    if run.faults > descriptor.faults || run.flips > 0 {
        model.faults.get_or_insert(run.faults.max(descriptor.faults));
    }
    if run.flips > 0 {
        model.max_flips = Some(Max::Count(run.flips));
    }

    let Some(network) = run.model() else { return check };
    if network.timing > descriptor.timing {
        model.timing.get_or_insert(network.timing);
    }
    if network.links > descriptor.links {
        model.links.get_or_insert(network.links);
    }
    model.lossy_disks |= network.lossy_disks;

    // Under synchrony, timers only simulate the rounds of such a protocol. A check searches the
    // rounds themselves, whose links deliver every message unless they are lossy.
    if descriptor.in_rounds && network.timing == Timing::Synchronous {
        model.links = model.links.filter(|links| *links == Links::Lossy);
    }
    check
}

/// Returns a check without its script, in a model that has room for the faults of that script. All
/// else stays as it is given, also the inputs and the bounds.
///
/// # Errors
/// If the question is invalid.
pub(crate) fn without_script(catalogue: &Catalogue, mut check: Question) -> Result<Question> {
    if check.script.events.is_empty() {
        return Ok(check);
    }

    // The script may be left over from a run of a larger group. Only its kinds of faults matter.
    let mut run = check.clone().method(Method::Run);
    let highest = run.script.iter().flat_map(|event| event.processes()).max().unwrap_or(0);
    run.group.n = run.group.n.map(|n| n.max(highest.saturating_add(1)));
    run.subject.inputs.clear();

    check.model = all_runs(&Experiment::new(catalogue, &run)?).model;
    check.script.events.clear();
    Ok(check)
}
