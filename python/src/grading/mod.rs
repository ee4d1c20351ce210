//! What `quorate grade` needs beyond checks: its files, the number of cores, and the confinement of
//! the process that runs a student's solution (decision 0089).

use std::ffi::OsString;
use std::num::NonZero;
use std::path::PathBuf;

use pyo3::exceptions::PyOSError;
use pyo3::prelude::*;
use quorate::Error;
use quorate_course::exercise::{files, is_exercise};

use crate::failure::exception;

/// Returns true if the arguments of `quorate grade` are for the package, and are not about links.
#[pyfunction]
pub(crate) fn is_homework_in_python(arguments: Vec<OsString>) -> bool {
    files::is_homework_in_python(&arguments, is_exercise)
}

/// Reads the TOML file of an assignment, and returns its table as JSON.
#[pyfunction]
pub(crate) fn read_assignment(path: PathBuf) -> PyResult<String> {
    let table = files::read_table(&path).map_err(exception)?;
    serde_json::to_string(&table).map_err(|why| exception(Error::Defect(why.to_string())))
}

/// Returns the number of cores that the affinity and the control group of this process allow.
#[pyfunction]
pub(crate) fn usable_cores() -> usize {
    std::thread::available_parallelism().map_or(1, NonZero::get)
}

/// Confines the calling thread, and all that it starts, for good. It can then change only `folder`,
/// and read only that and what is `readable`. Raises `OSError` if this system cannot enforce that.
#[pyfunction]
pub(crate) fn confine_process(folder: PathBuf, readable: Vec<PathBuf>) -> PyResult<()> {
    sandbox::enter(&folder, &readable).map_err(|why| PyOSError::new_err(why.to_string()))
}

#[cfg(all(
    target_os = "linux",
    target_endian = "little",
    any(target_arch = "x86_64", target_arch = "aarch64")
))]
mod sandbox;

#[cfg(not(all(
    target_os = "linux",
    target_endian = "little",
    any(target_arch = "x86_64", target_arch = "aarch64")
)))]
mod sandbox {
    use std::path::{Path, PathBuf};

    pub(super) fn enter(_folder: &Path, _readable: &[PathBuf]) -> Result<(), &'static str> {
        Err("that needs Linux on x86-64 or ARM64")
    }
}
