//! A minimal deterministic simulator for any protocol, with one event queue and one seed.
//!
//! Messages may be delayed, lost, duplicated and reordered. A process may crash at any point of a
//! step and restart from its disk.

use std::collections::BTreeMap;

use quorate_kernel::{
    Annotations, Effects, Group, InputOf, Observation, Observations, OutputOf, Problem, Process,
    ProcessSet, Protocol, Randomness, RecordOf, RunEnd, Stable, TimerCommand, engine,
};

/// The SplitMix64 pseudo-random number generator, with its state.
#[derive(Clone)]
pub(crate) struct SplitMix64(pub(crate) u64);

impl SplitMix64 {
    pub(crate) fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// Returns a pseudo-random number below `bound`.
    pub(crate) fn below(&mut self, bound: u64) -> u64 {
        self.next() % bound
    }

    /// Returns true with probability `chance` / 1000.
    fn permille(&mut self, chance: u64) -> bool {
        self.below(1000) < chance
    }
}

impl Randomness for SplitMix64 {
    fn choose(&mut self, options: u32) -> u32 {
        self.below(u64::from(options)) as u32
    }

    fn common_coin(&mut self, toss: u64) -> bool {
        Self(toss).next() & 1 == 1
    }
}

/// The message delays and fault rates of a run, and the time at which faults stop.
#[derive(Clone)]
pub(crate) struct SimulatedFaultRates {
    /// The minimum and maximum message delay, inclusive.
    pub(crate) delay_ticks: (u64, u64),
    /// How often a message is lost, in thousandths.
    pub(crate) loss: u64,
    /// How often a message arrives twice, in thousandths.
    pub(crate) duplication: u64,
    /// How often a step ends in a crash, in thousandths.
    pub(crate) crash: u64,
    /// How long a crashed process stays down before it restarts, in ticks.
    pub(crate) down_ticks: u64,
    /// The time from which no message is lost or duplicated and no process crashes.
    pub(crate) gst: u64,
    /// True if a disk still has its records after a crash.
    pub(crate) durable_disks: bool,
}

impl SimulatedFaultRates {
    /// Returns the settings under which nothing fails and every message takes exactly one tick.
    pub(crate) fn fault_free() -> Self {
        Self {
            delay_ticks: (1, 1),
            loss: 0,
            duplication: 0,
            crash: 0,
            down_ticks: 0,
            gst: 0,
            durable_disks: true,
        }
    }
}

/// Where in a step a process crashes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum CrashPoint {
    /// The process crashes before its handler runs.
    BeforeHandler,
    /// The process crashes after its handler has run, but before any record is written to disk.
    BeforeStore,
    /// The process crashes while it writes the step's records, so that only a prefix of them
    /// reaches the disk.
    WithinStore,
    /// The process crashes after the step's records are on disk, but before any message is sent.
    AfterStore,
    /// The process crashes after sending only a prefix of the step's messages.
    WithinSends,
}

const CRASH_POINTS: [CrashPoint; 5] = [
    CrashPoint::BeforeHandler,
    CrashPoint::BeforeStore,
    CrashPoint::WithinStore,
    CrashPoint::AfterStore,
    CrashPoint::WithinSends,
];

/// An event at a process. Within a tick, events run in variant order, so that a zero-length timer
/// fires after all other events of that instant.
enum SimulatedEvent<P: Protocol> {
    Boot,
    Input(InputOf<P>),
    Message { from: Process, message: P::Message },
    Timer { timer: P::Timer, generation: u64 },
}

impl<P: Protocol> SimulatedEvent<P> {
    fn class(&self) -> u8 {
        match self {
            Self::Boot => 0,
            Self::Input(_) => 1,
            Self::Message { .. } => 2,
            Self::Timer { .. } => 3,
        }
    }
}

/// The volatile state of a process that is up.
struct RunningProcess<P: Protocol> {
    state: P,
    stable: P::Stable,
    timers: BTreeMap<P::Timer, u64>,
}

/// The queue order of an event: time, event kind, and a random tie-breaker.
type QueueKey = (u64, u8, u64);

/// An event with its target process and that process's incarnation.
type ScheduledEvent<P> = (Process, u64, SimulatedEvent<P>);

/// The messages, timer commands and outputs of a step, released once its records are on disk.
struct StepEffects<P: Protocol> {
    sends: Vec<(Process, P::Message)>,
    timers: Vec<TimerCommand<P::Timer>>,
    outputs: Vec<OutputOf<P>>,
}

/// One member of the group: its disk and, unless it has crashed, its running process.
struct SimulatedNode<P: Protocol> {
    up: Option<RunningProcess<P>>,
    disk: Vec<RecordOf<P>>,
    input: Option<InputOf<P>>,
    /// The number of crashes so far. Local events of an earlier incarnation are dropped.
    incarnation: u64,
}

/// A seeded simulation of a group of processes, with its event queue and the inputs and outputs
/// recorded so far.
pub(crate) struct TestSimulator<'c, P: Protocol> {
    group: Group,
    config: &'c P::Config,
    link_model: SimulatedFaultRates,
    random: SplitMix64,
    annotations: Annotations,
    effects: Effects<P>,
    nodes: Vec<SimulatedNode<P>>,
    queue: BTreeMap<QueueKey, ScheduledEvent<P>>,
    timer_generation: u64,
    /// The current simulated time, in ticks.
    pub(crate) now: u64,
    /// The number of messages sent between different processes.
    pub(crate) sent: u64,
    /// Every message sent, in order, with its sender.
    pub(crate) wire: Vec<(Process, P::Message)>,
    /// Every record that was ever durable, even if a lossy disk later lost it.
    pub(crate) stored: Vec<(Process, RecordOf<P>)>,
    /// Every output of the run in order, with its process and time.
    pub(crate) outputs: Vec<(Process, u64, OutputOf<P>)>,
    /// The number of crashes that the simulator has injected so far.
    pub(crate) crashes: u64,
    /// The protocol rules that have fired in the run: bit k stands for rule k.
    pub(crate) cited: u64,
    observations: <P::Problem as Problem>::Observations,
}

impl<'c, P: Protocol> TestSimulator<'c, P> {
    /// Creates a simulation of a group whose processes all boot at time 0.
    pub(crate) fn new(
        group: Group,
        config: &'c P::Config,
        link_model: SimulatedFaultRates,
        seed: u64,
    ) -> Self {
        let node = || SimulatedNode { up: None, disk: Vec::new(), input: None, incarnation: 0 };
        let mut driver = Self {
            group,
            config,
            link_model,
            random: SplitMix64(seed),
            annotations: Annotations::new(false),
            effects: Effects::default(),
            nodes: group.processes().map(|_| node()).collect(),
            queue: BTreeMap::new(),
            timer_generation: 0,
            now: 0,
            sent: 0,
            wire: Vec::new(),
            stored: Vec::new(),
            outputs: Vec::new(),
            crashes: 0,
            cited: 0,
            observations: Observations::open(group),
        };
        for p in group.processes() {
            driver.schedule(0, p, SimulatedEvent::Boot);
        }
        driver
    }

    /// Gives `input` to `who` at time `at`, and again after every reboot, as a client would.
    pub(crate) fn input(&mut self, at: u64, who: Process, input: InputOf<P>) {
        self.observations.observe(who, at, Observation::Input(&input));
        self.nodes[who.index()].input = Some(input.clone());
        self.schedule(at, who, SimulatedEvent::Input(input));
    }

    /// Delivers a message from outside the driver at time `at`.
    pub(crate) fn inject(&mut self, at: u64, from: Process, to: Process, message: P::Message) {
        self.schedule(at, to, SimulatedEvent::Message { from, message });
    }

    /// Crashes a process without a restart.
    pub(crate) fn crash_permanently(&mut self, who: Process) {
        self.nodes[who.index()].up = None;
        self.nodes[who.index()].incarnation += 1;
    }

    /// The state of a process that is up.
    pub(crate) fn state(&self, who: Process) -> Option<&P> {
        self.nodes[who.index()].up.as_ref().map(|up| &up.state)
    }

    /// Returns true if every process has produced an output.
    pub(crate) fn all_have_output(&self) -> bool {
        self.group.processes().all(|p| self.outputs.iter().any(|(who, ..)| *who == p))
    }

    /// Processes simulated events until time `until` has passed, the queue is empty, or `done`
    /// returns true.
    pub(crate) fn run(&mut self, until: u64, done: impl Fn(&Self) -> bool) {
        while !done(self) {
            let Some(entry) = self.queue.first_entry() else { return };
            if entry.key().0 > until {
                return;
            }
            let ((at, ..), (who, incarnation, event)) = entry.remove_entry();
            self.now = at;
            self.dispatch(who, incarnation, event);
        }
    }

    /// Returns the names of the violated requirements. All processes count as correct, since every
    /// process that crashes at random restarts. This is wrong after `crash_permanently`.
    pub(crate) fn violated(&self, complete: bool) -> Vec<&'static str> {
        let end = RunEnd {
            group: self.group,
            faulty: ProcessSet::new(),
            byzantine: ProcessSet::new(),
            complete,
            deadline: u64::MAX,
            gst: 0,
            end_time: self.now,
            lost: Some(false),
        };
        let requirements = P::Problem::requirements().iter();
        let violated =
            requirements.filter(|requirement| requirement.check(&self.observations, &end).is_err());
        violated.map(|requirement| requirement.name).collect()
    }

    fn schedule(&mut self, at: u64, who: Process, event: SimulatedEvent<P>) {
        let incarnation = self.nodes[who.index()].incarnation;
        let shuffle = self.random.next();
        self.queue.insert((at, event.class(), shuffle), (who, incarnation, event));
    }

    fn dispatch(&mut self, who: Process, incarnation: u64, event: SimulatedEvent<P>) {
        // A message from another process stays in flight across the receiver's restarts.
        let on_wire = matches!(event, SimulatedEvent::Message { from, .. } if from != who);
        let node = &mut self.nodes[who.index()];
        if !on_wire && incarnation != node.incarnation {
            return;
        }
        match &event {
            SimulatedEvent::Boot => {
                let mut stable = P::Stable::default();
                node.disk.iter().for_each(|record| stable.apply(record));
                self.boot(who, stable);
            }
            SimulatedEvent::Timer { timer, generation } => {
                let Some(up) = &mut node.up else { return };
                if up.timers.get(timer) == Some(generation) {
                    up.timers.remove(timer);
                    self.step(who, event);
                }
            }
            SimulatedEvent::Input(_) | SimulatedEvent::Message { .. } if node.up.is_some() => {
                self.step(who, event)
            }
            SimulatedEvent::Input(_) | SimulatedEvent::Message { .. } => {}
        }
    }

    fn boot(&mut self, who: Process, mut stable: P::Stable) {
        let Self { group, config, effects, random, annotations, .. } = self;
        let me = (who, *group, *config);
        let state = P::start(&mut engine::context(me, &mut stable, effects, random, annotations));
        self.nodes[who.index()].up =
            Some(RunningProcess { state, stable, timers: BTreeMap::new() });
        self.finish(who, None);
        if let Some(input) = self.nodes[who.index()].input.clone().filter(|_| self.now > 0) {
            self.schedule(self.now, who, SimulatedEvent::Input(input));
        }
    }

    fn step(&mut self, who: Process, event: SimulatedEvent<P>) {
        let crash = self.draw_crash();
        if crash == Some(CrashPoint::BeforeHandler) {
            return self.crash(who);
        }
        let Self { group, config, effects, random, annotations, nodes, .. } = self;
        let Some(RunningProcess { state, stable, .. }) = &mut nodes[who.index()].up else { return };
        let mut cx = engine::context((who, *group, *config), stable, effects, random, annotations);
        match event {
            SimulatedEvent::Boot => unreachable!("a boot is not a step of a process that is up"),
            SimulatedEvent::Input(input) => state.on_input(input, &mut cx),
            SimulatedEvent::Message { from, message } => state.on_message(from, message, &mut cx),
            SimulatedEvent::Timer { timer, .. } => state.on_timer(timer, &mut cx),
        }
        self.finish(who, crash);
    }

    fn draw_crash(&mut self) -> Option<CrashPoint> {
        if self.now >= self.link_model.gst || !self.random.permille(self.link_model.crash) {
            return None;
        }
        let at = self.random.below(CRASH_POINTS.len() as u64) as usize;
        Some(CRASH_POINTS[at])
    }

    /// Stores the step's records and then performs its other effects, crashing at `crash` if it is
    /// set.
    fn finish(&mut self, who: Process, crash: Option<CrashPoint>) {
        self.cited |= self.annotations.take_cited();
        let Some(rest) = self.store(who, crash) else { return self.crash(who) };
        let kept = match crash {
            Some(_) => self.random.below(rest.sends.len() as u64 + 1) as usize,
            None => rest.sends.len(),
        };
        for (to, message) in rest.sends.into_iter().take(kept) {
            self.transmit(who, to, message);
        }
        if crash.is_some() {
            return self.crash(who);
        }
        rest.timers.into_iter().for_each(|command| self.apply_timer_command(who, command));
        for output in rest.outputs {
            self.observations.observe(who, self.now, Observation::Output(&output));
            self.outputs.push((who, self.now, output));
        }
        self.assert_disk_matches_state(who);
    }

    /// Writes the step's records and returns the released effects, or `None` if the process crashes
    /// first.
    fn store(&mut self, who: Process, crash: Option<CrashPoint>) -> Option<StepEffects<P>> {
        if crash == Some(CrashPoint::BeforeStore) {
            return None;
        }
        let Self { effects, nodes, random, stored, .. } = self;
        let write = |records: &[RecordOf<P>]| {
            let torn = crash == Some(CrashPoint::WithinStore);
            let most = records.len();
            let kept = if torn { random.below(most as u64 + 1) as usize } else { most };
            for record in &records[..kept] {
                nodes[who.index()].disk.push(record.clone());
                stored.push((who, record.clone()));
            }
            if torn { Err(()) } else { Ok(()) }
        };
        let mut released = effects.store(write).ok()?;
        if crash == Some(CrashPoint::AfterStore) {
            return None;
        }
        let sends = released.sends().collect();
        let timers = released.timers().collect();
        Some(StepEffects { sends, timers, outputs: released.outputs().collect() })
    }

    /// Asserts that replaying the disk's records reproduces the process's stable state.
    fn assert_disk_matches_state(&self, who: Process) {
        let node = &self.nodes[who.index()];
        let Some(up) = &node.up else { return };
        let mut replayed = P::Stable::default();
        node.disk.iter().for_each(|record| replayed.apply(record));
        assert_eq!(replayed, up.stable, "{who} does not work with what it stored");
    }

    fn apply_timer_command(&mut self, who: Process, command: TimerCommand<P::Timer>) {
        let Some(up) = &mut self.nodes[who.index()].up else { return };
        match command {
            TimerCommand::Cancel(timer) => {
                up.timers.remove(&timer);
            }
            TimerCommand::Set(timer, ticks) => {
                self.timer_generation += 1;
                let generation = self.timer_generation;
                up.timers.insert(timer.clone(), generation);
                self.schedule(self.now + ticks, who, SimulatedEvent::Timer { timer, generation });
            }
        }
    }

    fn transmit(&mut self, from: Process, to: Process, message: P::Message) {
        self.wire.push((from, message.clone()));
        if from == to {
            // Messages to self are neither lost nor delayed.
            return self.schedule(self.now, to, SimulatedEvent::Message { from, message });
        }
        self.sent += 1;
        let before_gst = self.now < self.link_model.gst;
        if before_gst && self.random.permille(self.link_model.loss) {
            return;
        }
        let twice = before_gst && self.random.permille(self.link_model.duplication);
        for _ in 0..=u8::from(twice) {
            let (least, most) = self.link_model.delay_ticks;
            let at = self.now + least + self.random.below(most - least + 1);
            self.schedule(at, to, SimulatedEvent::Message { from, message: message.clone() });
        }
    }

    /// Crashes a process, discarding its volatile state, timers and pending effects, and schedules
    /// its restart.
    fn crash(&mut self, who: Process) {
        self.crashes += 1;
        self.effects.clear();
        let node = &mut self.nodes[who.index()];
        node.up = None;
        node.incarnation += 1;
        if !self.link_model.durable_disks {
            node.disk.clear();
        }
        self.schedule(self.now + self.link_model.down_ticks, who, SimulatedEvent::Boot);
    }
}
