//! Timers by clocks that may drift.

use quorate_kernel::{Process, Protocol, TimerAsk};

use super::queue::Queue;
use crate::plan::Plan;
use crate::simulation::{Due, Node, Simulation};

/// A timer that was set: its number in the run and among those of its process, and when.
pub(crate) type Setting = (u64, u32, u64);

impl<P: Protocol> Simulation<'_, P> {
    /// True if a process is paused: what comes to it waits.
    pub(crate) fn waits(&self, who: Process) -> bool {
        self.nodes[who.index()].paused_until > self.now
    }

    /// Sets or cancels a timer of a process.
    pub(crate) fn ask_timer(&mut self, who: Process, ask: TimerAsk<P::Timer>) {
        let node = &mut self.nodes[who.index()];
        let before = node.settings;
        let clock = (who, self.now, &mut self.settings);
        set_timer(&mut self.queue, node, clock, self.plan, ask);
        if let Some(all) = self.timers_set.as_mut().filter(|_| node.settings > before) {
            all.push((self.settings, before, self.now));
        }
    }
}

fn set_timer<P: Protocol>(
    queue: &mut Queue<Due<P>>,
    node: &mut Node<P>,
    (who, now, settings): (Process, u64, &mut u64),
    plan: &Plan,
    ask: TimerAsk<P::Timer>,
) {
    let (TimerAsk::Set(timer, _) | TimerAsk::Cancel(timer)) = &ask;
    if let Some(place) = node.timers.iter().position(|(running, ..)| running == timer) {
        node.timers.swap_remove(place);
    }
    if let TimerAsk::Set(timer, ticks) = ask {
        *settings += 1;
        let planned = match plan.timers.is_empty() {
            true => None,
            false => plan.timers.get(&(who, node.settings)),
        };
        node.settings += 1;
        let ticks = planned.copied().unwrap_or_else(|| real_ticks(ticks, node.drift_ppm));
        let due = now.saturating_add(ticks);
        node.timers.push((timer.clone(), due, *settings));
        queue.push(due, Due::Timer { who, timer, setting: *settings });
    }
}

/// How long so many ticks of a clock take that runs fast by so many parts in a million.
fn real_ticks(ticks: u64, drift_ppm: i32) -> u64 {
    if drift_ppm == 0 {
        return ticks;
    }
    let speed = (1_000_000 + i128::from(drift_ppm)).max(1);
    (i128::from(ticks) * 1_000_000 / speed).min(i128::from(u64::MAX)) as u64
}
