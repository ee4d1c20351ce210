//! The server: one member of the replicated key-value store, driven by Raft or Simplex
//! over real sockets and disks.

mod certs;
mod commit_hint;
mod config;
mod consensus_thread;
mod data_dir;
mod data_layout;
mod data_privacy;
mod evidence;
mod evidence_files;
mod heap_trim;
mod keys;
mod kv;
mod log_command;
mod member_list_sync;
mod membership_changes;
mod metrics;
mod node_handle;
mod peer_admission;
mod peer_rate_limit;
pub mod replication;
mod restore;
mod retransmission_filter;
mod serve;
mod service_config;
mod settings;
mod shared_state;
mod signing_keys;
mod startup_admission;
#[cfg(test)]
mod stored_formats;
mod toml_file;
mod traitor;
mod traitor_strategy;
mod value_file;

pub use certs::{make_certificates, make_client_certificates, make_member_certificates};
pub use config::{ClientTls, Config, MEMBER_SLOTS_MAX, MemberAddresses};
pub use data_dir::{
    InitialStore, bootstrap_log, clear_unused, create_log, create_log_from, has_log, running_pid,
};
pub use data_layout::{PEERS_FILE, PUBLIC_KEYS_FILE};
pub use data_privacy::{holds_only, make_data_private};
pub use evidence_files::{EVIDENCE_BYTES_MAX, evidence_file, stored_evidence};
pub use keys::{make_keys, read_public_keys, write_public_keys};
pub use kv::{InitialMembers, KvRequest, KvSetup, KvStateMachine};
pub use node_handle::NodeHandle;
pub use quorate_transport::certs::client_api::{ClientTlsFiles, ServerTlsFiles};
pub use restore::{DataFolder, FolderReport};
pub use serve::{RunningMember, listen, serve_store, start_member};
pub use service_config::ServiceConfig;
pub use settings::{ServerError, Settings, member_id};
pub use shared_state::leadership::LeadershipCounts;
pub use shared_state::{MemberSharedState, NodeStatus};
pub use traitor::Traitor;
pub use traitor_strategy::TraitorStrategy;

/// The function that a member calls before it ends the process itself, because a value cannot be
/// read. The program sets it to flush its log.
pub static BEFORE_EXIT: std::sync::OnceLock<fn()> = std::sync::OnceLock::new();

/// The names of the threads that change the state of a member. If one of them panics, an invariant
/// is false, and the process must end at once.
pub const STATE_THREADS: [&str; 2] =
    [consensus_thread::CONSENSUS_THREAD, kv::apply_queue::APPLY_THREAD];
