//! Most steps of most models: nobody is down, lies or may stop, no name is exchanged, and nothing
//! is spent. Then a successor differs in a seat, the ledger and the messages alone, and its print
//! is found from what is known of the landing.

use super::Expander;
use super::offers::{Offer, PlainStep, Sink};
use crate::network::model::print::{Fingerprint, Part, mix};
use crate::network::model::step::{Kind, Step};
use crate::network::model::taken::phase;
use crate::network::model::transition::Case;
use crate::network::state::State;

impl Expander<'_> {
    /// True if steps of the state under way can be plain.
    pub(crate) fn is_plain(&self) -> bool {
        let (scope, base) = (self.scope, &self.base);
        let all_up = base.roll.down | base.roll.traitors | base.roll.doomed == 0;
        let uncounted = scope.lies.is_none() && scope.rounds.is_none();
        all_up
            && uncounted
            && !base.spent.calm
            && (base.wires.lossy || !base.wires.any_number)
            && !scope.fifo
            && self.orbits.is_none()
            && !self.drops
    }

    /// Takes a step if it is plain; false if it is to be taken otherwise.
    #[inline(always)]
    pub(crate) fn land_plainly(
        &mut self,
        state: State<'_>,
        (seat, step): (u32, Step),
        at: usize,
        sink: &mut impl Sink,
    ) -> bool {
        let known = &mut self.tables.known[at];
        let free = match step.kind {
            Kind::Deliver | Kind::Request => true,
            Kind::Timer => self.scope.timers.is_none(),
            _ => false,
        };
        if !(known.plain && free && state.seats()[usize::from(step.process)] == seat) {
            return false;
        }
        known.taken |= phase::BEFORE_CALM;
        let mut print = self.base.print.wrapping_add(known.turn);
        if self.base.wires.any_number {
            for (event, sent) in &known.distinct {
                if state.messages().binary_search(event).is_err() {
                    print = print.wrapping_add(*sent);
                }
            }
        } else {
            print =
                print.wrapping_add(if self.base.wires.lossy { known.weak } else { known.strong });
            for place in &self.gone {
                print = print.wrapping_sub(mix(Part::Message, state.messages()[*place].into()));
            }
        }
        let cited = known.landing.cited | self.base.cited;
        let mut ledger = state.ledger();
        if known.landing.entry != 0 {
            ledger = self.tables.enter_of(ledger, step.process, at);
            let of = |ledger: u32| self.tables.ledger_prints[ledger as usize];
            print = print.wrapping_sub(of(state.ledger())).wrapping_add(of(ledger));
        }
        if !sink.repeat(print & self.mask, cited) {
            self.offer_plain(state, (step, at), (print & self.mask, ledger), sink);
        }
        true
    }

    #[inline(always)]
    fn offer_plain(
        &mut self,
        state: State<'_>,
        (step, at): (Step, usize),
        (print, ledger): (Fingerprint, u32),
        sink: &mut impl Sink,
    ) {
        let lost = u32::from(!state.messages().is_empty());
        let case = Case { down: 0, traitors: 0, settled: false, lost };
        let judged = (ledger != state.ledger()).then_some((ledger, case));
        let landing = &self.tables.known[at].landing;
        let cited = landing.cited | self.base.cited;
        self.before.push(step);
        let offer = Offer { print, orbit: print, steps: &self.before, judged, cited };
        let step = PlainStep { process: step.process.into(), landing, ledger };
        sink.offer_plain(&offer, (&step, at as u32), &self.gone, self.base.wires, state);
        self.before.pop();
    }
}
