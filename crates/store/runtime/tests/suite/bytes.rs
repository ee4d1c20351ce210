//! Every protocol through the runtime: as bytes on wires and disks, with a clock and without one
//! engine that knows its types.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};

use quorate_catalogue::{Configured, entry};
use quorate_conformance::inside;
use quorate_kernel::any::{AnyConfig, AnyDatum, AnyLedger, AnyProtocol};
use quorate_kernel::{
    Domain, End, Group, Ledger, Oracle, Process, ProcessSet, Protocol, Request, Seen, Setup, Value,
};
use quorate_protocols::{Card, cards};
use quorate_runtime::{Fate, Node, Owner, Plain, ProcessSetup, Storage};
use quorate_wal::Settings;
use quorate_wal::memory::Memory;

/// The number of events that a run has at most.
const EVENTS: usize = 200_000;
const SMALL: Settings = Settings { segment_bytes: 1 << 16 };

/// What happens, and to whom.
enum What {
    Asked(AnyDatum),
    Heard(Process, bytes::Bytes),
    /// Its timers may be due.
    Wake,
    Restart,
}

/// A process of any protocol.
type Alike = Node<AnyProtocol, Plain<AnyProtocol>, Memory>;

/// A group in virtual time.
struct World {
    group: Group,
    config: AnyConfig,
    nodes: Vec<Alike>,
    disks: Vec<Memory>,
    ledger: AnyLedger,
    /// When, and the number of what happens.
    queue: BinaryHeap<Reverse<(u64, usize)>>,
    all: Vec<Option<(Process, What)>>,
    /// When each wakes next.
    wakes: Vec<u64>,
    /// The seed by which some messages are damaged on their way, if any are.
    damage: Option<Fate>,
}

impl World {
    fn new(group: Group, config: &AnyConfig) -> Self {
        let disks: Vec<Memory> = (0..group.n).map(|at| Memory::new(at.into())).collect();
        let mut world = Self {
            group,
            config: config.clone(),
            nodes: Vec::new(),
            ledger: AnyProtocol::ledger(config, group),
            queue: BinaryHeap::new(),
            all: Vec::new(),
            wakes: vec![u64::MAX; group.size()],
            damage: None,
            disks,
        };
        for p in group.processes() {
            let node = world.boot(p, 0);
            world.nodes.push(node);
        }
        world
    }

    fn boot(&self, me: Process, now: u64) -> Alike {
        let disk = self.disks[me.index()].clone();
        let owner = Owner { cluster: 7, process: me, log: 1 + u64::from(me.0) };
        let stored = Storage::open(disk, SMALL, owner, (&self.config, self.group.n));
        let stored = stored.expect("the disk is whole");
        let place = ProcessSetup { me, group: self.group, config: self.config.clone() };
        let fate = Fate::seeded(now << 16 | u64::from(me.0), 7);
        let mut node = Node::new(place, stored, fate, Plain::default()).expect("it has no state");
        node.boot(now);
        node
    }

    fn happens(&mut self, at: u64, to: Process, what: What) {
        self.queue.push(Reverse((at, self.all.len())));
        self.all.push(Some((to, what)));
    }

    /// Whatever comes next; nothing if all is quiet.
    fn go_on(&mut self) -> Option<u64> {
        let Reverse((now, number)) = self.queue.pop()?;
        let (p, what) = self.all[number].take()?;
        let node = &mut self.nodes[p.index()];
        match what {
            What::Asked(input) => {
                self.ledger.observe(p, now, Seen::Input(&input));
                node.give(input, now);
            }
            What::Heard(from, message) => {
                let heard = node.hear(from, &message, now);
                assert!(heard.is_ok() || self.damage.is_some(), "what was sent is what is heard");
            }
            What::Wake => self.wakes[p.index()] = u64::MAX,
            What::Restart => {
                self.ledger.crashed(p, now);
                self.disks[p.index()].crash();
                self.disks[p.index()].restart();
                self.nodes[p.index()] = self.boot(p, now);
                self.ledger.restarted(p, now);
            }
        }
        self.speak(p, now);
        Some(now)
    }

    fn speak(&mut self, p: Process, now: u64) {
        let mut sent = Vec::new();
        let node = &mut self.nodes[p.index()];
        node.wake(now);
        loop {
            node.commit(now, |to, bytes| sent.push((to, bytes))).expect("the disk works");
            if !node.is_pending() {
                break;
            }
        }
        while let Some(output) = node.application().pop() {
            self.ledger.observe(p, now, Seen::Output(&output));
        }
        let wakes = node.wakes_at();
        for (to, mut bytes) in sent {
            if let Some(damage) = &mut self.damage {
                bytes = harm(bytes, damage);
            }
            self.happens(now + Setup::DELAY_TICKS / 2, to, What::Heard(p, bytes));
        }
        let at = wakes.map_or(u64::MAX, |at| at.max(now + 1));
        if at < self.wakes[p.index()] {
            self.wakes[p.index()] = at;
            self.happens(at, p, What::Wake);
        }
    }
}

/// A message that may have a byte changed, or lack some.
fn harm(bytes: bytes::Bytes, damage: &mut Fate) -> bytes::Bytes {
    let mut harmed = bytes.to_vec();
    let place = damage.choose(harmed.len().max(1) as u32) as usize;
    match damage.choose(8) {
        0 => harmed.truncate(place),
        1 | 2 => {
            if let Some(byte) = harmed.get_mut(place) {
                *byte = damage.choose(256) as u8;
            }
        }
        3 => {
            if let Some(byte) = harmed.get_mut(place) {
                *byte ^= 1 << damage.choose(8);
            }
        }
        _ => return bytes,
    }
    harmed.into()
}

/// A protocol that is set up for a group, and what it is asked for.
type Asked = (Box<dyn Configured>, Vec<Request<AnyDatum>>);

/// What a group is asked for.
fn asked(card: &Card, group: Group) -> Option<Asked> {
    let setup = Setup::of(group, Domain::BINARY);
    let protocol = (entry(card.name)?.code.configure)(&setup).ok()?;
    let proposes = |p: Process| !card.one_input || p == Process(0);
    let inputs: Vec<Option<Value>> =
        group.processes().map(|p| proposes(p).then_some(Value(p.0 & 1))).collect();
    let requests = protocol.requests(&setup, &inputs);
    Some((protocol, requests))
}

/// A run without failures, but for a restart where the protocol stands that; judged by a claim.
fn run(card: &Card, group: Group, names: &BTreeSet<&str>, restarts: bool) -> Option<u64> {
    let (protocol, requests) = asked(card, group)?;
    let mut world = World::new(group, protocol.config());
    let last = requests.iter().map(|one| one.at_ticks).max().unwrap_or(0);
    for Request { at_ticks, process, input } in requests {
        world.happens(at_ticks, process, What::Asked(input));
    }
    // Whatever is asked for at the start comes before the first timer.
    group.processes().for_each(|p| world.happens(0, p, What::Wake));
    // Whoever comes back is not faulty.
    let faulty = ProcessSet::new();
    let down = Process(group.n - 1);
    let calm_from = last + 3 * Setup::DELAY_TICKS;
    if restarts {
        world.happens(calm_from, down, What::Restart);
    }
    let until = calm_from + protocol.calm_ticks(group);
    let (mut events, mut over_at) = (0, 0);
    while let Some(now) = world.go_on() {
        events += 1;
        over_at = now;
        let done = now > calm_from && world.ledger.complete(&|_| true);
        if done || now > until {
            break;
        }
        assert!(events < EVENTS, "{} n = {}: no end", card.name, group.n);
    }
    let deadline = protocol.deadline_ticks(group).unwrap_or(u64::MAX);
    let liars = ProcessSet::new();
    let end = End {
        group,
        faulty,
        liars,
        settled: true,
        deadline,
        calm_from,
        over_at,
        lost: Some(false),
    };
    for one in AnyProtocol::requirements(protocol.config()) {
        if names.contains(one.name) {
            let judged = one.judge(&world.ledger, &end);
            let told = judged.map_err(|breach| breach.text);
            assert_eq!(told, Ok(()), "{} n = {}: {}", card.name, group.n, one.name);
        }
    }
    Some(events as u64)
}

fn runs_as_bytes(card: &Card) {
    let mut runs = 0;
    for n in 2..=5 {
        let groups: BTreeSet<u16> = card
            .claims
            .iter()
            .flat_map(inside)
            .filter(|group| group.n == n)
            .map(|group| group.f)
            .collect();
        for f in groups {
            let group = Group { n, f };
            let names = card
                .claims
                .iter()
                .filter(|claim| inside(claim).contains(&group))
                .map(|claim| claim.requirement)
                .collect();
            runs += u64::from(run(card, group, &names, false).is_some());
            if card.restarts && f > 0 && f < n {
                runs += u64::from(run(card, group, &names, true).is_some());
            }
        }
    }
    assert!(runs > 0, "{}: no run was made", card.name);
}

/// What is handed out of runs in which all goes through bytes meets what the protocol claims.
#[test]
fn every_protocol_runs_as_bytes() {
    cards().iter().for_each(runs_as_bytes);
}

fn stands_harm(card: &Card) {
    let groups = (2..=5).map(|n| Group { n, f: u16::from(n > 3) });
    for group in groups.filter(|group| (card.bound.admits)(*group)) {
        for seed in 1..=20 {
            let Some((protocol, requests)) = asked(card, group) else { continue };
            let mut world = World::new(group, protocol.config());
            world.damage = Some(Fate::seeded(seed, 0));
            for Request { at_ticks, process, input } in requests {
                world.happens(at_ticks, process, What::Asked(input));
            }
            let ticks = std::iter::from_fn(|| world.go_on());
            ticks.take(2_000).take_while(|now| *now < 100 * Setup::DELAY_TICKS).for_each(drop);
        }
    }
}

/// Whoever may send messages may send anything: it is refused, or something that a protocol can
/// stand without a panic.
#[test]
fn nobody_panics_at_what_is_heard() {
    cards().iter().for_each(stands_harm);
}
