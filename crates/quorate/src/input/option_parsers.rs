//! Parsers for individual option values: group sizes, values, processes, faults and times.

use quorate_cli::units::duration;

use quorate_catalogue::{Catalogue, CatalogueEntry};
use quorate_kernel::{Domain, Faults, Group, Problem, Process, Value};
use quorate_problems::{AtomicCommitment, CoordinatedAttack};
use quorate_protocols::{MutantInfo, ProtocolDescriptor};
use quorate_simulator::NEVER;
use quorate_simulator::semantics::{BitFlipProtection, ByzantineStrategy, ValueNames};

use super::embedded_scenarios;
use super::question::{Question, ValueDomainSpec};
use super::scripted_fault::{ScriptedFault, TraitorBehaviour};
use quorate_cli::command_error::{CommandError, hint};

/// Looks up a protocol by name, or its variant with signed messages if `signed`.
pub(crate) fn find_protocol<'c>(
    catalogue: &'c Catalogue,
    name: &str,
    signed: bool,
) -> Result<&'c CatalogueEntry, CommandError> {
    let Some(entry) = catalogue.find(name) else {
        let names = catalogue
            .descriptors()
            .flat_map(|descriptor| descriptor.aliases.iter().copied().chain([descriptor.name]));
        let near = hint(name, names.chain(embedded_scenarios::names()));
        return Err(CommandError::usage(format!(
            "unknown protocol or scenario {name:?}{near} (`quorate list` shows the protocols, \
             `quorate list --scenarios` the scenarios)"
        )));
    };
    let descriptor = &entry.descriptor;
    if !signed || descriptor.signed {
        return Ok(entry);
    }
    catalogue.find(&format!("{}-signed", descriptor.name)).ok_or_else(|| {
        let name = descriptor.name;
        CommandError::usage(format!(
            "{name} has no signed form; sm and dolev-strong sign their messages"
        ))
    })
}

/// Looks up a mutant (a deliberately faulty variant) of a protocol by name.
pub(crate) fn read_mutant(
    descriptor: &ProtocolDescriptor,
    name: &str,
) -> Result<MutantInfo, CommandError> {
    let known = descriptor.mutant_variants.iter().find(|mutant| mutant.id == name).cloned();
    known.ok_or_else(|| {
        let near = hint(name, descriptor.mutant_variants.iter().map(|mutant| mutant.id.as_str()));
        let protocol = descriptor.name;
        CommandError::usage(format!(
            "{protocol} has no mutant {name:?}{near} (`quorate explain {protocol}` lists them)"
        ))
    })
}

pub(crate) fn read_group(
    descriptor: &ProtocolDescriptor,
    n: Option<i64>,
    f: Option<i64>,
) -> Result<Group, CommandError> {
    for (name, given) in [("n", n), ("f", f)] {
        if let Some(given) = given.filter(|given| !(0..=60_000).contains(given)) {
            return Err(CommandError::usage(format!(
                "{name} must be between 0 and 60000, not {given}"
            )));
        }
    }
    let admits = |n: u16, f: u16| (descriptor.bound.admits)(Group { n, f });
    let most = if admits(2, 1) || admits(60_000, 1) { 1 } else { 0 };
    let (n, f) = match (n.map(|n| n as u16), f.map(|f| f as u16)) {
        (Some(n), Some(f)) => (n, f),
        (Some(n), None) => {
            let inside = (1..n).rev().find(|f| admits(n, *f));
            (n, inside.unwrap_or(most.min(n.saturating_sub(1))))
        }
        (None, f) => {
            let f = f.unwrap_or(most);
            let three = |admitted| (f + 1..=60_000).find(|n| *n >= 3 && admits(*n, admitted));
            let fewer = |admitted| (f + 1..3).rev().find(|n| admits(*n, admitted));
            let fits = |admitted| three(admitted).or_else(|| fewer(admitted));
            // If no n tolerates f faults, choose an n that at least suits the protocol without
            // faults.
            (fits(f).or_else(|| fits(0)).unwrap_or(f.max(2) + 1), f)
        }
    };
    if n == 0 {
        return Err(CommandError::usage("n must be at least 1"));
    }
    if f >= n {
        let text =
            format!("f must be below n: with n = {n}, at most {} of them can be faulty", n - 1);
        return Err(CommandError::usage(text));
    }
    Ok(Group { n, f })
}

pub(crate) fn read_domain(
    descriptor: &ProtocolDescriptor,
    values: Option<&ValueDomainSpec>,
) -> Result<(Domain, ValueNames), CommandError> {
    let size = match values {
        None => 2,
        Some(ValueDomainSpec::Count(count)) => *count,
        Some(ValueDomainSpec::Names(names)) => names.len() as i64,
    };
    if !(2..=1000).contains(&size) {
        let text = format!("there must be between 2 and 1000 values to propose, not {size}");
        return Err(CommandError::usage(text));
    }
    let names = match values {
        Some(ValueDomainSpec::Names(names)) => {
            validate_value_names(names)?;
            ValueNames(names.clone())
        }
        _ => default_names(descriptor, Domain { size: size as u16 }),
    };
    Ok((Domain { size: size as u16 }, names))
}

/// Returns the default names of values: abort and commit, retreat and attack, or numbers.
pub(crate) fn default_names(descriptor: &ProtocolDescriptor, domain: Domain) -> ValueNames {
    if descriptor.problem == AtomicCommitment::NAME && domain.size == 2 {
        return ValueNames(vec!["abort".into(), "commit".into()]);
    }
    let orders = descriptor.one_input || descriptor.problem == CoordinatedAttack::NAME;
    if orders && domain.size == 2 {
        return ValueNames(vec!["retreat".into(), "attack".into()]);
    }
    ValueNames(domain.values().map(|value| value.to_string()).collect())
}

/// Checks that value names are distinct and contain no separators, since they appear in lists and
/// lies.
fn validate_value_names(names: &[String]) -> Result<(), CommandError> {
    for (at, name) in names.iter().enumerate() {
        let bad = |c: char| c.is_whitespace() || c.is_control() || ",;=".contains(c);
        if name.is_empty() || name.contains(bad) {
            return Err(CommandError::usage(format!(
                "{name:?} cannot be the name of a value: take a word without blanks and commas"
            )));
        }
        if names[..at].contains(name) {
            return Err(CommandError::usage(format!("two values have the name {name:?}")));
        }
    }
    Ok(())
}

fn read_value(text: &str, domain: Domain, names: &ValueNames) -> Result<Value, CommandError> {
    let named = names.0.iter().position(|name| name == text);
    let number = named.map(|at| at as u16).or_else(|| text.parse().ok());
    match number.map(Value).filter(|value| domain.contains(*value)) {
        Some(value) => Ok(value),
        None => Err(CommandError::usage(format!(
            "{text:?} is not a value; the values are {} (more with --values)",
            names.0.join(", ")
        ))),
    }
}

pub(crate) fn read_inputs(
    given: &[String],
    descriptor: &ProtocolDescriptor,
    group: Group,
    distinguished: Process,
    domain: Domain,
    names: &ValueNames,
) -> Result<Vec<Option<Value>>, CommandError> {
    let is_no_input = |text: &str| text == "-" && !descriptor.in_rounds;
    let values: Vec<Option<Value>> = given
        .iter()
        .map(|text_value| match text_value {
            text if is_no_input(text) => Ok(None),
            text => read_value(text, domain, names).map(Some),
        })
        .collect::<Result<_, _>>()?;
    let all = values.len() == group.size();
    if descriptor.one_input && (all || values.len() == 1) {
        let order = if all { values[distinguished.index()] } else { values[0] };
        return Ok(group.processes().map(|p| order.filter(|_| p == distinguished)).collect());
    }
    if !all {
        let (given, n) = (values.len(), group.n);
        let wanted =
            if descriptor.one_input { "one, the commander's".into() } else { n.to_string() };
        return Err(CommandError::usage(format!(
            "{given} inputs were given; {} takes {wanted}",
            descriptor.name
        )));
    }
    Ok(values)
}

/// Parses a process name such as `p3`.
pub(crate) fn read_process(text: &str, group: Group) -> Result<Process, CommandError> {
    let number = text.trim().strip_prefix('p').and_then(|digits| digits.parse::<u16>().ok());
    match number {
        Some(number) if number < group.n => Ok(Process(number)),
        Some(number) => {
            let last = group.n - 1;
            Err(CommandError::usage(format!(
                "there is no p{number}: the processes are p0 to p{last}"
            )))
        }
        None => Err(CommandError::usage(format!(
            "{text:?} is not a process; processes are p0, p1, ..."
        ))),
    }
}

/// Parses the other endpoint of a link, which must differ from `process`.
fn read_peer(text: &str, process: Process, group: Group) -> Result<Process, CommandError> {
    match read_process(text, group)? {
        other if other == process => Err(CommandError::usage(format!(
            "a message from {process} to itself cannot fail: name another process after the colon"
        ))),
        other => Ok(other),
    }
}

/// Parses the prefix `PROCESS@ROUND`. Returns the round, the process and the remaining text.
fn read_process_at_round(text: &str, group: Group) -> Result<(u16, Process, String), CommandError> {
    let (who, rest) = text.split_once('@').ok_or_else(|| {
        CommandError::usage(format!(
            "{text:?} does not say when: write it as p3@2, for p3 in round 2"
        ))
    })?;
    let digits: String = rest.chars().take_while(char::is_ascii_digit).collect();
    let round = digits.parse::<u16>().ok().filter(|round| *round > 0).ok_or_else(|| {
        CommandError::usage(format!("{text:?} names no round: rounds are 1, 2, ..., as in p3@2"))
    })?;
    Ok((round, read_process(who, group)?, rest[digits.len()..].to_string()))
}

/// Parses the scripted faults of a round-based run.
pub(crate) fn read_scripted_faults(
    question: &Question,
    group: Group,
) -> Result<Vec<(u16, ScriptedFault)>, CommandError> {
    let mut written = Vec::new();
    for text in &question.crash {
        written.push(read_crash(text, group)?);
    }
    for text in &question.lie {
        written.push(read_lie(text, group)?);
    }
    for text in &question.omit {
        let (round, from, to) = read_link(text, group)?;
        written.push((round, ScriptedFault::OmitSend { from, to }));
    }
    for text in &question.omit_receive {
        let (round, to, from) = read_link(text, group)?;
        written.push((round, ScriptedFault::OmitReceive { to, from }));
    }
    for text in &question.flip {
        written.push(read_flip(text, group)?);
    }
    Ok(written)
}

/// Rejects a process that is named as a traitor twice or is scripted to crash twice.
pub(crate) fn reject_duplicate_faults(
    traitors: &[(Process, TraitorBehaviour)],
    written: &[(u16, ScriptedFault)],
) -> Result<(), CommandError> {
    let crashes = written.iter().filter_map(|(_, written)| match written {
        ScriptedFault::Crash { process, .. } => Some(*process),
        _ => None,
    });
    let kinds: [(&str, Vec<Process>); 2] = [
        ("is named as a traitor twice: give one strategy", traitors.iter().map(|t| t.0).collect()),
        ("crashes twice: give one round", crashes.collect()),
    ];
    for (what, named) in kinds {
        let twice = named.iter().enumerate().find(|(at, p)| named[..*at].contains(p));
        if let Some((_, p)) = twice {
            return Err(CommandError::usage(format!("{p} {what}")));
        }
    }
    Ok(())
}

fn read_crash(text: &str, group: Group) -> Result<(u16, ScriptedFault), CommandError> {
    let (round, process, rest) = read_process_at_round(text, group)?;
    let reached = match rest.strip_prefix(':') {
        None if rest.is_empty() => Vec::new(),
        None => {
            return Err(CommandError::usage(format!("{text:?} is not a crash: write p3@2:p0,p1")));
        }
        Some("") => Vec::new(),
        Some(list) => {
            list.split(',').map(|name| read_process(name, group)).collect::<Result<_, _>>()?
        }
    };
    Ok((round, ScriptedFault::Crash { process, reached }))
}

fn read_link(text: &str, group: Group) -> Result<(u16, Process, Process), CommandError> {
    let (round, process, rest) = read_process_at_round(text, group)?;
    let other = rest.strip_prefix(':').ok_or_else(|| {
        CommandError::usage(format!("{text:?} names one process only: write it as p3@2:p1"))
    })?;
    Ok((round, process, read_peer(other, process, group)?))
}

fn read_lie(text: &str, group: Group) -> Result<(u16, ScriptedFault), CommandError> {
    let (link, text_value) = text.split_once('=').ok_or_else(|| {
        CommandError::usage(format!(
            "{text:?} does not give the message to send: write it as p3@2:p1=0"
        ))
    })?;
    let (round, from, to) = read_link(link, group)?;
    Ok((round, ScriptedFault::Lie { from, to, message: text_value.trim().into() }))
}

/// Parses `--protect`: the error-detecting or error-correcting codes for messages, states and
/// records.
pub(crate) fn read_protection(text: Option<&str>) -> Result<BitFlipProtection, CommandError> {
    text.map_or(Ok(BitFlipProtection::default()), str::parse).map_err(CommandError::usage)
}

fn read_flip(text: &str, group: Group) -> Result<(u16, ScriptedFault), CommandError> {
    let (location, bit) = match text.split_once('#') {
        None => (text, None),
        Some((location, digits)) => {
            let bit = digits.parse().map_err(|_| {
                CommandError::usage(format!("{digits:?} is not the number of a bit, as in p2@3#5"))
            })?;
            (location, Some(bit))
        }
    };
    let (round, process, rest) = read_process_at_round(location, group)?;
    let to = match rest.strip_prefix(':') {
        Some(name) => Some(read_peer(name, process, group)?),
        None if rest.is_empty() => None,
        None => {
            return Err(CommandError::usage(format!(
                "{text:?} is not a flip: write p2@3 or p2@3#5"
            )));
        }
    };
    Ok((round, ScriptedFault::Flip { process, to, bit }))
}

pub(crate) fn read_traitor(
    text: &str,
    group: Group,
) -> Result<(Process, TraitorBehaviour), CommandError> {
    let (name, text_value) = text.split_once('=').unwrap_or((text, "worst"));
    let process = read_process(name, group)?;
    if text_value == "worst" {
        return Ok((process, TraitorBehaviour::Worst));
    }
    let known = ByzantineStrategy::ALL.map(ByzantineStrategy::name);
    match ByzantineStrategy::ALL.into_iter().find(|strategy| strategy.name() == text_value) {
        Some(strategy) => Ok((process, TraitorBehaviour::Strategy(strategy))),
        None => Err(CommandError::usage(format!(
            "a traitor cannot be {text_value:?}; it can be worst, {}{}",
            known.join(", "),
            hint(text_value, known.into_iter().chain(["worst"])),
        ))),
    }
}

pub(crate) fn read_faults(
    descriptor: &ProtocolDescriptor,
    f: u16,
    given: Option<Faults>,
    traitors: &[(Process, TraitorBehaviour)],
    written: Vec<Faults>,
) -> Result<Faults, CommandError> {
    let mut needed: Vec<Faults> = traitors.iter().map(|_| Faults::Byzantine).collect();
    needed.extend(written);
    if needed.contains(&Faults::GeneralOmission) {
        needed.retain(|kind| *kind != Faults::Omission);
    }
    // In a protocol that is made for both, correct processes restart beside the traitors.
    let has_traitors = given == Some(Faults::Byzantine) || needed.contains(&Faults::Byzantine);
    if has_traitors && descriptor.restarts && descriptor.faults == Faults::Byzantine {
        needed.retain(|kind| *kind != Faults::Crash);
    }
    needed.sort();
    needed.dedup();
    if let [first, .., last] = needed.as_slice() {
        return Err(CommandError::usage(format!(
            "one experiment has one kind of faulty process; {} and {} are two",
            first.name(),
            last.name()
        )));
    }
    let Some(kind) = given else {
        // If f > 0 is given for a protocol that tolerates no faults, assume crash faults.
        let defaults_to_crash = descriptor.faults == Faults::None && f > 0;
        let default = if defaults_to_crash { Faults::Crash } else { descriptor.faults };
        return Ok(needed.first().copied().unwrap_or(default));
    };
    match needed.first().filter(|needed| **needed != kind) {
        Some(needed) => Err(CommandError::usage(format!(
            "--faults {} does not allow the scripted faults, which need {}",
            kind.name(),
            needed.name()
        ))),
        None => Ok(kind),
    }
}

/// Parses a shard of a batch of random runs, such as `3/16`, into its number (counted from 1) and
/// the number of shards.
pub(crate) fn read_shard(text: &str) -> Result<(u64, u64), CommandError> {
    let parts = text.split_once('/').and_then(|(which, of)| {
        Some((which.trim().parse::<u64>().ok()?, of.trim().parse::<u64>().ok()?))
    });
    parts.filter(|(which, of)| (1..=*of).contains(which) && *of <= 1_000_000).ok_or_else(|| {
        CommandError::usage(format!("{text:?} is not a shard: write 3/16 for the third of sixteen"))
    })
}

/// The largest simulated time accepted in an option, in ticks: one day.
const TICKS_MAX: u64 = 24 * 60 * 60 * 1_000_000;

/// Parses a time into ticks, accepting `never`.
pub(crate) fn read_time_or_never(text: &str) -> Result<u64, CommandError> {
    if text.trim() == "never" { Ok(NEVER) } else { read_ticks(text) }
}

/// Formats a time so that [`read_ticks`] parses it back exactly.
pub(crate) fn ticks_text(ticks: u64) -> String {
    match ticks % 1_000 {
        0 => format!("{}ms", ticks / 1_000),
        _ => format!("{ticks}us"),
    }
}

/// Parses a time such as `150ms`, `1.5s` or `200us` into ticks.
pub(crate) fn read_ticks(text: &str) -> Result<u64, CommandError> {
    let text = text.trim();
    let ticks = duration(text).and_then(|time| u64::try_from((time.as_nanos() + 500) / 1000).ok());
    if let Some(ticks) = ticks.filter(|ticks| *ticks <= TICKS_MAX) {
        return Ok(ticks);
    }
    Err(CommandError::usage(format!(
        "{text:?} is not a valid time; write it as 200us, 150ms or 1.5s, at most a day"
    )))
}
