//! Gives a test its seeds and its size.
//!
//! In the fast tier, a test has its short form and fixed seeds. `cargo xtask soak` sets the
//! environment variable `SOAK_SEED` to a new number for each unit. A test then has its full size,
//! and its seeds are shifted by that number.

use std::env::{VarError, var};
use std::ops::Range;

/// Returns the value of `SOAK_SEED`, or `None` in the fast tier.
///
/// # Panics
/// If the variable is set, and is not a whole number below 2^32.
pub fn soak_seed() -> Option<u64> {
    match var("SOAK_SEED").map(|text| text.parse::<u32>()) {
        Ok(Ok(seed)) => Some(seed.into()),
        Err(VarError::NotPresent) => None,
        _ => panic!("SOAK_SEED must be a whole number below 2^32"),
    }
}

/// Returns `short` in the fast tier, and `full` in a soak run.
pub fn size<T>(short: T, full: T) -> T {
    if soak_seed().is_some() { full } else { short }
}

/// Returns `fixed` in the fast tier, and a new seed in a soak run.
pub fn seed(fixed: u64) -> u64 {
    fixed + soak_seed().unwrap_or(0)
}

/// Returns the seeds `0..short` in the fast tier, and `full` new seeds in a soak run.
pub fn seeds(short: u64, full: u64) -> Range<u64> {
    seed(0)..seed(size(short, full))
}
