//! `run` and `replay`: one run.

pub(crate) mod first;
pub(crate) mod next;
pub(crate) mod replay;
pub(crate) mod scenario;
pub(crate) mod single;
pub(crate) mod turning;
