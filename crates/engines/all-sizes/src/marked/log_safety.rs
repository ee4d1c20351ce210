//! Proves that a term and an index name one entry, and that all processes apply the same entries.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use super::alarm::Alarm;
use super::duties::Deeds;
use super::effort::Result;
use super::log_alarms;
use super::log_classes::{Chain, Length};
use super::open_world::{OpenWorld, Test};
use super::rules::{Counting, Ending, Rule, ThresholdId};
use super::worlds::{Case, Drawer, Quorum, Runs, Worlds};

/// Returns the open world of all runs, in which any process may draw c.
pub(super) fn open_world<'a>(worlds: &'a Worlds<'a>) -> Result<OpenWorld<'a>> {
    OpenWorld::new(worlds, Runs { drawer: Drawer::Anybody, lack: &|_, _| false })
}

/// Proves that no handler fails, and that no two appends make the same term and index. Each other
/// proof about logs rests on that.
pub(super) fn prove_unique_entries(open: &OpenWorld<'_>) -> Result<Option<Alarm>> {
    let (worlds, rules) = (open.worlds, open.worlds.rules);
    for rule in &rules.rules {
        if let Ending::Failure(text) = &rule.ending {
            return Ok(Some(Alarm::Fails(text.clone())));
        }
    }

    // L is what the first of two such appends makes, and the owner is its process.
    let duty_of_owner = open.duty(Deeds::AppendingMarked);
    let election = duty_of_owner.as_ref().and_then(|duty| open.quorum_before(duty));
    let threshold = election.as_ref().map(|quorum| quorum.threshold);

    let case = Case { quorums: Vec::from_iter(election), duty_of_owner };
    let world = worlds.of_case(open.runs, &case)?;
    let appends = |rule: usize| rules.rules[rule].log_effects.marked_appends.len();
    if world.followed_without_duty.iter().any(|&(rule, is_owner)| !is_owner && appends(rule) > 0) {
        return Ok(Some(Alarm::TwoAppenders(threshold)));
    }

    let appends_again = world.followed_without_duty.iter().any(|(rule, _)| appends(*rule) > 0)
        || world.followed.iter().any(|(rule, _)| appends(*rule) > 1);
    Ok(appends_again.then_some(Alarm::AppendsAgain))
}

/// Proves that of any two chains that are applied, one is a prefix of the other.
pub(super) fn prove_agreement(open: &OpenWorld<'_>) -> Result<Option<Alarm>> {
    let (worlds, rules) = (open.worlds, open.worlds.rules);
    let decisive = |rule: &Rule, is_meant: fn(&Chain) -> bool| {
        rule.log_effects.is_decisive && rule.log_effects.applied.iter().any(is_meant)
    };

    let lack = |rule: &Rule, _| decisive(rule, |_| true);
    let undecided = worlds.of(Runs { drawer: Drawer::Anybody, lack: &lack })?;
    if undecided.rules(rules).any(|rule| !rule.log_effects.applied.is_empty()) {
        return Ok(Some(Alarm::AppliesWithoutQuorum));
    }

    // Of the chains that reach k and are applied in decisive steps, L has the lowest last term.
    let lack = |rule: &Rule, _| decisive(rule, |chain| chain.term < Some(Ordering::Equal));
    let runs = Runs { drawer: Drawer::Anybody, lack: &lack };
    let duty_of_owner = open.duty(Deeds::ApplyingMarked);
    let election = duty_of_owner.as_ref().and_then(|duty| open.quorum_before(duty));

    let mut tests = BTreeMap::<ThresholdId, Vec<Test>>::new();
    for step in open.doing(&Deeds::ApplyingMarked).filter(|step| step.is_owner) {
        let mut counting = open.rule(step).counting.iter().enumerate();
        let Some((index, &Counting::Replicated(register, threshold))) =
            counting.find(|(_, counting)| matches!(counting, Counting::Replicated(..)))
        else {
            return Ok(Some(Alarm::AppliesWithoutQuorum));
        };
        tests.entry(threshold).or_default().push((step, index, register));
    }

    for (threshold, tests) in tests {
        let Some(deeds) = open.deeds_of_members(tests) else {
            return Ok(Some(Alarm::AppliesWithoutQuorum));
        };
        let copies = Quorum { threshold, duty: open.duty(deeds) };
        let quorums = [copies].into_iter().chain(election.clone()).collect();
        let case = Case { quorums, duty_of_owner: duty_of_owner.clone() };

        let world = worlds.of_case(runs, &case)?;
        let mut applied = world.rules(rules).flat_map(|rule| &rule.log_effects.applied);
        if applied.any(|chain| chain.fork == Some(Length::Short)) {
            return Ok(Some(log_alarms::cause(rules, &case, &world)));
        }
    }
    Ok(None)
}
