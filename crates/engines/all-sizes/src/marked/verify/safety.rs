//! The section "Safety" of decision 0079, and that no handler fails.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use quorate_threshold::Threshold;
use rustc_hash::FxHashSet;

use super::closure::{Action, Assumptions, Marked, explore};
use super::open_world::{AllRuns, OpenWorld, Reaching, moves, unmarked};
use super::rules::{Ending, Move, Rules, Trigger};
use super::voters::Use;

/// Says why some moves must not all happen in one run.
type Check<'a> = &'a dyn Fn(&[&Move]) -> Result<(), String>;

/// Returns the moves of the early world without some.
fn early_moves(rules: &Rules, excludes: impl Fn(&Move) -> bool) -> Vec<&Move> {
    moves(rules, Assumptions { has_owner: false, ..unmarked(false, &|step, _| excludes(step)) })
}

/// Checks that no handler fails, and with `forbids_disagreement` also agreement. `decisive` is that
/// of the certificate.
pub(super) fn check_decisions(
    rules: &Rules,
    decisive: &[(String, Threshold)],
    forbids_disagreement: bool,
) -> Result<(), String> {
    let has_failure = rules.moves.items.iter().any(|step| step.ending == Ending::Failure);
    if !forbids_disagreement && !has_failure {
        return Ok(());
    }

    // For each message, the thresholds that make a step on it decisive.
    let thresholds = &rules.arithmetic.thresholds;
    let mut deciding = Vec::new();
    for message in &rules.messages {
        let is_listed =
            |index: &usize| decisive.contains(&(message.form.clone(), thresholds[*index].clone()));
        let candidates = (0..thresholds.len()).filter(|_| !message.shape.ballots.is_empty());
        deciding.push(Vec::from_iter(candidates.filter(is_listed)));
    }
    let decisive_use = |step: &Move| {
        let message = step.message()?;
        let is_decisive = |(_, used): &(usize, Use)| match used {
            Use::Reaches { threshold } => deciding[message].contains(threshold),
            _ => false,
        };
        let index = step.log.uses.iter().position(is_decisive)?;
        Some((index, rules.messages[message].shape.highest()))
    };
    let ballot = |step: &Move| decisive_use(step).map(|(_, ballot)| ballot);

    // Lemma 7.
    for step in early_moves(rules, |step| ballot(step).is_some()) {
        if step.ending == Ending::Failure {
            return Err("a handler can fail without a decisive step".into());
        }
        if forbids_disagreement && !step.decisions.is_empty() {
            return Err("a value can be decided without a decisive step".into());
        }
    }

    let check = |moves: &[&Move]| {
        let decided = BTreeSet::from_iter(moves.iter().flat_map(|step| &step.decisions));
        if forbids_disagreement && decided.len() > 1 {
            return Err("two values can be decided".into());
        }
        if moves.iter().any(|step| step.ending == Ending::Failure) {
            return Err("a handler can fail after a decisive step".into());
        }
        Ok(())
    };

    let is_too_low = |step: &Move, _| ballot(step) == Some(Ordering::Less);
    let open = OpenWorld::new(rules, unmarked(!rules.has_epochs, &is_too_low));
    let mut by_threshold = BTreeMap::<usize, Vec<Reaching>>::new();
    for &action in &open.actions {
        if let Some((index, Ordering::Equal)) = decisive_use(open.step(action)) {
            by_threshold
                .entry(open.threshold_of((action, index)))
                .or_default()
                .push((action, index));
        }
    }

    for (threshold, tests) in by_threshold {
        let (deeds, answers) = open.deeds(tests).unzip();
        let quorum = open.marked(&thresholds[threshold], deeds);
        let is_in_c = |step: &Move| ballot(step) == Some(Ordering::Equal);
        open.check_cases(&quorum, &answers.unwrap_or_default(), &is_in_c, &check)?;
    }
    Ok(())
}

/// Checks that no value is decided unless it is proposed.
pub(super) fn check_validity(rules: &Rules) -> Result<(), String> {
    for value in 0..rules.value_count {
        let moves = early_moves(rules, |step| step.trigger == Trigger::Input(value));
        if moves.iter().any(|step| step.decisions.contains(&value)) {
            return Err(format!("the value {value} can be decided without being proposed"));
        }
    }
    Ok(())
}

/// Checks that majorities vote for at most one value. Here c is the lowest ballot with a majority.
pub(super) fn check_one_value_chosen(rules: &Rules) -> Result<(), String> {
    if rules.has_vote_without_ballot {
        return Err("a vote can be reported for the default ballot".into());
    }

    let open = OpenWorld::new(rules, unmarked(!rules.has_epochs, &|_, _| false));
    for chosen in 0..rules.value_count {
        let check = |moves: &[&Move]| {
            let mut votes = moves.iter().flat_map(|step| &step.votes);
            if votes.any(|&(ballot, value)| ballot.is_ge() && value != chosen) {
                return Err(format!("another value can get a vote once {chosen} is chosen"));
            }
            Ok(())
        };

        let is_vote = |step: &Move| step.votes.contains(&(Ordering::Equal, chosen));
        let votes = open.doing(is_vote);
        let quorum = open.marked(&Threshold::majority(), Some(votes.clone()));
        open.check_cases(&quorum, &votes, &is_vote, &check)?;
    }
    Ok(())
}

/// Checks that no two processes lead in one term.
pub(super) fn check_one_leader(all_runs: &AllRuns<'_>, leadership: u8) -> Result<(), String> {
    let rules = all_runs.rules;
    if early_moves(rules, |_| false).iter().any(|step| step.leads.contains(&(None, leadership))) {
        return Err("a process can lead in the default ballot".into());
    }

    let leads = |step: &Move| step.leads.contains(&(Some(Ordering::Equal), leadership));
    let is_alone = |assumed| {
        let mut has_rival = false;
        explore(rules, assumed, |action, _| {
            has_rival |= !action.is_owner && leads(rules.step(action.arrow))
        });
        !has_rival
    };
    if !rules.has_epochs && is_alone(unmarked(true, &|_, _| false)) {
        return Ok(());
    }
    if rules.has_leaders {
        return Err("the owner is the leader of c, and need not be one of two that lead".into());
    }

    let open = all_runs.open_world();
    let duty = open.duty(open.doing(leads));
    let quorum = duty.as_ref().and_then(|duty| open.last_quorum(duty));
    let quorums = [quorum.as_ref(), None];
    if !is_alone(Assumptions { quorums, duty_of_owner: duty.as_ref(), ..open.assumed }) {
        return Err("two processes can lead in one term".into());
    }
    Ok(())
}

impl OpenWorld<'_> {
    /// Steps 2 to 4 of agreement. `answers` are the actions by which the members of the quorum do
    /// their duty on request, and the run has a move for which `is_marked` is true.
    fn check_cases(
        &self,
        quorum: &Marked,
        answers: &FxHashSet<Action>,
        is_marked: &dyn Fn(&Move) -> bool,
        check: Check<'_>,
    ) -> Result<(), String> {
        let rules = self.rules;
        let request_of = |message: usize| {
            let shape = &rules.messages[message].shape;
            (shape.pattern, &shape.ballots)
        };
        let causes = answers.iter().filter_map(|action| self.step(*action).message());
        let requests = BTreeSet::from_iter(causes.map(request_of));

        let is_owner_fixed = self.assumed.is_owned || rules.has_leaders;
        let excludes = |step: &Move, is_owner: bool| {
            let asks = step.sends.iter().any(|(_, sent)| requests.contains(&request_of(*sent)));
            (self.assumed.excludes)(step, is_owner) || asks && (is_owner || !is_owner_fixed)
        };
        let unasked = moves(rules, Assumptions { excludes: &excludes, ..self.assumed });

        let mut duties = vec![None];
        if !unasked.into_iter().any(is_marked) {
            let sending = |request| {
                self.doing(|step| step.sends.iter().any(|(_, sent)| request_of(*sent) == request))
            };
            duties = requests.iter().map(|request| self.duty(sending(*request))).collect();
        }

        for duty in duties {
            let with = |second: Option<&Marked>| {
                let quorums = [Some(quorum), second];
                check(&moves(
                    rules,
                    Assumptions { quorums, duty_of_owner: duty.as_ref(), ..self.assumed },
                ))
            };
            if let Err(why) = with(None) {
                let second = duty.as_ref().and_then(|duty| self.last_quorum(duty)).ok_or(why)?;
                with(Some(&second))?;
            }
        }
        Ok(())
    }
}
