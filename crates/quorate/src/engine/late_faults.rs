//! Fits a single run to the time at which the protocol has done its work.
//!
//! A user who scripts a fault cannot know that time. A fault after it would test nothing, and a run
//! that goes on long after it shows only heartbeats. The work is *done* once every liveness
//! obligation is met. Times are in ticks of the simulator.
//!
//! Terms:
//!
//! - A *script* is the list of events that a question gives, such as a crash or a request.
//! - A run's *plan* (`RunPlan`) determines it for the simulator: its seed, requests, faults and
//!   delays.
//! - A protocol *decides once* if each process outputs a single decision, and no log.
//! - `trusts_declarations` is true for a built-in protocol, whose declarations (such as its
//!   symmetry and its lies) are tested. Those of a user's protocol may be wrong.
//! - *GST* is the time from which a partially synchronous network is timely.

use quorate_kernel::{Process, Value};
use quorate_simulator::semantics::FaultEvent;
use quorate_simulator::{EVENTS_MAX, RunPlan};
use quorate_trace::text::TICKS_PER_MS;

use crate::engine::NetworkRunner;
use crate::error::Result;
use crate::experiment::Experiment;
use crate::note::Note;
use crate::script::Event;

impl NetworkRunner<'_> {
    /// If the scripted faults come after all work is done, adds a request after them, which shows
    /// whether the group still makes progress.
    pub(super) fn with_late_request(&self) -> Result<(Experiment, Option<Note>)> {
        let experiment = self.experiment;
        let plan = self.plan()?;
        let unchanged = |note| Ok((experiment.clone(), note));

        // A script with requests, an end or traitors of its own is left as it is.
        let says_more = |event: &Event| matches!(event.kind(), "request" | "until" | "traitor");
        if experiment.question.script.iter().any(says_more) {
            return unchanged(None);
        }
        let faults = plan.fault_events.iter().filter(|(_, fault)| is_disruptive(fault));
        let times: Vec<u64> = faults.map(|(at, _)| *at).collect();
        let (Some(&first), Some(&last)) = (times.first(), times.last()) else {
            return unchanged(None);
        };

        let fault_free = RunPlan { fault_events: Vec::new(), ..plan.clone() };
        let Some(done) = self.simulator().run(&fault_free, EVENTS_MAX).outcome.done_at else {
            return unchanged(None);
        };
        // A protocol that decides once takes no second request, so the user only gets a note.
        if self.decides_once() {
            return unchanged((done < first).then_some(Note::FaultTooLate { done, first }));
        }
        if done >= last {
            return unchanged(None);
        }
        let Some(who) = self.target_after_faults(&plan) else {
            return unchanged(None);
        };

        // The request comes one message delay after the last fault, at a whole millisecond.
        let at = (plan.last_fault_end() - 1).next_multiple_of(TICKS_PER_MS)
            + plan.model.delay_ticks.next_multiple_of(TICKS_PER_MS);
        let value = experiment.names.of(Value(experiment.domain.size - 1));
        let mut extended = experiment.question.clone().inputs(experiment.input_names(&plan.inputs));
        extended.script.push(Event::Request { process: who.0, at, value: value.clone() });
        let who = experiment.names.process(who);
        Ok((experiment.with(extended)?, Some(Note::LateRequest { done, who, value, at })))
    }

    /// Shortens a run to end soon after all liveness obligations are met, if processes would keep
    /// sending messages and the shorter run has the same verdict.
    pub(crate) fn end_when_done(&self, plan: &mut RunPlan) {
        let ends_by_itself =
            self.decides_once() && self.experiment.capabilities.trusts_declarations();
        if self.network.scripted.end_time.is_some() || ends_by_itself {
            return;
        }

        let runner = self.simulator();
        let whole = runner.run(plan, EVENTS_MAX);
        if !whole.violations.is_empty() {
            return;
        }
        let Some(done) = whole.outcome.done_at else { return };

        let last_request = plan.requests.last().map_or(0, |request| request.at);
        let last = done.max(last_request).max(plan.last_fault_end()).max(plan.gst);
        let over_at = last.saturating_add(4 * plan.model.delay_ticks);
        if over_at >= whole.outcome.end.end_time {
            return;
        }

        let shorter = RunPlan { end_time: over_at, ..plan.clone() };
        let checked = runner.run(&shorter, EVENTS_MAX);
        if checked.violations.is_empty() && checked.undecided.is_empty() {
            *plan = shorter;
        }
    }

    /// Returns the lowest-numbered process that accepts requests and is up after the last fault.
    fn target_after_faults(&self, plan: &RunPlan) -> Option<Process> {
        let is_up = |who: &Process| {
            let last = plan.fault_events.iter().rfind(|(_, fault_event)| match fault_event {
                FaultEvent::Crash { process, .. } | FaultEvent::Restart { process } => {
                    process == who
                }
                _ => false,
            });
            !matches!(last, Some((_, FaultEvent::Crash { .. })))
        };
        let inputs = vec![Some(Value(0)); self.experiment.everyone().size()];
        let targets =
            self.instance.requests(&inputs, &[]).into_iter().map(|request| request.process);
        targets.filter(is_up).min()
    }
}

/// Returns true for a crash, restart, pause, partition or heal event.
fn is_disruptive(fault_event: &FaultEvent) -> bool {
    use FaultEvent::{Crash, Cut, Heal, Pause, Restart};
    matches!(fault_event, Crash { .. } | Restart { .. } | Cut { .. } | Heal { .. } | Pause { .. })
}
