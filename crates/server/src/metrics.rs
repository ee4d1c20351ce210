//! What is counted, for Prometheus.

use std::fmt::Write;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use crate::gatekeeper::Gatekeeper;
use crate::replica::Metrics;
use crate::shared::Shared;
use crate::shared::leadership::LeadershipCounts;

/// Everything that is counted of one process.
#[derive(Debug)]
pub(crate) struct Counted {
    pub(crate) shared: Arc<Shared>,
    pub(crate) links: Arc<quorate_wire::Links>,
    pub(crate) gate: Arc<Gatekeeper>,
    pub(crate) n: u16,
    pub(crate) me: u16,
    /// The numbers by which clients know the processes.
    pub(crate) ids: Vec<u64>,
}

impl Metrics for Counted {
    fn text(&self) -> String {
        let known = self.shared.known();
        let mut text = String::new();
        let mut put = |name: &str, kind: &str, help: &str, value: u64| {
            let _ = write!(text, "# HELP {name} {help}\n# TYPE {name} {kind}\n{name} {value}\n");
        };
        put("quorate_term", "gauge", "The term, or the round of the highest ballot.", known.term);
        let leads = u64::from(known.leader.is_some());
        put("quorate_has_leader", "gauge", "Whether a leader is known.", leads);
        put("quorate_commit_index", "gauge", "The last index committed and applied.", known.commit);
        put("quorate_last_index", "gauge", "The last index of the log.", known.last);
        put("quorate_disk_bytes", "gauge", "What the log takes on the disk.", known.disk_bytes);
        let batches = known.batches;
        put("quorate_log_batches_total", "counter", "Batches of the log, a sync each.", batches);
        put("quorate_commands_total", "counter", "Commands applied.", known.commands);
        put(
            "quorate_commits_total",
            "counter",
            "Times that steps were finished, with a sync or without.",
            known.commits,
        );
        put("quorate_garbled_total", "counter", "Messages refused.", known.garbled);
        let corrupt = u64::from(known.corrupt);
        put("quorate_corrupt", "gauge", "Whether no majority has this process's state.", corrupt);
        let alarmed = known.alarmed.count_ones().into();
        put("quorate_alarmed", "gauge", "Processes whose states differ.", alarmed);
        put(
            "quorate_compared_total",
            "counter",
            "Parts of the state that were the same.",
            known.compared,
        );
        let LeadershipCounts { terms, leaders, lost } = known.leadership;
        put("quorate_terms_total", "counter", "Terms that began, one for each election.", terms);
        put("quorate_leaders_total", "counter", "Leaders of whom was heard.", leaders);
        put(
            "quorate_quorum_lost_total",
            "counter",
            "Times that no leader was known any more.",
            lost,
        );
        let keys = self.shared.store().len() as u64;
        let version = self.shared.store().version().into();
        put("quorate_version", "gauge", "The version of the group.", version);
        put("quorate_keys", "gauge", "How many keys there are.", keys);
        text.push_str(&self.peers());
        text.push_str(&self.as_etcd());
        text
    }
}

/// The memory that this process has, in bytes; 0 where the system does not say.
fn resident_bytes() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let kilobytes = line.and_then(|line| line.trim().strip_suffix(" kB")?.parse::<u64>().ok());
    kilobytes.unwrap_or(0) * 1024
}

impl Counted {
    /// The same by the names that etcd has, for its dashboards and rules: those for which there is
    /// a number here.
    fn as_etcd(&self) -> String {
        let known = self.shared.known();
        let leader_changes = known.leadership.leaders.saturating_sub(1);
        let (bytes, quota) = (known.bytes, self.shared.store().quota().limit());
        let all: [(&str, &str, u64); 12] = [
            ("etcd_server_has_leader", "gauge", known.leader.is_some().into()),
            ("etcd_server_is_leader", "gauge", (known.leader == Some(self.me)).into()),
            ("etcd_server_leader_changes_seen_total", "counter", leader_changes),
            ("etcd_server_proposals_committed_total", "gauge", known.commit),
            ("etcd_server_proposals_applied_total", "gauge", known.commit),
            ("etcd_server_proposals_pending", "gauge", self.shared.pending.load(Relaxed)),
            ("etcd_server_proposals_failed_total", "counter", self.shared.failed.load(Relaxed)),
            ("etcd_server_quota_backend_bytes", "gauge", quota),
            ("etcd_mvcc_db_total_size_in_bytes", "gauge", bytes),
            ("etcd_mvcc_db_total_size_in_use_in_bytes", "gauge", bytes),
            ("etcd_debugging_mvcc_keys_total", "gauge", self.shared.store().len() as u64),
            ("process_resident_memory_bytes", "gauge", resident_bytes()),
        ];
        let line = |(name, kind, value)| format!("# TYPE {name} {kind}\n{name} {value}\n");
        let mut text = all.map(line).concat();
        let name = "etcd_disk_wal_fsync_duration_seconds";
        let _ = writeln!(text, "# TYPE {name} histogram");
        self.shared.syncs.write(&mut text, name, "");
        text + &self.peers_as_etcd()
    }

    /// The traffic between members; etcd names the other one by its number.
    fn peers_as_etcd(&self) -> String {
        type Count = fn(&quorate_wire::Counters) -> u64;
        let kinds: [(&str, &str, Count); 3] = [
            ("etcd_network_peer_sent_bytes_total", "To", |one| one.sent_bytes.get()),
            ("etcd_network_peer_received_bytes_total", "From", |one| one.received_bytes.get()),
            ("etcd_network_peer_sent_failures_total", "To", |one| one.dropped_messages.get()),
        ];
        let mut text = String::new();
        for (name, label, count) in kinds {
            let _ = writeln!(text, "# TYPE {name} counter");
            for (at, counters) in self.met() {
                let id = self.ids.get(usize::from(at)).copied().unwrap_or_default();
                let _ = writeln!(text, "{name}{{{label}=\"{id:x}\"}} {}", count(counters));
            }
        }
        let name = "etcd_network_peer_round_trip_time_seconds";
        let _ = writeln!(text, "# TYPE {name} histogram");
        for (id, round_trips) in self.ids.iter().zip(&self.gate.round_trips) {
            if !round_trips.is_empty() {
                round_trips.write(&mut text, name, &format!("To=\"{id:x}\""));
            }
        }
        text
    }

    /// The processes to or from which a connection was tried: others may come later.
    fn met(&self) -> impl Iterator<Item = (u16, &quorate_wire::Counters)> {
        let all = (0..self.n).filter_map(|at| Some((at, self.links.counters(at)?)));
        all.filter(|(_, one)| one.dialled.get() + one.failed.get() + one.accepted.get() > 0)
    }

    fn peers(&self) -> String {
        let mut text = String::new();
        let known = self.shared.known();
        let members = known.voters | known.learners;
        let all = (0..self.n).filter(|at| members >> at & 1 == 1);
        let all = all.filter_map(|at| Some((at, self.links.counters(at)?)));
        let all: Vec<_> = all.collect();
        type Count = fn(&quorate_wire::Counters) -> u64;
        let kinds: [(&str, &str, Count); 5] = [
            ("quorate_peer_sent_bytes_total", "Bytes sent.", |one| one.sent_bytes.get()),
            ("quorate_peer_received_bytes_total", "Bytes received.", |one| {
                one.received_bytes.get()
            }),
            ("quorate_peer_sent_total", "Messages sent.", |one| one.sent_messages.get()),
            ("quorate_peer_dropped_total", "Messages dropped.", |one| one.dropped_messages.get()),
            ("quorate_peer_dialled_total", "Connections made.", |one| one.dialled.get()),
        ];
        for (name, help, count) in kinds {
            let _ = write!(text, "# HELP {name} {help}\n# TYPE {name} counter\n");
            for (at, counters) in &all {
                let _ = writeln!(text, "{name}{{peer=\"p{at}\"}} {}", count(counters));
            }
        }
        text
    }
}
