//! The dimensions of a system model: process faults, timing and links.

/// The process fault model, ordered from benign to Byzantine.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Faults {
    /// The fault model in which no process fails.
    None,
    /// A process halts, possibly in the middle of sending.
    Crash,
    /// Send omission: a faulty process drops some of its outgoing messages.
    Omission,
    /// General omission: a faulty process drops some of its outgoing or incoming messages.
    GeneralOmission,
    /// A faulty process (a traitor) sends arbitrary messages, but cannot forge signatures.
    Byzantine,
}

impl Faults {
    /// All fault models, from benign to Byzantine.
    pub const ALL: [Self; 5] =
        [Self::None, Self::Crash, Self::Omission, Self::GeneralOmission, Self::Byzantine];

    /// Returns the name of the fault model on the command line and in files.
    pub fn name(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::Crash => "crash",
            Self::Omission => "omission",
            Self::GeneralOmission => "general-omission",
            Self::Byzantine => "byzantine",
        }
    }
}

/// The timing model: the assumed bounds on message delay and step time, from strongest to weakest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timing {
    /// Synchrony: message delays have a known bound that always holds.
    Synchronous,
    /// Partial synchrony: the bound on delays holds after an unknown time, GST (Dwork, Lynch,
    /// Stockmeyer 1988).
    Partial,
    /// Asynchrony: message delays are finite but unbounded.
    Asynchronous,
}

impl Timing {
    /// All timing models, from strongest to weakest.
    pub const ALL: [Self; 3] = [Self::Synchronous, Self::Partial, Self::Asynchronous];

    /// Returns the name of the timing model on the command line and in files.
    pub fn name(self) -> &'static str {
        match self {
            Self::Synchronous => "synchronous",
            Self::Partial => "partial",
            Self::Asynchronous => "asynchronous",
        }
    }
}

/// The delivery guarantee of links, from strongest to weakest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Links {
    /// Every message is delivered exactly once, even if its sender crashes right after sending.
    Strong,
    /// A message is delivered exactly once if neither end crashes (quasi-reliable links, as with
    /// TCP).
    Reliable,
    /// Fair-lossy links: a message may be lost or duplicated, but one that is sent infinitely often
    /// is delivered.
    Lossy,
}

impl Links {
    /// All link models, from strongest to weakest.
    pub const ALL: [Self; 3] = [Self::Strong, Self::Reliable, Self::Lossy];

    /// Returns the name of the link model on the command line and in files.
    pub fn name(self) -> &'static str {
        match self {
            Self::Strong => "strong",
            Self::Reliable => "reliable",
            Self::Lossy => "lossy",
        }
    }
}
