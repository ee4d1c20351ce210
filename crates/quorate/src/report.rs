//! The result of the `run`, `check` or `sweep` command, and its rendering as text and JSON.

pub(crate) mod all_sizes;
pub(crate) mod coverage;
mod headline;
pub(crate) mod json;
pub(crate) mod point_of_no_return;
pub(crate) mod probabilities;
pub(crate) mod process_names;
mod processes;
pub(crate) mod stop_reason;
pub(crate) mod sweep_summary;
pub(crate) mod terminal;
pub(crate) mod trace_files;

use std::fmt::Write;

use quorate_checker::RoundsSearchStats;
use quorate_checker::network::DecisionProbabilities;
use quorate_diagram::TextOptions;
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{Cost, Group, RequirementClass, Timing};
use quorate_protocols::ProtocolDescriptor;
use quorate_trace::Trace;
use serde_json::{Value as Json, json};

use self::coverage::RuleAndFaultCoverage;
use self::json::{judgment_json, process_json, runs_json};
use self::point_of_no_return::PointOfNoReturn;
use self::probabilities::{probabilities_json, probabilities_text};
pub(crate) use self::processes::EventTime;
use crate::input::experiment::ExperimentConfig;
use crate::input::question::ExpectedVerdict;
use crate::input::question::Question;
use quorate_cli::command_error::exit;
use quorate_cli::output::OutputArgs;
pub(crate) use quorate_cli::output::{Verdict, coloured};
use quorate_cli::text::{grouped, plural};

/// Combines the verdicts of the requirements into one. Untested requirements are ignored.
pub(crate) fn overall_verdict(lines: &[RequirementResult]) -> Verdict {
    // The absence of panics counts towards the verdict only if it is the sole requirement.
    let counts = |line: &&RequirementResult| {
        !is_no_panic(line.name) || line.verdict == Verdict::Violated || lines.len() == 1
    };
    let any = |verdict| lines.iter().filter(counts).any(|line| line.verdict == verdict);
    let order = [
        Verdict::Violated,
        Verdict::Inconclusive,
        Verdict::NoViolation,
        Verdict::Proved,
        Verdict::Holds,
    ];
    order.into_iter().find(|verdict| any(*verdict)).unwrap_or(Verdict::Inconclusive)
}

/// The verdict on one requirement, with the processes involved in a violation and its explanation.
#[derive(Clone, Debug)]
pub(crate) struct RequirementResult {
    pub(crate) name: &'static str,
    pub(crate) text: &'static str,
    pub(crate) class: RequirementClass,
    /// True if the protocol claims the requirement in the model that was checked.
    pub(crate) promised: bool,
    pub(crate) verdict: Verdict,
    pub(crate) witnesses: Vec<u16>,
    pub(crate) because: String,
    /// A short remark on the requirement's verdict, such as the number of runs checked or the
    /// length of the counterexample.
    pub(crate) remark: String,
}

impl RequirementResult {
    /// The remark in a report on a requirement that holds only vacuously.
    pub(crate) const NOT_TESTED: &'static str = "no run contained anything it applies to";
}

/// The input, first output and fault of one process in a run.
#[derive(Clone, Debug)]
pub(crate) struct ProcessOutcomeSummary {
    pub(crate) process: u16,
    pub(crate) faulty: bool,
    pub(crate) fault: Option<String>,
    pub(crate) input: Option<String>,
    pub(crate) output: Option<String>,
    pub(crate) at: Option<EventTime>,
    /// The number of outputs that the process produced after its first.
    pub(crate) further_outputs: usize,
    /// If the process is the leader at the end: its term and since when.
    pub(crate) leads: Option<String>,
}

/// The summary of a model-checking search: the states and runs explored, its duration, and whether
/// it explored everything within its bounds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SearchSummary {
    pub(crate) work: RoundsSearchStats,
    pub(crate) seconds: f64,
    pub(crate) complete: bool,
    /// True if the bounds of the search cut some runs short.
    pub(crate) is_truncated: bool,
    /// True if the search counted only states, not runs.
    pub(crate) by_state: bool,
}

/// The result of a `run`, `check` or `sweep` command: verdicts, statistics and the run to show.
#[derive(Clone, Debug)]
pub(crate) struct VerificationReport {
    pub(crate) command: &'static str,
    pub(crate) title: Option<String>,
    pub(crate) descriptor: ProtocolDescriptor,
    pub(crate) group: Group,
    pub(crate) rounds: u16,
    pub(crate) timing: Timing,
    /// True for timed message passing, false for synchronous rounds.
    pub(crate) is_timed: bool,
    pub(crate) faults: String,
    pub(crate) verdict: Verdict,
    pub(crate) requirements: Vec<RequirementResult>,
    /// The index of the requirement whose counterexample the report shows.
    pub(crate) primary: Option<usize>,
    /// For each number of failures: (failures, latest decision round in any run, claimed round).
    pub(crate) slowest: Vec<(u16, u16, u16)>,
    /// The caption that the report prints above the diagram of its run, if there is one.
    pub(crate) caption: Option<String>,
    pub(crate) work: Option<SearchSummary>,
    /// The statistics of the random runs, if the report comes from a sweep. `check` also makes
    /// sweeps beyond its default bounds.
    pub(crate) sweep_summary: Option<self::sweep_summary::SweepSummary>,
    pub(crate) cost: Option<quorate_simulator::semantics::SynchronousRunCost>,
    /// The rounds and messages of a fault-free run according to the protocol's cost formula.
    pub(crate) expected_cost: Option<Cost>,
    pub(crate) processes: Vec<ProcessOutcomeSummary>,
    pub(crate) seed: u64,
    pub(crate) reproduce: String,
    /// The command line that reproduces the one run that the report shows.
    pub(crate) this_run: Option<String>,
    /// The bounds of the model-checking search, one phrase each, such as `2 timeouts`.
    pub(crate) bounds: Vec<String>,
    /// A summary of the search's bounds, for the first line of the report.
    pub(crate) scope: String,
    /// The further assumptions (inputs, links, parameters) that qualify a verdict without a
    /// violation.
    pub(crate) premises: Vec<String>,
    /// The assumptions (links, and parameters that were set) that the report's first line also
    /// states for a violation.
    pub(crate) violation_premises: Vec<String>,
    /// The number of random runs made in addition to the search or instead of it, not counting
    /// those of the cross-check.
    pub(crate) sampled: u64,
    pub(crate) notes: Vec<String>,
    /// The last fault event before which the violation could still have been avoided, if
    /// `--point-of-no-return` was given.
    pub(crate) point_of_no_return: Option<PointOfNoReturn>,
    pub(crate) trace: Option<Trace>,
    /// The least and greatest probability that all correct processes have decided by each round, if
    /// `--probabilities` was given.
    pub(crate) probabilities: Option<DecisionProbabilities>,
    /// The run that the report shows, as the options of a scenario file. It is set only for a timed
    /// run that those can express, and only if there is a violation or a scenario file was
    /// requested.
    pub(crate) scenario: Option<Question>,
    /// Which rules of the protocol were executed in the examined runs, and which faults occurred.
    pub(crate) coverage: RuleAndFaultCoverage,
    /// What is known of all group sizes, if that was asked.
    pub(crate) all_sizes: Option<self::all_sizes::AllSizesSummary>,
    /// The wall-clock time that simulating the run took, in seconds.
    pub(crate) seconds: f64,
}

impl RequirementResult {
    /// Returns true if this is the requirement `name` and it is violated.
    pub(crate) fn is_violated(&self, name: &str) -> bool {
        self.name == name && self.verdict == Verdict::Violated
    }
}

impl VerificationReport {
    /// Creates an otherwise empty report with the given verdict.
    pub(crate) fn new(
        experiment: &ExperimentConfig,
        command: &'static str,
        verdict: Verdict,
    ) -> Self {
        Self {
            command,
            title: experiment.title.clone(),
            descriptor: experiment.descriptor.clone(),
            group: experiment.group,
            rounds: 0,
            timing: Timing::Synchronous,
            is_timed: false,
            faults: String::new(),
            verdict,
            requirements: Vec::new(),
            primary: None,
            slowest: Vec::new(),
            caption: None,
            work: None,
            sweep_summary: None,
            cost: None,
            expected_cost: None,
            processes: Vec::new(),
            seed: experiment.seed,
            reproduce: String::new(),
            this_run: None,
            bounds: Vec::new(),
            scope: String::new(),
            premises: if command == "run" { Vec::new() } else { experiment.premises() },
            violation_premises: experiment.violation_premises(),
            sampled: 0,
            notes: Vec::new(),
            point_of_no_return: None,
            trace: None,
            probabilities: None,
            scenario: None,
            coverage: RuleAndFaultCoverage::default(),
            all_sizes: None,
            seconds: 0.0,
        }
    }

    /// Returns true if a search explored everything within its bounds. A message-passing search
    /// that found a violation does not count.
    pub(crate) fn is_complete(&self) -> bool {
        self.work.as_ref().is_some_and(|work| work.complete)
    }

    /// Returns true if `is_complete` holds and the bounds of the search cut no run short.
    pub(crate) fn is_exhaustive(&self) -> bool {
        self.work.as_ref().is_some_and(|work| work.complete && !work.is_truncated)
    }

    /// Returns the number of seeded random runs that a sweep made, or 0 if the report has no sweep
    /// summary.
    pub(crate) fn runs_made(&self) -> u64 {
        self.sweep_summary.as_ref().map_or(0, |sweep_summary| sweep_summary.tally.runs)
    }

    /// Returns the violated requirement that determines the exit code: the one whose run is shown,
    /// or else the first that the protocol claims, or else the first.
    pub(crate) fn decisive_violation(&self) -> Option<&RequirementResult> {
        let violated = |line: &&RequirementResult| line.verdict == Verdict::Violated;
        let shown = self.primary.and_then(|at| self.requirements.get(at)).filter(violated);
        let first = |promised: bool| {
            self.requirements.iter().filter(violated).find(|line| line.promised == promised)
        };
        shown.or_else(|| first(true)).or_else(|| first(false))
    }

    /// Returns the program's exit code for the report's verdict, taking `--expect` into account.
    pub(crate) fn exit_code(&self, expect: Option<ExpectedVerdict>) -> u8 {
        let violated = self.decisive_violation().map(|line| violation_exit_code(line.class));
        match (expect, self.verdict) {
            (_, Verdict::Inconclusive) => exit::INCONCLUSIVE,
            (Some(ExpectedVerdict::Violated), _) if violated.is_some() => exit::AS_EXPECTED,
            (Some(ExpectedVerdict::Holds), _) if violated.is_none() => exit::AS_EXPECTED,
            (Some(_), _) => exit::NOT_AS_EXPECTED,
            (None, _) => violated.unwrap_or(exit::AS_EXPECTED),
        }
    }

    /// Returns the runs, states, transitions, depth and seconds of the work behind the report.
    fn effort(&self) -> (Json, u64, u64, u16, f64) {
        match &self.work {
            Some(SearchSummary { work, seconds, .. }) => {
                let runs = work.runs.max(self.sampled.into());
                (runs_json(runs), work.states, work.transitions, work.depth, *seconds)
            }
            None if self.sweep_summary.is_some() => {
                let sweep_summary = self.sweep_summary.as_ref();
                let runs = sweep_summary.map_or(0, |sweep_summary| sweep_summary.tally.runs);
                let events = sweep_summary.map_or(0, |sweep_summary| sweep_summary.tally.events);
                (
                    json!(runs),
                    0,
                    events,
                    0,
                    sweep_summary.map_or(0.0, |sweep_summary| sweep_summary.seconds),
                )
            }
            None if self.sampled > 0 => (json!(self.sampled), 0, 0, self.rounds, self.seconds),
            None if self.all_sizes.is_some() && self.trace.is_none() => {
                (json!(0), 0, 0, 0, self.seconds)
            }
            None => (json!(1), 0, 0, self.rounds, self.seconds),
        }
    }

    /// Renders the report (verdicts, statistics and costs) as the JSON object that `--format json`
    /// prints.
    pub(crate) fn json(&self) -> Json {
        let requirements: Vec<Json> = self.requirements.iter().map(judgment_json).collect();
        let processes: Vec<Json> = self.processes.iter().map(process_json).collect();
        let (runs, states, transitions, depth, seconds) = self.effort();
        let cost = self.cost.unwrap_or_default();
        let mut verdict = json!({
            "schema": "quorate/verdict",
            "version": 1,
            "command": self.command,
            "protocol": self.descriptor.name,
            "n": self.group.n,
            "f": self.group.f,
            "model": {
                "timing": self.timing.name(), "faults": self.faults,
                "signed": self.descriptor.signed,
            },
            "verdict": self.verdict.word(),
            "requirements": requirements,
            "work": {
                "runs": runs, "states": states, "transitions": transitions, "depth": depth,
                "seconds": seconds,
            },
            "cost": {
                "rounds": cost.rounds, "messages": cost.messages, "items": cost.items,
                "bits": cost.bits,
            },
            "processes": processes,
            "rules": self.coverage.rules_json(),
            "slowest": self.slowest.iter()
                .map(|(failures, round, promised)| {
                    json!({"failures": failures, "round": round, "promised": promised})
                })
                .collect::<Vec<Json>>(),
            "bounds": self.bounds.iter().chain(&self.premises).collect::<Vec<_>>(),
            "notes": self.notes,
            "seed": self.seed,
            "reproduce": self.reproduce,
            "run": self.this_run,
        });
        if let Some(sweep_summary) = &self.sweep_summary {
            verdict["sweep"] = sweep_summary.json();
        }
        if let Some(coverage) = self.coverage.searched_json() {
            verdict["coverage"] = coverage;
        }
        if let Some(PointOfNoReturn { event, text }) = &self.point_of_no_return {
            verdict["point_of_no_return"] = json!({"event": event, "text": text});
        }
        if let Some(all_sizes) = &self.all_sizes {
            verdict["all_sizes"] = all_sizes.json();
        }
        if let Some(probabilities) = &self.probabilities {
            verdict["probabilities"] = probabilities_json(probabilities);
        }
        verdict
    }

    /// Renders the report as text: the overall verdict, the diagram of a run, each requirement's
    /// verdict, and statistics.
    pub(crate) fn text(&self, output: &OutputArgs, colour: bool) -> String {
        let mut out = String::new();
        self.headline(&mut out, colour);
        if output.quiet {
            return out;
        }
        self.write_diagram(&mut out, colour);
        if let Some(trace) = self.trace.as_ref().filter(|_| output.verbose) {
            let table = quorate_diagram::table(trace, &diagram_options(colour));
            let _ = writeln!(out, "\n{}", table.trim_end());
        }
        self.write_processes(&mut out);
        self.write_requirements(&mut out, colour);
        if let Some(sweep_summary) = &self.sweep_summary {
            let _ = write!(out, "\n{}", sweep_summary.text());
            if self.verdict != Verdict::Violated || output.verbose {
                let _ = write!(out, "\n{}", sweep_summary.bars(&diagram_options(colour)));
            }
        }
        out.extend(self.all_sizes.iter().map(|summary| summary.text(output.verbose)));
        self.write_effort(&mut out);
        for (failures, round, promised) in &self.slowest {
            let failing = plural(u128::from(*failures), "failure");
            let _ = writeln!(
                out,
                "With {failing}, the last decision comes in round {round} at the latest \
                 (promised: {promised})."
            );
        }
        if let Some(probabilities) = &self.probabilities {
            out.push_str(&probabilities_text(probabilities));
        }
        for note in self.notes.iter().chain(
            self.point_of_no_return.iter().map(|point_of_no_return| &point_of_no_return.text),
        ) {
            let _ = writeln!(out, "{note}");
        }
        let clean = matches!(self.verdict, Verdict::Holds | Verdict::Proved | Verdict::NoViolation);
        if !clean {
            let _ = writeln!(out, "\nreproduce: {}", self.reproduce);
            if let Some(run) = self.this_run.as_ref().filter(|run| **run != self.reproduce) {
                let _ = writeln!(out, "this run:  {run}");
            }
            if self.scenario.is_some() {
                let _ = writeln!(
                    out,
                    "change it: add --trace run.toml, edit that file, then quorate run run.toml"
                );
            }
        }
        out
    }

    /// Renders only the headline and the diagram of the run.
    pub(crate) fn brief(&self, colour: bool) -> String {
        let mut out = String::new();
        self.headline(&mut out, colour);
        self.write_diagram(&mut out, colour);
        out
    }

    /// Writes the explanation of the violation and the space-time diagram, if the run is small
    /// enough.
    fn write_diagram(&self, out: &mut String, colour: bool) {
        if let Some(trace) = self.trace.as_ref().filter(|_| self.picture_fits()) {
            if let Some(what) = &self.caption {
                let _ = writeln!(out, "\n{what}");
            }
            let picture = quorate_diagram::text(trace, &diagram_options(colour));
            let _ = writeln!(out, "\n{}", picture.trim_end());
        }
    }

    fn picture_fits(&self) -> bool {
        let shown =
            self.command != "check" || self.verdict == Verdict::Violated || self.caption.is_some();
        shown && self.group.n <= 8 && self.rounds <= 12
    }

    fn write_requirements(&self, out: &mut String, colour: bool) {
        let width = self.requirements.iter().map(|line| line.name.len()).max().unwrap_or(0);
        let _ = writeln!(out);
        for line in &self.requirements {
            let verdict_word =
                coloured(&format!("{:<12}", line.verdict.word()), line.verdict, colour);
            let why = if line.remark.is_empty() { &line.because } else { &line.remark };
            let here = if line.promised { "" } else { "(not promised here) " };
            let text = format!("  {:<width$}  {verdict_word}  {here}{why}", line.name);
            let _ = writeln!(out, "{}", text.trim_end());
        }
    }

    fn write_effort(&self, out: &mut String) {
        let _ = writeln!(out);
        if let Some(SearchSummary { work, seconds, complete, by_state, .. }) = &self.work {
            let all = if *complete { "searched all" } else { "searched" };
            let runs = match by_state {
                true => String::new(),
                false => format!("{} in ", plural(work.runs, "run")),
            };
            let (states, steps) = (grouped(work.states.into()), grouped(work.transitions.into()));
            let _ = writeln!(
                out,
                "{all} {runs}{states} distinct states, {steps} transitions, {seconds:.2} s"
            );
        }
        if !self.bounds.is_empty() {
            let _ = writeln!(out, "within: {}", self.bounds.join("; "));
        }
        self.write_cost(out);
    }

    fn write_cost(&self, out: &mut String) {
        if self.command != "run" {
            out.push_str(&self.coverage.text());
        }
        if let Some(cost) = self.cost {
            let which = if self.work.is_none() {
                ""
            } else if self.verdict == Verdict::Violated {
                " of the run shown"
            } else {
                " of a run without faults"
            };
            let formula = match self.expected_cost {
                Some(e) if e.messages == cost.messages => " (as the formula says)".to_string(),
                Some(e) => format!(" (the formula says {})", grouped(e.messages.into())),
                None => String::new(),
            };
            // A timed run of a protocol without rounds, or without a decision, has no round count.
            let rounds = match self.is_timed && cost.rounds == 0 {
                true => String::new(),
                false => plural(cost.rounds.into(), "round") + ", ",
            };
            let _ = writeln!(
                out,
                "cost{which}: {rounds}{}{formula}, {}",
                plural(cost.messages.into(), "message"),
                plural(cost.bits.into(), "bit"),
            );
        }
    }
}

/// Returns the options for a diagram without its own header and footer, which the report supplies.
fn diagram_options(colour: bool) -> TextOptions {
    TextOptions { colour, framed: false, ..TextOptions::default() }
}

/// Returns the exit code for a violation of a requirement of this class.
pub(crate) fn violation_exit_code(class: RequirementClass) -> u8 {
    match class {
        RequirementClass::Safety => exit::SAFETY,
        RequirementClass::Validity => exit::VALIDITY,
        RequirementClass::Liveness | RequirementClass::Persistence => exit::TERMINATION,
    }
}
