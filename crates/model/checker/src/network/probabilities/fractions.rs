//! Probabilities as fractions.

use indexmap::IndexSet;
use num_rational::BigRational;
use rustc_hash::FxBuildHasher;

/// A probability, exactly.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Exact(pub(crate) BigRational);

impl Exact {
    /// The nearest number of 64 bits, about.
    pub fn about(&self) -> f64 {
        let (above, below) = (self.0.numer().to_string(), self.0.denom().to_string());
        above.parse::<f64>().unwrap_or(0.0) / below.parse::<f64>().unwrap_or(1.0)
    }
}

impl std::fmt::Display for Exact {
    /// `0`, `1` or a fraction in lowest terms, as in `3/4`.
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        std::fmt::Display::fmt(&self.0, out)
    }
}

/// The probability that all correct processes have decided by a round.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct By {
    /// The round.
    pub round: u32,
    /// The least that a scheduler and an adversary can bring it to.
    pub least: Exact,
    /// The greatest.
    pub most: Exact,
}

/// Numbers by number.
pub(crate) type Numbers = IndexSet<BigRational, FxBuildHasher>;
