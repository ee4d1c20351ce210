//! Data of which a proof knows only the class.

use alloc::format;
use core::cmp::Ordering;
use core::fmt::{self, Debug, Display};
use core::hash::{Hash, Hasher};

use quorate_kernel::{
    Bits, Coded, Data, DataType, DecodeError, Domain, Epoch, Form, Reader, Reflect, Renamed,
    Renaming, Term, Writer,
};

use super::dialogue::{self, Running};
use super::marked_slot::Place;
use super::symbols::{self, Meaning, Symbol};

/// A field of a state, a message or a record that a proof for all sizes replaces by its class.
///
/// In a run it is a plain `T`, and is shown, stored and sent like one. A handler is anonymous as
/// long as it keeps to the operations of [`Index`](super::Index), [`Log`](super::Log) and the other
/// forms of this type. It may also look at the [`real`](Opaque::real) data, or print, hash or
/// encode it, but the proof then refuses that step.
#[derive(Default)]
pub struct Opaque<T> {
    /// If there is a symbol, it is the default, or else [the part](Content::KEEPS_PART) that the
    /// proof follows.
    pub(super) real: T,
    /// Only a proof has symbols.
    pub(super) symbol: Option<Symbol>,
}

/// The real data of an [`Opaque`]. Only this crate can name the trait.
pub trait Content: Data + Ord + Default + Bits + Coded + Reflect {
    /// What a message to the user calls it.
    const NOUN: &'static str;

    /// Whether it is the name of a process.
    const IS_NAME: bool = false;

    /// Whether a datum with a symbol may have one real entry, which the proof follows.
    const KEEPS_PART: bool = false;

    /// Returns what the real data means to the prover, or `None` if it may not be in a proof.
    fn meaning(&self) -> Option<Meaning>;

    /// Returns a meaning for a message of consensus. Its blank must be the same for all marks.
    fn in_form(meaning: Meaning) -> Meaning {
        meaning
    }

    /// Returns whether two data are equal in a proof.
    fn are_equal(left: &Opaque<Self>, right: &Opaque<Self>) -> bool {
        !Self::is_below(left, right) && !Self::is_below(right, left)
    }

    /// Returns the `min` or the `max` of two data in a proof, if that needs no comparison. `pick`
    /// is that function.
    fn extreme(_: [&Opaque<Self>; 2], _pick: fn(Place, Place) -> Place) -> Option<Opaque<Self>> {
        None
    }

    /// Returns whether one datum is below another in a proof.
    fn is_below(_: &Opaque<Self>, _: &Opaque<Self>) -> bool {
        dialogue::refuse(format!("a handler compares {}", Self::NOUN));
        false
    }
}

/// Data that only real runs have, such as a failure detector that a setting switches off. A proof
/// knows nothing of an [`Opaque`] with such data.
pub trait Shown: Data + Ord + Default + Bits + Coded + Reflect {}

impl<T: Shown> Content for T {
    const NOUN: &'static str = "data that is only shown";

    fn meaning(&self) -> Option<Meaning> {
        Some(Meaning::Unknown)
    }
}

impl Shown for Epoch {}

impl Shown for bool {}

/// A copy of the stored term in a volatile state, for diagrams and for
/// [`ballot`](super::VotingHandlers::ballot). A proof knows nothing of it, which saves it the
/// orders of one more term.
pub type ShownTerm = Opaque<Epoch>;

/// A flag that only diagrams show. A proof knows nothing of it, and so has half the states.
pub type ShownFlag = Opaque<bool>;

impl<T: Content> Opaque<T> {
    /// Returns the real data. A proof refuses a step that calls this, except within a figure.
    #[track_caller]
    #[inline]
    pub fn real(&self) -> &T {
        if dialogue::is_in_proof() {
            dialogue::refuse_caller(&format!("looks into {}", T::NOUN));
        }
        &self.real
    }

    /// Returns the real data, to change it. A proof refuses a step that calls this.
    #[track_caller]
    #[inline]
    pub fn real_mut(&mut self) -> &mut T {
        self.real();
        &mut self.real
    }

    pub(super) fn of(meaning: Meaning) -> Self {
        Self { real: T::default(), symbol: Some(Symbol { meaning }) }
    }

    /// Returns what the datum means to the prover.
    pub(super) fn meaning(&self) -> Meaning {
        match self.symbol.map(|symbol| symbol.meaning).or_else(|| self.real.meaning()) {
            Some(Meaning::Unread(variable)) => Meaning::Handle(symbols::read(variable)),
            Some(meaning) => meaning,
            None => {
                dialogue::refuse(format!("a handler has {} that is made of real data", T::NOUN));
                Meaning::Unknown
            }
        }
    }

    /// Returns the variable that has the datum, if the step has only moved it so far.
    pub(super) fn unread(&self) -> Option<u8> {
        match self.symbol?.meaning {
            Meaning::Unread(variable) => Some(variable),
            _ => None,
        }
    }

    /// Does what the current pass over the symbols of a datum does with this part.
    fn visit(&mut self, by: &Renaming) {
        if symbols::is_loading() {
            self.symbol.iter_mut().for_each(symbols::load_next);
        } else {
            let kept = self.unread().filter(|variable| symbols::is_next_slot(*variable));
            let mut meaning = kept.map_or_else(|| self.meaning(), Meaning::Unread);
            if symbols::needs_form() {
                meaning = T::in_form(meaning);
            }
            if self.symbol.is_none() {
                self.real = T::default();
            }
            self.symbol = Some(symbols::extract_next(meaning, T::IS_NAME));
        }

        if T::KEEPS_PART {
            self.real.rename(by);
        }
    }

    fn has_part(&self) -> bool {
        T::KEEPS_PART && self.real != T::default()
    }

    /// Refuses a use of the real data through a trait, in which the line is not the handler's.
    #[inline]
    fn reveal(how: &str) {
        if dialogue::is_in_proof() {
            dialogue::refuse(format!("a handler {how} {}", T::NOUN));
        }
    }
}

impl<T: Content> From<T> for Opaque<T> {
    fn from(real: T) -> Self {
        Self { real, symbol: None }
    }
}

impl<T: Content> Clone for Opaque<T> {
    #[inline]
    fn clone(&self) -> Self {
        // A register stands for one set, so a copy would change with its original.
        if let Some(Symbol { meaning: Meaning::Register(_) | Meaning::Reports(..) }) = self.symbol {
            Self::reveal("copies");
        }
        Self { real: self.real.clone(), symbol: self.symbol }
    }
}

impl<T: Content + Copy> Copy for Opaque<T> {}

impl<T: Content> PartialEq for Opaque<T> {
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        if dialogue::is_in_proof() {
            return T::are_equal(self, other);
        }
        self.real == other.real && self.symbol == other.symbol
    }
}

impl<T: Content> Eq for Opaque<T> {}

impl<T: Content> PartialOrd for Opaque<T> {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }

    // These need one answer of the prover, where `cmp` may need two.
    #[inline]
    fn lt(&self, other: &Self) -> bool {
        if dialogue::is_in_proof() { T::is_below(self, other) } else { self.cmp(other).is_lt() }
    }

    #[inline]
    fn le(&self, other: &Self) -> bool {
        !other.lt(self)
    }

    #[inline]
    fn gt(&self, other: &Self) -> bool {
        other.lt(self)
    }

    #[inline]
    fn ge(&self, other: &Self) -> bool {
        !self.lt(other)
    }
}

impl<T: Content> Ord for Opaque<T> {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        if !dialogue::is_in_proof() {
            return (self.symbol, &self.real).cmp(&(other.symbol, &other.real));
        }

        if T::is_below(self, other) {
            Ordering::Less
        } else if T::is_below(other, self) {
            Ordering::Greater
        } else {
            Ordering::Equal
        }
    }

    #[inline]
    fn max(self, other: Self) -> Self {
        if dialogue::is_in_proof()
            && let Some(result) = T::extreme([&self, &other], Place::max)
        {
            return result;
        }
        if other < self { self } else { other }
    }

    #[inline]
    fn min(self, other: Self) -> Self {
        if dialogue::is_in_proof()
            && let Some(result) = T::extreme([&self, &other], Place::min)
        {
            return result;
        }
        if other < self { other } else { self }
    }
}

impl<T: Content> Hash for Opaque<T> {
    #[inline]
    fn hash<H: Hasher>(&self, state: &mut H) {
        Self::reveal("hashes");
        if let Some(symbol) = self.symbol {
            symbols::count();
            symbol.hash(state);
        }
        self.real.hash(state);
    }
}

impl<T: Content> Debug for Opaque<T> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        Self::reveal("prints");
        match self.symbol {
            Some(symbol) if self.has_part() => write!(out, "{} {:?}", symbol.text(), self.real),
            Some(symbol) => out.write_str(&symbol.text()),
            None => Debug::fmt(&self.real, out),
        }
    }
}

impl<T: Content + Display> Display for Opaque<T> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        Debug::fmt(self, out)
    }
}

impl<T: Content> Reflect for Opaque<T> {
    fn to_term(&self, form: Form) -> Term {
        Self::reveal("prints");
        match self.symbol {
            Some(symbol) if self.has_part() => {
                Term::phrase("{} {}", &[&Term::words(symbol.text()), &self.real])
            }
            Some(symbol) => Term::words(symbol.text()),
            None => self.real.to_term(form),
        }
    }

    fn data_type() -> DataType {
        T::data_type()
    }
}

impl<T: Content> Renamed for Opaque<T> {
    #[inline]
    fn rename(&mut self, by: &Renaming) {
        match dialogue::running() {
            Running::Engine => self.real.rename(by),
            Running::Handler => Self::reveal("renames"),
            Running::Visit => self.visit(by),
        }
    }
}

impl<T: Content> Bits for Opaque<T> {
    fn bits(&self, domain: Domain) -> u32 {
        Self::reveal("reads the bits of");
        self.real.bits(domain)
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        Self::reveal("flips a bit of");
        self.real.flip(bit, domain);
    }
}

impl<T: Content> Coded for Opaque<T> {
    fn encode(&self, to: &mut Writer<'_>) {
        Self::reveal("encodes");
        self.real.encode(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Self::reveal("decodes");
        T::decode(from).map(Self::from)
    }
}
