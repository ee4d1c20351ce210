//! The least and the greatest probability that all have decided by a round.

mod backwards;
pub(crate) mod fractions;
pub(crate) mod odds;
