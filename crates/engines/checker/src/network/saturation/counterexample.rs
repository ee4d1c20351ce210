//! Turns an alarm of the saturated search into a run of single steps, on the links that were asked
//! for.
//!
//! The search does not take single steps. It keeps a *closure* for each process: the set of the
//! *nodes* (local states) that it reaches by *silent* steps, which are free and add no new *item*
//! (a message or a fact). A *move* stands for all other steps that add the same items at the same
//! cost. The search also lets links lose, duplicate and reorder messages, whatever the model says.
//!
//! So [`local_path`] first finds single steps behind the moves. Then [`shortened`] replays them in
//! the real model, with the requirement's own monitor. Nothing here can make a proof false: a run
//! is reported only if that replay shows the violation, and otherwise the alarm stays unconfirmed.

use std::collections::BTreeMap;

use indexmap::IndexMap;
use quorate_kernel::{Links, Process};

use super::Result;
use super::antichain::MadeMove;
use super::closure::{ClosureId, Closures};
use super::items::NOTHING;
use super::limits::Cost;
use super::local_graph::{LocalGraph, bits};
use super::local_steps::{EdgeId, LocalSteps, NodeId};
use crate::network::global_state_encoding::members;
use crate::network::model::local_state_info::ProcessStatus;
use crate::network::model::step::{PathFromInitialState, Step, StepKind};
use crate::network::model::transition::{InitialState, RunStatus};
use crate::network::model::transition_system::TransitionSystem;
use crate::network::protocol::ProcessEvent;
use crate::network::protocol::run_reconstruction::plain_event;
use crate::network::question::scope::ANY;

/// The edges of one process, each after the number of the moves of all processes that precede it.
pub(super) type LocalPath = Vec<(usize, EdgeId)>;

/// How [`local_path`] has reached one of its entries.
#[derive(Clone, Copy)]
struct Predecessor {
    /// The index of the entry before.
    entry: usize,
    /// The number of the moves of all processes that precede the edge.
    moves_before: usize,
    edge: EdgeId,
}

/// Returns a shortest path of one process that makes its share of `moves` in their order, and then
/// goes on silently to a goal. The path begins at one of the `initial` nodes, which is returned
/// too. `last` is the closure of the process after all moves, and must have a goal.
///
/// Such a path exists unless the search was widened: each node of a closure is reached silently
/// from the target of some step of the move before.
pub(super) fn local_path<'q, G: LocalSteps<'q>>(
    closures: &mut Closures<G>,
    initial: &[NodeId],
    last: ClosureId,
    moves: &[MadeMove],
    is_goal: impl Fn(NodeId) -> bool,
) -> std::result::Result<(NodeId, LocalPath), G::Error> {
    let Closures { graph, list, item_sets, .. } = closures;
    let process = list[last as usize].process;
    let is_of_process = |index: &usize| list[moves[*index].0 as usize].process == process;
    let move_indices = Vec::from_iter((0..moves.len()).filter(is_of_process));

    // A breadth-first search. An entry is a node, with the number of moves that the process has
    // made. The first entries are the initial nodes.
    let mut reached = IndexMap::<(NodeId, usize), Option<Predecessor>>::new();
    reached.extend(initial.iter().map(|node| ((*node, 0), None)));
    let mut entry = 0;
    let mut edges = Vec::new();
    loop {
        let (&(node, made), _) = reached.get_index(entry).expect("each move is made by some step");
        let moves_before = move_indices.get(made).copied().unwrap_or(moves.len());
        let (closure, next_move) = match moves.get(moves_before) {
            Some(&(closure, next_move)) => (closure, Some(next_move)),
            None if is_goal(node) => break,
            None => (last, None),
        };

        // The process waits as long as it can, so it has all items that precede its next move.
        let present = &item_sets[list[closure as usize].items as usize];
        let inbox = graph.inbox(node, present);
        graph.successors(node, &inbox, &mut edges)?;
        for &id in &edges {
            let edge = graph.edge(id);
            let Some(added) = graph.items_mut().added(edge.label, present) else { continue };

            let makes_move =
                next_move.is_some_and(|wanted| added == wanted.label && edge.cost == wanted.cost);
            let predecessor = Some(Predecessor { entry, moves_before, edge: id });
            if makes_move {
                reached.entry((edge.next, made + 1)).or_insert(predecessor);
            } else if added == NOTHING && edge.cost == Cost::FREE {
                reached.entry((edge.next, made)).or_insert(predecessor);
            }
        }
        entry += 1;
    }

    let mut path = Vec::new();
    while let Some(predecessor) = reached[entry] {
        path.push((predecessor.moves_before, predecessor.edge));
        entry = predecessor.entry;
    }
    path.reverse();
    Ok((initial[entry], path))
}

/// Returns a run that violates a requirement, made of as few of these steps as it can find.
/// Returns `None` if the steps give no violation in the model that was asked for.
pub(super) fn shortened(
    graph: &mut LocalGraph<'_>,
    root: &InitialState,
    steps: &[Step],
    requirement: usize,
) -> Result<Option<PathFromInitialState>> {
    let steps = with_initial_requests_first(graph, root, steps);

    let mut crashes = Vec::new();
    for process in 0..graph.interner.question.group.n {
        let crash = ProcessEvent::Crash { who: Process(process), permanent: false };
        let event = graph.interner.intern_event(crash);
        crashes.push(Step { kind: StepKind::Crash, process, event, branch: 0 });
    }

    // The monitor may have rejected the facts only for some set of crashed processes. Each such set
    // is tried at the end of the run, and the empty one first.
    let crashed_sets = [&[0], &graph.facts.crashed_sets[..]].concat();
    for crashed in crashed_sets {
        let mut candidate = steps.clone();
        candidate.extend(members(crashed).map(|process| crashes[process]));

        // The run is first shortened on the links of the search. That removes most of the
        // duplicated and reordered deliveries, which the real links might not allow.
        let mut replay = Replay { graph, root, requirement, has_real_links: false };
        let Some(short) = replay.shorten(&candidate)? else { continue };

        // The real links may need a step that was removed, such as sending a message again.
        replay.has_real_links = true;
        let mut real = replay.shorten(&short)?;
        if real.is_none() {
            real = replay.shorten(&candidate)?;
        }

        let Some(steps) = real else { return Ok(None) };
        let final_deliveries = Vec::new();
        return Ok(Some(PathFromInitialState { root: root.clone(), steps, final_deliveries }));
    }
    Ok(None)
}

/// Returns the steps in an order that begins with all initial requests, as the model demands.
///
/// The first steps of a process with such requests are taken to be those requests. If it has too
/// few steps, because the violation does not need it, the requests are added.
fn with_initial_requests_first(
    graph: &LocalGraph<'_>,
    root: &InitialState,
    steps: &[Step],
) -> Vec<Step> {
    let interner = &graph.interner;
    let mut ordered = Vec::new();
    let mut remaining = steps.to_vec();

    for (process, &state) in (0..).zip(&root.words[..interner.question.slot_count()]) {
        let info = interner.info_of(state);
        let Some(event) = info.request else { continue };
        if !info.request_first {
            continue;
        }

        let (initial_requests, _) = *interner.requests(&interner.local_states[state as usize]);
        for _ in 0..initial_requests {
            match remaining.iter().position(|step| step.process == process) {
                Some(index) => ordered.push(remaining.remove(index)),
                None => ordered.push(Step { kind: StepKind::Request, process, event, branch: 0 }),
            }
        }
    }

    ordered.append(&mut remaining);
    ordered
}

/// Takes single steps, and runs a requirement's monitor on their real history.
struct Replay<'r, 'q> {
    graph: &'r mut LocalGraph<'q>,
    root: &'r InitialState,
    requirement: usize,
    /// If false, links may lose, duplicate and reorder anything.
    has_real_links: bool,
}

/// A run that is being replayed. States, messages and observations are ids of the interner.
#[derive(Default)]
struct Run {
    /// The steps that were taken.
    steps: Vec<Step>,
    /// The local state of each process.
    states: Vec<u32>,
    observations: u32,
    /// The messages that can be delivered, in the order of sending.
    messages: Vec<u32>,
    /// The result of each toss of the common coin so far.
    tosses: BTreeMap<u64, bool>,
    crashes: usize,
}

impl Replay<'_, '_> {
    /// Leaves out one step after another while the violation stays, until no single step can go.
    /// Returns `None` if the steps have no violation to begin with.
    fn shorten(&mut self, steps: &[Step]) -> Result<Option<Vec<Step>>> {
        let Some(mut shortest) = self.violating_prefix(steps) else { return Ok(None) };

        // The index goes backwards, round and round, until a whole round has removed nothing.
        let mut index = 0;
        let mut failures = 0;
        while failures < shortest.len() {
            self.graph.work.poll()?;
            index = (index + shortest.len() - 1) % shortest.len();

            let without_step = [&shortest[..index], &shortest[index + 1..]].concat();
            match self.violating_prefix(&without_step) {
                Some(shorter) if shorter.len() < shortest.len() => {
                    shortest = shorter;
                    failures = 0;
                }
                _ => failures += 1,
            }
        }
        Ok(Some(shortest))
    }

    /// Takes those of the steps that are enabled when their turn comes, and skips the others.
    /// Returns the steps taken up to the first violation, or `None` if there is none.
    fn violating_prefix(&mut self, steps: &[Step]) -> Option<Vec<Step>> {
        let mut run = self.boot();
        let mut remaining = steps.iter();

        while !self.is_violated(&run) {
            self.overhear(&mut run);
            loop {
                let step = *remaining.next()?;
                if self.try_step(&mut run, step) {
                    break;
                }
            }
        }
        Some(run.steps)
    }

    /// Returns true if the monitor rejects the history of a run so far.
    fn is_violated(&self, run: &Run) -> bool {
        let interner = &self.graph.interner;
        let question = interner.question;
        let traitors = bits(&question.initial_configs[self.root.initial_config].traitors);

        let mut down = 0;
        for (process, state) in run.states.iter().enumerate() {
            if interner.infos[*state as usize].status == ProcessStatus::Down {
                down |= 1 << process;
            }
        }

        let end = interner.run_end(RunStatus { down, traitors, ..RunStatus::default() });
        let (observations, _) = &interner.observation_table[run.observations as usize];
        question.requirements[self.requirement].check(observations, &end).is_err()
    }

    /// Returns the run without any step, which has the messages and tosses of the first boots.
    fn boot(&mut self) -> Run {
        let interner = &mut self.graph.interner;
        let config = self.root.initial_config as u16;

        // An initial state is encoded as its local states, followed by its observations.
        let (states, header) = self.root.words.split_at(interner.question.slot_count());
        let mut run = Run { states: states.to_vec(), observations: header[0], ..Run::default() };

        let mut roots = interner.roots_of(config).into_iter();
        let (_, branches) =
            roots.find(|(root, _)| root == self.root).expect("the run begins at a root");
        for (process, branch) in (0..).map(Process).zip(branches) {
            let boot = interner.first_boot(process, config).swap_remove(branch);
            run.messages.extend(boot.sends);
            run.tosses.extend(boot.tosses);
        }
        run
    }

    /// Delivers all messages to the traitors that can pass on signatures. The search has no such
    /// steps, because it lets traitors know a message as soon as it is sent.
    fn overhear(&mut self, run: &mut Run) {
        for event in run.messages.clone() {
            let process = self.graph.interner.receiver(event);
            let state = run.states[usize::from(process)];
            if self.graph.interner.infos[state as usize].is_eavesdropper {
                self.try_step(run, Step { kind: StepKind::Deliver, process, event, branch: 0 });
            }
        }
    }

    /// Takes a step. Returns false, and leaves the run as it is, if the model does not allow it.
    fn try_step(&mut self, run: &mut Run, step: Step) -> bool {
        if !self.is_enabled(run, step) {
            return false;
        }

        // If earlier steps were left out, the handler may have fewer branches than it had.
        let process = usize::from(step.process);
        let interner = &mut self.graph.interner;
        let range = interner.transition_range(run.states[process], step.event);
        let Some(&transition) = interner.table.get(range).get(step.branch as usize) else {
            return false;
        };
        let effects = interner.table.effects_of(&transition).clone();

        let crashes = if effects.crashed { run.crashes + 1 } else { run.crashes };
        let crashes_max = interner.question.scope.crashes;
        let exceeds_crashes = crashes_max != ANY && crashes > crashes_max.into();
        let contradicts_coin =
            effects.tosses.iter().any(|(toss, result)| run.tosses.get(toss) == Some(&!result));
        if exceeds_crashes || contradicts_coin || !self.graph.is_within_rounds(transition.next) {
            return false;
        }

        // This is the last check, because it changes the run if it succeeds.
        if step.kind == StepKind::Deliver {
            let message = plain_event(&self.graph.interner, &step);
            let receiver = &self.graph.interner.infos[run.states[process] as usize];
            if !self.try_deliver(&mut run.messages, message, receiver.is_eavesdropper) {
                return false;
            }
        }

        run.observations =
            self.graph.interner.record_entry(run.observations, step.process, effects.entry);
        run.states[process] = transition.next;
        run.crashes = crashes;
        run.messages.extend(effects.sends);
        run.tosses.extend(effects.tosses);
        run.steps.push(step);
        true
    }

    /// Returns true if the process of a step can get its event now. Whether a link has the message
    /// of a delivery is left to [`Replay::try_deliver`].
    fn is_enabled(&mut self, run: &Run, step: Step) -> bool {
        let interner = &mut self.graph.interner;
        let state = run.states[usize::from(step.process)];
        let info = interner.info_of(state);
        let event = plain_event(interner, &step);

        let is_offered = match step.kind {
            StepKind::Deliver => true,
            StepKind::Request => {
                info.request == Some(event) || info.actions.iter().any(|action| action.id == event)
            }
            StepKind::Timer => info.timers.contains(&event),
            StepKind::Lie if info.lies.contains(&event) => true,
            StepKind::Lie => {
                // A signed lie is possible only if the traitors have overheard its signatures.
                let is_eavesdropper = |id: &&u32| interner.infos[**id as usize].is_eavesdropper;
                let mut states = vec![state];
                states.extend(run.states.iter().filter(is_eavesdropper));
                interner.signed_lies(&states).contains(&event)
            }
            _ => info.faults.iter().any(|(_, fault_event)| *fault_event == event),
        };

        // While some process has an initial request left, the others must wait.
        let has_initial_request = |id: &u32| interner.infos[*id as usize].request_first;
        let may_go_first = info.request_first || info.is_eavesdropper;
        is_offered && (may_go_first || !run.states.iter().any(has_initial_request))
    }

    /// Takes a message from its link. Returns false, and changes nothing, if the link cannot
    /// deliver the message now.
    fn try_deliver(&self, messages: &mut Vec<u32>, message: u32, is_overheard: bool) -> bool {
        let interner = &self.graph.interner;
        let scope = &interner.question.scope;
        let Some(position) = messages.iter().position(|sent| *sent == message) else {
            return false;
        };

        // A link that keeps the order must lose the earlier messages that this one overtakes.
        let mut overtaken = Vec::new();
        if self.has_real_links && scope.fifo {
            let link_of = |event: u32| interner.event_infos[event as usize];
            overtaken.extend((0..position).filter(|at| link_of(messages[*at]) == link_of(message)));
        }
        if !overtaken.is_empty() && scope.links != Links::Lossy {
            return false;
        }

        // A traitor learns nothing from a duplicate. Messages are removed from the back, so that
        // the other positions stay valid.
        if is_overheard || (self.has_real_links && !scope.duplicates) {
            messages.remove(position);
        }
        for earlier in overtaken.into_iter().rev() {
            messages.remove(earlier);
        }
        true
    }
}
