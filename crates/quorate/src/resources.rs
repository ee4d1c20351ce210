//! What a question may use: time, memory, threads, a checkpoint file and other machines.
//!
//! Resources select no runs. They decide how far the work gets and which engine does it, so less of
//! them can make a verdict inconclusive, but can never turn a proof into a violation or hide an
//! assumption (decision 0075).
//!
//! A *derived* question is one that Quorate makes from the user's, for example with smaller bounds.
//! A *host* is one process of a search that is spread over several machines.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use crate::question::{Budget, Files};

/// The resources of one question, and how much of them it has used.
#[derive(Clone, Debug)]
pub struct Resources {
    /// The time after which the work stops, counted from when the question was asked.
    pub(crate) time: Option<Duration>,
    /// By how many bytes the process may grow.
    pub(crate) memory_bytes: u64,
    pub(crate) threads: usize,
    /// The other processes that take part in the long search, if there are any.
    pub(crate) sharing: Option<Arc<Sharing>>,
    /// The questions that the plan derives share the usage of the question that was asked.
    usage: Arc<Usage>,
}

/// How a search is shared with other processes: an earlier one, a later one, or those on other
/// machines. Only one search of a check is shared, the breadth-first search that may take long.
#[derive(Debug)]
pub(crate) struct Sharing {
    /// The file to which an unfinished search is saved.
    pub(crate) checkpoint: Option<PathBuf>,
    /// That file, if an earlier search has written it. The search then continues from it.
    pub(crate) resume: Option<PathBuf>,
    /// The file with the addresses of all machines.
    pub(crate) hosts: Option<PathBuf>,
}

/// Memory is measured as the growth of the process, so what a notebook or a test held before the
/// question does not count against its limit.
#[derive(Debug)]
struct Usage {
    started: Instant,
    /// The resident bytes of the process when the question was asked.
    bytes_before: u64,
    /// The most resident bytes that were seen since. A search looks a hundred times a second.
    bytes_peak: AtomicU64,
}

fn resident_bytes() -> u64 {
    memory_stats::memory_stats().map_or(0, |stats| stats.physical_mem as u64)
}

/// Returns the checkpoint if an earlier search has written it.
fn existing_checkpoint(files: &Files) -> Option<PathBuf> {
    let path = files.checkpoint.clone()?;
    let Some(hosts) = &files.hosts else { return path.exists().then_some(path) };

    // Host K writes FILE.K, and does not know its number before it has connected. A list of hosts
    // that cannot be read is reported when the hosts connect.
    let most_hosts = std::fs::read_to_string(hosts).ok()?.lines().count();
    for host in 1..=most_hosts {
        let mut name = path.clone().into_os_string();
        name.push(format!(".{host}"));
        if PathBuf::from(name).exists() {
            return Some(path);
        }
    }
    None
}

impl Resources {
    /// Begins to measure the time and the memory against a budget.
    pub fn start(budget: &Budget) -> Self {
        let usage =
            Usage { started: Instant::now(), bytes_before: resident_bytes(), bytes_peak: 0.into() };
        Self {
            time: budget.budget,
            memory_bytes: budget.memory_bytes(),
            threads: budget.threads(),
            sharing: None,
            usage: Arc::new(usage),
        }
    }

    /// Returns these resources with the checkpoint and the hosts that `files` names.
    pub(crate) fn shared_through(self, files: &Files) -> Self {
        if files.checkpoint.is_none() && files.hosts.is_none() {
            return self;
        }

        // Whether to resume is decided once, before any work, because the search creates the file.
        let sharing = Sharing {
            checkpoint: files.checkpoint.clone(),
            resume: existing_checkpoint(files),
            hosts: files.hosts.clone(),
        };
        Self { sharing: Some(Arc::new(sharing)), ..self }
    }

    /// Returns the resources of a derived question, whose budget counts from the same instant.
    pub(crate) fn with_budget(&self, budget: &Budget) -> Self {
        Self {
            time: budget.budget,
            memory_bytes: budget.memory_bytes(),
            threads: budget.threads.map_or(self.threads, |_| budget.threads()),
            ..self.clone()
        }
    }

    /// Returns the time since the question was asked.
    pub(crate) fn elapsed(&self) -> Duration {
        self.usage.started.elapsed()
    }

    /// Returns the instant at which the time is up, if there is one.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.usage.started.checked_add(self.time?)
    }

    /// Returns true if the process has grown by more memory than the budget allows.
    pub fn is_memory_full(&self) -> bool {
        let bytes = resident_bytes();
        self.usage.bytes_peak.fetch_max(bytes, Relaxed);
        bytes.saturating_sub(self.usage.bytes_before) > self.memory_bytes
    }

    /// Returns true if work that has taken `elapsed` has no time or no memory left.
    pub fn is_spent(&self, elapsed: Duration) -> bool {
        self.time.is_some_and(|limit| elapsed >= limit) || self.is_memory_full()
    }

    /// Returns the most memory that the process has had since the question was asked, in bytes.
    pub(crate) fn peak_bytes(&self) -> u64 {
        resident_bytes().max(self.usage.bytes_peak.load(Relaxed))
    }
}

impl Sharing {
    /// Returns the key of the question that asks for the sharing, for an error to name.
    pub(crate) fn key(&self) -> &'static str {
        if self.hosts.is_some() { "hosts" } else { "checkpoint" }
    }
}
