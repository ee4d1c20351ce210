//! Plain data types for the input and the results of the model checker for message-passing
//! protocols.

pub(crate) mod ballots;
pub(crate) mod bounds_hit;
pub(crate) mod fairness;
pub(crate) mod findings;
pub(crate) mod run;
pub(crate) mod scope;
pub(crate) mod symmetry;
pub(crate) mod termination;
pub(crate) mod twin_slots;
