//! Replicated log protocols (state machine replication): all processes apply the same commands in
//! the same order.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Bound, Claim, Domain, Faults, Links, Process, Request, Setup, Timing, Value};
use quorate_problems::LogRequest;

mod batch;
pub mod craq;
mod entry;
mod for_proofs;
mod heartbeat_backoff;
pub mod kafka;
pub mod multi_paxos;
pub mod raft;
pub mod raft_core;
pub mod simplex;
pub mod viewstamped;
pub mod zab;

pub use entry::CommandEntry;
pub use for_proofs::{Repeated, StoredFlag};

/// The immutable configuration of a log protocol whose first leader is known to all.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that commands may carry.
    pub domain: Domain,
    /// The process that is leader when the run starts.
    pub first_leader: Process,
    /// The number of times that each process submits its input value as a write command.
    pub writes_per_process: u64,
    /// Time between two heartbeats, in ticks.
    pub heartbeat_interval_ticks: u64,
}

impl Config {
    fn new(setup: &Setup) -> Result<Self, String> {
        setup.check_known_with(&[], &["each"])?;
        Ok(Self {
            domain: setup.domain,
            first_leader: setup.special,
            writes_per_process: setup.number("each", 1, 0, 1 << 10)?,
            heartbeat_interval_ticks: 2 * setup.delay_ticks + 1,
        })
    }
}

/// The safety requirements of a log, which hold under any non-Byzantine faults.
const SAFETY_REQUIREMENTS: &[&str] = &[
    "log-agreement",
    "exactly-once",
    "in-order",
    "election-safety",
    "log-matching",
    "leader-completeness",
    "monotone-commit",
    "durability",
    "linearizability",
    "integrity",
];

/// Returns claims that the requirements hold under asynchrony, message loss, and any number of
/// crashes and restarts.
fn safety_claims(requirements: &[&'static str]) -> Vec<Claim> {
    let claim = |requirement: &&'static str| {
        Claim::new(requirement, Faults::Crash, Bound::ANY)
            .timed(Timing::Asynchronous)
            .over(Links::Lossy)
            .with_restarts()
    };
    requirements.iter().map(claim).collect()
}

/// Returns requests by which each process writes its input `times` times, one message delay apart.
fn write_requests(times: u32, setup: &Setup, inputs: &[Option<Value>]) -> Vec<Request<LogRequest>> {
    let times = (0..u64::from(times)).map(|time| time * setup.delay_ticks);
    times
        .flat_map(|at_ticks| {
            let all = Request::at_start(inputs.iter().map(|input| input.map(LogRequest::Write)));
            all.into_iter().map(move |request| Request { at_ticks, ..request })
        })
        .collect()
}

/// Returns `times` write requests per process with an input, one message delay apart. The first
/// comes one delay after the start, so that the model checker may interleave them anywhere.
fn delayed_writes(times: u64, setup: &Setup, inputs: &[Option<Value>]) -> Vec<Request<LogRequest>> {
    let times = u32::try_from(times).unwrap_or(u32::MAX);
    let later =
        |one: Request<LogRequest>| Request { at_ticks: one.at_ticks + setup.delay_ticks, ..one };
    write_requests(times, setup, inputs).into_iter().map(later).collect()
}

/// The names of the protocols that can replicate the key-value store.
pub const STORE_PROTOCOLS: &[&str] =
    &["raft", "raft-plain", "raft-no-prevote", "raft-single-server", "simplex"];
