//! Simulated clients, each of which reads and writes sequentially through one member.

use quorate_etcd_api::{ProposalOutcome, Unavailable};
use quorate_history::OperationCall;
use quorate_kernel::Process;
use quorate_mvcc::{
    Command, CommandResult, Compare, CompareOp, Delete, KeyRange, KeyValue, Put, Range, Store, Txn,
    TxnOperation,
};
use quorate_server::KvRequest;
use tokio::sync::oneshot::error::TryRecvError;
use tokio::sync::oneshot::{Receiver, channel};

use super::Simulated;
use super::client_history::{AcknowledgedWrite, history_value};
use super::event_loop::{ClusterSimulation, MS, SimEvent};
use super::sim_member::MemberInput;

/// The number of distinct keys that the simulated clients read and write.
pub(crate) const KEYS: u8 = 4;

/// An operation that a client performs on a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum ClientOp {
    Put,
    /// A compare-and-swap that expects this value.
    Swap(Option<i64>),
    Delete,
    Read,
}

/// The reply that a client is waiting for.
enum AwaitedKvReply {
    Outcome(Receiver<Result<ProposalOutcome, Unavailable>>),
    Barrier(Receiver<Result<(), Unavailable>>),
    /// The client's read barrier has completed, and it is about to read its member's local store.
    LocalRead,
}

/// A client's operation in flight.
struct PendingOp {
    at: usize,
    key: u8,
    value: i64,
    op: ClientOp,
    /// The highest revision returned to any client before this operation was invoked; its response
    /// must not have a lower one.
    floor: i64,
    awaiting: AwaitedKvReply,
    until: u64,
}

/// A sequential client attached to one member.
pub(crate) struct SimulatedKvClient {
    home: Process,
    pending: Option<PendingOp>,
    invoked: i64,
    /// The last value that the client saw for each key.
    known: [Option<i64>; KEYS as usize],
    /// The keys that the client must still read in the final phase, after the faults have stopped.
    left: Vec<u8>,
}

impl SimulatedKvClient {
    pub(crate) fn new(home: Process) -> Self {
        Self { home, pending: None, invoked: 0, known: [None; KEYS as usize], left: Vec::new() }
    }
}

pub(crate) fn name(key: u8) -> String {
    format!("k{key}")
}

pub(crate) fn value_of(found: Option<&KeyValue>) -> Option<i64> {
    let bytes = found?.value.first_chunk::<8>()?;
    Some(i64::from_le_bytes(*bytes))
}

/// Reads a key's value and the store's revision.
fn read_key(store: &Store, key: u8) -> Result<(Option<i64>, i64), String> {
    let range = Range { key_range: KeyRange::one(name(key).as_bytes()), ..Range::default() };
    let found = store.range(&range).map_err(|error| error.to_string())?;
    Ok((value_of(found.found.first()), found.revision))
}

/// Encodes the unique number that a client writes as a value, with padding of varying length.
fn bytes(value: i64) -> Vec<u8> {
    let mut bytes = value.to_le_bytes().to_vec();
    bytes.resize(8 + (value as usize).wrapping_mul(0x9e37) % 400, 0);
    bytes
}

/// Builds the store command for a client's operation; `None` for a read, which bypasses the log.
fn command(key: u8, op: ClientOp, value: i64) -> Option<Command> {
    let key = name(key).into_bytes();
    let wanted = KeyRange::one(&key);
    let put = Put { key, value: bytes(value).into(), previous: value % 2 == 0, ..Put::default() };
    Some(match op {
        ClientOp::Put => Command::Put(put),
        ClientOp::Delete => Command::Delete(Delete { key_range: wanted, previous: true }),
        ClientOp::Swap(found) => {
            let compare = match found {
                None => Compare::Version(wanted.clone(), CompareOp::Equal, 0),
                Some(found) => Compare::Value(wanted.clone(), CompareOp::Equal, bytes(found)),
            };
            let range = Range { key_range: wanted, ..Range::default() };
            let (success, failure) =
                (vec![TxnOperation::Put(put)], vec![TxnOperation::Range(range)]);
            Command::Txn(Txn { compare: vec![compare], success, failure })
        }
        ClientOp::Read => return None,
    })
}

impl<L: Simulated> ClusterSimulation<L> {
    /// Wakes a client, which times out its pending operation if due and invokes the next.
    pub(crate) fn client(&mut self, number: usize) -> Result<(), String> {
        let client = &mut self.clients[number];
        if let Some(pending) = &client.pending {
            if pending.until > self.now {
                return Ok(());
            }
            client.pending = None;
            self.tally.unknown += 1;
        }
        let pause = if self.after_gst { MS } else { self.random_below(20 * MS) + MS / 2 };
        let home = self.clients[number].home;
        if self.members[home.index()].refused {
            return Ok(());
        }
        if self.members[home.index()].node.is_none() {
            self.schedule(pause, SimEvent::Client(number));
            return Ok(());
        }
        let Some((key, op)) = self.next_op(number) else { return Ok(()) };
        let value = (number as i64 + 1) * 10_000 + self.clients[number].invoked;
        self.clients[number].invoked += 1;
        let call = match op {
            ClientOp::Put => OperationCall::write(history_value(Some(value))),
            ClientOp::Swap(found) => {
                OperationCall::cas(history_value(found), history_value(Some(value)))
            }
            ClientOp::Delete => OperationCall::write(history_value(None)),
            ClientOp::Read => OperationCall::read(None),
        };
        if matches!(op, ClientOp::Put | ClientOp::Swap(_)) {
            self.history.values.insert(value);
        }
        let at = self.history.invoke(number, &name(key), call);
        let until = self.now + self.client_timeout + self.random_below(self.client_timeout);
        self.history.times.insert(value, self.now..until);
        let (awaiting, request) = match command(key, op, value) {
            None => {
                let (to, awaiting) = channel();
                (AwaitedKvReply::Barrier(awaiting), KvRequest::Barrier(to))
            }
            Some(command) => {
                let (to, awaiting) = channel();
                (AwaitedKvReply::Outcome(awaiting), KvRequest::Propose(command.encode(), until, to))
            }
        };
        let floor = self.history.revision;
        self.clients[number].pending =
            Some(PendingOp { at, key, value, op, floor, awaiting, until });
        self.schedule(until - self.now, SimEvent::Client(number));
        self.post(home, MemberInput::Request(request));
        Ok(())
    }

    /// Chooses a client's next operation: a random one, or after GST a read of each key.
    fn next_op(&mut self, number: usize) -> Option<(u8, ClientOp)> {
        if self.after_gst && self.history.changes.len() >= self.writes_min {
            return self.clients[number].left.last().map(|key| (*key, ClientOp::Read));
        }
        let key = self.random_below(u64::from(KEYS)) as u8;
        let known = self.clients[number].known[usize::from(key)];
        Some(match self.random_below(20) {
            0..7 => (key, ClientOp::Put),
            7..12 => (key, ClientOp::Swap(known)),
            12..14 => (key, ClientOp::Delete),
            _ => (key, ClientOp::Read),
        })
    }

    /// Checks that member `p` has not replied to a client before syncing the steps that the reply
    /// depends on.
    pub(crate) fn check_no_early_reply(&self, p: Process) -> Result<(), String> {
        let here = self.clients.iter().filter(|client| client.home == p);
        let early = here.filter_map(|client| client.pending.as_ref()).any(|pending| match &pending
            .awaiting
        {
            AwaitedKvReply::Outcome(from) => !from.is_empty() && !from.is_terminated(),
            AwaitedKvReply::Barrier(from) => !from.is_empty() && !from.is_terminated(),
            AwaitedKvReply::LocalRead => false,
        });
        if early { Err(format!("{p} answers before its steps are on the disk")) } else { Ok(()) }
    }

    /// Collects the replies of `p` to its clients.
    pub(crate) fn poll(&mut self, p: Process) -> Result<(), String> {
        for number in 0..self.clients.len() {
            let client = &mut self.clients[number];
            let Some(pending) = client.pending.as_mut().filter(|_| client.home == p) else {
                continue;
            };
            let answer = match &mut pending.awaiting {
                AwaitedKvReply::LocalRead => continue,
                AwaitedKvReply::Barrier(from) => from.try_recv().map(|done| done.map(|()| None)),
                AwaitedKvReply::Outcome(from) => from.try_recv().map(|outcome| outcome.map(Some)),
            };
            match answer {
                Err(TryRecvError::Empty) => {}
                Ok(Ok(None)) => {
                    pending.awaiting = AwaitedKvReply::LocalRead;
                    let (incarnation, later) =
                        (self.members[p.index()].incarnation, self.random_below(2 * MS));
                    self.schedule(later, SimEvent::LocalRead(number, incarnation));
                }
                Ok(Ok(Some(outcome))) => self.on_outcome(number, &outcome)?,
                Err(TryRecvError::Closed)
                | Ok(Err(Unavailable::TimedOut | Unavailable::LeaderFailed)) => {
                    self.outcome_unknown(number)
                }
                Ok(Err(other)) => return Err(format!("{p} refuses: {other}")),
            }
        }
        Ok(())
    }

    /// Abandons a client's pending operation, whose outcome stays unknown, and schedules its next
    /// one.
    fn outcome_unknown(&mut self, number: usize) {
        self.clients[number].pending = None;
        self.tally.unknown += 1;
        self.schedule(MS, SimEvent::Client(number));
    }

    /// Abandons the pending operations of all clients of a stopped member.
    pub(crate) fn disconnect_clients(&mut self, p: Process) {
        for number in 0..self.clients.len() {
            if self.clients[number].home == p && self.clients[number].pending.is_some() {
                self.outcome_unknown(number);
            }
        }
    }

    /// Completes a client's read from its member's local store, at an arbitrary time after the read
    /// barrier has completed.
    pub(crate) fn finish_read(&mut self, number: usize, incarnation: u64) -> Result<(), String> {
        let member = &self.members[self.clients[number].home.index()];
        let awaiting =
            |pending: &mut PendingOp| matches!(pending.awaiting, AwaitedKvReply::LocalRead);
        if member.incarnation != incarnation {
            return Ok(());
        }
        let Some(pending) = self.clients[number].pending.take_if(awaiting) else { return Ok(()) };
        let (value, revision) = read_key(&member.shared.store(), pending.key)?;
        self.tally.reads += 1;
        let call = OperationCall::read(Some(history_value(value)));
        self.history.complete(pending.at, call, (pending.floor, revision))?;
        if self.after_gst && self.history.changes.len() >= self.writes_min {
            self.clients[number].left.retain(|key| *key != pending.key);
        }
        self.remember(number, pending.key, value);
        Ok(())
    }

    fn remember(&mut self, number: usize, key: u8, value: Option<i64>) {
        self.clients[number].known[usize::from(key)] = value;
        let pause = if self.after_gst { MS } else { self.random_below(15 * MS) };
        self.schedule(pause, SimEvent::Client(number));
    }

    /// Records the outcome of a client's command in the history.
    fn on_outcome(&mut self, number: usize, outcome: &ProposalOutcome) -> Result<(), String> {
        let Some(pending) = self.clients[number].pending.take() else { return Ok(()) };
        let PendingOp { at, key, value, op, floor, .. } = pending;
        let done = outcome.result.as_ref().map_err(|error| format!("{op:?} fails: {error}"))?;
        let (written, removed) = (history_value(Some(value)), history_value(None));
        let (call, now, changes) = match (op, done) {
            (ClientOp::Put, CommandResult::Put(done)) => {
                let before = history_value(value_of(done.previous.as_ref()));
                let call = match value % 2 {
                    0 => OperationCall::cas(before, written),
                    _ => OperationCall::write(written),
                };
                (call, Some(value), true)
            }
            (ClientOp::Swap(found), CommandResult::Txn(done)) if done.succeeded => {
                (OperationCall::cas(history_value(found), written), Some(value), true)
            }
            (ClientOp::Swap(found), CommandResult::Txn(done)) => {
                let Some(CommandResult::Range(read)) = done.results.first() else {
                    return Err(format!("{op:?} answers {done:?}"));
                };
                let there = value_of(read.found.first());
                if there == found {
                    return Err(format!("{op:?} did not find {there:?}, which is there"));
                }
                (OperationCall::read(Some(history_value(there))), there, false)
            }
            (ClientOp::Delete, CommandResult::Delete(done)) => match done.previous.first() {
                None => (OperationCall::read(Some(removed)), None, false),
                before => {
                    (OperationCall::cas(history_value(value_of(before)), removed), None, true)
                }
            },
            (op, done) => return Err(format!("{op:?} answers {done:?}")),
        };
        self.tally.acknowledged += 1;
        let revision = outcome.revision;
        self.history.complete(at, call, (floor, revision))?;
        if changes {
            let change = AcknowledgedWrite { revision, key: name(key), value: now };
            self.history.record_write(floor, change)?;
        }
        self.remember(number, key, now);
        Ok(())
    }

    /// Makes each client read every key once more after the faults have stopped, and then finish.
    pub(crate) fn start_final_reads(&mut self) {
        for number in 0..self.clients.len() {
            self.clients[number].left = (0..KEYS).collect();
            self.schedule(MS, SimEvent::Client(number));
        }
    }

    /// Returns whether the clients of all members still in the cluster have finished their final
    /// reads.
    pub(crate) fn have_all_read(&self) -> bool {
        let lasting = self.remaining();
        self.clients.iter().all(|one| one.left.is_empty() || !lasting.contains(&one.home))
    }
}
