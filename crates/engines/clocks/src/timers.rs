//! The deadlines of the timers that a step sets.
//!
//! To set a timer is to read the clock, so a process may pause on either side of that. A step is
//! taken at the moment at which its messages leave. A timer that is set before them has then
//! started in the past. One that is set after them starts in the future, and until then its process
//! takes no other step.

use quorate_kernel::{Process, TimeBound};

use crate::decisions::{Branch, MovedTimer, Side};
use crate::handlers::{Deadline, END_SLOT, Outcome, TimerChange};
use crate::state::{NOW, Site, Stamp, Variable};
use crate::zone::{OpenZone, Time};

/// The longest timer, in ticks, which is about two years. A longer one never fires in the
/// simulator.
const TIMER_TICKS_MAX: u64 = 1 << 46;

/// When a step is due. It ends at most one pause later.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Due {
    /// When the clock of its process shows this value.
    OnClock(Stamp),
    /// So many ticks after a request has arrived, or after the time 0.
    AfterArrival(Variable, u64),
    /// So many ticks after a message was sent.
    AfterSending(Variable, u64),
}

impl Due {
    /// Requires that this is overdue by at most `pause` ticks at a variable, which is the present
    /// or has the clock of the process. Returns false if no time is left.
    pub(crate) fn keep(
        self,
        time: &Time,
        zone: &mut OpenZone,
        moment: (Process, Variable),
        pause: u64,
    ) -> bool {
        match self {
            Self::OnClock(deadline) => zone.keep_deadline(time, moment, deadline, pause),
            Self::AfterArrival(arrival, ticks) => {
                zone.within(time, (arrival, moment.1), time.units(ticks + pause), false)
            }
            Self::AfterSending(sent, ticks) => zone.keep_age(time, moment, sent, ticks + pause),
        }
    }
}

/// Returns the position and the side of each timer that a pause can move, in the order in which a
/// step with so many `readings` sets them. A timer is left out if such a pause adds no run.
pub(crate) fn sides(
    time: &Time,
    outcome: &Outcome,
    readings: usize,
    has_bounded_delays: bool,
) -> Vec<(usize, Side)> {
    if time.model.pause == TimeBound::ZERO || !outcome.is_up {
        return Vec::new();
    }

    let mut running = Vec::new();
    for (position, &(index, change)) in outcome.timers.iter().enumerate() {
        let is_replaced = outcome.timers[position + 1..].iter().any(|later| later.0 == index);
        if let (TimerChange::Set(deadline, order), false) = (change, is_replaced) {
            running.push((position, matches!(deadline, Deadline::After(_)), order));
        }
    }
    running.sort_by_key(|(.., order)| order.rank);

    // A timer that is alone can start at the end of its step, which then ends earlier.
    let has_other_timer = running.iter().filter(|(.., order)| !order.follows_effect).count() > 1;

    let mut sides = Vec::new();
    for (position, is_relative, order) in running {
        let precedes_reading = order.readings < readings;
        // Unless delays are bounded, a pause before a message is the same as a slow message.
        let delays_message = order.precedes_send && has_bounded_delays;

        let side = match (time.model.pause, order.follows_effect) {
            // Timers and messages may be late by any time already.
            (TimeBound::Any, false) if is_relative && precedes_reading => {
                Side::Past(order.readings)
            }
            (TimeBound::Any, _) => continue,
            (_, true) if order.precedes_send => Side::Either,
            (_, true) => Side::Future,
            _ if is_relative && (precedes_reading || has_other_timer || delays_message) => {
                Side::Past(order.readings)
            }
            _ => continue,
        };
        sides.push((position, side));
    }
    sides
}

/// Returns the deadline of the timer at a position among the changes of a step.
pub(crate) fn deadline_of(
    branch: &mut Branch,
    position: usize,
    (index, deadline): (u32, Deadline),
) -> Stamp {
    if let Some(moved) = branch.moved_timers.iter().find(|moved| moved.position == position) {
        return moved.deadline;
    }
    match deadline {
        Deadline::At(slot) => branch.value(slot),
        Deadline::After(ticks) => after(branch.zone.add(Site::Timer(branch.process, index)), ticks),
    }
}

fn after(variable: Variable, ticks: u64) -> Stamp {
    Stamp { variable, ticks: ticks.min(TIMER_TICKS_MAX) as i64 }
}

/// Gives each timer of a step that has a side its start. Returns one branch for each set of those
/// timers that have expired by the time at which they could first fire.
pub(crate) fn move_timers(
    time: &Time,
    branch: Branch,
    outcome: &Outcome,
    sides: &[(usize, Side)],
    due: Option<Due>,
) -> Vec<Branch> {
    let mut branches = vec![branch];
    for &(position, side) in sides {
        let (index, TimerChange::Set(deadline, order)) = outcome.timers[position] else {
            unreachable!("only a timer that is set has a side");
        };

        let mut extended = Vec::new();
        for mut branch in branches {
            let site = Site::Timer(branch.process, index);
            let Some(start) = add_start(time, &mut branch, site, (side, order.readings), due)
            else {
                continue;
            };
            let deadline = match deadline {
                Deadline::After(ticks) => after(start, ticks),
                Deadline::At(slot) => branch.value(slot),
            };
            extended.extend(split_by_expiry(
                time,
                branch,
                MovedTimer { position, side, start, deadline },
            ));
        }
        branches = extended;
    }
    branches
}

/// Adds the variable at which a timer starts, which follows so many readings of the clock. Returns
/// `None` if no time is left.
fn add_start(
    time: &Time,
    branch: &mut Branch,
    site: Site,
    (side, readings): (Side, usize),
    due: Option<Due>,
) -> Option<Variable> {
    let end = branch.value(END_SLOT).variable;
    let start = match side {
        Side::Past(_) => branch.zone.add_past(time, site),
        Side::Future | Side::Either => branch.zone.add_unknown(time, site),
    };

    // It keeps its place among the readings and the other timers.
    let last_reading = readings.checked_sub(1).map(|index| branch.readings[index]);
    let mut is_possible = branch.place_within_step(time, start, last_reading);
    let mut order = Vec::new();
    for earlier in &branch.moved_timers {
        order.push((earlier.start, start));
    }
    match side {
        Side::Past(next) => order.extend(branch.readings.get(next).map(|next| (start, *next))),
        Side::Future => order.push((end, start)),
        Side::Either => {}
    }
    for (earlier, later) in order {
        is_possible &= branch.zone.precedes(time, Stamp::at(earlier), Stamp::at(later), false);
    }

    // A pause after the messages is a part of the one pause that the step may have.
    if let (Side::Future | Side::Either, Some(pause)) = (side, time.model.pause.ticks()) {
        let moment = (branch.process, start);
        let past_timers = branch.moved_timers.iter().map(|moved| moved.start);
        for begin in past_timers.chain(branch.readings.first().copied()).chain([end]) {
            is_possible &= branch.zone.keep_age(time, moment, begin, pause);
        }
        is_possible &= due.is_none_or(|due| due.keep(time, &mut branch.zone, moment, pause));
    }
    is_possible.then_some(start)
}

/// Returns the branches in which a timer has not expired during its own step, and in which it has.
/// A deadline that has passed would keep time from passing, so it becomes the end of that step.
fn split_by_expiry(time: &Time, mut branch: Branch, timer: MovedTimer) -> Vec<Branch> {
    // Without a bound on pauses, no deadline keeps time from passing.
    let is_bounded = time.model.pause != TimeBound::Any;
    let end = branch.value(END_SLOT);
    let first_chance = match timer.side {
        Side::Past(_) => end,
        Side::Future | Side::Either if timer.deadline.variable != timer.start => {
            Stamp::at(timer.start)
        }
        Side::Future => {
            branch.moved_timers.push(timer);
            return vec![branch];
        }
        Side::Either => end,
    };

    let mut branches = Vec::new();
    let mut expired = branch.clone();
    if !is_bounded || branch.require(time, (first_chance, timer.deadline, false)) {
        branch.moved_timers.push(timer);
        branches.push(branch);
    }
    if is_bounded && expired.require(time, (timer.deadline, first_chance, true)) {
        let deadline = if first_chance == end {
            Stamp::at(expired.zone.add(expired.zone.site(timer.start)))
        } else {
            first_chance
        };
        expired.moved_timers.push(MovedTimer { deadline, ..timer });
        branches.push(expired);
    }
    branches
}

/// Returns the variable at which the process of a step is free for its next one, if that may be
/// still to come.
pub(crate) fn busy_until(time: &Time, branch: &mut Branch) -> Option<Variable> {
    let late = branch.moved_timers.iter().filter(|moved| !matches!(moved.side, Side::Past(_)));
    let starts = Vec::from_iter(late.map(|moved| moved.start));
    if starts.is_empty() {
        return None;
    }

    // It needs no upper bound, because a process that is busy for longer has only fewer runs.
    let idle = branch.zone.add_unknown(time, Site::Idle(branch.process));
    for earlier in starts.into_iter().chain([NOW]) {
        let is_possible = branch.zone.within(time, (idle, earlier), 0, false);
        debug_assert!(is_possible, "the variable has no upper bound");
    }
    Some(idle)
}
