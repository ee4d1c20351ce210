//! Protocols that replicate a log: all apply the same commands in the same order.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Bound, Claim, Domain, Faults, Links, Process, Request, Setup, Timing, Value};
use quorate_problems::Call;

mod batch;
pub mod craq;
mod entry;
pub mod kafka;
pub mod multi_paxos;
mod pace;
pub mod paxos_core;
pub mod raft;
pub mod raft_core;
pub mod viewstamped;
pub mod zab;

pub use entry::Entry;

/// The configuration of a log whose first leader is known to all; it never changes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that commands may carry.
    pub domain: Domain,
    /// The first leader.
    pub first: Process,
    /// The number of times that each process proposes its value.
    pub times: u64,
    /// Time between two heartbeats, in ticks.
    pub beat_ticks: u64,
}

impl Config {
    fn new(setup: &Setup) -> Result<Self, String> {
        setup.only_or(&[], &["each"])?;
        Ok(Self {
            domain: setup.domain,
            first: setup.special,
            times: setup.number("each", 1, 0, 1 << 10)?,
            beat_ticks: 2 * setup.delay_ticks + 1,
        })
    }
}

/// The requirements of a log that hold whatever fails, as long as nobody lies.
const SAFE: &[&str] = &[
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

/// The claims that these hold.
fn safe(requirements: &[&'static str]) -> Vec<Claim> {
    let claim = |requirement: &&'static str| {
        Claim::new(requirement, Faults::Crash, Bound::ANY)
            .timed(Timing::Asynchronous)
            .over(Links::Lossy)
            .with_restarts()
    };
    requirements.iter().map(claim).collect()
}

/// Each process's input as a command, so many times, a delay apart.
fn writes(times: u32, setup: &Setup, inputs: &[Option<Value>]) -> Vec<Request<Call>> {
    let times = (0..u64::from(times)).map(|time| time * setup.delay_ticks);
    times
        .flat_map(|at_ticks| {
            let all = Request::at_once(inputs.iter().map(|input| input.map(Call::Write)));
            all.into_iter().map(move |request| Request { at_ticks, ..request })
        })
        .collect()
}

/// The same a delay later: a search may then put them anywhere.
fn later_writes(times: u64, setup: &Setup, inputs: &[Option<Value>]) -> Vec<Request<Call>> {
    let times = u32::try_from(times).unwrap_or(u32::MAX);
    let later = |one: Request<Call>| Request { at_ticks: one.at_ticks + setup.delay_ticks, ..one };
    writes(times, setup, inputs).into_iter().map(later).collect()
}

/// The protocols that can drive the store.
pub const STORES: &[&str] =
    &["raft", "raft-plain", "raft-no-prevote", "raft-single-server", "multi-paxos"];
