//! The limits of time, memory and work, which every stage from reading to explaining looks at.
//!
//! A stage may give a part of what is left to an attempt, but never moves the deadline back.

use std::cell::Cell;
use std::time::{Duration, Instant};

/// How much a process grows without any data, as it loads its own code and fills its buffers.
const PROGRAM_GROWTH: usize = 4 << 20;

/// How long a measurement of the resident memory is reused. A search asks far more often than the
/// operating system could answer.
const SAMPLE_LIFETIME: Duration = Duration::from_millis(1);

/// The number of cheap steps between two looks at the limits.
const STEPS_PER_LOOK: usize = 1024;

/// The time, memory and work limits of a history check.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The instant at which the check of a history gives up, if any.
    pub deadline: Option<Instant>,
    /// The maximum memory of a history and its search in bytes, as they estimate it themselves.
    pub bytes: usize,
    /// The resident bytes of the whole process at which the check gives up, if any. This covers
    /// whatever the estimates miss.
    pub resident_max: Option<usize>,
    /// The maximum number of configurations that a search may explore.
    pub configurations: u64,
    /// The number of configurations per operation that the depth-first search may explore before
    /// just-in-time linearization takes over. It is multiplied if many operations are concurrent.
    pub depth_first_budget: u64,
    /// Whether a violation is shrunk to a minimal witness. If not, the witness may contain only the
    /// first failing operation.
    pub shrinks: bool,
}

impl Limits {
    /// No limit on time, memory or configurations.
    pub const NONE: Self = Self {
        deadline: None,
        bytes: usize::MAX,
        resident_max: None,
        configurations: u64::MAX,
        depth_first_budget: 10,
        shrinks: true,
    };

    /// Returns the limits of a command that starts now. The memory that the process already has
    /// does not count, since it may belong to a notebook or a test.
    #[must_use]
    pub fn starting_now(time: Option<Duration>, bytes: usize) -> Self {
        Self {
            deadline: time.and_then(|time| Instant::now().checked_add(time)),
            bytes,
            resident_max: bytes.checked_add(resident_bytes() + PROGRAM_GROWTH),
            ..Self::NONE
        }
    }

    /// Returns the limit of time or of resident memory that has been reached, if any.
    #[must_use]
    pub fn reached(&self) -> Option<StopReason> {
        if self.deadline.is_some_and(|deadline| Instant::now() >= deadline) {
            Some(StopReason::Time)
        } else if self.bytes_left() == 0 {
            Some(StopReason::Memory)
        } else {
            None
        }
    }

    /// Returns by how many bytes the process may still grow.
    #[must_use]
    pub fn bytes_left(&self) -> usize {
        self.resident_max.map_or(usize::MAX, |most| most.saturating_sub(resident_bytes()))
    }

    /// Returns half of the time and of the resident memory that are left.
    #[must_use]
    pub fn halved(self) -> Self {
        let resident_max = self.resident_max.map(|most| most - self.bytes_left() / 2);
        Self { resident_max, ..halve_time(self) }
    }

    /// Like [`Limits::reached`], for step number `step` of a loop whose steps are cheaper than a
    /// look at the clock. A short loop is never stopped.
    #[must_use]
    pub fn reached_at(&self, step: usize) -> Option<StopReason> {
        if (step + 1).is_multiple_of(STEPS_PER_LOOK) { self.reached() } else { None }
    }

    /// Returns the limit, if any, that a search has exceeded with this many configurations and
    /// bytes.
    pub(crate) fn exceeded(&self, configurations: u64, bytes: usize) -> Option<StopReason> {
        if configurations > self.configurations {
            Some(StopReason::Configurations)
        } else {
            self.reached().or((bytes > self.bytes).then_some(StopReason::Memory))
        }
    }
}

/// Returns `limits` with half of the remaining time.
pub(crate) fn halve_time(limits: Limits) -> Limits {
    let now = Instant::now();
    let halved = |deadline: Instant| deadline - deadline.saturating_duration_since(now) / 2;
    Limits { deadline: limits.deadline.map(halved), ..limits }
}

/// Returns the resident memory of this process in bytes, or 0 if the system does not tell it.
fn resident_bytes() -> usize {
    thread_local! {
        static SAMPLE: Cell<Option<(Instant, usize)>> = const { Cell::new(None) };
    }
    if let Some((taken, bytes)) = SAMPLE.get()
        && taken.elapsed() < SAMPLE_LIFETIME
    {
        return bytes;
    }
    let bytes = memory_stats::memory_stats().map_or(0, |stats| stats.physical_mem);
    SAMPLE.set(Some((Instant::now(), bytes)));
    bytes
}

/// The reason why a check stopped without a verdict.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StopReason {
    /// The check ran out of time before reaching a verdict.
    Time,
    /// The check reached its memory limit before reaching a verdict.
    Memory,
    /// The check explored its maximum number of search configurations before reaching a verdict.
    Configurations,
    /// No limit was reached, but no available algorithm decides this history, or the verifier
    /// rejected the verdict.
    NoAlgorithm,
}

impl StopReason {
    /// Returns the option with which a user gives more of what has run out.
    #[must_use]
    pub fn option(self) -> &'static str {
        if self == Self::Memory { "--memory" } else { "--budget" }
    }
}
