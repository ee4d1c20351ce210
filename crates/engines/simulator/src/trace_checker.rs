//! Trace validation: checks that a recorded trace is an execution of the protocol's code, by
//! replaying its inputs, deliveries and timeouts.

mod event_validation;
mod possible_process_state;

use std::collections::{BTreeMap, VecDeque};

use quorate_kernel::any::{AnyData, AnyProtocol};
use quorate_kernel::{
    Annotations, InputOf, Message, Observation, Observations, OutputOf, Problem, Process,
    ProcessSet, Protocol, RunEnd,
};
use quorate_trace::{Event, EventKind, TimingAssumptions, Trace};

use self::possible_process_state::{
    PossibleProcessState, ReplayEnvironment, StepTrigger, TracedStepInputs,
};
use crate::protocol_instance::TypeErasedInstance;
use crate::run_outcome::{RunOutcome, SimulatedRun};
use crate::trace_recorder::TraceRecorder;

/// The maximum number of possible states per process that trace validation tracks.
const CANDIDATES_MAX: usize = 256;
/// The maximum number of possible process states that trace validation tries for one event.
const TRIED_MAX: usize = 4_096;

/// The first event of a trace that the protocol's code cannot produce.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TraceRejection {
    /// The index in the trace of the event that the protocol's code cannot produce.
    pub event: u32,
    /// The process at which the rejected trace event occurs.
    pub process: u16,
    /// The reason for the rejection, including what the code does instead.
    pub because: String,
}

/// The typed input, output or message that an accepted trace event stands for.
pub(crate) enum TypedEventPayload<P: Protocol> {
    Nothing,
    Output(OutputOf<P>),
    Sent(Process, P::Message),
    Input(InputOf<P>),
}

/// The state of validating one trace against the protocol's code.
pub(crate) struct TraceConformanceChecker<'a, P: Protocol> {
    pub(crate) env: ReplayEnvironment<'a, P>,
    pub(crate) faults: &'a str,
    pub(crate) traitors: ProcessSet,
    pub(crate) traitor_messages: Vec<P::Message>,
    pub(crate) candidates: Vec<Vec<PossibleProcessState<P>>>,
    events: &'a [Event],
    pub(crate) time: &'a TimingAssumptions,
    pub(crate) inputs: BTreeMap<String, InputOf<P>>,
    /// For each process, the indices of its trace events and the number of them validated so far.
    pub(crate) cursors: Vec<(Vec<usize>, usize)>,
    /// The sent messages by event index, as (sender, receiver, message, received).
    pub(crate) sent: BTreeMap<u32, (Process, Process, P::Message, bool)>,
    coins: BTreeMap<u64, bool>,
    /// For each process, whether an unrelated trace event interrupted its current step, after which
    /// the step's events need not list the protocol rules that fired.
    pub(crate) rules_unknown: Vec<bool>,
    /// The processes that crashed at any time.
    down: ProcessSet,
    observations: <P::Problem as Problem>::Observations,
    outcome: RunOutcome,
}

impl TypeErasedInstance<'_> {
    /// Replays a message-passing trace through the protocol's code. Its requests must be among
    /// `inputs`.
    ///
    /// # Errors
    /// The first event that the code cannot produce.
    pub fn check_trace(
        &self,
        trace: &Trace,
        time: &TimingAssumptions,
        inputs: Vec<AnyData>,
        recorder: TraceRecorder,
    ) -> Result<SimulatedRun<AnyProtocol>, TraceRejection> {
        let named = inputs.into_iter().map(|input| (recorder.text(&input), input)).collect();
        let n = self.group.size();
        let mut cursors = vec![(Vec::new(), 0); n];
        for (index, event) in trace.events.iter().enumerate() {
            if let Some(cursor) = cursors.get_mut(usize::from(event.process)) {
                cursor.0.push(index);
            }
        }
        let traitors = trace.header.faulty.iter().filter(|one| one.kind == "traitor");
        let annotations = Annotations::new(true).with_mutation(self.mutation);
        let mut checker = TraceConformanceChecker::<AnyProtocol> {
            env: ReplayEnvironment {
                group: self.group,
                config: &self.config,
                annotations,
                recorder,
            },
            faults: &trace.header.model.faults,
            traitors: traitors.map(|one| Process(one.process)).collect(),
            traitor_messages: Vec::new(),
            candidates: self
                .group
                .processes()
                .map(|p| vec![PossibleProcessState::new(p, &self.config)])
                .collect(),
            events: &trace.events,
            time,
            inputs: named,
            cursors,
            sent: BTreeMap::new(),
            coins: BTreeMap::new(),
            rules_unknown: vec![false; n],
            down: ProcessSet::new(),
            observations: AnyProtocol::observations(&self.config, self.group),
            outcome: RunOutcome::new(self.group),
        };
        checker.follow()?;
        checker.end(trace, self.deadline_ticks.unwrap_or(u64::MAX));
        let (outcome, observations) = (checker.outcome, checker.observations);
        Ok(SimulatedRun { outcome, observations, events: None, monitors: Vec::new(), suffix: None })
    }
}

impl<P: Protocol> TraceConformanceChecker<'_, P> {
    fn follow(&mut self) -> Result<(), TraceRejection> {
        for who in self.env.group.processes() {
            let choices = self.choices(who, 0);
            let inputs_of_step = TracedStepInputs { at: 0, choices: &choices, crash: None };
            self.candidates[who.index()][0].step(&mut self.env, &StepTrigger::Boot, inputs_of_step);
        }
        let events = self.events;
        for event in events {
            let refuse =
                |because| TraceRejection { event: event.i, process: event.process, because };
            self.event(event).map_err(refuse)?;
        }
        let last = events.iter().filter_map(|event| event.at).max().unwrap_or(0);
        for who in self.env.group.processes() {
            let event = self.cursors[who.index()].0.last().map_or(0, |index| events[*index].i);
            self.check_nothing_pending(who, last).map_err(|because| TraceRejection {
                event,
                process: who.0,
                because,
            })?;
        }
        Ok(())
    }

    /// Returns the consecutive random choices and coin tosses of process `who`, starting at its
    /// event `from`.
    fn choices(&self, who: Process, from: usize) -> Vec<EventKind> {
        let rest = self.cursors[who.index()].0.iter().skip(from).map(|at| &self.events[*at].kind);
        let drawn =
            |kind: &&EventKind| matches!(kind, EventKind::Choose { .. } | EventKind::Toss { .. });
        rest.take_while(drawn).cloned().collect()
    }

    /// Returns the mid-step crash, if any, that ends the step containing event `from` of process
    /// `who`.
    fn crash(&self, who: Process, from: usize) -> Option<&EventKind> {
        let rest = self.cursors[who.index()].0.iter().skip(from).map(|at| &self.events[*at].kind);
        let mut rest = rest.skip_while(|kind| is_effect(kind));
        rest.next().filter(|kind| matches!(kind, EventKind::Crash { within: Some(_), .. }))
    }

    fn event(&mut self, event: &Event) -> Result<(), String> {
        let who = Process(event.process);
        let Some(cursor) = self.cursors.get_mut(who.index()) else {
            return Err(format!("there is no process {who} in this group"));
        };
        cursor.1 += 1;
        let at = event.at.ok_or("the event has no time")?;
        match &event.kind {
            EventKind::Lost { from, sent, .. } | EventKind::Missed { from, sent } => {
                self.sent_to(who, *from, *sent)?;
                if matches!(event.kind, EventKind::Missed { .. })
                    && !self.faults.contains("omission")
                {
                    return Err(format!("nothing is missed where faults are {}", self.faults));
                }
                self.outcome.lost += u64::from(matches!(event.kind, EventKind::Lost { .. }));
                self.rules_unknown.fill(true);
                return Ok(());
            }
            EventKind::Cut { .. }
            | EventKind::Heal { .. }
            | EventKind::Step { .. }
            | EventKind::Drift { .. } => {
                self.rules_unknown.fill(true);
                return Ok(());
            }
            EventKind::Toss { toss, coin }
                if *self.coins.entry(*toss).or_insert(*coin) != *coin =>
            {
                return Err(format!("toss {toss} of the common coin fell otherwise before"));
            }
            _ => {}
        }
        let effect = self.advance(who, at, event)?;
        self.apply_effect(who, at, event, effect);
        if self.candidates[who.index()].iter().all(|candidate| candidate.expected.is_empty()) {
            self.rules_unknown[who.index()] = false;
        }
        Ok(())
    }

    /// Advances every possible state of process `who` by one trace event, and keeps those that can
    /// produce the event.
    fn advance(
        &mut self,
        who: Process,
        at: u64,
        event: &Event,
    ) -> Result<TypedEventPayload<P>, String> {
        let mut open: VecDeque<PossibleProcessState<P>> =
            std::mem::take(&mut self.candidates[who.index()]).into();
        let mut next: Vec<PossibleProcessState<P>> = Vec::new();
        let (mut effect, mut why, mut tried) = (None, None, 0);
        while let Some(mut candidate) = open.pop_front() {
            tried += 1;
            if tried > TRIED_MAX || next.len() > CANDIDATES_MAX {
                return Err("there are too many ways in which this may have come about".into());
            }
            let result = if candidate.expected.is_empty() {
                let read = self.cursors[who.index()].1 - 1;
                open.extend(self.deliver_own_message(&candidate, at, read));
                self.begin_step(candidate, at, event)
            } else {
                self.match_expected(&mut candidate, event).map(|now| (vec![candidate], now))
            };
            match result {
                Err(because) => why = why.or(Some(because)),
                Ok((branches, now)) => {
                    effect.get_or_insert(now);
                    for branch in branches {
                        if !next.iter().any(|other| other.is_equivalent(&branch)) {
                            next.push(branch);
                        }
                    }
                }
            }
        }
        self.candidates[who.index()] = next;
        effect.ok_or_else(|| why.unwrap_or_default())
    }

    /// Returns the possible states of a process after it first handles a pending self-addressed
    /// message, which traces do not show.
    fn deliver_own_message(
        &mut self,
        candidate: &PossibleProcessState<P>,
        at: u64,
        read: usize,
    ) -> Vec<PossibleProcessState<P>> {
        if candidate.own.is_empty() {
            return Vec::new();
        }
        let mut delivered = candidate.clone();
        match delivered.own.pop_front() {
            Some((_, message)) if delivered.host.is_up() => self.step_candidates(
                delivered,
                &StepTrigger::Message(candidate.me, message),
                at,
                read,
            ),
            _ => Vec::new(),
        }
    }

    /// Executes a step and returns its possible results: completed, or interrupted by the crash
    /// that follows in the trace.
    pub(crate) fn step_candidates(
        &mut self,
        candidate: PossibleProcessState<P>,
        cause: &StepTrigger<P>,
        at: u64,
        read: usize,
    ) -> Vec<PossibleProcessState<P>> {
        let choices = self.choices(candidate.me, read);
        let crash = self.crash(candidate.me, read).cloned();
        let mut branches = vec![candidate];
        if crash.is_some() {
            branches.push(branches[0].clone());
        }
        for (branch, crash) in branches.iter_mut().zip([None, crash.as_ref()]) {
            branch.step(&mut self.env, cause, TracedStepInputs { at, choices: &choices, crash });
        }
        branches
    }

    /// Checks that, at the end of the trace, process `who` has a possible state with no expected
    /// event or self-addressed message outstanding.
    fn check_nothing_pending(&mut self, who: Process, last: u64) -> Result<(), String> {
        let mut open: VecDeque<PossibleProcessState<P>> =
            self.candidates[who.index()].clone().into();
        let (mut why, mut tried) = (None, 0);
        while let Some(candidate) = open.pop_front() {
            tried += 1;
            if let Some(due) = candidate.expected.front() {
                let due = self.describe_expected(due);
                why.get_or_insert(format!("the trace ends there, and the code goes on: {due}"));
            } else if !candidate.has_overdue_own_message(last.saturating_add(1))
                || tried > TRIED_MAX
            {
                return Ok(());
            } else {
                open.extend(self.deliver_own_message(&candidate, last, usize::MAX));
            }
        }
        Err(why.unwrap_or_default())
    }

    /// Updates the recorded inputs and outputs, the counters and the sent messages for a trace
    /// event that passed validation.
    fn apply_effect(&mut self, who: Process, at: u64, event: &Event, effect: TypedEventPayload<P>) {
        match effect {
            TypedEventPayload::Output(output) => {
                self.observations.observe(who, at, Observation::Output(&output));
                let state =
                    self.candidates[who.index()].first().and_then(|branch| branch.host.state());
                let round = state.map_or(0, P::round);
                self.outcome.output(who, at, round);
            }
            TypedEventPayload::Sent(to, message) => {
                let domain = P::domain(self.env.config);
                self.outcome.messages += message.messages(to);
                self.outcome.bits += message.cost_bits(to, domain);
                self.sent.insert(event.i, (who, to, message, false));
            }
            TypedEventPayload::Input(input) => {
                self.observations.observe(who, at, Observation::Input(&input))
            }
            TypedEventPayload::Nothing => {}
        }
        match &event.kind {
            EventKind::Crash { .. } => {
                self.outcome.crashes += 1;
                self.down.insert(who);
                self.observations.crashed(who, at);
            }
            EventKind::Restart { .. } => {
                self.outcome.restarts += 1;
                self.observations.restarted(who, at);
            }
            EventKind::Receive { sent, .. } | EventKind::Duplicate { sent, .. } => {
                if let Some((_, _, message, received)) = self.sent.get_mut(sent) {
                    *received |= matches!(event.kind, EventKind::Receive { .. });
                    if P::is_signed(self.env.config) && self.traitors.contains(who) {
                        self.traitor_messages.push(message.clone());
                    }
                }
            }
            _ => {}
        }
    }

    fn end(&mut self, trace: &Trace, deadline: u64) {
        let named = |who: Process| {
            trace.header.faulty.iter().any(|one| one.process == who.0 && one.kind != "flip")
        };
        let is_correct = |who: Process| {
            let up = self.candidates[who.index()].first().is_some_and(|branch| branch.host.is_up());
            up && (!self.down.contains(who) || self.time.restarts) && !named(who)
        };
        let faulty: ProcessSet =
            self.env.group.processes().filter(|who| !is_correct(*who)).collect();
        self.outcome.end = RunEnd {
            group: self.env.group,
            faulty: faulty.clone(),
            byzantine: self.traitors.clone(),
            complete: self.time.complete,
            deadline,
            gst: self.time.gst,
            end_time: self.time.end_time,
            lost: Some(self.outcome.lost > 0),
        };
        self.outcome.conclude(|who| !faulty.contains(who));
    }
}

fn is_effect(kind: &EventKind) -> bool {
    matches!(
        kind,
        EventKind::Choose { .. }
            | EventKind::Toss { .. }
            | EventKind::Broken { .. }
            | EventKind::Expose { .. }
            | EventKind::Store { .. }
            | EventKind::Send { .. }
            | EventKind::Unsent { .. }
            | EventKind::Lost { .. }
            | EventKind::Missed { .. }
            | EventKind::Cut { .. }
            | EventKind::Heal { .. }
    )
}
