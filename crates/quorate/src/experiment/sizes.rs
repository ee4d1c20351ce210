//! The sizes for which a protocol claims to be correct, in the form that a theorem can state.
//!
//! A *size* is a number n of processes with a number f of faults.

use quorate_kernel::{Bound, Group};
use quorate_threshold::theorem::{Resilience, Sizes};

use crate::error::{Result, refuse};
use crate::experiment::Experiment;
use crate::question::Size;

impl Experiment {
    /// Returns the sizes within the protocol's bound, if that has the form an >= bf + c.
    pub(crate) fn claimed_sizes(&self) -> Option<Sizes> {
        linear_sizes(self.descriptor.bound)
    }

    /// Returns the sizes of a question about all sizes: those within the protocol's bound, with n
    /// or f fixed if the question gives it. If it gives both, that one size is meant, even outside
    /// the bound.
    pub(super) fn resolve_sizes(&self) -> Result<Sizes> {
        let Size { n, f } = &self.question.group;
        let Group { n: given_n, f: given_f } = self.group;
        if n.is_some() && f.is_some() {
            return Ok(Sizes::exactly(given_n, given_f));
        }

        let bound = self.descriptor.bound;
        let Some(mut sizes) = self.claimed_sizes() else {
            refuse!("the bound {bound:?} is not of the form an >= bf + c: give both `n` and `f`");
        };

        if f.is_some() {
            sizes.f = Some([given_f, given_f]);
        }
        if n.is_some() {
            sizes.n = Some([given_n, given_n]);
            if !sizes.contains(given_n, 0) {
                refuse!("no f fits n = {given_n} and {bound:?}: give `f` too");
            }
        }
        Ok(sizes)
    }
}

/// Finds the linear form an >= bf + c of a bound, which is known only as a predicate.
///
/// The result is the first form that agrees with the predicate for all f <= 24 and n <= 400. If the
/// two differed beyond that, the verdict would still be true, because it names the form.
fn linear_sizes(bound: Bound) -> Option<Sizes> {
    let groups = || (0..=24).flat_map(|f| (f + 1..=400).map(move |n| Group { n, f }));
    let fits = |sizes: Sizes| {
        groups().all(|group| sizes.contains(group.n, group.f) == (bound.admits)(group))
    };

    let without_faults = Sizes { f: Some([0, 0]), ..Sizes::within(Resilience::ANY) };
    if fits(without_faults) {
        return Some(without_faults);
    }

    for per_n in 1..=4 {
        for per_f in per_n..=12 * per_n {
            // Several constants may fit, and 1 gives the usual form, as in n > 3f.
            for constant in [1].into_iter().chain(-8..=16) {
                let sizes = Sizes::within(Resilience { per_n, per_f, constant });
                if fits(sizes) {
                    return Some(sizes);
                }
            }
        }
    }
    None
}
