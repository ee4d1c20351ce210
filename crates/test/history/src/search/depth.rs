//! The search in depth: Wing and Gong ("Testing and verifying concurrent objects", JPDC 1993,
//! section 3) with Lowe's memory of what was seen ("Testing for linearizability", CCPE 2017,
//! section 3): a state and what is linearized in it are looked at once.
//!
//! What is linearized is kept as its complement: all operations that were asked for before the
//! first answer that is not yet explained, but for those listed. So an entry grows with what goes
//! on at the same time, and not with the history.

use super::seen::Seen;
use super::specification::{
    Class, LOST, Limits, Outcome, Span, Specification, Spent, Stuck, classes,
};

/// How often the limits are looked at, in configurations.
const LOOK_EVERY: u64 = 64;
/// The number of concurrent operations from which on they are looked at in each configuration.
const WIDE: usize = 1000;

/// Searches an order, and gives it.
pub(crate) fn in_depth(
    object: &mut dyn Specification,
    spans: &[Span],
    limits: Limits,
    configurations: &mut u64,
) -> Outcome {
    let mut search = Search::new(object, spans);
    let outcome = search.run(limits);
    *configurations += search.looked;
    outcome
}

#[derive(Clone, Copy)]
enum Choice {
    Done(u32),
    Open(u32),
}

struct Frame {
    choice: Choice,
    state: u32,
    base: usize,
}

struct Search<'s> {
    object: &'s mut dyn Specification,
    line: Line,
    classes: Vec<Class>,
    seen: Seen,
    /// What can be done in the configurations on the way here; those of this one from `base` on.
    choices: Vec<(Choice, u32)>,
    frames: Vec<Frame>,
    base: usize,
    looked: u64,
    stuck: Stuck,
    /// Room to work in.
    near: Vec<u32>,
    next: Vec<u32>,
    key: Vec<u32>,
}

impl<'s> Search<'s> {
    fn new(object: &'s mut dyn Specification, spans: &[Span]) -> Self {
        let classes = classes(object, spans);
        Self {
            object,
            line: Line::new(spans),
            classes,
            seen: Seen::default(),
            choices: Vec::new(),
            frames: Vec::new(),
            base: 0,
            looked: 0,
            stuck: Stuck::default(),
            near: Vec::new(),
            next: Vec::new(),
            key: Vec::new(),
        }
    }

    fn run(&mut self, limits: Limits) -> Outcome {
        let mut state = self.object.start();
        loop {
            if self.line.is_done() {
                return Outcome::Linearizable(self.order());
            }
            self.looked += 1;
            if (self.looked % LOOK_EVERY == 1 || self.near.len() > WIDE)
                && let Some(spent) = self.spent(limits)
            {
                return Outcome::Stopped(spent);
            }
            self.expand(state);
            loop {
                if self.choices.len() > self.base
                    && let Some((choice, next)) = self.choices.pop()
                {
                    self.frames.push(Frame { choice, state, base: self.base });
                    self.base = self.choices.len();
                    self.take(choice);
                    state = next;
                    break;
                }
                let Some(frame) = self.frames.pop() else {
                    return Outcome::Not(std::mem::take(&mut self.stuck));
                };
                self.give_back(frame.choice);
                (state, self.base) = (frame.state, frame.base);
            }
        }
    }

    fn spent(&self, limits: Limits) -> Option<Spent> {
        let stack = self.choices.capacity() * size_of::<(Choice, u32)>()
            + self.frames.capacity() * size_of::<Frame>();
        let held = stack + self.seen.bytes() + self.line.bytes() + self.object.bytes();
        limits.spent(self.looked, held)
    }

    /// Finds what can be done in a configuration that was not seen before.
    fn expand(&mut self, state: u32) {
        let (first, limit) = self.line.near(&mut self.near);
        // An operation without an answer takes effect just before somebody sees it: what comes next
        // does not overwrite it.
        let is_seen = matches!(self.frames.last(), Some(Frame { choice: Choice::Open(_), .. }));
        self.key.clear();
        self.key.extend([state, first << 1 | u32::from(is_seen)]);
        self.key.extend(&self.near);
        if !self.seen.insert(&self.key, &self.classes, limit) {
            return;
        }
        self.stuck.enter(limit, state);
        for (number, class) in self.classes.iter().enumerate() {
            if class.matters_until < limit {
                continue;
            }
            let Some(operation) = class.next(limit) else { continue };
            if is_seen && self.object.overwrites(operation) {
                continue;
            }
            self.next.clear();
            self.object.step(state, operation, &mut self.next);
            let fresh = self.next.iter().filter(|next| **next != state);
            self.choices.extend(fresh.map(|next| (Choice::Open(number as u32), *next)));
        }
        for operation in self.near.iter().rev() {
            if is_seen && self.object.overwrites(*operation) {
                continue;
            }
            self.next.clear();
            self.object.step(state, *operation, &mut self.next);
            if self.next == [state] && self.object.observes(*operation) {
                // It can happen here and changes nothing: whatever else is possible is so after it.
                self.choices.truncate(self.base);
                self.choices.push((Choice::Done(*operation), state));
                return;
            }
            self.choices.extend(self.next.iter().map(|next| (Choice::Done(*operation), *next)));
        }
        // The last is tried first.
        self.choices[self.base..].sort_by_key(|(_, next)| *next != LOST);
    }

    fn take(&mut self, choice: Choice) {
        match choice {
            Choice::Done(operation) => self.line.take(operation),
            Choice::Open(class) => self.classes[class as usize].used += 1,
        }
    }

    fn give_back(&mut self, choice: Choice) {
        match choice {
            Choice::Done(operation) => self.line.give_back(operation),
            Choice::Open(class) => self.classes[class as usize].used -= 1,
        }
    }

    fn order(&self) -> Vec<u32> {
        let mut used = vec![0; self.classes.len()];
        let one = |frame: &Frame| match frame.choice {
            Choice::Done(operation) => operation,
            Choice::Open(class) => {
                let class = class as usize;
                used[class] += 1;
                self.classes[class].operations[used[class] - 1]
            }
        };
        self.frames.iter().map(one).collect()
    }
}

/// The invocations and answers of what is not yet linearized, in order: a list in both directions,
/// so that what is taken out is put back in a few steps, in reverse.
struct Line {
    /// For each event: operation, place, and whether it is an answer. The first stands for the
    /// ends.
    events: Vec<(u32, u32, bool)>,
    after: Vec<u32>,
    before: Vec<u32>,
    /// For each operation, its two events.
    of: Vec<(u32, u32)>,
}

impl Line {
    fn new(spans: &[Span]) -> Self {
        let mut events = vec![(0, 0, false)];
        for (operation, span) in spans.iter().enumerate() {
            if let Some(returned) = span.returned {
                events.push((operation as u32, span.invoked, false));
                events.push((operation as u32, returned, true));
            }
        }
        events[1..].sort_unstable_by_key(|(_, place, _)| *place);
        let count = events.len() as u32;
        let mut of = vec![(0, 0); spans.len()];
        for (at, (operation, _, answer)) in events.iter().enumerate().skip(1) {
            let of = &mut of[*operation as usize];
            *(if *answer { &mut of.1 } else { &mut of.0 }) = at as u32;
        }
        let after = (0..count).map(|at| (at + 1) % count).collect();
        let before = (0..count).map(|at| (at + count - 1) % count).collect();
        Self { events, after, before, of }
    }

    fn is_done(&self) -> bool {
        self.after[0] == 0
    }

    /// The operations that can be next: those asked for before the first answer. Gives the
    /// operation of that answer, and its place.
    fn near(&self, near: &mut Vec<u32>) -> (u32, u32) {
        near.clear();
        let mut at = self.after[0];
        loop {
            let (operation, place, answer) = self.events[at as usize];
            if answer {
                return (operation, place);
            }
            near.push(operation);
            at = self.after[at as usize];
        }
    }

    fn take(&mut self, operation: u32) {
        let (asked, answered) = self.of[operation as usize];
        for at in [asked, answered] {
            let (before, after) = (self.before[at as usize], self.after[at as usize]);
            self.after[before as usize] = after;
            self.before[after as usize] = before;
        }
    }

    fn give_back(&mut self, operation: u32) {
        let (asked, answered) = self.of[operation as usize];
        for at in [answered, asked] {
            let (before, after) = (self.before[at as usize], self.after[at as usize]);
            self.after[before as usize] = at;
            self.before[after as usize] = at;
        }
    }

    fn bytes(&self) -> usize {
        self.events.len() * (size_of::<(u32, u32, bool)>() + 16)
    }
}
