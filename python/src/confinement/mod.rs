//! Lets the kernel keep the threads of a check away from the outside (decision 0087).
//!
//! Python's own sockets are refused in Python, but a driver in C, such as psycopg, connects without
//! Python noticing. So on Linux a check runs on a thread with a seccomp filter. The threads that it
//! starts inherit the filter, and no other thread has it. So the user's test can connect as before.
//!
//! Code may catch the error that it gets, and then do less than it really would. Therefore each
//! refused call leaves a mark, for which `_execution/isolation/outside.py` looks.

use std::sync::atomic::{AtomicBool, Ordering};

use pyo3::prelude::*;

/// The stack of a confined thread, which is that of the threads of the engines.
const STACK_BYTES: usize = 64 << 20;

/// Whether the kernel has taken the filter of the latest check. The package makes one at a time.
static IS_CONFINED: AtomicBool = AtomicBool::new(false);

/// Does `work` on a new thread, which cannot reach the outside if this system can prevent that.
///
/// A filter cannot be removed, so it must not get onto the thread of the caller. The caller must
/// not hold Python's lock.
pub(crate) fn confined<T: Send>(work: impl FnOnce() -> T + Send) -> PyResult<T> {
    let confine_and_work = || {
        let sockets: Option<Vec<u32>> = Python::attach(|py| {
            py.import("quorate._execution.isolation.outside")?
                .call_method0("prepare_thread")?
                .extract()
        })?;
        let is_confined = sockets.is_some_and(|sockets| kernel::confine(&sockets).is_ok());
        IS_CONFINED.store(is_confined, Ordering::Relaxed);
        Ok(work())
    };

    std::thread::scope(|scope| {
        let builder = std::thread::Builder::new().stack_size(STACK_BYTES);
        let thread = builder.spawn_scoped(scope, confine_and_work)?;
        thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

/// Does `work` without a filter. `_execution/isolation/outside.py` then refuses the drivers that it
/// knows.
pub(crate) fn unconfined<T>(work: impl FnOnce() -> T) -> T {
    IS_CONFINED.store(false, Ordering::Relaxed);
    kernel::forget_traps();
    work()
}

/// Calls a function on a confined thread.
#[pyfunction]
pub(crate) fn call_confined(py: Python<'_>, function: Py<PyAny>) -> PyResult<Py<PyAny>> {
    py.detach(|| confined(|| Python::attach(|py| function.call0(py))))?
}

/// Returns true if the kernel confines the running check.
#[pyfunction]
pub(crate) fn is_confined() -> bool {
    IS_CONFINED.load(Ordering::Relaxed)
}

/// Returns true if the kernel has refused a call since this was last asked.
#[pyfunction]
pub(crate) fn take_refused_call() -> bool {
    kernel::take_refused_call()
}

/// Returns true if any thread of the running check has tried to make a connection.
#[pyfunction]
pub(crate) fn has_tried_to_connect() -> bool {
    kernel::has_trapped()
}

#[cfg(all(target_os = "linux", target_endian = "little"))]
mod kernel;

/// The other systems have no filter, and so refuse nothing.
#[cfg(not(all(target_os = "linux", target_endian = "little")))]
mod kernel {
    pub(super) fn confine(_sockets: &[u32]) -> std::io::Result<()> {
        Err(std::io::ErrorKind::Unsupported.into())
    }

    pub(super) fn forget_traps() {}

    pub(super) fn take_refused_call() -> bool {
        false
    }

    pub(super) fn has_trapped() -> bool {
        false
    }
}
