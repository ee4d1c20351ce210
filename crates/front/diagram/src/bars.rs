//! Finds the stretches of time that a diagram draws as bars on a lifeline: pauses and leases.
//!
//! A trace has no word for a lease. A process keeps one in an attribute that is true while it is
//! the holder, or in an attribute with the instant at which the lease ends. So each attribute of
//! either kind gets a bar, which claims only what that attribute shows. A library has no
//! attributes, but it says which keys it holds.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::cmp::Reverse;

use quorate_trace::text::TICKS_PER_MS;
use quorate_trace::{Event, EventKind, Trace};

/// The most attributes of each kind that get bars.
const ATTRIBUTES_MAX: usize = 2;

/// The problem of a library.
const LIBRARY_PROBLEM: &str = "facts";

/// What is the case for as long as a bar lasts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum BarKind {
    /// The process stands still.
    Pause,
    /// An attribute is true, or a library holds a key. The attribute is then `holds KEY`.
    Flag,
    /// An attribute has an instant that the clock of the process has not reached.
    Deadline,
}

/// A stretch of time at one process.
#[derive(Clone, Debug)]
pub(crate) struct Bar<'a> {
    pub(crate) process: u16,
    pub(crate) kind: BarKind,
    /// The name of the attribute and its value. A pause has neither.
    pub(crate) attribute: &'a str,
    pub(crate) value: &'a str,
    /// The position of the event with which the bar begins.
    pub(crate) start: usize,
    /// The position of the first event after which the bar is over, and the true time at which it
    /// ends. It is `None` if the bar lasts until the run ends.
    pub(crate) end: Option<(usize, u64)>,
}

impl Bar<'_> {
    /// Returns the attribute with its value, such as `until = @110ms`.
    pub(crate) fn assignment(&self) -> String {
        format!("{} = {}", self.attribute, self.value)
    }

    /// Ends the bar, unless it has ended earlier.
    fn end_by(&mut self, end: (usize, u64)) {
        self.end = Some(self.end.map_or(end, |known| known.min(end)));
    }
}

/// The bars of a run. A run without clocks has none.
#[derive(Default)]
pub(crate) struct Bars<'a> {
    /// The bars, in the order in which they begin.
    pub(crate) all: Vec<Bar<'a>>,
    /// The attributes that have bars: the flags and then the deadlines, the most telling first.
    pub(crate) attributes: Vec<(BarKind, &'a str)>,
    /// For the position of a state, the flags that change in it and the deadlines that it sets.
    pub(crate) changes: BTreeMap<usize, Vec<(BarKind, &'a str, &'a str)>>,
}

impl<'a> Bars<'a> {
    /// Finds the bars of a run. `when` has the time of each event, and does not decrease.
    pub(crate) fn of(trace: &'a Trace, when: &[u64]) -> Self {
        let mut by_process: BTreeMap<u16, Vec<(usize, &Event)>> = BTreeMap::new();
        for (position, event) in trace.events.iter().enumerate() {
            if event.process < trace.header.n && event.copy == 0 {
                by_process.entry(event.process).or_default().push((position, event));
            }
        }

        let mut bars = Self::default();
        for (process, events) in by_process {
            bars.add_pauses(&events, when);
            let points = clock_points(trace, process, &events);
            if trace.header.problem == LIBRARY_PROBLEM {
                bars.add_holds(&events, when, &points);
            } else {
                bars.add_attributes(&events, when, &points);
            }
        }
        bars.keep_most_telling();
        bars.all.sort_by_key(|bar| bar.start);
        bars
    }

    /// Returns the most telling flag. A lifeline of a terminal has room for only one.
    pub(crate) fn flag(&self) -> Option<&'a str> {
        let first = self.attributes.first().filter(|(kind, _)| *kind == BarKind::Flag);
        first.map(|(_, attribute)| *attribute)
    }

    /// Returns the bars that last beyond the event at a position, without the further flags.
    pub(crate) fn after(&self, position: usize) -> impl Iterator<Item = &Bar<'a>> {
        let begun = self.all.iter().take_while(move |bar| bar.start <= position);
        let open = begun.filter(move |bar| bar.end.is_none_or(|(end, _)| position < end));
        open.filter(|bar| bar.kind != BarKind::Flag || self.flag() == Some(bar.attribute))
    }

    pub(crate) fn has_pause(&self) -> bool {
        self.all.iter().any(|bar| bar.kind == BarKind::Pause)
    }

    fn add_pauses(&mut self, events: &[(usize, &'a Event)], when: &[u64]) {
        for (index, &(start, event)) in events.iter().enumerate() {
            let EventKind::Pause { ticks } = event.kind else { continue };
            let until = when[start].saturating_add(ticks);
            let later = when.partition_point(|time| *time <= until);

            let (process, end) = (event.process, (later < when.len()).then_some((later, until)));
            let mut bar =
                Bar { process, kind: BarKind::Pause, attribute: "", value: "", start, end };
            if let Some((next, _)) = events[index..].iter().find(|(_, event)| is_activity(event)) {
                bar.end_by((*next, when[*next].min(until)));
            }
            self.all.push(bar);
        }
    }

    /// Adds the bars for the attributes of one process, whose clock goes through these `points`.
    fn add_attributes(&mut self, events: &[(usize, &'a Event)], when: &[u64], points: &[Point]) {
        // The value of each attribute, and the index of its bar if it has one.
        let mut known: BTreeMap<&str, (&str, Option<usize>)> = BTreeMap::new();
        for &(position, event) in events {
            let fields = match &event.kind {
                EventKind::State { fields, .. } => &fields[..],
                EventKind::Crash { .. } => &[],
                _ => continue,
            };

            let mut before = core::mem::take(&mut known);
            for (attribute, value) in fields {
                let old = before.get(attribute.as_str()).copied();
                if let Some(unchanged) = old.filter(|(old, _)| old == value) {
                    before.remove(attribute.as_str());
                    known.insert(attribute, unchanged);
                    continue;
                }

                let bar = attribute_bar((position, event), (attribute, value), when, points);
                let kind = match &bar {
                    Some(bar) => Some(bar.kind),
                    // That a deadline has passed when it is stored may be the very bug.
                    None if instants(value).next().is_some() => Some(BarKind::Deadline),
                    None => old.filter(|(old, _)| is_true(old)).map(|_| BarKind::Flag),
                };
                if let Some(kind) = kind {
                    self.changes.entry(position).or_default().push((kind, attribute, value));
                }
                known.insert(attribute, (value, bar.as_ref().map(|_| self.all.len())));
                self.all.extend(bar);
            }

            // The attributes that are left have changed, or are gone.
            for index in before.into_values().filter_map(|(_, index)| index) {
                self.all[index].end_by((position, when[position]));
            }
        }
    }

    /// Adds the bars for the outputs `holds KEY`, `holds KEY until 90.5 ms` and `no longer holds
    /// KEY` of one node of a library.
    fn add_holds(&mut self, events: &[(usize, &'a Event)], when: &[u64], points: &[Point]) {
        // The index of the last bar of each key.
        let mut held: BTreeMap<&str, usize> = BTreeMap::new();
        for &(start, event) in events {
            let now = (start, when[start]);
            if let EventKind::Crash { .. } = event.kind {
                core::mem::take(&mut held).values().for_each(|index| self.all[*index].end_by(now));
            }
            let EventKind::Output { value: output } = &event.kind else { continue };

            let release = output.strip_prefix("no longer ");
            let hold = release.unwrap_or(output);
            if !hold.starts_with("holds ") {
                continue;
            }
            let timed = hold.rsplit_once(" until ").and_then(|(attribute, until)| {
                Some((attribute, ticks_of(until.strip_suffix(" ms")?)?))
            });
            let attribute = timed.map_or(hold, |(attribute, _)| attribute);

            if let Some(index) = held.remove(attribute) {
                self.all[index].end_by(now);
            }
            if release.is_none() {
                let end = timed.and_then(|(_, deadline)| expiry(start, deadline, when, points));
                let (process, kind) = (event.process, BarKind::Flag);
                held.insert(attribute, self.all.len());
                self.all.push(Bar { process, kind, attribute, value: "true", start, end });
            }
        }
    }

    /// Keeps a few attributes of each kind. A counterexample ends with its violation, so those come
    /// first that have a bar at the most processes then, and of them those that began last.
    fn keep_most_telling(&mut self) {
        let mut scores: BTreeMap<(BarKind, &str), (usize, usize)> = BTreeMap::new();
        for bar in self.all.iter().filter(|bar| bar.kind != BarKind::Pause) {
            let (open, last) = scores.entry((bar.kind, bar.attribute)).or_default();
            *open += usize::from(bar.end.is_none());
            *last = bar.start.max(*last);
        }

        for kind in [BarKind::Flag, BarKind::Deadline] {
            let mut ranked = Vec::from_iter(scores.iter().filter(|(key, _)| key.0 == kind));
            ranked.sort_by_key(|(_, score)| Reverse(**score));
            self.attributes.extend(ranked.into_iter().take(ATTRIBUTES_MAX).map(|(key, _)| *key));
        }

        let kept = BTreeSet::from_iter(self.attributes.iter().copied());
        self.all
            .retain(|bar| bar.kind == BarKind::Pause || kept.contains(&(bar.kind, bar.attribute)));
        for changes in self.changes.values_mut() {
            changes.retain(|(kind, attribute, _)| kept.contains(&(*kind, *attribute)));
        }
    }
}

/// Returns true if an event shows that its process runs, or that it has crashed.
pub(crate) fn is_activity(event: &Event) -> bool {
    use EventKind::{Cut, Heal, Lost, Pause};
    !matches!(event.kind, Pause { .. } | Lost { .. } | Cut { .. } | Heal { .. })
}

/// Returns the bar that begins if a state gives an attribute this value.
fn attribute_bar<'a>(
    (start, event): (usize, &Event),
    (attribute, value): (&'a str, &'a str),
    when: &[u64],
    points: &[Point],
) -> Option<Bar<'a>> {
    let process = event.process;
    if is_true(value) {
        return Some(Bar { process, kind: BarKind::Flag, attribute, value, start, end: None });
    }

    let now = event.clock?;
    let deadline = instants(value).max().filter(|instant| *instant > now)?;
    let end = expiry(start, deadline, when, points);
    Some(Bar { process, kind: BarKind::Deadline, attribute, value, start, end })
}

/// Returns the end of a bar that lasts from the event at `start` until a clock shows `deadline`.
fn expiry(start: usize, deadline: i64, when: &[u64], points: &[Point]) -> Option<(usize, u64)> {
    // A restart may set the clock back, and the bar belongs to the stretch in which it begins.
    let mut stretches = points.chunk_by(|a, b| a.1 <= b.1);
    let stretch = stretches.rfind(|stretch| stretch[0].0 <= when[start])?;
    let time = time_of(stretch, deadline)?.max(when[start]);
    let position = when.partition_point(|other| *other < time);
    (position < when.len()).then_some((position, time))
}

/// Returns true for the truth value of Rust and that of Python.
fn is_true(value: &str) -> bool {
    matches!(value, "true" | "True")
}

/// Returns the instants in a value, in ticks. A saved trace has values only as text, in which an
/// instant is written as `@90.5ms`.
fn instants(value: &str) -> impl Iterator<Item = i64> {
    value.split('@').skip(1).filter_map(|rest| ticks_of(rest.split_once("ms")?.0))
}

/// Reads a number of milliseconds, such as `90.5`.
fn ticks_of(number: &str) -> Option<i64> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let places = TICKS_PER_MS.ilog10() as usize;
    if whole.is_empty() || fraction.len() > places {
        return None;
    }
    format!("{whole}{fraction:0<places$}").parse().ok()
}

/// A true time, and what a clock shows then.
type Point = (u64, i64);

/// Returns the points between which the clock of a process is linear. The plan of a run also has
/// those after the last event of the process.
fn clock_points(trace: &Trace, process: u16, events: &[(usize, &Event)]) -> Vec<Point> {
    let mut points =
        Vec::from_iter(events.iter().filter_map(|(_, event)| event.at.zip(event.clock)));
    let plan = trace.header.time.as_ref().map(|time| &time.plan);
    points
        .extend(plan.and_then(|plan| plan.clocks.get(usize::from(process))).into_iter().flatten());
    points.sort_unstable_by_key(|&(at, shown)| (at, core::cmp::Reverse(shown)));
    points
}

/// Returns the first true time at which a clock shows `reading`. After its last point, a clock has
/// the rate of true time.
fn time_of(points: &[Point], reading: i64) -> Option<u64> {
    let next = points.partition_point(|(_, shown)| *shown < reading);
    let (since, shown) = *points.get(next.checked_sub(1)?)?;
    let advance = u128::from(reading.abs_diff(shown));

    let passed = match points.get(next) {
        Some(&(until, later)) => {
            let rise = u128::from(later.abs_diff(shown)).max(1);
            (advance * u128::from(until - since)).div_ceil(rise)
        }
        None => advance,
    };
    since.checked_add(passed.try_into().ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn instants_are_found_anywhere_in_a_value() {
        let found = instants("{a: (p1, @110ms), b: @-0.5ms, c: @1.001ms}");
        assert_eq!(Vec::from_iter(found), [110_000, -500, 1_001]);
        assert_eq!(instants("long ago, me@home, @ms, @1.0001ms, 5ms").count(), 0);
    }

    #[test]
    fn a_fast_clock_reaches_a_reading_early() {
        let points = [(0, 0), (100, 110)];
        assert_eq!([55, 110, 120].map(|it| time_of(&points, it)), [50, 100, 110].map(Some));
    }
}
