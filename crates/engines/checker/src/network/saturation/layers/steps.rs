//! Runs the events of an agent, and makes *transitions* of their results.
//!
//! An *agent* is a process or a part of one. The *interner* runs the handlers, and a *node* is one
//! of its local states together with a *summary* of what the process has output. An *outcome* is
//! one result of an event in a node: a step, perhaps with a crash and a restart. If the process is
//! [loosely divided](super::division), `loose_steps.rs` adds what the other parts may have done.
//!
//! A step that asks for a new ballot *draws* one. The *footprint* of a step says which variables it
//! has touched, and what it has done with ballots.

use std::rc::Rc;

use quorate_kernel::Footprint;
use quorate_kernel::any::AnyProtocol;
use smallvec::SmallVec;

use super::division::{Cause, INPUTS};
use super::draws::Draw;
use super::numbering::NOW;
use super::process::Event;
use super::report::{Interruption, Result};
use super::system::{Local, LocalId, Stimulus, System, Transition};
use crate::network::model::step::{Step, StepKind};
use crate::network::model::transition_system::TransitionSystem;
use crate::network::model::transition_table::CachedTransition;
use crate::network::protocol::{LocalState, ProcessEvent, ProcessState};
use crate::network::question::ballots::Reason;
use crate::network::saturation::items::{Item, ItemId, NOTHING};
use crate::network::saturation::limits::Cost;
use crate::network::saturation::local_graph::{EdgeSteps, Node, step_kind_of};
use crate::network::saturation::local_steps::NodeId;

/// The work after which a stale search is given up, which is that of about 20 ms.
const WORK_WHILE_STALE: u64 = 1_000_000;

/// One run of a handler within an outcome, or a crash.
#[derive(Clone, Copy)]
pub(super) struct Phase {
    /// The state of the interner before it.
    pub(super) before: u32,
    pub(super) transition: CachedTransition,
    pub(super) footprint: Footprint,
    pub(super) is_boot: bool,
}

/// A [`Transition`] whose next state and label have no ids yet.
pub(super) struct Outcome {
    pub(super) node: NodeId,
    pub(super) items: Vec<ItemId>,
    pub(super) footprint: Footprint,
    pub(super) steps: Option<EdgeSteps>,
    /// The state of the interner from which the steps are taken.
    pub(super) state: u32,
    /// The step or the crash, and the boot after it.
    pub(super) phases: SmallVec<[Phase; 2]>,
}

/// What some events do with a local state.
#[derive(Default)]
pub(super) struct Outcomes {
    /// The outcomes that become transitions.
    pub(super) kept: Vec<Outcome>,
    /// The draws of all outcomes, also of those that are not kept. Invariant: no two have the same
    /// event.
    pub(super) draws: Vec<Draw>,
    /// The phases of all outcomes, also of those that are not kept.
    pub(super) phases: Vec<Phase>,
}

impl Outcomes {
    /// Adds the outcomes and the draws of another run of an event.
    pub(super) fn append(&mut self, others: Self) {
        self.kept.extend(others.kept);
        for draw in others.draws {
            self.note_draw(draw.step, draw.footprint);
        }
    }

    /// Notes an outcome of a step's event, if it does more with ballots than to copy and compare
    /// them. The footprints of one event are joined, so a fault of any outcome counts for all.
    pub(super) fn note_draw(&mut self, step: Step, footprint: Footprint) {
        if !footprint.needs_judging() {
            return;
        }
        match self.draws.iter_mut().find(|draw| draw.step.event == step.event) {
            Some(draw) => draw.footprint = draw.footprint.union(footprint),
            None => self.draws.push(Draw { step, footprint }),
        }
    }
}

impl System<'_> {
    /// Returns the transitions of a local state on a message, or else on all events that need none.
    ///
    /// Those that change nothing are left out, and so are those beyond the bounds on logs and
    /// retries. A proof must therefore also judge the [`System::draws`] of the same events.
    pub(super) fn transitions(
        &mut self,
        id: LocalId,
        message: Option<ItemId>,
    ) -> Result<Rc<[Transition]>> {
        if let Some(known) = self.transitions.get(&(id, message)) {
            return Ok(Rc::clone(known));
        }

        // A stale search is repeated anyway. It goes on a little, to find more of what it lacks.
        if self.stale_since.is_some_and(|since| self.graph.work.done > since + WORK_WHILE_STALE) {
            return Err(Interruption::NewParts);
        }

        let stimulus = (id, message);
        let mut outcomes = Outcomes::default();
        match message.map(|item| self.item(item)) {
            Some(&Item::Message { event, .. }) => {
                let delivery = Event::Step(StepKind::Deliver, event);
                self.add_outcomes(stimulus, self.local(id).node, delivery, &mut outcomes)?;
            }
            Some(&Item::Invented { pattern, is_spontaneous }) => {
                self.add_invented_outcomes(stimulus, pattern, is_spontaneous, &mut outcomes)?;
            }
            // No other item can be delivered.
            Some(_) => {}
            None => self.add_internal_outcomes(id, &mut outcomes)?,
        }

        let mut transitions = Vec::<Transition>::new();
        for outcome in outcomes.kept {
            let transition = self.transition_of(stimulus, outcome)?;

            // The unknown variables have been given many values, and most lead to the same result.
            if self.is_loose() {
                let is_idle = transition.next == id && transition.label == NOTHING;
                if is_idle || transitions.iter().any(|known| known.has_same_result(&transition)) {
                    self.note_idle(&transition);
                    continue;
                }
            }
            transitions.push(transition);
        }

        if !outcomes.draws.is_empty() {
            self.draws.insert(stimulus, outcomes.draws);
        }
        let transitions: Rc<[Transition]> = transitions.into();
        self.transitions.insert(stimulus, Rc::clone(&transitions));
        Ok(transitions)
    }

    /// Notes a step that has become no transition, so that its code counts as covered.
    fn note_idle(&mut self, transition: &Transition) {
        if let Some(steps) = transition.steps {
            self.left_out.push((transition.state, steps));
        }
    }

    /// Gives ids to the next state and the label of an outcome. Fails if the result has a ballot
    /// that renumbering would not treat correctly.
    fn transition_of(&mut self, stimulus: Stimulus, outcome: Outcome) -> Result<Transition> {
        let (id, message) = stimulus;
        let Outcome { node, mut items, footprint, steps, state, .. } = outcome;
        let local = self.local(id);
        self.replace_unsolicited(&mut items);
        self.add_lasting_facts(&mut items);

        // An input becomes part of the local state, and the other items form the label.
        let (mut inputs, added): (Vec<ItemId>, Vec<ItemId>) =
            items.into_iter().partition(|item| self.graph.items.inputs.has(*item));
        inputs.extend(self.graph.items.of(local.inputs));
        let inputs = self.graph.items.intern_label(inputs);
        let label = self.graph.items.intern_label(added);

        let next = self.intern(Local { node, inputs, is_new: false, ..local });
        let ballots = self.ballots_after(label, next);
        let mut highest = ballots.last().copied().unwrap_or(0);

        // A replayed agent may hold any ballots, and all its steps belong to the current layer.
        let is_replayed = self.is_replayed(local.agent);
        if is_replayed && highest != 0 {
            highest = NOW;
        }

        let received = self.ballots_of_message(message);
        let transition = Transition { next, label, footprint, highest, steps, state };

        let step = transition.first_step();
        if self.hides_ballot() {
            return Err(self.obstacle(Reason::HidesBallot, id, message, step).into());
        }
        if !is_replayed && self.invents_ballot(id, &received, &ballots, footprint) {
            return Err(self.obstacle(Reason::UsesNumber, id, message, step).into());
        }
        Ok(transition)
    }

    /// Returns true if the ballot that a transition draws is the current one, and is kept or sent.
    pub(super) fn opens_current_ballot(&self, transition: &Transition) -> bool {
        if self.is_replayed(self.local(transition.next).agent) {
            return transition.footprint.owner.is_some() || transition.label != NOTHING;
        }
        transition.highest == NOW
    }

    /// Returns the events behind some [`System::transitions`] that have drawn a ballot, or read the
    /// number of one. Those transitions must have been computed.
    pub(super) fn draws(&self, id: LocalId, message: Option<ItemId>) -> &[Draw] {
        debug_assert!(self.transitions.contains_key(&(id, message)), "the events have not run");
        self.draws.get(&(id, message)).map_or(&[], Vec::as_slice)
    }

    /// Returns true if a step of a proof ends with a ballot that it has neither held, nor received,
    /// nor drawn. A constant in the configuration would be one. No renumbering changes a constant,
    /// so its order among the other ballots would be wrong.
    fn invents_ballot(
        &self,
        local: LocalId,
        received: &[u64],
        ballots_after: &[u64],
        footprint: Footprint,
    ) -> bool {
        // A real draw can give any number, so this cannot be told in a real run.
        if self.has_real_ballots {
            return false;
        }

        let held = self.local_ballots(local);
        let has_source = |ballot: &u64| {
            let is_drawn = footprint.new_ballots > 0 && *ballot >= NOW;
            held.contains(ballot) || received.contains(ballot) || is_drawn
        };
        !ballots_after.iter().all(has_source)
    }

    /// Returns the id of a node after a change to its local state.
    pub(super) fn changed(
        &mut self,
        node: Node,
        change: impl FnOnce(&mut LocalState<AnyProtocol>),
    ) -> NodeId {
        let mut local_state = self.graph.local_state(node).clone();
        change(&mut local_state);
        let state = self.graph.interner.intern_state(local_state);
        self.graph.intern(Node { state, ..node })
    }

    /// Adds the outcomes of all events that need no message: the first boot, or else the timers,
    /// actions, faults and requests, what other parts do to the agent, and its unsolicited
    /// messages.
    fn add_internal_outcomes(&mut self, id: LocalId, outcomes: &mut Outcomes) -> Result<()> {
        let local = self.local(id);
        let stimulus = (id, None);
        if local.is_new {
            return self.add_outcomes(stimulus, local.node, Event::FirstBoot, outcomes);
        }

        // An agent has only its own timers, and those whose part is not known yet.
        let node = self.graph.nodes[local.node as usize];
        let info = self.graph.interner.info_of(node.state);
        let mut events = Vec::from_iter(info.timers.iter().map(|timer| (StepKind::Timer, *timer)));
        events.extend(info.actions.iter().map(|action| (StepKind::Request, action.id)));
        for &(fault, event) in &info.faults {
            events.extend(step_kind_of(fault).map(|kind| (kind, event)));
        }
        for (kind, event) in events {
            self.add_outcomes(stimulus, local.node, Event::Step(kind, event), outcomes)?;
        }

        if self.may_own(local.agent, INPUTS) {
            for config in self.possible_queues(local) {
                let with_queue = self.changed(node, |state| state.initial_config = config);
                let state = self.graph.nodes[with_queue as usize].state;
                if let Some(request) = self.graph.interner.infos[state as usize].request {
                    let request = Event::Step(StepKind::Request, request);
                    self.add_outcomes(stimulus, with_queue, request, outcomes)?;
                }
            }
        }

        if self.is_loose() {
            self.add_interference(id, outcomes);
            self.add_unsolicited_outcomes(id, outcomes)?;
        }
        Ok(())
    }

    /// Returns the initial configurations from whose queue an agent may get its next request.
    ///
    /// Until its first request comes, a process may have any of its queues. Each process chooses by
    /// itself, which gives all vectors of inputs that were asked for, and perhaps more.
    fn possible_queues(&self, local: Local) -> Vec<u16> {
        if local.inputs != NOTHING {
            let node = self.graph.nodes[local.node as usize];
            return vec![self.graph.local_state(node).initial_config];
        }

        // Of the configurations that the process cannot tell apart, the first stands for all.
        let process = self.agent(local.agent).process;
        let interner = &self.graph.interner;
        let configs = 0..interner.question.initial_configs.len() as u16;
        configs
            .filter(|config| interner.config_classes.representative(process, *config) == *config)
            .collect()
    }

    /// Adds the outcomes and the draws of an event in a node, as the agent of a stimulus has them.
    fn add_outcomes(
        &mut self,
        stimulus: Stimulus,
        node: NodeId,
        event: Event,
        outcomes: &mut Outcomes,
    ) -> Result<()> {
        if self.is_loose() {
            return self.add_loose_outcomes(stimulus, node, event, outcomes);
        }

        let agent = self.local(stimulus.0).agent;
        let first = outcomes.kept.len();
        self.run(agent, node, event, outcomes)?;

        if self.blueprint.division.is_some() {
            for outcome in &mut outcomes.kept[first..] {
                self.project_outcome(agent, outcome, |_| true)?;
            }
        }
        Ok(())
    }

    /// Reduces the result of an outcome to what an agent has of it. Its tables keep the entries
    /// whose ballots are kept.
    pub(super) fn project_outcome(
        &mut self,
        agent: u16,
        outcome: &mut Outcome,
        is_kept: impl Fn(u64) -> bool,
    ) -> Result<()> {
        // A process that has panicked has no variables left. The panic ends the proof anyway.
        if self.has_panic(&outcome.items) {
            return Ok(());
        }

        let Node { state, mut summary } = self.graph.nodes[outcome.node as usize];
        if outcome.phases.iter().any(|phase| phase.is_boot) {
            self.learn_constants(state)?;
        }
        self.learn_summary(summary)?;

        // Another agent sees only the crashes and boots of its process. Their facts depend on the
        // summary, and the agent that has that adds them.
        let division = self.division();
        if division.has_summaries && !division.has_summary(self.agent(agent)) {
            summary = 0;
            outcome.items.retain(|item| !matches!(self.item(*item), Item::Fact { .. }));
        }

        let whole = &self.graph.interner.local_states[state as usize];
        let projected = self.projected(agent, whole, is_kept);
        let state = self.graph.interner.intern_state(projected);
        outcome.node = self.graph.intern(Node { state, summary });
        Ok(())
    }

    /// Returns the step that stands for an event in a report. A first boot is shown as a restart.
    pub(super) fn plain_step(&mut self, agent: u16, event: Event) -> Step {
        let process = self.agent(agent).process;
        let (kind, event) = match event {
            Event::Step(kind, event) => (kind, event),
            Event::FirstBoot => {
                let restart = ProcessEvent::Restart { who: process };
                (StepKind::Restart, self.graph.interner.intern_event(restart))
            }
        };
        Step { kind, process: process.0, event, branch: 0 }
    }

    /// Runs an event in a node, and adds its outcomes and draws as the whole process has them.
    pub(super) fn run(
        &mut self,
        agent: u16,
        node: NodeId,
        event: Event,
        outcomes: &mut Outcomes,
    ) -> Result<()> {
        let plain_step = self.plain_step(agent, event);
        let Event::Step(kind, event) = event else {
            return self.run_first_boot(agent, node, plain_step, outcomes);
        };

        let state = self.graph.nodes[node as usize].state;
        let edges = self.graph.edges_of(node, kind, event)?;

        // A crash and a restart happen to every part, and always have an edge.
        if !matches!(kind, StepKind::Crash | StepKind::Restart) {
            self.run_without_edges(agent, node, plain_step, outcomes)?;
        }

        for id in edges {
            let edge = self.graph.edges[id as usize];
            let steps = self.graph.steps[id as usize];
            let items = self.graph.items.of(edge.label).to_vec();
            let outcome = self.outcome_of(agent, state, steps, (edge.next, items))?;
            outcomes.note_draw(plain_step, self.judged_footprint(&outcome));
            outcomes.phases.extend(&outcome.phases);

            // The two bounds below do lose runs, so the verdict states each that has cut off a
            // step. A log that begins with more entries than its bound may keep them.
            let reached = self.graph.nodes[edge.next as usize].state;
            let entries_max = self.entries_of(state).max(self.blueprint.entries.into());
            if edge.cost.contains(Cost::RETRY) {
                self.exceeds_retries = true;
            } else if self.entries_of(reached) > entries_max {
                self.exceeds_entries = true;
            } else {
                outcomes.kept.push(outcome);
            }
        }

        if self.has_lasting_crashes(agent) {
            self.run_lasting_crashes(agent, node, plain_step, outcomes)?;
        }
        Ok(())
    }

    /// Looks at each result of a step's event, because one that changes nothing has no edge.
    fn run_without_edges(
        &mut self,
        agent: u16,
        node: NodeId,
        step: Step,
        outcomes: &mut Outcomes,
    ) -> Result<()> {
        let before = self.graph.nodes[node as usize];
        let range = self.graph.interner.transition_range(before.state, step.event);

        for (branch, transition) in (0..).zip(self.graph.interner.table.get(range).to_vec()) {
            let footprint = self.footprint_of(&transition);
            self.learn(agent, footprint, self.cause_of(agent, step.event))?;
            outcomes.phases.push(Phase {
                before: before.state,
                transition,
                footprint,
                is_boot: false,
            });

            // It may change nothing only because of the ballot that it was given, or because it has
            // written what this copy had in a variable of another part.
            let is_exact = self.is_exact(agent, footprint);
            if transition.is_no_op && (footprint.needs_judging() || !is_exact) {
                let steps = (Step { branch, ..step }, None);
                let outcome = self.outcome_of(agent, before.state, steps, (node, Vec::new()))?;
                outcomes.note_draw(step, footprint);
                if !is_exact {
                    outcomes.kept.push(outcome);
                }
            }
        }
        Ok(())
    }

    /// Adds an outcome for each result of the random choices in an agent's first boot.
    fn run_first_boot(
        &mut self,
        agent: u16,
        node: NodeId,
        step: Step,
        outcomes: &mut Outcomes,
    ) -> Result<()> {
        let before = self.graph.nodes[node as usize];
        let LocalState { process, initial_config, state } = self.graph.local_state(before).clone();
        let ProcessState::Down(durable) = state else {
            unreachable!("a process is down before its first boot")
        };

        let boots = self.graph.interner.booted(process, initial_config, durable, Vec::new());
        let range = self.graph.interner.table.append(None, boots);
        for transition in self.graph.interner.table.get(range).to_vec() {
            let footprint = self.footprint_of(&transition);
            self.learn(agent, footprint, Cause::Boot)?;
            let (after, items) = self.graph.outcome(before, transition);

            // This flag only makes initial requests precede other events, so clearing it loses no
            // run. Without it, a first boot and a restart lead to the same states.
            let node = self.changed(after, |local_state| {
                if let ProcessState::Up(up) = &mut local_state.state {
                    up.never_crashed = false;
                }
            });

            let state = before.state;
            let phases = [Phase { before: state, transition, footprint, is_boot: true }];
            let phases = SmallVec::from_iter(phases);
            let outcome = Outcome { node, items, footprint, steps: None, state, phases };
            outcomes.note_draw(step, self.judged_footprint(&outcome));
            outcomes.kept.push(outcome);
        }
        Ok(())
    }

    /// Adds the outcomes in which a process crashes in an event, and stays down. An invariant may
    /// read what is then on its disk.
    fn run_lasting_crashes(
        &mut self,
        agent: u16,
        node: NodeId,
        step: Step,
        outcomes: &mut Outcomes,
    ) -> Result<()> {
        let before = self.graph.nodes[node as usize];
        let disk_of = |system: &Self, state: u32| {
            let durable = system.graph.interner.local_states[state as usize].state.durable();
            durable.map(|durable| durable.stable.clone())
        };

        // A crash within a step is like one before or after it, unless it leaves a third disk.
        let mut known_disks = Vec::new();
        let mut crash = step;
        if step.kind != StepKind::Crash {
            let range = self.graph.interner.transition_range(before.state, step.event);
            let completed = self.graph.interner.table.get(range);
            if let [only] = completed {
                known_disks = vec![disk_of(self, before.state), disk_of(self, only.next)];
            }
            crash.event = self.graph.interner.interrupted(step.event, false);
        }

        let range = self.graph.interner.transition_range(before.state, crash.event);
        for (branch, transition) in (0..).zip(self.graph.interner.table.get(range).to_vec()) {
            let disk = disk_of(self, transition.next);
            let entries_max = self.entries_of(before.state).max(self.blueprint.entries.into());
            if known_disks.contains(&disk) || self.entries_of(transition.next) > entries_max {
                continue;
            }

            let (down, items) = self.graph.outcome(before, transition);
            let down = self.graph.intern(down);
            let steps = (Step { branch, ..crash }, None);
            let outcome = self.outcome_of(agent, before.state, steps, (down, items))?;
            outcomes.phases.extend(&outcome.phases);
            outcomes.kept.push(outcome);
        }
        Ok(())
    }

    /// Follows a step and the restart after it from a state of the interner. They lead to this
    /// node, and add these items.
    fn outcome_of(
        &mut self,
        agent: u16,
        state: u32,
        (step, restart): EdgeSteps,
        (node, items): (NodeId, Vec<ItemId>),
    ) -> Result<Outcome> {
        let mut joint = Footprint::default();
        let mut phases = SmallVec::new();
        let mut before = state;
        for Step { kind, event, branch, .. } in [step].into_iter().chain(restart) {
            let range = self.graph.interner.transition_range(before, event);
            let transition = self.graph.interner.table.get(range)[branch as usize];
            let footprint = self.footprint_of(&transition);
            self.learn(agent, footprint, self.cause_of(agent, event))?;

            // Both steps happen, so their draws add up. If the two name different owners of the
            // current ballot, no run takes both, so keeping either owner only adds runs.
            let new_ballots = joint.new_ballots.saturating_add(footprint.new_ballots);
            joint = Footprint { new_ballots, ..joint.union(footprint) };

            phases.push(Phase {
                before,
                transition,
                footprint,
                is_boot: kind == StepKind::Restart,
            });
            before = transition.next;
        }
        Ok(Outcome { node, items, footprint: joint, steps: Some((step, restart)), state, phases })
    }

    pub(super) fn footprint_of(&self, transition: &CachedTransition) -> Footprint {
        self.graph.interner.table.effects_of(transition).details.footprint
    }

    /// Returns the footprint by which the draws of an outcome are judged.
    ///
    /// The message of a failed assertion may print ballots. Overlooking that loses no
    /// counterexample, because the panic itself ends the proof.
    fn judged_footprint(&self, outcome: &Outcome) -> Footprint {
        let uses_numbers = outcome.footprint.uses_numbers && !self.has_panic(&outcome.items);
        Footprint { uses_numbers, ..outcome.footprint }
    }

    /// Returns true if one of these items is a fact that violates the implicit requirement that no
    /// handler panics.
    pub(super) fn has_panic(&self, items: &[ItemId]) -> bool {
        let no_panic = self.blueprint.question.implicit_requirements();
        items.iter().any(|item| match self.item(*item) {
            Item::Fact { requirement, .. } => no_panic >> requirement & 1 == 1,
            _ => false,
        })
    }

    /// Returns the number of entries in the log of a state of the interner.
    fn entries_of(&self, state: u32) -> usize {
        self.graph.interner.local_states[state as usize].state.log_length()
    }
}
