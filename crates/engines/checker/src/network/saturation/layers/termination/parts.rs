//! Divides the variables of a process into *parts*, whose states are listed one by one.
//!
//! A *part state* has the values of one part's variables, with its ballots numbered by their rank.
//! The proof takes any combination of part states for a state of the process, with their ballots in
//! any order. That is sound for every division. Variables that one step writes together are kept in
//! one part, because a proof mostly needs to know how those are related.

use std::sync::Arc;

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::engine::has_other_ballots;
use quorate_kernel::{Process, Protocol};
use rustc_hash::FxHashMap;
use smallvec::SmallVec;

use super::{Failure, Result};
use crate::network::protocol::{
    DurableState, InternTable, LocalState, ProcessState, RunningProcessState,
};
use crate::network::question::termination::TerminationObstacle;
use crate::network::saturation::layers::division::{INPUTS, OUTPUTS};
use crate::network::saturation::layers::numbering::{
    by_rank, from_rank, old, placements, rank_of, union,
};
use crate::network::saturation::layers::parts::{Variables, timer_variables};
use crate::network::saturation::layers::process::set_variables;
use crate::network::saturation::layers::system::System;
use crate::network::saturation::limits::Work;
use crate::network::saturation::local_graph::Node;
use crate::network::saturation::local_steps::NodeId;

/// The part that has the inputs of its process, and knows whether that has decided.
pub(super) const MAIN_PART: usize = 0;

/// The most ballots in one part. Their orders among those of a message grow very fast.
const PART_BALLOTS_MAX: usize = 6;

/// A small number for each ballot of a state or a message, from the lowest ballot to the highest.
pub(super) type Ranks = SmallVec<[u8; 8]>;

/// An index into [`Parts::states`].
pub(super) type PartStateId = u32;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct PartState {
    pub(super) part: usize,
    /// A process that has the values of this part, and those of the template in all others. If it
    /// is down, this is the part's share of a disk.
    pub(super) node: NodeId,
    /// Whether the process has decided, before or after a crash. It is false in all but the main
    /// part.
    pub(super) has_decided: bool,
}

/// A process that has been put together from some part states.
pub(super) struct Combination {
    /// Its ballots are numbered by their rank.
    pub(super) node: NodeId,
    /// The ranks that the ballots of the part states have in it, one part after the other.
    pub(super) ranks: Ranks,
}

pub(super) struct Parts<'q> {
    pub(super) system: System<'q>,
    /// The variables of each part. Invariant: each variable is in exactly one. If there are several
    /// parts, the last has all variables that no step has been seen to write.
    variables: Vec<Variables>,
    pub(super) states: InternTable<PartState>,
    projections: FxHashMap<(NodeId, usize), NodeId>,
}

impl<'q> Parts<'q> {
    /// Begins with the finest division, or with one part if steps do not report what they touch.
    pub(super) fn new(system: System<'q>) -> Self {
        let variables = if AnyProtocol::has_footprints(system.blueprint.question.config) {
            vec![INPUTS | OUTPUTS, !(INPUTS | OUTPUTS)]
        } else {
            vec![Variables::MAX]
        };
        Self {
            system,
            variables,
            states: InternTable::default(),
            projections: FxHashMap::default(),
        }
    }

    pub(super) fn count(&self) -> usize {
        self.variables.len()
    }

    pub(super) fn variables_of(&self, part: usize) -> Variables {
        self.variables[part]
    }

    /// Returns the parts that have one of these variables.
    pub(super) fn with_any_of(&self, variables: Variables) -> Vec<usize> {
        (0..self.count()).filter(|part| self.variables[*part] & variables != 0).collect()
    }

    /// Makes sure that one part other than the last has these variables. Fails if that changes the
    /// division, because all part states are then invalid.
    pub(super) fn keep_together(&mut self, variables: Variables) -> Result<()> {
        let last = self.count() - 1;
        let written = &self.variables[..last];
        if last == 0 || variables == 0 || written.iter().any(|part| variables & !part == 0) {
            return Ok(());
        }

        let unwritten = self.variables.remove(last) & !variables;
        let overlapping = self.variables.extract_if(.., |part| *part & variables != 0);
        let joined = overlapping.fold(variables, |joined, part| joined | part);
        self.variables.push(joined);
        self.variables.sort_by_key(|part| part & INPUTS == 0);
        self.variables.push(unwritten);

        self.states.clear();
        self.projections.clear();
        Err(Failure::NewParts)
    }

    pub(super) fn node_of(&mut self, state: u32) -> NodeId {
        self.system.graph.intern(Node { state, summary: 0 })
    }

    /// Returns the interner's id of the local state of a node.
    pub(super) fn interned(&self, node: NodeId) -> u32 {
        self.system.graph.nodes[node as usize].state
    }

    pub(super) fn local_state(&self, node: NodeId) -> &LocalState<AnyProtocol> {
        &self.system.graph.interner.local_states[self.interned(node) as usize]
    }

    pub(super) fn intern_node(&mut self, local_state: LocalState<AnyProtocol>) -> NodeId {
        self.system.graph.work.done += Work::CALL;
        let state = self.system.graph.interner.intern_state(local_state);
        self.node_of(state)
    }

    pub(super) fn state(&self, id: PartStateId) -> PartState {
        self.states[id as usize]
    }

    pub(super) fn is_up(&self, node: NodeId) -> bool {
        matches!(self.local_state(node).state, ProcessState::Up(_))
    }

    /// Returns the timers that run in a node, as the bits of a footprint.
    pub(super) fn running_timers(&self, node: NodeId) -> u64 {
        let ProcessState::Up(up) = &self.local_state(node).state else { return 0 };
        let interner = &self.system.graph.interner;
        up.timers.iter().fold(0, |timers, timer| timers | interner.timer_bit(timer))
    }

    /// Returns a process that has the values of its template, no timer and no input.
    fn template(&self, process: Process, is_up: bool) -> LocalState<AnyProtocol> {
        let (state, stable) = self.system.templates[process.index()].clone();
        let durable = DurableState { stable, disk: Vec::new(), requests_done: 0, damaged: false };
        let state = if is_up {
            ProcessState::Up(RunningProcessState {
                state,
                timers: Arc::default(),
                durations: Box::default(),
                never_crashed: false,
                durable,
            })
        } else {
            ProcessState::Down(durable)
        };
        LocalState { process, initial_config: 0, state }
    }

    /// Returns `target` with one part of `source`. Both are up, or both are down.
    fn with_part(
        &self,
        mut target: LocalState<AnyProtocol>,
        part: usize,
        source: &LocalState<AnyProtocol>,
    ) -> LocalState<AnyProtocol> {
        if self.count() == 1 {
            return source.clone();
        }

        let (system, variables) = (&self.system, self.variables[part]);
        let values = system.variables_of(&target);
        let values = system.with_variables(values, variables, &system.variables_of(source));
        set_variables(&mut target, values);

        if part == MAIN_PART {
            target.initial_config = source.initial_config;
            let done = source.state.durable().map_or(0, |durable| durable.requests_done);
            if let ProcessState::Up(RunningProcessState { durable, .. })
            | ProcessState::Down(durable) = &mut target.state
            {
                durable.requests_done = done;
            }
        }

        if let (ProcessState::Up(to), ProcessState::Up(from)) = (&mut target.state, &source.state) {
            let interner = &system.graph.interner;
            let is_of_part =
                |timer: &&_| variables & timer_variables(interner.timer_bit(*timer)) != 0;
            Arc::make_mut(&mut to.timers).extend(from.timers.iter().filter(is_of_part).cloned());
        }
        target
    }

    /// Returns the process that has only these parts, each taken from its own node.
    pub(super) fn assembled(
        &mut self,
        (process, is_up): (Process, bool),
        sources: &[(usize, NodeId)],
    ) -> NodeId {
        let mut local_state = self.template(process, is_up);
        for &(part, source) in sources {
            local_state = self.with_part(local_state, part, self.local_state(source));
        }
        self.intern_node(local_state)
    }

    /// Returns a node with only one of its parts. Its ballots keep their numbers.
    pub(super) fn projected(&mut self, node: NodeId, part: usize) -> NodeId {
        if let Some(known) = self.projections.get(&(node, part)) {
            return *known;
        }

        let whose = (self.local_state(node).process, self.is_up(node));
        let projected = self.assembled(whose, &[(part, node)]);
        self.projections.insert((node, part), projected);
        projected
    }

    /// Returns the state that one part has in a node.
    pub(super) fn state_in(
        &mut self,
        node: NodeId,
        part: usize,
        has_decided: bool,
    ) -> Result<PartStateId> {
        let projected = self.projected(node, part);
        let ballots = self.system.ballots_of_node(projected);
        if ballots.len() > PART_BALLOTS_MAX {
            return Err(TerminationObstacle::KeepsManyBallots.into());
        }

        let node = self.system.renumbered_node(projected, by_rank(&ballots));
        let state = PartState { part, node, has_decided: has_decided && part == MAIN_PART };
        let (id, is_new) = self.states.insert_full(state);

        let ballots = self.system.ballots_of_node(node);
        if is_new && has_other_ballots(self.local_state(node), &ballots) {
            return Err(TerminationObstacle::HidesBallot.into());
        }
        Ok(id as PartStateId)
    }

    /// Returns what a crash leaves of a part state.
    pub(super) fn disk_of(&mut self, id: PartStateId) -> Result<PartStateId> {
        let PartState { part, node, has_decided } = self.state(id);
        let mut local_state = self.local_state(node).clone();
        if let ProcessState::Up(up) = local_state.state {
            local_state.state = ProcessState::Down(up.durable);
        }

        let down = self.intern_node(local_state);
        self.state_in(down, part, has_decided)
    }

    /// Returns a process with these part states, for each order of their ballots.
    pub(super) fn combinations(
        &mut self,
        whose: (Process, bool),
        ids: &[PartStateId],
    ) -> Result<Vec<Combination>> {
        // An order is a list of ranks, as in a combination.
        let mut orders = vec![Ranks::new()];
        for &id in ids {
            let count = self.system.ballots_of_node(self.state(id).node).len();
            let mut longer_orders = Vec::new();
            for order in &orders {
                let numbers = Vec::from_iter(order.iter().map(|rank| old((*rank).into())));
                for added in placements(count, &union([&numbers[..]])) {
                    self.system.graph.work.spend(Work::STATE)?;
                    let all = [&numbers[..], &added].concat();
                    longer_orders.push(ranks_among(&all, &union([&all[..]])));
                }
            }
            orders = longer_orders;
        }

        let mut combinations = Vec::new();
        for ranks in orders {
            self.system.graph.work.spend(Work::STATE)?;
            let mut numbers = ranks.iter().map(|rank| old((*rank).into()));
            let mut sources = Vec::new();
            for &id in ids {
                let PartState { part, node, .. } = self.state(id);
                let count = self.system.ballots_of_node(node).len();
                let of_part = Vec::from_iter(numbers.by_ref().take(count));
                sources.push((part, self.system.renumbered_node(node, from_rank(&of_part))));
            }
            combinations.push(Combination { node: self.assembled(whose, &sources), ranks });
        }
        Ok(combinations)
    }
}

/// Returns the rank of each of some ballots among the sorted ballots `all`.
pub(super) fn ranks_among(ballots: &[u64], all: &[u64]) -> Ranks {
    ballots.iter().map(|ballot| rank_of(*ballot, all) as u8).collect()
}
