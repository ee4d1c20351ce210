//! Deterministic simulation testing of the server without its sockets, in virtual time.
//!
//! A seed determines a run. Links lose, duplicate and delay messages and are partitioned. Processes
//! pause and crash, even during a commit. Disks tear writes, fail and fill up, and up to f of them
//! flip a bit, lose or misdirect a write, or ignore a sync. Clients read and write throughout. Then
//! the faults stop (GST), and all guarantees are checked. On Simplex the f faulty members lie.

mod client_history;
mod clients;
mod correctness_checks;
mod event_loop;
mod lease_clients;
mod membership_changes;
mod monitored_store;
mod nemesis;
mod script;
mod sim_member;
mod statistics;
pub(crate) mod traitors;

use quorate_protocols::log::raft::Raft;
use quorate_protocols::log::simplex::Simplex;
use quorate_server::replication::{LogCommand, LogProtocol};

pub(crate) use event_loop::{ClusterSimulation, FAULT_PHASE_MAX, MS};
pub(crate) use script::Answer;
pub(crate) use sim_member::MemberInput;
pub(crate) use statistics::Tally;

/// A protocol, with the kind of faults that it is given.
pub(crate) trait Simulated: LogProtocol {
    const IS_BYZANTINE: bool;
}

impl Simulated for Raft<LogCommand> {
    const IS_BYZANTINE: bool = false;
}

impl Simulated for Simplex<LogCommand> {
    const IS_BYZANTINE: bool = true;
}

pub(crate) type RaftWorld = ClusterSimulation<Raft<LogCommand>>;

/// Simulates a run on Raft under random faults, and returns its statistics. Panics at a violation.
pub(crate) fn simulate(seed: u64, dynamic_membership: bool) -> Tally {
    let world = RaftWorld::new(seed, dynamic_membership);
    world.and_then(|world| world.run()).unwrap_or_else(|why| panic!("seed {seed}, {why}"))
}
