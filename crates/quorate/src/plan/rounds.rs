//! The strategy for a protocol in synchronous rounds.

use quorate_kernel::{Faults, Group};

use super::scheduler::Scheduler;
use super::unbounded::SEARCHED_UNASKED;
use super::{follow_up, guided};
use crate::engine::{Engine, RoundsRunner, tight_groups};
use crate::error::Result;
use crate::experiment::Experiment;
use crate::question::{Max, Question};
use crate::work::Work;

/// The work of the random runs of each group that tolerates one fault more.
const LARGER_GROUP_WORK: Work = Work::seconds(0.1);

/// Searches the group, and its neighbours if it is open: not every error shows in the smallest.
pub(super) fn check(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    let Group { n, f } = asked.group;
    let runner = RoundsRunner::new(asked)?;
    runner.check_searchable()?;
    if !asked.has_variations {
        // Against several traitors in a large group, the search may never come to an end.
        if asked.faults == Faults::Byzantine && f > 1 && n > SEARCHED_UNASKED {
            guided::sample(scheduler, asked)?;
        }
        return search_if_clean(scheduler, "search", asked);
    }
    if asked.descriptor.slow_groups.contains(&(n, f)) {
        guided::sample(scheduler, asked)?;
    } else {
        search_if_clean(scheduler, "search", asked)?;
    }
    let near = [(n, 0), (n + 1, f), (n, f + 1), (n + 1, f + 1)].map(|(n, f)| Group { n, f });
    let near = Vec::from_iter(near.into_iter().filter(|group| is_other_group(asked, *group)));
    let others = near.iter().map(|group| asked.question.clone().group(*group));
    for question in others.chain(claims_with_a_parameter(asked, &near)) {
        search_if_clean(scheduler, "other group", &asked.with(question)?)?;
    }
    follow_up::variations(scheduler, asked)?;
    // If one fault more needs a larger group, that gets random runs.
    if near.iter().all(|group| group.f <= f) && !runner.lists_many_lies() {
        let larger = tight_groups(asked)
            .into_iter()
            .filter(|group| group.f > f && is_other_group(asked, *group))
            .filter_map(|group| asked.with(asked.question.clone().group(group)).ok());
        for experiment in larger {
            if scheduler.ledger.is_clean() && RoundsRunner::new(&experiment).is_ok() {
                scheduler.run(
                    "larger group",
                    &experiment,
                    Engine::Sample,
                    Some(LARGER_GROUP_WORK),
                )?;
            }
        }
    }
    Ok(())
}

fn search_if_clean(
    scheduler: &mut Scheduler,
    purpose: &'static str,
    experiment: &Experiment,
) -> Result<()> {
    if scheduler.ledger.is_clean() {
        scheduler.run(purpose, experiment, Engine::Rounds, None)?;
    }
    Ok(())
}

/// Returns true for another group that the question and the protocol allow, and that is not slow.
fn is_other_group(asked: &Experiment, group: Group) -> bool {
    let crashes_max = asked.question.bounds.max_crashes.and_then(Max::count);
    let is_slow = asked.descriptor.slow_groups.iter().any(|&(n, f)| group.n >= n && group.f >= f);
    group != asked.group
        && group.f < group.n
        && crashes_max.is_none_or(|max| group.f <= max.into())
        && (asked.descriptor.bound.admits)(group)
        && !is_slow
}

/// Returns a question for each claim that needs a parameter, in the last group that it covers.
fn claims_with_a_parameter(asked: &Experiment, groups: &[Group]) -> Vec<Question> {
    let subject = &asked.question.subject;
    let questions = asked.descriptor.claims.iter().filter_map(|claim| {
        let (key, value) = claim.only.filter(|(key, _)| !subject.set.contains_key(*key))?;
        let group = groups.iter().rfind(|group| (claim.within.admits)(**group))?;
        let question = asked.question.clone().group(*group).set(key, value);
        let is_required = subject.require.is_empty()
            || subject.require.iter().any(|name| name == claim.requirement);
        is_required.then(|| question.require(claim.requirement))
    });
    questions.collect()
}
