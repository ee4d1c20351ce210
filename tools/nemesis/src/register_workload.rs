//! The register workload: concurrent clients that read, write, delete and compare-and-swap keys.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use quorate_history::OperationCall;
use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg32;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::client::{EtcdNodeClient, RequestFailure, ValueAndModRevision};
use crate::history::{HistoryRecorder, RecordedOp, history_value};
use crate::nemesis::PROBE_KEY;

/// The number of concurrent clients in the register workload.
pub(crate) const CLIENTS: u32 = 5;
/// The request timeout, after which a client moves to another node.
pub(crate) const CLIENT_TIMEOUT: Duration = Duration::from_secs(1);
/// The delay between two operations of a client.
const PAUSE: Duration = Duration::from_millis(4);
/// The same with `--quick`, where several unoptimised clusters share the machine.
const QUICK_PAUSE: Duration = Duration::from_millis(80);
/// The delay after a failed connection.
const RECONNECT_DELAY: Duration = Duration::from_millis(20);
/// Keys that are only read and written, so that even long histories are checked quickly.
pub(crate) const PLAIN_KEYS: &[&str] = &["plain-0", "plain-1", "plain-2"];
/// The keys on which clients perform deletes and compare-and-swaps as well as reads and writes.
pub(crate) const MIXED_KEYS: &[&str] = &["mixed-0", "mixed-1"];

/// The running clients of the register workload.
pub(crate) struct RegisterWorkload {
    pub(crate) history: Arc<HistoryRecorder>,
    stop: Arc<AtomicBool>,
    tasks: JoinSet<()>,
}

impl RegisterWorkload {
    /// Starts the concurrent clients of the register workload against the given nodes.
    pub(crate) fn start(endpoints: &[String], seed: u64, quick: bool) -> Self {
        let pause = if quick { QUICK_PAUSE } else { PAUSE };
        let (history, stop) =
            (Arc::new(HistoryRecorder::default()), Arc::new(AtomicBool::new(false)));
        let mut tasks = JoinSet::new();
        for number in 0..CLIENTS {
            let client = RegisterClient {
                number,
                history: history.clone(),
                rng: Pcg32::seed_from_u64(seed.wrapping_mul(31) ^ u64::from(number)),
                known: HashMap::new(),
                values: 0,
            };
            tasks.spawn(client.work(endpoints.to_vec(), pause, stop.clone()));
        }
        Self { history, stop, tasks }
    }

    /// Stops the clients after their current operations, and returns the history.
    pub(crate) async fn end(mut self) -> Arc<HistoryRecorder> {
        self.stop.store(true, Ordering::Relaxed);
        while self.tasks.join_next().await.is_some() {}
        self.history
    }
}

/// A sequential client, connected to one node at a time.
struct RegisterClient {
    number: u32,
    history: Arc<HistoryRecorder>,
    rng: Pcg32,
    /// The last state that the client saw for each key.
    known: HashMap<&'static str, ValueAndModRevision>,
    values: u64,
}

/// The result of a client operation: the call to record in the history, the store revision in the
/// response, and whether the operation created that revision.
type CallWithRevision = (OperationCall, i64, bool);

impl RegisterClient {
    async fn work(mut self, endpoints: Vec<String>, pause: Duration, stop: Arc<AtomicBool>) {
        let mut at = self.number as usize;
        while !stop.load(Ordering::Relaxed) {
            let endpoint = &endpoints[at % endpoints.len()];
            at += 1;
            let Ok(node) = EtcdNodeClient::connect(endpoint, CLIENT_TIMEOUT).await else {
                sleep(RECONNECT_DELAY).await;
                continue;
            };
            while !stop.load(Ordering::Relaxed) && self.operate(&node).await {
                sleep(pause).await;
            }
        }
    }

    fn one_of(&mut self, keys: &[&'static str]) -> &'static str {
        keys[self.rng.next_u32() as usize % keys.len()]
    }

    /// Performs and records one random operation. Returns false if it failed or timed out.
    async fn operate(&mut self, node: &EtcdNodeClient) -> bool {
        let roll = self.rng.next_u32() % 100;
        let is_plain = self.rng.next_u32().is_multiple_of(2);
        let key = self.one_of(if is_plain { PLAIN_KEYS } else { MIXED_KEYS });
        self.values += 1;
        let value = format!("c{}-{}", self.number, self.values);
        let old = self.known.get(key).cloned().unwrap_or_default();
        let invoked = self.history.now();
        let (intended, result) = match roll {
            0..40 => (OperationCall::read(None), self.read(node, key).await),
            40..70 => (
                OperationCall::write(history_value(Some(&value))),
                self.write(node, key, value).await,
            ),
            _ if is_plain => (
                OperationCall::write(history_value(Some(&value))),
                self.write(node, key, value).await,
            ),
            70..80 => (OperationCall::write(history_value(None)), self.delete(node, key).await),
            _ => {
                let intended = OperationCall::cas(
                    history_value(old.value.as_deref()),
                    history_value(Some(&value)),
                );
                (intended, self.swap(node, key, old, value, roll.is_multiple_of(2)).await)
            }
        };
        let mut op = RecordedOp {
            client: self.number,
            key: key.into(),
            call: intended,
            invoked,
            returned: None,
            revision: 0,
            wrote: false,
            ended: Instant::now(),
        };
        match result {
            Ok((call, revision, wrote)) => {
                let returned = Some(self.history.now());
                (op.call, op.returned) = (call, returned);
                (op.revision, op.wrote) = (revision, wrote);
                self.history.record(op);
                true
            }
            Err(RequestFailure::Refused(_)) => {
                self.history.count_refused();
                false
            }
            Err(RequestFailure::Indeterminate) => {
                self.history.record(op);
                false
            }
        }
    }

    async fn read(
        &mut self,
        node: &EtcdNodeClient,
        key: &'static str,
    ) -> Result<CallWithRevision, RequestFailure> {
        let (state, revision) = node.get(key).await?;
        let call = OperationCall::read(Some(history_value(state.value.as_deref())));
        self.known.insert(key, state);
        Ok((call, revision, false))
    }

    async fn write(
        &mut self,
        node: &EtcdNodeClient,
        key: &'static str,
        value: String,
    ) -> Result<CallWithRevision, RequestFailure> {
        let revision = node.put(key, &value).await?;
        let call = OperationCall::write(history_value(Some(&value)));
        self.known.insert(key, ValueAndModRevision { value: Some(value), modified: revision });
        Ok((call, revision, true))
    }

    async fn delete(
        &mut self,
        node: &EtcdNodeClient,
        key: &'static str,
    ) -> Result<CallWithRevision, RequestFailure> {
        let (was_there, revision) = node.delete(key).await?;
        self.known.insert(key, ValueAndModRevision::default());
        let nothing = history_value(None);
        let call = if was_there {
            OperationCall::write(nothing)
        } else {
            OperationCall::read(Some(nothing))
        };
        Ok((call, revision, was_there))
    }

    async fn swap(
        &mut self,
        node: &EtcdNodeClient,
        key: &'static str,
        old: ValueAndModRevision,
        value: String,
        by_revision: bool,
    ) -> Result<CallWithRevision, RequestFailure> {
        let (other, revision) = node.compare_and_swap(key, &old, &value, by_revision).await?;
        let Some(other) = other else {
            let call = OperationCall::cas(
                history_value(old.value.as_deref()),
                history_value(Some(&value)),
            );
            self.known.insert(key, ValueAndModRevision { value: Some(value), modified: revision });
            return Ok((call, revision, true));
        };
        let call = OperationCall::read(Some(history_value(other.value.as_deref())));
        self.known.insert(key, other);
        Ok((call, revision, false))
    }
}

/// Reads every key through `node`, and records the reads as operations of `client`.
pub(crate) async fn read_all(
    node: &EtcdNodeClient,
    client: u32,
    history: &HistoryRecorder,
) -> Result<(), RequestFailure> {
    for key in PLAIN_KEYS.iter().chain(MIXED_KEYS).chain(&[PROBE_KEY]) {
        let invoked = history.now();
        let (state, revision) = node.get(key).await?;
        history.record(RecordedOp {
            client,
            key: (*key).into(),
            call: OperationCall::read(Some(history_value(state.value.as_deref()))),
            invoked,
            returned: Some(history.now()),
            revision,
            wrote: false,
            ended: Instant::now(),
        });
    }
    Ok(())
}
