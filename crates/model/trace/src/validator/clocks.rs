//! Checks the clocks, the pauses and the delays of a run against the model of time.

use alloc::format;
use alloc::string::String;

use quorate_kernel::{ClockModel, TimeBound, Timing};

use super::require;
use crate::{Event, EventKind, Trace};

/// By how many ticks a run may miss a bound of the model of time. The times of a run are real
/// numbers, and a trace has them rounded to ticks.
pub const ROUNDING_TICKS: u64 = 8;

/// What is known of the clock of one process from its events so far.
#[derive(Clone, Copy)]
struct Clock {
    at: i128,
    reading: i128,
    /// How far the clock has got ahead of the fastest rate, and behind the slowest, since any
    /// earlier event. Both are in millionths of a tick.
    ahead: i128,
    behind: i128,
}

pub(super) fn validate(trace: &Trace, model: ClockModel, delay_ticks: u64) -> Result<(), String> {
    let mut clocks = alloc::vec![None; trace.header.n.into()];
    let mut boot_times = alloc::vec![0; trace.header.n.into()];
    for event in &trace.events {
        let boot_time = &mut boot_times[usize::from(event.process)];
        if event.kind == EventKind::Boot {
            *boot_time = event.at.unwrap_or(0);
        }
        check_clock(event, model, &mut clocks)
            .and_then(|()| check_lateness(trace, event, model, delay_ticks, *boot_time))
            .map_err(|why| format!("event {} at p{}: {why}", event.i, event.process))?;
    }
    Ok(())
}

fn check_clock(
    event: &Event,
    model: ClockModel,
    clocks: &mut [Option<Clock>],
) -> Result<(), String> {
    let (Some(at), Some(reading)) = (event.at, event.clock) else {
        return Err("it has no reading of its clock".into());
    };
    let mut clock = Clock { at: at.into(), reading: reading.into(), ahead: 0, behind: 0 };
    let drift = i128::from(model.drift_ppm);
    let rounding = i128::from(ROUNDING_TICKS) * 1_000_000;

    if let Some(last) = clocks[usize::from(event.process)] {
        let passed = clock.at - last.at;
        let gain = (clock.reading - last.reading - passed) * 1_000_000;
        clock.ahead = (last.ahead + gain - drift * passed).max(0);
        clock.behind = (last.behind - gain - drift * passed).max(0);

        // What a restart sets back does not count as drift.
        if matches!(event.kind, EventKind::Restart { .. }) && model.jump > TimeBound::ZERO {
            let jump = model.jump.ticks().map_or(i128::MAX, |jump| i128::from(jump) * 1_000_000);
            clock.behind = (clock.behind - jump).max(0);
        } else {
            require(clock.reading >= last.reading, "its clock runs backwards")?;
        }
        require(clock.ahead.max(clock.behind) <= rounding, "its clock drifts more than it may")?;
    }

    // Since its last event, another clock may have drifted towards this one.
    if let Some(TimeBound::Ticks(skew)) = model.skew {
        for other in clocks.iter().flatten() {
            let passed = clock.at - other.at;
            let apart = (clock.reading - other.reading - passed).abs() * 1_000_000;
            let allowed = i128::from(skew) * 1_000_000 + drift * passed + rounding;
            require(apart <= allowed, "its clock is further from another than the skew allows")?;
        }
    }
    clocks[usize::from(event.process)] = Some(clock);
    Ok(())
}

fn check_lateness(
    trace: &Trace,
    event: &Event,
    model: ClockModel,
    delay_ticks: u64,
    boot_time: u64,
) -> Result<(), String> {
    let Some(pause) = model.pause.ticks() else { return Ok(()) };
    let longest = pause.saturating_add(ROUNDING_TICKS);
    let since = |earlier: &Event| event.at.unwrap_or(0).saturating_sub(earlier.at.unwrap_or(0));

    match event.kind {
        EventKind::Pause { ticks } => require(ticks <= longest, "it pauses longer than it may"),
        EventKind::Boot => {
            let latest = model.boots.ticks().map_or(u64::MAX, |due| due.saturating_add(longest));
            require(boot_time <= latest, "it boots later than it may")
        }
        EventKind::Receive { sent, .. } | EventKind::Duplicate { sent, .. }
            if trace.header.model.timing == Timing::Synchronous =>
        {
            let mut delay = trace.events.get(sent as usize).map_or(0, since);
            // A message waits for the end of a late boot, in which its receiver may pause too.
            if model.boots > TimeBound::ZERO {
                let booted = boot_time.saturating_add(pause);
                delay = delay.min(event.at.unwrap_or(0).saturating_sub(booted));
            }
            require(delay <= delay_ticks.saturating_add(longest), "its message is overdue")
        }
        _ => Ok(()),
    }
}
