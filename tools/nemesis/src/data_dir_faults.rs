//! Injects faults that give a node a swapped, copied, outdated, empty or foreign data directory.
//! The node must refuse to run on each, both with all peers up and with one down.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use rustix::process::Signal;

use crate::disk_faults::{expect_last_log_line, wait_for_exit};
use crate::nemesis::Nemesis;
use crate::net::run;

/// The exit code of a process that refuses its data directory.
const EXIT_WRONG_DATA: i32 = 3;

/// A wrong data directory in place of a node's own.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum DataDirFault {
    /// The directories of two nodes are swapped.
    Exchanged,
    /// Fault: a node's data directory is replaced by a copy of another node's.
    Copied,
    /// Fault: a node's data directory is replaced by an older copy of itself.
    Older,
    /// Fault: a node's data directory is replaced by an empty one.
    Emptied,
    /// Fault: a node's data directory is replaced by that of a node of another cluster.
    Foreign,
}

fn io_message(error: io::Error) -> String {
    error.to_string()
}

fn copy(from: &Path, to: &Path) -> Result<(), String> {
    run(Command::new("cp").arg("-a").arg(from).arg(to), "")
}

/// Replaces a node's data directory with a wrong one and checks that the node refuses to run, first
/// with all peers up and then with one down.
pub(crate) async fn misplace(nemesis: &mut Nemesis, fault: DataDirFault) -> Result<(), String> {
    for other_down in [false, true] {
        let node = nemesis.random_below(nemesis.n());
        let (other, third) = ((node + 1) % nemesis.n(), (node + 2) % nemesis.n());
        let aside = |node: u16, nemesis: &Nemesis| nemesis.cluster.file(node, "own");
        let older = nemesis.cluster.file(node, "older");
        if fault == DataDirFault::Older {
            nemesis.cluster.signal(node, Signal::TERM);
            wait_for_exit(nemesis, node).await?;
            copy(&nemesis.cluster.disk(node), &older)?;
            nemesis.cluster.start(node)?;
            nemesis.wait_until_serving(&[node]).await?;
            nemesis.sleep_between(300, 900).await;
        }
        if other_down {
            nemesis.cluster.kill(third);
        }
        let moved = if fault == DataDirFault::Exchanged { vec![node, other] } else { vec![node] };
        for node in &moved {
            nemesis.cluster.kill(*node);
            fs::rename(nemesis.cluster.disk(*node), aside(*node, nemesis)).map_err(io_message)?;
        }
        // With all peers up, their memory alone must detect it; otherwise the high-water mark file
        // must.
        let mark_file = nemesis.cluster.file(node, "batches");
        let hidden = mark_file.with_extension("hidden");
        let hides = !other_down && matches!(fault, DataDirFault::Older | DataDirFault::Emptied);
        if hides {
            fs::rename(&mark_file, &hidden).map_err(io_message)?;
        }
        install_wrong_dir(nemesis, fault, (node, other), &older)?;
        if hides && fault == DataDirFault::Emptied {
            nemesis.cluster.start_as_new(node);
        }
        for node in &moved {
            expect_refusal(nemesis, *node, expected_message(fault, hides)).await?;
        }
        for node in &moved {
            fs::remove_dir_all(nemesis.cluster.disk(*node)).map_err(io_message)?;
            fs::rename(aside(*node, nemesis), nemesis.cluster.disk(*node)).map_err(io_message)?;
        }
        if hides {
            fs::rename(&hidden, &mark_file).map_err(io_message)?;
        }
        nemesis.faults += 1;
        nemesis.cluster.start_all()?;
        let all: Vec<u16> = (0..nemesis.n()).collect();
        nemesis.wait_until_serving(&all).await?;
    }
    Ok(())
}

/// Puts the wrong directory in place of the node's own.
fn install_wrong_dir(
    nemesis: &Nemesis,
    fault: DataDirFault,
    (node, other): (u16, u16),
    older: &Path,
) -> Result<(), String> {
    let to = nemesis.cluster.disk(node);
    match fault {
        DataDirFault::Exchanged => {
            copy(&nemesis.cluster.file(other, "own"), &to)?;
            copy(&nemesis.cluster.file(node, "own"), &nemesis.cluster.disk(other))
        }
        DataDirFault::Copied => {
            // Pause the other node: a copy of a log in use would be corrupted, and refused for that
            // instead.
            nemesis.cluster.signal(other, Signal::STOP);
            let copied = copy(&nemesis.cluster.disk(other), &to);
            nemesis.cluster.signal(other, Signal::CONT);
            copied
        }
        DataDirFault::Older => fs::rename(older, &to).map_err(io_message),
        DataDirFault::Emptied => fs::create_dir(&to).map_err(io_message),
        DataDirFault::Foreign => copy(&nemesis.cluster.foreign()?.join(format!("p{node}")), &to),
    }
}

/// Returns the text that a node's last log line must contain when it refuses the wrong data
/// directory of `fault`.
fn expected_message(fault: DataDirFault, hides: bool) -> &'static str {
    match fault {
        DataDirFault::Exchanged | DataDirFault::Copied => "the log is that of p",
        DataDirFault::Older | DataDirFault::Emptied if hides => "the others refuse this process",
        DataDirFault::Older => "it is an older copy",
        DataDirFault::Emptied => "has no log there",
        DataDirFault::Foreign => "in cluster",
    }
}

/// Returns the paths and contents of all files under `folder`, except the lock file.
fn contents(folder: &Path) -> Result<Vec<(PathBuf, Vec<u8>)>, String> {
    let mut all = Vec::new();
    for entry in fs::read_dir(folder).map_err(io_message)? {
        let path = entry.map_err(io_message)?.path();
        if path.is_dir() {
            all.extend(contents(&path)?);
        } else if path.file_name().is_some_and(|name| name != "lock") {
            let bytes = fs::read(&path).map_err(io_message)?;
            all.push((path, bytes));
        }
    }
    all.sort();
    Ok(all)
}

/// Starts a node, and checks that it exits with `message` and leaves its data directory unchanged,
/// unless that was empty.
async fn expect_refusal(nemesis: &mut Nemesis, node: u16, message: &str) -> Result<(), String> {
    let folder = nemesis.cluster.disk(node);
    let before = contents(&folder)?;
    nemesis.cluster.start(node)?;
    let status = wait_for_exit(nemesis, node).await?;
    let last_line = expect_last_log_line(nemesis, node, &[message])?;
    if status.code() != Some(EXIT_WRONG_DATA) {
        return Err(format!("p{node} has ended with {status}: {last_line}"));
    }
    // A node started with `--new` on an empty directory does create a log.
    if !before.is_empty() && contents(&folder)? != before {
        return Err(format!("p{node} has written to a folder that it refused"));
    }
    if nemesis.faults < 2 {
        nemesis.notes.push(format!("said: {last_line}"));
    }
    Ok(())
}
