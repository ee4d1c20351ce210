//! Batches: signing own commands, keeping those of others, and choosing some for a block.

use alloc::vec::Vec;

use quorate_kernel::Process;
use quorate_problems::Payload;

use super::data::{BLOCK_BATCHES_MAX, BLOCK_WEIGHT_MAX, Batch, Block, BlockId, Message, Timer};
use super::stable::Record;
use super::{Audience, Cx, Simplex, send};

/// The number of own batches that may wait for a block if commands linger.
const IN_FLIGHT_MAX: usize = 2;
/// The number of waiting batches that a voter keeps of each other origin.
const POOL_MAX: usize = 8;
/// The weight of large commands for which a view gets one more timeout. In the store it is 512 KiB.
const WEIGHT_PER_TIMEOUT: usize = 128;

/// Returns true if a block with `batches` has room for another batch.
fn fits<C: Payload>(batches: &[Batch<C>], next: &Batch<C>, cx: &Cx<'_, C>) -> bool {
    let (mut all, mut of_origin) = (0, 0);
    for batch in batches.iter().chain([next]) {
        let weight = batch.weight();
        all += weight;
        of_origin += if batch.origin == next.origin { weight } else { 0 };
    }
    batches.len() < BLOCK_BATCHES_MAX
        && all <= BLOCK_WEIGHT_MAX
        && of_origin <= 2 * cx.config.batch_weight_max(next.origin)
}

impl<C: Payload> Simplex<C> {
    fn waiting(&self, origin: Process) -> impl DoubleEndedIterator<Item = &Batch<C>> {
        self.pool.range((origin, 0)..=(origin, u64::MAX)).map(|(_, batch)| batch)
    }

    /// Returns true if a waiting batch is the next of its origin.
    pub(super) fn has_work(&self) -> bool {
        self.pool.keys().any(|(origin, first)| *first == self.applied.next(*origin))
    }

    /// Returns how many timeouts a view gets in addition, because large commands travel longer.
    pub(super) fn extra_timeouts(&self) -> u64 {
        let excess = self.pool.values().map(|it| it.weight().saturating_sub(it.commands.len()));
        (excess.sum::<usize>().min(BLOCK_WEIGHT_MAX) / WEIGHT_PER_TIMEOUT) as u64
    }

    /// Signs, stores and sends a batch of own commands. Returns false if none is due.
    pub(super) fn seal_batch(&mut self, cx: &mut Cx<'_, C>) -> bool {
        let origin = cx.me;
        let is_full = cx.config.lingers && self.waiting(origin).count() >= IN_FLIGHT_MAX;
        if self.queue.is_empty() || is_full {
            return false;
        }
        let mut weight = 0;
        let fits = |command: &&C| {
            weight += command.weight();
            weight <= cx.config.batch_weight_max(origin)
        };
        let count = self.queue.iter().take_while(fits).count().max(1);
        let after = self.waiting(origin).next_back().map(|batch| batch.last().saturating_add(1));
        let first = after.unwrap_or_else(|| self.applied.next(origin));
        let commands = self.queue.drain(..count).collect();
        let batch = Batch { origin, first, commands, signature: None };
        let batch = cx.config.cryptography.sign_batch(batch);
        self.persist(Record::Batch(batch.clone()), cx);
        send(Audience::Voters, &Message::Batch(batch.clone()), cx);
        self.pool.insert((origin, first), batch);
        true
    }

    /// Gives up an own command whose client has timed out (decision 0058).
    pub(super) fn abandon(&mut self, command: &C, cx: &mut Cx<'_, C>) {
        match self.queue.iter().position(|queued| queued == command) {
            Some(at) => drop(self.queue.remove(at)),
            None => {
                self.empty_own_commands(|own| own == command, cx);
                cx.set_timer(Timer::Repeat, 0);
            }
        }
    }

    /// Puts the empty command in place of some commands of the own batches, and signs those again.
    /// The numbers stay, so only one version of a batch is ever applied.
    pub(super) fn empty_own_commands(&mut self, is_given_up: impl Fn(&C) -> bool, cx: &Cx<'_, C>) {
        for (_, batch) in self.pool.range_mut((cx.me, 0)..=(cx.me, u64::MAX)) {
            if batch.commands.iter().any(&is_given_up) {
                let kept = |own: &C| if is_given_up(own) { C::default() } else { own.clone() };
                let commands = batch.commands.iter().map(kept).collect();
                *batch = cx.config.cryptography.sign_batch(Batch { commands, ..batch.clone() });
            }
        }
    }

    pub(super) fn on_batch(&mut self, batch: Batch<C>, cx: &mut Cx<'_, C>) {
        let (origin, first) = (batch.origin, batch.first);
        let earlier = self.waiting(origin).filter(|other| other.first < first).count();
        // A batch in which its origin has given up more commands replaces the earlier version.
        let empty = C::default();
        let emptied = |batch: &Batch<C>| batch.commands.iter().filter(|one| **one == empty).count();
        let replaces = |kept| cx.config.lingers && emptied(&batch) > emptied(kept);
        let is_new = origin != cx.me && self.pool.get(&(origin, first)).is_none_or(replaces);
        if !is_new || earlier >= POOL_MAX || !self.is_valid_batch(&batch, cx) {
            return;
        }
        self.pool.insert((origin, first), batch);
        let excess = self.waiting(origin).nth(POOL_MAX).map(|batch| batch.first);
        excess.map(|first| self.pool.remove(&(origin, first)));
    }

    fn is_valid_batch(&self, batch: &Batch<C>, cx: &Cx<'_, C>) -> bool {
        self.pool.get(&(batch.origin, batch.first)) == Some(batch)
            || (1..=cx.config.batch_weight_max(batch.origin)).contains(&batch.weight())
                && batch.commands.iter().all(|command| command.is_in(cx.config.domain))
                && cx.config.cryptography.verify_batch(batch)
    }

    /// Returns true if a block is not too large, and each origin has signed its batches.
    pub(super) fn is_valid_block(&self, block: &Block<C>, cx: &Cx<'_, C>) -> bool {
        block.parent.view < block.view
            && (0..block.batches.len()).all(|at| fits(&block.batches[..at], &block.batches[at], cx))
            && block.batches.iter().all(|batch| self.is_valid_batch(batch, cx))
    }

    /// Returns the waiting batches that can follow the chain up to `parent`, as many as fit into a
    /// block. Another origin comes first in each turn of the leader, so that none starves.
    pub(super) fn batches_after(&self, parent: BlockId, cx: &Cx<'_, C>) -> Vec<Batch<C>> {
        let chain: Vec<_> = self.ancestors(parent, self.applied_view()).collect();
        let mut state = self.applied.clone();
        for batch in chain.iter().rev().flat_map(|(_, block)| block.batches.iter()) {
            state.advance(batch);
        }
        let first = self.view / u64::from(cx.config.voters.n) % u64::from(cx.group.n);
        let from = (Process(first as u16), 0);
        let mut chosen = Vec::new();
        for (_, batch) in self.pool.range(from..).chain(self.pool.range(..from)) {
            if fits(&chosen, batch, cx) && state.advance(batch) {
                chosen.push(batch.clone());
            }
        }
        chosen
    }

    /// Drops the batches whose numbers are used.
    pub(super) fn drop_applied_batches(&mut self, me: Process) {
        self.pool.retain(|(origin, first), _| *first >= self.applied.next(*origin));
        // Only a process that has lost its disk finds a gap before its own batches. They would wait
        // for ever.
        if self.waiting(me).next().is_some_and(|batch| batch.first != self.applied.next(me)) {
            self.pool.retain(|(origin, _), _| *origin != me);
        }
    }
}
