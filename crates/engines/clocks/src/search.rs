//! The breadth-first search of states and zones.

use std::collections::VecDeque;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Instant;

use indexmap::IndexMap;
use quorate_checker::{SearchProgress, StopReason};
use quorate_kernel::Value;
use quorate_simulator::{RunPlan, ScheduledStep, StepKind, TypeErasedInstance};
use rustc_hash::FxBuildHasher;

use crate::constraints::StepOrder;
use crate::schedule::plan_of;
use crate::state::{Bounds, ClockUse, Refusal, State};
use crate::successors::{Successor, System};
use crate::zone::Zone;

/// The most variables and the most messages in a state. A protocol that sends instants without
/// waiting for answers has no bound on either, if its messages may be arbitrarily late.
const VARIABLES_MAX: usize = 24;
const MESSAGES_MAX: usize = 24;

/// How many paths without real times are tried with the coarse zones, and with the precise ones.
const COARSE_PATHS_MAX: u32 = 4;
const PRECISE_PATHS_MAX: u32 = 64;

/// The most counterexamples of one length among which the simplest is chosen.
const CANDIDATES_MAX: usize = 12;

/// How many comparisons of two zones take as long as one transition.
const COMPARISONS_PER_WORK: u64 = 64;

/// What is to be searched.
#[derive(Clone, Debug)]
pub struct Options {
    /// The vectors of inputs with which runs begin.
    pub inputs: Vec<Vec<Option<Value>>>,
    /// Bit k is set if the instance's requirement k is judged, on every prefix of a run.
    pub judged: u64,
    /// The bounds on a run.
    pub bounds: Bounds,
    /// The least delay of a message, in ticks. With 0, a message takes more than no time.
    pub least_delay_ticks: u64,
    /// The [work](Findings::work) after which the search gives up.
    pub work_max: Option<u64>,
    /// The work of running a handler or the monitors, where that of a transition is 1.
    pub call_work: u64,
    /// The time at which the search is stopped.
    pub deadline: Option<Instant>,
    /// The bytes that the zones may take.
    pub memory_bytes: u64,
}

/// How a search has ended.
#[derive(Clone, Debug)]
pub enum Ending {
    /// No run within the bounds violates a requirement.
    Proved,
    /// This run, which has real times and so many steps, violates a requirement.
    Violated(Box<RunPlan>, usize),
    /// Some path violates a requirement, and no real times were found for any such path.
    Unconfirmed,
    /// Some states have too many instants or messages, and none of the others violates anything.
    TooManyInstants,
    /// The work is spent.
    OutOfWork,
    /// A resource is spent, or the user has interrupted the search.
    Stopped(StopReason),
    /// The protocol does something that the search cannot follow.
    Refused(Refusal),
}

/// The result of a search.
#[derive(Clone, Debug)]
pub struct Findings {
    /// How the search has ended.
    pub ending: Ending,
    /// The pairs of a state and a zone that the last pass has expanded.
    pub states: u64,
    /// The steps that all passes have computed.
    pub transitions: u64,
    /// Those steps, the calls of the protocol's code, and the comparisons of zones.
    pub work: u64,
    /// The length of the longest path of the last pass.
    pub depth: u32,
    /// Whether the bound on timeouts has kept the search from a step.
    pub cuts_off_timeouts: bool,
    /// Whether the bound on rounds has.
    pub cuts_off_rounds: bool,
    /// Bit k is set if rule k has fired.
    pub fired_rules: u64,
    /// What the runs have done with time.
    pub clock_use: ClockUse,
}

/// A state with one of its zones.
struct Visit {
    state: usize,
    /// It is dropped once a larger zone of the same state is found.
    zone: Option<Zone>,
    /// The visit before this one, and the index of this one among its successors.
    parent: Option<(usize, usize)>,
    depth: u32,
}

/// A counterexample that the simulator has confirmed.
struct Candidate {
    plan: RunPlan,
    /// Its steps, with the first boots.
    length: usize,
    /// Its pauses, losses and crashes.
    faults: usize,
    /// The transitions that the search had computed when it found this one.
    transitions: u64,
}

/// What one pass has seen.
#[derive(Default)]
struct Graph {
    /// Each state, with its visits whose zones no other includes.
    states: IndexMap<State, Vec<usize>, FxBuildHasher>,
    visits: Vec<Visit>,
    waiting: VecDeque<usize>,
    bytes: usize,
}

struct Search<'a> {
    options: &'a Options,
    progress: &'a SearchProgress,
    system: System<'a>,
    states: u64,
    transitions: u64,
    /// How many known zones the new ones have been compared with.
    comparisons: u64,
    depth: u32,
}

/// Searches all runs of an instance whose model has clocks, and whose processes at most crash.
/// `is_confirmed` says whether the simulator sees a violation in a run.
///
/// # Panics
/// If the model has no clocks.
pub fn search<'a>(
    instance: &'a TypeErasedInstance<'a>,
    options: &'a Options,
    progress: &'a SearchProgress,
    is_confirmed: &dyn Fn(&RunPlan) -> bool,
) -> Findings {
    let Options { inputs, judged, bounds, least_delay_ticks, .. } = options;
    let system = System::new(instance, inputs, *judged, *bounds, *least_delay_ticks);
    let mut search =
        Search { options, progress, system, states: 0, transitions: 0, comparisons: 0, depth: 0 };

    let ending = loop {
        match search.pass(is_confirmed) {
            // The zones so far were extrapolated with too small constants.
            None => {}
            Some(Ending::Unconfirmed) if !search.system.time.is_precise.replace(true) => {}
            Some(ending) => break ending,
        }
    };
    Findings {
        ending,
        states: search.states,
        transitions: search.transitions,
        work: search.work(),
        depth: search.depth,
        cuts_off_timeouts: search.system.cuts_off_timeouts,
        cuts_off_rounds: search.system.cuts_off_rounds,
        fired_rules: search.system.fired_rules,
        clock_use: search.system.clock_use(),
    }
}

impl Graph {
    /// Adds a visit, unless a known zone of its state has all its times, and so all its runs.
    /// Returns the number of those zones.
    fn offer(
        &mut self,
        state: State,
        zone: Zone,
        parent: Option<(usize, usize)>,
        depth: u32,
    ) -> u64 {
        let state_bytes = 256 * state.nodes.len() + 128 * state.messages.len();
        let entry = self.states.entry(state);
        let index = entry.index();
        let known = entry.or_insert_with(|| {
            self.bytes += state_bytes;
            Vec::new()
        });
        let (visits, count) = (&mut self.visits, known.len() as u64);
        if known
            .iter()
            .filter_map(|visit| visits[*visit].zone.as_ref())
            .any(|it| it.includes(&zone))
        {
            return count;
        }

        known.retain(|visit| {
            let included = visits[*visit].zone.take_if(|smaller| zone.includes(smaller));
            self.bytes -= included.as_ref().map_or(0, Zone::bytes);
            included.is_none()
        });
        known.push(visits.len());
        self.waiting.push_back(visits.len());
        self.bytes += zone.bytes() + size_of::<Visit>();
        visits.push(Visit { state: index, zone: Some(zone), parent, depth });
        count
    }
}

impl Search<'_> {
    fn work(&self) -> u64 {
        let calls = self.system.handlers.calls * self.options.call_work;
        self.transitions + calls + self.comparisons / COMPARISONS_PER_WORK
    }

    /// Searches from the first states. Returns `None` if it has learned a larger constant.
    fn pass(&mut self, is_confirmed: &dyn Fn(&RunPlan) -> bool) -> Option<Ending> {
        let time = std::rc::Rc::clone(&self.system.time);
        time.has_learned.set(false);
        (self.states, self.depth) = (0, 0);
        let mut graph = Graph::default();
        for inputs in 0..self.options.inputs.len() {
            graph.offer(self.system.first_state(inputs), time.first_zone(), None, 0);
        }

        let paths_max = if time.is_precise.get() { PRECISE_PATHS_MAX } else { COARSE_PATHS_MAX };
        let mut unconfirmed = 0;
        let mut has_skipped = false;
        let mut candidates: Vec<Candidate> = Vec::new();
        while let Some(index) = graph.waiting.pop_front() {
            let Visit { state, zone: Some(zone), depth, .. } = &graph.visits[index] else {
                continue;
            };
            let (state, _) = graph.states.get_index(*state).expect("a visit has its state");
            let depth = *depth;

            // The first counterexample may have needless pauses, so a few more are compared with
            // it.
            let limit = self.limit_reached(&graph);
            if let Some(first) = candidates.first() {
                let is_enough = candidates.len() >= CANDIDATES_MAX
                    || candidates.iter().any(|candidate| candidate.faults == 0)
                    || depth as usize >= first.length
                    || self.transitions > 2 * first.transitions;
                if is_enough || limit.is_some() {
                    break;
                }
            } else if let Some(ending) = limit {
                // The zones are precise only after some path has lacked real times.
                let is_suspect = unconfirmed > 0 || time.is_precise.get();
                let is_out_of_work = matches!(ending, Ending::OutOfWork);
                return Some(if is_suspect && is_out_of_work {
                    Ending::Unconfirmed
                } else {
                    ending
                });
            }

            let successors = self.system.successors(state, zone, depth as usize);
            (self.states, self.depth) = (self.states + 1, depth);
            self.transitions += successors.len() as u64;
            if time.refusal.get().is_some() || time.has_learned.get() {
                break;
            }

            for (position, successor) in successors.into_iter().enumerate() {
                let Successor { state, branch, violated, .. } = successor;
                if violated != 0 {
                    match self.confirm(&graph, (index, position), is_confirmed) {
                        Some(candidate) => candidates.push(candidate),
                        None => unconfirmed += 1,
                    }
                } else if state.sites.len() > VARIABLES_MAX || state.messages.len() > MESSAGES_MAX {
                    has_skipped = true;
                } else {
                    self.comparisons +=
                        graph.offer(state, branch.zone.close(), Some((index, position)), depth + 1);
                }
            }
            if unconfirmed >= paths_max {
                break;
            }
        }

        if let Some(best) = candidates.into_iter().min_by_key(|candidate| candidate.faults) {
            let boots = best.plan.inputs.len();
            return Some(Ending::Violated(Box::new(best.plan), best.length.saturating_sub(boots)));
        }
        if let Some(refusal) = time.refusal.get() {
            return Some(Ending::Refused(refusal));
        }
        if time.has_learned.get() {
            return None;
        }
        Some(match (unconfirmed, has_skipped) {
            (0, false) => match time.reading_after_effect.get() {
                Some(place) => Ending::Refused(Refusal::ReadingAfterEffect(place)),
                None => Ending::Proved,
            },
            (0, true) => Ending::TooManyInstants,
            _ => Ending::Unconfirmed,
        })
    }

    fn limit_reached(&self, graph: &Graph) -> Option<Ending> {
        if self.options.work_max.is_some_and(|most| self.work() > most) {
            return Some(Ending::OutOfWork);
        }
        if !self.states.is_multiple_of(64) {
            return None;
        }

        self.progress.states.store(self.states, Relaxed);
        self.progress.depth.store(self.depth.into(), Relaxed);
        self.progress.frontier.store(graph.waiting.len() as u64, Relaxed);
        if graph.bytes as u64 > self.options.memory_bytes {
            return Some(Ending::Stopped(StopReason::Memory));
        }
        self.progress.stop_reason(self.options.deadline).map(Ending::Stopped)
    }

    /// Returns a counterexample if the path that ends with this step has real times.
    fn confirm(
        &mut self,
        graph: &Graph,
        last: (usize, usize),
        is_confirmed: &dyn Fn(&RunPlan) -> bool,
    ) -> Option<Candidate> {
        let mut positions = Vec::new();
        let mut step = Some(last);
        while let Some((visit, position)) = step {
            positions.push(position);
            step = graph.visits[visit].parent;
        }

        // The same steps give the same zones again, because nothing has been learned in this pass.
        let inputs = graph.states.get_index(graph.visits[last.0].state)?.0.inputs;
        let first = self.system.first_state(inputs);
        let mut path: Vec<Successor> = Vec::new();
        let mut zone = self.system.time.first_zone();
        for position in positions.into_iter().rev() {
            let state = path.last().map_or(&first, |step| &step.state);
            let step = self.system.successors(state, &zone, path.len()).swap_remove(position);
            zone = step.branch.zone.clone().close();
            path.push(step);
        }

        // A monitor may depend on the order of independent steps, so the total order is tried too.
        let plan = [StepOrder::Causal, StepOrder::Total].into_iter().find_map(|order| {
            let mut plan = plan_of(&self.system, &first, &path, order)?;
            plan.inputs.clone_from(&self.options.inputs[inputs]);
            is_confirmed(&plan).then_some(plan)
        })?;

        let is_fault = |step: &&ScheduledStep| match &step.kind {
            StepKind::Pause(_) | StepKind::Lose(_) | StepKind::Crash => true,
            StepKind::End { crash, .. } => crash.is_some(),
            _ => false,
        };
        let faults = plan.schedule.iter().filter(is_fault).count();
        Some(Candidate { plan, length: path.len(), faults, transitions: self.transitions })
    }
}
