//! Converts the description of a simulated run (its requests, faults and scripted choices) to and
//! from the serialised form in a trace.

use crate::semantics::{ByzantineStrategy, FaultEvent, LieChoice, MidStepCrash};
use quorate_kernel::{Process, ProcessSet, Value};
use quorate_trace::{
    FaultEventRecord, LieChoiceRecord, MessageOutcomeRecord, RunPlanRecord, StepRecord,
};

use super::clock::{Clock, ScheduledStep, StepKind};
use super::link_model::{MessageOutcome, Probability, RandomLinkModel};
use crate::plan::{ByzantineTwin, MessageId, OmissionFaultyProcess, RunPlan};

fn numbers(set: &ProcessSet) -> Vec<u16> {
    set.iter().map(|who| who.0).collect()
}

fn set(numbers: &[u16]) -> ProcessSet {
    numbers.iter().map(|who| Process(*who)).collect()
}

impl RunPlan {
    /// Returns this description of a simulated run in the serialised form for a trace header. The
    /// caller supplies the inputs and extra requests as text.
    pub fn to_record(
        &self,
        inputs: Vec<Option<String>>,
        extra_requests: Vec<String>,
    ) -> RunPlanRecord {
        let link_model = &self.link_model;
        let requests = self.requests.iter();
        RunPlanRecord {
            until: self.end_time,
            events_min: self.events_min,
            repeats: self
                .extra_duplicates
                .iter()
                .map(|(at, delay)| (at.from.0, at.to.0, at.number, *delay))
                .collect(),
            link_model: quorate_trace::LinkModelRecord {
                delay_ticks: link_model.delay_ticks,
                slow: link_model.slow.0,
                slow_factor: link_model.slow_factor,
                loss: link_model.loss.0,
                duplication: link_model.duplication.0,
                orphaned: link_model.orphaned.0,
            },
            inputs,
            extra_requests,
            requests: requests.map(|one| (one.number, one.at, one.process.0)).collect(),
            fault_events: self
                .fault_events
                .iter()
                .map(|(at, fault_event)| (*at, fault_record(fault_event)))
                .collect(),
            traitors: self
                .traitors
                .iter()
                .map(|(who, strategy)| (who.0, strategy.name().into()))
                .collect(),
            twins: self
                .twins
                .iter()
                .map(|twin| (twin.of.0, twin.input.map(|value| value.0)))
                .collect(),
            omitting: self
                .omitting
                .iter()
                .map(|one| (one.process.0, one.sends.0, one.receives.0))
                .collect(),
            faulty: self.faulty.iter().map(|who| who.0).collect(),
            message_outcomes: self
                .message_outcomes
                .iter()
                .map(|(at, outcome)| (at.from.0, at.to.0, at.number, outcome_record(*outcome)))
                .collect(),
            lies: self
                .lies
                .iter()
                .map(|(at, lie)| (at.from.0, at.to.0, at.number, lie_record(lie)))
                .collect(),
            choices: self.choices.iter().map(|((who, k), choice)| (who.0, *k, *choice)).collect(),
            timers: self.timers.iter().map(|((who, k), ticks)| (who.0, *k, *ticks)).collect(),
            coins: self.coins.iter().map(|(toss, coin)| (*toss, *coin)).collect(),
            default_choices: self.default_choices,
            cycle_start: self.cycle_start,
            clocks: self.clocks.iter().map(|clock| clock.points().to_vec()).collect(),
            schedule: self.schedule.iter().map(step_record).collect(),
        }
    }

    /// Loads the faults, link model and scripted choices of a run from their serialised form. The
    /// seed, the system model, GST, the inputs and the requests stay unchanged.
    ///
    /// # Errors
    /// If the record names a process outside a group of `n` or an unknown strategy, or has an empty
    /// delay range.
    pub fn load_record(&mut self, record: &RunPlanRecord, n: u16) -> Result<(), String> {
        let link_model = &record.link_model;
        if link_model.delay_ticks.0 > link_model.delay_ticks.1 {
            return Err("its shortest delay is longer than its longest".into());
        }
        self.link_model = RandomLinkModel {
            delay_ticks: link_model.delay_ticks,
            slow: Probability(link_model.slow),
            slow_factor: link_model.slow_factor.max(1),
            loss: Probability(link_model.loss),
            duplication: Probability(link_model.duplication),
            orphaned: Probability(link_model.orphaned),
        };
        let known = |who: u16, n: u16| match who < n {
            true => Ok(Process(who)),
            false => Err(format!("its plan names p{who}, and there are {n} processes")),
        };
        for (of, input) in &record.twins {
            self.twins.push(ByzantineTwin { of: known(*of, n)?, input: input.map(Value) });
        }
        let n = n.saturating_add(self.twins.len().min(usize::from(u16::MAX)) as u16);
        let known = |who: u16| known(who, n);
        (self.end_time, self.events_min) = (record.until, record.events_min);
        for (from, to, number, delay) in &record.repeats {
            let id = MessageId { from: known(*from)?, to: known(*to)?, number: *number };
            self.extra_duplicates.push((id, *delay));
        }
        self.clocks = Vec::new();
        for points in &record.clocks {
            self.clocks.push(Clock::through(points.clone()).ok_or("a clock runs backwards")?);
        }
        for (at, who, step) in &record.schedule {
            let process = known(*who)?;
            let kind = step_from_record(step, process);
            self.schedule.push(ScheduledStep { at: *at, process, kind });
        }
        self.fault_events = Vec::new();
        for (at, fault_event) in &record.fault_events {
            let fault_event = fault_from_record(fault_event);
            let processes = [fault_event.process(), receiver(&fault_event)];
            processes.iter().flatten().try_for_each(|who| known(who.0).map(drop))?;
            self.fault_events.push((*at, fault_event));
        }
        for (who, lie) in &record.traitors {
            let strategy =
                ByzantineStrategy::ALL.into_iter().find(|strategy| strategy.name() == lie);
            let strategy = strategy.ok_or_else(|| format!("a traitor cannot be {lie:?}"))?;
            self.traitors.push((known(*who)?, strategy));
        }
        for (who, sends, receives) in &record.omitting {
            let (sends, receives) = (Probability(*sends), Probability(*receives));
            self.omitting.push(OmissionFaultyProcess { process: known(*who)?, sends, receives });
        }
        for who in &record.faulty {
            self.faulty.push(known(*who)?);
        }
        for (from, to, number, outcome) in &record.message_outcomes {
            let id = MessageId { from: known(*from)?, to: known(*to)?, number: *number };
            self.message_outcomes.insert(id, outcome_from_record(outcome));
        }
        for (from, to, number, lie) in &record.lies {
            let id = MessageId { from: known(*from)?, to: known(*to)?, number: *number };
            self.lies.insert(id, lie_from_record(lie));
        }
        self.choices =
            record.choices.iter().map(|(who, k, choice)| ((Process(*who), *k), *choice)).collect();
        self.timers =
            record.timers.iter().map(|(who, k, ticks)| ((Process(*who), *k), *ticks)).collect();
        self.coins = record.coins.iter().copied().collect();
        (self.default_choices, self.cycle_start) = (record.default_choices, record.cycle_start);
        Ok(())
    }
}

fn receiver(fault_event: &FaultEvent) -> Option<Process> {
    match fault_event {
        FaultEvent::FlipMessage { to, .. } | FaultEvent::SpontaneousLie { to, .. } => Some(*to),
        _ => None,
    }
}

fn outcome_record(outcome: MessageOutcome) -> MessageOutcomeRecord {
    match outcome {
        MessageOutcome::Arrives(delay) => MessageOutcomeRecord::Arrives(delay),
        MessageOutcome::Duplicated(delay, again) => MessageOutcomeRecord::Duplicated(delay, again),
        MessageOutcome::Lost => MessageOutcomeRecord::Lost,
        MessageOutcome::Omitted => MessageOutcomeRecord::Omitted,
        MessageOutcome::Missed(delay) => MessageOutcomeRecord::Missed(delay),
    }
}

fn outcome_from_record(outcome: &MessageOutcomeRecord) -> MessageOutcome {
    match *outcome {
        MessageOutcomeRecord::Arrives(delay) => MessageOutcome::Arrives(delay),
        MessageOutcomeRecord::Duplicated(delay, again) => MessageOutcome::Duplicated(delay, again),
        MessageOutcomeRecord::Lost => MessageOutcome::Lost,
        MessageOutcomeRecord::Omitted => MessageOutcome::Omitted,
        MessageOutcomeRecord::Missed(delay) => MessageOutcome::Missed(delay),
    }
}

fn lie_record(lie: &LieChoice) -> LieChoiceRecord {
    match lie {
        LieChoice::Silence => LieChoiceRecord::Silence,
        LieChoice::Index(index) => LieChoiceRecord::Index(index.clone()),
        LieChoice::Random(random) => LieChoiceRecord::Random(*random),
        LieChoice::BitFlip(random) => LieChoiceRecord::BitFlip(*random),
        LieChoice::Equivocate => LieChoiceRecord::Equivocate,
    }
}

fn lie_from_record(lie: &LieChoiceRecord) -> LieChoice {
    match lie {
        LieChoiceRecord::Silence => LieChoice::Silence,
        LieChoiceRecord::Index(index) => LieChoice::Index(index.clone()),
        LieChoiceRecord::Random(random) => LieChoice::Random(*random),
        LieChoiceRecord::BitFlip(random) => LieChoice::BitFlip(*random),
        LieChoiceRecord::Equivocate => LieChoice::Equivocate,
    }
}

fn fault_record(fault_event: &FaultEvent) -> FaultEventRecord {
    match fault_event {
        FaultEvent::Crash { process, within, lost_records: forgotten } => FaultEventRecord::Crash {
            process: process.0,
            within: within.as_ref().map(|cut| (cut.stored, numbers(&cut.reached))),
            passed: within.as_ref().map_or(0, |cut| cut.steps_before),
            forgotten: *forgotten,
        },
        FaultEvent::Restart { process } => FaultEventRecord::Restart { process: process.0 },
        FaultEvent::Pause { process, ticks } => {
            FaultEventRecord::Pause { process: process.0, ticks: *ticks }
        }
        FaultEvent::ClockJump { process, ticks } => {
            FaultEventRecord::Step { process: process.0, ticks: *ticks }
        }
        FaultEvent::Drift { process, ppm } => {
            FaultEventRecord::Drift { process: process.0, ppm: *ppm }
        }
        FaultEvent::Cut { from, to } => {
            FaultEventRecord::Cut { from: numbers(from), to: numbers(to) }
        }
        FaultEvent::Heal { from, to } => {
            FaultEventRecord::Heal { from: numbers(from), to: numbers(to) }
        }
        FaultEvent::FlipState { process, bit } => {
            FaultEventRecord::FlipState { process: process.0, bit: *bit }
        }
        FaultEvent::FlipRecord { process, record, bit } => {
            FaultEventRecord::FlipRecord { process: process.0, record: *record, bit: *bit }
        }
        FaultEvent::FlipMessage { from, to, skip, bit } => {
            let skip = Some(*skip).filter(|skip| *skip > 0);
            FaultEventRecord::FlipMessage { from: from.0, to: to.0, skip, bit: *bit }
        }
        FaultEvent::SpontaneousLie { from, to, lie } => {
            FaultEventRecord::SpontaneousLie { from: from.0, to: to.0, lie: lie_record(lie) }
        }
    }
}

fn fault_from_record(fault_event: &FaultEventRecord) -> FaultEvent {
    let one = Process;
    match fault_event {
        FaultEventRecord::Crash { process, within, passed, forgotten } => FaultEvent::Crash {
            process: one(*process),
            within: within.as_ref().map(|(stored, reached)| MidStepCrash {
                steps_before: *passed,
                stored: *stored,
                reached: set(reached),
            }),
            lost_records: *forgotten,
        },
        FaultEventRecord::Restart { process } => FaultEvent::Restart { process: one(*process) },
        FaultEventRecord::Pause { process, ticks } => {
            FaultEvent::Pause { process: one(*process), ticks: *ticks }
        }
        FaultEventRecord::Step { process, ticks } => {
            FaultEvent::ClockJump { process: one(*process), ticks: *ticks }
        }
        FaultEventRecord::Drift { process, ppm } => {
            FaultEvent::Drift { process: one(*process), ppm: *ppm }
        }
        FaultEventRecord::Cut { from, to } => FaultEvent::Cut { from: set(from), to: set(to) },
        FaultEventRecord::Heal { from, to } => FaultEvent::Heal { from: set(from), to: set(to) },
        FaultEventRecord::FlipState { process, bit } => {
            FaultEvent::FlipState { process: one(*process), bit: *bit }
        }
        FaultEventRecord::FlipRecord { process, record, bit } => {
            FaultEvent::FlipRecord { process: one(*process), record: *record, bit: *bit }
        }
        FaultEventRecord::FlipMessage { from, to, skip, bit } => {
            let skip = skip.unwrap_or(0);
            FaultEvent::FlipMessage { from: one(*from), to: one(*to), skip, bit: *bit }
        }
        FaultEventRecord::SpontaneousLie { from, to, lie } => {
            FaultEvent::SpontaneousLie { from: one(*from), to: one(*to), lie: lie_from_record(lie) }
        }
    }
}

fn step_record(step: &ScheduledStep) -> (u64, u16, StepRecord) {
    let record = match &step.kind {
        StepKind::Boot => StepRecord::Boot,
        StepKind::Receive(id) => StepRecord::Receive(id.from.0, id.number),
        StepKind::Timer(number) => StepRecord::Timer(*number),
        StepKind::Request(number) => StepRecord::Request(*number),
        StepKind::End { readings, crash, moved_timers } => StepRecord::End {
            moved_timers: moved_timers.clone(),
            readings: readings.clone(),
            crash: crash.as_ref().map(|cut| (cut.steps_before, cut.stored, numbers(&cut.reached))),
        },
        StepKind::Pause(ticks) => StepRecord::Pause(*ticks),
        StepKind::Lose(id) => StepRecord::Lose(id.from.0, id.number),
        StepKind::Crash => StepRecord::Crash,
    };
    (step.at, step.process.0, record)
}

fn step_from_record(record: &StepRecord, to: Process) -> StepKind {
    let message =
        |from: &u16, number: &u32| MessageId { from: Process(*from), to, number: *number };
    match record {
        StepRecord::Boot => StepKind::Boot,
        StepRecord::Receive(from, number) => StepKind::Receive(message(from, number)),
        StepRecord::Timer(number) => StepKind::Timer(*number),
        StepRecord::Request(number) => StepKind::Request(*number),
        StepRecord::End { readings, crash, moved_timers } => StepKind::End {
            moved_timers: moved_timers.clone(),
            readings: readings.clone(),
            crash: crash.as_ref().map(|(steps_before, stored, reached)| MidStepCrash {
                steps_before: *steps_before,
                stored: *stored,
                reached: set(reached),
            }),
        },
        StepRecord::Pause(ticks) => StepKind::Pause(*ticks),
        StepRecord::Lose(from, number) => StepKind::Lose(message(from, number)),
        StepRecord::Crash => StepKind::Crash,
    }
}
