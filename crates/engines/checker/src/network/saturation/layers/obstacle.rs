//! Describes an *obstacle* for the user: a step that breaks a condition of the proof for all
//! ballots, such as a message of an old ballot that changes its receiver.
//!
//! An obstacle ends the proof without a verdict, so nothing here decides whether a requirement
//! holds. A `local` is the id of a local state. The proof numbers ballots by their order, with
//! [`NOW`] for the current one. The texts number them 1, 2, ... instead.

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{Annotations, Figure, Message, Protocol, Value, marked_text};

use super::numbering::{BALLOTS_MAX, NOW, for_display, union};
use super::report::{Result, fields_text};
use super::system::{Datum, LocalId, System};
use crate::network::model::step::{Step, StepKind};
use crate::network::protocol::ProcessEvent;
use crate::network::protocol::run_reconstruction::plain_event;
use crate::network::question::ballots::{Obstacle, Reason};
use crate::network::saturation::items::ItemId;

/// The most lines of code that describe a step.
const CODE_LINES_MAX: usize = 6;

impl System<'_> {
    /// Fails if a local state holds more ballots than a proof can number. Such a process probably
    /// keeps every ballot that it meets, so the search would have no end.
    pub(super) fn check_ballot_count(&mut self, local: LocalId) -> Result<()> {
        if self.local_ballots(local).len() > BALLOTS_MAX {
            return Err(self.obstacle(Reason::KeepsManyBallots, local, None, None).into());
        }
        Ok(())
    }

    /// Returns the text of an item that is a message, with its sender.
    pub(super) fn message_text(&self, item: ItemId) -> Option<String> {
        let ProcessEvent::Message { from, message, .. } = self.message(item)? else { return None };
        Some(format!("{} from {from}", message.label(&Value::marked)))
    }

    /// Describes the step of a local state, on a message or on none, that breaks a condition.
    /// `step` is `None` if the state itself is the obstacle, or if the step is a first boot.
    pub(super) fn obstacle(
        &mut self,
        reason: Reason,
        local: LocalId,
        message: Option<ItemId>,
        step: Option<Step>,
    ) -> Obstacle {
        // The state and the message are numbered together, so that their ballots can be compared.
        let received = self.ballots_of_message(message);
        let ballots = union([self.local_ballots(local), &received, &[NOW]]);
        let shown_local = self.renumber(Datum::Local(local), for_display(&ballots));
        let shown_message =
            message.map(|item| self.renumber(Datum::Item(item), for_display(&ballots)));

        let code = match step {
            Some(step) => self.code_of(local, step),
            None => Vec::new(),
        };
        let (handler, event) = match shown_message.and_then(|item| self.message_text(item)) {
            Some(text) => ("on_message", text),
            None => self.describe_internal_event(step),
        };

        Obstacle {
            reason,
            process: self.local_state(local).process,
            handler,
            event,
            state: self.snapshot(shown_local).as_ref().map(fields_text).unwrap_or_default(),
            code,
            ballot: ballots.partition_point(|ballot| *ballot <= NOW),
            entered_by: None,
        }
    }

    /// Returns the name of the handler of a step that gets no message, and the text of its timer.
    fn describe_internal_event(&self, step: Option<Step>) -> (&'static str, String) {
        let Some(step) = step else { return ("start", String::new()) };
        let interner = &self.graph.interner;

        match &interner.events[plain_event(interner, &step) as usize] {
            // An action is stored as a timer, and taken as a request.
            ProcessEvent::Timer { timer, .. } => {
                let id = AnyProtocol::as_action(timer).map_or(timer, |action| &action.id);
                let handler =
                    if step.kind == StepKind::Request { "the action" } else { "on_timer" };
                (handler, marked_text(id))
            }
            ProcessEvent::Request { .. } => ("on_input", String::new()),
            _ => ("start", String::new()),
        }
    }

    /// Runs a step again, and returns the lines of code that the protocol reports for it.
    fn code_of(&mut self, local: LocalId, step: Step) -> Vec<String> {
        let state = self.interned(local);
        let interner = &mut self.graph.interner;
        let event = plain_event(interner, &step);

        // The queue of requests is chosen with the first of them, so `state` may have none.
        let is_request = matches!(interner.events[event as usize], ProcessEvent::Request { .. });
        if is_request && interner.infos[state as usize].request.is_none() {
            return Vec::new();
        }

        // A search records no figures, so this one step gets annotations that do.
        let mutation = interner.question.scope.mutation;
        let recording = Annotations::new(true).with_mutation(mutation).in_ballot(NOW);
        recording.set_hypothetical(true);
        let usual = std::mem::replace(&mut interner.annotations, recording);
        interner.distinct_transitions(state, event);
        let figures = std::mem::replace(&mut interner.annotations, usual).take_figures();

        // The handler has run once for each result of its choices, so lines come several times.
        let mut lines = Vec::new();
        for (name, figure) in figures {
            let (Figure::CODE, Figure::Text(code)) = (name, figure) else { continue };
            for line in code.lines() {
                if !lines.iter().any(|known| known == line) {
                    lines.push(line.to_owned());
                }
            }
        }
        lines.truncate(CODE_LINES_MAX);
        lines
    }
}
