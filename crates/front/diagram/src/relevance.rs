//! Decides which parts of a run an abridged diagram shows.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::mem::{Discriminant, discriminant};

use quorate_trace::drawing::DataKind;
use quorate_trace::{Event, EventKind, LossCause, RequirementClass, RequirementVerdict};

use crate::atomic_steps::AtomicStep;
use crate::bars::BarKind;
use crate::trace_index::TraceIndex;

/// How often a process takes the same kind of step before further ones count as retries.
const REPEATS_MAX: usize = 2;

/// The problem of a protocol that states its own predicates.
const OWN_PROBLEM: &str = "unspecified";

/// How much an event tells, from most to least. A long diagram loses the last ranks first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rank {
    Witness,
    /// A fault of a process or of links, a request or a decision.
    Milestone,
    /// A lie, or a message that is lost, repeated or damaged.
    MessageFault,
    /// A write to stable storage, or an output.
    Effect,
    StateChange,
    Other,
}

pub(crate) fn rank(scene: &TraceIndex<'_>, (at, event): (usize, &Event)) -> Rank {
    use EventKind as Kind;
    match &event.kind {
        _ if scene.witnesses.contains(&at) => Rank::Witness,
        // A pause within a step makes sense only between the two halves of that step.
        _ if scene.is_interrupted(event) => Rank::Milestone,
        Kind::Boot | Kind::Resume => Rank::Milestone,
        Kind::State { .. } if changes_flag(scene, at) => Rank::Milestone,
        Kind::Input { .. } | Kind::Request { .. } | Kind::Decide { .. } => Rank::Milestone,
        Kind::Crash { .. } | Kind::Restart { .. } | Kind::Pause { .. } => Rank::Milestone,
        Kind::Cut { .. } | Kind::Heal { .. } | Kind::Step { .. } => Rank::Milestone,
        Kind::Drift { .. } | Kind::Flip { .. } | Kind::FlipRecord { .. } => Rank::Milestone,
        Kind::Unsent { .. } | Kind::Missed { .. } | Kind::Duplicate { .. } => Rank::MessageFault,
        Kind::Lost { .. } if !is_implied_loss(event) => Rank::MessageFault,
        Kind::Receive { .. } if scene.arriving(event).is_some_and(|one| one.is_faulty()) => {
            Rank::MessageFault
        }
        Kind::Store { .. } | Kind::Output { .. } | Kind::Broken { .. } | Kind::Expose { .. } => {
            Rank::Effect
        }
        Kind::State { .. } => Rank::StateChange,
        _ => Rank::Other,
    }
}

/// Returns true if the state at this position begins or ends the bar of a flag.
fn changes_flag(scene: &TraceIndex<'_>, at: usize) -> bool {
    scene.bars.changes.get(&at).into_iter().flatten().any(|(kind, ..)| *kind == BarKind::Flag)
}

/// Returns true for a pause in a run with clocks, and for the second half of a step with a pause.
pub(crate) fn is_of_pause(scene: &TraceIndex<'_>, event: &Event) -> bool {
    scene.clocks().is_some() && matches!(event.kind, EventKind::Pause { .. } | EventKind::Resume)
}

fn step_rank(scene: &TraceIndex<'_>, step: &AtomicStep<'_>) -> Rank {
    step.events.iter().map(|event| rank(scene, *event)).min().unwrap_or(Rank::Other)
}

/// Returns true for a loss that a crash or a partition in the diagram already explains.
pub(crate) fn is_implied_loss(event: &Event) -> bool {
    matches!(&event.kind, EventKind::Lost { cause: LossCause::Down | LossCause::Cut, .. })
}

pub(crate) fn is_output(event: &Event) -> bool {
    matches!(event.kind, EventKind::Decide { .. } | EventKind::Output { .. })
}

/// A violation, with the events that lead to it.
pub(crate) struct Violation<'a> {
    pub(crate) verdict: &'a RequirementVerdict,
    /// Whether the requirement is one of progress, whose violation lies in what never happens.
    pub(crate) is_of_progress: bool,
    /// For each event, whether it happened before one that shows the violation (Lamport 1978).
    pub(crate) is_in_past: Vec<bool>,
}

impl<'a> Violation<'a> {
    pub(crate) fn new(scene: &TraceIndex<'_>, verdict: &'a RequirementVerdict) -> Self {
        let events = &scene.trace.events;
        let decides = |at: &usize| matches!(events[*at].kind, EventKind::Decide { .. });
        // One process may decide on one request, and wait for ever on the next.
        let is_conflict = scene.witnesses.len() >= verdict.witnesses.len().max(2)
            && scene.witnesses.iter().all(decides);
        let is_of_progress = verdict.class.is_some_and(RequirementClass::is_progress);
        // A process that does not answer is in nobody's causal past, and may be why another waits.
        // A predicate, which no event shows, may read processes that its witness never hears of.
        let is_of_predicate = scene.trace.header.problem == OWN_PROBLEM
            && !scene.witnesses.iter().any(|at| is_output(&events[*at]));
        let is_all = verdict.witnesses.is_empty()
            || (is_of_progress || is_of_predicate) && scene.time.is_some();
        let mut is_in_past = alloc::vec![is_all; events.len()];
        scene.witnesses.iter().for_each(|at| is_in_past[*at] = true);
        if !is_conflict {
            // The verdict may name only one side: the leader that lacks what another commits.
            is_in_past.iter_mut().zip(events).for_each(|(is, event)| *is |= is_output(event));
            let last_of = |who: &u16| events.iter().rposition(|one| one.process == *who);
            verdict.witnesses.iter().filter_map(last_of).for_each(|at| is_in_past[at] = true);
        }
        let mut reached = BTreeSet::new();
        for (at, event) in events.iter().enumerate().rev() {
            let node = (event.process, event.copy);
            if is_in_past[at] || reached.contains(&node) {
                reached.insert(node);
                is_in_past[at] = true;
                let arrives = !matches!(event.kind, EventKind::Lost { .. });
                if let Some(sent) = scene.send_position(event).filter(|_| arrives) {
                    is_in_past[sent] = true;
                }
            }
        }
        Self { verdict, is_of_progress, is_in_past }
    }

    /// Returns the indices of the steps that are worth a row, the most telling first.
    pub(crate) fn steps(&self, scene: &TraceIndex<'_>, steps: &[AtomicStep<'_>]) -> Vec<usize> {
        let horizon = self.is_in_past.iter().rposition(|is| *is).unwrap_or(0);
        // A prefix ends with its violation, which a fault or a request may complete.
        let is_prefix = scene.time.is_some_and(|time| !time.complete);
        let shown_at = scene.witnesses.iter().rfind(|at| is_output(&scene.trace.events[**at]));
        let last_of = |who: &u16| steps.iter().rposition(|step| step.process == *who);
        let waiting = self.verdict.witnesses.iter().filter(|_| self.is_of_progress);
        let last_steps: Vec<usize> = waiting.filter_map(last_of).collect();
        let (mut repeats, mut ranked) = (Vec::new(), Vec::new());
        for (index, step) in steps.iter().enumerate() {
            let (at, mut rank) = (step.events[0].0, step_rank(scene, step));
            let is_in_cycle = scene.cycle_start().is_some_and(|start| step.time >= start);
            if last_steps.contains(&index)
                || self.verdict.witnesses.is_empty() && index + 1 == steps.len()
            {
                rank = Rank::Witness;
            } else if rank <= Rank::Milestone {
                repeats.clear();
            } else if is_in_cycle {
                rank = Rank::MessageFault;
            } else if self.is_of_progress && shown_at.is_none_or(|shown| at > *shown) {
                let kind = step_kind(scene, step);
                if repeats.iter().filter(|earlier| **earlier == kind).count() == REPEATS_MAX {
                    continue;
                }
                repeats.push(kind);
                // A step without effect may be why a process waits.
                rank = rank.min(Rank::Effect);
            }
            let is_from_outside = rank <= Rank::Milestone && step.outputs().next().is_none();
            // A process that stands still sends nothing, so its pause is in nobody's causal past.
            if step.events.iter().any(|(at, _)| self.is_in_past[*at])
                || is_of_pause(scene, step.events[0].1)
                || is_from_outside && (at < horizon || is_prefix)
            {
                let is_later = !is_prefix
                    && rank > Rank::Milestone
                    && !is_in_cycle
                    && shown_at.is_some_and(|shown| at > *shown);
                let focus =
                    shown_at.copied().unwrap_or(if self.is_of_progress { 0 } else { horizon });
                // Of the milestones, the pauses are the last to be left out.
                let is_pause = is_of_pause(scene, step.events[0].1);
                ranked.push((is_later, rank, !is_pause, at.abs_diff(focus), index));
            }
        }
        ranked.sort_unstable();
        ranked.into_iter().map(|(.., index)| index).collect()
    }
}

/// The variant of an event, with the kind of its message, timer or output.
type EventClass<'a> = (Discriminant<EventKind>, &'a DataKind);

/// Returns what a step has in common with its retries: process, sender and kind of event.
fn step_kind<'a>(
    scene: &TraceIndex<'a>,
    step: &AtomicStep<'a>,
) -> (u16, Option<u16>, EventClass<'a>) {
    let first = step.events[0].1;
    let message = scene.arriving(first);
    let data = message.as_ref().map_or(first, |message| message.event);
    let kind = (discriminant(&first.kind), &data.drawing.kind);
    (step.process, message.map(|message| message.from), kind)
}

/// Cuts the milestones, faults of messages and outputs out of the steps. Returns them, and their
/// indices by kind, the most telling first: the rarer a kind of event is, the more it tells.
pub(crate) fn milestones<'a>(
    scene: &TraceIndex<'a>,
    steps: &[AtomicStep<'a>],
) -> (Vec<AtomicStep<'a>>, Vec<Vec<usize>>) {
    let mut parts = Vec::new();
    for step in steps {
        let part = |events| AtomicStep { events, ..*step };
        if let Some(first) =
            step.trigger().filter(|event| rank(scene, *event) <= Rank::MessageFault)
        {
            // A partition is one event for each direction.
            let is_like =
                |one: &(usize, &Event)| discriminant(&one.1.kind) == discriminant(&first.1.kind);
            parts.push(part(step.events.iter().copied().filter(is_like).collect()));
        }
        parts.extend(step.outputs().map(|output| part(alloc::vec![output])));
    }
    let (mut ranked, mut kinds) = (Vec::new(), Vec::<(EventClass<'a>, Vec<usize>)>::new());
    for (index, part) in parts.iter().enumerate() {
        let (.., class) = step_kind(scene, part);
        match (step_rank(scene, part), kinds.iter_mut().find(|(known, _)| *known == class)) {
            (Rank::Witness | Rank::Milestone, _) => ranked.push(alloc::vec![index]),
            (_, Some((_, alike))) => alike.push(index),
            (_, None) => kinds.push((class, alloc::vec![index])),
        }
    }
    ranked.extend(kinds.into_iter().map(|(_, alike)| alike));
    ranked.sort_by_key(Vec::len);
    (parts, ranked)
}
