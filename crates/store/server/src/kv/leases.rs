//! Lease timing: the leader tracks expiry, and answers renewals and time-to-live queries.
//!
//! Followers forward queries to the leader, which answers after confirming that it still led when
//! the query arrived. The answer stays safe across a leader change, because a new leader restarts
//! every lease with its full time-to-live.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use quorate_etcd_api::LeaseTtl;
use quorate_kernel::Process;
use quorate_mvcc::{AuthChange, Command, CommandResult, Error, Lessor, SESSION_TTL, Store};
use tokio::sync::oneshot::Sender;

use super::{LEASE, LEASE_TIME};

/// The maximum number of leases that one command expires.
pub(super) const EXPIRE_BATCH_MAX: usize = 1_000;
/// Delay after which a leader proposes its `SetLessorTerm` command again if it has not been
/// applied.
const ANNOUNCE_RETRY: Duration = Duration::from_secs(1);
/// The encoded size in bytes of a lease query to the leader: its number, the lease id and the renew
/// flag.
const QUERY_BYTES: usize = 17;
/// The encoded size in bytes of an answer to a lease query: its number, the granted seconds and the
/// remaining milliseconds.
const ANSWER_BYTES: usize = 24;
/// The granted time-to-live reported for an expired or unknown lease.
const ENDED: i64 = -1;

/// A client's request to renew a lease or read its remaining time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct LeaseQuery {
    from: Process,
    number: u64,
    pub(crate) lease: i64,
    pub(crate) renew: bool,
}

impl LeaseQuery {
    fn bytes(&self) -> [u8; QUERY_BYTES] {
        let mut bytes = [0; QUERY_BYTES];
        bytes[..8].copy_from_slice(&self.number.to_le_bytes());
        bytes[8..16].copy_from_slice(&self.lease.to_le_bytes());
        bytes[16] = self.renew.into();
        bytes
    }

    fn read(from: Process, bytes: &[u8; QUERY_BYTES]) -> Self {
        let (payload, rest) = bytes.as_chunks::<8>();
        let [number, lease] = [payload[0], payload[1]].map(u64::from_le_bytes);
        Self { from, number, lease: lease as i64, renew: rest == [1] }
    }
}

/// A member's pending lease queries and, on the leader, the expiry timers.
#[derive(Debug, Default)]
pub(crate) struct LeaseTracker {
    now: Duration,
    /// The term in which this member times the leases, and their timers.
    active_lessor: Option<(u64, Lessor)>,
    /// The term and time of this member's latest proposal to take over lease expiry
    /// (`SetLessorTerm`).
    announced: (u64, Duration),
    /// The number of the latest lease query from a local client. `waiting` holds the clients by
    /// query number.
    last_query: u64,
    waiting: BTreeMap<u64, Sender<Option<LeaseTtl>>>,
    /// The encoded lease queries that have not been sent to the leader yet; `answers` holds the
    /// leader's unsent replies.
    queries: Vec<u8>,
    answers: BTreeMap<Process, Vec<u8>>,
}

impl LeaseTracker {
    /// Creates a lease tracker that numbers queries after `first`. That is random in each
    /// incarnation, so a late answer to an earlier one matches no query.
    pub(crate) fn numbered_from(first: u64) -> Self {
        Self { last_query: first, ..Self::default() }
    }

    /// Registers a local client's request to renew a lease or read its remaining time, and returns
    /// it as a numbered query.
    pub(crate) fn register_query(
        &mut self,
        me: Process,
        (lease, renew): (i64, bool),
        to: Sender<Option<LeaseTtl>>,
    ) -> LeaseQuery {
        self.last_query = self.last_query.wrapping_add(1);
        self.waiting.insert(self.last_query, to);
        LeaseQuery { from: me, number: self.last_query, lease, renew }
    }

    /// Queues a lease query (a renewal or a read of the remaining time) to be sent to the leader.
    pub(crate) fn forward(&mut self, query: &LeaseQuery) {
        self.queries.extend(query.bytes());
    }

    /// Decodes the lease queries that follower `from` has forwarded to this leader.
    pub(crate) fn queries<'w>(
        &self,
        from: Process,
        payload: &'w [u8],
    ) -> impl Iterator<Item = LeaseQuery> + use<'w> {
        let (queries, _) = payload.as_chunks::<QUERY_BYTES>();
        queries.iter().map(move |bytes| LeaseQuery::read(from, bytes))
    }

    /// Answers a lease query, renewing the lease if requested, provided that this member tracks
    /// lease expiry. `granted` is the lease's time-to-live, if it exists.
    pub(crate) fn answer(&mut self, me: Process, query: &LeaseQuery, granted: Option<i64>) {
        let Some((_, lessor)) = &mut self.active_lessor else { return };
        let granted = granted
            .filter(|granted| !query.renew || lessor.renew(query.lease, *granted))
            .unwrap_or(ENDED);
        let left = u64::try_from(lessor.remaining(query.lease).as_millis()).unwrap_or(u64::MAX);
        let payload = [query.number, granted as u64, left].map(u64::to_le_bytes);
        if query.from == me {
            self.on_answers(payload.as_flattened());
        } else {
            self.answers.entry(query.from).or_default().extend(payload.as_flattened());
        }
    }

    /// Decodes the leader's answers to lease queries, and passes them to the waiting clients.
    pub(crate) fn on_answers(&mut self, payload: &[u8]) {
        let (answers, _) = payload.as_chunks::<ANSWER_BYTES>();
        for bytes in answers {
            let (payload, _) = bytes.as_chunks::<8>();
            let [number, granted, left] =
                [payload[0], payload[1], payload[2]].map(u64::from_le_bytes);
            let Some(to) = self.waiting.remove(&number) else { continue };
            let time = LeaseTtl { granted: granted as i64, remaining: Duration::from_millis(left) };
            // The client may have gone away.
            let _ = to.send((time.granted != ENDED).then_some(time));
        }
    }

    /// Takes the queued lease queries and answers, and returns them as messages with their
    /// recipients. The queries are dropped if `leader` is `None`.
    pub(crate) fn take_messages(&mut self, leader: Option<Process>) -> Vec<(Process, Bytes)> {
        let message = |kind: u8, message: &[u8]| Bytes::from([&[kind], message].concat());
        let mut all = Vec::new();
        if !self.queries.is_empty() {
            all.extend(leader.map(|leader| (leader, message(LEASE, &self.queries))));
            self.queries.clear();
        }
        let answers = std::mem::take(&mut self.answers);
        all.extend(answers.into_iter().map(|(to, answers)| (to, message(LEASE_TIME, &answers))));
        all
    }

    /// Updates the leases' expiry timers after a command was applied. `term` is the current
    /// leader's term.
    pub(crate) fn applied(
        &mut self,
        command: &Command,
        answer: &Result<CommandResult, Error>,
        store: &Store,
        term: u64,
    ) {
        if answer.is_err() {
            return;
        }
        if let Command::SetLessorTerm(lessor_term) = command
            && (*lessor_term, *lessor_term) == (term, self.announced.0)
        {
            self.active_lessor = Some((term, Lessor::new(store, self.now)));
        }
        let Some((_, lessor)) = &mut self.active_lessor else { return };
        match command.inner() {
            Command::Grant { id, ttl } => drop(lessor.renew(*id, *ttl)),
            Command::Revoke(id) => lessor.remove(*id),
            Command::Users(AuthChange::Login { .. }) => {
                if let Ok(CommandResult::Login(number)) = answer {
                    lessor.renew(-number, SESSION_TTL);
                }
            }
            Command::Expire { ids, .. } => {
                // An expiry proposed in an earlier term leaves its leases in place.
                let ended = ids.iter().filter(|id| store.granted_ttl(**id).is_none());
                ended.for_each(|id| lessor.remove(*id));
            }
            _ => {}
        }
    }

    /// Times all leases of `store` from now on, whoever leads.
    pub(crate) fn time_all(&mut self, store: &Store) {
        self.active_lessor = Some((0, Lessor::new(store, self.now)));
    }

    /// Gives a lease `ttl` seconds again, even if it has expired by this process's clock.
    pub(crate) fn restart(&mut self, id: i64, ttl: i64) {
        if let Some((_, lessor)) = &mut self.active_lessor {
            lessor.remove(id);
            lessor.renew(id, ttl);
        }
    }

    /// Stops timing a lease that no longer exists.
    pub(crate) fn forget(&mut self, id: i64) {
        if let Some((_, lessor)) = &mut self.active_lessor {
            lessor.remove(id);
        }
    }

    /// Advances the clock after [`LeaseTracker::time_all`]. Returns expired leases if `is_wanted`.
    pub(crate) fn expired(&mut self, now: Duration, is_wanted: bool) -> Vec<i64> {
        self.now = now;
        self.waiting.retain(|_, to| !to.is_closed());
        let limit = if is_wanted { EXPIRE_BATCH_MAX } else { 0 };
        self.active_lessor.as_mut().map(|(_, lessor)| lessor.tick(now, limit)).unwrap_or_default()
    }

    /// Stops timing the leases.
    pub(crate) fn stop(&mut self) {
        self.active_lessor = None;
    }

    /// Advances the clock of lease expiry; `leads` is the term if this member is the leader.
    /// Returns a command to propose, if any: `SetLessorTerm` to take over the timing, or `Expire`.
    pub(crate) fn tick(&mut self, now: Duration, leads: Option<u64>) -> Option<Command> {
        self.now = now;
        self.waiting.retain(|_, to| !to.is_closed());
        if self.active_lessor.as_ref().is_some_and(|(term, _)| Some(*term) != leads) {
            self.stop();
        }
        let term = leads?;
        let Some((_, lessor)) = &mut self.active_lessor else {
            if self.announced.0 == term && now < self.announced.1 + ANNOUNCE_RETRY {
                return None;
            }
            self.announced = (term, now);
            return Some(Command::SetLessorTerm(term));
        };
        let ids = lessor.tick(now, EXPIRE_BATCH_MAX);
        (!ids.is_empty()).then_some(Command::Expire { ids, term })
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot::channel;

    use super::*;

    /// A member queries lease 1, restarts and queries lease 2. The late answer to the first query
    /// must not reach the second client.
    #[test]
    fn an_answer_does_not_cross_a_restart() {
        let me = Process(1);
        let before =
            LeaseTracker::numbered_from(5 << 32).register_query(me, (1, true), channel().0);
        let (mut leases, (to, mut answer)) = (LeaseTracker::numbered_from(9 << 32), channel());
        let now = leases.register_query(me, (2, true), to);
        leases.on_answers([before.number, 60, 1_000].map(u64::to_le_bytes).as_flattened());
        assert!(answer.try_recv().is_err());
        leases.on_answers([now.number, 5, 1_000].map(u64::to_le_bytes).as_flattened());
        assert_eq!(answer.try_recv().map(|time| time.map(|time| time.granted)), Ok(Some(5)));
    }
}
