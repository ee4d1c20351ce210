//! What the real times of a path of the search must satisfy.
//!
//! The unknowns are the true time of each *point* of the path, and what the clock of its process
//! shows then. A point is the end of a step, a reading of the clock or the start of a timer. Each
//! clock is linear between its points. No zone is used here, so nothing is widened.

use std::collections::{BTreeMap, BTreeSet};

use quorate_kernel::{Process, TimeBound};

use crate::decisions::Side;
use crate::state::{NOW, Stamp, State};
use crate::successors::{Event, Successor, System};
use crate::timers::Due;

/// The index of a point.
pub(crate) type Point = usize;

/// Returns the unknown for the true time of a point.
pub(crate) fn time(point: Point) -> usize {
    2 * point
}

/// Returns the unknown for what the clock shows at a point.
pub(crate) fn clock(point: Point) -> usize {
    2 * point + 1
}

/// Says that one unknown minus another is at most so many ticks, or less if it is strict.
#[derive(Clone, Copy)]
pub(crate) struct Difference {
    pub(crate) plus: usize,
    pub(crate) minus: usize,
    pub(crate) ticks: i64,
    pub(crate) is_strict: bool,
}

impl Difference {
    pub(crate) fn at_most(plus: usize, minus: usize, ticks: i64) -> Self {
        Self { plus, minus, ticks, is_strict: false }
    }

    fn below(plus: usize, minus: usize, ticks: i64) -> Self {
        Self { plus, minus, ticks, is_strict: true }
    }
}

/// Something that a process must do by some time, unless it pauses.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PointDue {
    /// By so many ticks of true time after a point.
    After(Point, i64),
    /// When its clock shows so many ticks more than the clock of a point did.
    OnClock(Point, i64),
}

impl PointDue {
    /// `points` has the point of each variable.
    fn of(due: Due, points: &[Point]) -> Self {
        match due {
            Due::OnClock(deadline) => Self::OnClock(points[deadline.variable], deadline.ticks),
            Due::AfterArrival(since, ticks) | Due::AfterSending(since, ticks) => {
                Self::After(points[since], ticks as i64)
            }
        }
    }
}

/// The points of one step.
pub(crate) struct StepPoints {
    pub(crate) begin: Point,
    pub(crate) readings: Vec<Point>,
    pub(crate) end: Point,
    /// The timers that a pause has moved, by their position in the step. Each is due when the clock
    /// shows so many ticks more than at a point.
    pub(crate) moved_timers: Vec<(usize, Point, i64)>,
    /// The start of its last timer, if that is after its end, and else its end.
    pub(crate) idle: Point,
}

/// A time in which a process takes no step, or is in one: until a point of its own.
pub(crate) struct Wait {
    pub(crate) process: Process,
    /// The step that ends the wait, or the length of the path.
    pub(crate) step: usize,
    /// Whether it lies between the messages of that step and its last timer.
    pub(crate) follows_messages: bool,
    pub(crate) since: Point,
    pub(crate) until: Point,
    /// What is due meanwhile, each with the last point at which it is still pending.
    pub(crate) dues: BTreeMap<PointDue, Point>,
}

impl Wait {
    /// Returns the constraint that something is not overdue at the `last` point where it is
    /// pending.
    pub(crate) fn in_time(&self, due: PointDue, last: Point) -> Difference {
        match due {
            PointDue::After(since, ticks) => Difference::at_most(time(last), time(since), ticks),
            // Only a step of its own process ends a timer, so it is pending until the wait ends.
            PointDue::OnClock(since, ticks) => {
                Difference::at_most(clock(self.until), clock(since), ticks)
            }
        }
    }
}

/// The constraints of a path.
#[derive(Default)]
pub(crate) struct Constraints {
    pub(crate) order: StepOrder,
    pub(crate) point_count: usize,
    /// The points of each process, in order.
    pub(crate) clocks: Vec<Vec<Point>>,
    /// The points just before which a restart may set their clock back.
    pub(crate) jumps: BTreeSet<Point>,
    /// The points of no process whose clock shows a multiple of the resolution.
    pub(crate) rounded_readings: Vec<Point>,
    pub(crate) differences: Vec<Difference>,
    pub(crate) steps: Vec<StepPoints>,
    pub(crate) waits: Vec<Wait>,
}

/// Which order of the steps of a path its run keeps.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum StepOrder {
    /// Only that of each process, of each message, and of the last step. A breadth-first search
    /// puts independent steps into any order, and keeping that could take many pauses.
    Causal,
    #[default]
    Total,
}

impl Constraints {
    pub(crate) fn of(
        system: &System<'_>,
        first: &State,
        path: &[Successor],
        order: StepOrder,
    ) -> Self {
        let mut constraints =
            Self { clocks: vec![Vec::new(); first.nodes.len()], order, ..Self::default() };
        let mut dues = vec![BTreeMap::new(); first.nodes.len()];
        // The point of each variable of the current state.
        let mut points = vec![0];

        for (index, step) in path.iter().enumerate() {
            let before = index.checked_sub(1).map_or(first, |last| &path[last].state);
            let who = step.branch.process;
            let since = constraints.clocks[who.index()].last().copied();
            let step_points = constraints.add_step(system, before, step, &mut points);
            let StepPoints { begin, end, idle, .. } = step_points;

            for (process, due) in system.dues(before) {
                dues[process.index()].insert(PointDue::of(due, &points), end);
            }
            if begin != end {
                dues[who.index()].insert(PointDue::After(begin, 0), end);
            }
            let wait = |since, until, dues| Wait {
                process: who,
                step: index,
                follows_messages: until != end,
                since,
                until,
                dues,
            };
            if !matches!(step.event, Event::Lose(..)) {
                let dues = std::mem::take(&mut dues[who.index()]);
                constraints.waits.push(wait(since.unwrap_or(end), end, dues));
            }
            if idle != end {
                let due = system.due_of_step(before, who, step.event);
                let dues = due.map(|due| PointDue::of(due, &points)).into_iter();
                let dues = dues.chain([PointDue::After(begin, 0)]).map(|due| (due, idle));
                constraints.waits.push(wait(end, idle, dues.collect()));
            }

            points = step.kept.iter().map(|old| *points.get(*old).unwrap_or(&end)).collect();
            constraints.steps.push(step_points);
        }

        // The last step ends the run. Each clock gets a point then, up to which its timers must not
        // be overdue.
        let last = constraints.steps.last().map_or(0, |step| step.end);
        for step in &constraints.steps {
            constraints.differences.push(Difference::at_most(time(step.end), time(last), 0));
        }
        for (process, dues) in (0..).map(Process).zip(dues) {
            let since = constraints.clocks[process.index()].last().copied().unwrap_or(last);
            let until = constraints.add_point(Some(process));
            constraints.tie(until, last);
            let step = path.len();
            constraints.waits.push(Wait {
                process,
                step,
                follows_messages: false,
                since,
                until,
                dues,
            });
        }
        constraints
    }

    /// Adds a point, which follows the earlier ones of its process.
    fn add_point(&mut self, who: Option<Process>) -> Point {
        let point = self.point_count;
        self.point_count += 1;
        let Some(points) = who.map(|who| &mut self.clocks[who.index()]) else { return point };

        if let Some(&last) = points.last() {
            self.differences.push(Difference::at_most(time(last), time(point), 0));
            self.differences.push(Difference::at_most(clock(last), clock(point), 0));
        }
        points.push(point);
        point
    }

    /// Requires that two points have the same true time.
    fn tie(&mut self, a: Point, b: Point) {
        self.differences.push(Difference::at_most(time(a), time(b), 0));
        self.differences.push(Difference::at_most(time(b), time(a), 0));
    }

    /// Adds the two points between which a restart sets a clock back. Returns the second.
    fn add_jump(&mut self, who: Process, most: TimeBound) -> Point {
        // The crash comes earlier, so that each true time has one reading in the trace.
        let crash = *self.clocks[who.index()].last().expect("it has booted before");
        let before = self.add_point(Some(who));
        self.differences.push(Difference::below(time(crash), time(before), 0));

        let after = self.add_point(None);
        self.clocks[who.index()].push(after);
        self.jumps.insert(after);
        self.tie(before, after);
        self.differences.push(Difference::at_most(clock(after), clock(before), 0));
        if let Some(ticks) = most.ticks() {
            self.differences.push(Difference::at_most(clock(before), clock(after), ticks as i64));
        }
        after
    }

    /// Adds the points of a step in their order. `points` gets those of the step's new variables.
    fn add_points(
        &mut self,
        system: &System<'_>,
        step: &Successor,
        points: &mut Vec<Point>,
    ) -> StepPoints {
        let (branch, who) = (&step.branch, step.branch.process);
        let starts_on = |side| {
            let timers = branch.moved_timers.iter().filter(move |timer| timer.side == side);
            timers.map(|timer| timer.start)
        };

        let mut past = Vec::new();
        for (index, reading) in branch.readings[..branch.past_readings].iter().enumerate() {
            past.extend(starts_on(Side::Past(index)).chain([*reading]));
        }
        past.extend(starts_on(Side::Past(branch.past_readings)));

        let mut placed = Vec::new();
        for variable in past {
            placed.push((variable, self.add_point(Some(who))));
        }
        let end = self.add_point((!matches!(step.event, Event::Lose(..))).then_some(who));
        let begin = placed.first().map_or(end, |(_, point)| *point);
        let mut idle = end;
        for variable in starts_on(Side::Future) {
            idle = self.add_point(Some(who));
            placed.push((variable, idle));
        }

        // All other new variables stand for the end.
        points[NOW] = end;
        let mut place = |variable: usize, point| {
            points.resize(points.len().max(variable + 1), end);
            points[variable] = point;
        };
        for (variable, point) in &placed {
            place(*variable, *point);
        }
        let point_of = |variable| {
            placed.iter().find(|(known, _)| *known == variable).map_or(end, |found| found.1)
        };
        let readings = Vec::from_iter(branch.readings.iter().copied().map(point_of));

        let resolution = system.time.model.resolution_ticks as i64;
        for (variable, moment) in branch.rounded_readings.iter().zip(&readings) {
            let rounded = self.add_point(None);
            self.differences.push(Difference::at_most(clock(rounded), clock(*moment), 0));
            self.differences.push(Difference::at_most(
                clock(*moment),
                clock(rounded),
                resolution - 1,
            ));
            self.rounded_readings.push(rounded);
            place(*variable, rounded);
        }

        let mut moved_timers = Vec::new();
        for timer in &branch.moved_timers {
            let since = points.get(timer.deadline.variable).copied().unwrap_or(end);
            moved_timers.push((timer.position, since, timer.deadline.ticks));
        }
        StepPoints { begin, readings, end, moved_timers, idle }
    }

    /// Adds the points and the guards of a step. `points` gets those of the step's new variables.
    fn add_step(
        &mut self,
        system: &System<'_>,
        before: &State,
        step: &Successor,
        points: &mut Vec<Point>,
    ) -> StepPoints {
        let (branch, who) = (&step.branch, step.branch.process);
        let jump = system.time.model.jump;
        let may_jump = step.event == Event::Boot && before.is_down(who) && jump != TimeBound::ZERO;
        let restart = may_jump.then(|| self.add_jump(who, jump));

        let step_points = self.add_points(system, step, points);
        let StepPoints { begin, end, .. } = step_points;
        let point_of = |stamp: Stamp| points.get(stamp.variable).copied().unwrap_or(end);
        if let Some(restart) = restart {
            self.tie(restart, begin);
        }

        if let Some(previous) = self.steps.last() {
            if self.order == StepOrder::Total || !before.has_booted() {
                self.differences.push(Difference::at_most(time(previous.end), time(end), 0));
            }
            if !before.has_booted() {
                self.differences.push(Difference::at_most(time(end), time(previous.end), 0));
            }
        }

        match step.event {
            Event::Timer(index) => {
                if let Some(due) = before.nodes[who.index()].timers[index].deadline {
                    let is_due =
                        Difference::at_most(clock(point_of(due)), clock(begin), -due.ticks);
                    self.differences.push(is_due);
                }
            }
            Event::Receive(index) => {
                if let Some(sent) = before.messages[index].sent {
                    let least = system.least_delay_ticks as i64;
                    let takes_time = Difference::at_most(time(points[sent]), time(begin), -least);
                    self.differences.push(Difference { is_strict: least == 0, ..takes_time });
                }
            }
            Event::Lose(index, count) => {
                for sent in before.messages[index..][..count].iter().filter_map(|lost| lost.sent) {
                    self.differences.push(Difference::at_most(time(points[sent]), time(end), 0));
                }
            }
            _ => {}
        }

        for &(a, b, is_strict) in &branch.guards {
            let (plus, minus) = (clock(point_of(a)), clock(point_of(b)));
            let ticks = b.ticks.saturating_sub(a.ticks);
            self.differences.push(Difference { plus, minus, ticks, is_strict });
        }
        step_points
    }
}
