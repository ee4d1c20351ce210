//! One order of all operations on any objects, one for each key.
//!
//! An operation without an answer takes effect just before somebody sees it, if it does at all: the
//! next operation on its key does not overwrite it. So between the two nothing else is tried.

use std::cmp::Reverse;
use std::collections::HashMap;

use rustc_hash::FxBuildHasher;

use crate::history::Operation;
use crate::levels::explore::Ways;
use crate::levels::forced::Forced;
use crate::part::{Machine, Part};
use crate::search::{Class, LOST, Span, Specification, classes};
use crate::value::Value;

/// An answered operation: its key, its number there, and the place of its answer among all events.
#[derive(Clone, Copy, Default)]
struct Answered {
    key: u32,
    operation: u32,
    returned: u32,
    /// Its place in the history.
    origin: u32,
}

/// A process, and how many of its answered operations come before something.
type Place = (u32, u32);

/// Operations without an answer on one key that do the same.
struct Open {
    key: u32,
    /// What comes before each of them.
    needs: Vec<Place>,
    /// Their places in the history, until they are given to a complete order.
    origins: Vec<Option<usize>>,
}

/// The operation that comes next.
#[derive(Clone, Copy)]
enum Choice {
    /// That of a process.
    Next(u32),
    /// One of a class.
    Open(u32),
}

/// An operation that comes next, and what was there before.
#[derive(Clone, Copy)]
pub(crate) struct Step {
    choice: Choice,
    key: u32,
    before: u32,
    after: u32,
    unseen: Option<u32>,
}

/// An order of operations as far as it is built.
pub(crate) struct Objects<'p> {
    objects: Vec<Box<dyn Specification + 'p>>,
    states: Vec<u32>,
    processes: Vec<Vec<Answered>>,
    places: Vec<u32>,
    left: usize,
    open: Vec<Open>,
    classes: Vec<Class>,
    /// By the places in the history: the operations that must come after each, and the number of
    /// those that must come before and have not.
    after: Vec<Vec<u32>>,
    waits: Vec<u32>,
    /// The key on which an operation without an answer took effect that nobody has seen yet.
    unseen: Option<u32>,
    /// Room to work in.
    found: Vec<u32>,
}

impl<'p> Objects<'p> {
    /// The operations in `is_kept`. The others may have taken effect at any time.
    pub(crate) fn new(
        parts: &'p [Box<dyn Part + 'p>],
        operations: &[Operation],
        is_kept: &[bool],
    ) -> Self {
        let (places_of, processes) = places(parts, operations, is_kept);
        let mut objects = Self {
            objects: Vec::new(),
            states: Vec::new(),
            places: vec![0; processes.len()],
            left: processes.iter().map(Vec::len).sum(),
            processes,
            open: Vec::new(),
            classes: Vec::new(),
            after: vec![Vec::new(); operations.len()],
            waits: vec![0; operations.len()],
            unseen: None,
            found: Vec::new(),
        };
        for part in parts {
            let all = 0..part.count();
            let kept: Vec<u32> = all.filter(|at| is_kept[part.origin(*at)]).collect();
            if kept.iter().any(|at| part.span(*at).returned.is_some()) {
                let places: Vec<Place> =
                    kept.iter().map(|at| places_of[part.origin(*at)]).collect();
                let origins: Vec<usize> = kept.iter().map(|at| part.origin(*at)).collect();
                objects.enter(part.machine(&kept), &places, &origins);
                for at in kept.iter().filter(|at| part.span(**at).returned.is_some()) {
                    let origin = part.origin(*at);
                    let (process, before) = places_of[origin];
                    objects.processes[process as usize][before as usize].origin = origin as u32;
                }
            }
        }
        objects
    }

    /// Keeps to an order that every order of all operations agrees with.
    pub(crate) fn follow(&mut self, forced: &Forced<'_>) {
        // Operations without an answer are not counted.
        let answered = |at: &u32| {
            let one = &forced.all[*at as usize];
            one.returned.is_some().then_some(one.origin)
        };
        for (at, after) in (0..).zip(&forced.after) {
            let Some(origin) = answered(&at) else { continue };
            for later in after.iter().filter_map(answered) {
                self.after[origin as usize].push(later);
                self.waits[later as usize] += 1;
            }
        }
    }

    /// Adds the operations on one key. Those behind the given places may take effect at any time.
    fn enter(
        &mut self,
        Machine { object, spans }: Machine<'p>,
        places: &[Place],
        origins: &[usize],
    ) {
        let key = self.objects.len() as u32;
        for (operation, (span, (process, before))) in (0..).zip(spans.iter().zip(places)) {
            if let Some(returned) = span.returned {
                let place = &mut self.processes[*process as usize][*before as usize];
                *place = Answered { key, operation, returned, origin: 0 };
            }
        }
        // Time does not count here: all are asked for at the beginning.
        let spans: Vec<Span> = spans.iter().map(|span| Span { invoked: 1, ..*span }).collect();
        for class in classes(&*object, &spans) {
            let need = |at: &u32| places.get(*at as usize).copied().unwrap_or_default();
            let origins =
                class.operations.iter().map(|at| origins.get(*at as usize).copied()).collect();
            self.open.push(Open {
                key,
                needs: class.operations.iter().map(need).collect(),
                origins,
            });
            self.classes.push(class);
        }
        self.states.push(object.start());
        self.objects.push(object);
    }

    /// Adds what an operation can lead to. True if it is a read that fits.
    fn try_one(&mut self, choice: Choice, key: u32, operation: u32, steps: &mut Vec<Step>) -> bool {
        let object = &mut self.objects[key as usize];
        let before = self.states[key as usize];
        self.found.clear();
        object.step(before, operation, &mut self.found);
        let unseen = self.unseen;
        let step = |after: u32| Step { choice, key, before, after, unseen };
        let is_open = matches!(choice, Choice::Open(_));
        if !is_open && self.found == [before] && object.observes(operation) {
            steps.push(step(before));
            return true;
        }
        let is_overtaken = match unseen {
            Some(unseen) => unseen != key || object.overwrites(operation),
            None => false,
        };
        if !is_overtaken {
            let changes = self.found.iter().filter(|after| !is_open || **after != before);
            steps.extend(changes.map(|after| step(*after)));
        }
        false
    }

    /// The place in the history of the operation that comes next in a process.
    fn origin(&self, process: u32) -> usize {
        let place = self.places[process as usize];
        self.processes[process as usize][place as usize].origin as usize
    }

    fn returned(&self, choice: Choice) -> u32 {
        match choice {
            Choice::Next(process) => {
                let place = self.places[process as usize];
                self.processes[process as usize][place as usize].returned
            }
            Choice::Open(_) => u32::MAX,
        }
    }
}

/// The place of each operation, and room for the answered ones of each process.
fn places(
    parts: &[Box<dyn Part + '_>],
    operations: &[Operation],
    is_kept: &[bool],
) -> (Vec<Place>, Vec<Vec<Answered>>) {
    let mut is_in = vec![false; operations.len()];
    for part in parts {
        (0..part.count()).for_each(|at| is_in[part.origin(at)] = is_kept[part.origin(at)]);
    }
    let mut numbers: HashMap<&Value, usize, FxBuildHasher> = HashMap::default();
    let mut processes: Vec<Vec<Answered>> = Vec::new();
    let mut places = vec![(0, 0); operations.len()];
    for (at, one) in operations.iter().enumerate().filter(|(at, _)| is_in[*at]) {
        let process = *numbers.entry(&one.process).or_insert(processes.len());
        if process == processes.len() {
            processes.push(Vec::new());
        }
        places[at] = (process as u32, processes[process].len() as u32);
        if one.returned.is_some() {
            processes[process].push(Answered::default());
        }
    }
    (places, processes)
}

impl Ways for Objects<'_> {
    type Step = Step;

    fn is_done(&self) -> bool {
        self.left == 0
    }

    fn next(&mut self, steps: &mut Vec<Step>) -> bool {
        let base = steps.len();
        for process in 0..self.processes.len() {
            let place = self.places[process] as usize;
            let Some(&Answered { key, operation, origin, .. }) = self.processes[process].get(place)
            else {
                continue;
            };
            if self.waits[origin as usize] > 0 {
                continue;
            }
            if self.try_one(Choice::Next(process as u32), key, operation, steps) {
                steps.drain(base..steps.len() - 1);
                return true;
            }
        }
        for number in 0..self.open.len() {
            let (Open { key, needs, .. }, class) = (&self.open[number], &self.classes[number]);
            let is_ready = |need: &&Place| self.places[need.0 as usize] >= need.1;
            let ready = needs.iter().filter(is_ready).count();
            if ready > class.used as usize {
                let operation = class.operations[0];
                self.try_one(Choice::Open(number as u32), *key, operation, steps);
            }
        }
        steps[base..].sort_by_key(|step| (step.after != LOST, Reverse(self.returned(step.choice))));
        false
    }

    fn take(&mut self, step: Step) {
        match step.choice {
            Choice::Next(process) => {
                let origin = self.origin(process);
                for at in &self.after[origin] {
                    self.waits[*at as usize] -= 1;
                }
                self.places[process as usize] += 1;
                self.left -= 1;
                self.unseen = step.unseen.filter(|key| *key != step.key);
            }
            Choice::Open(class) => {
                self.classes[class as usize].used += 1;
                self.unseen = Some(step.key);
            }
        }
        self.states[step.key as usize] = step.after;
    }

    fn operation(&mut self, step: Step) -> usize {
        match step.choice {
            Choice::Next(process) => self.origin(process),
            Choice::Open(class) => {
                let Open { needs, origins, .. } = &mut self.open[class as usize];
                let ready = needs
                    .iter()
                    .zip(origins)
                    .filter(|(need, _)| self.places[need.0 as usize] >= need.1);
                // Only a part of the history has none left, and its order is not looked at.
                ready.filter_map(|(_, origin)| origin.take()).next().unwrap_or_default()
            }
        }
    }

    fn give_back(&mut self, step: Step) {
        match step.choice {
            Choice::Next(process) => {
                self.places[process as usize] -= 1;
                self.left += 1;
                let origin = self.origin(process);
                for at in &self.after[origin] {
                    self.waits[*at as usize] += 1;
                }
            }
            Choice::Open(class) => self.classes[class as usize].used -= 1,
        }
        self.states[step.key as usize] = step.before;
        self.unseen = step.unseen;
    }

    fn key(&self, key: &mut Vec<u32>) {
        key.extend(&self.places);
        key.extend(&self.states);
        key.push(self.unseen.map_or(0, |key| key + 1));
    }

    fn classes(&self) -> &[Class] {
        &self.classes
    }

    fn bytes(&self) -> usize {
        let objects: usize = self.objects.iter().map(|object| object.bytes()).sum();
        objects + 16 * (self.left + self.places.len())
    }
}
