//! Helpers for bounding the probability that a randomised protocol has not yet decided.

use quorate_kernel::{TailProbability, Value};

/// Returns `base` to the power of `exponent`, by repeated squaring.
pub(crate) fn power(base: f64, exponent: u32) -> f64 {
    let (mut result, mut square, mut rest) = (1.0, base, exponent);
    while rest > 0 {
        if rest & 1 == 1 {
            result *= square;
        }
        square *= square;
        rest >>= 1;
    }
    result
}

/// Returns the common input if every process has an input and all inputs are equal.
pub(crate) fn unanimous(inputs: &[Option<Value>]) -> Option<Value> {
    let first = inputs.first().copied().flatten()?;
    inputs.iter().all(|input| *input == Some(first)).then_some(first)
}

/// Returns an exact tail probability.
pub(crate) fn exactly(probability: f64) -> TailProbability {
    TailProbability { probability, exact: true }
}

/// Returns an upper bound on a tail probability, capped at 1.
pub(crate) fn at_most(probability: f64) -> TailProbability {
    TailProbability { probability: probability.min(1.0), exact: false }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn powers_are_products() {
        for exponent in 0..20 {
            let product: f64 = (0..exponent).map(|_| 0.75).product();
            assert!((power(0.75, exponent) - product).abs() < 1e-12, "0.75^{exponent}");
        }
        assert!(power(0.5, u32::MAX) < 1e-300);
    }
}
