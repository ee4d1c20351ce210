//! Turns an alarm of the proof for all ballots into a run with real ballots.
//!
//! An *alarm* is a state of the search that violates a requirement. The search explores one ballot
//! (a *layer*) at a time, and calls it [`NOW`]. Between two layers lies a *cut*, in which each
//! local state has been replaced by a *representative*, and the *old* ballots are numbered by their
//! rank. An *agent* is a process or an independent part of one, and a *node* is one of its states
//! within a layer.
//!
//! First the steps to the alarm are collected, with one *segment* for each layer. Then whole
//! processes imitate them. A real process takes the next ballot, where the search has given it any
//! later one. So it times out again and again, until its ballot is as late as the run needs.
//!
//! The imitation is a heuristic, and cannot make a verdict false. A step that is not enabled in the
//! real run is left out, and the run counts only if the requirement's monitor still rejects it.

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::engine::renumbering;
use quorate_kernel::{Process, Renamed};

use super::cuts::{CutSearch, Violation};
use super::layer::{Trigger, local_of};
use super::numbering::{Ballots, NOW, by_rank, old, rank_of, rank_of_old};
use super::report::Result;
use super::system::{Datum, LocalId, System, Transition};
use crate::network::model::step::{PathFromInitialState, Step, StepKind};
use crate::network::protocol::ProcessEvent;
use crate::network::protocol::run_reconstruction::plain_event;
use crate::network::saturation::antichain::StateId;
use crate::network::saturation::closure::ClosureId;
use crate::network::saturation::counterexample::{local_path, shortened};
use crate::network::saturation::items::{ItemId, NOTHING};
use crate::network::saturation::local_graph::EdgeSteps;
use crate::network::saturation::local_steps::NodeId;

/// The most timeouts with which a process tries to reach a ballot.
const TIMEOUTS_MAX: usize = 64;

/// The steps of one layer.
pub(super) struct Segment {
    steps: Vec<(Trigger, Transition)>,
    /// The ballots at its end that become the old ones of the next segment.
    kept: Ballots,
}

/// Where the agents must end in a layer.
enum Goals {
    /// Each agent must end in its local state of the next cut.
    NextCut(Vec<LocalId>),
    /// The agents of these local states must end in them. Any end will do for the others.
    Violating(Vec<LocalId>),
}

impl CutSearch<'_, '_> {
    /// Returns the steps from the beginning of a run to a state of the search, layer by layer.
    ///
    /// It works backwards: the local states in which one segment begins are the goals that the
    /// segment before it must reach.
    pub(super) fn segments_to(&mut self, violation: &Violation) -> Result<Vec<Segment>> {
        let mut state = violation.state;
        let mut segments = Vec::new();
        let mut goals = Goals::Violating(violation.locals.clone());
        let mut kept = Ballots::default();
        loop {
            let (segment, beginnings) = self.segment_to(state, &goals, kept)?;
            segments.push(segment);

            let cut = &self.cuts.list[self.layers.states[state as usize].root as usize];
            let Some(parent) = cut.parent.clone() else { break };
            (state, kept) = parent;
            goals = Goals::NextCut(beginnings);
        }

        segments.reverse();
        Ok(segments)
    }

    /// Returns the steps of one layer up to a state, and the local state in which each agent
    /// begins. If there is a next cut, it keeps the ballots `kept`.
    fn segment_to(
        &mut self,
        state: StateId,
        goals: &Goals,
        kept: Ballots,
    ) -> Result<(Segment, Vec<LocalId>)> {
        let moves = self.layers.moves_to(state)?;
        let cut = self.layers.states[state as usize].root;

        // Agents affect each other only through messages, so each one's path is found alone.
        let mut path = Vec::new();
        let mut beginnings = Vec::new();
        for (agent, initial) in self.initial_nodes(cut).iter().enumerate() {
            let last = self.layers.states[state as usize].closures[agent];
            let ends = match goals {
                Goals::NextCut(locals) => self.nodes_ending_in(last, locals[agent], &kept)?,
                Goals::Violating(locals) => self.nodes_among(last, locals),
            };
            let is_goal = |node| ends.is_empty() || ends.contains(&node);

            let (first_node, edges) =
                local_path(&mut self.layers.closures, initial, last, &moves, is_goal)?;
            beginnings.push(local_of(first_node));
            path.extend(edges);
        }

        // In the order of the moves, every message is sent before it is received. The sort is
        // stable, so the steps of one agent keep their order.
        path.sort_by_key(|(moves_before, _)| *moves_before);
        let layer = &self.layers.closures.graph;
        let steps = path.iter().map(|(_, edge)| layer.steps[*edge as usize]).collect();
        Ok((Segment { steps, kept }, beginnings))
    }

    /// Returns the nodes of a closure that have one of these local states.
    fn nodes_among(&self, closure: ClosureId, locals: &[LocalId]) -> Vec<NodeId> {
        let closures = &self.layers.closures;
        let nodes = closures.node_sets[closures.list[closure as usize].nodes as usize].iter();
        nodes.copied().filter(|node| locals.contains(&local_of(*node))).collect()
    }

    /// Returns the nodes of a closure that become the local state `goal` of the next cut, which
    /// keeps the ballots `kept`. It repeats for each node what the end of a layer does.
    fn nodes_ending_in(
        &mut self,
        closure: ClosureId,
        goal: LocalId,
        kept: &[u64],
    ) -> Result<Vec<NodeId>> {
        let closures = &mut self.layers.closures;
        let knowledge = &mut *closures.graph.knowledge;

        let mut ends = Vec::new();
        for &node in &closures.node_sets[closures.list[closure as usize].nodes as usize] {
            let representative = self.representatives.find(knowledge, local_of(node))?;

            // A state with a ballot that the cut has not kept has gone into another cut.
            let system = &mut knowledge.system;
            if !system.local_ballots(representative).iter().all(|ballot| kept.contains(ballot)) {
                continue;
            }
            if system.renumber(Datum::Local(representative), by_rank(kept)) == goal {
                ends.push(node);
            }
        }
        Ok(ends)
    }
}

/// A run of whole processes with real ballots, in the model that was asked for.
pub(super) struct RealRun<'r, 'q> {
    real: &'r mut System<'q>,
    /// The local state of each process.
    locals: Vec<LocalId>,
    /// The messages and facts so far.
    sent: Vec<ItemId>,
    steps: Vec<Step>,
    /// The real numbers of the old ballots of the current segment, by their rank.
    old_ballots: Vec<u64>,
    /// The real number of its current ballot, once a process has opened that.
    current_ballot: Option<u64>,
    /// The latest ballot of the segments before.
    latest_ballot: u64,
}

/// A step of the search, in the terms of the real run.
struct WantedStep {
    steps: EdgeSteps,
    is_delivery: bool,
    /// The event without the crash that may interrupt it. A timer has real ballots.
    event: ProcessEvent<AnyProtocol>,
    /// The initial configuration whose queue of requests the process has.
    queue: u16,
}

impl<'r, 'q> RealRun<'r, 'q> {
    /// Boots the processes of the system `real`, and follows the segments of the system `searched`
    /// as far as their steps are enabled.
    pub(super) fn follow(
        real: &'r mut System<'q>,
        searched: &System<'q>,
        segments: &[Segment],
    ) -> Result<Self> {
        // If the processes begin with a ballot on disk, the first segment is in that ballot.
        let locals = Vec::from_iter((0..real.agent_count()).map(|agent| real.start(agent)));
        let current_ballot = real.local_ballots(locals[0]).last().copied();
        let mut run = Self {
            real,
            locals,
            sent: Vec::new(),
            steps: Vec::new(),
            old_ballots: Vec::new(),
            current_ballot,
            latest_ballot: 0,
        };

        for process in 0..run.locals.len() {
            if let Some(boot) = run.real.transitions(run.locals[process], None)?.first() {
                run.take(process, boot);
            }
        }

        for Segment { steps, kept } in segments {
            for (trigger, transition) in steps {
                run.imitate(searched, *trigger, transition)?;
            }

            run.old_ballots = kept.iter().map(|ballot| run.real_number(*ballot)).collect();
            if let Some(ended) = run.current_ballot.take() {
                run.latest_ballot = run.latest_ballot.max(ended);
            }
        }
        if searched.is_loose() {
            run.deliver_announcements()?;
        }
        Ok(run)
    }

    /// Delivers each message without a ballot that has been sent, such as a decision. A loose
    /// search adds its effects without that step. Half of the processes get the latest first, so
    /// that two different decisions are both learned.
    fn deliver_announcements(&mut self) -> Result<()> {
        for process in 0..self.locals.len() {
            let mut messages = self.sent.clone();
            if process % 2 == 1 {
                messages.reverse();
            }

            for message in messages {
                let is_for_process = self.real.receiver(message)? == Some(process as u16);
                if !is_for_process || self.real.has_ballot(message) {
                    continue;
                }
                let enabled = self.real.transitions(self.locals[process], Some(message))?;
                if let Some(delivery) = enabled.iter().find(|step| !step.has_restart()) {
                    self.take(process, delivery);
                }
            }
        }
        Ok(())
    }

    /// Returns the real number of a ballot of the current segment, or 0 if it has none.
    fn real_number(&self, ballot: u64) -> u64 {
        if ballot == NOW {
            return self.current_ballot.unwrap_or(0);
        }

        // The search has made this ballot up, for a message that is older than all that it knows.
        if !(old(0)..NOW).contains(&ballot) {
            return 0;
        }
        self.old_ballots.get(rank_of_old(ballot)).copied().unwrap_or(0)
    }

    /// Appends a transition of the real system to the run.
    fn take(&mut self, process: usize, transition: &Transition) {
        self.locals[process] = transition.next;
        self.sent.extend(self.real.graph.items.of(transition.label));
        if let Some((step, restart)) = transition.steps {
            self.steps.push(step);
            self.steps.extend(restart);
        }
    }

    /// Takes the real step that is most like a transition of the search, if one is enabled.
    fn imitate(
        &mut self,
        searched: &System<'q>,
        trigger: Trigger,
        transition: &Transition,
    ) -> Result<()> {
        // A first boot has no steps, and all processes have booted already.
        // A write of another part has none either, and an invented message has not been sent.
        let Some(steps) = transition.steps else { return Ok(()) };
        if matches!(trigger, Trigger::Invented(_)) {
            return Ok(());
        }
        let (step, _) = steps;
        let process = usize::from(step.process);

        // The search also delivers messages that nobody has sent.
        let message = trigger.message().map(|message| self.real_message(searched, message));
        if let Some(message) = message
            && !self.sent.contains(&message)
        {
            return Ok(());
        }

        let wanted = WantedStep {
            steps,
            is_delivery: message.is_some(),
            event: self.real_event(searched, step),
            queue: searched.graph.interner.local_states[transition.state as usize].initial_config,
        };
        let enabled = self.real.transitions(self.locals[process], message)?;
        let rated = enabled.iter().filter_map(|real| Some((self.deviation(real, &wanted)?, *real)));
        let Some((_, closest)) = rated.min_by_key(|(deviation, _)| *deviation) else {
            return Ok(());
        };
        self.take(process, &closest);

        let opens_current_ballot =
            transition.footprint.new_ballots > 0 && searched.opens_current_ballot(transition);
        if opens_current_ballot {
            self.reach_ballot(process, closest)?;
        }
        Ok(())
    }

    /// Returns a message of the search as an item of the real system, with real ballots.
    fn real_message(&mut self, searched: &System<'q>, message: ItemId) -> ItemId {
        let adopted = Datum::Item(self.real.adopt_item(searched, message));
        let ballots = self.real.ballots(adopted);
        let numbers = Vec::from_iter(ballots.iter().map(|ballot| self.real_number(*ballot)));
        self.real.renumber(adopted, |ballot| numbers[rank_of(ballot, &ballots)])
    }

    /// Returns the event of a step of the search. If it is a timer, its ballots are made real.
    fn real_event(&self, searched: &System<'q>, step: Step) -> ProcessEvent<AnyProtocol> {
        let interner = &searched.graph.interner;
        let mut event = interner.events[plain_event(interner, &step) as usize].clone();

        if let ProcessEvent::Timer { timer, .. } = &mut event {
            let ballots = (0..self.old_ballots.len()).map(old).chain([NOW]);
            let pairs = ballots.map(|ballot| (ballot, self.real_number(ballot)));
            timer.rename(&renumbering(pairs.collect()));
        }
        event
    }

    /// Returns `None` if a real transition is another kind of step than the wanted one. Otherwise
    /// returns whether it takes another branch, in the step and in its restart. Less is closer.
    fn deviation(&self, real: &Transition, wanted: &WantedStep) -> Option<(bool, bool)> {
        let (real_step, real_restart) = real.steps?;
        let (wanted_step, wanted_restart) = wanted.steps;
        let interner = &self.real.graph.interner;

        // For a delivery, all candidates are transitions on the right message.
        let real_event = &interner.events[plain_event(interner, &real_step) as usize];
        if !wanted.is_delivery && *real_event != wanted.event {
            return None;
        }
        if real_restart.is_some() != wanted_restart.is_some() {
            return None;
        }

        // The event of a request does not name its input, which depends on the queue.
        let real_queue = interner.local_states[real.state as usize].initial_config;
        if matches!(wanted.event, ProcessEvent::Request { .. }) && real_queue != wanted.queue {
            return None;
        }

        let branch_of = |restart: Option<Step>| restart.map(|restart| restart.branch);
        let step_differs = real_step.branch != wanted_step.branch;
        let restart_differs = branch_of(real_restart) != branch_of(wanted_restart);
        Some((step_differs, restart_differs))
    }

    /// Lets a process that has opened a ballot, in the transition `last`, time out until it is in
    /// the segment's current ballot. If that has no real number yet, it becomes the first ballot
    /// that the process reaches above those of all earlier segments.
    fn reach_ballot(&mut self, process: usize, mut last: Transition) -> Result<()> {
        let needed = self.current_ballot.unwrap_or(self.latest_ballot + 1);
        for _ in 0..TIMEOUTS_MAX {
            if last.highest >= needed {
                self.current_ballot.get_or_insert(last.highest);
                break;
            }

            // A timer or an action will do. A crash or an input would change what the run is about.
            let enabled = self.real.transitions(self.locals[process], None)?;
            let inputs = self.real.local(last.next).inputs;
            let is_timeout = |transition: &&Transition| {
                let Some((step, None)) = transition.steps else { return false };
                matches!(step.kind, StepKind::Timer | StepKind::Request)
                    && self.real.local(transition.next).inputs == inputs
            };
            let timeouts = enabled.iter().filter(is_timeout);
            let Some(furthest) = timeouts.max_by_key(|timeout| timeout.highest) else { break };

            last = *furthest;
            self.take(process, &last);
        }
        Ok(())
    }

    /// Replays the run in the model that was asked for. Returns the steps that a violation of a
    /// requirement needs, or `None` if the run has no such violation.
    pub(super) fn violation(&mut self, requirement: usize) -> Result<Option<PathFromInitialState>> {
        // Each process has chosen its inputs by itself, so the question may lack their combination.
        let configs = self.real.blueprint.question.initial_configs.len() as u16;
        let Some(config) = (0..configs).find(|config| self.has_inputs_of(*config)) else {
            return Ok(None);
        };

        let graph = &mut self.real.graph;
        let Some((root, _)) = graph.interner.roots_of(config).into_iter().next() else {
            return Ok(None);
        };
        Ok(shortened(graph, &root, &self.steps, requirement)?)
    }

    /// Returns true if each process that has got an input has the queue of requests that an initial
    /// configuration gives it.
    fn has_inputs_of(&self, config: u16) -> bool {
        let classes = &self.real.graph.interner.config_classes;
        for (process, &local) in (0..).map(Process).zip(&self.locals) {
            let has_input = self.real.local(local).inputs != NOTHING;
            let queue = self.real.local_state(local).initial_config;
            if has_input && queue != classes.representative(process, config) {
                return false;
            }
        }
        true
    }
}
