//! The `check` command: bounded model checking of all runs of a protocol.

mod bivalent_run;
pub(crate) mod byzantine_adversary;
pub(crate) mod checkpoint;
mod cross_check;
pub(crate) mod default_bounds;
mod describe_search_bounds;
#[cfg(feature = "hosts")]
mod distributed_search_hosts;
pub(crate) mod group_sizes;
pub(crate) mod message_passing;
mod portfolio;
mod probabilities;
mod question_swarm;
pub(crate) mod rounds;
pub(crate) mod search_args;
