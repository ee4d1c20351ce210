//! The seam between the state machine and what its group assumes of faulty members.

use std::fmt::Debug;
use std::time::Duration;

use quorate_kernel::{Process, Protocol};
use quorate_mvcc::{Command, Error};
use quorate_problems::LogOutput;
use quorate_runtime::SnapshotStream;

use super::KvSetup;
use super::leases::LeaseQuery;
use super::member::Member;
use super::member::pending_requests::BarrierWaiter;
use crate::log_command::LogCommand;

/// All that the state machine does in one way if members only crash, and in another if they may
/// lie.
pub trait FaultModel<P: Protocol>: Debug + 'static {
    /// True if a snapshot travels with the protocol's message, and one sender is believed.
    const TRUSTS_SNAPSHOTS: bool;

    fn new(setup: KvSetup, member: &mut Member) -> Self;

    /// Returns the term that clients are told.
    fn term(protocol: &P) -> u64;

    /// Returns true if clients may write through this process.
    fn takes_writes(&self) -> bool {
        true
    }

    /// Returns true if a command may be applied only when the step that commits it is durable.
    fn awaits_sync(&self) -> bool {
        false
    }

    /// Completes `waiter` once everything that is committed now is applied here.
    fn barrier(&mut self, member: &mut Member, waiter: BarrierWaiter);

    /// Answers a client's query, or drops it so that the client asks again.
    fn query_lease(&mut self, member: &mut Member, query: LeaseQuery);

    /// Asks `to`, or else the next voter, to lead in place of this member.
    fn transfer_leadership(&self, _member: &mut Member, _to: Option<Process>) {}

    /// Sees an output when the protocol gives it.
    fn on_output(&mut self, _output: &LogOutput<LogCommand>) {}

    /// Sees an output of `term` when all before it is applied.
    fn on_apply(&mut self, _member: &mut Member, _output: &LogOutput<LogCommand>, _term: u64) {}

    /// Returns the command for which the entry of the next slot stands. `None` changes no key, and
    /// an error is the answer to its client.
    fn admit(
        &self,
        member: &mut Member,
        origin: Process,
        entry: &LogCommand,
    ) -> Option<Result<Command, Error>>;

    /// Does the periodic work, such as ending leases.
    fn tick(&mut self, member: &mut Member, now: Duration);

    /// Finds out who leads and queues messages, when all steps so far are durable.
    fn on_durable(&mut self, member: &mut Member, protocol: &P);

    /// Handles a message outside the log.
    fn on_message(&mut self, member: &mut Member, from: Process, payload: &[u8]);

    /// Returns false to withhold a message from the protocol. A command in it must not reach the
    /// protocol if its deadline has passed by `sender_time`, in ticks of the sender's clock.
    fn admits(&mut self, from: Process, message: &mut P::Message, sender_time: u64) -> bool;

    /// Returns the next withheld message that the protocol may see now.
    fn poll_released(&mut self) -> Option<(Process, P::Message)> {
        None
    }

    /// Does a bounded part of the deferred work.
    fn work(&mut self) {}

    fn has_work(&self) -> bool {
        false
    }

    /// Returns true if large messages should be dropped until the store has caught up.
    fn is_congested(&self) -> bool {
        false
    }

    /// Learns that a snapshot for `stable` is due, and whether the one before it was missed.
    fn on_snapshot_due(&mut self, _stable: &P::Stable, _has_missed: bool) {}

    /// Sees the snapshot that was due.
    fn on_snapshot(&mut self, _snapshot: &dyn SnapshotStream) {}
}
