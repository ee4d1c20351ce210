//! The discrete-event loop of the server simulation.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use quorate_kernel::{Group, Process, Randomness};
use quorate_runtime::{ProcessSetup, RuntimeRandomness};
use quorate_server::KvRequest;
use quorate_server::replication::ElectionTiming;
use quorate_wal::Error;
use quorate_wal::memory::DiskFault;
use tokio::sync::oneshot::{Receiver, channel};

use super::client_history::ClientHistory;
use super::clients::SimulatedKvClient;
use super::lease_clients::LeaseClient;
use super::membership_changes::{INITIAL_MEMBERS, initial_members};
use super::monitored_store::ReplicaAgreementOracle;
use super::nemesis::NetworkFaultModel;
use super::script::Answer;
use super::sim_member::{DiskDamage, LogOpenOutcome, MemberInput, PeerRegistries, SimMember};
use super::{Simulated, Tally};

/// The number of simulator ticks in a millisecond.
pub(crate) const MS: u64 = 1_000;
pub(super) const HEARTBEAT: Duration = Duration::from_millis(10);
pub(super) const ELECTION: Duration = Duration::from_millis(50);
/// The maximum duration, in ticks, of the phase of a run in which faults are injected.
pub(crate) const FAULT_PHASE_MAX: u64 = 3_000 * MS;
/// The time after GST within which all members must converge: a hundred election timeouts.
const LIVENESS_BOUND: u64 = 5_000 * MS;
/// The delay before a commit is retried on a full disk.
const DISK_FULL_RETRY: u64 = 20 * MS;

/// A scheduled event of the simulation.
pub(crate) enum SimEvent {
    Deliver {
        to: Process,
        from: Process,
        bytes: Bytes,
    },
    Wake(Process),
    Commit(Process, u64),
    Restart(Process),
    /// Event at which the client with this index invokes its next operation or times out.
    Client(usize),
    /// Event at which the client with this index reads the store of its member, if that is still in
    /// the given incarnation.
    LocalRead(usize, u64),
    /// Event at which a member gets a clock tick and its client requests or renews a lease.
    LeaseTick(Process),
    /// Event at which a random membership change is requested.
    Members,
    /// Periodic event at which a member compares its store's hash with its peers'. If the protocol
    /// has a read index, the member also requests a read barrier, to detect a failed leader.
    Probe(Process),
    InjectFault,
    Heal,
    FreeDisk(Process),
    Gst,
    Check,
}

/// A simulated cluster with its clients, network and event queue.
pub(crate) struct ClusterSimulation<L: Simulated> {
    pub(crate) now: u64,
    pub(crate) group: Group,
    pub(crate) config: L::Config,
    /// True if members are added, promoted and removed during this run.
    pub(crate) dynamic_membership: bool,
    pub(super) events: BTreeMap<(u64, u64), SimEvent>,
    count: u64,
    rng: RuntimeRandomness,
    pub(crate) seed: u64,
    /// The machines: one for each process, and then the second copies of twins.
    pub(crate) members: Vec<SimMember<L>>,
    pub(crate) clients: Vec<SimulatedKvClient>,
    pub(crate) lease_clients: Vec<LeaseClient>,
    /// The answers that nobody reads. A member would give up a command whose receiver is dropped.
    pub(crate) unread_answers: Vec<Receiver<Answer>>,
    pub(crate) link_model: NetworkFaultModel,
    pub(crate) history: ClientHistory,
    pub(crate) oracle: Rc<RefCell<ReplicaAgreementOracle>>,
    pub(crate) tally: Tally,
    pub(crate) after_gst: bool,
    pub(crate) gst: u64,
    /// The clients go on writing after GST until this many writes are acknowledged.
    pub(crate) writes_min: usize,
    /// Interval between checks for convergence; the run ends after one without progress.
    pub(crate) check_interval: u64,
    /// The minimum time for which a client waits for a reply.
    pub(crate) client_timeout: u64,
    /// The slot that all members had applied at the previous convergence check; `None` if they
    /// differed.
    pub(crate) checked: Option<u64>,
}

impl<L: Simulated> ClusterSimulation<L> {
    /// Creates a simulated cluster whose size, settings and fault schedule are drawn from `seed`.
    pub(crate) fn new(seed: u64, dynamic_membership: bool) -> Result<Self, String> {
        let mut rng = RuntimeRandomness::seeded(seed, 7);
        let five = rng.choose(3) == 0 || dynamic_membership;
        let group = if five { Group { n: 5, f: 2 } } else { Group { n: 3, f: 1 } };
        let snapshot = 5 + rng.choose(16);
        let mut settings = vec![("snapshot".into(), snapshot.to_string())];
        // Shrink the store's default parameters so that they take effect in a short run.
        if !L::IS_BYZANTINE {
            settings.push(("trim".into(), (seed % 3 * 4).to_string()));
        }
        let timing = ElectionTiming { heartbeat: HEARTBEAT, election: ELECTION };
        let config = match dynamic_membership {
            true => L::configure_dynamic("", (group, INITIAL_MEMBERS), timing, &settings)?,
            false => L::configure_store("", group, timing, &settings)?,
        };
        let each = 1 + rng.choose(3);
        let homes = group.processes().flat_map(|p| (0..each).map(move |_| p));
        let mut members: Vec<_> = group.processes().map(|p| SimMember::new(p, seed)).collect();
        for member in members.iter_mut().filter(|_| dynamic_membership) {
            member.initial_members = Some(initial_members(member.me, group.n));
        }
        let mut world = Self::idle(seed, rng, group, config, members);
        world.dynamic_membership = dynamic_membership;
        if dynamic_membership {
            world.schedule(300 * MS, SimEvent::Members);
        }
        Ok(world.with_clients_and_faults(homes, FAULT_PHASE_MAX))
    }

    /// Creates a cluster without clients and faults, whose machines are about to boot.
    pub(crate) fn idle(
        seed: u64,
        rng: RuntimeRandomness,
        group: Group,
        config: L::Config,
        members: Vec<SimMember<L>>,
    ) -> Self {
        let mut world = Self {
            now: 0,
            group,
            config,
            dynamic_membership: false,
            events: BTreeMap::new(),
            count: 0,
            rng,
            seed,
            clients: Vec::new(),
            unread_answers: Vec::new(),
            lease_clients: members.iter().map(|_| LeaseClient::default()).collect(),
            link_model: NetworkFaultModel::reliable(members.len()),
            members,
            history: ClientHistory::default(),
            oracle: Rc::default(),
            tally: Tally { runs: 1, five: (group.n == 5).into(), ..Tally::default() },
            after_gst: true,
            gst: 0,
            writes_min: 0,
            check_interval: 500 * MS,
            client_timeout: 300 * MS,
            checked: None,
        };
        for p in world.machines() {
            world.schedule(0, SimEvent::Restart(p));
            let first = world.random_below(50 * MS);
            world.schedule(first, SimEvent::Probe(p));
            world.schedule(first, SimEvent::LeaseTick(p));
        }
        world
    }

    /// Adds a client at each of `homes`, and random faults for at most `ticks`.
    pub(crate) fn with_clients_and_faults(
        mut self,
        homes: impl Iterator<Item = Process>,
        ticks: u64,
    ) -> Self {
        (self.clients, self.after_gst) = (homes.map(SimulatedKvClient::new).collect(), false);
        (0..self.clients.len()).for_each(|number| self.schedule(MS, SimEvent::Client(number)));
        self.lease_clients.fill_with(LeaseClient::default);
        self.start_faults();
        let long = ticks / 4 + self.random_below(ticks * 3 / 4);
        self.schedule(long, SimEvent::Gst);
        self
    }

    /// Returns the numbers of all machines.
    pub(crate) fn machines(&self) -> impl Iterator<Item = Process> + use<L> {
        (0..self.members.len() as u16).map(Process)
    }

    /// Handles the next event, and checks safety. Returns true if the run is over.
    pub(crate) fn step(&mut self) -> Result<bool, String> {
        let Some(((now, _), event)) = self.events.pop_first() else { return Ok(true) };
        self.now = now;
        let over = self.handle(event)?;
        self.check_expired_leases()?;
        self.oracle.borrow_mut().violation.take().map_or(Ok(over), Err)
    }

    /// Returns a random number below `bound`, or 0 if `bound` is 0.
    pub(crate) fn random_below(&mut self, bound: u64) -> u64 {
        u64::from(self.rng.choose(bound.max(1) as u32))
    }

    /// Schedules `event` to occur `ticks` from now in virtual time.
    pub(crate) fn schedule(&mut self, ticks: u64, event: SimEvent) {
        self.count += 1;
        self.events.insert((self.now + ticks, self.count), event);
    }

    /// Runs the simulation to its end. Returns the statistics, or a description of the first
    /// violation.
    pub(crate) fn run(mut self) -> Result<Tally, String> {
        while !self.step().map_err(|violation| self.with_time(&violation))? {
            if self.after_gst && self.now > self.gst + LIVENESS_BOUND {
                let violation = self.liveness_failure();
                return Err(self.with_time(&violation));
            }
        }
        self.verdict()
    }

    fn with_time(&self, violation: &str) -> String {
        format!("at {} ms: {violation}", self.now / MS)
    }

    fn handle(&mut self, event: SimEvent) -> Result<bool, String> {
        match event {
            SimEvent::Deliver { to, from, bytes } => {
                self.post(to, MemberInput::Message(from, bytes))
            }
            SimEvent::Wake(p) => self.wake(p)?,
            SimEvent::Commit(p, incarnation) => self.commit(p, incarnation)?,
            SimEvent::Restart(p) => self.restart(p)?,
            SimEvent::Client(number) => self.client(number)?,
            SimEvent::LocalRead(number, incarnation) => self.finish_read(number, incarnation)?,
            SimEvent::LeaseTick(p) => self.lease_tick(p)?,
            SimEvent::Members => self.change_members(),
            SimEvent::Probe(p) => {
                if !L::IS_BYZANTINE {
                    self.post(p, MemberInput::Request(KvRequest::Barrier(channel().0)));
                }
                self.post(p, MemberInput::Request(KvRequest::Compare));
                self.schedule(50 * MS, SimEvent::Probe(p));
            }
            SimEvent::InjectFault => self.inject_fault(),
            SimEvent::Heal => self.heal(),
            SimEvent::FreeDisk(p) => self.members[p.index()].disk.set_capacity(u64::MAX),
            SimEvent::Gst => self.reach_gst(),
            SimEvent::Check => return Ok(self.has_converged()),
        }
        Ok(false)
    }

    /// Queues an input for `p`, or drops it if `p` is down.
    pub(crate) fn post(&mut self, p: Process, input: MemberInput) {
        let member = &mut self.members[p.index()];
        if member.node.is_some() {
            member.inbox.push_back(input);
            self.wake_at(p, self.now);
        }
    }

    /// Ensures that `p` handles its inputs and timers no later than `at`, unless it is paused.
    pub(crate) fn wake_at(&mut self, p: Process, at: u64) {
        let member = &mut self.members[p.index()];
        let at = at.max(member.paused_until);
        if at < member.wake_at && member.node.is_some() {
            member.wake_at = at;
            self.schedule(at - self.now, SimEvent::Wake(p));
        }
    }

    fn wake(&mut self, p: Process) -> Result<(), String> {
        let member = &self.members[p.index()];
        if member.wake_at != self.now || member.node.is_none() {
            return Ok(());
        }
        let paused = member.paused_until;
        self.members[p.index()].wake_at = u64::MAX;
        if paused > self.now {
            self.wake_at(p, paused);
            return Ok(());
        }
        if self.members[p.index()].committing {
            // The member wakes again when its commit ends.
            return Ok(());
        }
        let limit = 1 + self.random_below(12) as usize;
        let now = self.now;
        self.members[p.index()].handle_inputs(limit, now)?;
        self.check_no_early_reply(p)?;
        self.commit_soon(p);
        Ok(())
    }

    /// Schedules the disk commit of member `p` after a random disk latency.
    fn commit_soon(&mut self, p: Process) {
        let member = &mut self.members[p.index()];
        member.committing = true;
        let incarnation = member.incarnation;
        let takes = self.random_below(MS / 2)
            + if self.random_below(50) == 0 { self.random_below(20 * MS) } else { 0 };
        self.schedule(takes, SimEvent::Commit(p, incarnation));
    }

    fn commit(&mut self, p: Process, incarnation: u64) -> Result<(), String> {
        let now = self.now;
        let member = &mut self.members[p.index()];
        if member.incarnation != incarnation {
            return Ok(());
        }
        let Some(node) = &mut member.node else { return Ok(()) };
        if member.paused_until > now {
            let later = member.paused_until - now;
            self.schedule(later, SimEvent::Commit(p, incarnation));
            return Ok(());
        }
        let (mut sent, saved) = (Vec::new(), node.is_saving());
        let done = node.commit(now, |to, bytes| sent.push((to, bytes)));
        self.tally.beside += u64::from(saved && !node.is_saving());
        match done {
            Ok(()) => {}
            Err(Error::Full { .. }) if sent.is_empty() => {
                self.tally.full += 1;
                self.schedule(DISK_FULL_RETRY, SimEvent::Commit(p, incarnation));
                return Ok(());
            }
            Err(Error::Disk { .. }) if member.armed.is_some() && sent.is_empty() => {
                self.on_disk_failure(p);
                return Ok(());
            }
            Err(other) => return Err(format!("{p} said {} things and then: {other}", sent.len())),
        }
        let goes_on = node.backlog() != quorate_runtime::BacklogStatus::Empty;
        let (pending, wakes) =
            (node.is_pending(), if goes_on { Some(now) } else { node.next_deadline() });
        for (to, bytes) in sent {
            self.members[p.index()].tamper(to, bytes).iter().for_each(|it| self.send(p, to, it));
        }
        self.poll(p)?;
        self.check_state(p)?;
        self.leave(p);
        if self.members[p.index()].refused {
            return Ok(());
        }
        if pending {
            // As in the real event loop, due timers share the commit of the node's messages to
            // itself.
            self.members[p.index()].handle_inputs(0, now)?;
            self.commit_soon(p);
            return Ok(());
        }
        self.members[p.index()].committing = false;
        if self.members[p.index()].stopping {
            self.end(p, false);
            return Ok(());
        }
        let waits = !self.members[p.index()].inbox.is_empty();
        let at = if waits { now } else { wakes.unwrap_or(u64::MAX).max(now + 1) };
        self.wake_at(p, at);
        Ok(())
    }

    /// Handles a commit that an injected crash or I/O error made fail.
    fn on_disk_failure(&mut self, p: Process) {
        let stops = self.members[p.index()].armed == Some(DiskFault::Crash);
        if stops {
            self.tally.crashes += 1;
            self.tally.in_commits += 1;
        } else {
            self.tally.fails += 1;
        }
        // An I/O error ends the process, and sometimes the machine crashes too.
        let machine = stops || self.random_below(3) == 0;
        self.end(p, machine);
    }

    /// Kills a process and schedules its restart.
    pub(crate) fn end(&mut self, p: Process, machine: bool) {
        self.members[p.index()].end(machine);
        self.disconnect_clients(p);
        let down = self.random_below(120 * MS);
        self.schedule(down, SimEvent::Restart(p));
    }

    pub(crate) fn restart(&mut self, p: Process) -> Result<(), String> {
        let randomness =
            RuntimeRandomness::seeded(self.seed << 20 ^ self.now << 4 ^ u64::from(p.0), 7);
        let SimMember { me, keys, .. } = &self.members[p.index()];
        let config = L::with_keys(self.config.clone(), keys.clone())?;
        let setup = ProcessSetup { me: *me, group: self.group, config };
        let oracle = if self.must_agree(p) { self.oracle.clone() } else { Rc::default() };
        let (often, operation) = (self.random_below(10), 1 + self.random_below(5));
        // Where members may lie, no single one's word refuses a log.
        let up = self.members.iter().filter(|member| member.me != p && !L::IS_BYZANTINE);
        let others =
            up.filter_map(|member| Some((member.me, member.node.as_ref()?.logs().clone())));
        let others: PeerRegistries = others.collect();
        let member = &mut self.members[p.index()];
        if member.node.is_some() || member.refused {
            return Ok(());
        }
        if !self.after_gst && often == 0 {
            member.arm(operation, DiskFault::Crash);
        }
        let damage = member
            .damage
            .filter(|damage| *damage == DiskDamage::BitFlip && often < 6 && member.incarnation > 0);
        if damage.is_some() && member.flip(&mut self.rng) {
            member.damage = None;
            member.may_be_damaged = true;
            self.tally.flips += 1;
        }
        let replaces =
            member.damage == Some(DiskDamage::Replaced) && often < 6 && member.incarnation > 0;
        if replaces && member.replace(operation < 3) {
            (member.damage, member.may_be_damaged) = (None, true);
            self.tally.replaced += 1;
        }
        match member.open(setup, (randomness, &others), &oracle, self.now)? {
            LogOpenOutcome::Up if member.rolled_back => {
                // No running peer detected the rollback. In production the high-water mark file
                // would.
                (member.node, member.refused) = (None, true);
                Ok(())
            }
            LogOpenOutcome::Up => {
                self.commit_soon(p);
                Ok(())
            }
            LogOpenOutcome::Interrupted => {
                self.tally.crashes += 1;
                self.tally.in_openings += 1;
                self.end(p, true);
                Ok(())
            }
            LogOpenOutcome::Full => {
                self.end(p, false);
                Ok(())
            }
            LogOpenOutcome::Refused(_) if member.may_be_damaged => {
                member.refused = true;
                self.tally.refused += 1;
                Ok(())
            }
            LogOpenOutcome::Refused(error) => Err(format!("{p}: {error}, and nothing damaged it")),
        }
    }
}
