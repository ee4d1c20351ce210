//! The serialised description of a simulated run: its requests, faults and scripted choices, which
//! are all that a replay reads.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

/// The serialised requests, faults and scripted choices that determine a simulated run. Times are
/// in ticks, and probabilities in units of 1/65,536.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunPlanRecord {
    /// The simulated time, in ticks, at which the run ends at the latest, unless `events_min`
    /// extends it.
    pub until: u64,
    /// The minimum number of events to simulate before giving up on liveness, even past the end
    /// time `until`.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub events_min: u64,
    /// The random delays and the loss and duplication rates of messages whose fate is not scripted
    /// individually.
    pub link_model: LinkModelRecord,
    /// The display name of each process's input value; `None` for a process without one.
    pub inputs: Vec<Option<String>>,
    /// Client requests in addition to those derived from the inputs, as text such as `p1@7500us=1`
    /// (process, time, value).
    pub extra_requests: Vec<String>,
    /// The schedule of client requests, as (request number, time in ticks, receiving process).
    pub requests: Vec<(u32, u64, u16)>,
    /// The crashes, restarts, link cuts and other fault events of the run, each with its time in
    /// ticks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fault_events: Vec<(u64, FaultEventRecord)>,
    /// The Byzantine processes, each with the name of its strategy.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub traitors: Vec<(u16, String)>,
    /// The twins (extra honest copies of a Byzantine process), as (process, index of the copy's
    /// input value). They are numbered from n upwards.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub twins: Vec<(u16, Option<u16>)>,
    /// The omission-faulty processes, as (process, send omission rate, receive omission rate).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub omitting: Vec<(u16, u16, u16)>,
    /// Further processes that count as faulty: those whose messages have scripted faults, and those
    /// declared faulty although they follow the protocol.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub faulty: Vec<u16>,
    /// Scripted message outcomes, as (sender, receiver, index on that link from 0, outcome).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub message_outcomes: Vec<(u16, u16, u32, MessageOutcomeRecord)>,
    /// Further deliveries of duplicated messages, as (sender, receiver, index on that link, delay).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub repeats: Vec<(u16, u16, u32, u64)>,
    /// Scripted lies that replace honest messages, as (sender, receiver, index on that link, lie).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lies: Vec<(u16, u16, u32, LieChoiceRecord)>,
    /// Scripted random choices, as (process, index of its choice from 0, chosen option).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub choices: Vec<(u16, u32, u32)>,
    /// Scripted timeouts, as (process, index of its timer setting from 0, duration).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub timers: Vec<(u16, u32, u64)>,
    /// Scripted results of the common coin, as (toss, result).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub coins: Vec<(u64, bool)>,
    /// Whether every unscripted random choice takes the first option.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub default_choices: bool,
    /// For an infinite run (a lasso), the time at which the cycle begins. The rest of the run
    /// repeats for ever.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cycle_start: Option<u64>,
    /// For each process, the points between which its clock is linear, as (true time, reading).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clocks: Vec<Vec<(u64, i64)>>,
    /// The steps of a run whose order is given, as (time, process, step).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub schedule: Vec<(u64, u16, StepRecord)>,
}

/// The serialised link model: the delays and fault rates of messages that have no scripted outcome.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LinkModelRecord {
    /// The shortest and the longest delay of a message that is not slow, in ticks.
    pub delay_ticks: (u64, u64),
    /// The probability, in units of 1/65,536, that a message is slow, so that it may exceed the
    /// delay bound.
    pub slow: u16,
    /// The maximum factor by which a slow message's delay is multiplied.
    pub slow_factor: u32,
    /// The probability that a lossy link loses a message before GST, in units of 1/65,536.
    pub loss: u16,
    /// The probability that a lossy link duplicates a message before GST, in units of 1/65,536.
    pub duplication: u16,
    /// The probability, in units of 1/65,536, that a message in transit is lost if its sender
    /// crashes.
    pub orphaned: u16,
}

/// The serialised outcome of one message: delivered, duplicated, lost or omitted.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MessageOutcomeRecord {
    /// The message is delivered after this delay in ticks.
    Arrives(u64),
    /// The message is delivered twice, after these two delays in ticks.
    Duplicated(u64, u64),
    /// The link loses the message.
    Lost,
    /// The sender omits to send the message.
    Omitted,
    /// The message arrives after this delay, and the receiver omits to receive it.
    Missed(u64),
}

/// The serialised choice of the lie that a Byzantine process sends.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LieChoiceRecord {
    /// The Byzantine process sends no message at all.
    Silence,
    /// The Byzantine process sends the message with this mixed-radix index among the lies that the
    /// protocol declares possible.
    Index(Vec<u32>),
    /// The Byzantine process sends one of its possible lies, chosen at random with this seed.
    Random(u64),
    /// The Byzantine process sends the honest message with one bit flipped, chosen with this random
    /// number.
    BitFlip(u64),
    /// The Byzantine process sends the first of its possible lies to one half of the group, and the
    /// last to the other.
    Equivocate,
}

/// The serialised form of a fault event: a crash, restart, pause, clock fault, partition, bit flip
/// or lie.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum FaultEventRecord {
    /// A scheduled fault in which a process crashes, between steps or within one.
    Crash {
        /// The process that crashes.
        process: u16,
        /// For a crash within a step: the maximum number of records stored, and the processes that
        /// still receive its messages.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        within: Option<(u32, Vec<u16>)>,
        /// The number of steps that store or send something and complete before the crash.
        #[serde(default, skip_serializing_if = "is_zero")]
        passed: u32,
        /// The number of acknowledged records that the crashing process's disk loses.
        #[serde(default)]
        forgotten: u32,
    },
    /// A scheduled event in which a crashed process restarts from stable storage.
    Restart {
        /// The process that restarts.
        process: u16,
    },
    /// A scheduled fault in which a process takes no steps for a while.
    Pause {
        /// The paused process.
        process: u16,
        /// The length of the pause, in ticks.
        ticks: u64,
    },
    /// A scheduled fault in which a process's clock jumps forwards or backwards.
    Step {
        /// The process whose clock jumps.
        process: u16,
        /// The size of the clock's jump in ticks; negative for backwards.
        ticks: i64,
    },
    /// A scheduled fault in which a process's clock starts to run fast or slow.
    Drift {
        /// The process whose clock drifts.
        process: u16,
        /// The rate at which the clock runs fast, in parts per million; negative for slow.
        ppm: i32,
    },
    /// The directed links from `from` to `to` are cut.
    Cut {
        /// The sending ends of the cut links.
        from: Vec<u16>,
        /// The receiving ends of the cut links.
        to: Vec<u16>,
    },
    /// The directed links from `from` to `to` are restored.
    Heal {
        /// The sending ends of the restored links.
        from: Vec<u16>,
        /// The receiving ends of the restored links.
        to: Vec<u16>,
    },
    /// A bit flips in a process's volatile state.
    FlipState {
        /// The process in whose state the bit flips.
        process: u16,
        /// The index of the bit that flips in the process's encoded state, modulo its number of
        /// bits.
        bit: u32,
    },
    /// A bit flips in a record on a process's disk.
    FlipRecord {
        /// The process on whose disk the bit flips.
        process: u16,
        /// The index of the disk record in which the bit flips, from 0, modulo the number of
        /// records.
        record: u32,
        /// The index of the bit that flips in the encoded disk record, modulo its number of bits.
        bit: u32,
    },
    /// A bit flips in a later message on one link.
    FlipMessage {
        /// The sender of the message in which the bit flips.
        from: u16,
        /// The receiver of the message in which the bit flips.
        to: u16,
        /// The number of messages that pass on the link before the corrupted one; 0 if absent.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        skip: Option<u32>,
        /// The index of the bit that flips in the encoded message, modulo its number of bits.
        bit: u32,
    },
    /// A Byzantine process sends an extra message on its own initiative, which replaces no honest
    /// message.
    SpontaneousLie {
        /// The Byzantine process that sends the extra message.
        from: u16,
        /// The receiver of the Byzantine process's extra message.
        to: u16,
        /// Selects which of its possible messages the Byzantine process sends.
        lie: LieChoiceRecord,
    },
}

fn is_zero<T: Default + PartialEq>(number: &T) -> bool {
    *number == T::default()
}

/// One entry of a schedule. A message is named by its sender and its index on the link.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum StepRecord {
    /// A step begins in which the process boots.
    Boot,
    /// A step begins in which the process takes this message.
    Receive(u16, u32),
    /// A step begins in which the timer with this index fires.
    Timer(u32),
    /// A step begins in which the request with this number arrives.
    Request(u32),
    /// The step that has begun ends.
    End {
        /// What its handler reads on the clock, in ticks.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        readings: Vec<i64>,
        /// If a crash cuts it short: the handlers before that, the records that are stored, and
        /// the processes that its messages reach.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        crash: Option<(u32, u32, Vec<u16>)>,
        /// The index of each timer that a pause has moved, and the true time at which it is due.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        moved_timers: Vec<(u32, u64)>,
    },
    /// The process stands still for so many ticks.
    Pause(u64),
    /// This message is lost.
    Lose(u16, u32),
    /// The process crashes between two steps.
    Crash,
}
