//! What a member hears from the others: messages of Raft or Multi-Paxos, and the store's own. The
//! first part chooses protocol and member, and each further one is an event.
#![no_main]

use quorate_fuzz::group::{MEMBERS, Member, run};
use quorate_fuzz::{parts, run_until_stopped, write_seeds};
use quorate_protocols::log::{multi_paxos::MultiPaxos, raft::Raft};
use quorate_replication::{Item, Log};
use quorate_wal::memory::Memory;

fn seeds<L: Log>(protocol: u8) -> impl Iterator<Item = Vec<Vec<u8>>> {
    let members = [8, 14, 30, 40].into_iter().flat_map(|ticks| (0..).zip(run::<L>(1, ticks)));
    members.map(move |(me, (events, _))| [vec![vec![protocol, me]], events].concat())
}

fn replay<L: Log>(me: u8, events: &[&[u8]]) {
    let (me, disk) = (u16::from(me) % MEMBERS, Memory::new(1));
    let mut member = Member::<L>::start(me, &disk).expect("the disk is new");
    for event in events {
        member.take(event);
    }
    // Whatever it has written must not make it panic at the next start.
    Member::<L>::start(me, &disk).map(|mut member| member.take(&[]));
}

libfuzzer_sys::fuzz_target!(
    init: write_seeds(seeds::<Raft<Item>>(0).chain(seeds::<MultiPaxos<Item>>(1))),
    |input: &[u8]| run_until_stopped(|| match parts(input).as_slice() {
        [[0, me], events @ ..] => replay::<Raft<Item>>(*me, events),
        [[1, me], events @ ..] => replay::<MultiPaxos<Item>>(*me, events),
        _ => {}
    })
);
