//! Local transitions, and what else is numbered.

use super::print::{Fingerprint, Part, mix};

/// Marks a message on its way that need not arrive.
pub(crate) const WEAK: u32 = 1 << 31;

/// A fault that can happen to a process.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Mishap {
    Crash,
    /// A crash after which no restart is left.
    CrashForGood,
    Restart,
    Flip,
}

/// The process of an event, and the sender of a message.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EventInfo {
    pub(crate) from: u16,
    pub(crate) to: u16,
}

/// A transition: the result of an event in a local state.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Transition {
    pub(crate) seat: u32,
    /// The messages that are sent, as events.
    pub(crate) sends: Box<[u32]>,
    /// The entry for the ledger; 0 if there is none.
    pub(crate) entry: u32,
    /// The tosses of the common coin that it needs to have fallen so.
    pub(crate) tosses: Box<[(u64, bool)]>,
    /// The rules that fired.
    pub(crate) cited: u64,
    /// True if the process crashed in this step.
    pub(crate) crashed: bool,
    /// True if nothing changed but what the process remembers.
    pub(crate) silent: bool,
    /// The choices that repeat exactly this step.
    pub(crate) how: Box<How>,
}

/// The choices that were made in a step.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct How {
    /// The lots drawn, in order.
    pub(crate) lots: Vec<u32>,
    /// The probability of the random choices that lead here, without coins, as a fraction; 0 of 0
    /// if it is not known.
    pub(crate) chance: (u64, u64),
    /// The flipped bits, with their record if they were on a disk.
    pub(crate) bits: Option<(Option<u32>, Vec<u32>)>,
    /// The place at which a crash ended the step.
    pub(crate) cut: Option<Cut>,
    /// The number of records that a disk forgot.
    pub(crate) forgotten: u32,
    /// The timers that were set, as events, in order.
    pub(crate) sets: Vec<u32>,
}

/// A crash within a step that goes on in steps of its own, one for each message to itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Cut {
    /// The number of these that were done that store or send anything.
    pub(crate) passed: u32,
    /// The number of records of the next were stored.
    pub(crate) stored: u32,
    /// The receivers of its messages, as bits.
    pub(crate) reached: u64,
}

impl How {
    /// The number of bits that flip.
    pub(crate) fn flips(&self) -> u8 {
        self.bits.as_ref().map_or(0, |(_, bits)| bits.len() as u8)
    }
}

impl Transition {
    /// True if it changes nothing at a process in this seat, and sends nothing.
    #[inline]
    pub(crate) fn is_still(&self, seat: u32) -> bool {
        self.seat == seat && self.sends.is_empty() && self.entry == 0
    }

    /// The print of the messages that are sent, if each is one of a multiset.
    pub(crate) fn print(&self, mark: u32) -> Fingerprint {
        let prints = self.sends.iter().map(|event| mix(Part::Message, u64::from(event | mark)));
        prints.fold(0, Fingerprint::wrapping_add)
    }
}

/// A numbered thing that has names in it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Thing {
    LocalState,
    Event,
    Ledger,
}

/// The images of a thing under the exchanges of names, and the places that processes have in it.
#[derive(Clone, Debug)]
pub(crate) struct Image {
    pub(crate) thing: Thing,
    pub(crate) number: u32,
    pub(crate) images: Box<[u32]>,
    pub(crate) places: Box<[u32]>,
}

/// The facts that a judge needs besides the ledger.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Case {
    /// The processes that are down, as bits.
    pub(crate) down: u64,
    /// The traitors, as bits.
    pub(crate) traitors: u64,
    /// True if all that is owed must be there.
    pub(crate) settled: bool,
    /// The number of messages between correct processes never arrived.
    pub(crate) lost: u32,
}

/// What the judge of one requirement says at the moments of a step, as sets of processes.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Waiting {
    /// Those that wait at some moment.
    pub(crate) witnesses: u64,
    /// Those that are served at some moment.
    pub(crate) served: u64,
}

/// The beginning of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Root {
    pub(crate) beginning: usize,
    pub(crate) words: Vec<u32>,
}

/// A number that is not known yet.
pub(crate) const UNKNOWN: u32 = u32::MAX;
