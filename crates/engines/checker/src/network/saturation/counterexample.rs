//! Turns moves into a run of single steps, on the links that were asked for.

use std::collections::BTreeMap;

use indexmap::IndexMap;
use quorate_kernel::{Links, Process};

use super::Result;
use super::closure::{Closures, Move};
use super::items::NOTHING;
use super::limits::Cost;
use super::local_graph::{LocalGraph, bits};
use super::local_steps::LocalSteps;
use crate::network::global_state_encoding::members;
use crate::network::model::local_state_info::ProcessStatus;
use crate::network::model::step::{PathFromInitialState, Step, StepKind};
use crate::network::model::transition::{InitialState, RunStatus};
use crate::network::model::transition_system::TransitionSystem;
use crate::network::protocol::ProcessEvent;
use crate::network::protocol::run_reconstruction::plain_event;
use crate::network::question::scope::ANY;

/// The edges of one process, each with the number of the moves of all processes before it.
pub(super) type LocalPath = Vec<(usize, u32)>;

/// Returns a shortest path of one process that makes its own among these moves in their order,
/// each from its closure, and then goes on silently to a goal. It begins at one of the `initial`
/// nodes, which is returned too. `last` is the closure of the process after all moves.
pub(super) fn local_path<'q, G: LocalSteps<'q>>(
    closures: &mut Closures<G>,
    (initial, last): (&[u32], u32),
    moves: &[(u32, Move)],
    is_goal: impl Fn(u32) -> bool,
) -> std::result::Result<(u32, LocalPath), G::Error> {
    let Closures { graph, all, item_sets, .. } = closures;
    let who = all[last as usize].process;
    let own =
        Vec::from_iter((0..moves.len()).filter(|at| all[moves[*at].0 as usize].process == who));
    // A node and the number of moves so far, with the entry and the edge that lead to them.
    let mut reached = IndexMap::<_, _>::from_iter(initial.iter().map(|node| ((*node, 0), None)));
    let (mut at, mut edges) = (0, Vec::new());
    loop {
        let (&(node, done), _) = reached.get_index(at).expect("each move is made by some step");
        let position = own.get(done).copied().unwrap_or(moves.len());
        let (from, wanted) = moves.get(position).map_or((last, None), |one| (one.0, Some(one.1)));
        if wanted.is_none() && is_goal(node) {
            break;
        }
        let known = &item_sets[all[from as usize].items as usize];
        let inbox = graph.inbox(node, known);
        graph.successors(node, &inbox, &mut edges)?;
        for &index in &edges {
            let edge = graph.edge(index);
            let effect = (graph.items_mut().added(edge.label, known), edge.cost);
            let is_wanted = wanted.is_some_and(|one| effect == (Some(one.label), one.cost));
            if is_wanted || effect == (Some(NOTHING), Cost::FREE) {
                reached
                    .entry((edge.next, done + usize::from(is_wanted)))
                    .or_insert(Some((at, position, index)));
            }
        }
        at += 1;
    }
    let mut path = Vec::new();
    while let Some((parent, position, edge)) = reached[at] {
        path.push((position, edge));
        at = parent;
    }
    path.reverse();
    Ok((initial[at], path))
}

/// Returns those of the steps that a violation needs, or `None` if they give none in the model.
pub(super) fn shortened(
    graph: &mut LocalGraph<'_>,
    root: &InitialState,
    steps: &[Step],
    requirement: usize,
) -> Result<Option<PathFromInitialState>> {
    let interner = &mut graph.interner;
    let (mut first, mut rest) = (Vec::new(), steps.to_vec());
    for (process, state) in (0..).zip(&root.words[..interner.question.slot_count()]) {
        let info = interner.info_of(*state);
        let Some(event) = info.request.filter(|_| info.request_first) else { continue };
        for _ in 0..interner.requests(&interner.local_states[*state as usize]).0 {
            let own =
                rest.iter().position(|step| step.process == process).map(|at| rest.remove(at));
            first.push(own.unwrap_or(Step { kind: StepKind::Request, process, event, branch: 0 }));
        }
    }
    let n = interner.question.group.n;
    let crash = |process: u16| {
        let event =
            interner.intern_event(ProcessEvent::Crash { who: Process(process), permanent: false });
        Step { kind: StepKind::Crash, process, event, branch: 0 }
    };
    let crashes = Vec::from_iter((0..n).map(crash));
    for down in [&[0], &graph.facts.crashed[..]].concat() {
        let mut steps = [&first[..], &rest].concat();
        steps.extend(members(down).map(|who| crashes[who]));
        let mut shorten = |steps: &[Step], has_real_links| {
            Replay { graph, root, requirement, has_real_links }.shorten(steps)
        };
        let Some(short) = shorten(&steps, false)? else { continue };
        let real = shorten(&short, true)?
            .map_or_else(|| shorten(&steps, true), |shorter| Ok(Some(shorter)))?;
        return Ok(real.map(|steps| PathFromInitialState {
            root: root.clone(),
            steps,
            final_deliveries: Vec::new(),
        }));
    }
    Ok(None)
}

/// Takes single steps, and runs the monitor on their real history.
struct Replay<'r, 'q> {
    graph: &'r mut LocalGraph<'q>,
    root: &'r InitialState,
    requirement: usize,
    /// If false, links may lose, repeat and reorder anything.
    has_real_links: bool,
}

#[derive(Default)]
struct Run {
    steps: Vec<Step>,
    states: Vec<u32>,
    observations: u32,
    /// The messages that can be delivered, in the order of sending.
    messages: Vec<u32>,
    tosses: BTreeMap<u64, bool>,
    crashes: usize,
}

impl Replay<'_, '_> {
    /// Leaves out steps while the violation stays.
    fn shorten(&mut self, steps: &[Step]) -> Result<Option<Vec<Step>>> {
        let Some(mut best) = self.violating(steps) else { return Ok(None) };
        let (mut at, mut failures) = (0, 0);
        while failures < best.len() {
            self.graph.work.poll()?;
            at = (at + best.len() - 1) % best.len();
            match self.violating(&[&best[..at], &best[at + 1..]].concat()) {
                Some(shorter) if shorter.len() < best.len() => (best, failures) = (shorter, 0),
                _ => failures += 1,
            }
        }
        Ok(Some(best))
    }

    /// Takes the steps that are enabled, and returns those up to the violation.
    fn violating(&mut self, steps: &[Step]) -> Option<Vec<Step>> {
        let (mut run, mut steps) = (self.boot(), steps.iter());
        let question = self.graph.interner.question;
        let traitors = bits(&question.initial_configs[self.root.initial_config].traitors);
        loop {
            let interner = &self.graph.interner;
            let down = (0..).zip(&run.states).filter(|(_, state)| {
                interner.infos[**state as usize].status == ProcessStatus::Down
            });
            let end = interner.run_end(RunStatus {
                down: down.map(|(who, _)| 1 << who).sum(),
                traitors,
                ..RunStatus::default()
            });
            if question.requirements[self.requirement]
                .check(&interner.observation_table[run.observations as usize].0, &end)
                .is_err()
            {
                return Some(run.steps);
            }
            self.overhear(&mut run);
            steps.find_map(|step| self.take(&mut run, *step))?;
        }
    }

    fn boot(&mut self) -> Run {
        let (interner, config) = (&mut self.graph.interner, self.root.initial_config as u16);
        let (states, header) = self.root.words.split_at(interner.question.slot_count());
        let mut run = Run { states: states.to_vec(), observations: header[0], ..Run::default() };
        let (_, branches) = interner
            .roots_of(config)
            .into_iter()
            .find(|root| root.0 == *self.root)
            .expect("it is a root");
        for (who, branch) in (0..).map(Process).zip(branches) {
            let boot = interner.first_boot(who, config).swap_remove(branch);
            run.messages.extend(boot.sends);
            run.tosses.extend(boot.tosses);
        }
        run
    }

    /// Delivers all messages to the traitors that can pass on signatures.
    fn overhear(&mut self, run: &mut Run) {
        for event in run.messages.clone() {
            let process = self.graph.interner.receiver(event);
            if self.graph.interner.infos[run.states[usize::from(process)] as usize].is_eavesdropper
            {
                self.take(run, Step { kind: StepKind::Deliver, process, event, branch: 0 });
            }
        }
    }

    /// Takes a step. Returns `None`, and changes nothing, if it is not enabled.
    fn take(&mut self, run: &mut Run, step: Step) -> Option<()> {
        let (interner, who) = (&mut self.graph.interner, usize::from(step.process));
        let (scope, event, info) = (
            &interner.question.scope,
            plain_event(interner, &step),
            interner.info_of(run.states[who]),
        );
        let eavesdroppers =
            run.states.iter().filter(|state| interner.infos[**state as usize].is_eavesdropper);
        let knowledge = Vec::from_iter([run.states[who]].into_iter().chain(eavesdroppers.copied()));
        let is_early = !(info.request_first || info.is_eavesdropper)
            && run.states.iter().any(|state| interner.infos[*state as usize].request_first);
        let is_enabled = match step.kind {
            StepKind::Deliver => true,
            StepKind::Request => {
                info.request == Some(event) || info.actions.iter().any(|action| action.id == event)
            }
            StepKind::Timer => info.timers.contains(&event),
            StepKind::Lie => {
                info.lies.contains(&event) || interner.signed_lies(&knowledge).contains(&event)
            }
            _ => info.faults.iter().any(|fault| fault.1 == event),
        };
        let range = (is_enabled && !is_early)
            .then(|| interner.transition_range(run.states[who], step.event))?;
        let taken = *interner.table.get(range).get(step.branch as usize)?;
        let effects = interner.table.effects_of(&taken).clone();
        let crashes = run.crashes + usize::from(effects.crashed);
        if !self.graph.is_within_rounds(taken.next)
            || scope.crashes != ANY && crashes > scope.crashes.into()
            || effects.tosses.iter().any(|(toss, result)| run.tosses.get(toss) == Some(&!result))
        {
            return None;
        }
        if step.kind == StepKind::Deliver {
            self.deliver(&mut run.messages, event, info.is_eavesdropper)?;
        }
        run.observations =
            self.graph.interner.record_entry(run.observations, step.process, effects.entry);
        (run.states[who], run.crashes) = (taken.next, crashes);
        run.messages.extend(effects.sends);
        run.tosses.extend(effects.tosses);
        run.steps.push(step);
        Some(())
    }

    /// Takes a message from its link, if that can deliver it now.
    fn deliver(&self, messages: &mut Vec<u32>, event: u32, is_overheard: bool) -> Option<()> {
        let (interner, at) =
            (&self.graph.interner, messages.iter().position(|message| *message == event)?);
        let (scope, link) =
            (&interner.question.scope, |event: u32| interner.event_infos[event as usize]);
        let is_fifo = self.has_real_links && scope.fifo;
        let skipped = Vec::from_iter(
            (0..at).rev().filter(|earlier| is_fifo && link(messages[*earlier]) == link(event)),
        );
        if !skipped.is_empty() && scope.links != Links::Lossy {
            return None;
        }
        let consumed = (is_overheard || self.has_real_links && !scope.duplicates).then_some(at);
        consumed.into_iter().chain(skipped).for_each(|at| _ = messages.remove(at));
        Some(())
    }
}
