//! Each kind of traitor, with partitions, loss and power cuts, while clients read and write.

use quorate_etcd_api::{LeaseTtl, Unavailable};
use quorate_history::{Limits, OperationCall, Verdict, check_linearizability};
use quorate_kernel::Randomness;
use quorate_mvcc::{Command, Put};
use quorate_server::{KvRequest, TraitorStrategy};
use quorate_wal::memory::DiskFault;
use tokio::sync::oneshot::error::TryRecvError;
use tokio::sync::oneshot::{self, Receiver};

use super::world::{Answer, GATEWAYS, World};
use super::{put, value};
use crate::cluster_simulation::client_history::{AcknowledgedWrite, ClientHistory, history_value};

const KEYS: [&str; 2] = ["a", "b"];
const LEASE: i64 = 9;
const TTL_MS: u64 = 3_000;
const FAULTS_MS: u64 = 5_000;

enum Pending {
    Write(Answer, i64),
    Read(Receiver<Result<(), Unavailable>>),
}

/// A client's operation in flight, with its index in the history and the revision known before it.
struct Call {
    key: &'static str,
    pending: Pending,
    index: usize,
    floor: i64,
}

#[derive(Default)]
struct Clients {
    history: ClientHistory,
    calls: [Option<Call>; 4],
    written: i64,
    /// The renewal in flight with its time, and the time until which the lease must last.
    renewal: Option<(Receiver<Option<LeaseTtl>>, u64)>,
    promised_ms: u64,
}

impl Clients {
    fn invoke(&mut self, client: usize, world: &mut World) -> Call {
        let (at, key) = (GATEWAYS[client % 2], KEYS[world.random.choose(2) as usize]);
        let (call, pending) = if world.random.choose(2) == 0 {
            self.written += 1;
            let answer = world.propose(at, &put(key, self.written));
            let call = OperationCall::write(history_value(Some(self.written)));
            (call, Pending::Write(answer, self.written))
        } else {
            let (to, answer) = oneshot::channel();
            world.request(at, KvRequest::Barrier(to));
            (OperationCall::read(None), Pending::Read(answer))
        };
        let index = self.history.invoke(client, key, call);
        Call { key, pending, index, floor: self.history.revision }
    }

    /// Records the answer to a call, if it has one. Returns false while it waits.
    fn poll(&mut self, client: usize, call: &mut Call, world: &World) -> Result<bool, String> {
        let store = world.machines[GATEWAYS[client % 2]].shared.store();
        let (done, revision) = match &mut call.pending {
            Pending::Write(answer, written) => match answer.try_recv() {
                Ok(Ok(outcome)) => {
                    outcome.result.map_err(|why| format!("a put is refused: {why}"))?;
                    let (revision, key, value) =
                        (outcome.revision, call.key.into(), Some(*written));
                    self.history
                        .record_write(call.floor, AcknowledgedWrite { revision, key, value })?;
                    (OperationCall::write(history_value(value)), revision)
                }
                other => return Ok(other != Err(TryRecvError::Empty)),
            },
            Pending::Read(answer) => match answer.try_recv() {
                Ok(Ok(())) => {
                    let read = history_value(value(&store, call.key, 0));
                    (OperationCall::read(Some(read)), store.revision())
                }
                other => return Ok(other != Err(TryRecvError::Empty)),
            },
        };
        self.history.complete(call.index, done, (call.floor, revision)).map(|()| true)
    }

    /// Renews the lease, and checks that no process ends it while it is promised.
    fn keep_lease(&mut self, world: &mut World) -> Result<(), String> {
        match self.renewal.as_mut().map(|(answer, asked)| (answer.try_recv(), *asked)) {
            Some((Err(TryRecvError::Empty), _)) => {}
            Some((answer, asked)) => {
                if let Ok(Some(_)) = answer {
                    self.promised_ms = asked + TTL_MS;
                }
                self.renewal = None;
            }
            None if world.now_ms.is_multiple_of(400) => {
                let (to, answer) = oneshot::channel();
                world.request(GATEWAYS[0], KvRequest::Lease(LEASE, true, to));
                self.renewal = Some((answer, world.now_ms));
            }
            None => {}
        }
        // The grant and the put on the lease precede revision 3.
        let stores = world.correct().map(|it| it.shared.store());
        let has_ended = stores.filter(|it| it.revision() > 2).any(|it| it.lease(LEASE).is_none());
        let is_early = has_ended && world.now_ms < self.promised_ms;
        if is_early {
            Err(format!("the lease has ended before {} ms", self.promised_ms))
        } else {
            Ok(())
        }
    }

    fn step(&mut self, world: &mut World) -> Result<(), String> {
        world.step();
        for client in 0..self.calls.len() {
            self.calls[client] = match self.calls[client].take() {
                Some(mut call) => (!self.poll(client, &mut call, world)?).then_some(call),
                None => (world.random.choose(8) == 0).then(|| self.invoke(client, world)),
            };
        }
        self.keep_lease(world)
    }
}

/// Ends the present faults, and begins another.
fn next_fault(world: &mut World) {
    let count = world.machines.len();
    world.machines.iter_mut().for_each(|machine| machine.partition = 0);
    world.start_all();
    world.loss = [0, 0, 2, 10][world.random.choose(4) as usize];
    let one = world.random.choose(count as u32) as usize;
    match world.random.choose(7) {
        0 => (0..count).for_each(|at| world.crash(at)),
        1 => world.crash(one),
        2 => world.machines[one]
            .disk
            .inject(1 + u64::from(world.random.choose(20)), DiskFault::Crash),
        3 => (0..count).for_each(|at| world.machines[at].partition = world.random.choose(2)),
        4 => world.machines[one].partition = 1,
        5 => world.machines[GATEWAYS[1]].partition = 1,
        _ => {}
    }
}

/// Runs one seed. Returns the processes that p0 has convicted, and the parts of snapshots sent.
fn run(strategy: TraitorStrategy, seed: u64) -> Result<(u64, u64), String> {
    let (mut world, mut clients) = (World::new(seed, &[(2, strategy)]), Clients::default());
    let on_lease = Put { key: b"leased".into(), lease: LEASE, ..Put::default() };
    for command in
        [Command::Grant { id: LEASE, ttl: TTL_MS as i64 / 1_000 }, Command::Put(on_lease)]
    {
        let outcome = world.execute(GATEWAYS[0], &command);
        assert!(outcome.is_ok_and(|it| it.result.is_ok()), "{command:?}");
    }
    for _ in 0..FAULTS_MS / 500 {
        next_fault(&mut world);
        (0..100).try_for_each(|_| clients.step(&mut world))?;
    }
    for machine in &mut world.machines {
        machine.partition = 0;
        machine.disk.restart();
    }
    world.loss = 0;
    world.start_all();
    let (goal, end) = (clients.history.changes.len() + 20, world.now_ms + 30_000);
    while clients.history.changes.len() < goal {
        clients.step(&mut world)?;
        (world.now_ms < end).then_some(()).ok_or("the writes do not go on after the faults")?;
    }
    world.run_until("the end of the lease", |it| {
        it.correct().all(|it| it.shared.store().lease(LEASE).is_none())
    });
    world.converge();
    let store = world.machines[0].shared.store();
    let is_lost = |it: &&AcknowledgedWrite| value(&store, &it.key, it.revision) != it.value;
    clients
        .history
        .changes
        .iter()
        .find(is_lost)
        .map_or(Ok(()), |it| Err(format!("{it:?} is lost")))?;
    let verdict = check_linearizability(&clients.history.history(), Limits::NONE).verdict;
    matches!(verdict, Verdict::Holds).then_some(()).ok_or("the history is not linearizable")?;
    for status in world.correct().map(|machine| machine.shared.status()) {
        if status.convicted & !(1 << 2) != 0
            || status.corrupt
            || status.alarmed != 0
            || status.removed
        {
            return Err(format!("a correct process is accused: {status:?}"));
        }
    }
    Ok((world.machines[0].shared.status().convicted, world.parts))
}

#[test]
fn no_traitor_loses_a_write_ends_a_lease_or_stops_the_group() {
    use TraitorStrategy::{ConflictingVotes, Twins, TwoProposals, Worst};
    let seeds = if std::env::var_os("QUORATE_LONG").is_some() { 100 } else { 2 };
    let mut parts = 0;
    for (at, (strategy, name)) in (0..).zip(TraitorStrategy::ALL) {
        for seed in (0..seeds).map(|seed| 100 * seed + at) {
            let ran =
                run(strategy, seed).unwrap_or_else(|why| panic!("{name}, seed {seed}: {why}"));
            match strategy {
                Worst | TwoProposals | ConflictingVotes => {
                    assert_ne!(ran.0, 0, "{name}, seed {seed}")
                }
                Twins => {}
                _ => assert_eq!(ran.0, 0, "{name} signs no conflicting votes, seed {seed}"),
            }
            parts += ran.1;
        }
    }
    assert!(parts > 0, "somebody caught up from a snapshot");
}
