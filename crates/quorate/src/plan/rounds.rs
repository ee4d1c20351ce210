//! The stages for a protocol in synchronous rounds.
//!
//! Rounds are finite, so one search covers every run of a group. What remains to plan is which
//! other groups to search if the question names none, because not every bug shows in the smallest.
//!
//! Terms:
//!
//! - A *variation* is the question with another group, model or parameter for which the protocol
//!   also claims to be correct. Its counterexample counts, and its proof does not. `has_variations`
//!   is true for a check that names no particular system, and so tries them.
//! - The *ledger* holds the evidence (the results) of a question's jobs so far. It is *clean* if
//!   nothing is violated and the user has not interrupted.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - A requirement is *claimed* if the protocol says that it holds in some model, and *promised* if
//!   it says so for the model of the question.
//! - A *traitor* is a Byzantine process, and a *lie* is a message that it sends in place of the
//!   honest one.
//! - The protocol's `bound`, such as n > 3f, *admits* the groups for which it claims to be correct.

use quorate_kernel::{Faults, Group};

use super::scheduler::Scheduler;
use super::{follow_up, guided};
use crate::engine::{Engine, RoundsRunner, tight_groups};
use crate::error::Result;
use crate::evidence::{Evidence, Explored};
use crate::experiment::Experiment;
use crate::question::{Question, SEARCHED_MAX};
use crate::scope::Limit;
use crate::work::Work;

/// The work of the random runs of each group that tolerates one fault more.
const LARGER_GROUP_WORK: Work = Work::seconds(0.1);

/// The work of the search for the requirements that a theorem has left open.
const REMAINDER_WORK: Work = Work::seconds(2.0);
/// The fewest processes among which several traitors have so many lies that random runs come first.
const LARGE_N: u16 = 7;

/// Searches the group of the question, and its neighbours if the question has variations.
pub(super) fn check(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    let Group { n, f } = asked.group;
    let runner = RoundsRunner::new(asked)?;

    // 1. The group of the question. The protocol declares in which a search would take too long.
    let is_searched = |evidence: &Evidence| matches!(evidence.explored, Explored::Rounds);
    if scheduler.ledger.evidence.iter().any(is_searched) || scheduler.ledger.is_proved() {
        // The stage of the theorem has left nothing to do.
    } else if scheduler.ledger.has_theorem() || scheduler.ledger.has_vacuous_theorem() {
        guided::sample(scheduler, asked)?;
        if n <= SEARCHED_MAX && scheduler.ledger.is_clean() {
            scheduler.run("search", asked, Engine::Rounds, Some(limited(asked, REMAINDER_WORK)))?;
        }
    } else if asked.has_variations && asked.descriptor.slow_groups.contains(&(n, f)) {
        runner.check_searchable()?;
        guided::sample(scheduler, asked)?;
    } else {
        runner.check_searchable()?;
        if !asked.has_variations && asked.faults == Faults::Byzantine && f > 1 && n >= LARGE_N {
            guided::sample(scheduler, asked)?;
        }
        search_if_clean(scheduler, "search", asked)?;
    }
    if !asked.has_variations {
        return Ok(());
    }

    // 2. The neighbouring groups, where a threshold that is off by one shows.
    let mut neighbours = Vec::new();
    for (n, f) in [(n, 0), (n + 1, f), (n, f + 1), (n + 1, f + 1)] {
        if is_other_group(asked, Group { n, f }) {
            neighbours.push(Group { n, f });
        }
    }
    let in_neighbours = neighbours.iter().map(|group| asked.question.clone().group(*group));
    for question in in_neighbours.chain(claims_with_a_parameter(asked, &neighbours)) {
        search_if_clean(scheduler, "other size", &asked.with(question)?)?;
    }

    // 3. The other values of the parameters.
    follow_up::variations(scheduler, asked)?;

    // 4. If no neighbour tolerates one fault more, the groups that do are too large to search.
    //    Even random runs are too slow there if each lie of a traitor must be listed.
    if neighbours.iter().all(|group| group.f <= f) && !runner.lists_many_lies() {
        sample_larger_groups(scheduler, asked)?;
    }
    Ok(())
}

/// Returns the limit of a search that is to take so much `work`. The inboxes of a large group
/// seldom recur, so an interpreter pays for nearly every step.
pub(super) fn limited(asked: &Experiment, work: Work) -> Work {
    if asked.is_larger_than_usual() {
        work.divided_by(asked.capabilities.handler_cost)
    } else {
        work
    }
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

/// Makes a few random runs of the smallest groups that tolerate more faults than the usual group.
fn sample_larger_groups(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    for group in tight_groups(asked) {
        if group.f <= asked.group.f || !is_other_group(asked, group) {
            continue;
        }

        // The user has not asked for this group, so it is no error if the protocol refuses it.
        let Ok(larger) = asked.with(asked.question.clone().group(group)) else { continue };
        if scheduler.ledger.is_clean() && RoundsRunner::new(&larger).is_ok() {
            scheduler.run("larger size", &larger, Engine::Sample, Some(LARGER_GROUP_WORK))?;
        }
    }
    Ok(())
}

/// Returns true for another group that the question and the protocol allow, and that is not slow.
fn is_other_group(asked: &Experiment, group: Group) -> bool {
    // In rounds, f is the bound on crashes.
    let crashes_max = asked.scope.limits.count(Limit::Crashes);
    let is_slow = asked.descriptor.slow_groups.iter().any(|&(n, f)| group.n >= n && group.f >= f);
    group != asked.group
        && group.f < group.n
        && crashes_max.is_none_or(|most| group.f <= most)
        && (asked.descriptor.bound.admits)(group)
        && !is_slow
}

/// Returns a question for each claim that holds only with some value of a parameter, in the last of
/// the `groups` that the claim covers. No other job would test such a claim.
fn claims_with_a_parameter(asked: &Experiment, groups: &[Group]) -> Vec<Question> {
    let subject = &asked.question.subject;

    let mut questions = Vec::new();
    for claim in asked.descriptor.claims.iter() {
        let Some((key, value)) = claim.only else { continue };
        let is_required = subject.require.is_empty()
            || subject.require.iter().any(|name| name == claim.requirement);
        if !is_required || subject.set.contains_key(key) {
            continue;
        }

        if let Some(group) = groups.iter().rfind(|group| (claim.within.admits)(**group)) {
            let question = asked.question.clone().group(*group).set(key, value);
            questions.push(question.require(claim.requirement));
        }
    }
    questions
}
