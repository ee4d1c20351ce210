//! The system model of a message-passing run, and the fault events that can occur in it.

use quorate_kernel::{
    ClockModel, Faults, Group, Links, OWN_MESSAGES_MAX, Process, ProcessSet, Timing,
};
use quorate_trace::FaultKinds;

use crate::semantics::{BitFlipProtection, MidStepCrash, Roles};

/// The assumptions of a message-passing run: timing, links, process faults, disks and bit flips.
///
/// Each engine takes it apart once without `..`, so each must handle a new field.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SystemModel {
    /// The timing assumption: synchronous, partially synchronous or asynchronous.
    pub timing: Timing,
    /// The delivery guarantee of links.
    pub links: Links,
    /// True if a link delivers in the order of sending.
    pub fifo: bool,
    /// Whether a lossy link may deliver a message more than once. Other links never do.
    pub duplicates: bool,
    /// Whether a message of a process to itself travels like any other. If not, it is handled
    /// within the step that sends it.
    pub queues_self_messages: bool,
    /// The bound on message delay in ticks. Under asynchrony it bounds nothing, and only sets the
    /// scale of delays.
    pub delay_ticks: u64,
    /// The model of time, if processes have clocks. Timers then keep to their durations on those
    /// clocks, and the timing says only how long messages take.
    pub clocks: Option<ClockModel>,
    /// The way in which faulty processes fail: not at all, by crash, by omission, or Byzantine.
    pub faults: Faults,
    /// The maximum number of permanently faulty processes, with those in roles.
    pub faulty_max: u16,
    /// How the processes of each role fail.
    pub roles: Roles,
    /// Whether crashed processes may restart from stable storage. One that restarts is not faulty.
    pub restarts: bool,
    /// Whether a disk may lose writes that it acknowledged.
    pub lossy_disks: bool,
    /// The maximum number of bits that may flip in a run.
    pub flips_max: u16,
    /// The codes that protect data against flipped bits.
    pub protection: BitFlipProtection,
}

impl SystemModel {
    /// Creates a model in which at most f processes fail in the way `faults`, with a delay bound of
    /// 10 ms.
    pub fn of(group: Group, timing: Timing, links: Links, faults: Faults) -> Self {
        Self {
            timing,
            links,
            fifo: false,
            duplicates: true,
            queues_self_messages: false,
            delay_ticks: 10_000,
            clocks: None,
            faults,
            faulty_max: if faults == Faults::None { 0 } else { group.f },
            roles: Roles::default(),
            restarts: false,
            lossy_disks: false,
            flips_max: 0,
            protection: BitFlipProtection::default(),
        }
    }

    /// Returns the maximum number of permanently faulty processes among the n of the group.
    pub fn faulty_members_max(&self) -> u16 {
        self.roles.0.first().map_or(self.faulty_max, |members| members.f)
    }

    /// Returns true if these processes may all be faulty for good.
    pub fn tolerates(&self, faulty: &ProcessSet) -> bool {
        faulty.len() <= self.faulty_max.into() && self.roles.tolerate(faulty)
    }

    /// Returns the most messages to itself that a process handles within one step.
    pub fn own_messages_max(&self) -> usize {
        if self.queues_self_messages { 0 } else { OWN_MESSAGES_MAX }
    }

    /// Returns what may fail, as the header of a trace says it.
    pub fn fault_kinds(&self) -> FaultKinds {
        FaultKinds {
            process: self.faults,
            recovery: self.restarts && self.faults == Faults::Crash,
            flips: self.flips_max > 0,
            losses: false,
            lossy_disks: self.lossy_disks,
        }
    }
}

/// A fault, or the end of one, that occurs at a point in time in a message-passing run.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum FaultEvent {
    /// A process crashes, either between steps or during its next step that stores or sends
    /// something.
    Crash {
        /// The process that crashes.
        process: Process,
        /// The point at which the crash interrupts a step; `None` for a crash between steps.
        within: Option<MidStepCrash>,
        /// The number of most recent records that the crashing process's disk loses although it had
        /// acknowledged them.
        lost_records: u32,
    },
    /// A crashed process restarts from stable storage.
    Restart {
        /// The process that restarts.
        process: Process,
    },
    /// A process takes no steps for a while; its events are held until it resumes.
    Pause {
        /// The paused process.
        process: Process,
        /// The length of the pause, in ticks.
        ticks: u64,
    },
    /// A process's clock jumps, so that its timers fire earlier (or later, if negative).
    ClockJump {
        /// The process whose clock jumps.
        process: Process,
        /// The amount by which the clock jumps forwards, in ticks; negative for backwards.
        ticks: i64,
    },
    /// A process's clock runs fast from now on (or slow, if negative).
    Drift {
        /// The process whose clock drifts.
        process: Process,
        /// The rate at which the clock runs fast, in parts per million; negative for slow.
        ppm: i32,
    },
    /// The directed links from `from` to `to` are cut. Messages on them are lost, or held until the
    /// links heal if links are reliable.
    Cut {
        /// The sending ends of the cut links.
        from: ProcessSet,
        /// The receiving ends of the cut links.
        to: ProcessSet,
    },
    /// The directed links from `from` to `to` are restored.
    Heal {
        /// The sending ends of the restored links.
        from: ProcessSet,
        /// The receiving ends of the restored links.
        to: ProcessSet,
    },
    /// A bit flips in a process's state or its codeword. Simultaneous flips form one multi-bit
    /// error.
    FlipState {
        /// The process in whose state the bit flips.
        process: Process,
        /// The index of the bit that flips in the encoded state, modulo its number of bits.
        bit: u32,
    },
    /// A bit flips in a stored record or its codeword. Simultaneous flips form one multi-bit error.
    FlipRecord {
        /// The process on whose disk the bit flips.
        process: Process,
        /// The index of the disk record in which the bit flips, modulo the number of records.
        record: u32,
        /// The index of the bit that flips in the encoded disk record, modulo its number of bits.
        bit: u32,
    },
    /// A bit flips in a later message on one link, or in its codeword.
    FlipMessage {
        /// The sender of the message in which the bit flips.
        from: Process,
        /// The receiver of the message in which the bit flips.
        to: Process,
        /// The number of messages that pass on the link before the corrupted one.
        skip: u32,
        /// The index of the bit that flips in the encoded message, modulo its number of bits.
        bit: u32,
    },
    /// A Byzantine process sends an extra message on its own initiative, which replaces no honest
    /// message.
    SpontaneousLie {
        /// The Byzantine process that sends the extra message.
        from: Process,
        /// The receiver of the Byzantine process's extra message.
        to: Process,
        /// Selects which of its possible messages the Byzantine process sends.
        lie: LieChoice,
    },
}

/// Selects what a Byzantine process sends: nothing, a corrupted honest message, or one of the
/// messages that the protocol declares as possible lies.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum LieChoice {
    /// The Byzantine process sends no message at all.
    Silence,
    /// The Byzantine process sends the message with this mixed-radix index among its possible lies.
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

impl LieChoice {
    /// Returns the Byzantine behaviour that sends an honest message of `width` bits with bit `bit`
    /// flipped.
    pub fn bit_flip(bit: u32, width: u32) -> Self {
        let part = (u128::from(bit) << 64).div_ceil(u128::from(width.max(1)));
        Self::BitFlip(u64::try_from(part).unwrap_or(u64::MAX))
    }
}

impl FaultEvent {
    /// Returns the process that crashes or sends a Byzantine message in this fault event, or `None`
    /// for any other event. That process is faulty, unless it restarts in a model that allows that.
    pub fn culprit(&self) -> Option<Process> {
        match self {
            Self::Crash { process, .. } => Some(*process),
            Self::SpontaneousLie { from, .. } => Some(*from),
            _ => None,
        }
    }

    /// Returns true for a pause, a clock jump or clock drift.
    pub fn is_clock_fault(&self) -> bool {
        matches!(self, Self::Pause { .. } | Self::ClockJump { .. } | Self::Drift { .. })
    }

    /// Returns the process at which the fault event occurs, which for a message is its sender;
    /// `None` if links are cut or healed.
    pub fn process(&self) -> Option<Process> {
        match self {
            Self::Crash { process, .. }
            | Self::Restart { process }
            | Self::Pause { process, .. }
            | Self::ClockJump { process, .. }
            | Self::Drift { process, .. }
            | Self::FlipState { process, .. }
            | Self::FlipRecord { process, .. } => Some(*process),
            Self::FlipMessage { from, .. } | Self::SpontaneousLie { from, .. } => Some(*from),
            Self::Cut { .. } | Self::Heal { .. } => None,
        }
    }

    /// Returns the length, in ticks, of a pause or of a backward clock jump, which postpones
    /// timers. Returns 0 for any other event.
    pub fn duration_ticks(&self) -> u64 {
        match self {
            Self::Pause { ticks, .. } => *ticks,
            Self::ClockJump { ticks, .. } => ticks.min(&0).unsigned_abs(),
            _ => 0,
        }
    }
}
