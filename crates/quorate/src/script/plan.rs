//! Converts between the events of a script and the plans of the simulator.
//!
//! A *script* is the list of events that a user reads and writes. A *plan* is the simulator's input
//! for a run on a network: its faults, the outcomes of its messages, its timers and its random
//! choices. A run in synchronous rounds has no plan, so its script is made from its trace. In both
//! cases the script must give the same run again, because that is how a counterexample is saved.
//!
//! Times are in ticks, and [`NEVER`] is the latest time that a script can name.
//!
//! A *traitor* is a Byzantine process, and a *lie* is what it sends in place of an honest message.
//! A *twin* is a second copy of a traitor. *GST* is the time from which a partially synchronous
//! network is timely. A message is *orphaned* if it is lost in flight because its sender crashes.

use std::collections::BTreeSet;

use quorate_kernel::{Links, Process, ProcessSet, Timing};
use quorate_simulator::semantics::SystemModel;
use quorate_simulator::semantics::{FaultEvent, LieChoice, MidStepCrash, Names};
use quorate_simulator::{MessageId, MessageOutcome, Probability, RandomLinkModel, RunPlan};
use quorate_trace::{EventKind, Fault, Faults, Trace, UnsentCause};

use crate::script::{Event, Lie, Message, Moment, NEVER, Script, Step, Target, Which};

/// Moves "never" beyond the end of a run that itself never ends.
pub(crate) fn after_any_end(ticks: u64) -> u64 {
    if ticks >= NEVER { 2 * NEVER } else { ticks }
}

pub(crate) fn set_of(ids: &[u16]) -> ProcessSet {
    ids.iter().copied().map(Process).collect()
}

fn ids(set: &ProcessSet) -> Vec<u16> {
    set.iter().map(|process| process.0).collect()
}

impl Message {
    /// Returns the message's name in the simulator, if it has a number.
    pub(crate) fn id(self) -> Option<MessageId> {
        let Which::Number(number) = self.which else { return None };
        Some(MessageId { from: Process(self.from), to: Process(self.to), number })
    }
}

impl Lie {
    /// Returns the simulator's form of the lie, or else the label that must be looked up in a run.
    pub(crate) fn choice(&self) -> Result<LieChoice, &str> {
        Ok(match self {
            Self::Label(label) => return Err(label),
            Self::Silence => LieChoice::Silence,
            Self::Index(index) => LieChoice::Index(index.clone()),
            Self::Random(seed) => LieChoice::Random(*seed),
            Self::Flip(seed) => LieChoice::BitFlip(*seed),
            Self::Equivocate => LieChoice::Equivocate,
        })
    }

    fn of(choice: &LieChoice) -> Self {
        match choice {
            LieChoice::Silence => Self::Silence,
            LieChoice::Index(index) => Self::Index(index.clone()),
            LieChoice::Random(seed) => Self::Random(*seed),
            LieChoice::BitFlip(seed) => Self::Flip(*seed),
            LieChoice::Equivocate => Self::Equivocate,
        }
    }
}

impl Event {
    /// Returns the faults that the event schedules, each with its time. A round lasts
    /// `round_ticks`.
    pub(crate) fn faults(&self, round_ticks: u64) -> Vec<(u64, FaultEvent)> {
        let Some(moment) = self.moment() else { return Vec::new() };
        let process = Process(self.processes().first().copied().unwrap_or(0));

        // A crash in a round happens within the step of that round, and by default sends nothing.
        let (at, default_step) = match moment {
            Moment::Round(round) => (u64::from(round - 1) * round_ticks, Some(Step::default())),
            Moment::Time(at) => (at, None),
        };

        let fault = match *self {
            Self::Crash { ref within, lost_records, .. } => {
                let within = within.clone().or(default_step).map(|step| MidStepCrash {
                    steps_before: step.skip,
                    stored: step.stored.unwrap_or(u32::MAX),
                    reached: set_of(&step.reached),
                });
                FaultEvent::Crash { process, within, lost_records }
            }
            Self::Restart { .. } => FaultEvent::Restart { process },
            Self::Pause { until, .. } => FaultEvent::Pause { process, ticks: until - at },
            Self::ClockStep { ticks, .. } => FaultEvent::ClockJump { process, ticks },
            Self::ClockDrift { ppm, .. } => FaultEvent::Drift { process, ppm },
            Self::Flip { target, bit, .. } => match (target, bit.unwrap_or(0)) {
                (Target::State, bit) => FaultEvent::FlipState { process, bit },
                (Target::Record(record), bit) => FaultEvent::FlipRecord { process, record, bit },
                (Target::Message { to, skip }, bit) => {
                    FaultEvent::FlipMessage { from: process, to: Process(to), skip, bit }
                }
            },
            Self::Lie { message, ref content } => {
                // Only a lie that adds a message has a time, and `flaw` refuses a label for it.
                let lie = content.choice().unwrap_or(LieChoice::Silence);
                FaultEvent::SpontaneousLie { from: process, to: Process(message.to), lie }
            }
            Self::Partition { ref sides, one_way, from, until } => {
                return partition_faults(sides, one_way, from, until);
            }
            _ => return Vec::new(),
        };
        vec![(at, fault)]
    }

    /// Returns the event that schedules a fault of the simulator.
    pub fn of_fault(at: u64, fault: &FaultEvent) -> Self {
        let process = fault.process().unwrap_or_default().0;
        let flip =
            |target, bit| Self::Flip { process, at: Moment::Time(at), target, bit: Some(bit) };
        match *fault {
            FaultEvent::Crash { ref within, lost_records, .. } => {
                let within = within.as_ref().map(|step| Step {
                    skip: step.steps_before,
                    stored: (step.stored != u32::MAX).then_some(step.stored),
                    reached: ids(&step.reached),
                });
                Self::Crash { process, at: Moment::Time(at), within, lost_records }
            }
            FaultEvent::Restart { .. } => Self::Restart { process, at },
            FaultEvent::Pause { ticks, .. } => Self::Pause { process, from: at, until: at + ticks },
            FaultEvent::ClockJump { ticks, .. } => Self::ClockStep { process, at, ticks },
            FaultEvent::Drift { ppm, .. } => Self::ClockDrift { process, at, ppm },
            FaultEvent::Cut { ref from, ref to } => Self::Partition {
                sides: vec![ids(from), ids(to)],
                one_way: true,
                from: Some(at),
                until: None,
            },
            FaultEvent::Heal { ref from, ref to } => Self::Partition {
                sides: vec![ids(from), ids(to)],
                one_way: true,
                from: None,
                until: Some(at),
            },
            FaultEvent::FlipState { bit, .. } => flip(Target::State, bit),
            FaultEvent::FlipRecord { record, bit, .. } => flip(Target::Record(record), bit),
            FaultEvent::FlipMessage { to, skip, bit, .. } => {
                flip(Target::Message { to: to.0, skip }, bit)
            }
            FaultEvent::SpontaneousLie { to, ref lie, .. } => {
                let message = Message { from: process, to: to.0, which: Which::Added(at) };
                Self::Lie { message, content: Lie::of(lie) }
            }
        }
    }
}

impl Script {
    /// Returns the script of a plan that has an outcome for each of its messages. The question has
    /// the plan's seed, model and inputs.
    pub(crate) fn of_plan(plan: &RunPlan, names: &Names) -> Self {
        let RunPlan {
            // No script has these, so `Run::question` refuses such a plan.
            clocks: _,
            schedule: _,
            seed: _,
            model,
            link_model,
            gst,
            end_time,
            events_min: _,
            inputs: _,
            requests,
            fault_events,
            traitors,
            twins,
            omitting,
            faulty,
            message_outcomes,
            extra_duplicates,
            lies,
            choices,
            timers,
            coins,
            default_choices,
            cycle_start,
        } = plan;
        let mut script = Self::default();

        // The faulty processes.
        for &(who, strategy) in traitors {
            script.push(Event::Traitor { process: who.0, strategy: strategy.into() });
        }
        for twin in twins {
            let input = twin.input.map(|value| names.of(value));
            script.push(Event::Twin { process: twin.of.0, input });
        }
        for who in faulty.iter().chain(omitting.iter().map(|omitter| &omitter.process)) {
            script.push(Event::Faulty { process: who.0 });
        }

        // The requests. A script that says nothing about them would get the default requests.
        if requests.is_empty() {
            script.push(Event::NoInput);
        }
        for request in requests {
            script.push(Event::Input {
                process: request.process.0,
                at: request.at.min(NEVER),
                number: request.number,
            });
        }

        // The faults, messages and timers.
        script.extend(faults(fault_events));
        for (id, lie) in lies {
            script.push(Event::Lie { message: (*id).into(), content: Lie::of(lie) });
        }
        for (id, outcome) in message_outcomes {
            script.push(delivery(*id, *outcome, extra_duplicates));
        }
        for (&(who, number), ticks) in timers {
            script.push(Event::Timeout { process: who.0, number, ticks: NEVER.min(*ticks) });
        }

        // The random choices. If the first option is the default, it need not be listed.
        if *default_choices {
            script.push(Event::FirstChoices(true));
        }
        for (&(who, first), &result) in choices {
            if result > 0 || !default_choices {
                script.push(Event::Choices { process: who.0, first, results: vec![result] });
            }
        }
        for (&toss, &heads) in coins {
            script.push(Event::Coin { toss, heads });
        }

        // The events that are about the whole run.
        script.extend(links(model, link_model));
        script.push(Event::Gst(NEVER.min(*gst)));
        if let Some(start) = *cycle_start {
            script.push(Event::Cycle(start));
        }
        script.push(Event::Until(NEVER.min(*end_time)));
        script
    }

    /// Returns the script of a run in rounds. A lie is given by its index where it has one and
    /// `is_exact` is set, since several may have one label.
    pub(crate) fn of_rounds(trace: &Trace, is_exact: bool) -> Self {
        let fault_kinds = trace.header.model.faults;
        let has_crash_faults = fault_kinds.is_some_and(|kinds| kinds.process == Faults::Crash);
        let mut script = Self::default();

        for event in &trace.events {
            let process = event.process;
            let round = event.round;
            let link = |from, to| Message { from, to, which: Which::Round(round) };
            let flip = |target, bit| Event::Flip {
                process,
                at: Moment::Round(round),
                target,
                bit: Some(bit),
            };

            match &event.kind {
                EventKind::Crash { reached, .. } if has_crash_faults => {
                    let reached = reached.iter().copied().filter(|receiver| *receiver != process);
                    script.push(Event::crash_in_round(process, round, reached.collect()));
                }
                EventKind::Send { to, message, honest, lie_index, flipped, .. } => {
                    // The trace has the honest message only if the sender has replaced it.
                    if honest.is_some() {
                        let content = match lie_index {
                            Some(index) if is_exact => Lie::Index(index.clone()),
                            _ => Lie::Label(message.clone()),
                        };
                        script.push(Event::Lie { message: link(process, *to), content });
                    }
                    if let Some(flipped) = flipped {
                        for bit in flipped.also.iter().chain([&flipped.bit]) {
                            script.push(flip(Target::Message { to: *to, skip: 0 }, *bit));
                        }
                    }
                }
                EventKind::Unsent { to, cause: UnsentCause::Silence, .. } => {
                    script.push(Event::Lie { message: link(process, *to), content: Lie::Silence });
                }
                EventKind::Unsent { to, cause: UnsentCause::Omission, .. } => {
                    script.push(Event::Omit { message: link(process, *to) });
                }
                EventKind::Missed { from, .. } => {
                    script.push(Event::OmitReceive { message: link(*from, process), delay: None });
                }
                EventKind::Flip { bit, .. } => script.push(flip(Target::State, *bit)),
                _ => {}
            }
        }

        // A faulty process may follow the protocol in this run. It must still be named, because the
        // requirements treat it differently from a correct process.
        let blamed = script.faulty(fault_kinds.is_some_and(|kinds| kinds.losses));
        for faulty in &trace.header.faulty {
            let is_faulty_from_start = matches!(faulty.kind, Fault::Traitor | Fault::Omission);
            if is_faulty_from_start && !blamed.contains(Process(faulty.process)) {
                script.push(Event::Faulty { process: faulty.process });
            }
        }
        script
    }

    /// Returns the processes that are faulty from the start of a run in rounds. One that crashes is
    /// correct until then, and a lossy link makes nobody faulty.
    pub(crate) fn faulty(&self, is_lossy: bool) -> ProcessSet {
        let blamed = self.iter().filter_map(|event| match event {
            Event::Traitor { process, .. } | Event::Faulty { process } => Some(*process),
            Event::Lie { message, .. } | Event::Omit { message } => Some(message.from),
            Event::OmitReceive { message, .. } if !is_lossy => Some(message.to),
            _ => None,
        });
        blamed.map(Process).collect()
    }
}

/// Returns the faults that cut the links between the sides of a partition, and that heal them. The
/// simulator cuts one direction at a time.
fn partition_faults(
    sides: &[Vec<u16>],
    one_way: bool,
    cut_at: Option<u64>,
    heal_at: Option<u64>,
) -> Vec<(u64, FaultEvent)> {
    let sending_sides = if one_way { 1 } else { sides.len() };

    let mut faults = Vec::new();
    for (index, senders) in sides.iter().enumerate().take(sending_sides) {
        for receivers in sides[..index].iter().chain(&sides[index + 1..]) {
            if let Some(at) = cut_at {
                faults.push((at, FaultEvent::Cut { from: set_of(senders), to: set_of(receivers) }));
            }
            if let Some(at) = heal_at {
                faults
                    .push((at, FaultEvent::Heal { from: set_of(senders), to: set_of(receivers) }));
            }
        }
    }
    faults
}

/// Returns the events of these faults, without those that cannot have an effect.
fn faults(faults: &[(u64, FaultEvent)]) -> Vec<Event> {
    let mut events = Vec::new();
    // The processes that have crashed, or that a flipped bit may have stopped.
    let mut may_be_down = BTreeSet::new();

    for (at, fault) in faults {
        // An event such as a pause of no length would be refused when the script is read.
        let event = Event::of_fault(*at, fault);
        if event.flaw().is_some() {
            continue;
        }

        match event {
            Event::Crash { process, .. } | Event::Flip { process, .. } => {
                may_be_down.insert(process);
            }
            // Only a process that is down can restart.
            Event::Restart { process, .. } if !may_be_down.contains(&process) => continue,
            _ => {}
        }
        events.push(event);
    }
    events
}

/// Returns the events that describe the links. Only a random draw loses a message in flight at a
/// crash, so a run that may have such losses needs all the odds.
fn links(model: &SystemModel, links: &RandomLinkModel) -> Vec<Event> {
    let RandomLinkModel {
        delay_ticks: (min, max),
        slow,
        slow_factor: factor,
        loss,
        duplication,
        orphaned,
    } = *links;
    let bound = model.delay_ticks;

    if orphaned == Probability::NEVER {
        let mut events = vec![Event::Delay { min: bound, max: bound }];
        // The factor decides when liveness is due.
        if model.timing == Timing::Asynchronous {
            events.push(Event::Slow { permille: 0, factor });
        }
        return events;
    }

    // A probability counts in units of 2^-16.
    let permille = |odds: Probability| (u32::from(odds.0) * 1_000).div_ceil(1 << 16);
    let mut events = vec![
        Event::CrashLoss(permille(orphaned)),
        Event::Delay { min, max },
        Event::DelayBound(bound),
        Event::Slow { permille: permille(slow), factor },
    ];
    if model.links == Links::Lossy {
        events.push(Event::Loss(permille(loss)));
        if model.duplicates {
            events.push(Event::Duplicate(permille(duplication)));
        }
    }
    events
}

/// Returns the event that gives a message its outcome. `extra_duplicates` has the delays of the
/// third and later copies of all messages.
fn delivery(
    id: MessageId,
    outcome: MessageOutcome,
    extra_duplicates: &[(MessageId, u64)],
) -> Event {
    let message = id.into();
    let delays = match outcome {
        MessageOutcome::Omitted => return Event::Omit { message },
        MessageOutcome::Missed(delay) => return Event::OmitReceive { message, delay: Some(delay) },
        MessageOutcome::Lost => Vec::new(),
        MessageOutcome::Arrives(delay) => vec![delay.min(NEVER)],
        MessageOutcome::Duplicated(first, second) => {
            let copies = extra_duplicates.iter().filter(|(original, _)| *original == id);
            [first, second].into_iter().chain(copies.map(|(_, delay)| *delay)).collect()
        }
    };
    Event::Deliver { message, delays }
}
