//! The messages of Mostéfaoui-Moumen-Raynal (MMR) randomised binary consensus.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Data, Round, Value};

/// A subset of {0, 1}.
#[derive(Clone, Copy, Default, Data)]
pub struct BinarySet {
    /// True if the set contains 0.
    pub zero: bool,
    /// True if the set contains 1.
    pub one: bool,
}

impl BinarySet {
    pub(super) const BOTH: Self = Self { zero: true, one: true };

    /// Returns the set that contains only `value`.
    pub fn singleton(value: Value) -> Self {
        Self { zero: value == Value(0), one: value == Value(1) }
    }

    pub(super) fn contains(self, value: Value) -> bool {
        Self::singleton(value).is_subset(self) && value.0 < 2
    }

    pub(super) fn is_subset(self, other: Self) -> bool {
        self.zero <= other.zero && self.one <= other.one
    }

    pub(super) fn is_empty(self) -> bool {
        self == Self::default()
    }

    pub(super) fn union(self, other: Self) -> Self {
        Self { zero: self.zero || other.zero, one: self.one || other.one }
    }

    /// Returns the members in ascending order.
    pub fn iter(self) -> impl Iterator<Item = Value> {
        [Value(0), Value(1)].into_iter().filter(move |value| self.contains(*value))
    }
}

/// A message of Mostéfaoui-Moumen-Raynal (MMR) randomised binary consensus.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// BVAL: a candidate value in a round's binary-value broadcast.
    Bval(Round, Value),
    /// AUX: the first value that became valid at the sender in a round.
    Aux(Round, Value),
    /// CONF: the valid values of the n-f AUX messages that the sender counted in a round.
    Conf(Round, BinarySet),
    /// TERM: the last round that the sender takes part in, and its decision.
    Term(Round, Value),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Bval(round, value) => format!("bval {round}: {}", name(*value)),
            Self::Aux(round, value) => format!("aux {round}: {}", name(*value)),
            Self::Conf(round, values) => {
                let names: Vec<String> = values.iter().map(name).collect();
                format!("conf {round}: {}", names.join(", "))
            }
            Self::Term(round, value) => format!("term {round}: {}", name(*value)),
        }
    }
}
