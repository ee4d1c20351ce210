//! Runs handlers on messages that are only tried, without making transitions of the results.
//!
//! The proof for all ballots delivers a great many messages just to see that a process ignores
//! them, or that two processes react alike. Nearly all have the expected result. A *transition*
//! would intern that result, and branch on every random choice and crash, which is slow. A
//! *shortcut* runs the handler once on a *scratch* copy of the process instead.
//!
//! If a shortcut does not give the expected result, the caller looks at the full transitions. So a
//! shortcut may always say that it does not know, and it does so for every handler that makes a
//! random choice or draws a ballot.
//!
//! A `local` is the id of a state of an *agent*, which is a process or an independent part of one.
//! A *footprint* says which variables a step has touched, and what it has done with ballots.

use std::convert::Infallible;
use std::sync::Arc;

use quorate_kernel::any::{AnyData, AnyProtocol};
use quorate_kernel::engine::{self, HandlerEvent};
use quorate_kernel::{Effects, Footprint, Randomness, Stable, TimerCommand};

use super::division::Cause;
use super::report::Result;
use super::responses::{Effect, Response};
use super::system::{LocalId, System};
use crate::network::protocol::{ProcessEvent, ProcessState, RunningProcessState};
use crate::network::saturation::items::ItemId;
use crate::network::saturation::limits::Work;

/// Gives the first result of every random choice, and notes whether there was another.
#[derive(Default)]
struct FirstChoices {
    has_alternatives: bool,
}

impl Randomness for FirstChoices {
    fn choose(&mut self, options: u32) -> u32 {
        self.has_alternatives |= options > 1;
        0
    }

    /// The proof lets a timer fire at any time, so all its durations give the same steps.
    fn choose_duration(&mut self, _: u32) -> u32 {
        0
    }

    fn common_coin(&mut self, _: u64) -> bool {
        self.has_alternatives = true;
        false
    }
}

/// How the responses of two processes to a message compare.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Likeness {
    BothIgnore,
    /// Both do the same, and end in the same state.
    SameEffect,
    /// They differ, or only the full transitions can tell.
    Unknown,
}

/// A copy of a process, on which one handler after another is tried.
pub(super) struct Scratch {
    agent: u16,
    /// The process on which each handler is to run.
    before: RunningProcessState<AnyProtocol>,
    /// The effect of the last handler. Invariant: unless `is_changed`, its process equals `before`
    /// and its lists are empty. So nothing is copied after a message that was ignored.
    effect: Effect,
    is_changed: bool,
    /// The buffer into which a handler writes its records, messages, timers and outputs.
    pending: Effects<AnyProtocol>,
    /// The protocol's rules that the handlers have fired, as bits.
    pub(super) fired_rules: u64,
}

impl Scratch {
    /// Takes back what the last handler has done.
    fn reset(&mut self) {
        let Self { before, effect, is_changed, .. } = self;
        if !*is_changed {
            debug_assert!(effect.records.is_empty() && effect.sends.is_empty());
            return;
        }

        *is_changed = false;
        effect.state = Some(before.state.clone());
        effect.stable = before.durable.stable.clone();
        effect.timers = Arc::clone(&before.timers);
        effect.early_stable = None;
        effect.records.clear();
        effect.sends.clear();
        effect.outputs.clear();
        effect.outputs_before_sends.clear();
    }

    /// Completes the effect of a handler that has just run with this footprint, by moving into it
    /// what the handler has left in `pending`.
    fn collect(&mut self, footprint: Footprint, timer_bit: impl Fn(&AnyData) -> u64) {
        let Self { before, effect, pending, .. } = self;
        effect.footprint = footprint;

        // Messages, timers and outputs are released only once the records have been stored.
        let Ok(mut released) = pending.store(|records| {
            effect.records.extend_from_slice(records);
            Ok::<(), Infallible>(())
        });

        // The stable storage changes only through records, so it need not be compared.
        self.is_changed = !effect.records.is_empty()
            || released.has_sends()
            || released.has_timers_or_outputs()
            || effect.state.as_ref() != Some(&before.state);
        if !self.is_changed {
            return;
        }

        // A crash may come between two records. Two processes that end with the same storage could
        // still differ there.
        if let [first_record, _, ..] = &effect.records[..] {
            let mut early_stable = before.durable.stable.clone();
            early_stable.apply(first_record);
            effect.early_stable = Some(early_stable);
        }
        effect.outputs_before_sends.extend(released.outputs_before_sends());
        effect.sends.extend(released.sends());

        // For dividing a process into parts, each timer counts as a variable, and so do the
        // outputs.
        for command in released.timers() {
            let (TimerCommand::Set(timer, _) | TimerCommand::Cancel(timer)) = &command;
            effect.footprint.timers |= timer_bit(timer);
            match command {
                // The set is shared with `before`, and is copied only if it changes.
                TimerCommand::Set(timer, _) if effect.timers.contains(&timer) => {}
                TimerCommand::Set(timer, _) => {
                    Arc::make_mut(&mut effect.timers).insert(timer);
                }
                TimerCommand::Cancel(timer) => {
                    Arc::make_mut(&mut effect.timers).remove(&timer);
                }
            }
        }
        effect.outputs.extend(released.outputs());
        if !effect.outputs.is_empty() {
            effect.footprint.writes |= Footprint::OUTPUTS;
        }
    }
}

impl System<'_> {
    /// Returns a scratch copy of a local state, or `None` if its process is down.
    pub(super) fn scratch(&self, local: LocalId) -> Option<Scratch> {
        let local_state = self.local_state(local);
        let ProcessState::Up(up) = &local_state.state else { return None };

        let no_effect = Effect {
            state: Some(up.state.clone()),
            stable: up.durable.stable.clone(),
            timers: Arc::clone(&up.timers),
            requests: (local_state.initial_config, up.durable.requests_done),
            records: Vec::new(),
            early_stable: None,
            sends: Vec::new(),
            outputs: Vec::new(),
            outputs_before_sends: Vec::new(),
            footprint: Footprint::default(),
        };
        Some(Scratch {
            agent: self.local(local).agent,
            before: up.clone(),
            effect: no_effect,
            is_changed: false,
            pending: Effects::default(),
            fired_rules: 0,
        })
    }

    /// Returns true if a process certainly has no transition on a message, and draws no ballot.
    pub(super) fn ignores(&mut self, scratch: &mut Scratch, message: ItemId) -> Result<bool> {
        Ok(self.respond(scratch, message)? == Response::Ignored)
    }

    /// Compares the response of the process in `scratch` to a message with that of the local state
    /// `substitute`, which is to stand for it.
    pub(super) fn likeness(
        &mut self,
        scratch: &mut Scratch,
        substitute: LocalId,
        message: ItemId,
    ) -> Result<Likeness> {
        let response = self.respond(scratch, message)?;
        if response == Response::Unknown {
            return Ok(Likeness::Unknown);
        }

        match (response, self.cached_response(substitute, message)?) {
            (Response::Ignored, Response::Ignored) => Ok(Likeness::BothIgnore),
            (Response::Effect(()), Response::Effect(id))
                if self.responses.effects[id as usize] == scratch.effect =>
            {
                Ok(Likeness::SameEffect)
            }
            _ => Ok(Likeness::Unknown),
        }
    }

    /// Runs the handler for a message on a copy of a process, and leaves the effect in that copy.
    fn respond(&mut self, scratch: &mut Scratch, message: ItemId) -> Result<Response<()>> {
        let Some(ProcessEvent::Message { from, to, message }) = self.message(message) else {
            return Ok(Response::Unknown);
        };
        let question = self.blueprint.question;
        let annotations = &self.graph.interner.annotations;
        let receiver = (*to, question.group, question.config);
        let event = HandlerEvent::Message(*from, message.clone());

        scratch.reset();
        let Scratch { effect: Effect { state, stable, .. }, pending, .. } = scratch;
        let mut choices = FirstChoices::default();
        engine::step(receiver, state, event, stable, pending, &mut choices, annotations);
        scratch.fired_rules |= annotations.take_cited();
        scratch.collect(annotations.take_footprint(), |timer| self.graph.interner.timer_bit(timer));

        // Even a handler that ignores the message has read variables. If those belong to another
        // part, they are out of date in this copy, and the parts must be joined.
        let footprint = scratch.effect.footprint;
        self.learn(scratch.agent, footprint, Cause::Message)?;

        let work_of_copying = if scratch.is_changed { Work::CALL / 2 } else { 0 };
        self.graph.work.spend(work_of_copying + Work::STATE / 3 * question.scope.step_cost)?;

        // Only one result of the random choices was tried. And a handler that draws a ballot may
        // seem to ignore a message only because of the ballot that it has got here, or because of
        // the value that this copy has for a variable of another part.
        if choices.has_alternatives
            || footprint.needs_judging()
            || !self.is_exact(scratch.agent, footprint)
        {
            return Ok(Response::Unknown);
        }
        if scratch.is_changed { Ok(Response::Effect(())) } else { Ok(Response::Ignored) }
    }

    /// Returns the response of a local state to a message, with the id of its effect. It is
    /// computed once, because many other states are compared with this one.
    fn cached_response(&mut self, local: LocalId, message: ItemId) -> Result<Response<u32>> {
        // A handler sees only the interner's state, so local states that share it share responses.
        let key = (self.interned(local), message);
        self.graph.work.done += Work::STATE / 8;
        if let Some(known) = self.responses.known.get(&key) {
            return Ok(*known);
        }

        let Some(mut scratch) = self.scratch(local) else { return Ok(Response::Unknown) };
        let response = match self.respond(&mut scratch, message)? {
            Response::Ignored => Response::Ignored,
            Response::Unknown => Response::Unknown,
            Response::Effect(()) => {
                let (id, _) = self.responses.effects.insert_full(scratch.effect);
                Response::Effect(id as u32)
            }
        };
        self.responses.known.insert(key, response);
        Ok(response)
    }
}
