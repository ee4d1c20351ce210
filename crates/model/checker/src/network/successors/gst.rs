//! GST, the event after which nothing fails.
//!
//! Lossy links lose what is in flight then. So a silent delivery (see `collapse.rs`) cannot be put
//! off beyond it, and GST is a compound move with silent deliveries at every process.

use rustc_hash::FxHashSet;

use super::Expander;
use super::collapse::{ITEMS_MAX, NODES_MAX};
use super::offers::{Offer, Sink};
use crate::network::model::step::{Kind, Step};
use crate::network::model::transition::WEAK;
use crate::network::state::{Spent, State};

/// A process after some silent deliveries.
#[derive(Clone, Default)]
struct Informed {
    seat: u32,
    deliveries: Vec<Step>,
    /// The messages to it that are gone, as a set of their places.
    used: u64,
    cited: u64,
}

impl Expander<'_> {
    /// Lets GST come, if it may. `put_off` says that silent deliveries have been put off.
    pub(super) fn calm(&mut self, state: State<'_>, put_off: bool, sink: &mut impl Sink) {
        let down = self.base.roll.down.count_ones();
        if !self.scope.calm || down > u32::from(self.scope.faulty_max) {
            return;
        }
        if !(put_off && self.base.wires.lossy) {
            return self.offer_gst(state, &[], sink);
        }
        let options: Vec<Vec<Informed>> = (0..self.n).map(|at| self.informed(state, at)).collect();
        let mut chosen = vec![0; self.n];
        while !self.is_stopped() {
            let taken: Vec<_> = options.iter().zip(&chosen).map(|(all, at)| &all[*at]).collect();
            self.offer_gst(state, &taken, sink);
            let has_more = |at: &usize| chosen[*at] + 1 < options[*at].len();
            let Some(at) = (0..self.n).find(has_more) else { return };
            chosen[at] += 1;
            chosen[..at].fill(0);
        }
    }

    /// Every local state that silent deliveries can lead a process to, its present one first.
    fn informed(&mut self, state: State<'_>, at: usize) -> Vec<Informed> {
        let (process, seat) = (at as u16, state.seats()[at]);
        let events = state.messages().iter().map(|event| event & !WEAK);
        let inbox: Vec<u32> = events.filter(|one| self.tables.event(*one).to == process).collect();
        let mut all = vec![Informed { seat, ..Informed::default() }];
        // A doomed process has stopped by GST. With too many messages, no delivery was put off.
        let roll = self.base.roll;
        let has_stopped = roll.mark_of(process) != 0 && !roll.is_traitor(process);
        if !roll.is_up(process) || has_stopped || inbox.len() > ITEMS_MAX {
            return all;
        }
        let (mut met, mut next) = (FxHashSet::from_iter([(seat, 0)]), 0);
        while let Some(before) = all.get(next).filter(|_| all.len() <= NODES_MAX).cloned() {
            for (place, &event) in inbox.iter().enumerate() {
                // Of equal messages only the first that is left is tried.
                let is_left = |place: usize| before.used >> place & 1 == 0;
                if !is_left(place) || place > 0 && inbox[place - 1] == event && is_left(place - 1) {
                    continue;
                }
                let Some((seat, cited)) = self.silent(before.seat, event) else { continue };
                let used = before.used | u64::from(!self.base.wires.any_number) << place;
                if met.insert((seat, used)) {
                    let step = Step { kind: Kind::Deliver, process, event, landing: 0 };
                    let deliveries = [&before.deliveries[..], &[step]].concat();
                    all.push(Informed { seat, deliveries, used, cited: before.cited | cited });
                }
            }
            next += 1;
        }
        // After GST it only matters whether any message was lost.
        let mut kinds = FxHashSet::default();
        all.retain(|one| kinds.insert((one.seat, one.used.count_ones() as usize == inbox.len())));
        all
    }

    /// Hands out the state after GST. `informed` has an entry for each process, or none at all.
    fn offer_gst(&mut self, state: State<'_>, informed: &[&Informed], sink: &mut impl Sink) {
        let mut steps: Vec<Step> =
            informed.iter().flat_map(|one| &one.deliveries).copied().collect();
        // Where a requirement asks whether messages were lost, that is kept.
        let kept = self.base.wires.lossy && !self.scope.any_number;
        let mut counts = |event: &u32| kept && self.is_between_correct(*event);
        let delivered = steps.iter().filter(|step| counts(&step.event)).count();
        let lost = delivered < state.messages().iter().filter(|event| counts(event)).count();
        let spent = Spent { calm: true, lost, lies: self.base.spent.lies, ..Spent::default() };
        let mut words = std::mem::take(&mut self.out);
        words.clear();
        words.extend_from_slice(state.seats());
        words.iter_mut().zip(informed).for_each(|(seat, one)| *seat = one.seat);
        words.extend([state.ledger(), state.coins()]);
        words.extend(spent.pack());
        if !self.base.wires.lossy {
            words.extend_from_slice(state.messages());
        }
        steps.push(Step { kind: Kind::Calm, process: 0, event: 0, landing: 0 });
        let cited = informed.iter().fold(0, |set, one| set | one.cited);
        self.offer_state(words, (&steps, cited), sink);
    }

    /// Hands out a whole state, after steps that cite these rules and leave the ledger as it is.
    pub(super) fn offer_state(
        &mut self,
        words: Vec<u32>,
        (steps, cited): (&[Step], u64),
        sink: &mut impl Sink,
    ) {
        let next = State { words: &words, n: self.n };
        let print = self.mask & next.print(self.scope.fifo, &mut self.tables);
        let offer = Offer { print, orbit: self.orbit(next, print), steps, judged: None, cited };
        sink.offer(&offer, &mut |out| out.clone_from(&words));
        self.out = words;
    }
}
