//! Lets a library follow the events of a trace, whose messages it may number otherwise.

use quorate_adapter::Config;
use quorate_fuzzer::{Followed, NamedEvent};
use quorate_kernel::Process;
use quorate_simulator::RunPlan;
use quorate_trace::{EventKind, Outcome, Trace};

use crate::engine::NetworkRunner;

impl NetworkRunner<'_> {
    /// Makes a run of a library with the events of a trace, as far as they can happen. Also
    /// returns the number of those events. If the trace violates liveness, only the events before
    /// the end of its faults are followed, and the group then gets its time to recover.
    pub(crate) fn follow(&self, trace: &Trace, minimises: bool) -> (Followed, usize) {
        let (config, mut events) = (self.instance.config.get::<Config>(), Vec::new());
        let is_stuck = trace.footer.requirements.iter().any(|one| {
            one.verdict == Outcome::Violated && one.class.is_some_and(|class| class.is_liveness())
        });
        let gst = trace.header.time.as_ref().filter(|_| is_stuck).map(|time| time.gst);
        let (mut is_unnamed, mut is_probe_unnamed, mut crashed) = (false, false, Vec::new());
        for event in trace.events.iter().filter(|event| event.process < trace.header.n) {
            let named = match &event.kind {
                EventKind::Crash { .. } if gst.is_some() && event.at >= gst => {
                    crashed.push(Process(event.process));
                    continue;
                }
                // The kinds of call that were due in the trace are due again.
                EventKind::Output { value } if gst.is_some() && event.at >= gst => {
                    if std::mem::take(&mut is_probe_unnamed) {
                        config.probe_with(value.split(' ').next().unwrap_or_default());
                    }
                    continue;
                }
                kind if gst.is_some() && event.at >= gst => {
                    is_probe_unnamed |= matches!(kind, EventKind::Request { .. });
                    continue;
                }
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
                // The only choice of a boot is that of the disk.
                &EventKind::Choose { options, chosen } => {
                    if let Some((_, NamedEvent::Restart(choices))) = events.last_mut() {
                        choices.push((options, chosen));
                    }
                    continue;
                }
                // The first output of a call has its name. Another version may list it elsewhere.
                EventKind::Output { value } => {
                    if let Some((_, NamedEvent::Request(choice))) =
                        events.last_mut().filter(|_| std::mem::take(&mut is_unnamed))
                    {
                        let name = value.split(' ').next().unwrap_or_default();
                        *choice = config.choices_of(name, trace.header.n);
                    }
                    continue;
                }
                _ => continue,
            };
            is_unnamed = matches!(named, NamedEvent::Request(_));
            events.push((Process(event.process), named));
        }
        let crashed = gst.map(|_| &crashed[..]);
        (self.with_job(|job| job.follow(&events, minimises, crashed)), events.len())
    }

    /// Returns a random run of a library with only the steps that its violation needs, if the
    /// fuzzer can repeat it. The simulator's minimiser would run many new steps.
    pub(super) fn fewest_steps(&self, plan: &RunPlan, name: &str) -> Option<RunPlan> {
        let (Followed { plan, .. }, _) = self.follow(&self.record(plan).trace?, true);
        self.record(&plan).violates(name).then_some(plan)
    }
}
