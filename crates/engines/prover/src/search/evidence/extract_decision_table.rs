//! Extracts the algorithm that solves an agreement problem, as a table from views to decisions.

use crate::certificate::DecisionMap;
use crate::search::adversary::NONE;
use crate::search::state_space::StateSpace;
use crate::search::view_graph::ViewGraph;
use crate::search::view_interning::{RowInterner, ViewAnonymity};

/// Builds the decision table of a solvable agreement problem from the views of all rounds and their
/// decisions.
pub(crate) fn decision_table(
    states: &StateSpace<'_>,
    graph: &ViewGraph,
    decisions: Vec<u8>,
) -> DecisionMap {
    let rounds = states.views.iter().chain([&graph.vertices]);
    let names = states.names == ViewAnonymity::Named;
    DecisionMap { names, views: rounds.map(|rows| view_lists(rows, names)).collect(), decisions }
}

fn view_lists(rows: &RowInterner, names: bool) -> Vec<Vec<i32>> {
    let number = |id: &u32| if *id == NONE { -1 } else { *id as i32 };
    let row = |at: u32| {
        let cells = rows.get(at).iter();
        // An anonymous view has no entries for missing messages.
        cells.filter(|id| names || **id != NONE).map(number).collect()
    };
    (0..rows.len() as u32).map(row).collect()
}
