//! The `run` and `replay` commands, which execute a single run.

pub(crate) mod default_example;
pub(crate) mod pending_events;
pub(crate) mod point_of_no_return;
pub(crate) mod replay;
pub(crate) mod synchronous_run;
pub(crate) mod to_scenario;
