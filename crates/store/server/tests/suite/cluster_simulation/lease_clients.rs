//! Simulated lease holders, one per member, which renew their lease and sometimes abandon it.

use quorate_etcd_api::{LeaseTtl, ProposalOutcome, Unavailable};
use quorate_kernel::Process;
use quorate_mvcc::{Command, CommandResult, Expirable, Lessor};
use quorate_server::KvRequest;
use tokio::sync::oneshot::error::TryRecvError;
use tokio::sync::oneshot::{Receiver, channel};

use super::Simulated;
use super::event_loop::{ClusterSimulation, MS, SimEvent};
use super::sim_member::MemberInput;

/// The time-to-live of a lease, in seconds; `TTL_TICKS` is the same in simulator ticks.
const TTL: i64 = 1;
const TTL_TICKS: u64 = 1_000 * MS;
/// Interval between a member's clock ticks, at which its lease client also acts.
const POLL_TICKS: u64 = 50 * MS;
/// The time for which a lease client waits for a reply, in simulator ticks.
const TIMEOUT_TICKS: u64 = 400 * MS;

/// The reply that a lease client is waiting for.
enum AwaitedLeaseReply {
    Grant(Receiver<Result<ProposalOutcome, Unavailable>>),
    Renewal(Receiver<Option<LeaseTtl>>),
}

/// A client that acquires and renews a lease.
#[derive(Default)]
pub(crate) struct LeaseClient {
    /// The number of leases that this client has requested so far.
    requested: i64,
    /// The id of the lease that the client holds, and the time until which it is guaranteed to
    /// live.
    lease: Option<(i64, u64)>,
    /// The client's pending grant or renewal request, and the time at which it was sent.
    awaiting: Option<(AwaitedLeaseReply, u64)>,
    /// True if the client has stopped renewing its lease.
    abandons: bool,
}

impl<L: Simulated> ClusterSimulation<L> {
    /// The clocks of the leases run this much faster than the simulation. A member on Simplex
    /// expects a tick every 250 ms.
    pub(crate) const CLOCK_RATE: u64 = if L::IS_BYZANTINE { 5 } else { 1 };

    /// Gives `p` a clock tick, and lets its client request or renew a lease.
    pub(crate) fn lease_tick(&mut self, p: Process) -> Result<(), String> {
        self.schedule(POLL_TICKS, SimEvent::LeaseTick(p));
        let member = &mut self.members[p.index()];
        let takes_writes =
            member.keys.as_ref().is_none_or(|keys| !keys.public.is_member(member.me));
        if member.paused_until <= self.now {
            let lie = member.traitor.as_mut().and_then(|traitor| traitor.tick(&member.shared));
            for request in [KvRequest::Tick].into_iter().chain(lie.map(KvRequest::Submit)) {
                self.post(p, MemberInput::Request(request));
            }
        }
        self.poll_lease_reply(p)?;
        let abandons = self.random_below(12) == 0;
        let now = self.now;
        let tenant = &mut self.lease_clients[p.index()];
        tenant.awaiting.take_if(|(_, since)| *since + TIMEOUT_TICKS < now);
        tenant.abandons |= abandons || self.after_gst;
        if tenant.abandons && tenant.lease.is_some_and(|(_, until)| until < now) {
            (tenant.lease, tenant.abandons) = (None, false);
        }
        if tenant.awaiting.is_some() || tenant.abandons || self.after_gst || !takes_writes {
            return Ok(());
        }
        let (awaiting, request) = match tenant.lease {
            Some((lease, _)) => {
                let (to, awaiting) = channel();
                (
                    AwaitedLeaseReply::Renewal(awaiting),
                    KvRequest::Lease(Expirable::Lease(lease), true, to),
                )
            }
            None => {
                tenant.requested += 1;
                let id = (i64::from(p.0) + 1) * 1_000 + tenant.requested;
                let (to, awaiting) = channel();
                let grant = Command::Grant { id, ttl: TTL * Self::CLOCK_RATE as i64 };
                (
                    AwaitedLeaseReply::Grant(awaiting),
                    KvRequest::Propose(grant.encode(), u64::MAX, to),
                )
            }
        };
        tenant.awaiting = Some((awaiting, now));
        self.post(p, MemberInput::Request(request));
        Ok(())
    }

    /// Handles the reply to the lease client of `p`, if it has arrived.
    fn poll_lease_reply(&mut self, p: Process) -> Result<(), String> {
        let number = (i64::from(p.0) + 1) * 1_000;
        let tenant = &mut self.lease_clients[p.index()];
        let Some((mut awaiting, since)) = tenant.awaiting.take() else { return Ok(()) };
        match &mut awaiting {
            AwaitedLeaseReply::Grant(from) => match from.try_recv() {
                Ok(Ok(ProposalOutcome { result: Ok(CommandResult::Lease(_)), .. })) => {
                    tenant.lease = Some((number + tenant.requested, since + TTL_TICKS));
                }
                Ok(Ok(outcome)) => return Err(format!("a new lease is refused: {outcome:?}")),
                Err(TryRecvError::Empty) => tenant.awaiting = Some((awaiting, since)),
                // The lease may still be granted; it is then never renewed.
                Ok(Err(_)) | Err(TryRecvError::Closed) => {}
            },
            AwaitedLeaseReply::Renewal(from) => match (from.try_recv(), &mut tenant.lease) {
                (Ok(Some(_)), Some((_, until))) => {
                    *until =
                        since + TTL_TICKS + Lessor::GRACE.as_micros() as u64 / Self::CLOCK_RATE;
                    self.tally.renewed += 1;
                }
                (Ok(None), Some((lease, until))) if *until > self.now => {
                    return Err(format!("{p} says that lease {lease} has ended, and it lives"));
                }
                (Ok(_), lease) => *lease = None,
                (Err(TryRecvError::Empty), _) => tenant.awaiting = Some((awaiting, since)),
                (Err(TryRecvError::Closed), _) => {}
            },
        }
        Ok(())
    }

    /// Checks that no lease expired before the time guaranteed to its client.
    pub(crate) fn check_expired_leases(&mut self) -> Result<(), String> {
        let ended = std::mem::take(&mut self.oracle.borrow_mut().ended);
        for lease in ended {
            self.tally.ended += 1;
            let early = self.lease_clients.iter().filter_map(|tenant| tenant.lease);
            let mut early = early.filter(|(id, until)| *id == lease && *until > self.now);
            if let Some((_, until)) = early.next() {
                let until = until / MS;
                return Err(format!("lease {lease} ends, and was to live until {until} ms"));
            }
        }
        Ok(())
    }

    /// Returns whether all leases are gone from the stores of the members still in the cluster.
    pub(crate) fn all_leases_expired(&self) -> bool {
        let lasting = self.remaining();
        let mut there = self.members.iter().filter(|member| lasting.contains(&member.me));
        there.all(|member| member.shared.store().leases().count() == 0)
    }
}
