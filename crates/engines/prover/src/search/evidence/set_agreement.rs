//! Tests whether deciding the least value heard of solves k-set agreement.

use crate::search::adversary::NONE;
use crate::search::limits::SearchStopped;
use crate::search::state_space::StateSpace;
use crate::search::view_graph::ViewGraph;
use crate::search::view_interning::{RowInterner, ViewAnonymity};

/// Returns, for each final view, the bit mask of the input values that occur in it.
pub(crate) fn heard_of(states: &StateSpace<'_>, graph: &ViewGraph) -> Vec<u16> {
    let n = states.adversary.n();
    let values = states.adversary.values();
    let named = usize::from(states.names == ViewAnonymity::Named);
    let count = if named == 1 { n * usize::from(values) } else { usize::from(values) };
    let mut heard: Vec<u16> = (0..count).map(|at| 1 << (at % usize::from(values))).collect();
    for rows in states.views.iter().chain([&graph.vertices]) {
        heard = (0..rows.len() as u32).map(|at| union_of_parts(rows, at, named, &heard)).collect();
    }
    heard
}

fn union_of_parts(rows: &RowInterner, at: u32, named: usize, heard: &[u16]) -> u16 {
    let parts = rows.get(at)[named..].iter().filter(|part| **part != NONE);
    parts.fold(0, |all, part| all | heard[*part as usize])
}

/// Returns the least value heard of in each view, if deciding it solves k-set agreement.
pub(crate) fn decide_minimum(
    states: &StateSpace<'_>,
    graph: &ViewGraph,
) -> Result<Option<Vec<u8>>, SearchStopped> {
    let values = states.adversary.values();
    let heard = heard_of(states, graph);
    let decisions: Vec<u8> = heard.iter().map(|heard| heard.trailing_zeros() as u8).collect();
    for set in 0..graph.len() {
        if set.is_multiple_of(1 << 14) {
            states.limits().check(0)?;
        }
        let decided = |p: usize| {
            let views = graph.views_of(set, p).iter();
            views.fold(0, |all: u16, view| all | 1 << decisions[*view as usize])
        };
        let decided: Vec<u16> = (0..graph.processes()).map(decided).collect();
        if can_all_differ(&decided, values) {
            return Ok(None);
        }
    }
    Ok(Some(decisions))
}

/// Returns whether each input value can be decided by a different process, which violates k-set
/// agreement, given the bit mask of each process's possible decisions.
fn can_all_differ(decided: &[u16], values: u8) -> bool {
    fn from(decided: &[u16], value: u8, values: u8, used: u16) -> bool {
        value == values
            || (0..decided.len()).any(|p| {
                let free = used & (1 << p) == 0 && decided[p] & (1 << value) != 0;
                free && from(decided, value + 1, values, used | 1 << p)
            })
    }
    from(decided, 0, values, 0)
}
