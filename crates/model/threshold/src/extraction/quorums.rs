//! Reads the size of a quorum off the function that a protocol computes it with.

use alloc::string::String;

use quorate_kernel::{Group, Mutation};

use super::{Extraction, Extractor};
use crate::automaton::{Automaton, Body, Unknown};
use crate::count::Count;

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
