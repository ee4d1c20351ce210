//! Proves that some execution decides k + 1 values, by the argument of Sperner's lemma (Chaudhuri,
//! Inf. Comput. 1993; Chaudhuri, Herlihy, Lynch, Tuttle, JACM 2000).
//!
//! A simplex consists of the views of k + 1 processes in one execution. In a set of simplices,
//! count those whose vertices all decide differently. Each has exactly one face that decides 0 to
//! k - 1, and every other simplex has none or two. The count thus has the same parity as the number
//! of such faces in the boundary of the set. If a view in a face has heard of k, its decision is
//! unknown, so no such face may be in the boundary. The other faces are simplices of one dimension
//! less, and the argument recurses down to vertices that have heard only of 0 and must decide it.
//! If their number is odd, some execution decides all k + 1 values.
//!
//! These conditions are linear over GF(2), so Gaussian elimination finds such a set.

use std::collections::{BTreeMap, HashMap, HashSet};

use rustc_hash::FxBuildHasher;

use super::reconstruct_execution::execution;
use super::set_agreement::heard_of;
use crate::certificate::Simplex;
use crate::search::limits::SearchStopped;
use crate::search::state_space::StateSpace;
use crate::search::view_graph::ViewGraph;

/// The index of the row, in the GF(2) boundary matrix of the Sperner argument, that counts the
/// vertices that must decide 0.
const ZERO_VERTEX_ROW: u32 = 0;

/// A sparse vector over GF(2): the sorted indices of its non-zero entries.
type Gf2Vector = Vec<u32>;

/// A simplex: the sorted views of k + 1 processes, and the hyperedge of the view graph in which
/// they occur together.
struct ViewSimplex {
    views: Vec<u32>,
    set: u32,
}

/// Searches for a set of executions of which an odd number decide k + 1 values.
pub(crate) fn parity(
    states: &mut StateSpace<'_>,
    graph: &ViewGraph,
) -> Result<Option<Vec<Simplex>>, SearchStopped> {
    let heard = heard_of(states, graph);
    let mut search = SpernerParitySearch {
        all: (1 << states.adversary.values()) - 1,
        heard: &heard,
        rows: HashMap::default(),
        pivots: HashMap::default(),
        cells: Vec::new(),
        known: HashSet::default(),
        base_bytes: states.bytes() + graph.bytes(),
        bytes: 0,
    };
    let Some(chosen) = search.run(states, graph)? else { return Ok(None) };
    let cells = chosen.iter().map(|at| &search.cells[*at as usize]);
    to_simplices(states, graph, cells).map(Some)
}

struct SpernerParitySearch<'s> {
    /// The bit mask of all k + 1 input values.
    all: u16,
    heard: &'s [u16],
    /// The row of the GF(2) boundary matrix for each face whose decisions are unknown.
    rows: HashMap<Vec<u32>, u32, FxBuildHasher>,
    /// The pivots of the Gaussian elimination: the reduced boundary vectors, keyed by their last
    /// non-zero row, each with the simplices whose sum it is.
    pivots: HashMap<u32, (Gf2Vector, Gf2Vector), FxBuildHasher>,
    cells: Vec<ViewSimplex>,
    known: HashSet<Vec<u32>, FxBuildHasher>,
    base_bytes: usize,
    bytes: usize,
}

impl SpernerParitySearch<'_> {
    fn run(
        &mut self,
        states: &StateSpace<'_>,
        graph: &ViewGraph,
    ) -> Result<Option<Gf2Vector>, SearchStopped> {
        for set in 0..graph.len() {
            let mut cells = Vec::new();
            self.enumerate_simplices(graph, set, 0, &mut Vec::new(), &mut cells);
            for views in cells {
                states.limits().check(self.base_bytes + self.bytes)?;
                if let Some(chosen) = self.add(views, set as u32) {
                    return Ok(Some(chosen));
                }
            }
        }
        Ok(None)
    }

    /// Appends to `cells` the new simplices of hyperedge `set` that extend `views` with processes
    /// from `p` on and have heard of all input values.
    fn enumerate_simplices(
        &mut self,
        graph: &ViewGraph,
        set: usize,
        p: usize,
        views: &mut Vec<u32>,
        cells: &mut Vec<Vec<u32>>,
    ) {
        let size = self.all.count_ones() as usize;
        if views.len() == size {
            let mut cell = views.clone();
            cell.sort_unstable();
            if self.values(&cell) == self.all && self.known.insert(cell.clone()) {
                cells.push(cell);
            }
            return;
        }
        if graph.processes() - p < size - views.len() {
            return;
        }
        for view in graph.views_of(set, p) {
            views.push(*view);
            self.enumerate_simplices(graph, set, p + 1, views, cells);
            views.pop();
        }
        self.enumerate_simplices(graph, set, p + 1, views, cells);
    }

    fn values(&self, views: &[u32]) -> u16 {
        views.iter().fold(0, |all, view| all | self.heard[*view as usize])
    }

    /// Adds a simplex to the Gaussian elimination over GF(2). Returns a combination of simplices
    /// whose boundary reduces to an odd number of vertices that must decide 0, if there now is one.
    fn add(&mut self, views: Vec<u32>, set: u32) -> Option<Gf2Vector> {
        let mut sum = Gf2Vector::new();
        self.boundary(&views, self.all, &mut sum);
        let mut combination = vec![self.cells.len() as u32];
        self.bytes += 200 + 16 * views.len();
        self.cells.push(ViewSimplex { views, set });
        while let Some(last) = sum.last().copied() {
            if last == ZERO_VERTEX_ROW {
                return Some(combination);
            }
            let Some((other, cells)) = self.pivots.get(&last) else {
                self.bytes += 4 * (sum.len() + combination.len());
                self.pivots.insert(last, (sum, combination));
                return None;
            };
            sum = gf2_add(&sum, other);
            combination = gf2_add(&combination, cells);
        }
        None
    }

    /// Adds to `sum` the boundary of a simplex whose vertices have heard of `values`.
    fn boundary(&mut self, views: &[u32], values: u16, sum: &mut Gf2Vector) {
        // A face counts only if it decides every value except the greatest.
        let (counted, greatest) = (values >> 1, values & !(values >> 1));
        for left_out in 0..views.len() {
            let mut face = views.to_vec();
            face.remove(left_out);
            let heard = self.values(&face);
            if face.is_empty() {
                *sum = gf2_add(sum, &[ZERO_VERTEX_ROW]);
            } else if heard & counted != counted {
                // The face has not heard of every value that it would have to decide.
            } else if heard & greatest == 0 {
                self.boundary(&face, counted, sum);
            } else {
                let fresh = self.rows.len() as u32 + 1;
                let row = *self.rows.entry(face).or_insert(fresh);
                *sum = gf2_add(sum, &[row]);
            }
        }
    }
}

/// Adds two sparse vectors over GF(2).
fn gf2_add(a: &[u32], b: &[u32]) -> Gf2Vector {
    let (mut out, mut i, mut j) = (Vec::with_capacity(a.len() + b.len()), 0, 0);
    while i < a.len() && j < b.len() {
        match a[i].cmp(&b[j]) {
            std::cmp::Ordering::Less => {
                out.push(a[i]);
                i += 1;
            }
            std::cmp::Ordering::Greater => {
                out.push(b[j]);
                j += 1;
            }
            std::cmp::Ordering::Equal => {
                i += 1;
                j += 1;
            }
        }
    }
    out.extend_from_slice(&a[i..]);
    out.extend_from_slice(&b[j..]);
    out
}

/// Converts simplices to executions. For the view of a faulty process, adds an execution in which
/// it is correct and has the same view, to show that it must decide.
fn to_simplices<'c>(
    states: &mut StateSpace<'_>,
    graph: &ViewGraph,
    cells: impl Iterator<Item = &'c ViewSimplex>,
) -> Result<Vec<Simplex>, SearchStopped> {
    let mut simplices = Vec::new();
    let (mut witnessed, mut open) = (HashSet::new(), BTreeMap::new());
    for ViewSimplex { views, set } in cells {
        let set = *set as usize;
        let mut pinned = Vec::new();
        for p in 0..graph.processes() {
            let own = graph.views_of(set, p).iter().find(|view| views.contains(view));
            pinned.extend(own.map(|view| (p as u8, *view)));
        }
        for (p, view) in &pinned {
            if graph.origins[set].correct & (1 << p) != 0 {
                witnessed.insert(*view);
            } else {
                open.insert(*view, *p);
            }
        }
        let who = pinned.iter().map(|(p, _)| u16::from(*p)).collect();
        simplices.push(Simplex { execution: execution(states, graph, set, &pinned)?, who });
    }
    for set in 0..graph.len() {
        for p in 0..graph.processes() {
            for view in graph.views_of(set, p) {
                let correct = graph.origins[set].correct & (1 << p) != 0;
                if correct && open.contains_key(view) && witnessed.insert(*view) {
                    let execution = execution(states, graph, set, &[(p as u8, *view)])?;
                    simplices.push(Simplex { execution, who: vec![p as u16] });
                }
            }
        }
    }
    Ok(simplices)
}
