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
use crate::resources::Sharing;

/// Ends the question in a checkpoint of a user's protocol. Its number grows with each change of
/// the engines that gives such a protocol other states or steps.
const ENGINE_MARK: &str = " on engine 2";

/// Where a shared search begins.
pub(super) enum Start {
    Fresh,
    Resumed(Box<Checkpoint>),
    /// An earlier engine has saved the checkpoint, so its work is done again.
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
    let command = experiment.explicit().group(experiment.group).command();
    let search = format!("{command}{host}\n{:?}\n", options.scope);
    // The saved states are those of the code as it was, so after an edit they would prove nothing.
    let (question, mark) = match code_hash(experiment) {
        Some(hash) => (format!("{search}{hash}{ENGINE_MARK}"), ENGINE_MARK),
        None => (format!("{search}0"), ""),
    };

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
        Err(CheckpointError::OtherQuestion(saved)) if saved.starts_with(&search) => {
            if !saved.ends_with(mark) {
                return Ok(Start::Outdated);
            }
            Err(Error::File(format!(
                "{} was saved before the protocol's code was changed: delete it to start again",
                file.path.display()
            )))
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
pub(super) fn check_accepted(sharing: &Sharing, found: &SearchFindings) -> Result<()> {
    if !found.checkpoint_rejected {
        return Ok(());
    }
    match (&sharing.hosts, &sharing.resume) {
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
