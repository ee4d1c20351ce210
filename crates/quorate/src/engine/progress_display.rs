//! Progress display on standard error for searches and sweeps, and the memory limit of a search.

use std::io::{IsTerminal, Write};
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};
use quorate_checker::SearchProgress;

use quorate_cli::text::grouped;

/// How long a search or a batch of random runs lasts before its progress is displayed.
const DISPLAY_DELAY: Duration = Duration::from_secs(1);

/// A function that gets a line such as "searching: 1,000 states" ten times a second, and stops the
/// work by returning `Break`. The verdict of stopped work is inconclusive or violated.
pub type ProgressHandler = fn(&str) -> ControlFlow<()>;

static HANDLER: OnceLock<ProgressHandler> = OnceLock::new();

/// Sends the progress of all searches and sweeps of this process to `handler` instead of the
/// terminal. Only the first call has an effect.
pub fn set_progress_handler(handler: ProgressHandler) {
    HANDLER.get_or_init(|| handler);
}

/// Calls `handler` with the current line until the work is `done`, and sets `stop` if it says so.
fn report_to(
    handler: ProgressHandler,
    (done, stop): (&AtomicBool, &AtomicBool),
    line: impl Fn(Duration) -> String,
) {
    let started = Instant::now();
    while !done.load(Ordering::Relaxed) {
        if handler(&line(started.elapsed())).is_break() {
            stop.store(true, Ordering::Relaxed);
        }
        std::thread::park_timeout(Duration::from_millis(100));
    }
}

/// Displays the progress of a search until dropped, if it is slow and standard error is a terminal.
pub(crate) struct SearchProgressDisplay {
    pub(crate) progress: Arc<SearchProgress>,
    done: Arc<AtomicBool>,
    watcher: Option<JoinHandle<()>>,
}

impl SearchProgressDisplay {
    pub(crate) fn new(what: &'static str) -> Self {
        let (progress, done) = (Arc::<SearchProgress>::default(), Arc::<AtomicBool>::default());
        let is_watched = HANDLER.get().is_some() || std::io::stderr().is_terminal();
        let watcher = is_watched.then(|| {
            let (progress, done) = (Arc::clone(&progress), Arc::clone(&done));
            spawn_watcher(move || watch(what, &progress, &done))
        });
        let watcher = watcher.flatten();
        if is_watched && watcher.is_none() {
            let _ =
                progress.on_poll.set(|progress| print_inline(|elapsed| line(progress, elapsed)));
        }
        Self { progress, done, watcher }
    }
}

impl Drop for SearchProgressDisplay {
    fn drop(&mut self) {
        stop_watcher(&self.done, &mut self.watcher);
    }
}

fn watch(what: &str, progress: &SearchProgress, done: &AtomicBool) {
    if let Some(handler) = HANDLER.get() {
        let line = |elapsed| format!("{what}: {}", line(progress, elapsed));
        return report_to(*handler, (done, &progress.halt), line);
    }
    let started = Instant::now();
    let mut bar: Option<ProgressBar> = None;
    while !done.load(Ordering::Relaxed) {
        std::thread::park_timeout(Duration::from_millis(100));
        if started.elapsed() < DISPLAY_DELAY || done.load(Ordering::Relaxed) {
            continue;
        }
        let bar = bar.get_or_insert_with(|| {
            let style = ProgressStyle::with_template("{spinner} {msg} [{elapsed}]");
            ProgressBar::new_spinner()
                .with_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner()))
        });
        bar.set_message(format!("{what}: {}", line(progress, started.elapsed())));
        bar.tick();
    }
    if let Some(bar) = bar {
        bar.finish_and_clear();
    }
}

/// Formats the progress of a search: the combinations of inputs and faulty processes done in
/// synchronous rounds, or the states visited in message passing.
fn line(progress: &SearchProgress, elapsed: Duration) -> String {
    let count = |counter: &AtomicU64| grouped(counter.load(Ordering::Relaxed).into());
    let rate = |counter: &AtomicU64| {
        let per_second = counter.load(Ordering::Relaxed) as f64 / elapsed.as_secs_f64();
        grouped(per_second as u128)
    };
    let states = count(&progress.states);
    if progress.depth.load(Ordering::Relaxed) > 0 {
        return format!(
            "{states} states ({} a second), depth {}, frontier {}",
            rate(&progress.states),
            count(&progress.depth),
            count(&progress.frontier),
        );
    }
    let (cases, transitions) = (count(&progress.cases_done), count(&progress.transitions));
    let rate = rate(&progress.transitions);
    format!("{cases} cases done, {states} states, {transitions} transitions ({rate} a second)")
}

/// A background thread that stops a search when resident memory exceeds a limit. It ends on drop.
pub(crate) struct MemoryLimitWatchdog {
    done: Arc<AtomicBool>,
    watcher: Option<JoinHandle<()>>,
}

const MEMORY_POLL_INTERVAL: Duration = Duration::from_millis(10);

impl MemoryLimitWatchdog {
    /// Starts monitoring resident memory against `limit_bytes`.
    pub(crate) fn new(progress: &Arc<SearchProgress>, limit_bytes: u64) -> Self {
        let done = Arc::<AtomicBool>::default();
        let (progress, ended) = (Arc::clone(progress), Arc::clone(&done));
        let watcher = spawn_watcher(move || {
            while !ended.load(Ordering::Relaxed) {
                let usage = memory_stats::memory_stats().map_or(0, |usage| usage.physical_mem);
                if usage as u64 > limit_bytes {
                    return progress.memory_full.store(true, Ordering::Relaxed);
                }
                std::thread::park_timeout(MEMORY_POLL_INTERVAL);
            }
        });
        Self { done, watcher }
    }
}

impl Drop for MemoryLimitWatchdog {
    fn drop(&mut self) {
        stop_watcher(&self.done, &mut self.watcher);
    }
}

/// Displays the progress of a sweep (a batch of random runs) until dropped, if it is slow and
/// standard error is a terminal.
pub(crate) struct SweepProgressDisplay {
    done: Arc<AtomicBool>,
    watcher: Option<JoinHandle<()>>,
}

impl SweepProgressDisplay {
    /// Starts the progress display for a batch of `runs` random runs.
    pub(crate) fn new(progress: &Arc<quorate_simulator::SweepProgress>, runs: u64) -> Self {
        Self::of(progress, runs, "runs")
    }

    /// Starts the progress display for `runs` pieces of work, which are called `unit`.
    pub(crate) fn of(
        progress: &Arc<quorate_simulator::SweepProgress>,
        runs: u64,
        unit: &'static str,
    ) -> Self {
        let done = Arc::<AtomicBool>::default();
        let is_watched = HANDLER.get().is_some() || std::io::stderr().is_terminal();
        let watcher = is_watched.then(|| {
            let (progress, done) = (Arc::clone(progress), Arc::clone(&done));
            spawn_watcher(move || watch_sweep(&progress, &done, runs, unit))
        });
        let watcher = watcher.flatten();
        if is_watched && watcher.is_none() {
            let _ = progress.watcher.set(|progress| {
                print_inline(|_| {
                    format!("{} runs", grouped(progress.runs.load(Ordering::Relaxed).into()))
                });
            });
        }
        Self { done, watcher }
    }
}

impl Drop for SweepProgressDisplay {
    fn drop(&mut self) {
        stop_watcher(&self.done, &mut self.watcher);
    }
}

/// Prints a progress line at most once a second, from the working thread. Later output overwrites
/// it.
fn print_inline(line: impl FnOnce(Duration) -> String) {
    /// The time of the first call of `print_inline`, and the elapsed second in which a progress
    /// line was last printed.
    static LAST_PRINTED: Mutex<Option<(Instant, u64)>> = Mutex::new(None);
    let Ok(mut last_printed) = LAST_PRINTED.lock() else { return };
    let (started, seconds) = last_printed.get_or_insert_with(|| (Instant::now(), 0));
    let elapsed = started.elapsed();
    if elapsed.as_secs() > *seconds {
        *seconds = elapsed.as_secs();
        let _ = std::io::stderr().write_all(format!("{}\r", line(elapsed)).as_bytes());
    }
}

/// Spawns a thread that monitors the progress or memory of a search. Returns `None` where threads
/// are unavailable; the search then prints its own progress.
fn spawn_watcher(watch: impl FnOnce() + Send + 'static) -> Option<JoinHandle<()>> {
    std::thread::Builder::new().spawn(watch).ok()
}

fn stop_watcher(done: &AtomicBool, watcher: &mut Option<JoinHandle<()>>) {
    done.store(true, Ordering::Relaxed);
    if let Some(watcher) = watcher.take() {
        watcher.thread().unpark();
        // A watcher that panicked has nothing left to show.
        let _ = watcher.join();
    }
}

fn watch_sweep(
    progress: &quorate_simulator::SweepProgress,
    done: &AtomicBool,
    runs: u64,
    unit: &str,
) {
    if let Some(handler) = HANDLER.get() {
        let made = || grouped(progress.runs.load(Ordering::Relaxed).into());
        let line = |_| format!("simulating: {} of {} {unit}", made(), grouped(runs.into()));
        return report_to(*handler, (done, &progress.stop), line);
    }
    let started = Instant::now();
    let mut bar: Option<ProgressBar> = None;
    while !done.load(Ordering::Relaxed) {
        std::thread::park_timeout(Duration::from_millis(100));
        if started.elapsed() < DISPLAY_DELAY || done.load(Ordering::Relaxed) {
            continue;
        }
        let bar = bar.get_or_insert_with(|| {
            let form = "{bar:30} {human_pos} of {human_len} UNIT, {per_sec}, {eta} left";
            let style = ProgressStyle::with_template(&form.replace("UNIT", unit));
            ProgressBar::new(runs)
                .with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()))
        });
        bar.set_position(progress.runs.load(Ordering::Relaxed));
    }
    if let Some(bar) = bar {
        bar.finish_and_clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn message_passing_progress_shows_rate_depth_and_frontier() {
        let progress = SearchProgress::default();
        progress.states.store(2_000_000, Ordering::Relaxed);
        assert!(line(&progress, Duration::from_secs(2)).contains("cases done"));
        progress.depth.store(17, Ordering::Relaxed);
        progress.frontier.store(54_321, Ordering::Relaxed);
        let text = line(&progress, Duration::from_secs(2));
        assert_eq!(text, "2,000,000 states (1,000,000 a second), depth 17, frontier 54,321");
    }
}
