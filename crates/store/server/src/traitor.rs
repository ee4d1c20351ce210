//! Traitors for lessons and tests: a member that runs the correct code, and lies on the way out.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use quorate_kernel::engine::decode;
use quorate_kernel::{Process, Randomness, encoded};
use quorate_mvcc::{Caller, Command, Delete, Expirable, KeyRange, Put, Quota, ROOT, Range};
use quorate_protocols::log::simplex::{
    Batch, Block, Checkpoint, Cryptography, Hash, Keyring, Message, Statement, View, Vote, VoteKind,
};
use quorate_runtime::{Envelope, RuntimeRandomness};

use crate::kv::byzantine::PeerMessage;
use crate::kv::expiry_votes::LeaseCommand;
use crate::kv::state_transfer::TransferMessage;
use crate::replication::{LogCommand, SigningKeys};
use crate::shared_state::MemberSharedState;
use crate::traitor_strategy::TraitorStrategy::{self, *};

/// The number of old messages, and of old batches, that a traitor keeps to replay.
const KEPT_MAX: usize = 64;
/// The worst traitor takes each of these strategies for `TURN_VIEWS` views.
const IN_TURN: [TraitorStrategy; 8] =
    [ConflictingVotes, Equivocate, Censor, Replay, Random, Flip, Flood, Silent];
const TURN_VIEWS: View = 32;
/// The number of forged votes, and of requests for a block, with which a flood follows a vote.
const FLOOD_COPIES: usize = 16;

/// The lies of one member of a group on Simplex.
#[derive(Debug)]
pub struct Traitor {
    strategy: TraitorStrategy,
    keys: Arc<SigningKeys>,
    random: RuntimeRandomness,
    /// The highest view that the correct code has voted in.
    view: View,
    old_messages: VecDeque<Bytes>,
    old_batches: VecDeque<Batch<LogCommand>>,
}

fn keep<T>(kept: &mut VecDeque<T>, new: T) {
    kept.push_front(new);
    kept.truncate(KEPT_MAX);
}

impl Traitor {
    /// Creates a traitor that signs with `keys`, and draws its lies from `random`.
    pub fn new(
        strategy: TraitorStrategy,
        keys: Arc<SigningKeys>,
        random: RuntimeRandomness,
    ) -> Self {
        let (old_messages, old_batches) = Default::default();
        Self { strategy, keys, random, view: 0, old_messages, old_batches }
    }

    fn does(&self, strategy: TraitorStrategy) -> bool {
        let now = IN_TURN[(self.view / TURN_VIEWS) as usize % IN_TURN.len()];
        self.strategy == strategy
            || self.strategy == Worst && (strategy == now || !IN_TURN.contains(&strategy))
    }

    fn leads(&self, view: View) -> bool {
        view.saturating_sub(1) % View::from(self.keys.public.voters().n)
            == View::from(self.keys.me.0)
    }

    fn below(&mut self, count: usize) -> usize {
        self.random.choose(count.clamp(1, u32::MAX as usize) as u32) as usize
    }

    fn cryptography(&self) -> Cryptography {
        Cryptography(Some(self.keys.clone()))
    }

    /// Returns what is sent to `to` in place of a message of the correct code.
    pub fn tamper(&mut self, to: Process, honest: &Bytes) -> Vec<Bytes> {
        let Some(envelope) = Envelope::read(honest) else { return Vec::new() };
        let n = self.keys.public.all().count() as u16;
        let lies = match envelope.is_protocol {
            true => decode(envelope.payload, n, None).map(|message| self.lies(to, message)).ok(),
            false => PeerMessage::read(envelope.payload, n).map(|it| vec![self.falsify(to, it)]),
        };
        let sealed = |payload: &Vec<u8>| Envelope { payload, ..envelope }.bytes();
        let mut all =
            lies.map_or_else(|| vec![honest.clone()], |it| it.iter().map(sealed).collect());
        if self.does(Replay) {
            let old = self.below(self.old_messages.len());
            all.extend(self.old_messages.get(old).cloned());
            all.first().into_iter().for_each(|sent| keep(&mut self.old_messages, sent.clone()));
        }
        if self.does(Random) || self.does(Flip) {
            all = (0..2).map(|_| self.garble(envelope)).collect();
        }
        all.retain(|_| !self.does(Silent));
        all
    }

    /// Returns the encoded messages of the protocol that replace `honest`.
    fn lies(&mut self, to: Process, honest: Message<LogCommand>) -> Vec<Vec<u8>> {
        if let Message::Vote(Vote { view, .. }, _) = honest {
            self.view = self.view.max(view);
        }
        // Half of the receivers get the other story, and in the next turn the other half.
        let is_chosen = (u64::from(to.0) + self.view / 4).is_multiple_of(2);
        let lies = match honest {
            Message::Proposal(block, ..) => vec![self.proposal(&block, is_chosen)],
            Message::Vote(vote, _) if self.does(ConflictingVotes) => {
                let other = match vote.kind {
                    VoteKind::Notarize => Vote { hash: Hash([vote.view; 4]), ..vote },
                    VoteKind::Finalize => Vote::skip(vote.view),
                    VoteKind::Skip => Vote { kind: VoteKind::Finalize, ..vote },
                };
                let votes = if is_chosen { [other, vote] } else { [vote, other] };
                votes.map(|vote| Message::Vote(vote, self.cryptography().sign(vote))).into()
            }
            // Its vote for the block that it has not proposed would convict it.
            Message::Vote(Vote { view, kind: VoteKind::Notarize, .. }, _)
                if self.leads(view) && (self.does(Censor) || self.does(Replay)) =>
            {
                vec![]
            }
            Message::Vote(vote, signature) if self.does(Flood) => {
                let forged = Message::Vote(Vote::skip(vote.view + 8), signature);
                let flood = vec![[forged, Message::Fetch(vote.block(), 0)]; FLOOD_COPIES];
                [&[honest], flood.as_flattened()].concat()
            }
            Message::Block(block) if self.does(FalseSnapshots) => {
                let offer = Checkpoint { block: block.parent, slots: 1, ..Checkpoint::default() };
                vec![Message::Block(self.with_extra_batch(&block)), Message::Snapshot(offer)]
            }
            Message::Batch(batch) if self.does(Censor) && batch.origin != self.keys.me => vec![],
            other => vec![other],
        };
        lies.iter().map(encoded).collect()
    }

    fn proposal(&mut self, honest: &Block<LogCommand>, is_chosen: bool) -> Message<LogCommand> {
        let mut block = honest.clone();
        if self.does(Equivocate) && is_chosen {
            block = self.with_extra_batch(honest);
        }
        if self.does(Censor) {
            let own = honest.batches.iter().filter(|batch| batch.origin == self.keys.me);
            block.batches = own.cloned().collect();
        }
        if self.does(Replay) {
            for batch in honest.batches.iter() {
                if !self.old_batches.contains(batch) {
                    keep(&mut self.old_batches, batch.clone());
                }
            }
            let old = self.old_batches.iter().filter(|old| !honest.batches.contains(old)).take(2);
            block.batches = old.chain(honest.batches.iter()).cloned().collect();
        }
        let hash = self.cryptography().hash(&block);
        let vote = Vote { view: block.view, kind: VoteKind::Notarize, hash };
        Message::Proposal(block, hash, self.cryptography().sign(vote))
    }

    /// Returns another valid block: one with a batch whose turn never comes.
    fn with_extra_batch(&self, block: &Block<LogCommand>) -> Block<LogCommand> {
        let commands = [LogCommand::default()].into_iter().collect();
        let extra = Batch { origin: self.keys.me, first: u64::MAX, commands, signature: None };
        let batches = block.batches.iter().cloned().chain([self.cryptography().sign_batch(extra)]);
        Block { batches: batches.collect(), ..block.clone() }
    }

    /// Signs a false manifest for some receivers. The others get the true one, and false parts.
    fn falsify(&self, to: Process, mut message: PeerMessage) -> Vec<u8> {
        match &mut message {
            _ if !self.does(FalseSnapshots) => {}
            PeerMessage::Transfer(TransferMessage::Manifest(manifest, signature))
                if to.0 % 2 == 1 =>
            {
                manifest.parts = [self.keys.hash(b"false")].into_iter().collect();
                *signature =
                    self.keys.sign(Statement::Snapshot(self.keys.hash(&encoded(manifest))));
            }
            PeerMessage::Transfer(TransferMessage::Part(_, part)) => part.0 = b"false"[..].into(),
            _ => {}
        }
        message.bytes().into()
    }

    /// Returns a message with changed bytes, or random bytes under any tag of the application.
    fn garble(&mut self, honest: Envelope<'_>) -> Bytes {
        let (mut payload, mut is_protocol) = (honest.payload.to_vec(), honest.is_protocol);
        if self.does(Random) {
            let length = [0, 16, 17, 24, 64][self.below(5)];
            payload = vec![self.below(5) as u8];
            payload.extend((0..length).map(|_| [0, 0, 1, 0x7f, 0x80, 0xff][self.below(6)]));
            is_protocol = false;
        } else {
            let at = self.below(payload.len());
            payload[at] ^= 1 << self.below(8);
        }
        Envelope { payload: &payload, is_protocol, ..honest }.bytes()
    }

    /// Does what needs no message of the correct code: changes values in the traitor's own store,
    /// and returns an entry that it submits to the log, if any.
    pub fn tick(&mut self, shared: &MemberSharedState) -> Option<LogCommand> {
        let store = shared.store();
        if self.does(FalseAnswers) {
            let some = Range { key_range: KeyRange::all(), limit: 64, ..Range::default() };
            let (found, lie) = (store.range(&some).ok()?.found, b"a lie");
            for true_one in found.iter().filter(|one| one.value[..] != lie[..]) {
                let put =
                    Put { key: true_one.key.to_vec(), value: lie[..].into(), ..Put::default() };
                let _ = shared.change(|store| store.put(&put));
            }
        }
        let (me, ids) = (self.keys.me, || store.ttls().map(|(id, _)| id).take(64));
        if self.strategy == Twins {
            // Each copy has commands of its own, so the two propose different blocks.
            return Some(LogCommand::with_origin(me, self.below(usize::MAX) as u64, &[]));
        }
        let delete_all = Command::Delete(Delete { key_range: KeyRange::all(), previous: false });
        let forged = [
            delete_all.encode(),
            delete_all.encode_as(&Caller::User { name: ROOT.into(), password_revision: None }),
            Command::Expire(ids().collect()).encode(),
            LeaseCommand::Expire { slot: u64::MAX, ids: ids().map(Expirable::parts).collect() }
                .bytes(),
            LeaseCommand::Renew(ids().next().map_or((false, 1), Expirable::parts)).bytes(),
            Command::Quota(Quota { bytes: 1, member: 1 }).encode(),
            Command::Compact(store.revision()).encode(),
            b"no command".into(),
        ];
        // The entry may name a gateway as its origin, as if that had asked.
        let origin = [me, Process(self.keys.public.voters().n)][self.below(2)];
        let command = &forged[self.below(forged.len())];
        self.does(Forge).then(|| LogCommand::with_origin(origin, 0, command))
    }
}
