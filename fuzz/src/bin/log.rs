//! Fuzzes a member's recovery from disk. The first part selects the protocol, and whether the other
//! parts are file names and contents or the records of an intact log.
#![no_main]

use quorate_fuzz::group::{Member, SETTINGS, run};
use quorate_fuzz::{parts, run_until_stopped, write_seeds};
use quorate_protocols::log::raft::Raft;
use quorate_server::replication::{LogCommand, LogProtocol};
use quorate_wal::memory::MemoryDisk;
use quorate_wal::{Disk, Wal};

const FILE_PARTS: u8 = 0;
const RECORD_PARTS: u8 = 1;

fn seeds<L: LogProtocol>(protocol: u8) -> impl Iterator<Item = Vec<Vec<u8>>> {
    [1, 8, 12, 20, 40].into_iter().flat_map(move |ticks| {
        let (_, mut disk) = run::<L>(ticks as u64, ticks).swap_remove(0);
        let mut files = vec![vec![protocol, FILE_PARTS]];
        for name in disk.names().expect("the disk works") {
            let mut bytes = vec![0; disk.size(&name).expect("the file is there") as usize];
            disk.read(&name, 0, &mut bytes).expect("the file is there");
            files.extend([name.into_bytes(), bytes]);
        }
        let records = Wal::open(disk, SETTINGS).expect("the log is whole").records;
        [files, [vec![vec![protocol, RECORD_PARTS]], records].concat()]
    })
}

fn start<L: LogProtocol>(kind: u8, parts: &[&[u8]]) {
    let mut disk = MemoryDisk::new(1);
    if kind == FILE_PARTS {
        for file in parts.chunks_exact(2) {
            let name = String::from_utf8_lossy(file[0]);
            disk.create(&name, file[1].len() as u64).expect("the disk works");
            disk.write(&name, 0, file[1]).expect("the disk works");
        }
    } else {
        let mut wal = Wal::open(disk.clone(), SETTINGS).expect("the disk is new").wal;
        parts.iter().for_each(|record| wal.append(record).expect("the disk works"));
        wal.commit().expect("the disk works");
    }
    let Some(mut member) = Member::<L>::start(0, &disk) else { return };
    // Run long enough for the member to campaign.
    (0..10).for_each(|_| drop(member.take(&[])));
    assert!(Wal::open(disk, SETTINGS).is_ok(), "a log that was accepted stays readable");
}

libfuzzer_sys::fuzz_target!(
    init: write_seeds(seeds::<Raft<LogCommand>>(0)),
    |input: &[u8]| run_until_stopped(|| match parts(input).as_slice() {
        [[0, kind], parts @ ..] => start::<Raft<LogCommand>>(*kind, parts),
        _ => {}
    })
);
