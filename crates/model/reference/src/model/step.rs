//! One step of one process: its handlers, their effects, and crashes inside them.

use std::collections::{BTreeMap, VecDeque};
use std::convert::Infallible;
use std::rc::Rc;

use quorate_kernel::engine::{self, Occurrence};
use quorate_kernel::{
    Effects, InputOf, Ledger, LedgerOf, Links, Margin, OWN_MESSAGES_MAX, Oracle, OutputOf, Problem,
    Process, Protocol, RecordOf, Seen, Stable, TimerAsk,
};

use super::question::{Adversary, NetworkQuestion, subsets};
use super::state::{Obligation, Packet, State};

/// What starts a handler.
#[derive(Clone)]
pub(super) enum Event<P: Protocol> {
    Boot,
    Request(InputOf<P>),
    Message(Process, P::Message),
    Timeout(P::Timer),
}

/// What the observer is told about the process that takes a step.
#[derive(Clone)]
pub(super) enum Observation<P: Protocol> {
    Input(InputOf<P>),
    Output(OutputOf<P>),
    Crash,
    Restart,
}

/// A step of one node, under way or finished.
#[derive(Clone)]
pub(super) struct Step<P: Protocol> {
    pub(super) state: State<P>,
    pub(super) at: usize,
    pub(super) observations: Vec<Observation<P>>,
    /// The obligations that the step has met.
    pub(super) met: Vec<Obligation<P>>,
    /// The deliveries of the messages that the step has put in flight.
    sent: Vec<Obligation<P>>,
    /// The messages of the process to itself that it has yet to handle.
    own: VecDeque<P::Message>,
    own_handled: usize,
}

impl<P: Protocol> Step<P> {
    pub(super) fn new(state: &State<P>, at: usize) -> Self {
        let (observations, met, sent, own) = Default::default();
        Self { state: state.clone(), at, observations, met, sent, own, own_handled: 0 }
    }
}

/// The result of an event.
pub(super) struct Transition<P: Protocol> {
    pub(super) state: State<P>,
    pub(super) met: Vec<Obligation<P>>,
    pub(super) sent: Vec<Obligation<P>>,
    /// The process that took the step, and the ledger after each observation that changed it.
    pub(super) moments: Vec<(Process, Rc<LedgerOf<P>>)>,
}

/// All that a handler did, for one outcome of its random choices.
struct Handled<P: Protocol> {
    state: Option<P>,
    coins: BTreeMap<u64, bool>,
    records: Vec<RecordOf<P>>,
    sends: Vec<(Process, P::Message)>,
    timers: Vec<TimerAsk<P::Timer>>,
    outputs: Vec<OutputOf<P>>,
}

/// Answers random choices from a script, and with 0 beyond its end.
struct Script {
    /// Each answer, with the number of options that it had.
    answers: Vec<(u32, u32)>,
    asked: usize,
    coins: BTreeMap<u64, bool>,
}

impl Oracle for Script {
    fn choose(&mut self, options: u32) -> u32 {
        if self.asked == self.answers.len() {
            self.answers.push((0, options));
        }
        self.asked += 1;
        self.answers[self.asked - 1].0
    }

    fn common_coin(&mut self, toss: u64) -> bool {
        let side = self.coins.get(&toss).copied().unwrap_or_else(|| self.choose(2) == 1);
        self.coins.insert(toss, side);
        side
    }
}

/// A protocol with a question: all that decides which steps there are.
pub(super) struct System<'a, P: Protocol> {
    pub(super) config: &'a P::Config,
    pub(super) question: &'a NetworkQuestion<InputOf<P>>,
}

impl<P: Protocol> System<'_, P> {
    /// Takes a step to its end, for every outcome of its random choices. If `cut` is given, the
    /// steps that a crash cuts short are added to it.
    pub(super) fn run(
        &self,
        step: Step<P>,
        event: Event<P>,
        mut cut: Option<&mut Vec<Step<P>>>,
    ) -> Vec<Step<P>> {
        let me = step.state.nodes[step.at].name;
        let (mut open, mut done) = (vec![(step, event)], Vec::new());
        while let Some((before, event)) = open.pop() {
            for handled in self.handle(&before, &event) {
                let mut step = before.clone();
                step.state.coins.clone_from(&handled.coins);
                if let Some(cut) = &mut cut {
                    cut.extend(self.cut_short(&step, &handled));
                }
                self.take_effect(&mut step, handled);
                if step.own_handled < OWN_MESSAGES_MAX
                    && let Some(message) = step.own.pop_front()
                {
                    step.own_handled += 1;
                    open.push((step, Event::Message(me, message)));
                    continue;
                }
                while let Some(message) = step.own.pop_front() {
                    self.put_in_flight(&mut step, before.at, message);
                }
                done.push(step);
            }
        }
        done
    }

    /// Calls one handler, once for each outcome of its random choices.
    fn handle(&self, step: &Step<P>, event: &Event<P>) -> Vec<Handled<P>> {
        let node = &step.state.nodes[step.at];
        let (mut all, mut answers) = (Vec::new(), Vec::new());
        loop {
            let occurrence = match event.clone() {
                Event::Boot => Occurrence::Boot,
                Event::Request(input) => Occurrence::Input(input),
                Event::Message(from, message) => Occurrence::Message(from, message),
                Event::Timeout(timer) => Occurrence::Timer(timer),
            };
            let mut script = Script { answers, asked: 0, coins: step.state.coins.clone() };
            let (mut state, mut stable) = (node.state.clone(), node.stable.clone());
            let (mut effects, margin) = (Effects::default(), Margin::default());
            let who = (node.name, self.question.group, self.config);
            engine::step(
                who,
                &mut state,
                occurrence,
                &mut stable,
                &mut effects,
                &mut script,
                &margin,
            );
            let mut records = Vec::new();
            let Ok(mut released) = effects.store(|stored| {
                records.extend_from_slice(stored);
                Ok::<(), Infallible>(())
            });
            let (sends, timers) = (released.sends().collect(), released.timers().collect());
            let outputs = released.outputs().collect();
            all.push(Handled { state, coins: script.coins, records, sends, timers, outputs });
            answers = script.answers;
            while answers.pop_if(|(answer, options)| *answer + 1 == *options).is_some() {}
            let Some((answer, _)) = answers.last_mut() else { return all };
            *answer += 1;
        }
    }

    fn take_effect(&self, step: &mut Step<P>, handled: Handled<P>) {
        self.store(step, &handled.records);
        let node = step.state.node_mut(step.at);
        node.state = handled.state;
        for change in handled.timers {
            match change {
                TimerAsk::Set(timer, _) => {
                    step.met.push(Obligation::Timer(step.at, timer.clone()));
                    node.timers.insert(timer)
                }
                TimerAsk::Cancel(timer) => node.timers.remove(&timer),
            };
        }
        let me = node.name;
        for (to, message) in handled.sends {
            if to == me { step.own.push_back(message) } else { self.send(step, to, &message) }
        }
        step.observations.extend(handled.outputs.into_iter().map(Observation::Output));
    }

    fn store(&self, step: &mut Step<P>, records: &[RecordOf<P>]) {
        let node = step.state.node_mut(step.at);
        records.iter().for_each(|record| node.stable.apply(record));
        if matches!(self.question.adversary, Adversary::Crashes { forgetful: true, .. }) {
            node.log.extend_from_slice(records);
        }
    }

    /// Sends to another process. Each copy of a twin gets the message, and no other traitor does.
    fn send(&self, step: &mut Step<P>, to: Process, message: &P::Message) {
        for receiver in 0..step.state.nodes.len() {
            let node = &step.state.nodes[receiver];
            if node.name == to && (!node.is_traitor || self.question.adversary == Adversary::Twins)
            {
                self.put_in_flight(step, receiver, message.clone());
            }
        }
    }

    fn put_in_flight(&self, step: &mut Step<P>, to: usize, message: P::Message) {
        let (state, from) = (&mut step.state, step.at);
        step.sent.push(Obligation::Delivery { from, to, message: message.clone() });
        let is_lossy = self.question.links == Links::Lossy && !state.after_gst;
        let may_be_lost = is_lossy || !state.nodes[to].is_correct() || state.nodes[from].is_traitor;
        state.flight.push(Packet { from, to, message, may_be_lost });
    }

    /// Every way in which a crash comes inside a handler.
    fn cut_short(&self, step: &Step<P>, handled: &Handled<P>) -> Vec<Step<P>> {
        let others = self.question.group.others(step.state.nodes[step.at].name);
        let receivers: Vec<Process> =
            others.filter(|p| handled.sends.iter().any(|(to, _)| to == p)).collect();
        let mut all = Vec::new();
        if handled.records.is_empty() && receivers.is_empty() {
            return all;
        }
        for stored in 0..=handled.records.len() {
            let most = if stored == handled.records.len() { receivers.len() } else { 0 };
            for reached in subsets(&receivers, most) {
                let mut step = step.clone();
                self.store(&mut step, &handled.records[..stored]);
                for (to, message) in handled.sends.iter().filter(|(to, _)| reached.contains(to)) {
                    self.send(&mut step, *to, message);
                }
                all.extend(self.crash(step));
            }
        }
        all
    }

    /// Crashes the process of a step. A forgetful disk gives one result for each suffix it loses.
    pub(super) fn crash(&self, mut step: Step<P>) -> Vec<Step<P>> {
        let at = step.at;
        step.observations.push(Observation::Crash);
        step.state.used.crashes += 1;
        for packet in &mut step.state.flight {
            let loses_sent = self.question.links != Links::Strong;
            packet.may_be_lost |= packet.to == at || (packet.from == at && loses_sent);
        }
        let node = step.state.node_mut(at);
        (node.state, node.is_down, node.begins) = (None, true, false);
        node.timers.clear();
        let log = node.log.clone();
        let forget = |kept: usize| {
            let mut step = step.clone();
            let node = step.state.node_mut(at);
            (node.stable, node.log) = (P::blank(self.config), Vec::new());
            self.store(&mut step, &log[..kept]);
            step
        };
        let mut all: Vec<Step<P>> = (0..log.len()).map(forget).collect();
        all.push(step);
        all
    }

    /// Tells the observer about a finished step, and brings the state into its normal form.
    pub(super) fn finish(&self, step: Step<P>, is_first_boot: bool) -> Transition<P> {
        let now = if P::Problem::STANDARD || is_first_boot { 0 } else { step.state.clock + 1 };
        let moments = Self::observe(&step, now);
        // The clock advances only if the ledger keeps the time. Otherwise no state would recur.
        let keeps_time = now > 0 && moments != Self::observe(&step, now + 1);
        let Step { mut state, met, sent, at, .. } = step;
        let has_timed = met.iter().any(|one| matches!(one, Obligation::Timer(..)));
        if state.nodes[at].overtaken > 0 && (has_timed || state.nodes[at].timers.is_empty()) {
            state.node_mut(at).overtaken = 0;
        }
        state.clock += u64::from(keeps_time);
        if let Some((_, last)) = moments.last() {
            state.ledger = Rc::clone(last);
        }
        // A message to a process that will never be up again is lost.
        let can_restart = state.used.restarts < self.question.adversary.restarts();
        let can_restart = can_restart && !state.after_gst;
        state.flight.retain(|packet| can_restart || !state.nodes[packet.to].is_down);
        match self.question.fifo {
            true => state.flight.sort_by_key(|packet| (packet.from, packet.to)),
            false => state.flight.sort(),
        }
        if self.repeats(&state) {
            state.flight.dedup();
        }
        Transition { state, met, sent, moments }
    }

    /// True if a message can arrive any number of times.
    pub(super) fn repeats(&self, state: &State<P>) -> bool {
        self.question.links == Links::Lossy && !self.question.once && !state.after_gst
    }

    fn observe(step: &Step<P>, now: u64) -> Vec<(Process, Rc<LedgerOf<P>>)> {
        let node = &step.state.nodes[step.at];
        let mut moments: Vec<(Process, Rc<LedgerOf<P>>)> = Vec::new();
        for observation in step.observations.iter().filter(|_| !node.is_traitor) {
            let before = moments.last().map_or(&*step.state.ledger, |(_, ledger)| ledger);
            let mut ledger = before.clone();
            match observation {
                Observation::Input(input) => ledger.observe(node.name, now, Seen::Input(input)),
                Observation::Output(output) => ledger.observe(node.name, now, Seen::Output(output)),
                Observation::Crash => ledger.crashed(node.name, now),
                Observation::Restart => ledger.restarted(node.name, now),
            }
            if ledger != *before {
                moments.push((node.name, Rc::new(ledger)));
            }
        }
        moments
    }
}
