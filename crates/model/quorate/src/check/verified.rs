//! No engine is trusted alone: what a search on a network answers is verified before it is shown.
//!
//! The simulator replays each counterexample, and the validator holds it against the fault model.
//! A search that has found none is followed by random runs within the same bounds.

use quorate_checker::network::{Broken, Findings, Orders, Told};
use quorate_kernel::Faults;
use quorate_semantics::{FaultEvent, Manner};
use quorate_simulator::Plan;
use quorate_validator::Ending;

use crate::engine::demands::rank;
use crate::engine::network::NetworkRunner;
use crate::report::{Report, Verdict};
use quorate_cli::failure::Failure;
use quorate_cli::text::{grouped, plural};

/// The number of events that the random runs have together at least: about 30 ms.
const EVENTS_MIN: u64 = 40_000;

/// They have one event for so many transitions of the search: about a twentieth of its time.
const TRANSITIONS_PER_EVENT: u64 = 200;

/// The number of events at which one of them is cut off.
const RUN_EVENTS: u64 = 2_000;

/// What it costs to begin a run, in events.
const RUN_COST: u64 = 20;

impl NetworkRunner<'_> {
    /// A report with the counterexample that is to be shown, if the search has found any.
    pub(super) fn counterexample(&self, told: &Told, line: &str) -> Result<Report, Failure> {
        let all = || told.findings.broken.iter().zip(&told.plans);
        for (broken, plan) in all() {
            let ending = match plan.circle {
                Some(from) => Ending::Fair(from),
                None if broken.over => Ending::Fair(u64::MAX),
                None => Ending::Prefix,
            };
            let valid = self.validate(plan, broken.requirement, ending);
            valid.map_err(|why| Failure::disagreement(why, line))?;
        }
        let shown = all().min_by_key(|(broken, _)| {
            let demand = self.demands[broken.requirement];
            rank(self.experiment, demand.name, demand.promised)
        });
        let Some((broken, plan)) = shown else { return Ok(self.blank("check", Verdict::Proved)) };
        let mut report = self.report(plan, "check", line);
        report.notes = vec![length(broken, self.demands[broken.requirement].name)];
        report.primary = Some(broken.requirement);
        Ok(report)
    }

    /// Makes random runs within the bounds of a search that has found no violation.
    ///
    /// If one has a violation, the engines disagree. That is a defect, unless the search was
    /// incomplete or rests on something that the protocol has declared. Then the run is shown.
    pub(super) fn confirm(
        &self,
        report: &mut Report,
        orders: &Orders,
        found: &Findings,
        line: &str,
    ) -> Result<(), Failure> {
        if !found.broken.is_empty() {
            return Ok(());
        }
        let events = EVENTS_MIN.max(found.explored.transitions / TRANSITIONS_PER_EVENT);
        let (runs, failing) = self.first_violation_within(orders, events);
        let Some((plan, requirement)) = failing else {
            let runs = plural(runs.into(), "random run");
            let note = format!("The simulator agrees: no violation in {runs} within these bounds.");
            report.notes.extend((report.verdict == Verdict::Proved).then_some(note));
            return Ok(());
        };
        let why = match self.timed.conditions.faults {
            _ if found.stopped.is_some() || found.cut_off.tosses => "the search had not come to it",
            Faults::Byzantine if !plan.traitors.is_empty() => {
                "its traitor sends what is not among the protocol's lies"
            }
            _ if found.keeps_times => "it depends on durations",
            _ if self.experiment.is_own && orders.is_split() => "senders are not independent",
            _ => {
                let (name, seed) = (self.demands[requirement].name, plan.seed);
                let states = grouped(found.explored.states.into());
                let what = format!(
                    "the search has no violation of {name} in {states} states, and the \
                     simulator has one with seed {seed}"
                );
                return Err(Failure::disagreement(what, line));
            }
        };
        for line in &mut report.requirements {
            (line.verdict, line.remark) = (Verdict::Inconclusive, String::new());
        }
        report.requirements[requirement].remark = "in a random run".into();
        report.verdict = Verdict::Violated;
        report.notes.push(format!("A random run has a violation that the search lacks: {why}."));
        self.show_plan(report, &self.minimised(&plan, requirement).0, requirement, line)
    }

    /// Makes random runs of so many events together within the bounds of a search. Returns their
    /// number, and the first that violates a requirement with the place of that.
    fn first_violation_within(
        &self,
        orders: &Orders,
        mut events: u64,
    ) -> (u64, Option<(Plan, usize)>) {
        let (runner, bounds) = (self.place.runner(), orders.bounds());
        let (mut runs, mut seed) = (0, self.experiment.seed);
        while events > 0 {
            let mut plan = runner.plan(seed);
            seed = seed.wrapping_add(1);
            if orders.scope.copies > 0 {
                // Of what the simulator draws for traitors, twins can do only this.
                plan.traitors.iter_mut().for_each(|(_, manner)| *manner = Manner::Silent);
                plan.fault_events.retain(|(_, event)| !matches!(event, FaultEvent::Say { .. }));
            }
            events = events.saturating_sub(RUN_COST);
            let Some((plan, judged)) = self.place.run_within(plan, bounds, RUN_EVENTS) else {
                continue;
            };
            runs += 1;
            // A run that meets a bound is made twice.
            let times = if judged.outcome.quiet { 1 } else { 2 };
            events = events.saturating_sub(times * judged.outcome.events);
            if let Some((requirement, _)) = judged.breaches.first() {
                return (runs, Some((plan, *requirement)));
            }
        }
        (runs, None)
    }
}

/// The note on the length of a counterexample.
fn length(broken: &Broken, name: &str) -> String {
    let moves = broken.run.moves.len();
    let higher = match broken.run.raised {
        0 => String::new(),
        raised => format!(", with rounds higher by {raised} each time"),
    };
    match broken.run.circle {
        None => format!("This is a shortest run that breaks {name}: {moves} steps."),
        Some(circle) => format!(
            "After {circle} steps, the next {} steps can repeat for ever{higher}. Every message \
             that must arrive does, every running timer fires, and {name} is never reached.",
            moves - circle
        ),
    }
}
