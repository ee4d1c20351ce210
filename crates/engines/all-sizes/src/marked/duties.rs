//! The steps of a process, and those among them that a marked process must take.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use quorate_threshold::voting::machine::Audience;
use rustc_hash::FxHashSet;

use super::log_classes::Chain;
use super::rules::{MessageId, Rule, RuleId, StateId};

/// A step of some process, without regard to the quorums that it belongs to.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Step {
    pub(super) is_owner: bool,
    pub(super) source: StateId,
    pub(super) rule: RuleId,
    pub(super) target: StateId,
    /// Whether the sender of its message is the owner. It is false if there is no message.
    pub(super) is_sender_owner: bool,
}

impl Step {
    /// Returns each message that the step sends, with whether the owner or another process gets it.
    pub(super) fn deliveries(self, rule: &Rule) -> impl Iterator<Item = (MessageId, bool)> {
        let reaches = move |audience, is_owner: bool| match audience {
            Audience::Sender => is_owner == self.is_sender_owner,
            Audience::Itself => is_owner == self.is_owner,
            Audience::Others => !(is_owner && self.is_owner),
            Audience::All => true,
            Audience::Owner => is_owner,
            Audience::NotOwner => !is_owner,
        };
        rule.sends.iter().flat_map(move |&(audience, message)| {
            let receivers = [false, true].into_iter().filter(move |to| reaches(audience, *to));
            receivers.map(move |is_owner| (message, is_owner))
        })
    }
}

/// Some things that a process can do.
#[derive(Clone, Debug)]
pub(super) enum Deeds {
    /// What makes a process a member of some sets of voters.
    Membership {
        /// It sends one of these messages, to the owner or to another process.
        deliveries: BTreeSet<(MessageId, bool)>,
        /// It is the owner or not, and counts itself in this state by this rule.
        own_counts: FxHashSet<(bool, StateId, RuleId)>,
    },
    /// It sends one of these messages.
    Sending(BTreeSet<MessageId>),
    /// It reports a vote for this value in c.
    Vote(u8),
    /// It leads in c, as the leadership with this index understands that.
    Leading(u8),
    /// It appends the last entry of L.
    AppendingMarked,
    /// It counts the copies of L, and takes it for committed.
    CommittingMarked,
}

impl Deeds {
    /// Returns true if a step, which follows this rule, does one of the deeds.
    pub(super) fn include(&self, step: Step, rule: &Rule) -> bool {
        match self {
            Self::Membership { deliveries, own_counts } => {
                step.deliveries(rule).any(|delivery| deliveries.contains(&delivery))
                    || !rule.counting.is_empty()
                        && own_counts.contains(&(step.is_owner, step.source, step.rule))
            }
            Self::Sending(messages) => rule.sends.iter().any(|(_, sent)| messages.contains(sent)),
            Self::Vote(value) => rule.votes.contains(&(*value, Ordering::Equal)),
            Self::Leading(leadership) => rule.leads.contains(&(*leadership, Some(Ordering::Equal))),
            Self::AppendingMarked => rule.log_effects.marked_appends.contains(&Chain::MARKED),
            Self::CommittingMarked => rule.log_effects.decisive.contains(&Chain::MARKED),
        }
    }
}

/// Some deeds, of which certain processes do one at some time in the run.
#[derive(Clone, Debug)]
pub(super) struct Duty {
    pub(super) deeds: Deeds,
    /// The part that has all steps which do one.
    pub(super) part: usize,
    /// The states from which one can still be done, each with whether it is one of the owner.
    pub(super) possible_from: FxHashSet<(bool, StateId)>,
}

impl Duty {
    pub(super) fn is_possible(&self, is_owner: bool, state: StateId) -> bool {
        self.possible_from.contains(&(is_owner, state))
    }
}
