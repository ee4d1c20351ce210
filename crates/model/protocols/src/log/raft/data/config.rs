//! The immutable configuration of a Raft server.

use alloc::sync::Arc;
use alloc::vec::Vec;

use quorate_kernel::{Domain, Process};

use super::members::ClusterConfig;
use super::scripted_changes::ScriptedMembershipChange;

/// The immutable configuration of Raft.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The payloads that commands may carry.
    pub domain: Domain,
    /// The process that campaigns when the cluster first starts (in term 0), without waiting for a
    /// timeout.
    pub leader: Process,
    /// The number of votes that elect a leader. For safety it must exceed n/2, and `q1 + q2` must
    /// exceed n, where n is the initial number of voters. Any other number of voters uses a
    /// majority.
    pub q1: u16,
    /// The number of servers that must store an entry to commit it, for the initial number of
    /// voters. Any other number of voters uses a majority.
    pub q2: u16,
    /// True if a candidate runs PreVote before each election (thesis, 9.6).
    pub pre_vote: bool,
    /// True if a leader steps down when no quorum responds (CheckQuorum), and servers ignore vote
    /// requests while they hear a leader.
    pub check_quorum: bool,
    /// True if a voter sends a candidate whose log is behind the entries that it lacks, instead of
    /// refusing the vote.
    pub pull_log: bool,
    /// True if membership changes use joint consensus. Otherwise each change adds or removes one
    /// voter.
    pub joint: bool,
    /// True if a removed server that campaigns is told of its removal.
    pub refuses_removed: bool,
    /// The number of log entries between snapshots. A smaller number keeps the log shorter and
    /// takes more snapshots.
    pub snapshot_interval: u64,
    /// The number of commands after which a snapshot is taken early, unless a follower still needs
    /// the entries; 0 disables this. One entry can hold many commands.
    pub trim: u64,
    /// The maximum number of uncommitted AppendEntries batches in flight. Further commands wait in
    /// a queue.
    pub window: u16,
    /// The number of waiting commands at which the leader appends them at once, without waiting for
    /// more.
    pub batch: u32,
    /// The longest time that the leader waits to fill a batch.
    pub linger_ticks: u64,
    /// The limit on the commands in one catch-up message. The last entry of a message may exceed
    /// it.
    pub max_commands_per_message: usize,
    /// The number of times that each process proposes its input in a simulated or checked run.
    pub writes_per_process: u32,
    /// The number of times that each process reads in a simulated or checked run.
    pub reads_per_process: u32,
    /// True if a leader may serve reads from a lease, without a round of heartbeats (thesis,
    /// 6.4.1). This is safe only with bounded clock drift.
    pub lease: bool,
    /// True if the commit index is stored a heartbeat interval after it rises.
    pub stores_commit: bool,
    /// True if a process stores its clients' commands, and repeats them until they are applied.
    /// Otherwise it keeps them in memory, and gives them up at a timeout or a restart.
    pub stores_commands: bool,
    /// The time after which a client gives up its write in a simulated or checked run, if it does.
    pub deadline_ticks: Option<u64>,
    /// The number at which the volatile counters of reads and rounds start. Only tests raise it.
    pub age: u64,
    /// The number of leadership transfers requested in a simulated or checked run.
    pub transfers: u32,
    /// The initial cluster configuration.
    pub members: Arc<ClusterConfig>,
    /// The minimum number of voters that a membership change may leave.
    pub min_voters: u16,
    /// The membership changes requested in a simulated or checked run.
    pub scripted_changes: Vec<ScriptedMembershipChange>,
    /// The interval between heartbeats. It should exceed a round trip.
    pub heartbeat_interval_ticks: u64,
    /// The minimum election timeout, in heartbeat intervals. Leases need at least 2.
    pub election_timeout: u32,
    /// The exclusive upper bound of the random addition to the election timeout, in heartbeat
    /// intervals. A larger value makes split votes rarer.
    pub election_jitter: u32,
}

impl Config {
    /// Returns the number of votes that elect a leader among `voters` voters.
    pub(in crate::log::raft) fn election_quorum(&self, voters: usize) -> usize {
        self.quorum(voters, self.q1)
    }

    /// Returns the number of servers among `voters` voters that must store an entry to commit it.
    pub(in crate::log::raft) fn commit_quorum(&self, voters: usize) -> usize {
        self.quorum(voters, self.q2)
    }

    /// Returns the quorum size among `voters` voters: `configured` if that is the initial number of
    /// voters, and otherwise a majority.
    fn quorum(&self, voters: usize, configured: u16) -> usize {
        match voters == self.members.voter_count() {
            true => configured.into(),
            false => crate::quorum::majority(quorate_kernel::Group { n: voters as u16, f: 0 }),
        }
    }
}
