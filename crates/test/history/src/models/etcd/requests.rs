//! Requests to etcd and its responses, with numbers in the place of keys, values and leases.

use std::collections::HashMap;
use std::ops::Range;

use rustc_hash::FxBuildHasher;

use crate::history::{Call, Operation};
use crate::value::Value;

/// A value that no answer has.
pub(super) const UNSEEN: u32 = u32::MAX;

/// The keys in a range, and what was asked of them.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Asked {
    pub(super) keys: Range<u32>,
    /// 0: none.
    pub(super) limit: u32,
    pub(super) keys_only: bool,
    /// 0: the present one.
    pub(super) revision: u32,
}

/// The condition that a key has a mod revision, or a version. A missing key has 0 of both.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Condition {
    pub(super) key: u32,
    pub(super) revision: Option<u32>,
    pub(super) version: u32,
}

/// A step of a transaction.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Step {
    Range(Asked),
    /// Lease 0 is none.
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
    Range(Asked),
    Txn { conditions: Vec<Condition>, success: Vec<Step>, failure: Vec<Step> },
    Grant(u32),
    Revoke(u32),
    Compact(u32),
    Defragment,
}

/// A key as a response shows it. Revision and version are 0 if they were not recorded.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Shown {
    pub(super) key: u32,
    pub(super) value: u32,
    pub(super) revision: u32,
    pub(super) version: u32,
}

/// The result of a step.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Found {
    pub(super) shown: Vec<Shown>,
    pub(super) count: u32,
    pub(super) deleted: u32,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Response {
    /// None was seen. If it is known to have taken effect, the revision may be known; else it is 0.
    Unseen {
        revision: u32,
    },
    /// The request was refused: the revision is compacted, or still to come, or something else.
    Compacted,
    Future,
    Refused,
    /// A revision of 0 is not known. Without a transaction, `succeeded` is true.
    Seen {
        revision: u32,
        succeeded: bool,
        results: Vec<Found>,
    },
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Exchange {
    pub(super) request: Request,
    pub(super) response: Response,
}

impl Exchange {
    /// The steps that a transaction took, as its response says, each with its result.
    pub(super) fn taken(&self) -> impl Iterator<Item = (&Step, &Found)> {
        let taken = match (&self.request, &self.response) {
            (Request::Txn { success, failure, .. }, Response::Seen { succeeded, results, .. }) => {
                Some((if *succeeded { success } else { failure }, results))
            }
            _ => None,
        };
        taken.into_iter().flat_map(|(steps, results)| steps.iter().zip(results))
    }

    /// The revision that the store must have for it; 0 if it fits any.
    pub(super) fn revision(&self) -> u32 {
        match (&self.request, &self.response) {
            (Request::Compact(revision), Response::Seen { .. }) => *revision,
            (_, Response::Seen { revision, .. } | Response::Unseen { revision }) => *revision,
            _ => 0,
        }
    }

    /// The revision that a transaction made, if its response says so.
    pub(super) fn made(&self) -> Option<u32> {
        let changes =
            |(step, found): (&Step, &Found)| matches!(step, Step::Put { .. }) || found.deleted > 0;
        let revision = Some(self.revision()).filter(|revision| *revision > 0);
        revision.filter(|_| self.taken().any(changes))
    }

    /// True if it changes nothing wherever it can have had its response.
    pub(super) fn observes(&self) -> bool {
        let is_range = |step: &Step| matches!(step, Step::Range(_));
        match (&self.request, &self.response) {
            (Request::Range(_) | Request::Defragment, _) => true,
            (Request::Txn { .. }, Response::Seen { .. }) => self.taken().all(|(step, found)| {
                is_range(step) || matches!(step, Step::Delete { .. }) && found.deleted == 0
            }),
            (Request::Txn { success, failure, .. }, _) => {
                success.iter().chain(failure).all(is_range)
            }
            _ => false,
        }
    }
}

/// Keys, values and leases by their numbers. Keys are in order. Leases that no put names are
/// lease 0.
#[derive(Default)]
pub(super) struct Names<'o> {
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

/// A number from 0 on. Those that are too large are all the same.
fn number(value: &Value, name: &str) -> u32 {
    let number = get(value, name).and_then(Value::as_int).unwrap_or(0);
    u32::try_from(number.max(0)).unwrap_or(u32::MAX - 1)
}

/// The steps of a request, and what its response shows of keys.
fn steps(call: &Call) -> impl Iterator<Item = &Value> {
    let of = |name| parts(&call.input, name).iter();
    of("success").chain(of("failure"))
}

fn shown(output: &Value) -> impl Iterator<Item = &Value> {
    let results = get(output, "txn").map(|txn| parts(txn, "results")).unwrap_or_default();
    results.iter().chain(get(output, "range")).flat_map(|found| parts(found, "kvs"))
}

impl<'o> Names<'o> {
    pub(super) fn new(operations: impl Iterator<Item = &'o Operation>) -> Self {
        let mut names = Self::default();
        for operation in operations {
            let call = &operation.call;
            let seen = call.output.iter().flat_map(shown);
            for value in steps(call).chain(parts(&call.input, "conditions")).chain(seen) {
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

    /// The request and the response of an operation; none if it is no request to etcd.
    pub(super) fn exchange(&self, operation: &Operation) -> Option<Exchange> {
        let request = self.request(&operation.call.input)?;
        let response = operation.call.output.as_ref();
        let response = response.map_or(Response::Unseen { revision: 0 }, |it| self.response(it));
        Some(Exchange { request, response })
    }

    fn key(&self, value: &Value) -> u32 {
        self.before(text(value, "key"))
    }

    /// The number of keys before this one, which is its own number if it is known.
    fn before(&self, key: &str) -> u32 {
        self.keys.partition_point(|one| *one < key) as u32
    }

    fn lease(&self, value: &Value) -> u32 {
        let lease = get(value, "lease").and_then(Value::as_int);
        lease.and_then(|lease| self.leases.get(&lease)).copied().unwrap_or(0)
    }

    fn value(&self, value: &Value) -> u32 {
        get(value, "value").and_then(|value| self.numbers.get(value)).copied().unwrap_or(UNSEEN)
    }

    fn request(&self, asked: &Value) -> Option<Request> {
        let list = |name| parts(asked, name).iter().map(|step| self.step(step)).collect();
        Some(match text(asked, "type") {
            "range" => Request::Range(self.range(asked)),
            "txn" => Request::Txn {
                conditions: parts(asked, "conditions")
                    .iter()
                    .map(|one| self.condition(one))
                    .collect(),
                success: list("success"),
                failure: list("failure"),
            },
            "lease-grant" => Request::Grant(self.lease(asked)),
            "lease-revoke" => Request::Revoke(self.lease(asked)),
            "compact" => Request::Compact(number(asked, "revision")),
            "defragment" => Request::Defragment,
            _ => return None,
        })
    }

    /// A range without an end is one key; the end `"\0"` is behind all keys.
    fn range(&self, asked: &Value) -> Asked {
        let start = text(asked, "start");
        let from = self.before(start);
        let until = match text(asked, "end") {
            "" => from + u32::from(self.keys.get(from as usize) == Some(&start)),
            "\0" => self.keys.len() as u32,
            end => self.before(end).max(from),
        };
        Asked {
            keys: from..until,
            limit: number(asked, "limit"),
            keys_only: get(asked, "keys-only").is_some(),
            revision: number(asked, "revision"),
        }
    }

    fn condition(&self, condition: &Value) -> Condition {
        let version = number(condition, "version");
        let revision = (version == 0).then(|| number(condition, "mod-revision"));
        Condition { key: self.key(condition), revision, version }
    }

    fn step(&self, step: &Value) -> Step {
        let key = self.key(step);
        match text(step, "type") {
            "put" => Step::Put { key, value: self.value(step), lease: self.lease(step) },
            "range" => Step::Range(self.range(step)),
            _ => Step::Delete { key },
        }
    }

    fn response(&self, given: &Value) -> Response {
        let revision = number(given, "revision");
        if get(given, "persisted").is_some() {
            return Response::Unseen { revision };
        }
        if get(given, "client-error").is_some() {
            return match text(given, "client-error") {
                error if error.contains("compacted") => Response::Compacted,
                error if error.contains("future revision") => Response::Future,
                _ => Response::Refused,
            };
        }
        let found = |found: &Value| Found {
            shown: parts(found, "kvs").iter().map(|one| self.shown(one)).collect(),
            count: number(found, "count"),
            deleted: number(found, "deleted"),
        };
        let txn = get(given, "txn");
        let results = match txn {
            Some(txn) => parts(txn, "results").iter().map(found).collect(),
            None => get(given, "range").map(found).into_iter().collect(),
        };
        let succeeded = txn.is_none_or(|txn| get(txn, "succeeded") != Some(&Value::Bool(false)));
        Response::Seen { revision, succeeded, results }
    }

    fn shown(&self, one: &Value) -> Shown {
        let (revision, version) = (number(one, "mod-revision"), number(one, "version"));
        Shown { key: self.key(one), value: self.value(one), revision, version }
    }
}
