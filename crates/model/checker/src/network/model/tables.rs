//! Local states and events by number, and what each worker knows of them.
//!
//! A handler is a function of local state, event, and answers; so each pair of a seat and an event
//! is run once, and after that a step of the system is a look into a table. Numbers are given out
//! by one [`Model`], which alone knows the protocol's types; workers keep copies.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use rustc_hash::FxHashMap;

use super::compound::Local;
use super::print::{Fingerprint, Part, mix};
pub(crate) use super::seats::SeatInfo;
use super::source::Model;
use super::transition::{Case, Transition};
use super::transition::{EventInfo, Image, WEAK};

/// A landing as a worker has it, with the prints of its messages.
#[derive(Debug)]
pub(crate) struct Known {
    pub(crate) landing: Transition,
    /// By how much the print changes with the seat.
    pub(crate) turn: Fingerprint,
    pub(crate) strong: Fingerprint,
    pub(crate) weak: Fingerprint,
    /// The messages that it sends, each once, with their fingerprints if they need not arrive.
    pub(crate) distinct: Box<[(u32, Fingerprint)]>,
    /// True if nobody crashes in it and no coin is tossed.
    pub(crate) plain: bool,
    /// The column of the ledgers after what it enters.
    pub(crate) column: u32,
    /// True if it changes nothing.
    pub(crate) still: bool,
    /// The phases in which it was taken, as bits.
    pub(crate) taken: u8,
}

/// The number of the landings that are found without a look into the map.
const RECENT: usize = 1 << 13;

/// The number of ledgers that a column has at most.
const COLUMN: usize = 1 << 14;
/// A ledger that is not known.
const UNKNOWN: u32 = u32::MAX;

/// A worker's copy of the tables.
pub(crate) struct Tables<'s> {
    source: &'s Mutex<dyn Model + 's>,
    pub(crate) seats: Vec<Arc<SeatInfo>>,
    traits: Vec<u16>,
    pub(crate) events: Vec<EventInfo>,
    pub(crate) known: Vec<Known>,
    landings: FxHashMap<u64, (u32, u32)>,
    /// Those met last, by some bits of their keys; a key counts from 1.
    recent: Box<[(u64, (u32, u32)); RECENT]>,
    /// The fingerprints of the ledgers in the columns.
    pub(crate) ledger_prints: Vec<Fingerprint>,
    cuts: FxHashMap<(u32, bool), u32>,
    garbled: FxHashMap<u32, u32>,
    signed: FxHashMap<Vec<u32>, Box<[u32]>>,
    ledgers: FxHashMap<(u32, u16, u32), u32>,
    /// For each entry of a process, the ledgers after it, by those before: the first ones.
    columns: Vec<Vec<u32>>,
    column_of: FxHashMap<(u16, u32), u32>,
    judged: FxHashMap<(u32, Case), u64>,
    /// For each ledger, the case that was judged last before the end of a run and at its end.
    verdicts: Vec<Option<(Case, u64)>>,
    past: FxHashMap<u64, bool>,
}

impl<'s> Tables<'s> {
    pub(crate) fn new(source: &'s Mutex<dyn Model + 's>) -> Self {
        let mut new = Self {
            source,
            seats: Vec::new(),
            traits: Vec::new(),
            events: Vec::new(),
            known: Vec::new(),
            landings: FxHashMap::default(),
            recent: Box::new([(0, (0, 0)); RECENT]),
            ledger_prints: Vec::new(),
            cuts: FxHashMap::default(),
            garbled: FxHashMap::default(),
            signed: FxHashMap::default(),
            ledgers: FxHashMap::default(),
            columns: Vec::new(),
            column_of: FxHashMap::default(),
            judged: FxHashMap::default(),
            verdicts: Vec::new(),
            past: FxHashMap::default(),
        };
        new.catch_up();
        new
    }

    /// Whoever numbers, for a question that workers keep no copies of.
    pub(crate) fn source(&self) -> MutexGuard<'s, dyn Model + 's> {
        self.source.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Copies what others have numbered since.
    #[cold]
    pub(crate) fn catch_up(&mut self) {
        let source = self.source.lock().unwrap_or_else(PoisonError::into_inner);
        let new = source.seats(self.seats.len());
        self.traits.extend(new.iter().map(|info| info.traits()));
        self.seats.extend_from_slice(new);
        self.events.extend_from_slice(source.events(self.events.len()));
    }

    /// What is known of a seat.
    #[inline]
    pub(crate) fn seat(&mut self, seat: u32) -> &SeatInfo {
        if seat as usize >= self.seats.len() {
            self.catch_up();
        }
        &self.seats[seat as usize]
    }

    /// What a seat is like.
    #[inline]
    pub(crate) fn traits(&mut self, seat: u32) -> u16 {
        if seat as usize >= self.traits.len() {
            self.catch_up();
        }
        self.traits[seat as usize]
    }

    /// The processes that an event concerns.
    #[inline]
    pub(crate) fn event(&mut self, event: u32) -> EventInfo {
        let event = (event & !WEAK) as usize;
        if event >= self.events.len() {
            self.catch_up();
        }
        self.events[event]
    }

    /// The transitions of an event from a seat: a range of [`Tables::known`].
    #[inline(always)]
    pub(crate) fn land(&mut self, seat: u32, event: u32) -> (u32, u32) {
        let key = u64::from(seat) << 32 | u64::from(event);
        let place = (seat.wrapping_mul(0x9e37_79b1) >> 13 ^ event) as usize % RECENT;
        let (known, range) = self.recent[place];
        if known == key + 1 {
            return range;
        }
        self.look_up((key, place), seat, event)
    }

    #[inline(never)]
    fn look_up(&mut self, (key, place): (u64, usize), seat: u32, event: u32) -> (u32, u32) {
        let range = self.landings.get(&key).copied();
        let range = range.unwrap_or_else(|| self.ask(key, seat, event));
        self.recent[place] = (key + 1, range);
        range
    }

    #[cold]
    fn ask(&mut self, key: u64, seat: u32, event: u32) -> (u32, u32) {
        let landings = {
            let mut source = self.source.lock().unwrap_or_else(PoisonError::into_inner);
            source.land(seat, event)
        };
        self.catch_up();
        let from = self.known.len() as u32;
        let process = self.event(event).to;
        for landing in landings {
            let (strong, weak) = (landing.print(0), landing.print(WEAK));
            let seat_print = |seat: u32| mix(Part::LocalState, u64::from(seat));
            let turn = seat_print(landing.seat).wrapping_sub(seat_print(seat));
            let plain = !landing.crashed && landing.tosses.is_empty();
            let still = landing.is_still(seat);
            let column = self.column(process, landing.entry);
            let sends = &landing.sends;
            let distinct = (0..sends.len())
                .filter(|at| !sends[..*at].contains(&sends[*at]))
                .map(|at| (sends[at] | WEAK, mix(Part::Message, (sends[at] | WEAK).into())))
                .collect();
            self.known.push(Known {
                landing,
                distinct,
                turn,
                strong,
                weak,
                plain,
                still,
                column,
                taken: 0,
            });
        }
        let range = (from, self.known.len() as u32);
        self.landings.insert(key, range);
        range
    }

    /// True if a message can change nothing in a seat or after it.
    #[inline]
    pub(crate) fn is_past(&mut self, seat: u32, event: u32) -> bool {
        let (source, event) = (self.source, event & !WEAK);
        *self.past.entry(u64::from(seat) << 32 | u64::from(event)).or_insert_with(|| {
            source.lock().unwrap_or_else(PoisonError::into_inner).is_past(seat, event)
        })
    }

    /// What another worker found that a process can do with what is on its way to it.
    pub(crate) fn local(&self, key: &[u32]) -> Option<Arc<Local>> {
        self.source.lock().unwrap_or_else(PoisonError::into_inner).local(key)
    }

    /// Tells other workers what a process can do.
    pub(crate) fn keep_local(&self, key: &[u32], local: &Arc<Local>) {
        self.source.lock().unwrap_or_else(PoisonError::into_inner).keep_local(key, local);
    }

    /// The local steps that are known: seat, event, and where it leads.
    pub(crate) fn landed(&self) -> impl Iterator<Item = (u32, u32, &Known)> {
        self.landings.iter().flat_map(|(key, (from, to))| {
            let known = self.known[*from as usize..*to as usize].iter();
            known.map(|known| ((*key >> 32) as u32, *key as u32, known))
        })
    }

    /// What was judged.
    pub(crate) fn judged_cases(&self) -> impl Iterator<Item = (u32, Case)> {
        self.judged.keys().copied()
    }

    /// The same step, cut short by a crash.
    pub(crate) fn cut(&mut self, event: u32, for_good: bool) -> u32 {
        let source = self.source;
        *self.cuts.entry((event, for_good)).or_insert_with(|| {
            source.lock().unwrap_or_else(PoisonError::into_inner).cut(event, for_good)
        })
    }

    /// What traitors can say to the first of some seats who know what the others have heard.
    pub(crate) fn signed_words(&mut self, seats: Vec<u32>) -> Box<[u32]> {
        if let Some(known) = self.signed.get(&seats) {
            return known.clone();
        }
        let words = self.source().signed_words(&seats);
        self.signed.insert(seats, words.clone());
        words
    }

    /// The same message, with a bit that flips.
    pub(crate) fn garbled(&mut self, event: u32) -> u32 {
        let source = self.source;
        *self
            .garbled
            .entry(event)
            .or_insert_with(|| source.lock().unwrap_or_else(PoisonError::into_inner).garbled(event))
    }

    /// The ledger after an entry of a process.
    #[inline]
    pub(crate) fn enter(&mut self, ledger: u32, process: u16, entry: u32) -> u32 {
        if entry == 0 {
            return ledger;
        }
        let source = self.source;
        *self.ledgers.entry((ledger, process, entry)).or_insert_with(|| {
            source.lock().unwrap_or_else(PoisonError::into_inner).enter(ledger, process, entry)
        })
    }

    /// The ledger after what a landing enters.
    #[inline]
    pub(crate) fn enter_of(&mut self, ledger: u32, process: u16, known: usize) -> u32 {
        let Known { landing: Transition { entry, .. }, column, .. } = &self.known[known];
        let (entry, column) = (*entry, *column);
        let after = self.entered(column, ledger);
        after.unwrap_or_else(|| self.enter_in(column as usize, ledger, process, entry))
    }

    /// The ledger after the entry of a column, if the column has it.
    #[inline]
    pub(crate) fn entered(&self, column: u32, ledger: u32) -> Option<u32> {
        let after = self.columns[column as usize].get(ledger as usize);
        after.copied().filter(|after| *after != UNKNOWN)
    }

    #[inline(never)]
    fn enter_in(&mut self, column: usize, ledger: u32, process: u16, entry: u32) -> u32 {
        let after = self.enter(ledger, process, entry);
        let new = self.ledger_prints.len() as u64..=ledger.max(after).into();
        self.ledger_prints.extend(new.map(|ledger| mix(Part::Ledger, ledger)));
        let (column, place) = (&mut self.columns[column], ledger as usize);
        if place < COLUMN {
            column.resize(column.len().max(place + 1), UNKNOWN);
            column[place] = after;
        }
        after
    }

    /// The column of an entry of a process.
    fn column(&mut self, process: u16, entry: u32) -> u32 {
        let next = self.columns.len() as u32;
        let column = *self.column_of.entry((process, entry)).or_insert(next);
        if column == next {
            self.columns.push(Vec::new());
        }
        column
    }

    /// The requirements that are broken: bit k stands for requirement k.
    #[inline]
    pub(crate) fn judge(&mut self, ledger: u32, case: Case) -> u64 {
        let place = 2 * ledger as usize + usize::from(case.settled);
        match self.verdicts.get(place) {
            Some(Some((last, broken))) if *last == case => *broken,
            _ => self.judge_anew(ledger, case, place),
        }
    }

    #[inline(never)]
    fn judge_anew(&mut self, ledger: u32, case: Case, place: usize) -> u64 {
        let source = self.source;
        let broken = *self.judged.entry((ledger, case)).or_insert_with(|| {
            source.lock().unwrap_or_else(PoisonError::into_inner).judge(ledger, case)
        });
        self.verdicts.resize(self.verdicts.len().max(place + 1), None);
        self.verdicts[place] = Some((case, broken));
        broken
    }

    /// What became known of images, after so much.
    pub(crate) fn images(&self, from: usize) -> Vec<Image> {
        self.source.lock().unwrap_or_else(PoisonError::into_inner).images(from)
    }

    /// About how many bytes the tables of the source take.
    pub(crate) fn bytes(&self) -> u64 {
        self.source.lock().unwrap_or_else(PoisonError::into_inner).bytes()
    }
}
