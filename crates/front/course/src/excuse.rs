//! Says why a protocol is not to blame for a requirement that fails in a run.
//!
//! A reason must be true of that run: that a crash is allowed excuses nothing if nobody crashes.

use quorate::Verdict;
use quorate::experiment::Required;
use quorate::verdict::Note;
use quorate_kernel::{Claim, Group, Links, Timing};
use quorate_trace::{EventKind, Fault, LossCause, Trace};

fn is_fault_of_a_link(kind: &EventKind) -> bool {
    use LossCause::{Cut, Link};
    matches!(kind, EventKind::Lost { cause: Link | Cut, .. } | EventKind::Duplicate { .. })
}

/// Returns the first assumption of the protocol that the run of a verdict breaks, as a sentence.
pub(crate) fn excuse(verdict: &Verdict, trace: &Trace, required: &Required) -> Option<String> {
    let subject = verdict.subject();
    let (name, group) = (subject.descriptor.name, subject.group);
    let is_about = |claim: &&Claim| claim.requirement == required.name && claim.is_promise();
    let claims = Vec::from_iter(subject.descriptor.claims.iter().filter(is_about));
    let no_claim = |covers: &dyn Fn(&Claim) -> bool| !claims.iter().any(|claim| covers(claim));
    let happens = |is_it: fn(&EventKind) -> bool| trace.events.iter().any(|one| is_it(&one.kind));
    let note = |is_it: fn(&Note) -> bool| verdict.notes.iter().find(|note| is_it(note));
    let has_failure = trace.header.faulty.iter().any(|one| one.kind != Fault::Flip);
    let is_lossy = subject.model().is_some_and(|model| model.links == Links::Lossy)
        && happens(is_fault_of_a_link);
    let is_untimely = note(|note| matches!(note, Note::BreaksSynchrony)).is_some();
    let timing = if is_untimely { Timing::Partial } else { subject.timing() };
    let lacks_input = note(|note| matches!(note, Note::NoProposer | Note::NoInput(_)))
        .filter(|_| required.class.is_liveness());
    let tolerates_one = |claim: &Claim| (claim.within.admits)(Group { n: u16::MAX, f: 1 });
    let assumption = if required.asks_if_reachable {
        return None;
    } else if claims.is_empty() {
        return (!verdict.is_promised(required)).then(|| format!("{name} never claims it."));
    } else if let Some(note @ Note::NoProposer) = lacks_input {
        return Some(note.to_string());
    } else if has_failure && no_claim(&tolerates_one) {
        "no process fails"
    } else if has_failure && no_claim(&|claim| claim.faults >= subject.faults) {
        return Some(format!("{name} does not tolerate {} faults.", subject.faults.name()));
    } else if has_failure && no_claim(&|claim| (claim.within.admits)(group)) {
        let bound = claims[0].within.text;
        return Some(format!(
            "{name} needs {bound}, and here n = {} and f = {}.",
            group.n, group.f
        ));
    } else if is_lossy && no_claim(&|claim| claim.links == Links::Lossy) {
        "no message is lost or repeated"
    } else if no_claim(&|claim| claim.timing >= timing) {
        match no_claim(&|claim| claim.timing == Timing::Partial) {
            true => "all delays have a known bound",
            false => "delays are bounded in the end",
        }
    } else if happens(|kind| matches!(kind, EventKind::Restart { .. }))
        && no_claim(&|claim| claim.restarts)
    {
        "no process restarts"
    } else if subject.flips > 0 {
        "no bit flips"
    } else if happens(|kind| matches!(kind, EventKind::Crash { forgotten: 1.., .. })) {
        "a disk keeps what was written"
    } else if let Some(note) = lacks_input {
        return Some(note.to_string());
    } else {
        let is_beyond = has_failure && !verdict.is_promised(required);
        return is_beyond.then(|| format!("{name} does not claim it for these faults and links."));
    };
    Some(format!("For this, {name} assumes that {assumption}."))
}
