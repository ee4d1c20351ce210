//! Runs every protocol, type-erased, through the runtime in virtual time, with messages and records
//! encoded as bytes.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};

use libtest_mimic::{Arguments, Trial};
use quorate_catalogue::ConfiguredProtocol;
use quorate_kernel::any::{AnyConfig, AnyData, AnyObservations, AnyProtocol};
use quorate_kernel::{
    Claim, Domain, Group, Observation, Observations, Process, ProcessSet, Protocol,
    ProtocolDescriptor, Randomness, Request, RunEnd, Setup, Value,
};
use quorate_protocols::descriptors;
use quorate_runtime::{
    LogOwner, Node, PassThroughApplication, ProcessSetup, RuntimeRandomness, Storage,
};
use quorate_seeds::{seed, size};
use quorate_wal::Settings;
use quorate_wal::memory::MemoryDisk;

/// The number of events that a run has at most.
const EVENTS_MAX: usize = 200_000;
const SMALL: Settings = Settings { segment_bytes: 1 << 16 };

/// An event scheduled for one node.
enum SimEvent {
    Request(AnyData),
    Message(Process, bytes::Bytes),
    /// Simulation event that wakes a node so that it fires its due timers.
    Wake,
    Restart,
}

/// A node that runs a type-erased protocol on an in-memory disk.
type TypeErasedNode = Node<AnyProtocol, PassThroughApplication<AnyProtocol>, MemoryDisk>;

/// A group of nodes in a discrete-event simulation.
struct SimCluster {
    group: Group,
    config: AnyConfig,
    nodes: Vec<TypeErasedNode>,
    disks: Vec<MemoryDisk>,
    observations: AnyObservations,
    /// The scheduled events, as their time and their index in `all`.
    queue: BinaryHeap<Reverse<(u64, usize)>>,
    all: Vec<Option<(Process, SimEvent)>>,
    /// The time of each node's next scheduled wake-up.
    wakes: Vec<u64>,
    /// The random source for corrupting messages in transit, if enabled.
    corruption: Option<RuntimeRandomness>,
}

impl SimCluster {
    fn new(group: Group, config: &AnyConfig) -> Self {
        let disks: Vec<MemoryDisk> = (0..group.n).map(|at| MemoryDisk::new(at.into())).collect();
        let mut world = Self {
            group,
            config: config.clone(),
            nodes: Vec::new(),
            observations: AnyProtocol::observations(config, group),
            queue: BinaryHeap::new(),
            all: Vec::new(),
            wakes: vec![u64::MAX; group.size()],
            corruption: None,
            disks,
        };
        for p in group.processes() {
            let node = world.boot(p, 0);
            world.nodes.push(node);
        }
        world
    }

    fn boot(&self, me: Process, now: u64) -> TypeErasedNode {
        let disk = self.disks[me.index()].clone();
        let owner = LogOwner { cluster: 7, process: me, log: 1 + u64::from(me.0) };
        let stored = Storage::open(disk, SMALL, owner, (&self.config, self.group.n));
        let stored = stored.expect("the disk is whole");
        let setup = ProcessSetup { me, group: self.group, config: self.config.clone() };
        let randomness = RuntimeRandomness::seeded(now << 16 | u64::from(me.0), 7);
        let mut node = Node::new(setup, stored, randomness, PassThroughApplication::default());
        node.boot(now);
        node
    }

    fn schedule(&mut self, at: u64, to: Process, event: SimEvent) {
        self.queue.push(Reverse((at, self.all.len())));
        self.all.push(Some((to, event)));
    }

    /// Processes the next event and returns its time, or `None` if there is none.
    fn step(&mut self) -> Option<u64> {
        let Reverse((now, number)) = self.queue.pop()?;
        let (p, event) = self.all[number].take()?;
        let node = &mut self.nodes[p.index()];
        match event {
            SimEvent::Request(input) => {
                self.observations.observe(p, now, Observation::Input(&input));
                node.input(input, now);
            }
            SimEvent::Message(from, message) => {
                let received = node.receive(from, &message, now);
                assert!(
                    received.is_ok() || self.corruption.is_some(),
                    "what was sent is what is heard"
                );
            }
            SimEvent::Wake => self.wakes[p.index()] = u64::MAX,
            SimEvent::Restart => {
                self.observations.crashed(p, now);
                self.disks[p.index()].crash();
                self.disks[p.index()].restart();
                self.nodes[p.index()] = self.boot(p, now);
                self.observations.restarted(p, now);
            }
        }
        self.commit_and_send(p, now);
        Some(now)
    }

    fn commit_and_send(&mut self, p: Process, now: u64) {
        let mut sent = Vec::new();
        let node = &mut self.nodes[p.index()];
        node.fire_timers(now);
        loop {
            node.commit(now, |to, bytes| sent.push((to, bytes))).expect("the disk works");
            if !node.is_pending() {
                break;
            }
        }
        while let Some(output) = node.application().pop() {
            self.observations.observe(p, now, Observation::Output(&output));
        }
        let wakes = node.next_deadline();
        for (to, mut bytes) in sent {
            if let Some(corruption) = &mut self.corruption {
                bytes = corrupt(bytes, corruption);
            }
            self.schedule(now + Setup::DELAY_TICKS / 2, to, SimEvent::Message(p, bytes));
        }
        let at = wakes.map_or(u64::MAX, |at| at.max(now + 1));
        if at < self.wakes[p.index()] {
            self.wakes[p.index()] = at;
            self.schedule(at, p, SimEvent::Wake);
        }
    }
}

/// Randomly truncates a message, changes one of its bytes, or leaves it intact.
fn corrupt(bytes: bytes::Bytes, corruption: &mut RuntimeRandomness) -> bytes::Bytes {
    let mut corrupted = bytes.to_vec();
    let position = corruption.choose(corrupted.len().max(1) as u32) as usize;
    match corruption.choose(8) {
        0 => corrupted.truncate(position),
        1 | 2 => {
            if let Some(byte) = corrupted.get_mut(position) {
                *byte = corruption.choose(256) as u8;
            }
        }
        3 => {
            if let Some(byte) = corrupted.get_mut(position) {
                *byte ^= 1 << corruption.choose(8);
            }
        }
        _ => return bytes,
    }
    corrupted.into()
}

/// A configured protocol and the requests to give it.
type ProtocolWorkload = (Box<dyn ConfiguredProtocol>, Vec<Request<AnyData>>);

/// Configures a protocol for `group` and builds its requests.
fn workload(descriptor: &ProtocolDescriptor, group: Group) -> Option<ProtocolWorkload> {
    let setup = Setup::of(group, Domain::BINARY);
    let protocol =
        (quorate_built_in::catalogue().find(descriptor.name)?.code.configure)(&setup).ok()?;
    let proposes = |p: Process| !descriptor.one_input || p == Process(0);
    let inputs: Vec<Option<Value>> =
        group.processes().map(|p| proposes(p).then_some(Value(p.0 & 1))).collect();
    let requests = protocol.requests(&setup, &inputs);
    Some((protocol, requests))
}

/// Runs a protocol without faults, or with one restart, and checks the requirements in `names`.
/// Returns the number of events, or `None` if the protocol cannot be configured for `group`.
fn run(
    descriptor: &ProtocolDescriptor,
    group: Group,
    names: &BTreeSet<&str>,
    restarts: bool,
) -> Option<u64> {
    let (protocol, requests) = workload(descriptor, group)?;
    let mut world = SimCluster::new(group, protocol.config());
    let last = requests.iter().map(|one| one.at_ticks).max().unwrap_or(0);
    for Request { at_ticks, process, input } in requests {
        world.schedule(at_ticks, process, SimEvent::Request(input));
    }
    // Requests at time 0 are handled before the first timer.
    group.processes().for_each(|p| world.schedule(0, p, SimEvent::Wake));
    // A process that recovers does not count as faulty.
    let faulty = ProcessSet::new();
    let down = Process(group.n - 1);
    let gst = last + 3 * Setup::DELAY_TICKS;
    if restarts {
        world.schedule(gst, down, SimEvent::Restart);
    }
    let until = gst + protocol.recovery_ticks(group);
    let (mut events, mut over_at) = (0, 0);
    while let Some(now) = world.step() {
        events += 1;
        over_at = now;
        let done = now > gst && world.observations.complete(&|_| true);
        if done || now > until {
            break;
        }
        assert!(events < EVENTS_MAX, "{} n = {}: no end", descriptor.name, group.n);
    }
    let deadline = protocol.deadline_ticks(group).unwrap_or(u64::MAX);
    let liars = ProcessSet::new();
    let end = RunEnd {
        group,
        faulty,
        byzantine: liars,
        complete: true,
        terminal: false,
        deadline,
        gst,
        end_time: over_at,
        lost: Some(false),
    };
    for one in AnyProtocol::requirements(protocol.config()) {
        if names.contains(one.name) {
            let checked = one.check(&world.observations, &end);
            let result = checked.map_err(|violation| violation.text);
            assert_eq!(result, Ok(()), "{} n = {}: {}", descriptor.name, group.n, one.name);
        }
    }
    Some(events as u64)
}

/// The protocol meets its claims when its messages and records are serialised.
fn runs_as_bytes(descriptor: &ProtocolDescriptor) {
    let mut runs = 0;
    for n in 2..=5 {
        let largest_f = |claim: &Claim| (0..n).rfind(|&f| (claim.within.admits)(Group { n, f }));
        let groups: BTreeSet<u16> = descriptor.claims.iter().filter_map(largest_f).collect();
        for f in groups {
            let group = Group { n, f };
            let names = descriptor
                .claims
                .iter()
                .filter(|claim| largest_f(claim) == Some(f))
                .map(|claim| claim.requirement)
                .collect();
            runs += u64::from(run(descriptor, group, &names, false).is_some());
            if descriptor.restarts && f > 0 && f < n {
                runs += u64::from(run(descriptor, group, &names, true).is_some());
            }
        }
    }
    assert!(runs > 0, "{}: no run was made", descriptor.name);
}

/// A peer may send arbitrary bytes: they must be rejected or handled without a panic.
fn survives_corruption(descriptor: &ProtocolDescriptor) {
    let groups = (2..=5).map(|n| Group { n, f: u16::from(n > 3) });
    for group in groups.filter(|group| (descriptor.bound.admits)(*group)) {
        for seed in seed(1)..=seed(size(4, 20)) {
            let Some((protocol, requests)) = workload(descriptor, group) else { continue };
            let mut world = SimCluster::new(group, protocol.config());
            world.corruption = Some(RuntimeRandomness::seeded(seed, 0));
            for Request { at_ticks, process, input } in requests {
                world.schedule(at_ticks, process, SimEvent::Request(input));
            }
            let ticks = std::iter::from_fn(|| world.step());
            ticks.take(2_000).take_while(|now| *now < 100 * Setup::DELAY_TICKS).for_each(drop);
        }
    }
}

/// Returns one case of `test` for each protocol.
fn cases(name: &str, test: fn(&ProtocolDescriptor)) -> Vec<Trial> {
    let case = |(at, descriptor): (usize, &ProtocolDescriptor)| {
        Trial::test(format!("{name}::{}", descriptor.name), move || {
            test(&descriptors()[at]);
            Ok(())
        })
    };
    descriptors().iter().enumerate().map(case).collect()
}

fn main() {
    let mut all = cases("runs_as_bytes", runs_as_bytes);
    all.extend(cases("survives_corruption", survives_corruption));
    libtest_mimic::run(&Arguments::from_args(), all).exit()
}
