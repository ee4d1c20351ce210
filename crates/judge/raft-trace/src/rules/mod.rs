//! The rules of Raft, as checks of one event against the reconstructed state.

mod commit;
mod confirmed_responses;
mod election;
mod log_changes;
mod messages;
mod restart;
