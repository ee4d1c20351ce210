//! What a member reads from its disk. The first part chooses the protocol, and whether the others
//! are the names and contents of files, or the records of a log that is whole.
#![no_main]

use quorate_fuzz::group::{Member, SETTINGS, run};
use quorate_fuzz::{parts, run_until_stopped, write_seeds};
use quorate_protocols::log::{multi_paxos::MultiPaxos, raft::Raft};
use quorate_replication::{Item, Log};
use quorate_wal::memory::Memory;
use quorate_wal::{Disk, Wal};

const FILES: u8 = 0;
const RECORDS: u8 = 1;

fn seeds<L: Log>(protocol: u8) -> impl Iterator<Item = Vec<Vec<u8>>> {
    [1, 8, 12, 20, 40].into_iter().flat_map(move |ticks| {
        let (_, mut disk) = run::<L>(ticks as u64, ticks).swap_remove(0);
        let mut files = vec![vec![protocol, FILES]];
        for name in disk.names().expect("the disk works") {
            let mut bytes = vec![0; disk.size(&name).expect("the file is there") as usize];
            disk.read(&name, 0, &mut bytes).expect("the file is there");
            files.extend([name.into_bytes(), bytes]);
        }
        let records = Wal::open(disk, SETTINGS).expect("the log is whole").records;
        [files, [vec![vec![protocol, RECORDS]], records].concat()]
    })
}

fn start<L: Log>(kind: u8, parts: &[&[u8]]) {
    let mut disk = Memory::new(1);
    if kind == FILES {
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
    // It runs until it has campaigned.
    (0..10).for_each(|_| drop(member.take(&[])));
    assert!(Wal::open(disk, SETTINGS).is_ok(), "a log that was accepted stays readable");
}

libfuzzer_sys::fuzz_target!(
    init: write_seeds(seeds::<Raft<Item>>(0).chain(seeds::<MultiPaxos<Item>>(1))),
    |input: &[u8]| run_until_stopped(|| match parts(input).as_slice() {
        [[0, kind], parts @ ..] => start::<Raft<Item>>(*kind, parts),
        [[1, kind], parts @ ..] => start::<MultiPaxos<Item>>(*kind, parts),
        _ => {}
    })
);
