//! Folders in the wrong place: each has to be refused, with the others up and with another one
//! down.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use rustix::process::Signal;

use crate::disks::{ends, last_words};
use crate::net::run;
use crate::stage::Stage;

/// The exit code of a process whose folder does not fit.
const UNFIT: i32 = 3;

/// The wrong thing in the place of a node's own folder.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Wrong {
    /// Another's, which has this one's.
    Exchanged,
    /// A copy of another's.
    Copied,
    /// An older copy of its own.
    Older,
    /// Nothing.
    Emptied,
    /// That of another group.
    Foreign,
}

fn system(error: io::Error) -> String {
    error.to_string()
}

fn copy(from: &Path, to: &Path) -> Result<(), String> {
    run(Command::new("cp").arg("-a").arg(from).arg(to), "")
}

/// Puts something in the place of a node's folder, first with the others up, then with one of them
/// down.
pub(crate) async fn misplace(stage: &mut Stage, wrong: Wrong) -> Result<(), String> {
    for other_down in [false, true] {
        let node = stage.lot(stage.n());
        let (other, third) = ((node + 1) % stage.n(), (node + 2) % stage.n());
        let aside = |node: u16, stage: &Stage| stage.group.file(node, "own");
        let older = stage.group.file(node, "older");
        if wrong == Wrong::Older {
            stage.group.signal(node, Signal::TERM);
            ends(stage, node).await?;
            copy(&stage.group.disk(node), &older)?;
            stage.group.start(node)?;
            stage.all_answer(&[node]).await?;
            stage.pass(300, 900).await;
        }
        if other_down {
            stage.group.kill(third);
        }
        let moved = if wrong == Wrong::Exchanged { vec![node, other] } else { vec![node] };
        for node in &moved {
            stage.group.kill(*node);
            fs::rename(stage.group.disk(*node), aside(*node, stage)).map_err(system)?;
        }
        // With the others up it has to be enough that they remember; else its own notes have to do.
        let notes = stage.group.file(node, "batches");
        let hidden = notes.with_extension("hidden");
        let hides = !other_down && matches!(wrong, Wrong::Older | Wrong::Emptied);
        if hides {
            fs::rename(&notes, &hidden).map_err(system)?;
        }
        place(stage, wrong, (node, other), &older)?;
        if hides && wrong == Wrong::Emptied {
            stage.group.begins_anew(node);
        }
        for node in &moved {
            refused(stage, *node, words(wrong, hides)).await?;
        }
        for node in &moved {
            fs::remove_dir_all(stage.group.disk(*node)).map_err(system)?;
            fs::rename(aside(*node, stage), stage.group.disk(*node)).map_err(system)?;
        }
        if hides {
            fs::rename(&hidden, &notes).map_err(system)?;
        }
        stage.faults += 1;
        stage.group.start_all()?;
        let all: Vec<u16> = (0..stage.n()).collect();
        stage.all_answer(&all).await?;
    }
    Ok(())
}

/// Puts it there.
fn place(
    stage: &Stage,
    wrong: Wrong,
    (node, other): (u16, u16),
    older: &Path,
) -> Result<(), String> {
    let to = stage.group.disk(node);
    match wrong {
        Wrong::Exchanged => {
            copy(&stage.group.file(other, "own"), &to)?;
            copy(&stage.group.file(node, "own"), &stage.group.disk(other))
        }
        Wrong::Copied => {
            // A copy of a log that is written to meanwhile would be damaged, and refused for that.
            stage.group.signal(other, Signal::STOP);
            let copied = copy(&stage.group.disk(other), &to);
            stage.group.signal(other, Signal::CONT);
            copied
        }
        Wrong::Older => fs::rename(older, &to).map_err(system),
        Wrong::Emptied => fs::create_dir(&to).map_err(system),
        Wrong::Foreign => copy(&stage.group.foreign()?.join(format!("p{node}")), &to),
    }
}

/// The words that a process has to end with.
fn words(wrong: Wrong, hides: bool) -> &'static str {
    match wrong {
        Wrong::Exchanged | Wrong::Copied => "the log is that of p",
        Wrong::Older | Wrong::Emptied if hides => "the others refuse this process",
        Wrong::Older => "it is an older copy",
        Wrong::Emptied => "has no log there",
        Wrong::Foreign => "in group",
    }
}

/// All files of a folder with what is in them, but for the lock.
fn contents(folder: &Path) -> Result<Vec<(PathBuf, Vec<u8>)>, String> {
    let mut all = Vec::new();
    for entry in fs::read_dir(folder).map_err(system)? {
        let path = entry.map_err(system)?.path();
        if path.is_dir() {
            all.extend(contents(&path)?);
        } else if path.file_name().is_some_and(|name| name != "lock") {
            let bytes = fs::read(&path).map_err(system)?;
            all.push((path, bytes));
        }
    }
    all.sort();
    Ok(all)
}

/// The process of a node has to end, say why, and write nothing.
async fn refused(stage: &mut Stage, node: u16, words: &str) -> Result<(), String> {
    let folder = stage.group.disk(node);
    let before = contents(&folder)?;
    stage.group.start(node)?;
    let status = ends(stage, node).await?;
    let said = last_words(stage, node, &[words])?;
    if status.code() != Some(UNFIT) {
        return Err(format!("p{node} has ended with {status}: {said}"));
    }
    // One that was told to begin an empty log has done so, where there was none.
    if !before.is_empty() && contents(&folder)? != before {
        return Err(format!("p{node} has written to a folder that it refused"));
    }
    if stage.faults < 2 {
        stage.notes.push(format!("said: {said}"));
    }
    Ok(())
}
