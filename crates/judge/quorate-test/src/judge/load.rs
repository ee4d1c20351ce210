//! Loads histories from files and from the output folders of tests.

use std::fs::File;
use std::path::{Path, PathBuf};

use quorate_history::transactions::Transactions;
use quorate_history::{
    History, HistoryError, ObjectType, ParsedEvents, StreamParseError, Value, estimate_memory,
    parse_events,
};

use super::args::JudgeArgs;
use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::file_io::read_text;
use quorate_terminal::text::grouped;
use quorate_terminal::units::read_bytes;

/// The content of a history: single operations or transactions.
pub(crate) enum OperationsOrTransactions {
    Operations(History),
    Transactions(Transactions),
}

/// A parsed history, with its file name and the metadata from parsing.
pub(crate) struct LoadedHistory {
    pub(crate) file: String,
    pub(crate) data: OperationsOrTransactions,
    /// The warnings from parsing the history file. See [`ParsedEvents`] for this field and the next
    /// two.
    pub(crate) notes: Vec<String>,
    pub(crate) gap: Option<u32>,
    pub(crate) is_untimed: bool,
    /// Whether a process's consecutive operations that share a timestamp are treated as concurrent.
    pub(crate) has_ties: bool,
    /// Whether the user specified the object type.
    pub(crate) is_object_given: bool,
    /// The estimated memory, in bytes, to hold the operations and prepare their search. It is 0 for
    /// transactions.
    pub(crate) bytes: u64,
}

impl LoadedHistory {
    fn new(
        args: &JudgeArgs,
        file: String,
        mut log: ParsedEvents,
        bytes: u64,
    ) -> Result<Self, CommandError> {
        if let Some(events) =
            log.session_order.take_if(|_| !args.consistency.unwrap_or_default().has_real_time())
        {
            log.events = events;
            log.notes.retain(|note| !note.contains("several operations at once"));
        }
        let has_ties = log.session_order.take().is_some();
        log.name_operations(&args.operations);
        let (notes, gap, is_untimed) = (log.notes.clone(), log.first_gap, log.is_untimed);
        let bad = |bad: HistoryError| CommandError::file(format!("{file}:{bad}"));
        let count = match args.initial.as_deref().map(str::parse) {
            Some(Ok(Value::List(elements))) => elements.len(),
            _ => 0,
        };
        let history = History::with_initial_elements(log, args.model, count).map_err(bad)?;
        let (data, bytes) = match history.object.has_transactions() {
            true => (
                OperationsOrTransactions::Transactions(Transactions::of(&history).map_err(bad)?),
                0,
            ),
            false => (OperationsOrTransactions::Operations(history), bytes),
        };
        Ok(Self {
            file,
            data,
            notes,
            gap,
            is_untimed,
            has_ties,
            is_object_given: args.model.is_some(),
            bytes,
        })
    }

    /// Loads a history of transactions by parsing the file as a stream, which needs little memory.
    fn streamed(
        args: &JudgeArgs,
        file: &Path,
        text: impl std::io::Read,
        memory: u64,
    ) -> Result<Self, StreamParseError> {
        if args.model.is_some_and(|object| !object.has_transactions()) {
            return Err(StreamParseError::Unsupported);
        }
        let (has_lists, bytes_max) =
            (args.model == Some(ObjectType::Lists), usize::try_from(memory).unwrap_or(usize::MAX));
        let (all, notes) = Transactions::stream(text, args.format_in, has_lists, bytes_max)?;
        let (file, data) =
            (file.display().to_string(), OperationsOrTransactions::Transactions(all));
        Ok(Self {
            file,
            data,
            notes,
            gap: None,
            is_untimed: false,
            has_ties: false,
            is_object_given: args.model.is_some(),
            bytes: 0,
        })
    }
}

/// Reads a file, and estimates the memory that checking it needs before any search.
///
/// # Errors
/// Fails if the file cannot be read, or if its size or the estimate exceeds `memory` bytes.
fn read_within(file: &Path, memory: u64) -> Result<(String, u64), CommandError> {
    let too_much = |bytes: u64| CommandError {
        code: exit::INCONCLUSIVE,
        text: format!(
            "inconclusive: no operation of {} was checked, since reading it takes about {} MB or \
             more: give more with --memory",
            file.display(),
            grouped(u128::from(bytes / 1_000_000 + 1))
        ),
    };
    let size = file.metadata().map_or(0, |metadata| metadata.len());
    if size > memory {
        return Err(too_much(2 * size));
    }
    let text = read_text(file)?;
    let bytes = estimate_memory(&text);
    if bytes > memory { Err(too_much(bytes)) } else { Ok((text, bytes)) }
}

/// Loads every file.
pub(crate) fn load_histories(args: &JudgeArgs) -> Result<Vec<LoadedHistory>, CommandError> {
    let (mut all, memory) = (Vec::new(), read_bytes(&args.memory)?);
    for path in &args.files {
        let file = history_file(path)?;
        // A pipe can be read only once, so it is not streamed: there would be no way to fall back.
        let opened = file.is_file().then(|| File::open(&file).ok()).flatten();
        let streaming_error =
            match opened.map(|text| LoadedHistory::streamed(args, &file, text, memory)) {
                Some(Ok(read)) => {
                    all.push(read);
                    continue;
                }
                other => other.and_then(Result::err),
            };
        let name = file.display().to_string();
        let bad = |bad: HistoryError| CommandError::file(format!("{name}:{bad}"));
        // If the file is too large to load, a parse error found well into the stream is the more
        // useful message.
        let (text, bytes) =
            read_within(&file, memory).map_err(|failure| match &streaming_error {
                Some(StreamParseError::Malformed(error)) if error.line > 100 => bad(error.clone()),
                _ => failure,
            })?;
        let log = parse_events(&text, args.format_in).map_err(bad)?;
        drop(text);
        all.push(LoadedHistory::new(args, name, log, bytes)?);
    }
    Ok(all)
}

/// Returns `path` if it is a file, or else the history that a test wrote into that folder.
fn history_file(path: &Path) -> Result<PathBuf, CommandError> {
    if !path.is_dir() {
        return Ok(path.into());
    }
    let files = ["history.edn", "jepsen.log"].map(|name| path.join(name));
    files.into_iter().find(|file| file.is_file()).ok_or_else(|| {
        CommandError::file(format!(
            "{} is a folder without a history: it has no history.edn and no jepsen.log",
            path.display()
        ))
    })
}
