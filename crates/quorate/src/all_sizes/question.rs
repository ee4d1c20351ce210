//! Turns the options of `check --all-sizes` into an automaton and a theorem about it.

use quorate_all_sizes::{FaultKind, Resilience, Sizes, Theorem, is_covered};
use quorate_cli::command_error::CommandError;
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{Bound, Faults, Group, Links, RequirementClass};
use quorate_threshold::Extraction;
use quorate_threshold::automaton::{Automaton, Body};

use crate::catch_panics;
use crate::engine::network_runner::NetworkRunner;
use crate::engine::rounds_runner::RoundsRunner;
use crate::input::experiment::ExperimentConfig;
use crate::input::question::{Question, SearchBounds};
use crate::report::{RequirementResult, Verdict, VerificationReport};

/// The options that a proof for all sizes honours, besides its own.
const OPTIONS: &[&str] =
    &["title", "n", "f", "values", "set", "mutant", "faults", "links", "require", "seed", "search"];

/// The requirements on quorums, with their texts.
const QUORUM_REQUIREMENTS: [(&str, &str); 2] = [
    ("quorum-intersection", "any two quorums share a process that does not lie"),
    ("quorum-availability", "the correct processes are a quorum"),
];

/// A question about all sizes.
pub(crate) struct AllSizesQuestion {
    pub(crate) experiment: ExperimentConfig,
    pub(crate) automaton: Automaton,
    /// It has those of the requirements that the method covers.
    pub(crate) theorem: Theorem,
    /// A report with a line for each requirement that is asked about, all inconclusive.
    pub(crate) report: VerificationReport,
}

/// Returns the first option of a question that a proof for all sizes cannot honour.
pub(crate) fn foreign_option(question: &Question) -> Option<String> {
    let search = SearchBounds { all_sizes: false, weakest_bound: false, ..question.search.clone() };
    let bounds = Question { search, ..Question::default() }.table();
    let bounds = bounds.values().filter_map(|it| it.as_table()).flat_map(|it| it.keys());
    let is_foreign = |key: &&String| {
        !OPTIONS.iter().chain(&["protocol", "expect", "budget"]).any(|it| it == key)
    };
    question.table().keys().filter(is_foreign).chain(bounds).next().cloned()
}

/// Reads the automaton of a protocol off its handlers.
pub(crate) fn extract(
    experiment: &ExperimentConfig,
    faults: FaultKind,
    has_restarts: bool,
) -> Result<Automaton, CommandError> {
    let name = experiment.descriptor.name;
    let Some(code) = &experiment.code.symbolic else {
        let remedy = match experiment.is_user_defined {
            true => {
                "write it with ThresholdRounds or ThresholdHandlers, and in Rust call \
                with_automaton on it (see docs/all-sizes.md)"
            }
            false => "check one size with -n and -f",
        };
        return Err(CommandError::usage(format!(
            "{name} cannot be proved for all sizes: its handlers see the names of processes or \
             keep numbers in their state, and do not only count messages; {remedy}"
        )));
    };
    let (setup, has_traitors) = (experiment.setup(), faults == FaultKind::Byzantine);
    let (mutation, values) = (experiment.mutation(), &experiment.names.0[..]);
    let read = || {
        (code.automaton)(&Extraction {
            setup: &setup,
            mutation,
            values,
            has_traitors,
            has_restarts,
        })
    };
    let automaton = catch_panics::contain(read).map_err(|panic| format!("on some path it {panic}"));
    automaton
        .and_then(|it| it)
        .map_err(|why| CommandError::usage(format!("{name} cannot be proved for all sizes: {why}")))
}

impl AllSizesQuestion {
    pub(crate) fn new(experiment: &ExperimentConfig) -> Result<Self, CommandError> {
        if let Some(option) = foreign_option(&experiment.question) {
            return Err(CommandError::usage(format!(
                "a proof for all sizes covers every input and every fault of the protocol's model: leave out --{option}"
            )));
        }
        let faults = match experiment.faults {
            Faults::None => FaultKind::None,
            Faults::Crash => FaultKind::Crash,
            Faults::Byzantine => FaultKind::Byzantine,
            _ => {
                return Err(CommandError::usage(
                    "a proof for all sizes knows crashes and traitors, and no omissions: check one size with -n and -f",
                ));
            }
        };
        let conditions = experiment.timed.as_ref().map(|timed| &timed.conditions);
        if experiment.descriptor.in_rounds && (conditions.is_some() || experiment.losses > 0) {
            return Err(CommandError::usage(
                "a proof for all sizes knows synchronous rounds only without losses: leave out --links",
            ));
        }
        let has_restarts = conditions.is_some_and(|it| it.restarts);
        let has_losses = conditions.is_some_and(|it| it.links == Links::Lossy);
        let is_quorum = |name: &String| QUORUM_REQUIREMENTS.iter().any(|(it, _)| it == name);
        let mut plain = experiment.clone();
        plain.require.retain(|name| !is_quorum(name));
        let mut report = empty_report(&plain)?;
        let automaton = extract(experiment, faults, has_restarts)?;
        let is_only_quorums = plain.require.is_empty() && !experiment.require.is_empty();
        report.requirements.retain(|line| !is_no_panic(line.name) && !is_only_quorums);
        let is_asked = |name: &str| match experiment.require.is_empty() {
            true => matches!(automaton.body, Body::Quorums(_)),
            false => experiment.require.iter().any(|it| it == name),
        };
        let quorums = QUORUM_REQUIREMENTS.into_iter().filter(|(name, _)| is_asked(name));
        report.requirements.splice(..0, quorums.map(|(name, text)| quorum_line(name, text)));
        let mut theorem = Theorem {
            requirements: Vec::new(),
            sizes: sizes(experiment)?,
            faults,
            has_restarts,
            has_losses,
        };
        for line in &mut report.requirements {
            (line.verdict, line.remark) = (Verdict::Inconclusive, "beyond this method".into());
            if is_covered(&automaton, &theorem, line.name)
                && !theorem.requirements.iter().any(|it| it == line.name)
            {
                theorem.requirements.push(line.name.into());
            }
        }
        Ok(Self { experiment: experiment.clone(), automaton, theorem, report })
    }

    /// Returns the names of the requirements that the method does not cover.
    pub(crate) fn uncovered(&self) -> Vec<&'static str> {
        let names = self.report.requirements.iter().map(|line| line.name);
        names.filter(|name| !self.theorem.requirements.iter().any(|it| it == name)).collect()
    }

    /// Describes the model, as in `(bracha, byzantine faults, asynchronous; 2 values, ...)`.
    pub(crate) fn model(&self) -> String {
        let ExperimentConfig { descriptor, faults, timed, mutant, .. } = &self.experiment;
        let faults = if *faults == Faults::None { "no" } else { faults.name() };
        let restarts = if self.theorem.has_restarts { " and restarts" } else { "" };
        let timing = if timed.is_some() { "asynchronous" } else { "synchronous rounds" };
        let mutant = mutant.iter().map(|it| format!("mutant {}", it.id));
        let premises: Vec<String> = match self.automaton.body {
            Body::Quorums(_) => return format!("({}, {faults} faults)", descriptor.name),
            _ => self.experiment.premises().into_iter().chain(mutant).collect(),
        };
        format!(
            "({}, {faults} faults{restarts}, {timing}; {})",
            descriptor.name,
            premises.join(", ")
        )
    }
}

fn empty_report(experiment: &ExperimentConfig) -> Result<VerificationReport, CommandError> {
    let (report, requirements) = if experiment.timed.is_some() {
        let runner = NetworkRunner::new(experiment)?;
        (runner.empty_report("check", Verdict::Inconclusive), runner.requirement_lines(&[], &[]))
    } else {
        let runner = RoundsRunner::new(experiment)?;
        let lines = runner.requirements.iter().map(|it| runner.judgment(it)).collect();
        (runner.report("check", Verdict::Inconclusive), lines)
    };
    Ok(VerificationReport { requirements, ..report })
}

fn quorum_line(name: &'static str, text: &'static str) -> RequirementResult {
    let (witnesses, because, remark) = Default::default();
    let (class, verdict) = (RequirementClass::Safety, Verdict::Inconclusive);
    RequirementResult { name, text, class, promised: true, verdict, witnesses, because, remark }
}

/// Returns the sizes within the protocol's bound, with n or f fixed if the question gives it.
fn sizes(experiment: &ExperimentConfig) -> Result<Sizes, CommandError> {
    let (Question { n, f, .. }, Group { n: given_n, f: given_f }) =
        (&experiment.question, experiment.group);
    if n.is_some() && f.is_some() {
        return Ok(Sizes::exactly(given_n, given_f));
    }
    let bound = experiment.descriptor.bound;
    let mut sizes = linear_sizes(bound).ok_or_else(|| {
        CommandError::usage(format!(
            "the bound {bound:?} is not of the form an >= bf + c: give both -n and -f"
        ))
    })?;
    sizes.n = n.map(|_| [given_n; 2]);
    sizes.f = f.map(|_| [given_f; 2]).or(sizes.f);
    match sizes.n.is_none() || sizes.contains(given_n, 0) {
        true => Ok(sizes),
        false => {
            Err(CommandError::usage(format!("no f fits n = {given_n} and {bound:?}: give -f too")))
        }
    }
}

/// Finds the linear form of a bound, which is known only as a predicate.
fn linear_sizes(bound: Bound) -> Option<Sizes> {
    let groups = || (0..=24).flat_map(|f| (f + 1..=400).map(move |n| Group { n, f }));
    let fits = |sizes: &Sizes| groups().all(|it| sizes.contains(it.n, it.f) == (bound.admits)(it));
    let constants = || [1].into_iter().chain(-8..=16);
    let factors = (1..=4).flat_map(|per_n| (per_n..=12 * per_n).map(move |per_f| (per_n, per_f)));
    let bounds = factors.flat_map(|(per_n, per_f)| {
        constants().map(move |constant| Resilience { per_n, per_f, constant })
    });
    let without_faults = Sizes { f: Some([0, 0]), ..Sizes::within(Resilience::ANY) };
    [without_faults].into_iter().chain(bounds.map(Sizes::within)).find(fits)
}
