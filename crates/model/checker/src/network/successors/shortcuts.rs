//! The inner loop, where all processes are up and messages stay on their way.
//!
//! A local step is taken as any other one the first time, and leaves a *shortcut*: all that the
//! fingerprint of its successor needs. A state whose steps all have shortcuts is expanded from them
//! alone, with the same successors in the same order.

use super::{Expanded, Expander};
use crate::network::model::print::{Part, mix};
use crate::network::model::seats::traits;
use crate::network::model::tables::Tables;
use crate::network::model::transition::{Case, WEAK};
use crate::network::question::cut_off::CutOff;
use crate::network::state::{State, members};

/// The number of events, and of local states, that can have shortcuts: the first ones.
const EVENTS: usize = 256;
const ROWS: usize = 1 << 14;

/// A set of events, as bits.
type Events = [u64; EVENTS / 64];

/// The only transition of an event in a local state.
struct Shortcut {
    /// The change of the fingerprint by the local state, and by all that is sent.
    change: u64,
    sends: Events,
    /// The place of the transition among the known ones.
    known: u32,
    /// The column of the ledgers after it, if it enters anything.
    column: Option<u32>,
}

/// The shortcuts of a local state.
#[derive(Clone)]
struct Row {
    /// The events that change nothing, and count as no step.
    ignored: Events,
    /// Its traits; 0 until they are known.
    traits: u16,
    request: u8,
    timers: Box<[u8]>,
    /// For each event the place of its shortcut, or [`NONE`].
    places: [u16; EVENTS],
}

/// The place of no shortcut.
const NONE: u16 = u16::MAX;
/// The traits that a local state with shortcuts may have.
const USUAL: u16 = traits::UP | traits::ASKED | traits::TIMED;
/// The mark of a local state with a step that can have no shortcut.
const UNFIT: u16 = 1 << 15;

/// A successor that differs from its parent, as a shortcut gives it.
#[derive(Clone, Copy, Default)]
pub(crate) struct Found {
    pub(crate) print: u64,
    pub(crate) known: u32,
    pub(crate) ledger: u32,
    pub(crate) process: u16,
    /// Its number among the successors of its parent.
    pub(crate) successor: u16,
}

/// The reason why a state was not expanded from shortcuts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Miss {
    /// It has a step that was not taken yet.
    Unknown,
    /// It has a step that can have no shortcut.
    Unfit,
    /// It has a step that leads to a ledger that is not in the tables.
    Ledger,
}

/// A worker's shortcuts, and the successors of the state that was expanded last.
pub(crate) struct Shortcuts {
    rows: Vec<Row>,
    all: Vec<Shortcut>,
    /// The process of each event.
    receivers: [u8; EVENTS],
    /// The number of timeouts that a run may have, if they are counted.
    timers: Option<u8>,
    found: [Found; EVENTS],
}

/// The successors of a state.
pub(crate) struct Successors<'s> {
    /// Those that differ from it.
    pub(crate) found: &'s [Found],
    /// The number of all.
    pub(crate) count: u16,
    pub(crate) expanded: Expanded,
}

impl Expander<'_> {
    /// Empty shortcuts, if this search can have any.
    pub(crate) fn new_shortcuts(&self) -> Option<Box<Shortcuts>> {
        let scope = self.scope;
        let is_set = scope.any_number && self.base.wires.lossy && !scope.fifo;
        let is_reduced = scope.collapse || self.orbits.is_some() || self.drops;
        let may_fail = scope.flips > 0 || scope.crashes > 0 || scope.lies.is_some();
        let waits = scope.calm || scope.selective || scope.patient || scope.rounds.is_some();
        let is_narrow = self.mask == u64::MAX.into();
        (is_set && is_narrow && !(is_reduced || may_fail || waits)).then(|| {
            Box::new(Shortcuts {
                rows: Vec::new(),
                all: Vec::new(),
                receivers: [0; EVENTS],
                timers: scope.timers,
                found: [Found::default(); EVENTS],
            })
        })
    }
}

/// The set of these events, without their marks; `None` if a number is too large.
#[inline]
fn set_of(events: &[u32]) -> Option<Events> {
    let (mut set, mut used) = (Events::default(), 0);
    for event in events {
        used |= event;
        set[*event as usize % EVENTS / 64] |= 1 << (event % 64);
    }
    ((used & !WEAK) < EVENTS as u32).then_some(set)
}

/// The fingerprint of messages that need not arrive.
#[inline(never)]
fn print_of(messages: Events) -> u64 {
    let words = (0..).step_by(64).zip(messages);
    let events = words.flat_map(|(first, word)| members(word).map(move |bit| first + bit as u32));
    events.fold(0, |sum, event| sum.wrapping_add(mix(Part::Message, (event | WEAK).into()) as u64))
}

impl Shortcuts {
    /// Finds the successors of a state.
    #[inline(never)]
    pub(crate) fn expand(
        &mut self,
        tables: &Tables<'_>,
        (state, print): (State<'_>, u64),
    ) -> Result<Successors<'_>, Miss> {
        let (rows, seats) = (&self.rows[..], state.seats());
        let (mut ignored, mut any, mut every) = (Events::default(), 0, traits::UP);
        for seat in seats {
            let Some(row) = rows.get(*seat as usize) else {
                return Err(if *seat as usize >= ROWS { Miss::Unfit } else { Miss::Unknown });
            };
            ignored = std::array::from_fn(|at| ignored[at] | row.ignored[at]);
            (any, every) = (any | row.traits, every & row.traits);
        }
        let is_timed = any & traits::TIMED != 0;
        let is_spent = is_timed && self.timers.is_some_and(|most| state.spent().timers >= most);
        let is_counted = is_timed && self.timers.is_some() && !is_spent;
        let present = set_of(state.messages()).filter(|_| any & !USUAL == 0 && !is_counted);
        let present = present.ok_or(Miss::Unfit)?;
        if every == 0 {
            return Err(Miss::Unknown);
        }
        let (all, found, ledger) = (&self.all[..], &mut self.found, state.ledger());
        let mut steps = Steps { all, tables, present, print, ledger, found, length: 0, count: 0 };
        for at in 0..present.len() {
            for event in members(present[at] & !ignored[at]).map(|bit| (64 * at + bit) as u8) {
                let process = usize::from(self.receivers[usize::from(event)]);
                steps.take(&rows[seats[process] as usize], process, event)?;
            }
        }
        let each = || seats.iter().map(|seat| &rows[*seat as usize]).enumerate();
        if any & traits::ASKED != 0 {
            for (process, row) in each().filter(|(_, row)| row.traits & traits::ASKED != 0) {
                steps.take(row, process, row.request)?;
            }
        }
        if is_timed && !is_spent {
            for (process, row) in each() {
                row.timers.iter().try_for_each(|event| steps.take(row, process, *event))?;
            }
        }
        let lost = u32::from(!state.messages().is_empty());
        let case = Case { down: 0, traitors: 0, settled: true, lost };
        let end = (any == traits::UP).then_some((ledger, case));
        let cut_off = CutOff { timers: is_spent, ..CutOff::default() };
        let (length, count) = (steps.length, steps.count);
        Ok(Successors { found: &self.found[..length], count, expanded: Expanded { end, cut_off } })
    }

    /// Makes the shortcuts of a state that missed some, and has been expanded without them.
    #[cold]
    pub(crate) fn learn(&mut self, tables: &mut Tables<'_>, state: State<'_>) {
        let last = state.seats().iter().max().map_or(0, |seat| *seat as usize);
        if last >= ROWS {
            return;
        }
        let (ignored, timers) = (Events::default(), Box::default());
        let blank = Row { ignored, traits: 0, request: 0, timers, places: [NONE; EVENTS] };
        self.rows.resize(self.rows.len().max(last + 1), blank);
        let mut events = Vec::new();
        for seat in state.seats() {
            let (info, row) = (tables.seat(*seat), &mut self.rows[*seat as usize]);
            let own = || info.request.iter().chain(&info.timers);
            row.traits |= info.traits();
            row.traits |= if own().any(|event| *event as usize >= EVENTS) { UNFIT } else { 0 };
            row.request = info.request.map_or(0, |event| event as u8);
            row.timers = info.timers.iter().map(|event| *event as u8).collect();
            let timers = info.timers.iter().filter(|_| self.timers.is_none());
            events.extend(info.request.iter().chain(timers).map(|event| (*event, false)));
        }
        // Otherwise some steps have not been taken, or not as a shortcut would take them.
        if state.seats().iter().all(|seat| self.rows[*seat as usize].traits & !USUAL == 0) {
            events.extend(state.messages().iter().map(|event| (event & !WEAK, true)));
            for (event, is_message) in events.into_iter().filter(|one| (one.0 as usize) < EVENTS) {
                let process = tables.event(event).to;
                self.receivers[event as usize] = process as u8;
                self.add(tables, (state.seats()[usize::from(process)], event), is_message);
            }
        }
    }

    /// Makes the shortcut of an event in a local state, unless it is there.
    fn add(&mut self, tables: &mut Tables<'_>, (seat, event): (u32, u32), is_message: bool) {
        let (row, at) = (&mut self.rows[seat as usize], event as usize);
        let (from, to) = tables.land(seat, event);
        let is_new = row.places[at] == NONE && row.ignored[at / 64] >> (at % 64) & 1 == 0;
        match &tables.known[from as usize..to as usize] {
            _ if !is_new => {}
            [known] if known.still && is_message && known.landing.cited == 0 => {
                row.ignored[at / 64] |= 1 << (at % 64);
            }
            [known] if known.plain && (is_message || !known.still) => {
                let has_room = self.all.len() < usize::from(NONE);
                let Some(sends) = set_of(&known.landing.sends).filter(|_| has_room) else {
                    return row.traits |= UNFIT;
                };
                row.places[at] = self.all.len() as u16;
                let change = (known.turn as u64).wrapping_add(print_of(sends));
                let column = (known.landing.entry != 0).then_some(known.column);
                self.all.push(Shortcut { change, sends, known: from, column });
            }
            _ => row.traits |= UNFIT,
        }
    }
}

/// The steps that were taken from one state.
struct Steps<'a, 't> {
    all: &'a [Shortcut],
    tables: &'a Tables<'t>,
    present: Events,
    print: u64,
    ledger: u32,
    found: &'a mut [Found; EVENTS],
    length: usize,
    count: u16,
}

impl Steps<'_, '_> {
    #[inline(always)]
    fn take(&mut self, row: &Row, process: usize, event: u8) -> Result<(), Miss> {
        let place = usize::from(row.places[usize::from(event)]);
        let shortcut = self.all.get(place).ok_or(Miss::Unknown)?;
        let (mut change, mut ledger) = (shortcut.change, self.ledger);
        let repeated: Events = std::array::from_fn(|at| shortcut.sends[at] & self.present[at]);
        if repeated.iter().fold(0, |all, word| all | word) != 0 {
            change = change.wrapping_sub(print_of(repeated));
        }
        if let Some(column) = shortcut.column {
            ledger = self.tables.entered(column, ledger).ok_or(Miss::Ledger)?;
            let of = |ledger: u32| self.tables.ledger_prints[ledger as usize] as u64;
            change = change.wrapping_sub(of(self.ledger)).wrapping_add(of(ledger));
        }
        let (print, known) = (self.print.wrapping_add(change), shortcut.known);
        self.found[self.length % EVENTS] =
            Found { print, known, ledger, process: process as u16, successor: self.count };
        self.length += usize::from(change != 0);
        self.count += 1;
        Ok(())
    }
}
