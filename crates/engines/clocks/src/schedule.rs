//! Finds real times for a path of the search, and writes its run as a schedule for the simulator.
//!
//! The unknowns of a linear program are the true time of each *point* of the path, and what the
//! clock of its process shows then. A point is the end of a step, or a reading before that. Each
//! clock is linear between its points. No zone is used here, so nothing is widened.

use std::collections::BTreeMap;

use quorate_kernel::{Process, TimeBound};
use quorate_simulator::{Clock, MessageId, RunPlan, ScheduledRequest, ScheduledStep, StepKind};

use crate::handlers::TimerChange;
use crate::simplex::{Inequality, Program};
use crate::state::{NOW, Origin, Stamp, State};
use crate::successors::{Event, Successor, System};

/// The parts of a tick in the linear program. A strict inequality needs a margin of one part.
const PARTS: i128 = 1 << 22;

const MILLION: i128 = 1_000_000;

/// The margins that make a run easier to read, in ticks, from the most wanted on.
const MARGINS: [i64; 2] = [1_000, 100];

/// The most processes for which a constantly fast clock is tried in every combination.
const FAST_CLOCKS_MAX: usize = 4;

/// The index of a point.
type Point = usize;

/// Returns the unknown for the true time of a point.
fn time(point: Point) -> usize {
    2 * point
}

/// Returns the unknown for what the clock shows at a point.
fn clock(point: Point) -> usize {
    2 * point + 1
}

/// Says that one unknown minus another is at most so many ticks, or less if it is strict.
#[derive(Clone, Copy)]
struct Difference {
    plus: usize,
    minus: usize,
    ticks: i64,
    is_strict: bool,
}

impl Difference {
    fn at_most(plus: usize, minus: usize, ticks: i64) -> Self {
        Self { plus, minus, ticks, is_strict: false }
    }

    /// Returns the inequality that keeps a margin of so many parts.
    fn with_margin(self, parts: i128) -> Inequality {
        let at_most = i128::from(self.ticks) * PARTS - parts;
        Inequality { terms: vec![(self.plus, 1), (self.minus, -1)], at_most }
    }
}

/// Something that a process must do by some time, unless it pauses.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Due {
    /// By so many ticks of true time after a point.
    After(Point, i64),
    /// When its clock shows so many ticks more than the clock of a point did.
    OnClock(Point, i64),
}

/// The points of one step.
struct StepPoints {
    begin: Point,
    readings: Vec<Point>,
    end: Point,
}

/// A time in which a process takes no step, or is in one: until a point of its own.
struct Wait {
    process: Process,
    /// The step that ends the wait, or the length of the path.
    step: usize,
    since: Point,
    until: Point,
    /// What is due meanwhile, each with the last point at which it is still pending.
    dues: BTreeMap<Due, Point>,
}

impl Wait {
    /// Returns the constraint that something is not overdue at the `last` point where it is pending.
    fn in_time(&self, due: Due, last: Point) -> Difference {
        match due {
            Due::After(since, ticks) => Difference::at_most(time(last), time(since), ticks),
            // Only a step of its own process ends a timer, so it is pending until the wait ends.
            Due::OnClock(since, ticks) => {
                Difference::at_most(clock(self.until), clock(since), ticks)
            }
        }
    }
}

/// The constraints of a path.
#[derive(Default)]
struct Constraints {
    point_count: usize,
    /// The points of each process, in order.
    clocks: Vec<Vec<Point>>,
    differences: Vec<Difference>,
    steps: Vec<StepPoints>,
    waits: Vec<Wait>,
}

/// Returns the run of a path, or `None` if no real times are found. The inputs are left empty.
pub(crate) fn plan_of(system: &System<'_>, first: &State, path: &[Successor]) -> Option<RunPlan> {
    let constraints = Constraints::of(system, first, path);
    let model = system.time.model;
    let drift = i128::from(model.drift_ppm);

    // Two bounds are not linear, and each is replaced by some that are linear and imply it. All
    // clocks stay in one band, which has a constant rate. And a late timer is late by a time on its
    // clock, which is taken to be slow unless it is fast all the time.
    let has_skew = model.skew.and_then(TimeBound::ticks).is_some();
    let band_rates = if has_skew && drift > 0 { vec![0, drift, -drift] } else { vec![0] };
    let has_late_timers = drift > 0 && model.pause.ticks().is_some_and(|pause| pause > 0);
    let varied = if has_late_timers { first.nodes.len().min(FAST_CLOCKS_MAX) } else { 0 };

    for fast in 0..1_u64 << varied {
        for band_rate in &band_rates {
            let mut program = Program::new(2 * constraints.point_count);
            if program.add(&constraints.inequalities(system, *band_rate, fast)) {
                constraints.beautify(&mut program, drift);
                let values = constraints.rounded(&program)?;
                return constraints.plan(system, first, path, &values);
            }
        }
    }
    None
}

impl Constraints {
    fn of(system: &System<'_>, first: &State, path: &[Successor]) -> Self {
        let mut constraints =
            Self { clocks: vec![Vec::new(); first.nodes.len()], ..Self::default() };
        let mut dues = vec![BTreeMap::new(); first.nodes.len()];
        // The point of each variable of the current state.
        let mut points = vec![0];

        for (index, step) in path.iter().enumerate() {
            let before = index.checked_sub(1).map_or(first, |last| &path[last].state);
            let who = step.branch.process;
            let since = constraints.clocks[who.index()].last().copied();
            let step_points = constraints.add_step(system, before, step, &mut points);
            let StepPoints { begin, end, .. } = step_points;

            note_dues(system, before, &points, end, &mut dues);
            if begin != end {
                dues[who.index()].insert(Due::After(begin, 0), end);
            }
            if !matches!(step.event, Event::Lose(..)) {
                let dues = std::mem::take(&mut dues[who.index()]);
                let since = since.unwrap_or(end);
                constraints.waits.push(Wait { process: who, step: index, since, until: end, dues });
            }

            points = step.kept.iter().map(|old| *points.get(*old).unwrap_or(&end)).collect();
            constraints.steps.push(step_points);
        }

        // Each clock gets a last point, up to which its timers must not be overdue.
        let last = constraints.steps.last().map_or(0, |step| step.end);
        for (who, dues) in (0..).map(Process).zip(dues) {
            let since = constraints.clocks[who.index()].last().copied().unwrap_or(last);
            let until = constraints.add_point(Some(who));
            constraints.differences.push(Difference::at_most(time(until), time(last), 0));
            constraints.differences.push(Difference::at_most(time(last), time(until), 0));
            constraints.waits.push(Wait { process: who, step: path.len(), since, until, dues });
        }
        constraints
    }

    /// Adds a point, which follows the earlier ones of its process.
    fn add_point(&mut self, who: Option<Process>) -> Point {
        let point = self.point_count;
        self.point_count += 1;
        let Some(own) = who.map(|who| &mut self.clocks[who.index()]) else { return point };

        if let Some(&last) = own.last() {
            self.differences.push(Difference::at_most(time(last), time(point), 0));
            self.differences.push(Difference::at_most(clock(last), clock(point), 0));
        }
        own.push(point);
        point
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
        let may_pause = system.time.model.pause != TimeBound::ZERO && before.has_booted();
        let earlier_readings = if may_pause { branch.readings.len() } else { 0 };
        let mut readings = Vec::from_iter((0..earlier_readings).map(|_| self.add_point(Some(who))));
        let end = self.add_point((!matches!(step.event, Event::Lose(..))).then_some(who));
        readings.resize(branch.readings.len(), end);
        let begin = readings.first().copied().unwrap_or(end);

        points[NOW] = end;
        for (variable, point) in branch.readings.iter().zip(&readings) {
            points.resize(points.len().max(variable + 1), end);
            points[*variable] = *point;
        }
        let point_of = |stamp: Stamp| points.get(stamp.variable).copied().unwrap_or(end);

        if let Some(previous) = self.steps.last() {
            self.differences.push(Difference::at_most(time(previous.end), time(end), 0));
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
            _ => {}
        }

        for &(a, b, is_strict) in &branch.guards {
            let (plus, minus) = (clock(point_of(a)), clock(point_of(b)));
            let ticks = b.ticks.saturating_sub(a.ticks);
            self.differences.push(Difference { plus, minus, ticks, is_strict });
        }
        StepPoints { begin, readings, end }
    }

    /// Returns the inequalities that imply the model of time. Clocks stay in a band whose rate is
    /// fast by `band_ppm`. The processes with a bit in `fast` have a constantly fast clock.
    fn inequalities(&self, system: &System<'_>, band_ppm: i128, fast: u64) -> Vec<Inequality> {
        let model = system.time.model;
        let drift = i128::from(model.drift_ppm);
        let least_ppm =
            |who: usize| if who < FAST_CLOCKS_MAX && fast >> who & 1 == 1 { drift } else { -drift };

        let differences = self.differences.iter();
        let mut all = Vec::from_iter(differences.map(|it| it.with_margin(it.is_strict.into())));
        all.push(Inequality { terms: vec![(time(0), 1)], at_most: 0 });
        for (who, points) in self.clocks.iter().enumerate() {
            all.extend(rates(points, least_ppm(who), drift));
            match model.skew {
                // Nobody compares the clocks, so each may as well begin at 0.
                None => all.push(Inequality { terms: vec![(clock(points[0]), 1)], at_most: 0 }),
                Some(TimeBound::Any) => {}
                Some(TimeBound::Ticks(skew)) => {
                    for point in points {
                        all.push(rate_bound(None, *point, band_ppm, 1, skew.into()));
                        all.push(rate_bound(None, *point, band_ppm, -1, 0));
                    }
                }
            }
        }

        let Some(pause) = model.pause.ticks().map(i128::from) else { return all };
        for wait in &self.waits {
            let on_clock = pause * PARTS * (MILLION + least_ppm(wait.process.index())) / MILLION;
            for (due, last) in &wait.dues {
                let late = if matches!(due, Due::After(..)) { pause * PARTS } else { on_clock };
                all.push(wait.in_time(*due, *last).with_margin(-late));
            }
        }
        all
    }

    /// Adds the constraints that make a run easier to read, as far as it still has a solution.
    fn beautify(&self, program: &mut Program, drift: i128) {
        let strict = Vec::from_iter(self.differences.iter().filter(|it| it.is_strict));
        program.add(&Vec::from_iter(strict.iter().map(|it| it.with_margin(PARTS))));

        // Only the pauses and the drift that the violation needs are left.
        for wait in &self.waits {
            let dues = wait.dues.iter();
            let in_time = dues.map(|(due, last)| wait.in_time(*due, *last).with_margin(0));
            program.add(&Vec::from_iter(in_time));
        }
        for points in self.clocks.iter().filter(|_| drift > 0) {
            [0, drift, -drift].into_iter().any(|ppm| program.add(&rates(points, ppm, ppm)));
        }

        for margin in MARGINS.map(|ticks| i128::from(ticks) * PARTS) {
            if program.add(&Vec::from_iter(strict.iter().map(|it| it.with_margin(margin)))) {
                break;
            }
        }

        // Steps get distinct times where they can, because a monitor may read their order off those.
        for pair in self.steps[self.clocks.len() - 1..].windows(2) {
            let order = Difference::at_most(time(pair[0].end), time(pair[1].end), 0);
            let mut margins = MARGINS.into_iter().chain([1]);
            margins.any(|ticks| program.add(&[order.with_margin(i128::from(ticks) * PARTS)]));
        }
    }

    /// Returns the unknowns in whole ticks. Rounding down keeps each difference that has a margin of
    /// a tick or needs none. For the others, values are raised, which bends a rate by a few ticks.
    fn rounded(&self, program: &Program) -> Option<Vec<i64>> {
        let value = |unknown| i64::try_from(program.value(unknown) / PARTS).ok();
        let mut values = (0..2 * self.point_count).map(value).collect::<Option<Vec<_>>>()?;

        for _ in 0..=values.len() {
            let mut is_stable = true;
            for difference in &self.differences {
                let most = difference.ticks.saturating_sub(difference.is_strict.into());
                let least = values[difference.plus].saturating_sub(most);
                if values[difference.minus] < least {
                    values[difference.minus] = least;
                    is_stable = false;
                }
            }
            if is_stable {
                return Some(values);
            }
        }
        None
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
                entries.push((index, 0, ScheduledStep { at: at(points.begin), process, kind }));
            }
            if !matches!(step.event, Event::Arrival | Event::Lose(..) | Event::Crash) {
                let readings = points.readings.iter().map(|point| values[clock(*point)]).collect();
                let kind = StepKind::End { readings, crash: step.outcome.crash.clone() };
                entries.push((index, 2, ScheduledStep { at: at(points.end), process, kind }));
            }
            names.count(index, step, &mut plan);
        }

        for wait in &self.waits {
            let overdue = wait.dues.iter().filter_map(|(due, last)| {
                let (since, until) = match *due {
                    Due::After(point, ticks) => (at(point).saturating_add_signed(ticks), at(*last)),
                    Due::OnClock(point, ticks) => {
                        let own = &plan.clocks[wait.process.index()];
                        (own.time_of(values[clock(point)].saturating_add(ticks)), at(wait.until))
                    }
                };
                let since = since.max(at(wait.since));
                (since < until).then_some((since, until))
            });
            // What has waited longest shows the pause.
            if let Some((since, until)) = overdue.max_by_key(|(since, until)| until - since) {
                let kind = StepKind::Pause(until - since);
                entries.push((
                    wait.step,
                    1,
                    ScheduledStep { at: since, process: wait.process, kind },
                ));
            }
        }

        entries.sort_by_key(|(index, part, entry)| (entry.at, *index, *part));
        plan.schedule = entries.into_iter().map(|(.., entry)| entry).collect();
        Some(plan)
    }
}

/// Notes what is pending in a state, which a step that ends at the point `end` leaves.
fn note_dues(
    system: &System<'_>,
    state: &State,
    points: &[Point],
    end: Point,
    dues: &mut [BTreeMap<Due, Point>],
) {
    for (node, dues) in state.nodes.iter().zip(&mut *dues) {
        for deadline in node.timers.iter().filter_map(|timer| timer.deadline) {
            dues.insert(Due::OnClock(points[deadline.variable], deadline.ticks), end);
        }
        if let Some(arrival) = node.arrival {
            dues.insert(Due::After(points[arrival], 0), end);
        }
    }
    for message in state.messages.iter().filter(|_| system.has_bounded_delays()) {
        let sent = message.sent.expect("a message with a bounded delay keeps its time");
        dues[message.to.index()]
            .insert(Due::After(points[sent], system.model.delay_ticks as i64), end);
    }
}

/// Returns the inequalities that keep the rate of a clock between two drifts.
fn rates(points: &[Point], least_ppm: i128, most_ppm: i128) -> Vec<Inequality> {
    let mut all = Vec::new();
    for pair in points.windows(2) {
        all.push(rate_bound(Some(pair[0]), pair[1], most_ppm, 1, 0));
        all.push(rate_bound(Some(pair[0]), pair[1], least_ppm, -1, 0));
    }
    all
}

/// Says by how many ticks at most a clock gains, from one point to another, on one that is fast by
/// `ppm`. With the `sign` -1, it is what the clock loses. `None` is the time 0 and the reading 0.
fn rate_bound(from: Option<Point>, to: Point, ppm: i128, sign: i128, ticks: i128) -> Inequality {
    // Small factors keep the numbers of the solver small.
    let (mut unit, mut rate) = (MILLION, MILLION + ppm);
    for prime in [2, 5] {
        while unit % prime == 0 && rate % prime == 0 {
            (unit, rate) = (unit / prime, rate / prime);
        }
    }

    let mut terms = vec![(clock(to), sign * unit), (time(to), -sign * rate)];
    if let Some(from) = from {
        terms.extend([(clock(from), -sign * unit), (time(from), sign * rate)]);
    }
    Inequality { terms, at_most: ticks * PARTS * unit }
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
            Event::Boot => vec![StepKind::Boot],
            Event::Request if node.arrival.is_some() => Vec::new(),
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
