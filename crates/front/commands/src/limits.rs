//! Ends the program if a stage of a command overruns `--budget` or `--memory`.
//!
//! The library keeps its own work within them, and the searches of `prove` and `harden` look at
//! them too. This is for all the rest, such as loading a user's file or drawing a long run.

use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

use quorate::internal::{Resource, Resources, overrun_error};
use quorate::question::{Budget, Bytes};
use quorate_terminal::executables::report_failure;

use crate::failure::Failure;
use crate::progress;

/// The time between two looks. A program can fill 10 MB in it.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Lets the budget of a command begin to run, if that asks no question of the library.
pub(crate) fn start(time: Option<Duration>, bytes: Option<u64>) -> Resources {
    Resources::start(&Budget { budget: time, memory: bytes.map(Bytes), threads: None })
}

/// Does a stage that prints nothing. After an overrun, the error begins with `undone`.
pub(crate) fn within<T>(resources: &Resources, undone: &str, stage: impl FnOnce() -> T) -> T {
    within_or(resources, |resource| report(undone, resource), stage)
}

/// Does a stage that prints nothing. After an overrun, `last_words` returns the exit code.
pub(crate) fn within_or<T>(
    resources: &Resources,
    last_words: impl FnOnce(Resource) -> u8 + Send,
    stage: impl FnOnce() -> T,
) -> T {
    std::thread::scope(|scope| {
        // The sender is dropped when the stage returns or panics, which ends the loop at once.
        let (_sender, receiver) = channel::<()>();
        scope.spawn(move || {
            while receiver.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                if let Some(resource) = resources.overrun_of_program() {
                    progress::clear();
                    std::process::exit(last_words(resource).into());
                }
            }
        });
        stage()
    })
}

/// Says what an overrun has left undone, and returns the exit code for that.
pub(crate) fn report(undone: &str, resource: Resource) -> u8 {
    report_failure(&Failure::from(overrun_error(undone, resource)).0)
}
