//! The answer in words: one line, and a few that explain it.

use std::collections::BTreeMap;

use quorate_kernel::{Faults, Links, Timing};
use quorate_simulator::semantics::FaultModel;
use quorate_trace::{EventKind, LossCause, Outcome, Trace, UnsentCause};

use crate::experiment::Required;
use crate::note::except_for;
use crate::phrase::{count, each};
use crate::question::{Max, Method};
use crate::verdict::{AllSizes, Judgment, Note, Report, SearchStatistics, Statistics};

/// The most requirements that hold for which the answer also gives their definitions.
const DEFINED_MAX: usize = 3;

impl Report {
    /// Returns the search whose bounds the verdict's first line states, since no random run goes
    /// beyond them.
    pub(super) fn stated_search(&self) -> Option<&SearchStatistics> {
        let is_stated = self.shown.is_none()
            && (self.leading_outcome() == Outcome::Proved || self.asked.is_bounded());
        self.statistics.search.as_ref().filter(|_| is_stated)
    }

    /// Returns the name of the faults in the verdict's first line, without the faults that the
    /// bounds leave out.
    pub(super) fn faults(&self) -> String {
        let Some(mut model) = self.subject().model().cloned() else {
            return FaultModel { losses_max: 0, ..self.subject().fault_model() }
                .fault_kinds()
                .to_string();
        };
        let proof = self.stated_search().and(self.proof.as_ref());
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

    /// Returns the timing in the verdict's first line. A finite asynchronous run is also one before
    /// GST.
    pub(super) fn timing(&self) -> Timing {
        let is_variation = self.notes.iter().any(|note| matches!(note, Note::Variation(_)));
        if is_variation { self.subject().timing() } else { self.asked.timing() }
    }

    /// Returns the outcome whose word begins the first line. A proof of safety is said first, even
    /// if other requirements are only sampled.
    pub fn leading_outcome(&self) -> Outcome {
        let is_partly_proved = self.proof.is_some() && self.outcome == Outcome::NoViolation;
        if is_partly_proved { Outcome::Proved } else { self.outcome }
    }

    /// Returns the first line after the word of the outcome: the requirements, and in parentheses
    /// the protocol, the group, the model and the bounds.
    pub fn headline(&self) -> String {
        let Statistics { search, all_sizes, runs, scenes, .. } = &self.statistics;
        let claim = match (self.violation(), all_sizes, self.leading_outcome()) {
            (Some(broken), ..)
                if self.is_promised(&broken.required) || broken.required.asks_if_reachable =>
            {
                format!(": {}", broken.required.name)
            }
            (Some(broken), ..) => format!(" (not promised here): {}", broken.required.name),
            (_, Some(all_sizes), _) => self.claim_of_sizes(all_sizes),
            (.., Outcome::Proved) => format!(": {}", self.names(Outcome::Proved).join(", ")),
            (.., Outcome::Holds) => format!(
                ": this run{}",
                each(&self.notes, "", |note| match note {
                    Note::Followed { events, skipped } if !skipped.is_empty() =>
                        format!(", without {} of the trace's {events} events", skipped.len()),
                    _ => String::new(),
                })
            ),
            (.., Outcome::NoViolation)
                if self.asked.capabilities.has_opaque_states() && *scenes > 0 =>
            {
                " in a guided search (not a proof)".into()
            }
            (.., Outcome::NoViolation) => {
                match search.as_ref().map(|search| (search.runs, count(search.states, "state"))) {
                    Some((None, states)) if *runs > 0 => {
                        format!(" in {states} and {}", count(*runs, "run"))
                    }
                    Some((None, states)) => format!(" in {states}"),
                    search => format!(
                        " in {} (not a proof)",
                        count(search.and_then(|counts| counts.0).unwrap_or((*runs).into()), "run")
                    ),
                }
            }
            _ => String::new(),
        };
        let short = if self.cut_short.is_some() && self.is_clean() {
            ", but the plan was cut short"
        } else {
            ""
        };
        format!("{claim} ({}){short}", self.model())
    }

    /// Returns true if the protocol promises a requirement for the run that is shown.
    fn is_promised(&self, required: &Required) -> bool {
        required.promised
            && (!self.is_untimely() || self.asked.promises_without_synchrony(required.name))
    }

    fn claim_of_sizes(&self, all: &AllSizes) -> String {
        let (sizes, except, is_proved) =
            (all.sizes, except_for(&all.uncovered), self.outcome == Outcome::Proved);
        let start = if is_proved { "" } else { ": proved" };
        match (&all.threshold, all.proved) {
            (Some((key, _)), None) => format!(": no formula for {key} is proved for {sizes}"),
            (Some((key, formulas)), _) => {
                format!("{start} for {sizes}{except} with {key} = {}", formulas.join(" or "))
            }
            (_, None) if self.cut_short.is_some() => ": the budget is spent".into(),
            (_, None)
                if self
                    .requirements
                    .iter()
                    .all(|judgment| all.uncovered.contains(&judgment.required.name)) =>
            {
                format!(": no proof for all sizes can cover {}", all.uncovered.join(", "))
            }
            (_, None) => format!(": no proof for {sizes}"),
            (_, Some(proved)) if proved != sizes => format!(": proved only for {proved}"),
            _ if !all.is_of_quorums => format!("{start} for {sizes}{except}"),
            _ if is_proved => format!(
                " for {sizes}, of the quorums alone: {}",
                self.names(Outcome::Proved).join(", ")
            ),
            _ => format!(": the quorums are proved for {sizes}, and that is all"),
        }
    }

    fn model(&self) -> String {
        let (subject, all_sizes) =
            (self.subject(), self.statistics.all_sizes.as_ref().filter(|_| self.shown.is_none()));
        let mutant = each(&subject.mutant, "", |mutant| format!(" with the error {}", mutant.id));
        let mut model = vec![format!("{}{mutant}", subject.descriptor.name)];
        model.extend(
            all_sizes
                .is_none()
                .then(|| format!("n = {}, f = {}", subject.group.n, subject.group.f)),
        );
        model.extend(
            subject.descriptor.roles.iter().map(|role| format!("{} {}", role.count, role.name)),
        );
        let is_lossy = subject.assumptions().links == Links::Lossy;
        model.push(match &*self.faults() {
            "none" if subject.faults == Faults::None && subject.assumptions().restarts => {
                "no permanent faults".into()
            }
            "none" => if is_lossy { "no faulty process" } else { "no faults" }.into(),
            faults => format!("{} faults", faults.trim_start_matches("none+")),
        });
        if all_sizes.is_some_and(|all| all.is_of_quorums) {
            return model.join(", ");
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
        let mut scope = self.stated_search().map_or(Vec::new(), |search| search.scope.clone());
        let stated = self.stated_search().and(self.proof.as_ref()).unwrap_or(subject);
        scope.extend(
            stated.premises(self.shown.is_some() || subject.question.method == Method::Run),
        );
        each([model, scope].iter().filter(|part| !part.is_empty()), "; ", |part| part.join(", "))
    }

    /// Returns the lines that follow the first: what is broken and how, or why the work ended.
    pub fn explanation(&self) -> Vec<String> {
        let Some(Judgment { required, witness, .. }) = self.violation() else {
            return self
                .cut_short
                .iter()
                .map(|stop| format!("The plan was cut short: {stop}."))
                .collect();
        };
        let because = witness
            .iter()
            .filter(|witness| !witness.because.is_empty())
            .map(|witness| format!("shown:  {}", witness.because));
        let faults = self.trace().filter(|_| self.asked.question.method != Method::Run).map(faults);
        let broken = match required.asks_if_reachable {
            true => "This can happen.".into(),
            false => format!("broken: {}", required.text),
        };
        [broken].into_iter().chain(because).chain(faults).collect()
    }

    /// Returns the outcomes of the requirements that the first line does not settle, with what is
    /// proved first. Equal outcomes share a line.
    pub fn outcomes(&self) -> Vec<String> {
        use Outcome::{Holds, Inconclusive, NoViolation, NotTested, Proved, Violated};
        let shown = self.violation().map(|judgment| judgment.required.name);
        let mut groups: Vec<(Outcome, &str, Vec<&str>)> = Vec::new();
        // A violation ends the work, so beside it only what is settled is worth a line.
        let order = if shown.is_some() {
            &[Proved, Holds, Violated][..]
        } else {
            &[Proved, Holds, NoViolation, NotTested, Inconclusive]
        };
        for &outcome in order {
            for one in self.requirements.iter().filter(|judgment| {
                judgment.outcome == outcome && Some(judgment.required.name) != shown
            }) {
                let remark =
                    if shown.is_some() || outcome == Inconclusive && self.cut_short.is_some() {
                        ""
                    } else {
                        &one.remark
                    };
                match groups.iter_mut().find(|group| (group.0, group.1) == (outcome, remark)) {
                    Some((.., names)) => names.push(one.required.name),
                    None => groups.push((outcome, remark, vec![one.required.name])),
                }
            }
        }
        let is_named = self.leading_outcome() == Proved
            && self.statistics.all_sizes.is_none()
            && groups.iter().filter(|group| group.0 == Proved).count() == 1;
        let mut lines: Vec<String> = groups
            .iter()
            .map(|(outcome, remark, names)| match outcome {
                Proved if is_named => (*remark).into(),
                NoViolation if self.leading_outcome() == Proved => {
                    format!("not proved: {}; no violation {remark}", names.join(", "))
                }
                Violated => format!("also violated: {}", names.join(", ")),
                _ if remark.is_empty() => format!("{}: {}", outcome.word(), names.join(", ")),
                _ => format!("{}: {}; {remark}", outcome.word(), names.join(", ")),
            })
            .collect();
        let needs_bounds = groups.iter().any(|group| group.0 == Proved || shown.is_none());
        if let Some(search) = self
            .statistics
            .search
            .as_ref()
            .filter(|_| needs_bounds && self.stated_search().is_none())
        {
            let asked = self.asked.premises(false);
            let narrower = search.premises.iter().filter(|premise| !asked.contains(premise));
            let bounds = each(search.scope.iter().chain(narrower), ", ", String::clone);
            lines.extend((!bounds.is_empty()).then(|| format!("bounds of the search: {bounds}")));
        }
        if self.is_clean()
            && self.asked.question.method == Method::Check
            && self.requirements.len() <= DEFINED_MAX
        {
            lines.extend(
                self.requirements
                    .iter()
                    .filter(|judgment| {
                        judgment.outcome != NotTested
                            || !self.asked.capabilities.has_opaque_states()
                    })
                    .map(|judgment| {
                        format!("{} means: {}", judgment.required.name, judgment.required.text)
                    }),
            );
        }
        lines
    }
}

/// Counts the faults of a run by kind, as in `faults: 1 crash, 2 lies`.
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
        (true, 0) if time.is_some() => {
            "faults: none, only the order and the delays of events".into()
        }
        (true, 0) => "faults: none".into(),
        (true, faulty) => format!("faults: {faulty} of {} processes faulty", trace.header.n),
        _ => format!("faults: {}", each(counts, ", ", |(noun, number)| count(number, noun))),
    }
}
