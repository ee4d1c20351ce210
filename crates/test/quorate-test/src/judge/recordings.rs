//! The files of histories, and the folders that tests leave.

use std::fs::File;
use std::path::{Path, PathBuf};

use quorate_history::transactions::Transactions;
use quorate_history::{
    BadHistory, History, Object, Recording, Unstreamed, etcd_operations, memory_for, recording,
};

use super::args::JudgeArgs;
use quorate_cli::failure::{Failure, exit};
use quorate_cli::files::read_text;
use quorate_cli::text::grouped;
use quorate_cli::units::read_bytes;

/// The name of the file that each client of etcd's robustness tests leaves.
const OPERATIONS: &str = "operations.json";

/// What clients did.
pub(crate) enum Recorded {
    Operations(History),
    Transactions(Transactions),
}

/// A history, and what its file says beside it.
pub(crate) struct Read {
    pub(crate) file: String,
    pub(crate) recorded: Recorded,
    /// See [`Recording`].
    pub(crate) notes: Vec<String>,
    pub(crate) gap: Option<u32>,
    pub(crate) is_untimed: bool,
    /// True if operations of a process that touch in time are taken as concurrent.
    pub(crate) has_ties: bool,
    /// True if the user has named the object, or has given the folder with all clients of an etcd.
    pub(crate) is_named: bool,
    /// About how many bytes of memory it takes to hold operations and prepare their search.
    pub(crate) bytes: u64,
}

impl Read {
    fn new(
        args: &JudgeArgs,
        file: String,
        mut recording: Recording,
        bytes: u64,
    ) -> Result<Self, Failure> {
        if let Some(events) = recording.in_sessions.take_if(|_| !args.consistency.has_real_time()) {
            recording.events = events;
            recording.notes.retain(|note| !note.contains("several operations at once"));
        }
        let has_ties = recording.in_sessions.take().is_some();
        recording.name_operations(&args.operations);
        let (notes, gap, is_untimed) =
            (recording.notes.clone(), recording.gap, recording.is_untimed);
        let bad = |bad: BadHistory| Failure::file(format!("{file}:{bad}"));
        let history = History::new(recording, args.model).map_err(bad)?;
        let (recorded, bytes) = match history.object.has_transactions() {
            true => (Recorded::Transactions(Transactions::of(&history).map_err(bad)?), 0),
            false => (Recorded::Operations(history), bytes),
        };
        Ok(Self {
            file,
            recorded,
            notes,
            gap,
            is_untimed,
            has_ties,
            is_named: args.model.is_some(),
            bytes,
        })
    }

    /// Reads transactions as they come, which takes little memory.
    fn streamed(
        args: &JudgeArgs,
        file: &Path,
        text: impl std::io::Read,
        memory: u64,
    ) -> Result<Self, Unstreamed> {
        if args.model.is_some_and(|object| !object.has_transactions()) {
            return Err(Unstreamed::Unfit);
        }
        let (has_lists, bytes_max) =
            (args.model == Some(Object::Lists), usize::try_from(memory).unwrap_or(usize::MAX));
        let (all, notes) = Transactions::stream(text, args.format_in, has_lists, bytes_max)?;
        let (file, recorded) = (file.display().to_string(), Recorded::Transactions(all));
        Ok(Self {
            file,
            recorded,
            notes,
            gap: None,
            is_untimed: false,
            has_ties: false,
            is_named: args.model.is_some(),
            bytes: 0,
        })
    }
}

/// Reads a file, and estimates the memory that judging it takes before any search.
///
/// # Errors
/// If that is more than `memory` bytes.
fn read_within(file: &Path, memory: u64) -> Result<(String, u64), Failure> {
    let too_much = |bytes: u64| Failure {
        code: exit::INCONCLUSIVE,
        text: format!(
            "inconclusive: no operation of {} was judged, since reading it takes about {} MB or \
             more: give more with --memory",
            file.display(),
            grouped(u128::from(bytes / 1_000_000 + 1))
        ),
    };
    let size = file.metadata().map_or(0, |about| about.len());
    if size > memory {
        return Err(too_much(2 * size));
    }
    let text = read_text(file)?;
    let bytes = memory_for(&text);
    if bytes > memory { Err(too_much(bytes)) } else { Ok((text, bytes)) }
}

/// Reads every file. The records of several clients of one etcd are one history.
pub(crate) fn recordings(args: &JudgeArgs) -> Result<Vec<Read>, Failure> {
    let (mut all, memory) = (Vec::new(), read_bytes(&args.memory)?);
    let mut of_etcd: Vec<(String, String)> = Vec::new();
    for file in args.files.iter().map(|path| inside(path)).collect::<Result<Vec<_>, _>>()?.concat()
    {
        // A pipe can be read only once, so it is read as a whole.
        let opened = file.is_file().then(|| File::open(&file).ok()).flatten();
        let unstreamed = match opened.map(|text| Read::streamed(args, &file, text, memory)) {
            Some(Ok(read)) => {
                all.push(read);
                continue;
            }
            other => other.and_then(Result::err),
        };
        let name = file.display().to_string();
        let bad = |bad: BadHistory| Failure::file(format!("{name}:{bad}"));
        // If the whole text is too large, a mistake after many transactions says more than that.
        let (text, bytes) = read_within(&file, memory).map_err(|failure| match &unstreamed {
            Some(Unstreamed::Bad(wrong)) if wrong.line > 100 => bad(wrong.clone()),
            _ => failure,
        })?;
        let recording = recording(&text, args.format_in).map_err(bad)?;
        if recording.events.iter().any(|event| event.name.as_deref() == Some("etcd")) {
            of_etcd.push((name, text));
        } else {
            drop(text);
            all.push(Read::new(args, name, recording, bytes)?);
        }
    }
    if !of_etcd.is_empty() {
        let texts: Vec<(&str, &str)> =
            of_etcd.iter().map(|(name, text)| (&**name, &**text)).collect();
        let recording = etcd_operations(&texts)
            .map_err(|bad| Failure::file(format!("{}:{bad}", of_etcd[0].0)))?;
        let more = match of_etcd.len() {
            1 => String::new(),
            many => format!(" and {} more", many - 1),
        };
        let mut read = Read::new(args, format!("{}{more}", of_etcd[0].0), recording, 0)?;
        read.is_named |=
            args.files.iter().any(|path| path.is_dir() && !path.join(OPERATIONS).exists());
        all.push(read);
    }
    Ok(all)
}

/// The file itself, or the histories that a test left in a folder.
fn inside(path: &Path) -> Result<Vec<PathBuf>, Failure> {
    if !path.is_dir() {
        return Ok(vec![path.into()]);
    }
    for name in ["history.edn", "jepsen.log", OPERATIONS] {
        let file = path.join(name);
        if file.is_file() {
            return Ok(vec![file]);
        }
    }
    let shown = path.display();
    let failed = |error| Failure::file(format!("{shown} cannot be read: {error}"));
    let mut clients = Vec::new();
    for entry in std::fs::read_dir(path).map_err(failed)? {
        let file = entry.map_err(failed)?.path().join(OPERATIONS);
        clients.extend(file.is_file().then_some(file));
    }
    clients.sort();
    if clients.is_empty() {
        return Err(Failure::file(format!(
            "{shown} is a folder without a history: it has no history.edn, no jepsen.log, and no \
             {OPERATIONS} of a client"
        )));
    }
    Ok(clients)
}
