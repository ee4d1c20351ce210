//! Probabilities as fractions.

use indexmap::IndexSet;
use num_rational::BigRational;
use rustc_hash::FxBuildHasher;

/// A probability as an exact rational number.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ExactProbability(pub(crate) BigRational);

impl ExactProbability {
    /// Returns a floating-point approximation of this exact probability.
    pub fn to_f64(&self) -> f64 {
        let (numerator, denominator) = (self.0.numer().to_string(), self.0.denom().to_string());
        numerator.parse::<f64>().unwrap_or(0.0) / denominator.parse::<f64>().unwrap_or(1.0)
    }
}

impl std::fmt::Display for ExactProbability {
    /// Writes `0`, `1` or a fraction in lowest terms, such as `3/4`.
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        std::fmt::Display::fmt(&self.0, out)
    }
}

/// The minimum and maximum probability that all correct processes have decided by a round.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RoundDecisionProbability {
    /// The round by which the processes have decided, counted from 1.
    pub round: u32,
    /// The minimum, over all schedulers and adversaries, of the probability of deciding by this
    /// round.
    pub min: ExactProbability,
    /// The maximum, over all schedulers and adversaries, of the probability of deciding by this
    /// round.
    pub max: ExactProbability,
}

/// An interner for rational numbers.
pub(crate) type FractionTable = IndexSet<BigRational, FxBuildHasher>;
