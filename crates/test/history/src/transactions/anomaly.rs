//! Anomalies in words: a shortest forbidden cycle among a few transactions, with Adya's name for
//! it.

use std::collections::VecDeque;
use std::fmt::{self, Display};

use super::constraints;
use super::versions::{Repeats, Versions};
use super::{Access, Isolation, Level, NONE, Precedence, Transactions};
use crate::brief::shown;
use crate::search::Limits;
use crate::value::Value;

/// The reason why one transaction comes before another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Dependency {
    /// It wrote a version, and the other a later one.
    Ww,
    /// It wrote what the other read.
    Wr,
    /// It read a version, and the other wrote a later one: an anti-dependency.
    Rw,
    /// It had returned before the other began, in the same process.
    Process,
    /// It had returned before the other began.
    Realtime,
}

impl Dependency {
    /// Its name: `ww`.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::Ww => "ww",
            Self::Wr => "wr",
            Self::Rw => "rw",
            Self::Process => "process",
            Self::Realtime => "realtime",
        }
    }
}

/// A dependency in a cycle.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Edge {
    /// The transaction that comes before: its place in [`Anomaly::transactions`].
    pub from: usize,
    /// The one that comes after.
    pub to: usize,
    /// The reason.
    pub dependency: Dependency,
    /// The key that both used, if that is the reason.
    pub key: Option<Value>,
    /// The value that the first wrote or read. It is missing if that was the initial one.
    pub before: Option<Value>,
    /// The value that the second wrote.
    pub after: Option<Value>,
    /// True if it rests on an order of two versions that no read shows.
    pub is_assumed: bool,
    /// A sentence without its full stop. The first transaction of the anomaly is T1.
    pub because: String,
}

impl Edge {
    /// In short: `rw x: 5 to 6`.
    #[must_use]
    pub fn label(&self) -> String {
        let key = self.key.as_ref().map(|key| format!(" {}:", shown(key))).unwrap_or_default();
        let values: Vec<String> = self.before.iter().chain(&self.after).map(shown).collect();
        format!("{}{key} {}", self.dependency.word(), values.join(" to ")).trim_end().into()
    }
}

/// Something that an isolation level forbids.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Anomaly {
    /// Its name, as elle has it: `G-single-realtime`.
    pub name: &'static str,
    /// A weakest level that forbids it.
    pub breaks: Level,
    /// A minimal set of transactions that shows it, by their places in the history. Those of a
    /// cycle come first, in its order.
    pub transactions: Vec<u32>,
    /// If it is a cycle, its dependencies.
    pub edges: Vec<Edge>,
    /// One or several sentences.
    pub because: String,
    /// True if the verifier has confirmed each edge, or has tried every order of the transactions.
    /// False if an edge is assumed and they are too many for that.
    pub is_verified: bool,
}

impl Display for Anomaly {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}: {}", self.name, self.because)
    }
}

/// The most transactions among which a cycle is looked for. The time is cubic and more.
const CYCLE_MAX: usize = 150;

/// Explains why a few transactions violate a level.
pub(super) fn explain(few: &Transactions, breaks: Level, initial: &[u32]) -> Anomaly {
    let because = "no order of these transactions explains what they read".to_string();
    let (transactions, edges) = Default::default();
    let mut anomaly =
        Anomaly { name: "no-order", breaks, transactions, edges, because, is_verified: false };
    match Versions::new(few, breaks.isolation, initial, Repeats::Ignore) {
        Err(local) => {
            (anomaly.name, anomaly.because) = (local.name, local.because);
            anomaly.transactions = local.transactions;
        }
        Ok(versions) if versions.ignored.is_none() && few.len() <= CYCLE_MAX => {
            let graph = Dependencies::new(few, &versions, breaks);
            let cycle = graph.cycle(false).or_else(|| graph.cycle(true));
            cycle.inspect(|cycle| describe(&mut anomaly, few, cycle));
        }
        Ok(_) => {}
    }
    let others: Vec<u32> = few.places().filter(|at| !anomaly.transactions.contains(at)).collect();
    anomaly.transactions.extend(others);
    anomaly
}

/// An edge between two places of the history, with the numbers of its key and values or [`NONE`].
#[derive(Clone, Copy)]
struct Arc {
    from: u32,
    to: u32,
    kind: Dependency,
    key: u32,
    values: [u32; 2],
    is_assumed: bool,
}

/// The direct serialization graph (Adya, section 3.1.4) under a likely order of the versions.
struct Dependencies {
    level: Level,
    /// By their sources.
    arcs: Vec<Vec<Arc>>,
}

impl Dependencies {
    fn new(few: &Transactions, versions: &Versions, level: Level) -> Self {
        let mut graph = Self { level, arcs: vec![Vec::new(); few.len()] };
        let committed = Level { isolation: Isolation::ReadCommitted, ..level };
        let likely = constraints::order(few, versions, committed, Limits::NONE);
        let likely = likely.map_or_else(|_| few.places().collect(), |found| found.order);
        for key in 0..few.keys.len() as u32 {
            graph.add_key(few, versions, key, &likely);
        }
        for (from, to) in likely.iter().flat_map(|from| likely.iter().map(move |to| (*from, *to))) {
            let (one, other) = (&few.records[from as usize], &few.records[to as usize]);
            let is_session = one.process == other.process && one.process != NONE;
            let (kind, least) = match is_session {
                true => (Dependency::Process, Precedence::Session),
                false => (Dependency::Realtime, Precedence::RealTime),
            };
            if level.precedence >= least
                && one.returned < other.invoked
                && versions.took_effect[to as usize]
            {
                graph.add(Arc { from, to, kind, key: NONE, values: [NONE; 2], is_assumed: false });
            }
        }
        graph
    }

    fn add(&mut self, arc: Arc) {
        if arc.from != arc.to {
            self.arcs[arc.from as usize].push(arc);
        }
    }

    fn add_key(&mut self, few: &Transactions, versions: &Versions, key: u32, likely: &[u32]) {
        let (writers, ordered) =
            (versions.writers.of(key), versions.ordered[key as usize] as usize);
        let is_open =
            |at: &&u32| writers[ordered..].contains(at) && versions.took_effect[**at as usize];
        let order: Vec<u32> =
            writers[..ordered].iter().chain(likely.iter().filter(is_open)).copied().collect();
        let value = |at: u32| {
            let mut written = few.accesses_of(at).iter().filter_map(|access| match *access {
                Access::Write { key: on, value } if on == key => Some(value),
                _ => None,
            });
            written.next_back().unwrap_or(NONE)
        };
        let mut add = |kind, [from, to]: [u32; 2], values, is_assumed| {
            self.add(Arc { from, to, kind, key, values, is_assumed });
        };
        for (index, &first) in order.iter().enumerate() {
            for &second in &order[index + 1..] {
                add(
                    Dependency::Ww,
                    [first, second],
                    [value(first), value(second)],
                    index >= ordered,
                );
            }
        }
        for (reader, version) in versions.reads(few, key) {
            let source = versions.writer(key, version);
            let seen = order.iter().position(|at| Some(*at) == source).map_or(0, |index| index + 1);
            for &writer in &order[if few.has_lists() { 0 } else { seen.saturating_sub(1) }..seen] {
                add(Dependency::Wr, [writer, reader], [value(writer), NONE], false);
            }
            for &writer in &order[seen..] {
                let values = [source.map_or(NONE, value), value(writer)];
                add(Dependency::Rw, [reader, writer], values, source.is_some() && !few.has_lists());
            }
        }
    }

    /// True if a cycle that the level forbids may have `next` directly after `before`.
    fn may_follow(&self, before: Dependency, next: Dependency) -> bool {
        match (self.level.isolation, next) {
            (Isolation::ReadUncommitted, _) => next == Dependency::Ww,
            (Isolation::Serializable, _) => true,
            (Isolation::Snapshot, Dependency::Rw) => before != Dependency::Rw,
            (Isolation::ReadCommitted, Dependency::Rw) => false,
            (_, Dependency::Rw) => !matches!(before, Dependency::Rw | Dependency::Ww),
            _ => true,
        }
    }

    /// A shortest forbidden cycle, with or without assumed edges. It begins with its first place.
    fn cycle(&self, assumes: bool) -> Option<Vec<Arc>> {
        let arcs = self.arcs.iter().flatten().filter(|arc| assumes || !arc.is_assumed);
        let cycles = arcs.filter_map(|first| self.cycle_from(*first, assumes));
        let doubts = |cycle: &[Arc]| cycle.iter().filter(|arc| arc.is_assumed).count();
        let mut cycle = cycles.min_by_key(|cycle| (cycle.len(), doubts(cycle)))?;
        let first = (0..cycle.len()).min_by_key(|at| cycle[*at].from)?;
        cycle.rotate_left(first);
        Some(cycle)
    }

    fn cycle_from(&self, first: Arc, assumes: bool) -> Option<Vec<Arc>> {
        let isolation = self.level.isolation;
        // Below prefix consistency, the one anti-dependency must be to a transaction that is
        // visible.
        let is_allowed = |path: &[Arc], next: &Arc| match (isolation, first.kind, next.kind) {
            _ if isolation >= Isolation::Prefix => true,
            (_, _, Dependency::Rw) | (_, Dependency::Rw, Dependency::Ww) => false,
            (Isolation::ReadAtomic, Dependency::Rw, _) => path.len() == 1,
            _ => true,
        };
        let mut seen = vec![[false; 5]; self.arcs.len()];
        let mut queue = VecDeque::from([vec![first]]);
        while let Some(path) = queue.pop_front() {
            let last = path[path.len() - 1];
            if last.to == first.from && self.may_follow(last.kind, first.kind) {
                return Some(path);
            }
            for next in self.arcs[last.to as usize].iter().filter(|arc| assumes || !arc.is_assumed)
            {
                if self.may_follow(last.kind, next.kind)
                    && is_allowed(&path, next)
                    && !std::mem::replace(&mut seen[next.to as usize][next.kind as usize], true)
                {
                    queue.push_back([&path[..], &[*next]].concat());
                }
            }
        }
        None
    }
}

/// Adya's name of a cycle, with elle's ending for the order of processes or of real time.
fn name(cycle: &[Arc]) -> &'static str {
    const NAMES: [[&str; 3]; 5] = [
        ["G0", "G0-process", "G0-realtime"],
        ["G1c", "G1c-process", "G1c-realtime"],
        ["G-single", "G-single-process", "G-single-realtime"],
        ["G-nonadjacent", "G-nonadjacent-process", "G-nonadjacent-realtime"],
        ["G2-item", "G2-item-process", "G2-item-realtime"],
    ];
    let count = |kind| cycle.iter().filter(|arc| arc.kind == kind).count();
    let is_rw = |at: usize| cycle[at % cycle.len()].kind == Dependency::Rw;
    let shape = match count(Dependency::Rw) {
        0 => count(Dependency::Wr).min(1),
        1 => 2,
        _ => 3 + usize::from((0..cycle.len()).any(|at| is_rw(at) && is_rw(at + 1))),
    };
    NAMES[shape]
        [if count(Dependency::Realtime) > 0 { 2 } else { count(Dependency::Process).min(1) }]
}

fn describe(anomaly: &mut Anomaly, few: &Transactions, cycle: &[Arc]) {
    let edge = |(from, arc): (usize, &Arc)| {
        let to = (from + 1) % cycle.len();
        let (one, other) = (format!("T{}", from + 1), format!("T{}", to + 1));
        let key = (arc.key != NONE).then(|| few.key(arc.key));
        let [before, after] = arc.values.map(|value| (value != NONE).then(|| few.value(value)));
        let [on, old, new] = [&key, &before, &after]
            .map(|value| value.as_ref().map_or("the initial value".into(), shown));
        let because = match (arc.kind, few.has_lists()) {
            (Dependency::Process | Dependency::Realtime, _) => {
                format!("{one} had returned before {other} began")
            }
            (Dependency::Wr, true) => {
                format!("{other} read key {on} with {old}, which {one} appended")
            }
            (Dependency::Wr, false) => {
                format!("{other} read {old} from key {on}, which {one} wrote")
            }
            (Dependency::Ww, true) => {
                format!("{one} appended {old} to key {on}, and {other} appended {new} later")
            }
            (Dependency::Ww, false) => {
                format!("{one} wrote {old} to key {on}, and {other} wrote {new} later")
            }
            (Dependency::Rw, true) => {
                format!("{one} read key {on} without {new}, which {other} appended")
            }
            (Dependency::Rw, false) => {
                format!("{one} read {old} from key {on}, and {other} wrote {new} later")
            }
        };
        Edge {
            from,
            to,
            dependency: arc.kind,
            key,
            before,
            after,
            is_assumed: arc.is_assumed,
            because,
        }
    };
    anomaly.name = name(cycle);
    anomaly.transactions = cycle.iter().map(|arc| arc.from).collect();
    anomaly.edges = cycle.iter().enumerate().map(edge).collect();
    let reasons: Vec<&str> = anomaly.edges.iter().map(|edge| edge.because.as_str()).collect();
    let order: Vec<String> = (1..=cycle.len()).chain([1]).map(|at| format!("T{at}")).collect();
    anomaly.because =
        format!("{}. So each comes before the next: {}", reasons.join("; "), order.join(", "));
    if cycle.iter().any(|arc| arc.is_assumed) {
        anomaly.because += ". Every other order of the writes has a forbidden cycle too";
    }
}
