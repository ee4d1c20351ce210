//! The limits of a command, and the guard that enforces them on work that does not look at them.

use std::path::Path;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

use quorate_history::{Limits, StopReason};
use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::units::{read_bytes, read_time};

/// The default of `--memory`.
const DEFAULT_MEMORY: &str = "2G";

/// How long work may go on after the deadline, to notice it and to say what it has found.
const GRACE_TIME: Duration = Duration::from_millis(300);

/// The same for memory: the limit is exceeded by at most one part in this many.
const GRACE_PARTS: usize = 8;

/// The time between two looks of the guard.
const LOOK_INTERVAL: Duration = Duration::from_millis(4);

/// The stack of the thread that does the work, which is as large as that of a main thread.
const STACK_BYTES: usize = 8 << 20;

/// Returns the limits of a command that starts now, from the texts of `--budget` and `--memory`.
pub(crate) fn starting_now(
    budget: Option<&str>,
    memory: Option<&str>,
) -> Result<Limits, CommandError> {
    let time = budget.map(read_time).transpose()?;
    let bytes = read_bytes(memory.unwrap_or(DEFAULT_MEMORY))?;
    Ok(Limits::starting_now(time, usize::try_from(bytes).unwrap_or(usize::MAX)))
}

/// Returns the result of `work`, or the limit that it has overrun.
///
/// Work stops by itself wherever it can look at the limits. It cannot while it waits for a pipe or
/// is inside a library. It is then left behind in its thread, and ends with the process. So it must
/// neither print nor write a file.
pub(crate) fn guarded<T: Send + 'static>(
    limits: Limits,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, StopReason> {
    let with_grace = Limits {
        deadline: limits.deadline.and_then(|deadline| deadline.checked_add(GRACE_TIME)),
        resident_max: limits
            .resident_max
            .and_then(|most| most.checked_add(limits.bytes / GRACE_PARTS)),
        ..limits
    };
    if let Some(why) = with_grace.reached() {
        return Err(why);
    }

    let (sender, receiver) = channel();
    let builder = std::thread::Builder::new().stack_size(STACK_BYTES);
    let worker =
        builder.spawn(move || drop(sender.send(work()))).map_err(|_| StopReason::Memory)?;
    loop {
        match receiver.recv_timeout(LOOK_INTERVAL) {
            Ok(result) => return Ok(result),
            Err(RecvTimeoutError::Timeout) => with_grace.reached().map_or(Ok(()), Err)?,
            Err(RecvTimeoutError::Disconnected) => {
                std::panic::resume_unwind(worker.join().expect_err("only a panic sends nothing"))
            }
        }
    }
}

/// Returns the error for an output that a limit has prevented. A violation keeps its exit code,
/// since that is what a script must not miss.
pub(crate) fn not_written(path: &Path, why: StopReason, exit_code: u8) -> CommandError {
    let code = if exit_code == exit::SAFETY { exit_code } else { exit::INCONCLUSIVE };
    let text = format!("{} was not written: give more with {}", path.display(), why.option());
    CommandError { code, text }
}
