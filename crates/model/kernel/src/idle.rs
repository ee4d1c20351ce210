//! Tells whether a group is idle: its timers may go on firing, and the messages that they cause may
//! go on arriving, but none of that changes a state. Such a group is deadlocked, just as one in
//! which nothing can happen (docs/reference/fault-model.md).

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use crate::engine::{self, HandlerEvent};
use crate::{Annotations, Effects, Group, Mutation, Process, Protocol, Randomness, TimerCommand};

/// The most calls of handlers. A group whose idle steps need more counts as busy.
const CALLS_MAX: usize = 1_000;

/// The state and the stable storage of a process, or `None` if it is faulty.
pub type CorrectState<'a, P> = Option<(&'a P, &'a <P as Protocol>::Stable)>;

/// A running timer, or a message in flight with its sender.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Pending<T, M> {
    /// The timer with this id is running.
    Timer(T),
    /// This message from this process is in flight.
    Message(Process, M),
}

/// A pending event with the process at which it will happen.
type PendingAt<P> = (Process, Pending<<P as Protocol>::Timer, <P as Protocol>::Message>);

/// Repeats some results of choices, and then takes the first option. It notes the other options.
struct Choices<'a> {
    results: Vec<u32>,
    made: usize,
    untried: &'a mut Vec<Vec<u32>>,
}

impl Randomness for Choices<'_> {
    fn choose(&mut self, options: u32) -> u32 {
        // A handler that draws until it gets another result must come to an end.
        if self.untried.len() > CALLS_MAX {
            self.made += 1;
            return self.made as u32 % options;
        }
        if self.made == self.results.len() {
            let others = (1..options).take(CALLS_MAX + 1);
            self.untried.extend(others.map(|other| [&self.results[..], &[other]].concat()));
            self.results.push(0);
        }
        self.made += 1;
        self.results[self.made - 1]
    }

    // What follows depends on the time, so the process may not be idle. A number of untried
    // choices beyond the limit ends the test with that answer.
    fn read_clock(&mut self, _: crate::ClockReading) -> Option<crate::Instant> {
        self.untried.resize(CALLS_MAX + 1, Vec::new());
        self.made += 1;
        Some(crate::engine::instant(0, (self.made as i64) << 32))
    }

    fn ticks_until(&mut self, _: crate::Instant) -> Option<u64> {
        Some(0)
    }

    fn choose_duration(&mut self, _: u32) -> u32 {
        0
    }

    fn common_coin(&mut self, _: u64) -> bool {
        self.choose(2) == 1
    }
}

/// Returns true if the `pending` events, and all that follow from them, neither change a state nor
/// make an output. `states` has an entry for each process, and faulty ones take no steps.
///
/// The messages in flight must come to an end. If they keep each other going without a timer, the
/// group is busy, as it is for the search.
pub fn is_idle<P: Protocol>(
    (group, config, mutation): (Group, &P::Config, Mutation),
    states: &[CorrectState<'_, P>],
    pending: Vec<PendingAt<P>>,
) -> bool {
    let (annotations, mut effects) =
        (Annotations::new(false).with_mutation(mutation), Effects::<P>::default());
    annotations.set_hypothetical(true);
    let (mut seen, mut calls) = (BTreeSet::new(), 0);
    // The flag marks the messages in flight and their answers. Each of them is followed even if it
    // was seen before, so that an endless exchange exceeds the limit.
    let marked = |(at, event)| (matches!(event, Pending::Message(..)), at, event);
    let mut pending = Vec::from_iter(pending.into_iter().map(marked));
    while let Some((must_end, me, event)) = pending.pop() {
        let Some(&Some((before, stored))) = states.get(me.index()) else { continue };
        let is_followed = must_end || seen.insert((me, event.clone()));
        let mut untried = Vec::from_iter(is_followed.then(Vec::new));
        while let Some(results) = untried.pop() {
            let event = match event.clone() {
                Pending::Timer(timer) => HandlerEvent::Timer(timer),
                Pending::Message(from, message) => HandlerEvent::Message(from, message),
            };
            let (mut state, mut stable) = (Some(before.clone()), stored.clone());
            let choices = &mut Choices { results, made: 0, untried: &mut untried };
            let who = (me, group, config);
            engine::step(who, &mut state, event, &mut stable, &mut effects, choices, &annotations);
            calls += 1;
            let has_changed = state.as_ref() != Some(before) || stable != *stored;
            if has_changed || !effects.outputs.is_empty() || calls + untried.len() > CALLS_MAX {
                return false;
            }
            let sent = effects.sends.drain(..);
            pending.extend(sent.map(|(to, message)| (must_end, to, Pending::Message(me, message))));
            pending.extend(effects.timers.drain(..).filter_map(|command| match command {
                TimerCommand::Set(timer, _) => Some((false, me, Pending::Timer(timer))),
                TimerCommand::Cancel(_) => None,
            }));
            effects.clear();
        }
    }
    true
}
