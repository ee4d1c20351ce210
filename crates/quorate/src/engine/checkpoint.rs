//! Saves an interrupted search, and continues it later.
//!
//! Terms:
//!
//! - An *experiment* is a user's question, resolved for one protocol, group and model.
//! - The *shared* search is the one breadth-first search of a check that is saved in a checkpoint
//!   file or divided among several machines (*hosts*).

use std::hash::Hasher as _;
use std::path::Path;

use quorate_catalogue::capabilities::Origin;
use quorate_checker::network::{
    Checkpoint, CheckpointError, CheckpointFile, CheckpointWriteResult, NetworkSearchOptions,
    SearchFindings, read_checkpoint,
};
use rustc_hash::FxHasher;

use crate::error::{Error, Result};
use crate::evidence::Saving;
use crate::experiment::Experiment;
use crate::question::resources::Sharing;

/// Where a shared search begins.
pub(super) enum Start {
    Fresh,
    Resumed(Box<Checkpoint>),
    /// Other code has saved the checkpoint, so its work is done again.
    Outdated,
}

/// Tells the search where to save itself, and loads what it resumes.
pub(super) fn prepare(
    experiment: &Experiment,
    sharing: &Sharing,
    options: &mut NetworkSearchOptions,
) -> Result<Start> {
    // A checkpoint names its question and its options, so that no other search can continue it.
    let hosts = options.hosts.clone();
    let host = hosts.as_ref().map(|hosts| format!(" # {hosts:?}")).unwrap_or_default();
    // The search is the same whether or not a theorem was tried before it.
    let mut question = experiment.explicit().group(experiment.group);
    question.search.no_theorem = false;
    let command = question.command();
    let command = format!("{command}{host}\n");
    // The saved states are those of the code as it was, so after an edit they would prove nothing.
    let question = format!("{command}{:?}\n{}", options.scope, code_hash(experiment).unwrap_or(0));

    // Each host has its own file, so that hosts can share a folder.
    let file_at = |path: &Path| {
        let mut path = path.as_os_str().to_owned();
        if let Some(hosts) = &hosts {
            path.push(format!(".{}", hosts.number()));
        }
        CheckpointFile { path: path.into(), question: question.clone() }
    };
    options.checkpoint_file = sharing.checkpoint.as_deref().map(file_at);

    let Some(file) = sharing.resume.as_deref().map(file_at) else { return Ok(Start::Fresh) };
    match read_checkpoint(&file) {
        Ok(checkpoint) => Ok(Start::Resumed(Box::new(checkpoint))),
        // The command is the same, so the protocol or the engines have changed.
        Err(CheckpointError::OtherQuestion(saved) | CheckpointError::OtherVersion(saved))
            if saved.starts_with(&command) =>
        {
            Ok(Start::Outdated)
        }
        Err(refusal) => Err(resume_error(&file.path, &refusal)),
    }
}

/// Returns a hash that changes with the code of the protocol. A built-in protocol needs none,
/// because a checkpoint names the version of Quorate.
fn code_hash(experiment: &Experiment) -> Option<u64> {
    if let Some(hash) = experiment.question.source_hash {
        return Some(hash);
    }
    if experiment.capabilities.origin == Origin::Catalogue {
        return None;
    }

    // A user's protocol in Rust is a part of this program.
    let program = std::env::current_exe().and_then(std::fs::read).unwrap_or_default();
    let mut hasher = FxHasher::default();
    hasher.write(&program);
    Some(hasher.finish())
}

fn resume_error(path: &Path, refusal: &CheckpointError) -> Error {
    let file = path.display();
    Error::File(match refusal {
        CheckpointError::Unreadable(kind) => return Error::reading(path)((*kind).into()),
        CheckpointError::Corrupt => format!(
            "{file} is not a saved search, or it is damaged: delete it, or name another file"
        ),
        CheckpointError::LaterFormat => {
            format!("{file} was saved by a later version of Quorate: take that, or another file")
        }
        CheckpointError::OtherQuestion(question) | CheckpointError::OtherVersion(question) => {
            format!(
                "{file} belongs to another command, `{}`: run that, or name another file",
                question.lines().next().unwrap_or_default()
            )
        }
    })
}

/// Returns whether a shared search was saved, and else why not.
pub(super) fn saving(found: &SearchFindings) -> Saving {
    match found.checkpoint_status {
        Some(CheckpointWriteResult::Written) => Saving::Written(found.stopped),
        Some(CheckpointWriteResult::Failed(kind)) => Saving::Failed(kind),
        None if !found.counterexamples.is_empty() => Saving::Violated,
        None if found.stopped.is_some() => Saving::BetweenCheckpoints,
        None if found.liveness.is_some_and(|cycles| cycles.stopped.is_some()) => {
            Saving::StoppedInCycles
        }
        None => Saving::Finished,
    }
}
