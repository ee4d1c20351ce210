//! Reads the automaton of an event-driven protocol off its handlers.

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;
use core::mem::discriminant;

use quorate_kernel::{Message, Problem, Protocol, Value};
use quorate_problems::Multicast;

use super::{Extract, Extraction, Extractor, Interner, distinct, number_of};
use crate::automaton::{
    Action, Automaton, Body, Event, EventAutomaton, Location, MessageInfo, Recipients, Unknown,
};
use crate::config::Config;
use crate::count::Count;
use crate::events::{Effect, EventContext, ThresholdHandlers};
use crate::one_shot::{OneShot, OneShotHandlers};

impl<T: OneShotHandlers> Extract for OneShot<T> {
    const THRESHOLDS: &'static [&'static str] = T::THRESHOLDS;

    fn automaton(extraction: &Extraction<'_>) -> Result<Automaton, String> {
        event_automaton::<T>(T::Problem::NAME, &Self::configure(extraction.setup)?, extraction)
    }
}

/// Returns the automaton of one instance of the handlers `T`. If the problem is multicast, only the
/// leader has an input.
///
/// # Errors
/// A sentence that says why there is none.
pub fn event_automaton<T: ThresholdHandlers>(
    problem: &str,
    config: &Config,
    extraction: &Extraction<'_>,
) -> Result<Automaton, String> {
    let messages = distinct(T::messages(config.domain).into_iter())?;
    let (extractor, is_multicast) =
        (Extractor::new(extraction.mutation), problem == Multicast::NAME);
    if is_multicast && extraction.has_restarts {
        return Err("a process that restarts would use the number of a multicast again".into());
    }
    let reader = Reader::<T> { extraction, extractor, config, messages, is_multicast };
    let body = reader.automaton()?;
    Ok(reader.extractor.finish(problem, extraction, Body::Events(body)))
}

/// A process with all that it has done, which becomes a [`Location`].
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Process<T, S> {
    is_leader: bool,
    state: T,
    stable: S,
    has_timer: bool,
    history: BTreeSet<Action>,
}

type ProcessOf<T> = Process<T, <T as ThresholdHandlers>::Stable>;

struct Reader<'e, T: ThresholdHandlers> {
    extraction: &'e Extraction<'e>,
    extractor: Extractor,
    config: &'e Config,
    messages: Vec<T::Message>,
    is_multicast: bool,
}

impl<T: ThresholdHandlers> Reader<'_, T> {
    fn automaton(&self) -> Result<EventAutomaton, String> {
        let mut processes = Interner::new();
        for is_leader in [true, false] {
            let first = Process { is_leader, ..Process::default() };
            // The instance of a multicast begins in the default state.
            let booted = match self.is_multicast {
                true => Ok(first),
                false => self.extractor.constant("on_start", || self.step(&first, Event::Restart)),
            };
            processes.number(booted?)?;
        }
        let mut messages: Vec<MessageInfo> = self.messages.iter().map(|it| self.info(it)).collect();
        let mut locations: Vec<Location> = Vec::new();
        // A new location may send a new message, which earlier locations must then handle.
        let mut is_closed = false;
        while !is_closed {
            is_closed = true;
            locations.extend(processes.all[locations.len()..].iter().map(|it| self.location(it)));
            let sent = sent_by_role(&locations);
            for (at, location) in locations.iter_mut().enumerate() {
                let before = processes.all[at].clone();
                for event in self.events(location, &sent) {
                    if location.rules.iter().any(|(known, _)| *known == event) {
                        continue;
                    }
                    let tree = self.extractor.tree(|| {
                        let after = self.step(&before, event)?;
                        self.note_uncounted(&before, event, &after, &mut messages);
                        processes.number(after)
                    });
                    location.rules.push((event, tree?));
                    is_closed = false;
                }
            }
        }
        Ok(EventAutomaton { messages, locations })
    }

    fn info(&self, message: &T::Message) -> MessageInfo {
        let is_like = |other: &T::Message| discriminant(other) == discriminant(message);
        MessageInfo {
            label: message.label(&|value| self.extraction.name(value)),
            variant: self.messages.iter().position(is_like).unwrap_or_default(),
            is_leader_only: T::is_leader_only(message),
            may_be_uncounted: false,
        }
    }

    fn location(&self, process: &ProcessOf<T>) -> Location {
        let counted =
            (0..self.messages.len()).filter(|at| process.state.counts(&self.messages[*at]));
        Location {
            is_leader: process.is_leader,
            has_timer: process.has_timer,
            counted: counted.collect(),
            history: process.history.clone(),
            rules: Vec::new(),
        }
    }

    /// Marks the messages that a step leaves uncounted although they are counted afterwards.
    fn note_uncounted(
        &self,
        before: &ProcessOf<T>,
        event: Event,
        after: &ProcessOf<T>,
        infos: &mut [MessageInfo],
    ) {
        for (at, message) in self.messages.iter().enumerate() {
            let is_handled = [Event::FromLeader(at), Event::FromFollower(at)].contains(&event);
            infos[at].may_be_uncounted |= is_handled && self.extractor.is_undone.get()
                || !before.state.counts(message) && after.state.counts(message);
        }
    }

    /// Returns the events that can occur at a location, given what the others may have sent.
    fn events(&self, location: &Location, sent: &BTreeSet<(bool, Action)>) -> Vec<Event> {
        let Extraction { has_traitors, has_restarts, .. } = *self.extraction;
        let Location { is_leader, history, .. } = location;
        let has_input = history.iter().any(|action| matches!(action, Action::Input(_)));
        let is_input = |value: &u16| match has_input {
            true => has_restarts && history.contains(&Action::Input(*value)),
            false => *is_leader || !self.is_multicast,
        };
        let mut events: Vec<_> =
            (0..self.config.domain.size).filter(is_input).map(Event::Input).collect();
        for (at, message) in self.messages.iter().enumerate() {
            let is_sent = |by_leader: bool| {
                let has = |to| sent.contains(&(by_leader, Action::Send(at, to)));
                let has_own = |to| history.contains(&Action::Send(at, to));
                let to_all = [Recipients::All, Recipients::Sender];
                match (by_leader, *is_leader) {
                    (true, true) => {
                        to_all.into_iter().chain([Recipients::Me, Recipients::Leader]).any(has_own)
                    }
                    _ if has_traitors
                        || to_all.into_iter().chain([Recipients::Others]).any(has) =>
                    {
                        true
                    }
                    (false, true) => has(Recipients::Leader),
                    (false, false) => has_own(Recipients::Me),
                    (true, false) => false,
                }
            };
            events.extend(is_sent(true).then_some(Event::FromLeader(at)));
            let is_accepted = !T::is_leader_only(message) && is_sent(false);
            events.extend(is_accepted.then_some(Event::FromFollower(at)));
        }
        events.extend(location.has_timer.then_some(Event::Timeout));
        events.extend(has_restarts.then_some(Event::Restart));
        events
    }

    /// Runs the handler of an event on symbols.
    fn step(&self, before: &ProcessOf<T>, event: Event) -> Result<ProcessOf<T>, String> {
        let mut process = before.clone();
        match event {
            Event::Input(value) => drop(process.history.insert(Action::Input(value))),
            Event::Timeout => process.has_timer = false,
            Event::Restart => (process.state, process.has_timer) = (T::default(), false),
            Event::FromLeader(_) | Event::FromFollower(_) => {}
        }
        let count = |message: &T::Message| match number_of(message, &self.messages) {
            Ok(at) if event != Event::Restart && before.state.counts(message) => {
                self.extractor.oracle.unknown(Unknown::Count(at))
            }
            _ => Count::of(0),
        };
        let (scope, stable) = (self.extractor.scope(self.config), process.stable.clone());
        let is_leader = process.is_leader;
        let mut cx = EventContext { scope, is_leader, count: &count, stable, effects: Vec::new() };
        let mut state = process.state.clone();
        match event {
            Event::Input(value) => state.on_input(Value(value), &mut cx),
            Event::FromLeader(at) | Event::FromFollower(at) => {
                state.on_message(self.messages[at].clone(), &mut cx);
            }
            Event::Timeout => state.on_timer(&mut cx),
            Event::Restart => state.on_start(&mut cx),
        }
        // An omitted rule undoes the step, but a boot still creates the state.
        if self.extractor.is_undone.get() {
            return Ok(if event == Event::Restart {
                Process { state, ..process }
            } else {
                process
            });
        }
        (process.state, process.stable) = (state, cx.stable);
        cx.effects.into_iter().try_for_each(|effect| self.apply(effect, &mut process))?;
        Ok(process)
    }

    fn apply(&self, effect: Effect<T>, process: &mut ProcessOf<T>) -> Result<(), String> {
        let history = &mut process.history;
        match effect {
            Effect::Send(to, it) => {
                history.extend([Action::Send(number_of(&it, &self.messages)?, to)])
            }
            Effect::Output(value) => {
                let is_second = history.iter().any(|it| matches!(it, Action::Output(_)));
                history.extend((is_second && self.is_multicast).then_some(Action::SecondOutput));
                history.insert(Action::Output(value.0));
            }
            Effect::Timer(ticks) => process.has_timer = ticks.is_some(),
            Effect::Persist(_) => {}
        }
        Ok(())
    }
}

/// Returns the actions of all locations, each with whether the leader takes it.
fn sent_by_role(locations: &[Location]) -> BTreeSet<(bool, Action)> {
    let all =
        locations.iter().flat_map(|it| it.history.iter().map(|action| (it.is_leader, *action)));
    all.collect()
}
