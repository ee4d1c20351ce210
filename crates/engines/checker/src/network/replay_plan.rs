//! Converts a run found by the model checker into a simulator plan, so that an independent engine
//! can confirm, draw, save and replay it.

use std::collections::BTreeMap;

use quorate_kernel::{Links, Process, Timing};
use quorate_simulator::semantics::{ByzantineStrategy, FaultEvent, LieChoice, MidStepCrash};
use quorate_simulator::{
    ByzantineTwin, MessageId, MessageOutcome, NEVER, RunPlan, ScheduledRequest,
};

use super::question::run::{MessagePassingRun, RunEvent, RunStep, STEP_TICKS, StepEffects};

impl MessagePassingRun {
    /// Writes this model-checker run into a simulator plan (a script of deliveries, timeouts and
    /// faults) that already has its system model and inputs.
    ///
    /// Traitors are silent except for their scripted lies, unless `twins` is given; then each runs
    /// several copies of the protocol. If `complete` is true, undelivered messages are lost;
    /// otherwise they are still in flight when the run ends. `traitors_listen` is true if the run
    /// specifies the deliveries to traitors.
    pub fn write_plan(
        &self,
        (traitors, twins, crash_stop): (&[Process], Option<&[ByzantineTwin]>, &[Process]),
        (complete, traitors_listen): (bool, bool),
        plan: &mut RunPlan,
    ) {
        let end = self.time(self.steps.len() + self.final_deliveries.len());
        plan.end_time = if complete { NEVER } else { end };
        plan.link_model.delay_ticks = (1, 1);
        match twins {
            None => {
                plan.traitors =
                    traitors.iter().map(|who| (*who, ByzantineStrategy::Silent)).collect()
            }
            Some(twins) => {
                plan.faulty = traitors.to_vec();
                plan.twins = twins.to_vec();
            }
        }
        plan.requests.clear();
        plan.default_choices = true;
        let mut builder = ReplayPlanBuilder {
            plan,
            sent: BTreeMap::new(),
            sent_counts: BTreeMap::new(),
            choice_counts: BTreeMap::new(),
            timer_set_times: BTreeMap::new(),
            outages: Vec::new(),
        };
        for (who, boot) in self.boots.iter().enumerate() {
            builder.add_effects(Process(who as u16), boot, 0);
        }
        for (at, one) in self.steps.iter().chain(&self.final_deliveries).enumerate() {
            builder.step(one, self.time(at));
        }
        builder.plan.requests.extend(self.unanswered().map(|(process, number)| ScheduledRequest {
            number,
            at: 2 * NEVER,
            process,
        }));
        if let Some(cycle) = self.cycle_start {
            builder.plan.cycle_start =
                Some(self.time(cycle) - if self.times.is_empty() { STEP_TICKS / 4 } else { 2 });
        }
        // Messages that will be ignored are delivered in a fair run, and where losses may be
        // counted.
        let model = &builder.plan.model;
        let counts_losses = model.links == Links::Lossy
            && !model.duplicates
            && !model.fifo
            && model.timing != Timing::Synchronous;
        if self.cycle_start.is_some() || complete && counts_losses {
            for (message_id, moves) in &self.ignored {
                let delay = *moves as u64 * STEP_TICKS + STEP_TICKS / 8 - builder.sent[message_id];
                builder
                    .plan
                    .message_outcomes
                    .entry(*message_id)
                    .or_insert(MessageOutcome::Arrives(delay));
            }
        }
        for who in crash_stop {
            let last = self.steps.iter().rposition(|one| one.process == *who);
            if last.is_some_and(|last| self.cycle_start.is_some_and(|cycle| last >= cycle)) {
                builder.plan.faulty.push(*who);
                continue;
            }
            let at = last.map_or(0, |last| (last as u64 + 1) * STEP_TICKS) + STEP_TICKS / 2;
            let crash = FaultEvent::Crash { process: *who, within: None, lost_records: 0 };
            builder.plan.fault_events.push((at, crash));
        }
        let mut faulty: Vec<Process> = traitors.iter().chain(crash_stop).copied().collect();
        let group = builder.plan.inputs.len();
        faulty.extend((group..self.boots.len()).map(|at| Process(at as u16)));
        let unscheduled = if twins.is_some() || traitors_listen { &[] } else { traitors };
        let timed_end = self.times.last().copied();
        builder.finish((unscheduled, &faulty), complete.then_some(end), timed_end);
        plan.sort();
    }

    /// Returns the time of a step, in ticks. One that the run does not have comes just after it.
    fn time(&self, step: usize) -> u64 {
        let after = self.times.last().map(|last| last + 1);
        self.times.get(step).copied().or(after).unwrap_or((step as u64 + 1) * STEP_TICKS)
    }

    /// Returns the requests that a crash interrupted and that were not reissued, although their
    /// process restarted.
    fn unanswered(&self) -> impl Iterator<Item = (Process, u32)> + '_ {
        self.steps.iter().enumerate().filter_map(|(at, one)| {
            let RunEvent::Request { number } = one.event else { return None };
            let later = || self.steps[at + 1..].iter().filter(|next| next.process == one.process);

            let is_open = one.crash_point.is_some() && later().all(|next| next.event != one.event);
            (is_open && later().next().is_some()).then_some((one.process, number))
        })
    }
}

/// Assigns virtual times to the steps of a model-checker run, and writes them into a plan that the
/// simulator can replay.
struct ReplayPlanBuilder<'p> {
    plan: &'p mut RunPlan,
    /// The time at which each message was sent.
    sent: BTreeMap<MessageId, u64>,
    sent_counts: BTreeMap<(Process, Process), u32>,
    choice_counts: BTreeMap<Process, u32>,
    /// The times at which each process set its timers.
    timer_set_times: BTreeMap<Process, Vec<u64>>,
    /// Each outage as (process, crash time, restart time); the restart time is `NEVER` for a
    /// permanent crash.
    outages: Vec<(Process, u64, u64)>,
}

impl ReplayPlanBuilder<'_> {
    fn step(&mut self, one: &RunStep, at: u64) {
        let who = one.process;
        let before = at - 1;
        match &one.event {
            RunEvent::Deliver { from, number } => {
                self.add_delivery(MessageId { from: *from, to: who, number: *number }, at, one);
            }
            RunEvent::Request { number } => {
                self.plan.requests.push(ScheduledRequest { number: *number, at, process: who });
            }
            RunEvent::Timer { timer_number: setting } => {
                let set = self.timer_set_times.get(&who).and_then(|all| all.get(*setting as usize));
                let ticks = at - set.copied().unwrap_or(0);
                self.plan.timers.insert((who, *setting), ticks);
            }
            RunEvent::Lie { from, lie_index } => {
                let lie = LieChoice::Index(lie_index.clone());
                self.plan
                    .fault_events
                    .push((before, FaultEvent::SpontaneousLie { from: *from, to: who, lie }));
            }
            RunEvent::Crash => {
                let forgotten = one.lost_records;
                self.plan.fault_events.push((
                    at,
                    FaultEvent::Crash { process: who, within: None, lost_records: forgotten },
                ));
            }
            RunEvent::Restart => {
                self.plan.fault_events.push((at, FaultEvent::Restart { process: who }))
            }
            RunEvent::Flip => {
                let (record, bits) = one.bits.clone().unwrap_or_default();
                let flip = |bit| match record {
                    None => FaultEvent::FlipState { process: who, bit },
                    Some(record) => FaultEvent::FlipRecord { process: who, record, bit },
                };
                self.plan.fault_events.extend(bits.into_iter().map(|bit| (at, flip(bit))));
                if record.is_none() && !self.plan.model.protection.is_none() {
                    // The restart has no effect unless the process detected the error and stopped.
                    let restart = FaultEvent::Restart { process: who };
                    self.plan.fault_events.push((at + 1, restart));
                }
            }
            RunEvent::Lose => {}
            RunEvent::Gst => self.plan.gst = at,
        }
        if one.event == RunEvent::Restart
            && let Some(outage) = self.outages.iter_mut().rfind(|outage| outage.0 == who)
        {
            outage.2 = at;
        }
        if one.event == RunEvent::Crash || one.crash_point.is_some() {
            self.outages.push((who, at, NEVER));
        }
        if let Some((passed, stored, reached)) = &one.crash_point {
            let reached = reached.iter().copied().collect();
            let within = Some(MidStepCrash { steps_before: *passed, stored: *stored, reached });
            let crash = FaultEvent::Crash { process: who, within, lost_records: one.lost_records };
            self.plan
                .fault_events
                .push((if one.event == RunEvent::Restart { at } else { before }, crash));
        }
        self.add_effects(who, &one.effects, at);
    }

    fn add_delivery(&mut self, message_id: MessageId, at: u64, one: &RunStep) {
        let sent = self.sent.get(&message_id).copied().unwrap_or(0);
        let delay = at - sent;
        let outcome = match self.plan.message_outcomes.get(&message_id) {
            Some(MessageOutcome::Arrives(first)) => MessageOutcome::Duplicated(*first, delay),
            Some(twice @ MessageOutcome::Duplicated(..)) => {
                self.plan.extra_duplicates.push((message_id, delay));
                *twice
            }
            _ => MessageOutcome::Arrives(delay),
        };
        self.plan.message_outcomes.insert(message_id, outcome);
        for bit in one.bits.iter().flat_map(|(_, bits)| bits) {
            // One step may send several messages on a link.
            let earlier = self.sent.range(MessageId { number: 0, ..message_id }..message_id);
            let skip = earlier.filter(|(_, at)| **at == sent).count() as u32;
            let flip = FaultEvent::FlipMessage {
                from: message_id.from,
                to: message_id.to,
                skip,
                bit: *bit,
            };
            self.plan.fault_events.push((sent.saturating_sub(STEP_TICKS / 2), flip));
        }
    }

    fn add_effects(&mut self, who: Process, effects: &StepEffects, at: u64) {
        let choice_counts = self.choice_counts.entry(who).or_default();
        for choice in &effects.choices {
            self.plan.choices.insert((who, *choice_counts), *choice);
            *choice_counts += 1;
        }
        self.plan.coins.extend(effects.tosses.iter().copied());
        let timer_set_times = self.timer_set_times.entry(who).or_default();
        timer_set_times.extend((0..effects.timers_set).map(|_| at));
        for to in &effects.sends {
            let sent_counts = self.sent_counts.entry((who, *to)).or_default();
            self.sent.insert(MessageId { from: who, to: *to, number: *sent_counts }, at);
            *sent_counts += 1;
        }
    }

    /// Schedules the undelivered messages and unfired timers, so that they never take effect during
    /// the run.
    ///
    /// In a complete run, messages between correct processes on lossless links are instead
    /// delivered at the very end, where they have no effect. `timed_end` is the time of the last
    /// step, if the run has real durations.
    fn finish(
        &mut self,
        (traitors, faulty): (&[Process], &[Process]),
        complete: Option<u64>,
        timed_end: Option<u64>,
    ) {
        let is_reliable = self.plan.model.links != Links::Lossy;
        let strong = self.plan.model.links == Links::Strong;
        let is_synchronous = self.plan.model.timing == Timing::Synchronous;
        let mut last = complete.unwrap_or(0);
        for (message_id, sent) in self.sent.iter().filter(|(l, _)| !traitors.contains(&l.to)) {
            let is_hit = |(who, from, until): &(Process, u64, u64)| {
                *who == message_id.to && until > sent
                    || *who == message_id.from && from >= sent && !strong
            };
            let must_arrive = is_reliable
                && !faulty.contains(&message_id.from)
                && !faulty.contains(&message_id.to)
                && !self.outages.iter().any(is_hit);
            if self.plan.message_outcomes.contains_key(message_id) {
                continue;
            }
            let later = *message_id..=MessageId { number: u32::MAX, ..*message_id };
            let is_skipped =
                self.plan.model.fifo && self.plan.message_outcomes.range(later).count() > 0;
            let may_arrive = timed_end.is_some_and(|end| sent + self.plan.model.delay_ticks > end);
            let outcome = match complete {
                _ if is_skipped => MessageOutcome::Lost,
                // Under synchrony a message that misses its delay bound is lost.
                None if is_synchronous && !is_reliable && !may_arrive => MessageOutcome::Lost,
                None => MessageOutcome::Arrives(NEVER),
                Some(_) if must_arrive => {
                    last += STEP_TICKS;
                    MessageOutcome::Arrives(last - sent)
                }
                Some(_) => MessageOutcome::Lost,
            };
            self.plan.message_outcomes.insert(*message_id, outcome);
        }
        for (who, timer_set_times) in &self.timer_set_times {
            for setting in 0..timer_set_times.len() as u32 {
                self.plan.timers.entry((*who, setting)).or_insert(2 * NEVER);
            }
        }
    }
}
