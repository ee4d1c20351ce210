//! Writes a run as the question whose script gives it.
//!
//! A *script* lists the events of one run, such as crashes and the delay of each message, so that a
//! user can save a counterexample, edit it and run it again. A run on a network has a *plan*, from
//! which its script is written. The script of a run in synchronous rounds is read from its trace.
//!
//! Terms:
//!
//! - A requirement is *claimed* if the protocol says that it holds in some model, and *promised* if
//!   it says so for the model of the question.
//! - A *library* is outside code behind an adapter. Its states are *opaque* (`has_opaque_states`):
//!   the engines know only their names, and each new step is slow.

use quorate_simulator::semantics::FaultEvent;
use quorate_simulator::{MessageOutcome, Probability, RunPlan};
use quorate_trace::Trace;

use crate::engine::network::NetworkRunner;
use crate::engine::network_run::run_once;
use crate::engine::replay::difference;
use crate::error::{Result, refuse};
use crate::note::Note;
use crate::question::{Method, Question};
use crate::run::Run;
use crate::script::{Event, NEVER, Script};
use crate::task::Task;

impl Run {
    /// Returns the question whose script gives this run, with nothing left to a search.
    ///
    /// # Errors
    /// If a run in rounds was found that is too long to record, or an engine has chosen its clocks.
    pub fn question(&self) -> Result<Question> {
        if self.plan.as_ref().is_some_and(|plan| !plan.clocks.is_empty()) {
            refuse!("a script cannot give the clocks of this run: save the run with `trace`");
        }

        let experiment = &self.experiment;
        let mut question = experiment
            .explicit()
            .method(Method::Run)
            .group(experiment.group)
            .inputs(experiment.input_names(&self.inputs));
        if question.subject.require.is_empty() {
            question.subject.require = self.requirements_to_name();
        }
        question.model.max_flips = None;
        question.model.requests_first = false;
        if question.model.faults.is_none() && experiment.faults != experiment.descriptor.faults {
            question.model.faults = Some(experiment.faults);
        }

        match (&self.plan, &self.trace) {
            (Some(plan), _) => self.on_network(question, plan),
            (None, Some(trace)) => Ok(self.in_rounds(question, trace)),
            (None, None) if experiment.task == Task::Run => Ok(question),
            (None, None) => refuse!("{}", Note::TooLong),
        }
    }

    /// Returns the violated requirements if the question must name them, and otherwise none. A
    /// single run judges what a protocol never claims, or a library's liveness, only if it is
    /// named.
    fn requirements_to_name(&self) -> Vec<String> {
        let judged = self.requirements.iter().map(|(required, _)| required);
        let violated = Vec::from_iter(judged.filter(|required| self.violates(required.name)));
        let are_unclaimed =
            violated.iter().all(|required| !required.is_claimed && !required.promised);
        let is_stuck_library = self.experiment.capabilities.has_opaque_states()
            && violated.iter().any(|required| required.class.is_liveness());
        if !are_unclaimed && !is_stuck_library {
            return Vec::new();
        }
        violated.iter().map(|required| required.name.into()).collect()
    }

    /// Adds the script of a run in rounds. A lie is easier to read by its label than by its index,
    /// but two lies may share a label. So labels are used only if they give the same run again.
    fn in_rounds(&self, mut question: Question, trace: &Trace) -> Question {
        question.subject.seed = None;
        let by_label = question.clone().script(Script::of_rounds(trace, false));
        let again = self.experiment.with(by_label.clone()).and_then(|scripted| run_once(&scripted));
        let is_same = again
            .is_ok_and(|run| run.trace.is_some_and(|again| difference(trace, &again).is_none()));
        if is_same { by_label } else { question.script(Script::of_rounds(trace, true)) }
    }

    /// Adds the model and the script of a run on a network. The script gives the outcome of each
    /// message, which the plan may have left to its seed.
    fn on_network(&self, question: Question, plan: &RunPlan) -> Result<Question> {
        let experiment = &self.experiment;
        let model = &plan.model;
        let mut plan = plan.clone();
        let mut question =
            question.timing(model.timing).links(model.links).faults(model.faults).seed(plan.seed);
        question.model.no_duplicates = !model.duplicates;
        question.model.fifo |= model.fifo && experiment.capabilities.links_include_order;
        if !experiment.descriptor.in_rounds {
            question.subject.rounds = None;
        }

        let mut sent = NetworkRunner::new(experiment)?.simulator().message_outcomes(&plan);
        // A scripted loss comes at once, but a loss by a crash comes later. So losses by a crash
        // are left to the seed.
        let is_drawn = |id: &_, outcome: &_| {
            *outcome == MessageOutcome::Lost && !plan.message_outcomes.contains_key(id)
        };
        if plan.link_model.orphaned > Probability::NEVER
            && sent.iter().any(|(id, outcome)| is_drawn(id, outcome))
        {
            sent.retain(|id, outcome| !is_drawn(id, outcome));
        } else {
            plan.link_model.orphaned = Probability::NEVER;
        }
        let given = |(id, drawn)| (id, *plan.message_outcomes.get(&id).unwrap_or(&drawn));
        plan.message_outcomes = sent.into_iter().map(given).collect();

        let ended = self.trace.as_ref().and_then(|trace| trace.header.time.as_ref());
        plan.end_time = plan.end_time.max(ended.map_or(0, |time| time.end_time));
        // More than f may be down when a run ends early. They are not faulty if they come back.
        // And a FIFO link skips a message only where processes restart, which a script must show.
        let may_skip = model.fifo
            && model.restarts
            && !experiment.descriptor.has_restarts()
            && plan.end_time < NEVER
            && plan.cycle_start.is_none();
        if may_skip || !model.tolerates(&plan.failing()) {
            let down = plan.failing();
            let at = ended.map_or(plan.end_time, |time| time.end_time);
            plan.end_time = at;
            let down = down.iter().filter(|who| model.roles.may_restart(*who));
            plan.fault_events.extend(down.map(|process| (at + 1, FaultEvent::Restart { process })));
        }

        // Requests and lies are kept as they were given, since a label depends on earlier lies. The
        // plan loses those lies, so that they are not written twice.
        question.script.events.retain(|event| match event {
            Event::Lie { message, .. } => {
                let Some(id) = message.id() else { return false };
                plan.lies.remove(&id);
                true
            }
            _ => matches!(event, Event::Request { .. }),
        });
        question.script.extend(Script::of_plan(&plan, &experiment.names).events);
        Ok(question)
    }
}
