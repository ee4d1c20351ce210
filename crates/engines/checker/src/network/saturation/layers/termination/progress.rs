//! Two facts about the steps on messages and timers, on which the search of a turn relies.
//!
//! 1. **Messages end.** If no timer fires, the network is empty after finitely many steps.
//! 2. **Ballots rise.** Each ballot that a process draws is larger than the one before it. It draws
//!    none on a message, so nobody overtakes a process whose timers are the only ones to fire.
//!
//! Both are read off the [rules](super::rules), so they hold in every state of every run.

use indexmap::IndexSet;
use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{Field, Fields, Process, Protocol};
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::parts::{PartStateId, Parts};
use super::rules::{Rule, Situation, Stimulus};
use crate::network::liveness::scc::components;
use crate::network::saturation::items::ItemId;
use crate::network::saturation::layers::division::FIELDS;
use crate::network::saturation::layers::numbering::NOW;
use crate::network::saturation::layers::parts::{Variables, each_variable};
use crate::network::saturation::layers::process::{ProcessSnapshot, ballots_of};
use crate::network::saturation::layers::system::System;
use crate::network::saturation::local_steps::NodeId;

/// A step on a message.
#[derive(PartialEq, Eq, Hash)]
struct Reaction {
    cause: ItemId,
    effects: Vec<ItemId>,
    /// The state of each part that it touches, before and after.
    changes: Vec<(PartStateId, PartStateId)>,
}

/// A variable that may hold the last ballot that its process has drawn.
#[derive(Clone, Copy)]
enum Counter {
    Bit(Variables),
    /// The field with this name, of a process that is not divided. It need not have a bit.
    Field(&'static str),
}

impl Counter {
    /// Returns the highest ballot in the variable, or 0.
    fn highest(self, system: &System<'_>, process: Process, state: &ProcessSnapshot) -> u64 {
        let only = match self {
            Self::Bit(variable) => system.only(process, variable, state),
            Self::Field(wanted) => {
                let (mut volatile, mut stable) = state.clone();
                volatile.retain(&|name| name == wanted);
                stable.retain(&|name| name == wanted);
                (volatile, stable)
            }
        };
        ballots_of(&only).last().copied().unwrap_or(0)
    }
}

pub(super) struct Progress {
    reactions: IndexSet<Reaction, FxBuildHasher>,
    /// For each process, the variables whose highest ballot no step has lowered, and each draw has
    /// raised to at least the drawn ballot.
    counters: Vec<Vec<Counter>>,
    /// The pattern of some message on which a process draws a ballot.
    pub(super) drawing_message: Option<ItemId>,
}

impl Progress {
    pub(super) fn new(system: &System<'_>) -> Self {
        let question = system.blueprint.question;
        let mut counters = Vec::new();
        for (process, (state, stable)) in question.group.processes().zip(&system.templates) {
            // The bit after those with a name stands for all further variables.
            let count = AnyProtocol::variables(question.config, process).len();
            let mut of_process =
                Vec::from_iter(each_variable(FIELDS).take(count + 1).map(Counter::Bit));
            if !AnyProtocol::has_footprints(question.config) {
                let mut add_field = |name, _: &dyn Field| of_process.push(Counter::Field(name));
                state.fields(&mut add_field);
                stable.fields(&mut add_field);
            }
            counters.push(of_process);
        }
        Self { reactions: IndexSet::default(), counters, drawing_message: None }
    }

    /// Takes note of a rule, whose step has led from one node to another.
    pub(super) fn note(
        &mut self,
        parts: &Parts<'_>,
        situation: Situation<'_>,
        rule: &Rule,
        [before, after]: [NodeId; 2],
    ) {
        // A turn begins after the last boot and the last input.
        if matches!(situation.stimulus, Stimulus::Boot | Stimulus::Input) {
            return;
        }

        if let Stimulus::Message(cause) = situation.stimulus
            && !(rule.next.is_empty() && rule.sends.is_empty())
        {
            let next = rule.next.iter().map(|state| state.id);
            self.reactions.insert(Reaction {
                cause,
                effects: rule.sends.iter().map(|message| message.id).collect(),
                changes: situation.states.iter().copied().zip(next).collect(),
            });
        }

        if let (Stimulus::Message(pattern), Some(_)) = (situation.stimulus, rule.drawn) {
            self.drawing_message = Some(pattern);
        }

        if before == after && rule.drawn.is_none() {
            return;
        }
        let system = &parts.system;
        let states = [before, after].map(|node| system.variables_of(parts.local_state(node)));
        self.counters[situation.process.index()].retain(|counter| {
            let [before, after] = [&states[0], &states[1]]
                .map(|state| counter.highest(system, situation.process, state));
            before <= after && (rule.drawn.is_none() || (before < NOW && NOW <= after))
        });
    }

    /// Returns true if each ballot that a process draws between two crashes is above the last.
    pub(super) fn do_ballots_rise(&self, process: Process) -> bool {
        !self.counters[process.index()].is_empty()
    }

    /// Returns some patterns whose messages may cause each other for ever, if there are any.
    ///
    /// A part has finitely many states. So it can only finitely often take a step from which no
    /// messages lead back, such as that of storing a decision. If the other steps have no cycle of
    /// causes, each message has finitely many descendants.
    pub(super) fn endless_messages(&self) -> Option<Vec<ItemId>> {
        let changes = self.reactions.iter().flat_map(|reaction| reaction.changes.iter().copied());
        let component_of_state = component_numbers(changes);
        let can_recur = |reaction: &&Reaction| {
            let mut changes = reaction.changes.iter();
            changes.all(|(before, after)| component_of_state[before] == component_of_state[after])
        };

        let mut causes = Vec::new();
        for reaction in self.reactions.iter().filter(can_recur) {
            causes.extend(reaction.effects.iter().map(|effect| (reaction.cause, *effect)));
        }
        let component = component_numbers(causes.iter().copied());

        let is_in_cycle =
            |(cause, effect): &&(ItemId, ItemId)| component[cause] == component[effect];
        causes.iter().find(is_in_cycle).map(|(cause, effect)| vec![*cause, *effect])
    }
}

/// Returns the number of the strongly connected component of each end of some edges.
pub(super) fn component_numbers(edges: impl Iterator<Item = (u32, u32)>) -> FxHashMap<u32, usize> {
    let mut roots = Vec::new();
    let mut successors = FxHashMap::<u32, Vec<u32>>::default();
    for (from, to) in edges {
        roots.push(from);
        successors.entry(from).or_default().push(to);
    }

    let mut numbers = FxHashMap::default();
    for (number, component) in components(&roots, &successors).into_iter().enumerate() {
        numbers.extend(component.into_iter().map(|node| (node, number)));
    }
    numbers
}
