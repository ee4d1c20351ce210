//! Queues, bags and stacks in which each value was put once, in n log n.
//!
//! A value is certainly in the container between the answer to its put and the request that takes
//! it out. A container can have been empty only where no value is certainly in it. In a queue,
//! nothing may come out before what was put in earlier (Henzinger, Sezgin and Vafeiadis,
//! "Aspect-oriented linearizability proofs", CONCUR 2013, theorem 1). A stack that is never empty
//! for a while has one value at its bottom for all that time; without it, the same holds for the
//! rest (Bouajjani, Emmi, Enea and Hamza, "On reducing linearizability to state reachability",
//! ICALP 2015, section 4).

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::ops::Range;

use rustc_hash::FxBuildHasher;

use crate::models::cover::Cover;
use crate::search::Span;

/// The answer of an operation that has none: it may take effect until then.
const OPEN: u32 = u32::MAX - 2;
/// The take of a value that stays, which is asked for behind all others and never answered.
const STAYS: u32 = u32::MAX - 1;

/// The most pushes that are counted as under way, over all moments.
const UNDER_WAY_MAX: usize = 1 << 25;

/// What comes out first.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Next {
    Oldest,
    Newest,
    Any,
}

/// An operation of a container. Values are numbers.
#[derive(Clone, Copy, Debug)]
pub(super) enum Act {
    Put(u32),
    /// It found this value.
    Take(u32),
    /// It found nothing.
    Empty,
    /// Nobody knows what it found.
    Guess,
}

/// The put and the take of a value, with their places and numbers.
#[derive(Clone, Copy, Debug)]
struct Life {
    put: (u32, u32),
    take: (u32, u32),
    by: [Option<u32>; 2],
}

impl Life {
    fn is_certain(&self) -> bool {
        self.put.1 < self.take.0
    }

    /// True if no answer says that it was taken out.
    fn is_lost(&self) -> bool {
        self.take.1 == u32::MAX
    }
}

/// A linearization, or a few operations that have none; nothing, if that needs a search.
pub(super) type Told = Option<Result<Vec<u32>, Vec<u32>>>;

fn ended(span: Span) -> u32 {
    span.returned.unwrap_or(OPEN)
}

/// Judges the operations on a container that is empty at first.
pub(super) fn judge(next: Next, all: &[(Act, Span)]) -> Told {
    let mut lives: HashMap<u32, Life, FxBuildHasher> = HashMap::default();
    for (at, (act, span)) in (0..).zip(all) {
        if let Act::Put(value) = act {
            let put = (span.invoked, ended(*span));
            let life = Life { put, take: (STAYS, u32::MAX), by: [Some(at), None] };
            if lives.insert(*value, life).is_some() {
                return None;
            }
        }
    }
    let (mut empty, mut guesses) = (Vec::new(), Vec::new());
    for (at, (act, span)) in (0..).zip(all) {
        match act {
            Act::Take(_) if span.returned.is_none() => return None,
            Act::Take(value) => {
                let Some(life) = lives.get_mut(value) else { return Some(Err(vec![at])) };
                if let Some(other) = life.by[1].replace(at) {
                    return Some(Err(vec![other, at]));
                }
                life.take = (span.invoked, ended(*span));
                if life.take.1 < life.put.0 {
                    return Some(Err(life.by.into_iter().flatten().collect()));
                }
            }
            Act::Empty => {
                empty.extend(span.returned.map(|returned| ((span.invoked, returned), at)))
            }
            Act::Guess => guesses.push((span.invoked, at)),
            Act::Put(_) => {}
        }
    }
    // What was put without an answer, and not found, was not put.
    let mut lives: Vec<Life> = lives.into_values().collect();
    lives.retain(|life| life.by[1].is_some() || life.put.1 != OPEN);
    lives.sort_unstable_by_key(|life| (life.put.1, life.put.0));
    let found = explain(next, &lives, &empty)?;
    if found.is_ok() || guesses.is_empty() {
        return Some(found);
    }
    guesses.sort_unstable();
    with_guesses(next, &lives, &empty, &guesses)
}

/// An answer that found nothing: its interval, and its number.
type Empty = ((u32, u32), u32);

/// How often deadlines are tightened before a search has to decide.
const REPAIRS_MAX: usize = 200;

/// Judges a container whose takes without an answer may have found the values that are lost.
/// `guesses` has their invocations and numbers, in order. The earliest deadline gets the first.
fn with_guesses(next: Next, lives: &[Life], empty: &[Empty], guesses: &[(u32, u32)]) -> Told {
    let mut due = deadlines(next, lives, empty);
    due.sort_unstable_by_key(|due| due.0);
    let is_missed = |at: &usize| guesses.get(*at).is_none_or(|guess| guess.0 > due[*at].0);
    if let Some(last) = (0..due.len()).find(is_missed) {
        let lost = due[..=last]
            .iter()
            .flat_map(|(_, life, because)| [&pins([&lives[*life]])[..], because].concat());
        return Some(Err(unique(lost.chain(guesses.iter().map(|guess| guess.1)).collect())));
    }
    // What is wrong if the first guess could take all that is lost is wrong whatever was found.
    let lenient = |life: &Life| Life { take: (guesses[0].0, u32::MAX), ..*life };
    let relaxed: Vec<Life> =
        lives.iter().map(|life| if life.is_lost() { lenient(life) } else { *life }).collect();
    if let Err(pins) = explain(next, &relaxed, empty)? {
        return Some(Err(unique(
            pins.into_iter().chain(guesses.iter().map(|guess| guess.1)).collect(),
        )));
    }
    let mut due: Vec<(u32, usize)> = due.into_iter().map(|(due, life, _)| (due, life)).collect();
    for _ in 0..REPAIRS_MAX {
        let mut guessed = lives.to_vec();
        for ((_, life), (invoked, at)) in due.iter().zip(guesses) {
            (guessed[*life].take.0, guessed[*life].by[1]) = (*invoked, Some(*at));
        }
        let pins = match explain(next, &guessed, empty)? {
            Ok(order) => return Some(Ok(order)),
            Err(pins) => pins,
        };
        // A lost value is in the way. It has to be gone earlier than it is now.
        let is_pinned = |life: &Life| life.by[0].is_some_and(|put| pins.contains(&put));
        let answers = guessed.iter().filter(|life| is_pinned(life)).map(|life| life.take.1);
        let in_the_way =
            (0..lives.len()).filter(|at| lives[*at].is_lost() && is_pinned(&lives[*at]));
        let life = in_the_way.max_by_key(|at| guessed[*at].take.0)?;
        let by = answers.filter(|answer| *answer > lives[life].put.1).min().unwrap_or(OPEN);
        due.retain(|(_, other)| *other != life);
        let by = by.min(guessed[life].take.0.checked_sub(1)?);
        due.insert(due.partition_point(|(other, _)| *other < by), (by, life));
        if due.len() > guesses.len() || guesses[0].0 > by {
            break;
        }
    }
    None
}

fn unique(mut pins: Vec<u32>) -> Vec<u32> {
    pins.sort_unstable();
    pins.dedup();
    pins
}

/// The lost values that must have been taken out: by when at the latest, their places in `lives`,
/// and the operations that show it. They were in the way of a take, or the container was empty.
fn deadlines(next: Next, lives: &[Life], empty: &[Empty]) -> Vec<(u32, usize, Vec<u32>)> {
    // Whatever begins after a value was put, and ends here, needs that value gone.
    let mut later: Vec<((u32, u32), Vec<u32>)> =
        empty.iter().map(|(span, at)| (*span, vec![*at])).collect();
    let found = || lives.iter().filter(|life| !life.is_lost());
    later.extend(
        found()
            .filter(|_| next == Next::Oldest)
            .map(|life| ((life.put.0, life.take.1), pins([life]))),
    );
    later.sort_unstable_by_key(|(span, _)| span.0);
    let mut soonest: Vec<usize> = (0..later.len()).collect();
    for at in (1..later.len()).rev() {
        if later[soonest[at]].0.1 < later[at - 1].0.1 {
            soonest[at - 1] = soonest[at];
        }
    }
    let mut lost: Vec<usize> = (0..lives.len()).filter(|at| lives[*at].is_lost()).collect();
    lost.sort_unstable_by_key(|at| lives[*at].put.0);
    // The values that are certainly below in a stack, by the answers to their takes.
    let (mut earlier, mut below) =
        (found().filter(|_| next == Next::Newest).peekable(), BTreeMap::new());
    let deadline = |at: usize| {
        let life = &lives[at];
        while let Some(other) = earlier.next_if(|other| other.put.1 < life.put.0) {
            below.insert(other.take.1, other);
        }
        let covered = below.range(life.put.1..).find(|(_, other)| other.take.0 > life.put.1);
        let covered = covered.map(|(by, other)| (*by, pins([*other])));
        let first = soonest.get(later.partition_point(|(span, _)| span.0 < life.put.1));
        let first = first.map(|first| (later[*first].0.1, later[*first].1.clone()));
        covered.into_iter().chain(first).min().map(|(by, because)| (by, at, because))
    };
    lost.into_iter().filter_map(deadline).collect()
}

/// Values are in the order in which their puts were answered.
fn explain(next: Next, lives: &[Life], empty: &[Empty]) -> Told {
    let certain: Vec<Life> = lives.iter().filter(|life| life.is_certain()).copied().collect();
    // The longest times in which some value is certainly there.
    let mut filled: Vec<(u32, u32)> = Vec::new();
    for life in &certain {
        match filled.last_mut().filter(|last| life.put.1 < last.1) {
            Some(last) => last.1 = last.1.max(life.take.0),
            None => filled.push((life.put.1, life.take.0)),
        }
    }
    // Each operation with its linearization point: a place among the events, and a rank there.
    let mut points: Vec<((u32, i64), Option<u32>)> = Vec::new();
    for &((invoked, returned), at) in empty {
        let before = filled[..filled.partition_point(|time| time.0 < invoked)].last();
        let point = before.map_or(invoked, |time| time.1.max(invoked));
        if point > returned {
            let chain = chain(&certain, invoked, returned).unwrap_or(certain);
            return Some(Err(pins(&chain).into_iter().chain([at]).collect()));
        }
        points.push(((point, i64::MAX), Some(at)));
    }
    let times = match next {
        Next::Oldest => return Some(queue(lives).map(|()| queue_order(lives, empty))),
        Next::Any => certain.iter().map(|life| (*life, life.put.1, life.take.0)).collect(),
        Next::Newest => match stack(&certain)? {
            Ok(times) => times,
            Err(pins) => return Some(Err(pins)),
        },
    };
    for (depth, (life, from, until)) in (1..).zip(times) {
        points.push(((from, depth), life.by[0]));
        points.push(((until, -depth), life.by[1].filter(|_| until != STAYS)));
    }
    // A value whose put and take overlap is taken out at once.
    for life in lives.iter().filter(|life| !life.is_certain()) {
        points.extend(life.by.map(|by| ((life.put.0.max(life.take.0), 0), by)));
    }
    points.sort_by_key(|(point, _)| *point);
    Some(Ok(points.into_iter().filter_map(|(_, at)| at).collect()))
}

/// A linearization of a queue that has one. A value is taken as early as it can be, and put as
/// late; of those that can be put, the one whose take is asked for first.
fn queue_order(lives: &[Life], empty: &[Empty]) -> Vec<u32> {
    enum Event {
        Offered(usize),
        Empty(u32),
        /// The put of this value must have taken effect now.
        Due(usize),
        Asked,
    }
    let mut events: Vec<(u32, Event)> =
        empty.iter().map(|(span, at)| (span.0, Event::Empty(*at))).collect();
    for (at, life) in lives.iter().enumerate() {
        let due = life.put.1.min(life.take.1);
        events.extend([(life.put.0, Event::Offered(at)), (due, Event::Due(at))]);
        events.extend((life.take.0 != STAYS).then_some((life.take.0, Event::Asked)));
    }
    events.sort_unstable_by_key(|(place, _)| *place);
    let (mut offered, mut inside) = (BTreeSet::new(), VecDeque::<usize>::new());
    let (mut order, mut waiting) = (Vec::new(), Vec::new());
    for (now, event) in events {
        match event {
            Event::Offered(at) => _ = offered.insert((lives[at].take.0, at)),
            Event::Empty(at) => waiting.push(at),
            Event::Due(_) | Event::Asked => {}
        }
        loop {
            while let Some(first) = inside.front().filter(|at| lives[**at].take.0 <= now) {
                order.extend(lives[*first].by[1]);
                inside.pop_front();
            }
            if inside.is_empty() {
                order.append(&mut waiting);
            }
            let is_due =
                matches!(event, Event::Due(at) if offered.contains(&(lives[at].take.0, at)));
            let Some((_, next)) = is_due.then(|| offered.pop_first()).flatten() else { break };
            order.extend(lives[next].by[0]);
            inside.push_back(next);
        }
    }
    order
}

fn pins<'l>(lives: impl IntoIterator<Item = &'l Life>) -> Vec<u32> {
    lives.into_iter().flat_map(|life| life.by).flatten().collect()
}

/// A few values of which one at least was there at any moment from one place to another.
fn chain(certain: &[Life], from: u32, until: u32) -> Option<Vec<Life>> {
    let (mut chain, mut at, mut reached) = (Vec::new(), 0, from);
    while reached <= until {
        let mut best: Option<Life> = None;
        while let Some(life) = certain.get(at).filter(|life| life.put.1 <= reached) {
            if best.is_none_or(|best| best.take.0 < life.take.0) {
                best = Some(*life);
            }
            at += 1;
        }
        let best = best.filter(|best| best.take.0 > reached)?;
        reached = best.take.0;
        chain.push(best);
    }
    Some(chain)
}

/// Nothing comes out of a queue before what was certainly put in earlier.
fn queue(lives: &[Life]) -> Result<(), Vec<u32>> {
    let mut later: Vec<&Life> = lives.iter().collect();
    later.sort_unstable_by_key(|life| life.put.0);
    let (mut at, mut last): (usize, Option<&Life>) = (0, None);
    for life in later {
        while let Some(earlier) = lives.get(at).filter(|earlier| earlier.put.1 < life.put.0) {
            if last.is_none_or(|last| last.take.0 < earlier.take.0) {
                last = Some(earlier);
            }
            at += 1;
        }
        if let Some(last) = last.filter(|last| life.take.1 < last.take.0) {
            return Err(pins([last, life]));
        }
    }
    Ok(())
}

/// A value, and the places at which it is pushed and popped.
type Stay = (Life, u32, u32);

/// Takes values away from the bottom, as long as there is one that can have been there. Returns
/// them with their times, each after those below it.
fn stack(certain: &[Life]) -> Option<Result<Vec<Stay>, Vec<u32>>> {
    let mut places: Vec<u32> = certain.iter().flat_map(|life| [life.put.1, life.take.0]).collect();
    places.sort_unstable();
    places.dedup();
    let cell = |place: u32| places.partition_point(|one| *one < place);
    let cells: Vec<Range<usize>> =
        certain.iter().map(|life| cell(life.put.1)..cell(life.take.0)).collect();
    let under_way = under_way(certain)?;
    let mut cover = Cover::new(places.len(), cells.iter().cloned());
    let mut is_left = vec![true; certain.len()];
    let (mut parts, mut stays) = (cover.parts(0..places.len()), Vec::new());
    while let Some(part) = parts.pop() {
        let (from, until) = (places[part.start], places[part.end]);
        let first = certain.partition_point(|life| life.put.1 < from);
        let spans = |at: &&u32| {
            let life = &certain[**at as usize];
            is_left[**at as usize] && life.take.0 <= until && until < life.take.1
        };
        let Some(bottom) = under_way[first].iter().find(spans).map(|at| *at as usize) else {
            let left = certain.iter().zip(&is_left).filter(|(_, is_left)| **is_left);
            let left: Vec<Life> = left.map(|(life, _)| *life).collect();
            let chain = chain(&left, from, until - 1).unwrap_or(left);
            return Some(Err(pins(&chain)));
        };
        is_left[bottom] = false;
        stays.push((certain[bottom], from, until));
        cover.remove(cells[bottom].clone());
        parts.extend(cover.parts(part));
    }
    Some(Ok(stays))
}

/// For each push, those under way when it was answered, with itself; nothing, if they are too many.
fn under_way(certain: &[Life]) -> Option<Vec<Vec<u32>>> {
    let mut asked: Vec<(u32, u32)> =
        (0..).zip(certain).map(|(at, life)| (life.put.0, at)).collect();
    asked.sort_unstable();
    let mut asked = asked.into_iter().peekable();
    let (mut now, mut count): (Vec<u32>, usize) = (Vec::new(), 0);
    let mut all = Vec::with_capacity(certain.len());
    for life in certain {
        while let Some((_, at)) = asked.next_if(|(place, _)| *place < life.put.1) {
            now.push(at);
        }
        now.retain(|at| certain[*at as usize].put.1 >= life.put.1);
        count += now.len();
        if count > UNDER_WAY_MAX {
            return None;
        }
        all.push(now.clone());
    }
    Some(all)
}
