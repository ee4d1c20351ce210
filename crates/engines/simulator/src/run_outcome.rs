//! The results of a simulated run.

use quorate_kernel::{Group, Problem, Process, ProcessSet, Protocol, RunEnd};
use quorate_trace::Event;

use crate::liveness_monitor::{InfiniteSuffix, LivenessMonitor};

/// The summary of a simulated run: how it ended, its counters and its coverage.
#[derive(Clone, Debug)]
pub struct RunOutcome {
    /// The faulty processes, GST, end time and other facts about the run that requirement checks
    /// need.
    pub end: RunEnd,
    /// Whether the run ended because no event was left or all liveness obligations were met.
    pub quiescent: bool,
    /// Whether the run was truncated by a limit on events, wall-clock time or memory, or by its
    /// `RunBounds`.
    pub truncated: bool,
    /// Whether the run's last event exceeded a configured bound on timeouts, faults or rounds.
    pub exceeded: bool,
    /// The number of messages that went between different processes.
    pub messages: u64,
    /// The total size in bits of the messages between different processes; counted only if a trace
    /// was recorded.
    pub bits: u64,
    /// The number of messages that were lost in the run.
    pub lost: u64,
    /// The number of simulated events.
    pub events: u64,
    /// The number of process crashes in the run.
    pub crashes: u32,
    /// The number of process restarts in the run.
    pub restarts: u32,
    /// The number of times that a Byzantine process changed, withheld or added a message.
    pub lies: u32,
    /// The number of times that a process reported a violated model assumption.
    pub broken_assumptions: u32,
    /// The bit set of the protocol's pseudocode rules that fired in the run: bit k stands for rule
    /// k.
    pub cited: u64,
    /// Whether the run stands for an infinite one that never takes a strongly fair action, although
    /// that is enabled again and again. It is then only a prefix.
    pub is_unfair: bool,
    /// The processes in whose state, disk or sent messages a bit flipped.
    pub hit: ProcessSet,

    /// The highest round in which a correct process produced its first output, if each produced
    /// one.
    pub rounds: Option<u32>,
    /// The time in ticks of the last output of a correct process, if each produced one.
    pub done_at: Option<u64>,
    /// A fingerprint of the whole run, if one was requested for the determinism check.
    pub digest: Option<u64>,
    /// Whether replaying an undamaged disk gave a different state from the one that the process
    /// had.
    pub disk_replay_differs: bool,
    /// Whether a timer fired before a shorter one that its process had set earlier. Like the next
    /// field, it is known only if a trace was recorded.
    pub misorders_timers: bool,
    /// Whether a timer or a message did not keep to its duration while the network was timely.
    pub is_untimely: bool,
    first: Vec<Option<(u64, u32)>>,
    last: Vec<u64>,
}

impl RunOutcome {
    /// Returns the summary of a run in which nothing has happened yet.
    pub fn new(group: Group) -> Self {
        Self {
            end: RunEnd {
                group,
                faulty: ProcessSet::new(),
                byzantine: ProcessSet::new(),
                complete: false,
                terminal: false,
                deadline: u64::MAX,
                gst: 0,
                end_time: 0,
                lost: Some(false),
            },
            quiescent: false,
            truncated: false,
            exceeded: false,
            messages: 0,
            bits: 0,
            lost: 0,
            events: 0,
            crashes: 0,
            restarts: 0,
            lies: 0,
            broken_assumptions: 0,
            cited: 0,
            is_unfair: false,
            hit: ProcessSet::new(),

            rounds: None,
            done_at: None,
            digest: None,
            disk_replay_differs: false,
            misorders_timers: false,
            is_untimely: false,
            first: vec![None; group.size()],
            last: vec![0; group.size()],
        }
    }

    /// Notes an output of `who` at time `now`, in its round `round`.
    pub fn output(&mut self, who: Process, now: u64, round: u32) {
        self.first[who.index()].get_or_insert((now, round));
        self.last[who.index()] = now;
    }

    /// Computes the run's decision round and the time of its last output, over the processes
    /// selected by `is_relevant`.
    pub fn conclude(&mut self, is_relevant: impl Fn(Process) -> bool) {
        let who = |at: usize| Process(at as u16);
        let all = self.first.iter().enumerate().filter(|(at, _)| is_relevant(who(*at)));
        let firsts: Option<Vec<(u64, u32)>> = all.map(|(_, first)| *first).collect();
        self.rounds = firsts.as_ref().and_then(|all| all.iter().map(|(_, r)| *r).max());
        let lasts = self.last.iter().enumerate().filter(|(at, _)| is_relevant(who(*at)));
        self.done_at = firsts.filter(|all| !all.is_empty()).and(lasts.map(|(_, at)| *at).max());
    }
}

/// A finished simulated run: its summary, its recorded inputs and outputs, and its optional trace.
#[derive(Debug)]
pub struct SimulatedRun<P: Protocol> {
    /// The summary of the run: how it ended, and its counts of messages, events and faults.
    pub outcome: RunOutcome,
    /// The recorded inputs and outputs of the run, on which requirements are checked.
    pub observations: <P::Problem as Problem>::Observations,
    /// The trace events, if recording was requested and the run was short enough.
    pub events: Option<Vec<Event>>,
    pub(crate) monitors: Vec<LivenessMonitor>,
    /// The final part of the run that represents an infinite run, if any.
    pub(crate) suffix: Option<InfiniteSuffix>,
}

impl<P: Protocol> SimulatedRun<P> {
    /// Returns a run that took place outside the simulator, for checking its requirements.
    pub fn observed(
        outcome: RunOutcome,
        observations: <P::Problem as Problem>::Observations,
    ) -> Self {
        Self { outcome, observations, events: None, monitors: Vec::new(), suffix: None }
    }
}

/// A run's recorded history just before each of its first outputs (at most `MAX`), and those
/// outputs, for detecting requirements that hold only vacuously.
#[derive(Debug)]
pub(crate) struct VacuitySamples<P: Problem> {
    pub(crate) observations: Vec<P::Observations>,
    pub(crate) outputs: Vec<P::Output>,
}

impl<P: Problem> VacuitySamples<P> {
    /// The maximum number of points of one run that are sampled to detect vacuous requirements.
    pub(crate) const MAX: usize = 60;
}

impl<P: Problem> Default for VacuitySamples<P> {
    fn default() -> Self {
        Self { observations: Vec::new(), outputs: Vec::new() }
    }
}
