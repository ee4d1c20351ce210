//! The successor after any step: with crashes, coins, budgets and exchanged names.

use super::offers::{Offer, Sink};
use super::{Base, Expander};
use crate::network::model::print::{Fingerprint, Part, mix};
use crate::network::model::step::{Kind, Step};
use crate::network::model::transition::WEAK;
use crate::network::state::{
    Change, Coins, Spent, State, TOSSES_MAX, addressed, compose, spent_print,
};

impl Expander<'_> {
    #[inline]
    fn spend(&self, kind: Kind, crashed: bool, flips: u8) -> Option<Spent> {
        let mut spent = self.base.spent;
        if matches!(kind, Kind::Deliver | Kind::Request) && !crashed && self.scope.lies.is_none() {
            return Some(spent);
        }
        match kind {
            Kind::Timer if !spent.calm && self.scope.timers.is_some() => spent.timers += 1,
            Kind::Restart => spent.restarts += 1,
            Kind::Flip | Kind::Garble => spent.flips += flips,
            _ => {}
        }
        if spent.flips > self.scope.flips {
            return None;
        }
        if let Some(most) = self.scope.lies {
            let said = |step: &&Step| step.kind == Kind::Word;
            let words = self.before.iter().filter(said).count() as u16;
            spent.lies += words + u16::from(kind == Kind::Word);
            if spent.lies > most {
                return None;
            }
        }
        spent.crashes += u8::from(crashed);
        Some(spent)
    }

    /// As [`Expander::land`], for any step.
    #[inline(never)]
    pub(super) fn land_anyhow(
        &mut self,
        state: State<'_>,
        seat: u32,
        step: Step,
        at: usize,
        sink: &mut impl Sink,
    ) {
        let landing = &self.tables.known[at].landing;
        let cited = landing.cited;
        let (next, entry, crashed) = (landing.seat, landing.entry, landing.crashed);
        let flips = landing.how.flips();
        if landing.tosses.iter().any(|(toss, _)| *toss >= TOSSES_MAX) {
            self.base.cut_off.tosses = true;
            return;
        }
        let coins = Coins(state.coins()).with(&landing.tosses);
        let (Some(Coins(coins)), Some(mut spent)) = (coins, self.spend(step.kind, crashed, flips))
        else {
            return;
        };
        if spent.calm && self.scope.pace.is_some() {
            spent.overtaken = self.overtaken_after(state, step, at);
        }
        if let Some(last) = self.scope.rounds
            && self.tables.seat(next).round > last
        {
            self.base.cut_off.rounds = true;
            return;
        }
        let ledger = self.tables.enter(state.ledger(), step.process, entry);
        let restarted = step.kind == Kind::Restart;
        let shape = Shape { next, ledger, coins, spent, crashed, restarted };
        self.emit(state, (step, seat), at, shape, cited, sink);
    }

    fn emit(
        &mut self,
        state: State<'_>,
        (step, seat): (Step, u32),
        at: usize,
        shape: Shape,
        cited: u64,
        sink: &mut impl Sink,
    ) {
        let Base { roll, wires, spent, .. } = self.base;
        let place = usize::from(step.process);
        self.tables.known[at].taken |= self.when();
        let sends = std::mem::take(&mut self.tables.known[at].landing.sends);
        let gone = std::mem::take(&mut self.gone);
        let change = Change {
            process: place,
            seat: shape.next,
            ledger: shape.ledger,
            coins: shape.coins,
            spent: shape.spent.pack(),
            gone: &gone,
            sends: &sends,
            crashed: shape.crashed,
            restarts_left: self.scope.restarts > spent.restarts && !spent.calm,
            drops: self.drops,
        };
        let moved = shape.crashed || shape.restarted;
        let judged = (shape.ledger != state.ledger() || moved).then(|| {
            let (mut case, bit) = (self.case(state, false), 1u64 << place);
            if shape.crashed {
                case.down |= bit;
            } else if shape.restarted {
                case.down &= !bit;
            }
            (shape.ledger, case)
        });
        let whole = wires.fifo || moved || self.drops;
        if whole {
            compose(state, &change, (roll, wires), &mut self.tables, &mut self.out);
        }
        let print = self.mask
            & match whole {
                true => State { words: &self.out, n: self.n }.print(wires.fifo, &mut self.tables),
                false => self.print_after(state, &change, (seat, at)),
            };
        let cited = cited | self.base.cited;
        if !sink.repeat(print, cited) {
            if !whole {
                compose(state, &change, (roll, wires), &mut self.tables, &mut self.out);
            }
            let met = self.orbits.as_ref().map_or(Some(print), |orbits| orbits.met(print));
            let orbit = met.unwrap_or_else(|| self.orbit_of_out(print));
            self.before.push(step);
            let offer = Offer { print, orbit, steps: &self.before, judged, cited };
            sink.offer(&offer, &mut |out| out.clone_from(&self.out));
            self.before.pop();
        }
        self.gone = gone;
        self.tables.known[at].landing.sends = sends;
    }

    /// The print after a change, from the print before.
    #[inline]
    fn print_after(
        &mut self,
        state: State<'_>,
        change: &Change<'_>,
        (seat, at): (u32, usize),
    ) -> Fingerprint {
        let Base { roll, wires, spent, mut print, .. } = self.base;
        let swap = |print: Fingerprint, part: Part, old: u32, new: u32| {
            if old == new {
                return print;
            }
            print.wrapping_sub(mix(part, u64::from(old))).wrapping_add(mix(part, u64::from(new)))
        };
        let before = state.seats()[change.process];
        print = match before == seat {
            true => print.wrapping_add(self.tables.known[at].turn),
            false => swap(print, Part::LocalState, before, change.seat),
        };
        print = swap(print, Part::Ledger, state.ledger(), change.ledger);
        print = swap(print, Part::Coins, state.coins(), change.coins);
        let before = spent.pack();
        if before != change.spent {
            print = print
                .wrapping_sub(spent_print(before[0], before[1]))
                .wrapping_add(spent_print(change.spent[0], change.spent[1]));
        }
        for place in change.gone {
            print = print.wrapping_sub(mix(Part::Message, u64::from(state.messages()[*place])));
        }
        if roll.down | roll.traitors | roll.doomed == 0 && !wires.any_number {
            let known = &self.tables.known[at];
            return print.wrapping_add(if wires.mark == 0 { known.strong } else { known.weak });
        }
        let own = roll.mark_of(change.process as u16);
        for (k, event) in change.sends.iter().enumerate() {
            let receiver = self.tables.event(*event).to;
            let sent = addressed(*event, receiver, roll, wires, change.restarts_left);
            let Some(event) = sent.map(|event| event | own) else { continue };
            // In a set, what is there already, or sent twice in one step, counts once.
            let known = wires.any_number
                && (state.messages().binary_search(&event).is_ok()
                    || change.sends[..k].iter().any(|sent| sent | WEAK == event | WEAK));
            if !known {
                print = print.wrapping_add(mix(Part::Message, u64::from(event)));
            }
        }
        print
    }
}

/// What a step changes, before the messages.
#[derive(Clone, Copy)]
struct Shape {
    next: u32,
    ledger: u32,
    coins: u32,
    spent: Spent,
    crashed: bool,
    restarted: bool,
}
