//! Power failures, in which several nodes lose their unsynced data simultaneously.

use std::io::{Seek, SeekFrom, Write};
use std::path::Path;

use quorate_wal::{LockedDirectory, SECTOR_BYTES, Settings, Wal};

use crate::nemesis::Nemesis;

/// The number of records in the write-ahead log batch that simulates a torn write. `TORN_BYTES` is
/// the size of each.
const TORN_RECORDS: usize = 5;
const TORN_BYTES: usize = 500;

/// How many nodes lose power in a simulated power cut: one, a majority or all.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum PowerCutScope {
    One,
    Majority,
    All,
}

/// Cuts the power of some nodes, and restarts them from their disks. One time in three a node is
/// first killed and restarted; each affected log gets a torn write with probability one half.
pub(crate) async fn cut(nemesis: &mut Nemesis, scope: PowerCutScope) -> Result<(), String> {
    let n = nemesis.n();
    if nemesis.random_below(3) == 0 {
        let node = nemesis.random_below(n);
        nemesis.cluster.kill(node);
        nemesis.sleep_between(50, 300).await;
        nemesis.cluster.start(node)?;
        nemesis.sleep_between(100, 600).await;
    }
    let count = match scope {
        PowerCutScope::One => 1,
        PowerCutScope::Majority => n / 2 + 1,
        PowerCutScope::All => n,
    };
    // The leader is always included, except that a single victim alternates between leader and
    // follower.
    let (leader, _) = nemesis.leader().await?;
    let first =
        if scope == PowerCutScope::One { leader + (nemesis.faults % 2) as u16 } else { leader };
    let nodes: Vec<u16> = (0..count).map(|step| (first + step) % n).collect();
    nemesis.cluster.cut_power(&nodes)?;
    nemesis.faults += 1;
    for node in &nodes {
        if nemesis.random_below(2) == 0 {
            let random = nemesis.random_below(u16::MAX - 1);
            tear_last_batch(&nemesis.cluster.log_folder(*node), random)?;
        }
    }
    nemesis.sleep_between(100, 1_500).await;
    nemesis.cluster.start_all()?;
    nemesis.wait_until_serving(&(0..n).collect::<Vec<_>>()).await
}

/// Simulates a torn write: appends a batch to the log and zeroes some of its sectors.
fn tear_last_batch(folder: &Path, random: u16) -> Result<(), String> {
    let failed = |error: quorate_wal::Error| error.to_string();
    let opened = Wal::open(LockedDirectory::open(folder).map_err(failed)?, Settings::default());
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
        // Simulate a power failure before the new segment was renamed into place.
        return std::fs::remove_file(last).map_err(|error| error.to_string());
    }
    let bytes = std::fs::read(&last).map_err(|error| error.to_string())?;
    let used = bytes.chunks(SECTOR_BYTES).rposition(|sector| sector.iter().any(|byte| *byte != 0));
    let used = used.ok_or("the log is empty")?;
    let torn = || {
        let mut file = std::fs::OpenOptions::new().write(true).open(&last)?;
        for back in 0..=TORN_RECORDS {
            if back == 0 || random >> back & 1 == 1 {
                file.seek(SeekFrom::Start(((used - back) * SECTOR_BYTES) as u64))?;
                file.write_all(&[0; SECTOR_BYTES])?;
            }
        }
        file.sync_all()
    };
    torn().map_err(|error: std::io::Error| error.to_string())
}
