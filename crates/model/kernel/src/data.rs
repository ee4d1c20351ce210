//! Processes, groups, and the values that they agree on.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::{self, Debug, Display};
use core::hash::Hash;
use core::ops::{Add, AddAssign, Sub};

pub use quorate_derive::Data;

/// Plain data: compared, hashed and copied as a value, so that engines may intern and replay it.
///
/// `#[derive(Clone, Data)]` gives a struct or an enum all that a state, a message, a timer or a
/// record needs: `Eq`, `Ord`, `Hash`, `Debug`, [`Bits`](crate::Bits), [`Fields`](crate::Fields),
/// [`Reflect`](trait@crate::Reflect), [`Renamed`](crate::Renamed), [`Coded`](crate::Coded) and
/// [`Message`](crate::Message). To write some of them by hand, name them:
/// `#[data(except(Bits, Message))]`. With `#[data(notation)]`, tables and diagrams show the type in
/// a [`Notation`](crate::Notation) of its own.
///
/// A field can be an integer, `bool`, `char`, `String`, [`Process`], [`ProcessSet`], [`Value`],
/// [`Round`], another derived type, or a tuple, array, `Option`, `Box`, `Arc`, `Vec`, `VecDeque`,
/// `BTreeSet` or `BTreeMap` of such. Hash maps have no fixed order, and floats no equality.
///
/// ```
/// # use std::collections::BTreeMap;
/// # use quorate_kernel::{Data, Process, Round, Value};
/// #[derive(Clone, Data)]
/// enum Vote { Abstain, For { round: Round, value: Value } }
///
/// #[derive(Clone, Default, Data)]
/// struct Voter { votes: BTreeMap<Process, Vote>, last: Option<Vote>, balance: i64 }
/// ```
pub trait Data: Clone + Eq + Hash + Debug + Send + Sync + 'static {}

impl<T: Clone + Eq + Hash + Debug + Send + Sync + 'static> Data for T {}

/// A process, named by its position in the group: p0, p1, ...
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Process(pub u16);

impl Process {
    /// Returns the position of this process in the group, counted from 0.
    pub fn index(self) -> usize {
        usize::from(self.0)
    }
}

impl Debug for Process {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "p{}", self.0)
    }
}

impl Display for Process {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "p{}", self.0)
    }
}

/// The system size: `n` processes, at most `f` of which are faulty.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Group {
    /// The number of processes.
    pub n: u16,
    /// The number of faulty processes that the protocol is configured to tolerate.
    pub f: u16,
}

impl Group {
    /// Returns the ids of all `n` processes, in ascending order.
    pub fn processes(self) -> impl DoubleEndedIterator<Item = Process> + Clone {
        (0..self.n).map(Process)
    }

    /// Returns all processes except `me`, in order.
    pub fn others(self, me: Process) -> impl DoubleEndedIterator<Item = Process> + Clone {
        self.processes().filter(move |&p| p != me)
    }

    /// Returns the number of processes, `n`, as a `usize`.
    pub fn size(self) -> usize {
        usize::from(self.n)
    }
}

/// A set of processes, of any size.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct ProcessSet {
    /// A bitmap with 64 processes per word. It has no trailing zero word, so the representation is
    /// canonical.
    words: Vec<u64>,
}

impl ProcessSet {
    /// Returns the empty set of processes.
    pub fn new() -> Self {
        Self::default()
    }

    /// Every process of a group.
    pub fn all(group: Group) -> Self {
        group.processes().collect()
    }

    /// Adds a process. Returns true if it was not already a member.
    pub fn insert(&mut self, p: Process) -> bool {
        let (word, bit) = (p.index() / 64, 1u64 << (p.index() % 64));
        if self.words.len() <= word {
            self.words.resize(word + 1, 0);
        }
        let new = self.words[word] & bit == 0;
        self.words[word] |= bit;
        new
    }

    /// Removes a process. Returns true if it was a member.
    pub fn remove(&mut self, p: Process) -> bool {
        let had = self.contains(p);
        if had {
            self.words[p.index() / 64] &= !(1u64 << (p.index() % 64));
            while self.words.last() == Some(&0) {
                self.words.pop();
            }
        }
        had
    }

    /// True if a process is in the set.
    pub fn contains(&self, p: Process) -> bool {
        self.words.get(p.index() / 64).is_some_and(|word| word >> (p.index() % 64) & 1 == 1)
    }

    /// The number of processes that are in the set.
    pub fn len(&self) -> usize {
        self.words.iter().map(|word| word.count_ones() as usize).sum()
    }

    /// Returns true if the set is empty.
    pub fn is_empty(&self) -> bool {
        self.words.is_empty()
    }

    /// Returns the processes in the set, in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = Process> + '_ {
        self.words.iter().enumerate().flat_map(|(at, &word)| {
            (0..64u16)
                .filter(move |bit| word >> bit & 1 == 1)
                .map(move |bit| Process(at as u16 * 64 + bit))
        })
    }
}

impl FromIterator<Process> for ProcessSet {
    fn from_iter<T: IntoIterator<Item = Process>>(members: T) -> Self {
        let mut set = Self::new();
        for p in members {
            set.insert(p);
        }
        set
    }
}

impl Debug for ProcessSet {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_set().entries(self.iter()).finish()
    }
}

/// A proposal or decision value: a number below the size of the [`Domain`], or [`Value::BOTTOM`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Value(pub u16);

impl Value {
    /// ⊥, "no value". Some protocols may decide it, but it is never proposed.
    pub const BOTTOM: Self = Self(u16::MAX);

    /// The value that the literature calls RETREAT, or simply the default.
    pub const DEFAULT: Self = Self(0);

    /// Returns true if this value is ⊥, the special "no value".
    pub fn is_bottom(self) -> bool {
        self == Self::BOTTOM
    }

    /// Returns the value between markers, so that [`substitute_names`] can replace it with its name
    /// and a picture can give it its colour. ⊥ has no name, and gets no markers.
    pub fn marked(self) -> String {
        if self.is_bottom() {
            "⊥".into()
        } else {
            format!("{}{}{}", MARKERS.0, self.0, MARKERS.1)
        }
    }
}

impl Debug for Value {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_bottom() { out.write_str("⊥") } else { write!(out, "{}", self.0) }
    }
}

/// The control characters that enclose a value or a time in a text that is not finished yet.
const MARKERS: (&str, &str) = ("\u{2}", "\u{3}");

/// Formats a time between markers, so that [`substitute_times`] can later render it in a display
/// unit.
pub fn time_marker(ticks: u64) -> String {
    format!("{}{TIME_PREFIX}{ticks}{}", MARKERS.0, MARKERS.1)
}

/// The prefix that distinguishes a time from a proposal value when either is embedded, between
/// marker characters, in a text to be formatted later.
const TIME_PREFIX: char = 't';

/// Replaces every time that `time_marker` embedded in `text` with `show(ticks)`.
pub fn substitute_times(text: &str, show: &dyn Fn(u64) -> String) -> String {
    let mut out = String::with_capacity(text.len());
    let opening = format!("{}{TIME_PREFIX}", MARKERS.0);
    for (at, part) in text.split(&*opening).enumerate() {
        match part.split_once(MARKERS.1).filter(|_| at > 0) {
            Some((ticks, rest)) => {
                out.push_str(&ticks.parse().map_or_else(|_| ticks.into(), show));
                out.push_str(rest);
            }
            None => out.push_str(part),
        }
    }
    out
}

/// Replaces every [marked](Value::marked) value in `text` with its display name.
/// Marked times become plain tick counts.
pub fn substitute_names(text: &str, name: &dyn Fn(Value) -> String) -> String {
    let mut out = String::with_capacity(text.len());
    for (at, part) in text.split(MARKERS.0).enumerate() {
        match part.split_once(MARKERS.1).filter(|_| at > 0) {
            Some((number, rest)) => {
                let value = number.parse().map(Value);
                let time = || number.trim_start_matches(TIME_PREFIX).into();
                out.push_str(&value.map_or_else(|_| time(), name));
                out.push_str(rest);
            }
            None => out.push_str(part),
        }
    }
    out
}

/// Splits a text at its marked values. Each part has the value before it, if there is one.
pub fn split_values(text: &str) -> impl Iterator<Item = (Option<Value>, &str)> {
    text.split(MARKERS.0).map(|part| match part.split_once(MARKERS.1) {
        Some((number, rest)) => (number.parse().ok().map(Value), rest),
        None => (None, part),
    })
}

impl Display for Value {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        Debug::fmt(self, out)
    }
}

/// A round, ballot, term or view number. Round 0 precedes the first round.
///
/// The model checker can shift all rounds in a state by the same amount, to find cycles that recur
/// with higher round numbers: see [`Protocol::ROUND_INVARIANT`](crate::Protocol::ROUND_INVARIANT).
#[derive(Clone, Copy, Default, Data)]
#[data(except(Debug, Reflect, Renamed, Message))]
pub struct Round(pub u32);

impl Round {
    /// The first round, number 1.
    pub const FIRST: Self = Self(1);

    /// Returns the leader of this round under round-robin rotation, with p0 leading round 1.
    pub fn leader(self, group: Group) -> Process {
        Process((self.0.saturating_sub(1) % u32::from(group.n)) as u16)
    }
}

/// Advances the round, saturating at `u32::MAX`.
impl Add<u32> for Round {
    type Output = Self;

    fn add(self, rounds: u32) -> Self {
        Self(self.0.saturating_add(rounds))
    }
}

impl AddAssign<u32> for Round {
    fn add_assign(&mut self, rounds: u32) {
        *self = *self + rounds;
    }
}

/// Lowers the round, saturating at round 0.
impl Sub<u32> for Round {
    type Output = Self;

    fn sub(self, rounds: u32) -> Self {
        Self(self.0.saturating_sub(rounds))
    }
}

impl Debug for Round {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}", self.0)
    }
}

impl Display for Round {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}", self.0)
    }
}

/// The values that may be proposed: 0, 1, ..., `size` - 1.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Domain {
    /// The number of distinct values that may be proposed; at least 2, at most 65,534.
    pub size: u16,
}

impl Domain {
    /// The domain {0, 1} of binary consensus.
    pub const BINARY: Self = Self { size: 2 };

    /// Returns every value that may be proposed, in ascending order.
    pub fn values(self) -> impl DoubleEndedIterator<Item = Value> + Clone {
        (0..self.size).map(Value)
    }

    /// Returns true if `value` may be proposed. Any other value in a message is invalid.
    pub fn contains(self, value: Value) -> bool {
        value.0 < self.size
    }

    /// Returns the number of bits needed to send one value of this domain.
    #[inline]
    pub fn width(self) -> u32 {
        u16::BITS - (self.size.max(2) - 1).leading_zeros()
    }
}
