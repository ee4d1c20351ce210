//! Enumerates the views that a Byzantine process can claim to have.

use super::adversary::{ByzantineMessageModel, NONE};
use super::limits::SearchStopped;
use super::state_space::StateSpace;

/// The maximum number of views that the prover enumerates as possible claims of a Byzantine process
/// in one round.
const CLAIMS_MAX: usize = 1 << 22;

impl StateSpace<'_> {
    /// Returns the ids of the views that the Byzantine process of a state can claim after `round`
    /// rounds. With signatures, they include `NONE` for silence. Without a Byzantine process,
    /// `NONE` is the only one.
    pub(super) fn claims(
        &mut self,
        lie_model: ByzantineMessageModel,
        round: usize,
        views: &[u32],
    ) -> Result<Vec<u32>, SearchStopped> {
        let Some(liar) = views.iter().position(|view| *view == NONE) else {
            return Ok(vec![NONE]);
        };
        match lie_model {
            ByzantineMessageModel::Honest => Ok(vec![NONE]),
            ByzantineMessageModel::Oral => self.oral_claims(round, liar),
            ByzantineMessageModel::Signed => {
                let mut claims = self.signed_claims(round, liar, views)?;
                claims.push(NONE);
                Ok(claims)
            }
        }
    }

    /// Returns every well-formed view of process `p` after `round` rounds, reachable or not.
    fn oral_claims(&mut self, round: usize, p: usize) -> Result<Vec<u32>, SearchStopped> {
        if round == 0 {
            return Ok([0, 1].map(|input| self.names.initial_view(p, input)).to_vec());
        }
        if let Some(known) = self.claims.0.get(&(round, p)) {
            return Ok(known.clone());
        }
        let n = self.adversary.n();
        let parts = (0..n).map(|q| self.oral_claims(round - 1, q));
        let parts = parts.collect::<Result<Vec<_>, SearchStopped>>()?;
        let claims = self.product_views(round, p, &parts)?;
        self.claims.0.insert((round, p), claims.clone());
        Ok(claims)
    }

    /// Returns the views that the Byzantine process `liar` can claim without forging a signature:
    /// any input of its own, and any subset of the messages of correct processes.
    fn signed_claims(
        &mut self,
        round: usize,
        liar: usize,
        views: &[u32],
    ) -> Result<Vec<u32>, SearchStopped> {
        if round == 0 {
            return Ok([0, 1].map(|input| self.names.initial_view(liar, input)).to_vec());
        }
        let before = |q: usize| match views[q] {
            NONE => NONE,
            view => self.views[round - 1].get(view)[q + 1],
        };
        let before: Vec<u32> = (0..views.len()).map(before).collect();
        let own = self.signed_claims(round - 1, liar, &before)?;
        let part = |q: usize| if q == liar { own.clone() } else { vec![before[q], NONE] };
        let parts: Vec<Vec<u32>> = (0..views.len()).map(part).collect();
        self.product_views(round, liar, &parts)
    }

    /// Interns the views of `p` that combine one entry of `parts[q]` for each sender q.
    fn product_views(
        &mut self,
        round: usize,
        p: usize,
        parts: &[Vec<u32>],
    ) -> Result<Vec<u32>, SearchStopped> {
        let count = parts.iter().try_fold(1, |all: usize, part| all.checked_mul(part.len()));
        if count.is_none_or(|count| count > CLAIMS_MAX) {
            return Err(SearchStopped::Size);
        }
        let mut rows = vec![vec![p as u32]];
        for part in parts {
            let longer = |row: &Vec<u32>| -> Vec<Vec<u32>> {
                part.iter().map(|view| [&row[..], &[*view]].concat()).collect()
            };
            rows = rows.iter().flat_map(longer).collect();
        }
        rows.iter().map(|row| Ok(self.views[round - 1].intern(row)?.0)).collect()
    }
}
