//! The local states and events of one protocol, and what its handlers make of them.

mod answers;
mod circles;
pub(crate) mod conclude;
mod copies;
mod coverage;
mod equivariance;
mod falls;
mod fifo;
pub(crate) mod logged;
pub(crate) mod mirrors;
mod observer;
mod parts;
mod past;
pub(crate) mod rounds;
mod spies;
mod steps;
pub(crate) mod trail;
mod undecided;

use std::cell::Cell;
use std::collections::BTreeSet;
use std::sync::Arc;

use indexmap::IndexSet;
use quorate_kernel::engine::Step;
use quorate_kernel::{InputOf, LedgerOf, Margin, OutputOf, Process, Protocol, RecordOf};
use rustc_hash::{FxBuildHasher, FxHashMap};

use self::circles::Circles;
use self::mirrors::Mirrors;
use self::parts::Parts;
use self::past::Past;
use self::undecided::either;
use super::model::compound::Locals;
use super::model::seats::{SeatInfo, Standing};
use super::model::transition::{EventInfo, Mishap, Transition};
use super::question::scope::{Agenda, Inquiry};
use crate::flips::Flips;

/// Values by number, from 0.
type Numbered<T> = IndexSet<T, FxBuildHasher>;

/// The place of one process, whatever its state.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct LocalState<P: Protocol> {
    pub(crate) process: Process,
    /// The first beginning in which the process plays the same part.
    pub(crate) beginning: u16,
    pub(crate) body: Body<P>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Body<P: Protocol> {
    Up(Up<P>),
    Down(Kept<P>),
    /// It never comes back.
    Gone,
    Traitor,
    /// A traitor where messages are signed, with all that it was sent.
    Spy(BTreeSet<P::Message>),
}

/// A process that is up.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Up<P: Protocol> {
    pub(crate) state: P,
    pub(crate) timers: BTreeSet<P::Timer>,
    /// True if it has not crashed, so that what is asked at the start comes first.
    pub(crate) fresh: bool,
    pub(crate) kept: Kept<P>,
}

/// What survives a crash.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Kept<P: Protocol> {
    pub(crate) stable: P::Stable,
    /// The records, where disks can forget or flip.
    pub(crate) disk: Vec<RecordOf<P>>,
    /// How much was asked of it, and done.
    pub(crate) asked: u16,
    /// True if a record has an error that will be detected when the process boots.
    pub(crate) damaged: bool,
}

/// What can happen to a process.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Event<P: Protocol> {
    Message {
        from: Process,
        to: Process,
        message: P::Message,
    },
    /// The next thing asked.
    Request {
        who: Process,
    },
    Timer {
        who: Process,
        timer: P::Timer,
    },
    Crash {
        who: Process,
        for_good: bool,
    },
    Restart {
        who: Process,
    },
    Flip {
        who: Process,
    },
    Cut {
        event: u32,
        for_good: bool,
    },
    Garbled {
        event: u32,
    },
}

impl<P: Protocol> Event<P> {
    /// True if it can happen without end: what is counted cannot.
    fn is_unbounded(&self) -> bool {
        matches!(self, Self::Message { .. } | Self::Timer { .. })
    }

    fn info(&self, events: &Numbered<Self>) -> EventInfo {
        let at = |who: &Process| EventInfo { from: who.0, to: who.0 };
        match self {
            Self::Message { from, to, .. } => EventInfo { from: from.0, to: to.0 },
            Self::Request { who }
            | Self::Timer { who, .. }
            | Self::Crash { who, .. }
            | Self::Restart { who }
            | Self::Flip { who } => at(who),
            Self::Cut { event, .. } | Self::Garbled { event } => {
                events[*event as usize].info(events)
            }
        }
    }
}

/// Something that is entered into the ledger.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Entry<P: Protocol> {
    Input(InputOf<P>),
    Output(OutputOf<P>),
    Crashed,
    Restarted,
    /// What a step has changed, where properties of states are judged.
    Step(Box<Step<P>>),
}

/// The tables of one search.
pub(crate) struct Interner<'q, P: Protocol> {
    pub(crate) inquiry: &'q Inquiry<'q, P>,
    pub(crate) seats: Numbered<LocalState<P>>,
    pub(crate) infos: Vec<Arc<SeatInfo>>,
    pub(crate) events: Numbered<Event<P>>,
    pub(crate) event_infos: Vec<EventInfo>,
    /// What is entered at once, in order; nothing first.
    pub(crate) entries: Numbered<Vec<Entry<P>>>,
    /// Ledgers, each with the logical time of the latest step whose time it has kept.
    pub(crate) ledgers: Numbered<(LedgerOf<P>, u64)>,
    /// True if a step had more outcomes, or a traitor more lies, than are enumerated.
    pub(crate) is_truncated: Cell<bool>,
    pub(crate) margin: Margin,
    /// The effects of flipped bits on data.
    pub(crate) flips: Flips,
    /// True if disks are kept record by record.
    pub(crate) keeps: bool,
    /// True if runs can go on for ever.
    pub(crate) circles: Circles,
    /// The requirements that ask for something that must come in the end.
    pub(crate) owed: u64,
    /// True if lots or coins decide where steps lead.
    pub(crate) lots: bool,
    /// The names that may be exchanged.
    pub(crate) mirrors: Mirrors,
    /// The messages that are past.
    pub(crate) past: Past,
    /// The beginnings that are the same for a process.
    pub(crate) parts: Parts,
    /// What processes can do with what is on its way to them, as far as workers found out.
    pub(crate) locals: Locals,
    /// About how many bytes these take.
    pub(crate) locals_bytes: u64,
}

impl<'q, P: Protocol> Interner<'q, P> {
    pub(crate) fn new(inquiry: &'q Inquiry<'q, P>) -> Self {
        let mut entries = Numbered::default();
        entries.insert(Vec::new());
        Self {
            inquiry,
            seats: Numbered::default(),
            infos: Vec::new(),
            events: Numbered::default(),
            event_infos: Vec::new(),
            entries,
            ledgers: Numbered::default(),
            is_truncated: Cell::new(false),
            margin: Margin::new(false).flawed(inquiry.scope.flaw),
            flips: Flips::default(),
            keeps: inquiry.scope.forgetful || inquiry.scope.flips > 0,
            circles: Circles::default(),
            owed: 0,
            lots: false,
            mirrors: Mirrors::default(),
            past: Past::default(),
            parts: Parts::of(inquiry),
            locals: Locals::default(),
            locals_bytes: 0,
        }
    }

    /// The numbers of seats, events, entries and ledgers.
    pub(crate) fn sizes(&self) -> [usize; 4] {
        [self.seats.len(), self.events.len(), self.entries.len(), self.ledgers.len()]
    }

    /// Forgets what was numbered since the tables had these sizes.
    pub(crate) fn truncate(&mut self, [seats, events, entries, ledgers]: [usize; 4]) {
        self.seats.truncate(seats);
        self.infos.truncate(seats);
        self.events.truncate(events);
        self.event_infos.truncate(events);
        self.entries.truncate(entries);
        self.ledgers.truncate(ledgers);
    }

    pub(crate) fn info_of(&self, seat: u32) -> Arc<SeatInfo> {
        Arc::clone(&self.infos[seat as usize])
    }

    pub(crate) fn receiver(&self, event: u32) -> u16 {
        self.event_infos[event as usize].to
    }

    pub(crate) fn event(&mut self, event: Event<P>) -> u32 {
        let (number, new) = self.events.insert_full(event);
        if new {
            self.event_infos.push(self.events[number].info(&self.events));
        }
        number as u32
    }

    /// What is asked of the process of a seat, in order, and how much of it comes first.
    pub(crate) fn requests(&self, seat: &LocalState<P>) -> &'q Agenda<InputOf<P>> {
        &self.inquiry.beginnings[usize::from(seat.beginning)].requests[seat.process.index()]
    }

    /// The number, in a run with this beginning, of what the process of a seat is asked next.
    pub(crate) fn next_request(&self, seat: u32, beginning: usize) -> Option<u32> {
        let seat = &self.seats[seat as usize];
        let Body::Up(up) = &seat.body else { return None };
        let (_, all) = &self.inquiry.beginnings[beginning].requests[seat.process.index()];
        all.get(usize::from(up.kept.asked)).map(|(number, _)| *number)
    }

    pub(crate) fn seat(&mut self, seat: LocalState<P>) -> u32 {
        if let Some(number) = self.seats.get_index_of(&seat) {
            return number as u32;
        }
        let info = self.info(&seat);
        self.infos.push(Arc::new(info));
        self.seats.insert_full(seat).0 as u32
    }

    fn info(&mut self, seat: &LocalState<P>) -> SeatInfo {
        let mut info = SeatInfo {
            standing: Standing::Down,
            timers: Box::default(),
            request: None,
            first: false,
            doomed: false,
            copy: false,
            spy: false,
            words: Box::default(),
            mishaps: Box::default(),
            round: 0,
        };
        let who = seat.process;
        match &seat.body {
            Body::Up(up) => {
                let (first, all) = self.requests(seat);
                let more = usize::from(up.kept.asked) < all.len();
                info.standing = Standing::Up;
                let beginning = &self.inquiry.beginnings[usize::from(seat.beginning)];
                info.copy = self.is_copy(seat);
                info.doomed = info.copy || beginning.doomed.contains(who);
                info.first = up.fresh && up.kept.asked < *first && !info.doomed;
                info.round = up.state.round();
                info.request = more.then(|| self.event(Event::Request { who }));
                let timer =
                    |timer: &P::Timer| self.event(Event::Timer { who, timer: timer.clone() });
                info.timers = up.timers.iter().map(timer).collect();
                if !info.copy {
                    info.mishaps = self.mishaps(who);
                }
                if self.inquiry.scope.copies == 0 && !P::is_signed(self.inquiry.config) {
                    info.words = self.said_to(who, &up.state, seat.beginning);
                }
            }
            Body::Down(_) => {
                let restart = self.event(Event::Restart { who });
                info.mishaps = [(Mishap::Restart, restart)].into();
            }
            Body::Gone => {}
            Body::Traitor => info.standing = Standing::Traitor,
            Body::Spy(_) => {
                info.standing = Standing::Up;
                (info.spy, info.doomed) = (true, true);
            }
        }
        info
    }

    fn mishaps(&mut self, who: Process) -> Box<[(Mishap, u32)]> {
        let scope = &self.inquiry.scope;
        let mut all = Vec::new();
        if scope.crashes > 0 {
            all.push((Mishap::Crash, self.event(Event::Crash { who, for_good: false })));
            all.push((Mishap::CrashForGood, self.event(Event::Crash { who, for_good: true })));
        }
        if scope.flips > 0 {
            all.push((Mishap::Flip, self.event(Event::Flip { who })));
        }
        all.into()
    }

    pub(crate) fn entries_of(&self, entry: u32) -> &[Entry<P>] {
        &self.entries[entry as usize]
    }

    pub(crate) fn entry(&mut self, entries: Vec<Entry<P>>) -> u32 {
        self.entries.insert_full(entries).0 as u32
    }

    /// The seat of a process at the start of a run, and what booting makes it do.
    pub(crate) fn first(&mut self, who: Process, beginning: u16) -> Vec<Transition> {
        let boots = self.boots(who, beginning);
        self.observed(None, boots)
    }

    fn boots(&mut self, who: Process, beginning: u16) -> Vec<Transition> {
        let beginning = self.parts.of_beginning(who, beginning);
        let silent = match self.inquiry.named(beginning, who) {
            Some(name) => {
                let traitors = &self.inquiry.beginnings[usize::from(beginning)].traitors;
                traitors.contains(name) && self.inquiry.scope.copies == 0
            }
            None => true,
        };
        if silent {
            let body =
                if who.index() < self.inquiry.group.size() { self.mute() } else { Body::Traitor };
            let seat = self.seat(LocalState { process: who, beginning, body });
            return vec![Transition { seat, ..Transition::default() }];
        }
        let kept = Kept {
            stable: P::blank(self.inquiry.config),
            disk: Vec::new(),
            asked: 0,
            damaged: false,
        };
        self.booted(who, beginning, kept, Vec::new())
    }

    /// The transitions of an event from a seat, each once.
    pub(crate) fn landed(&mut self, from: u32, number: u32) -> Vec<Transition> {
        let (seat, event) =
            (self.seats[from as usize].clone(), self.events[number as usize].clone());
        let mut landings: Vec<Transition> = Vec::new();
        let all = self.lands(&seat, &event);
        let all = self.observed(Some((&seat, &event)), all);
        if all.len() < 2 {
            return all;
        }
        let mut places = FxHashMap::default();
        for landing in all {
            let Transition { seat, sends, entry, tosses, cited, .. } = &landing;
            let key = (*seat, sends.clone(), *entry, tosses.clone(), *cited);
            let place = *places.entry(key).or_insert(landings.len());
            match landings.get_mut(place) {
                None => landings.push(landing),
                Some(known) => known.how.chance = either(known.how.chance, landing.how.chance),
            }
        }
        landings
    }

    /// Notes which steps can happen without end.
    pub(crate) fn note_circles(&mut self, seat: u32, event: u32, landings: &[Transition]) {
        let happens = &self.events[event as usize];
        if !happens.is_unbounded() {
            return;
        }
        let timer = matches!(happens, Event::Timer { .. });
        self.lots |= landings.len() > 1;
        for landing in landings {
            self.circles.lands(seat, (event, timer), landing);
        }
    }
}
