//! One run in virtual time.

mod circle;
mod copies;
mod digest;
mod events;
mod faults;
mod lots;
mod network;
mod observer;
mod queue;
mod timers;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Instant;

use quorate_kernel::engine::Step;
use quorate_kernel::{
    Effects, Ledger, Margin, OWN_MESSAGES_MAX, Problem, Process, ProcessSet, Protocol, Released,
    Seen,
};
use quorate_semantics::{CutShort, Host, Occurrence, Stage};

use self::circle::Image;
use self::digest::Digest;
use self::lots::Lots;
use self::network::Network;
use self::queue::Queue;
use self::timers::Setting;
use crate::arena::Arena;
use crate::bounds::Used;
use crate::monitor::{Monitor, Suffix};
use crate::outcome::{Moments, Outcome, Ran};
use crate::plan::link_model::{Draws, Fate, Purpose};
use crate::plan::{Letter, Plan};
use crate::record::Recorder;
use crate::words::Offered;

/// The number of events that a run has at most where nothing else is said.
pub const EVENTS_MAX: u64 = 20_000_000;

/// A delay, in ticks, that stands for "never": no run is prolonged for what is due so late.
pub const NEVER: u64 = 1 << 40;

/// The number of events between two looks at the clock and at the size of the queue.
const LOOK: u64 = 1 << 10;

/// Something that is due.
pub(crate) enum Due<P: Protocol> {
    Message {
        letter: Letter,
        sent_at: u64,
        life: u32,
        event: u32,
        again: bool,
        message: P::Message,
    },
    /// A pause, a cut or an outage may be over: what was held back can go on.
    Resume,
    Timer {
        who: Process,
        timer: P::Timer,
        setting: u64,
    },
    Request(u32),
    FaultEvent(u32),
    /// The beginning of a circle.
    Circle,
}

/// One place of the group, and what the engine knows of it.
pub(crate) struct Node<P: Protocol> {
    pub(crate) host: Host<P>,
    /// Running timers, with the time and the number of their setting.
    pub(crate) timers: Vec<(P::Timer, u64, u64)>,
    /// The receivers of its messages that were lost.
    pub(crate) lost_to: ProcessSet,
    /// Counts crashes.
    pub(crate) life: u32,
    /// What waits for a process that is paused, until when.
    pub(crate) paused_until: u64,
    pub(crate) drift_ppm: i32,
    pub(crate) lots: u32,
    /// The number of timers that it has set.
    pub(crate) settings: u32,
    /// A crash that waits for its step, and how many records are forgotten with it.
    pub(crate) armed: Option<(CutShort, u32)>,
    /// The requests that are due and not done, in order, by their places in the plan.
    pub(crate) waiting: VecDeque<u32>,
    /// False while its boot is still to come in this instant.
    pub(crate) has_booted: bool,
    /// The place of the rule that fired last, for the coverage.
    pub(crate) phase: u8,
}

/// A run under way.
pub(crate) struct Simulation<'a, P: Protocol> {
    pub(crate) arena: Arena<'a, P>,
    pub(crate) plan: &'a Plan,
    pub(crate) nodes: Vec<Node<P>>,
    pub(crate) queue: Queue<Due<P>>,
    pub(crate) network: Network,
    /// What becomes of messages.
    pub(crate) fate_draws: Draws,
    pub(crate) margin: Margin,
    pub(crate) ledger: <P::Problem as Problem>::Ledger,
    pub(crate) now: u64,
    pub(crate) settings: u64,
    pub(crate) upsets_left: usize,
    pub(crate) complete_at: Option<u64>,
    /// See [`observer::may_end_early`].
    may_end_early: bool,
    /// What traitors were sent, kept for signed protocols only.
    pub(crate) seen: Vec<P::Message>,
    /// What waits for a pause to end, or on reliable links for a cut to heal; the oldest first.
    pub(crate) held: Vec<Due<P>>,
    /// The messages that the process of the current step has sent to itself.
    pub(crate) own: VecDeque<P::Message>,
    /// The number of further ones that it may handle within this step.
    own_left: usize,
    used: Used,
    /// The number of steps of silent traitors since the last step of another process.
    silent_steps: u32,
    monitors: Vec<Monitor>,
    /// What the step under way has changed, where properties of states are judged.
    step: Option<Box<Step<P>>>,
    /// True if the monitors have not judged the run since the ledger last saw something.
    is_unjudged: bool,
    suffix: Option<Suffix>,
    /// Every message that was sent to another process, if that is to be known.
    pub(crate) sent: Option<BTreeSet<P::Message>>,
    pub(crate) traitors: ProcessSet,
    pub(crate) flips: Vec<faults::PendingFlip>,
    pub(crate) outcome: Outcome,
    pub(crate) recorder: Option<Recorder>,
    pub(crate) digest: Option<Digest>,
    /// True if messages are neither recorded, nor lied about, nor given a fate by hand.
    pub(crate) plain: bool,
    /// What the sender of a message can say in its place, if that is to be known.
    pub(crate) offered: Option<(Letter, Option<Offered<P::Message>>)>,
    /// What becomes of every message, if that is to be known.
    pub(crate) fates: Option<BTreeMap<Letter, Fate>>,
    /// The timers that were set so far, if that is to be known.
    pub(crate) timers_set: Option<Vec<Setting>>,
    /// How the processes were at the beginning of a circle.
    pub(crate) image: Option<Vec<Image<P>>>,
    /// The moments before outputs, if they are to be known.
    pub(crate) moments: Option<Moments<P::Problem>>,
}

impl<'a, P: Protocol> Simulation<'a, P> {
    pub(crate) fn new(
        arena: Arena<'a, P>,
        plan: &'a Plan,
        recorder: Option<Recorder>,
        audited: bool,
    ) -> Self {
        let recorder_is_none = recorder.is_none();
        let recorder = recorder.map(|recorder| recorder.with_twins(&plan.twins));
        let keeps = recorder.is_some() || audited || plan.needs_records();
        let size = arena.group.size() + plan.twins.len();
        let node = |_| Node {
            host: Host::new(arena.config, keeps),
            timers: Vec::new(),
            lost_to: ProcessSet::new(),
            life: 0,
            paused_until: 0,
            drift_ppm: 0,
            lots: 0,
            settings: 0,
            armed: None,
            waiting: VecDeque::new(),
            has_booted: false,
            phase: u8::MAX,
        };
        let mut queue = Queue::new(plan.conditions.delay_ticks);
        for (at, fault_event) in plan.fault_events.iter().enumerate() {
            queue.push(fault_event.0, Due::FaultEvent(at as u32));
        }
        for (at, asked) in plan.requests.iter().enumerate() {
            queue.push(asked.at, Due::Request(at as u32));
        }
        if let Some(at) = plan.circle {
            queue.push(at, Due::Circle);
        }
        Self {
            arena,
            plan,
            nodes: (0..size).map(node).collect(),
            queue,
            network: Network::new(size, &plan.conditions),
            fate_draws: Draws::of(plan.seed, Purpose::Fate),
            margin: Margin::new(recorder.is_some()).flawed(arena.flaw),
            ledger: P::ledger(arena.config, arena.group),
            now: 0,
            settings: 0,
            upsets_left: plan.fault_events.len(),
            complete_at: None,
            may_end_early: observer::may_end_early(&arena, plan),
            seen: Vec::new(),
            held: Vec::new(),
            own: VecDeque::new(),
            own_left: 0,
            used: Used::default(),
            silent_steps: 0,
            monitors: observer::monitors(&arena, plan),
            step: None,
            is_unjudged: false,
            suffix: None,
            sent: None,
            traitors: plan.liars(),
            flips: faults::PendingFlip::at_start(plan),
            outcome: Outcome::new(arena.group),
            recorder,
            digest: audited.then(Digest::new),
            plain: recorder_is_none && plan.is_plain(),
            offered: None,
            fates: None,
            timers_set: None,
            image: None,
            moments: None,
        }
    }

    /// Runs to the end.
    pub(crate) fn run(&mut self) {
        let (mut effects, plan) = (Effects::default(), self.plan);
        self.is_unjudged = !self.monitors.is_empty();
        for who in 0..self.nodes.len() {
            self.step(Process(who as u16), Occurrence::Boot, &mut effects);
        }
        self.judge_moment(None);
        let linger = 4 * plan.conditions.delay_ticks;
        let is_whole = plan.over_at >= plan.owed_by(self.arena.calm_ticks);
        let events_min = if is_whole { plan.events_min } else { 0 };
        let (mut quiet, mut cut, mut next_look) = (true, false, 0);
        // The present time, and the number of events before it.
        let mut instant = (0, 0);
        while let Some((at, slot)) = self.queue.next() {
            let is_over = at > plan.over_at && (self.outcome.events >= events_min || at >= NEVER);
            if self.outcome.events >= next_look {
                if at != instant.0 {
                    instant = (at, self.outcome.events);
                }
                cut = self.meets_limit(self.outcome.events - instant.1);
                let step = if self.arena.bounds.is_some() { 0 } else { LOOK };
                next_look = self.arena.events_max.min(self.outcome.events + step);
            }
            if is_over || cut {
                if !cut {
                    self.now = self.now.max(plan.over_at);
                }
                self.queue.put_back();
                quiet = false;
                break;
            }
            if self.complete_at.is_some_and(|done| self.upsets_left == 0 && at > done + linger) {
                break;
            }
            self.now = at;
            self.outcome.events += 1;
            if let Some(due) = self.queue.take(slot) {
                self.happen(due, &mut effects);
            }
        }
        self.outcome.exceeded = self.exceeds_bounds();
        self.finish(quiet, cut);
    }

    /// True if the run must be cut off: by its events, the time, the memory, or its bounds.
    /// `at_once` events have happened without time passing: a timer of 0 ticks can do that for
    /// ever.
    #[cold]
    fn meets_limit(&self, at_once: u64) -> bool {
        // An all-to-all exchange for each sender has n^3 messages in flight.
        let pending_max = (2 * self.nodes.len().saturating_pow(3)).clamp(1 << 18, 1 << 23);
        let looks = self.outcome.events >= LOOK;
        self.outcome.events >= self.arena.events_max
            || self.queue.len() + self.held.len() > pending_max
            || at_once > pending_max as u64
            || self.exceeds_bounds()
            || self.arena.until.is_some_and(|until| looks && Instant::now() >= until)
    }

    fn exceeds_bounds(&self) -> bool {
        self.arena.bounds.is_some_and(|bounds| bounds.are_exceeded(self.used, &self.outcome))
    }

    /// The run, once it is over.
    pub(crate) fn over(self) -> Ran<P> {
        let events = self.recorder.and_then(Recorder::into_events);
        let (monitors, suffix) = (self.monitors, self.suffix);
        Ran { outcome: self.outcome, ledger: self.ledger, events, monitors, suffix }
    }

    /// One step: the handler of an event, and those of the messages to itself that follow.
    #[inline]
    pub(crate) fn step(
        &mut self,
        who: Process,
        mut occurrence: Occurrence<P>,
        effects: &mut Effects<P>,
    ) {
        if !self.traitors.is_empty() && self.is_idle_traitor(who) {
            return;
        }
        self.own_left = OWN_MESSAGES_MAX;
        if P::is_observed(self.arena.config) {
            self.begin_step(who, &occurrence);
        }
        loop {
            match self.nodes[who.index()].armed {
                Some(_) => self.last_step(who, occurrence, effects),
                None => self.run_step(who, occurrence, effects, None),
            }
            let Some(message) = self.own.pop_front() else { break };
            self.outcome.events += 1;
            occurrence = Occurrence::Message(self.named(who), message);
        }
        if self.arena.bounds.is_some() {
            let round = self.nodes[who.index()].host.state().map_or(0, P::round);
            self.used.round = self.used.round.max(round);
        }
        if self.step.is_some() {
            self.end_step(who);
        }
        self.judge_prefix();
    }

    /// A step of a process that crashes in its first step that stores or sends anything.
    #[cold]
    fn last_step(&mut self, who: Process, occurrence: Occurrence<P>, effects: &mut Effects<P>) {
        let again = match &occurrence {
            Occurrence::Boot => Occurrence::Boot,
            Occurrence::Input(input) => Occurrence::Input(input.clone()),
            Occurrence::Message(from, message) => Occurrence::Message(*from, message.clone()),
            Occurrence::Timer(timer) => Occurrence::Timer(timer.clone()),
        };
        let (mut trial, mut lots) =
            (self.nodes[who.index()].host.clone(), self.nodes[who.index()].lots);
        let (stored, margin) = (trial.records(), Margin::new(false).flawed(self.arena.flaw));
        let (group, config) = (self.arena.group, self.arena.config);
        let stage = Stage { me: self.named(who), group, config, margin: &margin };
        let mut oracle = Lots { plan: self.plan, who, next: &mut lots, drawn: None };
        let mut released = trial.step(&stage, again, effects, &mut oracle, None);
        let sends = released.as_mut().map_or(0, |out| out.sends().filter(|m| m.0 != who).count());
        drop(released);
        let armed = self.nodes[who.index()].armed.take();
        if sends == 0 && trial.records() == stored {
            self.nodes[who.index()].armed = armed;
            return self.run_step(who, occurrence, effects, None);
        }
        let Some((cut, forgotten)) = armed else { return };
        if cut.passed > 0 {
            let later = CutShort { passed: cut.passed - 1, ..cut };
            self.nodes[who.index()].armed = Some((later, forgotten));
            return self.run_step(who, occurrence, effects, None);
        }
        let wanted = (trial.records() - stored, sends as u32);
        self.run_step(who, occurrence, effects, Some(&cut));
        let reached = cut.reached.clone();
        self.down(who, forgotten, Some((wanted, cut.stored.min(wanted.0), reached)));
    }

    #[inline]
    pub(crate) fn run_step(
        &mut self,
        who: Process,
        occurrence: Occurrence<P>,
        effects: &mut Effects<P>,
        cut: Option<&CutShort>,
    ) {
        if let Some(mut released) = self.handle(who, occurrence, effects, cut) {
            if cut.is_none() && released.more_than_sends() {
                self.release(who, &mut released);
            }
            if released.any_sends() {
                for (to, message) in released.sends() {
                    if cut.is_none_or(|cut| cut.reached.contains(to) && to != who) {
                        self.send(who, to, message);
                    }
                }
            }
        }
        if self.recorder.is_some() {
            let host = &self.nodes[who.index()].host;
            if let (Some(recorder), Some(state)) = (&mut self.recorder, host.state()) {
                recorder.state(self.now, who, state, host.stable());
            }
        }
    }

    /// The timers and the outputs of a step.
    fn release(&mut self, who: Process, released: &mut Released<'_, P>) {
        // A traitor's handlers are the engine's way to draw lies, and no part of the model.
        let is_observed = !self.traitors.contains(self.named(who));
        for ask in released.timers() {
            self.ask_timer(who, ask);
        }
        let mut any = false;
        for output in released.outputs() {
            any = true;
            if is_observed {
                if let Some(moments) = self.moments.as_mut()
                    && moments.ledgers.len() < Moments::<P::Problem>::MAX
                {
                    moments.ledgers.push(self.ledger.clone());
                    moments.outputs.push(output.clone());
                }
                self.observe(who, |ledger, now| ledger.observe(who, now, Seen::Output(&output)));
                self.outcome.output(
                    who,
                    self.now,
                    self.nodes[who.index()].host.state().map_or(0, P::round),
                );
            }
            if let Some(recorder) = &mut self.recorder {
                recorder.output::<P>(self.now, who, &output);
            }
        }
        if any {
            self.look_whether_complete();
        }
    }

    /// The step up to its effects.
    #[inline]
    fn handle<'e>(
        &mut self,
        who: Process,
        occurrence: Occurrence<P>,
        effects: &'e mut Effects<P>,
        cut: Option<&CutShort>,
    ) -> Option<Released<'e, P>> {
        let me = self.named(who);
        let drawn = self.recorder.as_mut().map(|recorder| &mut recorder.drawn);
        let node = &mut self.nodes[who.index()];
        let (group, config) = (self.arena.group, self.arena.config);
        let stage = Stage { me, group, config, margin: &self.margin };
        let mut oracle = Lots { plan: self.plan, who, next: &mut node.lots, drawn };
        let stored_before = node.host.disk().len();
        node.has_booted = true;
        let released = node.host.step(&stage, occurrence, effects, &mut oracle, cut);
        let cited = self.margin.take_cited();
        if cited != 0 {
            node.phase = (63 - cited.leading_zeros()) as u8;
            self.outcome.cited |= cited;
        }
        self.outcome.broken += self.margin.take_broken_count();
        if let Some(digest) = &mut self.digest {
            digest.step(self.now, who, node.host.state(), node.host.stable());
        }
        if let Some(recorder) = &mut self.recorder {
            recorder.step(self.now, who, cited, &self.margin);
            recorder.stored(self.now, who, &node.host.disk()[stored_before..]);
        }
        released
    }

    #[inline]
    pub(crate) fn send_to(&mut self, from: Process, to: Process, message: P::Message) {
        if from == to && self.own_left > 0 {
            self.own_left -= 1;
            return self.own.push_back(message);
        }
        let letter = Letter { from, to, number: self.network.number(from, to) };
        if let Some(step) = self.step.as_mut().filter(|_| to.0 < self.arena.group.n) {
            step.sent.push((to, message.clone()));
        }
        if self.plain {
            return self.carry_plainly(letter, message);
        }
        if let Some(sent) = &mut self.sent {
            sent.insert(message.clone());
        }
        if !self.traitors.is_empty() && self.traitors.contains(from) {
            return self.lie(letter, message);
        }
        self.carry(letter, message, None);
    }
}
