//! Opaque ballots, for which safety can be proved without a bound (decision 0064).

use core::fmt::{self, Debug, Display};

use crate::{Data, DataType, Form, Notation, Process, Reflect, Round, Term};

/// The proposer of a ballot that has none: an [`Epoch`], or a ballot that a proof has renumbered.
const NOBODY: Process = Process(u16::MAX);

/// A ballot that belongs to one process, as in Paxos. The default is smaller than every ballot.
///
/// A handler can copy and compare ballots, and get a new one from
/// [`ballot_above`](crate::Context::ballot_above). It can do nothing else with them, so it cannot
/// tell two runs apart whose ballots are in the same order. A proof for any number of ballots rests
/// on that.
///
/// ```
/// # use quorate_kernel::{Ballot, Context, Protocol};
/// fn outbid<P: Protocol>(own: Ballot, seen: Ballot, cx: &mut Context<'_, P>) -> Ballot {
///     if seen > own { cx.ballot_above(seen) } else { own }
/// }
/// ```
///
/// A handler cannot read the number of a ballot, compute with it, or make one from a number:
///
/// ```compile_fail,E0616
/// fn is_early(ballot: quorate_kernel::Ballot) -> bool {
///     ballot.round.0 < 5
/// }
/// ```
///
/// ```compile_fail,E0369
/// fn next(ballot: quorate_kernel::Ballot) -> quorate_kernel::Ballot {
///     ballot + 1
/// }
/// ```
///
/// ```compile_fail,E0451
/// # use quorate_kernel::{Ballot, Process, Round};
/// let first = Ballot { round: Round(1), proposer: Process(0) };
/// ```
///
/// On sockets and disks a ballot is a round and the id of its proposer, and `2.1` is the second
/// round of p1. Source: Lamport 2001, "Paxos made simple", 2.5.
#[derive(Clone, Copy, Default, Data)]
#[data(notation, except(Renamed, Message))]
pub struct Ballot {
    pub(crate) round: Round,
    pub(crate) proposer: Process,
}

impl Ballot {
    /// Returns a number that has the order of the ballots, and is 0 for the default.
    pub(crate) fn key(self) -> u64 {
        match self.round.0 {
            0 => 0,
            round => u64::from(round) << 16 | u64::from(self.proposer.0.wrapping_add(1)),
        }
    }

    pub(crate) fn from_key(key: u64) -> Self {
        let proposer = if key == 0 { 0 } else { (key as u16).wrapping_sub(1) };
        Self { round: Round((key >> 16) as u32), proposer: Process(proposer) }
    }

    pub(crate) fn round(self) -> u32 {
        self.round.0
    }
}

impl Notation for Ballot {
    fn notation(&self) -> Term {
        match (self.round.0, self.proposer) {
            (0, _) => Term::words("none"),
            (round, NOBODY) => Term::shown(&round),
            (round, proposer) => Term::phrase("{}.{}", &[&round, &proposer.0]),
        }
    }

    fn read(text: &str) -> Option<Self> {
        if text == "none" {
            return Some(Self::default());
        }
        let (round, proposer) = text.split_once('.')?;
        Some(Self { round: Round(round.parse().ok()?), proposer: Process(proposer.parse().ok()?) })
    }
}

impl Display for Ballot {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        Debug::fmt(self, out)
    }
}

/// A ballot that several processes can open: a term of Raft, or an epoch of Zab. The default is
/// smaller than every epoch.
///
/// It is as opaque as a [`Ballot`]. A handler gets a new one from
/// [`epoch_above`](crate::Context::epoch_above), and cannot count them itself:
///
/// ```compile_fail,E0369
/// fn next(term: quorate_kernel::Epoch) -> quorate_kernel::Epoch {
///     term + 1
/// }
/// ```
///
/// ```compile_fail,E0616
/// fn is_even(term: quorate_kernel::Epoch) -> bool {
///     term.0 % 2 == 0
/// }
/// ```
///
/// On sockets and disks an epoch is a `u32` that counts from 1.
#[derive(Clone, Copy, Default, Data)]
#[data(except(Debug, Reflect, Renamed, Message))]
pub struct Epoch(pub(crate) u32);

impl From<Epoch> for Ballot {
    fn from(epoch: Epoch) -> Self {
        if epoch.0 == 0 {
            Self::default()
        } else {
            Self { round: Round(epoch.0), proposer: NOBODY }
        }
    }
}

impl Reflect for Epoch {
    fn to_term(&self, form: Form) -> Term {
        self.0.to_term(form)
    }

    fn data_type() -> DataType {
        DataType::Int
    }
}

impl Debug for Epoch {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        Debug::fmt(&self.0, out)
    }
}

impl Display for Epoch {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        Debug::fmt(self, out)
    }
}

/// The source of the ballot in which a protocol begins. Only
/// [`initial_storage`](crate::Protocol::initial_storage) gets one, so that no handler has a
/// constant to compare ballots with.
#[derive(Debug)]
pub struct FirstBallot(pub(crate) ());

impl FirstBallot {
    /// Returns the first ballot of a process.
    pub fn of(self, proposer: Process) -> Ballot {
        Ballot { round: Round::FIRST, proposer }
    }

    /// Returns epoch 1.
    pub fn epoch(self) -> Epoch {
        Epoch(1)
    }
}

/// What a step has done that matters to a proof for any number of ballots.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash, Debug)]
pub struct Footprint {
    /// The variables that the step has read. Bit k stands for variable k of the protocol.
    pub reads: u64,
    /// The variables that the step may have changed.
    pub writes: u64,
    /// The number of new ballots that the step has asked for.
    pub new_ballots: u8,
    /// Whether it has asked for a ballot above one that is older than the current ballot.
    pub is_above_older: bool,
    /// The process to which the current ballot must belong for this step to happen.
    pub owner: Option<Process>,
}

impl Footprint {
    /// The number of variables that a protocol can have. The engines use the other bits.
    pub const VARIABLES: u32 = 62;
    /// The variable that stands for all timers and actions of a process.
    pub const TIMERS: u64 = 1 << 62;
    /// The variable that stands for the inputs and outputs of a process.
    pub const OBSERVATIONS: u64 = 1 << 63;

    /// Returns the footprint of a step that does what both of these do.
    #[must_use]
    pub fn union(self, other: Self) -> Self {
        Self {
            reads: self.reads | other.reads,
            writes: self.writes | other.writes,
            new_ballots: self.new_ballots.max(other.new_ballots),
            is_above_older: self.is_above_older || other.is_above_older,
            owner: self.owner.or(other.owner),
        }
    }
}
