//! The rules of Raft, as methods that look at one event.

mod commit;
mod election;
mod messages;
mod proof;
mod restart;
mod store;
