//! The catalogue entries of total order multicast from consensus, one for each consensus protocol.

use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, DefaultSearch, Description, Faults, Links, ProofBounds, Protocol, Timing,
};
use quorate_problems::ConsensusProblem;

use super::{MUTANTS, rules_with};
use crate::consensus::ben_or::BenOr;
use crate::consensus::chandra_toueg::ChandraToueg;
use crate::consensus::paxos::Paxos;

/// A consensus protocol on which the catalogue builds a total order multicast.
pub trait ConsensusForTotalOrder: Protocol<Problem: ConsensusProblem> {
    /// The name of the resulting multicast protocol on the command line.
    const ORDER: &'static str;
    /// The one-line summary of the total order multicast built on this consensus protocol.
    const ORDER_TITLE: &'static str;
    /// The notes that `quorate explain` shows for the total order multicast built on this consensus
    /// protocol.
    const ORDER_NOTES: &'static str;
    /// The default search bounds of `quorate check` for the total order multicast built on this
    /// consensus protocol. Most variants have too many states for a default search.
    const ORDER_SEARCH: DefaultSearch = DefaultSearch::NONE;
}

impl ConsensusForTotalOrder for Paxos {
    const ORDER: &'static str = "consensus-order";
    const ORDER_SEARCH: DefaultSearch = DefaultSearch { inputs: "1,-", ..DefaultSearch::ROUND };
    const ORDER_TITLE: &'static str = "decide by Paxos whose message is next: total order";
    const ORDER_NOTES: &'static str = "Total order multicast and consensus are equivalent: \
        consensus-from-order is the converse. So no deterministic protocol solves it in an \
        asynchronous system with one crash.\n\n\
        Instance k decides by Paxos whether the next message of process k mod n is delivered now. \
        The order is never violated, and delivery continues while a majority is up and delays are \
        bounded.\n\n\
        If messages were sent by plain reliable multicast and only their ids were agreed on, an id \
        could be decided whose message no correct process ever receives.";
}

impl ConsensusForTotalOrder for ChandraToueg {
    const ORDER: &'static str = "consensus-order-chandra-toueg";
    const ORDER_TITLE: &'static str = "decide by a rotating coordinator whose message is next";
    const ORDER_NOTES: &'static str = "The same as consensus-order, with the consensus that its \
        source uses: a rotating coordinator and a failure detector. The detector runs only during \
        an instance, so nothing is sent while no message is waiting. Its mistakes cost time, but \
        never break the order.";
}

impl ConsensusForTotalOrder for BenOr {
    const ORDER: &'static str = "consensus-order-ben-or";
    const ORDER_TITLE: &'static str = "decide by Ben-Or whose message is next: no timing is needed";
    const ORDER_NOTES: &'static str = "The same as consensus-order, with a randomised consensus. \
        It is the only total order protocol here that is both asynchronous and crash-tolerant. \
        Every message is delivered with probability 1.\n\n\
        Without a majority of correct processes, Ben-Or may decide a value that no process \
        proposed. Delivery may then wait for a message that was never sent, but the order is never \
        violated.";
}

/// Returns the consensus protocol's claim for `requirement`, if it promises it.
fn promised<C: ConsensusForTotalOrder>(requirement: &str) -> Option<Claim> {
    C::describe()
        .claims
        .into_iter()
        .find(|claim| claim.requirement == requirement && claim.is_promise())
}

pub(crate) fn describe<C: ConsensusForTotalOrder>() -> Description {
    Description {
        title: C::ORDER_TITLE,
        source: "Chandra, Toueg 1996, 7; Mostéfaoui, Raynal 2000",
        notes: C::ORDER_NOTES,
        timing: C::describe().timing,
        links: Links::Reliable,
        faults: Faults::Crash,
        proof: ProofBounds { timeouts: Some(0), proposers: Some(2), ..ProofBounds::USUAL },
        default_search: Some(C::ORDER_SEARCH),
        bound: Bound::HALF,
        rounds: "2 delays, and an instance for each process before the next",
        messages: "n(n-1) for each multicast; n(n-1) and the consensus for each instance",
        mutants: MUTANTS.to_vec(),
        rules: rules_with(C::describe().rules),
        claims: claims::<C>(),
        ..Description::new(C::ORDER)
    }
}

/// Derives the claims of the multicast from those of the consensus protocol.
fn claims<C: ConsensusForTotalOrder>() -> Vec<Claim> {
    let claim =
        |requirement, within, timing| Claim::new(requirement, Faults::Crash, within).timed(timing);
    let mut claims: Vec<Claim> = ["no-duplication", "integrity", "consistency"]
        .map(|requirement| claim(requirement, Bound::ANY, Timing::Asynchronous))
        .into();
    if let Some(safe) = promised::<C>("uniform-agreement") {
        let ordered = ["fifo", "causal", "total-order", "uniform-total-order"];
        let ordered = ordered.map(|requirement| claim(requirement, safe.within, safe.timing));
        claims.extend(ordered);
    }
    if let Some(live) = promised::<C>("termination") {
        let delivery = ["agreement", "uniform-agreement", "totality"];
        claims.extend(delivery.map(|requirement| claim(requirement, Bound::HALF, live.timing)));
        let own = claim("validity", Bound::HALF, live.timing);
        claims.push(own.breaks(&[(2, 1), (4, 2)]));
    }
    claims
}
