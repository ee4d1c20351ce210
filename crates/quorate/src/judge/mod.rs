//! Turns evidence into a verdict. Nothing else can say "proved" or "violated".
//!
//! The judge does not trust the plan: it compares what each engine was given with what was asked.

mod admission;
mod coverage;
mod verdict;

use std::sync::Arc;

use quorate_kernel::any::is_no_panic;
use quorate_trace::Outcome;

use self::admission::admit;
pub(crate) use self::admission::{exceeded_bound, needs_asynchrony};
use self::coverage::{is_same_subject, proves, proves_within_bounds};
pub use self::verdict::Verdict;
use crate::coverage::Covered;
use crate::error::Result;
use crate::evidence::{Counterexample, Evidence, Finding, Gap, Scope, Source, Stop};
use crate::experiment::{Experiment, Required, Unclaimed};
use crate::phrase::count;
use crate::question::{Method, Question};
use crate::statistics::Qualifier;
use crate::verdict::{Extent, Judgment, Note, Report, Statistics};

/// A violation, with the evidence that it is part of.
type Found<'e> = (&'e Evidence, &'e Required, &'e Counterexample);

/// Returns the verdict that the evidence earns for a question.
///
/// # Errors
/// If a run is not one of the model that was asked. Then a script or an engine is wrong.
pub(crate) fn judge(asked: &Experiment, evidence: &[Evidence]) -> Result<Verdict> {
    let found = violations(asked, evidence);
    for (_, required, counterexample) in &found {
        admit(asked, required, counterexample)?;
    }
    let shown = found.first().copied();
    // All that is said beside the run of a variation is about that variation.
    let is_variation = |one: &&Evidence| {
        one.experiment.group != asked.group
            || one.notes.iter().any(|note| matches!(note, Note::Variation(_)))
    };
    let about =
        shown.map(|(one, ..)| one).filter(is_variation).map_or(asked, |one| &one.experiment);
    let relevant: Vec<&Evidence> =
        evidence.iter().filter(|one| is_same_subject(about, one)).collect();
    let (mut required, left_out) = judged(about, &relevant, &found)?;
    let beyond = take_beyond_ballots(asked, &mut required, &relevant, &found);
    let grounds = Grounds { asked: about, evidence: relevant.clone(), violations: &found };
    let mut requirements: Vec<Judgment> =
        required.iter().map(|one| grounds.judgment(one)).collect();
    for one in requirements.iter_mut().filter(|judgment| judgment.outcome != Outcome::Violated) {
        if asked.conditions.iter().any(|condition| {
            condition.name == one.required.name && condition.ambiguous.get().is_some()
        }) {
            one.outcome = Outcome::Inconclusive;
        }
    }
    // A proof may be empty if what the protocol says can happen does not.
    let mut notes = evidence.iter().flat_map(|one| &one.notes);
    let is_empty = notes.any(|note| matches!(note, Note::Unreached { .. }));
    let outcome = if is_empty && shown.is_none() {
        Outcome::Inconclusive
    } else {
        weakest(asked, &requirements)
    };
    let run = match shown {
        Some((_, _, counterexample)) => Some(Arc::clone(&counterexample.run)),
        None => relevant.iter().find_map(|one| one.example.clone()),
    };
    let mut report = Report {
        asked: asked.clone(),
        outcome,
        shown: shown
            .and_then(|(_, broken, _)| required.iter().position(|one| one.name == broken.name)),
        requirements,
        run,
        cut_short: cut_short(evidence).filter(|_| shown.is_none()),
        bounds: asked.question.bounds.clone(),
        proof: None,
        extent: Extent::default(),
        statistics: Statistics::default(),
        notes: Vec::new(),
        jobs: Vec::new(),
    };
    let proofs = grounds.proofs(&report.requirements);
    // A proof within bounds is said first, even if other requirements are only sampled.
    let within_bounds = proofs.iter().find(|(required, proof)| {
        !is_no_panic(required.name)
            && (proof.is_saturated()
                || !are_proved(about, std::slice::from_ref(proof), &[required.name]))
    });
    report.proof =
        within_bounds.filter(|_| shown.is_none()).map(|(_, proof)| proof.experiment.clone());
    let last_search = relevant.iter().copied().rfind(|one| one.statistics.search.is_some());
    let search = within_bounds.or(proofs.first()).map(|(_, proof)| *proof).or(last_search);
    report.annotate(evidence, shown.map(|(one, ..)| one).or(search), left_out);
    if shown.is_none() && !beyond.is_empty() {
        report.notes.push(Note::BeyondBallots(asked.descriptor.ballots, beyond));
    }
    report.extent = Extent::new(&report, &proofs, search, &relevant);
    Ok(Verdict(report))
}

/// Returns the requirements that a verdict judges, and the names of the claimed ones that it leaves
/// out.
fn judged(
    about: &Experiment,
    relevant: &[&Evidence],
    found: &[Found<'_>],
) -> Result<(Vec<Required>, Vec<&'static str>)> {
    let is_of_sizes = about.question.is_about_all_sizes();
    let selection = (!is_of_sizes).then(|| about.requirements()).transpose()?;
    let (mut required, mut left_out) =
        selection.map(|selection| (selection.required, selection.left_out)).unwrap_or_default();
    // The prover has requirements of its own, and a job may add those that nobody claims.
    let wider =
        relevant.iter().filter(|one| is_of_sizes || one.experiment.unclaimed == Unclaimed::All);
    let settled = wider
        .flat_map(|one| &one.findings)
        .filter(|(_, finding)| is_of_sizes || !matches!(finding, Finding::Open(_)));
    for more in
        found.iter().map(|(_, required, _)| *required).chain(settled.map(|(other, _)| other))
    {
        required.extend(required.iter().all(|known| known.name != more.name).then_some(*more));
        left_out.retain(|name| *name != more.name);
    }
    Ok((required, left_out))
}

/// Takes the requirements that no proof for all ballots can cover from those that a question has
/// not named, and returns their names. The safety that was written for the protocol stays.
fn take_beyond_ballots(
    asked: &Experiment,
    required: &mut Vec<Required>,
    evidence: &[&Evidence],
    found: &[Found<'_>],
) -> Vec<&'static str> {
    let proof = evidence.iter().find(|one| one.ballots().is_some());
    let is_beyond = |required: &Required| {
        let finding = proof.map(|proof| proof.finding(required.name));
        found.iter().all(|(_, broken, _)| broken.name != required.name)
            && (required.class.is_progress()
                || !required.is_own
                    && matches!(finding, Some(None | Some(Finding::Open(Gap::BeyondMethod)))))
    };
    let is_open = asked.question.has_any_rounds() && asked.question.subject.require.is_empty();
    let keeps_some = required.iter().any(|one| !is_beyond(one) && !is_no_panic(one.name));
    let taken = required.extract_if(.., |one| is_open && keeps_some && is_beyond(one));
    taken.map(|one| one.name).collect()
}

/// Returns the violations that answer the question. The one that is to be shown comes first.
pub(crate) fn violations<'e>(asked: &Experiment, evidence: &'e [Evidence]) -> Vec<Found<'e>> {
    let all = evidence
        .iter()
        .flat_map(|one| one.counterexamples().map(move |(required, found)| (one, required, found)));
    // A random run that was given up only suggests a violation, so a proof overrules it.
    let is_overruled = |(one, required, found): &Found<'e>| {
        let has_proof = |other: &Evidence| {
            other.finding(required.name).is_some_and(|finding| proves(asked, other, finding))
        };
        found.run.notes.iter().any(|note| matches!(note, Note::GivenUp(_)))
            && required.class.is_liveness()
            && !one.notes.iter().any(|note| matches!(note, Note::Variation(_)))
            && evidence.iter().any(has_proof)
    };
    let mut all = Vec::from_iter(
        all.filter(|found| !needs_asynchrony(asked, found.2) && !is_overruled(found)),
    );
    all.sort_by_key(|(_, required, found)| {
        (
            required.rank(),
            matches!(found.source, Source::Probe),
            matches!(found.source, Source::Saturated(_)),
            !is_no_panic(required.name),
        )
    });
    all
}

/// Returns true if every run of the question is covered, and not only those within chosen bounds.
/// Those runs may have left a requirement untested.
pub(crate) fn is_proved(asked: &Experiment, evidence: &[Evidence]) -> bool {
    judge(asked, evidence).is_ok_and(|verdict| {
        let are_covered = |outcome| are_proved(asked, evidence, &verdict.names(outcome));
        matches!(verdict.outcome, Outcome::Proved | Outcome::NotTested)
            && are_covered(Outcome::Proved)
            && are_covered(verdict.outcome)
    })
}

/// Returns each requirement that is proved, with the evidence of its proof.
pub(crate) fn proofs<'e>(
    verdict: &Verdict,
    evidence: &'e [Evidence],
) -> Vec<(Required, &'e Evidence)> {
    let asked = &verdict.asked;
    let relevant = Vec::from_iter(evidence.iter().filter(|one| is_same_subject(asked, one)));
    Grounds { asked, evidence: relevant, violations: &[] }.proofs(&verdict.requirements)
}

/// Returns true if each of these requirements is proved for every run of the question.
pub(crate) fn are_proved(asked: &Experiment, evidence: &[Evidence], names: &[&str]) -> bool {
    names.iter().all(|name| {
        evidence
            .iter()
            .any(|one| one.finding(name).is_some_and(|finding| proves(asked, one, finding)))
    })
}

/// Returns why the plan was not carried out whole. A later search makes up for a limited one.
fn cut_short(evidence: &[Evidence]) -> Option<Stop> {
    let spent = evidence.iter().find_map(|one| one.stopped.filter(|stop| *stop != Stop::States));
    spent.or_else(|| evidence.iter().rfind(|one| matches!(one.scope, Scope::Network(..)))?.stopped)
}

/// Returns the weakest outcome of the requirements that count.
fn weakest(asked: &Experiment, all: &[Judgment]) -> Outcome {
    let counts = |judgment: &&Judgment| match judgment.outcome {
        Outcome::Violated => true,
        // A problem has many requirements, and a protocol need not give each something to judge.
        Outcome::NotTested => judgment.required.is_own && !asked.capabilities.has_opaque_states(),
        // The run that was asked for ends before liveness is due, or nobody promised that it would.
        Outcome::Inconclusive if judgment.witness.is_some() => {
            judgment.required.promised && asked.question.search.undecided.is_none()
        }
        // The absence of panics does not make up for requirements that were not tested.
        Outcome::Proved | Outcome::Holds => !is_no_panic(judgment.required.name) || all.len() == 1,
        Outcome::NoViolation if asked.capabilities.has_opaque_states() => {
            !is_no_panic(judgment.required.name) || all.len() == 1
        }
        _ => true,
    };
    let order = [
        Outcome::Violated,
        Outcome::Inconclusive,
        Outcome::NotTested,
        Outcome::NoViolation,
        Outcome::Proved,
        Outcome::Holds,
    ];
    let has =
        |outcome: &Outcome| all.iter().filter(counts).any(|judgment| judgment.outcome == *outcome);
    let is_untested = all.iter().any(|judgment| judgment.outcome == Outcome::NotTested);
    order.into_iter().find(has).unwrap_or(if is_untested {
        Outcome::NotTested
    } else {
        Outcome::Inconclusive
    })
}

/// What the judgment of each requirement rests on.
struct Grounds<'a, 'e> {
    asked: &'a Experiment,
    /// The evidence about the protocol and the group that were asked.
    evidence: Vec<&'e Evidence>,
    violations: &'a [Found<'e>],
}

impl<'e> Grounds<'_, 'e> {
    fn judgment(&self, required: &Required) -> Judgment {
        let name = required.name;
        if let Some((_, required, found)) =
            self.violations.iter().find(|(_, own, _)| own.name == name)
        {
            let (witness, remark) = (found.run.witness(name).cloned(), found.source.to_string());
            return Judgment { required: **required, outcome: Outcome::Violated, witness, remark };
        }
        let (outcome, remark) = match self.without_violation(required) {
            (Outcome::NoViolation, remark) if self.asked.question.has_any_rounds() => {
                (Outcome::Inconclusive, format!("no violation {remark}"))
            }
            other => other,
        };
        let is_pending =
            |one: &&&Evidence| matches!(one.finding(name), Some(Finding::Open(Gap::Pending)));
        let pending = self.evidence.iter().find(is_pending).and_then(|one| one.example.as_ref());
        let witness = pending.and_then(|run| run.witness(name).cloned());
        Judgment { required: *required, outcome, witness, remark }
    }

    /// Returns what each piece of evidence says of a requirement, the latest first.
    fn findings(&self, required: &Required) -> Vec<(&'e Evidence, &'e Finding)> {
        self.evidence
            .iter()
            .rev()
            .filter_map(|one| Some((*one, one.finding(required.name)?)))
            .collect()
    }

    /// Returns the evidence that proves a requirement for every run, or else within bounds. A proof
    /// within bounds counts only if its runs have tested the requirement.
    fn proof(&self, required: &Required) -> Option<&'e Evidence> {
        let all = self.findings(required);
        let within_bounds = || {
            let proofs = all.iter().filter(|(one, finding)| {
                self.violations.is_empty()
                    && one.vacuity(required).is_none()
                    && proves_within_bounds(self.asked, one, (required, finding))
            });
            proofs.min_by_key(|(one, _)| one.ballots().is_none())
        };
        let proof = all.iter().find(|(one, finding)| proves(self.asked, one, finding));
        proof.or_else(within_bounds).map(|(one, _)| *one)
    }

    fn proofs(&self, judgments: &[Judgment]) -> Vec<(Required, &'e Evidence)> {
        let proved = judgments.iter().filter(|judgment| judgment.outcome == Outcome::Proved);
        proved.filter_map(|one| Some((one.required, self.proof(&one.required)?))).collect()
    }

    /// Returns why no run at all could have violated a requirement of the protocol's own, if so.
    fn vacuity(&self, required: &Required) -> Option<String> {
        let covered = self.evidence.iter().filter_map(|one| one.covered.as_ref());
        let is_judged = required.is_own
            && self.asked.question.method != Method::Run
            && covered.clone().count() > 0;
        is_judged.then(|| Covered::from_iter(covered).vacuity(self.asked, required.name))?
    }

    fn without_violation(&self, required: &Required) -> (Outcome, String) {
        let open = |gap: Gap| (Outcome::Inconclusive, gap.to_string());
        let all = self.findings(required);
        // No requirement is evaluated after a panic.
        if self.violations.iter().any(|(_, broken, _)| is_no_panic(broken.name)) {
            return (Outcome::Inconclusive, "not judged after a handler has failed".into());
        }
        if let Some(proof) = self.proof(required) {
            return match proof.vacuity(required) {
                Some(cause) => (Outcome::NotTested, cause),
                None => (Outcome::Proved, proof.extent(required)),
            };
        }
        let (samples, searches): (Vec<_>, Vec<_>) =
            all.iter().partition(|(one, _)| matches!(one.scope, Scope::Samples));
        let is_stopped =
            |(_, finding): &(&Evidence, &Finding)| matches!(finding, Finding::Open(Gap::Stopped));
        if searches.first().into_iter().chain(&samples).any(is_stopped) {
            return open(if self.violations.is_empty() { Gap::Stopped } else { Gap::Preempted });
        }
        let searched = searches
            .iter()
            .find(|(_, finding)| matches!(finding, Finding::Exhausted | Finding::CutOff(_)));
        let searched = searched.map(|(one, _)| {
            let qualifiers = one.statistics.search.iter().flat_map(|search| &search.qualifiers);
            let bounds = qualifiers.filter_map(|qualifier| match qualifier {
                Qualifier::Bound(_, text) => Some(text.as_str()),
                _ => None,
            });
            match Vec::from_iter(bounds).join(", ") {
                bounds if bounds.is_empty() => one.extent(required) + " within the bounds",
                bounds => format!("{} up to {bounds}", one.extent(required)),
            }
        });
        let is_sampled = samples.iter().any(|(_, finding)| matches!(finding, Finding::Sampled));
        let Question { method, search, .. } = &self.asked.question;
        // The gap "not monotone" matters only if no other engine has looked at the requirement.
        let gap = all.iter().filter(|(one, _)| !one.is_saturated() || all.len() == 1).find_map(
            |(_, finding)| if let Finding::Open(gap) = finding { Some(*gap) } else { None },
        );
        if let Some(cause) = self.vacuity(required).filter(|_| is_sampled || searched.is_some()) {
            return (Outcome::NotTested, cause);
        }
        // The liveness of a library is tested only in the runs whose faults end.
        let needs_recovery =
            self.asked.capabilities.has_opaque_states() && required.class.is_liveness();
        let runs = self.evidence.iter().map(|Evidence { statistics, .. }| match needs_recovery {
            true => statistics.recoveries.iter().sum(),
            false => statistics.runs,
        });
        let runs = count(runs.sum::<u64>(), "random run");
        match (searched, is_sampled) {
            (_, true) if *method == Method::Run || search.undecided.is_some() => {
                (Outcome::Holds, String::new())
            }
            (_, true) if search.adversarial_coins && required.class.is_liveness() => {
                open(Gap::FairCoins)
            }
            (Some(extent), true) => (Outcome::NoViolation, format!("{extent}, and in {runs}")),
            (Some(extent), false) => (Outcome::NoViolation, extent),
            (None, true) => (Outcome::NoViolation, format!("in {runs}")),
            _ if gap.is_none()
                && all.iter().any(|(_, finding)| matches!(finding, Finding::Vacuous)) =>
            {
                (Outcome::NotTested, "no run contained anything it applies to".into())
            }
            _ => open(gap.unwrap_or(if self.violations.is_empty() {
                Gap::Stopped
            } else {
                Gap::Preempted
            })),
        }
    }
}

#[cfg(test)]
mod tests;
