//! The tables of one search, as those who search ask them.

use std::sync::Arc;

use quorate_kernel::{Class, Links, Process, Protocol, engine};
use rustc_hash::FxHashSet;

use super::{Event, Interner, LocalState};
use crate::network::model::compound::Local;
use crate::network::model::seats::SeatInfo;
use crate::network::model::source::Model;
use crate::network::model::transition::{
    Case, EventInfo, Image, Root, Thing, Transition, WEAK, Waiting,
};
use crate::network::state::{Coins, HEAD};

impl<P: Protocol> Model for Interner<'_, P> {
    fn undecided(&self, ledger: u32) -> u64 {
        self.have_not_decided(ledger)
    }

    fn lowest(&mut self, thing: Thing, number: u32) -> Option<u32> {
        engine::lowest(|look| {
            self.with_rounds(thing, number, look);
        })
    }

    fn lowered(&mut self, thing: Thing, number: u32, by: i64) -> u32 {
        self.with_rounds(thing, number, &engine::lowered(by))
    }

    fn seats(&self, from: usize) -> &[Arc<SeatInfo>] {
        &self.infos[from.min(self.infos.len())..]
    }

    fn events(&self, from: usize) -> &[EventInfo] {
        &self.event_infos[from.min(self.event_infos.len())..]
    }

    fn roots(&mut self) -> Vec<Root> {
        let open = self.empty_ledger();
        if self.is_mirrored() {
            self.check_boots(open);
        }
        let beginnings = 0..self.inquiry.beginnings.len() as u16;
        beginnings.flat_map(|beginning| self.roots_of(beginning)).map(|(root, _)| root).collect()
    }

    fn land(&mut self, seat: u32, event: u32) -> Vec<Transition> {
        let landings = if self.is_mirrored() {
            self.mirrored_step(seat, event).to_vec()
        } else {
            let landings = self.landed(seat, event);
            self.note_circles(seat, event, &landings);
            landings
        };
        if self.drops() {
            self.note_after(seat, &landings);
        }
        landings
    }

    fn local(&self, key: &[u32]) -> Option<Arc<Local>> {
        self.locals.get(key).map(Arc::clone)
    }

    fn keep_local(&mut self, key: &[u32], local: &Arc<Local>) {
        // What two workers found out at once counts once.
        if self.locals.insert(key.into(), Arc::clone(local)).is_none() {
            self.locals_bytes += local.bytes() + 4 * key.len() as u64;
        }
    }

    fn drops(&self) -> bool {
        Interner::drops(self)
    }

    fn is_past(&mut self, seat: u32, event: u32) -> bool {
        Interner::is_past(self, seat, event)
    }

    fn cut(&mut self, event: u32, for_good: bool) -> u32 {
        self.event(Event::Cut { event, for_good })
    }

    fn signed_words(&mut self, seats: &[u32]) -> Box<[u32]> {
        self.said_by(seats)
    }

    fn garbled(&mut self, event: u32) -> u32 {
        self.event(Event::Garbled { event })
    }

    fn enter(&mut self, ledger: u32, process: u16, entry: u32) -> u32 {
        if entry != 0 && self.is_mirrored() {
            self.mirrored_entry(ledger, process, entry);
        }
        self.entered(ledger, process, entry)
    }

    fn judge(&mut self, ledger: u32, case: Case) -> u64 {
        if self.is_mirrored() {
            self.mirrored_judgment(ledger, case);
        }
        self.judged(ledger, case)
    }

    fn waiting(&self, requirement: usize, before: (u32, Case), entry: (u16, u32)) -> Waiting {
        self.waiting_in(requirement, before, entry)
    }

    fn group_size(&self) -> usize {
        self.inquiry.group.size()
    }

    fn persistent(&self) -> u64 {
        self.of_class(|class| class == Class::Persistence)
    }

    fn is_round_invariant(&self) -> bool {
        P::is_round_invariant(self.inquiry.config)
    }

    fn images(&mut self, from: usize) -> Vec<Image> {
        self.images_from(from)
    }

    fn bytes(&self) -> u64 {
        // A rough guess: what a state of maps and sets takes on the heap is not known.
        let seats = self.seats.len() * (size_of::<LocalState<P>>() + 768);
        let ledgers = self.ledgers.len() * 256;
        let tables = (seats + ledgers + self.events.len() * 96) as u64;
        tables + self.locals_bytes + self.mirrors.bytes()
    }
}

/// The group after some of its processes have booted.
#[derive(Clone)]
struct Booted {
    seats: Vec<u32>,
    ledger: u32,
    coins: Coins,
    messages: Vec<u32>,
    /// For each process, the place of the outcome of its boot among all that are possible.
    boots: Vec<usize>,
}

impl<P: Protocol> Interner<'_, P> {
    /// The roots of one beginning, each with the outcomes of the boots that lead to it.
    pub(crate) fn roots_of(&mut self, beginning: u16) -> Vec<(Root, Vec<usize>)> {
        let (all, lossy) = (self.boot_all(beginning), self.inquiry.scope.links == Links::Lossy);
        let root = |Booted { seats, ledger, coins, messages, boots }| {
            let may_stop = |who: u16| self.infos[seats[usize::from(who)] as usize].doomed;
            let mut words = [&seats[..], &[ledger, coins.0, 0, 0]].concat();
            words.extend(messages.into_iter().map(|event| {
                let on = self.event_infos[event as usize];
                let weak = lossy || may_stop(on.from) || may_stop(on.to);
                if weak { event | WEAK } else { event }
            }));
            self.put_in_order(&mut words, seats.len() + HEAD);
            (Root { beginning: usize::from(beginning), words }, boots)
        };
        all.into_iter().map(root).collect()
    }

    /// The number of the ledger before anything happened.
    fn empty_ledger(&mut self) -> u32 {
        self.ledgers.insert_full((P::ledger(self.inquiry.config, self.inquiry.group), 0)).0 as u32
    }

    /// Every outcome of booting all processes in order.
    fn boot_all(&mut self, beginning: u16) -> Vec<Booted> {
        let ledger = self.empty_ledger();
        let (seats, messages, boots) = Default::default();
        let mut all = vec![Booted { seats, ledger, coins: Coins(0), messages, boots }];
        for who in (0..self.inquiry.seats() as u16).map(Process) {
            // Lots that only set the length of a timer lead to the same root. Their number would be
            // multiplied for each process.
            let (landings, mut met) = (self.first(who, beginning), FxHashSet::default());
            let mut landings: Vec<_> = landings.iter().enumerate().collect();
            landings.retain(|(_, one)| met.insert((one.seat, one.entry, &one.sends, &one.tosses)));
            for before in std::mem::take(&mut all) {
                for &(place, landing) in &landings {
                    let Some(coins) = before.coins.with(&landing.tosses) else { continue };
                    let ledger = self.entered_at_boot(before.ledger, who, landing.entry);
                    let mut after = Booted { ledger, coins, ..before.clone() };
                    after.seats.push(landing.seat);
                    after.messages.extend_from_slice(&landing.sends);
                    after.boots.push(place);
                    all.push(after);
                }
            }
        }
        all
    }

    /// Sorts the messages of a root, from `head` on, as steps keep them in every other state: by
    /// link if links keep order, or else by number, and each once if they are a set.
    fn put_in_order(&self, words: &mut Vec<u32>, head: usize) {
        let (scope, mut messages) = (&self.inquiry.scope, words.split_off(head));
        if scope.fifo {
            messages.sort_by_key(|event| {
                let on = self.event_infos[(event & !WEAK) as usize];
                (on.from, on.to)
            });
        } else {
            messages.sort_unstable();
            if scope.any_number {
                messages.dedup();
            }
        }
        words.extend(messages);
    }
}
