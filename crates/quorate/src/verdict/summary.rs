//! The lines of a verdict after the first. Each answers one question of a sceptical reader, such as
//! "in which model?" or "up to which bounds?".
//!
//! This file only puts into words what the judge has decided, and decides nothing itself. It writes
//! every line in full, and in a form that fits one row of a terminal. A front end chooses among
//! them by their [`Topic`].
//!
//! Terms:
//! - The *judge* gives each requirement its outcome. Of the outcomes, `Proved` is about every run
//!   of a scope, `NoViolation` only about the runs that were tried, and `Holds` about a single run.
//!   `NotTested` means that no run could have violated the requirement.
//! - A verdict is *clean* if its outcome is "proved", "no violation" or, for a single run, "holds".
//! - `Report::shown` is set if the verdict shows a violation. The *subject* is the experiment of
//!   that violation, or else the one that was *asked*.
//! - A *variation* is another group, model or setting in which the protocol also claims to be
//!   correct, and which a check tries if the question leaves it open.
//! - `Report::proof` is the experiment of a search that has proved something only within bounds
//!   that Quorate has chosen. The *extent* lists the bounds and assumptions of the proofs.
//! - A *premise* is a phrase for one part of the model, such as "FIFO links".
//! - The *group* is the n processes of which f may fail. A *role* is a further kind of process,
//!   such as a client, with a count and an f of its own.
//! - A *library* is third-party code behind an adapter. Its states are *opaque*: the engines know
//!   them only by name.

use std::collections::BTreeMap;
use std::fmt::Display;

use quorate_catalogue::capabilities::Origin;
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{Faults, Inputs, Links, RequirementClass, Timing};
use quorate_simulator::semantics::FaultModel;
use quorate_trace::{EventKind, LossCause, Outcome, Trace, UnsentCause};

use crate::assumed::acceptance;
use crate::phrase::{abridged, assumed, count, each};
use crate::question::{Max, Method};
use crate::task::Task;
use crate::verdict::{Judgment, Note, Report, Status, clock_faults};

/// The most requirements that hold for which the answer also gives their definitions.
const DEFINED_MAX: usize = 3;

/// The characters that a row of 100 leaves for the text, beside its indent and its label.
const ROOM: usize = 86;

/// What a line of a verdict is about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Topic {
    /// The claim of the first line, which had no room for all of it.
    Claim,
    /// Why the work has ended early.
    CutShort,
    /// The definition of the requirement that is violated.
    Broken,
    /// What violates that requirement in the counterexample.
    Witness,
    /// The faults of the counterexample.
    Faults,
    /// The requirements that have this outcome, and what it rests on.
    Requirements(Outcome),
    /// A lemma that explains a proof.
    Lemma,
    /// The faults, timing, links and parameters.
    Model,
    /// What the proofs cover without a bound.
    Unbounded,
    /// The bounds that have ended some run.
    Bounds,
    /// The inputs or other beginnings to which the runs are restricted.
    Restrictions,
    /// An assumption without which a counterexample is known.
    OnlyIf,
    /// The command that shows the counterexample of this item of
    /// [`Extent::only_if`](super::Extent).
    Counterexample(usize),
    /// The declaration or the option that accepts those assumptions.
    Acceptance,
    /// The condition under which termination is proved.
    Termination,
    /// That a database is serializable, which nobody has declared.
    Isolation,
    /// The assumptions that the proofs may or may not need.
    Assumptions,
    /// The rules and the code that no run has exercised.
    Uncovered,
    /// An invariant that reads only fields which never change.
    Unchanged,
    /// The definition of a requirement that holds.
    Definition,
}

/// A line of a verdict after the first. It displays with its label in a column.
#[derive(Clone, PartialEq, Eq, Debug, derive_more::Display)]
#[display("{label:<10}  {text}")]
#[non_exhaustive]
pub struct Line {
    /// What the line is about.
    pub topic: Topic,
    /// The topic in a word or two, such as `only up to`. A command has no label.
    pub label: &'static str,
    /// The rest of the line.
    pub text: String,
    /// The text for a short verdict. A list is cut to fit one row, and then ends in `and 3 more`.
    pub brief: String,
    /// Whether the first line could mislead without this one.
    pub is_essential: bool,
}

impl Line {
    /// Creates an essential line whose text has no shorter form.
    fn new(topic: Topic, label: &'static str, text: impl Into<String>) -> Self {
        let text = text.into();
        Self { topic, label, brief: text.clone(), text, is_essential: true }
    }

    /// Creates an essential line that lists some items, unless there are none.
    fn list(
        topic: Topic,
        label: &'static str,
        items: &[impl Display],
        separator: &str,
    ) -> Option<Self> {
        if items.is_empty() {
            return None;
        }
        let line = Self::new(topic, label, each(items, separator, ToString::to_string));
        Some(Self { brief: abridged(items, separator, ROOM), ..line })
    }

    fn essential_if(self, is_essential: bool) -> Self {
        Self { is_essential, ..self }
    }
}

/// Requirements that share a line, because they have the same outcome for the same reason.
struct SameOutcome<'r> {
    status: Status,
    outcome: Outcome,
    /// What the outcome rests on, such as `in all 20 states`. It may be empty.
    remark: &'r str,
    names: Vec<&'static str>,
}

impl Report {
    /// Returns the name of the faults that the verdict is about, such as `crash-recovery`.
    ///
    /// A kind of fault whose bound is 0 happens in no run, so naming it would claim too much.
    pub(super) fn faults(&self) -> String {
        let Some(mut model) = self.subject().model().cloned() else {
            // In synchronous rounds, losses are named with the links.
            let without_losses = FaultModel { losses_max: 0, ..self.subject().fault_model() };
            return without_losses.fault_kinds().to_string();
        };

        let none = Some(Max::Count(0));
        // A proof within bounds may have had no restarts although the question allows them.
        let searched = self.proof.as_ref().map_or(&self.bounds, |proof| &proof.question.bounds);
        if searched.max_restarts == none {
            model.restarts = false;
        }

        let has_no_crash = model.faults == Faults::Crash && self.bounds.max_crashes == none;
        if has_no_crash || (model.faulty_max == 0 && !model.restarts) {
            model.faults = Faults::None;
            model.lossy_disks = false;
        }

        // A traitor that may not lie can only fall silent.
        let kinds = model.fault_kinds();
        if model.faults == Faults::Byzantine && self.bounds.max_lies == Some(Max::Count(0)) {
            return format!("fail-silent{}", kinds.suffixes());
        }
        kinds.to_string()
    }

    /// Returns the timing that the verdict is about.
    ///
    /// That is the timing that was asked, even if an asynchronous search has found the run: every
    /// finite asynchronous run is also a run of partial synchrony before the network is timely.
    /// Only a run of another configuration than the asked one has a timing of its own.
    pub(super) fn timing(&self) -> Timing {
        if self.is_of_variation { self.subject().timing() } else { self.asked.timing() }
    }

    /// Returns the model of the verdict in phrases: faults, timing, links, inputs and parameters.
    pub fn model(&self) -> Vec<String> {
        let is_about_one_run =
            self.shown.is_some() || self.subject().question.method == Method::Run;
        self.model_phrases(!is_about_one_run)
    }

    /// Returns the phrases of the model. `with_defaults` adds who has inputs, and the parameters
    /// that nobody has set.
    fn model_phrases(&self, with_defaults: bool) -> Vec<String> {
        let subject = self.subject();
        let mut phrases = vec![self.faults_phrase()];

        // That two quorums intersect depends on nothing but the faults.
        if self.shown.is_none()
            && self.statistics.all_sizes.as_ref().is_some_and(|proof| proof.is_of_quorums)
        {
            return phrases;
        }

        if subject.descriptor.signed {
            phrases.push("signed messages".into());
        }
        phrases.push(self.timing_phrase());
        phrases.extend(
            subject.model().and_then(|model| model.clocks).map(|clocks| clocks.to_string()),
        );

        // A proof within bounds may set parameters that the question leaves open.
        let mut stated = subject.clone();
        if let Some(proof) = &self.proof {
            stated.question.subject.set.clone_from(&proof.question.subject.set);
        }
        phrases.extend(stated.premises(!with_defaults));

        // Each role but the main one has its own size and faults.
        let faults_of_roles = subject.model().map_or(&[][..], |model| model.roles.others());
        for (role, faults) in subject.descriptor.roles.iter().zip(faults_of_roles) {
            let name = role.name;
            phrases.push(match (role.count, faults.f, faults.restarts) {
                (1, 0, false) => continue,
                (1, 0, true) => format!("{} may restart", role.singular),
                (1, _, false) => format!("{} may crash", role.singular),
                (1, _, true) => format!("{} may crash or restart", role.singular),
                (size, 0, false) => format!("{name} = {size}"),
                (size, 0, true) => format!("{name} = {size} (may restart)"),
                (size, f, false) => format!("{name} = {size} (f = {f})"),
                (size, f, true) => format!("{name} = {size} (f = {f}, may restart)"),
            });
        }
        phrases
    }

    /// Names the faults of the processes. "No faults" is said only if nothing at all can go wrong.
    fn faults_phrase(&self) -> String {
        let faults = self.faults();
        if faults != Faults::None.name() {
            return format!("{} faults", faults.trim_start_matches("none+"));
        }

        let subject = self.subject();
        if subject.faults == Faults::None && subject.model().is_some_and(|model| model.restarts) {
            "no permanent faults".into()
        } else if subject.assumptions().links == Links::Lossy {
            "no faulty process".into()
        } else {
            "no faults".into()
        }
    }

    /// Names the timing of a network, or the number of synchronous rounds.
    fn timing_phrase(&self) -> String {
        if self.subject().network.is_some() {
            return match self.timing() {
                Timing::Partial => "partial synchrony".into(),
                timing => timing.name().into(),
            };
        }

        // In a verdict on all sizes, the number of rounds depends on f.
        let is_about_all_sizes = (self.asked.task == Task::AllSizes || self.extent.sizes.is_some())
            && self.shown.is_none();
        match &self.run {
            Some(run) if !is_about_all_sizes => {
                let last = run.trace.as_ref().map_or(run.cost.rounds, |trace| trace.header.rounds);
                count(last, "round")
            }
            _ => "synchronous rounds".into(),
        }
    }

    /// Returns the line on the model. Its brief form lacks the defaults of the protocol, but keeps
    /// the number of values, because that limits what was checked.
    fn model_line(&self) -> Line {
        let asked = self.subject();
        let mut phrases = self.model_phrases(false);
        let has_open_inputs = asked.inputs.is_none()
            && !asked.has_requests()
            && asked.input_kinds().contains(&Inputs::Values);
        if has_open_inputs {
            phrases.push(count(asked.domain.size, "value"));
        }

        // A user who has listed several values of a parameter takes all of them to be checked.
        let is_unproved = |note: &Note| matches!(note, Note::SettingUnproved(_));
        let are_tried = asked.has_open_settings && !self.notes.iter().any(is_unproved);
        if !are_tried && asked.capabilities.origin == Origin::User {
            for (key, _) in asked.descriptor.ranges {
                if let Some(value) = asked.scope.start.settings.get(*key)
                    && !asked.question.subject.set.contains_key(*key)
                {
                    phrases.push(format!("only {key}={value}"));
                }
            }
        }

        let line = Line::new(Topic::Model, "model", self.model().join(", "));
        Line { brief: phrases.join(", "), ..line }
    }

    /// Returns the lines that follow the first, in the order in which they are shown.
    ///
    /// The outcome that the first line names comes first, then the model and the limits of that
    /// outcome, and then the other outcomes.
    pub fn lines(&self) -> Vec<Line> {
        use Outcome::{Holds, Inconclusive, NoViolation, NotTested, Proved, Violated};

        // A violation ends the work, so beside it only what is settled is worth a line.
        let (leading, remaining): (&[Outcome], &[Outcome]) = if self.shown.is_some() {
            (&[], &[Violated, Holds, Proved])
        } else if self.outcome == NotTested {
            (&[NotTested, Proved], &[Holds, NoViolation, Inconclusive])
        } else {
            (&[Proved], &[Holds, NoViolation, NotTested, Inconclusive])
        };

        let mut lines = self.explanation();
        lines.extend(self.outcome_lines(leading));
        for lemma in &self.extent.lemmas {
            lines.push(Line::new(Topic::Lemma, "because", *lemma).essential_if(false));
        }
        lines.push(self.model_line());

        // The limits of a proof must follow it directly, or they would seem to be those of the
        // requirements that were only tested.
        if self.shown.is_none() && self.leading_outcome() == Proved {
            lines.extend(self.limit_lines());
            lines.extend(self.outcome_lines(remaining));
        } else {
            lines.extend(self.outcome_lines(remaining));
            lines.extend(self.limit_lines());
        }

        lines.extend(self.coverage_lines());
        lines.extend(self.definitions());
        lines
    }

    /// Returns the lines on how far the verdict goes: bounds, restrictions and assumptions.
    fn limit_lines(&self) -> Vec<Line> {
        let extent = &self.extent;
        let mut lines = Vec::new();

        if let Some(condition) = extent.condition_of_termination() {
            lines.push(Line::new(Topic::Termination, "terminates", format!("if {condition}")));
        }

        let unbounded = Line::list(Topic::Unbounded, "for any", &extent.unbounded, ", ");
        lines.extend(unbounded.map(|line| line.essential_if(false)));
        lines.extend(Line::list(Topic::Bounds, "only up to", &extent.bounds, ", "));
        lines.extend(Line::list(Topic::Restrictions, "only for", &extent.restrictions, ", "));

        for (index, condition) in extent.only_if.iter().enumerate() {
            let assumption = assumed(condition.assumption);
            let text = format!("{assumption}. Otherwise {} is violated", condition.requirement);
            let line = Line::new(Topic::OnlyIf, "only if", format!("{text}:"));
            lines.push(Line { brief: format!("{text}."), ..line });
            lines.push(Line::new(Topic::Counterexample(index), "", condition.question.command()));
        }

        if !extent.only_if.is_empty() {
            let rules = Vec::from_iter(extent.only_if.iter().map(|condition| condition.assumption));
            lines.push(Line::new(Topic::Acceptance, "to accept", acceptance(&self.asked, &rules)));
        }

        let listed = extent.assumes.iter().filter(|assumed| !assumed.is_condition_of_termination());
        let (doubtful, others): (Vec<_>, Vec<_>) =
            listed.partition(|assumed| assumed.is_usually_false());
        for assumed in doubtful {
            let text = format!(
                "{assumed}. PostgreSQL and MySQL do not give that by default. If your database \
                 does, write assumes = [\"serializable\"]."
            );
            lines.push(Line::new(Topic::Isolation, "only if", text));
        }

        // A short verdict spells out those that can change the reader's decision.
        let (shown, folded): (Vec<_>, Vec<_>) =
            others.into_iter().partition(|assumed| extent.always_shows(assumed));
        if let Some(mut line) =
            Line::list(Topic::Assumptions, "assumes", &[&shown[..], &folded].concat(), "; ")
        {
            if !shown.is_empty() {
                line.brief = each(&shown, "; ", ToString::to_string);
                if !folded.is_empty() {
                    line.brief += &format!("; and {} more", folded.len());
                }
            }
            lines.push(line);
        }
        lines
    }

    /// Returns the lines on what no run has exercised. A requirement may hold only because of that.
    fn coverage_lines(&self) -> Vec<Line> {
        let extent = &self.extent;
        let mut uncovered = Vec::new();
        match &extent.idle_rules[..] {
            [] => {}
            [rule] => uncovered.push(format!("the rule {rule}")),
            rules => uncovered.push(format!("the rules {}", rules.join(", "))),
        }
        uncovered.extend(extent.never_ran.iter().cloned());

        let mut lines = Vec::new();
        if let Some(line) = Line::list(Topic::Uncovered, "uncovered", &uncovered, "; ") {
            // Code that was not exercised is the usual reason why a requirement was not tested.
            lines.push(line.essential_if(self.outcome == Outcome::NotTested));
        }
        for (invariant, fields) in &extent.unchanged {
            let text = format!("{}, which is all that {invariant} reads", fields.join(" and "));
            lines.push(Line::new(Topic::Unchanged, "unchanged", text));
        }
        lines
    }

    /// Returns what the first line had no room for, and then what is broken and how, or why the
    /// work has ended.
    fn explanation(&self) -> Vec<Line> {
        let mut lines = Vec::new();

        // Any other claim that is too long is a list of requirements, which have their own line.
        let has_own_wording = self.sizes_in_own_words().is_some() || self.shown.is_some();
        if has_own_wording && !self.fitted().has_whole_claim {
            let text = format!("{}{}", self.leading_outcome().word(), self.claims()[0]);
            lines.push(Line::new(Topic::Claim, "in full", text));
        }

        let Some(Judgment { required, witness, .. }) = self.violation() else {
            if let Some(stop) = self.cut_short {
                lines.push(if self.is_finished_proof() {
                    let text =
                        format!("the tests of other settings, sizes and assumptions: {stop}");
                    Line::new(Topic::CutShort, "not done", text)
                } else {
                    Line::new(Topic::CutShort, "cut short", stop.to_string())
                });
            }
            return lines;
        };

        if required.asks_if_reachable {
            lines.push(Line::new(Topic::Witness, "reached", "this can happen"));
        } else {
            lines.push(Line::new(Topic::Broken, "broken", required.text));
        }
        if let Some(witness) = witness
            && !witness.because.is_empty()
        {
            lines.push(Line::new(Topic::Witness, "shown", &witness.because));
        }

        // The faults of a single run were given by the user, who needs no list of them.
        if let Some(trace) = self.trace()
            && self.asked.question.method != Method::Run
        {
            lines.push(Line::new(Topic::Faults, "faults", faults_of_run(trace)));
        }
        lines
    }

    /// Groups the requirements with the `wanted` outcomes. The violation that is shown is left out,
    /// because the first line names it.
    fn grouped_requirements(&self, wanted: &[Outcome]) -> Vec<SameOutcome<'_>> {
        let shown = self.violation().map(|judgment| judgment.required.name);
        let mut groups: Vec<SameOutcome<'_>> = Vec::new();
        for &outcome in wanted {
            // Beside a violation the reasons do not matter, and the line `cut short` already says
            // why requirements are open.
            let is_explained = outcome == Outcome::Inconclusive && self.cut_short.is_some();
            let needs_remark = shown.is_none() && !is_explained;

            for judgment in &self.requirements {
                let name = judgment.required.name;
                if judgment.outcome != outcome || Some(name) == shown {
                    continue;
                }
                let remark = if needs_remark { judgment.remark.as_str() } else { "" };
                let is_same = |group: &&mut SameOutcome<'_>| {
                    group.outcome == outcome && group.remark == remark
                };
                // A label has no room to say that a violation breaks no promise.
                let status = match judgment.status {
                    Status::OutsideAssumption => Status::Violated,
                    status => status,
                };
                match groups.iter_mut().find(is_same) {
                    Some(group) => group.names.push(name),
                    None => groups.push(SameOutcome { status, outcome, remark, names: vec![name] }),
                }
            }
        }
        groups
    }

    /// Returns a line for each group of requirements with one of the `wanted` outcomes.
    fn outcome_lines(&self, wanted: &[Outcome]) -> Vec<Line> {
        let groups = self.grouped_requirements(wanted);
        let headline_lists_names = self.headline_names_requirements();

        // A user who has named a requirement must learn that it was not tested, even with -q.
        let question = &self.asked.question;
        let are_named = !question.subject.require.is_empty();
        let must_tell_untested = self.outcome == Outcome::NotTested || are_named;

        let mut lines = Vec::new();
        for SameOutcome { status, outcome, remark, names } in &groups {
            let label = status.words(self.asked.task.is_single_run());
            let reason = match outcome {
                _ if remark.is_empty() => String::new(),
                Outcome::NoViolation => format!(": no violation {remark}"),
                _ => format!(": {remark}"),
            };
            // If the first line names exactly these requirements, this one needs only the remark.
            let are_in_headline = headline_lists_names
                && matches!(outcome, Outcome::Proved | Outcome::NotTested)
                && *outcome == self.leading_outcome()
                && groups.iter().filter(|group| group.outcome == *outcome).count() == 1;

            let topic = Topic::Requirements(*outcome);
            let line = if are_in_headline && !remark.is_empty() {
                Line::new(topic, label, *remark)
            } else {
                let line = Line::new(topic, label, names.join(", ") + &reason);
                Line { brief: brief_requirements(names, &reason), ..line }
            };
            lines.push(line.essential_if(must_tell_untested && *outcome == Outcome::NotTested));
        }
        lines
    }

    /// Returns one line on all requirements in which no violation was found, but which are not
    /// proved. It is for a short verdict, which has no room to say what each of them rests on.
    pub fn unproved_line(&self) -> Option<Line> {
        let mut lines = self.outcome_lines(&[Outcome::NoViolation]);
        let first = lines.first()?;
        if lines.len() == 1 {
            return lines.pop();
        }

        // The liveness of a library is tested in fewer runs than its safety, so no count is given.
        let reason = match self.statistics.runs {
            0 => ": no violation within the bounds",
            _ => ": no violation found, but not proved",
        };
        let names = self.names(Outcome::NoViolation);
        let line = Line::new(first.topic, first.label, names.join(", ") + reason);
        Some(Line { brief: brief_requirements(&names, reason), is_essential: false, ..line })
    }

    /// Returns the definitions of the requirements of a clean check, if they are few. That of a
    /// deadlock is given among many too, since its name promises more than a proof covers.
    fn definitions(&self) -> Vec<Line> {
        if !self.is_clean() || self.asked.question.method != Method::Check {
            return Vec::new();
        }

        let mut lines = Vec::new();
        for Judgment { required, outcome, .. } in &self.requirements {
            let is_deadlock = required.class == RequirementClass::Deadlock;
            if self.requirements.len() > DEFINED_MAX && !is_deadlock {
                continue;
            }

            // Every library gets the same requirements, of which some do not apply to it.
            let does_not_apply =
                *outcome == Outcome::NotTested && self.asked.capabilities.has_opaque_states();
            if does_not_apply || is_no_panic(required.name) {
                continue;
            }

            let limit = if is_deadlock { "; a run that never ends is not judged" } else { "" };
            let text = format!("{}: {}{limit}", required.name, required.text);
            lines.push(Line::new(Topic::Definition, "means", text).essential_if(false));
        }
        lines
    }
}

/// Fits the names of some requirements and the `reason` of their outcome into one row. The reason
/// is left out if it leaves no room even for the first name.
fn brief_requirements(names: &[&str], reason: &str) -> String {
    let with_reason = abridged(names, ", ", ROOM.saturating_sub(reason.chars().count())) + reason;
    if with_reason.chars().count() <= ROOM { with_reason } else { abridged(names, ", ", ROOM) }
}

/// Counts the faults of a run by kind, as in `1 crash, 2 lies`. If its model has clocks, the pauses
/// and the errors of the clocks follow, with their sizes.
fn faults_of_run(trace: &Trace) -> String {
    let header = &trace.header;
    let clocks = header.time.as_ref().and_then(|time| time.clocks);

    let mut counts = BTreeMap::<_, u64>::new();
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
            EventKind::Pause { .. } if clocks.is_none() => "pause",
            EventKind::Step { .. } | EventKind::Drift { .. } if clocks.is_none() => "wrong clock",
            EventKind::Cut { .. } => "partition",
            _ => continue,
        };
        *counts.entry(noun).or_default() += 1;
    }

    let mut phrases = Vec::new();
    if !counts.is_empty() {
        phrases.push(each(counts, ", ", |(noun, number)| count(number, noun)));
    }
    if let Some(clocks) = clocks {
        phrases.extend(clock_faults::phrases(trace, clocks));
    }

    if !phrases.is_empty() {
        phrases.join("; ")
    } else if !header.faulty.is_empty() {
        format!("{} of {} processes faulty", header.faulty.len(), header.n)
    } else if header.time.is_some() {
        "none, only the order and the delays of events".into()
    } else {
        "none".into()
    }
}
