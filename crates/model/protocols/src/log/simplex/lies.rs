//! The messages that a traitor may send in Simplex.
//!
//! It signs only as itself. A certificate that it could assemble says no more than its own vote and
//! those of correct voters, which they have sent to all. A vote or a proposal that names an unknown
//! block has no effect until the block is known, so it can as well come then. A false block has at
//! most one batch.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::any::Any;

use quorate_kernel::ByzantineContext;
use quorate_problems::Payload;

use super::Simplex;
use super::data::{Batch, Block, BlockId, Checkpoint, Message, View, Vote, VoteKind};

type Traitor<'a, C> = ByzantineContext<'a, Simplex<C>>;

/// Returns what a traitor may send in place of `honest`, or of its own accord.
pub(super) fn lies<C: Payload>(
    traitor: Traitor<'_, C>,
    honest: Option<&Message<C>>,
) -> Vec<Message<C>> {
    let state = traitor.state;
    match honest {
        Some(Message::Proposal(block, ..)) => proposals(traitor, block.view),
        Some(Message::Vote(vote, _)) => votes(traitor, vote.view),
        Some(message) => [message.clone()].into(),
        None => {
            let last = state.view.saturating_add(1).min(traitor.last.into());
            let views = (state.finalized.view.saturating_add(1)..=last).take(64);
            let all = views.flat_map(|view| [proposals(traitor, view), votes(traitor, view)]);
            let block = BlockId::after(state.applied_view());
            let slots = state.applied.slots.saturating_add(1);
            let offer = Message::Snapshot(Checkpoint { block, slots, ..Checkpoint::default() });
            let all = [offer].into_iter().chain(all.flatten());
            all.filter(|lie| !is_obsolete(traitor, lie)).collect()
        }
    }
}

fn is_obsolete<C: Payload>(traitor: Traitor<'_, C>, lie: &Message<C>) -> bool {
    quorate_kernel::Protocol::is_obsolete(traitor.state, traitor.me, lie)
}

/// Returns the votes of every kind for each block of `view` that is known by its hash.
fn votes<C: Payload>(traitor: Traitor<'_, C>, view: View) -> Vec<Message<C>> {
    let state = traitor.state;
    let kinds = (view, VoteKind::Notarize)..=(view, VoteKind::Finalize);
    let voted = state.votes.range(kinds.clone()).flat_map(|(_, tally)| tally.values());
    let certified = state.certificates.range(kinds).map(|(_, it)| it.vote.hash);
    let hashes: BTreeSet<_> = voted.map(|(hash, _)| *hash).chain(certified).collect();
    let for_blocks = hashes.into_iter().flat_map(|hash| {
        [VoteKind::Notarize, VoteKind::Finalize].map(|kind| Vote { view, kind, hash })
    });
    for_blocks.chain([Vote::skip(view)]).map(|vote| Message::Vote(vote, None)).collect()
}

/// Returns the proposals on each notarized block: empty, with a known batch, or with an own one.
fn proposals<C: Payload>(traitor: Traitor<'_, C>, view: View) -> Vec<Message<C>> {
    let ByzantineContext { me: origin, config, state, .. } = traitor;
    if config.leader(view) != origin {
        return Vec::new();
    }
    let own = config.domain.values().filter_map(|value| {
        let commands = [(&value as &dyn Any).downcast_ref::<C>()?.clone()].into_iter().collect();
        Some(Batch { origin, first: state.applied.next(origin), commands, signature: None })
    });
    let known = state.blocks.values().flat_map(|block| block.batches.iter());
    let batches: BTreeSet<_> = known.chain(state.pool.values()).cloned().chain(own).collect();
    let certified = state.certificates.values().map(|certificate| certificate.vote);
    let notarized = certified.filter(|vote| vote.kind == VoteKind::Notarize).map(Vote::block);
    let parents = [state.finalized].into_iter().chain(notarized);
    let proposal = |parent: BlockId, batch: Option<&Batch<C>>| {
        let block = Block { view, parent, batches: batch.into_iter().cloned().collect() };
        let hash = config.cryptography.hash(&block);
        Message::Proposal(block, hash, None)
    };
    let contents = || [None].into_iter().chain(batches.iter().map(Some));
    let earlier = parents.filter(|parent| parent.view < view);
    earlier.flat_map(|parent| contents().map(move |batch| proposal(parent, batch))).collect()
}
