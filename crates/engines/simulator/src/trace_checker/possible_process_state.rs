//! One possible state of a process during trace validation, and the trace events that its code then
//! produces.

use std::collections::VecDeque;

use crate::semantics::{HandlerEvent, MidStepCrash, ProcessHost, StepEnvironment};
use quorate_kernel::{
    Annotations, Effects, Group, InputOf, OutputOf, Process, ProcessSet, Protocol, Randomness,
    TimerCommand,
};
use quorate_trace::{CrashPoint, EventKind};

use crate::trace_recorder::TraceRecorder;

/// The event that triggers a replayed step.
#[derive(Clone)]
pub(crate) enum StepTrigger<P: Protocol> {
    Boot,
    Input(InputOf<P>),
    Message(Process, P::Message),
    Timer(P::Timer),
}

impl<P: Protocol> StepTrigger<P> {
    fn to_event(&self) -> HandlerEvent<P> {
        match self.clone() {
            Self::Boot => HandlerEvent::Boot,
            Self::Input(input) => HandlerEvent::Input(input),
            Self::Message(from, message) => HandlerEvent::Message(from, message),
            Self::Timer(timer) => HandlerEvent::Timer(timer),
        }
    }
}

/// An event that a replayed step requires to appear in the trace.
#[derive(Clone)]
pub(crate) enum ExpectedTraceEvent<P: Protocol> {
    /// An event that must appear in the trace exactly as the replayed code produced it.
    Exact { kind: EventKind, rules: Vec<String>, output: Option<OutputOf<P>> },
    /// A send of this message that must appear in the trace, unless a Byzantine sender or a bit
    /// flip alters it.
    Sent { to: Process, message: P::Message, rules: Vec<String> },
}

/// The group size, protocol configuration, annotation collector and trace recorder that all
/// processes share while a trace is validated.
pub(crate) struct ReplayEnvironment<'a, P: Protocol> {
    pub(crate) group: Group,
    pub(crate) config: &'a P::Config,
    pub(crate) annotations: Annotations,
    pub(crate) recorder: TraceRecorder,
}

/// The inputs that a replayed step takes from the trace: its time, random choices and crash.
#[derive(Clone, Copy)]
pub(crate) struct TracedStepInputs<'t> {
    pub(crate) at: u64,
    /// The random choices and coin tosses that the trace records for the step.
    pub(crate) choices: &'t [EventKind],
    /// The crash event that interrupts the step, if any.
    pub(crate) crash: Option<&'t EventKind>,
}

/// One possible state of a process after a prefix of the trace. Self-addressed messages are not
/// traced, so there may be several.
#[derive(Clone)]
pub(crate) struct PossibleProcessState<P: Protocol> {
    pub(crate) me: Process,
    pub(crate) host: ProcessHost<P>,
    /// The self-addressed messages not yet handled, with the times at which they were sent.
    pub(crate) own: VecDeque<(u64, P::Message)>,
    pub(crate) timers: Vec<P::Timer>,
    pub(crate) expected: VecDeque<ExpectedTraceEvent<P>>,
    pub(crate) paused_until: u64,
    last_state: Vec<(String, String)>,
}

/// A `Randomness` that replays the choices and coin tosses recorded in a trace.
struct ReplayedRandomness<'t> {
    choices: std::slice::Iter<'t, EventKind>,
    made: Vec<EventKind>,
}

impl Randomness for ReplayedRandomness<'_> {
    fn choose(&mut self, options: u32) -> u32 {
        let replayed = match self.choices.next() {
            Some(EventKind::Choose { options: of, chosen }) if *of == options => *chosen,
            _ => 0,
        };
        let chosen = if replayed < options { replayed } else { 0 };
        self.made.push(EventKind::Choose { options, chosen });
        chosen
    }

    fn common_coin(&mut self, toss: u64) -> bool {
        let coin = match self.choices.next() {
            Some(EventKind::Toss { toss: of, coin }) if *of == toss => *coin,
            _ => false,
        };
        self.made.push(EventKind::Toss { toss, coin });
        coin
    }
}

impl<P: Protocol> PossibleProcessState<P> {
    pub(crate) fn new(me: Process, config: &P::Config) -> Self {
        Self {
            me,
            host: ProcessHost::new(config, true),
            own: VecDeque::new(),
            timers: Vec::new(),
            expected: VecDeque::new(),
            paused_until: 0,
            last_state: Vec::new(),
        }
    }

    /// Executes one step and queues the events that the trace must contain for it.
    pub(crate) fn step(
        &mut self,
        env: &mut ReplayEnvironment<'_, P>,
        trigger: &StepTrigger<P>,
        inputs: TracedStepInputs<'_>,
    ) {
        let (me, at) = (self.me, inputs.at);
        let cut = inputs.crash.and_then(|crash| mid_step_crash(crash, me));
        let wanted = cut.as_ref().map(|_| self.attempted_effects(env, trigger, inputs));
        let stored = self.host.disk().len();
        let mut replayed = ReplayedRandomness { choices: inputs.choices.iter(), made: Vec::new() };
        let mut effects = Effects::default();
        let (group, config, annotations) = (env.group, env.config, &env.annotations);
        let step_env = StepEnvironment { me, group, config, annotations };
        let released = self.host.step(
            &step_env,
            trigger.to_event(),
            &mut effects,
            &mut replayed,
            cut.as_ref(),
        );
        env.recorder.choices = replayed.made;
        let cited = env.annotations.take_cited();
        env.recorder.step(at, me, cited, &env.annotations);
        env.annotations.take_broken_count();
        env.recorder.stored(at, me, &self.host.disk()[stored..]);
        self.expect_recorded(&mut env.recorder, None);
        if let Some(mut released) = released {
            if cut.is_none() {
                for command in released.timers() {
                    self.apply_timer_command(command);
                }
                for output in released.outputs() {
                    env.recorder.output::<P>(at, me, &output);
                    self.expect_recorded(&mut env.recorder, Some(output));
                }
            }
            for (to, message) in released.sends() {
                let lets = cut.as_ref().is_none_or(|cut| cut.reached.contains(to));
                if to == me && cut.is_none() {
                    self.own.push_back((at, message));
                } else if to != me && lets && to.index() < group.size() {
                    let rules = env.recorder.fired();
                    self.expected.push_back(ExpectedTraceEvent::Sent { to, message, rules });
                }
            }
        }
        if let Some(state) = self.host.state() {
            env.recorder.swap_last_state(me, &mut self.last_state);
            env.recorder.state(at, me, state, self.host.stable());
            env.recorder.swap_last_state(me, &mut self.last_state);
            self.expect_recorded(&mut env.recorder, None);
        }
        if let (Some(wanted), Some(EventKind::Crash { reached, within, forgotten: lost_records })) =
            (wanted, inputs.crash)
        {
            let reported = within.as_ref().map_or(0, |within| within.stored);
            let (records, messages) = wanted;
            let within = Some(CrashPoint { records, stored: reported.min(records), messages });
            let (reached, lost_records) = (reached.clone(), *lost_records);
            let kind = EventKind::Crash { reached, within, forgotten: lost_records };
            self.expected.push_back(ExpectedTraceEvent::Exact {
                kind,
                rules: Vec::new(),
                output: None,
            });
            self.crash(env.config, lost_records);
        }
    }

    /// Returns the numbers of records and messages that the step would produce without a crash.
    fn attempted_effects(
        &self,
        env: &ReplayEnvironment<'_, P>,
        trigger: &StepTrigger<P>,
        inputs: TracedStepInputs<'_>,
    ) -> (u32, u32) {
        let mut trial = self.host.clone();
        let mut replayed = ReplayedRandomness { choices: inputs.choices.iter(), made: Vec::new() };
        let mut effects = Effects::default();
        let (me, group, config, annotations) = (self.me, env.group, env.config, &env.annotations);
        let step_env = StepEnvironment { me, group, config, annotations };
        let released = trial.step(&step_env, trigger.to_event(), &mut effects, &mut replayed, None);
        let sends =
            released.map_or(0, |mut out| out.sends().filter(|(to, _)| *to != me).count() as u32);
        let _ = (
            annotations.take_cited(),
            annotations.take_broken_assumptions(),
            annotations.take_accusations(),
        );
        annotations.take_broken_count();
        (trial.records().saturating_sub(self.host.records()), sends)
    }

    /// Moves the events that a replayed step has just recorded to the queue of events that the
    /// validated trace must contain.
    fn expect_recorded(&mut self, recorder: &mut TraceRecorder, mut output: Option<OutputOf<P>>) {
        for event in recorder.take_events() {
            let (kind, rules, output) = (event.kind, event.rules, output.take());
            self.expected.push_back(ExpectedTraceEvent::Exact { kind, rules, output });
        }
    }

    fn apply_timer_command(&mut self, command: TimerCommand<P::Timer>) {
        let (TimerCommand::Set(timer, _) | TimerCommand::Cancel(timer)) = &command;
        self.timers.retain(|running| running != timer);
        if let TimerCommand::Set(timer, _) = command {
            self.timers.push(timer);
        }
    }

    /// Crashes the process, discarding its volatile state.
    pub(crate) fn crash(&mut self, config: &P::Config, lost_records: u32) {
        self.host.crash(config, lost_records);
        self.own.clear();
        self.timers.clear();
        self.last_state.clear();
        self.paused_until = 0;
    }

    /// Returns true if a self-addressed message should have been handled before time `at`.
    pub(crate) fn has_overdue_own_message(&self, at: u64) -> bool {
        self.own.front().is_some_and(|(replayed, _)| at > (*replayed).max(self.paused_until))
    }

    /// Returns true if these two possible states of a process are equal and expect no further event
    /// of their step, so that one of them can be dropped.
    pub(crate) fn is_equivalent(&self, other: &Self) -> bool {
        self.expected.is_empty()
            && other.expected.is_empty()
            && self.own == other.own
            && self.timers == other.timers
            && self.host.state() == other.host.state()
            && self.host.stable() == other.host.stable()
            && self.host.disk() == other.host.disk()
    }
}

/// Converts a trace's crash event to a `MidStepCrash`; `None` if the crash was between steps.
fn mid_step_crash(crash: &EventKind, me: Process) -> Option<MidStepCrash> {
    let EventKind::Crash { reached, within: Some(within), .. } = crash else { return None };
    let reached: ProcessSet = reached.iter().map(|p| Process(*p)).filter(|p| *p != me).collect();
    Some(MidStepCrash { steps_before: 0, stored: within.stored, reached })
}
