//! What the interface asks of the replica behind it.

use std::future::Future;
use std::path::PathBuf;
use std::time::Duration;
use std::{error, fmt};

use quorate_mvcc::{Done, Error, Store};
use tokio::sync::watch;

use crate::options::Options;

/// A member of a group that keeps a [`Store`] by a replicated log, as the interface sees it. It is
/// asked by many tasks at once.
pub trait Replica: Send + Sync + 'static {
    /// Lets somebody read a snapshot of the store as it is here. Nobody waits for that.
    fn read<T>(&self, read: impl FnOnce(&Store) -> T) -> T;

    /// Replicates a command, which is the bytes of a [`quorate_mvcc::Command`], and answers once
    /// it is applied to the store here. Whoever goes away meanwhile drops what is waited for: the
    /// command may be done all the same.
    ///
    /// # Errors
    /// If that did not happen, or is not known: [`Unavailable::is_unknown`] says which.
    fn propose(
        &self,
        command: Vec<u8>,
    ) -> impl Future<Output = Result<Outcome, Unavailable>> + Send;

    /// Answers once the store here has everything that anybody was told was done before this was
    /// asked (Raft: ReadIndex; Ongaro 2014, 6.4).
    ///
    /// # Errors
    /// If that cannot be said.
    fn barrier(&self) -> impl Future<Output = Result<(), Unavailable>> + Send;

    /// The revision of the store here, as it grows. Whatever is applied is seen soon after.
    fn revisions(&self) -> watch::Receiver<i64>;

    /// How long a lease lives if nobody renews it; `None` if there is no such lease. With `renew`
    /// it is renewed first, unless it has ended. The same for a session, by its number below 0.
    ///
    /// # Errors
    /// If that cannot be said. The lease may be renewed all the same.
    fn lease(
        &self,
        id: i64,
        renew: bool,
    ) -> impl Future<Output = Result<Option<LeaseTime>, Unavailable>> + Send;

    /// The shortest time that a lease is granted for, in seconds: long enough to elect a leader,
    /// who has to hear of those who renew it.
    fn lease_seconds_min(&self) -> i64;

    /// Lets another member lead, and answers once it does. To be asked of the leader.
    ///
    /// # Errors
    /// If it does not lead in time.
    fn hand_over(&self, member: u64) -> impl Future<Output = Result<(), Unavailable>> + Send;

    /// What the replica knows of itself. It is asked for every answer, so it is quick.
    fn status(&self) -> Status;

    /// The members, as far as is known here.
    fn members(&self) -> Vec<Member>;

    /// Changes the members, and answers once it is so: the number of the member that is concerned.
    ///
    /// # Errors
    /// If it is refused, or did not happen in time. Then it may happen later.
    fn change_members(
        &self,
        change: ClusterChange,
    ) -> impl Future<Output = Result<u64, ChangeRefused>> + Send {
        let _ = change;
        async { Err(ChangeRefused::Fixed) }
    }

    /// The numbers of the members whose states differ from others', as far as is known here.
    fn alarmed(&self) -> Vec<u64> {
        Vec::new()
    }

    /// A sentence for each trouble of this member, such as a stall or a slow disk.
    fn warnings(&self) -> Vec<String> {
        Vec::new()
    }

    /// A folder with room for a file as large as the store, which is there while somebody is sent a
    /// snapshot.
    fn folder(&self) -> PathBuf {
        std::env::temp_dir()
    }

    /// The settings of the server. They are read once, when it starts.
    fn options(&self) -> Options {
        Options::default()
    }

    /// What `/metrics` answers: text in the format of Prometheus.
    fn metrics(&self) -> String {
        String::new()
    }
}

/// The time of a lease.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LeaseTime {
    /// For how many seconds it was granted.
    pub granted: i64,
    /// How long it lives if nobody renews it.
    pub left: Duration,
}

/// What became of a command.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Outcome {
    /// What the store answered.
    pub answer: Result<Done, Error>,
    /// The revision of the store right after that.
    pub revision: i64,
    /// The term in which it was applied.
    pub term: u64,
}

/// What a replica knows of itself.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Status {
    /// The number of the group.
    pub cluster: u64,
    /// Its own number; never 0.
    pub member: u64,
    /// The number of the leader; 0 if none is known.
    pub leader: u64,
    /// The term.
    pub term: u64,
    /// The last index that is known to be committed.
    pub committed: u64,
    /// The last index that is applied.
    pub applied: u64,
    /// The number of bytes that it takes on the disk.
    pub size: u64,
    /// The number of these that are used.
    pub size_used: u64,
    /// The version of the interface that is answered to clients, such as [`crate::VERSION`].
    pub version: &'static str,
    /// True if it has no vote.
    pub learner: bool,
    /// True if no majority has its state: then it answers nothing about keys.
    pub corrupt: bool,
    /// True if it has heard of no leader since it began: then it does not say what it has either,
    /// which may be nothing.
    pub waits: bool,
}

/// A member of the group.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Member {
    /// Its number.
    pub id: u64,
    /// Its name; empty until it has started.
    pub name: String,
    /// The addresses at which the others reach it, as URLs.
    pub peer_urls: Vec<String>,
    /// The addresses at which clients reach it, as URLs.
    pub client_urls: Vec<String>,
    /// True if it has no vote.
    pub learner: bool,
}

/// A change of the members that a client asks for. Members are named by their numbers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ClusterChange {
    /// Adds a member.
    Add {
        /// The addresses at which the others reach it, as URLs.
        peers: Vec<String>,
        /// True if it is not to vote.
        learner: bool,
    },
    /// Removes one.
    Remove(u64),
    /// Lets a learner vote.
    Promote(u64),
    /// The others reach one at other addresses.
    Move(u64, Vec<String>),
}

/// The reason why the members are not changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ChangeRefused {
    /// It does not fit the members that there are.
    Store(Error),
    /// It is not known whether it was made.
    Unavailable(Unavailable),
    /// Too few of those that would be left are up.
    Unhealthy,
    /// Who is to vote does not run, or is far behind.
    NotInSync,
    /// The members of this group never change.
    Fixed,
}

/// The reason why a replica does not do what it is asked, in etcd's words: clients compare them.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Unavailable {
    /// No leader is known, and nothing was done.
    NoLeader,
    /// The leader changed. A command may be done all the same.
    LeaderChanged,
    /// It took too long. A command may be done all the same.
    TimedOut,
    /// It took too long, and the leader failed meanwhile. A command may be done all the same.
    LeaderFailed,
    /// It took too long, and others are out of reach. A command may be done all the same.
    ConnectionLost,
    /// The replica stops. A command may be done all the same.
    Stopped,
    /// More is waiting than is taken, and nothing was done.
    TooManyRequests,
    /// There is no room for it, and nothing was done.
    NoSpace,
    /// What the replica has is not what it should have, and nothing was done.
    Corrupt,
}

impl Unavailable {
    /// True if a command may be done all the same, now or later.
    pub fn is_unknown(self) -> bool {
        match self {
            Self::NoLeader | Self::TooManyRequests | Self::NoSpace | Self::Corrupt => false,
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
        })
    }
}

impl error::Error for Unavailable {}
