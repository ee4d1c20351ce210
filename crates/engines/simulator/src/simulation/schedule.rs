//! Makes a run whose steps and times a search has chosen, on concrete clocks.
//!
//! Nothing here trusts that search. A step that is impossible, a timer that fires early, and a
//! timer or a message that is overdue each make the run *untimely*, and it then refutes nothing.
//! The validator of traces checks the rates of the clocks.

use quorate_kernel::{
    ClockModel, Effects, Observation, Observations, Process, Protocol, TimeBound, Timing,
};
use quorate_trace::validator::ROUNDING_TICKS;
use quorate_trace::{EventKind, LossCause};

use crate::plan::MessageId;
use crate::plan::clock::{ScheduledStep, StepKind};
use crate::semantics::HandlerEvent;
use crate::simulation::{QueuedEvent, Simulation};

/// The event of a step that has begun and not ended, with the time at which it began.
type Begun<P> = Option<(HandlerEvent<P>, u64)>;

impl<P: Protocol> Simulation<'_, P> {
    /// Follows the schedule of the plan, which ends as a prefix of a run.
    pub(super) fn run_schedule(&mut self, effects: &mut Effects<P>) {
        let mut begun: Vec<Begun<P>> = self.nodes.iter().map(|_| None).collect();
        self.timers_set.get_or_insert_default();

        for step in &self.plan.schedule {
            // The schedule replaces the times that the queue has for messages and timers.
            while let Some((_, slot)) = self.queue.next() {
                let event = self.queue.take(slot);
                self.held.extend(event.filter(|it| matches!(it, QueuedEvent::Message { .. })));
            }

            self.outcome.is_untimely |= step.at < self.now;
            self.now = self.now.max(step.at);
            self.outcome.events += 1;
            self.outcome.is_untimely |= self.has_overdue_event();
            if self.follow(step, &mut begun[step.process.index()], effects).is_none() {
                self.outcome.is_untimely = true;
                break;
            }
        }
        self.finish(false, false);
        self.outcome.end.complete = false;
        self.outcome.end.terminal = false;
    }

    /// Does what one entry of the schedule says. Returns `None` if that is impossible.
    fn follow(
        &mut self,
        step: &ScheduledStep,
        begun: &mut Begun<P>,
        effects: &mut Effects<P>,
    ) -> Option<()> {
        let who = step.process;
        let is_up = self.nodes[who.index()].host.is_up();
        let event = match &step.kind {
            StepKind::Boot if !is_up => self.begin_boot(who),
            StepKind::Receive(id) if is_up && id.to == who => self.begin_message(*id)?,
            StepKind::Timer(number) => self.begin_timer(who, *number)?,
            StepKind::Request(number) if is_up => self.begin_request(who, *number)?,
            StepKind::End { readings, crash, moved_timers } => {
                let (event, since) = begun.take()?;
                if since < self.now {
                    self.note(who, EventKind::Resume);
                }
                self.nodes[who.index()].pending_crash = crash.clone().map(|crash| (crash, 0));
                self.readings = readings.iter().copied().collect();
                self.step(who, event, effects);
                self.nodes[who.index()].first_boot_end.get_or_insert(self.now);
                for (number, due) in moved_timers {
                    self.move_timer(who, *number, *due)?;
                }

                let is_as_planned = self.nodes[who.index()].pending_crash.is_none();
                return (is_as_planned && self.readings.is_empty()).then_some(());
            }
            StepKind::Pause(ticks) => {
                self.note(who, EventKind::Pause { ticks: *ticks });
                return Some(());
            }
            StepKind::Lose(id) => {
                let index = self.position_of(*id)?;
                if let QueuedEvent::Message { event, duplicate: false, .. } =
                    self.held.remove(index)
                {
                    self.lose(*id, event, if is_up { LossCause::Link } else { LossCause::Down });
                }
                return Some(());
            }
            StepKind::Crash if is_up => {
                *begun = None;
                self.crash_between_steps(who, 0);
                self.check_prefix();
                return Some(());
            }
            _ => return None,
        };
        begun.replace((event, self.now)).is_none().then_some(())
    }

    fn position_of(&self, wanted: MessageId) -> Option<usize> {
        self.held
            .iter()
            .position(|it| matches!(it, QueuedEvent::Message { id, .. } if *id == wanted))
    }

    fn begin_boot(&mut self, who: Process) -> HandlerEvent<P> {
        let node = &self.nodes[who.index()];
        let set_back = node.clock.as_ref().map_or(0, |clock| clock.set_back_at(self.now));
        if node.has_booted {
            self.note(who, EventKind::Restart { records: node.host.records() });
            self.observe(who, |observations, now| observations.restarted(who, now));
            if set_back > 0 {
                self.note(who, EventKind::Step { ticks: 0_i64.saturating_sub_unsigned(set_back) });
            }
        } else if self.now > 0 {
            self.note(who, EventKind::Boot);
        }
        HandlerEvent::Boot
    }

    /// Returns the index of a running timer, which its process has set as the `number`-th.
    fn running_timer(&self, who: Process, number: u32) -> Option<usize> {
        let settings = self.timers_set.as_ref()?;
        self.nodes[who.index()].timers.iter().position(|(_, _, generation)| {
            settings.iter().any(|setting| (setting.0, setting.1) == (*generation, number))
        })
    }

    /// Makes a timer due at another time, because a pause lies between the moment at which it was
    /// set and the other effects of its step. Returns `None` if no pause is that long.
    fn move_timer(&mut self, who: Process, number: u32, due: u64) -> Option<()> {
        let model = self.plan.model.clocks?;
        let index = self.running_timer(who, number)?;
        let (_, usual_due, _) = &mut self.nodes[who.index()].timers[index];

        // The clock may be fast during the pause, and slow when the timer is due.
        let drift = u128::from(model.drift_ppm);
        let moved = u128::from(due.abs_diff(*usual_due).saturating_sub(ROUNDING_TICKS));
        let is_possible = model.pause.ticks().is_none_or(|pause| {
            moved * (1_000_000 - drift) <= u128::from(pause) * (1_000_000 + drift)
        });
        *usual_due = due;
        is_possible.then_some(())
    }

    fn begin_message(&mut self, id: MessageId) -> Option<HandlerEvent<P>> {
        let index = self.position_of(id)?;
        let QueuedEvent::Message { event, duplicate, message, .. } = &mut self.held[index] else {
            return None;
        };
        if let Some(recorder) = &mut self.recorder {
            recorder.received(self.now, id.to, id.from, *event, *duplicate);
        }

        // The message stays, and the validator checks whether the link may deliver it again.
        *duplicate = true;
        Some(HandlerEvent::Message(id.from, message.clone()))
    }

    fn begin_timer(&mut self, who: Process, number: u32) -> Option<HandlerEvent<P>> {
        let index = self.running_timer(who, number)?;
        let (timer, due, _) = self.nodes[who.index()].timers.swap_remove(index);

        let action = P::as_action(&timer);
        self.outcome.is_untimely |= action.is_none() && self.now + ROUNDING_TICKS < due;
        if let Some(recorder) = &mut self.recorder {
            match action {
                Some(action) => recorder.action(self.now, who, &action.id),
                None => recorder.timer(self.now, who, &timer),
            }
        }
        Some(HandlerEvent::Timer(timer))
    }

    fn begin_request(&mut self, who: Process, number: u32) -> Option<HandlerEvent<P>> {
        let input = self.setup.inputs.get(number as usize)?;
        self.observe(who, |observations, now| {
            observations.observe(who, now, Observation::Input(input))
        });
        if let Some(recorder) = &mut self.recorder {
            recorder.request::<P>(self.now, who, number, input);
        }
        Some(HandlerEvent::Input(input.clone()))
    }

    /// Returns true if a timer or a message waits although even the longest pause is over.
    fn has_overdue_event(&self) -> bool {
        let model = &self.plan.model;
        let Some(ClockModel { pause: TimeBound::Ticks(pause), boots, .. }) = model.clocks else {
            return false;
        };
        let is_overdue = |due: u64| self.now > due.saturating_add(pause + ROUNDING_TICKS);

        let mut timers = self.nodes.iter().flat_map(|node| &node.timers);
        if timers.any(|(timer, due, _)| P::as_action(timer).is_none() && is_overdue(*due)) {
            return true;
        }

        // A message to a process that has crashed may be lost without an entry of its own.
        model.timing == Timing::Synchronous
            && self.held.iter().any(|event| match event {
                QueuedEvent::Message { id, sent_at, duplicate: false, .. } => {
                    // It waits for a receiver that boots late.
                    let receiver = &self.nodes[id.to.index()];
                    let ready =
                        if boots > TimeBound::ZERO { receiver.first_boot_end } else { Some(0) };
                    receiver.incarnation == 0
                        && ready.is_some_and(|ready| {
                            is_overdue(ready.max(*sent_at) + model.delay_ticks)
                        })
                }
                _ => false,
            })
    }
}
