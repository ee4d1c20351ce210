//! The files of histories, and the folders that tests leave.

use std::path::{Path, PathBuf};

use quorate_history::{BadHistory, Recording, etcd_operations, memory_for, recording};

use super::args::JudgeArgs;
use crate::failure::{Failure, exit};
use crate::input::reading::read_bytes;
use crate::report::files::read_text;
use crate::text::grouped;

/// The name of the file that each client of etcd's robustness tests leaves.
const OPERATIONS: &str = "operations.json";

/// A recording, and the file that it is from.
pub(crate) struct Read {
    pub(crate) file: String,
    pub(crate) recording: Recording,
    /// About how many bytes of memory it takes to hold it and prepare a search.
    pub(crate) bytes: u64,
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
        let ((text, bytes), name) = (read_within(&file, memory)?, file.display().to_string());
        let bad = |bad: BadHistory| Failure::file(format!("{name}:{bad}"));
        let recording = recording(&text, args.format_in).map_err(bad)?;
        let is_of_etcd = |name: &Option<_>| name.as_deref() == Some("etcd");
        if recording.events.iter().any(|event| is_of_etcd(&event.name)) {
            of_etcd.push((name, text));
        } else {
            all.push(Read { file: name, recording, bytes });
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
        all.push(Read { file: format!("{}{more}", of_etcd[0].0), recording, bytes: 0 });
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
