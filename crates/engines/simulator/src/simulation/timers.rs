//! Simulated timers, with clock drift.

use quorate_kernel::{Action, Fairness, Process, Protocol, TimerCommand, Timing};

use super::calendar_queue::CalendarQueue;
use crate::plan::RunPlan;
use crate::plan::link_model::{RandomPurpose, below, draw};
use crate::simulation::{NEVER, QueuedEvent, SimulatedProcess, Simulation};

/// By how many ticks a scripted run may miss a duration. Simultaneous events get distinct times.
const TOLERANCE_TICKS: u64 = 500;

/// One setting of a timer, as (generation in the run, index among its process's settings, time
/// set).
pub(crate) type TimerSetting = (u64, u32, u64);

impl<P: Protocol> Simulation<'_, P> {
    /// Returns true if the process is paused, so that its events are held.
    pub(crate) fn is_paused(&self, who: Process) -> bool {
        self.nodes[who.index()].paused_until > self.now
    }

    /// Returns the time from which the network is timely, if there is one.
    fn timely_since(&self) -> Option<u64> {
        match self.plan.model.timing {
            Timing::Synchronous => Some(0),
            Timing::Partial => Some(self.plan.gst).filter(|gst| *gst > 0),
            Timing::Asynchronous => None,
        }
    }

    /// Returns true if what began at `since` has lasted more than `ticks` of a timely network.
    pub(super) fn is_overdue(&self, since: u64, ticks: u64) -> bool {
        let lasted = self.timely_since().map_or(0, |it| self.now.saturating_sub(it.max(since)));
        lasted > ticks.saturating_add(TOLERANCE_TICKS)
    }

    /// Notes if a running timer should have fired by now.
    pub(super) fn check_overdue(&mut self) {
        let nodes = if self.durations.is_empty() { &[][..] } else { &self.nodes };
        let mut running =
            nodes.iter().flat_map(|it| &it.timers).filter_map(|it| self.durations.get(&it.2));
        self.outcome.is_untimely |= running.any(|&(since, ticks)| self.is_overdue(since, ticks));
    }

    /// Notes if the timer that fires now does not keep to its duration.
    pub(super) fn check_duration(&mut self, who: Process, generation: u64) {
        let Some((since, ticks)) = self.durations.remove(&generation) else { return };
        let is_early = self.timely_since().is_some_and(|it| it <= since)
            && self.now - since + TOLERANCE_TICKS < ticks;
        self.outcome.is_untimely |= is_early || self.is_overdue(since, ticks);
        let mut others =
            self.nodes[who.index()].timers.iter().filter_map(|it| self.durations.get(&it.2));
        self.outcome.misorders_timers |= others.any(|other| other.0 <= since && other.1 < ticks);
    }

    /// Sets or cancels a timer of a process.
    pub(crate) fn apply_timer_command(&mut self, who: Process, command: TimerCommand<P::Timer>) {
        if let (Some(_), TimerCommand::Set(timer, ticks)) = (&self.recorder, &command)
            && P::as_action(timer).is_none()
            && !self.traitors.contains(self.identity(who))
            && !self.plan.timers.is_empty()
        {
            self.durations.insert(self.timers_set_count + 1, (self.now, *ticks));
        }
        let node = &mut self.nodes[who.index()];
        let before = node.timers_set_count;
        let clock = (who, self.now, &mut self.timers_set_count);
        if let (Some(recorder), TimerCommand::Cancel(timer)) = (&mut self.recorder, &command) {
            recorder.draw_timer(timer, None);
        }
        set_timer(&mut self.queue, node, clock, self.plan, command);
        if let Some(recorder) = self.recorder.as_mut().filter(|_| node.timers_set_count > before)
            && let Some((timer, due, _)) = node.timers.last()
        {
            recorder.draw_timer(timer, Some((before, *due)));
        }
        if let Some(all) = self.timers_set.as_mut().filter(|_| node.timers_set_count > before) {
            all.push((self.timers_set_count, before, self.now));
        }
    }
}

fn set_timer<P: Protocol>(
    queue: &mut CalendarQueue<QueuedEvent<P>>,
    node: &mut SimulatedProcess<P>,
    (who, now, generation): (Process, u64, &mut u64),
    plan: &RunPlan,
    command: TimerCommand<P::Timer>,
) {
    let (TimerCommand::Set(timer, _) | TimerCommand::Cancel(timer)) = &command;
    if let Some(index) = node.timers.iter().position(|(running, ..)| running == timer) {
        node.timers.swap_remove(index);
    }
    if let TimerCommand::Set(timer, ticks) = command {
        *generation += 1;
        let planned = match plan.timers.is_empty() {
            true => None,
            false => plan.timers.get(&(who, node.timers_set_count)),
        };
        node.timers_set_count += 1;
        let ticks = planned.copied().unwrap_or_else(|| match P::as_action(&timer) {
            Some(action) => action_ticks(plan, (who, node.timers_set_count), action.is_fair()),
            None => match &node.clock {
                Some(clock) => {
                    let deadline = clock.reading(now).saturating_add_unsigned(ticks);
                    clock.time_of(now, deadline).saturating_sub(now)
                }
                None => real_ticks(ticks, node.drift_ppm),
            },
        });
        if P::as_action(&timer).is_some_and(|action| action.fairness == Fairness::Strong) {
            node.strong_actions.entry(timer.clone()).or_default();
        }
        let due = now.saturating_add(ticks);
        node.timers.push((timer.clone(), due, *generation));
        // A run is complete without the actions that need not be taken.
        if ticks < NEVER || P::as_action(&timer).is_none_or(Action::is_fair) {
            queue.push(due, QueuedEvent::Timer { who, timer, generation: *generation });
        }
    }
}

/// Draws the time until an enabled action is taken. One that is not fair sometimes never is.
#[cold]
fn action_ticks(plan: &RunPlan, (who, number): (Process, u32), is_fair: bool) -> u64 {
    let drawn = draw(plan.seed, RandomPurpose::Action, u64::from(number) << 16 | u64::from(who.0));
    match drawn % 16 {
        0 if !is_fair => NEVER,
        scale => 1 + below(drawn, plan.model.delay_ticks << (scale % 4)) / 2,
    }
}

/// Converts a duration on a clock that runs fast by `drift_ppm` parts per million to simulated
/// time.
fn real_ticks(ticks: u64, drift_ppm: i32) -> u64 {
    if drift_ppm == 0 {
        return ticks;
    }
    let speed = (1_000_000 + i128::from(drift_ppm)).max(1);
    (i128::from(ticks) * 1_000_000 / speed).min(i128::from(u64::MAX)) as u64
}
