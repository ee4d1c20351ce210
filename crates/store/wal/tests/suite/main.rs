//! Tests of the write-ahead log on a fault-injecting disk and in a real directory.

mod fault_injection;

use std::sync::atomic::{AtomicBool, Ordering};

use quorate_wal::memory::MemoryDisk;
use quorate_wal::{Error, LockedDirectory, SECTOR_BYTES, Settings, Wal, private_files};

use fault_injection::FaultCounts;
use quorate_seeds::{seed, size};

/// Returns the number of random runs of each test.
fn runs() -> u64 {
    size(1_000, 100_000)
}

#[test]
fn committed_records_survive_every_crash() {
    let (mut tally, crashes) = (FaultCounts::default(), size(5, 8));
    for seed in seed(0)..seed(runs()) {
        fault_injection::crashes(seed, crashes, &mut tally);
    }
    assert!(tally.crashes > 5 * runs() && tally.torn > runs() / 4, "{tally:?}");
    assert!(tally.batches > 10 * runs() && tally.resets > 2 * runs(), "{tally:?}");
    assert!(tally.checkpoints > runs() / 5, "{tally:?}");
}

#[test]
fn a_flipped_bit_is_found() {
    let mut tally = FaultCounts::default();
    for seed in seed(0)..seed(runs()) {
        fault_injection::bit_flips(seed, &mut tally);
    }
    assert!(tally.damaged > runs() / 2, "{tally:?}");
}

#[test]
fn lost_or_misdirected_write_is_detected() {
    let mut tally = FaultCounts::default();
    for seed in seed(0)..seed(runs()) {
        fault_injection::lost_writes(seed, &mut tally);
    }
    assert!(tally.damaged > runs() / 50, "{tally:?}");
}

#[test]
fn io_error_poisons_the_log_until_reopened() {
    let mut tally = FaultCounts::default();
    for seed in seed(0)..seed(runs()) {
        fault_injection::io_errors(seed, &mut tally);
    }
    assert!(tally.batches > runs(), "{tally:?}");
}

/// Losing one chunk of a snapshot that is written in chunks must not be taken for a torn write.
#[test]
fn lost_chunk_of_a_snapshot_is_corruption() {
    fault_injection::lost_writes(900_040_379, &mut FaultCounts::default());
}

#[test]
fn lost_last_batch_leaves_a_later_checkpoint_whole() {
    fault_injection::lost_writes(22_838, &mut FaultCounts::default());
}

#[test]
fn a_full_disk_loses_nothing() {
    let disk = MemoryDisk::new(1);
    let settings = Settings { segment_bytes: 4 * SECTOR_BYTES as u64 };
    let mut wal = Wal::open(disk.clone(), settings).expect("an empty disk").wal;
    disk.set_capacity(6 * SECTOR_BYTES as u64);
    let mut written: Vec<Vec<u8>> = Vec::new();
    let refused = loop {
        let record = vec![written.len() as u8; 300];
        wal.append(&record).expect("there is memory");
        written.push(record);
        if let Err(error) = wal.commit() {
            break error;
        }
    };
    assert!(matches!(refused, Error::Full { .. }), "{refused}");
    assert!(matches!(wal.reset(&[&[b"all"]]), Err(Error::Full { .. })));
    disk.set_capacity(u64::MAX);
    wal.commit().expect("there is room again");
    disk.crash();
    assert_eq!(Wal::open(disk, settings).expect("it is whole").records, written);
}

#[test]
fn directory_is_exclusive_and_persists_records() {
    let at = tempfile::tempdir().expect("a folder");
    let path = at.path().join("log");
    let open = || Wal::open(LockedDirectory::open(&path)?, Settings { segment_bytes: 4096 });
    let mut wal = open().expect("an empty folder").wal;
    let taken = open().expect_err("it is taken");
    assert!(matches!(taken, Error::Locked { .. }), "{taken}");
    let records: Vec<Vec<u8>> = (0..40u8).map(|fill| vec![fill; usize::from(fill) * 17]).collect();
    for batch in records.chunks(3) {
        batch.iter().for_each(|record| wal.append(record).expect("it is short"));
        wal.commit().expect("there is room");
    }
    assert!(wal.disk_bytes() > 3 * 4096);
    drop(wal);
    let opened = open().expect("it is whole");
    assert_eq!(opened.records, records);
    let mut wal = opened.wal;
    wal.reset(&[&[b"all ", b"of it"]]).expect("there is room");
    wal.append(b"and more").expect("it is short");
    wal.commit().expect("there is room");
    assert_eq!(wal.disk_bytes(), 4096);
    drop(wal);
    assert_eq!(open().expect("it is whole").records, [&b"all of it"[..], b"and more"]);
}

/// A snapshot that a reset wrote in several chunks is read back, and rejected after a bit flip.
#[test]
fn the_first_record_is_read_back_or_refused() {
    let at = tempfile::tempdir().expect("a folder");
    let disk = LockedDirectory::open(at.path()).expect("nobody has it");
    let mut wal = Wal::open(disk, Settings { segment_bytes: 4096 }).expect("it is empty").wal;
    let state: Vec<u8> = (0..3_000_000u32).map(|at| (at % 251) as u8).collect();
    wal.reset(&[&[b"all", &state], &[b"more"]]).expect("there is room");
    drop(wal);
    let read = || Wal::read(LockedDirectory::open(at.path()).expect("nobody has it"));
    assert!(
        read().expect("it is whole").records() == [[b"all", &state[..]].concat(), b"more".into()]
    );
    let name = at.path().join("0000000000000001.log");
    let mut bytes = std::fs::read(&name).expect("it is there");
    bytes[2_000_000] ^= 4;
    std::fs::write(&name, &bytes).expect("it can be written");
    let found = read().map(drop);
    assert!(matches!(&found, Err(Error::Damaged { sector: 3_906, .. })), "{found:?}");
}

#[test]
fn invalid_segment_is_reported_as_corruption() {
    let at = tempfile::tempdir().expect("a folder");
    let name = at.path().join("0000000000000000.log");
    for bytes in [&b""[..], &[7; 512], &[0; 4096]] {
        std::fs::write(&name, bytes).expect("it can be written");
        let folder = LockedDirectory::open(at.path()).expect("nobody has it");
        let error = Wal::open(folder, Settings::default()).expect_err("it is no log");
        assert!(matches!(error, Error::Damaged { .. }), "{error}");
        assert!(error.to_string().contains("0000000000000000.log is damaged"), "{error}");
    }
}

/// With arbitrary file contents, opening returns either a corruption error or records that were
/// written.
#[test]
fn arbitrary_corruption_never_invents_records() {
    for seed in seed(0)..seed(runs()) {
        fault_injection::arbitrary_corruption(seed);
    }
}

/// An older copy of the directory and an empty one are both rejected before any write; the newest
/// copy is accepted.
#[test]
fn an_older_copy_of_a_folder_is_refused() {
    let at = tempfile::tempdir().expect("a folder");
    let (path, mark_file) = (at.path().join("p1/log"), at.path().join("p1.batches"));
    let open = || {
        Wal::open(
            LockedDirectory::open(&path)?.with_high_water_file(&mark_file),
            Settings { segment_bytes: 4096 },
        )
    };
    let commit = |wal: &mut Wal<LockedDirectory>| {
        wal.append(b"a vote").expect("it is short");
        wal.commit().expect("there is room");
    };
    let mut wal = open().expect("an empty folder").wal;
    commit(&mut wal);
    let file = path.join("0000000000000000.log");
    let older = std::fs::read(&file).expect("it is there");
    commit(&mut wal);
    assert_eq!(wal.batches(), 2);
    drop(wal);
    let newest = std::fs::read(&file).expect("it is there");
    std::fs::write(&file, &older).expect("it can be written");
    let refused = open().expect_err("it is older");
    assert!(matches!(refused, Error::RolledBack { has: 1, had: 2 }), "{refused}");
    assert!(refused.to_string().contains("an older copy"), "{refused}");
    assert_eq!(std::fs::read(&file).expect("it is there"), older, "nothing was written");
    std::fs::remove_file(&file).expect("it is there");
    let refused = open().expect_err("it is gone");
    assert!(refused.to_string().contains("may not be mounted"), "{refused}");
    std::fs::write(&file, &newest).expect("it can be written");
    assert_eq!(open().expect("it is the newest").records.len(), 2);
    // After a power failure the high-water mark may lag or be empty, which is not an error.
    std::fs::write(&mark_file, "").expect("it can be written");
    assert_eq!(open().expect("it is whole").records.len(), 2);
}

/// `lock_holder` returns the process id exactly while the directory is locked.
#[test]
fn lock_holder_reports_the_process_id() {
    let at = tempfile::tempdir().expect("a folder");
    assert_eq!(quorate_wal::lock_holder(at.path()), None);
    let held = LockedDirectory::open(at.path()).expect("nobody has it");
    assert_eq!(quorate_wal::lock_holder(at.path()), Some(std::process::id()));
    let taken = LockedDirectory::open(at.path()).expect_err("it is taken").to_string();
    assert!(taken.contains(&format!("process {} uses", std::process::id())), "{taken}");
    drop(held);
    assert_eq!(quorate_wal::lock_holder(at.path()), None);
}

/// `quorate up` polls the lock holder while a node starts. That must not make the node find its
/// directory locked.
#[test]
fn querying_the_lock_holder_does_not_block_opening() {
    let at = tempfile::tempdir().expect("there is room");
    let opened = AtomicBool::new(false);
    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                while !opened.load(Ordering::Relaxed) {
                    quorate_wal::lock_holder(at.path());
                }
            });
        }
        let all: Vec<_> = (0..2000).map(|_| LockedDirectory::open(at.path()).map(drop)).collect();
        opened.store(true, Ordering::Relaxed);
        let refused = all.into_iter().find_map(Result::err);
        assert!(refused.is_none(), "{refused:?}");
    });
}

#[test]
fn a_new_log_is_private_with_all_its_new_folders() {
    use std::os::unix::fs::PermissionsExt;

    let at = tempfile::tempdir().expect("a folder");
    let folder = at.path().join("a/b/c");
    private_files::create_dir_all(&at.path().join("a")).expect("there is room");
    let disk = LockedDirectory::open(&folder).expect("there is room");
    let mut wal = Wal::open(disk, Settings { segment_bytes: 2_048 }).expect("it is empty").wal;
    wal.append(b"a vote").and_then(|()| wal.commit()).expect("there is room");

    let mode = |path: &std::path::Path| path.metadata().expect("it is there").permissions().mode();
    assert!(folder.ancestors().take(3).all(|made| mode(made) & 0o777 == 0o700));
    let files = std::fs::read_dir(&folder).expect("a folder").flatten();
    let modes = Vec::from_iter(files.map(|file| mode(&file.path()) & 0o777));
    assert!(modes.len() >= 2 && modes.iter().all(|mode| *mode == 0o600), "{modes:?}");
}

/// A log that went on beyond its last number could not be read again.
#[test]
fn a_log_stops_at_its_last_number_and_stays_readable() {
    let (disk, settings) = (MemoryDisk::new(1), Settings { segment_bytes: 2_048 });
    let mut wal = Wal::create(disk.clone(), settings, (1 << 62) - 5).expect("there is room");
    let commit = |_: &u8| wal.append(b"a vote").and_then(|()| wal.commit()).is_ok();
    assert_eq!((0..100).take_while(commit).count(), 6);
    assert_eq!(Wal::open(disk, settings).expect("it is whole").records.len(), 6);
}
