//! The event loop of one simulated run in virtual time.

mod byzantine_twins;
mod calendar_queue;
mod cycle_detection;
mod event_dispatch;
mod fault_injection;
mod network;
mod observer;
mod randomness;
mod run_digest;
mod schedule;
mod timers;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use crate::semantics::{HandlerEvent, MidStepCrash, ProcessHost, StepEnvironment};
use quorate_kernel::engine::{self, Step};
use quorate_kernel::{
    Annotations, Effects, Mutation, Observation, Observations, Problem, Process, ProcessSet,
    Protocol, ReleasedEffects,
};

use self::calendar_queue::CalendarQueue;
use self::cycle_detection::CycleStart;
use self::network::Network;
use self::randomness::PlannedRandomness;
use self::run_digest::RunDigest;
use self::timers::TimerSetting;
use crate::byzantine_messages::AvailableLies;
use crate::hashed_size::hashed_bytes;
use crate::liveness_monitor::{InfiniteSuffix, LivenessMonitor};
use crate::plan::clock::Clock;
use crate::plan::link_model::{MessageOutcome, RandomPurpose, RandomStream};
use crate::plan::{MessageId, RunPlan};
use crate::run_bounds::BoundedEventCounts;
use crate::run_outcome::{RunOutcome, SimulatedRun, VacuitySamples};
use crate::run_setup::RunSetup;
use crate::trace_recorder::TraceRecorder;
use crate::watchdog;

/// The default limit on the number of events in a run.
pub const EVENTS_MAX: u64 = 20_000_000;

/// A delay in ticks that means "never": no run is extended for an event that is due this late.
pub const NEVER: u64 = 1 << 40;

/// The number of events between checks of the wall clock and the queue size.
const LIMIT_CHECK_INTERVAL: u64 = 1 << 10;

/// A shorter run than that is finished after its deadline, unless that takes longer than this.
const GRACE: Duration = watchdog::GRACE.checked_div(2).unwrap();

/// The number of events between checks of that grace.
const GRACE_CHECK_INTERVAL: u64 = 16;

/// The bytes of states that a run may copy or hash, for each event that its queue may hold. For a
/// small group this is 1 GiB in all, which takes a few seconds.
const STATE_BYTES_PER_PENDING_EVENT: u64 = 1 << 12;

/// An entry of the simulator's event queue.
pub(crate) enum QueuedEvent<P: Protocol> {
    Message {
        id: MessageId,
        sent_at: u64,
        incarnation: u32,
        event: u32,
        duplicate: bool,
        message: P::Message,
    },
    /// A pause, cut or outage may have ended, so held events are retried.
    Resume,
    Timer {
        who: Process,
        timer: P::Timer,
        generation: u64,
    },
    Request(u32),
    FaultEvent(u32),
    /// Marks the time at which the cycle of an infinite counterexample (a lasso) starts, when the
    /// simulator takes a snapshot of the processes.
    CycleStart,
}

/// One simulated process with its disk, timers and fault state.
pub(crate) struct SimulatedProcess<P: Protocol> {
    pub(crate) host: ProcessHost<P>,
    /// The running timers, as (id, due time, generation).
    pub(crate) timers: Vec<(P::Timer, u64, u64)>,
    /// The processes to which a message of this process was lost.
    pub(crate) lost_to: ProcessSet,
    /// The number of times that this process has crashed so far.
    pub(crate) incarnation: u32,
    /// The time until which the process is paused.
    pub(crate) paused_until: u64,
    pub(crate) drift_ppm: i32,
    /// The clock of the process, if the model has clocks.
    pub(crate) clock: Option<Clock>,
    pub(crate) choices_made: u32,
    /// The number of times that this process has set a timer.
    pub(crate) timers_set_count: u32,
    /// A mid-step crash that waits for its step, with the number of records that the disk then
    /// loses.
    pub(crate) pending_crash: Option<(MidStepCrash, u32)>,
    /// This process's client requests that are due but not yet delivered, in order, as indices into
    /// the run's list of requests.
    pub(crate) waiting: VecDeque<u32>,
    /// False while the process's boot is still pending at the current instant.
    pub(crate) has_booted: bool,
    /// When its first boot has ended, in a run that follows a schedule.
    pub(crate) first_boot_end: Option<u64>,
    /// For each strongly fair action, the last times at which a step has left it enabled, and at
    /// which it was taken.
    pub(crate) strong_actions: BTreeMap<P::Timer, (Option<u64>, Option<u64>)>,
}

impl<P: Protocol> SimulatedProcess<P> {
    fn unbooted(host: ProcessHost<P>, clock: Option<Clock>) -> Self {
        Self {
            host,
            timers: Vec::new(),
            lost_to: ProcessSet::new(),
            incarnation: 0,
            paused_until: 0,
            drift_ppm: 0,
            clock,
            choices_made: 0,
            timers_set_count: 0,
            pending_crash: None,
            waiting: VecDeque::new(),
            has_booted: false,
            first_boot_end: None,
            strong_actions: BTreeMap::new(),
        }
    }

    /// Notes the strongly fair actions that are enabled after a step. One that is enabled only
    /// between two handlers of a step could never be taken.
    fn note_enabled_actions(&mut self, now: u64) {
        for (action, (enabled, _)) in &mut self.strong_actions {
            if self.timers.iter().any(|(running, ..)| running == action) {
                *enabled = Some(now);
            }
        }
    }
}

/// The state of a simulated run in progress: processes, event queue, network and monitors.
pub(crate) struct Simulation<'a, P: Protocol> {
    pub(crate) setup: RunSetup<'a, P>,
    pub(crate) plan: &'a RunPlan,
    pub(crate) nodes: Vec<SimulatedProcess<P>>,
    pub(crate) queue: CalendarQueue<QueuedEvent<P>>,
    pub(crate) network: Network,
    /// The random stream that determines each message's delay, loss and duplication.
    pub(crate) outcome_stream: RandomStream,
    pub(crate) annotations: Annotations,
    pub(crate) observations: <P::Problem as Problem>::Observations,
    pub(crate) now: u64,
    pub(crate) timers_set_count: u64,
    pub(crate) faults_left: usize,
    pub(crate) complete_at: Option<u64>,
    /// Whether the run may end soon after all liveness obligations are met, although events are
    /// left. See [`observer::may_end_early`].
    may_end_early: bool,
    /// All messages that traitors have received; tracked for signed protocols only.
    pub(crate) traitor_messages: Vec<P::Message>,
    /// Events held until a pause ends or a cut reliable link heals, oldest first.
    pub(crate) held: Vec<QueuedEvent<P>>,
    /// The messages that the process of the current step has sent to itself.
    pub(crate) own: VecDeque<P::Message>,
    /// The number of further self-addressed messages that may be handled within the current step.
    own_left: usize,
    /// What the current step of a schedule is still to read on its clock.
    readings: VecDeque<i64>,
    used: BoundedEventCounts,
    /// The number of steps of silent Byzantine processes since the last step of any other process.
    silent_steps: u32,
    /// The number of outputs so far, if a property reads them all after each event.
    outputs_read: Option<u64>,
    monitors: Vec<LivenessMonitor>,
    /// The state and messages of the current step, collected only if invariants over global states
    /// are checked.
    step: Option<Box<Step<P>>>,
    /// Whether the recorded inputs and outputs have changed since the requirements were last
    /// checked on them.
    needs_check: bool,
    suffix: Option<InfiniteSuffix>,
    /// All messages sent to other processes, if they are being collected.
    pub(crate) sent: Option<BTreeSet<P::Message>>,
    pub(crate) traitors: ProcessSet,
    pub(crate) flips: Vec<fault_injection::PendingMessageBitFlip>,
    pub(crate) outcome: RunOutcome,
    pub(crate) recorder: Option<TraceRecorder>,
    pub(crate) digest: Option<RunDigest>,
    /// Whether messages can be sent by the fast path, because no trace is recorded and no message
    /// can be scripted, omitted, corrupted or replaced by a lie. Callers that collect data about
    /// messages switch it off.
    pub(crate) fast_path: bool,
    /// The id of a message for which the possible Byzantine replacements are requested, and those
    /// replacements once it is sent.
    pub(crate) available_lies: Option<(MessageId, Option<AvailableLies<P::Message>>)>,
    /// The fate of every message so far (its delay, loss or duplication), if that is being
    /// collected.
    pub(crate) message_outcomes: Option<BTreeMap<MessageId, MessageOutcome>>,
    /// All timer settings so far, if they are being collected.
    pub(crate) timers_set: Option<Vec<TimerSetting>>,
    /// When each timer was set, and its duration, by generation. They are kept beside a trace.
    durations: BTreeMap<u64, (u64, u64)>,
    /// The snapshot of the processes at the start of an infinite counterexample's cycle, to compare
    /// with the end of the run.
    pub(crate) cycle_snapshot: Option<CycleStart<P>>,
    /// The samples of the run's history from which vacuously satisfied requirements are detected,
    /// if they are being collected.
    pub(crate) vacuity_samples: Option<VacuitySamples<P::Problem>>,
}

impl<'a, P: Protocol> Simulation<'a, P> {
    pub(crate) fn new(
        setup: RunSetup<'a, P>,
        plan: &'a RunPlan,
        recorder: Option<TraceRecorder>,
        fingerprint: bool,
    ) -> Self {
        let recorder_is_none = recorder.is_none();
        let recorder = recorder.map(|recorder| recorder.with_twins(&plan.twins).with_clocks(plan));
        let keeps = recorder.is_some() || fingerprint || plan.needs_records();
        let size = setup.group.size() + plan.twins.len();
        let node = |index| {
            let host = ProcessHost::new(setup.config, keeps);
            SimulatedProcess::unbooted(host, plan.clock_of(Process(index as u16)))
        };
        let mut queue = CalendarQueue::new(plan.model.delay_ticks);
        for (at, fault_event) in plan.fault_events.iter().enumerate() {
            queue.push(fault_event.0, QueuedEvent::FaultEvent(at as u32));
        }
        for (at, request) in plan.requests.iter().enumerate() {
            queue.push(request.at, QueuedEvent::Request(at as u32));
        }
        if let Some(at) = plan.cycle_start {
            queue.push(at, QueuedEvent::CycleStart);
        }
        let reads_outputs = P::properties(setup.config).iter().any(|known| known.reads_outputs());
        Self {
            setup,
            plan,
            nodes: (0..size).map(node).collect(),
            queue,
            network: Network::new(size, &plan.model),
            outcome_stream: RandomStream::of(plan.seed, RandomPurpose::MessageOutcome),
            annotations: Annotations::new(recorder.is_some()).with_mutation(setup.mutation),
            observations: P::observations(setup.config, setup.group),
            now: 0,
            timers_set_count: 0,
            faults_left: plan.fault_events.len(),
            complete_at: None,
            may_end_early: observer::may_end_early(&setup, plan),
            traitor_messages: Vec::new(),
            held: Vec::new(),
            own: VecDeque::new(),
            own_left: 0,
            readings: VecDeque::new(),
            used: BoundedEventCounts::default(),
            silent_steps: 0,
            outputs_read: reads_outputs.then_some(0),
            monitors: observer::monitors(&setup, plan),
            step: None,
            needs_check: false,
            suffix: None,
            sent: None,
            traitors: plan.byzantine(),
            flips: fault_injection::PendingMessageBitFlip::at_start(plan),
            outcome: RunOutcome::new(setup.group),
            recorder,
            digest: fingerprint.then(RunDigest::new),
            fast_path: recorder_is_none && plan.has_no_message_faults(),
            available_lies: None,
            message_outcomes: None,
            timers_set: None,
            durations: BTreeMap::new(),
            cycle_snapshot: None,
            vacuity_samples: None,
        }
    }

    /// Runs the event loop until the run ends.
    pub(crate) fn run(&mut self) {
        let (mut effects, plan) = (Effects::default(), self.plan);
        self.needs_check = !self.monitors.is_empty();
        if !plan.schedule.is_empty() {
            return self.run_schedule(&mut effects);
        }

        for who in 0..self.nodes.len() {
            self.step(Process(who as u16), HandlerEvent::Boot, &mut effects);
        }
        self.check_moment(None);
        let linger = 4 * plan.model.delay_ticks;
        let is_whole = plan.end_time >= plan.liveness_due_at(self.setup.recovery_ticks);
        let events_min = if is_whole { plan.events_min } else { 0 };
        let (mut quiescent, mut cut, mut next_check) = (true, false, 0);
        // The present time, and the number of events before it.
        let mut instant = (0, 0);
        while let Some((at, slot)) = self.queue.next() {
            // A run ends between two instants, so that a script can give its end as a time.
            let is_over = at > plan.end_time
                && at > self.now
                && (self.outcome.events >= events_min || at >= NEVER);
            if self.outcome.events >= next_check {
                if at != instant.0 {
                    instant = (at, self.outcome.events);
                }
                self.recorder.take_if(|recorder| recorder.is_full());
                cut = self.meets_limit(self.outcome.events - instant.1);
                next_check = self.setup.events_max.min(self.outcome.events + self.check_interval());
            }
            if is_over || cut {
                if !cut {
                    self.now = self.now.max(plan.end_time);
                }
                self.queue.put_back();
                quiescent = false;
                break;
            }
            if self.complete_at.is_some_and(|done| self.faults_left == 0 && at > done + linger) {
                break;
            }
            self.now = at;
            self.outcome.events += 1;
            if let Some(due) = self.queue.take(slot) {
                self.dispatch(due, &mut effects);
            }
        }
        self.outcome.exceeded = self.exceeds_bounds();
        self.finish(quiescent, cut);
    }

    /// Returns the number of events after which the limits are to be checked again.
    fn check_interval(&self) -> u64 {
        if self.setup.bounds.is_some() || self.outputs_read.is_some() {
            0
        } else if self.setup.until.is_some() && self.outcome.events < LIMIT_CHECK_INTERVAL {
            GRACE_CHECK_INTERVAL
        } else {
            LIMIT_CHECK_INTERVAL
        }
    }

    /// Returns true if the run must be truncated for its events, work, wall-clock time, memory or
    /// bounds. `same_instant` counts events without time passing, which zero-length timers can
    /// produce for ever.
    #[cold]
    fn meets_limit(&self, same_instant: u64) -> bool {
        // An all-to-all exchange for each sender has n^3 messages in flight.
        let pending_max = (2 * self.nodes.len().saturating_pow(3)).clamp(1 << 18, 1 << 23);
        let looks = self.outcome.events >= LIMIT_CHECK_INTERVAL;

        // A property may compare every two outputs, so the time of a run is cubic in their number.
        let pairs_of_outputs = self.outputs_read.map_or(0, |count| count * count);
        self.outcome.events + pairs_of_outputs >= self.setup.events_max
            || self.queue.len() + self.held.len() > pending_max
            || same_instant > pending_max as u64
            || self.exceeds_bounds()
            || looks && self.state_bytes_read() > pending_max as u64 * STATE_BYTES_PER_PENDING_EVENT
            || self.is_past_deadline(if looks { Duration::ZERO } else { GRACE })
    }

    fn is_past_deadline(&self, grace: Duration) -> bool {
        let has_begun = self.outcome.events >= GRACE_CHECK_INTERVAL;
        has_begun && self.setup.until.is_some_and(|until| Instant::now() >= until + grace)
    }

    /// Estimates how many bytes of states the run has copied or hashed. Every step copies its state
    /// if a mutant omits a rule, and hashes it for the determinism check. The time of such a run is
    /// quadratic in its events if its states grow, as they can under a flood of lies.
    fn state_bytes_read(&self) -> u64 {
        let omits_rule = matches!(self.setup.mutation, Mutation::OmitRule(_));
        let reads_states = omits_rule || self.digest.is_some();
        // Such a run is short, and asks for this estimate after every event.
        if !reads_states || self.check_interval() == 0 {
            return 0;
        }
        let hosts = self.nodes.iter().map(|node| &node.host);
        let all: u64 = hosts.map(|host| hashed_bytes((host.state(), host.stable()))).sum();
        self.outcome.events * all / self.nodes.len() as u64
    }

    fn exceeds_bounds(&self) -> bool {
        self.setup.bounds.is_some_and(|bounds| bounds.are_exceeded(self.used, &self.outcome))
    }

    /// Consumes the finished simulation and returns its result.
    pub(crate) fn into_result(self) -> SimulatedRun<P> {
        let events = self.recorder.and_then(TraceRecorder::into_events);
        let (monitors, suffix) = (self.monitors, self.suffix);
        SimulatedRun {
            outcome: self.outcome,
            observations: self.observations,
            events,
            monitors,
            suffix,
        }
    }

    /// Executes one step: the event's handler, then the handlers of any self-addressed messages.
    #[inline]
    pub(crate) fn step(
        &mut self,
        who: Process,
        mut event: HandlerEvent<P>,
        effects: &mut Effects<P>,
    ) {
        watchdog::leave_if_given_up();
        if !self.traitors.is_empty() && self.is_idle_traitor(who) {
            return;
        }
        self.own_left = self.plan.model.own_messages_max();
        if P::observes_states(self.setup.config) {
            self.begin_step(who, &event);
        }
        loop {
            match self.nodes[who.index()].pending_crash {
                Some(_) => self.step_with_pending_crash(who, event, effects),
                None => self.run_step(who, event, effects, None),
            }
            let Some(message) = self.own.pop_front() else { break };
            self.outcome.events += 1;
            event = HandlerEvent::Message(self.identity(who), message);
        }
        self.nodes[who.index()].note_enabled_actions(self.now);
        if self.setup.bounds.is_some() {
            let round = self.nodes[who.index()].host.state().map_or(0, engine::round_of);
            self.used.round = self.used.round.max(round);
        }
        if self.step.is_some() {
            self.end_step(who);
        }
        self.check_prefix();
    }

    /// Executes a step of a process with a pending mid-step crash, which strikes if a trial run
    /// shows that the step stores or sends something.
    #[cold]
    fn step_with_pending_crash(
        &mut self,
        who: Process,
        event: HandlerEvent<P>,
        effects: &mut Effects<P>,
    ) {
        let trial_event = match &event {
            HandlerEvent::Boot => HandlerEvent::Boot,
            HandlerEvent::Input(input) => HandlerEvent::Input(input.clone()),
            HandlerEvent::Message(from, message) => HandlerEvent::Message(*from, message.clone()),
            HandlerEvent::Timer(timer) => HandlerEvent::Timer(timer.clone()),
        };
        let (mut trial, mut choices_made) =
            (self.nodes[who.index()].host.clone(), self.nodes[who.index()].choices_made);
        let (stored, annotations) =
            (trial.records(), Annotations::new(false).with_mutation(self.setup.mutation));
        let (group, config) = (self.setup.group, self.setup.config);
        let env =
            StepEnvironment { me: self.identity(who), group, config, annotations: &annotations };
        let mut readings = self.readings.clone();
        let clock = self.nodes[who.index()].clock.as_ref().map(|clock| clock.reading(self.now));
        let mut randomness = PlannedRandomness {
            plan: self.plan,
            who,
            next: &mut choices_made,
            log: None,
            clock,
            readings: &mut readings,
        };
        let mut released = trial.step(&env, trial_event, effects, &mut randomness, None);
        let sends = released.as_mut().map_or(0, |out| out.sends().filter(|m| m.0 != who).count());
        drop(released);
        let pending_crash = self.nodes[who.index()].pending_crash.take();
        if sends == 0 && trial.records() == stored {
            self.nodes[who.index()].pending_crash = pending_crash;
            return self.run_step(who, event, effects, None);
        }
        let Some((cut, lost_records)) = pending_crash else { return };
        if cut.steps_before > 0 {
            let later = MidStepCrash { steps_before: cut.steps_before - 1, ..cut };
            self.nodes[who.index()].pending_crash = Some((later, lost_records));
            return self.run_step(who, event, effects, None);
        }
        let wanted = (trial.records() - stored, sends as u32);
        self.run_step(who, event, effects, Some(&cut));
        let reached = cut.reached.clone();
        self.crash(who, lost_records, Some((wanted, cut.stored.min(wanted.0), reached)));
    }

    #[inline]
    pub(crate) fn run_step(
        &mut self,
        who: Process,
        event: HandlerEvent<P>,
        effects: &mut Effects<P>,
        cut: Option<&MidStepCrash>,
    ) {
        if let Some(mut released) = self.handle(who, event, effects, cut) {
            if released.has_timers_or_outputs() {
                self.release(who, &mut released, cut);
            }
            if released.has_sends() {
                for (to, message) in released.sends() {
                    if cut.is_none_or(|cut| cut.reached.contains(to) && to != who) {
                        self.send(who, to, message);
                    }
                }
            }
        }
        if self.recorder.is_some() {
            self.check_overdue();
            let host = &self.nodes[who.index()].host;
            if let (Some(recorder), Some(state)) = (&mut self.recorder, host.state()) {
                recorder.state(self.now, who, state, host.stable());
            }
        }
    }

    /// Performs the timer commands and outputs of a step, or those that survive the crash `cut`.
    fn release(
        &mut self,
        who: Process,
        released: &mut ReleasedEffects<'_, P>,
        cut: Option<&MidStepCrash>,
    ) {
        let surviving = cut.map_or(usize::MAX, |cut| {
            let sent = released
                .outputs_before_sends()
                .filter(|(to, _)| *to != who && cut.reached.contains(*to));
            sent.last().map_or(0, |(_, outputs)| outputs)
        });
        // A traitor's handlers only serve to generate lies, so its outputs are not observed.
        let is_observed = !self.traitors.contains(self.identity(who));
        for command in released.timers().filter(|_| cut.is_none()) {
            self.apply_timer_command(who, command);
        }
        let mut any = false;
        for (at, output) in released.outputs().enumerate() {
            if at >= surviving && !P::Problem::precedes_messages(&output) {
                continue;
            }
            if P::Problem::is_auxiliary(&output) {
                if is_observed {
                    self.observe_auxiliary(who, output);
                }
                continue;
            }
            any = true;
            if is_observed {
                if let Some(vacuity_samples) = self.vacuity_samples.as_mut()
                    && vacuity_samples.observations.len() < VacuitySamples::<P::Problem>::MAX
                {
                    vacuity_samples.observations.push(self.observations.clone());
                    vacuity_samples.outputs.push(output.clone());
                }
                self.observe(who, |observations, now| {
                    observations.observe(who, now, Observation::Output(&output))
                });
                self.outputs_read = self.outputs_read.map(|count| count + 1);
                self.outcome.output(
                    who,
                    self.now,
                    self.nodes[who.index()].host.state().map_or(0, engine::round_of),
                );
            }
            if let Some(recorder) = &mut self.recorder {
                recorder.output::<P>(self.now, who, &output);
            }
        }
        if any {
            self.update_completion();
        }
    }

    /// Shows an auxiliary output to the monitors. It is no event of the run.
    fn observe_auxiliary(&mut self, who: Process, output: <P::Problem as Problem>::Output) {
        self.observe(who, |observations, now| {
            observations.observe(who, now, Observation::Output(&output))
        });
        if let Some(samples) = self.vacuity_samples.as_mut()
            && samples.outputs.len() < VacuitySamples::<P::Problem>::MAX
        {
            samples.outputs.push(output);
        }
    }

    /// Runs the handler and stores its records, returning the effects that remain to be performed.
    #[inline]
    fn handle<'e>(
        &mut self,
        who: Process,
        event: HandlerEvent<P>,
        effects: &'e mut Effects<P>,
        cut: Option<&MidStepCrash>,
    ) -> Option<ReleasedEffects<'e, P>> {
        let me = self.identity(who);
        let choices = self.recorder.as_mut().map(|recorder| &mut recorder.choices);
        let node = &mut self.nodes[who.index()];
        let (group, config) = (self.setup.group, self.setup.config);
        let env = StepEnvironment { me, group, config, annotations: &self.annotations };
        let mut randomness = PlannedRandomness {
            plan: self.plan,
            who,
            next: &mut node.choices_made,
            log: choices,
            clock: node.clock.as_ref().map(|clock| clock.reading(self.now)),
            readings: &mut self.readings,
        };
        let stored_before = node.host.disk().len();
        node.has_booted = true;
        let released = node.host.step(&env, event, effects, &mut randomness, cut);
        let cited = self.annotations.take_cited();
        if cited != 0 {
            self.outcome.cited |= cited;
            self.step.iter_mut().for_each(|step| step.rules |= cited);
        }
        self.outcome.broken_assumptions += self.annotations.take_broken_count();
        if let Some(digest) = &mut self.digest {
            digest.step(self.now, who, node.host.state(), node.host.stable());
        }
        if let Some(recorder) = &mut self.recorder {
            recorder.step(self.now, who, cited, &self.annotations);
            recorder.stored(self.now, who, &node.host.disk()[stored_before..]);
        }
        released
    }

    #[inline]
    pub(crate) fn send_to(&mut self, from: Process, to: Process, message: P::Message) {
        if from == to && self.own_left > 0 {
            self.own_left -= 1;
            return self.own.push_back(message);
        }
        let id = MessageId { from, to, number: self.network.next_number(from, to) };
        if let Some(step) = self.step.as_mut().filter(|_| to.0 < self.setup.group.n) {
            step.sent.push((to, message.clone()));
        }
        if self.fast_path {
            return self.transmit_fast(id, message);
        }
        if let Some(sent) = &mut self.sent {
            sent.insert(message.clone());
        }
        if !self.traitors.is_empty() && self.traitors.contains(from) {
            return self.lie(id, message);
        }
        self.transmit(id, message, None);
    }
}
