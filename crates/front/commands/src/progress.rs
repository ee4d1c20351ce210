//! Shows on standard error how far a slow question is, and lets Ctrl-C stop it.
//!
//! A terminal gets a progress bar with the verdict so far above it. Both are erased at the end, so
//! that only the answer stays on the screen. A pipe gets one line for each change of that verdict.

use std::io::{IsTerminal as _, Write as _};
use std::ops::ControlFlow;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};
use quorate::Progress;
use quorate_terminal::command_error::exit;
use quorate_terminal::text::printable;

use crate::failure::Failure;

/// A question that is answered within this time shows nothing but its answer.
const SILENCE: Duration = Duration::from_millis(400);
/// The time after a signal in which the engines must have stopped. Some never look for one, as
/// while they minimise a run.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);
/// Signals that follow each other within this time count as one. `timeout` sends its signal twice,
/// to the program and to its process group.
const REPEAT_INTERVAL: Duration = Duration::from_millis(100);
/// The environment variable that turns all progress off if it is `off`.
const VARIABLE: &str = "QUORATE_PROGRESS";

/// The two looks of the progress bar. The prefix is the verdict so far, with its line break.
const BAR: &str =
    "{prefix}testing random and guided runs {bar:30} {human_pos} of {human_len}, {eta} left";
const TEXT: &str = "{prefix}{msg} [{elapsed}]";

/// Whether a signal has asked the question to end.
static IS_STOPPED: AtomicBool = AtomicBool::new(false);
static SCREEN: Mutex<Screen> = Mutex::new(Screen::EMPTY);

/// What is shown of the question that is being answered.
struct Screen {
    /// The progress bar, once the first moments are over. It is hidden unless on a terminal.
    bar: Option<ProgressBar>,
    /// The latest interim verdict.
    verdict: String,
    is_verdict_shown: bool,
}

fn screen() -> MutexGuard<'static, Screen> {
    SCREEN.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Screen {
    const EMPTY: Self = Self { bar: None, verdict: String::new(), is_verdict_shown: true };

    fn show_verdict(&mut self) {
        let Some(bar) = &self.bar else { return };
        if self.is_verdict_shown {
            return;
        }

        if bar.is_hidden() {
            let _ = writeln!(std::io::stderr(), "{}", self.verdict);
        } else {
            bar.set_prefix(format!("{}\n", self.verdict));
        }
        self.is_verdict_shown = true;
    }
}

/// Does work that asks questions. If that is slow, and unless the user wants it `quiet`, its
/// progress is shown meanwhile.
pub(crate) fn shown<T>(quiet: bool, work: impl FnOnce() -> T) -> T {
    quorate::set_progress_handler(show);
    let is_off = quiet || std::env::var_os(VARIABLE).is_some_and(|value| value == "off");
    let done = std::thread::scope(|scope| {
        let (_alive, ended) = channel::<()>();
        scope.spawn(move || {
            if ended.recv_timeout(SILENCE) == Err(RecvTimeoutError::Timeout) && !is_off {
                let (mut screen, is_terminal) = (screen(), std::io::stderr().is_terminal());
                screen.bar = Some(if is_terminal {
                    ProgressBar::no_length().with_style(style(TEXT))
                } else {
                    ProgressBar::hidden()
                });
                screen.show_verdict();
            }
        });
        work()
    });
    clear();
    done
}

/// Erases the progress from a terminal.
pub(crate) fn clear() {
    let Screen { bar, .. } = std::mem::replace(&mut *screen(), Screen::EMPTY);
    bar.iter().for_each(ProgressBar::finish_and_clear);
}

fn style(template: &str) -> ProgressStyle {
    ProgressStyle::with_template(template).expect("the template is valid")
}

fn show(progress: Progress) -> ControlFlow<()> {
    let mut screen = screen();
    match (&progress, &screen.bar) {
        (Progress::Waiting { .. }, _) => _ = writeln!(std::io::stderr(), "{progress}"),
        (Progress::Verdict(_), _) => {
            let line = printable(&progress.to_string()).into_owned();
            screen.is_verdict_shown &= line == screen.verdict;
            screen.verdict = line;
            screen.show_verdict();
        }
        (&Progress::Simulation { done, all }, Some(bar)) => {
            bar.set_style(style(BAR));
            bar.set_length(all);
            bar.set_position(done);
        }
        (_, Some(bar)) => {
            bar.set_style(style(TEXT));
            bar.set_message(printable(&progress.to_string()).into_owned());
        }
        (_, None) => {}
    }
    if IS_STOPPED.load(Relaxed) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
}

/// Lets the first SIGINT or SIGTERM end the question with its verdict so far, and the second exit
/// at once. A search that `is_saved` may take any time for that.
pub(crate) fn stop_on_signal(is_saved: bool) -> Result<(), Failure> {
    let interrupted = || {
        let verdict = &screen().verdict;
        let _ = writeln!(std::io::stderr(), "quorate: interrupted within a job\n{verdict}");
        std::process::exit(exit::INTERRUPTED.into())
    };
    let mut first: Option<Instant> = None;
    ctrlc::set_handler(move || {
        if first.get_or_insert_with(Instant::now).elapsed() > REPEAT_INTERVAL {
            interrupted();
        } else if !IS_STOPPED.swap(true, Relaxed) && !is_saved {
            std::thread::spawn(move || {
                std::thread::sleep(STOP_TIMEOUT);
                interrupted();
            });
        }
    })
    .map_err(|error| Failure::internal(format!("Ctrl-C cannot be waited for: {error}")))
}
