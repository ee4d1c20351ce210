//! Verifies an isolation anomaly by confirming each edge of its dependency cycle, or else by trying
//! every commit order of its transactions.

use super::exhaustive::{CommitOrderSearchOutcome, try_every_order};
use crate::limits::Limits;
use crate::transactions::{
    Anomaly, DependencyKind, InternedMicroOp, Isolation, NONE, Precedence, TransactionOutcome,
    Transactions,
};

/// The maximum number of commit orders and prefixes tried when verifying an anomaly by brute force.
/// It suffices for every order of eight transactions, and usually for more. Under read atomic and
/// causal consistency, each version tried for a read also counts.
const MAX_ORDERS: u64 = 400_000;

/// Verifies an anomaly against the subhistory of its transactions. Returns false if that would take
/// too long, and an error if the anomaly is not real.
pub(crate) fn verify_anomaly(
    subhistory: &Transactions,
    anomaly: &Anomaly,
    initial: &[u32],
) -> Result<bool, String> {
    let (level, edges) = (anomaly.violated_level, &anomaly.edges);
    if edges.is_empty() || edges.iter().any(|edge| edge.is_assumed) {
        return match try_every_order(
            subhistory,
            level,
            initial,
            Limits { configurations: MAX_ORDERS, ..Limits::NONE },
        ) {
            CommitOrderSearchOutcome::Found(_) => {
                Err("the transactions have an order that satisfies the level".into())
            }
            CommitOrderSearchOutcome::None => Ok(true),
            CommitOrderSearchOutcome::Stopped => Ok(false),
        };
    }
    let verifier = DependencyEdgeVerifier { subhistory, anomaly, initial };
    for (at, edge) in edges.iter().enumerate() {
        let [from, to] = [edge.from, edge.to].map(|at| anomaly.transactions[at]);
        let key =
            (0..subhistory.keys.len() as u32).find(|key| Some(subhistory.key(*key)) == edge.key);
        let is_joined = edge.to == edges[(at + 1) % edges.len()].from;
        if !is_joined
            || from == to
            || !verifier.proves_edge(edge.dependency, from, to, key.unwrap_or(NONE))
        {
            return Err(format!("the history does not show that {}", edge.explanation));
        }
    }
    let kinds: Vec<DependencyKind> = edges.iter().map(|edge| edge.dependency).collect();
    match is_forbidden(level.isolation, &kinds) {
        true => Ok(true),
        false => Err(format!("the cycle is allowed by {}", level.name())),
    }
}

/// Returns whether `isolation` forbids a cycle with these kinds of edges (Adya 1999; Cerone and
/// Gotsman, JACM 2018).
fn is_forbidden(isolation: Isolation, kinds: &[DependencyKind]) -> bool {
    use DependencyKind::{Rw, Ww};
    let count = |kind| kinds.iter().filter(|one| **one == kind).count();
    let has = |pair: [DependencyKind; 2]| {
        (0..kinds.len()).any(|at| [kinds[at], kinds[(at + 1) % kinds.len()]] == pair)
    };
    match isolation {
        Isolation::ReadUncommitted => count(Ww) == kinds.len(),
        _ if count(Rw) == 0 => true,
        Isolation::ReadCommitted => false,
        Isolation::ReadAtomic => (count(Rw), count(Ww), kinds.len()) == (1, 0, 2),
        Isolation::Causal => (count(Rw), count(Ww)) == (1, 0),
        Isolation::Prefix => !has([Rw, Rw]) && !has([Ww, Rw]),
        Isolation::Snapshot => !has([Rw, Rw]),
        Isolation::Serializable => true,
    }
}

struct DependencyEdgeVerifier<'a> {
    subhistory: &'a Transactions,
    anomaly: &'a Anomaly,
    initial: &'a [u32],
}

impl DependencyEdgeVerifier<'_> {
    fn allows_dirty_reads(&self) -> bool {
        self.anomaly.violated_level.isolation == Isolation::ReadUncommitted
    }

    /// Returns the values written to `key` by transaction `at` that other transactions may observe.
    fn writes(&self, at: u32, key: u32) -> Vec<u32> {
        let is_seen =
            self.allows_dirty_reads() || self.subhistory.outcome(at) != TransactionOutcome::Aborted;
        let mut written =
            self.subhistory.accesses_of(at).iter().filter_map(|access| match *access {
                InternedMicroOp::Write { key: on, value } if on == key && is_seen => Some(value),
                _ => None,
            });
        if self.subhistory.has_lists() {
            written.collect()
        } else {
            written.next_back().into_iter().collect()
        }
    }

    /// Returns the results of the reads of `key` by transaction `at`. Register reads after its own
    /// write are excluded.
    fn reads(&self, at: u32, key: u32) -> Vec<&[u32]> {
        let steps = self.subhistory.accesses_of(at).iter().filter(|access| access.key() == key);
        let steps = steps.take_while(|access| self.subhistory.has_lists() || !access.is_write());
        let reads = steps.filter(|access| {
            matches!(access, InternedMicroOp::Read { .. } | InternedMicroOp::ListRead { .. })
        });
        reads.map(|access| self.subhistory.read_result(access)).collect()
    }

    /// Returns the source of a value that `reader` observed, if it is unique: a transaction, or
    /// [`NONE`] for the initial value.
    fn unique_source(&self, reader: u32, key: u32, value: u32) -> Option<u32> {
        let is_initial = !self.subhistory.has_lists() && self.initial[key as usize] == value;
        let writers =
            self.subhistory.indices().filter(|at| self.subhistory.has_lists() || *at != reader);
        let mut origins = writers
            .filter(|at| self.writes(*at, key).contains(&value))
            .chain(is_initial.then_some(NONE));
        origins.next().filter(|_| origins.next().is_none())
    }

    fn has_read_from(&self, reader: u32, writer: u32, key: u32) -> bool {
        self.reads(reader, key)
            .concat()
            .iter()
            .any(|value| self.unique_source(reader, key, *value) == Some(writer))
    }

    fn took_effect(&self, at: u32) -> bool {
        let is_read =
            |key| self.subhistory.indices().any(|reader| self.has_read_from(reader, at, key));
        self.subhistory.is_committed(at)
            || !self.allows_dirty_reads() && (0..self.subhistory.keys.len() as u32).any(is_read)
    }

    /// Returns whether the history proves the dependency from `from` to `to`, whatever the commit
    /// order.
    fn proves_edge(&self, dependency: DependencyKind, from: u32, to: u32, key: u32) -> bool {
        let (subhistory, precedence) = (self.subhistory, self.anomaly.violated_level.precedence);
        let (one, other) = (&subhistory.records[from as usize], &subhistory.records[to as usize]);
        let is_session = one.process == other.process && one.process != NONE;
        let lacks = |list: &[u32]| self.writes(to, key).iter().any(|value| !list.contains(value));
        let is_proved = match dependency {
            DependencyKind::Realtime => {
                precedence == Precedence::RealTime && one.returned < other.invoked
            }
            DependencyKind::Process => {
                precedence >= Precedence::Session && is_session && one.returned < other.invoked
            }
            _ if key == NONE => false,
            DependencyKind::Wr => self.has_read_from(to, from, key),
            DependencyKind::Ww => {
                subhistory.has_lists()
                    && subhistory.indices().any(|reader| {
                        self.reads(reader, key).iter().any(|list| {
                            let first = list.iter().position(|value| {
                                self.unique_source(reader, key, *value) == Some(from)
                            });
                            first.is_some_and(|first| lacks(&list[..first]))
                        })
                    })
            }
            DependencyKind::Rw if subhistory.has_lists() => {
                self.reads(from, key).into_iter().any(lacks)
            }
            DependencyKind::Rw => {
                !self.writes(to, key).is_empty() && self.has_read_from(from, NONE, key)
            }
        };
        is_proved && self.took_effect(from) && self.took_effect(to)
    }
}
