//! Simulated timers, with clock drift.

use quorate_kernel::{Process, Protocol, TimerCommand};

use super::calendar_queue::CalendarQueue;
use crate::plan::RunPlan;
use crate::simulation::{QueuedEvent, SimulatedProcess, Simulation};

/// One setting of a timer, as (generation in the run, index among its process's settings, time
/// set).
pub(crate) type TimerSetting = (u64, u32, u64);

impl<P: Protocol> Simulation<'_, P> {
    /// Returns true if the process is paused, so that its events are held.
    pub(crate) fn is_paused(&self, who: Process) -> bool {
        self.nodes[who.index()].paused_until > self.now
    }

    /// Sets or cancels a timer of a process.
    pub(crate) fn apply_timer_command(&mut self, who: Process, command: TimerCommand<P::Timer>) {
        let node = &mut self.nodes[who.index()];
        let before = node.timers_set_count;
        let clock = (who, self.now, &mut self.timers_set_count);
        set_timer(&mut self.queue, node, clock, self.plan, command);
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
        let ticks = planned.copied().unwrap_or_else(|| real_ticks(ticks, node.drift_ppm));
        let due = now.saturating_add(ticks);
        node.timers.push((timer.clone(), due, *generation));
        queue.push(due, QueuedEvent::Timer { who, timer, generation: *generation });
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
