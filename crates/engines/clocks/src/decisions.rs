//! The ways through one call of a protocol's code, as a tree of decisions.
//!
//! The code sees instants only as *slots*: the k-th instant of its input is slot k, and each
//! reading of the clock is a further one. So the tree is the same in all states with the same data,
//! and the code runs once for each leaf. A leaf is computed only when some zone allows the way to
//! it, so the code never sees contradictory answers, and coverage counts no impossible branch.

use std::cell::RefCell;
use std::rc::Rc;

use quorate_kernel::{ClockReading, Instant, Process, TimeBound, engine};

use crate::state::{NOW, Refusal, Site, Stamp, Variable};
use crate::zone::{OpenZone, Time};

/// The most decisions in one step, and the most readings of the clock among them.
const DECISIONS_MAX: usize = 256;
const READINGS_MAX: usize = 32;

/// The most options of one choice.
const OPTIONS_MAX: u32 = 1 << 16;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Decision {
    /// The handler chooses one of so many options.
    Choose(u32),
    /// The handler goes on, which is the result 0, or crashes in one of so many ways less one.
    Crash(u32),
    /// The handler reads its clock, which has one result.
    Read(ClockReading),
    /// The result is 1 if the first instant is earlier than the second. Their variables are slots.
    IsBefore(Stamp, Stamp),
}

impl Decision {
    fn result_count(self) -> u32 {
        match self {
            Self::Choose(count) | Self::Crash(count) => count,
            Self::Read(_) => 1,
            Self::IsBefore(..) => 2,
        }
    }
}

/// Returns an instant of the code, whose variable is a slot.
pub(crate) fn slot_of(instant: Instant) -> Stamp {
    let (slot, ticks) = engine::instant_parts(instant);
    Stamp { variable: slot.into(), ticks }
}

/// What a step cannot begin before.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Cause {
    /// The present, for a step in which no pause can matter.
    Now,
    /// Only the last step of its process.
    Idle,
    Timer(Stamp),
    /// A request that has arrived at this time, or a first boot that is due from then on.
    Request(Variable),
    /// A message that was sent at this time, and takes at least so many ticks.
    Message(Variable, u64),
}

/// On which side of the end of its step a timer may start.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Side {
    /// It starts before the reading of the clock with this index, or else before the end.
    Past(usize),
    Future,
    /// It is set between two messages. Those leave together, so a pause beside it has no exact
    /// counterpart. A proof allows both sides, and a counterexample neither.
    Either,
}

/// A timer that may start at another time than the end of its step.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MovedTimer {
    /// Its index among the changes of timers in its step.
    pub(crate) position: usize,
    pub(crate) side: Side,
    pub(crate) start: Variable,
    pub(crate) deadline: Stamp,
}

/// A step as far as its decisions have been made.
#[derive(Clone)]
pub(crate) struct Branch {
    pub(crate) zone: OpenZone,
    pub(crate) process: Process,
    pub(crate) cause: Cause,
    /// When the last step of the process ended.
    pub(crate) idle: Option<Variable>,
    /// The value of each slot, from slot 1 on.
    pub(crate) slots: Vec<Stamp>,
    /// The moment of each reading of the clock.
    pub(crate) readings: Vec<Variable>,
    /// If clocks have a resolution, the last tick of the clock before each of those moments.
    pub(crate) rounded_readings: Vec<Variable>,
    /// How many of the readings, from the first on, may lie before the end of the step.
    pub(crate) past_readings: usize,
    /// The timers that a pause may part from the other effects of the step, in their order.
    pub(crate) moved_timers: Vec<MovedTimer>,
    /// The answers to comparisons. The first stamp is at most the second, or below it if the flag
    /// is set.
    pub(crate) guards: Vec<(Stamp, Stamp, bool)>,
    /// The results of the protocol's own choices.
    pub(crate) choices: Vec<u32>,
    /// The results of all decisions in the current tree.
    results: Vec<u32>,
}

impl Branch {
    pub(crate) fn new(
        zone: OpenZone,
        process: Process,
        cause: Cause,
        idle: Option<Variable>,
    ) -> Self {
        let (slots, readings, guards, choices, results) = Default::default();
        Self {
            zone,
            process,
            cause,
            idle,
            slots,
            readings,
            rounded_readings: Vec::new(),
            past_readings: 0,
            moved_timers: Vec::new(),
            guards,
            choices,
            results,
        }
    }

    /// Returns the value of an instant whose variable is a slot.
    pub(crate) fn value(&self, slot: Stamp) -> Stamp {
        let stamp = self.slots[slot.variable - 1];
        Stamp { ticks: stamp.ticks.saturating_add(slot.ticks), ..stamp }
    }

    /// Requires that the cause of the step has come by a variable, which has the process's clock.
    pub(crate) fn begin_by(&mut self, time: &Time, variable: Variable) -> bool {
        match self.cause {
            Cause::Now | Cause::Idle => true,
            Cause::Timer(due) => self.zone.precedes(time, due, Stamp::at(variable), false),
            Cause::Request(arrival) => self.zone.within(time, (variable, arrival), 0, false),
            Cause::Message(sent, ticks) => self.zone.arrives_by(time, sent, variable, ticks),
        }
    }

    /// Takes one result of a decision. Returns false if no time allows it.
    fn take(&mut self, time: &Time, decision: Decision, result: u32) -> bool {
        self.results.push(result);
        match decision {
            Decision::Choose(_) => {
                self.choices.push(result);
                true
            }
            Decision::Crash(_) => true,
            Decision::Read(reading) => self.read(time, reading),
            Decision::IsBefore(a, b) => {
                let (a, b) = (self.value(a), self.value(b));
                let guard = if result == 1 { (a, b, true) } else { (b, a, false) };
                self.require(time, guard)
            }
        }
    }

    /// Adds a guard. Returns false if no time is left.
    pub(crate) fn require(&mut self, time: &Time, guard: (Stamp, Stamp, bool)) -> bool {
        let (mut a, mut b, mut is_strict) = guard;

        // Two rounded readings differ by a multiple of the resolution. Without this, a reading
        // could seem to lag behind an earlier one.
        let are_read = [a, b].iter().all(|stamp| self.zone.site(stamp.variable).is_reading());
        if time.model.resolution_ticks > 0 && are_read {
            let most = b.ticks.saturating_sub(a.ticks).saturating_sub(is_strict.into());
            (a.ticks, b.ticks, is_strict) = (0, time.model.reading_at(most), false);
        }

        self.guards.push((a, b, is_strict));
        self.zone.precedes(time, a, b, is_strict)
    }

    /// Adds a reading of the clock.
    ///
    /// Nobody sees a step before its end, so a step with pauses is taken as a whole at its end. Its
    /// readings then lie in the past: after its cause and the last step of its process, in their
    /// order, and at most one pause ago.
    fn read(&mut self, time: &Time, reading: ClockReading) -> bool {
        let (line, _) = time.lines.borrow_mut().insert_full((reading.file, reading.line));
        let site = Site::Reading(self.process, line as u32);
        let may_pause = time.model.pause != TimeBound::ZERO && !matches!(self.cause, Cause::Now);
        if may_pause && (reading.is_after_send || reading.is_after_output) {
            time.reading_after_effect.set(Some(time.place(site)));
        }

        // The monitors see an output at the end of its step. A reading before that end would seem
        // to precede the output, so that a read could be older than its own invocation.
        let may_pause = may_pause && !reading.is_after_output;
        self.past_readings += usize::from(may_pause);

        let variable = if may_pause { self.zone.add_past(time, site) } else { self.zone.add(site) };
        let previous = self.readings.last().copied();
        self.readings.push(variable);
        let value = self.rounded(time, variable);
        self.slots.push(Stamp::at(value));
        !may_pause || self.place_within_step(time, variable, previous)
    }

    /// Returns the variable whose value a handler reads at a moment.
    fn rounded(&mut self, time: &Time, moment: Variable) -> Variable {
        let resolution = time.model.resolution_ticks as i64;
        if resolution == 0 {
            return moment;
        }

        let variable = self.zone.add_unknown(time, self.zone.site(moment));
        let next_tick = Stamp { variable, ticks: resolution };
        let is_possible = self.zone.precedes(time, Stamp::at(variable), Stamp::at(moment), false)
            && self.zone.precedes(time, Stamp::at(moment), next_tick, true);
        debug_assert!(is_possible, "each moment has a last tick");
        self.rounded_readings.push(variable);
        variable
    }

    /// Requires that a variable lies after the `previous` one of this step, or else after the cause
    /// of the step and the last step of its process. It is at most one pause old.
    pub(crate) fn place_within_step(
        &mut self,
        time: &Time,
        variable: Variable,
        previous: Option<Variable>,
    ) -> bool {
        if let Some(pause) = time.model.pause.ticks()
            && !self.zone.keep_age(time, (self.process, NOW), variable, pause)
        {
            return false;
        }

        if let Some(previous) = previous {
            return self.zone.precedes(time, Stamp::at(previous), Stamp::at(variable), false);
        }
        self.idle.is_none_or(|idle| self.zone.within(time, (variable, idle), 0, false))
            && self.begin_by(time, variable)
    }
}

/// Answers the decisions of the code while it runs: first as given, and then with the first result
/// that the zone allows.
pub(crate) struct Recorder {
    time: Rc<Time>,
    /// The branch after all decisions that are given or made.
    branch: Branch,
    given: usize,
    /// The number of decisions so far, and of slots.
    asked: usize,
    slots: usize,
    /// The decisions after the given ones.
    made: Vec<(Decision, u32)>,
}

pub(crate) type SharedRecorder = Rc<RefCell<Recorder>>;

impl Recorder {
    pub(crate) fn decide(&mut self, decision: Decision) -> u32 {
        self.asked += 1;
        if self.asked <= self.given {
            return self.branch.results[self.asked - 1];
        }

        // The search is refused, and varying results let a loop of the handler end.
        let count = decision.result_count();
        if self.asked > DECISIONS_MAX
            || self.branch.readings.len() > READINGS_MAX
            || count > OPTIONS_MAX
        {
            self.time.refuse(Refusal::EndlessStep(self.branch.process));
            return (self.asked as u32).wrapping_mul(0x9e37_79b9) / 0x1_0000 % count;
        }

        // Only a comparison can lack a time. If both its answers do, the tree is left at this node.
        let mut result = 0;
        if matches!(decision, Decision::IsBefore(..)) {
            result = u32::from(!self.branch.clone().take(&self.time, decision, 0));
        }
        self.branch.take(&self.time, decision, result);
        self.made.push((decision, result));
        result
    }

    pub(crate) fn read_clock(&mut self, reading: ClockReading) -> Instant {
        self.decide(Decision::Read(reading));
        self.slots += 1;
        engine::instant(self.slots.min(u16::MAX.into()) as u16, 0)
    }
}

/// Runs code of a protocol, whose comparisons the recorder answers. Also returns whether that code
/// has printed an instant.
pub(crate) fn with_answers<T>(recorder: &SharedRecorder, code: impl FnOnce() -> T) -> (T, bool) {
    let time = Rc::clone(&recorder.borrow().time);
    let recorder = Rc::clone(recorder);
    let is_before = move |a: Instant, b: Instant| {
        recorder.borrow_mut().decide(Decision::IsBefore(slot_of(a), slot_of(b))) == 1
    };

    let (result, uses) = engine::with_instant_order(Box::new(is_before), code);
    if uses.reads_messages {
        time.refuse(Refusal::MessagesInPredicate);
    }
    (result, uses.prints_instant)
}

enum Node<L> {
    Unexplored,
    /// The children follow each other from this index on.
    Decision(Decision, usize),
    Leaf(Rc<L>),
}

/// The decisions of one call that have been explored so far. The root comes first.
pub(crate) struct Tree<L>(Vec<Node<L>>);

impl<L> Default for Tree<L> {
    fn default() -> Self {
        Self(vec![Node::Unexplored])
    }
}

impl<L> Tree<L> {
    /// Returns each leaf that the zone of a branch allows, in an order that does not depend on what
    /// has been explored before. `run` runs the code. Crashes are left out unless `may_crash`.
    pub(crate) fn leaves(
        &mut self,
        time: &Rc<Time>,
        mut root: Branch,
        may_crash: bool,
        run: &mut dyn FnMut(&SharedRecorder) -> L,
    ) -> Vec<(Branch, Rc<L>)> {
        root.results.clear();
        let first_slots = root.slots.len();
        let mut leaves = Vec::new();
        let mut stack = vec![(0, root)];

        while let Some((index, branch)) = stack.pop() {
            if matches!(self.0[index], Node::Unexplored) {
                let recorder = Rc::new(RefCell::new(Recorder {
                    time: Rc::clone(time),
                    given: branch.results.len(),
                    branch: branch.clone(),
                    asked: 0,
                    slots: first_slots,
                    made: Vec::new(),
                }));
                let leaf = run(&recorder);
                if time.refusal.get().is_some() {
                    return Vec::new();
                }
                self.graft(index, &recorder.borrow().made, leaf);
            }

            match &self.0[index] {
                Node::Unexplored => unreachable!("it has just been explored"),
                Node::Leaf(leaf) => leaves.push((branch, Rc::clone(leaf))),
                Node::Decision(decision, first) => {
                    let is_ruled_out = matches!(decision, Decision::Crash(_)) && !may_crash;
                    let count = if is_ruled_out { 1 } else { decision.result_count() };
                    let copies = std::iter::repeat_n(branch, count as usize);
                    for (result, mut child) in (0..count).rev().zip(copies) {
                        if child.take(time, *decision, result) {
                            stack.push((first + result as usize, child));
                        }
                    }
                }
            }
        }
        leaves
    }

    /// Replaces an unexplored node by a way to a leaf.
    fn graft(&mut self, mut index: usize, way: &[(Decision, u32)], leaf: L) {
        for (decision, result) in way {
            let first = self.0.len();
            self.0.extend((0..decision.result_count()).map(|_| Node::Unexplored));
            self.0[index] = Node::Decision(*decision, first);
            index = first + *result as usize;
        }
        self.0[index] = Node::Leaf(Rc::new(leaf));
    }
}
