//! What stands for opaque data in a proof, and how that gets into a [`Datum`] and out of it.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::hash::Hash;

use quorate_kernel::engine::{has_other_ballots, has_shared_parts};
use quorate_kernel::{Renamed, Renaming};

use super::dialogue::{self, Running, Visit};
use super::machine::{Datum, Handle, Party};
use super::marked_slot::{Held, Place, Span};

/// The characters around the number of a symbol in a text. No text of a user has them.
const MARKS: (char, char) = ('\u{e000}', '\u{e001}');

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Symbol {
    pub(super) meaning: Meaning,
}

/// What the prover knows of a datum.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Meaning {
    /// Nothing is known, and each use may give another answer.
    Unknown,
    /// It is a chain or an index.
    Handle(Handle),
    /// It is the chain or the index in this variable, for which a step asks only when it must.
    Unread(u8),
    /// It is an index that this step has found a quorum to have reached.
    Counted(Handle),
    /// It is a set of voters, or a table.
    Register(u8),
    /// It changes the first chain into the second.
    Edit(Handle, Handle),
    /// It is the name of the process that takes the step.
    Itself,
    /// It is the name of the sender of the message.
    Sender,
    /// It is a name that was stored or sent. The flag says whether that is the owner's.
    Stored(bool),
    /// It is an index that lies somewhere in this span.
    Span(Span),
    /// It is an entry, or has some entries by slot, and holds this in the marked slot.
    Slot(Held),
    /// It has votes by slot, of which the one in the marked slot has a ballot in this place.
    Vote(Place, Held),
    /// It is a table of reports with this register, of which the latest has an epoch in this place.
    Reports(u8, Place),
    /// It is a history that holds this. Within a step, two histories with one version are equal,
    /// and the version 0 is empty.
    History(Held, u8),
    /// It changes the history with this version into one that holds this.
    Change(u8, Held),
}

impl Symbol {
    /// Returns a text in which [`fill_in`] can replace the handle.
    pub(super) fn text(self) -> String {
        match self.meaning {
            Meaning::Handle(handle) => format!("{}{handle}{}", MARKS.0, MARKS.1),
            Meaning::Unread(_) => "<apart>".into(),
            Meaning::Register(_) => "<voters>".into(),
            Meaning::Stored(true) => "<the owner>".into(),
            Meaning::Stored(false) => "<not the owner>".into(),
            Meaning::Span(span) => format!("<{span}>"),
            Meaning::Slot(held) | Meaning::History(held, _) => format!("<{held}>"),
            Meaning::Vote(place, held) => format!("<{held} {}>", place.text_of_ballot()),
            Meaning::Reports(_, place) => format!("<voters, latest {}>", place.text_of_ballot()),
            _ => "<any>".into(),
        }
    }
}

/// Replaces each handle in a text by the text with its number.
pub(super) fn fill_in(mut text: String, logs: &[String]) -> String {
    for (handle, log) in logs.iter().enumerate() {
        text = text.replace(&format!("{}{handle}{}", MARKS.0, MARKS.1), log);
    }
    text
}

/// The variables for the chains and indices of a memory or a disk, from the first on. Most steps
/// need few of those, and the prover runs a step once for all states that agree in what it asks.
pub(super) const SLOTS: u8 = 4;

/// The most sets of voters in one datum.
const REGISTERS_MAX: usize = 32;

/// Where some data is kept.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Keeping {
    /// Its chains and indices get the variables from this one on.
    Slots(u8),
    /// It is a message of consensus, whose pattern must not depend on the marks.
    Form,
    Plain,
}

/// The opaque parts of some data.
#[derive(Default)]
pub(super) struct Parts {
    /// Its names and registers, and its handles unless those have slots.
    pub(super) datum: Datum,
    /// The slots whose handles have changed.
    pub(super) changed_slots: Vec<(u8, Handle)>,
    /// The variable after its last slot.
    pub(super) end_of_slots: Option<u8>,
    /// The number of its opaque parts.
    pub(super) count: u16,
    /// Whether one of them is no name.
    pub(super) has_data: bool,
    /// Whether one of them has an entry that passes for applied.
    pub(super) has_applied: bool,
}

/// Returns the handle in a slot.
pub(super) fn read(variable: u8) -> Handle {
    dialogue::content(variable.into()).map_or(0, |content| content.logs[0])
}

fn run(data: &mut impl Renamed, visit: Visit) -> Visit {
    dialogue::with(|dialogue| dialogue.visit = visit);
    dialogue::run_as(Running::Visit, || data.rename(&Renaming::default()));
    dialogue::with(|dialogue| core::mem::take(&mut dialogue.visit))
}

/// Replaces each opaque part of some data by a blank symbol, and returns what those stood for.
pub(super) fn extract(data: &mut impl Renamed, keeping: Keeping) -> Result<Parts, String> {
    let first_slot = if let Keeping::Slots(first) = keeping { Some(first) } else { None };
    let needs_form = keeping == Keeping::Form;
    let visit = run(data, Visit { next_slot: first_slot, needs_form, ..Visit::default() });
    if visit.parts.voters.len() > REGISTERS_MAX {
        return Err(format!(
            "a state has over {REGISTERS_MAX} sets of votes; keep only the latest"
        ));
    }
    if visit.next_slot > first_slot.map(|first| first + SLOTS) {
        return Err(format!("a state or a disk has over {SLOTS} logs and indices"));
    }
    Ok(Parts {
        datum: visit.parts,
        changed_slots: visit.changed_slots,
        end_of_slots: visit.next_slot,
        count: visit.count,
        has_data: visit.has_data,
        has_applied: visit.has_applied,
    })
}

/// Fails unless [`extract`] has visited all opaque parts of some data, which were so many.
pub(super) fn check_count(data: &impl Hash, count: u16) -> Result<(), String> {
    // This call is made for its hash, which visits every field and so counts every symbol.
    dialogue::with(|dialogue| dialogue.visit.count = 0);
    has_other_ballots(data, &[]);
    if dialogue::with(|dialogue| dialogue.visit.count) != count {
        return Err("a `Renamed` leaves out a log, an index or a name; derive it with \
            #[derive(Data)]"
            .into());
    }
    Ok(())
}

/// Refuses a handler that lends an `Arc` to the code for each of many receivers. By its count of
/// references, that code could count its calls.
pub(super) fn refuse_shared_parts(data: &(impl Clone + Renamed)) {
    let has_arc = || {
        let mut copy = data.clone();
        has_shared_parts(|by| copy.rename(by))
    };
    if dialogue::run_as(Running::Engine, has_arc) {
        let why =
            "the message for each process or slot is made from an `Arc`; pass the data itself";
        dialogue::refuse(why.into());
    }
}

/// Gives the names, registers and handles of a datum to the blank symbols of some data.
pub(super) fn load(data: &mut impl Renamed, datum: &Datum) {
    let mut parts = datum.clone();
    parts.names.reverse();
    parts.voters.reverse();
    parts.logs.reverse();
    run(data, Visit { is_loading: true, parts, ..Visit::default() });
}

/// Notes that a hash has met a symbol.
pub(super) fn count() {
    dialogue::with(|dialogue| dialogue.visit.count = dialogue.visit.count.wrapping_add(1));
}

pub(super) fn is_loading() -> bool {
    dialogue::with(|dialogue| dialogue.visit.is_loading)
}

pub(super) fn load_next(symbol: &mut Symbol) {
    dialogue::with(|dialogue| match &mut symbol.meaning {
        Meaning::History(_, version) => *version = dialogue.new_version(),
        meaning => load_one(meaning, &mut dialogue.visit.parts),
    });
}

pub(super) fn needs_form() -> bool {
    dialogue::with(|dialogue| dialogue.visit.needs_form)
}

pub(super) fn is_next_slot(variable: u8) -> bool {
    dialogue::with(|dialogue| dialogue.visit.next_slot == Some(variable))
}

/// Moves the meaning of the next opaque part into the datum, and returns its blank symbol.
pub(super) fn extract_next(meaning: Meaning, is_name: bool) -> Symbol {
    let meaning = match meaning {
        Meaning::Counted(handle) => Meaning::Handle(handle),
        Meaning::Itself => Meaning::Stored(dialogue::is_owner(Party::Itself)),
        Meaning::Sender => Meaning::Stored(dialogue::is_owner(Party::Sender)),
        Meaning::Edit(..) | Meaning::Change(..) => {
            dialogue::refuse("a handler keeps or sends the edit of a log; only apply it".into());
            Meaning::Unknown
        }
        meaning => meaning,
    };

    dialogue::with(|dialogue| {
        let visit = &mut dialogue.visit;
        visit.count += 1;
        visit.has_data |= !is_name;
        Symbol { meaning: extract_one(meaning, visit) }
    })
}

/// Moves a meaning into a datum, and returns the blank that stays in its place.
fn extract_one(meaning: Meaning, visit: &mut Visit) -> Meaning {
    if let (Meaning::Handle(_) | Meaning::Unread(_), Some(slot)) = (meaning, visit.next_slot) {
        if let Meaning::Handle(handle) = meaning {
            visit.changed_slots.push((slot, handle));
        }
        visit.next_slot = Some(slot.saturating_add(1));
        return Meaning::Unread(slot);
    }

    let parts = &mut visit.parts;
    match meaning {
        Meaning::Handle(handle) => {
            parts.logs.push(handle);
            Meaning::Handle(0)
        }
        Meaning::Register(register) => {
            parts.voters.push(register);
            Meaning::Register(0)
        }
        Meaning::Stored(is_owner) => {
            parts.names.push(is_owner);
            Meaning::Stored(false)
        }
        Meaning::Reports(register, place) => {
            parts.voters.push(register);
            Meaning::Reports(0, place)
        }
        Meaning::Span(Span::ANY) => Meaning::Unknown,
        Meaning::Span(_) | Meaning::Slot(_) | Meaning::Vote(..) => {
            visit.has_applied |= meaning == Meaning::Slot(Held::Applied);
            meaning
        }
        Meaning::History(held, _) => Meaning::History(held, 0),
        _ => Meaning::Unknown,
    }
}

fn load_one(meaning: &mut Meaning, parts: &mut Datum) {
    // A datum that is only shown may lack its parts.
    match meaning {
        Meaning::Handle(handle) => *handle = parts.logs.pop().unwrap_or_default(),
        Meaning::Register(register) | Meaning::Reports(register, _) => {
            *register = parts.voters.pop().unwrap_or_default();
        }
        Meaning::Stored(is_owner) => *is_owner = parts.names.pop().unwrap_or_default(),
        _ => {}
    }
}
