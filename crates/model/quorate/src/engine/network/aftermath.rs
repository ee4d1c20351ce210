//! What a run shows after its last failure: a group in which nothing was left to do is asked for
//! something, so that one sees whether it still works.

use quorate_kernel::{Process, Value};
use quorate_semantics::FaultEvent;
use quorate_simulator::{EVENTS_MAX, Plan};
use quorate_trace::{Event, What};

use super::NetworkRunner;
use crate::input::experiment::Experiment;
use quorate_cli::failure::Failure;
use quorate_cli::text::{TICKS_PER_MS, ms_text};

/// What is to be done about failures that come when all is done.
pub(crate) enum Aftermath {
    /// Nothing: they meet a group that has something to do.
    None,
    /// To say that they could change nothing.
    Late(String),
    /// To ask for something after them, and to say so.
    Asked(Box<Experiment>, String),
}

impl NetworkRunner<'_> {
    /// Looks whether the failures that were said come when all is done.
    pub(crate) fn aftermath(&self) -> Result<Aftermath, Failure> {
        let (experiment, timed) = (self.experiment, self.timed);
        let plan = self.plan()?;
        let mut failures = plan
            .fault_events
            .iter()
            .filter(|(_, fault_event)| stops(fault_event))
            .map(|(at, _)| *at);
        let Some(first) = failures.next() else { return Ok(Aftermath::None) };
        let last = failures.next_back().unwrap_or(first);
        let is_said = !timed.asked.is_empty() || timed.said.over_at.is_some();
        if is_said || !experiment.traitors.is_empty() {
            return Ok(Aftermath::None);
        }
        let calm =
            self.place.runner().run(&Plan { fault_events: Vec::new(), ..plan.clone() }, EVENTS_MAX);
        let Some(done) = calm.outcome.done_at else { return Ok(Aftermath::None) };
        if self.place.problem().1 {
            let (done_text, first_text) = (ms_text(done), ms_text(first));
            let late = format!(
                "All processes had decided by {done_text}, so a failure at {first_text} changes \
                 nothing. Let it happen earlier."
            );
            return Ok(if done < first { Aftermath::Late(late) } else { Aftermath::None });
        }
        let Some(who) = self.asked_after(&plan).filter(|_| done < last) else {
            return Ok(Aftermath::None);
        };
        let ended = plan.troubled_until().saturating_sub(1).div_ceil(TICKS_PER_MS);
        let at_ms = ended + timed.conditions.delay_ticks.div_ceil(TICKS_PER_MS);
        let value = experiment.names.of(Value(experiment.domain.size - 1));
        let mut more = experiment.clone();
        more.inputs = Some(experiment.run_inputs());
        more.question.ask.push(format!("{who}@{at_ms}ms={value}"));
        if let Some(timed) = &mut more.timed {
            timed.asked.push((at_ms * TICKS_PER_MS, who, value.clone()));
        }
        let note = format!(
            "All requests were done by {}. To show who serves requests after the last failure, \
             {who} is asked for {value} at {at_ms} ms (--ask chooses another request).",
            ms_text(done)
        );
        Ok(Aftermath::Asked(Box::new(more), note))
    }

    /// Ends a run soon after all that is owed has come, where processes that have nothing left to
    /// do go on talking: what follows shows nothing more, and breaks nothing.
    pub(crate) fn end_when_done(&self, plan: &mut Plan) {
        let ends_by_itself = self.place.problem().1 && !self.experiment.is_own;
        if self.timed.said.over_at.is_some() || ends_by_itself {
            return;
        }
        let runner = self.place.runner();
        let whole = runner.run(plan, EVENTS_MAX);
        let Some(done) = whole.outcome.done_at.filter(|_| whole.breaches.is_empty()) else {
            return;
        };
        let asked = plan.requests.last().map_or(0, |one| one.at);
        let last = done.max(asked).max(plan.troubled_until()).max(plan.calm_from);
        let over_at = last.saturating_add(4 * plan.conditions.delay_ticks);
        if over_at >= whole.outcome.end.over_at {
            return;
        }
        let shorter = Plan { over_at, ..plan.clone() };
        let judged = runner.run(&shorter, EVENTS_MAX);
        if judged.breaches.is_empty() && judged.open.is_empty() {
            *plan = shorter;
        }
    }

    /// Whom to ask after the last failure: the first that can be asked and is up.
    fn asked_after(&self, plan: &Plan) -> Option<Process> {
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
        let asked = self.place.requests(&all, &[]).into_iter().map(|one| one.process);
        asked.filter(is_up).min()
    }
}

/// True if something stops a process, or keeps messages from it.
fn stops(fault_event: &FaultEvent) -> bool {
    use FaultEvent::{Crash, Cut, Heal, Pause, Restart};
    matches!(fault_event, Crash { .. } | Restart { .. } | Cut { .. } | Heal { .. } | Pause { .. })
}

/// Who was the last to lead in a run.
#[derive(Clone, Copy)]
pub(crate) struct Leader<'e> {
    pub(crate) process: u16,
    pub(crate) term: &'e str,
    pub(crate) since: u64,
    /// When it crashed, if it did after that.
    pub(crate) crashed: Option<u64>,
}

/// Who was the last to lead, in a run whose processes say so.
pub(crate) fn leader(events: &[Event]) -> Option<Leader<'_>> {
    let last = events.iter().rfind(|event| term(&event.what).is_some())?;
    let crashes =
        |event: &&Event| event.process == last.process && matches!(event.what, What::Crash { .. });
    let crash = events.iter().skip_while(|event| event.i <= last.i).find(crashes);
    let crashed = crash.and_then(|event| event.at);
    Some(Leader { process: last.process, term: term(&last.what)?, since: last.at?, crashed })
}

/// That nobody leads at the end of a run, if it is so.
pub(crate) fn leaderless(events: &[Event]) -> Option<String> {
    let Leader { process, term, crashed, .. } = leader(events)?;
    let crashed = ms_text(crashed?);
    Some(format!("Nobody leads at the end: p{process} led term {term} and crashed at {crashed}."))
}

/// The term in which a process says that it leads.
fn term(what: &What) -> Option<&str> {
    let What::Output { value } = what else { return None };
    value.strip_prefix("leads term ")
}
