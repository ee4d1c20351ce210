//! Cross-checks the result of a message-passing search before it is reported.
//!
//! The simulator replays each counterexample, and the validator checks it against the fault model.
//! A search without a violation is followed by random runs within the same bounds.

use quorate_checker::network::{
    Counterexample, NetworkSearchOptions, NetworkSearchResult, SearchFindings,
};
use quorate_kernel::Faults;
use quorate_simulator::RunPlan;
use quorate_simulator::semantics::{ByzantineStrategy, FaultEvent};
use quorate_trace::validator::CounterexampleKind;

use crate::engine::network_runner::NetworkRunner;
use crate::engine::requirement_selection::rank;
use crate::report::{Verdict, VerificationReport};
use quorate_cli::command_error::CommandError;
use quorate_cli::text::{grouped, plural};

/// The minimum total number of events in the random runs that cross-check a model-checking result:
/// about 30 ms.
const EVENTS_MIN: u64 = 40_000;

/// The cross-check simulates one event per this many search transitions: about 5% of the search
/// time.
const TRANSITIONS_PER_EVENT: u64 = 200;

/// The event limit of one random run that cross-checks a model-checking result.
const RUN_EVENTS: u64 = 2_000;

/// The cost of starting a random run, in events, as charged to the event budget of the cross-check.
const RUN_COST: u64 = 20;

impl NetworkRunner<'_> {
    /// Validates all counterexamples of a search against the fault model, and returns a report that
    /// shows the one whose requirement has the highest priority, if any.
    pub(super) fn counterexample(
        &self,
        result: &NetworkSearchResult,
        line: &str,
    ) -> Result<VerificationReport, CommandError> {
        let all = || result.findings.counterexamples.iter().zip(&result.plans);
        for (counterexample, plan) in all() {
            let ending = match plan.cycle_start {
                Some(from) => CounterexampleKind::Fair(from),
                None if counterexample.complete => CounterexampleKind::Fair(u64::MAX),
                None => CounterexampleKind::Prefix,
            };
            let valid = self.validate(plan, counterexample.requirement, ending);
            valid.map_err(|why| CommandError::disagreement(why, line))?;
        }
        let shown = all().min_by_key(|(counterexample, _)| {
            let requirement_info = self.requirements[counterexample.requirement];
            rank(self.experiment, requirement_info.name, requirement_info.promised)
        });
        let Some((counterexample, plan)) = shown else {
            return Ok(self.empty_report("check", Verdict::Proved));
        };
        let mut report = self.report(plan, "check", line);
        report.notes =
            vec![length_note(counterexample, self.requirements[counterexample.requirement].name)];
        report.primary = Some(counterexample.requirement);
        Ok(report)
    }

    /// Makes random runs within the bounds of a search that has found no violation.
    ///
    /// If one has a violation, the engines disagree. That is a defect, unless the search was
    /// incomplete or rests on something that the protocol has declared. Then the run is shown.
    pub(super) fn cross_check(
        &self,
        report: &mut VerificationReport,
        options: &NetworkSearchOptions,
        found: &SearchFindings,
        line: &str,
    ) -> Result<(), CommandError> {
        if !found.counterexamples.is_empty() {
            return Ok(());
        }
        let events = EVENTS_MIN.max(found.explored.transitions / TRANSITIONS_PER_EVENT);
        let (runs, failing) = self.first_violation_within(options, events);
        let Some((plan, requirement)) = failing else {
            let runs = plural(runs.into(), "random run");
            let note = format!("The simulator agrees: no violation in {runs} within these bounds.");
            report.notes.extend((report.verdict == Verdict::Proved).then_some(note));
            return Ok(());
        };
        let why = match self.timed.conditions.faults {
            _ if found.stopped.is_some() || found.cut_off.tosses => "the search had not reached it",
            Faults::Byzantine if !plan.traitors.is_empty() => {
                "its traitor sends what is not among the protocol's lies"
            }
            _ if found.uses_timestamps => "it depends on durations",
            _ if self.experiment.is_user_defined && options.is_split() => {
                "senders are not independent"
            }
            _ => {
                let (name, seed) = (self.requirements[requirement].name, plan.seed);
                let states = grouped(found.explored.states.into());
                let what = format!(
                    "the search has no violation of {name} in {states} states, and the \
                     simulator has one with seed {seed}"
                );
                return Err(CommandError::disagreement(what, line));
            }
        };
        for line in &mut report.requirements {
            (line.verdict, line.remark) = (Verdict::Inconclusive, String::new());
        }
        report.requirements[requirement].remark = "in a random run".into();
        report.verdict = Verdict::Violated;
        report.notes.push(format!("A random run has a violation that the search missed: {why}."));
        self.show_plan(report, &self.minimised(&plan, requirement).0, requirement, line)
    }

    /// Simulates random runs within the bounds of a search until `events` are used up. Returns the
    /// number of runs, and the plan (inputs and faults) of the first violating run with the index
    /// of the violated requirement.
    fn first_violation_within(
        &self,
        options: &NetworkSearchOptions,
        mut events: u64,
    ) -> (u64, Option<(RunPlan, usize)>) {
        let (runner, bounds) = (self.protocol.runner(), options.bounds());
        let (mut runs, mut seed) = (0, self.experiment.seed);
        while events > 0 {
            let mut plan = runner.plan(seed);
            seed = seed.wrapping_add(1);
            if options.scope.twin_copies > 0 {
                // Silence is the only simulator strategy that twins can reproduce.
                plan.traitors
                    .iter_mut()
                    .for_each(|(_, strategy)| *strategy = ByzantineStrategy::Silent);
                plan.fault_events
                    .retain(|(_, event)| !matches!(event, FaultEvent::SpontaneousLie { .. }));
            }
            events = events.saturating_sub(RUN_COST);
            let Some((plan, checked)) = self.protocol.run_within(plan, bounds, RUN_EVENTS) else {
                continue;
            };
            runs += 1;
            // A run that reaches a bound is executed twice.
            let times = if checked.outcome.quiescent { 1 } else { 2 };
            events = events.saturating_sub(times * checked.outcome.events);
            if let Some((requirement, _)) = checked.violations.first() {
                return (runs, Some((plan, *requirement)));
            }
        }
        (runs, None)
    }
}

/// Returns the note on the length of a counterexample or lasso.
fn length_note(counterexample: &Counterexample, name: &str) -> String {
    let moves = counterexample.run.steps.len();
    let steps = |count: usize| plural(count as u128, "step");
    let higher = match counterexample.run.round_shift {
        0 => String::new(),
        raised => format!(", with rounds higher by {raised} each time"),
    };
    match counterexample.run.cycle_start {
        None => format!("This is a shortest run that breaks {name}: {}.", steps(moves)),
        Some(prefix) => format!(
            "After {}, a cycle of {} can repeat for ever{higher}. Every message \
             that must arrive does, every running timer fires, and {name} is never reached.",
            steps(prefix),
            steps(moves - prefix)
        ),
    }
}
