//! What the state machine does otherwise if members may lie (decision 0050). No single member's
//! word is enough for anything here, and nobody leads.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use quorate_kernel::engine::decode;
use quorate_kernel::{Data, Process, encoded};
use quorate_mvcc::{AuthError, Command, Error};
use quorate_problems::{LogRequest, Membership};
use quorate_protocols::log::simplex::BoundedList;

use super::expiry_votes::LeaseCommand;
use super::membership::bit;
use super::pending_requests::ProposalWaiter;
use super::permissions::gateway_may;
use super::state_transfer::{Download, StateTransfer, TransferMessage};
use super::{BYZANTINE, KvStateMachine};
use crate::replication::{
    Evidence, EvidenceCollector, LogCommand, LogProtocol, SignedVote, SigningKeys,
};

/// The largest number of votes in one message, each of which may cost the check of a signature.
const VOTES_MAX: usize = 16;
/// Evidence is sent to all again after this many ticks, and after a fork all known votes.
const GOSSIP_TICKS: u64 = 16;
/// A member counts at most this much time between two ticks against the leases.
const TICK_MAX: Duration = Duration::from_millis(500);

/// A message outside the log.
#[derive(Clone, Data)]
pub(crate) enum PeerMessage {
    /// Two votes that convict a member.
    Evidence([SignedVote; 2]),
    /// Votes of the sender's side of a fork.
    Votes(BoundedList<SignedVote, VOTES_MAX>),
    Transfer(TransferMessage),
}

impl PeerMessage {
    pub(crate) fn bytes(&self) -> Bytes {
        [&[BYZANTINE], &encoded(self)[..]].concat().into()
    }

    /// Decodes a payload of the application in a group of `n` processes.
    pub(crate) fn read(payload: &[u8], n: u16) -> Option<Self> {
        decode(payload.strip_prefix(&[BYZANTINE])?, n, None).ok()
    }
}

/// The state that only a group with traitors needs.
#[derive(Debug)]
pub(super) struct ByzantineState {
    pub(super) keys: Arc<SigningKeys>,
    pub(super) transfer: StateTransfer,
    /// The encoded offer of the snapshot that is due or the latest.
    pub(super) offer: LogCommand,
    /// True if a snapshot became due before the store had reached the one before it.
    pub(super) is_behind: bool,
    /// The offers that the protocol may see, because their snapshot has arrived.
    pub(super) released: VecDeque<(Process, LogCommand)>,
    evidence: EvidenceCollector,
    /// The number of convictions that are published.
    published: usize,
    /// The view of the last applied block.
    applied_view: u64,
    is_forked: bool,
    ticks: u64,
    /// The time of the last tick, and the sum of this member's pauses before it.
    last_tick: Duration,
    paused: Duration,
}

impl ByzantineState {
    /// Returns true if more than f members have lied, so that no answer can be trusted.
    pub(super) fn is_broken(&self) -> bool {
        self.is_forked || self.evidence.convicted().len() > self.keys.public.voters().f.into()
    }
}

impl<L: LogProtocol> KvStateMachine<L> {
    /// Gives the store the keys of a protocol that tolerates traitors, and the evidence that
    /// earlier runs have found.
    #[must_use]
    pub fn with_keys(mut self, keys: Arc<SigningKeys>, known: &[Evidence]) -> Self {
        let group = keys.public.voters();
        let learners = (group.n..self.n).map(Process).collect();
        let voters = group.processes().collect();
        self.membership.set(&Membership { voters, learners, ..Membership::default() });
        self.comparison.tolerate_traitors(self.membership.voters, group.f);
        self.leases.time_all(&self.shared.store());
        let mut evidence = EvidenceCollector::default();
        known.iter().for_each(|one| evidence.convict(*one));
        self.byzantine = Some(ByzantineState {
            transfer: StateTransfer::new(keys.clone()),
            keys,
            offer: LogCommand::default(),
            is_behind: false,
            released: VecDeque::new(),
            evidence,
            published: 0,
            applied_view: 0,
            is_forked: false,
            ticks: 0,
            last_tick: Duration::ZERO,
            paused: Duration::ZERO,
        });
        self
    }

    /// Returns true if this process is a member that leaves clients' writes to the gateways.
    pub(super) fn needs_gateway(&self) -> bool {
        self.byzantine.as_ref().is_some_and(|it| it.keys.public.is_member(self.me))
    }

    /// Returns the command that the bytes which `origin` has signed stand for. Any bytes are safe.
    /// `None` changes no key; an error is the answer to a gateway that has asked for too much.
    pub(super) fn admit(
        &mut self,
        origin: Process,
        slot: u64,
        entry: &LogCommand,
    ) -> Option<Result<Command, Error>> {
        let (public, store) = (&self.byzantine.as_ref()?.keys.public, self.shared.store());
        let (.., bytes) = entry.parts()?;
        match (LeaseCommand::read(bytes), public.gateway(origin)) {
            (Some(LeaseCommand::Renew(id)), Some(_)) => {
                self.leases.restart(id, store.granted_ttl(id)?);
                self.expiry_votes.renew(id, slot);
                None
            }
            (Some(LeaseCommand::Expire { slot, ids }), None) => {
                let (votes, f) = (&mut self.expiry_votes, u32::from(public.voters().f));
                let has_ended = |id: &i64| match store.granted_ttl(*id) {
                    Some(_) => votes.count(*id, origin, slot) > f,
                    None => {
                        self.leases.forget(*id);
                        votes.remove(*id);
                        false
                    }
                };
                let ids = ids.iter().copied().filter(has_ended).collect();
                Some(Ok(Command::Expire { ids, term: store.lessor_term() }))
            }
            (None, Some(gateway)) => {
                let command = Command::decode_within(&entry.0, entry.0.len() - bytes.len()).ok()?;
                let is_permitted = gateway_may(gateway, &command);
                Some(is_permitted.then_some(command).ok_or(AuthError::PermissionDenied.into()))
            }
            _ => None,
        }
    }

    /// Updates the votes on leases after a command that has succeeded.
    pub(super) fn track_expiry_votes(&mut self, slot: u64, command: &Command) {
        match command.inner() {
            Command::Grant { id, .. } => self.expiry_votes.renew(*id, slot),
            Command::Revoke(id) => self.expiry_votes.remove(*id),
            Command::Expire { ids, .. } => ids.iter().for_each(|id| self.expiry_votes.remove(*id)),
            _ => {}
        }
    }

    /// Looks for evidence in a message of the protocol. Returns false if it offers a snapshot: the
    /// protocol sees that only when the snapshot is here.
    pub(super) fn screen(&mut self, from: Process, message: &L::Message) -> bool {
        let Some(state) = &mut self.byzantine else { return true };
        for vote in L::signed_votes(from, message) {
            state.evidence.observe(vote, &state.keys.public);
        }
        let Some((view, _)) = L::carried_snapshot(message) else { return true };
        if view > state.applied_view && !state.is_forked {
            state.transfer.on_offer(from);
        }
        false
    }

    pub(super) fn on_peer_message(&mut self, from: Process, payload: &[u8]) {
        let Some(state) = &mut self.byzantine else { return };
        let (public, evidence) = (&state.keys.public, &mut state.evidence);
        match PeerMessage::read(payload, self.n) {
            Some(PeerMessage::Evidence([vote, _]))
                if evidence.convicted().contains_key(&vote.voter) => {}
            Some(PeerMessage::Evidence(votes)) => {
                Evidence::new(votes, public).into_iter().for_each(|it| evidence.convict(it));
            }
            Some(PeerMessage::Votes(all)) => {
                all.iter().for_each(|it| evidence.observe(*it, public))
            }
            Some(PeerMessage::Transfer(message)) => {
                let download = state.transfer.on_message(from, message, &self.shared.store());
                download.map(|download| self.stage(*download));
            }
            None => {}
        }
    }

    /// Keeps a complete snapshot for the protocol, and lets that see the offers of its sources.
    fn stage(&mut self, Download { manifest, sources, snapshot, .. }: Download) -> Option<()> {
        let loaded = snapshot.finish()?;
        tracing::info!(
            "{sources:?} vouch for the snapshot of view {}, and it is here",
            loaded.index
        );
        self.staged_snapshots = [(loaded.applied, loaded)].into();
        let offers = sources.into_iter().map(|from| (from, manifest.offer.clone()));
        self.byzantine.as_mut()?.released.extend(offers);
        Some(())
    }

    /// Publishes new evidence and whether a quorum is up, and queues the messages of transfers.
    pub(super) fn after_byzantine_commit(&mut self, protocol: &L) {
        let Some(state) = &mut self.byzantine else { return };
        (state.applied_view, state.is_forked) = (protocol.commit(), protocol.is_forked());
        state.evidence.advance(state.applied_view);
        let transfers = state.transfer.outbox.drain(..);
        self.outbox.extend(transfers.map(|(to, it)| (to, PeerMessage::Transfer(it).bytes())));
        // An offer has been handled in the turn in which it was released.
        self.staged_snapshots.clear();
        // To etcd's clients each process is a cluster of one, which leads while a quorum is up.
        let (voters, up) = (state.keys.public.voters(), self.membership.alive());
        let has_quorum =
            2 * (up & self.membership.voters).count_ones() > (voters.n + voters.f).into();
        // Nobody could renew a lease without a quorum. etcd too extends them after an election.
        if has_quorum && self.leader.is_none() && state.keys.public.is_member(self.me) {
            self.leases.time_all(&self.shared.store());
        }
        (self.term, self.leader) = (1, has_quorum.then_some(self.me));
        self.leadership.observe_quorum(has_quorum);
        let convicted = state.evidence.convicted();
        if std::mem::replace(&mut state.published, convicted.len()) != convicted.len() {
            self.shared.set_evidence(convicted.values().copied().collect());
            self.shared.lock().convicted = convicted.keys().map(|member| bit(*member)).sum();
            self.publish_check_results();
            self.gossip();
        }
    }

    /// Sends the evidence to all. After a fork, sends the votes of this side: those who have the
    /// votes of the other side find f+1 members that signed both.
    fn gossip(&mut self) {
        let Some(ByzantineState { evidence, is_forked, keys, .. }) = &self.byzantine else {
            return;
        };
        let convicted = evidence.convicted();
        let is_unexplained = *is_forked && convicted.len() <= keys.public.voters().f.into();
        let votes: Vec<_> = evidence.votes().filter(|_| is_unexplained).collect();
        let votes =
            votes.chunks(VOTES_MAX).map(|it| PeerMessage::Votes(it.iter().copied().collect()));
        for message in convicted.values().map(|it| PeerMessage::Evidence(it.votes())).chain(votes) {
            let bytes = message.bytes();
            self.outbox.extend(self.membership.others().map(|to| (to, bytes.clone())));
        }
    }

    /// Does the periodic work. A member votes to end leases, and the first gateway sets the quota.
    pub(super) fn byzantine_tick(&mut self, now: Duration) -> Option<LogRequest<LogCommand>> {
        let state = self.byzantine.as_mut()?;
        state.transfer.tick();
        state.ticks += 1;
        // While this member was paused, renewals may have waited for its votes.
        if state.keys.public.is_member(self.me) {
            state.paused += now.saturating_sub(state.last_tick + TICK_MAX);
        }
        state.last_tick = now;
        let now = now.saturating_sub(state.paused);
        let (keys, is_due) = (state.keys.clone(), state.ticks.is_multiple_of(GOSSIP_TICKS));
        if is_due {
            self.gossip();
        }
        // Without a quorum, commands would pile up.
        let is_waiting =
            self.writes.iter().any(|it| matches!(it.waiting, ProposalWaiter::Outcome(_)));
        let votes = self.needs_gateway() && self.leader.is_some() && !is_waiting;
        let ids = self.leases.expired(now, votes);
        if !ids.is_empty() {
            let vote = LeaseCommand::Expire { slot: self.applied, ids: ids.into_iter().collect() };
            return self.write_unawaited(&vote.bytes());
        }
        let quota = Command::Quota(self.quota);
        let gateway =
            keys.public.gateway(self.me).filter(|_| self.me.0 == keys.public.voters().n)?;
        let is_new = self.shared.store().quota().bytes != self.quota.bytes;
        (is_new && !is_waiting && gateway_may(gateway, &quota))
            .then(|| self.write_unawaited(&quota.encode()))?
    }
}
