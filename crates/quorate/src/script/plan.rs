//! Converts between the events of a script and the plans of the simulator.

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
        let (at, step) = match moment {
            Moment::Round(round) => (u64::from(round - 1) * round_ticks, Some(Step::default())),
            Moment::Time(at) => (at, None),
        };
        let fault = match *self {
            Self::Crash { ref within, lost_records, .. } => {
                let within = within.clone().or(step).map(|step| MidStepCrash {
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
                let lie = content.choice().unwrap_or(LieChoice::Silence);
                FaultEvent::SpontaneousLie { from: process, to: Process(message.to), lie }
            }
            Self::Partition { ref sides, one_way, from: start, until } => {
                let mut faults = Vec::new();
                for (index, from) in
                    sides.iter().enumerate().take(if one_way { 1 } else { sides.len() })
                {
                    for to in sides[..index].iter().chain(&sides[index + 1..]) {
                        let (from, to) = (set_of(from), set_of(to));
                        let cut = FaultEvent::Cut { from: from.clone(), to: to.clone() };
                        faults.extend(start.map(|at| (at, cut)));
                        faults.extend(until.map(|at| (at, FaultEvent::Heal { from, to })));
                    }
                }
                return faults;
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
            FaultEvent::Cut { ref from, ref to } | FaultEvent::Heal { ref from, ref to } => {
                let (sides, is_cut) =
                    (vec![ids(from), ids(to)], matches!(fault, FaultEvent::Cut { .. }));
                Self::Partition {
                    sides,
                    one_way: true,
                    from: is_cut.then_some(at),
                    until: (!is_cut).then_some(at),
                }
            }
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
        let mut all = Self::default();
        all.extend(
            traitors
                .iter()
                .map(|&(who, how)| Event::Traitor { process: who.0, strategy: how.into() }),
        );
        all.extend(twins.iter().map(|twin| Event::Twin {
            process: twin.of.0,
            input: twin.input.map(|value| names.of(value)),
        }));
        let faulty = faulty.iter().chain(omitting.iter().map(|omitter| &omitter.process));
        all.extend(faulty.map(|who| Event::Faulty { process: who.0 }));
        all.extend(requests.is_empty().then_some(Event::NoInput));
        all.extend(requests.iter().map(|request| Event::Input {
            process: request.process.0,
            at: request.at.min(NEVER),
            number: request.number,
        }));
        all.extend(faults(fault_events));
        all.extend(
            lies.iter()
                .map(|(id, lie)| Event::Lie { message: (*id).into(), content: Lie::of(lie) }),
        );
        all.extend(
            message_outcomes.iter().map(|(id, outcome)| delivery(*id, *outcome, extra_duplicates)),
        );
        all.extend(timers.iter().map(|(&(who, number), ticks)| Event::Timeout {
            process: who.0,
            number,
            ticks: NEVER.min(*ticks),
        }));
        all.extend(default_choices.then_some(Event::FirstChoices(true)));
        let choices = choices.iter().filter(|(_, result)| **result > 0 || !default_choices);
        all.extend(choices.map(|(&(who, first), result)| Event::Choices {
            process: who.0,
            first,
            results: vec![*result],
        }));
        all.extend(coins.iter().map(|(&toss, &heads)| Event::Coin { toss, heads }));
        all.extend(links(model, link_model));
        all.push(Event::Gst(NEVER.min(*gst)));
        all.extend(cycle_start.map(Event::Cycle));
        all.push(Event::Until(NEVER.min(*end_time)));
        all
    }

    /// Returns the script of a run in rounds. A lie is given by its index where it has one and
    /// `is_exact` is set, since several may have one label.
    pub(crate) fn of_rounds(trace: &Trace, is_exact: bool) -> Self {
        let mut all = Self::default();
        for event in &trace.events {
            let (process, round) = (event.process, event.round);
            let link = |from, to| Message { from, to, which: Which::Round(round) };
            let flip = |target, bit| Event::Flip {
                process,
                at: Moment::Round(round),
                target,
                bit: Some(bit),
            };
            match &event.kind {
                EventKind::Crash { reached, .. }
                    if trace
                        .header
                        .model
                        .faults
                        .is_some_and(|faults| faults.process == Faults::Crash) =>
                {
                    let reached = reached.iter().copied().filter(|receiver| *receiver != process);
                    all.push(Event::crash_in_round(process, round, reached.collect()));
                }
                EventKind::Send { to, message, honest, lie_index, flipped, .. } => {
                    let index = lie_index.clone().filter(|_| is_exact);
                    let content = index.map_or_else(|| Lie::Label(message.clone()), Lie::Index);
                    all.extend(
                        honest
                            .as_ref()
                            .map(|_| Event::Lie { message: link(process, *to), content }),
                    );
                    let bits = flipped.iter().flat_map(|flip| flip.also.iter().chain([&flip.bit]));
                    all.extend(bits.map(|bit| flip(Target::Message { to: *to, skip: 0 }, *bit)));
                }
                EventKind::Unsent { to, cause: UnsentCause::Silence, .. } => {
                    all.push(Event::Lie { message: link(process, *to), content: Lie::Silence })
                }
                EventKind::Unsent { to, cause: UnsentCause::Omission, .. } => {
                    all.push(Event::Omit { message: link(process, *to) })
                }
                EventKind::Missed { from, .. } => {
                    all.push(Event::OmitReceive { message: link(*from, process), delay: None })
                }
                EventKind::Flip { bit, .. } => all.push(flip(Target::State, *bit)),
                _ => {}
            }
        }
        // A faulty process may follow the protocol in this run.
        let blamed = all.faulty(trace.header.model.faults.is_some_and(|faults| faults.losses));
        let faulty = trace
            .header
            .faulty
            .iter()
            .filter(|faulty| matches!(faulty.kind, Fault::Traitor | Fault::Omission));
        let others = faulty
            .map(|faulty| faulty.process)
            .filter(|process| !blamed.contains(Process(*process)));
        all.extend(others.map(|process| Event::Faulty { process }));
        all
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

/// Returns the events of these faults, without those that cannot have an effect.
fn faults(faults: &[(u64, FaultEvent)]) -> Vec<Event> {
    let (mut events, mut hit) = (Vec::new(), BTreeSet::new());
    for (at, fault) in faults {
        let event = Event::of_fault(*at, fault);
        match event {
            _ if event.flaw().is_some() => continue,
            Event::Crash { process, .. } | Event::Flip { process, .. } => _ = hit.insert(process),
            Event::Restart { process, .. } if !hit.contains(&process) => continue,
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
    let (bound, is_lossy) = (model.delay_ticks, model.links == Links::Lossy);
    if orphaned == Probability::NEVER {
        // The factor decides when liveness is due.
        let slow =
            (model.timing == Timing::Asynchronous).then_some(Event::Slow { permille: 0, factor });
        return [Event::Delay { min: bound, max: bound }].into_iter().chain(slow).collect();
    }
    let permille = |odds: Probability| (u32::from(odds.0) * 1_000).div_ceil(1 << 16);
    let mut all = vec![
        Event::CrashLoss(permille(orphaned)),
        Event::Delay { min, max },
        Event::DelayBound(bound),
        Event::Slow { permille: permille(slow), factor },
    ];
    all.extend(is_lossy.then_some(Event::Loss(permille(loss))));
    all.extend((is_lossy && model.duplicates).then_some(Event::Duplicate(permille(duplication))));
    all
}

fn delivery(id: MessageId, outcome: MessageOutcome, more: &[(MessageId, u64)]) -> Event {
    let message = id.into();
    let delays = match outcome {
        MessageOutcome::Omitted => return Event::Omit { message },
        MessageOutcome::Missed(delay) => return Event::OmitReceive { message, delay: Some(delay) },
        MessageOutcome::Lost => Vec::new(),
        MessageOutcome::Arrives(delay) => vec![delay.min(NEVER)],
        MessageOutcome::Duplicated(first, again) => {
            let more = more.iter().filter(|(other, _)| *other == id).map(|(_, delay)| *delay);
            [first, again].into_iter().chain(more).collect()
        }
    };
    Event::Deliver { message, delays }
}
