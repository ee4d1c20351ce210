//! Power cuts: what was not on the disks of some nodes is gone, all at one moment.

use std::io::{Seek, SeekFrom, Write};
use std::path::Path;

use quorate_wal::{Folder, SECTOR_BYTES, Settings, Wal};

use crate::stage::Stage;

/// The number of records in a batch that is torn, and their length.
const TORN_RECORDS: usize = 5;
const TORN_BYTES: usize = 500;

/// Whose power is cut.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Whose {
    One,
    Majority,
    All,
}

/// Cuts the power of some nodes, and starts them on what their disks had. Before that, in one of
/// three cases, a node is killed and started again; after it, in one of two, the batch that was
/// being written is torn.
pub(crate) async fn cut(stage: &mut Stage, whose: Whose) -> Result<(), String> {
    let n = stage.n();
    if stage.lot(3) == 0 {
        let node = stage.lot(n);
        stage.group.kill(node);
        stage.pass(50, 300).await;
        stage.group.start(node)?;
        stage.pass(100, 600).await;
    }
    let many = match whose {
        Whose::One => 1,
        Whose::Majority => n / 2 + 1,
        Whose::All => n,
    };
    // The leader is always among them, but for one node alone, where it is in turn.
    let (leader, _) = stage.leader().await?;
    let first = if whose == Whose::One { leader + (stage.faults % 2) as u16 } else { leader };
    let nodes: Vec<u16> = (0..many).map(|step| (first + step) % n).collect();
    stage.group.cut_power(&nodes)?;
    stage.faults += 1;
    for node in &nodes {
        if stage.lot(2) == 0 {
            let lot = stage.lot(u16::MAX - 1);
            tear(&stage.group.log_folder(*node), lot)?;
        }
    }
    stage.pass(100, 1_500).await;
    stage.group.start_all()?;
    stage.all_answer(&(0..n).collect::<Vec<_>>()).await
}

/// Leaves only some sectors of a batch at the end of a log: the power went while it was written.
fn tear(folder: &Path, lot: u16) -> Result<(), String> {
    let failed = |error: quorate_wal::Error| error.to_string();
    let opened = Wal::open(Folder::open(folder).map_err(failed)?, Settings::default());
    let mut wal = opened.map_err(failed)?.wal;
    let before = wal.disk_bytes();
    for _ in 0..TORN_RECORDS {
        wal.append(&[7; TORN_BYTES]).map_err(failed)?;
    }
    wal.commit().map_err(failed)?;
    let began_segment = wal.disk_bytes() != before;
    drop(wal);
    let names = std::fs::read_dir(folder).map_err(|error| error.to_string())?;
    let mut files: Vec<_> = names.flatten().map(|entry| entry.path()).collect();
    files.retain(|path| path.extension().is_some_and(|end| end == "log"));
    let last = files.into_iter().max().ok_or("there is no log")?;
    if began_segment {
        // The power went before the segment had its name.
        return std::fs::remove_file(last).map_err(|error| error.to_string());
    }
    let bytes = std::fs::read(&last).map_err(|error| error.to_string())?;
    let used = bytes.chunks(SECTOR_BYTES).rposition(|sector| sector.iter().any(|byte| *byte != 0));
    let used = used.ok_or("the log is empty")?;
    let torn = || {
        let mut file = std::fs::OpenOptions::new().write(true).open(&last)?;
        for back in 0..=TORN_RECORDS {
            if back == 0 || lot >> back & 1 == 1 {
                file.seek(SeekFrom::Start(((used - back) * SECTOR_BYTES) as u64))?;
                file.write_all(&[0; SECTOR_BYTES])?;
            }
        }
        file.sync_all()
    };
    torn().map_err(|error: std::io::Error| error.to_string())
}
