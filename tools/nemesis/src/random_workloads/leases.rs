//! The lease workload of a randomised test round: many leases with one key each, and one lease with
//! very many keys.

use std::sync::Arc;
use std::time::{Duration, Instant};

use quorate_etcd_api::proto::etcdserverpb::lease_client::LeaseClient;
use quorate_etcd_api::proto::etcdserverpb::{
    LeaseGrantRequest, LeaseKeepAliveRequest, LeaseRevokeRequest, TxnRequest,
};
use tokio::time::{sleep, timeout};
use tokio_stream::StreamExt;

use super::bulk_keys::put;
use super::join;
use super::shared_round_state::{CheckResult, SharedWorkloadState, kv, refused};
use super::workload_spec::TXN_OPS_MAX;
use crate::nemesis::POLL_INTERVAL;

/// The time-to-live in seconds of leases that are meant to expire during a test round; `LONG_TTL`
/// outlasts the round.
const SHORT_TTL: i64 = 5;
const LONG_TTL: i64 = 3_600;
/// The id of the lease to which very many keys are attached. The leases with one key each have the
/// following ids.
const LARGE_LEASE_ID: i64 = 1;
/// The number of concurrent clients that request the leases with one key each.
const CLIENTS: u64 = 16;
/// The time limit for attaching keys to the one lease that gets very many keys.
const ATTACH_TIME: Duration = Duration::from_secs(20);

impl SharedWorkloadState {
    async fn grant(&self, id: i64, ttl: i64) -> CheckResult {
        let request = LeaseGrantRequest { id, ttl };
        let grant = |to| async move { LeaseClient::new(to).lease_grant(request).await };
        self.count("leases", 1);
        match self.retry("a grant", grant).await? {
            // After a fault an earlier attempt may have granted it.
            Err(status) if !self.spec.faults => Err(refused(status)),
            _ => Ok(()),
        }
    }

    /// Attaches keys to a lease. Returns false if a short lease has expired during faults.
    async fn attach(&self, id: i64, ttl: i64, keys: Vec<String>) -> CheckResult<bool> {
        let success = keys.into_iter().map(|key| put(key.into(), Vec::new(), id)).collect();
        let txn = TxnRequest { success, ..Default::default() };
        match self.retry("a put with a lease", |to| async { kv(to).txn(txn.clone()).await }).await?
        {
            Ok(_) => Ok(true),
            Err(_) if ttl == SHORT_TTL && self.spec.faults => Ok(false),
            Err(status) => Err(refused(status)),
        }
    }

    /// Obtains the workload's single-key leases and attaches a key to each. Every other lease has a
    /// short time-to-live, so that it expires.
    pub(super) async fn small_leases(self: Arc<Self>) -> CheckResult {
        let client = |round: Arc<Self>, first: u64| async move {
            for number in (first..round.spec.leases).step_by(CLIENTS as usize) {
                let (name, ttl) =
                    if number % 2 == 0 { ("long", LONG_TTL) } else { ("short", SHORT_TTL) };
                let id = LARGE_LEASE_ID + 1 + number as i64;
                round.grant(id, ttl).await?;
                round.attach(id, ttl, vec![format!("{name}/{number}")]).await?;
            }
            Ok(())
        };
        join((0..CLIENTS).map(|first| client(self.clone(), first)).collect()).await
    }

    /// Keeps renewing the lease with very many keys, and never returns. Failures are ignored, since
    /// they show when the lease is used.
    async fn renew(&self) -> CheckResult<Option<u64>> {
        loop {
            let request = tokio_stream::once(LeaseKeepAliveRequest { id: LARGE_LEASE_ID });
            let mut client = LeaseClient::new(self.channel());
            let renewal = async {
                let answers = client.lease_keep_alive(request.chain(tokio_stream::pending()));
                answers.await?.into_inner().message().await
            };
            let _ = timeout(Duration::from_secs(1), renewal).await;
            sleep(10 * POLL_INTERVAL).await;
        }
    }

    /// Attaches keys to the workload's many-key lease, up to a count and a time limit. Returns
    /// their number, or `None` if the lease expires first.
    async fn attach_all(&self, ttl: i64) -> CheckResult<Option<u64>> {
        let (mut keys, until) = (0, Instant::now() + ATTACH_TIME);
        while keys < self.spec.leased_keys && Instant::now() < until {
            let next = self.spec.leased_keys.min(keys + TXN_OPS_MAX);
            let names = (keys..next).map(|number| format!("large/{number}"));
            if !self.attach(LARGE_LEASE_ID, ttl, names.collect()).await? {
                return Ok(None);
            }
            keys = next;
        }
        Ok(Some(keys))
    }

    /// Lets a lease with very many keys expire, or revokes it. Readers must see all of its keys or
    /// none.
    pub(super) async fn large_lease(self: Arc<Self>) -> CheckResult {
        let ttl = if self.spec.expires { SHORT_TTL } else { LONG_TTL };
        self.grant(LARGE_LEASE_ID, ttl).await?;
        let keys = tokio::select! {
            keys = self.attach_all(ttl) => keys?,
            never = self.renew() => never?,
        };
        let Some(keys) = keys else { return Ok(()) };
        let revoke = async {
            if !self.spec.expires {
                let request = LeaseRevokeRequest { id: LARGE_LEASE_ID };
                let revoke = |to| async move { LeaseClient::new(to).lease_revoke(request).await };
                // After a fault an earlier attempt may have revoked it.
                let _ = self.retry("a revocation", revoke).await?;
            }
            Ok(())
        };
        let observe = async {
            // Faults can postpone an expiry forever, since each new leader renews all leases.
            while self.is_running() || !self.spec.faults {
                match self.keys_in("large").await?.0 {
                    0 => break,
                    left if left == keys => sleep(POLL_INTERVAL).await,
                    left => return Err(format!("{left} of the {keys} keys of a lease are there")),
                }
            }
            Ok(())
        };
        self.count("keys of large leases", keys);
        tokio::try_join!(revoke, observe).map(drop)
    }

    /// Waits until the keys of all ended leases are gone, and checks that the others remain.
    pub(super) async fn check_leases(&self) -> CheckResult {
        while self.keys_in("short").await?.0 + self.keys_in("large").await?.0 > 0 {
            sleep(POLL_INTERVAL).await;
        }
        let (found, expected) = (self.keys_in("long").await?.0, self.spec.leases.div_ceil(2));
        if found == expected {
            Ok(())
        } else {
            Err(format!("{found} of {expected} leased keys are there"))
        }
    }
}
