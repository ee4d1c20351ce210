//! Protocols set up on the engines, and runs told as traces and reports.

pub(crate) mod demands;
pub(crate) mod lies;
pub(crate) mod network;
pub(crate) mod place;
pub(crate) mod progress;
pub(crate) mod reproduce;
pub(crate) mod rounds;
pub(crate) mod scripted;
