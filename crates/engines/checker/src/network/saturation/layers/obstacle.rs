//! Describes the step that keeps a protocol from being communication-closed.

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{Message, Protocol, Value, marked_text};

use super::numbering::{BALLOTS_MAX, NOW, for_display, union};
use super::report::{Result, fields_text};
use super::system::{Datum, System, Transition};
use crate::network::model::step::StepKind;
use crate::network::protocol::ProcessEvent;
use crate::network::protocol::run_reconstruction::plain_event;
use crate::network::question::ballots::{Obstacle, Reason};
use crate::network::saturation::items::Item;

impl System<'_> {
    /// Fails if a local state holds more ballots than a proof can number.
    pub(super) fn check_ballot_count(&mut self, local: u32) -> Result<()> {
        match self.local_ballots(local).len() > BALLOTS_MAX {
            true => Err(self.obstacle(Reason::KeepsManyBallots, (local, None), None).into()),
            false => Ok(()),
        }
    }

    /// Returns true if the handler of a transition panics.
    pub(super) fn panics(&self, transition: &Transition) -> bool {
        let panics = self.blueprint.question.implicit_requirements();
        self.graph.items.of(transition.label).iter().any(|item| {
            matches!(self.item(*item), Item::Fact { requirement, .. }
                if panics >> requirement & 1 == 1)
        })
    }

    /// Returns the text of an item that is a message, with its sender.
    pub(super) fn message_text(&self, item: u32) -> Option<String> {
        let ProcessEvent::Message { from, message, .. } = self.message(item)? else { return None };
        Some(format!("{} from {from}", message.label(&Value::marked)))
    }

    /// Returns the obstacle that is a transition of a local state, on a message or on none.
    pub(super) fn obstacle(
        &mut self,
        reason: Reason,
        (local, message): (u32, Option<u32>),
        transition: Option<&Transition>,
    ) -> Obstacle {
        let data = [Datum::Local(local)].into_iter().chain(message.map(Datum::Item));
        let lists = Vec::from_iter(data.map(|datum| self.ballots(datum)));
        let ballots = union(lists.iter().map(|list| &list[..]).chain([&[NOW][..]]));
        let shown = self.renumber(Datum::Local(local), for_display(&ballots));
        let message = message.map(|item| self.renumber(Datum::Item(item), for_display(&ballots)));
        let step = transition.and_then(|transition| transition.steps).map(|(step, _)| step);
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
            ballot: ballots.partition_point(|ballot| *ballot <= NOW),
            entered_by: None,
        }
    }
}
