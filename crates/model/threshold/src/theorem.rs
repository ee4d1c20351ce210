//! What is proved of an automaton: the requirements, the faults and the group sizes, and the
//! sentences of the proof.
//!
//! The prover is the crate `quorate-all-sizes`. These types are here because every verdict has
//! room for them, also in a program without that prover.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt::{self, Display};

use serde::{Deserialize, Serialize};

/// A statement about all runs of an automaton in all groups of some sizes.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Theorem {
    /// The names of the requirements that hold.
    pub requirements: Vec<String>,
    /// The sizes of the groups.
    pub sizes: Sizes,
    /// How up to f processes fail.
    pub faults: FaultKind,
    /// True if processes may restart from stable storage, any number of times.
    pub has_restarts: bool,
    /// True if links may lose and duplicate messages between correct processes.
    pub has_losses: bool,
}

/// How processes fail.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FaultKind {
    /// No process fails.
    None,
    /// A process halts, possibly in the middle of sending.
    Crash,
    /// A process sends arbitrary messages.
    Byzantine,
}

/// The resilience bound `per_n * n >= per_f * f + constant`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Resilience {
    /// The factor of n; at least 1.
    pub per_n: u16,
    /// The factor of f.
    pub per_f: u16,
    /// The constant term.
    pub constant: i16,
}

impl Resilience {
    /// The bound n > f, which every group satisfies.
    pub const ANY: Self = Self { per_n: 1, per_f: 1, constant: 1 };
}

impl Display for Resilience {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let times = |factor: u16| if factor == 1 { String::new() } else { factor.to_string() };
        let (n, f) = (times(self.per_n), times(self.per_f));
        match self.constant {
            1 => write!(out, "{n}n > {f}f"),
            0 => write!(out, "{n}n >= {f}f"),
            more @ 2.. => write!(out, "{n}n >= {f}f + {more}"),
            less => write!(out, "{n}n >= {f}f - {}", less.unsigned_abs()),
        }
    }
}

/// A set of group sizes. All have 0 <= f < n.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Sizes {
    /// The resilience bound.
    pub bound: Resilience,
    /// The least and the greatest n, if it is limited.
    pub n: Option<[u16; 2]>,
    /// The least and the greatest f, if it is limited.
    pub f: Option<[u16; 2]>,
    /// `Some(true)` if n is odd, and `Some(false)` if it is even.
    pub is_odd: Option<bool>,
}

impl Sizes {
    /// Returns all sizes within a resilience bound.
    pub const fn within(bound: Resilience) -> Self {
        Self { bound, n: None, f: None, is_odd: None }
    }

    /// Returns the one size (n, f).
    pub const fn exactly(n: u16, f: u16) -> Self {
        Self { n: Some([n, n]), f: Some([f, f]), ..Self::within(Resilience::ANY) }
    }

    /// Returns true if (n, f) is one of these sizes.
    pub fn contains(&self, n: u16, f: u16) -> bool {
        let Resilience { per_n, per_f, constant } = self.bound;
        let is_in = |range: Option<[u16; 2]>, it| range.is_none_or(|[a, b]| (a..=b).contains(&it));
        let least = i64::from(per_f) * i64::from(f) + i64::from(constant);
        f < n
            && i64::from(per_n) * i64::from(n) >= least
            && is_in(self.n, n)
            && is_in(self.f, f)
            && self.is_odd.is_none_or(|is_odd| is_odd == (n % 2 == 1))
    }
}

/// Formats the sizes as in `all odd n > 4f` or `n = 42, f = 10`.
impl Display for Sizes {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let range = |name, [least, most]: [u16; 2]| match least == most {
            true => format!("{name} = {least}"),
            false => format!("{name} = {least} to {most}"),
        };
        let parity = self.is_odd.map_or("", |is_odd| if is_odd { "odd " } else { "even " });
        match (self.n, self.f) {
            (None, Some([0, 0])) => write!(out, "all {parity}n with f = 0"),
            (None, Some(f)) => write!(out, "all {parity}{} with {}", self.bound, range("f", f)),
            (None, None) => write!(out, "all {parity}{}", self.bound),
            (Some(n), None) => write!(out, "{parity}{} with {}", range("n", n), self.bound),
            (Some(n), Some(f)) if self.bound == Resilience::ANY || n[0] == n[1] && f[0] == f[1] => {
                write!(out, "{parity}{}, {}", range("n", n), range("f", f))
            }
            (Some(n), Some(f)) => {
                write!(out, "{parity}{}, {} with {}", range("n", n), range("f", f), self.bound)
            }
        }
    }
}

/// One statement of a proof, with the reason for its hardest case.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Lemma {
    /// What is true, in one or two sentences.
    pub statement: String,
    /// The case that `steps` refutes, as a sentence. It is empty if there are none.
    pub supposition: String,
    /// Inequalities that add up to a contradiction, each after a few words on where it comes from.
    pub steps: Vec<(String, String)>,
}

impl Lemma {
    /// Returns a lemma that needs no arithmetic.
    pub fn plain(statement: String) -> Self {
        Self { statement, ..Self::default() }
    }
}
