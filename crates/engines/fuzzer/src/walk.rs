//! Short random walks without time, with few timeouts and restarts.
//!
//! An event gets a random priority when it becomes possible, and the highest happens next (Yuan,
//! Yang, Gu 2018). So a message can wait for a whole ballot. Short walks share most of their local
//! steps, which are memoised, so they cost far less than runs of the simulator. Most walks go on
//! from a state in which an earlier one has met a new pair of local states.

use std::rc::Rc;

use quorate_kernel::{Process, TimerCommand};
use rustc_hash::FxHashSet;

use crate::execution::{
    Action, Execution, GlobalState, InitialConfig, LoggedStep, NodeSet, contains,
};
use crate::job::{FoundBy, Job, JobResult, Method};
use crate::random::Random;
use crate::schedule::Schedule;
use crate::transitions::Id;

/// The largest number of steps in a walk, for each pair of nodes.
const STEPS_PER_LINK: u64 = 8;

/// The number of draws of inputs and traitors, which the walks take in turn.
const STARTS: u16 = 64;

/// The largest number of states from which walks can go on.
const KEPT_MAX: usize = 8_192;

/// The work of copying a walk, in units of a memoised step.
const WALK_WORK: u64 = 12;

/// The mean number of walks that go on from a kept state.
const USES: usize = 16;

/// The most timeouts and restarts of a walk. In a split, the timeouts count for each node.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Stage {
    timeouts: usize,
    restarts: usize,
}

/// Each stage gets an equal share of the work. Fewer faults leave fewer states to cover.
const STAGES: [Stage; 5] = [
    Stage { timeouts: 1, restarts: 0 },
    Stage { timeouts: 2, restarts: 0 },
    Stage { timeouts: 2, restarts: 0 },
    Stage { timeouts: 2, restarts: 1 },
    Stage { timeouts: 3, restarts: 2 },
];

/// An event that can happen.
#[derive(Clone, Copy)]
struct Pending {
    /// Whether it waits for all events of which that is not true.
    is_last: bool,
    priority: u64,
    node: u8,
    action: Action,
}

impl Pending {
    fn is_timeout(&self) -> bool {
        matches!(self.action, Action::Timeout(_))
    }

    fn link(&self) -> Option<(u8, u8)> {
        if let Action::Receive { from, .. } = self.action { Some((from, self.node)) } else { None }
    }
}

/// A run so far.
#[derive(Clone)]
struct Walk {
    state: GlobalState,
    steps: Vec<LoggedStep>,
    /// The events in the order in which they became possible.
    pending: Vec<Pending>,
    /// No message passes between these nodes and the others.
    side: NodeSet,
    timeouts: usize,
}

struct Walker<'a> {
    execution: Execution<'a>,
    random: Random,
    /// The pairs of local states that have occurred together.
    seen: FxHashSet<(Id, Id)>,
    kept: Vec<Walk>,
    stage: Stage,
}

/// Makes walks until one violates safety, or the job's work is done.
pub(crate) fn run_walks(job: &Job<'_>, method: Method) -> JobResult {
    let mut execution = Execution::new(job);
    let (mut random, mut result) = (Random::new(job.seed), JobResult::default());
    let starts = Vec::from_iter((0..STARTS).map(|at| {
        let traitor = Process(at % execution.adversary.members);
        let initial = Rc::new(InitialConfig::draw(&mut execution, traitor, &mut random));
        execution.unbooted(&initial)
    }));
    let (seen, kept) = Default::default();
    let mut walker = Walker { execution, random, seen, kept, stage: STAGES[0] };
    for start in starts.iter().cycle().take_while(|_| !(job.is_stopped)()) {
        let at = walker.execution.transitions.work * STAGES.len() as u64 / job.work.max(1);
        let Some(&stage) = STAGES.get(at as usize) else { break };
        if stage != walker.stage || walker.kept.is_empty() {
            (walker.stage, (walker.seen, walker.kept)) = (stage, Default::default());
        }
        result.runs += 1;
        let mut walk = walker.resume().unwrap_or_else(|| walker.begin(start, method));
        if let Some(requirement) = walker.finish(&mut walk) {
            let schedule = Schedule { initial: walk.state.initial, steps: walk.steps };
            result.finding =
                Some(schedule.finding(&mut walker.execution, requirement, FoundBy::Walk));
            break;
        }
    }
    let transitions = &walker.execution.transitions;
    JobResult { work: transitions.work, cited: transitions.cited, ..result }
}

/// Draws half of the correct processes and one copy of each traitor, with like inputs if it can.
fn draw_side(initial: &InitialConfig, random: &mut Random) -> NodeSet {
    let (inputs, n) = (&initial.inputs, initial.inputs.len());
    let mut side = Vec::from_iter((0..n).filter(|at| !contains(initial.byzantine, *at as u8)));
    random.shuffle(&mut side);
    if random.chance(4) {
        side.sort_by_key(|at| inputs[*at]);
    }
    side.truncate((side.len() + random.below(2)) / 2);
    for (twin, at) in initial.twins.iter().zip(n..) {
        side.push(if twin.input < inputs[twin.of.index()] { at } else { twin.of.index() });
    }
    side.into_iter().fold(0, |set, node| set | 1 << node)
}

impl Walker<'_> {
    /// Boots the nodes, and adds the requests and the restarts.
    fn begin(&mut self, start: &GlobalState, method: Method) -> Walk {
        let (initial, nodes) = (&start.initial, start.nodes.len());
        let side =
            if method == Method::SplitBrain { draw_side(initial, &mut self.random) } else { 0 };
        let (steps, pending) = Default::default();
        let mut walk = Walk { state: start.clone(), steps, pending, side, timeouts: 0 };
        (0..nodes as u8).for_each(|node| self.step(&mut walk, node, Action::Boot));
        let may_be_late = self.execution.instance.plan_generator.late_requests;
        for (requests, node) in initial.requests.iter().zip(0..) {
            for request in requests {
                match may_be_late || request.at_ticks > 0 {
                    true => walk.pending.push(self.event(node, Action::Request, false)),
                    false => self.step(&mut walk, node, Action::Request),
                }
            }
        }
        for _ in 0..self.stage.restarts {
            let node = self.random.below(nodes) as u8;
            if self.execution.may_restart(initial, node) {
                walk.pending.push(self.event(node, Action::Restart, false));
            }
        }
        walk
    }

    /// Mostly returns a kept walk, with new priorities. Each is dropped after a few uses.
    fn resume(&mut self) -> Option<Walk> {
        let at = self.random.below(self.kept.len());
        let mut walk = self.kept.get(at).filter(|_| self.random.chance(7))?.clone();
        if self.random.below(USES) == 0 {
            self.kept.swap_remove(at);
        }
        for one in &mut walk.pending {
            one.priority = self.random.bits();
        }
        Some(walk)
    }

    /// Walks to the end. Returns the safety requirement that is violated there, if any.
    fn finish(&mut self, walk: &mut Walk) -> Option<usize> {
        self.execution.transitions.work += WALK_WORK;
        let (nodes, is_split) = (walk.state.nodes.len(), walk.side != 0);
        let timeouts_max = self.stage.timeouts * if is_split { nodes } else { 1 };
        loop {
            let violated = self.execution.unsafe_at(&mut walk.state);
            if violated.is_some() || walk.state.steps >= STEPS_PER_LINK * nodes.pow(2) as u64 {
                return violated;
            }
            let Pending { node, action, .. } = self.next(walk, timeouts_max)?;
            let before = walk.state.nodes[usize::from(node)].local;
            self.step(walk, node, action);
            let local = walk.state.nodes[usize::from(node)].local;
            if local != before && !is_split {
                self.keep_if_new(walk, local);
            }
        }
    }

    fn keep_if_new(&mut self, walk: &Walk, local: Id) {
        let known = self.seen.len();
        self.seen.extend(
            walk.state.nodes.iter().map(|node| (local.min(node.local), local.max(node.local))),
        );
        if self.seen.len() > known {
            self.execution.transitions.work += WALK_WORK;
            self.kept.push(walk.clone());
        }
        if self.kept.len() > KEPT_MAX {
            self.kept.swap_remove(self.random.below(KEPT_MAX));
        }
    }

    /// Returns true if the event counts against the bound on timeouts. An action, which a process
    /// may take at any time, is modelled as a timer too, but does not count.
    fn is_bounded(&self, event: &Pending) -> bool {
        matches!(event.action, Action::Timeout(id) if !self.execution.is_action(id))
    }

    /// Draws the priority of an event.
    fn event(&mut self, node: u8, action: Action, is_last: bool) -> Pending {
        Pending { is_last, priority: self.random.bits(), node, action }
    }

    /// Takes the event with the highest priority, or the message that must arrive before it.
    fn next(&self, walk: &mut Walk, timeouts_max: usize) -> Option<Pending> {
        let (mut at, chosen) = (walk.pending.iter().enumerate())
            .filter(|(_, step)| walk.timeouts < timeouts_max || !self.is_bounded(step))
            .max_by_key(|(_, step)| (!step.is_last, step.priority))?;
        if chosen.link().is_some() && !self.execution.adversary.may_reorder {
            at = walk.pending.iter().position(|step| step.link() == chosen.link())?;
        }
        walk.timeouts += usize::from(self.is_bounded(chosen));
        Some(walk.pending.remove(at))
    }

    fn step(&mut self, walk: &mut Walk, node: u8, action: Action) {
        let Walk { state, steps, pending, side, .. } = walk;
        let transition = self.execution.step(state, node, action, &mut self.random);
        if action == Action::Restart {
            pending.retain(|step| step.node != node || !step.is_timeout());
        }
        for command in &transition.timers {
            let (TimerCommand::Set(id, _) | TimerCommand::Cancel(id)) = *command;
            pending.retain(|step| (step.node, step.action) != (node, Action::Timeout(id)));
            if matches!(command, TimerCommand::Set(..)) {
                // Each side of a split is left in peace, so that it can decide.
                pending.push(self.event(node, Action::Timeout(id), *side != 0));
            }
        }
        // The messages of a decision often prove it to all.
        let is_muted = transition.has_visible_output() && self.random.chance(6);
        for one in state.network.drain(..) {
            if contains(*side, node) == contains(*side, one.to) {
                let action = Action::Receive { from: node, message: one.message };
                pending.push(self.event(one.to, action, is_muted));
            }
        }
        steps.push(LoggedStep { node, action, transition });
    }
}
