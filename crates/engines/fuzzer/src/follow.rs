//! Follows a run of which only the texts are known, as far as the protocol allows.
//!
//! A repaired protocol sends other messages, so their numbers in a plan mean nothing to it.

use std::collections::BTreeMap;
use std::rc::Rc;

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{Message, Process, Protocol, Value, humanise};
use quorate_simulator::RunPlan;

use crate::execution::{Action, Execution, InitialConfig, LoggedStep};
use crate::job::{FoundBy, Job};
use crate::random::Random;
use crate::recovery::{End, extended, recover_with_any_seed};
use crate::schedule::{Ending, Replay, Schedule};
use crate::transitions::{Draw, Id, Transition};

/// What triggers a step, as a trace names it.
#[derive(Clone, Debug)]
pub enum NamedEvent {
    /// A message of this process with this label. In its place another may arrive whose label has
    /// the same first word.
    Receive(Process, String),
    /// The timer or the action with this name.
    Timeout(String),
    /// The next request, with the number of options and the result of each choice in its step.
    /// Without those it cannot happen.
    Request(Option<Vec<(u32, u32)>>),
    /// A crash and a restart, with such choices.
    Restart(Vec<(u32, u32)>),
}

/// A run that has followed named events.
#[derive(Clone, Debug)]
pub struct Followed {
    /// The run.
    pub plan: RunPlan,
    /// The indices of the events that could not happen.
    pub skipped: Vec<usize>,
}

impl Job<'_> {
    /// Makes the run of these events, up to its first violation. With `minimises`, it has only the
    /// steps that this violation needs. The group has at most 16 processes, and no traitor.
    ///
    /// `boots` has the choices in the first boot of each process, as [`NamedEvent::Restart`] does.
    ///
    /// With `crashed`, all faults end after the events, except that those processes stay down. The
    /// run then goes on until the group has recovered with one of several seeds, or is stuck.
    pub fn follow(
        &self,
        boots: &[Vec<(u32, u32)>],
        events: &[(Process, NamedEvent)],
        minimises: bool,
        crashed: Option<&[Process]>,
    ) -> Followed {
        let mut execution = Execution::new(self);
        execution.observes_liveness = crashed.is_some();
        let initial = InitialConfig::draw(&mut execution, Process(0), &mut Random::new(self.seed));
        let boot = |node: u8| {
            let choices = boots.get(usize::from(node)).map_or(&[][..], Vec::as_slice);
            step_with_choices(node, Action::Boot, choices)
        };
        let steps = (0..initial.identities.len() as u8).map(boot).collect();
        let schedule = Schedule { initial: Rc::new(initial), steps };
        let (mut replay, mut skipped) = (schedule.replay(&mut execution), Vec::new());
        let mut substitutes = BTreeMap::new();
        for (at, (who, event)) in events.iter().enumerate() {
            if replay.violated.is_some() {
                break;
            }
            let taken = replay.taken.len();
            if let Some(step) = step(&execution, &replay, who.0 as u8, event, &mut substitutes) {
                replay.take(&mut execution, &step);
            }
            // A restart may find other disks to choose from than it had.
            let has_happened = replay.taken.get(taken).is_some_and(|step| match event {
                NamedEvent::Restart(made) => {
                    let options = step.transition.draws.iter().map(|(draw, _)| *draw);
                    options.eq(made.iter().map(|(options, _)| Draw::Choice(*options)))
                }
                _ => true,
            });
            skipped.extend((!has_happened).then_some(at));
            replay.violated = execution.unsafe_at(&mut replay.state);
        }
        if let Some(crashed) = crashed.filter(|_| replay.violated.is_none()) {
            let crashed = crashed.iter().map(|who| 1 << who.0).sum();
            let (end, steps) = recover_with_any_seed(&mut execution, &replay, crashed, 0);
            if end != End::TooLong {
                let mut plan = extended(&mut execution, replay, &steps, crashed);
                // The simulator takes the last half of the time after GST for all that follows.
                if matches!(end, End::Recovers | End::Unsure | End::Idle) {
                    plan.end_time += plan.end_time - plan.gst;
                }
                return Followed { plan, skipped };
            }
        }
        let plan = match replay.violated.filter(|_| minimises) {
            Some(requirement) => {
                let schedule = Schedule { steps: replay.taken, ..schedule };
                schedule.finding(&mut execution, requirement, FoundBy::Walk).plan
            }
            None => replay.plan(&execution, &Ending::Prefix),
        };
        Followed { plan, skipped }
    }
}

/// Returns the step that an event names. `substitutes` has the messages that have arrived in the
/// place of others, by link and label, so that a duplicate stays one.
fn step<'e>(
    execution: &Execution<'_>,
    replay: &Replay,
    node: u8,
    event: &'e NamedEvent,
    substitutes: &mut BTreeMap<(u8, u8, &'e str), Id>,
) -> Option<LoggedStep> {
    let (known, name) = (&execution.transitions, &|value: Value| value.to_string());
    let mut choices = &[][..];
    let action = match event {
        NamedEvent::Receive(from, wanted) => {
            let (from, label) = (from.0 as u8, |id: Id| known.messages[id as usize].label(name));
            let sent = || replay.sent_on((from, node));
            let is_like = |&(id, has_arrived): &(Id, bool)| {
                !has_arrived && label(id).split(' ').next() == wanted.split(' ').next()
            };
            let message = (sent().map(|(id, _)| id).find(|id| label(*id) == *wanted))
                .or_else(|| substitutes.get(&(from, node, wanted.as_str())).copied())
                .or_else(|| Some(sent().filter(is_like).last()?.0))?;
            substitutes.insert((from, node, wanted), message);
            Action::Receive { from, message }
        }
        NamedEvent::Timeout(wanted) => {
            let mut own = replay.state.timers.iter().filter(|timer| timer.node == node);
            let label = |id: Id| {
                let timer = &known.data[id as usize];
                humanise(AnyProtocol::as_action(timer).map_or(timer, |action| &action.id), name)
            };
            Action::Timeout(own.find(|timer| label(timer.id) == *wanted)?.id)
        }
        NamedEvent::Request(made) => {
            choices = made.as_deref()?;
            Action::Request
        }
        NamedEvent::Restart(made) => {
            choices = made;
            execution.adversary.may_restart.then_some(Action::Restart)?
        }
    };
    Some(step_with_choices(node, action, choices))
}

fn step_with_choices(node: u8, action: Action, choices: &[(u32, u32)]) -> LoggedStep {
    let draws = choices.iter().map(|&(options, result)| (Draw::Choice(options), result)).collect();
    let transition = Rc::new(Transition { draws, ..Transition::default() });
    LoggedStep { node, action, transition }
}
