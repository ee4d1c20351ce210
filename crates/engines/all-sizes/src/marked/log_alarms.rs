//! Says at which rule the proof of the agreement of logs has stopped. No verdict depends on this.

use std::cmp::Ordering;

use super::alarm::Alarm;
use super::duties::Deeds;
use super::log_classes::{Chain, Length, LogClass};
use super::rules::{Counting, MessageId, Rule, Rules};
use super::worlds::{Case, World};

/// Returns the first fact of the usual argument that is false in a world with a wrong output.
pub(super) fn cause(rules: &Rules, case: &Case, world: &World) -> Alarm {
    let copies = &case.quorums[0];
    if rules.has_marked_slot {
        return Alarm::TwoEntries(copies.threshold);
    }

    if let Some(Deeds::Membership { deliveries, .. }) = copies.duty.as_ref().map(|duty| &duty.deeds)
    {
        let is_later = |message: &MessageId| rules.messages[*message].places.highest().is_gt();
        if deliveries.iter().map(|(message, _)| message).any(is_later) {
            return Alarm::CommitsEarlierTerm;
        }

        let is_confirmation = |message: &MessageId| {
            let class = &rules.messages[*message];
            class.places.has_c && class.logs.contains(&LogClass::Index(Length::Full))
        };
        let mut counted = deliveries.iter().map(|(message, _)| *message);
        if let Some(other) = counted.find(|message| !is_confirmation(message)) {
            return Alarm::CountsAsCopy(other);
        }
    }

    let lacks_marked = |rule: &Rule| {
        let is_later = |chain: &Chain| chain.term == Some(Ordering::Greater);
        rule.log_effects.appended.iter().any(|chain| is_later(chain) && !has_first_k(*chain))
    };
    if world.rules(rules).any(lacks_marked) {
        return Alarm::IncompleteLeader(copies.threshold, vote_without_log(rules, world));
    }
    Alarm::AppliesOtherEntry
}

pub(super) fn has_first_k(chain: Chain) -> bool {
    chain.fork.unwrap_or(chain.length) > Length::Short
}

/// Returns a message that is counted as a vote, although it does not say for which log.
fn vote_without_log(rules: &Rules, world: &World) -> Option<MessageId> {
    let is_added = |counting: &Counting| matches!(counting, Counting::Adds(..));
    let mut votes = world
        .rules(rules)
        .filter(|rule| rule.quorums().next().is_some() && rule.counting.iter().any(is_added))
        .filter_map(Rule::message);
    votes.find(|vote| rules.messages[*vote].logs.is_empty())
}
