//! What a question may use: time, memory, threads, a checkpoint file and other machines.
//!
//! Resources select no runs. They decide how far the work gets and which engine does it, so less of
//! them can make a verdict inconclusive, but can never turn a proof into a violation or hide an
//! assumption (decision 0075).
//!
//! A question has one deadline, which counts from its first entrance. The engines look at it and
//! end with what they have. Some work remains then, such as recording a counterexample, and gets a
//! short *overtime*. At its end the work is given up, whatever it is doing (decision 0090).
//!
//! A *derived* question is one that Quorate makes from the user's, for example with smaller bounds.
//! A *host* is one process of a search that is spread over several machines.

use std::path::PathBuf;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use quorate_simulator::watchdog::{Allowance, GRACE, Resource};

use super::{Budget, Files};

/// The least time and memory after which work is given up. With less, it could not even say what
/// it has found.
const OVERRUN_TIME_MIN: Duration = Duration::from_secs(1);
const OVERRUN_BYTES_MIN: u64 = 100 << 20;

/// The percentage of its memory at which work is given up. The engines stop at 100.
const OVERRUN_PERCENT: u64 = 115;

/// The further percentage for a search that is to be saved, since that would be lost.
const EXCUSED_PERCENT: u64 = 35;

/// The largest size of a file with the addresses of hosts.
pub(crate) const HOSTS_BYTES_MAX: u64 = 1 << 20;

/// The resources of one question, and how much of them it has used.
#[derive(Clone, Debug)]
pub struct Resources {
    /// The time after which the work stops, counted from when the question was asked.
    pub(crate) time: Option<Duration>,
    /// The end of that time, which the engines leave to the work that must follow theirs.
    reserve: Duration,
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
    /// The time up to which the work is not given up, because it has been saving a search.
    excused_for: Mutex<Duration>,
}

/// Two are equal if they measure the same question.
impl PartialEq for Resources {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.usage, &other.usage)
    }
}

impl Eq for Resources {}

fn resident_bytes() -> u64 {
    memory_stats::memory_stats().map_or(0, |stats| stats.physical_mem as u64)
}

/// Returns the checkpoint if an earlier search has written it.
fn existing_checkpoint(files: &Files) -> Option<PathBuf> {
    let path = files.checkpoint.clone()?;
    let Some(hosts) = &files.hosts else { return path.exists().then_some(path) };

    // Host K writes FILE.K, and does not know its number before it has connected. A list of hosts
    // that cannot be read is reported when the hosts connect.
    let most_hosts = quorate_files::read_text(hosts, HOSTS_BYTES_MAX).ok()?.lines().count();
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
        let usage = Usage {
            started: Instant::now(),
            bytes_before: resident_bytes(),
            bytes_peak: 0.into(),
            excused_for: Mutex::default(),
        };
        Self {
            time: budget.budget,
            reserve: Duration::ZERO,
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
    #[must_use]
    pub fn with_budget(&self, budget: &Budget) -> Self {
        Self {
            time: budget.budget,
            memory_bytes: budget.memory_bytes(),
            threads: budget.threads.map_or(self.threads, |_| budget.threads()),
            ..self.clone()
        }
    }

    /// Lets the engines end earlier, because much work must follow theirs.
    pub(crate) fn with_reserve(self) -> Self {
        let reserve = (self.time.unwrap_or_default() / 5).min(Duration::from_secs(3));
        Self { reserve, ..self }
    }

    /// Returns the time since the question was asked.
    pub(crate) fn elapsed(&self) -> Duration {
        self.usage.started.elapsed()
    }

    /// Returns the instant at which the time of the engines is up, if there is one.
    pub fn deadline(&self) -> Option<Instant> {
        self.usage.started.checked_add(self.time?.saturating_sub(self.reserve))
    }

    /// Returns the instant at which so many percent of the overtime are over, if there is a
    /// deadline. A longer budget has a longer overtime, since it leaves more to be cleaned up.
    pub(crate) fn overtime(&self, percent: u32) -> Option<Instant> {
        let (deadline, time) = (self.deadline()?, self.time?.max(OVERRUN_TIME_MIN));
        let end = self.usage.started.checked_add(time.saturating_add(time / 10 + GRACE))?;
        deadline.checked_add((end - deadline) / 100 * percent)
    }

    /// Returns true if so many percent of the overtime are over.
    pub(crate) fn is_past_overtime(&self, percent: u32) -> bool {
        self.overtime(percent).is_some_and(|end| Instant::now() >= end)
    }

    /// Does work that may take any time, because giving it up would lose a search that is to be
    /// saved. A further overtime follows it.
    pub(crate) fn excused<T>(&self, work: impl FnOnce() -> T) -> T {
        let excuse = |time| {
            *self.usage.excused_for.lock().unwrap_or_else(PoisonError::into_inner) = time;
        };
        excuse(Duration::MAX);
        let done = work();
        excuse(self.elapsed() + self.elapsed() / 10 + GRACE);
        done
    }

    /// Says how the work stands with its budget.
    pub(crate) fn allowance(&self) -> Allowance {
        if let Some(resource) = self.overrun(Duration::ZERO, OVERRUN_PERCENT) {
            Allowance::Overrun(resource)
        } else if self.is_memory_full() {
            Allowance::Spent(Resource::Memory)
        } else if self.deadline().is_some_and(|end| Instant::now() >= end) {
            Allowance::Spent(Resource::Time)
        } else {
            Allowance::Left
        }
    }

    /// Returns what a program has overrun so far that it must exit. That is a little more than
    /// what makes the library give up, so the library can answer first.
    pub fn overrun_of_program(&self) -> Option<Resource> {
        self.overrun(GRACE / 3, OVERRUN_PERCENT + 8)
    }

    fn overrun(&self, delay: Duration, percent_of_memory: u64) -> Option<Resource> {
        let excused_for = *self.usage.excused_for.lock().unwrap_or_else(PoisonError::into_inner);
        let is_excused =
            !excused_for.is_zero() && self.elapsed() < excused_for.saturating_add(delay);

        let percent = percent_of_memory + if is_excused { EXCUSED_PERCENT } else { 0 };
        let hundredth = self.memory_bytes.max(OVERRUN_BYTES_MIN) / 100;
        if self.grown_bytes() > hundredth.saturating_mul(percent) {
            return Some(Resource::Memory);
        }
        if is_excused {
            return None;
        }
        let end = self.overtime(100)?.checked_add(delay)?;
        (Instant::now() >= end).then_some(Resource::Time)
    }

    fn grown_bytes(&self) -> u64 {
        let bytes = resident_bytes();
        self.usage.bytes_peak.fetch_max(bytes, Relaxed);
        bytes.saturating_sub(self.usage.bytes_before)
    }

    /// Returns true if the process has grown by more memory than the budget allows.
    pub fn is_memory_full(&self) -> bool {
        self.grown_bytes() > self.memory_bytes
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
