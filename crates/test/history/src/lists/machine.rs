//! The object of a search: lists by number, and operations on them.

use super::tokens::{Act, Map, Slice, Subject};
use crate::search::{LOST, Specification};

/// The effects of the operations that are left out.
pub(super) struct Outside<'s> {
    subject: &'s Subject<'s>,
    pushed: Map<u32, u32>,
    set: Map<u32, u32>,
    set_to_nothing: u32,
    /// In letters: what was written outside.
    written: Vec<&'s [u32]>,
    none: bool,
}

impl<'s> Outside<'s> {
    pub(super) fn new(subject: &'s Subject<'s>, kept: &[u32]) -> Self {
        let mut inside = Subject { tokens: Vec::new(), ..Subject::default() };
        let none = kept.len() == subject.acts.len();
        let mut written = Vec::new();
        if subject.letters && !none {
            let mut is_kept = vec![false; subject.acts.len()];
            kept.iter().for_each(|at| is_kept[*at as usize] = true);
            let out = subject.acts.iter().zip(is_kept).filter(|(_, kept)| !kept);
            written = out.filter_map(|(act, _)| effect(act)).map(|p| subject.tokens(p)).collect();
        } else if !none {
            for at in kept {
                inside.tally(subject, &subject.acts[*at as usize]);
            }
        }
        let Subject { pushed, set, set_to_nothing, .. } = inside;
        Self { subject, pushed, set, set_to_nothing, written, none }
    }

    /// True if an operation outside appended this token.
    fn struck(&self, token: u32) -> bool {
        !self.none && !self.subject.letters && more(&self.subject.pushed, &self.pushed, token)
    }

    /// True if an operation outside sets another list than this.
    fn writes_other(&self, list: &[u32]) -> bool {
        let is_other = |token: &u32| list != [*token] && more(&self.subject.set, &self.set, *token);
        !self.none
            && (self.subject.set_to_nothing > self.set_to_nothing
                || self.subject.set.keys().any(is_other))
    }

    /// True if this list may be there at any time.
    fn frees(&self, list: &[u32]) -> bool {
        if self.none {
            return false;
        }
        if self.subject.letters {
            let contains = |part: &&[u32]| {
                part.is_empty() || list.windows(part.len()).any(|window| window == *part)
            };
            return self.written.iter().any(contains);
        }
        self.subject.set_to_nothing > self.set_to_nothing
            || list.iter().any(|token| more(&self.subject.set, &self.set, *token))
    }
}

fn more(all: &Map<u32, u32>, some: &Map<u32, u32>, token: u32) -> bool {
    all.get(&token).is_some_and(|all| *all > some.get(&token).copied().unwrap_or(0))
}

fn effect(act: &Act) -> Option<&Slice> {
    match act {
        Act::Read(_) | Act::Differs(_) => None,
        Act::Set(part) | Act::Cas(_, part) | Act::Push(part) => Some(part),
    }
}

impl Subject<'_> {
    /// Counts an operation of another subject.
    fn tally(&mut self, of: &Self, act: &Act) {
        self.tokens.clear();
        let Some(part) = effect(act) else { return };
        self.tokens.extend_from_slice(of.tokens(part));
        let whole = 0..self.tokens.len() as u32;
        self.enter(&match act {
            Act::Push(_) => Act::Push(whole),
            _ => Act::Set(whole),
        });
    }
}

/// The largest number of elements of a list that are shown.
const SHOWN_MAX: usize = 6;

/// An operation on numbered lists. The flag says that the list it finds may be there at any time.
#[derive(Clone, Copy)]
enum Step {
    Read(u32, bool),
    Set(u32),
    Cas(u32, u32, bool),
    /// Finds another list than this. With the flag, an operation outside may have written one.
    Differs(u32, bool),
    /// Appends the tokens between two places.
    Push(u32, u32),
}

/// The state of an object whose first value nobody knows yet: whatever is found there was there.
const ANY: u32 = u32::MAX;

/// The object of a search: lists that share their beginnings, by number.
pub(super) struct Lists<'s> {
    subject: &'s Subject<'s>,
    steps: Vec<Step>,
    start: u32,
    grown: Map<(u32, u32), u32>,
    pushed: Vec<u32>,
    matters_until: Vec<u32>,
}

impl<'s> Lists<'s> {
    pub(super) fn new(subject: &'s Subject<'s>, outside: &Outside<'_>, kept: &[u32]) -> Self {
        let mut object = Self {
            subject,
            steps: Vec::with_capacity(kept.len()),
            start: 0,
            grown: Map::default(),
            pushed: Vec::new(),
            matters_until: Vec::new(),
        };
        object.start = subject.start().map_or(ANY, |tokens| object.list(outside, tokens));
        for at in kept {
            let step = match &subject.acts[*at as usize] {
                Act::Read(part) => {
                    let tokens = subject.tokens(part);
                    Step::Read(object.list(outside, tokens), outside.frees(tokens))
                }
                // With appends, what is struck may be all the difference.
                Act::Differs(_) if !outside.none && !subject.pushed.is_empty() => Step::Push(0, 0),
                Act::Differs(part) => {
                    let tokens = subject.tokens(part);
                    Step::Differs(object.list(outside, tokens), outside.writes_other(tokens))
                }
                Act::Set(part) => Step::Set(object.list(outside, subject.tokens(part))),
                Act::Cas(old, new) => {
                    let tokens = subject.tokens(old);
                    let found = object.list(outside, tokens);
                    let new = object.list(outside, subject.tokens(new));
                    Step::Cas(found, new, outside.frees(tokens))
                }
                Act::Push(part) => {
                    let start = object.pushed.len() as u32;
                    let tokens = subject.tokens(part).iter().copied();
                    object.pushed.extend(tokens.filter(|token| !outside.struck(*token)));
                    Step::Push(start, object.pushed.len() as u32)
                }
            };
            object.steps.push(step);
        }
        object.matters_until = matters_until(subject, kept);
        object
    }

    fn list(&mut self, outside: &Outside<'_>, tokens: &[u32]) -> u32 {
        tokens.iter().fold(
            0,
            |list, token| {
                if outside.struck(*token) { list } else { self.grow(list, *token) }
            },
        )
    }

    /// True for an append of nothing.
    fn appends_nothing(&self, operation: u32) -> bool {
        matches!(self.steps[operation as usize], Step::Push(start, end) if start == end)
    }

    fn grow(&mut self, list: u32, token: u32) -> u32 {
        let fresh = self.grown.len() as u32 + 1;
        *self.grown.entry((list, token)).or_insert(fresh)
    }
}

impl Specification for Lists<'_> {
    fn start(&self) -> u32 {
        self.start
    }

    fn step(&mut self, state: u32, operation: u32, next: &mut Vec<u32>) {
        match self.steps[operation as usize] {
            Step::Read(list, free) if list == state || free || state == ANY => next.push(list),
            Step::Set(list) => next.push(list),
            Step::Cas(found, list, free) if found == state || free || state == ANY => {
                next.push(list);
            }
            Step::Differs(..) | Step::Push(..)
                if state == ANY && !self.appends_nothing(operation) =>
            {
                // Any list may have been there: one that somebody finds, or another.
                let all = (0..=self.grown.len() as u32).chain([LOST]);
                all.for_each(|list| self.step(list, operation, next));
                next.sort_unstable();
                next.dedup();
            }
            Step::Differs(list, _) if list != state => next.push(state),
            Step::Differs(_, free) => next.extend(free.then_some(LOST)),
            Step::Push(start, end) => {
                // A list with which no list begins that anybody found is as good as any other one.
                let tokens = &self.pushed[start as usize..end as usize];
                let grow = |list: u32, token: &u32| self.grown.get(&(list, *token)).copied();
                next.push(tokens.iter().try_fold(state, grow).unwrap_or(LOST));
            }
            Step::Read(..) | Step::Cas(..) => {}
        }
    }

    fn observes(&self, operation: u32) -> bool {
        match self.steps[operation as usize] {
            Step::Read(..) | Step::Differs(..) => true,
            Step::Cas(found, list, _) => found == list,
            Step::Push(start, end) => start == end,
            Step::Set(_) => false,
        }
    }

    fn overwrites(&self, operation: u32) -> bool {
        matches!(self.steps[operation as usize], Step::Set(_))
    }

    fn fits_always(&self, operation: u32) -> bool {
        matches!(self.steps[operation as usize], Step::Set(_) | Step::Push(..))
    }

    fn class(&self, operation: u32) -> u64 {
        let word = |a: u32, b: u32, kind: u64| u64::from(a) << 34 | u64::from(b) << 3 | kind;
        match self.steps[operation as usize] {
            Step::Read(list, free) => word(0, list, u64::from(free)),
            Step::Cas(found, list, free) => word(found, list, 2 | u64::from(free)),
            Step::Set(list) => word(0, list, 4),
            Step::Differs(list, _) => word(0, list, 7),
            Step::Push(start, end) if end == start + 1 => word(0, self.pushed[start as usize], 5),
            Step::Push(start, end) => word(end, start, 6),
        }
    }

    fn matters_until(&self, operation: u32) -> u32 {
        self.matters_until[operation as usize]
    }

    fn bytes(&self) -> usize {
        self.grown.capacity() * 16 + self.pushed.capacity() * 4 + self.steps.len() * 20
    }

    /// A list that is long is cut at its beginning.
    fn show(&self, state: u32) -> String {
        match state {
            ANY => return "an unknown value".into(),
            LOST => return "a value that nobody read".into(),
            _ => {}
        }
        let parent = |list: u32| self.grown.iter().find(|(_, grown)| **grown == list);
        let value = |token: u32| self.subject.numbers.iter().find(|(_, number)| **number == token);
        let (mut words, mut at) = (Vec::new(), state);
        while at != 0 && words.len() < SHOWN_MAX {
            let Some(((before, token), _)) = parent(at) else { break };
            words.extend(value(*token).map(|(value, _)| value.to_string()));
            at = *before;
        }
        words.extend((at != 0).then(|| "...".to_string()));
        words.reverse();
        if words.is_empty() { "nothing".into() } else { words.join(" ") }
    }
}

/// For each operation without an answer, the last answer that can show it: one that found a list
/// with what it wrote. Before anything shows it, it is as if it had not happened.
fn matters_until(subject: &Subject<'_>, kept: &[u32]) -> Vec<u32> {
    let mut until = vec![0; kept.len()];
    let open = |at: &u32| subject.spans[*at as usize].returned.is_none();
    if !kept.iter().any(open) {
        return until;
    }
    let mut shown: Map<u32, u32> = Map::default();
    let mut last = 0;
    let mut lists = Vec::new();
    for at in kept {
        let (Act::Read(part) | Act::Cas(part, _)) = &subject.acts[*at as usize] else { continue };
        let place = subject.spans[*at as usize].returned.unwrap_or(u32::MAX);
        last = last.max(place);
        lists.push((subject.tokens(part), place));
        for token in subject.tokens(part) {
            let until = shown.entry(*token).or_default();
            *until = place.max(*until);
        }
    }
    // A refusal can show any write.
    let refusals = kept.iter().filter(|at| matches!(subject.acts[**at as usize], Act::Differs(_)));
    let refused = refusals.filter_map(|at| subject.spans[*at as usize].returned).max().unwrap_or(0);
    for (at, until) in kept.iter().zip(&mut until) {
        let Some(part) = effect(&subject.acts[*at as usize]).filter(|_| open(at)) else { continue };
        *until = match subject.tokens(part) {
            [] => last,
            [one] => shown.get(one).copied().unwrap_or(0),
            many => {
                let shows = |(list, place): &(&[u32], u32)| {
                    list.windows(many.len()).any(|window| window == many).then_some(*place)
                };
                lists.iter().filter_map(shows).max().unwrap_or(0)
            }
        }
        .max(refused);
    }
    until
}
