//! Runs protocol handlers to enumerate all outcomes of an event at a process.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Instant;

use quorate_kernel::{
    ByzantineContext, Effects, Fairness, Footprint, OutputOf, Process, Protocol, Randomness,
    RecordOf, TimerCommand, engine,
};
use quorate_simulator::semantics::HandlerEvent;
use rustc_hash::FxHashSet;

use super::{
    DurableState, LocalState, ObservableEvent, ProcessEvent, ProcessState, ProtocolInterner,
    RunningProcessState,
};
use crate::bit_flips::CorruptedRead;
use crate::network::model::transition::{Idleness, LocalTransition, TransitionChoices};

/// The maximum number of outcomes enumerated for one event, and of Byzantine messages for one
/// receiver state.
const OUTCOMES_MAX: usize = 1 << 16;

/// The number of outcomes of one event that are enumerated even after the deadline.
const OUTCOMES_UNTIMED: usize = 64;

/// The maximum number of random choices in one step. A handler that uses rejection sampling could
/// make any number.
const CHOICES_MAX: usize = 256;

/// A source of randomness that replays a prefix of choices and then picks option 0, recording each
/// draw.
struct ScriptedRandomness<'a> {
    prefix: &'a [u32],
    /// Whether the durations of timers count.
    has_durations: bool,
    draws: Vec<Draw>,
}

/// One choice that a step has made.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Draw {
    options: u32,
    answer: u32,
    /// The number of the toss, if it is one of the common coin.
    toss: Option<u64>,
    /// Whether the result is random. If not, the adversary picks it.
    is_random: bool,
}

impl ScriptedRandomness<'_> {
    fn answer(&mut self, options: u32, toss: Option<u64>, is_random: bool) -> u32 {
        // Beyond the limit, vary the results so that rejection sampling terminates.
        let beyond = self.draws.len().saturating_sub(CHOICES_MAX) as u32;
        let answer = self.prefix.get(self.draws.len()).copied().unwrap_or(beyond % options);
        self.draws.push(Draw { options, answer, toss, is_random });
        answer
    }
}

impl Randomness for ScriptedRandomness<'_> {
    fn choose(&mut self, options: u32) -> u32 {
        self.answer(options, None, true)
    }

    fn any_of(&mut self, options: u32) -> u32 {
        self.answer(options, None, false)
    }

    fn choose_duration(&mut self, options: u32) -> u32 {
        self.choose(if self.has_durations { options } else { 1 })
    }

    fn common_coin(&mut self, toss: u64) -> bool {
        match self.draws.iter().find(|draw| draw.toss == Some(toss)) {
            Some(before) => before.answer == 1,
            None => self.answer(2, Some(toss), true) == 1,
        }
    }
}

/// The effects of one handler invocation within a step.
pub(crate) struct HandlerEffects<P: Protocol> {
    pub(crate) records: Vec<RecordOf<P>>,
    pub(crate) sends: Vec<(Process, P::Message)>,
    pub(crate) outputs: Vec<OutputOf<P>>,
    /// The receiver of each message to another process that comes after some outputs, with their
    /// number.
    pub(crate) outputs_before: Vec<(Process, usize)>,
    pub(crate) timers_set: Vec<P::Timer>,
    /// The number of local random choices that the step has made by the end of this handler.
    pub(crate) choice_count: usize,
}

/// One execution of a step: the event's handler, followed by the handlers of self-addressed
/// messages.
pub(crate) struct StepExecution<P: Protocol> {
    pub(crate) after: RunningProcessState<P>,
    pub(crate) handlers: Vec<HandlerEffects<P>>,
    pub(crate) draws: Vec<Draw>,
    pub(crate) fired_rules: u64,
    pub(crate) footprint: Footprint,
}

impl<P: Protocol> StepExecution<P> {
    pub(crate) fn tosses(&self) -> Box<[(u64, bool)]> {
        self.draws.iter().filter_map(|draw| Some((draw.toss?, draw.answer == 1))).collect()
    }

    pub(crate) fn details(&self) -> TransitionChoices {
        let choices = || self.draws.iter().filter(|draw| draw.toss.is_none());
        let real = || self.draws.iter().filter(|draw| draw.options > 1);
        let is_random = real().all(|draw| draw.is_random);
        let one_of = choices().try_fold(1u64, |all, draw| all.checked_mul(draw.options.into()));
        let draws = real().filter(|_| !is_random).map(|draw| (draw.answer, draw.is_random));
        TransitionChoices {
            choices: choices().map(|draw| draw.answer).collect(),
            probability: one_of.filter(|_| is_random).map_or((0, 0), |all| (1, all)),
            draws: draws.collect(),
            footprint: self.footprint,
            ..TransitionChoices::default()
        }
    }
}

/// Marks the executions of a fair action that do nothing, although another one does something. As
/// in TLA+, those do not count as taking the action. They stay, because the adversary may still
/// pick them for ever if the action is taken in some other way.
fn mark_idle_executions<P: Protocol>(
    executions: &mut [(StepExecution<P>, TransitionChoices)],
    before: &RunningProcessState<P>,
) {
    let is_idle = |execution: &StepExecution<P>| {
        // Any further handler is for a message that the action has sent to its own process.
        let [handler] = &execution.handlers[..] else { return false };
        // An action that stays enabled sets its own timer again.
        let sets_timer = handler.timers_set.iter().any(|timer| P::as_action(timer).is_none());
        let is_silent = handler.sends.is_empty() && handler.outputs.is_empty() && !sets_timer;
        is_silent && execution.after == *before
    };
    let mut effective = Vec::new();
    for (index, (execution, _)) in executions.iter().enumerate() {
        if !is_idle(execution) {
            effective.push((index, execution.draws.clone()));
        }
    }

    for (index, (execution, details)) in executions.iter_mut().enumerate() {
        // Executions are sorted by their draws, so a neighbour shares the longest prefix with it.
        let next = effective.partition_point(|(position, _)| *position < index);
        let neighbours = effective[next.saturating_sub(1)..].iter().take(2);
        let shared =
            |draws: &[Draw]| execution.draws.iter().zip(draws).take_while(|(a, b)| a == b).count();

        // The draw after that prefix has ruled out every effect. An effective execution is its own
        // neighbour, and so has no such draw.
        let last_chance = neighbours.map(|(_, draws)| shared(draws)).max();
        let decisive = last_chance.and_then(|position| execution.draws.get(position));
        debug_assert!(decisive.is_none() || is_idle(execution), "it would lose an effect");
        details.idleness = decisive
            .map(|draw| if draw.is_random { Idleness::ByChance } else { Idleness::ByAdversary });
    }
}

/// Returns the lexicographically next sequence of random choices to try after these draws, or
/// `None` after the last.
fn advance(draws: &[Draw]) -> Option<Vec<u32>> {
    let at = draws.iter().rposition(|draw| draw.answer + 1 < draw.options)?;
    let mut next: Vec<u32> = draws[..=at].iter().map(|draw| draw.answer).collect();
    next[at] += 1;
    Some(next)
}

impl<P: Protocol> ProtocolInterner<'_, P> {
    /// Returns all transitions of an event in the local state with the id `source`, possibly with
    /// duplicates.
    pub(crate) fn raw_transitions(
        &mut self,
        source: u32,
        local_state: &LocalState<P>,
        event: &ProcessEvent<P>,
    ) -> Vec<LocalTransition> {
        let is_fault = matches!(
            event,
            ProcessEvent::Crash { .. }
                | ProcessEvent::Interrupted { .. }
                | ProcessEvent::Flip { .. }
        );
        if is_fault && !self.may_fail(local_state) {
            return Vec::new();
        }
        let (ProcessState::Up(up), event) = (&local_state.state, event) else {
            return match (&local_state.state, event) {
                (ProcessState::Eavesdropper(seen), event) => {
                    self.overhear(local_state, seen, event)
                }
                (ProcessState::Down(durable), ProcessEvent::Restart { who }) => {
                    self.restarted(*who, local_state, durable)
                }
                (ProcessState::Down(durable), ProcessEvent::Interrupted { event, permanent }) => {
                    self.mid_boot_crashes(local_state, durable, *event, *permanent)
                }
                _ => Vec::new(),
            };
        };
        // A crash-stop process may delay its initial requests, but it handles no message or timer
        // before them.
        let is_early = matches!(event, ProcessEvent::Message { .. } | ProcessEvent::Timer { .. });
        if is_early && up.never_crashed && up.durable.requests_done < self.requests(local_state).0 {
            return Vec::new();
        }
        match event {
            ProcessEvent::Crash { permanent, .. } => {
                self.crash_between_steps(local_state, up, *permanent)
            }
            ProcessEvent::Flip { .. } => self.flipped(local_state, up),
            ProcessEvent::Interrupted { event, permanent } => {
                let event = self.events[*event as usize].clone();
                let executions = self.event_executions(local_state, up, &event);
                let interrupt = |(execution, details)| {
                    self.mid_step_crashes(local_state, up, &event, execution, details, *permanent)
                };
                executions.into_iter().flat_map(interrupt).collect()
            }
            event => {
                let mut executions = self.event_executions(local_state, up, event);
                if let ProcessEvent::Timer { timer, .. } = event
                    && P::as_action(timer).is_some_and(|action| {
                        matches!(action.fairness, Fairness::Weak | Fairness::Strong)
                    })
                {
                    mark_idle_executions(&mut executions, up);
                }
                let completed_step = |(execution, details)| {
                    self.completed_step(source, local_state, event, execution, details)
                };
                let mut all: Vec<LocalTransition> =
                    executions.into_iter().map(completed_step).collect();
                all.extend(self.detected_corruption(local_state, event));
                all
            }
        }
    }

    /// Returns the transition in which a corrupted message is detected and discarded, if the code
    /// can detect it.
    fn detected_corruption(
        &mut self,
        local_state: &LocalState<P>,
        event: &ProcessEvent<P>,
    ) -> Option<LocalTransition> {
        let ProcessEvent::Corrupted { event } = event else { return None };
        let ProcessEvent::Message { message, .. } = self.events[*event as usize].clone() else {
            return None;
        };
        let hits = self.flip_effects(&message, self.question.scope.protection.messages);
        let (bits, _) = hits.into_iter().find(|(_, read)| matches!(read, CorruptedRead::Error))?;
        let details = Box::new(TransitionChoices {
            bits: Some((None, bits)),
            ..TransitionChoices::default()
        });
        Some(LocalTransition {
            local_state: self.intern_state(local_state.clone()),
            details,
            ..LocalTransition::default()
        })
    }

    /// Returns every execution of an event's handlers, over all random choices and message
    /// corruptions.
    fn event_executions(
        &mut self,
        local_state: &LocalState<P>,
        up: &RunningProcessState<P>,
        event: &ProcessEvent<P>,
    ) -> Vec<(StepExecution<P>, TransitionChoices)> {
        let me = self.identity_of(local_state);
        let identity = |who| self.question.identity(local_state.initial_config, who).unwrap_or(who);
        let mut all = Vec::with_capacity(1);
        let mut take =
            |interner: &mut Self, occurrence: HandlerEvent<P>, details: &TransitionChoices| {
                for execution in interner.executions(me, Some(up), &up.durable, occurrence) {
                    let details =
                        TransitionChoices { bits: details.bits.clone(), ..execution.details() };
                    all.push((execution, details));
                }
            };
        match event {
            ProcessEvent::Message { from, message, .. } => {
                let from = identity(*from);
                take(
                    self,
                    HandlerEvent::Message(from, message.clone()),
                    &TransitionChoices::default(),
                );
            }
            ProcessEvent::Request { .. } => {
                let (_, input) =
                    &self.requests(local_state).1[usize::from(up.durable.requests_done)];
                take(self, HandlerEvent::Input(input.clone()), &TransitionChoices::default());
            }
            ProcessEvent::Timer { timer, .. } if !up.is_behind(timer) => {
                take(self, HandlerEvent::Timer(timer.clone()), &TransitionChoices::default());
            }
            ProcessEvent::Corrupted { event } => {
                let ProcessEvent::Message { from, message, .. } =
                    self.events[*event as usize].clone()
                else {
                    return all;
                };
                for (bits, read) in
                    self.flip_effects(&message, self.question.scope.protection.messages)
                {
                    let details = TransitionChoices {
                        bits: Some((None, bits)),
                        ..TransitionChoices::default()
                    };
                    if let CorruptedRead::Data(read) = read {
                        take(self, HandlerEvent::Message(identity(from), read), &details);
                    }
                }
            }
            _ => {}
        }
        all
    }

    /// Returns the distinct messages that a Byzantine process can send to a process in this state,
    /// each with its index in the protocol's enumeration of such messages.
    pub(crate) fn lies(
        &self,
        (from, to): (Process, Process),
        state: &P,
        initial_config: u16,
        seen: &[P::Message],
    ) -> Vec<(P::Message, Vec<u32>)> {
        let (group, config) = (self.question.group, self.question.config);
        let signing_keys = self.signing_keys(initial_config);
        let last = self.question.scope.rounds.unwrap_or(u32::MAX);
        let signing_keys = &signing_keys;
        let context = ByzantineContext::<P> {
            me: from,
            group,
            config,
            state,
            last,
            keys: signing_keys,
            received: seen,
        };
        let lie_space = P::lies(context, to, None);
        let mut lies: Vec<(P::Message, Vec<u32>)> = Vec::new();
        let mut known: FxHashSet<P::Message> = FxHashSet::default();
        let origin = self.question.initial_configs[usize::from(initial_config)].origin;
        let is_searched = |lie: &P::Message| {
            origin.is_none_or(|origin| state.origin(lie).is_none_or(|its| its == origin))
        };
        if lie_space.size().is_none_or(|size| size > OUTCOMES_MAX as u64) {
            self.is_truncated.set(true);
        }
        for lie_index in lie_space.indices().take(OUTCOMES_MAX) {
            let Some(lie) = lie_space.lie(&lie_index).filter(is_searched) else { continue };
            if known.insert(lie.clone()) {
                lies.push((lie, lie_index));
            }
        }
        lies
    }

    /// Returns true if the deadline for enumerating outcomes has passed.
    pub(super) fn is_overdue(&self) -> bool {
        self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }

    /// Executes a step once for each combination of random choices.
    pub(crate) fn executions(
        &self,
        me: Process,
        up: Option<&RunningProcessState<P>>,
        durable: &DurableState<P>,
        occurrence: HandlerEvent<P>,
    ) -> Vec<StepExecution<P>> {
        // Most steps have one outcome. The default capacity of four would take the allocator's slow
        // path.
        let mut all = Vec::with_capacity(1);
        let (mut prefix, mut calls) = (Some(Vec::new()), 0);
        while let Some(script) = prefix {
            // A step with messages to its own process counts once for each of its handlers.
            if calls >= OUTCOMES_MAX || (calls >= OUTCOMES_UNTIMED && self.is_overdue()) {
                self.is_truncated.set(true);
                break;
            }
            let execution = self.execute(me, up, durable, clone_occurrence(&occurrence), &script);
            let is_endless = execution.draws.len() > CHOICES_MAX;
            self.is_truncated.set(self.is_truncated.get() || is_endless);
            prefix = advance(&execution.draws).filter(|_| !is_endless);
            calls += execution.handlers.len().max(1);
            all.push(execution);
        }
        all
    }

    /// Executes one step whose first random choices are given by `prefix`: the event's handler,
    /// then those of self-addressed messages.
    fn execute(
        &self,
        me: Process,
        up: Option<&RunningProcessState<P>>,
        durable: &DurableState<P>,
        occurrence: HandlerEvent<P>,
        prefix: &[u32],
    ) -> StepExecution<P> {
        let mut script =
            ScriptedRandomness { prefix, has_durations: self.has_durations(), draws: Vec::new() };
        let mut durable = durable.clone();
        let mut state = up.map(|up| up.state.clone());
        let mut timers = up.map(|up| up.timers.clone()).unwrap_or_default();
        let mut of_engine = self.begin(&occurrence, &mut timers);
        let (mut handlers, mut set) = (Vec::with_capacity(1), BTreeMap::new());
        let mut effects = Effects::<P>::default();
        let (mut first, mut queue) = (Some(occurrence), VecDeque::new());
        let mut own = 0..self.question.scope.own_messages_max;
        while let Some(occurrence) = first.take().or_else(|| queue.pop_front()) {
            let who = (me, self.question.group, self.question.config);
            let stable = &mut durable.stable;
            let (effects, annotations) = (&mut effects, &self.annotations);
            engine::step(who, &mut state, occurrence, stable, effects, &mut script, annotations);
            let mut records = Vec::new();
            let stored = effects.store(|all| {
                records.extend_from_slice(all);
                Ok::<(), ()>(())
            });
            let Ok(mut released) = stored else { break };
            // A process with corrupted state may address a process that does not exist.
            let size = self.question.group.size();
            let outputs_before =
                released.outputs_before_sends().filter(|(to, _)| *to != me).collect();
            let sends = released.sends().filter(|(to, _)| to.index() < size);
            let (own, sends): (Vec<_>, Vec<_>) =
                sends.partition(|(to, _)| *to == me && own.next().is_some());
            let mut timers_set = Vec::new();
            for command in released.timers() {
                let (TimerCommand::Set(timer, _) | TimerCommand::Cancel(timer)) = &command;
                of_engine.timers |= self.timer_bit(timer);
                match command {
                    TimerCommand::Set(timer, ticks) => {
                        set.extend(self.has_durations().then(|| (timer.clone(), ticks)));
                        timers_set.push(timer.clone());
                        Arc::make_mut(&mut timers).insert(timer)
                    }
                    TimerCommand::Cancel(timer) => Arc::make_mut(&mut timers).remove(&timer),
                };
            }
            let outputs = Vec::from_iter(released.outputs());
            if !outputs.is_empty() {
                of_engine.writes |= Footprint::OUTPUTS;
            }
            queue.extend(own.into_iter().map(|(_, message)| HandlerEvent::Message(me, message)));
            if self.tracks_records {
                durable.disk.extend_from_slice(&records);
            }
            let choice_count = script.draws.iter().filter(|draw| draw.toss.is_none()).count();
            handlers.push(HandlerEffects {
                records,
                sends,
                outputs,
                outputs_before,
                timers_set,
                choice_count,
            });
        }
        let state = state.expect("a process that steps is up, or boots");
        let fresh = up.is_some_and(|up| up.never_crashed);
        let durations = durations_after(up, set, &timers);
        let after = RunningProcessState { state, timers, durations, never_crashed: fresh, durable };
        StepExecution {
            after,
            handlers,
            draws: script.draws,
            fired_rules: self.annotations.take_cited(),
            footprint: self.take_footprint(of_engine),
        }
    }

    /// Stops a timer that fires. Returns what an event touches by itself, before any handler runs.
    fn begin(&self, event: &HandlerEvent<P>, timers: &mut Arc<BTreeSet<P::Timer>>) -> Footprint {
        let mut footprint = Footprint::default();
        match event {
            HandlerEvent::Timer(timer) => {
                Arc::make_mut(timers).remove(timer);
                footprint.timers = self.timer_bit(timer);
            }
            HandlerEvent::Input(_) => footprint.writes = Footprint::INPUTS,
            HandlerEvent::Boot | HandlerEvent::Message(..) => {}
        }
        footprint
    }

    /// Returns the bit of a timer in a footprint, or 0 if footprints are not recorded.
    pub(crate) fn timer_bit(&self, timer: &P::Timer) -> u64 {
        self.timer_names.as_ref().map_or(0, |names| names.borrow_mut().bit(timer))
    }

    /// Returns the footprint of the last step, together with what the engine has touched for it.
    fn take_footprint(&self, of_engine: Footprint) -> Footprint {
        if self.timer_names.is_none() {
            return Footprint::default();
        }
        self.annotations.take_footprint().union(of_engine)
    }

    /// Returns the messages that these handlers send, as event ids.
    pub(crate) fn sends(
        &mut self,
        (from, initial_config): (Process, u16),
        handlers: &[HandlerEffects<P>],
    ) -> Box<[u32]> {
        let mut all = Vec::new();
        for (to, message) in handlers.iter().flat_map(|handler| &handler.sends) {
            // A twin's message to itself does not reach the other twins.
            let is_own = self.question.identity(initial_config, from) == Some(*to);
            for to in if is_own { vec![from] } else { self.receivers(initial_config, *to) } {
                all.push(self.intern_event(ProcessEvent::Message {
                    from,
                    to,
                    message: message.clone(),
                }));
            }
        }
        all.into()
    }

    /// Returns the timers that these handlers set, as event ids.
    pub(crate) fn timers_set(&mut self, who: Process, handlers: &[HandlerEffects<P>]) -> Vec<u32> {
        let all = handlers.iter().flat_map(|handler| &handler.timers_set);
        all.map(|timer| self.intern_event(ProcessEvent::Timer { who, timer: timer.clone() }))
            .collect()
    }

    pub(crate) fn entries(
        &self,
        local_state: &LocalState<P>,
        event: Option<&ProcessEvent<P>>,
        handlers: &[HandlerEffects<P>],
    ) -> Vec<ObservableEvent<P>> {
        if self.is_twin(local_state) {
            return Vec::new();
        }
        let first = match (event, &local_state.state) {
            (Some(ProcessEvent::Request { .. }), ProcessState::Up(up)) => {
                Some(ObservableEvent::Input(
                    self.requests(local_state).1[usize::from(up.durable.requests_done)].1.clone(),
                ))
            }
            (Some(ProcessEvent::Restart { .. }), _) => Some(ObservableEvent::Restarted),
            _ => None,
        };
        let outputs = handlers.iter().flat_map(|handler| handler.outputs.iter().cloned());
        first.into_iter().chain(outputs.map(ObservableEvent::Output)).collect()
    }

    /// Builds the transition of a step that no crash interrupts.
    fn completed_step(
        &mut self,
        source: u32,
        local_state: &LocalState<P>,
        event: &ProcessEvent<P>,
        execution: StepExecution<P>,
        details: TransitionChoices,
    ) -> LocalTransition {
        let entries = self.entries(local_state, Some(event), &execution.handlers);
        let entry = self.intern_entries(entries);
        let (sends, tosses) = (
            self.sends((local_state.process, local_state.initial_config), &execution.handlers),
            execution.tosses(),
        );
        let mut after = execution.after;
        after.durable.requests_done += u16::from(matches!(event, ProcessEvent::Request { .. }));
        let before = match &local_state.state {
            ProcessState::Up(up) => Some(up),
            _ => None,
        };
        let same = before.filter(|up| {
            up.durable == after.durable
                && up.timers == after.timers
                && up.durations == after.durations
        });
        let silent = sends.is_empty() && tosses.is_empty() && entry == 0 && same.is_some();
        let id = if same.is_some_and(|up| up.state == after.state) {
            source
        } else {
            // Equal parts share their memory, and are then compared by address.
            if let Some(up) = same {
                (after.durable, after.timers) = (up.durable.clone(), Arc::clone(&up.timers));
            }
            let LocalState { process, initial_config, .. } = *local_state;
            self.intern_state(LocalState {
                process,
                initial_config,
                state: ProcessState::Up(after),
            })
        };
        let timers_set = self.timers_set(local_state.process, &execution.handlers);
        let has_records = execution.handlers.iter().any(|it| !it.records.is_empty());
        let has_outputs = execution.handlers.iter().any(|handler| !handler.outputs.is_empty());
        let fired_rules = execution.fired_rules;
        let details =
            Box::new(TransitionChoices { timers_set, has_records, has_outputs, ..details });
        LocalTransition {
            local_state: id,
            sends,
            entry,
            tosses,
            fired_rules,
            crashed: false,
            silent,
            details,
        }
    }
}

/// Returns the durations of the timers that run after a step which has `set` some.
fn durations_after<P: Protocol>(
    before: Option<&RunningProcessState<P>>,
    set: BTreeMap<P::Timer, u64>,
    running: &BTreeSet<P::Timer>,
) -> Box<[(u64, P::Timer)]> {
    let earlier = before.iter().flat_map(|up| &up.durations);
    let mut all = Vec::from_iter(earlier.filter(|it| !set.contains_key(&it.1)).cloned());
    let first_new = all.len();
    all.extend(set.into_iter().map(|(timer, ticks)| (ticks, timer)));
    all[first_new..].sort();
    all.retain(|(_, timer)| running.contains(timer) && P::as_action(timer).is_none());
    // The order of neighbours with one duration means nothing.
    all.chunk_by_mut(|a, b| a.0 == b.0).for_each(<[_]>::sort);
    all.into()
}

fn clone_occurrence<P: Protocol>(occurrence: &HandlerEvent<P>) -> HandlerEvent<P> {
    match occurrence {
        HandlerEvent::Boot => HandlerEvent::Boot,
        HandlerEvent::Input(input) => HandlerEvent::Input(input.clone()),
        HandlerEvent::Message(from, message) => HandlerEvent::Message(*from, message.clone()),
        HandlerEvent::Timer(timer) => HandlerEvent::Timer(timer.clone()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_advance_lexicographically() {
        let draw = |(options, answer)| Draw { options, answer, toss: None, is_random: true };
        assert_eq!(advance(&[(2, 0), (3, 2)].map(draw)), Some(vec![1]));
        assert_eq!(advance(&[(2, 1), (3, 1)].map(draw)), Some(vec![1, 2]));
        assert_eq!(advance(&[(2, 1), (3, 2)].map(draw)), None);
    }
}
