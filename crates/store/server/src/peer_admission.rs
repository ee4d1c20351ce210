//! Admission of peers in the handshake, and tracking of their round-trip times.

use std::sync::Arc;
use std::time::Duration;

use quorate_etcd_api::Histogram;
use quorate_kernel::Process;
use quorate_transport::HandshakeHooks;
use quorate_transport::protocol::handshake::{HandshakeRefusal, LogIdAndLength};

use crate::kv::membership::bit;
use crate::shared_state::MemberSharedState;

/// The handshake hooks of a member: refuse removed peers, and record round-trip times.
#[derive(Debug)]
pub(crate) struct PeerAdmission {
    logs: Arc<dyn HandshakeHooks>,
    shared: Arc<MemberSharedState>,
    /// The number of processes that vote, if the others are gateways.
    pub(crate) voters: Option<u16>,
    /// The round-trip times of pings to each process.
    pub(crate) round_trips: Vec<Histogram>,
}

impl PeerAdmission {
    /// Creates the admission state for a group of `n`.
    pub(crate) fn new(
        logs: Arc<dyn HandshakeHooks>,
        shared: Arc<MemberSharedState>,
        n: u16,
    ) -> Self {
        let round_trips = (0..n).map(|_| Histogram::default()).collect();
        Self { logs, shared, voters: None, round_trips }
    }
}

impl HandshakeHooks for PeerAdmission {
    fn own_log(&self) -> LogIdAndLength {
        self.logs.own_log()
    }

    fn check_peer_log(&self, from: u16, log: LogIdAndLength) -> Result<(), HandshakeRefusal> {
        // A removed member's vote may be needed until the protocol has applied the removal.
        let known = self.shared.status();
        // A gateway has promised nothing, so it may come back with an empty log.
        if self.voters.is_some_and(|voters| from >= voters) {
            return Ok(());
        }
        let members = known.voters | known.learners;
        let in_configuration = members == 0 || members & bit(Process(from)) != 0;
        if !in_configuration && self.shared.store().members().has_removed(from) {
            return Err(HandshakeRefusal::Removed { from });
        }
        self.logs.check_peer_log(from, log)
    }

    fn on_round_trip(&self, by: u16, took: Duration) {
        if let Some(round_trips) = self.round_trips.get(usize::from(by)) {
            round_trips.observe(took);
        }
    }
}
