//! Runs handlers on messages that are only tried, and keeps at most a fingerprint of the result.
//!
//! Nearly all steps of a proof are of this kind, and nearly all have the expected result. Where one
//! has not, the caller looks at the full transitions.

use std::hash::{BuildHasher, Hash, Hasher};
use std::sync::Arc;

use foldhash::quality::FixedState;
use quorate_kernel::any::AnyProtocol;
use quorate_kernel::engine::{self, HandlerEvent};
use quorate_kernel::{Effects, Footprint, Protocol, Randomness, Stable, TimerCommand};

use super::report::Result;
use super::system::{Response, System};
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

/// A copy of a process, which is used again as long as no handler changes it.
pub(super) struct Scratch {
    agent: u16,
    before: RunningProcessState<AnyProtocol>,
    state: Option<AnyProtocol>,
    stable: <AnyProtocol as Protocol>::Stable,
    effects: Effects<AnyProtocol>,
}

impl Scratch {
    /// Takes the effects of a handler, and the state after it. Returns their fingerprint, unless
    /// nothing has changed, and the variables of the engine that they write.
    fn take_result(&mut self) -> (Option<u64>, u64) {
        let (Self { before, state, stable, effects, .. }, mut writes) = (self, 0);
        let (mut hasher, mut has_records) = (FixedState::default().build_hasher(), false);
        let Ok(mut released) = effects.store(|records| {
            has_records = !records.is_empty();
            records.hash(&mut hasher);
            // A crash may come after the first record, and the storages must be equal by then.
            if let [first, _, ..] = records {
                let mut early = before.durable.stable.clone();
                early.apply(first);
                early.hash(&mut hasher);
            }
            Ok::<(), std::convert::Infallible>(())
        });
        let is_silent = !(has_records || released.has_sends() || released.has_timers_or_outputs());
        if is_silent && state.as_ref() == Some(&before.state) {
            return (None, 0);
        }
        released.outputs_before_sends().for_each(|count| (0u8, count).hash(&mut hasher));
        released.sends().for_each(|sent| (1u8, sent).hash(&mut hasher));
        let mut timers = Arc::clone(&before.timers);
        for command in released.timers() {
            writes |= Footprint::TIMERS;
            match command {
                TimerCommand::Set(timer, _) if timers.contains(&timer) => {}
                TimerCommand::Set(timer, _) => _ = Arc::make_mut(&mut timers).insert(timer),
                TimerCommand::Cancel(timer) => _ = Arc::make_mut(&mut timers).remove(&timer),
            }
        }
        for output in released.outputs() {
            writes |= Footprint::OBSERVATIONS;
            (2u8, output).hash(&mut hasher);
        }
        (3u8, &*state, &*stable, timers, before.durable.requests_done).hash(&mut hasher);
        (*state, *stable) = (Some(before.state.clone()), before.durable.stable.clone());
        (Some(hasher.finish()), writes)
    }
}

impl System<'_> {
    /// Returns a copy of a local state, if its process is up.
    pub(super) fn scratch(&self, local: u32) -> Option<Scratch> {
        let ProcessState::Up(up) = &self.local_state(local).state else { return None };
        let (state, stable) = (Some(up.state.clone()), up.durable.stable.clone());
        let agent = self.local(local).agent;
        Some(Scratch { agent, before: up.clone(), state, stable, effects: Effects::default() })
    }

    /// Runs the handler for a message on a copy of a process.
    pub(super) fn respond(&mut self, scratch: &mut Scratch, message: u32) -> Result<Response> {
        let Some(ProcessEvent::Message { from, to, message }) = self.message(message) else {
            return Ok(Response::Unknown);
        };
        let (question, annotations) = (self.blueprint.question, &self.graph.interner.annotations);
        let (who, event) =
            ((*to, question.group, question.config), HandlerEvent::Message(*from, message.clone()));
        let (Scratch { state, stable, effects, .. }, mut choices) =
            (&mut *scratch, Choices::default());
        engine::step(who, state, event, stable, effects, &mut choices, annotations);
        annotations.take_cited();
        let (mut footprint, (fingerprint, writes)) =
            (annotations.take_footprint(), scratch.take_result());
        footprint.writes |= writes;
        self.learn_delivery(scratch.agent, footprint)?;
        let cost = if fingerprint.is_some() { Work::CALL / 2 } else { 0 };
        self.graph.work.spend(cost + Work::STATE / 3 * question.scope.step_cost)?;
        Ok(match fingerprint {
            _ if choices.has_several => Response::Unknown,
            None => Response::Ignored,
            Some(result) => Response::Effect(FixedState::default().hash_one((result, footprint))),
        })
    }

    /// Returns the same for a local state that many others are compared with.
    pub(super) fn known_response(&mut self, local: u32, message: u32) -> Result<Response> {
        let key = (self.interned(local), message);
        self.graph.work.done += Work::STATE / 8;
        if let Some(known) = self.responses.get(&key) {
            return Ok(*known);
        }
        let response = match self.scratch(local) {
            Some(mut scratch) => self.respond(&mut scratch, message)?,
            None => Response::Unknown,
        };
        self.responses.insert(key, response);
        Ok(response)
    }
}
