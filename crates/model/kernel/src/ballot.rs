//! Opaque ballots, for which safety can be proved without a bound (decision 0064).

use core::cmp::Ordering;
use core::fmt::{self, Debug, Display};
use core::hash::{Hash, Hasher};

use crate::opaque::{self, Opaque};
use crate::{Data, DataType, Form, Notation, Process, Reflect, Round, Term};

/// The proposer of a ballot that has none: an [`Epoch`], or a ballot that a proof has renumbered.
const NOBODY: Process = Process(u16::MAX);

/// A ballot that belongs to one process, as in Paxos. The default is smaller than every ballot.
///
/// A handler can copy and compare ballots, and get a new one from
/// [`ballot_above`](crate::Context::ballot_above). It can do nothing else with them, so it cannot
/// tell two runs apart whose ballots are in the same order. A proof for any number of ballots rests
/// on that. Within a handler, all ballots have the same hash. If a handler prints or encodes a
/// ballot, the proof refuses it.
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
#[data(notation, except(Ord, Hash, Fields, Renamed, Message))]
pub struct Ballot {
    pub(crate) round: Opaque<Round>,
    pub(crate) proposer: Process,
}

impl Ballot {
    pub(crate) fn new(round: Round, proposer: Process) -> Self {
        Self { round: Opaque(round), proposer }
    }

    /// Returns the ballot of a process in the round after this ballot's.
    pub(crate) fn next(self, proposer: Process) -> Self {
        Self::new(self.round.0 + 1, proposer)
    }

    /// Returns a number that has the order of the ballots, and is 0 for the default.
    #[inline]
    pub(crate) fn key(self) -> u64 {
        match self.round() {
            0 => 0,
            round => u64::from(round) << 16 | u64::from(self.proposer.0.wrapping_add(1)),
        }
    }

    pub(crate) fn from_key(key: u64) -> Self {
        let proposer = if key == 0 { 0 } else { (key as u16).wrapping_sub(1) };
        Self::new(Round((key >> 16) as u32), Process(proposer))
    }

    #[inline]
    pub(crate) fn round(self) -> u32 {
        self.round.0.0
    }
}

/// This is the order of the keys, by which the engines rank ballots: within a round, the ballot
/// that was made of an [`Epoch`] comes first.
impl Ord for Ballot {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        let rank = |ballot: &Self| (ballot.round(), ballot.proposer.0.wrapping_add(1));
        rank(self).cmp(&rank(other))
    }
}

impl PartialOrd for Ballot {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Hash for Ballot {
    #[inline]
    fn hash<H: Hasher>(&self, state: &mut H) {
        if opaque::may_hash(self.key()) {
            self.round.0.hash(state);
            self.proposer.hash(state);
        }
    }
}

impl Notation for Ballot {
    fn notation(&self) -> Term {
        opaque::note_use_of_number();
        match (self.round(), self.proposer) {
            (0, _) => Term::words("none"),
            (round, NOBODY) => Term::shown(&round),
            (round, proposer) => Term::phrase("{}.{}", &[&round, &proposer.0]),
        }
    }

    fn read(text: &str) -> Option<Self> {
        opaque::note_use_of_number();
        if text == "none" {
            return Some(Self::default());
        }
        let (round, proposer) = text.split_once('.')?;
        Some(Self::new(Round(round.parse().ok()?), Process(proposer.parse().ok()?)))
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
#[data(except(Hash, Debug, Reflect, Renamed, Message))]
pub struct Epoch(Opaque<u32>);

impl Epoch {
    pub(crate) fn new(number: u32) -> Self {
        Self(Opaque(number))
    }

    #[inline]
    pub(crate) fn number(self) -> u32 {
        self.0.0
    }
}

impl Hash for Epoch {
    #[inline]
    fn hash<H: Hasher>(&self, state: &mut H) {
        if opaque::may_hash(Ballot::from(*self).key()) {
            self.number().hash(state);
        }
    }
}

impl From<Epoch> for Ballot {
    #[inline]
    fn from(epoch: Epoch) -> Self {
        match epoch.number() {
            0 => Self::default(),
            number => Self::new(Round(number), NOBODY),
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
        opaque::note_use_of_number();
        Debug::fmt(&self.number(), out)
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
        Ballot::new(Round::FIRST, proposer)
    }

    /// Returns epoch 1.
    pub fn epoch(self) -> Epoch {
        Epoch::new(1)
    }
}
