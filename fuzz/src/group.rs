//! Members of a group of three with the store, on disks in memory and in virtual time.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use quorate_kernel::{Group, Process};
use quorate_mvcc::Command;
use quorate_replication::{Log, Pulse};
use quorate_runtime::{Backlog, Fate, Node, Owner, ProcessSetup, Storage};
use quorate_server::{Ask, Kv};
use quorate_wal::Settings;
use quorate_wal::memory::Memory;
use tokio::sync::oneshot;

pub const MEMBERS: u16 = 3;
/// Segments are so small that a short run fills some.
pub const SETTINGS: Settings = Settings { segment_bytes: 4_096 };
/// The time that passes with a `TICK`, in microseconds.
const TICK_US: u64 = 1_000;

/// The first byte of an event. The values below `TICK` are messages from that member.
const TICK: u8 = 3;
const PROPOSE: u8 = 4;
const READ: u8 = 5;
const COMPARE: u8 = 6;
const LEASE: u8 = 7;

pub struct Member<L: Log> {
    node: Node<L, Kv<L>, Memory>,
    me: Process,
    now: u64,
}

impl<L: Log> Member<L> {
    /// Starts a member on a disk, unless it refuses what is there.
    pub fn start(me: u16, disk: &Memory) -> Option<Self> {
        let (me, group) = (Process(me), Group { n: MEMBERS, f: 1 });
        let pulse = Pulse { beat: Duration::from_millis(1), election: Duration::from_millis(4) };
        let mut settings = vec![("snapshot".into(), "6".into())];
        settings.extend(L::DEFAULTS.iter().map(|(key, _)| ((*key).into(), "0".into())));
        let config =
            L::configure_store("", group, pulse, &settings).expect("the settings are valid");
        let owner = Owner { cluster: 7, process: me, log: 1 + u64::from(me.0) };
        let found = Storage::open::<L>(disk.clone(), SETTINGS, owner, (&config, MEMBERS)).ok()?;
        let (fate, kv) = (Fate::seeded(me.0.into(), 7), Kv::new(me, MEMBERS, Arc::default(), 0));
        let mut node = Node::new(ProcessSetup { me, group, config }, found, fate, kv).ok()?;
        node.boot(0);
        Some(Self { node, me, now: 0 })
    }

    /// Takes an event, and returns the messages that the member sends.
    pub fn take(&mut self, event: &[u8]) -> Vec<(Process, Bytes)> {
        let (kind, rest) = event.split_first().map_or((TICK, event), |(kind, rest)| (*kind, rest));
        let (node, now) = (&mut self.node, self.now);
        match kind {
            from @ 0..=2 if u16::from(from) != self.me.0 => {
                let _ = node.hear(Process(from.into()), &Bytes::copy_from_slice(rest), now);
            }
            // The service proposes only what it has encoded itself.
            PROPOSE if Command::decode(rest).is_ok() => {
                node.ask(Ask::Propose(rest.to_vec(), oneshot::channel().0), now);
            }
            READ => node.ask(Ask::Barrier(oneshot::channel().0), now),
            COMPARE => node.ask(Ask::Compare, now),
            LEASE => node.ask(Ask::Lease(1, true, oneshot::channel().0), now),
            _ => {
                self.now += TICK_US;
                node.ask(Ask::Tick(Duration::from_micros(self.now)), self.now);
                node.wake(self.now);
            }
        }
        let mut sent = Vec::new();
        loop {
            node.commit(self.now, |to, bytes| sent.push((to, bytes))).expect("the disk works");
            if !node.is_pending() && node.backlog() == Backlog::Empty {
                return sent;
            }
        }
    }

    /// The revision of its store.
    pub fn revision(&mut self) -> i64 {
        self.node.application().shared().store().revision()
    }
}

/// A valid run: the events that each member took, and its disk. The last member is cut off for a
/// while, so that it needs a snapshot.
pub fn run<L: Log>(seed: u64, ticks: usize) -> Vec<(Vec<Vec<u8>>, Memory)> {
    let mut all: Vec<_> = (0..MEMBERS).map(|_| (Vec::new(), Memory::new(seed))).collect();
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
