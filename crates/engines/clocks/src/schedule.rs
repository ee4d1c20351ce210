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
    /// Returns the constraint that something is not overdue at the `last` point where it is
    /// pending.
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
    order: Order,
    point_count: usize,
    /// The points of each process, in order.
    clocks: Vec<Vec<Point>>,
    differences: Vec<Difference>,
    steps: Vec<StepPoints>,
    waits: Vec<Wait>,
}

/// Which order of the steps of a path its run keeps.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Order {
    /// Only that of each process, of each message, and of the last step. A breadth-first search
    /// puts independent steps into any order, and keeping that could take many pauses.
    Causal,
    #[default]
    Total,
}

/// Returns the run of a path, or `None` if no real times are found. The inputs are left empty.
pub(crate) fn plan_of(
    system: &System<'_>,
    first: &State,
    path: &[Successor],
    order: Order,
) -> Option<RunPlan> {
    let constraints = Constraints::of(system, first, path, order);

    // A run with less drift is a run too. Most need none, and the factors of a round drift stay
    // small, where those of one such as 123 ppm can overflow.
    let most = system.time.model.drift_ppm;
    let mut drifts = vec![0];
    for step in [1, 10, 50, 1_000] {
        if !drifts.contains(&(most - most % step)) {
            drifts.push(most - most % step);
        }
    }
    let values = drifts.into_iter().find_map(|ppm| solve(system, &constraints, ppm.into()))?;
    constraints.plan(system, first, path, &values)
}

/// Returns the unknowns of a solution in which no clock drifts by more than `drift` ppm.
fn solve(system: &System<'_>, constraints: &Constraints, drift: i128) -> Option<Vec<i64>> {
    let model = system.time.model;

    // Two bounds are not linear, and each is replaced by some that are linear and imply it. All
    // clocks stay in one band, which has a constant rate. And a late timer is late by a time on its
    // clock, which is taken to be slow unless it is fast all the time.
    let has_skew = model.skew.and_then(TimeBound::ticks).is_some();
    let band_rates = if has_skew && drift > 0 { vec![0, drift, -drift] } else { vec![0] };
    let has_late_timers = drift > 0 && model.pause.ticks().is_some_and(|pause| pause > 0);
    let varied = if has_late_timers { constraints.clocks.len().min(FAST_CLOCKS_MAX) } else { 0 };

    for fast in 0..1_u64 << varied {
        for band_rate in &band_rates {
            let mut program = Program::new(2 * constraints.point_count);
            if program.add(&constraints.inequalities(system, drift, *band_rate, fast)) {
                constraints.beautify(&mut program, drift);
                // If all clocks show true time, rounding should not part them from it.
                let is_true_time = drift == 0 && model.skew.is_none();
                let tied = is_true_time.then(|| constraints.rounded(&program, true)).flatten();
                return tied.or_else(|| constraints.rounded(&program, false));
            }
        }
    }
    None
}

impl Constraints {
    fn of(system: &System<'_>, first: &State, path: &[Successor], order: Order) -> Self {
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

        // The last step ends the run. Each clock gets a point then, up to which its timers must not
        // be overdue.
        let last = constraints.steps.last().map_or(0, |step| step.end);
        for step in &constraints.steps {
            constraints.differences.push(Difference::at_most(time(step.end), time(last), 0));
        }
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
        let mut readings =
            Vec::from_iter((0..branch.past_readings).map(|_| self.add_point(Some(who))));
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
            if self.order == Order::Total || !before.has_booted() {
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
        StepPoints { begin, readings, end }
    }

    /// Returns the inequalities that imply the model of time. Clocks stay in a band whose rate is
    /// fast by `band_ppm`. The processes with a bit in `fast` have a constantly fast clock.
    fn inequalities(
        &self,
        system: &System<'_>,
        drift: i128,
        band_ppm: i128,
        fast: u64,
    ) -> Vec<Inequality> {
        let model = system.time.model;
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

        // Only the pauses and the drift that the violation needs are left. A pause within a step
        // explains most, and a late message least, so the late messages are removed first.
        let rank = |due: &Due| match due {
            Due::After(_, 1..) => 0,
            Due::OnClock(..) => 1,
            Due::After(..) => 2,
        };
        for wanted in 0..3 {
            for wait in &self.waits {
                let dues = wait.dues.iter().filter(|(due, _)| rank(due) == wanted);
                let in_time = dues.map(|(due, last)| wait.in_time(*due, *last).with_margin(0));
                program.add(&Vec::from_iter(in_time));
            }
        }
        for points in self.clocks.iter().filter(|_| drift > 0) {
            [0, drift, -drift].into_iter().any(|ppm| program.add(&rates(points, ppm, ppm)));
        }

        for margin in MARGINS.map(|ticks| i128::from(ticks) * PARTS) {
            if program.add(&Vec::from_iter(strict.iter().map(|it| it.with_margin(margin)))) {
                break;
            }
        }

        // Steps get distinct times where they can, because a monitor may read their order off
        // those.
        for pair in self.steps[self.clocks.len() - 1..].windows(2) {
            let order = Difference::at_most(time(pair[0].end), time(pair[1].end), 0);
            let mut margins = MARGINS.into_iter().chain([1]);
            margins.any(|ticks| program.add(&[order.with_margin(i128::from(ticks) * PARTS)]));
        }
    }

    /// Returns the unknowns in whole ticks. Rounding down keeps each difference that has a margin
    /// of a tick or needs none. For the others, values are raised, which bends a rate by a few
    /// ticks.
    fn rounded(&self, program: &Program, ties_clocks: bool) -> Option<Vec<i64>> {
        let value = |unknown| i64::try_from(program.value(unknown) / PARTS).ok();
        let mut values = (0..2 * self.point_count).map(value).collect::<Option<Vec<_>>>()?;

        let mut differences = self.differences.clone();
        for point in self.clocks.iter().flatten().filter(|_| ties_clocks) {
            differences.push(Difference::at_most(clock(*point), time(*point), 0));
            differences.push(Difference::at_most(time(*point), clock(*point), 0));
        }

        for _ in 0..=values.len() {
            let mut is_stable = true;
            for difference in &differences {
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

    /// Returns the start and the length of the longest time within a wait for which something is
    /// overdue at its process. In true time, that may be something from later in the path.
    fn pause_in(&self, wait: &Wait, plan: &RunPlan, values: &[i64]) -> Option<(u64, u64)> {
        let at = |point: Point| values[time(point)].unsigned_abs();
        let own_clock = &plan.clocks[wait.process.index()];

        let mut pauses = Vec::new();
        for other in self.waits.iter().filter(|other| other.process == wait.process) {
            for (due, last) in &other.dues {
                let (due_at, done_at) = match *due {
                    Due::After(point, ticks) => (at(point).saturating_add_signed(ticks), at(*last)),
                    Due::OnClock(point, ticks) => {
                        let deadline = values[clock(point)].saturating_add(ticks);
                        (own_clock.time_of(deadline), at(other.until))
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
            let Some((since, ticks)) = self.pause_in(wait, &plan, values) else { continue };
            // Rounding may have added a tick to the longest pause that the model has.
            let ticks = system.time.model.pause.ticks().map_or(ticks, |longest| ticks.min(longest));
            if ticks > 0 {
                let kind = StepKind::Pause(ticks);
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
