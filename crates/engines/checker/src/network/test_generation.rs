//! Model-based test generation: runs that cover the state graph, for testing other implementations
//! (decision 0037).
//!
//! Each run takes a shortest path to an uncovered transition or edge, and continues greedily while
//! another uncovered one is nearby.

use indexmap::{IndexMap, IndexSet};
use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{Message, Problem, Process, Protocol, Value, humanise};
use rustc_hash::FxBuildHasher;

use super::global_state_encoding::EncodedGlobalState;
use super::graph_search_limits::GraphSearchLimits;
use super::model::step::{Step, StepKind};
use super::model::transition::{InitialState, LocalTransition};
use super::model::transition_system::TransitionSystem;
use super::model::worker_tables::WorkerTransitionCache;
use super::protocol::{ObservableEvent, ProcessEvent, ProtocolInterner};
use super::question::scope::NetworkQuestion;
use super::successors::SuccessorGenerator;
use super::successors::sink::{SuccessorInfo, SuccessorSink};
use crate::inputs_and_results::SearchProgress;

/// The number of steps beyond which a generated test run is not extended.
const RUN_LENGTH_MAX: usize = 60;
/// The maximum number of states searched for a nearby edge that no generated test has covered yet.
const LOOKAHEAD_STATES: usize = 64;

/// The number of coverage targets (transitions or edges) beyond which no more states are expanded
/// for generated tests. The next constant limits the number of expanded states.
const TARGETS_MAX: usize = 99_000;
const STATES_MAX: u32 = 1_000_000;

/// The coverage criterion for generated tests.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CoverageCriterion {
    /// The tests must cover each transition of a process: each event in each of its local states.
    Transitions,
    /// The tests must cover each edge of the state graph: each event in each global state.
    Edges,
}

/// The size and coverage of a generated test suite.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct TestSuiteStats {
    /// The number of generated test runs.
    pub runs: u64,
    /// The total number of steps in all generated test runs.
    pub steps: u64,
    /// The number of coverage targets (transitions or edges) that were found. The generated test
    /// runs cover all of them.
    pub covered: u64,
    /// The number of states expanded, if a limit prevented building the whole graph.
    pub partial: Option<u64>,
}

/// An event applied to a process under test, with its payload as text.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TestStimulus {
    /// The process starts from its stable storage.
    Start,
    /// The process under test receives this client request.
    Request(String),
    /// The process under test receives this message from the given sender.
    Receive(Process, String),
    /// The timer with this name fires at the process under test.
    Timeout(String),
    /// The process under test crashes.
    Crash,
}

/// One step of a generated test: an event and the protocol's expected reaction.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GeneratedTestStep {
    /// The process that takes the step.
    pub process: Process,
    /// The event that the test applies to the process in this step.
    pub stimulus: TestStimulus,
    /// The results that the process's random choices must be given in this test step, in order.
    pub choices: Vec<u32>,
    /// The results that the process's common coin tosses must be given in this test step, in order.
    pub coins: Vec<bool>,
    /// The messages that the process must send to others.
    pub sends: Vec<(Process, String)>,
    /// The outputs that the process must produce, in order.
    pub outputs: Vec<String>,
}

#[derive(Clone, Copy)]
struct CoverageEdge {
    from: u32,
    to: u32,
    step: Step,
    /// The id of the coverage target that this edge covers; 0 for none.
    item: u32,
}

#[derive(Default)]
struct CoverageGraph {
    /// The states in BFS order, each with `Ok(discovering edge)`, or `Err(root index)` for an
    /// initial state.
    states: IndexMap<Box<[u32]>, Result<u32, u32>, FxBuildHasher>,
    /// The edges, sorted by source state.
    edges: Vec<CoverageEdge>,
    /// For each coverage target, whether a generated test run has covered it.
    covered: Vec<bool>,
    partial: Option<u64>,
}

/// The steps enabled in a state, each with its successor, or `None` if it changes nothing.
struct EnabledStepsSink(Vec<(Step, Option<Vec<u32>>)>);

impl SuccessorSink for EnabledStepsSink {
    fn offer(&mut self, offer: &SuccessorInfo<'_>, write: &mut dyn FnMut(&mut Vec<u32>)) {
        let mut words = Vec::new();
        write(&mut words);
        self.0.push((offer.step, Some(words)));
    }

    fn self_loop(&mut self, step: Step, _: u64) {
        self.no_op(step);
    }

    fn no_op(&mut self, step: Step) {
        self.0.push((step, None));
    }
}

impl CoverageGraph {
    fn build(
        expander: &mut SuccessorGenerator<'_>,
        roots: &[InitialState],
        goal: CoverageCriterion,
        limits: &GraphSearchLimits<'_>,
    ) -> Self {
        let mut graph = Self::default();
        for (root, at) in roots.iter().zip(0..) {
            graph.states.entry(root.words[..].into()).or_insert(Err(at));
        }
        let mut items: IndexSet<[u32; 3], FxBuildHasher> = IndexSet::default();
        let mut from = 0;
        while let Some(words) = graph.states.get_index(from as usize).map(|one| one.0.clone()) {
            let bytes = graph.states.len() * (64 + 4 * words.len()) + graph.edges.len() * 48;
            if limits.stop_reason(bytes as u64).is_some()
                || items.len() > TARGETS_MAX
                || from == STATES_MAX
            {
                graph.partial = Some(from.into());
                break;
            }
            let state = EncodedGlobalState { words: &words, n: expander.n };
            let mut found = EnabledStepsSink(Vec::new());
            let fingerprint = state.fingerprint(expander.scope.fifo, &mut expander.tables);
            expander.expand(&words, fingerprint, &mut found);
            for (step, next) in found.0 {
                let local_state = state.local_states()[usize::from(step.process)];
                if is_cut_short(&mut expander.tables, local_state, step) {
                    continue;
                }
                let to = next.map_or(from, |next| {
                    let entry = graph.states.entry(next.into());
                    let to = entry.index() as u32;
                    entry.or_insert(Ok(graph.edges.len() as u32));
                    to
                });
                let key = [
                    if goal == CoverageCriterion::Edges { from } else { local_state },
                    step.event,
                    step.branch,
                ];
                let item =
                    if step.kind == StepKind::Gst { 0 } else { items.insert_full(key).0 + 1 };
                graph.edges.push(CoverageEdge { from, to, step, item: item as u32 });
            }
            from += 1;
        }
        graph.covered = (0..=items.len()).map(|item| item == 0).collect();
        graph
    }

    fn is_uncovered(&self, edge: &CoverageEdge) -> bool {
        !self.covered[edge.item as usize]
    }

    /// Builds a test run through `state` that covers new coverage targets, and returns the index of
    /// its initial state and its edges.
    fn run_through(&mut self, state: u32) -> (usize, Vec<CoverageEdge>) {
        let (mut run, mut at) = (Vec::new(), state);
        let root = loop {
            match self.states[at as usize] {
                Ok(edge) => run.insert(0, self.edges[edge as usize]),
                Err(root) => break root as usize,
            }
            at = run[0].from;
        };
        at = state;
        while let Some(path) = self.path_to_uncovered(at) {
            for edge in path {
                self.covered[edge.item as usize] = true;
                at = edge.to;
                run.push(edge);
            }
            if run.len() >= RUN_LENGTH_MAX {
                break;
            }
        }
        (root, run)
    }

    /// Returns a short path from `state` that ends in an uncovered edge, preferring self-loops.
    fn path_to_uncovered(&self, state: u32) -> Option<Vec<CoverageEdge>> {
        let mut paths = vec![(state, Vec::new())];
        for next in 0.. {
            let (at, path) = paths.get(next)?.clone();
            let later = &self.edges[self.edges.partition_point(|edge| edge.from < at)..];
            let out = later.iter().take_while(|edge| edge.from == at);
            let longer = |edge: &CoverageEdge| [&path[..], &[*edge]].concat();
            if let Some(edge) =
                out.clone().filter(|one| self.is_uncovered(one)).min_by_key(|one| one.to != at)
            {
                return Some(longer(edge));
            }
            for edge in out {
                if paths.len() < LOOKAHEAD_STATES
                    && paths.iter().all(|(known, _)| *known != edge.to)
                {
                    paths.push((edge.to, longer(edge)));
                }
            }
        }
        None
    }
}

/// Returns true if a crash interrupts the step. A test cannot force that on an implementation.
fn is_cut_short(tables: &mut WorkerTransitionCache<'_>, local_state: u32, step: Step) -> bool {
    !matches!(step.kind, StepKind::Gst | StepKind::Crash) && {
        let (first, _) = tables.transition_range(local_state, step.event);
        tables.effects((first + step.branch) as usize).crashed
    }
}

pub(crate) fn generate_tests(
    question: &NetworkQuestion<'_, AnyProtocol>,
    goal: CoverageCriterion,
    progress: &SearchProgress,
    name: &dyn Fn(Value) -> String,
    emit: &mut dyn FnMut(&[GeneratedTestStep]),
) -> TestSuiteStats {
    let budget = question.budget;
    let limits = GraphSearchLimits {
        deadline: budget.deadline,
        memory_bytes: budget.memory_bytes,
        progress,
    };
    let mut model = ProtocolInterner::new(question);
    let roots = model.roots();
    let model = std::sync::Mutex::new(model);
    let mut expander = SuccessorGenerator::new(
        WorkerTransitionCache::new(&model),
        &question.scope,
        question.slot_count(),
    );
    let mut graph = CoverageGraph::build(&mut expander, &roots, goal, &limits);
    let mut model = model.into_inner().unwrap_or_else(std::sync::PoisonError::into_inner);
    let mut size = TestSuiteStats {
        covered: graph.covered.len() as u64 - 1,
        partial: graph.partial,
        ..TestSuiteStats::default()
    };
    for at in 0..graph.edges.len() {
        while graph.is_uncovered(&graph.edges[at]) {
            let (root, edges) = graph.run_through(graph.edges[at].from);
            let run = describe(&mut model, &roots[root], &edges, name);
            size.runs += 1;
            size.steps += run.len() as u64;
            emit(&run);
        }
    }
    size
}

/// Converts a path into test steps, beginning with the start of each process. Steps of traitors are
/// omitted.
fn describe(
    model: &mut ProtocolInterner<'_, AnyProtocol>,
    root: &InitialState,
    edges: &[CoverageEdge],
    name: &dyn Fn(Value) -> String,
) -> Vec<GeneratedTestStep> {
    let mut local_states = root.words[..model.question.slot_count()].to_vec();
    let mut run = Vec::new();
    for (process, local_state) in (0..).map(Process).zip(&local_states) {
        let boots = model.first_boot(process, root.initial_config as u16);
        let boot = boots.iter().find(|boot| boot.local_state == *local_state);
        run.extend(boot.map(|boot| test_step(model, (process, TestStimulus::Start), boot, name)));
    }
    for step in edges.iter().map(|edge| edge.step).filter(|step| step.kind != StepKind::Gst) {
        let local_state = &mut local_states[usize::from(step.process)];
        let transition =
            model.distinct_transitions(*local_state, step.event).swap_remove(step.branch as usize);
        *local_state = transition.local_state;
        let stimulus =
            match (&model.events[step.event as usize], model.entries_of(transition.entry)) {
                (ProcessEvent::Message { from, message, .. }, _) => {
                    TestStimulus::Receive(*from, message.label(name))
                }
                (ProcessEvent::Timer { timer, .. }, _) => {
                    TestStimulus::Timeout(humanise(timer, name))
                }
                (ProcessEvent::Crash { .. }, _) => TestStimulus::Crash,
                (_, [ObservableEvent::Input(input), ..]) => {
                    TestStimulus::Request(humanise(input, name))
                }
                _ => TestStimulus::Start,
            };
        run.push(test_step(model, (Process(step.process), stimulus), &transition, name));
    }
    run.retain(|step| {
        !model.question.initial_configs[root.initial_config].traitors.contains(step.process)
    });
    run
}

fn test_step(
    model: &ProtocolInterner<'_, AnyProtocol>,
    (process, stimulus): (Process, TestStimulus),
    transition: &LocalTransition,
    name: &dyn Fn(Value) -> String,
) -> GeneratedTestStep {
    let sent = |event: &u32| match &model.events[*event as usize] {
        ProcessEvent::Message { to, message, .. } => Some((*to, message.label(name))),
        _ => None,
    };
    let output = |entry: &ObservableEvent<AnyProtocol>| match entry {
        ObservableEvent::Output(output) => {
            Some(<AnyProtocol as Protocol>::Problem::show(output, name))
        }
        _ => None,
    };
    GeneratedTestStep {
        process,
        stimulus,
        choices: transition.details.choices.clone(),
        coins: transition.tosses.iter().map(|(_, coin)| *coin).collect(),
        sends: transition.sends.iter().filter_map(sent).collect(),
        outputs: model.entries_of(transition.entry).iter().filter_map(output).collect(),
    }
}
