//! Tells a handler how far the engines are, and stops a search that takes too much memory.
//!
//! An engine only updates shared counters, and checks shared flags that ask it to stop. A second
//! thread reads the counters, calls the handler, and sets the flags. So reporting costs the engines
//! nothing. An engine that is stopped says so in its result, which then proves nothing.
//!
//! An *experiment* is a question with its defaults filled in from its protocol. The *frontier* of a
//! search is the states that it has found and not yet expanded. A *sweep* is a batch of random
//! runs. A *guided* search steers random runs by coverage, and proves nothing.

use std::cell::RefCell;
use std::ops::ControlFlow;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use quorate_checker::SearchProgress;
use quorate_kernel::Assumption;
use quorate_simulator::SweepProgress;
use quorate_trace::text::grouped;

use crate::experiment::Experiment;
use crate::phrase::{assumed, count};
use crate::scope::Limit;

/// The time between two looks at the memory. A search can allocate a lot in a tenth of a second.
const TICK: Duration = Duration::from_millis(10);
/// The number of ticks between two calls of the handler.
const TICKS_PER_REPORT: u64 = 10;

/// How far the work on a question is.
#[derive(Clone, Debug, derive_more::Display)]
#[allow(missing_docs)]
pub enum Progress {
    /// An exhaustive search has visited so many states. `subject` says what is searched, as in
    /// `paxos (n = 3, f = 1) up to 1 crash`. In rounds, `depth` and `frontier` are 0.
    #[display("searching {subject}: {}", count(*states, "state"))]
    Search { subject: String, states: u64, depth: u64, frontier: u64 },
    /// So many runs or guided searches are done.
    #[display("simulating: {} of {}", grouped((*done).into()), grouped((*all).into()))]
    Simulation { done: u64, all: u64 },
    /// The verdict so far has changed, and more work follows. The text is its first line.
    #[display("so far: {_0}")]
    Verdict(String),
    /// The protocol is proved, and is now tried without this assumption of the model.
    #[display("testing whether the proof needs that {}", assumed(*_0))]
    Doubt(Assumption),
    /// The check turns to smaller cases than the one that was asked, or returns from them.
    #[display("{}", if *are_over { "searching the whole case" } else { "searching smaller cases" })]
    SmallerCases { are_over: bool },
    /// This host, counted from 1, waits for the others. The wait is reported once.
    #[display("host {host} of {hosts}: waiting for the others")]
    Waiting { host: usize, hosts: usize },
}

/// A function that is called ten times a second, and at each change of the verdict. If it returns
/// `Break`, the question ends with the verdict so far.
pub type ProgressHandler = fn(Progress) -> ControlFlow<()>;

static HANDLERS: Mutex<Vec<ProgressHandler>> = Mutex::new(Vec::new());

thread_local! {
    /// The subject of the current search in WebAssembly. That has no second thread, so the search
    /// reports itself, through a plain function that cannot capture the subject.
    static WASM_SUBJECT: RefCell<String> = const { RefCell::new(String::new()) };
}

/// Sends the progress of all questions of this process to `handler`, if it does not get that yet.
///
/// Earlier handlers stay. They are called after it, and only if it returns `Continue`.
pub fn set_progress_handler(handler: ProgressHandler) {
    let mut handlers = HANDLERS.lock().unwrap_or_else(PoisonError::into_inner);
    if !handlers.iter().any(|known| std::ptr::fn_addr_eq(*known, handler)) {
        handlers.insert(0, handler);
    }
}

/// Calls the handlers. Returns true if the work is to stop.
pub(crate) fn report(progress: &Progress) -> bool {
    let handlers = HANDLERS.lock().unwrap_or_else(PoisonError::into_inner).clone();
    handlers.iter().any(|handler| handler(progress.clone()).is_break())
}

/// Does `work`, while another thread calls `poll` at each tick with the number of that tick.
fn watched<T>(poll: impl Fn(u64) + Sync, work: impl FnOnce() -> T) -> T {
    let poll = &poll;
    std::thread::scope(|scope| {
        // The sender is dropped when the work returns or panics, which ends the loop at once.
        let (_sender, receiver) = channel::<()>();
        let watch = move || {
            let mut tick = 0;
            while receiver.recv_timeout(TICK) == Err(RecvTimeoutError::Timeout) {
                poll(tick);
                tick += 1;
            }
        };

        // WebAssembly has no threads, and does the work unwatched.
        let _ = std::thread::Builder::new().spawn_scoped(scope, watch);
        work()
    })
}

/// Says what a search covers, as in `raft (n = 3, f = 1) up to 1 crash, 2 timeouts`.
fn describe(experiment: &Experiment) -> String {
    let mut limits = Vec::new();
    for limit in [Limit::Crashes, Limit::Restarts, Limit::Timeouts] {
        if let Some(most) = experiment.scope.limits.count(limit) {
            limits.push(limit.phrase(most));
        }
    }

    let group = experiment.group;
    let mut text = format!("{} (n = {}, f = {})", experiment.descriptor.name, group.n, group.f);
    if experiment.question.has_any_rounds() {
        text += &format!(" for all {}", experiment.descriptor.ballots);
    }
    if !limits.is_empty() {
        text += &format!(" up to {}", limits.join(", "));
    }
    text
}

/// Tells the handler the counters of a search, and halts the search if the handler says so.
fn report_search(subject: &str, progress: &SearchProgress) {
    let [states, depth, frontier] = [&progress.states, &progress.depth, &progress.frontier]
        .map(|counter| counter.load(Relaxed));
    if report(&Progress::Search { subject: subject.into(), states, depth, frontier }) {
        progress.halt.store(true, Relaxed);
    }
}

/// Does a search, reports its progress, and stops it if it exceeds the memory of its question.
pub(crate) fn searching<T>(
    experiment: &Experiment,
    search: impl FnOnce(&SearchProgress) -> T,
) -> T {
    let subject = describe(experiment);
    let progress = SearchProgress::default();
    if cfg!(target_family = "wasm") {
        WASM_SUBJECT.set(subject.clone());
        let _ = progress.on_poll.set(|progress| {
            WASM_SUBJECT.with_borrow(|subject| report_search(subject, progress));
        });
    }

    let check_memory = || {
        if experiment.is_memory_full() {
            progress.memory_full.store(true, Relaxed);
        }
    };
    // A short search may end before the other thread has looked at the memory.
    check_memory();

    let poll = |tick: u64| {
        check_memory();
        if tick.is_multiple_of(TICKS_PER_REPORT) {
            report_search(&subject, &progress);
        }
    };
    watched(poll, || search(&progress))
}

/// Does `total` runs or guided searches, which count themselves in `progress`.
pub(crate) fn simulating<T>(progress: &SweepProgress, total: u64, work: impl FnOnce() -> T) -> T {
    let poll = |tick: u64| {
        let done = progress.runs.load(Relaxed);
        if tick.is_multiple_of(TICKS_PER_REPORT)
            && report(&Progress::Simulation { done, all: total })
        {
            progress.stop.store(true, Relaxed);
        }
    };
    watched(poll, work)
}
