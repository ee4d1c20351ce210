//! Runs that cover the state graph, as tests for other implementations (decision 0037).
//!
//! Each run takes a shortest way to something that is not covered yet. From there it goes on as
//! long as something else is near.

use indexmap::{IndexMap, IndexSet};
use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{Message, Problem, Process, Protocol, Value, worded};
use rustc_hash::FxBuildHasher;

use super::limits::Limits;
use super::model::source::Model;
use super::model::step::{Kind, Step};
use super::model::tables::Tables;
use super::model::transition::{Root, Transition};
use super::protocol::{Entry, Event, Interner};
use super::question::scope::Inquiry;
use super::state::State;
use super::successors::Expander;
use super::successors::offers::{Offer, Sink};
use crate::question::Progress;

/// The number of steps after which a run does not go on.
const LENGTH: usize = 60;
/// The number of states that are looked at for a way to go on.
const NEAR: usize = 64;

/// The largest number of things to cover, and of states in which they are looked for.
const ITEMS_MAX: usize = 99_000;
const STATES_MAX: u32 = 1_000_000;

/// The things that runs have to cover.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Goal {
    /// Each transition of a process: each event in each of its local states.
    Transitions,
    /// Each edge of the state graph: each event in each state of the whole group.
    Edges,
}

/// The size of a set of runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Cover {
    /// The number of runs.
    pub runs: u64,
    /// The number of their steps.
    pub steps: u64,
    /// The number of transitions or edges that were found. The runs cover all.
    pub covered: u64,
    /// The number of states in which they were found, if there are more states.
    pub partial: Option<u64>,
}

/// An event at a process, in words.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Stimulus {
    /// It starts, with what it has stored.
    Start,
    /// It is given this input.
    Request(String),
    /// It receives this message from a process.
    Receive(Process, String),
    /// This timer fires.
    Timeout(String),
    /// It crashes.
    Crash,
}

/// An event, and the reaction of the protocol.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TestStep {
    /// The process.
    pub process: Process,
    /// The event.
    pub stimulus: Stimulus,
    /// The results of its random choices, in order.
    pub choices: Vec<u32>,
    /// The results of its tosses of the common coin, in order.
    pub coins: Vec<bool>,
    /// Its messages to other processes.
    pub sends: Vec<(Process, String)>,
    /// Its outputs, in order.
    pub outputs: Vec<String>,
}

#[derive(Clone, Copy)]
struct Edge {
    from: u32,
    to: u32,
    step: Step,
    /// The number of what it covers. Number 0 stands for nothing.
    item: u32,
}

#[derive(Default)]
struct Graph {
    /// The states in the order of their distance, each with the edge that found it. A root has its
    /// own number as an error.
    states: IndexMap<Box<[u32]>, Result<u32, u32>, FxBuildHasher>,
    /// The edges, in the order of the states that they leave.
    edges: Vec<Edge>,
    /// True for each item that a run has covered.
    covered: Vec<bool>,
    partial: Option<u64>,
}

/// The steps from a state, each with its successor unless it changes nothing.
struct Successors(Vec<(Step, Option<Vec<u32>>)>);

impl Sink for Successors {
    fn offer(&mut self, offer: &Offer<'_>, write: &mut dyn FnMut(&mut Vec<u32>)) {
        let mut words = Vec::new();
        write(&mut words);
        self.0.extend(offer.steps.last().map(|step| (*step, Some(words))));
    }

    fn stay(&mut self, step: Step, _: u64) {
        self.still(step);
    }

    fn still(&mut self, step: Step) {
        self.0.push((step, None));
    }
}

impl Graph {
    fn build(expander: &mut Expander<'_>, roots: &[Root], goal: Goal, limits: &Limits<'_>) -> Self {
        let mut graph = Self::default();
        for (root, at) in roots.iter().zip(0..) {
            graph.states.entry(root.words[..].into()).or_insert(Err(at));
        }
        let mut items: IndexSet<[u32; 3], FxBuildHasher> = IndexSet::default();
        let mut from = 0;
        while let Some(words) = graph.states.get_index(from as usize).map(|one| one.0.clone()) {
            let bytes = graph.states.len() * (64 + 4 * words.len()) + graph.edges.len() * 48;
            if limits.stop(bytes as u64).is_some() || items.len() > ITEMS_MAX || from == STATES_MAX
            {
                graph.partial = Some(from.into());
                break;
            }
            let state = State { words: &words, n: expander.n };
            let mut found = Successors(Vec::new());
            expander.expand(&words, 0, &mut found);
            for (step, next) in found.0 {
                let seat = state.seats()[usize::from(step.process)];
                if is_cut_short(&mut expander.tables, seat, step) {
                    continue;
                }
                let to = next.map_or(from, |next| {
                    let entry = graph.states.entry(next.into());
                    let to = entry.index() as u32;
                    entry.or_insert(Ok(graph.edges.len() as u32));
                    to
                });
                let key = [if goal == Goal::Edges { from } else { seat }, step.event, step.landing];
                let item = if step.kind == Kind::Calm { 0 } else { items.insert_full(key).0 + 1 };
                graph.edges.push(Edge { from, to, step, item: item as u32 });
            }
            from += 1;
        }
        graph.covered = (0..=items.len()).map(|item| item == 0).collect();
        graph
    }

    fn is_new(&self, edge: &Edge) -> bool {
        !self.covered[edge.item as usize]
    }

    /// Makes a run through a state, and returns its root and its edges.
    fn run_through(&mut self, state: u32) -> (usize, Vec<Edge>) {
        let (mut run, mut at) = (Vec::new(), state);
        let root = loop {
            match self.states[at as usize] {
                Ok(edge) => run.insert(0, self.edges[edge as usize]),
                Err(root) => break root as usize,
            }
            at = run[0].from;
        };
        at = state;
        while let Some(way) = self.way_to_new(at) {
            for edge in way {
                self.covered[edge.item as usize] = true;
                at = edge.to;
                run.push(edge);
            }
            if run.len() >= LENGTH {
                break;
            }
        }
        (root, run)
    }

    /// A short way from a state whose last edge is not covered. Edges that stay come first.
    fn way_to_new(&self, state: u32) -> Option<Vec<Edge>> {
        let mut ways = vec![(state, Vec::new())];
        for next in 0.. {
            let (at, way) = ways.get(next)?.clone();
            let later = &self.edges[self.edges.partition_point(|edge| edge.from < at)..];
            let out = later.iter().take_while(|edge| edge.from == at);
            let longer = |edge: &Edge| [&way[..], &[*edge]].concat();
            if let Some(edge) =
                out.clone().filter(|one| self.is_new(one)).min_by_key(|one| one.to != at)
            {
                return Some(longer(edge));
            }
            for edge in out {
                if ways.len() < NEAR && ways.iter().all(|(known, _)| *known != edge.to) {
                    ways.push((edge.to, longer(edge)));
                }
            }
        }
        None
    }
}

/// True if a crash ends a step early. A test cannot do that to an implementation.
fn is_cut_short(tables: &mut Tables<'_>, seat: u32, step: Step) -> bool {
    !matches!(step.kind, Kind::Calm | Kind::Crash) && {
        let (first, _) = tables.land(seat, step.event);
        tables.known[(first + step.landing) as usize].landing.crashed
    }
}

pub(crate) fn cover(
    inquiry: &Inquiry<'_, AnyProtocol>,
    goal: Goal,
    progress: &Progress,
    name: &dyn Fn(Value) -> String,
    take: &mut dyn FnMut(&[TestStep]),
) -> Cover {
    let budget = inquiry.budget;
    let limits = Limits { deadline: budget.deadline, memory_bytes: budget.memory_bytes, progress };
    let mut model = Interner::new(inquiry);
    let roots = model.roots();
    let model = std::sync::Mutex::new(model);
    let mut expander = Expander::new(Tables::new(&model), &inquiry.scope, inquiry.seats());
    let mut graph = Graph::build(&mut expander, &roots, goal, &limits);
    let mut model = model.into_inner().unwrap_or_else(std::sync::PoisonError::into_inner);
    let mut size = Cover {
        covered: graph.covered.len() as u64 - 1,
        partial: graph.partial,
        ..Cover::default()
    };
    for at in 0..graph.edges.len() {
        while graph.is_new(&graph.edges[at]) {
            let (root, edges) = graph.run_through(graph.edges[at].from);
            let run = describe(&mut model, &roots[root], &edges, name);
            size.runs += 1;
            size.steps += run.len() as u64;
            take(&run);
        }
    }
    size
}

/// Puts a run into words. It begins with the start of each process that is no traitor.
fn describe(
    model: &mut Interner<'_, AnyProtocol>,
    root: &Root,
    edges: &[Edge],
    name: &dyn Fn(Value) -> String,
) -> Vec<TestStep> {
    let mut seats = root.words[..model.inquiry.seats()].to_vec();
    let mut run = Vec::new();
    for (process, seat) in (0..).map(Process).zip(&seats) {
        let boots = model.first(process, root.beginning as u16);
        let boot = boots.iter().find(|boot| boot.seat == *seat);
        run.extend(boot.map(|boot| react(model, (process, Stimulus::Start), boot, name)));
    }
    for step in edges.iter().map(|edge| edge.step).filter(|step| step.kind != Kind::Calm) {
        let seat = &mut seats[usize::from(step.process)];
        let transition = model.land(*seat, step.event).swap_remove(step.landing as usize);
        *seat = transition.seat;
        let stimulus =
            match (&model.events[step.event as usize], model.entries_of(transition.entry)) {
                (Event::Message { from, message, .. }, _) => {
                    Stimulus::Receive(*from, message.label(name))
                }
                (Event::Timer { timer, .. }, _) => Stimulus::Timeout(worded(timer, name)),
                (Event::Crash { .. }, _) => Stimulus::Crash,
                (_, [Entry::Input(input), ..]) => Stimulus::Request(worded(input, name)),
                _ => Stimulus::Start,
            };
        run.push(react(model, (Process(step.process), stimulus), &transition, name));
    }
    run.retain(|step| !model.inquiry.beginnings[root.beginning].traitors.contains(step.process));
    run
}

fn react(
    model: &Interner<'_, AnyProtocol>,
    (process, stimulus): (Process, Stimulus),
    transition: &Transition,
    name: &dyn Fn(Value) -> String,
) -> TestStep {
    let sent = |event: &u32| match &model.events[*event as usize] {
        Event::Message { to, message, .. } => Some((*to, message.label(name))),
        _ => None,
    };
    let output = |entry: &Entry<AnyProtocol>| match entry {
        Entry::Output(output) => Some(<AnyProtocol as Protocol>::Problem::show(output, name)),
        _ => None,
    };
    TestStep {
        process,
        stimulus,
        choices: transition.how.lots.clone(),
        coins: transition.tosses.iter().map(|(_, coin)| *coin).collect(),
        sends: transition.sends.iter().filter_map(sent).collect(),
        outputs: model.entries_of(transition.entry).iter().filter_map(output).collect(),
    }
}
