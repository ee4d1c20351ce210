//! The blocks, votes, certificates and messages of Simplex.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Deref;

use quorate_kernel::{
    Bits, Coded, Data, DecodeError, Domain, Notation, Process, Reader, Reflect, Term, Value, Writer,
};
use quorate_problems::Payload;

/// A view number, from 1. View 0 has the genesis block.
pub type View = u64;

/// The largest total weight of the commands in a batch. A small command has weight 1.
pub const BATCH_WEIGHT_MAX: usize = 1_024;
/// The largest total weight of the batches in a block.
pub const BLOCK_WEIGHT_MAX: usize = 2 * BATCH_WEIGHT_MAX;
/// The largest number of batches in a block.
pub const BLOCK_BATCHES_MAX: usize = 64;
/// The largest number of signatures in a certificate.
pub const SIGNERS_MAX: usize = 64;

/// A list that does not decode with more than `MAX` items, so that a short message cannot take
/// much memory.
#[derive(Clone, Data)]
#[data(notation, except(Coded, Message))]
pub struct BoundedList<T, const MAX: usize>(Arc<[T]>);

impl<T, const MAX: usize> Deref for BoundedList<T, MAX> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.0
    }
}

impl<T, const MAX: usize> FromIterator<T> for BoundedList<T, MAX> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        Self(items.into_iter().collect())
    }
}

impl<T: Reflect, const MAX: usize> Notation for BoundedList<T, MAX> {
    fn notation(&self) -> Term {
        Term::shown(&self.0)
    }
}

impl<T: Coded, const MAX: usize> Coded for BoundedList<T, MAX> {
    fn encode(&self, to: &mut Writer<'_>) {
        self.0.encode(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let length = Some(from.length()?).filter(|length| *length <= MAX).ok_or(DecodeError)?;
        (0..length).map(|_| T::decode(from)).collect()
    }
}

/// A hash of 256 bits. It prints its first 16.
#[derive(Clone, Copy, Default, Data)]
#[data(notation)]
pub struct Hash(pub [u64; 4]);

impl Notation for Hash {
    fn notation(&self) -> Term {
        Term::words(format!("{:04x}", self.0[0] >> 48))
    }
}

/// A signature of 512 bits. A search has `None` in its place.
#[derive(Clone, Copy, Data)]
pub struct Signature(pub [u64; 8]);

/// The name of a block. The default is the genesis block.
#[derive(Clone, Copy, Default, Data)]
#[data(notation)]
pub struct BlockId {
    /// The view in which the block was proposed.
    pub view: View,
    /// The hash of the block's encoding.
    pub hash: Hash,
}

impl BlockId {
    /// Returns the least name of a block in a view after `view`.
    pub(super) fn after(view: View) -> Self {
        Self { view: view.saturating_add(1), hash: Hash::default() }
    }
}

impl Notation for BlockId {
    fn notation(&self) -> Term {
        match self.view {
            0 => Term::words("genesis"),
            view => Term::phrase("{}#{}", &[&view, &self.hash]),
        }
    }
}

/// Consecutive commands of one origin, under its signature.
#[derive(Clone, Data)]
#[data(notation)]
pub struct Batch<C: Payload = Value> {
    /// The process that submitted the commands.
    pub origin: Process,
    /// The number of the first command among all of its origin, from 1.
    pub first: u64,
    /// The commands, at least one.
    pub commands: BoundedList<C, BATCH_WEIGHT_MAX>,
    /// The origin's signature over the other fields.
    pub signature: Option<Signature>,
}

impl<C: Payload> Batch<C> {
    pub(super) fn weight(&self) -> usize {
        self.commands.iter().map(C::weight).sum()
    }

    /// Returns the number of the last command.
    pub(super) fn last(&self) -> u64 {
        self.first.saturating_sub(1).saturating_add(self.commands.len() as u64)
    }

    fn show(&self, name: &dyn Fn(Value) -> String) -> String {
        let all: Vec<String> = self.commands.iter().map(|command| command.show(name)).collect();
        format!("{} of {}", all.join(", "), self.origin)
    }
}

impl<C: Payload> Notation for Batch<C> {
    fn notation(&self) -> Term {
        Term::phrase("{}.{}:{}", &[&self.origin, &self.first, &self.commands])
    }
}

/// A block of the chain.
#[derive(Clone, Data)]
pub struct Block<C: Payload = Value> {
    /// The view in which it is proposed.
    pub view: View,
    /// The block that it extends, of an earlier view.
    pub parent: BlockId,
    /// Its batches, perhaps none.
    pub batches: BoundedList<Batch<C>, BLOCK_BATCHES_MAX>,
}

impl<C: Payload> Block<C> {
    pub(super) fn weight(&self) -> usize {
        self.batches.iter().map(Batch::weight).sum()
    }

    fn show(&self, name: &dyn Fn(Value) -> String) -> String {
        let all: Vec<String> = self.batches.iter().map(|batch| batch.show(name)).collect();
        let content = if all.is_empty() { "empty".into() } else { all.join("; ") };
        format!("on {:?}: {content}", self.parent)
    }
}

/// What a vote asks for.
#[derive(Clone, Copy, Data)]
pub enum VoteKind {
    /// The block is a valid proposal, and the first of its view that the voter got.
    Notarize,
    /// The block is notarized, and the voter has not asked to skip its view.
    Finalize,
    /// The view has taken too long.
    Skip,
}

impl VoteKind {
    /// All kinds, in order.
    pub const ALL: [Self; 3] = [Self::Notarize, Self::Finalize, Self::Skip];

    /// Returns `notarize`, `finalize` or `skip`.
    pub fn name(self) -> &'static str {
        ["notarize", "finalize", "skip"][self as usize]
    }
}

/// A vote, without its voter.
#[derive(Clone, Copy, Data)]
#[data(notation)]
pub struct Vote {
    /// The view that it is about.
    pub view: View,
    /// What it asks for.
    pub kind: VoteKind,
    /// The hash of the block; all zeros in a vote to skip.
    pub hash: Hash,
}

impl Vote {
    /// Returns the vote of this kind for a block, or the vote to skip its view.
    pub fn new(kind: VoteKind, BlockId { view, hash }: BlockId) -> Self {
        Self { view, kind, hash: if kind == VoteKind::Skip { Hash::default() } else { hash } }
    }

    /// Returns the vote to skip `view`.
    pub fn skip(view: View) -> Self {
        Self { view, kind: VoteKind::Skip, hash: Hash::default() }
    }

    /// Returns the block that the vote is for.
    pub fn block(self) -> BlockId {
        BlockId { view: self.view, hash: self.hash }
    }

    /// Returns true if no correct process casts both votes: they are of one view, and either of one
    /// kind for different blocks, or one finalizes and the other skips.
    pub fn conflicts_with(self, other: Self) -> bool {
        use VoteKind::{Finalize, Notarize, Skip};
        self.view == other.view
            && match (self.kind, other.kind) {
                (Notarize, Notarize) | (Finalize, Finalize) => self.hash != other.hash,
                (Finalize, Skip) | (Skip, Finalize) => true,
                _ => false,
            }
    }
}

impl Notation for Vote {
    fn notation(&self) -> Term {
        match self.kind {
            VoteKind::Skip => Term::phrase("skip {}", &[&self.view]),
            kind => Term::phrase("{} {}", &[&Term::words(kind.name()), &self.block()]),
        }
    }
}

/// The proof that a quorum has cast one vote.
#[derive(Clone, Data)]
#[data(notation)]
pub struct Certificate {
    /// The vote that the quorum has cast.
    pub vote: Vote,
    /// The voters in ascending order, with their signatures. A search leaves them out, so that it
    /// does not distinguish between quorums.
    pub signatures: BoundedList<(Process, Signature), SIGNERS_MAX>,
}

impl Notation for Certificate {
    fn notation(&self) -> Term {
        Term::shown(&self.vote)
    }
}

/// The replicated state of the protocol after a final block.
#[derive(Clone, Default, Data)]
pub struct Checkpoint {
    /// The last block that is applied.
    pub block: BlockId,
    /// The number of commands that are applied.
    pub slots: u64,
    /// For each origin, the number of its last command that is applied.
    pub numbers: BTreeMap<Process, u64>,
}

impl Checkpoint {
    /// Returns the number of the command of `origin` that is to be applied next.
    pub(super) fn next(&self, origin: Process) -> u64 {
        self.numbers.get(&origin).map_or(1, |last| last.saturating_add(1))
    }

    /// Counts the commands of `batch` if it is the next of its origin, and returns whether it is.
    pub(super) fn advance<C: Payload>(&mut self, batch: &Batch<C>) -> bool {
        let is_next = batch.first == self.next(batch.origin);
        if is_next {
            self.numbers.insert(batch.origin, batch.last());
        }
        is_next
    }
}

/// A message of Simplex.
#[derive(Clone, Data)]
#[data(except(Bits, Message))]
pub enum Message<C: Payload = Value> {
    /// Commands that wait for a block.
    Batch(Batch<C>),
    /// The leader's block, its hash, and the signature of the leader's vote to notarize it.
    Proposal(Block<C>, Hash, Option<Signature>),
    /// A vote of the sender.
    Vote(Vote, Option<Signature>),
    /// A certificate, of any sender.
    Certificate(Certificate),
    /// Asks for a block. The sender has applied the blocks through the view.
    Fetch(BlockId, View),
    /// A block that was asked for.
    Block(Block<C>),
    /// The sender's latest snapshot, for a process that needs blocks which the sender has dropped.
    Snapshot(Checkpoint),
    /// A message whose signature is invalid after a bit flip.
    Corrupted,
}

/// Any bit flip invalidates the message.
impl<C: Payload> Bits for Message<C> {
    fn bits(&self, domain: Domain) -> u32 {
        1 + match self {
            Self::Batch(batch) => batch.bits(domain),
            Self::Proposal(block, ..) | Self::Block(block) => block.bits(domain),
            Self::Vote(vote, _) | Self::Certificate(Certificate { vote, .. }) => vote.bits(domain),
            Self::Fetch(block, view) => block.bits(domain) + view.bits(domain),
            Self::Snapshot(checkpoint) => checkpoint.bits(domain),
            Self::Corrupted => 0,
        }
    }

    fn flip(&mut self, _: u32, _: Domain) {
        *self = Self::Corrupted;
    }
}

impl<C: Payload> quorate_kernel::Message for Message<C> {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Batch(batch) => format!("batch {}", batch.show(name)),
            Self::Proposal(block, hash, _) => {
                let id = BlockId { view: block.view, hash: *hash };
                format!("propose {id:?} {}", block.show(name))
            }
            Self::Vote(vote, _) => format!("{vote:?}"),
            Self::Certificate(certificate) => format!("certificate: {certificate:?}"),
            Self::Fetch(block, _) => format!("fetch {block:?}"),
            Self::Block(block) => format!("block {} {}", block.view, block.show(name)),
            Self::Snapshot(checkpoint) => format!("snapshot at {:?}", checkpoint.block),
            Self::Corrupted => "corrupted".into(),
        }
    }
}

/// A timer of Simplex.
#[derive(Clone, Copy, Data)]
pub enum Timer {
    /// The current view has taken too long.
    View,
    /// It is time to send again what may have been lost.
    Repeat,
    /// The commands that arrived together are to be signed as one batch.
    Linger,
}
