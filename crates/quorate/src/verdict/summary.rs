//! The answer in words: one line, and a few that explain it.

use std::collections::BTreeMap;
use std::fmt;
use std::fmt::{Debug, Display};

use quorate_kernel::{Faults, Inputs, Links, Timing};
use quorate_simulator::semantics::FaultModel;
use quorate_trace::{EventKind, LossCause, Outcome, Trace, UnsentCause};

use crate::all_sizes::AllSizes;
use crate::experiment::Experiment;
use crate::judge::Verdict;
use crate::question::{Fairness, Max, Method, Question};
use crate::verdict::note::{count, each, except_for};
use crate::verdict::{Judgment, Note, Report, SearchStatistics, Statistics};

/// Up to so many requirements that hold are given with their definitions.
const DEFINED_MAX: usize = 3;

impl Experiment {
    /// Returns what a verdict assumes besides group, faults and timing. One about a single run
    /// needs
    /// no inputs, and no parameters that were not set.
    pub(super) fn premises(&self, is_of_one_run: bool) -> Vec<String> {
        let Question { subject, model, bounds, search, script, .. } = &self.question;
        let links = self
            .model()
            .map(|it| it.links)
            .or(self.given_links())
            .filter(|it| *it != Links::Reliable);
        let has = |is_so: bool, phrase: &str| is_so.then(|| phrase.to_owned());
        let mut all = vec![
            has(self.model().is_some_and(|it| it.fifo), "FIFO links"),
            links.map(|links| format!("{} links", links.name())),
            has(
                links == Some(Links::Lossy) && self.model().is_some_and(|it| !it.duplicates),
                "no duplicates",
            ),
            bounds
                .max_losses
                .and_then(Max::count)
                .map(|max| format!("at most {}", count(max, "lost message"))),
            model.max_flips.filter(|max| *max > Max::Count(0)).map(|max| {
                max.count().map_or("any flipped bits".into(), |max| {
                    format!("at most {}", count(max, "flipped bit"))
                })
            }),
            model
                .protect
                .filter(|code| !code.is_none())
                .map(|code| format!("protected by {}", code.name())),
            has(search.fairness == Some(Fairness::Strong), "strong fairness"),
            subject
                .rounds
                .filter(|_| self.descriptor.in_rounds && self.network.is_some())
                .map(|it| count(it, "round")),
            has(search.adversarial_coins, "adversarial coins"),
        ];
        let mut parameters = subject.set.clone();
        if !is_of_one_run {
            all.extend(self.traitors.iter().map(|(who, _)| Some(format!("traitor {who}"))));
            all.push(has(
                script.iter().any(|it| !matches!(it.kind(), "traitor" | "request")),
                "the events given",
            ));
            all.push(has(self.has_requests(), "the requests given"));
            let kinds = self.input_kinds();
            let who = match kinds.contains(&Inputs::None) {
                true => each((0..).zip(&kinds).filter(|it| *it.1 != Inputs::None), " and ", |it| {
                    format!("p{}", it.0)
                }),
                false => "every process".into(),
            };
            let values =
                has(kinds.contains(&Inputs::Values), &format!("{} values, ", self.domain.size));
            all.push(match &self.inputs {
                Some(inputs) => Some(format!("inputs {}", self.input_names(inputs).join(","))),
                None => has(
                    !self.has_requests() && !who.is_empty(),
                    &format!("{}input at {who}", values.unwrap_or_default()),
                ),
            });
            all.push(has(model.requests_first && self.network.is_some(), "requests first"));
            for parameter in self.descriptor.parameters {
                parameters.entry(parameter.key.into()).or_insert(parameter.values[0].into());
            }
        }
        all.into_iter()
            .flatten()
            .chain(parameters.iter().map(|(key, value)| format!("{key}={value}")))
            .collect()
    }
}

impl Report {
    /// Returns the search whose bounds its first line states, since no random run goes beyond them.
    pub(super) fn stated_search(&self) -> Option<&SearchStatistics> {
        let is_stated = self.shown.is_none()
            && (self.leading_outcome() == Outcome::Proved || self.asked.is_bounded());
        self.statistics.search.as_ref().filter(|_| is_stated)
    }

    /// Returns the name of the faults of its first line. It has none that the bounds leave out.
    pub(super) fn faults(&self) -> String {
        let Some(mut model) = self.subject().model().cloned() else {
            return FaultModel { losses_max: 0, ..self.subject().fault_model() }
                .fault_kinds()
                .to_string();
        };
        let proof = self.stated_search().and(self.proof.as_ref());
        model.restarts &= proof.map_or(&self.bounds, |it| &it.question.bounds).max_restarts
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

    /// Returns the timing of its first line. A finite asynchronous run is also one before GST.
    pub(super) fn timing(&self) -> Timing {
        let is_variation = self.notes.iter().any(|note| matches!(note, Note::Variation(_)));
        if is_variation { self.subject().timing() } else { self.asked.timing() }
    }

    /// Returns the outcome whose word begins the first line. A proof of safety is said first, even
    /// if other requirements are only sampled.
    pub fn leading_outcome(&self) -> Outcome {
        let is_partly_proved = self.proof.is_some()
            && self.outcome == Outcome::NoViolation
            && self.cut_short.is_none();
        if is_partly_proved { Outcome::Proved } else { self.outcome }
    }

    /// Returns the first line after the word of the outcome: the requirements, and in parentheses
    /// the protocol, the group, the model and the bounds.
    pub fn headline(&self) -> String {
        let Statistics { search, all_sizes, runs, scenes, .. } = &self.statistics;
        let claim = match (self.violation(), all_sizes, self.leading_outcome()) {
            (Some(it), ..)
                if it.required.promised && !self.is_untimely() || it.required.asks_if_reachable =>
            {
                format!(": {}", it.required.name)
            }
            (Some(it), ..) => format!(" (not promised here): {}", it.required.name),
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
            (.., Outcome::NoViolation) if self.asked.is_library() && *scenes > 0 => {
                " in a guided search (not a proof)".into()
            }
            (.., Outcome::NoViolation) => {
                match search.as_ref().map(|it| (it.runs, count(it.states, "state"))) {
                    Some((None, states)) if *runs > 0 => {
                        format!(" in {states} and {}", count(*runs, "run"))
                    }
                    Some((None, states)) => format!(" in {states}"),
                    search => format!(
                        " in {} (not a proof)",
                        count(search.and_then(|it| it.0).unwrap_or((*runs).into()), "run")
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
                if self.requirements.iter().all(|it| all.uncovered.contains(&it.required.name)) =>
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
        model.extend(subject.descriptor.roles.iter().map(|it| format!("{} {}", it.count, it.name)));
        let is_lossy = subject.assumptions().links == Links::Lossy;
        model.push(match &*self.faults() {
            "none" if subject.faults == Faults::None && subject.assumptions().restarts => {
                "no permanent faults".into()
            }
            "none" => if is_lossy { "no faulty process" } else { "no faults" }.into(),
            faults => format!("{} faults", faults.trim_start_matches("none+")),
        });
        if all_sizes.is_some_and(|it| it.is_of_quorums) {
            return model.join(", ");
        }
        model.extend(subject.descriptor.signed.then(|| "signed messages".into()));
        let rounds = self.run.as_ref().filter(|_| all_sizes.is_none());
        let rounds =
            rounds.map(|run| run.trace.as_ref().map_or(run.cost.rounds, |it| it.header.rounds));
        model.push(match (&subject.network, self.timing()) {
            (None, _) => rounds.map_or("synchronous rounds".into(), |it| count(it, "round")),
            (_, Timing::Partial) => "partial synchrony".into(),
            (_, timing) => timing.name().into(),
        });
        let mut scope = self.stated_search().map_or(Vec::new(), |it| it.scope.clone());
        let stated = self.stated_search().and(self.proof.as_ref()).unwrap_or(subject);
        scope.extend(
            stated.premises(self.shown.is_some() || subject.question.method == Method::Run),
        );
        each([model, scope].iter().filter(|it| !it.is_empty()), "; ", |it| it.join(", "))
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
            .filter(|it| !it.because.is_empty())
            .map(|it| format!("shown:  {}", it.because));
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
        let shown = self.violation().map(|it| it.required.name);
        let mut groups: Vec<(Outcome, &str, Vec<&str>)> = Vec::new();
        // A violation ends the work, so beside it only what is settled is worth a line.
        let order = if shown.is_some() {
            &[Proved, Holds, Violated][..]
        } else {
            &[Proved, Holds, NoViolation, NotTested, Inconclusive]
        };
        for &outcome in order {
            for one in self
                .requirements
                .iter()
                .filter(|it| it.outcome == outcome && Some(it.required.name) != shown)
            {
                let remark =
                    if shown.is_some() || outcome == Inconclusive && self.cut_short.is_some() {
                        ""
                    } else {
                        &one.remark
                    };
                match groups.iter_mut().find(|it| (it.0, it.1) == (outcome, remark)) {
                    Some((.., names)) => names.push(one.required.name),
                    None => groups.push((outcome, remark, vec![one.required.name])),
                }
            }
        }
        let is_named = self.leading_outcome() == Proved
            && self.statistics.all_sizes.is_none()
            && groups.iter().filter(|it| it.0 == Proved).count() == 1;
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
        let needs_bounds = groups.iter().any(|it| it.0 == Proved || shown.is_none());
        if let Some(search) = self
            .statistics
            .search
            .as_ref()
            .filter(|_| needs_bounds && self.stated_search().is_none())
        {
            let asked = self.asked.premises(false);
            let narrower = search.premises.iter().filter(|it| !asked.contains(it));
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
                    .filter(|it| it.outcome != NotTested || !self.asked.is_library())
                    .map(|it| format!("{} means: {}", it.required.name, it.required.text)),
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

/// Writes the answer, and a violation as the scenario that gives it.
impl Display for Verdict {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(out, "{}{}", self.leading_outcome().word(), self.headline())?;
        let notes = self.notes.iter().map(Note::to_string);
        self.explanation()
            .into_iter()
            .chain(self.outcomes())
            .chain(notes)
            .try_for_each(|line| writeln!(out, "  {line}"))?;
        // Writing the script runs handlers. If one panics while the message of another panic is
        // formatted, the process aborts.
        let may_run = !(std::thread::panicking() && self.asked.is_user_defined);
        let run = self
            .shown
            .and(self.run.as_ref())
            .filter(|_| may_run)
            .and_then(|run| run.question().ok());
        run.map_or(Ok(()), |run| write!(out, "\nThe run, as a scenario:\n{}", run.to_toml()))
    }
}

impl Debug for Verdict {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        Display::fmt(self, out)
    }
}
