//! `check --checkpoint` and `--resume`: saves an interrupted search and continues it later.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use quorate_checker::network::{
    Checkpoint, CheckpointError, CheckpointFile, CheckpointWriteResult, NetworkSearchOptions,
    SearchFindings, read_checkpoint,
};
use quorate_checker::{SearchProgress, StopReason};

use super::search_args::SearchArgs;
use crate::input::args::SearchFileArgs;
use crate::input::question::SearchBounds;
use quorate_cli::command_error::{CommandError, exit};
use quorate_cli::text::quoted;

/// The default memory limit of a model-checking search, in bytes.
const DEFAULT_MEMORY_BYTES: u64 = 4 << 30;

impl SearchFileArgs {
    pub(crate) fn is_requested(&self) -> bool {
        self.checkpoint.is_some() || self.resume.is_some()
    }

    /// Returns the checkpoint, resume and hosts files, which no output may overwrite.
    pub(crate) fn files(&self) -> impl Iterator<Item = &Path> {
        [&self.checkpoint, &self.resume, &self.hosts].into_iter().flatten().map(|path| &**path)
    }
}

/// Rejects options that cannot be combined with checkpoints, multiple hosts or a bound on losses.
pub(crate) fn reject_incompatible_options(
    files: &SearchFileArgs,
    bounds: &SearchBounds,
) -> Result<(), CommandError> {
    let is_other = bounds.undecided.or(bounds.probabilities).is_some();
    if files.hosts.is_some() && is_other {
        return Err(CommandError::usage(
            "hosts share only a plain search: leave out --undecided and --probabilities",
        ));
    }
    if bounds.max_losses.is_some() && is_other {
        return Err(CommandError::usage(
            "--undecided and --probabilities do not count losses: leave out --max-losses",
        ));
    }
    if files.is_requested() && is_other {
        return Err(CommandError::usage(
            "--undecided and --probabilities cannot be saved and resumed: leave them out, or \
             leave out --checkpoint and --resume",
        ));
    }
    Ok(())
}

/// Rejects checkpoint and multi-host options, which the checker for synchronous rounds lacks.
pub(crate) fn refuse_in_rounds(files: &SearchFileArgs) -> Result<(), CommandError> {
    if files.hosts.is_some() {
        return Err(CommandError::usage(
            "--hosts is for a search on a network, not in synchronous rounds: \
             leave it out, or add --timing asynchronous",
        ));
    }
    if !files.is_requested() {
        return Ok(());
    }
    Err(CommandError::usage(
        "a search in synchronous rounds cannot be saved and resumed: leave out --checkpoint and \
         --resume and raise --budget, or search a network with --timing asynchronous",
    ))
}

/// Sets the checkpoint path in `options` and loads the checkpoint to resume from, if any.
///
/// # Errors
/// If that checkpoint is unreadable, corrupted, or belongs to another question or version.
pub(crate) fn prepare(
    files: &SearchFileArgs,
    line: &str,
    options: &mut NetworkSearchOptions,
) -> Result<Option<Checkpoint>, CommandError> {
    let hosts = options.hosts.clone();
    let host_suffix = hosts.as_ref().map(|hosts| format!(" # {hosts:?}")).unwrap_or_default();
    let question = format!("{line}{host_suffix}\n{:?}", options.scope);
    let at = |path: &Path| {
        let mut path = path.as_os_str().to_owned();
        hosts.iter().for_each(|hosts| path.push(format!(".{}", hosts.number())));
        CheckpointFile { path: path.into(), question: question.clone() }
    };
    options.checkpoint_file = files.checkpoint.as_deref().map(at);
    let Some(path) = &files.resume else { return Ok(None) };
    read_checkpoint(&at(path)).map(Some).map_err(|refusal| resume_error(&at(path).path, &refusal))
}

fn resume_error(path: &Path, refusal: &CheckpointError) -> CommandError {
    let file = path.display();
    CommandError::file(match refusal {
        CheckpointError::Unreadable(kind) => format!("{file} cannot be read: {kind}"),
        CheckpointError::Corrupt => format!(
            "{file} is not a search that --checkpoint saved, or it is damaged: leave out \
             --resume to start again"
        ),
        CheckpointError::OtherVersion(version) => format!(
            "{file} was written by quorate {version}, and this is {}: leave out --resume to \
             start again",
            env!("CARGO_PKG_VERSION")
        ),
        CheckpointError::OtherQuestion(question) => format!(
            "{file} belongs to another command, `{}`: run that, or leave out --resume",
            question.lines().next().unwrap_or_default()
        ),
    })
}

/// Returns an error if the resumed checkpoint disagrees with this program's protocol or with the
/// other hosts' checkpoints.
pub(crate) fn reject_mismatched_checkpoint(
    files: &SearchFileArgs,
    found: &SearchFindings,
) -> Result<(), CommandError> {
    if found.checkpoint_rejected && files.hosts.is_some() {
        return Err(CommandError::file(
            "the checkpoints of the hosts do not fit together: leave out --resume on all of them",
        ));
    }
    let Some(path) = files.resume.as_ref().filter(|_| found.checkpoint_rejected) else {
        return Ok(());
    };
    Err(CommandError::file(format!(
        "{} does not fit this program, whose protocol behaves differently: leave out --resume to \
         start again",
        path.display()
    )))
}

/// Installs a handler so that the first SIGINT or SIGTERM stops the search for a checkpoint, and
/// the second exits at once.
pub(crate) fn stop_on_signal(progress: &Arc<SearchProgress>) -> Result<(), CommandError> {
    let progress = Arc::clone(progress);
    let stop = move || {
        if progress.halt.swap(true, Ordering::Relaxed) {
            std::process::exit(exit::INTERRUPTED.into());
        }
    };
    #[cfg(not(target_family = "wasm"))]
    let wait = ctrlc::set_handler;
    #[cfg(target_family = "wasm")]
    let wait = |_| Ok::<_, std::convert::Infallible>(());
    wait(stop)
        .map_err(|error| CommandError::internal(format!("Ctrl-C cannot be waited for: {error}")))
}

/// Returns notes on whether a checkpoint was written and how to resume from it.
pub(crate) fn notes(args: &SearchArgs<'_>, line: &str, found: &SearchFindings) -> Vec<String> {
    let mut notes = Vec::new();
    if let Some(path) = &args.files.resume {
        let file = path.display();
        notes.push(format!(
            "The search was resumed from {file}. The time is that of this part \
             alone."
        ));
    }
    let Some(path) = &args.files.checkpoint else { return notes };
    let file = path.display();
    let liveness_stop = found.liveness.and_then(|forever| forever.stopped);
    notes.push(match (found.checkpoint_status, liveness_stop) {
        (Some(CheckpointWriteResult::Written), _) => format!(
            "The search is saved in {file}. To continue it: {}",
            resume_command(args, line, path, found.stopped)
        ),
        (Some(CheckpointWriteResult::Failed(kind)), _) => format!(
            "The search could not be saved in {file}: \
             {kind}."
        ),
        (None, _) if !found.counterexamples.is_empty() => {
            format!("The search found a violation, so it was not saved in {file}.")
        }
        (None, _) if found.stopped.is_some() => format!("No new checkpoint was written to {file}."),
        (None, Some(_)) => format!(
            "The search had visited every state and was stopped while it looked for infinite \
             runs, so it was not saved in {file}."
        ),
        (None, None) if args.files.hosts.is_some() => {
            format!("The search came to its end. The files {file}.* can be removed.")
        }
        (None, None) => format!("The search came to its end, so it was not saved in {file}."),
    });
    notes
}

/// Returns the command that resumes the search, with twice the memory if it hit the memory limit.
fn resume_command(
    args: &SearchArgs<'_>,
    line: &str,
    path: &Path,
    stopped: Option<StopReason>,
) -> String {
    let file = quoted(&path.display().to_string());
    let mut command = format!("{line} --checkpoint {file} --resume {file}");
    if let Some(hosts) = &args.files.hosts {
        command.push_str(&format!(" --hosts {}", quoted(&hosts.display().to_string())));
    }
    let bytes = match stopped {
        Some(StopReason::Memory) => args.memory_bytes.saturating_mul(2),
        _ => args.memory_bytes,
    };
    if bytes != DEFAULT_MEMORY_BYTES {
        command.push_str(&format!(" --memory {bytes}"));
    }
    command
}
