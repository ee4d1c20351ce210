//! A run that a search found, in words that any engine understands.

use std::collections::BTreeMap;

use quorate_kernel::Process;
use quorate_simulator::Letter;

/// The time between two steps of a run, in ticks: a millisecond.
pub const STEP_TICKS: u64 = 1_000;

/// A run: what it began with, and its steps in order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Shown {
    /// The number of its beginning in the question's `beginnings`.
    pub beginning: usize,
    /// The first step of each process, when it boots.
    pub boots: Vec<Done>,
    /// The steps, in order.
    pub moves: Vec<Move>,
    /// The deliveries after them that change nothing, if the run may end there.
    pub last: Vec<Move>,
    /// The messages that the search dropped since their receivers ignore them for ever, each with
    /// the number of moves after which that is so.
    pub ignored: BTreeMap<Letter, usize>,
    /// From which move on it goes round for ever, if it does: after the last move comes this one.
    pub circle: Option<usize>,
    /// By how much all rounds, ballots and phases are higher each time.
    pub raised: u32,
}

/// One step.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Move {
    /// At whom.
    pub process: Process,
    /// The event.
    pub what: What,
    /// The reaction of the process.
    pub done: Done,
    /// The place at which a crash ends the step: after so many handlers that store or send
    /// anything, with so many records of the next one stored, and its messages reaching these
    /// processes.
    pub cut: Option<(u32, u32, Vec<Process>)>,
    /// The number of records that the disk forgets in the crash.
    pub forgotten: u32,
    /// The flipped bits, with their record if they are on a disk.
    pub bits: Option<(Option<u32>, Vec<u32>)>,
}

/// The reaction of a process in a step.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Done {
    /// The lots that it draws, in order.
    pub lots: Vec<u32>,
    /// The tosses of the common coin that it asks for.
    pub tosses: Vec<(u64, bool)>,
    /// The number of timers that it sets.
    pub sets: u32,
    /// To whom it sends, in order.
    pub sends: Vec<Process>,
}

/// The event of a step.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum What {
    /// The n-th message from a process, counted from 0, arrives; perhaps once more.
    Deliver {
        /// From whom.
        from: Process,
        /// The number of the message from the sender to this process.
        number: u32,
    },
    /// It is asked something.
    Request {
        /// The number of the request in the run.
        number: u32,
    },
    /// The n-th timer that it set, counted from 0, goes off.
    Timer {
        /// The number of the timer, in the order of setting.
        setting: u32,
    },
    /// A traitor's word arrives.
    Word {
        /// The sender.
        from: Process,
        /// The reading of the vocabulary's odometer, which selects the message.
        reading: Vec<u32>,
    },
    /// It crashes between two steps.
    Crash,
    /// It boots again.
    Restart,
    /// One of its bits flips.
    Flip,
    /// A message to the process is lost: one that the run never delivers.
    Lose,
    /// From here on nothing fails.
    Calm,
}
