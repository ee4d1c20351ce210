//! Runs with random calls, which are repeated with one more *disturbance* at a time. Each is aimed
//! at an event of the run before: a message is late, a node pauses, or a further call comes just
//! before the event.

use quorate_fuzzer::AFTER_FAULTS;
use quorate_kernel::{Links, Process, TimeBound, Timing};
use quorate_simulator::semantics::FaultEvent;
use quorate_simulator::{
    MessageOutcome, RandomLinkModel, RunPlan, ScheduledRequest, SimulationRunner as _,
};
use quorate_trace::EventKind;

use super::dice::Dice;
use super::runs::{End, Message, Runs, messages};
use crate::engine::network::has_adjacent_pauses;

/// The number of runs that are made from the same first calls.
const RUNS_PER_START: usize = 8;

/// The number of disturbances after which the next run goes back to the undisturbed one.
const DISTURBANCES_MAX: usize = 3;

/// Makes some runs from the same first calls.
pub(super) fn explore(runs: &mut Runs<'_>, dice: &mut Dice<'_>) -> Result<(), End> {
    // Each fault makes it less likely that anybody gets a lock.
    let mut start =
        if dice.random.chance(2) { faulty_plan(runs, dice) } else { calm_plan(runs, dice) };
    if dice.random.chance(2) {
        start.link_model = runs.instance.plan(start.seed).link_model;
    }
    let mut plan = start.clone();

    for run in 0..RUNS_PER_START {
        let end = plan.end_time;
        let ran = runs.run_until(&mut plan, end)?;
        runs.count(&plan, &ran);
        if ran.is_cut_off || runs.is_spent() {
            break;
        }

        if run % DISTURBANCES_MAX == 0 {
            plan.clone_from(&start);
        }
        disturb(runs, &mut plan, dice);
    }
    Ok(())
}

/// Draws a run with a few calls, which has only the faults that the question scripts.
pub(super) fn calm_plan(runs: &Runs<'_>, dice: &mut Dice<'_>) -> RunPlan {
    let mut plan = faulty_plan(runs, dice);
    plan.fault_events.clone_from(&runs.instance.plan_generator.scripted.fault_events);
    plan.sort();
    plan
}

/// Draws a run with a few calls, and with random crashes, partitions and pauses.
pub(super) fn faulty_plan(runs: &Runs<'_>, dice: &mut Dice<'_>) -> RunPlan {
    let generator = &runs.instance.plan_generator;
    let mut plan = runs.instance.plan(dice.random.bits() >> 32);
    plan.events_min = 0;

    // The generator spreads its faults and offsets over up to 40 delays, here four spans.
    let mut scaled = generator.clone();
    scaled.model.delay_ticks = (dice.span / 10).max(1);
    let scaled = scaled.plan(plan.seed, Vec::new());
    plan.fault_events = scaled.fault_events;
    plan.clocks = scaled.clocks;
    // Without clocks of its own, a plan can be saved as a script.
    if plan.clocks.iter().all(|clock| clock.points().iter().all(|&(at, shown)| shown == at as i64))
    {
        plan.clocks.clear();
    }

    let is_instant = generator.scripted.delay_ticks.is_none() && dice.random.chance(2);
    let delay_ticks = if is_instant { (1, 1) } else { plan.link_model.delay_ticks };
    plan.link_model = RandomLinkModel { delay_ticks, ..RandomLinkModel::constant(1) };

    plan.requests.clear();
    let nodes = runs.nodes();
    let (mut at, mut who) = (0, dice.random.pick(&nodes));
    for _ in 0..dice.random.pick(&[2, 3, 4, 6, 9]) {
        add_call(runs, &mut plan, who, at);
        let longest_gap = dice.span / dice.random.pick(&[1, 1, 3, 10]);
        at += dice.below(longest_gap);
        // A holder's next call may extend or release its lock.
        if dice.random.chance(5) {
            who = dice.random.pick(&nodes);
        }
    }
    plan.end_time = at + dice.span * dice.random.pick(&[2, 2, 4]);
    plan
}

/// Adds a call, unless the question allows no further one at this node.
pub(super) fn add_call(runs: &Runs<'_>, plan: &mut RunPlan, who: Process, at: u64) {
    let is_unused = |call: &&ScheduledRequest| {
        call.process == who
            && call.at < AFTER_FAULTS
            && plan.requests.iter().all(|made| made.number != call.number)
    };
    let possible = runs.instance.requests(&plan.inputs, &[]);
    if let Some(call) = possible.iter().find(is_unused) {
        plan.requests.push(ScheduledRequest { at, ..*call });
        plan.sort();
    }
}

/// Adds a late message, a pause or a call, near some event of the run.
pub(super) fn disturb(runs: &Runs<'_>, plan: &mut RunPlan, dice: &mut Dice<'_>) {
    let events = runs.events_of(plan);
    let messages = messages(&events);

    // The timeouts of a ticker would crowd out the messages, so each kind has the same chance.
    let (mut receipts, mut timeouts) = (Vec::new(), Vec::new());
    for event in &events {
        match event.kind {
            EventKind::Receive { .. } => receipts.push(event),
            EventKind::Timer { .. } => timeouts.push(event),
            _ => {}
        }
    }
    let aims_at_receipt = timeouts.is_empty() || (!receipts.is_empty() && dice.random.chance(4));
    let steps = if aims_at_receipt { receipts } else { timeouts };
    let step = (!steps.is_empty()).then(|| dice.random.pick(&steps));
    let step_time = step.and_then(|step| step.at).unwrap_or(0);

    let longest_pause = plan.model.clocks.map_or(TimeBound::ZERO, |clocks| clocks.pause);
    let may_delay = plan.model.timing != Timing::Synchronous || plan.model.links == Links::Lossy;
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
    } else if may_delay && !messages.is_empty() && dice.random.chance(5) {
        delay(plan, &messages, dice)
    } else {
        return add_call_before(runs, plan, step_time, dice);
    };

    // A late message or a pause does harm only if a rival takes the lock at about its end.
    if dice.random.chance(4) {
        let lag = if dice.random.chance(4) { 0 } else { dice.below(dice.span / 2) };
        add_call_before(runs, plan, aim + lag, dice);
    }

    // Every step after a disturbance is new to the adapter, and its effects fade with the lease.
    plan.end_time = aim + dice.span;
}

fn add_call_before(runs: &Runs<'_>, plan: &mut RunPlan, time: u64, dice: &mut Dice<'_>) {
    let longest_lead = dice.span / dice.random.pick(&[3, 30, 300]);
    let at = time.saturating_sub(dice.below(longest_lead));
    add_call(runs, plan, dice.random.pick(&runs.nodes()), at);
}

/// Makes one message late, or all that its step sends, as a slow link of the sender would. Under
/// synchrony they are lost instead. Returns the time at which the message would arrive.
fn delay(plan: &mut RunPlan, messages: &[Message], dice: &mut Dice<'_>) -> u64 {
    let ticks = dice.lateness();
    let is_lost = plan.model.timing == Timing::Synchronous
        || (plan.model.links == Links::Lossy && dice.random.chance(1));
    let outcome = if is_lost { MessageOutcome::Lost } else { MessageOutcome::Arrives(ticks) };

    let chosen = dice.random.pick(messages);
    let takes_whole_step = dice.random.chance(4);
    for Message { id, sent_at, .. } in messages {
        let is_of_step = (id.from, *sent_at) == (chosen.id.from, chosen.sent_at);
        if *id == chosen.id || (takes_whole_step && is_of_step) {
            plan.message_outcomes.insert(*id, outcome);
        }
    }
    chosen.sent_at + ticks
}
