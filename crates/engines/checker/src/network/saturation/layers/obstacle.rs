//! Describes the step that keeps a protocol from being communication-closed.

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{Annotations, Figure, Message, Protocol, Value, marked_text};

use super::numbering::{BALLOTS_MAX, NOW, for_display, union};
use super::report::{Result, fields_text};
use super::system::{Datum, System};
use crate::network::model::step::{Step, StepKind};
use crate::network::protocol::ProcessEvent;
use crate::network::protocol::run_reconstruction::plain_event;
use crate::network::question::ballots::{Obstacle, Reason};

/// The most lines of code that describe a step.
const CODE_LINES_MAX: usize = 6;

impl System<'_> {
    /// Fails if a local state holds more ballots than a proof can number.
    pub(super) fn check_ballot_count(&mut self, local: u32) -> Result<()> {
        match self.local_ballots(local).len() > BALLOTS_MAX {
            true => Err(self.obstacle(Reason::KeepsManyBallots, (local, None), None).into()),
            false => Ok(()),
        }
    }

    /// Returns the text of an item that is a message, with its sender.
    pub(super) fn message_text(&self, item: u32) -> Option<String> {
        let ProcessEvent::Message { from, message, .. } = self.message(item)? else { return None };
        Some(format!("{} from {from}", message.label(&Value::marked)))
    }

    /// Returns the obstacle that is a step of a local state, on a message or on none.
    pub(super) fn obstacle(
        &mut self,
        reason: Reason,
        (local, message): (u32, Option<u32>),
        step: Option<Step>,
    ) -> Obstacle {
        let data = [Datum::Local(local)].into_iter().chain(message.map(Datum::Item));
        let lists = Vec::from_iter(data.map(|datum| self.ballots(datum)));
        let ballots = union(lists.iter().map(|list| &list[..]).chain([&[NOW][..]]));
        let shown = self.renumber(Datum::Local(local), for_display(&ballots));
        let message = message.map(|item| self.renumber(Datum::Item(item), for_display(&ballots)));
        let code = step.map(|step| self.code_of(local, step)).unwrap_or_default();
        let own = step.map(|step| plain_event(&self.graph.interner, &step));
        let own = own.map(|event| &self.graph.interner.events[event as usize]);
        let (handler, event) = match (message.and_then(|item| self.message_text(item)), own) {
            (Some(message), _) => ("on_message", message),
            (_, Some(ProcessEvent::Timer { timer, .. })) => {
                let id = AnyProtocol::as_action(timer).map_or(timer, |action| &action.id);
                let is_action = step.is_some_and(|step| step.kind == StepKind::Request);
                (if is_action { "the action" } else { "on_timer" }, marked_text(id))
            }
            (_, Some(ProcessEvent::Request { .. })) => ("on_input", String::new()),
            _ => ("start", String::new()),
        };
        Obstacle {
            reason,
            process: self.local_state(local).process,
            handler,
            event,
            state: self.snapshot(shown).as_ref().map(fields_text).unwrap_or_default(),
            code,
            ballot: ballots.partition_point(|ballot| *ballot <= NOW),
            entered_by: None,
        }
    }

    /// Runs a step again, and returns the lines of code that the protocol reports for it.
    fn code_of(&mut self, local: u32, step: Step) -> Vec<String> {
        let (state, interner) = (self.interned(local), &mut self.graph.interner);
        let event = plain_event(interner, &step);
        // The queue of requests is chosen with the first of them, so `state` may have none.
        let is_request = matches!(interner.events[event as usize], ProcessEvent::Request { .. });
        if is_request && interner.infos[state as usize].request.is_none() {
            return Vec::new();
        }

        let mutation = interner.question.scope.mutation;
        let recording = Annotations::new(true).with_mutation(mutation).in_ballot(NOW);
        recording.set_hypothetical(true);
        let usual = std::mem::replace(&mut interner.annotations, recording);
        interner.distinct_transitions(state, event);
        let figures = std::mem::replace(&mut interner.annotations, usual).take_figures();

        let mut lines = Vec::new();
        for (name, figure) in figures {
            let (Figure::CODE, Figure::Text(label)) = (name, figure) else { continue };
            for line in label.lines() {
                if !lines.iter().any(|known| known == line) {
                    lines.push(line.to_owned());
                }
            }
        }
        lines.truncate(CODE_LINES_MAX);
        lines
    }
}
