//! The numbers that tell answers from each other.

use quorate_kernel::Data;

/// The request that an answer belongs to, besides the term. It counts for no other.
#[derive(Clone, Copy, Default, Data)]
pub struct ReplyTo {
    /// The membership of the follower, as the leader counts them in its term.
    pub session: u64,
    /// The leader's last round of questions whether it still leads.
    pub round: u64,
}

/// The number of an attempt to read or to change the members. No two attempts of a process share
/// one, not even in different lives.
#[derive(Clone, Copy, Default, Data)]
pub struct RequestId {
    /// The life of the process.
    pub life: u64,
    /// The number of the attempt in that life.
    pub number: u64,
}
