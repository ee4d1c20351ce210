//! Parses the options of a run in timed message passing: the link and clock model, and the times of
//! faults.

use std::collections::BTreeMap;

use quorate_kernel::{Faults, Group, Links, Process, ProcessSet, Setup, Timing, Value};
use quorate_protocols::ProtocolDescriptor;
use quorate_simulator::semantics::{FaultEvent, MidStepCrash, SystemModel};
use quorate_simulator::{MessageId, MessageOutcome, Probability, RandomLinkModel, ScriptedFaults};

use super::message_script::{names_a_message, parse_message_script};
use super::option_parsers::{read_process, read_protection, read_ticks, read_time_or_never};
use super::question::Question;
use quorate_cli::command_error::CommandError;

/// The timing and link model of a message-passing experiment, with its scripted events.
#[derive(Clone, Debug)]
pub(crate) struct TimedNetworkModel {
    pub(crate) conditions: SystemModel,
    /// The delay, loss and duplication model used for a single run.
    pub(crate) link_model: RandomLinkModel,
    /// The global stabilisation time in ticks, if the options determine it.
    pub(crate) gst: Option<u64>,
    /// The faults, delays and choices that the user scripted. They apply to every run, in addition
    /// to random ones.
    pub(crate) scripted: ScriptedFaults,
    /// The scripted requests as (time, process, value). If there are any, they replace the default
    /// inputs.
    pub(crate) requests: Vec<(u64, Process, String)>,
    /// The scripted Byzantine messages: the id of each honest message and the text that replaces
    /// it.
    pub(crate) lies: Vec<(MessageId, String)>,
    /// The crashes scripted by round, for a synchronous protocol: (round, process, receivers
    /// reached).
    pub(crate) round_crashes: Vec<(u16, Process, Vec<Process>)>,
}

impl TimedNetworkModel {
    /// Returns true if the timing, links and disks of this model are at least as reliable as the
    /// protocol assumes.
    pub(crate) fn is_within(&self, descriptor: &ProtocolDescriptor) -> bool {
        let SystemModel { timing, links, lossy_disks: forgetful, .. } = self.conditions;
        timing <= descriptor.timing && links <= descriptor.links && !forgetful
    }

    /// Returns true if nothing scripted refers to a particular process, so that the group can be
    /// shrunk.
    pub(crate) fn names_no_process(&self) -> bool {
        self.scripted.fault_events.is_empty()
            && self.scripted.faulty.is_empty()
            && self.scripted.message_outcomes.is_empty()
            && self.scripted.choices.is_empty()
            && self.scripted.timers.is_empty()
            && self.requests.is_empty()
            && self.round_crashes.is_empty()
    }

    /// Returns the scripted events, with crashes by round converted to times using `round_ticks`.
    pub(crate) fn script_with_round_crashes(&self, round_ticks: Option<u64>) -> ScriptedFaults {
        let mut scripted = self.scripted.clone();
        for (round, process, reached) in &self.round_crashes {
            let at = u64::from(*round - 1) * round_ticks.unwrap_or_default();
            let within = Some(MidStepCrash::reaching(reached.iter().copied().collect()));
            let crash = FaultEvent::Crash { process: *process, within, lost_records: 0 };
            scripted.fault_events.push((at, crash));
        }
        scripted
    }
}

/// Returns true if the protocol or the options require timed message passing instead of synchronous
/// rounds.
pub(crate) fn is_timed(question: &Question, descriptor: &ProtocolDescriptor) -> bool {
    let at_a_time = |text: &String| {
        text.split_once('@').is_some_and(|(_, when)| {
            let unit = when.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
            unit.starts_with("ms") || unit.starts_with("us") || unit.starts_with('s')
        })
    };
    let lists = [
        &question.restart,
        &question.partition,
        &question.pause,
        &question.clock,
        &question.request,
    ];
    let options = [&question.delay, &question.loss, &question.slow, &question.duplicate];
    !descriptor.in_rounds
        || question.timing.is_some_and(|timing| timing != Timing::Synchronous)
        || question.links.is_some_and(|links| links != Links::Lossy)
        || lists.iter().any(|list| !list.is_empty())
        || !question.message.is_empty()
        || !question.choices.is_empty()
        || !question.timeout.is_empty()
        || options.iter().any(|option| option.is_some())
        || question.gst.is_some()
        || question.until.is_some()
        || question.fifo
        || question.lossy_disks
        || question.crash.iter().chain(&question.flip).any(at_a_time)
        || question
            .lie
            .iter()
            .chain(&question.omit)
            .chain(&question.omit_receive)
            .any(|t| names_a_message(t))
}

/// Returns true if processes may restart. Beside worse faults than crashes they do so only in a
/// protocol that is made for both.
fn has_restarts(question: &Question, descriptor: &ProtocolDescriptor, faults: Faults) -> bool {
    match faults <= Faults::Crash {
        true => descriptor.restarts || !question.restart.is_empty(),
        false => descriptor.restarts && descriptor.faults == faults,
    }
}

/// Parses the timing, link and fault options of a timed experiment.
pub(crate) fn read_timed(
    question: &Question,
    descriptor: &ProtocolDescriptor,
    group: Group,
    faults: Faults,
) -> Result<TimedNetworkModel, CommandError> {
    let timing = question.timing.unwrap_or(descriptor.timing);
    let script = parse_message_script(question, group)?;
    let failing = |outcome: &MessageOutcome| {
        matches!(outcome, MessageOutcome::Lost | MessageOutcome::Duplicated(..))
    };
    let lossy = question.loss.is_some() || question.duplicate.is_some();
    let links = match question.links {
        Some(given) => given,
        None if lossy || script.outcomes.values().any(failing) => Links::Lossy,
        None => descriptor.links,
    };
    let delay_ticks = question.delay.as_deref().map(read_delay_range).transpose()?;
    let (least, most) = delay_ticks.unwrap_or((Setup::DELAY_TICKS / 10, Setup::DELAY_TICKS));
    let mut conditions = SystemModel::of(group, timing, links, faults);
    conditions.fifo = question.fifo || descriptor.fifo;
    conditions.duplicates = !question.search.no_duplicates && descriptor.duplicates;
    conditions.delay_ticks = most;
    conditions.restarts = has_restarts(question, descriptor, faults);
    let fault_events = read_fault_events(question, group)?;
    let loses_records = |(_, fault_event): &(u64, FaultEvent)| match fault_event {
        FaultEvent::Crash { lost_records, .. } => *lost_records > 0,
        _ => false,
    };
    conditions.protection = read_protection(question.protect.as_deref())?;
    conditions.lossy_disks = question.lossy_disks || fault_events.iter().any(loses_records);
    let gst = question.gst.as_deref().map(read_ticks).transpose()?;
    let has_slow_messages = question.timing.is_some() && timing != Timing::Synchronous;
    let percent = |given: &Option<String>| given.as_deref().map(read_percent).transpose();
    let named = question.faulty.iter().map(|name| read_process(name, group));
    let mut faulty =
        named.chain(script.faulty.into_iter().map(Ok)).collect::<Result<Vec<_>, _>>()?;
    faulty.sort();
    faulty.dedup();
    let scripted = ScriptedFaults {
        events_min: 0,
        delay_ticks,
        slow: percent(&question.slow)?,
        loss: percent(&question.loss)?,
        duplication: percent(&question.duplicate)?,
        fault_events,
        faulty,
        message_outcomes: script.outcomes,
        choices: read_choices(question, group)?,
        timers: read_timeouts(question, group)?,
        default_choices: question.choices.iter().any(|value| value == "first"),
        gst,
        end_time: question.until.as_deref().map(read_ticks).transpose()?,
    };
    let default_slow = Probability::permille(if has_slow_messages { 200 } else { 0 });
    let link_model = RandomLinkModel {
        delay_ticks: (least, most),
        slow: scripted.slow.unwrap_or(default_slow),
        slow_factor: 10,
        loss: scripted.loss.unwrap_or(Probability::NEVER),
        duplication: scripted.duplication.unwrap_or(Probability::NEVER),
        orphaned: Probability::NEVER,
    };
    Ok(TimedNetworkModel {
        conditions,
        link_model,
        gst: gst.or((has_slow_messages && timing == Timing::Partial).then_some(20 * most)),
        scripted,
        lies: script.lies,
        requests: question
            .request
            .iter()
            .map(|text| read_request(text, group))
            .collect::<Result<_, _>>()?,
        round_crashes: read_round_crashes(question, descriptor, group)?,
    })
}

/// Parses `5ms` or `1ms..10ms` into the minimum and maximum delay in ticks.
fn read_delay_range(text: &str) -> Result<(u64, u64), CommandError> {
    let (least, most) = match text.split_once("..") {
        Some((least, most)) => (read_ticks(least)?, read_ticks(most)?),
        None => (read_ticks(text)?, read_ticks(text)?),
    };
    if most == 0 || least > most {
        return Err(CommandError::usage(format!(
            "{text:?} is not a delay: it must be more than 0, with the larger time last"
        )));
    }
    Ok((least, most))
}

fn read_percent(text: &str) -> Result<Probability, CommandError> {
    let number = text.trim().trim_end_matches('%').parse::<f64>().unwrap_or(f64::NAN);
    if (0.0..=100.0).contains(&number) {
        return Ok(Probability::permille((number * 10.0).round() as u32));
    }
    Err(CommandError::usage(format!("{text:?} is not a percentage: give a number from 0 to 100")))
}

/// Parses the prefix `PROCESS@TIME` of a scripted fault. Returns the time, the process and the
/// remaining text.
fn read_process_at_time(text: &str, group: Group) -> Result<(u64, Process, &str), CommandError> {
    let (who, rest) = text.split_once('@').ok_or_else(|| {
        CommandError::usage(format!("{text:?} does not say when: write it as p3@150ms"))
    })?;
    let end = rest.find(|c: char| !(c.is_ascii_alphanumeric() || c == '.')).unwrap_or(rest.len());
    Ok((read_ticks(&rest[..end])?, read_process(who, group)?, &rest[end..]))
}

/// Parses `PROCESS@FROM..TO` into (from, to, process).
fn read_process_interval(text: &str, group: Group) -> Result<(u64, u64, Process), CommandError> {
    let (who, span) = text.split_once('@').unwrap_or((text, ""));
    let (from, to) = read_interval(span, text)?;
    Ok((from, to, read_process(who, group)?))
}

fn read_interval(span: &str, whole: &str) -> Result<(u64, u64), CommandError> {
    let parts = span.split_once("..").ok_or_else(|| {
        CommandError::usage(format!("{whole:?} does not say how long: write it with @100ms..2s"))
    })?;
    let (from, to) = (read_ticks(parts.0)?, read_ticks(parts.1)?);
    if from >= to {
        return Err(CommandError::usage(format!("{whole:?} ends before it begins")));
    }
    Ok((from, to))
}

fn read_list(text: &str, group: Group) -> Result<ProcessSet, CommandError> {
    let names = text.split(',').filter(|name| !name.trim().is_empty());
    names.map(|name| read_process(name, group)).collect()
}

fn read_fault_events(
    question: &Question,
    group: Group,
) -> Result<Vec<(u64, FaultEvent)>, CommandError> {
    let mut fault_events = Vec::new();
    for text in question.crash.iter().filter(|text| !names_a_round(text)) {
        fault_events.push(read_crash(text, group)?);
    }
    for text in &question.restart {
        let (at, process, rest) = read_process_at_time(text, group)?;
        reject_suffix(text, rest, "p3@900ms")?;
        let crashes = |crash: &String| crash.split('@').next() == text.split('@').next();
        // A process that detects a flipped bit stops too.
        if !question.crash.iter().chain(&question.flip).any(crashes) {
            return Err(CommandError::usage(format!(
                "{text:?} restarts a process that is up: say when {process} crashes, as in --crash \
                 {process}@10ms"
            )));
        }
        fault_events.push((at, FaultEvent::Restart { process }));
    }
    for text in &question.partition {
        read_partition(text, group, &mut fault_events)?;
    }
    for text in &question.pause {
        let (from, to, process) = read_process_interval(text, group)?;
        fault_events.push((from, FaultEvent::Pause { process, ticks: to - from }));
    }
    for text in &question.clock {
        fault_events.push(read_clock(text, group)?);
    }
    for text in question.flip.iter().filter(|text| !names_a_round(text)) {
        fault_events.push(read_flip(text, group)?);
    }
    fault_events.sort_by_key(|(at, _)| *at);
    Ok(fault_events)
}

fn reject_suffix(text: &str, rest: &str, right: &str) -> Result<(), CommandError> {
    if rest.is_empty() {
        return Ok(());
    }
    Err(CommandError::usage(format!("{text:?} has trailing text: write it as {right}")))
}

/// Returns true if a fault's time is a round number, as in `p3@2`.
fn names_a_round(text: &str) -> bool {
    text.split_once('@').is_some_and(|(_, when)| {
        let unit = when.trim_start_matches(|c: char| c.is_ascii_digit());
        unit.len() < when.len() && (unit.is_empty() || unit.starts_with([':', '#', '/']))
    })
}

fn read_crash(text: &str, group: Group) -> Result<(u64, FaultEvent), CommandError> {
    let (at, process, rest) = read_process_at_time(text, group)?;
    let (rest, forgotten) = match rest.split_once('/') {
        None => (rest, 0),
        Some((rest, count)) => {
            let count = count.parse().map_err(|_| {
                CommandError::usage(format!(
                    "{count:?} is not a number of records, as in p3@150ms/2"
                ))
            })?;
            (rest, count)
        }
    };
    let within = match rest.strip_prefix(':') {
        Some(list) => Some(MidStepCrash::reaching(read_list(list, group)?)),
        None => {
            reject_suffix(text, rest, "p3@150ms, p3@150ms:p0,p1 or p3@150ms/2")?;
            None
        }
    };
    Ok((at, FaultEvent::Crash { process, within, lost_records: forgotten }))
}

fn read_partition(
    text: &str,
    group: Group,
    fault_events: &mut Vec<(u64, FaultEvent)>,
) -> Result<(), CommandError> {
    let (sides, span) = text.split_once('@').ok_or_else(|| {
        CommandError::usage(format!("{text:?} does not say when: write 'p0,p1|p2,p3@100ms..2s'"))
    })?;
    let (from, to) = read_interval(span, text)?;
    let mut cut = |left: &ProcessSet, right: &ProcessSet| {
        let (left, right) = (left.clone(), right.clone());
        fault_events.push((from, FaultEvent::Cut { from: left.clone(), to: right.clone() }));
        fault_events.push((to, FaultEvent::Heal { from: left, to: right }));
    };
    let one_way = sides.contains('>');
    let parts: Vec<ProcessSet> =
        sides.split(['>', '|']).map(|side| read_list(side, group)).collect::<Result<_, _>>()?;
    let mut taken = ProcessSet::new();
    for who in parts.iter().flat_map(ProcessSet::iter) {
        if !taken.insert(who) {
            return Err(CommandError::usage(format!("{text:?} has {who} on two sides")));
        }
    }
    if parts.len() >= 2 && parts.iter().any(ProcessSet::is_empty) {
        return Err(CommandError::usage(format!("{text:?} has an empty side")));
    }
    if one_way {
        let [left, right] = parts.as_slice() else {
            return Err(CommandError::usage(format!(
                "{text:?} has more than two sides: write 'p0>p1,p2@100ms..2s'"
            )));
        };
        cut(left, right);
        return Ok(());
    }
    if parts.len() < 2 {
        return Err(CommandError::usage(format!(
            "{text:?} has one side only: write 'p0,p1|p2,p3@100ms..2s'"
        )));
    }
    for (at, one) in parts.iter().enumerate() {
        for (_, other) in parts.iter().enumerate().filter(|(index, _)| *index != at) {
            cut(one, other);
        }
    }
    Ok(())
}

fn read_clock(text: &str, group: Group) -> Result<(u64, FaultEvent), CommandError> {
    let (at, process, rest) = read_process_at_time(text, group)?;
    let bad = || {
        CommandError::usage(format!(
            "{text:?} is not a clock: write p1@20ms+5ms, p1@20ms-5ms or p1@20ms*1.1"
        ))
    };
    if let Some(factor) = rest.strip_prefix('*') {
        let factor: f64 = factor.parse().map_err(|_| bad())?;
        if !(0.01..=100.0).contains(&factor) {
            return Err(bad());
        }
        let ppm = ((factor - 1.0) * 1e6).round() as i32;
        return Ok((at, FaultEvent::Drift { process, ppm }));
    }
    let (sign, ticks) = match (rest.strip_prefix('+'), rest.strip_prefix('-')) {
        (Some(ticks), _) => (1, ticks),
        (_, Some(ticks)) => (-1, ticks),
        _ => return Err(bad()),
    };
    Ok((at, FaultEvent::ClockJump { process, ticks: sign * read_ticks(ticks)? as i64 }))
}

fn read_flip(text: &str, group: Group) -> Result<(u64, FaultEvent), CommandError> {
    let (location, bit) = match text.split_once('#') {
        None => (text, 0),
        Some((location, digits)) => {
            let bit = digits.parse().map_err(|_| {
                CommandError::usage(format!(
                    "{digits:?} is not the number of a bit, as in p2@30ms#5"
                ))
            })?;
            (location, bit)
        }
    };
    let (at, process, rest) = read_process_at_time(location, group)?;
    let fault_event = match rest.strip_prefix(':') {
        None => {
            reject_suffix(text, rest, "p2@30ms#5, p2@30ms:p1#0 or p2@30ms:disk0#1")?;
            FaultEvent::FlipState { process, bit }
        }
        Some(what) => match what.strip_prefix("disk") {
            None => {
                let (to, skip) = what.split_once('+').unwrap_or((what, "0"));
                let skip = skip.parse().map_err(|_| {
                    CommandError::usage(format!(
                        "{skip:?} is not a number of messages: write {to}+1"
                    ))
                })?;
                FaultEvent::FlipMessage { from: process, to: read_process(to, group)?, skip, bit }
            }
            Some(record) => {
                let record = record.parse().map_err(|_| {
                    CommandError::usage(format!(
                        "{record:?} is not the number of a record: write disk0"
                    ))
                })?;
                FaultEvent::FlipRecord { process, record, bit }
            }
        },
    };
    Ok((at, fault_event))
}

fn read_request(text: &str, group: Group) -> Result<(u64, Process, String), CommandError> {
    let (at, process, rest) = read_process_at_time(text, group)?;
    let value = rest.strip_prefix('=').ok_or_else(|| {
        CommandError::usage(format!(
            "{text:?} does not give the requested value: write it as p1@7.5ms=1"
        ))
    })?;
    Ok((at, process, value.trim().to_string()))
}

fn read_choices(
    question: &Question,
    group: Group,
) -> Result<BTreeMap<(Process, u32), u32>, CommandError> {
    let mut choices = BTreeMap::new();
    for text in question.choices.iter().filter(|text| !["first", "random"].contains(&text.as_str()))
    {
        let bad =
            || CommandError::usage(format!("{text:?} is invalid: write random, first or p1=2,0"));
        let (who, list) = text.split_once('=').ok_or_else(bad)?;
        let who = read_process(who, group)?;
        for (index, chosen) in list.split(',').enumerate() {
            let chosen = chosen.trim().parse().map_err(|_| bad())?;
            choices.insert((who, index as u32), chosen);
        }
    }
    Ok(choices)
}

/// Parses the `--timeout` options, such as `p1#2=5ms`.
fn read_timeouts(
    question: &Question,
    group: Group,
) -> Result<BTreeMap<(Process, u32), u64>, CommandError> {
    let read = |text: &String| {
        let bad = || {
            CommandError::usage(format!(
                "{text:?} is not a timeout: write it as 'p1#2=5ms', or =never"
            ))
        };
        let (timer, time) = text.split_once('=').ok_or_else(bad)?;
        let (who, number) = timer.split_once('#').ok_or_else(bad)?;
        let number = number.trim().parse().map_err(|_| bad())?;
        Ok(((read_process(who, group)?, number), read_time_or_never(time)?))
    };
    question.timeout.iter().map(read).collect()
}

/// Parses crashes scripted by round, which are valid only for a round-based protocol.
fn read_round_crashes(
    question: &Question,
    descriptor: &ProtocolDescriptor,
    group: Group,
) -> Result<Vec<(u16, Process, Vec<Process>)>, CommandError> {
    let round_crashes =
        question.crash.iter().chain(&question.flip).filter(|text| names_a_round(text));
    let is_refused = |text: &&String| {
        !descriptor.in_rounds || text.contains('#') || question.flip.contains(text)
    };
    if let Some(text) = round_crashes.clone().find(is_refused) {
        return Err(CommandError::usage(format!(
            "{text:?} names a round, but this is a timed run: write it as p3@150ms"
        )));
    }
    let read = |text: &String| {
        let (who, when) = text.split_once('@').unwrap_or((text, ""));
        let (round, list) = when.split_once(':').unwrap_or((when, ""));
        let round = round.parse::<u16>().ok().filter(|round| *round > 0).ok_or_else(|| {
            CommandError::usage(format!(
                "{text:?} names no round: rounds are 1, 2, ..., as in p3@2"
            ))
        })?;
        let reached = read_list(list, group)?.iter().collect();
        Ok((round, read_process(who, group)?, reached))
    };
    round_crashes.map(read).collect()
}

/// Parses the value of a request, given by name or by number.
pub(crate) fn value_of(
    text: &str,
    names: &quorate_simulator::semantics::ValueNames,
) -> Option<Value> {
    let named = names.0.iter().position(|name| name == text).map(|at| Value(at as u16));
    named.or_else(|| text.parse().ok().map(Value))
}
