//! The reference checker for message passing: enumerates the enabled events and searches breadth
//! first.

use std::rc::Rc;

use quorate_kernel::{
    ByzantineContext, Group, InputOf, Links, ObservationsOf, Process, Protocol, Requirement,
    SigningKey, engine,
};
use rustc_hash::FxHashMap;

use super::check_parameters::{NetworkCheckParameters, ProcessFaultModel, product, subsets};
use super::global_state::{
    BoundedEventCounts, FairnessObligation, GlobalState, InFlightMessage, ProcessNode,
};
use super::liveness::{MdpAction, MdpEdge, MdpGraph};
use super::process_step::{
    FinishedStep, HandlerTrigger, ObservedEvent, ProcessStep, TransitionSystem,
};
use super::verdict::{ReachableOutcomes, RunOutcome, StateLimitExceeded, Verdict, run_end};

/// The whole state graph and the outcomes of a message-passing protocol, according to the reference
/// checker.
pub struct NetworkStateSpace<P: Protocol> {
    /// The distinct outcomes (recorded inputs, outputs and faulty processes) of all run prefixes
    /// and of all complete runs.
    pub outcomes: ReachableOutcomes<ObservationsOf<P>>,
    /// The number of distinct global states that the reference checker visited.
    pub states: usize,
    /// True if some run reaches the bound on timeouts while a timer is running.
    pub hits_timeout_bound: bool,
    group: Group,
    byzantine: bool,
    graph: MdpGraph<P>,
}

impl<P: Protocol> NetworkStateSpace<P> {
    /// Returns the reference checker's verdict on a requirement. Counterexample lengths count the
    /// events after boot.
    pub fn verdict(&self, requirement: &Requirement<P::Problem>) -> Verdict {
        let check = |observations: &_, faulty: &_, complete| {
            requirement.check(observations, &run_end(self.group, faulty, self.byzantine, complete))
        };
        let violates =
            |run: &RunOutcome<_>| check(&run.observations, &run.faulty, run.complete).is_err();
        let complete = |observations: &_, faulty: &_| check(observations, faulty, true);
        let infinite = self.graph.verdict(self.group, requirement.class, &complete);
        Verdict { infinite, ..Verdict::of(&self.outcomes, violates) }
    }
}

/// Explores every run of a message-passing protocol.
///
/// # Errors
/// Fails if there are more than `limit` states.
pub fn network_runs<P: Protocol>(
    config: &P::Config,
    question: &NetworkCheckParameters<InputOf<P>>,
    limit: usize,
) -> Result<NetworkStateSpace<P>, StateLimitExceeded> {
    let system = TransitionSystem::<P> { config, question };
    let mut visited =
        VisitedStates { states: Vec::new(), depths: Vec::new(), index: Default::default() };
    for state in system.initial() {
        visited.add(state, 0);
    }
    let (mut outcomes, mut actions) = (ReachableOutcomes::new(), Vec::new());
    let (mut from, mut hits_timeout_bound) = (0, false);
    while let Some(state) = visited.states.get(from).cloned() {
        if visited.states.len() > limit {
            return Err(StateLimitExceeded);
        }
        let depth = visited.depths[from];
        hits_timeout_bound |= system.is_out_of_timeouts(&state)
            && state.nodes.iter().any(|node| !node.timers.is_empty());
        let may_end = state.down() <= question.group.f.into()
            && state.after_gst == question.partial_synchrony;
        let is_complete = may_end && state.obligations().next().is_none();
        for complete in [false, true].into_iter().filter(|complete| is_complete || !complete) {
            let (observations, faulty) = ((*state.observations).clone(), state.faulty());
            outcomes.entry(RunOutcome { observations, faulty, complete }).or_insert(depth);
        }
        for steps in system.choices(&state) {
            let edge = |step| {
                let FinishedStep { state, discharged: met, sent, snapshots: moments } =
                    system.finish(step, false);
                MdpEdge {
                    to: visited.add(state, depth + 1),
                    discharged: met,
                    sent,
                    snapshots: moments,
                }
            };
            let edges: Vec<MdpEdge<P>> = steps.into_iter().map(edge).collect();
            match (may_end, question.adversarial_coins) {
                (false, _) => {}
                (true, false) => actions.push(MdpAction { from, edges }),
                (true, true) => {
                    actions.extend(
                        edges.into_iter().map(|edge| MdpAction { from, edges: vec![edge] }),
                    );
                }
            }
        }
        from += 1;
    }
    let (group, byzantine) = (question.group, question.adversary.is_byzantine());
    let graph = MdpGraph::new(visited.states, actions);
    Ok(NetworkStateSpace { outcomes, states: from, hits_timeout_bound, group, byzantine, graph })
}

/// The visited states in discovery order, which also serves as the BFS queue.
struct VisitedStates<P: Protocol> {
    states: Vec<Rc<GlobalState<P>>>,
    depths: Vec<usize>,
    index: FxHashMap<Rc<GlobalState<P>>, usize>,
}

impl<P: Protocol> VisitedStates<P> {
    fn add(&mut self, state: GlobalState<P>, depth: usize) -> usize {
        *self.index.entry(Rc::new(state)).or_insert_with_key(|state| {
            self.states.push(Rc::clone(state));
            self.depths.push(depth);
            self.states.len() - 1
        })
    }
}

/// The choices of the adversary in one state. Each has one step for each random outcome.
type AdversaryChoices<P> = Vec<Vec<ProcessStep<P>>>;

impl<P: Protocol> TransitionSystem<'_, P> {
    /// Returns the states after boot, for every set of traitors and every vector of requests.
    fn initial(&self) -> Vec<GlobalState<P>> {
        let NetworkCheckParameters { group, adversary, .. } = *self.question;
        let all: Vec<Process> = group.processes().collect();
        let mut states = Vec::new();
        for traitors in subsets(&all, if adversary.is_byzantine() { group.f.into() } else { 0 }) {
            let copies = traitors.iter().filter(|_| adversary == ProcessFaultModel::Twins);
            let nodes = |&name: &Process| self.unbooted(name, traitors.contains(&name));
            let options: Vec<_> = all.iter().chain(copies).map(nodes).collect();
            states.extend(product(&options).into_iter().map(|nodes| GlobalState {
                nodes,
                in_flight: Vec::new(),
                observations: Rc::new(P::observations(self.config, group)),
                clock: 0,
                coins: Default::default(),
                used: BoundedEventCounts::default(),
                after_gst: false,
            }));
        }
        states.into_iter().flat_map(|state| self.boot_all(state)).collect()
    }

    /// Returns a node before its first boot, once for each request list that it may receive.
    fn unbooted(&self, name: Process, is_traitor: bool) -> Vec<Rc<ProcessNode<P>>> {
        let runs = !is_traitor || self.question.adversary == ProcessFaultModel::Twins;
        let lists = if runs { &self.question.requests[name.index()] } else { &vec![Vec::new()] };
        let node = |requests: &Vec<InputOf<P>>| ProcessNode {
            identity: name,
            is_traitor,
            is_down: false,
            state: None,
            stable: P::initial_stable(self.config),
            log: Vec::new(),
            timers: Default::default(),
            requests: requests.clone(),
            has_initial_request: self.question.initial_requests_first && !requests.is_empty(),
            overtakes: 0,
        };
        lists.iter().map(node).map(Rc::new).collect()
    }

    /// Boots all nodes in order, and returns one global state for each outcome of their random
    /// choices.
    fn boot_all(&self, state: GlobalState<P>) -> Vec<GlobalState<P>> {
        let twins = self.question.adversary == ProcessFaultModel::Twins;
        let running: Vec<usize> =
            (0..state.nodes.len()).filter(|at| twins || !state.nodes[*at].is_traitor).collect();
        let mut states = vec![state];
        for &at in &running {
            let boot = |state| self.run(ProcessStep::new(state, at), HandlerTrigger::Boot, None);
            states =
                states.iter().flat_map(boot).map(|step| self.finish(step, true).state).collect();
        }
        states
    }

    /// Returns all choices of the adversary: enabled events, crashes within or between steps, and
    /// GST.
    fn choices(&self, state: &GlobalState<P>) -> AdversaryChoices<P> {
        let mut choices = Vec::new();
        let first =
            state.nodes.iter().position(|node| node.has_initial_request && !node.is_traitor);
        let is_enabled = |(step, event): &(ProcessStep<P>, HandlerTrigger<P>)| {
            let is_early = state.nodes[step.at].has_initial_request
                && !matches!(event, HandlerTrigger::Request(_));
            !is_early && first.is_none_or(|first| step.at == first)
        };
        for (step, event) in self.events(state).into_iter().filter(is_enabled) {
            let mut interrupted = Vec::new();
            let (at, may_crash) = (step.at, self.may_crash(&step.state));
            choices.push(self.run(step, event, may_crash.then_some(&mut interrupted)));
            for mut step in interrupted {
                // A request whose step a crash interrupted is issued again.
                step.state.node_mut(at).requests.clone_from(&state.nodes[at].requests);
                choices.push(vec![step]);
            }
        }
        for at in (0..state.nodes.len()).filter(|at| first.is_none_or(|first| first == *at)) {
            if state.nodes[at].is_correct() && self.may_crash(state) {
                choices.extend(
                    self.crash(ProcessStep::new(state, at)).into_iter().map(|step| vec![step]),
                );
            }
        }
        let NetworkCheckParameters { group, partial_synchrony: partial, links, .. } =
            *self.question;
        if partial && !state.after_gst && first.is_none() && state.down() <= group.f.into() {
            let mut step = ProcessStep::new(state, 0);
            step.state.after_gst = true;
            step.state.in_flight.retain(|_| links != Links::Lossy);
            choices.push(vec![step]);
        }
        choices
    }

    /// Returns true if the fault bounds allow one more process to crash in this state, which must
    /// be before GST.
    fn may_crash(&self, state: &GlobalState<P>) -> bool {
        let ProcessFaultModel::Crashes { crashes, restarts, .. } = self.question.adversary else {
            return false;
        };
        let down = state.down() + 1;
        let down_max =
            usize::from(self.question.group.f) + usize::from(restarts - state.used.restarts);
        !state.after_gst && state.used.crashes < crashes && down <= down_max
    }

    /// Returns every delivery, restart, request, timeout and Byzantine message enabled in a state,
    /// each with the step that it starts.
    fn events(&self, state: &GlobalState<P>) -> Vec<(ProcessStep<P>, HandlerTrigger<P>)> {
        let mut events: Vec<_> =
            (0..state.in_flight.len()).filter_map(|index| self.delivery(state, index)).collect();
        let may_time_out = match state.after_gst {
            true => {
                state.obligations().all(|pending| matches!(pending, FairnessObligation::Timer(..)))
            }
            false => !self.is_out_of_timeouts(state),
        };
        let may_restart = state.used.restarts < self.question.adversary.restarts();
        for (at, node) in state.nodes.iter().enumerate() {
            if node.state.is_none() {
                if may_restart && !state.after_gst {
                    let mut step = ProcessStep::new(state, at);
                    step.state.used.restarts += 1;
                    step.state.node_mut(at).is_down = false;
                    step.observations.push(ObservedEvent::Restart);
                    events.push((step, HandlerTrigger::Boot));
                }
                continue;
            }
            if let Some(input) = node.requests.first() {
                let mut step = ProcessStep::new(state, at);
                step.state.node_mut(at).requests.remove(0);
                step.state.node_mut(at).has_initial_request = false;
                step.observations.push(ObservedEvent::Input(input.clone()));
                events.push((step, HandlerTrigger::Request(input.clone())));
            }
            let timers = node.timers.iter().filter(|_| may_time_out);
            events.extend(timers.filter_map(|timer| self.timeout(state, at, timer)));
            events.extend(self.lies(state, at));
        }
        events
    }

    fn is_out_of_timeouts(&self, state: &GlobalState<P>) -> bool {
        !state.after_gst && self.question.timeouts_max == Some(state.used.timeouts)
    }

    /// Starts the step in which a timer fires, unless that would exceed the bound on relative timer
    /// speeds.
    fn timeout(
        &self,
        state: &GlobalState<P>,
        at: usize,
        timer: &P::Timer,
    ) -> Option<(ProcessStep<P>, HandlerTrigger<P>)> {
        let mut step = ProcessStep::new(state, at);
        step.state.node_mut(at).timers.remove(timer);
        step.state.used.timeouts +=
            u8::from(!state.after_gst && self.question.timeouts_max.is_some());
        step.discharged.push(FairnessObligation::Timer(at, timer.clone()));
        if let Some(ratio) = self.question.timer_ratio.filter(|_| state.after_gst) {
            for (other, node) in state.nodes.iter().enumerate() {
                if other != at && node.is_correct() && !node.timers.is_empty() {
                    (node.overtakes < ratio).then(|| step.state.node_mut(other).overtakes += 1)?;
                }
            }
        }
        Some((step, HandlerTrigger::Timeout(timer.clone())))
    }

    /// Starts the step that delivers the in-flight message at `index`, if that is enabled.
    fn delivery(
        &self,
        state: &GlobalState<P>,
        index: usize,
    ) -> Option<(ProcessStep<P>, HandlerTrigger<P>)> {
        let NetworkCheckParameters { fifo, links, adversary, .. } = *self.question;
        let InFlightMessage { from, to, message, .. } = state.in_flight[index].clone();
        state.nodes[to].state.as_ref()?;
        let is_ahead =
            |packet: &&InFlightMessage<_>| fifo && (packet.from, packet.to) == (from, to);
        let ahead: Vec<_> = state.in_flight[..index].iter().filter(is_ahead).collect();
        let may_skip = links == Links::Lossy || adversary.restarts() > 0;

        if !ahead.iter().all(|packet| may_skip && packet.may_be_lost) {
            return None;
        }
        let mut step = ProcessStep::new(state, to);
        step.state
            .in_flight
            .drain(index - ahead.len()..index + usize::from(!self.duplicates(state)));
        step.discharged.push(FairnessObligation::Delivery { from, to, message: message.clone() });
        Some((step, HandlerTrigger::Message(state.nodes[from].identity, message)))
    }

    /// Starts one step for each message that a Byzantine process can send to node `to`.
    fn lies(&self, state: &GlobalState<P>, to: usize) -> Vec<(ProcessStep<P>, HandlerTrigger<P>)> {
        let mut events = Vec::new();
        let ProcessFaultModel::Lies { lies } = self.question.adversary else { return events };
        let Some(receiver) = &state.nodes[to].state else { return events };
        let traitors = state.faulty();
        let signing_keys: Vec<SigningKey> = traitors.iter().map(engine::signing_key).collect();
        let (group, config, signing_keys) = (self.question.group, self.config, &signing_keys[..]);
        for me in traitors.iter().filter(|_| state.used.lies < lies) {
            let last = u32::MAX;
            let context = ByzantineContext {
                me,
                group,
                config,
                state: receiver,
                last,
                keys: signing_keys,
                received: &[],
            };
            for message in P::lies(context, state.nodes[to].identity, None).lies() {
                let mut step = ProcessStep::new(state, to);
                step.state.used.lies += 1;
                events.push((step, HandlerTrigger::Message(me, message)));
            }
        }
        events
    }
}
