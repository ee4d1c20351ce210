//! The member's metrics, in Prometheus text format.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use quorate_etcd_api::MetricsScrape;
use quorate_transport::PeerCounters;

use crate::node_handle::MetricsSource;
use crate::peer_admission::PeerAdmission;
use crate::shared_state::MemberSharedState;
use crate::shared_state::leadership::LeadershipCounts;
use crate::shared_state::stalls::StallCounts;

/// The sources of one member's metrics.
#[derive(Debug)]
pub(crate) struct MemberMetrics {
    pub(crate) shared: Arc<MemberSharedState>,
    pub(crate) links: Arc<quorate_transport::PeerLinks>,
    pub(crate) admission: Arc<PeerAdmission>,
    pub(crate) n: u16,
    pub(crate) me: u16,
    /// The etcd member id of each process.
    pub(crate) ids: Vec<u64>,
}

impl MetricsSource for MemberMetrics {
    fn text(&self) -> String {
        let mut scrape = MetricsScrape::default();
        self.own(&mut scrape);
        self.as_etcd(&mut scrape);
        self.peers(&mut scrape);
        self.peers_as_etcd(&mut scrape);
        scrape.text()
    }
}

impl MemberMetrics {
    fn own(&self, scrape: &mut MetricsScrape) {
        let known = self.shared.status();
        let keys = self.shared.store().len() as u64;
        let mut gauge = |name, help, value| scrape.gauge(name, help, &[], value);
        gauge("quorate_term", "The term, or the round of the highest ballot.", known.term);
        gauge("quorate_has_leader", "Whether a leader is known.", known.leader.is_some().into());
        gauge("quorate_commit_index", "The last index committed.", known.commit);
        gauge("quorate_last_index", "The last index of the log.", known.last);
        gauge("quorate_disk_bytes", "The size of the log on disk.", known.disk_bytes);
        gauge("quorate_corrupt", "Whether no majority has this state.", known.corrupt.into());
        let alarmed = known.alarmed.count_ones().into();
        gauge("quorate_alarmed", "Processes whose states differ.", alarmed);
        gauge("quorate_keys", "The number of keys.", keys);
        let StallCounts { is_stalled, stalls, slow_syncs } = self.shared.stalls.counts();
        gauge("quorate_stalled", "Whether consensus is stalled (1 s).", is_stalled.into());
        let LeadershipCounts { terms, leaders, lost } = known.leadership;
        let mut counter = |name, help, value| scrape.counter(name, help, &[], value);
        counter("quorate_log_batches_total", "Batches of the log, a sync each.", known.batches);
        counter("quorate_commands_total", "Commands applied.", known.commands);
        counter("quorate_commits_total", "Group commits, with or without a sync.", known.commits);
        counter("quorate_stalls_total", "Consensus stalls of a second or more.", stalls);
        counter("quorate_slow_syncs_total", "Syncs that took half a second or more.", slow_syncs);
        counter("quorate_garbled_total", "Undecodable messages.", known.undecodable);
        counter("quorate_compared_total", "Hash checks that matched a peer.", known.hash_matches);
        counter("quorate_terms_total", "Terms that began, one for each election.", terms);
        counter("quorate_leaders_total", "Leaders observed.", leaders);
        counter("quorate_quorum_lost_total", "Times that the leader was lost.", lost);
    }

    /// Exports the metrics that have an etcd equivalent under etcd's names, for existing dashboards
    /// and alerts.
    fn as_etcd(&self, scrape: &mut MetricsScrape) {
        let known = self.shared.status();
        let keys = self.shared.store().len() as u64;
        let quota = self.shared.store().quota().limit();
        let (leads, pending) = (known.leader == Some(self.me), self.shared.pending.load(Relaxed));
        let mut gauge = |name, help, value| scrape.gauge(name, help, &[], value);
        gauge("etcd_server_has_leader", "Whether it has a leader.", known.leader.is_some().into());
        gauge("etcd_server_is_leader", "Whether this member leads.", leads.into());
        gauge("etcd_server_proposals_committed_total", "The last index committed.", known.commit);
        gauge("etcd_server_proposals_applied_total", "The last index applied.", known.applied);
        gauge("etcd_server_proposals_pending", "Commands that clients wait for.", pending);
        gauge("etcd_server_quota_backend_bytes", "The largest size of the store.", quota);
        gauge("etcd_mvcc_db_total_size_in_bytes", "The size of the store.", known.bytes);
        gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "The size of the store.", known.bytes);
        gauge("etcd_debugging_mvcc_keys_total", "The number of keys.", keys);
        let changes = known.leadership.leaders.saturating_sub(1);
        let failed = self.shared.failed.load(Relaxed);
        let mut counter = |name, help, value| scrape.counter(name, help, &[], value);
        counter("etcd_server_leader_changes_seen_total", "Changes of the leader.", changes);
        counter("etcd_server_proposals_failed_total", "Proposals that failed.", failed);
        let name = "etcd_disk_wal_fsync_duration_seconds";
        scrape.histogram(name, "How long syncs of the log took.", &[], &self.shared.syncs);
    }

    /// Exports, under etcd's names, the traffic with each peer to or from which a connection was
    /// attempted.
    fn peers_as_etcd(&self, scrape: &mut MetricsScrape) {
        for ((at, id), round_trips) in (0..).zip(&self.ids).zip(&self.admission.round_trips) {
            let id = format!("{id:x}");
            if !round_trips.is_empty() {
                let name = "etcd_network_peer_round_trip_time_seconds";
                scrape.histogram(name, "Round trips to a member.", &[("To", &id)], round_trips);
            }
            let tried =
                |one: &PeerCounters| one.dialled.get() + one.failed.get() + one.accepted.get();
            let Some(link) = self.links.counters(at).filter(|one| tried(one) > 0) else { continue };
            for (name, help, label, count) in [
                ("sent_bytes", "Bytes sent.", "To", &link.sent_bytes),
                ("received_bytes", "Bytes received.", "From", &link.received_bytes),
                ("sent_failures", "Messages dropped.", "To", &link.dropped_messages),
            ] {
                let name = format!("etcd_network_peer_{name}_total");
                scrape.counter(&name, help, &[(label, &id)], count.get());
            }
        }
    }

    fn peers(&self, scrape: &mut MetricsScrape) {
        let known = self.shared.status();
        let members = known.voters | known.learners;
        for at in (0..self.n).filter(|at| members >> at & 1 == 1) {
            let Some(link) = self.links.counters(at) else { continue };
            let (name, convicted) = (format!("p{at}"), known.convicted >> at & 1);
            let peer = [("peer", name.as_str())];
            scrape.gauge(
                "quorate_peer_convicted",
                "Whether it is proved to lie.",
                &peer,
                convicted,
            );
            for (name, help, count) in [
                ("quorate_peer_sent_bytes_total", "Bytes sent.", &link.sent_bytes),
                ("quorate_peer_received_bytes_total", "Bytes received.", &link.received_bytes),
                ("quorate_peer_sent_total", "Messages sent.", &link.sent_messages),
                ("quorate_peer_dropped_total", "Messages dropped.", &link.dropped_messages),
                ("quorate_peer_dialled_total", "Connections made.", &link.dialled),
            ] {
                scrape.counter(name, help, &peer, count.get());
            }
        }
    }
}
