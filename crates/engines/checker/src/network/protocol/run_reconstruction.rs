//! Converts a path of interned steps into an engine-independent run, with numbered messages and
//! timers.

use std::collections::{BTreeMap, HashMap, VecDeque};

use quorate_kernel::{Links, Process, Protocol};
use quorate_simulator::MessageId;

use super::fifo_delivery_matching::{FifoLinkMessage, renumber};
use super::step_times::StepTimes;
use super::{ProcessEvent, ProcessState, ProtocolInterner};
use crate::network::model::step::{Step, StepKind};
use crate::network::model::transition::{InitialState, LocalTransition};
use crate::network::question::run::{MessagePassingRun, RunEvent, RunStep, StepEffects};
use crate::network::question::scope::Durations;

/// The counters needed to identify messages and timers by sequence number.
#[derive(Default)]
struct MessageAndTimerNumbering {
    /// The index of the run's initial configuration.
    initial_config: usize,
    /// The number of messages sent so far on each link, keyed by (sender, receiver).
    sent_counts: HashMap<(u16, u16), u32>,
    /// The sequence numbers of in-flight messages, by event id, oldest first.
    in_flight: HashMap<u32, VecDeque<u32>>,
    /// The number of timers that each process has set so far. The next field maps each running
    /// timer to its sequence number.
    timer_counts: HashMap<u16, u32>,
    running: HashMap<u32, u32>,
    /// For each link, the sequence number of the message that was delivered last.
    arrived: HashMap<(u16, u16), u32>,
    /// True once any process has crashed in the run being reconstructed.
    has_crashed: bool,
    /// The messages of each link, in the order of sending.
    links: BTreeMap<(Process, Process), Vec<FifoLinkMessage>>,
    /// The messages that traitors have received, in order, as event ids.
    heard: Vec<u32>,
    /// For each running timer, the step that has set it.
    set_in: HashMap<u32, usize>,
    times: StepTimes,
}

/// Replays `steps` and the final deliveries `last` from an initial state, and returns them as an
/// engine-independent run.
pub(crate) fn reconstruct_run<P: Protocol>(
    interner: &mut ProtocolInterner<'_, P>,
    root: &InitialState,
    steps: &[Step],
    last: &[Step],
) -> MessagePassingRun {
    let mut local_states = root.words[..interner.question.slot_count()].to_vec();
    let mut numbering = MessageAndTimerNumbering {
        initial_config: root.initial_config,
        ..MessageAndTimerNumbering::default()
    };
    let scope = &interner.question.scope;
    let is_timed = scope.durations == Durations::Exact;
    numbering.times.gst = (is_timed && !scope.has_gst).then_some(0);
    let boots = numbering.boots(interner, root, &local_states);
    let (mut run_steps, mut ignored) = (Vec::new(), BTreeMap::new());
    for step in steps.iter().chain(last) {
        let at = usize::from(step.process);
        let transition = match step.kind {
            kind if !kind.is_local() => {
                LocalTransition { local_state: local_states[at], ..LocalTransition::default() }
            }
            _ => interner
                .distinct_transitions(local_states[at], step.event)
                .swap_remove(step.branch as usize),
        };
        if is_timed {
            numbering.time_step(interner, step, &local_states, run_steps.len() + 1);
        }
        let event_kind = match step.kind {
            StepKind::Gst => RunEvent::Gst,
            StepKind::Lose | StepKind::Expire => RunEvent::Lose,
            _ => numbering.describe_event(interner, step, local_states[at]),
        };
        run_steps.push(run_step(interner, step, event_kind, &transition));
        numbering.record(interner, step.process, &transition);
        local_states[at] = transition.local_state;
        numbering.note_links(
            interner,
            (Process(step.process), &transition),
            &local_states,
            run_steps.len(),
        );
        for message_id in numbering.obsolete_messages(interner, &local_states) {
            ignored.entry(message_id).or_insert(run_steps.len());
        }
    }
    if scope.fifo
        && scope.restarts > 0
        && numbering.times.gst != Some(0)
        && scope.links != Links::Lossy
        && scope.losses.is_none()
    {
        numbering.links.iter().for_each(|(link, sent)| renumber(&mut run_steps, *link, sent));
    }
    let times = if is_timed { numbering.times.solve(run_steps.len()) } else { Vec::new() };
    let last = run_steps.split_off(steps.len());
    MessagePassingRun {
        initial_config: root.initial_config,
        boots,
        steps: run_steps,
        final_deliveries: last,
        ignored,
        cycle_start: None,
        round_shift: 0,
        times,
    }
}

/// Returns the event of a step, without a crash or a flipped bit in it.
pub(crate) fn plain_event<P: Protocol>(interner: &ProtocolInterner<'_, P>, step: &Step) -> u32 {
    let mut event = step.event;
    while let Some(
        ProcessEvent::Interrupted { event: inner, .. } | ProcessEvent::Corrupted { event: inner },
    ) = interner.events.get_index(event as usize)
    {
        event = *inner;
    }
    event
}

fn effects_of<P: Protocol>(
    interner: &ProtocolInterner<'_, P>,
    transition: &LocalTransition,
) -> StepEffects {
    let receiver = |event: &u32| match &interner.events[*event as usize] {
        ProcessEvent::Message { to, .. } => Some(*to),
        _ => None,
    };
    StepEffects {
        choices: transition.details.choices.clone(),
        tosses: transition.tosses.to_vec(),
        timers_set: transition.details.timers_set.len() as u32,
        sends: transition.sends.iter().filter_map(receiver).collect(),
    }
}

fn run_step<P: Protocol>(
    interner: &ProtocolInterner<'_, P>,
    step: &Step,
    event_kind: RunEvent,
    transition: &LocalTransition,
) -> RunStep {
    let members = |set: u64| (0..64).filter(|at| set >> at & 1 == 1).map(Process).collect();
    let details = &transition.details;
    RunStep {
        process: Process(step.process),
        event: event_kind,
        effects: effects_of(interner, transition),
        crash_point: details
            .crash_point
            .map(|cut| (cut.handlers_done, cut.stored, members(cut.reached))),
        lost_records: details.lost_records,
        bits: details.bits.clone(),
    }
}

impl MessageAndTimerNumbering {
    /// Returns the effects of the boots that lead to an initial state.
    fn boots<P: Protocol>(
        &mut self,
        interner: &mut ProtocolInterner<'_, P>,
        root: &InitialState,
        local_states: &[u32],
    ) -> Vec<StepEffects> {
        let mut roots = interner.roots_of(root.initial_config as u16).into_iter();
        let outcomes = roots.find(|(other, _)| other == root).map(|(_, outcomes)| outcomes);
        let boot = |process: Process| {
            let transitions = interner.first_boot(process, root.initial_config as u16);
            let booted = outcomes.as_ref().and_then(|all| transitions.get(all[process.index()]));
            booted.map_or_else(StepEffects::default, |transition| {
                self.record(interner, process.0, transition);
                self.note_links(interner, (process, transition), local_states, 0);
                effects_of(interner, transition)
            })
        };
        (0..local_states.len() as u16).map(Process).map(boot).collect()
    }

    /// Notes what the running timers and the messages in flight require of the time of step `now`.
    fn time_step<P: Protocol>(
        &mut self,
        interner: &ProtocolInterner<'_, P>,
        step: &Step,
        local_states: &[u32],
        now: usize,
    ) {
        let (scope, taken) = (&interner.question.scope, plain_event(interner, step));
        for info in local_states.iter().map(|it| interner.info_of(*it)) {
            for &(timer, ticks) in &info.durations {
                self.times.lasts(self.set_in[&timer], now, ticks);
                if step.kind == StepKind::Timer && timer == taken {
                    self.times.fires(self.set_in[&timer], now, ticks);
                }
            }
            if info.request_first {
                self.times.lasts(0, now, 0);
            }
        }
        for (&event, numbers) in &mut self.in_flight {
            let link = interner.event_infos[event as usize];
            let last = self.arrived.get(&(link.from, link.to)).filter(|_| scope.fifo);
            // In a set of messages, the latest copy stands for all.
            let is_set = scope.duplicates && !scope.fifo && !scope.has_gst;
            let first = last.max(numbers.back().filter(|_| is_set)).copied();
            numbers.retain(|number| Some(*number) >= first);
            let receiver = &interner.local_states[local_states[usize::from(link.to)] as usize];
            if let (Some(oldest), ProcessState::Up(_)) = (numbers.front(), &receiver.state) {
                let sent = &self.links[&(Process(link.from), Process(link.to))][*oldest as usize];
                self.times.lasts(sent.sent_after, now, scope.delay_ticks as i64);
                if step.kind == StepKind::Deliver && event == taken {
                    self.times.arrives(sent.sent_after, now, scope.least_delay_ticks as i64);
                }
            }
            match step.kind {
                StepKind::Gst if scope.links == Links::Lossy => numbers.clear(),
                StepKind::Expire
                    if scope.loses_suffixes() && interner.event_infos[taken as usize] == link =>
                {
                    numbers.clear()
                }
                StepKind::Expire if event == taken => _ = numbers.pop_front(),
                _ => {}
            }
        }
        self.times.gst = self.times.gst.or((step.kind == StepKind::Gst).then_some(now));
    }

    /// Assigns sequence numbers to the messages that a transition sends and to the timers that it
    /// sets.
    fn record<P: Protocol>(
        &mut self,
        interner: &ProtocolInterner<'_, P>,
        who: u16,
        transition: &LocalTransition,
    ) {
        self.has_crashed |= transition.crashed;
        for event in &transition.sends {
            if let ProcessEvent::Message { from, to, .. } = &interner.events[*event as usize] {
                let number = self.sent_counts.entry((from.0, to.0)).or_default();
                self.in_flight.entry(*event).or_default().push_back(*number);
                *number += 1;
            }
        }
        for timer in &transition.details.timers_set {
            let number = self.timer_counts.entry(who).or_default();
            self.running.insert(*timer, *number);
            *number += 1;
        }
    }

    /// Records the messages sent by a transition that ends after `after` steps (0 for a first
    /// boot), and marks the messages that a crash makes losable.
    fn note_links<P: Protocol>(
        &mut self,
        interner: &ProtocolInterner<'_, P>,
        (who, transition): (Process, &LocalTransition),
        local_states: &[u32],
        after: usize,
    ) {
        self.set_in.extend(transition.details.timers_set.iter().map(|timer| (*timer, after)));
        for &event in &transition.sends {
            if let ProcessEvent::Message { from, to, .. } = interner.events[event as usize] {
                let is_up = matches!(
                    interner.local_states[local_states[to.index()] as usize].state,
                    ProcessState::Up(_)
                );
                let losable_after = (!is_up).then_some(after);
                self.links.entry((from, to)).or_default().push(FifoLinkMessage {
                    event,
                    sent_after: after,
                    losable_after,
                });
            }
        }
        let is_strong = interner.question.scope.links == Links::Strong;
        for ((from, to), sent) in self.links.iter_mut().filter(|_| transition.crashed) {
            for message in sent.iter_mut().filter(|_| *to == who || *from == who && !is_strong) {
                message.losable_after.get_or_insert(after);
            }
        }
    }

    /// Returns the in-flight messages that the search removes as obsolete.
    fn obsolete_messages<P: Protocol>(
        &self,
        interner: &ProtocolInterner<'_, P>,
        local_states: &[u32],
    ) -> Vec<MessageId> {
        let mut all = Vec::new();
        for (event, numbers) in self.in_flight.iter().filter(|_| interner.drops_obsolete()) {
            if let ProcessEvent::Message { from, to, .. } = interner.events[*event as usize]
                && interner.is_declared_obsolete(local_states[to.index()], *event)
            {
                all.extend(numbers.iter().map(|&number| MessageId { from, to, number }));
            }
        }
        all
    }

    fn describe_event<P: Protocol>(
        &mut self,
        interner: &ProtocolInterner<'_, P>,
        step: &Step,
        local_state: u32,
    ) -> RunEvent {
        let event = plain_event(interner, step);
        match &interner.events[event as usize] {
            ProcessEvent::Message { from, message, .. } if step.kind == StepKind::Lie => {
                let heard =
                    self.heard.iter().filter_map(|event| match &interner.events[*event as usize] {
                        ProcessEvent::Message { message, .. } => Some(message.clone()),
                        _ => None,
                    });
                let seen: Vec<P::Message> = heard.collect();
                RunEvent::Lie {
                    from: *from,
                    lie_index: interner.lie_index(local_state, *from, (message, &seen)),
                }
            }
            ProcessEvent::Message { from, to, .. } => {
                if interner.info_of(local_state).is_eavesdropper {
                    self.heard.push(event);
                }
                let candidates = self.in_flight.entry(event).or_default();
                let (scope, link) = (&interner.question.scope, (from.0, to.0));
                let last = self.arrived.get(&link).copied().filter(|_| scope.fifo);
                candidates.retain(|number| last.is_none_or(|last| *number >= last));
                // The search does not distinguish equal messages. Take the oldest, which leaves
                // most freedom on a FIFO link. After a crash take the newest, because that one must
                // arrive.
                let is_timely = self.times.gst.is_some();
                let duplicates = scope.duplicates && !(is_timely && scope.has_gst);
                let number = match duplicates && (scope.fifo || candidates.len() == 1) {
                    true => candidates.front().copied(),
                    false if self.has_crashed && !scope.fifo && !is_timely => candidates.pop_back(),
                    false => candidates.pop_front(),
                };
                let number = number.unwrap_or_default();
                self.arrived.insert(link, number);
                RunEvent::Deliver { from: *from, number }
            }
            ProcessEvent::Request { .. } => RunEvent::Request {
                number: interner.next_request(local_state, self.initial_config).unwrap_or_default(),
            },
            ProcessEvent::Timer { .. } => RunEvent::Timer {
                timer_number: self.running.get(&event).copied().unwrap_or_default(),
            },
            ProcessEvent::Crash { .. } => RunEvent::Crash,
            ProcessEvent::Restart { .. } => RunEvent::Restart,
            ProcessEvent::Flip { .. }
            | ProcessEvent::Interrupted { .. }
            | ProcessEvent::Corrupted { .. } => RunEvent::Flip,
        }
    }
}
