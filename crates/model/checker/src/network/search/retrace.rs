//! The steps that lead to a state, found again from the numbers of successors.

use crate::network::model::step::{Step, Way};
use crate::network::model::transition::Root;
use crate::network::state::State;
use crate::network::successors::Expander;
use crate::network::successors::offers::{Offer, Sink};

/// The way from a root that takes these successors, one after the other.
pub(crate) fn retrace(expander: &mut Expander<'_>, root: &Root, successors: &[u32]) -> Way {
    let mut words = root.words.clone();
    let mut steps = Vec::new();
    for wanted in successors {
        let state = State { words: &words, n: expander.n };
        let print = state.print(expander.scope.fifo, &mut expander.tables) & expander.mask;
        let mut pick = Pick { wanted: *wanted, at: 0, taken: None };
        expander.expand(&words, print, &mut pick);
        let Some((taken, next)) = pick.taken else { break };
        steps.extend(taken);
        words = next;
    }
    Way { root: root.clone(), steps, last: expander.last_deliveries(&words) }
}

/// Takes one successor by its number.
struct Pick {
    wanted: u32,
    at: u32,
    taken: Option<(Vec<Step>, Vec<u32>)>,
}

impl Sink for Pick {
    fn stay(&mut self, _: Step, _: u64) {
        self.at += 1;
    }

    fn offer(&mut self, offer: &Offer<'_>, write: &mut dyn FnMut(&mut Vec<u32>)) {
        if self.at == self.wanted {
            let mut words = Vec::new();
            write(&mut words);
            self.taken = Some((offer.steps.to_vec(), words));
        }
        self.at += 1;
    }
}
