//! Verifies a decision table against every execution of the model.

use std::collections::{HashMap, HashSet};

use super::VerifiedCertificateSummary;
use super::round_choices::{AdversaryRoundChoice, ReceivedMessages, round_choices};
use super::table_check_state::{DecisionTableContext, GlobalState, ViewIndex};
use crate::certificate::{DecisionMap, Question, RoundModel};

/// Checks that a decision table satisfies agreement, validity and the decision deadlines in every
/// execution.
pub(super) fn verify_table(
    question: &Question,
    table: &DecisionMap,
) -> Result<VerifiedCertificateSummary, String> {
    let view_index = index_views(question, table)?;
    let context = DecisionTableContext { question, table, view_index: &view_index };
    let proposals = (u64::from(question.k) + 1).pow(question.n.into());
    if proposals.saturating_mul(faulty_sets(question).len() as u64) > INITIAL_STATES_MAX {
        return Err("there are too many initial configurations to check".into());
    }
    let mut states: HashSet<GlobalState> = initial_states(question, table.names).collect();
    for round in 1..question.rounds {
        let mut next = HashSet::new();
        for state in &states {
            for choice in round_choices(&context, state, round)? {
                add_successors(&context, state, &choice, round, &mut next)?;
            }
        }
        states = next;
        states.iter().try_for_each(|state| check_deadline(question, state, round))?;
    }
    let mut heard = HashMap::new();
    for state in &states {
        for choice in round_choices(&context, state, question.rounds)? {
            check_last_round(&context, state, &choice, &mut heard)?;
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
/// The maximum number of combinations of input vector and initial faulty set for which a decision
/// table is verified.
const INITIAL_STATES_MAX: u64 = 1 << 20;

/// Validates the shape of a decision table and indexes the views of each round.
fn index_views<'t>(
    question: &Question,
    table: &'t DecisionMap,
) -> Result<Vec<ViewIndex<'t>>, String> {
    if table.views.len() != usize::from(question.rounds) {
        return Err(format!("the table is not one of {} rounds", question.rounds));
    }
    let last = &table.views[table.views.len() - 1];
    let values = |value: &u8| u16::from(*value) <= question.k;
    if table.decisions.len() != last.len() || !table.decisions.iter().all(values) {
        let k = question.k;
        return Err(format!("the table does not have a decision of 0 to {k} for each last view"));
    }
    let rounds = if question.early.is_empty() { 0 } else { table.views.len() - 1 };
    let mut earlier = table.earlier.iter().zip(&table.views);
    let fits = earlier.all(|(earlier, views)| earlier.len() == views.len());
    let mut values = table.earlier.iter().flatten().filter_map(|value| u8::try_from(*value).ok());
    if table.earlier.len() != rounds || !fits || values.any(|value| u16::from(value) > question.k) {
        return Err("the table's early decisions do not match the question".into());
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
    let Question { model, n, f, .. } = *question;
    let omits = matches!(model, RoundModel::Omission | RoundModel::GeneralOmission);
    let lies = model.is_byzantine();
    let sets = 0..if omits || lies { 1_u64 << n } else { 1 };
    let few = |set: &u64| {
        let count = set.count_ones();
        count <= u32::from(f) && (!lies || count == u32::from(f))
    };
    sets.filter(few).collect()
}

/// Iterates over every combination of input vector and initial faulty set.
fn initial_states(question: &Question, names: bool) -> impl Iterator<Item = GlobalState> {
    let Question { model, n, k, .. } = *question;
    let n = usize::from(n);
    let lies = model.is_byzantine();
    let marked = move |bits: u64| (0..n).map(move |p| bits >> p & 1 == 1).collect::<Vec<bool>>();
    let values = u64::from(k) + 1;
    faulty_sets(question).into_iter().flat_map(move |bits| {
        (0..values.pow(n as u32)).map(move |proposals| {
            let input = |p: usize| (proposals / values.pow(p as u32) % values) as i32;
            let index_of =
                |p: usize| input(p) + if names { (values as usize * p) as i32 } else { 0 };
            let liar = |p: usize| lies && bits >> p & 1 == 1;
            let views = (0..n).map(|p| Some(index_of(p)).filter(|_| !liar(p))).collect();
            let mut counted = (0..n).filter(|p| !liar(*p)).map(input);
            let first = counted.next().unwrap_or(0);
            let order = model == RoundModel::LateOrder;
            let same = k == 1 && (order || counted.all(|input| input == first));
            let unanimous_input = same.then_some(first as u8);
            let decided = vec![None; n];
            canonical(
                names,
                GlobalState { views, faulty: marked(bits), lost: 0, unanimous_input, decided },
            )
        })
    })
}

/// Sorts the processes of a state if views are anonymous, so that symmetric states are equal.
fn canonical(names: bool, mut state: GlobalState) -> GlobalState {
    if !names {
        let each = state.views.into_iter().zip(state.faulty).zip(state.decided);
        let mut each: Vec<_> = each.collect();
        each.sort_unstable();
        let pairs: Vec<_>;
        (pairs, state.decided) = each.into_iter().unzip();
        (state.views, state.faulty) = pairs.into_iter().unzip();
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
    let DecisionTableContext { question, table, view_index } = context;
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
    let early = |index: i32| u8::try_from(*table.earlier.get(at)?.get(index as usize)?).ok();
    // Decisions are irrevocable. That of a crashed process matters only for uniform agreement.
    let decide = |before: Option<u8>, views: Option<i32>| match views {
        Some(index) => before.or_else(|| early(index)),
        None => before.filter(|_| question.uniform),
    };
    let after = |views: Vec<Option<i32>>| {
        let decided =
            state.decided.iter().zip(&views).map(|(before, views)| decide(*before, *views));
        let (decided, faulty) = (decided.collect(), state.faulty.clone());
        canonical(
            table.names,
            GlobalState {
                views,
                faulty,
                decided,
                lost: choice.lost,
                unanimous_input: state.unanimous_input,
            },
        )
    };
    next.extend(all.into_iter().map(after));
    Ok(())
}

/// Checks that the correct processes have decided if their deadline has passed, assuming no more
/// failures.
fn check_deadline(question: &Question, state: &GlobalState, round: u16) -> Result<(), String> {
    let correct = |p: &usize| state.views[*p].is_some() && !state.faulty[*p];
    let all = 0..state.views.len();
    let faulty = all.clone().filter(|p| !correct(p)).count();
    let late = question.deadline(faulty) <= round;
    match all.filter(correct).find(|p| late && state.decided[*p].is_none()) {
        Some(p) => Err(format!(
            "{faulty} processes are faulty, and p{p} has not decided after round {round}"
        )),
        None => Ok(()),
    }
}

/// A cache of the bit mask of input values that occur in a view, by round and index in the decision
/// table.
type HeardValuesCache = HashMap<(usize, i32), u32>;

/// Returns the bit mask of the input values that occur in a view.
fn heard_of(
    context: &DecisionTableContext<'_>,
    round: usize,
    index: i32,
    known: &mut HeardValuesCache,
) -> u32 {
    let Some(before) = round.checked_sub(1) else {
        return 1 << (index % (i32::from(context.question.k) + 1));
    };
    if let Some(heard) = known.get(&(round, index)) {
        return *heard;
    }
    let parts = &context.table.views[before][index as usize][usize::from(context.table.names)..];
    let parts = parts.iter().filter(|part| **part >= 0);
    let heard = parts.fold(0, |all, part| all | heard_of(context, before, *part, known));
    known.insert((round, index), heard);
    heard
}

/// Checks agreement and validity for every set of messages that a process can receive in the last
/// round. Processes receive independently, so it is an error if some k + 1 of them can decide k + 1
/// different values.
fn check_last_round(
    context: &DecisionTableContext<'_>,
    state: &GlobalState,
    choice: &AdversaryRoundChoice,
    heard: &mut HeardValuesCache,
) -> Result<(), String> {
    let DecisionTableContext { question, table, view_index } = context;
    let rounds = usize::from(question.rounds);
    let excused = choice.lost > 0 && state.unanimous_input == Some(1);
    let required = state.unanimous_input.filter(|_| !excused);
    let mut can = Vec::new();
    for (p, sets) in choice.heard.iter().enumerate() {
        let faulty = state.faulty[p];
        let counts = question.uniform || !faulty && !sets.is_empty();
        let mut decided = 0_u32;
        for value in state.decided[p].into_iter().filter(|_| counts) {
            decided |= decision_bit(value, required)?;
        }
        let open = counts && state.decided[p].is_none();
        for set in sets.iter().filter(|_| open) {
            let at = match index_of(table.names, p, set, state, &view_index[rounds - 1]) {
                // A process whose view proves it faulty need not decide.
                Err(_) if faulty => continue,
                at => at?,
            };
            let value = table.decisions[at as usize];
            if question.k > 1 && heard_of(context, rounds, at, heard) >> value & 1 == 0 {
                return Err(format!("view {at} of the last round decides {value}, unheard of"));
            }
            decided |= decision_bit(value, required)?;
        }
        can.push(decided);
    }
    if can_all_differ(&can, 0, question.k) {
        return Err(format!(
            "processes that have seen {:?} before the last round can decide 0 to {}",
            state.views, question.k
        ));
    }
    Ok(())
}

/// Returns a decision as a bit mask, or an error if validity requires another value.
fn decision_bit(value: u8, required: Option<u8>) -> Result<u32, String> {
    match required.filter(|required| *required != value) {
        Some(required) => Err(format!("all propose {required}, and {value} can be decided")),
        None => Ok(1 << value),
    }
}

/// Returns whether each value from `value` to `last` can be decided by a different process, given
/// the bit mask of each process's possible decisions.
fn can_all_differ(can: &[u32], value: u16, last: u16) -> bool {
    value > last
        || (0..can.len()).any(|p| {
            let others = || [&can[..p], &can[p + 1..]].concat();
            can[p] >> value & 1 == 1 && can_all_differ(&others(), value + 1, last)
        })
}
