//! Writes the run of a library as lines of the line protocol, which a kit plays without Quorate
//! (decision 0083). `docs/reference/line-protocol.md` describes the file.
//!
//! A *library* is outside code behind an adapter, and a *kit* is the loop of such an adapter.

use std::fmt::Write as _;

use quorate_adapter::{Config, Exchange};
use quorate_catalogue::capabilities::Origin;
use quorate_trace::{EventKind, Fault, Outcome, Trace};

use crate::engine::NetworkRunner;
use crate::error::{Error, Result, refuse};
use crate::run::Run;

/// The rate of true time, in parts per million.
const TRUE_RATE: u128 = 1_000_000;

impl Run {
    /// Returns the events of a library's run with the adapter's answers, as a file that each kit
    /// can play in the library's own tests.
    ///
    /// # Errors
    /// If the run is not one of a library, is too long to record, or its adapter fails.
    pub fn protocol_lines(&self) -> Result<String> {
        if self.experiment.capabilities.origin != Origin::Library {
            refuse!("only the run of a library has lines of the line protocol");
        }
        let (Some(plan), Some(trace)) = (&self.plan, &self.trace) else {
            refuse!("the run is too long to be saved as lines");
        };

        let runner = NetworkRunner::new(&self.experiment)?;
        let session = &runner.instance.config.get::<Config>().session;
        let simulate = || runner.instance.as_dyn().recorded(plan, runner.recorder());
        let (_, exchanges) = session.transcribe(simulate).map_err(Error::Adapter)?;

        let Trace { header, footer, .. } = trace;
        let mut text = format!("# A run of {}, with {} nodes.\n", header.protocol, header.n);
        let mut stuck = None;
        for requirement in &footer.requirements {
            if requirement.verdict == Outcome::Violated {
                let because = requirement.because.replace(char::is_control, " ");
                let _ = writeln!(text, "# It violates {}: {because}", requirement.name);
                if requirement.class.is_some_and(|class| class.is_liveness()) {
                    stuck = Some(format!("stuck {}: {because}\n", requirement.name));
                }
            }
        }

        // Where time matters, a further timer or message cannot be left waiting for ever.
        if session.has_exact_durations() || stuck.is_some() {
            text += "exact\n";
        }
        for traitor in header.faulty.iter().filter(|faulty| faulty.kind == Fault::Traitor) {
            let _ = writeln!(text, "traitor {}", traitor.process);
        }

        let mut now = 0;
        for Exchange { process, clock, event, answer } in &exchanges {
            let _ = writeln!(text, "\n> !use {process}");
            if let Some(clock) = *clock {
                let first = readings(trace, *process).find(|reading| reading.clock >= clock);
                now = now.max(first.map_or(0, |reading| reading.at));
                text += &clocks_line(trace, now, (*process, clock));
            }
            for line in event.lines() {
                let _ = writeln!(text, "> {line}");
            }
            text += answer;
        }
        text.extend(stuck);
        Ok(text)
    }
}

/// What a clock shows at a true time. Both are in microseconds.
#[derive(Clone, Copy)]
struct Reading {
    at: u64,
    clock: u64,
}

fn readings(trace: &Trace, process: u16) -> impl Iterator<Item = Reading> {
    let events = trace.events.iter().filter(move |event| event.process == process);
    events.filter_map(|event| Some(Reading { at: event.at?, clock: event.clock?.try_into().ok()? }))
}

/// Returns the line with the clocks of all nodes at the true time `now`, at which one node reads
/// its own. From that line a kit can tell which holds have ended.
fn clocks_line(trace: &Trace, now: u64, (reader, reading): (u16, u64)) -> String {
    let mut line = String::from("clocks");
    for process in 0..trace.header.n {
        let clock = if process == reader { Some(reading) } else { clock_at(trace, process, now) };
        let _ = match clock {
            Some(clock) => write!(line, " {}.{:03}", clock / 1_000, clock % 1_000),
            None => write!(line, " Infinity"),
        };
    }
    line + "\n"
}

/// Returns what the clock of a node shows at the true time `now`, or `None` if the node is down.
/// It is rounded up, so that no hold seems to last longer than it does.
fn clock_at(trace: &Trace, process: u16, now: u64) -> Option<u64> {
    let mut is_down = false;
    for event in trace.events.iter().filter(|event| event.process == process) {
        match event.kind {
            EventKind::Crash { .. } if event.at <= Some(now) => is_down = true,
            // At the very time of its restart, the node may not have given its first answer yet.
            EventKind::Restart { .. } if event.at < Some(now) => is_down = false,
            _ => {}
        }
    }
    if is_down {
        return None;
    }

    // A clock runs evenly between two readings. After the last, it is taken to run at its fastest.
    let last = readings(trace, process).take_while(|reading| reading.at <= now).last()?;
    let (rise, length) = match readings(trace, process).find(|reading| reading.at > now) {
        Some(next) => (u128::from(next.clock - last.clock), u128::from(next.at - last.at)),
        None => {
            let drift_ppm = trace.header.time.as_ref()?.clocks?.drift_ppm;
            (TRUE_RATE + u128::from(drift_ppm), TRUE_RATE)
        }
    };
    let passed = (rise * u128::from(now - last.at)).div_ceil(length);
    Some(last.clock + passed as u64)
}
