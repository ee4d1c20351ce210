//! Random runs of a library in a model with clocks (decision 0081).
//!
//! A *library* is outside code behind an adapter. It needs concrete times, so neither the search
//! with zones nor the fuzzer can run it. The simulator's usual plans do not help either: they are
//! scaled to the delay of a message, and a lease is a hundred times as long.
//!
//! So each run is scaled to a *span*, which is a guess at the length of a lease, from the timers
//! and holds that the library has shown. A run begins with a few calls. It is then repeated with
//! one more *disturbance* at a time, each aimed at an event of the run before: a message is late, a
//! node pauses, or a further call comes just before the event.
//!
//! A *plan* (`RunPlan`) determines a run for the simulator. Every plan here is within the model,
//! and the judge validates a counterexample, so no choice in this file can make a verdict wrong.

use std::collections::BTreeMap;

use quorate_adapter::{Config, Durations, Session};
use quorate_fuzzer::Random;
use quorate_kernel::{Links, Process, TimeBound, Timing};
use quorate_simulator::semantics::FaultEvent;
use quorate_simulator::{
    MessageId, MessageOutcome, RandomLinkModel, RunPlan, ScheduledRequest, SimulationRunner,
};
use quorate_trace::{Event, EventKind};

use crate::engine::network::{NetworkRunner, has_adjacent_pauses};

/// The events after which a run is cut off. Many short runs find more than a few long ones.
const RUN_EVENTS: u64 = 600;

/// How many events that the adapter has answered before cost as much as one new step.
const KNOWN_EVENTS_PER_STEP: u64 = 8;

/// The number of runs that are made from the same first calls.
const RUNS_PER_START: usize = 8;

/// The number of disturbances after which the next run goes back to the undisturbed one.
const DISTURBANCES_MAX: usize = 3;

/// The longest span, in ticks. It is an hour, which keeps all times far from the simulator's limit.
const SPAN_MAX: u64 = 3_600_000_000;

/// The result of a search.
#[derive(Default)]
pub(super) struct Searched {
    /// Whether the adapter has failed, or has not answered before the budget was spent.
    pub(super) is_abandoned: bool,
    pub(super) runs: u64,
    /// The work, in steps that are new to the adapter.
    pub(super) steps: u64,
    /// A minimised plan, and the index of the requirement that it violates.
    pub(super) violation: Option<(RunPlan, usize)>,
}

impl NetworkRunner<'_> {
    /// Makes random runs until one violates a requirement, or `steps` of work are done.
    pub(super) fn search_library_with_clocks(
        &self,
        random: &mut Random,
        steps: u64,
        is_stopped: &dyn Fn() -> bool,
    ) -> Searched {
        let (session, simulator) = (self.session(), self.simulator());
        let mut searched = Searched::default();
        let mut durations = session.durations();
        let mut starts = 0_u64;

        loop {
            let mut dice = Dice::new(random, &durations, self.network.model.delay_ticks);
            let mut start = self.first_plan(&*simulator, &mut dice);
            let mut plan = start.clone();

            for run in 0..RUNS_PER_START {
                let checked = simulator.run(&plan, RUN_EVENTS);
                searched.runs += 1;
                searched.steps += session.take_new_steps();
                searched.steps += 1 + checked.outcome.events / KNOWN_EVENTS_PER_STEP;
                if session.check().is_err() || session.is_overdue() {
                    searched.is_abandoned = true;
                    return searched;
                }
                if checked.outcome.truncated {
                    plan.end_time = checked.outcome.end.end_time;
                    start.end_time = start.end_time.min(plan.end_time);
                }

                let violated = checked.violations.iter().map(|(index, _)| *index);
                if let Some(index) = violated.min_by_key(|index| self.required[*index].rank()) {
                    searched.violation = Some((self.simplest(&*simulator, plan, index), index));
                    return searched;
                }
                if searched.steps >= steps || is_stopped() {
                    return searched;
                }

                if run % DISTURBANCES_MAX == 0 {
                    plan.clone_from(&start);
                }
                self.disturb(&mut plan, &mut dice);
            }

            // Reading the durations takes as long as there are steps, and new ones become rare.
            starts += 1;
            if starts.is_power_of_two() {
                durations = session.durations();
            }
        }
    }

    fn session(&self) -> &Session {
        &self.instance.config.get::<Config>().session
    }

    /// Returns the events of a run. The adapter is not asked again for a run that has been made.
    fn events_of(&self, plan: &RunPlan) -> Vec<Event> {
        self.instance.as_dyn().recorded(plan, self.recorder()).events.unwrap_or_default()
    }

    /// Draws a run with a few calls. Most such runs have no faults, since each fault makes it less
    /// likely that anybody gets a lock.
    fn first_plan(&self, simulator: &dyn SimulationRunner, dice: &mut Dice<'_>) -> RunPlan {
        let generator = &self.instance.plan_generator;
        let mut plan = simulator.plan(dice.random.bits() >> 32);

        // The generator spreads its faults and offsets over up to 40 delays, here four spans.
        let mut scaled = generator.clone();
        scaled.model.delay_ticks = (dice.span / 10).max(1);
        let scaled = scaled.plan(plan.seed, Vec::new());
        plan.fault_events = if dice.random.chance(2) { scaled.fault_events } else { Vec::new() };
        plan.clocks = scaled.clocks;
        // Without clocks of its own, a plan can be saved as a script.
        if plan
            .clocks
            .iter()
            .all(|clock| clock.points().iter().all(|&(at, shown)| shown == at as i64))
        {
            plan.clocks.clear();
        }

        if dice.random.chance(6) {
            let usual = plan.link_model.delay_ticks;
            let is_instant = generator.scripted.delay_ticks.is_none() && dice.random.chance(2);
            let delay_ticks = if is_instant { (1, 1) } else { usual };
            plan.link_model = RandomLinkModel { delay_ticks, ..RandomLinkModel::constant(1) };
        }

        plan.requests.clear();
        let (mut at, mut who) = (0, self.any_process(dice));
        for _ in 0..dice.random.pick(&[2, 3, 4, 6, 9]) {
            self.add_call(&mut plan, who, at);
            let longest_gap = dice.span / dice.random.pick(&[1, 1, 3, 10]);
            at += dice.below(longest_gap);
            // A holder's next call may extend or release its lock.
            if dice.random.chance(5) {
                who = self.any_process(dice);
            }
        }
        plan.end_time = at + dice.span * dice.random.pick(&[2, 2, 4]);
        plan.gst = plan.end_time.max(plan.last_fault_end());
        plan.events_min = 0;
        plan
    }

    fn any_process(&self, dice: &mut Dice<'_>) -> Process {
        Process(dice.random.below(self.instance.group.size()) as u16)
    }

    /// Adds a call, unless the question allows no further one at this node.
    fn add_call(&self, plan: &mut RunPlan, who: Process, at: u64) {
        let is_unused = |call: &&ScheduledRequest| {
            call.process == who && plan.requests.iter().all(|made| made.number != call.number)
        };
        let possible = self.instance.requests(&plan.inputs, &[]);
        if let Some(call) = possible.iter().find(is_unused) {
            plan.requests.push(ScheduledRequest { at, ..*call });
            plan.sort();
        }
    }

    /// Adds a late message, a pause or a call, near some event of the run.
    fn disturb(&self, plan: &mut RunPlan, dice: &mut Dice<'_>) {
        let events = self.events_of(plan);
        let sends = sends(&events);
        let is_step = |event: &&Event| {
            matches!(event.kind, EventKind::Receive { .. } | EventKind::Timer { .. })
        };
        let steps = Vec::from_iter(events.iter().filter(is_step));
        let step = (!steps.is_empty()).then(|| dice.random.pick(&steps));
        let step_time = step.and_then(|step| step.at).unwrap_or(0);

        let longest_pause = plan.model.clocks.map_or(TimeBound::ZERO, |clocks| clocks.pause);
        let may_delay =
            plan.model.timing != Timing::Synchronous || plan.model.links == Links::Lossy;
        let aim = if let Some(step) = step
            && longest_pause != TimeBound::ZERO
            && dice.random.chance(3)
        {
            let ticks = match longest_pause {
                TimeBound::Ticks(longest) if dice.random.chance(6) => longest,
                TimeBound::Ticks(longest) => dice.lateness().min(longest),
                TimeBound::Any => dice.lateness(),
            };
            let mut paused = plan.clone();
            let pause = FaultEvent::Pause { process: Process(step.process), ticks };
            paused.fault_events.push((step_time, pause));
            paused.sort();
            if !has_adjacent_pauses(&paused) {
                *plan = paused;
            }
            step_time + ticks
        } else if may_delay && !sends.is_empty() && dice.random.chance(5) {
            delay(plan, &sends, dice)
        } else {
            return self.add_call_before(plan, step_time, dice);
        };

        // A late message or a pause does harm only if a rival takes the lock at about its end.
        if dice.random.chance(4) {
            let lag = if dice.random.chance(4) { 0 } else { dice.below(dice.span / 2) };
            self.add_call_before(plan, aim + lag, dice);
        }

        // Every step after a disturbance is new to the adapter, and its effects fade with the
        // lease.
        plan.end_time = aim + dice.span;
        plan.gst = plan.gst.max(plan.end_time);
    }

    fn add_call_before(&self, plan: &mut RunPlan, time: u64, dice: &mut Dice<'_>) {
        let longest_lead = dice.span / dice.random.pick(&[3, 30, 300]);
        let at = time.saturating_sub(dice.below(longest_lead));
        self.add_call(plan, self.any_process(dice), at);
    }

    /// Returns a simpler plan that violates the same requirement.
    fn simplest(
        &self,
        simulator: &dyn SimulationRunner,
        mut plan: RunPlan,
        index: usize,
    ) -> RunPlan {
        let violates = |plan: &RunPlan| simulator.run(plan, 2 * RUN_EVENTS).violates(index);

        // What follows the violation would only make each attempt slower.
        let times = Vec::from_iter(self.events_of(&plan).iter().filter_map(|event| event.at));
        let too_early = |end: &u64| !violates(&RunPlan { end_time: *end, ..plan.clone() });
        if let Some(&end) = times.get(times.partition_point(too_early)) {
            // A simpler run may need somewhat longer.
            plan.end_time = plan.end_time.min(end + end / 8);
            plan.requests.retain(|call| call.at <= plan.end_time);
        }

        let try_instead = |plan: &mut RunPlan, simpler: RunPlan| {
            let is_better = !self.session().is_nearly_overdue()
                && !has_adjacent_pauses(&simpler)
                && violates(&simpler);
            if is_better {
                *plan = simpler;
            }
            is_better
        };
        for position in (0..plan.requests.len()).rev() {
            let shorter = self.without_call(&plan, position);
            try_instead(&mut plan, shorter);
        }

        // A run that waits less has fewer timeouts and renewals to read.
        for position in 0..plan.requests.len() {
            for divisor in [1, 2, 2] {
                let sooner = with_earlier_call(&plan, position, divisor);
                if sooner != plan {
                    try_instead(&mut plan, sooner);
                }
            }
        }
        for (id, outcome) in plan.message_outcomes.clone() {
            for number in [0, 1, 2, 4, 8, 16].into_iter().filter(|number| *number < id.number) {
                let mut sooner = plan.clone();
                sooner.message_outcomes.remove(&id);
                sooner.message_outcomes.entry(MessageId { number, ..id }).or_insert(outcome);
                if try_instead(&mut plan, sooner) {
                    break;
                }
            }
        }
        self.minimised(&plan, index)
    }

    /// Returns a plan without one of its calls, in which the other calls keep their kinds and the
    /// same messages are late. A plan counts choices and messages, so the simulator's minimiser
    /// would shift both.
    fn without_call(&self, plan: &RunPlan, position: usize) -> RunPlan {
        let events = self.events_of(plan);
        let mut shorter = plan.clone();
        let dropped = shorter.requests.remove(position);

        shorter.choices.clear();
        let mut counts = BTreeMap::<Process, u32>::new();
        let mut is_in_dropped = false;
        for event in &events {
            match event.kind {
                EventKind::Request { number, .. } => is_in_dropped = number == dropped.number,
                EventKind::Restart { .. } => is_in_dropped = false,
                EventKind::Choose { chosen, .. } if !is_in_dropped => {
                    let who = Process(event.process);
                    let count = counts.entry(who).or_default();
                    shorter.choices.insert((who, *count), chosen);
                    *count += 1;
                }
                _ => {}
            }
        }

        // A late message is recognised by its link and the time at which it is sent.
        shorter.message_outcomes.clear();
        for (id, sent_at) in sends(&events) {
            let Some(outcome) = plan.message_outcomes.get(&id) else { continue };
            let is_same = |(other, at): &(MessageId, u64)| {
                (other.from, other.to) == (id.from, id.to)
                    && *at >= sent_at
                    && !shorter.message_outcomes.contains_key(other)
            };
            if let Some((same, _)) = sends(&self.events_of(&shorter)).into_iter().find(is_same) {
                shorter.message_outcomes.insert(same, *outcome);
            }
        }
        shorter
    }
}

/// Returns a plan in which the wait before a call is shorter by the part `1 / divisor`. All later
/// calls and faults move with it.
fn with_earlier_call(plan: &RunPlan, position: usize, divisor: u64) -> RunPlan {
    let at = plan.requests[position].at;
    let calls = plan.requests[..position].iter().map(|call| call.at);
    let faults = plan.fault_events.iter().map(|(time, _)| *time).filter(|time| *time < at);
    let saved = (at - calls.chain(faults).max().unwrap_or(0)) / divisor;

    let mut sooner = plan.clone();
    for call in &mut sooner.requests[position..] {
        call.at -= saved;
    }
    for (time, _) in sooner.fault_events.iter_mut().filter(|(time, _)| *time >= at) {
        *time -= saved;
    }
    sooner
}

/// Makes one message late, or all that its step sends, as a slow link of the sender would. Under
/// synchrony they are lost instead. Returns the time at which the message would arrive.
fn delay(plan: &mut RunPlan, sends: &[(MessageId, u64)], dice: &mut Dice<'_>) -> u64 {
    let ticks = dice.lateness();
    let is_lost = plan.model.timing == Timing::Synchronous
        || (plan.model.links == Links::Lossy && dice.random.chance(1));
    let outcome = if is_lost { MessageOutcome::Lost } else { MessageOutcome::Arrives(ticks) };

    let (chosen, chosen_at) = dice.random.pick(sends);
    let takes_whole_step = dice.random.chance(4);
    for &(id, at) in sends {
        if id == chosen || (takes_whole_step && (id.from, at) == (chosen.from, chosen_at)) {
            plan.message_outcomes.insert(id, outcome);
        }
    }
    chosen_at + ticks
}

/// Returns the messages between two nodes, each with the time at which it is sent.
fn sends(events: &[Event]) -> Vec<(MessageId, u64)> {
    let mut counts = BTreeMap::<(u16, u16), u32>::new();
    let mut sends = Vec::new();
    for event in events {
        if let EventKind::Send { to, .. } = event.kind
            && to != event.process
        {
            let count = counts.entry((event.process, to)).or_default();
            let id = MessageId { from: Process(event.process), to: Process(to), number: *count };
            sends.push((id, event.at.unwrap_or(0)));
            *count += 1;
        }
    }
    sends
}

/// Draws the lengths of time of one run and its disturbances.
struct Dice<'d> {
    random: &'d mut Random,
    timers: Vec<u64>,
    span: u64,
}

impl<'d> Dice<'d> {
    /// Draws a span. A library may count several timeouts or ticks for one lease, and one that has
    /// shown no duration yet may have any.
    fn new(random: &'d mut Random, durations: &Durations, delay_ticks: u64) -> Self {
        let timers = typical(durations.timers.iter().copied());
        let holds = typical(durations.holds.iter().copied());
        let span = if !holds.is_empty() && random.chance(7) {
            // A hold is shorter than its lease if the grant was late, so the longer ones are
            // better.
            random.pick(&holds).max(holds[holds.len() - 1] / random.pick(&[1, 1, 1, 100]))
        } else if let (Some(shortest), Some(longest)) = (timers.first(), timers.last()) {
            // If there are long timers beside short ones, a lease is not much longer than those.
            let most = (20 * shortest).max(2 * longest);
            let mut spans = Vec::new();
            for timer in &timers {
                spans.extend([1, 3, 10, 10, 20].map(|factor| factor * timer));
            }
            spans.retain(|span| *span <= most);
            random.pick(&spans)
        } else {
            delay_ticks * random.pick(&[10, 100, 1_000, 10_000])
        };
        Self { random, timers, span: span.clamp(1, SPAN_MAX) }
    }

    fn below(&mut self, bound: u64) -> u64 {
        self.random.bits() % bound.max(1)
    }

    /// Returns a time that is between half and twice a span, or somewhat longer than a timer.
    fn lateness(&mut self) -> u64 {
        let ticks = if !self.timers.is_empty() && self.random.chance(3) {
            let timer = self.random.pick(&self.timers).min(SPAN_MAX);
            timer + self.below(timer)
        } else {
            self.span / 2 + self.below(self.span * 3 / 2)
        };
        // Whole milliseconds are easier to read.
        ticks.next_multiple_of(1_000).max(1_000)
    }
}

/// Returns the longest of some sorted durations for each power of two, so that a timer with jitter
/// does not crowd out the others.
fn typical(sorted: impl Iterator<Item = u64>) -> Vec<u64> {
    BTreeMap::from_iter(sorted.map(|ticks| (ticks.ilog2(), ticks))).into_values().collect()
}
