//! The `Replica` trait: what the etcd API requires of the replicated store behind it.

use std::future::Future;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use std::{error, fmt};

use quorate_mvcc::{CommandResult, Error, Expirable, Store};
use tokio::sync::watch;

use crate::options::Options;

/// A cluster member that maintains a [`Store`] through a replicated log. Many tasks call it
/// concurrently.
pub trait Replica: Send + Sync + 'static {
    /// Runs `read` on a consistent view of the local store, without blocking writers.
    fn read<T>(&self, read: impl FnOnce(&Store) -> T) -> T;

    /// Returns the store as it was before a compaction of the last seconds, if that has the changes
    /// of `revision`.
    fn before_compaction(&self, _revision: i64) -> Option<Arc<Store>> {
        None
    }

    /// Replicates an encoded [`quorate_mvcc::Command`], and resolves once it is applied locally. If
    /// the future is dropped, the command may still be applied. It enters no leader's log after
    /// the client's `deadline`, or after the replica has reported a timeout.
    ///
    /// # Errors
    /// Fails if the command was not applied or its outcome is unknown;
    /// [`Unavailable::is_indeterminate`] tells which.
    fn propose(
        &self,
        command: Vec<u8>,
        deadline: Option<tokio::time::Instant>,
    ) -> impl Future<Output = Result<ProposalOutcome, Unavailable>> + Send;

    /// Resolves once the local store contains every write that was acknowledged before this call
    /// (Raft's ReadIndex; Ongaro 2014, 6.4).
    ///
    /// # Errors
    /// Fails if that cannot be confirmed.
    fn barrier(&self) -> impl Future<Output = Result<(), Unavailable>> + Send;

    /// Subscribes to the local store's revision, which is published soon after each command is
    /// applied.
    fn revisions(&self) -> watch::Receiver<i64>;

    /// Returns the granted and remaining TTL of a lease, or `None` if it does not exist. With
    /// `renew`, first renews it unless it has expired. It then lives for the seconds in
    /// `granted` from now on, which are fewer than usual if the renewal was slow.
    ///
    /// # Errors
    /// Fails if the TTL cannot be determined. The lease may still have been renewed.
    fn lease(
        &self,
        id: Expirable,
        renew: bool,
    ) -> impl Future<Output = Result<Option<LeaseTtl>, Unavailable>> + Send;

    /// Returns the minimum TTL of a lease, in seconds. It must be long enough to elect a leader and
    /// for renewals to reach it.
    fn lease_seconds_min(&self) -> i64;

    /// Transfers leadership to `member`, and resolves once that member leads. Call it on the
    /// leader.
    ///
    /// # Errors
    /// Fails if the member does not become leader in time.
    fn transfer_leadership(
        &self,
        member: u64,
    ) -> impl Future<Output = Result<(), Unavailable>> + Send;

    /// Returns the replica's status. It is called for every response, so it must be cheap.
    fn status(&self) -> ReplicaStatus;

    /// Returns this replica's view of the member list.
    fn members(&self) -> Vec<Member>;

    /// Changes the membership, and resolves with the ID of the affected member once the change has
    /// taken effect.
    ///
    /// # Errors
    /// Fails if the change is rejected or times out. After a timeout it may still take effect.
    fn change_members(
        &self,
        change: ClusterChange,
    ) -> impl Future<Output = Result<u64, MemberChangeError>> + Send {
        let _ = change;
        async { Err(MemberChangeError::StaticMembership) }
    }

    /// Returns the IDs of the members whose state is known to have diverged (the CORRUPT alarm).
    fn corrupt_members(&self) -> Vec<u64> {
        Vec::new()
    }

    /// Returns a message for each current problem of this member, such as a stall or a slow disk.
    fn warnings(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns a directory for the temporary file, as large as the store, that exists while a
    /// snapshot is sent to a client.
    fn temp_dir(&self) -> PathBuf {
        std::env::temp_dir()
    }

    /// Returns the server's settings. They are read once, at startup.
    fn options(&self) -> Options {
        Options::default()
    }

    /// Returns the replica's own metrics for `/metrics`, in the Prometheus text format.
    fn metrics(&self) -> String {
        String::new()
    }
}

/// The granted and remaining time to live of a lease.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LeaseTtl {
    /// The TTL with which the lease was granted, in seconds.
    pub granted: i64,
    /// The time until the lease expires unless it is renewed.
    pub remaining: Duration,
}

/// The outcome of a command that was committed and applied.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProposalOutcome {
    /// The result or error that the store returned when it applied the proposed command.
    pub result: Result<CommandResult, Error>,
    /// The store's revision right after the command was applied.
    pub revision: i64,
    /// The term in which the command was applied.
    pub term: u64,
}

/// The status of a replica, as reported in response headers and by `Maintenance.Status`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ReplicaStatus {
    /// The ID of the cluster to which this replica belongs.
    pub cluster: u64,
    /// This member's ID; never 0.
    pub member: u64,
    /// The leader's member ID; 0 if no leader is known.
    pub leader: u64,
    /// The replica's current Raft term.
    pub term: u64,
    /// The highest log index known to be committed.
    pub committed: u64,
    /// The highest log index applied to the store.
    pub applied: u64,
    /// The disk space allocated to this replica's data, in bytes.
    pub size: u64,
    /// The part of the replica's allocated disk space that is in use, in bytes.
    pub size_used: u64,
    /// The etcd version reported to clients, such as [`crate::VERSION`].
    pub version: &'static str,
    /// True if this member is a non-voting learner.
    pub learner: bool,
    /// True if this member's state has diverged: no majority shares it. The member then serves no
    /// key-value requests.
    pub corrupt: bool,
    /// True if this member has not heard from a leader since it started. It then takes no watch.
    pub awaits_leader: bool,
    /// True if this member has never got any data of its group. It then serves no read or backup.
    pub awaits_data: bool,
}

/// A member of the cluster, as reported to clients.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Member {
    /// The unique ID of this cluster member.
    pub id: u64,
    /// The member's name; empty until it has started.
    pub name: String,
    /// The URLs at which the other members reach this cluster member.
    pub peer_urls: Vec<String>,
    /// The URLs at which clients reach this cluster member.
    pub client_urls: Vec<String>,
    /// True if the member is a non-voting learner.
    pub learner: bool,
}

/// A membership change requested by a client. Members are identified by ID.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ClusterChange {
    /// Membership change that adds a member to the cluster.
    Add {
        /// The URLs at which the other members reach the new member.
        peers: Vec<String>,
        /// True to add the new member as a non-voting learner.
        learner: bool,
    },
    /// Membership change that removes the member with this ID from the cluster.
    Remove(u64),
    /// Membership change that promotes the learner with this ID to a voter.
    Promote(u64),
    /// Membership change that replaces the peer URLs of the member with this ID.
    UpdatePeerUrls(u64, Vec<String>),
}

/// The reason why a membership change failed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MemberChangeError {
    /// The store rejected the membership change because it conflicts with the current member list.
    Store(Error),
    /// The cluster was unavailable, so the membership change may or may not take effect.
    Unavailable(Unavailable),
    /// The membership change was rejected because too few members of the resulting configuration
    /// are up.
    Unhealthy,
    /// The learner to be promoted is down or too far behind the leader.
    NotInSync,
    /// This cluster does not support membership changes.
    StaticMembership,
}

/// The reason why a replica cannot serve a request. The texts are etcd's, because clients compare
/// them.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Unavailable {
    /// No leader is known. The request had no effect.
    NoLeader,
    /// The request failed because the leader changed. Its command may still be applied.
    LeaderChanged,
    /// The request timed out. A command may still be applied.
    TimedOut,
    /// The request timed out after the leader failed. A command may still be applied.
    LeaderFailed,
    /// The request timed out while other members were unreachable. A command may still be applied.
    ConnectionLost,
    /// The request failed because the replica is shutting down. Its command may still be applied.
    Stopped,
    /// Too many requests are pending. The request had no effect.
    TooManyRequests,
    /// The replica is out of storage space. The request had no effect.
    NoSpace,
    /// The replica's state has diverged from the cluster's. The request had no effect.
    Corrupt,
    /// The replica is a member of a group that leaves writes and leases to its gateways. The
    /// request had no effect.
    NotGateway,
}

impl Unavailable {
    /// Returns whether the command may have been applied, or may still be, despite the error.
    pub fn is_indeterminate(self) -> bool {
        match self {
            Self::NoLeader | Self::TooManyRequests | Self::NoSpace => false,
            Self::Corrupt | Self::NotGateway => false,
            Self::LeaderChanged
            | Self::TimedOut
            | Self::LeaderFailed
            | Self::ConnectionLost
            | Self::Stopped => true,
        }
    }
}

impl fmt::Display for Unavailable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("etcdserver: ")?;
        f.write_str(match self {
            Self::NoLeader => "no leader",
            Self::LeaderChanged => "leader changed",
            Self::TimedOut => "request timed out",
            Self::LeaderFailed => "request timed out, possibly due to previous leader failure",
            Self::ConnectionLost => "request timed out, possibly due to connection lost",
            Self::Stopped => "server stopped",
            Self::TooManyRequests => "too many requests",
            Self::NoSpace => "mvcc: database space exceeded",
            Self::Corrupt => "corrupt cluster",
            Self::NotGateway => {
                "a member may lie, so it takes no such request: connect to a gateway"
            }
        })
    }
}

impl error::Error for Unavailable {}
