//! Checks an anomaly of transactions: each edge of its cycle, or else every order of its set.

use super::exhaustive::{Exhausted, every_order};
use crate::search::Limits;
use crate::transactions::{
    Access, Anomaly, Dependency, Isolation, NONE, Outcome, Precedence, Transactions,
};

/// The most orders and prefixes that are tried: all of eight transactions, and mostly more.
const ORDERS_MAX: u64 = 400_000;

/// Checks an anomaly against the history of its transactions alone. False if that takes too long.
pub(crate) fn anomaly(
    few: &Transactions,
    anomaly: &Anomaly,
    initial: &[u32],
) -> Result<bool, String> {
    let (level, edges) = (anomaly.breaks, &anomaly.edges);
    if edges.is_empty() || edges.iter().any(|edge| edge.is_assumed) {
        return match every_order(
            few,
            level,
            initial,
            Limits { configurations: ORDERS_MAX, ..Limits::NONE },
        ) {
            Exhausted::Found(_) => {
                Err("the transactions have an order that keeps the level".into())
            }
            Exhausted::None => Ok(true),
            Exhausted::Stopped => Ok(false),
        };
    }
    let evidence = Evidence { few, anomaly, initial };
    for (at, edge) in edges.iter().enumerate() {
        let [from, to] = [edge.from, edge.to].map(|at| anomaly.transactions[at]);
        let key = (0..few.keys.len() as u32).find(|key| Some(few.key(*key)) == edge.key);
        let is_joined = edge.to == edges[(at + 1) % edges.len()].from;
        if !is_joined
            || from == to
            || !evidence.shows(edge.dependency, from, to, key.unwrap_or(NONE))
        {
            return Err(format!("the history does not show that {}", edge.because));
        }
    }
    let kinds: Vec<Dependency> = edges.iter().map(|edge| edge.dependency).collect();
    match is_forbidden(level.isolation, &kinds) {
        true => Ok(true),
        false => Err(format!("the cycle is allowed by {}", level.name())),
    }
}

/// True if a level forbids a cycle with these edges (Adya 1999; Cerone and Gotsman, JACM 2018).
fn is_forbidden(isolation: Isolation, kinds: &[Dependency]) -> bool {
    use Dependency::{Rw, Ww};
    let count = |kind| kinds.iter().filter(|one| **one == kind).count();
    let has = |pair: [Dependency; 2]| {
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

struct Evidence<'a> {
    few: &'a Transactions,
    anomaly: &'a Anomaly,
    initial: &'a [u32],
}

impl Evidence<'_> {
    fn allows_dirty_reads(&self) -> bool {
        self.anomaly.breaks.isolation == Isolation::ReadUncommitted
    }

    /// The values that a transaction writes to a key and that others may see.
    fn writes(&self, at: u32, key: u32) -> Vec<u32> {
        let is_seen = self.allows_dirty_reads() || self.few.outcome(at) != Outcome::Aborted;
        let mut written = self.few.accesses_of(at).iter().filter_map(|access| match *access {
            Access::Write { key: on, value } if on == key && is_seen => Some(value),
            _ => None,
        });
        if self.few.has_lists() {
            written.collect()
        } else {
            written.next_back().into_iter().collect()
        }
    }

    /// What a transaction's reads of a key found. A register counts only before its own write.
    fn reads(&self, at: u32, key: u32) -> Vec<&[u32]> {
        let steps = self.few.accesses_of(at).iter().filter(|access| access.key() == key);
        let steps = steps.take_while(|access| self.few.has_lists() || !access.is_write());
        let reads =
            steps.filter(|access| matches!(access, Access::Read { .. } | Access::List { .. }));
        reads.map(|access| self.few.found(access)).collect()
    }

    /// The only origin of a value that `reader` found: a transaction, or [`NONE`] for the initial
    /// one.
    fn origin(&self, reader: u32, key: u32, value: u32) -> Option<u32> {
        let is_initial = !self.few.has_lists() && self.initial[key as usize] == value;
        let writers = self.few.places().filter(|at| self.few.has_lists() || *at != reader);
        let mut origins = writers
            .filter(|at| self.writes(*at, key).contains(&value))
            .chain(is_initial.then_some(NONE));
        origins.next().filter(|_| origins.next().is_none())
    }

    fn has_read_from(&self, reader: u32, writer: u32, key: u32) -> bool {
        self.reads(reader, key)
            .concat()
            .iter()
            .any(|value| self.origin(reader, key, *value) == Some(writer))
    }

    fn took_effect(&self, at: u32) -> bool {
        let is_read = |key| self.few.places().any(|reader| self.has_read_from(reader, at, key));
        self.few.is_committed(at)
            || !self.allows_dirty_reads() && (0..self.few.keys.len() as u32).any(is_read)
    }

    /// True if the history shows a dependency, whatever the order of the commits is.
    fn shows(&self, dependency: Dependency, from: u32, to: u32, key: u32) -> bool {
        let (few, precedence) = (self.few, self.anomaly.breaks.precedence);
        let (one, other) = (&few.records[from as usize], &few.records[to as usize]);
        let is_session = one.process == other.process && one.process != NONE;
        let lacks = |list: &[u32]| self.writes(to, key).iter().any(|value| !list.contains(value));
        let is_shown = match dependency {
            Dependency::Realtime => {
                precedence == Precedence::RealTime && one.returned < other.invoked
            }
            Dependency::Process => {
                precedence >= Precedence::Session && is_session && one.returned < other.invoked
            }
            _ if key == NONE => false,
            Dependency::Wr => self.has_read_from(to, from, key),
            Dependency::Ww => {
                few.has_lists()
                    && few.places().any(|reader| {
                        self.reads(reader, key).iter().any(|list| {
                            let first = list
                                .iter()
                                .position(|value| self.origin(reader, key, *value) == Some(from));
                            first.is_some_and(|first| lacks(&list[..first]))
                        })
                    })
            }
            Dependency::Rw if few.has_lists() => self.reads(from, key).into_iter().any(lacks),
            Dependency::Rw => {
                !self.writes(to, key).is_empty() && self.has_read_from(from, NONE, key)
            }
        };
        is_shown && self.took_effect(from) && self.took_effect(to)
    }
}
