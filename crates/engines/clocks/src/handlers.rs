//! Runs the handlers and the monitors of a protocol on symbolic instants, and caches the results.
//!
//! A step means what it means in the simulator: see "Steps" and "Crashes" in
//! docs/reference/fault-model.md.

use std::collections::VecDeque;
use std::hash::Hash;
use std::rc::Rc;

use indexmap::IndexSet;
use quorate_kernel::any::{
    AnyData, AnyMessage, AnyObservations, AnyOutput, AnyProblem, AnyProtocol, AnyStable,
};
use quorate_kernel::engine::{self, HandlerEvent, Step};
use quorate_kernel::{
    Annotations, ClockReading, Effects, Instant, Observation, Observations, Problem, Process,
    ProcessSet, Protocol, Randomness, Renamed, Renaming, RunEnd, Stable, TimerCommand, TimerStart,
};
use quorate_simulator::TypeErasedInstance;
use quorate_simulator::semantics::MidStepCrash;
use rustc_hash::{FxBuildHasher, FxHashMap};

use crate::decisions::{Branch, Decision, SharedRecorder, Tree, slot_of, with_answers};
use crate::state::{Datum, Refusal, Stamp};
use crate::zone::Time;

/// The slot of the end of a step, at which its messages leave.
pub(crate) const END_SLOT: Stamp = Stamp { variable: 1, ticks: 0 };

/// A duration from here on stands for a deadline, and counts the deadlines of its step.
const FIRST_DEADLINE: u64 = 1 << 62;

/// The most receivers of one handler, each subset of which a crash can reach.
const RECEIVERS_MAX: usize = 16;

/// What starts a step. Its data is given by its index.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Trigger {
    FirstBoot,
    Restart,
    /// A request, and whether the monitors have seen it arrive already.
    Request(u32, bool),
    Message(Process, u32),
    Timer(u32),
    /// A request arrives, and its handler runs later.
    Arrival(u32),
    Crash,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum TimerChange {
    Cancel,
    /// An action is enabled.
    Enable,
    Set(Deadline, Order),
}

/// When a timer is due, by the clock of its process.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Deadline {
    /// So many ticks after it is set.
    After(u64),
    At(Stamp),
}

/// Where the setting of a timer stands among the other things that its step does.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Order {
    /// The number of readings of the clock before it.
    pub(crate) readings: usize,
    /// Whether it follows an output, or a message to another process.
    pub(crate) follows_effect: bool,
    /// Whether a message to another process follows it.
    pub(crate) precedes_send: bool,
    /// Orders the timers of a step by when they are set. An interpreter may list them otherwise.
    pub(crate) rank: (usize, usize),
}

/// The result of a step. The variables of its stamps are slots.
#[derive(Default)]
pub(crate) struct Outcome {
    pub(crate) is_up: bool,
    pub(crate) local: Datum,
    pub(crate) sends: Vec<(Process, Datum)>,
    pub(crate) timers: Vec<(u32, TimerChange)>,
    /// What the monitors see, unless that is nothing.
    pub(crate) observed: Option<Datum>,
    pub(crate) crash: Option<MidStepCrash>,
    pub(crate) round: u32,
    pub(crate) fired_rules: u64,
}

/// The observations after a step, and the bit of each requirement that they violate.
pub(crate) struct Judgment {
    pub(crate) observations: Datum,
    pub(crate) violated: u64,
}

/// What the monitors see of one step, in this order.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
struct Observed {
    /// The monitors are called after each first boot, even if it shows nothing. Otherwise they
    /// might never judge the outputs of the earlier boots.
    is_first_boot: bool,
    has_restarted: bool,
    input: Option<AnyData>,
    outputs: Vec<AnyOutput>,
    has_crashed: bool,
    step: Option<Step<AnyProtocol>>,
}

impl Renamed for Observed {
    fn rename(&mut self, by: &Renaming) {
        self.outputs.rename(by);
        self.step.rename(by);
    }
}

/// Data whose instants are numbered by their occurrence.
struct Table<T>(IndexSet<T, FxBuildHasher>);

impl<T: Clone + Eq + Hash + Renamed> Table<T> {
    fn new() -> Self {
        Self(IndexSet::default())
    }

    fn insert(&mut self, mut data: T) -> Datum {
        let instants = engine::index_instants(0, |by| data.rename(by)).into_iter();
        let stamps = instants.map(|(slot, ticks)| Stamp { variable: slot.into(), ticks });
        Datum { stamps: stamps.collect(), index: self.0.insert_full(data).0 as u32 }
    }

    /// Returns data whose instants are the slots after the first `*slots`, and counts those.
    fn get(&self, index: u32, slots: &mut u16) -> T {
        let mut data = self.0[index as usize].clone();
        *slots += engine::index_instants(*slots, |by| data.rename(by)).len() as u16;
        data
    }
}

/// The protocol, with all data that its runs have had so far.
struct Code<'a> {
    instance: &'a TypeErasedInstance<'a>,
    time: Rc<Time>,
    locals: Table<(Option<AnyProtocol>, AnyStable)>,
    messages: Table<AnyMessage>,
    /// The ids of timers, and the requests.
    names: Table<AnyData>,
    observed: Table<Observed>,
    /// Each has the logical time of the last step whose time it has stored.
    observations: Table<(AnyObservations, u64)>,
}

/// A call of the monitors: the observations, who has done what, and who is down. The last is `None`
/// while processes boot for the first time, when nothing is judged.
type MonitorCall = (u32, Process, u32, Option<ProcessSet>);

pub(crate) struct Handlers<'a> {
    code: Code<'a>,
    /// The bit of each requirement that is judged.
    judged: u64,
    steps: FxHashMap<(Process, u32, Trigger), Tree<Outcome>>,
    judgments: FxHashMap<MonitorCall, Tree<Judgment>>,
    /// How often code of the protocol has run.
    pub(crate) calls: u64,
}

impl<'a> Handlers<'a> {
    pub(crate) fn new(instance: &'a TypeErasedInstance<'a>, time: Rc<Time>, judged: u64) -> Self {
        let code = Code {
            instance,
            time,
            locals: Table::new(),
            messages: Table::new(),
            names: Table::new(),
            observed: Table::new(),
            observations: Table::new(),
        };
        Self {
            code,
            judged,
            steps: FxHashMap::default(),
            judgments: FxHashMap::default(),
            calls: 0,
        }
    }

    /// Returns the state of a process that has never booted, and the first observations.
    pub(crate) fn blank(&mut self) -> (Datum, Datum) {
        let TypeErasedInstance { config, group, .. } = self.code.instance;
        let local = self.code.locals.insert((None, AnyProtocol::initial_stable(config)));
        (local, self.code.observations.insert((AnyProtocol::observations(config, *group), 0)))
    }

    /// Returns the index of a request.
    pub(crate) fn request(&mut self, input: AnyData) -> u32 {
        self.code.name(input)
    }

    /// Returns each way through a step. The slots of the branch are the end of the step, the
    /// instants of the process, and those of the message.
    pub(crate) fn step(
        &mut self,
        branch: Branch,
        local: u32,
        trigger: Trigger,
        may_crash: bool,
    ) -> Vec<(Branch, Rc<Outcome>)> {
        let (who, time) = (branch.process, Rc::clone(&self.code.time));
        let tree = self.steps.entry((who, local, trigger)).or_default();
        tree.leaves(&time, branch, may_crash, &mut |recorder| {
            self.calls += 1;
            self.code.step(recorder, who, local, trigger)
        })
    }

    /// Returns each way through the monitors. The slots of the branch are the instants of the
    /// observations, and those of the step.
    pub(crate) fn judge(
        &mut self,
        branch: Branch,
        call: MonitorCall,
    ) -> Vec<(Branch, Rc<Judgment>)> {
        let time = Rc::clone(&self.code.time);
        let tree = self.judgments.entry(call.clone()).or_default();
        tree.leaves(&time, branch, false, &mut |recorder| {
            self.calls += 1;
            self.code.judge(recorder, &call, self.judged)
        })
    }
}

/// The choices and the clock of one step.
struct Environment<'r> {
    recorder: &'r SharedRecorder,
    time: &'r Time,
    deadlines: Vec<Stamp>,
    /// The timers that the step has set. The duration of each is replaced by its index here.
    timers: Vec<(Deadline, Order)>,
    /// Where the running handler has set each of its timers, which are the last of those.
    starts: Vec<TimerStart>,
    /// The readings of the clock in this step, and those before the running handler.
    readings: usize,
    earlier_readings: usize,
    /// Whether an earlier handler of this step has sent a message to another process.
    has_sent: bool,
    /// Whether one has made an output.
    has_output: bool,
}

impl Environment<'_> {
    fn decide(&self, decision: Decision) -> u32 {
        self.recorder.borrow_mut().decide(decision)
    }

    /// Notes which of the messages of a handler come before each timer, and which after it.
    fn end_handler(&mut self, who: Process, sends: &[(Process, AnyMessage)]) {
        let leave = |sends: &[(Process, AnyMessage)]| sends.iter().any(|(to, _)| *to != who);
        let first = self.timers.len() - self.starts.len();
        let (earlier, latest) = self.timers.split_at_mut(first);

        for (_, order) in earlier {
            order.precedes_send |= leave(sends);
        }
        for ((_, order), start) in latest.iter_mut().zip(self.starts.drain(..)) {
            let (before, after) = sends.split_at(start.sends.min(sends.len()));
            order.follows_effect |= leave(before);
            order.precedes_send = leave(after);
        }
        self.earlier_readings = self.readings;
    }
}

impl Randomness for Environment<'_> {
    fn choose(&mut self, options: u32) -> u32 {
        self.decide(Decision::Choose(options))
    }

    fn common_coin(&mut self, _: u64) -> bool {
        self.time.refuse(Refusal::CommonCoin);
        false
    }

    fn read_clock(&mut self, mut reading: ClockReading) -> Option<Instant> {
        reading.is_after_send |= self.has_sent;
        reading.is_after_output |= self.has_output;
        self.readings += 1;
        Some(self.recorder.borrow_mut().read_clock(reading))
    }

    fn ticks_until(&mut self, deadline: Instant) -> Option<u64> {
        // A deadline that has passed would keep time from passing, so it becomes the present.
        let deadline = slot_of(deadline);
        let is_long_ago = deadline.variable == 0;
        if is_long_ago || self.decide(Decision::IsBefore(END_SLOT, deadline)) == 0 {
            return Some(0);
        }
        self.deadlines.push(deadline);
        Some(FIRST_DEADLINE + self.deadlines.len() as u64 - 1)
    }

    fn start_timer(&mut self, ticks: u64, start: TimerStart) -> u64 {
        let index = ticks.checked_sub(FIRST_DEADLINE);
        let instant = index.and_then(|index| self.deadlines.get(index as usize));
        let deadline = instant.map_or(Deadline::After(ticks), |at| Deadline::At(*at));

        let readings = start.readings.map_or(self.readings, |count| self.earlier_readings + count);
        let order = Order {
            readings: readings.min(self.readings),
            follows_effect: self.has_sent || self.has_output || start.outputs > 0,
            precedes_send: false,
            rank: (self.timers.len() - self.starts.len(), start.rank),
        };
        self.starts.push(start);
        self.timers.push((deadline, order));
        self.timers.len() as u64 - 1
    }
}

/// A step in progress, which has one handler for its event and one for each message to itself.
struct Running {
    who: Process,
    state: Option<AnyProtocol>,
    stable: AnyStable,
    sends: Vec<(Process, AnyMessage)>,
    own_messages: VecDeque<AnyMessage>,
    own_left: usize,
    timers: Vec<TimerCommand<AnyData>>,
    observed: Observed,
    may_crash: bool,
    /// The number of handlers that have stored or sent something.
    handlers_done: u32,
    crash: Option<MidStepCrash>,
}

impl Code<'_> {
    fn name(&mut self, name: AnyData) -> u32 {
        let name = self.names.insert(name);
        if !name.stamps.is_empty() {
            self.time.refuse(Refusal::InstantInTimer);
        }
        name.index
    }

    fn step(
        &mut self,
        recorder: &SharedRecorder,
        who: Process,
        local: u32,
        trigger: Trigger,
    ) -> Outcome {
        let model = &self.instance.plan_generator.model;
        let mut slots = END_SLOT.variable as u16;
        let (state, stable) = self.locals.get(local, &mut slots);
        let mut running = Running {
            who,
            state,
            stable,
            sends: Vec::new(),
            own_messages: VecDeque::new(),
            own_left: model.own_messages_max(),
            timers: Vec::new(),
            observed: Observed::default(),
            may_crash: trigger != Trigger::FirstBoot,
            handlers_done: 0,
            crash: None,
        };

        let mut event = match trigger {
            Trigger::FirstBoot | Trigger::Restart => {
                running.observed.is_first_boot = trigger == Trigger::FirstBoot;
                running.observed.has_restarted = trigger == Trigger::Restart;
                Some(HandlerEvent::Boot)
            }
            Trigger::Request(index, has_arrived) => {
                let input = self.names.get(index, &mut slots);
                running.observed.input = (!has_arrived).then(|| input.clone());
                Some(HandlerEvent::Input(input))
            }
            Trigger::Message(from, index) => {
                Some(HandlerEvent::Message(from, self.messages.get(index, &mut slots)))
            }
            Trigger::Timer(index) => Some(HandlerEvent::Timer(self.names.get(index, &mut slots))),
            Trigger::Arrival(index) => {
                running.observed.input = Some(self.names.get(index, &mut slots));
                None
            }
            Trigger::Crash => {
                running.state = None;
                None
            }
        };

        let time = Rc::clone(&self.time);
        let mut environment = Environment {
            recorder,
            time: &time,
            deadlines: Vec::new(),
            timers: Vec::new(),
            starts: Vec::new(),
            readings: 0,
            earlier_readings: 0,
            has_sent: false,
            has_output: false,
        };
        let annotations = Annotations::new(false).with_mutation(self.instance.mutation);
        let mut is_printed = false;
        while let Some(next) = event {
            is_printed |= self.handle(&mut running, next, &mut environment, &annotations);
            environment.has_sent = running.sends.iter().any(|(to, _)| *to != who);
            environment.has_output = !running.observed.outputs.is_empty();
            event = running.own_messages.pop_front().map(|own| HandlerEvent::Message(who, own));
        }

        // The message of a failed assertion may show an instant, and nothing follows it.
        if is_printed && !running.observed.outputs.iter().any(AnyProblem::is_panic) {
            time.refuse(Refusal::PrintedInstant);
        }

        let fired_rules = annotations.take_cited();
        let config = &self.instance.config;
        running.observed.has_crashed = running.state.is_none();
        if AnyProtocol::observes_states(config) && !matches!(trigger, Trigger::Arrival(_)) {
            // A lost message would stay in the observations with its instants for ever, so they
            // get no messages, and a predicate that asks for those is refused.
            let step = Step {
                received: None,
                sent: Vec::new(),
                state: running.state.clone(),
                stable: Some(running.stable.clone()),
                rules: fired_rules,
                facts: Vec::new(),
            };
            running.observed.step = Some(step.projected(who, config));
        }
        Outcome { fired_rules, ..self.outcome(running, &environment.timers) }
    }

    /// Runs one handler, which a crash may cut short. Returns true if it has printed an instant.
    fn handle(
        &self,
        running: &mut Running,
        event: HandlerEvent<AnyProtocol>,
        environment: &mut Environment<'_>,
        annotations: &Annotations,
    ) -> bool {
        let (who, recorder) = (running.who, environment.recorder);
        let before = running.stable.clone();
        let mut effects = Effects::default();
        let ((), is_printed) = with_answers(recorder, || {
            let identity = (who, self.instance.group, &self.instance.config);
            let (state, stable) = (&mut running.state, &mut running.stable);
            engine::step(identity, state, event, stable, &mut effects, environment, annotations);
        });

        let mut records = Vec::new();
        let Ok(mut released) = effects.store(|all| {
            records.extend_from_slice(all);
            Ok::<(), std::convert::Infallible>(())
        });
        let outputs_before = Vec::from_iter(released.outputs_before_sends());
        let sends = Vec::from_iter(released.sends());
        let outputs = Vec::from_iter(released.outputs());
        environment.end_handler(who, &sends);
        let receivers =
            ProcessSet::from_iter(sends.iter().map(|(to, _)| *to).filter(|to| *to != who));

        let Some(crash) = running.choose_crash(environment, records.len(), &receivers) else {
            running.timers.extend(released.timers());
            running.observed.outputs.extend(outputs);
            for (to, message) in sends {
                if to == who && running.own_left > 0 {
                    running.own_left -= 1;
                    running.own_messages.push_back(message);
                } else {
                    running.sends.push((to, message));
                }
            }
            return is_printed;
        };

        if let Some(stored) = records.get(..crash.stored as usize) {
            running.stable = before;
            with_answers(recorder, || {
                stored.iter().for_each(|record| running.stable.apply(record))
            });
        } else {
            // An output survives if a later message of its handler does.
            let last = outputs_before.iter().rfind(|(to, _)| crash.reached.contains(*to));
            for (index, output) in outputs.into_iter().enumerate() {
                if last.is_some_and(|(_, count)| index < *count)
                    || AnyProblem::precedes_messages(&output)
                {
                    running.observed.outputs.push(output);
                }
            }
            running.sends.extend(sends.into_iter().filter(|(to, _)| crash.reached.contains(*to)));
        }
        running.state = None;
        running.own_messages.clear();
        running.crash = Some(crash);
        is_printed
    }

    /// Interns the data of a finished step.
    fn outcome(&mut self, running: Running, timers: &[(Deadline, Order)]) -> Outcome {
        let mut outcome = Outcome {
            is_up: running.state.is_some(),
            round: running.state.as_ref().map_or(0, engine::round_of),
            local: self.locals.insert((running.state, running.stable)),
            crash: running.crash,
            ..Outcome::default()
        };

        for (to, message) in running.sends {
            outcome.sends.push((to, self.messages.insert(message)));
        }

        for command in running.timers {
            let (timer, change) = match command {
                TimerCommand::Cancel(timer) => (timer, TimerChange::Cancel),
                TimerCommand::Set(timer, _) if AnyProtocol::as_action(&timer).is_some() => {
                    (timer, TimerChange::Enable)
                }
                TimerCommand::Set(timer, index) => {
                    let (deadline, order) = timers[index as usize];
                    (timer, TimerChange::Set(deadline, order))
                }
            };
            outcome.timers.push((self.name(timer), change));
        }

        if running.observed != Observed::default() {
            outcome.observed = Some(self.observed.insert(running.observed));
        }
        outcome
    }

    fn judge(&mut self, recorder: &SharedRecorder, call: &MonitorCall, judged: u64) -> Judgment {
        let (observations, who, observed, down) = call;
        let mut slots = 0;
        let (before, last_time) = self.observations.get(*observations, &mut slots);
        let observed = self.observed.get(*observed, &mut slots);

        // Each step has a later logical time than the last. Counting all steps would make every
        // state new, so a step counts only if the observations store its time. The first
        // boots have time 0, unless a pause has put one behind another step.
        let (mut observations, mut is_printed) =
            with_answers(recorder, || observed.added_to(&before, *who, last_time));
        let mut time = last_time;
        let is_at_start = observed.is_first_boot && last_time == 0;
        if !is_at_start {
            let (later, _) = with_answers(recorder, || observed.added_to(&before, *who, time + 1));
            if later != observations {
                (observations, time) = (later, time + 1);
            }
        }

        let mut violated = 0;
        if let Some(down) = down {
            let end = RunEnd {
                group: self.instance.group,
                faulty: down.clone(),
                byzantine: ProcessSet::new(),
                complete: false,
                terminal: false,
                deadline: u64::MAX,
                gst: 0,
                end_time: time,
                lost: None,
            };
            for (index, requirement) in self.instance.requirements.iter().enumerate() {
                if judged >> index & 1 == 1 {
                    let (result, has_printed) =
                        with_answers(recorder, || requirement.check(&observations, &end));
                    violated |= u64::from(result.is_err()) << index;
                    is_printed |= has_printed;
                }
            }
        }

        // The text of a violation shows the state.
        if is_printed && violated == 0 {
            self.time.refuse(Refusal::PrintedInstant);
        }
        Judgment { observations: self.observations.insert((observations, time)), violated }
    }
}

impl Running {
    /// Decides whether a crash cuts a handler short that has so many records and these receivers.
    fn choose_crash(
        &mut self,
        environment: &Environment<'_>,
        records: usize,
        receivers: &ProcessSet,
    ) -> Option<MidStepCrash> {
        if !self.may_crash || records == 0 && receivers.is_empty() {
            return None;
        }
        let steps_before = self.handlers_done;
        self.handlers_done += 1;

        // A crash leaves a proper prefix of the records, or all and any subset of the messages.
        let subsets = 1 << receivers.len().min(RECEIVERS_MAX);
        let way =
            environment.decide(Decision::Crash(1 + records as u32 + subsets)).checked_sub(1)?;
        let Some(subset) = way.checked_sub(records as u32) else {
            return Some(MidStepCrash { steps_before, stored: way, reached: ProcessSet::new() });
        };
        let reached = receivers.iter().zip(0..).filter(|(_, bit)| subset >> bit & 1 == 1);
        Some(MidStepCrash {
            steps_before,
            stored: u32::MAX,
            reached: reached.map(|(to, _)| to).collect(),
        })
    }
}

impl Observed {
    fn added_to(&self, before: &AnyObservations, who: Process, at: u64) -> AnyObservations {
        let mut observations = before.clone();
        if self.has_restarted {
            observations.restarted(who, at);
        }
        if let Some(input) = &self.input {
            observations.observe(who, at, Observation::Input(input));
        }
        for output in &self.outputs {
            observations.observe(who, at, Observation::Output(output));
        }
        if self.has_crashed {
            observations.crashed(who, at);
        }
        if let Some(step) = &self.step {
            observations.stepped(who, step);
        }
        observations
    }
}
