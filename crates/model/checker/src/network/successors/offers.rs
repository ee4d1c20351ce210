//! Steps, the successors that they lead to, and whoever takes those.

use crate::network::model::print::Fingerprint;
use crate::network::model::step::Step;
use crate::network::model::transition::{Case, Transition};
use crate::network::state::{HEAD, State, Wires};

/// A successor.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Offer<'a> {
    pub(crate) print: Fingerprint,
    /// The print under which it is remembered: that of its orbit, if names may be exchanged.
    pub(crate) orbit: Fingerprint,
    /// The steps that lead to it: one, unless deliveries are put off until they matter.
    pub(crate) steps: &'a [Step],
    /// The ledger of it, and who is faulty: for the judge, where one of them has changed.
    pub(crate) judged: Option<(u32, Case)>,
    /// The rules that fired.
    pub(crate) cited: u64,
}

/// Whoever takes successors.
pub(crate) trait Sink {
    /// Takes one; `write` puts it into words.
    fn offer(&mut self, offer: &Offer<'_>, write: &mut dyn FnMut(&mut Vec<u32>));

    /// Takes one that a plain step leads to.
    #[inline]
    fn offer_plain(
        &mut self,
        offer: &Offer<'_>,
        (step, known): (&PlainStep<'_>, u32),
        gone: &[usize],
        wires: Wires,
        state: State<'_>,
    ) {
        let _ = known;
        self.offer(offer, &mut |out| {
            out.clear();
            write(state, step, gone.iter().rev().copied(), wires, out);
        });
    }

    /// Takes the state itself, after a step that changes nothing.
    fn stay(&mut self, step: Step, cited: u64);

    /// Takes a successor by its fingerprint alone, if it has taken the same one before. If not,
    /// it returns false, and the successor must be offered.
    #[inline]
    fn repeat(&mut self, print: Fingerprint, cited: u64) -> bool {
        let _ = (print, cited);
        false
    }

    /// Notes a step that changes nothing and counts as none.
    fn still(&mut self, step: Step) {
        let _ = step;
    }
}

/// A plain step: who takes it, where it lands, and the ledger then.
pub(crate) struct PlainStep<'l> {
    pub(crate) process: usize,
    pub(crate) landing: &'l Transition,
    pub(crate) ledger: u32,
}

/// Appends the state after a plain step; the places of messages that are gone come last first.
#[inline]
pub(crate) fn write(
    state: State<'_>,
    step: &PlainStep<'_>,
    gone: impl Iterator<Item = usize>,
    wires: Wires,
    out: &mut Vec<u32>,
) {
    let start = out.len();
    out.extend_from_slice(state.words);
    out[start + step.process] = step.landing.seat;
    out[start + state.n] = step.ledger;
    let head = start + state.n + HEAD;
    for place in gone {
        out.remove(head + place);
    }
    for event in &step.landing.sends {
        let event = event | wires.mark;
        let place = head + out[head..].partition_point(|other| *other < event);
        if !(wires.any_number && out.get(place) == Some(&event)) {
            out.insert(place, event);
        }
    }
}
