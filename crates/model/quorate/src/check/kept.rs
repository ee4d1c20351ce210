//! `check --checkpoint` and `--resume`: a search that is stopped goes on another time.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use quorate_checker::network::{Findings, Keep, Kept, Orders, Refusal, Saved, read_saved};
use quorate_checker::{Progress, Stop};

use super::given::Given;
use crate::input::args::KeptArgs;
use crate::input::question::Bounds;
use quorate_cli::failure::{Failure, exit};
use quorate_cli::text::quoted;

/// How much memory a search may take where nothing is said, in bytes.
const MEMORY: u64 = 4 << 30;

impl KeptArgs {
    pub(crate) fn is_asked(&self) -> bool {
        self.checkpoint.is_some() || self.resume.is_some()
    }

    /// The files, which nothing else may overwrite.
    pub(crate) fn files(&self) -> impl Iterator<Item = &Path> {
        [&self.checkpoint, &self.resume, &self.hosts].into_iter().flatten().map(|path| &**path)
    }
}

/// Only one kind of search can be kept.
pub(crate) fn refuse_unkept(kept: &KeptArgs, bounds: &Bounds) -> Result<(), Failure> {
    let is_other = bounds.undecided.or(bounds.odds).is_some();
    if kept.hosts.is_some() && is_other {
        return Err(Failure::usage(
            "hosts share only a plain search: leave out --undecided and --odds",
        ));
    }
    if bounds.max_losses.is_some() && (is_other || kept.export_runs.is_some()) {
        return Err(Failure::usage(
            "--undecided, --odds and --export-runs do not count losses: leave out --max-losses",
        ));
    }
    if kept.is_asked() && is_other {
        return Err(Failure::usage(
            "--undecided and --odds cannot be saved and resumed: leave them out, or leave out \
             --checkpoint and --resume",
        ));
    }
    Ok(())
}

/// A search of runs in rounds is not kept.
pub(crate) fn refuse_in_rounds(kept: &KeptArgs) -> Result<(), Failure> {
    if kept.hosts.is_some() || kept.export_runs.is_some() {
        return Err(Failure::usage(
            "--hosts and --export-runs are for a search on a network, not in synchronous rounds: \
             leave them out, or add --timing asynchronous",
        ));
    }
    if !kept.is_asked() {
        return Ok(());
    }
    Err(Failure::usage(
        "a search in synchronous rounds cannot be saved and resumed: leave out --checkpoint and \
         --resume and raise --budget, or search a network with --timing asynchronous",
    ))
}

/// Says where a search is to be kept, and reads the one that it goes on from.
///
/// # Errors
/// If there is none, or it is not one of this question.
pub(crate) fn prepare(
    kept: &KeptArgs,
    line: &str,
    orders: &mut Orders,
) -> Result<Option<Saved>, Failure> {
    let hosts = orders.hosts.clone();
    let place = hosts.as_ref().map(|hosts| format!(" # {hosts:?}")).unwrap_or_default();
    let question = format!("{line}{place}\n{:?}", orders.scope);
    let at = |path: &Path| {
        let mut path = path.as_os_str().to_owned();
        hosts.iter().for_each(|hosts| path.push(format!(".{}", hosts.number())));
        Keep { path: path.into(), question: question.clone() }
    };
    orders.keep = kept.checkpoint.as_deref().map(at);
    let Some(path) = &kept.resume else { return Ok(None) };
    read_saved(&at(path)).map(Some).map_err(|refusal| refused(&at(path).path, &refusal))
}

fn refused(path: &Path, refusal: &Refusal) -> Failure {
    let file = path.display();
    Failure::file(match refusal {
        Refusal::Unread(kind) => format!("{file} cannot be read: {kind}"),
        Refusal::Damaged => format!(
            "{file} is not a search that --checkpoint saved, or it is damaged: leave out \
             --resume to start again"
        ),
        Refusal::OtherBuild(version) => format!(
            "{file} was written by quorate {version}, and this is {}: leave out --resume to \
             start again",
            env!("CARGO_PKG_VERSION")
        ),
        Refusal::OtherQuestion(question) => format!(
            "{file} belongs to another command, `{}`: run that, or leave out --resume",
            question.lines().next().unwrap_or_default()
        ),
    })
}

/// Refuses a file whose answers are not those of this program.
pub(crate) fn refuse_foreign(kept: &KeptArgs, found: &Findings) -> Result<(), Failure> {
    if found.refused && kept.hosts.is_some() {
        return Err(Failure::file(
            "the checkpoints of the hosts do not fit together: leave out --resume on all of them",
        ));
    }
    let Some(path) = kept.resume.as_ref().filter(|_| found.refused) else { return Ok(()) };
    Err(Failure::file(format!(
        "{} does not fit this program, whose protocol behaves differently: leave out --resume to \
         start again",
        path.display()
    )))
}

/// Lets Ctrl-C and a request to terminate stop a search that is to be kept; the second time they
/// end the program at once.
pub(crate) fn stop_on_signal(progress: &Arc<Progress>) -> Result<(), Failure> {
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
    wait(stop).map_err(|error| Failure::internal(format!("Ctrl-C cannot be waited for: {error}")))
}

/// What became of a search that was to be kept, and how it goes on.
pub(crate) fn notes(given: &Given<'_>, line: &str, found: &Findings) -> Vec<String> {
    let mut notes = Vec::new();
    if let Some(path) = &given.kept.resume {
        let file = path.display();
        notes.push(format!(
            "The search was resumed from {file}. The time is that of this part \
             alone."
        ));
    }
    let Some(path) = &given.kept.checkpoint else { return notes };
    let file = path.display();
    let endless = found.forever.and_then(|forever| forever.stopped);
    notes.push(match (found.kept, endless) {
        (Some(Kept::Written), _) => format!(
            "The search is saved in {file}. To continue it: {}",
            command(given, line, path, found.stopped)
        ),
        (Some(Kept::Failed(kind)), _) => format!(
            "The search could not be saved in {file}: \
             {kind}."
        ),
        (None, _) if !found.broken.is_empty() => {
            format!("The search found a violation, so it was not saved in {file}.")
        }
        (None, _) if found.stopped.is_some() => format!("No new checkpoint was written to {file}."),
        (None, Some(_)) => format!(
            "The search had visited every state and was stopped while it looked for runs without \
             end, so it was not saved in {file}."
        ),
        (None, None) if given.kept.hosts.is_some() => {
            format!("The search came to its end. The files {file}.* can be removed.")
        }
        (None, None) => format!("The search came to its end, so it was not saved in {file}."),
    });
    notes
}

/// The command that goes on with a search; with twice the memory, if that was full.
fn command(given: &Given<'_>, line: &str, path: &Path, stopped: Option<Stop>) -> String {
    let file = quoted(&path.display().to_string());
    let mut command = format!("{line} --checkpoint {file} --resume {file}");
    if let Some(hosts) = &given.kept.hosts {
        command.push_str(&format!(" --hosts {}", quoted(&hosts.display().to_string())));
    }
    let bytes = match stopped {
        Some(Stop::Memory) => given.memory_bytes.saturating_mul(2),
        _ => given.memory_bytes,
    };
    if bytes != MEMORY {
        command.push_str(&format!(" --memory {bytes}"));
    }
    command
}
