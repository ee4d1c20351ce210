//! Compares the search with clocks with a brute force over a grid of times, on generated protocols.
//!
//! The brute force shares nothing with the search. It lets time pass tick by tick, and a process
//! that pauses within a step really stays in that step while the others go on.

use std::collections::{BTreeSet, HashSet};
use std::sync::{Arc, Mutex};

use quorate::prelude::*;
use quorate_seeds::seeds;

const HANDLERS: usize = 4;
const DELAY_MS: i64 = 2;

/// For each process, the handlers that it has run, each with the answer to its comparison.
type Logs = [Vec<(u8, bool)>; 2];

/// An instant that a handler can use. The first two are the present until they have a value.
#[derive(Clone, Copy, Debug)]
enum Operand {
    Stored,
    Received,
    Now,
}

/// What makes a handler run.
#[derive(Clone, Copy, Debug)]
enum Trigger {
    Message(Operand),
    After(i64),
    At(Operand, i64),
}

/// A handler compares `left` with `right` plus some time, and may store an instant. Its parent
/// triggers it, perhaps only after one answer.
#[derive(Clone, Copy, Debug)]
struct Handler {
    parent: usize,
    only_after: Option<bool>,
    trigger: Trigger,
    left: Operand,
    right: Operand,
    ms: i64,
    is_strict: bool,
    stores: Option<Operand>,
}

#[derive(Debug)]
struct Case {
    handlers: Vec<Handler>,
    has_drift: bool,
    pause_ms: i64,
    skew_ms: i64,
}

impl Case {
    fn new(seed: u64) -> Self {
        let mut state = seed;
        let mut below = |bound: usize| {
            state = state
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1_442_695_040_888_963_407);
            (state >> 33) as usize % bound
        };
        let operands = [Operand::Stored, Operand::Received, Operand::Now];

        let mut handlers = Vec::new();
        for index in 0..HANDLERS {
            let (operand, ms) = (operands[below(3)], below(4) as i64);
            let message = Trigger::Message(operand);
            let left = below(3);
            handlers.push(Handler {
                parent: below(index.max(1)),
                only_after: [None, None, None, Some(true), Some(false)][below(5)]
                    .filter(|_| index > 1),
                trigger: [message, message, Trigger::After(ms), Trigger::At(operand, ms)][below(4)],
                left: operands[left],
                right: operands[(left + 1 + below(2)) % 3],
                ms: (below(4) as i64) * if left == 2 { 1 } else { -1 },
                is_strict: below(2) == 0,
                stores: [None, Some(Operand::Now), Some(Operand::Now), Some(Operand::Received)]
                    [below(4)],
            });
        }
        Self {
            handlers,
            has_drift: seed % 3 == 2,
            pause_ms: below(2) as i64,
            skew_ms: below(2) as i64,
        }
    }

    /// Returns the handlers that one triggers if its comparison has this answer.
    fn children(&self, parent: usize, answer: bool) -> impl Iterator<Item = (usize, Trigger)> {
        let all = self.handlers.iter().enumerate().skip(1);
        all.filter(move |(_, it)| {
            it.parent == parent && it.only_after.is_none_or(|only| only == answer)
        })
        .map(|(index, handler)| (index, handler.trigger))
    }

    fn question(&self, seed: u64) -> Question {
        let drift = if self.has_drift { 50 } else { 0 };
        let clocks = format!("drift={drift}%,pause={}ms,skew={}ms", self.pause_ms, self.skew_ms);
        Question::new(2, 0)
            .inputs(["0", "-"])
            .set("case", seed)
            .max_crashes(0)
            .links(Links::Reliable)
            .timing(Timing::Synchronous)
            .script(format!("delay 0ms..{DELAY_MS}ms").parse().expect("it is a script"))
            .clocks(clocks.parse().expect("they are clocks"))
    }
}

#[derive(Clone, Default, Data)]
struct Generated {
    stored: Option<Instant>,
    log: Vec<(u8, bool)>,
}

impl Generated {
    fn run(&mut self, index: u8, received: Option<Instant>, cx: &mut Context<'_, Self>) {
        let case =
            Case::new(cx.config.text("case").and_then(|seed| seed.parse().ok()).unwrap_or(0));
        let handler = case.handlers[usize::from(index)];
        let (now, stored) = (cx.now(), self.stored);
        let value = |operand| match operand {
            Operand::Stored => stored.unwrap_or(now),
            Operand::Received => received.unwrap_or(now),
            Operand::Now => now,
        };

        let ticks = 1_000 * handler.ms.unsigned_abs();
        let right = if handler.ms < 0 {
            value(handler.right) - ticks
        } else {
            value(handler.right) + ticks
        };
        let answer = if handler.is_strict {
            value(handler.left) < right
        } else {
            value(handler.left) <= right
        };
        self.log.push((index, answer));
        self.stored = handler.stores.map(value).or(stored);

        for (child, trigger) in case.children(index.into(), answer) {
            match trigger {
                Trigger::Message(operand) => {
                    cx.send(Process(1 - cx.me.0), (child as u8, value(operand)))
                }
                Trigger::After(ms) => cx.set_timer(child as u8, 1_000 * ms as u64),
                Trigger::At(operand, ms) => {
                    cx.set_timer_at(child as u8, value(operand) + 1_000 * ms as u64)
                }
            }
        }
    }
}

impl Protocol for Generated {
    type Problem = Unspecified;
    type Message = (u8, Instant);
    type Config = Setup;
    type Timer = u8;
    type Stable = ();

    fn configure(setup: &Setup) -> Result<Setup, String> {
        Ok(setup.clone())
    }

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, _: Value, cx: &mut Context<'_, Self>) {
        self.run(0, None, cx);
    }

    fn on_message(&mut self, _: Process, (index, sent): (u8, Instant), cx: &mut Context<'_, Self>) {
        self.run(index, Some(sent), cx);
    }

    fn on_timer(&mut self, index: u8, cx: &mut Context<'_, Self>) {
        self.run(index, None, cx);
    }
}

/// A handler that is to run. Its times count down, in ticks of the grid.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Pending {
    handler: usize,
    process: usize,
    received: Option<i64>,
    /// What the clock must show, for a timer that is not due yet.
    deadline: Option<i64>,
    /// Whether it was sent in this very tick.
    is_new: bool,
    /// The ticks by which its step must end. They are `None` while its timer runs.
    ticks_left: Option<i64>,
    /// What it has read, once it has begun.
    reading: Option<i64>,
}

/// A tick of the grid is two units of a clock, so that a drift of 50% gives whole units.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
struct World {
    clocks: [i64; 2],
    stored: [Option<i64>; 2],
    pending: Vec<Pending>,
    logs: Logs,
}

impl World {
    /// Returns the world with all clocks and instants moved, so that the first clock shows 0.
    fn since_now(&self) -> Self {
        let mut world = self.clone();
        let pending = world.pending.iter_mut();
        let instants = pending.flat_map(|it| [&mut it.received, &mut it.deadline, &mut it.reading]);
        for instant in instants.chain(&mut world.stored).flatten().chain(&mut world.clocks) {
            *instant -= self.clocks[0];
        }
        world
    }
}

struct Grid<'a> {
    case: &'a Case,
    ticks_per_ms: i64,
}

impl Grid<'_> {
    fn outcomes(&self) -> BTreeSet<Logs> {
        let pause = self.case.pause_ms * self.ticks_per_ms;
        let request = Pending {
            handler: 0,
            process: 0,
            received: None,
            deadline: None,
            is_new: false,
            ticks_left: Some(pause),
            reading: None,
        };
        let skew = self.units(self.case.skew_ms);
        let offsets = (-skew..=skew).step_by(2);
        let first = |offset| World {
            clocks: [0, offset],
            pending: vec![request.clone()],
            ..World::default()
        };

        let mut stack = Vec::from_iter(offsets.map(first));
        let mut seen = HashSet::new();
        while let Some(world) = stack.pop() {
            if seen.insert(world.since_now()) && !world.pending.is_empty() {
                stack.extend(self.ticks(&world));
                stack.extend(
                    (0..world.pending.len()).filter_map(|index| self.advance(&world, index)),
                );
            }
        }
        seen.into_iter().map(|world| world.logs).collect()
    }

    fn units(&self, ms: i64) -> i64 {
        2 * self.ticks_per_ms * ms
    }

    /// Returns the worlds one tick later.
    fn ticks(&self, world: &World) -> Vec<World> {
        let rates =
            if self.case.has_drift { vec![[1, 3], [3, 1], [1, 1], [3, 3]] } else { vec![[2, 2]] };
        let after = |rates: [i64; 2]| {
            let mut next = world.clone();
            next.clocks = [0, 1].map(|who| world.clocks[who] + rates[who]);
            for pending in &mut next.pending {
                pending.is_new = false;
                pending.ticks_left = pending.ticks_left.map(|ticks| ticks - 1);
                let clock = next.clocks[pending.process];
                if let Some(deadline) = pending.deadline.take_if(|deadline| *deadline <= clock) {
                    // A timer that is due between two ticks is not on the grid.
                    let pause = self.case.pause_ms * self.ticks_per_ms;
                    pending.ticks_left = Some(if deadline == clock { pause } else { -1 });
                }
            }
            let is_in_time =
                next.pending.iter().all(|pending| pending.ticks_left.is_none_or(|it| it >= 0));
            let is_close = (next.clocks[0] - next.clocks[1]).abs() <= self.units(self.case.skew_ms);
            (is_in_time && is_close).then_some(next)
        };
        rates.into_iter().filter_map(after).collect()
    }

    /// Lets a handler read its clock, or if it has done so, lets its step end.
    fn advance(&self, world: &World, index: usize) -> Option<World> {
        let pause = self.case.pause_ms * self.ticks_per_ms;
        let mut next = world.clone();
        let Pending { handler: parent, process, received, reading, .. } = world.pending[index];

        let Some(now) = reading else {
            let is_busy =
                world.pending.iter().any(|it| it.process == process && it.reading.is_some());
            let pending = &mut next.pending[index];
            pending.reading = Some(world.clocks[process]);
            pending.ticks_left = Some(pending.ticks_left?.min(pause));
            return (!is_busy && !pending.is_new).then_some(next);
        };

        let handler = self.case.handlers[parent];
        let value = |operand| match operand {
            Operand::Stored => world.stored[process].unwrap_or(now),
            Operand::Received => received.unwrap_or(now),
            Operand::Now => now,
        };
        let right = value(handler.right) + self.units(handler.ms);
        let answer = value(handler.left) < right + i64::from(!handler.is_strict);
        next.pending.remove(index);
        next.logs[process].push((parent as u8, answer));
        next.stored[process] = handler.stores.map(value).or(world.stored[process]);

        let clock = world.clocks[process];
        for (handler, trigger) in self.case.children(parent, answer) {
            let timer = |deadline: i64| Pending {
                handler,
                process,
                received: None,
                deadline: (deadline > clock).then_some(deadline),
                is_new: false,
                ticks_left: (deadline <= clock).then_some(pause),
                reading: None,
            };
            next.pending.push(match trigger {
                Trigger::After(ms) => timer(clock + self.units(ms)),
                Trigger::At(operand, ms) => timer(value(operand) + self.units(ms)),
                Trigger::Message(operand) => Pending {
                    process: 1 - process,
                    received: Some(value(operand)),
                    is_new: true,
                    ticks_left: Some(DELAY_MS * self.ticks_per_ms + pause),
                    ..timer(clock)
                },
            });
        }
        next.pending.sort_by_key(|pending| pending.handler);
        Some(next)
    }
}

fn logs_of(state: &State<'_, Generated>) -> Logs {
    [0, 1]
        .map(|who| state.process(Process(who)).map_or_else(Vec::new, |process| process.log.clone()))
}

/// Returns the outcomes that the zones contain.
fn searched_outcomes(question: &Question) -> BTreeSet<Logs> {
    let seen = Arc::new(Mutex::new(BTreeSet::new()));
    let collected = Arc::clone(&seen);
    let subject = protocol::<Generated>().invariant("collects", move |state| {
        collected.lock().expect("no thread panics").insert(logs_of(state));
        true
    });
    let verdict = subject.check(question).expect("the question is valid");
    assert_eq!(verdict.outcome, Outcome::Proved, "{verdict}");
    seen.lock().expect("no thread panics").clone()
}

#[test]
fn the_search_has_the_outcomes_of_a_brute_force() {
    let mut counts = [0; 3];
    for seed in seeds(12, 150) {
        let case = Case::new(seed);
        let question = case.question(seed);
        let real =
            Grid { case: &case, ticks_per_ms: if case.has_drift { 1 } else { 2 } }.outcomes();
        let searched = searched_outcomes(&question);
        assert!(
            real.is_subset(&searched),
            "seed {seed}: {case:?}\n{:?}",
            real.difference(&searched)
        );

        let mut finer = [(4, None), (6, None), (8, None)];
        for logs in searched {
            let unwanted = logs.clone();
            let subject =
                protocol::<Generated>().invariant("never", move |state| logs_of(state) != unwanted);
            let verdict = subject.check(&question).expect("the question is valid");
            let is_violated = verdict.outcome == Outcome::Violated;
            counts[usize::from(is_violated)
                + usize::from(verdict.outcome != Outcome::Inconclusive)] += 1;

            // With drift, the grid has only some of the runs, and the search may leave one open.
            if case.has_drift {
                let is_proved = !is_violated && verdict.outcome != Outcome::Inconclusive;
                assert!(!is_proved || !real.contains(&logs), "seed {seed}: {case:?}\n{verdict}");
                continue;
            }

            // Several messages within one millisecond need a finer grid. Whatever a coarser grid
            // has is real, so only a violation is looked for on the finer ones.
            let mut is_real = real.contains(&logs);
            for (ticks_per_ms, outcomes) in &mut finer {
                if is_violated && !is_real {
                    let grid = Grid { case: &case, ticks_per_ms: *ticks_per_ms };
                    is_real = outcomes.get_or_insert_with(|| grid.outcomes()).contains(&logs);
                }
            }
            assert_eq!(is_violated, is_real, "seed {seed}: {case:?}\n{logs:?}\n{verdict}");
        }
    }

    let [open, proved, violated] = counts;

    assert!(10 * open < violated, "{open} open, {proved} proved, {violated} violated");
}
