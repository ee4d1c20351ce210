//! Writes the run of a path of the search as a schedule for the simulator, with real times.

use std::collections::BTreeMap;

use quorate_kernel::Process;
use quorate_simulator::{Clock, MessageId, RunPlan, ScheduledRequest, ScheduledStep, StepKind};

use crate::constraints::{Constraints, Point, PointDue, StepOrder, Wait, clock, time};
use crate::handlers::TimerChange;
use crate::solution::real_times;
use crate::state::{Origin, State};
use crate::successors::{Event, Successor, System};

/// What an entry of the schedule does for its step. It orders the entries of one time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    Begin,
    Pause,
    End,
    PauseBeforeTimer,
}

/// Returns the run of a path, or `None` if no real times are found. The inputs are left empty.
pub(crate) fn plan_of(
    system: &System<'_>,
    first: &State,
    path: &[Successor],
    order: StepOrder,
) -> Option<RunPlan> {
    let constraints = Constraints::of(system, first, path, order);
    let values = real_times(system.time.model, &constraints)?;
    constraints.plan(system, first, path, &values)
}

impl Constraints {
    /// Returns the start and the length of the longest time within a wait for which something is
    /// overdue at its process. In true time, that may be something from later in the path.
    fn pause_in(&self, wait: &Wait, plan: &RunPlan, values: &[i64]) -> Option<(u64, u64)> {
        let at = |point: Point| values[time(point)].unsigned_abs();
        let own_clock = &plan.clocks[wait.process.index()];

        let mut pauses = Vec::new();
        for other in self.waits.iter().filter(|other| other.process == wait.process) {
            for (due, last) in &other.dues {
                let (due_at, done_at) = match *due {
                    PointDue::After(point, ticks) => {
                        (at(point).saturating_add_signed(ticks), at(*last))
                    }
                    PointDue::OnClock(point, ticks) => {
                        let deadline = values[clock(point)].saturating_add(ticks);
                        (own_clock.time_of(at(other.until), deadline), at(other.until))
                    }
                };
                let since = due_at.max(at(wait.since));
                pauses.push((since, done_at.min(at(wait.until)).saturating_sub(since)));
            }
        }
        pauses.into_iter().max_by_key(|(_, ticks)| *ticks)
    }

    fn plan(
        &self,
        system: &System<'_>,
        first: &State,
        path: &[Successor],
        values: &[i64],
    ) -> Option<RunPlan> {
        let at = |point: Point| values[time(point)].unsigned_abs();
        let mut plan = RunPlan::fault_free(1, system.model.clone(), at(self.steps.last()?.end));
        for points in &self.clocks {
            let points = points.iter().map(|point| (at(*point), values[clock(*point)]));
            plan.clocks.push(Clock::through(points.collect())?);
        }

        // Each entry has the index of its step, which orders those of one time.
        let mut entries = Vec::new();
        let mut names = Names::default();
        for (index, (step, points)) in path.iter().zip(&self.steps).enumerate() {
            let before = index.checked_sub(1).map_or(first, |last| &path[last].state);
            let process = step.branch.process;
            for kind in names.beginnings(system, before, step) {
                if let StepKind::Request(number) = kind {
                    plan.requests.push(ScheduledRequest { number, at: at(points.begin), process });
                }
                entries.push((
                    index,
                    Part::Begin,
                    ScheduledStep { at: at(points.begin), process, kind },
                ));
            }
            names.count(index, step, &mut plan);
            if !matches!(step.event, Event::Arrival | Event::Lose(..) | Event::Crash) {
                let mut moved_timers = Vec::new();
                for &(position, since, ticks) in &points.moved_timers {
                    let deadline = values[clock(since)].saturating_add(ticks);
                    let due = plan.clocks[process.index()].time_of(at(points.end), deadline);
                    moved_timers.push((names.timers[&(index, position)], due.max(at(points.end))));
                }
                let readings = points.readings.iter().map(|point| values[clock(*point)]).collect();
                let kind =
                    StepKind::End { readings, crash: step.outcome.crash.clone(), moved_timers };
                entries.push((
                    index,
                    Part::End,
                    ScheduledStep { at: at(points.end), process, kind },
                ));
            }
        }

        for wait in &self.waits {
            let Some((since, ticks)) = self.pause_in(wait, &plan, values) else { continue };
            // Rounding may have added a tick to the longest pause that the model has.
            let ticks = system.time.model.pause.ticks().map_or(ticks, |longest| ticks.min(longest));
            if ticks > 0 {
                let kind = StepKind::Pause(ticks);
                let part = if wait.follows_messages { Part::PauseBeforeTimer } else { Part::Pause };
                entries.push((
                    wait.step,
                    part,
                    ScheduledStep { at: since, process: wait.process, kind },
                ));
            }
        }

        entries.sort_by_key(|(index, part, entry)| (entry.at, *index, *part));
        plan.schedule = entries.into_iter().map(|(.., entry)| entry).collect();
        Some(plan)
    }
}

/// The numbers by which the simulator knows the messages, the timers and the choices of a path.
#[derive(Default)]
struct Names {
    /// The number of each message and each timer, by its origin.
    messages: BTreeMap<(usize, usize), u32>,
    timers: BTreeMap<(usize, usize), u32>,
    /// How many there have been on each link, or at each process.
    sent: BTreeMap<(Process, Process), u32>,
    set: BTreeMap<Process, u32>,
    chosen: BTreeMap<Process, u32>,
}

/// Returns a count, and raises it.
fn next<K: Ord>(counts: &mut BTreeMap<K, u32>, key: K) -> u32 {
    let count = counts.entry(key).or_default();
    *count += 1;
    *count - 1
}

impl Names {
    /// Numbers what a step has made, and writes its choices into the plan.
    fn count(&mut self, index: usize, step: &Successor, plan: &mut RunPlan) {
        let who = step.branch.process;
        for (position, (to, _)) in step.outcome.sends.iter().enumerate() {
            self.messages.insert((index, position), next(&mut self.sent, (who, *to)));
        }
        for (position, (_, change)) in step.outcome.timers.iter().enumerate() {
            if !matches!(change, TimerChange::Cancel) {
                self.timers.insert((index, position), next(&mut self.set, who));
            }
        }
        for choice in &step.branch.choices {
            plan.choices.insert((who, next(&mut self.chosen, who)), *choice);
        }
    }

    /// Returns the entries with which a step begins.
    fn beginnings(&self, system: &System<'_>, before: &State, step: &Successor) -> Vec<StepKind> {
        let who = step.branch.process;
        let node = &before.nodes[who.index()];
        let key = |origin: Origin| (origin.step, origin.index);
        let message = |index: usize| {
            let message = &before.messages[index];
            MessageId { from: message.from, to: who, number: self.messages[&key(message.origin)] }
        };

        match step.event {
            // A boot that is late begins when it is taken, whereas one that pauses begins at 0.
            Event::Boot if system.has_late_boots() => vec![StepKind::Boot],
            Event::Arrival if system.has_late_boots() && !before.has_booted() => Vec::new(),
            Event::Boot | Event::Request if node.arrival.is_some() => Vec::new(),
            Event::Boot => vec![StepKind::Boot],
            Event::Arrival if !before.has_booted() => vec![StepKind::Boot],
            Event::Request | Event::Arrival => {
                let (number, _) = system.requests[before.inputs][who.index()][node.requests];
                vec![StepKind::Request(number)]
            }
            Event::Timer(index) => {
                vec![StepKind::Timer(self.timers[&key(node.timers[index].origin)])]
            }
            Event::Receive(index) => vec![StepKind::Receive(message(index))],
            Event::Lose(first, count) => {
                (first..first + count).map(message).map(StepKind::Lose).collect()
            }
            Event::Crash => vec![StepKind::Crash],
        }
    }
}
