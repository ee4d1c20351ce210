//! The section "Logs" of decision 0079.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use rustc_hash::FxHashSet;

use super::closure::{Assumptions, explore};
use super::open_world::{AllRuns, OpenWorld, Reaching, moves, unmarked};
use super::rules::{Arrow, Ending, Move, Rules};
use super::voters::Use;
use crate::marked::log_classes::{Chain, Length};

/// Checks that no handler fails, and with `forbids_disagreement` also the agreement of the logs.
/// Leader completeness rests on that.
pub(super) fn check(
    all_runs: &AllRuns<'_>,
    forbids_disagreement: bool,
    has_complete_leaders: bool,
) -> Result<(), String> {
    let rules = all_runs.rules;
    if rules.moves.items.iter().any(|step| step.ending == Ending::Failure) {
        return Err("a handler can fail".into());
    }

    if rules.has_leaders {
        return Err("the owner is the leader of c, and need not be the one with L".into());
    }

    let open = all_runs.open_world();
    check_entries(open)?;
    if forbids_disagreement { check_agreement(open, has_complete_leaders) } else { Ok(()) }
}

/// Lemma 6. Checks that a term and an index name at most one entry.
fn check_entries(open: &OpenWorld<'_>) -> Result<(), String> {
    let rules = open.rules;
    if rules.moves.items.iter().all(|step| step.log_use.rivals.is_empty()) {
        return Ok(());
    }

    let duty = open.duty(open.doing(|step| step.log_use.rivals.contains(&Chain::MARKED)));
    let election = duty.as_ref().and_then(|duty| open.last_quorum(duty));
    let quorums = [election.as_ref(), None];

    let mut has_rival = false;
    let assumed = Assumptions { quorums, duty_of_owner: duty.as_ref(), ..open.assumed };
    explore(rules, assumed, |action, is_due| {
        has_rival |= rules.step(action.arrow).log_use.rivals.len() > usize::from(is_due);
    });
    if has_rival {
        return Err("two entries can have the same term and index".into());
    }
    Ok(())
}

/// Checks that no two outputs differ at any index.
fn check_agreement(open: &OpenWorld<'_>, has_complete_leaders: bool) -> Result<(), String> {
    // Lemma 7.
    let rules = open.rules;
    let without_decisive =
        moves(rules, unmarked(false, &|step, _| !step.log_use.decisive.is_empty()));
    if without_decisive.iter().any(|step| !step.log_use.outputs.is_empty()) {
        return Err("entries can be applied without a decisive step".into());
    }

    let is_too_low = |step: &Move, _| {
        step.log_use.decisive.iter().any(|chain| chain.term == Some(Ordering::Less))
    };

    // With owned ballots, the process that draws c can be the owner if no other one counts L.
    let mut is_owned = !rules.has_epochs;
    if is_owned {
        explore(rules, unmarked(true, &is_too_low), |action, _| {
            let counts = rules.step(action.arrow).log_use.decisive.contains(&Chain::MARKED);
            is_owned &= action.is_owner || !counts;
        });
    }
    let assumed = unmarked(is_owned, &is_too_low);
    let marked_steps = open.doing(|step| step.log_use.decisive.contains(&Chain::MARKED));

    let mut by_threshold = BTreeMap::<usize, Vec<Reaching>>::new();
    for &action in marked_steps.iter().filter(|action| action.is_owner) {
        let uses = &open.step(action).log.uses;
        let index = uses.iter().position(|(_, used)| matches!(used, Use::Copies { .. }));
        let test = (action, index.ok_or("entries can be applied that no quorum has")?);
        by_threshold.entry(open.threshold_of(test)).or_default().push(test);
    }

    let duty = open.duty(marked_steps);
    let election = duty.as_ref().filter(|_| !is_owned).and_then(|duty| open.last_quorum(duty));
    for (threshold, tests) in by_threshold {
        let (deeds, _) = open.deeds(tests).ok_or("copies are counted in a forgotten set")?;
        let copies = open.marked(&rules.arithmetic.thresholds[threshold], Some(deeds));

        let quorums = [Some(&copies), election.as_ref()];
        let mut possible = FxHashSet::default();
        let case = Assumptions { quorums, duty_of_owner: duty.as_ref(), ..assumed };
        explore(rules, case, |action, _| _ = possible.insert((action.from, action.arrow)));

        let mut outputs =
            possible.iter().flat_map(|(_, arrow)| &rules.step(*arrow).log_use.outputs);
        if outputs.any(|chain| chain.fork == Some(Length::Short)) {
            return Err("two different entries can be applied in one slot".into());
        }
        if has_complete_leaders {
            check_leaders(rules, &possible)?;
        }
    }
    Ok(())
}

/// Checks that whoever leads a term after one in which k entries are committed has those from then
/// on. `possible` has each arrow of a case, with the state that it leaves.
fn check_leaders(rules: &Rules, possible: &FxHashSet<(usize, Arrow)>) -> Result<(), String> {
    let mut has_led = vec![false; rules.arrows.len()];
    let mut has_grown = true;
    while std::mem::take(&mut has_grown) {
        for &(from, arrow) in possible {
            let step = rules.step(arrow);
            if step.log_use.has_early_output {
                return Err("an entry can be committed in a term before its quorum".into());
            }

            if has_led[from] || step.leads.iter().any(|(term, _)| *term > Some(Ordering::Equal)) {
                if step.log_use.lacks_entry {
                    return Err("a later leader can lack a committed entry".into());
                }
                has_grown |= !std::mem::replace(&mut has_led[arrow.to], true);
            }
        }
    }
    Ok(())
}
