//! Symmetry reduction over permutations of processes and of values, with symmetries inferred and
//! checked on the fly.
//!
//! An *automorphism* is a permutation that maps steps to steps and preserves which requirements are
//! violated. Only one state of each *orbit* under the automorphisms needs to be expanded (Ip, Dill
//! 1996; Clarke, Enders, Filkorn, Jha 1996; Emerson, Sistla 1996). Protocols do not declare their
//! symmetries:
//!
//! - The candidate generators are the transpositions that preserve the set of initial
//!   configurations.
//! - A transposition maps each interned local state, event and observation record to its renamed
//!   counterpart, and is checked to be an involution. It is an automorphism if it commutes with
//!   local steps, observation updates and verdicts, because the composition of local steps does not
//!   depend on names. `equivariance.rs` checks this, running handlers as needed, for everything
//!   that the search uses and for all images of it. If a check fails, the search restarts without
//!   that generator.
//! - Every permutation is decomposed into adjacent transpositions, so it inherits their properties
//!   however [`quorate_kernel::Renamed`] is implemented.
//!
//! The reduction therefore preserves verdicts within the explored space. A protocol that compares
//! process ids, or takes the smallest of some values, is detected at the step where it does so.
//!
//! It also combines soundly with the partial-order reduction. A run with k non-silent events maps
//! to such a run from any state of the same orbit, which has an equivalent run of at most k
//! compound moves; by induction on k, no observable behaviour is lost. Issuing initial requests in
//! process order is harmless, because initial events of different processes commute.
//!
//! The frontier holds the states actually reached, not canonical representatives. Only the
//! fingerprint in the visited set is that of the orbit (`orbit_fingerprints.rs`). So parent
//! pointers yield a real run with a minimal number of moves.

use quorate_kernel::{Process, Value};

/// The largest number of processes for which symmetry reduction is attempted.
pub(crate) const PROCESSES_MAX: u16 = 16;
/// The maximum size of a set of interchangeable values in symmetry reduction; all of its
/// permutations are tried.
const VALUES_MAX: usize = 4;

/// The sets of interchangeable processes and of interchangeable values.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SymmetryClasses {
    /// Disjoint sets of interchangeable processes, each with at least two members.
    pub processes: Vec<Vec<Process>>,
    /// Disjoint sets of interchangeable values, each with at least two members.
    pub values: Vec<Vec<Value>>,
}

/// A swap of two processes or of two values.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Transposition {
    Processes(u16, u16),
    Values(u16, u16),
}

impl SymmetryClasses {
    /// Greedily builds maximal sets of interchangeable processes and values, in which `is_allowed`
    /// accepts every transposition of adjacent members.
    pub(crate) fn of(
        n: u16,
        values: u16,
        mut is_allowed: impl FnMut(Transposition) -> bool,
    ) -> Self {
        let processes =
            symmetric_sets(n, usize::from(n), |a, b| is_allowed(Transposition::Processes(a, b)));
        let values =
            symmetric_sets(values, VALUES_MAX, |a, b| is_allowed(Transposition::Values(a, b)));
        let process = |set: Vec<u16>| set.into_iter().map(Process).collect();
        let value = |set: Vec<u16>| set.into_iter().map(Value).collect();
        Self {
            processes: processes.into_iter().map(process).collect(),
            values: values.into_iter().map(value).collect(),
        }
    }

    /// Returns true if no processes and no values are interchangeable.
    pub fn is_none(&self) -> bool {
        self.processes.is_empty() && self.values.is_empty()
    }

    /// Returns the generators of the symmetry group: the transpositions of adjacent members of each
    /// set, those of processes first.
    pub(crate) fn swaps(&self) -> Vec<Transposition> {
        let processes = self.processes.iter().flat_map(|set| set.windows(2));
        let values = self.values.iter().flat_map(|set| set.windows(2));
        let processes = processes.map(|pair| Transposition::Processes(pair[0].0, pair[1].0));
        processes.chain(values.map(|pair| Transposition::Values(pair[0].0, pair[1].0))).collect()
    }
}

fn symmetric_sets(
    count: u16,
    size_max: usize,
    mut is_allowed: impl FnMut(u16, u16) -> bool,
) -> Vec<Vec<u16>> {
    let mut sets: Vec<Vec<u16>> = Vec::new();
    for name in 0..count {
        let joins =
            |set: &&mut Vec<u16>| set.len() < size_max && is_allowed(set[set.len() - 1], name);
        match sets.iter_mut().find(joins) {
            Some(set) => set.push(name),
            None => sets.push(vec![name]),
        }
    }
    sets.retain(|set| set.len() > 1);
    sets
}

/// Bubble-sorts `order`, calling `swap(k)` for each transposition of positions k and k + 1.
pub(crate) fn sorted_by_swaps(order: &mut [u8], mut swap: impl FnMut(usize)) {
    for end in (1..order.len()).rev() {
        for at in 0..end {
            if order[at] > order[at + 1] {
                order.swap(at, at + 1);
                swap(at);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn asymmetric_process_is_excluded() {
        let is_allowed = |swap| !matches!(swap, Transposition::Processes(a, b) if a == 1 || b == 1);
        let found = SymmetryClasses::of(5, 2, is_allowed);
        let set = [0, 2, 3, 4].map(Process).to_vec();
        let values = vec![vec![Value(0), Value(1)]];
        assert_eq!(found, SymmetryClasses { processes: vec![set], values });
        assert_eq!(found.swaps().len(), 4);
        assert!(SymmetryClasses::of(4, 2, |_| false).is_none());
    }

    #[test]
    fn adjacent_transpositions_sort_any_permutation() {
        let mut order = [2u8, 0, 3, 1];
        let mut swaps = Vec::new();
        sorted_by_swaps(&mut order, |at| swaps.push(at));
        assert_eq!((order, swaps), ([0, 1, 2, 3], vec![0, 2, 1]));
    }
}
