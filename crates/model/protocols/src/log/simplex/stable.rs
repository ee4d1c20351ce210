//! What a process of Simplex keeps on its disk.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use quorate_kernel::{Data, Notation, Stable, Term, Value};
use quorate_problems::Payload;

use super::data::{Batch, Block, BlockId, Certificate, Checkpoint, View, Vote, VoteKind};

/// The stable storage of a process.
#[derive(Clone, Default, Data)]
pub struct Durable<C: Payload = Value> {
    /// The latest snapshot.
    pub snapshot: Checkpoint,
    /// The view through which the final blocks are dropped: that of the snapshot before the latest.
    pub(super) dropped: View,
    /// A final block, up to which the chain is in `blocks`.
    pub applied: BlockId,
    /// The highest certificate that makes a block final.
    pub(super) finalization: Option<Certificate>,
    /// The other certificates, and this process's votes, of views after the last final block.
    pub(super) certificates: BTreeSet<Certificate>,
    pub(super) votes: BTreeSet<Vote>,
    /// The final blocks that are not dropped, and later ones for which this process has voted.
    pub(super) blocks: BTreeMap<BlockId, Block<C>>,
    /// This process's batches that the chain up to `applied` lacks.
    pub(super) batches: Vec<Batch<C>>,
}

/// An update of the stable storage.
#[derive(Clone, Data)]
#[data(notation)]
pub enum Record<C: Payload = Value> {
    /// This process has signed a batch.
    Batch(Batch<C>),
    /// This process keeps a block.
    Block(BlockId, Block<C>),
    /// This process has cast a vote.
    Vote(Vote),
    /// This process has learned a certificate.
    Certificate(Certificate),
    /// The chain up to this block is final and stored. This process's commands below the number
    /// are in it.
    Applied(BlockId, u64),
    /// This process has taken a snapshot.
    Snapshot(Checkpoint),
    /// This process has got a snapshot from others.
    Installed(Checkpoint),
}

impl<C: Payload> Notation for Record<C> {
    fn notation(&self) -> Term {
        match self {
            Self::Batch(batch) => Term::phrase("batch {}", &[batch]),
            Self::Block(id, _) => Term::phrase("block {}", &[id]),
            Self::Vote(vote) => Term::phrase("my vote to {}", &[vote]),
            Self::Certificate(certificate) => Term::phrase("certificate: {}", &[certificate]),
            Self::Applied(block, _) => Term::phrase("applied through {}", &[block]),
            Self::Snapshot(checkpoint) => Term::phrase("snapshot at {}", &[&checkpoint.block]),
            Self::Installed(checkpoint) => Term::phrase("installed {}", &[&checkpoint.block]),
        }
    }
}

impl<C: Payload> Durable<C> {
    /// Drops the blocks that the snapshot covers. Who lacks one is then offered the snapshot.
    pub fn drop_covered_blocks(&mut self) {
        self.drop_through(self.snapshot.block.view);
    }

    /// Takes the latest stored chain for final, although its end may not be. That is only safe if
    /// the group never runs again.
    pub fn assume_final(&mut self) {
        let mut chain = BTreeSet::from([self.applied]);
        for (id, block) in self.blocks.range(BlockId::after(self.applied.view)..) {
            if chain.contains(&block.parent) {
                chain.insert(*id);
                self.applied = *id;
            }
        }
    }

    /// Forgets the votes and certificates through a view that has a final block.
    fn forget_through(&mut self, view: View) {
        self.votes.retain(|vote| vote.view > view);
        self.certificates.retain(|certificate| certificate.vote.view > view);
    }

    fn drop_through(&mut self, view: View) {
        self.dropped = view;
        self.blocks = self.blocks.split_off(&BlockId::after(view));
    }

    /// Drops the blocks that can no longer become final, now that `last` is.
    fn drop_orphans(&mut self, last: BlockId) {
        let new = self.blocks.range(BlockId::after(self.applied.view)..);
        let new: Vec<_> = new.map(|(id, block)| (*id, block.parent)).collect();
        let mut ancestor = last;
        for (id, parent) in new.into_iter().rev().filter(|(id, _)| id.view <= last.view) {
            match id == ancestor {
                true => ancestor = parent,
                false => drop(self.blocks.remove(&id)),
            }
        }
    }
}

impl<C: Payload> Stable for Durable<C> {
    type Record = Record<C>;

    fn apply(&mut self, record: &Record<C>) {
        match record {
            Record::Batch(batch) => self.batches.push(batch.clone()),
            Record::Block(id, block) => drop(self.blocks.insert(*id, block.clone())),
            Record::Vote(vote) => drop(self.votes.insert(*vote)),
            Record::Certificate(certificate) if certificate.vote.kind == VoteKind::Finalize => {
                self.finalization = Some(certificate.clone());
                self.forget_through(certificate.vote.view);
            }
            Record::Certificate(certificate) => drop(self.certificates.insert(certificate.clone())),
            Record::Applied(block, next) => {
                self.drop_orphans(*block);
                self.applied = *block;
                self.batches.retain(|batch| batch.first >= *next);
            }
            Record::Snapshot(checkpoint) => {
                self.drop_through(self.snapshot.block.view);
                self.snapshot = checkpoint.clone();
            }
            Record::Installed(checkpoint) => {
                self.drop_through(checkpoint.block.view);
                self.forget_through(checkpoint.block.view);
                (self.applied, self.snapshot) = (checkpoint.block, checkpoint.clone());
            }
        }
    }
}
