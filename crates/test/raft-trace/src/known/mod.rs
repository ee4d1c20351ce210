//! The facts that are known of a run so far.

pub(crate) mod facts;
pub(crate) mod log;
pub(crate) mod proof;
pub(crate) mod terms;
