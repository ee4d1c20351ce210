//! Puts into words the late boots, the pauses and the wrong clocks that one run uses.
//!
//! The model only bounds them, so they are computed from the clocks in the trace.

use quorate_kernel::ClockModel;
use quorate_simulator::Clock;
use quorate_trace::{EventKind, Trace};

use crate::phrase::count;

/// The most pauses, and the most drifts, that are named one by one.
const NAMED_MAX: usize = 3;

/// A true time and a reading are each rounded to ticks, so a gain of this size shows nothing.
const ROUNDING_TICKS: i128 = 1;

const MILLION: i128 = 1_000_000;

/// A true time, and by how much a clock is ahead of it then. Both are in ticks.
#[derive(Clone, Copy)]
struct Offset {
    at: i128,
    ahead: i128,
}

/// A stretch of time in which a clock is too fast or too slow.
struct Drift {
    process: u16,
    direction: &'static str,
    /// The mean over the stretch, in parts per million.
    ppm: i128,
    ticks: i128,
}

/// Returns a phrase for each late boot, jump, pause, drift and skew of a run with these `clocks`.
pub(super) fn phrases(trace: &Trace, clocks: ClockModel) -> Vec<String> {
    let offsets = Vec::from_iter((0..trace.header.n).map(|who| offsets(trace, who)));

    let mut phrases = boots_and_jumps(trace);
    phrases.extend(pauses(trace));
    phrases.extend(drifts(trace, &offsets, clocks.drift_ppm.into()));
    // Without a stated skew nobody compares two clocks, so their distance causes nothing.
    phrases.extend(clocks.skew.and_then(|_| skew(&offsets, |who| trace.header.name(who))));
    phrases
}

/// Returns all that is known of the clock of a process during a run, in the order of time.
fn offsets(trace: &Trace, process: u16) -> Vec<Offset> {
    let events = trace.events.iter().filter(|event| event.process == process);
    let mut readings = Vec::from_iter(events.filter_map(|event| event.at.zip(event.clock)));

    // A slow clock matters because its process takes no step, so no event may show it.
    let end = trace.events.last().and_then(|event| event.at).unwrap_or(0);
    let planned =
        trace.header.time.as_ref().and_then(|time| time.plan.clocks.get(usize::from(process)));
    if let Some(clock) = planned.and_then(|points| Clock::through(points.clone())) {
        let points = clock.points().iter();
        readings.extend(points.filter(|(at, _)| *at < end && clock.set_back_at(*at) == 0));
        readings.push((end, clock.reading(end)));
    }

    // What a restart has set back is no drift.
    for event in trace.events.iter().filter(|event| event.process == process) {
        if let (EventKind::Step { ticks }, Some(since)) = (&event.kind, event.at) {
            for (_, reading) in readings.iter_mut().filter(|(at, _)| *at >= since) {
                *reading = reading.saturating_sub(*ticks);
            }
        }
    }

    readings.sort_unstable();
    let offset = |(at, reading): (u64, i64)| Offset {
        at: at.into(),
        ahead: i128::from(reading) - i128::from(at),
    };
    readings.into_iter().map(offset).collect()
}

fn boots_and_jumps(trace: &Trace) -> Vec<String> {
    let mut phrases = Vec::new();
    for event in &trace.events {
        let name = || trace.header.name(event.process);
        match event.kind {
            EventKind::Boot => {
                phrases.push(format!("{} boots {} late", name(), ms(event.at.unwrap_or(0).into())));
            }
            EventKind::Step { ticks } => {
                phrases.push(format!(
                    "the clock of {} is set back by {}",
                    name(),
                    ms(-i128::from(ticks))
                ));
            }
            _ => {}
        }
    }
    phrases
}

fn pauses(trace: &Trace) -> Vec<String> {
    let pauses = Vec::from_iter(trace.events.iter().filter_map(|event| match event.kind {
        EventKind::Pause { ticks } => Some((event.process, i128::from(ticks))),
        _ => None,
    }));

    let phrase = |&(who, ticks)| format!("{} pauses for {}", trace.header.name(who), ms(ticks));
    match pauses.iter().max_by_key(|(_, ticks)| *ticks) {
        Some(longest) if pauses.len() > NAMED_MAX => {
            let others = count(pauses.len() as u64 - 1, "other pause");
            vec![format!("{}, and there are {others}", phrase(longest))]
        }
        _ => pauses.iter().map(phrase).collect(),
    }
}

fn drifts(trace: &Trace, offsets: &[Vec<Offset>], ppm_max: i128) -> Vec<String> {
    let mut drifts = Vec::new();
    for (process, offsets) in (0..).zip(offsets) {
        for (sign, direction) in [(1, "fast"), (-1, "slow")] {
            let Some((gain, ticks)) = greatest_gain(offsets, sign) else { continue };
            // Rounding can make the rate seem to exceed its bound, which the validator has checked.
            let ppm = three_digits(gain * MILLION / ticks).min(ppm_max);
            if ppm > 0 {
                drifts.push(Drift { process, direction, ppm, ticks });
            }
        }
    }

    if drifts.len() > NAMED_MAX {
        let greatest = drifts.iter().map(|drift| drift.ppm).max().unwrap_or(0);
        return vec![format!("clocks drift by up to {}", percent(greatest))];
    }
    let phrase = |Drift { process, direction, ppm, ticks }| {
        let name = trace.header.name(process);
        format!("the clock of {name} is {} {direction} for {}", percent(ppm), ms(ticks))
    };
    drifts.into_iter().map(phrase).collect()
}

/// Returns the most that a clock gains between two of its readings, and the true time in which it
/// does so. With a `sign` of -1, it is the most that the clock loses.
fn greatest_gain(offsets: &[Offset], sign: i128) -> Option<(i128, i128)> {
    let mut lowest = *offsets.first()?;
    let mut greatest = None;
    for offset in offsets {
        let (gain, ticks) = (sign * (offset.ahead - lowest.ahead), offset.at - lowest.at);
        if gain <= 0 {
            lowest = *offset;
        } else if ticks > 0 && gain > greatest.map_or(ROUNDING_TICKS, |(gain, _)| gain) {
            greatest = Some((gain, ticks));
        }
    }
    greatest
}

/// Names the two clocks that are furthest apart at their first readings.
fn skew(offsets: &[Vec<Offset>], name: impl Fn(u16) -> String) -> Option<String> {
    let first = (0..).zip(offsets).filter_map(|(who, all)| Some((all.first()?.ahead, who)));
    let ((least, behind), (most, ahead)) = (first.clone().min()?, first.clone().max()?);
    if most - least <= ROUNDING_TICKS {
        return None;
    }

    // If one clock differs from several that agree, it would mislead to name only one of those.
    let are_all_others = |wanted: i128| {
        offsets.len() > 2 && first.clone().filter(|(ahead, _)| *ahead != wanted).count() == 1
    };
    let [ahead, behind] = [ahead, behind].map(name);
    let distance = ms(most - least);
    Some(if are_all_others(least) {
        format!("the clock of {ahead} starts {distance} ahead of the others")
    } else if are_all_others(most) {
        format!("the clock of {behind} starts {distance} behind the others")
    } else {
        format!("the clock of {ahead} starts {distance} ahead of that of {behind}")
    })
}

/// Rounds a number to three significant digits.
fn three_digits(number: i128) -> i128 {
    let unit = 10_i128.pow(number.max(1).ilog10().saturating_sub(2));
    (number + unit / 2) / unit * unit
}

fn ms(ticks: i128) -> String {
    format!("{} ms", ticks as f64 / quorate_trace::text::TICKS_PER_MS as f64)
}

fn percent(ppm: i128) -> String {
    format!("{}%", ppm as f64 / 10_000.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_that_is_fast_and_then_slow_has_both_a_gain_and_a_loss() {
        let offsets = [(0, 7), (50, 7), (150, 17), (160, 17), (360, 2), (400, 3)];
        let offsets = offsets.map(|(at, ahead)| Offset { at, ahead });

        assert_eq!(greatest_gain(&offsets, 1), Some((10, 100)));
        assert_eq!(greatest_gain(&offsets, -1), Some((15, 200)));
        assert_eq!(greatest_gain(&offsets[4..], 1), None, "one tick may be due to rounding");
    }

    #[test]
    fn a_skew_names_the_clock_that_differs() {
        let phrase = |ahead: [i128; 3]| {
            skew(&ahead.map(|ahead| vec![Offset { at: 0, ahead }]), |who| format!("p{who}"))
        };
        for (ahead, expected) in [
            ([0, 7_001, 0], "the clock of p1 starts 7.001 ms ahead of the others"),
            ([0, 0, -2_000], "the clock of p2 starts 2 ms behind the others"),
            ([3_000, 0, 1_000], "the clock of p0 starts 3 ms ahead of that of p1"),
        ] {
            assert_eq!(phrase(ahead).as_deref(), Some(expected));
        }
        assert_eq!(phrase([5_000; 3]), None);
    }

    #[test]
    fn a_rate_has_three_digits() {
        assert_eq!(
            [7, 99_996, 123_456].map(|ppm| percent(three_digits(ppm))),
            ["0.0007%", "10%", "12.3%"]
        );
    }
}
