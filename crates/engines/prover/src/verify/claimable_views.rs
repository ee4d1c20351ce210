//! Enumerates the views that a Byzantine process can claim, as indices into a decision table.

use super::table_check_state::{DecisionTableContext, GlobalState};
use crate::certificate::RoundModel;

/// Returns the table indices of the views that the Byzantine process can claim to have after
/// `rounds` rounds. `None` is silence.
pub(super) fn claims(
    context: &DecisionTableContext<'_>,
    state: &GlobalState,
    rounds: u16,
) -> Result<Vec<Option<i32>>, String> {
    let liar = state.faulty.iter().position(|faulty| *faulty).ok_or("nobody lies")?;
    if context.question.model == RoundModel::Byzantine {
        return Ok(oral_claims(context, liar, rounds)?.into_iter().map(Some).collect());
    }
    let honest = correct_view_history(context, state, rounds);
    let mut claims: Vec<Option<i32>> =
        signed_claims(context, liar, &honest)?.into_iter().map(Some).collect();
    claims.push(None);
    Ok(claims)
}

/// Returns every well-formed view of `p` after `rounds` rounds.
fn oral_claims(
    context: &DecisionTableContext<'_>,
    p: usize,
    rounds: u16,
) -> Result<Vec<i32>, String> {
    if rounds == 0 {
        return Ok(vec![2 * p as i32, 2 * p as i32 + 1]);
    }
    let parts = (0..usize::from(context.question.n)).map(|q| oral_claims(context, q, rounds - 1));
    let parts = parts.collect::<Result<Vec<Vec<i32>>, String>>()?;
    product_views(context, p, rounds, &parts)
}

/// Returns the views of the correct processes in every round so far, from round 0. A view contains
/// its owner's previous view.
fn correct_view_history(
    context: &DecisionTableContext<'_>,
    state: &GlobalState,
    rounds: u16,
) -> Vec<Vec<Option<i32>>> {
    let mut past = vec![state.views.clone()];
    for round in (0..usize::from(rounds)).rev() {
        let views = &context.table.views[round];
        let earlier = past[past.len() - 1].iter().enumerate();
        let earlier = earlier.map(|(p, seen)| seen.map(|seen| views[seen as usize][p + 1]));
        past.push(earlier.collect());
    }
    past.reverse();
    past
}

/// Returns the views that the Byzantine process can claim without forging a signature.
fn signed_claims(
    context: &DecisionTableContext<'_>,
    liar: usize,
    honest: &[Vec<Option<i32>>],
) -> Result<Vec<i32>, String> {
    let Some((_, before)) = honest.split_last().filter(|(_, before)| !before.is_empty()) else {
        return Ok(vec![2 * liar as i32, 2 * liar as i32 + 1]);
    };
    let own = signed_claims(context, liar, before)?;
    let last = &before[before.len() - 1];
    let part = |q: usize| match last[q] {
        Some(seen) => vec![seen, -1],
        None => own.clone(),
    };
    let parts: Vec<Vec<i32>> = (0..last.len()).map(part).collect();
    product_views(context, liar, before.len() as u16, &parts)
}

/// Returns the table indices of the views of `p` that combine one entry of `parts[q]` for each
/// sender q.
fn product_views(
    context: &DecisionTableContext<'_>,
    p: usize,
    rounds: u16,
    parts: &[Vec<i32>],
) -> Result<Vec<i32>, String> {
    let mut views = vec![vec![p as i32]];
    for part in parts {
        let longer = |view: &Vec<i32>| -> Vec<Vec<i32>> {
            part.iter().map(|seen| [&view[..], &[*seen]].concat()).collect()
        };
        views = views.iter().flat_map(longer).collect();
    }
    let places = &context.view_index[usize::from(rounds) - 1];
    let index_of = |view: Vec<i32>| {
        let known = places.get(view.as_slice()).copied();
        known.ok_or_else(|| format!("{view:?} can be claimed, and the table does not have it"))
    };
    views.into_iter().map(index_of).collect()
}
