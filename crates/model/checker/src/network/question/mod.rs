//! The question about runs on a network, and its answer: plain data.

pub(crate) mod copies;
pub(crate) mod cut_off;
pub(crate) mod fairness;
pub(crate) mod findings;
pub(crate) mod run;
pub(crate) mod scope;
pub(crate) mod symmetry;
