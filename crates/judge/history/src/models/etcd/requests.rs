//! etcd requests and responses, with keys, values and leases interned as integers.

use std::collections::HashMap;
use std::ops::Range;

use rustc_hash::FxBuildHasher;

use crate::history::{Operation, OperationCall};
use crate::value::Value;

/// The interned id that stands for any written value that no etcd response contains.
pub(super) const UNOBSERVED: u32 = u32::MAX;

/// The key range and the options of an etcd range request.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct RangeRequest {
    pub(super) keys: Range<u32>,
    /// The maximum number of keys to return, or 0 for no limit.
    pub(super) limit: u32,
    pub(super) keys_only: bool,
    /// The revision to read at, or 0 for the current one.
    pub(super) revision: u32,
}

/// A transaction's comparison of a key's mod revision or, if `revision` is `None`, of its version.
/// Both are 0 for a missing key.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct TxnCondition {
    pub(super) key: u32,
    pub(super) revision: Option<u32>,
    pub(super) version: u32,
}

/// An operation within an etcd transaction.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum TxnOp {
    Range(RangeRequest),
    /// Writes a key. A `lease` of 0 means no lease.
    Put {
        key: u32,
        value: u32,
        lease: u32,
    },
    Delete {
        key: u32,
    },
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Request {
    Range(RangeRequest),
    Txn { conditions: Vec<TxnCondition>, success: Vec<TxnOp>, failure: Vec<TxnOp> },
    Grant(u32),
    Revoke(u32),
    Compact(u32),
    Defragment,
}

/// A key-value pair in an etcd response. The revision and the version are 0 if they were not
/// recorded.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct KeyValue {
    pub(super) key: u32,
    pub(super) value: u32,
    pub(super) revision: u32,
    pub(super) version: u32,
}

/// The result of one range, put or delete operation.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct OpResult {
    pub(super) kvs: Vec<KeyValue>,
    pub(super) count: u32,
    pub(super) deleted: u32,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Response {
    /// The etcd request got no response. `revision` is the revision that it is known to have
    /// created, or else 0.
    Missing {
        revision: u32,
    },
    /// The request was rejected because its revision is compacted. The next variants are for a
    /// future revision and for any other error.
    Compacted,
    FutureRevision,
    Refused,
    /// A successful response. A `revision` of 0 is unknown. `succeeded` is true unless a
    /// transaction's comparison failed.
    Received {
        revision: u32,
        succeeded: bool,
        results: Vec<OpResult>,
    },
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct RequestResponse {
    pub(super) request: Request,
    pub(super) response: Response,
}

impl RequestResponse {
    /// Returns the operations of the transaction branch that ran, each with its result.
    pub(super) fn executed_ops(&self) -> impl Iterator<Item = (&TxnOp, &OpResult)> {
        let executed_ops = match (&self.request, &self.response) {
            (
                Request::Txn { success, failure, .. },
                Response::Received { succeeded, results, .. },
            ) => Some((if *succeeded { success } else { failure }, results)),
            _ => None,
        };
        executed_ops.into_iter().flat_map(|(steps, results)| steps.iter().zip(results))
    }

    /// Returns the revision that the store must have reached for this response, or 0 if there is no
    /// constraint.
    pub(super) fn revision(&self) -> u32 {
        match (&self.request, &self.response) {
            (Request::Compact(revision), Response::Received { .. }) => *revision,
            (_, Response::Received { revision, .. } | Response::Missing { revision }) => *revision,
            _ => 0,
        }
    }

    /// Returns the revision that a transaction created, if its response shows that it changed a
    /// key.
    pub(super) fn created_revision(&self) -> Option<u32> {
        let changes = |(step, found): (&TxnOp, &OpResult)| {
            matches!(step, TxnOp::Put { .. }) || found.deleted > 0
        };
        let revision = Some(self.revision()).filter(|revision| *revision > 0);
        revision.filter(|_| self.executed_ops().any(changes))
    }

    /// Returns whether the request changes nothing in any state where its response is legal.
    pub(super) fn is_read_only(&self) -> bool {
        let is_range = |step: &TxnOp| matches!(step, TxnOp::Range(_));
        match (&self.request, &self.response) {
            (Request::Range(_) | Request::Defragment, _) => true,
            (Request::Txn { .. }, Response::Received { .. }) => {
                self.executed_ops().all(|(step, found)| {
                    is_range(step) || matches!(step, TxnOp::Delete { .. }) && found.deleted == 0
                })
            }
            (Request::Txn { success, failure, .. }, _) => {
                success.iter().chain(failure).all(is_range)
            }
            _ => false,
        }
    }
}

/// Maps keys, values and leases to integers. Keys are numbered in sorted order. A lease that no put
/// uses maps to 0.
#[derive(Default)]
pub(super) struct EtcdInterner<'o> {
    pub(super) keys: Vec<&'o str>,
    pub(super) values: Vec<&'o Value>,
    numbers: HashMap<&'o Value, u32, FxBuildHasher>,
    leases: HashMap<i64, u32, FxBuildHasher>,
}

fn get<'v>(value: &'v Value, name: &str) -> Option<&'v Value> {
    let Value::Map(pairs) = value else { return None };
    pairs.iter().find(|(key, _)| key.as_name() == Some(name)).map(|(_, value)| value)
}

fn parts<'v>(value: &'v Value, name: &str) -> &'v [Value] {
    get(value, name).and_then(Value::as_list).unwrap_or_default()
}

fn text<'v>(value: &'v Value, name: &str) -> &'v str {
    get(value, name).and_then(Value::as_name).unwrap_or_default()
}

/// Returns the field `name` as a non-negative integer, or 0 if it is missing or negative. Values
/// that overflow `u32` all map to one number.
fn number(value: &Value, name: &str) -> u32 {
    let number = get(value, name).and_then(Value::as_int).unwrap_or(0);
    u32::try_from(number.max(0)).unwrap_or(u32::MAX - 1)
}

/// Returns the operations in both branches of a transaction request.
fn steps(call: &OperationCall) -> impl Iterator<Item = &Value> {
    let of = |name| parts(&call.input, name).iter();
    of("success").chain(of("failure"))
}

fn returned_key_values(output: &Value) -> impl Iterator<Item = &Value> {
    let results = get(output, "txn").map(|txn| parts(txn, "results")).unwrap_or_default();
    results.iter().chain(get(output, "range")).flat_map(|found| parts(found, "kvs"))
}

impl<'o> EtcdInterner<'o> {
    pub(super) fn new(operations: impl Iterator<Item = &'o Operation>) -> Self {
        let mut names = Self::default();
        for operation in operations {
            let call = &operation.call;
            let observed = call.output.iter().flat_map(returned_key_values);
            for value in steps(call).chain(parts(&call.input, "conditions")).chain(observed) {
                if text(value, "type") != "range" {
                    names.keys.push(text(value, "key"));
                }
                if let Some(value) = get(value, "value") {
                    let fresh = names.values.len() as u32;
                    if *names.numbers.entry(value).or_insert(fresh) == fresh {
                        names.values.push(value);
                    }
                }
                if let Some(lease) = get(value, "lease").and_then(Value::as_int) {
                    let fresh = names.leases.len() as u32 + 1;
                    names.leases.entry(lease).or_insert(fresh);
                }
            }
        }
        names.keys.sort_unstable();
        names.keys.dedup();
        names
    }

    /// Interns the request and the response of an operation. Returns `None` if it is not an etcd
    /// request.
    pub(super) fn exchange(&self, operation: &Operation) -> Option<RequestResponse> {
        let request = self.request(&operation.call.input)?;
        let response = operation.call.output.as_ref();
        let response = response.map_or(Response::Missing { revision: 0 }, |it| self.response(it));
        Some(RequestResponse { request, response })
    }

    fn key(&self, value: &Value) -> u32 {
        self.rank(text(value, "key"))
    }

    /// Returns the number of known keys that sort before `key`, which is its index if it is known.
    fn rank(&self, key: &str) -> u32 {
        self.keys.partition_point(|one| *one < key) as u32
    }

    fn lease(&self, value: &Value) -> u32 {
        let lease = get(value, "lease").and_then(Value::as_int);
        lease.and_then(|lease| self.leases.get(&lease)).copied().unwrap_or(0)
    }

    fn value(&self, value: &Value) -> u32 {
        get(value, "value").and_then(|value| self.numbers.get(value)).copied().unwrap_or(UNOBSERVED)
    }

    fn request(&self, request: &Value) -> Option<Request> {
        let list = |name| parts(request, name).iter().map(|step| self.step(step)).collect();
        Some(match text(request, "type") {
            "range" => Request::Range(self.range(request)),
            "txn" => Request::Txn {
                conditions: parts(request, "conditions")
                    .iter()
                    .map(|one| self.condition(one))
                    .collect(),
                success: list("success"),
                failure: list("failure"),
            },
            "lease-grant" => Request::Grant(self.lease(request)),
            "lease-revoke" => Request::Revoke(self.lease(request)),
            "compact" => Request::Compact(number(request, "revision")),
            "defragment" => Request::Defragment,
            _ => return None,
        })
    }

    /// Interns a range request. An empty end selects one key; the end `"\0"` selects all keys from
    /// the start on.
    fn range(&self, request: &Value) -> RangeRequest {
        let start = text(request, "start");
        let from = self.rank(start);
        let until = match text(request, "end") {
            "" => from + u32::from(self.keys.get(from as usize) == Some(&start)),
            "\0" => self.keys.len() as u32,
            end => self.rank(end).max(from),
        };
        RangeRequest {
            keys: from..until,
            limit: number(request, "limit"),
            keys_only: get(request, "keys-only").is_some(),
            revision: number(request, "revision"),
        }
    }

    fn condition(&self, condition: &Value) -> TxnCondition {
        let version = number(condition, "version");
        let revision = (version == 0).then(|| number(condition, "mod-revision"));
        TxnCondition { key: self.key(condition), revision, version }
    }

    fn step(&self, step: &Value) -> TxnOp {
        let key = self.key(step);
        match text(step, "type") {
            "put" => TxnOp::Put { key, value: self.value(step), lease: self.lease(step) },
            "range" => TxnOp::Range(self.range(step)),
            _ => TxnOp::Delete { key },
        }
    }

    fn response(&self, output: &Value) -> Response {
        let revision = number(output, "revision");
        if get(output, "persisted").is_some() {
            return Response::Missing { revision };
        }
        if get(output, "client-error").is_some() {
            return match text(output, "client-error") {
                error if error.contains("compacted") => Response::Compacted,
                error if error.contains("future revision") => Response::FutureRevision,
                _ => Response::Refused,
            };
        }
        let found = |found: &Value| OpResult {
            kvs: parts(found, "kvs").iter().map(|one| self.key_value(one)).collect(),
            count: number(found, "count"),
            deleted: number(found, "deleted"),
        };
        let txn = get(output, "txn");
        let results = match txn {
            Some(txn) => parts(txn, "results").iter().map(found).collect(),
            None => get(output, "range").map(found).into_iter().collect(),
        };
        let succeeded = txn.is_none_or(|txn| get(txn, "succeeded") != Some(&Value::Bool(false)));
        Response::Received { revision, succeeded, results }
    }

    fn key_value(&self, one: &Value) -> KeyValue {
        let (revision, version) = (number(one, "mod-revision"), number(one, "version"));
        KeyValue { key: self.key(one), value: self.value(one), revision, version }
    }
}
