//! A group on Simplex in virtual time, with real signatures, logs and state machines.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use quorate_etcd_api::{ProposalOutcome, Unavailable};
use quorate_kernel::{Group, Process, Randomness};
use quorate_mvcc::Command;
use quorate_protocols::log::simplex::Simplex;
use quorate_replication::{
    ElectionTiming, Evidence, LogCommand, LogProtocol, PublicKeys, SigningKeys,
};
use quorate_runtime::{LogOwner, Node, ProcessSetup, RuntimeRandomness, Storage};
use quorate_server::{KvRequest, KvStateMachine, MemberSharedState, Traitor, TraitorStrategy};
use quorate_wal::memory::MemoryDisk;
use quorate_wal::{SECTOR_BYTES, Settings};
use tokio::sync::oneshot::{self, Receiver};

pub(crate) type Log = Simplex<LogCommand>;
pub(crate) type Answer = Receiver<Result<ProposalOutcome, Unavailable>>;

/// Four members and two gateways.
pub(crate) const GROUP: Group = Group { n: 6, f: 1 };
pub(crate) const GATEWAYS: [usize; 2] = [4, 5];
/// The time of one step of the simulation, and that between two ticks of the leases, in ms.
const STEP_MS: u64 = 5;
const TICK_MS: u64 = 250;

/// Returns the keys of process `me` in the group with this cluster id. p5 may act only for ann.
pub(crate) fn keys(cluster: u64, me: u16) -> Arc<SigningKeys> {
    let secrets: Vec<[u8; 32]> = (0..GROUP.n).map(|at| [at as u8; 32]).collect();
    let mut public = PublicKeys::of(cluster, &secrets, 4);
    public.gateways[1].users = Some(vec!["ann".into()]);
    SigningKeys::new(Process(me), &secrets[usize::from(me)], public).expect("they fit").into()
}

/// One machine. A traitor with twins has two.
pub(crate) struct Machine {
    pub(crate) me: Process,
    pub(crate) disk: MemoryDisk,
    pub(crate) node: Option<Node<Log, KvStateMachine<Log>, MemoryDisk>>,
    pub(crate) shared: Arc<MemberSharedState>,
    pub(crate) traitor: Option<Traitor>,
    /// Machines hear each other only if this is equal.
    pub(crate) partition: u32,
    /// Which copy of a traitor with twins it is, or talks to.
    side: bool,
    is_twin: bool,
    /// The evidence that earlier incarnations have found, which a real process has in files.
    evidence: Vec<Evidence>,
}

pub(crate) struct World {
    pub(crate) machines: Vec<Machine>,
    pub(crate) random: RuntimeRandomness,
    pub(crate) now_ms: u64,
    /// The percentage of messages that are lost.
    pub(crate) loss: u32,
    /// The number of parts of snapshots that have been sent.
    pub(crate) parts: u64,
    /// The messages in flight: time of arrival, sender, receiving machine and bytes.
    network: Vec<(u64, Process, usize, Bytes)>,
    boots: u64,
}

impl World {
    /// Starts a group. p1 and p5 talk to the second copies of twins, and the others to the first.
    pub(crate) fn new(seed: u64, traitors: &[(u16, TraitorStrategy)]) -> Self {
        let twins = traitors.iter().filter(|(_, strategy)| *strategy == TraitorStrategy::Twins);
        let first = (0..GROUP.n).map(|at| (at, false));
        let machine = |(at, is_second): (u16, bool)| {
            let strategy = traitors.iter().find(|(who, _)| *who == at).map(|(_, it)| *it);
            let is_twin = strategy == Some(TraitorStrategy::Twins);
            let random = RuntimeRandomness::seeded(2 * seed + u64::from(is_second), 0);
            Machine {
                me: Process(at),
                disk: MemoryDisk::new(seed * 31 + u64::from(at)),
                node: None,
                shared: Arc::default(),
                traitor: strategy.map(|strategy| Traitor::new(strategy, keys(7, at), random)),
                partition: 0,
                side: if is_twin { is_second } else { at == 1 || at == 5 },
                is_twin,
                evidence: Vec::new(),
            }
        };
        let machines = first.chain(twins.map(|(at, _)| (*at, true))).map(machine).collect();
        let (random, network) = (RuntimeRandomness::seeded(seed, 0), Vec::new());
        let mut world = Self { machines, random, now_ms: 0, loss: 0, parts: 0, network, boots: 0 };
        world.start_all();
        world
    }

    /// Boots the machines that are down.
    pub(crate) fn start_all(&mut self) {
        let (heartbeat, election) = (Duration::from_millis(100), Duration::from_secs(1));
        let (timing, set) =
            (ElectionTiming { heartbeat, election }, [("snapshot".into(), "8".into())]);
        for machine in self.machines.iter_mut().filter(|machine| machine.node.is_none()) {
            let (me, keys) = (machine.me, keys(7, machine.me.0));
            let config = Log::configure_store("simplex", GROUP, timing, &set).expect("it fits");
            let config = Log::with_keys(config, Some(keys.clone())).expect("it signs");
            let owner = LogOwner { cluster: 7, process: me, log: 1 };
            let settings = Settings { segment_bytes: 64 * SECTOR_BYTES as u64 };
            let found =
                Storage::open::<Log>(machine.disk.clone(), settings, owner, (&config, GROUP.n));
            machine.evidence.extend(std::mem::take(&mut machine.shared).evidence());
            self.boots += 1;
            let kv = KvStateMachine::new(me, GROUP.n, machine.shared.clone(), self.boots << 32);
            let (setup, kv) =
                (ProcessSetup { me, group: GROUP, config }, kv.with_keys(keys, &machine.evidence));
            let node = Node::new(setup, found.expect("a log"), RuntimeRandomness::seeded(0, 0), kv);
            machine.node.insert(node.expect("its snapshot is valid")).boot(1_000 * self.now_ms);
        }
    }

    /// Cuts the power of a machine, which loses what it has not synced.
    pub(crate) fn crash(&mut self, at: usize) {
        self.machines[at].node = None;
        self.machines[at].disk.crash();
    }

    pub(crate) fn request(&mut self, at: usize, request: KvRequest) {
        if let Some(node) = &mut self.machines[at].node {
            node.request(request, 1_000 * self.now_ms);
        }
    }

    pub(crate) fn propose(&mut self, at: usize, command: &Command) -> Answer {
        let (to, answer) = oneshot::channel();
        self.request(at, KvRequest::Propose(command.encode(), to));
        answer
    }

    /// Submits a command, and runs until it is answered.
    pub(crate) fn execute(
        &mut self,
        at: usize,
        command: &Command,
    ) -> Result<ProposalOutcome, Unavailable> {
        let (mut answer, mut got) = (self.propose(at, command), None);
        self.run_until("an answer", |_| {
            got = answer.try_recv().ok();
            got.is_some()
        });
        got.expect("it has come")
    }

    /// Runs until `condition` holds, for a minute at most.
    pub(crate) fn run_until(&mut self, what: &str, mut condition: impl FnMut(&Self) -> bool) {
        let end = self.now_ms + 60_000;
        while !condition(self) {
            let all: Vec<_> = self.machines.iter().map(|it| it.shared.status().commit).collect();
            assert!(self.now_ms < end, "{what} does not come; the applied views are {all:?}");
            self.step();
        }
    }

    pub(crate) fn run_for(&mut self, ms: u64) {
        (0..ms / STEP_MS).for_each(|_| self.step());
    }

    /// Sends bytes as if `from` had.
    pub(crate) fn inject(&mut self, from: Process, to: usize, bytes: Bytes) {
        self.network.push((self.now_ms, from, to, bytes));
    }

    /// Delivers the messages that are due, fires timers, and lets each machine commit.
    pub(crate) fn step(&mut self) {
        self.now_ms += STEP_MS;
        let (now_ms, now) = (self.now_ms, 1_000 * self.now_ms);
        let due: Vec<_> = self.network.extract_if(.., |(at, ..)| *at <= now_ms).collect();
        for (_, from, to, bytes) in due {
            self.machines[to].node.as_mut().map(|node| node.receive(from, &bytes, now));
        }
        for at in 0..self.machines.len() {
            let Machine { node: Some(node), shared, traitor, .. } = &mut self.machines[at] else {
                continue;
            };
            if now_ms.is_multiple_of(TICK_MS) {
                node.request(KvRequest::Tick(Duration::from_millis(now_ms)), now);
                node.request(KvRequest::Compare, now);
                if let Some(entry) = traitor.as_mut().and_then(|traitor| traitor.tick(shared)) {
                    node.request(KvRequest::Submit(entry), now);
                }
            }
            node.fire_timers(now);
            let mut sent = Vec::new();
            let committed = node.commit(now, |to, bytes| match traitor {
                None => sent.push((to, bytes)),
                Some(it) => sent.extend(it.tamper(to, &bytes).into_iter().map(|lie| (to, lie))),
            });
            if committed.is_err() {
                self.crash(at);
            }
            sent.iter().for_each(|(to, bytes)| self.send(at, *to, bytes));
        }
    }

    fn send(&mut self, at: usize, to: Process, bytes: &Bytes) {
        // These are the tags of the application, of a group with traitors, a transfer and a part.
        self.parts += u64::from(bytes.get(8..12) == Some(&[2, 8, 2, 3]));
        let sender = &self.machines[at];
        for (index, receiver) in self.machines.iter().enumerate().filter(|(_, it)| it.me == to) {
            let is_linked = sender.side == receiver.side || !sender.is_twin && !receiver.is_twin;
            let is_lost = self.random.choose(100) < self.loss;
            if is_linked && sender.partition == receiver.partition && !is_lost {
                // A link keeps the order of its messages.
                let link = self.network.iter().rfind(|it| (it.1, it.2) == (sender.me, index));
                let delayed = self.now_ms + u64::from(self.random.choose(12));
                let arrives = link.map_or(delayed, |(last, ..)| delayed.max(*last));
                self.network.push((arrives, sender.me, index, bytes.clone()));
            }
        }
    }

    /// Returns the machines that do not lie.
    pub(crate) fn correct(&self) -> impl Iterator<Item = &Machine> + Clone {
        self.machines.iter().filter(|machine| machine.traitor.is_none())
    }

    /// Runs until the stores of all correct machines are equal.
    pub(crate) fn converge(&mut self) {
        self.run_until("one state at all", |world| {
            let revisions: Vec<_> =
                world.correct().map(|it| it.shared.store().revision()).collect();
            revisions.windows(2).all(|two| two[0] == two[1])
        });
        let first = self.machines[0].shared.store();
        let differs = self.correct().find(|it| it.shared.store().save() != first.save());
        assert_eq!(differs.map(|it| it.me), None, "its store differs from that of p0");
    }
}
