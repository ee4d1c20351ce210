//! Verifies a decision table against every execution of the model.

use std::collections::{HashMap, HashSet};

use super::VerifiedCertificateSummary;
use super::round_choices::{AdversaryRoundChoice, ReceivedMessages, round_choices};
use super::table_check_state::{DecisionTableContext, GlobalState, ViewIndex};
use crate::certificate::{DecisionMap, Question, RoundModel};

/// Checks that a decision table satisfies agreement and validity in every execution.
pub(super) fn verify_table(
    question: &Question,
    table: &DecisionMap,
) -> Result<VerifiedCertificateSummary, String> {
    let view_index = index_views(question, table)?;
    let context = DecisionTableContext { question, table, view_index: &view_index };
    let mut states: HashSet<GlobalState> = initial_states(question, table.names).collect();
    for round in 1..question.rounds {
        let mut next = HashSet::new();
        for state in &states {
            for choice in round_choices(&context, state, round)? {
                add_successors(&context, state, &choice, round, &mut next)?;
            }
        }
        states = next;
    }
    for state in &states {
        for choice in round_choices(&context, state, question.rounds)? {
            check_last_round(&context, state, &choice)?;
        }
    }
    Ok(VerifiedCertificateSummary { checked: states.len() as u64 })
}

/// The largest number of processes for which a decision table is verified.
const TABLE_N_MAX: u16 = 12;
/// The largest number of processes for which a decision table is verified in a snapshot model.
const SNAPSHOT_N_MAX: u16 = 5;
/// The maximum number of successor states that the verifier enumerates for one choice of the
/// adversary.
const COMBINATIONS_MAX: usize = 1 << 24;

/// Validates the shape of a decision table and indexes the views of each round.
fn index_views<'t>(
    question: &Question,
    table: &'t DecisionMap,
) -> Result<Vec<ViewIndex<'t>>, String> {
    if table.views.len() != usize::from(question.rounds) {
        return Err(format!("the table is not one of {} rounds", question.rounds));
    }
    let last = &table.views[table.views.len() - 1];
    if table.decisions.len() != last.len() || table.decisions.iter().any(|value| *value > 1) {
        return Err("the table does not have a decision of 0 or 1 for each last view".into());
    }
    let snapshots = matches!(question.model, RoundModel::Snapshot | RoundModel::ImmediateSnapshot);
    if question.n > TABLE_N_MAX || snapshots && question.n > SNAPSHOT_N_MAX {
        return Err(format!("a table for {} processes is too large to be checked", question.n));
    }
    let order = question.model == RoundModel::LateOrder;
    let apart = order || question.model.is_two_generals() || question.model.is_byzantine();
    if apart && !table.names {
        return Err("this model is not symmetric, so the table needs names".into());
    }
    if question.model.is_byzantine() && question.f != 1 {
        return Err("a table can be checked against one traitor only".into());
    }
    let mut all = Vec::new();
    for (at, views) in table.views.iter().enumerate() {
        let mut places = HashMap::new();
        for (index, view) in (0..).zip(views) {
            if places.insert(view.as_slice(), index).is_some() {
                return Err(format!("view {index} of round {} is listed twice", at + 1));
            }
        }
        all.push(places);
    }
    Ok(all)
}

/// Returns the possible initial faulty sets as bit masks. Crashes are chosen round by round
/// instead.
fn faulty_sets(question: &Question) -> Vec<u64> {
    match question.model.is_byzantine() {
        true => (0..question.n).map(|traitor| 1 << traitor).collect(),
        false => vec![0],
    }
}

/// Iterates over every combination of input vector and initial faulty set.
fn initial_states(question: &Question, names: bool) -> impl Iterator<Item = GlobalState> {
    let Question { model, n, .. } = *question;
    let n = usize::from(n);
    let lies = model.is_byzantine();
    let marked = move |bits: u64| (0..n).map(move |p| bits >> p & 1 == 1).collect::<Vec<bool>>();
    faulty_sets(question).into_iter().flat_map(move |bits| {
        (0..1_i32 << n).map(move |proposals| {
            let input = |p: usize| proposals >> p & 1;
            let index_of = |p: usize| input(p) + if names { 2 * p as i32 } else { 0 };
            let liar = |p: usize| lies && bits >> p & 1 == 1;
            let views = (0..n).map(|p| Some(index_of(p)).filter(|_| !liar(p))).collect();
            let mut counted = (0..n).filter(|p| !liar(*p)).map(input);
            let first = counted.next().unwrap_or(0);
            let order = model == RoundModel::LateOrder;
            let same = order || counted.all(|input| input == first);
            let unanimous_input = same.then_some(first as u8);
            canonical(names, GlobalState { views, faulty: marked(bits), lost: 0, unanimous_input })
        })
    })
}

/// Sorts the processes of a state if views are anonymous, so that symmetric states are equal.
fn canonical(names: bool, mut state: GlobalState) -> GlobalState {
    if !names {
        // Such a model has no traitors.
        state.views.sort_unstable();
    }
    state
}

/// Returns the view of `p` after it receives the messages in `heard`, in the decision table's
/// encoding.
fn view(names: bool, p: usize, heard: &ReceivedMessages, state: &GlobalState) -> Vec<i32> {
    let received = |q: usize| state.views[q].or(heard.claim).filter(|_| heard.from[q]);
    let all = 0..state.views.len();
    if names {
        let cells = all.map(|q| received(q).unwrap_or(-1));
        return std::iter::once(p as i32).chain(cells).collect();
    }
    let mut others: Vec<i32> = all.filter(|q| *q != p).filter_map(received).collect();
    others.sort_unstable();
    state.views[p].into_iter().chain(others).collect()
}

fn index_of(
    names: bool,
    p: usize,
    heard: &ReceivedMessages,
    state: &GlobalState,
    view_index: &ViewIndex<'_>,
) -> Result<i32, String> {
    let view = view(names, p, heard, state);
    let known = view_index.get(view.as_slice()).copied();
    known.ok_or_else(|| format!("{view:?} can be seen, and the table does not have it"))
}

fn add_successors(
    context: &DecisionTableContext<'_>,
    state: &GlobalState,
    choice: &AdversaryRoundChoice,
    round: u16,
    next: &mut HashSet<GlobalState>,
) -> Result<(), String> {
    let combinations =
        choice.heard.iter().try_fold(1, |all: usize, p| all.checked_mul(p.len().max(1)));
    if combinations.is_none_or(|combinations| combinations > COMBINATIONS_MAX) {
        return Err("one round has too many outcomes to check".into());
    }
    let DecisionTableContext { table, view_index, .. } = context;
    let at = usize::from(round) - 1;
    let mut all: Vec<Vec<Option<i32>>> = vec![Vec::new()];
    for (p, sets) in choice.heard.iter().enumerate() {
        let mut options = Vec::new();
        for heard in sets {
            options.push(Some(index_of(table.names, p, heard, state, &view_index[at])?));
        }
        if sets.is_empty() {
            options.push(None);
        }
        let longer = all
            .iter()
            .flat_map(|views| options.iter().map(|option| [&views[..], &[*option]].concat()));
        all = longer.collect();
    }
    let after = |views: Vec<Option<i32>>| {
        let faulty = state.faulty.clone();
        canonical(
            table.names,
            GlobalState {
                views,
                faulty,
                lost: choice.lost,
                unanimous_input: state.unanimous_input,
            },
        )
    };
    next.extend(all.into_iter().map(after));
    Ok(())
}

/// Checks agreement and validity for every set of messages that a process can receive in the last
/// round. Processes receive independently, so it is an error if two of them can decide differently.
fn check_last_round(
    context: &DecisionTableContext<'_>,
    state: &GlobalState,
    choice: &AdversaryRoundChoice,
) -> Result<(), String> {
    let DecisionTableContext { question, table, view_index } = context;
    let rounds = usize::from(question.rounds);
    let excused = choice.lost > 0 && state.unanimous_input == Some(1);
    let required = state.unanimous_input.filter(|_| !excused);
    // For each value, the processes that can decide it, as a bit mask.
    let mut deciders = [0_u32; 2];
    for (p, sets) in choice.heard.iter().enumerate() {
        for set in sets {
            let at = index_of(table.names, p, set, state, &view_index[rounds - 1])?;
            let value = table.decisions[at as usize];
            if let Some(required) = required.filter(|required| *required != value) {
                return Err(format!("all propose {required}, and {value} can be decided"));
            }
            deciders[usize::from(value)] |= 1 << p;
        }
    }
    if !deciders.contains(&0) && (deciders[0] | deciders[1]).count_ones() > 1 {
        return Err(format!(
            "processes that have seen {:?} before the last round can decide 0 and 1",
            state.views
        ));
    }
    Ok(())
}
