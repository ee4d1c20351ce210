//! The variants of Raft in the catalogue.

use quorate_kernel::{Mutant, Mutation};

use super::{
    ANY_LOG, INSTALL, LATEST_CONFIG, LOG_UP_TO_DATE, MUTANTS, RULES, Raft, SINGLE_CHANGE, TIMEOUT,
};

/// The injected bug in which a leader changes the membership before it has committed an entry of
/// its own term. Like the next three, it applies to only one Raft variant.
pub(super) const CHANGE_BEFORE_TERM: Mutation =
    Mutation::Custom(concat!(module_path!(), " change-before-term"));
pub(super) const UNREVERTED: Mutation = Mutation::Custom(concat!(module_path!(), " unreverted"));
pub(super) const EXCLUDED_NEVER_CAMPAIGNS: Mutation =
    Mutation::Custom(concat!(module_path!(), " rests-outside"));
pub(super) const STALE_CONFIG: Mutation =
    Mutation::Custom(concat!(module_path!(), " stale-members"));

/// A variant of Raft: a name and a set of enabled features. All variants share the same code.
pub trait RaftVariant {
    /// The Raft variant's name on the command line.
    const NAME: &'static str;
    /// The name of the base protocol of this Raft variant, or `None` for full Raft itself.
    const VARIANT_OF: Option<&'static str> = Some(FULL_NAME);
    /// Other names by which the Raft variant can be selected on the command line.
    const ALIASES: &'static [&'static str];
    /// A one-line summary of the Raft variant, for the protocol catalogue.
    const TITLE: &'static str;
    /// Notes for the user on how this variant differs from full Raft; empty for full Raft itself.
    const NOTES: &'static str;
    /// True if a candidate runs PreVote before each election.
    const PRE_VOTE: bool;
    /// True if a leader steps down when no quorum responds, and servers ignore vote requests while
    /// they hear a leader.
    const CHECK_QUORUM: bool;
    /// True if a voter sends a candidate whose log is behind the entries that it lacks, instead of
    /// refusing the vote.
    const PULL_LOG: bool;
    /// True if membership changes use joint consensus. Otherwise each change adds or removes one
    /// voter.
    const JOINT: bool;
    /// True if a removed server that campaigns is told of its removal.
    const REJECTS_REMOVED: bool;
    /// The length of the prefix of Raft's rule list that applies to the variant.
    const RULES: usize;
    /// The mutants (deliberately injected bugs) that are listed for this Raft variant.
    const MUTANTS: &'static [Mutant] = &[];
}

/// The command-line name of the Raft variant with all features.
const FULL_NAME: &str = "raft";

impl RaftVariant for Raft {
    const NAME: &'static str = FULL_NAME;
    const VARIANT_OF: Option<&'static str> = None;
    const ALIASES: &'static [&'static str] = &["quorum-connected-raft"];
    const TITLE: &'static str =
        "an elected leader replicates its log; any process that reaches a majority can lead";
    const NOTES: &'static str = "";
    const PRE_VOTE: bool = true;
    const CHECK_QUORUM: bool = true;
    const PULL_LOG: bool = true;
    const JOINT: bool = true;
    const REJECTS_REMOVED: bool = true;
    const RULES: usize = RULES.len();
    const MUTANTS: &'static [Mutant] = MUTANTS;
}

/// Raft with single-server membership changes instead of joint consensus, and all other features.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum SingleServerChangeRaft {}

impl RaftVariant for SingleServerChangeRaft {
    const NAME: &'static str = "raft-single-server";
    const ALIASES: &'static [&'static str] = &[];
    const TITLE: &'static str = "Raft that adds or removes one voter at a time";
    const NOTES: &'static str = "This is the membership change of the thesis (4.1), with its \
        author's fix of 2015: a leader changes the members only after it has committed an entry of \
        its own term.\n\n\
        The majorities before and after a change of one voter intersect, so no joint configuration \
        is needed. But without the fix, two leaders of different terms can each start with a \
        change of the same configuration, and commit with disjoint majorities: see --mutant \
        change-before-term. A change of more than one voter is refused.";
    const PRE_VOTE: bool = true;
    const CHECK_QUORUM: bool = true;
    const PULL_LOG: bool = true;
    const JOINT: bool = false;
    const REJECTS_REMOVED: bool = true;
    const RULES: usize = RULES.len();
    const MUTANTS: &'static [Mutant] = &[
        Mutant {
            id: "change-before-term",
            breaks: &[RULES[SINGLE_CHANGE.0 as usize].id],
            text: "changes the members before an entry of its own term is committed",
            source: "Ongaro 2015, raft-dev: bug in single-server membership changes",
            mutation: CHANGE_BEFORE_TERM,
        },
        Mutant {
            id: "unreverted",
            breaks: &[RULES[LATEST_CONFIG.0 as usize].id],
            text: "keeps using a configuration that was truncated from its log",
            source: "",
            mutation: UNREVERTED,
        },
        Mutant {
            id: "stale-members",
            breaks: &[RULES[INSTALL.0 as usize].id],
            text: "keeps a configuration that a snapshot has replaced, if its index was higher",
            source: "openraft 1808",
            mutation: STALE_CONFIG,
        },
    ];
}

/// Raft as in the paper: without PreVote, CheckQuorum, or log entries in votes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum PlainRaft {}

impl RaftVariant for PlainRaft {
    const NAME: &'static str = "raft-plain";
    const ALIASES: &'static [&'static str] = &[];
    const TITLE: &'static str = "Raft as in the paper: only up-to-date candidates get votes, and a \
        timeout starts an election at once";
    const NOTES: &'static str = "It has no PreVote and no CheckQuorum, and votes carry no log \
        entries. Under a partial partition it may never elect a leader, although some process \
        reaches a majority: all refuse a candidate whose log is behind, and a partly disconnected \
        process keeps deposing leaders.";
    const PRE_VOTE: bool = false;
    const CHECK_QUORUM: bool = false;
    const PULL_LOG: bool = false;
    const JOINT: bool = true;
    const REJECTS_REMOVED: bool = false;
    const RULES: usize = super::CHECK_QUORUM.0 as usize;
    const MUTANTS: &'static [Mutant] = &[
        Mutant {
            id: "rests-outside",
            breaks: &[RULES[TIMEOUT.0 as usize].id],
            text: "does not campaign once its latest configuration excludes it, even if that is \
            uncommitted",
            source: "Ongaro 2014, 4.2.2; braft 432",
            mutation: EXCLUDED_NEVER_CAMPAIGNS,
        },
        Mutant {
            id: "votes-for-any-log",
            breaks: &[RULES[LOG_UP_TO_DATE.0 as usize].id],
            text: "votes without comparing the candidate's log with its own",
            source: "",
            mutation: ANY_LOG,
        },
    ];
}

/// Raft without PreVote.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum RaftWithoutPreVote {}

impl RaftVariant for RaftWithoutPreVote {
    const NAME: &'static str = "raft-no-prevote";
    const ALIASES: &'static [&'static str] = &["raft-no-pre-vote"];
    const TITLE: &'static str = "Raft that starts an election without a PreVote";
    const NOTES: &'static str = "A process that was partitioned returns with a higher term, and \
        needlessly forces the leader to step down once.";
    const PRE_VOTE: bool = false;
    const CHECK_QUORUM: bool = true;
    const PULL_LOG: bool = true;
    const JOINT: bool = true;
    const REJECTS_REMOVED: bool = false;
    const RULES: usize = super::PRE_VOTE.0 as usize;
}
