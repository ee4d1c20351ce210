//! Fair infinite runs, by end components (de Alfaro 1997).
//!
//! An end component is a strongly connected set of actions whose random outcomes all stay inside
//! it. The adversary can keep a run there with probability 1, and take each of its edges again and
//! again. Almost every infinite run ends in one.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use quorate_kernel::{Breach, Class, Group, LedgerOf, Process, ProcessSet, Protocol};

use rustc_hash::FxHashSet;

use super::state::{Obligation, State};
use super::verdict::Infinite;

/// One random outcome of an action.
pub(super) struct Edge<P: Protocol> {
    pub(super) to: usize,
    /// The obligations that the step meets, and the deliveries of what it sends.
    pub(super) met: Vec<Obligation<P>>,
    pub(super) sent: Vec<Obligation<P>>,
    /// The process that took the step, and the ledger after each observation that changed it.
    pub(super) moments: Vec<(Process, Rc<LedgerOf<P>>)>,
}

/// One choice of the adversary in one state.
pub(super) struct Action<P: Protocol> {
    pub(super) from: usize,
    pub(super) edges: Vec<Edge<P>>,
}

/// A judge that is told that the run is settled.
type Judge<'a, P> = dyn Fn(&LedgerOf<P>, &ProcessSet) -> Result<(), Breach> + 'a;

/// The judge's answer at one moment.
struct Moment {
    /// The process whose input or output has just changed the ledger.
    actor: Option<Process>,
    /// The processes that wait, or `None` if the judge does not object.
    witnesses: Option<Vec<Process>>,
}

impl Moment {
    fn names(&self, p: Process) -> bool {
        self.witnesses.as_ref().is_some_and(|witnesses| witnesses.contains(&p))
    }

    fn serves(&self, p: Process) -> bool {
        self.witnesses.is_none() || (self.actor == Some(p) && !self.names(p))
    }
}

/// The state graph.
pub(super) struct Graph<P: Protocol> {
    states: Vec<Rc<State<P>>>,
    actions: Vec<Action<P>>,
    /// The fair maximal end components, as lists of actions.
    fair: Vec<Vec<usize>>,
}

impl<P: Protocol> Graph<P> {
    pub(super) fn new(states: Vec<Rc<State<P>>>, actions: Vec<Action<P>>) -> Self {
        let mut graph = Self { states, actions, fair: Vec::new() };
        graph.fair = graph.fair_components((0..graph.actions.len()).collect());
        graph
    }

    /// The verdict on the fair infinite runs.
    pub(super) fn verdict(&self, group: Group, class: Class, judge: &Judge<'_, P>) -> Infinite {
        let mut worst = Infinite::Holds;
        for component in &self.fair {
            let faulty = self.states[self.actions[component[0]].from].faulty();
            let correct: Vec<Process> =
                group.processes().filter(|p| !faulty.contains(*p)).collect();
            let ask = |actor, ledger: &LedgerOf<P>| {
                let named = judge(ledger, &faulty).err().map(|breach| breach.witnesses);
                let all_if_none =
                    |named: Vec<_>| if named.is_empty() { correct.clone() } else { named };
                Moment { actor, witnesses: named.map(all_if_none) }
            };
            let moments_of = |edge: &Edge<P>| -> Vec<Moment> {
                let inside = edge.moments.iter().map(|(who, ledger)| ask(Some(*who), ledger));
                inside.chain([ask(None, &self.states[edge.to].ledger)]).collect()
            };
            let moments: BTreeMap<usize, Vec<Moment>> = (component.iter())
                .map(|&at| (at, self.actions[at].edges.iter().flat_map(moments_of).collect()))
                .collect();
            if class == Class::Persistence {
                if moments.values().flatten().any(|moment| moment.witnesses.is_some()) {
                    return Infinite::Violated;
                }
                continue;
            }
            for p in group.processes() {
                let starves = |action: &usize| !moments[action].iter().any(|at| at.serves(p));
                for part in
                    self.fair_components(component.iter().copied().filter(starves).collect())
                {
                    if part.iter().flat_map(|action| &moments[action]).any(|at| at.names(p)) {
                        return Infinite::Violated;
                    }
                    if correct.contains(&p) {
                        worst = Infinite::Inconclusive;
                    }
                }
            }
        }
        worst
    }

    /// The maximal end components among some actions in which a run can be weakly fair.
    fn fair_components(&self, mut actions: Vec<usize>) -> Vec<Vec<usize>> {
        loop {
            let arcs = actions.iter().map(|&at| &self.actions[at]);
            let arcs =
                arcs.flat_map(|action| action.edges.iter().map(|edge| (action.from, edge.to)));
            let root = strong_components(&arcs.collect::<Vec<_>>());
            let before = actions.len();
            actions.retain(|&at| {
                let Action { from, edges } = &self.actions[at];
                edges.iter().all(|edge| root[edge.to] == root[*from])
            });
            let mut components: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
            for &at in &actions {
                components.entry(root[self.actions[at].from]).or_default().push(at);
            }
            actions = components.values().flat_map(|part| self.sustained(part)).collect();
            if actions.len() == before {
                return components.into_values().filter(|part| self.is_fair(part)).collect();
            }
        }
    }

    /// The actions of a component, without the deliveries of messages that it does not send. A
    /// message that is sent once arrives finitely often, even on a lossy link.
    fn sustained(&self, component: &[usize]) -> Vec<usize> {
        let edges = |at: &usize| &self.actions[*at].edges;
        let sent: FxHashSet<_> =
            component.iter().flat_map(edges).flat_map(|edge| &edge.sent).collect();
        let is_unsent = |met| matches!(met, &Obligation::Delivery { .. }) && !sent.contains(met);
        let repeats = |at: &usize| edges(at).iter().flat_map(|edge| &edge.met).any(is_unsent);
        component.iter().copied().filter(|at| !repeats(at)).collect()
    }

    /// True if every obligation is met, or ceases to exist, somewhere in an end component.
    fn is_fair(&self, component: &[usize]) -> bool {
        let actions = || component.iter().map(|&at| &self.actions[at]);
        let states: BTreeSet<usize> = actions().map(|action| action.from).collect();
        self.states[self.actions[component[0]].from].obligations().all(|pending| {
            let is_met =
                actions().flat_map(|all| &all.edges).any(|edge| edge.met.contains(&pending));
            is_met || states.iter().any(|&at| self.states[at].obligations().all(|o| o != pending))
        })
    }
}

/// For each vertex, one vertex that stands for its strongly connected component (Kosaraju).
fn strong_components(arcs: &[(usize, usize)]) -> Vec<usize> {
    let size = arcs.iter().map(|&(from, to)| from.max(to) + 1).max().unwrap_or(0);
    let (mut forward, mut backward) = (vec![Vec::new(); size], vec![Vec::new(); size]);
    for &(from, to) in arcs {
        forward[from].push(to);
        backward[to].push(from);
    }
    let (mut seen, mut finished) = (vec![false; size], Vec::new());
    for &(start, _) in arcs {
        let mut path =
            Vec::from_iter((!std::mem::replace(&mut seen[start], true)).then_some(start));
        while let Some(&vertex) = path.last() {
            match forward[vertex].pop() {
                Some(next) if !std::mem::replace(&mut seen[next], true) => path.push(next),
                Some(_) => {}
                None => finished.extend(path.pop()),
            }
        }
    }
    let mut root = vec![usize::MAX; size];
    for &start in finished.iter().rev() {
        let mut open = vec![start];
        while let Some(vertex) = open.pop() {
            if root[vertex] == usize::MAX {
                root[vertex] = start;
                open.append(&mut backward[vertex]);
            }
        }
    }
    root
}
