//! What the proof cannot rule out. An alarm is no run, and may be false.

use super::rules::{MessageId, StateId, ThresholdId};

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Alarm {
    /// A handler may fail, with this text.
    Fails(String),
    /// A process may decide although no set of voters has reached a threshold in a ballot.
    DecidesWithoutQuorum,
    /// A quorum that the first message completes may have a member that has sent only the second.
    MixedQuorum(MessageId, MessageId),
    /// The highest entry of a dict is taken although the dict is not known to be a quorum.
    UncountedMaximum,
    /// After a quorum of this threshold, these two values may both be decided or chosen.
    TwoValues(ThresholdId, [u8; 2]),
    /// This value may be decided although nobody has proposed it.
    NotProposed(u8),
    /// A process may lead before it has a term.
    LeadsWithoutTerm,
    /// Two processes may lead in one term, although one has found a quorum of this threshold.
    TwoLeaders(Option<ThresholdId>),

    /// The leaders of the epochs have a fixed order, with which only decisions are proved.
    HasLeaders,

    /// After a quorum of this threshold, two entries may be applied in the marked slot.
    TwoEntries(ThresholdId),
    /// Two processes may append in one term, although one has found a quorum of this threshold.
    TwoAppenders(Option<ThresholdId>),
    /// One process may append twice at the same index in one term.
    AppendsAgain,
    /// An entry may be applied although no quorum is known to have it.
    AppliesWithoutQuorum,
    /// Copies of an entry may be counted in a later term than its own.
    CommitsEarlierTerm,
    /// This message may be counted as a copy of an entry that it does not confirm.
    CountsAsCopy(MessageId),
    /// A later leader may lack an entry of which a quorum of this threshold has a copy. It may have
    /// counted this vote, which names no log.
    IncompleteLeader(ThresholdId, Option<MessageId>),
    /// Another entry may be applied, although each later leader has the first.
    AppliesOtherEntry,
    /// An entry may be reported as committed in a term before that of its quorum.
    CommitsInEarlierTerm,
    /// A process may lack a committed entry when it leads a later term, or after that.
    LeaderLacksEntry,

    /// Termination is not proved for several roles.
    HasRoles,
    /// A step on this message draws a ballot.
    DrawsOnMessage(MessageId),
    /// This message may cause itself again and again.
    EndlessMessages(MessageId),
    /// In this state, a process may draw a ballot that is not above its earlier ones.
    RepeatsBallot(StateId),
    /// A process waits in this state, and has no timer.
    HasNoTimer(StateId),
    /// The leader of a calm ballot may end in this state, without a decision.
    BallotFails(StateId),
    /// The timers may lead from this state back to it, without a new ballot.
    NeverTries(StateId),
}
