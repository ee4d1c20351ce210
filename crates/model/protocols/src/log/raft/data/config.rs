//! What never changes.

use alloc::sync::Arc;
use alloc::vec::Vec;

use quorate_kernel::{Domain, Process, ProcessSet};

use super::members::Members;
use super::script::Step;

/// The configuration; it never changes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The payloads that commands may carry.
    pub domain: Domain,
    /// The process that stands for the first election at once.
    pub leader: Process,
    /// How many must vote for a leader.
    pub q1: u16,
    /// How many must have stored an entry.
    pub q2: u16,
    /// True if voters are asked before an election whether they would vote.
    pub pre_vote: bool,
    /// True if a leader follows if no quorum answers, and voters stick to a leader that they hear.
    pub check_quorum: bool,
    /// True if a vote brings a candidate what its log lacks.
    pub pull: bool,
    /// True if the members of before and of after both count while they change; if not, one voter
    /// at a time comes or goes.
    pub joint: bool,
    /// True if who has no vote any more is told so when it stands for election.
    pub refuses_removed: bool,
    /// After how many entries to take a snapshot.
    pub snapshot: u64,
    /// After how many commands to take one earlier, unless a follower still needs the entries; 0
    /// for never. An entry can have many commands.
    pub trim: u64,
    /// The number of messages with entries may be under way; more commands wait for the next.
    pub window: u16,
    /// The number of commands to wait for before the next such message.
    pub batch: u32,
    /// How long at most.
    pub linger_ticks: u64,
    /// The number of commands that go into one message, if the first entry has fewer.
    pub chunk: usize,
    /// True if clients have sessions.
    pub sessions: bool,
    /// After how many entries of others a session ends.
    pub expire: u64,
    /// The number of times that each process proposes its input, in runs of the catalogue.
    pub each: u32,
    /// The number of times that each process reads, in runs of the catalogue.
    pub reads: u32,
    /// True if a leader may answer reads on the word of its voters that they stick to it.
    pub lease: bool,
    /// The number of times that another process asks to lead, in runs of the catalogue.
    pub calls: u32,
    /// The members in the beginning.
    pub members: Arc<Members>,
    /// Those of them that vote and keep no commands.
    pub witnesses: ProcessSet,
    /// How few voters a change may leave.
    pub least: u16,
    /// The changes of the members that are asked for, in runs of the catalogue.
    pub script: Vec<Step>,
    /// How often a leader says so.
    pub beat_ticks: u64,
    /// The least time of an election: how many beats to wait for a leader.
    pub patience: u32,
    /// How many beats longer it may be, at random.
    pub spread: u32,
}

impl Config {
    /// The number of so many voters that must vote for a leader.
    pub(in crate::log::raft) fn electors(&self, voters: usize) -> usize {
        self.quorum(voters, self.q1)
    }

    /// The number of so many voters that must have stored an entry.
    pub(in crate::log::raft) fn keepers(&self, voters: usize) -> usize {
        self.quorum(voters, self.q2)
    }

    /// A quorum as it was set, for as many voters as there are in the beginning; or a majority.
    fn quorum(&self, voters: usize, set: u16) -> usize {
        if voters == self.members.voters() { set.into() } else { voters / 2 + 1 }
    }
}
