//! Reads the size of a quorum off the function that a protocol computes it with.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Group, Mutation};

use serde::{Deserialize, Serialize};

use super::{Extraction, Extractor};
use crate::automaton::{Automaton, Body, Tree, Unknown};
use crate::count::{Count, Oracle};
use crate::formula::Threshold;

/// The size of a quorum, as a function of n and f.
pub type QuorumSize = for<'a> fn(Count<'a>, Count<'a>) -> Count<'a>;

/// Returns the size of a quorum in one group, or 0 if the function is negative there.
#[inline(always)]
pub fn quorum_size(size: QuorumSize, group: Group) -> usize {
    let size = size(Count::of(group.n), Count::of(group.f)).value();
    size.and_then(|size| size.try_into().ok()).unwrap_or(0)
}

/// Returns the automaton that has only the size of a quorum, for every n and f.
///
/// # Errors
/// If the function has too many paths.
pub fn quorum_automaton(
    size: QuorumSize,
    extraction: &Extraction<'_>,
) -> Result<Automaton, String> {
    let extractor = Extractor::new(Mutation::None);
    let unknown = |unknown| extractor.oracle.unknown(unknown);
    let tree = extractor.tree(|| Ok(size(unknown(Unknown::N), unknown(Unknown::F)).linear()))?;
    Ok(extractor.finish("quorums", extraction, Body::Quorums(tree)))
}

/// A statement about thresholds, which a proof needs for all of its sizes.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ThresholdFact {
    /// The threshold is at least 1.
    IsPositive(Threshold),
    /// The threshold is at most n - f.
    IsAvailable(Threshold),
    /// The two thresholds add up to more than n.
    Intersect(Threshold, Threshold),
}

impl ThresholdFact {
    /// The requirement of the [`automaton`](Self::automaton) that says the same as the fact.
    pub const REQUIREMENT: &'static str = "quorum-availability";

    /// Returns an automaton of quorums whose size is at most n - f exactly if the fact is true. So
    /// the solver and its verifier need no further kind of theorem.
    pub fn automaton(&self) -> Automaton {
        let oracle = Oracle::default();
        let (n, f) = (oracle.unknown(Unknown::N), oracle.unknown(Unknown::F));
        let size_of = |threshold: &Threshold| threshold.formula.evaluate(n, f);

        let size = match self {
            Self::IsPositive(threshold) => n - f + 1 - size_of(threshold),
            Self::IsAvailable(threshold) => size_of(threshold),
            Self::Intersect(one, other) => n - f + (n + 1 - size_of(one) - size_of(other)),
        };
        let body = Body::Quorums(Tree::Leaf(size.linear()));
        let quotients = oracle.quotients();

        // A well-formed automaton has a value, although quorums need none.
        Automaton { problem: "quorums".into(), values: Vec::from(["0".into()]), quotients, body }
    }
}
