//! An engine-independent representation of a run found by the model checker for message-passing
//! protocols.

use std::collections::BTreeMap;

use quorate_kernel::Process;
use quorate_simulator::MessageId;

/// The time between two steps of a run, in ticks: a millisecond.
pub const STEP_TICKS: u64 = 1_000;

/// A finite run or a lasso found by the model checker: an initial configuration and a sequence of
/// steps.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MessagePassingRun {
    /// The index of the run's initial configuration among those that were searched.
    pub initial_config: usize,
    /// The effects of each process's first boot.
    pub boots: Vec<StepEffects>,
    /// The steps of the run, in order.
    pub steps: Vec<RunStep>,
    /// If the run may end after its steps, the deliveries still due, none of which has a visible
    /// effect.
    pub final_deliveries: Vec<RunStep>,
    /// The messages that the search removed as obsolete, each with the number of steps after which
    /// it became obsolete.
    pub ignored: BTreeMap<MessageId, usize>,
    /// For a lasso, the index of the step at which the cycle starts; `None` for a finite run.
    pub cycle_start: Option<usize>,
    /// The increase of all rounds, ballots and phases in each iteration of the cycle.
    pub round_shift: u32,
    /// The time of each step in ticks, if durations count. Otherwise it is empty.
    pub times: Vec<u64>,
}

/// One step of a run: an event at a process, its effects, and any fault during it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RunStep {
    /// The process that takes the step.
    pub process: Process,
    /// The event that triggers the step.
    pub event: RunEvent,
    /// The random choices that the process makes, the timers that it sets and the messages that it
    /// sends in this step.
    pub effects: StepEffects,
    /// The point at which a crash interrupts the step: the number of completed handlers that stored
    /// or sent anything, the number of records that the next one stored, and the processes that its
    /// messages reached.
    pub crash_point: Option<(u32, u32, Vec<Process>)>,
    /// The number of trailing records that the disk loses in the crash.
    pub lost_records: u32,
    /// The positions of the bits that flip in this step, with the index of the record if they are
    /// on a disk.
    pub bits: Option<(Option<u32>, Vec<u32>)>,
}

/// The random choices, timers and messages of one step.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct StepEffects {
    /// The results of the step's local random choices, in order.
    pub choices: Vec<u32>,
    /// The common coin tosses that the step reads, as (toss number, result).
    pub tosses: Vec<(u64, bool)>,
    /// The number of timers that the step sets.
    pub timers_set: u32,
    /// The receivers of the step's messages, in sending order.
    pub sends: Vec<Process>,
}

/// The event that triggers a step of a model-checker run: a delivery, request, timeout, fault or
/// GST.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RunEvent {
    /// A message is delivered, possibly as a duplicate.
    Deliver {
        /// The process that sent the delivered message.
        from: Process,
        /// The zero-based sequence number of the message on the link from the sender.
        number: u32,
    },
    /// The process receives a client request.
    Request {
        /// The number that identifies the client request among all requests of the run.
        number: u32,
    },
    /// A timer of the process fires.
    Timer {
        /// The zero-based index of the timer among all that the process has set.
        timer_number: u32,
    },
    /// The process receives an arbitrary message from a Byzantine process.
    Lie {
        /// The Byzantine process that sends the message.
        from: Process,
        /// The mixed-radix index of the message among those that the Byzantine sender may send.
        lie_index: Vec<u32>,
    },
    /// The process crashes between two steps.
    Crash,
    /// The process restarts from its stable storage.
    Restart,
    /// Bits flip in the process's memory or on its disk.
    Flip,
    /// A message to the process is lost: one that the run never delivers.
    Lose,
    /// GST occurs; afterwards there are no crashes, bit flips or message losses, but Byzantine
    /// processes can still lie.
    Gst,
}
