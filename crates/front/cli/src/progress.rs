//! Shows on standard error how far a slow question is, and lets Ctrl-C stop it.

use std::io::{IsTerminal as _, Write as _};
use std::ops::ControlFlow;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use indicatif::{ProgressBar, ProgressStyle};
use quorate::Progress;

use crate::failure::Failure;

/// Set by the first signal.
static IS_STOPPED: AtomicBool = AtomicBool::new(false);
/// The bar of the question that is being answered.
static BAR: Mutex<Option<ProgressBar>> = Mutex::new(None);

/// Does work that asks questions, and shows its progress after a second.
pub(crate) fn shown<T>(work: impl FnOnce() -> T) -> T {
    quorate::set_progress_handler(show);
    let swap = |new| BAR.lock().ok().and_then(|mut bar| std::mem::replace(&mut *bar, new));
    swap(std::io::stderr().is_terminal().then(ProgressBar::no_length));
    let done = work();
    swap(None).inspect(ProgressBar::finish_and_clear);
    done
}

fn show(progress: Progress) -> ControlFlow<()> {
    let bar = BAR.lock().ok().and_then(|bar| bar.clone()).filter(|bar| bar.elapsed().as_secs() > 0);
    let style = |template| ProgressStyle::with_template(template).expect("the template is valid");
    match (progress, bar) {
        (Progress::Waiting { .. }, _) => _ = writeln!(std::io::stderr(), "{progress}"),
        (Progress::Simulation { done, all }, Some(bar)) => {
            bar.set_style(style("{bar:30} {human_pos} of {human_len}, {eta} left"));
            bar.set_length(all);
            bar.set_position(done);
        }
        (_, Some(bar)) => {
            bar.set_style(style("{msg} [{elapsed}]"));
            bar.set_message(progress.to_string());
        }
        (_, None) => {}
    }
    if IS_STOPPED.load(Relaxed) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
}

/// Lets the first SIGINT or SIGTERM stop the search, so that it is saved, and the second exit.
pub(crate) fn stop_on_signal() -> Result<(), Failure> {
    ctrlc::set_handler(|| {
        if IS_STOPPED.swap(true, Relaxed) {
            std::process::exit(quorate_terminal::command_error::exit::INTERRUPTED.into());
        }
    })
    .map_err(|error| Failure::internal(format!("Ctrl-C cannot be waited for: {error}")))?;
    Ok(())
}
