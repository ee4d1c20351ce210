//! What came of a run.

use quorate_kernel::{End, Group, Problem, Process, ProcessSet, Protocol};
use quorate_trace::Event;

use crate::monitor::{Monitor, Suffix};

/// What came of a run, but for its ledger and its record.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// How it ended.
    pub end: End,
    /// True if it ended because nothing was left to happen, or all that was owed had come.
    pub quiet: bool,
    /// True if it was cut off by a limit on events, time or memory.
    pub cut: bool,
    /// True if its last event exceeded the bounds of its arena.
    pub exceeded: bool,
    /// The number of messages that went between different processes.
    pub messages: u64,
    /// The number of bits that these took; counted only if a record was kept.
    pub bits: u64,
    /// The number of them that were lost.
    pub lost: u64,
    /// The number of events that there were.
    pub events: u64,
    /// The number of crashes, and how many restarts.
    pub crashes: u32,
    /// The number of crashed processes that came back.
    pub restarts: u32,
    /// The number of words of traitors were not the truth.
    pub lies: u32,
    /// How often a process found an assumption of the model broken.
    pub broken: u32,
    /// The rules that fired: bit k stands for rule k.
    pub cited: u64,
    /// The processes that a flipped bit hit.
    pub hit: ProcessSet,
    /// Which upset met a process after which of its rules; `u8::MAX` before the first.
    pub met: Vec<(&'static str, u8)>,
    /// The round in which the last process that counts had its first output.
    pub rounds: Option<u32>,
    /// The time of the last output at a process that counts, in ticks, if each had one.
    pub done_at: Option<u64>,
    /// A fingerprint of the run, if it was audited.
    pub digest: Option<u64>,
    /// True if a disk that was not hit gave back something else than the process had.
    pub replays_differ: bool,
    first: Vec<Option<(u64, u32)>>,
    last: Vec<u64>,
}

impl Outcome {
    pub(crate) fn new(group: Group) -> Self {
        Self {
            end: End {
                group,
                faulty: ProcessSet::new(),
                liars: ProcessSet::new(),
                settled: false,
                deadline: u64::MAX,
                calm_from: 0,
                over_at: 0,
                lost: Some(false),
            },
            quiet: false,
            cut: false,
            exceeded: false,
            messages: 0,
            bits: 0,
            lost: 0,
            events: 0,
            crashes: 0,
            restarts: 0,
            lies: 0,
            broken: 0,
            cited: 0,
            hit: ProcessSet::new(),
            met: Vec::new(),
            rounds: None,
            done_at: None,
            digest: None,
            replays_differ: false,
            first: vec![None; group.size()],
            last: vec![0; group.size()],
        }
    }

    pub(crate) fn output(&mut self, who: Process, now: u64, round: u32) {
        self.first[who.index()].get_or_insert((now, round));
        self.last[who.index()] = now;
    }

    /// Works out when all who count were done.
    pub(crate) fn conclude(&mut self, counts: impl Fn(Process) -> bool) {
        let who = |at: usize| Process(at as u16);
        let all = self.first.iter().enumerate().filter(|(at, _)| counts(who(*at)));
        let firsts: Option<Vec<(u64, u32)>> = all.map(|(_, first)| *first).collect();
        self.rounds = firsts.as_ref().and_then(|all| all.iter().map(|(_, r)| *r).max());
        let lasts = self.last.iter().enumerate().filter(|(at, _)| counts(who(*at)));
        self.done_at = firsts.filter(|all| !all.is_empty()).and(lasts.map(|(_, at)| *at).max());
    }
}

/// A run that was made.
#[derive(Debug)]
pub struct Ran<P: Protocol> {
    /// The result.
    pub outcome: Outcome,
    /// The ledger of the problem.
    pub ledger: <P::Problem as Problem>::Ledger,
    /// The events, if a record was asked for and the run was short enough.
    pub events: Option<Vec<Event>>,
    pub(crate) monitors: Vec<Monitor>,
    /// The part that stands for an infinite run, if there is one.
    pub(crate) suffix: Option<Suffix>,
}

/// The moments of a run before something was handed out, and what was.
#[derive(Debug)]
pub(crate) struct Moments<P: Problem> {
    pub(crate) ledgers: Vec<P::Ledger>,
    pub(crate) outputs: Vec<P::Output>,
}

impl<P: Problem> Moments<P> {
    /// So many moments are kept at most.
    pub(crate) const MAX: usize = 60;
}

impl<P: Problem> Default for Moments<P> {
    fn default() -> Self {
        Self { ledgers: Vec::new(), outputs: Vec::new() }
    }
}
