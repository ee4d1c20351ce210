//! Disk faults on one node: a full disk, a failed fsync and bit flips.

use std::fs::{self, File, OpenOptions};
use std::io::{Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::time::{Duration, Instant};

use rand_core::Rng;
use rustix::process::Signal;
use tokio::time::sleep;

use crate::client::EtcdNodeClient;
use crate::nemesis::{Nemesis, POLL_INTERVAL};
use crate::register_workload::CLIENT_TIMEOUT;

/// The time within which a node's process must exit after a fatal disk fault or a termination
/// signal.
const EXIT_TIMEOUT: Duration = Duration::from_secs(10);
/// The time within which a node under load must notice a full disk, or write a snapshot.
const DETECTION_TIMEOUT: Duration = Duration::from_secs(20);
/// The sector size of the write-ahead log, in bytes. `SECTORS_AT` is the offset of the sector count
/// in a batch's first sector.
const SECTOR: usize = 512;
const SECTORS_AT: usize = 32;
/// The file of old values, in the folder of the log.
const VALUES_FILE: &str = "values";

/// Chooses the target of the next fault, alternating between the leader and a follower.
async fn next_victim(nemesis: &mut Nemesis) -> Result<u16, String> {
    let (leader, _) = nemesis.leader().await?;
    let other = nemesis.faults % 2;
    nemesis.faults += 1;
    Ok(if other == 0 { leader } else { (leader + 1) % nemesis.n() })
}

/// Waits until a node's process has exited by itself.
pub(crate) async fn wait_for_exit(nemesis: &mut Nemesis, node: u16) -> Result<ExitStatus, String> {
    let until = Instant::now() + EXIT_TIMEOUT;
    while Instant::now() < until {
        if let Some(status) = nemesis.cluster.ended(node) {
            return Ok(status);
        }
        sleep(POLL_INTERVAL).await;
    }
    Err(format!("p{node} is still running {} s after its disk fault", EXIT_TIMEOUT.as_secs()))
}

/// Returns a node's last log line, and checks that it contains all `fragments`.
pub(crate) fn expect_last_log_line(
    nemesis: &Nemesis,
    node: u16,
    fragments: &[&str],
) -> Result<String, String> {
    let output = nemesis.cluster.output(node);
    let last = output.lines().last().unwrap_or("nothing").to_string();
    match fragments.iter().all(|fragment| last.contains(fragment)) {
        true => Ok(last),
        false => Err(format!("p{node} exited with an unexpected message: {last}")),
    }
}

/// Fills a node's disk, and frees it again after the node has noticed.
pub(crate) async fn fill_disk(nemesis: &mut Nemesis) -> Result<(), String> {
    let node = next_victim(nemesis).await?;
    let before = nemesis.cluster.output(node).len();
    let endpoint = &nemesis.cluster.endpoints()[usize::from(node)];
    let client = EtcdNodeClient::connect(endpoint, CLIENT_TIMEOUT).await?;
    nemesis.cluster.fill(node)?;
    let until = Instant::now() + DETECTION_TIMEOUT;
    while !nemesis.cluster.output(node)[before..].contains("no room for the log") {
        if Instant::now() > until {
            return Err(format!(
                "p{node} has written for {} s to a full disk",
                DETECTION_TIMEOUT.as_secs()
            ));
        }
        // The log's segment is preallocated. Deleting a long key that does not exist uses it up.
        let _ = client.delete(&"x".repeat(256 << 10)).await;
        sleep(POLL_INTERVAL).await;
    }
    nemesis.sleep_between(1_000, 4_000).await;
    if let Some(status) = nemesis.cluster.ended(node) {
        return Err(format!("p{node} has ended on a full disk: {status}"));
    }
    if nemesis.random_below(2) == 0 {
        // The node must be able to shut down and restart while its disk is full.
        nemesis.cluster.signal(node, Signal::TERM);
        wait_for_exit(nemesis, node).await?;
        expect_last_log_line(nemesis, node, &["waited for room"])?;
        nemesis.cluster.start(node)?;
        nemesis.sleep_between(500, 2_000).await;
    }
    nemesis.cluster.free(node)?;
    nemesis.wait_until_serving(&[node]).await
}

/// Makes a sync fail. The process must exit with an explanation, and be able to restart.
pub(crate) async fn sync_fails(nemesis: &mut Nemesis) -> Result<(), String> {
    if !cfg!(debug_assertions) {
        return Err("only a build with debug assertions can let a sync fail".into());
    }
    let node = next_victim(nemesis).await?;
    let marker = nemesis.cluster.sync_failure_marker(node);
    let failed = |error: std::io::Error| error.to_string();
    File::create(&marker).map_err(failed)?;
    let status = wait_for_exit(nemesis, node).await?;
    if status.code() != Some(1) {
        return Err(format!("p{node} has ended with {status} after a sync that failed"));
    }
    let output = expect_last_log_line(nemesis, node, &["disk failed to sync"])?;
    if nemesis.faults == 1 {
        nemesis.notes.push(format!("said: {output}"));
    }
    nemesis.sleep_between(200, 1_500).await;
    fs::remove_file(&marker).map_err(failed)?;
    nemesis.cluster.start(node)?;
    nemesis.wait_until_serving(&[node]).await
}

/// Flips a bit in a stopped node's log. It must refuse to start and name the sector, while the
/// others continue, and must start once the bit is restored.
pub(crate) async fn flip_bit(nemesis: &mut Nemesis, in_snapshot: bool) -> Result<(), String> {
    let node = next_victim(nemesis).await?;
    if in_snapshot {
        wait_for_snapshot(nemesis, node).await?;
    }
    nemesis.cluster.signal(node, Signal::TERM);
    wait_for_exit(nemesis, node).await?;
    let target =
        choose_bit(&nemesis.cluster.log_folder(node), in_snapshot, nemesis.rng.next_u32())?;
    target.flip()?;
    nemesis.cluster.start(node)?;
    let status = wait_for_exit(nemesis, node).await?;
    let (name, sector) = (target.name(), format!("sector {}", target.sector()));
    if status.success() {
        return Err(format!("p{node} has ended with {status} after a bit was flipped"));
    }
    let output = expect_last_log_line(nemesis, node, &[&name, &sector])?;
    if nemesis.faults == 1 {
        nemesis.notes.push(format!("said: {output}"));
    }
    nemesis.sleep_between(500, 2_000).await;
    target.flip()?;
    nemesis.cluster.start(node)?;
    nemesis.wait_until_serving(&[node]).await
}

/// Damages the file of old values of a stopped node. It must refuse to start, while the others
/// continue, and must start once the file is restored.
pub(crate) async fn damage_values(nemesis: &mut Nemesis) -> Result<(), String> {
    if nemesis.faults == 0 {
        write_old_values(nemesis).await?;
    }
    let node = next_victim(nemesis).await?;
    let node = if nemesis.cluster.spec.lies(node) { 0 } else { node };
    let file = nemesis.cluster.log_folder(node).join(VALUES_FILE);
    let io_message = |error: std::io::Error| format!("{}: {error}", file.display());
    nemesis.cluster.signal(node, Signal::TERM);
    wait_for_exit(nemesis, node).await?;
    // Parts of the file may be free, so one bit of each sector is flipped.
    let flip = || {
        let mut bytes = fs::read(&file)?;
        bytes.iter_mut().step_by(SECTOR).for_each(|byte| *byte ^= 1);
        fs::write(&file, bytes)
    };
    flip().map_err(io_message)?;
    nemesis.cluster.start(node)?;
    wait_for_exit(nemesis, node).await?;
    expect_last_log_line(nemesis, node, &["file of values is damaged"])?;
    nemesis.sleep_between(500, 2_000).await;
    flip().map_err(io_message)?;
    nemesis.cluster.start(node)?;
    nemesis.wait_until_serving(&[node]).await
}

/// Writes large values until the snapshot on each node's disk refers to its file of old values.
/// That is so for the second snapshot after the file's first value, since the first one may have
/// begun earlier.
async fn write_old_values(nemesis: &Nemesis) -> Result<(), String> {
    let cluster = &nemesis.cluster;
    let client = EtcdNodeClient::connect(&cluster.write_endpoints()[0], EXIT_TIMEOUT).await?;
    // For each node, the segments with which its log has begun since it has old values.
    let correct = cluster.correct_endpoints().into_iter();
    let mut logs = Vec::from_iter(correct.map(|(node, _)| (cluster.log_folder(node), Vec::new())));
    let until = Instant::now() + 6 * DETECTION_TIMEOUT;
    while let Some((late, _)) = logs.iter().find(|(_, firsts)| firsts.len() < 3) {
        if Instant::now() > until {
            return Err(format!("{} has got no snapshot with old values", late.display()));
        }
        let _ = client.put("large", &"x".repeat(128 << 10)).await;
        for (folder, firsts) in &mut logs {
            let has_values =
                fs::metadata(folder.join(VALUES_FILE)).is_ok_and(|file| file.len() > 0);
            firsts.extend(segments(folder)?.into_iter().next().filter(|_| has_values));
            firsts.dedup();
        }
    }
    Ok(())
}

/// Waits until a snapshot has replaced the first segment of a node's log.
async fn wait_for_snapshot(nemesis: &Nemesis, node: u16) -> Result<(), String> {
    let until = Instant::now() + DETECTION_TIMEOUT;
    while segments(&nemesis.cluster.log_folder(node))?.first().is_none_or(|one| is_first(one)) {
        if Instant::now() > until {
            return Err(format!("p{node} has written no snapshot"));
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

fn is_first(segment: &Path) -> bool {
    segment.file_stem().is_some_and(|stem| stem.to_string_lossy().bytes().all(|b| b == b'0'))
}

fn segments(folder: &Path) -> Result<Vec<PathBuf>, String> {
    let entries = fs::read_dir(folder).map_err(|error| error.to_string())?;
    let files = entries.filter_map(|entry| Some(entry.ok()?.path()));
    let mut files: Vec<PathBuf> =
        files.filter(|path| path.extension().is_some_and(|end| end == "log")).collect();
    files.sort();
    Ok(files)
}

/// The position of one bit in a file.
struct BitPositionInFile {
    file: PathBuf,
    bit: u64,
}

/// Chooses a bit to flip in the first segment of a node's write-ahead log: in the snapshot at its
/// start if `in_snapshot` is set, and otherwise in the middle half of its used sectors.
fn choose_bit(folder: &Path, in_snapshot: bool, random: u32) -> Result<BitPositionInFile, String> {
    let file = segments(folder)?.into_iter().next().ok_or("there is no log")?;
    let bytes = fs::read(&file).map_err(|error| error.to_string())?;
    let used = bytes.chunks(SECTOR).take_while(|sector| sector.iter().any(|b| *b != 0)).count();
    let at = SECTOR + SECTORS_AT;
    let batch_sectors = bytes.get(at..at + 4).map(|b| u32::from_le_bytes([b[0], b[1], b[2], b[3]]));
    // Sector 0 is the segment header.
    let (from, until) = match batch_sectors {
        Some(batch_sectors) if in_snapshot => (1, 1 + batch_sectors as usize),
        _ => (1.max(used / 4), used - used / 4),
    };
    if until <= from || until > used {
        return Err(format!("{} has {used} sectors", file.display()));
    }
    let bits = ((until - from) * SECTOR * 8) as u64;
    let bit = (from * SECTOR * 8) as u64 + ((u64::from(random) * bits) >> 32);
    Ok(BitPositionInFile { file, bit })
}

impl BitPositionInFile {
    fn name(&self) -> String {
        self.file.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    fn sector(&self) -> u64 {
        self.bit / 8 / SECTOR as u64
    }

    fn flip(&self) -> Result<(), String> {
        let flipped = || {
            let mut file = OpenOptions::new().read(true).write(true).open(&self.file)?;
            let (at, mut byte) = (SeekFrom::Start(self.bit / 8), [0]);
            file.seek(at)?;
            file.read_exact(&mut byte)?;
            byte[0] ^= 1 << (self.bit % 8);
            file.seek(at)?;
            file.write_all(&byte)?;
            file.sync_all()
        };
        flipped().map_err(|error: std::io::Error| format!("{}: {error}", self.file.display()))
    }
}
