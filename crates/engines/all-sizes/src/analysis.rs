//! Questions that take many proofs: where does the proof first fail, and for which bound does it
//! hold?

use std::ops::ControlFlow;

use quorate_threshold::theorem::{Resilience, Sizes};

use crate::search::{Prover, Stopped};

/// The largest factor of f that a weakest bound can have.
const PER_F_MAX: u16 = 10;

/// The largest absolute value of the constant term of a weakest bound.
const CONSTANT_MAX: i16 = 8;

type Visitor<'v, T> = &'v mut dyn FnMut(u16, u16) -> ControlFlow<T>;

impl Prover<'_> {
    /// Calls `visit` with each size (n, f) of the theorem, up to `n_max`, at which the proof fails:
    /// by rising n, and then by rising f. All others that come before are proved.
    ///
    /// # Errors
    /// As [`Prover::prove`].
    pub fn visit_unproved<T>(
        &self,
        n_max: u16,
        visit: Visitor<'_, T>,
    ) -> Result<ControlFlow<T>, Stopped> {
        let [mut least, most] = self.theorem.sizes.n.unwrap_or([1, n_max]);
        let [f_min, f_max] = self.theorem.sizes.f.unwrap_or([0, u16::MAX]);
        // Ranges that double keep the first proofs, which are the most likely to be needed, small.
        while least <= most {
            let n = [least, least.saturating_mul(2).min(most)];
            let flow = self.bisect(n, [f_min, f_max.min(n[1] - 1)], visit)?;
            if flow.is_break() || n[1] == most {
                return Ok(flow);
            }
            least = n[1] + 1;
        }
        Ok(ControlFlow::Continue(()))
    }

    fn bisect<T>(
        &self,
        n: [u16; 2],
        f: [u16; 2],
        visit: Visitor<'_, T>,
    ) -> Result<ControlFlow<T>, Stopped> {
        let sizes = Sizes { n: Some(n), f: Some(f), ..self.theorem.sizes };
        let is_empty = !(n[1].saturating_sub(1)..=n[1]).any(|n| sizes.contains(n, f[0]));
        if is_empty || self.proves(sizes)? {
            return Ok(ControlFlow::Continue(()));
        }
        let halves = |[least, most]: [u16; 2]| {
            [[least, least.midpoint(most)], [least.midpoint(most) + 1, most]]
        };
        let parts = match (n[0] < n[1], f[0] < f[1]) {
            (true, _) => halves(n).map(|n| (n, f)),
            (false, true) => halves(f).map(|f| (n, f)),
            (false, false) => return Ok(visit(n[0], f[0])),
        };
        match self.bisect(parts[0].0, parts[0].1, visit)? {
            ControlFlow::Continue(()) => self.bisect(parts[1].0, parts[1].1, visit),
            found => Ok(found),
        }
    }

    /// Returns the bound n >= af + b with the least a, and then the least b, for which the
    /// requirements are proved. `is_odd` limits that to odd or even n.
    ///
    /// # Errors
    /// As [`Prover::prove`].
    pub fn weakest_bound(&self, is_odd: Option<bool>) -> Result<Option<Sizes>, Stopped> {
        let sizes = |per_f, constant| Sizes {
            is_odd,
            ..Sizes::within(Resilience { per_n: 1, per_f, constant })
        };
        for per_f in 1..=PER_F_MAX {
            if !self.proves(sizes(per_f, CONSTANT_MAX))? {
                continue;
            }
            // Below n > f there is no group.
            let (mut failing, mut proved) =
                (if per_f == 1 { 0 } else { -CONSTANT_MAX }, CONSTANT_MAX);
            while failing + 1 < proved {
                let middle = failing.midpoint(proved);
                *if self.proves(sizes(per_f, middle))? { &mut proved } else { &mut failing } =
                    middle;
            }
            // With an even factor, every other constant admits no further n of one parity.
            let is_idle =
                per_f % 2 == 0 && is_odd.is_some_and(|is_odd| is_odd != (proved % 2 != 0));
            return Ok(Some(sizes(per_f, proved + i16::from(is_idle))));
        }
        Ok(None)
    }
}
