//! Deterministic simulation testing of the server without its sockets, in virtual time.
//!
//! A seed determines a run. Links lose, duplicate and delay messages and are partitioned. Processes
//! pause and crash, even during a commit. Disks tear writes, fail and fill up, and up to f of them
//! flip a bit, lose or misdirect a write, or ignore a sync. Clients read and write throughout. Then
//! the faults stop (GST), and all guarantees are checked.

pub(crate) mod client_history;
mod clients;
mod correctness_checks;
mod event_loop;
mod lease_clients;
mod membership_changes;
mod monitored_store;
mod nemesis;
mod sim_member;
mod statistics;

use quorate_protocols::log::raft::{Message, Raft};
use quorate_replication::{LogCommand, LogProtocol};

pub(crate) use statistics::Tally;

/// A replicated log protocol on which the simulated store can run.
pub(crate) trait SimulatedProtocol: LogProtocol {
    /// Returns whether a message with a snapshot is a leader's `InstallSnapshot` rather than a
    /// vote.
    fn is_install(message: &Self::Message) -> bool;
}

impl SimulatedProtocol for Raft<LogCommand> {
    fn is_install(message: &Message<LogCommand>) -> bool {
        matches!(message, Message::InstallSnapshot { .. })
    }
}

/// The protocols that the simulation supports.
pub(crate) const PROTOCOLS: &[&str] = &["raft"];

/// The protocol name that makes the simulation run Raft with membership changes.
pub(crate) const MEMBERS: &str = "raft-members";

/// Simulates one run of the store under random faults. Returns its statistics, or a description of
/// the violation found.
pub(crate) fn simulate(protocol: &str, seed: u64) -> Result<Tally, String> {
    match protocol {
        "raft" => event_loop::ClusterSimulation::<Raft<LogCommand>>::new(seed, false)?.run(),
        MEMBERS => event_loop::ClusterSimulation::<Raft<LogCommand>>::new(seed, true)?.run(),
        other => Err(format!("there is no simulation of {other}: take {}", PROTOCOLS.join(" or "))),
    }
}
