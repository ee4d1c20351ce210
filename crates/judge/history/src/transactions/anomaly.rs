//! Explains an isolation violation as a shortest forbidden cycle in the dependency graph, named as
//! by Adya and Elle.

use std::collections::VecDeque;
use std::fmt::{self, Display};

use super::constraints;
use super::versions::{DuplicateWritePolicy, InferredKeyVersions};
use super::{
    InternedMicroOp, Isolation, IsolationLevel, NONE, Precedence, Transaction, Transactions,
};
use crate::abbreviate::format_value;
use crate::search::Limits;
use crate::value::Value;

/// The kind of a dependency edge between two transactions (Adya).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DependencyKind {
    /// Write-write dependency: the first transaction wrote a version, and the second a later one.
    Ww,
    /// Write-read dependency: the second transaction read what the first wrote.
    Wr,
    /// Anti-dependency: the first transaction read a version, and the second wrote a later one.
    Rw,
    /// Session order: the first transaction completed before the same process invoked the second.
    Process,
    /// Real-time precedence: the first transaction completed before the second was invoked.
    Realtime,
}

impl DependencyKind {
    /// Returns the label of the dependency, such as `ww`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Ww => "ww",
            Self::Wr => "wr",
            Self::Rw => "rw",
            Self::Process => "process",
            Self::Realtime => "realtime",
        }
    }
}

/// One edge of a cycle in the dependency graph.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DependencyEdge {
    /// The source of the edge, as an index into [`Anomaly::transactions`].
    pub from: usize,
    /// The transaction at which the dependency edge ends, as an index into
    /// [`Anomaly::transactions`].
    pub to: usize,
    /// The kind of dependency between the two transactions: `ww`, `wr`, `rw`, session order or real
    /// time.
    pub dependency: DependencyKind,
    /// The key that both transactions accessed, for a `ww`, `wr` or `rw` edge.
    pub key: Option<Value>,
    /// The value that the edge's source transaction wrote or read. It is `None` for the initial
    /// value, and for a session-order or real-time edge.
    pub before: Option<Value>,
    /// The value that the edge's target transaction wrote, for a `ww` or `rw` dependency.
    pub after: Option<Value>,
    /// Whether the edge depends on a version order that no read reveals.
    pub is_assumed: bool,
    /// A sentence that justifies the edge, without a final full stop. The anomaly's first
    /// transaction is called T1.
    pub explanation: String,
}

impl DependencyEdge {
    /// Returns a short label for the edge, such as `rw x: 5 to 6`.
    #[must_use]
    pub fn label(&self) -> String {
        let key =
            self.key.as_ref().map(|key| format!(" {}:", format_value(key))).unwrap_or_default();
        let values: Vec<String> = self.before.iter().chain(&self.after).map(format_value).collect();
        format!("{}{key} {}", self.dependency.as_str(), values.join(" to ")).trim_end().into()
    }
}

/// An isolation anomaly: a dependency cycle, or another phenomenon that a level forbids.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Anomaly {
    /// The name of the anomaly in Elle, such as `G-single-realtime`.
    pub name: &'static str,
    /// A weakest isolation level that forbids the anomaly.
    pub violated_level: IsolationLevel,
    /// The history indices of a minimal set of transactions that exhibits the anomaly. Those on the
    /// cycle come first, in cycle order.
    pub transactions: Vec<u32>,
    /// The same transactions with only the steps and list elements that the anomaly needs. They are
    /// T1, T2 and so on in the explanation, and violate the level as a history of their own.
    pub witness: Vec<Transaction>,
    /// The edges of the cycle, or none if the anomaly is not a cycle.
    pub edges: Vec<DependencyEdge>,
    /// An explanation of the anomaly in one or more sentences.
    pub explanation: String,
    /// Whether the verifier has confirmed each edge or tried every order of the transactions. It is
    /// false if an edge is assumed and there are too many transactions to try all orders.
    pub is_verified: bool,
}

impl Display for Anomaly {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}: {}", self.name, self.explanation)
    }
}

/// The maximum number of transactions among which a cycle is sought. The search takes at least
/// cubic time.
const MAX_CYCLE_SEARCH: usize = 150;

/// Describes the anomaly in a small set of transactions that violates `violated_level`.
pub(super) fn explain(
    subhistory: &Transactions,
    violated_level: IsolationLevel,
    initial: &[u32],
) -> Anomaly {
    let explanation = "no order of these transactions explains what they read".to_string();
    let (transactions, edges) = Default::default();
    let mut anomaly = Anomaly {
        name: "no-order",
        violated_level,
        transactions,
        witness: Vec::new(),
        edges,
        explanation,
        is_verified: false,
    };
    match InferredKeyVersions::new(
        subhistory,
        violated_level.isolation,
        initial,
        DuplicateWritePolicy::Ignore,
    ) {
        Err(local) => {
            (anomaly.name, anomaly.explanation) = (local.name, local.explanation);
            anomaly.transactions = local.transactions;
        }
        Ok(versions) if versions.ignored.is_none() && subhistory.len() <= MAX_CYCLE_SEARCH => {
            let graph = DependencyGraph::new(subhistory, &versions, violated_level);
            let cycle = graph.cycle(false).or_else(|| graph.cycle(true));
            cycle.inspect(|cycle| describe(&mut anomaly, subhistory, cycle));
        }
        Ok(_) => {}
    }
    let others: Vec<u32> =
        subhistory.indices().filter(|at| !anomaly.transactions.contains(at)).collect();
    anomaly.transactions.extend(others);
    anomaly.witness = anomaly.transactions.iter().map(|at| subhistory.get(*at)).collect();
    anomaly
}

/// A dependency between two transactions, by history index, with its interned key and values or
/// [`NONE`].
#[derive(Clone, Copy)]
struct InternedDependencyEdge {
    from: u32,
    to: u32,
    kind: DependencyKind,
    key: u32,
    values: [u32; 2],
    is_assumed: bool,
}

/// The direct serialization graph (Adya, section 3.1.4) under a likely version order.
struct DependencyGraph {
    level: IsolationLevel,
    /// The outgoing edges of each transaction.
    arcs: Vec<Vec<InternedDependencyEdge>>,
}

impl DependencyGraph {
    fn new(
        subhistory: &Transactions,
        versions: &InferredKeyVersions,
        level: IsolationLevel,
    ) -> Self {
        let mut graph = Self { level, arcs: vec![Vec::new(); subhistory.len()] };
        let committed = IsolationLevel { isolation: Isolation::ReadCommitted, ..level };
        let likely = constraints::find_commit_order(subhistory, versions, committed, Limits::NONE);
        let likely = likely.map_or_else(|_| subhistory.indices().collect(), |found| found.order);
        for key in 0..subhistory.keys.len() as u32 {
            graph.add_key(subhistory, versions, key, &likely);
        }
        for (from, to) in likely.iter().flat_map(|from| likely.iter().map(move |to| (*from, *to))) {
            let (one, other) =
                (&subhistory.records[from as usize], &subhistory.records[to as usize]);
            let is_session = one.process == other.process && one.process != NONE;
            let (kind, least) = match is_session {
                true => (DependencyKind::Process, Precedence::Session),
                false => (DependencyKind::Realtime, Precedence::RealTime),
            };
            if level.precedence >= least
                && one.returned < other.invoked
                && versions.took_effect[to as usize]
            {
                graph.add(InternedDependencyEdge {
                    from,
                    to,
                    kind,
                    key: NONE,
                    values: [NONE; 2],
                    is_assumed: false,
                });
            }
        }
        graph
    }

    fn add(&mut self, arc: InternedDependencyEdge) {
        if arc.from != arc.to {
            self.arcs[arc.from as usize].push(arc);
        }
    }

    fn add_key(
        &mut self,
        subhistory: &Transactions,
        versions: &InferredKeyVersions,
        key: u32,
        likely: &[u32],
    ) {
        let (writers, ordered) =
            (versions.writers.of(key), versions.ordered[key as usize] as usize);
        let is_open =
            |at: &&u32| writers[ordered..].contains(at) && versions.took_effect[**at as usize];
        let order: Vec<u32> =
            writers[..ordered].iter().chain(likely.iter().filter(is_open)).copied().collect();
        let value = |at: u32| {
            let mut written =
                subhistory.accesses_of(at).iter().filter_map(|access| match *access {
                    InternedMicroOp::Write { key: on, value } if on == key => Some(value),
                    _ => None,
                });
            written.next_back().unwrap_or(NONE)
        };
        let mut add = |kind, [from, to]: [u32; 2], values, is_assumed| {
            self.add(InternedDependencyEdge { from, to, kind, key, values, is_assumed });
        };
        for (index, &first) in order.iter().enumerate() {
            for &second in &order[index + 1..] {
                add(
                    DependencyKind::Ww,
                    [first, second],
                    [value(first), value(second)],
                    index >= ordered,
                );
            }
        }
        for (reader, version) in versions.reads(subhistory, key) {
            let source = versions.writer(key, version);
            let seen = order.iter().position(|at| Some(*at) == source).map_or(0, |index| index + 1);
            for &writer in
                &order[if subhistory.has_lists() { 0 } else { seen.saturating_sub(1) }..seen]
            {
                add(DependencyKind::Wr, [writer, reader], [value(writer), NONE], false);
            }
            for &writer in &order[seen..] {
                let values = [source.map_or(NONE, value), value(writer)];
                add(
                    DependencyKind::Rw,
                    [reader, writer],
                    values,
                    source.is_some() && !subhistory.has_lists(),
                );
            }
        }
    }

    /// Returns whether a dependency edge of kind `next` may directly follow one of kind `before` in
    /// a cycle that the isolation level forbids.
    fn may_follow(&self, before: DependencyKind, next: DependencyKind) -> bool {
        match (self.level.isolation, next) {
            (Isolation::ReadUncommitted, _) => next == DependencyKind::Ww,
            (Isolation::Serializable, _) => true,
            (Isolation::Snapshot, DependencyKind::Rw) => before != DependencyKind::Rw,
            (Isolation::ReadCommitted, DependencyKind::Rw) => false,
            (_, DependencyKind::Rw) => !matches!(before, DependencyKind::Rw | DependencyKind::Ww),
            _ => true,
        }
    }

    /// Returns a shortest dependency cycle that the isolation level forbids, rotated to start at
    /// its earliest transaction. It uses edges from a guessed version order only if
    /// `allow_assumed`.
    fn cycle(&self, allow_assumed: bool) -> Option<Vec<InternedDependencyEdge>> {
        let arcs = self.arcs.iter().flatten().filter(|arc| allow_assumed || !arc.is_assumed);
        let cycles = arcs.filter_map(|first| self.cycle_from(*first, allow_assumed));
        let assumed_count =
            |cycle: &[InternedDependencyEdge]| cycle.iter().filter(|arc| arc.is_assumed).count();
        let mut cycle = cycles.min_by_key(|cycle| (cycle.len(), assumed_count(cycle)))?;
        let first = (0..cycle.len()).min_by_key(|at| cycle[*at].from)?;
        cycle.rotate_left(first);
        Some(cycle)
    }

    fn cycle_from(
        &self,
        first: InternedDependencyEdge,
        allow_assumed: bool,
    ) -> Option<Vec<InternedDependencyEdge>> {
        let isolation = self.level.isolation;
        // Below prefix consistency, a forbidden cycle has at most one anti-dependency, and its
        // target must be visible to the reader.
        let is_allowed = |path: &[InternedDependencyEdge], next: &InternedDependencyEdge| match (
            isolation, first.kind, next.kind,
        ) {
            _ if isolation >= Isolation::Prefix => true,
            (_, _, DependencyKind::Rw) | (_, DependencyKind::Rw, DependencyKind::Ww) => false,
            (Isolation::ReadAtomic, DependencyKind::Rw, _) => path.len() == 1,
            _ => true,
        };
        let mut seen = vec![[false; 5]; self.arcs.len()];
        let mut queue = VecDeque::from([vec![first]]);
        while let Some(path) = queue.pop_front() {
            let last = path[path.len() - 1];
            if last.to == first.from && self.may_follow(last.kind, first.kind) {
                return Some(path);
            }
            for next in
                self.arcs[last.to as usize].iter().filter(|arc| allow_assumed || !arc.is_assumed)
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

/// Returns Adya's name for a cycle, with Elle's suffix if it uses process or real-time edges.
fn anomaly_name(cycle: &[InternedDependencyEdge]) -> &'static str {
    const NAMES: [[&str; 3]; 5] = [
        ["G0", "G0-process", "G0-realtime"],
        ["G1c", "G1c-process", "G1c-realtime"],
        ["G-single", "G-single-process", "G-single-realtime"],
        ["G-nonadjacent", "G-nonadjacent-process", "G-nonadjacent-realtime"],
        ["G2-item", "G2-item-process", "G2-item-realtime"],
    ];
    let count = |kind| cycle.iter().filter(|arc| arc.kind == kind).count();
    let is_rw = |at: usize| cycle[at % cycle.len()].kind == DependencyKind::Rw;
    let shape = match count(DependencyKind::Rw) {
        0 => count(DependencyKind::Wr).min(1),
        1 => 2,
        _ => 3 + usize::from((0..cycle.len()).any(|at| is_rw(at) && is_rw(at + 1))),
    };
    NAMES[shape][if count(DependencyKind::Realtime) > 0 {
        2
    } else {
        count(DependencyKind::Process).min(1)
    }]
}

fn describe(anomaly: &mut Anomaly, subhistory: &Transactions, cycle: &[InternedDependencyEdge]) {
    let edge = |(from, arc): (usize, &InternedDependencyEdge)| {
        let to = (from + 1) % cycle.len();
        let (one, other) = (format!("T{}", from + 1), format!("T{}", to + 1));
        let key = (arc.key != NONE).then(|| subhistory.key(arc.key));
        let [before, after] =
            arc.values.map(|value| (value != NONE).then(|| subhistory.value(value)));
        let [on, old, new] = [&key, &before, &after]
            .map(|value| value.as_ref().map_or("the initial value".into(), format_value));
        let explanation = match (arc.kind, subhistory.has_lists()) {
            (DependencyKind::Process | DependencyKind::Realtime, _) => {
                format!("{one} completed before {other} was invoked")
            }
            (DependencyKind::Wr, true) => {
                format!("{other} read key {on} with {old}, which {one} appended")
            }
            (DependencyKind::Wr, false) => {
                format!("{other} read {old} from key {on}, which {one} wrote")
            }
            (DependencyKind::Ww, true) => {
                format!("{one} appended {old} to key {on}, and {other} appended {new} later")
            }
            (DependencyKind::Ww, false) => {
                format!("{one} wrote {old} to key {on}, and {other} wrote {new} later")
            }
            (DependencyKind::Rw, true) => {
                format!("{one} read key {on} without {new}, which {other} appended")
            }
            (DependencyKind::Rw, false) => {
                format!("{one} read {old} from key {on}, and {other} wrote {new} later")
            }
        };
        DependencyEdge {
            from,
            to,
            dependency: arc.kind,
            key,
            before,
            after,
            is_assumed: arc.is_assumed,
            explanation,
        }
    };
    anomaly.name = anomaly_name(cycle);
    anomaly.transactions = cycle.iter().map(|arc| arc.from).collect();
    anomaly.edges = cycle.iter().enumerate().map(edge).collect();
    let reasons: Vec<&str> = anomaly.edges.iter().map(|edge| edge.explanation.as_str()).collect();
    let order: Vec<String> = (1..=cycle.len()).chain([1]).map(|at| format!("T{at}")).collect();
    anomaly.explanation =
        format!("{}. So each comes before the next: {}", reasons.join("; "), order.join(", "));
    if cycle.iter().any(|arc| arc.is_assumed) {
        anomaly.explanation += ". Every other order of the writes has a forbidden cycle too";
    }
}
