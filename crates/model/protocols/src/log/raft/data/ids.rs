//! Identifiers that match Raft replies to their requests.

use quorate_kernel::Data;

/// A tag that a follower echoes, so that the leader can match a reply to its request within a term.
#[derive(Clone, Copy, Default, Data)]
pub struct ReplyTag {
    /// The follower's membership number, which the leader assigns anew whenever it adds the
    /// follower in its term, so that replies from before a removal are ignored. It is 0 if the
    /// follower has been a member since the term began.
    pub membership: u64,
    /// The leader's latest heartbeat round for confirming its leadership.
    pub round: u64,
}

/// The identifier of one attempt to read or to change the membership. It is unique per process,
/// even across restarts.
#[derive(Clone, Copy, Default, Data)]
pub struct RequestId {
    /// The incarnation (a count that grows across restarts) of the process that made the request.
    pub incarnation: u64,
    /// The request's sequence number within one incarnation of the requesting process.
    pub number: u64,
}
