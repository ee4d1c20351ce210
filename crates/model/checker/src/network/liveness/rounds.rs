//! States that are the same but for the number of the round: what goes on for ever in ever higher
//! rounds comes back to such a state.
//!
//! A state is in *normal form* if its lowest round, ballot or phase is one of the first n. Lowering
//! all of them by a multiple of n leads there, so that whose turn it is stays the same. This is
//! done only for a protocol that declares `ROUND_INVARIANT`, and the declaration is tested. Every
//! local step that is used is taken again with all rounds raised by n and by a thousand times n,
//! and must lead to the same, raised likewise. A loop is followed twice with its real rounds.
//!
//! Whoever has not begun yet will begin with the first round, whatever the others do. So as long as
//! a timer or a request of some process does not do the same in higher rounds, nothing is lowered.

use rustc_hash::FxHashMap;

use crate::network::model::print::Fingerprint;
use crate::network::model::tables::Tables;
use crate::network::model::transition::{Thing, Transition, WEAK};
use crate::network::state::{HEAD, State};

/// What is known of rounds in seats and events.
#[derive(Default)]
pub(crate) struct Heights {
    n: u32,
    /// False if the protocol does not declare that its rounds can be lowered: then none is.
    is_declared: bool,
    lowest: FxHashMap<(Thing, u32), Option<u32>>,
    lowered: FxHashMap<(Thing, u32, i64), u32>,
    alike: FxHashMap<(u32, u32), bool>,
    pinned: FxHashMap<u32, bool>,
}

impl Heights {
    pub(crate) fn new(n: usize, tables: &Tables<'_>) -> Self {
        Self { n: n as u32, is_declared: tables.source().is_round_invariant(), ..Self::default() }
    }

    fn lowest(&mut self, tables: &Tables<'_>, thing: Thing, number: u32) -> Option<u32> {
        *self.lowest.entry((thing, number)).or_insert_with(|| tables.source().lowest(thing, number))
    }

    /// A seat or an event with every round lower by so much.
    pub(crate) fn lowered(
        &mut self,
        tables: &Tables<'_>,
        thing: Thing,
        number: u32,
        by: i64,
    ) -> u32 {
        if by == 0 {
            return number;
        }
        *self
            .lowered
            .entry((thing, number, by))
            .or_insert_with(|| tables.source().lowered(thing, number, by))
    }

    /// By how much all rounds of a state can be lowered.
    pub(crate) fn height(&mut self, tables: &Tables<'_>, state: State<'_>) -> i64 {
        if !self.is_declared {
            return 0;
        }
        let seats = state.seats().iter().map(|seat| (Thing::LocalState, *seat));
        let events = state.messages().iter().map(|event| (Thing::Event, event & !WEAK));
        let all: Vec<_> = seats.chain(events).collect();
        let lowest = all.into_iter().filter_map(|(thing, at)| self.lowest(tables, thing, at)).min();
        lowest.map_or(0, |lowest| i64::from((lowest - 1) / self.n * self.n))
    }

    /// Brings a state into normal form; by how much its rounds were lowered.
    pub(crate) fn normalise(
        &mut self,
        tables: &mut Tables<'_>,
        words: &mut [u32],
        n: usize,
        fifo: bool,
    ) -> (i64, Fingerprint) {
        let height = self.height(tables, State { words, n });
        let pinned = height > 0 && words[..n].iter().any(|seat| self.is_pinned(tables, *seat));
        let by = if pinned { 0 } else { height };
        if by > 0 {
            for seat in &mut words[..n] {
                *seat = self.lowered(tables, Thing::LocalState, *seat, by);
            }
            let coins = &mut words[n + 1];
            *coins = coins.checked_shr(2 * by as u32).unwrap_or(0);
            for event in &mut words[n + HEAD..] {
                *event = self.lowered(tables, Thing::Event, *event & !WEAK, by) | *event & WEAK;
            }
            if !fifo {
                words[n + HEAD..].sort_unstable();
            }
        }
        (by, State { words, n }.print(fifo, tables))
    }

    /// True if something that waits at a process does not do the same in higher rounds.
    fn is_pinned(&mut self, tables: &mut Tables<'_>, seat: u32) -> bool {
        if let Some(known) = self.pinned.get(&seat) {
            return *known;
        }
        let info = tables.seat(seat);
        if info.spy {
            // What was heard stays what it was.
            return true;
        }
        let waiting: Vec<u32> = info.timers.iter().copied().chain(info.request).collect();
        let pinned = waiting.into_iter().any(|event| !self.is_alike(tables, seat, event));
        self.pinned.insert(seat, pinned);
        pinned
    }

    /// True if a step of a state may be taken for the same step in higher rounds.
    pub(crate) fn may_be_lowered(
        &mut self,
        tables: &mut Tables<'_>,
        seat: u32,
        event: u32,
    ) -> bool {
        !self.is_declared || self.is_alike(tables, seat, event) || self.is_pinned(tables, seat)
    }

    /// True if a local step is the same in higher rounds.
    fn is_alike(&mut self, tables: &mut Tables<'_>, seat: u32, event: u32) -> bool {
        if let Some(known) = self.alike.get(&(seat, event)) {
            return *known;
        }
        let alike = self.looks_alike(tables, seat, event);
        self.alike.insert((seat, event), alike);
        alike
    }

    fn looks_alike(&mut self, tables: &mut Tables<'_>, seat: u32, event: u32) -> bool {
        let (from, to) = tables.land(seat, event);
        let known = from as usize..to as usize;
        let landings: Vec<Transition> =
            tables.known[known].iter().map(|known| known.landing.clone()).collect();
        [1, 1_000].into_iter().all(|times| {
            let by = -i64::from(times * self.n);
            let seat = self.lowered(tables, Thing::LocalState, seat, by);
            let event = self.lowered(tables, Thing::Event, event, by);
            let (from, to) = tables.land(seat, event);
            (to - from) as usize == landings.len()
                && landings.iter().enumerate().all(|(at, landing)| {
                    let sends: Vec<u32> = landing
                        .sends
                        .iter()
                        .map(|sent| self.lowered(tables, Thing::Event, *sent, by))
                        .collect();
                    let next = self.lowered(tables, Thing::LocalState, landing.seat, by);
                    let other = &tables.known[from as usize + at].landing;
                    other.seat == next
                        && *other.sends == *sends
                        && other.entry == landing.entry
                        && other.crashed == landing.crashed
                        && other.tosses.len() == landing.tosses.len()
                        && other.tosses.iter().zip(&landing.tosses).all(|(other, one)| {
                            i128::from(other.0) == i128::from(one.0) - i128::from(by)
                                && other.1 == one.1
                        })
                })
        })
    }
}
