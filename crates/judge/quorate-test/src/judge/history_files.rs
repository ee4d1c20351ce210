//! Finds, opens and reads the files of histories.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use quorate_history::{HistoryQuery, ReadError, Recording, StopReason};
use quorate_terminal::command_error::CommandError;
use quorate_terminal::file_io::InputFileFormat;

/// Why a history has no answer.
pub(crate) enum NotJudged {
    /// The file or an option is wrong, which ends the command.
    Refused(CommandError),
    /// A limit was reached before the end of the file.
    Unread(StopReason),
    /// A limit was overrun at an unknown stage.
    Unfinished(StopReason),
}

impl From<CommandError> for NotJudged {
    fn from(error: CommandError) -> Self {
        Self::Refused(error)
    }
}

impl NotJudged {
    /// Returns the sentence about a file that a limit has stopped, or else the error.
    pub(crate) fn sentence(self, file: &str) -> Result<String, CommandError> {
        let (what, why) = match self {
            Self::Refused(error) => return Err(error),
            Self::Unread(why @ StopReason::Memory) => ("is too large to be read", why),
            Self::Unread(why) => ("could not be read in time", why),
            Self::Unfinished(why) => ("could not be judged within the limit", why),
        };
        Ok(format!("{file} {what}: give more with {}", why.option()))
    }
}

/// Returns `path` if it is a file, or else the history that a test wrote into that folder.
pub(super) fn history_file(path: &Path) -> Result<PathBuf, CommandError> {
    let refuse = |why: &str| CommandError::file(format!("{} {why}", path.display()));
    if path.is_dir() {
        let found = ["history.edn", "jepsen.log"].into_iter().find_map(|name| file_in(path, name));
        found.ok_or_else(|| {
            refuse("is a folder without a history: it has no history.edn and no jepsen.log")
        })
    } else if InputFileFormat::of(path) == InputFileFormat::Trace {
        Err(refuse("is the trace of a run, not a history of clients: use quorate replay"))
    } else {
        Ok(path.into())
    }
}

/// Returns the file of a folder that has this name, in upper or lower case.
fn file_in(folder: &Path, name: &str) -> Option<PathBuf> {
    let exact = folder.join(name);
    if exact.is_file() {
        return Some(exact);
    }
    let names =
        Path::new(".").join(folder).read_dir().ok()?.flatten().map(|entry| entry.file_name());
    let found = names.filter(|found| found.eq_ignore_ascii_case(name)).min()?;
    Some(folder.join(found)).filter(|file| file.is_file())
}

/// Returns the other one of the two files in which Jepsen saves a history, if it is there.
pub(super) fn other_file(file: &str) -> Option<String> {
    let path = Path::new(file);
    let name = match path.file_name()?.to_str()?.to_ascii_lowercase().as_str() {
        "history.edn" => "history.txt",
        "history.txt" | "jepsen.log" => "history.edn",
        _ => return None,
    };
    Some(file_in(path.parent()?, name)?.display().to_string())
}

/// Opens a file, or standard input for `-`. [`HistoryQuery::read`] decodes its bytes.
pub(super) fn open(path: &Path) -> Result<Box<dyn Read>, CommandError> {
    let failed = |error| CommandError::file(format!("{} cannot be read: {error}", path.display()));
    Ok(if path.as_os_str() == "-" {
        Box::new(std::io::stdin())
    } else {
        Box::new(File::open(path).map_err(failed)?)
    })
}

pub(super) fn read(
    query: &HistoryQuery,
    file: &str,
    text: impl Read,
) -> Result<Recording, NotJudged> {
    query.read(text).map_err(|error| match error {
        ReadError::Invalid(error) => {
            let other =
                other_file(file).map(|other| format!("; or judge {other}, which has the same run"));
            CommandError::file(format!("{file}:{error}{}", other.unwrap_or_default())).into()
        }
        ReadError::TooLarge => {
            NotJudged::Unread(query.limits.reached().unwrap_or(StopReason::Memory))
        }
    })
}
