//! Checks liveness on fair infinite runs by maximal end component decomposition (de Alfaro 1997).
//!
//! An end component is a strongly connected set of actions whose random outcomes all stay inside
//! it. The adversary can keep a run there with probability 1, and take each of its edges infinitely
//! often. Almost every infinite run eventually stays in one.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use quorate_kernel::{
    Group, ObservationsOf, Process, ProcessSet, Protocol, RequirementClass, Violation,
};

use rustc_hash::FxHashSet;

use super::global_state::{FairnessObligation, GlobalState};
use super::verdict::LivenessVerdict;

/// An edge of the Markov decision process: one random outcome of a choice of the adversary.
pub(super) struct MdpEdge<P: Protocol> {
    pub(super) to: usize,
    /// The fairness obligations that the step discharges.
    pub(super) discharged: Vec<FairnessObligation<P>>,
    pub(super) sent: Vec<FairnessObligation<P>>,
    /// For each input, output or fault of the step that changed the recorded history, the acting
    /// process and the history just after it.
    pub(super) snapshots: Vec<(Process, Rc<ObservationsOf<P>>)>,
}

/// An action of the Markov decision process: one choice of the adversary in one state, with its
/// random outcomes.
pub(super) struct MdpAction<P: Protocol> {
    pub(super) from: usize,
    pub(super) edges: Vec<MdpEdge<P>>,
}

/// A function that checks a requirement on a run's recorded inputs and outputs, given the faulty
/// processes, as if the run were complete.
type RequirementMonitorFn<'a, P> =
    dyn Fn(&ObservationsOf<P>, &ProcessSet) -> Result<(), Violation> + 'a;

/// The result of checking a liveness requirement at one point of a run: which processes still wait.
struct LivenessMonitorResult {
    /// The process whose input or output has just been recorded, or `None` at the end of a step.
    actor: Option<Process>,
    /// The processes that still wait for the liveness requirement to be met, or `None` if it is
    /// satisfied. If the violation names no process, these are all correct processes.
    witnesses: Option<Vec<Process>>,
}

impl LivenessMonitorResult {
    fn is_waiting(&self, p: Process) -> bool {
        self.witnesses.as_ref().is_some_and(|witnesses| witnesses.contains(&p))
    }

    fn serves(&self, p: Process) -> bool {
        self.witnesses.is_none() || (self.actor == Some(p) && !self.is_waiting(p))
    }
}

/// The state graph as a Markov decision process, with its fair maximal end components.
pub(super) struct MdpGraph<P: Protocol> {
    states: Vec<Rc<GlobalState<P>>>,
    actions: Vec<MdpAction<P>>,
    /// The maximal end components in which a run can be fair, each as a list of indices into
    /// `actions`.
    fair: Vec<Vec<usize>>,
}

impl<P: Protocol> MdpGraph<P> {
    pub(super) fn new(states: Vec<Rc<GlobalState<P>>>, actions: Vec<MdpAction<P>>) -> Self {
        let mut graph = Self { states, actions, fair: Vec::new() };
        graph.fair = graph.fair_components((0..graph.actions.len()).collect());
        graph
    }

    /// Checks a liveness requirement, given as `monitor`, on all fair infinite runs.
    pub(super) fn verdict(
        &self,
        group: Group,
        class: RequirementClass,
        monitor: &RequirementMonitorFn<'_, P>,
    ) -> LivenessVerdict {
        let mut worst = LivenessVerdict::Holds;
        for component in &self.fair {
            let faulty = self.states[self.actions[component[0]].from].faulty();
            let correct: Vec<Process> =
                group.processes().filter(|p| !faulty.contains(*p)).collect();
            let evaluate = |actor, observations: &ObservationsOf<P>| {
                let named =
                    monitor(observations, &faulty).err().map(|violation| violation.witnesses);
                let all_if_none =
                    |named: Vec<_>| if named.is_empty() { correct.clone() } else { named };
                LivenessMonitorResult { actor, witnesses: named.map(all_if_none) }
            };
            let results_of = |edge: &MdpEdge<P>| -> Vec<LivenessMonitorResult> {
                let inside = edge
                    .snapshots
                    .iter()
                    .map(|(who, observations)| evaluate(Some(*who), observations));
                inside.chain([evaluate(None, &self.states[edge.to].observations)]).collect()
            };
            let snapshots: BTreeMap<usize, Vec<LivenessMonitorResult>> = (component.iter())
                .map(|&at| (at, self.actions[at].edges.iter().flat_map(results_of).collect()))
                .collect();
            if class == RequirementClass::Persistence {
                if snapshots.values().flatten().any(|moment| moment.witnesses.is_some()) {
                    return LivenessVerdict::Violated;
                }
                continue;
            }
            for p in group.processes() {
                let starves = |action: &usize| !snapshots[action].iter().any(|at| at.serves(p));
                for part in
                    self.fair_components(component.iter().copied().filter(starves).collect())
                {
                    if part.iter().flat_map(|action| &snapshots[action]).any(|at| at.is_waiting(p))
                    {
                        return LivenessVerdict::Violated;
                    }
                    if correct.contains(&p) {
                        worst = LivenessVerdict::Inconclusive;
                    }
                }
            }
        }
        worst
    }

    /// Returns the maximal end components of `actions` in which a run can be weakly fair.
    fn fair_components(&self, mut actions: Vec<usize>) -> Vec<Vec<usize>> {
        loop {
            let arcs = actions.iter().map(|&at| &self.actions[at]);
            let arcs =
                arcs.flat_map(|action| action.edges.iter().map(|edge| (action.from, edge.to)));
            let root = strong_components(&arcs.collect::<Vec<_>>());
            let before = actions.len();
            actions.retain(|&at| {
                let MdpAction { from, edges } = &self.actions[at];
                edges.iter().all(|edge| root[edge.to] == root[*from])
            });
            let mut components: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
            for &at in &actions {
                components.entry(root[self.actions[at].from]).or_default().push(at);
            }
            let parts = components.values().map(|part| self.without_unsent_deliveries(part));
            actions = parts.flat_map(|part| self.without_endless_losses(&part)).collect();
            if actions.len() == before {
                return components.into_values().filter(|part| self.is_fair(part)).collect();
            }
        }
    }

    /// Returns the actions of a component, without deliveries of messages that it never sends. A
    /// message sent once arrives only finitely often, even on a lossy link.
    fn without_unsent_deliveries(&self, component: &[usize]) -> Vec<usize> {
        let edges = |at: &usize| &self.actions[*at].edges;
        let sent: FxHashSet<_> =
            component.iter().flat_map(edges).flat_map(|edge| &edge.sent).collect();
        let is_unsent = |discharged| {
            matches!(discharged, &FairnessObligation::Delivery { .. }) && !sent.contains(discharged)
        };
        let repeats =
            |at: &usize| edges(at).iter().flat_map(|edge| &edge.discharged).any(is_unsent);
        component.iter().copied().filter(|at| !repeats(at)).collect()
    }

    /// Returns the actions of a component, without those that send a message between correct
    /// processes which it never delivers. Under fair loss, a message that is sent infinitely often
    /// arrives.
    fn without_endless_losses(&self, component: &[usize]) -> Vec<usize> {
        let edges = |at: &usize| &self.actions[*at].edges;
        let delivered: FxHashSet<_> =
            component.iter().flat_map(edges).flat_map(|edge| &edge.discharged).collect();
        let loses = |edge: &MdpEdge<P>| {
            let nodes = &self.states[edge.to].nodes;
            edge.sent.iter().filter(|sent| !delivered.contains(sent)).any(|sent| {
                let FairnessObligation::Delivery { from, to, .. } = sent else { return false };
                nodes[*from].is_correct() && nodes[*to].is_correct()
            })
        };
        component.iter().copied().filter(|at| !edges(at).iter().any(loses)).collect()
    }

    /// Returns true if an end component is weakly fair: every fairness obligation is discharged, or
    /// ceases to exist, somewhere in it.
    fn is_fair(&self, component: &[usize]) -> bool {
        let actions = || component.iter().map(|&at| &self.actions[at]);
        let states: BTreeSet<usize> = actions().map(|action| action.from).collect();
        self.states[self.actions[component[0]].from].obligations().all(|pending| {
            let is_met =
                actions().flat_map(|all| &all.edges).any(|edge| edge.discharged.contains(&pending));
            is_met || states.iter().any(|&at| self.states[at].obligations().all(|o| o != pending))
        })
    }
}

/// Returns, for each vertex, a representative of its strongly connected component (Kosaraju's
/// algorithm).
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
