//! Saves an interrupted search, and continues it later.

use std::path::Path;

use quorate_checker::StopReason;
use quorate_checker::network::{
    Checkpoint, CheckpointError, CheckpointFile, CheckpointWriteResult, NetworkSearchOptions,
    SearchFindings, read_checkpoint,
};

use crate::error::{Error, Result};
use crate::experiment::Experiment;
use crate::note::Note;
use crate::question::{Bytes, Files, Question};

/// Tells the search where to save itself, and loads what it resumes.
pub(super) fn prepare(
    experiment: &Experiment,
    options: &mut NetworkSearchOptions,
) -> Result<Option<Checkpoint>> {
    let (files, hosts) = (&experiment.question.files, options.hosts.clone());
    let host = hosts.as_ref().map(|hosts| format!(" # {hosts:?}")).unwrap_or_default();
    let question = format!(
        "{}{host}\n{:?}",
        experiment.explicit().group(experiment.group).command(),
        options.scope
    );
    let at = |path: &Path| {
        let mut path = path.as_os_str().to_owned();
        hosts.iter().for_each(|hosts| path.push(format!(".{}", hosts.number())));
        CheckpointFile { path: path.into(), question: question.clone() }
    };
    options.checkpoint_file = files.checkpoint.as_deref().map(at);
    let read =
        |file: CheckpointFile| read_checkpoint(&file).map_err(|why| resume_error(&file.path, &why));
    files.resume.as_deref().map(at).map(read).transpose()
}

fn resume_error(path: &Path, refusal: &CheckpointError) -> Error {
    let file = path.display();
    Error::File(match refusal {
        CheckpointError::Unreadable(kind) => return Error::reading(path)((*kind).into()),
        CheckpointError::Corrupt => format!(
            "{file} is not a saved search, or it is damaged: delete it, or name another file"
        ),
        CheckpointError::OtherVersion(version) => format!(
            "{file} was written by quorate {version}, and this is {}: delete it to start again",
            env!("CARGO_PKG_VERSION")
        ),
        CheckpointError::OtherQuestion(question) => format!(
            "{file} belongs to another command, `{}`: run that, or name another file",
            question.lines().next().unwrap_or_default()
        ),
    })
}

/// Returns an error if the search has refused its checkpoint.
pub(super) fn check_accepted(files: &Files, found: &SearchFindings) -> Result<()> {
    match (&files.hosts, &files.resume) {
        _ if !found.checkpoint_rejected => Ok(()),
        (None, Some(path)) => Err(Error::File(format!(
            "{} does not fit this program, whose protocol behaves differently: delete it to \
             start again",
            path.display()
        ))),
        _ => Err(Error::File(
            "the checkpoints of the hosts do not fit together: delete them on all hosts".into(),
        )),
    }
}

/// Says whether the search was resumed, and whether it was saved.
pub(super) fn notes(experiment: &Experiment, found: &SearchFindings) -> impl Iterator<Item = Note> {
    let Question { files, budget, .. } = &experiment.question;
    let saved = files.checkpoint.clone().map(|path| match found.checkpoint_status {
        Some(CheckpointWriteResult::Written) => {
            let mut again = experiment.explicit();
            again.files = files.clone();
            let is_full = found.stopped == Some(StopReason::Memory);
            again.budget.memory =
                is_full.then(|| Bytes(budget.memory_bytes().saturating_mul(2))).or(budget.memory);
            Note::Saved(path, Box::new(again))
        }
        Some(CheckpointWriteResult::Failed(kind)) => Note::SaveFailed(path, kind),
        None if !found.counterexamples.is_empty() => Note::Unsaved(path, "found a violation"),
        None if found.stopped.is_some() => {
            Note::Unsaved(path, "was stopped between two checkpoints")
        }
        None if found.liveness.is_some_and(|liveness| liveness.stopped.is_some()) => {
            Note::Unsaved(path, "was stopped while it looked for infinite runs")
        }
        None => Note::Unsaved(path, "came to its end"),
    });
    files.resume.clone().map(Note::Resumed).into_iter().chain(saved)
}
