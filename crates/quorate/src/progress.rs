//! Tells a handler how far the engines are, and stops a search that takes too much memory.

use std::ops::ControlFlow;
use std::sync::OnceLock;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::mpsc::RecvTimeoutError;
use std::time::Duration;

use quorate_checker::SearchProgress;
use quorate_kernel::Assumption;
use quorate_simulator::SweepProgress;
use quorate_trace::text::grouped;

use crate::experiment::Experiment;
use crate::phrase::assumed;

/// How far the work on a question is.
#[derive(Clone, Debug, derive_more::Display)]
#[allow(missing_docs)]
pub enum Progress {
    /// A search has visited so many states. In rounds, `depth` and `frontier` are 0.
    #[display("searching: {} states, depth {depth}, frontier {}", grouped((*states).into()),
        grouped((*frontier).into()))]
    Search { states: u64, depth: u64, frontier: u64 },
    /// So many runs or guided searches are done.
    #[display("simulating: {} of {}", grouped((*done).into()), grouped((*all).into()))]
    Simulation { done: u64, all: u64 },
    /// The verdict so far has changed, and more work follows. The text is its first line.
    #[display("so far: {_0}")]
    Verdict(String),
    /// The protocol is proved, and is now tried without this rule of the model.
    #[display("doubting that {}", assumed(*_0))]
    Doubt(Assumption),
    /// This host, counted from 1, waits for the others. The wait is reported once.
    #[display("host {host} of {hosts}: waiting for the others")]
    Waiting { host: usize, hosts: usize },
}

/// A function that is called ten times a second, and at each change of the verdict. If it returns
/// `Break`, the question ends with the verdict so far.
pub type ProgressHandler = fn(Progress) -> ControlFlow<()>;

static HANDLER: OnceLock<ProgressHandler> = OnceLock::new();

/// Sends the progress of all questions of this process to `handler`. Only the first call counts.
pub fn set_progress_handler(handler: ProgressHandler) {
    HANDLER.get_or_init(|| handler);
}

/// Calls the handler. Returns true if the work is to stop.
pub(crate) fn report(progress: Progress) -> bool {
    HANDLER.get().is_some_and(|handler| handler(progress).is_break())
}

/// Does `work` while another thread calls `poll` with the number of hundredths of a second so far.
fn watched<T>(poll: impl Fn(u64) + Sync, work: impl FnOnce() -> T) -> T {
    std::thread::scope(|scope| {
        let ((_alive, ended), poll) = (std::sync::mpsc::channel::<()>(), &poll);
        let is_running = move |_: &u64| {
            ended.recv_timeout(Duration::from_millis(10)) == Err(RecvTimeoutError::Timeout)
        };
        // WebAssembly has no threads.
        let _ = std::thread::Builder::new()
            .spawn_scoped(scope, move || (0..).take_while(is_running).for_each(poll));
        work()
    })
}

/// Does a search within the memory of its question.
pub(crate) fn searching<T>(
    experiment: &Experiment,
    search: impl FnOnce(&SearchProgress) -> T,
) -> T {
    fn tell(progress: &SearchProgress) {
        let [states, depth, frontier] = [&progress.states, &progress.depth, &progress.frontier]
            .map(|count| count.load(Relaxed));
        progress.halt.fetch_or(report(Progress::Search { states, depth, frontier }), Relaxed);
    }
    let progress = SearchProgress::default();
    if cfg!(target_family = "wasm") {
        let _ = progress.on_poll.set(tell);
    }
    let poll = |tick: u64| {
        progress.memory_full.fetch_or(experiment.is_memory_full(), Relaxed);
        if tick.is_multiple_of(10) {
            tell(&progress);
        }
    };
    // A short search may end before the other thread has looked at the memory.
    poll(1);
    watched(poll, || search(&progress))
}

/// Does `all` runs or guided searches, which count themselves in `progress`.
pub(crate) fn simulating<T>(progress: &SweepProgress, all: u64, work: impl FnOnce() -> T) -> T {
    let poll = |tick: u64| {
        let done = progress.runs.load(Relaxed);
        progress.stop.fetch_or(
            tick.is_multiple_of(10) && report(Progress::Simulation { done, all }),
            Relaxed,
        );
    };
    watched(poll, work)
}
