//! Looks up the requirements that a protocol claims under given system assumptions.

use alloc::string::String;
use alloc::vec::Vec;

use crate::data::Group;
use crate::protocol_description::Claim;
use crate::system_model::{Faults, Links, Timing};

/// The system assumptions for which a protocol's claims are looked up.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SystemAssumptions {
    /// The number of processes and of tolerated faults.
    pub group: Group,
    /// The fault model that is assumed, such as crash or Byzantine.
    pub faults: Faults,
    /// The timing model that is assumed: synchronous, partially synchronous or asynchronous.
    pub timing: Timing,
    /// The delivery guarantees that the network links are assumed to give, such as reliable or
    /// lossy.
    pub links: Links,
    /// True if crashed processes may restart.
    pub restarts: bool,
}

impl SystemAssumptions {
    /// Returns the assumptions of synchronous rounds: links that deliver a sent message even if its
    /// sender crashes, and no restarts.
    pub const fn synchronous(group: Group, faults: Faults) -> Self {
        Self { group, faults, timing: Timing::Synchronous, links: Links::Strong, restarts: false }
    }

    fn are_covered_by(&self, claim: &Claim) -> bool {
        claim.faults >= self.faults
            && claim.timing >= self.timing
            && claim.links >= self.links
            && (claim.restarts || !self.restarts)
    }
}

/// Returns true if a protocol's correctness `claim` holds under the system assumptions, for exactly
/// their n and f.
pub fn claim_applies(claim: &Claim, assumptions: SystemAssumptions) -> bool {
    assumptions.are_covered_by(claim) && (claim.within.admits)(assumptions.group)
}

/// Returns true if a protocol's correctness `claim` holds under the system assumptions and their f,
/// with their n or a sufficiently large one.
fn applies_for_some_n(claim: &Claim, assumptions: SystemAssumptions) -> bool {
    let large = Group { n: u16::MAX, f: assumptions.group.f };
    let admits = |group| (claim.within.admits)(group);
    assumptions.are_covered_by(claim) && (admits(large) || admits(assumptions.group))
}

/// Returns true if `requirement` is claimed under the assumptions and `settings`, for the given n
/// or a sufficiently large one.
pub fn is_promised(
    requirement: &str,
    claims: &[Claim],
    assumptions: SystemAssumptions,
    settings: &[(String, String)],
) -> bool {
    let matches_name =
        |claim: &&Claim| claim.requirement == requirement && claim.applies_with(settings);
    claims.iter().filter(matches_name).any(|claim| applies_for_some_n(claim, assumptions))
}

/// Returns the names of the requirements that are claimed under the assumptions, for the given n or
/// a sufficiently large one.
///
/// If there are none, returns those claimed for this fault model under any assumptions, and failing
/// that all claimed requirements. Claims that `settings` exclude are never returned.
pub fn promised(
    claims: &[Claim],
    assumptions: SystemAssumptions,
    settings: &[(String, String)],
) -> Vec<&'static str> {
    let applicable = || claims.iter().filter(|claim| claim.applies_with(settings));
    let tests: [&dyn Fn(&Claim) -> bool; 3] = [
        &|claim| applies_for_some_n(claim, assumptions),
        &|claim| claim.faults >= assumptions.faults && claim.is_promise(),
        &Claim::is_promise,
    ];
    let fits = tests.into_iter().find(|fits| applicable().any(fits));
    let counts = |claim: &&Claim| fits.is_some_and(|fits| fits(claim));
    applicable().filter(counts).map(|claim| claim.requirement).collect()
}
