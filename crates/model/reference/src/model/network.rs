//! Every run on a network: the enabled events, and a breadth-first search over them.

use std::rc::Rc;

use quorate_kernel::{
    Group, InputOf, LedgerOf, Links, Pen, Process, Protocol, Requirement, Turncoat, engine,
};
use rustc_hash::FxHashMap;

use super::liveness::{Action, Edge, Graph};
use super::question::{Adversary, NetworkQuestion, product, subsets};
use super::state::{Node, Obligation, Packet, State, Used};
use super::step::{Event, Observation, Step, System, Transition};
use super::verdict::{Outcome, Outcomes, TooLarge, Verdict, end};

/// Every run of a protocol on a network.
pub struct NetworkRuns<P: Protocol> {
    /// The outcomes of all prefixes and of all complete runs.
    pub outcomes: Outcomes<LedgerOf<P>>,
    /// The number of distinct states.
    pub states: usize,
    /// True if some run meets the bound on timeouts while a timer is running.
    pub meets_bound: bool,
    group: Group,
    byzantine: bool,
    graph: Graph<P>,
}

impl<P: Protocol> NetworkRuns<P> {
    /// The verdict on a requirement. Lengths are numbers of events after boot.
    pub fn verdict(&self, requirement: &Requirement<P::Problem>) -> Verdict {
        let judge = |ledger: &_, faulty: &_, settled| {
            requirement.judge(ledger, &end(self.group, faulty, self.byzantine, settled))
        };
        let objects = |run: &Outcome<_>| judge(&run.ledger, &run.faulty, run.complete).is_err();
        let settled = |ledger: &_, faulty: &_| judge(ledger, faulty, true);
        let infinite = self.graph.verdict(self.group, requirement.class, &settled);
        Verdict { infinite, ..Verdict::of(&self.outcomes, objects) }
    }
}

/// Makes every run of a protocol on a network.
///
/// # Errors
/// If there are more than `limit` states.
pub fn network_runs<P: Protocol>(
    config: &P::Config,
    question: &NetworkQuestion<InputOf<P>>,
    limit: usize,
) -> Result<NetworkRuns<P>, TooLarge> {
    let system = System::<P> { config, question };
    let mut visited = Visited { states: Vec::new(), depths: Vec::new(), index: Default::default() };
    for state in system.initial() {
        visited.add(state, 0);
    }
    let (mut outcomes, mut actions) = (Outcomes::new(), Vec::new());
    let (mut from, mut meets_bound) = (0, false);
    while let Some(state) = visited.states.get(from).cloned() {
        if visited.states.len() > limit {
            return Err(TooLarge);
        }
        let depth = visited.depths[from];
        meets_bound |= system.is_out_of_timeouts(&state)
            && state.nodes.iter().any(|node| !node.timers.is_empty());
        let may_end =
            state.down() <= question.group.f.into() && state.after_gst == question.partial;
        let is_complete = may_end && state.obligations().next().is_none();
        for complete in [false, true].into_iter().filter(|complete| is_complete || !complete) {
            let (ledger, faulty) = ((*state.ledger).clone(), state.faulty());
            outcomes.entry(Outcome { ledger, faulty, complete }).or_insert(depth);
        }
        for steps in system.choices(&state) {
            let edge = |step| {
                let Transition { state, met, sent, moments } = system.finish(step, false);
                Edge { to: visited.add(state, depth + 1), met, sent, moments }
            };
            let edges: Vec<Edge<P>> = steps.into_iter().map(edge).collect();
            match (may_end, question.any_lots) {
                (false, _) => {}
                (true, false) => actions.push(Action { from, edges }),
                (true, true) => {
                    actions
                        .extend(edges.into_iter().map(|edge| Action { from, edges: vec![edge] }));
                }
            }
        }
        from += 1;
    }
    let (group, byzantine) = (question.group, question.adversary.is_byzantine());
    let graph = Graph::new(visited.states, actions);
    Ok(NetworkRuns { outcomes, states: from, meets_bound, group, byzantine, graph })
}

/// The states in the order in which they were found, which is also the queue of the search.
struct Visited<P: Protocol> {
    states: Vec<Rc<State<P>>>,
    depths: Vec<usize>,
    index: FxHashMap<Rc<State<P>>, usize>,
}

impl<P: Protocol> Visited<P> {
    fn add(&mut self, state: State<P>, depth: usize) -> usize {
        *self.index.entry(Rc::new(state)).or_insert_with_key(|state| {
            self.states.push(Rc::clone(state));
            self.depths.push(depth);
            self.states.len() - 1
        })
    }
}

/// The choices of the adversary in one state. Each has one step for each random outcome.
type Choices<P> = Vec<Vec<Step<P>>>;

impl<P: Protocol> System<'_, P> {
    /// The states after boot, for every set of traitors and every vector of requests.
    fn initial(&self) -> Vec<State<P>> {
        let NetworkQuestion { group, adversary, .. } = *self.question;
        let all: Vec<Process> = group.processes().collect();
        let mut states = Vec::new();
        for traitors in subsets(&all, if adversary.is_byzantine() { group.f.into() } else { 0 }) {
            let copies = traitors.iter().filter(|_| adversary == Adversary::Twins);
            let nodes = |&name: &Process| self.unbooted(name, traitors.contains(&name));
            let options: Vec<_> = all.iter().chain(copies).map(nodes).collect();
            states.extend(product(&options).into_iter().map(|nodes| State {
                nodes,
                flight: Vec::new(),
                ledger: Rc::new(P::ledger(self.config, group)),
                clock: 0,
                coins: Default::default(),
                used: Used::default(),
                after_gst: false,
            }));
        }
        states.into_iter().flat_map(|state| self.boot_all(state)).collect()
    }

    /// A node before its first boot, once for each list of requests that it may get.
    fn unbooted(&self, name: Process, is_traitor: bool) -> Vec<Rc<Node<P>>> {
        let runs = !is_traitor || self.question.adversary == Adversary::Twins;
        let lists = if runs { &self.question.requests[name.index()] } else { &vec![Vec::new()] };
        let node = |requests: &Vec<InputOf<P>>| Node {
            name,
            is_traitor,
            is_down: false,
            state: None,
            stable: P::blank(self.config),
            log: Vec::new(),
            timers: Default::default(),
            requests: requests.clone(),
            begins: self.question.begins_together && !requests.is_empty(),
            overtaken: 0,
        };
        lists.iter().map(node).map(Rc::new).collect()
    }

    /// Boots all nodes in order.
    fn boot_all(&self, state: State<P>) -> Vec<State<P>> {
        let twins = self.question.adversary == Adversary::Twins;
        let running: Vec<usize> =
            (0..state.nodes.len()).filter(|at| twins || !state.nodes[*at].is_traitor).collect();
        let mut states = vec![state];
        for &at in &running {
            let boot = |state| self.run(Step::new(state, at), Event::Boot, None);
            states =
                states.iter().flat_map(boot).map(|step| self.finish(step, true).state).collect();
        }
        states
    }

    /// Every enabled event, with every crash that can cut it short.
    fn choices(&self, state: &State<P>) -> Choices<P> {
        let mut choices = Vec::new();
        let first = state.nodes.iter().position(|node| node.begins && !node.is_traitor);
        let is_enabled = |(step, event): &(Step<P>, Event<P>)| {
            let is_early = state.nodes[step.at].begins && !matches!(event, Event::Request(_));
            !is_early && first.is_none_or(|first| step.at == first)
        };
        for (step, event) in self.events(state).into_iter().filter(is_enabled) {
            let mut cut = Vec::new();
            let (at, may_crash) = (step.at, self.may_crash(&step.state));
            choices.push(self.run(step, event, may_crash.then_some(&mut cut)));
            for mut step in cut {
                // A request whose step was cut short is made again.
                step.state.node_mut(at).requests.clone_from(&state.nodes[at].requests);
                choices.push(vec![step]);
            }
        }
        for at in (0..state.nodes.len()).filter(|at| first.is_none_or(|first| first == *at)) {
            if state.nodes[at].is_correct() && self.may_crash(state) {
                choices.extend(self.crash(Step::new(state, at)).into_iter().map(|step| vec![step]));
            }
        }
        let NetworkQuestion { group, partial, links, .. } = *self.question;
        if partial && !state.after_gst && first.is_none() && state.down() <= group.f.into() {
            let mut step = Step::new(state, 0);
            step.state.after_gst = true;
            step.state.flight.retain(|_| links != Links::Lossy);
            choices.push(vec![step]);
        }
        choices
    }

    /// True if one more process may crash.
    fn may_crash(&self, state: &State<P>) -> bool {
        let Adversary::Crashes { crashes, restarts, .. } = self.question.adversary else {
            return false;
        };
        let down = state.down() + 1;
        let most = usize::from(self.question.group.f) + usize::from(restarts - state.used.restarts);
        !state.after_gst && state.used.crashes < crashes && down <= most
    }

    /// Every enabled event that starts a handler, with the step that it begins.
    fn events(&self, state: &State<P>) -> Vec<(Step<P>, Event<P>)> {
        let mut events: Vec<_> =
            (0..state.flight.len()).filter_map(|place| self.delivery(state, place)).collect();
        let may_time_out = match state.after_gst {
            true => state.obligations().all(|pending| matches!(pending, Obligation::Timer(..))),
            false => !self.is_out_of_timeouts(state),
        };
        let may_restart = state.used.restarts < self.question.adversary.restarts();
        for (at, node) in state.nodes.iter().enumerate() {
            if node.state.is_none() {
                if may_restart && !state.after_gst {
                    let mut step = Step::new(state, at);
                    step.state.used.restarts += 1;
                    step.state.node_mut(at).is_down = false;
                    step.observations.push(Observation::Restart);
                    events.push((step, Event::Boot));
                }
                continue;
            }
            if let Some(input) = node.requests.first() {
                let mut step = Step::new(state, at);
                step.state.node_mut(at).requests.remove(0);
                step.state.node_mut(at).begins = false;
                step.observations.push(Observation::Input(input.clone()));
                events.push((step, Event::Request(input.clone())));
            }
            let timers = node.timers.iter().filter(|_| may_time_out);
            events.extend(timers.filter_map(|timer| self.timeout(state, at, timer)));
            events.extend(self.lies(state, at));
        }
        events
    }

    fn is_out_of_timeouts(&self, state: &State<P>) -> bool {
        !state.after_gst && self.question.timers == Some(state.used.timeouts)
    }

    /// The timeout of a running timer, unless it would overtake a process too often.
    fn timeout(
        &self,
        state: &State<P>,
        at: usize,
        timer: &P::Timer,
    ) -> Option<(Step<P>, Event<P>)> {
        let mut step = Step::new(state, at);
        step.state.node_mut(at).timers.remove(timer);
        step.state.used.timeouts += u8::from(!state.after_gst && self.question.timers.is_some());
        step.met.push(Obligation::Timer(at, timer.clone()));
        if let Some(pace) = self.question.pace.filter(|_| state.after_gst) {
            for (other, node) in state.nodes.iter().enumerate() {
                if other != at && node.is_correct() && !node.timers.is_empty() {
                    (node.overtaken < pace).then(|| step.state.node_mut(other).overtaken += 1)?;
                }
            }
        }
        Some((step, Event::Timeout(timer.clone())))
    }

    /// The delivery of the message at one place in flight, if that is enabled.
    fn delivery(&self, state: &State<P>, place: usize) -> Option<(Step<P>, Event<P>)> {
        let NetworkQuestion { fifo, links, adversary, .. } = *self.question;
        let Packet { from, to, message, .. } = state.flight[place].clone();
        state.nodes[to].state.as_ref()?;
        let is_ahead = |packet: &&Packet<_>| fifo && (packet.from, packet.to) == (from, to);
        let ahead: Vec<_> = state.flight[..place].iter().filter(is_ahead).collect();
        let may_skip = links == Links::Lossy || adversary.restarts() > 0;

        if !ahead.iter().all(|packet| may_skip && packet.may_be_lost) {
            return None;
        }
        let mut step = Step::new(state, to);
        step.state.flight.drain(place - ahead.len()..place + usize::from(!self.repeats(state)));
        step.met.push(Obligation::Delivery { from, to, message: message.clone() });
        Some((step, Event::Message(state.nodes[from].name, message)))
    }

    /// Every lie that a node can be told.
    fn lies(&self, state: &State<P>, to: usize) -> Vec<(Step<P>, Event<P>)> {
        let mut events = Vec::new();
        let Adversary::Lies { lies } = self.question.adversary else { return events };
        let Some(receiver) = &state.nodes[to].state else { return events };
        let traitors = state.faulty();
        let pens: Vec<Pen> = traitors.iter().map(engine::pen).collect();
        let (group, config, pens) = (self.question.group, self.config, &pens[..]);
        for me in traitors.iter().filter(|_| state.used.lies < lies) {
            let last = u32::MAX;
            let liar = Turncoat { me, group, config, state: receiver, last, pens, seen: &[] };
            for message in P::lies(liar, state.nodes[to].name, None).words() {
                let mut step = Step::new(state, to);
                step.state.used.lies += 1;
                events.push((step, Event::Message(me, message)));
            }
        }
        events
    }
}
