//! The run from which the task of an exercise starts.

use quorate_catalogue::Catalogue;
use quorate_cli::command_error::CommandError;

use super::run_diff::{TraceWithArguments, execute, split};
use super::toml_format::ExerciseTask;

/// Executes the run from which a task starts.
///
/// # Errors
/// Also if the task names a requirement that this run does not have.
pub(super) fn base_run(
    catalogue: &Catalogue,
    task: &ExerciseTask,
) -> Result<TraceWithArguments, CommandError> {
    let base = execute(catalogue, &split(&task.run)?)?;
    let known: Vec<&str> = base.trace.footer.requirements.iter().map(|it| &*it.name).collect();
    match task.require.as_deref().filter(|name| !known.contains(name)) {
        Some(name) => Err(CommandError::file(format!(
            "the task requires {name:?}, which is none of {}",
            known.join(", ")
        ))),
        None => Ok(base),
    }
}
