//! The state of one check of a Python class, which all threads of the engines share.
//!
//! The engines know nothing of Python's exceptions. So an exception that *refuses* the class, or
//! that is a bug of the package, is kept here, and *stops* the session. No further Python code runs
//! then, the engines end soon, and their verdict is discarded in favour of the exception.
//!
//! The session also watches for an attribute that grows for ever, such as a counter without a
//! bound. That only turns an endless search into an error that names the attribute, and never into
//! a proof.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use pyo3::prelude::*;
use quorate::kernel::Assumption;
use quorate::kernel::any::Call;
use quorate_simulator::watchdog::announce;
use rustc_hash::FxHashSet;

use crate::statics::lock;
use crate::tree::Tree;
use crate::variety::Variety;

/// The number of different counts in one attribute at which a search is given up as infinite.
const COUNTS_MAX: usize = 10_000;

/// The size of one attribute, in nodes, at which a search is given up as infinite.
const SIZE_MAX: u64 = 5_000;

/// Does work that calls Python outside the steps of an engine, in sight of the watchdog that
/// notices code which does not return.
pub(crate) fn announced<T>(what: &'static str, work: impl FnOnce() -> Option<T>) -> Option<T> {
    // `announce` takes an `FnMut`, so the work is taken out of an option.
    let mut pending = Some(work);
    let mut result = None;
    announce(Call::Function(what), &mut || {
        if let Some(work) = pending.take() {
            result = work();
        }
    });
    result
}

/// One question about one Python class. No lock of it is held while Python runs.
#[derive(Default)]
pub(crate) struct Session {
    /// Whether the question was interrupted or has failed. Its verdict is then discarded.
    is_stopped: AtomicBool,
    /// Whether a state that grows for ever is an error, as in a search.
    pub(crate) must_be_finite: AtomicBool,
    error: Mutex<Option<PyErr>>,
    /// The numbers of the calls of Python that have begun, and that have ended.
    calls_begun: AtomicU64,
    calls_ended: AtomicU64,
    /// Whether a limit on real time has ended some work, so that the answer depends on the load.
    pub(crate) has_run_out_of_time: AtomicBool,
    /// The latest line of progress.
    pub(crate) progress: Mutex<String>,
    /// The rule of the model without which the protocol is being tried.
    pub(crate) doubted: Mutex<Option<Assumption>>,
    /// Whether the protocol is being tried with fewer processes or faults than it declares.
    pub(crate) is_in_smaller_case: AtomicBool,
    /// Whether a proof for all ballots has combined variables of different states. A handler may
    /// then get a state that no run has.
    pub(crate) has_combined_states: AtomicBool,
    /// The values that the steps have produced, by the number of processes in the group.
    pub(crate) varieties: Mutex<BTreeMap<u16, Variety>>,
    /// While a run is repeated, the `ShownRun` of `_execution/driver.py` that gets each of its
    /// steps.
    pub(crate) plain_run: Mutex<Option<Arc<Py<PyAny>>>>,
    /// For each attribute, the different values of its greatest number.
    counts: Mutex<BTreeMap<Arc<str>, FxHashSet<u64>>>,
}

impl Session {
    pub(crate) fn stop(&self) {
        self.is_stopped.store(true, Ordering::Relaxed);
    }

    /// Lets a session go on that an error has stopped.
    pub(crate) fn resume(&self) {
        self.is_stopped.store(false, Ordering::Relaxed);
    }

    pub(crate) fn is_stopped(&self) -> bool {
        self.is_stopped.load(Ordering::Relaxed)
    }

    pub(crate) fn take_error(&self) -> Option<PyErr> {
        lock(&self.error).take()
    }

    /// Calls Python. An error stops the session, and a stopped session calls nothing.
    pub(crate) fn call<T>(&self, work: impl FnOnce(Python<'_>) -> PyResult<T>) -> Option<T> {
        if self.is_stopped() {
            return None;
        }

        self.calls_begun.fetch_add(1, Ordering::Relaxed);
        let outcome = Python::attach(work);
        self.calls_ended.fetch_add(1, Ordering::Relaxed);

        match outcome {
            Ok(result) => Some(result),
            Err(error) => {
                // Only the first error is kept, because later ones may be its consequences.
                lock(&self.error).get_or_insert(error);
                self.stop();
                None
            }
        }
    }

    /// Returns the number of the latest call of Python, unless all calls have ended.
    pub(crate) fn running_call(&self) -> Option<u64> {
        let begun = self.calls_begun.load(Ordering::Relaxed);
        (self.calls_ended.load(Ordering::Relaxed) < begun).then_some(begun)
    }

    /// Records the attributes of a new state. Returns one that seems to grow for ever, with what
    /// it has too many of, and how many.
    pub(crate) fn note_growth(&self, state: &Tree) -> Option<(Arc<str>, &'static str, u64)> {
        if !self.must_be_finite.load(Ordering::Relaxed) {
            return None;
        }

        let mut counts = lock(&self.counts);
        for [name, value] in state.entries() {
            let Tree::Text(name) = name else { continue };
            let summary = value.summary();
            if summary.size >= SIZE_MAX {
                return Some((Arc::clone(name), "parts", summary.size));
            }

            // Only the greatest number within the value counts. A set of processes has many
            // values too, but finitely many.
            let magnitudes = counts.entry(Arc::clone(name)).or_default();
            magnitudes.insert(summary.magnitude);
            if magnitudes.len() >= COUNTS_MAX {
                return Some((Arc::clone(name), "values", magnitudes.len() as u64));
            }
        }
        None
    }

    /// Returns the attribute with the most different counts, and their number.
    pub(crate) fn largest_counter(&self) -> Option<(String, usize)> {
        let counts = lock(&self.counts);
        let counters = counts.iter().map(|(name, seen)| (name.to_string(), seen.len()));
        counters.max_by_key(|(_, count)| *count)
    }
}
