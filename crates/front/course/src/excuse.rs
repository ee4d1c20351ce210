//! Says why a run does not keep a requirement: which assumptions of the protocol it breaks.
//!
//! The [`Status`] of the requirement is the library's. This module only adds the reason, which must
//! be true of that run: that a crash is allowed excuses nothing if nobody crashes.

use quorate::Verdict;
use quorate::experiment::Required;
use quorate::script::Event;
use quorate::verdict::{Judgment, Note, Status};
use quorate_kernel::{Claim, Group, Links, Timing};
use quorate_trace::{EventKind, Fault, LossCause, Trace};

fn is_fault_of_a_link(kind: &EventKind) -> bool {
    use LossCause::{Cut, Link};
    matches!(kind, EventKind::Lost { cause: Link | Cut, .. } | EventKind::Duplicate { .. })
}

/// Returns true if a process restarts after its disk has lost a record. Until then the loss has no
/// effect.
fn reads_forgetful_disk(trace: &Trace) -> bool {
    let mut forgetful = Vec::new();
    for event in &trace.events {
        match event.kind {
            EventKind::Crash { forgotten: 1.., .. } => forgetful.push(event.process),
            EventKind::Restart { .. } if forgetful.contains(&event.process) => return true,
            _ => {}
        }
    }
    false
}

/// Returns the reason for the status of a requirement in the run of a verdict, as a sentence.
pub(crate) fn excuse(verdict: &Verdict, trace: &Trace, judgment: &Judgment) -> Option<String> {
    let required = &judgment.required;
    let is_liveness = required.class.is_liveness();
    let needs_reason = match judgment.status {
        Status::Tested | Status::Proved => false,
        // A changed rule is the likelier cause, and an assumption would distract from it.
        Status::Violated => verdict.subject().mutant.is_none(),
        Status::OutsideAssumption | Status::Open => true,
        // Safety goes unexercised for the same reason as liveness, and one mention is enough.
        Status::NotExercised => is_liveness,
    };
    if !needs_reason || required.asks_if_reachable {
        return None;
    }

    match verdict.notes.iter().find(|note| matches!(note, Note::NoProposer)) {
        Some(no_proposer) if is_liveness => Some(no_proposer.to_string()),
        _ => broken_assumptions(verdict, trace, required),
    }
}

/// Returns the assumptions of the protocol that the run of a verdict breaks, as a sentence.
fn broken_assumptions(verdict: &Verdict, trace: &Trace, required: &Required) -> Option<String> {
    let subject = verdict.subject();
    let (name, group) = (subject.descriptor.name, subject.group);
    let is_about = |claim: &&Claim| claim.requirement == required.name && claim.is_promise();
    let claims = Vec::from_iter(subject.descriptor.claims.iter().filter(is_about));
    let no_claim = |covers: &dyn Fn(&Claim) -> bool| !claims.iter().any(|claim| covers(claim));
    let happens =
        |is_it: fn(&EventKind) -> bool| trace.events.iter().any(|event| is_it(&event.kind));
    let note = |is_it: fn(&Note) -> bool| verdict.notes.iter().find(|note| is_it(note));
    let has_failure = trace.header.faulty.iter().any(|faulty| faulty.kind != Fault::Flip);
    let is_lossy = subject.model().is_some_and(|model| model.links == Links::Lossy)
        && happens(is_fault_of_a_link);
    let is_untimely = note(|note| matches!(note, Note::BreaksSynchrony)).is_some();
    let timing = if is_untimely { Timing::Partial } else { subject.timing() };
    let tolerates_one = |claim: &Claim| (claim.within.admits)(Group { n: u16::MAX, f: 1 });
    let timely = match no_claim(&|claim| claim.timing == Timing::Partial) {
        true => "all delays have a known bound",
        false => "delays are bounded in the end",
    };
    let is_cut = note(|note| matches!(note, Note::LastingPartition)).is_some();
    let restarts = happens(|kind| matches!(kind, EventKind::Restart { .. }));
    let is_scripted = subject.question.script.events.contains(&Event::FirstChoices(true))
        && happens(|kind| matches!(kind, EventKind::Choose { .. }));
    // Any of them may be the cause, so all that the run breaks are named.
    let assumptions = [
        (is_cut && required.class.is_liveness(), "every partition heals"),
        (
            is_lossy && no_claim(&|claim| claim.links == Links::Lossy),
            "no message is lost or duplicated",
        ),
        (no_claim(&|claim| claim.timing >= timing), timely),
        (restarts && no_claim(&|claim| claim.restarts), "no process restarts"),
        (subject.flips > 0, "no bit flips"),
        (
            is_scripted && required.class.is_liveness(),
            "waits and coins are random, and not scripted",
        ),
        (reads_forgetful_disk(trace), "a disk keeps what was written"),
    ];
    let broken = Vec::from_iter(
        assumptions.iter().filter_map(|(is_broken, what)| is_broken.then_some(*what)),
    );
    let assumes = |what: &str| Some(format!("{name} assumes that {what}."));
    let is_outside_bound = no_claim(&|claim| (claim.within.admits)(group));
    let needs_bound = || {
        let bound = claims[0].within.text;
        Some(format!("{name} needs {bound}, and here n = {} and f = {}.", group.n, group.f))
    };
    if claims.is_empty() {
        (!verdict.is_promised(required)).then(|| format!("{name} never claims it."))
    } else if has_failure && no_claim(&tolerates_one) {
        assumes("no process fails")
    } else if has_failure && no_claim(&|claim| claim.faults >= subject.faults) {
        Some(format!("{name} does not tolerate {} faults.", subject.faults.name()))
    } else if has_failure && is_outside_bound {
        needs_bound()
    } else if !broken.is_empty() {
        assumes(&broken.join(", and that "))
    } else if is_outside_bound && subject.mutant.is_none() {
        // Thresholds depend on f, so too large an f can break a run in which nobody fails.
        needs_bound()
    } else {
        let is_beyond = has_failure && !verdict.is_promised(required);
        is_beyond.then(|| format!("{name} does not claim it for these faults and links."))
    }
}
