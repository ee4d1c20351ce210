//! Proves that a term and an index name one entry, and that all processes apply the same entries.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use super::alarm::Alarm;
use super::duties::Deeds;
use super::effort::Result;
use super::log_alarms;
use super::log_classes::{Chain, Length};
use super::open_world::{OpenWorld, Test};
use super::rules::{Counting, Ending, Rule, Rules, ThresholdId};
use super::worlds::{Case, Drawer, Quorum, Runs, World, Worlds};

/// Returns the open world of all runs, in which any process may draw c.
pub(super) fn open_world<'a>(worlds: &'a Worlds<'a>) -> Result<OpenWorld<'a>> {
    OpenWorld::new(worlds, Runs { drawer: Drawer::Anybody, lack: &|_, _| false })
}

/// Proves that no handler fails, and that no two appends make the same term and index. Each other
/// proof about logs rests on that.
pub(super) fn prove_unique_entries(open: &OpenWorld<'_>) -> Result<Option<Alarm>> {
    let (worlds, rules) = (open.worlds, open.worlds.rules);
    if rules.has_leaders {
        return Ok(Some(Alarm::HasLeaders));
    }
    for rule in &rules.rules {
        if let Ending::Failure(text) = &rule.ending {
            return Ok(Some(Alarm::Fails(text.clone())));
        }
    }

    if rules.rules.iter().all(|rule| rule.log_effects.marked_appends.is_empty()) {
        return Ok(None);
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

/// What the proof cannot rule out about the entries that are committed.
#[derive(Default)]
pub(super) struct Commitment {
    /// It is `None` if of any two chains that are committed, one is a prefix of the other.
    pub(super) of_agreement: Option<Alarm>,
    /// It is `None` if, beside that, the leaders of later terms have those chains.
    pub(super) of_leaders: Option<Alarm>,
}

impl From<Alarm> for Commitment {
    fn from(alarm: Alarm) -> Self {
        Self { of_agreement: Some(alarm.clone()), of_leaders: Some(alarm) }
    }
}

/// Proves the agreement of the logs, and leader completeness.
pub(super) fn prove_commitment(open: &OpenWorld<'_>) -> Result<Commitment> {
    let (worlds, rules) = (open.worlds, open.worlds.rules);
    let lack = |rule: &Rule, _| !rule.log_effects.decisive.is_empty();
    let undecided = worlds.of(Runs { drawer: Drawer::Anybody, lack: &lack })?;
    if undecided.rules(rules).any(|rule| !rule.log_effects.committed.is_empty()) {
        return Ok(Alarm::AppliesWithoutQuorum.into());
    }

    // Of the decisive chains that reach k, L has the lowest last term.
    let is_earlier = |chain: &Chain| chain.term < Some(Ordering::Equal);
    let lack = |rule: &Rule, _| rule.log_effects.decisive.iter().any(is_earlier);
    let mut runs = Runs { drawer: Drawer::Owner, lack: &lack };
    let duty_of_owner = open.duty(Deeds::CommittingMarked);

    // The owner counts L. If that takes the process whose ballot c is, no election is needed.
    let mut election = None;
    if rules.has_epochs || is_counted_by_other(&worlds.of(runs)?, rules) {
        runs.drawer = Drawer::Anybody;
        election = duty_of_owner.as_ref().and_then(|duty| open.quorum_before(duty));
    }

    let mut tests = BTreeMap::<ThresholdId, Vec<Test>>::new();
    for step in open.doing(&Deeds::CommittingMarked).filter(|step| step.is_owner) {
        let mut counting = open.rule(step).counting.iter().enumerate();
        let Some((index, &Counting::Replicated(register, threshold))) =
            counting.find(|(_, counting)| matches!(counting, Counting::Replicated(..)))
        else {
            return Ok(Alarm::AppliesWithoutQuorum.into());
        };
        tests.entry(threshold).or_default().push((step, index, register));
    }

    let mut of_leaders = None;
    for (threshold, tests) in tests {
        let Some(deeds) = open.deeds_of_members(tests) else {
            return Ok(Alarm::AppliesWithoutQuorum.into());
        };
        let copies = Quorum { threshold, duty: open.duty(deeds) };
        let quorums = [copies].into_iter().chain(election.clone()).collect();
        let case = Case { quorums, duty_of_owner: duty_of_owner.clone() };

        let world = worlds.of_case(runs, &case)?;
        let mut committed = world.rules(rules).flat_map(|rule| &rule.log_effects.committed);
        if committed.any(|chain| chain.fork == Some(Length::Short)) {
            return Ok(log_alarms::cause(rules, &case, &world).into());
        }
        of_leaders = of_leaders.or_else(|| incomplete_leader(rules, &world));
    }
    Ok(Commitment { of_agreement: None, of_leaders })
}

/// Returns true if a process other than the owner may have L as a decisive output.
fn is_counted_by_other(world: &World, rules: &Rules) -> bool {
    let counts = |rule: usize| rules.rules[rule].log_effects.decisive.contains(&Chain::MARKED);
    world.followed.iter().any(|&(rule, is_owner)| !is_owner && counts(rule))
}

/// Looks for a process that has led a term above c, and lacks one of the first k entries of L. The
/// leaders of the terms up to c owe nothing, unless those entries are committed in a term below c.
fn incomplete_leader(rules: &Rules, world: &World) -> Option<Alarm> {
    if world.rules(rules).any(|rule| rule.log_effects.commits_early) {
        return Some(Alarm::CommitsInEarlierTerm);
    }

    let mut is_followed = vec![false; rules.rules.len()];
    for &(rule, _) in &world.followed {
        is_followed[rule] = true;
    }
    let edges = |state: usize| rules.edges[state].iter().filter(|edge| is_followed[edge.rule]);

    let leads_later =
        |rule: &Rule| rule.leads.iter().any(|(_, term)| *term == Some(Ordering::Greater));
    let states = BTreeSet::from_iter(world.nodes.all.iter().map(|node| node.state));
    let mut pending = Vec::from_iter(states.into_iter().flat_map(edges));
    pending.retain(|edge| leads_later(&rules.rules[edge.rule]));

    let mut reached = BTreeSet::new();
    while let Some(edge) = pending.pop() {
        if rules.rules[edge.rule].log_effects.has_incomplete_log {
            return Some(Alarm::LeaderLacksEntry);
        }
        if reached.insert(edge.target) {
            pending.extend(edges(edge.target));
        }
    }
    None
}
