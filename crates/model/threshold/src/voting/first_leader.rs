//! How a proof covers the runs that begin with a leader.
//!
//! The machine puts an *appointment* before the first boot. Any process may draw a ballot and ask
//! the others to take the [first storage](VotingHandlers::first_storage) for it, which each does at
//! most once. With a majority, that process is the special one, and tells the others to boot. Each
//! real run is what follows an appointment to which all agree, so the proof needs no argument about
//! a first leader.

use alloc::format;
use alloc::string::String;

use quorate_kernel::{Ballot, Data};

use super::context::VotingHandlers;
use super::dialogue;
use super::first_ballot::First;
use super::machine::{Audience, Datum, Event, Party, Question, Variable, VariableKind};
use super::names::Name;
use super::patterns::{Patterns, ballot_of};
use super::step::{DISK, MEMORY, NEXT_INPUT, Shared, Step, run_handler};
use super::symbols::Meaning;
use crate::formula::Threshold;

/// The variables that follow those of the one role.
pub(super) const STANDING: usize = NEXT_INPUT + 1;
const TIMER: usize = NEXT_INPUT + 2;

/// What [`is_special`](super::VotingContext::is_special) returns to a process that has its storage.
#[derive(Clone, Copy, Data)]
pub(super) enum Standing {
    Special,
    Ordinary,
    /// The process has stored a record since, and gets both answers. That halves its states.
    Forgotten,
}

#[derive(Clone, Copy, Data)]
enum Appointment {
    /// A message that asks for the appointment of its sender.
    Request(Ballot),
    Consent(Ballot),
    /// The message that an appointment has succeeded.
    Success(Ballot),
    /// The standing of a process that waits for that.
    Waiting(Ballot),
    /// The memory of a process that counts consents.
    Counting(Ballot),
    /// The content of the timer, which begins an appointment or the first boot.
    Due,
}

fn datum(patterns: &mut Patterns, part: Appointment) -> Result<Datum, String> {
    patterns.datum(part, |part| format!("Appointment::{part:?}"))
}

pub(super) fn declare(shared: &mut Shared) {
    assert_eq!(shared.variables.len(), STANDING, "a protocol with a first leader has one role");
    for (name, kind) in
        [("standing", VariableKind::Durable), ("timer of the appointment", VariableKind::Timer)]
    {
        shared.variables.push(Variable { name: name.into(), kind, initial: shared.nothing });
    }
}

pub(super) fn write_standing(standing: Standing, step: &mut Step<'_>) -> Result<(), String> {
    let content = step.shared.patterns.datum(standing, |standing| format!("{standing:?}"))?;
    step.write(STANDING, content);
    Ok(())
}

/// Takes a step of the appointment. Returns the event for the handlers, if there is one.
pub(super) fn intercept<H: VotingHandlers>(step: &mut Step<'_>) -> Result<Option<Event>, String> {
    let nothing = step.shared.nothing;
    let has_storage =
        || dialogue::content(STANDING).is_none_or(|standing| standing.pattern != nothing);
    let patterns = &step.shared.patterns;
    let waiting = || patterns.data::<Appointment>(&dialogue::content(STANDING)?);

    match step.event {
        Event::Boot | Event::Timer(TIMER) if waiting().is_some() => {}
        Event::Boot | Event::Timer(TIMER) if has_storage() => return Ok(Some(Event::Boot)),
        Event::Boot => set_timer(step)?,
        Event::Timer(TIMER) => {
            let number = dialogue::number(dialogue::ask(Question::BallotAbove(0)), 1);
            let ballot = ballot_of(number);
            take_storage::<H>(Meaning::Itself, ballot, step)?;

            let request = datum(&mut step.shared.patterns, Appointment::Request(ballot))?;
            step.effects.sends.push((Audience::Others, request));
            count(ballot, dialogue::new_register(), Party::Itself, step)?;
        }
        Event::Message(message) => match patterns.data(message) {
            Some(Appointment::Request(ballot)) if !has_storage() => {
                take_storage::<H>(Meaning::Sender, ballot, step)?;
                let consent = datum(&mut step.shared.patterns, Appointment::Consent(ballot))?;
                step.effects.sends.push((Audience::Sender, consent));
            }
            Some(Appointment::Consent(ballot)) => {
                if let Some(memory) = dialogue::content(MEMORY)
                    && patterns.data(&memory) == Some(Appointment::Counting(ballot))
                {
                    count(ballot, memory.voters[0], Party::Sender, step)?;
                }
            }
            Some(Appointment::Success(ballot))
                if waiting() == Some(Appointment::Waiting(ballot)) =>
            {
                write_standing(Standing::Ordinary, step)?;
                set_timer(step)?;
            }
            Some(_) => {}
            None => return Ok(Some(step.event.clone())),
        },
        Event::Input(_) | Event::Timer(_) => return Ok(Some(step.event.clone())),
    }
    Ok(None)
}

fn set_timer(step: &mut Step<'_>) -> Result<(), String> {
    let due = datum(&mut step.shared.patterns, Appointment::Due)?;
    step.write(TIMER, due);
    Ok(())
}

fn take_storage<H: VotingHandlers>(
    leader: Meaning,
    ballot: Ballot,
    step: &mut Step<'_>,
) -> Result<(), String> {
    let mut storage = None;
    run_handler(|| storage = H::first_storage(Name::of(leader), First::in_proof(ballot)))?;
    let storage = storage.ok_or("first_storage gives some runs a first leader, and others none")?;

    step.write_disk(DISK, storage)?;
    let waiting = datum(&mut step.shared.patterns, Appointment::Waiting(ballot))?;
    step.write(STANDING, waiting);
    Ok(())
}

/// Counts a process that has agreed to the appointment of this one.
fn count(ballot: Ballot, register: u8, party: Party, step: &mut Step<'_>) -> Result<(), String> {
    dialogue::ask(Question::Add(register, party));
    if dialogue::truth(dialogue::ask(Question::HasAtLeast(register, Threshold::majority()))) {
        step.write(MEMORY, Datum { pattern: step.shared.nothing, ..Datum::default() });
        write_standing(Standing::Special, step)?;
        let success = datum(&mut step.shared.patterns, Appointment::Success(ballot))?;
        step.effects.sends.push((Audience::Others, success));
        return set_timer(step);
    }

    let mut memory = datum(&mut step.shared.patterns, Appointment::Counting(ballot))?;
    memory.voters.push(register);
    step.write(MEMORY, memory);
    Ok(())
}
