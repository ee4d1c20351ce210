//! Enumerates the adversary's choices in a round, for checking a decision table.

use super::claimable_views;
use super::model_conditions::check_round_pattern;
use super::table_check_state::{DecisionTableContext, GlobalState};
use crate::certificate::{Question, RoundModel};

/// One choice of the adversary in a round: for each surviving process, the sets of messages that it
/// may receive, independently of the others.
pub(super) struct AdversaryRoundChoice {
    pub(super) heard: Vec<Vec<ReceivedMessages>>,
    /// The number of messages that two generals have lost so far, capped at 1 unless the model
    /// bounds the number of losses. It is 0 in the other models.
    pub(super) lost: u16,
}

/// The messages that one process receives in a round.
pub(super) struct ReceivedMessages {
    /// For each sender, whether the receiving process gets its message in this round.
    pub(super) from: Vec<bool>,
    /// The index, in the decision table, of the view that the Byzantine process claims to this
    /// receiver.
    pub(super) claim: Option<i32>,
}

/// Returns the adversary's choices from `state` in a round.
pub(super) fn round_choices(
    context: &DecisionTableContext<'_>,
    state: &GlobalState,
    round: u16,
) -> Result<Vec<AdversaryRoundChoice>, String> {
    let n = state.views.len();
    match context.question.model {
        RoundModel::LateSigned => {
            Err("tables cannot be checked against traitors with late messages".into())
        }
        RoundModel::Byzantine | RoundModel::Signed => {
            let claims = claimable_views::claims(context, state, round - 1)?;
            let heard =
                |claim: &Option<i32>| ReceivedMessages { from: vec![true; n], claim: *claim };
            let hears = |p: usize| match state.views[p] {
                Some(_) => claims.iter().map(heard).collect(),
                None => Vec::new(),
            };
            let heard = (0..n).map(hears).collect();
            Ok(vec![AdversaryRoundChoice { heard, lost: 0 }])
        }
        RoundModel::Crash | RoundModel::Late | RoundModel::LateOrder => {
            Ok(independent_choices(context.question, state))
        }
        _ => Ok(patterns(context.question, state, round)),
    }
}

/// Returns the adversary's choices for a round, in a model in which what each process receives is
/// independent once the crashing processes are fixed.
fn independent_choices(question: &Question, state: &GlobalState) -> Vec<AdversaryRoundChoice> {
    let Question { model, n, f, .. } = *question;
    let (n, f) = (usize::from(n), usize::from(f));
    let alive = |p: usize| state.views[p].is_some();
    let may_crash = |bits: &u64| {
        let crashes = |p: usize| bits >> p & 1 == 1;
        (0..n).all(|p| alive(p) || !crashes(p))
            && (0..n).filter(|p| !alive(*p) || crashes(*p)).count() <= f
    };
    let late = matches!(model, RoundModel::Late | RoundModel::LateOrder);
    let most = if late { f } else { n };
    let to_choice = |bits: u64| {
        let stays = |p: usize| alive(p) && bits >> p & 1 == 0;
        let heard = |p: usize| {
            let unsure = |q: usize| alive(q) && p != q && (!stays(q) || late);
            let sets = sender_sets(n, |q| stays(q) && !unsure(q), unsure).into_iter();
            let few =
                |set: &ReceivedMessages| set.from.iter().filter(|hears| !**hears).count() <= most;
            sets.filter(|set| stays(p) && few(set)).collect()
        };
        AdversaryRoundChoice { heard: (0..n).map(heard).collect(), lost: 0 }
    };
    let crashing = 0..if model == RoundModel::Crash { 1_u64 << n } else { 1 };
    crashing.filter(may_crash).map(to_choice).collect()
}

/// Returns every joint heard-of pattern that a two-generals or snapshot model allows.
fn patterns(question: &Question, state: &GlobalState, round: u16) -> Vec<AdversaryRoundChoice> {
    let n = usize::from(question.n);
    let mut patterns: Vec<Vec<Vec<bool>>> = vec![Vec::new()];
    for p in 0..n {
        // With alternating senders, p1 receives in odd rounds and p0 in even ones.
        let deaf = question.model == RoundModel::LossInTurn && usize::from(round % 2) != p;
        let choices = sender_sets(n, |q| q == p, |q| q != p && !deaf);
        let choices: Vec<Vec<bool>> = choices.into_iter().map(|heard| heard.from).collect();
        let longer = patterns.iter().flat_map(|pattern| {
            choices.iter().map(|choice| [&pattern[..], std::slice::from_ref(choice)].concat())
        });
        patterns = longer.collect();
    }
    let most = patterns.iter().map(|pattern| pattern.iter().flatten().filter(|has| **has).count());
    let most = most.max().unwrap_or(0);
    let missing = |pattern: &[Vec<bool>]| pattern.iter().flatten().filter(|has| !**has).count();
    let admissible = patterns.into_iter().filter(|pattern| {
        let lost = missing(pattern) + usize::from(state.lost);
        let hears = |p: u16, q: u16| pattern[usize::from(p)][usize::from(q)];
        let few = question.model != RoundModel::LossFew || lost <= usize::from(question.f);
        few && check_round_pattern(question, round, hears).is_ok()
    });
    let to_choice = |pattern: Vec<Vec<bool>>| {
        let heard = pattern.iter().flatten().filter(|has| **has).count();
        let now = if question.model.is_two_generals() { (most - heard) as u16 } else { 0 };
        let lost = match question.model {
            RoundModel::LossFew => state.lost + now,
            _ => (state.lost + now).min(1),
        };
        let one = |from| vec![ReceivedMessages { from, claim: None }];
        AdversaryRoundChoice { heard: pattern.into_iter().map(one).collect(), lost }
    };
    admissible.map(to_choice).collect()
}

/// Returns every set of senders that contains all `sure` ones and any subset of the `unsure` ones.
fn sender_sets(
    n: usize,
    sure: impl Fn(usize) -> bool,
    unsure: impl Fn(usize) -> bool,
) -> Vec<ReceivedMessages> {
    let open: Vec<usize> = (0..n).filter(|q| unsure(*q)).collect();
    let set = |bits: u64| {
        let chosen =
            |q: usize| open.iter().position(|p| *p == q).is_some_and(|k| bits >> k & 1 == 1);
        ReceivedMessages { from: (0..n).map(|q| sure(q) || chosen(q)).collect(), claim: None }
    };
    (0..1 << open.len()).map(set).collect()
}
