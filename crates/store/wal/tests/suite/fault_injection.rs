//! Seeded fault-injection tests that compare the log with a model of its durable records.

use quorate_wal::memory::{DiskFault, MemoryDisk};
use quorate_wal::{Disk, Error, OpenedLog, SECTOR_BYTES, Settings, Wal};

type Records = Vec<Vec<u8>>;

/// Tiny segments, so that the log often moves to a new one.
const SETTINGS: Settings = Settings { segment_bytes: 8 * SECTOR_BYTES as u64 };

/// Counts of the operations and faults that the tests exercised.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct FaultCounts {
    pub(crate) crashes: u64,
    pub(crate) torn: u64,
    pub(crate) batches: u64,
    pub(crate) resets: u64,
    pub(crate) checkpoints: u64,
    pub(crate) damaged: u64,
}

/// The log under test, with a model of its expected contents.
struct LogWithModel {
    wal: Wal<MemoryDisk>,
    /// The records that must survive a crash.
    durable: Records,
    /// The records appended but not yet committed.
    pending: Records,
    /// The checkpoint in progress: its records so far, and the number of durable records that it
    /// supersedes.
    checkpoint: Option<(Records, usize)>,
}

/// The alternative lists of records that recovery may find after a failed log operation.
type AllowedRecoveredLogs = Vec<Records>;

impl LogWithModel {
    /// Performs a random operation on the log. Returns its result, and the record lists that
    /// recovery may find if it failed.
    fn step(
        &mut self,
        draw: &mut impl FnMut(u64) -> u64,
        counts: &mut FaultCounts,
    ) -> (Result<(), Error>, AllowedRecoveredLogs) {
        let mut record = |most| {
            let fill = draw(256) as u8;
            vec![fill; draw(most) as usize]
        };
        let (record, base) = (record(1_200), [record(3_000), record(40)]);
        match draw(11) {
            0..5 => {
                let done = self.wal.append(&record);
                if done.is_ok() {
                    self.pending.push(record);
                }
                (done, vec![self.durable.clone()])
            }
            5..9 => {
                let after = [&self.durable[..], &self.pending].concat();
                let done = self.wal.commit();
                if done.is_ok() {
                    counts.batches += u64::from(!self.pending.is_empty());
                    self.pending.clear();
                    self.durable.clone_from(&after);
                }
                (done, vec![self.durable.clone(), after])
            }
            9 => self.checkpoint(draw, counts),
            _ => {
                let before = self.durable.clone();
                let done = self.wal.reset(&[&[&base[0]], &[&base[1]]]);
                if done.is_ok() {
                    counts.resets += 1;
                    self.pending.clear();
                    self.durable = base.to_vec();
                }
                self.checkpoint = None;
                (done, vec![before, base.to_vec()])
            }
        }
    }

    /// Performs the next step of a checkpoint: begins it, writes a part, or completes it.
    fn checkpoint(
        &mut self,
        draw: &mut impl FnMut(u64) -> u64,
        counts: &mut FaultCounts,
    ) -> (Result<(), Error>, AllowedRecoveredLogs) {
        let before = self.durable.clone();
        let Some((written, superseded)) = &mut self.checkpoint else {
            if !self.pending.is_empty() {
                return (Ok(()), vec![before]);
            }
            self.checkpoint = Some((Vec::new(), before.len()));
            return (self.wal.begin_checkpoint(), vec![before]);
        };
        if written.is_empty() || draw(2) == 0 {
            let record = vec![draw(256) as u8; draw(4_000) as usize];
            let done = self.wal.write_checkpoint(&[&[&record], &[b"th", b"en"]]);
            written.extend([record, b"then".to_vec()]);
            return (done, vec![before]);
        }
        let after = [&written[..], &before[*superseded..]].concat();
        self.checkpoint = None;
        let done = self.wal.end_checkpoint();
        if let Ok(there) = done {
            assert!(there, "it was not given up");
            counts.checkpoints += 1;
            self.durable.clone_from(&after);
        }
        (done.map(drop), vec![before, after])
    }
}

fn lengths(all: &Records) -> Vec<usize> {
    all.iter().map(Vec::len).collect()
}

/// Opens the log and asserts that its records are one of the `possible` lists.
fn open(disk: &MemoryDisk, possible: &[Records], context: &str) -> (LogWithModel, bool) {
    let OpenedLog { wal, records, torn } =
        Wal::open(disk.clone(), SETTINGS).unwrap_or_else(|error| panic!("{context}: {error}"));
    let expected: Vec<_> = possible.iter().map(lengths).collect();
    let found = lengths(&records);
    assert!(possible.contains(&records), "{context}: {found:?} is none of {expected:?}");
    (LogWithModel { wal, durable: records, pending: Vec::new(), checkpoint: None }, torn)
}

fn random_source(seed: u64) -> impl FnMut(u64) -> u64 {
    let rng = MemoryDisk::new(seed ^ 0x5eed);
    move |count| rng.random_below(count)
}

/// Performs random log operations until one fails, and returns the record lists that recovery may
/// then find.
fn run_until_error(
    log: &mut LogWithModel,
    draw: &mut impl FnMut(u64) -> u64,
    counts: &mut FaultCounts,
) -> AllowedRecoveredLogs {
    loop {
        let (done, outcomes) = log.step(draw, counts);
        if done.is_err() {
            return outcomes;
        }
    }
}

/// Repeatedly crashes the machine at a random operation, including during recovery.
pub(crate) fn crashes(seed: u64, incarnations: u64, counts: &mut FaultCounts) {
    let mut draw = random_source(seed);
    // No crash may leave the log behind its high-water mark.
    let disk = MemoryDisk::new(seed).with_high_water_mark();
    let mut possible: AllowedRecoveredLogs = vec![Vec::new()];
    for incarnation in 0..incarnations {
        let context = format!("seed {seed}, life {incarnation}");
        if draw(4) == 0 {
            disk.inject(1 + draw(6), DiskFault::Crash);
            if let Err(error) = Wal::open(disk.clone(), SETTINGS) {
                assert!(matches!(error, Error::Disk { .. }), "{context}: {error}");
            }
            disk.crash();
            counts.crashes += 1;
        }
        let (mut log, torn) = open(&disk, &possible, &context);
        counts.torn += u64::from(torn);
        disk.inject(1 + draw(60), DiskFault::Crash);
        possible = run_until_error(&mut log, &mut draw, counts);
        disk.crash();
        counts.crashes += 1;
    }
    open(&disk, &possible, &format!("seed {seed}, at last"));
}

/// Flips one bit of a log segment and checks that the records are unaffected or the corruption is
/// detected.
pub(crate) fn bit_flips(seed: u64, counts: &mut FaultCounts) {
    let mut draw = random_source(seed);
    let disk = MemoryDisk::new(seed);
    let mut possible: AllowedRecoveredLogs = vec![Vec::new()];
    let (mut log, _) = open(&disk, &possible, &format!("seed {seed}"));
    disk.inject(3 + draw(60), DiskFault::Crash);
    possible.clone_from(&run_until_error(&mut log, &mut draw, counts));
    disk.crash();
    let names = disk.clone().names().expect("it has names");
    let logs: Vec<&String> = names
        .iter()
        .filter(|name| !["new.log", "checkpoint.log"].contains(&name.as_str()))
        .collect();
    if logs.is_empty() {
        return;
    }
    let name = logs[draw(logs.len() as u64) as usize];
    let size = disk.clone().size(name).expect("it is there");
    let at = draw(size) as usize;
    disk.flip(name, at, draw(8) as u8);
    match Wal::open(disk.clone(), SETTINGS) {
        Err(Error::Damaged { name: reported, sector, .. }) => {
            assert_eq!((&reported, sector as usize), (name, at / SECTOR_BYTES), "seed {seed}");
            counts.damaged += 1;
        }
        Err(error) => panic!("seed {seed}: {error}"),
        Ok(OpenedLog { records, .. }) => {
            assert!(possible.contains(&records), "seed {seed}: a flipped bit is believed");
        }
    }
}

/// Injects a lost or misdirected write, or an ignored sync. Recovery may silently lose only the
/// last batch. If a directory sync was ignored, it may return the durable records of any earlier
/// moment.
pub(crate) fn lost_writes(seed: u64, counts: &mut FaultCounts) {
    let mut draw = random_source(seed);
    let disk = MemoryDisk::new(seed);
    let (mut log, _) = open(&disk, &[Vec::new()], &format!("seed {seed}"));
    let faults = [
        DiskFault::LostWrite,
        DiskFault::Misdirected(1 + draw(4)),
        DiskFault::IgnoredSync,
        DiskFault::IgnoredDirectorySync,
    ];
    let fault = faults[draw(4) as usize];
    disk.inject(1 + draw(20), fault);
    let mut durable = vec![Vec::new(); 2];
    for _ in 0..30 {
        let overlaps = log.checkpoint.as_ref().is_some_and(|(_, from)| *from < log.durable.len());
        let checkpoints = counts.checkpoints;
        if log.step(&mut draw, counts).0.is_err() {
            break;
        }
        // A batch that was committed during a checkpoint is still the last one after it.
        if overlaps
            && counts.checkpoints > checkpoints
            && let [.., before, after] = &durable[..]
        {
            let batch = after.len() - before.len();
            durable.push(log.durable[..log.durable.len() - batch].to_vec());
        }
        if durable.last() != Some(&log.durable) {
            durable.push(log.durable.clone());
        }
    }
    disk.crash();
    let last = if fault == DiskFault::IgnoredDirectorySync { durable.len() } else { 2 };
    let possible = &durable[durable.len() - last..];
    match Wal::open(disk.clone(), SETTINGS) {
        Err(Error::Damaged { .. }) => counts.damaged += 1,
        Err(error) => panic!("seed {seed}: {error}"),
        Ok(OpenedLog { records, .. }) => {
            let expected: Vec<_> = possible.iter().map(lengths).collect();
            let found = lengths(&records);
            assert!(possible.contains(&records), "seed {seed}, {fault:?}: {found:?}, {expected:?}");
        }
    }
}

/// Injects one I/O error. Checks that the log is poisoned, that reopening recovers all durable
/// records, and that these and later records survive a crash.
pub(crate) fn io_errors(seed: u64, counts: &mut FaultCounts) {
    let mut draw = random_source(seed);
    let disk = MemoryDisk::new(seed);
    let (mut log, _) = open(&disk, &[Vec::new()], &format!("seed {seed}"));
    disk.inject(1 + draw(40), DiskFault::Fails);
    let possible = run_until_error(&mut log, &mut draw, counts);
    assert!(matches!(log.wal.append(b"more"), Err(Error::Poisoned)), "seed {seed}");
    assert!(matches!(log.wal.commit(), Err(Error::Poisoned)), "seed {seed}");
    disk.restart();
    let (mut found, _) = open(&disk, &possible, &format!("seed {seed}, anew"));
    for _ in 0..draw(8) {
        found.step(&mut draw, counts).0.expect("nothing fails any more");
    }
    disk.crash();
    open(&disk, &[found.durable], &format!("seed {seed}, after a crash"));
}

/// Overwrites runs of sectors with noise, zeros or sectors of other files, and checks that no
/// record is invented.
pub(crate) fn arbitrary_corruption(seed: u64) {
    let mut draw = random_source(seed);
    let disk = MemoryDisk::new(seed);
    let mut log = open(&disk, &[Vec::new()], &format!("seed {seed}")).0;
    for _ in 0..30 {
        log.step(&mut draw, &mut FaultCounts::default()).0.expect("nothing fails");
    }
    let mut disk = disk;
    let names = disk.names().expect("it has names");
    for _ in 0..1 + draw(4) {
        let (from, to) = (&names[draw(names.len() as u64) as usize], &names[0]);
        let size = disk.size(from).expect("it is there").min(disk.size(to).expect("it is there"));
        let sectors = size / SECTOR_BYTES as u64;
        let (at, count) = (draw(sectors), 1 + draw(3));
        let mut bytes = vec![0; (count.min(sectors - at) as usize) * SECTOR_BYTES];
        let (at, kind) = (at * SECTOR_BYTES as u64, draw(3));
        match kind {
            0 => bytes.fill_with(|| draw(256) as u8),
            1 => disk.read(from, at, &mut bytes).expect("it is there"),
            _ => {}
        }
        disk.write(to, at, &bytes).expect("nothing fails");
    }
    match Wal::open(disk, SETTINGS) {
        Err(error) => assert!(matches!(error, Error::Damaged { .. }), "seed {seed}: {error}"),
        Ok(OpenedLog { records, .. }) => {
            let known = |record: &&Vec<u8>| log.durable.contains(record);
            assert_eq!(records.iter().filter(known).count(), records.len(), "seed {seed}");
        }
    }
}
