//! Fuzzes a member with peer messages of Raft and the store. The first part selects
//! the protocol and the member, and each further part is an event.
#![no_main]

use quorate_fuzz::group::{MEMBERS, Member, run};
use quorate_fuzz::{parts, run_until_stopped, write_seeds};
use quorate_protocols::log::raft::Raft;
use quorate_server::replication::{LogCommand, LogProtocol};
use quorate_wal::memory::MemoryDisk;

fn seeds<L: LogProtocol>(protocol: u8) -> impl Iterator<Item = Vec<Vec<u8>>> {
    let members = [8, 14, 30, 40].into_iter().flat_map(|ticks| (0..).zip(run::<L>(1, ticks)));
    members.map(move |(me, (events, _))| [vec![vec![protocol, me]], events].concat())
}

fn replay<L: LogProtocol>(me: u8, events: &[&[u8]]) {
    let (me, disk) = (u16::from(me) % MEMBERS, MemoryDisk::new(1));
    let mut member = Member::<L>::start(me, &disk).expect("the disk is new");
    for event in events {
        member.take(event);
    }
    // Nothing that the member wrote may make it panic on restart.
    Member::<L>::start(me, &disk).map(|mut member| member.take(&[]));
}

libfuzzer_sys::fuzz_target!(
    init: write_seeds(seeds::<Raft<LogCommand>>(0)),
    |input: &[u8]| run_until_stopped(|| match parts(input).as_slice() {
        [[0, me], events @ ..] => replay::<Raft<LogCommand>>(*me, events),
        _ => {}
    })
);
