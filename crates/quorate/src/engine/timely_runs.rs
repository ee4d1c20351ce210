//! A few fixed runs in which every message is timely, with the protocol's own timers.
//!
//! A theorem lets any timer fire at any time, and proves termination if the timeouts are long
//! enough. These runs show whether the real ones are.

use quorate_simulator::semantics::FaultEvent;
use quorate_simulator::{CheckedRun, Probability, RunPlan};

use crate::engine::{NetworkRunner, TERMINATION};
use crate::error::Result;
use crate::evidence::{Counterexample, Evidence, Finding, OpenReason, Source, Stop};
use crate::experiment::Required;
use crate::work::Work;

/// The most events of an interpreter's run. With ever new ballots each of them calls a handler,
/// which the usual price of an event does not expect.
const INTERPRETED_EVENTS_MAX: u64 = 60_000;

/// A cycle is looked for among so many events, and with so many starts for each of its ends.
const CYCLE_EVENTS_MAX: u64 = 5_000;
const CYCLE_STARTS_MAX: usize = 8;

impl NetworkRunner<'_> {
    /// Makes runs in which nothing fails.
    pub(super) fn calm_runs(&self, work: Work) -> Result<Evidence> {
        let plan = self.timely_plan()?;
        if !self.judges_liveness() {
            return Ok(self.timely_run(&plan, work, Source::Calm));
        }

        // A timeout that is a little too short shows only if the messages take as long as they may.
        let slowest = self.timely_run(&with_longest_delays(plan.clone()), work, Source::Calm);
        let is_cut_off = slowest.findings.iter().any(|(_, finding)| finding.is_open());
        if slowest.is_violated() || slowest.stopped.is_some() || is_cut_off {
            return Ok(slowest);
        }
        Ok(self.timely_run(&plan, work, Source::Calm).after(slowest.work))
    }

    /// Makes the slowest run in which every process restarts just after its request. A protocol may
    /// set other timers when it recovers than when it begins.
    pub(super) fn run_with_restarts(&self, work: Work) -> Result<Evidence> {
        let mut plan = with_longest_delays(self.timely_plan()?);
        assert!(plan.model.restarts, "the plan asks only in a model with restarts");

        let crash_at = plan.requests.iter().map(|request| request.at + 1).max().unwrap_or(1);
        for process in self.experiment.group.processes() {
            let crash = FaultEvent::Crash { process, within: None, lost_records: 0 };
            plan.fault_events.push((crash_at, crash));
            plan.fault_events.push((crash_at + 1, FaultEvent::Restart { process }));
        }
        plan.sort();
        plan.gst = plan.last_fault_end();
        plan.end_time = self.liveness_due(&plan);
        Ok(self.timely_run(&plan, work, Source::Restarts))
    }

    fn timely_plan(&self) -> Result<RunPlan> {
        let mut plan = self.plan()?;
        plan.link_model.slow = Probability::NEVER;
        plan.gst = 0;

        // Without slow messages, an asynchronous network needs no more time than any other.
        plan.link_model.slow_factor = 1;
        plan.end_time = self.liveness_due(&plan);
        Ok(plan)
    }

    /// Makes one run, unless it needs more `work`. If each process has an output in the end, the
    /// run counts as a test of every requirement.
    fn timely_run(&self, plan: &RunPlan, work: Work, source: Source) -> Evidence {
        let mut events_max = work.count_of(self.event_work());
        if self.experiment.capabilities.handler_cost > 1 {
            events_max = events_max.min(INTERPRETED_EVENTS_MAX);
        }
        let run = |plan| self.simulator().run_until(plan, events_max, self.experiment.deadline());
        let mut checked = run(plan);
        let mut evidence = Evidence::new(self.experiment);
        evidence.work = self.event_work().times(checked.outcome.events);

        // A stall may have thousands of events, and the first turn of its cycle shows as much.
        if let Some(&(index, _)) = checked.violations.first()
            && self.required[index].name == TERMINATION
            && !checked.outcome.quiescent
            && !checked.outcome.truncated
            && let Some(cycle) = self.early_cycle_in(plan)
        {
            let stall = Finding::Violated(Counterexample { source, ..cycle });
            evidence.findings.push((self.required[index], stall));
            return evidence;
        }

        // The time for recovery does not grow with the group, but each process may need a turn.
        let end_time = plan.end_time.saturating_mul(self.experiment.group.n.into());
        let longer = RunPlan { end_time, ..plan.clone() };
        if !checked.outcome.truncated && self.is_given_up(plan, &checked) {
            let again = run(&longer);
            evidence.work += self.event_work().times(again.outcome.events);
            if again.violations.is_empty() && !again.outcome.truncated {
                checked = again;
            }
        }

        let CheckedRun { outcome, violations, .. } = checked;
        if outcome.truncated && self.experiment.is_time_up() {
            evidence.stopped = Some(Stop::TIME);
        } else if outcome.truncated {
            let open = |required: &Required| (*required, Finding::Open(OpenReason::Truncated));
            evidence.findings.extend(self.required.iter().map(open));
        } else if let Some(&(index, _)) = violations.first() {
            evidence.findings.push(self.violation(plan, index, source));
        } else if outcome.done_at.is_some() {
            let required = self.required.iter();
            evidence.findings.extend(required.map(|required| (*required, Finding::Sampled)));
        }
        evidence
    }

    /// Looks briefly for a cycle near the beginning of a run that stalls.
    fn early_cycle_in(&self, plan: &RunPlan) -> Option<Counterexample> {
        let first = self.simulator().run_until(plan, CYCLE_EVENTS_MAX, self.experiment.deadline());
        let end_time = first.outcome.end.end_time.min(plan.end_time);
        self.cycle_in(&RunPlan { end_time, events_min: 0, ..plan.clone() }, CYCLE_STARTS_MAX)
    }
}

fn with_longest_delays(mut plan: RunPlan) -> RunPlan {
    let (_, longest) = plan.link_model.delay_ticks;
    plan.link_model.delay_ticks = (longest, longest);
    plan
}
