//! Lets a library follow the events of a trace, whose messages it may number otherwise.
//!
//! A *library* is outside code behind an adapter. The steps of a saved run are therefore described
//! by name, such as "p1 receives this text from p0", and the fuzzer takes those that are possible.
//! The result is a new run, which is judged anew, so a step that is skipped cannot falsify a
//! verdict.
//!
//! The faults of a run end at *GST*. After that, *probes* (calls of clients) test whether the group
//! still makes progress.
//!
//! Terms:
//!
//! - A run's *plan* (`RunPlan`) determines it for the simulator: its seed, requests, faults and
//!   delays.

use quorate_adapter::Config;
use quorate_fuzzer::{Followed, NamedEvent};
use quorate_kernel::Process;
use quorate_simulator::RunPlan;
use quorate_trace::{Event, EventKind, Outcome, Trace};

use crate::engine::NetworkRunner;

impl NetworkRunner<'_> {
    /// Makes a run of a library with the events of a trace, as far as they can happen. Also
    /// returns the number of those events. If the trace violates liveness, only the events before
    /// the end of its faults are followed, and the group then gets its time to recover.
    pub(crate) fn follow(&self, trace: &Trace, minimises: bool) -> (Followed, usize) {
        let config = self.instance.config.get::<Config>();
        let is_stuck = trace.footer.requirements.iter().any(|requirement| {
            requirement.verdict == Outcome::Violated
                && requirement.class.is_some_and(|class| class.is_liveness())
        });
        let gst = match &trace.header.time {
            Some(time) if is_stuck => Some(time.gst),
            _ => None,
        };

        let events = trace.events.iter().filter(|event| event.process < trace.header.n);
        let (recovery, followed): (Vec<&Event>, Vec<&Event>) =
            events.partition(|event| gst.is_some() && event.at >= gst);
        let steps = named_steps(config, trace, &followed);
        let crashed = prepare_recovery(config, &recovery);

        let crashed = if gst.is_some() { Some(&crashed[..]) } else { None };
        let boots = first_boots(trace);
        (self.with_job(|job| job.follow(&boots, &steps, minimises, crashed)), steps.len())
    }

    /// Returns a random run of a library with only the steps that its violation needs, if the
    /// fuzzer can repeat it. The simulator's minimiser would run many new steps.
    pub(super) fn fewest_steps(&self, plan: &RunPlan, name: &str) -> Option<RunPlan> {
        let (Followed { plan, .. }, _) = self.follow(&self.record(plan).trace?, true);
        self.record(&plan).violates(name).then_some(plan)
    }
}

/// Returns the choices in the first boot of each process, which are those of its schedule.
fn first_boots(trace: &Trace) -> Vec<Vec<(u32, u32)>> {
    let mut boots = Vec::new();
    for process in 0..trace.header.n {
        let mut choices = Vec::new();
        for event in trace.events.iter().filter(|event| event.process == process) {
            match event.kind {
                EventKind::Choose { options, chosen } => choices.push((options, chosen)),
                // Only these later steps make choices.
                EventKind::Request { .. } | EventKind::Restart { .. } => break,
                _ => {}
            }
        }
        boots.push(choices);
    }
    boots
}

/// Describes `events` of a trace as steps that do not depend on the numbers of messages.
fn named_steps(config: &Config, trace: &Trace, events: &[&Event]) -> Vec<(Process, NamedEvent)> {
    let mut steps = Vec::new();
    // Whether the last step is a call whose name is not known yet.
    let mut is_unnamed = false;
    for event in events {
        let step = match &event.kind {
            // A message of a node to itself belongs to the step that sent it.
            &EventKind::Receive { from, sent } | &EventKind::Duplicate { from, sent }
                if from != event.process =>
            {
                let sent = trace.events.get(sent as usize).map(|send| &send.kind);
                let Some(EventKind::Send { message, .. }) = sent else { continue };
                NamedEvent::Receive(Process(from), message.clone())
            }
            EventKind::Timer { timer, .. } => NamedEvent::Timeout(timer.clone()),
            EventKind::Request { .. } => NamedEvent::Request(None),
            EventKind::Restart { .. } => NamedEvent::Restart(Vec::new()),
            // A boot chooses its disk and its schedule.
            &EventKind::Choose { options, chosen } => {
                if let Some((_, NamedEvent::Restart(choices))) = steps.last_mut() {
                    choices.push((options, chosen));
                }
                continue;
            }
            // The first output of a call has its name. Another version may list it elsewhere.
            EventKind::Output { value } => {
                if is_unnamed && let Some((_, NamedEvent::Request(choice))) = steps.last_mut() {
                    *choice = config.choices_of(call_name(value), trace.header.n);
                }
                is_unnamed = false;
                continue;
            }
            _ => continue,
        };
        is_unnamed = matches!(step, NamedEvent::Request(_));
        steps.push((Process(event.process), step));
    }
    steps
}

/// Tells the adapter to probe with the same kinds of call as the `events` after GST do. Returns the
/// nodes that crash in those events.
fn prepare_recovery(config: &Config, events: &[&Event]) -> Vec<Process> {
    let mut crashed = Vec::new();
    // Whether a probe has begun whose name is not known yet. Its first output has the name.
    let mut is_unnamed = false;
    for event in events {
        match &event.kind {
            EventKind::Crash { .. } => crashed.push(Process(event.process)),
            EventKind::Request { .. } => is_unnamed = true,
            EventKind::Output { value } if is_unnamed => {
                config.probe_with(call_name(value));
                is_unnamed = false;
            }
            _ => {}
        }
    }
    crashed
}

/// Returns the name of a call, which is the first word of its first output.
fn call_name(output: &str) -> &str {
    output.split(' ').next().unwrap_or_default()
}
