//! A three-member store on in-memory disks and in virtual time, for the fuzz targets.

use std::any::Any;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use quorate_kernel::{Group, Process};
use quorate_mvcc::{Command, Expirable};
use quorate_runtime::{BacklogStatus, LogOwner, Node, ProcessSetup, RuntimeRandomness, Storage};
use quorate_server::replication::{ElectionTiming, LogProtocol};
use quorate_server::{KvRequest, KvSetup, KvStateMachine};
use quorate_wal::Settings;
use quorate_wal::memory::MemoryDisk;
use tokio::sync::oneshot;

pub const MEMBERS: u16 = 3;
/// Tiny segments, so that a short run fills several.
pub const SETTINGS: Settings = Settings { segment_bytes: 4_096 };
/// The time that passes with a `TICK`, in microseconds.
const TICK_US: u64 = 1_000;

/// The first byte of an event. A value below `TICK` is a message from the member with that number.
const TICK: u8 = 3;
const PROPOSE: u8 = 4;
const READ: u8 = 5;
const COMPARE: u8 = 6;
const LEASE: u8 = 7;

pub struct Member<L: LogProtocol> {
    node: Node<L, KvStateMachine<L>, MemoryDisk>,
    me: Process,
    now: u64,
    /// The clients' ends of the writes. A member gives a write up once its client has gone.
    clients: Vec<Box<dyn Any>>,
}

impl<L: LogProtocol> Member<L> {
    /// Starts a member from `disk`. Returns `None` if recovery rejects the disk's contents.
    pub fn start(me: u16, disk: &MemoryDisk) -> Option<Self> {
        let (me, group) = (Process(me), Group { n: MEMBERS, f: 1 });
        let timing = ElectionTiming {
            heartbeat: Duration::from_millis(1),
            election: Duration::from_millis(4),
        };
        let mut settings = vec![("snapshot".into(), "6".into())];
        settings.push(("trim".into(), "0".into()));
        let config =
            L::configure_store("", group, timing, &settings).expect("the settings are valid");
        let owner = LogOwner { cluster: 7, process: me, log: 1 + u64::from(me.0) };
        let mut kv = KvStateMachine::new(KvSetup::new(me, MEMBERS, 0), Arc::default());
        let read = Storage::read(disk.clone(), Some(owner), (&config, MEMBERS), &mut kv).ok()?;
        let found = read.open(SETTINGS).ok()?;
        let randomness = RuntimeRandomness::seeded(me.0.into(), 7);
        let mut node = Node::new(ProcessSetup { me, group, config }, found, randomness, kv);
        node.boot(0);
        Some(Self { node, me, now: 0, clients: Vec::new() })
    }

    /// Handles an event, and returns the messages that the member sends.
    pub fn take(&mut self, event: &[u8]) -> Vec<(Process, Bytes)> {
        let (kind, rest) = event.split_first().map_or((TICK, event), |(kind, rest)| (*kind, rest));
        let (node, now) = (&mut self.node, self.now);
        match kind {
            from @ 0..=2 if u16::from(from) != self.me.0 => {
                let _ = node.receive(Process(from.into()), &Bytes::copy_from_slice(rest), now);
            }
            // The service proposes only what it has encoded itself.
            PROPOSE if Command::decode(rest).is_ok() => {
                let (to, client) = oneshot::channel();
                self.clients.push(Box::new(client));
                node.request(KvRequest::Propose(rest.to_vec(), u64::MAX, to), now);
            }
            READ => node.request(KvRequest::Barrier(oneshot::channel().0), now),
            COMPARE => node.request(KvRequest::Compare, now),
            LEASE => {
                node.request(KvRequest::Lease(Expirable::Lease(1), true, oneshot::channel().0), now)
            }
            _ => {
                self.now += TICK_US;
                node.request(KvRequest::Tick, self.now);
                node.fire_timers(self.now);
            }
        }
        let mut sent = Vec::new();
        loop {
            node.commit(self.now, |to, bytes| sent.push((to, bytes))).expect("the disk works");
            if !node.is_pending() && node.backlog() == BacklogStatus::Empty {
                return sent;
            }
        }
    }

    /// Returns the revision of the member's store.
    pub fn revision(&mut self) -> i64 {
        self.node.application().shared().store().revision()
    }
}

/// Generates a valid run, and returns each member's events and disk. The last member is partitioned
/// for a while, so that it needs a snapshot.
pub fn run<L: LogProtocol>(seed: u64, ticks: usize) -> Vec<(Vec<Vec<u8>>, MemoryDisk)> {
    let mut all: Vec<_> = (0..MEMBERS).map(|_| (Vec::new(), MemoryDisk::new(seed))).collect();
    let start = |me| Member::<L>::start(me, &all[usize::from(me)].1).expect("the disk is new");
    let mut members: Vec<_> = (0..MEMBERS).map(start).collect();
    for (tick, command) in crate::drawn(seed, ticks).0.into_iter().enumerate() {
        let mut events: VecDeque<_> = (0..members.len()).map(|to| (to, vec![TICK])).collect();
        events.push_back((tick % 2, [&[PROPOSE], &command[..]].concat()));
        events.push_back((tick / 3 % 3, vec![[READ, COMPARE, LEASE][tick % 3]]));
        while let Some((at, event)) = events.pop_front() {
            for (to, message) in members[at].take(&event) {
                if !(10..25).contains(&tick) || (at != 2 && to.0 != 2) {
                    events.push_back((to.index(), [&[at as u8], &message[..]].concat()));
                }
            }
            all[at].0.push(event);
        }
    }
    let agreed = members.iter_mut().all(|member| member.revision() > 1);
    assert!(agreed || ticks < 40, "a long run applies commands at each member");
    all
}
