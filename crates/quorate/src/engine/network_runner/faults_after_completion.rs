//! Handles scripted faults that occur after the protocol has finished its work: adds a request
//! after them, to show whether the group still makes progress.

use quorate_kernel::{Process, Value};
use quorate_simulator::semantics::FaultEvent;
use quorate_simulator::{EVENTS_MAX, RunPlan};
use quorate_trace::{Event, EventKind};

use super::NetworkRunner;
use crate::input::experiment::ExperimentConfig;
use quorate_cli::command_error::CommandError;
use quorate_cli::text::{TICKS_PER_MS, ms_text};

/// How a single run handles scripted faults that occur after all work is done.
pub(crate) enum LateFaultAction {
    /// Leaves the run as it is, for example because no scripted fault comes after the protocol has
    /// finished its work, or because the user scripted the requests or the end time.
    None,
    /// Adds this note to the report, which says that the scripted faults come after all decisions
    /// and so change nothing.
    Warn(String),
    /// Runs this configuration instead, which has an extra client request after the scripted
    /// faults, and adds the note to the report.
    AddRequest(Box<ExperimentConfig>, String),
}

impl NetworkRunner<'_> {
    /// Determines whether the scripted faults occur after all work is done, and what to do about
    /// it.
    pub(crate) fn late_fault_action(&self) -> Result<LateFaultAction, CommandError> {
        let (experiment, timed) = (self.experiment, self.timed);
        let plan = self.plan()?;
        let mut failures = plan
            .fault_events
            .iter()
            .filter(|(_, fault_event)| is_disruptive(fault_event))
            .map(|(at, _)| *at);
        let Some(first) = failures.next() else { return Ok(LateFaultAction::None) };
        let last = failures.next_back().unwrap_or(first);
        let is_scripted = !timed.requests.is_empty() || timed.scripted.end_time.is_some();
        if is_scripted || !experiment.traitors.is_empty() {
            return Ok(LateFaultAction::None);
        }
        let fault_free = self
            .protocol
            .runner()
            .run(&RunPlan { fault_events: Vec::new(), ..plan.clone() }, EVENTS_MAX);
        let Some(done) = fault_free.outcome.done_at else { return Ok(LateFaultAction::None) };
        if self.protocol.problem().1 {
            let (done_text, first_text) = (ms_text(done), ms_text(first));
            let late = format!(
                "All processes had decided by {done_text}, so a failure at {first_text} changes \
                 nothing. Let it happen earlier."
            );
            return Ok(if done < first {
                LateFaultAction::Warn(late)
            } else {
                LateFaultAction::None
            });
        }
        let Some(who) = self.target_after_faults(&plan).filter(|_| done < last) else {
            return Ok(LateFaultAction::None);
        };
        let ended = plan.last_fault_end().saturating_sub(1).div_ceil(TICKS_PER_MS);
        let at_ms = ended + timed.conditions.delay_ticks.div_ceil(TICKS_PER_MS);
        let value = experiment.names.of(Value(experiment.domain.size - 1));
        let mut more = experiment.clone();
        more.inputs = Some(experiment.run_inputs());
        more.question.request.push(format!("{who}@{at_ms}ms={value}"));
        if let Some(timed) = &mut more.timed {
            timed.requests.push((at_ms * TICKS_PER_MS, who, value.clone()));
        }
        let note = format!(
            "All requests were done by {}. To show who serves requests after the last failure, \
             {who} gets a request for {value} at {at_ms} ms (--request chooses another request).",
            ms_text(done)
        );
        Ok(LateFaultAction::AddRequest(Box::new(more), note))
    }

    /// Shortens a run to end soon after all liveness obligations are met, if processes would keep
    /// sending messages and the shorter run has the same verdict.
    pub(crate) fn end_when_done(&self, plan: &mut RunPlan) {
        let ends_by_itself = self.protocol.problem().1 && !self.experiment.is_user_defined;
        if self.timed.scripted.end_time.is_some() || ends_by_itself {
            return;
        }
        let runner = self.protocol.runner();
        let whole = runner.run(plan, EVENTS_MAX);
        let Some(done) = whole.outcome.done_at.filter(|_| whole.violations.is_empty()) else {
            return;
        };
        let last_request = plan.requests.last().map_or(0, |one| one.at);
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
        let all = vec![Some(Value(0)); self.experiment.group.size()];
        let targets = self.protocol.requests(&all, &[]).into_iter().map(|one| one.process);
        targets.filter(is_up).min()
    }
}

/// Returns true for a crash, restart, pause, partition or heal event.
fn is_disruptive(fault_event: &FaultEvent) -> bool {
    use FaultEvent::{Crash, Cut, Heal, Pause, Restart};
    matches!(fault_event, Crash { .. } | Restart { .. } | Cut { .. } | Heal { .. } | Pause { .. })
}

/// The last leader elected in a run.
#[derive(Clone, Copy)]
pub(crate) struct LastElectedLeader<'e> {
    pub(crate) process: u16,
    pub(crate) term: &'e str,
    pub(crate) since: u64,
    /// The time, in ticks, at which the leader crashed after being elected, if it did.
    pub(crate) crashed: Option<u64>,
}

/// Returns the last process in a trace whose output announced that it is the leader, if any.
pub(crate) fn last_leader(events: &[Event]) -> Option<LastElectedLeader<'_>> {
    let last = events.iter().rfind(|event| term(&event.kind).is_some())?;
    let crashes = |event: &&Event| {
        event.process == last.process && matches!(event.kind, EventKind::Crash { .. })
    };
    let crash = events.iter().skip_while(|event| event.i <= last.i).find(crashes);
    let crashed = crash.and_then(|event| event.at);
    Some(LastElectedLeader {
        process: last.process,
        term: term(&last.kind)?,
        since: last.at?,
        crashed,
    })
}

/// Returns a note if the last leader crashed and was not replaced.
pub(crate) fn leaderless_note(events: &[Event]) -> Option<String> {
    let LastElectedLeader { process, term, crashed, .. } = last_leader(events)?;
    let crashed = ms_text(crashed?);
    Some(format!("Nobody leads at the end: p{process} led term {term} and crashed at {crashed}."))
}

/// Returns the term of a `leads term N` output event.
fn term(kind: &EventKind) -> Option<&str> {
    let EventKind::Output { value } = kind else { return None };
    value.strip_prefix("leads term ")
}
