//! Explains an isolation violation as a shortest forbidden cycle in the dependency graph, named as
//! by Adya and Elle.

use std::fmt::{self, Display};

use super::dependency_graph::DependencyKind::{self, Process, Realtime, Rw, Wr, Ww};
use super::dependency_graph::{DependencyGraph, Edge, WriteOrder};
use super::versions::{DuplicateWritePolicy, InferredKeyVersions};
use super::{InternedMicroOp, Isolation, IsolationLevel, NONE, Transaction, Transactions};
use crate::abbreviate::format_value;
use crate::value::Value;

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
    /// The name of the anomaly in Elle, such as `G-single-realtime`, or else `lost-append`.
    pub name: &'static str,
    /// A weakest isolation level that forbids the anomaly.
    pub violated_level: IsolationLevel,
    /// The history indices of a minimal set of transactions that exhibits the anomaly. Those on the
    /// cycle come first, in cycle order. Last come any that only append again an element which is
    /// cut from the lists: those are not in the witness.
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

/// Describes the anomaly in a minimal history that violates `violated_level`.
pub(super) fn explain(
    all: &Transactions,
    violated_level: IsolationLevel,
    initial: &[u32],
) -> Anomaly {
    let mut narrator = Narrator { all, named: Vec::new(), sentences: Vec::new() };
    let (mut name, mut edges) = ("no-order", Vec::new());
    let isolation = violated_level.isolation;
    match InferredKeyVersions::new(all, isolation, initial, DuplicateWritePolicy::Ignore) {
        Err(local) => {
            (name, narrator.named) = (local.name, local.transactions);
            narrator.sentences.push(local.explanation);
        }
        Ok(versions) if versions.ignored.is_none() && all.len() <= MAX_CYCLE_SEARCH => {
            let mut graph = DependencyGraph::new(all, &versions, violated_level);
            if let Some(cycle) = graph.find_cycle() {
                let premises = graph.premises_of(&cycle);
                name = anomaly_name(&cycle, &premises, isolation);
                edges = narrator.tell_cycle(&cycle, &premises);
                let has = |kind| cycle.iter().any(|one| one.kind == kind);
                if violated_level == IsolationLevel::SNAPSHOT_ISOLATION
                    && all.keys.len() == 1
                    && has(Rw)
                    && has(Ww)
                {
                    narrator.sentences.push("This is a lost update".into());
                }
            }
        }
        Ok(_) => {}
    }
    if narrator.named.is_empty() {
        narrator.sentences.push("no order that the level allows explains these reads".into());
    }
    narrator.tell_others();
    let unnamed = all.indices().filter(|at| !narrator.named.contains(at));
    Anomaly {
        name,
        violated_level,
        witness: narrator.named.iter().map(|at| all.get(*at)).collect(),
        transactions: narrator.named.iter().copied().chain(unnamed).collect(),
        edges,
        explanation: narrator.sentences.join(". "),
        is_verified: false,
    }
}

/// Returns Adya's name for a cycle, with Elle's suffix if it uses process or real-time edges.
/// The cycles that its premises avoid count too: the history shows only that it has one of them.
fn anomaly_name(cycle: &[Edge], premises: &[&WriteOrder], weakest: Isolation) -> &'static str {
    const NAMES: [[&str; 3]; 5] = [
        ["G0", "G0-process", "G0-realtime"],
        ["G1c", "G1c-process", "G1c-realtime"],
        ["G-single", "G-single-process", "G-single-realtime"],
        ["G-nonadjacent", "G-nonadjacent-process", "G-nonadjacent-realtime"],
        ["G2-item", "G2-item-process", "G2-item-realtime"],
    ];
    let cycles = premises.iter().filter_map(|order| order.refutation.as_deref()).chain([cycle]);
    let most = |kind| {
        let count = |cycle: &[Edge]| cycle.iter().filter(|edge| edge.kind == kind).count();
        cycles.clone().map(count).max().unwrap_or(0)
    };
    let shape = match most(Rw) {
        _ if weakest == Isolation::Serializable => 4,
        0 => most(Wr).min(1),
        1 => 2,
        _ => 3,
    };
    NAMES[shape][if most(Realtime) > 0 { 2 } else { most(Process).min(1) }]
}

/// Writes an explanation. What it says of a list is also true with more elements in that list.
struct Narrator<'a> {
    all: &'a Transactions,
    /// The transactions that are called T1, T2 and so on.
    named: Vec<u32>,
    sentences: Vec<String>,
}

impl Narrator<'_> {
    fn name(&mut self, at: u32) -> String {
        let known = self.named.iter().position(|one| *one == at);
        self.named.extend(known.is_none().then_some(at));
        format!("T{}", known.map_or(self.named.len(), |index| index + 1))
    }

    /// Returns the key of an edge and its two values.
    fn operands(&self, edge: &Edge) -> [Option<Value>; 3] {
        let [old, new] = edge.values.map(|value| (value != NONE).then(|| self.all.value(value)));
        [(edge.key != NONE).then(|| self.all.key(edge.key)), old, new]
    }

    fn texts(&self, edge: &Edge) -> [String; 3] {
        self.operands(edge).map(|one| one.as_ref().map_or("the initial value".into(), format_value))
    }

    /// Returns a clause that justifies an edge.
    fn clause(&mut self, edge: &Edge) -> String {
        let (all, one, other) = (self.all, self.name(edge.from), self.name(edge.to));
        let [key, old, new] = self.texts(edge);
        match (edge.kind, all.has_lists()) {
            (Process, _) => format!("{one} completed before the same process invoked {other}"),
            (Realtime, _) => format!("{one} completed before {other} was invoked"),
            (Wr, true) => format!("{other} read key {key} with {old}, which {one} appended"),
            (Wr, false) => format!("{other} read {old} from key {key}, which {one} wrote"),
            (Rw, true) => format!("{one} read key {key} without {new}, which {other} appended"),
            (Rw, false) => format!("{one} read {old} from key {key}, not {other}'s newer {new}"),
            (Ww, _) => {
                let shows = |access: &InternedMicroOp| {
                    access.key() == edge.key && all.read_result(access).contains(&edge.values[0])
                };
                let reader = all.indices().find(|at| all.accesses_of(*at).iter().any(shows));
                match reader.filter(|_| edge.premise.is_none()).map(|at| self.name(at)) {
                    Some(reader) => format!(
                        "{reader} found {one}'s {old} in key {key} without {other}'s {new} \
                         before it"
                    ),
                    None => {
                        format!("{one}'s {old} must be older than {other}'s {new} in key {key}")
                    }
                }
            }
        }
    }

    /// Proves an order of two writes, or says that it is supposed.
    fn tell_premise(&mut self, order: &WriteOrder) {
        let Some(cycle) = &order.refutation else {
            let [key, old, new] = self.texts(&order.edge);
            let [one, other] = [order.edge.from, order.edge.to].map(|at| self.name(at));
            let claim = format!("{one}'s {old} is older than {other}'s {new} in key {key}");
            return self.sentences.push(format!("Suppose that {claim}"));
        };
        let claim = self.clause(&order.edge);
        let mut reasons: Vec<String> = cycle[1..].iter().map(|edge| self.clause(edge)).collect();
        if cycle[0].kind == Rw {
            let [key, value, _] = self.texts(&cycle[0]);
            reasons.push(format!("{} read {value} from key {key}", self.name(cycle[0].from)));
        }
        self.sentences.push(format!("{claim}, because {}", reasons.join(", and ")));
    }

    /// Tells the premises that a cycle needs, and then the cycle. Returns its edges.
    fn tell_cycle(&mut self, cycle: &[Edge], premises: &[&WriteOrder]) -> Vec<DependencyEdge> {
        self.named = cycle.iter().map(|edge| edge.from).collect();
        premises.iter().for_each(|order| self.tell_premise(order));
        let edge = |(from, edge): (usize, &Edge)| {
            let (to, dependency) = ((from + 1) % cycle.len(), edge.kind);
            let [key, before, after] = self.operands(edge);
            let (is_assumed, explanation) = (edge.premise.is_some(), self.clause(edge));
            DependencyEdge { from, to, dependency, key, before, after, is_assumed, explanation }
        };
        let edges: Vec<DependencyEdge> = cycle.iter().enumerate().map(edge).collect();
        let reasons: Vec<&str> = edges.iter().map(|edge| edge.explanation.as_str()).collect();
        let order: Vec<String> = (1..=cycle.len()).chain([1]).map(|at| format!("T{at}")).collect();
        self.sentences.push(reasons.join("; "));
        self.sentences.push(format!("So each comes before the next: {}", order.join(", ")));
        if premises.iter().any(|order| order.refutation.is_none()) {
            self.sentences.push("Every other supposition leads to a cycle too".into());
        }
        edges
    }

    /// Tells the steps of the transactions that have not been named yet.
    fn tell_others(&mut self) {
        let all = self.all;
        let step = |access: &InternedMicroOp| {
            let key = format_value(&all.key(access.key()));
            let text = |value: &u32| format_value(&all.value(*value));
            let found: Vec<String> = all.read_result(access).iter().map(text).collect();
            match access {
                InternedMicroOp::Write { value, .. } => {
                    let verb = if all.has_lists() { "appended" } else { "wrote" };
                    format!("{verb} {} to key {key}", text(value))
                }
                _ if found.is_empty() => format!("found none of these elements in key {key}"),
                _ => format!("found {} in key {key}", found.join(", ")),
            }
        };
        for at in all.indices() {
            if !self.named.contains(&at) && !all.steps(at).is_empty() {
                let steps: Vec<String> = all.accesses_of(at).iter().map(step).collect();
                let name = self.name(at);
                self.sentences.push(format!("{name} {}", steps.join(", then ")));
            }
        }
    }
}
