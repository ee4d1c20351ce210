//! Local transitions and the other interned values of the transition system.

use quorate_kernel::{Footprint, Process};

/// The flag bit of an in-flight message that need not be delivered.
pub(crate) const LOSABLE: u32 = 1 << 31;

/// A fault that can happen to a process.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ProcessFault {
    Crash,
    /// A crash from which the process never restarts, because the bound on restarts is used up.
    PermanentCrash,
    Restart,
    Flip,
}

/// The process at which an event occurs (`to`) and, for a message, its sender (`from`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct EventEndpoints {
    pub(crate) from: u16,
    pub(crate) to: u16,
}

impl EventEndpoints {
    /// Returns the key by which the messages on FIFO links are sorted in an encoded state.
    #[inline]
    pub(crate) fn link(self) -> u32 {
        u32::from(self.from) << 16 | u32::from(self.to)
    }
}

/// The result of one process handling an event in a local state: its next state, sent messages and
/// outputs.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct LocalTransition {
    pub(crate) local_state: u32,
    /// The messages that the transition sends, as the ids of their delivery events.
    pub(crate) sends: Box<[u32]>,
    /// The interned id of the list of inputs, outputs and faults that this transition adds to the
    /// run's history; 0 if there are none.
    pub(crate) entry: u32,
    /// The common-coin outcomes that this transition requires, as (toss number, outcome).
    pub(crate) tosses: Box<[(u64, bool)]>,
    /// The bit set of the protocol rules that fired in this transition.
    pub(crate) fired_rules: u64,
    /// True if the process crashed in this step.
    pub(crate) crashed: bool,
    /// True if only the process's volatile state changed: no sends, writes, outputs or timer
    /// changes.
    pub(crate) silent: bool,
    /// The nondeterministic choices (random draws, flipped bits, crash point) needed to replay
    /// exactly this transition.
    pub(crate) details: Box<TransitionChoices>,
}

/// The nondeterministic choices made in a local transition.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct TransitionChoices {
    /// The results of the process's local random choices in this transition, in order.
    pub(crate) choices: Vec<u32>,
    /// The probability of the local random choices as (numerator, denominator), excluding common
    /// coins; (0, 0) if unknown.
    pub(crate) probability: (u64, u64),
    /// If the adversary picks some result, all choices and tosses that have several options, in
    /// order: the result, and whether it is random. Otherwise it is empty.
    pub(crate) draws: Box<[(u32, bool)]>,
    /// The positions of the bits that flip in this transition, with the index of the record if they
    /// are on a disk.
    pub(crate) bits: Option<(Option<u32>, Vec<u32>)>,
    /// The point at which a crash interrupted the step.
    pub(crate) crash_point: Option<CrashPoint>,
    /// The number of trailing records that the disk lost in the crash.
    pub(crate) lost_records: u32,
    /// The timers that the transition set, in order, as the ids of their timeout events.
    pub(crate) timers_set: Vec<u32>,
    /// Whether a completed step stored records, even if they changed nothing in the end.
    pub(crate) has_records: bool,
    /// Whether a completed step has outputs, which a crash within the step could lose.
    pub(crate) has_outputs: bool,
    /// The footprint of the whole step, if the search asks for that.
    pub(crate) footprint: Footprint,
    /// Why a fair action has done nothing in this step, if it could have done something.
    pub(crate) idleness: Option<Idleness>,
}

/// The kind of choice that has left a step without any effect.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Idleness {
    ByChance,
    ByAdversary,
}

/// The point at which a crash interrupts a step. A step consists of one handler plus one for each
/// self-addressed message.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct CrashPoint {
    /// The number of handlers of the step that completed before the crash and stored or sent
    /// anything.
    pub(crate) handlers_done: u32,
    /// The number of disk records that the interrupted handler stored before the crash.
    pub(crate) stored: u32,
    /// The bit set of processes that the interrupted handler's messages reached.
    pub(crate) reached: u64,
}

impl TransitionChoices {
    /// Returns the number of bits that flip in this transition.
    pub(crate) fn flips(&self) -> u8 {
        self.bits.as_ref().map_or(0, |(_, bits)| bits.len() as u8)
    }
}

impl LocalTransition {
    /// Returns true if the transition leaves this local state unchanged, and neither sends nor
    /// records anything.
    #[inline]
    pub(crate) fn is_no_op(&self, local_state: u32) -> bool {
        self.local_state == local_state && self.sends.is_empty() && self.entry == 0
    }
}

/// The kind of an interned value that symmetry permutations act on.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum InternedKind {
    LocalState,
    Event,
    Observations,
}

/// The images of an interned value under each symmetry generator, and the role of each process in
/// it up to permutation.
#[derive(Clone, Debug)]
pub(crate) struct SymmetryImages {
    pub(crate) kind: InternedKind,
    pub(crate) id: u32,
    pub(crate) images: Box<[u32]>,
    pub(crate) roles: Box<[u32]>,
}

/// A local state or a message, with the numbers of its calls taken out.
#[derive(Clone, Debug)]
pub(crate) struct CallShape {
    /// An id that is equal for two values if they differ at most in those numbers.
    pub(crate) shape: u32,
    /// The caller and the number of each call, in the order of their first occurrence.
    pub(crate) calls: Box<[(Process, u64)]>,
}

/// The facts about a run that requirement monitors need besides its inputs and outputs: who is down
/// or Byzantine, whether it is complete, and whether a message was lost.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct RunStatus {
    /// The bit set of the processes that are down.
    pub(crate) down: u64,
    /// The bit set of the Byzantine processes.
    pub(crate) traitors: u64,
    /// True if the run is complete, so that all liveness obligations are due.
    pub(crate) complete: bool,
    /// True if not even an action can be taken, and the timers that still run change nothing.
    pub(crate) terminal: bool,
    /// Non-zero if a message between correct processes was lost.
    pub(crate) lost: u32,
}

/// The pairs of a history's id and a status on which a search has checked the requirements.
pub(crate) type CheckedHistories = rustc_hash::FxHashSet<(u32, RunStatus)>;

/// The processes whose obligation under one liveness requirement is pending, and those whose
/// obligation is met, during one step.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct LivenessStatus {
    /// The bit set of processes with a pending obligation at some point of the step.
    pub(crate) waiting: u64,
    /// The bit set of processes whose obligation is met at some point of the step.
    pub(crate) served: u64,
}

/// An initial global state, with the index of its initial configuration.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct InitialState {
    pub(crate) initial_config: usize,
    pub(crate) words: Vec<u32>,
}

/// A placeholder for an id that has not been computed yet.
pub(crate) const UNKNOWN: u32 = u32::MAX;
