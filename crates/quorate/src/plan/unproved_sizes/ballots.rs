//! Looks for a run at the sizes for which the proof of a protocol with ballots has failed.

use std::time::Duration;

use quorate_kernel::Group;
use quorate_kernel::any::is_no_panic;

use super::{Asker, OneSize, Smallest};
use crate::all_sizes::ballots::{has_log, have_all_inputs};
use crate::engine::TERMINATION;
use crate::error::Result;
use crate::evidence::Evidence;
use crate::plan::bounds::EACH;
use crate::question::{Max, Method, Question};

/// The largest group for which the proof for all ballots of one size is worth trying.
const SMALL_N_MAX: u16 = 3;

/// The largest group in which a run that violates termination is looked for.
const TURNS_N_MAX: u16 = 7;

/// Without a budget, so many sizes with more than two processes are checked.
const CHECKS_MAX: usize = 2;

/// The random runs for a larger group, and the time that it gets after them if there is no budget.
const LARGE_RUNS: u64 = 2_000;
const LARGE_TIME: Duration = Duration::from_secs(10);

/// The time for the search of a long duel if there is no budget. For Paxos it needs a few seconds.
const DUEL_TIME: Duration = Duration::from_secs(60);

/// Checks the sizes without a proof, from the smallest on, until one has a counterexample.
pub(super) fn examine(mut asker: Asker<'_>, theorem: &mut Evidence) -> Result<()> {
    if theorem.unproved().is_empty() {
        return Ok(());
    }

    let unproved = std::mem::take(&mut theorem.unproved_sizes);
    let mut smallest = Smallest { proved: unproved.proved, ..Smallest::default() };
    let mut checks = 0;
    for (group, names) in unproved.smallest {
        if asker.is_spent(checks, CHECKS_MAX) {
            break;
        }
        checks += usize::from(group.n > 2);

        let found = check_group(&mut asker, group, &names)?;
        if !found.violations.is_empty() {
            smallest.violations = found.violations;
            break;
        }
        if !found.is_proved {
            smallest.open.push(group);
        }
    }

    smallest.add_to(theorem);
    Ok(())
}

/// Checks some requirements in one group.
fn check_group(asker: &mut Asker<'_>, group: Group, names: &[String]) -> Result<OneSize> {
    let names = names.iter().filter(|name| !is_no_panic(name)).cloned().collect();
    let mut question = asker.question_about(group, names);

    if has_log(asker.asked) {
        return search_log(asker, group, question);
    }
    if group.n <= SMALL_N_MAX {
        let found = asker.ask(question.clone().rounds(Max::Any))?;
        if found.is_proved || !found.violations.is_empty() {
            return Ok(found);
        }
        return search_long_duel(asker, group, question);
    }

    // A random run of a large group may be cut off before all have decided, and would then seem to
    // violate termination.
    question.subject.require.retain(|name| name != TERMINATION);
    if question.subject.require.is_empty() {
        if group.n > TURNS_N_MAX {
            return Ok(OneSize::default());
        }
        return asker.ask(question.require(TERMINATION).rounds(Max::Any));
    }

    let swept = asker.ask(question.clone().method(Method::Sweep).runs(LARGE_RUNS))?;
    if !swept.violations.is_empty() {
        return Ok(swept);
    }

    question.budget.budget.get_or_insert(asker.asked.resources.elapsed() + LARGE_TIME);
    question.search.guided = Some(100);
    asker.ask(question)
}

/// Searches a group whose processes have logs. No search of those ends, because a leader may append
/// in each term. Most bugs need a leader to have two commands.
fn search_log(asker: &mut Asker<'_>, group: Group, mut question: Question) -> Result<OneSize> {
    if group.n <= 2 {
        // A search within these bounds proves nothing about the group.
        let found = asker.ask(question.max_timeouts(3).max_crashes(1))?;
        return Ok(OneSize { is_proved: false, ..found });
    }

    question.search.guided = Some(100);
    question.subject.set.entry(EACH.into()).or_insert_with(|| "2".into());
    asker.ask(question)
}

/// Searches the runs in which two of three processes propose different values, and each tries
/// twice. Some bugs need that many ballots, such as a count of votes that outlives its ballot. The
/// usual search spends its work on crashes and on a third proposer before it gets there.
fn search_long_duel(
    asker: &mut Asker<'_>,
    group: Group,
    mut question: Question,
) -> Result<OneSize> {
    let asked = asker.asked;
    question.subject.require.retain(|name| name != TERMINATION);

    // An interpreter would not get far enough in the time that a user waits.
    let is_compiled = asked.capabilities.handler_cost == 1;
    let has_duel = group == Group { n: 3, f: 1 } && have_all_inputs(asked);
    if !is_compiled || !has_duel || question.subject.require.is_empty() {
        return Ok(OneSize::default());
    }

    question.budget.budget.get_or_insert(asked.resources.elapsed() + DUEL_TIME);
    let duel = question.inputs(["0", "1", "-"]).rounds(2).max_timeouts(3).max_crashes(0);
    // A protocol with only one value has no such inputs.
    if asked.with(duel.clone()).is_err() {
        return Ok(OneSize::default());
    }

    // A search within these bounds proves nothing about the group.
    Ok(OneSize { is_proved: false, ..asker.ask(duel)? })
}
