//! A process of a group on a machine: any protocol of the catalogue between sockets and disks, and
//! the replicated store that a protocol with a log drives.

mod admission;
mod archive;
mod certs;
mod changes;
mod config;
mod data;
mod gatekeeper;
mod kv;
mod memory;
mod metrics;
mod owner;
mod peers;
mod replica;
mod serve;
mod service;
mod settings;
mod shared;

pub use certs::{make_certificates, make_client_certificates};
pub use config::{Clients, Config, Member, SEATS_MAX};
pub use data::{begin_log, begin_log_with, clear_unused, has_log, runs_as};
pub use gatekeeper::VERSIONS;
pub use kv::{Ask, Founders, Kv};
pub use quorate_transport::certs::clients::{ClientFiles, TrustFiles};
pub use replica::Handle;
pub use serve::{Keeper, keep_store, listen, serve_store};
pub use service::Service;
pub use settings::{Failure, Settings, member_id};
pub use shared::leadership::LeadershipCounts;
pub use shared::{Known, Shared};

/// The names of the threads that change the state of a member. If one of them panics, an invariant
/// is false, and the process must end at once.
pub const STATE_THREADS: [&str; 2] = [owner::OWNER_THREAD, kv::backlog::APPLY_THREAD];
