//! Probabilistic model checking: the minimum and maximum probability that all correct processes
//! have decided by a given round.

pub(crate) mod decision_probability;
pub(crate) mod fractions;
mod mdp;
