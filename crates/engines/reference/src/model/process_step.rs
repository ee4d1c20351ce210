//! One step of one process: its handlers, their effects, and crashes inside them.

use std::collections::{BTreeMap, VecDeque};
use std::convert::Infallible;
use std::rc::Rc;

use quorate_kernel::engine::{self, HandlerEvent};
use quorate_kernel::{
    Annotations, Effects, InputOf, Links, OWN_MESSAGES_MAX, Observation, Observations,
    ObservationsOf, OutputOf, Problem, Process, Protocol, Randomness, RecordOf, Stable,
    TimerCommand,
};

use super::check_parameters::{NetworkCheckParameters, ProcessFaultModel, subsets};
use super::global_state::{FairnessObligation, GlobalState, InFlightMessage};

/// An event that invokes a protocol's handler: a boot, a client request, a message or a timeout.
#[derive(Clone)]
pub(super) enum HandlerTrigger<P: Protocol> {
    Boot,
    Request(InputOf<P>),
    Message(Process, P::Message),
    Timeout(P::Timer),
}

/// An input, output, crash or restart that a step adds to the history on which requirements are
/// checked.
#[derive(Clone)]
pub(super) enum ObservedEvent<P: Protocol> {
    Input(InputOf<P>),
    Output(OutputOf<P>),
    Crash,
    Restart,
}

/// A step of one node, in progress or finished.
#[derive(Clone)]
pub(super) struct ProcessStep<P: Protocol> {
    pub(super) state: GlobalState<P>,
    pub(super) at: usize,
    pub(super) observations: Vec<ObservedEvent<P>>,
    /// The fairness obligations that the step has discharged.
    pub(super) discharged: Vec<FairnessObligation<P>>,
    /// The fairness obligations that the step creates: one delivery for each message that it has
    /// put in flight.
    sent: Vec<FairnessObligation<P>>,
    /// The messages of the process to itself that it has yet to handle.
    self_messages: VecDeque<P::Message>,
    self_handled: usize,
}

impl<P: Protocol> ProcessStep<P> {
    pub(super) fn new(state: &GlobalState<P>, at: usize) -> Self {
        let (observations, discharged, sent, self_messages) = Default::default();
        Self {
            state: state.clone(),
            at,
            observations,
            discharged,
            sent,
            self_messages,
            self_handled: 0,
        }
    }
}

/// The result of a finished step: the next global state, the fairness obligations discharged and
/// created, and the changes to the recorded history.
pub(super) struct FinishedStep<P: Protocol> {
    pub(super) state: GlobalState<P>,
    pub(super) discharged: Vec<FairnessObligation<P>>,
    pub(super) sent: Vec<FairnessObligation<P>>,
    /// For each input, output or fault of the step that changed the recorded history, the acting
    /// process and the history just after it.
    pub(super) snapshots: Vec<(Process, Rc<ObservationsOf<P>>)>,
}

/// The new state and effects of one handler, for one outcome of its random choices.
struct HandlerResult<P: Protocol> {
    state: Option<P>,
    coins: BTreeMap<u64, bool>,
    records: Vec<RecordOf<P>>,
    sends: Vec<(Process, P::Message)>,
    timers: Vec<TimerCommand<P::Timer>>,
    outputs: Vec<OutputOf<P>>,
    /// The receiver of each message that follows some outputs, with their number.
    outputs_before: Vec<(Process, usize)>,
}

/// A source of randomness that replays recorded choices and then picks option 0.
struct ChoiceScript {
    /// The result of each random choice so far, with the number of options that it had.
    answers: Vec<(u32, u32)>,
    position: usize,
    coins: BTreeMap<u64, bool>,
}

impl Randomness for ChoiceScript {
    fn choose(&mut self, options: u32) -> u32 {
        if self.position == self.answers.len() {
            self.answers.push((0, options));
        }
        self.position += 1;
        self.answers[self.position - 1].0
    }

    fn common_coin(&mut self, toss: u64) -> bool {
        let side = self.coins.get(&toss).copied().unwrap_or_else(|| self.choose(2) == 1);
        self.coins.insert(toss, side);
        side
    }
}

/// The transition system of a message-passing protocol, defined by its configuration and by the
/// system model and bounds to check.
pub(super) struct TransitionSystem<'a, P: Protocol> {
    pub(super) config: &'a P::Config,
    pub(super) question: &'a NetworkCheckParameters<InputOf<P>>,
}

impl<P: Protocol> TransitionSystem<'_, P> {
    /// Runs a step to completion for every outcome of its random choices. If `interrupted` is
    /// given, the variants that a crash interrupts are added to it.
    pub(super) fn run(
        &self,
        step: ProcessStep<P>,
        event: HandlerTrigger<P>,
        mut interrupted: Option<&mut Vec<ProcessStep<P>>>,
    ) -> Vec<ProcessStep<P>> {
        let me = step.state.nodes[step.at].identity;
        let (mut open, mut done) = (vec![(step, event)], Vec::new());
        while let Some((before, event)) = open.pop() {
            for handled in self.handle(&before, &event) {
                let mut step = before.clone();
                step.state.coins.clone_from(&handled.coins);
                if let Some(interrupted) = &mut interrupted {
                    interrupted.extend(self.mid_handler_crashes(&step, &handled));
                }
                self.apply_effects(&mut step, handled);
                if step.self_handled < OWN_MESSAGES_MAX
                    && let Some(message) = step.self_messages.pop_front()
                {
                    step.self_handled += 1;
                    open.push((step, HandlerTrigger::Message(me, message)));
                    continue;
                }
                while let Some(message) = step.self_messages.pop_front() {
                    self.put_in_flight(&mut step, before.at, message);
                }
                done.push(step);
            }
        }
        done
    }

    /// Calls one handler, once for each outcome of its random choices.
    fn handle(&self, step: &ProcessStep<P>, event: &HandlerTrigger<P>) -> Vec<HandlerResult<P>> {
        let node = &step.state.nodes[step.at];
        let (mut all, mut answers) = (Vec::new(), Vec::new());
        loop {
            let occurrence = match event.clone() {
                HandlerTrigger::Boot => HandlerEvent::Boot,
                HandlerTrigger::Request(input) => HandlerEvent::Input(input),
                HandlerTrigger::Message(from, message) => HandlerEvent::Message(from, message),
                HandlerTrigger::Timeout(timer) => HandlerEvent::Timer(timer),
            };
            let mut script = ChoiceScript { answers, position: 0, coins: step.state.coins.clone() };
            let (mut state, mut stable) = (node.state.clone(), node.stable.clone());
            let (mut effects, annotations) = (Effects::default(), Annotations::default());
            let who = (node.identity, self.question.group, self.config);
            engine::step(
                who,
                &mut state,
                occurrence,
                &mut stable,
                &mut effects,
                &mut script,
                &annotations,
            );
            let mut records = Vec::new();
            let Ok(mut released) = effects.store(|stored| {
                records.extend_from_slice(stored);
                Ok::<(), Infallible>(())
            });
            let outputs_before = released.outputs_before_sends().collect();
            let (sends, timers) = (released.sends().collect(), released.timers().collect());
            let outputs = released.outputs().collect();
            all.push(HandlerResult {
                state,
                coins: script.coins,
                records,
                sends,
                timers,
                outputs,
                outputs_before,
            });
            answers = script.answers;
            while answers.pop_if(|(answer, options)| *answer + 1 == *options).is_some() {}
            let Some((answer, _)) = answers.last_mut() else { return all };
            *answer += 1;
        }
    }

    fn apply_effects(&self, step: &mut ProcessStep<P>, handled: HandlerResult<P>) {
        self.store(step, &handled.records);
        let node = step.state.node_mut(step.at);
        node.state = handled.state;
        for change in handled.timers {
            match change {
                TimerCommand::Set(timer, _) => {
                    step.discharged.push(FairnessObligation::Timer(step.at, timer.clone()));
                    node.timers.insert(timer)
                }
                TimerCommand::Cancel(timer) => node.timers.remove(&timer),
            };
        }
        let me = node.identity;
        for (to, message) in handled.sends {
            if to == me {
                step.self_messages.push_back(message)
            } else {
                self.send(step, to, &message)
            }
        }
        step.observations.extend(handled.outputs.into_iter().map(ObservedEvent::Output));
    }

    fn store(&self, step: &mut ProcessStep<P>, records: &[RecordOf<P>]) {
        let node = step.state.node_mut(step.at);
        records.iter().for_each(|record| node.stable.apply(record));
        if matches!(self.question.adversary, ProcessFaultModel::Crashes { lossy_disks: true, .. }) {
            node.log.extend_from_slice(records);
        }
    }

    /// Sends a message to another process. If that is a traitor, each of its twins gets the
    /// message; without twins, the message is dropped.
    fn send(&self, step: &mut ProcessStep<P>, to: Process, message: &P::Message) {
        for receiver in 0..step.state.nodes.len() {
            let node = &step.state.nodes[receiver];
            if node.identity == to
                && (!node.is_traitor || self.question.adversary == ProcessFaultModel::Twins)
            {
                self.put_in_flight(step, receiver, message.clone());
            }
        }
    }

    fn put_in_flight(&self, step: &mut ProcessStep<P>, to: usize, message: P::Message) {
        let (state, from) = (&mut step.state, step.at);
        step.sent.push(FairnessObligation::Delivery { from, to, message: message.clone() });
        let is_lossy = self.question.links == Links::Lossy && !state.after_gst;
        let may_be_lost = is_lossy || !state.nodes[to].is_correct() || state.nodes[from].is_traitor;
        state.in_flight.push(InFlightMessage { from, to, message, may_be_lost });
    }

    /// Returns the result of a crash at each possible point within a handler.
    fn mid_handler_crashes(
        &self,
        step: &ProcessStep<P>,
        handled: &HandlerResult<P>,
    ) -> Vec<ProcessStep<P>> {
        let others = self.question.group.others(step.state.nodes[step.at].identity);
        let receivers: Vec<Process> =
            others.filter(|p| handled.sends.iter().any(|(to, _)| to == p)).collect();
        let mut all = Vec::new();
        if handled.records.is_empty() && receivers.is_empty() {
            return all;
        }
        for stored in 0..=handled.records.len() {
            let reached_max = if stored == handled.records.len() { receivers.len() } else { 0 };
            for reached in subsets(&receivers, reached_max) {
                let mut step = step.clone();
                self.store(&mut step, &handled.records[..stored]);
                for (to, message) in handled.sends.iter().filter(|(to, _)| reached.contains(to)) {
                    self.send(&mut step, *to, message);
                }
                let is_followed = |at: usize| {
                    handled
                        .outputs_before
                        .iter()
                        .any(|(to, count)| reached.contains(to) && at < *count)
                };
                let kept = handled.outputs.iter().enumerate().filter(|(at, _)| is_followed(*at));
                step.observations
                    .extend(kept.map(|(_, output)| ObservedEvent::Output(output.clone())));
                all.extend(self.crash(step));
            }
        }
        all
    }

    /// Crashes the process of a step. Returns the step with the disk intact and, if the disk is
    /// lossy, one more step for each suffix of records that it may lose.
    pub(super) fn crash(&self, mut step: ProcessStep<P>) -> Vec<ProcessStep<P>> {
        let at = step.at;
        step.observations.push(ObservedEvent::Crash);
        step.state.used.crashes += 1;
        for packet in &mut step.state.in_flight {
            let loses_sent = self.question.links != Links::Strong;
            packet.may_be_lost |= packet.to == at || (packet.from == at && loses_sent);
        }
        let node = step.state.node_mut(at);
        (node.state, node.is_down, node.has_initial_request) = (None, true, false);
        node.timers.clear();
        let log = node.log.clone();
        let forget = |kept: usize| {
            let mut step = step.clone();
            let node = step.state.node_mut(at);
            (node.stable, node.log) = (P::initial_stable(self.config), Vec::new());
            self.store(&mut step, &log[..kept]);
            step
        };
        let mut all: Vec<ProcessStep<P>> = (0..log.len()).map(forget).collect();
        all.push(step);
        all
    }

    /// Adds a finished step's inputs, outputs and faults to the recorded history, and brings the
    /// global state into canonical form.
    pub(super) fn finish(&self, step: ProcessStep<P>, is_first_boot: bool) -> FinishedStep<P> {
        let now = if P::Problem::STANDARD || is_first_boot { 0 } else { step.state.clock + 1 };
        let snapshots = Self::observe(&step, now);
        // The clock advances only if the observations record the timestamp. Otherwise no state
        // would recur.
        let keeps_time = now > 0 && snapshots != Self::observe(&step, now + 1);
        let ProcessStep { mut state, discharged, sent, at, .. } = step;
        let has_timed = discharged.iter().any(|one| matches!(one, FairnessObligation::Timer(..)));
        if state.nodes[at].overtakes > 0 && (has_timed || state.nodes[at].timers.is_empty()) {
            state.node_mut(at).overtakes = 0;
        }
        state.clock += u64::from(keeps_time);
        if let Some((_, last)) = snapshots.last() {
            state.observations = Rc::clone(last);
        }
        // A message to a process that will never be up again is lost.
        let can_restart = state.used.restarts < self.question.adversary.restarts();
        let can_restart = can_restart && !state.after_gst;
        state.in_flight.retain(|packet| can_restart || !state.nodes[packet.to].is_down);
        match self.question.fifo {
            true => state.in_flight.sort_by_key(|packet| (packet.from, packet.to)),
            false => state.in_flight.sort(),
        }
        if self.duplicates(&state) {
            state.in_flight.dedup();
        }
        FinishedStep { state, discharged, sent, snapshots }
    }

    /// Returns true if a message can arrive any number of times: links are lossy and may duplicate,
    /// and GST has not passed.
    pub(super) fn duplicates(&self, state: &GlobalState<P>) -> bool {
        self.question.links == Links::Lossy && !self.question.no_duplicates && !state.after_gst
    }

    fn observe(step: &ProcessStep<P>, now: u64) -> Vec<(Process, Rc<ObservationsOf<P>>)> {
        let node = &step.state.nodes[step.at];
        let mut snapshots: Vec<(Process, Rc<ObservationsOf<P>>)> = Vec::new();
        for observation in step.observations.iter().filter(|_| !node.is_traitor) {
            let before = snapshots
                .last()
                .map_or(&*step.state.observations, |(_, observations)| observations);
            let mut observations = before.clone();
            match observation {
                ObservedEvent::Input(input) => {
                    observations.observe(node.identity, now, Observation::Input(input))
                }
                ObservedEvent::Output(output) => {
                    observations.observe(node.identity, now, Observation::Output(output))
                }
                ObservedEvent::Crash => observations.crashed(node.identity, now),
                ObservedEvent::Restart => observations.restarted(node.identity, now),
            }
            if observations != *before {
                snapshots.push((node.identity, Rc::new(observations)));
            }
        }
        snapshots
    }
}
