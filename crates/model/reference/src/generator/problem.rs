//! The problems of generated protocols: consensus, and one that is not in the catalogue.

use std::collections::BTreeSet;

use quorate_kernel::{
    Breach, Class, End, Group, Judge, Ledger, Problem, Process, ProcessSet, Renamed, Renaming,
    Requirement, Seen, Value,
};
use quorate_problems::Consensus;

/// A problem that a generated protocol can be held to.
pub trait Observed: Problem<Input = Value> {
    /// The output that stands for a signal, if the problem has one.
    fn output(signal: Signal) -> Option<Self::Output>;

    /// The ledger before anything happened.
    fn ledger(group: Group, detail: Detail) -> Self::Ledger;

    /// The time stamps of a ledger.
    fn stamps(ledger: &mut Self::Ledger) -> Vec<&mut u64>;

    /// Removes the outputs of a process, as far as the problem is one of the catalogue.
    fn forget(ledger: &mut Self::Ledger, who: Process) {
        let _ = (ledger, who);
    }

    /// The ledger without what depends on the order of processes within a round, as far as the
    /// problem is one of the catalogue.
    fn unordered(ledger: &Self::Ledger) -> Self::Ledger {
        ledger.clone()
    }

    /// The ledger with the rank of each time stamp in its place.
    fn ranked(ledger: &Self::Ledger) -> Self::Ledger {
        let mut ledger = ledger.clone();
        let mut stamps = Self::stamps(&mut ledger);
        let times: BTreeSet<u64> = stamps.iter().map(|stamp| **stamp).collect();
        stamps.iter_mut().for_each(|stamp| **stamp = times.range(..**stamp).count() as u64);
        ledger
    }

    /// The ledger with 0 for each time stamp.
    fn timeless(ledger: &Self::Ledger) -> Self::Ledger {
        let mut ledger = ledger.clone();
        Self::stamps(&mut ledger).into_iter().for_each(|stamp| *stamp = 0);
        ledger
    }
}

impl Observed for Consensus {
    fn output(signal: Signal) -> Option<Value> {
        if let Signal::Say(value) = signal { Some(value) } else { None }
    }

    fn ledger(group: Group, _: Detail) -> Self::Ledger {
        Ledger::<Self>::open(group)
    }

    fn unordered(ledger: &Self::Ledger) -> Self::Ledger {
        Self::Ledger { changed: ledger.changed.map(|_| Process(0)), ..ledger.clone() }
    }

    fn forget(ledger: &mut Self::Ledger, who: Process) {
        (ledger.decisions[who.index()], ledger.changed) = (None, None);
    }

    fn stamps(ledger: &mut Self::Ledger) -> Vec<&mut u64> {
        ledger.decisions.iter_mut().flatten().map(|(_, at)| at).collect()
    }
}

/// Processes announce values and take turns at a lock. The ledger sees crashes if `WATCHED`.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Service<const WATCHED: bool>;

/// An output of [`Service`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Signal {
    /// The process announces a value.
    Say(Value),
    /// Its client asks for the lock.
    Ask,
    /// It takes the lock.
    Enter,
    /// It releases the lock.
    Leave,
}

impl Renamed for Signal {
    fn rename(&mut self, by: &Renaming) {
        if let Self::Say(value) = self {
            value.rename(by);
        }
    }
}

/// How much a ledger of [`Service`] remembers of when things happened.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Detail {
    /// Nothing.
    Plain,
    /// The order of the first three inputs and announcements.
    Order,
    /// The time of the first input and of the first announcement of each process.
    Times,
}

/// What the observer remembers of one process.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct Note {
    input: Option<Value>,
    said: Option<Value>,
    input_at: Option<u64>,
    said_at: Option<u64>,
    waits: bool,
    holds: bool,
    crashed: bool,
    restarted: bool,
    said_after_a_crash: bool,
}

impl Renamed for Note {
    fn rename(&mut self, by: &Renaming) {
        self.input.rename(by);
        self.said.rename(by);
    }
}

/// The ledger of [`Service`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Notes {
    detail: Detail,
    notes: Vec<Note>,
    /// The first events: who, and true for an announcement or false for an input.
    order: Vec<(Process, bool)>,
}

impl Renamed for Notes {
    fn rename(&mut self, by: &Renaming) {
        by.by_process(&mut self.notes);
        self.order.rename(by);
    }
}

impl<const WATCHED: bool> Ledger<Service<WATCHED>> for Notes {
    fn open(group: Group) -> Self {
        Service::<WATCHED>::ledger(group, Detail::Plain)
    }

    fn observe(&mut self, who: Process, at: u64, seen: Seen<'_, Service<WATCHED>>) {
        let stamp = (self.detail == Detail::Times).then_some(at);
        let any_crashed = self.notes.iter().any(|note| note.crashed);
        let note = &mut self.notes[who.index()];
        match seen {
            Seen::Input(value) => {
                (note.input, note.input_at) = (Some(*value), note.input_at.or(stamp));
            }
            Seen::Output(Signal::Say(value)) => {
                (note.said, note.said_at) = (Some(*value), note.said_at.or(stamp));
                note.said_after_a_crash |= any_crashed;
            }
            Seen::Output(Signal::Ask) => return note.waits = true,
            Seen::Output(Signal::Enter) => return (note.waits, note.holds) = (false, true),
            Seen::Output(Signal::Leave) => return note.holds = false,
        }
        if self.detail == Detail::Order && self.order.len() < 3 {
            self.order.push((who, matches!(seen, Seen::Output(_))));
        }
    }

    fn crashed(&mut self, who: Process, _: u64) {
        self.notes[who.index()].crashed |= WATCHED;
    }

    fn restarted(&mut self, who: Process, _: u64) {
        self.notes[who.index()].restarted |= WATCHED;
    }

    fn decision(&self, who: Process) -> Option<(Signal, u64)> {
        let note = self.notes.get(who.index())?;
        note.said.map(|value| (Signal::Say(value), note.said_at.unwrap_or(0)))
    }
}

impl Notes {
    /// The correct processes whose note has a property.
    fn those(&self, end: &End, has: impl Fn(&Note) -> bool) -> Vec<Process> {
        end.group.processes().filter(|&p| end.correct(p) && has(&self.notes[p.index()])).collect()
    }

    /// The correct processes that stand in a relation to a process that is no traitor.
    fn pairs(&self, end: &End, related: impl Fn(&Note, &Note) -> bool) -> Vec<Process> {
        let honest: ProcessSet =
            end.group.processes().filter(|p| !end.liars.contains(*p)).collect();
        self.those(end, |one| honest.iter().any(|q| related(one, &self.notes[q.index()])))
    }

    /// The correct processes that wait for the lock when they should not any more.
    fn starving(&self, end: &End) -> Vec<Process> {
        self.those(end, |note| end.settled && note.waits)
    }
}

/// Objects if there is a witness.
fn none_of(witnesses: Vec<Process>) -> Result<(), Breach> {
    if witnesses.is_empty() { Ok(()) } else { Err(Breach { witnesses, text: "objects".into() }) }
}

fn differ(one: &Note, other: &Note) -> bool {
    one.said.zip(other.said).is_some_and(|(one, other)| one != other)
}

const fn requirement<const WATCHED: bool>(
    name: &'static str,
    class: Class,
    text: &'static str,
    judge: fn(&Notes, &End) -> Result<(), Breach>,
) -> Requirement<Service<WATCHED>> {
    Requirement { name, aliases: &[], text, source: "", class, judge: Judge::Plain(judge) }
}

impl<const WATCHED: bool> Service<WATCHED> {
    const REQUIREMENTS: &'static [Requirement<Self>] = &[
        requirement("same", Class::Safety, "the latest announcements never differ", |all, end| {
            none_of(all.pairs(end, differ))
        }),
        requirement("exclusion", Class::Safety, "at most one holds the lock", |all, end| {
            none_of(all.those(end, |note| note.holds).into_iter().skip(1).collect())
        }),
        requirement("input-first", Class::Safety, "no input follows an announcement", |all, _| {
            let late = all.order.iter().skip_while(|(_, said)| !said).filter(|(_, said)| !said);
            none_of(late.map(|(who, _)| *who).collect())
        }),
        requirement("fresh", Class::Safety, "who asks later says the same", |all, end| {
            let after = |a: &Note, b: &Note| b.said_at.zip(a.input_at).is_some_and(|(b, a)| b < a);
            none_of(all.pairs(end, |one, other| after(one, other) && differ(one, other)))
        }),
        requirement("quiet", Class::Safety, "nobody announces after a crash", |all, end| {
            none_of(all.those(end, |note| note.said_after_a_crash))
        }),
        requirement("all-say", Class::Liveness, "every correct process announces", |all, end| {
            none_of(all.those(end, |note| end.settled && note.said.is_none()))
        }),
        requirement("served", Class::Liveness, "whoever asks enters", |all, end| {
            none_of(all.starving(end))
        }),
        requirement("first-served", Class::Liveness, "the same, with one witness", |all, end| {
            none_of(all.starving(end).into_iter().take(1).collect())
        }),
        requirement("all-served", Class::Liveness, "the same, with no witness", |all, end| {
            none_of(all.starving(end)).map_err(|breach| Breach { witnesses: Vec::new(), ..breach })
        }),
        requirement("converges", Class::Persistence, "in the end all say the same", |all, end| {
            none_of(all.pairs(end, |one, other| end.settled && differ(one, other)))
        }),
        requirement("rests", Class::Persistence, "in the end the lock stays free", |all, end| {
            none_of(all.those(end, |note| end.settled && note.holds))
        }),
    ];
}

impl<const WATCHED: bool> Problem for Service<WATCHED> {
    const NAME: &'static str = "service";
    const WATCHES_CRASHES: bool = WATCHED;
    type Input = Value;
    type Output = Signal;
    type Ledger = Notes;

    fn requirements() -> &'static [Requirement<Self>] {
        Self::REQUIREMENTS
    }

    fn show(output: &Signal, _: &dyn Fn(Value) -> String) -> String {
        format!("{output:?}")
    }
}

impl<const WATCHED: bool> Observed for Service<WATCHED> {
    fn output(signal: Signal) -> Option<Signal> {
        Some(signal)
    }

    fn ledger(group: Group, detail: Detail) -> Notes {
        Notes { detail, notes: vec![Note::default(); group.size()], order: Vec::new() }
    }

    fn stamps(ledger: &mut Notes) -> Vec<&mut u64> {
        let stamps =
            ledger.notes.iter_mut().flat_map(|note| [&mut note.input_at, &mut note.said_at]);
        stamps.flatten().collect()
    }
}
