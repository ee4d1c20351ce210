//! What the state machine does if members may lie (decision 0050). No single member's
//! word is enough for anything here, and nobody leads.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use quorate_kernel::engine::decode;
use quorate_kernel::{Data, Process, encoded};
use quorate_mvcc::{AuthError, Command, Error, Expirable};
use quorate_problems::Membership;
use quorate_protocols::log::simplex::{BoundedList, Durable, Message, Simplex, Vote, VoteKind};
use quorate_runtime::SnapshotStream;

use super::expiry_votes::LeaseCommand;
use super::fault_model::FaultModel;
use super::leases::LeaseQuery;
use super::member::Member;
use super::member::pending_requests::{BarrierWaiter, ProposalWaiter};
use super::membership::bit;
use super::permissions::gateway_may;
use super::state_transfer::{Download, StateTransfer, TransferMessage};
use super::{BYZANTINE, KvSetup};
use crate::evidence::{Evidence, EvidenceCollector, SignedVote};
use crate::log_command::LogCommand;
use crate::signing_keys::SigningKeys;

/// The largest number of votes in one message, each of which may cost the check of a signature.
const VOTES_MAX: usize = 16;
/// Evidence is sent to all again after this many ticks, and after a fork all known votes.
const GOSSIP_TICKS: u64 = 16;
/// A member counts at most this much time between two ticks against the leases.
const TICK_MAX: Duration = Duration::from_millis(500);
/// A batch is still taken for this time after the deadline of one of its commands. Its origin needs
/// that long to send it again without the command, and its other clients would wait meanwhile.
const DEADLINE_GRACE: Duration = Duration::from_millis(250);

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
pub struct ByzantineFaults {
    keys: Arc<SigningKeys>,
    transfer: StateTransfer,
    /// The encoded offer of the snapshot that is due or the latest. All correct members have the
    /// same.
    offer: LogCommand,
    /// True if a snapshot became due before the store had reached the one before it.
    is_behind: bool,
    /// The offers that the protocol may see, because their snapshot has arrived.
    released: VecDeque<(Process, Message<LogCommand>)>,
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
    /// `DEADLINE_GRACE` in ticks.
    grace_ticks: u64,
}

/// Returns the votes in a message from `from`, without checking their signatures.
pub(crate) fn signed_votes(from: Process, message: &Message<LogCommand>) -> Vec<SignedVote> {
    let (vote, signatures) = match message {
        Message::Proposal(block, hash, Some(signature)) => {
            let vote = Vote { view: block.view, kind: VoteKind::Notarize, hash: *hash };
            (vote, &[(from, *signature)][..])
        }
        Message::Vote(vote, Some(signature)) => (*vote, &[(from, *signature)][..]),
        Message::Certificate(certificate) => (certificate.vote, &certificate.signatures[..]),
        _ => return Vec::new(),
    };
    // A list that repeats a voter would cost many checks, and no process accepts it.
    if !signatures.is_sorted_by(|one, next| one.0 < next.0) {
        return Vec::new();
    }
    signatures.iter().map(|&(voter, signature)| SignedVote { voter, vote, signature }).collect()
}

/// Submits a command that changes no key, and completes the barrier once it is applied.
fn write_barrier(member: &mut Member, command: &[u8], waiter: BarrierWaiter) {
    match member.refusal() {
        Some(why) => waiter.refuse(why),
        None => member.write(command, ProposalWaiter::Barrier(waiter)),
    }
}

impl ByzantineFaults {
    fn is_voter(&self) -> bool {
        self.keys.public.is_member(self.keys.me)
    }

    /// Keeps a complete snapshot for the protocol, and lets that see the offers of its sources.
    fn stage(&mut self, member: &mut Member, download: Download) -> Option<()> {
        let Download { manifest, sources, snapshot, .. } = download;
        let loaded = snapshot.finish().ok()?;
        tracing::info!(
            "{sources:?} vouch for the snapshot of view {}, and it is here",
            loaded.index
        );
        member.staged = [(loaded.applied, loaded)].into();
        let offer: Message<_> = decode(&manifest.offer.0, member.n, None).ok()?;
        self.released.extend(sources.into_iter().map(|from| (from, offer.clone())));
        Some(())
    }

    /// Sends the evidence to all. After a fork, sends the votes of this side: those who have the
    /// votes of the other side find f+1 members that signed both.
    fn gossip(&self, member: &mut Member) {
        let convicted = self.evidence.convicted();
        let is_unexplained =
            self.is_forked && convicted.len() <= self.keys.public.voters().f.into();
        let votes: Vec<_> = self.evidence.votes().filter(|_| is_unexplained).collect();
        let votes =
            votes.chunks(VOTES_MAX).map(|it| PeerMessage::Votes(it.iter().copied().collect()));
        for message in convicted.values().map(|it| PeerMessage::Evidence(it.votes())).chain(votes) {
            let bytes = message.bytes();
            member.outbox.extend(member.membership.others().map(|to| (to, bytes.clone())));
        }
    }
}

impl FaultModel<Simplex<LogCommand>> for ByzantineFaults {
    const TRUSTS_SNAPSHOTS: bool = false;

    fn new(setup: KvSetup, member: &mut Member) -> Self {
        let keys = setup.keys.expect("Simplex cannot be configured without keys");
        let group = keys.public.voters();
        let (voters, learners) =
            (group.processes().collect(), (group.n..member.n).map(Process).collect());
        member.membership.set(&Membership { voters, learners, ..Membership::default() });
        member.comparison.tolerate_traitors(member.membership.voters, group.f);
        member.restart_timers();
        let mut evidence = EvidenceCollector::default();
        setup.evidence.into_iter().for_each(|one| evidence.convict(one));
        Self {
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
            grace_ticks: DEADLINE_GRACE.div_duration_f64(setup.tick) as u64,
        }
    }

    fn term(_: &Simplex<LogCommand>) -> u64 {
        1
    }

    fn takes_writes(&self) -> bool {
        !self.is_voter()
    }

    /// If a member's vote were lost in a crash, a traitor could have its block skipped.
    fn awaits_sync(&self) -> bool {
        self.is_voter()
    }

    fn barrier(&mut self, member: &mut Member, waiter: BarrierWaiter) {
        write_barrier(member, &[], waiter);
    }

    /// A renewal is a command, and each member times the lease from when it applies that.
    fn query_lease(&mut self, member: &mut Member, query: LeaseQuery) {
        if member.leads() {
            let renewal = query.renew.then(|| LeaseCommand::Renew(query.id.parts()).bytes());
            write_barrier(member, &renewal.unwrap_or_default(), BarrierWaiter::Lease(query));
        }
    }

    /// Any bytes that `origin` has signed are safe.
    fn admit(
        &self,
        member: &mut Member,
        origin: Process,
        entry: &LogCommand,
    ) -> Option<Result<Command, Error>> {
        let (.., bytes) = entry.parts().filter(|(named, ..)| *named == origin)?;
        match (LeaseCommand::read(bytes), self.keys.public.gateway(origin)) {
            (Some(LeaseCommand::Renew(id)), Some(_)) => {
                let id = Expirable::from_parts(id);
                member.leases.start(id, member.shared.store().granted_ttl(id)?, member.applied + 1);
                None
            }
            (Some(LeaseCommand::Expire { slot, ids }), None) => {
                Some(Ok(member.count_vote(origin, slot, &ids, self.keys.public.voters().f)))
            }
            (None, Some(gateway)) => {
                let command = Command::decode_within(&entry.0, entry.0.len() - bytes.len()).ok()?;
                let is_permitted = gateway_may(gateway, &command);
                Some(is_permitted.then_some(command).ok_or(AuthError::PermissionDenied.into()))
            }
            _ => None,
        }
    }

    /// A member votes to end leases, and the first gateway sets the quota.
    fn tick(&mut self, member: &mut Member, now: Duration) {
        self.transfer.tick();
        self.ticks += 1;
        if self.ticks.is_multiple_of(GOSSIP_TICKS) {
            self.gossip(member);
        }
        let Some(gateway) = self.keys.public.gateway(member.me) else {
            // While this member was paused, renewals may have waited for its votes.
            self.paused +=
                now.saturating_sub(std::mem::replace(&mut self.last_tick, now) + TICK_MAX);
            if member.leads() {
                member.vote_on_leases(now - self.paused);
            }
            return;
        };
        member.leases.timers.as_mut().map(|timers| timers.tick(now));
        if let Some(quota) = member.quota_update().filter(|quota| gateway_may(gateway, quota))
            && member.me.0 == self.keys.public.voters().n
            && !member.requests.has_unawaited()
        {
            member.write(&quota.encode(), ProposalWaiter::Nobody);
        }
    }

    fn on_durable(&mut self, member: &mut Member, simplex: &Simplex<LogCommand>) {
        (self.applied_view, self.is_forked) = (simplex.applied_view(), simplex.is_forked());
        self.evidence.advance(self.applied_view);
        let transfers = self.transfer.outbox.drain(..);
        member.outbox.extend(transfers.map(|(to, it)| (to, PeerMessage::Transfer(it).bytes())));
        // An offer has been handled in the turn in which it was released.
        member.staged.clear();
        // To etcd's clients each process is a cluster of one, which leads while a quorum is up.
        let (voters, up) = (self.keys.public.voters(), member.membership.alive());
        let has_quorum =
            2 * (up & member.membership.voters).count_ones() > (voters.n + voters.f).into();
        // Nobody could renew a lease without a quorum. etcd too extends them after an election.
        if has_quorum && !member.leads() && self.is_voter() {
            member.restart_timers();
        }
        member.leadership.observe_quorum(has_quorum);
        let convicted = self.evidence.convicted();
        member.is_broken = self.is_forked || convicted.len() > voters.f.into();
        if std::mem::replace(&mut self.published, convicted.len()) != convicted.len() {
            member.shared.set_evidence(convicted.values().copied().collect());
            member.shared.lock().convicted = convicted.keys().map(|traitor| bit(*traitor)).sum();
            member.publish_check_results();
            self.gossip(member);
        }
    }

    fn on_message(&mut self, member: &mut Member, from: Process, payload: &[u8]) {
        let (public, evidence) = (&self.keys.public, &mut self.evidence);
        match PeerMessage::read(payload, member.n) {
            Some(PeerMessage::Evidence([vote, _]))
                if evidence.convicted().contains_key(&vote.voter) => {}
            Some(PeerMessage::Evidence(votes)) => {
                Evidence::new(votes, public).into_iter().for_each(|it| evidence.convict(it));
            }
            Some(PeerMessage::Votes(all)) => {
                all.iter().for_each(|it| evidence.observe(*it, public))
            }
            Some(PeerMessage::Transfer(message)) => {
                let download = self.transfer.on_message(from, message, &member.shared.store());
                download.map(|download| self.stage(member, *download));
            }
            None => {}
        }
    }

    /// Looks for evidence. The protocol sees the offer of a snapshot only when that is here.
    fn admits(
        &mut self,
        from: Process,
        message: &mut Message<LogCommand>,
        sender_time: u64,
    ) -> bool {
        // Only its origin can take an expired command out of a batch, since that is signed.
        if let Message::Batch(batch) = message {
            let time = sender_time.saturating_sub(self.grace_ticks);
            return batch.origin != from || !batch.commands.iter().any(|one| one.has_expired(time));
        }
        for vote in signed_votes(from, message) {
            self.evidence.observe(vote, &self.keys.public);
        }
        let Message::Snapshot(offer) = message else { return true };
        if offer.block.view > self.applied_view && !self.is_forked {
            self.transfer.on_offer(from);
        }
        false
    }

    fn poll_released(&mut self) -> Option<(Process, Message<LogCommand>)> {
        self.released.pop_front()
    }

    fn work(&mut self) {
        self.transfer.work();
    }

    fn has_work(&self) -> bool {
        self.transfer.has_work()
    }

    fn is_congested(&self) -> bool {
        self.is_behind
    }

    fn on_snapshot_due(&mut self, stable: &Durable<LogCommand>, has_missed: bool) {
        let offer = Message::<LogCommand>::Snapshot(stable.snapshot.clone());
        (self.offer, self.is_behind) = (LogCommand(encoded(&offer).into()), has_missed);
    }

    fn on_snapshot(&mut self, snapshot: &dyn SnapshotStream) {
        self.is_behind = false;
        self.transfer.latest = Some((self.offer.clone(), snapshot.rewound()));
    }
}
