//! Admission of peers in the handshake, and tracking of their supported versions and round-trip
//! times.

use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering::Relaxed};
use std::time::Duration;

use quorate_etcd_api::Histogram;
use quorate_kernel::Process;
use quorate_transport::HandshakeHooks;
use quorate_transport::protocol::handshake::{
    ClusterVersionRange, HandshakeRefusal, LogIdAndLength,
};

use crate::kv::membership::bit;
use crate::shared_state::MemberSharedState;

/// The cluster versions that this binary supports.
///
/// | version | features |
/// | - | - |
/// | 1 | the initial version |
/// | 2 | the cluster version is replicated; background checkpoints |
/// | 3 | chunked snapshots; a quota above 2 GiB |
///
/// The cluster version is the newest that all members support. A format that older binaries cannot
/// read is used only from its version on ([`quorate_mvcc::Store::version`]).
pub const VERSIONS: ClusterVersionRange = ClusterVersionRange { oldest: 1, newest: 3 };

/// The handshake hooks of a member: refuse removed or outdated peers, and record peers' versions
/// and round-trip times.
#[derive(Debug)]
pub(crate) struct PeerAdmission {
    logs: Arc<dyn HandshakeHooks>,
    shared: Arc<MemberSharedState>,
    own: ClusterVersionRange,
    /// The number of processes that vote, if the others are gateways.
    pub(crate) voters: Option<u16>,
    /// The newest cluster version that each process supports; 0 until it has connected.
    newest: Vec<AtomicU16>,
    /// The round-trip times of pings to each process.
    pub(crate) round_trips: Vec<Histogram>,
}

impl PeerAdmission {
    /// Creates the admission state for a group of `n`. This member supports versions up to
    /// `newest`.
    pub(crate) fn new(
        logs: Arc<dyn HandshakeHooks>,
        shared: Arc<MemberSharedState>,
        n: u16,
        newest: u16,
    ) -> Self {
        let own = ClusterVersionRange { newest, ..VERSIONS };
        let newest = (0..n).map(|_| AtomicU16::new(0)).collect();
        let round_trips = (0..n).map(|_| Histogram::default()).collect();
        Self { logs, shared, own, voters: None, newest, round_trips }
    }

    /// Returns the newest version that this member and all `others` are known to support, if it is
    /// above the cluster version.
    pub(crate) fn next_version(&self, others: impl Iterator<Item = u16>) -> Option<u16> {
        let newest = |at| self.newest.get(usize::from(at)).map_or(0, |one| one.load(Relaxed));
        let common = others.map(newest).fold(self.own.newest, u16::min);
        (common > self.shared.store().version()).then_some(common)
    }

    /// Returns a refusal if the cluster version is newer than this member supports, so that it must
    /// stop.
    pub(crate) fn version_refusal(&self) -> Option<HandshakeRefusal> {
        let version = self.shared.store().version();
        let there = ClusterVersionRange { oldest: version, newest: version };
        (version > self.own.newest)
            .then_some(HandshakeRefusal::Versions { local: self.own, remote: there })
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

    /// Returns the range of cluster versions to announce in the handshake. It starts at the current
    /// cluster version, so that peers that cannot read it are refused.
    fn versions(&self) -> ClusterVersionRange {
        let oldest = self.shared.store().version().clamp(self.own.oldest, self.own.newest);
        ClusterVersionRange { oldest, ..self.own }
    }

    fn on_peer_versions(&self, from: u16, versions: ClusterVersionRange) {
        if let Some(newest) = self.newest.get(usize::from(from)) {
            newest.store(versions.newest, Relaxed);
        }
    }

    fn on_round_trip(&self, by: u16, took: Duration) {
        if let Some(round_trips) = self.round_trips.get(usize::from(by)) {
            round_trips.observe(took);
        }
    }
}

#[cfg(test)]
mod tests {
    use quorate_mvcc::Command;

    use super::*;

    #[derive(Debug)]
    struct AcceptAnyLog;

    impl HandshakeHooks for AcceptAnyLog {
        fn own_log(&self) -> LogIdAndLength {
            LogIdAndLength::default()
        }

        fn check_peer_log(&self, _: u16, _: LogIdAndLength) -> Result<(), HandshakeRefusal> {
            Ok(())
        }
    }

    fn versions(newest: u16) -> ClusterVersionRange {
        ClusterVersionRange { oldest: 1, newest }
    }

    /// In a rolling upgrade of three members, the cluster version rises only once all of them
    /// support the new one.
    #[test]
    fn cluster_version_rises_once_all_members_support_it() {
        let shared = Arc::<MemberSharedState>::default();
        let admission = PeerAdmission::new(Arc::new(AcceptAnyLog), shared.clone(), 3, 2);
        let others = || [1, 2].into_iter();
        assert_eq!(admission.next_version(others()), None, "nobody has said anything");
        admission.on_peer_versions(1, versions(2));
        admission.on_peer_versions(2, versions(1));
        assert_eq!(admission.next_version(others()), None, "p2 has the old program");
        assert_eq!(admission.versions(), versions(2), "and may take part");
        admission.on_peer_versions(2, versions(3));
        assert_eq!(admission.next_version(others()), Some(2));
        shared.change(|store| store.apply(&Command::Version(2))).expect("it is never refused");
        assert_eq!(admission.next_version(others()), None);
        assert_eq!(admission.versions().oldest, 2, "the old program may take part no more");
        assert_eq!(admission.version_refusal(), None);
        shared.change(|store| store.apply(&Command::Version(3))).expect("it is never refused");
        assert!(admission.version_refusal().is_some_and(HandshakeRefusal::is_final));
    }
}
