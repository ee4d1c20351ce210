//! Runs handlers on messages that are only tried, without making transitions of the results.
//!
//! Nearly all steps of a proof are of this kind, and nearly all have the expected result. Where one
//! has not, the caller looks at the full transitions. So a shortcut may always say that it does not
//! know, and it does so for every handler that makes a choice or draws a ballot.

use std::sync::Arc;

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::engine::{self, HandlerEvent};
use quorate_kernel::{Effects, Footprint, Randomness, Stable, TimerCommand};

use super::report::Result;
use super::responses::{Effect, Response};
use super::system::System;
use crate::network::protocol::{ProcessEvent, ProcessState, RunningProcessState};
use crate::network::saturation::limits::Work;

/// Gives the first result of every choice, and notes whether there was another.
#[derive(Default)]
struct Choices {
    has_several: bool,
}

impl Randomness for Choices {
    fn choose(&mut self, options: u32) -> u32 {
        self.has_several |= options > 1;
        0
    }

    fn choose_duration(&mut self, _: u32) -> u32 {
        0
    }

    fn common_coin(&mut self, _: u64) -> bool {
        self.has_several = true;
        false
    }
}

/// How the responses of two processes to a message compare.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Likeness {
    BothIgnore,
    SameEffect,
    /// They differ, or only the full transitions can tell.
    Unknown,
}

/// A copy of a process, on which one handler after another is tried.
pub(super) struct Scratch {
    agent: u16,
    before: RunningProcessState<AnyProtocol>,
    /// The effect of the last handler. Its process is `before`, unless `is_changed`.
    effect: Effect,
    is_changed: bool,
    pending: Effects<AnyProtocol>,
    /// The rules that the handlers have fired, as bits.
    pub(super) fired_rules: u64,
}

impl Scratch {
    /// Takes back what the last handler has done.
    fn reset(&mut self) {
        if !std::mem::take(&mut self.is_changed) {
            return;
        }
        let Self { before, effect, .. } = self;
        effect.state = Some(before.state.clone());
        effect.stable = before.durable.stable.clone();
        effect.timers = Arc::clone(&before.timers);
        effect.early_stable = None;
        effect.records.clear();
        effect.sends.clear();
        effect.outputs.clear();
        effect.outputs_before_sends.clear();
    }

    /// Completes the effect of a handler that has run with this footprint.
    fn collect(&mut self, footprint: Footprint) {
        let Self { before, effect, pending, .. } = self;
        effect.footprint = footprint;
        let Ok(mut released) = pending.store(|records| {
            effect.records.extend_from_slice(records);
            Ok::<(), std::convert::Infallible>(())
        });
        self.is_changed = !effect.records.is_empty()
            || released.has_sends()
            || released.has_timers_or_outputs()
            || effect.state.as_ref() != Some(&before.state);
        if !self.is_changed {
            return;
        }

        if let [first, _, ..] = &effect.records[..] {
            effect.early_stable.insert(before.durable.stable.clone()).apply(first);
        }
        effect.outputs_before_sends.extend(released.outputs_before_sends());
        effect.sends.extend(released.sends());
        for command in released.timers() {
            effect.footprint.writes |= Footprint::TIMERS;
            match command {
                TimerCommand::Set(timer, _) if effect.timers.contains(&timer) => {}
                TimerCommand::Set(timer, _) => _ = Arc::make_mut(&mut effect.timers).insert(timer),
                TimerCommand::Cancel(timer) => _ = Arc::make_mut(&mut effect.timers).remove(&timer),
            }
        }
        effect.outputs.extend(released.outputs());
        if !effect.outputs.is_empty() {
            effect.footprint.writes |= Footprint::OBSERVATIONS;
        }
    }
}

impl System<'_> {
    /// Returns a copy of a local state, if its process is up.
    pub(super) fn scratch(&self, local: u32) -> Option<Scratch> {
        let local_state = self.local_state(local);
        let ProcessState::Up(up) = &local_state.state else { return None };
        let effect = Effect {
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
            effect,
            is_changed: false,
            pending: Effects::default(),
            fired_rules: 0,
        })
    }

    /// Returns true if a process certainly has no transition on a message, and draws no ballot.
    pub(super) fn ignores(&mut self, scratch: &mut Scratch, message: u32) -> Result<bool> {
        Ok(self.respond(scratch, message)? == Response::Ignored)
    }

    /// Compares the response of a process to a message with that of the local state `other`.
    pub(super) fn likeness(
        &mut self,
        scratch: &mut Scratch,
        other: u32,
        message: u32,
    ) -> Result<Likeness> {
        let response = self.respond(scratch, message)?;
        if response == Response::Unknown {
            return Ok(Likeness::Unknown);
        }
        Ok(match (response, self.known_response(other, message)?) {
            (Response::Ignored, Response::Ignored) => Likeness::BothIgnore,
            (Response::Effect(()), Response::Effect(id))
                if self.responses.effects[id as usize] == scratch.effect =>
            {
                Likeness::SameEffect
            }
            _ => Likeness::Unknown,
        })
    }

    /// Runs the handler for a message on a copy of a process, and leaves the effect in that copy.
    fn respond(&mut self, scratch: &mut Scratch, message: u32) -> Result<Response<()>> {
        let Some(ProcessEvent::Message { from, to, message }) = self.message(message) else {
            return Ok(Response::Unknown);
        };
        let (question, annotations) = (self.blueprint.question, &self.graph.interner.annotations);
        let who = (*to, question.group, question.config);
        let event = HandlerEvent::Message(*from, message.clone());

        scratch.reset();
        let Scratch { effect: Effect { state, stable, .. }, pending, .. } = scratch;
        let mut choices = Choices::default();
        engine::step(who, state, event, stable, pending, &mut choices, annotations);
        scratch.fired_rules |= annotations.take_cited();
        scratch.collect(annotations.take_footprint());

        let footprint = scratch.effect.footprint;
        self.learn_delivery(scratch.agent, footprint)?;
        let cost = if scratch.is_changed { Work::CALL / 2 } else { 0 };
        self.graph.work.spend(cost + Work::STATE / 3 * question.scope.step_cost)?;

        // A handler that draws a ballot may seem to ignore a message only because of the ballot
        // that it has got here.
        if choices.has_several || footprint.needs_judging() {
            return Ok(Response::Unknown);
        }
        Ok(if scratch.is_changed { Response::Effect(()) } else { Response::Ignored })
    }

    /// Returns the response of a local state that many others are compared with.
    fn known_response(&mut self, local: u32, message: u32) -> Result<Response<u32>> {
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
                Response::Effect(self.responses.effects.insert_full(scratch.effect).0 as u32)
            }
        };
        self.responses.known.insert(key, response);
        Ok(response)
    }
}
