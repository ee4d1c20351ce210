//! The lines of a verdict after the first. Each answers one question of a sceptical reader.

use std::collections::BTreeMap;

use quorate_kernel::any::is_no_panic;
use quorate_kernel::{Faults, Links, RequirementClass, Timing};
use quorate_simulator::semantics::FaultModel;
use quorate_trace::{EventKind, LossCause, Outcome, Trace, UnsentCause};

use crate::experiment::Required;
use crate::phrase::{assumed, count, each};
use crate::question::{Max, Method, Question};
use crate::verdict::{Extent, Judgment, Report};

/// The most requirements that hold for which the answer also gives their definitions.
const DEFINED_MAX: usize = 3;

/// A line of a verdict after the first. It displays with its label in a column.
#[derive(Clone, PartialEq, Eq, Debug, derive_more::Display)]
#[display("{label:<10}  {text}")]
#[non_exhaustive]
pub struct Line {
    /// A word or two that say what the line is about, such as `only up to`. A line without a label
    /// has a command that belongs to the line before it.
    pub label: &'static str,
    /// The rest of the line.
    pub text: String,
    /// Whether the first line could mislead without this one.
    pub is_essential: bool,
}

/// Returns the line with these items, if there are any.
fn listed(
    label: &'static str,
    items: &[impl ToString],
    separator: &str,
) -> Option<(&'static str, String)> {
    (!items.is_empty()).then(|| (label, each(items, separator, ToString::to_string)))
}

impl Report {
    /// Returns the name of the faults in the verdict, without the faults that the
    /// bounds leave out.
    pub(super) fn faults(&self) -> String {
        let Some(mut model) = self.subject().model().cloned() else {
            return FaultModel { losses_max: 0, ..self.subject().fault_model() }
                .fault_kinds()
                .to_string();
        };
        let proof = self.proof.as_ref();
        model.restarts &= proof.map_or(&self.bounds, |proof| &proof.question.bounds).max_restarts
            != Some(Max::Count(0));
        let has_no_crash =
            model.faults == Faults::Crash && self.bounds.max_crashes == Some(Max::Count(0));
        if has_no_crash || model.faulty_max == 0 && !model.restarts {
            (model.faults, model.lossy_disks) = (Faults::None, false);
        }
        let is_silent =
            model.faults == Faults::Byzantine && self.bounds.max_lies == Some(Max::Count(0));
        let kinds = model.fault_kinds();
        if is_silent { format!("fail-silent{}", kinds.suffixes()) } else { kinds.to_string() }
    }

    /// Returns the timing in the verdict. A finite asynchronous run is also one before
    /// GST.
    pub(super) fn timing(&self) -> Timing {
        if self.is_of_variation { self.subject().timing() } else { self.asked.timing() }
    }

    /// Returns the model of the verdict in phrases: faults, timing, links, inputs and parameters.
    pub fn model(&self) -> Vec<String> {
        let (subject, all_sizes) =
            (self.subject(), self.statistics.all_sizes.as_ref().filter(|_| self.shown.is_none()));
        let is_lossy = subject.assumptions().links == Links::Lossy;
        let has_restarts = subject.model().is_some_and(|model| model.restarts);
        let mut model = vec![match &*self.faults() {
            "none" if subject.faults == Faults::None && has_restarts => {
                "no permanent faults".into()
            }
            "none" => if is_lossy { "no faulty process" } else { "no faults" }.into(),
            faults => format!("{} faults", faults.trim_start_matches("none+")),
        }];
        if all_sizes.is_some_and(|all| all.is_of_quorums) {
            return model;
        }
        model.extend(subject.descriptor.signed.then(|| "signed messages".into()));
        let rounds = self.run.as_ref().filter(|_| all_sizes.is_none());
        let rounds = rounds
            .map(|run| run.trace.as_ref().map_or(run.cost.rounds, |trace| trace.header.rounds));
        model.push(match (&subject.network, self.timing()) {
            (None, _) => rounds.map_or("synchronous rounds".into(), |last| count(last, "round")),
            (_, Timing::Partial) => "partial synchrony".into(),
            (_, timing) => timing.name().into(),
        });
        // A proof within bounds may set parameters that the question leaves open.
        let mut stated = subject.clone();
        self.proof
            .iter()
            .for_each(|proof| stated.question.subject.set.clone_from(&proof.question.subject.set));
        model.extend(
            stated.premises(self.shown.is_some() || subject.question.method == Method::Run),
        );
        let faults = subject.model().map_or(&[][..], |model| model.roles.others());
        model.extend(subject.descriptor.roles.iter().zip(faults).filter_map(|(role, faults)| {
            let (name, count, f) = (role.name, role.count, faults.f);
            Some(match (count, f, faults.restarts) {
                (1, 0, false) => return None,
                (1, 0, true) => format!("{} may restart", role.singular),
                (1, _, false) => format!("{} may crash", role.singular),
                (1, _, true) => format!("{} may crash or restart", role.singular),
                (_, 0, false) => format!("{name} = {count}"),
                (_, 0, true) => format!("{name} = {count} (may restart)"),
                (_, _, false) => format!("{name} = {count} (f = {f})"),
                (_, _, true) => format!("{name} = {count} (f = {f}, may restart)"),
            })
        }));
        model
    }

    /// Returns the lines that follow the first, in the order in which they are shown.
    pub fn lines(&self) -> Vec<Line> {
        use Outcome::{Holds, Inconclusive, NoViolation, NotTested, Proved, Violated};
        let Extent { bounds, restrictions, assumes, idle_rules, never_ran, unchanged, .. } =
            &self.extent;
        let line = |is_essential| move |(label, text)| Line { label, text, is_essential };
        let is_shown = self.shown.is_some();
        let mut all = Vec::from_iter(self.explanation().into_iter().map(line(true)));
        let first: &[Outcome] = if is_shown {
            &[]
        } else if self.outcome == NotTested {
            &[NotTested, Proved]
        } else {
            &[Proved]
        };
        let Question { method, subject, .. } = &self.asked.question;
        // Who has named a requirement must learn that it was not tested.
        let is_wanted =
            self.outcome == NotTested || *method != Method::Run && !subject.require.is_empty();
        let outcome =
            |(label, text)| Line { label, text, is_essential: is_wanted && label == "not tested" };
        all.extend(self.outcomes(first).into_iter().map(outcome));
        all.extend(
            self.extent.lemmas.iter().map(|text| ("because", (*text).into())).map(line(false)),
        );
        all.extend(listed("model", &self.model(), ", ").map(line(true)));
        // A violation ends the work, so beside it only what is settled is worth a line.
        let last = if is_shown {
            &[Violated, Holds, Proved][..]
        } else {
            &[Holds, NoViolation, NotTested, Inconclusive]
        };
        let last =
            self.outcomes(&Vec::from_iter(last.iter().copied().filter(|one| !first.contains(one))));
        let (before, after) = if is_shown || self.leading_outcome() != Proved {
            (last, Vec::new())
        } else {
            (Vec::new(), last)
        };
        all.extend(before.into_iter().map(outcome));
        all.extend(listed("for any", &self.unbounded(), ", ").map(line(false)));
        let limits = [listed("only up to", bounds, ", "), listed("only for", restrictions, ", ")];
        all.extend(limits.into_iter().flatten().map(line(true)));
        for condition in &self.extent.only_if {
            let text = format!(
                "{}. Otherwise {} is violated:",
                assumed(condition.assumption),
                condition.requirement
            );
            all.extend([("only if", text), ("", condition.question.command())].map(line(true)));
        }
        all.extend(listed("assumes", assumes, "; ").map(line(true)));
        all.extend(after.into_iter().map(outcome));
        let is_cause = self.outcome == NotTested;
        let noun = if idle_rules.len() == 1 { "the rule" } else { "the rules" };
        let rules = (!idle_rules.is_empty()).then(|| format!("{noun} {}", idle_rules.join(", ")));
        let never_ran = Vec::from_iter(rules.iter().chain(never_ran));
        all.extend(listed("never ran", &never_ran, "; ").map(line(is_cause)));
        let constant = |(name, fields): &(&str, Vec<String>)| {
            ("unchanged", format!("{}, which is all that {name} reads", fields.join(" and ")))
        };
        all.extend(unchanged.iter().map(constant).map(line(true)));
        all.extend(self.definitions().into_iter().map(line(false)));
        all
    }

    /// Returns what the proofs cover without a bound. Inputs are taken from a few values only.
    fn unbounded(&self) -> Vec<String> {
        let inputs = || format!("inputs of {}", count(self.asked.domain.size, "value"));
        let nouns = self.extent.unbounded.iter();
        nouns
            .map(|&noun| if noun == super::Unbounded::Inputs { inputs() } else { noun.to_string() })
            .collect()
    }

    /// Returns what is broken and how, or why the work has ended.
    fn explanation(&self) -> Vec<(&'static str, String)> {
        let is_counted = self.statistics.all_sizes.is_none() && self.shown.is_none();
        let whole = (!self.fitted().1 && !is_counted).then(|| self.claims().swap_remove(0));
        let whole =
            whole.map(|claim| ("in full", format!("{}{claim}", self.leading_outcome().word())));
        let Some(Judgment { required, witness, .. }) = self.violation() else {
            return whole
                .into_iter()
                .chain(self.cut_short.map(|stop| ("cut short", stop.to_string())))
                .collect();
        };
        let because = witness
            .iter()
            .filter(|witness| !witness.because.is_empty())
            .map(|witness| ("shown", witness.because.clone()));
        let faults = self
            .trace()
            .filter(|_| self.asked.question.method != Method::Run)
            .map(|trace| ("faults", faults(trace)));
        let broken = match required.asks_if_reachable {
            true => ("reached", "this can happen".into()),
            false => ("broken", required.text.into()),
        };
        whole.into_iter().chain([broken]).chain(because).chain(faults).collect()
    }

    /// Returns the requirements with these outcomes, and what each outcome rests on. Requirements
    /// for which that is the same share a line.
    fn outcomes(&self, wanted: &[Outcome]) -> Vec<(&'static str, String)> {
        let shown = self.violation().map(|judgment| judgment.required.name);
        let mut groups: Vec<(Outcome, &str, Vec<&str>)> = Vec::new();
        for &outcome in wanted {
            let all = self.requirements.iter();
            for one in all.filter(|one| one.outcome == outcome && Some(one.required.name) != shown)
            {
                let is_told = shown.is_none()
                    && !(outcome == Outcome::Inconclusive && self.cut_short.is_some());
                let remark = if is_told { &one.remark } else { "" };
                match groups.iter_mut().find(|group| (group.0, group.1) == (outcome, remark)) {
                    Some((.., names)) => names.push(one.required.name),
                    None => groups.push((outcome, remark, vec![one.required.name])),
                }
            }
        }
        let are_in_headline = |outcome| {
            self.leading_outcome() == outcome
                && self.fitted().1
                && self.statistics.all_sizes.is_none()
                && groups.iter().filter(|group| group.0 == outcome).count() == 1
        };
        let line = |(outcome, remark, names): &(Outcome, &str, Vec<&str>)| {
            let label = match outcome {
                Outcome::NoViolation if self.statistics.runs > 0 => "sampled",
                Outcome::NoViolation => "not proved",
                Outcome::NotTested => "not tested",
                Outcome::Inconclusive => "open",
                other => other.word(),
            };
            let names = names.join(", ");
            (
                label,
                match outcome {
                    _ if remark.is_empty() => names,
                    Outcome::Proved | Outcome::NotTested if are_in_headline(*outcome) => {
                        (*remark).into()
                    }
                    Outcome::NoViolation => format!("{names}: no violation {remark}"),
                    _ => format!("{names}: {remark}"),
                },
            )
        };
        groups.iter().map(line).collect()
    }

    /// Returns the definitions of the requirements, if they are few and none is violated. That of
    /// a deadlock is given among many too, since its name promises more than a proof covers.
    fn definitions(&self) -> Vec<(&'static str, String)> {
        let is_wanted = self.is_clean() && self.asked.question.method == Method::Check;
        let is_deadlock = |required: &Required| required.class == RequirementClass::Deadlock;
        let is_judged = |judgment: &&Judgment| {
            is_wanted
                && (self.requirements.len() <= DEFINED_MAX || is_deadlock(&judgment.required))
                && (judgment.outcome != Outcome::NotTested
                    || !self.asked.capabilities.has_opaque_states())
        };
        let all = self
            .requirements
            .iter()
            .filter(is_judged)
            .filter(|one| !is_no_panic(one.required.name));
        all.map(|Judgment { required, .. }| {
            let gap =
                if is_deadlock(required) { "; a run that never ends is not judged" } else { "" };
            ("means", format!("{}: {}{gap}", required.name, required.text))
        })
        .collect()
    }
}

/// Counts the faults of a run by kind, as in `1 crash, 2 lies`.
fn faults(trace: &Trace) -> String {
    let (mut counts, time) = (BTreeMap::<_, u64>::new(), trace.header.time.as_ref());
    for event in &trace.events {
        let noun = match &event.kind {
            EventKind::Crash { .. } => "crash",
            EventKind::Restart { .. } => "restart",
            EventKind::Send { honest: Some(_), .. } | EventKind::Send { spontaneous: true, .. } => {
                "lie"
            }
            EventKind::Unsent { cause: UnsentCause::Silence, .. } => "silence",
            EventKind::Unsent { cause: UnsentCause::Omission, .. } => "lost message",
            // A message to a process that is down is no fault of its own.
            EventKind::Lost { cause: LossCause::Down, .. } => continue,
            EventKind::Lost { .. } | EventKind::Missed { .. } => "lost message",
            EventKind::Duplicate { .. } => "duplicate",
            EventKind::Flip { .. }
            | EventKind::FlipRecord { .. }
            | EventKind::Send { flipped: Some(_), .. } => "flipped bit",
            EventKind::Pause { .. } => "pause",
            EventKind::Step { .. } | EventKind::Drift { .. } => "wrong clock",
            EventKind::Cut { .. } => "partition",
            _ => continue,
        };
        *counts.entry(noun).or_default() += 1;
    }
    match (counts.is_empty(), trace.header.faulty.len()) {
        (true, 0) if time.is_some() => "none, only the order and the delays of events".into(),
        (true, 0) => "none".into(),
        (true, faulty) => format!("{faulty} of {} processes faulty", trace.header.n),
        _ => each(counts, ", ", |(noun, number)| count(number, noun)),
    }
}
