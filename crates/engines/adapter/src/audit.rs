//! Compares the table with real nodes, on other histories than those from which it was made.
//!
//! A difference shows that the adapter is not deterministic, or that its `state` omits something.
//! Agreement is evidence, and no proof.

use quorate_fuzzer::Random;

use crate::lines::{Answer, excerpt, written};
use crate::table::{DOWN, Id, Step, Table};

/// The lengths from which a walk draws its own. Most omissions show in the next step, but a counter
/// may need many.
const LENGTHS: [usize; 8] = [1, 1, 2, 2, 4, 8, 24, 64];

/// The characters that an error shows before the first difference of two lines.
const CONTEXT: usize = 60;

/// Walks at random for about so many `steps`. Returns how many were compared.
pub(crate) fn audit(
    table: &mut Table,
    steps: u64,
    random: &mut Random,
    is_stopped: &dyn Fn() -> bool,
) -> Result<u64, String> {
    let mut all = Vec::from_iter(table.steps.keys().copied());
    all.sort_unstable();
    let out_of = |state: Id| {
        &all[all.partition_point(|it| it.0 < state)..all.partition_point(|it| it.0 <= state)]
    };
    // Only a step into a state that has another history can lose something.
    let merges = table.steps.iter().filter(|&(key, &Step { to, .. })| {
        let state = table.states[to as usize];
        to != DOWN && *key != (state.parent, state.event) && !out_of(to).is_empty()
    });
    let merges = Vec::from_iter(merges.map(|(key, _)| *key));
    let mut done = 0;
    while done < steps && !all.is_empty() && !is_stopped() {
        let starts = if !merges.is_empty() && random.chance(7) { &merges } else { &all };
        // The first states have few steps, and are in most runs.
        let first = starts.len() >> random.pick(&[0, 0, 3, 6]);
        let (mut state, mut event) = starts[random.below(first)];
        let mut history = table.history(state);
        // Some walks have no replay, for which an adapter may load a saved copy.
        let replayed = if random.chance(1) { 0 } else { history.len() };
        let repeats = random.pick(&[0, 0, 4, 8]);
        for _ in 0..=random.pick(&LENGTHS) {
            history.push(event);
            state = table.steps[&(state, event)].to;
            if state == DOWN || out_of(state).is_empty() {
                break;
            } else if !(random.chance(repeats) && table.steps.contains_key(&(state, event))) {
                event = random.pick(out_of(state)).1;
            }
        }
        compare(table, &history, replayed)?;
        done += (history.len() - replayed) as u64;
    }
    Ok(done)
}

/// Gives a history to a new node, and compares all answers but those to the first `replayed`.
pub(crate) fn compare(table: &mut Table, history: &[Id], replayed: usize) -> Result<(), String> {
    let Some(mut found) = first_difference(table, history, replayed)? else { return Ok(()) };
    for at in (1..found.history.len() - 1).rev() {
        let mut shorter = found.history.clone();
        shorter.drain(at.min(shorter.len())..(at + 1).min(shorter.len()));
        found = first_difference(table, &shorter, 0)?.unwrap_or(found);
    }
    Err(explain(table, &found)?)
}

/// Compares what two starts of an adapter have answered to one history, which each table numbers
/// in its own way.
pub(crate) fn compare_tables(
    (table, history): (&Table, &[Id]),
    (other, theirs): (&Table, &[Id]),
) -> Result<(), String> {
    let answers = |table: &Table, history: &[Id]| {
        let steps = history.iter().scan(DOWN, |state, event| {
            let step = table.steps.get(&(*state, *event)).filter(|step| step.to != DOWN)?;
            *state = step.to;
            Some(written(table.status(step.to), &table.effects[step.effects as usize]))
        });
        Vec::from_iter(steps)
    };
    let (before, now) = (answers(table, history), answers(other, theirs));
    let Some(at) = before.iter().zip(&now).position(|(one, other)| one != other) else {
        return Ok(());
    };
    let why = "is not deterministic: after a new start, it answers the same events otherwise. Look \
        for two messages or two disks that have one text, and for a seed, an address or the id of \
        the process.";
    Err(table.after(why, &history[..=at]) + &contrast(&before[at], &now[at]))
}

/// A history to whose last event a node answers otherwise than the table.
struct Difference {
    history: Vec<Id>,
    /// The state of the table before that event.
    state: Id,
    /// The node's answer, as it was written and as it was read.
    answer: String,
    read: Answer,
}

/// Follows a history as far as the table has it.
fn first_difference(
    table: &mut Table,
    history: &[Id],
    replayed: usize,
) -> Result<Option<Difference>, String> {
    let mut state = DOWN;
    for (at, &event) in history.iter().enumerate() {
        let Some(&step) = table.steps.get(&(state, event)) else { break };
        if at >= replayed {
            let before = if at == replayed { &history[..at] } else { &[] };
            let answer = table.ask(table.process(state, event), before, event);
            let (answer, text) = answer.map_err(|why| table.after(&why, &history[..=at]))?;
            if !fits(table, step, &answer) {
                return Ok(Some(Difference {
                    history: history[..=at].into(),
                    state,
                    answer: text,
                    read: answer,
                }));
            }
        }
        state = step.to;
    }
    Ok(None)
}

fn fits(table: &Table, step: Step, answer: &Answer) -> bool {
    // The text of a panic may have an address in it.
    step.to == DOWN && answer.effects.panic.is_some()
        || answer.state == table.states[step.to as usize].fingerprint
            && answer.status == **table.status(step.to)
            && answer.effects == *table.effects[step.effects as usize]
}

/// Says whether the same history or only the same `state` has two answers.
fn explain(table: &mut Table, found: &Difference) -> Result<String, String> {
    let (&event, other) = found.history.split_last().expect("a history has its boot");
    let (first, step) = (table.history(found.state), table.steps[&(found.state, event)]);
    let (mut is_omission, mut answer) = (first != other, found.answer.clone());
    for _ in 0..8 {
        let (again, text) = table.ask(table.process(found.state, event), &first, event)?;
        is_omission &= fits(table, step, &again);
        answer = if text == found.answer { answer } else { text };
    }
    // The table has the first answer, except for the text of its `state`.
    let before = written(table.status(step.to), &table.effects[step.effects as usize]);
    let now = written(&found.read.status, &found.read.effects);
    let answers = match before == now {
        true => contrast(&answer, &found.answer),
        false => contrast(&before, &now),
    };
    if !is_omission {
        let why = "is not deterministic: it answers the same events in two ways. Look for a clock, \
            random numbers, the order of a hash map, memory that is never set, data that nodes \
            share, and whatever a replay skips or does not restore.";
        return Ok(table.after(why, &found.history) + &answers);
    }
    let [first, other, event] = [&first[..], other, &[event]].map(|events| table.listed(events));
    Ok(format!(
        "omits something from its `state`: add that, or leave the line out.\n\
         It has the same state after{first}\nand after{other}\n\
         but two answers to the next event:{event}{answers}"
    ))
}

/// Shows the first line in which two answers differ.
fn contrast(one: &str, other: &str) -> String {
    let own = |one: &str, other: &str| {
        one.lines().find(|line| other.lines().all(|it| it != *line)).map(String::from)
    };
    let mut lines = [own(one, other), own(other, one)];
    if one == other {
        return "\nThe answers differ in their lines `state`.".into();
    } else if lines == [None, None] {
        // Only the order of the lines differs, or how often one comes.
        let same = one.lines().zip(other.lines()).take_while(|(a, b)| a == b).count();
        lines = [one, other].map(|answer| answer.lines().nth(same).map(String::from));
    }
    let lines = lines.map(|line| line.unwrap_or("(no such line)".into()));
    let same = lines[0].chars().zip(lines[1].chars()).take_while(|(a, b)| a == b).count();
    let [one, other] = lines.map(|line| match same.saturating_sub(CONTEXT) {
        0 => excerpt(&line),
        skipped => excerpt(&String::from_iter(['…'].into_iter().chain(line.chars().skip(skipped)))),
    });
    format!("\nThe answers differ in:\n    {one}\n    {other}")
}
