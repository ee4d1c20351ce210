//! The global state of a run without real time, and the actions that change it.
//!
//! A *node* is a process or a twin: a second honest copy of a Byzantine process, with the same
//! identity (Bano et al., OPODIS 2021). The twins are numbered from n, as in the simulator.

use std::rc::Rc;

use quorate_checker::network::STEP_TICKS;
use quorate_kernel::any::{AnyObservations, AnyProblem, AnyProtocol};
use quorate_kernel::engine::Step;
use quorate_kernel::{
    Observation, Observations, Process, ProcessSet, Protocol, Randomness, Requirement, RunEnd,
    TimerCommand, Value,
};
use quorate_simulator::{ByzantineTwin, TypeErasedInstance};

use crate::adversary::Adversary;
use crate::history::{Histories, Update};
use crate::job::{AFTER_FAULTS, Clients, Job};
use crate::random::Random;
use crate::transitions::{Draw, Event, Id, Transition, Transitions};

/// The largest number of nodes.
pub(crate) const NODES_MAX: usize = NodeSet::BITS as usize;

/// The work of updating the observations or of checking the requirements on them, in units of a
/// memoised step.
const MONITOR_WORK: u64 = 24;

/// The duration below which a timer of a library may stand for a task.
const TASK_TICKS: u64 = 2_000;

/// A set of nodes: bit k stands for node k.
pub(crate) type NodeSet = u16;

pub(crate) fn contains(set: NodeSet, node: u8) -> bool {
    set >> node & 1 == 1
}

/// A request, with its index among those of the run and the time at which the workload makes it.
#[derive(Clone, Copy)]
pub(crate) struct Request {
    pub(crate) number: u32,
    pub(crate) at_ticks: u64,
    input: Id,
}

/// What is fixed before a run starts: the inputs, the traitors and the requests.
pub(crate) struct InitialConfig {
    pub(crate) inputs: Vec<Option<Value>>,
    pub(crate) traitors: ProcessSet,
    pub(crate) twins: Vec<ByzantineTwin>,
    /// For each node, the process that it is or copies.
    pub(crate) identities: Vec<Process>,
    /// The nodes of the traitors.
    pub(crate) byzantine: NodeSet,
    /// For each process, the nodes that receive what another process sends to it.
    receivers: Vec<NodeSet>,
    /// For each node, its requests in order.
    pub(crate) requests: Vec<Vec<Request>>,
    /// For each node, its *probes*: the requests that are made only once all faults have ended.
    probes: Vec<Vec<Request>>,
}

impl InitialConfig {
    /// Draws inputs and traitors, of which `first` is one. Each traitor has a twin with another
    /// input.
    pub(crate) fn draw(execution: &mut Execution<'_>, first: Process, random: &mut Random) -> Self {
        let instance = execution.instance;
        let (group, generator) = (instance.group, &instance.plan_generator);
        // Equal inputs rarely lead to a conflict, so they are mostly drawn again.
        let mut draw = || instance.workload.inputs(random.bits());
        let is_mixed = |inputs: &Vec<_>| inputs.iter().any(|input| *input != inputs[0]);
        let inputs = (0..2).map(|_| draw()).find(is_mixed).unwrap_or_else(draw);
        let mut traitors: Vec<Process> =
            std::iter::once(first).chain(generator.members().others(first)).collect();
        random.shuffle(&mut traitors[1..]);
        if let Some(named) = &generator.traitors {
            traitors = named.iter().map(|(who, _)| *who).collect();
        }
        traitors.truncate(execution.adversary.traitors);
        let size = usize::from(AnyProtocol::domain(&instance.config).size);
        let mut other = |value: Value| {
            Value(((usize::from(value.0) + 1 + random.below(size - 1)) % size) as u16)
        };
        let twin =
            |of: &Process| ByzantineTwin { of: *of, input: inputs[of.index()].map(&mut other) };
        let twins: Vec<ByzantineTwin> = traitors.iter().map(twin).collect();
        let identities: Vec<Process> = group.processes().chain(traitors.iter().copied()).collect();
        let nodes_of = |is_wanted: &dyn Fn(&Process) -> bool| {
            let nodes = identities.iter().enumerate().filter(|(_, who)| is_wanted(who));
            nodes.fold(0, |set, (node, _)| set | 1 << node)
        };
        let mut requests = vec![Vec::new(); identities.len()];
        let mut probes = requests.clone();
        let all = instance.request_inputs(&inputs, &twins);
        for ((at_ticks, node, input), number) in all.into_iter().zip(0..) {
            let input = execution.transitions.intern_data(input);
            let own = if at_ticks < AFTER_FAULTS { &mut requests } else { &mut probes };
            own[node.index()].push(Request { number, at_ticks, input });
        }
        Self {
            byzantine: nodes_of(&|who| traitors.contains(who)),
            receivers: group.processes().map(|to| nodes_of(&|who| *who == to)).collect(),
            traitors: traitors.into_iter().collect(),
            inputs,
            twins,
            identities,
            requests,
            probes,
        }
    }

    /// Returns the nodes that receive a message of node `from` to process `to`.
    pub(crate) fn receivers(&self, from: u8, to: Process) -> impl Iterator<Item = u8> + use<> {
        let is_own = self.identities[usize::from(from)] == to;
        let mut left: NodeSet = if is_own { 1 << from } else { self.receivers[to.index()] };
        std::iter::from_fn(move || {
            let node = left.trailing_zeros() as u8;
            left = left.checked_sub(1)? & left;
            Some(node)
        })
    }

    /// Returns true if neither node is Byzantine.
    pub(crate) fn are_correct(&self, one: u8, other: u8) -> bool {
        self.byzantine & (1 << one | 1 << other) == 0
    }
}

#[derive(Clone, Copy)]
pub(crate) struct Node {
    pub(crate) local: Id,
    pub(crate) round: u32,
    /// The number of requests that the node has received.
    pub(crate) requests: u32,
    /// The number of its probes that it has received.
    probes: u32,
    /// The rules that have fired at the node.
    pub(crate) cited: u64,
}

#[derive(Clone, Copy)]
pub(crate) struct Timer {
    pub(crate) node: u8,
    pub(crate) id: Id,
    /// When the timer expires, by [`GlobalState::clock`].
    pub(crate) due: u64,
    /// Its duration.
    pub(crate) ticks: u64,
}

/// What the adversary has decided about a message in flight.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Debug)]
pub(crate) enum Status {
    /// Nothing yet.
    Open,
    /// It arrives after the next timeouts.
    Late,
    /// It was late, and those timeouts have happened.
    Due,
    /// It waits until a later view releases it.
    Held,
}

/// A message in flight from one node to another.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Envelope {
    pub(crate) from: u8,
    pub(crate) to: u8,
    pub(crate) status: Status,
    pub(crate) message: Id,
    /// The round of the sender after the step that sent it.
    pub(crate) round: u32,
}

/// The nodes, timers, network and observations at one point of a run.
#[derive(Clone)]
pub(crate) struct GlobalState {
    pub(crate) initial: Rc<InitialConfig>,
    pub(crate) nodes: Vec<Node>,
    pub(crate) timers: Vec<Timer>,
    pub(crate) network: Vec<Envelope>,
    /// The observations, as an index into [`Execution::histories`].
    pub(crate) observations: Id,
    /// The tosses of the common coin so far, with their results.
    pub(crate) coins: Vec<(u64, bool)>,
    /// The time in ticks if messages took none: the latest expiry of a timer that has fired.
    pub(crate) clock: u64,
    pub(crate) steps: u64,
    /// The latest round whose messages may be delivered.
    pub(crate) view: u32,
    /// The node that took the last step.
    pub(crate) last: u8,
    /// The nodes that have crashed for good.
    pub(crate) crashed: NodeSet,
    /// The time at which all faults have ended, or 0 if they have not.
    pub(crate) gst: u64,
    /// Whether the observations have changed since safety was checked.
    is_unchecked: bool,
}

/// What a node does in a step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Action {
    Receive {
        from: u8,
        message: Id,
    },
    Timeout(Id),
    /// It receives its next request.
    Request,
    /// It receives its next probe.
    Probe,
    /// It crashes, and restarts from its stable storage.
    Restart,
    Boot,
}

/// A step that was taken.
#[derive(Clone)]
pub(crate) struct LoggedStep {
    pub(crate) node: u8,
    pub(crate) action: Action,
    pub(crate) transition: Rc<Transition>,
}

/// Takes steps of one configured protocol, and checks its requirements.
pub(crate) struct Execution<'a> {
    pub(crate) instance: &'a TypeErasedInstance<'a>,
    pub(crate) adversary: Adversary,
    pub(crate) transitions: Transitions<'a>,
    pub(crate) histories: Histories,
    /// These five are as in the job.
    pub(crate) has_tasks: bool,
    pub(crate) keeps_durations: bool,
    pub(crate) minimise_work: u64,
    pub(crate) is_overdue: &'a dyn Fn() -> bool,
    precondition: Option<&'a Requirement<AnyProblem>>,
    pub(crate) clients: Option<&'a dyn Clients>,
    /// Whether the outputs that only liveness needs are observed. That must be so from the boot on
    /// in a run whose faults end.
    pub(crate) observes_liveness: bool,
    /// The requirements that count: bit k stands for requirement k.
    judged: u64,
    /// Whether all requirements are standard, so that a violation persists and times are
    /// irrelevant.
    pub(crate) is_standard: bool,
    observes_states: bool,
    /// The steps so far, if they are being collected.
    pub(crate) log: Option<Vec<LoggedStep>>,
}

impl<'a> Execution<'a> {
    pub(crate) fn new(job: &Job<'a>) -> Self {
        let Job { instance, judged, has_tasks, keeps_durations, minimise_work, .. } = *job;
        Self {
            instance,
            adversary: Adversary::of(&instance.plan_generator),
            transitions: Transitions::new(job),
            histories: Histories::default(),
            has_tasks,
            keeps_durations,
            minimise_work,
            is_overdue: job.is_overdue,
            precondition: job.precondition,
            clients: job.clients,
            observes_liveness: false,
            judged,
            is_standard: instance.requirements.iter().all(|one| one.is_standard()),
            observes_states: AnyProtocol::observes_states(&instance.config),
            log: None,
        }
    }

    /// Returns true if this node may crash and restart.
    pub(crate) fn may_restart(&self, initial: &InitialConfig, node: u8) -> bool {
        let Adversary { may_restart, restarting, .. } = self.adversary;
        may_restart && contains(restarting, node) && initial.are_correct(node, node)
    }

    /// Returns true if a timer stands for an action, which a process may take at any time.
    pub(crate) fn is_action(&self, timer: Id) -> bool {
        AnyProtocol::as_action(&self.transitions.data[timer as usize]).is_some()
    }

    /// Returns true if a timer stands for local work, which is usually done at once. An adapter may
    /// also give that as a very short timer beside a longer one.
    pub(crate) fn is_task(&self, state: &GlobalState, timer: &Timer) -> bool {
        let is_longer = |other: &Timer| other.node == timer.node && other.ticks >= TASK_TICKS;
        self.is_action(timer.id)
            || self.has_tasks && timer.ticks < TASK_TICKS && state.timers.iter().any(is_longer)
    }

    /// Returns the state before any node has booted.
    pub(crate) fn unbooted(&mut self, initial: &Rc<InitialConfig>) -> GlobalState {
        let instance = self.instance;
        let node = |who: &Process| Node {
            local: self.transitions.blank(*who),
            round: 0,
            requests: 0,
            probes: 0,
            cited: 0,
        };
        GlobalState {
            nodes: initial.identities.iter().map(node).collect(),
            initial: Rc::clone(initial),
            timers: Vec::new(),
            network: Vec::new(),
            observations: (self.histories)
                .intern(AnyProtocol::observations(&instance.config, instance.group)),
            coins: Vec::new(),
            clock: 0,
            steps: 0,
            view: 0,
            last: 0,
            crashed: 0,
            gst: 0,
            is_unchecked: true,
        }
    }

    /// Boots all nodes, and makes the requests of time 0 unless they `may_be_late`. Also returns
    /// those steps.
    pub(crate) fn boot(
        &mut self,
        initial: &Rc<InitialConfig>,
        may_be_late: bool,
        random: &mut Random,
    ) -> (GlobalState, Vec<LoggedStep>) {
        let mut state = self.unbooted(initial);
        let nodes = 0..state.nodes.len() as u8;
        self.log = Some(Vec::new());
        for node in nodes.clone() {
            self.step(&mut state, node, Action::Boot, random);
        }
        for node in nodes.filter(|_| !may_be_late) {
            while state.next_request(node).is_some_and(|request| request.at_ticks == 0) {
                self.step(&mut state, node, Action::Request, random);
            }
        }
        (state, self.log.take().unwrap_or_default())
    }

    /// Lets `node` take a step. The caller removes a message that is received from the network.
    #[inline]
    pub(crate) fn step(
        &mut self,
        state: &mut GlobalState,
        node: u8,
        action: Action,
        source: &mut dyn Randomness,
    ) -> Rc<Transition> {
        let event = self.begin(state, node, action);
        let local = state.nodes[usize::from(node)].local;
        let source = &mut CommonCoin { known: &mut state.coins, source };
        let (next, index) = self.transitions.step(local, event, source);
        let transition = Rc::clone(&self.transitions.transitions[index as usize]);
        state.apply(node, next, &transition);
        if self.observes_states || !transition.outputs.is_empty() {
            self.observe_step(state, node, event, index);
        }
        if let Some(log) = &mut self.log {
            log.push(LoggedStep { node, action, transition: Rc::clone(&transition) });
        }
        transition
    }

    /// Does what precedes the handler of `action`, and returns the handler's event.
    #[inline]
    fn begin(&mut self, state: &mut GlobalState, node: u8, action: Action) -> Event {
        let who = Process(node.into());
        state.steps += u64::from(action != Action::Boot);
        match action {
            Action::Boot => Event::Boot,
            Action::Receive { from, message } => {
                Event::Message(state.initial.identities[usize::from(from)], message)
            }
            Action::Timeout(id) => {
                let fired = state.timers.extract_if(.., |one| (one.node, one.id) == (node, id));
                state.clock = fired.fold(state.clock, |clock, timer| clock.max(timer.due));
                Event::Timer(id)
            }
            Action::Request | Action::Probe => {
                let own = &mut state.nodes[who.index()];
                let (all, received) = match action {
                    Action::Request => (&state.initial.requests, &mut own.requests),
                    _ => (&state.initial.probes, &mut own.probes),
                };
                let input = all[who.index()][*received as usize].input;
                *received += 1;
                if !contains(state.initial.byzantine, node) {
                    self.observe(state, node, Update::Input(input), |observations, known, at| {
                        observations.observe(
                            who,
                            at,
                            Observation::Input(&known.data[input as usize]),
                        );
                    });
                }
                Event::Input(input)
            }
            Action::Restart => {
                state.timers.retain(|timer| timer.node != node);
                let (local, observes_states) =
                    (state.nodes[who.index()].local, self.observes_states);
                let (crashed_at, config) = (self.now(state), &self.instance.config);
                state.steps += 1;
                self.observe(state, node, Update::Restart, |observations, known, at| {
                    observations.crashed(who, crashed_at);
                    if observes_states {
                        let stable = Some(known.locals[local as usize].stable.clone());
                        let step = Step::<AnyProtocol> { stable, ..Step::hidden() };
                        observations.stepped(who, &step.projected(who, config));
                    }
                    observations.restarted(who, at);
                });
                Event::Boot
            }
        }
    }

    fn observe_step(&mut self, state: &mut GlobalState, node: u8, event: Event, index: Id) {
        let (who, filter) =
            (Process(node.into()), self.clients.filter(|_| !self.observes_liveness));
        let update =
            if filter.is_some() { Update::StepForSafety(index) } else { Update::Step(index) };
        if contains(state.initial.byzantine, node) {
            if self.observes_states && event == Event::Boot && who.0 < self.instance.group.n {
                let hidden = Step::<AnyProtocol>::hidden();
                self.observe(state, node, update, |it, _, _| it.stepped(who, &hidden));
            }
            return;
        }
        let (local, observes_states) = (state.nodes[who.index()].local, self.observes_states);
        let config = &self.instance.config;
        self.observe(state, node, update, |observations, known, at| {
            let transition = &known.transitions[index as usize];
            for output in &transition.outputs {
                if !filter.is_some_and(|clients| clients.is_only_for_liveness(output)) {
                    observations.observe(who, at, Observation::Output(output));
                }
            }
            if observes_states {
                let message = |id: Id| known.messages[id as usize].clone();
                let local = &known.locals[local as usize];
                let step = Step::<AnyProtocol> {
                    received: match event {
                        Event::Message(from, id) => Some((from, message(id))),
                        _ => None,
                    },
                    sent: transition.sends.iter().map(|(to, id)| (*to, message(*id))).collect(),
                    state: local.state.clone(),
                    stable: Some(local.stable.clone()),
                    rules: transition.cited,
                    facts: Vec::new(),
                };
                observations.stepped(who, &step.projected(who, config));
            }
        });
    }

    /// Applies `change`, which gets the time, to the observations.
    #[inline]
    fn observe(
        &mut self,
        state: &mut GlobalState,
        node: u8,
        update: Update,
        change: impl FnOnce(&mut AnyObservations, &Transitions<'_>, u64),
    ) {
        let key = (self.is_standard && !self.observes_states).then_some((node, update));
        let (at, known) = (self.now(state), &self.transitions);
        let is_new =
            self.histories.update(&mut state.observations, key, |it| change(it, known, at));
        self.transitions.work +=
            if is_new { MONITOR_WORK * self.transitions.handler_cost } else { 1 };
        state.is_unchecked = true;
    }

    /// Returns the time that the observations see: that of the replay, unless it is irrelevant.
    fn now(&self, state: &GlobalState) -> u64 {
        if self.is_standard { 0 } else { state.steps * STEP_TICKS }
    }

    /// Returns a safety requirement that has become violated, if any.
    pub(crate) fn unsafe_at(&mut self, state: &mut GlobalState) -> Option<usize> {
        std::mem::take(&mut state.is_unchecked).then(|| self.violated(state, false))?
    }

    /// Returns a liveness requirement that would be violated if nothing more happened, if any.
    pub(crate) fn pending_at(&mut self, state: &GlobalState) -> Option<usize> {
        self.violated(state, true)
    }

    /// Returns true if liveness is not due, since what it presupposes does not hold.
    pub(crate) fn is_excused(&self, state: &GlobalState) -> bool {
        let (observations, end) = (self.histories.get(state.observations), self.end(state, true));
        self.precondition.is_some_and(|it| it.check(observations, &end).is_err())
    }

    fn end(&self, state: &GlobalState, complete: bool) -> RunEnd {
        let is_faulty =
            |who: &Process| contains(state.initial.byzantine | state.crashed, who.0 as u8);
        RunEnd {
            group: self.instance.group,
            faulty: self.instance.group.processes().filter(is_faulty).collect(),
            byzantine: state.initial.traitors.clone(),
            complete,
            terminal: false,
            deadline: u64::MAX,
            gst: state.gst,
            end_time: self.now(state).max(state.gst),
            lost: Some(false),
        }
    }

    fn violated(&mut self, state: &GlobalState, complete: bool) -> Option<usize> {
        let key = (state.observations, state.initial.byzantine | state.crashed, complete);
        if let Some(verdict) = self.histories.verdicts.get(&key).filter(|_| self.is_standard) {
            return *verdict;
        }
        self.transitions.work += MONITOR_WORK / 2 * self.transitions.handler_cost;
        let end = self.end(state, complete);
        let (all, observations) =
            (&self.instance.requirements, self.histories.get(state.observations));
        let verdict = self.judged(complete).find(|at| all[*at].check(observations, &end).is_err());
        self.histories.verdicts.insert(key, verdict);
        verdict
    }

    /// Returns the indices of the requirements that count: those of liveness, or the others.
    pub(crate) fn judged(&self, liveness: bool) -> impl Iterator<Item = usize> + '_ {
        let all = self.instance.requirements.iter().enumerate();
        all.filter(move |(at, one)| {
            self.judged >> at & 1 == 1 && one.class.is_liveness() == liveness
        })
        .map(|(at, _)| at)
    }
}

impl GlobalState {
    #[inline]
    fn apply(&mut self, node: u8, next: Id, transition: &Transition) {
        let own = &mut self.nodes[usize::from(node)];
        (own.local, own.round) = (next, transition.round);
        own.cited |= transition.cited;

        self.last = node;
        for command in &transition.timers {
            let (TimerCommand::Set(id, _) | TimerCommand::Cancel(id)) = *command;
            self.timers.retain(|timer| (timer.node, timer.id) != (node, id));
            if let TimerCommand::Set(_, ticks) = *command {
                self.timers.push(Timer { node, id, due: self.clock.saturating_add(ticks), ticks });
            }
        }
        for &(to, message) in &transition.sends {
            let (status, round) = (Status::Open, transition.round);
            let envelope = |to| Envelope { from: node, to, status, message, round };
            self.network.extend(self.initial.receivers(node, to).map(envelope));
        }
    }

    /// Returns the next request of `node`, if it has one left.
    pub(crate) fn next_request(&self, node: u8) -> Option<&Request> {
        let node = usize::from(node);
        self.initial.requests[node].get(self.nodes[node].requests as usize)
    }

    /// Returns the next probe of `node`, if it has one left.
    pub(crate) fn next_probe(&self, node: u8) -> Option<&Request> {
        let node = usize::from(node);
        self.initial.probes[node].get(self.nodes[node].probes as usize)
    }

    /// Returns the nodes that are not Byzantine.
    pub(crate) fn correct(&self) -> impl Iterator<Item = &Node> {
        let all = self.nodes.iter().zip(0..);
        all.filter(|(_, at)| !contains(self.initial.byzantine, *at)).map(|(node, _)| node)
    }
}

/// Gives every node the same result for a toss, and takes new results from `source`.
struct CommonCoin<'s> {
    known: &'s mut Vec<(u64, bool)>,
    source: &'s mut dyn Randomness,
}

impl Randomness for CommonCoin<'_> {
    fn choose(&mut self, options: u32) -> u32 {
        self.source.choose(options)
    }

    fn common_coin(&mut self, toss: u64) -> bool {
        if let Some((_, coin)) = self.known.iter().rfind(|(known, _)| *known == toss) {
            return *coin;
        }
        let coin = self.source.common_coin(toss);
        self.known.push((toss, coin));
        coin
    }
}

/// Draws the first choice of a step among some results, or among all if none of those is possible.
pub(crate) struct FirstChoice<'r> {
    /// Bit k stands for result k.
    pub(crate) allowed: u64,
    pub(crate) random: &'r mut Random,
}

impl Randomness for FirstChoice<'_> {
    fn choose(&mut self, options: u32) -> u32 {
        let allowed = std::mem::take(&mut self.allowed);
        let all = Vec::from_iter((0..options.min(u64::BITS)).filter(|at| allowed >> at & 1 == 1));
        if all.is_empty() { self.random.choose(options) } else { self.random.pick(&all) }
    }

    fn common_coin(&mut self, toss: u64) -> bool {
        self.random.common_coin(toss)
    }
}

/// Repeats the draws of a logged step as far as they fit, and otherwise draws 0.
pub(crate) struct Repeated<'t>(pub(crate) &'t [(Draw, u32)]);

impl Repeated<'_> {
    fn take(&mut self, draw: Draw) -> u32 {
        let Some(at) = self.0.iter().position(|(known, _)| *known == draw) else { return 0 };
        let result = self.0[at].1;
        self.0 = &self.0[at + 1..];
        result
    }
}

impl Randomness for Repeated<'_> {
    fn choose(&mut self, options: u32) -> u32 {
        self.take(Draw::Choice(options))
    }

    fn common_coin(&mut self, toss: u64) -> bool {
        self.take(Draw::Toss(toss)) == 1
    }
}
