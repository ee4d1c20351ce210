//! Many small leases, and one with very many keys.

use std::sync::Arc;
use std::time::{Duration, Instant};

use quorate_etcd_api::proto::etcdserverpb::lease_client::LeaseClient;
use quorate_etcd_api::proto::etcdserverpb::{
    LeaseGrantRequest, LeaseKeepAliveRequest, LeaseRevokeRequest, TxnRequest,
};
use tokio::time::{sleep, timeout};
use tokio_stream::StreamExt;

use super::join;
use super::keys::put;
use super::round::{Checked, Round, kv, refused};
use super::shape::OPERATIONS;
use crate::stage::LOOK;

/// The lifetimes of leases that expire in a round and of those that do not, in seconds.
const SHORT: i64 = 5;
const LONG: i64 = 3_600;
/// The identifier of the large lease. The small ones follow it.
const LARGE: i64 = 1;
/// The number of clients that grant small leases.
const CLIENTS: u64 = 16;
/// How long keys are attached to the large lease at most.
const ATTACH_TIME: Duration = Duration::from_secs(20);

impl Round {
    async fn grant(&self, id: i64, ttl: i64) -> Checked {
        let request = LeaseGrantRequest { id, ttl };
        let grant = |to| async move { LeaseClient::new(to).lease_grant(request).await };
        self.count("leases", 1);
        match self.ask("a grant", grant).await? {
            // After a fault an earlier attempt may have granted it.
            Err(status) if !self.shape.faults => Err(refused(status)),
            _ => Ok(()),
        }
    }

    /// Attaches keys to a lease. Returns false if a short lease has expired during faults.
    async fn attach(&self, id: i64, ttl: i64, keys: Vec<String>) -> Checked<bool> {
        let success = keys.into_iter().map(|key| put(key.into(), Vec::new(), id)).collect();
        let txn = TxnRequest { success, ..Default::default() };
        match self.ask("a put with a lease", |to| async { kv(to).txn(txn.clone()).await }).await? {
            Ok(_) => Ok(true),
            Err(_) if ttl == SHORT && self.shape.faults => Ok(false),
            Err(status) => Err(refused(status)),
        }
    }

    /// Grants the small leases, each with a key. Every other one expires.
    pub(super) async fn small_leases(self: Arc<Self>) -> Checked {
        let client = |round: Arc<Self>, first: u64| async move {
            for number in (first..round.shape.leases).step_by(CLIENTS as usize) {
                let (name, ttl) = if number % 2 == 0 { ("long", LONG) } else { ("short", SHORT) };
                let id = LARGE + 1 + number as i64;
                round.grant(id, ttl).await?;
                round.attach(id, ttl, vec![format!("{name}/{number}")]).await?;
            }
            Ok(())
        };
        join((0..CLIENTS).map(|first| client(self.clone(), first)).collect()).await
    }

    /// Renews the large lease for ever. A renewal that fails shows when the lease is used.
    async fn renew(&self) -> Checked<Option<u64>> {
        loop {
            let request = tokio_stream::once(LeaseKeepAliveRequest { id: LARGE });
            let mut client = LeaseClient::new(self.channel());
            let renewal = async {
                let answers = client.lease_keep_alive(request.chain(tokio_stream::pending()));
                answers.await?.into_inner().message().await
            };
            let _ = timeout(Duration::from_secs(1), renewal).await;
            sleep(10 * LOOK).await;
        }
    }

    /// Attaches the keys of the large lease and returns their number, unless it expires first.
    async fn attach_all(&self, ttl: i64) -> Checked<Option<u64>> {
        let (mut keys, until) = (0, Instant::now() + ATTACH_TIME);
        while keys < self.shape.leased_keys && Instant::now() < until {
            let next = self.shape.leased_keys.min(keys + OPERATIONS);
            let names = (keys..next).map(|number| format!("large/{number}"));
            if !self.attach(LARGE, ttl, names.collect()).await? {
                return Ok(None);
            }
            keys = next;
        }
        Ok(Some(keys))
    }

    /// Ends a lease with very many keys. A reader must see all of them or none.
    pub(super) async fn large_lease(self: Arc<Self>) -> Checked {
        let ttl = if self.shape.expires { SHORT } else { LONG };
        self.grant(LARGE, ttl).await?;
        let keys = tokio::select! {
            keys = self.attach_all(ttl) => keys?,
            never = self.renew() => never?,
        };
        let Some(keys) = keys else { return Ok(()) };
        let revoke = async {
            if !self.shape.expires {
                let request = LeaseRevokeRequest { id: LARGE };
                let revoke = |to| async move { LeaseClient::new(to).lease_revoke(request).await };
                // After a fault an earlier attempt may have revoked it.
                let _ = self.ask("a revocation", revoke).await?;
            }
            Ok(())
        };
        let observe = async {
            // Faults can put off an expiry for ever, since each new leader renews all leases.
            while self.goes_on() || !self.shape.faults {
                match self.keys_in("large").await?.0 {
                    0 => break,
                    left if left == keys => sleep(LOOK).await,
                    left => return Err(format!("{left} of the {keys} keys of a lease are there")),
                }
            }
            Ok(())
        };
        self.count("keys of large leases", keys);
        tokio::try_join!(revoke, observe).map(drop)
    }

    /// Waits until the keys of all leases that end are gone. The others must be there.
    pub(super) async fn check_leases(&self) -> Checked {
        while self.keys_in("short").await?.0 + self.keys_in("large").await?.0 > 0 {
            sleep(LOOK).await;
        }
        let (found, due) = (self.keys_in("long").await?.0, self.shape.leases.div_ceil(2));
        if found == due { Ok(()) } else { Err(format!("{found} of {due} leased keys are there")) }
    }
}
